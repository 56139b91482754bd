//! Raft consensus as etcd implements it: terms, votes, logs and commits.
//!
//! Only rare exchanges are simulated as individual messages: votes, the first append after a follower has lost contact
//! with its leader, and the response to that append. Normal replication has only one possible outcome, so its times are
//! precomputed. When an entry is proposed, the model computes when each connected follower receives, persists and
//! acknowledges it. Heartbeat times are also computed instead of simulated.
//!
//! A member failure, a partition or a higher term invalidates all precomputed times that are still in the future.
//! Entries in flight are then dropped. The exception is a failure of only the sender: its entries still arrive, as
//! simulated messages. A member that fails loses the entries that were not yet durable. A follower's election timer
//! counts from the last heartbeat that it received.
//!
//! A leader sends nothing while it is blocked on an fsync. If the fsync takes about an election timeout, the followers
//! lose contact and may elect another leader.
//!
//! Also modelled: pre-vote, persisting votes before sending them, randomized election timeouts in ticks, the leader
//! lease, a new leader's no-op entry, CheckQuorum, ReadIndex, lagging followers, catch-up by entries or snapshot, and
//! membership changes with learners. Not modelled: leadership transfer, flow control of appends, and resuming an
//! interrupted catch-up.
//!
//! This file has the state and its queries. The transitions are in `election`, `heartbeats`, `replication`,
//! `membership` and `connectivity`.

mod connectivity;
mod election;
mod heartbeats;
mod log;
mod membership;
mod messages;
mod replication;

use super::disk::Disk;
use crate::ids::MemberId;
use crate::parameters::EtcdParameters;
use connectivity::ContactLoss;
pub use log::{Index, Log, Term};
pub use membership::MemberChange;
use membership::PendingChange;
use messages::InFlightMessages;
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};
use std::collections::VecDeque;

const TICK_PHASE_STREAM: StreamId = StreamId::new("etcd/tick-phase");
const LOG_LENGTH_STREAM: StreamId = StreamId::new("etcd/log-length");

/// The `ordinal` that [`RaftEnvironment::fsync`] gets for the fsync of a client write.
pub(super) const CLIENT_WRITE_FSYNC: u64 = 0;

/// The network and disk latencies that the members experience.
pub trait RaftEnvironment {
    /// Returns the one-way delay between two members.
    fn delay(&self, from: MemberId, to: MemberId) -> SimDuration;
    /// Returns the network delay of one message, including retransmissions. `number` identifies the message among those
    /// between the same two members, so each message can have its own packet loss.
    fn way(&self, from: MemberId, to: MemberId, _number: u64) -> SimDuration {
        self.delay(from, to)
    }
    /// Returns the duration of an fsync that starts at `at`. `ordinal` selects the random draw. It is 0 for the fsync
    /// of a client write. All other fsyncs of a member are numbered from 1.
    fn fsync(&self, member: MemberId, ordinal: u64, at: SimTime) -> SimDuration;
    /// Returns how long it takes to write a client's log entry to disk, excluding the fsync.
    fn write(&self) -> SimDuration {
        SimDuration::ZERO
    }
    /// Returns how long it takes to send a snapshot to another member.
    fn snapshot(&self) -> SimDuration;
    /// Returns the time at which the connection between two members resumes after a network partition. The partition
    /// began at `cut` and ends at `now`.
    fn carries_on(&self, _a: MemberId, _b: MemberId, _cut: SimTime, now: SimTime) -> SimTime {
        now
    }
}

/// The context of one call into the Raft state machine: the current time, the latencies, and a list for the call's
/// effects.
pub struct RaftContext<'a, G> {
    /// The current time.
    pub now: SimTime,
    /// The network and disk latencies.
    pub ground: &'a G,
    /// The timers and notifications that the call produces. The caller schedules or handles them.
    pub effects: &'a mut Vec<Effect>,
}

