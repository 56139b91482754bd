//! Finds nodes whose `maxPods` exceeds their number of pod IP addresses, and the settings that lower `maxPods`.
//!
//! The scheduler knows only `maxPods`. It can send more pods to such a node than the node has addresses, even while
//! other nodes have addresses to spare. Those pods stay in ContainerCreating, and no autoscaler adds a node for them.

use sim_eks::Model;
use sim_eks::plan::{NodeGroup, Offering};
use sim_eks::preflight::PoolSettings;

/// The change that lowers the `maxPods` of a node group or NodePool to the number of pods that can get an IP address.
pub(crate) struct LowerPodLimit {
    /// The new `maxPods` value, formatted for display.
    pub value: String,
    /// The settings that lower the limit, each as `key=value`.
    pub keys: Vec<String>,
}

impl LowerPodLimit {
    /// Returns the change for a group, or `None` if the group's `maxPods` needs no change or has no setting.
    pub fn of(model: &Model, group: &NodeGroup) -> Option<LowerPodLimit> {
        if !lacks_addresses(model, group) {
            return None;
        }
        if group.pool.is_some() {
            // Restore Karpenter's default, which depends on the instance type. No fixed value suits every type.
            let (value, keys) = ("the instance type's default".to_owned(), vec!["max_pods=null".to_owned()]);
            return group.max_pods_given.then_some(LowerPodLimit { value, keys });
        }
        let limit = group.offerings.iter().map(|offering| usable_pod_slots(model, offering)).min()?;
        // The key replaces the whole entry of an instance type, so it must repeat the CPU and memory.
        let key = |Offering { instance_type, allocatable, .. }: &Offering| {
            let (cpu, memory) = (allocatable.milli_cpu, allocatable.memory_mib);
            format!("allocatable.{instance_type:?}=cpu={cpu}m,memory={memory}Mi,pods={limit}")
        };
        let keys = group.offerings.iter().map(key).collect();
        Some(LowerPodLimit { value: limit.to_string(), keys })
    }
}

/// Returns whether some nodes of a group accept more pods than they have IP addresses for.
pub(crate) fn lacks_addresses(model: &Model, group: &NodeGroup) -> bool {
    group.offerings.iter().any(|offering| usable_pod_slots(model, offering) < offering.max_pods)
}

/// Returns the number of pods that can run on a node. The pod of a DaemonSet on the host network needs no IP address.
pub(crate) fn usable_pod_slots(model: &Model, offering: &Offering) -> u32 {
    if !model.pods_use_vpc_ipv4() {
        return offering.max_pods;
    }
    let on_host_network = model.cluster.daemon_sets.iter().filter(|set| set.host_network).count() as u32;
    offering.max_pods.min(PoolSettings::of(offering, &model.parameters.vpc_cni).max_addresses() + on_host_network)
}
