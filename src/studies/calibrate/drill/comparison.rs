//! Compares each stage of a drill with the same stage in the simulated runs.

use super::milestones::{MILESTONES, Milestone};
use super::timeline::{RESOLUTION_S, Stage, Timeline};
use reports::formats::drill_timeline::{Agreement, MedianAndRange};
use scenarios::drill::Observations;
use sim_eks::recorder::Transition::{self, *};
use sim_kernel::CompactSort;
use std::collections::BTreeSet;

/// The margin around the range of a stage's simulated durations, as a fraction of the range's width. An observed
/// duration within the margin is not a difference, because a few runs underestimate the true range.
const RANGE_MARGIN: f64 = 0.5;
/// The minimum margin around the range of simulated durations, in seconds. It allows for controllers' polling
/// intervals.
const POLLING_MARGIN_S: f64 = 5.0;
/// A difference is minor if it is below this many seconds, and below `MINOR_FRACTION` of the largest difference.
const MINOR_DIFFERENCE_MAX_S: f64 = 60.0;
const MINOR_FRACTION: f64 = 0.25;
/// A probe can miss the start and the end of a partial outage by about this many requests.
const PROBE_MARGIN_REQUESTS: f64 = 5.0;
/// The transitions from which an unknown fault time is estimated, the most reliable first.
const FAULT_INDICATORS: [Transition; 6] =
    [RequestFailed, NodeNotReady, DatabaseFailedOver, PodEvicted, InstanceLaunched, PodCreated];

/// The time of a drill's fault, in seconds since 1970.
#[derive(Clone, Copy)]
pub(super) struct FaultTime {
    pub at_s: f64,
    /// The transition from which the time is estimated; `None` if the time is known.
    pub estimated_from: Option<Transition>,
}

impl FaultTime {
    /// Returns the fault time from `observations` if it is known. Otherwise estimates it as the time of the fault's
    /// first symptom, minus the median delay of that symptom in `runs`.
    pub fn of(observations: &Observations, runs: &[Timeline]) -> Option<FaultTime> {
        let estimate = |sign: Transition| {
            let observed = observations.occurrences.iter().filter(|found| found.transition == sign);
            let first_s = observed.map(|found| found.at_s).reduce(f64::min)?;
            let delay = spread(runs.iter().filter_map(|run| Some(run.occurrences_of(sign).next()?.at_s)))?;
            Some(FaultTime { at_s: first_s - delay.median, estimated_from: Some(sign) })
        };
        let known = observations.fault_s.map(|at_s| FaultTime { at_s, estimated_from: None });
        known.or_else(|| FAULT_INDICATORS.into_iter().find_map(estimate))
    }
}

/// The observed and the simulated timing of one milestone.
pub(super) struct ComparedStage {
    pub milestone: &'static Milestone,
    pub observed: Option<Stage>,
    /// The stage in each run that reaches the milestone.
    pub predicted: Vec<Stage>,
    /// The simulated stages that the observed duration is compared with.
    comparable: Vec<Stage>,
    /// The transitions that can start the stage in a run.
    pub starts: BTreeSet<Transition>,
    pub agreement: Agreement,
    /// The error that timestamps and probe intervals can cause in a duration.
    pub resolution_s: f64,
}

impl ComparedStage {
    pub fn predicted_time(&self) -> Option<MedianAndRange> {
        spread(self.predicted.iter().map(|stage| stage.to_s))
    }

    pub fn predicted_duration(&self) -> Option<MedianAndRange> {
        spread(self.comparable.iter().map(|stage| stage.duration_s()))
    }

    /// Returns how far the observed duration is from the predicted median, if both the drill and the simulation have
    /// the stage.
    pub fn deviation_s(&self) -> Option<f64> {
        Some((self.observed?.duration_s() - self.predicted_duration()?.median).abs())
    }

    /// Returns whether the observed duration deviates noticeably from the simulated ones, but chance could explain it.
    pub fn is_doubtful(&self) -> bool {
        matches!(self.agreement, Agreement::Close)
            && self.deviation_s().is_some_and(|found| found >= MINOR_DIFFERENCE_MAX_S)
    }

    /// Returns the time at which someone who watched the drill would have seen the difference.
    fn noticed_at_s(&self) -> f64 {
        match (self.observed, self.predicted_duration()) {
            (Some(stage), Some(duration)) => stage.to_s.min(stage.from_s + duration.high),
            (Some(stage), None) => stage.to_s,
            (None, _) => self.predicted_time().map_or(0.0, |time| time.high),
        }
    }
}

/// A drill and the simulated runs.
pub(super) struct Comparison {
    /// The time of the fault; `None` if the files show no sign of it.
    pub fault: Option<FaultTime>,
    pub runs: Vec<Timeline>,
    pub drill: Timeline,
    /// The transitions that occur in both the drill and the simulation. Only these can start a stage.
    pub shared: BTreeSet<Transition>,
    /// The milestones that the drill or the simulation reaches, in the predicted order.
    pub stages: Vec<ComparedStage>,
}

impl Comparison {
    pub fn new(observations: &Observations, fault: Option<FaultTime>, runs: Vec<Timeline>) -> Comparison {
        let (length_s, has_autoscaler) =
            runs.first().map_or((0.0, false), |run| (run.length_s, run.has_node_autoscaler));
        let fault_s = fault.map_or(f64::MAX, |fault| fault.at_s);
        let drill = Timeline::new(&observations.occurrences, [fault_s, fault_s + length_s], has_autoscaler);
        let simulated: BTreeSet<Transition> = runs.iter().flat_map(Timeline::transitions).collect();
        let shared = drill.transitions().intersection(&simulated).copied().collect();
        let mut comparison = Comparison { fault, runs, drill, shared, stages: Vec::new() };
        let compared = MILESTONES.iter().filter_map(|milestone| comparison.compare(milestone, observations));
        let mut stages: Vec<ComparedStage> = compared.collect();
        let time_s = |stage: &ComparedStage| {
            let observed = stage.observed.map(|observed| observed.to_s);
            stage.predicted_time().map(|time| time.median).or(observed).unwrap_or_default()
        };
        stages.compact_sort_by(|a, b| time_s(a).total_cmp(&time_s(b)));
        comparison.stages = stages;
        comparison
    }

