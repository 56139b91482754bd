//! The Raft cluster, with one member per control plane zone, and the requests that wait for it.
//!
//! `raft.rs` has the consensus algorithm. This file adds queues for the requests that wait for a leader, or for their
//! log entry to be committed. It also tracks the periods without a leader. etcd leases are not modelled.

use super::raft::Raft;
pub use super::raft::{EntryStatus, Index, MemberChange, MemberRole, Proposal, RaftContext, RaftEnvironment, Term};
use crate::cause::Cause;
use crate::engine::event::steps::EtcdStep;
use crate::ids::{MemberId, RequestRef};
use crate::parameters::EtcdParameters;
use crate::plan::ZoneId;
use sim_kernel::{RunKey, SimDuration, SimTime};

/// The phase of a member's replacement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberReplacement {
    /// A new instance is launching and will reattach the old member's volume.
    InPlace,
    /// An empty instance is launching in this zone, and the old member will be removed.
    Elsewhere(ZoneId),
    /// The new member is a learner and will be promoted once it has caught up.
    Learns,
}

/// The etcd members, their leader and the requests that wait for consensus.
#[derive(Clone, Debug)]
pub struct RaftCluster {
    raft: Raft,
    down_since_by_member: Vec<Option<(SimTime, Cause)>>,
    /// For each member, the requests that wait there until the member knows a leader.
    requests_awaiting_leader: Vec<Vec<RequestRef>>,
    /// The writes whose outcome is still unknown to the member that received them from the API server.
    pending_writes: Vec<RequestRef>,
    stalled_forwarded_writes: Vec<StalledWrite>,
    /// The time at which the cluster lost its leader or quorum, and the cause. `None` while a leader has a quorum.
    leaderless_since: Option<(SimTime, Cause)>,
    /// The last leader that had a quorum.
    last_leader: MemberId,
}

/// A write that a follower has forwarded to the leader, and that a network partition is holding up.
#[derive(Clone, Copy, Debug)]
struct StalledWrite {
    follower: MemberId,
    leader: MemberId,
    request: RequestRef,
}

impl StalledWrite {
    fn is_between(&self, a: MemberId, b: MemberId) -> bool {
        (self.follower, self.leader) == (a, b) || (self.follower, self.leader) == (b, a)
    }
}

/// A change of leadership.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeadershipChange {
    /// No leader has a quorum any more.
    Vacated,
    /// A leader has a quorum again after a period without one.
    Taken {
        /// The leader that has the quorum.
        by: MemberId,
        /// Whether the previous leader regained its quorum without an election.
        again: bool,
        /// The start of the period without a leader.
        since: SimTime,
        /// The cause of the period without a leader.
        cause: Cause,
    },
}

impl RaftCluster {
    /// Creates a healthy cluster of `members` members, led by `leader`.
    pub fn new(
        members: u8,
        leader: MemberId,
        parameters: &EtcdParameters,
        explicit_heartbeats: bool,
        key: RunKey,
    ) -> Self {
        RaftCluster {
            raft: Raft::new(members, leader, parameters, explicit_heartbeats, key),
            down_since_by_member: vec![None; members.into()],
            requests_awaiting_leader: vec![Vec::new(); members.into()],
            pending_writes: Vec::new(),
            stalled_forwarded_writes: Vec::new(),
            leaderless_since: None,
            last_leader: leader,
        }
    }

    /// Returns the running leader. If several members claim to lead, returns the one with the highest term.
    pub(crate) fn leader(&self) -> Option<MemberId> {
        self.raft.leader()
    }

    /// Returns the time at which the cluster lost its leader or quorum, and the cause. Returns `None` while a leader
    /// has a quorum.
    pub(crate) fn vacant_since(&self) -> Option<(SimTime, Cause)> {
        self.leaderless_since
    }

    /// Returns whether a majority of the voters are running and connected, whether or not they have a leader.
    pub(crate) fn has_connected_majority(&self) -> bool {
        self.raft.has_connected_majority()
    }

    /// Returns the time at which a member became leader, or [`SimTime::MAX`] if it is not a leader.
    pub(crate) fn leads_since(&self, member: MemberId) -> SimTime {
        self.raft.leader_since(member)
    }

