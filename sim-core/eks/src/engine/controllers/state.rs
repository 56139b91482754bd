//! The policies and state of the controllers, with their work queues and API clients.

use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::api_server::state::ApiLayer;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::Ready;
use crate::engine::cluster::pod::{Pod, ZoneSet};
use crate::engine::controllers::argo_rollout::RolloutProgress;
use crate::engine::controllers::budgets::Budgets;
use crate::engine::controllers::client::ControllerClient;
use crate::engine::controllers::cloud_node::CloudNodes;
use crate::engine::controllers::cron_job::CronJobs;
use crate::engine::controllers::drain::Drain;
use crate::engine::controllers::node_lifecycle::{MonitorPass, NodeLifecycle};
use crate::engine::controllers::pod_autoscaler::Autoscaler;
use crate::engine::controllers::pod_gc::PodGc;
use crate::engine::controllers::quotas::Quotas;
use crate::engine::controllers::taint_eviction::TaintEviction;
use crate::engine::controllers::work_queue::WorkQueue;
use crate::engine::settings::parameters_for_api_server;
use crate::ids::{Component, Controller, NodeId, PodId, WorkloadId};
use crate::model::Model;
use crate::objects::{Rollout, UpdateStrategy};
use crate::parameters::Parameters;
use crate::plan::{Plan, ZoneId};
use crate::record::Balance;
use crate::spec::Spec;
use sim_kernel::SimTime;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A sync that is scheduled for later.
#[derive(Clone, Copy)]
pub(super) struct DelayedSync {
    pub(super) due_at: SimTime,
    /// The generation of the leader that scheduled the sync.
    pub(super) generation: u32,
}

/// The settings and state of the controllers: PodDisruptionBudgets, ResourceQuotas, tolerations, update strategies,
/// CronJobs, autoscalers, the response to failed nodes, and each controller's queues. Built from the model at the start
/// of each run.
#[derive(Clone)]
pub(crate) struct Controllers {
    pub(super) budgets: Arc<Budgets>,
    pub(crate) quotas: Quotas,
    pub(super) taint_eviction: TaintEviction,
    pub(super) cron_jobs: CronJobs,
    /// The update strategy and `minReadySeconds` of each workload.
    pub(super) rollout_settings: Arc<[Rollout]>,
    /// The progress of each Argo Rollout that is being updated.
    pub(super) argo_rollout_progress: BTreeMap<WorkloadId, RolloutProgress>,
    /// The most recently promoted revision of each Argo Rollout.
    pub(super) stable_revisions: BTreeMap<WorkloadId, u32>,
    /// The syncs that are scheduled for later, by controller index and work queue key.
    pub(super) delayed_syncs: BTreeMap<(usize, u32), DelayedSync>,
    /// The HorizontalPodAutoscaler of each workload. The entry is unused for a workload without one.
    pub(super) pod_autoscalers: Vec<Autoscaler>,
    pub(super) node_lifecycle: NodeLifecycle,
    /// The results of the node lifecycle controller's last check of all nodes. They are kept so that the next check can
    /// reuse the allocated memory.
    pub(super) last_node_health_check: MonitorPass,
    /// The pods that the node lifecycle controller still has to mark unready, by node.
    pub(super) pods_to_mark_unready: Vec<(NodeId, Vec<PodId>)>,
    /// The next time at which the node lifecycle controller polls its queues of nodes to taint.
    pub(super) next_taint_poll: Option<SimTime>,
    pub(super) cloud_node_controller: CloudNodes,
    pub(super) pod_gc: PodGc,
    pub(super) kubectl_drain: Drain,
    /// The API client of each controller, with its queued requests.
    pub(super) clients: [ControllerClient<(ApiOp, Cause)>; Controller::COUNT],
    /// The controllers' work queues.
    pub(super) work_queues: [WorkQueue; Controller::COUNT],
    /// The pods whose latest endpoint change has not reached all kube-proxies. Each pod is paired with the zones that
    /// missed the change.
    pub(super) unpropagated_endpoint_changes: Vec<(ZoneSet, PodId)>,
}

impl Controllers {
    pub(crate) fn new(model: &Model) -> Self {
        Controllers {
            budgets: Arc::new(Budgets::new(model)),
            quotas: Quotas::new(model),
            taint_eviction: TaintEviction::new(model),
            cron_jobs: CronJobs::new(model),
            rollout_settings: Spec::of(model).workloads().map(|workload| workload.rollout_settings()).collect(),
            argo_rollout_progress: BTreeMap::new(),
            stable_revisions: BTreeMap::new(),
            delayed_syncs: BTreeMap::new(),
            pod_autoscalers: vec![Autoscaler::default(); model.deployments.len()],
            node_lifecycle: NodeLifecycle::new(&model.parameters.node_lifecycle, model.cluster.zones.len()),
            last_node_health_check: MonitorPass::default(),
            pods_to_mark_unready: Vec::new(),
            next_taint_poll: None,
            cloud_node_controller: CloudNodes::default(),
            pod_gc: PodGc::new(model.parameters.controllers.pod_gc_quarantine),
            kubectl_drain: Drain::default(),
            clients: Controller::ALL.map(|controller| new_controller_client(model, controller)),
            work_queues: Controller::ALL.map(|controller| new_work_queue(model, controller)),
            unpropagated_endpoint_changes: Vec::new(),
        }
    }

    pub(crate) fn node_lifecycle(&self) -> &NodeLifecycle {
        &self.node_lifecycle
    }

    pub(crate) fn client(&self, controller: Controller) -> &ControllerClient<(ApiOp, Cause)> {
        &self.clients[controller.index()]
    }

