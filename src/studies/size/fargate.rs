//! Checks whether all workloads could run on Fargate instead of nodes.
//!
//! Source: awsdocs/amazon-eks-user-guide, latest/ug/nodes/fargate.adoc, "AWS Fargate considerations".

use crate::studies::shared::settings::node_group_setting;
use sim_eks::Model;
use sim_eks::internal::fargate_size;
use sim_eks::internal::{ListStyle, short_list};
use sim_eks::spec::Spec;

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
pub(super) fn unsupported_features(model: &Model) -> Vec<String> {
    let built_in = scenarios::catalogue::daemon_sets();
    let custom = model.cluster.daemon_sets.iter().filter(|set| built_in.iter().all(|known| known.name != set.name));
    let daemon_sets: Vec<&str> = custom.map(|set| &*set.name).collect();
    let mut obstacles = Vec::new();
    if !daemon_sets.is_empty() {
        obstacles.push(format!("DaemonSets ({})", format_first_name_and_count(&daemon_sets)));
    }
    let groups = &model.cluster.node_groups;
    let is_all_arm = !groups.is_empty() && groups.iter().all(|group| group.offerings.iter().all(|it| it.arm));
    obstacles.extend(is_all_arm.then(|| format!("{ARM_ARCHITECTURE} (all nodes)")));
    let mut by_obstacle: Vec<(&str, Vec<String>)> = Vec::new();
    for index in (0..model.deployments.len()).filter(|index| !is_node_autoscaler(model, *index)) {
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
    obstacles.extend(
        by_obstacle
            .into_iter()
            .map(|(obstacle, names)| format!("{obstacle} ({})", format_first_name_and_count(&names))),
    );
    obstacles
}

/// Returns the `--set` arguments that move all pods to Fargate.
pub(super) fn migration_settings(model: &Model) -> Vec<String> {
    let mut sets = vec![r#"cluster.fargate_profiles=[{ name = "all", selectors = [{ namespace = "*" }] }]"#.to_owned()];
    for group in model.cluster.node_groups.iter().filter(|group| group.pool.is_none()) {
        sets.extend(["min", "desired"].map(|key| node_group_setting(group, key, "0")));
    }
    if model.autoscaler.is_some() {
        sets.extend(
            ["autoscaler", "second_autoscaler", "node_pools", "capacity_buffers"].map(|key| format!("{key}=null")),
        );
    }
    if !model.objects.nodes.is_empty() {
        sets.push("observed_nodes=null".to_owned());
    }
    sets
}

fn is_node_autoscaler(model: &Model, workload: usize) -> bool {
    let mut autoscalers = model.autoscaler.iter().chain(&model.objects.node_autoscaling.second);
    autoscalers.any(|autoscaler| autoscaler.deployment == Some(workload))
}

fn first_unsupported_feature(model: &Model, index: usize) -> Option<&'static str> {
    let workload = &model.deployments[index];
    let spec = Spec::of(model).workload(index);
    let has_proxy = model.containers_of(index).iter().any(|container| MESH_PROXIES.contains(&&*container.name));
    let label = |key: &str| FARGATE_NODE_LABELS.iter().find(|(known, _)| *known == key).map(|(_, value)| *value);
    let obstacles = [
        ("EBS volumes", spec.has_zonal_volume()),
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

fn format_first_name_and_count(names: &[impl AsRef<str>]) -> String {
    short_list(names, 1, ListStyle::AndAllowingOneExtra)
}
