//! The handling of requests that encounter a failure in etcd:
//!
//! ```text
//! member is down           -> the call stalls until the connection closes -> EtcdFailed: a read tries another member
//! member knows no leader   -> the request waits for one
//! leader is down           -> a write is lost, a read is retried
//! leader is partitioned    -> TCP retransmits a write until the members close their connection
//! quorum is or was missing -> a write waits until its entry is committed or lost
//! ```
//!
//! A member fails any request that takes longer than etcd's request timeout. In this file, `slot` is the index of a
//! request in `Requests`, and a call is one gRPC call from an API server to a member.

use super::request::{attempt_event, request_timeout, rng_for_attempt};
use crate::api_op::{Outcome, WorkKind};
use crate::cause::Cause;
use crate::engine::api_server::requests::{LogEntryState, MemberCall, Request, Requests};
use crate::engine::api_server::server::{ApiServer, LinkState};
use crate::engine::etcd::raft::EntryStatus;
use crate::engine::etcd::state::EtcdCluster;
use crate::engine::event::steps::{EtcdStep, LinkStep, RequestStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::state::Faults;
use crate::engine::metrics::timeline::Timeline;
use crate::engine::network::zones::Zones;
use crate::engine::world::World;
use crate::ids::{ApiServerId, MemberId};
use crate::model::Model;
use crate::objects::EtcdFailure;
use crate::record::{EventKind, Weight};
use sim_kernel::{RunKey, SimTime, StreamId};

const RESUME_DELAY_STREAM: StreamId = StreamId::new("request/etcd-wake");

/// The point that a write had reached when it was lost.
#[derive(Clone, Copy)]
enum WriteLossReason {
    /// A follower had forwarded the write to a leader that has failed.
    ForwardedToFailedLeader,
    /// The leader had logged the write, but failed before replicating it.
    Unreplicated,
    /// The write was in flight between two members when a partition separated them.
    InFlightDuringPartition,
}

/// Borrowed references to the simulation state that is needed to stall, retry or fail a request in etcd. A request that
/// meets no failure never uses this type.
pub(crate) struct EtcdFailureHandler<'a> {
    pub(super) model: &'a Model,
    pub(super) key: RunKey,
    pub(super) zones: &'a Zones,
    faults: &'a Faults,
    pub(super) etcd: &'a mut EtcdCluster,
    pub(super) requests: &'a mut Requests,
    pub(super) servers: &'a mut [ApiServer],
    pub(super) timeline: &'a mut Timeline,
}

impl World {
    pub(super) fn etcd_failure_handler(&mut self) -> EtcdFailureHandler<'_> {
        EtcdFailureHandler {
            model: &self.model,
            key: self.key,
            zones: &self.zones,
            faults: &self.faults,
            etcd: &mut self.etcd,
            requests: &mut self.requests,
            servers: &mut self.api.servers,
            timeline: &mut self.metrics.timeline,
        }
    }

    /// Handles a write that was not committed at the time computed in advance, because a failure has occurred since.
    pub(super) fn on_expected_commit_missed(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        if !self.api.has_server_run_since_send(&self.requests, slot) {
            self.requests.drop_from_server(slot);
        } else if request.is_pending_on_server() && self.etcd.raft.generation(request.member) != request.member_life {
            self.etcd_failure_handler().fail_when_connection_closes(now, slot, calendar);
        }
        self.resolve_pending_write(now, slot, calendar);
    }

    /// Continues a write after a failure has invalidated the completion times that were computed in advance. The next
    /// step depends on whether the write's log entry is committed, lost or still pending.
    pub(super) fn resolve_pending_write(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let commit = match self.etcd.poll_entry_status(now, self.requests.at(slot)) {
            EntryStatus::Lost => return self.etcd_failure_handler().on_log_entry_lost(now, slot, calendar),
            EntryStatus::Open => return self.etcd_failure_handler().wait_for_commit_or_loss(now, slot, calendar),
            EntryStatus::Committed => now,
            EntryStatus::Due(at) => at,
        };
        let request = self.requests.at(slot);
        let leader = self.etcd.raft.leader().unwrap_or(request.leader);
        let return_delay = self.zones.present_mean(self.etcd.zone_of(leader), self.etcd.zone_of(request.member));
        let known_at = self.etcd.raft.commit_known_at(request.member, now, request.index, return_delay);
        let is_proposed = request.entry == LogEntryState::Proposed;
        match (self.etcd_failure_handler().is_call_pending(slot), known_at) {
            (true, Some(at)) => self.schedule_etcd_response(slot, at.max(commit), calendar),
            _ if is_proposed => {
                calendar.schedule(commit, attempt_event(&self.requests, slot, RequestStep::Committed));
            }
            (true, None) => self.etcd_failure_handler().wait_for_commit_or_loss(now, slot, calendar),
            (false, _) => self.requests.free_if_over(slot),
        }
    }

    /// Handles a failed call to an etcd member. The API server's etcd client retries a read of a single object on
    /// another member. A write or a LIST is not retried, and fails.
    pub(crate) fn on_etcd_call_failed(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        if !request.is_pending_on_server() {
            return;
        }
        let link = self.api.servers[request.server.index()].links[request.member.index()].state;
        let out_of_time = now >= request.begun + self.model.parameters.api_server.request_timeout;
        let is_silent = matches!(link, LinkState::Silent { given_up: closes_at } if closes_at > now);
        if is_silent && !out_of_time && request.asks != WorkKind::List {
            // The connection is unresponsive, so the member's error response cannot reach the API server.
            return self.etcd_failure_handler().fail_when_connection_closes(now, slot, calendar);
        }
        if request.asks == WorkKind::QuorumRead && link != LinkState::Ready && !out_of_time {
            return self.send_etcd_attempt(now, slot, calendar);
        }
        self.finish_request_on_server(now, slot, Outcome::ServerError, calendar);
    }
}

