//! Remedies for node groups and NodePools: zones, instance types, Spot, consolidation, repair and updates.

use super::capacity::node_group_edit;
use super::scenario_queries::{affects_a_zone, find_node_group_update, has_capacity_shortage_of, zone_count};
use super::target::Workload;
use super::{Caution, Edit, Effort, RemedyKind, Target, Trait, format_list_value};
use crate::studies::is_burstable;
use reports::diagnosis::Subject;
use sim_eks::Model;
use sim_eks::model::{DiskUsage, RootVolume};
use sim_eks::plan::{AutoscalerKind, Consolidation, NodeGroup, ZoneId};
use sim_eks::quantity::counted;
use sim_eks::spec::Spec;
use sim_kernel::{CompactSort, SortedSet};

pub(super) const NODES_IN_ALL_ZONES: RemedyKind = RemedyKind {
    title: "run nodes in every zone for",
    traits: &[],
    effort: Effort::Capacity,
    drawback: "The node group must be replaced, and cross-zone traffic increases",
    compute_edits: extend_to_all_zones,
};

pub(super) const NODE_IN_EACH_ZONE: RemedyKind = RemedyKind {
    title: "keep a node in each zone of",
    traits: &[],
    effort: Effort::Capacity,
    drawback: "You pay for a node in each zone, even in one that has no volume",
    compute_edits: |target| edit_groups(target, |group| keep_node_in_each_zone(target.model, group)),
};

pub(super) const THIRD_ZONE: RemedyKind = RemedyKind {
    title: "add a third zone",
    traits: &[],
    effort: Effort::Workaround,
    drawback: "It needs new subnets and node groups, and cross-zone traffic increases",
    compute_edits: |target| Vec::from_iter(add_third_zone(target)),
};

pub(super) const SECOND_INSTANCE_TYPE: RemedyKind = RemedyKind {
    title: "add a second instance type in",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The node group must be replaced, and its nodes differ in performance",
    compute_edits: |target| edit_groups(target, |group| add_second_instance_type(target.model, group)),
};

pub(super) const INTERRUPTION_QUEUE: RemedyKind = RemedyKind {
    title: "add an interruption queue for Karpenter",
    traits: &[],
    effort: Effort::Setting,
    drawback: "It needs an SQS queue and EventBridge rules",
    compute_edits: |target| {
        let is_missing = target.model.objects.node_autoscaling.karpenter.lacks_interruption_queue;
        vec![Edit::for_cluster(is_missing.then_some("autoscaler.interruption_queue=true"))]
    },
};

pub(super) const ON_DEMAND_INSTEAD_OF_SPOT: RemedyKind = RemedyKind {
    title: "use On-Demand instead of Spot for",
    traits: &[],
    effort: Effort::Capacity,
    drawback: "You lose the Spot discount",
    compute_edits: switch_to_on_demand,
};

pub(super) const CONSOLIDATE_EMPTY_ONLY: RemedyKind = RemedyKind {
    title: "set consolidationPolicy WhenEmpty in",
    traits: &[],
    effort: Effort::Capacity,
    drawback: "Underutilized nodes keep running until they expire",
    compute_edits: |target| {
        edit_groups(target, |group| {
            let is_eager = group.pool.as_ref()?.consolidation != Consolidation::WhenEmpty;
            is_eager.then(|| node_group_edit(group, ["consolidation=when-empty"]))
        })
    },
};

pub(super) const SUSPEND_AZ_REBALANCE: RemedyKind = RemedyKind {
    title: "suspend AZRebalance in",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The nodes stay unbalanced after a zone recovers",
    compute_edits: |target| edit_groups(target, |group| suspend_az_rebalance(target.model, group)),
};

pub(super) const NODE_AUTO_REPAIR: RemedyKind = RemedyKind {
    title: "enable node auto repair in",
    traits: &[],
    effort: Effort::Setting,
    drawback: "Nodes that stay NotReady are replaced, and the data on their disks is lost",
    compute_edits: |target| edit_groups(target, |group| enable_node_auto_repair(target.model, group)),
};

