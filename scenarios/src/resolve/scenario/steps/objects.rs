//! Reads the faults and fault settings that `Plan` cannot represent, and stores them in `Model::objects`.

use super::control_plane::read_defragmentation;
use super::{
    every_zone, repetition, resolve_node_group_to_delete, resolve_target_deployment, step_tables, subnet_disruption,
};
use crate::resolve::scenario::step_times;
use crate::tables::fields::{Errors, Fields};
use sim_eks::Model;
use sim_eks::objects::{Fault, FaultKind, NodeGroupDeletion, PodKill};
use sim_kernel::{CompactSort, SimTime};

/// Adds the faults of dependencies, subnets and etcd, the grace periods of `pod.kill` faults, and the deletions of node groups to the model.
/// [`super::resolve`] must already have succeeded.
pub(crate) fn resolve(file: &Fields, model: &mut Model, errors: &mut Errors) {
    let tables = step_tables(file);
    let mut faults: Vec<(Fault, bool)> = Vec::new();
    for (fields, at) in tables.iter().zip(step_times::resolve(&tables, errors)) {
        let first = at.filter(|at| *at < model.duration).map(|at| SimTime::ZERO + at);
        let times = repetition::start_times(fields, first, model.duration, 0, errors).into_iter();
        if let Some(kind) = read_fault_kind(file, fields, model, errors) {
            let duration = fields.duration("duration").copied();
            let is_in_every_zone = every_zone::has_every_zone_keyword(fields);
            faults.extend(times.map(|at| (Fault::new(at, duration, kind.clone()), is_in_every_zone)));
        } else if let Some(&grace) = fields.duration("grace").filter(|_| fields.kind == "pod.kill") {
            let Some(workload) = resolve_target_deployment(fields, &model.deployments, errors) else { continue };
            let name = model.workload_full_name(workload);
            model.objects.pod_kills.extend(times.map(|at| PodKill::new(name.clone(), at, grace)));
        } else if let Some(&drain_limit) = fields.duration("drain_limit") {
            let Some(group) = resolve_node_group_to_delete(fields, &model.cluster, &mut errors.empty_copy()) else {
                continue;
            };
            let name = model.cluster.node_groups[group].name.clone();
            let deletions = times.map(|at| NodeGroupDeletion::new(name.clone(), at, drain_limit));
            model.objects.node_group_deletions.extend(deletions);
        }
    }
    faults.compact_sort_by_key(|(fault, _)| fault.at);
    for (fault, is_in_every_zone) in faults {
        let index = model.steps.len() + model.objects.faults.len();
        model.objects.every_zone.extend(is_in_every_zone.then_some(index));
        model.objects.faults.push(fault);
    }
}

fn read_fault_kind(file: &Fields, fields: &Fields, model: &mut Model, errors: &mut Errors) -> Option<FaultKind> {
    match fields.kind {
        "subnet.disrupt" => subnet_disruption::read(file, fields, model, errors).map(FaultKind::SubnetDisruption),
        "etcd.defragment" => read_defragmentation(fields, &model.cluster, errors).map(FaultKind::EtcdDefragmentation),
        "fargate.outage" => Some(FaultKind::FargateOutage),
        "dependency.failover" => fields.text("dependency").cloned().map(FaultKind::DependencyFailover),
        "dependency.down" => fields.text("dependency").cloned().map(FaultKind::DependencyDown),
        _ => None,
    }
}
