//! Transitions in which a node group stays, but loses or replaces its nodes.

use super::node_groups::find_group;
use super::{Context, FIRST_STEP_AT_S, Steps, Transition, list, quote_string};
use crate::compare::edits;
use crate::compare::scenario_trees::EKSCTL_KEY;
use crate::compare::sides::BEFORE;
use crate::read::terraform::{Action, NodeReplacement, ResourceChange};
use sim_eks::plan::NodeGroup;

/// The assumed time between two batches of an instance refresh, in seconds. It is the default health check grace period
/// of Terraform's `aws_autoscaling_group`, which is also the default warm-up of a refresh.
const REFRESH_INTERVAL_S: u32 = 300;
/// The number of batches of an instance refresh that fit into the run.
const REFRESH_BATCHES_MAX: u32 = 4;

impl<'a> Context<'a> {
    /// Returns the Terraform resources that are updated in place, each with its node group if that has nodes.
    fn updated_groups(&self) -> impl Iterator<Item = (&'a ResourceChange, &NodeGroup)> {
        self.resources.iter().filter(|change| change.action == Action::Update).filter_map(|change| {
            let name = self.sides.declared_object_name(BEFORE, "nodegroup", &change.address);
            Some((change, find_group(&self.model_before.cluster, name).filter(|group| group.desired > 0)?))
        })
    }

    /// Returns the managed node groups that get a new version or launch template in files other than Terraform's.
    fn groups_with_new_version(&self) -> Vec<&str> {
        let group_of = |edit: &edits::Edit| match edit.path_segments()[..] {
            ["cluster", "node_groups", name, "version"]
            | [EKSCTL_KEY, "managedNodeGroups", name, "releaseVersion" | "launchTemplate" | "ami", ..] => {
                find_group(&self.model_before.cluster, Some(name))
            }
            _ => None,
        };
        let all = edits::diff_trees(&self.trees.before, &self.trees.after);
        let groups = all.iter().filter_map(group_of).filter(|group| group.managed && group.desired > 0);
        let mut names: Vec<&str> = groups.map(|group| group.name.as_str()).collect();
        names.dedup();
        names
    }
}

/// Returns the transition in which EKS replaces the nodes of managed node groups one by one.
pub(super) fn rolling_update_transition(context: &Context<'_>) -> Option<Transition> {
    let updated =
        context.updated_groups().filter(|(change, _)| change.node_replacement == NodeReplacement::RollingUpdate);
    let (resource_addresses, mut names): (Vec<String>, Vec<&str>) =
        updated.map(|(change, group)| (change.address.clone(), group.name.as_str())).unzip();
    if !context.sides.is_terraform_comparison() {
        names = context.groups_with_new_version();
    }
    let subject = resource_addresses.first().cloned().or(names.first().map(|name| format!("node group {name}")))?;
    let step = |name: &&str| {
        format!(r#"kind = "node_group.update", node_group = {}, at = "{FIRST_STEP_AT_S}s""#, quote_string(name))
    };
    let title = format!("the nodes of {} are replaced in a rolling update", list(&names));
    let (cause, steps) =
        (format!("{subject} gets a new version, AMI or launch template"), Steps::of_changes(names.iter().map(step)));
    Some(Transition {
        resource_addresses,
        ..Transition::of_nodes("node-update", title, cause, context.initial_cluster(), steps)
    })
}

/// Returns the transition in which node groups shrink. Auto Scaling chooses the nodes, whatever runs on them.
pub(super) fn scale_in_transition(context: &Context<'_>) -> Option<Transition> {
    let shrinks = |[old, new]: &[&NodeGroup; 2]| old.pool.is_none() && new.desired < old.desired;
    let groups: Vec<&NodeGroup> = context.kept_groups().filter(shrinks).map(|[_, new]| new).collect();
    let names: Vec<&str> = groups.iter().map(|group| group.name.as_str()).collect();
    let (cause, cluster) = context.without_changes_to(&names)?;
    let step = |NodeGroup { name, min, desired, max, .. }: &NodeGroup| {
        let (name, sizes) = (quote_string(name), format!("min = {min}, desired = {desired}, max = {max}"));
        format!(r#"kind = "node_group.scale", node_group = {name}, {sizes}, at = "{FIRST_STEP_AT_S}s""#)
    };
    let (title, steps) =
        (format!("nodes of {} are removed", list(&names)), Steps::of_changes(groups.into_iter().map(step)));
    Some(Transition { duration_minutes: 16, ..Transition::of_nodes("scale-in", title, cause, cluster, steps) })
}

/// Returns the transition in which Auto Scaling terminates self-managed nodes: in the batches of an instance refresh, or
/// because their zone is removed from the group. Source: the EC2 Auto Scaling user guide, "How an instance refresh
/// works" and "Remove an Availability Zone".
pub(super) fn instance_refresh_transition(context: &Context<'_>) -> Option<Transition> {
    let mut drains = Vec::new();
    let (mut faults, mut resource_addresses, mut names) = (Vec::new(), Vec::new(), Vec::new());
    for (change, group) in context.updated_groups().filter(|(_, group)| !group.managed) {
        let terminate = |nodes: String, batch: u32| {
            let (name, at_s) = (quote_string(&group.name), FIRST_STEP_AT_S + batch * REFRESH_INTERVAL_S);
            format!(r#"kind = "node.terminate", node_group = {name}, {nodes}, at = "{at_s}s""#)
        };
        let count = faults.len();
        if let NodeReplacement::InstanceRefresh { min_healthy_percent } = change.node_replacement {
            let nodes = (group.desired * (100 - min_healthy_percent) / 100).max(1);
            let batches = 0..group.desired.div_ceil(nodes).min(REFRESH_BATCHES_MAX);
            faults.extend(batches.map(|batch| terminate(format!("count = {nodes}"), batch)));
        }
        if let Some(new) = find_group(&context.model_after.cluster, Some(&group.name)) {
            let removed = context.removed_zones([group, new]);
            faults
                .extend(removed.map(|zone| terminate(format!(r#"zone = {}, share = "100%""#, quote_string(zone)), 0)));
        }
        if faults.len() > count {
            resource_addresses.push(change.address.clone());
            names.push(group.name.as_str());
            drains.extend(double_and_drain(group));
        }
    }
    let cause = format!("{} gets a new launch template or other subnets", resource_addresses.first()?);
    let (title, steps) =
        (format!("Auto Scaling replaces nodes of {}", list(&names)), Steps { faults, ..Steps::default() });
    Some(Transition {
        resource_addresses,
        gradual_steps: Some(Steps::of_changes(drains)),
        assumption: Some(
            "Auto Scaling is assumed to terminate nodes without a drain, because lifecycle hooks are not read"
                .to_owned(),
        ),
        ..Transition::of_nodes("instance-refresh", title, cause, context.initial_cluster(), steps)
    })
}

/// Returns the changes that add as many nodes as a group has, and then drain the old ones.
fn double_and_drain(group: &NodeGroup) -> [String; 2] {
    let (name, nodes) = (quote_string(&group.name), group.desired);
    let (size, drain_at_s) = (2 * nodes, FIRST_STEP_AT_S + REFRESH_INTERVAL_S);
    let sizes = format!("min = {size}, desired = {size}, max = {size}");
    [
        format!(r#"kind = "node_group.scale", node_group = {name}, {sizes}, at = "{FIRST_STEP_AT_S}s""#),
        format!(r#"kind = "node.drain", node_group = {name}, nodes = {nodes}, at = "{drain_at_s}s""#),
    ]
}
