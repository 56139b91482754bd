//! Tests reference resolution with plans that imitate the `eks` and `vpc` modules of terraform-aws-modules.

use super::builder::{PlanBuilder, UNKNOWN, module_call, output_block, refs, resource_block, with_for_each};
use serde_json::{Value, json};

const ZONES: [&str; 3] = ["us-east-1a", "us-east-1b", "us-east-1c"];
const CLUSTER_ADDRESS: &str = "module.eks.aws_eks_cluster.this[0]";
const GENERAL_NODE_GROUP: &str = r#"module.eks.module.eks_managed_node_group["general"].aws_eks_node_group.this[0]"#;
const BATCH_NODE_GROUP: &str = r#"module.eks.module.eks_managed_node_group["batch"].aws_eks_node_group.this[0]"#;
const GENERAL_LAUNCH_TEMPLATE: &str =
    r#"module.eks.module.eks_managed_node_group["general"].aws_launch_template.this[0]"#;
const PRIVATE_SUBNETS: &str =
    "module.vpc.aws_subnet.private[0] module.vpc.aws_subnet.private[1] module.vpc.aws_subnet.private[2]";

/// Builds the vpc module. Versions 5 and 6 have the same references.
fn vpc_module() -> Value {
    let in_vpc = |address| resource_block(address, json!({ "vpc_id": refs("local.vpc_id") }));
    let association = |role: &str, tables: &str| {
        let subnet = refs(&format!("aws_subnet.{role} count.index"));
        resource_block(
            &format!("aws_route_table_association.{role}"),
            json!({ "subnet_id": subnet, "route_table_id": refs(tables) }),
        )
    };
    let route = json!({
        "route_table_id": refs("aws_route_table.private count.index"),
        "nat_gateway_id": refs("aws_nat_gateway.this count.index"),
    });
    json!({
        "variables": { "one_nat_gateway_per_az": {} },
        "resources": [
            resource_block("aws_vpc.this", json!({})),
            in_vpc("aws_subnet.private"),
            in_vpc("aws_subnet.public"),
            in_vpc("aws_subnet.intra"),
            in_vpc("aws_route_table.private"),
            resource_block("aws_default_route_table.default", json!({ "default_route_table_id": refs("aws_vpc.this[0].default_route_table_id") })),
            association("private", "aws_route_table.private var.single_nat_gateway count.index"),
            resource_block("aws_nat_gateway.this", json!({ "subnet_id": refs("aws_subnet.public var.single_nat_gateway count.index") })),
            resource_block("aws_route.private_nat_gateway", route),
        ],
        "outputs": {
            "vpc_id": output_block("aws_vpc.this[0].id"),
            "private_subnets": output_block("aws_subnet.private"),
            "public_subnets": output_block("aws_subnet.public"),
            "private_route_table_ids": output_block("local.private_route_table_ids"),
            "intra_subnets": output_block("aws_subnet.intra"),
        },
    })
}

