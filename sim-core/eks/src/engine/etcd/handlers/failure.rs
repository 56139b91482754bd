//! A request on its way through etcd where something is dead, cut off or undecided:
//!
//! ```text
//! the member is dead   -> the call stalls until the connection is given up -> EtcdFailed: a read asks another member
//! it knows no leader   -> the request waits there until a leader is found
//! its leader is dead   -> a write is lost, a read asks again
//! ... or is cut off    -> TCP repeats a write until the members close the connection
//! there is no quorum,
//! or it broke since    -> a write waits until the fate of its entry is known: committed after all, or lost
//! ```
//!
//! A member gives up whatever it has when its request time-out is over.

use crate::api_op::{Outcome, Work};
use crate::cause::Cause;
use crate::engine::api_server::requests::{Entry, MemberCall, Request};
use crate::engine::api_server::server::LinkState;
use crate::engine::etcd::raft::Fate;
use crate::engine::event::steps::{EtcdStep, RequestStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::MemberId;
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimDuration, SimTime};

const WAKE: Purpose = Purpose::new("request/etcd-wake");

/// Where a write was when it was lost.
#[derive(Clone, Copy)]
enum Lost {
    /// Sent on by a follower to a leader that has died.
    Forwarded,
    /// In the log of a leader that has died, and in no other.
    Unshared,
    /// Between members that do not reach each other.
    OnTheWay,
}

impl World {
    /// A call to a dead member waits until the connection is given up.
    pub(crate) fn stall(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let (server, member) = (request.server, request.member);
        let (from, to) = (self.api.servers[server.index()].zone, self.member_zone(member));
        let cut = if self.zones.reaches(from, to) { None } else { self.faults.stories[from.index()] };
        let here = self.faults.stories[to.index()].or(cut);
        let trouble = self.etcd.raft.down_since(member).map_or(here, |(_, cause)| cause);
        self.requests.at_mut(slot).call = MemberCall::Stalled(now);
        let given_up = self.call_on_silent_link(now, server, member, calendar);
        self.fails_at(now, slot, given_up, trouble, calendar);
    }

    /// A member has the call, but its answer will not come: the call fails with its connection.
    pub(crate) fn fails_with_connection(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let (server, member, trouble) = (request.server, request.member, request.trouble);
        // A connection that is open was opened since: the one with the call on it is long broken.
        let open = self.api.servers[server.index()].links[member.index()].state == LinkState::Ready;
        let renewed = open && self.etcd.raft.is_up(member);
        let given_up = if renewed { now } else { self.call_on_silent_link(now, server, member, calendar) };
        let dead = self.etcd.raft.down_since(member).and_then(|(_, cause)| cause);
        self.fails_at(now, slot, given_up, trouble.or(dead), calendar);
    }

    /// The present try fails at a time, or at the API server's own time-out if that is earlier.
    pub(crate) fn fails_at(&mut self, now: SimTime, slot: u32, at: SimTime, trouble: Cause, calendar: &mut Calendar) {
        let request = self.requests.at_mut(slot);
        request.trouble = request.trouble.or(trouble);
        let latest = request.begun + self.model.parameters.api_server.request_timeout;
        calendar.schedule(at.min(latest).max(now), self.in_etcd(slot, RequestStep::EtcdFailed));
    }

    /// The member knows no leader: the request waits there, at most for the member's request time-out.
    pub(crate) fn wait_for_leader(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        self.etcd.raft.wait(self.requests.at(slot).member, self.requests.life(slot));
        let trouble = self.etcd_trouble();
        self.member_times_out(now, slot, trouble, calendar);
    }

    /// A member has heard of a leader: the requests that waited there go on to it.
    pub(crate) fn leader_found(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        let law = self.model.parameters.network.loopback.clone();
        for request in self.etcd.raft.found(member) {
            let waits = |entry: &Request| entry.is_in_hand() && entry.member == member;
            if self.requests.lives(request) && waits(self.requests.at(request.slot)) {
                let cause = self.etcd.story.or(self.requests.at(request.slot).trouble);
                self.metrics.timeline.record(now, Weight::Step, cause, EventKind::EtcdWaited, (), || {
                    "etcd request resumes after waiting for a leader".to_owned()
                });
                // Drawn, so that requests that waited together do not go on at one instant.
                let wakes = law.duration(&mut self.draw_for_try(request.slot, WAKE));
                calendar.schedule(now + wakes, self.in_etcd(request.slot, RequestStep::AtMember));
            }
        }
    }

