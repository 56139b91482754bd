//! The cluster state that all components share: nodes, pods, workloads and volumes, as the Kubernetes API stores them.
//! Queues, caches and all other working state belong to the component that uses them.
//!
//! The actual state of a node or pod is stored separately from its API object. An API object changes only when etcd
//! commits a write.
//!
//! A run starts in a steady state. Nodes, pods and volumes from a cluster dump keep their locations. The scheduler
//! places all other pods, with different random draws in each replication.
//!
//! | file | contents |
//! | --- | --- |
//! | `node` | an instance and its Node object: the Ready condition, cordons, the not-ready and unreachable taints |
//! | `pod` | a pod's object and containers: Pending, Terminating, the Ready condition, and whether it serves traffic |
//! | `pod_table` | the copy-on-write table of all pods |
//! | `initial_state` | the cluster at time 0: where pods start, and which of them start Pending |
//! | `handlers` | the order in which the components learn that a pod has changed |
//!
//! Entry points: `on_pod_changed` for a state transition of a pod, `set_pod_readiness` for its Ready condition, and
//! `update_pod` for changes that only affect traffic and metrics. Committed writes arrive through the controllers'
//! `on_cluster_write_committed`.

mod handlers;
pub(crate) mod initial_state;
pub(crate) mod node;
pub(crate) mod pod;
pub(crate) mod pod_table;
mod serving_pods;

use crate::cause::Cause;
use crate::engine::cluster::node::Instance;
use crate::engine::controllers::daemon_set::DaemonSet;
use crate::engine::controllers::deployment::Deployment;
use crate::engine::controllers::endpoint_slice::Service;
use crate::engine::controllers::job::Job;
use crate::engine::controllers::replica_set::ReplicaSet;
use crate::engine::controllers::stateful_set::StatefulSet;
use crate::engine::controllers::volumes::Volumes;
use crate::ids::{Controller, NodeId, PodId, ReplicaSetId, WorkloadId};
use crate::model::Model;
use crate::plan::{Plan, PlannedWorkload, WorkloadKind, ZoneId};
use crate::spec::Spec;
use node::Node;
use pod::{Pod, PodEndpointStatus};
use pod_table::Pods;
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

/// The state of nodes, pods, workloads and volumes.
#[derive(Clone)]
pub struct ClusterState {
    pub(crate) nodes: Vec<Node>,
    pub(crate) pods: Pods,
    /// One entry for each workload, by workload id. StatefulSets and Jobs have one too, and so does a DaemonSet that is
    /// behind a Service.
    pub(crate) deployments: Vec<Deployment>,
    pub(crate) replica_sets: Vec<ReplicaSet>,
    /// The state of each StatefulSet, sorted by workload id.
    pub(crate) stateful_sets: Vec<StatefulSet>,
    /// The Jobs, sorted by workload id.
    pub(crate) jobs: Vec<Job>,
    /// The EBS volumes that pods claim.
    pub(crate) volumes: Volumes,
    pub(crate) daemon_sets: Vec<DaemonSet>,
    /// The workload under which the pods of each DaemonSet run.
    daemon_set_ids: Vec<WorkloadId>,
    /// The Service of each workload.
    pub(crate) services: Vec<Service>,
    /// Whether the pods of each workload use the host network.
    host_network_by_workload: Vec<bool>,
    removed_pod_count: usize,
    /// The number of node groups. The groups after these are Fargate profiles.
    node_group_count: usize,
}

/// A periodic timer that a control plane component starts when it becomes the leader.
#[derive(Clone, Copy)]
pub(crate) enum LeaderTimer {
    /// The node lifecycle controller's check of all node heartbeats.
    NodeMonitor,
    /// The node lifecycle controller's poll of its queues of nodes to taint.
    TaintPoll,
    /// The sync of the cloud node lifecycle controller.
    CloudNodeSync,
    /// The periodic run of the pod garbage collector.
    PodGc,
    /// The flush of the scheduling queues.
    SchedulerQueueFlush,
}

