//! The life of an API server:
//!
//! ```text
//! launched -> its process starts -> lists from etcd -> Ready -> registered -> passes a check -> gets flows
//! told to stop: /readyz fails, it serves on -> DelayOver: GOAWAY, it refuses new flows -> Drains -> exits
//!               -> starts again in its place, or its instance is terminated
//! machine dies -> FoundDead -> another instance is launched, in another zone if its own is dark
//! ```

use crate::cause::Cause;
use crate::control_plane_placement::CONTROL_PLANE_ZONES;
use crate::engine::api_server::authentication::TokenCache;
use crate::engine::api_server::cores::Job;
use crate::engine::api_server::fleet::{Kind, Role};
use crate::engine::api_server::server::{ApiServer, Phase};
use crate::engine::api_server::state::ComponentClient;
use crate::engine::api_server::watchers::Audience;
use crate::engine::event::steps::{Part, ServerStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::settings::parameters_of;
use crate::engine::world::World;
use crate::ids::{ApiServerId, Component, RequestRef};
use crate::parameters::Parameters;
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimDuration, SimTime};

const DETECTION: Purpose = Purpose::new("server/detection");
const LAUNCH: Purpose = Purpose::new("server/launch");
const RESTART: Purpose = Purpose::new("server/restart");
const ZONE: Purpose = Purpose::new("server/zone");

impl World {
    /// Handles a step in the life of an API server; one of an earlier life does nothing.
    #[cold]
    pub(crate) fn server_life(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        life: u32,
        step: ServerStep,
        calendar: &mut Calendar,
    ) {
        if self.api.servers[server.index()].life() != life {
            return;
        }
        match step {
            ServerStep::FoundDead => self.found_dead(now, server, calendar),
            ServerStep::DelayOver => self.stops_listening(now, server, calendar),
            ServerStep::Drains => self.drains(now, server, calendar),
            ServerStep::NextRestarts => self.next_restarts(now, server, calendar),
        }
    }

    /// A server whose process has started reads everything from etcd before it is ready.
    pub(crate) fn make_first_lists(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        self.api.token_caches[server.index()].forgets_all();
        let objects = self.cluster.pod_objects() + 2 * u64::from(self.cluster.node_count());
        let seconds = objects as f64 / self.model.parameters.control_plane.first_lists_per_s;
        self.run_job(now, server, Job::Start, SimDuration::from_secs_f64(seconds), calendar);
    }

    /// The first lists of a server are there: it is ready. A new one becomes a target.
    pub(crate) fn first_lists_made(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        self.api.servers[server.index()].watch_cache.is_filled_now();
        if !self.api.servers[server.index()].goes(Phase::Starting, Phase::Ready) {
            return;
        }
        if self.api.fleet.at(server).role == Role::Launching {
            self.api.fleet.set_role(server, Role::Serving);
            self.register_target(now, server, calendar);
        }
        self.interfaces_turn(now, None, calendar);
        if self.api.fleet.restarting() == Some(server) {
            self.await_next_restart(now, server, calendar);
        }
    }

    /// A server is told to stop: its `/readyz` fails from now on, and it serves on for the shutdown delay. One that leaves
    /// for good is deregistered too.
    pub(crate) fn server_stops(&mut self, now: SimTime, server: ApiServerId, cause: Cause, calendar: &mut Calendar) {
        let process = &mut self.api.servers[server.index()];
        if !process.goes(Phase::Ready, Phase::Stopping) && !process.goes(Phase::Starting, Phase::Stopping) {
            return;
        }
        let (zone, life) = (process.zone, process.life());
        let name = self.zone_name(zone);
        let subject = u64::from(server.0) << 32 | u64::from(life);
        let noted = self.metrics.timeline.record(now, Weight::Step, cause, EventKind::ServerStopping, subject, || {
            format!("API server in {name} begins a graceful shutdown: /readyz fails, but it still serves requests")
        });
        self.faults.stories[zone.index()] = noted.or(cause);
        if self.api.fleet.at(server).role == Role::Leaving {
            self.deregister_target(now, server, calendar);
        }
        self.interfaces_turn(now, noted.or(cause), calendar);
        let delay = self.model.parameters.control_plane.shutdown_delay;
        self.steady_state.expect_change(now + delay);
        calendar.schedule(now + delay, Event::Server(server, life, ServerStep::DelayOver));
    }

