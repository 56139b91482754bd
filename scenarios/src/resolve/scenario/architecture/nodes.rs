//! Moves pods between node groups and NodePools, and onto Spot Instances.
//!
//! Each old group gets a successor with its labels, taints, zones and network. A workload that fits no successor, such as one
//! that selects a node group by name, keeps its nodes.

use super::draft::{
    Draft, NODE_GROUPS, NODE_POOLS, fitting_groups, is_node_autoscaler, list, list_of, set_texts, texts,
};
use super::support::{describe_migrations, migrate_volumes, obstacle_of_cluster};
use crate::resolve::scenario::network::BUILT_IN_SECURITY_GROUPS;
use crate::resolve::scenario::node_pools::declared_name;
use crate::resolve::scenario::stand_in;
use crate::tables::table_builder::Table;
use crate::tables::tree::{Item, Node};
use sim_eks::Model;
use sim_eks::plan::{AutoscalerKind, NodeGroup};
use sim_eks::platform::Platform;
use sim_eks::preflight::Capacity;
use sim_eks::quantity::counted;
use sim_kernel::SortedSet;
use std::sync::Arc;

const CAPACITY_TYPE: &str = "karpenter.sh/capacity-type";
/// The domains of the labels that EKS, eksctl or Karpenter set. A successor does not inherit them.
const MANAGED_LABEL_DOMAINS: [&str; 5] =
    ["eks.amazonaws.com/", "eksctl.io/", "karpenter.sh/", "karpenter.k8s.aws/", "k8s.io/"];
/// How far the Cluster Autoscaler may grow a new node group, as a multiple of its first size. The value is an assumption.
const NEW_GROUP_GROWTH_MAX: u64 = 10;

fn autoscaler_kind(model: &Model) -> Option<&'static str> {
    model.autoscaler.as_ref().map(|it| match (&it.kind, it.deployment) {
        (AutoscalerKind::Karpenter, None) => "auto-mode",
        (AutoscalerKind::Karpenter, Some(_)) => "karpenter",
        _ => "cluster-autoscaler",
    })
}

/// `kind` is `karpenter` or `auto-mode`.
pub(super) fn to_node_pools(draft: &mut Draft<'_>, kind: &str) -> Result<Option<String>, String> {
    let (before, line) = (Arc::clone(&draft.before), draft.line);
    if autoscaler_kind(&before) == Some(kind) && has_general_pool(&before) {
        return Ok(None);
    }
    let platform = if kind == "karpenter" { Platform::Karpenter } else { Platform::AutoMode };
    if let Some(need) = obstacle_of_cluster(platform, &before) {
        return Err(format!("{} does not support {}", platform.name(), need.describe()));
    }
    leave_fargate(draft);
    let of_groups = take_autoscalers(draft);
    draft.table(&["autoscaler"]).set_node("kind", Node::Text(kind.to_owned()));
    let mut pools: Vec<(Table, Vec<&NodeGroup>)> = Vec::new();
    for group in &before.cluster.node_groups {
        // The lifetimes of the one provider can be invalid for the other.
        let adapt = |table: &mut Item| {
            for key in ["expire_after", "termination_grace_period", "custom_ami", "latest_ami"] {
                table.remove(key);
            }
        };
        if group.pool.is_some() && (draft.edit_group(group, adapt) || !group.taints.is_empty()) {
            continue;
        }
        let pool = pool_like(draft, Some(group));
        let can_join = |(other, members): &&mut (Table, Vec<&NodeGroup>)| {
            other.has_same_content(&pool) && members.iter().all(|it| has_same_network(draft, it, group))
        };
        match pools.iter_mut().find(can_join) {
            Some((_, groups)) => groups.push(group),
            None => pools.push((pool, vec![group])),
        }
    }
    if before.cluster.node_groups.iter().all(|group| !group.taints.is_empty()) {
        pools.push((pool_like(draft, None), Vec::new()));
    }
    for (pool, groups) in pools {
        add_successor(draft, NODE_POOLS, pool, &groups);
    }
    let staying = workloads_that_stay(draft, |group| group.pool.is_some())?;
    if retire(draft, |group| group.pool.is_none(), &staying)
        && let Some(table) = of_groups
    {
        draft.cluster.tables.set("second_autoscaler", table);
        forget_groups_of_autoscalers(draft);
    }
    let moving = (0..before.deployments.len()).filter(|it| !staying.contains(&before.workload_full_name(*it)));
    let moving = Vec::from_iter(moving);
    migrate_volumes(draft, platform, &moving);
    let mut text = format!("{} replaces {}", platform.name(), describe_compute(&before));
    if kind == "karpenter" {
        // As in Karpenter's guide "Getting Started": its two replicas cannot run on its own nodes.
        let (first, mut system) = (before.cluster.node_groups.first(), Table::new(line));
        let name = unused_name(draft, "system");
        system.set_text("name", line, &name).set_integer("desired", line, 2).set_flag(
            "private",
            line,
            is_private(&before, first),
        );
        // Without the taint, applications would run there instead of on Karpenter's nodes.
        system.set_text_list("taints", line, ["CriticalAddonsOnly=true:NoSchedule".to_owned()]);
        system.set_text("instance_type", line, if is_all_arm(&before) { "m6g.large" } else { "m5.large" });
        draft.edit_list(NODE_GROUPS, |all| all.push(system.into()));
        first.into_iter().for_each(|group| inherit_network(draft, group, "node_groups", &name));
        text += ", and runs on a small node group";
    }
    text += &describe_migrations(platform, &before, &moving);
    Ok(Some(text + &describe_mixed_groups(&before) + &describe_staying(&staying)))
}

