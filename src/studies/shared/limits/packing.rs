//! Estimates the nodes that a number of replicas need, fast enough to repeat for 5,000 nodes.
//!
//! Pods fill the existing nodes first, then new nodes of groups, then NodePools, largest pods first. Equal nodes are
//! kept as one entry with a count. A NodePool gets the cheapest instance type for the sum of its pods. Topology spread
//! and affinity to other workloads are left to the simulation. `size` places pods one by one with the scheduler's filters,
//! which is too slow for the hundreds of growth factors that are tried here.

use crate::studies::shared::pod_limit::usable_pod_slots;
use scenarios::audience::is_application;
use scenarios::growth::{GrowingWorkloads, WorkloadGrowth, serves_daemon_set};
use sim_eks::Model;
use sim_eks::plan::{NodeGroup, Offering};
use sim_eks::preflight::{AddressPool, Capacity, PoolSettings};
use sim_eks::spec::Spec;
use sim_kernel::CompactSort;
use std::cmp::Reverse;

/// Millicores, MiB, GPUs and pods.
type Amounts = [i64; 4];

/// The part of a NodePool's CPU limit that pods can request. The rest goes to DaemonSets, reservations and gaps. It
/// only decides when pods spill into the next NodePool, and is an assumption.
const REQUESTED_SHARE_OF_LIMIT: f64 = 0.85;

pub(super) struct Packer {
    capacity: Capacity,
    /// The workloads that run on instances, in the order in which they are placed.
    order: Vec<usize>,
    /// The workloads that need a node for each pod, and get more pods as the cluster grows.
    growing_alone: Vec<usize>,
    /// The most nodes that each group can have; `None` for a NodePool that launches nodes as needed.
    pub max_nodes: Vec<Option<u32>>,
    /// For each group, the groups that run the same applications, itself included. They fill and grow together.
    pub pools: Vec<Vec<usize>>,
}

/// What one node takes of the VPC.
pub(super) struct NodeNetwork {
    pub addresses: u32,
    pub interfaces: u32,
    /// Its Network Address Usage: one for each address or prefix, and for each further interface.
    pub address_usage: u32,
}

/// The nodes and pods of one node group or NodePool.
#[derive(Clone, Debug, Default)]
pub(super) struct GroupLoad {
    /// The nodes in each of the group's zones. Their sum may exceed the group's maximum.
    pub nodes_by_zone: Vec<u32>,
    /// The index of the instance type in the group's offerings.
    pub offering: usize,
    /// The total requests of the pods, without those of DaemonSets.
    pub requests: Amounts,
    largest_pod: Amounts,
    /// The most pods of one workload that need a node each.
    lone_pods: u32,
    /// Likewise of a workload that grows. The pod of any other one leaves the rest of its node free.
    growing_lone_pods: u32,
    /// The mean number of pods on a node of the group's pool. The scheduler spreads them.
    pods_per_node: u32,
}

/// Nodes of one kind that have the same free resources.
#[derive(Clone, Copy)]
struct EqualNodes {
    /// The index in [`Capacity::nodes`].
    kind: usize,
    count: u32,
    free: Amounts,
}

/// The state of one packing.
struct Attempt<'p> {
    packer: &'p Packer,
    model: &'p Model,
    nodes: Vec<EqualNodes>,
    nodes_by_kind: Vec<u32>,
    groups: Vec<GroupLoad>,
}

fn pods_per_node(free: Amounts, needs: Amounts, is_alone: bool) -> u32 {
    let fitting = (0..4).filter(|at| needs[*at] > 0).map(|at| free[at].max(0) / needs[at]).min().unwrap_or(0);
    fitting.min(if is_alone { 1 } else { i64::from(u32::MAX) }) as u32
}

impl GroupLoad {
    pub fn nodes(&self) -> u32 {
        self.nodes_by_zone.iter().sum()
    }

    pub fn network_of_node(&self, model: &Model, group: &NodeGroup) -> NodeNetwork {
        if !model.pods_use_vpc_ipv4() {
            return NodeNetwork { addresses: 1, interfaces: 1, address_usage: 1 };
        }
        let settings = PoolSettings::of(&group.offerings[self.offering], &model.parameters.vpc_cni);
        let pods = self.pods_per_node + model.cluster.daemon_sets.iter().filter(|set| !set.host_network).count() as u32;
        let mut addresses = 1;
        let (pool, _) = AddressPool::settled(pods.min(settings.max_addresses()), &settings, |count| {
            addresses += if settings.custom_networking { 0 } else { count };
            true
        });
        let interfaces = pool.enis().max(1);
        NodeNetwork { addresses, interfaces, address_usage: pool.total() / settings.block() + 2 * interfaces - 1 }
    }
}

