//! The `fix` sentence, which names the change that would help most.

use super::clause;
use crate::answer::Entry;
use crate::diagnosis::Verdict;
use crate::results::numbers::{format_run_count, show};
use crate::results::study_result::label::Label;
use crate::results::summary::{count_with_noun, shell_quote};
use crate::results::{Figure, Fix, RunResults, VerdictStatus};
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::record::LOCKED_OUT_CLIENTS;
use sim_study::Unit;

/// The maximum number of `--set` flags that the `fix` sentence lists. If the fix needs more flags, the sentence refers
/// to `ekssim advise` instead.
const LISTED_SETTINGS_MAX: usize = 3;
/// The advice for a lockout. It names no address, because the input may not say who the clients are.
const LOCKOUT_FIX: &str = "before the change, give each client a route to the endpoint, such as a VPN or a bastion \
    host, and a rule that allows it on TCP 443 (not simulated)";

/// Formats settings as shell-quoted flags: `--set network.nat=HighlyAvailable`.
pub fn set_flags(sets: &[String]) -> String {
    sets.iter().map(|set| format!("--set {}", shell_quote(set))).collect::<Vec<_>>().join(" ")
}

/// Returns the manual step for API clients that are locked out, if no simulated fix lets them in.
pub(crate) fn untested_fix(results: &RunResults, verdict: &Verdict) -> Option<&'static str> {
    let mut missed =
        verdict.objectives.iter().filter(|it| it.outcome == VerdictStatus::Missed && it.objective.decides());
    let is_lockout = |it: &Figure| it.estimate.name == LOCKED_OUT_CLIENTS && it.outcome == VerdictStatus::Missed;
    let has_fix =
        matches!(&results.follow_up.fix, Some(Fix::Found { change, .. }) if !change.figures.iter().any(is_lockout));
    (!has_fix && missed.any(|it| it.objective.measure == LOCKED_OUT_CLIENTS)).then_some(LOCKOUT_FIX)
}

/// Describes the result of the search for a fix, if a search was run.
pub(super) fn suggested_fix_sentence(results: &RunResults, verdict: &Verdict) -> Option<Entry> {
    if let Some(step) = untested_fix(results, verdict) {
        return Some(Label::Fix.entry(step));
    }
    let fix = results.follow_up.fix.as_ref()?;
    let next_step = match fix {
        Fix::Found { sets, .. } if sets.len() <= LISTED_SETTINGS_MAX => format!(". Try it with {}", set_flags(sets)),
        Fix::Found { .. } => ". Run ekssim advise for the settings".to_owned(),
        Fix::NotFound { .. } => ". Run ekssim advise for a wider search".to_owned(),
    };
    Some(Label::Fix.entry(fix.told() + &next_step))
}

impl Fix {
    /// Formats a change in the monthly bill: `at no extra cost`, `for 68 USD a month more`.
    pub fn price(usd_a_month: f64) -> String {
        let amount = show(Unit::Count, usd_a_month.abs().round());
        match usd_a_month {
            usd if usd.abs() < 0.5 => "at no extra cost".to_owned(),
            usd if usd > 0.0 => format!("for {amount} USD a month more"),
            _ => format!("for {amount} USD a month less"),
        }
    }

    /// Describes the suggested change, its cost, its drawbacks and its effect on the objectives, without a final period. If no change
    /// helped, the text says how many changes were tried.
    pub(crate) fn told(&self) -> String {
        match self {
            Fix::Found { change, usd_a_month, .. } => {
                let is_missed = |figure: &Figure| figure.outcome == VerdictStatus::Missed;
                let is_mixed = !change.figures.iter().all(is_missed);
                let result = |figure: &Figure| {
                    clause::clause_with_interval(&figure.estimate)
                        + if is_mixed && is_missed(figure) { " (misses the target)" } else { "" }
                };
                let caveat = if change.figures.iter().any(is_missed) { " (this helps, but is not enough)" } else { "" };
                let terms = change.why.clone().unwrap_or_else(|| Fix::price(*usd_a_month));
                let first = format!("{}{caveat}, {terms}", change.name);
                match change.figures.is_empty() {
                    true => first,
                    false => {
                        let results = short_list(change.figures.iter().map(result), usize::MAX, ListStyle::And);
                        format!("{first}. In {} with this change, {results}", format_run_count(change.runs))
                    }
                }
            }
            Fix::NotFound { tried } => {
                format!("a quick trial of {} found none that helps", count_with_noun(*tried as u64, "change"))
            }
        }
    }
}
