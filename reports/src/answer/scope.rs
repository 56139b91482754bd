//! Says in an answer what its scope lacks.

use super::{Answer, Entry, defects};
use crate::diagnosis::scope::{Gap, Scope};
use crate::results::sentence_format::capitalized;
use crate::results::short_answer::{NextStep, ShortAnswer, Topic, format_names};
use crate::results::study_result::label::Label;
use crate::results::summary::count_with_noun;
use crate::results::{Sentence, StudyResult, VerdictStatus};
use serde::Deserialize;
use sim_eks::Plan;
use sim_eks::internal::{DiagnosticKind, NoteTopic};
use sim_eks::objects::Severity;

/// The key of the scope in `result.json`.
const JSON_KEY: &str = "scope";

const APART_FROM_THAT: &str = "Apart from that: ";

/// The conclusion if only assumed replica counts miss a limit.
pub const DEPENDS_ON_REPLICAS: &str = "The verdict depends on replica counts that are not in the input";

/// The step that decides a verdict which rests on such counts.
pub const STATE_REPLICAS: &str = "state the replicas with --set deployments.NAME.replicas=N";

/// Returns the entry that says which part of a directory a plan was read from.
pub(super) fn input_entry(plan: &Plan) -> Option<Entry> {
    let note = plan.notes.iter().find(|note| NoteTopic::of(note) == NoteTopic::ChosenInput)?;
    Some(Label::Input.entry(capitalized(&note.text)).in_full(&note.text))
}

impl Scope {
    /// Replaces a verdict that the scope overrules, and puts the reason before the conclusion. Returns whether it did.
    pub fn qualify(&self, answer: &mut ShortAnswer) -> bool {
        let verdict = self.limit(answer.verdict);
        let (reason, rest) = match (self.defect(Severity::Missed), answer.verdict) {
            (Some(defect), _) => (Some(defects::headline(defect)), "If that were fixed: "),
            (_, Some(VerdictStatus::Missed)) if !self.assumes_replicas => {
                (self.doubt().map(defects::headline), "In the model: ")
            }
            (_, Some(VerdictStatus::Missed)) => (Some(DEPENDS_ON_REPLICAS.to_owned()), "With one replica: "),
            _ => (self.describe_first_gap().or(self.defect(Severity::Open).map(defects::headline)), APART_FROM_THAT),
        };
        if let Some(step) = self.deciding_step().filter(|_| verdict == Some(VerdictStatus::Open)) {
            answer.decide_by(step);
        }
        let Some(reason) = reason.filter(|_| verdict != answer.verdict) else { return false };
        answer.verdict = verdict;
        answer.conclusion.iter_mut().take(1).for_each(|first| first.insert_str(0, rest));
        answer.conclusion.insert(0, reason);
        // Only a miss can be accepted.
        if verdict != Some(VerdictStatus::Missed) {
            answer.next_steps.retain(|step| *step != NextStep::AcceptWeaknesses);
        }
        true
    }

