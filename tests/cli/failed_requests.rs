//! Tests that `audit`, `diff` and `run` see failed requests, whether these are stated or synthetic.

use crate::support::TestDir;
use serde_json::Value;

const NODES: &str = "[network]\nnat = \"HighlyAvailable\"\n[cluster]\nregion = \"eu-west-1\"\n\
    [[cluster.node_groups]]\nname = \"general\"\ndesired = 6\n";
const SPREAD: &str =
    "topology_spread = [{ topology_key = 'topology.kubernetes.io/zone', node_taints_policy = 'Honor' }]\n";
const BUSY: &str = "workers = 1\nservice_time = \"480ms\"\n";
const PRE_STOP: &str = "pre_stop = \"170s\"\ntermination_grace = \"200s\"\n";

/// Returns a public service with three spread replicas, more keys in `settings`, and a load balancer of a `kind`.
fn service(name: &str, settings: &str, kind: &str) -> String {
    format!(
        "[[deployments]]\nname = \"{name}\"\nreplicas = 3\n{SPREAD}pdb_max_unavailable = \"1\"\n{settings}\
         [[load_balancers]]\nname = \"{name}\"\ntype = \"{kind}\"\nreadiness_gate = true\n"
    )
}

fn result(cluster: &str, command: &str) -> Value {
    let dir = TestDir::new();
    dir.write("cluster.toml", &format!("{NODES}{cluster}"));
    let (code, _, err) = dir.run(&format!("{command} -f cluster.toml --out out --quiet"));
    assert!([0, 99].contains(&code), "{err}");
    serde_json::from_str(&dir.read("out/result.json")).expect("JSON")
}

fn weaknesses(result: &Value) -> Vec<&str> {
    result["audit"]["weaknesses"].as_array().into_iter().flatten().filter_map(|it| it["name"].as_str()).collect()
}

#[test]
#[ignore = "slow"]
fn overload_in_normal_operation_fails_an_audit() {
    let overloaded = service("web", &BUSY.replace("480ms", "900ms"), "alb");
    let result = result(&overloaded, "audit --no-fixes --traffic web=5/s --replications 2");
    assert_eq!((&result["verdict"], weaknesses(&result)), (&"missed".into(), vec!["too-few-replicas:default/web"]));
    assert_eq!(result["audit"]["findings"][0]["incidents"][0], "steady-state");
}

#[test]
#[ignore = "slow"]
fn overload_that_fails_the_probes_of_spread_pods_is_one_weakness_of_capacity() {
    let probe = "[deployments.readiness_probe]\nperiod = \"5s\"\n";
    let cluster = service("web", &format!("{BUSY}{PRE_STOP}{probe}"), "alb");
    let result = result(&cluster, "audit --no-fixes --traffic web=5/s --replications 4");
    let all = result["audit"]["weaknesses"].as_array().into_iter().flatten();
    let deciding: Vec<&Value> = all.filter(|it| it["decides"] == true).map(|it| &it["name"]).collect();
    assert_eq!((&result["verdict"], deciding), (&"missed".into(), vec![&"too-few-replicas:default/web".into()]));
}

#[test]
#[ignore = "slow"]
fn rollout_that_drops_requests_is_a_finding_whose_fix_removes_it() {
    let cluster = service("web", "", "alb");
    let found = result(&cluster, "audit --replications 1");
    let weakness = &found["audit"]["weaknesses"][0];
    assert_eq!(weaknesses(&found), ["pre-stop:default/web"]);
    assert_eq!((&found["verdict"], &weakness["is_fixed"]), (&"met".into(), &true.into()), "{}", found["answer"]);

    let sets = found["remedies"].as_array().into_iter().flatten().flat_map(|it| it["set"].as_array()).flatten();
    let sets: String = sets.filter_map(Value::as_str).map(|set| format!(" --set '{set}'")).collect();
    let fixed = result(&cluster, &format!("audit --replications 1{sets}"));
    assert_eq!((&fixed["verdict"], weaknesses(&fixed)), (&"met".into(), vec![]));
}

#[test]
#[ignore = "slow"]
fn diff_sees_the_removal_of_a_pre_stop_hook_from_any_public_service() {
    let dir = TestDir::new();
    let cluster = |second: &str| format!("{NODES}{}{}", service("a", PRE_STOP, "alb"), service("b", second, "nlb"));
    dir.write("old.toml", &cluster(PRE_STOP));
    dir.write("new.toml", &cluster(""));
    let (code, out, _) = dir.run("diff old.toml new.toml --quiet");
    assert!(code == 99 && out.contains("default/b") && out.contains("preStop"), "{out}");
    assert_eq!(dir.run("diff new.toml old.toml --quiet").0, 0);
}

#[test]
#[ignore = "slow"]
fn run_does_not_pass_if_a_fault_fails_part_of_the_requests_or_needs_load() {
    for (fault, verdict, expected) in [
        ("http.fault,abort=50%", "missed", "public service default/web loses 2m"),
        ("pod.oom,in_flight=5", "open", "--traffic"),
    ] {
        let command = format!("run incidents/audit --fault {fault},deployment=web,duration=5m");
        let result = result(&service("web", PRE_STOP, "alb"), &command);
        let headline = result["answer"][0]["text"].as_str().unwrap_or_default();
        assert!(result["verdict"] == verdict && headline.contains(expected), "{headline}");
    }
}

#[test]
#[ignore = "slow"]
fn audit_finds_the_fix_of_a_cluster_whose_settings_need_synthetic_requests() {
    let cluster = format!(
        "{}[[deployments]]\nname = \"cart\"\nreplicas = 1\nmore_replicas = \"safe\"\n",
        service("web", PRE_STOP, "alb")
    );
    let result = result(&cluster, "audit --set service_limits.other=1m --replications 1");
    assert_eq!(weaknesses(&result), ["single-replica:default/cart"]);
    assert_eq!(result["audit"]["weaknesses"][0]["is_fixed"], true);
}

#[test]
#[ignore = "slow"]
fn missed_objective_leads_the_headline_although_a_partial_loss_leaves_the_limits_open() {
    let dir = TestDir::new();
    dir.write("cluster.toml", &format!("{NODES}{}", service("web", PRE_STOP, "alb")));
    let fault = "--fault http.fault,abort=50%,deployment=web,duration=5m --set service_limits.public=1m";
    let (code, out, _) = dir.run(&format!("run incidents/audit -f cluster.toml {fault} --traffic web=2/s --brief"));
    let headline = out.split("\n\n").next().unwrap_or_default();
    assert!(code == 99 && headline.contains("of requests succeed") && !headline.contains("too few"), "{out}");
}