const FIRST_TICK_OFFSET_STREAM: StreamId = StreamId::new("cluster/phase");

impl LeaderTimer {
    /// Returns the time of the first tick of a timer that a leader starts at `now`.
    ///
    /// For the leader at time 0, the first tick falls at a random time in the first period. A later leader starts each
    /// timer after a short random delay, which keeps different timers from ticking at the same instant.
    pub(crate) fn first_tick_time(
        self,
        model: &Model,
        key: RunKey,
        now: SimTime,
        period: SimDuration,
        generation: u32,
    ) -> SimTime {
        let phase = key.draw(FIRST_TICK_OFFSET_STREAM, self as u64, u64::from(generation)).uniform();
        let startup_delay = model.parameters.controllers.wind_up;
        let max_delay = if now == SimTime::ZERO { period } else { startup_delay.min(period) };
        now + max_delay.scaled(phase)
    }
}

/// The object whose change a watch event reports. The object's identity seeds the random delay of the event.
#[derive(Clone, Copy)]
pub(crate) enum WatchedObject {
    /// A node's heartbeat, watched by the node lifecycle controller.
    Heartbeat(NodeId),
    /// A pod, watched by a kubelet, a controller or the scheduler.
    Pod(PodId),
    /// An object that a controller watches, identified by its key in the controller's work queue.
    WorkQueueKey(Controller, u32),
}

impl ClusterState {
    /// Creates the workloads and volumes of a model, without nodes or pods.
    fn without_nodes(model: &Model) -> Self {
        // A cluster that is created during the run starts without nodes or workloads.
        let starts_empty = model.creation.is_some();
        let daemon_set_ids: Vec<WorkloadId> =
            Spec::of(model).daemon_pod_workloads().into_iter().map(|index| WorkloadId(index as u32)).collect();
        let has_replicas = |id: u32| !starts_empty && !daemon_set_ids.contains(&WorkloadId(id));
        let size = |id: u32, planned: &PlannedWorkload| if has_replicas(id) { planned.replicas } else { 0 };
        let planned = || (0..).zip(&model.deployments).map(|(id, planned)| (id, planned, size(id, planned)));
        ClusterState {
            nodes: Vec::new(),
            pods: Pods::default(),
            deployments: planned().map(|(id, _, size)| Deployment::new(size, ReplicaSetId(id))).collect(),
            replica_sets: planned().map(|(id, planned, size)| initial_replica_set(id, planned, size)).collect(),
            stateful_sets: initial_stateful_sets(model, starts_empty),
            jobs: initial_jobs(model),
            volumes: Volumes::from_model(model),
            daemon_sets: model.cluster.daemon_sets.iter().map(|set| initial_daemon_set(set, starts_empty)).collect(),
            services: vec![Service::default(); model.deployments.len()],
            host_network_by_workload: Spec::of(model)
                .workloads()
                .map(|workload| workload.pod_owner().uses_host_network())
                .collect(),
            removed_pod_count: 0,
            node_group_count: model.cluster.node_groups.len(),
            daemon_set_ids,
        }
    }

    /// Returns the number of nodes ever created, which is also the id of the next node.
    pub fn node_count(&self) -> u32 {
        self.nodes.len() as u32
    }

    /// Returns the zone of a node.
    pub fn zone_of(&self, node: NodeId) -> ZoneId {
        self.nodes[node.index()].zone
    }

    /// Returns whether a node has a Node object.
    pub fn node_object_exists(&self, node: NodeId) -> bool {
        self.nodes[node.index()].ready().is_some()
    }

    /// Returns the number of Node objects.
    pub fn node_objects(&self) -> u64 {
        self.nodes.iter().filter(|node| node.ready().is_some()).count() as u64
    }

    /// Returns the number of pods that have been removed.
    pub fn removed_pod_count(&self) -> usize {
        self.removed_pod_count
    }

