//! The cluster state that all components share: nodes, pods, workloads, node groups and the controllers' queues.
//!
//! The actual state of a node or pod is stored separately from its API object. An API object changes only when etcd
//! commits a write.
//!
//! A run starts in a steady state. Nodes, pods and volumes from a cluster dump keep their locations. The scheduler
//! places all other pods, with different random draws in each replication.
//!
//! | file | contents |
//! | --- | --- |
//! | `node` | an instance and its Node object |
//! | `pod` | a pod's object, containers and endpoint status |
//! | `pod_table` | the copy-on-write table of all pods |
//! | `initial_state` | the state at time 0 |
//! | `handlers` | the notification of all components when a pod changes |
//!
//! Entry points: `on_pod_changed` for a state transition of a pod, `set_pod_readiness` for its Ready condition, and
//! `update_pod` for changes that only affect traffic and metrics. Committed writes arrive through the controllers'
//! `on_cluster_write_committed`.

mod handlers;
pub(crate) mod initial_state;
pub(crate) mod node;
pub(crate) mod pod;
pub(crate) mod pod_table;

use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::controllers::client::ControllerClient;
use crate::engine::controllers::cloud_node::CloudNodes;
use crate::engine::controllers::daemon_set::DaemonSet;
use crate::engine::controllers::deployment::Deployment;
use crate::engine::controllers::drain::Drain;
use crate::engine::controllers::endpoint_slice::Service;
use crate::engine::controllers::job::Job;
use crate::engine::controllers::node_lifecycle::{MonitorPass, NodeLifecycle};
use crate::engine::controllers::pod_autoscaler::Autoscaler;
use crate::engine::controllers::pod_gc::PodGc;
use crate::engine::controllers::replica_set::ReplicaSet;
use crate::engine::controllers::stateful_set::StatefulSet;
use crate::engine::controllers::volumes::Volumes;
use crate::engine::controllers::work_queue::WorkQueue;
use crate::engine::ec2::auto_scaling_group::{AtRiskInstance, NodeGroup};
use crate::engine::ec2::group_update::GroupUpdate;
use crate::engine::fargate::launcher::Fargate;
use crate::engine::fargate::patching::FargatePatch;
use crate::engine::kubelet::cpu_demand::Load;
use crate::engine::kubelet::image_store::ImageStores;
use crate::engine::kubelet::memory::Memory;
use crate::engine::kubelet::root_volume::RootVolumes;
use crate::engine::metrics::cluster::ClusterMetrics;
use crate::engine::metrics::node_scaling::ScalingMetrics;
use crate::engine::metrics::pod_counts::PodCountMetrics;
use crate::engine::metrics::pod_latency::PodLatency;
use crate::engine::metrics::pod_waits::PodWaitTracker;
pub(crate) use crate::engine::metrics::recovery::AvailabilityWait;
use crate::engine::metrics::service_outages::{ServiceGraphMetrics, ServiceOutageMetrics};
use crate::engine::network::initial_addresses::initial_node_limits_by_subnet;
use crate::engine::network::interfaces::Interfaces;
use crate::engine::network::vpc::Vpc;
use crate::engine::network::vpc_cni::AddressPool;
use crate::engine::network::zonal_shift::ZonalShift;
use crate::engine::node_autoscaling::autoscaler::NodeAutoscaler;
use crate::engine::node_autoscaling::karpenter::state::Karpenter;
use crate::engine::scheduler::framework::{Placement, SearchResult};
use crate::engine::scheduler::preemption::Candidate;
use crate::engine::scheduler::queue::{QueueTiming, SchedulerQueue};
use crate::engine::settings::image_pull_settings;
use crate::ids::{Controller, NodeId, PodId, ReplicaSetId, WorkloadId};
use crate::model::Model;
use crate::parameters::Parameters;
use crate::plan::{Images, Plan, WorkloadKind, ZoneId};
use crate::record::Balance;
use crate::record::LastPod;
use crate::spec::Spec;
use node::Node;
use pod::{Pod, ZoneSet};
use pod_table::Pods;
use sim_kernel::stations::TokenBucket;
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};
use sim_study::{Metric, Series};

