//! In-flight messages between members, and the timers that a member sets for itself.

use super::log::{Index, Log, Term};
use super::{Effect, Ground, Raft, Turn};
use crate::ids::MemberId;
use sim_kernel::SimTime;

/// The payload of a message.
#[derive(Clone, Debug)]
pub(super) enum Content {
    /// The entries after `previous`, with the leader's commit index (`MsgApp`).
    Append { term: Term, previous: Index, entries: Log, commit: Index },
    /// The follower has persisted the leader's log up to `matched`.
    Appended { term: Term, matched: Index },
    /// The follower rejects an append because it lacks the preceding entry.
    Missing { term: Term },
    /// A vote or pre-vote request.
    AskVote { term: Term, last_term: Term, last: Index, pre: bool },
    /// A response to a vote or pre-vote request.
    Vote { term: Term, granted: bool, pre: bool },
    /// The sender has a higher term than the receiver.
    NewerTerm { term: Term },
    /// An explicit heartbeat.
    Heartbeat { term: Term },
    /// A response to an explicit heartbeat.
    HeartbeatHeard { term: Term },
    /// Timer: the leader's next tick, at which it probes a follower.
    TurnTo { follower: MemberId, term: Term },
    /// Timer: the candidate's term and vote are durable.
    VoteSaved { term: Term },
    /// An obsolete message, ignored because the leader has restarted replication.
    Superseded,
    /// Timer: an fsync has completed, so the enclosed message can be sent.
    Send { to: MemberId, content: Box<Content> },
}

#[derive(Clone, Debug)]
struct Message {
    from: MemberId,
    to: MemberId,
    receiver_life: u32,
    link: u32,
    content: Content,
}

/// The in-flight messages, in reusable slots.
#[derive(Clone, Debug, Default)]
pub(super) struct Messages {
    places: Vec<Option<Message>>,
    free: Vec<u32>,
}

impl Messages {
    fn add(&mut self, message: Message) -> u32 {
        match self.free.pop() {
            Some(slot) => {
                self.places[slot as usize] = Some(message);
                slot
            }
            None => {
                self.places.push(Some(message));
                self.places.len() as u32 - 1
            }
        }
    }

    /// Discards the in-flight appends and responses between a leader and a follower. The leader is restarting
    /// replication on the same connection, and they must not arrive after the precomputed ones.
    pub(super) fn supersede(&mut self, leader: MemberId, follower: MemberId) {
        for message in self.places.iter_mut().flatten() {
            let is_superseded = match &message.content {
                Content::Append { .. } => (message.from, message.to) == (leader, follower),
                Content::Appended { .. } | Content::Missing { .. } => (message.from, message.to) == (follower, leader),
                Content::Send { to, content } => {
                    (message.to, *to) == (follower, leader) && matches!(**content, Content::Appended { .. })
                }
                _ => false,
            };
            if is_superseded {
                message.content = Content::Superseded;
            }
        }
    }

    fn take(&mut self, slot: u32) -> Message {
        self.free.push(slot);
        self.places[slot as usize].take().expect("a message is delivered once")
    }
}

impl Raft {
    /// Sends a message. It is dropped if the members are disconnected.
    pub(super) fn send<G: Ground>(
        &mut self,
        context: &mut Turn<'_, G>,
        from: MemberId,
        to: MemberId,
        content: Content,
    ) {
        let is_beat = matches!(content, Content::Heartbeat { .. } | Content::HeartbeatHeard { .. });
        let environment = context.ground;
        let delay =
            if is_beat { environment.delay(from, to) } else { environment.way(from, to, context.now.as_nanos()) };
        let at = context.now + delay;
        self.send_to_arrive(context, from, to, at, content);
    }

    /// Sends a message that arrives at `at`.
    pub(super) fn send_to_arrive<G: Ground>(
        &mut self,
        context: &mut Turn<'_, G>,
        from: MemberId,
        to: MemberId,
        at: SimTime,
        content: Content,
    ) {
        if !self.at(to).up || !self.is_linked(from, to) {
            return;
        }
        let link = self.links[from.index() * self.members.len() + to.index()].generation;
        let message = Message { from, to, receiver_life: self.at(to).lives, link, content };
        context.effects.push(Effect::Message(at, self.messages.add(message)));
    }

    /// Sets a timer for a member. A crash cancels it.
    pub(super) fn set_itself<G: Ground>(
        &mut self,
        context: &mut Turn<'_, G>,
        member: MemberId,
        at: SimTime,
        content: Content,
    ) {
        self.send_to_arrive(context, member, member, at, content);
    }

    /// Delivers a message, unless its receiver crashed or the link was partitioned in the meantime.
    pub fn deliver<G: Ground>(&mut self, context: &mut Turn<'_, G>, slot: u32) {
        let Message { from, to, receiver_life, link, content } = self.messages.take(slot);
        let now = self.links[from.index() * self.members.len() + to.index()];
        if !self.at(to).up || self.at(to).lives != receiver_life || !now.up || now.generation != link {
            return;
        }
        match content {
            Content::Append { term, previous, entries, commit } => {
                self.append_arrives(context, from, to, (term, previous, commit), &entries);
            }
            Content::Appended { term, matched } => self.appended(context, to, from, term, matched),
            Content::Missing { term } => self.missing(context, to, from, term),
            Content::AskVote { term, last_term, last, pre } => {
                self.asked_for_vote(context, to, from, (term, pre), (last_term, last));
            }
            Content::Vote { term, granted, pre } => self.vote_arrives(context, to, from, (term, pre), granted),
            Content::NewerTerm { term } => self.hears_of_term(context, to, term),
            Content::Heartbeat { term } => self.heartbeat_arrives(context, to, from, term),
            Content::HeartbeatHeard { term } => self.heartbeat_answered(context, to, from, term),
            Content::Superseded => {}
            Content::TurnTo { follower, term } => self.turn_to(context, to, follower, term),
            Content::VoteSaved { term } => self.vote_saved(context, to, term),
            Content::Send { to: receiver, content } => self.send(context, to, receiver, *content),
        }
    }
}
