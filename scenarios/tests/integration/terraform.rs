//! Importing Terraform plans and states. The fixtures are two root modules: one with an EKS cluster, and one with its
//! VPC.

mod comparison;
mod input_files;
mod node_groups_and_add_ons;
mod plan_builder;

use scenarios::{Filenames, Imported, import, load_at_rest};
use serde_json::{Value, json};
use sim_eks::Model;
use sim_eks::plan::{AwsService, NoteKind, RouteTarget};
use std::fs;
use std::path::PathBuf;
use tempfile::TempDir;

const EKS_STATE: &str = include_str!("../../../tests/data/terraform/eks.tfstate");
const VPC_STATE: &str = include_str!("../../../tests/data/terraform/vpc.tfstate");
const EKSCTL_CONFIG: &str = include_str!("../../../tests/data/terraform/eksctl.yaml");

/// Writes `files` to a temporary directory and imports them. Each file is a pair of a `-f` argument and the file's
/// content. An argument may end in `#SELECTOR`. The directory's path is removed from error messages.
pub(crate) fn try_import_files(files: &[(&str, &[u8])]) -> Result<Imported, String> {
    let folder = TempDir::new().expect("a folder for tests");
    for (name, bytes) in files {
        fs::write(folder.path().join(name.split('#').next().expect("a name")), bytes).expect("a file for tests");
    }
    let paths: Vec<PathBuf> = files.iter().map(|(name, _)| folder.path().join(name)).collect();
    let prefix = format!("{}{}", folder.path().display(), std::path::MAIN_SEPARATOR);
    import(&Filenames { paths: &paths, ..Filenames::default() })
        .map_err(|errors| errors.to_string().replace(&prefix, ""))
}

fn import_texts(texts: &[&str]) -> Imported {
    let names: Vec<String> = (1..=texts.len()).map(|number| format!("{number}.json")).collect();
    let files: Vec<(&str, &[u8])> =
        names.iter().zip(texts).map(|(name, text)| (name.as_str(), text.as_bytes())).collect();
    try_import_files(&files).unwrap_or_else(|errors| panic!("{errors}"))
}

/// Imports one file for each of `texts`, and returns the resulting model.
///
/// Asserts that saving the imported scenario and importing it again gives the same cluster. Also asserts that no secret
/// leaks into the result. Every secret in the fixtures contains the word `planted`.
fn import_checked_model(texts: &[&str]) -> Model {
    let load = |imported: &Imported| {
        load_at_rest(imported, &[], None).unwrap_or_else(|errors| panic!("{errors}\n{}", imported.scenario()))
    };
    let direct = import_texts(texts);
    let model = load(&direct);
    assert_eq!(model.cluster, load(&import_texts(&[&direct.scenario()])).cluster);
    assert!(!format!("{}{:?}", direct.scenario(), model.notes).contains("planted"));
    model
}

fn state_resource(type_name: &str, name: &str, attributes: Value) -> Value {
    json!({ "mode": "managed", "type": type_name, "name": name, "instances": [{ "attributes": attributes }] })
}

fn state_file(resources: &[Value]) -> String {
    json!({ "version": 4, "terraform_version": "1.9.0", "resources": resources }).to_string()
}

/// Converts a raw state file to the format of `terraform show -json`. Pass `values` as `key` to get a state, or
/// `planned_values` to get a plan.
fn to_show_json(raw: &str, key: &str) -> Value {
    let raw: Value = serde_json::from_str(raw).expect("JSON");
    let mut resources = Vec::new();
    for block in raw["resources"].as_array().expect("resources") {
        let parts = ["module", "type", "name"].map(|key| block[key].as_str());
        let address = parts.into_iter().flatten().collect::<Vec<_>>().join(".");
        for instance in block["instances"].as_array().expect("instances") {
            let index = instance.get("index_key").map(|index| format!("[{index}]")).unwrap_or_default();
            resources.push(json!({
                "address": format!("{address}{index}"), "mode": block["mode"], "type": block["type"], "name": block["name"],
                "index": instance["index_key"], "values": instance["attributes"],
            }));
        }
    }
    json!({ "format_version": "1.2", key: { "root_module": { "child_modules": [{ "resources": resources }] } } })
}

