//! A compared metric: how it is read from the runs, and how much it may worsen.

use super::impairment::Impairment;
use super::runs::{Loss, ZoneRuns};
use sim_eks::measures;
use sim_eks::record::HarmKind;
use sim_study::{Better, Objective, RunStatus, Unit};

/// Stands for the latency of an unserved request: twice the request timeout of the API server.
const NOT_SERVED_LOSS_S: f64 = 120.0;

// A loss is a metric's value, converted so that higher is worse. The regression threshold is a fraction of the loss
// before the change. If that loss is near zero, any tiny increase would count as a regression. So the threshold is
// computed from at least a minimum loss, the floor. With the default threshold of 50 %, a regression must exceed half
// of the floor. All floors are assumptions.

/// The [`Metric::min_reference_loss`] of a metric with an objective, as a fraction of the objective's error budget.
const FLOOR_FRACTION_OF_ALLOWED_LOSS: f64 = 0.2;
/// The [`Metric::min_reference_loss`] for failed requests, as a fraction of all requests.
pub(super) const FLOOR_FAILED_REQUEST_FRACTION: f64 = 0.002;
/// The [`Metric::min_reference_loss`] for downtime, in seconds. It is twice the longest outage that the reports
/// classify as brief.
pub(super) const FLOOR_DOWNTIME_S: f64 = 2.0 * reports::diagnosis::blast_radius::BlastRadius::BRIEF_S;
/// The [`Metric::min_reference_loss`] for a count that an objective requires to be zero.
const FLOOR_COUNT: f64 = 10.0;

/// One metric that is compared.
#[derive(Clone, Debug)]
pub(super) struct Metric {
    /// The metric's name as the metric reference lists it; empty for a value that only the diff computes.
    pub name: String,
    pub value_source: ValueSource,
    /// The name that the service of a per-workload value had before the change, if the change renames it.
    pub former_service_name: Option<String>,
    pub aggregation: Aggregation,
    /// The unit of the values.
    pub unit: Unit,
    /// Whether higher values are better.
    pub higher_is_better: bool,
    /// The lower bound on the loss from which the regression threshold is computed. The threshold is normally a
    /// fraction of the loss before the change. If that loss is below this floor, the threshold is a fraction of the
    /// floor instead, so that a tiny increase from zero does not count as a regression.
    pub min_reference_loss: f64,
    /// The objective on this metric; `None` if the metric is compared without one.
    pub objective: Option<Objective>,
}

/// The value that is read from each run.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum ValueSource {
    /// The metric's value. A run that has no value is skipped.
    MetricValue,
    /// The metric's value. A run that has no value counts as perfect, for example as zero downtime.
    MetricValueOrPerfect,
    /// 1 if the run violates the objective's bound, and 0 otherwise. This is used for an objective that only a given
    /// fraction of the runs must meet.
    ViolatesBound,
    /// 1 if the run ends while the metric's duration is still being measured, for example before the cluster has
    /// recovered, and 0 otherwise.
    IsUnfinished,
    /// A per-workload value, such as downtime, for the workload or service with this `namespace/name`.
    PerWorkload(Impairment, String),
}

/// The way to combine a replication's results after it has been repeated with the faults in each zone.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Aggregation {
    /// The worst value of any zone. A harmless change may move the only pod of a service to another zone, and the worst
    /// value does not depend on which zone that is.
    WorstZone,
    /// The mean value of all zones. Unlike the worst value, the mean shows when the failure of a second zone becomes
    /// harmful too.
    MeanOfZones,
}

impl Metric {
    /// Creates a metric without an objective. Its unit and direction come from the metric registry.
    pub fn new(name: impl Into<String>, floor: f64) -> Metric {
        let name = name.into();
        let declared = measures::find(&name);
        let (unit, higher_is_better) =
            declared.map_or((Unit::Count, false), |row| (row.unit, row.better == Better::Up));
        Metric {
            name,
            value_source: ValueSource::MetricValueOrPerfect,
            former_service_name: None,
            aggregation: Aggregation::WorstZone,
            unit,
            higher_is_better,
            min_reference_loss: floor,
            objective: None,
        }
    }

    pub fn of_objective(objective: &Objective, unit: Unit) -> Metric {
        let plain = Metric {
            value_source: ValueSource::MetricValue,
            unit,
            higher_is_better: !objective.is_upper(),
            objective: Some(objective.clone()),
            ..Metric::new(&objective.measure, 0.0)
        };
        let metric = match objective.share_of_runs {
            Some(_) => {
                Metric { value_source: ValueSource::ViolatesBound, unit: Unit::Share, higher_is_better: false, ..plain }
            }
            None => plain,
        };
        let floor = match (metric.loss_magnitude(metric.allowed_loss().unwrap_or(0.0)), metric.unit) {
            (allowed, _) if allowed > 0.0 => FLOOR_FRACTION_OF_ALLOWED_LOSS * allowed,
            (_, Unit::Share) => FLOOR_FAILED_REQUEST_FRACTION,
            (_, Unit::Seconds) => FLOOR_DOWNTIME_S,
            _ => FLOOR_COUNT,
        };
        Metric { min_reference_loss: floor, ..metric }
    }

    /// Converts a metric value to a loss, for which higher is always worse. For example, an availability of 0.99 is a
    /// loss of 0.01. The same function converts a loss back to a value.
    pub fn convert_to_or_from_loss(&self, value: f64) -> f64 {
        match (self.higher_is_better, self.unit) {
            (false, _) => value,
            (true, Unit::Share) => 1.0 - value,
            (true, _) => -value,
        }
    }

