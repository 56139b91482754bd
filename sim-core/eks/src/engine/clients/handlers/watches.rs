//! A kubelet's watches, and the delay with which watchers observe changes:
//!
//! ```text
//! start -> ListWatched -> BeginWatches -> watching -> Ended after 5 to 10 min -> BeginWatches
//!              ^                |  too old               | connection reset -> BeginWatches over a new one
//!              |---- backoff ---|<---------------------- | connection timed out
//! ```
//!
//! One simulated request represents all informers on a node, including those of kube-proxy. The request costs the
//! combined CPU time of these informers, but occupies only one API Priority and Fairness seat. In real Kubernetes, each
//! informer has its own seat, backoff and watch timeout.

use crate::api_op::{ApiOp, Caller, Outcome, Resource};
use crate::engine::api_server::state::ApiLayer;
use crate::engine::clients::connections::{ConnectionOwner, ConnectionState, Connections};
use crate::engine::clients::informer::{NextInformerRequest, draw_watch_timeout, last_bookmark_time};
use crate::engine::clients::state::Clients;
use crate::engine::cluster::{ClusterState, WatchedObject};
use crate::engine::event::steps::WatchStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{ApiServerId, Component, NodeId};
use crate::model::Model;
use crate::objects::go_clients::KUBELET_INFORMERS;
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

const HEARTBEAT_WATCH_DELAY_STREAM: StreamId = StreamId::new("watch/heartbeat");
const POD_WATCH_DELAY_STREAM: StreamId = StreamId::new("watch/pod");
const CONTROLLER_WATCH_DELAY_STREAM: StreamId = StreamId::new("watch/key");
const FIRST_TIMEOUT_OFFSET_STREAM: StreamId = StreamId::new("watches/phase");
const BACKOFF_JITTER_STREAM: StreamId = StreamId::new("watches/pause");
const WATCH_RESUME_DELAY_STREAM: StreamId = StreamId::new("kubelet/informed");

/// The resources that a kubelet and its node's kube-proxy watch.
const RESOURCES_WATCHED_BY_NODES: [Resource; 3] = [Resource::Pods, Resource::Nodes, Resource::EndpointSlices];

/// The handler that starts and stops the kubelets' watches, and backs off after a failure.
pub(crate) struct KubeletWatches<'a> {
    model: &'a Model,
    key: RunKey,
    connections: &'a Connections,
    api: &'a mut ApiLayer,
    clients: &'a mut Clients,
}

