//! Compares the cluster before and after a Terraform plan.

mod non_terraform_inputs;
mod references;
mod transitions;

use super::plan_builder::{
    CLUSTER_ADDRESS, GROUP_ADDRESS, PlanBuilder, TEMPLATE_ADDRESS, cluster_dump, cluster_snapshot, json_lines,
};
use super::{EKS_STATE, nat_gateway_zones};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use scenarios::{Comparison, Filenames, Imported, load_at_rest};
use serde_json::{Value, json};
use sim_eks::Model;
use std::path::PathBuf;

/// Compares the files in `before` with the files in `after`. If `before` is empty, `after` must hold a Terraform plan,
/// and the plan's prior state is compared with its planned state.
///
/// The `shared` files are added to both the old and the new input. Asserts that no secret leaks into the result.
fn try_compare(before: &[&str], after: &[&str], shared: &[&str]) -> Result<Comparison, String> {
    let folder = tempfile::TempDir::new().expect("a folder for tests");
    let [before, after, shared] = [("before", before), ("after", after), ("shared", shared)].map(|(name, texts)| {
        let write = |(index, text): (usize, &&str)| {
            let path = folder.path().join(format!("{name}-{index}"));
            std::fs::write(&path, text).expect("a file for tests");
            path
        };
        texts.iter().enumerate().map(write).collect::<Vec<PathBuf>>()
    });
    let shared = Filenames { paths: &shared, ..Filenames::default() };
    let compared = match before.is_empty() {
        true => Comparison::of_plan(&after[0], &(&shared).into()),
        false => Comparison::of_inputs(&before, &after, &(&shared).into()),
    };
    assert!(!format!("{compared:?}").contains("planted"));
    compared.map_err(|errors| errors.to_string())
}

fn compare_plan_json(plan: &Value, shared: &[&str]) -> Comparison {
    try_compare(&[], &[&plan.to_string()], shared).unwrap_or_else(|errors| panic!("{errors}"))
}

/// Compares a Terraform plan's prior state with its planned state. Asserts that each change can be applied alone. Also
/// asserts that applying all changes gives the same cluster as the planned state.
fn compare_plan(plan: &PlanBuilder, shared: &[&str]) -> Comparison {
    assert_changes_apply_alone_and_together(compare_plan_json(&plan.to_plan_json(), shared))
}

fn assert_changes_apply_alone_and_together(comparison: Comparison) -> Comparison {
    let all: Vec<usize> = (0..comparison.changes().len()).collect();
    all.chunks(1).for_each(|one| _ = load_model(Some(&comparison.with(one))));
    let summarize = |model: Model| {
        let mut groups: Vec<String> = model
            .cluster
            .node_groups
            .iter()
            .map(|it| format!("{:?}", (&it.name, it.desired, it.max, &it.offerings, &it.zones)))
            .collect();
        groups.extend(model.deployments.iter().map(|it| format!("{:?}", (&it.name, it.replicas, it.requests))));
        groups.sort();
        (
            groups,
            model.cluster.network.access.clone(),
            model.cluster.network.nat_gateways.len(),
            model.objects.nodes.len(),
        )
    };
    assert_eq!(summarize(load_model(Some(&comparison.with(&all)))), summarize(load_model(comparison.after())));
    comparison
}

fn load_model(imported: Option<&Imported>) -> Model {
    let imported = imported.expect("a side");
    load_at_rest(imported, &[], None).unwrap_or_else(|errors| panic!("{errors}\n{}", imported.scenario()))
}

fn change_summaries(comparison: &Comparison) -> Vec<&str> {
    comparison.changes().iter().map(|change| change.summary.as_str()).collect()
}

/// Returns the resource address or setting name of each change that the simulation does not cover.
fn unsimulated_subjects(comparison: &Comparison) -> Vec<&str> {
    comparison.unsimulated().iter().map(|change| change.subject.as_str()).collect()
}

fn assert_no_changes(comparison: &Comparison) {
    assert_eq!(
        (change_summaries(comparison), unsimulated_subjects(comparison), comparison.transitions().len()),
        (vec![], vec![], 0)
    );
}

