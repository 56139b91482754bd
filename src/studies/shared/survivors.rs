//! What is left of a cluster once a zone is lost, as a model that runs without a fault.
//!
//! No number of pods saves the requests that fail until a load balancer notices. So the capacity studies judge the pods
//! that survive in a steady run. The zone that is lost is the one with the most, and its pods are not replaced, because
//! Kubernetes waits five minutes before it does so.

use scenarios::add_ons::is_add_on;
use scenarios::growth::{GrowingWorkloads, RequestLoad, WorkloadGrowth, hpa_bounds};
use sim_eks::Model;
use sim_eks::plan::NodeGroup;
use sim_eks::preflight::Capacity;
use sim_eks::spec::{ServiceGraph, Spec};
use sim_kernel::SortedSet;

/// Returns the number of zones of the cluster.
pub(crate) fn zone_count(model: &Model) -> u32 {
    model.cluster.zones.iter().filter(|zone| zone.in_cluster).count() as u32
}

/// Returns for each workload the number of zones in which it can run: those with nodes that fit it, or where an autoscaler
/// would launch some.
pub(crate) fn zones_of_workloads(model: &Model) -> Vec<u32> {
    let capacity = Capacity::of(model);
    let has_nodes = |group: &NodeGroup| {
        group.desired > 0 || group.pool.is_some() || Spec::of(model).is_scaled_by_cluster_autoscaler(group)
    };
    let mut counts = Vec::new();
    for (pods, workload) in capacity.pods.iter().zip(&model.deployments) {
        let kinds = pods.fits.iter().map(|kind| &capacity.nodes[*kind]);
        let zones =
            SortedSet::from_iter(kinds.filter(|it| has_nodes(&model.cluster.node_groups[it.group])).map(|it| it.zone));
        let is_elsewhere = zones.is_empty() || model.cluster.fargate_profile_of(workload).is_some();
        counts.push(if is_elsewhere { zone_count(model) } else { zones.len() as u32 });
    }
    counts
}

/// Returns the workloads that serve users or a known load, and that can have all their pods in one zone because they have
/// one pod or one zone.
pub(crate) fn lost_with_a_zone(model: &Model) -> Vec<String> {
    let (graph, loads, zones) = (ServiceGraph::of(model), RequestLoad::of_workloads(model), zones_of_workloads(model));
    let mut names = Vec::new();
    for (index, workload) in model.deployments.iter().enumerate() {
        let serves = loads[index].is_known || graph.services_of(index).iter().any(|it| graph.services()[*it].is_public);
        if serves && (workload.replicas == 1 || workload.replicas > 0 && zones[index] == 1) {
            names.push(model.workload_full_name(index));
        }
    }
    names
}

/// Returns how many of `count` pods or nodes the loss of the fullest of `zones` leaves. The loss of all is a matter for
/// [`lost_with_a_zone`] and the audit, so a single pod or zone stays.
pub(crate) fn left_of(count: u32, zones: u32) -> u32 {
    if zones < 2 || count < 2 { count } else { count - count.div_ceil(zones) }
}

/// Takes the pods of a zone from each workload whose load is known, and from each store and add-on. An
/// HPA can still add pods, but those of the lost zone count towards its maximum. Pods with an unknown load all stay, because
/// the remaining nodes must hold them.
pub(crate) fn remove_pods_of_a_zone(model: &mut Model) {
    let (zones, loads) = (zones_of_workloads(model), RequestLoad::of_workloads(model));
    let growing = GrowingWorkloads::as_configured(model);
    for (index, kind) in growing.kinds().iter().enumerate() {
        let (replicas, zones) = (model.deployments[index].replicas, zones[index]);
        model.plan.deployments[index].replicas = match *kind {
            WorkloadGrowth::Autoscaled { bounds: [_, max], .. } if loads[index].is_known => {
                let max_left = left_of(max.max(replicas), zones);
                hpa_bounds(model, index).for_each(|(min, max)| (*min, *max) = (max_left.min(*min), max_left));
                replicas.min(max_left)
            }
            WorkloadGrowth::Load if !model.is_bare(index) => left_of(replicas, zones),
            WorkloadGrowth::None if is_add_on(model, index) => left_of(replicas, zones),
            _ => replicas,
        };
    }
}

/// Takes the nodes of a zone from the node groups. An autoscaler can replace them up to the maximum of a group that spans
/// other zones. A group for one zone is only removed if its pods can run in another.
pub(crate) fn remove_nodes_of_a_zone(model: &mut Model) {
    let groups = model.cluster.node_groups.clone();
    let fitting = sim_eks::preflight::fitting_groups(model);
    let is_dispensable = |index: usize| {
        let [zone] = groups[index].zones[..] else { return false };
        let is_elsewhere = |other: &usize| groups[*other].zones.iter().any(|it| *it != zone);
        fitting.iter().filter(|it| it.contains(&index)).all(|it| it.iter().any(is_elsewhere))
    };
    let zonal = Vec::from_iter((0..groups.len()).filter(|it| groups[*it].pool.is_none() && is_dispensable(*it)));
    let nodes_in =
        |zone| zonal.iter().filter(|it| groups[**it].zones[0] == zone).map(|it| groups[*it].desired).sum::<u32>();
    let lost = zonal.iter().map(|it| groups[*it].zones[0]).max_by_key(|zone| nodes_in(*zone));
    for (index, before) in groups.iter().enumerate().filter(|(_, it)| it.pool.is_none()) {
        let is_scaled = Spec::of(model).is_scaled_by_cluster_autoscaler(before);
        let group = &mut model.plan.cluster.node_groups[index];
        if before.zones.len() > 1 {
            group.desired = left_of(before.desired, before.zones.len() as u32);
            group.min = before.min.min(group.desired);
            group.max = if is_scaled { before.max } else { group.desired };
        } else if zonal.contains(&index) && Some(before.zones[0]) == lost {
            (group.min, group.desired, group.max) = (0, 0, 0);
        }
    }
    // The pods of a dump name the nodes that are gone.
    model.objects.pods.clear();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fullest_zone_is_lost() {
        assert_eq!([0, 1, 2, 3, 4, 6, 7].map(|count| left_of(count, 3)), [0, 1, 1, 2, 2, 4, 4]);
        assert_eq!([2, 5].map(|count| left_of(count, 2)), [1, 2]);
    }
}
