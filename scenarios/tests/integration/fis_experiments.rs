//! Tests the conversion of AWS FIS experiments to scenarios. The tests read the faults from the scenario file that
//! `import` prints.

use crate::manifest_helpers::{deployment, nodes};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use scenarios::fis::experiment_clock;
use scenarios::{Extras, Filenames, Request, import_experiment};
use serde_json::{Value, json};
use std::fs;

const DEPENDENCIES: &str = r#"dependencies = [
    { name = "orders", type = "aurora", zone = "a", standby_zones = ["b"] },
    { name = "users", type = "rds-multi-az", zone = "b", standby_zones = ["a"] },
    { name = "cache-0001", type = "elasticache", zone = "a", standby_zones = ["b"] },
    { name = "cache-0002", type = "elasticache", zone = "b", standby_zones = ["a"] },
]"#;

/// Converts an experiment for a cluster with five nodes. Returns the scenario file, or the errors.
fn convert(experiment: &str, sets: &[&str]) -> Result<String, String> {
    let directory = tempfile::tempdir().expect("a directory");
    let [drill, objects, databases] = ["drill.json", "objects.json", "db.toml"].map(|it| directory.path().join(it));
    let mut items = nodes("aabbc");
    items[4]["metadata"]["labels"]["topology.k8s.aws/zone-id"] = json!("euw1-az2");
    items[4]["spec"] = json!({"providerID": "aws:///eu-west-1c/i-0abc"});
    items.extend([deployment("web", "web", 5, json!({})), deployment("api", "api", 2, json!({}))]);
    fs::write(&objects, json!({"kind": "List", "items": items}).to_string()).expect("a file");
    fs::write(&databases, DEPENDENCIES).expect("a file");
    fs::write(&drill, experiment).expect("a file");
    let imported =
        scenarios::import(&Filenames { paths: &[objects, databases], ..Filenames::default() }).expect("valid");
    let sets: Vec<String> = sets.iter().map(|set| (*set).to_owned()).collect();
    let extras = Extras { imported: Some(&imported), ..Extras::default() };
    import_experiment(drill.to_str().expect("UTF-8"), &sets, extras).map_err(|errors| errors.to_string())
}

/// Returns the values of each fault on one line, without the fault's name.
fn faults(scenario: &str) -> Vec<String> {
    let values = |table: &str| {
        let lines = table.lines().skip(1).take_while(|line| !line.is_empty());
        lines.filter_map(|line| Some(line.split_once(" = ")?.1.trim_matches('"'))).collect::<Vec<_>>().join(" ")
    };
    scenario.split("[[faults]]\n").skip(1).map(values).collect()
}

fn action(id: &str, parameters: Value) -> Value {
    json!({"actionId": format!("aws:{id}"), "parameters": parameters, "targets": {"Key": "t"}})
}

fn tagged(kind: &str, mode: &str) -> Value {
    json!({"resourceType": format!("aws:{kind}"), "resourceTags": {"FIS-Ready": "True"}, "selectionMode": mode})
}

fn with_arn(kind: &str, resource: &str) -> Value {
    let arn = format!("arn:aws:service:eu-west-1:111122223333:{resource}");
    json!({"resourceType": format!("aws:{kind}"), "resourceArns": [arn], "selectionMode": "ALL"})
}

fn in_zone(mut target: Value, zone: &str) -> Value {
    target["parameters"]["availabilityZoneIdentifier"] = json!(zone);
    target
}

fn pods(selector: &str, mode: &str) -> Value {
    let parameters = json!({"namespace": "default", "selectorType": "labelSelector", "selectorValue": selector});
    json!({"resourceType": "aws:eks:pod", "parameters": parameters, "selectionMode": mode})
}

fn template(actions: Value, target: Value) -> String {
    let role = "arn:aws:iam::111122223333:role/secret";
    format!("{:#}", json!({"actions": actions, "targets": {"t": target}, "roleArn": role, "description": role}))
}

