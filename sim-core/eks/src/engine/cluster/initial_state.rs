//! The state of the cluster when a run starts.
//!
//! Nodes and pods that come from a cluster dump are called "observed". They keep their locations. The scheduler places
//! all other pods. The node autoscalers then add nodes for the pods that do not fit, as they would during a run.
//! Finally, a pod that gets no IP address or cannot pull its images goes back to ContainerCreating.
//!
//! Each replication draws its own scheduling order and its own tie-breaks between nodes. Confidence intervals therefore
//! include the variation that comes from pod placement. The draws are seeded by workload name, so the order of the
//! workloads in the input has no effect.
//!
//! # Order and limits of the initial placement
//!
//! Random placement uses the scheduler, with a sample of at most 100 nodes. Because all workloads fit in a running
//! cluster, the hardest to place are scheduled first: by priority, then known volume zone, fewest eligible nodes, and
//! largest pods. Otherwise, the order is random.
//!
//! The initial state obeys the same limits as the rest of the run. Nodes and pods that run in a dump are exempt.
//!
//! - A subnet has no IP address for a node: the node launches in another zone of its group, or not at all.
//! - A node or subnet has no IP address for a pod: the pod is in ContainerCreating.
//! - A node has no internet access: a pod with an image outside Amazon ECR goes into ImagePullBackOff.
//! - No node accepts the autoscaler's pod, or the pod cannot reach AWS: the autoscaler has added no nodes.
//! - A ResourceQuota is used up: the remaining pods do not exist.
//! - A StatefulSet pod fits no node: with `OrderedReady` and no NodePools, the pods with higher ordinals do not exist.
//!
//! The subnets of the default VPC, and those for custom networking, are assumed to be large enough at the start. In a
//! cluster with NodePools, all pods of a StatefulSet exist from the start, so that Karpenter plans their nodes
//! together.

use super::ClusterState;
use crate::engine::cluster::node::{Launch, Node};
use crate::engine::cluster::pod::Pod;
use crate::engine::controllers::daemon_set::DaemonSet;
use crate::engine::controllers::state::Controllers;
use crate::engine::ec2::state::Ec2;
use crate::engine::fargate::state::FargateState;
use crate::engine::kubelet::initial_images::workloads_needing_internet;
use crate::engine::kubelet::state::Kubelets;
use crate::engine::network::initial_addresses::initial_node_limits_by_subnet;
use crate::engine::network::interfaces::Interfaces;
use crate::engine::network::vpc::Vpc;
use crate::engine::network::vpc_cni::AddressPool;
use crate::engine::node_autoscaling::autoscaler::{NodeAutoscaler, Scaler};
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::node_autoscaling::karpenter::state::Karpenter;
use crate::engine::node_autoscaling::requirements::AutoscalerRequirements;
use crate::engine::scheduler::preemption::{ResourceAmounts, covers};
use crate::engine::scheduler::state::Scheduler;
use crate::ids::{GroupId, NodeId, PodId, WorkloadId};
use crate::model::Model;
use crate::objects;
use crate::plan::ZoneId;
use crate::spec::Spec;
use sim_kernel::{Draw, RunKey, StreamId};
use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};

/// A pod counts as small if at least this many copies of it fit on the largest node. When pods are sorted for initial
/// placement, all small pods are treated as equally large.
const MIN_SMALL_PODS_PER_NODE: i64 = 8;

/// A function that returns whether the nodes of a node group, in a given zone, can reach the API server.
pub(crate) trait CanJoinFn: Fn(usize, ZoneId) -> bool {}
impl<F: Fn(usize, ZoneId) -> bool> CanJoinFn for F {}

/// The pods of one workload that wait for a node.
struct PendingPods {
    workload: WorkloadId,
    /// Each pod with its sequence number within the workload, oldest first.
    pods: VecDeque<(PodId, u32)>,
    /// The number of pods that do not exist yet. A StatefulSet with `OrderedReady` creates none while a pod is Pending.
    uncreated: u32,
    /// The random number generator that breaks ties between nodes with equal scores.
    tie_breaker: Draw,
}