/// Returns whether one successor can inherit the network of both groups, and give neither more or less than it had.
fn has_same_network(draft: &Draft<'_>, one: &NodeGroup, other: &NodeGroup) -> bool {
    let network = &draft.before.cluster.network;
    let tables = draft.cluster.tables.get("network").and_then(|it| it.list("security_groups")).unwrap_or_default();
    // The group that eksctl creates for a single node group goes with it.
    let is_inherited = |index: &usize| {
        let name = network.security_groups[*index].name.as_str();
        tables.iter().any(|it| *index < BUILT_IN_SECURITY_GROUPS.len() || it.text("name") == Some(name))
    };
    let [of_one, of_other] =
        [one, other].map(|group| SortedSet::from_iter(group.security_groups.iter().copied().filter(is_inherited)));
    let conflicts =
        |subnet: &usize| !other.subnets.contains(subnet) && other.zones.contains(&network.subnets[*subnet].zone);
    of_one == of_other && !one.subnets.iter().any(conflicts)
}

pub(super) fn to_node_groups(draft: &mut Draft<'_>) -> Result<Option<String>, String> {
    let before = Arc::clone(&draft.before);
    let (groups, fits) = (&before.cluster.node_groups, fitting_groups(&before));
    if groups.iter().all(|group| group.pool.is_none()) && before.cluster.fargate_profiles.is_empty() {
        return Ok(None);
    }
    leave_fargate(draft);
    let mut uses_spot = false;
    // The workloads of each NodePool, and last those of Fargate.
    let mut workloads: Vec<Vec<Item>> = vec![Vec::new(); groups.len() + 1];
    for index in 0..before.deployments.len() {
        let home = match fits.get(&before.workload_full_name(index)) {
            Some(fitting) => fitting.iter().copied().find(|it| groups[*it].pool.is_some()),
            None => Some(groups.len()),
        };
        home.into_iter().for_each(|it| workloads[it].extend(draft.workload(index).cloned()));
    }
    for (index, tables) in workloads.into_iter().enumerate().filter(|(_, it)| !it.is_empty()) {
        uses_spot |= groups.get(index).is_some_and(has_spot);
        let group = group_like(draft, groups.get(index), tables);
        add_successor(draft, NODE_GROUPS, group, groups.get(index).as_slice());
    }
    let staying = workloads_that_stay(draft, |group| group.pool.is_none())?;
    let key = if retire(draft, |group| group.pool.is_some(), &staying) { "second_autoscaler" } else { "autoscaler" };
    if key == "autoscaler" {
        draft.cluster.tables.remove("capacity_buffers");
        take_autoscalers(draft).into_iter().for_each(|table| draft.cluster.tables.set(key, table));
    }
    if draft.cluster.tables.get(key).is_none() {
        draft.table(&[key]).set_node("kind", Node::Text("cluster-autoscaler".to_owned()));
        draft.table(&[key]).set_node("replicas", Node::Integer("2".to_owned()));
    }
    forget_groups_of_autoscalers(draft);
    let moving = (0..before.deployments.len()).filter(|it| !staying.contains(&before.workload_full_name(*it)));
    let moving = Vec::from_iter(moving);
    migrate_volumes(draft, Platform::NodeGroup, &moving);
    Ok(Some(format!(
        "node groups with the Cluster Autoscaler replace {}{}{}{}",
        describe_compute(&before),
        if uses_spot { ", with Spot Instances of one type and no fallback" } else { "" },
        describe_migrations(Platform::NodeGroup, &before, &moving),
        describe_staying(&staying)
    )))
}

