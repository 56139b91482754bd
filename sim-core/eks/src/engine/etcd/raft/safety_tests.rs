//! Randomized tests of the Raft model's safety under crashes, delays and partitions. Each trial runs one random
//! sequence of faults, writes and reads.

use super::*;
use crate::parameters::Parameters;
use sim_kernel::Draw;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

const DELAY_STREAM: StreamId = StreamId::new("safety/delay");
const FSYNC_STREAM: StreamId = StreamId::new("safety/fsync");
const RECONNECT_STREAM: StreamId = StreamId::new("safety/carries-on");
const FAULT_SEQUENCE_STREAM: StreamId = StreamId::new("safety/plan");
const MS: SimDuration = SimDuration::from_nanos(1_000_000);

/// An environment with random latencies. Each pair of members has its own network delay, and some fsyncs are long.
#[derive(Clone)]
struct RandomEnvironment {
    key: RunKey,
    /// A counter that selects the random network delays. Incrementing it gives every pair of members a new delay.
    delay_epoch: u64,
    write_count: u64,
}

impl RaftEnvironment for RandomEnvironment {
    fn delay(&self, from: MemberId, to: MemberId) -> SimDuration {
        let pair = u64::from(from.0.min(to.0)) << 8 | u64::from(from.0.max(to.0));
        let mut draw = self.key.draw(DELAY_STREAM, pair, self.delay_epoch);
        let longest = if draw.chance(0.1) { 300.0 } else { 3.0 };
        MS.scaled(0.1 + longest * draw.uniform())
    }

    fn fsync(&self, member: MemberId, ordinal: u64, _: SimTime) -> SimDuration {
        let count = if ordinal == 0 { self.write_count } else { 1 << 32 | ordinal };
        let mut draw = self.key.draw(FSYNC_STREAM, u64::from(member.0), count);
        let longest = if draw.chance(0.05) { 2000.0 } else { 2.0 };
        MS.scaled(0.2 + longest * draw.uniform())
    }

    fn snapshot(&self) -> SimDuration {
        MS * 700
    }

    fn carries_on(&self, a: MemberId, b: MemberId, cut: SimTime, now: SimTime) -> SimTime {
        let mut draw = self.key.draw(RECONNECT_STREAM, u64::from(a.0) << 8 | u64::from(b.0), cut.as_nanos());
        now + MS.scaled(1500.0 * draw.uniform() * draw.uniform())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum TrialEvent {
    Message(u32),
    ElectionTimeout(MemberId, u32),
    CheckQuorum(MemberId, u32),
    Heartbeat(MemberId, Term),
    NoopCommitted,
    LongFsync(MemberId),
    Reconnect(MemberId, MemberId, u32),
    WriteResponse(usize),
    ReadResponse(usize),
    InjectFault(u64),
    CheckMembership,
}

/// A write that a client waits for.
#[derive(Clone, Copy)]
struct PendingWrite {
    term: Term,
    index: Index,
    is_resolved: bool,
}

struct PendingRead {
    leader: MemberId,
    requested_at: SimTime,
    confirmed_at: SimTime,
    /// The log index up to which the read sees committed entries.
    read_index: Index,
    /// The highest index that was acknowledged before the read started.
    required_index: Index,
    invalidation_count: u32,
}

/// The counts and events of one random trial.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct TrialStats {
    leaders_elected: u64,
    step_downs: u64,
    acknowledged_writes: u64,
    lost_writes: u64,
    completed_reads: u64,
    members_replaced: u64,
    learners_promoted: u64,
    /// The number of writes whose fsync on the leader was long enough to make a follower's election timeout expire.
    long_fsyncs: u64,
    /// The elections, step-downs and lost writes with their times, for comparing two trials.
    events: Vec<(SimTime, String)>,
}

/// One run of a Raft cluster under random faults, with its event queue and the state needed to check the invariants.
struct Trial {
    raft: Raft,
    environment: RandomEnvironment,
    now: SimTime,
    event_queue: BinaryHeap<Reverse<(SimTime, u64, TrialEvent)>>,
    event_sequence_number: u64,
    writes: Vec<PendingWrite>,
    reads: Vec<PendingRead>,
    acknowledged_entries: Vec<(Index, Term)>,
    leader_by_term: BTreeMap<Term, MemberId>,
    stats: TrialStats,
    has_varying_delays: bool,
    /// Whether failed members restart with an empty log and still vote.
    restarts_with_empty_log: bool,
}

impl Trial {
    fn new(seed: u64, configure: impl FnOnce(&mut RaftConfig)) -> Trial {
        let key = RunKey::new(seed, 0);
        let mut parameters = Parameters::default().etcd;
        (parameters.snapshot_count, parameters.snapshot_entries_kept) = (20, 5);
        let members = if key.draw(FAULT_SEQUENCE_STREAM, 0, u64::MAX).chance(0.3) { 5 } else { 3 };
        let mut raft = Raft::new(members, MemberId(0), &parameters, false, key);
        configure(&mut raft.config);
        let mut trial = Trial {
            raft,
            environment: RandomEnvironment { key, delay_epoch: 0, write_count: 0 },
            now: SimTime::ZERO,
            event_queue: BinaryHeap::new(),
            event_sequence_number: 0,
            writes: Vec::new(),
            reads: Vec::new(),
            acknowledged_entries: Vec::new(),
            leader_by_term: BTreeMap::from([(1, MemberId(0))]),
            stats: TrialStats::default(),
            has_varying_delays: false,
            restarts_with_empty_log: false,
        };
        trial.call_raft(|raft, context| raft.schedule_first_heartbeats(context)).expect("no faults yet");
        trial
    }

