//! Transitions for the nodes of Karpenter, EKS Auto Mode and Fargate.
//!
//! Karpenter replaces a node that no longer matches its NodePool or node class, and deletes the nodes of a deleted
//! NodePool. Source: karpenter.sh, "Disruption".

use super::{Context, FIRST_STEP_AT_S, Steps, Transition, list, quote_string};
use crate::compare::grouping::{EditTopic, topics_of_edit};
use crate::compare::sides::{AFTER, BEFORE, ComparisonInputs, is_equivalent};
use crate::read::terraform::text_in;
use crate::text::yaml::Node;
use sim_eks::plan::{NodeGroup, Offering};
use sim_kernel::SortedSet;

/// The keys of a NodePool whose change makes all its nodes drift.
const DRIFTING_KEYS: [&str; 10] = [
    "labels",
    "taints",
    "startup_taints",
    "max_pods",
    "volume_gib",
    "custom_ami",
    "latest_ami",
    "private",
    "expire_after",
    "termination_grace_period",
];
/// The age of the nodes when the run starts, in seconds. It exceeds the run, so that their replacements do not expire.
const FLEET_AGE_S: u32 = 3600;

/// The names of the node classes and NodePools that change in ways that the scenario tables do not show.
pub(super) struct ChangedObjects<'s> {
    classes: SortedSet<&'s str>,
    pools: SortedSet<&'s str>,
}

impl<'s> ChangedObjects<'s> {
    pub fn of(sides: &'s ComparisonInputs<'_>) -> Self {
        let changed = |kind: &str, path: &[&str]| -> SortedSet<&'s str> {
            let values = |side| {
                let is_wanted = |object: &&Node| text_in(object, &["kind"]).is_some_and(|it| it.ends_with(kind));
                let value = |object: &'s Node| path.iter().try_fold(object, |node, key| node.peek(key));
                sides.compared_objects(side).filter(is_wanted).filter_map(move |it| Some((name_of(it)?, value(it))))
            };
            let differs = |old: Option<&Node>, new: Option<&Node>| {
                old.zip(new).map_or(old.or(new).is_some(), |(old, new)| !is_equivalent(old, new))
            };
            let is_changed =
                |(name, new): &(&str, Option<&Node>)| values(BEFORE).any(|(it, old)| it == *name && differs(old, *new));
            values(AFTER).filter(is_changed).map(|(name, _)| name).collect()
        };
        let mut pools = changed("NodePool", &["spec", "template", "metadata"]);
        pools.extend(changed("NodePool", &["spec", "template", "spec", "nodeClassRef", "name"]));
        ChangedObjects { classes: changed("NodeClass", &["spec"]), pools }
    }

    pub fn is_empty(&self) -> bool {
        self.classes.is_empty() && self.pools.is_empty()
    }
}

fn name_of(object: &Node) -> Option<&str> {
    text_in(object, &["metadata", "name"])
}

/// Returns whether a node of the old NodePool may not meet the requirements of the new one.
fn narrows_requirements(old: &NodeGroup, new: &NodeGroup) -> bool {
    fn key(offering: &Offering) -> (&str, bool) {
        (&offering.instance_type, offering.spot)
    }
    let allowed: SortedSet<(&str, bool)> = new.offerings.iter().map(key).collect();
    old.offerings.iter().any(|offering| !allowed.contains(&key(offering)))
}

impl Context<'_> {
    /// Returns the reason for which the nodes of a NodePool drift, if they do.
    fn drift_cause(&self, [old, new]: [&NodeGroup; 2], changed: &ChangedObjects<'_>) -> Option<String> {
        let name = old.name.as_str();
        let has_drifting_edit = self.comparison.edits().any(
            |edit| matches!(edit.path_segments()[..], ["node_pools", pool, key, ..] if pool == name && DRIFTING_KEYS.contains(&key)),
        );
        let objects = self.sides.compared_objects(AFTER).chain(self.sides.shared.objects.iter().map(|(_, it)| it));
        let class = objects
            .filter(|object| text_in(object, &["kind"]) == Some("NodePool") && name_of(object) == Some(name))
            .find_map(|pool| text_in(pool, &["spec", "template", "spec", "nodeClassRef", "name"]));
        let is_narrower = narrows_requirements(old, new) || self.removed_zones([old, new]).next().is_some();
        match class.filter(|class| changed.classes.contains(class)) {
            Some(class) => Some(format!("node class {class} is changed")),
            None if has_drifting_edit || changed.pools.contains(&name) || is_narrower => {
                Some(format!("NodePool {name} is changed"))
            }
            None => {
                let is_upgraded = self.model_before.cluster.version != self.model_after.cluster.version;
                is_upgraded.then(|| "the Kubernetes version is changed".to_owned())
            }
        }
    }
}