/// Returns the zone of the NAT gateway that each subnet of the first node group routes to, or `none`.
fn nat_gateway_zones(model: &Model) -> Vec<&str> {
    let (cluster, network) = (&model.cluster, &model.cluster.network);
    let nat_zone = |subnet: &usize| match network.subnets[*subnet].routes.first().map(|route| route.target) {
        Some(RouteTarget::Nat(nat)) => cluster.zones[network.nat_gateways[nat].zone.index()].letter(),
        _ => "none",
    };
    cluster.node_groups[0].subnets.iter().map(nat_zone).collect()
}

fn warnings_text(model: &Model) -> String {
    let warnings = model.notes.iter().filter(|note| note.kind == NoteKind::Warning);
    warnings.map(|note| format!("{}: {}: {}\n", note.place, note.field, note.text)).collect()
}

#[test]
fn two_root_modules_give_the_same_cluster_as_the_eksctl_file() {
    let terraform = import_checked_model(&[EKS_STATE, VPC_STATE]);
    let eksctl = load_at_rest(&import_texts(&[EKSCTL_CONFIG]), &[], None).expect("a cluster");
    let describe = |model: &Model| {
        let (cluster, group) = (&model.cluster, &model.cluster.node_groups[0]);
        let ranges: Vec<_> = group.subnets.iter().map(|subnet| cluster.network.subnets[*subnet].cidr).collect();
        let cluster_fields =
            (&cluster.name, &cluster.region, &cluster.version, &cluster.zones, &cluster.network.access);
        let group_fields =
            (&group.name, group.managed, group.min, group.desired, group.max, &group.offerings, &group.zones);
        format!(
            "{cluster_fields:?} {group_fields:?} {ranges:?} {:?} {}",
            nat_gateway_zones(model),
            group.labels["team"]
        )
    };
    assert_eq!(describe(&terraform), describe(&eksctl));
    assert_eq!(nat_gateway_zones(&terraform), ["a", "a", "a"]);
    assert_eq!(terraform.cluster, import_checked_model(&[VPC_STATE, EKS_STATE]).cluster);
    assert_eq!(terraform.cluster, import_checked_model(&[&format!("{VPC_STATE}{EKS_STATE}")]).cluster);
}

#[test]
fn state_file_state_json_and_plan_json_give_the_same_cluster() {
    let raw = import_checked_model(&[EKS_STATE, VPC_STATE]);
    for key in ["values", "planned_values"] {
        assert_eq!(
            import_checked_model(&[
                &to_show_json(EKS_STATE, key).to_string(),
                &to_show_json(VPC_STATE, key).to_string()
            ])
            .cluster,
            raw.cluster
        );
    }
}

#[test]
fn nat_gateways_and_zones_are_unknown_without_the_vpc_state() {
    let warnings = warnings_text(&import_checked_model(&[EKS_STATE]));
    assert!(warnings.contains("no input file describes the NAT gateways"), "{warnings}");
    let group = "1.json: module.eks.module.group[\"general\"].aws_eks_node_group.this: subnets: its subnets are not";
    assert!(warnings.contains(group), "{warnings}");
}

#[test]
fn deleted_route_is_removed_even_if_its_table_still_lists_it() {
    let mut plan = to_show_json(VPC_STATE, "planned_values");
    let resources =
        plan.pointer_mut("/planned_values/root_module/child_modules/0/resources").and_then(Value::as_array_mut);
    let resources = resources.expect("resources");
    let mut route = resources.remove(resources.iter().position(|it| it["type"] == "aws_route").expect("a route"));
    route["change"] = json!({ "actions": ["delete"], "before": route["values"], "after_unknown": false });
    plan["resource_changes"] = json!([route]);
    assert_eq!(nat_gateway_zones(&import_checked_model(&[EKS_STATE, &plan.to_string()])), ["none", "none", "none"]);
}