    /// Returns what would close the first gap.
    fn deciding_step(&self) -> Option<&'static str> {
        let has = |kind| self.defects.iter().any(|it| it.is(Severity::Open) && it.is_of(kind));
        Some(match self.missing.first() {
            _ if has(DiagnosticKind::UnknownSetting) || has(DiagnosticKind::UnreadCluster) => {
                "give Terraform's variables with --var-file, or add the output of terraform show -json"
            }
            None if self.assumes_replicas => STATE_REPLICAS,
            Some(Gap::NoWorkloads) => "add your application's manifests, or use ekssim snapshot",
            Some(Gap::NoCluster) => "add the cluster's eksctl file or Terraform files, or use ekssim snapshot",
            Some(Gap::Unrendered { .. }) => "add the rendered manifests of each release, or use ekssim snapshot",
            Some(Gap::FaultWithoutEffect { .. }) => "aim the fault at something that the cluster has at that time",
            Some(Gap::UndeliveredLoad { .. }) => "raise the client's own limits, or lower its rate",
            Some(Gap::UnjudgedVariant { .. }) => "use ekssim run, or leave the variants out with --set variants=null",
            None if self.doubt().is_some() => "state the missing value that is named above",
            None => self
                .defect(Severity::Open)
                .and(Some("settle the doubt above in your files. ekssim check lists all of them"))?,
        })
    }

    fn describe_first_gap(&self) -> Option<String> {
        let releases = self.missing.iter().filter_map(|gap| match gap {
            Gap::Unrendered { name, .. } => Some(name),
            _ => None,
        });
        // Unread source is why the cluster, and maybe its releases, are missing.
        let kinds = [DiagnosticKind::UnknownSetting, DiagnosticKind::UnreadCluster];
        let of_source =
            kinds.iter().find_map(|kind| self.defects.iter().find(|it| it.is(Severity::Open) && it.is_of(*kind)));
        if of_source.is_some() {
            return of_source.map(defects::headline);
        }
        Some(match self.missing.first()? {
            Gap::FaultWithoutEffect { text } | Gap::UndeliveredLoad { text } | Gap::UnjudgedVariant { text } => {
                capitalized(text)
            }
            Gap::NoWorkloads => {
                "Your files have no application, so none was judged: add its manifests, or use ekssim snapshot"
                    .to_owned()
            }
            Gap::NoCluster => {
                "Your files have no cluster, so only the workloads were judged: add its eksctl file or Terraform files"
                    .to_owned()
            }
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

impl StudyResult {
    pub(crate) fn scope(&self) -> Scope {
        self.named.get(JSON_KEY).and_then(|stored| Scope::deserialize(stored).ok()).unwrap_or_default()
    }

    /// Adds to the stored scope. The verdict changes if the scope then overrules it.
    pub(crate) fn extend_scope(&mut self, extend: impl FnOnce(&mut Scope)) {
        let mut scope = self.scope();
        extend(&mut scope);
        // Without a part of the input, a figure of capacity says little.
        let leads_with_figure =
            ["headroom", "size"].contains(&self.study.as_str()) && scope.describe_first_gap().is_none();
        self.edit_answer(|Answer { screen, account }| {
            let is_qualified = scope.qualify(screen);
            let figure = screen.conclusion.get(1).and_then(|it| it.strip_prefix(APART_FROM_THAT)).map(str::to_owned);
            if let Some(figure) = figure.filter(|_| is_qualified && leads_with_figure) {
                screen.conclusion[1] = format!("{figure}, and the input leaves a doubt");
                screen.conclusion.rotate_left(1);
            }
            if is_qualified && let Some(first) = account.first_mut() {
                let word = screen.verdict.map_or("", VerdictStatus::word).to_uppercase();
                *first = Sentence::answer(screen.verdict, format!("{word}: {}", screen.conclusion.join(". ")));
            }
            let is_undecided = screen.verdict == Some(VerdictStatus::Open) && screen.deciding_step.is_some();
            screen.next_steps.retain(|step| !((scope.uses_examples || is_undecided) && *step == NextStep::Audit));
            screen.next_steps.retain(|step| !(is_qualified && is_undecided && *step == NextStep::Edit));
        });
        self.verdict = scope.limit(self.verdict);
        scope.store_in(self);
    }

    /// Notes that the study is about the user's services, and the input has none.
    #[doc(hidden)]
    #[must_use]
    pub fn with_missing_workloads(mut self) -> StudyResult {
        self.extend_scope(|scope| scope.add(Gap::NoWorkloads));
        self
    }

    /// Notes that the study is about the user's cluster, and ran on a stand-in.
    #[doc(hidden)]
    #[must_use]
    pub fn with_missing_cluster(mut self) -> StudyResult {
        self.extend_scope(|scope| scope.add(Gap::NoCluster));
        self
    }

    /// Stores the scope of a result that shows no warnings. A MET becomes OPEN if part of the input is missing.
    #[doc(hidden)]
    #[must_use]
    pub fn with_scope(mut self, plan: Option<&Plan>) -> StudyResult {
        self.extend_scope(|scope| scope.add_plans(plan.as_slice()));
        self.name_input(plan);
        self
    }

    pub(super) fn name_input(&mut self, plan: Option<&Plan>) {
        if let Some(entry) = plan.and_then(input_entry) {
            self.edit_answer(|answer| {
                if !answer.screen.remarks.iter().any(|remark| remark.topic == Topic::Input) {
                    answer.add(entry);
                }
            });
        }
    }

    /// Returns whether the stored scope lists anything as missing.
    pub(crate) fn has_gaps(&self) -> bool {
        !self.scope().missing.is_empty()
    }
}