impl World {
    #[inline]
    pub(crate) fn kubelet_watches(&mut self) -> KubeletWatches<'_> {
        KubeletWatches {
            model: &self.model,
            key: self.key,
            connections: &self.connections,
            api: &mut self.api,
            clients: &mut self.clients,
        }
    }

    /// Sends the next LIST or watch request of a kubelet's informers.
    pub(crate) fn send_kubelet_list_or_watch(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let op = match self.clients.kubelets[node.index()].informer.next() {
            NextInformerRequest::List => ApiOp::ListWatched(node),
            NextInformerRequest::Watch => ApiOp::BeginWatches(node),
        };
        self.send_api_request(now, Caller::Kubelet(node), op, None, calendar);
        // Each informer dials for itself, which matters only after a failure.
        let kubelet = &self.clients.kubelets[node.index()];
        let (main, has_watched) = (kubelet.connection, kubelet.informer.generation() > 0);
        if has_watched && !self.connections.is_open(main) {
            for _ in 1..KUBELET_INFORMERS {
                let slot = self.connections.add_dial(main);
                self.dial(now, slot, calendar);
            }
        }
    }

    /// Handles an event of a kubelet's watches. Ignores events that were scheduled for earlier watches.
    pub(crate) fn handle_kubelet_watch_event(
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
            if self.is_kubelet_watching(node) {
                self.on_kubelet_relisted(now, node, calendar);
            }
            return;
        }
        if step == WatchStep::Ended {
            let connection = self.connections.at(kubelet.connection);
            if !matches!(connection.state, ConnectionState::Open { silent: None, .. }) {
                return; // the connection hangs, so the kubelet only notices when the connection fails
            }
            self.kubelet_watches().stop(node, Some(now));
        }
        self.send_kubelet_list_or_watch(now, node, calendar);
    }

    /// Handles the outcome of a kubelet's LIST or watch request.
    pub(crate) fn on_kubelet_watch_response(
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
                kubelet.informer.record_list(now);
                self.on_kubelet_relisted(now, node, calendar);
                self.send_kubelet_list_or_watch(now, node, calendar);
            }
            (Outcome::Succeeded, _) => self.on_kubelet_watch_accepted(now, node, calendar),
            (Outcome::TooManyRequests, _)
                if kubelet.informer.try_count_retry(self.model.parameters.informer.retries) =>
            {
                let generation = kubelet.informer.generation();
                let retry_at = now + self.clients.current_retry_after;
                calendar.schedule(retry_at, Event::Watches(node, generation, WatchStep::Again));
            }
            _ => self.kubelet_watches().back_off(now, node, calendar),
        }
    }

    fn on_kubelet_watch_accepted(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let kubelet = &mut self.clients.kubelets[node.index()];
        let ConnectionState::Open { server, .. } = self.connections.at(kubelet.connection).state else { return };
        let synced_until = kubelet.informer.synced_until().unwrap_or(SimTime::ZERO);
        let cache = &self.api.servers[server.index()].watch_cache;
        if !RESOURCES_WATCHED_BY_NODES.iter().all(|resource| cache.can_resume(*resource, synced_until)) {
            kubelet.informer.stop_watches(None); // the resource version is too old
            return self.kubelet_watches().back_off(now, node, calendar);
        }
        let generation = kubelet.informer.start_watches(server);
        self.api.watchers[server.index()].kubelets += 1;
        let ends_at = now + draw_watch_timeout(&self.model.parameters, self.key, u64::from(node.0), generation);
        calendar.schedule(ends_at, Event::Watches(node, generation, WatchStep::Ended));
        self.on_kubelet_relisted(now, node, calendar);
    }

    /// Ends the watches on a lost connection. After a TCP reset, the client resumes the watches. After an HTTP/2 health
    /// check timeout, the client relists.
    pub(super) fn end_watches_on_lost_connection(
        &mut self,
        now: SimTime,
        owner: ConnectionOwner,
        path_failed_at: Option<SimTime>,
        was_reset: bool,
        calendar: &mut Calendar,
    ) {
        match owner {
            ConnectionOwner::Kubelet(node) if self.clients.kubelets[node.index()].is_running() => {
                if self.clients.kubelets[node.index()].informer.server().is_none() {
                    return; // the kubelet has no open watch, and is already retrying or backing off
                }
                let synced_until = was_reset.then(|| {
                    last_bookmark_time(&self.model.parameters, self.key, now, u64::from(node.0), path_failed_at)
                });
                self.kubelet_watches().stop(node, synced_until);
                if was_reset {
                    self.send_kubelet_list_or_watch(now, node, calendar);
                } else {
                    self.kubelet_watches().back_off(now, node, calendar);
                }
            }
            ConnectionOwner::Workload(_) if owner.autoscaler_pod().is_some() => {}
            ConnectionOwner::Workload(process) => {
                self.client_workers().end_process_watches(now, process, path_failed_at, was_reset, calendar)
            }
            _ => {}
        }
    }

    /// Draws the delay between the commit of a change and its delivery to a watcher.
    pub(crate) fn draw_watch_delay(&mut self, object: WatchedObject) -> SimDuration {
        let (stream, entity, ordinal) = match object {
            WatchedObject::Heartbeat(node) => {
                (HEARTBEAT_WATCH_DELAY_STREAM, u64::from(node.0), self.controllers.take_heartbeat_number(node))
            }
            WatchedObject::Pod(pod) => {
                let pod = &mut self.cluster.pods[pod.index()];
                (POD_WATCH_DELAY_STREAM, pod.entity(), pod.next_draw())
            }
            WatchedObject::WorkQueueKey(controller, key) => {
                let ordinal = self.controllers.take_watch_event_number(controller, key);
                (CONTROLLER_WATCH_DELAY_STREAM, (controller.index() as u64) << 32 | u64::from(key), ordinal)
            }
        };
        let mut draw = self.key.draw(stream, entity, ordinal);
        let latency = self.model.parameters.api_server.watch_delay.duration(&mut draw);
        let lag = latency
            + watch_delay_in_api_server(&self.model, &self.api, &self.clients, &self.cluster, object, draw.uniform());
        if !matches!(object, WatchedObject::Heartbeat(_)) {
            self.metrics.inner.record_watch_lag(lag);
        }
        lag
    }
}

