//! Tests of `ekssim audit`.

mod edits;
mod gate;
mod ordinary_behavior;
mod patches;
mod planted;
mod safe_fixes;
mod stores;

use crate::support::TestDir;
use serde_json::{Value, json};
use std::collections::BTreeSet;

const ONE_PUBLIC_REPLICA: &str = "[network]\nnat = \"HighlyAvailable\"\n[cluster]\nregion = \"eu-west-1\"\n\
    [[cluster.node_groups]]\nname = \"general\"\ndesired = 3\n\
    [[deployments]]\nname = \"web\"\nreplicas = 1\nmore_replicas = 'safe'\n[[load_balancers]]\nname = \"web\"\n";

/// Returns the exit code and the `result.json` of an audit.
fn audit(dir: &TestDir, arguments: &str) -> (i32, Value) {
    let (code, out, err) = dir.run(&format!("audit {arguments} --format json --quiet"));
    (code, serde_json::from_str(&out).unwrap_or_else(|_| panic!("exit code {code}: {err}")))
}

/// Returns whether a finding or weakness is only about synthetic requests that a rollout or drain drops.
fn only_drops_requests(entry: &Value) -> bool {
    entry["command"].as_str().is_some_and(|command| command.contains("service.synthetic_loss"))
}

/// Returns the weakness of this name.
fn weakness<'r>(result: &'r Value, name: &str) -> &'r Value {
    let mut all = result["audit"]["weaknesses"].as_array().expect("a list of weaknesses").iter();
    all.find(|it| it["name"] == name).unwrap_or_else(|| panic!("no {name} in {}", result["answer"]))
}

/// Returns the names of the weaknesses that decide the verdict, in their order.
fn deciding(result: &Value) -> Vec<&str> {
    let all = result["audit"]["weaknesses"].as_array().expect("a list of weaknesses").iter();
    all.filter(|it| it["decides"] == true).map(|it| it["name"].as_str().expect("a name")).collect()
}

/// Returns the service and the incidents of each finding, except for rare ones, dropped synthetic requests and missing
/// replicas.
fn findings_of(result: &Value) -> BTreeSet<(String, String)> {
    let findings = result["audit"]["findings"].as_array().expect("a list of findings").iter();
    let findings = findings.filter(|finding| !only_drops_requests(finding) && finding["is_rare"] == false);
    let findings = findings.filter(|finding| finding["harm"] != "missing-replicas");
    findings.map(|it| (it["service"].as_str().expect("a name").to_owned(), it["incidents"].to_string())).collect()
}

fn with_one_public_replica() -> TestDir {
    let dir = TestDir::new();
    dir.write("cluster.toml", ONE_PUBLIC_REPLICA);
    dir
}

