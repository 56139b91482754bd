//! A connection of a client to the API:
//!
//! ```text
//! Closed -> Resolved -> an address -> (silent, refused: the next one) -> Opened -> requests -> (silent path) -> GivenUp | Reset
//! ```
//!
//! A dial asks the resolver, tries the addresses in random order, and gives each a share of the dial time. Read-idle
//! timers on healthy paths are not events: a fault that silences a path schedules what they would have found.

use crate::api_op::{Caller, Outcome};
use crate::cause::Cause;
use crate::engine::api_server::cores::Job;
use crate::engine::api_server::server::ApiServer;
use crate::engine::clients::connections::NONE;
use crate::engine::clients::connections::{ConnectionState, Far, Owner};
use crate::engine::event::steps::ConnectionStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::Message;
use crate::engine::network::dns::{Address, Addressed, Addresses};
use crate::engine::network::vpc::SiteId;
use crate::engine::network::zones::{Leg, Origin, Place};
use crate::engine::world::World;
use crate::ids::{ApiServerId, Component, ConnectionRef};
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::{Draw, Purpose, SimDuration, SimTime};

const DIAL: Purpose = Purpose::new("connection/dial");
const TARGET: Purpose = Purpose::new("connection/target");
const FIRST: Purpose = Purpose::new("connection/first");
/// The part of a dial's draws that its server's GOAWAY takes.
const GOAWAY_PART: u64 = 127;
/// The part that a reset takes.
const RESET_PART: u64 = 125;
/// The part that the choice of an endpoint of the service `kubernetes` takes.
const ENDPOINT_PART: u64 = 124;
/// The part that the server's CPU time takes.
const HANDSHAKE_PART: u64 = 126;

impl World {
    /// The connection that a caller's next request goes on; an external client opens one for each.
    #[inline]
    pub(crate) fn connection_of(&mut self, caller: Caller) -> u32 {
        match caller {
            Caller::Kubelet(node) => self.clients.kubelets[node.index()].connection,
            Caller::Component(component, server) => self.api.loopbacks[component.index()][server.index()],
            Caller::Submitter(_) | Caller::Churn(_) => self.clients.submitter.connection,
            Caller::Workload(worker) => {
                self.clients.processes[self.clients.workers[worker as usize].process as usize].connection
            }
            Caller::External(client) => {
                let (origin, requests) =
                    (self.clients.externals[client as usize].origin, self.clients.externals[client as usize].requests);
                let slot = self.connections.add(Owner::External(client), origin);
                self.connections.at_mut(slot).number = requests + 1;
                slot
            }
        }
    }

    /// A connection that is open from the beginning of the run, as all long-lived ones are.
    /// One that has no way to the API is closed.
    pub(crate) fn open_from_start(&mut self, owner: Owner, origin: Origin, calendar: &mut Calendar) -> u32 {
        let slot = self.connections.add(owner, origin);
        let mut draw = self.key.draw(FIRST, entity_of(owner), 0);
        let addresses = self.addresses_for(owner, origin);
        let Some(through) = (!addresses.is_empty()).then(|| addresses.nth(draw.below(addresses.len()))).flatten()
        else {
            return slot;
        };
        let Far::Answers(server) = self.behind(origin, through, &mut draw) else { return slot };
        let life = self.connections.open(slot, through, server, (0, 0));
        self.watch_for_silence(SimTime::ZERO, life, calendar);
        slot
    }

    /// The published addresses by which a client dials the API: pods use the service `kubernetes`, all others its name.
    fn addresses_for(&self, owner: Owner, origin: Origin) -> Addresses {
        match owner {
            Owner::Workload(_) => self.network.interfaces.endpoints(),
            _ => self.network.dns.published(self.vpc.view(origin.site)),
        }
    }

    /// The loopback of a component on an API server instance.
    pub(crate) fn open_loopback(&mut self, component: Component, server: ApiServerId) -> u32 {
        let zone = self.api.servers[server.index()].zone;
        let slot = self.connections.add(Owner::Component(component, server), on_control_plane(zone));
        let through = Address::balancer(zone);
        self.connections.turn(slot, ConnectionState::Open { through, server, silent: None });
        slot
    }

