//! The IP addresses of the nodes and pods when a run starts.
//!
//! Addresses are assigned in the same order as during a run. First each node takes its primary address and its warm
//! pool, and then each pod takes an address. No node is launched in a full subnet, and a pod without an address stays
//! in ContainerCreating. A full subnet is ignored in two cases:
//!
//! - A node or pod that a cluster dump shows as running always gets an address.
//! - If the input does not give a subnet's size, the initial nodes and pods in that subnet always get addresses.

use crate::engine::cluster::ClusterState;
use crate::engine::cluster::initial_state::InitialState;
use crate::engine::cluster::pod::Pod;
use crate::engine::network::interfaces::Interfaces;
use crate::engine::network::vpc_cni::{AddressPool, PoolSettings, subnet_index_in_zone};
use crate::engine::settings::address_pool_settings;
use crate::ids::{NodeId, PodId};
use crate::model::Model;
use crate::plan::{Plan, VpcLayout, ZoneId};
use sim_kernel::SimTime;
use std::collections::BTreeMap;

/// The prefix length of the smallest subnets in eksctl's default VPC.
const DEFAULT_SUBNET_PREFIX_LEN: u8 = 20;

/// The limit that leaves pods without an IP address.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AddressLimit {
    /// The nodes' `maxPods` exceeds the number of pod addresses that their network interfaces can hold.
    Node {
        /// The index of the node group.
        group: usize,
        /// The kubelet's `maxPods`.
        max_pods: u32,
        /// The maximum number of pod addresses of one node.
        addresses: u32,
    },
    /// The subnet with this index is full.
    Subnet(usize),
}

/// Counts the pods that have no IP address at the start of a run, grouped by the limit that they hit. The pods are
/// placed on nodes once, with a fixed seed.
pub fn pods_without_address_at_start(model: &Model) -> BTreeMap<AddressLimit, u32> {
    let InitialState { cluster, ip_address_pools, .. } = InitialState::example_steady_state(model);
    let mut pods = BTreeMap::new();
    for id in cluster.pods.iter().filter(|pod| cluster.lacks_initial_address(model, pod)).filter_map(|pod| pod.node) {
        let group = cluster.nodes[id.index()].group.index();
        let (subnet, settings) = subnet_and_settings(model, &cluster, id);
        let (max_pods, addresses) = (settings.max_pods, settings.max_addresses());
        let limit = match ip_address_pools[id.index()].used() == addresses {
            true => AddressLimit::Node { group, max_pods, addresses },
            false => AddressLimit::Subnet(subnet),
        };
        *pods.entry(limit).or_default() += 1;
    }
    pods
}

/// Returns whether a subnet's size is a default and does not come from the input. The default VPC is used when the
/// input describes no subnets.
pub fn is_subnet_size_assumed(plan: &Plan, subnet: usize) -> bool {
    let (vpc, subnet) = (&plan.cluster.network, &plan.cluster.network.subnets[subnet]);
    subnet.free.is_none()
        && subnet.cidr.prefix_len() <= DEFAULT_SUBNET_PREFIX_LEN
        && vpc.cidr == VpcLayout::default().cidr
}

/// Returns, for each subnet, the number of nodes that can get an IP address at the start of a run.
pub(crate) fn initial_node_limits_by_subnet(plan: &Plan, subnets: &Interfaces) -> Vec<u32> {
    let free_in = |subnet| if is_subnet_size_assumed(plan, subnet) { u32::MAX } else { subnets.free_in(subnet) };
    (0..plan.cluster.network.subnets.len()).map(free_in).collect()
}

impl ClusterState {
    /// Returns whether an initial pod has a node, but got no IP address there.
    pub(crate) fn lacks_initial_address(&self, model: &Model, pod: &Pod) -> bool {
        let is_ipv4 = model.pods_use_vpc_ipv4();
        let needs_address = is_ipv4 && !pod.has_fargate_profile() && !self.uses_host_network(pod);
        needs_address && pod.node.is_some() && pod.is_pending() && pod.eni.is_none()
    }
}

impl InitialState {
    /// Returns whether a node group or Fargate profile has an IP address in `zone` for one more initial node.
    pub(crate) fn has_address_for_initial_node(&self, plan: &Plan, group: usize, zone: ZoneId) -> bool {
        self.node_addresses_left[subnet_index_in_zone(&plan.cluster, group, zone)] > 0
    }

    /// Counts the primary IP address of an initial node against its subnet.
    pub(crate) fn reserve_address_for_initial_node(&mut self, plan: &Plan, group: usize, zone: ZoneId) {
        let free = &mut self.node_addresses_left[subnet_index_in_zone(&plan.cluster, group, zone)];
        *free = free.saturating_sub(1);
    }