    /// Returns the number of pod objects.
    pub fn pod_objects(&self) -> u64 {
        (self.pods.len() - self.removed_pod_count) as u64
    }

    /// Adds a node. Its Node object is created later, when its kubelet registers.
    ///
    /// The caller must also tell the components that keep an entry for each node: the scheduler, the controllers and
    /// the network.
    pub(crate) fn add_node(&mut self, node: Node) -> NodeId {
        let id = NodeId(self.node_count());
        self.daemon_sets.iter_mut().for_each(DaemonSet::add_node);
        self.nodes.push(node);
        id
    }

    /// Returns whether a node is a Fargate micro-VM. A micro-VM's `GroupId` identifies its Fargate profile, and
    /// profiles are numbered after the last node group.
    #[inline]
    pub(crate) fn is_micro_vm(&self, node: NodeId) -> bool {
        self.nodes[node.index()].group.index() >= self.node_group_count
    }

    /// Returns whether a pod uses the host network, so that it needs neither an IP address nor the pod network.
    pub(crate) fn uses_host_network(&self, pod: &Pod) -> bool {
        self.host_network_by_workload.get(pod.deployment.index()) == Some(&true)
    }

    /// Returns the workload id of the pods of the DaemonSet at `index` in `daemon_sets`. DaemonSet ids come after the
    /// ids of all other workloads, except that a DaemonSet behind a Service uses the id of its serving workload.
    pub(crate) fn daemon_set_id(&self, index: usize) -> WorkloadId {
        self.daemon_set_ids[index]
    }

    /// Returns the index in `daemon_sets` of a workload, if it is a DaemonSet or the serving workload of one.
    pub(crate) fn find_daemon_set(&self, id: WorkloadId) -> Option<usize> {
        let of_serving_workload = || self.daemon_set_ids.iter().position(|other| *other == id);
        id.index().checked_sub(self.deployments.len()).or_else(of_serving_workload)
    }

    /// Returns the index in `daemon_sets` of a workload that is a DaemonSet.
    pub(crate) fn daemon_set_index(&self, id: WorkloadId) -> usize {
        self.find_daemon_set(id).expect("the workload is a DaemonSet")
    }

    /// Returns the index in `stateful_sets` of a workload, if it is a StatefulSet.
    pub(crate) fn stateful_set_index(&self, workload: WorkloadId) -> Option<usize> {
        self.stateful_sets.binary_search_by_key(&workload, |set| set.deployment).ok()
    }

    /// Returns a pod's ordinal in its StatefulSet, or its number in any other workload.
    pub(crate) fn ordinal_of(&self, pod: PodId) -> Option<u32> {
        let state = &self.pods[pod.index()];
        let set = self.stateful_set_index(state.deployment);
        set.map_or(Some(state.number()), |index| self.stateful_sets[index].ordinal_of(pod))
    }

    /// Returns the ReplicaSet of a pod.
    pub(crate) fn replica_set_of(&self, pod: PodId) -> ReplicaSetId {
        let pod = &self.pods[pod.index()];
        let deployment = &self.deployments[pod.deployment.index()];
        // A StatefulSet is modeled with a single ReplicaSet, which holds the pods of all its revisions.
        let newest = deployment.revision();
        deployment.replica_set_of(pod.revision.min(newest))
    }

    /// Counts the removal of a pod object.
    fn record_pod_removal(&mut self, workload: WorkloadId) {
        self.pods.decrement_object_count(workload);
        self.removed_pod_count += 1;
    }

    /// Updates a workload's counts of listed and serving pods after the status of one pod has changed.
    fn update_endpoint_counts(&mut self, workload: WorkloadId, before: PodEndpointStatus, after: PodEndpointStatus) {
        let counts = &mut self.deployments[workload.index()];
        counts.serving = counts.serving + u32::from(after.serving) - u32::from(before.serving);
        counts.listed = counts.listed + u32::from(after.listed) - u32::from(before.listed);
    }

