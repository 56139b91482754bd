//! Stop conditions, which abort fault injection as in AWS Fault Injection Service:
//!
//! ```text
//! one data point per period -> below the threshold for long enough -> active faults end, later ones never begin
//! ```
//!
//! Planned changes, such as rollouts, still take place. Resources that a fault has destroyed are not restored.

use crate::engine::event::{Calendar, Event};
use crate::engine::faults::state::Faults;
use crate::engine::traffic::simulations::TrafficSimulations;
use crate::engine::world::World;
use crate::model::Model;
use crate::plan::{StopCondition, StopMetric};
use crate::quantity::counted;
use crate::record::{EventKind, Weight};
use sim_kernel::{SimTime, StreamId};
use sim_traffic::Counts;
use std::sync::Arc;

const FIRST_SAMPLE_OFFSET_STREAM: StreamId = StreamId::new("stop-condition/phase");

impl World {
    pub(crate) fn start_stop_conditions(&mut self, calendar: &mut Calendar) {
        for (index, condition) in (0..).zip(&self.model.stop_conditions) {
            let phase = self.key.draw(FIRST_SAMPLE_OFFSET_STREAM, u64::from(index), 0).part_of(condition.period);
            calendar.schedule(SimTime::ZERO + phase, Event::StopCondition(index));
        }
    }

    /// Evaluates a stop condition. Data points before the first fault are ignored.
    #[cold]
    pub(crate) fn check_stop_condition(&mut self, now: SimTime, index: u32, calendar: &mut Calendar) {
        let condition = self.model.stop_conditions[index as usize];
        let value = match condition.metric {
            StopMetric::Requests => {
                self.faults.sample_request_success_rate(&self.model, &mut self.traffic, now, index as usize)
            }
            StopMetric::Replicas => self.metrics.cluster().replica_availability(),
        };
        let has_fired = self.faults.has_any_fault_begun()
            && self.faults.stop_condition_alarms[index as usize].evaluate(value, condition);
        if has_fired {
            self.abort_fault_injection(now, condition, calendar);
        } else {
            calendar.schedule(now + condition.period, Event::StopCondition(index));
        }
    }

    fn abort_fault_injection(&mut self, now: SimTime, condition: StopCondition, calendar: &mut Calendar) {
        self.faults.cancel_reversible_faults(now);
        // The metrics read the start and end times of faults from the model, which other runs share. This run therefore
        // gets its own copy of the model, in which all faults end now.
        let aborted_count = Arc::make_mut(&mut self.model).abort_faults(now);
        if aborted_count > 0 {
            let text =
                || format!("a stop condition ends {}: {}", counted(aborted_count, "fault"), condition.describe());
            let cause = self.faults.latest_cause;
            self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::FaultStopped, (), text);
            self.metrics.cluster_mut().reload_fault_times(&self.model, &self.model.objects);
        }
        self.end_expired_faults(now, calendar);
    }
}

impl Faults {
    fn sample_request_success_rate(
        &mut self,
        model: &Model,
        traffic: &mut TrafficSimulations,
        now: SimTime,
        alarm: usize,
    ) -> Option<f64> {
        let flows = &traffic.stated.as_mut()?.simulation.at(now).flows()[..model.traffic.sources.len()];
        let windows = || flows.iter().flat_map(|flow| &flow.windows);
        let succeeded = windows().map(Counts::answered).sum();
        let failed = windows().map(Counts::failed).sum();
        self.stop_condition_alarms[alarm].sample_success_rate(succeeded, failed)
    }
}
