//! Tests the update strategies of workloads, and the order in which a scale-down deletes pods.

use super::{CompletedRun, assert_within, object_manifest, run, workload};

const UPDATE: &str = "changes = [{ kind = \"deployment.update\", deployment = \"web\", at = \"10s\" }]\n";
const READY_REPLICAS_OBJECTIVE: &str = "objectives = { \"workload.web.serving\" = \">= 0%\" }\n";

fn run_rollout(kind: &str, spec: &str, pod_spec: &str, seconds: u32) -> CompletedRun {
    run(&workload(kind, "web", spec, pod_spec), seconds, &format!("{UPDATE}{READY_REPLICAS_OBJECTIVE}"))
}

fn rollout_seconds(outcome: &CompletedRun) -> f64 {
    assert!(outcome.record.unfinished.is_empty(), "{:#?}", outcome.record.timeline);
    outcome.metric("deployments.rollout")
}

fn is_rollout_unfinished(outcome: &CompletedRun) -> bool {
    outcome.record.unfinished.iter().any(|metric| metric == "deployments.rollout")
}

#[test]
fn recreate_waits_for_the_old_pods_to_be_gone() {
    let outcome =
        run_rollout("Deployment", "replicas: 3, strategy: {type: Recreate},", "terminationGracePeriodSeconds: 40,", 90);
    assert_within(rollout_seconds(&outcome), 40.0, 50.0);
    assert_eq!(outcome.metric("workload.web.serving"), 0.0);
}

#[test]
fn each_step_of_a_rolling_update_waits_for_min_ready_seconds() {
    let one_by_one = "strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}},";
    for (kind, strategy) in [("Deployment", one_by_one), ("StatefulSet", "")] {
        let outcome = run_rollout(kind, &format!("replicas: 3, minReadySeconds: 20, {strategy}"), "", 120);
        assert_within(rollout_seconds(&outcome), 60.0, 85.0);
    }
}

#[test]
fn max_surge_percentage_applies_to_the_current_replica_count() {
    // `maxSurge` must be 50% of the 10 current replicas. If it were 50% of the 2 replicas in the manifest, the rollout
    // would replace one pod at a time and take ten steps of 10 s.
    let spec = "replicas: 2, minReadySeconds: 10, strategy: {rollingUpdate: {maxSurge: 50%, maxUnavailable: 0}},";
    let changes = r#"changes = [
        { kind = "deployment.scale", deployment = "web", replicas = 10, at = "1s" },
        { kind = "deployment.update", deployment = "web", at = "30s" },
    ]"#;
    assert_within(rollout_seconds(&run(&workload("Deployment", "web", spec, ""), 90, changes)), 20.0, 35.0);
}

#[test]
fn paused_and_on_delete_workloads_replace_no_pod() {
    for (kind, spec) in [("Deployment", "paused: true,"), ("StatefulSet", "updateStrategy: {type: OnDelete},")] {
        let outcome = run_rollout(kind, &format!("replicas: 3, {spec}"), "", 60);
        assert_eq!(outcome.metric("pods.recreated"), 0.0, "{spec}");
        assert!(
            is_rollout_unfinished(&outcome) && outcome.has_warning("the run ends before the update of default/web"),
            "{spec}"
        );
    }
}

#[test]
fn stateful_set_updates_only_the_ordinals_from_its_partition() {
    for (partition, replaced) in [(3, 2.0), (9, 0.0)] {
        let spec = format!("replicas: 5, updateStrategy: {{rollingUpdate: {{partition: {partition}}}}},");
        let outcome = run_rollout("StatefulSet", &spec, "", 60);
        assert_eq!((outcome.metric("pods.recreated"), is_rollout_unfinished(&outcome)), (replaced, false));
    }
}

/// Runs a rolling update of a StatefulSet with six pods and `minReadySeconds: 20`, on the given Kubernetes version.
fn run_stateful_set_rollout(version: &str, policy: &str, rolling_update: &str) -> CompletedRun {
    let spec = format!(
        "replicas: 6, minReadySeconds: 20, podManagementPolicy: {policy}, updateStrategy: {{rollingUpdate: {{{rolling_update}}}}},"
    );
    let tables = format!("cluster.version = \"{version}\"\n{UPDATE}{READY_REPLICAS_OBJECTIVE}");
    run(&workload("StatefulSet", "web", &spec, ""), 240, &tables)
}