pub(super) const FASTER_NODE_GROUP_UPDATE: RemedyKind = RemedyKind {
    title: "set a higher updateConfig.maxUnavailable for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "More pods are evicted at the same time",
    compute_edits: |target| edit_groups(target, |group| raise_update_max_unavailable(target.model, group)),
};

pub(super) const UNLIMITED_CPU_CREDITS: RemedyKind = RemedyKind {
    title: "enable unlimited CPU credits in",
    traits: &[Trait::UnsimulatedCost],
    effort: Effort::Capacity,
    drawback: "AWS bills CPU usage above the baseline, which can cost more than a larger instance type",
    compute_edits: |target| edit_groups(target, |group| enable_unlimited_cpu_credits(target.model, group)),
};

pub(super) const LARGER_ROOT_VOLUME: RemedyKind = RemedyKind {
    title: "use a larger root volume in",
    traits: &[],
    effort: Effort::Capacity,
    drawback: "The nodes must be replaced, and a disk that keeps filling up still runs out later",
    compute_edits: larger_root_volumes,
};

fn edit_groups(target: &Target<'_>, edit: impl Fn(&NodeGroup) -> Option<Edit>) -> Vec<Edit> {
    target.node_groups().into_iter().filter_map(edit).collect()
}

fn zone_names(model: &Model, in_cluster: bool) -> Vec<&str> {
    let zones = model.cluster.zones.iter().filter(|zone| zone.in_cluster == in_cluster);
    zones.map(|zone| zone.name.as_str()).collect()
}

/// Extends the affected node groups to all zones. This applies if some zone has none of the groups, or if the groups
/// have fewer than two nodes in total, or fewer than three for a quorum.
///
/// The groups are checked together, because one group per zone is a valid layout. The Cluster Autoscaler even needs
/// that layout to launch a node for a pod that must run in a specific zone.
fn extend_to_all_zones(target: &Target<'_>) -> Vec<Edit> {
    let (model, groups) = (target.model, target.node_groups());
    let covered: SortedSet<ZoneId> = groups.iter().flat_map(|group| group.zones.iter().copied()).collect();
    let zones = zone_count(model) as u32;
    let widen = |group: &NodeGroup| {
        let mut keys = vec![format!("zones={}", zone_names(model, true).join(","))];
        if group.pool.is_none() && group.desired < zones {
            keys.push(format!("desired={zones}"));
            // Raise the minimum too. Otherwise the Cluster Autoscaler could remove the new nodes, because it does not
            // balance zones when it scales down.
            keys.extend(Spec::of(model).has_cluster_autoscaler().then(|| format!("min={zones}")));
            keys.extend((group.max < zones).then(|| format!("max={zones}")));
        }
        node_group_edit(group, keys)
    };
    let has_quorum = target.diagnosed_workloads().into_iter().any(Workload::needs_three_zones);
    let min_nodes = if has_quorum { zones.min(3) } else { 2 };
    let has_too_few_nodes = groups.iter().all(|group| group.pool.is_none())
        && groups.iter().map(|group| group.desired).sum::<u32>() < min_nodes;
    let is_exposed = affects_a_zone(model) || target.cause == super::Cause::NodesInOneZone;
    let applies = is_exposed && (covered.len() < zones as usize || has_too_few_nodes);
    let used = groups.into_iter().filter(|group| applies && (group.desired > 0 || group.pool.is_some()));
    let must_stay_zonal = |group: &NodeGroup| {
        let mut zonal = target.all_workloads().filter(|workload| workload.needs_specific_zone());
        group.zones.len() == 1
            && Spec::of(model).is_scaled_by_cluster_autoscaler(group)
            && zonal.any(|workload| workload.eligible_node_groups().any(|fitting| fitting.name == group.name))
    };
    let with_volumes = |group: &NodeGroup| {
        let on_group = |workload: &Workload<'_>| workload.eligible_node_groups().any(|it| it.name == group.name);
        target.all_workloads().filter(on_group).filter_map(keep_volumes_in_place).fold(widen(group), Edit::followed_by)
    };
    used.filter(|group| !must_stay_zonal(group)).map(with_volumes).collect()
}

