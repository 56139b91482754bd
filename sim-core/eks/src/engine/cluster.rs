//! The cluster state: nodes, pods, workloads, node groups and the controllers that act on them.
//!
//! What acts on this state lies in the journeys; `journeys/controllers/objects.rs` says what a committed write changes.

pub(crate) mod handlers;
pub(crate) mod initial;
pub(crate) mod node;
pub(crate) mod pod;
pub(crate) mod pod_table;

use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::conservation::Balance;
use crate::engine::controllers::client::ControllerClient;
use crate::engine::controllers::cloud_node::CloudNodes;
use crate::engine::controllers::daemon_set::DaemonSet;
use crate::engine::controllers::deployment::Deployment;
use crate::engine::controllers::drain::Drain;
use crate::engine::controllers::endpoint_slice::Service;
use crate::engine::controllers::job::Job;
use crate::engine::controllers::node_lifecycle::{Look, NodeLifecycle};
use crate::engine::controllers::pod_autoscaler::Autoscaler;
use crate::engine::controllers::pod_gc::PodGc;
use crate::engine::controllers::replica_set::ReplicaSet;
use crate::engine::controllers::stateful_set::StatefulSet;
use crate::engine::controllers::volumes::Volumes;
use crate::engine::controllers::work_queue::WorkQueue;
use crate::engine::ec2::auto_scaling_group::{AtRisk, NodeGroup};
use crate::engine::ec2::group_update::GroupUpdate;
use crate::engine::fargate::launcher::Fargate;
use crate::engine::fargate::patching::FargatePatch;
use crate::engine::kubelet::image_store::ImageStores;
use crate::engine::kubelet::load::Load;
use crate::engine::kubelet::memory::Memory;
use crate::engine::metrics::cluster::ClusterProbe;
use crate::engine::metrics::node_scaling::ScalingProbe;
use crate::engine::metrics::pod_counts::PodCounts;
use crate::engine::metrics::pod_latency::PodLatency;
use crate::engine::metrics::pod_waits::PodWaitProbe;
pub(crate) use crate::engine::metrics::recovery::Wait;
use crate::engine::metrics::service_outages::Outages;
use crate::engine::network::vpc_cni::AddressPool;
use crate::engine::network::zonal_shift::ZonalShift;
use crate::engine::node_autoscaling::autoscaler::NodeAutoscaler;
use crate::engine::node_autoscaling::cluster_autoscaler::estimator::ClusterAutoscaler;
use crate::engine::node_autoscaling::karpenter::provisioner::Karpenter;
use crate::engine::scheduler::framework::{Found, Placement};
use crate::engine::scheduler::preemption::Candidate;
use crate::engine::scheduler::queue::{QueueTiming, SchedulerQueue};
use crate::engine::settings::pull_settings;
use crate::ids::{Controller, NodeId, PodId, ReplicaSetId, WorkloadId};
use crate::model::Model;
use crate::parameters::Parameters;
use crate::plan::{Images, Plan, WorkloadKind, ZoneId};
use crate::record::LastPod;
use crate::spec::Spec;
use node::Node;
use pod::ZoneSet;
use pod_table::Pods;
use sim_kernel::stations::TokenBucket;
use sim_kernel::{Purpose, RunKey, SimDuration, SimTime};

