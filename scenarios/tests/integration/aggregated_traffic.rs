//! Tests traffic aggregation, which avoids simulating every request while traffic is steady. Aggregated runs are
//! compared with runs in `exact` mode, which simulates every request.

use crate::manifest_helpers::{load, metric, run};
use sim_eks::{Model, Record};
use sim_kernel::{Draw, RunKey, StreamId};
use std::sync::Arc;

/// Returns a scenario with four web pods and 200 requests per second. The traffic uses half of the CPU that the pods
/// request.
fn scenario(deployment: &str, rest: &str) -> String {
    format!(
        r#"
        duration = "30m"
        warm_up = "1m"
        cluster = {{ node_groups = [{{ name = "main", instance_type = "m5.xlarge", desired = 3 }}] }}
        [[deployments]]
        name = "web"
        replicas = 4
        cpu = "500m"
        cpu_per_request = "5ms"
        {deployment}
        [[traffic]]
        name = "web"
        rate = "200/s"
        {rest}
        "#
    )
}

/// Runs a scenario twice, and returns both results: first with the default traffic aggregation, then in `exact` mode.
fn run_aggregated_and_exact(scenario: &str) -> [Record; 2] {
    let model = load(&[], scenario);
    let mut exact = Model::clone(&model);
    exact.objects.exact = true;
    [run(&model, 0), run(&Arc::new(exact), 0)]
}

#[track_caller]
fn assert_close(records: &[Record; 2], name: &str, tolerance: f64) {
    let [fast, exact] = [0, 1].map(|index| metric(&records[index], name));
    assert!(exact > 0.0 && (fast / exact - 1.0).abs() <= tolerance, "{name}: {fast} differs from {exact}");
}

fn have_identical_p99_latency(records: &[Record; 2]) -> bool {
    metric(&records[0], "traffic.latency.p99") == metric(&records[1], "traffic.latency.p99")
}

#[test]
fn hpa_scales_for_a_spike_that_follows_aggregated_traffic() {
    let spike = "shape = \"spike\"\npeak = \"400/s\"\nat = \"8m\"\nduration = \"6m\"";
    let records = run_aggregated_and_exact(&scenario("hpa_min = 4\nhpa_max = 20\nhpa_target = \"55%\"", spike));
    assert!(!have_identical_p99_latency(&records));
    // The peak load needs 7.3 replicas. The HPA may stop at 7, because the difference is within its tolerance.
    assert!(records.iter().all(|record| (7.0..=8.0).contains(&metric(record, "workload.web.replicas.peak"))));
    assert_close(&records, "traffic.answered", 0.005);
    assert_close(&records, "traffic.latency.p50", 0.02);
    assert_close(&records, "traffic.latency.p99", 0.06);
}

/// The mean CPU utilization is 8.7 % above the target, which is within the HPA's 10 % tolerance. Random fluctuations
/// still cause a scale-out in nearly every run that simulates each request. Runs with aggregated traffic must scale out
/// too.
#[test]
fn hpa_observes_cpu_fluctuation_under_aggregated_traffic() {
    let model = load(&[], &scenario("hpa_min = 4\nhpa_max = 20\nhpa_target = \"46%\"", ""));
    let peaks = (0..6).map(|replication| metric(&run(&model, replication), "workload.web.replicas.peak"));
    assert!(peaks.filter(|peak| *peak == 5.0).count() >= 4);
}

#[test]
fn busiest_pod_objective_disables_aggregation() {
    let text = scenario("", "[objectives]\n\"service.web.busiest_pod\" = \"<= 50%\"");
    assert!(have_identical_p99_latency(&run_aggregated_and_exact(&text)));
}

#[test]
fn short_run_is_not_aggregated() {
    assert!(have_identical_p99_latency(&run_aggregated_and_exact(&scenario("", "").replace("30m", "5m"))));
}

/// A zone is lost at 2,000 requests a second, and the HPA would remove pods at once if it saw less load.
const BUSY_ZONE_OUTAGE: &str = r#"
    duration = "9m"
    warm_up = "30s"
    cluster = { node_groups = [{ name = "main", instance_type = "m6i.2xlarge", desired = 12 }] }
    traffic = [{ name = "web", rate = "2000/s" }]
    faults = [{ kind = "zone.power_loss", zone = "a", at = "1m", duration = "8m" }]
    [[deployments]]
    name = "web"
    replicas = 24
    cpu = "500m"
    service_time = "lognormal(median 40ms, p95 100ms)"
    cpu_per_request = "3ms"
    hpa_scale_down = { stabilization_window = "0s" }
    hpa_max = 48
    hpa_target = "50%"
"#;

#[test]
fn hpa_and_bill_see_the_whole_load_of_thinned_traffic() {
    let records = run_aggregated_and_exact(BUSY_ZONE_OUTAGE);
    assert_close(&records, "workload.web.replicas.end", 0.05);
    assert_close(&records, "cost.load_balancers", 0.02);
    assert_close(&records, "cpu.node.mean", 0.03);
    assert_close(&records, "traffic.failed", 0.05);
}

