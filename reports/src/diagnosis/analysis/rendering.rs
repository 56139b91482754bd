//! Renders a diagnosis as the summary lines that are labeled `why` and `stages`.

use super::events::format_percent_of;
use crate::diagnosis::{Diagnosis, RankedCause, Stage, Subject};
use crate::results::numbers::show;
use crate::results::sentence_format;
use crate::results::summary::count_with_noun;
use sim_study::{Estimate, Unit};

/// A second cause is named if it accounts for at least this fraction of `Diagnosis::loss`.
const SECONDARY_CAUSE_FRACTION_MIN: f64 = 0.2;
/// A cause with at least this fraction of `Diagnosis::loss` is treated as the only cause, so its fraction is not
/// stated.
const SOLE_CAUSE_FRACTION_MIN: f64 = 0.995;
/// A stage below this fraction of `Diagnosis::loss` is omitted from the summary's list of stages.
const LISTED_STAGE_FRACTION_MIN: f64 = 0.005;

impl Diagnosis {
    /// Returns the main cause as a short clause without measured values, for a table cell.
    pub fn summary(&self) -> Option<String> {
        let Some(main) = self.main_cause() else { return self.remark.clone() };
        Some(match self.describe_frequency(&main) {
            Some(runs) => format!("{} ({runs})", main.text()),
            None => main.text().to_owned(),
        })
    }

    /// Returns sentences that explain the metric's value, without a final period. The diagnosis may cover fewer runs
    /// than `estimate`, so its durations are scaled to the mean in `estimate`. They then agree with the value in the
    /// verdict.
    pub(crate) fn sentence(&self, estimate: Option<&Estimate>) -> Option<String> {
        let causes = self.causes();
        let Some((main, others)) = causes.split_first() else { return self.remark.clone() };
        // Pods that could not run even before the fault are reported in a separate sentence.
        let is_new = |other: &RankedCause<'_>| !other.parts[0].predates_fault && other.text() != main.text();
        let second = others.iter().find(|other| self.is_notable_secondary_cause(other) && is_new(other));
        let feedback = others.iter().find(|other| other.is_notable_loop() && second != Some(*other));
        let is_met = self.allowed_loss.is_some_and(|allowed| self.loss <= allowed);
        // The first sentence must make sense by itself, because the short summary may show only that sentence.
        let mut sentences = vec![describe_cause_with_location(main)];
        let expected = (main.is_ordinary && second.is_none() && is_met).then(|| "is expected behavior".to_owned());
        let frequency = self.describe_frequency(main).map(|runs| format!("happens {runs}"));
        let size = self.describe_loss_fraction(main.share, estimate).map(|part| format!("accounts for {part}"));
        let predicates: Vec<String> = [expected, frequency, size].into_iter().flatten().collect();
        sentences.extend((!predicates.is_empty()).then(|| format!("This {}", predicates.join(" and "))));
        sentences.extend(main.parts[0].detail.as_deref().map(sentence_format::capitalized));
        sentences.extend(second.into_iter().chain(feedback).map(|second| match self.describe_frequency(second) {
            Some(runs) => format!("Also, {runs}, {}", describe_cause_with_location(second)),
            None => format!("Also, {}", describe_cause_with_location(second)),
        }));
        if estimate.is_some_and(|estimate| self.runs < estimate.n) {
            sentences.push(format!(
                "This is based on the {} recorded in full",
                count_with_noun(u64::from(self.runs), "run")
            ));
        }
        Some(sentences.join(". "))
    }