impl Packer {
    pub fn of(model: &Model) -> Packer {
        let (capacity, spec) = (Capacity::of(model), Spec::of(model));
        let is_on_instances = |index: &usize| {
            model.cluster.fargate_profile_of(&model.deployments[*index]).is_none() && !serves_daemon_set(model, *index)
        };
        let mut order: Vec<usize> = (0..capacity.pods.len()).filter(is_on_instances).collect();
        order.compact_sort_by_key(|index| {
            let pods = &capacity.pods[*index];
            (pods.fits.len(), !pods.is_alone, Reverse(pods.needs[0] * 4 + pods.needs[1]))
        });
        let max_nodes = model.cluster.node_groups.iter().map(|group| match () {
            () if spec.is_dynamic_node_pool(group) => None,
            () if spec.is_scaled_by_cluster_autoscaler(group) => {
                Some(group.desired.max(*spec.autoscaled_sizes(group).end()))
            }
            () => Some(group.desired),
        });
        let max_nodes: Vec<Option<u32>> = max_nodes.collect();
        // A pod that its volume holds in one zone does not set that zone's group apart.
        let mut applications = vec![Vec::new(); max_nodes.len()];
        for &index in order.iter().filter(|it| is_application(model, **it) && !spec.workload(**it).has_zonal_volume()) {
            capacity.pods[index].fits.iter().for_each(|kind| applications[capacity.nodes[*kind].group].push(index));
        }
        applications.iter_mut().for_each(Vec::dedup);
        let is_shared = |group: usize| max_nodes[group] > Some(0) && !applications[group].is_empty();
        let are_alike =
            |a: usize, b: usize| a == b || is_shared(a) && is_shared(b) && applications[a] == applications[b];
        let pools = (0..max_nodes.len()).map(|a| (0..max_nodes.len()).filter(|b| are_alike(a, *b)).collect()).collect();
        let mut growing_alone = Vec::from_iter(order.iter().copied().filter(|index| capacity.pods[*index].is_alone));
        if !growing_alone.is_empty() {
            let growing = GrowingWorkloads::as_configured(model);
            growing_alone.retain(|it| {
                matches!(growing.kinds()[*it], WorkloadGrowth::Replicas | WorkloadGrowth::Autoscaled { .. })
            });
        }
        Packer { max_nodes, pools, capacity, order, growing_alone }
    }

    /// Returns the largest fraction of a resource that the pods of a pool request of its most nodes.
    pub fn requested_share(&self, pool: &[usize], loads: &[GroupLoad]) -> f64 {
        let sum = |of_group: &dyn Fn(usize) -> f64| pool.iter().map(|group| of_group(*group)).sum::<f64>();
        let nodes = |group: usize| f64::from(self.max_nodes[group].unwrap_or(0).max(1));
        let share = |at: usize| {
            sum(&|group| loads[group].requests[at] as f64)
                / sum(&|group| self.free_in(group)[at] as f64 * nodes(group)).max(1.0)
        };
        (0..4).map(share).fold(sum(&|group| loads[group].growing_lone_pods.into()) / sum(&nodes), f64::max)
    }

    fn free_in(&self, group: usize) -> Amounts {
        self.capacity.nodes.iter().find(|kind| kind.group == group).map_or([0; 4], |kind| kind.free)
    }

