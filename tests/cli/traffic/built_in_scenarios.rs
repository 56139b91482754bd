//! Tests that each built-in traffic scenario demonstrates its intended effect.

use super::{RunResult, TestDir, load, load_plan, run, shop_manifests};
use sim_eks::plan::{Change, Modes};
use sim_eks::{Plan, Run};
use sim_kernel::{SimDuration, SimTime};
use sim_study::ReplicableModel;
use std::sync::Arc;

/// Runs a scenario and each of its variants once.
fn run_with_variants<const N: usize>(scenario: &str) -> [RunResult; N] {
    let plan = load_plan(scenario, "");
    assert_eq!(plan.variants.len() + 1, N);
    std::array::from_fn(|column| run(column.checked_sub(1).map_or(&plan, |variant| &plan.variants[variant].plan)))
}

#[test]
fn pre_stop_must_last_seconds_for_an_alb_and_minutes_for_an_nlb() {
    let failed = run_with_variants("rollout-by-preStop").map(|result| result.metric("traffic.failed"));
    let [none, short, enough, nlb_short, nlb_enough] = failed;
    assert!(none > short && short > 0.0 && enough == 0.0 && nlb_short > 0.0 && nlb_enough == 0.0, "{failed:?}");
}

#[test]
fn pdb_alone_does_not_prevent_failed_requests_in_a_node_update() {
    let [budget, with_pre_stop, _] = run_with_variants("node-update-with-traffic");
    budget.assert_metric_in("traffic.failed.http_502", 50.0..);
    with_pre_stop.assert_metric_in("traffic.failed", ..=0.0).assert_metric_in("node_groups.update", ..1400.0);
}

#[test]
fn retry_storm_outlasts_its_trigger_unless_it_is_mitigated() {
    let [storm, mitigations @ ..] = run_with_variants::<4>("retry-storm");
    storm.assert_metric_in("traffic.availability.after", ..0.05);
    mitigations.iter().for_each(|mitigation| _ = mitigation.assert_metric_in("traffic.availability.after", 0.95..));
}

#[test]
fn scale_out_fails_fewer_requests_with_fresher_hpa_metrics() {
    let [cold, fresh, _] = run_with_variants("cold-scale-out");
    cold.assert_metric_in("traffic.error_burst", 90.0..480.0).assert_metric_in("nodes.launched", 1.0..);
    fresh.assert_metric_in("traffic.failed", ..cold.metric("traffic.failed"));
}

#[test]
fn two_thirds_of_calls_cross_zones_and_are_billed_in_both_zones() {
    let [instance, ip, close] = run_with_variants("cross-zone-bill");
    let gb_a_month = |bytes: f64| 200.0 * bytes * 730.0 * 3600.0 / f64::from(1 << 30);
    let (calls, rest) = (gb_a_month(100_000.0) * 2.0 / 3.0 * 0.02, close.metric("cost.month.cross_zone"));
    assert!(rest < 15.0, "{rest}");
    ip.assert_metric_in("cost.month.cross_zone", rest + 0.97 * calls..rest + 1.03 * calls);
    instance.assert_metric_in("cost.month.cross_zone", rest + 1.25 * calls..rest + 1.75 * calls);
    let alb = 730.0 * 0.0252 + gb_a_month(50_000.0) * 0.008;
    ip.assert_metric_in("cost.month.load_balancers", 0.97 * alb..1.03 * alb);
}

#[test]
fn incident_scenarios_reproduce_their_failure_patterns() {
    let [stale, gated] = run_with_variants("stale-targets");
    stale
        .assert_metric_in("traffic.worst_minute", ..=0.0)
        .assert_metric_in("workload.availability", 0.99..)
        .assert_metric_in("traffic.error_burst", 540.0..620.0);
    gated.assert_metric_in("traffic.failed", ..=0.0).assert_metric_in("deployments.rollout", 585.0..);
    let [few, many] = run_with_variants("flapping-health-checks");
    few.assert_metric_in("traffic.failed.before", ..=0.0).assert_metric_in("traffic.availability.during", 0.5..0.99);
    many.assert_metric_in("traffic.failed", ..few.metric("traffic.failed") / 2.0);
    let [rollover] = run_with_variants("botched-node-rollover");
    // The first node replacement in this scenario fails, and the second attempt begins nine minutes later. The errors
    // last until the nodes and pods of the second attempt have started.
    rollover.assert_metric_in("traffic.worst_minute", ..=0.0).assert_metric_in("traffic.error_burst", 560.0..900.0);
    let [new, kept] = run_with_variants("dns-outage");
    new.assert_metric_in("traffic.worst_minute", ..=0.0).assert_metric_in("traffic.error_burst", 280.0..330.0);
    kept.assert_metric_in("traffic.failed", ..=0.0);
}