#[test]
fn parallel_stateful_set_replaces_max_unavailable_pods_at_a_time() {
    for (rolling_update, batches) in [("", 6.0), ("maxUnavailable: 3", 2.0), ("maxUnavailable: 45%", 3.0)] {
        let outcome = run_stateful_set_rollout("1.37", "Parallel", rolling_update);
        assert_within(rollout_seconds(&outcome), 20.0 * batches, 29.0 * batches);
        assert!(!outcome.has_warning("maxUnavailable"), "{rolling_update}");
    }
}

#[test]
fn ordered_stateful_set_deletes_a_batch_and_recreates_it_in_order() {
    let outcome = run_stateful_set_rollout("1.37", "OrderedReady", "maxUnavailable: 3, partition: 3");
    assert_eq!(outcome.metric("pods.recreated"), 3.0);
    assert_within(rollout_seconds(&outcome), 60.0, 85.0);
    let one_by_one = run_stateful_set_rollout("1.37", "OrderedReady", "partition: 3");
    assert!(outcome.metric("workload.web.serving") < one_by_one.metric("workload.web.serving"));
}

#[test]
fn stateful_set_ignores_max_unavailable_before_1_37_with_a_warning() {
    let outcome = run_stateful_set_rollout("1.36", "Parallel", "maxUnavailable: 3");
    assert_eq!(rollout_seconds(&outcome), rollout_seconds(&run_stateful_set_rollout("1.36", "Parallel", "")));
    assert!(outcome.has_warning("EKS ignores the maxUnavailable of a StatefulSet before Kubernetes 1.37"));
}

#[test]
fn stateful_set_with_max_unavailable_of_zero_gets_a_warning() {
    let outcome = run_stateful_set_rollout("1.37", "Parallel", "maxUnavailable: 0");
    assert!(outcome.has_warning("Kubernetes rejects a maxUnavailable of 0") && rollout_seconds(&outcome) >= 120.0);
}

#[test]
fn daemon_set_follows_its_update_strategy() {
    let update = |spec: &str| {
        let change = "changes = [{ kind = \"daemonset.update\", daemon_set = \"agent\", at = \"10s\" }]";
        run(&workload("DaemonSet", "agent", spec, ""), 150, change).event_times("daemonset/rolled-out")
    };
    let one_by_one = update("")[0];
    assert!(update("updateStrategy: {rollingUpdate: {maxUnavailable: 70%}},")[0] < 10.0 + (one_by_one - 10.0) * 0.6);
    assert_within(update("minReadySeconds: 10,")[0] - one_by_one, 19.0, 22.0);
    assert!(update("updateStrategy: {type: OnDelete},").is_empty());
}

#[test]
fn canary_follows_its_weights_and_pauses() {
    let steps = "steps: [{setWeight: 20}, {pause: {duration: 30}}, {setWeight: 60}, {pause: {duration: 1m}}]";
    let spec = format!("replicas: 5, strategy: {{canary: {{{steps}}}}},");
    for (seconds, created) in [(35, 1.0), (90, 3.0)] {
        assert_eq!(run_rollout("Rollout", &spec, "", seconds).metric("pods.recreated"), created, "after {seconds} s");
    }
    assert!(run_rollout("Rollout", &spec, "", 35).has_warning("its pauses take 1m30s"));
    let outcome = run_rollout("Rollout", &spec, "", 160);
    assert!(!outcome.has_warning("the run ends before"));
    assert_within(rollout_seconds(&outcome), 90.0, 115.0);
    assert_eq!(outcome.metric("pods.recreated"), 5.0);
}

#[test]
fn canary_ends_after_a_final_pause() {
    let spec = "replicas: 2, strategy: {canary: {steps: [{setWeight: 100}, {pause: {}}]}},";
    assert_within(rollout_seconds(&run_rollout("Rollout", spec, "", 120)), 60.0, 80.0);
}

#[test]
fn blue_green_keeps_the_old_pods_until_after_promotion() {
    let strategy = "blueGreen: {activeService: web, previewReplicaCount: 1, autoPromotionSeconds: 20}";
    let spec = format!("replicas: 3, strategy: {{{strategy}}},");
    assert_eq!(run_rollout("Rollout", &spec, "", 28).metric("pods.recreated"), 1.0);
    let outcome = run_rollout("Rollout", &spec, "", 100);
    assert_within(rollout_seconds(&outcome), 50.0, 65.0);
    assert_eq!((outcome.metric("pods.recreated"), outcome.metric("workload.web.serving")), (3.0, 1.0));
}

