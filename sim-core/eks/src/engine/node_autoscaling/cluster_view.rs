//! The read-only view of the cluster on which both autoscalers base their decisions.

use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::{Instance, Node};
use crate::engine::cluster::pod::{Pod, PodObjectState};
use crate::engine::ec2::state::Ec2;
use crate::engine::node_autoscaling::autoscaler::{DisruptionRules, NodeAutoscaler};
use crate::engine::node_autoscaling::cluster_autoscaler::node_groups::max_size;
use crate::engine::node_autoscaling::instance_size::InstanceSize;
use crate::engine::node_autoscaling::simulation::EquivalentPods;
use crate::engine::scheduler::framework::{PodKey, is_tolerated};
use crate::engine::scheduler::state::Scheduler;
use crate::ids::{GroupId, NodeId, PodId};
use crate::model::Model;
use crate::plan::{NodePool, Taint, TaintEffect};
use crate::spec::Spec;
use sim_kernel::{SimDuration, SimTime, SortedMap};

/// The number of groups of equivalent pods that are found by scanning. The pods of one node rarely form more, and a map
/// would cost more than it saves.
const SCANNED_GROUPS_MAX: usize = 32;

/// The model, the cluster state and the components around it, with the queries that both autoscalers use.
#[derive(Clone, Copy)]
pub(crate) struct ClusterView<'a> {
    pub(super) model: &'a Model,
    pub(super) cluster: &'a ClusterState,
    pub(super) scheduler: &'a Scheduler,
    pub(super) ec2: &'a Ec2,
    pub(super) node_autoscaler: &'a NodeAutoscaler,
}

impl<'a> ClusterView<'a> {
    pub(crate) fn new(
        model: &'a Model,
        cluster: &'a ClusterState,
        scheduler: &'a Scheduler,
        ec2: &'a Ec2,
        node_autoscaler: &'a NodeAutoscaler,
    ) -> Self {
        ClusterView { model, cluster, scheduler, ec2, node_autoscaler }
    }

    /// Returns the unschedulable pods that are at least `delay` old.
    pub(super) fn pending_pods(self, now: SimTime, delay: SimDuration) -> Vec<EquivalentPods> {
        let needs_node = |pod: &PodId| {
            let state = &self.cluster.pods[pod.index()];
            let is_nominated = self.scheduler.is_nominated(*pod);
            now >= state.created + delay && !is_nominated && !state.is_gated && !state.is_daemon()
        };
        self.group_equivalent_pods(self.node_autoscaler.unschedulable.iter().map(|(_, pod, _)| *pod).filter(needs_node))
    }

    /// Groups the pods that are equivalent for scheduling. The groups are in the order of their first pod.
    pub(crate) fn group_equivalent_pods(self, pods: impl IntoIterator<Item = PodId>) -> Vec<EquivalentPods> {
        let (mut groups, mut positions) = (Vec::<EquivalentPods>::new(), SortedMap::new());
        for pod in pods.into_iter().map(|pod| self.single_pod(pod)) {
            let is_equivalent = |group: &EquivalentPods| (group.key, group.volume_zone) == (pod.key, pod.volume_zone);
            let position = match groups.iter().take(SCANNED_GROUPS_MAX).position(is_equivalent) {
                Some(position) => position,
                None if groups.len() < SCANNED_GROUPS_MAX => groups.len(),
                None => *positions.entry((pod.key, pod.volume_zone)).or_insert(groups.len()),
            };
            match groups.get_mut(position) {
                Some(group) => group.count += 1,
                None => groups.push(pod),
            }
        }
        groups
    }

    /// Returns the group that has only this pod.
    pub(super) fn single_pod(self, pod: PodId) -> EquivalentPods {
        let key = PodKey::of(&self.cluster.pods[pod.index()]);
        EquivalentPods { key, volume_zone: self.cluster.volumes.zone_of(pod), count: 1 }
    }

    /// Returns all nodes that were ever launched.
    pub(super) fn nodes(self) -> impl Iterator<Item = (NodeId, &'a Node)> + Clone {
        (0..).map(NodeId).zip(&self.cluster.nodes)
    }

    /// Returns the size of a node's instance.
    pub(super) fn instance_size_of(self, node: &Node) -> InstanceSize {
        InstanceSize::of(self.model.cluster.offering(node.offering))
    }

    /// Returns a terminating pod's `deletionTimestamp`, which is the end of its grace period, and the
    /// `terminationGracePeriodSeconds` of its pod template. Returns `None` if the pod is not terminating.
    pub(super) fn deletion_timestamp(self, pod: &Pod) -> Option<(SimTime, SimDuration)> {
        (pod.object() == PodObjectState::Terminating).then(|| {
            let grace = self.grace_period(pod);
            (pod.deleted_at + pod.deletion_grace_period.unwrap_or(grace), grace)
        })
    }

    /// Returns the `terminationGracePeriodSeconds` of a pod's template.
    pub(super) fn grace_period(self, pod: &Pod) -> SimDuration {
        self.model.pod_start(pod.deployment).stop.grace.unwrap_or(self.model.parameters.pod.termination_grace)
    }