    /// Returns the load of each node group and NodePool. Pods that fit no kind of node are left out.
    pub fn pack(&self, model: &Model, replicas: &[u32]) -> Vec<GroupLoad> {
        let (kinds, groups) = (&self.capacity.nodes, &model.cluster.node_groups);
        let mut attempt = Attempt {
            packer: self,
            model,
            nodes: Vec::new(),
            nodes_by_kind: vec![0; kinds.len()],
            groups: vec![GroupLoad::default(); groups.len()],
        };
        for index in (0..groups.len()).filter(|index| self.max_nodes[*index].is_some()) {
            attempt.add_nodes(
                &Vec::from_iter((0..kinds.len()).filter(|at| kinds[*at].group == index)),
                groups[index].desired,
            );
        }
        for &workload in self.order.iter().filter(|workload| replicas[**workload] > 0) {
            attempt.place(workload, replicas[workload]);
        }
        for (kind, count) in kinds.iter().zip(attempt.nodes_by_kind) {
            attempt.groups[kind.group].nodes_by_zone.push(count);
        }
        for (index, load) in attempt.groups.iter_mut().enumerate().filter(|(index, _)| self.max_nodes[*index].is_none())
        {
            self.choose_instances(model, index, load);
        }
        let mut loads = attempt.groups;
        for (index, pool) in self.pools.iter().enumerate() {
            let pods: i64 = pool.iter().map(|group| loads[*group].requests[3]).sum();
            let nodes: u32 = pool.iter().map(|group| loads[*group].nodes()).sum();
            loads[index].pods_per_node = (pods as u32).div_ceil(nodes.max(1));
        }
        loads
    }

    /// Gives a NodePool the cheapest nodes of one instance type that hold its pods.
    fn choose_instances(&self, model: &Model, group: usize, load: &mut GroupLoad) {
        let offerings = &model.cluster.node_groups[group].offerings;
        let allocatable = |it: &Offering| -> Amounts {
            [it.allocatable.milli_cpu as i64, it.allocatable.memory_mib as i64, it.gpus.into(), it.max_pods.into()]
        };
        let largest = offerings.iter().map(allocatable).fold([0; 4], |a, b| std::array::from_fn(|at| a[at].max(b[at])));
        let daemons: Amounts = std::array::from_fn(|at| (largest[at] - self.free_in(group)[at]).max(0));
        let cost_and_nodes = |(index, offering): (usize, &Offering)| {
            let mut free: Amounts = std::array::from_fn(|at| allocatable(offering)[at] - daemons[at]);
            free[3] -= i64::from(offering.max_pods - usable_pod_slots(model, offering));
            // On average, half of a pod's requests stay unused on each node.
            let usable =
                |at: usize| (free[at] as f64 - (load.requests[at] / load.requests[3].max(1) / 2) as f64).max(1.0);
            let nodes =
                (0..4).map(|at| (load.requests[at] as f64 / usable(at)).ceil() as u32).fold(load.lone_pods, u32::max);
            let fits = (0..4).all(|at| load.largest_pod[at] <= free[at]);
            fits.then(|| (f64::from(nodes) * model.price_of(offering).max(1e-6 * offering.vcpu() as f64), nodes, index))
        };
        let cheapest = offerings
            .iter()
            .enumerate()
            .filter_map(cost_and_nodes)
            .min_by(|a, b| a.0.total_cmp(&b.0).then(a.1.cmp(&b.1)));
        let (_, nodes, offering) = cheapest.unwrap_or_default();
        let zones = load.nodes_by_zone.len() as u32;
        load.offering = offering;
        load.nodes_by_zone = (0..zones).map(|zone| (nodes + zones - 1 - zone) / zones).collect();
    }
}

