//! The table of requests in flight.
//!
//! A request has sides that end apart: its client waits for it, an API server has it in hand, or its cores though it is
//! cancelled, its write is on its way through etcd. Its place is free when all have ended.

use super::flow_control::Seat;
use crate::api_op::{ApiOp, Caller, Level, Outcome, Verb, Work};
use crate::cause::Cause;
use crate::engine::clients::connections::NONE;
use crate::ids::{ApiServerId, MemberId, RequestRef};
use sim_kernel::{SimDuration, SimTime};

/// How far a request is on its way between its client and an API server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Passage {
    /// It has not been sent, or not beyond the point at which its path is silent.
    Waits,
    /// It was sent.
    Sent,
    /// Its answer was sent.
    AnswerSent,
    /// Its answer has come no further than the point at which its path is silent.
    AnswerHeld,
    /// Its client has the answer, or waits no longer.
    Over,
}

/// Where a request stands on its API server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// Not sent yet, or its server has answered it or given it up.
    Outside,
    /// It is on its way there, or its server finds out who sent it.
    Arriving,
    /// It waits for seats, in this queue of this level.
    Queued(Level, u16),
    /// It has seats, and wants or has a core.
    OnCores(Seat),
    /// The same, but nobody wants its answer any more.
    Cancelled(Seat),
    /// It has seats, and waits for etcd.
    InEtcd(Seat),
}

/// How the call of an API server to a member of etcd stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberCall {
    /// Its answer is expected in time.
    UnderWay,
    /// The member will give it up when its request time-out is over.
    TimesOut,
    /// It stalls on a silent connection, since then.
    Stalled(SimTime),
}

/// What has become of the entry of a write in etcd's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Entry {
    /// There is none: a read, a write that no leader has taken yet, or one whose entry is lost.
    Absent,
    /// It is in a leader's log: it may be committed after everyone has given the request up.
    Proposed,
    /// It is committed, and the write has taken effect.
    Committed,
}

/// One request.
#[derive(Clone, Debug)]
pub struct Request {
    /// The life of this place in the table.
    pub generation: u32,
    /// Who sent it.
    pub caller: Caller,
    /// What it is for.
    pub aim: ApiOp,
    /// Entity of its random draws: its client.
    pub entity: u64,
    /// Ordinal of its random draws: which of its client's requests it is.
    pub ordinal: u64,
    /// When its client began it.
    pub begun: SimTime,
    /// When it reached the API server.
    pub arrived: SimTime,
    /// The connection that it is on.
    pub connection: u32,
    /// The next request on that connection.
    pub next: u32,
    /// The one before.
    pub previous: u32,
    /// How far it is on its way.
    pub passage: Passage,
    /// Where it stands on its server.
    pub standing: Standing,
    /// The API server, once sent.
    pub server: ApiServerId,
    /// That server's life when it was sent.
    pub server_life: u32,
    /// The etcd member that was asked last.
    pub member: MemberId,
    /// The member that led etcd when it was proposed or forwarded.
    pub leader: MemberId,
    /// That member's life when it was reached.
    pub member_life: u32,
    /// When it reached the member.
    pub at_member: SimTime,
    /// How the call to that member stands.
    pub call: MemberCall,
    /// When it is committed at the leader, or a quorum has confirmed it, as computed there.
    pub commit: SimTime,
    /// What it asks of etcd now: a DELETE begins with a consistent read of its object.
    pub asks: Work,
    /// Bytes of the object that it writes.
    pub body_bytes: u64,
    /// Bytes of its server's memory that it holds.
    pub memory: u64,
    /// What a 429 told its client to wait.
    pub retry_after: SimDuration,
    /// What has become of its entry in etcd's log.
    pub entry: Entry,
    /// Its entry: the term.
    pub term: u32,
    /// Its entry: the place in the log.
    pub index: u64,
    /// What of etcd's computed future had been cut when this was computed.
    pub breaks: u32,
    /// Which try to ask etcd is under way; it wraps.
    pub etcd_try: u8,
    /// How it ends, once the API server has answered.
    pub answer: Outcome,
    /// Why it was sent.
    pub cause: Cause,
    /// Why it is in trouble, if it is.
    pub trouble: Cause,
}

impl Request {
    /// Whether its client still waits.
    pub fn is_awaited(&self) -> bool {
        self.passage != Passage::Over
    }

    /// Whether an API server will answer it: it is on its way there, or the server works on it.
    pub fn is_in_hand(&self) -> bool {
        !matches!(self.standing, Standing::Outside | Standing::Cancelled(_))
    }