/// States that a workload's volumes exist in the zones that its nodes have now. A run would otherwise create them in
/// the zones that the nodes are about to get.
fn keep_volumes_in_place(workload: Workload<'_>) -> Option<Edit> {
    let model = workload.model;
    let groups = workload.eligible_node_groups().filter(|group| group.desired > 0 || group.pool.is_some());
    let zones: SortedSet<ZoneId> = groups.flat_map(|group| group.zones.iter().copied()).collect();
    let names = zones.iter().map(|zone| &model.cluster.zones[zone.index()].name).collect::<Vec<_>>();
    let by_ordinal = format_list_value(names.iter().cycle().take(workload.replicas as usize));
    (workload.spec().has_zonal_volume() && workload.replicas > 0 && (1..zone_count(model)).contains(&zones.len())).then(
        || workload.edit([format!("volume_zones={by_ordinal}")]).with_caution_if(true, Caution::VolumesStay, workload),
    )
}

/// Gives a node group as many nodes as zones, over which Auto Scaling then spreads them.
fn keep_node_in_each_zone(model: &Model, group: &NodeGroup) -> Option<Edit> {
    let zones = group.zones.len() as u32;
    let can_shrink = Spec::of(model).is_scaled_by_cluster_autoscaler(group);
    let sizes =
        [("desired", group.desired < zones), ("min", can_shrink && group.min < zones), ("max", group.max < zones)];
    let keys = sizes.into_iter().filter(|(_, is_too_low)| *is_too_low).map(|(key, _)| format!("{key}={zones}"));
    group.pool.is_none().then(|| node_group_edit(group, keys).with_display_value(counted(zones as usize, "node")))
}

fn add_third_zone(target: &Target<'_>) -> Option<Edit> {
    let model = target.model;
    let ([first, second], [third, ..]) = (&zone_names(model, true)[..], &zone_names(model, false)[..]) else {
        return None;
    };
    let mut edit = Edit::for_cluster([format!("cluster.zones={first},{second},{third}")]);
    for workload in target.all_workloads().filter(|workload| workload.needs_three_zones()) {
        edit = edit.with_caution_if(workload.spec().has_zonal_volume(), Caution::VolumesMustMove, workload);
    }
    affects_a_zone(model).then_some(edit)
}

/// Adds a second instance type to a node group if the scenario makes EC2 run out of the group's only type. The new type
/// has the same size and a related family, such as `m6i.large` for `m5.large`.
fn add_second_instance_type(model: &Model, group: &NodeGroup) -> Option<Edit> {
    let [only] = &group.offerings[..] else { return None };
    let current_type = &only.instance_type;

    let (family, size) = current_type
        .split_once('.')
        .filter(|_| group.pool.is_none() && has_capacity_shortage_of(model, current_type))?;
    let families = match (family.chars().next()?, only.arm) {
        ('t', false) => ["t3".to_owned(), "t3a".to_owned()],
        (category @ ('c' | 'm' | 'r'), true) => [format!("{category}6g"), format!("{category}7g")],
        (category @ ('c' | 'm' | 'r'), false) => [format!("{category}5"), format!("{category}6i")],
        _ => return None,
    };
    let other = format!("{}.{size}", families.iter().find(|other| *other != family)?);
    Some(
        node_group_edit(group, ["instance_type=null".to_owned(), format!("instance_types={current_type},{other}")])
            .with_display_value(other),
    )
}

/// Switches each node group with Spot instances to On-Demand. For a NodePool that allows both capacity types, adds an
/// On-Demand node selector to the diagnosed workloads instead.
fn switch_to_on_demand(target: &Target<'_>) -> Vec<Edit> {
    const LABEL: &str = "karpenter.sh/capacity-type";
    let offers = |group: &NodeGroup, spot: bool| group.offerings.iter().any(|offering| offering.spot == spot);
    let group_edits =
        edit_groups(target, |it| (it.pool.is_none() && offers(it, true)).then(|| node_group_edit(it, ["spot=false"])));
    let select = |workload: Workload<'_>| {
        let mut pools = workload.eligible_node_groups();
        let has_choice = pools.any(|group| group.pool.is_some() && offers(group, true) && offers(group, false));
        let applies = has_choice && workload.namespace != "kube-system" && !workload.node_selector.contains_key(LABEL);
        applies.then(|| workload.edit([format!("node_selector.{LABEL:?}=on-demand")]))
    };
    [group_edits, target.workload_edits(select)].concat()
}

