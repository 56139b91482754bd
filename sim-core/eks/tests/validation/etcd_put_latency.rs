//! Validation group C2: the latency breakdown of an etcd put, and its dependence on round-trip and fsync times.
//! Source: etcd-io/etcd issue 7156 (puts of 256 B, one client, SSD).

use crate::etcd_bench::{Bench, MICROSECOND, Operation};
use crate::sources;
use crate::table::{Evidence, Tolerance, calibration_evidence, check_rows, prediction_evidence, rule_evidence};
use sim_eks::state_machines::ObjectTimes;
use sim_kernel::SimDuration;

const PUT_RATE_EVIDENCE: Evidence = calibration_evidence("C2", sources::ETCD_PUT_LATENCY_ISSUE);
const ROUND_TRIP_EVIDENCE: Evidence = rule_evidence("C2", sources::RAFT);
const AWS_BENCHMARK_EVIDENCE: Evidence = prediction_evidence("C2", sources::ETCD_DRUID_BENCHMARK);

fn mean_latency_seconds(bench: Bench) -> f64 {
    bench.run().mean_latency
}

/// Returns a single-member benchmark with the given client round-trip time.
fn single_member_bench(client_rtt: SimDuration) -> Bench {
    let mut bench = Bench::new(Operation::Put, 1).via_leader();
    (bench.members, bench.client_rtt) = (1, client_rtt);
    bench
}

#[test]
fn put_rates_match_the_published_values_and_their_order() {
    let row = |label: &str, reference: f64, actual| {
        PUT_RATE_EVIDENCE.comparison_row(label, reference, actual, Tolerance::Relative(0.2))
    };
    let three = Bench::new(Operation::Put, 1).via_leader().run().requests_per_second;
    let local = single_member_bench(MICROSECOND * 80).run().requests_per_second;
    let remote = single_member_bench(MICROSECOND * 300).run().requests_per_second;
    // The put rate that follows from three separately measured times: an fsync, a round trip and a gRPC call.
    let sum = 1e6 / (600.0 + 300.0 + 300.0);
    let zookeeper = 700.0;
    check_rows(&[
        row("puts/s, 3 members", 580.0, three),
        row("puts/s, 1 member, client on the same machine", 1000.0, local),
        row("puts/s, 1 member, client on another machine", 819.0, remote),
    ]);
    let falling = [local, sum, remote, zookeeper, three];
    assert!(falling.is_sorted_by(|a, b| a > b), "{falling:?}");
}

/// The test varies the round-trip time between members from 0 to 5 ms, and measures how the latency grows. A put or a
/// linearizable read takes one round trip via the leader, and two via a follower. A serializable read takes none.
#[test]
fn latency_grows_by_one_rtt_for_each_round_trip_between_members() {
    let slope = |operation, follower: bool| {
        let at = |rtt_us: u64| {
            let bench = Bench::new(operation, 1);
            let mut bench = if follower { bench.via_follower() } else { bench.via_leader() };
            bench.member_rtt = MICROSECOND * rtt_us;
            mean_latency_seconds(bench)
        };
        let slopes: Vec<f64> = (0..5).map(|ms| (at(1000 * (ms + 1)) - at(1000 * ms)) / 1e-3).collect();
        assert!(slopes.iter().all(|slope| (slope - slopes[0]).abs() < 0.01), "a straight line: {slopes:?}");
        slopes[0]
    };
    let row = |label: &str, reference: f64, actual| {
        ROUND_TRIP_EVIDENCE.comparison_row(
            format!("round trips per {label}"),
            reference,
            actual,
            Tolerance::Absolute(0.01),
        )
    };
    check_rows(&[
        row("put through the leader", 1.0, slope(Operation::Put, false)),
        row("put through a follower", 2.0, slope(Operation::Put, true)),
        row("linearizable read through the leader", 1.0, slope(Operation::LinearizableRead, false)),
        row("linearizable read through a follower", 2.0, slope(Operation::LinearizableRead, true)),
        row("serializable read at the leader", 0.0, slope(Operation::SerializableRead, false)),
        row("serializable read at a follower", 0.0, slope(Operation::SerializableRead, true)),
    ]);
}

