//! What breaks and returns among the members of etcd: deaths, cuts, elections; and the API servers' connections to them.
//!
//! ```text
//! leader dies or is cut off -> a follower's patience ends -> pre-votes, votes -> it leads -> others hear it -> waiting requests go on
//! a leader that hears no quorum -> CheckQuorum -> steps down
//! member dies -> calls to it stall -> GivenUp -> ... -> it returns -> the leader turns to it; Reconnected
//! ```

use crate::cause::Cause;
use crate::engine::api_server::server::LinkState;
use crate::engine::etcd::consensus::{Etcd, Leadership};
use crate::engine::etcd::raft::{Effect, Ground, Turn};
use crate::engine::etcd::volume::LogVolumes;
use crate::engine::event::steps::{EtcdStep, LinkStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::network::zones::Zones;
use crate::engine::world::World;
use crate::ids::{ApiServerId, MemberId};
use crate::parameters::Parameters;
use crate::plan::ZoneId;
use crate::quantity::show_elapsed;
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, RunKey, SimDuration, SimTime};

const FSYNC: Purpose = Purpose::new("etcd/fsync");
const VOTE_FSYNC: Purpose = Purpose::new("etcd/vote-fsync");
const REPEATED: Purpose = Purpose::new("etcd/repeated");
const FIRST_LOST: Purpose = Purpose::new("etcd/first-lost");
const RECONNECT: Purpose = Purpose::new("etcd/reconnect");

/// What lies between the members of a run, and below them.
pub(crate) struct Surroundings<'a> {
    pub zones: &'a Zones,
    /// By member: its zone.
    pub places: &'a [ZoneId],
    pub volumes: &'a LogVolumes,
    pub key: RunKey,
    /// A turn of a member's loop, before each fsync.
    pub turn: SimDuration,
    /// Entity and ordinal of the write whose entry goes to disk, if it is one's.
    pub write: (u64, u64),
    /// What the bytes of that entry add to its fsync.
    pub bytes: SimDuration,
    /// What each message of a client's request costs its receiver besides CPU time.
    pub overhead: SimDuration,
    pub parameters: &'a Parameters,
    /// Bytes that the database takes.
    pub database: u64,
}

/// What lies between the members now, without a hold on the rest of the world.
macro_rules! surroundings {
    ($world:ident, $write:expr) => {
        Surroundings {
            zones: &$world.zones,
            places: &$world.etcd.places,
            volumes: &$world.etcd.volumes,
            key: $world.key,
            turn: $world.etcd.machines.turn(),
            write: $write,
            bytes: sim_kernel::SimDuration::ZERO,
            overhead: sim_kernel::SimDuration::ZERO,
            parameters: &$world.model.parameters,
            database: $world.etcd.database.used(),
        }
    };
}
pub(crate) use surroundings;

impl Ground for Surroundings<'_> {
    fn delay(&self, from: MemberId, to: MemberId) -> SimDuration {
        self.zones.present_mean(self.places[from.index()], self.places[to.index()])
    }

    fn way(&self, from: MemberId, to: MemberId, number: u64) -> SimDuration {
        let way = self.delay(from, to) + self.overhead;
        let (here, there) = (self.places[from.index()], self.places[to.index()]);
        if !self.zones.is_impaired() || here == there {
            return way;
        }
        let mut draw = self.key.draw(REPEATED, u64::from(from.0) << 8 | u64::from(to.0), number);
        way + self.zones.repeated(here, there, way, &mut draw)
    }

    fn fsync(&self, member: MemberId, ordinal: u64, at: SimTime) -> SimDuration {
        let (entity, count) = self.write;
        let mut draw = if ordinal == 0 {
            self.key.draw(FSYNC, entity, count << 8 | u64::from(member.0))
        } else {
            self.key.draw(VOTE_FSYNC, u64::from(member.0), ordinal)
        };
        self.turn + self.volumes.fsync(member, at, &mut draw)
    }

    fn write(&self) -> SimDuration {
        self.bytes
    }

    fn snapshot(&self) -> SimDuration {
        self.parameters.etcd.transfer_time(self.database)
    }

    /// TCP repeats what was first sent into the cut. After a while without a word members close the connection, and dial until
    /// a SYN gets through: etcd-io/etcd server/etcdserver/api/rafthttp.
    fn carries_on(&self, a: MemberId, b: MemberId, cut: SimTime, now: SimTime) -> SimTime {
        let (etcd, way) = (&self.parameters.etcd, self.delay(a, b));
        let sent = first_lost(self.key, (a, b), cut, etcd.heartbeat_interval);
        let (repeated, closed) = (self.zones.next_repeat(sent, way, now), sent + etcd.peer_timeout);
        if repeated < closed {
            return repeated + way;
        }
        let pause = self.parameters.connection.syn_retry;
        let dials = now.saturating_since(closed).as_nanos().div_ceil(pause.as_nanos());
        closed + pause * dials + way * 4 // SYN, its answer, the request for a stream, the first message
    }
}