pub(super) fn to_spot(draft: &mut Draft<'_>) -> Result<Option<String>, String> {
    let before = Arc::clone(&draft.before);
    let (mut changed, mut staying) = (Vec::new(), Vec::new());
    draft.detach_pods_from_nodes();
    for group in before.cluster.node_groups.iter().filter(|it| !has_spot(it)) {
        let mut trial = draft.clone();
        if group.pool.is_some() {
            if !trial.edit_group(group, allow_spot) {
                if !group.taints.is_empty() {
                    continue;
                }
                let pool = pool_like(&trial, Some(group));
                add_successor(&mut trial, NODE_POOLS, pool, &[group]);
                trial.edit_list(NODE_POOLS, |all| all.last_mut().into_iter().for_each(allow_spot));
            }
        } else if autoscaler_kind(&before) == Some("karpenter") && has_general_pool(&before) {
            // Karpenter itself must outlast the interruptions that it handles.
            continue;
        } else {
            trial.edit_group(group, |table| {
                ["on_demand_base", "on_demand_percent"].iter().for_each(|key| table.remove(key));
                table.set_node("spot", Node::Flag(true));
            });
        }
        match trial.unplaceable_workloads()? {
            names if names.is_empty() => {
                *draft = trial;
                changed.push(&group.name);
            }
            names => staying.extend(names),
        }
    }
    match (&changed[..], &staying[..]) {
        ([], _) if before.cluster.node_groups.iter().any(has_spot) => Ok(None),
        ([], []) => Err("EKS has no Fargate Spot, and the cluster has no nodes".to_owned()),
        ([], _) => Err(format!("the node selectors of {} exclude Spot Instances", list(&staying))),
        _ => Ok(Some(format!(
            "the nodes of {} become Spot Instances, whose loss spot-reclaim-wave tests{}",
            list(&changed),
            describe_staying(&staying)
        ))),
    }
}

/// A group with a share of On-Demand nodes counts as On-Demand.
fn has_spot(group: &NodeGroup) -> bool {
    group.offerings.iter().any(|it| it.spot) && group.mix.is_none()
}

/// A NodePool has no shares of capacity types, so a mixed group's successor takes the type of most of its nodes.
fn is_mostly_spot(group: &NodeGroup) -> bool {
    let nodes = if group.desired > 0 { group.desired } else { group.max };
    group.mix.map_or(has_spot(group), |mix| mix.on_demand_of(nodes) < nodes.div_ceil(2))
}

fn describe_mixed_groups(model: &Model) -> String {
    let mut text = String::new();
    for (is_spot, kind) in [(true, "Spot with On-Demand as a fallback"), (false, "only On-Demand")] {
        let mixed = model.cluster.node_groups.iter().filter(|it| it.mix.is_some() && is_mostly_spot(it) == is_spot);
        let names = Vec::from_iter(mixed.map(|it| &it.name));
        if !names.is_empty() {
            text += &format!(
                ". A NodePool keeps no share of Spot Instances, so the nodes of {} become {kind}",
                list(&names)
            );
        }
    }
    text
}