    fn schedule(&mut self, at: SimTime, event: TrialEvent) {
        self.event_sequence_number += 1;
        self.event_queue.push(Reverse((at, self.event_sequence_number, event)));
    }

    /// Calls the Raft state machine through `act`, schedules the resulting effects, and checks the invariants.
    fn call_raft(
        &mut self,
        act: impl FnOnce(&mut Raft, &mut RaftContext<'_, RandomEnvironment>),
    ) -> Result<(), String> {
        let (mut effects, version_before) = (Vec::new(), self.raft.state_version());
        act(&mut self.raft, &mut RaftContext { now: self.now, ground: &self.environment, effects: &mut effects });
        for effect in effects {
            match effect {
                Effect::Message(at, slot) => self.schedule(at, TrialEvent::Message(slot)),
                Effect::Patience(at, member, generation) => {
                    self.schedule(at, TrialEvent::ElectionTimeout(member, generation))
                }
                Effect::CheckQuorum(at, member, check) => self.schedule(at, TrialEvent::CheckQuorum(member, check)),
                Effect::Beat(at, member, term) => self.schedule(at, TrialEvent::Heartbeat(member, term)),
                Effect::Decides(at) => self.schedule(at, TrialEvent::NoopCommitted),
                Effect::Hangs(at, leader) => self.schedule(at, TrialEvent::LongFsync(leader)),
                Effect::Meet(at, a, b, transitions) => self.schedule(at, TrialEvent::Reconnect(a, b, transitions)),
                Effect::Leads(member) => self.check_new_leader(member)?,
                Effect::Follows(_) => {}
                Effect::StepsDown(member, _) => {
                    self.stats.step_downs += 1;
                    self.stats.events.push((self.now, format!("{member} steps down")));
                }
            }
        }
        if self.raft.state_version() != version_before {
            for write in 0..self.writes.len() {
                self.poll_write(write)?;
            }
        }
        Ok(())
    }

    /// Checks that a new leader is the only leader of its term and has every acknowledged entry.
    fn check_new_leader(&mut self, member: MemberId) -> Result<(), String> {
        let term = self.raft.term(member);
        self.stats.leaders_elected += 1;
        self.stats.events.push((self.now, format!("{member} leads term {term}")));
        if let Some(other) = self.leader_by_term.insert(term, member)
            && other != member
        {
            return Err(format!("{other} and {member} lead term {term}"));
        }
        let log = &self.raft.member(member).log;
        match self.acknowledged_entries.iter().find(|(index, term)| log.term_at(*index) != Some(*term)) {
            Some(entry) => Err(format!("{member} leads without the acknowledged entry {entry:?}")),
            None => Ok(()),
        }
    }

    fn propose(&mut self, leader: MemberId) {
        self.environment.write_count += 1;
        let proposed = self.raft.propose(self.now, self.now, leader, &self.environment);
        if let Some(at) = proposed.hangs {
            self.stats.long_fsyncs += 1;
            self.schedule(at, TrialEvent::LongFsync(leader));
        }
        self.writes.push(PendingWrite { term: proposed.term, index: proposed.index, is_resolved: false });
        if let Some(commit) = proposed.commit {
            self.schedule(commit, TrialEvent::WriteResponse(self.writes.len() - 1));
        }
    }

    /// Checks the status of a write's log entry, and acknowledges the write if the entry is committed.
    fn poll_write(&mut self, write: usize) -> Result<(), String> {
        let PendingWrite { term, index, is_resolved } = self.writes[write];
        if is_resolved {
            return Ok(());
        }
        match self.raft.poll_entry_status(self.now, term, index) {
            EntryStatus::Open => return Ok(()),
            EntryStatus::Due(at) => {
                self.schedule(at, TrialEvent::WriteResponse(write));
                return Ok(());
            }
            EntryStatus::Lost => {
                self.stats.lost_writes += 1;
                self.stats.events.push((self.now, format!("write {write} is lost")));
            }
            EntryStatus::Committed => {
                self.stats.acknowledged_writes += 1;
                self.acknowledged_entries.push((index, term));
                self.check_durable_on_quorum(term, index)?;
            }
        }
        self.writes[write].is_resolved = true;
        Ok(())
    }

    /// Checks that an acknowledged entry would survive on a quorum if all members crashed now.
    fn check_durable_on_quorum(&self, term: Term, index: Index) -> Result<(), String> {
        let survives = |id: &MemberId| {
            let mut copy = self.raft.clone();
            if copy.is_up(*id) {
                copy.crash(
                    &mut RaftContext { now: self.now, ground: &self.environment, effects: &mut Vec::new() },
                    *id,
                );
            }
            copy.member(*id).log.term_at(index) == Some(term)
        };
        let copies = self.raft.member_ids().filter(|id| self.raft.is_voter(*id)).filter(survives).count();
        let voters = self.raft.voter_count();
        if copies <= voters / 2 {
            return Err(format!("entry {index} of term {term} is acknowledged with {copies} of {voters} disks"));
        }
        Ok(())
    }

    /// Replaces failed members, as a cluster operator would. First applies the pending membership change if it is
    /// committed. Then proposes to promote a learner that has caught up, or else to replace a failed member.
    fn reconcile_membership(&mut self) -> Result<(), String> {
        let mut applied_change = None;
        self.call_raft(|raft, context| applied_change = raft.resolve_pending_change(context))?;
        match applied_change {
            Some(MemberChange::Replace(member)) => {
                self.stats.members_replaced += 1;
                self.call_raft(|raft, context| raft.restart(context, member))?;
            }
            Some(MemberChange::Promote(_)) => self.stats.learners_promoted += 1,
            None => {}
        }
        let Some(leader) = self.raft.leader_with_quorum() else { return Ok(()) };
        let failed_member = self.raft.member_ids().find(|id| !self.raft.is_up(*id) && self.raft.is_voter(*id));
        let mut learners = self.raft.member_ids().filter(|id| !self.raft.is_voter(*id));
        let ready = learners.find(|id| self.raft.has_caught_up(self.now, *id, 0.9));
        let change = ready.map(MemberChange::Promote).or(failed_member.map(MemberChange::Replace));
        if let Some(change) = change {
            self.environment.write_count += 1;
            self.raft.propose_change(self.now, leader, change, &self.environment);
        }
        Ok(())
    }

    fn start_read(&mut self, leader: MemberId) {
        let Some(confirmed) = self.raft.leadership_confirmed_at(self.now, leader, &self.environment) else { return };
        let read_index = self.raft.read_index(leader, self.now);
        let min_index = self.acknowledged_entries.iter().map(|(index, _)| *index).max().unwrap_or(0);
        let (requested_at, invalidations) = (self.now, self.raft.invalidation_count());
        self.reads.push(PendingRead {
            leader,
            requested_at,
            confirmed_at: confirmed,
            read_index,
            required_index: min_index,
            invalidation_count: invalidations,
        });
        self.schedule(confirmed, TrialEvent::ReadResponse(self.reads.len() - 1));
    }

    /// Checks that a linearizable read is not stale.
    fn check_read(&mut self, read: usize) -> Result<(), String> {
        let PendingRead {
            leader,
            requested_at,
            confirmed_at: confirmed,
            read_index,
            required_index: min_index,
            invalidation_count: invalidations,
        } = self.reads[read];
        if invalidations != self.raft.invalidation_count() && !self.raft.had_quorum(leader, requested_at, confirmed) {
            return Ok(()); // the read would be retried
        }
        self.stats.completed_reads += 1;
        if read_index < min_index {
            return Err(format!("a read at {leader} sees {read_index}, but {min_index} was acknowledged before"));
        }
        Ok(())
    }

    /// Processes events up to `until`, and calls `inject_fault` at random intervals.
    fn run_until(
        &mut self,
        until: SimTime,
        inject_fault: fn(&mut Trial, Draw) -> Result<(), String>,
    ) -> Result<(), String> {
        while let Some(Reverse((at, _, event))) = self.event_queue.pop() {
            if at > until {
                self.schedule(at, event);
                break;
            }
            self.now = at;
            match event {
                TrialEvent::Message(slot) => self.call_raft(|raft, context| raft.deliver(context, slot))?,
                TrialEvent::ElectionTimeout(member, generation) => {
                    self.call_raft(|raft, context| raft.on_election_timeout(context, member, generation))?
                }
                TrialEvent::CheckQuorum(member, check) => {
                    self.call_raft(|raft, context| raft.on_check_quorum_timer(context, member, check))?
                }
                TrialEvent::Heartbeat(member, term) => {
                    self.call_raft(|raft, context| raft.send_heartbeats(context, member, term))?
                }
                TrialEvent::NoopCommitted => self.call_raft(|raft, _| raft.on_noop_committed())?,
                TrialEvent::LongFsync(leader) => self.call_raft(|raft, context| raft.on_long_fsync(context, leader))?,
                TrialEvent::Reconnect(a, b, transitions) => {
                    self.call_raft(|raft, context| raft.reconnect(context, a, b, transitions))?
                }
                TrialEvent::WriteResponse(write) => self.poll_write(write)?,
                TrialEvent::ReadResponse(read) => self.check_read(read)?,
                TrialEvent::CheckMembership => {
                    self.schedule(self.now + MS * 150, TrialEvent::CheckMembership);
                    self.reconcile_membership()?;
                }
                TrialEvent::InjectFault(count) => {
                    let mut draw = self.environment.key.draw(FAULT_SEQUENCE_STREAM, 1, count);
                    let interval = MS.scaled(600.0 * draw.exponential());
                    self.schedule(self.now + interval, TrialEvent::InjectFault(count + 1));
                    inject_fault(self, draw)?;
                }
            }
        }
        self.now = until;
        Ok(())
    }
}

/// Injects a random fault or recovery. Then sends writes and reads to every member that considers itself the leader.
fn inject_random_fault(trial: &mut Trial, mut draw: Draw) -> Result<(), String> {
    let members = trial.raft.members.len() as u64;
    let one = MemberId(draw.below(members) as u8);
    let other = MemberId(draw.below(members) as u8);
    match draw.below(12) {
        0 if trial.raft.is_up(one) => trial.call_raft(|raft, context| raft.crash(context, one))?,
        0..=2 if !trial.raft.is_up(one) && trial.restarts_with_empty_log => {
            trial.raft.erase_member(one);
            trial.raft.voters |= 1 << one.0;
            trial.call_raft(|raft, context| raft.restart(context, one))?;
        }
        0..=2 if !trial.raft.is_up(one) => trial.call_raft(|raft, context| raft.restart(context, one))?,
        3 => change_connectivity(trial, |a, b, up| up && a != one && b != one)?,
        4 => change_connectivity(trial, |a, b, up| up && (a, b) != (one, other) && (b, a) != (one, other))?,
        5 => change_connectivity(trial, |a, b, up| up || (a, b) == (one, other) || (b, a) == (one, other))?,
        6 => change_connectivity(trial, |_, _, _| true)?,
        7 if trial.has_varying_delays => trial.environment.delay_epoch += 1,
        8 => {
            if let Some(leader) = trial.raft.leader() {
                trial.call_raft(|raft, context| raft.crash(context, leader))?;
            }
        }
        _ => {}
    }
    for member in trial.raft.member_ids() {
        for _ in 0..draw.below(4) {
            if trial.raft.is_leader(member) {
                trial.propose(member);
                trial.start_read(member);
            }
        }
    }
    Ok(())
}

fn change_connectivity(trial: &mut Trial, up: impl Fn(MemberId, MemberId, bool) -> bool) -> Result<(), String> {
    let before = trial.raft.clone();
    trial.call_raft(|raft, context| {
        raft.set_connectivity(context, |a, b| up(a.min(b), a.max(b), before.are_connected(a, b)))
    })
}

fn inject_nothing(_: &mut Trial, _: Draw) -> Result<(), String> {
    Ok(())
}

/// Returns whether this trial replaces failed members with members that have an empty log. Half of the trials do.
fn replaces_members(trial: &Trial) -> bool {
    trial.environment.key.draw(FAULT_SEQUENCE_STREAM, 2, 0).chance(0.5)
}

/// Runs a trial with 30 s of random faults. Then restores all members and links, and checks that the cluster recovers.
/// Returns the trial's statistics, or a description of the violated invariant.
fn run_random_trial(
    seed: u64,
    varies_delays: bool,
    configure: impl FnOnce(&mut RaftConfig),
) -> Result<TrialStats, String> {
    let mut trial = Trial::new(seed, configure);
    trial.has_varying_delays = varies_delays;
    trial.schedule(SimTime::ZERO + MS, TrialEvent::InjectFault(0));
    if replaces_members(&trial) {
        trial.schedule(SimTime::ZERO + MS * 100, TrialEvent::CheckMembership);
    }
    trial.run_until(SimTime::ZERO + MS * 30_000, inject_random_fault)?;
    change_connectivity(&mut trial, |_, _, _| true)?;
    for member in trial.raft.member_ids() {
        if !trial.raft.is_up(member) {
            trial.call_raft(|raft, context| raft.restart(context, member))?;
        }
    }
    trial.run_until(SimTime::ZERO + MS * 60_000, inject_nothing)?;
    let leader = trial.raft.leader_with_quorum().ok_or("no leader 30 s after the last fault")?;
    trial.propose(leader);
    trial.run_until(SimTime::ZERO + MS * 70_000, inject_nothing)?;
    match trial.writes.iter().position(|write| !write.is_resolved) {
        Some(write) => Err(format!("write {write} is undecided 10 s after a later write")),
        None => Ok(trial.stats),
    }
}

/// Checks these invariants:
///
/// - Each term has at most one leader.
/// - No committed entry is lost.
/// - Every acknowledged write is durable on a quorum.
/// - No linearizable read is stale.
/// - After the faults, a leader is elected, and every write is either committed or lost.
fn assert_safe_in_random_trials(trial_count: u64) {
    let mut sum = TrialStats::default();
    for seed in 0..trial_count {
        let stats =
            run_random_trial(seed, true, |_| {}).unwrap_or_else(|violation| panic!("history {seed}: {violation}"));
        sum.leaders_elected += stats.leaders_elected;
        sum.step_downs += stats.step_downs;
        sum.acknowledged_writes += stats.acknowledged_writes;
        sum.lost_writes += stats.lost_writes;
        sum.completed_reads += stats.completed_reads;
        sum.members_replaced += stats.members_replaced;
        sum.learners_promoted += stats.learners_promoted;
    }
    let per_trial = |count: u64| count as f64 / trial_count as f64;
    let counts = [
        sum.leaders_elected,
        sum.step_downs,
        sum.acknowledged_writes,
        sum.lost_writes,
        sum.completed_reads,
        sum.members_replaced,
        sum.learners_promoted,
    ];
    let rates = counts.map(per_trial);
    println!("leaders, steps down, acknowledged, lost, reads, replaced, promoted per history: {rates:?}");
    let minimum = [2.0, 0.3, 20.0, 0.5, 20.0, 0.5, 0.3];
    assert!(
        rates.iter().zip(minimum).all(|(rate, minimum)| *rate > minimum),
        "the histories have too few faults: {rates:?}"
    );
}

#[test]
fn raft_is_safe_in_random_trials() {
    assert_safe_in_random_trials(1_000);
}

#[test]
#[ignore = "repeats another test on many seeds"]
fn long_sweep_raft_is_safe_in_ten_thousand_random_trials() {
    assert_safe_in_random_trials(10_000);
}

/// The random trials must find safety violations if commits and elections need no majority. This shows that the trials
/// can detect bugs.
#[test]
fn raft_is_unsafe_without_the_majority_requirement() {
    let violation: Vec<String> = (0..100)
        .filter_map(|seed| run_random_trial(seed, true, |config| config.requires_majority = false).err())
        .collect();
    assert!(violation.len() > 50, "{} of 100", violation.len());
    let mentions = |text: &str| violation.iter().any(|violation| violation.contains(text));
    assert!(mentions("disks") && mentions("lead term"), "{violation:?}");
}

/// If a new member with an empty log votes immediately, it can help to elect a leader that lacks committed entries.
/// Raft prevents this by adding new members as learners.
#[test]
fn raft_is_unsafe_without_learners() {
    let violation = |seed: &u64| {
        let mut trial = Trial::new(*seed, |_| {});
        trial.restarts_with_empty_log = true;
        trial.schedule(SimTime::ZERO + MS, TrialEvent::InjectFault(0));
        trial.run_until(SimTime::ZERO + MS * 30_000, inject_random_fault).err()
    };
    let violation: Vec<String> = (0..200).filter_map(|seed| violation(&seed)).collect();
    assert!(violation.len() > 20, "{} of 200", violation.len());
    assert!(violation.iter().any(|violation| violation.contains("without the acknowledged entry")), "{violation:?}");
}

#[test]
fn explicit_and_computed_heartbeats_give_the_same_events() {
    assert_heartbeats_give_the_same_events(200);
}

#[test]
#[ignore = "repeats another test on many seeds"]
fn long_sweep_explicit_and_computed_heartbeats_give_the_same_events() {
    assert_heartbeats_give_the_same_events(1_000);
}

fn assert_heartbeats_give_the_same_events(trial_count: u64) {
    for seed in 0..trial_count {
        let outcome = |explicit| {
            run_random_trial(seed, false, |config| config.simulates_heartbeat_messages = explicit)
                .unwrap_or_else(|violation| panic!("history {seed}: {violation}"))
        };
        assert_eq!(outcome(false), outcome(true), "history {seed}");
    }
}

/// Runs a trial in which `member` is partitioned from the other members for ten seconds.
fn run_with_isolated_member(member: MemberId, configure: impl FnOnce(&mut RaftConfig)) -> Trial {
    let mut trial = Trial::new(4, configure);
    trial.run_until(SimTime::ZERO + MS * 5_000, inject_nothing).expect("no faults yet");
    change_connectivity(&mut trial, |a, b, _| a != member && b != member).expect("safe");
    trial.run_until(SimTime::ZERO + MS * 15_000, inject_nothing).expect("safe");
    trial
}

fn is_leader_deposed_by_rejoining_member(configure: impl FnOnce(&mut RaftConfig)) -> bool {
    let mut trial = run_with_isolated_member(MemberId(2), configure);
    assert_eq!(trial.stats, TrialStats::default(), "an isolated follower does not disrupt the others");
    change_connectivity(&mut trial, |_, _, _| true).expect("safe");
    trial.run_until(SimTime::ZERO + MS * 25_000, inject_nothing).expect("safe");
    assert!(trial.raft.leader_with_quorum().is_some());
    trial.stats.step_downs > 0
}

#[test]
fn pre_vote_stops_a_rejoining_member_from_deposing_the_leader() {
    assert!(!is_leader_deposed_by_rejoining_member(|_| {}));
    assert!(is_leader_deposed_by_rejoining_member(|config| config.pre_vote = false));
}

#[test]
fn check_quorum_makes_an_isolated_leader_step_down() {
    let trial = run_with_isolated_member(MemberId(0), |_| {});
    let (at, event) = trial.stats.events.iter().find(|(_, event)| event.contains("steps down")).expect("it steps down");
    let after = at.saturating_since(SimTime::ZERO + MS * 5_000);
    assert_eq!(event, "etcd-0 steps down");
    assert!((MS * 1_000..MS * 2_000).contains(&after), "one to two election timeouts: {after:?}");
    assert_eq!(run_with_isolated_member(MemberId(0), |config| config.check_quorum = false).stats.step_downs, 0);
}
