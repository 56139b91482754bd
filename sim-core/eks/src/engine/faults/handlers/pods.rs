//! Pod faults: deleted pods, and containers that are killed, keep crashing or hang.

use super::snapshot_crash_loops::SNAPSHOT_FAULT_STEP_INDEX;
use crate::engine::cluster::pod::Containers;
use crate::engine::event::steps::PodStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::state::ActiveFault;
use crate::engine::world::World;
use crate::fault::Effect;
use crate::ids::PodId;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

impl World {
    pub(super) fn apply_pod_fault(&mut self, now: SimTime, fault: &ActiveFault, calendar: &mut Calendar) {
        for pod in fault.affected_pods(&self.cluster) {
            let state = &mut self.cluster.pods[pod.index()];
            if state.containers() != Containers::Running {
                continue; // The fault takes effect when the pod's containers start.
            }
            state.story = fault.cause;
            match fault.effect {
                Effect::Terminate { grace } => {
                    state.deletion_grace_period = grace;
                    self.mark_pod_deleted(now, pod, fault.cause, calendar);
                }
                Effect::Restart | Effect::CrashLoop => self.restart_container(now, pod, calendar),
                Effect::StressContainers(usage) if usage.milli_cpu > 0 => {
                    self.kubelets.set_cpu_load_cause(state.deployment.index(), fault.cause);
                }
                _ => {}
            }
        }
    }

    /// Keeps a starting container from becoming Ready while its volume is stalled or its readiness probe times out.
    /// Returns whether the readiness was postponed.
    pub(crate) fn postpone_readiness_if_blocked(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) -> bool {
        if self.faults.affecting_pod(&self.cluster, pod).next().is_none() {
            return false;
        }
        let state = &self.cluster.pods[pod.index()];
        let server = self.traffic.server_of(state.deployment);
        let probe = server.and_then(|(traffic, index)| traffic.model.traffic.servers[index].readiness_probe);
        let probe_delay = || self.faults.draw_probe_network_delay(&self.model, self.key, &self.cluster, now, pod);
        let retry_after = if self.faults.is_pod_blocked_on_volume(&self.cluster, pod) {
            self.model.parameters.volumes.stuck_retry
        } else if let Some(probe) = probe
            && probe_delay().is_none_or(|delay| delay > probe.timeout)
        {
            probe.period
        } else {
            return false;
        };
        calendar.schedule(now + retry_after, Event::Pod(pod, state.generation(), PodStep::Ready));
        true
    }

    /// Restarts a starting container if a crash loop fault affects it. Returns whether the container was restarted.
    pub(crate) fn restart_if_crash_looping(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) -> bool {
        let state = &self.cluster.pods[pod.index()];
        let crashes = |fault: &&ActiveFault| fault.effect == Effect::CrashLoop;
        let Some(fault) = self.faults.affecting_pod(&self.cluster, pod).find(crashes) else { return false };
        let condition = if fault.step_index == SNAPSHOT_FAULT_STEP_INDEX { "not Ready" } else { "in CrashLoopBackOff" };
        let cause = fault.cause;
        let text = || format!("{} pod is {condition}", self.model.workload_name(state.deployment.index()));
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::PodCrashLoop, state.deployment, text);
        self.restart_container(now, pod, calendar);
        true
    }
}