    /// The client begins to open the connection: it asks its resolver. A component needs none for its loopback.
    pub(crate) fn dial(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        if let Owner::Component(_, server) = self.connections.at(slot).owner {
            return self.dial_loopback(now, slot, server, calendar);
        }
        let life = self.connections.turn(slot, ConnectionState::Resolving { since: now });
        self.connections.at_mut(slot).dials += 1;
        let lookup = self.lookup(now, slot);
        calendar.schedule(now + lookup, Event::Connection(life, ConnectionStep::Resolved));
    }

    /// Time of a look-up. Where a zone's resolver must ask beyond an impaired border, a lost question is repeated.
    fn lookup(&self, now: SimTime, slot: u32) -> SimDuration {
        let dns = &self.model.parameters.dns;
        let mut draw = self.dial_draw(slot, 0);
        let time = dns.lookup_time.duration(&mut draw);
        let connection = self.connections.at(slot);
        if matches!(connection.owner, Owner::Workload(_)) {
            return self.model.parameters.network.loopback.duration(&mut draw); // the service's address is at hand
        }
        let Place::Zone(zone) = connection.origin.place else { return time };
        if !self.zones.is_impaired() || !self.network.dns.is_stale(zone.index(), now + time) {
            return time;
        }
        let border = [(Place::Internet(0), zone); 2]; // there and back
        let ways = time + self.zones.added_latency(&border, &mut draw);
        ways + self.zones.repeats(self.zones.loss(&border), dns.retry, &mut draw)
    }

    /// Handles a step of a connection; one of an earlier life does nothing.
    pub(crate) fn connection(
        &mut self,
        now: SimTime,
        connection: ConnectionRef,
        step: ConnectionStep,
        calendar: &mut Calendar,
    ) {
        if !self.connections.lives(connection) {
            return;
        }
        let slot = connection.slot;
        match step {
            ConnectionStep::Resolved => {
                let addresses = self.resolve(now, slot);
                self.try_next_address(now, slot, now, addresses, Outcome::DialFailed, calendar);
            }
            ConnectionStep::AddressSilent => self.address_silent(now, slot, calendar),
            ConnectionStep::AddressRefused => self.address_refused(now, slot, calendar),
            ConnectionStep::Opened => self.opened(now, slot, calendar),
            ConnectionStep::HandshakeSilent => self.handshake_silent(now, slot, calendar),
            ConnectionStep::ReadIdle => self.read_idle(now, slot, calendar),
            ConnectionStep::GivenUp => self.broken(
                now,
                slot,
                EventKind::ConnectionGivenUp,
                "is closed after an HTTP/2 health check timeout",
                calendar,
            ),
            ConnectionStep::Reset => self.broken(now, slot, EventKind::ConnectionReset, "is reset", calendar),
            ConnectionStep::GoAway => self.goes_away(now, slot, calendar),
            ConnectionStep::Resumed => self.resumed(now, slot, true, calendar),
        }
    }

    /// The addresses that a dial finds. A pod finds one: the node's rules for the service `kubernetes` choose it.
    fn resolve(&mut self, now: SimTime, slot: u32) -> Addresses {
        let connection = self.connections.at(slot);
        if matches!(connection.owner, Owner::Workload(_)) {
            let endpoints = self.network.interfaces.endpoints();
            let draw = &mut self.dial_draw(slot, ENDPOINT_PART);
            let chosen = (!endpoints.is_empty()).then(|| endpoints.nth(draw.below(endpoints.len()))).flatten();
            return chosen.map_or(Addresses::default(), |address| Addresses::default().with(address));
        }
        self.ask_resolver(now, connection.owner, connection.origin)
    }

    /// The addresses of the endpoint's name, as a client's resolver answers now.
    pub(crate) fn ask_resolver(&mut self, now: SimTime, owner: Owner, Origin { place, site, .. }: Origin) -> Addresses {
        let is_cut_off = matches!(place, Place::Zone(zone) if !self.zones.passes((Place::Internet(0), zone)));
        let (resolver, view) = (self.resolver_of(owner, place), self.vpc.view(site));
        self.network.dns.resolve(resolver, now, view, is_cut_off)
    }

    /// Draws of a dial: the order of the addresses, the ways, the target of each.
    fn dial_draw(&self, slot: u32, part: u64) -> Draw {
        let connection = self.connections.at(slot);
        let dial = u64::from(connection.dials);
        let number = u64::from(connection.number);
        self.key.draw(DIAL, entity_of(connection.owner), number << 24 | dial << 8 | part)
    }

