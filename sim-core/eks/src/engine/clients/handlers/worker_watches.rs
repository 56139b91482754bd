//! The watches of agents and operators:
//!
//! ```text
//! LIST -> watch -> it times out, or lags -> the client reads what was sent -> resume
//!  ^            -> the connection is reset -> backoff -> resume
//!  '-- backoff <- the connection times out, or a resume gets 410 Gone
//! ```

use super::in_cluster::{ClientWorkers, update_sampling};
use crate::api_op::Resource;
use crate::cause::Cause;
use crate::engine::api_server::pod_watches::{Delivery, LagReason, PodWatch};
use crate::engine::clients::connections::ConnectionState;
use crate::engine::clients::informer::{Lag, draw_watch_timeout, last_bookmark_time};
use crate::engine::clients::rng_keys::rng_key_of_worker;
use crate::engine::event::steps::ApiClientStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::ApiServerId;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

impl World {
    pub(super) fn on_worker_watch_accepted(&mut self, now: SimTime, worker: u32, calendar: &mut Calendar) {
        let connection = self.connections.at(self.clients.process_of_worker(worker).connection);
        let ConnectionState::Open { server, .. } = connection.state else { return };
        let informer = self.clients.workers[worker as usize].informer;
        let synced_until = informer.synced_until().unwrap_or(SimTime::ZERO);
        let cache = &self.api.servers[server.index()].watch_cache;
        if !cache.can_resume(Resource::Pods, synced_until) {
            return list_again(self, now, worker, calendar);
        }
        // New changes pile up while a busy server sends the missed ones. A slow client is ended by the next change.
        if let Some(lag) = informer.lag
            && self.clients.slow_reader(&self.model, worker).is_none()
            && PodWatch::new(lag.replay_started_at, synced_until, None, cache).overflows(now, 0, cache)
        {
            self.client_workers().stop_watch(worker, Some(lag.replay_started_at));
            record_lag(self, now, worker, LagReason::ServerBehind, lag.origin);
            return self.send_worker_request(now, worker, calendar);
        }
        let generation = self.client_workers().open_watch(now, worker, server);
        let ends_at = now + draw_watch_timeout(&self.model.parameters, self.key, rng_key_of_worker(worker), generation);
        calendar.schedule(ends_at, Event::InClusterClient(worker, generation, ApiClientStep::WatchEnded));
    }

    /// Lets the API server end a worker's watch, which the worker then resumes. `lag` has the reason and the cause of
    /// the latest change, or is `None` if the watch has timed out.
    pub(crate) fn end_worker_watch(
        &mut self,
        now: SimTime,
        worker: u32,
        lag: Option<(LagReason, Cause)>,
        calendar: &mut Calendar,
    ) {
        let Some(server) = self.clients.workers[worker as usize].informer.server() else { return };
        let connection = self.connections.at(self.clients.process_of_worker(worker).connection);
        if !matches!(connection.state, ConnectionState::Open { silent: None, .. }) {
            return; // the connection hangs, so the client only notices when the connection fails
        }
        let api_server = &self.api.servers[server.index()];
        let Delivery { synced_until, read_at } =
            api_server.pod_watches.of_worker(worker).delivery(now, &api_server.watch_cache);
        let last_sent_at = now + api_server.cores.wait();
        self.client_workers().stop_watch(worker, Some(synced_until));
        match lag {
            Some((reason, cause)) => record_lag(self, now, worker, reason, cause),
            None if read_at > now => self.clients.workers[worker as usize].informer.lag = Some(Lag::default()),
            None => return self.send_worker_request(now, worker, calendar),
        }
        // client-go neither backs off nor limits the rate of this request.
        let resume =
            Event::InClusterClient(worker, self.clients.process_of_worker(worker).generation(), ApiClientStep::Turn);
        calendar.schedule(read_at.max(last_sent_at), resume);
    }
}

impl ClientWorkers<'_> {
    /// Opens a worker's watch, and returns its generation.
    pub(super) fn open_watch(&mut self, now: SimTime, worker: u32, server: ApiServerId) -> u32 {
        let reader = self.clients.slow_reader(self.model, worker);
        let informer = &mut self.clients.workers[worker as usize].informer;
        let api_server = &mut self.api.servers[server.index()];
        let watch = PodWatch::new(now, informer.synced_until().unwrap_or(now), reader, &api_server.watch_cache);
        api_server.pod_watches.open(worker, watch);
        self.api.watchers[server.index()].workloads += 1;
        informer.start_watches(server)
    }

    /// Stops a worker's watch. `synced_until` is the time up to which the worker has received all changes. `None`
    /// forces a relist.
    pub(super) fn stop_watch(&mut self, worker: u32, synced_until: Option<SimTime>) {
        if let Some(server) = self.clients.workers[worker as usize].informer.stop_watches(synced_until) {
            self.api.servers[server.index()].pod_watches.close(worker);
            self.api.watchers[server.index()].workloads -= 1;
        }
    }

    /// Ends the watches of an in-cluster client process after the process has lost its connection.
    pub(super) fn end_process_watches(
        &mut self,
        now: SimTime,
        process: u32,
        path_failed_at: Option<SimTime>,
        was_reset: bool,
        calendar: &mut Calendar,
    ) {
        for worker in self.clients.workers_of_process(process) {
            let Some(server) = self.clients.workers[worker as usize].informer.server() else { continue };
            let api_server = &self.api.servers[server.index()];
            let synced_until = match api_server.pod_watches.of_worker(worker).read_until(now, &api_server.watch_cache) {
                _ if !was_reset => None,
                Some(read_until) => Some(read_until.min(path_failed_at.unwrap_or(now))),
                None => {
                    let entity = rng_key_of_worker(worker);
                    Some(last_bookmark_time(&self.model.parameters, self.key, now, entity, path_failed_at))
                }
            };
            self.stop_watch(worker, synced_until);
            self.retry_request(now, worker, calendar);
        }
    }
}

/// Records that a worker's watch was ended because it lags. `origin` is the cause of the changes.
#[cold]
fn record_lag(world: &mut World, now: SimTime, worker: u32, reason: LagReason, origin: Cause) {
    let client = world.clients.client_of_worker(worker);
    let name = &world.model.workloads[client].name;
    let (kind, why) = match reason {
        LagReason::SlowClient => (EventKind::WatchSlowClient, "the client reads more slowly than pods change"),
        LagReason::ServerBehind => (EventKind::WatchServerBehind, "the server lacks the CPU time to send its events"),
    };
    let text = || format!("API server ends a lagging watch of {name}: {why}");
    let event = world.metrics.timeline.record(now, Weight::Turn, origin, kind, client as u64, text);
    world.clients.workers[worker as usize].informer.lag = Some(Lag { origin, event, replay_started_at: now });
}

/// Handles the 410 that a worker gets if the watch cache no longer has the changes that it has missed.
fn list_again(world: &mut World, now: SimTime, worker: u32, calendar: &mut Calendar) {
    world.client_workers().stop_watch(worker, None);
    let client = world.clients.client_of_worker(worker);
    if let Some(lag) = &mut world.clients.workers[worker as usize].informer.lag {
        let name = &world.model.workloads[client].name;
        let text = || format!("{name} lists all pods again: it is too far behind to resume its watch (410 Gone)");
        lag.event =
            world.metrics.timeline.record(now, Weight::Turn, lag.event, EventKind::WatchRelist, client as u64, text);
        // The lists may come all at once, before the load is next measured.
        world.clients.sampling.pause_through(now);
        update_sampling(world, now, calendar);
    }
    world.client_workers().retry_request(now, worker, calendar);
}
