//! The path of a request through etcd:
//!
//! ```text
//! API server -> a member -> AtMember -> its leader -> AtLeader -> disks and quorum -> Committed -> API server
//! ```
//!
//! `AtMember`, `AtLeader` and `Committed` are variants of `RequestStep`. A read ends with `Read` instead of
//! `Committed`. A DELETE takes the path twice: first to read the object, and then to delete it. A `slot` parameter is
//! the request's index in `Requests`.
//!
//! When a request reaches the leader, its completion time is computed in advance. A failure before that time makes the
//! computed time invalid, and the Raft model then determines the outcome. `failure.rs` handles such failures, and also
//! calls to members that are down or unreachable.

use crate::api_op::{Outcome, WorkKind};
use crate::engine::api_server::requests::{LogEntryState, Request, Requests};
use crate::engine::api_server::server::LinkState;
use crate::engine::etcd::cpu::{ObjectTimes, RequestSpeed};
use crate::engine::etcd::environment::{ClusterEnvironment, etcd_environment};
use crate::engine::etcd::raft::{EntryStatus, MemberRole, RaftEnvironment};
use crate::engine::etcd::state::EtcdCluster;
use crate::engine::event::steps::{EtcdStep, RequestStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::parameters::EtcdParameters;
use crate::record::{EventKind, Weight};
use sim_kernel::{Draw, RunKey, SimDuration, SimTime, StreamId};

const MEMBER_CALL_STREAM: StreamId = StreamId::new("request/etcd");
const FORWARD_DELAY_STREAM: StreamId = StreamId::new("request/forward");
const PROCESSING_SPEED_STREAM: StreamId = StreamId::new("request/etcd-pace");
pub(super) const RESPONSE_DELAY_STREAM: StreamId = StreamId::new("request/etcd-back");

impl World {
    /// Sends a request from its API server to etcd. A write first passes the admission webhooks.
    pub(crate) fn send_to_etcd(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        match self.requests.at(slot).asks {
            WorkKind::Write => self.run_admission_webhooks(now, slot, calendar),
            _ => self.send_etcd_attempt(now, slot, calendar),
        }
    }

    /// Sends a request's next attempt to an etcd member. A LIST that is served from the watch cache asks etcd only for
    /// the current revision. The LIST then waits until the cache has reached that revision.
    pub(crate) fn send_etcd_attempt(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at_mut(slot);
        request.start_etcd_attempt();
        let (server, work) = (request.server, request.asks);
        let mut draw = rng_for_attempt(self.key, self.requests.at(slot), MEMBER_CALL_STREAM);
        let api_server = &self.api.servers[server.index()];
        let Some(member) = self.etcd.select_member(now, server.index(), api_server, &mut draw) else {
            return self.finish_request_on_server(now, slot, Outcome::ServerError, calendar);
        };
        let parameters = &self.model.parameters;
        let mut delay = self.zones.delay(api_server.zone, self.etcd.zone_of(member), &mut draw);
        if work == WorkKind::List && parameters.api_server.lists_from_cache {
            let interval = parameters.api_server.list_progress.duration(&mut draw);
            let resource = self.requests.at(slot).aim.resource();
            if let Some(requested) = self.etcd.watch_cache_lag.request_watch_progress(now, server, resource, interval) {
                // The LIST waits for the progress request, and for its round trip.
                delay += requested.saturating_since(now) + delay * 2;
            }
            let deadline = now + parameters.api_server.list_freshness_wait;
            calendar.schedule(deadline, attempt_event(&self.requests, slot, RequestStep::EtcdFailed));
        }
        let request = self.requests.at_mut(slot);
        request.member = member;
        request.at_member = now + delay;
        if self.api.servers[server.index()].links[member.index()].state == LinkState::Ready {
            calendar.schedule(now + delay, attempt_event(&self.requests, slot, RequestStep::AtMember));
        } else {
            self.etcd_failure_handler().stall_call(now, slot, calendar);
        }
    }

    /// Handles a request that arrives at an etcd member. A leader processes the request, and a follower forwards it to
    /// the leader. A member without a leader queues the request until an election ends.
    pub(crate) fn on_request_at_member(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let member = self.requests.at(slot).member;
        self.requests.at_mut(slot).member_life = self.etcd.raft.generation(member);
        let role = self.etcd.raft.role(member);
        if role != MemberRole::Down
            && let Some(rejection) = self.etcd.write_rejection(self.requests.at(slot), &self.model.parameters)
        {
            let speed = self.draw_etcd_request_speed(slot);
            return self.etcd_failure_handler().reject_put(now, slot, rejection, speed, calendar);
        }
        match role {
            MemberRole::Down => self.etcd_failure_handler().stall_call(now, slot, calendar),
            _ if self.etcd.uses_journal_backend() => self.on_journal_request(now, slot, calendar),
            MemberRole::Leaderless => self.etcd_failure_handler().wait_for_leader(now, slot, calendar),
            MemberRole::Leads => {
                self.requests.at_mut(slot).leader = member;
                self.on_request_at_leader(now, slot, calendar);
            }
            MemberRole::Follows(leader) => {
                self.requests.at_mut(slot).leader = leader;
                let forwarded_at = self.queue_request_for_forwarding(now, slot);
                let sent_at = self.etcd.raft.earliest_send_time(member, forwarded_at);
                if self.etcd.times_out(self.requests.at(slot), now, sent_at, &self.model.parameters.etcd) {
                    let failure = self.etcd.wal_volumes.fault_cause(member);
                    self.etcd_failure_handler().start_request_timeout(now, slot, failure, calendar);
                }
                // The network delay is random, so requests that were queued together reach the leader at different
                // times.
                let mut draw = rng_for_attempt(self.key, self.requests.at(slot), FORWARD_DELAY_STREAM);
                let delay = self.zones.delay(self.etcd.zone_of(member), self.etcd.zone_of(leader), &mut draw);
                calendar.schedule(sent_at + delay, attempt_event(&self.requests, slot, RequestStep::AtLeader));
            }
        }
    }

    /// Returns the randomly drawn speed at which etcd processes a request. Repeated calls for the same attempt of the
    /// request return the same speed.
    pub(crate) fn draw_etcd_request_speed(&self, slot: u32) -> RequestSpeed {
        let parameters = &self.model.parameters.etcd;
        let rate = if self.requests.at(slot).asks == WorkKind::Write {
            parameters.write_mb_per_s
        } else {
            parameters.read_mb_per_s
        };
        let bytes =
            self.request_costs().bytes_listed_from_etcd(slot).unwrap_or_else(|| self.requests.at(slot).body_bytes);
        let copy_time = SimDuration::from_secs_f64(bytes as f64 * 1e-6 / rate);
        self.etcd.cpus.draw_request_speed(
            &mut rng_for_attempt(self.key, self.requests.at(slot), PROCESSING_SPEED_STREAM),
            copy_time,
        )
    }

    /// Queues a request on a follower's CPU, and returns the time at which the follower forwards the request to the
    /// leader. Writes are forwarded one by one, and reads in batches.
    fn queue_request_for_forwarding(&mut self, now: SimTime, slot: u32) -> SimTime {
        let request = self.requests.at(slot);
        let (member, leader) = (request.member, request.leader);
        let speed = self.draw_etcd_request_speed(slot);
        if request.asks == WorkKind::Write {
            return self.etcd.cpus.receive(member, now, speed.without_copies());
        }
        let environment = ClusterEnvironment { overhead: speed.overhead, ..etcd_environment!(self) };
        let confirm = |requested_at| self.etcd.raft.confirm(requested_at, leader, &environment);
        self.etcd.cpus.request_read_index(member, leader, (now, speed), |a, b| environment.delay(a, b), confirm)
    }

    /// Handles a request that arrives at the presumed leader. That member may have lost its leadership while the
    /// request was in flight.
    pub(crate) fn on_request_at_leader(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let (member, leader, work) = (request.member, request.leader, request.asks);
        if !self.etcd.raft.is_linked(member, leader) {
            return self.etcd_failure_handler().on_request_forwarded_into_partition(now, slot, calendar);
        }
        match self.etcd.raft.role(leader) {
            MemberRole::Down | MemberRole::Leaderless => {
                self.etcd_failure_handler().on_forwarded_request_lost(now, slot, calendar)
            }
            MemberRole::Follows(new_leader) => {
                let mut draw = rng_for_attempt(self.key, self.requests.at(slot), FORWARD_DELAY_STREAM);
                let delay = self.zones.delay(self.etcd.zone_of(leader), self.etcd.zone_of(new_leader), &mut draw);
                self.requests.at_mut(slot).leader = new_leader;
                calendar.schedule(now + delay, attempt_event(&self.requests, slot, RequestStep::AtLeader));
            }
            MemberRole::Leads if work == WorkKind::Write => self.propose_write(now, slot, calendar),
            MemberRole::Leads => self.confirm_read(now, slot, calendar),
        }
    }

    /// Proposes a write to the Raft log, and computes the times at which the write is committed and applied.
    fn propose_write(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let (member, leader) = (request.member, request.leader);
        let write_draw_key = (request.entity, request.ordinal);
        self.etcd.raft.append_fast_path_writes(leader, std::mem::take(&mut self.api_fast_path.writes_not_in_raft_log));
        let speed = self.draw_etcd_request_speed(slot);
        let object = ObjectTimes::of(self.requests.at(slot).body_bytes, &self.model.parameters.etcd);
        let transfer_time = if member == leader { object.network } else { object.network * 2 };
        let base = etcd_environment!(self, write_draw_key);
        // The object travels only from the leader to the followers, but `overhead` is added in both directions. Adding
        // half of the object's transfer time therefore gives the correct round-trip time.
        let overhead = speed.overhead + object.network / 2;
        let environment =
            ClusterEnvironment { entry_write_time: object.disk, overhead, loop_time: speed.of(base.loop_time), ..base };
        let raft = &mut self.etcd.raft;
        let mut entry = None;
        let completion = self.etcd.cpus.write(
            member,
            leader,
            (now, speed),
            |a, b| environment.delay(a, b),
            |ready| entry.insert(raft.replicate(now, ready + transfer_time, leader, &environment)).commit,
        );
        let entry = entry.expect("a leader appends every write");
        if let Some(at) = entry.hangs {
            calendar.schedule(at, Event::Etcd(EtcdStep::Hangs(leader)));
        }
        let invalidation_count = self.etcd.raft.invalidation_count();
        let request = self.requests.at_mut(slot);
        request.entry = LogEntryState::Proposed;
        request.term = entry.term;
        request.index = entry.index;
        request.breaks = invalidation_count;
        let Some(completion) = completion else {
            return self.etcd_failure_handler().on_write_without_quorum(now, slot, calendar);
        };
        request.commit = completion.decided;
        if member == leader {
            return self.schedule_etcd_response(slot, completion.answered, calendar);
        }
        let return_delay = self.zones.present_mean(self.etcd.zone_of(leader), self.etcd.zone_of(member));
        match self.etcd.raft.commit_known_at(member, now, entry.index, return_delay) {
            Some(at) => self.schedule_etcd_response(slot, at.max(completion.answered), calendar),
            None => {
                // The time at which the follower learns of the commit is not known yet. Store an outdated invalidation
                // count in `breaks`, so that `on_etcd_commit_due` checks the log entry's status instead of trusting the
                // precomputed times.
                self.requests.at_mut(slot).breaks = invalidation_count.wrapping_sub(1);
                calendar.schedule(completion.decided, attempt_event(&self.requests, slot, RequestStep::Committed));
            }
        }
    }

    /// Confirms leadership with a quorum for a linearizable read (ReadIndex).
    fn confirm_read(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let (member, leader) = (request.member, request.leader);
        let speed = self.draw_etcd_request_speed(slot);
        let environment = ClusterEnvironment { overhead: speed.overhead, ..etcd_environment!(self) };
        let confirm = |requested_at| self.etcd.raft.confirm(requested_at, leader, &environment);
        let completion = self.etcd.cpus.read(member, leader, (now, speed), |a, b| environment.delay(a, b), confirm);
        let index = self.etcd.raft.read_index(leader, now);
        let return_delay = environment.delay(leader, member);
        let commit_known_at =
            if member == leader { Some(now) } else { self.etcd.raft.commit_known_at(member, now, index, return_delay) };
        let (Some(completion), Some(commit_known_at)) = (completion, commit_known_at) else {
            return self.etcd_failure_handler().retry_read_index(now, slot, calendar);
        };
        let invalidation_count = self.etcd.raft.invalidation_count();
        let request = self.requests.at_mut(slot);
        request.commit = completion.decided;
        request.breaks = invalidation_count;
        self.schedule_etcd_response(slot, commit_known_at.max(completion.answered), calendar);
    }

    /// Schedules the arrival of a member's response at the API server. The network delay is random, so the responses to
    /// a batch of requests arrive at different times.
    pub(super) fn schedule_etcd_response(&mut self, slot: u32, responded_at: SimTime, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let server_zone = self.api.servers[request.server.index()].zone;
        let mut draw = rng_for_attempt(self.key, request, RESPONSE_DELAY_STREAM);
        let delay = self.zones.delay(self.etcd.zone_of(request.member), server_zone, &mut draw);
        if self.etcd.times_out(request, request.at_member, responded_at, &self.model.parameters.etcd) {
            let defragmentation = self.etcd.defragmentations.cause_of_blocking(request.member);
            let failure = defragmentation.or(self.etcd.wal_volumes.fault_cause(request.leader));
            self.etcd_failure_handler().start_request_timeout(calendar.now(), slot, failure, calendar);
        }
        let step =
            if self.requests.at(slot).asks == WorkKind::Write { RequestStep::Committed } else { RequestStep::Read };
        calendar.schedule(responded_at + delay, attempt_event(&self.requests, slot, step));
    }

    /// Handles the expected arrival of etcd's response to a read at the API server. A failure may have delayed the
    /// response.
    pub(crate) fn on_etcd_read_due(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        self.on_etcd_response(now, slot, self.etcd.is_precomputed_response_valid(self.requests.at(slot)), calendar);
    }

    /// Handles the expected arrival of etcd's response to a write at the API server. A committed write takes effect
    /// even if the API server has failed or the call has timed out.
    pub(crate) fn on_etcd_commit_due(&mut self, now: SimTime, slot: u32, attempt: u8, calendar: &mut Calendar) {
        let is_precomputed = self.etcd.is_precomputed_response_valid(self.requests.at(slot));
        if self.requests.at(slot).entry == LogEntryState::Proposed {
            if !is_precomputed && self.etcd.poll_entry_status(now, self.requests.at(slot)) != EntryStatus::Committed {
                return self.on_expected_commit_missed(now, slot, calendar);
            }
            self.apply_committed_write(now, slot, is_precomputed, calendar);
        }
        let request = self.requests.at(slot);
        if !self.api.has_server_run_since_send(&self.requests, slot) {
            self.requests.drop_from_server(slot);
        } else if request.is_pending_on_server() && request.etcd_try == attempt {
            self.on_etcd_response(now, slot, is_precomputed, calendar);
        } else {
            self.requests.free_if_over(slot);
        }
    }

    /// Applies the effects of a committed write.
    fn apply_committed_write(&mut self, now: SimTime, slot: u32, is_precomputed: bool, calendar: &mut Calendar) {
        let request = self.requests.at_mut(slot);
        request.entry = LogEntryState::Committed;
        let Request { caller, aim: op, begun: started_at, cause, term, trouble: failure, .. } = *request;
        if !is_precomputed && self.etcd.raft.leader().is_some_and(|leader| self.etcd.raft.term(leader) > term) {
            self.metrics.timeline.record(now, Weight::Step, failure, EventKind::EtcdWriteSurvives, (), || {
                "the new etcd leader commits a write from the previous leader's log".to_owned()
            });
        }
        let weight = self.clients.request_weight(caller, started_at);
        self.etcd.record_write(now, self.requests.at(slot), weight, &self.model.parameters);
        self.on_write_committed(now, caller, op, started_at, cause, calendar);
    }

    /// Completes an etcd call for which the API server is still waiting. If a failure keeps the member from responding,
    /// the call waits, is retried or fails.
    fn on_etcd_response(&mut self, now: SimTime, slot: u32, is_precomputed: bool, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        if self.etcd.raft.generation(request.member) != request.member_life {
            // The member has failed since it received the request.
            self.etcd_failure_handler().fail_when_connection_closes(now, slot, calendar);
        } else if is_precomputed || self.etcd.can_respond(now, request, &self.zones) {
            self.complete_etcd_call(now, slot, calendar);
        } else if request.asks == WorkKind::Write {
            self.resolve_pending_write(now, slot, calendar);
        } else {
            self.etcd_failure_handler().retry_read_index(now, slot, calendar);
        }
    }

    /// Finishes a successful etcd call. If the call was the initial read of a DELETE, the request continues with its
    /// write.
    fn complete_etcd_call(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let weight = self.clients.request_weight(request.caller, request.begun);
        self.metrics.inner.record_etcd_responses(now, request.at_member, request.asks == WorkKind::Write, weight);
        let work = request.aim.work();
        if request.asks == work {
            return self.finish_request_on_server(now, slot, Outcome::Succeeded, calendar);
        }
        self.record_delete_read_in_sample(now, slot);
        self.requests.at_mut(slot).asks = work;
        self.send_to_etcd(now, slot, calendar);
    }
}

impl EtcdCluster {
    /// Whether a member fails a request that has `arrived`, and cannot go on until `ready`. The time that a read waits
    /// for a defragmentation does not count.
    #[inline]
    fn times_out(&self, request: &Request, arrived: SimTime, ready: SimTime, parameters: &EtcdParameters) -> bool {
        let since =
            if request.asks == WorkKind::Write { arrived } else { self.cpus.response_sent_at(request.member, arrived) };
        ready > since + request_timeout(parameters)
    }
}

/// Returns the random number source for a request's current attempt.
#[inline]
pub(super) fn rng_for_attempt(key: RunKey, request: &Request, stream: StreamId) -> Draw {
    key.draw(stream, request.entity, request.ordinal << 8 | u64::from(request.etcd_try))
}

/// Returns the event for a step of a request's current attempt. The event is ignored if a later attempt has started by
/// the time it fires.
#[inline]
pub(super) fn attempt_event(requests: &Requests, slot: u32, step: fn(u8) -> RequestStep) -> Event {
    Event::Request(requests.handle_of(slot), step(requests.at(slot).etcd_try))
}

/// Returns how long a member waits for a request to complete (etcd's `ReqTimeout`).
#[inline]
pub(super) fn request_timeout(parameters: &EtcdParameters) -> SimDuration {
    parameters.request_timeout + parameters.election_timeout * 2
}