#[test]
fn endpoints_databases_and_security_groups_are_read() {
    let eks = EKS_STATE
        .replace("\"cluster_security_group_id\"", "\"security_group_ids\": [\"sg-api\"], \"cluster_security_group_id\"")
        .replace("\"id\": \"lt-1\", ", "\"id\": \"lt-1\", \"vpc_security_group_ids\": [\"sg-node\"], ");
    let rule = json!({ "security_group_id": "sg-api", "ip_protocol": "tcp", "from_port": 443, "to_port": 443, "referenced_security_group_id": "sg-node" });
    let others = state_file(&[
        state_resource("aws_security_group", "api", json!({ "id": "sg-api" })),
        state_resource(
            "aws_security_group",
            "node",
            json!({ "id": "sg-node", "egress": [{ "protocol": "-1", "cidr_blocks": ["0.0.0.0/0"] }] }),
        ),
        state_resource("aws_vpc_security_group_ingress_rule", "api", rule),
        state_resource(
            "aws_vpc_endpoint",
            "s3",
            json!({ "id": "vpce-1", "service_name": "com.amazonaws.eu-west-1.s3" }),
        ),
        state_resource(
            "aws_vpc_endpoint_route_table_association",
            "s3",
            json!({ "vpc_endpoint_id": "vpce-1", "route_table_id": "rtb-private" }),
        ),
        state_resource(
            "aws_db_instance",
            "orders",
            json!({ "identifier": "orders", "multi_az": true, "password": "planted" }),
        ),
        state_resource(
            "aws_rds_cluster",
            "users",
            json!({ "id": "users", "cluster_identifier": "users", "engine": "aurora-mysql" }),
        ),
        state_resource(
            "aws_rds_cluster_instance",
            "users",
            json!({ "identifier": "users-1", "cluster_identifier": "users" }),
        ),
        state_resource(
            "aws_elasticache_replication_group",
            "carts",
            json!({ "replication_group_id": "carts", "num_cache_clusters": 2, "automatic_failover_enabled": true, "multi_az_enabled": true, "auth_token": "planted" }),
        ),
    ]);
    assert_eq!(import_checked_model(&[&eks, VPC_STATE, &others]).cluster.network.vpc_endpoints, [AwsService::S3]);
    let scenario = import_texts(&[&eks, VPC_STATE, &others]).scenario();
    for part in ["443 from sg-node", "\"rds-multi-az\"", "\"aurora\"", "\"elasticache\"", "standbys = 1"] {
        assert!(scenario.contains(part), "{part}\n{scenario}");
    }
    assert!(
        warnings_text(&import_checked_model(&[&eks, VPC_STATE]))
            .contains("a security group or rule of the cluster is not in the input")
    );
}

#[test]
fn aws_cli_output_overrides_the_terraform_plan() {
    let running = json!({ "nodegroup": {
        "nodegroupName": "general-2026", "instanceTypes": ["m6i.large"], "subnets": ["subnet-private-a", "subnet-private-b"],
        "scalingConfig": { "minSize": 3, "desiredSize": 8, "maxSize": 9 },
    }});
    let plan = to_show_json(EKS_STATE, "planned_values").to_string();
    let merged = import_checked_model(&[&running.to_string(), &plan, VPC_STATE]);
    assert_eq!(merged.cluster.node_groups.iter().map(|group| group.desired).collect::<Vec<_>>(), [8]);
    assert!(warnings_text(&merged).contains("To simulate the planned changes"));
}

#[test]
fn one_of_several_clusters_is_chosen_by_its_address() {
    let staging =
        EKS_STATE.replace("module.eks", "module.staging").replace("shop", "test").replace("size\": 6", "size\": 4");
    let both = format!("{EKS_STATE}{staging}");
    let error = try_import_files(&[("all.json", both.as_bytes())]).expect_err("two clusters");
    let addresses = "module.eks.aws_eks_cluster.this and module.staging.aws_eks_cluster.this";
    assert!(
        error.starts_with("all.json: expected one cluster, found 2: ")
            && error.replace(", m", " and m").contains(addresses),
        "{error}"
    );
    for (selector, nodes) in [("module.staging", 4), ("module.eks.aws_eks_cluster.this", 6), ("test", 4)] {
        let chosen =
            try_import_files(&[(format!("all.json#{selector}").as_str(), both.as_bytes())]).expect("one cluster");
        assert!(chosen.summary().starts_with(&format!("{nodes} nodes")), "{}", chosen.summary());
    }
    assert!(
        try_import_files(&[("all.json#module.e", both.as_bytes())]).expect_err("no match").contains("found no match")
    );
}

