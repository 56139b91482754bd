//! Validation groups S11 to S13, S15 and S20: rolling updates of a Deployment in a simulated cluster, compared with
//! user reports.

use crate::harness::{TestScenario, at_minute, metric_value};
use crate::sources;
use crate::table::{Evidence, Tolerance, calibration_evidence, check_rows, prediction_evidence};
use crate::traffic_fixtures::{default_load_balancer, mean, secs, web_traffic_scenario};
use sim_eks::plan::traffic::{LoadBalancer, LoadBalancerKind, TargetType};
use sim_eks::plan::{Change, PodStop};
use sim_kernel::Distribution;

const ERROR_BURST_PREDICTION_EVIDENCE: Evidence = prediction_evidence("S11", sources::OPEN_VSX_ROLLOUT_ERRORS);
const ERROR_BURST_CALIBRATION_EVIDENCE: Evidence = calibration_evidence("S11", sources::OPEN_VSX_ROLLOUT_ERRORS);
const ALB_PRE_STOP_EVIDENCE: Evidence = calibration_evidence("S12", sources::ALB_PRE_STOP_ISSUE);
const INSTANCE_TARGETS_EVIDENCE: Evidence = prediction_evidence("S13", sources::INSTANCE_TARGET_ROLLOUT_ISSUE);
const NLB_ROLLOUT_EVIDENCE: Evidence = prediction_evidence("S15", sources::NLB_ROLLOUT);
const NO_PRE_STOP_EVIDENCE: Evidence = prediction_evidence("S20", sources::ROLLOUT_WITHOUT_PRE_STOP);

/// Returns a scenario with a rolling update at minute 1. Each pod's process exits a second after SIGTERM.
fn rollout_scenario(load_balancer: LoadBalancer, replicas: u32, rate: f64, pre_stop: f64, grace: f64) -> TestScenario {
    let mut scenario = web_traffic_scenario(rate, Some(load_balancer))
        .with_duration_minutes(5)
        .at(1, Change::UpdateDeployment { deployment: 0 });
    let deployment = &mut scenario.plan.deployments[0];
    deployment.replicas = replicas;
    deployment.control.start.stop =
        PodStop { pre_stop: secs(pre_stop), ends_after: Some(secs(1.0)), grace: Some(secs(grace)) };
    scenario
}

fn load_balancer_with_readiness_gate(kind: LoadBalancerKind) -> LoadBalancer {
    LoadBalancer { readiness_gate: true, ..default_load_balancer(kind) }
}

fn mean_metric_value(scenario: &TestScenario, name: &str) -> f64 {
    mean(scenario.run_with_seeds(1..4).iter().map(|record| metric_value(record, name)))
}

/// Source: EclipseFdn/open-vsx.org pull request 12422. The pod count, the request rate, the long-running requests and
/// the readiness gate are assumptions.
#[test]
fn pre_stop_of_25_s_drops_requests_only_if_the_alb_keeps_routing_during_deregistration() {
    let scenario = |pre_stop| {
        let load_balancer = LoadBalancer {
            deregistration_delay: Some(secs(30.0)),
            ..load_balancer_with_readiness_gate(LoadBalancerKind::Alb)
        };
        let mut scenario = rollout_scenario(load_balancer, 12, 300.0, pre_stop, 75.0).with_duration_minutes(4);
        let times = vec![(0.99, Distribution::constant(0.02)), (0.01, Distribution::uniform(5.0, 10.0))];
        scenario.plan.traffic.servers[0].service_time = Some(Distribution::mixture(times));
        scenario
    };
    let failed = |scenario: TestScenario| metric_value(&scenario.run_to_end(), "traffic.failed");
    let late = |pre_stop| failed(scenario(pre_stop).set("alb.deregistration_time", "30s"));
    let label = |pre_stop: u32| {
        format!("ALB with `alb.deregistration_time=30s` (not the default), preStop {pre_stop} s: failed requests")
    };
    let bursts = "642 to 1000 a minute";
    check_rows(&[
        ERROR_BURST_PREDICTION_EVIDENCE.comparison_row(
            "ALB, preStop 25 s: failed requests (pods, rate and readiness gate are assumed)",
            bursts,
            failed(scenario(25.0)),
            Tolerance::KnownMismatch(0.0, 0.0),
        ),
        ERROR_BURST_CALIBRATION_EVIDENCE.comparison_row(
            label(25),
            bursts,
            late(25.0),
            Tolerance::Between(900.0, 1800.0),
        ),
        ERROR_BURST_CALIBRATION_EVIDENCE.comparison_row(
            label(35),
            "12 to 25 a minute",
            late(35.0),
            Tolerance::Between(5.0, 50.0),
        ),
    ]);
}

