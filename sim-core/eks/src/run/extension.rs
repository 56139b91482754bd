//! Continues a copy of a finished run, to see whether the pods that an HPA has just added get a node.
//!
//! An HPA adds a pod by chance at any time. That the pod is Pending when the run ends does not show a lack of capacity,
//! because its node may be starting.

use crate::engine::cluster::pod::{Containers, Pod};
use crate::engine::world::World;
use crate::fault::Effect;
use crate::model::Model;
use crate::objects::LAUNCH_TIME_MAX;
use crate::spec::{Spec, StepSpec};
use sim_kernel::{SimTime, Simulation};

/// How many times the pods are checked in an extension. Once is not enough, because the HPA may remove a started pod.
const POD_CHECK_COUNT: u64 = 36;

/// The copy of a run at its end.
pub(super) struct RunExtension {
    simulation: Simulation<World>,
    /// The pods of workloads with an HPA that were Pending at the end, and have not started since.
    waiting: Vec<WaitingPod>,
}

struct WaitingPod {
    index: usize,
    /// Tells the pod from a later one with the same index.
    entity: u64,
    workload: usize,
}

impl RunExtension {
    /// Returns `None` unless a new pod of a workload with an HPA is Pending, and the run can go on as it was.
    pub fn of(simulation: &Simulation<World>) -> Option<Self> {
        let (world, now) = (&simulation.model, simulation.now());
        let (mut waiting, mut is_any_new) = (Vec::new(), false);
        for (index, pod) in world.cluster.pods.iter().enumerate() {
            let workload = pod.deployment.index();
            let is_declared = workload < world.model.deployments.len();
            if is_declared && pod.stays_pending(now) && Spec::of(&world.model).workload(workload).has_hpa() {
                is_any_new |= is_within_launch_time(pod.created, now);
                waiting.push(WaitingPod { index, entity: pod.entity(), workload });
            }
        }
        (is_any_new && can_continue(&world.model, now))
            .then(|| RunExtension { simulation: simulation.clone(), waiting })
    }

    /// Returns those of `workloads` whose Pending pods all get a node and an IP address within the time of a launch.
    pub fn workloads_that_get_nodes(mut self, mut workloads: Vec<usize>) -> Vec<usize> {
        self.waiting.retain(|pod| workloads.contains(&pod.workload));
        let end = self.simulation.now();
        for check in 1..=POD_CHECK_COUNT {
            if self.waiting.is_empty()
                || self.simulation.run_until(end + LAUNCH_TIME_MAX * check / POD_CHECK_COUNT).is_err()
            {
                break;
            }
            let pods = &self.simulation.model.cluster.pods;
            self.waiting.retain(|it| pods[it.index].entity() != it.entity || !has_started(&pods[it.index]));
        }
        workloads.retain(|workload| self.waiting.iter().all(|pod| pod.workload != *workload));
        workloads
    }
}

/// Returns `false` if the run was stopped early, or if a fault that lasts to its end would be lifted in the extension.
fn can_continue(model: &Model, now: SimTime) -> bool {
    let is_lifted = |step: StepSpec<'_>| match step.duration() {
        Some(duration) => (now..=now + LAUNCH_TIME_MAX).contains(&(step.start_time() + duration)),
        // A disk that stalls permanently does so until the end of the run.
        None => step.is(|(_, effect)| *effect == Effect::StallDisk),
    };
    now >= model.end() && !Spec::of(model).steps().filter(|step| step.is_fault()).any(is_lifted)
}

pub(super) fn is_within_launch_time(since: SimTime, now: SimTime) -> bool {
    now.saturating_since(since) < LAUNCH_TIME_MAX
}

/// A kubelet starts the containers only after the pod has an IP address.
fn has_started(pod: &Pod) -> bool {
    matches!(pod.containers(), Containers::Starting | Containers::Started | Containers::Running)
}
