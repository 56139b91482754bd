//! Limits the pod capacity of nodes that have fewer pod IP addresses than their `maxPods` setting.

use super::config_edits::ConfigEdits;
use crate::studies::shared::pod_limit::{LowerPodLimit, usable_pod_slots};
use crate::studies::shared::settings::quote_path_segment;
use sim_eks::Model;
use sim_eks::preflight::Capacity;
use sim_eks::record::NodeGroupUse;

/// The name that messages use for a node's pod capacity if IP addresses limit it, and not `maxPods`.
pub(super) const POD_IP_ADDRESSES_LABEL: &str = "pod IP addresses";

/// Formats a number of addresses.
pub(super) fn format_address_count(count: i64) -> String {
    format!("{count} address{}", if count == 1 { "" } else { "es" })
}

/// Lowers the pod capacity of each entry of `capacity.nodes` to the number of pods that can get an IP address. Returns
/// for each entry whether its capacity was lowered.
pub(super) fn cap_pod_slots_at_ip_addresses(model: &Model, capacity: &mut Capacity) -> Vec<bool> {
    let mut is_limited = Vec::new();
    for node in &mut capacity.nodes {
        // If a node group has several instance types, use the one that holds the most pods, as `Capacity` does.
        let offerings = || model.cluster.node_groups[node.group].offerings.iter();
        let max_pods = offerings().map(|offering| offering.max_pods).max().unwrap_or(0);
        let usable = offerings().map(|offering| usable_pod_slots(model, offering)).max().unwrap_or(0);
        node.free[3] = (node.free[3] - i64::from(max_pods - usable)).max(0);
        is_limited.push(usable < max_pods);
    }
    is_limited
}

/// Returns the number of pod slots on a group's running nodes that `maxPods` allows, but for which the nodes have no IP
/// address.
pub(super) fn slots_without_address(model: &Model, group: usize, used: &NodeGroupUse) -> i64 {
    let offerings = &model.cluster.node_groups[group].offerings;
    let of_type = |(name, nodes): (&String, &u32)| {
        let offering = offerings.iter().find(|offering| offering.instance_type == *name)?;
        Some(i64::from(offering.max_pods - usable_pod_slots(model, offering)) * i64::from(*nodes))
    };
    used.types.iter().filter_map(of_type).sum()
}

/// Returns the changes that lower `maxPods` in each of `groups` whose nodes have too few IP addresses. `is_valid` returns
/// whether the user's files accept some `--set` arguments.
pub(super) fn changes_to_lower_pod_limits(
    model: &Model,
    groups: &[usize],
    is_valid: impl Fn(&[String]) -> bool,
) -> ConfigEdits {
    let mut changes = ConfigEdits::default();
    for group in groups.iter().map(|index| &model.cluster.node_groups[*index]) {
        let Some(LowerPodLimit { value, keys }) = LowerPodLimit::of(model, group) else { continue };
        let list = if group.pool.is_some() { "node_pools" } else { "cluster.node_groups" };
        let to_set = |key: &String| {
            format!("{list}.{}.{key}", quote_path_segment(scenarios::scenario::node_pools::declared_name(group)))
        };
        let sets = Vec::from_iter(keys.iter().map(to_set));
        if !sets.is_empty() && is_valid(&sets) {
            changes.sets.extend(sets);
            changes.display_lines.push(format!("lower maxPods of {} to {value}, and replace its nodes", group.name));
        }
    }
    changes
}