fn has_general_pool(model: &Model) -> bool {
    model.cluster.node_groups.iter().any(|it| it.pool.is_some() && it.taints.is_empty())
}

fn allow_spot(pool: &mut Item) {
    let others = texts(pool, "requirements").into_iter().filter(|it| !it.starts_with(CAPACITY_TYPE));
    set_texts(pool, "requirements", others.chain([format!("{CAPACITY_TYPE} in spot,on-demand")]).collect());
}

fn describe_compute(model: &Model) -> String {
    match autoscaler_kind(model) {
        Some("karpenter") => "Karpenter".to_owned(),
        Some("auto-mode") => "EKS Auto Mode".to_owned(),
        _ if model.cluster.node_groups.is_empty() => "Fargate".to_owned(),
        _ if !model.cluster.fargate_profiles.is_empty() => "today's mix of nodes and Fargate".to_owned(),
        _ => counted(model.cluster.node_groups.len(), "node group"),
    }
}

fn describe_staying(names: &[String]) -> String {
    if names.is_empty() { String::new() } else { format!(". Old nodes stay for the selectors of {}", list(names)) }
}

pub(super) fn is_all_arm(model: &Model) -> bool {
    let groups = &model.cluster.node_groups;
    !groups.is_empty() && groups.iter().flat_map(|group| &group.offerings).all(|it| it.arm)
}

/// `None` stands for Fargate, here and below.
fn is_private(model: &Model, group: Option<&NodeGroup>) -> bool {
    group.is_none_or(|group| group.subnets.iter().all(|it| !model.cluster.network.subnets[*it].public))
}

fn leave_fargate(draft: &mut Draft<'_>) {
    draft.detach_pods_from_nodes();
    draft.table(&["cluster"]).remove("fargate_profiles");
    draft.cluster.notes.retain(|note| note.field != super::fargate::WORKLOAD_KEY);
}

/// Removes the node autoscalers with their webhooks. Returns the table of the Cluster Autoscaler, if there was one.
pub(super) fn take_autoscalers(draft: &mut Draft<'_>) -> Option<Item> {
    let (before, mut found) = (Arc::clone(&draft.before), None);
    (draft.cluster.options.karpenter, draft.cluster.options.auto_mode) = (false, false);
    for key in ["autoscaler", "second_autoscaler"] {
        found =
            found.or(draft.cluster.tables.get(key).filter(|it| it.text("kind") == Some("cluster-autoscaler")).cloned());
        draft.cluster.tables.remove(key);
    }
    for webhook in before.webhooks.iter().filter(|it| it.deployment.is_some_and(|it| is_node_autoscaler(&before, it))) {
        draft.edit_list(&["webhooks"], |all| all.retain(|it| it.text("name") != Some(&webhook.name)));
    }
    found
}

/// Removes the settings that name single node groups, so that the Cluster Autoscaler scales those that now exist.
pub(super) fn forget_groups_of_autoscalers(draft: &mut Draft<'_>) {
    for key in ["autoscaler", "second_autoscaler"] {
        if let Some(table) = draft.cluster.tables.get_mut(key) {
            ["priorities", "nodes"].iter().for_each(|key| table.remove(key));
        }
    }
}

/// Returns the keys that a node group and a NodePool have in common.
fn nodes_like(draft: &Draft<'_>, old: Option<&NodeGroup>) -> Table {
    let (line, mut table) = (draft.line, Table::new(draft.line));
    table.set_flag("private", line, is_private(&draft.before, old));
    let Some(old) = old else { return table };
    for (key, value) in old.labels.iter().filter(|(key, _)| !MANAGED_LABEL_DOMAINS.iter().any(|it| key.contains(it))) {
        table.set_in_subtable("labels", key, line, value);
    }
    table.set_text_list("taints", line, old.taints.iter().map(ToString::to_string));
    if let Some(size) = old.volume_gib {
        table.set_integer("volume_gib", line, size);
    }
    table
}

