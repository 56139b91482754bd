//! The scope of a verdict: what was judged, on which cluster, and what is missing. Nothing is MET while part of the
//! question is unanswered.

use crate::summary::count_with_noun;
use crate::view::{capitalized, strip_verdict_prefix};
use crate::warnings::{self, FAULT_WITHOUT_EFFECT_KIND};
use crate::{Report, RunWarning, Sentence, StudyResult, VerdictStatus};
use serde::{Deserialize, Serialize};
use sim_eks::Plan;
use sim_eks::internal::{ListStyle, short_list};
use sim_eks::spec::Spec;

/// The key of the scope in `result.json`.
const JSON_KEY: &str = "scope";
/// The number of releases that the first line names.
const NAMED_RELEASES_MAX: usize = 2;

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Scope {
    cluster: String,
    region: String,
    /// The number of simulated workloads, without DaemonSets.
    workloads: usize,
    /// Whether the cluster or the workloads are the scenario's examples, and not the user's.
    uses_examples: bool,
    missing: Vec<Gap>,
}

/// A part of the question that was not answered.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "reason", rename_all = "snake_case")]
enum Gap {
    /// A release, such as a Flux HelmRelease, whose workloads are not in the input.
    Unrendered {
        kind: String,
        name: String,
    },
    /// The question is about the user's services, and the input has none.
    NoWorkloads,
    FaultWithoutEffect {
        text: String,
    },
    UndeliveredLoad {
        text: String,
    },
}

impl Scope {
    pub fn of_report(report: &Report) -> Scope {
        let mut scope = Scope::default();
        scope.add_plans(&[&report.plan]);
        scope.add_runs(&RunWarning::of_gaps(&report.plan, &report.findings, report.records.iter()));
        scope
    }

    /// Describes the first of `plans`, and adds what any of them lacks.
    pub fn add_plans(&mut self, plans: &[&Plan]) {
        let Some(first) = plans.first() else { return };
        (self.cluster, self.region) = (first.cluster.name.clone(), first.cluster.region.clone());
        self.workloads = (0..first.deployments.len()).filter(|index| !first.is_bare(*index)).count();
        self.uses_examples = warnings::uses_examples(first);
        for (kind, name) in plans.iter().flat_map(|plan| Spec::of_plan(plan).unrendered_releases()) {
            self.add(Gap::Unrendered { kind: kind.to_owned(), name: name.to_owned() });
        }
    }

    pub fn add_runs(&mut self, warnings: &[RunWarning]) {
        for warning in warnings.iter().filter(|warning| warning.is_gap()) {
            let text = match &warning.configuration {
                Some(name) => format!("with \"{name}\", {}", warning.text),
                None => warning.text.clone(),
            };
            self.add(match warning.kind.as_str() {
                FAULT_WITHOUT_EFFECT_KIND => Gap::FaultWithoutEffect { text },
                _ => Gap::UndeliveredLoad { text },
            });
        }
    }

    fn add(&mut self, gap: Gap) {
        if !self.missing.contains(&gap) {
            self.missing.push(gap);
        }
    }

    /// Returns whether `verdict`, which is about what was judged, does not answer the whole question.
    pub fn overrules(&self, verdict: Option<VerdictStatus>) -> bool {
        verdict == Some(VerdictStatus::Met) && !self.missing.is_empty()
    }

    /// Returns the verdict on the whole question, given the verdict on what was judged.
    pub fn limit(&self, verdict: Option<VerdictStatus>) -> Option<VerdictStatus> {
        if self.overrules(verdict) { Some(VerdictStatus::Open) } else { verdict }
    }

    /// Returns `conclusion` after the reason for which it does not decide, or `None` if it does.
    pub fn qualify(&self, verdict: Option<VerdictStatus>, conclusion: &str) -> Option<String> {
        let releases = self.missing.iter().filter_map(|gap| match gap {
            Gap::Unrendered { name, .. } => Some(name),
            _ => None,
        });
        let reason = match self.missing.first().filter(|_| self.overrules(verdict))? {
            Gap::FaultWithoutEffect { text } | Gap::UndeliveredLoad { text } => capitalized(text),
            Gap::NoWorkloads => "Your files have no workloads, so example pods were judged".to_owned(),
            Gap::Unrendered { .. } => {
                let count = releases.clone().count();
                let (names, verb) =
                    (short_list(releases, NAMED_RELEASES_MAX, ListStyle::And), if count == 1 { "was" } else { "were" });
                format!("{} {verb} not read ({names})", count_with_noun(count as u64, "release"))
            }
        };
        Some(format!("{reason}. Apart from that: {conclusion}"))
    }

    /// Turns the first of `sentences` from MET to OPEN if something is missing.
    pub fn qualify_conclusion(&self, verdict: Option<VerdictStatus>, sentences: &mut [Sentence]) {
        if let Some(first) = sentences.first_mut()
            && let Some(text) = self.qualify(verdict, strip_verdict_prefix(&first.told(), verdict))
        {
            *first = Sentence::answer(Some(VerdictStatus::Open), format!("OPEN: {text}"));
        }
    }

    pub fn store_in(&self, result: &mut StudyResult) {
        result.named.insert(JSON_KEY.to_owned(), serde_json::json!(self));
    }
}

impl StudyResult {
    fn scope(&self) -> Scope {
        self.named.get(JSON_KEY).and_then(|stored| Scope::deserialize(stored).ok()).unwrap_or_default()
    }

    /// Adds to the stored scope. A MET becomes OPEN if something is then missing.
    pub(crate) fn extend_scope(&mut self, extend: impl FnOnce(&mut Scope)) {
        let mut scope = self.scope();
        extend(&mut scope);
        let stated = self.verdict.or(self.sentences.first().and_then(|first| first.outcome));
        scope.qualify_conclusion(stated, &mut self.sentences);
        self.verdict = scope.limit(self.verdict);
        scope.store_in(self);
    }

    /// Notes that the study is about the user's services, but had only example pods.
    #[doc(hidden)]
    #[must_use]
    pub fn with_missing_workloads(mut self) -> StudyResult {
        self.extend_scope(|scope| scope.add(Gap::NoWorkloads));
        self
    }

    /// Stores the scope of a result that shows no warnings. A MET becomes OPEN if part of the input is missing.
    #[doc(hidden)]
    #[must_use]
    pub fn with_scope(mut self, plan: Option<&Plan>) -> StudyResult {
        self.extend_scope(|scope| scope.add_plans(plan.as_slice()));
        self
    }

    /// Returns whether the stored scope lists anything as missing.
    pub(crate) fn has_gaps(&self) -> bool {
        !self.scope().missing.is_empty()
    }
}