/// When the first message between two members went into a cut: a heartbeat, if nothing else.
fn first_lost(key: RunKey, (a, b): (MemberId, MemberId), cut: SimTime, interval: SimDuration) -> SimTime {
    let pair = u64::from(a.0.min(b.0)) << 8 | u64::from(a.0.max(b.0));
    cut + key.draw(FIRST_LOST, pair, cut.as_nanos()).part_of(interval)
}

impl World {
    /// When two members close the connection between them that the present cut has silenced.
    pub(crate) fn stream_closes(&self, a: MemberId, b: MemberId) -> SimTime {
        let etcd = &self.model.parameters.etcd;
        first_lost(self.key, (a, b), self.etcd.raft.cut_since(a, b), etcd.heartbeat_interval) + etcd.peer_timeout
    }

    /// Something that a member waited for happens.
    pub(crate) fn etcd_step(&mut self, now: SimTime, step: EtcdStep, calendar: &mut Calendar) {
        self.etcd_turn(now, None, calendar, |etcd, turn| etcd.step(turn, step));
        match step {
            EtcdStep::Meet(a, b, _) if self.etcd.raft.is_linked(a, b) => self.writes_get_through(now, (a, b), calendar),
            EtcdStep::StreamClosed(a, b) if !self.etcd.raft.is_linked(a, b) && now >= self.stream_closes(a, b) => {
                self.writes_lost_on_the_way(now, (a, b));
            }
            _ => {}
        }
    }

    /// Something happens to the members of etcd: schedules what comes of it, and tells who waits.
    pub(crate) fn etcd_turn(
        &mut self,
        now: SimTime,
        cause: Cause,
        calendar: &mut Calendar,
        act: impl FnOnce(&mut Etcd, &mut Turn<'_, Surroundings<'_>>),
    ) {
        let mut effects = Vec::new();
        let mut cause = cause.or(self.etcd.story);
        let ground = surroundings!(self, (0, 0));
        let news = self.etcd.raft.news();
        act(&mut self.etcd.raft, &mut Turn { now, ground: &ground, effects: &mut effects });
        let mut told = Vec::new();
        for effect in effects {
            match effect {
                Effect::Message(at, place) => calendar.schedule(at, Event::Etcd(EtcdStep::Message(place))),
                Effect::Patience(at, member, clock) => {
                    calendar.schedule(at, Event::Etcd(EtcdStep::PatienceEnds(member, clock)));
                }
                Effect::CheckQuorum(at, leader, check) => {
                    calendar.schedule(at, Event::Etcd(EtcdStep::CheckQuorum(leader, check)));
                }
                Effect::Beat(at, leader, term) => calendar.schedule(at, Event::Etcd(EtcdStep::Heartbeat(leader, term))),
                Effect::Hangs(until, leader) => {
                    cause = self.leader_hangs(now, leader, until);
                    calendar.schedule(until, Event::Etcd(EtcdStep::Hangs(leader)));
                }
                Effect::Meet(at, a, b, turns) => calendar.schedule(at, Event::Etcd(EtcdStep::Meet(a, b, turns))),
                Effect::Decides(at) => calendar.schedule(at, Event::Etcd(EtcdStep::Decided)),
                Effect::Leads(member) | Effect::Follows(member) => told.push(member),
                Effect::StepsDown(member, newer) => self.stepped_down(now, member, newer),
            }
        }
        if self.etcd.raft.news() == news {
            return; // a heartbeat, or a message that came to nothing
        }
        self.leadership_changes(now, cause);
        self.servers_may_hear(now, calendar);
        for member in told {
            self.leader_found(now, member, calendar);
        }
        self.held_writes_ask(now, calendar);
    }

    /// A leader's loop waits for its disk so long that the others notice.
    fn leader_hangs(&mut self, now: SimTime, leader: MemberId, until: SimTime) -> Cause {
        let (zone, trouble) = (self.zone_name(self.member_zone(leader)), self.etcd.volumes.trouble(leader));
        let blocked = show_elapsed(until.saturating_since(now));
        self.metrics.timeline.record(now, Weight::Step, trouble, EventKind::EtcdHangs, u64::from(leader.0), || {
            format!("etcd leader in {zone} blocks on fsync for {blocked} and sends no heartbeats")
        })
    }