/// The state of nodes, pods, workloads, node groups and controllers.
#[derive(Clone)]
pub struct ClusterState {
    pub(crate) nodes: Vec<Node>,
    /// The images of the workloads.
    pub(crate) images: Images,
    /// The image pulls of each node, and the pods that wait for them.
    pub(crate) image_stores: ImageStores,
    /// The memory usage of the pods that use more or less memory than they request.
    pub(crate) pod_memory: Memory,
    pub(crate) root_volumes: RootVolumes,
    /// The VPC CNI's IP address pool on each node.
    pub(crate) ip_address_pools: Vec<AddressPool>,
    pub(crate) pods: Pods,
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
    /// The HorizontalPodAutoscaler of each workload. The entry is unused for a workload without one.
    pub(crate) pod_autoscalers: Vec<Autoscaler>,
    /// The CPU load on each workload.
    pub(crate) cpu_loads: Vec<Load>,
    /// The Service of each workload.
    pub(crate) services: Vec<Service>,
    pub(crate) node_groups: Vec<NodeGroup>,
    pub(crate) fargate: Fargate,
    pub(crate) node_lifecycle: NodeLifecycle,
    /// The results of the node lifecycle controller's last check of all nodes. They are kept so that the next check can
    /// reuse the allocated memory.
    pub(crate) last_node_health_check: MonitorPass,
    pub(crate) cloud_node_controller: CloudNodes,
    pub(crate) pod_gc: PodGc,
    pub(crate) kubectl_drain: Drain,
    /// The Fargate OS patching in progress.
    pub(crate) fargate_patching: FargatePatch,
    /// The updates of managed node groups.
    pub(crate) node_group_updates: Vec<GroupUpdate>,
    /// The state of the zonal shift.
    pub(crate) zonal_shift: ZonalShift,
    pub(crate) placement: Placement,
    pub(crate) scheduling_queue: SchedulerQueue,
    /// The result of the current scheduling cycle.
    pub(crate) scheduling_cycle_result: SearchResult,
    /// The preemption candidate of the current scheduling cycle.
    pub(crate) preemption_candidate: Option<Candidate>,
    /// The pods that have preempted other pods and are waiting to be scheduled on their nominated node.
    pub(crate) preemption_nominations: Vec<Nomination>,
    /// The lowest priority of any pod. A pod with this priority cannot preempt, so the scheduler skips its search for
    /// victims.
    pub(crate) lowest_pod_priority: i32,
    /// The API client of each controller, with its queued requests.
    pub(crate) controller_clients: [ControllerClient<(ApiOp, Cause)>; Controller::COUNT],
    /// The controllers' work queues.
    pub(crate) work_queues: [WorkQueue; Controller::COUNT],
    /// The pods that the node lifecycle controller still has to mark unready, by node.
    pub(crate) pods_to_mark_unready: Vec<(NodeId, Vec<PodId>)>,
    /// The next time at which the node lifecycle controller polls its queues of nodes to taint.
    pub(crate) next_taint_poll: Option<SimTime>,
    pub(crate) metrics: ClusterMetrics,
    /// The time during which each Service was down or degraded.
    pub(crate) service_outages: ServiceOutageMetrics,
    pub(crate) service_graph: ServiceGraphMetrics,
    pub(crate) pod_counts: PodCountMetrics,
    /// The startup timestamps of the pod that ended the longest recovery, and of the pod that ended the longest
    /// scale-up. A recovery or scale-up ends when its last pod becomes available.
    pub(crate) last_pod_of_longest_wait: std::collections::BTreeMap<AvailabilityWait, LastPod>,
    /// The reasons why replicas are not serving.
    pub(crate) pod_wait_reasons: PodWaitTracker,
    pub(crate) pod_latency: PodLatency,
    /// The state that Karpenter and the Cluster Autoscaler have in common.
    pub(crate) node_autoscaler: NodeAutoscaler,
    pub(crate) node_scaling_metrics: ScalingMetrics,
    /// The account's EC2 rate limit on instance launches.
    pub(crate) run_instances_limiter: TokenBucket,
    pub(crate) at_risk_spot_instances: Vec<AtRiskInstance>,
    /// The pods whose latest endpoint change has not reached all kube-proxies. Each pod is paired with the zones that
    /// missed the change.
    pub(crate) unpropagated_endpoint_changes: Vec<(ZoneSet, PodId)>,
    /// The zones that are unreachable from the internet or from most other zones.
    pub(crate) partitioned_zones: ZoneSet,
    /// The zones that are partitioned or have no power.
    pub(crate) failed_zones: ZoneSet,
    /// Whether the pods of each workload use the host network.
    host_network_by_workload: Vec<bool>,
    /// The number of nodes that each subnet still has IP addresses for. It is used only to build the initial state.
    pub(crate) initial_node_addresses_left: Vec<u32>,
    removed_pod_count: usize,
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
        now + if now == SimTime::ZERO { period } else { startup_delay.min(period) }.scaled(phase)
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

/// The reservation of a node for a pod that has preempted other pods on that node (`nominatedNodeName`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Nomination {
    pub(crate) pod: PodId,
    pub(crate) priority: i32,
    pub(crate) node: NodeId,
}