    /// Counts a request that bypasses the queue of a controller's client against the client's rate limit.
    pub(crate) fn count_unqueued_request(&mut self, controller: Controller, now: SimTime) {
        self.clients[controller.index()].count_unqueued_request(now);
    }

    /// Returns the ordinal that seeds the delay of the next watch event for a key of a controller's work queue.
    pub(crate) fn take_watch_event_number(&mut self, controller: Controller, key: u32) -> u64 {
        self.work_queues[controller.index()].next_draw(key)
    }

    /// Returns the ordinal that seeds the delay of the watch event for a node's next heartbeat.
    pub(crate) fn take_heartbeat_number(&mut self, node: NodeId) -> u64 {
        self.node_lifecycle.next_heartbeat_number(node)
    }

    pub(crate) fn on_node_added(&mut self, zone: ZoneId) {
        self.node_lifecycle.add(zone);
    }

    pub(crate) fn record_heartbeat(&mut self, node: NodeId, committed_at: SimTime, observed_at: SimTime) {
        self.node_lifecycle.record_heartbeat(node, committed_at, observed_at);
    }

    pub(crate) fn record_ready_condition(&mut self, node: NodeId, ready: Option<Ready>) {
        self.node_lifecycle.record_ready_condition(node, ready);
    }

    /// Queues the Node object of a terminated instance for deletion by the cloud node lifecycle controller.
    pub(crate) fn queue_node_deletion(&mut self, node: NodeId) {
        self.cloud_node_controller.queue_deletion(node);
    }

    /// Tells the pod garbage collector that pods are bound to a node whose Node object was deleted.
    pub(crate) fn record_orphaned_pods(&mut self, node: NodeId) {
        self.pod_gc.record_node_deletion(node);
    }

    pub(crate) fn on_pod_finished(&mut self, pod: PodId, created: SimTime) {
        self.pod_gc.record_terminated_pod(pod, created);
    }

    pub(crate) fn on_pod_removed(&mut self, pod: PodId, created: SimTime) {
        self.pod_gc.forget_pod(pod, created);
    }

    pub(crate) fn conservation_checks(&self, plan: &Plan, cluster: &ClusterState) -> Vec<Balance> {
        let mut balances = Vec::new();
        for (zone, planned) in (0..).zip(&plan.cluster.zones) {
            let name = format!("nodes to taint in {}", planned.name);
            balances.push(self.node_lifecycle.taint_balance(ZoneId(zone), name));
        }
        let is_reported = |controller: &Controller| match controller {
            Controller::StatefulSet | Controller::AttachDetach => !cluster.stateful_sets.is_empty(),
            Controller::Job => !cluster.jobs.is_empty(),
            _ => true,
        };
        for controller in Controller::ALL.into_iter().filter(is_reported) {
            let name = controller.name();
            balances.push(self.clients[controller.index()].balance(format!("requests of the {name}")));
            balances.push(self.work_queues[controller.index()].balance(format!("work queue of the {name}")));
        }
        balances
    }

    pub(super) fn stable_revision(&self, workload: WorkloadId) -> u32 {
        self.stable_revisions.get(&workload).copied().unwrap_or(0)
    }

    pub(crate) fn rollout_settings_of(&self, workload: WorkloadId) -> &Rollout {
        &self.rollout_settings[workload.index()]
    }

    fn is_blue_green(&self, id: WorkloadId) -> bool {
        let strategy = self.rollout_settings.get(id.index()).map(|rollout| &rollout.strategy);
        matches!(strategy, Some(UpdateStrategy::Progressive(delivery)) if delivery.switches_service)
    }

    /// Returns whether a pod belongs to a blue-green Argo Rollout whose Service selects a different revision.
    pub(super) fn is_inactive_blue_green_pod(&self, pod: &Pod) -> bool {
        self.is_blue_green(pod.deployment) && pod.revision != self.stable_revision(pod.deployment)
    }

    /// Returns the key that selects the random delay of a blue-green Argo Rollout's switch to its new revision. Returns
    /// `None` unless the workload is such a Rollout and has switched its Service.
    ///
    /// kube-proxy applies all endpoint changes of the switch together. All endpoints therefore share this key, which
    /// gives them the same delay.
    pub(super) fn blue_green_switch_random_key(&self, id: WorkloadId) -> Option<(u64, u64)> {
        let has_switched = self.argo_rollout_progress.get(&id)?.is_promoted && self.is_blue_green(id);
        has_switched.then(|| (u64::from(id.0) << 32, u64::from(self.stable_revision(id))))
    }

    /// Returns the time at which a Ready pod will have been Ready for `minReadySeconds` (`IsPodAvailable`). Returns
    /// `None` if the pod is unready or already available.
    pub(super) fn pod_available_at(&self, now: SimTime, pod: &Pod) -> Option<SimTime> {
        if !pod.is_ready() {
            return None;
        }
        let available_at = pod.ready_since? + self.rollout_settings_of(pod.deployment).min_ready;
        (available_at > now).then_some(available_at)
    }

    /// Drops the queued requests and work queue keys of a component that has lost its leader.
    pub(crate) fn on_stopped_leading(&mut self, model: &Model, api: &ApiLayer, component: Component) {
        let is_affected =
            |controller: &Controller| controller.component() == component && *controller != Controller::Drain;
        let parameters = parameters_for_api_server(model, api.leader_instance_spec(component));
        for controller in Controller::ALL.into_iter().filter(is_affected) {
            let (rate, burst) = client_qps_and_burst(&parameters, controller);
            self.clients[controller.index()].clear(rate, burst);
            self.work_queues[controller.index()].clear();
        }
        if component == Component::ControllerManager {
            self.pods_to_mark_unready.clear();
        }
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
