//! Single mechanisms, told by hand: who commits what, and when.

use super::*;
use crate::parameters::Parameters;

const MS: SimDuration = SimDuration::from_nanos(1_000_000);
const A: MemberId = MemberId(0);
const B: MemberId = MemberId(1);
const C: MemberId = MemberId(2);

fn at_ms(ms: u64) -> SimTime {
    SimTime::ZERO + MS * ms
}

/// Every way takes 1 ms, every fsync 1 ms, on the slow member longer.
struct Even {
    slow: Option<MemberId>,
    slow_fsync: SimDuration,
    far: Option<MemberId>,
    /// Its first message of all numbers divisible by three is lost, both ways, and repeated after 200 ms.
    lossy: Option<MemberId>,
}

const EVEN: Even = Even { slow: None, slow_fsync: SimDuration::ZERO, far: None, lossy: None };

impl Ground for Even {
    fn delay(&self, from: MemberId, to: MemberId) -> SimDuration {
        if self.far.is_some_and(|far| far == from || far == to) { MS * 20 } else { MS }
    }

    fn way(&self, from: MemberId, to: MemberId, number: u64) -> SimDuration {
        let lossy = self.lossy.is_some_and(|lossy| lossy == from || lossy == to);
        self.delay(from, to) + if lossy && number.is_multiple_of(3) { MS * 200 } else { SimDuration::ZERO }
    }

    fn fsync(&self, member: MemberId, _: u64, _: SimTime) -> SimDuration {
        if self.slow == Some(member) { self.slow_fsync } else { MS }
    }

    fn snapshot(&self) -> SimDuration {
        MS * 10_000
    }
}

/// Members, what they wait for, and what was told of them.
struct Stage {
    raft: Raft,
    ground: Even,
    to_come: Vec<(SimTime, Effect)>,
    news: Vec<(SimTime, Effect)>,
}

impl Stage {
    fn new(seed: u64) -> Stage {
        let raft = Raft::new(3, A, &Parameters::default().etcd, false, RunKey::new(seed, 0));
        Stage { raft, ground: EVEN, to_come: Vec::new(), news: Vec::new() }
    }