#[test]
fn rollout_takes_its_template_from_a_workload_ref() {
    let spec = "replicas: 4, workloadRef: {kind: Deployment, name: source}, strategy: {canary: {steps: [{pause: {duration: 20s}}]}}";
    let manifests = object_manifest("argoproj.io/v1alpha1", "Rollout", "web", spec)
        + &workload("Deployment", "source", "replicas: 0,", "");
    let outcome = run(&manifests, 70, UPDATE);
    assert_within(rollout_seconds(&outcome), 20.0, 40.0);
    assert_eq!(outcome.metric("pods.recreated"), 4.0);
}

#[test]
fn scale_down_empties_the_most_crowded_node_first() {
    // A taint forces the first four pods onto the node in zone a. The next four pods are spread over the two other
    // nodes. The scale-down must delete the first four, so that no web pod is lost when the node in zone a stops.
    let tables = r#"
        deployments = [{ name = "web", replicas = 0, termination_grace = "2s" }]
        faults = [
          { kind = "node.taint", node_group = "new", taint = "busy:NoSchedule", at = "1s", lasts = "9s" },
          { kind = "node.taint", node_group = "old", taint = "busy:NoSchedule", at = "15s" },
          { kind = "node.stop", zone = "a", at = "60s" },
        ]
        changes = [
          { kind = "deployment.scale", deployment = "web", replicas = 4, at = "2s" },
          { kind = "deployment.scale", deployment = "web", replicas = 8, at = "20s" },
          { kind = "deployment.scale", deployment = "web", replicas = 4, at = "40s" },
        ]
        objectives = { "workload.web.recovery" = "<= 1m" }"#;
    let outcome = run("", 70, tables);
    let serving = outcome.record.series.iter().find(|series| series.name == "pods.serving").expect("a series");
    let without_web = run("", 70, &tables.replace("replicas = 4, at = \"40s\"", "replicas = 0, at = \"40s\""));
    let others = without_web.record.series.iter().find(|series| series.name == "pods.serving").expect("a series");
    assert_eq!(
        serving.values.last().copied().flatten(),
        others.values.last().copied().flatten().map(|pods| pods + 4.0)
    );
}

#[test]
fn pod_kill_can_shorten_the_grace_period() {
    let manifests = workload("StatefulSet", "web", "replicas: 1,", "terminationGracePeriodSeconds: 60,");
    for (grace, low, high) in [("", 60.0, 70.0), (", grace = \"0s\"", 2.0, 12.0)] {
        let fault = format!("faults = [{{ kind = \"pod.kill\", deployment = \"web\", at = \"10s\"{grace} }}]");
        assert_within(run(&manifests, 100, &fault).metric("workload.recovery"), low, high);
    }
}

#[test]
fn healthy_webhook_admits_a_release_with_and_without_fast_paths() {
    for exact in [false, true] {
        let tables = format!(
            r#"exact = {exact}
deployments = [{{ name = "web", replicas = 3 }}, {{ name = "guard", replicas = 2 }}]
webhooks = [{{ name = "guard", deployment = "guard", reviews = "releases", releases = ["default/web"] }}]
{UPDATE}"#
        );
        let outcome = run("", 60, &tables);
        assert_eq!(outcome.event_times("deployment/updated"), [10.0], "exact = {exact}");
    }
}

#[test]
fn hpa_measures_the_pods_that_an_update_created() {
    for kind in ["Deployment", "StatefulSet"] {
        let tables = format!(
            r#"deployments = [
  {{ name = "web", kind = "{kind}", replicas = 2, cpu = "100m", load = "100m", hpa_max = 20, hpa_target = "50%" }},
]
changes = [
  {{ kind = "deployment.update", deployment = "web", at = "10s" }},
  {{ kind = "workload.load", deployment = "web", cpu = "200m", at = "3m" }},
]"#
        );
        let outcome = run("", 360, &tables);
        let scaling = outcome.first_event_text("deployment/autoscaled");
        assert!(scaling.ends_with("from 2 to 4 pods"), "{kind}: {scaling}");
    }
}
