//! Finds the subnets that may have no free /28 block when a change enables prefix delegation.

use super::Diff;
use super::caveats::LISTED_CAVEATS_MAX;
use sim_eks::Model;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::plan::{NodeGroup, Subnet};

const ADDRESSES_PER_PREFIX: u64 = 16;

impl Diff<'_> {
    /// The model counts a subnet's free addresses, but not its free blocks. In the worst case, each address in use takes
    /// another block, and so do those that AWS reserves at both ends.
    pub(super) fn prefix_delegation_risk(&self) -> Option<String> {
        let [before, after] = &self.at_rest.as_ref()?.models;
        let is_enabled = !before.parameters.vpc_cni.prefix_delegation && after.parameters.vpc_cni.prefix_delegation;
        let may_lack_blocks = |(index, subnet): &(usize, &Subnet)| {
            let size = 1_u64 << (32 - subnet.cidr.prefix_len());
            let of_others = subnet.free.map_or(0, |free| size.saturating_sub(free.into()));
            let old_index = before.cluster.network.subnets.iter().position(|old| old.cidr == subnet.cidr);
            let used = of_others + old_index.map_or(0, |index| addresses_of_nodes(before, index));
            addresses_of_nodes(after, *index) > 0 && used + 2 >= size / ADDRESSES_PER_PREFIX
        };
        let subnets = after.cluster.network.subnets.iter().enumerate().filter(|_| is_enabled).filter(may_lack_blocks);
        let names: Vec<&String> = subnets.map(|(_, subnet)| &subnet.name).collect();
        (!names.is_empty()).then(|| {
            format!(
                "prefix delegation needs free /28 blocks, and the addresses in use may leave none in {}. New pods would \
                 then get no address. Check that, or use new subnets or a subnet CIDR reservation",
                short_list(names, LISTED_CAVEATS_MAX, ListStyle::AndAllowingOneExtra)
            )
        })
    }
}

/// Returns the most addresses that the nodes in a subnet hold without prefixes. A NodePool's nodes are not known yet, so it
/// counts with all pods, and as many addresses again in its warm pools (assumed).
fn addresses_of_nodes(model: &Model, subnet: usize) -> u64 {
    let pods: u64 = model.deployments.iter().map(|workload| u64::from(workload.replicas)).sum();
    let addresses = |group: &NodeGroup| {
        let per_node = u64::from(group.preferred().max_enis * group.preferred().ipv4_per_eni);
        let total = if group.pool.is_some() { 2 * pods + per_node } else { u64::from(group.desired.max(1)) * per_node };
        total.div_ceil(group.subnets.len() as u64)
    };
    model.cluster.node_groups.iter().filter(|group| group.subnets.contains(&subnet)).map(addresses).sum()
}