/// Compares the prior and planned state of `plan` three times, and calls `check` on each result. The first comparison
/// has no other input, the second adds a kubectl dump, and the third adds the output of `ekssim snapshot`.
fn compare_with_and_without_cluster_data(plan: &PlanBuilder, check: impl Fn(&Comparison)) {
    for shared in [&[][..], &[json_lines(cluster_dump()).as_str()], &[cluster_snapshot().as_str()]] {
        check(&compare_plan(plan, shared));
    }
}

const NAT_DELETION_SUMMARY: &str =
    "module.vpc.aws_nat_gateway.this[1] and module.vpc.aws_nat_gateway.this[2] are deleted";

#[test]
fn switch_to_a_single_nat_gateway_is_one_change_with_or_without_a_snapshot() {
    let check = |comparison: &Comparison| {
        assert_eq!(
            (change_summaries(comparison), unsimulated_subjects(comparison)),
            (vec![NAT_DELETION_SUMMARY], vec![])
        );
        assert_eq!(nat_gateway_zones(&load_model(comparison.before())), ["a", "b", "c"]);
        assert_eq!(nat_gateway_zones(&load_model(comparison.after())), ["a", "a", "a"]);
    };
    compare_with_and_without_cluster_data(&PlanBuilder::new().with_single_nat_gateway(), check);
    let [old_state, new_state] = PlanBuilder::new().with_single_nat_gateway().prior_and_planned_states();
    for shared in [EKS_STATE, &cluster_snapshot(), &old_state] {
        check(&compare_plan(&PlanBuilder::vpc_only().with_single_nat_gateway(), &[shared]));
    }
    check(&assert_changes_apply_alone_and_together(
        try_compare(&[&old_state], &[&new_state], &[&cluster_snapshot()]).expect("two states"),
    ));
}

#[test]
fn subnet_has_no_egress_if_its_nat_gateway_or_a_route_is_deleted() {
    let route = "module.vpc.aws_route.private[1]";
    let cut_off = PlanBuilder::new().set_attribute("module.vpc.aws_route_table.public", "/route", json!([]));
    for (plan, zones) in [
        (PlanBuilder::new().delete("module.vpc.aws_nat_gateway.this[1]"), ["a", "none", "c"]),
        (PlanBuilder::new().delete(route), ["a", "none", "c"]),
        (
            PlanBuilder::default()
                .with_existing_resource(route, PlanBuilder::new().planned_attributes(route))
                .delete(route),
            ["a", "none", "c"],
        ),
        (cut_off, ["none"; 3]),
    ] {
        assert_eq!(nat_gateway_zones(&load_model(compare_plan(&plan, &[&cluster_snapshot()]).after())), zones);
    }
}

#[test]
#[ignore = "slow"]
fn node_group_change_applies_even_if_its_nodes_are_in_a_snapshot() {
    let check_planned_model = |plan: PlanBuilder, check: &dyn Fn(&Model)| {
        compare_with_and_without_cluster_data(&plan, |comparison| {
            assert!(
                change_summaries(comparison).len() == 1 && change_summaries(comparison)[0].starts_with(GROUP_ADDRESS),
                "{:?}",
                change_summaries(comparison)
            );
            assert_eq!(load_model(comparison.before()).cluster.nodes(), 6);
            check(&load_model(comparison.after()));
        });
    };
    let set = |pointer: &str, value: Value| PlanBuilder::new().set_attribute(GROUP_ADDRESS, pointer, value);
    check_planned_model(set("/scaling_config/0/desired_size", json!(3)), &|model| assert_eq!(model.cluster.nodes(), 3));
    check_planned_model(set("/scaling_config/0/max_size", json!(4)), &|model| assert_eq!(model.cluster.nodes(), 4));
    check_planned_model(set("/capacity_type", json!("SPOT")), &|model| {
        assert!(model.cluster.offerings().all(|(_, it)| it.spot))
    });
    check_planned_model(set("/subnet_ids", json!(["subnet-private-a"])), &|model| {
        assert_eq!(model.cluster.node_groups[0].zones.len(), 1)
    });
    check_planned_model(set("/labels", json!({ "team": "web" })), &|model| {
        assert_eq!(model.cluster.node_groups[0].labels["team"], "web")
    });
    let taint = json!([{ "key": "gpu", "effect": "NO_SCHEDULE" }]);
    check_planned_model(set("/taint", taint), &|model| assert_eq!(model.cluster.node_groups[0].taints.len(), 1));
    check_planned_model(set("/instance_types", json!(["t3.small"])), &|model| {
        assert_eq!(
            model.cluster.offerings().map(|(_, it)| it.instance_type.as_str()).collect::<Vec<_>>(),
            ["t3.small"]
        );
    });
    check_planned_model(PlanBuilder::new().delete("module.eks.module.group"), &|model| {
        assert_eq!(model.cluster.nodes(), 0)
    });
}

