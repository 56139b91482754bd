//! Tests of single Raft mechanisms, with commit times that can be checked by hand.

use super::*;
use crate::parameters::Parameters;

const MS: SimDuration = SimDuration::from_nanos(1_000_000);
const A: MemberId = MemberId(0);
const B: MemberId = MemberId(1);
const C: MemberId = MemberId(2);

fn at_ms(ms: u64) -> SimTime {
    SimTime::ZERO + MS * ms
}

/// An environment in which every message and fsync takes 1 ms. The fields can give one member a slow disk, a long
/// network delay or packet loss.
struct FixedLatencyEnvironment {
    slow_disk_member: Option<MemberId>,
    slow_fsync_time: SimDuration,
    distant_member: Option<MemberId>,
    /// A member with packet loss: every third message to or from it is lost, and retransmitted after 200 ms.
    lossy_member: Option<MemberId>,
}

const HEALTHY_ENVIRONMENT: FixedLatencyEnvironment = FixedLatencyEnvironment {
    slow_disk_member: None,
    slow_fsync_time: SimDuration::ZERO,
    distant_member: None,
    lossy_member: None,
};

impl RaftEnvironment for FixedLatencyEnvironment {
    fn delay(&self, from: MemberId, to: MemberId) -> SimDuration {
        if self.distant_member.is_some_and(|far| far == from || far == to) { MS * 20 } else { MS }
    }

    fn way(&self, from: MemberId, to: MemberId, number: u64) -> SimDuration {
        let lossy = self.lossy_member.is_some_and(|lossy| lossy == from || lossy == to);
        self.delay(from, to) + if lossy && number.is_multiple_of(3) { MS * 200 } else { SimDuration::ZERO }
    }

    fn fsync(&self, member: MemberId, _: u64, _: SimTime) -> SimDuration {
        if self.slow_disk_member == Some(member) { self.slow_fsync_time } else { MS }
    }

    fn snapshot(&self) -> SimDuration {
        MS * 10_000
    }
}

/// A test cluster with its pending timers and recorded notifications.
struct TestCluster {
    raft: Raft,
    environment: FixedLatencyEnvironment,
    pending_timers: Vec<(SimTime, Effect)>,
    notifications: Vec<(SimTime, Effect)>,
}

impl TestCluster {
    fn new(seed: u64) -> TestCluster {
        let raft = Raft::new(3, A, &Parameters::default().etcd, false, RunKey::new(seed, 0));
        TestCluster { raft, environment: HEALTHY_ENVIRONMENT, pending_timers: Vec::new(), notifications: Vec::new() }
    }