impl ClusterState {
    /// Creates the cluster in its steady state. All desired nodes are Ready. Every pod is scheduled and serving, except
    /// that a pod that fits no node is Pending.
    ///
    /// `can_join(group, zone)` returns whether the nodes of that node group in that zone can reach the API server.
    pub fn new(plan: &Plan, can_join: impl Fn(usize, ZoneId) -> bool) -> Self {
        let model = Model::from(plan.clone());
        let key = RunKey::new(0, 0);
        let subnets = &mut Interfaces::new(&plan.cluster.network);
        ClusterState::from_model(&model, key, &mut Karpenter::new(key), &Vpc::of(&model), subnets, can_join)
    }

    /// Creates one possible steady state of a model, for use by lint rules. The seed is fixed, and all nodes are
    /// assumed to reach the API server.
    pub(crate) fn example_steady_state(model: &Model) -> Self {
        let (key, subnets) = (RunKey::new(1, 0), &mut Interfaces::new(&model.cluster.network));
        ClusterState::from_model(model, key, &mut Karpenter::new(key), &Vpc::of(model), subnets, |_, _| true)
    }

    /// Creates the steady state of one replication of a model. IP addresses are allocated from `subnets`. See
    /// [`ClusterState::new`].
    pub(crate) fn from_model(
        model: &Model,
        key: RunKey,
        karpenter: &mut Karpenter,
        vpc: &Vpc,
        subnets: &mut Interfaces,
        can_join: impl Fn(usize, ZoneId) -> bool,
    ) -> Self {
        let parameters = &model.parameters;
        let zones = model.cluster.zones.len();
        // A cluster that is created during the run starts without nodes or workloads.
        let starts_empty = model.creation.is_some();
        let daemon_set_ids: Vec<WorkloadId> =
            Spec::of(model).daemon_pod_workloads().into_iter().map(|index| WorkloadId(index as u32)).collect();
        let has_replicas = |id: u32| !starts_empty && !daemon_set_ids.contains(&WorkloadId(id));
        let size =
            |id: u32, planned: &crate::plan::PlannedWorkload| if has_replicas(id) { planned.replicas } else { 0 };
        let planned = || (0..).zip(&model.deployments).map(|(id, planned)| (id, planned, size(id, planned)));
        let mut state = ClusterState {
            nodes: Vec::new(),
            images: Images::of(model),
            image_stores: ImageStores::new(image_pull_settings(&parameters.image)),
            pod_memory: Memory::default(),
            root_volumes: RootVolumes::new(model),
            ip_address_pools: Vec::new(),
            pods: Pods::default(),
            deployments: planned().map(|(id, _, size)| Deployment::new(size, ReplicaSetId(id))).collect(),
            replica_sets: planned().map(|(id, planned, size)| initial_replica_set(id, planned, size)).collect(),
            stateful_sets: initial_stateful_sets(model, starts_empty),
            jobs: initial_jobs(model),
            volumes: Volumes::default(),
            daemon_sets: model.cluster.daemon_sets.iter().map(|set| initial_daemon_set(set, starts_empty)).collect(),
            pod_autoscalers: vec![Autoscaler::default(); model.deployments.len()],
            cpu_loads: model.deployments.iter().map(initial_cpu_load).collect(),
            services: vec![Service::default(); model.deployments.len()],
            node_groups: model
                .cluster
                .node_groups
                .iter()
                .map(|group| initial_node_group(group, model, starts_empty))
                .collect(),
            fargate: initial_fargate(model, starts_empty),
            node_lifecycle: NodeLifecycle::new(&parameters.node_lifecycle, zones),
            last_node_health_check: MonitorPass::default(),
            cloud_node_controller: CloudNodes::default(),
            kubectl_drain: Drain::default(),
            fargate_patching: FargatePatch::default(),
            node_group_updates: Vec::new(),
            pod_gc: PodGc::new(parameters.controllers.pod_gc_quarantine),
            zonal_shift: ZonalShift::default(),
            placement: Placement::from_model(model).with_daemon_set_ids(&daemon_set_ids),
            scheduling_queue: SchedulerQueue::new(scheduler_queue_timing(model), SimTime::ZERO),
            scheduling_cycle_result: SearchResult::default(),
            preemption_candidate: None,
            preemption_nominations: Vec::new(),
            lowest_pod_priority: lowest_priority(model),
            controller_clients: Controller::ALL.map(|controller| new_controller_client(model, controller)),
            work_queues: Controller::ALL.map(|controller| new_work_queue(model, controller)),
            pods_to_mark_unready: Vec::new(),
            next_taint_poll: None,
            metrics: ClusterMetrics::new(model),
            service_outages: ServiceOutageMetrics::default(),
            service_graph: ServiceGraphMetrics::default(),
            pod_counts: PodCountMetrics::default(),
            last_pod_of_longest_wait: std::collections::BTreeMap::new(),
            pod_wait_reasons: PodWaitTracker::new(model),
            pod_latency: PodLatency::new(model),
            node_autoscaler: NodeAutoscaler::default(),
            node_scaling_metrics: ScalingMetrics::new(model),
            run_instances_limiter: TokenBucket::per_second(
                parameters.ec2.run_instances_rate,
                parameters.ec2.run_instances_burst,
            ),
            at_risk_spot_instances: Vec::new(),
            unpropagated_endpoint_changes: Vec::new(),
            partitioned_zones: ZoneSet::default(),
            failed_zones: ZoneSet::default(),
            host_network_by_workload: Spec::of(model)
                .workloads()
                .map(|workload| workload.pod_owner().uses_host_network())
                .collect(),
            initial_node_addresses_left: initial_node_limits_by_subnet(model, subnets),
            removed_pod_count: 0,
            daemon_set_ids,
        };
        state.create_initial_nodes_and_pods(model, key, karpenter, vpc, subnets, can_join);
        state.service_outages = ServiceOutageMetrics::new(model, &state.deployments);
        let (collector, workloads) = state.service_graph_and_workloads();
        *collector = ServiceGraphMetrics::new(model, workloads, key);
        state
    }

