//! The watches of a kubelet, through which it learns of its pods, and what they cost the API servers:
//!
//! ```text
//! starts -> ListWatched -> BeginWatches -> watches -> Ended after 5 to 10 min -> BeginWatches
//!               ^                |  too old               | its connection is reset -> BeginWatches over a new one
//!               |----- pause ----|<---------------------- | its connection is given up
//! ```
//!
//! One traveller stands for all informers of a node, its kube-proxy's too: its request costs the CPU time of all of them,
//! on one seat after another. Upstream each informer has a seat, a pause and an end of its own.

use crate::api_op::{ApiOp, Call, Caller, Outcome, Resource};
use crate::engine::clients::connections::{ConnectionState, Owner};
use crate::engine::clients::informer::Next;
use crate::engine::cluster::Watcher;
use crate::engine::event::steps::WatchStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{Component, NodeId};
use sim_kernel::{Purpose, SimDuration, SimTime};

const WATCH_HEARTBEAT: Purpose = Purpose::new("watch/heartbeat");
const WATCH_POD: Purpose = Purpose::new("watch/pod");
const WATCH_KEY: Purpose = Purpose::new("watch/key");
const WATCH_TIME: Purpose = Purpose::new("watches/time");
const PHASE: Purpose = Purpose::new("watches/phase");
const PAUSE: Purpose = Purpose::new("watches/pause");
const BOOKMARK: Purpose = Purpose::new("watches/bookmark");

/// What a kubelet and the kube-proxy beside it watch.
const WATCHED: [Resource; 3] = [Resource::Pods, Resource::Nodes, Resource::EndpointSlices];

impl World {
    /// The watches of a kubelet that has run for long when the run begins: each is somewhere in its time.
    pub(crate) fn watches_run(&mut self, node: NodeId, calendar: &mut Calendar) {
        let kubelet = &mut self.clients.kubelets[node.index()];
        let ConnectionState::Open { server, .. } = self.connections.at(kubelet.connection).state else { return };
        kubelet.informer.lists(SimTime::ZERO);
        let generation = kubelet.informer.watches(server);
        self.api.audiences[server.index()].kubelets += 1;
        let time = self.watch_time(u64::from(node.0), generation);
        let left = time.scaled(self.key.draw(PHASE, u64::from(node.0), 0).uniform());
        calendar.schedule(SimTime::ZERO + left, Event::Watches(node, generation, WatchStep::Ended));
    }

    /// How long a server lets a watch last, by its client and which of its watches it is.
    pub(crate) fn watch_time(&self, entity: u64, generation: u32) -> SimDuration {
        self.model.parameters.informer.watch_time.duration(&mut self.key.draw(
            WATCH_TIME,
            entity,
            u64::from(generation),
        ))
    }

    /// A kubelet asks for what its informers need next.
    pub(crate) fn kubelet_asks(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let op = match self.clients.kubelets[node.index()].informer.next() {
            Next::List => ApiOp::ListWatched(node),
            Next::Watch => ApiOp::BeginWatches(node),
        };
        self.call(now, Caller::Kubelet(node), op, None, calendar);
    }

    /// Something has happened to a kubelet's watches; what belongs to earlier ones does nothing.
    pub(crate) fn watches(
        &mut self,
        now: SimTime,
        node: NodeId,
        generation: u32,
        step: WatchStep,
        calendar: &mut Calendar,
    ) {
        let kubelet = &self.clients.kubelets[node.index()];
        if !kubelet.is_running() || kubelet.informer.generation() != generation {
            return;
        }
        if step == WatchStep::Informed {
            if self.kubelet_hears(node) {
                self.kubelet_listed(now, node, calendar);
            }
            return;
        }
        if step == WatchStep::Ended {
            let connection = self.connections.at(kubelet.connection);
            if !matches!(connection.state, ConnectionState::Open { silent: None, .. }) {
                return; // nobody hears that they have ended; they break with their connection
            }
            self.kubelet_hears_no_more(node, Some(now));
        }
        self.kubelet_asks(now, node, calendar);
    }

    /// A kubelet's list or watch request has ended.
    pub(crate) fn kubelet_watch_answered(
        &mut self,
        now: SimTime,
        node: NodeId,
        op: ApiOp,
        outcome: Outcome,
        calendar: &mut Calendar,
    ) {
        let kubelet = &mut self.clients.kubelets[node.index()];
        match (outcome, op) {
            (Outcome::Succeeded, ApiOp::ListWatched(_)) => {
                kubelet.informer.lists(now);
                self.kubelet_listed(now, node, calendar);
                self.kubelet_asks(now, node, calendar);
            }
            (Outcome::Succeeded, _) => self.kubelet_watch_begins(now, node, calendar),
            (Outcome::TooManyRequests, _) if kubelet.informer.may_retry(self.model.parameters.informer.retries) => {
                let generation = kubelet.informer.generation();
                let again = now + self.clients.retry_after;
                calendar.schedule(again, Event::Watches(node, generation, WatchStep::Again));
            }
            _ => self.kubelet_pauses(now, node, calendar),
        }
    }

    fn kubelet_watch_begins(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let kubelet = &mut self.clients.kubelets[node.index()];
        let ConnectionState::Open { server, .. } = self.connections.at(kubelet.connection).state else { return };
        let seen = kubelet.informer.seen().unwrap_or(SimTime::ZERO);
        let cache = &self.api.servers[server.index()].watch_cache;
        if !WATCHED.iter().all(|resource| cache.can_resume(*resource, seen)) {
            kubelet.informer.breaks(None); // too old
            return self.kubelet_pauses(now, node, calendar);
        }
        let generation = kubelet.informer.watches(server);
        self.api.audiences[server.index()].kubelets += 1;
        let ends = now + self.watch_time(u64::from(node.0), generation);
        calendar.schedule(ends, Event::Watches(node, generation, WatchStep::Ended));
        self.kubelet_listed(now, node, calendar);
    }

