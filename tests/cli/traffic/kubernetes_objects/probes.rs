//! Startup and liveness probes while a container starts.

use super::*;

const ROLLOUT_SCENARIO: &str = r#"duration = "5m"
warm_up = "0s"
changes = [{ kind = "deployment.update", deployment = "web", at = "10s" }]"#;

fn run_rollout(keys: &str, more: &str) -> (Model, Record) {
    let model = load(&format!("{ROLLOUT_SCENARIO}\n{more}\ndeployments = [{{ name = \"web\", {keys} }}]"), "", &[]);
    let record = run(&model);
    (model, record)
}

#[test]
fn liveness_probe_kills_a_slow_starting_container_with_and_without_traffic() {
    for more in ["", r#"traffic = [{ name = "web", rate = "1/s" }]"#] {
        let (model, record) = run_rollout(r#"answers_after = "80s", liveness_probe = {}"#, more);
        assert!(has_warning(&model, "takes 1m20s, its liveness probe allows 20s"), "{:?}", model.notes);
        let kills = events(&record, "pod/probe-failed");
        assert!((30.0..60.0).contains(&kills[0].first.as_secs_f64()), "{kills:?}");
        // The probe kills the container 20 to 30 s after each start. The restart backoffs are 0, 10, 20, 40 and 80 s,
        // so the run has time for five or six kills.
        assert!((5..=6).contains(&kills.iter().map(|kill| kill.count).sum::<u64>()), "{kills:?}");
        assert!(metric(&record, "deployments.rollout") > 285.0, "it never ends");
    }
}

#[test]
fn liveness_probe_tolerates_a_startup_within_its_failure_threshold() {
    let (model, record) = run_rollout(r#"answers_after = "20s", liveness_probe = {}"#, "");
    assert!(!has_warning(&model, "CrashLoopBackOff") && events(&record, "pod/probe-failed").is_empty());
    assert!(metric(&record, "deployments.rollout") < 80.0);
}

/// Runs the rollout of one pod that takes 80 s to start. `probes` holds the container's probe fields as YAML.
fn run_rollout_from_manifest(probes: &str) -> (Model, Record) {
    let model = load(ROLLOUT_SCENARIO, &deployment("web", 1, "", probes), &["deployments.web.answers_after=80s"]);
    let record = run(&model);
    (model, record)
}

const LIVENESS_PROBE: &str = "livenessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 20}";

#[test]
fn initial_delay_extends_the_startup_time_that_a_liveness_probe_allows() {
    let (model, record) =
        run_rollout_from_manifest(&format!("{LIVENESS_PROBE}, readinessProbe: {{tcpSocket: {{port: 80}}}}"));
    assert!(has_warning(&model, "its liveness probe allows 40s"), "{:?}", model.notes);
    assert!(metric(&record, "deployments.rollout") > 285.0);
    let (_, record) = run_rollout_from_manifest(&LIVENESS_PROBE.replace("20", "60"));
    assert!(events(&record, "pod/probe-failed").is_empty());
}

#[test]
fn startup_probe_protects_a_slow_start_and_delays_readiness() {
    let startup = |fields: &str| {
        run_rollout_from_manifest(&format!("{LIVENESS_PROBE}, startupProbe: {{exec: {{command: [ok]}}, {fields}}}"))
    };
    let (model, record) = startup("failureThreshold: 100, periodSeconds: 1");
    assert!(!has_warning(&model, "CrashLoopBackOff") && events(&record, "pod/probe-failed").is_empty());
    let prompt = metric(&record, "deployments.rollout");
    let late = metric(&startup("initialDelaySeconds: 70, periodSeconds: 120").1, "deployments.rollout");
    assert!(prompt < 120.0 && prompt + 1.0 < late && late < prompt + 120.0, "{prompt} {late}");
    let (_, record) = startup("failureThreshold: 4");
    assert!(events(&record, "pod/probe-failed")[0].text.contains("startup probe"));
}