#[test]
fn group_size_from_a_snapshot_is_kept_if_the_plan_does_not_change_it() {
    let grown = cluster_snapshot().replace("\"desiredSize\":6", "\"desiredSize\":8");
    let comparison = compare_plan(
        &PlanBuilder::new().set_attribute(GROUP_ADDRESS, "/scaling_config/0/max_size", json!(12)),
        &[&grown],
    );
    assert_eq!(change_summaries(&comparison), [format!("{GROUP_ADDRESS}: max 9 to 12")]);
    assert_eq!(
        (load_model(comparison.after()).cluster.nodes(), load_model(comparison.after()).objects.nodes.len()),
        (8, 6)
    );
}

#[test]
fn independent_changes_are_applied_one_by_one() {
    let plan = PlanBuilder::new().with_single_nat_gateway().set_attribute(
        GROUP_ADDRESS,
        "/scaling_config/0/desired_size",
        json!(3),
    );
    let plan = plan.set_attribute(CLUSTER_ADDRESS, "/vpc_config/0/endpoint_private_access", json!(true));
    compare_with_and_without_cluster_data(&plan, |comparison| {
        let expected = [
            &format!("{GROUP_ADDRESS}: desired 6 to 3"),
            NAT_DELETION_SUMMARY,
            &format!("{CLUSTER_ADDRESS}: access public to public-and-private"),
        ];
        assert_eq!(change_summaries(comparison), expected);
        let summarize = |applied: &[usize]| {
            let cluster = load_model(Some(&comparison.with(applied))).plan.cluster;
            (cluster.nodes(), cluster.network.nat_gateways.len(), cluster.network.access.private)
        };
        assert_eq!(
            [&[][..], &[0], &[1], &[2]].map(summarize),
            [(6, 3, false), (3, 3, false), (6, 1, false), (6, 3, true)]
        );
    });
}

#[test]
fn tags_moves_imports_drift_and_forgotten_or_untargeted_resources_are_not_changes() {
    let nat = "module.vpc.aws_nat_gateway.this[1]";
    let tags = json!({ "team": "planted" });
    let role = PlanBuilder::new()
        .with_existing_resource("aws_iam_role.nodes", json!({ "id": "nodes", "assume_role_policy": "planted" }));
    let addresses = [
        CLUSTER_ADDRESS,
        GROUP_ADDRESS,
        TEMPLATE_ADDRESS,
        nat,
        "aws_iam_role.nodes",
        "module.vpc.aws_subnet.private[0]",
    ];
    let tagged = addresses.into_iter().fold(role, |plan, it| {
        plan.set_attribute(it, "/tags", tags.clone()).set_attribute(it, "/tags_all", tags.clone())
    });
    let moved = "module.nodes[\"main\"].aws_eks_node_group.this";
    let plans = [
        tagged.create("aws_s3_bucket.logs", json!({ "bucket": "planted" })),
        PlanBuilder::new().delete(nat).with_change_fields(nat, json!({ "actions": ["forget"] })),
        PlanBuilder::new().with_change_fields(nat, json!({ "importing": { "id": "nat-b" } })),
    ];
    plans.iter().for_each(|plan| compare_with_and_without_cluster_data(plan, assert_no_changes));
    let mut move_plan =
        PlanBuilder::new().delete(GROUP_ADDRESS).create(moved, PlanBuilder::new().planned_attributes(GROUP_ADDRESS));
    let [before, after] = move_plan.prior_and_planned_states();
    assert_no_changes(&try_compare(&[&before], &[&after], &[]).expect("two states"));
    move_plan = move_plan.with_change_fields(moved, json!({ "actions": ["no-op"], "previous_address": GROUP_ADDRESS }));
    let (mut move_plan, mut targeted, mut drifted) =
        (move_plan.to_plan_json(), PlanBuilder::new().delete(nat).to_plan_json(), PlanBuilder::new().to_plan_json());
    for (plan, address) in [(&mut move_plan, GROUP_ADDRESS), (&mut targeted, nat)] {
        plan["resource_changes"].as_array_mut().expect("a list").retain(|change| change["address"] != address);
    }
    drifted["resource_drift"] = PlanBuilder::new().with_single_nat_gateway().to_plan_json()["resource_changes"].clone();
    [move_plan, targeted, drifted].iter().for_each(|plan| assert_no_changes(&compare_plan_json(plan, &[])));
}

