//! Finds trade-offs: small regressions whose cause also brings a much larger improvement.
//!
//! Losses and gains are measured in seconds of downtime. Failed requests count as the time for which all requests would
//! have to fail. A loss is a trade-off if no service newly exceeds its limit, and if the responsible changes, applied
//! alone, gain over ten times as much in one incident as they lose in all incidents together.
//!
//! The incident with the loss must have service limits. If the user names scenarios that show only such a loss, the
//! gain is sought in the audit's incidents.

use super::Diff;
use super::classification::MetricFinding;
use super::impairment::Impairment;
use super::incident_comparison::IncidentResult;
use super::incidents::{Incident, IncidentKind};
use super::metric::{Metric, ValueSource};
use super::metric_selection::outage_metrics;
use super::runs::RunsByZone;
use super::statistics::{FALSE_POSITIVE_RATE, PairedLosses};
use super::table_lines::ComparedMetric;
use crate::runs::Runner;
use crate::studies::shared::cluster_incidents::FAILED_REQUESTS;
use reports::show_value;
use sim_eks::Model;
use sim_kernel::{CompactSort, SortedMap};
use sim_study::{StudyError, Unit};
use std::sync::Arc;

/// The factor by which a gain must exceed a loss.
const GAIN_FACTOR: f64 = 10.0;
/// The largest loss that can be a trade-off. An incident lasts 30 minutes, which bounds the possible gain.
const LOSS_MAX_S: f64 = 30.0 * 60.0 / GAIN_FACTOR;
/// The number of gains that are tested for one cause, the largest first.
const TESTED_GAINS_MAX: usize = 2;

/// The improvements and regressions in one incident.
#[derive(Debug, Default)]
pub(super) struct GainsAndLosses {
    /// The size of the incident's regressions in seconds; `None` if it has none, or if they cannot be a trade-off.
    loss_s: Option<f64>,
    /// Whether a service exceeds its limit more often, or may do so.
    has_service_newly_over_limit: bool,
    /// The mean gain in each metric of downtime or failed requests, in seconds. A loss is negative.
    gains_s: Vec<(Metric, f64)>,
}

impl GainsAndLosses {
    pub fn of(kind: IncidentKind, sides: &[RunsByZone; 2], compared: &[ComparedMetric]) -> GainsAndLosses {
        let models = sides.each_ref().map(|side| &*side.0[0].model);
        let has_service_newly_over_limit = compared.iter().any(|it| {
            matches!(it.metric.value_source, ValueSource::PerWorkload(Impairment::OverLimit, _))
                && it.line.finding <= MetricFinding::Accepted
        });
        if !matches!(kind, IncidentKind::Fault | IncidentKind::Derived) {
            return GainsAndLosses { has_service_newly_over_limit, ..GainsAndLosses::default() };
        }
        let gain = |metric: Metric| {
            let seconds =
                gains(&metric, [&sides[0], &sides[1]]).mean_increase() * seconds_per_unit(&metric, models[1])?;
            Some((metric, seconds))
        };
        let gains_s: Vec<(Metric, f64)> = outage_metrics(sides).into_iter().filter_map(gain).collect();
        GainsAndLosses { loss_s: small_loss_s(models[1], compared, &gains_s), has_service_newly_over_limit, gains_s }
    }
}

/// Returns a metric's paired values, swapped so that an improvement appears as an increase.
fn gains(metric: &Metric, [before, after]: [&RunsByZone; 2]) -> PairedLosses {
    before.losses(metric, usize::MAX).paired_with(&after.losses(metric, usize::MAX)).swapped()
}

/// Returns the factor that converts a metric to seconds of downtime, or `None` if the metric cannot be converted.
fn seconds_per_unit(metric: &Metric, model: &Model) -> Option<f64> {
    match metric.value_source {
        ValueSource::PerWorkload(
            Impairment::Downtime | Impairment::TimeWithoutPods | Impairment::DroppedRequests,
            _,
        ) => Some(1.0),
        ValueSource::PerWorkload(..) | ValueSource::ViolatesBound | ValueSource::IsUnfinished => None,
        _ if metric.name.ends_with(".downtime") => Some(1.0),
        _ if metric.name.starts_with("traffic.") && metric.name.ends_with(".availability") => {
            Some(model.duration.as_secs_f64() - model.warm_up.as_secs_f64())
        }
        _ => None,
    }
}

/// Adds up the regressions of an incident. A possible regression counts with the upper bound of its size.
fn small_loss_s(model: &Model, compared: &[ComparedMetric], gains_s: &[(Metric, f64)]) -> Option<f64> {
    if model.objects.service_limits.is_none() || compared.iter().all(|it| it.line.finding != MetricFinding::Worse) {
        return None;
    }
    // The request metrics overlap, so only the largest counts. So do the two downtimes of a service.
    let (mut downtimes_s, mut requests_s) = (SortedMap::<&str, f64>::new(), 0.0_f64);
    for ComparedMetric { metric, pairs, line } in compared {
        let doubt = match line.finding {
            MetricFinding::Worse => 0.0,
            MetricFinding::Inconclusive => pairs.confidence_half_width(FALSE_POSITIVE_RATE)?,
            _ => continue,
        };
        let seconds = match metric.name.as_str() {
            FAILED_REQUESTS => -gains_s.iter().find(|(other, _)| other.name == "traffic.availability")?.1,
            _ => (pairs.mean_increase() + doubt) * seconds_per_unit(metric, model)?,
        };
        match metric.unit {
            Unit::Seconds => {
                let longest = downtimes_s.entry(metric.subject()).or_insert(seconds);
                *longest = longest.max(seconds);
            }
            _ => requests_s = requests_s.max(seconds),
        }
    }
    Some(downtimes_s.values().sum::<f64>() + requests_s).filter(|seconds| *seconds > 0.0 && *seconds < LOSS_MAX_S)
}

