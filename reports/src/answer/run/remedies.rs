//! What the answer of a run says to do.

use crate::answer::headline::{self, clause};
use crate::answer::requests::format_harm_time;
use crate::diagnosis::blast_radius::BlastRadius;
use crate::diagnosis::{Report, Verdict};
use crate::results::sentence_format::uncapitalized;
use crate::results::short_answer::{Action, Place, ShortAnswer, Topic};
use crate::results::{Fix, TrialSummary, VerdictStatus};
use sim_eks::record::SERVICES_OVER_LIMIT;

/// The caveat on a fix whose trial shows no clear benefit.
pub const UNPROVEN_FIX: &str = "A quick trial had too few runs to prove the benefit";
/// The step after a MET that rests on targets about other things than the outages.
const JUDGE_OUTAGES: &str = "To judge the downtime too, add --set service_limits=true. \
    If a service is over its limit, ekssim then looks for a fix";

/// Adds the fix and the questions, unless the search has prepared them.
pub(super) fn add_fix(answer: &mut ShortAnswer, report: &Report, verdict: &Verdict) {
    let untested = headline::untested_fix(report, verdict).map(str::to_owned);
    let has = |topic| report.prepared_answer.remarks.iter().any(|it| it.topic == topic);
    let has_questions = has(Topic::Fix) || has(Topic::Question);
    let has_remedy = !answer.actions.is_empty() || has(Topic::Left) || untested.is_some();
    let stored = report.follow_up.fix.as_ref().filter(|_| !has_remedy);
    match stored {
        Some(fix @ Fix::Found { .. }) => answer.actions.push(Action { text: fix.told(), ..Action::default() }),
        Some(none) => answer.add(Topic::Left, Place::Answer, none.told()),
        None => answer.actions.extend(untested.map(|text| Action { text, ..Action::default() })),
    }
    // A fix for outages that the verdict allows is optional.
    if !verdict.missed {
        answer.actions.iter_mut().for_each(|action| action.place = Place::Details);
        answer.remarks.iter_mut().filter(|it| it.topic.is_about_actions()).for_each(|it| it.place = Place::Details);
    }
    // It is not if a guessed call to the service leaves the verdict open.
    if answer.verdict == Some(VerdictStatus::Open) && report.blast_radius.users.iter().any(|it| it.doubt.is_some()) {
        answer.actions.iter_mut().take(1).for_each(|action| action.place = Place::Answer);
    }
    if super::unjudged_outages::passes_without_downtime_limit(report) {
        answer.add(Topic::Fix, Place::Answer, JUDGE_OUTAGES);
    }
    let fixed = Vec::from_iter(answer.actions.iter().filter(|it| it.place == Place::Answer).map(|it| it.problem));
    for remark in answer.remarks.iter_mut().filter(|it| it.topic == Topic::Question && fixed.contains(&it.problem)) {
        remark.text = format!("As another option, {}", uncapitalized(&remark.text));
    }
    if !has_questions {
        // A problem already says which of its changes did not help.
        let has_problems = !answer.problems.is_empty();
        for question in report.questions.iter().filter(|it| !(it.has_not_helped() && has_problems)) {
            answer.show(question.entry());
        }
    }
}

impl ShortAnswer {
    /// Returns whether a recommended change is for the first problem, or for the cause if none is numbered.
    pub fn fixes_first_problem(&self) -> bool {
        self.actions.iter().any(|it| it.place == Place::Answer && it.problem.is_none_or(|at| at == 0))
    }

    /// Adds what the quick trial of a run's fix shows, given the outages without and with it, and the `caveats` on it.
    pub fn add_result_of_fix(
        &mut self,
        trial: &TrialSummary,
        [before, radius]: [&BlastRadius; 2],
        caveats: Vec<String>,
    ) {
        let has_outage = before.users.iter().any(|it| it.is_public && it.is_over_limit && it.time_down_s > 0.0);
        // Problems without a fix already say that the miss stays.
        let shown = self.actions.iter().filter(|it| it.place == Place::Answer).count();
        let place = Place::answer_if(shown > 0);
        let changes = match self.actions.len() {
            ..=1 => "that change",
            all if all == shown => "those changes",
            _ => "that and the optional changes in the report",
        };
        let misses = trial.figures.iter().filter(|figure| figure.outcome == VerdictStatus::Missed);
        let missed = misses.min_by_key(|figure| figure.estimate.name != SERVICES_OVER_LIMIT);
        if let Some(missed) = missed {
            let outage = headline::limits::describe_first_over_limit(radius);
            let outage = outage.filter(|_| missed.estimate.name == SERVICES_OVER_LIMIT);
            let left = outage.unwrap_or_else(|| clause::clause_with_mean(&missed.estimate));
            self.add(Topic::After, place, format!("a target is still missed in a trial with {changes}: {left}"));
        } else if let Some(figure) = trial.figures.first() {
            self.add(
                Topic::After,
                place,
                format!("in a trial with {changes}, {}", clause::clause_with_mean(&figure.estimate)),
            );
        }
        // The headline is about a service, whichever figure has improved most.
        let is_told = missed.or(trial.figures.first()).is_none_or(|it| it.estimate.name == SERVICES_OVER_LIMIT);
        let public =
            radius.users.iter().filter(|it| it.is_public).max_by(|a, b| a.time_down_s.total_cmp(&b.time_down_s));
        if let Some(worst) = public.filter(|_| has_outage && !is_told) {
            let text = match worst.time_down_s {
                0.0 => "no public service then goes down".to_owned(),
                seconds => {
                    format!("{} is then down for {}", worst.name, format_harm_time(seconds, worst.is_down_at_end))
                }
            };
            self.add(Topic::After, place, text);
        }
        caveats.into_iter().for_each(|text| self.add(Topic::After, place, text));
    }
}