/// A timer or notification that the Raft state machine asks its caller to schedule or handle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// A message is delivered at this time. The `u32` is the message's ID.
    Message(SimTime, u32),
    /// A member's election timeout expires at this time. The `u32` is the timer's generation, which changes at each
    /// reset. A timer with a stale generation is ignored.
    Patience(SimTime, MemberId, u32),
    /// A leader runs CheckQuorum at this time. The `u32` is the timer's generation, which changes at each reset. A
    /// timer with a stale generation is ignored.
    CheckQuorum(SimTime, MemberId, u32),
    /// A leader sends the heartbeats for the given term at this time. Used only if heartbeats are simulated as
    /// messages.
    Beat(SimTime, MemberId, Term),
    /// A leader blocks on an fsync until this time.
    Hangs(SimTime, MemberId),
    /// The connection between two members resumes at this time. The `u32` is the link's `partition_change_count`, which
    /// increases when a partition starts or ends. A timer with a stale count is ignored.
    Meet(SimTime, MemberId, MemberId, u32),
    /// A new leader's no-op entry commits at this time. From then on, every older entry is either committed or lost.
    Decides(SimTime),
    /// A member becomes leader.
    Leads(MemberId),
    /// A member learns of a leader.
    Follows(MemberId),
    /// A leader steps down. The `bool` is true if the leader saw a higher term, and false if it lost its quorum.
    StepsDown(MemberId, bool),
}

/// The Raft configuration of all members.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RaftConfig {
    /// Whether commits and elections need a majority. Only tests turn this off.
    requires_majority: bool,
    tick_interval: SimDuration,
    /// The base election timeout in ticks. A member's randomized timeout is between one and two times the base.
    election_ticks: u64,
    /// The range of the random part of the election timeout, in ticks.
    election_jitter_ticks: u64,
    pre_vote: bool,
    check_quorum: bool,
    snapshot_count: u64,
    entries_kept_after_snapshot: u64,
    catch_up_time_per_entry: SimDuration,
    /// The minimum duration of a leader's fsync that can make a follower's election timeout expire.
    long_fsync_threshold: SimDuration,
    simulates_heartbeat_messages: bool,
}

/// The Raft state of all members.
#[derive(Clone, Debug)]
pub struct Raft {
    members: Vec<Member>,
    /// The link between each pair of members, as a symmetric matrix in row-major order.
    links: Vec<Link>,
    messages: InFlightMessages,
    config: RaftConfig,
    key: RunKey,
    /// The voting members, as a set of [`member_bit`].
    voters: u32,
    /// The pending membership change.
    pending_change: Option<PendingChange>,
    /// All entries that any leader has committed. Individual members may not know of these commits yet.
    committed_log: Log,
    /// The number of times that a failure or another change has invalidated the precomputed replication times.
    invalidation_count: u32,
    /// A counter that increases whenever the leader may have changed, or a log entry may have been committed or lost.
    state_version: u32,
}

#[derive(Clone, Copy, Debug)]
struct Link {
    is_connected: bool,
    generation: u32,
    /// Whether the network path is up. When a partition ends, this is true at once, but `is_connected` follows only
    /// when the TCP connection resumes.
    is_path_up: bool,
    /// The start of the latest partition.
    partitioned_at: SimTime,
    /// The number of times that a partition began or ended.
    partition_change_count: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Follower,
    PreCandidate,
    Candidate,
    Leader,
}

