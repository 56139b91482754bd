//! What the cluster looks like to Karpenter, and the nodes that it has launched before a run begins.

use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::{Instance, Launch, Node, Ready};
use crate::engine::node_autoscaling::autoscaler::{Bin, Demand, absorb};
use crate::engine::node_autoscaling::karpenter::provisioner::{Candidate, Limited, NodeClaim, Pool, pack_within};
use crate::engine::scheduler::framework::Admits;
use crate::engine::scheduler::preemption::Amounts;
use crate::ids::{GroupId, NodeId, OfferingId, WorkloadId};
use crate::model::Model;
use crate::plan::{CapacityBuffer, NodeGroup, Offering, Plan, ZoneId, max_pods};

impl ClusterState {
    /// What is free on a new node of an offering beside its DaemonSets.
    pub(crate) fn room_on_new_node(&self, id: OfferingId, offering: &Offering, zone: ZoneId) -> Amounts {
        let signed = |amount: u64| i64::try_from(amount).unwrap_or(i64::MAX);
        let mut free = [
            signed(offering.allocatable.milli_cpu),
            signed(offering.allocatable.memory_mib),
            i64::from(offering.gpus),
            i64::from(offering.max_pods),
        ];
        for set in (0..self.daemon_sets.len()).map(|index| self.daemon_set_id(index)) {
            if self.placement.new_nodes_admit(set, id, zone).pods > 0 {
                free.iter_mut().zip(self.placement.needs_of(set)).for_each(|(free, need)| *free -= need);
            }
        }
        free
    }

    /// The NodePools that grow for pods, the one with the largest weight first. `is_had` says which offerings may be asked for somewhere.
    pub(crate) fn node_pools(&self, plan: &Model, is_had: impl Fn(OfferingId) -> bool) -> Vec<Pool> {
        let groups = plan.cluster.node_groups.iter().enumerate();
        let mut pools: Vec<(u32, Pool)> = groups
            .filter_map(|(index, group)| {
                let planned = group.pool.as_ref().filter(|_| plan.static_size(GroupId(index as u16)).is_none())?;
                let used = self.vcpu_of(plan, GroupId(index as u16));
                let vcpu_left = planned.cpu_limit.map_or(u64::MAX, |limit| limit.saturating_sub(used));
                let candidates = self.candidates(plan, index, group, &is_had);
                Some((planned.weight, Pool { group: GroupId(index as u16), vcpu_left, candidates }))
            })
            .collect();
        pools.sort_by_key(|(weight, _)| std::cmp::Reverse(*weight));
        pools.into_iter().map(|(_, pool)| pool).collect()
    }

    /// Virtual CPUs of a pool's nodes.
    fn vcpu_of(&self, plan: &Plan, group: GroupId) -> u64 {
        let first = plan.cluster.first_offering(group.index()).index();
        let offerings = &plan.cluster.node_groups[group.index()].offerings;
        let own = self.nodes.iter().filter(|node| node.group == group && node.instance() != Instance::Terminated);
        own.map(|node| offerings[node.offering.index() - first].vcpu()).sum()
    }

    /// What is left of a pool's limits on memory, GPUs and nodes. `sizes` is by offering.
    fn headroom(&self, plan: &Model, group: GroupId, sizes: &[Limited]) -> Limited {
        let Some(settings) = plan.pool_settings(group) else { return [u64::MAX; 3] };
        let mut left =
            [settings.memory_limit_mib, settings.gpu_limit, settings.node_limit].map(|limit| limit.unwrap_or(u64::MAX));
        for node in self.nodes.iter().filter(|node| node.group == group && node.instance() != Instance::Terminated) {
            left.iter_mut()
                .zip(sizes[node.offering.index()])
                .for_each(|(left, size)| *left = left.saturating_sub(size));
        }
        left
    }

    /// A node of a static pool, which may be any of its offerings in any of its zones.
    pub(crate) fn static_claim(&self, plan: &Plan, group: GroupId) -> NodeClaim {
        let candidates = self.candidates(plan, group.index(), &plan.cluster.node_groups[group.index()], &|_| true);
        NodeClaim { group, zone: None, candidates, used: [0; 4], pods: Vec::new() }
    }

    /// Launches the nodes that static pools lack before the run.
    fn fill_static_pools(&mut self, plan: &Model, joins: &impl Fn(usize, ZoneId) -> bool) {
        for (group, planned) in (0..).map(GroupId).zip(&plan.cluster.node_groups) {
            for number in self.groups[group.index()].has()..plan.static_size(group).unwrap_or(0) {
                let zone = planned.zones[number as usize % planned.zones.len()];
                let cheapest = self.static_claim(plan, group).candidates.first().copied();
                let Some(cheapest) = cheapest.filter(|_| joins(group.index(), zone)) else { break };
                self.groups[group.index()].launched(zone);
                self.runs_from_the_start(plan, Launch { group, offering: cheapest.offering, zone });
            }
        }
    }