    /// Nodes use the resolver of their zone, external clients that of their host.
    pub(crate) fn resolver_of(&self, owner: Owner, place: Place) -> usize {
        match (owner, place) {
            (Owner::External(client), _) | (_, Place::Internet(client)) => {
                self.model.cluster.zones.len() + client as usize
            }
            (_, Place::Zone(zone)) => zone.index(),
        }
    }

    /// Tries one of the addresses that are left; with none left the dial has failed as the last one did.
    fn try_next_address(
        &mut self,
        now: SimTime,
        slot: u32,
        since: SimTime,
        rest: Addresses,
        failed: Outcome,
        calendar: &mut Calendar,
    ) {
        let mut draw = self.dial_draw(slot, 1 + rest.len());
        let Some(address) = (!rest.is_empty()).then(|| rest.nth(draw.below(rest.len()))).flatten() else {
            return self.dial_failed(now, slot, failed, calendar);
        };
        let origin = self.connections.at(slot).origin;
        let far = self.behind(origin, address, &mut self.key.draw(TARGET, draw.next_u64(), 0));
        let ends = since + self.model.parameters.connection.dial_timeout;
        let until = now + ends.saturating_since(now) / rest.len();
        let state = ConnectionState::Dialing { since, address, rest: rest.without(address), far, tried: now, until };
        self.address_tried(now, slot, state, &mut draw, calendar);
    }

    /// An address is tried: it answers, refuses, or its share of the dial time will pass.
    fn address_tried(
        &mut self,
        now: SimTime,
        slot: u32,
        state: ConnectionState,
        draw: &mut Draw,
        calendar: &mut Calendar,
    ) {
        let ConnectionState::Dialing { address, far, until, .. } = state else { return };
        let life = self.connections.turn(slot, state);
        let origin = self.connections.at(slot).origin;
        let (at, step) = match far {
            Far::Answers(server) => {
                let opens = now + self.handshake(origin, address, server, draw);
                let in_time = opens < until.max(now);
                if in_time { (opens, ConnectionStep::Opened) } else { (until.max(now), ConnectionStep::AddressSilent) }
            }
            Far::Refuses(server) => {
                (now + self.one_way(origin, address, server, draw) * 2, ConnectionStep::AddressRefused)
            }
            Far::Silent => (until.max(now), ConnectionStep::AddressSilent),
        };
        calendar.schedule(at, Event::Connection(life, step));
    }

    /// A component dials the API server of its instance.
    fn dial_loopback(&mut self, now: SimTime, slot: u32, server: ApiServerId, calendar: &mut Calendar) {
        self.connections.at_mut(slot).dials += 1;
        let process = &self.api.servers[server.index()];
        let (address, up) = (Address::balancer(process.zone), process.listens());
        let far = if up { Far::Answers(server) } else { Far::Refuses(server) };
        let rest = Addresses::default();
        let state = ConnectionState::Dialing { since: now, address, rest, far, tried: now, until: now };
        let life = self.connections.turn(slot, state);
        let parameters = &self.model.parameters;
        let mut draw = self.dial_draw(slot, 0);
        let round_trip = parameters.network.loopback.duration(&mut draw) * 2;
        let (time, step) = match up {
            true => (round_trip * (1 + parameters.connection.tls_round_trips), ConnectionStep::Opened),
            false => (round_trip, ConnectionStep::AddressRefused),
        };
        calendar.schedule(now + time, Event::Connection(life, step));
    }

    /// Something answers again: the dials to its address hear of it when their SYN is repeated, if they still wait then.
    pub(crate) fn dials_hear(&mut self, now: SimTime, calendar: &mut Calendar) {
        self.streams_look(now, None, calendar);
        for slot in 0..self.connections.slots() {
            let ConnectionState::Dialing { since, address, rest, far: Far::Silent, tried, until } =
                self.connections.at(slot).state
            else {
                continue;
            };
            let mut draw = self.dial_draw(slot, 128 + rest.len());
            let origin = self.connections.at(slot).origin;
            let far = self.behind(origin, address, &mut self.key.draw(TARGET, draw.next_u64(), 0));
            let repeated = self.next_syn(tried, now);
            if far != Far::Silent && repeated < until {
                let state = ConnectionState::Dialing { since, address, rest, far, tried, until };
                self.address_tried(repeated, slot, state, &mut draw, calendar);
            }
        }
    }