/// Nodes, pods, Deployments, node groups and controllers.
#[derive(Clone)]
pub struct ClusterState {
    pub(crate) nodes: Vec<Node>,
    /// The images of the workloads.
    pub(crate) images: Images,
    /// The images that nodes pull, and the pods that wait for them.
    pub(crate) image_stores: ImageStores,
    /// The memory that pods use which do not use what they request.
    pub(crate) memory: Memory,
    /// The addresses of each node's pods.
    pub(crate) pools: Vec<AddressPool>,
    pub(crate) pods: Pods,
    pub(crate) deployments: Vec<Deployment>,
    pub(crate) replica_sets: Vec<ReplicaSet>,
    /// What the StatefulSets know of their ordinals.
    pub(crate) stateful_sets: Vec<StatefulSet>,
    /// The Jobs of the plan.
    pub(crate) jobs: Vec<Job>,
    /// The volumes that the pods of StatefulSets claim.
    pub(crate) volumes: Volumes,
    /// The DaemonSets of the plan.
    pub(crate) daemon_sets: Vec<DaemonSet>,
    /// The HorizontalPodAutoscalers of the Deployments that have one.
    pub(crate) autoscalers: Vec<Autoscaler>,
    /// The demands on the Deployments.
    pub(crate) loads: Vec<Load>,
    /// The Services in front of the Deployments, by these.
    pub(crate) services: Vec<Service>,
    pub(crate) groups: Vec<NodeGroup>,
    pub(crate) fargate: Fargate,
    pub(crate) lifecycle: NodeLifecycle,
    /// What the last look found; kept so that looks allocate nothing.
    pub(crate) look: Look,
    pub(crate) cloud_nodes: CloudNodes,
    pub(crate) pod_gc: PodGc,
    pub(crate) drain: Drain,
    /// The patch of Fargate that is under way.
    pub(crate) patch: FargatePatch,
    /// The updates of managed node groups.
    pub(crate) updates: Vec<GroupUpdate>,
    /// The zone that the cluster is shifted away from.
    pub(crate) shift: ZonalShift,
    pub(crate) placement: Placement,
    pub(crate) scheduler: SchedulerQueue,
    /// What the scheduler found for the pod in its cycle.
    pub(crate) found: Found,
    /// Whom that pod would have to evict.
    pub(crate) candidate: Option<Candidate>,
    /// The pods that are to get the room of others.
    pub(crate) nominations: Vec<Nomination>,
    /// The lowest priority that any pod has.
    pub(crate) lowest_priority: i32,
    /// The controllers' clients, with what each has still to send.
    pub(crate) clients: [ControllerClient<(ApiOp, Cause)>; Controller::COUNT],
    /// The controllers' work queues.
    pub(crate) work: [WorkQueue; Controller::COUNT],
    /// The pods that the workers of the node lifecycle controller have still to mark not ready, by node.
    pub(crate) marking: Vec<(NodeId, Vec<PodId>)>,
    /// When the queues of nodes to taint are looked at next.
    pub(crate) taint_alarm: Option<SimTime>,
    pub(crate) probe: ClusterProbe,
    /// How long each service is down or degraded.
    pub(crate) outages: Outages,
    pub(crate) pod_counts: PodCounts,
    /// The pod with which the longest wait of each kind ended.
    pub(crate) last_pods: std::collections::BTreeMap<Wait, LastPod>,
    /// What the replicas that do not serve wait for.
    pub(crate) pod_waits: PodWaitProbe,
    pub(crate) latency: PodLatency,
    /// The autoscaler of the nodes, if there is one, whichever it is.
    pub(crate) autoscaler: NodeAutoscaler,
    /// What it remembers where it is Karpenter.
    pub(crate) karpenter: Karpenter,
    /// What it remembers where it is the Cluster Autoscaler.
    pub(crate) scaler: ClusterAutoscaler,
    pub(crate) scaling: ScalingProbe,
    /// Instances that EC2 lets the account launch.
    pub(crate) run_instances: TokenBucket,
    pub(crate) spot_at_risk: Vec<AtRisk>,
    /// Pods of which the kube-proxies of some zones have not heard what the API says of them.
    pub(crate) unheard: Vec<(ZoneSet, PodId)>,
    /// The zones that most others do not reach.
    pub(crate) cut_off: ZoneSet,
    gone: usize,
}

/// The clocks that a leader winds up.
#[derive(Clone, Copy)]
pub(crate) enum Clock {
    /// Looks at all nodes.
    NodeMonitor,
    /// Looks at the queues of nodes to taint.
    TaintPoll,
    /// Looks at NotReady nodes' instances.
    CloudNodes,
    /// Looks for pods of nodes that are gone.
    PodGc,
    /// Looks through the scheduler's queues.
    SchedulerQueue,
}

const PHASE: Purpose = Purpose::new("cluster/phase");

impl Clock {
    /// Returns the first tick of a timer that a leader starts at `now`. At time 0 the phase is uniform over the period.
    /// Later, timers start within a short startup delay, so that they never tick at the same instant.
    pub(crate) fn first_tick(
        self,
        model: &Model,
        key: RunKey,
        now: SimTime,
        period: SimDuration,
        generation: u32,
    ) -> SimTime {
        let phase = key.draw(PHASE, self as u64, u64::from(generation)).uniform();
        let startup_delay = model.parameters.controllers.wind_up;
        now + if now == SimTime::ZERO { period } else { startup_delay.min(period) }.scaled(phase)
    }
}

/// Who watches what: whose the watch delay is.
#[derive(Clone, Copy)]
pub(crate) enum Watcher {
    /// A controller, of a node's heartbeat.
    Heartbeat(NodeId),
    /// A kubelet, a controller or the scheduler, of a pod.
    Pod(PodId),
    /// A controller, of a key of its work queue.
    Key(Controller, u32),
}

/// A pod that is to get the room of others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Nomination {
    /// Which.
    pub(crate) pod: PodId,
    /// Its priority.
    pub(crate) priority: i32,
    /// Where.
    pub(crate) node: NodeId,
}