    /// Returns the IDs of all members.
    pub(crate) fn ids(&self) -> impl Iterator<Item = MemberId> + use<> {
        self.raft.member_ids()
    }

    /// Returns whether a member is running.
    pub(crate) fn is_up(&self, member: MemberId) -> bool {
        self.raft.is_up(member)
    }

    /// Returns whether a member accepts client requests. It does so if it is running and is not a learner.
    pub(crate) fn serves(&self, member: MemberId) -> bool {
        self.raft.is_up(member) && self.raft.is_voter(member)
    }

    /// Returns whether a member is a voter. A new member is a learner until it has caught up.
    pub(crate) fn is_voter(&self, member: MemberId) -> bool {
        self.raft.is_voter(member)
    }

    /// Returns the number of voters and the quorum size.
    pub(crate) fn voters(&self) -> (usize, usize) {
        (self.raft.voter_count(), self.raft.quorum())
    }

    /// Proposes a membership change and returns its expected commit time. Returns `None` if no leader has a quorum or
    /// another change is pending.
    pub(crate) fn propose_change<G: RaftEnvironment>(
        &mut self,
        now: SimTime,
        change: MemberChange,
        environment: &G,
    ) -> Option<SimTime> {
        let leader = self.raft.leader_with_quorum()?;
        self.raft.propose_change(now, leader, change, environment)?.commit
    }

    /// Returns the pending membership change and the status of its Raft log entry.
    pub(crate) fn poll_pending_change(&mut self, now: SimTime) -> Option<(MemberChange, EntryStatus)> {
        self.raft.poll_pending_change(now)
    }

    /// Applies the pending membership change if its log entry is committed. Discards the change if the entry is lost.
    pub(crate) fn settle_change<G: RaftEnvironment>(&mut self, context: &mut RaftContext<'_, G>) {
        self.raft.resolve_pending_change(context);
    }

    /// Returns whether a learner has at least `fraction` (0 to 1) of the leader's log.
    pub(crate) fn has_caught_up(&self, now: SimTime, learner: MemberId, fraction: f64) -> bool {
        self.raft.has_caught_up(now, learner, fraction)
    }

    /// Returns the time and cause of a member's failure, if it is down.
    pub(crate) fn down_since(&self, member: MemberId) -> Option<(SimTime, Cause)> {
        self.down_since_by_member[member.index()]
    }

    /// Returns the timeline event that explains why a member is down, if it is.
    pub(super) fn crash_cause(&self, member: MemberId) -> Cause {
        self.down_since(member).and_then(|(_, cause)| cause)
    }

    /// Returns a counter that increases each time a member crashes. Comparing two values shows whether the member has
    /// crashed in between.
    pub(crate) fn generation(&self, member: MemberId) -> u32 {
        self.raft.generation(member)
    }

    /// Returns a member's current term.
    pub(crate) fn term(&self, member: MemberId) -> Term {
        self.raft.term(member)
    }

    /// Returns a member's role: down, leader, follower of a known leader, or without a leader. The role determines how
    /// the member handles a new request.
    pub(crate) fn role(&self, member: MemberId) -> MemberRole {
        self.raft.role_of(member)
    }

    /// Returns whether two members are connected.
    pub(crate) fn is_linked(&self, a: MemberId, b: MemberId) -> bool {
        self.raft.are_connected(a, b)
    }

    /// Returns the time at which a network partition disconnected two members.
    pub(crate) fn cut_since(&self, a: MemberId, b: MemberId) -> SimTime {
        self.raft.partitioned_since(a, b)
    }

    /// Returns the earliest time at or after `at` at which a member can send a message. A member cannot send while its
    /// Raft loop blocks on an fsync.
    pub(crate) fn earliest_send_time(&self, member: MemberId, at: SimTime) -> SimTime {
        self.raft.next_send_time(member, at)
    }

    /// Queues a write that a follower has forwarded to the leader across a network partition. Returns `true` if no
    /// other write is queued between these two members.
    pub(crate) fn stall_forwarded_write(&mut self, from: MemberId, to: MemberId, request: RequestRef) -> bool {
        let is_first = !self.stalled_forwarded_writes.iter().any(|write| write.is_between(from, to));
        self.stalled_forwarded_writes.push(StalledWrite { follower: from, leader: to, request });
        is_first
    }