/// The requirements are those of Karpenter's example NodePool. Nodes with GPUs keep their types.
fn pool_like(draft: &Draft<'_>, old: Option<&NodeGroup>) -> Table {
    let offerings = old.map_or(&[][..], |it| &it.offerings);
    let spot = if old.is_some_and(is_mostly_spot) { "spot," } else { "" };
    let mut requirements = vec![format!("{CAPACITY_TYPE} in {spot}on-demand")];
    if offerings.iter().any(|it| it.gpus > 0) {
        let types = Vec::from_iter(offerings.iter().map(|it| it.instance_type.as_str()));
        requirements.push(format!("node.kubernetes.io/instance-type in {}", types.join(",")));
    } else {
        let arch = if offerings.first().is_some_and(|it| it.arm) { "arm64" } else { "amd64" };
        requirements.push(format!("kubernetes.io/arch in {arch}"));
        requirements
            .extend(["category in c,m,r", "generation gt 2"].map(|it| format!("karpenter.k8s.aws/instance-{it}")));
    }
    let mut table = nodes_like(draft, old);
    // The weight puts it ahead of the built-in NodePools of EKS Auto Mode.
    table.set_text_list("requirements", draft.line, requirements).set_integer("weight", draft.line, 1);
    table
}

/// Returns a node group for the tables of some workloads.
fn group_like(draft: &Draft<'_>, old: Option<&NodeGroup>, workloads: Vec<Item>) -> Table {
    let (line, offerings) = (draft.line, old.map_or(&[][..], |it| &it.offerings));
    let (general, nodes) =
        stand_in::half_full_nodes(workloads.iter(), draft.cluster.tables.list("daemon_sets").unwrap_or_default());
    let instance_type = match offerings.first() {
        Some(first) if offerings.iter().all(|it| it.gpus > 0) => first.instance_type.clone(),
        Some(_) if offerings.iter().all(|it| it.arm) => general.replace("5.", "6g.").replace("24x", "16x"),
        _ => general.to_owned(),
    };
    let (mut table, nodes) = (nodes_like(draft, old), nodes.max(2));
    table.set_text("instance_type", line, instance_type).set_flag("spot", line, offerings.iter().any(|it| it.spot));
    table.set_integer("desired", line, nodes).set_integer("min", line, nodes).set_integer(
        "max",
        line,
        nodes * NEW_GROUP_GROWTH_MAX,
    );
    table
}

/// Adds a node group or NodePool in the zones and the network of the `old` ones.
fn add_successor(draft: &mut Draft<'_>, path: &[&str], mut table: Table, old: &[&NodeGroup]) {
    let suffix = if path == NODE_POOLS { "pool" } else { "nodes" };
    let name = unused_name(draft, &format!("{}-{suffix}", old.first().map_or("general", |it| declared_name(it))));
    table.set_text("name", draft.line, &name);
    let zones = draft.before.cluster.zones.iter().enumerate();
    let zones = zones.filter(|(index, _)| old.iter().flat_map(|it| &it.zones).any(|zone| zone.index() == *index));
    let mut table = Item::from(table);
    set_texts(&mut table, "zones", zones.map(|(_, zone)| zone.name.clone()).collect());
    draft.edit_list(path, |all| all.push(table));
    let before = Arc::clone(&draft.before);
    for group in old.iter().copied().chain(before.cluster.node_groups.first().filter(|_| old.is_empty())) {
        inherit_network(draft, group, path[path.len() - 1], &name);
    }
}

/// Lists `name` under `key` in the subnets and security groups of `old`.
pub(super) fn inherit_network(draft: &mut Draft<'_>, old: &NodeGroup, key: &str, name: &str) {
    let add = |table: &mut Item, old_key: &str, key: &str| {
        if texts(table, old_key).iter().any(|it| it == declared_name(old)) {
            set_texts(table, key, [texts(table, key), vec![name.to_owned()]].concat());
        }
    };
    draft.edit_each(&["network", "subnets"], |it| {
        add(it, if old.pool.is_some() { "node_pools" } else { "node_groups" }, key)
    });
    let (before, line) = (Arc::clone(&draft.before), draft.line);
    draft.edit_list(&["network", "security_groups"], |tables| {
        for &index in &old.security_groups {
            let group = before.cluster.network.security_groups[index].name.as_str();
            // A group that is listed anywhere loses the built-in ones that do not list it.
            if index < BUILT_IN_SECURITY_GROUPS.len()
                && !tables.is_empty()
                && tables.iter().all(|it| it.text("name") != Some(group))
            {
                let mut table = Table::new(line);
                table.set_text("name", line, group);
                tables.push(table.into());
            }
            if let Some(table) = tables.iter_mut().find(|it| it.text("name") == Some(group)) {
                set_texts(table, key, [texts(table, key), vec![name.to_owned()]].concat());
            }
        }
    });
    add(draft.table(&["network"]), "assumed_members", "assumed_members");
}