    /// Returns whether a pod tolerates the taint that Karpenter puts on a node before it drains the node. Karpenter
    /// never evicts such a pod, so the pod stops with its node (upstream: `ToleratesDisruptedNoScheduleTaint`).
    pub(super) fn tolerates_disrupted_taint(self, pod: &Pod) -> bool {
        let key = "karpenter.sh/disrupted".to_owned();
        let taint = Taint { key, value: String::new(), effect: TaintEffect::NoSchedule };
        is_tolerated(&taint, Spec::of(self.model).workload(pod.deployment.index()).permanent_tolerations())
    }

    /// Returns the timeline event that is recorded as the cause for the pod that has been unschedulable the longest.
    pub(super) fn unschedulable_cause(self) -> Cause {
        let first = self.node_autoscaler.unschedulable.first().map(|(_, pod, _)| *pod);
        first.and_then(|pod| self.cluster.pods[pod.index()].story)
    }

    /// Returns the settings of a pod that restrict the removal of its node.
    pub(super) fn disruption_rules_of(self, pod: PodId) -> DisruptionRules {
        let workload = self.cluster.pods[pod.index()].deployment;
        self.node_autoscaler.disruption_rules.get(workload.index()).copied().unwrap_or_default()
    }

    /// Returns whether `karpenter.sh/do-not-disrupt` protects a pod (`IsDoNotDisruptActive`).
    pub(super) fn has_active_do_not_disrupt(self, pod: PodId, now: SimTime) -> bool {
        self.disruption_rules_of(pod).do_not_disrupt || self.do_not_disrupt_expiry(pod).is_some_and(|end| now < end)
    }

    /// Returns the time at which a pod's `karpenter.sh/do-not-disrupt` annotation expires, if its value is a duration.
    /// Pods that exist at the start of the run are assumed to be as old as the initial nodes (`fleet_age`).
    pub(super) fn do_not_disrupt_expiry(self, pod: PodId) -> Option<SimTime> {
        let rules = self.disruption_rules_of(pod);
        if rules.do_not_disrupt {
            return None;
        }
        let duration = rules.do_not_disrupt_for?;
        let started = self.cluster.pods[pod.index()].way.bound;
        let age = if started == SimTime::ZERO { self.model.parameters.karpenter.fleet_age } else { SimDuration::ZERO };
        Some(SimTime::from_nanos(started.as_nanos().saturating_add(duration.as_nanos() - age.min(duration).as_nanos())))
    }

    /// Returns the Node object from the cluster dump that a node was created from.
    pub(super) fn node_from_dump(self, node: NodeId) -> Option<&'a crate::objects::Node> {
        self.scheduler.index_in_cluster_dump(node).map(|index| &self.model.objects.nodes[index])
    }

    /// Returns whether a node runs only DaemonSet pods and finished pods.
    pub(crate) fn is_node_empty(self, node: &Node) -> bool {
        node.pods().iter().all(|pod| {
            let state = &self.cluster.pods[pod.index()];
            state.is_daemon() || state.object() == PodObjectState::Finished
        })
    }

    /// Returns a group's NodePool settings, if it is a NodePool.
    pub(crate) fn node_pool(self, group: GroupId) -> Option<&'a NodePool> {
        self.model.cluster.node_groups.get(group.index())?.pool.as_ref()
    }

    /// Returns whether a group is a NodePool.
    pub(crate) fn is_node_pool(self, group: GroupId) -> bool {
        self.node_pool(group).is_some()
    }

    /// Returns the nodes of all NodePools, except terminated ones.
    pub(super) fn node_pool_nodes(self) -> impl Iterator<Item = (NodeId, &'a Node)> {
        self.nodes().filter(move |(_, node)| node.instance() != Instance::Terminated && self.is_node_pool(node.group))
    }

    /// Returns whether a size limit may stop a node group or a Karpenter NodePool from growing. A node group is limited
    /// if it is at its maximum size. A NodePool counts as limited if it has any limit configured.
    pub(crate) fn has_growth_limit(self, group: usize) -> bool {
        let id = GroupId(group as u16);
        match self.node_pool(id) {
            Some(pool) => {
                let others = self
                    .model
                    .pool_settings(id)
                    .map(|settings| settings.memory_limit_mib.or(settings.node_limit).or(settings.gpu_limit));
                pool.cpu_limit.or(others.flatten()).is_some() || self.model.static_pool_size(id).is_some()
            }
            None => self.ec2.node_groups()[group].instance_count() >= max_size(self, group),
        }
    }

    /// Returns whether a node is an instance of an Auto Scaling group, and is not cordoned for removal.
    pub(crate) fn counts_toward_auto_scaling_group(self, node: NodeId) -> bool {
        let state = &self.cluster.nodes[node.index()];
        !self.cluster.is_micro_vm(node) && !state.is_cordoned() && !self.is_node_pool(state.group)
    }
}
