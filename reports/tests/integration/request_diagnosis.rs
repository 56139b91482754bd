//! Tests that the diagnosis of failed or slow requests names the responsible setting, and that correcting this setting
//! removes at least half of the failures or latency.

use reports::diagnosis::{Cause, Diagnosis, Stage, Subject};
use scenarios::{Extras, Request};
use sim_eks::record::DetailedRecord;
use sim_eks::{Model, Run};
use sim_study::ReplicableModel as _;
use std::sync::Arc;

/// A scenario with a healthy cluster in which the `web` Deployment calls the `cart` Deployment.
const SHOP_SCENARIO: &str = r#"
duration = "4m"
warm_up = "30s"
network = { nat = "HighlyAvailable" }
deployments = [
  { name = "web", replicas = 3, cpu = "200m", spread_zones = true, pre_stop = "20s", ends_after = "1s" },
  { name = "cart", replicas = 3, cpu = "200m", spread_zones = true, pre_stop = "20s", ends_after = "1s" },
]
load_balancers = [{ name = "web", readiness_gate = true }]
calls = [{ from = "web", to = "cart", timeout = "2s" }]
traffic = [{ name = "web", rate = "20/s" }]

[cluster]
region = "eu-west-1"
zones = ["a", "b", "c"]
node_groups = [{ name = "general", instance_type = "m5.large", desired = 3, max = 6, private = true }]
"#;

const FAILED_REQUESTS: &str = "traffic.failed";
const P99_LATENCY: &str = "traffic.latency.p99";
const ROLLOUT: &str = "changes+=deployment.update,deployment=web,at=1m";
const ZONE_OUTAGE: &str = "faults+=zone.power_loss,zone=b,at=1m";
/// Overrides that overload `cart`: its three pods can serve 15 requests per second in total, but receive 20.
const OVERLOADED_CART: &str = "cart.workers=1; cart.service_time=200ms";

/// Runs the scenario once with semicolon-separated `--set` arguments. The prefixes `web.` and `cart.` are short for
/// `deployments.web.` and `deployments.cart.`.
fn run_with_overrides(sets: &str) -> (Arc<Model>, DetailedRecord) {
    let full = |set: &str| match set.starts_with("web.") || set.starts_with("cart.") {
        true => format!("deployments.{set}"),
        false => set.to_owned(),
    };
    let sets: Vec<String> = sets.split(';').map(str::trim).filter(|set| !set.is_empty()).map(full).collect();
    let folder = tempfile::tempdir().expect("a directory");
    let path = folder.path().join("shop.toml");
    std::fs::write(&path, SHOP_SCENARIO).expect("a file");
    let request = Request { scenario: path.to_str().expect("UTF-8"), cluster: None, sets: &sets, still: false };
    let model =
        Arc::new(scenarios::load_model(&request, Extras::default()).unwrap_or_else(|errors| panic!("{errors}")));
    let mut run = Run::of_model(&model, 1, 0);
    run.run_until(model.end()).expect("time advances");
    (model, run.finish_detailed())
}

fn diagnose(metric: &str, sets: &str) -> Diagnosis {
    let (model, record) = run_with_overrides(sets);
    Diagnosis::of_metric(&model, &record, metric).expect("the metric has a value")
}

/// Runs the scenario with the `--set` arguments in `defect`, and checks the diagnosis of `metric`. The diagnosis must
/// report `cause` as the main cause, name `subject` as a responsible object, and contain `text`.
///
/// Then runs the scenario again with the arguments in `fix` added. The failures or the latency that the diagnosis
/// explains (`Diagnosis::loss`) must fall by at least half.
#[track_caller]
fn assert_main_cause_and_fix(metric: &str, defect: &str, (cause, subject, text): (Cause, Subject, &str), fix: &str) {
    let found = diagnose(metric, defect);
    let main = found.main_cause().unwrap_or_else(|| panic!("no cause: {found:#?}"));
    assert!(main.cause == cause && main.subjects().contains(&&subject) && main.text().contains(text), "{found:#?}");
    let fixed = diagnose(metric, &format!("{defect}; {fix}"));
    assert!(fixed.loss <= 0.5 * found.loss, "{} of {} is left: {fixed:#?}", fixed.loss, found.loss);
}

