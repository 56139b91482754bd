//! Validation group C10: leader election failover after the control plane instance that runs the leader fails. The
//! lease duration is 15 s, the renew deadline is 10 s, the retry period is 2 s and the jitter factor is 1.2.
//!
//! The reference values come from a separate simulation of the client-go algorithm alone. In these tests the candidates
//! also call simulated API servers, which adds a few milliseconds.

use crate::harness::{base_scenario, find_timeline_event};
use crate::sources;
use crate::table::{Evidence, Row, Tolerance, check_rows, rule_evidence};
use sim_eks::Record;
use sim_eks::plan::{Change, Step, ZoneId};
use sim_kernel::{SimDuration, SimTime};

const FAILOVER_EVIDENCE: Evidence = rule_evidence("C10", sources::LEADER_ELECTION);

const FAILURE_TIME: SimTime = SimTime::from_nanos(12_000_000_000);

/// Returns the sorted failover times of the scheduler and both controller managers over many short runs, in seconds.
fn sorted_failover_seconds(api_servers: &str, runs: u64) -> Vec<f64> {
    let mut scenario =
        base_scenario(0).pin_control_plane(api_servers, "c", "a").set("leader_election.informer_sync", "0s");
    let count = api_servers.split(',').count().to_string();
    scenario = scenario.set("api_server.count", &count);
    scenario.plan.duration = SimDuration::from_secs(40);
    scenario.plan.warm_up = SimDuration::ZERO;
    let change = Change::ApiServerLoss { zone: Some(ZoneId(0)), lasts: None };
    scenario.plan.steps.push(Step { at: FAILURE_TIME, change });
    let failover_times = |record: Record| {
        ["kube-controller-manager", "cloud-controller-manager", "kube-scheduler"].map(|component| {
            let takeovers = ["b", "c"].iter().filter_map(|zone| {
                find_timeline_event(&record, &format!("{component} in eu-west-1{zone} becomes the leader"))
                    .map(|event| event.first)
            });
            takeovers.min().expect("a standby takes over").saturating_since(FAILURE_TIME).as_secs_f64()
        })
    };
    let mut times: Vec<f64> =
        (0..runs).flat_map(|seed| failover_times(scenario.clone().seed(seed).run_to_end())).collect();
    times.sort_by(f64::total_cmp);
    times
}

fn check_failover_times(standbys: &str, times: &[f64], published: &[(&str, f64)], range: [f64; 2]) {
    let mean = times.iter().sum::<f64>() / times.len() as f64;
    let quantile = |p: f64| times[(p * times.len() as f64) as usize];
    let row = |label: &str, reference: f64, actual, allowed| {
        FAILOVER_EVIDENCE.comparison_row(format!("{standbys}, {label}, s"), reference, actual, allowed)
    };
    let mut rows: Vec<Row> = Vec::new();
    for (label, published) in published {
        let actual = match *label {
            "mean" => mean,
            rank => quantile(rank[1..].parse::<f64>().expect("a rank") / 100.0),
        };
        rows.push(row(label, *published, actual, Tolerance::Absolute(0.1)));
    }
    // The minimum and maximum depend on the sample size, so compare the 0.02nd and 99.98th percentiles instead.
    let tail = times.len() / 5000;
    rows.push(row("0.02nd percentile", range[0], times[tail], Tolerance::Between(range[0], range[0] + 1.0)));
    rows.push(row(
        "99.98th percentile",
        range[1],
        times[times.len() - 1 - tail],
        Tolerance::Between(range[1] - 1.5, range[1]),
    ));
    check_rows(&rows);
}

/// With 36,000 failovers, the standard error is 0.009 s for the mean and about 0.03 s for the 99th percentile.
#[test]
#[ignore = "a long sweep"]
fn failover_time_with_one_standby_matches_the_client_go_algorithm() {
    let published = [("mean", 17.36), ("p5", 14.84), ("p50", 17.31), ("p95", 20.06), ("p99", 21.1)];
    check_failover_times("one standby", &sorted_failover_seconds("a,b", 12_000), &published, [13.0, 23.0]);
}

#[test]
#[ignore = "slow"]
fn failover_time_with_two_standbys_matches_the_client_go_algorithm() {
    check_failover_times(
        "two standbys",
        &sorted_failover_seconds("a,b,c", 3000),
        &[("mean", 16.5), ("p95", 18.7)],
        [13.0, 22.0],
    );
}