    /// Returns the highest mean loss (see [`Metric::convert_to_or_from_loss`]) that still meets the objective, or
    /// `None` without an objective.
    pub fn allowed_loss(&self) -> Option<f64> {
        let objective = self.objective.as_ref()?;
        Some(
            objective
                .share_of_runs
                .map_or_else(|| self.convert_to_or_from_loss(objective.threshold), |fraction| 1.0 - fraction),
        )
    }

    /// Returns the base of the relative regression threshold: the magnitude of the `loss` before the change, but at
    /// least [`Metric::min_reference_loss`].
    pub fn reference_loss(&self, loss: f64) -> f64 {
        self.loss_magnitude(loss).max(self.min_reference_loss)
    }

    /// Returns the magnitude of a loss. For a fraction such as unavailability, this is the distance to 0 or to 1,
    /// whichever is smaller. Without that rule, an unavailability of 80 % could never regress, because growing by 50 %
    /// would take it to 120 %.
    fn loss_magnitude(&self, loss: f64) -> f64 {
        let is_bounded =
            self.unit == Unit::Share && (self.higher_is_better || self.value_source != ValueSource::MetricValue);
        if is_bounded { loss.min(1.0 - loss).abs() } else { loss.abs() }
    }

    /// Returns the metric's value in each replication of `zone`, converted so that higher is worse.
    pub fn losses(&self, zone: &ZoneRuns) -> Vec<Option<Loss>> {
        let findings = &zone.findings;
        if let ValueSource::PerWorkload(kind, name) = &self.value_source {
            let names: Vec<&String> = std::iter::once(name).chain(&self.former_service_name).collect();
            return kind.losses(&names, zone);
        }
        let name = findings.pooled_or_same(&self.name);
        let column = findings.total.iter().position(|estimate| estimate.name == name);
        let losses = findings.runs.iter().map(|run| {
            // A cluster that cannot have a harm does not count it.
            let value = column.map_or(HarmKind::of_metric(&self.name).map(|_| 0.0), |column| run.values[column]);
            let is_unfinished = column.is_some_and(|column| run.unfinished.contains(&(column as u32)));
            // A latency that falls among the unserved requests is worse than its target and than any served one.
            let (value, is_unfinished) = match value {
                Some(sim_study::NOT_SERVED_S) => {
                    (self.objective.as_ref().map(|it| NOT_SERVED_LOSS_S.max(2.0 * it.threshold)), true)
                }
                _ => (value, is_unfinished),
            };
            let loss = value.map(|value| Loss { value: self.convert_to_or_from_loss(value), is_unfinished });
            match (&self.value_source, &self.objective) {
                (ValueSource::IsUnfinished, _) => Some(Loss::of_flag(is_unfinished)),
                (ValueSource::ViolatesBound, Some(objective)) => {
                    Some(Loss::of_flag(RunStatus::of(objective, value?, is_unfinished).is_miss()))
                }
                (ValueSource::MetricValueOrPerfect, _) => Some(loss.unwrap_or_default()),
                _ => loss,
            }
        });
        losses.collect()
    }

    /// Returns the workload or service that the metric is about, or else the metric's name.
    pub fn subject(&self) -> &str {
        if let ValueSource::PerWorkload(_, name) = &self.value_source { name } else { &self.name }
    }

    /// Returns the display name.
    pub fn display_name(&self) -> String {
        let plain = reports::Column::of_measure(&self.name).heading;
        match (&self.value_source, self.aggregation) {
            (ValueSource::PerWorkload(Impairment::BlocksDrains, name), _) => {
                format!("PodDisruptionBudget blocks drains, {name}")
            }
            (ValueSource::PerWorkload(Impairment::Unschedulable, name), _) => format!("unschedulable pods, {name}"),
            (ValueSource::PerWorkload(Impairment::DroppedRequests, name), _) => format!("requests lost, {name}"),
            (ValueSource::PerWorkload(Impairment::OverLimit, name), _) => format!("runs over the limit, {name}"),
            (ValueSource::IsUnfinished, _) => format!("{plain}, unfinished runs"),
            (ValueSource::ViolatesBound, _) => format!("{plain}, runs that miss the target"),
            (_, Aggregation::MeanOfZones) => format!("{plain}, mean of all zones"),
            _ if self.name.starts_with("client.") => format!("API {plain}"),
            _ => plain,
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use sim_study::Bound;

    pub fn metric_with_objective(name: &str, bound: Bound, threshold: f64, unit: Unit) -> Metric {
        let (measure, text) = (name.to_owned(), String::new());
        Metric::of_objective(&Objective { measure, bound, threshold, text, share_of_runs: None, variant: None }, unit)
    }

    #[test]
    fn reference_loss_is_the_distance_to_zero_or_full_availability_with_a_minimum() {
        let availability = metric_with_objective("traffic.availability", Bound::AtLeast, 0.99, Unit::Share);
        for (value, expected) in [(1.0, 0.002), (0.995, 0.005), (0.9, 0.1), (0.2, 0.2)] {
            assert!(
                (availability.reference_loss(availability.convert_to_or_from_loss(value)) - expected).abs() < 1e-12,
                "{value}"
            );
        }
        let recovery = metric_with_objective("workload.recovery", Bound::AtMost, 600.0, Unit::Seconds);
        assert_eq!([0.0, 300.0].map(|loss| recovery.reference_loss(loss)), [120.0, 300.0]);
        assert_eq!(
            metric_with_objective("traffic.failed", Bound::AtMost, 0.0, Unit::Count).reference_loss(0.0),
            FLOOR_COUNT
        );
    }
}