#[test]
fn traffic_is_thinned_only_if_the_objectives_allow_many_failures() {
    let failed = |rest: &str| metric(&run(&load(&[], &format!("{BUSY_ZONE_OUTAGE}\n{rest}")), 0), "traffic.failed");
    let of_every_request = failed("[objectives]\n\"traffic.failed\" = \"<= 5\"");
    assert_ne!(failed(""), of_every_request);
    for strict in [
        "[objectives]\n\"traffic.availability\" = \">= 99.999%\"",
        "[objectives]\n\"traffic.time_slow\" = \"<= 0s\"",
        "[service_limits]\npublic = \"0s\"",
    ] {
        assert_eq!(failed(strict), of_every_request, "{strict}");
    }
}

#[test]
fn short_stress_on_a_calm_node_of_a_large_cluster_counts_for_its_own_time() {
    let records = run_aggregated_and_exact(
        r#"
        duration = "3m"
        warm_up = "30s"
        cluster = { node_groups = [{ name = "main", instance_type = "m6i.large", desired = 60 }] }
        deployments = [{ name = "web", replicas = 60, cpu = "1200m", cpu_per_request = "1ms", service_time = "10ms" }]
        traffic = [{ name = "web", rate = "300/s" }]
        faults = [{ kind = "node.stress", zone = "a", count = 1, cpu = "100%", at = "125.5s", duration = "3s" }]
        "#,
    );
    assert_close(&records, "cpu.node.mean", 0.02);
    assert_close(&records, "cpu.node.peak", 0.02);
    assert_close(&records, "cpu.saturated", 0.02);
}

fn pick<'a>(draw: &mut Draw, choices: &[&'a str]) -> &'a str {
    choices[draw.below(choices.len() as u64) as usize]
}

/// Returns a scenario in which `web` calls `store`, and one of them has heavy-tailed service times. It has just enough
/// requests to be aggregated.
fn heavy_tailed_scenario(seed: u64) -> String {
    let draw = &mut RunKey::new(seed, 0).draw(StreamId::new("test/heavy-tails"), 0, 0);
    let tails = [
        "mixture(0.99999: 3ms, 0.00001: 4s)",
        "mixture(0.99997: 2ms, 0.00003: 8s)",
        "mixture(0.9998: 2ms, 0.0002: 600ms)",
        "mixture(0.991: 1ms, 0.009: 150ms)",
        "lognormal(median 500us, p95 8ms)",
        "lognormal(median 1ms, p95 6ms)",
    ];
    let mut service_times = [pick(draw, &tails), "1ms"];
    service_times.rotate_left(draw.below(2) as usize);
    let deployments = ["web", "store"].into_iter().zip(service_times).map(|(name, service_time)| {
        format!(
            r#"
            [[deployments]]
            name = "{name}"
            replicas = 3
            workers = {}
            service_time = "{service_time}"
            {} = {{ timeout = "1s", period = "1s", failures = {} }}
            "#,
            pick(draw, &["1", "1", "2", "16"]),
            pick(draw, &["liveness_probe", "liveness_probe", "readiness_probe"]),
            pick(draw, &["1", "2"]),
        )
    });
    let deployments: String = deployments.collect();
    format!(
        r#"
        duration = "10m"
        warm_up = "1m"
        cluster = {{ node_groups = [{{ name = "main", instance_type = "m5.xlarge", desired = 3 }}] }}
        {deployments}
        [[calls]]
        from = "web"
        to = "store"
        [[load_balancers]]
        name = "web"
        check_protocol = "HTTP"
        check_interval = "{}"
        check_timeout = "1s"
        unhealthy_threshold = 2
        [[traffic]]
        name = "web"
        rate = "260/s"
        [objectives]
        {}
        "#,
        pick(draw, &["2s", "15s"]),
        pick(
            draw,
            &[
                r#""traffic.availability" = ">= 99.9%""#,
                r#""traffic.availability" = ">= 99.99%""#,
                r#""traffic.latency.p99" = "<= 100ms""#,
            ]
        ),
    )
}

/// Returns whether the model's only objective is met, or `None` if its replications disagree. This is the rule for a
/// verdict from fewer than six replications.
fn verdict(model: &Arc<Model>) -> Option<bool> {
    let objective = &model.objectives[0];
    let mut results = (0..3).map(|replication| {
        let value = metric(&run(model, replication), &objective.measure);
        if objective.text.starts_with('>') { value >= objective.threshold } else { value <= objective.threshold }
    });
    let first = results.next()?;
    results.all(|is_met| is_met == first).then_some(first)
}

/// `EKSSIM_HEAVY_TAIL_SCENARIOS` sets the number of scenarios. Few random scenarios miss their objective, so the
/// default seeds are chosen to include such scenarios.
#[test]
#[ignore = "slow"]
fn heavy_tails_never_give_opposite_verdicts_with_and_without_aggregation() {
    let count = std::env::var("EKSSIM_HEAVY_TAIL_SCENARIOS").ok().map(|it| it.parse().expect("a number"));
    let mut has_miss = false;
    for seed in count.map_or(vec![0, 1, 77, 81], |count: u64| (0..count).collect()) {
        let text = heavy_tailed_scenario(seed);
        let model = load(&[], &text);
        let mut exact = Model::clone(&model);
        exact.objects.exact = true;
        let verdicts = [verdict(&model), verdict(&Arc::new(exact))];
        println!("seed {seed}: {verdicts:?}");
        assert!(!matches!(verdicts, [Some(fast), Some(exact)] if fast != exact), "seed {seed}: {verdicts:?}\n{text}");
        has_miss |= verdicts[1] != Some(true);
    }
    assert!(has_miss || count.is_some());
}
