//! A NodePool's `startupTaints`. Karpenter expects these taints to be removed, however long they stay. It therefore
//! launches no other node for the pods that would fit on the tainted node.
//!
//! Source: `kubernetes-sigs/karpenter pkg/controllers/state/statenode.go`, `Taints`.

use crate::engine::cluster::ClusterState;
use crate::engine::scheduler::state::Scheduler;
use crate::ids::NodeId;
use crate::model::Model;
use crate::objects::StartupTaint;

fn startup_taints_of<'m>(model: &'m Model, cluster: &ClusterState, node: NodeId) -> &'m [StartupTaint] {
    model.pool_settings(cluster.nodes[node.index()].group).map_or(&[][..], |settings| &settings.startup_taints)
}

/// Gives a new node the startup taints of its NodePool.
pub(super) fn add_to_node(model: &Model, cluster: &mut ClusterState, scheduler: &mut Scheduler, node: NodeId) {
    for startup in startup_taints_of(model, cluster, node) {
        scheduler.cache_mut().taint(node, startup.taint.clone());
        cluster.nodes[node.index()].has_startup_taints = true;
    }
}

/// Removes each startup taint from a node once the pods of the taint's DaemonSets (`removed_by`) are Ready. Returns
/// whether any taint was removed.
pub(super) fn remove_if_daemons_ready(
    model: &Model,
    cluster: &mut ClusterState,
    scheduler: &mut Scheduler,
    node: NodeId,
) -> bool {
    let mut has_removed = false;
    for startup in startup_taints_of(model, cluster, node) {
        if scheduler.cache().has_taint(node, &startup.taint)
            && are_responsible_daemons_ready(model, cluster, node, startup)
        {
            scheduler.cache_mut().untaint(node, &startup.taint);
            has_removed = true;
        }
    }
    cluster.nodes[node.index()].has_startup_taints = first_remaining(model, cluster, scheduler, node).is_some();
    has_removed
}

/// Returns the first of the startup taints that a node still has.
pub(super) fn first_remaining<'m>(
    model: &'m Model,
    cluster: &ClusterState,
    scheduler: &Scheduler,
    node: NodeId,
) -> Option<&'m StartupTaint> {
    startup_taints_of(model, cluster, node).iter().find(|startup| scheduler.cache().has_taint(node, &startup.taint))
}

fn are_responsible_daemons_ready(model: &Model, cluster: &ClusterState, node: NodeId, startup: &StartupTaint) -> bool {
    let pods = cluster.nodes[node.index()].pods().iter().map(|pod| &cluster.pods[pod.index()]);
    let mut removers = pods
        .filter(|pod| pod.is_daemon())
        .filter(|pod| {
            startup.removed_by.contains(&model.cluster.daemon_sets[cluster.daemon_set_index(pod.deployment)].name)
        })
        .peekable();
    removers.peek().is_some() && removers.all(|pod| pod.is_ready())
}
