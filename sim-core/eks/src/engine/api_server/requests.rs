//! The table of requests in flight.
//!
//! Up to three parties are involved in a request, and each finishes independently. The client waits for a response. The
//! API server processes the request, and may continue after a cancellation. etcd commits the write.
//!
//! A request is identified by its index in the table, which is called its slot. The slot is freed when all three
//! parties have finished.

use super::flow_control::Seat;
use crate::api_op::{ApiOp, Caller, Level, Outcome, Verb, WorkKind};
use crate::cause::Cause;
use crate::engine::clients::connections::{Connections, NONE};
use crate::engine::etcd::state::EtcdCluster;
use crate::engine::event::Event;
use crate::engine::event::steps::RequestStep;
use crate::ids::{ApiServerId, MemberId, RequestRef};
use crate::parameters::Parameters;
use sim_kernel::{Draw, RunKey, SimDuration, SimTime, StreamId};

const GOAWAY_STREAM: StreamId = StreamId::new("request/goaway");

/// The progress of a request between its client and the API server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientPhase {
    /// The request has not been sent yet, or is stuck on a network path that drops all packets.
    Waits,
    /// The client has sent the request.
    Sent,
    /// The API server has sent the response.
    AnswerSent,
    /// The response is stuck on an unresponsive network path.
    AnswerHeld,
    /// The client has the response, or has stopped waiting.
    Over,
}

/// The progress of a request within its API server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServerPhase {
    /// Not on an API server: the request has not been sent yet, or the server has responded to it or dropped it.
    Outside,
    /// In flight to the API server, or being authenticated.
    Arriving,
    /// Waiting for API Priority and Fairness seats. The values are the priority level and the index of the queue.
    Queued(Level, u16),
    /// Running on a CPU core or waiting for one. The request holds its API Priority and Fairness seats.
    OnCores(Seat),
    /// Like `OnCores`, but the request was canceled, so no response is needed.
    Cancelled(Seat),
    /// Waiting for etcd. The request still holds its API Priority and Fairness seats.
    InEtcd(Seat),
}

/// The state of an API server's call to an etcd member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberCall {
    /// The call is in flight, and the member is expected to respond before the timeout.
    UnderWay,
    /// The member will fail the call when its request timeout expires.
    TimesOut,
    /// The call hangs on an unresponsive connection. The value is the time at which it began to hang.
    Stalled(SimTime),
}

/// The state of a write's entry in etcd's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogEntryState {
    /// No entry exists: the request is a read, no leader has accepted it yet, or its entry was lost.
    Absent,
    /// The entry is in a leader's log. It may still be committed after the request has timed out.
    Proposed,
    /// The entry is committed, and the write has taken effect.
    Committed,
}

