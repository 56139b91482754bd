//! Moves to Fargate every workload that can run there, or the one that `run_on_fargate` names.

use super::draft::{Draft, NODE_GROUPS, is_node_autoscaler, list};
use super::nodes::{forget_groups_of_autoscalers, is_all_arm, name_besides, retire, take_autoscalers};
use super::support::{NeedList, describe_migrations, migrate_volumes, obstacle_of_cluster, obstacle_of_workload};
use crate::resolve::scenario::fargate::zones_with_private_subnet;
use crate::tables::fields::unknown_name_message;
use crate::tables::table_builder::Table;
use crate::tables::tree::{Line, Node};
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::PlannedWorkload;
use sim_eks::platform::{Need, Platform};
use sim_eks::spec::Spec;
use std::sync::Arc;

/// The scenario key that moves one workload, and keeps the nodes.
pub(super) const WORKLOAD_KEY: &str = "run_on_fargate";
/// The label by which the new profile selects pods, if some must stay on nodes.
const MOVED_LABEL: &str = "runs-on-fargate";

/// Returns the features that keep the workloads from running on Fargate, such as `GPUs (ml/trainer)`. The list is empty
/// if all workloads can run there.
pub fn fargate_obstacles(model: &Model) -> Vec<String> {
    let of_cluster = obstacle_of_cluster(Platform::Fargate, model).map(|need| need.describe());
    let daemon_sets = custom_daemon_sets(model).map(|names| format!("{} ({names})", Need::DaemonSets.describe()));
    of_cluster.into_iter().chain(daemon_sets).chain(obstacles_of_workloads(model)).collect()
}

fn custom_daemon_sets(model: &Model) -> Option<String> {
    let built_in = crate::known::catalogue::daemon_sets();
    let custom = model.cluster.daemon_sets.iter().filter(|set| built_in.iter().all(|known| known.name != set.name));
    Some(Vec::from_iter(custom.map(|set| &set.name))).filter(|names| !names.is_empty()).map(|names| list(&names))
}

fn obstacles_of_workloads(model: &Model) -> Vec<String> {
    let (is_all_arm, mut obstacles) = (is_all_arm(model), NeedList::default());
    if is_all_arm {
        obstacles.add(Need::Arm.describe(), Some("all nodes".to_owned()));
    }
    for index in workloads_on_nodes(model) {
        if let Some(need) =
            obstacle_of_workload(Platform::Fargate, model, index).filter(|it| !is_all_arm || *it != Need::Arm)
        {
            obstacles.add(need.describe(), Some(model.workload_full_name(index)));
        }
    }
    obstacles.texts()
}

fn workloads_on_nodes(model: &Model) -> impl Iterator<Item = usize> {
    (0..model.deployments.len()).filter(|it| {
        !is_node_autoscaler(model, *it) && model.cluster.fargate_profile_of(&model.deployments[*it]).is_none()
    })
}

pub(super) fn migrate(draft: &mut Draft<'_>) -> Result<Option<String>, String> {
    let before = Arc::clone(&draft.before);
    if let Some(need) = obstacle_of_cluster(Platform::Fargate, &before) {
        return Err(format!("Fargate does not support {}", need.describe()));
    }
    let (moving, staying): (Vec<usize>, Vec<usize>) =
        workloads_on_nodes(&before).partition(|it| obstacle_of_workload(Platform::Fargate, &before, *it).is_none());
    let (obstacles, has_profiles) =
        (obstacles_of_workloads(&before).join(", "), !before.cluster.fargate_profiles.is_empty());
    if moving.is_empty() && has_profiles && (!staying.is_empty() || before.cluster.node_groups.is_empty()) {
        return Ok(None);
    }
    let moves_application = moving.iter().any(|it| crate::known::audience::is_application(&before, *it));
    if is_all_arm(&before) || !moves_application && !staying.is_empty() && !has_profiles {
        return Err(format!("Fargate does not support {obstacles}"));
    }
    draft.detach_pods_from_nodes();
    migrate_volumes(draft, Platform::Fargate, &moving);
    if staying.is_empty() {
        draft.table(&["cluster"]).remove("fargate_profiles");
        add_profile(draft, "all", vec![selector(draft.line, "*", [])])?;
    } else {
        let selectors = label_and_select(draft, &moving);
        add_profile(draft, &format!("moved-{}", before.cluster.fargate_profiles.len() + 1), selectors)?;
    }
    let mut text = format!("Fargate runs {}", if staying.is_empty() { "all pods" } else { "the pods that it can" });
    text += if use_ip_targets(draft) { ", as IP targets" } else { "" };
    if let Some(names) = custom_daemon_sets(&before) {
        text += &format!(", without their DaemonSets ({names})");
        // No run shows what is lost with them.
        let doubt = format!("Fargate does not support DaemonSets ({names}). Replace them, for example with sidecars");
        let note = Diagnostic::new(DiagnosticKind::UnsimulatedHarm, "", "daemon_sets", doubt);
        draft.cluster.notes.push(note.about("daemon-sets"));
    }
    for (need, _) in Platform::Fargate.shortfalls(Need::of_cluster(Spec::of(&before))) {
        let doubt = format!("Fargate does not support {}, so its pods lose what that provides", need.describe());
        let note = Diagnostic::new(DiagnosticKind::UnsimulatedHarm, "", "network.plugin", doubt);
        draft.cluster.notes.push(note.about("network-plugin"));
    }
    text += &describe_migrations(Platform::Fargate, &before, &moving);
    draft.cluster.tables.remove("capacity_buffers");
    if staying.is_empty() {
        take_autoscalers(draft);
        draft.edit_list(NODE_GROUPS, Vec::clear);
        draft.cluster.tables.remove("node_pools");
        return Ok(Some(text));
    }
    let autoscalers = (0..before.deployments.len()).filter(|it| is_node_autoscaler(&before, *it));
    let names = Vec::from_iter(staying.into_iter().chain(autoscalers).map(|it| before.workload_full_name(it)));
    // A NodePool has only the nodes that its pods need.
    retire(draft, |group| group.pool.is_none(), &names);
    forget_groups_of_autoscalers(draft);
    Ok(Some(format!("{text}. Nodes stay for {obstacles}")))
}

