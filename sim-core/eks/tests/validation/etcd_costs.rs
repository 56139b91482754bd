//! Validation group M3: request costs on an idle etcd, and defragmentation time. Measured on etcd 3.6.13 with one
//! client, over loopback, on 2 vCPUs. The etcd cost parameters were fitted to the same measurement, so these
//! comparisons are calibrations rather than predictions.

use crate::etcd_bench::{Bench, BenchResult, MICROSECOND, Operation};
use crate::sources;
use crate::table::{Evidence, Tolerance, calibration_evidence, check_rows};
use sim_eks::Parameters;
use sim_eks::state_machines::{ObjectTimes, defragmentation_time};
use sim_kernel::SimDuration;

const ETCD_COST_EVIDENCE: Evidence = calibration_evidence("M3", sources::OWN_MEASUREMENT);

const TOLERANCE: Tolerance = Tolerance::Relative(0.25);

/// Returns a benchmark with one client and all members on one machine. A loopback round trip takes 80 us, and an fsync
/// 140 us.
fn loopback_bench(operation: Operation, members: u8) -> Bench {
    let mut bench = Bench::new(operation, 1).via_leader();
    (bench.members, bench.client_rtt, bench.member_rtt) = (members, MICROSECOND * 80, MICROSECOND * 80);
    bench.fsync_times = vec![MICROSECOND * 140; members.into()];
    bench.measured_request_range = (100, 10_100);
    bench
}

#[test]
fn idle_etcd_latency_matches_measurement() {
    let rows = |label: &str, [p50, p99]: [f64; 2], actual: BenchResult| {
        let row = |rank: &str, reference: f64, actual: f64| {
            ETCD_COST_EVIDENCE.comparison_row(
                format!("{label}, one client, {rank}, ms"),
                reference,
                actual * 1e3,
                TOLERANCE,
            )
        };
        [row("p50", p50, actual.p50), row("p99", p99, actual.p99)]
    };
    let run_via_leader = |operation| loopback_bench(operation, 3).run();
    let all = [
        rows("put through the leader", [0.96, 2.0], run_via_leader(Operation::Put)),
        rows("put through a follower", [1.10, 2.1], loopback_bench(Operation::Put, 3).via_follower().run()),
        rows("linearizable read through the leader", [0.42, 0.85], run_via_leader(Operation::LinearizableRead)),
        rows("serializable read", [0.21, 0.44], run_via_leader(Operation::SerializableRead)),
    ];
    check_rows(&all.into_iter().flatten().collect::<Vec<_>>());
}

/// Measures the etcd requests that an API server sends for each API verb. The benchmark has one etcd member, and
/// objects of 1 KiB and 100 KiB.
#[test]
fn etcd_cpu_per_request_matches_measurement() {
    let cpu = |operation, kib: f64| {
        let etcd = Parameters::default().etcd;
        let mut bench = loopback_bench(operation, 1);
        bench.client_cpu_per_request = MICROSECOND * 700; // the API server's own time per request
        bench.size_dependent_times.copying = match operation {
            Operation::Put => ObjectTimes::of((kib * 1024.0) as u64, &etcd).copying,
            _ => SimDuration::from_secs_f64(kib * 1024e-6 / etcd.read_mb_per_s),
        };
        bench.run().cpu_per_request * 1e3
    };
    let row = |label: &str, reference: f64, actual| {
        ETCD_COST_EVIDENCE.comparison_row(format!("{label}, etcd CPU time, ms"), reference, actual, TOLERANCE)
    };
    let (put, large_put) = (cpu(Operation::Put, 1.0), cpu(Operation::Put, 100.0));
    let (read, large_read) = (cpu(Operation::LinearizableRead, 1.0), cpu(Operation::LinearizableRead, 100.0));
    check_rows(&[
        row("POST of 1 KiB", 0.60, put),
        row("GET of 1 KiB", 0.37, read),
        row("PUT of 1 KiB", 0.67, put),
        row("PATCH of 1 KiB", 0.67, put),
        row("DELETE of 1 KiB, a read and a write", 0.87, read + put),
        row("POST of 100 KiB", 1.40, large_put),
        row("GET of 100 KiB", 0.47, large_read),
        row("PUT of 100 KiB", 1.40, large_put),
        row("PATCH of 100 KiB", 1.47, large_put),
        row("PUT of a lease", 0.60, put),
        row("LIST of 10, a read of the revision", 0.30, read),
        row("LIST of 1000, a read of the revision", 0.25, read),
    ]);
}

/// The expected times come from a linear fit of the measurement, and so do the model's default parameters. The
/// comparison is therefore circular, so this test adds no rows to the validation table.
#[test]
fn defragmentation_time_grows_linearly_with_live_data() {
    let etcd = Parameters::default().etcd;
    for megabytes in [10.0, 100.0, 1000.0] {
        let actual = defragmentation_time(&etcd, (megabytes * 1e6) as u64).as_secs_f64();
        assert!((actual / (0.25 + 4.9e-3 * megabytes) - 1.0).abs() < 0.01, "{megabytes} MB: {actual} s");
    }
}