#[derive(Clone, Debug)]
struct Member {
    is_up: bool,
    generation: u32,
    term: Term,
    voted_for: Option<MemberId>,
    /// The terms and votes that the member has written to disk, oldest first. The first one is already durable.
    hard_states: VecDeque<HardState>,
    role: Role,
    /// The member that this member considers the leader. If that leader fails, the value stays until the election
    /// timeout expires.
    leader: Option<MemberId>,
    /// The current period of uninterrupted contact with the member's leader.
    leader_contact: Option<LeaderContact>,
    /// The member's previous period of contact with a leader, and the time at which that period ended.
    previous_leader_contact: Option<(LeaderContact, SimTime)>,
    /// The time at which the member last received a message from a leader or granted a vote. Used only while
    /// `leader_contact` is `None`.
    last_contact_at: SimTime,
    /// The arrival time of the last heartbeat, if heartbeats are simulated as messages.
    last_heartbeat_received_at: SimTime,
    /// The voters that have granted or refused their vote in the current campaign, as sets of [`member_bit`].
    votes_granted: u32,
    votes_refused: u32,
    election_timer_generation: u32,
    first_tick_offset: SimDuration,
    disk: Disk,
    /// The number of fsyncs that were not caused by client writes.
    internal_fsync_count: u64,
    log: Log,
    unsynced_batches: Vec<UnsyncedBatch>,
    /// The commit index of a member that is neither a leader nor in contact with one. For all other members this value
    /// may be outdated, and the commit index is computed from the leader's state.
    commit_index: Index,
    leader_state: Option<Box<LeaderState>>,
}

/// A term and vote that a member has written to its WAL, like `raftpb.HardState`.
#[derive(Clone, Copy, Debug)]
struct HardState {
    durable_at: SimTime,
    term: Term,
    voted_for: Option<MemberId>,
}

/// Log entries that a member has appended, and that it loses if it crashes before their fsync ends.
#[derive(Clone, Copy, Debug)]
struct UnsyncedBatch {
    durable_at: SimTime,
    first_index: Index,
}

/// A period in which a follower is in uninterrupted contact with its leader. During this period, message times are
/// precomputed, and no individual messages are simulated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct LeaderContact {
    leader: MemberId,
    term: Term,
    since: SimTime,
}

/// The state that only a leader has.
#[derive(Clone, Debug)]
struct LeaderState {
    term: Term,
    elected_at: SimTime,
    /// The index of the leader's no-op entry.
    noop_index: Index,
    /// The commit time of the leader's no-op entry. The leader confirms no read before that time.
    noop_committed_at: SimTime,
    /// The replication progress of each member.
    progress: Vec<Progress>,
    /// The recent entries, whose commit may not have reached every connected follower yet.
    recent_entries: VecDeque<RecentEntry>,
    /// The highest index that all connected followers know to be committed.
    propagated_commit_index: Index,
    /// The longest one-way delay to a follower.
    longest_follower_delay: SimDuration,
    check_quorum_generation: u32,
    check_quorum_due_at: Option<SimTime>,
    /// The time at which the leader's current fsync ends. Set only if the fsync is long enough to make a follower's
    /// election timeout expire.
    blocked_until: Option<SimTime>,
    /// The send time of the last heartbeats, if heartbeats are simulated as messages.
    last_heartbeat_sent_at: Option<SimTime>,
}

#[derive(Clone, Copy, Debug)]
struct RecentEntry {
    index: Index,
    proposed_at: SimTime,
    durable_at: SimTime,
    /// The commit time, or [`SimTime::MAX`] while there is no quorum.
    committed_at: SimTime,
}

/// The leader's view of a follower, like `tracker.Progress` in etcd-io/raft.
#[derive(Clone, Debug)]
struct Progress {
    state: ProgressState,
    /// The highest index that is durable on the follower.
    match_index: Index,
    inflights: VecDeque<InflightAppend>,
    /// The arrival time, at the follower, of the last append that was removed from `inflights`.
    last_append_arrived_at: SimTime,
    /// The time at which the leader received the follower's last acknowledgement.
    last_acked_at: SimTime,
    /// The time at which the leader received the follower's last heartbeat response, if heartbeats are simulated as
    /// messages.
    heartbeat_acked_at: SimTime,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ProgressState {
    /// The leader has no contact with the follower.
    NoContact,
    /// The first append after a loss of contact is in flight.
    Probing,
    /// Entries are sent as they are proposed.
    Streaming,
}

/// An in-flight append of the entries up to `index`, with the precomputed times of its delivery, fsync and
/// acknowledgement.
#[derive(Clone, Copy, Debug)]
struct InflightAppend {
    index: Index,
    sent_at: SimTime,
    arrives_at: SimTime,
    durable_at: SimTime,
    acked_at: SimTime,
}

/// The result of a proposal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Proposal {
    /// The leader's term.
    pub term: Term,
    /// The entry's index.
    pub index: Index,
    /// The expected commit time, or `None` while there is no quorum.
    pub commit: Option<SimTime>,
    /// The start time of the entry's fsync on the leader. Set only if the fsync is long enough to make a follower's
    /// election timeout expire.
    pub hangs: Option<SimTime>,
}