/// An API request in flight.
#[derive(Clone, Debug)]
pub struct Request {
    /// The number of times that this table entry has been reused. An event that carries an older value belongs to an
    /// earlier request, and is ignored.
    pub generation: u32,
    /// The client that sent the request.
    pub caller: Caller,
    /// The API operation.
    pub aim: ApiOp,
    /// The number that identifies the request's client. It is part of the seed of the request's random numbers.
    pub entity: u64,
    /// The request's sequence number within its client. It is part of the seed of the request's random numbers.
    pub ordinal: u64,
    /// When the client started the request.
    pub begun: SimTime,
    /// When the request reached the API server.
    pub arrived: SimTime,
    /// The index of the request's connection in the connection table.
    pub connection: u32,
    /// The table index of the next request on the same connection.
    pub next: u32,
    /// The table index of the previous request on the same connection.
    pub previous: u32,
    /// The progress of the request between the client and the API server.
    pub passage: ClientPhase,
    /// The progress of the request within the API server.
    pub standing: ServerPhase,
    /// The API server that the request was sent to. Valid only once it has been sent.
    pub server: ApiServerId,
    /// The generation of the API server process when the request was sent. The generation changes if the process stops.
    pub server_life: u32,
    /// The etcd member that was called last.
    pub member: MemberId,
    /// The etcd member that was the leader when the request was proposed or forwarded.
    pub leader: MemberId,
    /// The generation of the etcd member's process when the request reached the member. A restart changes the
    /// generation.
    pub member_life: u32,
    /// When the request reached the etcd member.
    pub at_member: SimTime,
    /// The state of the call to the etcd member.
    pub call: MemberCall,
    /// The predicted time at which the etcd leader commits the write, or at which a quorum confirms the read.
    pub commit: SimTime,
    /// The kind of etcd operation that the request currently needs. For example, a DELETE first needs a consistent read
    /// of its object, and then a write.
    pub asks: WorkKind,
    /// The size of the written object in bytes.
    pub body_bytes: u64,
    /// The API server memory that the request holds, in bytes.
    pub memory: u64,
    /// The `Retry-After` value of a 429 response.
    pub retry_after: SimDuration,
    /// The state of the request's entry in etcd's log.
    pub entry: LogEntryState,
    /// The Raft term of the request's entry in etcd's log.
    pub term: u32,
    /// The index of the request's entry in etcd's log.
    pub index: u64,
    /// The Raft model's invalidation count at the time when `commit` was predicted. The count increases whenever
    /// predicted commit times become invalid, so a higher current count means that `commit` may be outdated.
    pub breaks: u32,
    /// The number of the current attempt to call etcd. It wraps around.
    pub etcd_try: u8,
    /// The outcome, once the API server has responded.
    pub answer: Outcome,
    /// The timeline event that caused the request.
    pub cause: Cause,
    /// The timeline event that delays or fails the request, if any.
    pub trouble: Cause,
}

impl Request {
    /// Whether the client is still waiting for a response.
    pub fn is_awaited(&self) -> bool {
        self.passage != ClientPhase::Over
    }

    /// Whether the API server has yet to respond. This is true while the request travels to the server or is processed.
    pub fn is_pending_on_server(&self) -> bool {
        !matches!(self.standing, ServerPhase::Outside | ServerPhase::Cancelled(_))
    }

    /// Starts a new attempt to call etcd. Events that were scheduled for earlier attempts become stale.
    pub fn start_etcd_attempt(&mut self) {
        self.etcd_try = self.etcd_try.wrapping_add(1);
        self.call = MemberCall::UnderWay;
    }

    /// Whether the client, the API server and etcd are all done with the request.
    fn is_finished(&self) -> bool {
        !self.is_awaited() && self.standing == ServerPhase::Outside && self.entry != LogEntryState::Proposed
    }
}

/// The table of all requests in flight. A request's index in the table is its slot, which is reused after the request
/// ends.
#[derive(Clone, Debug, Default)]
pub struct Requests {
    table: Vec<Request>,
    free_slots: Vec<u32>,
}

impl Requests {
    /// Adds a request and returns its index in the table. The caller must also add the request to its connection's
    /// list.
    pub fn add(
        &mut self,
        caller: Caller,
        op: ApiOp,
        (entity, ordinal): (u64, u64),
        connection: u32,
        now: SimTime,
    ) -> u32 {
        let first_etcd_operation = if op.verb_kind() == Verb::Delete { WorkKind::QuorumRead } else { op.work() };
        let new_request = |generation| Request {
            generation,
            caller,
            aim: op,
            entity,
            ordinal,
            begun: now,
            arrived: now,
            connection,
            next: NONE,
            previous: NONE,
            passage: ClientPhase::Waits,
            standing: ServerPhase::Outside,
            server: ApiServerId(0),
            server_life: 0,
            member: MemberId(0),
            leader: MemberId(0),
            member_life: 0,
            at_member: now,
            call: MemberCall::UnderWay,
            commit: now,
            asks: first_etcd_operation,
            body_bytes: 0,
            memory: 0,
            retry_after: SimDuration::ZERO,
            entry: LogEntryState::Absent,
            term: 0,
            index: 0,
            breaks: 0,
            etcd_try: 0,
            answer: Outcome::Succeeded,
            cause: None,
            trouble: None,
        };
        if let Some(slot) = self.free_slots.pop() {
            let entry = &mut self.table[slot as usize];
            *entry = new_request(entry.generation);
            return slot;
        }
        self.table.push(new_request(0));
        self.table.len() as u32 - 1
    }