#[test]
fn route_with_unknown_target_does_not_imply_a_nat_gateway_per_zone() {
    let gateway = |zone: &str| {
        let attributes = json!({ "id": format!("nat-{zone}"), "subnet_id": format!("subnet-public-{zone}") });
        state_resource("aws_nat_gateway", zone, attributes)
    };
    let route = state_resource("aws_route", "new", json!({ "destination_cidr_block": "0.0.0.0/0" }));
    let model = import_checked_model(&[EKS_STATE, VPC_STATE, &state_file(&[gateway("b"), gateway("c"), route])]);
    assert_eq!(model.cluster.network.nat_gateways.len(), 1);
    assert!(warnings_text(&model).contains("3.json: aws_route.new: routes: "), "{}", warnings_text(&model));
}

#[test]
fn restrictive_network_acl_gets_a_warning() {
    let rule = |number: u32, action: &str| json!({ "rule_no": number, "action": action, "protocol": "-1", "cidr_block": "0.0.0.0/0" });
    let https = json!({ "rule_no": 100, "action": "allow", "protocol": "6", "cidr_block": "0.0.0.0/0" });
    for (ingress, is_warned) in [
        (json!([rule(100, "allow"), rule(200, "deny")]), false),
        (json!([rule(100, "allow"), rule(90, "deny")]), true),
        (json!([https]), true),
        (json!([]), true),
    ] {
        let acl = json!({ "id": "acl-1", "subnet_ids": ["subnet-private-a"], "ingress": ingress, "egress": [rule(100, "allow")] });
        let warnings = warnings_text(&import_checked_model(&[
            EKS_STATE,
            VPC_STATE,
            &state_file(&[state_resource("aws_network_acl", "nodes", acl)]),
        ]));
        assert_eq!(warnings.contains("3.json: aws_network_acl.nodes: network ACL: "), is_warned, "{ingress}");
    }
}

#[test]
fn subnet_list_known_only_after_apply_gets_a_warning() {
    let subnet = json!({ "vpc_id": "vpc-1", "availability_zone": "eu-west-1a", "cidr_block": "192.168.192.0/19" });
    let group = json!({ "cluster_name": "shop", "node_group_name": "new", "scaling_config": [{ "desired_size": 1 }] });
    let plan =
        plan_builder::PlanBuilder::new().create("aws_subnet.new", subnet).create("aws_eks_node_group.new", group);
    let unknown = json!({ "after_unknown": { "id": true, "subnet_ids": true } });
    let mut plan = plan.with_change_fields("aws_eks_node_group.new", unknown).to_plan_json();
    let expressions = json!({ "subnet_ids": { "references": ["aws_subnet.new.id", "aws_subnet.new"] } });
    let block = json!({ "address": "aws_eks_node_group.new", "mode": "managed", "type": "aws_eks_node_group", "name": "new", "expressions": expressions });
    plan["configuration"] = json!({ "root_module": { "resources": [block] } });
    let warnings = warnings_text(&import_checked_model(&[&plan.to_string()]));
    assert!(warnings.contains("aws_eks_node_group.new: references: subnet_ids has new resources"), "{warnings}");
}

#[test]
fn private_nat_gateway_and_old_launch_template_version_get_warnings() {
    let eks = EKS_STATE.replace("[{\"id\": \"lt-1\"}]", "[{\"id\": \"lt-1\", \"version\": \"2\"}]");
    let eks = eks.replace("\"instance_type\": \"\"", "\"latest_version\": 3");
    let vpc = VPC_STATE.replace("\"id\": \"nat-a\",", "\"id\": \"nat-a\", \"connectivity_type\": \"private\",");
    let warnings = warnings_text(&import_checked_model(&[&eks, &vpc]));
    assert!(
        warnings.contains(": launch_template.version: ") && warnings.contains(": connectivity_type: "),
        "{warnings}"
    );
}