    /// What a member forwarded meets a cut. TCP repeats it until the members close the connection.
    pub(crate) fn sent_into_a_cut(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let (member, leader) = (request.member, request.leader);
        let closes = self.stream_closes(member, leader);
        if request.asks != Work::Write || closes <= now {
            return self.lost_on_the_way(now, slot, calendar);
        }
        if self.etcd.raft.keep_on_the_way(member, leader, self.requests.life(slot)) {
            calendar.schedule(closes, Event::Etcd(EtcdStep::StreamClosed(member, leader)));
        }
        let trouble = self.etcd_trouble();
        self.member_times_out(now, slot, trouble, calendar);
    }

    /// The connection between two members carries on: the writes on it reach their leader.
    pub(crate) fn writes_get_through(&mut self, now: SimTime, (a, b): (MemberId, MemberId), calendar: &mut Calendar) {
        let law = self.model.parameters.network.loopback.clone();
        for request in self.etcd.raft.were_on_the_way(a, b) {
            if self.requests.lives(request) && self.requests.at(request.slot).is_in_hand() {
                // Drawn, so that writes that waited together do not arrive at one instant.
                let arrives = law.duration(&mut self.draw_for_try(request.slot, WAKE));
                calendar.schedule(now + arrives, self.in_etcd(request.slot, RequestStep::AtLeader));
            }
        }
    }

    /// The connection between two members is closed: the writes on it are lost.
    pub(crate) fn writes_lost_on_the_way(&mut self, now: SimTime, (a, b): (MemberId, MemberId)) {
        let trouble = self.etcd_trouble();
        for request in self.etcd.raft.were_on_the_way(a, b) {
            if self.requests.lives(request) {
                self.write_is_lost(now, trouble, Lost::OnTheWay);
            }
        }
    }

    /// What a member forwarded found no leader. It asks again for a read; a write is lost, and the member waits in vain.
    pub(crate) fn lost_on_the_way(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let dead = self.etcd.raft.down_since(request.leader).and_then(|(_, cause)| cause);
        let trouble = dead.or_else(|| self.etcd_trouble());
        if request.asks != Work::Write {
            return self.member_asks_again(now, slot, calendar);
        }
        self.write_is_lost(now, trouble, if dead.is_some() { Lost::Forwarded } else { Lost::OnTheWay });
        self.member_times_out(now, slot, trouble, calendar);
    }

    /// A member that was not told how far a read must see asks again after a while.
    pub(crate) fn member_asks_again(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let again = now + self.model.parameters.etcd.read_retry;
        let trouble = self.etcd_trouble();
        self.member_times_out(now, slot, trouble, calendar);
        if again < self.requests.at(slot).at_member + self.etcd_request_timeout() {
            calendar.schedule(again, self.in_etcd(slot, RequestStep::AtMember));
        }
    }

