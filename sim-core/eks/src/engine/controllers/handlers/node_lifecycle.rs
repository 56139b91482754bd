//! The node lifecycle controller:
//!
//! ```text
//! last heartbeat -> grace period -> MarkNotReady -> zone queue -> token -> TaintNoExecute -> 300 s -> DeletePod
//!                                        |  (before Kubernetes 1.34: queued by the next monitor pass)
//!                                        '-> MarkPodNotReady, pod by pod: the pods leave the endpoints
//! Ready again -> next monitor pass -> RemoveTaints: pending evictions are canceled
//! ```
//!
//! A monitor pass is one check of all nodes (`monitorNodeHealth` upstream). Each worker handles one node at a time. The
//! next pass starts one monitor period after the last worker is done. All workers share one client rate limit, so
//! marking many pods unready at once delays the controller's later requests.

use super::control_loop::ControllerTimers;
use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::clients::connections::ConnectionState;
use crate::engine::cluster::node::{Instance, Node, Ready};
use crate::engine::cluster::pod::Containers;
use crate::engine::cluster::{LeaderTimer, WatchedObject};
use crate::engine::controllers::node_lifecycle::{MonitorPass, ZoneState};
use crate::engine::event::steps::{NodeLifecycleTimer, PodStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{Component, Controller, NodeId, PodId};
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

const CONTROLLER_MANAGER: Component = Component::ControllerManager;
const NODE_LIFECYCLE_CONTROLLER: Controller = Controller::NodeLifecycle;

/// The work that a monitor pass queues for a node.
#[derive(Clone, Copy)]
enum NodeUpdate {
    /// The node's heartbeats have expired, so the node and its pods must be marked as not Ready.
    Expired(NodeId),
    /// The node is reachable again, so its taints must be removed.
    Reachable(NodeId),
}

impl NodeUpdate {
    /// Returns the work queue key. Its lowest bit holds the variant, and the other bits hold the node id.
    fn key(self) -> u32 {
        match self {
            NodeUpdate::Expired(node) => node.0 << 1,
            NodeUpdate::Reachable(node) => node.0 << 1 | 1,
        }
    }

    fn from_key(key: u32) -> Self {
        let node = NodeId(key >> 1);
        if key & 1 == 0 { NodeUpdate::Expired(node) } else { NodeUpdate::Reachable(node) }
    }
}

/// The first minor version of Kubernetes that queues a node for its taint as soon as the node is marked Unknown.
const IMMEDIATE_TAINT_SINCE_MINOR: u32 = 34;

impl World {
    /// Starts the controller after a leader election. Grace periods and tolerations restart, and the queues of nodes to
    /// taint start empty.
    pub(super) fn start_node_lifecycle_controller(&mut self, now: SimTime, generation: u32, calendar: &mut Calendar) {
        let periods = &self.model.parameters.node_lifecycle;
        let (monitor_period, poll) = (periods.monitor_period, periods.eviction_poll);
        let first = LeaderTimer::NodeMonitor.first_tick_time(&self.model, self.key, now, monitor_period, generation);
        self.controllers.node_lifecycle.reset_for_new_leader(
            first,
            LeaderTimer::TaintPoll.first_tick_time(&self.model, self.key, now, poll, generation),
        );
        self.controllers.next_taint_poll = None;
        calendar.schedule(first, Event::NodeLifecycle(generation, NodeLifecycleTimer::Monitor));
        self.start_taint_eviction_controller(now, calendar);
    }

    /// Handles a timer of the node lifecycle controller. The timer either starts a check of all nodes, or polls the
    /// queues of nodes to taint.
    #[cold]
    pub(crate) fn handle_node_lifecycle_event(
        &mut self,
        now: SimTime,
        generation: u32,
        timer: NodeLifecycleTimer,
        calendar: &mut Calendar,
    ) {
        if !self.api.is_current_leader(CONTROLLER_MANAGER, generation) {
            return;
        }
        match timer {
            NodeLifecycleTimer::Monitor => {
                self.monitor_node_health(now, calendar);
                crate::engine::clients::replace_evicted_operators(self, now, generation, calendar);
            }
            NodeLifecycleTimer::Evict if self.controllers.next_taint_poll == Some(now) => {
                self.controllers.next_taint_poll = None;
                self.taint_nodes(now, calendar);
            }
            NodeLifecycleTimer::Evict => {}
        }
    }

    /// Passes a node's committed heartbeat to the node lifecycle controller, which observes it after the watch delay.
    #[inline]
    pub(super) fn on_heartbeat_committed(&mut self, now: SimTime, node: NodeId) {
        let observed_at = now + self.draw_watch_delay(WatchedObject::Heartbeat(node));
        self.controllers.node_lifecycle.record_heartbeat(node, now, observed_at);
    }

    fn monitor_node_health(&mut self, now: SimTime, calendar: &mut Calendar) {
        let pass = &mut self.controllers.last_node_health_check;
        pass.clear();
        self.controllers.node_lifecycle.start_monitor_pass(now, pass);
        let keys = &mut self.controllers.work_queues[NODE_LIFECYCLE_CONTROLLER.index()];
        for &node in &pass.expired {
            keys.add(NodeUpdate::Expired(node).key());
        }
        for &node in &pass.reachable {
            keys.add(NodeUpdate::Reachable(node).key());
        }
        for key in self.controllers.node_lifecycle.take_failed_updates() {
            keys.add(key);
        }
        self.run_controller_workers(now, NODE_LIFECYCLE_CONTROLLER, calendar);
        self.controller_timers().schedule_taint_poll(now, calendar);
        self.finish_node_health_check_if_idle(now, calendar);
    }

    /// Ends the current check of all nodes (the monitor pass) if the workers are idle. The zones' disruption states are
    /// updated first. If that update queues taint removals, the pass continues until the workers are idle again.
    fn finish_node_health_check_if_idle(&mut self, now: SimTime, calendar: &mut Calendar) {
        let Some((_, generation)) = self.api.leader(CONTROLLER_MANAGER) else { return };
        if !self.controllers.work_queues[NODE_LIFECYCLE_CONTROLLER.index()].is_idle() {
            return;
        }
        self.update_zone_disruption_states(now, calendar);
        if self.controllers.work_queues[NODE_LIFECYCLE_CONTROLLER.index()].is_idle()
            && let Some(next) = self.controllers.node_lifecycle.finish_monitor_pass(now)
        {
            calendar.schedule(next, Event::NodeLifecycle(generation, NodeLifecycleTimer::Monitor));
        }
    }

    fn update_zone_disruption_states(&mut self, now: SimTime, calendar: &mut Calendar) {
        let mut pass = std::mem::take(&mut self.controllers.last_node_health_check);
        let already_queued = pass.reachable.len();
        self.controllers.node_lifecycle.update_zone_disruption_states(now, &mut pass);
        self.record_zone_state_changes(now, &pass);
        pass.zones.clear();
        pass.all_dark = None;
        let keys = &mut self.controllers.work_queues[NODE_LIFECYCLE_CONTROLLER.index()];
        for &node in &pass.reachable[already_queued..] {
            keys.add(NodeUpdate::Reachable(node).key());
        }
        self.controllers.last_node_health_check = pass;
        self.run_controller_workers(now, NODE_LIFECYCLE_CONTROLLER, calendar);
        self.controller_timers().schedule_taint_poll(now, calendar);
    }

    /// Updates a node that the periodic health check has queued, because the node's heartbeats have expired or the node
    /// is Ready again. Returns whether requests are in flight.
    pub(super) fn sync_node_health(&mut self, now: SimTime, key: u32, calendar: &mut Calendar) -> bool {
        let (op, cause) = match NodeUpdate::from_key(key) {
            NodeUpdate::Expired(node) => {
                if !self.controllers.node_lifecycle.confirm_heartbeat_timeout(node, now) {
                    return false;
                }
                match self.cluster.nodes[node.index()].ready() {
                    Some(Ready::True | Ready::False) => (ApiOp::MarkNotReady(node), self.missing_heartbeat_cause(node)),
                    Some(Ready::Unknown) => return self.mark_pods_not_ready(now, node, calendar),
                    None => return false,
                }
            }
            NodeUpdate::Reachable(node) => {
                let state = &self.cluster.nodes[node.index()];
                let has_taints = match state.ready() {
                    Some(Ready::True) => state.is_tainted(),
                    _ => state.is_tainted_no_execute(), // The NoSchedule taint stays while the node is not Ready.
                };
                if !has_taints {
                    return false;
                }
                (ApiOp::RemoveTaints(node), state.story)
            }
        };
        self.queue_controller_request(now, op, cause, calendar);
        true
    }

    /// Continues the sync of a node after a response. Marks the node's next pod unready, or ends the sync if no pod is
    /// left.
    pub(super) fn on_node_update_response(
        &mut self,
        now: SimTime,
        op: ApiOp,
        succeeded: bool,
        calendar: &mut Calendar,
    ) {
        let (node, key) = match op {
            ApiOp::MarkNotReady(node) | ApiOp::MarkPodNotReady(_, node) => (node, NodeUpdate::Expired(node).key()),
            ApiOp::RemoveTaints(node) => (node, NodeUpdate::Reachable(node).key()),
            _ => unreachable!("not a request of a monitor pass"),
        };
        let continues = succeeded
            && match op {
                ApiOp::MarkNotReady(_) => {
                    self.controller_timers().queue_taint_immediately_if_enabled(now, node, calendar);
                    self.mark_pods_not_ready(now, node, calendar)
                }
                ApiOp::MarkPodNotReady(..) => self.mark_next_pod_not_ready(now, node, calendar),
                _ => false,
            };
        if continues {
            return;
        }
        if !succeeded {
            self.controllers.pods_to_mark_unready.retain(|(marked, _)| *marked != node);
            self.controllers.node_lifecycle.record_failed_update(key);
        }
        // The next monitor pass retries a failed update, so the work queue must not retry it too.
        self.finish_controller_sync(now, NODE_LIFECYCLE_CONTROLLER, key, true, calendar);
        self.finish_node_health_check_if_idle(now, calendar);
    }

    /// Starts marking a node's Ready pods as unready (`MarkPodsNotReady`). Returns whether the node has any Ready pods.
    fn mark_pods_not_ready(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) -> bool {
        let pods = self.cluster.nodes[node.index()].pods().iter().rev();
        let ready = pods.copied().filter(|pod| self.cluster.pods[pod.index()].is_ready()).collect();
        self.controllers.pods_to_mark_unready.push((node, ready));
        self.mark_next_pod_not_ready(now, node, calendar)
    }

    fn mark_next_pod_not_ready(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) -> bool {
        let Some(at) = self.controllers.pods_to_mark_unready.iter().position(|(marked, _)| *marked == node) else {
            return false;
        };
        let Some(pod) = self.controllers.pods_to_mark_unready[at].1.pop() else {
            self.controllers.pods_to_mark_unready.swap_remove(at);
            return false;
        };
        let cause = self.cluster.nodes[node.index()].story;
        self.queue_controller_request(now, ApiOp::MarkPodNotReady(pod, node), cause, calendar);
        true
    }

    /// Returns the timeline event that explains a node's missing heartbeats. This is either the failure of the node, or
    /// the failure of the kubelet's connection.
    fn missing_heartbeat_cause(&self, node: NodeId) -> Cause {
        let state = &self.cluster.nodes[node.index()];
        if !state.is_running() {
            return state.story;
        }
        let Some(kubelet) = self.clients.kubelets.get(node.index()) else { return state.story };
        let connection = self.connections.at(kubelet.connection);
        let path_cause = match connection.state {
            ConnectionState::Open { silent: Some((_, cause)), .. } => cause,
            ConnectionState::Dialing { address, .. } => {
                self.network_view().unreachable_address_cause(connection.origin, address)
            }
            _ => None,
        };
        path_cause.or(connection.cause).or(self.api.sts.cause())
    }

    fn record_zone_state_changes(&mut self, now: SimTime, pass: &MonitorPass) {
        let mut last_event = None;
        for &(zone, before, after) in &pass.zones {
            let name = self.model.zone_name(zone);
            let is_recovery = matches!((before, after), (_, ZoneState::Normal) | (ZoneState::Full, ZoneState::Partial));
            let recovery_cause = if is_recovery { pass.zone_recovery_cause(zone, &self.cluster.nodes) } else { None };
            let cause = recovery_cause.or_else(|| self.zone_disruption_cause(zone, pass));
            let kind = match after {
                ZoneState::Normal => EventKind::ZoneNormal,
                ZoneState::Partial => EventKind::ZonePartial,
                ZoneState::Full => EventKind::ZoneFull,
            };
            let weight = if self.controller_event_recorder().is_zone_state_change_expected(zone, is_recovery) {
                Weight::Detail
            } else {
                Weight::Step
            };
            let event = self.metrics.timeline.record(now, weight, cause, kind, zone, || {
                format!("the node lifecycle controller changes zone {name} from {} to {}", before.name(), after.name())
            });
            last_event = event.or(last_event);
        }
        let (kind, text) = match pass.all_dark {
            Some(true) => (
                EventKind::EvictionsStop,
                "all nodes in all zones are NotReady, so the node lifecycle controller stops evicting pods",
            ),
            Some(false) => (
                EventKind::EvictionsResume,
                "a zone has Ready nodes again, so the node lifecycle controller resets its timers and \
                 resumes evictions",
            ),
            None => return,
        };
        self.metrics.timeline.record(now, Weight::Turn, last_event, kind, (), || text.to_owned());
    }

    /// Returns the timeline event that explains a zone's disruption. This is the first of the following that exists:
    /// the zone's outage, the cause of a heartbeat that expired in `pass`, and the latest event of an unhealthy node in
    /// the zone.
    fn zone_disruption_cause(&self, zone: ZoneId, pass: &MonitorPass) -> Cause {
        let outage = self.zones.power_off_since(zone).and_then(|(_, cause)| cause);
        let mut expired = pass.expired.iter().filter(|node| self.cluster.zone_of(**node) == zone);
        let is_unhealthy =
            |node: &&Node| node.zone == zone && (!node.is_running() || node.ready() != Some(Ready::True));
        let mut unhealthy = self.cluster.nodes.iter().filter(is_unhealthy);
        outage
            .or_else(|| expired.find_map(|node| self.missing_heartbeat_cause(*node)))
            .or_else(|| unhealthy.find_map(|node| node.story))
    }

    /// Applies a committed update that sets a node's Ready condition to Unknown. The node becomes unschedulable.
    pub(super) fn on_node_marked_unknown(&mut self, now: SimTime, node: NodeId, cause: Cause, calendar: &mut Calendar) {
        let previous = self.cluster.nodes[node.index()].ready();
        if !self.cluster.nodes[node.index()].mark_ready_unknown() {
            return;
        }
        self.controllers.node_lifecycle.record_ready_condition(node, Some(Ready::Unknown));
        self.sync_volumes_on_node(now, node, calendar);
        self.scheduler.cache_mut().set_schedulable(node, false);
        let is_running = self.cluster.nodes[node.index()].is_running();
        self.metrics.cluster_mut().on_node_unknown(now, node, &self.cluster.nodes[node.index()], previous);
        let event = self.controller_event_recorder().record_node_not_ready(now, node, is_running, cause);
        self.cluster.nodes[node.index()].story = event;
        self.update_pod_wait_phases_on_node(now, node);
        if self.cluster.nodes[node.index()].is_tainted_no_execute() {
            self.sync_ready_condition_taint(now, node, calendar);
        }
        self.instance_timers().start_repair_timer(now, node, calendar);
        if is_running {
            self.on_node_status_outdated(now, node, event, calendar);
        } else if self.cluster.nodes[node.index()].instance() == Instance::Terminated {
            self.controllers.cloud_node_controller.queue_deletion(node);
        }
    }

    /// Marks a pod on a NotReady node as unready. If the kubelet is running and observes the change, the kubelet
    /// reports the pod as Ready again.
    pub(super) fn on_pod_marked_not_ready(&mut self, now: SimTime, pod: PodId, node: NodeId, calendar: &mut Calendar) {
        if self.cluster.pods[pod.index()].node != Some(node) {
            return;
        }
        self.set_pod_readiness(now, pod, false, calendar);
        if self.is_kubelet_watching(node) && self.cluster.pods[pod.index()].containers() == Containers::Running {
            let observed_at = now + self.draw_watch_delay(WatchedObject::Pod(pod));
            let generation = self.cluster.pods[pod.index()].generation();
            calendar.schedule(observed_at, Event::Pod(pod, generation, PodStep::Seen));
        }
    }

    /// Taints as many queued nodes as the eviction rates allow (`doNoExecuteTaintingPass`).
    fn taint_nodes(&mut self, now: SimTime, calendar: &mut Calendar) {
        let mut nodes = Vec::new();
        self.controllers.node_lifecycle.dequeue_nodes_to_taint(now, &mut nodes);
        for node in nodes {
            let state = &self.cluster.nodes[node.index()];
            if !state.is_tainted_no_execute() {
                let cause = state.story;
                self.queue_controller_request(now, ApiOp::TaintNoExecute(node), cause, calendar);
            }
        }
        self.controller_timers().schedule_taint_poll(now, calendar);
    }

    /// Applies a committed NoExecute taint, which starts the toleration timers of the node's pods.
    pub(super) fn on_no_execute_taint_added(
        &mut self,
        now: SimTime,
        node: NodeId,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        if !self.cluster.nodes[node.index()].add_no_execute_taint() {
            return;
        }
        let state = &self.cluster.nodes[node.index()];
        if state.ready() == Some(Ready::Unknown) && !state.is_retired() {
            self.metrics.cluster_mut().on_node_tainted(now);
        }
        let event = self.controller_event_recorder().record_no_execute_taint(now, node, cause);
        self.cluster.nodes[node.index()].story = event;
        self.update_pod_wait_phases_on_node(now, node);
        self.sync_ready_condition_taint(now, node, calendar);
    }

    /// Applies the removal of a node's taints, which cancels pending evictions.
    pub(super) fn on_node_untainted(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        self.cluster.nodes[node.index()].remove_condition_taints();
        self.update_pod_wait_phases_on_node(now, node);
        self.sync_ready_condition_taint(now, node, calendar);
        self.update_node_schedulability(now, node, calendar);
    }

    /// Marks a node schedulable or unschedulable according to its condition and taints.
    pub(crate) fn update_node_schedulability(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if self.cluster.is_micro_vm(node) {
            return; // The scheduler never uses a Fargate node, because Fargate binds the node's only pod.
        }
        let is_schedulable = self.cluster.nodes[node.index()].is_schedulable();
        if self.scheduler.cache_mut().set_schedulable(node, is_schedulable) && is_schedulable {
            if !self.cluster.nodes[node.index()].has_startup_taints {
                self.metrics.on_node_schedulable(now, node);
            }
            self.on_node_schedulable(now, calendar);
            self.queue_missing_daemon_pods(now, node, calendar);
        }
    }
}

impl ControllerTimers<'_> {
    /// Queues a node for the NoExecute taint right after the node was marked Unknown. By default, this happens only in
    /// Kubernetes 1.34 and later. In earlier versions, the node is queued by the next periodic check of all nodes.
    fn queue_taint_immediately_if_enabled(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let Some((server, _)) = self.api.leader(CONTROLLER_MANAGER) else { return };
        let is_immediate = self.model.parameters.node_lifecycle.taints_at_once;
        if is_immediate.holds(self.api.fleet.at(server).kind.minor, IMMEDIATE_TAINT_SINCE_MINOR) {
            self.controllers.node_lifecycle.queue_for_tainting(node);
            self.schedule_taint_poll(now, calendar);
        }
    }

    /// Schedules a poll of the queues of nodes to taint, for the next time at which a queued node can be tainted.
    pub(super) fn schedule_taint_poll(&mut self, now: SimTime, calendar: &mut Calendar) {
        let Some((_, generation)) = self.api.leader(CONTROLLER_MANAGER) else { return };
        let Some(due) = self.controllers.node_lifecycle.next_taint(now) else { return };
        if self.controllers.next_taint_poll.is_none_or(|set| set > due) {
            self.controllers.next_taint_poll = Some(due);
            calendar.schedule(due, Event::NodeLifecycle(generation, NodeLifecycleTimer::Evict));
        }
    }
}