fn suspend_az_rebalance(model: &Model, group: &NodeGroup) -> Option<Edit> {
    let rebalances = group.pool.is_none() && group.zones.len() > 1 && !group.stays_uneven;
    let edit = node_group_edit(group, ["rebalance=false"]);
    (rebalances && model.parameters.node_group.rebalance).then_some(edit)
}

fn enable_node_auto_repair(model: &Model, group: &NodeGroup) -> Option<Edit> {
    if group.pool.is_some() {
        let has_karpenter = model.autoscaler.as_ref()?.kind == AutoscalerKind::Karpenter;
        let applies = has_karpenter && !model.parameters.karpenter.node_repair;
        return applies.then(|| {
            Edit::for_object(&group.name, ["karpenter.node_repair=true"]).of(Subject::NodeGroup(group.name.clone()))
        });
    }
    let edit = node_group_edit(group, ["auto_repair=true"]);
    (group.managed && !group.auto_repair).then_some(edit)
}

/// Raises the `maxUnavailable` of a node group update to twice its value or to a third of the group's nodes, whichever
/// is larger.
fn raise_update_max_unavailable(model: &Model, group: &NodeGroup) -> Option<Edit> {
    let (index, current) = find_node_group_update(model, &group.name)?;
    let nodes = (2 * current).max(group.desired.div_ceil(3)).min(group.desired).min(100);
    let edit = match current == group.max_unavailable {
        true => node_group_edit(group, [format!("max_unavailable={nodes}")]),
        false => Edit::for_object(&group.name, [format!("changes.{index}.max_unavailable={nodes}")])
            .of(Subject::NodeGroup(group.name.clone())),
    };
    (nodes > current).then(|| edit.with_display_value(nodes))
}

fn enable_unlimited_cpu_credits(model: &Model, group: &NodeGroup) -> Option<Edit> {
    let configured = model.objects.cpu.node_groups.get(&group.name).and_then(|limits| limits.has_unlimited_credits);
    let instance_type = &group.preferred().instance_type;
    let is_limited = is_burstable(instance_type) && !configured.unwrap_or(!instance_type.starts_with("t2"));
    is_limited.then(|| node_group_edit(group, ["cpu_credits=unlimited"]))
}

fn larger_root_volumes(target: &Target<'_>) -> Vec<Edit> {
    let usage = DiskUsage::of(target.model);
    edit_groups(target, |group| larger_root_volume(target, group, usage.as_ref()))
}

/// Doubles a group's root volume, or makes it large enough for a node full of the workloads with the largest images if
/// that is more. The largest counts twice, because a rollout keeps the old image while it pulls the new one.
fn larger_root_volume(target: &Target<'_>, group: &NodeGroup, usage: Option<&DiskUsage>) -> Option<Edit> {
    /// The granularity of recommended volume sizes, in GiB.
    const STEP_GIB: u64 = 10;
    let model = target.model;
    let index = model.cluster.node_groups.iter().position(|other| other.name == group.name)?;
    let eligible = &target.demand.eligible_node_groups;
    let workloads = (0..model.deployments.len()).filter(|workload| eligible[*workload].contains(&index));
    let mut sizes: Vec<u64> = workloads.filter_map(|workload| Some(usage?.new_pod_mib(workload))).collect();
    sizes.compact_sort_by(|a, b| b.cmp(a));
    let on_one_node = sizes.iter().take(group.preferred().max_pods as usize).chain(sizes.first());
    let volume = RootVolume::smallest_of(model, index)?;
    let needed = volume.gib_to_hold(on_one_node.copied().fold(0, u64::saturating_add));
    let gib = needed.next_multiple_of(STEP_GIB).max(2 * volume.gib);
    let edit = node_group_edit(group, [format!("volume_gib={gib}")]);
    Some(edit.with_display_value(format!("{gib} GiB")))
}