    fn kubelet_pauses(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let informer = &mut self.clients.kubelets[node.index()].informer;
        let share = self.key.draw(PAUSE, u64::from(node.0), informer.backoff.failures()).uniform();
        let pause = informer.backoff.failed(now, share, &self.model.parameters.informer);
        let generation = informer.generation();
        calendar.schedule(now + pause, Event::Watches(node, generation, WatchStep::Again));
    }

    /// Nothing comes to a kubelet any more; it has seen everything up to `seen`, or must list again.
    pub(crate) fn kubelet_hears_no_more(&mut self, node: NodeId, seen: Option<SimTime>) {
        if let Some(server) = self.clients.kubelets[node.index()].informer.breaks(seen) {
            self.api.audiences[server.index()].kubelets -= 1;
        }
    }

    /// A client knows that its connection is lost, and its watches with it. One that was reset ends them as if their time
    /// were over; one that was given up for its silence makes the client list again.
    pub(crate) fn watches_break(
        &mut self,
        now: SimTime,
        owner: Owner,
        silent_since: Option<SimTime>,
        reset: bool,
        calendar: &mut Calendar,
    ) {
        match owner {
            Owner::Kubelet(node) if self.clients.kubelets[node.index()].is_running() => {
                if self.clients.kubelets[node.index()].informer.server().is_none() {
                    return; // it asks, or pauses
                }
                let seen = reset.then(|| self.last_seen(now, u64::from(node.0), silent_since));
                self.kubelet_hears_no_more(node, seen);
                if reset {
                    self.kubelet_asks(now, node, calendar);
                } else {
                    self.kubelet_pauses(now, node, calendar);
                }
            }
            Owner::Workload(process) => self.workload_watch_breaks(now, process, silent_since, reset, calendar),
            _ => {}
        }
    }

    /// The newest change or bookmark that came over a connection before it fell silent.
    pub(crate) fn last_seen(&self, now: SimTime, entity: u64, silent_since: Option<SimTime>) -> SimTime {
        let until = silent_since.unwrap_or(now);
        let share = self.key.draw(BOOKMARK, entity, until.as_nanos()).uniform();
        let behind = self.model.parameters.informer.bookmark_period.scaled(share);
        SimTime::ZERO + until.saturating_since(SimTime::ZERO + behind)
    }

    /// Time from a change that is committed now to its watcher's knowledge.
    pub(crate) fn watch_delay(&mut self, watcher: Watcher) -> SimDuration {
        let (purpose, entity, ordinal) = match watcher {
            Watcher::Heartbeat(node) => (WATCH_HEARTBEAT, u64::from(node.0), self.cluster.lifecycle.next_beat(node)),
            Watcher::Pod(pod) => {
                let pod = &mut self.cluster.pods[pod.index()];
                (WATCH_POD, pod.entity(), pod.next_draw())
            }
            Watcher::Key(controller, key) => {
                let ordinal = self.cluster.work[controller.index()].next_draw(key);
                (WATCH_KEY, (controller.index() as u64) << 32 | u64::from(key), ordinal)
            }
        };
        let mut draw = self.key.draw(purpose, entity, ordinal);
        let way = self.model.parameters.api_server.watch_delay.duration(&mut draw);
        let lag = way + self.wait_of_watcher(watcher, draw.uniform());
        if !matches!(watcher, Watcher::Heartbeat(_)) {
            self.metrics.inner.watcher_hears(lag);
        }
        lag
    }

    /// How long a change waits at the API server that sends it to its watcher: for the cores, and for its turn among the
    /// watchers, of which a `share` comes before it.
    fn wait_of_watcher(&self, watcher: Watcher, share: f64) -> SimDuration {
        let of = |component| self.leader(component).map(|(server, _)| server);
        let (server, resource) = match watcher {
            Watcher::Heartbeat(_) => (of(Component::ControllerManager), Resource::Leases),
            Watcher::Key(controller, _) => (of(controller.component()), Resource::Pods), // most keys come from pods
            Watcher::Pod(pod) => {
                let node = self.cluster.pods[pod.index()].node;
                let kubelet = node.and_then(|node| self.clients.kubelets.get(node.index()));
                let server = kubelet.and_then(|kubelet| kubelet.informer.server());
                (server.or_else(|| of(Component::Scheduler)), Resource::Pods)
            }
        };
        server.map_or(SimDuration::ZERO, |server| {
            let event = self.model.parameters.api_server.watch_event_cpu;
            let cores = &self.api.servers[server.index()].cores;
            cores.wait() + cores.turn(event, self.audience(resource, server), share)
        })
    }

    /// How many objects a list answers with, or how many watches begin together.
    pub(crate) fn answer_objects(&self, caller: Caller, op: ApiOp) -> u64 {
        let services = self.model.deployments.len() as u64;
        let informer = &self.model.parameters.informer;
        match op {
            ApiOp::Workload(Call::List, _) => self.pods_listed(caller).answered,
            ApiOp::BeginWatches(_) => informer.kubelet_watches,
            ApiOp::Workload(Call::Watch, _) => 1,
            ApiOp::ListWatched(node) => {
                let pods = self.cluster.nodes[node.index()].pods().len() as u64;
                pods + 2 * services + informer.kubelet_objects // services, and their EndpointSlices
            }
            ApiOp::FillInformers(..) => {
                self.cluster.pod_objects() + u64::from(self.cluster.node_count()) + 3 * services
            }
            _ => self.cluster.pod_objects(),
        }
    }
}
