//! The subnets of load balancers and the load balancers of target groups, as `aws elbv2 describe-*` reports them.
//!
//! A TargetGroupBinding names its target group by ARN, so one that a plan has yet to create has no known zones.

use super::inventory::{Inventory, InventoryEntry};
use super::output::TranslationOutput;
use super::resource_references::{LISTENER_TYPES, target_groups_of};
use serde_json::{Value, json};
use sim_kernel::SortedSet;

pub(super) fn translate(inventory: &Inventory, output: &mut TranslationOutput<'_>) {
    for balancer in inventory.entries_of_types("aws_lb aws_alb") {
        let zones: Vec<Value> = subnet_ids(balancer).into_iter().map(|id| json!({ "SubnetId": id })).collect();
        if !zones.is_empty() {
            let item = json!({ "LoadBalancerArn": balancer.id(), "AvailabilityZones": zones });
            output.add_aws_list_item(balancer, "LoadBalancers", item);
        }
    }
    let mut seen = SortedSet::new();
    for listener_or_rule in inventory.entries_of_types(LISTENER_TYPES) {
        let parent = listener_or_rule.text("listener_arn").and_then(|arn| inventory.find_by_id(LISTENER_TYPES, arn));
        let Some(balancer) = parent.unwrap_or(listener_or_rule).text("load_balancer_arn") else { continue };
        for arn in target_groups_of(listener_or_rule).into_iter().filter(|arn| seen.insert(*arn)) {
            let item = json!({ "TargetGroupArn": arn, "LoadBalancerArns": [balancer] });
            output.add_aws_list_item(listener_or_rule, "TargetGroups", item);
        }
    }
}

/// Returns the ID of each subnet, which is null if it is unknown until apply.
///
/// The provider computes `subnets` and `subnet_mapping` from each other, and a plan may keep the old value of the one
/// that the configuration does not set. The shorter list is used, so that the removal of a subnet always shows.
fn subnet_ids(balancer: &InventoryEntry) -> Vec<&Value> {
    let listed: Vec<&Value> = balancer.items("subnets").iter().collect();
    let mapped = balancer.items("subnet_mapping").iter().map(|mapping| &mapping["subnet_id"]).collect();
    [listed, mapped].into_iter().filter(|ids| !ids.is_empty()).min_by_key(Vec::len).unwrap_or_default()
}