#[test]
fn plan_needs_either_prior_state_or_resource_changes() {
    for key in ["prior_state", "resource_changes"] {
        let mut plan = PlanBuilder::new().with_single_nat_gateway().to_plan_json();
        plan.as_object_mut().expect("a plan").remove(key);
        assert_eq!(
            change_summaries(&assert_changes_apply_alone_and_together(compare_plan_json(&plan, &[]))),
            [NAT_DELETION_SUMMARY],
            "{key}"
        );
    }
}

#[test]
fn initial_plan_has_no_prior_cluster_and_destroy_plan_has_no_planned_cluster() {
    for shared in [&[][..], &[cluster_snapshot().as_str()]] {
        let destroyed = compare_plan_json(&PlanBuilder::new().delete("").to_plan_json(), shared);
        assert!(destroyed.before().is_some() && destroyed.after().is_none());
        assert_eq!(change_summaries(&destroyed), [format!("{CLUSTER_ADDRESS} is deleted")]);
        let created = compare_plan_json(&PlanBuilder::new().delete("").reversed().to_plan_json(), shared);
        assert!(created.before().is_none() && created.after().is_some());
    }
    let unrelated =
        compare_plan_json(&PlanBuilder::default().create("aws_s3_bucket.logs", json!({})).to_plan_json(), &[]);
    assert!(unrelated.before().is_none() && unrelated.after().is_none());
    assert!(
        try_compare(&[], &[EKS_STATE], &[]).expect_err("a state").contains("expected a Terraform plan, found a state")
    );
}

#[test]
fn relevant_unsimulated_changes_are_listed_by_address() {
    let release =
        |values: &str| json!({ "id": "karpenter", "name": "karpenter", "chart": "karpenter", "values": [values] });
    let base = PlanBuilder::new()
        .with_existing_resource("aws_iam_role_policy.nodes", json!({ "id": "a", "policy": "planted 1" }));
    let base = base.with_existing_resource("helm_release.karpenter", release("replicas: 2\ntoken: planted 1"));
    let unknown = json!({ "after_unknown": { "labels": true } });
    let subnet = "module.vpc.aws_subnet.private[0]";
    for (address, plan) in [
        (
            "aws_iam_role_policy.nodes",
            base.clone().set_attribute("aws_iam_role_policy.nodes", "/policy", json!("planted 2")),
        ),
        ("aws_iam_role_policy.nodes", base.clone().delete("aws_iam_role_policy")),
        (
            "aws_network_acl_rule.deny",
            base.clone().create("aws_network_acl_rule.deny", json!({ "rule_action": "deny" })),
        ),
        (
            "helm_release.karpenter",
            base.clone().create("helm_release.karpenter", release("replicas: 2\ntoken: planted 2")),
        ),
        (TEMPLATE_ADDRESS, base.clone().set_attribute(TEMPLATE_ADDRESS, "/user_data", json!("export TOKEN=planted-2"))),
        (
            TEMPLATE_ADDRESS,
            base.clone().set_attribute(
                TEMPLATE_ADDRESS,
                "/metadata_options",
                json!([{ "http_put_response_hop_limit": 1 }]),
            ),
        ),
        (subnet, base.clone().set_attribute(subnet, "/tags", json!({ "kubernetes.io/role/internal-elb": "" }))),
        (
            GROUP_ADDRESS,
            base.clone()
                .set_attribute(GROUP_ADDRESS, "/labels", Value::Null)
                .with_change_fields(GROUP_ADDRESS, unknown),
        ),
    ] {
        let comparison = compare_plan(&plan, &[]);
        assert_eq!((change_summaries(&comparison), unsimulated_subjects(&comparison)), (vec![], vec![address]));
    }
    let fewer = compare_plan(&base.create("helm_release.karpenter", release("replicas: 1\ntoken: planted 1")), &[]);
    assert_eq!(
        (change_summaries(&fewer), unsimulated_subjects(&fewer)),
        (vec!["helm_release.karpenter: replicas 2 to 1"], vec![])
    );
    let mut deposed = PlanBuilder::new().to_plan_json();
    let mut old =
        PlanBuilder::new().delete(GROUP_ADDRESS).to_plan_json()["resource_changes"].as_array().expect("a list").clone();
    old.retain(|change| change["address"] == GROUP_ADDRESS);
    old[0]["deposed"] = json!("1a2b");
    deposed["resource_changes"].as_array_mut().expect("a list").extend(old);
    assert_eq!(unsimulated_subjects(&compare_plan_json(&deposed, &[])), [format!("{GROUP_ADDRESS} (deposed)")]);
}