#[test]
#[ignore = "slow"]
fn weakness_has_its_source_and_a_fix_that_a_new_audit_confirms() {
    let dir = with_one_public_replica();
    let (code, result) = audit(&dir, "-f cluster.toml --replications 2");
    let weakness = &result["audit"]["weaknesses"][0];
    assert_eq!(
        (code, &weakness["name"], &weakness["is_fixed"]),
        (99, &"single-replica:default/web".into(), &true.into())
    );
    assert!(weakness["source"].as_str().is_some_and(|source| source.starts_with("cluster.toml")), "{weakness}");
    let finding = &result["audit"]["findings"][0];
    assert!(finding["downtime_s"].as_f64().is_some_and(|seconds| seconds > 60.0), "{finding}");
    assert!(findings_of(&result).iter().all(|(_, incidents)| !incidents.contains(',')), "a half is enough: {result}");

    let sets =
        result["remedies"].as_array().expect("a list").iter().flat_map(|it| it["set"].as_array().expect("a list"));
    let sets: String = sets.map(|set| format!(" --set '{}'", set.as_str().expect("a setting"))).collect();
    let (code, fixed) = audit(&dir, &format!("-f cluster.toml --replications 2 --no-fixes{sets}"));
    assert_eq!((code, findings_of(&fixed).len()), (0, result["remaining"].as_array().expect("a list").len()));
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow"]
fn terminal_shows_the_findings_as_they_are_decided_and_counts_the_runs_of_the_result() {
    let dir = with_one_public_replica();
    let screen = crate::short_summary::terminal_output(
        &dir,
        100,
        "audit -f cluster.toml --replications 1 --out out --color never",
    );
    let phases = ["Placing pods", "Simulating incidents", "has a single replica", "Testing "];
    let positions = phases.map(|text| screen.find(text).unwrap_or_else(|| panic!("no {text} in {screen}")));
    assert!(positions.is_sorted(), "{screen}");
    assert!(Some(positions[2]) < screen.rfind("Simulating incidents"), "the weakness shows before the last run");

    let result: Value = serde_json::from_str(&dir.read("out/result.json")).expect("JSON");
    let (_, last_count) = screen.rsplit_once("Simulating incidents: ").expect("the phase counts runs");
    let (count, _) = last_count.split_once('/').expect("a count and a total");
    assert!(result["notes"].to_string().contains(&format!("took {count} runs")), "{count}: {}", result["notes"]);
}

#[test]
#[ignore = "slow"]
fn node_pool_without_nodes_gets_no_runs_and_changes_no_finding() {
    let dir = TestDir::new();
    let pool = |name: &str, capacity_type: &str| {
        format!(
            "[[node_pools]]\nname = '{name}'\nlabels = {{ team = '{name}' }}\n\
             requirements = ['karpenter.sh/capacity-type in {capacity_type}']\n"
        )
    };
    let cluster = ONE_PUBLIC_REPLICA.replace("replicas = 1\n", "replicas = 1\nnode_selector = { team = 'used' }\n");
    let pools = pool("used", "on-demand") + &pool("empty", "spot");
    dir.write("cluster.toml", &format!("autoscaler = {{ kind = 'karpenter' }}\n{cluster}{pools}"));
    let (_, result) = audit(&dir, "-f cluster.toml --no-fixes --replications 1");
    let incidents = result["audit"]["incidents"].as_array().expect("a list of incidents").iter();
    let skipped: Vec<&Value> = incidents.filter(|it| it["runs"] == 0).map(|it| &it["name"]).collect();
    assert_eq!(skipped, ["node-upgrade:empty", "spot-wave", "group-loss:empty"]);
    assert!(result["notes"].to_string().contains("groups without nodes: empty."), "{}", result["notes"]);
    assert!(result["notes"].to_string().contains("No Spot wave is simulated"), "{}", result["notes"]);

    let (_, exhaustive) = audit(&dir, "-f cluster.toml --no-fixes --replications 1 --exhaustive");
    assert!(!findings_of(&result).is_empty(), "{result}");
    assert_eq!(findings_of(&result), findings_of(&exhaustive));
    assert!(exhaustive["audit"]["incidents"].as_array().expect("a list").iter().all(|it| it["runs"] != 0));
}

#[test]
#[ignore = "slow"]
fn sarif_has_the_path_and_line_of_a_manifest_among_files_of_the_same_name() {
    let dir = TestDir::new();
    dir.write("cluster.toml", ONE_PUBLIC_REPLICA.split("[[deployments]]").next().expect("the cluster"));
    for (name, strategy) in [("cart", "RollingUpdate"), ("mail", "Recreate")] {
        let manifest = format!(
            "apiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: {name}}}\nspec:\n  strategy: {{type: {strategy}}}\n  \
             selector: {{matchLabels: {{app: {name}}}}}\n  template:\n    metadata: {{labels: {{app: {name}}}}}\n    \
             spec: {{containers: [{{name: app, image: {name}}}]}}\n"
        );
        std::fs::create_dir(dir.path().join(name)).expect("the test directory is writable");
        dir.write(&format!("{name}/deployment.yaml"), &manifest);
    }
    let arguments = "audit -f cluster.toml -f cart -f mail --set service_limits.other=1m --replications 1 --no-fixes";
    let log: Value = serde_json::from_str(&dir.run(&format!("{arguments} --format sarif")).1).expect("JSON");
    let results = log["runs"][0]["results"].as_array().expect("a list");
    for name in ["cart", "mail"] {
        let weakness = format!("single-replica:default/{name}");
        let result = results.iter().find(|it| it["properties"]["weakness"] == weakness).expect("a result");
        let location = &result["locations"][0]["physicalLocation"];
        assert_eq!(location["artifactLocation"]["uri"], format!("{name}/deployment.yaml"), "{result}");
    }
}

#[test]
#[ignore = "slow"]
fn accepted_weakness_is_listed_but_does_not_fail() {
    let dir = with_one_public_replica();
    let accepted = "\"single-replica:default/web\" = \"a demo\"\n\"single-replica:default/old\" = \"gone\"\n";
    dir.write(
        "limits.toml",
        &format!("[service_limits.accepted]\n{accepted}\"regression:zone-lost\" = \"for diff\"\n"),
    );
    let (code, result) = audit(&dir, "-f cluster.toml -f limits.toml --replications 1");
    assert_eq!((code, &result["audit"]["weaknesses"][0]["accepted"]), (0, &"a demo".into()), "{}", result["answer"]);
    assert!(result["answer"].to_string().contains("single-replica:default/old"), "{}", result["answer"]);
    assert!(!result["answer"].to_string().contains("regression:"), "{}", result["answer"]);

    dir.write("limits.toml", "[service_limits.accepted]\n\"single-replica:default/web\" = \"\"\n");
    let (_, _, err) = dir.run("audit -f cluster.toml -f limits.toml --replications 1");
    assert!(err.contains("limits.toml:2") && err.contains("expected a reason"), "{err}");
}

#[test]
#[ignore = "slow"]
fn accepted_weakness_hides_no_other_cause_of_the_same_outage() {
    let dir = TestDir::new();
    let backend = |name: &str| {
        format!("[[deployments]]\nname = \"{name}\"\nreplicas = 1\n[[calls]]\nfrom = \"web\"\nto = \"{name}\"\n")
    };
    let web = ONE_PUBLIC_REPLICA.replace("replicas = 1", "replicas = 3\nzone_skew = 1");
    let pinned = "replicas = 1\nnode_selector = { \"topology.kubernetes.io/zone\" = \"eu-west-1b\" }";
    let backends = ["cart", "stock"].map(|name| backend(name).replace("replicas = 1", pinned)).concat();
    dir.write("cluster.toml", &format!("{web}{backends}[service_limits]\nother = \"none\"\n"));
    let (_, result) = audit(&dir, "-f cluster.toml --replications 1 --no-fixes");
    let findings = result["audit"]["findings"].as_array().expect("a list");
    let distinct: BTreeSet<String> =
        findings.iter().map(|it| format!("{}{}", it["service"], it["incidents"])).collect();
    assert_eq!(findings.len(), distinct.len(), "one entry for each service and set of incidents");
    let in_outage = findings.iter().find(|it| it["incidents"][0] == "zone-outage").expect("a finding");
    let names = [&in_outage["weakness"], &in_outage["other_causes"][0]["weakness"]].map(ToString::to_string).concat();
    assert!(names.contains("default/cart") && names.contains("default/stock"), "{in_outage}");
}

#[test]
#[ignore = "slow"]
fn accepted_budget_hides_no_other_blocker_and_is_not_changed() {
    let budgeted = |name: &str| {
        format!("[[deployments]]\nname = \"{name}\"\nreplicas = 3\nzone_skew = 1\npdb_max_unavailable = \"0\"\n")
    };
    let cluster = ONE_PUBLIC_REPLICA.split("[[deployments]]").next().expect("the cluster");
    let accepted = "[service_limits.accepted]\n\"disruption-budget:default/api\" = \"drained by hand\"\n";
    for group in ["", "managed = false\n"] {
        let dir = TestDir::new();
        dir.write("cluster.toml", &format!("{cluster}{group}{}{}{accepted}", budgeted("api"), budgeted("db")));
        let (code, result) = audit(&dir, "-f cluster.toml --replications 1");
        assert_eq!((code, &result["audit"]["weaknesses"][0]["name"]), (99, &"disruption-budget:default/db".into()));
        assert!(!result["remedies"].to_string().contains(".api."), "{}", result["remedies"]);
    }
}

#[test]
#[ignore = "slow"]
fn overlapping_budgets_are_named_as_the_reason_for_no_fix() {
    let dir = TestDir::new();
    dir.write("cluster.toml", ONE_PUBLIC_REPLICA.split("[[deployments]]").next().expect("the cluster"));
    let selector = json!({"matchLabels": {"app": "web"}});
    let pod =
        json!({"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "web", "image": "web"}]}});
    let web = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"},
        "spec": {"replicas": 3, "selector": selector, "template": pod}});
    let budget = |name: &str| {
        json!({"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": name},
            "spec": {"maxUnavailable": 1, "selector": selector}})
    };
    dir.write(
        "app.json",
        &json!({"apiVersion": "v1", "kind": "List", "items": [web, budget("a"), budget("b")]}).to_string(),
    );
    let (_, result) = audit(&dir, "-f cluster.toml -f app.json --replications 1");
    let fix = result["audit"]["weaknesses"][0]["fix"].to_string();
    assert!(fix.contains("which of the PodDisruptionBudgets a and b to delete"), "{fix}");
}

