//! Puts a verdict and its reasons into words: the headline, a table's row, and the entries of an answer.

use super::{Answer, Entry, defects};
use crate::diagnosis::RunWarning;
use crate::diagnosis::judge::{Judged, Reason, Unknown};
use crate::diagnosis::scope::{Gap, Scope};
use crate::results::numbers::show;
use crate::results::sentence_format::{capitalized, capitalized_unless_a_name, uncapitalized};
use crate::results::short_answer::{NextStep, Topic, format_names};
use crate::results::study_result::label::Label;
use crate::results::summary::count_with_noun;
use crate::results::{Row, StudyResult, VerdictStatus};
use serde::Deserialize;
use sim_eks::objects::{Defect, DiagnosticKind};
use sim_eks::record::LimitDoubt;
use sim_eks::spec::{NoteTopic, Spec};
use sim_kernel::SortedSet;
use sim_study::Unit;

/// The key of the scope in `result.json`.
const JSON_KEY: &str = "scope";

/// The conclusion if only assumed replica counts miss a limit.
pub const DEPENDS_ON_REPLICAS: &str = "The verdict depends on replica counts that are not in the input";

/// The step that decides a verdict which rests on such counts.
pub const STATE_REPLICAS: &str = "state the replicas with --set deployments.NAME.replicas=N";

const ASSUMES_REPAIR: &str = "That is a miss before any incident, and the rest assumes that it is fixed";

/// The verdict and the sentences that an answer opens with. Only a [`Judged`] gives it a verdict.
pub struct Headline {
    pub(crate) verdict: Option<VerdictStatus>,
    pub(crate) sentences: Vec<String>,
    /// Whether it gives a reason why the verdict is not that of the runs.
    pub(crate) is_overruled: bool,
}

impl From<String> for Headline {
    fn from(sentence: String) -> Headline {
        Headline { verdict: None, sentences: vec![sentence], is_overruled: false }
    }
}

impl Headline {
    /// Leaves out the verdict, unless a reason gives it. This is for a study that has no target to meet.
    #[must_use]
    pub fn without_target(self) -> Headline {
        Headline { verdict: self.verdict.filter(|_| self.is_overruled), ..self }
    }
}

/// Returns the entry that says which cluster was judged, and which part of a directory the plan was read from.
pub(super) fn input_entry(spec: Spec<'_>) -> Option<Entry> {
    let chosen = spec.plan().notes.iter().find(|note| spec.topic_of(note) == NoteTopic::ChosenInput);
    let cluster = spec.objects().input.cluster_files.as_ref().map(|files| match spec.plan().cluster.name.as_str() {
        _ if files.is_empty() => "an assumed cluster, because no file that was read describes one".to_owned(),
        "cluster" => format!("the cluster in {}", files.join(" and ")),
        name => format!("cluster {name} from {}", files.join(" and ")),
    });
    let mut parts = Vec::from_iter(cluster.into_iter().chain(chosen.map(|note| note.text.clone())));
    let mut short = format!("The input is {}", parts.join("; "));
    let unread = SortedSet::from_iter(spec.unrendered_releases()).len() as u64;
    if unread > 0 {
        let can_pull = spec.objects().input.commands.iter().any(|it| it.contains("helm "));
        let hint = if can_pull { " (see ekssim check --format commands)" } else { "" };
        short += &format!(". It has {} that could not be read{hint}", count_with_noun(unread, "Helm release"));
    }
    // Scripts look for the environment at the start of the labeled line.
    parts.reverse();
    (!parts.is_empty()).then(|| Label::Input.entry(short).in_full(parts.join("; ")))
}

/// Returns the commands that complete the input, unless a miss on the user's own cluster is more urgent.
pub fn preparation(spec: Spec<'_>, verdict: Option<VerdictStatus>) -> Option<NextStep> {
    let input = &spec.objects().input;
    let is_assumed = input.cluster_files.as_ref().is_some_and(Vec::is_empty);
    let is_due = !input.commands.is_empty() && (is_assumed || verdict != Some(VerdictStatus::Missed));
    is_due.then(|| NextStep::Prepare(input.commands.clone()))
}

