//! API requests during etcd partitions, quorum loss and recovery.

use crate::harness::{
    TestScenario, at_minute, base_scenario, failure_count, find_timeline_event, metric_value, optional_metric_value,
    request_stats,
};
use sim_eks::Record;
use sim_eks::plan::{Change, PartitionTarget, Step, ZoneId};
use sim_kernel::SimDuration;

fn etcd_partition(target: PartitionTarget, seconds: u64) -> Change {
    Change::EtcdPartition { target, lasts: Some(SimDuration::from_secs(seconds)) }
}

fn etcd_member_failure(zone: u8, seconds: u64) -> Change {
    Change::EtcdMemberLoss { zone: Some(ZoneId(zone)), lasts: Some(SimDuration::from_secs(seconds)) }
}

/// Returns a scenario with API servers in zones b and c and the etcd leader in zone a. `change` happens at minute 10.
/// EKS does not replace failed etcd members in this scenario.
fn etcd_fault_scenario(change: Change) -> TestScenario {
    let scenario = base_scenario(120)
        .pin_control_plane("b,c", "a", "b")
        .with_external_clients()
        .set("control_plane.repair", "false");
    scenario.with_duration_minutes(20).at(10, change)
}

/// Returns the times of the first and the last occurrence of a timeline event, in seconds after the fault at minute 10.
fn first_and_last_event_seconds(record: &Record, text: &str) -> (f64, f64) {
    let found = find_timeline_event(record, text).unwrap_or_else(|| panic!("no timeline event matches {text}"));
    let since = |at: sim_kernel::SimTime| at.saturating_since(at_minute(10)).as_secs_f64();
    (since(found.first), since(found.last))
}

/// An isolated leader cannot commit writes. It steps down after one to two election timeouts (`CheckQuorum` in
/// etcd-io/raft, raft.go). Meanwhile the other two members elect a new leader. Requests that the API servers send to
/// the isolated member time out after 7 s.
#[test]
fn isolated_leader_steps_down_and_is_replaced() {
    let record = etcd_fault_scenario(etcd_partition(PartitionTarget::Leader, 60)).run_to_end();
    assert!((1.0..2.0).contains(&first_and_last_event_seconds(&record, "etcd/steps-down eu-west-1a").0));
    assert!((0.9..2.5).contains(&first_and_last_event_seconds(&record, "etcd/elected 2").0));
    let renewals = request_stats(&record, "kubelet", "renew node lease");
    assert!(failure_count(renewals, "5xx") > 100, "a third of the calls go to the member in a: {:?}", renewals.failed);
    let (first, last) = first_and_last_event_seconds(&record, "request/failed kubelet 5xx");
    assert!((7.0..7.3).contains(&first), "{first}");
    assert!((59.0..67.3).contains(&last), "{last}: until the partition heals and its queued requests time out");
    assert!(find_timeline_event(&record, "etcd/healed").is_some());
}

/// An isolated follower does not affect the other members. When the follower rejoins, Raft's pre-vote phase keeps it
/// from deposing the leader.
#[test]
fn isolated_follower_causes_no_election() {
    let cut = etcd_fault_scenario(etcd_partition(PartitionTarget::Zone(ZoneId(2)), 60));
    let record = cut.run_to_end();
    assert_eq!(optional_metric_value(&record, "etcd.election"), None);
    assert!(
        find_timeline_event(&record, "etcd/elected").is_none()
            && find_timeline_event(&record, "etcd/steps-down").is_none()
    );
    assert!((7.0..7.3).contains(&first_and_last_event_seconds(&record, "request/failed kubelet 5xx").0));
    let without_pre_vote = cut.set("etcd.pre_vote", "false").run_to_end();
    assert!(
        first_and_last_event_seconds(&without_pre_vote, "etcd/steps-down").0 > 60.0,
        "the returning member's term is newer"
    );
    assert!((60.0..67.0).contains(&first_and_last_event_seconds(&without_pre_vote, "etcd/elected").0));
}

#[test]
fn fully_partitioned_members_elect_a_leader_once_reconnected() {
    let record = etcd_fault_scenario(etcd_partition(PartitionTarget::All, 60)).run_to_end();
    assert!((1.0..2.0).contains(&first_and_last_event_seconds(&record, "etcd/steps-down").0));
    let elected = first_and_last_event_seconds(&record, "etcd/elected 2");
    assert!((60.0..64.0).contains(&elected.0), "{elected:?}");
    assert!((metric_value(&record, "etcd.election") - elected.0).abs() < 1e-6);
    assert!((7.0..70.0).contains(&first_and_last_event_seconds(&record, "request/failed kubelet 5xx").1));
}