fn workload_subject(name: &str) -> Subject {
    Subject::Workload(format!("default/{name}"))
}

fn load_balancer_subject() -> Subject {
    Subject::LoadBalancer("web".to_owned())
}

fn call_subject() -> Subject {
    Subject::Call { from: "default/web".to_owned(), to: "cart".to_owned() }
}

fn client_subject(name: &str) -> Subject {
    Subject::Client(name.to_owned())
}

#[test]
fn diagnosis_of_healthy_cluster_finds_no_defect() {
    let (model, record) = run_with_overrides(ROLLOUT);
    for metric in [
        FAILED_REQUESTS,
        "traffic.error_burst",
        P99_LATENCY,
        "service.cart.latency.p50",
        "api.availability",
        "slo.mutating",
    ] {
        let found = Diagnosis::of_metric(&model, &record, metric).expect("a value");
        assert!(found.parts.iter().all(|part| part.is_ordinary), "{found:#?}");
        assert!(found.summary().is_some(), "{metric}");
    }
}

#[test]
fn per_stage_impacts_sum_to_total_failures_or_latency() {
    let (model, record) = run_with_overrides(&format!("{ZONE_OUTAGE}; cart.workers=1; cart.service_time=120ms"));
    let metrics =
        [FAILED_REQUESTS, "traffic.failed.during", "traffic.failed.timeout", "traffic.error_burst", P99_LATENCY];
    for metric in metrics.into_iter().chain(["service.cart.failed"]) {
        let found = Diagnosis::of_metric(&model, &record, metric).expect("a value");
        let sum: f64 = found.stages().iter().map(|(_, impact)| impact).sum();
        assert!(found.loss > 0.0 && (sum / found.loss - 1.0).abs() < 1e-9, "{sum}: {found:#?}");
    }
}

#[test]
fn rollout_failures_are_attributed_to_the_missing_pod_setting() {
    let expected = (Cause::PreStop, workload_subject("web"), "web has no preStop sleep, and ALB web keeps sending");
    assert_main_cause_and_fix(FAILED_REQUESTS, &format!("{ROLLOUT}; web.pre_stop=0s"), expected, "web.pre_stop=15s");
    let expected = (Cause::PreStop, workload_subject("web"), "the preStop hook of web takes only 2s");
    assert_main_cause_and_fix(FAILED_REQUESTS, &format!("{ROLLOUT}; web.pre_stop=2s"), expected, "web.pre_stop=15s");
    let expected =
        (Cause::TerminationGracePeriod, workload_subject("web"), "terminationGracePeriodSeconds of web is 3s");
    assert_main_cause_and_fix(
        FAILED_REQUESTS,
        &format!("{ROLLOUT}; web.termination_grace=3s"),
        expected,
        "web.termination_grace=30s",
    );
    let ungated = "load_balancers.web.readiness_gate=false; alb.registration_time=60s; web.max_unavailable=0";
    let expected = (Cause::ReadinessGate, load_balancer_subject(), "web has no readiness gate");
    assert_main_cause_and_fix(
        FAILED_REQUESTS,
        &format!("{ROLLOUT}; {ungated}"),
        expected,
        "load_balancers.web.readiness_gate=true",
    );
}

#[test]
fn callee_is_blamed_instead_of_the_caller_that_propagates_errors() {
    let rollout = "changes+=deployment.update,deployment=cart,at=1m; cart.pre_stop=0s";
    assert_main_cause_and_fix(
        FAILED_REQUESTS,
        rollout,
        (Cause::PreStop, workload_subject("cart"), "kube-proxy keeps sending"),
        "cart.pre_stop=10s",
    );
    let expected = (Cause::TooFewReplicas, workload_subject("cart"), "cart has 3 replicas with 1 worker each");
    assert_main_cause_and_fix(FAILED_REQUESTS, OVERLOADED_CART, expected.clone(), "cart.replicas=9");
    assert_main_cause_and_fix(
        FAILED_REQUESTS,
        &format!("{OVERLOADED_CART}; web.blocking=true; web.workers=4; web.queue=4"),
        expected,
        "cart.workers=8",
    );
}