/// Returns the step that closes a gap in Terraform source. Its object names a variable, an attribute or the source itself.
fn step_for_source(defect: &Defect) -> &'static str {
    match defect.object.trim_start_matches("terraform/") {
        "modules" => "install the modules with terraform get",
        "submodules" => "check out the repository's submodules",
        "source" | "unread" => "correct the Terraform source, or add the output of terraform show -json",
        name if name.contains('.') => "add the output of terraform show -json, or use ekssim snapshot",
        _ => "give Terraform's variables with --var-file, or add the output of terraform show -json",
    }
}

fn is_of_source(defect: &Defect) -> bool {
    let is_unknown = defect.is_of(DiagnosticKind::UnknownSetting) || defect.is_of(DiagnosticKind::UnreadCluster);
    is_unknown && defect.object.starts_with("terraform/")
}

impl Judged {
    /// Returns the headline, given what the runs show. A reason that overrules them comes first.
    pub fn headline(&self, of_runs: String) -> Headline {
        let link = match self.overruling_reason() {
            None => return Headline { verdict: self.verdict(), ..of_runs.into() },
            Some(Reason::AssumedReplicas) => "With one replica",
            _ if self.verdict() == Some(VerdictStatus::Missed) => ASSUMES_REPAIR,
            _ if self.evidence().of_runs == Some(VerdictStatus::Missed) => "In the model",
            _ => "Apart from that",
        };
        let of_runs = if link == ASSUMES_REPAIR {
            format!("{link}. {}", capitalized_unless_a_name(&of_runs))
        } else {
            format!("{link}, {}", uncapitalized(&of_runs))
        };
        let sentences = self.describe_reason().into_iter().chain([of_runs]).collect();
        Headline { verdict: self.verdict(), sentences, is_overruled: true }
    }

    /// Like [`Judged::headline`], but a figure stays ahead of a doubt. Without a part of the input, it says too little.
    pub fn headline_of_figure(&self, figure: String) -> Headline {
        let is_doubt =
            self.overruling_reason().is_some_and(|it| matches!(it, Reason::Defect(_)) && it.topic() == Unknown::Detail);
        if !is_doubt
            || (self.evidence().of_runs, self.verdict()) != (Some(VerdictStatus::Met), Some(VerdictStatus::Open))
        {
            return self.headline(figure);
        }
        let sentences = [format!("{figure}, and the input leaves a doubt")].into_iter().chain(self.describe_reason());
        Headline { verdict: self.verdict(), sentences: sentences.collect(), is_overruled: true }
    }

    /// Returns a row with this verdict, given the row of the runs.
    pub fn row(&self, mut of_runs: Row) -> Row {
        // The latency of the served requests says little if many were not.
        let lacks_load = of_runs.outcome == Some(VerdictStatus::Met) && self.evidence().lacks_load();
        for outcome in of_runs.cells.iter_mut().filter_map(|cell| cell.outcome.as_mut()) {
            *outcome = if lacks_load { VerdictStatus::Open } else { self.on_objective(*outcome) };
        }
        Row { outcome: self.verdict(), why: self.describe_reason().or(of_runs.why), ..of_runs }
    }

    /// Returns the sentence that says why the verdict is not that of the runs.
    pub fn describe_reason(&self) -> Option<String> {
        Some(self.describe(self.overruling_reason()?))
    }

    /// Returns the sentence on the first reason that `other` does not have.
    pub fn describe_reason_beyond(&self, other: &Judged) -> Option<String> {
        Some(self.describe(self.reasons().iter().find(|it| !other.reasons().contains(it))?))
    }