#[test]
#[ignore = "slow"]
fn replicas_on_one_node_and_in_one_zone_are_one_weakness() {
    let dir = TestDir::new();
    dir.write("cluster.toml", &ONE_PUBLIC_REPLICA.replace("replicas = 1", "replicas = 2\npod_affinity = ['web host']"));
    let (_, result) = audit(&dir, "-f cluster.toml --replications 1 --no-fixes");
    let weaknesses = result["audit"]["weaknesses"].as_array().expect("a list").iter();
    let weaknesses = weaknesses.filter(|weakness| !only_drops_requests(weakness));
    let of_web: Vec<&Value> = weaknesses.filter(|it| it["name"].to_string().contains("default/web")).collect();
    let [only] = of_web[..] else { panic!("{of_web:?}") };
    assert_eq!(only["name"], "replicas-in-one-zone:default/web");
    assert!(only["effect"].to_string().contains("a node failure"), "{}", only["effect"]);
}

#[test]
#[ignore = "slow"]
fn matrix_does_not_color_node_group_loss_as_failing_the_audit() {
    let dir = TestDir::new().with_pages();
    let second = "[[cluster.node_groups]]\nname = \"batch\"\ndesired = 1\ntaints = [\"batch=true:NoSchedule\"]\n";
    dir.write("cluster.toml", &format!("{ONE_PUBLIC_REPLICA}{second}"));
    let (_, result) = audit(&dir, "-f cluster.toml --replications 1 --no-fixes --out out");
    let findings = result["audit"]["findings"].as_array().expect("a list").iter();
    let all = findings.flat_map(|it| [it].into_iter().chain(it["other_causes"].as_array().into_iter().flatten()));
    let page = std::fs::read_to_string(dir.path().join("out/report.html")).expect("a page");
    let is_deciding = |index: usize| page.contains(&format!("<td class=\"decides\"><a href=\"#finding-{index}\">"));
    let of_replica = all.enumerate().filter(|(_, it)| it["weakness"] == "single-replica:default/web");
    let cells: BTreeSet<(&str, bool)> =
        of_replica.map(|(index, it)| (it["incidents"][0].as_str().expect("a name"), is_deciding(index))).collect();
    assert!(cells.contains(&("node-failure", true)) && cells.contains(&("group-loss:general", false)), "{cells:?}");
}