    /// Returns whether the loss of a pod would count as a voluntary disruption.
    fn is_voluntarily_disrupted(&self, pod: &Pod) -> bool {
        pod.node.is_some_and(|node| self.nodes[node.index()].is_voluntarily_disrupted())
            || pod.is_preempted_without_fault
    }

    /// Returns the StatefulSet of a workload. Panics if the workload is not a StatefulSet.
    pub(crate) fn stateful_set_mut(&mut self, workload: WorkloadId) -> &mut StatefulSet {
        let index = self.stateful_set_index(workload).expect("the workload is a StatefulSet");
        &mut self.stateful_sets[index]
    }

    /// Returns the StatefulSet that owns a pod, if any.
    pub(crate) fn stateful_set_of(&mut self, pod: PodId) -> Option<&mut StatefulSet> {
        if self.stateful_sets.is_empty() {
            return None;
        }
        let index = self.stateful_set_index(self.pods[pod.index()].deployment)?;
        Some(&mut self.stateful_sets[index])
    }

    /// Returns the Job of a workload, or `None` if the workload is not a Job.
    pub(crate) fn job_mut(&mut self, workload: WorkloadId) -> Option<&mut Job> {
        let index = self.jobs.binary_search_by_key(&workload, |job| job.deployment).ok()?;
        Some(&mut self.jobs[index])
    }

    /// Returns the timeline event that caused the latest pod loss, scaling or update of a ReplicaSet's workload.
    pub(crate) fn latest_cause_for_replica_set(&self, set: ReplicaSetId) -> Cause {
        self.deployments[self.replica_sets[set.index()].deployment.index()].story
    }

    /// Returns the index of each workload whose rollout is in progress, with the start of the rollout.
    pub(crate) fn unfinished_rollouts(&self) -> impl Iterator<Item = (usize, SimTime)> {
        let stateful = self.stateful_sets.iter().map(|set| (set.deployment.index(), set.rollout_start_time()));
        let deployments = self.deployments.iter().map(Deployment::rollout_requested_at).enumerate();
        deployments.chain(stateful).filter_map(|(workload, start)| Some((workload, start?)))
    }

    /// Records when and why a StatefulSet pod failed or was removed. Does nothing for other pods.
    pub(super) fn record_stateful_pod_loss(&mut self, now: SimTime, pod: PodId, cause: Cause) {
        if let Some(set) = self.stateful_set_of(pod) {
            set.record_pod_loss(pod, now, cause);
        }
    }

    /// Returns whether a node has been cordoned for removal, and its instance is not terminated yet.
    pub(super) fn is_awaiting_termination(&self, node: NodeId) -> bool {
        let state = &self.nodes[node.index()];
        state.is_cordoned() && state.instance() != Instance::Terminated
    }
}

fn initial_daemon_set(planned: &crate::plan::DaemonSet, starts_empty: bool) -> DaemonSet {
    DaemonSet::new(planned.created.is_none() && !starts_empty)
}

fn initial_replica_set(id: u32, planned: &PlannedWorkload, size: u32) -> ReplicaSet {
    let mut set = ReplicaSet::new(WorkloadId(id), 0, size);
    set.is_stateful = planned.control.kind == WorkloadKind::StatefulSet;
    set
}

fn initial_jobs(plan: &Plan) -> Vec<Job> {
    let all = (0..).map(WorkloadId).zip(&plan.deployments);
    all.filter_map(|(id, planned)| planned.control.job.as_ref().map(|job| Job::new(id, job))).collect()
}

fn initial_stateful_sets(plan: &Plan, starts_empty: bool) -> Vec<StatefulSet> {
    let all = (0..).map(WorkloadId).zip(&plan.deployments);
    let stateful = all.filter(|(_, planned)| planned.control.kind == WorkloadKind::StatefulSet);
    let size = |planned: &PlannedWorkload| if starts_empty { 0 } else { planned.replicas };
    stateful.map(|(id, planned)| StatefulSet::new(id, size(planned), planned.control.is_parallel)).collect()
}
