//! Decides when the recorder samples the cluster's state: at a regular interval, and more often after timeline events.

use super::NANOS_PER_MS;
use crate::engine::world::World;
use crate::record::{TimelineEvent, Weight};
use crate::replay::Limit;

/// The interval at which the timeline is polled for new events. The interval is about a tenth of the duration of an
/// etcd leader election, which is short enough to capture elections in the replay.
const TIMELINE_POLL_INTERVAL_MS: u64 = 100;
/// The maximum number of timeline polls per run. Very long runs are polled at a longer interval.
const TIMELINE_POLLS_MAX: u64 = 1_000_000;
/// After a timeline event, the state is sampled at this interval until the follow-up period ends. These follow-up
/// samples are needed to capture pod starts, which add no timeline event of their own.
const FOLLOW_UP_INTERVAL_MS: u64 = 1_000;
const FOLLOW_UP_PERIOD_MS: u64 = 20_000;
/// The approximate limit on the work for regular sampling, measured as the number of samples times the number of nodes
/// and pods. If a run would exceed the limit, the sampling interval is lengthened.
const REGULAR_SAMPLING_COST_MAX: u64 = 30_000_000;
/// The limit on the work for the extra samples that timeline events trigger. The allowed number of extra samples is
/// this limit divided by the number of nodes and pods, but at least `EXTRA_SAMPLES_MIN` and at most
/// `EXTRA_SAMPLES_MAX`.
const EXTRA_SAMPLING_COST_MAX: usize = 10_000_000;
const EXTRA_SAMPLES_MIN: usize = 90;
const EXTRA_SAMPLES_MAX: usize = 1_500;

pub(super) struct SamplingSchedule {
    end_ms: u64,
    interval_ms: u64,
    poll_interval_ms: u64,
    next_poll_time_ms: Option<u64>,
    last_sample_ms: u64,
    follow_up_until_ms: u64,
    events_seen: usize,
    extra_samples_taken: usize,
    extra_samples_max: usize,
    first_unsampled_event_ms: Option<u64>,
}

impl SamplingSchedule {
    pub fn new(world: &World) -> SamplingSchedule {
        let end_ms = world.model.end().as_nanos().div_ceil(NANOS_PER_MS);
        let objects = world.cluster.nodes.len() + world.cluster.pods.len();
        let window_ms = world.model.window().as_nanos() / NANOS_PER_MS;
        let visits = end_ms / window_ms * objects as u64;
        SamplingSchedule {
            end_ms,
            interval_ms: window_ms * visits.div_ceil(REGULAR_SAMPLING_COST_MAX).max(1),
            poll_interval_ms: TIMELINE_POLL_INTERVAL_MS
                * end_ms.div_ceil(TIMELINE_POLL_INTERVAL_MS * TIMELINE_POLLS_MAX).max(1),
            next_poll_time_ms: Some(0),
            last_sample_ms: 0,
            follow_up_until_ms: 0,
            events_seen: 0,
            extra_samples_taken: 0,
            extra_samples_max: (EXTRA_SAMPLING_COST_MAX / objects.max(1)).clamp(EXTRA_SAMPLES_MIN, EXTRA_SAMPLES_MAX),
            first_unsampled_event_ms: None,
        }
    }

    /// Returns the interval between regular samples, in milliseconds. The interval is a multiple of the time between
    /// two points of the run's time series.
    pub fn interval_ms(&self) -> u64 {
        self.interval_ms
    }

    /// Returns the next time at which the recorder should pause the simulation and poll the timeline, in milliseconds.
    /// The last time returned is the end of the run. Later calls return `None`.
    pub fn advance_to_next_poll(&mut self) -> Option<u64> {
        let ms = self.next_poll_time_ms?;
        let next_regular = (ms / self.interval_ms + 1) * self.interval_ms;
        self.next_poll_time_ms =
            (ms < self.end_ms).then(|| (ms + self.poll_interval_ms).min(next_regular).min(self.end_ms));
        Some(ms)
    }

    /// Returns whether the state should be sampled at time `ms`, and updates the schedule. `timeline` holds all
    /// timeline events so far.
    pub fn try_schedule_sample(&mut self, ms: u64, timeline: &[TimelineEvent]) -> bool {
        let highest_new_weight = timeline[self.events_seen..].iter().map(|event| event.weight).max();
        self.events_seen = timeline.len();
        if highest_new_weight.is_some() {
            self.follow_up_until_ms = ms + FOLLOW_UP_PERIOD_MS;
        }
        let is_regular = ms.is_multiple_of(self.interval_ms) || ms == self.end_ms;
        let is_due = is_regular || self.try_reserve_extra_sample(ms, highest_new_weight);
        if is_due {
            self.last_sample_ms = ms;
        }
        is_due
    }

    /// Returns whether an extra sample should be taken, and if so counts the sample against `extra_samples_max`.
    ///
    /// Follow-up samples stop once a third of that budget is used. Samples for minor events stop at two thirds. The
    /// last third is reserved for major events (`Weight::Turn` and above).
    fn try_reserve_extra_sample(&mut self, ms: u64, highest_new_weight: Option<Weight>) -> bool {
        let thirds = match highest_new_weight {
            Some(weight) if weight >= Weight::Turn => 3,
            Some(_) => 2,
            None if ms <= self.follow_up_until_ms && ms >= self.last_sample_ms + FOLLOW_UP_INTERVAL_MS => 1,
            None => return false,
        };
        let is_affordable = self.extra_samples_taken < self.extra_samples_max * thirds / 3;
        self.extra_samples_taken += usize::from(is_affordable);
        if !is_affordable && highest_new_weight.is_some() {
            self.first_unsampled_event_ms.get_or_insert(ms);
        }
        is_affordable
    }

    /// Returns an entry for the replay's `limits` if a timeline event triggered no sample because the budget for extra
    /// samples was used up.
    pub fn unsampled_events_notice(&self) -> Option<Limit> {
        self.first_unsampled_event_ms.map(|from_ms| Limit::UnsampledEvents { from_ms })
    }
}
