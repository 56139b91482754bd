//! Raft messages in flight between etcd members. A timer is a message that a member sends to itself.

use super::log::{Index, Log, Term};
use super::{Effect, Raft, RaftContext, RaftEnvironment};
use crate::ids::MemberId;
use sim_kernel::SimTime;

/// The payload of a message.
#[derive(Clone, Debug)]
pub(super) enum Payload {
    /// The leader's entries after the index `previous`, with its commit index (`MsgApp`).
    Append { term: Term, previous: Index, entries: Log, commit: Index },
    /// The follower has persisted the leader's log up to `matched`.
    AppendAccepted { term: Term, matched: Index },
    /// The follower rejects an append because it lacks the preceding entry.
    AppendRejected { term: Term },
    /// A vote or pre-vote request.
    RequestVote(VoteRequest),
    /// A response to a vote or pre-vote request.
    VoteResponse { term: Term, granted: bool, is_pre_vote: bool },
    /// The sender has a higher term than the receiver.
    NewerTerm { term: Term },
    /// A heartbeat. Used only if heartbeats are simulated as messages.
    Heartbeat { term: Term },
    /// A response to a heartbeat.
    HeartbeatResponse { term: Term },
    /// Timer: the leader's next tick has come. The leader sends an append to find out how much of the log `follower`
    /// has.
    SendProbe { follower: MemberId, term: Term },
    /// Timer: the candidate has persisted its term and vote.
    VotePersisted { term: Term },
    /// The placeholder for a message that was discarded because the leader restarted replication. The receiver ignores
    /// it.
    Discarded,
    /// Timer: an fsync has completed, so the enclosed message can be sent.
    SendAfterFsync { to: MemberId, content: Box<Payload> },
}

/// `MsgVote` or `MsgPreVote`. `last_term` and `last_index` describe the end of the candidate's log.
#[derive(Clone, Copy, Debug)]
pub(super) struct VoteRequest {
    pub term: Term,
    pub last_term: Term,
    pub last_index: Index,
    pub is_pre_vote: bool,
}

#[derive(Clone, Debug)]
struct Message {
    from: MemberId,
    to: MemberId,
    receiver_generation: u32,
    /// The generation of the link between the two members when the message was sent.
    link_generation: u32,
    payload: Payload,
}

/// The in-flight messages. A message's ID is its index in `slots`, and the index is reused after delivery.
#[derive(Clone, Debug, Default)]
pub(super) struct InFlightMessages {
    slots: Vec<Option<Message>>,
    free_slots: Vec<u32>,
}

impl InFlightMessages {
    fn add(&mut self, message: Message) -> u32 {
        match self.free_slots.pop() {
            Some(slot) => {
                self.slots[slot as usize] = Some(message);
                slot
            }
            None => {
                self.slots.push(Some(message));
                self.slots.len() as u32 - 1
            }
        }
    }

    /// Discards the in-flight appends and their responses between a leader and a follower. Called when the leader
    /// restarts replication. Otherwise an old append could arrive after a new append, whose arrival time is
    /// precomputed. Real appends cannot be reordered, because they share one TCP connection.
    pub(super) fn discard_appends_between(&mut self, leader: MemberId, follower: MemberId) {
        for message in self.slots.iter_mut().flatten() {
            let is_superseded = match &message.payload {
                Payload::Append { .. } => (message.from, message.to) == (leader, follower),
                Payload::AppendAccepted { .. } | Payload::AppendRejected { .. } => {
                    (message.from, message.to) == (follower, leader)
                }
                Payload::SendAfterFsync { to, content: payload } => {
                    (message.to, *to) == (follower, leader) && matches!(**payload, Payload::AppendAccepted { .. })
                }
                _ => false,
            };
            if is_superseded {
                message.payload = Payload::Discarded;
            }
        }
    }

    fn take(&mut self, slot: u32) -> Message {
        self.free_slots.push(slot);
        self.slots[slot as usize].take().expect("a message is delivered once")
    }
}

impl Raft {
    /// Sends a message. It is dropped if the members are disconnected.
    pub(super) fn send<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        from: MemberId,
        to: MemberId,
        payload: Payload,
    ) {
        let is_heartbeat = matches!(payload, Payload::Heartbeat { .. } | Payload::HeartbeatResponse { .. });
        let environment = context.ground;
        let delay =
            if is_heartbeat { environment.delay(from, to) } else { environment.way(from, to, context.now.as_nanos()) };
        let at = context.now + delay;
        self.send_with_arrival_time(context, from, to, at, payload);
    }

    /// Sends a message that arrives at `at`.
    pub(super) fn send_with_arrival_time<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        from: MemberId,
        to: MemberId,
        at: SimTime,
        payload: Payload,
    ) {
        if !self.member(to).is_up || !self.are_connected(from, to) {
            return;
        }
        let link_generation = self.link(from, to).generation;
        let message = Message { from, to, receiver_generation: self.member(to).generation, link_generation, payload };
        context.effects.push(Effect::Message(at, self.messages.add(message)));
    }

    /// Sets a timer for a member. The timer is cancelled if the member crashes.
    pub(super) fn set_timer<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        member: MemberId,
        at: SimTime,
        payload: Payload,
    ) {
        self.send_with_arrival_time(context, member, member, at, payload);
    }

    /// Delivers a message, unless its receiver crashed or the link was partitioned in the meantime.
    pub(in crate::engine::etcd) fn deliver<G: RaftEnvironment>(&mut self, context: &mut RaftContext<'_, G>, slot: u32) {
        let Message { from, to, receiver_generation, link_generation, payload } = self.messages.take(slot);
        let current_link = self.link(from, to);
        if !self.member(to).is_up
            || self.member(to).generation != receiver_generation
            || !current_link.is_connected
            || current_link.generation != link_generation
        {
            return;
        }
        match payload {
            Payload::Append { term, previous, entries, commit } => {
                self.on_append(context, from, to, (term, previous, commit), &entries);
            }
            Payload::AppendAccepted { term, matched } => self.on_append_accepted(context, to, from, term, matched),
            Payload::AppendRejected { term } => self.on_append_rejected(context, to, from, term),
            Payload::RequestVote(request) => self.on_vote_request(context, to, from, request),
            Payload::VoteResponse { term, granted, is_pre_vote } => {
                self.on_vote_response(context, to, from, term, is_pre_vote, granted)
            }
            Payload::NewerTerm { term } => self.observe_term(context, to, term),
            Payload::Heartbeat { term } => self.on_heartbeat(context, to, from, term),
            Payload::HeartbeatResponse { term } => self.on_heartbeat_response(context, to, from, term),
            Payload::Discarded => {}
            Payload::SendProbe { follower, term } => self.probe_if_needed(context, to, follower, term),
            Payload::VotePersisted { term } => self.on_vote_persisted(context, to, term),
            Payload::SendAfterFsync { to: receiver, content: payload } => self.send(context, to, receiver, *payload),
        }
    }
}