#[test]
fn requests_to_dead_pods_are_traced_to_the_stale_routing() {
    let node = "faults+=node.stop,count=1,at=1m; calls.0.retries=3; calls.0.timeout=300ms";
    let expected = (Cause::HealthCheck, load_balancer_subject(), "health check runs every 1m and must fail 2 times");
    let checks = "load_balancers.web.check_interval";
    assert_main_cause_and_fix(FAILED_REQUESTS, &format!("{node}; {checks}=60s"), expected, &format!("{checks}=6s"));
    let cached = format!("{ZONE_OUTAGE}; duration=8m; elb.zone_detection=10s; client_dial=one-address");
    let expected = (Cause::ZoneInDns, load_balancer_subject(), "cache it for 1h");
    assert_main_cause_and_fix(
        "traffic.error_burst",
        &format!("{cached}; app_client.dns_cache=1h"),
        expected,
        "app_client.dns_cache=0s",
    );
    let grpc = "faults+=node.stop,count=1,at=1m; duration=8m; web.replicas=9; calls.0.connections=multiplexed";
    assert_main_cause_and_fix(
        FAILED_REQUESTS,
        grpc,
        (Cause::DeadConnections, call_subject(), "for 15m24s"),
        "app_client.dead_after=20s",
    );
}

#[test]
fn keep_alive_below_the_load_balancer_idle_timeout_is_blamed() {
    let expected = (Cause::IdleTimeout, workload_subject("web"), "of web is 100ms, below the 1m of ALB web");
    assert_main_cause_and_fix(
        FAILED_REQUESTS,
        "web.keep_alive=100ms; traffic.web.rate=100/s",
        expected,
        "web.keep_alive=75s",
    );
}

#[test]
fn overload_is_attributed_to_pinned_connections_retries_or_too_few_replicas() {
    let pinned = format!("{OVERLOADED_CART}; web.replicas=1; cart.replicas=8; calls.0.connections=multiplexed");
    let expected = (Cause::PinnedConnections, call_subject(), "at most 1 of 8 pods");
    assert_main_cause_and_fix(FAILED_REQUESTS, &pinned, expected, "calls.0.connections=per-request");
    let storm = "cart.workers=1; cart.service_time=120ms; calls.0.timeout=1s; calls.0.retries=3";
    assert_main_cause_and_fix(
        FAILED_REQUESTS,
        storm,
        (Cause::RetryStorm, call_subject(), "retry up to 3 times"),
        "calls.0.retries=0",
    );
    let missing = "cart.workers=1; cart.service_time=110ms; faults+=node.stop,count=1,at=1m; duration=6m";
    let expected = (Cause::TooFewReplicas, workload_subject("cart"), "while some are missing");
    assert_main_cause_and_fix(FAILED_REQUESTS, missing, expected, "cart.replicas=9");
}

#[test]
fn overload_with_hpa_is_attributed_to_max_replicas_scaling_delay_or_wrong_metric() {
    let scaled = format!("{OVERLOADED_CART}; cart.hpa_min=3; cart.hpa_max=12; cart.hpa_target=300%");
    let by_cpu = format!("{scaled}; cart.cpu_per_request=190ms");
    let expected = (Cause::HpaMaximum, workload_subject("cart"), "maxReplicas 3");
    assert_main_cause_and_fix(FAILED_REQUESTS, &format!("{by_cpu}; cart.hpa_max=3"), expected, "cart.hpa_max=12");
    let expected = (Cause::HpaDelay, workload_subject("cart"), "minReplicas 3");
    assert_main_cause_and_fix(FAILED_REQUESTS, &by_cpu, expected, "cart.hpa_min=9; cart.replicas=9");
    let expected = (Cause::TooFewReplicas, workload_subject("cart"), "no metric of its HPA");
    assert_main_cause_and_fix(FAILED_REQUESTS, &scaled, expected, "cart.workers=4");
}

