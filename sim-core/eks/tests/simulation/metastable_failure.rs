//! Metastable failure: the control plane normally handles a load, but after a brief trigger the same load keeps it
//! down.
//!
//! An agent on each of 250 nodes lists all pods every ten minutes. Each LIST takes 4 s of CPU time, so the agents use
//! 1.7 of the API servers' eight cores on average. If all agents list at once, they need 1,000 s of CPU time, or 125 s
//! on eight cores. But a request times out after 60 s, and the agent retries. The API server still finishes the
//! timed-out request, so that work is wasted.

use crate::harness::{TestScenario, base_scenario, metric_value, request_stats};
use sim_eks::Record;
use sim_eks::plan::{Change, WorkloadCall, WorkloadClient};
use sim_kernel::SimDuration;

const RUN_DURATION_MINUTES: usize = 45;

/// Returns a scenario with node agents that retry without backoff. The API servers have practically unlimited API
/// Priority and Fairness seats, and do not scale automatically.
fn node_agents_scenario() -> TestScenario {
    let mut scenario =
        base_scenario(250).pin_control_plane("a,b", "a", "a").with_duration_minutes(RUN_DURATION_MINUTES as u64);
    scenario.plan.deployments[0].replicas = 500;
    scenario.plan.workloads.push(WorkloadClient {
        name: "agent".to_owned(),
        replicas: None,
        workers: 1,
        does: WorkloadCall::List,
        interval: SimDuration::from_mins(10),
        qps: 5,
        burst: 10,
        back_off: false,
        system: false,
        selection: Default::default(),
    });
    scenario.set("api_server.list_cpu", "4s").set("scaling.enabled", "false").set("flow_control.seats", "100000")
}

/// Adds the trigger of the metastable failure: at minute 10, all agents restart within ten seconds.
fn with_agent_restart(scenario: TestScenario) -> TestScenario {
    scenario.at(10, Change::RestartWorkload { workload: 0 })
}

fn with_backoff(mut scenario: TestScenario, max_backoff: &str) -> TestScenario {
    scenario.plan.workloads[0].back_off = true;
    scenario.set("informer.backoff_max", max_backoff)
}

/// Returns the mean API availability for one kind of client, such as `kubelet`. The mean covers the last 15 minutes of
/// the run, which is 20 to 35 minutes after the agents restart.
fn availability_in_last_15_minutes(record: &Record, class: &str) -> f64 {
    let name = format!("api.availability.{class}");
    let series = record.series.iter().find(|series| series.name == name).expect("a series");
    let windows: Vec<f64> = series.values.iter().flatten().copied().collect();
    let from = (900.0 / series.window_s) as usize;
    let last = &series.values[series.values.len() - from..];
    let seen: Vec<f64> = last.iter().flatten().copied().collect();
    assert!(!windows.is_empty());
    if seen.is_empty() { 0.0 } else { seen.iter().sum::<f64>() / seen.len() as f64 }
}

#[test]
fn normally_sustainable_load_keeps_the_control_plane_down_after_a_ten_second_trigger() {
    let baseline = node_agents_scenario().run_to_end();
    let lists = request_stats(&baseline, "workload", "list pods");
    assert_eq!((lists.succeeded + lists.inside, metric_value(&baseline, "api.availability")), (lists.sent, 1.0));
    assert!(lists.latency_s.expect("they succeed")[3] < 6.0, "nothing waits: {lists:?}");
    let down = with_agent_restart(node_agents_scenario()).run_to_end();
    assert_eq!(availability_in_last_15_minutes(&down, "workload"), 0.0, "not one list, half an hour after the trigger");
    let attempts = metric_value(&down, "api.attempt_success.kubelet");
    assert!(attempts < 0.99, "and the kubelets suffer: {attempts}");
    assert!(availability_in_last_15_minutes(&down, "kubelet") < 0.999, "also at the end, and without their retries");
    assert!(metric_value(&down, "api.outage.workload") > 34.0 * 60.0, "it never recovered");
}

/// API Priority and Fairness admits only as many expensive LISTs as the API servers can finish, and rejects the rest.
/// So the control plane recovers.
#[test]
fn flow_control_lets_the_control_plane_recover() {
    let recovered = with_agent_restart(node_agents_scenario().set("flow_control.seats", "600")).run_to_end();
    let throttled = 1.0 - availability_in_last_15_minutes(&recovered, "workload");
    assert!(throttled < 0.25, "the agents are still synchronized, and some get a 429: {throttled}");
    let (lists, baseline) = (request_stats(&recovered, "workload", "list pods"), node_agents_scenario().run_to_end());
    let usual = request_stats(&baseline, "workload", "list pods").succeeded as f64;
    assert!(lists.succeeded as f64 > 0.9 * usual, "{lists:?} and {usual}");
    assert!(
        metric_value(&recovered, "api.outage.workload") < 10.0 * 60.0,
        "{}",
        metric_value(&recovered, "api.outage.workload")
    );
    assert_eq!(metric_value(&recovered, "api.availability.kubelet"), 1.0, "other clients are unaffected");
}

/// Backoff helps only if it lowers the load below the API servers' capacity of 8 cores. If each of the 250 agents waits
/// 60 s for a response and then backs off for 30 to 60 s, the load is 9 cores. If the backoff starts at one minute and
/// doubles, the load soon falls below 4 cores.
#[test]
fn backoff_lets_the_control_plane_recover_only_if_it_is_long_enough() {
    let short = with_agent_restart(with_backoff(node_agents_scenario(), "30s")).run_to_end();
    assert!(
        availability_in_last_15_minutes(&short, "workload") < 0.5,
        "{}",
        availability_in_last_15_minutes(&short, "workload")
    );
    let long =
        with_agent_restart(with_backoff(node_agents_scenario(), "10m").set("informer.backoff_base", "1m")).run_to_end();
    assert!(
        availability_in_last_15_minutes(&long, "workload") > 0.95,
        "{}",
        availability_in_last_15_minutes(&long, "workload")
    );
    assert_eq!(availability_in_last_15_minutes(&long, "kubelet"), 1.0);
}

/// With a long enough request timeout, each LIST of the burst is served once and the overload ends. This shows that the
/// failure is sustained by the work that is wasted on timed-out requests.
#[test]
fn failure_is_not_metastable_without_wasted_work() {
    let long_timeout =
        node_agents_scenario().set("api_server.request_timeout", "10m").set("api_server.memory_gib", "4096");
    let recovered = with_agent_restart(long_timeout).run_to_end();
    assert_eq!(availability_in_last_15_minutes(&recovered, "workload"), 1.0);
}