    fn turn(&mut self, now: SimTime, act: impl FnOnce(&mut Raft, &mut Turn<'_, Even>)) {
        let mut effects = Vec::new();
        act(&mut self.raft, &mut Turn { now, ground: &self.ground, effects: &mut effects });
        for effect in effects {
            match effect {
                Effect::Message(at, _)
                | Effect::Patience(at, ..)
                | Effect::CheckQuorum(at, ..)
                | Effect::Beat(at, ..)
                | Effect::Hangs(at, _)
                | Effect::Meet(at, ..)
                | Effect::Decides(at) => self.to_come.push((at, effect)),
                news => self.news.push((now, news)),
            }
        }
    }

    fn run(&mut self, until: SimTime) {
        while let Some(next) =
            (0..self.to_come.len()).min_by_key(|i| self.to_come[*i].0).filter(|i| self.to_come[*i].0 <= until)
        {
            let (now, effect) = self.to_come.swap_remove(next);
            match effect {
                Effect::Message(_, place) => self.turn(now, |raft, turn| raft.deliver(turn, place)),
                Effect::Patience(_, member, clock) => {
                    self.turn(now, |raft, turn| raft.patience_ends(turn, member, clock));
                }
                Effect::CheckQuorum(_, member, check) => {
                    self.turn(now, |raft, turn| raft.check_quorum(turn, member, check));
                }
                Effect::Hangs(_, leader) => self.turn(now, |raft, turn| raft.hangs(turn, leader)),
                Effect::Meet(_, a, b, turns) => self.turn(now, |raft, turn| raft.meet(turn, a, b, turns)),
                _ => {}
            }
        }
    }

    fn die(&mut self, now: SimTime, member: MemberId) {
        self.turn(now, |raft, turn| raft.die(turn, member));
    }

    fn start(&mut self, now: SimTime, member: MemberId) {
        self.turn(now, |raft, turn| raft.start(turn, member));
    }

    /// Cuts these members off from all others, and heals everything else.
    fn cut_off(&mut self, now: SimTime, members: &[MemberId]) {
        let members = members.to_vec();
        self.turn(now, |raft, turn| raft.ways(turn, |a, b| !members.contains(&a) && !members.contains(&b)));
    }

    fn propose(&mut self, now: SimTime, leader: MemberId) -> Proposed {
        let proposed = self.raft.propose(now, now, leader, &self.ground);
        self.to_come.extend(proposed.hangs.map(|at| (at, Effect::Hangs(at, leader))));
        proposed
    }

    fn when(&self, wanted: Effect) -> Option<SimTime> {
        self.news.iter().find(|(_, news)| *news == wanted).map(|(at, _)| *at)
    }
}

/// C2 of docs/validation.md: the fsyncs of leader and follower overlap; one slow follower changes nothing, one slow leader
/// everything; so does a far follower, and so does a far leader.
#[test]
fn a_write_commits_with_the_leader_and_the_faster_follower() {
    let commit = |ground: Even| {
        let mut stage = Stage::new(1);
        stage.ground = ground;
        stage.propose(at_ms(0), A).commit.expect("a quorum").saturating_since(at_ms(0))
    };
    assert_eq!(commit(EVEN), MS * 3, "1 there, 1 on disk, 1 back");
    assert_eq!(commit(Even { slow: Some(C), slow_fsync: MS * 100, ..EVEN }), MS * 3);
    assert_eq!(commit(Even { slow: Some(A), slow_fsync: MS * 100, ..EVEN }), MS * 100);
    assert_eq!(commit(Even { far: Some(C), ..EVEN }), MS * 3);
    assert_eq!(commit(Even { far: Some(A), ..EVEN }), MS * 41);
}

#[test]
fn a_leader_without_followers_commits_nothing_and_steps_down() {
    let mut stage = Stage::new(1);
    stage.die(at_ms(5_000), B);
    stage.die(at_ms(5_000), C);
    assert_eq!(stage.propose(at_ms(5_001), A).commit, None);
    assert_eq!(stage.raft.confirm(at_ms(5_001), A, &stage.ground), None);
    stage.run(at_ms(60_000));
    let after = stage.when(Effect::StepsDown(A, false)).expect("it steps down").saturating_since(at_ms(5_000));
    assert!((MS * 1_000..=MS * 2_000).contains(&after), "{after:?}");
    assert_eq!((stage.raft.view(A), stage.raft.leader()), (View::Leaderless, None));
}

/// An entry that was on its way when its leader died arrives; it survives, and one that had not left does not.
#[test]
fn what_was_sent_before_the_leaders_death_arrives_and_what_reached_nobody_is_lost() {
    let mut stage = Stage::new(2);
    stage.cut_off(at_ms(4_000), &[C]);
    let survives = stage.propose(at_ms(5_000), A);
    stage.die(at_ms(5_000), A);
    stage.cut_off(at_ms(5_100), &[]);
    stage.run(at_ms(8_000));
    assert_eq!(stage.raft.leader(), Some(B), "C lacks the entry, so it gets no vote");
    assert_eq!(stage.raft.fate(at_ms(8_000), survives.term, survives.index), Fate::Committed);

    let mut stage = Stage::new(2);
    stage.cut_off(at_ms(4_999), &[A]);
    let lost = stage.propose(at_ms(5_000), A);
    assert_eq!(lost.commit, None);
    stage.run(at_ms(5_500));
    assert_eq!(stage.raft.fate(at_ms(5_500), lost.term, lost.index), Fate::Open, "its leader holds it");
    stage.run(at_ms(9_000));
    assert_eq!(stage.raft.fate(at_ms(9_000), lost.term, lost.index), Fate::Lost, "another leader has begun");
    stage.cut_off(at_ms(9_000), &[]);
    stage.run(at_ms(10_000));
    let applied = |member| stage.raft.applied(at_ms(10_000), member, &stage.ground);
    let leader = stage.raft.leader().expect("B or C");
    assert_eq!(applied(A), applied(leader), "the old leader has the new one's log");
    assert_eq!(stage.raft.at(leader).log.term_at(applied(A)), Some(2));
}

/// An entry on its way over a link that is cut never arrives, and its commit waits for the slower follower.
#[test]
fn a_cut_link_loses_what_is_on_it() {
    let mut stage = Stage::new(1);
    stage.ground.far = Some(C);
    let now = at_ms(5_000);
    let proposed = stage.propose(now, A);
    assert_eq!(proposed.commit, Some(now + MS * 3));
    stage.cut_off(now + MS / 2, &[B]);
    assert_eq!(stage.raft.fate(now + MS / 2, proposed.term, proposed.index), Fate::Due(now + MS * 41));
    stage.cut_off(now + MS, &[]);
    stage.run(now + MS * 200);
    let log = |member| stage.raft.at(member).lead.as_deref().map(|lead| lead.progress[B.index()].matched);
    assert!(log(A).expect("A leads") >= proposed.index - 1);
    assert_eq!(stage.raft.applied(now + MS * 400, B, &stage.ground), proposed.index, "it was sent again");
}

/// etcd-io/raft, raft.go, `resetRandomizedElectionTimeout`: the first of two followers loses patience after 1.18 to 1.28 s on
/// average, by the phases of their ticks. 4000 elections; the standard error of the mean is below 4 ms.
#[test]
fn a_dead_leader_is_detected_after_one_to_two_election_timeouts() {
    let died = at_ms(10_000);
    let elected = |seed| {
        let mut stage = Stage::new(seed);
        stage.die(died, A);
        stage.run(died + MS * 5_000);
        let news = stage.news.iter().find(|(_, news)| matches!(news, Effect::Leads(_)));
        news.expect("someone leads").0.saturating_since(died).as_secs_f64()
    };
    let times: Vec<f64> = (0..4000).map(elected).collect();
    let mean = times.iter().sum::<f64>() / times.len() as f64;
    // Two rounds of 2 ms, the candidate's and the voter's fsync: 6 ms.
    assert!((1.186..1.286).contains(&mean), "{mean}");
    let late = times.iter().filter(|time| **time > 2.0).count();
    assert!(times.iter().all(|time| *time > 0.8) && late < 80, "a vote may be split: {late}");
}

/// A candidate's term and vote are on disk before it asks, the voter's before it answers.
#[test]
fn an_election_takes_two_rounds_and_two_fsyncs_and_the_first_entry_one_more_of_each() {
    let mut stage = Stage::new(3);
    stage.die(at_ms(10_000), A);
    stage.run(at_ms(13_000));
    let leader = stage.raft.leader().expect("someone leads");
    let led = stage.when(Effect::Leads(leader)).expect("since then");
    let patience = led.saturating_since(at_ms(0)).as_nanos() - (MS * 6).as_nanos();
    let phase = stage.raft.at(leader).tick_phase.as_nanos();
    assert_eq!((patience - phase) % (MS * 100).as_nanos(), 0, "its patience ended with a tick");
    let lead = stage.raft.at(leader).lead.as_deref().expect("it leads");
    assert_eq!(lead.first_commit, led + MS * 3, "1 there, 1 on disk, 1 back");
    assert_eq!(stage.raft.confirm(led, leader, &stage.ground), Some(led + MS * 5), "no read before that");
}

#[test]
fn a_member_that_hears_its_leader_does_not_vote_and_one_with_an_older_log_gets_no_vote() {
    let mut stage = Stage::new(3);
    stage.cut_off(at_ms(4_000), &[C]);
    stage.propose(at_ms(5_000), A);
    stage.run(at_ms(8_000));
    assert_eq!(stage.raft.view(C), View::Leaderless);
    stage.die(at_ms(8_000), A);
    stage.cut_off(at_ms(8_001), &[]);
    stage.run(at_ms(12_000));
    assert_eq!(stage.raft.leader(), Some(B), "C returned too late to be sent the entry: it cannot lead");
    assert_eq!(stage.raft.term(B), 2, "C did not disturb before");
}

/// A member that was away is sent what it lacks, or the database where the leader has it no more; until then it counts for
/// no commit, and reads there wait.
#[test]
fn a_member_that_was_away_catches_up_by_entries_or_by_a_snapshot() {
    let caught_up_after = |missed: u64| {
        let mut stage = Stage::new(1);
        stage.die(at_ms(1_000), C);
        for entry in 0..missed {
            stage.propose(at_ms(1_001 + entry), A);
        }
        let back = at_ms(100_000);
        stage.start(back, C);
        stage.run(back + MS * 150);
        stage.die(back + MS * 150, B);
        let proposed = stage.propose(back + MS * 151, A);
        proposed.commit.expect("C and A").saturating_since(back + MS * 151)
    };
    assert_eq!(caught_up_after(0), MS * 3);
    let kib = 1000.0 / (10.0 * 1024.0);
    let entries = caught_up_after(3_000).as_secs_f64() * 1e3;
    assert!((3_000.0 * kib - 160.0..3_000.0 * kib).contains(&entries), "{entries} ms for 3,000 entries of 1 KiB");
    let snapshot = caught_up_after(30_000).as_secs_f64() * 1e3;
    assert!((10_000.0 - 160.0..10_000.0).contains(&snapshot), "{snapshot} ms");
}

/// A cut-off leader answers serializable reads, ever staler; it confirms no linearizable one.
#[test]
fn serializable_reads_at_a_cut_off_member_are_stale() {
    let mut stage = Stage::new(1);
    stage.cut_off(at_ms(5_000), &[A]);
    stage.run(at_ms(9_000));
    let leader = stage.raft.leader().expect("B or C");
    let proposed = stage.propose(at_ms(9_000), leader);
    stage.run(at_ms(9_500));
    let applied = |member| stage.raft.applied(at_ms(9_500), member, &stage.ground);
    assert_eq!((applied(B), applied(C)), (proposed.index, proposed.index));
    assert_eq!(applied(A), proposed.index - 2, "it lacks the new leader's first entry, and the write");
}

#[test]
fn three_members_that_are_apart_have_no_leader_and_elect_one_when_they_meet_again() {
    for seed in 0..50 {
        let mut stage = Stage::new(seed);
        stage.cut_off(at_ms(5_000), &[A, B, C]);
        stage.run(at_ms(30_000));
        assert_eq!(stage.raft.leader(), None);
        assert!([A, B, C].iter().all(|member| stage.raft.term(*member) == 1), "pre-vote raises no term");
        stage.cut_off(at_ms(30_000), &[]);
        stage.run(at_ms(34_000));
        assert!(stage.raft.leader_of_a_quorum().is_some(), "seed {seed}");
    }
}

/// etcd-io/website, op-guide/runtime-configuration: a dead member leaves before another one comes. With it gone, five
/// members of which two are dead bear the death of a third; an empty one in its place counts only when it has caught up.
#[test]
fn a_dead_member_that_leaves_lowers_the_quorum_and_a_learner_raises_it_only_when_it_votes() {
    let (d, e) = (MemberId(3), MemberId(4));
    let mut stage = Stage::new(1);
    stage.raft = Raft::new(5, A, &Parameters::default().etcd, false, RunKey::new(1, 0));
    for (ms, member) in [(10, d), (20, e)] {
        stage.die(at_ms(ms), member);
    }
    let leaves = |stage: &mut Stage, ms: u64, change| {
        let proposed = stage.raft.propose_change(at_ms(ms), A, change, &EVEN).expect("no other is under way");
        assert_eq!(stage.raft.propose_change(at_ms(ms), A, change, &EVEN), None, "one at a time");
        let commit = proposed.commit.expect("a quorum is there");
        let mut settled = None;
        stage.turn(commit, |raft, turn| settled = raft.settle_change(turn));
        assert_eq!(settled, Some(change));
    };
    assert_eq!((stage.raft.voters(), stage.raft.quorum()), (5, 3));
    leaves(&mut stage, 30, MemberChange::Replace(d));
    assert_eq!((stage.raft.voters(), stage.raft.quorum()), (4, 3));
    leaves(&mut stage, 40, MemberChange::Replace(e));
    assert_eq!((stage.raft.voters(), stage.raft.quorum()), (3, 2));
    stage.die(at_ms(50), C);
    assert!(stage.raft.propose(at_ms(60), at_ms(60), A, &EVEN).commit.is_some(), "two of three decide");
    stage.start(at_ms(100), d);
    stage.run(at_ms(5_000));
    assert!(!stage.raft.has_caught_up(at_ms(5_000), d, 0.9), "the database takes ten seconds");
    assert_eq!(stage.raft.quorum(), 2, "it learns");
    stage.run(at_ms(11_000));
    assert!(stage.raft.has_caught_up(at_ms(11_000), d, 0.9));
    let write = stage.raft.propose(at_ms(11_000), at_ms(11_000), A, &EVEN);
    let without = stage.raft.confirm(at_ms(11_000), A, &EVEN);
    assert!(write.commit.is_some() && without.is_some());
    stage.die(at_ms(11_010), B);
    assert_eq!(stage.raft.propose(at_ms(11_020), at_ms(11_020), A, &EVEN).commit, None, "a learner does not count");
    stage.start(at_ms(11_030), B);
    stage.run(at_ms(11_900));
    leaves(&mut stage, 11_900, MemberChange::Promote(d));
    assert_eq!((stage.raft.voters(), stage.raft.quorum()), (4, 3));
}

/// What is lost is repeated by TCP, and what was sent after it waits behind it; a lossy follower delays no commit, a lossy
/// leader those whose every way is hit.
#[test]
fn a_lost_entry_is_repeated_and_holds_up_those_after_it() {
    let commits = |lossy| {
        let mut stage = Stage::new(1);
        stage.ground = Even { lossy, ..EVEN };
        let base = stage.raft.at(A).log.last();
        let mut took = Vec::new();
        for (index, ms) in (base + 1..).zip((10_000..10_060).step_by(10)) {
            let at = at_ms(ms);
            let proposed = stage.raft.propose(at, at, A, &stage.ground);
            assert_eq!(proposed.index, index);
            let commit = proposed.commit.expect("a quorum is there");
            took.push((index % 3, commit.saturating_since(at).as_nanos() / 1_000_000));
        }
        took
    };
    assert!(commits(Some(C)).iter().all(|(_, took)| *took == 3), "the other follower is in time");
    let mut held_until = 0;
    for (number, (turn, took)) in (0u64..).zip(commits(Some(A))) {
        let alone = number * 10 + if turn == 0 { 403 } else { 3 };
        held_until = alone.max(held_until);
        assert!((held_until..=held_until + 200).contains(&(number * 10 + took)), "{number}: {took}");
        assert!(turn != 0 || took >= 400, "{number}: {took}");
    }
}

/// etcd-io/etcd server/etcdserver/raft.go, `start`: a leader sends its entries, then waits for its fsync, and sends no heartbeat
/// meanwhile. Followers wait for one to two election time-outs.
#[test]
fn a_leader_that_hangs_in_an_fsync_loses_its_place_if_that_outlasts_patience_but_not_its_entry() {
    let replaced = |fsync_ms: u64| {
        let of = |seed: &u64| {
            let mut stage = Stage::new(*seed);
            stage.ground = Even { slow: Some(A), slow_fsync: MS * fsync_ms, ..EVEN };
            let written = stage.propose(at_ms(10_000), A);
            stage.ground = EVEN;
            stage.run(at_ms(20_000));
            assert_eq!(
                stage.raft.fate(at_ms(20_000), written.term, written.index),
                Fate::Committed,
                "it had been sent"
            );
            stage.raft.leader_of_a_quorum().expect("somebody leads") != A
        };
        (0..50).filter(of).count()
    };
    let [short, long, longer] = [800, 1_300, 2_100].map(replaced);
    assert!(short == 0 && (10..45).contains(&long) && longer == 50, "{short}, {long} and {longer} of 50");
}

/// A leader whose every fsync is long is slow, but not useless: with each turn of its loop entries go out and answers come in.
#[test]
fn a_leader_goes_on_between_two_long_fsyncs() {
    let mut stage = Stage::new(1);
    stage.ground = Even { slow: Some(A), slow_fsync: MS * 900, ..EVEN };
    let entries: Vec<Proposed> = (0..4).map(|count| stage.propose(at_ms(10_000 + 10 * count), A)).collect();
    stage.run(at_ms(10_950));
    let fates = |stage: &mut Stage, ms| {
        let of = |entry: &Proposed| stage.raft.fate(at_ms(ms), entry.term, entry.index) == Fate::Committed;
        entries.iter().map(of).collect::<Vec<bool>>()
    };
    assert_eq!(fates(&mut stage, 10_950), [true, false, false, false], "the first fsync is over");
    stage.run(at_ms(11_850));
    assert_eq!(fates(&mut stage, 11_850), [true; 4], "the others shared the second one");
    assert_eq!(stage.raft.leader(), Some(A));
}