    fn describe(&self, reason: &Reason) -> String {
        match reason {
            Reason::Defect(defect) => defects::headline(defect),
            Reason::AssumedReplicas => DEPENDS_ON_REPLICAS.to_owned(),
            Reason::Gap(
                Gap::FaultWithoutEffect { text } | Gap::UndeliveredLoad { text } | Gap::UnjudgedVariant { text } | Gap::UnfinishedChange { text } | Gap::UnjudgedOutage { text },
            ) => capitalized(text),
            Reason::Gap(Gap::UndecidedLimit { name, doubt }) => match doubt {
                LimitDoubt::GuessedCall(callee) if callee == name => {
                    format!("Service {name} fails for too long if its guessed calls are real")
                }
                LimitDoubt::GuessedCall(callee) => format!(
                    "Service {name} is down for too long if it needs {callee}, as an address in its manifest suggests"
                ),
                LimitDoubt::TimeLost(limit) => format!(
                    "Service {name} loses over {} of requests, and your limit covers only its time down",
                    show(Unit::Seconds, limit.as_secs_f64())
                ),
                _ => format!("Service {name} still loses requests when the run ends, so it may yet exceed its limit"),
            },
            Reason::Gap(Gap::NoWorkloads) => {
                "Your files have no application, so only the cluster was judged: add its manifests, or use ekssim snapshot"
                    .to_owned()
            }
            Reason::Gap(Gap::NoCluster) => {
                "Your files have no cluster, so only the workloads were judged: add its eksctl file or Terraform files"
                    .to_owned()
            }
            Reason::Gap(Gap::Unrendered { .. }) => {
                let mut seen = SortedSet::new();
                let names = Vec::from_iter(self.evidence().gaps.iter().filter_map(|gap| match gap {
                    Gap::Unrendered { kind, name } if seen.insert((kind, name)) => Some(name),
                    _ => None,
                }));
                let verb = if names.len() == 1 { "was" } else { "were" };
                format!("{} {verb} not read ({})", count_with_noun(names.len() as u64, "release"), format_names(&names))
            }
        }
    }

    /// Returns what would remove the first reason of an OPEN verdict.
    pub(crate) fn deciding_step(&self) -> Option<&'static str> {
        Some(match self.reasons().first().filter(|_| self.verdict() == Some(VerdictStatus::Open))? {
            Reason::Defect(it) if is_of_source(it) => step_for_source(it),
            Reason::Defect(it) if it.reason == DiagnosticKind::GuessedPairing.name() => {
                "run ekssim init, and correct what it writes for each environment"
            }
            Reason::Defect(it) if it.is_of_unread_workloads() => {
                "add what was not read, as described above, or use ekssim snapshot"
            }
            Reason::Defect(it) if it.is_gap() => "state the missing value that is named above",
            Reason::Defect(_) => "settle the doubt above in your files. ekssim check lists all of them",
            Reason::AssumedReplicas => STATE_REPLICAS,
            Reason::Gap(gap) => match gap {
                Gap::NoWorkloads => "add your application's manifests, or use ekssim snapshot",
                Gap::NoCluster => "add the cluster's eksctl file or Terraform files, or use ekssim snapshot",
                Gap::Unrendered { .. } => "add the rendered manifests of each release, or use ekssim snapshot",
                Gap::FaultWithoutEffect { .. } => "aim the fault at something that the cluster has at that time",
                Gap::UndeliveredLoad { .. } => "raise the client's own limits, or lower its rate",
                Gap::UndecidedLimit { doubt: LimitDoubt::GuessedCall(_), .. } => {
                    "state in a TOML file under [[calls]] which service needs which, with required = false where there is a fallback"
                }
                Gap::UndecidedLimit { doubt: LimitDoubt::TimeLost(_), .. } => {
                    "set its limit on time lost too, with --set service_limits.time_lost.services.NAME=DURATION"
                }
                Gap::UndecidedLimit { .. } | Gap::UnfinishedChange { .. } => {
                    "make the run longer, as in --set duration=2h"
                }
                Gap::UnjudgedOutage { .. } => "state a target for the API, such as --objective 'api.availability>=99%'",
                Gap::UnjudgedVariant { .. } => "use ekssim run, or leave the variants out with --set variants=null",
            },
        })
    }
}

