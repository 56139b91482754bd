//! Tests that each weakness has one patch, which stands alone, and that the confirmation reports instead of discarding.

use super::edits::{CLUSTER, INGRESS, NODES, SERVICE, WEB, audit_of, audit_with, dir_with, offered};
use super::{audit, weakness};
use crate::short_summary::{numbered, part};
use crate::support::TestDir;
use serde_json::Value;

const DATABASE: &str = "---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec: {replicas: 1, template: {spec: {containers: [{name: db, image: 'postgres:16'}]}}}
";
const OPTIONS: &str = "-f all.yaml --replications 1 --out out";

fn patch<'r>(result: &'r Value, name: &str) -> &'r Value {
    let mut all = result["patches"].as_array().expect("a list").iter();
    all.find(|it| it["weaknesses"][0] == name).unwrap_or_else(|| panic!("no {name} in {:#}", result["patches"]))
}

fn with_one_nat_gateway() -> TestDir {
    let (dir, cluster) = (
        TestDir::new(),
        CLUSTER.replace("HighlyAvailable", "Single").replace("privateAccess: true", "privateAccess: false"),
    );
    dir.write("all.yaml", &[&cluster, NODES, WEB, SERVICE, INGRESS, DATABASE].concat());
    dir
}

#[test]
#[ignore = "slow"]
fn weakness_gets_only_the_remedy_of_its_cause_from_every_command_and_seed() {
    let dir = with_one_nat_gateway();
    let mut edits = Vec::new();
    for command in ["audit", "audit --seed 2", "advise zone-outage"] {
        let (_, out, err) = dir.run(&format!("{command} -f all.yaml --replications 1 --format json"));
        let result: Value = serde_json::from_str(&out).expect(&err);
        assert_eq!(patch(&result, "single-nat-gateway")["set"], serde_json::json!(["network.nat=HighlyAvailable"]));
        assert_eq!(offered(&result, "db.toleration"), [false; 2], "{command}");
        edits.push(patch(&result, "single-replica:default/web")["set"].to_string());
    }
    assert!(edits.iter().all(|edit| *edit == edits[0]), "{edits:#?}");
    let (_, out, _) = dir.run("run zone-outage -f all.yaml --replications 6 --sensitivity off --format json");
    let record: Value = serde_json::from_str(&out).expect("JSON");
    assert!(record.to_string().contains(edits[0].trim_matches(['[', ']'])));
    assert!(out.contains("network.nat=HighlyAvailable"));
}

#[test]
#[ignore = "slow"]
fn replicas_are_spread_over_the_zones_that_another_patch_adds() {
    let nodes = NODES.replace("privateNetworking", "availabilityZones: [eu-west-1a], privateNetworking");
    let (dir, _) = audit_with(&[&nodes, WEB, SERVICE, INGRESS], "--patch fix");
    let [nodes, pods] = ["eksctl", "manifests"].map(|it| dir.read(&format!("fix/{it}.diff")));
    assert!(nodes.contains("eu-west-1b") && pods.contains("topology.kubernetes.io/zone"), "{nodes}{pods}");
}

#[test]
#[ignore = "slow"]
fn field_beside_a_possible_secret_gets_a_diff_without_it() {
    let database = "---\napiVersion: postgresql.cnpg.io/v1\nkind: Cluster\nmetadata: {name: orders}\nspec:\n  \
                    instances: 1\n  description: hunter2\n  storage: {size: 10Gi}\n";
    let (dir, _) = audit_with(&[NODES, database], "--patch fix");
    let diff = dir.read("fix/manifests.diff");
    assert!(diff.contains("-  instances: 1") && !diff.contains("hunter2"), "{diff}");
}

#[test]
#[ignore = "slow"]
fn problem_is_on_the_screen_only_with_its_remedy() {
    let (_, screen, _) = with_one_nat_gateway().run(&format!("audit {OPTIONS} --brief"));
    let [problems, remedies] = ["Why", "Do"].map(|heading| numbered(&screen, heading));
    assert!(!problems.is_empty() && problems.len() == remedies.len(), "{screen}");
    for (problem, remedy) in problems.iter().zip(&remedies) {
        let pairs = [("NAT", "Add a NAT"), ("Single replica", "Run 2 replicas"), ("emptyDir", "Give it a persistent")];
        assert!(pairs.iter().any(|(cause, fix)| problem.contains(cause) && remedy.starts_with(fix)), "{screen}");
    }
}