/// The leader and the followers fsync in parallel. A put commits when both the leader and the faster follower are done.
/// So the latency depends on the longer of these two times, not on their sum.
#[test]
fn slow_leader_disk_delays_puts_but_one_slow_follower_does_not() {
    let latency_with_fsyncs = |fsync: [u64; 3]| {
        let mut bench = Bench::new(Operation::Put, 1).via_leader().without_jitter();
        bench.fsync_times = fsync.map(|us| MICROSECOND * us).to_vec();
        mean_latency_seconds(bench)
    };
    let even = latency_with_fsyncs([600, 600, 600]);
    assert_eq!(latency_with_fsyncs([600, 600, 30_000]), even, "the other follower is in time");
    assert_eq!(
        latency_with_fsyncs([900, 600, 600]),
        even,
        "an extra 300 us overlaps with the round trip to the followers"
    );
    let slow_leader = latency_with_fsyncs([10_600, 600, 600]);
    // A follower acknowledges an entry 350 us after the leader has persisted it: one round trip of 200 us, plus two
    // message overheads of 75 us. The commit waits for that follower anyway. So the first 350 us of the leader's extra
    // 10 ms add no latency.
    assert!((slow_leader - even - 9.65e-3).abs() < 1e-6, "all but the 350 us: {slow_leader} and {even}");
    let slow_followers = latency_with_fsyncs([600, 10_600, 10_600]);
    assert!((slow_followers - even - 10e-3).abs() < 1e-6, "{slow_followers} and {even}");
}

/// At saturation, the members' CPU limits the put rate. Longer round trips and slower disks only make etcd commit
/// larger batches.
#[test]
#[ignore = "slow"]
fn saturated_put_rate_depends_on_cpu_not_round_trip_time() {
    let saturated_rate = |change: fn(&mut Bench)| {
        let mut bench = Bench::new(Operation::Put, 1000).via_leader();
        change(&mut bench);
        let measured = bench.clone().run();
        let client_time = bench.client_cpu_per_request.as_secs_f64();
        let clients = measured.requests_per_second * (measured.mean_latency + client_time);
        assert!((clients / 1000.0 - 1.0).abs() < 0.03, "Little's law: {clients} of 1000 clients");
        measured.requests_per_second
    };
    let base = saturated_rate(|_| ());
    let far = saturated_rate(|bench| bench.member_rtt = MICROSECOND * 5000);
    assert!((far / base - 1.0).abs() < 0.05, "{far} at 5 ms and {base} at 0.3 ms");
    let slow = saturated_rate(|bench| bench.fsync_times = vec![MICROSECOND * 5000; 3]);
    assert!((slow / base - 1.0).abs() < 0.05, "{slow} at fsyncs of 5 ms and {base} at 0.6 ms");
    let fewer = saturated_rate(|bench| bench.etcd.cores = 4);
    assert!((fewer / base - 3.0 / 7.0).abs() < 0.05, "{fewer} with 4 cores and {base} with 8");
}

/// A 1 MB put spends time on memory copies, the network, the WAL and the database. The WAL and the database share a
/// disk.
/// Source: gardener/etcd-druid docs/benchmark/etcd-network-latency.md (eu-west-1, members in one zone).
#[test]
fn one_megabyte_puts_take_20_ms_and_are_disk_bound_under_load() {
    let large = |clients, members| {
        let mut bench = Bench::new(Operation::Put, clients).via_leader();
        bench.members = members;
        bench.size_dependent_times = ObjectTimes::of(1_000_000, &bench.etcd);
        bench.measured_request_range = (100, 1_000);
        bench
    };
    let row = |label: &str, reference: f64, actual| {
        AWS_BENCHMARK_EVIDENCE.comparison_row(label, reference, actual, Tolerance::Relative(0.25))
    };
    check_rows(&[
        row("latency in ms, 1 MB put, 1 member", 16.35, mean_latency_seconds(large(1, 1)) * 1e3),
        row("latency in ms, 1 MB put, 3 members", 20.64, mean_latency_seconds(large(1, 3)) * 1e3),
        row("latency in ms, 1 MB put through a follower", 23.1, mean_latency_seconds(large(1, 3).via_follower()) * 1e3),
        row("1 MB puts/s, 300 clients", 67.3, large(300, 3).run().requests_per_second),
    ]);
}

/// The etcd-druid benchmark also measured puts of 256 B. This test uses the default machines of `Bench` (8 cores and a
/// 0.6 ms fsync), and does not adjust them to that benchmark.
#[test]
fn small_put_rate_matches_aws_benchmark_for_one_client_but_not_for_a_thousand() {
    let rate = |clients| Bench::new(Operation::Put, clients).via_leader().run().requests_per_second;
    check_rows(&[
        AWS_BENCHMARK_EVIDENCE.comparison_row("256 B puts/s, 1 client", 586.5, rate(1), Tolerance::Relative(0.1)),
        AWS_BENCHMARK_EVIDENCE.comparison_row(
            "256 B puts/s, 1000 clients (the model keeps the 8 cores of C1)",
            13_789.0,
            rate(1000),
            Tolerance::KnownMismatch(38_000.0, 46_000.0),
        ),
    ]);
}