    /// When a SYN that was first sent at `tried` is repeated next: its pause doubles each time.
    fn next_syn(&self, tried: SimTime, now: SimTime) -> SimTime {
        let mut pause = self.model.parameters.connection.syn_retry;
        let mut next = tried + pause;
        while next < now {
            pause = pause * 2;
            next += pause;
        }
        next
    }

    /// What a client finds behind an address: nothing if rules or routes close its way, or if something on it is dead or
    /// cut off.
    pub(crate) fn behind(&self, origin: Origin, address: Address, draw: &mut Draw) -> Far {
        let target = self.vpc.admits(origin.site, address).then(|| self.target_of(address, draw)).flatten();
        let Some(server) = target.filter(|server| self.network_view().is_path_up(origin, address, *server)) else {
            return Far::Silent;
        };
        if self.api.servers[server.index()].listens() { Far::Answers(server) } else { Far::Refuses(server) }
    }

    /// The API server that a new flow to an address is sent to.
    fn target_of(&self, address: Address, draw: &mut Draw) -> Option<ApiServerId> {
        match address.of() {
            Addressed::Balancer(zone) => self.zones.has_power(zone).then(|| self.api.nlb.choose(zone, draw)).flatten(),
            Addressed::Interface(_) if self.model.parameters.endpoint.behind_balancer => {
                let targets = self.api.nlb.choices_anywhere();
                (!targets.is_empty()).then(|| targets[draw.below(targets.len() as u64) as usize])
            }
            Addressed::Interface(place) => Some(self.network.interfaces.at(place).server),
        }
    }

    /// One way of a dial's messages to an API server behind an address.
    fn one_way(&self, origin: Origin, address: Address, server: ApiServerId, draw: &mut Draw) -> SimDuration {
        let legs = self.network_view().legs(origin, address, server);
        self.over(&legs, address, draw)
    }

    /// Delay of one message over these legs, where nothing is impaired; the load balancer adds its own.
    pub(crate) fn over(&self, legs: &[Leg], address: Address, draw: &mut Draw) -> SimDuration {
        let to_node = self.zones.clear_delay(legs[0], draw);
        let in_node = match address.of() {
            Addressed::Balancer(_) => self.model.parameters.nlb.added_latency.duration(draw),
            Addressed::Interface(_) => SimDuration::ZERO,
        };
        legs[1..].iter().fold(to_node + in_node, |way, leg| way + self.zones.clear_delay(*leg, draw))
    }

    /// Time of TCP's and TLS's round trips.
    fn handshake(&self, origin: Origin, address: Address, server: ApiServerId, draw: &mut Draw) -> SimDuration {
        let legs = self.network_view().legs(origin, address, server);
        let one_way = self.over(&legs, address, draw);
        self.handshake_over(&legs, one_way, draw)
    }

    /// Time of TCP's and TLS's round trips over these legs, on which a message takes `one_way` if nothing is impaired.
    pub(crate) fn handshake_over(&self, legs: &[Leg], one_way: SimDuration, draw: &mut Draw) -> SimDuration {
        let parameters = &self.model.parameters.connection;
        let messages = 2 * parameters.tls_round_trips;
        if !self.zones.is_impaired() {
            return one_way * (2 + messages);
        }
        let through = 1.0 - self.zones.loss(legs); // a SYN is repeated as long as it or its answer is lost
        let syn = self.zones.repeats(1.0 - through * through, parameters.syn_retry, draw);
        let tcp = one_way * 2 + self.zones.added_latency(legs, draw) + self.zones.added_latency(legs, draw);
        syn + tcp + (0..messages).map(|_| self.zones.impaired(one_way, legs, draw)).sum()
    }