/// The sort key of the initial placement. The fields are compared from top to bottom, and the workload with the
/// smallest key is placed first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct PlacementRank {
    priority: Reverse<i32>,
    has_volume_in_known_zone: Reverse<bool>,
    eligible_nodes: u32,
    /// The base-2 logarithm of the number of pods that fit on the largest node, so that similar sizes tie.
    log2_pods_per_node: u32,
    /// Whether [`objects::Objects::placed_last`] lists the workload.
    is_placed_last: bool,
    random: u64,
}

/// The builder of the state at time 0. It holds the cluster, and the components that know of its nodes and pods.
pub(crate) struct InitialState {
    pub(crate) cluster: ClusterState,
    pub(crate) scheduler: Scheduler,
    pub(crate) controllers: Controllers,
    pub(crate) kubelets: Kubelets,
    pub(crate) ec2: Ec2,
    pub(crate) fargate: FargateState,
    pub(crate) node_autoscaler: NodeAutoscaler,
    pub(crate) karpenter: Karpenter,
    /// The VPC CNI's IP address pool on each node. The list is empty until all nodes are added.
    pub(crate) ip_address_pools: Vec<AddressPool>,
    /// The number of nodes that each subnet still has IP addresses for.
    pub(crate) node_addresses_left: Vec<u32>,
}

impl InitialState {
    /// Creates the steady state of one replication of a model. IP addresses are allocated from `subnets`. See
    /// [`ClusterState::new`].
    pub(crate) fn new(
        model: &Model,
        key: RunKey,
        vpc: &Vpc,
        subnets: &mut Interfaces,
        can_join: impl CanJoinFn,
    ) -> Self {
        let cluster = ClusterState::without_nodes(model);
        let mut state = InitialState {
            scheduler: Scheduler::new(model, &cluster.daemon_set_ids),
            controllers: Controllers::new(model),
            kubelets: Kubelets::new(model),
            ec2: Ec2::new(model),
            fargate: FargateState::new(model),
            node_autoscaler: NodeAutoscaler::default(),
            karpenter: Karpenter::new(key),
            ip_address_pools: Vec::new(),
            node_addresses_left: initial_node_limits_by_subnet(model, subnets),
            cluster,
        };
        state.create_initial_nodes_and_pods(model, key, vpc, subnets, can_join);
        state
    }

    /// Creates one possible steady state of a model, for use by lint rules. The seed is fixed, and all nodes are
    /// assumed to reach the API server.
    pub(crate) fn example_steady_state(model: &Model) -> Self {
        let (key, subnets) = (RunKey::new(1, 0), &mut Interfaces::new(&model.cluster.network));
        InitialState::new(model, key, &Vpc::of(model), subnets, |_, _| true)
    }

    /// Creates the initial nodes and pods. A node that cannot reach the API server starts unregistered.
    fn create_initial_nodes_and_pods(
        &mut self,
        model: &Model,
        key: RunKey,
        vpc: &Vpc,
        subnets: &mut Interfaces,
        can_join: impl CanJoinFn,
    ) {
        let needs_internet = workloads_needing_internet(model);
        let requirements = AutoscalerRequirements { model, vpc, needs_internet: &needs_internet };

        if model.creation.is_none() {
            let nodes = self.add_initial_nodes(model, &can_join);
            let placed_from_dump = self.add_pods_from_dump(model, &nodes);
            let is_karpenter_functional = requirements.are_met(Scaler::Karpenter, self);
            let can_launch = |group: usize, zone: ZoneId| is_karpenter_functional && can_join(group, zone);
            self.load_node_pools(model, &can_launch);
            let pending = self.add_pods_not_in_dump(model, key, &placed_from_dump, &can_join);
            self.scale_up_for_pending_pods(&requirements, key, pending, &can_join);
            self.add_initial_buffer_nodes(model, &can_launch);
        } else {
            self.load_node_pools(model, &can_join);
            self.add_initial_buffer_nodes(model, &can_join);
        }
        self.scheduler.cache_mut().refresh_system_taints(&self.cluster.nodes);
        self.assign_initial_addresses(model, subnets);
        self.pull_initial_images(model, vpc, &needs_internet);
        self.sync_initial_workload_statuses();
        self.require_serving_daemon_pods(model);
    }

