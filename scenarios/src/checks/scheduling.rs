//! Lint rules for pods that the scheduler cannot place, or can place in one zone only.

use super::truncate_warnings;
use super::workloads::runs_on_ec2_nodes;
use crate::known::catalogue::{self, InstanceType, OnDemand};
use crate::resolve::scenario::SourcePositions;
use crate::text::quantity::{show_cpu, show_memory};
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::{PlannedWorkload, ZoneId};
use sim_eks::preflight::{Obstacle, Unschedulable};
use sim_eks::quantity::{Resources, counted};
use sim_eks::spec::Spec;
use sim_kernel::SortedSet;

/// Whether the cluster has nodes, or can provision them with Fargate or a NodePool.
pub(super) fn has_or_can_provision_nodes(model: &Model) -> bool {
    let cluster = &model.cluster;
    let has_pools = cluster.node_groups.iter().any(|group| group.pool.is_some());
    cluster.nodes() > 0 || !cluster.fargate_profiles.is_empty() || has_pools
}

/// The result of scheduling each workload's pod on an empty node of each node group.
pub(super) struct NodeGroupFit {
    /// For each workload, the node groups whose nodes can run its pods.
    pub fitting_groups: Vec<Vec<usize>>,
    /// The workloads whose pods fit on no node.
    unschedulable_workloads: Vec<Unschedulable>,
}

impl NodeGroupFit {
    pub fn of(model: &Model) -> NodeGroupFit {
        let groups = sim_eks::preflight::fitting_groups(model);
        let unschedulable =
            if groups.iter().any(Vec::is_empty) { sim_eks::preflight::fits_no_node(model) } else { Vec::new() };
        NodeGroupFit { fitting_groups: groups, unschedulable_workloads: unschedulable }
    }

    /// Returns the node groups whose nodes can run a workload's pods.
    pub fn groups_that_fit(&self, workload: usize) -> &[usize] {
        &self.fitting_groups[workload]
    }

    /// Warns about pods that do not fit even on an empty node. Checks both the workloads and the pods of a pod trace.
    pub fn unschedulable_warnings(&self, model: &Model, positions: &SourcePositions<'_>) -> Vec<Diagnostic> {
        let first_shape = model.pod_trace.as_ref().map_or(usize::MAX, |trace| trace.first_shape as usize);
        let (shapes, workloads): (Vec<&Unschedulable>, Vec<&Unschedulable>) =
            self.unschedulable_workloads.iter().partition(|found| found.workload >= first_shape);
        let has_pods = |found: &&Unschedulable| {
            let deployment = &model.deployments[found.workload];
            deployment.replicas > 0
                || deployment.control.job.is_some()
                || Spec::of(model).workload(found.workload).has_hpa()
        };
        let mut warnings = truncate_warnings(
            workloads
                .into_iter()
                .filter(has_pods)
                .map(|found| unschedulable_warning(found, model, positions))
                .collect(),
        );
        if let Some(first) = shapes.first() {
            let text = format!(
                "pods with {}, such as {}, do not fit any node group and stay Pending: {}",
                counted(shapes.len(), "shape"),
                model.deployments[first.workload].name,
                first.message.trim_end_matches('.'),
            );
            warnings.push(Diagnostic::new(DiagnosticKind::PendingPods, String::new(), "pods", text));
        }
        warnings
    }

    /// Warns about pods that are Pending at the start of the run and trigger no scale-up. Pods that fit no node group
    /// have their own warning and are skipped here.
    pub fn pending_at_start_warnings(&self, model: &Model, positions: &SourcePositions<'_>) -> Vec<Diagnostic> {
        let pending = sim_eks::preflight::unschedulable_at_start(model).into_iter();
        let others =
            pending.filter(|found| self.unschedulable_workloads.iter().all(|known| known.workload != found.workload));
        let note = |found: Unschedulable| {
            let (pods, message) = (counted(found.pods as usize, "pod"), found.message.trim_end_matches('.'));
            let place = positions.workload_key_position(model, found.workload, "replicas");
            Diagnostic::new(
                DiagnosticKind::PendingPods,
                place,
                model.workload_full_name(found.workload),
                format!("{pods} Pending at the start: {message}"),
            )
        };
        truncate_warnings(others.map(note).collect())
    }

    /// Warns about workloads with several replicas that can run in only one zone, although the cluster has nodes in
    /// several zones.
    pub fn single_zone_warnings(&self, model: &Model, positions: &SourcePositions<'_>) -> Vec<Diagnostic> {
        if zones_of(model, 0..model.cluster.node_groups.len()).len() < 2 {
            return Vec::new();
        }
        let mut warnings = Vec::new();
        for (index, deployment) in model.deployments.iter().enumerate() {
            let zones = zones_of(model, self.fitting_groups[index].iter().copied());
            let Some(zone) = zones.first().filter(|_| zones.len() == 1) else { continue };
            if deployment.replicas > 1 && runs_on_ec2_nodes(model, deployment) {
                let mut groups = self.fitting_groups[index].iter().map(|group| &model.cluster.node_groups[*group]);
                let remedy = match groups.any(|group| Spec::of(model).is_dynamic_node_pool(group)) {
                    true => "allow more zones in its NodePool, and add a ScheduleAnyway zone spread",
                    false => "add matching nodes in a second zone",
                };
                let text = format!(
                    "all {} pods run in {} because no node in another zone accepts them. If that zone fails, the workload is down; {remedy}",
                    deployment.replicas,
                    model.cluster.zones[zone.index()].name
                );
                let place = positions.workload_key_position(model, index, node_constraint_key(deployment));
                warnings.push(Diagnostic::new(
                    DiagnosticKind::SingleZone,
                    place,
                    model.workload_full_name(index),
                    text,
                ));
            }
        }
        truncate_warnings(warnings)
    }
}

