//! Pods as servers: how they end, start, and bear load.

use super::{plan, run, written};

/// Errors = the rate to a pod x (the time that the load balancer needs - the time that the pod keeps accepting).
#[test]
fn a_rollout_loses_what_arrives_between_sigterm_and_the_end_of_traffic() {
    // One pod at a time, so that there are seven targets while an old pod leaves. The load balancer needs 1 s + 9 s.
    let sets = "deployments.web.max_surge=1; deployments.web.max_unavailable=0; load_balancers.web.readiness_gate=true;
        lb_controller.reconcile_time=1s; alb.deregistration_time=9s; alb.registration_time=12s";
    let with_pre_stop = |seconds: f64| run(&plan("rollout", &format!("{sets}; deployments.web.pre_stop={seconds}s")));
    for pre_stop in [0.0, 3.0, 6.0] {
        let rule = 6.0 * 200.0 / 7.0 * (10.0 - pre_stop);
        with_pre_stop(pre_stop)
            .has("traffic.failed", 0.9 * rule..1.1 * rule)
            .has("traffic.failed.http_502", 0.9 * rule..);
    }
    with_pre_stop(12.0).has("traffic.failed", ..=0.0).has("deployments.rollout", 90.0..290.0);
}

#[test]
fn the_grace_period_cuts_a_pre_stop_hook_short() {
    let sets = "load_balancers.web.readiness_gate=true; deployments.web.pre_stop=20s; alb.deregistration_time=9s";
    run(&plan("rollout", sets)).has("traffic.failed", ..=0.0);
    run(&plan("rollout", &format!("{sets}; deployments.web.termination_grace=3s")))
        .has("traffic.failed.http_504", 500.0..);
}

#[test]
fn a_server_that_exits_on_sigterm_drops_its_long_requests() {
    let sets = "load_balancers.web.readiness_gate=true; deployments.web.pre_stop=15s; traffic.web.rate=5/s;
        deployments.web.service_time=12s; alb.deregistration_time=9s";
    run(&plan("rollout", sets)).has("traffic.failed", ..=0.0);
    run(&plan("rollout", &format!("{sets}; deployments.web.on_sigterm=exit"))).has("traffic.failed.http_502", 10.0..);
}

#[test]
fn new_pods_that_need_credentials_wait_for_sts() {
    let sets = r#"faults=[{ kind = "sts.slow", by = "70s", at = "55s", lasts = "100s" }]; authentication.cache_ttl=1h; traffic.web.rate=5/s"#;
    let first_new_pod = |more: &str| run(&plan("rollout", &format!("{sets};{more}"))).first("traffic/endpoint-added");
    assert!(first_new_pod("") < 90.0);
    for credentials in ["irsa", "pod-identity"] {
        let serves = first_new_pod(&format!("deployments.web.credentials={credentials}"));
        assert!((155.0..230.0).contains(&serves), "{credentials}: {serves}");
    }
}

#[test]
fn overloaded_pods_fail_their_probes() {
    let with =
        |probe: &str| run(&plan("retry-storm", &format!("deployments.web.{probe}.period=2s; traffic.web.retries=0")));
    let unready = with("readiness_probe");
    assert!((60.0..90.0).contains(&unready.first("traffic/unready")));
    assert!(unready.first("traffic/endpoint-added") > unready.first("traffic/endpoint-removed"));
    let restarted = with("liveness_probe");
    assert!((60.0..90.0).contains(&restarted.first("traffic/restarted")));
    restarted.has("traffic.failed.http_502", 100.0..);
}

#[test]
fn the_autoscaler_follows_the_cpu_that_requests_use() {
    // 65 requests of 10 ms a second are 650m: 7 pods at half of 200m each.
    let tables = r#"deployments = [{ name = "web", cpu = "200m", hpa_max = 20, hpa_target = "50%", service_time = "10ms", cpu_per_request = "10ms" }]
        traffic = [{ name = "web", rate = "65/s", arrivals = "even" }]"#;
    let mut plan = written(tables, "").expect("a plan");
    run(&plan).has("pods.recreated", 6.0..=6.0);
    plan.scale_traffic(0.5);
    run(&plan).has("pods.recreated", 3.0..=3.0);
}

#[test]
fn a_call_that_fails_fails_its_request_unless_it_is_optional() {
    let tables = r#"deployments = [{ name = "web" }, { name = "ads" }]
        calls = [{ from = "web", to = "ads", fan_out = 2 }]
        traffic = [{ name = "web", rate = "100/s" }]
        faults = [{ kind = "deployment.impair", deployment = "ads", errors = "50%", at = "61s", lasts = "119s" }]"#;
    let required = run(&written(tables, "").expect("a plan"));
    required
        .has("traffic.availability.during", 0.23..0.28)
        .has("traffic.failed.before", ..=0.0)
        .has("traffic.failed.after", ..=0.0);
    required.has("traffic.error_burst", 118.0..120.0).has("service.ads.worst_minute", 0.48..0.51);
    let optional = run(&written(tables, "calls.0.required=false").expect("a plan"));
    optional.has("traffic.failed", ..=0.0).has("call.web-ads.failed", 11_400.0..12_400.0);
}
