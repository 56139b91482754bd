//! Control plane faults and their recovery: zone power loss, stopped API servers and etcd members, and process crashes.
//!
//! ```text
//! power loss:     NLB node, API server, etcd member and instances stop -> connections go silent -> timeouts detect it
//! power restored: instances boot, and the etcd member and API server start unless another fault keeps them stopped
//! crash:          the kernel resets the process's connections and refuses new ones -> the process restarts
//! ```

use crate::cause::Cause;
use crate::engine::api_server::fleet::ServerInstanceState;
use crate::engine::event::steps::{CandidateStep, ControlPlaneProcess};
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::InvolvedObjects;
use crate::engine::world::World;
use crate::ids::{ApiServerId, Component, MemberId};
use crate::objects::EtcdFailure;
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::{SimTime, StreamId};

const START_DELAY_STREAM: StreamId = StreamId::new("power/start");
const RESTART_DELAY_STREAM: StreamId = StreamId::new("power/restart");

impl World {
    pub(super) fn power_off_zone(&mut self, now: SimTime, zone: ZoneId, cause: Cause, calendar: &mut Calendar) {
        if !self.zones.lose_power(zone, now, cause) {
            return;
        }
        self.sync_infrastructure_to_traffic(now);
        self.update_failed_zones(now);
        self.stop_instances_in_zone(now, zone, cause, calendar);
        self.stop_external_clients_in_zone(now, zone);
        if self.api.nlb.has_node(zone) {
            self.nlb_handler().on_node_down(now, zone, calendar);
        }
        for server in self.api.servers_in_zone(zone) {
            self.stop_api_server(now, server, cause, calendar);
        }
        for member in self.etcd.members_in_zone(zone) {
            self.crash_etcd_member(now, member, EtcdFailure::Silent, cause, calendar);
        }
        self.mark_connections_on_failed_paths(now, cause, calendar);
        self.sync_api_server_enis(now, cause, calendar);
        self.schedule_nat_reroutes(now, calendar);
    }

    pub(super) fn power_on_zone(&mut self, now: SimTime, zone: ZoneId, cause: Cause, calendar: &mut Calendar) {
        self.zones.regain_power(zone);
        self.update_failed_zones(now);
        self.instance_timers().restart_instances_in_zone(now, zone, cause, calendar);
        for server in self.api.servers_in_zone(zone) {
            if self.api.fleet.at(server).role == ServerInstanceState::Serving {
                self.schedule_process_start(now, ControlPlaneProcess::ApiServer(server), calendar);
            }
        }
        if self.api.nlb.has_node(zone) {
            self.nlb_handler().on_node_up(now, zone, calendar);
        }
        for member in self.etcd.members_in_zone(zone) {
            self.schedule_process_start(now, ControlPlaneProcess::EtcdMember(member), calendar);
        }
        let is_server_up: Vec<bool> = self.api.servers.iter().map(|server| server.is_up()).collect();
        self.connections.reset_to_recovered_peers(
            self.network_view(),
            now,
            |_, server| is_server_up[server.index()],
            calendar,
        );
        self.sync_api_server_enis(now, cause, calendar);
        self.schedule_nat_reroutes(now, calendar);
        self.resume_hanging_dials(now, calendar);
    }

    /// Records a major timeline event in a zone. Later failures in that zone refer to this event as their cause.
    pub(super) fn record_zone_event(
        &mut self,
        now: SimTime,
        cause: Cause,
        kind: EventKind,
        dedup_key: u32,
        zone: ZoneId,
        text: impl FnOnce() -> String,
    ) -> Cause {
        let subject = InvolvedObjects::from(zone).with_dedup_key(u64::from(dedup_key));
        let event = self.metrics.timeline.record(now, Weight::Turn, cause, kind, subject, text);
        self.faults.latest_cause_by_zone[zone.index()] = event;
        event
    }

    /// Terminates an API server's instance. The kernel resets the connections during shutdown. The load balancer then
    /// keeps sending new connections to the unresponsive address until its health checks fail.
    pub(super) fn terminate_api_server(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        self.faults.terminated_api_servers.insert(server);
        let in_flight = self.api.servers[server.index()].crash(now, cause);
        self.requests.drop_all_from_server(in_flight);
        self.reset_server_connections(now, server, cause, calendar);
        self.stop_api_server(now, server, cause, calendar);
    }

    /// Stops an API server's instance and the control plane components on it. No connection is closed, so clients
    /// notice the failure only through timeouts.
    pub(super) fn stop_api_server(&mut self, now: SimTime, server: ApiServerId, cause: Cause, calendar: &mut Calendar) {
        if self.api.servers[server.index()].is_silent() {
            return;
        }
        self.stop_components_on_instance(now, server, cause);
        self.api.token_caches[server.index()].clear();
        let in_flight = self.api.servers[server.index()].fail_machine(now, cause);
        self.requests.drop_all_from_server(in_flight);
        self.mark_connections_on_failed_paths(now, cause, calendar);
        self.sync_api_server_enis(now, cause, calendar);
        self.api.schedule_server_failure_detection(&self.model, self.key, now, server, calendar);
    }

