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

use crate::api_op::{Outcome, Work};
use crate::engine::api_server::requests::{Entry, Request, Requests};
use crate::engine::api_server::server::LinkState;
use crate::engine::etcd::cpu::{ObjectTimes, Pace};
use crate::engine::etcd::environment::{Surroundings, surroundings};
use crate::engine::etcd::raft::{Fate, Ground, View};
use crate::engine::event::steps::{EtcdStep, RequestStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::parameters::EtcdParameters;
use crate::record::{EventKind, Weight};
use sim_kernel::{Draw, Purpose, RunKey, SimDuration, SimTime};

const ETCD: Purpose = Purpose::new("request/etcd");
const FORWARD: Purpose = Purpose::new("request/forward");
const PACE: Purpose = Purpose::new("request/etcd-pace");
pub(super) const ETCD_BACK: Purpose = Purpose::new("request/etcd-back");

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
        let mut draw = attempt_draw(self.key, self.requests.at(slot), ETCD);
        let from = &self.api.servers[server];
        let Some(member) = self.etcd.route(now, server, from, &mut draw) else {
            return self.leave_server(now, slot, Outcome::ServerError, calendar);
        };
        let parameters = &self.model.parameters;
        let mut way = self.zones.delay(from.zone, self.etcd.zone_of(member), &mut draw);
        if work == Work::List && parameters.api_server.lists_from_cache {
            let pause = parameters.api_server.list_progress.duration(&mut draw);
            let (resource, server) = (self.requests.at(slot).aim.resource(), self.requests.at(slot).server);
            if let Some(asks) = self.etcd.revisions.asks(now, server, resource, pause) {
                way += asks.saturating_since(now) + way * 2;
            }
            let patience = now + parameters.api_server.list_freshness_wait;
            calendar.schedule(patience, attempt_event(&self.requests, slot, RequestStep::EtcdFailed));
        }
        let request = self.requests.at_mut(slot);
        (request.member, request.at_member) = (member, now + way);
        if self.api.servers[server].links[member.index()].state == LinkState::Ready {
            calendar.schedule(now + way, attempt_event(&self.requests, slot, RequestStep::AtMember));
        } else {
            self.etcd_failures().stall(now, slot, calendar);
        }
    }

    /// The member takes the request, sends it on to its leader, or keeps it until it knows one.
    pub(crate) fn request_at_member(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let member = self.requests.at(slot).member;
        self.requests.at_mut(slot).member_life = self.etcd.raft.life(member);
        let view = self.etcd.raft.view(member);
        if view != View::Down
            && let Some(rejection) = self.etcd.rejection(self.requests.at(slot), &self.model.parameters)
        {
            let pace = self.etcd_pace(slot);
            return self.etcd_failures().reject_put(now, slot, rejection, pace, calendar);
        }
        match view {
            View::Down => self.etcd_failures().stall(now, slot, calendar),
            _ if self.etcd.has_journal() => self.journal_request(now, slot, calendar),
            View::Leaderless => self.etcd_failures().wait_for_leader(now, slot, calendar),
            View::Leads => {
                self.requests.at_mut(slot).leader = member;
                self.request_at_leader(now, slot, calendar);
            }
            View::Follows(leader) => {
                self.requests.at_mut(slot).leader = leader;
                let handled = self.leaves_follower(now, slot);
                let sent = self.etcd.raft.sends(member, handled);
                if sent > now + request_timeout(&self.model.parameters.etcd) {
                    let trouble = self.etcd.volumes.trouble(member);
                    self.etcd_failures().start_request_timeout(now, slot, trouble, calendar);
                }
                // Drawn, so that requests that waited together do not arrive together.
                let mut draw = attempt_draw(self.key, self.requests.at(slot), FORWARD);
                let way = self.zones.delay(self.etcd.zone_of(member), self.etcd.zone_of(leader), &mut draw);
                calendar.schedule(sent + way, attempt_event(&self.requests, slot, RequestStep::AtLeader));
            }
        }
    }

    /// How fast a request gets on at the members. Drawn anew where it is asked for: the same try has the same pace.
    pub(crate) fn etcd_pace(&self, slot: u32) -> Pace {
        let etcd = &self.model.parameters.etcd;
        let rate = if self.requests.at(slot).asks == Work::Write { etcd.write_mb_per_s } else { etcd.read_mb_per_s };
        let bytes = self.listed_by_etcd(slot).unwrap_or_else(|| self.requests.at(slot).body_bytes);
        let copying = SimDuration::from_secs_f64(bytes as f64 * 1e-6 / rate);
        self.etcd.machines.pace(&mut attempt_draw(self.key, self.requests.at(slot), PACE), copying)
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
            return self.etcd_failures().on_forwarded_into_partition(now, slot, calendar);
        }
        match self.etcd.raft.view(leader) {
            View::Down | View::Leaderless => self.etcd_failures().on_forward_lost(now, slot, calendar),
            View::Follows(other) => {
                let way = self.zones.delay(
                    self.etcd.zone_of(leader),
                    self.etcd.zone_of(other),
                    &mut attempt_draw(self.key, self.requests.at(slot), FORWARD),
                );
                self.requests.at_mut(slot).leader = other;
                calendar.schedule(now + way, attempt_event(&self.requests, slot, RequestStep::AtLeader));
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
        let object = ObjectTimes::of(self.requests.at(slot).body_bytes, &self.model.parameters.etcd);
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
        let Some(done) = done else { return self.etcd_failures().on_no_quorum(now, slot, calendar) };
        request.commit = done.decided;
        if member == leader {
            return self.answer_reaches_server(slot, done.answered, calendar);
        }
        let back = self.zones.present_mean(self.etcd.zone_of(leader), self.etcd.zone_of(member));
        match self.etcd.raft.learns(member, now, entry.index, back) {
            Some(at) => self.answer_reaches_server(slot, at.max(done.answered), calendar),
            None => {
                self.requests.at_mut(slot).breaks = breaks.wrapping_sub(1); // committed, but not answered yet
                calendar.schedule(done.decided, attempt_event(&self.requests, slot, RequestStep::Committed));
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
        let (Some(done), Some(seen)) = (done, seen) else {
            return self.etcd_failures().retry_read_index(now, slot, calendar);
        };
        let breaks = self.etcd.raft.breaks();
        let request = self.requests.at_mut(slot);
        (request.commit, request.breaks) = (done.decided, breaks);
        self.answer_reaches_server(slot, seen.max(done.answered), calendar);
    }

    /// The member answers at a time. The way is drawn, so that entries of one batch do not reach the server at one instant.
    pub(crate) fn answer_reaches_server(&mut self, slot: u32, answered: SimTime, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let server = self.api.servers[request.server.index()].zone;
        let way = self.zones.delay(
            self.etcd.zone_of(request.member),
            server,
            &mut attempt_draw(self.key, self.requests.at(slot), ETCD_BACK),
        );
        if answered > request.at_member + request_timeout(&self.model.parameters.etcd) {
            let trouble = self.etcd.volumes.trouble(request.leader);
            self.etcd_failures().start_request_timeout(calendar.now(), slot, trouble, calendar);
        }
        let step = if self.requests.at(slot).asks == Work::Write { RequestStep::Committed } else { RequestStep::Read };
        calendar.schedule(answered + way, attempt_event(&self.requests, slot, step));
    }

    /// etcd's answer to a read is due.
    pub(crate) fn request_read(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        self.etcd_has_answered(now, slot, self.etcd.is_precomputed_valid(self.requests.at(slot)), calendar);
    }

    /// etcd's answer to a write is due. The write takes effect even where its API server has died or given it up.
    pub(crate) fn request_committed(&mut self, now: SimTime, slot: u32, of: u8, calendar: &mut Calendar) {
        let as_computed = self.etcd.is_precomputed_valid(self.requests.at(slot));
        if self.requests.at(slot).entry == Entry::Proposed {
            if !as_computed && self.etcd.entry_fate(now, self.requests.at(slot)) != Fate::Committed {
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
        self.etcd.record_write(now, self.requests.at(slot), &self.model.parameters);
        self.committed(now, op, begun, cause, calendar);
    }

    /// The API server still waits for the answer that is due. The member gives it if it knows by now what it takes.
    fn etcd_has_answered(&mut self, now: SimTime, slot: u32, as_computed: bool, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        if self.etcd.raft.life(request.member) != request.member_life {
            self.etcd_failures().fail_with_connection(now, slot, calendar); // it leads to the dead member
        } else if as_computed || self.etcd.can_respond(now, request, &self.zones) {
            self.done_in_etcd(now, slot, calendar);
        } else if request.asks == Work::Write {
            self.ask_consensus(now, slot, calendar);
        } else {
            self.etcd_failures().retry_read_index(now, slot, calendar);
        }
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

/// Returns the random draw for a request's current attempt.
#[inline]
pub(super) fn attempt_draw(key: RunKey, request: &Request, purpose: Purpose) -> Draw {
    key.draw(purpose, request.entity, request.ordinal << 8 | u64::from(request.etcd_try))
}

/// Returns the event for a step of a request's current attempt. A later attempt ignores it.
#[inline]
pub(super) fn attempt_event(requests: &Requests, slot: u32, step: fn(u8) -> RequestStep) -> Event {
    Event::Request(requests.life(slot), step(requests.at(slot).etcd_try))
}

/// Returns how long a member waits for a request to complete (etcd's `ReqTimeout`).
#[inline]
pub(super) fn request_timeout(etcd: &EtcdParameters) -> SimDuration {
    etcd.request_timeout + etcd.election_timeout * 2
}
