//! How many nodes and pods fit a cluster whose files have no application: in its node groups, and in their subnets.
//!
//! Every node is filled to its `maxPods`, so CPU and memory may run out first. Groups that share a subnet each count all of it.

use crate::studies::shared::pod_limit::usable_pod_slots;
use reports::{Cell, Column, Detail, Row};
use serde::Serialize;
use sim_eks::Model;
use sim_eks::plan::NodeGroup;
use sim_eks::preflight::{AddressPool, PoolSettings, is_subnet_size_assumed};
use sim_eks::quantity::counted;
use sim_eks::spec::Spec;
use sim_kernel::SortedSet;

#[derive(Debug, Serialize)]
pub(super) struct Capacity {
    /// The most nodes that the groups may have. `None` if a NodePool has no limit.
    max_nodes: Option<u64>,
    /// The pods that those nodes accept, apart from those of DaemonSets.
    max_pods: Option<u64>,
    /// The addresses of the subnets of all nodes and Fargate profiles.
    addresses: u64,
    /// The full nodes that have addresses there, and their pods. Without node groups, each address is for one pod.
    nodes_in_subnets: u64,
    pods_in_subnets: u64,
    has_assumed_subnets: bool,
    groups: Vec<GroupCapacity>,
}

#[derive(Debug, Serialize)]
struct GroupCapacity {
    name: String,
    instance_type: String,
    /// Its maximum, or the nodes of that type that the CPU limit of a NodePool allows.
    max_nodes: Option<u64>,
    pods_per_node: u64,
    addresses_per_node: u64,
    nodes_in_subnets: u64,
}

fn addresses_in<'s>(model: &Model, subnets: impl Iterator<Item = &'s usize>) -> u64 {
    let distinct = SortedSet::from_iter(subnets).into_iter().map(|it| &model.cluster.network.subnets[*it]);
    distinct.map(|subnet| u64::from(subnet.free.unwrap_or(subnet.usable()))).sum()
}

impl GroupCapacity {
    fn of(model: &Model, group: &NodeGroup) -> GroupCapacity {
        let (offering, daemon_sets) = (group.preferred(), &model.cluster.daemon_sets);
        let slots = usable_pod_slots(model, offering);
        let settings = PoolSettings::of(offering, &model.parameters.vpc_cni);
        let with_address = slots.saturating_sub(daemon_sets.iter().filter(|it| it.host_network).count() as u32);
        let (pool, _) = AddressPool::settled(with_address.min(settings.max_addresses()), &settings, |_| true);
        let addresses_per_node =
            if model.pods_use_vpc_ipv4() { pool.addresses_of_subnet(&settings).max(1).into() } else { 1 };
        let max_nodes = match &group.pool {
            Some(pool) if Spec::of(model).is_dynamic_node_pool(group) => {
                pool.cpu_limit.map(|it| it / offering.vcpu().max(1))
            }
            _ => Some(group.max.max(group.desired).into()),
        };
        GroupCapacity {
            name: group.name.clone(),
            instance_type: offering.instance_type.clone(),
            max_nodes,
            pods_per_node: slots.saturating_sub(daemon_sets.len() as u32).into(),
            addresses_per_node,
            nodes_in_subnets: addresses_in(model, group.subnets.iter()) / addresses_per_node,
        }
    }
}

impl Capacity {
    pub fn of(model: &Model) -> Capacity {
        let cluster = &model.cluster;
        let groups = Vec::from_iter(cluster.node_groups.iter().map(|it| GroupCapacity::of(model, it)));
        let subnets = || {
            let of_fargate = cluster.fargate_profiles.iter().flat_map(|it| &it.subnets);
            cluster.node_groups.iter().flat_map(|it| &it.subnets).chain(of_fargate)
        };
        let addresses = addresses_in(model, subnets());
        // The group that can grow the furthest fills the subnets.
        let largest = groups.iter().max_by_key(|it| it.max_nodes.unwrap_or(u64::MAX));
        Capacity {
            max_nodes: groups.iter().map(|it| it.max_nodes).sum(),
            max_pods: groups.iter().map(|it| Some(it.max_nodes? * it.pods_per_node)).sum(),
            addresses,
            nodes_in_subnets: largest.map_or(0, |it| it.nodes_in_subnets),
            pods_in_subnets: largest.map_or(addresses, |it| it.nodes_in_subnets * it.pods_per_node),
            has_assumed_subnets: subnets().any(|it| is_subnet_size_assumed(model, *it)),
            groups,
        }
    }

    /// Returns the figures as a sentence.
    pub fn describe(&self) -> String {
        let fit = |nodes: u64, pods: u64| {
            format!("{} with {}", counted(nodes as usize, "node"), counted(pods as usize, "pod"))
        };
        let subnets = if self.has_assumed_subnets { "subnets of an assumed size" } else { "subnets" };
        let in_subnets = fit(self.nodes_in_subnets, self.pods_in_subnets);
        let is_short = self.groups.iter().any(|it| it.max_nodes > Some(it.nodes_in_subnets));
        match self.max_nodes.zip(self.max_pods) {
            _ if self.groups.is_empty() => {
                format!("The cluster's {subnets} hold {} on Fargate", counted(self.addresses as usize, "pod"))
            }
            Some((nodes, pods)) if is_short => {
                format!("The node groups allow {}, but their {subnets} hold only {in_subnets}", fit(nodes, pods))
            }
            Some((nodes, pods)) => {
                format!("The node groups allow {}, and their {subnets} hold {in_subnets}", fit(nodes, pods))
            }
            None => format!("A NodePool has no limit, and its {subnets} hold {in_subnets}"),
        }
    }

    pub fn table(&self) -> Option<Detail> {
        let headings = ["instance type", "most nodes", "pods a node", "nodes in its subnets"];
        let row = |group: &GroupCapacity| {
            let most = group.max_nodes.map_or("no limit".to_owned(), |it| it.to_string());
            let texts = [
                group.instance_type.clone(),
                most,
                group.pods_per_node.to_string(),
                group.nodes_in_subnets.to_string(),
            ];
            Row { name: group.name.clone(), cells: texts.map(Cell::words).into(), ..Row::default() }
        };
        let columns = headings.map(|it| Column::new(it.replace(' ', "_"), it)).into();
        (!self.groups.is_empty()).then(|| Detail {
            heading: "group".to_owned(),
            columns,
            rows: self.groups.iter().map(row).collect(),
        })
    }
}
