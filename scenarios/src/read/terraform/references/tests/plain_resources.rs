//! Tests reference resolution with plans that declare their resources directly, without well-known modules.

use super::builder::{PlanBuilder, UNKNOWN, module_call, output_block, refs, resource_block, with_for_each};
use serde_json::{Value, json};

const NODE_GROUP: &str = "aws_eks_node_group.main";

/// Builds a plan with private and public subnets in three zones, and one route table per private subnet. `subnets`
/// holds the references in the node group's `subnet_ids`. `gateway` holds the references in each route's
/// `nat_gateway_id`.
fn three_zone_plan(subnets: &str, gateway: &str, gateways: usize) -> PlanBuilder {
    let table = refs("aws_route_table.private count.index");
    let mut plan = PlanBuilder::new(json!({ "resources": [
        resource_block("aws_nat_gateway.main", json!({ "subnet_id": refs("aws_subnet.public count.index") })),
        resource_block("aws_route.out", json!({ "route_table_id": table, "nat_gateway_id": refs(gateway) })),
        resource_block("aws_route_table_association.private", json!({ "subnet_id": refs("aws_subnet.private count.index"), "route_table_id": table })),
        resource_block(NODE_GROUP, json!({ "subnet_ids": refs(subnets) })),
    ]}));
    for (index, letter) in ['a', 'b', 'c'].into_iter().enumerate() {
        let subnet = json!({ "availability_zone": format!("us-east-1{letter}") });
        let route =
            json!({ "destination_cidr_block": "0.0.0.0/0", "route_table_id": UNKNOWN, "nat_gateway_id": UNKNOWN });
        plan.add_resource(&format!("aws_subnet.private[{index}]"), subnet.clone())
            .add_resource(&format!("aws_subnet.public[{index}]"), subnet)
            .add_resource(&format!("aws_route_table.private[{index}]"), json!({}))
            .add_resource(&format!("aws_route.out[{index}]"), route)
            .add_resource(
                &format!("aws_route_table_association.private[{index}]"),
                json!({ "subnet_id": UNKNOWN, "route_table_id": UNKNOWN }),
            );
    }
    for index in 0..gateways {
        plan.add_resource(&format!("aws_nat_gateway.main[{index}]"), json!({ "subnet_id": UNKNOWN }));
    }
    plan.add_resource(NODE_GROUP, json!({ "subnet_ids": UNKNOWN }));
    plan
}

const PRIVATE_SUBNET_REFERENCES: &str = "aws_subnet.private[0].id aws_subnet.private[1].id aws_subnet.private[2].id";

#[test]
fn route_gets_its_own_nat_gateway_only_if_the_reference_is_indexed() {
    for (gateway, zones, warning) in [
        ("aws_nat_gateway.main count.index", "abc", ""),
        ("aws_nat_gateway.main[1].id", "bbb", ""),
        ("aws_nat_gateway.main var.is_single count.index", "abc", "does not show how an index is computed"),
        ("aws_nat_gateway.main", "aaa", "so aws_nat_gateway.main[0] was assumed"),
        ("local.gateways count.index", "aaa", "so aws_nat_gateway.main[0] was assumed"),
    ] {
        let resolved = three_zone_plan(PRIVATE_SUBNET_REFERENCES, gateway, 3).resolve();
        assert_eq!(resolved.nat_gateway_zones(NODE_GROUP), zones, "{gateway}");
        assert_eq!(resolved.findings.len(), usize::from(!warning.is_empty()), "{gateway}: {}", resolved.warnings());
        assert!(resolved.warnings().contains(warning), "{gateway}: {}", resolved.warnings());
    }
}

#[test]
fn subnets_behind_a_local_value_or_conditional_expression_default_to_private() {
    for subnets in ["local.subnet_ids", "local.private_ids", "var.is_public aws_subnet.public aws_subnet.private"] {
        let resolved = three_zone_plan(subnets, "aws_nat_gateway.main count.index", 3).resolve();
        assert_eq!(resolved.ids(NODE_GROUP, "subnet_ids"), PRIVATE_SUBNET_REFERENCES.replace(".id", ""), "{subnets}");
        assert!(resolved.warnings().contains("A plan does not show locals"), "{}", resolved.warnings());
    }
    let resolved = three_zone_plan("local.public_ids", "aws_nat_gateway.main count.index", 3).resolve();
    assert!(resolved.ids(NODE_GROUP, "subnet_ids").starts_with("aws_subnet.public[0]"));
}

