//! Whether the workloads of a dump work now.

use super::*;

const RECORDING: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/kubernetes/states");

/// Returns the status of a pod whose container has this state, and is not ready.
fn unready(phase: &str, state: Value) -> Value {
    let container = json!({ "name": "app", "ready": false, "restartCount": 0, "state": state });
    json!({ "phase": phase, "conditions": [{ "type": "Ready", "status": "False" }], "containerStatuses": [container] })
}

fn waiting(reason: &str) -> Value {
    unready("Pending", json!({ "waiting": { "reason": reason } }))
}

fn dump(statuses: [Value; 3]) -> Vec<Value> {
    let pods = statuses.into_iter().enumerate().map(|(number, status)| pod(number, status));
    [deployment(), service(), node(0), node(1), node(2)].into_iter().chain(pods).collect()
}

fn dump_with_all(status: &Value) -> Vec<Value> {
    dump([status, status, status].map(Value::clone))
}

/// `tests/kubernetes/record_states.py` has recorded the snapshot.
#[test]
#[ignore = "slow"]
fn audit_of_a_real_snapshot_names_every_broken_workload_and_no_harmless_one() {
    let expected = std::fs::read_to_string(format!("{RECORDING}.json")).expect("the expected states");
    let (expected, dir): (Value, _) = (serde_json::from_str(&expected).expect("JSON"), TestDir::new());
    // One of the harmless workloads waits for a node of this pool.
    dir.write(
        "pool.yaml",
        "apiVersion: karpenter.sh/v1\nkind: NodePool\nmetadata: {name: launching}\n\
         spec: {limits: {cpu: 8}, template: {metadata: {labels: {pool: launching}}}}\n",
    );
    let result = result_of(&dir, &format!("audit -f '{RECORDING}' -f pool.yaml --no-fixes --replications 1"));
    let weaknesses = result["audit"]["weaknesses"].as_array().expect("weaknesses");
    let statements = weaknesses
        .iter()
        .map(|it| &it["title"])
        .chain(result["scope"]["defects"].as_array().into_iter().flatten().map(|it| &it["text"]));
    let statements: Vec<&str> = statements.filter_map(Value::as_str).collect();
    for (name, reason) in expected["broken"].as_object().expect("the broken workloads") {
        let is_named =
            |text: &&str| text.contains(&format!("/{name} ")) && text.contains(reason.as_str().expect("a reason"));
        assert!(statements.iter().any(is_named), "{name} {reason}: {statements:#?}");
    }
    let findings = result["audit"]["findings"].as_array().expect("findings");
    let at_rest = findings.iter().filter(|it| it["incidents"][0] == "steady-state");
    let harmed: Vec<&Value> = at_rest.map(|it| &it["service"]).collect();
    assert!(harmed.len() >= 12, "{harmed:?}");
    for name in expected["harmless"].as_array().expect("the harmless workloads").iter().filter_map(Value::as_str) {
        assert!(!harmed.contains(&&json!(format!("default/{name}"))), "{name}");
        assert!(!defects(&result).concat().contains(&format!("/{name} ")), "{name}");
    }
    assert!(!result.to_string().contains("hunter2"));
}

#[test]
#[ignore = "slow"]
fn service_without_a_ready_pod_is_missed_in_every_command_with_kubernetes_reason() {
    let dir = dir_with(&dump_with_all(&waiting("AReasonOfTheFuture")));
    for command in ["audit --replications 1", "run steady-state --replications 2", "headroom --set replications=1"] {
        let result = result_of(&dir, &format!("{command} -f in.json"));
        assert_eq!(defects(&result), ["not-ready:shop/web missed"], "{command}");
        assert_eq!(result["verdict"], "missed", "{command}");
        assert!(result["short_answer"].to_string().contains("has no Ready pod (AReasonOfTheFuture)"), "{command}");
    }
}

#[test]
#[ignore = "slow"]
fn audit_has_one_deciding_weakness_for_pods_that_cannot_pull() {
    let result =
        result_of(&dir_with(&dump_with_all(&waiting("ImagePullBackOff"))), "audit --replications 1 -f in.json");
    let deciding = result["audit"]["weaknesses"].as_array().into_iter().flatten().filter(|it| it["decides"] == true);
    assert_eq!(Vec::from_iter(deciding.map(|it| &it["name"])), ["not-ready:shop/web"]);
    assert!(!result["audit"].to_string().contains("CrashLoopBackOff"));
}