impl ClusterState {
    /// The cluster in its steady state: every wanted node Ready, every pod where the scheduler puts it and serving, or
    /// Pending where there is no room.
    pub fn new(plan: &Plan, joins: impl Fn(usize, ZoneId) -> bool) -> Self {
        ClusterState::of_model(&Model::from(plan.clone()), RunKey::new(0, 0), joins)
    }

    /// The same for one replication of a model. `joins` tells whether the nodes of a group in a zone reach the API server.
    pub(crate) fn of_model(plan: &Model, key: RunKey, joins: impl Fn(usize, ZoneId) -> bool) -> Self {
        let parameters = &plan.parameters;
        let zones = plan.cluster.zones.len();
        // A cluster that is created in the run has nothing of what it will have.
        let begins_empty = plan.creation.is_some();
        let size = |planned: &crate::plan::Deployment| if begins_empty { 0 } else { planned.replicas };
        let planned = || (0..).zip(&plan.deployments).map(|(id, planned)| (id, planned, size(planned)));
        let mut state = ClusterState {
            nodes: Vec::new(),
            images: Images::of(plan),
            image_stores: ImageStores::new(pull_settings(&parameters.image)),
            memory: Memory::default(),
            pools: Vec::new(),
            pods: Pods::default(),
            deployments: planned().map(|(id, _, size)| Deployment::new(size, ReplicaSetId(id))).collect(),
            replica_sets: planned().map(|(id, planned, size)| replica_set(id, planned, size)).collect(),
            stateful_sets: stateful_sets(plan, begins_empty),
            jobs: jobs(plan),
            volumes: Volumes::default(),
            daemon_sets: plan.cluster.daemon_sets.iter().map(|set| daemon_set(set, begins_empty)).collect(),
            autoscalers: vec![Autoscaler::default(); plan.deployments.len()],
            loads: plan.deployments.iter().map(load).collect(),
            services: vec![Service::default(); plan.deployments.len()],
            groups: plan.cluster.node_groups.iter().map(|group| node_group(group, plan, begins_empty)).collect(),
            fargate: fargate_at_start(plan, begins_empty),
            lifecycle: NodeLifecycle::new(&parameters.node_lifecycle, zones),
            look: Look::default(),
            cloud_nodes: CloudNodes::default(),
            drain: Drain::default(),
            patch: FargatePatch::default(),
            updates: Vec::new(),
            pod_gc: PodGc::new(parameters.controllers.pod_gc_quarantine),
            shift: ZonalShift::default(),
            placement: Placement::of_model(plan),
            scheduler: SchedulerQueue::new(queue_timing(plan), SimTime::ZERO),
            found: Found::default(),
            candidate: None,
            nominations: Vec::new(),
            lowest_priority: lowest_priority(plan),
            clients: Controller::ALL.map(|controller| client(plan, controller)),
            work: Controller::ALL.map(|controller| work_queue(plan, controller)),
            marking: Vec::new(),
            taint_alarm: None,
            probe: ClusterProbe::new(plan),
            outages: Outages::default(),
            pod_counts: PodCounts::default(),
            last_pods: std::collections::BTreeMap::new(),
            pod_waits: PodWaitProbe::new(plan),
            latency: PodLatency::new(plan),
            autoscaler: NodeAutoscaler::default(),
            karpenter: Karpenter::default(),
            scaler: ClusterAutoscaler::new(plan.cluster.node_groups.len()),
            scaling: ScalingProbe::new(plan),
            run_instances: TokenBucket::per_second(
                parameters.ec2.run_instances_rate,
                parameters.ec2.run_instances_burst,
            ),
            spot_at_risk: Vec::new(),
            unheard: Vec::new(),
            cut_off: ZoneSet::default(),
            gone: 0,
        };
        let offerings = plan.cluster.node_groups.iter().flat_map(|group| &group.offerings);
        state.karpenter.prices = offerings.map(|offering| plan.price_of(offering)).collect();
        state.fill(plan, key, joins);
        state.outages = Outages::new(plan, &state.deployments);
        state
    }

    /// Nodes that there ever were, in the order of their ids.
    pub fn node_count(&self) -> u32 {
        self.nodes.len() as u32
    }

    /// The zone of a node.
    pub fn zone_of(&self, node: NodeId) -> ZoneId {
        self.nodes[node.index()].zone
    }

    /// Whether the API holds a Node object of it.
    pub fn node_object_exists(&self, node: NodeId) -> bool {
        self.nodes[node.index()].ready().is_some()
    }