#[test]
#[ignore = "slow"]
fn server_with_sticky_sessions_is_doubled_only_if_its_owner_chooses_that() {
    let (dir, result) = audit_with(
        &[NODES, WEB, &SERVICE.replace("ports:", "sessionAffinity: ClientIP, ports:"), INGRESS],
        "--patch fix",
    );
    assert_eq!(offered(&result, "replicas=2"), [false, true]);
    assert!(!dir.read("fix/manifests.diff").contains("replicas: 2"));
    let own = dir.read("fix/patches/single-replica-default-web/README.md");
    for text in
        ["# Run 2 replicas of web", "**Effect", "**Price:** at no extra cost", "**Drawback", "web can run twice"]
    {
        assert!(own.contains(text), "no {text} in {own}");
    }
    for name in ["single-replica", "single-replica:default/web"] {
        audit(&dir, &format!("{OPTIONS} --patch fix --only {name}"));
        let diff = dir.read("fix/manifests.diff");
        assert_eq!(["replicas: 2", "pod-template-hash", "preStop"].map(|it| diff.contains(it)), [true, true, false]);
    }
    let (code, _, err) = dir.run(&format!("audit {OPTIONS} --patch fix --only web"));
    assert_eq!(code, 2);
    assert!(err.contains("--only web: no patch has this name. Expected one of single-replica:default/web"), "{err}");
}

#[test]
#[ignore = "slow"]
fn edit_that_brings_harm_becomes_a_question_and_the_others_stay() {
    // The quota allows a rollout of one replica, but not of two.
    let quota = "---\n{apiVersion: v1, kind: ResourceQuota, metadata: {name: pods}, spec: {hard: {pods: 2}}}\n";
    // A rollout that is blocked already must not hide that of another workload.
    let blocked = WEB.replace("web", "batch").replace("{name: batch}", "{name: batch, namespace: other}")
        + &quota.replace("{name: pods}", "{name: pods, namespace: other}").replace("pods: 2", "pods: 1");
    let dir = TestDir::new();
    dir.write("all.yaml", &[CLUSTER, NODES, WEB, SERVICE, INGRESS, quota, &blocked].concat());
    let (_, result) = audit(&dir, &format!("{OPTIONS} --set deployments.web.more_replicas=safe"));
    assert_eq!([offered(&result, "replicas=2"), offered(&result, "pre_stop")], [[false, true], [true, false]]);
    let objection = patch(&result, "single-replica:default/web")["objection"].to_string();
    assert!(objection.contains("in a rollout") && objection.contains("uota"), "{objection}");
}

#[test]
#[ignore = "slow"]
fn spread_that_counts_old_pods_is_named_and_its_patch_makes_it_last() {
    let spread =
        "      topologySpreadConstraints:\n      - maxSkew: 1\n        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule\n        labelSelector: {matchLabels: {app: web}}\n";
    let web = WEB.replace("replicas: 1", "replicas: 2");
    let (dir, result) = audit_with(&[NODES, &web, spread, SERVICE, INGRESS], "--patch fix --only spread-decay");
    assert_eq!(weakness(&result, "spread-decay:default/web")["decides"], false);
    let diff = dir.read("fix/manifests.diff");
    assert_eq!(diff.lines().filter(|line| line.starts_with("+ ") || line.starts_with("- ")).count(), 2, "{diff}");
    let (_, lasting) = audit_with(
        &[NODES, &web, spread, "        matchLabelKeys: [pod-template-hash]\n", SERVICE, INGRESS],
        "--no-fixes",
    );
    assert!(!lasting["audit"]["weaknesses"].to_string().contains("spread-decay"));
}

#[test]
#[ignore = "slow"]
fn spread_that_a_rollout_undoes_fails_the_audit_and_one_that_lasts_passes() {
    let nodes = "managedNodeGroups:
- {name: large, instanceType: m6i.2xlarge, desiredCapacity: 1, availabilityZones: [eu-west-1a]}
- {name: small, instanceType: m6i.large, desiredCapacity: 1, availabilityZones: [eu-west-1b]}\n";
    let lasting = "1, matchLabelKeys: [pod-template-hash]";
    for (replicas, skew, decays) in [(2, "1", true), (2, "2", true), (2, lasting, false), (4, "1", false)] {
        let web = WEB.replace("replicas: 1", &format!("replicas: {replicas}")).replace("100m", "250m");
        let spread = format!(
            "      topologySpreadConstraints: [{{maxSkew: {skew}, topologyKey: topology.kubernetes.io/zone, \
             whenUnsatisfiable: ScheduleAnyway, labelSelector: {{matchLabels: {{app: web}}}}}}]\n"
        );
        let dir = TestDir::new();
        dir.write("all.yaml", &[CLUSTER, nodes, &web, &spread, SERVICE, INGRESS].concat());
        let (code, result) = audit(&dir, &format!("{OPTIONS} {}", if decays { "" } else { "--no-fixes" }));
        assert_eq!(code, if decays { 99 } else { 0 }, "{}", result["answer"]);
        if decays {
            assert_eq!(weakness(&result, "spread-decay:default/web")["with_changes"], "removed");
        }
    }
}