/// Two of three etcd members fail, so the leader steps down and requests wait or fail. Then one failed member restarts,
/// and the two running members elect a leader.
#[test]
fn one_restarted_member_restores_the_quorum() {
    let lost = etcd_fault_scenario(etcd_member_failure(1, 60)).at(10, etcd_member_failure(2, 500));
    let record = lost.set("etcd.member_start_time", "10s").run_to_end();
    assert!((1.0..2.0).contains(&first_and_last_event_seconds(&record, "etcd/steps-down eu-west-1a").0));
    let elected = first_and_last_event_seconds(&record, "elected leader for term").0;
    assert!((70.0..74.0).contains(&elected), "{elected}");
    assert_eq!(metric_value(&record, "etcd.election"), elected);
    assert!(record.balances.iter().all(|balance| balance.holds()), "{:?}", record.balances);
}

/// When the etcd leader fails, the outcome of a request depends on how far the request has progressed. A write that a
/// follower has forwarded to the failed leader is lost. A request that is queued at a follower goes to the next leader.
/// An entry that is already replicated commits.
///
/// Sources in etcd-io/etcd: `ReqTimeout` in server/config, and client/v3, which never retries a write.
#[test]
fn leader_failure_loses_forwarded_writes_but_not_queued_ones() {
    let leader_fails = |seed| {
        let loss = Change::EtcdMemberLoss { zone: None, lasts: Some(SimDuration::from_secs(60)) };
        base_scenario(600)
            .pin_control_plane("b,c", "a", "b")
            .with_external_clients()
            .with_duration_minutes(12)
            .seed(seed)
            .at(10, loss)
            .run_to_end()
    };
    let records: Vec<Record> = (0..12).map(leader_fails).collect();
    let count = |text: &str| -> u64 {
        records.iter().filter_map(|record| find_timeline_event(record, text)).map(|f| f.count).sum()
    };
    let forwarded = count("a follower had forwarded it to the failed leader");
    let waited = count("etcd/waited");
    let lost: f64 = records.iter().map(|record| metric_value(record, "etcd.writes_lost")).sum();
    assert!(
        forwarded > 100 && waited > 10,
        "followers forward to the failed leader until they time out: {forwarded}, {waited}"
    );
    assert!(lost >= forwarded as f64);
    let failed: u64 =
        records.iter().map(|record| failure_count(request_stats(record, "kubelet", "renew node lease"), "5xx")).sum();
    assert!(failed as f64 >= 0.9 * lost, "each of them is an error after etcd's timeout: {failed} and {lost}");
}

/// Two zones are down for 20 minutes, so etcd has no quorum. No write succeeds and no pod is evicted, but the pods in
/// the third zone keep serving. When the zones recover, the etcd members elect a leader and the cluster returns to
/// normal.
#[test]
fn losing_two_zones_stops_writes_but_not_the_third_zones_pods() {
    let lasts = Some(SimDuration::from_mins(20));
    let mut lost = base_scenario(60)
        .pin_control_plane("a,c", "a", "a")
        .with_external_clients()
        .with_duration_minutes(60)
        .set("node_group.replace_instances", "false");
    for zone in [0, 1] {
        lost = lost.at(10, Change::ZonePowerLoss { zone: ZoneId(zone), lasts });
    }
    let record = lost.run_to_end();
    assert!(find_timeline_event(&record, "etcd/not-replaced").is_some());
    assert_eq!(metric_value(&record, "pods.evicted"), 0.0, "no controller can evict");
    let elected = first_and_last_event_seconds(&record, "elected leader for term").0 / 60.0;
    assert!((20.0..22.0).contains(&elected), "when the second member is back: {elected} min");
    let outage = metric_value(&record, "api.outage.kubelet") / 60.0;
    assert!((20.0..24.0).contains(&outage), "kubelets in the healthy zone cannot write: {outage} min");
    assert_eq!(metric_value(&record, "pods.pending.end"), 0.0);
    let serving = metric_value(&record, "workload.availability");
    assert!((0.55..0.9).contains(&serving), "a third keeps serving for 20 of 50 minutes, two thirds do not: {serving}");
    assert!(record.balances.iter().all(|balance| balance.holds()), "{:?}", record.balances);
}

/// A partition that is shorter than the election timeout only delays the commits in flight. TCP retransmits after 0.2 s
/// and 0.6 s. The partition lasts 0.4 s, so the second retransmission gets through. It delivers the leader's log
/// entries and the writes that the followers forwarded.
#[test]
fn short_partition_delays_writes_without_losing_any() {
    let mut cut = etcd_fault_scenario(etcd_partition(PartitionTarget::Leader, 60));
    cut.plan.steps[0].change =
        Change::EtcdPartition { target: PartitionTarget::Leader, lasts: Some(SimDuration::from_millis(400)) };
    let record = cut.run_to_end();
    assert_eq!(metric_value(&record, "etcd.writes_lost"), 0.0);
    assert_eq!(metric_value(&record, "api.availability"), 1.0);
    assert!(find_timeline_event(&record, "etcd/steps-down").is_none());
    assert!(
        find_timeline_event(&record, "etcd/elected regains").is_some(),
        "{:?}",
        optional_metric_value(&record, "etcd.election")
    );
    let longest = metric_value(&record, "etcd.election");
    assert!((0.6..0.72).contains(&longest), "until TCP's second retransmission: {longest}");
}

