//! The use of each row in the table of AWS's and Kubernetes' limits. Only this cluster's own use is counted.

use super::limit::{Kind, Usage};
use super::packing::GroupLoad;
use scenarios::growth::serves_daemon_set;
use scenarios::platform_limits::PlatformLimit;
use sim_eks::Model;
use sim_eks::objects::TargetGroup;
use sim_eks::plan::NodeGroup;
use sim_eks::plan::traffic::LoadBalancerKind;
use sim_eks::preflight::ClusterSize;

/// What is counted against a limit: the limit, who uses it, and how much.
pub(super) type Demand = (&'static PlatformLimit, String, f64);

/// Returns whether the input is a dump of a running cluster.
pub(super) fn is_observed(model: &Model) -> bool {
    !model.objects.nodes.is_empty() || !model.objects.pods.is_empty()
}

pub(super) fn demands(model: &Model, replicas: &[u32], loads: &[GroupLoad], size: ClusterSize) -> Vec<Demand> {
    let (mut demands, mut interfaces) = (Vec::new(), vec![0.0; model.cluster.zones.len()]);
    let instances: f64 = loads.iter().map(|load| f64::from(load.nodes())).sum();
    // A pod on Fargate has one interface with one address.
    let on_fargate = size.nodes as f64 - instances;
    let (mut address_usage, mut gib) = (on_fargate, claimed_gib(model, replicas));
    for (group, load) in model.cluster.node_groups.iter().zip(loads) {
        let (nodes, each) = (f64::from(load.nodes()), load.network_of_node(model, group));
        if is_managed(group) {
            demands.push((PlatformLimit::GROUP_NODES, format!("managed node group {}", group.name), nodes));
        }
        for (zone, nodes) in group.zones.iter().zip(&load.nodes_by_zone) {
            interfaces[zone.index()] += f64::from(*nodes) * f64::from(each.interfaces);
        }
        address_usage += nodes * f64::from(each.address_usage);
        gib += nodes * group.volume_gib.unwrap_or(model.parameters.cost.volume_gib) as f64;
    }
    let zones = interfaces.iter().filter(|count| instances == 0.0 || **count > 0.0).count().max(1) as f64;
    for (name, groups) in &model.objects.scalability.target_groups {
        let pods = |index: &usize| if serves_daemon_set(model, *index) { instances } else { replicas[*index].into() };
        let targets = |group: &TargetGroup| group.workloads.as_ref().map_or(instances, |it| it.iter().map(pods).sum());
        let (total, largest) = (groups.iter().map(targets).sum(), groups.iter().map(targets).fold(0.0, f64::max));
        let Some(first) = groups.first() else { continue };
        let mut add = |limit, demand| demands.push((limit, name.clone(), demand));
        match first.kind {
            LoadBalancerKind::Alb => {
                add(PlatformLimit::ALB_TARGETS, total);
                add(PlatformLimit::ALB_TARGET_GROUPS, groups.len() as f64);
                let further = model.objects.scalability.further_rules.get(name).copied().unwrap_or(0);
                add(PlatformLimit::ALB_RULES, groups.len() as f64 + further as f64);
            }
            LoadBalancerKind::Nlb | LoadBalancerKind::NlbInTree => {
                add(PlatformLimit::NLB_TARGETS, total);
                add(PlatformLimit::NLB_ZONE_TARGETS, if first.is_cross_zone { total } else { total / zones });
            }
            LoadBalancerKind::Classic | LoadBalancerKind::ClassicHttp => continue,
        }
        let has_lower_quota =
            PlatformLimit::TARGET_GROUP_TARGETS.value(model) < PlatformLimit::ALB_TARGETS.value(model);
        if first.kind != LoadBalancerKind::Alb || has_lower_quota {
            add(PlatformLimit::TARGET_GROUP_TARGETS, largest);
        }
    }
    let of_cluster = [
        (PlatformLimit::GROUPS, "EKS", model.cluster.node_groups.iter().filter(|it| is_managed(it)).count() as f64),
        (PlatformLimit::INTERFACES, "VPC", interfaces.into_iter().fold(0.0, f64::max) + on_fargate / zones),
        (PlatformLimit::ADDRESS_USAGE, "VPC", address_usage),
        (PlatformLimit::VOLUME_STORAGE, "EBS", gib / 1024.0),
        (PlatformLimit::NODES, "Kubernetes", size.nodes as f64),
        (PlatformLimit::PODS, "Kubernetes", size.pods as f64),
        (PlatformLimit::SERVICES, "Kubernetes", model.objects.scalability.services as f64),
    ];
    demands.extend(of_cluster.map(|(limit, user, demand)| (limit, user.to_owned(), demand)));
    demands
}

/// Returns the use of a limit. `observed` has the demands of the running cluster, if the input is a dump of it.
pub(super) fn usage(model: &Model, (limit, user, demand): Demand, observed: &[Demand]) -> Usage {
    let capacity = limit.value(model).unwrap_or(u64::MAX) as f64;
    let usage = Usage::new(Kind::Platform(limit), format!("{user}, {}", limit.unit), demand, capacity, limit.effect);
    match (limit.stated(model), limit.quota) {
        _ if limit.is_fixed() => usage,
        // The model does not know the type of a volume.
        (Some(_), _) => usage.assumed_if(limit == PlatformLimit::VOLUME_STORAGE),
        (None, None) => usage.assumed_if(true),
        (None, Some(_)) => {
            usage.against_default(observed.iter().filter(|it| it.0.key == limit.key).map(|it| it.2).reduce(f64::max))
        }
    }
}

/// Returns how much of their quota the maximum sizes of the managed node groups in `model` use.
pub(super) fn group_maximum_usage(today: &Model, model: &Model) -> Vec<Usage> {
    let demands = |model: &Model| -> Vec<Demand> {
        let groups = model.cluster.node_groups.iter().filter(|group| is_managed(group) && group.max > group.desired);
        groups.map(|it| (PlatformLimit::GROUP_NODES, format!("the maximum of {}", it.name), it.max.into())).collect()
    };
    let observed = if is_observed(today) { demands(today) } else { Vec::new() };
    demands(model).into_iter().map(|demand| usage(model, demand, &observed)).collect()
}

fn is_managed(group: &NodeGroup) -> bool {
    group.managed && group.pool.is_none()
}

fn claimed_gib(model: &Model, replicas: &[u32]) -> f64 {
    let of_pods = model
        .deployments
        .iter()
        .zip(replicas)
        .map(|(it, pods)| it.control.volume_gib.unwrap_or(0) as f64 * f64::from(*pods));
    let shared = model.objects.volume_claims.iter().filter(|claim| claim.stateful_pod.is_none());
    of_pods.chain(shared.map(|claim| claim.size_gib as f64)).sum()
}
