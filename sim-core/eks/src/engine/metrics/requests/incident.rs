//! Splits requests into those before, during and after the incident. No boundary depends on the length of the run.

use super::harm::Harm;
use super::log::RequestWindow;
use crate::model::Model;
use crate::objects::measurement_times::{FINE_WINDOW, HARMLESS_STEP_DURATION};
use crate::spec::Spec;
use sim_kernel::{CompactSort, SimDuration, SimTime};
use sim_study::{LatencyHistogram, LatencyRecorder, Metric};
use std::ops::Range;

/// The metrics that say how long a planned change takes.
const CHANGE_DURATIONS: [&str; 4] =
    ["deployments.rollout", "node_groups.update", "control_plane.update", "workload.growth"];

/// The faults, planned changes and traffic surges of a run.
#[derive(Clone, Debug)]
pub(crate) struct Incident {
    pub start: SimTime,
    /// The period of each step that is "during" even without harm.
    pub steps: Vec<Range<SimTime>>,
    /// When the last fault ends that has a duration.
    pub repaired_at: SimTime,
}

impl Incident {
    /// Returns the incident of a model, if it has one. `metrics` are the results of its run, if it has ended.
    pub fn of(model: &Model, metrics: &[Metric]) -> Option<Incident> {
        let changes = metrics.iter().filter(|metric| CHANGE_DURATIONS.contains(&metric.name.as_str()));
        let change_duration = SimDuration::from_secs_f64(changes.filter_map(|it| it.value).fold(0.0, f64::max));
        let (mut steps, mut repaired_at) = (Vec::new(), SimTime::ZERO);
        for step in Spec::of(model).steps() {
            let start = step.start_time();
            let applied_at = if step.is_fault() { start } else { start + change_duration };
            steps.push(start..applied_at + HARMLESS_STEP_DURATION);
            repaired_at = repaired_at.max(start + step.duration().unwrap_or_default());
        }
        for (start, end) in model.traffic.sources.iter().filter_map(|source| source.surge) {
            steps.push(start..end.unwrap_or(start + HARMLESS_STEP_DURATION));
        }
        let start = steps.iter().map(|step| step.start).min().filter(|start| *start < model.end())?;
        Some(Incident { start, steps, repaired_at })
    }

    /// Returns the periods of "during". Harmless minutes within a fault belong to no phase, so that a longer fault does
    /// not dilute the harm.
    fn during(&self, harm: &[Range<SimTime>]) -> Vec<Range<SimTime>> {
        let rounded_up = |at: SimTime| SimTime::from_nanos(at.as_nanos().next_multiple_of(FINE_WINDOW.as_nanos()));
        let (mut periods, mut latest) = (Vec::new(), self.start..self.start);
        let mut parts = [&self.steps, harm].concat();
        parts.compact_sort_by_key(|part| part.start);
        for part in parts {
            if part.start > latest.end + HARMLESS_STEP_DURATION {
                periods.push(std::mem::replace(&mut latest, part.clone()));
            }
            latest.end = latest.end.max(rounded_up(part.end));
        }
        periods.push(latest);
        periods
    }

    /// Returns the requests before, during and after. A window on a boundary is divided by time, but its requests over
    /// `slow_s` are all the incident's. So are those of the window just before it, which were in flight when it began.
    pub(super) fn split(
        &self,
        windows: &[RequestWindow],
        measured_from: SimTime,
        harm: &Harm,
        slow_s: f64,
    ) -> [LatencyHistogram; 3] {
        // An incident may start with the end of the warm-up, whose second half then shows the normal latency.
        let first = if measured_from + FINE_WINDOW < self.start {
            measured_from
        } else {
            SimTime::from_nanos(self.start.as_nanos() / 2)
        };
        let during = self.during(&harm.periods);
        let over_at = during.iter().map(|period| period.end).fold(self.repaired_at, SimTime::max);
        let mut sums: [LatencyRecorder; 3] = Default::default();
        for window in windows {
            let in_incident: f64 = during.iter().map(|period| share_in(window, period.clone())).sum();
            let shares = [share_in(window, first..self.start), in_incident, share_in(window, over_at..window.end)];
            let shares_of_slow = if in_incident > 0.0 || window.end == self.start { [0.0, 1.0, 0.0] } else { shares };
            for (sum, shares) in sums.iter_mut().zip(shares.into_iter().zip(shares_of_slow)) {
                match shares {
                    (0.0, 0.0) => {}
                    (1.0, 1.0) => sum.merge(&window.requests),
                    (share, share_of_slow) => sum.merge(&window.requests.thinned(slow_s, share, share_of_slow)),
                }
            }
        }
        // Harm that does not end is what the incident leaves.
        if harm.slow.is_ongoing
            && let Some(last) = windows.last()
        {
            let [.., after] = &mut sums;
            let last_minute =
                windows.iter().filter(|it| it.end + HARMLESS_STEP_DURATION > last.end && it.start < over_at);
            for window in last_minute {
                after.merge(&window.requests);
            }
        }
        sums.map(|mut sum| sum.take())
    }
}

/// Returns the fraction of a window that is within a period.
fn share_in(window: &RequestWindow, period: Range<SimTime>) -> f64 {
    let overlap = window.end.min(period.end).saturating_since(window.start.max(period.start));
    overlap.as_nanos() as f64 / (window.end - window.start).as_nanos() as f64
}