    /// Removes and returns the writes that [`RaftCluster::stall_forwarded_write`] has queued between two members.
    pub(crate) fn take_stalled_writes(&mut self, a: MemberId, b: MemberId) -> Vec<RequestRef> {
        let queued = self.stalled_forwarded_writes.extract_if(.., |write| write.is_between(a, b));
        queued.map(|write| write.request).collect()
    }

    /// Returns the number of failures and other state changes that may have altered the outcome of requests in
    /// progress. A request's completion time is computed in advance, and stays valid as long as this number is
    /// unchanged.
    pub(crate) fn invalidation_count(&self) -> u32 {
        self.raft.invalidation_count()
    }

    /// Returns whether a leader has a quorum, no membership change is pending, and all log entries will be replicated
    /// before the time `by`.
    pub(crate) fn is_quiescent_by(&self, by: SimTime) -> bool {
        self.leaderless_since.is_none() && self.raft.is_fully_replicated_by(by)
    }

    /// Returns whether a member is the leader, or is an up-to-date follower that receives each new log entry
    /// immediately.
    pub(crate) fn is_replicating(&self, member: MemberId) -> bool {
        self.raft.is_replicating(member)
    }

    /// Appends `count` entries to a leader's log, one for each write that took the fast path. While etcd is healthy,
    /// the simulator saves time by completing writes without running the Raft model. The entries are replicated with
    /// the leader's next proposal.
    pub(super) fn append_fast_path_writes(&mut self, leader: MemberId, count: u64) {
        self.raft.append_fast_path_writes(leader, count);
    }

    /// Proposes a write at the leader. `ready` is the time at which the leader has finished its CPU work, and can log
    /// and send the entry. `ready` must not be before `now`.
    pub fn replicate<G: RaftEnvironment>(
        &mut self,
        now: SimTime,
        ready: SimTime,
        leader: MemberId,
        environment: &G,
    ) -> Proposal {
        self.raft.propose(now, ready, leader, environment)
    }

    /// Returns the time at which a member has received the log entry `index` and knows that the entry is committed.
    /// `delay` is the one-way network delay from the leader to the member.
    pub(crate) fn commit_known_at(
        &self,
        member: MemberId,
        now: SimTime,
        index: Index,
        delay: SimDuration,
    ) -> Option<SimTime> {
        self.raft.commit_known_at(member, now, index, delay)
    }

    /// Returns the status of a log entry.
    pub(crate) fn poll_entry_status(&mut self, now: SimTime, term: Term, index: Index) -> EntryStatus {
        self.raft.poll_entry_status(now, term, index)
    }

    /// Returns the time at which a quorum has confirmed that `leader` is still the leader, as a linearizable read
    /// requires. Returns `None` if `leader` is not the leader or has no quorum.
    pub fn confirm<G: RaftEnvironment>(
        &self,
        requested_at: SimTime,
        leader: MemberId,
        environment: &G,
    ) -> Option<SimTime> {
        if self.role(leader) == MemberRole::Leads {
            self.raft.leadership_confirmed_at(requested_at, leader, environment)
        } else {
            None
        }
    }

    /// Returns the log index that a member must have applied before it can serve a linearizable read (Raft's read
    /// index). The read reaches the leader at `requested_at`.
    pub(crate) fn read_index(&self, leader: MemberId, requested_at: SimTime) -> Index {
        self.raft.read_index(leader, requested_at)
    }

    /// Checks, after the fact, that no failure disturbed a linearizable read whose times were computed in advance.
    /// Returns `true` if the leader had a quorum between `from` and `confirmed`, and the member that serves the read
    /// was in contact with the leader until `notified`.
    pub(crate) fn was_confirmed(
        &self,
        (leader, member): (MemberId, MemberId),
        from: SimTime,
        (confirmed, notified): (SimTime, SimTime),
    ) -> bool {
        self.raft.had_quorum(leader, from, confirmed) && self.raft.was_in_contact(member, leader, from, notified)
    }