#[test]
#[ignore = "slow"]
fn lone_pod_that_must_stop_first_gets_no_sleep() {
    let (_, result) = audit_of(&[NODES, WEB, "  strategy: {type: Recreate}\n", SERVICE, INGRESS]);
    assert_eq!(offered(&result, "pre_stop"), [false; 2]);
}

#[test]
#[ignore = "slow"]
fn check_after_a_patch_assumes_its_manual_steps() {
    let dir = dir_with(&[NODES, WEB, SERVICE, INGRESS]);
    let (_, screen, _) = dir.run(&format!("audit {OPTIONS} --patch fix --brief"));
    let next = screen.split("\nNext").nth(1).expect("a next step");
    assert!(
        next.contains("Do the manual steps") && next.contains("--set load_balancers.web.readiness_gate=true"),
        "{next}"
    );
}

#[test]
#[ignore = "slow"]
fn group_that_cannot_scale_from_zero_gets_the_missing_tag() {
    let groups =
        NODES.replace("}]", "}, {name: big, desiredCapacity: 0, minSize: 0, maxSize: 3, labels: {pool: big}}]");
    let web = WEB.replace("100m", "100m, ephemeral-storage: 1Gi") + "      nodeSelector: {pool: big}\n";
    let dir = TestDir::new();
    dir.write("all.yaml", &[CLUSTER, &groups, &web, crate::remedy_data::AUTOSCALER].concat());
    for command in ["audit", "advise steady-state"] {
        let (_, out, err) = dir.run(&format!("{command} {OPTIONS} --format json"));
        let result: Value = serde_json::from_str(&out).expect(&err);
        assert_eq!(
            [offered(&result, "resources/ephemeral-storage"), offered(&result, "desired")],
            [[true, false], [false; 2]],
            "{}",
            result["answer"]
        );
    }
}

#[test]
fn miss_without_a_fix_gets_no_looser_target() {
    let dir = TestDir::new();
    dir.write("all.yaml", &[CLUSTER, NODES].concat());
    let unknown_host = "--set network.public_access_cidrs=nat-gateways";
    let (_, screen, _) = dir.run(&format!("advise private-endpoint-switch {unknown_host} {OPTIONS} --brief"));
    assert!(screen.starts_with("MISSED") && !screen.contains("objectives."), "{screen}");
}

#[test]
#[ignore = "slow"]
fn no_other_edit_stands_in_for_a_fix_that_awaits_its_owner() {
    let pinned =
        WEB.replace("replicas: 1", "replicas: 2") + "      nodeSelector: {topology.kubernetes.io/zone: eu-west-1a}\n";
    let dir = TestDir::new();
    dir.write("all.yaml", &[CLUSTER, NODES, &pinned, SERVICE, INGRESS].concat());
    let (_, screen, _) = dir.run(&format!("advise zone-outage {OPTIONS} --brief"));
    assert!(screen.contains("remove the zone constraint"), "{screen}");
    // A recommended edit has a price.
    let remedies = part(&screen, "Do");
    assert!(!remedies.contains("at no extra cost") && !remedies.contains("USD a month"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn longer_sleep_keeps_the_owners_time_for_shutdown() {
    let dir = TestDir::new();
    dir.write("all.yaml", &[CLUSTER, NODES, &WEB.replace("replicas: 1", "replicas: 3"), SERVICE, INGRESS].concat());
    let sets = "--set deployments.web.pre_stop=2s --set deployments.web.termination_grace=62s";
    let (_, result) = audit(&dir, &format!("{OPTIONS} {sets}"));
    let edit = patch(&result, "pre-stop:default/web")["set"].to_string();
    assert!(edit.contains("pre_stop=35s") && edit.contains("termination_grace=95s"), "{edit}");
}
