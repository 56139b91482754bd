//! The lifecycle of an API server:
//!
//! ```text
//! launch -> process starts -> initial LISTs from etcd -> Ready -> registered -> passes a health check -> gets flows
//! shutdown: /readyz fails, still serving -> DelayOver: GOAWAY, refuses new flows -> Drains -> exits
//!           -> restarts in place, or its instance is terminated
//! machine fails -> FoundDead -> a replacement is launched, in another zone if its zone is down
//! ```

use crate::cause::Cause;
use crate::control_plane_placement::CONTROL_PLANE_ZONES;
use crate::engine::api_server::authentication::TokenCache;
use crate::engine::api_server::cores::CpuJob;
use crate::engine::api_server::fleet::{ApiServerSpec, ServerInstanceState};
use crate::engine::api_server::server::{ApiServer, Phase};
use crate::engine::api_server::state::{ApiLayer, ComponentClient};
use crate::engine::api_server::watchers::WatcherCounts;
use crate::engine::cluster::ClusterState;
use crate::engine::event::steps::{ControlPlaneProcess, ServerStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::settings::parameters_for_api_server;
use crate::engine::world::World;
use crate::ids::{ApiServerId, Component};
use crate::model::Model;
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

const FAILURE_DETECTION_STREAM: StreamId = StreamId::new("server/detection");
const LAUNCH_TIME_STREAM: StreamId = StreamId::new("server/launch");
const RESTART_TIME_STREAM: StreamId = StreamId::new("server/restart");

impl World {
    /// Handles a lifecycle event of an API server. Ignores the event if the server's process has ended since the event
    /// was scheduled.
    #[cold]
    pub(crate) fn handle_server_event(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        generation: u32,
        step: ServerStep,
        calendar: &mut Calendar,
    ) {
        if self.api.servers[server.index()].generation() != generation {
            return;
        }
        match step {
            ServerStep::FoundDead => self.on_server_failure_detected(now, server, calendar),
            ServerStep::DelayOver => self.on_shutdown_delay_over(now, server, calendar),
            ServerStep::Drains => self.poll_server_drain(now, server, calendar),
            ServerStep::NextRestarts => self.restart_next_server(now, server, calendar),
        }
    }

    /// Marks an API server as ready after its initial LISTs. A server on a newly launched instance is also registered
    /// with the load balancer.
    pub(super) fn on_initial_lists_done(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        self.api.servers[server.index()].watch_cache.mark_initialized();
        if !self.api.servers[server.index()].try_transition(Phase::Starting, Phase::Ready) {
            return;
        }
        if self.api.fleet.at(server).role == ServerInstanceState::Launching {
            self.api.fleet.set_role(server, ServerInstanceState::Serving);
            self.nlb_handler().register_target(now, server, calendar);
        }
        self.sync_api_server_enis(now, None, calendar);
        if self.api.fleet.restarting() == Some(server) {
            self.api.schedule_next_server_restart(&self.model, now, server, calendar);
        }
    }

    /// Starts a graceful shutdown: `/readyz` fails, but requests are served until the shutdown delay ends. A server
    /// whose instance will be terminated is also deregistered from the load balancer.
    pub(super) fn begin_server_shutdown(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let process = &mut self.api.servers[server.index()];
        if !process.try_transition(Phase::Ready, Phase::Stopping)
            && !process.try_transition(Phase::Starting, Phase::Stopping)
        {
            return;
        }
        let (zone, generation) = (process.zone, process.generation());
        let zone_name = self.model.zone_name(zone);
        let subject = process_dedup_key(server, generation);
        let event = self.metrics.timeline.record(now, Weight::Step, cause, EventKind::ServerStopping, subject, || {
            format!("API server in {zone_name} begins a graceful shutdown: /readyz fails, but it still serves requests")
        });
        self.faults.latest_cause_by_zone[zone.index()] = event.or(cause);
        if self.api.fleet.at(server).role == ServerInstanceState::Leaving {
            self.nlb_handler().deregister_target(now, server, calendar);
        }
        self.sync_api_server_enis(now, event.or(cause), calendar);
        let delay = self.model.parameters.control_plane.shutdown_delay;
        self.api_fast_path.register_upcoming_disruption(now + delay);
        calendar.schedule(now + delay, Event::Server(server, generation, ServerStep::DelayOver));
    }

    fn on_shutdown_delay_over(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        let until = now + self.model.parameters.control_plane.drain_timeout;
        if self.api.servers[server.index()].try_transition(Phase::Stopping, Phase::Draining { until }) {
            self.connections.send_goaway(self.network_view(), self.key, now, server, calendar);
            self.poll_server_drain(now, server, calendar);
        }
    }

    /// Ends the process of a draining API server if the server is idle or the drain timeout has expired. Otherwise
    /// schedules the next poll.
    fn poll_server_drain(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        let process = &self.api.servers[server.index()];
        let Phase::Draining { until } = process.phase() else { return };
        // When the drain has just begun, the GOAWAY frames have not reached the clients yet. Wait at least one poll
        // interval even if the server is idle.
        let has_just_begun = now + self.model.parameters.control_plane.drain_timeout == until;
        if (!has_just_begun && process.is_idle()) || now >= until {
            return self.exit_server_process(now, server, calendar);
        }
        let next = (now + self.model.parameters.control_plane.drain_poll).min(until).max(now);
        calendar.schedule(next, Event::Server(server, process.generation(), ServerStep::Drains));
    }

    /// Ends an API server's process, and then terminates its instance or schedules a restart.
    fn exit_server_process(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        let zone = self.api.servers[server.index()].zone;
        let cause = self.faults.latest_cause_by_zone[zone.index()];
        let zone_name = self.model.zone_name(zone);
        let is_leaving = self.api.fleet.at(server).role == ServerInstanceState::Leaving;
        let subject = process_dedup_key(server, self.api.servers[server.index()].generation());
        let suffix = if is_leaving { " and its instance is terminated" } else { "" };
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::ServerExits, subject, || {
            format!("API server in {zone_name} exits{suffix}")
        });
        let dropped = self.api.servers[server.index()].crash(now, cause);
        self.requests.drop_all_from_server(dropped);
        self.reset_server_connections(now, server, cause, calendar);
        if is_leaving {
            self.api.release_leader_leases(&self.model.parameters, server);
            return self.terminate_server_instance(now, server, cause, calendar);
        }
        let generation = self.api.servers[server.index()].generation();
        let draw = &mut self.key.draw(RESTART_TIME_STREAM, u64::from(server.0), u64::from(generation));
        let delay = self.model.parameters.api_server.restart_time.duration(draw);
        calendar.schedule(now + delay, Event::Start(ControlPlaneProcess::ApiServer(server), generation));
    }

    /// Stops the control plane components on an instance.
    pub(crate) fn stop_components_on_instance(&mut self, now: SimTime, server: ApiServerId, cause: Cause) {
        for component in Component::ALL {
            self.stop_election_candidate(now, component, server, cause);
            self.api.component_clients[component.index()][server.index()].outage.on_client_stopped(now);
        }
        if self.api.servers.iter().enumerate().all(|(index, other)| index == server.index() || other.is_silent()) {
            self.metrics.requests.record_loss_of_all_controllers(now);
        }
    }

    /// Terminates the instance of an API server, and stops the other control plane components on that instance.
    pub(super) fn terminate_server_instance(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        self.stop_components_on_instance(now, server, cause);
        let dropped = self.api.servers[server.index()].fail_machine(now, cause);
        self.requests.drop_all_from_server(dropped);
        self.api.fleet.set_role(server, ServerInstanceState::Gone);
        self.detach_api_server_eni(now, server, cause, calendar);
    }

    /// Replaces an instance that EKS has detected as failed.
    fn on_server_failure_detected(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        let process = &self.api.servers[server.index()];
        if !process.is_silent() || process.is_up() {
            return;
        }
        let cause = process.down_since().and_then(|(_, cause)| cause);
        let instance = self.api.fleet.at(server);
        match instance.role {
            ServerInstanceState::Gone => {}
            ServerInstanceState::Leaving => self.terminate_server_instance(now, server, cause, calendar),
            ServerInstanceState::Serving | ServerInstanceState::Launching
                if (0..CONTROL_PLANE_ZONES).any(|zone| self.zones.has_power(ZoneId(zone))) =>
            {
                self.replace_failed_api_server(now, server, instance.kind, cause, calendar);
            }
            ServerInstanceState::Serving | ServerInstanceState::Launching => {
                // All zones are down, so EKS tries again later.
                self.api.schedule_server_failure_detection(&self.model, self.key, now, server, calendar)
            }
        }
    }

    fn replace_failed_api_server(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        spec: ApiServerSpec,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let old = self.api.servers[server.index()].zone;
        let zone = if self.zones.has_power(old) {
            old
        } else {
            self.api.pick_zone_for_new_server(&self.zones, self.key, server)
        };
        let (from, to) = (self.model.zone_name(old), self.model.zone_name(zone));
        let event = self.metrics.timeline.record(
            now,
            Weight::Turn,
            cause,
            EventKind::ServerReplaced,
            u64::from(server.0),
            || format!("EKS replaces the API server in {from} with a new one in {to}"),
        );
        if let Some(new) = self.launch_api_server(now, zone, spec, event.or(cause), calendar) {
            self.api.fleet.replace(server, new);
            self.nlb_handler().deregister_target(now, server, calendar);
        }
    }

    /// Launches an API server instance, and adds an entry for it to every table that is indexed by server. Returns
    /// `None` if all `u16` server IDs have been used.
    pub(super) fn launch_api_server(
        &mut self,
        now: SimTime,
        zone: ZoneId,
        spec: ApiServerSpec,
        cause: Cause,
        calendar: &mut Calendar,
    ) -> Option<ApiServerId> {
        let server = self.api.fleet.launch(spec)?;
        let parameters = parameters_for_api_server(&self.model, spec);
        let members = self.etcd.raft.ids().count();
        self.api.servers.push(ApiServer::launching(zone, members, &parameters, now, cause));
        self.network.attach_api_server_eni(&self.vpc, &mut self.metrics.timeline, now, server, zone, cause);
        self.api.token_caches.push(TokenCache::default());
        self.api.watchers.push(WatcherCounts::default());
        for component in Component::ALL {
            self.api.leases[component.index()].add_candidate();
            self.api.component_clients[component.index()].push(ComponentClient::default());
            let loopback = self.connections.add_loopback(&self.api, component, server);
            self.connections.connect_loopback(&self.api, loopback, server);
            self.api.loopback_connections[component.index()].push(loopback);
        }
        let draw = &mut self.key.draw(LAUNCH_TIME_STREAM, u64::from(server.0), 0);
        let delay = self.model.parameters.control_plane.launch_time.duration(draw);
        calendar.schedule(now + delay, Event::Start(ControlPlaneProcess::ApiServer(server), 0));
        Some(server)
    }

    /// Starts a graceful rolling restart of all API servers.
    pub(crate) fn start_rolling_restart(&mut self, now: SimTime, calendar: &mut Calendar) {
        let text = || "rolling restart of the API servers begins".to_owned();
        let cause = self.metrics.timeline.record(now, Weight::Turn, None, EventKind::ServerRestarts, (), text);
        if self.api.fleet.begin_restarts()
            && let Some(first) = self.api.fleet.restarting()
        {
            self.restart_or_skip_server(now, first, cause, calendar);
        }
    }

    /// Shuts down the next server of a rolling restart, or skips it if it is not ready.
    fn restart_or_skip_server(&mut self, now: SimTime, server: ApiServerId, cause: Cause, calendar: &mut Calendar) {
        if self.api.servers[server.index()].is_ready() {
            self.begin_server_shutdown(now, server, cause, calendar);
        } else {
            self.api.schedule_next_server_restart(&self.model, now, server, calendar);
        }
    }

    fn restart_next_server(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        if self.api.fleet.restarting() == Some(server)
            && let Some(next) = self.api.fleet.next_restart()
        {
            let cause = self.faults.latest_cause_by_zone[self.api.servers[server.index()].zone.index()];
            self.restart_or_skip_server(now, next, cause, calendar);
        }
    }
}

