//! A request's way through etcd:
//!
//! ```text
//! API server -> a member -> AtMember -> its leader -> AtLeader -> disks and quorum -> Committed -> API server
//! ```
//!
//! A read ends with `Read` in place of `Committed`. A DELETE takes the way twice: it reads its object, then writes.
//!
//! What a leader has computed for an entry or a read holds unless something has been cut since: then, when it would have
//! come true, consensus is asked. `etcd_failure.rs` has that, and what happens where something on the way is dead.

use super::election::{Surroundings, surroundings};
use crate::api_op::{Outcome, Work};
use crate::cause::Cause;
use crate::engine::api_server::requests::{Entry, Request};
use crate::engine::api_server::server::LinkState;
use crate::engine::etcd::cpu::{ObjectTimes, Pace};
use crate::engine::etcd::raft::{Fate, Ground, View};
use crate::engine::event::steps::{EtcdStep, RequestStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::record::{EventKind, Weight};
use sim_kernel::{Draw, Purpose, SimDuration, SimTime};

const ETCD: Purpose = Purpose::new("request/etcd");
const FORWARD: Purpose = Purpose::new("request/forward");
const PACE: Purpose = Purpose::new("request/etcd-pace");
const ETCD_BACK: Purpose = Purpose::new("request/etcd-back");

impl World {
    /// A request goes on to etcd: a write once its webhooks let it pass.
    pub(crate) fn goes_to_etcd(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        match self.requests.at(slot).asks {
            Work::Write => self.admit(now, slot, calendar),
            _ => self.ask_etcd(now, slot, calendar),
        }
    }

    /// The API server asks a member of etcd; for a list it asks how far its cache must be, and waits for that if it is behind.
    pub(crate) fn ask_etcd(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at_mut(slot);
        request.next_try();
        let (server, work) = (request.server.index(), request.asks);
        let mut draw = self.draw_for_try(slot, ETCD);
        let from = &self.api.servers[server];
        let Some(member) = self.etcd_route(now, server, &mut draw) else {
            return self.leave_server(now, slot, Outcome::ServerError, calendar);
        };
        let parameters = &self.model.parameters;
        let mut way = self.zones.delay(from.zone, self.member_zone(member), &mut draw);
        if work == Work::List && parameters.api_server.lists_from_cache {
            let pause = parameters.api_server.list_progress.duration(&mut draw);
            let (resource, server) = (self.requests.at(slot).aim.resource(), self.requests.at(slot).server);
            if let Some(asks) = self.etcd.revisions.asks(now, server, resource, pause) {
                way += asks.saturating_since(now) + way * 2;
            }
            let patience = now + parameters.api_server.list_freshness_wait;
            calendar.schedule(patience, self.in_etcd(slot, RequestStep::EtcdFailed));
        }
        let request = self.requests.at_mut(slot);
        (request.member, request.at_member) = (member, now + way);
        if self.api.servers[server].links[member.index()].state == LinkState::Ready {
            calendar.schedule(now + way, self.in_etcd(slot, RequestStep::AtMember));
        } else {
            self.stall(now, slot, calendar);
        }
    }

    /// The draws of a request's present try to ask etcd.
    pub(crate) fn draw_for_try(&self, slot: u32, purpose: Purpose) -> Draw {
        let request = self.requests.at(slot);
        self.key.draw(purpose, request.entity, request.ordinal << 8 | u64::from(request.etcd_try))
    }

    /// The member takes the request, sends it on to its leader, or keeps it until it knows one.
    pub(crate) fn request_at_member(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let member = self.requests.at(slot).member;
        self.requests.at_mut(slot).member_life = self.etcd.raft.life(member);
        match self.etcd.raft.view(member) {
            View::Down => self.stall(now, slot, calendar),
            _ if self.is_put(slot) && self.is_too_large(now, slot) => self.refused_by_member(now, slot, None, calendar),
            _ if self.is_put(slot) && self.lacks_room(now, slot, calendar) => {
                let cause = self.etcd.database.alarm().and_then(|(_, cause)| cause);
                self.refused_by_member(now, slot, cause, calendar);
            }
            _ if self.has_journal() => self.journal_request(now, slot, calendar),
            View::Leaderless => self.wait_for_leader(now, slot, calendar),
            View::Leads => {
                self.requests.at_mut(slot).leader = member;
                self.request_at_leader(now, slot, calendar);
            }
            View::Follows(leader) => {
                self.requests.at_mut(slot).leader = leader;
                let handled = self.leaves_follower(now, slot);
                let sent = self.etcd.raft.sends(member, handled);
                if sent > now + self.etcd_request_timeout() {
                    let trouble = self.etcd.volumes.trouble(member);
                    self.member_times_out(now, slot, trouble, calendar);
                }
                // Drawn, so that requests that waited together do not arrive together.
                let mut draw = self.draw_for_try(slot, FORWARD);
                let way = self.zones.delay(self.member_zone(member), self.member_zone(leader), &mut draw);
                calendar.schedule(sent + way, self.in_etcd(slot, RequestStep::AtLeader));
            }
        }
    }

    fn is_put(&self, slot: u32) -> bool {
        self.requests.at(slot).asks == Work::Write
    }

    /// The member answers at once that it does not take a put.
    fn refused_by_member(&mut self, now: SimTime, slot: u32, cause: Cause, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let (member, server) = (request.member, self.api.servers[request.server.index()].zone);
        let handled = self.etcd.machines.handle(member, now, self.etcd_pace(slot));
        let back = self.zones.delay(self.member_zone(member), server, &mut self.draw_for_try(slot, ETCD_BACK));
        self.fails_at(now, slot, handled + back, cause, calendar);
    }

    /// How fast a request gets on at the members. Drawn anew where it is asked for: the same try has the same pace.
    pub(crate) fn etcd_pace(&self, slot: u32) -> Pace {
        let etcd = &self.model.parameters.etcd;
        let rate = if self.is_put(slot) { etcd.write_mb_per_s } else { etcd.read_mb_per_s };
        let bytes = self.listed_by_etcd(slot).unwrap_or_else(|| self.body_bytes(slot));
        let copying = SimDuration::from_secs_f64(bytes as f64 * 1e-6 / rate);
        self.etcd.machines.pace(&mut self.draw_for_try(slot, PACE), copying)
    }

    /// When a follower, done with a request, sends it on: a write by itself, reads together.
    fn leaves_follower(&mut self, now: SimTime, slot: u32) -> SimTime {
        let request = self.requests.at(slot);
        let (member, leader) = (request.member, request.leader);
        let pace = self.etcd_pace(slot);
        if request.asks == Work::Write {
            return self.etcd.machines.handle(member, now, pace.without_copies());
        }
        let ground = Surroundings { overhead: pace.overhead, ..surroundings!(self, (0, 0)) };
        let confirm = |asked| self.etcd.raft.confirm(asked, leader, &ground);
        self.etcd.machines.ask(member, leader, (now, pace), |a, b| ground.delay(a, b), confirm)
    }

    /// What a member has sent to its leader arrives there, whether that one still leads or not.
    pub(crate) fn request_at_leader(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let (member, leader, work) = (request.member, request.leader, request.asks);
        if !self.etcd.raft.is_linked(member, leader) {
            return self.sent_into_a_cut(now, slot, calendar);
        }
        match self.etcd.raft.view(leader) {
            View::Down | View::Leaderless => self.lost_on_the_way(now, slot, calendar),
            View::Follows(other) => {
                let way = self.zones.delay(
                    self.member_zone(leader),
                    self.member_zone(other),
                    &mut self.draw_for_try(slot, FORWARD),
                );
                self.requests.at_mut(slot).leader = other;
                calendar.schedule(now + way, self.in_etcd(slot, RequestStep::AtLeader));
            }
            View::Leads if work == Work::Write => self.propose(now, slot, calendar),
            View::Leads => self.confirm(now, slot, calendar),
        }
    }

    /// The leader takes a write into its log: its way over disks, quorum and stores.
    fn propose(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let (member, leader, write) = (request.member, request.leader, (request.entity, request.ordinal));
        self.etcd.raft.append_unlogged(leader, std::mem::take(&mut self.steady_state.unlogged_writes));
        let pace = self.etcd_pace(slot);
        let object = ObjectTimes::of(self.body_bytes(slot), &self.model.parameters.etcd);
        let arrives = if member == leader { object.network } else { object.network * 2 };
        let ways = surroundings!(self, write);
        // The object goes to the followers only, but of a round trip only the sum counts.
        let overhead = pace.overhead + object.network / 2;
        let ground = Surroundings { bytes: object.disk, overhead, turn: pace.of(ways.turn), ..ways };
        let (etcd, mut entry) = (&mut self.etcd.raft, None);
        let done = self.etcd.machines.write(
            member,
            leader,
            (now, pace),
            |a, b| ground.delay(a, b),
            |ready| entry.insert(etcd.replicate(now, ready + arrives, leader, &ground)).commit,
        );
        let entry = entry.expect("a leader takes every write");
        if let Some(at) = entry.hangs {
            calendar.schedule(at, Event::Etcd(EtcdStep::Hangs(leader)));
        }
        let breaks = self.etcd.raft.breaks();
        let request = self.requests.at_mut(slot);
        (request.entry, request.term, request.index) = (Entry::Proposed, entry.term, entry.index);
        request.breaks = breaks;
        let Some(done) = done else { return self.without_a_quorum(now, slot, calendar) };
        request.commit = done.decided;
        if member == leader {
            return self.answer_reaches_server(slot, done.answered, calendar);
        }
        let back = self.zones.present_mean(self.member_zone(leader), self.member_zone(member));
        match self.etcd.raft.learns(member, now, entry.index, back) {
            Some(at) => self.answer_reaches_server(slot, at.max(done.answered), calendar),
            None => {
                self.requests.at_mut(slot).breaks = breaks.wrapping_sub(1); // committed, but not answered yet
                calendar.schedule(done.decided, self.in_etcd(slot, RequestStep::Committed));
            }
        }
    }

    /// The leader finds out from a quorum that it leads, for a read, or the question of its follower.
    fn confirm(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let (member, leader) = (request.member, request.leader);
        let pace = self.etcd_pace(slot);
        let ground = Surroundings { overhead: pace.overhead, ..surroundings!(self, (0, 0)) };
        let confirm = |asked| self.etcd.raft.confirm(asked, leader, &ground);
        let done = self.etcd.machines.read(member, leader, (now, pace), |a, b| ground.delay(a, b), confirm);
        let (index, back) = (self.etcd.raft.read_index(leader, now), ground.delay(leader, member));
        let seen = if member == leader { Some(now) } else { self.etcd.raft.learns(member, now, index, back) };
        let (Some(done), Some(seen)) = (done, seen) else { return self.member_asks_again(now, slot, calendar) };
        let breaks = self.etcd.raft.breaks();
        let request = self.requests.at_mut(slot);
        (request.commit, request.breaks) = (done.decided, breaks);
        self.answer_reaches_server(slot, seen.max(done.answered), calendar);
    }

    /// The member answers at a time. The way is drawn, so that entries of one batch do not reach the server at one instant.
    pub(crate) fn answer_reaches_server(&mut self, slot: u32, answered: SimTime, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let server = self.api.servers[request.server.index()].zone;
        let way = self.zones.delay(self.member_zone(request.member), server, &mut self.draw_for_try(slot, ETCD_BACK));
        if answered > request.at_member + self.etcd_request_timeout() {
            let trouble = self.etcd.volumes.trouble(request.leader);
            self.member_times_out(calendar.now(), slot, trouble, calendar);
        }
        let step = if self.is_put(slot) { RequestStep::Committed } else { RequestStep::Read };
        calendar.schedule(answered + way, self.in_etcd(slot, step));
    }

    /// etcd's answer to a read is due.
    pub(crate) fn request_read(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        self.etcd_has_answered(now, slot, self.is_as_computed(slot), calendar);
    }

    /// etcd's answer to a write is due. The write takes effect even where its API server has died or given it up.
    pub(crate) fn request_committed(&mut self, now: SimTime, slot: u32, of: u8, calendar: &mut Calendar) {
        let as_computed = self.is_as_computed(slot);
        if self.requests.at(slot).entry == Entry::Proposed {
            if !as_computed && self.fate(now, slot) != Fate::Committed {
                return self.commit_fails_to_come(now, slot, calendar);
            }
            self.write_takes_effect(now, slot, as_computed, calendar);
        }
        let request = self.requests.at(slot);
        if !self.server_lives_on(slot) {
            self.drop_from_server(slot);
        } else if request.is_in_hand() && request.etcd_try == of {
            self.etcd_has_answered(now, slot, as_computed, calendar);
        } else {
            self.requests.free_if_over(slot);
        }
    }

    /// Whether nothing has broken since etcd's answer was computed.
    fn is_as_computed(&self, slot: u32) -> bool {
        self.requests.at(slot).breaks == self.etcd.raft.breaks() || self.has_journal()
    }

    /// The entry of a write is committed: what it changes, changes.
    fn write_takes_effect(&mut self, now: SimTime, slot: u32, as_computed: bool, calendar: &mut Calendar) {
        let request = self.requests.at_mut(slot);
        request.entry = Entry::Committed;
        let Request { aim: op, begun, cause, term, trouble, .. } = *request;
        if !as_computed && self.etcd.raft.leader().is_some_and(|by| self.etcd.raft.term(by) > term) {
            self.metrics.timeline.record(now, Weight::Step, trouble, EventKind::EtcdWriteSurvives, (), || {
                "the new etcd leader commits a write from the previous leader's log".to_owned()
            });
        }
        self.revision_written(now, slot);
        self.committed(now, op, begun, cause, calendar);
    }

    /// The API server still waits for the answer that is due. The member gives it if it knows by now what it takes.
    fn etcd_has_answered(&mut self, now: SimTime, slot: u32, as_computed: bool, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        if self.etcd.raft.life(request.member) != request.member_life {
            self.fails_with_connection(now, slot, calendar); // it leads to the dead member
        } else if as_computed || self.member_knows(now, slot) {
            self.done_in_etcd(now, slot, calendar);
        } else if request.asks == Work::Write {
            self.ask_consensus(now, slot, calendar);
        } else {
            self.member_asks_again(now, slot, calendar);
        }
    }

    /// Whether the member knows by now what a request waits for, though something broke meanwhile.
    fn member_knows(&self, now: SimTime, slot: u32) -> bool {
        let request = self.requests.at(slot);
        let (member, leader) = (request.member, request.leader);
        let back = if member == leader {
            SimDuration::ZERO
        } else {
            self.zones.present_mean(self.member_zone(leader), self.member_zone(member))
        };
        if request.asks == Work::Write {
            return self.etcd.raft.learns(member, now, request.index, back).is_some_and(|at| at <= now);
        }
        let (from, at) = (request.at_member, request.commit);
        self.etcd.raft.was_confirmed((leader, member), from, (at, at + back))
    }

    /// The request is done; one that has read the object that it deletes goes on.
    fn done_in_etcd(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        self.metrics.inner.etcd_answers(now, request.at_member, request.asks == Work::Write);
        let wants = request.aim.work();
        if request.asks == wants {
            return self.leave_server(now, slot, Outcome::Succeeded, calendar);
        }
        self.sample_first_read(now, slot);
        self.requests.at_mut(slot).asks = wants;
        self.goes_to_etcd(now, slot, calendar);
    }
}