impl Answer {
    /// Says why a row is OPEN for a reason that the whole `study` does not have. One row of each reason is enough.
    pub fn add_open_rows(&mut self, rows: &[Row], judged: &[Judged], study: &Judged) {
        let mut seen = Vec::new();
        for (row, judged) in rows.iter().zip(judged).filter(|(_, it)| it.verdict() == Some(VerdictStatus::Open)) {
            let reason = judged.reasons().iter().find(|it| !study.reasons().contains(it));
            // The warnings about the runs have these.
            let is_warning = matches!(
                reason,
                Some(Reason::AssumedReplicas | Reason::Gap(Gap::UndeliveredLoad { .. } | Gap::UnfinishedChange { .. }))
            );
            if let Some(reason) = reason.filter(|it| !is_warning && !seen.contains(it)) {
                let name = if row.name == super::alternatives::UNCHANGED { "today's cluster" } else { &row.name };
                self.add(Label::Caveat.entry(format!("The verdict on {name} is open. {}", judged.describe(reason))));
                seen.push(reason);
            }
            judged.deciding_step().into_iter().for_each(|step| self.screen.decide_by(step));
        }
    }
}

impl Scope {
    pub fn store_in(&self, result: &mut StudyResult) {
        result.named.insert(JSON_KEY.to_owned(), serde_json::json!(self));
    }
}

impl StudyResult {
    pub(crate) fn scope(&self) -> Scope {
        self.named.get(JSON_KEY).and_then(|stored| Scope::deserialize(stored).ok()).unwrap_or_default()
    }

    /// Stores the verdict of the answer, and adds the reasons of `judged` and the warnings about the runs.
    #[must_use]
    pub fn with_reasons(mut self, judged: &Judged, warnings: &[RunWarning]) -> StudyResult {
        let (mut scope, mut verdict) = (self.scope(), None);
        scope.add_reasons(judged);
        scope.store_in(&mut self);
        self.edit_answer(|answer| {
            answer.extend(defects::entries(judged, &answer.screen, !answer.screen.problems.is_empty()));
            answer.add_run_warnings(&super::warnings::unstated(warnings, judged));
            let screen = &mut answer.screen;
            judged.deciding_step().into_iter().for_each(|step| screen.decide_by(step));
            verdict = screen.verdict;
            let is_undecided = verdict == Some(VerdictStatus::Open) && screen.deciding_step.is_some();
            screen.next_steps.retain(|step| match step {
                NextStep::Audit => !is_undecided,
                NextStep::Edit => judged.overruling_reason().is_none(),
                _ => true,
            });
        });
        self.add_json_warnings(warnings.iter().map(super::warnings::run_warning_json));
        StudyResult { verdict, ..self }
    }

    /// Adds what only some rows have to the stored scope.
    #[must_use]
    pub fn with_scope_of_rows(mut self, rows: &[Judged]) -> StudyResult {
        let mut scope = self.scope();
        rows.iter().for_each(|row| scope.add_reasons(row));
        scope.assumes_replicas = self.scope().assumes_replicas;
        scope.store_in(&mut self);
        self
    }

    /// Describes the clusters of a result, and says what they were read from.
    #[must_use]
    pub fn with_clusters(mut self, specs: &[Spec<'_>]) -> StudyResult {
        let mut scope = self.scope();
        scope.set_clusters(specs);
        scope.store_in(&mut self);
        let has_rows_to_judge = ["compare", "sweep"].contains(&self.study.as_str());
        self.edit_answer(|answer| {
            answer.screen.next_steps.retain(|step| !(scope.uses_examples && *step == NextStep::Audit));
            if has_rows_to_judge && !answer.screen.remarks.iter().any(|remark| remark.topic == Topic::Limits) {
                answer.screen.add_targets_of_rows(specs);
            }
            if !answer.screen.remarks.iter().any(|remark| remark.topic == Topic::Input) {
                answer.extend(specs.first().copied().and_then(input_entry));
                let step = specs.first().and_then(|spec| preparation(*spec, answer.screen.verdict));
                answer.screen.next_steps.splice(..0, step);
            }
        });
        self
    }
}
