//! `ekssim diff` on Terraform plans.

use super::{assert_has_regression, rows_with_result, run_diff, summary_text};
use crate::support::{TestDir, capture_output};
use serde_json::{Value, json};
use std::collections::BTreeMap;

const ZONES: [&str; 3] = ["a", "b", "c"];
pub(super) const NODE_GROUP_ADDRESS: &str = "aws_eks_node_group.general";
const WEB: &str = "[[deployments]]\nname = \"web\"\nreplicas = 6\ncpu = \"250m\"\n";
const PLAN_OPTIONS: &str = "plan.json -f web.toml --traffic web=1/s";
/// Options that select a Spot interruption scenario, which has no effect on a cluster without Spot Instances.
const HARMLESS_SCENARIO_OPTIONS: &str = "--scenario suite-2/spot-wave --replications 1";

/// The attributes of each Terraform resource, keyed by resource address.
pub(super) type Resources = BTreeMap<String, Value>;

/// Returns the resources of a cluster with a public API server endpoint. The three private subnets share `nat_gateways`
/// NAT gateways.
pub(super) fn cluster_resources(nat_gateways: usize) -> Resources {
    let route = |key: &str, target: String| json!([{ "cidr_block": "0.0.0.0/0", key: target }]);
    let subnets = ZONES.map(|zone| format!("subnet-private-{zone}"));
    let vpc_config = json!([{ "vpc_id": "vpc-1", "subnet_ids": subnets, "endpoint_public_access": true, "endpoint_private_access": false }]);
    let group = json!({
        "id": "shop:general", "cluster_name": "shop", "node_group_name": "general", "instance_types": ["m6i.large"],
        "subnet_ids": subnets, "scaling_config": [{ "min_size": 3, "desired_size": 3, "max_size": 6 }],
    });
    let mut all = Resources::new();
    let mut add = |address: &str, attributes: Value| all.insert(address.to_owned(), attributes);
    add("aws_vpc.this", json!({ "id": "vpc-1", "cidr_block": "10.0.0.0/16" }));
    add("aws_internet_gateway.this", json!({ "id": "igw-1", "vpc_id": "vpc-1" }));
    add(
        "aws_route_table.public",
        json!({ "id": "rtb-public", "vpc_id": "vpc-1", "route": route("gateway_id", "igw-1".into()) }),
    );
    add("aws_eks_cluster.this", json!({ "id": "shop", "name": "shop", "version": "1.35", "vpc_config": vpc_config }));
    add(NODE_GROUP_ADDRESS, group);
    for (at, zone) in ZONES.iter().enumerate() {
        for (kind, third_octet, table) in
            [("public", at, "rtb-public".to_owned()), ("private", 10 + at, format!("rtb-{zone}"))]
        {
            let (id, cidr) = (format!("subnet-{kind}-{zone}"), format!("10.0.{third_octet}.0/24"));
            let subnet = json!({ "id": id, "vpc_id": "vpc-1", "availability_zone": format!("eu-west-1{zone}"), "cidr_block": cidr });
            add(&format!("aws_subnet.{kind}[{at}]"), subnet);
            let association = json!({ "id": format!("rtbassoc-{id}"), "route_table_id": table, "subnet_id": id });
            add(&format!("aws_route_table_association.{kind}[{at}]"), association);
        }
        let routes = route("nat_gateway_id", format!("nat-{}", at % nat_gateways));
        add(
            &format!("aws_route_table.private[{at}]"),
            json!({ "id": format!("rtb-{zone}"), "vpc_id": "vpc-1", "route": routes }),
        );
        if at < nat_gateways {
            let gateway = json!({ "id": format!("nat-{at}"), "subnet_id": format!("subnet-public-{zone}") });
            add(&format!("aws_nat_gateway.this[{at}]"), gateway);
        }
    }
    all
}

/// Writes a Terraform plan to `plan.json`, in the format of `terraform show -json`. The plan deletes and then recreates
/// the resources whose addresses are in `replaced`.
pub(super) fn dir_with_terraform_plan(before: &Resources, after: &Resources, replaced: &[&str]) -> TestDir {
    let resource = |address: &str, key: &str, value: Value| {
        let (type_name, name) = address.split(['[']).next().unwrap().split_once('.').unwrap();
        json!({ "address": address, "mode": "managed", "type": type_name, "name": name, key: value })
    };
    let values = |all: &Resources| {
        let resources: Vec<Value> =
            all.iter().map(|(address, values)| resource(address, "values", values.clone())).collect();
        json!({ "root_module": { "resources": resources } })
    };
    let change = |address: &String| {
        let (old, new) = (before.get(address), after.get(address));
        let actions: &[&str] = match (old, new) {
            _ if replaced.contains(&address.as_str()) => &["delete", "create"],
            (None, _) => &["create"],
            (_, None) => &["delete"],
            _ if old == new => &["no-op"],
            _ => &["update"],
        };
        resource(address, "change", json!({ "actions": actions, "before": old, "after": new }))
    };
    let changes: Vec<Value> =
        before.keys().chain(after.keys().filter(|it| !before.contains_key(*it))).map(change).collect();
    let plan = json!({
        "format_version": "1.2", "terraform_version": "1.9.0", "planned_values": values(after), "resource_changes": changes,
        "prior_state": { "format_version": "1.0", "values": values(before) },
    });
    let dir = TestDir::new();
    dir.write("plan.json", &plan.to_string());
    dir.write("web.toml", WEB);
    dir
}

