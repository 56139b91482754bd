//! The headline of a run: a few sentences with the verdict, its reasons and a suggested fix. Every output format starts
//! with the headline.

pub(crate) mod clause;
pub(crate) mod conclusion;
mod dependencies;
mod effects;
mod explanation;
mod fix;
pub(crate) mod focus;
pub mod limits;
mod uncovered;
mod zones;

pub(crate) use effects::{client_of_outage_metric, effect_estimates};
pub use fix::set_flags;
pub(crate) use fix::untested_fix;
pub(crate) use uncovered::{has_objective, unjudged_harms};

use crate::answer::{Answer, Entry};
use crate::diagnosis::verdict::{self, verdict};
use crate::diagnosis::{Judgement, Report};
use crate::results::numbers::format_estimate;
use crate::results::{Sentence, VerdictStatus, summary};
use sim_eks::record::{EventKind, HarmKind, SERVICES_OVER_LIMIT};
use sim_study::Objective;

impl Report {
    /// Returns the headline of the run, the most important sentence first.
    ///
    /// | label | content |
    /// | --- | --- |
    /// | none | the verdict, if there are objectives, and the first sentence of the conclusion |
    /// | `unhealthy` | pods that could not run even before the first fault, unless `why` already mentions them |
    /// | `Warning` | a problem in the input or in the runs that could change the verdict |
    /// | `but` | the verdict is worse if the fault hits another zone, or no objective covers a dependency that fails |
    /// | `why` | the reason for the verdict, and the margin by which an objective is met |
    /// | `stages` | the stages, such as failure detection, in which time was lost or requests failed |
    /// | `also missed` | a further missed objective with its reason |
    /// | `down` | the services that go down completely |
    /// | `over limit` | with service limits, instead of `down`: the services that exceed their limits |
    /// | `within limits`, `Kubernetes API` and others | one line on everything else |
    /// | `dependency` | the outages of dependencies outside the cluster |
    /// | `fix` | the change that helps most |
    /// | `check` | which assumed values change the verdict when they are varied, and which do not |
    /// | `effects` | the effects of the run's faults and changes |
    /// | `outcome` | how updates, API lockouts and similar processes ended in one run |
    /// | `variant` | the verdict, values and price of a variant |
    /// | `zones` | the effect of the same fault in the other zones |
    pub fn headline(&self) -> Vec<Sentence> {
        if let Some(reason) = sim_eks::spec::Spec::of_plan(&self.plan).why_not_applicable() {
            return vec![Sentence::answer(Some(crate::results::VerdictStatus::Unknown), format!("UNKNOWN: {reason}"))];
        }
        let verdict = verdict(self);
        let first = conclusion::sentences(self, &focus::Focus::infer(self, &verdict)).swap_remove(0);
        let (judged, listed) = (self.judged(), verdict.without_absent_harms());
        let count = summary::format_objective_count(listed.deciding().len(), listed.objectives.len());
        let in_full = judged.verdict().map(|_| format!("{count}; {first}"));
        let mut answer = Answer::naming_verdict(judged.headline(first), Vec::new(), in_full);
        answer.extend([super::defects::entries(&judged, &answer.screen, false), self.explanations()].concat());
        answer.account
    }

    /// Returns the entries that follow the first sentence of [`Report::headline`].
    pub(crate) fn explanations(&self) -> Vec<Entry> {
        let verdict = verdict(self);
        let (deciding, warnings) = (verdict.deciding(), self.warning_entries());
        let Some(first) = deciding.first() else {
            return [
                Vec::from_iter(explanation::unhealthy_baseline_sentence(self, None)),
                self.service_outage_sentences(),
                dependencies::dependency_outage_sentences(self, None),
                warnings,
                effects::sentences_without_objectives(self),
                zones::all_zones_sentences(self, &verdict),
                limits::overview_sentences(self),
            ]
            .concat();
        };
        let mut sentences = Vec::new();
        sentences.extend(explanation::unhealthy_baseline_sentence(self, Some(&first.objective)));
        let dependency_sentences = dependencies::dependency_outage_sentences(
            self,
            explanation::main_cause_subject(self, &first.objective).as_ref(),
        );
        let (mut caveats, outages): (Vec<_>, Vec<_>) =
            dependency_sentences.into_iter().partition(|sentence| sentence.verdict.is_some());
        let (in_other_zones, similar_zones): (Vec<_>, Vec<_>) = zones::zone_comparison_sentences(self, &verdict)
            .into_iter()
            .partition(|sentence| sentence.verdict.is_some());
        caveats.extend(in_other_zones);
        let mut reasons = explanation::objective_diagnosis_sentences(self, &deciding);
        if reasons.is_empty() && verdict::limits::states_no_objective(self.spec()) {
            reasons = effects::cause_of_first_effect(self);
        }
        reasons.extend(self.service_outage_sentences());
        sentences
            .extend(if verdict.missed { [reasons, warnings, caveats] } else { [caveats, reasons, warnings] }.concat());
        if let Some(results) = &self.blast_radius.limits {
            let is_met = verdict.outcome() == Some(VerdictStatus::Met);
            sentences.extend(limits::over_limit_sentence(results, is_met));
            sentences.extend(limits::lockout_caveat(self).filter(|_| is_met));
        }
        sentences.extend(effects::unjudged_harm(self));
        sentences.extend(outages);
        sentences.extend(limits::overview_sentences(self));
        sentences.extend(fix::suggested_fix_sentence(self, &verdict));
        sentences.extend(self.questions.iter().map(crate::results::Question::entry));
        sentences.extend(self.sensitivity.iter().flat_map(|sensitivity| sensitivity.entries(false)));
        sentences.extend(effects::effect_and_variant_sentences(self, &verdict));
        sentences.extend(similar_zones);
        sentences
    }
}