    /// The leader takes the write, but no quorum is to be seen: it has lost the one that it had, or is new and has none yet.
    pub(crate) fn without_a_quorum(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let cause = self.etcd_trouble();
        let led = self.etcd.raft.leads_since(self.requests.at(slot).leader);
        if self.etcd.raft.vacant_since().is_some_and(|(since, _)| led < since) {
            self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::EtcdNoQuorum, (), || {
                "etcd has no quorum: a write stays uncommitted in the leader's log until the request times out"
                    .to_owned()
            });
        }
        self.etcd.raft.hold(self.requests.life(slot));
        self.member_times_out(now, slot, cause, calendar);
    }

    /// An entry is not committed at the time that was computed for it.
    pub(crate) fn commit_fails_to_come(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        if !self.server_lives_on(slot) {
            self.drop_from_server(slot);
        } else if request.is_in_hand() && self.etcd.raft.life(request.member) != request.member_life {
            self.fails_with_connection(now, slot, calendar);
        }
        self.ask_consensus(now, slot, calendar);
    }

    /// Something has happened among the members: the writes that wait may be decided.
    pub(crate) fn held_writes_ask(&mut self, now: SimTime, calendar: &mut Calendar) {
        for request in self.etcd.raft.held() {
            if self.requests.lives(request) {
                self.ask_consensus(now, request.slot, calendar);
            }
        }
    }

    /// What was computed for a write is void: consensus tells what becomes of its entry.
    pub(crate) fn ask_consensus(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let commit = match self.fate(now, slot) {
            Fate::Lost => return self.entry_is_lost(now, slot, calendar),
            Fate::Open => return self.await_fate(now, slot, calendar),
            Fate::Committed => now,
            Fate::Due(at) => at,
        };
        let request = self.requests.at(slot);
        let by = self.etcd.raft.leader().unwrap_or(request.leader);
        let back = self.zones.present_mean(self.member_zone(by), self.member_zone(request.member));
        let learns = self.etcd.raft.learns(request.member, now, request.index, back);
        match (self.call_lives(slot), learns) {
            (true, Some(at)) => self.answer_reaches_server(slot, at.max(commit), calendar),
            _ if request.entry == Entry::Proposed => {
                calendar.schedule(commit, self.in_etcd(slot, RequestStep::Committed));
            }
            (true, None) => self.await_fate(now, slot, calendar),
            (false, _) => self.requests.free_if_over(slot),
        }
    }

    /// What becomes of the entry of a write, as far as is known now.
    pub(crate) fn fate(&mut self, now: SimTime, slot: u32) -> Fate {
        let request = self.requests.at(slot);
        self.etcd.raft.fate(now, request.term, request.index)
    }

    /// Whether an API server still waits for its call, and the member that it asked has lived on.
    fn call_lives(&self, slot: u32) -> bool {
        let request = self.requests.at(slot);
        request.is_in_hand() && self.server_lives_on(slot) && self.etcd.raft.life(request.member) == request.member_life
    }

    /// A write waits until the fate of its entry is known, or until its member learns of it.
    fn await_fate(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        self.etcd.raft.hold(self.requests.life(slot));
        if self.call_lives(slot) {
            let trouble = self.etcd_trouble();
            self.member_times_out(now, slot, trouble, calendar);
        }
    }

    /// Another entry has the place of a write's: it never was.
    fn entry_is_lost(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at_mut(slot);
        let trouble = request.trouble;
        if std::mem::replace(&mut request.entry, Entry::Absent) == Entry::Proposed {
            self.write_is_lost(now, trouble, Lost::Unshared);
        }
        match self.requests.at(slot).is_in_hand() {
            true => self.member_times_out(now, slot, trouble, calendar),
            false => self.requests.free_if_over(slot),
        }
    }

    /// A write is lost: on the way to its leader, where nobody sends it again, or out of its log.
    fn write_is_lost(&mut self, now: SimTime, cause: Cause, how: Lost) {
        self.etcd.writes_lost += 1;
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::EtcdWriteLost, how as u64, || {
            let lost = match how {
                Lost::Forwarded => "a follower had forwarded it to the failed leader",
                Lost::Unshared => "the leader failed before replicating it",
                Lost::OnTheWay => "the follower cannot reach the leader",
            };
            format!("etcd write is lost and times out: {lost}")
        });
    }

    /// The member that took the request gives it up when its request time-out is over.
    pub(crate) fn member_times_out(&mut self, now: SimTime, slot: u32, trouble: Cause, calendar: &mut Calendar) {
        let request = self.requests.at_mut(slot);
        request.trouble = request.trouble.or(trouble);
        if request.call == MemberCall::UnderWay {
            request.call = MemberCall::TimesOut;
            let fails = request.at_member + self.etcd_request_timeout();
            self.fails_at(now, slot, fails, trouble, calendar);
        }
    }

    /// This try has failed: the client library asks another member for a read; a write or a list fails.
    pub(crate) fn etcd_failed(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        if !request.is_in_hand() {
            return;
        }
        let link = self.api.servers[request.server.index()].links[request.member.index()].state;
        let out_of_time = now >= request.begun + self.model.parameters.api_server.request_timeout;
        let is_silent = matches!(link, LinkState::Silent { given_up } if given_up > now);
        if is_silent && !out_of_time && request.asks != Work::List {
            return self.fails_with_connection(now, slot, calendar); // the member's error does not get through
        }
        if request.asks == Work::QuorumRead && link != LinkState::Ready && !out_of_time {
            return self.ask_etcd(now, slot, calendar);
        }
        self.leave_server(now, slot, Outcome::ServerError, calendar);
    }

    /// How long a member waits for what it was asked: `ReqTimeout` of etcd.
    pub(crate) fn etcd_request_timeout(&self) -> SimDuration {
        let etcd = &self.model.parameters.etcd;
        etcd.request_timeout + etcd.election_timeout * 2
    }
}
