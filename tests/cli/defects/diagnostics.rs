//! Typed diagnostics, the merge of an eksctl file with a dump, and what is only assumed.

use crate::support::{TestDir, data};
use serde_json::Value;
use sim_eks::objects::{DiagnosticKind, Effect};

pub(super) const BASE: &str = "-f cluster.yaml -f web.yaml";
const GROUP: &str = "nodegroup: {nodegroupName: general, scalingConfig: {minSize: 3, desiredSize: 6, maxSize: 6}}";

pub(super) fn input(name: &str) -> String {
    std::fs::read_to_string(data(&format!("diagnostics/{name}.yaml"))).unwrap_or_else(|_| panic!("no input {name}"))
}

pub(super) fn healthy_cluster() -> TestDir {
    let dir = TestDir::new();
    dir.write("cluster.yaml", &input("cluster"));
    dir.write("web.yaml", &input("web"));
    dir
}

pub(super) fn stored(dir: &TestDir, command: &str, file: &str) -> Value {
    let (code, _, errors) = dir.run(&format!("{command} --quiet --out out"));
    assert!([0, 99].contains(&code), "{command}: {errors}");
    serde_json::from_str(&dir.read(&format!("out/{file}"))).unwrap()
}

pub(super) fn verdict(dir: &TestDir, command: &str) -> Value {
    stored(dir, command, "result.json")["verdict"].take()
}

pub(super) fn run(arguments: &str) -> String {
    format!("run steady-state --replications 2 --sensitivity off {arguments}")
}

