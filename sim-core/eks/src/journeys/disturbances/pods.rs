//! Pods that are deleted, and containers that are killed or keep crashing.

use crate::event::Future;
use crate::ids::PodId;
use crate::plan::{Disturbance, PodChoice};
use crate::record::Weight;
use crate::stations::services::pod::{Containers, Object};
use crate::world::{Lasting, World};
use sim_kernel::SimTime;

impl World {
    pub(super) fn strike_pods(&mut self, now: SimTime, choice: PodChoice, fault: &mut Lasting, future: &mut Future) {
        let own = (0..)
            .map(PodId)
            .zip(self.cluster.pods.iter())
            .filter(|(_, pod)| pod.deployment.index() == choice.deployment);
        let running = own.filter(|(_, pod)| {
            pod.is_served() && pod.object() == Object::Bound && pod.containers() == Containers::Running
        });
        let running = running.map(|(id, pod)| (pod.entity(), id)).collect();
        for pod in self.drawn(now, fault.step, running, choice.share) {
            let state = &mut self.cluster.pods[pod.index()];
            state.story = fault.cause;
            fault.pods.insert(state.entity());
            match fault.what {
                Disturbance::PodKill(_) => self.pod_is_deleted(now, pod, fault.cause, future),
                _ => self.container_restarts(now, pod, future),
            }
        }
    }

    /// Whether a container that would now be ready crashes again. If so, its kubelet backs off and restarts it.
    pub(crate) fn crashes_again(&mut self, now: SimTime, pod: PodId, future: &mut Future) -> bool {
        let state = &self.cluster.pods[pod.index()];
        let Some(fault) = self.faults.disturbances.iter().find(|fault| fault.pods.contains(&state.entity())) else {
            return false;
        };
        let text = || format!("pod of {} is in CrashLoopBackOff", self.plan.workload_name(state.deployment.index()));
        self.probes.timeline.note(now, Weight::Step, fault.cause, "pod/crash-loop", 0, text);
        self.container_restarts(now, pod, future);
        true
    }
}