/// The status of a log entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EntryStatus {
    /// The entry is committed.
    Committed,
    /// The entry commits at this time, unless a failure occurs first.
    Due(SimTime),
    /// The entry is neither committed nor lost yet, and its commit time is unknown.
    Open,
    /// Another entry was committed in its place.
    Lost,
}

/// A member's role, which determines how it handles a new request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberRole {
    /// The member is down.
    Down,
    /// The member is the leader.
    Leads,
    /// The member forwards requests to this leader, which may be down.
    Follows(MemberId),
    /// The member knows no leader, so requests wait.
    Leaderless,
}

impl RaftConfig {
    fn new(parameters: &EtcdParameters, explicit_heartbeats: bool) -> Self {
        let tick = parameters.heartbeat_interval;
        let kib_per_second = parameters.catch_up_rate * 1024.0;
        let election_ticks = (parameters.election_timeout.as_nanos() / tick.as_nanos()).max(1);
        RaftConfig {
            requires_majority: true,
            tick_interval: tick,
            election_ticks,
            election_jitter_ticks: ((election_ticks as f64 * parameters.election_spread).round() as u64).max(1),
            pre_vote: parameters.pre_vote,
            check_quorum: parameters.check_quorum,
            snapshot_count: parameters.snapshot_count,
            entries_kept_after_snapshot: parameters.snapshot_entries_kept,
            catch_up_time_per_entry: SimDuration::from_secs_f64(parameters.entry_kib / kib_per_second),
            long_fsync_threshold: tick * (election_ticks - 1).max(1),
            simulates_heartbeat_messages: explicit_heartbeats,
        }
    }
}

impl Raft {
    /// Creates a healthy cluster in which all members follow `leader` and have its log.
    pub(super) fn new(
        member_count: u8,
        leader: MemberId,
        parameters: &EtcdParameters,
        explicit_heartbeats: bool,
        key: RunKey,
    ) -> Self {
        let config = RaftConfig::new(parameters, explicit_heartbeats);
        // Start with a log that already has one snapshot, and a random number of entries since that snapshot.
        let length = config.snapshot_count + key.draw(LOG_LENGTH_STREAM, 0, 0).below(config.snapshot_count) + 1;
        let log = Log::with_entries(1, length);
        let member = |id: u8| Member::new(id, leader, &log, config.tick_interval, key);
        let mut members: Vec<Member> = (0..member_count).map(member).collect();
        let count = members.len();
        members[leader.index()].role = Role::Leader;
        members[leader.index()].leader_contact = None;
        members[leader.index()].leader_state = Some(Box::new(LeaderState::initial(count, leader, length)));
        Raft {
            links: vec![
                Link {
                    is_connected: true,
                    generation: 0,
                    is_path_up: true,
                    partitioned_at: SimTime::ZERO,
                    partition_change_count: 0
                };
                count * count
            ],
            members,
            messages: InFlightMessages::default(),
            config,
            key,
            voters: (1 << count) - 1,
            pending_change: None,
            committed_log: log,
            invalidation_count: 0,
            state_version: 0,
        }
    }

    /// Schedules the first heartbeats, if heartbeats are simulated as messages.
    pub(super) fn schedule_first_heartbeats<G: RaftEnvironment>(&mut self, context: &mut RaftContext<'_, G>) {
        if let Some(leader) = self.member_ids().find(|id| self.is_leader(*id)) {
            self.schedule_heartbeat(context, leader);
        }
    }