impl KubeletWatches<'_> {
    /// Opens a kubelet's watches at time zero. The first watch timeout is shortened at random, to keep the kubelets
    /// from renewing their watches all at once.
    pub(crate) fn start(&mut self, node: NodeId, calendar: &mut Calendar) {
        let kubelet = &mut self.clients.kubelets[node.index()];
        let ConnectionState::Open { server, .. } = self.connections.at(kubelet.connection).state else { return };
        kubelet.informer.record_list(SimTime::ZERO);
        let generation = kubelet.informer.start_watches(server);
        self.api.watchers[server.index()].kubelets += 1;
        let time = draw_watch_timeout(&self.model.parameters, self.key, u64::from(node.0), generation);
        let remaining = time.scaled(self.key.draw(FIRST_TIMEOUT_OFFSET_STREAM, u64::from(node.0), 0).uniform());
        calendar.schedule(SimTime::ZERO + remaining, Event::Watches(node, generation, WatchStep::Ended));
    }

    fn back_off(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let informer = &mut self.clients.kubelets[node.index()].informer;
        let fraction = self.key.draw(BACKOFF_JITTER_STREAM, u64::from(node.0), informer.backoff.failures()).uniform();
        let delay = informer.backoff.record_failure(now, fraction, &self.model.parameters.informer);
        let generation = informer.generation();
        calendar.schedule(now + delay, Event::Watches(node, generation, WatchStep::Again));
    }

    /// Stops a kubelet's watches. `synced_until` is the time up to which the kubelet has received all changes. `None`
    /// forces a relist.
    pub(crate) fn stop(&mut self, node: NodeId, synced_until: Option<SimTime>) {
        if let Some(server) = self.clients.kubelets[node.index()].informer.stop_watches(synced_until) {
            self.api.watchers[server.index()].kubelets -= 1;
        }
    }

    /// Schedules the delivery of the missed events to the kubelets that watch a server that is no longer stale.
    pub(crate) fn resume(&self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        for (node, kubelet) in (0..).map(NodeId).zip(&self.clients.kubelets) {
            if kubelet.informer.server() != Some(server) {
                continue;
            }
            let generation = kubelet.informer.generation();
            let mut draw = self.key.draw(WATCH_RESUME_DELAY_STREAM, u64::from(node.0), now.as_nanos());
            let delivery = now + self.model.parameters.api_server.watch_delay.duration(&mut draw);
            calendar.schedule(delivery, Event::Watches(node, generation, WatchStep::Informed));
        }
    }
}

/// Returns the time that a watch event waits in the API server. The event first waits for a free CPU core. It then
/// waits while the server sends the same change to other watchers. `fraction` is the fraction of all watchers that
/// receive the change before this one.
fn watch_delay_in_api_server(
    model: &Model,
    api: &ApiLayer,
    clients: &Clients,
    cluster: &ClusterState,
    object: WatchedObject,
    fraction: f64,
) -> SimDuration {
    let leader_of = |component| api.leader(component).map(|(server, _)| server);
    let (server, resource) = match object {
        WatchedObject::Heartbeat(_) => (leader_of(Component::ControllerManager), Resource::Leases),
        // Pod events trigger most controller syncs, so every controller event is treated as a pod event.
        WatchedObject::WorkQueueKey(controller, _) => (leader_of(controller.component()), Resource::Pods),
        WatchedObject::Pod(pod) => {
            let node = cluster.pods[pod.index()].node;
            let kubelet = node.and_then(|node| clients.kubelets.get(node.index()));
            let server = kubelet.and_then(|kubelet| kubelet.informer.server());
            (server.or_else(|| leader_of(Component::Scheduler)), Resource::Pods)
        }
    };
    server.map_or(SimDuration::ZERO, |server| {
        let cpu_per_event = model.parameters.api_server.watch_event_cpu;
        let cores = &api.servers[server.index()].cores;
        cores.wait() + cores.fan_out_delay(cpu_per_event, api.watcher_count(resource, server), fraction)
    })
}