    /// Stops counting an instance toward the size of its group, unless it is already not counted. The caller must then
    /// cordon or terminate it.
    pub(crate) fn stop_counting_instance(&mut self, node: NodeId) {
        let node = &self.nodes[node.index()];
        if node.counts_toward_group() {
            self.node_groups[node.group.index()].record_termination(node.zone);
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
    pub(crate) fn add_node(&mut self, plan: &Plan, node: Node) {
        self.placement.add(node.zone, node.offering, plan.cluster.offering(node.offering));
        self.daemon_sets.iter_mut().for_each(DaemonSet::add_node);
        self.node_lifecycle.add(node.zone);
        if plan.is_of_auto_mode(node.group) {
            let parameters = &plan.parameters.karpenter;
            let (qps, burst) = (parameters.auto_mode_registry_qps, parameters.auto_mode_registry_burst);
            self.image_stores.set_pull_rate_limit(NodeId(self.node_count()), qps, burst);
        }
        self.nodes.push(node);
        self.ip_address_pools.push(AddressPool::new(SimTime::ZERO));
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

    /// Returns the ReplicaSet of a pod.
    pub(crate) fn replica_set_of(&self, pod: PodId) -> ReplicaSetId {
        let pod = &self.pods[pod.index()];
        let deployment = &self.deployments[pod.deployment.index()];
        // A StatefulSet is modeled with a single ReplicaSet, which holds the pods of all its revisions.
        let newest = deployment.revision();
        deployment.replica_set_of(pod.revision.min(newest))
    }

    /// Counts the removal of a pod object.
    fn record_pod_removal(&mut self, workload: WorkloadId, was_pending: bool) {
        self.pods.decrement_object_count(workload);
        self.removed_pod_count += 1;
        self.metrics.on_pod_removed(was_pending);
    }

    /// Returns the conservation checks of all queues and tables. A check verifies that no item has vanished: every item
    /// that entered a queue must have left, been dropped, or still be queued.
    fn conservation_checks(&self, plan: &Plan) -> Vec<Balance> {
        let mut balances = self.metrics.conservation_checks(&self.nodes, &self.pods);
        if !plan.cluster.fargate_profiles.is_empty() {
            balances.push(self.fargate.balance());
        }
        for (group, planned) in self.node_groups.iter().zip(&plan.cluster.node_groups) {
            balances.push(group.balance(format!("node group {}", planned.name)));
        }
        balances.push(self.placement.balance(&self.pods));
        balances.extend(self.scheduling_queue.balances());
        for (zone, planned) in (0..).zip(&plan.cluster.zones) {
            balances
                .push(self.node_lifecycle.taint_balance(ZoneId(zone), format!("nodes to taint in {}", planned.name)));
        }
        let is_reported = |controller: &Controller| match controller {
            Controller::StatefulSet | Controller::AttachDetach => !self.stateful_sets.is_empty(),
            Controller::Job => !self.jobs.is_empty(),
            _ => true,
        };
        for controller in Controller::ALL.into_iter().filter(is_reported) {
            let name = controller.name();
            balances.push(self.controller_clients[controller.index()].balance(format!("requests of the {name}")));
            balances.push(self.work_queues[controller.index()].balance(format!("work queue of the {name}")));
        }
        balances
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

    /// Returns the metrics, time series and conservation checks of nodes, pods and controllers at the end of a run.
    /// `control_plane_update_start` is the start time of a control plane update that is still in progress, if any.
    pub(crate) fn collect_final_metrics(
        &mut self,
        model: &Model,
        end: SimTime,
        control_plane_update_start: Option<SimTime>,
    ) -> (Vec<Metric>, Vec<Series>, Vec<Balance>) {
        let rollout = self
            .unfinished_rollouts()
            .map(|(index, start)| self.metrics.refused_changes.rollout_due_at(WorkloadId(index as u32), start))
            .min();
        self.metrics.close_unfinished_updates(end, rollout, control_plane_update_start);
        let mut metrics = self.metrics.finish_metrics(end, &self.pods);
        metrics.extend(self.pod_latency.finish_metrics());
        metrics.extend(self.node_scaling_metrics.finish_metrics(end, model.objects.reports_zero_autoscaler_waits));
        let series = self.metrics.finish_series(model, end);
        let balances = self.conservation_checks(model);
        (metrics, series, balances)
    }
}

fn initial_cpu_load(planned: &crate::plan::PlannedWorkload) -> Load {
    let mut load = Load::default();
    if let Some(milli_cpu) = planned.control.load_milli_cpu {
        load.set_demand(SimTime::ZERO, milli_cpu);
    }
    load
}

fn initial_fargate(model: &Model, starts_empty: bool) -> Fargate {
    let fargate = Fargate::from_spec(Spec::of(model));
    if starts_empty { fargate.with_profiles_uncreated() } else { fargate }
}

fn initial_node_group(planned: &crate::plan::NodeGroup, model: &Model, starts_empty: bool) -> NodeGroup {
    let kubelet_minor_version =
        model.objects.kubelet_versions.get(&planned.name).copied().unwrap_or(model.cluster.version.minor);
    if starts_empty {
        NodeGroup::unmade(planned, kubelet_minor_version)
    } else {
        NodeGroup::new(planned, kubelet_minor_version)
    }
}

fn initial_daemon_set(planned: &crate::plan::DaemonSet, starts_empty: bool) -> DaemonSet {
    DaemonSet::new(planned.created.is_none() && !starts_empty)
}

fn initial_replica_set(id: u32, planned: &crate::plan::PlannedWorkload, size: u32) -> ReplicaSet {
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
    let size = |planned: &crate::plan::PlannedWorkload| if starts_empty { 0 } else { planned.replicas };
    stateful.map(|(id, planned)| StatefulSet::new(id, size(planned), planned.control.is_parallel)).collect()
}

fn scheduler_queue_timing(plan: &Plan) -> QueueTiming {
    let scheduler = &plan.parameters.scheduler;
    QueueTiming {
        backoff_base: scheduler.backoff_base,
        backoff_max: scheduler.backoff_max,
        backoff_flush: scheduler.backoff_flush,
        unschedulable_max: scheduler.unschedulable_max,
        unschedulable_flush: scheduler.unschedulable_flush,
    }
}

fn new_controller_client(plan: &Plan, controller: Controller) -> ControllerClient<(ApiOp, Cause)> {
    let (rate, burst) = client_qps_and_burst(&plan.parameters, controller);
    let controllers = &plan.parameters.controllers;
    let client = ControllerClient::new(rate, burst, controllers.retry_backoff, controllers.pace);
    match controller {
        Controller::TaintEviction => client.with_workers(controllers.node_workers as u32),
        Controller::PodGc | Controller::CloudNode => client.with_workers(1),
        _ => client,
    }
}

fn new_work_queue(plan: &Plan, controller: Controller) -> WorkQueue {
    let controllers = &plan.parameters.controllers;
    let (base, max) = (controllers.work_backoff_base, controllers.work_backoff_max);
    let workers = match controller {
        Controller::NodeLifecycle => controllers.node_workers,
        Controller::DaemonSet => controllers.daemon_set_syncs,
        Controller::AttachDetach => u64::from(u32::MAX), // Each volume has its own worker.
        _ => controllers.concurrent_syncs,
    };
    WorkQueue::new(workers as u32, base, max)
}

/// Returns the QPS and burst of a controller's client.
pub(crate) fn client_qps_and_burst(parameters: &Parameters, controller: Controller) -> (f64, u64) {
    match controller {
        Controller::Scheduler => (parameters.scheduler.qps, parameters.scheduler.burst),
        Controller::Drain => (parameters.controllers.drain_qps, parameters.controllers.drain_burst),
        _ => (parameters.controllers.qps, parameters.controllers.burst),
    }
}

/// Returns the lowest priority of any workload.
fn lowest_priority(plan: &Plan) -> i32 {
    let workloads = plan.deployments.len() + plan.cluster.daemon_sets.len();
    (0..workloads).map(|index| plan.priority(index)).min().unwrap_or(0)
}