/// Adds a profile for the workload `name`, unless one selects it already.
pub(super) fn move_workload(draft: &mut Draft<'_>, name: &str) -> Result<(), String> {
    let before = Arc::clone(&draft.before);
    let is_named = |it: &PlannedWorkload| it.name == name || format!("{}/{}", it.namespace, it.name) == name;
    let Some(index) = before.deployments.iter().position(is_named) else {
        return Err(unknown_name_message(name, before.deployments.iter().map(|it| it.name.as_str())));
    };
    let workload = &before.deployments[index];
    if before.cluster.fargate_profile_of(workload).is_some() {
        return Ok(());
    }
    let own = selector(draft.line, &workload.namespace, &workload.control.labels);
    let (kind, text) = if add_profile(draft, "assumed", vec![own]).is_ok() {
        let mut text = format!("no Fargate profile selects {name}, so this run assumes one");
        // Fargate nodes lack the labels of EC2 nodes.
        if !workload.node_selector.is_empty() {
            match draft.workload(index) {
                Some(table) => table.remove("node_selector"),
                None => draft.table(&["cluster", "coredns"]).remove("node_selector"),
            }
            text += " and drops the nodeSelector";
        }
        (DiagnosticKind::Assumption, text)
    } else {
        let text = format!("{name} runs on nodes, because the VPC has no private subnet for a Fargate profile");
        (DiagnosticKind::RefusedOperation, text)
    };
    draft.cluster.notes.push(Diagnostic::new(kind, "", WORKLOAD_KEY, text));
    Ok(())
}

fn selector<'l>(line: Line, namespace: &str, labels: impl IntoIterator<Item = (&'l String, &'l String)>) -> Table {
    let mut table = Table::new(line);
    table.set_text("namespace", line, namespace);
    for (key, value) in labels {
        table.set_in_subtable("labels", key, line, value);
    }
    table
}

/// Gives the workloads a label of their own, and returns the selectors that match them.
fn label_and_select(draft: &mut Draft<'_>, workloads: &[usize]) -> Vec<Table> {
    let (before, line) = (Arc::clone(&draft.before), draft.line);
    let mut selectors = vec![selector(line, "*", [])];
    selectors[0].set_in_subtable("labels", MOVED_LABEL, line, "true");
    for &index in workloads {
        let planned = &before.deployments[index];
        let mut own = selector(line, &planned.namespace, &planned.control.labels);
        if let Some(table) = draft.workload(index) {
            own.set_in_subtable("labels", MOVED_LABEL, line, "true");
            own.get("labels").into_iter().for_each(|labels| table.set("labels", labels.clone()));
        } else if own.has("labels") {
            selectors.push(own);
        }
    }
    selectors
}

/// Adds a profile in every zone that has a private subnet. Fails if none has.
fn add_profile(draft: &mut Draft<'_>, name: &str, selectors: Vec<Table>) -> Result<(), String> {
    let (before, line) = (Arc::clone(&draft.before), draft.line);
    let zones = zones_with_private_subnet(&before.cluster).into_iter().map(|it| &before.cluster.zones[it.index()]);
    let zones = Vec::from_iter(zones.filter(|it| it.in_cluster).map(|it| it.name.clone()));
    if zones.is_empty() {
        return Err("Fargate needs private subnets, and the VPC has none".to_owned());
    }
    draft.edit_list(&["cluster", "fargate_profiles"], |all| {
        let taken = Vec::from_iter(all.iter().filter_map(|it| it.text("name").map(str::to_owned)));
        let mut profile = Table::new(line);
        profile.set_text("name", line, name_besides(&taken, name)).set_table_list("selectors", line, selectors);
        profile.set_text_list("zones", line, zones);
        all.push(profile.into());
    });
    Ok(())
}

/// Gives every load balancer IP targets, the only kind that Fargate has. Returns whether any had others.
fn use_ip_targets(draft: &mut Draft<'_>) -> bool {
    let mut is_changed = false;
    draft.edit_each(&["load_balancers"], |balancer| {
        let kind = match balancer.text("type") {
            Some("nlb-in-tree" | "classic") => "nlb",
            Some("classic-http") => "alb",
            _ if balancer.text("target_type") != Some("instance") => return,
            Some("nlb") => "nlb",
            _ => "alb",
        };
        balancer.set_node("type", Node::Text(kind.to_owned()));
        balancer.set_node("target_type", Node::Text("ip".to_owned()));
        balancer.remove("external_traffic_policy");
        is_changed = true;
    });
    is_changed
}
