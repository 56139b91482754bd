//! A node's death as the node lifecycle controller lives it:
//!
//! ```text
//! last heartbeat -> a look, grace later -> MarkNotReady -> queue of the zone -> token -> TaintNoExecute -> 300 s -> DeletePod
//!                                              |  (before Kubernetes 1.34: at the next look)
//!                                              '-> MarkPodNotReady, pod by pod: they leave the endpoints
//! ready again    -> next look -> RemoveTaints: what was not evicted yet stays
//! ```
//!
//! A look has its workers, each with one node at a time; the next look begins a period after the last worker is done. So
//! the loss of many pods at once, at the rate of one client, delays whatever the controller does next.

use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::clients::connections::ConnectionState;
use crate::engine::cluster::node::{Instance, Node, Ready};
use crate::engine::cluster::pod::Containers;
use crate::engine::cluster::{Clock, Watcher};
use crate::engine::controllers::node_lifecycle::{Look, ZoneState};
use crate::engine::controllers::taint_eviction::{NOT_READY, UNREACHABLE};
use crate::engine::event::steps::{NodeLifecycleClock, PodStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{Component, Controller, NodeId, PodId};
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

const CONTROLLERS: Component = Component::ControllerManager;
const LIFECYCLE: Controller = Controller::NodeLifecycle;

/// The bit of a key that says that its node is Ready again; without it, that its heartbeats have ceased.
const REACHABLE: u32 = 1;

impl World {
    /// The controller begins: no node has been heard of, no taint is queued, and every toleration starts again.
    pub(crate) fn node_lifecycle_begins(&mut self, now: SimTime, generation: u32, calendar: &mut Calendar) {
        let periods = &self.model.parameters.node_lifecycle;
        let (look, poll) = (periods.monitor_period, periods.eviction_poll);
        let first = self.first_tick(now, look, generation, Clock::NodeMonitor);
        self.cluster.lifecycle.begins(first, self.first_tick(now, poll, generation, Clock::TaintPoll));
        self.cluster.taint_alarm = None;
        calendar.schedule(first, Event::NodeLifecycle(generation, NodeLifecycleClock::Monitor));
        self.taint_eviction_begins(now, calendar);
    }

    /// A clock of the controller.
    #[cold]
    pub(crate) fn node_lifecycle(
        &mut self,
        now: SimTime,
        generation: u32,
        clock: NodeLifecycleClock,
        calendar: &mut Calendar,
    ) {
        if !self.acts(CONTROLLERS, generation) {
            return;
        }
        match clock {
            NodeLifecycleClock::Monitor => {
                self.look_at_nodes(now, calendar);
            }
            NodeLifecycleClock::Evict if self.cluster.taint_alarm == Some(now) => {
                self.cluster.taint_alarm = None;
                self.taint_nodes(now, calendar);
            }
            NodeLifecycleClock::Evict => {}
        }
    }

    /// A heartbeat is in etcd.
    #[inline]
    pub(crate) fn heartbeat(&mut self, now: SimTime, node: NodeId) {
        let seen = now + self.watch_delay(Watcher::Heartbeat(node));
        self.cluster.lifecycle.heartbeat(node, now, seen);
    }

    fn look_at_nodes(&mut self, now: SimTime, calendar: &mut Calendar) {
        let look = &mut self.cluster.look;
        look.clear();
        self.cluster.lifecycle.look(now, look);
        let keys = &mut self.cluster.work[LIFECYCLE.index()];
        look.expired.iter().for_each(|node| keys.add(node.0 << 1));
        look.reachable.iter().for_each(|node| keys.add(node.0 << 1 | REACHABLE));
        self.cluster.lifecycle.take_unfinished().into_iter().for_each(|key| keys.add(key));
        self.work(now, LIFECYCLE, calendar);
        self.await_taints(now, calendar);
        self.look_may_end(now, calendar);
    }

    /// Once the workers are idle, the look judges the zones; it ends when what follows from that is done too.
    fn look_may_end(&mut self, now: SimTime, calendar: &mut Calendar) {
        let Some((_, generation)) = self.leader(CONTROLLERS) else { return };
        if !self.cluster.work[LIFECYCLE.index()].is_idle() {
            return;
        }
        self.judge_zones(now, calendar);
        if self.cluster.work[LIFECYCLE.index()].is_idle()
            && let Some(next) = self.cluster.lifecycle.look_ends(now)
        {
            calendar.schedule(next, Event::NodeLifecycle(generation, NodeLifecycleClock::Monitor));
        }
    }

    fn judge_zones(&mut self, now: SimTime, calendar: &mut Calendar) {
        let mut look = std::mem::take(&mut self.cluster.look);
        let found = look.reachable.len();
        self.cluster.lifecycle.judge_zones(now, &mut look);
        self.note_zones(now, &look);
        look.zones.clear();
        look.all_dark = None;
        let keys = &mut self.cluster.work[LIFECYCLE.index()];
        look.reachable[found..].iter().for_each(|node| keys.add(node.0 << 1 | REACHABLE));
        self.cluster.look = look;
        self.work(now, LIFECYCLE, calendar);
        self.await_taints(now, calendar);
    }

    /// A worker takes a node that a look found. Whether it waits for answers.
    pub(crate) fn sync_node(&mut self, now: SimTime, key: u32, calendar: &mut Calendar) -> bool {
        let node = NodeId(key >> 1);
        if key & REACHABLE == 0 && !self.cluster.lifecycle.is_given_up(node, now) {
            return false;
        }
        let state = &self.cluster.nodes[node.index()];
        let bears_taints = match state.ready() {
            Some(Ready::True) => state.is_tainted(),
            _ => state.is_tainted_no_execute(), // the other one stays with its condition
        };
        let (op, cause) = match (key & REACHABLE, state.ready()) {
            (REACHABLE, _) if bears_taints => (ApiOp::RemoveTaints(node), state.story),
            (0, Some(Ready::True | Ready::False)) => (ApiOp::MarkNotReady(node), self.trouble_of(node)),
            (0, Some(Ready::Unknown)) => return self.mark_pods(now, node, calendar),
            _ => return false,
        };
        self.order(now, op, cause, calendar);
        true
    }

    /// A worker has an answer about its node: the next pod follows, or it is done.
    pub(crate) fn node_answered(&mut self, now: SimTime, op: ApiOp, succeeded: bool, calendar: &mut Calendar) {
        let (node, kind) = match op {
            ApiOp::MarkNotReady(node) | ApiOp::MarkPodNotReady(_, node) => (node, 0),
            ApiOp::RemoveTaints(node) => (node, REACHABLE),
            _ => unreachable!("only orders of a look come here"),
        };
        let key = node.0 << 1 | kind;
        let goes_on = succeeded
            && match op {
                ApiOp::MarkNotReady(_) => {
                    self.node_may_be_queued(now, node, calendar);
                    self.mark_pods(now, node, calendar)
                }
                ApiOp::MarkPodNotReady(..) => self.mark_next_pod(now, node, calendar),
                _ => false,
            };
        if goes_on {
            return;
        }
        if !succeeded {
            self.cluster.marking.retain(|(marked, _)| *marked != node);
            self.cluster.lifecycle.is_unfinished(key);
        }
        self.sync_ends(now, LIFECYCLE, key, true, calendar);
        self.look_may_end(now, calendar);
    }

    /// The API holds a node for Unknown by now. Whether its own look queues it for the taint, or the next one, depends on
    /// the version of the controller.
    fn node_may_be_queued(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let Some((server, _)) = self.leader(CONTROLLERS) else { return };
        let at_once = self.model.parameters.node_lifecycle.taints_at_once;
        if at_once.holds(self.api.fleet.at(server).kind.minor, 34) {
            self.cluster.lifecycle.queue(node);
            self.await_taints(now, calendar);
        }
    }

    /// A worker begins to mark the pods of a node not ready that the API calls so. Whether there is one.
    fn mark_pods(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) -> bool {
        let pods = self.cluster.nodes[node.index()].pods().iter().rev();
        let ready = pods.copied().filter(|pod| self.cluster.pods[pod.index()].is_ready()).collect();
        self.cluster.marking.push((node, ready));
        self.mark_next_pod(now, node, calendar)
    }

    fn mark_next_pod(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) -> bool {
        let Some(at) = self.cluster.marking.iter().position(|(marked, _)| *marked == node) else { return false };
        let Some(pod) = self.cluster.marking[at].1.pop() else {
            self.cluster.marking.swap_remove(at);
            return false;
        };
        let cause = self.cluster.nodes[node.index()].story;
        self.order(now, ApiOp::MarkPodNotReady(pod, node), cause, calendar);
        true
    }

    /// Why a node's heartbeats do not arrive: its own death, or the trouble of its kubelet's connection.
    fn trouble_of(&self, node: NodeId) -> Cause {
        let state = &self.cluster.nodes[node.index()];
        let kubelet = self.clients.kubelets.get(node.index()).filter(|_| state.lives());
        let Some(connection) = kubelet.map(|kubelet| self.connections.at(kubelet.connection)) else {
            return state.story;
        };
        let on_the_way = match connection.state {
            ConnectionState::Open { silent: Some((_, cause)), .. } => cause,
            ConnectionState::Dialing { address, .. } => self.cause_at(connection.origin, address),
            _ => None,
        };
        on_the_way.or(connection.cause).or(self.api.sts.cause())
    }

    fn note_zones(&mut self, now: SimTime, look: &Look) {
        let mut last = None;
        for &(zone, before, after) in &look.zones {
            let name = self.zone_name(zone);
            let heals = matches!((before, after), (_, ZoneState::Normal) | (ZoneState::Full, ZoneState::Partial));
            let relief = if heals { self.relief_of(zone, look) } else { None };
            let cause = relief.or_else(|| self.trouble_in(zone, look));
            let kind = match after {
                ZoneState::Normal => EventKind::ZoneNormal,
                ZoneState::Partial => EventKind::ZonePartial,
                ZoneState::Full => EventKind::ZoneFull,
            };
            let weight = if self.is_routine(zone, heals) { Weight::Detail } else { Weight::Step };
            let fact = self.metrics.timeline.record(now, weight, cause, kind, zone, || {
                format!("the node lifecycle controller changes zone {name} from {} to {}", before.name(), after.name())
            });
            last = fact.or(last);
        }
        match look.all_dark {
            Some(true) => {
                self.metrics.timeline.record(now, Weight::Turn, last, EventKind::EvictionsStop, (), || {
                    "all nodes in all zones are NotReady, so the node lifecycle controller stops evicting pods"
                        .to_owned()
                });
            }
            Some(false) => {
                self.metrics.timeline.record(now, Weight::Turn, last, EventKind::EvictionsResume, (), || {
                    "a zone has Ready nodes again, so the node lifecycle controller resets its timers and \
                     resumes evictions"
                        .to_owned()
                });
            }
            None => {}
        }
    }

    /// Whether a zone counts as disrupted only since its nodes have yet to start, or are drained and gone; or no longer does.
    fn is_routine(&self, zone: ZoneId, heals: bool) -> bool {
        if heals {
            let disruptions = [EventKind::ZoneFull, EventKind::ZonePartial];
            return self.metrics.timeline.latest_weight(zone, &disruptions) == Some(Weight::Detail);
        }
        let mut missing =
            self.cluster.nodes.iter().filter(|node| node.zone == zone && node.ready() != Some(Ready::True));
        missing.all(|node| !node.has_been_ready() || node.is_retired() || node.is_deleted())
    }

    /// Why nodes of a zone are NotReady: the zone's own trouble, that of the nodes which this look found, or that of
    /// its first unhealthy node.
    fn trouble_in(&self, zone: ZoneId, look: &Look) -> Cause {
        let dark = self.zones.dark_since(zone).and_then(|(_, cause)| cause);
        let mut found = look.expired.iter().filter(|node| self.cluster.zone_of(**node) == zone);
        let is_unhealthy = |node: &&Node| node.zone == zone && (!node.lives() || node.ready() != Some(Ready::True));
        let mut unhealthy = self.cluster.nodes.iter().filter(is_unhealthy);
        dark.or_else(|| found.find_map(|node| self.trouble_of(*node))).or_else(|| unhealthy.find_map(|node| node.story))
    }

    /// Why nodes of a zone are Ready again: the story of the first that this look found.
    fn relief_of(&self, zone: ZoneId, look: &Look) -> Cause {
        let mut found = look.reachable.iter().filter(|node| self.cluster.zone_of(**node) == zone);
        found.find_map(|node| self.cluster.nodes[node.index()].story)
    }

    /// A node's Ready condition is Unknown: it is closed for new pods, and its pods count as not ready.
    pub(crate) fn node_is_given_up(&mut self, now: SimTime, node: NodeId, cause: Cause, calendar: &mut Calendar) {
        let was = self.cluster.nodes[node.index()].ready();
        if !self.cluster.nodes[node.index()].is_given_up() {
            return;
        }
        self.cluster.lifecycle.condition(node, Some(Ready::Unknown));
        self.volumes_of_node_change(now, node, calendar);
        self.cluster.placement.set_open(node, false);
        let lives = self.cluster.nodes[node.index()].lives();
        self.cluster.probe.node_is_given_up(now, node, &self.cluster.nodes[node.index()], was);
        let story = self.note_given_up(now, node, lives, cause);
        self.cluster.nodes[node.index()].story = story;
        self.observe_pods_on(now, node);
        if self.cluster.nodes[node.index()].is_tainted_no_execute() {
            self.sync_condition_taint(now, node, calendar);
        }
        self.node_falls_ill(now, node, calendar);
        if lives {
            self.status_differs(now, node, story, calendar);
        } else if self.cluster.nodes[node.index()].instance() == Instance::Terminated {
            self.cluster.cloud_nodes.notice(node);
        }
    }

    fn note_given_up(&mut self, now: SimTime, node: NodeId, lives: bool, cause: Cause) -> Cause {
        let zone = self.cluster.zone_of(node);
        let name = self.zone_name(zone);
        let (weight, kind, text) = match lives {
            true => (
                Weight::Step,
                EventKind::NodeNotReadyFalsely,
                format!("running node in {name} is marked NotReady: its heartbeats do not reach the API server"),
            ),
            false if self.cluster.nodes[node.index()].is_retired() => (
                Weight::Detail,
                EventKind::NodeRetiredNotReady,
                format!("drained node in {name} is NotReady: its instance was terminated"),
            ),
            false => (Weight::Step, EventKind::NodeNotReady, format!("node in {name} is NotReady")),
        };
        self.metrics.timeline.record(now, weight, cause, kind, zone, || text).or(cause)
    }

    /// A pod of a node that is not Ready counts as not ready. A living kubelet that learns of it says that it is.
    pub(crate) fn pod_is_marked(&mut self, now: SimTime, pod: PodId, node: NodeId, calendar: &mut Calendar) {
        if self.cluster.pods[pod.index()].node != Some(node) {
            return;
        }
        self.readiness_changes(now, pod, false, calendar);
        if self.kubelet_hears(node) && self.cluster.pods[pod.index()].containers() == Containers::Running {
            let heard = now + self.watch_delay(Watcher::Pod(pod));
            let life = self.cluster.pods[pod.index()].life();
            calendar.schedule(heard, Event::Pod(pod, life, PodStep::Seen));
        }
    }

    /// Sets the alarm for the queues of nodes to taint, if something can come of it.
    pub(crate) fn await_taints(&mut self, now: SimTime, calendar: &mut Calendar) {
        let Some((_, generation)) = self.leader(CONTROLLERS) else { return };
        let Some(due) = self.cluster.lifecycle.next_taint(now) else { return };
        if self.cluster.taint_alarm.is_none_or(|set| set > due) {
            self.cluster.taint_alarm = Some(due);
            calendar.schedule(due, Event::NodeLifecycle(generation, NodeLifecycleClock::Evict));
        }
    }

    fn taint_nodes(&mut self, now: SimTime, calendar: &mut Calendar) {
        let mut nodes = Vec::new();
        self.cluster.lifecycle.taint(now, &mut nodes);
        for node in nodes {
            let state = &self.cluster.nodes[node.index()];
            if !state.is_tainted_no_execute() {
                let cause = state.story;
                self.order(now, ApiOp::TaintNoExecute(node), cause, calendar);
            }
        }
        self.await_taints(now, calendar);
    }

    /// A node bears the NoExecute taint: its pods' tolerations begin to run.
    pub(crate) fn node_is_tainted(&mut self, now: SimTime, node: NodeId, cause: Cause, calendar: &mut Calendar) {
        if !self.cluster.nodes[node.index()].is_tainted_now() {
            return;
        }
        let state = &self.cluster.nodes[node.index()];
        let (is_unreachable, is_new) = (state.ready() == Some(Ready::Unknown), !state.has_been_ready());
        let is_retired = state.is_retired();
        if is_unreachable && !is_retired {
            self.cluster.probe.node_is_tainted(now);
        }
        let zone = self.cluster.zone_of(node);
        let name = self.zone_name(zone);
        let (weight, kind, text) = match (is_unreachable, is_new) {
            (true, _) if is_retired => (
                Weight::Detail,
                EventKind::NodeRetiredTainted,
                format!("drained node in {name} is tainted unreachable"),
            ),
            (true, _) => {
                let text = format!("node in {name} is tainted unreachable: {}", self.describe_evictions(UNREACHABLE));
                (Weight::Step, EventKind::NodeTainted, text)
            }
            // So begins every node: until its network is ready, it takes only pods that tolerate that.
            (false, true) => {
                let text = format!("new node in {name} is tainted not-ready until it becomes Ready");
                (Weight::Detail, EventKind::NodeNewNotReady, text)
            }
            (false, false) => {
                let text = format!("node in {name} is tainted not-ready: {}", self.describe_evictions(NOT_READY));
                (Weight::Step, EventKind::NodeTaintedNotReady, text)
            }
        };
        let story = self.metrics.timeline.record(now, weight, cause, kind, zone, || text);
        self.cluster.nodes[node.index()].story = story.or(cause);
        self.observe_pods_on(now, node);
        self.sync_condition_taint(now, node, calendar);
    }

    /// When pods leave a node with a built-in taint, for the timeline: after `5m`, or `30s to 5m` where workloads differ.
    fn describe_evictions(&self, key: &str) -> String {
        match self.controllers.taint_eviction.toleration_range(key) {
            Some((least, most)) if least == most => format!("its pods are evicted after {least}"),
            Some((least, most)) => format!("its pods are evicted after {least} to {most}"),
            None => "its pods tolerate the taint and are not evicted".to_owned(),
        }
    }

    /// The taints of a node are gone: what had not been evicted stays.
    pub(crate) fn node_is_untainted(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        self.cluster.nodes[node.index()].is_untainted();
        self.observe_pods_on(now, node);
        self.sync_condition_taint(now, node, calendar);
        self.node_may_open(now, node, calendar);
    }

    /// The scheduler may use a node if its condition and taints allow.
    pub(crate) fn node_may_open(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if self.is_micro_vm(node) {
            return; // its pod is bound to it by Fargate
        }
        let is_open = self.cluster.nodes[node.index()].is_schedulable();
        if self.cluster.placement.set_open(node, is_open) && is_open {
            self.cluster.pod_waits.on_node_opened(now, node);
            self.node_opens(now, calendar);
            self.daemons_may_come(now, node, calendar);
        }
    }
}
