//! Moves to Fargate every workload that can run there, or the one that `run_on_fargate` names.
//!
//! Source: awsdocs/amazon-eks-user-guide, latest/ug/nodes/fargate.adoc, "AWS Fargate considerations".

use super::draft::{Draft, NODE_GROUPS, is_node_autoscaler, list};
use super::nodes::{forget_groups_of_autoscalers, is_all_arm, name_besides, retire, take_autoscalers};
use crate::resolve::scenario::fargate::zones_with_private_subnet;
use crate::tables::fields::unknown_name_message;
use crate::tables::table_builder::Table;
use crate::tables::tree::{Line, Node};
use sim_eks::Model;
use sim_eks::internal::{Diagnostic, DiagnosticKind, fargate_size};
use sim_eks::objects::HOSTNAME_LABEL;
use sim_eks::plan::PlannedWorkload;
use sim_eks::spec::Spec;
use std::sync::Arc;

/// The scenario key that moves one workload, and keeps the nodes.
pub(super) const WORKLOAD_KEY: &str = "run_on_fargate";
/// The label by which the new profile selects pods, if some must stay on nodes.
const MOVED_LABEL: &str = "runs-on-fargate";
const ARM_ARCHITECTURE: &str = "arm64";
/// The service mesh sidecars that redirect a pod's traffic with iptables. That needs the `NET_ADMIN` capability, which
/// Fargate does not grant.
const MESH_PROXIES: [&str; 2] = ["istio-proxy", "linkerd-proxy"];
/// The labels of Fargate nodes that node selectors commonly test.
const FARGATE_NODE_LABELS: [(&str, &str); 4] = [
    ("kubernetes.io/os", "linux"),
    ("kubernetes.io/arch", "amd64"),
    ("beta.kubernetes.io/os", "linux"),
    ("beta.kubernetes.io/arch", "amd64"),
];

/// Returns the features that keep the workloads from running on Fargate, such as `GPUs (ml/trainer)`. The list is empty
/// if all workloads can run there.
pub fn fargate_obstacles(model: &Model) -> Vec<String> {
    let daemon_sets = custom_daemon_sets(model).map(|names| format!("DaemonSets ({names})"));
    daemon_sets.into_iter().chain(obstacles_of_workloads(model)).collect()
}

fn custom_daemon_sets(model: &Model) -> Option<String> {
    let built_in = crate::known::catalogue::daemon_sets();
    let custom = model.cluster.daemon_sets.iter().filter(|set| built_in.iter().all(|known| known.name != set.name));
    Some(Vec::from_iter(custom.map(|set| &set.name))).filter(|names| !names.is_empty()).map(|names| list(&names))
}

fn obstacles_of_workloads(model: &Model) -> Vec<String> {
    let is_all_arm = is_all_arm(model);
    let mut by_obstacle = Vec::from_iter(is_all_arm.then(|| (ARM_ARCHITECTURE, vec!["all nodes".to_owned()])));
    for index in workloads_on_nodes(model) {
        let Some(obstacle) =
            first_unsupported_feature(model, index).filter(|it| !is_all_arm || *it != ARM_ARCHITECTURE)
        else {
            continue;
        };
        match by_obstacle.iter_mut().find(|(known, _)| *known == obstacle) {
            Some((_, names)) => names.push(model.workload_full_name(index)),
            None => by_obstacle.push((obstacle, vec![model.workload_full_name(index)])),
        }
    }
    by_obstacle.into_iter().map(|(obstacle, names)| format!("{obstacle} ({})", list(&names))).collect()
}

fn workloads_on_nodes(model: &Model) -> impl Iterator<Item = usize> {
    (0..model.deployments.len()).filter(|it| {
        !is_node_autoscaler(model, *it) && model.cluster.fargate_profile_of(&model.deployments[*it]).is_none()
    })
}

pub(super) fn migrate(draft: &mut Draft<'_>) -> Result<Option<String>, String> {
    let before = Arc::clone(&draft.before);
    let (moving, staying): (Vec<usize>, Vec<usize>) =
        workloads_on_nodes(&before).partition(|it| first_unsupported_feature(&before, *it).is_none());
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

fn first_unsupported_feature(model: &Model, index: usize) -> Option<&'static str> {
    let workload = &model.deployments[index];
    let spec = Spec::of(model).workload(index);
    let has_proxy = model.containers_of(index).iter().any(|container| MESH_PROXIES.contains(&&*container.name));
    let label = |key: &str| FARGATE_NODE_LABELS.iter().find(|(known, _)| *known == key).map(|(_, value)| *value);
    let obstacles = [
        ("EBS volumes", spec.has_zonal_volume()),
        ("services of DaemonSets", crate::resolve::growth::serves_daemon_set(model, index)),
        (
            "affinity to other pods' nodes",
            spec.pod_affinity_terms()
                .any(|it| !it.is_anti() && it.weight().is_none() && it.topology_key() == HOSTNAME_LABEL),
        ),
        ("GPUs", workload.control.placing.gpus > 0),
        ("pods above 16 vCPUs or 120 GB", fargate_size(workload.requests, &model.parameters.cost).is_none()),
        ("host ports", !spec.host_ports().is_empty()),
        ("the host network", spec.uses_host_network()),
        ("privileged containers", spec.is_privileged()),
        ("service mesh sidecars", has_proxy),
        (ARM_ARCHITECTURE, workload.node_selector.values().any(|value| value == ARM_ARCHITECTURE)),
        ("node selectors", !spec.matches_node(label)),
    ];
    obstacles.into_iter().find(|(_, applies)| *applies).map(|(obstacle, _)| obstacle)
}