#[test]
fn cpu_shortage_is_attributed_to_cpu_limit_noisy_neighbor_or_cpu_credits() {
    let limited = "cart.cpu_limit=200m; cart.cpu_per_request=28ms; cart.service_time=30ms";
    assert_main_cause_and_fix(
        P99_LATENCY,
        limited,
        (Cause::CpuLimit, workload_subject("cart"), "CPU limit of 200m"),
        "cart.cpu_limit=1",
    );
    let crowded = "cart.cpu=10m; cart.cpu_per_request=20ms; cart.service_time=25ms; web.cpu=1; web.load=12";
    let expected = (Cause::NodeCpu, workload_subject("cart"), "web, which requests 1000m of CPU and has no limit");
    assert_main_cause_and_fix(FAILED_REQUESTS, crowded, expected, "cart.cpu=500m");
    let group = "cluster.node_groups.general";
    let burstable = format!("{group}.instance_type=t3.medium; {group}.cpu_credits=standard");
    let busy = format!("{burstable}; cart.cpu_per_request=70ms; cart.service_time=75ms");
    let expected = (Cause::CpuCredits, workload_subject("cart"), "throttled to 400m");
    assert_main_cause_and_fix(P99_LATENCY, &busy, expected, &format!("{group}.cpu_credits=unlimited"));
}

#[test]
fn failed_health_checks_are_only_a_symptom_of_saturated_nodes() {
    let crowded =
        "duration=90s; traffic.web.rate=100/s; web.replicas=12; web.cpu_per_request=80ms; web.service_time=80ms";
    let expected = (Cause::NodeCpu, workload_subject("web"), "web requests 200m of CPU");
    assert_main_cause_and_fix(
        FAILED_REQUESTS,
        crowded,
        expected,
        "cluster.node_groups.general.instance_type=m5.2xlarge",
    );
}

#[test]
fn pinned_connections_are_not_blamed_while_their_pod_is_idle() {
    let pinned = "web.replicas=1; calls.0.connections=multiplexed; traffic.web.rate=1/s";
    let limited = format!("{pinned}; cart.cpu_limit=200m; cart.cpu_per_request=60ms; cart.service_time=60ms");
    let expected = (Cause::CpuLimit, workload_subject("cart"), "CPU limit of 200m");
    assert_main_cause_and_fix("traffic.latency.p50", &limited, expected, "cart.cpu_limit=2");
}

#[test]
fn liveness_probe_is_blamed_only_if_the_pods_could_serve_the_load() {
    let probed = r#"cart.workers=1; cart.liveness_probe={ period = "2s", timeout = "1s", failures = 2 }"#;
    let expected = (Cause::LivenessProbe, workload_subject("cart"), "times out after 1s under load");
    let busy = format!("{probed}; cart.service_time=exponential(115ms); calls.0.timeout=10s");
    assert_main_cause_and_fix(FAILED_REQUESTS, &busy, expected, "cart.liveness_probe.timeout=30s");
    let expected = (Cause::TooFewReplicas, workload_subject("cart"), "too few for its load");
    assert_main_cause_and_fix(FAILED_REQUESTS, &format!("{probed}; {OVERLOADED_CART}"), expected, "cart.replicas=12");
}

#[test]
fn missing_endpoints_are_attributed_to_the_setting_that_removed_the_pods() {
    let expected = (Cause::RolloutStrategy, workload_subject("web"), "Recreate");
    assert_main_cause_and_fix(
        FAILED_REQUESTS,
        &format!("{ROLLOUT}; web.strategy=Recreate"),
        expected,
        "web.strategy=RollingUpdate",
    );
    let leak = "faults+=workload.leak,deployment=cart,per_minute=200Mi,up_to=800Mi,at=40s; cart.memory=512Mi";
    let expected = (Cause::MemoryLimit, workload_subject("cart"), "limit");
    assert_main_cause_and_fix(
        FAILED_REQUESTS,
        &format!("{leak}; cart.memory_limit=512Mi"),
        expected,
        "cart.memory_limit=2Gi",
    );
}

