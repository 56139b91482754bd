//! Startup and liveness probes while a pod's containers start:
//!
//! ```text
//! started -> the application responds in time -> startup probe succeeds -> readiness probe succeeds -> Ready
//!         -> a probe reaches its failure threshold first -> killed -> CrashLoopBackOff -> started
//! ```

use crate::engine::event::steps::PodStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::kubelet::startup_probes::StartOutcome;
use crate::engine::world::World;
use crate::ids::PodId;
use crate::record::{EventKind, Weight};
use sim_kernel::{SimDuration, SimTime};

impl World {
    /// Postpones a pod's `Ready` step if a CPU shortage has slowed the start of its container. The step moves to the
    /// earliest time at which the container can become ready or be killed by a probe. Returns whether the step was
    /// postponed.
    pub(super) fn postpone_cpu_starved_start(&self, now: SimTime, pod: PodId, calendar: &mut Calendar) -> bool {
        let node = self.cluster.pods[pod.index()].node;
        let Some((started_at, delay)) = self.cpu.as_ref().and_then(|cpu| cpu.app_start_time_and_delay(now, pod, node?))
        else {
            return false;
        };
        let startup = self.kubelet_view().pod_startup(pod);
        let Some(readiness) = startup.readiness_settings_with_delay(delay) else { return false };
        let due = started_at + startup.time_until_ready_or_killed(readiness.passes_after(), delay);
        if due > now {
            calendar.schedule(due, Event::Pod(pod, self.cluster.pods[pod.index()].generation(), PodStep::Ready));
        }
        due > now
    }

    /// Restarts a container whose startup or liveness probe fails before the application has started. Returns whether
    /// the container was restarted.
    pub(super) fn restart_if_probe_fails(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) -> bool {
        let state = &self.cluster.pods[pod.index()];
        let workload = state.deployment;
        if !state.is_service_endpoint() || self.model.pod_start(workload).readiness.is_none() {
            return false;
        }
        let startup_delay = self.cpu.as_ref().and_then(|cpu| cpu.app_start_time_and_delay(now, pod, state.node?));
        let delay = startup_delay.map_or(SimDuration::ZERO, |(_, delay)| delay);
        let StartOutcome::Killed(_, probe) = self.kubelet_view().pod_startup(pod).outcome(delay) else { return false };
        let name = self.model.workload_name(workload.index());
        let text =
            || format!("{name} pod is in CrashLoopBackOff: its {probe} probe fails before the application has started");
        let event =
            self.metrics.timeline.record(now, Weight::Step, state.story, EventKind::PodProbeFailed, workload, text);
        self.cluster.pods[pod.index()].way.kept_by = event;
        self.restart_container(now, pod, calendar);
        true
    }
}