/// Returns the transition in which drifted nodes are replaced, within the disruption budgets of their NodePools.
pub(super) fn drift_transition(context: &Context<'_>) -> Option<Transition> {
    let changed = ChangedObjects::of(context.sides);
    let pools = context.kept_groups().filter(|[old, _]| old.pool.is_some());
    let (names, causes): (Vec<&str>, Vec<String>) =
        pools.filter_map(|pool| Some((pool[0].name.as_str(), context.drift_cause(pool, &changed)?))).unzip();
    let cause = causes.into_iter().next()?;
    let step = |name: &&str| {
        format!(r#"kind = "node_pool.new_ami", node_pool = {}, at = "{FIRST_STEP_AT_S}s""#, quote_string(name))
    };
    let (title, steps) =
        (format!("the nodes of {} drift and are replaced", list(&names)), Steps::of_changes(names.iter().map(step)));
    Some(Transition {
        assumption: Some("all nodes of a changed NodePool are assumed to drift".to_owned()),
        ..Transition::of_nodes("drift", title, cause, context.final_cluster(), steps)
    })
}

/// Returns the transition in which the nodes of deleted NodePools are drained.
pub(super) fn deletion_transition(context: &Context<'_>) -> Option<Transition> {
    let is_kept = |pool: &NodeGroup| context.kept_groups().any(|[old, _]| old.name == pool.name);
    let deleted = context.model_before.cluster.node_groups.iter().filter(|it| it.pool.is_some() && !is_kept(it));
    let names: Vec<&str> = deleted.map(|pool| pool.name.as_str()).collect();
    let cause = format!("NodePool {} is deleted", names.first()?);
    // Expiry does what the deletion does: it deletes all NodeClaims at once, whatever the NodePool's budgets allow.
    let expiry = |name: &&str| format!("node_pools.{name:?}.expire_after={}s", FLEET_AGE_S + FIRST_STEP_AT_S);
    let ages = [format!("karpenter.fleet_age={FLEET_AGE_S}s"), "karpenter.fleet_spread=0s".to_owned()];
    let steps = Steps { settings: names.iter().map(expiry).chain(ages).collect(), ..Steps::default() };
    let title = format!("the nodes of {} are drained", list(&names));
    Some(Transition {
        assumption: Some("the pods of a deleted NodePool are assumed to get new nodes like their old ones".to_owned()),
        ..Transition::of_nodes("node-pools", title, cause, context.initial_cluster(), steps)
    })
}

/// Returns the transition in which Fargate profiles are deleted, which a change requires too. EKS then deletes all their
/// pods. Source: the EKS user guide, "Delete a Fargate profile".
pub(super) fn fargate_transition(context: &Context<'_>) -> Option<Transition> {
    let model = &context.model_before;
    let topics: SortedSet<EditTopic> = context.comparison.edits().flat_map(topics_of_edit).collect();
    let is_deleted = |name: &String| {
        let mut deleted = context.resources.iter().filter(|it| it.type_name == "aws_eks_fargate_profile");
        topics.contains(&EditTopic::NodeSource(name.clone()))
            || deleted.any(|it| {
                it.action.is_replacement() && it.old_id.as_ref().is_some_and(|id| id.ends_with(&format!(":{name}")))
            })
    };
    let (mut names, mut faults) = (SortedSet::new(), Vec::new());
    for (index, workload) in
        model.deployments.iter().enumerate().filter(|(_, it)| it.replicas > 0 && it.control.job.is_none())
    {
        let profile = model.cluster.fargate_profile_of(workload).map(|at| &model.cluster.fargate_profiles[at].name);
        if let Some(name) = profile.filter(|name| is_deleted(name)) {
            names.insert(name.as_str());
            let workload = quote_string(&model.workload_full_name(index));
            faults.push(format!(r#"kind = "pod.kill", deployment = {workload}, at = "{FIRST_STEP_AT_S}s""#));
        }
    }
    let names = Vec::from_iter(names);
    let cause = format!("Fargate profile {} is deleted or replaced", names.first()?);
    let (title, steps) =
        (format!("the pods of Fargate profile {} are deleted", list(&names)), Steps { faults, ..Steps::default() });
    Some(Transition {
        evicts_pods: false,
        assumption: Some("the deleted pods are assumed to find a Fargate profile at once".to_owned()),
        ..Transition::of_nodes("fargate", title, cause, context.initial_cluster(), steps)
    })
}