pub(super) fn unused_name(draft: &mut Draft<'_>, wanted: &str) -> String {
    let mut taken = Vec::from_iter(draft.before.cluster.node_groups.iter().map(|it| it.name.clone()));
    for path in [NODE_GROUPS, NODE_POOLS] {
        draft.edit_each(path, |table| taken.extend(table.text("name").map(str::to_owned)));
    }
    name_besides(&taken, wanted)
}

/// Returns `wanted`, with a number if it is taken.
pub(super) fn name_besides(taken: &[String], wanted: &str) -> String {
    let numbered = (2..=taken.len() + 1).map(|number| format!("{wanted}-{number}"));
    [wanted.to_owned()]
        .into_iter()
        .chain(numbered)
        .find(|name| !taken.contains(name))
        .expect("there are more names than taken ones")
}

/// Returns the workloads that fit some group, but no new one.
fn workloads_that_stay(draft: &Draft<'_>, is_new: fn(&NodeGroup) -> bool) -> Result<Vec<String>, String> {
    let model = draft.model()?;
    let fits = fitting_groups(&model);
    let names = (0..model.deployments.len())
        .filter(|it| !is_node_autoscaler(&model, *it))
        .map(|it| model.workload_full_name(it));
    let stays = |name: &String| {
        fits.get(name).is_some_and(|it| !it.is_empty() && !it.iter().any(|it| is_new(&model.cluster.node_groups[*it])))
    };
    Ok(names.filter(stays).collect())
}

/// Removes the old groups on which no `staying` workload can run, and shrinks the others by the share of the requests that
/// leaves them. Returns whether any remains.
pub(super) fn retire(draft: &mut Draft<'_>, is_old: fn(&NodeGroup) -> bool, staying: &[String]) -> bool {
    let before = Arc::clone(&draft.before);
    let (capacity, mut remains) = (Capacity::of(&before), false);
    for (index, group) in before.cluster.node_groups.iter().enumerate().filter(|(_, it)| is_old(it)) {
        let (mut all, mut kept, mut least) = ([0; 4], [0; 4], None);
        for (workload, pods) in capacity
            .pods
            .iter()
            .enumerate()
            .filter(|(_, it)| it.fits.iter().any(|it| capacity.nodes[*it].group == index))
        {
            let stays = staying.contains(&before.workload_full_name(workload));
            for (resource, need) in pods.needs.iter().enumerate() {
                let amount = need.unsigned_abs().saturating_mul(pods.replicas.into());
                all[resource] = amount.saturating_add(all[resource]);
                kept[resource] = (amount * u64::from(stays)).saturating_add(kept[resource]);
            }
            if stays {
                least = least.max(Some(if pods.is_alone { pods.replicas } else { 0 }));
            }
        }
        let Some(least) = least else {
            draft.edit_list(list_of(group), |tables| tables.retain(|it| it.text("name") != Some(declared_name(group))));
            continue;
        };
        remains = true;
        let share = kept.iter().zip(all).map(|(kept, all)| *kept as f64 / all.max(1) as f64).fold(0.0, f64::max);
        let nodes = ((f64::from(group.desired) * share).ceil() as u32).max(least).max(group.zones.len() as u32);
        if group.pool.is_none() && nodes < group.desired {
            draft.edit_group(group, |table| {
                table.set_node("desired", Node::Integer(nodes.to_string()));
                table.set_node("min", Node::Integer(nodes.min(group.min).to_string()));
            });
        }
    }
    remains
}