#[test]
fn each_action_becomes_its_fault() {
    let (instances, none, minute) = (|mode| tagged("ec2:instance", mode), || json!({}), || json!({"duration": "PT1M"}));
    let document = |name: &str, parameters: Value| {
        let arn = format!("arn:aws:ssm:eu-west-1::document/AWSFIS-Run-{name}");
        json!({"documentArn": arn, "documentParameters": parameters.to_string(), "duration": "PT5M"})
    };
    let cross_zone = json!({"DurationSeconds": "60", "LossPercent": "15", "Sources": "eu-west-1b,euw1-az2"});
    for (id, parameters, target, expected) in [
        ("ec2:terminate-instances", none(), instances("PERCENT(50)"), "node.terminate 2 5m"),
        ("ec2:reboot-instances", none(), in_zone(instances("ALL"), "euw1-az2"), "node.reboot eu-west-1c 5m"),
        (
            "ec2:reboot-instances",
            none(),
            with_arn("ec2:instance", "instance/i-0abc"),
            "node.reboot eu-west-1c main 1 5m",
        ),
        (
            "ec2:stop-instances",
            json!({"startInstancesAfterDuration": "PT3M"}),
            instances("COUNT(1)"),
            "node.shutdown 1 5m 3m",
        ),
        (
            "eks:terminate-nodegroup-instances",
            json!({"instanceTerminationPercentage": "40"}),
            with_arn("eks:nodegroup", "nodegroup/prod/main/1234"),
            "node.terminate main 40% 5m",
        ),
        (
            "eks:pod-delete",
            json!({"gracePeriodSeconds": "0"}),
            pods("app=web", "PERCENT(70)"),
            "pod.kill default/web 3 0s 5m",
        ),
        (
            "eks:pod-network-latency",
            minute(),
            pods("app in (api, db),!canary", "ALL"),
            "network.latency default/api 200ms 5m 1m",
        ),
        (
            "ssm:send-command",
            document("Disk-Fill", json!({"DurationSeconds": "90"})),
            instances("ALL"),
            "disk.fill 95% 5m 1m30s",
        ),
        (
            "ssm:send-command",
            document("Network-Packet-Loss-Sources", cross_zone),
            in_zone(instances("ALL"), "eu-west-1a"),
            "zone.impair eu-west-1a 7.5% 5m 1m",
        ),
        (
            "network:disrupt-connectivity",
            json!({"duration": "PT2M", "scope": "all"}),
            in_zone(tagged("ec2:subnet", "ALL"), "eu-west-1b"),
            "subnet.disrupt eu-west-1b all all 5m 2m",
        ),
        ("rds:failover-db-cluster", none(), with_arn("rds:cluster", "cluster:orders"), "dependency.failover orders 5m"),
        (
            "rds:reboot-db-instances",
            json!({"forceFailover": "true"}),
            tagged("rds:db", "ALL"),
            "dependency.failover users 5m",
        ),
        (
            "elasticache:replicationgroup-interrupt-az-power",
            minute(),
            in_zone(with_arn("elasticache:replicationgroup", "replicationgroup:cache"), "eu-west-1b"),
            "dependency.failover cache-0002 5m",
        ),
    ] {
        let scenario = convert(&template(json!({"a": action(id, parameters)}), target), &[]).expect(id);
        assert_eq!(faults(&scenario), [expected], "{id}");
        assert!(!scenario.contains("111122223333") && !scenario.contains("secret"), "{scenario}");
    }
}

#[test]
fn all_unsupported_actions_are_named_and_skipped_ones_keep_their_time() {
    let mut last = action("ec2:terminate-instances", json!({}));
    last["startAfter"] = json!(["load", "wait"]);
    let actions = json!({
        "last": last,
        "load": action("lambda:invocation-error", json!({"duration": "PT7M"})),
        "odd": action("ec2:reboot-instances", json!({"force": "true"})),
        "wait": {"actionId": "aws:fis:wait", "parameters": {"duration": "PT2M"}},
    });
    let text = template(actions, tagged("ec2:instance", "ALL"));
    let errors = convert(&text, &[]).expect_err("two actions are refused");
    let line = text.lines().position(|line| line.contains("lambda")).expect("the action") + 1;
    assert!(
        errors.contains(&format!("drill.json:{line}: actions.load.actionId: aws:lambda:invocation-error is not")),
        "{errors}"
    );
    assert!(errors.contains("--set fis.skip=load") && errors.contains("actions.odd.parameters.force"), "{errors}");

    let scenario = convert(&text, &["fis.skip=load,odd"]).expect("the other actions run");
    assert_eq!(faults(&scenario), ["node.terminate 12m"]);
    assert!(scenario.contains("duration = \"32m\"") && scenario.contains("because of fis.skip"), "{scenario}");
    assert!(scenario.contains("the tag FIS-Ready=True is assumed to select main"), "{scenario}");
}