#[test]
#[ignore = "slow"]
fn removing_two_of_three_nat_gateways_fails_and_names_them() {
    let (mut before, mut after) = (cluster_resources(3), cluster_resources(1));
    after.get_mut(NODE_GROUP_ADDRESS).unwrap()["scaling_config"][0]["max_size"] = json!(9);
    for (side, secret) in [(&mut before, "planted-1"), (&mut after, "planted-2")] {
        side.get_mut(NODE_GROUP_ADDRESS).unwrap()["tags"] = json!({ "token": secret });
        side.insert("aws_launch_template.nodes".to_owned(), json!({ "id": "lt-1", "user_data": secret }));
        side.insert("aws_iam_policy.nodes".to_owned(), json!({ "id": "policy", "policy": secret }));
    }
    let dir = dir_with_terraform_plan(&before, &after, &[]).with_pages();
    let mut command = dir.ekssim(
        "diff - -f web.toml --traffic web=1/s --scenario suite-2/zone-lost --replications 6 --format markdown --out out",
    );
    command.write_stdin(dir.read("plan.json"));
    let (code, comment, err) = capture_output(command);
    assert_eq!(code, 99, "{comment}{err}");
    assert!(comment.starts_with("<!-- ekssim-diff -->\n\n**✗ This change saves "), "{comment}");
    let row = comment.lines().find(|line| line.starts_with("| a zone fails |")).expect("a row");
    assert!(
        row.contains("✗ worse") && row.contains("`aws_nat_gateway.this[1]`") && !row.contains("node_group"),
        "{row}"
    );
    let page = dir.read("out/report.html");
    assert!([&comment, &err, &page].iter().all(|text| !text.contains("planted")));
    let brief = dir.run("report out --brief").1;
    assert!(brief.lines().any(|line| line.contains("before") && line.contains("after")), "{brief}");
    let detailed = dir.run("report out --format text").1;
    let table = detailed.split_once("\nincident ").expect("a table").1;
    assert!(table.contains("aws_nat_gateway.this[1]") && !table.contains('…'), "{detailed}");
    for format in ["text", "csv", "junit", "json"] {
        let (code, out, _) = dir.run(&format!("report out --format {format}"));
        assert!(code == 99 && out.contains("aws_nat_gateway.this[1]") && !out.contains("planted"), "{format}: {out}");
    }
}

#[test]
fn tag_change_passes_without_simulation_but_an_unmodeled_change_is_inconclusive() {
    let (before, mut after) = (cluster_resources(3), cluster_resources(3));
    after.values_mut().for_each(|attributes| attributes["tags"] = json!({ "Name": "renamed", "team": "planted" }));
    let result = run_diff(&dir_with_terraform_plan(&before, &after, &[]), PLAN_OPTIONS);
    assert!(result["verdict"] == "met" && result["runs"] == 0 && !result.to_string().contains("planted"), "{result}");
    assert_eq!(
        summary_text(&result),
        "This change does not affect the model of the cluster, so nothing was simulated\ninput: cluster shop from plan.json\n"
    );

    let mut before = before;
    before.insert("aws_iam_role_policy_attachment.cni".to_owned(), json!({ "id": "cni", "policy_arn": "planted" }));
    let result = run_diff(&dir_with_terraform_plan(&before, &after, &[]), PLAN_OPTIONS);
    assert!(result["verdict"] == "open" && result["runs"] == 0 && !result.to_string().contains("planted"), "{result}");
    assert!(summary_text(&result).contains("not checked: aws_iam_role_policy_attachment.cni is deleted"), "{result}");
}

#[test]
fn replacing_a_node_group_without_create_before_destroy_fails() {
    let result = run_diff(
        &dir_with_terraform_plan(&cluster_resources(3), &cluster_resources(3), &[NODE_GROUP_ADDRESS]),
        &format!("{PLAN_OPTIONS} --replications 2"),
    );
    assert_has_regression(&result, &["deleted before its replacement exists", NODE_GROUP_ADDRESS]);
    assert_eq!(rows_with_result(&result, "worse").len(), 1);
    let text = summary_text(&result);
    assert!(text.contains("causes an outage while it is applied") && text.contains("create_before_destroy"), "{text}");
}