#[test]
fn failures_are_traced_through_two_calls_to_a_database_without_standby() {
    let calls = r#"calls=[{ from = "web", to = "cart" }, { from = "cart", to = "db", timeout = "1s" }]"#;
    let single =
        format!(r#"{ZONE_OUTAGE}; duration=8m; dependencies=[{{ name = "db", type = "rds", zone = "b" }}]; {calls}"#);
    let expected =
        (Cause::DependencyOutage, Subject::Dependency("db".to_owned()), "no standby outside the failed zone");
    assert_main_cause_and_fix(FAILED_REQUESTS, &single, expected.clone(), "dependencies.db.type=rds-multi-az");
    assert_main_cause_and_fix("dependency.downtime", &single, expected, "dependencies.db.type=rds-multi-az");
}

#[test]
fn failures_during_and_after_a_fault_are_diagnosed_separately() {
    let impaired =
        "faults+=deployment.impair,deployment=cart,errors=100%,at=1m,lasts=1m; cart.service_time=exponential(500ms)";
    let (model, record) = run_with_overrides(impaired);
    let main = |metric| Diagnosis::of_metric(&model, &record, metric)?.main_cause().map(|main| main.cause);
    assert_eq!(main("traffic.failed.during"), Some(Cause::Fault));
    assert_eq!(main("traffic.failed.after"), Some(Cause::ServiceTime));
}

#[test]
fn blocked_api_access_is_attributed_to_the_responsible_network_setting() {
    let bastion = r#"network.access=private; clients=[{ name = "bastion", class = "admin", place = "vpc" }]"#;
    let expected = (
        Cause::SecurityGroup,
        client_subject("bastion"),
        "no inbound rule of ControlPlaneSecurityGroup allows TCP 443",
    );
    assert_main_cause_and_fix(
        "api.availability.admin",
        bastion,
        expected,
        r#"clients.bastion.security_groups=["eks-cluster-sg"]"#,
    );
    let listed = r#"network.public_access_cidrs=["198.51.100.0/24"]"#;
    let expected = (Cause::EndpointAccess, Subject::Cluster, "publicAccessCidrs does not include");
    assert_main_cause_and_fix(
        "api.availability.kubelet",
        listed,
        expected.clone(),
        "network.access=public-and-private",
    );
    assert_main_cause_and_fix(FAILED_REQUESTS, listed, expected, "network.access=public-and-private");
    let single = "network.nat=Single; faults+=zone.power_loss,zone=a,at=1m";
    let expected = (Cause::SingleNatGateway, Subject::Cluster, "the only NAT gateway, in eu-west-1a");
    assert_main_cause_and_fix("api.availability.kubelet", single, expected.clone(), "network.nat=HighlyAvailable");
    let cut_off = "network.nat=Single; faults+=zone.cut_off,zone=a,at=1m";
    assert_main_cause_and_fix("api.availability.kubelet", cut_off, expected, "network.nat=HighlyAvailable");
}

#[test]
fn api_failures_are_attributed_to_the_fail_closed_webhook() {
    let webhooks = r#"webhooks=[{ name = "other" }, { name = "policy", reviews = "all", timeout = "1s" }]"#;
    let down = format!(r#"clients=[{{ class = "ci" }}]; {webhooks}; faults+=webhook.down,webhook=policy,at=40s"#);
    let expected = (Cause::AdmissionWebhook, Subject::Webhook("policy".to_owned()), "failurePolicy is Fail");
    assert_main_cause_and_fix("api.availability", &down, expected, "webhooks.policy.failure_policy=Ignore");
}

#[test]
fn full_etcd_database_is_attributed_to_its_quota() {
    let filled = "etcd.quota_gb=0.05; faults+=etcd.fill,per_second=20,object_bytes=500000,at=1m";
    assert_main_cause_and_fix(
        "api.availability",
        filled,
        (Cause::EtcdQuota, Subject::Cluster, "quota of 0.05 GB"),
        "etcd.quota_gb=8",
    );
}

#[test]
fn api_overload_is_attributed_to_the_client_and_its_priority_level() {
    let quiet = r#"{ class = "operator", name = "quiet", does = "get", interval = "1s" }"#;
    let hot = r#"{ class = "operator", name = "hot", does = "apply", workers = 1000, qps = 5000, burst = 5000, back_off = false }"#;
    let flood = format!(
        "duration=40s; flow_control.seats=10; flow_control.workload_low_queues=1; flow_control.workload_low_hand_size=1; clients=[{quiet}, {hot}]"
    );
    let expected = (Cause::ApiClientLoad, client_subject("hot"), "priority level workload-low");
    assert_main_cause_and_fix("api.rejected", &flood, expected, "clients.hot.workers=1");
    assert_eq!(diagnose("api.rejected", &flood).stages()[0].0, Stage::Queueing);
}