impl Attempt<'_> {
    /// Adds nodes to the kinds that have the fewest.
    fn add_nodes(&mut self, kinds: &[usize], count: u32) {
        let mut kinds = kinds.to_vec();
        kinds.compact_sort_by_key(|kind| self.nodes_by_kind[*kind]);
        let zones = kinds.len() as u32;
        for (position, kind) in (0..).zip(kinds) {
            let count = count / zones + u32::from(position < count % zones);
            self.nodes_by_kind[kind] += count;
            self.nodes.extend((count > 0).then(|| EqualNodes {
                kind,
                count,
                free: self.packer.capacity.nodes[kind].free,
            }));
        }
    }

    fn place(&mut self, workload: usize, pods: u32) {
        let (packer, groups) = (self.packer, &self.model.cluster.node_groups);
        let (kinds, pod) = (&packer.capacity.nodes, &packer.capacity.pods[workload]);
        let pods_before: Vec<i64> = self.groups.iter().map(|load| load.requests[3]).collect();
        let mut left = self.fill(workload, pods, 0);
        let mut choices: Vec<usize> = pod.fits.iter().map(|kind| packer.pools[kinds[*kind].group][0]).collect();
        choices.compact_sort();
        choices.dedup();
        // The last choice takes all that is left, beyond its limit. That is the group to enlarge.
        choices.compact_sort_by_key(|group| {
            let weight = groups[*group].pool.as_ref().map(|pool| Reverse(pool.weight));
            (packer.max_nodes[*group].is_none(), weight, packer.max_nodes[*group])
        });
        for &group in &choices {
            let is_last = choices.last() == Some(&group);
            if packer.max_nodes[group].is_none() {
                let limit = groups[group].pool.as_ref().and_then(|pool| pool.cpu_limit).filter(|_| !is_last);
                let room =
                    |vcpus: u64| vcpus as f64 * 1e3 * REQUESTED_SHARE_OF_LIMIT - self.groups[group].requests[0] as f64;
                let taken = limit.map_or(left, |vcpus| left.min((room(vcpus) / pod.needs[0].max(1) as f64) as u32));
                self.record(group, workload, taken);
                left -= taken;
                continue;
            }
            left = self.grow_pool(&packer.pools[group], workload, left, true);
            if is_last {
                self.grow_pool(&packer.pools[group], workload, left, false);
            }
        }
        self.nodes.retain(|nodes| nodes.count > 0 && nodes.free[3] > 0);
        // The pods of one workload may have been placed in several batches.
        for (load, before) in self.groups.iter_mut().zip(pods_before).filter(|_| pod.is_alone) {
            load.lone_pods = load.lone_pods.max((load.requests[3] - before) as u32);
            if packer.growing_alone.contains(&workload) {
                load.growing_lone_pods = load.growing_lone_pods.max((load.requests[3] - before) as u32);
            }
        }
    }

    /// Adds nodes evenly to the groups of a pool until `pods` fit, and returns how many do not.
    fn grow_pool(&mut self, pool: &[usize], workload: usize, mut pods: u32, keeps_maximum: bool) -> u32 {
        let (kinds, pod) = (&self.packer.capacity.nodes, &self.packer.capacity.pods[workload]);
        while pods > 0 {
            let (before, mut open) = (pods, Vec::new());
            for &group in pool {
                let zones: Vec<usize> = pod.fits.iter().copied().filter(|kind| kinds[*kind].group == group).collect();
                let present: u32 =
                    (0..kinds.len()).filter(|at| kinds[*at].group == group).map(|at| self.nodes_by_kind[at]).sum();
                let max = self.packer.max_nodes[group].filter(|_| keeps_maximum).unwrap_or(u32::MAX);
                open.extend((!zones.is_empty() && present < max).then(|| (present, max - present, zones)));
            }
            open.compact_sort();
            let share = pods.div_ceil(open.len().max(1) as u32);
            for (_, room, zones) in open {
                let (each, first_new) =
                    (pods_per_node(kinds[zones[0]].free, pod.needs, pod.is_alone), self.nodes.len());
                self.add_nodes(&zones, share.min(pods).div_ceil(each.max(1)).min(room));
                pods = self.fill(workload, pods, first_new);
            }
            if pods == before {
                break;
            }
        }
        pods
    }

    /// Places pods on the nodes from the entry `first` on, and returns how many are left.
    fn fill(&mut self, workload: usize, mut pods: u32, first: usize) -> u32 {
        let (kinds, pod) = (&self.packer.capacity.nodes, &self.packer.capacity.pods[workload]);
        for index in first..self.nodes.len() {
            let EqualNodes { kind, count, free } = self.nodes[index];
            let each = pods_per_node(free, pod.needs, pod.is_alone);
            if each == 0 || pod.fits.binary_search(&kind).is_err() {
                continue;
            }
            let placed = pods.min(each.saturating_mul(count));
            for (count, pods) in [(placed / each, each), (u32::from(placed % each > 0), placed % each)] {
                let free = std::array::from_fn(|at| free[at] - pod.needs[at] * i64::from(pods));
                self.nodes[index].count -= count;
                self.nodes.extend((count > 0).then_some(EqualNodes { kind, count, free }));
            }
            self.record(kinds[kind].group, workload, placed);
            pods -= placed;
            if pods == 0 {
                break;
            }
        }
        pods
    }

    fn record(&mut self, group: usize, workload: usize, pods: u32) {
        let (load, pod) = (&mut self.groups[group], &self.packer.capacity.pods[workload]);
        for at in (0..4).filter(|_| pods > 0) {
            load.requests[at] = load.requests[at].saturating_add(pod.needs[at].saturating_mul(pods.into()));
            load.largest_pod[at] = load.largest_pod[at].max(pod.needs[at]);
        }
    }
}
