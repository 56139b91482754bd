//! Tests that a weakness is one edit, that its fix is safe, and that the audit claims only what the fix does.

use super::{ONE_PUBLIC_REPLICA, audit, deciding, weakness};
use crate::support::TestDir;
use serde_json::Value;

const SPREAD_WEB: &str = "replicas = 3\nzone_skew = 1\npdb_max_unavailable = '1'";

fn audit_of(toml: &str, options: &str) -> (i32, Value) {
    let dir = TestDir::new();
    dir.write("cluster.toml", toml);
    audit(&dir, &format!("-f cluster.toml {options}"))
}

/// Returns a cluster with a well-built public service, and these further tables.
fn healthy_with(tables: &str) -> String {
    let private = ONE_PUBLIC_REPLICA.replace("desired = 3", "desired = 3\nprivate = true");
    private.replace("[cluster]", "access = 'public-and-private'\n[cluster]").replace("replicas = 1", SPREAD_WEB)
        + tables
}

#[test]
#[ignore = "slow"]
fn nodes_in_one_zone_are_one_weakness_and_volumes_stay_there() {
    let ledger = "[[deployments]]\nname = 'ledger'\nkind = 'StatefulSet'\nreplicas = 3\nvolume = '1Gi'\n\
                  pdb_max_unavailable = '1'\n";
    let cluster = healthy_with(ledger).replace("desired = 3", "desired = 6\nzones = ['a']");
    let (_, result) = audit_of(&cluster, "--replications 1");
    assert_eq!(deciding(&result), ["nodes-in-one-zone:general"]);
    let found = weakness(&result, "nodes-in-one-zone:general");
    assert_eq!((&found["with_changes"], &found["is_fixed"]), (&"improved".into(), &false.into()));
    assert!(found["fix"].to_string().contains("all volumes of default/ledger are in eu-west-1a"), "{found}");

    let former = ["kube-system/coredns", "default/web", "default/ledger"]
        .map(|it| format!("'replicas-in-one-zone:{it}' = 'x'\n"));
    let accepting = |names: &[String]| format!("{cluster}[service_limits.accepted]\n{}", names.concat());
    assert_eq!(audit_of(&accepting(&former), "--replications 1 --no-fixes").0, 0);
    assert_eq!(audit_of(&accepting(&former[..2]), "--replications 1 --no-fixes").0, 99);
}

#[test]
#[ignore = "slow"]
fn single_nat_gateway_is_removed_by_more_gateways() {
    let backend = "[[deployments]]\nname = 'cart'\nreplicas = 1\nmore_replicas = 'safe'\n";
    let (_, result) = audit_of(
        &healthy_with(backend).replace("HighlyAvailable", "Single").replace("public-and-private", "public"),
        "",
    );
    assert_eq!(weakness(&result, "single-nat-gateway")["with_changes"], "removed");
    assert!(result["remedies"].to_string().contains("network.nat=HighlyAvailable"), "{}", result["remedies"]);
}

#[test]
#[ignore = "slow"]
fn lone_worker_keeps_its_toleration() {
    let worker =
        "[[deployments]]\nname = 'worker'\nreplicas = 1\ntoleration_seconds = 900\n[service_limits]\nother = '10m'\n";
    let cluster = healthy_with(worker).replace("public-and-private", "public").replace("private = true", "");
    let (_, result) = audit_of(&cluster, "--replications 1");
    assert_eq!(weakness(&result, "single-replica:default/worker")["with_changes"], "unchanged");

    let (_, result) = audit_of(&cluster.replace("[[load_balancers]]\nname = \"web\"\n", ""), "--replications 1");
    assert!(!result["patches"].to_string().contains("toleration_seconds"), "{}", result["patches"]);
}

#[test]
#[ignore = "slow"]
fn background_service_decides_in_the_subnet_cut_as_it_does_in_a_run() {
    let cluster = healthy_with("[[deployments]]\nname = 'mailer'\nreplicas = 1\n");
    assert_eq!(audit_of(&cluster, "--set service_limits.other=none --replications 1").0, 0);

    let (code, result) = audit_of(&cluster, "--replications 1");
    assert_eq!((code, deciding(&result)), (99, vec!["single-replica:default/mailer"]));
    assert!(!result["remedies"].to_string().contains("mailer.replicas"), "{}", result["remedies"]);
    assert!(result["questions"][0]["set"].to_string().contains("mailer.replicas=2"), "{}", result["questions"]);
}

#[test]
#[ignore = "slow"]
fn guessed_callee_is_user_facing_and_equal_edits_share_a_row() {
    let backend = |name: &str| {
        format!(
            "[[deployments]]\nname = '{name}'\nreplicas = 1\n[[calls]]\nfrom = 'web'\nto = '{name}'\nguessed = true\n"
        )
    };
    let volume = "[[deployments]]\nname = 'archive'\nkind = 'StatefulSet'\nreplicas = 1\nvolume = '1Gi'\n";
    let (_, result) =
        audit_of(&healthy_with(&(backend("cart") + &backend("stock") + volume)), "--no-fixes --replications 1");
    assert_eq!(deciding(&result).len(), 3, "{}", result["answer"]);
    assert_eq!(deciding(&result)[2], "single-replica:default/archive");
    assert_eq!(result["rows"].as_array().map(Vec::len), Some(2), "{}", result["rows"]);
}

#[test]
#[ignore = "slow"]
fn duration_belongs_to_the_incident_of_the_command() {
    let (_, result) = audit_of(ONE_PUBLIC_REPLICA, "--replications 1 --no-fixes");
    let found = weakness(&result, "single-replica:default/web");
    let mut findings = result["audit"]["findings"].as_array().expect("a list").iter();
    let reproduced = findings.find(|it| it["command"] == found["command"]).expect("a finding");
    let seconds = reproduced["downtime_s"].as_f64().expect("a duration").round();
    let expected = format!("for up to {}", reports::show_value(sim_study::Unit::Seconds, seconds));
    assert!(seconds < 600.0 && found["effect"].to_string().contains(&expected), "{found}");
}

#[test]
#[ignore = "slow"]
fn recreate_and_anti_affinity_are_kept() {
    let singleton = ONE_PUBLIC_REPLICA.replace("more_replicas = 'safe'", "strategy = 'Recreate'\nanswers_after = '2m'");
    let apart =
        "[[deployments]]\nname = 'api'\nreplicas = 3\npod_anti_affinity = ['api host']\npdb_max_unavailable = '1'\n";
    let (_, result) = audit_of(&(singleton + apart), "--replications 1");
    let (remedies, questions) = (result["remedies"].to_string(), result["questions"].to_string());
    assert!(["strategy=", "web.replicas", "affinity"].iter().all(|key| !remedies.contains(key)), "{remedies}");
    assert!(questions.contains("web.strategy=RollingUpdate") && !questions.contains("web.replicas"), "{questions}");
}

#[test]
#[ignore = "slow"]
fn absent_replica_count_leaves_the_verdict_open() {
    let (code, result) =
        audit_of(&ONE_PUBLIC_REPLICA.replace("replicas = 1", "replicas_assumed = true"), "--replications 1");
    assert_eq!((code, &result["verdict"]), (0, &"open".into()), "{}", result["answer"]);
    assert!(!result["remedies"].to_string().contains("replicas=2"), "{}", result["remedies"]);
}
