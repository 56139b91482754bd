//! Tests the `calls` between services that a scenario file declares. The tests cover request types (`class`), parallel
//! calls (`stage`), weighted alternatives (`one_of`), load balancing and maximum connection age.

use super::*;
use crate::support::TestDir;

/// Returns a scenario with `web`, two backends with service times of 100 and 200 ms, and the given calls.
fn scenario_with_calls(calls: &str) -> String {
    format!(
        r#"duration = "1m"
deployments = [
  {{ name = "web", service_time = "1ms" }},
  {{ name = "cart", service_time = "100ms" }},
  {{ name = "stock", service_time = "200ms" }},
]
traffic = [
  {{ name = "browse", to = "web", via = "cluster-ip", rate = "20/s" }},
  {{ name = "buy", class = "order", to = "web", via = "cluster-ip", rate = "5/s" }},
]
calls = [{calls}]"#
    )
}

const CALLS_TO_BOTH_BACKENDS: &str = r#"{ from = "web", to = "cart" }, { from = "web", to = "stock" }"#;

#[track_caller]
fn assert_near(found: f64, expected: f64) {
    assert!((found / expected - 1.0).abs() < 0.07, "{found} is not near {expected}");
}

#[test]
fn calls_of_one_stage_run_in_parallel() {
    let median = |sets: &[&str]| {
        metric(&run(&load(&scenario_with_calls(CALLS_TO_BOTH_BACKENDS), "", sets)), "traffic.latency.p50")
    };
    assert_near(median(&[]), 0.3);
    assert_near(median(&["calls.web-cart.stage=1", "calls.web-stock.stage=1"]), 0.2);
    let reversed =
        load(&scenario_with_calls(CALLS_TO_BOTH_BACKENDS), "", &["calls.web-cart.stage=2", "calls.web-stock.stage=1"]);
    assert_eq!(reversed.traffic.servers[0].calls[0].name, "web-stock");
}