    pub(super) fn member_ids(&self) -> impl Iterator<Item = MemberId> + use<> {
        (0..self.members.len() as u8).map(MemberId)
    }

    pub(super) fn is_up(&self, member: MemberId) -> bool {
        self.member(member).is_up
    }

    /// Returns a member's generation, which increases with each failure.
    pub(super) fn generation(&self, member: MemberId) -> u32 {
        self.member(member).generation
    }

    pub(super) fn term(&self, member: MemberId) -> Term {
        self.member(member).term
    }

    /// Returns how often a failure or another change has invalidated the precomputed replication times.
    pub(super) fn invalidation_count(&self) -> u32 {
        self.invalidation_count
    }

    /// Returns a counter that increases whenever the leader may have changed, or a log entry may have been committed or
    /// lost.
    pub(super) fn state_version(&self) -> u32 {
        self.state_version
    }

    /// Records that a new leader's no-op entry has committed. From then on, every older entry is either committed or
    /// lost.
    pub(super) fn on_noop_committed(&mut self) {
        self.state_version += 1;
    }

    /// Returns whether a member was in continuous contact with `leader` from `from` to `until`. Always true if the
    /// member is that leader.
    pub(super) fn was_in_contact(&self, member: MemberId, leader: MemberId, from: SimTime, until: SimTime) -> bool {
        let covers = |contact: &LeaderContact| contact.leader == leader && contact.since <= from;
        let state = self.member(member);
        member == leader
            || state.leader_contact.as_ref().is_some_and(covers)
            || state.previous_leader_contact.is_some_and(|(contact, ended)| covers(&contact) && ended >= until)
    }

    /// Returns whether two members are connected.
    pub(super) fn are_connected(&self, a: MemberId, b: MemberId) -> bool {
        a == b || self.link(a, b).is_connected
    }

    /// Returns the time at which the latest partition between two members began.
    pub(super) fn partitioned_since(&self, a: MemberId, b: MemberId) -> SimTime {
        self.link(a, b).partitioned_at
    }

    /// Returns the earliest time, not before `at`, at which a member can send a message. A member cannot send while its
    /// Raft loop is blocked on an fsync.
    pub(super) fn next_send_time(&self, member: MemberId, at: SimTime) -> SimTime {
        self.member(member).disk.raft_loop_unblocked_at(at)
    }

    /// Returns a member's role, which determines how it handles a new request.
    pub(super) fn role_of(&self, member: MemberId) -> MemberRole {
        let state = self.member(member);
        match state.leader {
            _ if !state.is_up => MemberRole::Down,
            _ if state.role == Role::Leader => MemberRole::Leads,
            Some(leader) => MemberRole::Follows(leader),
            None => MemberRole::Leaderless,
        }
    }

    /// Returns the running leader with the highest term.
    pub(super) fn leader(&self) -> Option<MemberId> {
        self.member_ids().filter(|id| self.is_leader(*id)).max_by_key(|id| self.member(*id).term)
    }

    /// Returns the leader, if it is in contact with a quorum.
    pub(super) fn leader_with_quorum(&self) -> Option<MemberId> {
        self.leader().filter(|leader| self.has_quorum(*leader))
    }

    /// Returns the time at which a member became leader, or [`SimTime::MAX`] if it is not a leader.
    pub(super) fn leader_since(&self, member: MemberId) -> SimTime {
        self.leader_state(member).map_or(SimTime::MAX, |leader_state| leader_state.elected_at)
    }

    fn is_leader(&self, member: MemberId) -> bool {
        self.member(member).leader_state.is_some()
    }

    fn member(&self, member: MemberId) -> &Member {
        &self.members[member.index()]
    }

    fn member_mut(&mut self, member: MemberId) -> &mut Member {
        &mut self.members[member.index()]
    }

    #[inline]
    fn leader_state(&self, member: MemberId) -> Option<&LeaderState> {
        self.member(member).leader_state.as_deref()
    }