    fn candidates(
        &self,
        plan: &Plan,
        index: usize,
        group: &NodeGroup,
        is_had: &impl Fn(OfferingId) -> bool,
    ) -> Vec<Candidate> {
        let first = plan.cluster.first_offering(index).0;
        let offerings = (first..).map(OfferingId).zip(&group.offerings).filter(|(id, _)| is_had(*id));
        let mut candidates: Vec<Candidate> = offerings
            .map(|(id, offering)| Candidate {
                offering: id,
                room: self.room_on_new_node(id, offering, group.zones[0]),
                vcpu: offering.vcpu(),
                price: self.karpenter.prices[id.index()],
            })
            .collect();
        candidates.sort_by(|a, b| a.price.total_cmp(&b.price));
        candidates
    }

    /// The nodes that would take pods without room. `is_had` says which offerings may be asked for in a zone.
    pub(crate) fn pack(
        &self,
        demands: &[Demand],
        pools: &mut [Pool],
        plan: &Model,
        is_had: impl Fn(OfferingId, ZoneId) -> bool,
    ) -> Vec<NodeClaim> {
        let sizes: Vec<Limited> = plan.cluster.offerings().map(|(_, offering)| limited_size(offering)).collect();
        let mut headroom: Vec<Limited> = pools.iter().map(|pool| self.headroom(plan, pool.group, &sizes)).collect();
        let size_of = |offering: OfferingId| sizes[offering.index()];
        pack_within(demands, pools, &mut headroom, size_of, |demand, candidate| {
            let zones = &plan.cluster.node_groups[plan.cluster.group_of(candidate.offering)].zones;
            let of_demand = |zone: &&ZoneId| demand.zone.is_none_or(|asked| asked == **zone);
            let mut zones = zones.iter().filter(of_demand).filter(|zone| is_had(candidate.offering, **zone));
            let Some(zone) = zones.next() else { return 0 };
            self.placement.new_nodes_admit(demand.workload, candidate.offering, *zone).per_node
        })
    }

    /// Pods without room by the zones that they are bound to: by their volumes, their labels, or since they spread or have
    /// affinities. Pods that could go to no zone now are left out.
    pub(crate) fn by_zone(
        &self,
        demands: Vec<Demand>,
        plan: &Plan,
        is_had: impl Fn(OfferingId, ZoneId) -> bool,
    ) -> Vec<Demand> {
        let zones = || (0..plan.cluster.zones.len() as u8).map(ZoneId);
        let offered = |zone: ZoneId| {
            let groups = (0..).zip(&plan.cluster.node_groups);
            let pools = groups.filter(move |(_, group)| group.pool.is_some() && group.zones.contains(&zone));
            let is_had = &is_had;
            pools
                .flat_map(|(index, _)| plan.cluster.offering_ids(index))
                .filter(move |offering| is_had(*offering, zone))
        };
        let any: Vec<bool> = zones().map(|zone| offered(zone).next().is_some()).collect();
        let part = |demand: Demand| {
            if demand.zone.is_some() {
                return vec![demand];
            }
            let takes = |offering, zone| self.placement.is_possible_on_new(demand.workload, offering, zone);
            let is_open = |zone| offered(zone).any(|offering| takes(offering, zone));
            let open: Vec<bool> = zones().map(is_open).collect();
            let in_zone = |(zone, pods)| Demand { zone: Some(zone), pods, ..demand };
            match self.placement.by_zone(demand.workload, demand.pods, &open) {
                Some(counts) => zones().zip(counts).filter(|(_, pods)| *pods > 0).map(in_zone).collect(),
                None if open == any => vec![demand],
                // Any of these zones will do: one is enough, so that the pods share their nodes.
                None => zones()
                    .zip(open)
                    .find(|(_, open)| *open)
                    .map(|(zone, _)| in_zone((zone, demand.pods)))
                    .into_iter()
                    .collect(),
            }
        };
        demands.into_iter().flat_map(part).collect()
    }

    /// Takes from the demands what there is room for on nodes that are there, or that Karpenter has on their way, but for
    /// some. Demands with a zone have it from [`ClusterState::by_zone`], which has seen to their spread. Tells which nodes
    /// have room for the demands of capacity buffers, which are those from the index `spare` on.
    pub(crate) fn absorb_by_nodes(
        &self,
        demands: &mut [Demand],
        spare: usize,
        except: &[NodeId],
        plan: &Plan,
    ) -> Vec<NodeId> {
        let mut spare_on = Vec::new();
        let lacking = |demands: &[Demand]| demands[spare..].iter().map(|demand| demand.pods).sum::<u32>();
        for (id, node) in (0..).map(NodeId).zip(&self.nodes) {
            if !self.placement.is_open(id) && !self.is_on_its_way(plan, node) || except.contains(&id) {
                continue;
            }
            let before = lacking(demands);
            let free = match node.ready() {
                Some(_) => self.placement.free_on(id),
                None => self.room_on_new_node(node.offering, plan.cluster.offering(node.offering), node.zone),
            };
            absorb(demands, &mut [Bin { group: node.group, free }], |_, demand| {
                let admits = self.placement.node_admits(demand.workload, id);
                match demand.zone {
                    Some(zone) if zone != node.zone => Admits::NONE,
                    Some(_) => Admits { pods: admits.per_node, ..admits },
                    None => admits,
                }
            });
            if lacking(demands) < before {
                spare_on.push(id);
            }
        }
        spare_on
    }