/// A connection between etcd members survives a partition of up to 5 s, and resumes at the next TCP retransmission. In
/// a longer partition, the members close the connection and lose the data in flight. They then try to reconnect every
/// second (`ConnReadTimeout` in etcd-io/etcd, server/etcdserver/api/rafthttp).
#[test]
fn forwarded_writes_survive_a_partition_until_the_peer_timeout() {
    let cut = |millis| {
        let mut cut = etcd_fault_scenario(etcd_partition(PartitionTarget::Zone(ZoneId(2)), 60));
        let lasts = Some(SimDuration::from_millis(millis));
        cut.plan.steps[0].change = Change::EtcdPartition { target: PartitionTarget::Zone(ZoneId(2)), lasts };
        cut.run_to_end()
    };
    let short = cut(2_500);
    assert_eq!((metric_value(&short, "etcd.writes_lost"), metric_value(&short, "api.availability")), (0.0, 1.0));
    let long = cut(5_500);
    assert!(metric_value(&long, "etcd.writes_lost") >= 5.0, "writes forwarded before the election timeout");
    let lost = first_and_last_event_seconds(&long, "the follower cannot reach the leader").0;
    assert!((5.0..5.1).contains(&lost), "{lost}");
}

/// Returns a scenario with a series of etcd partitions and member failures, one every 30 s.
fn mixed_faults_scenario(seed: u64) -> TestScenario {
    let mut scenario = base_scenario(30)
        .pin_control_plane("b,c", "a", "b")
        .with_external_clients()
        .with_duration_minutes(12)
        .seed(seed);
    let changes = [
        etcd_partition(PartitionTarget::Leader, 15),
        Change::EtcdMemberLoss { zone: None, lasts: Some(SimDuration::from_secs(5)) },
        etcd_partition(PartitionTarget::Zone(ZoneId(1)), 12),
        etcd_partition(PartitionTarget::All, 5),
        etcd_member_failure(1, 20),
        etcd_member_failure(2, 8),
        etcd_partition(PartitionTarget::Leader, 1),
    ];
    for (number, change) in changes.into_iter().enumerate() {
        let at = at_minute(6) + SimDuration::from_secs(30) * number as u64;
        scenario.plan.steps.push(Step { at, change });
    }
    scenario
}

/// Returns the timeline events in sorted order. Sorting lets a test compare two runs that recorded simultaneous events
/// in different orders.
fn sorted_timeline(record: &Record) -> Vec<(sim_kernel::SimTime, sim_kernel::SimTime, u64, String)> {
    let mut events: Vec<_> =
        record.timeline.iter().map(|event| (event.first, event.last, event.count, event.text.clone())).collect();
    events.sort();
    events
}

/// By default, the simulator skips the individual Raft heartbeats. Simulating each heartbeat must not change the
/// results, and neither must reordering simultaneous events. The test runs leader failures, partitions and quorum loss
/// with 25 seeds.
#[test]
#[ignore = "slow"]
fn timeline_is_unaffected_by_simulated_heartbeats_and_event_order() {
    let mut elections = 0;
    for seed in 0..25 {
        let plain = mixed_faults_scenario(seed).run_to_end();
        let elected = plain.timeline.iter().filter(|event| event.kind == "etcd/elected");
        elections += elected.map(|event| event.count).sum::<u64>();
        let explicit =
            mixed_faults_scenario(seed).with_engine_modes(|modes| modes.explicit_heartbeats = true).run_to_end();
        assert_ne!(plain.digest, explicit.digest, "the events must differ");
        assert_eq!(explicit.timeline, plain.timeline, "seed {seed}");
        let shuffled = mixed_faults_scenario(seed).with_engine_modes(|modes| modes.shuffle_ties = true).run_to_end();
        assert_eq!(sorted_timeline(&shuffled), sorted_timeline(&plain), "seed {seed}");
        for other in [explicit, shuffled] {
            assert_eq!((other.measures, other.series), (plain.measures.clone(), plain.series.clone()), "seed {seed}");
        }
        assert!(plain.balances.iter().all(|balance| balance.holds()), "{:?}", plain.balances);
    }
    assert!(elections > 100, "{elections}");
}