#[test]
#[ignore = "slow"]
fn setting_a_rate_adds_traffic_to_every_built_in_scenario() {
    for scenario in scenarios::library() {
        let plan = load_plan(scenario.name, "traffic.api.rate=200/s");
        for plan in plan.variants.iter().map(|variant| &variant.plan).chain([&plan]) {
            let behind_proxy = plan.traffic.servers.iter().find(|server| server.name != "nginx").unwrap();
            assert_eq!((plan.traffic.sources.len(), behind_proxy.name.as_str()), (1, "api"), "{}", scenario.name);
            let judges_requests = |metric: &str| metric.starts_with("traffic.") || metric == "service.over_limit";
            assert!(plan.objectives.iter().any(|it| judges_requests(&it.measure)), "{}", scenario.name);
        }
    }
}

#[test]
fn load_balancers_keep_serving_during_a_control_plane_outage() {
    run(&load_plan("api-away", "traffic.api.rate=2/s")).assert_metric_in("traffic.failed", ..=0.0);
    // All nodes become NotReady, so the Service has no endpoints. The ALB keeps the pods as targets and still serves
    // requests.
    run(&load_plan("sts-outage", "traffic.api.rate=2/s")).assert_metric_in("traffic.availability", 0.99..);
    run(&load_plan("sts-outage", "traffic.api.rate=2/s; traffic.api.via=cluster-ip"))
        .assert_metric_in("traffic.worst_minute", ..=0.0);
}

#[test]
fn example_in_the_manual_meets_its_objectives() {
    let manual = include_str!("../../../docs/model/traffic.md");
    let example = manual.split("```").find_map(|block| block.strip_prefix("toml")).expect("an example");
    let plan = super::load_inline_scenario(example, "").expect("a plan");
    let result = run(&plan);
    let stated = plan.objectives.iter().filter(|it| it.share_of_runs.is_none());
    assert_eq!(stated.filter(|it| it.keeps(result.metric(&it.measure))).count(), 2);
}

#[test]
fn traffic_scenario_targets_the_workload_that_the_user_names() {
    let plan = load("rollout-by-preStop", &shop_manifests(), "traffic.frontend-external.rate=9/s").expect("a plan");
    let deployment = plan.traffic.servers[0].deployment;
    assert_eq!(plan.deployments[deployment].name, "frontend");
    assert_eq!(plan.steps[0].change, Change::UpdateDeployment { deployment });
    assert_eq!(plan.variants[0].plan.deployments[deployment].control.start.stop.pre_stop, SimDuration::from_secs(5));
    assert!(plan.deployments.iter().all(|each| each.name != "web"));
}

#[test]
fn traffic_results_survive_cloning_a_run_disabling_metrics_and_shuffling_ties() {
    let plan = load_plan("rollout", "traffic.web.rate=20/s");
    let (baseline, run_with) = (run(&plan).0, |modes| run(&Plan { modes, ..plan.clone() }).0);
    assert_eq!(run_with(Modes { probes_off: true, ..Modes::default() }).digest, baseline.digest);
    assert_eq!(run_with(Modes { shuffle_ties: true, ..Modes::default() }).failed_requests, baseline.failed_requests);
    let mut original = Run::start(&Arc::new(plan.clone()), 1, 0);
    original.run_until(SimTime::ZERO + SimDuration::from_secs(65)).expect("the run advances");
    let mut clone = original.clone();
    clone.run_until(plan.end()).expect("the run advances");
    assert_eq!(clone.finish(), baseline);
}