#[test]
fn creating_a_cluster_has_no_verdict_and_deleting_one_fails() {
    let none = Resources::new();
    let dir = dir_with_terraform_plan(&none, &cluster_resources(3), &[]);
    let options = format!("{PLAN_OPTIONS} {HARMLESS_SCENARIO_OPTIONS}");
    assert_eq!(run_diff(&dir, &options)["verdict"], "open", "nothing judges its workloads");
    let result = run_diff(&dir, &format!("{options} --accept not-judged:new-cluster"));
    assert!(result["verdict"].is_null() && result["cost"]["before"] == 0.0, "{result}");
    assert!(summary_text(&result).starts_with("This change creates a cluster that costs "), "{result}");
    let cost = result["cost"]["after"].as_f64().unwrap();

    let result = run_diff(&dir_with_terraform_plan(&cluster_resources(3), &none, &[]), PLAN_OPTIONS);
    assert!(
        result["verdict"] == "missed" && summary_text(&result).starts_with("This change deletes the cluster"),
        "{result}"
    );
    assert!(cost > 300.0 && result["cost"]["difference"] == -cost, "{result}");
}

/// Returns the broken references of a plan that applies `change` to `before`.
fn broken_references(before: &Resources, change: impl FnOnce(&mut Resources)) -> String {
    let mut after = before.clone();
    change(&mut after);
    let dir = dir_with_terraform_plan(before, &after, &[]);
    run_diff(&dir, &format!("{PLAN_OPTIONS} {HARMLESS_SCENARIO_OPTIONS}"))["broken_references"].to_string()
}

#[test]
#[ignore = "slow"]
fn what_was_known_and_is_only_assumed_afterwards_is_a_broken_reference() {
    let before = cluster_resources(3);
    let cases = [
        (
            "aws_route_table_association.private[0]",
            "subnet-private-a no longer has a known route table, but node group",
        ),
        ("aws_route_table_association.public[1]", "subnet-public-b no longer has a known route table, but NAT gateway"),
        ("aws_route_table.private[2]", "aws_route_table.private[2] no longer exists"),
        ("aws_subnet.private[0]", "aws_subnet.private[0] no longer exists"),
        (
            "aws_internet_gateway.this",
            "aws_internet_gateway.this no longer exists, but aws_route_table.public needs it",
        ),
    ];
    for (address, expected) in cases {
        let broken = broken_references(&before, |after| _ = after.remove(address));
        assert!(broken.contains(expected), "{address}: {broken}");
    }
    let moved = |after: &mut Resources| {
        after.get_mut("aws_route_table_association.private[0]").unwrap()["route_table_id"] = json!("rtb-b");
    };
    assert_eq!(broken_references(&before, moved), "[]");
}

#[test]
#[ignore = "slow"]
fn listener_whose_target_group_loses_its_nodes_is_a_broken_reference() {
    const GROUP: &str = "aws_autoscaling_group.edge";
    const ATTACHMENT: &str = "aws_autoscaling_attachment.edge";
    let arn = "arn:aws:elasticloadbalancing:eu-west-1:111122223333:targetgroup/edge/1";
    let attachment = json!({ "id": "a-1", "autoscaling_group_name": "edge", "lb_target_group_arn": arn });
    let mut inline = cluster_resources(3);
    inline.insert(GROUP.to_owned(), json!({ "id": "edge", "desired_capacity": 2, "target_group_arns": [arn] }));
    inline.insert("aws_lb_target_group.edge".to_owned(), json!({ "id": arn, "target_type": "instance" }));
    inline.insert(
        "aws_lb_listener.edge".to_owned(),
        json!({ "id": "l-1", "default_action": [{ "target_group_arn": arn }] }),
    );
    let mut attached = inline.clone();
    attached.insert(ATTACHMENT.to_owned(), attachment.clone());
    let detach = |after: &mut Resources| after.get_mut(GROUP).unwrap()["target_group_arns"] = json!([]);

    let expected = r#"["aws_lb_target_group.edge has no targets in the input, but aws_lb_listener.edge needs it"]"#;
    assert_eq!(broken_references(&inline, detach), expected);
    assert_eq!(
        broken_references(&inline, |after| after.get_mut(GROUP).unwrap()["desired_capacity"] = json!(0)),
        expected
    );
    assert_eq!(broken_references(&attached, |after| _ = after.remove(ATTACHMENT)), expected);
    assert_eq!(broken_references(&attached, detach), "[]");
    assert_eq!(broken_references(&inline, |after| after.retain(|address, _| !address.ends_with(".edge"))), "[]");
}
