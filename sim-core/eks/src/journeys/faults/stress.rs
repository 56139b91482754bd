//! Processes that compete with pods for CPU and memory, as stress-ng does.
//!
//! In a container, stress shares the container's limits and shows in its metrics. On a node it shows in no pod's metrics,
//! and the weights of cgroups leave each pod the CPU that it requests.

use crate::cause::Cause;
use crate::fault::Effect;
use crate::ids::{DeploymentId, NodeId, PodId};
use crate::quantity::Resources;
use crate::world::World;
use sim_kernel::SimTime;

/// The most CPU that one thread can use, in thousandths of a core.
const CORE: u64 = 1000;

impl World {
    /// The CPU that a pod's server can use, in thousandths of a core: what stress leaves, and at least the fair share of one
    /// thread beside the threads of the stress.
    pub(crate) fn cpu_for_server(&self, pod: PodId, node: NodeId) -> u64 {
        let all = self.cpu_for_container(pod, node);
        let stress = self.stress_in(pod, SimTime::MAX).milli_cpu;
        all.saturating_sub(stress).max(all / (1 + stress.div_ceil(CORE))).max(1)
    }

    /// The CPU that stress used in a ready pod at a scrape, beside so much for requests.
    pub(crate) fn cpu_of_stress(&self, pod: PodId, scrape: SimTime, for_requests: u64) -> u64 {
        let (state, wanted) = (&self.cluster.pods[pod.index()], self.stress_in(pod, scrape).milli_cpu);
        let Some(node) = state.node.filter(|_| wanted > 0 && state.is_ready()) else { return 0 };
        wanted.min(self.cpu_for_container(pod, node).saturating_sub(for_requests))
    }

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

    /// What stress takes of the allocatable resources of an EC2 node.
    pub(crate) fn stress_on(&self, node: NodeId) -> Resources {
        let (cpu, memory) = self.faults_on_node(node).fold((0.0, 0.0), |sum, fault| match fault.effect {
            Effect::StressNode { cpu, memory } => (sum.0 + cpu, sum.1 + memory),
            _ => sum,
        });
        let all = self.plan.cluster.offering(self.cluster.nodes[node.index()].offering).allocatable;
        let part = |share: f64, of: u64| ((share * of as f64) as u64).min(of);
        Resources { milli_cpu: part(cpu, all.milli_cpu), memory_mib: part(memory, all.memory_mib) }
    }

    /// The fault whose stress takes memory on a node.
    pub(crate) fn memory_hog(&self, node: NodeId) -> Cause {
        self.faults_on_node(node).find(|fault| fault.effect.takes_memory())?.cause
    }

    /// The CPU that all processes of a container can use: its limit, within what it gets of its node.
    fn cpu_for_container(&self, pod: PodId, node: NodeId) -> u64 {
        let workload = self.cluster.pods[pod.index()].deployment;
        let server = self.serving.as_ref().and_then(|serving| serving.server_of(workload));
        let limit = server.and_then(|server| self.plan.traffic.servers[server].cpu_limit_milli);
        self.cpu_of_node_for(workload, node).min(limit.unwrap_or(u64::MAX))
    }

    fn cpu_of_node_for(&self, workload: DeploymentId, node: NodeId) -> u64 {
        if self.is_micro_vm(node) {
            return self.cluster.fargate.size_of(workload).map_or(0, |size| size.milli_cpu);
        }
        let all = self.plan.cluster.offering(self.cluster.nodes[node.index()].offering).allocatable.milli_cpu;
        (all - self.stress_on(node).milli_cpu).max(self.plan.deployments[workload.index()].requests.milli_cpu)
    }
}