    /// Crashes an API server process. Its instance and the other control plane components keep running. The kernel
    /// resets the process's connections, and refuses new connections until the process restarts.
    pub(crate) fn crash_api_server(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        if !self.api.servers[server.index()].is_up() {
            return;
        }
        let zone = self.api.servers[server.index()].zone;
        let name = self.model.zone_name(zone);
        let crashed_generation = self.api.servers[server.index()].generation();
        let cause = self
            .record_zone_event(now, cause, EventKind::ServerCrash, crashed_generation, zone, || {
                format!("API server in {name} crashes")
            })
            .or(cause);
        self.api.token_caches[server.index()].clear();
        let in_flight = self.api.servers[server.index()].crash(now, cause);
        self.requests.drop_all_from_server(in_flight);
        self.reset_server_connections(now, server, cause, calendar);
        self.sync_api_server_enis(now, cause, calendar);
        let generation = self.api.servers[server.index()].generation();
        let draw = &mut self.key.draw(RESTART_DELAY_STREAM, u64::from(server.0), u64::from(generation));
        let delay = self.model.parameters.api_server.restart_time.duration(draw);
        calendar.schedule(now + delay, Event::Start(ControlPlaneProcess::ApiServer(server), generation));
    }

    /// Schedules the start of an API server or etcd member after a random startup delay.
    pub(super) fn schedule_process_start(
        &mut self,
        now: SimTime,
        process_id: ControlPlaneProcess,
        calendar: &mut Calendar,
    ) {
        let parameters = &self.model.parameters;
        // The lowest bit of `entity` keeps the draws of API servers and etcd members apart.
        let (distribution, entity, generation) = match process_id {
            ControlPlaneProcess::ApiServer(server) => {
                let generation = self.api.servers[server.index()].generation();
                (&parameters.api_server.start_time, u64::from(server.0) << 1, generation)
            }
            ControlPlaneProcess::EtcdMember(member)
                if self.etcd.failures[member.index()] == Some(EtcdFailure::Frozen) =>
            {
                // A frozen process only resumes, so it needs no time to start.
                return calendar.schedule(now, Event::Start(process_id, self.etcd.raft.generation(member)));
            }
            ControlPlaneProcess::EtcdMember(member) => {
                (&parameters.etcd.member_start_time, u64::from(member.0) << 1 | 1, self.etcd.raft.generation(member))
            }
        };
        let delay = distribution.duration(&mut self.key.draw(START_DELAY_STREAM, entity, u64::from(generation)));
        calendar.schedule(now + delay, Event::Start(process_id, generation));
    }

    /// Starts an API server or etcd member, unless it has failed again or its zone has no power.
    pub(crate) fn handle_process_start_event(
        &mut self,
        now: SimTime,
        process_id: ControlPlaneProcess,
        generation: u32,
        calendar: &mut Calendar,
    ) {
        if self.faults.is_process_held_down(process_id) {
            return;
        }
        match process_id {
            ControlPlaneProcess::ApiServer(server) => {
                let process = &self.api.servers[server.index()];
                let is_stale = self.api.fleet.at(server).role == ServerInstanceState::Gone
                    || process.generation() != generation
                    || process.is_up();
                if is_stale {
                    return;
                }
                if self.zones.has_power(process.zone) {
                    self.start_api_server(now, server, calendar);
                } else {
                    self.api.schedule_server_failure_detection(&self.model, self.key, now, server, calendar);
                }
            }
            ControlPlaneProcess::EtcdMember(member) => {
                let has_power = self.zones.has_power(self.etcd.zone_of(member));
                let is_replaced = self.etcd.replacements[member.index()].is_some();
                if has_power
                    && !is_replaced
                    && self.etcd.raft.generation(member) == generation
                    && !self.etcd.raft.is_up(member)
                {
                    self.restart_etcd_member(now, member, calendar);
                }
            }
        }
    }

    fn start_api_server(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        let zone = self.api.servers[server.index()].zone;
        let cause = self.api.servers[server.index()].down_since().and_then(|(_, cause)| cause);
        let name = self.model.zone_name(zone);
        let is_new_instance = self.api.fleet.at(server).role == ServerInstanceState::Launching;
        let status = if is_new_instance { "is launched and running" } else { "is responding again" };
        let dedup_key = if is_new_instance { u32::from(server.0) } else { 0 };
        self.record_zone_event(now, cause, EventKind::ServerBack, dedup_key, zone, || {
            format!("API server in {name} {status}")
        });
        let is_reboot = self.api.servers[server.index()].is_silent();
        let is_serving = |member: MemberId| {
            self.etcd.raft.serves(member) && self.zones.reaches(zone, self.etcd.member_zones[member.index()])
        };
        self.api.servers[server.index()].start(is_serving);
        self.api.servers[server.index()].watch_cache.reset(now);
        if self.etcd.is_load_balanced() {
            self.etcd_links().dial_load_balancer(now, server, calendar);
        }
        self.connections.reset_to_recovered_peers(self.network_view(), now, |_, other| other == server, calendar);
        self.resume_hanging_dials(now, calendar);
        self.api.start_initial_lists(&self.model, &self.cluster, now, server, calendar);
        if !is_reboot {
            // Only the API server process restarted. The other components on its instance kept running and reconnect by
            // themselves.
            return;
        }
        for component in Component::ALL {
            self.connections.connect_loopback(
                &self.api,
                self.api.loopback_connections[component.index()][server.index()],
                server,
            );
            let generation = self.api.leases[component.index()].generation(server);
            calendar.schedule(now, Event::Candidate(component, server, generation, CandidateStep::Restarted));
        }
    }
}