    /// Assigns IP addresses to the nodes and pods that exist at the start of the run. A pod that gets no address is put
    /// back into ContainerCreating.
    pub(crate) fn assign_initial_addresses(&mut self, model: &Model, subnets: &mut Interfaces) {
        self.ip_address_pools = vec![AddressPool::new(SimTime::ZERO); self.cluster.nodes.len()];
        let was_seen_running = self.pods_started_in_dump(model);

        let mut nodes: Vec<NodeId> = (0..self.cluster.node_count()).map(NodeId).collect();
        for &node in &nodes {
            let (subnet, _) = subnet_and_settings(model, &self.cluster, node);
            subnets.charge(subnet, 1);
        }
        let is_ipv4 = model.pods_use_vpc_ipv4();
        nodes.retain(|node| {
            is_ipv4 && self.cluster.nodes[node.index()].has_network() && !self.cluster.is_micro_vm(*node)
        });

        let mut remaining_pods = Vec::new();
        for &node in &nodes {
            let (subnet, settings) = subnet_and_settings(model, &self.cluster, node);
            let mut pods = self.cluster.nodes[node.index()].pods().to_vec();
            pods.retain(|pod| !self.cluster.uses_host_network(&self.cluster.pods[pod.index()]));
            pods.sort_by_key(|pod| !was_seen_running[pod.index()]);
            // With custom networking, pods take their addresses from separate subnets, which are not modeled.
            let is_unlimited = settings.custom_networking || is_subnet_size_assumed(model, subnet);
            let is_guaranteed = |pod: &PodId| is_unlimited || was_seen_running[pod.index()];
            let guaranteed = &pods[..pods.partition_point(is_guaranteed)];
            self.assign_guaranteed_addresses(node, guaranteed, &settings, |count| subnets.charge(subnet, count));
            pods.retain(|pod| self.cluster.pods[pod.index()].eni.is_none() && !was_seen_running[pod.index()]);
            remaining_pods.extend(pods.into_iter().map(|pod| (pod, node)));
        }
        // Warm pools take their addresses before the remaining pods do.
        for &node in &nodes {
            let (subnet, settings) = subnet_and_settings(model, &self.cluster, node);
            self.ip_address_pools[node.index()]
                .grow_to_targets(&settings, &mut |count| subnets.take_all(subnet, count));
        }
        remaining_pods.sort_unstable();
        for (pod, node) in remaining_pods {
            let (subnet, settings) = subnet_and_settings(model, &self.cluster, node);
            let pool = &mut self.ip_address_pools[node.index()];
            let eni = pool.assign(SimTime::ZERO, &settings);
            pool.grow_to_targets(&settings, &mut |count| subnets.take_all(subnet, count));
            match eni {
                Some(_) => self.cluster.pods[pod.index()].eni = eni,
                None => self.reset_to_container_creating(pod),
            }
        }
    }

    /// Gives a node the smallest address pool that holds `pods`, up to the limit of the node's ENIs. `charge` takes a
    /// number of addresses from the subnet, and succeeds even if the subnet is full.
    fn assign_guaranteed_addresses(
        &mut self,
        node: NodeId,
        pods: &[PodId],
        settings: &PoolSettings,
        mut charge: impl FnMut(u32),
    ) {
        if pods.is_empty() {
            return;
        }
        let count = pods.len() as u32;
        let minimal = PoolSettings { warm_ips: 0, minimum_ips: count, ..*settings };
        let (pool, enis) = AddressPool::settled(count, &minimal, |addresses| {
            charge(addresses);
            true
        });
        self.ip_address_pools[node.index()] = pool;
        for (pod, eni) in pods.iter().zip(enis) {
            self.cluster.pods[pod.index()].eni = Some(eni);
        }
    }

    /// Returns, for each pod, whether a cluster dump shows that the pod has started on its node. DaemonSet pods are
    /// assumed to have started on every node in the dump.
    fn pods_started_in_dump(&self, model: &Model) -> Vec<bool> {
        let mut observed: BTreeMap<(&str, usize), u32> = BTreeMap::new();
        if !model.objects.pods.is_empty() {
            let index = model.label_index();
            let started = model.objects.pods.iter().filter(|pod| !pod.is_starting);
            for key in started.filter_map(|pod| pod.node.as_deref().zip(index.find(&pod.workload))) {
                *observed.entry(key).or_default() += 1;
            }
        }
        let was_seen = |pod: &Pod| {
            let Some(node) = pod.node.and_then(|node| self.scheduler.index_in_cluster_dump(node)) else { return false };
            match observed.get_mut(&(model.objects.nodes[node].name.as_str(), pod.deployment.index())) {
                Some(left) if *left > 0 => {
                    *left -= 1;
                    true
                }
                _ => pod.is_daemon(),
            }
        };
        self.cluster.pods.iter().map(was_seen).collect()
    }

    /// Puts a pod that was Ready at the start of the run back into ContainerCreating. The pod stays bound to its node.
    pub(crate) fn reset_to_container_creating(&mut self, pod: PodId) {
        let workload = self.cluster.pods[pod.index()].deployment;
        self.cluster.pods[pod.index()].reset_to_container_creating();
        if self.cluster.pods[pod.index()].is_daemon() {
            let index = self.cluster.daemon_set_index(workload);
            self.cluster.daemon_sets[index].record_readiness_change(false);
        } else {
            let set = self.cluster.replica_set_of(pod);
            self.cluster.replica_sets[set.index()].record_readiness_change(false);
        }
    }
}

/// Returns the index of a node's subnet, and the settings of the node's address pool.
fn subnet_and_settings(model: &Model, cluster: &ClusterState, node: NodeId) -> (usize, PoolSettings) {
    let node = &cluster.nodes[node.index()];
    (subnet_index_in_zone(&model.cluster, node.group.index(), node.zone), address_pool_settings(model, node.offering))
}