    fn stepped_down(&mut self, now: SimTime, member: MemberId, newer: bool) {
        if self.has_journal() {
            return;
        }
        let cause = self.etcd_trouble();
        let zone = self.zone_name(self.member_zone(member));
        self.metrics.timeline.record(
            now,
            Weight::Turn,
            cause,
            EventKind::EtcdStepsDown,
            u64::from(member.0) << 1 | u64::from(newer),
            || {
                let why = if newer { "has seen a higher term" } else { "has lost contact with a quorum" };
                format!("etcd leader in {zone} steps down: it {why}")
            },
        );
    }

    fn leadership_changes(&mut self, now: SimTime, cause: Cause) {
        let Some(Leadership::Taken { by, again, since, cause }) = self.etcd.raft.leadership(now, cause) else { return };
        if self.has_journal() {
            return; // it needs no leader
        }
        let took = now.saturating_since(since);
        self.etcd.election_time = Some(self.etcd.election_time.map_or(took, |longest| longest.max(took)));
        let (zone, term) = (self.zone_name(self.member_zone(by)), self.etcd.raft.term(by));
        let took = show_elapsed(took);
        self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::EtcdElected, u64::from(by.0), || {
            if again {
                format!("etcd leader in {zone} regains its quorum after {took}, and writes resume")
            } else {
                format!(
                    "etcd member in {zone} is elected leader for term {term} after {took} without a \
                    leader, and writes resume"
                )
            }
        });
    }

    /// A member dies silently.
    pub(crate) fn member_dies(&mut self, now: SimTime, member: MemberId, cause: Cause, calendar: &mut Calendar) {
        if !self.etcd.raft.is_up(member) {
            return;
        }
        let led = self.etcd.raft.leader() == Some(member) && !self.has_journal();
        let zone = self.zone_name(self.member_zone(member));
        let what = match (led, self.has_journal()) {
            (true, _) => "leader",
            (false, true) => "member",
            (false, false) => "follower",
        };
        let weight = if led { Weight::Turn } else { Weight::Step };
        let kind = if led { EventKind::EtcdLeaderLost } else { EventKind::EtcdFollowerLost };
        let subject = u64::from(self.etcd.raft.life(member)) << 8 | u64::from(member.0);
        let noted = self
            .metrics
            .timeline
            .record(now, weight, cause, kind, subject, || format!("etcd {what} in {zone} is down"));
        let cause = noted.or(cause);
        self.etcd_turn(now, cause, calendar, |etcd, turn| etcd.die(turn, member, cause));
        self.member_will_be_found_dead(now, member, calendar);
        for server in 0..self.api.servers.len() as u16 {
            self.link_falls_silent(now, ApiServerId(server), member, calendar);
        }
    }

    /// A dead member takes part again, and the API servers reconnect to it.
    pub(crate) fn member_starts(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        let zone = self.zone_name(self.member_zone(member));
        let cause = self.etcd.raft.down_since(member).and_then(|(_, cause)| cause);
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::EtcdMemberBack, u64::from(member.0), || {
            format!("etcd member in {zone} is running again")
        });
        self.etcd_turn(now, cause, calendar, |etcd, turn| etcd.start(turn, member));
        self.etcd.machines.restart(member, &self.model.parameters.etcd);
        if !self.etcd.raft.is_voter(member) {
            return self.learner_starts(now, member, calendar);
        }
        self.member_is_dialled(now, member, calendar);
    }

    /// The API servers open connections to a member that takes requests again.
    pub(crate) fn member_is_dialled(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        for server in 0..self.api.servers.len() as u16 {
            self.reconnect(now, ApiServerId(server), member, calendar);
        }
    }

    /// Why the members of etcd do not do what they should: nobody leads, or some are apart, or were.
    pub(crate) fn etcd_trouble(&self) -> Cause {
        self.etcd.raft.vacant_since().and_then(|(_, cause)| cause).or(self.etcd.story)
    }

    /// Messages may pass between other members than before.
    pub(crate) fn etcd_ways_change(&mut self, now: SimTime, cause: Cause, calendar: &mut Calendar) {
        let cut_off =
            |member: &MemberId| self.faults.etcd_partitions().any(|fault| fault.members().any(|cut| cut == *member));
        let alone: Vec<MemberId> = self.etcd.raft.ids().filter(cut_off).collect();
        let apart = |a: &MemberId, b: &MemberId| {
            alone.contains(a) || alone.contains(b) || !self.zones.reaches(self.member_zone(*a), self.member_zone(*b))
        };
        let pairs = self.etcd.raft.ids().flat_map(|a| self.etcd.raft.ids().map(move |b| (a, b)));
        let cut: Vec<(MemberId, MemberId)> = pairs.filter(|(a, b)| apart(a, b)).collect();
        self.etcd.story = cause;
        self.etcd_turn(now, cause, calendar, |etcd, turn| etcd.ways(turn, |a, b| !cut.contains(&(a, b))));
        self.servers_may_hear(now, calendar);
    }

    /// A connection to a dead member: with no call on it, the keepalive finds out.
    pub(crate) fn link_falls_silent(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        member: MemberId,
        calendar: &mut Calendar,
    ) {
        let etcd = &self.model.parameters.etcd;
        self.link_will_be_given_up(now + etcd.keepalive + etcd.member_give_up, server, member, calendar);
    }

    fn link_will_be_given_up(&mut self, at: SimTime, server: ApiServerId, member: MemberId, calendar: &mut Calendar) {
        let up = self.api.servers[server.index()].is_up() && self.has_link(server, member);
        let link = &mut self.api.servers[server.index()].links[member.index()];
        if up && link.state == LinkState::Ready {
            link.state = LinkState::Silent { given_up: at };
            link.generation += 1;
            calendar.schedule(at, Event::EtcdLink(server, member, link.generation, LinkStep::GivenUp));
        }
    }

    /// A member stops in good order: its API servers hear of it at once.
    pub(crate) fn member_closes_its_links(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        for server in 0..self.api.servers.len() as u16 {
            let way = self.zones.mean(self.member_zone(member), self.api.servers[usize::from(server)].zone);
            self.link_will_be_given_up(now + way, ApiServerId(server), member, calendar);
        }
    }

    /// A call goes out on a connection to a dead member: when the connection will be given up.
    pub(crate) fn call_on_silent_link(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        member: MemberId,
        calendar: &mut Calendar,
    ) -> SimTime {
        let soon = now + self.model.parameters.etcd.member_give_up;
        let link = &mut self.api.servers[server.index()].links[member.index()];
        match link.state {
            LinkState::Silent { given_up } if given_up <= soon => given_up,
            LinkState::Silent { .. } | LinkState::Ready => {
                link.state = LinkState::Silent { given_up: soon };
                link.generation += 1;
                calendar.schedule(soon, Event::EtcdLink(server, member, link.generation, LinkStep::GivenUp));
                soon
            }
            LinkState::Broken => now,
        }
    }

    /// Handles a step of a connection to a member; one of an earlier life does nothing.
    pub(crate) fn etcd_link(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        member: MemberId,
        generation: u32,
        step: LinkStep,
        calendar: &mut Calendar,
    ) {
        let zone = self.zone_name(self.member_zone(member));
        let cause = self.etcd.raft.down_since(member).and_then(|(_, cause)| cause);
        let up = self.api.servers[server.index()].is_up();
        let link = &mut self.api.servers[server.index()].links[member.index()];
        if !up || link.generation != generation {
            return; // a server that starts has new connections
        }
        match step {
            LinkStep::GivenUp => {
                link.state = LinkState::Broken;
                self.metrics.timeline.record(
                    now,
                    Weight::Step,
                    cause,
                    EventKind::EtcdLink,
                    u64::from(member.0),
                    || {
                        format!(
                            "API server closes its unresponsive connection to the etcd member in {zone}, \
                        and requests in flight fail"
                        )
                    },
                );
                if self.etcd_is_balanced() {
                    self.dial_etcd(now, server, calendar);
                }
            }
            LinkStep::Reconnected => link.state = LinkState::Ready,
        }
    }

    /// An API server finds out, at its next try, that a member answers again.
    pub(crate) fn reconnect(&mut self, now: SimTime, server: ApiServerId, member: MemberId, calendar: &mut Calendar) {
        if self.etcd_is_balanced() {
            return; // it dials until it has a connection, to whichever member
        }
        let link = &mut self.api.servers[server.index()].links[member.index()];
        link.generation += 1;
        link.state = LinkState::Broken;
        let entity = u64::from(server.0) << 8 | u64::from(member.0);
        let pause = self.model.parameters.etcd.reconnect_time.duration(&mut self.key.draw(
            RECONNECT,
            entity,
            u64::from(link.generation),
        ));
        calendar.schedule(now + pause, Event::EtcdLink(server, member, link.generation, LinkStep::Reconnected));
    }
}