    fn stops_listening(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        let until = now + self.model.parameters.control_plane.drain_timeout;
        if self.api.servers[server.index()].goes(Phase::Stopping, Phase::Draining { until }) {
            self.say_goaway(now, server, calendar);
            self.drains(now, server, calendar);
        }
    }

    /// A server that no longer listens looks whether requests still run.
    fn drains(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        let process = &self.api.servers[server.index()];
        let Phase::Draining { until } = process.phase() else { return };
        // GOAWAY is on its way: the first look comes after the pause.
        let began = now + self.model.parameters.control_plane.drain_timeout == until;
        if !began && process.is_idle() || now >= until {
            return self.exits(now, server, calendar);
        }
        let next = (now + self.model.parameters.control_plane.drain_poll).min(until).max(now);
        calendar.schedule(next, Event::Server(server, process.life(), ServerStep::Drains));
    }

    /// The process exits. Its instance is terminated, or it starts again there.
    fn exits(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        let zone = self.api.servers[server.index()].zone;
        let cause = self.faults.stories[zone.index()];
        let (name, leaves) = (self.zone_name(zone), self.api.fleet.at(server).role == Role::Leaving);
        let subject = u64::from(server.0) << 32 | u64::from(self.api.servers[server.index()].life());
        let end = if leaves { " and its instance is terminated" } else { "" };
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::ServerExits, subject, || {
            format!("API server in {name} exits{end}")
        });
        let had = self.api.servers[server.index()].crash(now, cause);
        self.drop_all_from_server(had);
        self.reset_by_the_machine(now, server, cause, calendar);
        if leaves {
            self.leases_are_given_back(server);
            return self.instance_goes(now, server, cause, calendar);
        }
        let life = self.api.servers[server.index()].life();
        let draw = &mut self.key.draw(RESTART, u64::from(server.0), u64::from(life));
        let time = self.model.parameters.api_server.restart_time.duration(draw);
        calendar.schedule(now + time, Event::Start(Part::ApiServer(server), life));
    }

    /// The server side of these requests is over, unless it was already.
    pub(crate) fn drop_all_from_server(&mut self, had: Vec<RequestRef>) {
        for request in had {
            if self.requests.lives(request) {
                self.drop_from_server(request.slot);
            }
        }
    }

    /// The components on an instance end with it.
    pub(crate) fn components_end(&mut self, now: SimTime, server: ApiServerId, cause: Cause) {
        for component in Component::ALL {
            self.candidate_stops(now, component, server, cause);
            self.api.components[component.index()][server.index()].outage.ends(now);
        }
    }

    /// The instance of a server is terminated, with the components on it.
    pub(crate) fn instance_goes(&mut self, now: SimTime, server: ApiServerId, cause: Cause, calendar: &mut Calendar) {
        self.components_end(now, server, cause);
        let had = self.api.servers[server.index()].die(now, cause);
        self.drop_all_from_server(had);
        self.api.fleet.set_role(server, Role::Gone);
        self.interface_goes(now, server, cause, calendar);
    }

    /// The provider will find out that the machine of a server is dead.
    pub(crate) fn will_be_found_dead(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        let control_plane = &self.model.parameters.control_plane;
        if control_plane.repair {
            let life = self.api.servers[server.index()].life();
            let draw = &mut self.key.draw(DETECTION, u64::from(server.0), u64::from(life));
            let found = now + control_plane.detection.duration(draw);
            calendar.schedule(found, Event::Server(server, life, ServerStep::FoundDead));
        }
    }

    /// A dead instance is found: another one takes its place.
    fn found_dead(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        let process = &self.api.servers[server.index()];
        if !process.is_silent() || process.is_up() {
            return;
        }
        let (cause, kind) = (process.down_since().and_then(|(_, cause)| cause), self.api.fleet.at(server));
        match kind.role {
            Role::Gone => {}
            Role::Leaving => self.instance_goes(now, server, cause, calendar),
            Role::Serving | Role::Launching
                if (0..CONTROL_PLANE_ZONES).any(|zone| self.zones.has_power(ZoneId(zone))) =>
            {
                self.replace_server(now, server, kind.kind, cause, calendar);
            }
            Role::Serving | Role::Launching => self.will_be_found_dead(now, server, calendar), // there is nowhere to go
        }
    }

    fn replace_server(&mut self, now: SimTime, server: ApiServerId, kind: Kind, cause: Cause, calendar: &mut Calendar) {
        let old = self.api.servers[server.index()].zone;
        let zone = if self.zones.has_power(old) { old } else { self.zone_for_launch(server) };
        let (from, to) = (self.zone_name(old), self.zone_name(zone));
        let noted = self.metrics.timeline.record(
            now,
            Weight::Turn,
            cause,
            EventKind::ServerReplaced,
            u64::from(server.0),
            || format!("EKS replaces the API server in {from} with a new one in {to}"),
        );
        if let Some(new) = self.launch_server(now, zone, kind, noted.or(cause), calendar) {
            self.api.fleet.replace(server, new);
            self.deregister_target(now, server, calendar);
        }
    }

    /// A zone with power that holds the fewest API servers; the dead server's own, if all are dark.
    pub(crate) fn zone_for_launch(&self, server: ApiServerId) -> ZoneId {
        let holds = |zone: &ZoneId| {
            let here = |role| self.api.fleet.with(role).filter(|id| self.api.servers[id.index()].zone == *zone).count();
            here(Role::Serving) + here(Role::Launching)
        };
        let lit = || (0..CONTROL_PLANE_ZONES).map(ZoneId).filter(|zone| self.zones.has_power(*zone));
        let Some(fewest) = lit().map(|zone| holds(&zone)).min() else {
            return self.api.servers[server.index()].zone;
        };
        let best: Vec<ZoneId> = lit().filter(|zone| holds(zone) == fewest).collect();
        best[self.key.draw(ZONE, u64::from(server.0), 0).below(best.len() as u64) as usize]
    }

    /// An instance for an API server is launched: everything that goes by server grows. `None` if a run's ids are used up.
    pub(crate) fn launch_server(
        &mut self,
        now: SimTime,
        zone: ZoneId,
        kind: Kind,
        cause: Cause,
        calendar: &mut Calendar,
    ) -> Option<ApiServerId> {
        let server = self.api.fleet.launch(kind)?;
        let (parameters, members) = (self.parameters_of(kind), self.etcd.raft.ids().count());
        self.api.servers.push(ApiServer::launching(zone, members, &parameters, now, cause));
        self.interface_comes(now, server, zone, cause);
        self.api.token_caches.push(TokenCache::default());
        self.api.audiences.push(Audience::default());
        for component in Component::ALL {
            self.api.leases[component.index()].add_candidate();
            self.api.components[component.index()].push(ComponentClient::default());
            let loopback = self.open_loopback(component, server);
            self.connect_loopback(loopback, server);
            self.api.loopbacks[component.index()].push(loopback);
        }
        let draw = &mut self.key.draw(LAUNCH, u64::from(server.0), 0);
        let time = self.model.parameters.control_plane.launch_time.duration(draw);
        calendar.schedule(now + time, Event::Start(Part::ApiServer(server), 0));
        Some(server)
    }

    /// The parameters of a kind of instance.
    pub(crate) fn parameters_of(&self, kind: Kind) -> Parameters {
        parameters_of(&self.model, kind)
    }

    /// All API servers restart gracefully in their places, one after another.
    pub(crate) fn restarts_begin(&mut self, now: SimTime, calendar: &mut Calendar) {
        let text = || "rolling restart of the API servers begins".to_owned();
        let cause = self.metrics.timeline.record(now, Weight::Turn, None, EventKind::ServerRestarts, (), text);
        if self.api.fleet.begin_restarts()
            && let Some(first) = self.api.fleet.restarting()
        {
            self.restarts_or_next(now, first, cause, calendar);
        }
    }

    /// A server of a restart of all begins to stop; one that cannot is passed over.
    fn restarts_or_next(&mut self, now: SimTime, server: ApiServerId, cause: Cause, calendar: &mut Calendar) {
        if self.api.servers[server.index()].is_ready() {
            self.server_stops(now, server, cause, calendar);
        } else {
            self.await_next_restart(now, server, calendar);
        }
    }

    fn await_next_restart(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        let life = self.api.servers[server.index()].life();
        let gap = self.model.parameters.control_plane.restart_gap;
        calendar.schedule(now + gap, Event::Server(server, life, ServerStep::NextRestarts));
    }

    fn next_restarts(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        if self.api.fleet.restarting() == Some(server)
            && let Some(next) = self.api.fleet.next_restart()
        {
            let cause = self.faults.stories[self.api.servers[server.index()].zone.index()];
            self.restarts_or_next(now, next, cause, calendar);
        }
    }
}