    /// Node objects in the API.
    pub fn node_objects(&self) -> u64 {
        self.nodes.iter().filter(|node| node.ready().is_some()).count() as u64
    }

    /// Pods that are gone.
    pub fn gone(&self) -> usize {
        self.gone
    }

    /// Pod objects in the API.
    pub fn pod_objects(&self) -> u64 {
        (self.pods.len() - self.gone) as u64
    }

    /// A node comes into being; its Node object follows once its kubelet registers.
    pub(crate) fn add_node(&mut self, plan: &Plan, node: Node) {
        self.placement.add(node.zone, node.offering, plan.cluster.offering(node.offering));
        self.daemon_sets.iter_mut().for_each(DaemonSet::add_node);
        self.lifecycle.add(node.zone);
        if plan.is_of_auto_mode(node.group) {
            let parameters = &plan.parameters.karpenter;
            let (qps, burst) = (parameters.auto_mode_registry_qps, parameters.auto_mode_registry_burst);
            self.image_stores.limit(NodeId(self.node_count()), qps, burst);
        }
        self.nodes.push(node);
        self.pools.push(AddressPool::new(SimTime::ZERO));
    }

    /// What the pods of a DaemonSet belong to.
    pub(crate) fn daemon_set_id(&self, index: usize) -> WorkloadId {
        WorkloadId((self.deployments.len() + index) as u32)
    }

    /// The DaemonSet that pods belong to.
    pub(crate) fn daemon_set_index(&self, id: WorkloadId) -> usize {
        id.index() - self.deployments.len()
    }

    /// The place of a StatefulSet in the table of its kind.
    pub(crate) fn stateful_index(&self, deployment: WorkloadId) -> Option<usize> {
        self.stateful_sets.binary_search_by_key(&deployment, |set| set.deployment).ok()
    }

    /// The ReplicaSet of a pod.
    pub(crate) fn set_of(&self, pod: PodId) -> ReplicaSetId {
        let pod = &self.pods[pod.index()];
        let deployment = &self.deployments[pod.deployment.index()];
        // A StatefulSet has one set of pods, whatever their template.
        let newest = deployment.revision();
        deployment.set(pod.revision.min(newest))
    }

    /// A pod's object goes.
    pub(crate) fn forget_pod(&mut self, workload: WorkloadId, was_pending: bool) {
        self.pods.loses_object(workload);
        self.gone += 1;
        self.probe.pod_is_gone(was_pending);
    }

    /// Conservation: what came to a station of this half must have left it, been lost, or be inside.
    pub(crate) fn balances(&self, plan: &Plan) -> Vec<Balance> {
        let mut balances = self.probe.balances(&self.nodes, &self.pods);
        if !plan.cluster.fargate_profiles.is_empty() {
            balances.push(self.fargate.balance());
        }
        for (group, planned) in self.groups.iter().zip(&plan.cluster.node_groups) {
            balances.push(group.balance(format!("node group {}", planned.name)));
        }
        balances.push(self.placement.balance(&self.pods));
        balances.extend(self.scheduler.balances());
        for (zone, planned) in (0..).zip(&plan.cluster.zones) {
            balances.push(self.lifecycle.taint_balance(ZoneId(zone), format!("nodes to taint in {}", planned.name)));
        }
        let is_listed = |controller: &Controller| match controller {
            Controller::StatefulSet | Controller::AttachDetach => !self.stateful_sets.is_empty(),
            Controller::Job => !self.jobs.is_empty(),
            _ => true,
        };
        for controller in Controller::ALL.into_iter().filter(is_listed) {
            let name = controller.name();
            balances.push(self.clients[controller.index()].balance(format!("requests of the {name}")));
            balances.push(self.work[controller.index()].balance(format!("work queue of the {name}")));
        }
        balances
    }

    /// Returns the StatefulSet of a workload, which must be one.
    pub(crate) fn stateful_set_mut(&mut self, workload: WorkloadId) -> &mut StatefulSet {
        let index = self.stateful_index(workload).expect("the workload is a StatefulSet");
        &mut self.stateful_sets[index]
    }

    /// Returns the StatefulSet that owns a pod, if any.
    pub(crate) fn stateful_set_of(&mut self, pod: PodId) -> Option<&mut StatefulSet> {
        if self.stateful_sets.is_empty() {
            return None;
        }
        let index = self.stateful_index(self.pods[pod.index()].deployment)?;
        Some(&mut self.stateful_sets[index])
    }

    /// Returns the Job of a workload, if it is one.
    pub(crate) fn job_mut(&mut self, workload: WorkloadId) -> Option<&mut Job> {
        let index = self.jobs.binary_search_by_key(&workload, |job| job.deployment).ok()?;
        Some(&mut self.jobs[index])
    }

