//! What the studies need until they ask the judge.

use crate::answer::Answer;
use crate::diagnosis::cause::{Area, Trait};
use crate::diagnosis::verdict::verdict;
use crate::diagnosis::{Cause, Diagnosis, Report};
use crate::results::short_answer::{ShortAnswer, format_names};
use crate::results::{Sentence, VerdictStatus};
use sim_eks::Plan;
use sim_eks::internal::DiagnosticKind;
use sim_eks::objects::{Defect, DefectKind, Severity};
use sim_eks::spec::Spec;

/// Returns the gap of a model in which the autoscaler adds no nodes, only because the groups' maximum is unknown.
pub fn assumed_maximum(spec: Spec<'_>) -> Option<Defect> {
    let groups = spec.groups_with_assumed_maximum();
    let text = format!(
        "the maximum size of {} is not in the input, and more nodes may prevent a miss. State it with --set \
         cluster.node_groups.NAME.max=N, or take a snapshot",
        format_names(groups)
    );
    Some(Defect::new(DefectKind::ModelGap, groups.first()?, Severity::Open, text))
}

/// Returns the gap of a run whose misses come with an overload at a rate that the user did not state.
pub fn assumed_rate(report: &Report) -> Option<Defect> {
    let gap = rate_gap(&report.plan, report.objects())?;

    let is_overload = |metric| Diagnosis::find(&report.diagnoses, metric).is_some_and(shows_overload);
    let verdict = verdict(report);
    let mut missed = verdict.objectives.iter().filter(|it| it.outcome == VerdictStatus::Missed);
    (verdict.missed && missed.all(|it| is_overload(&it.objective.measure))).then_some(gap)
}

/// Returns the gap that an overload would rest on, if the request rate is assumed.
pub fn rate_gap(plan: &Plan, objects: &sim_eks::objects::Objects) -> Option<Defect> {
    let name = &plan.traffic.sources.first().filter(|_| objects.has_assumed_rate)?.name;
    let text = format!(
        "a miss may come from the request rate of {name}, which is assumed. State it with --traffic {name}=RATE"
    );
    Some(Defect::new(DefectKind::ModelGap, name, Severity::Open, text))
}

/// Keeps a gap of the model from overruling a miss that it does not explain.
pub fn only_name_if_gap(defect: &mut Defect) {
    if defect.is_gap() {
        defect.severity = Severity::Named;
    }
}

/// Returns whether a gap of the model may explain harm to `service` that has `cause`.
pub fn may_explain(gap: &Defect, service: &str, cause: Cause) -> bool {
    if gap.is_of(DiagnosticKind::UnknownSetting) {
        return !cause.has(Trait::IndependentOfNodes) && !cause.is_observed();
    }
    // A pod without an address is not Ready, so it uses up what a budget or a rollout allows.
    let is_blocked =
        gap.reason == Cause::IpAddresses.name() && matches!(cause, Cause::DisruptionBudget | Cause::RolloutStrategy);
    is_blocked || gap.reason == cause.name() || gap.object == service && !cause.is_observed()
}

/// Returns whether a diagnosis blames the load.
pub fn shows_overload(diagnosis: &Diagnosis) -> bool {
    let mut causes = diagnosis.parts.iter().filter(|part| !part.is_ordinary).map(|part| part.cause);
    causes.any(|it| matches!(it, Cause::CpuLimit | Cause::NodeCpu | Cause::CpuCredits) || it.info().area == Area::Load)
}

impl Answer {
    /// Creates an answer that has only its conclusion.
    pub fn unjudged(verdict: Option<VerdictStatus>, conclusion: String) -> Answer {
        Answer {
            account: vec![Sentence::answer(verdict, &conclusion)],
            screen: ShortAnswer::new(verdict, [conclusion]),
        }
    }

    /// Like [`Answer::new`], but the account begins with the verdict, and continues the conclusion with `detail`.
    pub fn unjudged_with_verdict(verdict: Option<VerdictStatus>, conclusion: Vec<String>, detail: &str) -> Answer {
        let word = verdict.map_or_else(String::new, |verdict| format!("{}: ", verdict.word().to_uppercase()));
        let first = Sentence::answer(verdict, format!("{word}{}{detail}", conclusion.join(". ")));
        Answer { account: vec![first], screen: ShortAnswer::new(verdict, conclusion) }
    }

    /// Puts a condition, such as `At the measured peak`, before the conclusion.
    pub fn begin_with(&mut self, condition: &str) {
        for text in
            self.account.first_mut().map(|first| &mut first.text).into_iter().chain(self.screen.conclusion.first_mut())
        {
            let mut letters = text.chars();
            let initial = letters.next().map(|letter| letter.to_lowercase().to_string()).unwrap_or_default();
            *text = format!("{condition}, {initial}{}", letters.as_str());
        }
    }
}