    /// Whatever is still under way in etcd of its tries so far does nothing any more.
    pub fn next_try(&mut self) {
        self.etcd_try = self.etcd_try.wrapping_add(1);
        self.call = MemberCall::UnderWay;
    }

    /// Whether nobody has anything to do with it any more.
    fn is_over(&self) -> bool {
        !self.is_awaited() && self.standing == Standing::Outside && self.entry != Entry::Proposed
    }
}

/// All requests in flight; places are used again.
#[derive(Clone, Debug, Default)]
pub struct Requests {
    table: Vec<Request>,
    free: Vec<u32>,
}

impl Requests {
    /// A new request, not yet on its connection's list.
    pub fn add(
        &mut self,
        caller: Caller,
        op: ApiOp,
        (entity, ordinal): (u64, u64),
        connection: u32,
        now: SimTime,
    ) -> u32 {
        let asks = if op.verb_kind() == Verb::Delete { Work::QuorumRead } else { op.work() };
        let fresh = |generation| Request {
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
            passage: Passage::Waits,
            standing: Standing::Outside,
            server: ApiServerId(0),
            server_life: 0,
            member: MemberId(0),
            leader: MemberId(0),
            member_life: 0,
            at_member: now,
            call: MemberCall::UnderWay,
            commit: now,
            asks,
            body_bytes: 0,
            memory: 0,
            retry_after: SimDuration::ZERO,
            entry: Entry::Absent,
            term: 0,
            index: 0,
            breaks: 0,
            etcd_try: 0,
            answer: Outcome::Succeeded,
            cause: None,
            trouble: None,
        };
        if let Some(slot) = self.free.pop() {
            let entry = &mut self.table[slot as usize];
            *entry = fresh(entry.generation);
            return slot;
        }
        self.table.push(fresh(0));
        self.table.len() as u32 - 1
    }

    /// Frees a place whose request has ended on all sides.
    pub fn free_if_over(&mut self, slot: u32) {
        let entry = &mut self.table[slot as usize];
        if entry.is_over() {
            entry.generation += 1;
            self.free.push(slot);
        }
    }

    /// The request at a place.
    pub fn at(&self, slot: u32) -> &Request {
        &self.table[slot as usize]
    }

    /// The request at a place.
    pub fn at_mut(&mut self, slot: u32) -> &mut Request {
        &mut self.table[slot as usize]
    }

    /// The name of the present life of a place, for events.
    pub fn life(&self, slot: u32) -> RequestRef {
        RequestRef { slot, generation: self.at(slot).generation }
    }

    /// Whether a life is still the present one.
    pub fn lives(&self, request: RequestRef) -> bool {
        self.at(request.slot).generation == request.generation
    }

    /// The requests whose clients still wait.
    pub(crate) fn awaited(&self) -> impl Iterator<Item = &Request> {
        self.table.iter().filter(|request| request.is_awaited())
    }

    /// Most requests that were in flight at a time.
    pub fn peak(&self) -> usize {
        self.table.len()
    }

    /// Requests in flight.
    pub fn in_flight(&self) -> usize {
        self.table.len() - self.free.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::NodeId;

    fn one_request() -> (Requests, RequestRef) {
        let mut requests = Requests::default();
        let node = NodeId(0);
        let slot = requests.add(Caller::Kubelet(node), ApiOp::RenewLease(node), (0, 1), 0, SimTime::ZERO);
        let life = requests.life(slot);
        (requests, life)
    }

    #[test]
    fn a_write_that_its_client_gave_up_keeps_its_place_until_its_entry_is_decided() {
        let (mut requests, life) = one_request();
        let request = requests.at_mut(life.slot);
        (request.passage, request.entry) = (Passage::Over, Entry::Proposed);
        requests.free_if_over(life.slot);
        assert!(requests.lives(life));
        requests.at_mut(life.slot).entry = Entry::Committed;
        requests.free_if_over(life.slot);
        assert!(!requests.lives(life));
    }

    #[test]
    fn a_request_is_in_hand_from_its_sending_until_its_server_has_done_with_it() {
        let (mut requests, life) = one_request();
        let request = requests.at_mut(life.slot);
        assert!(request.is_awaited() && !request.is_in_hand());
        request.standing = Standing::Arriving;
        assert!(request.is_in_hand());
        request.standing = Standing::Outside;
        assert!(!request.is_in_hand());
    }

    #[test]
    fn a_delete_reads_its_object_first() {
        let mut requests = Requests::default();
        let node = NodeId(0);
        let slot = requests.add(Caller::Kubelet(node), ApiOp::DeleteNode(node), (0, 1), 0, SimTime::ZERO);
        assert_eq!((requests.at(slot).asks, ApiOp::DeleteNode(node).work()), (Work::QuorumRead, Work::Write));
    }
}