    /// Frees the table entry at index `slot` if the client, the API server and etcd are all done with the request.
    pub fn free_if_over(&mut self, slot: u32) {
        let entry = &mut self.table[slot as usize];
        if entry.is_finished() {
            entry.generation += 1;
            self.free_slots.push(slot);
        }
    }

    /// Returns the request at index `slot`.
    pub fn at(&self, slot: u32) -> &Request {
        &self.table[slot as usize]
    }

    /// Returns the request at index `slot`, mutably.
    pub fn at_mut(&mut self, slot: u32) -> &mut Request {
        &mut self.table[slot as usize]
    }

    /// Returns a handle to the request at index `slot`. Events carry this handle, so that their handlers can detect
    /// that another request has reused the index.
    pub fn handle_of(&self, slot: u32) -> RequestRef {
        RequestRef { slot, generation: self.at(slot).generation }
    }

    /// Whether the request that a handle refers to still exists.
    pub fn is_current(&self, request: RequestRef) -> bool {
        self.at(request.slot).generation == request.generation
    }

    /// Returns the requests whose clients are still waiting.
    pub(crate) fn awaiting_response(&self) -> impl Iterator<Item = &Request> {
        self.table.iter().filter(|request| request.is_awaited())
    }

    /// Returns the peak number of requests in flight.
    pub fn peak(&self) -> usize {
        self.table.len()
    }

    /// Returns a random number generator that is seeded by the request and by `stream`, which names the purpose of the
    /// numbers.
    #[inline]
    pub(crate) fn rng_for_request(&self, key: RunKey, slot: u32, stream: StreamId) -> Draw {
        let request = self.at(slot);
        key.draw(stream, request.entity, request.ordinal)
    }

    /// Returns the simulation event that runs `step` for the request at index `slot`.
    #[inline]
    pub(crate) fn event_for_step(&self, slot: u32, step: RequestStep) -> Event {
        Event::Request(self.handle_of(slot), step)
    }

    /// Whether the API server sends a GOAWAY with its response.
    pub(super) fn should_send_goaway(&self, parameters: &Parameters, key: RunKey, slot: u32) -> bool {
        let chance = parameters.connection.goaway_chance;
        chance > 0.0 && self.rng_for_request(key, slot, GOAWAY_STREAM).chance(chance)
    }

    /// Appends a request to its connection's linked list of requests.
    #[inline]
    pub(super) fn attach_to_connection(&mut self, connections: &mut Connections, slot: u32, connection: u32) {
        *connections.streams_mut(connection) += 1;
        let entry = connections.at_mut(connection);
        let previous_last = std::mem::replace(&mut entry.last, slot);
        if previous_last == NONE {
            entry.first = slot;
        } else {
            self.at_mut(previous_last).next = slot;
        }
        self.at_mut(slot).previous = previous_last;
    }

    /// Removes a request from its connection's linked list of requests.
    #[inline]
    pub(super) fn detach_from_connection(&mut self, connections: &mut Connections, slot: u32) {
        let request = self.at(slot);
        let (connection, previous, next) = (request.connection, request.previous, request.next);
        *connections.streams_mut(connection) -= 1;
        match previous {
            NONE => connections.at_mut(connection).first = next,
            before => self.at_mut(before).next = next,
        }
        match next {
            NONE => connections.at_mut(connection).last = previous,
            after => self.at_mut(after).previous = previous,
        }
    }

