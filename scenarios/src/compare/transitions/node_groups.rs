//! Transitions for node groups that are deleted or replaced.
//!
//! The simulation starts with the old node groups at their current size, and the new node groups at size 0.
//!
//! To delete a managed node group, EKS scales the group to 0 and drains all nodes at once. After 5 minutes, EKS
//! terminates the nodes even if pods remain. The nodes of a deleted Auto Scaling group are not drained. Source: the EKS
//! user guide, "Delete a managed node group from your cluster".

use super::{Context, FIRST_STEP_AT_S, Steps, Transition, quote_string};
use crate::compare::edits::{self, PathSegment};
use crate::compare::grouping::EditTopic;
use crate::compare::scenario_trees::{EKSCTL_KEY, key_segment};
use crate::compare::sides::{AFTER, BEFORE};
use crate::read::terraform::Action;
use crate::tables::tree::{Item, Node};
use sim_eks::plan::{Cluster, NodeGroup};
use sim_kernel::CompactSort;

/// The assumed time that the deletion of a node group takes, in seconds.
const DELETION_DURATION_S: u32 = 330;
/// The assumed time from the start of a node group's creation until its instances launch, in seconds.
const LAUNCH_DELAY_S: u32 = 30;
/// The assumed time that Terraform waits for the creation of a node group, in seconds.
const CREATION_WAIT_S: u32 = 180;

/// The deletion, creation or replacement of one node group.
struct NodeGroupChange<'a> {
    old: Option<&'a NodeGroup>,
    new: Option<&'a NodeGroup>,
    action: Action,
    is_from_terraform_plan: bool,
    address: Option<&'a str>,
}

/// The order in which the old groups go and the new ones come.
#[derive(Clone, Copy, PartialEq)]
enum Order {
    AsPlanned,
    CreateFirst,
    /// Like `CreateFirst`, but the old nodes are drained one at a time instead of being deleted.
    CreateAndDrain,
}

pub(super) fn find_group<'c>(cluster: &'c Cluster, name: Option<&str>) -> Option<&'c NodeGroup> {
    cluster.node_groups.iter().find(|group| Some(group.name.as_str()) == name && group.pool.is_none())
}

fn node_group_changes<'a>(context: &'a Context<'_>) -> Vec<NodeGroupChange<'a>> {
    let (before, after) = (&context.model_before.cluster, &context.model_after.cluster);
    if context.sides.is_terraform_comparison() {
        let group_change = |change: &'a crate::read::terraform::ResourceChange| {
            let [old, new] = [(BEFORE, before), (AFTER, after)].map(|(side, cluster)| {
                find_group(cluster, context.sides.declared_object_name(side, "nodegroup", &change.address))
            });
            NodeGroupChange {
                old,
                new,
                action: change.action,
                is_from_terraform_plan: change.has_known_order,
                address: Some(&change.address),
            }
        };
        let all = context.resources.iter().filter(|change| change.is_simulated && change.action != Action::Update);
        return all.map(group_change).filter(|group_change| group_change.old.or(group_change.new).is_some()).collect();
    }
    let group_change =
        |old, new, action| NodeGroupChange { old, new, action, is_from_terraform_plan: false, address: None };
    let is_eksctl = context.trees.before.get(EKSCTL_KEY).is_some();
    let has_observed_nodes = context.trees.before.get("observed_nodes").is_some();
    let removed = before.node_groups.iter().filter(|old| old.pool.is_none()).filter_map(|old| {
        match find_group(after, Some(&old.name)) {
            None => Some(group_change(Some(old), None, Action::Delete)),
            // eksctl cannot change the instance types or zones of a group, and two groups cannot have the same name. So
            // the old group must be deleted first.
            Some(new) if is_eksctl && has_other_nodes(old, new) => {
                Some(group_change(Some(old), Some(new), Action::Replace))
            }
            // The instance types of observed nodes can differ by chance.
            Some(new) if !has_observed_nodes && has_other_nodes(old, new) => {
                Some(group_change(Some(old), Some(new), Action::CreateBeforeDestroy))
            }
            Some(_) => None,
        }
    });
    let created =
        after.node_groups.iter().filter(|new| new.pool.is_none() && find_group(before, Some(&new.name)).is_none());
    removed.chain(created.map(|new| group_change(None, Some(new), Action::Create))).collect()
}