    /// The capacity buffers follow the pods that their workloads are to have.
    pub(crate) fn size_buffers(&mut self, plan: &Plan) {
        let buffers = plan.capacity_buffers.iter();
        let size = |buffer: &CapacityBuffer| match self.fargate.profile_of(WorkloadId(buffer.deployment as u32)) {
            Some(_) => 0,
            None => {
                buffer.pods(self.deployments[buffer.deployment].wanted(), plan.deployments[buffer.deployment].requests)
            }
        };
        self.karpenter.buffers = buffers.map(size).collect();
    }

    /// The pods for which capacity buffers are to have room, as if they had none.
    pub(crate) fn spare_demands(&self, plan: &Plan) -> Vec<Demand> {
        let buffers = plan.capacity_buffers.iter().zip(&self.karpenter.buffers).filter(|(_, pods)| **pods > 0);
        let demand = |(buffer, pods): (&CapacityBuffer, &u32)| {
            let workload = WorkloadId(buffer.deployment as u32);
            Demand { workload, zone: None, pods: *pods, needs: self.placement.needs_of(workload) }
        };
        buffers.map(demand).collect()
    }

    /// What capacity buffers would lack without some nodes.
    pub(crate) fn spare_without(
        &self,
        nodes: &[NodeId],
        plan: &Plan,
        is_had: impl Fn(OfferingId, ZoneId) -> bool,
    ) -> Vec<Demand> {
        let mut demands = self.spare_demands(plan);
        if !demands.is_empty() {
            demands = self.by_zone(demands, plan, is_had);
            self.absorb_by_nodes(&mut demands, 0, nodes, plan);
            demands.retain(|demand| demand.pods > 0);
        }
        demands
    }

    /// Whether Karpenter has launched a node that takes no pods yet.
    fn is_on_its_way(&self, plan: &Plan, node: &Node) -> bool {
        let is_of_pool = || plan.cluster.node_groups.get(node.group.index()).is_some_and(|group| group.pool.is_some());
        // A Ready node keeps its first taint for some seconds.
        let will_open = !node.has_been_ready() || node.ready() == Some(Ready::True) && node.is_tainted();
        let is_new = will_open && !node.takes_no_pods();
        is_new && node.instance() != Instance::Terminated && node.instance() != Instance::Dark && is_of_pool()
    }

    /// Before the run begins Karpenter has launched nodes for what the capacity buffers lack.
    pub(crate) fn buffers_fill_at_start(&mut self, plan: &Model, joins: &impl Fn(usize, ZoneId) -> bool) {
        self.size_buffers(plan);
        self.pools_hold_at_start(plan, self.spare_demands(plan), joins);
        self.karpenter.spare_on = self.absorb_by_nodes(&mut self.spare_demands(plan), 0, &[], plan);
    }

    /// Launches the nodes that Karpenter would have launched for these pods before the run.
    pub(crate) fn pools_hold_at_start(
        &mut self,
        plan: &Model,
        demands: Vec<Demand>,
        joins: &impl Fn(usize, ZoneId) -> bool,
    ) {
        self.fill_static_pools(plan, joins);
        let has_pools = plan.cluster.node_groups.iter().any(|group| group.pool.is_some());
        if !has_pools || demands.is_empty() {
            return;
        }
        let is_had = |offering, zone| joins(plan.cluster.group_of(offering), zone);
        let mut demands = self.by_zone(demands, plan, is_had);
        self.absorb_by_nodes(&mut demands, 0, &[], plan);
        let mut pools = self.node_pools(plan, |_| true);
        for claim in self.pack(&demands, &mut pools, plan, is_had) {
            let group = claim.group.index();
            let zones = &plan.cluster.node_groups[group].zones;
            let zone = claim.zone.unwrap_or(zones[self.groups[group].has() as usize % zones.len()]);
            let Some(candidate) = claim.candidates.first().filter(|_| joins(group, zone)) else { continue };
            self.groups[group].launched(zone);
            self.runs_from_the_start(plan, Launch { group: claim.group, offering: candidate.offering, zone });
        }
    }
}

/// What a node counts towards the limits of its pool. These bound its capacity, so the memory that the EKS AMIs reserve is
/// added back: 255 MiB, 11 MiB for each pod, and 100 MiB for evictions.
fn limited_size(offering: &Offering) -> Limited {
    let pods = max_pods(offering.max_enis, offering.ipv4_per_eni, 0, false, false);
    [offering.allocatable.memory_mib + 355 + 11 * u64::from(pods), u64::from(offering.gpus), 1]
}