    #[cold]
    fn address_silent(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let ConnectionState::Dialing { since, address, rest, .. } = self.connections.at(slot).state else { return };
        let origin = self.connections.at(slot).origin;
        self.metrics.api_causes.silent_addresses.insert(origin.site, address);
        let is_closed = !self.vpc.admits(origin.site, address);
        let cause = if is_closed { self.network.blocked_cause(origin.site) } else { self.cause_at(origin, address) };
        self.connections.at_mut(slot).cause = cause;
        let (kind, subject) = match is_closed {
            true => (EventKind::DialClosed, u64::from(origin.site.0)),
            false => (EventKind::DialSilent, address.number()),
        };
        // Most are repeats, which need no text.
        let mut timeline = std::mem::take(&mut self.metrics.timeline);
        timeline.record(now, Weight::Step, cause, kind, subject, || {
            let text = if is_closed {
                self.network_view().blocked_message(origin.site, address)
            } else {
                self.network_view().timeout_message(origin, address)
            };
            Message::from(text).with_nat_gateway(self.network_view().failed_nat_to(origin, address))
        });
        self.metrics.timeline = timeline;
        self.try_next_address(now, slot, since, rest, Outcome::DialFailed, calendar);
    }

    fn address_refused(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let ConnectionState::Dialing { since, rest, far: Far::Refuses(server), .. } = self.connections.at(slot).state
        else {
            return;
        };
        let process = &self.api.servers[server.index()];
        let (zone, cause) = (process.zone, process.down_since().and_then(|(_, cause)| cause));
        self.connections.at_mut(slot).cause = cause;
        let (name, beside) = (self.zone_name(zone), matches!(self.connections.at(slot).owner, Owner::Component(..)));
        let (kind, what) = match beside {
            true => (EventKind::LoopbackRefused, "refuses connections from the controllers on its instance"),
            false => (EventKind::DialRefused, "refuses new connections"),
        };
        self.metrics
            .timeline
            .record(now, Weight::Step, cause, kind, u64::from(server.0), || format!("API server in {name} {what}"));
        self.try_next_address(now, slot, since, rest, Outcome::Refused, calendar);
    }

    /// Why an address, or the API server behind it, does not answer a client.
    pub(crate) fn cause_at(&self, origin: Origin, address: Address) -> Cause {
        if let Some(partition) = self.partition_of_nodes().filter(|_| origin.is_isolated) {
            return partition.cause;
        }
        let nat = self.vpc.ways(origin.site).public_nat.filter(|_| matches!(address.of(), Addressed::Balancer(_)));
        let dark_gateway = |nat| self.zones.dark_since(self.vpc.zone_of_nat(nat));
        let gateway = nat.filter(|nat| !self.network_view().is_nat_up(*nat));
        let gateway = gateway.and_then(|nat| dark_gateway(nat).map_or(self.network.vpc_story, |(_, cause)| cause));
        let zone = self.network.zone_of_address(address);
        let dark = self.zones.dark_since(zone).and_then(|(_, cause)| cause);
        let lost = match address.of() {
            Addressed::Interface(_) => self.network.interfaces.struck(zone).and_then(|(_, cause)| cause),
            Addressed::Balancer(_) => None,
        };
        let behind = |server: &&ApiServer| self.api.nlb.cross_zone() || server.zone == zone;
        let dead =
            || self.api.servers.iter().filter(behind).find_map(ApiServer::down_since).and_then(|(_, cause)| cause);
        let own = self.vpc.zone_of(origin.site).and_then(|own| self.faults.stories[own.index()]);
        gateway.or(lost).or(dark).or_else(dead).or(self.faults.stories[zone.index()]).or(own) // it may be back by now
    }

    /// All of the handshake is said; the server's cores have to follow. If it died meanwhile the address was silent after
    /// all, or refuses.
    fn opened(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let state = self.connections.at(slot).state;
        let ConnectionState::Dialing { since, address, rest, far: Far::Answers(server), tried, until } = state else {
            return;
        };
        let whole = self.network_view().is_path_up(self.connections.at(slot).origin, address, server);
        if !whole || !self.api.servers[server.index()].listens() {
            let far = if whole { Far::Refuses(server) } else { Far::Silent };
            let state = ConnectionState::Dialing { since, address, rest, far, tried, until };
            let mut draw = self.dial_draw(slot, 0);
            return self.address_tried(now, slot, state, &mut draw, calendar);
        }
        let life = self.connections.life(slot);
        let parameters = &self.model.parameters.connection;
        let cpu = self.handshake_cpu(slot);
        calendar.schedule(now + parameters.tls_timeout, Event::Connection(life, ConnectionStep::HandshakeSilent));
        self.run_job(now, server, Job::Handshake(life), cpu, calendar);
    }