/// Returns whether there are regressions, and each of them could be a trade-off.
pub(super) fn has_only_small_losses(rows: &[IncidentResult]) -> bool {
    let worse = || rows.iter().filter(|row| row.most_severe_finding() == MetricFinding::Worse);
    worse().next().is_some() && worse().all(|row| row.gains_and_losses.loss_s.is_some())
}

/// Returns the sets of changes that cause the regressions of an incident, or `None` if they are not all known.
fn causes_of(row: &IncidentResult, change_count: usize) -> Option<Vec<Vec<usize>>> {
    if change_count == 1 {
        return Some(vec![vec![0]]);
    }
    let mut causes = Vec::new();
    for line in &row.lines {
        if line.causes.is_empty() || line.causes.iter().any(|cause| !cause.is_minimal) {
            return None;
        }
        causes.extend(line.causes.iter().map(|cause| cause.changes.clone()));
    }
    causes.compact_sort();
    causes.dedup();
    Some(causes)
}

impl Diff<'_> {
    /// Turns the regressions that are trade-offs into [`MetricFinding::TradeOff`].
    pub(super) fn mark_trade_offs(&self, rows: &mut [IncidentResult], runner: &Runner<'_>) -> Result<(), StudyError> {
        if !has_only_small_losses(rows) || rows.iter().any(|row| row.gains_and_losses.has_service_newly_over_limit) {
            return Ok(());
        }
        let change_count = self.comparison.changes().len();
        let losses: Vec<Option<(f64, Vec<Vec<usize>>)>> =
            rows.iter().map(|row| Some((row.gains_and_losses.loss_s?, causes_of(row, change_count)?))).collect();
        let mut loss_by_cause: SortedMap<&Vec<usize>, f64> = SortedMap::new();
        for (seconds, causes) in losses.iter().flatten() {
            causes.iter().for_each(|cause| *loss_by_cause.entry(cause).or_default() += seconds);
        }
        let mut gain_by_cause: SortedMap<&Vec<usize>, String> = SortedMap::new();
        for (cause, loss_s) in loss_by_cause {
            gain_by_cause.extend(self.find_gain(cause, loss_s, rows, runner)?.map(|gain| (cause, gain)));
        }
        for ((row, loss), incident) in rows.iter_mut().zip(&losses).zip(&self.incidents) {
            let Some((seconds, causes)) = loss else { continue };
            let gains: Option<Vec<&str>> = causes.iter().map(|it| gain_by_cause.get(&it).map(String::as_str)).collect();
            let Some(gains) = gains else { continue };
            row.lines.iter_mut().for_each(|line| line.finding = MetricFinding::TradeOff);
            row.trade_off = Some(format!(
                "\"{}\" passes as a trade-off. It loses the equivalent of {} of downtime, and the same change gains {}",
                incident.title,
                show_value(Unit::Seconds, *seconds),
                gains.join(" and ")
            ));
        }
        Ok(())
    }

    /// Describes a gain that the changes in `cause` have on their own, and that outweighs their loss.
    fn find_gain(
        &self,
        cause: &[usize],
        loss_s: f64,
        rows: &mut [IncidentResult],
        runner: &Runner<'_>,
    ) -> Result<Option<String>, StudyError> {
        let mut candidates: Vec<(usize, Metric, f64)> = Vec::new();
        for (index, row) in rows.iter().enumerate() {
            let notable = row.gains_and_losses.gains_s.iter().filter(|(_, seconds)| seconds.abs() > loss_s);
            candidates.extend(notable.map(|(metric, seconds)| (index, metric.clone(), *seconds)));
        }
        // Correct for multiple comparisons, because any candidate could have had the largest gain by chance.
        let error = FALSE_POSITIVE_RATE / candidates.len() as f64;
        candidates.compact_sort_by(|a, b| b.2.total_cmp(&a.2));
        for (index, metric, _) in candidates.into_iter().take(TESTED_GAINS_MAX).filter(|it| it.2 > 0.0) {
            let incident = &self.incidents[index];
            let (Ok(before), Some(after)) = (&incident.models[0], self.model_with(cause, incident)) else { continue };
            let Some(scale) = seconds_per_unit(&metric, &after) else { continue };
            let (needed, analyses) =
                (GAIN_FACTOR * loss_s / scale, self.replications_per_interim_analysis(incident, runner.options));
            for &replications in &analyses {
                let sides =
                    [RunsByZone::run(before, replications, runner)?, RunsByZone::run(&after, replications, runner)?];
                rows[index].total_runs = rows[index].total_runs.max(sides[0].run_count() + sides[1].run_count());
                let pairs = gains(&metric, [&sides[0], &sides[1]]);
                if pairs.mean_increase() > needed
                    && pairs.increase_significantly_exceeds(0.0, error / analyses.len() as f64)
                {
                    let gain = show_value(Unit::Seconds, pairs.mean_increase() * scale);
                    return Ok(Some(format!("{gain} in \"{}\" ({})", incident.title, metric.display_name())));
                }
                if !pairs.increase_may_exceed(needed) {
                    break;
                }
            }
        }
        Ok(None)
    }

    /// Returns the model of an incident with only the given changes applied.
    fn model_with(&self, changes: &[usize], incident: &Incident) -> Option<Arc<Model>> {
        if changes.len() == self.comparison.changes().len() {
            return incident.models[1].clone().ok();
        }
        incident.pinned_scenario.as_ref()?.load(self.source, &self.comparison.with(changes)).ok().map(Arc::new)
    }
}