#[test]
fn request_class_selects_calls_and_service_times_at_any_depth() {
    let calls = r#"{ from = "web", to = "cart" }, { from = "cart", to = "stock", classes = ["order"] }"#;
    let record = run(&load(
        &scenario_with_calls(calls),
        "",
        &[r#"deployments.cart.classes=[{name = "order", service_time = "500ms"}]"#],
    ));
    assert_near(metric(&record, "call.cart-stock.answered"), metric(&record, "traffic.buy.answered"));
    assert_near(metric(&record, "traffic.browse.latency.p50"), 0.1);
    assert_near(metric(&record, "traffic.buy.latency.p50"), 0.7);
}

#[test]
fn request_class_has_its_own_cpu_time() {
    let class = r#"deployments.stock.classes=[{name = "order", cpu_per_request = "200ms"}]"#;
    let availability = |sets: &[&str]| {
        metric(&run(&load(&scenario_with_calls(CALLS_TO_BOTH_BACKENDS), "", sets)), "traffic.availability")
    };
    assert_eq!(availability(&["deployments.stock.cpu_limit=500m"]), 1.0);
    assert!(availability(&["deployments.stock.cpu_limit=500m", class]) < 0.9);
}

#[test]
fn request_calls_exactly_one_alternative_by_weight() {
    let sets = ["calls.0.one_of=x", "calls.1.one_of=x", "calls.0.weight=3"];
    let record = run(&load(&scenario_with_calls(CALLS_TO_BOTH_BACKENDS), "", &sets));
    let [cart, stock, all] =
        ["call.web-cart", "call.web-stock", "traffic"].map(|prefix| metric(&record, &format!("{prefix}.answered")));
    assert!((cart + stock - all).abs() < 5.0, "{cart} + {stock} of {all}");
    assert_near(cart / all, 0.75);
}

/// A scenario in which two `front` pods send a total of 120 gRPC calls/s to eight `backend` pods. Each `backend` pod
/// can handle 50 calls/s.
const GRPC_SCENARIO: &str = r#"duration = "2m"
deployments = [{ name = "front", replicas = 2 }, { name = "backend", replicas = 8, cpu = "500m", cpu_limit = "500m", cpu_per_request = "10ms" }]
calls = [{ from = "front", to = "backend", connections = "multiplexed" }]
traffic = [{ name = "front", rate = "120/s" }]"#;

#[test]
fn client_side_balancing_or_a_max_connection_age_spreads_grpc_calls() {
    let availability = |sets: &[&str]| metric(&run(&load(GRPC_SCENARIO, "", sets)), "traffic.availability");
    assert!(availability(&[]) < 0.5);
    assert_eq!(availability(&["calls.front-backend.balancing=round-robin"]), 1.0);
    for set in ["calls.front-backend.max_connection_age=1s", "deployments.backend.max_connection_age=1s"] {
        assert!(availability(&[set]) > 0.99, "{set}");
    }
}

#[test]
#[ignore = "slow"]
fn pinned_connections_are_diagnosed_and_balancing_is_advised() {
    let dir = TestDir::new();
    dir.write("grpc.toml", &format!("{CLUSTER}\n{GRPC_SCENARIO}"));
    let words = |line: &str| dir.run(line).1.split_whitespace().collect::<Vec<_>>().join(" ");
    let summary = words("run grpc.toml --replications 1");
    assert!(summary.contains("pin the calls from front to backend to at most 2 of 8 pods"), "{summary}");
    let advice = words("advise grpc.toml --replications 3");
    assert!(advice.contains("calls.front-backend.balancing=round-robin"), "{advice}");
    assert!(!advice.contains("backend.replicas"), "{advice}");
}

#[test]
fn dropping_abandoned_requests_ends_an_overload_sooner() {
    let scenario = r#"duration = "3m"
deployments = [{ name = "web", workers = 1, queue = 10000, service_time = "50ms" }]
traffic = [{ name = "web", via = "cluster-ip", rate = "10/s", shape = "spike", peak = "60/s", at = "30s", lasts = "20s", timeout = "1s" }]"#;
    let last_failure = |sets: &[&str]| {
        run(&load(scenario, "", sets)).failed_requests.iter().map(|it| it.last).max().expect("a failure").as_secs_f64()
    };
    // The spike leaves a backlog of 800 requests. Afterwards, the backlog shrinks by 10 requests per second.
    assert!((115.0..145.0).contains(&last_failure(&[])), "{}", last_failure(&[]));
    assert!(last_failure(&["deployments.web.drops_abandoned=true"]) < 55.0);
}

#[test]
fn failing_the_health_check_removes_a_pod_from_an_nlb_before_deregistration() {
    let scenario = r#"duration = "6m"
client_dial = "one-address"
deployments = [{ name = "web", replicas = 2, pre_stop = "75s", termination_grace = "90s" }]
load_balancers = [{ name = "web", type = "nlb", cross_zone = true, check_protocol = "HTTP", check_interval = "5s", unhealthy_threshold = 2 }]
traffic = [{ name = "web", rate = "10/s", connections = "per-request" }]
changes = [{ kind = "deployment.scale", deployment = "web", replicas = 1, at = "1m" }]"#;
    let failed = |sets: &[&str]| metric(&run(&load(scenario, "", sets)), "traffic.failed");
    let fails = "deployments.web.fails_health_check=pre-stop";
    assert!(failed(&[]) > 50.0);
    assert_eq!(failed(&[fails]), 0.0);
    assert!(failed(&[fails, "load_balancers.web.check_protocol=TCP"]) > 50.0);
}

#[test]
fn tail_latency_objective_warns_of_a_constant_or_default_service_time() {
    let model = |objective: &str, sets: &[&str]| {
        load(
            &format!("{}\nobjectives = {{ \"{objective}\" = \"<= 1s\" }}", scenario_with_calls(CALLS_TO_BOTH_BACKENDS)),
            "",
            sets,
        )
    };
    let spread = "deployments.stock.service_time=lognormal(median 200ms, p95 400ms)";
    assert!(has_warning(
        &model("traffic.latency.p99", &[]),
        "a constant service time, which has no tail, in cart and 1 more"
    ));
    assert!(has_warning(
        &model("call.web-cart.latency.p95", &["deployments.cart.service_time=null"]),
        "default service time"
    ));
    assert!(!has_warning(&model("service.stock.latency.p99", &[spread]), "service time"));
    assert!(!has_warning(&model("traffic.latency.p50", &[]), "service time"));
}

#[test]
fn invalid_call_graphs_are_rejected_and_an_unknown_class_is_a_warning() {
    for (sets, expected) in [
        (["calls.0.weight=2", "calls.0.stage=1"], "requires one_of"),
        (["calls.0.balancing=random", "calls.0.connections=pooled"], "requires connections"),
        (["calls.0.dns_ttl=1s", "calls.0.stage=1"], "requires client-side balancing"),
        (["calls.0.classes=[]", "calls.0.stage=1"], "is empty"),
        (["deployments.web.fails_health_check=sigterm", "calls.0.stage=1"], "requires on_sigterm"),
        ([r#"deployments.cart.classes=[{name = "order", cpu_per_request = "1s"}]"#, "calls.0.stage=1"], "greater than"),
    ] {
        let error = try_load(&scenario_with_calls(CALLS_TO_BOTH_BACKENDS), "", &sets).expect_err(expected);
        assert!(error.contains(expected), "{error}");
    }
    assert!(has_warning(
        &load(&scenario_with_calls(CALLS_TO_BOTH_BACKENDS), "", &[r#"calls.0.classes=["orders"]"#]),
        "did you mean order"
    ));
}