    /// The API server's CPU time for the TLS handshake of a connection's latest dial.
    pub(crate) fn handshake_cpu(&self, slot: u32) -> SimDuration {
        self.model.parameters.connection.tls_cpu.duration(&mut self.dial_draw(slot, HANDSHAKE_PART))
    }

    /// The server's cores are done with a handshake; one that its client has given up was in vain.
    pub(crate) fn established(&mut self, now: SimTime, connection: ConnectionRef, calendar: &mut Calendar) {
        let slot = connection.slot;
        if !self.connections.lives(connection) {
            return;
        }
        let ConnectionState::Dialing { address, far: Far::Answers(server), .. } = self.connections.at(slot).state
        else {
            return;
        };
        let life = self.connections.open(slot, address, server, self.lives_on(address, server));
        let connection = self.connections.at_mut(slot);
        connection.last_read = now;
        connection.cause = None;
        self.watch_for_silence(now, life, calendar);
        for request in self.requests_on(slot) {
            self.send(now, request, calendar);
        }
    }

    /// The server has not ended the handshake in time: the client gives up, though other addresses may be left.
    fn handshake_silent(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let ConnectionState::Dialing { far: Far::Answers(server), .. } = self.connections.at(slot).state else {
            return;
        };
        let process = &self.api.servers[server.index()];
        let (zone, cause) = (process.zone, process.down_since().and_then(|(_, cause)| cause));
        self.connections.at_mut(slot).cause = cause;
        let name = self.zone_name(zone);
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::DialHandshake, u64::from(server.0), || {
            format!("TLS handshake with the API server in {name} timed out")
        });
        self.dial_failed(now, slot, Outcome::DialFailed, calendar);
    }

    fn dial_failed(&mut self, now: SimTime, slot: u32, failed: Outcome, calendar: &mut Calendar) {
        self.connections.turn(slot, ConnectionState::Closed);
        for request in self.requests_on(slot) {
            self.finish(now, request, failed, calendar);
        }
    }

    /// The client knows that the connection is dead: its requests fail, and the next one opens another.
    fn broken(&mut self, now: SimTime, slot: u32, kind: EventKind, how: &str, calendar: &mut Calendar) {
        let connection = self.connections.at_mut(slot);
        let ConnectionState::Open { silent, .. } = connection.state else { return };
        let cause = silent.and_then(|(_, cause)| cause).or(connection.cause);
        let owner = connection.owner;
        let class = class_name(owner);
        self.metrics
            .timeline
            .record(now, Weight::Step, cause, kind, class.1, || format!("API connection from {} {how}", class.0));
        self.connections.turn(slot, ConnectionState::Closed);
        self.connections.at_mut(slot).cause = cause;
        for request in self.requests_on(slot) {
            self.finish(now, request, Outcome::ConnectionLost, calendar);
        }
        let reset = kind == EventKind::ConnectionReset;
        self.watches_break(now, owner, silent.map(|(since, _)| since), reset, calendar);
    }

    /// The present lives of what has an address, and of an API server.
    pub(crate) fn lives_on(&self, through: Address, server: ApiServerId) -> (u32, u32) {
        (self.zones.losses(self.network.zone_of_address(through)), self.api.servers[server.index()].life())
    }

    /// Every open connection whose way is no longer whole falls silent: its client will find out by its timers alone.
    pub(crate) fn silence_broken(&mut self, now: SimTime, cause: Cause, calendar: &mut Calendar) {
        self.streams_look(now, cause, calendar);
        for slot in 0..self.connections.slots() {
            let connection = self.connections.at(slot);
            let ConnectionState::Open { through, server, silent: None } = connection.state else { continue };
            if matches!(connection.owner, Owner::Component(..))
                || self.network_view().is_path_up(connection.origin, through, server)
            {
                continue; // a component dies with its server
            }
            let connection = self.connections.at_mut(slot);
            connection.state = ConnectionState::Open { through, server, silent: Some((now, cause)) };
            connection.cause = cause;
            if !self.model.modes.explicit_read_idle {
                let timers = &self.model.parameters.connection;
                let at = connection.given_up_at(now, timers.read_idle, timers.ping_timeout);
                calendar.schedule(at, Event::Connection(self.connections.life(slot), ConnectionStep::GivenUp));
            }
        }
    }

    /// The other end of silent connections answers again, but knows nothing of them: they are reset.
    pub(crate) fn reset_silent(
        &mut self,
        now: SimTime,
        back: impl Fn(Address, ApiServerId) -> bool,
        calendar: &mut Calendar,
    ) {
        for slot in 0..self.connections.slots() {
            let connection = self.connections.at(slot);
            let ConnectionState::Open { through, server, silent: Some(_) } = connection.state else { continue };
            if back(through, server) && self.network_view().is_path_up(connection.origin, through, server) {
                calendar.schedule(now, Event::Connection(self.connections.life(slot), ConnectionStep::Reset));
            }
        }
    }

    /// The node of a zone resets the open flows to a target.
    pub(crate) fn reset_flows(
        &mut self,
        now: SimTime,
        node: ZoneId,
        target: ApiServerId,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        self.reset(now, cause, |through, server| through == Address::balancer(node) && server == target, calendar);
    }

    /// The kernel of an API server's machine resets the connections of its dead process, as far as it reaches them.
    pub(crate) fn reset_by_the_machine(
        &mut self,
        now: SimTime,
        of: ApiServerId,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        self.streams_look(now, cause, calendar);
        let zone = self.api.servers[of.index()].zone;
        let reached = |node: ZoneId| self.zones.has_power(node) && self.zones.reaches(node, zone);
        let nodes: Vec<bool> = (0..self.model.cluster.zones.len() as u8).map(|node| reached(ZoneId(node))).collect();
        let places: Vec<ZoneId> = self.network.interfaces.all().map(|(_, interface)| interface.zone).collect();
        let zone_of = |address: Address| match address.of() {
            Addressed::Balancer(zone) => zone,
            Addressed::Interface(place) => places[place],
        };
        self.reset(now, cause, |through, server| server == of && nodes[zone_of(through).index()], calendar);
        for slot in 0..self.connections.slots() {
            let ConnectionState::Dialing { since, address, rest, far, tried, until } = self.connections.at(slot).state
            else {
                continue;
            };
            if far == Far::Answers(of) && nodes[zone_of(address).index()] {
                let state = ConnectionState::Dialing { since, address, rest, far: Far::Refuses(of), tried, until };
                let life = self.connections.turn(slot, state);
                calendar.schedule(now, Event::Connection(life, ConnectionStep::AddressRefused));
            }
        }
        for component in Component::ALL {
            let slot = self.api.loopbacks[component.index()][of.index()];
            if matches!(self.connections.at(slot).state, ConnectionState::Open { .. }) {
                self.connections.at_mut(slot).cause = cause;
                calendar.schedule(now, Event::Connection(self.connections.life(slot), ConnectionStep::Reset));
            }
        }
    }

    /// The resets of some connections are on their way to their clients, each as long as its own takes.
    fn reset(
        &mut self,
        now: SimTime,
        cause: Cause,
        which: impl Fn(Address, ApiServerId) -> bool,
        calendar: &mut Calendar,
    ) {
        for slot in 0..self.connections.slots() {
            let connection = self.connections.at(slot);
            let ConnectionState::Open { through, server, .. } = connection.state else { continue };
            if matches!(connection.owner, Owner::Component(..)) || !which(through, server) {
                continue;
            }
            let origin = connection.origin;
            let way = self.one_way(origin, through, server, &mut self.dial_draw(slot, RESET_PART));
            let passes = self.network_view().can_reach_address(origin, through);
            let connection = self.connections.at_mut(slot);
            (connection.cause, connection.is_forgotten) = (cause, true);
            if passes {
                calendar.schedule(now + way, Event::Connection(self.connections.life(slot), ConnectionStep::Reset));
            }
        }
    }

    /// An API server that no longer listens says GOAWAY on the connections that it has.
    pub(crate) fn say_goaway(&mut self, now: SimTime, of: ApiServerId, calendar: &mut Calendar) {
        for slot in 0..self.connections.slots() {
            let connection = self.connections.at(slot);
            let ConnectionState::Open { through, server, silent: None } = connection.state else { continue };
            if matches!(connection.owner, Owner::Component(..)) || server != of {
                continue;
            }
            let way = self.one_way(connection.origin, through, server, &mut self.dial_draw(slot, GOAWAY_PART));
            calendar.schedule(now + way, Event::Connection(self.connections.life(slot), ConnectionStep::GoAway));
        }
    }

    /// A client opens another connection, at once as its watches end with this one; what runs on this one may end.
    pub(crate) fn goes_away(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let connection = self.connections.at(slot);
        let open = matches!(connection.state, ConnectionState::Open { .. });
        let (Owner::Kubelet(node), true, false) = (connection.owner, open, connection.retired) else { return };
        let next = if connection.first == NONE {
            slot
        } else {
            let next = self.connections.retire(slot);
            self.clients.kubelets[node.index()].connection = next;
            next
        };
        self.dial(now, next, calendar);
    }

    /// In runs that elide nothing, every open connection has a read-idle timer.
    pub(crate) fn watch_for_silence(&mut self, now: SimTime, life: ConnectionRef, calendar: &mut Calendar) {
        if self.model.modes.explicit_read_idle {
            calendar.schedule(
                now + self.model.parameters.connection.read_idle,
                Event::Connection(life, ConnectionStep::ReadIdle),
            );
        }
    }

    fn read_idle(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let timers = &self.model.parameters.connection;
        let life = self.connections.life(slot);
        let connection = self.connections.at_mut(slot);
        let ConnectionState::Open { silent, .. } = connection.state else { return };
        if now < connection.last_read + timers.read_idle {
            let next = connection.last_read + timers.read_idle;
            return calendar.schedule(next, Event::Connection(life, ConnectionStep::ReadIdle));
        }
        if silent.is_some() {
            return calendar.schedule(now + timers.ping_timeout, Event::Connection(life, ConnectionStep::GivenUp));
        }
        connection.last_read = now; // the ping is answered
        calendar.schedule(now + timers.read_idle, Event::Connection(life, ConnectionStep::ReadIdle));
    }

    /// The open connections of a class of clients, by what they go through: the load balancer, or interfaces.
    pub(crate) fn open_connections(&self, class: &str) -> (usize, usize) {
        let mut through = (0, 0);
        for slot in 0..self.connections.slots() {
            let connection = self.connections.at(slot);
            let ConnectionState::Open { through: address, .. } = connection.state else { continue };
            if class_of(connection.owner) == class {
                match address.of() {
                    Addressed::Balancer(_) => through.0 += 1,
                    Addressed::Interface(_) => through.1 += 1,
                }
            }
        }
        through
    }

    /// The client of a connection dies: its requests are abandoned, those on a retired one too.
    pub(crate) fn abandon(&mut self, now: SimTime, slot: u32) {
        let before = self.connections.at_mut(slot).before.take();
        self.connections.turn(slot, ConnectionState::Closed);
        for request in self.requests_on(slot) {
            self.end_for_client(now, request, Outcome::Abandoned);
        }
        if let Some(before) = before.filter(|before| self.connections.at(before.slot).retired) {
            self.abandon(now, before.slot);
        }
    }
}

