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
    /// Returns the free resources of a new node of an offering, after its DaemonSet pods.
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

    /// Returns the dynamic NodePools by descending weight, with the offerings that `is_available` accepts.
    pub(crate) fn node_pools(&self, model: &Model, is_available: impl Fn(OfferingId) -> bool) -> Vec<Pool> {
        let groups = model.cluster.node_groups.iter().enumerate();
        let mut pools: Vec<(u32, Pool)> = groups
            .filter_map(|(index, group)| {
                let config = group.pool.as_ref().filter(|_| model.static_size(GroupId(index as u16)).is_none())?;
                let used = self.vcpu_of(model, GroupId(index as u16));
                let vcpu_left = config.cpu_limit.map_or(u64::MAX, |limit| limit.saturating_sub(used));
                let candidates = self.candidates(model, index, group, &is_available);
                Some((config.weight, Pool { group: GroupId(index as u16), vcpu_left, candidates }))
            })
            .collect();
        pools.sort_by_key(|(weight, _)| std::cmp::Reverse(*weight));
        pools.into_iter().map(|(_, pool)| pool).collect()
    }

    /// Returns the total vCPUs of a NodePool's nodes.
    fn vcpu_of(&self, model: &Plan, group: GroupId) -> u64 {
        let first = model.cluster.first_offering(group.index()).index();
        let offerings = &model.cluster.node_groups[group.index()].offerings;
        let nodes = self.nodes.iter().filter(|node| node.group == group && node.instance() != Instance::Terminated);
        nodes.map(|node| offerings[node.offering.index() - first].vcpu()).sum()
    }

    /// Returns the remainder of a NodePool's limits on memory, GPUs and nodes. `sizes` is indexed by offering.
    fn headroom(&self, model: &Model, group: GroupId, sizes: &[Limited]) -> Limited {
        let Some(settings) = model.pool_settings(group) else { return [u64::MAX; 3] };
        let mut left =
            [settings.memory_limit_mib, settings.gpu_limit, settings.node_limit].map(|limit| limit.unwrap_or(u64::MAX));
        for node in self.nodes.iter().filter(|node| node.group == group && node.instance() != Instance::Terminated) {
            left.iter_mut()
                .zip(sizes[node.offering.index()])
                .for_each(|(left, size)| *left = left.saturating_sub(size));
        }
        left
    }

    /// Returns a NodeClaim for a static NodePool, which allows any of its offerings and zones.
    pub(crate) fn static_claim(&self, model: &Plan, group: GroupId) -> NodeClaim {
        let candidates = self.candidates(model, group.index(), &model.cluster.node_groups[group.index()], &|_| true);
        NodeClaim { group, zone: None, candidates, used: [0; 4], pods: Vec::new() }
    }

    /// Adds the nodes that static NodePools lack before the run.
    fn fill_static_pools(&mut self, model: &Model, joins: &impl Fn(usize, ZoneId) -> bool) {
        for (group, config) in (0..).map(GroupId).zip(&model.cluster.node_groups) {
            for number in self.groups[group.index()].has()..model.static_size(group).unwrap_or(0) {
                let zone = config.zones[number as usize % config.zones.len()];
                let cheapest = self.static_claim(model, group).candidates.first().copied();
                let Some(cheapest) = cheapest.filter(|_| joins(group.index(), zone)) else { break };
                self.groups[group.index()].launched(zone);
                self.runs_from_the_start(model, Launch { group, offering: cheapest.offering, zone });
            }
        }
    }

    fn candidates(
        &self,
        model: &Plan,
        index: usize,
        group: &NodeGroup,
        is_available: &impl Fn(OfferingId) -> bool,
    ) -> Vec<Candidate> {
        let first = model.cluster.first_offering(index).0;
        let offerings = (first..).map(OfferingId).zip(&group.offerings).filter(|(id, _)| is_available(*id));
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

    /// Packs the demands onto new NodeClaims. `is_available` says whether an offering may be launched in a zone.
    pub(crate) fn pack(
        &self,
        demands: &[Demand],
        pools: &mut [Pool],
        model: &Model,
        is_available: impl Fn(OfferingId, ZoneId) -> bool,
    ) -> Vec<NodeClaim> {
        let sizes: Vec<Limited> = model.cluster.offerings().map(|(_, offering)| limited_size(offering)).collect();
        let mut headroom: Vec<Limited> = pools.iter().map(|pool| self.headroom(model, pool.group, &sizes)).collect();
        let size_of = |offering: OfferingId| sizes[offering.index()];
        pack_within(demands, pools, &mut headroom, size_of, |demand, candidate| {
            let zones = &model.cluster.node_groups[model.cluster.group_of(candidate.offering)].zones;
            let is_allowed = |zone: &&ZoneId| demand.zone.is_none_or(|required| required == **zone);
            let mut zones = zones.iter().filter(is_allowed).filter(|zone| is_available(candidate.offering, **zone));
            let Some(zone) = zones.next() else { return 0 };
            self.placement.new_nodes_admit(demand.workload, candidate.offering, *zone).per_node
        })
    }

    /// Splits the demands by the zones that their volumes, node selectors, topology spread or affinities require. Drops
    /// the pods that fit no zone at present.
    pub(crate) fn by_zone(
        &self,
        demands: Vec<Demand>,
        model: &Plan,
        is_available: impl Fn(OfferingId, ZoneId) -> bool,
    ) -> Vec<Demand> {
        let zones = || (0..model.cluster.zones.len() as u8).map(ZoneId);
        let offered = |zone: ZoneId| {
            let groups = (0..).zip(&model.cluster.node_groups);
            let pools = groups.filter(move |(_, group)| group.pool.is_some() && group.zones.contains(&zone));
            let is_available = &is_available;
            pools
                .flat_map(|(index, _)| model.cluster.offering_ids(index))
                .filter(move |offering| is_available(*offering, zone))
        };
        let has_offering: Vec<bool> = zones().map(|zone| offered(zone).next().is_some()).collect();
        let split = |demand: Demand| {
            if demand.zone.is_some() {
                return vec![demand];
            }
            let fits = |offering, zone| self.placement.is_possible_on_new(demand.workload, offering, zone);
            let is_open = |zone| offered(zone).any(|offering| fits(offering, zone));
            let open: Vec<bool> = zones().map(is_open).collect();
            let in_zone = |(zone, pods)| Demand { zone: Some(zone), pods, ..demand };
            match self.placement.by_zone(demand.workload, demand.pods, &open) {
                Some(counts) => zones().zip(counts).filter(|(_, pods)| *pods > 0).map(in_zone).collect(),
                None if open == has_offering => vec![demand],
                // Any of these zones would do. Choosing one lets the pods share nodes.
                None => zones()
                    .zip(open)
                    .find(|(_, open)| *open)
                    .map(|(zone, _)| in_zone((zone, demand.pods)))
                    .into_iter()
                    .collect(),
            }
        };
        demands.into_iter().flat_map(split).collect()
    }

    /// Reduces the demands by the pods that fit on existing or in-flight nodes other than `except`. The zones from
    /// [`ClusterView::assign_zones`] already satisfy topology spread.
    ///
    /// The demands from index `first_buffer` on belong to capacity buffers. Returns the nodes that hold their
    /// placeholder pods.
    pub(crate) fn absorb_by_nodes(
        &self,
        demands: &mut [Demand],
        first_buffer: usize,
        except: &[NodeId],
        model: &Plan,
    ) -> Vec<NodeId> {
        let mut buffer_nodes = Vec::new();
        let unplaced = |demands: &[Demand]| demands[first_buffer..].iter().map(|demand| demand.pods).sum::<u32>();
        for (id, node) in (0..).map(NodeId).zip(&self.nodes) {
            if !self.placement.is_open(id) && !self.is_on_its_way(model, node) || except.contains(&id) {
                continue;
            }
            let before = unplaced(demands);
            let free = match node.ready() {
                Some(_) => self.placement.free_on(id),
                None => self.room_on_new_node(node.offering, model.cluster.offering(node.offering), node.zone),
            };
            absorb(demands, &mut [Bin { group: node.group, free }], |_, demand| {
                let admits = self.placement.node_admits(demand.workload, id);
                match demand.zone {
                    Some(zone) if zone != node.zone => Admits::NONE,
                    Some(_) => Admits { pods: admits.per_node, ..admits },
                    None => admits,
                }
            });
            if unplaced(demands) < before {
                buffer_nodes.push(id);
            }
        }
        buffer_nodes
    }

    /// Resizes the capacity buffers to follow the desired replicas of their workloads.
    pub(crate) fn size_buffers(&mut self, model: &Plan) {
        let buffers = model.capacity_buffers.iter();
        let size = |buffer: &CapacityBuffer| match self.fargate.profile_of(WorkloadId(buffer.deployment as u32)) {
            Some(_) => 0,
            None => {
                buffer.pods(self.deployments[buffer.deployment].wanted(), model.deployments[buffer.deployment].requests)
            }
        };
        self.karpenter.buffers = buffers.map(size).collect();
    }

    /// Returns the demands of all placeholder pods of the capacity buffers.
    pub(crate) fn spare_demands(&self, model: &Plan) -> Vec<Demand> {
        let buffers = model.capacity_buffers.iter().zip(&self.karpenter.buffers).filter(|(_, pods)| **pods > 0);
        let demand = |(buffer, pods): (&CapacityBuffer, &u32)| {
            let workload = WorkloadId(buffer.deployment as u32);
            Demand { workload, zone: None, pods: *pods, needs: self.placement.needs_of(workload) }
        };
        buffers.map(demand).collect()
    }

    /// Returns the placeholder pods that would not fit if `nodes` were removed.
    pub(crate) fn spare_without(
        &self,
        nodes: &[NodeId],
        model: &Plan,
        is_available: impl Fn(OfferingId, ZoneId) -> bool,
    ) -> Vec<Demand> {
        let mut demands = self.spare_demands(model);
        if !demands.is_empty() {
            demands = self.by_zone(demands, model, is_available);
            self.absorb_by_nodes(&mut demands, 0, nodes, model);
            demands.retain(|demand| demand.pods > 0);
        }
        demands
    }

    /// Returns whether Karpenter has launched a node that is not schedulable yet.
    fn is_on_its_way(&self, model: &Plan, node: &Node) -> bool {
        let is_in_node_pool =
            || model.cluster.node_groups.get(node.group.index()).is_some_and(|group| group.pool.is_some());
        // A Ready node keeps its startup taint for a few seconds.
        let is_starting = !node.has_been_ready() || node.ready() == Some(Ready::True) && node.is_tainted();
        let is_new = is_starting && !node.takes_no_pods();
        is_new && node.instance() != Instance::Terminated && node.instance() != Instance::Dark && is_in_node_pool()
    }

    /// Adds the nodes that the capacity buffers need before the run.
    pub(crate) fn buffers_fill_at_start(&mut self, model: &Model, joins: &impl Fn(usize, ZoneId) -> bool) {
        self.size_buffers(model);
        self.pools_hold_at_start(model, self.spare_demands(model), joins);
        self.karpenter.spare_on = self.absorb_by_nodes(&mut self.spare_demands(model), 0, &[], model);
    }

    /// Adds the nodes that Karpenter would have launched for these pods before the run.
    pub(crate) fn pools_hold_at_start(
        &mut self,
        model: &Model,
        demands: Vec<Demand>,
        joins: &impl Fn(usize, ZoneId) -> bool,
    ) {
        self.fill_static_pools(model, joins);
        let has_pools = model.cluster.node_groups.iter().any(|group| group.pool.is_some());
        if !has_pools || demands.is_empty() {
            return;
        }
        let is_available = |offering, zone| joins(model.cluster.group_of(offering), zone);
        let mut demands = self.by_zone(demands, model, is_available);
        self.absorb_by_nodes(&mut demands, 0, &[], model);
        let mut pools = self.node_pools(model, |_| true);
        for claim in self.pack(&demands, &mut pools, model, is_available) {
            let group = claim.group.index();
            let zones = &model.cluster.node_groups[group].zones;
            let zone = claim.zone.unwrap_or(zones[self.groups[group].has() as usize % zones.len()]);
            let Some(candidate) = claim.candidates.first().filter(|_| joins(group, zone)) else { continue };
            self.groups[group].launched(zone);
            self.runs_from_the_start(model, Launch { group: claim.group, offering: candidate.offering, zone });
        }
    }
}

/// Returns a node's usage of its NodePool's limits. The limits apply to capacity, so this adds back the memory that the
/// EKS AMIs reserve: 255 MiB, 11 MiB per pod, and 100 MiB for the eviction threshold.
fn limited_size(offering: &Offering) -> Limited {
    let pods = max_pods(offering.max_enis, offering.ipv4_per_eni, 0, false, false);
    [offering.allocatable.memory_mib + 355 + 11 * u64::from(pods), u64::from(offering.gpus), 1]
}