    fn leader_state_mut(&mut self, member: MemberId) -> Option<&mut LeaderState> {
        self.member_mut(member).leader_state.as_deref_mut()
    }

    #[inline]
    fn link(&self, from: MemberId, to: MemberId) -> Link {
        self.links[from.index() * self.members.len() + to.index()]
    }

    fn link_mut(&mut self, from: MemberId, to: MemberId) -> &mut Link {
        &mut self.links[from.index() * self.members.len() + to.index()]
    }

    /// Returns whether a follower is in contact with a leader in that leader's current term.
    fn is_in_contact(&self, follower: MemberId, leader: MemberId) -> bool {
        let Some(leader_state) = self.leader_state(leader) else { return false };
        self.member(follower)
            .leader_contact
            .is_some_and(|contact| contact.leader == leader && contact.term == leader_state.term)
    }

    fn has_quorum(&self, leader: MemberId) -> bool {
        1 + self.member_ids().filter(|id| self.is_voter(*id) && self.is_in_contact(*id, leader)).count()
            >= self.quorum()
    }

    /// Returns whether some running voter is connected to a majority, so that an election can succeed.
    pub(super) fn has_connected_majority(&self) -> bool {
        let running = || self.member_ids().filter(|id| self.is_voter(*id) && self.is_up(*id));
        running().any(|one| {
            running().filter(|other| one == *other || self.are_connected(one, *other)).count() >= self.quorum()
        })
    }

    /// Returns the status of an entry at `now`.
    pub(super) fn poll_entry_status(&mut self, now: SimTime, term: Term, index: Index) -> EntryStatus {
        self.record_commits(now);
        match self.committed_log.term_at(index) {
            Some(found) if found == term => return EntryStatus::Committed,
            Some(_) => return EntryStatus::Lost,
            None if self.committed_log.last_term() > term => return EntryStatus::Lost,
            None => {}
        }
        let has_entry = |member: &&Member| member.log.term_at(index) == Some(term);
        let leader_states = self.members.iter().filter(has_entry).filter_map(|member| member.leader_state.as_deref());
        let due =
            leader_states.map(|leader_state| leader_state.commit_time(index)).min().filter(|at| *at < SimTime::MAX);
        due.map_or(EntryStatus::Open, EntryStatus::Due)
    }

    /// Returns the time by which a member both has the entry at `index` and knows that the entry is committed. `delay`
    /// is the network delay from the leader to the member. Returns `None` if the time cannot be computed yet.
    pub(super) fn commit_known_at(
        &self,
        member: MemberId,
        now: SimTime,
        index: Index,
        delay: SimDuration,
    ) -> Option<SimTime> {
        let state = self.member(member);
        if !state.is_up {
            return None;
        }
        if state.commit_index >= index && state.leader_state.is_none() {
            return Some(now);
        }
        let at = if let Some(leader_state) = &state.leader_state {
            leader_state.commit_time(index)
        } else {
            let leader = state.leader_contact.filter(|contact| self.is_in_contact(member, contact.leader))?.leader;
            let leader_state = self.leader_state(leader)?;
            let commit = leader_state.commit_time(index);
            let durable = leader_state.progress[member.index()].durable_time(index)?;
            if commit == SimTime::MAX { commit } else { durable.max(commit + delay) }
        };
        (at < SimTime::MAX).then_some(at.max(now))
    }

    /// Adds the entries that leaders have committed by `now` to the cluster-wide log of committed entries.
    fn record_commits(&mut self, now: SimTime) {
        for member in &self.members {
            let Some(leader_state) = &member.leader_state else { continue };
            let commit_index = leader_state.commit_index_at(now);
            if commit_index > self.committed_log.last_index() {
                self.committed_log.copy_entries_from(&member.log, commit_index);
            }
        }
    }
}