    pub(crate) fn cluster_view<'a>(&'a self, model: &'a Model) -> ClusterView<'a> {
        ClusterView::new(model, &self.cluster, &self.scheduler, &self.ec2, &self.node_autoscaler)
    }

    /// Creates the nodes of all node groups. Returns a map from name to id of the Ready nodes that come from a cluster
    /// dump.
    fn add_initial_nodes<'m>(&mut self, model: &'m Model, can_join: &impl CanJoinFn) -> BTreeMap<&'m str, NodeId> {
        let mut observed = vec![Vec::new(); model.cluster.node_groups.len()];
        for (index, node) in model.objects.nodes.iter().enumerate() {
            if let Some((group, offering, zone)) = model.locate_observed_node(node) {
                observed[group.index()].push((index, Launch { group, offering, zone }));
            }
        }
        let mut by_name = BTreeMap::new();
        for (group, observed) in observed.into_iter().enumerate() {
            let desired = self.ec2.node_groups()[group].desired_size() as usize;
            let is_pool = model.cluster.node_groups[group].pool.is_some();
            let kept_count = if is_pool { observed.len() } else { observed.len().min(desired) };
            for &(index, launch) in &observed[..kept_count] {
                let node = &model.objects.nodes[index];
                if let Some(id) = self.add_initial_node(model, launch, Some(index), can_join)
                    && !node.not_ready
                {
                    by_name.insert(node.name.as_str(), id);
                }
            }
            self.fill_initial_node_group(model, GroupId(group as u16), can_join);
        }
        by_name
    }

    /// Adds nodes until a node group has its desired size. Each node goes to the zone where the group has the fewest
    /// nodes. A zone whose subnet is full is skipped, and the group stays smaller if all its subnets are full.
    pub(crate) fn fill_initial_node_group(&mut self, model: &Model, group: GroupId, can_join: &impl CanJoinFn) {
        let state = &self.ec2.node_groups()[group.index()];
        for number in state.instance_count()..state.desired_size() {
            let is_full = |zone| !self.has_address_for_initial_node(model, group.index(), zone);
            let Some(zone) = self.ec2.node_groups()[group.index()].zone_to_grow(is_full) else { return };
            let offering = model.cluster.offering_of_instance(group.index(), number);
            self.add_initial_node(model, Launch { group, offering, zone }, None, can_join);
        }
    }

    /// Creates a node of a node group. Returns the node's id, or `None` if the node cannot join the cluster.
    pub(crate) fn add_initial_node(
        &mut self,
        model: &Model,
        launch: Launch,
        index_in_dump: Option<usize>,
        can_join: &impl CanJoinFn,
    ) -> Option<NodeId> {
        self.ec2.record_launch(launch.group, launch.zone);
        self.reserve_address_for_initial_node(model, launch.group.index(), launch.zone);
        if !can_join(launch.group.index(), launch.zone) {
            self.add_instance(model, Node::joining(launch));
            return None;
        }
        let id = self.add_instance(model, Node::running(launch));
        if let Some(index) = index_in_dump {
            let node = &model.objects.nodes[index];
            self.scheduler.cache_mut().initialize_last_node_from_dump(index, node.allocatable);
            // The input does not say when a NotReady node recovers, so such a node stays unschedulable for the whole
            // run.
            if node.unschedulable || node.not_ready {
                self.cluster.nodes[id.index()].set_spec_unschedulable();
            }
        }
        self.register_initial_node(id);
        Some(id)
    }

    /// Adds the node of an EC2 instance to the cluster and its components.
    fn add_instance(&mut self, model: &Model, node: Node) -> NodeId {
        let group = node.group;
        self.scheduler.cache_mut().add(node.zone, node.offering, model.cluster.offering(node.offering));
        self.controllers.on_node_added(node.zone);
        let id = self.cluster.add_node(node);
        self.kubelets.on_instance_added(model, id, group);
        id
    }

    /// Registers a node with the scheduler and the node lifecycle controller, and starts its DaemonSet pods.
    fn register_initial_node(&mut self, node: NodeId) {
        self.scheduler.cache_mut().set_has_node_object(node, true);
        self.scheduler.cache_mut().set_schedulable(node, self.cluster.nodes[node.index()].is_schedulable());
        self.controllers.record_ready_condition(node, self.cluster.nodes[node.index()].ready());
        for index in 0..self.cluster.daemon_sets.len() {
            let id = self.cluster.daemon_set_id(index);
            let set = &mut self.cluster.daemon_sets[index];
            if !set.exists || !self.scheduler.cache().matches_labels_and_taints(id, node) {
                continue;
            }
            let pod = PodId(self.cluster.pods.len() as u32);
            set.add_pod(node, pod);
            set.record_readiness_change(true);
            let new = Pod::of_daemon_set(id, set.next_pod_number(), node, None).running_on(node);
            let is_behind_service = id.index() < self.cluster.deployments.len();
            self.cluster.pods.push(if is_behind_service { new.behind_service() } else { new });
            self.bind_initial_pod(pod, id, node);
        }
    }

    /// Puts the pods from a cluster dump on their nodes. Returns the number of pods placed for each workload. As in a
    /// real cluster, the scheduling constraints of running pods are not checked again.
    fn add_pods_from_dump(&mut self, model: &Model, nodes: &BTreeMap<&str, NodeId>) -> Vec<u32> {
        let mut placed = vec![0; model.deployments.len()];
        if model.objects.pods.is_empty() {
            return placed;
        }
        let index = model.label_index();
        // The resource requests of DaemonSets may be estimates. A wrong estimate must not displace a pod that the dump
        // shows on a node, so these requests are ignored when checking that such a pod fits.
        let daemon_requests: Vec<ResourceAmounts> = (0..self.cluster.node_count())
            .map(|node| {
                let capacity = self.scheduler.cache().capacity_of(NodeId(node));
                let free = self.scheduler.cache().free_on(NodeId(node));
                std::array::from_fn(|kind| capacity[kind] - free[kind])
            })
            .collect();
        for observed in &model.objects.pods {
            let workload = index.find(&observed.workload).filter(|workload| *workload < placed.len());
            let node = observed.node.as_deref().and_then(|name| nodes.get(name).copied());
            let (Some(workload), Some(node)) = (workload, node) else { continue };
            let id = WorkloadId(workload as u32);
            let free = self.scheduler.cache().free_on(node);
            let free = std::array::from_fn(|kind| free[kind] + daemon_requests[node.index()][kind]);
            let is_desired = placed[workload] < self.cluster.deployments[workload].desired_replicas()
                && self.is_ordinal_available(id, observed);
            if is_desired
                && self.fargate.launcher().profile_of(id).is_none()
                && covers(free, self.scheduler.cache().requests_of(id))
            {
                let (pod, number) = self.register_initial_pod(model, id, observed.ordinal);
                self.add_initial_pod(pod, id, number, Some(node));
                placed[workload] += 1;
            }
        }
        placed
    }

    fn is_ordinal_available(&self, workload: WorkloadId, observed: &objects::Pod) -> bool {
        let (Some(set), Some(ordinal)) = (self.cluster.stateful_set_index(workload), observed.ordinal) else {
            return true;
        };
        let set = &self.cluster.stateful_sets[set];
        ordinal < self.cluster.deployments[workload.index()].desired_replicas()
            && set.pods().all(|pod| set.ordinal_of(pod) != Some(ordinal))
    }

    /// Creates and schedules the replicas that are not in the cluster dump. Returns the pods that fit no node.
    fn add_pods_not_in_dump(
        &mut self,
        model: &Model,
        key: RunKey,
        placed_from_dump: &[u32],
        can_join: &impl CanJoinFn,
    ) -> Vec<PendingPods> {
        let mut waiting = self.workloads_in_reverse_placement_order(model, key, placed_from_dump);
        let mut pending = Vec::new();
        while !waiting.is_empty() {
            // A workload with required pod affinity is postponed until matching pods are placed. If all remaining
            // workloads would be postponed, place the next one anyway.
            let is_blocked = |state: &mut Self, workload| {
                state.scheduler.cache().has_affinity_to_other_workloads(workload)
                    && state.scheduler.cache_mut().search(workload).node.is_none()
            };
            let next = waiting.iter().rposition(|pods| !is_blocked(self, pods.workload));
            let mut pods = waiting.remove(next.unwrap_or(waiting.len() - 1));
            self.create_initial_pods(model, &mut pods, can_join);
            pending.push(pods);
        }
        pending.retain(|pending| !pending.pods.is_empty());
        pending
    }

    /// Lets the node autoscalers add nodes, and schedules the pending pods on the new nodes. Repeats until no pod is
    /// pending or no autoscaler adds a node.
    fn scale_up_for_pending_pods(
        &mut self,
        requirements: &AutoscalerRequirements<'_>,
        key: RunKey,
        mut pending: Vec<PendingPods>,
        can_join: &impl CanJoinFn,
    ) {
        let model = requirements.model;
        // Karpenter goes first, because it reacts faster than the Cluster Autoscaler. If no pending pod fits on the
        // nodes that Karpenter has just added, Karpenter is not asked again.
        let mut should_ask_karpenter = true;
        while !pending.is_empty() {
            let pods = self.cluster_view(model).group_equivalent_pods(
                pending.iter().flat_map(|workload_pods| &workload_pods.pods).map(|(pod, _)| *pod),
            );
            if should_ask_karpenter
                && requirements.are_met(Scaler::Karpenter, self)
                && self.add_karpenter_nodes(model, pods.clone(), can_join)
            {
                should_ask_karpenter = self.schedule_initial_pending_pods(model, &mut pending, can_join);
            } else if requirements.are_met(Scaler::ClusterAutoscaler, self)
                && self.add_cluster_autoscaler_nodes(model, key, pods, can_join)
            {
                self.schedule_initial_pending_pods(model, &mut pending, can_join);
            } else {
                break;
            }
        }
    }

    /// Starts every pending pod that fits a node. Returns whether any pod was started.
    fn schedule_initial_pending_pods(
        &mut self,
        model: &Model,
        pending: &mut Vec<PendingPods>,
        can_join: &impl CanJoinFn,
    ) -> bool {
        let count = |pending: &[PendingPods]| {
            pending.iter().map(|pending| pending.pods.len() + pending.uncreated as usize).sum::<usize>()
        };
        let initial_count = count(pending);
        // Repeat while pods get placed, because a pod's affinity may require a pod that comes later in the list.
        let remaining_count = loop {
            let before = count(pending);
            for workload_pods in pending.iter_mut() {
                self.place_pending_pods(workload_pods);
                if workload_pods.pods.is_empty() {
                    self.create_initial_pods(model, workload_pods, can_join);
                }
            }
            if count(pending) >= before {
                break before;
            }
        };
        pending.retain(|pending| !pending.pods.is_empty());
        remaining_count < initial_count
    }

    /// Starts the pending pods of one workload that fit a node. The others stay in `pending`, in the same order.
    fn place_pending_pods(&mut self, pending: &mut PendingPods) {
        let PendingPods { workload, pods, tie_breaker, .. } = pending;
        let mut unplaced = VecDeque::new();
        while let Some((pod, number)) = pods.pop_front() {
            match self.find_node_for_initial_pod(pod, *workload, tie_breaker) {
                Some(node) => self.make_initial_pod_ready(pod, *workload, number, node),
                // The pods of a workload differ only in their volumes. If this pod has a volume, that volume may be the
                // reason why it does not fit, so the next pod may still fit.
                None if self.cluster.volumes.of(pod).is_some() => unplaced.push_back((pod, number)),
                None => {
                    pods.push_front((pod, number));
                    break;
                }
            }
        }
        for pod in unplaced.into_iter().rev() {
            pods.push_front(pod);
        }
    }

    /// Returns the workloads that have pods to create. The workload to place first is at the end of the list.
    /// `placed_from_dump` holds the number of pods that each workload already has.
    ///
    /// In a real cluster these pods are already running, so they should all fit. To achieve that, the pods that are
    /// hardest to place go first: see [`PlacementRank`].
    fn workloads_in_reverse_placement_order(
        &self,
        model: &Model,
        key: RunKey,
        placed_from_dump: &[u32],
    ) -> Vec<PendingPods> {
        let capacities = (0..self.cluster.node_count()).map(|node| self.scheduler.cache().capacity_of(NodeId(node)));
        // Only CPU and memory, the first two resources, determine the size of a pod.
        let largest = capacities.fold([0; 2], |max, node| [max[0].max(node[0]), max[1].max(node[1])]);
        let replicas = model.replicas_within_quotas();
        let mut order = Vec::new();
        for (index, placed) in placed_from_dump.iter().enumerate() {
            let workload = WorkloadId(index as u32);
            let uncreated = replicas[index].saturating_sub(*placed);
            if uncreated == 0 || self.cluster.find_daemon_set(workload).is_some() {
                continue;
            }
            let name = model.workload_full_name(index);
            let mut draw = key.draw(StreamId::new(&format!("placement/{name}")), 0, 0);
            let requests = self.scheduler.cache().requests_of(workload);
            let pods_per_node =
                (0..2).map(|kind| largest[kind] / requests[kind].max(1)).fold(MIN_SMALL_PODS_PER_NODE, i64::min);
            let rank = PlacementRank {
                priority: Reverse(model.priority(index)),
                has_volume_in_known_zone: Reverse(self.cluster.volumes.has_known_zone(workload)),
                eligible_nodes: self.scheduler.cache().eligible_node_count(workload),
                log2_pods_per_node: pods_per_node.max(1).ilog2(),
                is_placed_last: model.objects.placed_last.contains(&name),
                random: draw.next_u64(),
            };
            order.push((rank, PendingPods { workload, pods: VecDeque::new(), uncreated, tie_breaker: draw }));
        }
        order.sort_by_key(|(rank, _)| Reverse(*rank));
        order.into_iter().map(|(_, pods)| pods).collect()
    }

    /// Creates and schedules the pods of a workload that do not exist yet. An unschedulable pod joins `pending` if an
    /// autoscaler could add a node for it.
    fn create_initial_pods(&mut self, model: &Model, pending: &mut PendingPods, can_join: &impl CanJoinFn) {
        let workload = pending.workload;
        let is_on_fargate = self.fargate.launcher().profile_of(workload).is_some();
        let is_gated = Spec::of(model).workload(workload.index()).has_scheduling_gate();
        // Karpenter must see all pods at once. Otherwise it would add a small node for each pod, and then consolidate
        // those nodes during the run.
        let has_node_pools = model.cluster.node_groups.iter().any(|group| group.pool.is_some());
        let is_ordered = !has_node_pools
            && self
                .cluster
                .stateful_set_index(workload)
                .is_some_and(|set| self.cluster.stateful_sets[set].is_ordered_ready());
        while pending.uncreated > 0 {
            pending.uncreated -= 1;
            let (pod, number) = self.register_initial_pod(model, workload, None);
            let node = if is_gated {
                None
            } else if is_on_fargate {
                self.add_initial_micro_vm(model, pod, workload, &mut pending.tie_breaker, can_join)
            } else {
                self.find_node_for_initial_pod(pod, workload, &mut pending.tie_breaker)
            };
            self.add_initial_pod(pod, workload, number, node);
            if node.is_none() && !is_gated && !is_on_fargate {
                pending.pods.push_back((pod, number));
            }
            if node.is_none() && is_ordered {
                break;
            }
        }
    }

    fn find_node_for_initial_pod(
        &mut self,
        pod: PodId,
        workload: WorkloadId,
        tie_breaker: &mut Draw,
    ) -> Option<NodeId> {
        let key = self.scheduler.cache().newest_pod_key(workload);
        let volume = self.cluster.volumes.of(pod).map(|id| self.cluster.volumes.at(id));
        // Pods that share a ReadWriteOnce volume can only run on the node where the volume is mounted.
        match volume.and_then(|volume| volume.kubelet) {
            Some(node) => self.scheduler.cache().passes_filters(key, None, node).then_some(node),
            None => self.scheduler.cache_mut().select_node_for_initial_pod(
                key,
                volume.and_then(|volume| volume.zone),
                tie_breaker.next_u64(),
            ),
        }
    }

    /// Registers a workload's next pod with its controller. Returns the pod's id and its sequence number within the
    /// workload.
    fn register_initial_pod(&mut self, model: &Model, workload: WorkloadId, ordinal: Option<u32>) -> (PodId, u32) {
        let pod = PodId(self.cluster.pods.len() as u32);
        let set = self.cluster.deployments[workload.index()].replica_set_of(0);
        self.cluster.replica_sets[set.index()].increment_replicas();
        self.cluster.replica_sets[set.index()].track_pod(pod);
        if let Some(at) = self.cluster.stateful_set_index(workload) {
            let set = &mut self.cluster.stateful_sets[at];
            let ordinal = ordinal.or_else(|| set.first_missing_ordinal()).expect("there are as many ordinals as pods");
            set.add_pod(ordinal, pod);
            if Spec::of(model).workload(workload.index()).volume_claim_template_gib().is_some() {
                self.cluster.volumes.claim_for_ordinal(workload, ordinal, pod);
            }
        }
        self.cluster.volumes.claim_shared_volume(workload, pod);
        (pod, self.cluster.deployments[workload.index()].next_pod_number())
    }

    /// Adds a pod to the pod table. The pod is Ready on `node`, or Pending if `node` is `None`.
    fn add_initial_pod(&mut self, pod: PodId, workload: WorkloadId, number: u32, node: Option<NodeId>) {
        self.cluster
            .pods
            .push(Pod::new(workload, number, None).on_fargate(self.fargate.launcher().profile_of(workload)));
        if let Some(node) = node {
            self.make_initial_pod_ready(pod, workload, number, node);
        }
    }

    /// Makes a Pending pod Ready on a node.
    fn make_initial_pod_ready(&mut self, pod: PodId, workload: WorkloadId, number: u32, node: NodeId) {
        self.cluster.pods[pod.index()] =
            Pod::running(workload, number, node).on_fargate(self.fargate.launcher().profile_of(workload));
        self.bind_initial_pod(pod, workload, node);
        let set = self.cluster.deployments[workload.index()].replica_set_of(0);
        self.cluster.replica_sets[set.index()].record_readiness_change(true);
        if let Some(volume) = self.cluster.volumes.of(pod)
            && self.cluster.volumes.at(volume).kubelet.is_none()
        {
            self.cluster.volumes.at_mut(volume).initialize_as_mounted(node, self.cluster.nodes[node.index()].zone);
        }
    }

    fn bind_initial_pod(&mut self, pod: PodId, workload: WorkloadId, node: NodeId) {
        self.scheduler.cache_mut().bind_workload_pod(workload, node);
        self.cluster.nodes[node.index()].add_pod(pod);
    }

    /// Makes each DaemonSet behind a Service desire one replica. It has no replica count, and works while any of its
    /// pods serves. One that runs on no node is idle, unless it has clients.
    fn require_serving_daemon_pods(&mut self, model: &Model) {
        for &id in &self.cluster.daemon_set_ids {
            let Some(workload) = self.cluster.deployments.get_mut(id.index()) else { continue };
            let has_clients = model.creation.is_none() && Spec::of(model).workload(id.index()).has_clients();
            workload.set_desired_replicas(u32::from(has_clients || self.cluster.pods.objects_of(id) > 0));
        }
    }

    /// Brings the status of ReplicaSets, DaemonSets and Deployments up to date.
    fn sync_initial_workload_statuses(&mut self) {
        self.cluster.daemon_sets.iter_mut().for_each(DaemonSet::initialize_status);
        for set in &mut self.cluster.replica_sets {
            set.initialize_status();
            let deployment = &mut self.cluster.deployments[set.deployment.index()];
            deployment.start_sync(set.status());
            deployment.apply_status_update();
        }
    }
}