#[test]
fn for_each_instances_and_inline_routes_are_paired_by_key() {
    let association =
        json!({ "subnet_id": refs("each.value.id"), "route_table_id": refs("aws_route_table.private each.key") });
    let table = json!({ "route": refs("aws_nat_gateway.main each.key") });
    let mut plan = PlanBuilder::new(json!({ "resources": [
        with_for_each(resource_block("aws_route_table_association.private", association), "aws_subnet.private"),
        with_for_each(resource_block("aws_route_table.private", table), "local.zones"),
    ]}));
    for key in ["b", "a"] {
        let route = json!({ "cidr_block": "0.0.0.0/0", "nat_gateway_id": UNKNOWN });
        plan.add_resource(&format!("aws_subnet.private[\"{key}\"]"), json!({}))
            .add_resource(&format!("aws_nat_gateway.main[\"{key}\"]"), json!({}))
            .add_resource(&format!("aws_route_table.private[\"{key}\"]"), json!({ "route": [route] }))
            .add_resource(
                &format!("aws_route_table_association.private[\"{key}\"]"),
                json!({ "subnet_id": UNKNOWN, "route_table_id": UNKNOWN }),
            );
    }
    let resolved = plan.resolve();
    let association = r#"aws_route_table_association.private["b"]"#;
    assert_eq!(resolved.ids(association, "subnet_id"), r#"aws_subnet.private["b"]"#);
    assert_eq!(resolved.ids(association, "route_table_id"), r#"aws_route_table.private["b"]"#);
    assert_eq!(resolved.ids(r#"aws_route_table.private["b"]"#, "route.nat_gateway_id"), r#"aws_nat_gateway.main["b"]"#);
    assert_eq!(resolved.warnings(), "");
}

#[test]
fn subnet_list_mixes_existing_and_new_ids_and_drops_other_strings() {
    let subnets = refs("var.subnets aws_subnet.old.id aws_subnet.new.id");
    for (planned, expected) in [
        (json!(UNKNOWN), "subnet-0000000a subnet-0000000b aws_subnet.new"),
        (json!(["subnet-0000000b", UNKNOWN]), "subnet-0000000b aws_subnet.new"),
    ] {
        let mut plan =
            PlanBuilder::new(json!({ "resources": [resource_block(NODE_GROUP, json!({ "subnet_ids": subnets }))] }));
        plan.variables = json!({ "subnets": { "value": ["subnet-0000000a", "subnet-hunter2", "hunter2"] } });
        plan.add_resource("aws_subnet.old", json!({ "id": "subnet-0000000b" }))
            .add_resource("aws_subnet.new", json!({}));
        assert_eq!(
            plan.add_resource(NODE_GROUP, json!({ "subnet_ids": planned })).resolve().ids(NODE_GROUP, "subnet_ids"),
            expected
        );
    }
}

#[test]
fn per_zone_modules_are_paired_by_index() {
    let zone = json!({ "outputs": { "subnet": output_block("aws_subnet.this.id") } });
    let nodes = json!({ "resources": [resource_block(NODE_GROUP, json!({ "subnet_ids": refs("var.subnets") }))] });
    let calls = json!({ "zone": module_call(zone, json!({})), "nodes": module_call(nodes, json!({ "subnets": refs("module.zone count.index") })) });
    let mut plan = PlanBuilder::new(json!({ "module_calls": calls }));
    for index in 0..2 {
        plan.add_resource(&format!("module.zone[{index}].aws_subnet.this"), json!({}))
            .add_resource(&format!("module.nodes[{index}].{NODE_GROUP}"), json!({ "subnet_ids": UNKNOWN }));
    }
    assert_eq!(
        plan.resolve().ids(&format!("module.nodes[1].{NODE_GROUP}"), "subnet_ids"),
        "module.zone[1].aws_subnet.this"
    );
}

#[test]
fn provider_region_is_used_only_if_it_looks_like_a_region() {
    for (value, region) in [("eu-west-1", "eu-west-1"), ("hunter2", "")] {
        let mut plan = PlanBuilder::new(json!({}));
        plan.providers = json!({ "aws": { "expressions": { "region": refs("var.region") } } });
        plan.variables = json!({ "region": { "value": value } });
        assert_eq!(
            plan.add_resource("aws_eks_cluster.main", json!({})).resolve().ids("aws_eks_cluster.main", "region"),
            region
        );
    }
}

/// Builds a plan in which a node group gets its subnet IDs through a chain of `length` modules. Each module refers to
/// the next one twice, and the last module refers to `end`.
fn plan_with_module_chain(length: usize, end: &str) -> PlanBuilder {
    let module = json!({ "outputs": { "a": output_block("var.subnets"), "b": output_block("var.subnets") } });
    let link = |index: usize| {
        let next = if index + 1 == length { end.to_owned() } else { format!("module.m{0}.a module.m{0}.b", index + 1) };
        (format!("m{index}"), module_call(module.clone(), json!({ "subnets": refs(&next) })))
    };
    let calls: Value = (0..length).map(link).collect();
    let mut plan = PlanBuilder::new(
        json!({ "resources": [resource_block(NODE_GROUP, json!({ "subnet_ids": refs("module.m0.a") }))], "module_calls": calls }),
    );
    plan.add_resource("aws_subnet.new", json!({})).add_resource(NODE_GROUP, json!({ "subnet_ids": UNKNOWN }));
    plan
}

#[test]
fn cycles_and_overlong_chains_leave_the_value_unknown() {
    assert_eq!(
        plan_with_module_chain(22, "aws_subnet.new.id").resolve().ids(NODE_GROUP, "subnet_ids"),
        "aws_subnet.new"
    );
    for plan in [plan_with_module_chain(3, "module.m0.a"), plan_with_module_chain(500, "aws_subnet.new.id")] {
        assert!(plan.resolve().resource(NODE_GROUP).is_unknown("subnet_ids"));
    }
}

#[test]
fn thousands_of_instances_resolve_within_the_step_limit() {
    let mut plan = PlanBuilder::new(
        json!({ "resources": [resource_block("aws_nat_gateway.main", json!({ "subnet_id": refs("aws_subnet.public count.index") }))] }),
    );
    for index in 0..2_000 {
        plan.add_resource(&format!("aws_subnet.public[{index}]"), json!({}))
            .add_resource(&format!("aws_nat_gateway.main[{index}]"), json!({ "subnet_id": UNKNOWN }));
    }
    let resolved = plan.resolve();
    assert_eq!(resolved.ids("aws_nat_gateway.main[1999]", "subnet_id"), "aws_subnet.public[1999]");
    assert_eq!(resolved.warnings(), "");
}

#[test]
fn inline_rules_with_different_security_groups_cause_a_warning() {
    let ingress = refs("aws_security_group.a.id aws_security_group.b.id");
    for (rules, is_reported) in [(1, false), (2, true)] {
        let mut plan = PlanBuilder::new(
            json!({ "resources": [resource_block("aws_security_group.api", json!({ "ingress": ingress }))] }),
        );
        plan.add_resource("aws_security_group.a", json!({})).add_resource("aws_security_group.b", json!({}));
        let blocks = vec![json!({ "security_groups": UNKNOWN }); rules];
        let resolved = plan.add_resource("aws_security_group.api", json!({ "ingress": blocks })).resolve();
        let groups = resolved.ids("aws_security_group.api", "ingress.security_groups");
        assert_eq!(groups, "aws_security_group.a aws_security_group.b");
        assert_eq!(resolved.warnings().contains("Some rules have their own value"), is_reported, "{rules}");
    }
}

#[test]
fn database_instance_resolves_its_cluster_identifier() {
    let instance = resource_block(
        "aws_rds_cluster_instance.main",
        json!({ "cluster_identifier": refs("aws_rds_cluster.main.id") }),
    );
    let mut plan = PlanBuilder::new(json!({ "resources": [instance] }));
    plan.add_resource("aws_rds_cluster.main", json!({ "cluster_identifier": "orders" }))
        .add_resource("aws_rds_cluster_instance.main[0]", json!({ "cluster_identifier": UNKNOWN }));
    assert_eq!(plan.resolve().ids("aws_rds_cluster_instance.main[0]", "cluster_identifier"), "orders");
}