#[test]
fn unresolved_targets_are_errors_until_they_are_mapped() {
    let terminate = |target| template(json!({"a": action("ec2:terminate-instances", json!({}))}), target);
    let unknown = terminate(with_arn("ec2:instance", "instance/i-0def"));
    assert!(convert(&unknown, &[]).expect_err("an unknown ID").contains("--set fis.targets.t="));
    assert_eq!(
        faults(&convert(&unknown, &["fis.targets.t=main", "fis.zone=b"]).expect("mapped")),
        ["node.terminate eu-west-1b 1 5m"]
    );

    let placeholder = terminate(in_zone(tagged("ec2:instance", "ALL"), "<YOUR AZ>"));
    assert!(convert(&placeholder, &[]).expect_err("an unknown zone").contains("--set fis.zone="));
    let too_few = terminate(tagged("ec2:instance", "PERCENT(10)"));
    assert!(convert(&too_few, &[]).expect_err("an empty target").contains("down to 0"));
    let skipping = too_few.replacen('{', r#"{"experimentOptions": {"emptyTargetResolutionMode": "skip"},"#, 1);
    assert!(convert(&skipping, &[]).expect_err("nothing is left").contains("no action injects a fault"));
}

fn subnet_cut(target: Value) -> String {
    template(json!({"a": action("network:disrupt-connectivity", json!({"duration": "PT2M", "scope": "all"}))}), target)
}

fn subnets_tagged(key: &str, value: &str) -> Value {
    json!({"resourceType": "aws:ec2:subnet", "resourceTags": {key: value}, "selectionMode": "ALL"})
}

#[test]
fn subnet_tags_select_the_kind_and_zone_that_they_name() {
    for (target, expected) in [
        (in_zone(subnets_tagged("Tier", "Private"), "eu-west-1b"), "private"),
        (in_zone(subnets_tagged("Tier", "public"), "eu-west-1b"), "public"),
        (subnets_tagged("Name", "shop-private-eu-west-1b"), "private"),
        (subnets_tagged("Name", "eksctl-shop-cluster/SubnetPublicEUWEST1B"), "public"),
    ] {
        let scenario = convert(&subnet_cut(target), &[]).expect("the target is resolved");
        assert_eq!(faults(&scenario), [format!("subnet.disrupt eu-west-1b {expected} all 5m 2m")]);
    }
}

#[test]
fn subnets_of_an_unknown_zone_are_not_cut_in_every_zone() {
    for (target, mapping, expected) in [
        (tagged("ec2:subnet", "ALL"), None, "all"),
        (with_arn("ec2:subnet", "subnet/<SUBNET_ID>"), None, "all"),
        (with_arn("ec2:subnet", "subnet/subnet-0123"), Some("fis.targets.t=private"), "private"),
    ] {
        let (text, mut sets) = (subnet_cut(target), Vec::from_iter(mapping));
        assert!(convert(&text, &sets).expect_err("the zone is unknown").contains("--set fis.zone=ZONE"));
        sets.push("fis.zone=c");
        let scenario = convert(&text, &sets).expect("the zone is named");
        assert_eq!(faults(&scenario), [format!("subnet.disrupt eu-west-1c {expected} all 5m 2m")]);
    }
}

#[test]
fn subnet_ids_come_from_an_eksctl_file() {
    let directory = tempfile::tempdir().expect("a directory");
    let [drill, cluster] = ["drill.json", "cluster.yaml"].map(|it| directory.path().join(it));
    let eksctl = "apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: shop, region: eu-west-1}
vpc: {subnets: {private: {eu-west-1a: {id: subnet-0a}, apps: {id: subnet-0b, az: eu-west-1b}}}}
managedNodeGroups: [{name: main, privateNetworking: true}]
";
    fs::write(&cluster, eksctl).expect("a file");
    let imported = scenarios::import(&Filenames { paths: &[cluster], ..Filenames::default() }).expect("valid");
    for zone in ["a", "b"] {
        fs::write(&drill, subnet_cut(with_arn("ec2:subnet", &format!("subnet/subnet-0{zone}")))).expect("a file");
        let extras = Extras { imported: Some(&imported), ..Extras::default() };
        let scenario = import_experiment(drill.to_str().expect("UTF-8"), &[], extras).expect("the ID is known");
        assert_eq!(faults(&scenario), [format!("subnet.disrupt eu-west-1{zone} all all 5m 2m")]);
    }
}

#[test]
fn restart_of_instances_that_may_be_terminated_gives_a_warning() {
    let warns = |completes: &str| {
        let parameters = json!({"startInstancesAfterDuration": "PT9M", "completeIfInstancesTerminated": completes});
        let text = template(json!({"a": action("ec2:stop-instances", parameters)}), tagged("ec2:instance", "ALL"));
        convert(&text, &[]).expect("a valid template").contains("the real restart may fail")
    };
    assert!(warns("false") && !warns("true"));
}

#[test]
fn cycle_of_start_after_is_an_error() {
    let wait =
        |after: &str| json!({"actionId": "aws:fis:wait", "parameters": {"duration": "PT1M"}, "startAfter": [after]});
    let errors = convert(&template(json!({"a": wait("b"), "b": wait("a")}), tagged("ec2:instance", "ALL")), &[]);
    assert!(errors.expect_err("a cycle").contains("startAfter forms a cycle, so these actions never start: a, b"));
}

const RECORDED: &str = "experiment:
  state: {status: stopped}
  targets:
    KeyName: {resourceType: '', resourceArns: [''], filters: [{path: '', values: ['']}], selectionMode: ''}
    t:
      resourceType: aws:eks:pod
      selectionMode: ALL
      parameters: {namespace: default, selectorType: deploymentName, selectorValue: web}
  actions:
    wait:
      actionId: aws:fis:wait
      parameters: {duration: PT1M}
      state: {status: completed}
      startTime: '2026-03-01T13:00:14.120000+01:00'
      endTime: '2026-03-01T13:01:15.300000+01:00'
    lose:
      actionId: aws:eks:pod-network-packet-loss
      parameters: {duration: PT30M}
      targets: {Pods: t}
      startAfter: [wait]
      state: {status: stopped}
      startTime: '2026-03-01T12:01:24+00:00'
      endTime: '2026-03-01T12:04:24+00:00'
    never:
      actionId: aws:ecs:stop-task
      startAfter: [lose]
      state: {status: cancelled}
";

#[test]
fn recorded_experiment_uses_its_own_times() {
    let scenario = convert(RECORDED, &[]).expect("a valid experiment");
    assert_eq!(faults(&scenario), ["network.loss default/web 7% 6m10s 3m"]);
    assert!(scenario.contains("never is not simulated"), "{scenario}");

    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("experiment.yaml");
    fs::write(&path, RECORDED).expect("a file");
    let clock = experiment_clock(&path).expect("a valid experiment").expect("recorded times");
    assert_eq!(Some(clock.run_start_unix_s), scenarios::source::parse_time("2026-03-01T11:55:14Z"));
}

#[test]
fn example_cluster_is_announced_and_settings_reach_the_faults() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/shop/zone-drill.json");
    let sets = ["faults.stop-nodes.at=7m".to_owned()];
    let request = Request { scenario: path, cluster: None, sets: &sets, still: false };
    let model = scenarios::load_model(&request, Extras::default()).expect("the example is valid");
    assert!(model.notes[0].text.contains("example cluster"), "{:?}", model.notes);
    assert!(scenarios::show_model(&model).contains("7m"));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn damaged_experiment_converts_or_names_its_file(start in 0..RECORDED.len(), length in 0..30_usize, text in "[ -~]{0,4}") {
        let damaged = [&RECORDED[..start], &text, RECORDED.get(start + length..).unwrap_or_default()].concat();
        match convert(&damaged, &[]) {
            Ok(scenario) => prop_assert!(!faults(&scenario).is_empty()),
            Err(errors) => prop_assert!(errors.contains("drill.json"), "{}", errors),
        }
    }
}