/// Source: kubernetes-sigs/aws-load-balancer-controller issue 1064. The reporter used no readiness gate, and did not
/// say how fast the rollout was. A readiness gate slows a rollout, so the test runs both with and without a gate.
#[test]
fn rollout_behind_an_alb_drops_requests_with_a_pre_stop_of_5_s_but_not_25_s() {
    for (case, load_balancer) in [
        ("ALB with a readiness gate (the source has none)", load_balancer_with_readiness_gate(LoadBalancerKind::Alb)),
        ("ALB", default_load_balancer(LoadBalancerKind::Alb)),
    ] {
        let failed =
            |pre_stop, name| mean_metric_value(&rollout_scenario(load_balancer.clone(), 6, 50.0, pre_stop, 60.0), name);
        check_rows(&[
            ALB_PRE_STOP_EVIDENCE.comparison_row(
                format!("{case}, preStop 5 s: 504s"),
                "some",
                failed(5.0, "traffic.failed.http_504"),
                Tolerance::Between(40.0, 160.0),
            ),
            ALB_PRE_STOP_EVIDENCE.comparison_row(
                format!("{case}, preStop 25 s: failed requests"),
                0.0,
                failed(25.0, "traffic.failed"),
                Tolerance::Exact,
            ),
        ]);
    }
}

/// Source: kubernetes-sigs/aws-load-balancer-controller issue 2106.
#[test]
fn instance_targets_need_a_pre_stop_hook_regardless_of_deregistration_delay() {
    let failed = |pre_stop, delay, name| {
        let (target_type, deregistration_delay) = (Some(TargetType::Instance), Some(secs(delay)));
        let load_balancer =
            LoadBalancer { target_type, deregistration_delay, ..default_load_balancer(LoadBalancerKind::Alb) };
        mean_metric_value(
            &rollout_scenario(load_balancer, 6, 50.0, pre_stop, pre_stop + 30.0).with_duration_minutes(4),
            name,
        )
    };
    let (all, bad_gateway) = ("traffic.failed", "traffic.failed.http_502");
    let without = failed(0.0, 300.0, bad_gateway);
    check_rows(&[
        INSTANCE_TARGETS_EVIDENCE.comparison_row(
            "instance targets, no preStop: 502s",
            "some",
            without,
            Tolerance::Between(2.0, 15.0),
        ),
        INSTANCE_TARGETS_EVIDENCE.comparison_row(
            "instance targets, no preStop: more 502s with a delay of 5 s",
            0.0,
            failed(0.0, 5.0, bad_gateway) - without,
            Tolerance::Exact,
        ),
        INSTANCE_TARGETS_EVIDENCE.comparison_row(
            "instance targets, preStop 40 s: failed requests",
            "very rare",
            failed(40.0, 300.0, all),
            Tolerance::KnownMismatch(0.0, 0.0),
        ),
        INSTANCE_TARGETS_EVIDENCE.comparison_row(
            "instance targets, preStop 70 s: failed requests",
            0.0,
            failed(70.0, 300.0, all),
            Tolerance::Exact,
        ),
    ]);
}

/// Source: kubernetes-sigs/aws-load-balancer-controller issue 1858. The test assumes three pods that are replaced
/// together.
#[test]
fn readiness_gate_does_not_protect_the_old_pods_behind_an_nlb() {
    let load_balancer = LoadBalancer {
        healthy_threshold: Some(2),
        cross_zone: Some(true),
        ..load_balancer_with_readiness_gate(LoadBalancerKind::Nlb)
    };
    let mut scenario = rollout_scenario(load_balancer, 3, 20.0, 0.0, 30.0).with_duration_minutes(10);
    scenario.plan.deployments[0].control.max_surge = Some(3);
    let records = scenario.run_with_seeds(1..6);
    let mean_metric = |name| mean(records.iter().map(|record| metric_value(record, name)));
    assert!(records.iter().flat_map(|record| &record.failed_requests).all(|failed| failed.first > at_minute(1)));
    assert!(
        mean_metric("traffic.failed.timeout") > 0.9 * mean_metric("traffic.failed")
            && mean_metric("traffic.worst_minute") > 0.1
    );
    check_rows(&[NLB_ROLLOUT_EVIDENCE.comparison_row(
        "NLB with a readiness gate: duration of connection timeouts, s (three pods, replaced together, are assumed)",
        60.0,
        mean_metric("traffic.error_burst"),
        Tolerance::KnownMismatch(120.0, 160.0),
    )]);
}

/// Source: kubernetes-sigs/aws-load-balancer-controller issue 1604. With `target-type: ip`, an update broke the service
/// for 10 s behind an ALB, and for 2 to 3 min behind an NLB. The test assumes one pod without a preStop hook.
#[test]
fn update_without_pre_stop_fails_for_seconds_behind_an_alb_and_minutes_behind_an_nlb() {
    let burst = |kind| {
        mean_metric_value(
            &rollout_scenario(default_load_balancer(kind), 1, 20.0, 0.0, 30.0).with_duration_minutes(6),
            "traffic.error_burst",
        )
    };
    check_rows(&[
        NO_PRE_STOP_EVIDENCE.comparison_row(
            "update behind an ALB: duration of errors, s (one pod without preStop is assumed)",
            10.0,
            burst(LoadBalancerKind::Alb),
            Tolerance::Relative(0.5),
        ),
        NO_PRE_STOP_EVIDENCE.comparison_row(
            "update behind an NLB: duration of errors, s (one pod without preStop is assumed)",
            150.0,
            burst(LoadBalancerKind::Nlb),
            Tolerance::Relative(0.5),
        ),
    ]);
}
