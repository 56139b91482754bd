//! Processes that compete with pods for CPU and memory, as stress-ng does.
//!
//! In a container, stress shares the container's limits and shows in its metrics. On a node it shows in no pod's metrics,
//! and the weights of cgroups leave each pod the CPU that it requests.

use crate::cause::Cause;
use crate::engine::world::World;
use crate::fault::Effect;
use crate::ids::{NodeId, PodId};
use crate::quantity::Resources;
use sim_kernel::SimTime;

impl World {
    /// What stress wants in a pod's present container, as far as it had begun by some time.
    pub(crate) fn stress_in(&self, pod: PodId, by: SimTime) -> Resources {
        let state = &self.cluster.pods[pod.index()];
        let alive = self.faults_on(pod).filter(|fault| fault.pods.get(&state.entity()) == Some(&state.life()));
        alive.fold(Resources::default(), |sum, fault| match fault.effect {
            Effect::Stress(uses) if fault.since <= by => Resources {
                milli_cpu: sum.milli_cpu.saturating_add(uses.milli_cpu),
                memory_mib: sum.memory_mib.saturating_add(uses.memory_mib),
            },
            _ => sum,
        })
    }

    /// The share of a node's CPU that stress outside the pods wants.
    pub(crate) fn cpu_stress_on(&self, node: NodeId) -> f64 {
        self.node_stress(node).0.min(1.0)
    }

    /// The MiB that stress takes of the allocatable memory of an EC2 node.
    pub(crate) fn memory_stress_on(&self, node: NodeId) -> u64 {
        let all = self.model.cluster.offering(self.cluster.nodes[node.index()].offering).allocatable.memory_mib;
        ((self.node_stress(node).1 * all as f64) as u64).min(all)
    }

    fn node_stress(&self, node: NodeId) -> (f64, f64) {
        self.faults_on_node(node).fold((0.0, 0.0), |sum, fault| match fault.effect {
            Effect::StressNode { cpu, memory } => (sum.0 + cpu, sum.1 + memory),
            _ => sum,
        })
    }

    /// The fault whose stress takes memory on a node.
    pub(crate) fn memory_hog(&self, node: NodeId) -> Cause {
        self.faults_on_node(node).find(|fault| fault.effect.takes_memory())?.cause
    }
}