    /// Returns the stage that departs from the simulation first, apart from minor differences.
    pub fn first_difference(&self) -> Option<&ComparedStage> {
        let different = self.differences().filter(|stage| !self.is_minor(stage));
        different.min_by(|a, b| a.noticed_at_s().total_cmp(&b.noticed_at_s()))
    }

    pub fn differences(&self) -> impl Iterator<Item = &ComparedStage> {
        self.stages.iter().filter(|stage| stage.agreement.is_difference())
    }

    /// Returns whether a difference is too small to be reported ahead of the largest one.
    pub fn is_minor(&self, stage: &ComparedStage) -> bool {
        let largest_s = self.differences().filter_map(ComparedStage::deviation_s).fold(0.0, f64::max);
        stage.deviation_s().is_some_and(|found| found < MINOR_DIFFERENCE_MAX_S.min(MINOR_FRACTION * largest_s))
    }

    fn simulated_stages(&self, milestone: &Milestone, starts: &BTreeSet<Transition>) -> Vec<Stage> {
        self.runs.iter().filter_map(|run| run.stage(milestone, starts)).collect()
    }

    /// Aligns the start of the simulated stages with the drill's. If most runs start the stage at the same transition
    /// as the drill, only those runs are compared. If none does and the durations differ, the runs are measured again
    /// from the drill's starting transition.
    fn align_start(&self, stage: &mut ComparedStage) {
        let (Some(observed), Some(duration)) = (stage.observed, stage.predicted_duration()) else { return };
        let alike = Vec::from_iter(stage.predicted.iter().copied().filter(|found| found.after == observed.after));
        if 2 * alike.len() > stage.predicted.len() {
            stage.comparable = alike;
        } else if alike.is_empty() && judge(observed.duration_s(), duration, stage.resolution_s).is_difference() {
            stage.starts = BTreeSet::from_iter(observed.after);
            stage.comparable = self.simulated_stages(stage.milestone, &stage.starts);
        }
    }

    fn compare(&self, milestone: &'static Milestone, observations: &Observations) -> Option<ComparedStage> {
        let observed = self.drill.stage(milestone, &self.shared);
        let predicted = self.simulated_stages(milestone, &self.shared);
        let probe_s = if milestone.transition == RequestFailed { observations.probe_interval_s } else { 0.0 };
        // The timestamps at both ends of a stage are rounded, so count the rounding error twice.
        let resolution_s = 2.0 * RESOLUTION_S + PROBE_MARGIN_REQUESTS * probe_s;
        let (comparable, starts, agreement) = (predicted.clone(), self.shared.clone(), Agreement::NoData);
        let mut stage = ComparedStage { milestone, observed, predicted, comparable, starts, agreement, resolution_s };
        self.align_start(&mut stage);
        let sign = self.fault.and_then(|fault| fault.estimated_from);
        stage.agreement = match (observed, stage.predicted_duration()) {
            (None, None) => return None,
            (Some(_), _) if !milestone.is_last && sign == Some(milestone.transition) => Agreement::Assumed,
            (Some(observed), Some(predicted)) => judge(observed.duration_s(), predicted, resolution_s),
            (Some(_), None) => Agreement::OnlyObserved,
            (None, Some(_)) => self.judge_absence(&stage, observations),
        };
        Some(stage)
    }

    /// Classifies a milestone that only the simulation reaches. It counts as a difference only if every run reaches it,
    /// and the drill's files have the right kind of data and cover enough time to show it.
    fn judge_absence(&self, stage: &ComparedStage, observations: &Observations) -> Agreement {
        let due_s = stage.predicted_time().map_or(0.0, |time| time.high + margin_s(time, stage.resolution_s));
        let is_overdue = self.fault.is_some_and(|fault| observations.end_s > fault.at_s + due_s);
        match observations.covered.contains(&stage.milestone.transition) {
            true if stage.predicted.len() < self.runs.len() => Agreement::InSomeRuns,
            true if is_overdue => Agreement::OnlyPredicted,
            _ => Agreement::NoData,
        }
    }
}

/// Compares an observed duration with the range of the runs.
pub(super) fn judge(observed_s: f64, predicted: MedianAndRange, resolution_s: f64) -> Agreement {
    match (predicted.low - observed_s).max(observed_s - predicted.high) {
        distance if distance <= resolution_s => Agreement::Agrees,
        distance if distance <= margin_s(predicted, resolution_s) => Agreement::Close,
        _ if observed_s > predicted.high => Agreement::Slower,
        _ => Agreement::Faster,
    }
}

fn margin_s(predicted: MedianAndRange, resolution_s: f64) -> f64 {
    resolution_s + POLLING_MARGIN_S.max(RANGE_MARGIN * (predicted.high - predicted.low))
}

/// Returns the lowest, median and highest of some values.
pub(super) fn spread(values: impl Iterator<Item = f64>) -> Option<MedianAndRange> {
    let mut values: Vec<f64> = values.collect();
    values.compact_sort_by(f64::total_cmp);
    let (low, high) = (*values.first()?, *values.last()?);
    Some(MedianAndRange { low, median: (values[(values.len() - 1) / 2] + values[values.len() / 2]) / 2.0, high })
}