#[test]
#[ignore = "slow"]
fn pod_is_starting_only_for_ten_minutes_and_only_in_a_dump_with_a_date() {
    let since = |time: &str| dump_with_all(&unready("Running", json!({ "running": { "startedAt": time } })));
    assert_eq!(defects_in(&dir_with(&since("2026-05-01T11:55:00Z")), "-f in.json"), [""; 0]);
    assert_eq!(defects_in(&dir_with(&since("2026-05-01T11:45:00Z")), "-f in.json"), ["not-ready:shop/web missed"]);
    let mut undated = since("2026-05-01T11:55:00Z");
    undated.iter_mut().filter(|it| it["kind"] == "Node").for_each(|node| node["status"] = json!({}));
    assert_eq!(defects_in(&dir_with(&undated), "-f in.json"), ["not-ready:shop/web open"]);
}

#[test]
#[ignore = "slow"]
fn young_pods_do_not_excuse_a_deployment_that_has_been_unavailable_for_hours() {
    let mut objects = dump_with_all(&unready("Running", json!({ "running": { "startedAt": "2026-05-01T11:59:00Z" } })));
    let condition = |kind, status| json!({ "conditions": [{ "type": kind, "status": status, "lastTransitionTime": "2026-05-01T08:00:00Z" }] });
    objects[0]["status"] = condition("Available", "False");
    assert_eq!(defects_in(&dir_with(&objects), "-f in.json"), ["not-ready:shop/web missed"]);
    // A paused Deployment has this condition.
    objects[0]["status"] = condition("Progressing", "Unknown");
    assert_eq!(defects_in(&dir_with(&objects), "-f in.json"), [""; 0]);
}

#[test]
#[ignore = "slow"]
fn one_broken_pod_of_three_is_named_and_does_not_decide() {
    let result = result_of(
        &dir_with(&dump([ready(), ready(), waiting("ErrImagePull")])),
        "headroom --set replications=1 -f in.json",
    );
    assert_eq!(defects(&result), ["not-ready:shop/web named"]);
    assert_eq!(result["verdict"], "met");
    assert!(result["short_answer"].to_string().contains("ErrImagePull"));
}

#[test]
#[ignore = "slow"]
fn accepted_name_of_an_earlier_release_still_accepts_pods_that_are_not_ready() {
    let dir = dir_with(&dump_with_all(&waiting("ImagePullBackOff")));
    dir.write("limits.toml", "[service_limits.accepted]\n'unavailable:shop/web' = 'abandoned'\n");
    assert_eq!(result_of(&dir, "audit --replications 1 -f in.json -f limits.toml --no-fixes")["verdict"], "met");
    dir.write("limits.toml", "[service_limits.accepted]\n'startup-margin:shop/web' = 'a slow JVM'\n");
    assert_eq!(result_of(&dir, "headroom --set replications=1 -f in.json -f limits.toml")["verdict"], "missed");
}

#[test]
#[ignore = "slow"]
fn diff_fails_only_for_harm_that_is_new() {
    let dir = dir_with(&dump_with_all(&waiting("ImagePullBackOff")));
    write_objects(&dir, "healthy.json", &dump_with_all(&ready()));
    let unchanged = result_of(&dir, "diff in.json in.json");
    assert_eq!(defects(&unchanged), ["not-ready:shop/web named"]);
    assert_eq!(unchanged["verdict"], "met");
    assert_eq!(
        defects(&result_of(&dir, "diff healthy.json in.json --scenario zone-outage --replications 1")),
        ["not-ready:shop/web missed"]
    );
}

#[test]
#[ignore = "slow"]
fn oom_kills_at_the_limit_of_a_pod_decide() {
    let killed =
        json!({ "terminated": { "reason": "OOMKilled", "exitCode": 137, "finishedAt": "2026-05-01T11:58:00Z" } });
    let mut status = ready();
    status["containerStatuses"] = json!([{ "name": "app", "ready": true, "restartCount": 14, "lastState": killed }]);
    let (mut objects, limits) = (dump_with_all(&status), json!({ "limits": { "memory": "1Gi" } }));
    objects[0]["spec"]["template"]["spec"]["resources"] = limits.clone();
    objects.iter_mut().filter(|it| it["kind"] == "Pod").for_each(|pod| pod["spec"]["resources"] = limits.clone());
    let result = result_of(&dir_with(&objects), "audit --replications 1 -f in.json --no-fixes");
    assert_eq!(result["audit"]["weaknesses"][0]["name"], "oom-kill:shop/web");
    assert_eq!(result["verdict"], "missed");
}

#[test]
fn import_keeps_the_defects_of_a_dump() {
    let dir = dir_with(&dump_with_all(&waiting("ImagePullBackOff")));
    dir.write("imported.toml", &dir.run("import -f in.json").1);
    assert_eq!(defects_in(&dir, "-f imported.toml"), ["not-ready:shop/web missed"]);
}