    /// Returns the cause of the latest change to a ReplicaSet's workload.
    pub(crate) fn cause_of_set(&self, set: ReplicaSetId) -> Cause {
        self.deployments[self.replica_sets[set.index()].deployment.index()].story
    }
}

fn load(planned: &crate::plan::Deployment) -> Load {
    let mut load = Load::default();
    if let Some(milli_cpu) = planned.control.load_milli_cpu {
        load.changes(SimTime::ZERO, milli_cpu);
    }
    load
}

fn fargate_at_start(plan: &Model, begins_empty: bool) -> Fargate {
    let fargate = Fargate::of_spec(Spec::of(plan));
    if begins_empty { fargate.begins_without_profiles() } else { fargate }
}

fn node_group(planned: &crate::plan::NodeGroup, plan: &Model, begins_empty: bool) -> NodeGroup {
    let kubelet = plan.objects.kubelet_versions.get(&planned.name).copied().unwrap_or(plan.cluster.version.minor);
    if begins_empty { NodeGroup::unmade(planned, kubelet) } else { NodeGroup::new(planned, kubelet) }
}

fn daemon_set(planned: &crate::plan::DaemonSet, begins_empty: bool) -> DaemonSet {
    DaemonSet::new(planned.created.is_none() && !begins_empty)
}

fn replica_set(id: u32, planned: &crate::plan::Deployment, size: u32) -> ReplicaSet {
    let mut set = ReplicaSet::new(WorkloadId(id), 0, size);
    set.is_stateful = planned.control.kind == WorkloadKind::StatefulSet;
    set
}

fn jobs(plan: &Plan) -> Vec<Job> {
    let all = (0..).map(WorkloadId).zip(&plan.deployments);
    all.filter_map(|(id, planned)| planned.control.job.as_ref().map(|job| Job::new(id, job))).collect()
}

fn stateful_sets(plan: &Plan, begins_empty: bool) -> Vec<StatefulSet> {
    let all = (0..).map(WorkloadId).zip(&plan.deployments);
    let own = all.filter(|(_, planned)| planned.control.kind == WorkloadKind::StatefulSet);
    let size = |planned: &crate::plan::Deployment| if begins_empty { 0 } else { planned.replicas };
    own.map(|(id, planned)| StatefulSet::new(id, size(planned), planned.control.is_parallel)).collect()
}

fn queue_timing(plan: &Plan) -> QueueTiming {
    let scheduler = &plan.parameters.scheduler;
    QueueTiming {
        backoff_base: scheduler.backoff_base,
        backoff_max: scheduler.backoff_max,
        backoff_flush: scheduler.backoff_flush,
        unschedulable_max: scheduler.unschedulable_max,
        unschedulable_flush: scheduler.unschedulable_flush,
    }
}

fn client(plan: &Plan, controller: Controller) -> ControllerClient<(ApiOp, Cause)> {
    let (rate, burst) = client_rate(&plan.parameters, controller);
    let controllers = &plan.parameters.controllers;
    let client = ControllerClient::new(rate, burst, controllers.retry_backoff, controllers.pace);
    match controller {
        Controller::TaintEviction => client.with_workers(controllers.node_workers as u32),
        Controller::PodGc | Controller::CloudNode => client.with_workers(1),
        _ => client,
    }
}

fn work_queue(plan: &Plan, controller: Controller) -> WorkQueue {
    let controllers = &plan.parameters.controllers;
    let (base, max) = (controllers.work_backoff_base, controllers.work_backoff_max);
    let workers = match controller {
        Controller::NodeLifecycle => controllers.node_workers,
        Controller::DaemonSet => controllers.daemon_set_syncs,
        Controller::AttachDetach => u64::from(u32::MAX), // each volume has its own
        _ => controllers.concurrent_syncs,
    };
    WorkQueue::new(workers as u32, base, max)
}

/// Requests per second and burst of a controller's client.
pub(crate) fn client_rate(parameters: &Parameters, controller: Controller) -> (f64, u64) {
    match controller {
        Controller::Scheduler => (parameters.scheduler.qps, parameters.scheduler.burst),
        Controller::Drain => (parameters.controllers.drain_qps, parameters.controllers.drain_burst),
        _ => (parameters.controllers.qps, parameters.controllers.burst),
    }
}

/// The lowest priority that any pod has.
fn lowest_priority(plan: &Plan) -> i32 {
    let workloads = plan.deployments.len() + plan.cluster.daemon_sets.len();
    (0..workloads).map(|index| plan.priority(index)).min().unwrap_or(0)
}