#[test]
fn summary_explains_why_requests_failed() {
    let dir = TestDir::new().with_pages();
    let (_, out, _) = dir.run("run rollout --replications 2 --out out");
    let words = out.split_whitespace().collect::<Vec<_>>().join(" ");
    for expected in ["why: web has no preStop sleep", "Clients see HTTP 502", "web, ALB", "receives SIGTERM"] {
        assert!(words.contains(expected), "{expected}: {out}");
    }
    assert!(dir.read("out/plots/traffic.svg").contains("Requests per second"));
}

#[test]
#[ignore = "slow"]
fn retries_keep_coredns_in_a_restart_loop_after_the_fault_has_ended() {
    let [small, mitigations @ ..] = run_with_variants::<4>("dns-overload");
    // In about one run of seven, the replicas restart at times that let them catch up.
    let plan = Arc::new(load_plan("dns-overload", ""));
    let mut stuck_runs = 0;
    for replication in 0..6 {
        let mut run = Run::start(&plan, 1, replication);
        run.run_until(plan.end()).expect("the run completes");
        stuck_runs += u32::from(RunResult(run.finish()).metric("traffic.availability.after") < 0.1);
    }
    assert!(stuck_runs >= 4, "{stuck_runs} of 6 runs");
    assert!((60.0..80.0).contains(&small.first_event_time("dns/out-of-memory")));
    for mitigated in mitigations {
        mitigated.assert_metric_in("traffic.availability.after", 0.99..);
    }
}

#[test]
#[ignore = "slow"]
fn api_server_overload_affects_users_only_through_expiring_dns_records() {
    let [expiring, kept, fair] = run_with_variants("dns-needs-the-api");
    expiring.assert_metric_in("traffic.failed.before", ..=0.0).assert_metric_in("traffic.worst_minute", ..0.9);
    assert!(expiring.first_event_time("dns/records-expire") < expiring.first_event_time("traffic/failing"));
    kept.assert_metric_in("api.availability.kubelet", ..0.5).assert_metric_in("traffic.failed", ..=0.0);
    fair.assert_metric_in("api.availability.kubelet", 0.99..).assert_metric_in("traffic.failed", ..=0.0);
}

#[test]
fn peak_rate_of_a_built_in_scenario_scales_with_its_base_rate() {
    for scenario in ["balancer-without-addresses", "cold-scale-out", "retry-storm"] {
        let plan = load_plan(scenario, "traffic.web.rate=400/s");
        let [start, peak] = plan.traffic.sources[0].demand.rates(1.0);
        assert!(peak >= 2.0 * start, "{scenario}: {start}, {peak}");
    }
}

#[test]
fn alb_cannot_scale_in_full_subnets_but_nlb_can() {
    let [full, large_subnets] = run_with_variants("balancer-without-addresses");
    // The ALB cannot scale out, so it serves only 60 of the 90 requests per second.
    full.assert_metric_in("traffic.worst_minute", 0.66..0.67);
    large_subnets.assert_metric_in("traffic.failed", ..=0.0);
    run(&load_plan("balancer-without-addresses", "load_balancers.web.type=nlb"))
        .assert_metric_in("traffic.failed", ..=0.0);
}

#[test]
fn post_rollout_metrics_begin_once_the_last_target_is_replaced() {
    run(&load_plan("rollout", ""))
        .assert_metric_in("traffic.availability.during", ..0.95)
        .assert_metric_in("traffic.failed.after", ..=0.0);
}

#[test]
fn unreachable_coredns_replica_does_not_run_out_of_memory() {
    let tables = r#"deployments = [{ name = "web", replicas = 3 }]
        traffic = [{ name = "web", rate = "10/s" }]
        faults = [{ kind = "network.partition", deployment = "kube-system/coredns", count = 1, at = "10s" }]
        changes = [{ kind = "parameter.set", parameter = "coredns.names_per_second", value = "100000", at = "4m58s" }]"#;
    let result = run(&super::load_inline_scenario(tables, "").expect("a plan"));
    let kills = result.0.timeline.iter().filter(|event| event.kind == "dns/out-of-memory");
    assert_eq!(kills.map(|event| event.count).collect::<Vec<_>>(), [1]);
}