/// Describes an unmet objective that was derived from the service limits, as a clause. Returns `None` for any other
/// objective.
pub(crate) fn describe_unmet_limit(report: &Report, judgement: &Judgement) -> Option<String> {
    let Judgement { objective, outcome, missed_runs: (missed, runs), .. } = judgement;
    if *outcome == VerdictStatus::Met || objective.variant.is_some() || !verdict::limits::is_limit(objective) {
        return None;
    }
    if objective.measure == SERVICES_OVER_LIMIT {
        let lacks_traffic = || report.detailed_records().iter().any(|record| record.details.has_fault_without_traffic);
        return limits::describe_unmet_limits(report.spec(), &report.blast_radius, *outcome).or_else(|| {
            lacks_traffic()
                .then(|| "the effect of a fault depends on the load, which is unknown; add --traffic".to_owned())
        });
    }
    let failure = describe_harm(report, HarmKind::of_metric(&objective.measure)?);
    match missed {
        0 => None,
        _ if missed == runs => Some(failure.to_owned()),
        _ => Some(format!("{failure}, with a chance of {}", judgement.figure())),
    }
}

/// Returns the harm that an objective of the service limits rules out, as a clause.
pub(crate) fn describe_harm_of_limit(report: &Report, objective: &Objective) -> Option<&'static str> {
    Some(describe_harm(report, HarmKind::of_metric(&objective.measure)?))
}

/// Returns the end of a clause that says in which zones a fault gives the result of an objective.
pub(crate) fn zone_of_result(report: &Report, judgement: &Judgement) -> String {
    zones::zone_scope_suffix(report, judgement, "")
}

fn describe_harm(report: &Report, harm: HarmKind) -> &'static str {
    let is_rejected = || report.detailed_records().iter().any(|record| !record.details.rejected_releases.is_empty());
    let mut events = report.records.iter().flat_map(|record| &record.timeline);
    match harm {
        HarmKind::Outage => "a service is down for too long",
        HarmKind::StrandedPods => "pods stay Pending indefinitely",
        HarmKind::DeadlockedRollout if is_rejected() => "an admission webhook rejects the release",
        HarmKind::DeadlockedRollout => "the rollout is deadlocked and can never finish",
        HarmKind::FailedNodeGroupUpdate => "the node group update fails",
        HarmKind::LockedOutClient => "the change locks a client out of the Kubernetes API",
        HarmKind::BlockedDrain => "a drain can never finish",
        HarmKind::FailedLookups => "cluster DNS is overloaded, so lookups fail",
        HarmKind::FailedJob => "a Job fails permanently",
        HarmKind::LostBarePod => "a bare pod loses its work",
        HarmKind::BlockedDaemonPods => "pods of a DaemonSet cannot start",
        HarmKind::RefusedOperation if events.any(|it| it.is(EventKind::ClusterNotDeleted)) => {
            "the cluster cannot be deleted"
        }
        HarmKind::RefusedOperation => "the operation cannot be completed",
    }
}

/// Formats a result with its target: `recovery time: 5m44s (5m28s to 5m58s), target <= 10m`.
fn format_result_with_target(judgement: &Judgement) -> String {
    let Objective { measure: metric, text, .. } = &judgement.objective;
    if verdict::limits::is_limit(&judgement.objective) {
        return format!("{}: {}", metric_display_name(metric), judgement.figure());
    }
    format!("{}: {}, target {text}", metric_display_name(metric), judgement.figure())
}

/// Returns a metric's name for use in a sentence.
pub(crate) fn metric_display_name(metric: &str) -> String {
    match metric {
        "cost.total" => "cost of the run".to_owned(),
        "cost.month.total" => "monthly cost".to_owned(),
        _ => summary::metric_heading(metric),
    }
}