/// Warns if every node group and NodePool is limited to the same zone.
pub(super) fn all_nodes_in_one_zone_warning(model: &Model, positions: &SourcePositions<'_>) -> Option<Diagnostic> {
    let zones = zones_of(model, 0..model.cluster.node_groups.len());
    let zone = zones.first().filter(|_| zones.len() == 1)?;
    let text = format!(
        "all nodes are in {}. If that zone fails, every workload on them is down until it recovers; add nodes in a second zone",
        model.cluster.zones[zone.index()].name
    );
    let place = positions.locate_node_group_key(0, &["zones"]).map(|(place, _)| place).unwrap_or_default();
    let is_used = model.deployments.iter().any(|deployment| runs_on_ec2_nodes(model, deployment));
    is_used.then(|| Diagnostic::new(DiagnosticKind::SingleZone, place, "node_groups", text))
}

/// Returns the zones in which the given node groups can have nodes.
fn zones_of(model: &Model, groups: impl Iterator<Item = usize>) -> SortedSet<ZoneId> {
    let groups = groups.map(|index| &model.cluster.node_groups[index]).filter(|group| group.max > 0);
    groups.flat_map(|group| group.zones.iter().copied()).collect()
}

/// Returns the scenario key, `node_selector` or `node_affinity`, by which a workload selects its nodes.
fn node_constraint_key(deployment: &PlannedWorkload) -> &'static str {
    if deployment.node_selector.is_empty() { "node_affinity" } else { "node_selector" }
}

fn unschedulable_warning(found: &Unschedulable, model: &Model, positions: &SourcePositions<'_>) -> Diagnostic {
    let deployment = &model.deployments[found.workload];
    let (key, detail) = match found.obstacle {
        Obstacle::Labels => (node_constraint_key(deployment), node_selector_hint(deployment)),
        Obstacle::Taints => ("tolerations", String::new()),
        Obstacle::Cpu => ("cpu", larger_instance_type_hint(model, deployment)),
        Obstacle::Memory => ("memory", larger_instance_type_hint(model, deployment)),
        Obstacle::Gpus => ("gpus", larger_instance_type_hint(model, deployment)),
        _ => ("name", String::new()),
    };
    let profiles = if model.cluster.fargate_profiles.is_empty() { "" } else { " or Fargate profile" };
    let message = found.message.trim_end_matches('.');
    let text = format!("the pods do not fit any node group{profiles} and stay Pending: {message}{detail}");
    Diagnostic::new(
        DiagnosticKind::PendingPods,
        positions.workload_key_position(model, found.workload, key),
        model.workload_full_name(found.workload),
        text,
    )
}

fn node_selector_hint(deployment: &PlannedWorkload) -> String {
    let labels: Vec<String> = deployment.node_selector.iter().map(|(key, value)| format!("{key}={value}")).collect();
    if labels.is_empty() { String::new() } else { format!("; their node selector is {}", labels.join(", ")) }
}

/// Describes a pod's requests and the cheapest instance type that fits them.
fn larger_instance_type_hint(model: &Model, deployment: &PlannedWorkload) -> String {
    let Resources { milli_cpu, memory_mib } = deployment.requests;
    let gpus = match deployment.control.placing.gpus {
        0 => String::new(),
        gpus => format!(", {}", counted(gpus as usize, "GPU")),
    };
    let remedy = match cheapest_fitting_instance_type(model, deployment) {
        Some((found, usd)) => {
            format!("the cheapest instance type that fits is {} at {usd:.3} USD per hour", found.name)
        }
        None => "no instance type is large enough".to_owned(),
    };
    format!("; a pod requests {} CPU, {}{gpus}; {remedy}", show_cpu(milli_cpu), show_memory(memory_mib))
}

/// Returns the cheapest instance type in the Region that fits the pod and all DaemonSet pods, together with its
/// On-Demand price in USD per hour. Only instance types with the CPU architecture of the first node group are
/// considered.
fn cheapest_fitting_instance_type(model: &Model, deployment: &PlannedWorkload) -> Option<(&'static InstanceType, f64)> {
    let cluster = &model.cluster;
    let is_arm = cluster.node_groups.first()?.preferred().arm;
    let requests = || cluster.daemon_sets.iter().map(|set| set.requests).chain([deployment.requests]);
    let milli_cpu = requests().fold(0_u64, |sum, each| sum.saturating_add(each.milli_cpu));
    let memory_mib = requests().fold(0_u64, |sum, each| sum.saturating_add(each.memory_mib));
    let is_large_enough = |candidate: &&InstanceType| {
        let node = candidate.offering(candidate.max_pods, false);
        let has_gpus = node.gpus >= deployment.control.placing.gpus;
        has_gpus && node.allocatable.milli_cpu >= milli_cpu && node.allocatable.memory_mib >= memory_mib
    };
    let priced = |candidate: &'static InstanceType| match catalogue::on_demand(candidate, &cluster.region)? {
        OnDemand::Listed(usd) => Some((candidate, usd)),
        _ => None,
    };
    let candidates = catalogue::instance_types().iter().filter(|candidate| candidate.arm == Some(is_arm));
    candidates.filter(is_large_enough).filter_map(priced).min_by(|(_, a), (_, b)| a.total_cmp(b))
}
