//! Startup and liveness probes while a pod's containers start:
//!
//! ```text
//! started -> the application responds in time -> startup probe succeeds -> readiness probe succeeds -> Ready
//!         -> a probe reaches its failure threshold first -> killed -> CrashLoopBackOff -> started
//! ```

use crate::engine::event::steps::PodStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::kubelet::startup_probes::{StartOutcome, start_outcome};
use crate::engine::world::World;
use crate::ids::PodId;
use crate::plan::Readiness;
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimDuration, SimTime};

const PHASE: Purpose = Purpose::new("pod/start-probe-phase");

impl World {
    /// Returns the time from the start of the containers until they are ready or killed. `readiness` is when the
    /// readiness probe alone would first succeed; the kubelet runs it immediately after the startup probe succeeds.
    /// `delay` is the time lost to CPU shortage.
    pub(crate) fn time_until_ready_or_killed(
        &self,
        pod: PodId,
        readiness: SimDuration,
        delay: SimDuration,
    ) -> SimDuration {
        match (self.start_outcome_of(pod, delay), self.delayed_readiness(pod, delay)) {
            (StartOutcome::Killed(after, _), _) => after,
            (StartOutcome::Started(after), Some(probe)) if after >= probe.initial_delay.max(probe.answers_after) => {
                after
            }
            (StartOutcome::Started(after), _) => after.max(readiness),
        }
    }

    /// Postpones a start that a CPU shortage has slowed, to the earliest time it can be ready or killed. Returns
    /// whether it did.
    pub(crate) fn start_lacks_cpu(&self, now: SimTime, pod: PodId, calendar: &mut Calendar) -> bool {
        let Some((began, delay)) = self.startup_delay(now, pod) else { return false };
        let Some(readiness) = self.delayed_readiness(pod, delay) else { return false };
        let due = began + self.time_until_ready_or_killed(pod, readiness.passes_after(), delay);
        if due > now {
            calendar.schedule(due, Event::Pod(pod, self.cluster.pods[pod.index()].life(), PodStep::Ready));
        }
        due > now
    }

    fn delayed_readiness(&self, pod: PodId, delay: SimDuration) -> Option<Readiness> {
        let probe = self.model.pod_start(self.cluster.pods[pod.index()].deployment).readiness?;
        Some(Readiness { answers_after: probe.answers_after + delay, ..probe })
    }

    /// Restarts a container whose start has ended with a failed probe. Returns whether it has.
    pub(crate) fn restart_if_probe_fails(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) -> bool {
        let state = &self.cluster.pods[pod.index()];
        let workload = state.deployment;
        if !state.is_served() || self.model.pod_start(workload).readiness.is_none() {
            return false;
        }
        let delay = self.startup_delay(now, pod).map_or(SimDuration::ZERO, |(_, delay)| delay);
        let StartOutcome::Killed(_, probe) = self.start_outcome_of(pod, delay) else { return false };
        let name = self.model.workload_name(workload.index());
        let text =
            || format!("{name} pod is in CrashLoopBackOff: its {probe} probe fails before the application has started");
        let event =
            self.metrics.timeline.record(now, Weight::Step, state.story, EventKind::PodProbeFailed, workload, text);
        self.cluster.pods[pod.index()].way.kept_by = event;
        self.container_restarts(now, pod, calendar);
        true
    }

    /// Returns the remainder of the liveness probe's initial delay when a new container becomes ready.
    pub(crate) fn liveness_delay_left(&self, pod: PodId) -> SimDuration {
        let state = &self.cluster.pods[pod.index()];
        if state.life() == 0 {
            return SimDuration::ZERO; // it started long before the run
        }
        let main = self.model.containers_of(state.deployment.index()).iter().find(|container| container.is_main);
        let Some(probe) = main.and_then(|main| main.liveness_probe.as_ref()) else { return SimDuration::ZERO };
        let passed = self.time_until_ready_or_killed(pod, self.start_times(pod).probe, SimDuration::ZERO);
        SimDuration::from_nanos(probe.initial_delay.as_nanos().saturating_sub(passed.as_nanos()))
    }

    /// Returns the start's outcome, which is constant for one `delay` and container generation. An application without
    /// a configured start time responds immediately.
    fn start_outcome_of(&self, pod: PodId, delay: SimDuration) -> StartOutcome {
        let state = &self.cluster.pods[pod.index()];
        let readiness = self.delayed_readiness(pod, delay);
        let answers_after = readiness.map_or(SimDuration::ZERO, |readiness| readiness.answers_after);
        let phase = self.key.draw(PHASE, state.entity(), u64::from(state.life())).uniform();
        start_outcome(self.model.containers_of(state.deployment.index()), answers_after, phase)
    }
}