/// Returns whether the groups differ in a setting that only new nodes can have.
fn has_other_nodes(old: &NodeGroup, new: &NodeGroup) -> bool {
    let instances = |group: &NodeGroup| -> Vec<_> {
        group.offerings.iter().map(|it| (it.instance_type.clone(), it.spot, it.allocatable)).collect()
    };
    let has_other_pod_limit = new.max_pods_given && old.offerings[0].max_pods != new.offerings[0].max_pods;
    instances(old) != instances(new)
        || has_other_pod_limit
        || (&old.zones, old.ami, old.volume_gib) != (&new.zones, new.ami, new.volume_gib)
}

/// Returns the transition in which node groups are deleted and their replacements are created.
pub(super) fn replacement_transition(context: &Context<'_>) -> Option<Transition> {
    let mut group_changes = node_group_changes(context);
    group_changes.compact_sort_by_key(|change| (change.action != Action::Replace, change.action));
    let first = group_changes.iter().find(|change| change.old.is_some_and(|old| old.desired > 0))?;
    let has_new = group_changes.iter().any(|change| change.action == Action::Create);
    let name = &first.old?.name;
    let (title, advice) = title_and_advice(first, has_new);
    let is_affected =
        |name: &String| group_changes.iter().flat_map(|it| [it.old, it.new]).flatten().any(|it| it.name == *name);
    let (causes, others) =
        context.partition_changes(|topic| matches!(topic, EditTopic::NodeSource(name) if is_affected(name)));
    let mut tree = context.trees.tree_with_edits(others);
    let names: Vec<Option<String>> =
        group_changes.iter().map(|change| add_empty_group(context, &mut tree, change.new?)).collect();
    let address_cause = first.address.map(|address| format!("{address} is replaced"));
    let cause = causes.first().map(|cause| (*cause).to_owned()).or(address_cause)?;
    let assumption = format!(
        "a node group is assumed to take {DELETION_DURATION_S}s to delete, and to launch its nodes {LAUNCH_DELAY_S}s after \
         its creation starts{}",
        if first.is_from_terraform_plan { "" } else { ". No plan states the order" }
    );
    let is_order_free = has_new && !first.is_from_terraform_plan && first.action != Action::Replace;
    Some(Transition {
        is_routine: advice.is_none() || !first.is_from_terraform_plan,
        safer_steps: advice.map(|_| replacement_steps(&group_changes, &names, Order::CreateFirst)),
        gradual_steps: Some(replacement_steps(&group_changes, &names, Order::CreateAndDrain)),
        evicts_pods: true,
        advice: advice.map(str::to_owned),
        assumption: Some(assumption),
        resource_addresses: group_changes.iter().filter_map(|change| change.address.map(str::to_owned)).collect(),
        planned_steps: replacement_steps(
            &group_changes,
            &names,
            if is_order_free { Order::CreateFirst } else { Order::AsPlanned },
        ),
        ..Transition::new(
            "node-groups",
            format!("node group {name} {title}"),
            cause,
            context.trees.tree_to_imported(tree),
        )
    })
}

/// Returns the title for a node group's deletion or replacement. Also returns advice if there is a safer procedure.
fn title_and_advice(change: &NodeGroupChange<'_>, has_new: bool) -> (&'static str, Option<&'static str>) {
    match (change.action, change.is_from_terraform_plan) {
        (Action::Replace, true) => (
            "is deleted before its replacement exists",
            Some(
                "give it a name prefix instead of a name, and set create_before_destroy = true in its lifecycle block",
            ),
        ),
        (Action::Replace, false) => (
            "must be deleted before its replacement can have its name",
            Some("give the new group another name, and delete the old one when the new nodes are ready"),
        ),
        (Action::Delete, true) if has_new => (
            "is deleted while its replacement is still being created",
            Some("create the new group in one change, and delete the old one in the next"),
        ),
        (Action::Delete, _) if !has_new => ("is deleted", None),
        _ => ("is deleted after its replacement is created", None),
    }
}