/// Where a component is: on the instance of an API server.
fn on_control_plane(zone: ZoneId) -> Origin {
    Origin::new(Place::Zone(zone), SiteId::CONTROL_PLANE)
}

/// The entity of a connection's random draws.
fn entity_of(owner: Owner) -> u64 {
    match owner {
        Owner::Kubelet(node) => u64::from(node.0),
        Owner::Component(component, server) => 1 << 32 | (component.index() as u64) << 8 | u64::from(server.0),
        Owner::Workload(process) => 8 << 32 | u64::from(process),
        Owner::External(client) => 2 << 32 | u64::from(client),
        Owner::Submitter => 3 << 32,
    }
}

fn class_of(owner: Owner) -> &'static str {
    match owner {
        Owner::Kubelet(_) => "kubelet",
        Owner::Component(..) => "component",
        Owner::Workload(_) => "workload",
        Owner::External(_) => "external",
        Owner::Submitter => "submitter",
    }
}

fn class_name(owner: Owner) -> (&'static str, u64) {
    match owner {
        Owner::Kubelet(_) => ("a kubelet", 0),
        Owner::Component(..) => ("a controller", 1),
        Owner::External(_) => ("an external client", 2),
        Owner::Submitter => ("the pod trace client", 3),
        Owner::Workload(_) => ("a workload", 4),
    }
}