impl EtcdFailureHandler<'_> {
    /// Leaves a call to an unreachable member without a response. The call fails when the API server closes the
    /// connection.
    pub(super) fn stall_call(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let (server, member) = (request.server, request.member);
        let (from, to) = (self.servers[server.index()].zone, self.etcd.zone_of(member));
        let partition_cause =
            if self.zones.reaches(from, to) { None } else { self.faults.latest_cause_by_zone[from.index()] };
        let zone_cause = self.faults.latest_cause_by_zone[to.index()].or(partition_cause);
        let failure_cause = self.etcd.raft.down_since(member).map_or(zone_cause, |(_, cause)| cause);
        self.requests.at_mut(slot).call = MemberCall::Stalled(now);
        let closes_at = self.send_on_unresponsive_connection(now, server, member, calendar);
        self.fail_call_at(now, slot, closes_at, failure_cause, calendar);
    }

    /// Schedules the failure of a call to which the member will never respond. The call fails when the API server
    /// closes the connection.
    pub(super) fn fail_when_connection_closes(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let (server, member, failure_cause) = (request.server, request.member, request.trouble);
        // If the connection is ready and the member is running, the API server must have reconnected since it sent the
        // call. The old connection, which carried the call, is already closed, so the call fails immediately.
        let is_ready = self.servers[server.index()].links[member.index()].state == LinkState::Ready;
        let is_reconnected = is_ready && self.etcd.raft.is_up(member);
        let closes_at =
            if is_reconnected { now } else { self.send_on_unresponsive_connection(now, server, member, calendar) };
        let crash_cause = self.etcd.raft.crash_cause(member);
        self.fail_call_at(now, slot, closes_at, failure_cause.or(crash_cause), calendar);
    }

    /// Schedules the failure of a request's current call to etcd for `at`, or for the API server's request timeout if
    /// that is earlier.
    pub(super) fn fail_call_at(
        &mut self,
        now: SimTime,
        slot: u32,
        at: SimTime,
        failure_cause: Cause,
        calendar: &mut Calendar,
    ) {
        let request = self.requests.at_mut(slot);
        request.trouble = request.trouble.or(failure_cause);
        let latest = request.begun + self.model.parameters.api_server.request_timeout;
        calendar.schedule(at.min(latest).max(now), attempt_event(self.requests, slot, RequestStep::EtcdFailed));
    }

    /// Queues a request at a member that knows no leader. The request fails if no leader is found within etcd's request
    /// timeout.
    pub(super) fn wait_for_leader(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        self.etcd.raft.wait_for_leader(self.requests.at(slot).member, self.requests.handle_of(slot));
        let failure_cause = self.etcd.failure_cause();
        self.start_request_timeout(now, slot, failure_cause, calendar);
    }

    /// Resumes the requests that were queued at a member, because the member has found a leader.
    pub(super) fn on_leader_found(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        for request in self.etcd.raft.take_requests_awaiting_leader(member) {
            let is_waiting = |entry: &Request| entry.is_pending_on_server() && entry.member == member;
            if self.requests.is_current(request) && is_waiting(self.requests.at(request.slot)) {
                let cause = self.etcd.connectivity_change_cause.or(self.requests.at(request.slot).trouble);
                self.timeline.record(now, Weight::Step, cause, EventKind::EtcdWaited, (), || {
                    "etcd request resumes after waiting for a leader".to_owned()
                });
                self.schedule_resumption(now, request.slot, RequestStep::AtMember, calendar);
            }
        }
    }

    /// Handles a request that a follower forwarded to a leader across a network partition. TCP retransmits a write
    /// until the members close their connection.
    pub(super) fn on_request_forwarded_into_partition(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let (member, leader) = (request.member, request.leader);
        let closes_at = self.etcd.peer_timeout_at(self.key, &self.model.parameters.etcd, member, leader);
        if request.asks != WorkKind::Write || closes_at <= now {
            return self.on_forwarded_request_lost(now, slot, calendar);
        }
        if self.etcd.raft.stall_forwarded_write(member, leader, self.requests.handle_of(slot)) {
            calendar.schedule(closes_at, Event::Etcd(EtcdStep::StreamClosed(member, leader)));
        }
        let failure_cause = self.etcd.failure_cause();
        self.start_request_timeout(now, slot, failure_cause, calendar);
    }

    /// Delivers the forwarded writes that a partition between two members had held up, after their connection has
    /// recovered.
    pub(super) fn deliver_forwarded_writes(&mut self, now: SimTime, a: MemberId, b: MemberId, calendar: &mut Calendar) {
        for request in self.etcd.raft.take_stalled_writes(a, b) {
            if self.requests.is_current(request) && self.requests.at(request.slot).is_pending_on_server() {
                self.schedule_resumption(now, request.slot, RequestStep::AtLeader, calendar);
            }
        }
    }

    /// Continues a queued request with `step`. A random delay keeps the requests of one queue from arriving at the same
    /// instant.
    fn schedule_resumption(&self, now: SimTime, slot: u32, step: fn(u8) -> RequestStep, calendar: &mut Calendar) {
        let mut draw = rng_for_attempt(self.key, self.requests.at(slot), RESUME_DELAY_STREAM);
        let delay = self.model.parameters.network.loopback.duration(&mut draw);
        calendar.schedule(now + delay, attempt_event(self.requests, slot, step));
    }

    /// Drops the forwarded writes that a partition between two members had held up, after the members have closed their
    /// connection.
    pub(super) fn drop_forwarded_writes(&mut self, now: SimTime, a: MemberId, b: MemberId) {
        let failure_cause = self.etcd.failure_cause();
        for request in self.etcd.raft.take_stalled_writes(a, b) {
            if self.requests.is_current(request) {
                self.record_lost_write(now, failure_cause, WriteLossReason::InFlightDuringPartition);
            }
        }
    }

    /// Handles a request that a follower forwarded but that never reached the leader. A read is retried. A write is
    /// lost and times out.
    pub(super) fn on_forwarded_request_lost(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let crash_cause = self.etcd.raft.crash_cause(request.leader);
        let failure_cause = crash_cause.or_else(|| self.etcd.failure_cause());
        if request.asks != WorkKind::Write {
            return self.retry_read_index(now, slot, calendar);
        }
        let reason = match crash_cause {
            Some(_) => WriteLossReason::ForwardedToFailedLeader,
            None => WriteLossReason::InFlightDuringPartition,
        };
        self.record_lost_write(now, failure_cause, reason);
        self.start_request_timeout(now, slot, failure_cause, calendar);
    }

    /// Retries a ReadIndex request that got no response.
    pub(super) fn retry_read_index(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let retry_at = now + self.model.parameters.etcd.read_retry;
        let failure_cause = self.etcd.failure_cause();
        self.start_request_timeout(now, slot, failure_cause, calendar);
        if retry_at < self.requests.at(slot).at_member + request_timeout(&self.model.parameters.etcd) {
            calendar.schedule(retry_at, attempt_event(self.requests, slot, RequestStep::AtMember));
        }
    }

    /// Handles a write at a leader that has lost its quorum or has not yet established one. The write waits until its
    /// log entry is committed or lost, or until it times out.
    pub(super) fn on_write_without_quorum(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let cause = self.etcd.failure_cause();
        let elected_at = self.etcd.raft.leads_since(self.requests.at(slot).leader);
        // A deposed leader has no quorum either, but the cluster does.
        if self.etcd.raft.vacant_since().is_some_and(|(since, _)| elected_at < since)
            && !self.etcd.raft.has_connected_majority()
        {
            self.timeline.record(now, Weight::Turn, cause, EventKind::EtcdNoQuorum, (), || {
                "etcd has no quorum: a write stays uncommitted in the leader's log until the request times out"
                    .to_owned()
            });
        }
        self.etcd.raft.add_pending_write(self.requests.handle_of(slot));
        self.start_request_timeout(now, slot, cause, calendar);
    }

    /// Returns whether the API server is still waiting for the response to a call. Returns `false` if the API server or
    /// the member has crashed since the call was sent.
    fn is_call_pending(&self, slot: u32) -> bool {
        let request = self.requests.at(slot);
        request.is_pending_on_server()
            && self.servers[request.server.index()].generation() == request.server_life
            && self.etcd.raft.generation(request.member) == request.member_life
    }

    /// Queues a write whose outcome is unknown. The write waits until the member that received it learns whether its
    /// log entry was committed or lost.
    fn wait_for_commit_or_loss(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        self.etcd.raft.add_pending_write(self.requests.handle_of(slot));
        if self.is_call_pending(slot) {
            let failure_cause = self.etcd.failure_cause();
            self.start_request_timeout(now, slot, failure_cause, calendar);
        }
    }

    /// Handles a write whose uncommitted log entry was overwritten by a new leader.
    fn on_log_entry_lost(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at_mut(slot);
        let failure_cause = request.trouble;
        if std::mem::replace(&mut request.entry, LogEntryState::Absent) == LogEntryState::Proposed {
            self.record_lost_write(now, failure_cause, WriteLossReason::Unreplicated);
        }
        match self.requests.at(slot).is_pending_on_server() {
            true => self.start_request_timeout(now, slot, failure_cause, calendar),
            false => self.requests.free_if_over(slot),
        }
    }

    /// Counts a lost write and adds it to the timeline.
    fn record_lost_write(&mut self, now: SimTime, cause: Cause, loss: WriteLossReason) {
        self.etcd.writes_lost += 1;
        self.timeline.record(now, Weight::Step, cause, EventKind::EtcdWriteLost, loss as u64, || {
            let reason = match loss {
                WriteLossReason::ForwardedToFailedLeader => "a follower had forwarded it to the failed leader",
                WriteLossReason::Unreplicated => "the leader failed before replicating it",
                WriteLossReason::InFlightDuringPartition => "the follower cannot reach the leader",
            };
            format!("etcd write is lost and times out: {reason}")
        });
    }

    /// Schedules a request to fail when etcd's request timeout expires, unless that failure is already scheduled.
    pub(super) fn start_request_timeout(
        &mut self,
        now: SimTime,
        slot: u32,
        failure_cause: Cause,
        calendar: &mut Calendar,
    ) {
        let request = self.requests.at_mut(slot);
        request.trouble = request.trouble.or(failure_cause);
        if request.call == MemberCall::UnderWay {
            request.call = MemberCall::TimesOut;
            let deadline = request.at_member + request_timeout(&self.model.parameters.etcd);
            self.fail_call_at(now, slot, deadline, failure_cause, calendar);
        }
    }

    /// Sends a call on an unresponsive connection, and returns the time at which the API server will close the
    /// connection.
    fn send_on_unresponsive_connection(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        member: MemberId,
        calendar: &mut Calendar,
    ) -> SimTime {
        let mut deadline = now + self.model.parameters.etcd.member_give_up;
        if self.etcd.failures[member.index()] == Some(EtcdFailure::Frozen) {
            deadline += self.model.parameters.etcd.keepalive;
        }
        let link = &mut self.servers[server.index()].links[member.index()];
        match link.state {
            LinkState::Silent { given_up: closes_at } if closes_at <= deadline => closes_at,
            LinkState::Silent { .. } | LinkState::Ready => {
                link.state = LinkState::Silent { given_up: deadline };
                link.generation += 1;
                calendar.schedule(deadline, Event::EtcdLink(server, member, link.generation, LinkStep::GivenUp));
                deadline
            }
            LinkState::Broken => now,
        }
    }

    /// Resumes the calls that were stalled on a connection that has recovered. Each call reaches the member with TCP's
    /// next retransmission.
    pub(super) fn resume_stalled_calls(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        member: MemberId,
        calendar: &mut Calendar,
    ) {
        let delay = self.zones.mean(self.servers[server.index()].zone, self.etcd.zone_of(member));
        for slot in 0..self.requests.peak() as u32 {
            let request = self.requests.at_mut(slot);
            let MemberCall::Stalled(since) = request.call else { continue };
            if !request.is_pending_on_server() || request.server != server || request.member != member {
                continue;
            }
            request.start_etcd_attempt(); // Starting a new attempt cancels the timeout of the stalled one.
            let at = self.zones.next_retransmission_at(since, delay, now) + delay;
            calendar.schedule(at, attempt_event(self.requests, slot, RequestStep::AtMember));
        }
    }
}