    /// Moves a request that has not been sent to another connection.
    pub(crate) fn move_to_connection(&mut self, connections: &mut Connections, slot: u32, connection: u32) {
        self.detach_from_connection(connections, slot);
        let request = self.at_mut(slot);
        request.connection = connection;
        request.next = NONE;
        self.attach_to_connection(connections, slot, connection);
    }

    /// Returns the table indices of the requests on a connection, oldest first.
    pub(crate) fn indices_on_connection(&self, connections: &Connections, connection: u32) -> Vec<u32> {
        let mut slots = Vec::new();
        let mut slot = connections.at(connection).first;
        while slot != NONE {
            slots.push(slot);
            slot = self.at(slot).next;
        }
        slots
    }

    /// Marks a response as stuck on a network path that drops all packets. TCP retransmits the response until the path
    /// recovers or the connection closes.
    pub(super) fn mark_response_stuck(&mut self, connections: &mut Connections, now: SimTime, slot: u32) {
        let request = self.at_mut(slot);
        request.passage = ClientPhase::AnswerHeld;
        connections.at_mut(request.connection).unheard.get_or_insert(now);
    }

    /// Removes a request from its API server without sending a response.
    pub(crate) fn drop_from_server(&mut self, slot: u32) {
        self.at_mut(slot).standing = ServerPhase::Outside;
        self.free_if_over(slot);
    }

    /// Removes the `dropped` requests from their API server without sending responses. Skips requests that no longer
    /// exist.
    pub(crate) fn drop_all_from_server(&mut self, dropped: Vec<RequestRef>) {
        for request in dropped {
            if self.is_current(request) {
                self.drop_from_server(request.slot);
            }
        }
    }
}

/// Whether the API client metrics count this caller's requests. The metrics exclude the node autoscalers. They also
/// exclude the clients that a fault starts in order to fill etcd with writes.
#[inline]
pub(crate) fn is_counted_in_client_metrics(etcd: &EtcdCluster, caller: Caller) -> bool {
    !etcd.is_runaway_client(caller) && caller.as_autoscaler_lease_client().is_none()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::NodeId;

    fn table_with_one_request() -> (Requests, RequestRef) {
        let mut requests = Requests::default();
        let node = NodeId(0);
        let slot = requests.add(Caller::Kubelet(node), ApiOp::RenewLease(node), (0, 1), 0, SimTime::ZERO);
        let reference = requests.handle_of(slot);
        (requests, reference)
    }

    #[test]
    fn abandoned_write_stays_in_the_table_until_its_log_entry_is_committed() {
        let (mut requests, reference) = table_with_one_request();
        let request = requests.at_mut(reference.slot);
        (request.passage, request.entry) = (ClientPhase::Over, LogEntryState::Proposed);
        requests.free_if_over(reference.slot);
        assert!(requests.is_current(reference));
        requests.at_mut(reference.slot).entry = LogEntryState::Committed;
        requests.free_if_over(reference.slot);
        assert!(!requests.is_current(reference));
    }

    #[test]
    fn server_owes_a_response_only_while_the_request_is_arriving_or_in_progress() {
        let (mut requests, reference) = table_with_one_request();
        let request = requests.at_mut(reference.slot);
        assert!(request.is_awaited() && !request.is_pending_on_server());
        request.standing = ServerPhase::Arriving;
        assert!(request.is_pending_on_server());
        request.standing = ServerPhase::Outside;
        assert!(!request.is_pending_on_server());
    }

    #[test]
    fn delete_reads_its_object_first() {
        let mut requests = Requests::default();
        let node = NodeId(0);
        let slot = requests.add(Caller::Kubelet(node), ApiOp::DeleteNode(node), (0, 1), 0, SimTime::ZERO);
        assert_eq!((requests.at(slot).asks, ApiOp::DeleteNode(node).work()), (WorkKind::QuorumRead, WorkKind::Write));
    }
}
