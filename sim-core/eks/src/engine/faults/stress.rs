//! Stress faults: processes that compete with pods for CPU and memory, as stress-ng does.
//!
//! Stress inside a container counts against the container's limits and appears in the container's metrics. Stress on a
//! node appears in no pod's metrics. Under node stress, the cgroup weights still give each pod the CPU that the pod
//! requests.

use super::state::Faults;
use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::fault::Effect;
use crate::ids::{NodeId, PodId};
use crate::quantity::Resources;
use sim_kernel::SimTime;

/// The fractions of a node's CPU and memory that stress processes demand. They may exceed 1.
#[derive(Default)]
struct NodeStress {
    cpu: f64,
    memory: f64,
}

impl Faults {
    /// Returns the CPU and memory that stress processes demand in a pod's current container. Only the faults that began
    /// at or before `at` count.
    pub(crate) fn pod_stress_demand(&self, cluster: &ClusterState, pod: PodId, at: SimTime) -> Resources {
        let state = &cluster.pods[pod.index()];
        let active = self
            .affecting_pod(cluster, pod)
            .filter(|fault| fault.pods.get(&state.entity()) == Some(&state.generation()));
        active.fold(Resources::default(), |sum, fault| match fault.effect {
            Effect::StressContainers(usage) if fault.started_at <= at => Resources {
                milli_cpu: sum.milli_cpu.saturating_add(usage.milli_cpu),
                memory_mib: sum.memory_mib.saturating_add(usage.memory_mib),
            },
            _ => sum,
        })
    }

    /// Returns the fraction of a node's CPU that is demanded by stress processes outside the pods.
    pub(crate) fn node_cpu_stress_fraction(&self, node: NodeId) -> f64 {
        self.node_stress(node).cpu.min(1.0)
    }

    /// Returns how many MiB of an EC2 node's allocatable memory the stress processes outside the pods use.
    pub(crate) fn node_memory_stress_mib(&self, node: NodeId, allocatable_mib: u64) -> u64 {
        ((self.node_stress(node).memory * allocatable_mib as f64) as u64).min(allocatable_mib)
    }

    fn node_stress(&self, node: NodeId) -> NodeStress {
        self.affecting_node(node).fold(NodeStress::default(), |sum, fault| match fault.effect {
            Effect::StressNode { cpu, memory } => NodeStress { cpu: sum.cpu + cpu, memory: sum.memory + memory },
            _ => sum,
        })
    }

    /// Returns the timeline event of the memory stress fault on a node, if any.
    pub(crate) fn memory_stress_cause(&self, node: NodeId) -> Cause {
        self.affecting_node(node).find(|fault| fault.effect.consumes_memory())?.cause
    }
}
