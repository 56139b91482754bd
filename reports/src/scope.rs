//! The scope of a verdict: what was judged, on which cluster, and what is missing. Nothing is MET while part of the
//! question is unanswered.

use crate::sentence_format::capitalized;
use crate::short_answer::{Answer, NextStep, ShortAnswer, format_names};
use crate::summary::count_with_noun;
use crate::warnings::{self, FAULT_WITHOUT_EFFECT_KIND};
use crate::{Report, RunWarning, Sentence, StudyResult, VerdictStatus};
use serde::{Deserialize, Serialize};
use sim_eks::Plan;
use sim_eks::spec::Spec;

/// The key of the scope in `result.json`.
const JSON_KEY: &str = "scope";

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Scope {
    cluster: String,
    region: String,
    /// The number of simulated workloads, without DaemonSets.
    workloads: usize,
    /// Whether the cluster or the workloads are the scenario's examples, and not the user's.
    uses_examples: bool,
    /// The cluster, its Region, version and size, as the first line of a page gives them.
    pub description: String,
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
        self.description = describe_clusters(plans, self.workloads, self.uses_examples);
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

    /// Turns a MET into OPEN if something is missing, and puts the reason before the conclusion. Returns whether it did.
    pub fn qualify(&self, answer: &mut ShortAnswer) -> bool {
        let Some(reason) = self.describe_first_gap().filter(|_| self.overrules(answer.verdict)) else { return false };
        answer.verdict = Some(VerdictStatus::Open);
        answer.conclusion.iter_mut().take(1).for_each(|first| first.insert_str(0, "Apart from that: "));
        answer.conclusion.insert(0, reason);
        answer
            .next_steps
            .iter_mut()
            .filter(|step| **step == NextStep::Headroom)
            .for_each(|step| *step = NextStep::Check);
        true
    }

    fn describe_first_gap(&self) -> Option<String> {
        let releases = self.missing.iter().filter_map(|gap| match gap {
            Gap::Unrendered { name, .. } => Some(name),
            _ => None,
        });
        Some(match self.missing.first()? {
            Gap::FaultWithoutEffect { text } | Gap::UndeliveredLoad { text } => capitalized(text),
            Gap::NoWorkloads => "Your files have no workloads, so example pods were judged".to_owned(),
            Gap::Unrendered { .. } => {
                let names = Vec::from_iter(releases);
                let verb = if names.len() == 1 { "was" } else { "were" };
                format!("{} {verb} not read ({})", count_with_noun(names.len() as u64, "release"), format_names(&names))
            }
        })
    }

    pub fn store_in(&self, result: &mut StudyResult) {
        result.named.insert(JSON_KEY.to_owned(), serde_json::json!(self));
    }
}

/// Describes the first of `plans`. What differs between them is left out.
fn describe_clusters(plans: &[&Plan], workloads: usize, uses_examples: bool) -> String {
    let facts = |plan: &Plan| {
        let cluster = &plan.cluster;
        let pools = cluster.node_groups.iter().filter(|group| group.pool.is_some()).count() as u64;
        let pools = if pools > 0 { format!(" and {}", count_with_noun(pools, "NodePool")) } else { String::new() };
        let scaling = if plan.autoscaler.is_some() && pools.is_empty() { " before autoscaling" } else { "" };
        [
            if cluster.name == "cluster" { "Cluster".to_owned() } else { format!("Cluster {}", cluster.name) },
            cluster.region.clone(),
            format!("Kubernetes {}.{}", cluster.version.major, cluster.version.minor),
            count_with_noun(cluster.nodes().into(), "node") + &pools + scaling,
        ]
    };
    let all: Vec<[String; 4]> = plans.iter().map(|plan| facts(plan)).collect();
    let shared = (0..4).filter(|at| all.iter().all(|it| it[*at] == all[0][*at])).map(|at| all[0][at].clone());
    let examples = if uses_examples { " (examples)" } else { "" };
    shared.chain([count_with_noun(workloads as u64, "workload") + examples]).collect::<Vec<_>>().join(", ")
}

impl StudyResult {
    pub(crate) fn scope(&self) -> Scope {
        self.named.get(JSON_KEY).and_then(|stored| Scope::deserialize(stored).ok()).unwrap_or_default()
    }

    /// Adds to the stored scope. A MET becomes OPEN if something is then missing.
    pub(crate) fn extend_scope(&mut self, extend: impl FnOnce(&mut Scope)) {
        let mut scope = self.scope();
        extend(&mut scope);
        self.edit_answer(|Answer { screen, account }| {
            if scope.qualify(screen)
                && let Some(first) = account.first_mut()
            {
                *first = Sentence::answer(screen.verdict, format!("OPEN: {}", screen.conclusion.join(". ")));
            }
            screen.next_steps.retain(|step| !(scope.uses_examples && *step == NextStep::Audit));
        });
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