    fn call_raft(&mut self, now: SimTime, act: impl FnOnce(&mut Raft, &mut RaftContext<'_, FixedLatencyEnvironment>)) {
        let mut effects = Vec::new();
        act(&mut self.raft, &mut RaftContext { now, ground: &self.environment, effects: &mut effects });
        for effect in effects {
            match effect {
                Effect::Message(at, _)
                | Effect::Patience(at, ..)
                | Effect::CheckQuorum(at, ..)
                | Effect::Beat(at, ..)
                | Effect::Hangs(at, _)
                | Effect::Meet(at, ..)
                | Effect::Decides(at) => self.pending_timers.push((at, effect)),
                notification => self.notifications.push((now, notification)),
            }
        }
    }

    fn run_until(&mut self, until: SimTime) {
        while let Some(next) = (0..self.pending_timers.len())
            .min_by_key(|i| self.pending_timers[*i].0)
            .filter(|i| self.pending_timers[*i].0 <= until)
        {
            let (now, effect) = self.pending_timers.swap_remove(next);
            match effect {
                Effect::Message(_, slot) => self.call_raft(now, |raft, context| raft.deliver(context, slot)),
                Effect::Patience(_, member, generation) => {
                    self.call_raft(now, |raft, context| raft.on_election_timeout(context, member, generation));
                }
                Effect::CheckQuorum(_, member, check) => {
                    self.call_raft(now, |raft, context| raft.on_check_quorum_timer(context, member, check));
                }
                Effect::Hangs(_, leader) => self.call_raft(now, |raft, context| raft.on_long_fsync(context, leader)),
                Effect::Meet(_, a, b, transitions) => {
                    self.call_raft(now, |raft, context| raft.reconnect(context, a, b, transitions))
                }
                _ => {}
            }
        }
    }

    fn crash(&mut self, now: SimTime, member: MemberId) {
        self.call_raft(now, |raft, context| raft.crash(context, member));
    }

    fn restart(&mut self, now: SimTime, member: MemberId) {
        self.call_raft(now, |raft, context| raft.restart(context, member));
    }

    /// Partitions each of `members` from every other member, and restores all other links.
    fn isolate(&mut self, now: SimTime, members: &[MemberId]) {
        let members = members.to_vec();
        self.call_raft(now, |raft, context| {
            raft.set_connectivity(context, |a, b| !members.contains(&a) && !members.contains(&b))
        });
    }

    fn propose(&mut self, now: SimTime, leader: MemberId) -> Proposal {
        let proposed = self.raft.propose(now, now, leader, &self.environment);
        self.pending_timers.extend(proposed.hangs.map(|at| (at, Effect::Hangs(at, leader))));
        proposed
    }

    fn notification_time(&self, expected: Effect) -> Option<SimTime> {
        self.notifications.iter().find(|(_, notification)| *notification == expected).map(|(at, _)| *at)
    }
}

/// The leader and the followers run their fsyncs in parallel. One slow or distant follower does not delay a commit, but
/// a slow or distant leader does. This is validation case C2 in docs/model/validation.md.
#[test]
fn write_commits_once_the_leader_and_the_faster_follower_persist_it() {
    let commit = |environment: FixedLatencyEnvironment| {
        let mut cluster = TestCluster::new(1);
        cluster.environment = environment;
        cluster.propose(at_ms(0), A).commit.expect("a quorum").saturating_since(at_ms(0))
    };
    assert_eq!(commit(HEALTHY_ENVIRONMENT), MS * 3, "1 ms each for the append, the fsync and the response");
    assert_eq!(
        commit(FixedLatencyEnvironment { slow_disk_member: Some(C), slow_fsync_time: MS * 100, ..HEALTHY_ENVIRONMENT }),
        MS * 3
    );
    assert_eq!(
        commit(FixedLatencyEnvironment { slow_disk_member: Some(A), slow_fsync_time: MS * 100, ..HEALTHY_ENVIRONMENT }),
        MS * 100
    );
    assert_eq!(commit(FixedLatencyEnvironment { distant_member: Some(C), ..HEALTHY_ENVIRONMENT }), MS * 3);
    assert_eq!(commit(FixedLatencyEnvironment { distant_member: Some(A), ..HEALTHY_ENVIRONMENT }), MS * 41);
}

#[test]
fn leader_without_followers_commits_nothing_and_steps_down() {
    let mut cluster = TestCluster::new(1);
    cluster.crash(at_ms(5_000), B);
    cluster.crash(at_ms(5_000), C);
    assert_eq!(cluster.propose(at_ms(5_001), A).commit, None);
    assert_eq!(cluster.raft.leadership_confirmed_at(at_ms(5_001), A, &cluster.environment), None);
    cluster.run_until(at_ms(60_000));
    let after =
        cluster.notification_time(Effect::StepsDown(A, false)).expect("it steps down").saturating_since(at_ms(5_000));
    assert!((MS * 1_000..=MS * 2_000).contains(&after), "{after:?}");
    assert_eq!((cluster.raft.role_of(A), cluster.raft.leader()), (MemberRole::Leaderless, None));
}

/// An entry that is in flight when its leader crashes is still delivered, and later commits. An entry that reached no
/// follower is lost.
#[test]
fn sent_entry_survives_leader_crash_and_unreplicated_entry_is_lost() {
    let mut cluster = TestCluster::new(2);
    cluster.isolate(at_ms(4_000), &[C]);
    let surviving_write = cluster.propose(at_ms(5_000), A);
    cluster.crash(at_ms(5_000), A);
    cluster.isolate(at_ms(5_100), &[]);
    cluster.run_until(at_ms(8_000));
    assert_eq!(cluster.raft.leader(), Some(B), "C lacks the entry, so it gets no vote");
    assert_eq!(
        cluster.raft.poll_entry_status(at_ms(8_000), surviving_write.term, surviving_write.index),
        EntryStatus::Committed
    );

    let mut cluster = TestCluster::new(2);
    cluster.isolate(at_ms(4_999), &[A]);
    let lost = cluster.propose(at_ms(5_000), A);
    assert_eq!(lost.commit, None);
    cluster.run_until(at_ms(5_500));
    assert_eq!(
        cluster.raft.poll_entry_status(at_ms(5_500), lost.term, lost.index),
        EntryStatus::Open,
        "the isolated leader still has the entry"
    );
    cluster.run_until(at_ms(9_000));
    assert_eq!(
        cluster.raft.poll_entry_status(at_ms(9_000), lost.term, lost.index),
        EntryStatus::Lost,
        "a new leader has committed its no-op entry"
    );
    cluster.isolate(at_ms(9_000), &[]);
    cluster.run_until(at_ms(10_000));
    let applied = |member| cluster.raft.applied_index(at_ms(10_000), member, &cluster.environment);
    let leader = cluster.raft.leader().expect("B or C");
    assert_eq!(applied(A), applied(leader), "the old leader has the new one's log");
    assert_eq!(cluster.raft.member(leader).log.term_at(applied(A)), Some(2));
}

/// A partition drops the entry that is in flight to the faster follower, so the commit waits for the slower follower.
#[test]
fn partition_drops_in_flight_entries() {
    let mut cluster = TestCluster::new(1);
    cluster.environment.distant_member = Some(C);
    let now = at_ms(5_000);
    let proposed = cluster.propose(now, A);
    assert_eq!(proposed.commit, Some(now + MS * 3));
    cluster.isolate(now + MS / 2, &[B]);
    assert_eq!(
        cluster.raft.poll_entry_status(now + MS / 2, proposed.term, proposed.index),
        EntryStatus::Due(now + MS * 41)
    );
    cluster.isolate(now + MS, &[]);
    cluster.run_until(now + MS * 200);
    let match_index_of_b = |member| {
        cluster
            .raft
            .member(member)
            .leader_state
            .as_deref()
            .map(|leader_state| leader_state.progress[B.index()].match_index)
    };
    assert!(match_index_of_b(A).expect("A leads") >= proposed.index - 1);
    assert_eq!(
        cluster.raft.applied_index(now + MS * 400, B, &cluster.environment),
        proposed.index,
        "it was sent again"
    );
}

/// etcd draws each election timeout at random (`resetRandomizedElectionTimeout` in etcd-io/raft, raft.go). The follower
/// whose timeout expires first starts the election. That takes 1.18 to 1.28 s on average, depending on the offsets of
/// the two followers' ticks. The test runs 4,000 elections, so the standard error of the mean is below 4 ms.
#[test]
fn leader_failure_is_detected_after_one_to_two_election_timeouts() {
    let crashed_at = at_ms(10_000);
    let election_seconds = |seed| {
        let mut cluster = TestCluster::new(seed);
        cluster.crash(crashed_at, A);
        cluster.run_until(crashed_at + MS * 5_000);
        let notification =
            cluster.notifications.iter().find(|(_, notification)| matches!(notification, Effect::Leads(_)));
        notification.expect("a leader is elected").0.saturating_since(crashed_at).as_secs_f64()
    };
    let times: Vec<f64> = (0..4000).map(election_seconds).collect();
    let mean = times.iter().sum::<f64>() / times.len() as f64;
    // The expected range is 1.18 to 1.28 s for the timeout, plus 6 ms for the election. The election takes two round
    // trips of 2 ms, one fsync at the candidate and one fsync at the voter.
    assert!((1.186..1.286).contains(&mean), "{mean}");
    let late = times.iter().filter(|time| **time > 2.0).count();
    assert!(times.iter().all(|time| *time > 0.8) && late < 80, "a vote may be split: {late}");
}

/// A candidate persists its term and vote before it requests votes. A voter persists its vote before it responds.
#[test]
fn election_takes_two_round_trips_and_two_fsyncs_before_the_noop_entry() {
    let mut cluster = TestCluster::new(3);
    cluster.crash(at_ms(10_000), A);
    cluster.run_until(at_ms(13_000));
    let leader = cluster.raft.leader().expect("a leader is elected");
    let elected_at = cluster.notification_time(Effect::Leads(leader)).expect("the election was reported");
    let timeout_at = elected_at.saturating_since(at_ms(0)).as_nanos() - (MS * 6).as_nanos();
    let phase = cluster.raft.member(leader).first_tick_offset.as_nanos();
    assert_eq!((timeout_at - phase) % (MS * 100).as_nanos(), 0, "the election timeout expires on a tick");
    let leader_state = cluster.raft.member(leader).leader_state.as_deref().expect("it leads");
    assert_eq!(
        leader_state.noop_committed_at,
        elected_at + MS * 3,
        "1 ms each for the append, the fsync and the response"
    );
    assert_eq!(
        cluster.raft.leadership_confirmed_at(elected_at, leader, &cluster.environment),
        Some(elected_at + MS * 5),
        "reads wait for the no-op entry"
    );
}

#[test]
fn member_with_a_stale_log_cannot_win_an_election() {
    let mut cluster = TestCluster::new(3);
    cluster.isolate(at_ms(4_000), &[C]);
    cluster.propose(at_ms(5_000), A);
    cluster.run_until(at_ms(8_000));
    assert_eq!(cluster.raft.role_of(C), MemberRole::Leaderless);
    cluster.crash(at_ms(8_000), A);
    cluster.isolate(at_ms(8_001), &[]);
    cluster.run_until(at_ms(12_000));
    assert_eq!(cluster.raft.leader(), Some(B), "C returned too late to be sent the entry: it cannot lead");
    assert_eq!(cluster.raft.term(B), 2, "C did not raise the term while isolated");
}

/// A restarted member gets the entries that it missed, or a snapshot if the leader has discarded those entries. The
/// member cannot acknowledge new entries or serve reads until it has caught up.
#[test]
fn restarted_member_catches_up_by_entries_or_snapshot() {
    let commit_latency_after_missing = |missed: u64| {
        let mut cluster = TestCluster::new(1);
        cluster.crash(at_ms(1_000), C);
        for entry in 0..missed {
            cluster.propose(at_ms(1_001 + entry), A);
        }
        let restarted_at = at_ms(100_000);
        cluster.restart(restarted_at, C);
        cluster.run_until(restarted_at + MS * 150);
        cluster.crash(restarted_at + MS * 150, B);
        let proposed = cluster.propose(restarted_at + MS * 151, A);
        proposed.commit.expect("C and A").saturating_since(restarted_at + MS * 151)
    };
    assert_eq!(commit_latency_after_missing(0), MS * 3);
    let ms_per_entry = 1000.0 / (10.0 * 1024.0);
    let entries = commit_latency_after_missing(3_000).as_secs_f64() * 1e3;
    assert!(
        (3_000.0 * ms_per_entry - 160.0..3_000.0 * ms_per_entry).contains(&entries),
        "{entries} ms for 3,000 entries of 1 KiB"
    );
    let snapshot = commit_latency_after_missing(30_000).as_secs_f64() * 1e3;
    assert!((10_000.0 - 160.0..10_000.0).contains(&snapshot), "{snapshot} ms");
}

/// An isolated leader serves increasingly stale serializable reads and confirms no linearizable read.
#[test]
fn serializable_reads_at_an_isolated_member_are_stale() {
    let mut cluster = TestCluster::new(1);
    cluster.isolate(at_ms(5_000), &[A]);
    cluster.run_until(at_ms(9_000));
    let leader = cluster.raft.leader().expect("B or C");
    let proposed = cluster.propose(at_ms(9_000), leader);
    cluster.run_until(at_ms(9_500));
    let applied = |member| cluster.raft.applied_index(at_ms(9_500), member, &cluster.environment);
    assert_eq!((applied(B), applied(C)), (proposed.index, proposed.index));
    assert_eq!(applied(A), proposed.index - 2, "it lacks the new leader's first entry, and the write");
}

#[test]
fn fully_partitioned_members_elect_a_leader_once_reconnected() {
    for seed in 0..50 {
        let mut cluster = TestCluster::new(seed);
        cluster.isolate(at_ms(5_000), &[A, B, C]);
        cluster.run_until(at_ms(30_000));
        assert_eq!(cluster.raft.leader(), None);
        assert!([A, B, C].iter().all(|member| cluster.raft.term(*member) == 1), "pre-vote raises no term");
        cluster.isolate(at_ms(30_000), &[]);
        cluster.run_until(at_ms(34_000));
        assert!(cluster.raft.leader_with_quorum().is_some(), "seed {seed}");
    }
}

/// etcd's procedure removes a failed member before it adds another (etcd-io/website, op-guide/runtime-configuration).
/// Once two failed members of five are removed, the cluster tolerates a third failure. A learner counts toward the
/// quorum only after its promotion.
#[test]
fn member_removal_lowers_the_quorum_and_only_learner_promotion_raises_it() {
    let (d, e) = (MemberId(3), MemberId(4));
    let mut cluster = TestCluster::new(1);
    cluster.raft = Raft::new(5, A, &Parameters::default().etcd, false, RunKey::new(1, 0));
    for (ms, member) in [(10, d), (20, e)] {
        cluster.crash(at_ms(ms), member);
    }
    let commit_change = |cluster: &mut TestCluster, ms: u64, change| {
        let proposed = cluster
            .raft
            .propose_change(at_ms(ms), A, change, &HEALTHY_ENVIRONMENT)
            .expect("no other change is pending");
        assert_eq!(cluster.raft.propose_change(at_ms(ms), A, change, &HEALTHY_ENVIRONMENT), None, "one at a time");
        let commit = proposed.commit.expect("the leader has a quorum");
        let mut applied_change = None;
        cluster.call_raft(commit, |raft, context| applied_change = raft.resolve_pending_change(context));
        assert_eq!(applied_change, Some(change));
    };
    assert_eq!((cluster.raft.voter_count(), cluster.raft.quorum()), (5, 3));
    commit_change(&mut cluster, 30, MemberChange::Replace(d));
    assert_eq!((cluster.raft.voter_count(), cluster.raft.quorum()), (4, 3));
    commit_change(&mut cluster, 40, MemberChange::Replace(e));
    assert_eq!((cluster.raft.voter_count(), cluster.raft.quorum()), (3, 2));
    cluster.crash(at_ms(50), C);
    assert!(
        cluster.raft.propose(at_ms(60), at_ms(60), A, &HEALTHY_ENVIRONMENT).commit.is_some(),
        "two of three voters are a quorum"
    );
    cluster.restart(at_ms(100), d);
    cluster.run_until(at_ms(5_000));
    assert!(!cluster.raft.has_caught_up(at_ms(5_000), d, 0.9), "the snapshot takes ten seconds");
    assert_eq!(cluster.raft.quorum(), 2, "a learner does not vote");
    cluster.run_until(at_ms(11_000));
    assert!(cluster.raft.has_caught_up(at_ms(11_000), d, 0.9));
    let write = cluster.raft.propose(at_ms(11_000), at_ms(11_000), A, &HEALTHY_ENVIRONMENT);
    let read_confirmed_at = cluster.raft.leadership_confirmed_at(at_ms(11_000), A, &HEALTHY_ENVIRONMENT);
    assert!(write.commit.is_some() && read_confirmed_at.is_some());
    cluster.crash(at_ms(11_010), B);
    assert_eq!(
        cluster.raft.propose(at_ms(11_020), at_ms(11_020), A, &HEALTHY_ENVIRONMENT).commit,
        None,
        "a learner does not count"
    );
    cluster.restart(at_ms(11_030), B);
    cluster.run_until(at_ms(11_900));
    commit_change(&mut cluster, 11_900, MemberChange::Promote(d));
    assert_eq!((cluster.raft.voter_count(), cluster.raft.quorum()), (4, 3));
}

/// TCP retransmits a lost message, and later messages queue behind it. Packet loss at one follower delays no commit.
/// Packet loss at the leader delays an entry if the messages to both followers are lost.
#[test]
fn retransmitted_entry_delays_later_entries() {
    let commits = |lossy| {
        let mut cluster = TestCluster::new(1);
        cluster.environment = FixedLatencyEnvironment { lossy_member: lossy, ..HEALTHY_ENVIRONMENT };
        let base = cluster.raft.member(A).log.last_index();
        let mut took = Vec::new();
        for (index, ms) in (base + 1..).zip((10_000..10_060).step_by(10)) {
            let at = at_ms(ms);
            let proposed = cluster.raft.propose(at, at, A, &cluster.environment);
            assert_eq!(proposed.index, index);
            let commit = proposed.commit.expect("the leader has a quorum");
            took.push((index % 3, commit.saturating_since(at).as_nanos() / 1_000_000));
        }
        took
    };
    assert!(commits(Some(C)).iter().all(|(_, took)| *took == 3), "the other follower is in time");
    let mut held_until = 0;
    for (number, (remainder, took)) in (0u64..).zip(commits(Some(A))) {
        let commit_without_queueing = number * 10 + if remainder == 0 { 403 } else { 3 };
        held_until = commit_without_queueing.max(held_until);
        assert!((held_until..=held_until + 200).contains(&(number * 10 + took)), "{number}: {took}");
        assert!(remainder != 0 || took >= 400, "{number}: {took}");
    }
}

/// A leader sends its entries and then blocks on the fsync without sending heartbeats (`raftNode.start` in
/// etcd-io/etcd, server/etcdserver/raft.go). The followers start an election after one to two election timeouts.
#[test]
fn leader_blocked_past_the_election_timeout_is_replaced_but_its_entry_commits() {
    let replacement_count = |fsync_ms: u64| {
        let is_replaced = |seed: &u64| {
            let mut cluster = TestCluster::new(*seed);
            cluster.environment = FixedLatencyEnvironment {
                slow_disk_member: Some(A),
                slow_fsync_time: MS * fsync_ms,
                ..HEALTHY_ENVIRONMENT
            };
            let written = cluster.propose(at_ms(10_000), A);
            cluster.environment = HEALTHY_ENVIRONMENT;
            cluster.run_until(at_ms(20_000));
            assert_eq!(
                cluster.raft.poll_entry_status(at_ms(20_000), written.term, written.index),
                EntryStatus::Committed,
                "it had been sent"
            );
            cluster.raft.leader_with_quorum().expect("a leader") != A
        };
        (0..50).filter(is_replaced).count()
    };
    let [short, long, longer] = [800, 1_300, 2_100].map(replacement_count);
    assert!(short == 0 && (10..45).contains(&long) && longer == 50, "{short}, {long} and {longer} of 50");
}

/// A leader still commits entries if all its fsyncs are long. Between one fsync and the next, the leader sends entries
/// and receives responses.
#[test]
fn leader_makes_progress_between_long_fsyncs() {
    let mut cluster = TestCluster::new(1);
    cluster.environment =
        FixedLatencyEnvironment { slow_disk_member: Some(A), slow_fsync_time: MS * 900, ..HEALTHY_ENVIRONMENT };
    let entries: Vec<Proposal> = (0..4).map(|count| cluster.propose(at_ms(10_000 + 10 * count), A)).collect();
    cluster.run_until(at_ms(10_950));
    let committed = |cluster: &mut TestCluster, ms| {
        let is_committed = |entry: &Proposal| {
            cluster.raft.poll_entry_status(at_ms(ms), entry.term, entry.index) == EntryStatus::Committed
        };
        entries.iter().map(is_committed).collect::<Vec<bool>>()
    };
    assert_eq!(committed(&mut cluster, 10_950), [true, false, false, false], "the first fsync is over");
    cluster.run_until(at_ms(11_850));
    assert_eq!(committed(&mut cluster, 11_850), [true; 4], "the others shared the second one");
    assert_eq!(cluster.raft.leader(), Some(A));
}