#[test]
fn partly_simulated_change_is_listed_as_unsimulated() {
    let (database, rule, route) = ("aws_db_instance.orders", "aws_security_group_rule.dns", "aws_route.peering");
    let rule_values = json!({ "id": "1", "security_group_id": "sg-cluster", "protocol": "tcp", "from_port": 53, "to_port": 53, "cidr_blocks": ["10.0.0.0/8"] });
    let route_values = json!({ "id": "2", "route_table_id": "rtb-a", "destination_cidr_block": "10.0.0.0/8", "vpc_peering_connection_id": "pcx-1" });
    let base = PlanBuilder::new()
        .with_existing_resource(database, json!({ "id": "db-1", "identifier": "orders" }))
        .with_existing_resource(rule, rule_values);
    let base = base
        .with_existing_resource(route, route_values)
        .with_single_nat_gateway()
        .create("aws_iam_role.aws_lb_controller", json!({ "name": "a" }));
    for (plan, address, reason) in [
        (base.clone().delete(database), database, "is deleted, and only the references to it"),
        (base.clone().replace(database, ["delete", "create"]), database, "is replaced, and the time without it"),
        (base.clone().delete(rule), rule, "is deleted, and security groups are not simulated for"),
        (base.delete(route), route, "is deleted, and such resources are not simulated"),
    ] {
        let comparison = compare_plan(&plan, &[]);
        assert_eq!(unsimulated_subjects(&comparison), [address]);
        assert!(comparison.unsimulated()[0].reason.starts_with(reason), "{:?}", comparison.unsimulated());
    }
}

#[test]
fn planned_add_on_or_helm_values_override_the_running_deployment() {
    let mut running = ["coredns", "karpenter"].map(|name| super::plan_builder::deployment(name, 2, "100m"));
    running.iter_mut().for_each(|it| it["metadata"]["namespace"] = json!("kube-system"));
    running[1]["spec"]["template"]["spec"]["containers"][0]["image"] = json!("public.ecr.aws/karpenter/controller:1.6");
    let add_on = json!({ "id": "shop:coredns", "cluster_name": "shop", "addon_name": "coredns" });
    let plan = PlanBuilder::new()
        .with_existing_resource("aws_eks_addon.dns", add_on)
        .with_existing_resource("helm_release.k", json!({ "id": "k", "chart": "karpenter" }));
    let plan = plan.set_attribute("aws_eks_addon.dns", "/configuration_values", json!("{\"replicaCount\": 1}"));
    let plan = plan.set_attribute("helm_release.k", "/set", json!([{ "name": "replicas", "value": "1" }]));
    let comparison = compare_plan(&plan, &[&cluster_snapshot(), &json_lines(running)]);
    for (side, replicas) in [(comparison.before(), 2), (comparison.after(), 1)] {
        let model = load_model(side);
        let add_ons = model.deployments.iter().filter(|it| ["coredns", "karpenter"].contains(&it.name.as_str()));
        assert_eq!(add_ons.map(|it| it.replicas).collect::<Vec<_>>(), [replicas; 2]);
    }
}

#[test]
fn renamed_replacement_group_is_not_reported_as_deleted() {
    let plan = PlanBuilder::new().set_attribute(GROUP_ADDRESS, "/node_group_name", json!("next")).set_attribute(
        GROUP_ADDRESS,
        "/node_group_name_prefix",
        Value::Null,
    );
    let comparison = compare_plan(&plan.replace(GROUP_ADDRESS, ["create", "delete"]), &[]);
    assert_eq!(change_summaries(&comparison), [format!("{GROUP_ADDRESS} is replaced")]);
}

