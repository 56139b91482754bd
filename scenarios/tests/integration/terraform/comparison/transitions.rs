//! Tests of transitions. A transition is the temporary disruption that occurs while a Terraform plan is being applied.

use super::super::EKSCTL_CONFIG;
use super::super::plan_builder::{CLUSTER_ADDRESS, GROUP_ADDRESS, PlanBuilder, TEMPLATE_ADDRESS, cluster_snapshot};
use super::{compare_plan, compare_with_and_without_cluster_data, try_compare, unsimulated_subjects};
use scenarios::{Comparison, Transition, TransitionVariant};
use serde_json::{Value, json};
use std::sync::Arc;

fn single_transition(comparison: &Comparison) -> &Transition {
    let [transition] = comparison.transitions() else { panic!("{:?}", comparison.unsimulated()) };
    transition
}

/// Returns the longest workload outage, in seconds, in one simulated run of the transition.
fn downtime_seconds(transition: &Transition, variant: TransitionVariant) -> f64 {
    let overrides = ["traffic.web.rate=1/s", "duration=11m"].map(str::to_owned);
    let model = transition.load(variant, &overrides).unwrap_or_else(|errors| panic!("{errors}"));
    let record = crate::manifest_helpers::run(&Arc::new(model), 0);
    record.measures.iter().find(|metric| metric.name == "workload.downtime").expect("a metric").value.unwrap_or(0.0)
}

/// Returns a plan that deletes the node group and creates an equal one under another name and resource address.
fn renamed_group_plan() -> PlanBuilder {
    let new = "aws_eks_node_group.next";
    let plan = PlanBuilder::new()
        .delete(GROUP_ADDRESS)
        .create(new, PlanBuilder::new().planned_attributes(GROUP_ADDRESS))
        .set_attribute(new, "/id", Value::Null);
    plan.set_attribute(new, "/node_group_name", json!("next")).set_attribute(
        new,
        "/node_group_name_prefix",
        Value::Null,
    )
}

#[test]
fn delete_before_create_is_an_outage_even_if_the_group_is_unchanged() {
    let plan = PlanBuilder::new().replace(GROUP_ADDRESS, ["delete", "create"]);
    compare_with_and_without_cluster_data(&plan, |comparison| {
        assert!(
            comparison.changes().is_empty()
                && !single_transition(comparison).is_routine
                && single_transition(comparison).has_safer()
        );
        assert_eq!(single_transition(comparison).cause, format!("{GROUP_ADDRESS} is replaced"));
    });
    let comparison = compare_plan(&plan, &[&cluster_snapshot()]);
    let [unchanged, planned, safer] =
        [TransitionVariant::Unchanged, TransitionVariant::Planned, TransitionVariant::Safer]
            .map(|it| downtime_seconds(single_transition(&comparison), it));
    assert!(unchanged == 0.0 && planned > 300.0 && safer < 60.0, "{unchanged} {planned} {safer}");
}

#[test]
fn group_replacement_is_routine_unless_the_plan_deletes_first() {
    let creating_first = PlanBuilder::new()
        .set_attribute(GROUP_ADDRESS, "/node_group_name", Value::Null)
        .replace(GROUP_ADDRESS, ["create", "delete"]);
    for (plan, title, is_routine) in [
        (renamed_group_plan(), "is deleted while its replacement is still being created", false),
        (creating_first, "is deleted after its replacement is created", true),
        (PlanBuilder::new().delete(GROUP_ADDRESS), "is deleted", true),
    ] {
        compare_with_and_without_cluster_data(&plan, |comparison| {
            assert!(single_transition(comparison).title.ends_with(title), "{}", single_transition(comparison).title);
            assert_eq!(single_transition(comparison).is_routine, is_routine);
        });
    }
    let [before, after] = renamed_group_plan().prior_and_planned_states();
    assert!(single_transition(&try_compare(&[&before], &[&after], &[]).expect("two states")).is_routine);
    let larger = try_compare(&[EKSCTL_CONFIG], &[&EKSCTL_CONFIG.replace("m6i.large", "m6i.xlarge")], &[])
        .expect("two eksctl files");
    let groups =
        single_transition(&larger).load(TransitionVariant::Safer, &[]).expect("a model").plan.cluster.node_groups;
    assert_eq!(
        groups.iter().map(|it| (it.name.as_str(), it.desired)).collect::<Vec<_>>(),
        [("general", 6), ("general-new", 0)]
    );
}

