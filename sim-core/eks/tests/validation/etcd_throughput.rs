//! Validation group C1: etcd's published put and read performance with 1 to 1000 clients, reproduced with one set of
//! parameters. The CPU costs of etcd and of the benchmark clients were fitted to these rates.
//!
//! Source: etcd-io/website, content/en/docs/v3.6/op-guide/performance.md (etcd 3.2, three members of 8 vCPU in one
//! zone).

use crate::etcd_bench::{Bench, BenchResult, Operation};
use crate::sources;
use crate::table::{Evidence, Tolerance, calibration_evidence, check_rows};

const THROUGHPUT_EVIDENCE: Evidence = calibration_evidence("C1", sources::ETCD_PERFORMANCE_GUIDE);

/// Returns the mean number of requests in flight, by Little's law.
fn mean_requests_in_flight(measured: BenchResult) -> f64 {
    measured.requests_per_second * measured.mean_latency
}

#[test]
fn one_set_of_parameters_reproduces_all_published_etcd_rates() {
    let tolerance = Tolerance::Relative(0.25);
    let one_put = Bench::new(Operation::Put, 1).via_leader().run();
    let puts_leader = Bench::new(Operation::Put, 1000).via_leader().run();
    let puts_all = Bench::new(Operation::Put, 1000).run();
    // A single client connects to the first member, which is the leader.
    let one_read = Bench::new(Operation::LinearizableRead, 1).run();
    let one_local = Bench::new(Operation::SerializableRead, 1).run();
    let reads = Bench::new(Operation::LinearizableRead, 1000).run();
    let local = Bench::new(Operation::SerializableRead, 1000).run();
    check_rows(&[
        THROUGHPUT_EVIDENCE.comparison_row("puts/s, 1 client, leader", 583.0, one_put.requests_per_second, tolerance),
        THROUGHPUT_EVIDENCE.comparison_row(
            "puts/s, 1000 clients, leader (circular: `etcd.proposal_cpu`)",
            44_341.0,
            puts_leader.requests_per_second,
            tolerance,
        ),
        THROUGHPUT_EVIDENCE.comparison_row(
            "puts/s, 1000 clients, all members (circular: `etcd.apply_cpu`)",
            50_104.0,
            puts_all.requests_per_second,
            tolerance,
        ),
        THROUGHPUT_EVIDENCE.comparison_row(
            "linearizable reads/s, 1 client",
            1_353.0,
            one_read.requests_per_second,
            tolerance,
        ),
        THROUGHPUT_EVIDENCE.comparison_row(
            "serializable reads/s, 1 client",
            2_909.0,
            one_local.requests_per_second,
            tolerance,
        ),
        THROUGHPUT_EVIDENCE.comparison_row(
            "linearizable reads/s, 1000 clients (circular: the CPU cost of the test's client)",
            141_578.0,
            reads.requests_per_second,
            tolerance,
        ),
        THROUGHPUT_EVIDENCE.comparison_row(
            "serializable reads/s, 1000 clients (circular: the CPU cost of the test's client)",
            185_758.0,
            local.requests_per_second,
            tolerance,
        ),
        THROUGHPUT_EVIDENCE.comparison_row("latency in ms, put, 1 client", 1.6, one_put.mean_latency * 1e3, tolerance),
        THROUGHPUT_EVIDENCE.comparison_row(
            "latency in ms, put, 1000 clients, leader",
            22.0,
            puts_leader.mean_latency * 1e3,
            tolerance,
        ),
        THROUGHPUT_EVIDENCE.comparison_row(
            "latency in ms, put, 1000 clients, all members",
            20.0,
            puts_all.mean_latency * 1e3,
            tolerance,
        ),
        THROUGHPUT_EVIDENCE.comparison_row(
            "latency in ms, linearizable read, 1 client",
            0.7,
            one_read.mean_latency * 1e3,
            tolerance,
        ),
        THROUGHPUT_EVIDENCE.comparison_row(
            "concurrent requests (computed: rate × latency), 1 put",
            0.93,
            mean_requests_in_flight(one_put),
            Tolerance::Absolute(0.05),
        ),
        THROUGHPUT_EVIDENCE.comparison_row(
            "concurrent requests (computed: rate × latency), 1000 puts, leader",
            975.0,
            mean_requests_in_flight(puts_leader),
            Tolerance::Absolute(30.0),
        ),
        THROUGHPUT_EVIDENCE.comparison_row(
            "concurrent requests (computed: rate × latency), 1000 puts, all members",
            1_002.0,
            mean_requests_in_flight(puts_all),
            Tolerance::Absolute(30.0),
        ),
        THROUGHPUT_EVIDENCE.comparison_row(
            "concurrent requests (computed: rate × latency), 1 linearizable read",
            0.95,
            mean_requests_in_flight(one_read),
            Tolerance::Absolute(0.1),
        ),
        THROUGHPUT_EVIDENCE.comparison_row(
            "latency in ms, linearizable read, 1000 clients",
            5.5,
            reads.mean_latency * 1e3,
            Tolerance::KnownMismatch(1.4, 1.9),
        ),
        THROUGHPUT_EVIDENCE.comparison_row(
            "latency in ms, serializable read, 1000 clients",
            2.2,
            local.mean_latency * 1e3,
            Tolerance::KnownMismatch(0.28, 0.38),
        ),
    ]);
    assert!(
        puts_leader.requests_per_second < puts_all.requests_per_second,
        "the leader's cores also handle all client requests"
    );
}

/// In etcd's performance guide, the client machine limits the read rates. So etcd serves more reads if the client
/// machine is larger.
#[test]
#[ignore = "slow"]
fn larger_client_machine_speeds_up_reads_but_not_puts() {
    let unlimited = |operation| {
        let mut bench = Bench::new(operation, 4000);
        bench.client_cores = 1000;
        bench.run().requests_per_second
    };
    // No measurement exists for this setup, so it adds no rows to the validation table.
    assert!(unlimited(Operation::LinearizableRead) >= 2.0 * 141_578.0);
    assert!(unlimited(Operation::SerializableRead) >= 2.0 * 185_758.0);
    assert!((unlimited(Operation::Put) / 50_104.0 - 1.0).abs() <= 0.05);
}