impl Member {
    fn new(id: u8, leader: MemberId, log: &Log, tick: SimDuration, key: RunKey) -> Self {
        let contact = LeaderContact { leader, term: 1, since: SimTime::ZERO };
        Member {
            is_up: true,
            generation: 0,
            term: 1,
            voted_for: Some(leader),
            hard_states: VecDeque::from([HardState { durable_at: SimTime::ZERO, term: 1, voted_for: Some(leader) }]),
            role: Role::Follower,
            leader: Some(leader),
            leader_contact: Some(contact),
            previous_leader_contact: None,
            last_contact_at: SimTime::ZERO,
            last_heartbeat_received_at: SimTime::ZERO,
            votes_granted: 0,
            votes_refused: 0,
            election_timer_generation: 0,
            first_tick_offset: tick.scaled(key.draw(TICK_PHASE_STREAM, u64::from(id), 0).uniform()),
            disk: Disk::default(),
            internal_fsync_count: 0,
            log: log.clone(),
            unsynced_batches: Vec::new(),
            commit_index: log.last_index(),
            leader_state: None,
        }
    }

    /// Forgets the hard states that a later one, which is durable at `now`, has replaced.
    fn prune_hard_states(&mut self, now: SimTime) {
        while self.hard_states.get(1).is_some_and(|next| next.durable_at <= now) {
            self.hard_states.pop_front();
        }
    }
}

impl LeaderState {
    /// Returns the state of a leader at the start of the run, with nothing in flight.
    fn initial(members: usize, leader: MemberId, length: Index) -> Self {
        let mut leader_state = LeaderState::new(members, 1, SimTime::ZERO, length, length);
        leader_state.noop_committed_at = SimTime::ZERO;
        for progress in &mut leader_state.progress {
            progress.state = ProgressState::Streaming;
            progress.match_index = length;
        }
        // The leader's own disk is counted separately.
        leader_state.progress[leader.index()].state = ProgressState::NoContact;
        leader_state
    }

    fn new(members: usize, term: Term, elected_at: SimTime, noop_index: Index, propagated_commit_index: Index) -> Self {
        LeaderState {
            term,
            elected_at,
            noop_index,
            noop_committed_at: SimTime::MAX,
            progress: vec![Progress::without_contact(); members],
            recent_entries: VecDeque::new(),
            propagated_commit_index,
            longest_follower_delay: SimDuration::ZERO,
            check_quorum_generation: 0,
            check_quorum_due_at: None,
            blocked_until: None,
            last_heartbeat_sent_at: None,
        }
    }

    /// Returns the leader's commit index at time `at`. The result is at least `propagated_commit_index`, because the
    /// commit times of earlier entries are not kept.
    fn commit_index_at(&self, at: SimTime) -> Index {
        let committed = self.recent_entries.partition_point(|entry| entry.committed_at <= at);
        committed.checked_sub(1).map_or(self.propagated_commit_index, |last| self.recent_entries[last].index)
    }

    /// Returns an entry's commit time. Returns time zero if all connected followers already know of the commit, and
    /// [`SimTime::MAX`] while there is no quorum.
    fn commit_time(&self, index: Index) -> SimTime {
        if index <= self.propagated_commit_index {
            return SimTime::ZERO;
        }
        let at = self.recent_entries.partition_point(|entry| entry.index < index);
        self.recent_entries.get(at).map_or(SimTime::MAX, |entry| entry.committed_at)
    }
}

impl Progress {
    /// Returns the time at which the entries up to `index` are durable on the follower, or `None` if the leader has not
    /// sent them.
    fn durable_time(&self, index: Index) -> Option<SimTime> {
        if self.state != ProgressState::Streaming {
            return None;
        }
        if self.match_index >= index {
            return Some(SimTime::ZERO);
        }
        let at = self.inflights.partition_point(|append| append.index < index);
        self.inflights.get(at).map(|append| append.durable_at)
    }
}

/// Returns the bit that stands for a member in a set of members.
#[inline]
fn member_bit(member: MemberId) -> u32 {
    1 << member.0
}

#[cfg(test)]
mod safety_tests;
#[cfg(test)]
mod tests;