#[test]
fn replacement_group_with_unknown_disk_size_gets_the_eks_default() {
    let change = json!({ "actions": ["delete", "create"], "after_unknown": { "id": true, "disk_size": true } });
    let plan = PlanBuilder::new().set_attribute(GROUP_ADDRESS, "/launch_template", json!([])).set_attribute(
        GROUP_ADDRESS,
        "/disk_size",
        Value::Null,
    );
    let plan = plan.set_attribute(GROUP_ADDRESS, "/id", Value::Null).with_change_fields(GROUP_ADDRESS, change);
    assert_eq!(
        load_model(compare_plan_json(&plan.to_plan_json(), &[]).after()).cluster.node_groups[0].volume_gib,
        Some(20)
    );
}

#[test]
fn control_plane_upgrade_is_listed_as_unsimulated() {
    let comparison = compare_plan(&PlanBuilder::new().set_attribute(CLUSTER_ADDRESS, "/version", json!("1.35")), &[]);
    assert_eq!(unsimulated_subjects(&comparison), ["the Kubernetes version"]);
}

#[test]
fn tag_resource_is_listed_as_unsimulated_only_if_controllers_read_it() {
    let address = "module.eks.aws_ec2_tag.security_group";
    for (key, listed) in [("team", vec![]), ("karpenter.sh/discovery", vec![address])] {
        let tag = json!({ "resource_id": "sg-cluster", "key": key, "value": "planted" });
        assert_eq!(unsimulated_subjects(&compare_plan(&PlanBuilder::new().create(address, tag), &[])), listed);
    }
}

/// Applies one of eight fixed edits to a plan. `edit` (0 to 7) selects the edit.
fn apply_numbered_edit(plan: PlanBuilder, edit: usize) -> PlanBuilder {
    const EXTRA: &str = "aws_eks_node_group.extra";
    let values = plan.planned_attributes(GROUP_ADDRESS);
    match edit {
        0 => plan.with_single_nat_gateway(),
        1 => plan.set_attribute(GROUP_ADDRESS, "/scaling_config/0/desired_size", json!(4)),
        2 => plan.set_attribute(GROUP_ADDRESS, "/subnet_ids", json!(["subnet-private-a", "subnet-private-b"])),
        3 => plan.set_attribute(CLUSTER_ADDRESS, "/vpc_config/0/subnet_ids", json!(["subnet-private-a", "subnet-private-b"])),
        4 => plan.set_attribute(CLUSTER_ADDRESS, "/version", json!("1.35")),
        5 => plan.set_attribute(CLUSTER_ADDRESS, "/vpc_config/0/endpoint_private_access", json!(true)),
        6 => plan.create("aws_vpc_endpoint.ecr", json!({ "service_name": "com.amazonaws.eu-west-1.ecr.dkr", "vpc_endpoint_type": "Interface", "private_dns_enabled": true })),
        _ => plan.create(EXTRA, values).set_attribute(EXTRA, "/id", Value::Null).set_attribute(EXTRA, "/node_group_name", json!("extra")),
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 16, rng_seed: RngSeed::Fixed(28), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "slow"]
    fn any_plan_splits_into_changes_that_can_be_applied_alone(edits in prop::collection::btree_set(0..8_usize, 1..6), is_observed: bool) {
        let plan = edits.into_iter().fold(PlanBuilder::new(), apply_numbered_edit);
        let snapshot = cluster_snapshot();
        let comparison = compare_plan(&plan, &Vec::from_iter(is_observed.then_some(snapshot.as_str())));
        prop_assert!(!comparison.changes().is_empty());
    }

    #[test]
    fn invalid_plan_value_never_panics_or_leaks_into_messages(edits in prop::collection::vec((any::<prop::sample::Index>(), 0..5_usize), 8)) {
        let mut plan = PlanBuilder::new().with_single_nat_gateway().replace(GROUP_ADDRESS, ["delete", "create"]).to_plan_json();
        let mut all = Vec::new();
        super::input_files::collect_json_pointers(&plan, String::new(), &mut all);
        let values = [json!(null), json!(null), json!([]), json!(true), json!({ "a": ["planted"] })];
        for (place, wrong) in edits {
            plan.pointer_mut(&all[place.index(all.len())]).into_iter().for_each(|value| *value = values[wrong].clone());
        }
        let result = try_compare(&[], &[&plan.to_string()], &[&cluster_snapshot()]);
        prop_assert!(result.err().is_none_or(|error| error.contains("after-0")));
    }
}