#[test]
#[ignore = "slow"]
fn run_that_ends_during_an_outage_is_not_met() {
    let (code, result) =
        audit(&with_one_public_replica(), "-f cluster.toml --set duration=5m30s --replications 1 --no-fixes");
    assert!(result["verdict"] != "met" && [0, 99].contains(&code), "{}", result["answer"]);
}

#[test]
#[ignore = "slow"]
fn incident_pairs_affect_the_verdict_only_on_request() {
    let dir = TestDir::new();
    let spot = ONE_PUBLIC_REPLICA
        .replace("desired = 3", "desired = 3\nspot = true")
        .replace("replicas = 1", "replicas = 3\nzone_skew = 1");
    dir.write("cluster.toml", &format!("{spot}[service_limits]\npublic = \"10m\"\n"));
    let (code, result) = audit(&dir, "-f cluster.toml --replications 1 --no-fixes");
    let pair = ("default/web".to_owned(), r#"["spot-wave","no-new-nodes"]"#.to_owned());
    assert!(code == 0 && findings_of(&result).contains(&pair), "{}", result["answer"]);
    assert_eq!(audit(&dir, "-f cluster.toml --replications 1 --no-fixes --fail-on-pairs").0, 99);
}

#[test]
#[ignore = "slow"]
fn node_failures_that_run_together_are_reported_one_by_one() {
    let dir = TestDir::new();
    let workers: String = (0..4).map(|it| format!("[[deployments]]\nname = \"worker{it}\"\nreplicas = 1\n")).collect();
    dir.write("cluster.toml", &(ONE_PUBLIC_REPLICA.replace("desired = 3", "desired = 60") + &workers));
    let (_, result) = audit(&dir, "-f cluster.toml --replications 1 --no-fixes");
    let findings = result["audit"]["findings"].as_array().expect("a list").iter();
    let commands: Vec<&Value> =
        findings.filter(|it| it["incidents"] == json!(["node-failure"])).map(|it| &it["command"]).collect();
    assert_eq!(commands, ["ekssim run incidents/audit -f cluster.toml --fault node.stop,deployment=default/web"]);
}

#[test]
#[ignore = "slow"]
fn threads_and_shards_do_not_change_the_result() {
    let dir = with_one_public_replica();
    let arguments = "-f cluster.toml --replications 2";
    for shard in ["1/2", "2/2"] {
        assert_eq!(dir.run(&format!("audit {arguments} --shard {shard} --out shards")).0, 0);
    }
    let merged: Value = serde_json::from_str(&dir.run("merge shards --format json").1).expect("JSON");
    assert_eq!(merged, audit(&dir, &format!("{arguments} --threads 1")).1);
}

#[test]
fn audit_refuses_missing_files_and_added_faults() {
    let dir = with_one_public_replica();
    for (arguments, expected) in [
        ("", "add them with -f"),
        ("-f cluster.toml --fault node.stop", "its own incidents"),
        ("-f cluster.toml --set service_limits=false", "downtime limits"),
    ] {
        let (code, _, err) = dir.run(&format!("audit {arguments}"));
        assert!(code == 2 && err.contains(expected), "{err}");
    }
}

#[test]
#[ignore = "slow"]
fn node_stop_with_a_workload_always_hits_it() {
    let dir = with_one_public_replica();
    let run = "run incidents/audit -f cluster.toml --sensitivity off --replications 6 --brief --fault node.stop,deployment=web";
    let (code, out, _) = dir.run(run);
    assert!(
        code == 99 && out.starts_with("MISSED  default/web is down for about") && !out.contains("of runs"),
        "{out}"
    );
    assert!(dir.run(&format!("{run},count=2")).2.contains("cannot be set together with deployment"));
}

#[test]
#[ignore = "slow"]
fn subnet_cut_can_spare_databases() {
    let dir = with_one_public_replica();
    dir.write("db.toml", "[[dependencies]]\nname = \"ledger\"\ntype = \"rds\"\nzone = \"a\"\n");
    let run = "run incidents/audit -f cluster.toml -f db.toml --sensitivity off --replications 1 --fault subnet.disrupt,zone=a,duration=15m";
    assert!(dir.run(run).1.contains("ledger"));
    assert!(!dir.run(&format!("{run},dependencies=false")).1.contains("ledger"));
}

#[test]
#[ignore = "slow"]
fn weakness_is_still_accepted_under_the_name_of_an_earlier_release() {
    let dir = TestDir::new();
    dir.write("cluster.toml", &ONE_PUBLIC_REPLICA.replace("replicas = 1\n", "replicas = 1\nbare_pods = true\n"));
    dir.write("limits.toml", "[service_limits.accepted]\n\"single-replica:default/web\" = \"a demo\"\n");
    let (code, result) = audit(&dir, "-f cluster.toml -f limits.toml --replications 1 --no-fixes");
    let weakness = &result["audit"]["weaknesses"][0];
    assert_eq!((code, &weakness["name"], &weakness["accepted"]), (0, &"bare-pod:default/web".into(), &"a demo".into()));
    assert!(!result["answer"].to_string().contains("names no weakness"), "{}", result["answer"]);
}
