//! What a pod, or the template of a workload, says of its pods.

use super::super::table::Table;
use super::owners::controller;
use super::part::Part;
use super::placing::{Neighbour, neighbours, placing};
use super::remarks::Remarks;
use super::resources::{Requests, show_bytes};
use super::selectors::Labels;
use super::serving::{Links, serving};
use super::start::start;
use super::storage::Claim;
use crate::scenario::quantity::show_cpu;
use crate::scenario::tree::Line;

/// The pods of a workload.
#[derive(Debug)]
pub(super) struct Pod {
    /// What a scenario says of them, but for what depends on other objects.
    pub table: Table,
    pub requests: Requests,
    pub labels: Labels,
    pub neighbours: Vec<Neighbour>,
    /// The volumes that they claim.
    pub claims: Vec<Claim>,
    /// The name of their PriorityClass, where their priority is not known yet.
    pub priority_class: Option<(String, Line)>,
    /// The image and the arguments of their first container.
    pub program: Program,
    pub links: Links,
    pub remarks: Remarks,
}

/// What runs in a container, as far as it tells an autoscaler of nodes from other programs.
#[derive(Debug, Default)]
pub(super) struct Program {
    pub image: String,
    pub expander: Option<String>,
}

/// Labels that controllers set, each pod its own.
const OF_CONTROLLERS: [&str; 11] = [
    "eks.amazonaws.com/fargate-profile",
    "topology.kubernetes.io/region",
    "topology.kubernetes.io/zone",
    "pod-template-hash",
    "rollouts-pod-template-hash",
    "controller-revision-hash",
    "pod-template-generation",
    "controller-uid",
    "job-name",
    "statefulset.kubernetes.io/pod-name",
    "apps.kubernetes.io/pod-index",
];

impl Pod {
    /// Reads a pod, or a template with `metadata` and `spec`.
    pub fn read(pod: Part<'_>, namespace: &str, mut remarks: Remarks) -> Pod {
        let spec = pod.get("spec").unwrap_or(pod);
        let mut labels = pod.texts("metadata.labels");
        labels.retain(|key, _| !OF_CONTROLLERS.contains(&key.as_str()) && !key.starts_with("batch.kubernetes.io/"));
        let mut table = Table::new(pod.line());
        let requests = Requests::of(spec, &mut remarks);
        set_requests(requests, spec, &mut table);
        let at = pod.at("metadata.labels").map_or(pod.line(), Part::line);
        table.text_map("labels", at, labels.clone());
        let is_daemon = controller(pod).is_some_and(|(kind, _)| kind == "DaemonSet");
        placing(spec, is_daemon, &labels, &mut table, &mut remarks);
        start(spec, pod.get("status"), &mut table, &mut remarks);
        if let Some(flag) = spec.get("hostNetwork").filter(|_| spec.is_set("hostNetwork")) {
            table.flag("host_network", flag.line(), true);
        }
        leave_out(pod, spec, &mut remarks);
        Pod {
            priority_class: priority(spec, &mut table),
            neighbours: neighbours(spec, namespace, &mut remarks),
            claims: claims(spec),
            program: program(spec),
            links: serving(spec, &mut table),
            requests,
            labels,
            table,
            remarks,
        }
    }
}

fn set_requests(requests: Requests, spec: Part<'_>, table: &mut Table) {
    let container = spec.items("containers").next();
    let asked = container.and_then(|container| container.get("resources"));
    let line = asked.or(container).unwrap_or(spec).line();
    table.text("cpu", line, show_cpu(requests.milli_cpu)).text("memory", line, show_bytes(requests.memory));
    // An init container may request more than the limits of the containers after it.
    if let Some(limit) = requests.memory_limit.filter(|limit| *limit > 0 && *limit >= requests.memory) {
        table.text("memory_limit", line, show_bytes(limit));
    }
    if let Some(limit) = requests.milli_cpu_limit.filter(|limit| *limit > 0 && *limit >= requests.milli_cpu) {
        table.text("cpu_limit", line, show_cpu(limit));
    }
    if requests.gpus > 0 {
        table.count("gpus", line, requests.gpus);
    }
}

/// Sets the priority where the pod has a number, as living pods have; else hands back the name of its class.
fn priority(spec: Part<'_>, table: &mut Table) -> Option<(String, Line)> {
    if let Some(policy) = spec.get("preemptionPolicy") {
        table.text("preemption_policy", policy.line(), policy.node.text().unwrap_or_default());
    }
    if let Some(priority) = spec.get("priority") {
        table.text("priority", priority.line(), priority_text(priority.node.text().unwrap_or_default()));
        return None;
    }
    let class = spec.get("priorityClassName")?;
    Some((class.node.text()?.to_owned(), class.line()))
}

/// A priority as a scenario has it: those above what users may have are named.
pub(super) fn priority_text(value: &str) -> &str {
    match value {
        "2000000000" => "system-cluster-critical",
        "2000001000" => "system-node-critical",
        _ => value,
    }
}

fn claims(spec: Part<'_>) -> Vec<Claim> {
    let claims = spec.items("volumes").filter_map(|volume| volume.at("persistentVolumeClaim.claimName"));
    claims.filter_map(|claim| Some(Claim::Named(claim.node.text()?.to_owned(), claim.line()))).collect()
}

fn program(spec: Part<'_>) -> Program {
    let Some(container) = spec.items("containers").next() else { return Program::default() };
    let words = || container.items("command").chain(container.items("args")).filter_map(|word| word.node.text());
    let expander = words().find_map(|word| word.trim_start_matches('-').strip_prefix("expander="));
    Program { image: container.text("image").unwrap_or_default().to_owned(), expander: expander.map(str::to_owned) }
}

/// What keeps pods off nodes, or on them, in a way that the model does not have.
fn leave_out(pod: Part<'_>, spec: Part<'_>, remarks: &mut Remarks) {
    let annotations = pod.at("metadata.annotations").into_iter().flat_map(Part::entries);
    for (key, value) in annotations {
        let keeps_node =
            [("karpenter.sh/do-not-disrupt", "true"), ("cluster-autoscaler.kubernetes.io/safe-to-evict", "false")];
        if keeps_node.contains(&(key, value.node.text().unwrap_or_default())) {
            remarks.leave_out(format!("Pod.metadata.annotations: {key}"), value.line());
        }
    }
    if let Some(claims) = spec.get("resourceClaims").filter(|claims| !claims.is_empty()) {
        remarks.leave_out("Pod.spec.resourceClaims", claims.line());
    }
    let mut ports = spec.items("containers").flat_map(|container| container.items("ports"));
    // In the host's network every port is one of the host.
    if let Some(port) = ports.find_map(|port| port.get("hostPort")).filter(|_| !spec.is_set("hostNetwork")) {
        remarks.leave_out("Pod.spec.containers.ports.hostPort", port.line());
    }
}