/// Returns the scenario steps that delete the old node groups and scale the new ones up. `names` holds the name that
/// each new group has in the simulation.
fn replacement_steps(group_changes: &[NodeGroupChange<'_>], names: &[Option<String>], order: Order) -> Steps {
    let scale = |name: &str, [min, desired, max]: [u32; 3], at_s: u32| {
        let sizes = format!("min = {min}, desired = {desired}, max = {max}");
        (at_s, format!(r#"kind = "node_group.scale", node_group = {}, {sizes}, at = "{at_s}s""#, quote_string(name)))
    };
    let remove = |old: &NodeGroup, at_s: u32| {
        let kind = match order {
            Order::CreateAndDrain => format!(r#""node.drain", nodes = {}"#, old.max.max(1)),
            _ => r#""node_group.delete""#.to_owned(),
        };
        (at_s, format!(r#"kind = {kind}, node_group = {}, at = "{at_s}s""#, quote_string(&old.name)))
    };
    let mut changes = Vec::new();
    for (change, name) in group_changes.iter().zip(names) {
        let (deletion_s, creation_s) = match change.action {
            _ if order != Order::AsPlanned => (CREATION_WAIT_S, 0),
            Action::CreateBeforeDestroy => (CREATION_WAIT_S, 0),
            Action::Replace => (0, DELETION_DURATION_S),
            _ => (0, 0),
        };
        changes.extend(change.old.map(|old| remove(old, FIRST_STEP_AT_S + deletion_s)));
        let new = change.new.zip(name.as_ref());
        changes.extend(new.map(|(new, name)| {
            scale(name, [new.min, new.desired, new.max], FIRST_STEP_AT_S + creation_s + LAUNCH_DELAY_S)
        }));
    }
    changes.compact_sort();
    Steps::of_changes(changes.into_iter().map(|(_, keys)| keys))
}

/// Adds a node group that the change creates to `tree`, at size 0. Returns the group's name in `tree`, which gets the
/// suffix `-new` if the original name is taken.
fn add_empty_group(context: &Context<'_>, tree: &mut Item, group: &NodeGroup) -> Option<String> {
    let lists = [["cluster", "node_groups"], [EKSCTL_KEY, "managedNodeGroups"], [EKSCTL_KEY, "nodeGroups"]];
    let path = |list: [&str; 2], name: &str| {
        [key_segment(list[0]), key_segment(list[1]), PathSegment::ListItem(name.to_owned())]
    };
    let find = |list| Some((list, edits::get_at_path(&context.trees.after, &path(list, &group.name))?.clone()));
    let (list, mut table) = lists.into_iter().find_map(find)?;
    let is_free = |name: &String| lists.iter().all(|list| edits::get_at_path(tree, &path(*list, name)).is_none());
    let name = std::iter::successors(Some(group.name.clone()), |name| Some(format!("{name}-new"))).find(is_free)?;
    // eksctl requires a `maxSize` of at least 1.
    let sizes = match list[0] {
        EKSCTL_KEY => [("minSize", 0), ("desiredCapacity", 0), ("maxSize", 1)],
        _ => [("min", 0), ("desired", 0), ("max", 0)],
    };
    let line = table.line;
    let values = sizes.into_iter().map(|(field, size)| (field, Node::Integer(size.to_string())));
    for (field, node) in values.chain([("name", Node::Text(name.clone()))]) {
        edits::set_at_path(&mut table, &[key_segment(field)], &[Item { line, node }]);
    }
    edits::set_at_path(tree, &path(list, &name), &[table]);
    for list in ["subnets", "security_groups"] {
        attach_group_to_network(context, tree, list, [&group.name, &name]);
    }
    Some(name)
}

/// Attaches a new node group to the subnets or security groups that it uses after the change. `list` is `subnets` or
/// `security_groups`. `declared_name` is the node group's name in the input, and `simulated_name` is its name in the simulation.
fn attach_group_to_network(
    context: &Context<'_>,
    tree: &mut Item,
    list: &str,
    [declared_name, simulated_name]: [&String; 2],
) {
    let tables = edits::get_at_path(&context.trees.after, &[key_segment("network"), key_segment(list)])
        .map_or(&[][..], Item::items);
    let lists_group = |table: &&Item| {
        table.list("node_groups").unwrap_or_default().iter().any(|it| it.node == Node::Text(declared_name.clone()))
    };
    for table in tables.iter().filter(lists_group) {
        let path = [
            key_segment("network"),
            key_segment(list),
            PathSegment::ListItem(edits::list_item_id(table).unwrap_or_default()),
            key_segment("node_groups"),
        ];
        let mut users = edits::get_at_path(tree, &path).map_or(&[][..], Item::items).to_vec();
        users.push(Item { line: table.line, node: Node::Text(simulated_name.clone()) });
        edits::set_at_path(tree, &path, &[Item { line: table.line, node: Node::List(users) }]);
    }
}