impl ApiLayer {
    /// Starts the initial LISTs from etcd, which a new API server process must finish before it is ready.
    pub(crate) fn start_initial_lists(
        &mut self,
        model: &Model,
        cluster: &ClusterState,
        now: SimTime,
        server: ApiServerId,
        calendar: &mut Calendar,
    ) {
        self.token_caches[server.index()].clear();
        let objects = cluster.pod_objects() + 2 * u64::from(cluster.node_count()); // a Node and its Lease
        let seconds = objects as f64 / model.parameters.control_plane.first_lists_per_s;
        self.submit_cpu_job(now, server, CpuJob::Start, SimDuration::from_secs_f64(seconds), calendar);
    }

    /// Schedules the event in which EKS detects that an API server's instance has failed.
    pub(crate) fn schedule_server_failure_detection(
        &self,
        model: &Model,
        key: RunKey,
        now: SimTime,
        server: ApiServerId,
        calendar: &mut Calendar,
    ) {
        let control_plane = &model.parameters.control_plane;
        if control_plane.repair {
            let generation = self.servers[server.index()].generation();
            let draw = &mut key.draw(FAILURE_DETECTION_STREAM, u64::from(server.0), u64::from(generation));
            let detected_at = now + control_plane.detection.duration(draw);
            calendar.schedule(detected_at, Event::Server(server, generation, ServerStep::FoundDead));
        }
    }

    fn schedule_next_server_restart(&self, model: &Model, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        let generation = self.servers[server.index()].generation();
        let gap = model.parameters.control_plane.restart_gap;
        calendar.schedule(now + gap, Event::Server(server, generation, ServerStep::NextRestarts));
    }
}

/// Identifies one process of an API server, so that the timeline does not merge the shutdowns of different processes.
fn process_dedup_key(server: ApiServerId, generation: u32) -> u64 {
    u64::from(server.0) << 32 | u64::from(generation)
}