    /// Lists the stages with their times or percentages: `detection 48 s, toleration 5m, readiness 9 s`. Returns `None`
    /// if there are fewer than two stages.
    pub(crate) fn stages_in_words(&self, estimate: Option<&Estimate>) -> Option<String> {
        let total = self.total_impact();
        let stages = self.stages().into_iter().map(|(stage, impact)| (stage, impact / total));
        let shown: Vec<(Stage, f64)> = stages.filter(|(_, share)| *share >= LISTED_STAGE_FRACTION_MIN).collect();
        let format_share = |share: f64| match mean_duration_s(estimate) {
            Some(seconds) => format_duration_fraction(share, seconds),
            None => format_percent_of(share, 1.0),
        };
        let entries: Vec<String> =
            shown.iter().map(|(stage, share)| format!("{} {}", stage.label(), format_share(*share))).collect();
        (entries.len() > 1).then(|| entries.join(", "))
    }

    /// Returns whether a secondary cause is worth naming. The cause must be abnormal, and must either account for much
    /// of the loss or be enough by itself to miss the objective.
    pub(crate) fn is_notable_secondary_cause(&self, cause: &RankedCause<'_>) -> bool {
        let is_longest_time = self.parts.iter().any(|part| part.impact == 0.0) && self.metric.starts_with("workload.");
        let misses_alone = |allowed: f64| cause.parts.iter().any(|part| part.impact == 0.0 && part.amount > allowed);
        !cause.is_ordinary
            && (cause.share >= SECONDARY_CAUSE_FRACTION_MIN
                || is_longest_time && self.allowed_loss.is_some_and(misses_alone))
    }

    /// Formats a cause's frequency as `in 5 of 18 runs`. Returns `None` if the cause is normal behavior or occurs in
    /// all runs.
    fn describe_frequency(&self, cause: &RankedCause<'_>) -> Option<String> {
        let is_in_some = !cause.is_ordinary && (1..self.runs).contains(&cause.runs);
        is_in_some.then(|| format!("in {} of {} runs", cause.runs, self.runs))
    }

    /// Formats a fraction of the metric's value as `5m of the 5m44s` or `62 % of the total`. Returns `None` if the
    /// fraction is 0 or nearly 1.
    fn describe_loss_fraction(&self, share: f64, estimate: Option<&Estimate>) -> Option<String> {
        if share >= SOLE_CAUSE_FRACTION_MIN || share <= 0.0 {
            return None;
        }
        Some(match (mean_duration_s(estimate), estimate) {
            (Some(seconds), Some(estimate)) => {
                let until = if estimate.unfinished >= estimate.n { " until the run ends" } else { "" };
                format!("{} of the {}{until}", format_duration_fraction(share, seconds), show(Unit::Seconds, seconds))
            }
            (_, Some(estimate)) if estimate.unit == Unit::Share => {
                format!("{} of the unavailability", format_percent_of(share, 1.0))
            }
            _ => format!("{} of the total", format_percent_of(share, 1.0)),
        })
    }
}

/// Returns a cause's text, followed by its source location and the number of other workloads with the same cause.
pub(super) fn describe_cause_with_location(cause: &RankedCause<'_>) -> String {
    let others = cause.subjects().iter().skip(1).filter(|subject| matches!(subject, Subject::Workload(_))).count();
    let is_general = cause.is_ordinary || cause.parts[0].predates_fault;
    let others =
        (others > 0 && !is_general).then(|| format!("also {}", count_with_noun(others as u64, "other workload")));
    let remarks: Vec<String> = cause.parts[0].source.iter().cloned().chain(others).collect();
    if remarks.is_empty() { cause.text().to_owned() } else { format!("{} [{}]", cause.text(), remarks.join(", ")) }
}

/// Returns the mean in seconds if the metric is a duration.
pub(crate) fn mean_duration_s(estimate: Option<&Estimate>) -> Option<f64> {
    estimate.filter(|estimate| estimate.unit == Unit::Seconds)?.mean.filter(|mean| *mean != sim_study::NOT_SERVED_S)
}

/// Formats a fraction of a duration, in whole seconds unless the duration is short.
fn format_duration_fraction(share: f64, seconds: f64) -> String {
    let part = share * seconds;
    show(Unit::Seconds, if seconds >= 30.0 && part >= 1.0 { part.round() } else { part })
}
