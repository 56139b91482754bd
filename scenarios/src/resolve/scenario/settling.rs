//! Starts an incident in the cluster that its autoscaler would have left. A declared size above that is history, and
//! scaling it down would move pods in the middle of the incident.
//!
//! Node groups settle while a scenario is resolved, with a fixed seed, so that every study, lint and `show` see the
//! same nodes.

use crate::tables::fields::Fields;
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::run::settled_sizes;

const KEY: &str = "settled";

/// Resizes the node groups of a valid model. A group keeps its size if its `desired` is among `set_paths`, the paths on the
/// command line. It does not shrink if its nodes were observed.
pub(super) fn resolve(file: &Fields, is_own_cluster: bool, is_built_in: bool, set_paths: &[String], model: &mut Model) {
    let is_set = Vec::from_iter(model.cluster.node_groups.iter().map(|group| {
        let name = super::node_pools::declared_name(group);
        set_paths.iter().any(|path| path.replace('"', "").ends_with(&format!(".{name}.desired")))
    }));
    crate::resolve::peak::add_needed_nodes(model, &|index| !is_set[index]);
    // The changes of a user's scenario may be there to watch a scale-down.
    let has_incident = file.has("faults") || is_built_in && file.has("changes");
    if !file.flag(KEY).copied().unwrap_or(is_own_cluster && has_incident) || model.creation.is_some() {
        return;
    }
    let may_shrink = |index: usize| {
        let group = &model.cluster.node_groups[index];
        let name = super::node_pools::declared_name(group);
        !is_set[index] && model.objects.nodes.iter().all(|node| node.group != name && node.group != group.name)
    };
    let sizes = settled_sizes(model, &may_shrink);
    let plan = &mut model.plan;
    for (group, size) in plan.cluster.node_groups.iter_mut().zip(sizes).filter(|(group, size)| *size < group.desired) {
        let (name, declared) = (&group.name, std::mem::replace(&mut group.desired, size));
        let text = format!(
            "the node group {name} starts with {size} of its {declared} nodes, because the Cluster Autoscaler would have \
             removed the others. To keep them, raise its minimum or use --set {KEY}=false"
        );
        model.diagnostics.push(Diagnostic::new(DiagnosticKind::RunSetup, "", KEY, text));
    }
}