#[test]
fn new_launch_template_version_is_a_rolling_update_even_if_only_tags_change() {
    let unknown = json!({ "actions": ["update"], "after_unknown": { "launch_template": [{ "version": true }] } });
    let plan = PlanBuilder::new().with_change_fields(GROUP_ADDRESS, unknown);
    for plan in [
        plan.clone().set_attribute(TEMPLATE_ADDRESS, "/image_id", json!("ami-2")),
        PlanBuilder::new().set_attribute(GROUP_ADDRESS, "/release_version", json!("2")),
    ] {
        let comparison = compare_plan(&plan, &[]);
        assert!(
            single_transition(&comparison).is_routine
                && single_transition(&comparison)
                    .sets(TransitionVariant::Planned)
                    .concat()
                    .contains("node_group.update")
        );
    }
    let tagged = compare_plan(
        &plan.set_attribute(TEMPLATE_ADDRESS, "/tag_specifications", json!([{ "tags": { "a": "b" } }])),
        &[],
    );
    assert_eq!((tagged.transitions().len(), unsimulated_subjects(&tagged)), (1, Vec::new()));
}

#[test]
fn endpoint_access_change_starts_from_the_old_mode() {
    let plan = PlanBuilder::new().set_attribute(CLUSTER_ADDRESS, "/vpc_config/0/endpoint_private_access", json!(true));
    compare_with_and_without_cluster_data(
        &plan.set_attribute(CLUSTER_ADDRESS, "/vpc_config/0/endpoint_public_access", json!(false)),
        |comparison| {
            let model = single_transition(comparison).load(TransitionVariant::Planned, &[]).expect("a model");
            assert!(model.cluster.network.access.public && model.steps.len() == 1);
            assert_eq!(single_transition(comparison).title, "the API endpoint becomes private only");
            assert!(
                !single_transition(comparison)
                    .sets(TransitionVariant::Planned)
                    .concat()
                    .contains("api.availability.ci"),
                "no client is declared"
            );
        },
    );
    let restricted = PlanBuilder::new().set_attribute(
        CLUSTER_ADDRESS,
        "/vpc_config/0/public_access_cidrs",
        json!(["198.51.100.0/24"]),
    );
    assert_eq!(unsimulated_subjects(&compare_plan(&restricted, &[])), ["public_access_cidrs"]);
}

#[test]
fn cluster_replacement_causes_total_outage_and_nat_replacement_zonal_outage() {
    let renamed = PlanBuilder::new().set_attribute(CLUSTER_ADDRESS, "/name", json!("next")).set_attribute(
        GROUP_ADDRESS,
        "/cluster_name",
        json!("next"),
    );
    compare_with_and_without_cluster_data(
        &renamed.replace(CLUSTER_ADDRESS, ["delete", "create"]).replace(GROUP_ADDRESS, ["delete", "create"]),
        |comparison| {
            assert!(
                single_transition(comparison).is_total_outage
                    && single_transition(comparison).load(TransitionVariant::Planned, &[]).is_ok()
            );
        },
    );
    let nat = "module.vpc.aws_nat_gateway.this[1]";
    let comparison = compare_plan(&PlanBuilder::new().replace(nat, ["delete", "create"]), &[]);
    assert!(
        single_transition(&comparison)
            .sets(TransitionVariant::Planned)
            .concat()
            .contains(r#""nat.loss", zone = "eu-west-1b""#)
    );
}