#[test]
#[ignore = "slow"]
fn every_broken_kind_has_an_input_and_a_healthy_twin() {
    let dir = healthy_cluster();
    for kind in DiagnosticKind::ALL.iter().filter(|kind| kind.effect() == Effect::Broken) {
        let template = input(&format!("broken/{}", kind.name()));
        for (side, expected) in [Value::from(kind.name()), Value::Null].into_iter().enumerate() {
            let choose = |part: &str| match part.split_once(">>") {
                Some((choices, rest)) => format!("{}{rest}", choices.split('|').nth(side).unwrap()),
                None => part.to_owned(),
            };
            dir.write("it.yaml", &template.split("<<").map(choose).collect::<String>());
            dir.write("saved.toml", &dir.run(&format!("import {BASE} -f it.yaml")).1);
            for files in [&format!("{BASE} -f it.yaml"), "-f saved.toml"] {
                let (code, json, _) = dir.run(&format!("check {files} --format json"));
                assert_eq!(code, 0, "{kind:?}");
                assert_eq!(serde_json::from_str::<Value>(&json).unwrap()["defects"][0]["reason"], expected, "{kind:?}");
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn unseen_default_gives_open_until_it_is_accepted() {
    let dir = healthy_cluster();
    dir.write("it.yaml", &input("broken/no-targets").replace("target-type: <<instance|ip>>", "scheme: internal"));
    assert_eq!(verdict(&dir, &run(&format!("{BASE} -f it.yaml"))), "open");
    dir.write("limits.toml", "[service_limits.accepted]\n\"not-judged:Ingress/shop/web\" = \"the default is ip\"\n");
    assert_eq!(verdict(&dir, &run(&format!("{BASE} -f it.yaml -f limits.toml"))), "met");
}

#[test]
#[ignore = "slow"]
fn dump_outranks_the_eksctl_file_but_not_the_command_line() {
    let dir = healthy_cluster();
    dir.write("group.yaml", GROUP);
    dir.write("saved.toml", &dir.run(&format!("import {BASE} -f group.yaml")).1);
    for (arguments, max) in [
        (format!("{BASE} -f group.yaml"), 6),
        ("-f saved.toml".to_owned(), 6),
        (format!("{BASE} -f group.yaml --set cluster.node_groups.general.max=30"), 30),
        (format!("{BASE} -f group.yaml --set cluster.managedNodeGroups.general.maxSize=30"), 30),
        (format!("{BASE} -f group.yaml --set cluster.managedNodeGroups.0.maxSize=30"), 30),
        ("--cluster cluster.yaml -f web.yaml -f group.yaml".to_owned(), 30),
    ] {
        let record = stored(&dir, &run(&arguments), "record.json");
        assert_eq!(record["plan"]["cluster"]["node_groups"][0]["max"], max, "{arguments}");
    }
}

#[test]
#[ignore = "slow"]
fn edit_in_a_diff_outranks_the_dump() {
    let dir = healthy_cluster();
    dir.write("group.yaml", GROUP);
    dir.write(
        "after.yaml",
        &input("cluster").replace("maxSize: 30", "maxSize: 30, taints: [{key: a, effect: NoSchedule}]"),
    );
    assert_eq!(verdict(&dir, "diff cluster.yaml after.yaml -f web.yaml -f group.yaml --replications 1"), "missed");
}

#[test]
#[ignore = "slow"]
fn unknown_address_gives_no_miss_and_is_not_printed() {
    let dir = healthy_cluster();
    let listed = input("cluster").replace("vpc:", "vpc:\n  publicAccessCIDRs: [192.0.2.0/24]");
    dir.write("listed.yaml", &listed);
    assert_eq!(verdict(&dir, "diff cluster.yaml listed.yaml -f web.yaml --replications 1"), "met");
    let subnets = "id: vpc-1\n  subnets: {private: {us-east-1a: {id: subnet-a}, us-east-1b: {id: subnet-b}}}";
    let public = listed.replace("privateAccess: true", "privateAccess: false");
    let existing = public.replace("nat: {gateway: HighlyAvailable}", subnets).replace("availabilityZones", "#");
    for (cluster, expected) in [(existing, "open"), (public, "missed")] {
        dir.write("cluster.yaml", &cluster);
        assert_eq!(verdict(&dir, &run(BASE)), expected);
        let shown = ["show", "paths"].map(|command| dir.run(&format!("{command} steady-state {BASE}")).1);
        let printed = dir.read("out/summary.txt") + &shown.concat();
        assert!(!printed.contains("203.0.113."), "{printed}");
    }
}

#[test]
#[ignore = "slow"]
fn default_that_the_user_sets_is_stated() {
    let (dir, command) = (
        healthy_cluster(),
        format!("headroom {BASE} --set replications=1 --set warm_up=1m --set duration=4m --set workload.churn=60/s"),
    );
    assert_eq!(verdict(&dir, &command), "open");
    assert_eq!(verdict(&dir, &format!("{command} --set controllers.qps=20")), "missed");
}

#[test]
#[ignore = "slow"]
fn add_on_is_no_application_in_any_study() {
    let dir = healthy_cluster();
    dir.write("web.yaml", &input("web").replace("web", "velero"));
    for study in ["audit --no-fixes --replications 1", "headroom --set replications=1"] {
        assert_eq!(verdict(&dir, &format!("{study} {BASE}")), "open", "{study}");
    }
}

#[test]
fn new_warning_is_found_beside_many_of_its_kind() {
    let dir = healthy_cluster();
    let with_claim = |name: &str| {
        let volume =
            format!("volumes: [{{name: data, persistentVolumeClaim: {{claimName: {name}}}}}]\n      containers:");
        let workload = input("web").replace("web", name).replace("replicas: 3", "replicas: 1");
        let claim = format!(
            "---\n{{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {{name: {name}, namespace: shop}}, \
             spec: {{accessModes: [ReadWriteOnce], storageClassName: gp2}}}}\n"
        );
        workload.replace("containers:", &volume) + &claim
    };
    dir.write("older.yaml", &["a", "b", "c", "d", "e"].map(with_claim).join("---\n"));
    dir.write("before.yaml", &with_claim("wiki").replace("replicas: 1", "replicas: 1\n  strategy: {type: Recreate}"));
    dir.write("after.yaml", &with_claim("wiki"));
    let result =
        stored(&dir, &format!("diff before.yaml after.yaml {BASE} -f older.yaml --replications 2"), "result.json");
    assert!(
        result["new_warnings"].to_string().contains("a rolling update of shop/wiki can"),
        "{}",
        result["new_warnings"]
    );
}

#[test]
#[ignore = "slow"]
fn endpoint_access_of_the_command_line_outranks_the_dump() {
    let dir = healthy_cluster();
    dir.write("group.yaml", GROUP);
    let access = "{endpointPublicAccess: true, endpointPrivateAccess: false}";
    dir.write("eks.yaml", &format!("cluster: {{name: demo, version: '1.34', arn: 'arn:aws:eks:us-east-1:111122223333:cluster/demo', resourcesVpcConfig: {access}}}"));
    for (arguments, is_private) in [
        (BASE, false),
        (&format!("{BASE} --set cluster.vpc.clusterEndpoints.privateAccess=true"), true),
        ("--cluster cluster.yaml -f web.yaml", true),
    ] {
        let record = stored(&dir, &run(&format!("{arguments} -f eks.yaml -f group.yaml")), "record.json");
        assert_eq!(record["plan"]["cluster"]["network"]["access"]["private"], is_private, "{arguments}");
    }
}

#[test]
#[ignore = "slow"]
fn closing_the_public_endpoint_misses_only_for_a_declared_client() {
    let (dir, diff) = (healthy_cluster(), "diff cluster.yaml private.yaml -f web.yaml --replications 1");
    dir.write("private.yaml", &input("cluster").replace("publicAccess: true", "publicAccess: false"));
    assert_eq!(verdict(&dir, diff), "open");
    dir.write("clients.toml", "[[clients]]\nname = \"laptop\"\nclass = \"admin\"\n");
    assert_eq!(verdict(&dir, &format!("{diff} -f clients.toml")), "missed");
}

#[test]
#[ignore = "slow"]
fn snapshot_without_its_budgets_is_not_met() {
    let dir = healthy_cluster();
    for (what, expected) in [("poddisruptionbudgets", "open"), ("RDS instances", "met")] {
        dir.write(
            "index.yaml",
            &format!("{{apiVersion: ekssim/v1, kind: Snapshot, missing: [{{what: {what}, reason: forbidden}}]}}"),
        );
        assert_eq!(verdict(&dir, &run(&format!("{BASE} -f index.yaml"))), expected);
    }
}