    /// Queues a request at a member until that member knows a leader.
    pub(crate) fn wait_for_leader(&mut self, member: MemberId, request: RequestRef) {
        self.requests_awaiting_leader[member.index()].push(request);
    }

    /// Removes and returns the requests that wait for a leader at a member.
    pub(crate) fn take_requests_awaiting_leader(&mut self, member: MemberId) -> Vec<RequestRef> {
        std::mem::take(&mut self.requests_awaiting_leader[member.index()])
    }

    /// Queues a write whose outcome is unknown. The write waits until the member that received it learns whether its
    /// log entry was committed or lost.
    pub(crate) fn add_pending_write(&mut self, request: RequestRef) {
        self.pending_writes.push(request);
    }

    /// Removes and returns the writes that [`RaftCluster::add_pending_write`] has queued.
    pub(crate) fn take_pending_writes(&mut self) -> Vec<RequestRef> {
        std::mem::take(&mut self.pending_writes)
    }

    /// Returns the version of the Raft state. The version increases with every change that may have elected a leader,
    /// or committed or lost a log entry.
    pub(crate) fn state_version(&self) -> u32 {
        self.raft.state_version()
    }

    /// Schedules the leader's first heartbeats at the start of a run.
    pub(crate) fn schedule_first_heartbeats<G: RaftEnvironment>(&mut self, context: &mut RaftContext<'_, G>) {
        self.raft.schedule_first_heartbeats(context);
    }

    /// Handles a Raft message or timer.
    pub(crate) fn step<G: RaftEnvironment>(&mut self, context: &mut RaftContext<'_, G>, step: EtcdStep) {
        match step {
            EtcdStep::Message(message) => self.raft.deliver(context, message),
            EtcdStep::PatienceEnds(member, generation) => self.raft.on_election_timeout(context, member, generation),
            EtcdStep::CheckQuorum(leader, check) => self.raft.on_check_quorum_timer(context, leader, check),
            EtcdStep::Hangs(leader) => self.raft.on_long_fsync(context, leader),
            EtcdStep::Meet(a, b, change_count) => self.raft.reconnect(context, a, b, change_count),
            // `handle_etcd_event` drops the writes that were queued on the closed connection. The Raft state does not
            // change.
            EtcdStep::StreamClosed(..) => {}
            EtcdStep::Decided => self.raft.on_noop_committed(),
            EtcdStep::Heartbeat(leader, term) => self.raft.send_heartbeats(context, leader, term),
        }
    }

    /// Crashes a member and drops the requests that wait there for a leader.
    pub(crate) fn crash<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        member: MemberId,
        cause: Cause,
    ) {
        self.down_since_by_member[member.index()] = Some((context.now, cause));
        self.requests_awaiting_leader[member.index()].clear();
        self.raft.crash(context, member);
    }

    /// Restarts a failed member.
    pub(crate) fn start<G: RaftEnvironment>(&mut self, context: &mut RaftContext<'_, G>, member: MemberId) {
        self.down_since_by_member[member.index()] = None;
        self.raft.restart(context, member);
    }

    /// Updates the connectivity between members. Two members are connected if `reaches` returns `true` in both
    /// directions.
    pub(crate) fn set_connectivity<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        reaches: impl Fn(MemberId, MemberId) -> bool,
    ) {
        self.raft.set_connectivity(context, reaches);
    }

    /// Returns the change of leadership since the last call: the cluster has either lost or regained a leader with a
    /// quorum. Returns `None` if neither happened. If the leader was lost, `cause` is stored as the reason.
    pub(crate) fn poll_leadership_change(&mut self, now: SimTime, cause: Cause) -> Option<LeadershipChange> {
        match (self.raft.leader_with_quorum(), self.leaderless_since) {
            (None, None) => {
                self.leaderless_since = Some((now, cause));
                Some(LeadershipChange::Vacated)
            }
            (Some(by), Some((since, cause))) => {
                let again = by == self.last_leader && self.raft.leader_since(by) <= since;
                self.leaderless_since = None;
                self.last_leader = by;
                Some(LeadershipChange::Taken { by, again, since, cause })
            }
            _ => None,
        }
    }
}