fn eks_module(version: u32) -> Value {
    let pick = |in_20, in_21| if version == 20 { in_20 } else { in_21 };
    let security_group = pick("local.cluster_security_group_id", "local.security_group_id");
    let rule = |name: &str, source: &str, additional: &str| {
        let expressions = json!({
            "security_group_id": refs(&format!("aws_security_group.{name}[0].id")),
            "source_security_group_id": refs(&format!("each.value.source_{name} {source} each.value.source_security_group_id")),
        });
        with_for_each(
            resource_block(&format!("aws_security_group_rule.{name}"), expressions),
            &format!("local.rules {additional}"),
        )
    };
    let subnets =
        pick("local.create_placement_group data.aws_subnets.placement_group[0].ids var.subnet_ids", "var.subnet_ids");
    let group = json!({
        "variables": { "cluster_primary_security_group_id": {} },
        "resources": [
            resource_block("aws_eks_node_group.this", json!({ "cluster_name": refs("var.cluster_name"), "subnet_ids": refs(subnets) })),
            resource_block("aws_launch_template.this", json!({ "vpc_security_group_ids": refs("local.network_interfaces local.security_group_ids") })),
        ],
    });
    let defaults = pick("var.eks_managed_node_group_defaults.subnet_ids", "");
    let arguments = json!({
        "cluster_name": refs(r#"time_sleep.this[0].triggers["name"]"#),
        "subnet_ids": refs(&format!("each.value.subnet_ids {defaults} var.subnet_ids")),
        "vpc_security_group_ids": refs("local.node_security_group_id each.value.vpc_security_group_ids"),
        "cluster_primary_security_group_id": refs("each.value.attach aws_eks_cluster.this[0].vpc_config[0].cluster_security_group_id"),
    });
    let vpc_config = json!({ "subnet_ids": refs("var.control_plane_subnet_ids var.subnet_ids"), "security_group_ids": refs(security_group) });
    json!({
        "variables": { "eks_managed_node_groups": {} },
        "resources": [
            resource_block("aws_eks_cluster.this", json!({ "vpc_config": [vpc_config] })),
            resource_block("aws_security_group.cluster", json!({ "vpc_id": refs("var.vpc_id") })),
            resource_block("aws_security_group.node", json!({ "vpc_id": refs("var.vpc_id") })),
            rule("cluster", "local.node_security_group_id", "var.security_group_additional_rules"),
            rule("node", security_group, "var.node_security_group_additional_rules"),
        ],
        "module_calls": { "eks_managed_node_group": with_for_each(module_call(group, arguments), "var.create var.eks_managed_node_groups") },
    })
}

/// Builds a root module that calls the vpc and eks modules. `arguments` extend the eks module's default arguments.
fn plan_with_vpc_and_eks_modules(version: u32, arguments: &Value) -> PlanBuilder {
    let mut all = json!({ "vpc_id": refs("module.vpc.vpc_id"), "subnet_ids": refs("module.vpc.private_subnets") });
    all.as_object_mut().unwrap().extend(arguments.as_object().unwrap().clone());
    PlanBuilder::new(
        json!({ "module_calls": { "vpc": module_call(vpc_module(), json!({})), "eks": module_call(eks_module(version), all) } }),
    )
}

fn subnet_id(role: usize, zone: usize) -> String {
    format!("subnet-000000{role}{zone}")
}

/// Adds the VPC and its subnets, as existing or as new resources.
fn add_subnets(plan: &mut PlanBuilder, exists: bool) {
    let or_unknown = |id: &str| if exists { id.to_owned() } else { UNKNOWN.to_owned() };
    plan.add_resource("module.vpc.aws_vpc.this[0]", json!({ "id": or_unknown("vpc-1"), "cidr_block": "10.0.0.0/16" }));
    for (role, name) in ["private", "public", "intra"].into_iter().enumerate() {
        for (index, zone) in ZONES.into_iter().enumerate() {
            let values = json!({
                "id": or_unknown(&subnet_id(role, index)),
                "vpc_id": or_unknown("vpc-1"),
                "availability_zone": zone,
                "cidr_block": format!("10.0.{role}{index}.0/24"),
            });
            plan.add_resource(&format!("module.vpc.aws_subnet.{name}[{index}]"), values);
        }
    }
}

fn add_routes(plan: &mut PlanBuilder, gateways: usize) {
    for index in 0..gateways {
        let route =
            json!({ "destination_cidr_block": "0.0.0.0/0", "route_table_id": UNKNOWN, "nat_gateway_id": UNKNOWN });
        plan.add_resource(&format!("module.vpc.aws_nat_gateway.this[{index}]"), json!({ "subnet_id": UNKNOWN }))
            .add_resource(
                &format!("module.vpc.aws_route_table.private[{index}]"),
                json!({ "vpc_id": UNKNOWN, "route": UNKNOWN }),
            )
            .add_resource(&format!("module.vpc.aws_route.private_nat_gateway[{index}]"), route);
    }
    for index in 0..ZONES.len() {
        let values = json!({ "subnet_id": UNKNOWN, "route_table_id": UNKNOWN });
        plan.add_resource(&format!("module.vpc.aws_route_table_association.private[{index}]"), values);
    }
}

fn add_cluster(plan: &mut PlanBuilder, module: &str, groups: &[&str]) {
    let vpc_config =
        json!({ "subnet_ids": UNKNOWN, "security_group_ids": UNKNOWN, "cluster_security_group_id": UNKNOWN });
    plan.add_resource(
        &format!("{module}.aws_eks_cluster.this[0]"),
        json!({ "name": "prod", "vpc_config": [vpc_config] }),
    )
    .add_resource(&format!("{module}.aws_security_group.cluster[0]"), json!({ "vpc_id": UNKNOWN }))
    .add_resource(&format!("{module}.aws_security_group.node[0]"), json!({ "vpc_id": UNKNOWN }));
    for group in groups {
        let module = format!("{module}.module.eks_managed_node_group[\"{group}\"]");
        let values = json!({ "cluster_name": UNKNOWN, "subnet_ids": UNKNOWN, "launch_template": [{ "id": UNKNOWN }] });
        plan.add_resource(&format!("{module}.aws_eks_node_group.this[0]"), values).add_resource(
            &format!("{module}.aws_launch_template.this[0]"),
            json!({ "vpc_security_group_ids": UNKNOWN }),
        );
    }
}

/// Builds a plan that creates all resources.
pub fn plan_for_new_cluster(version: u32, gateways: usize, arguments: &Value, groups: &[&str]) -> PlanBuilder {
    let mut plan = plan_with_vpc_and_eks_modules(version, arguments);
    add_subnets(&mut plan, false);
    add_routes(&mut plan, gateways);
    add_cluster(&mut plan, "module.eks", groups);
    plan
}

#[test]
fn references_between_cluster_node_groups_and_vpc_resolve_for_a_new_cluster() {
    for version in [20, 21] {
        let mut plan = plan_for_new_cluster(version, 1, &json!({}), &["general", "batch"]);
        plan.add_resource(
            "module.vpc.aws_default_route_table.default[0]",
            json!({ "default_route_table_id": UNKNOWN }),
        );
        let resolved = plan.resolve();
        assert_eq!(resolved.ids(CLUSTER_ADDRESS, "vpc_config.subnet_ids"), PRIVATE_SUBNETS);
        assert_eq!(resolved.ids(CLUSTER_ADDRESS, "vpc_config.vpc_id"), "module.vpc.aws_vpc.this[0]");
        assert_eq!(
            resolved.ids(CLUSTER_ADDRESS, "vpc_config.security_group_ids"),
            "module.eks.aws_security_group.cluster[0]"
        );
        assert_eq!(resolved.ids(GENERAL_NODE_GROUP, "subnet_ids"), PRIVATE_SUBNETS);
        assert_eq!(resolved.ids(GENERAL_NODE_GROUP, "cluster_name"), "prod");
        assert_eq!(resolved.ids(GENERAL_NODE_GROUP, "launch_template.id"), GENERAL_LAUNCH_TEMPLATE);
        assert_eq!(
            resolved.ids(GENERAL_LAUNCH_TEMPLATE, "vpc_security_group_ids"),
            "module.eks.aws_security_group.node[0]"
        );
        assert_eq!(
            resolved.ids("module.vpc.aws_default_route_table.default[0]", "id"),
            resolved.ids("module.vpc.aws_vpc.this[0]", "main_route_table_id")
        );
        assert!(!resolved.resource(GENERAL_NODE_GROUP).is_unknown("subnet_ids"));
        let expected = format!(
            "{BATCH_NODE_GROUP}: the subnets are unknown until apply, so 3 subnets of module.vpc.aws_subnet.private were assumed. A plan \
             does not show whether an expression selects only part of a list. This also applies to {GENERAL_NODE_GROUP}\n"
        );
        assert_eq!(resolved.warnings(), expected);
    }
}

#[test]
fn routes_lead_to_one_nat_gateway_or_to_one_per_zone() {
    for (gateways, zones) in [(1, "aaa"), (2, "aba"), (3, "abc")] {
        let resolved = plan_for_new_cluster(21, gateways, &json!({}), &["general"]).resolve();
        assert_eq!(resolved.nat_gateway_zones(GENERAL_NODE_GROUP), zones);
        assert_eq!(resolved.findings.len(), 1, "{}", resolved.warnings());
    }
}

#[test]
fn control_plane_subnets_do_not_apply_to_nodes() {
    let arguments = json!({ "control_plane_subnet_ids": refs("module.vpc.intra_subnets") });
    let resolved = plan_for_new_cluster(21, 1, &arguments, &["general"]).resolve();
    assert_eq!(resolved.ids(CLUSTER_ADDRESS, "vpc_config.subnet_ids"), PRIVATE_SUBNETS.replace("private", "intra"));
    assert_eq!(resolved.ids(GENERAL_NODE_GROUP, "subnet_ids"), PRIVATE_SUBNETS);
}

#[test]
fn per_group_subnets_are_used_only_if_the_module_has_one_node_group() {
    let arguments = json!({ "eks_managed_node_groups": refs("local.tags module.vpc.private_subnets[1]") });
    let alone = plan_for_new_cluster(20, 3, &arguments, &["general"]).resolve();
    assert_eq!(alone.subnet_zones(GENERAL_NODE_GROUP, "subnet_ids"), "b");
    let shared = plan_for_new_cluster(20, 3, &arguments, &["general", "batch"]).resolve();
    assert_eq!(shared.subnet_zones(GENERAL_NODE_GROUP, "subnet_ids"), "abc");
    assert!(
        shared.warnings().contains("have their own value, and a plan does not show which"),
        "{}",
        shared.warnings()
    );
}

#[test]
fn nodes_have_the_cluster_security_group_only_if_it_is_attached() {
    let groups = json!({ "constant_value": { "general": { "attach_cluster_primary_security_group": true } } });
    let attached = plan_for_new_cluster(21, 1, &json!({ "eks_managed_node_groups": groups }), &["general"]).resolve();
    let both = format!("{CLUSTER_ADDRESS}.cluster_security_group_id module.eks.aws_security_group.node[0]");
    assert_eq!(attached.ids(GENERAL_LAUNCH_TEMPLATE, "vpc_security_group_ids"), both);
    let hidden = plan_for_new_cluster(21, 1, &json!({ "eks_managed_node_groups": refs("local.groups") }), &["general"])
        .resolve();
    assert_eq!(hidden.ids(GENERAL_LAUNCH_TEMPLATE, "vpc_security_group_ids"), "module.eks.aws_security_group.node[0]");
    assert!(hidden.warnings().contains("does not show attach_cluster_primary_security_group"), "{}", hidden.warnings());
}

#[test]
fn eks_module_rules_resolve_their_source_security_groups() {
    let (cluster, node) = ("module.eks.aws_security_group.cluster[0]", "module.eks.aws_security_group.node[0]");
    let rules = [
        (r#"cluster["ingress_nodes_443"]"#, json!({}), cluster, node),
        (r#"node["ingress_cluster_kubelet"]"#, json!({}), node, cluster),
        (r#"node["istio"]"#, json!({}), node, cluster),
        (r#"node["ingress_nodes_ephemeral"]"#, json!({ "self": true }), node, ""),
        (r#"node["egress_all"]"#, json!({ "cidr_blocks": ["0.0.0.0/0"] }), node, ""),
    ];
    for version in [20, 21] {
        for (name, mut values, group, source) in rules.clone() {
            let address = format!("module.eks.aws_security_group_rule.{name}");
            (values["security_group_id"], values["source_security_group_id"]) = (UNKNOWN.into(), UNKNOWN.into());
            let resolved = plan_for_new_cluster(version, 1, &json!({}), &[]).add_resource(&address, values).resolve();
            assert_eq!(resolved.ids(&address, "security_group_id"), group, "{name}");
            assert_eq!(resolved.ids(&address, "source_security_group_id"), source, "{name}");
            assert!(!resolved.resource(&address).is_unknown("source_security_group_id"), "{name}");
            assert_eq!(resolved.warnings(), "", "{name}");
        }
    }
}

#[test]
fn each_vpc_endpoint_gets_only_the_attributes_of_its_type() {
    let expressions = json!({
        "subnet_ids": refs("each.value.service_type var.subnet_ids each.value"),
        "route_table_ids": refs("each.value.service_type each.value"),
    });
    let module = json!({
        "variables": { "endpoints": {}, "security_group_ids": {} },
        "resources": [with_for_each(resource_block("aws_vpc_endpoint.this", expressions), "local.endpoints")],
    });
    let mut plan = plan_for_new_cluster(21, 1, &json!({}), &[]);
    let endpoints = refs("module.vpc.private_route_table_ids module.vpc.private_subnets");
    plan.root_module["module_calls"]["endpoints"] = module_call(module, json!({ "endpoints": endpoints }));
    let [s3, ecr] = ["s3", "ecr"].map(|key| format!("module.endpoints.aws_vpc_endpoint.this[\"{key}\"]"));
    for (address, kind) in [(&s3, "Gateway"), (&ecr, "Interface")] {
        plan.add_resource(
            address,
            json!({ "vpc_endpoint_type": kind, "subnet_ids": UNKNOWN, "route_table_ids": UNKNOWN }),
        );
    }
    let resolved = plan.resolve();
    assert_eq!(resolved.ids(&s3, "route_table_ids"), "module.vpc.aws_route_table.private[0]");
    assert_eq!(resolved.ids(&ecr, "subnet_ids"), PRIVATE_SUBNETS);
    assert_eq!(resolved.ids(&s3, "subnet_ids") + &resolved.ids(&ecr, "route_table_ids"), "");
    assert_eq!(resolved.findings.iter().map(|it| &it.address).collect::<Vec<_>>(), [&ecr]);
}

#[test]
fn wrapper_module_passes_subnets_as_object_or_whole_module() {
    for network in ["module.vpc", "module.vpc.vpc_id module.vpc.public_subnets module.vpc.private_subnets"] {
        let arguments =
            json!({ "vpc_id": refs("var.network.vpc_id"), "subnet_ids": refs("var.network.private_subnets") });
        let wrapper = json!({ "module_calls": { "k8s": module_call(eks_module(21), arguments) } });
        let calls = json!({ "vpc": module_call(vpc_module(), json!({})), "platform": module_call(wrapper, json!({ "network": refs(network) })) });
        let mut plan = PlanBuilder::new(json!({ "module_calls": calls }));
        add_subnets(&mut plan, false);
        add_routes(&mut plan, 1);
        let modules = ["blue", "green"].map(|key| format!("module.platform[\"{key}\"].module.k8s"));
        modules.iter().for_each(|module| add_cluster(&mut plan, module, &["general"]));
        let resolved = plan.resolve();
        for module in modules {
            let in_module = |address: &str| address.replace("module.eks.", &format!("{module}."));
            assert_eq!(resolved.ids(&in_module(GENERAL_NODE_GROUP), "subnet_ids"), PRIVATE_SUBNETS, "{network}");
            assert_eq!(
                resolved.ids(&in_module(GENERAL_LAUNCH_TEMPLATE), "vpc_security_group_ids"),
                format!("{module}.aws_security_group.node[0]")
            );
        }
    }
}

/// Builds a plan in which the cluster and its subnets already exist. The caller adds the route tables, routes and
/// gateways.
fn plan_with_existing_cluster() -> PlanBuilder {
    let mut plan = plan_with_vpc_and_eks_modules(21, &json!({}));
    add_subnets(&mut plan, true);
    let subnets = [0, 1, 2].map(|zone| subnet_id(0, zone));
    plan.add_resource(
        CLUSTER_ADDRESS,
        json!({ "id": "prod", "name": "prod", "vpc_config": [{ "subnet_ids": subnets }] }),
    )
    .add_resource("module.eks.aws_security_group.node[0]", json!({ "id": "sg-00000001" }))
    .add_resource(GENERAL_NODE_GROUP, json!({ "id": "prod:general", "cluster_name": "prod", "subnet_ids": subnets }));
    plan
}

#[test]
fn new_node_group_in_running_cluster_keeps_known_ids() {
    let template = GENERAL_LAUNCH_TEMPLATE.replace("general", "batch");
    let values =
        json!({ "cluster_name": "prod", "subnet_ids": [subnet_id(0, 2)], "launch_template": [{ "id": UNKNOWN }] });
    let resolved = plan_with_existing_cluster()
        .add_resource(BATCH_NODE_GROUP, values)
        .add_resource(&template, json!({ "vpc_security_group_ids": ["sg-00000001"] }))
        .resolve();
    assert_eq!(resolved.subnet_zones(BATCH_NODE_GROUP, "subnet_ids"), "c");
    assert_eq!(resolved.ids(BATCH_NODE_GROUP, "launch_template.id"), template);
    assert_eq!(resolved.warnings(), "");
}

#[test]
fn routes_resolve_when_nat_gateway_count_changes() {
    for (gateways, zones) in [(1, "aaa"), (3, "abc")] {
        let mut plan = plan_with_existing_cluster();
        // The first gateway and the first route table already exist. The plan creates all others.
        let id = |index: usize, id: &'static str| if index == 0 { id } else { UNKNOWN };
        for index in 0..gateways {
            let (table, gateway) = (id(index, "rtb-1"), id(index, "nat-1"));
            let route = json!({ "id": id(index, "r-1"), "route_table_id": table, "nat_gateway_id": gateway });
            plan.add_resource(
                &format!("module.vpc.aws_nat_gateway.this[{index}]"),
                json!({ "id": gateway, "subnet_id": subnet_id(1, index) }),
            )
            .add_resource(&format!("module.vpc.aws_route_table.private[{index}]"), json!({ "id": table }))
            .add_resource(&format!("module.vpc.aws_route.private_nat_gateway[{index}]"), route);
        }
        for index in 0..ZONES.len() {
            let table = id(index % gateways, "rtb-1");
            let values =
                json!({ "id": format!("rtbassoc-{index}"), "subnet_id": subnet_id(0, index), "route_table_id": table });
            plan.add_resource(&format!("module.vpc.aws_route_table_association.private[{index}]"), values);
        }
        let resolved = plan.resolve();
        assert_eq!(resolved.nat_gateway_zones(GENERAL_NODE_GROUP), zones);
        assert_eq!(resolved.warnings(), "");
    }
}

#[test]
fn plan_without_configuration_reports_unknown_references() {
    let mut plan = plan_for_new_cluster(21, 3, &json!({}), &["general"]);
    plan.root_module = Value::Null;
    let resolved = plan.resolve();
    assert!(resolved.resource(GENERAL_NODE_GROUP).is_unknown("subnet_ids"));
    assert_eq!(resolved.ids("module.vpc.aws_route.private_nat_gateway[1]", "nat_gateway_id"), "");
    assert_eq!(resolved.findings.len(), 1);
    assert!(resolved.warnings().contains("the plan has no configuration"), "{}", resolved.warnings());
}
