//! Remedies for pod placement: topology spread, affinity, node selectors and taints.

use super::scenario_queries::{affects_a_zone, can_lose_nodes, has_node_drains};
use super::target::Workload;
use super::{Caution, Edit, Effort, RemedyKind, Target, Trait, format_list_value};
use sim_eks::objects::{HOSTNAME_LABEL, ZONE_LABEL, canonical_label};
use sim_eks::plan::WorkloadKind;
use sim_eks::spec::{AffinitySpec, SpreadSpec};

/// The settings that reset the label selector of a topology spread constraint, so that it selects the workload's own
/// pods.
const RESET_SELECTOR_SETTINGS: [&str; 3] = ["selector=null", "selector_expressions=null", "selects_nothing=null"];

pub(super) const ZONE_SPREAD: RemedyKind = RemedyKind {
    title: "add a topology spread across zones for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "A pod stays Pending if its required zone has no free capacity",
    compute_edits: |target| {
        let required =
            |it: Workload<'_>| it.suits_required_zone_spread().then(|| required_spread_settings(it, ZONE_LABEL));
        add_topology_spread(target, ZONE_LABEL, required)
    },
};

pub(super) const PREFERRED_ZONE_SPREAD: RemedyKind = RemedyKind {
    title: "add a ScheduleAnyway topology spread across zones for",
    drawback: "The spread is a preference, so pods that fit the existing nodes of one zone may stay there; check after the rollout",
    compute_edits: |target| {
        add_topology_spread(target, ZONE_LABEL, |it| {
            it.suits_preferred_zone_spread().then(|| preferred_zone_spread_settings(it))
        })
    },
    ..ZONE_SPREAD
};

pub(super) const NODE_SPREAD: RemedyKind = RemedyKind {
    title: "add a topology spread across nodes for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "A pod stays Pending if no eligible node has free capacity, and an autoscaler keeps more nodes running",
    compute_edits: |target| {
        add_topology_spread(target, HOSTNAME_LABEL, |workload| Some(required_spread_settings(workload, HOSTNAME_LABEL)))
    },
};

pub(super) const SPREAD_BY_REVISION: RemedyKind = RemedyKind {
    title: "add matchLabelKeys pod-template-hash to the zone spread of",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The change starts one rollout",
    compute_edits: |target| target.workload_edits(|workload| Some(spread_by_revision(workload))),
};

pub(super) const REMOVE_ZONE_CONSTRAINT: RemedyKind = RemedyKind {
    title: "remove the zone constraint of",
    traits: &[Trait::WeakensSafeguard],
    effort: Effort::Setting,
    drawback: "Cross-zone traffic increases, which AWS bills",
    compute_edits: |target| target.workload_edits(remove_zone_constraint),
};

pub(super) const HONOR_TAINTS_IN_SPREAD: RemedyKind = RemedyKind {
    title: "set nodeTaintsPolicy Honor in the topology spread of",
    traits: &[],
    effort: Effort::Setting,
    drawback: "Pods that are rescheduled during an outage do not move back automatically",
    compute_edits: honor_taints_in_spread,
};

pub(super) const SCHEDULE_ANYWAY: RemedyKind = RemedyKind {
    title: "set whenUnsatisfiable ScheduleAnyway for",
    traits: &[Trait::WeakensSafeguard],
    effort: Effort::Setting,
    drawback: "The spread becomes a preference, so replicas may be scheduled together",
    compute_edits: |target| {
        target.workload_edits(|workload| Some(relax_spread(workload, "when_unsatisfiable=ScheduleAnyway")))
    },
};

pub(super) const PREFERRED_AFFINITY: RemedyKind = RemedyKind {
    title: "use preferred instead of required pod affinity for",
    traits: &[Trait::WeakensSafeguard],
    effort: Effort::Setting,
    drawback: "The rule becomes a preference, which the scheduler ignores when no other node fits",
    compute_edits: |target| target.workload_edits(|workload| Some(make_pod_affinity_preferred(workload))),
};

pub(super) const TOLERATE_TAINTS: RemedyKind = RemedyKind {
    title: "add a toleration for the node taints in",
    traits: &[Trait::WeakensSafeguard],
    effort: Effort::Rework,
    drawback: "The pods can use capacity on nodes that were reserved for other workloads",
    compute_edits: |target| target.workload_edits(tolerate_taints),
};

pub(super) const REMOVE_NODE_CONSTRAINTS: RemedyKind = RemedyKind {
    title: "remove the node selector and node affinity of",
    traits: &[Trait::WeakensSafeguard],
    effort: Effort::Rework,
    drawback: "The pods can run on nodes that the rule excluded, so check why it exists",
    compute_edits: |target| target.workload_edits(|workload| Some(remove_node_constraints(workload))),
};

/// Adds a topology spread constraint to the diagnosed workloads. If the missed objective covers all workloads, the
/// constraint is also added to the other workloads that have two replicas and no volume. Those workloads may have
/// survived the fault only because their replicas happened to be on different nodes or in different zones.
///
/// `settings` returns the constraint for a workload, or `None` if this kind of constraint does not suit the workload.
fn add_topology_spread(target: &Target<'_>, key: &str, settings: fn(Workload<'_>) -> Option<Vec<String>>) -> Vec<Edit> {
    let max_replicas = target.diagnosed_workloads().iter().map(|workload| workload.replicas).max().unwrap_or(0);
    let diagnosed: Vec<usize> = target.diagnosed_workloads().iter().map(|workload| workload.index).collect();
    let is_exposed = |workload: &Workload<'_>| {
        // Fargate ignores topology spread constraints.
        if target.model.cluster.fargate_profile_of(workload).is_some()
            || key == ZONE_LABEL && !workload.can_use_several_zones()
        {
            return false;
        }
        let is_alike = workload.replicas <= max_replicas.min(2) && !workload.spec().has_zonal_volume();
        workload.replicas > 1 && (diagnosed.contains(&workload.index) || is_alike)
    };
    let exposed = target.workloads_at_risk().into_iter().filter(is_exposed);
    let edit = |workload: Workload<'_>| {
        let has_volumes = key == ZONE_LABEL && workload.spec().has_zonal_volume();
        Some(workload.edit(settings(workload)?).with_caution_if(has_volumes, Caution::VolumesMustMove, workload))
    };
    exposed.filter_map(edit).collect()
}

/// Returns the settings that spread a workload's replicas across zones, or across nodes if it has only one zone.
pub(super) fn failure_domain_spread_settings(workload: Workload<'_>) -> Vec<String> {
    // Fargate does not support topology spread constraints.
    if workload.model.cluster.fargate_profile_of(&workload).is_some() {
        Vec::new()
    } else if !workload.can_use_several_zones() {
        required_spread_settings(workload, HOSTNAME_LABEL)
    } else if workload.suits_preferred_zone_spread() {
        preferred_zone_spread_settings(workload)
    } else {
        required_spread_settings(workload, ZONE_LABEL)
    }
}

/// Returns the settings for a `DoNotSchedule` topology spread constraint. They include `nodeTaintsPolicy: Honor`,
/// because a failed zone would otherwise count as the emptiest domain and keep replacement pods Pending.
fn required_spread_settings(workload: Workload<'_>, key: &str) -> Vec<String> {
    const REQUIRED: [&str; 3] = ["max_skew=1", "when_unsatisfiable=DoNotSchedule", "node_taints_policy=Honor"];
    let spec = workload.spec();
    let with_key = spec.topology_spread().filter(|spread| spread.topology_key() == key);
    let Some(spread) = with_key.min_by_key(|spread| spread.shorthand_key().is_none()) else {
        return new_spread_settings(workload, key, "node_taints_policy=Honor");
    };
    if !spec.is_selected_by_spread(&spread) {
        return spread_settings(workload, &spread.setting_path(), &[RESET_SELECTOR_SETTINGS, REQUIRED].concat());
    }
    match spread.shorthand_key() {
        _ if spread.is_required() && spread.max_skew() == 1 => Vec::new(),
        Some(_) => {
            // A shorthand has no field for the other settings, and its position follows that of the earlier ones.
            let expanded = spec.topology_spread().flat_map(|spread| spread.shorthand_expansion_args());
            expanded.chain(spread_settings(workload, &spread.setting_path(), &REQUIRED)).collect()
        }
        None => spread_settings(workload, &spread.setting_path(), &REQUIRED),
    }
}

/// Returns the settings for a `ScheduleAnyway` zone spread with a `maxSkew` of 1. Returns no settings if the workload
/// already has a zone spread with that `maxSkew`.
fn preferred_zone_spread_settings(workload: Workload<'_>) -> Vec<String> {
    let spec = workload.spec();
    if spec.zone_spread_constraints().any(|spread| spread.max_skew() == 1) {
        return Vec::new();
    }
    let preferred = spec.topology_spread().find(|spread| spread.topology_key() == ZONE_LABEL && !spread.is_required());
    match preferred {
        Some(spread) if spec.is_selected_by_spread(&spread) => {
            spread_settings(workload, &spread.setting_path(), &["max_skew=1"])
        }
        Some(spread) => {
            spread_settings(workload, &spread.setting_path(), &[&RESET_SELECTOR_SETTINGS[..], &["max_skew=1"]].concat())
        }
        None => new_spread_settings(workload, ZONE_LABEL, "when_unsatisfiable=ScheduleAnyway"),
    }
}

/// Returns the settings that add a topology spread constraint with the topology key `key`. `setting` sets one more
/// field of the new constraint.
fn new_spread_settings(workload: Workload<'_>, key: &str, setting: &str) -> Vec<String> {
    let listed = workload.spec().topology_spread().filter(|spread| spread.shorthand_key().is_none()).count();
    spread_settings(workload, &format!("topology_spread.{listed}"), &[&format!("topology_key={key}"), setting])
}

/// Sets `nodeTaintsPolicy: Honor` on the required topology spread constraints of the diagnosed workloads.
///
/// A workload with a required zone spread is skipped if it runs on a NodePool. The setting would not help there,
/// because Karpenter counts a failed zone as a topology domain even if all nodes in that zone are tainted.
fn honor_taints_in_spread(target: &Target<'_>) -> Vec<Edit> {
    let model = target.model;
    let has_taints = model.cluster.node_groups.iter().any(|group| !group.taints.is_empty());
    let applies = has_taints || can_lose_nodes(model) || affects_a_zone(model) || has_node_drains(model);
    target.workload_edits(|workload| {
        let is_futile =
            workload.runs_on_node_pool() && workload.spec().zone_spread_constraints().any(|it| it.is_required());
        (applies && !is_futile).then(|| relax_spread(workload, "node_taints_policy=Honor"))
    })
}

/// Applies `setting` to each `DoNotSchedule` topology spread constraint of a workload. A scenario file can abbreviate a
/// constraint to a single key. That shorthand has no field for `setting`, so it is first expanded to a full constraint.
fn relax_spread(workload: Workload<'_>, setting: &str) -> Edit {
    let is_about_taints = setting.starts_with("node_taints_policy");
    let mut keys = Vec::new();
    for spread in workload.spec().topology_spread().filter(SpreadSpec::is_required) {
        let path = spread.setting_path();
        keys.extend(spread.shorthand_expansion_args());
        if !(is_about_taints && spread.honors_taints()) {
            keys.push(format!("{path}.{setting}"));
        }
        // Remove `minDomains` too. It is only valid with `DoNotSchedule`, and it makes the scheduler treat a missing
        // zone as a zone with zero pods.
        keys.extend(spread.min_domains().map(|_| format!("{path}.min_domains=null")));
    }
    let has_min_domains = workload.spec().topology_spread().any(|spread| spread.min_domains().is_some());
    let edit = workload.edit(keys).with_caution_if(has_min_domains, Caution::WeakensSafeguard, workload);
    if has_min_domains { edit.with_display_value("without minDomains") } else { edit }
}

/// Returns `settings` for the constraint at `path`, and makes it survive the rollouts of a Deployment. Without
/// `matchLabelKeys`, the old pods count while the new ones are placed, which can then all end in one zone.
fn spread_settings(workload: Workload<'_>, path: &str, settings: &[&str]) -> Vec<String> {
    let of_revision = (workload.control.kind == WorkloadKind::Deployment).then_some(&"same_revision=true");
    settings.iter().chain(of_revision).map(|setting| format!("{path}.{setting}")).collect()
}

fn spread_by_revision(workload: Workload<'_>) -> Edit {
    let mut keys = Vec::new();
    for spread in workload.spec().topology_spread().filter(|spread| spread.topology_key() == ZONE_LABEL) {
        keys.extend(spread.shorthand_expansion_args());
        keys.extend(spread_settings(workload, &spread.setting_path(), &[]));
        keys.extend(
            (spread.max_skew() >= workload.replicas.max(2)).then(|| format!("{}.max_skew=1", spread.setting_path())),
        );
    }
    workload.edit(keys)
}

fn make_pod_affinity_preferred(workload: Workload<'_>) -> Edit {
    let (shorthands, listed): (Vec<_>, Vec<_>) =
        workload.spec().pod_affinity_terms().partition(|term| term.target_workload().is_some());
    let required = listed.iter().filter(|term| term.weight().is_none());
    let mut keys: Vec<String> = required.map(|term| format!("{}.weight=100", term.setting_path())).collect();
    let preference = |term: &AffinitySpec<'_>| {
        let domain = if term.topology_key() == ZONE_LABEL { "zone" } else { "host" };
        Some(format!(
            "{}: {} {domain}",
            term.weight().unwrap_or(100),
            workload.model.workload_full_name(term.target_workload()?)
        ))
    };
    // A scenario file can abbreviate an affinity term to a workload name. Such a term has no `weight` field. To make it
    // a preference, move the whole list to the key of the same name with the prefix `preferred_`.
    for is_anti in [false, true] {
        let terms = || shorthands.iter().filter(move |term| term.is_anti() == is_anti);
        if let Some(path) = terms().find(|term| term.weight().is_none()).map(AffinitySpec::setting_path) {
            keys.extend([
                format!("{path}=null"),
                format!("preferred_{path}={}", format_list_value(terms().filter_map(preference))),
            ]);
        }
    }
    workload.edit(keys)
}

/// Removes the node selector entries and node affinity rules that pin a workload's pods to zones. A node affinity that
/// also tests other labels is kept. Returns `None` for a workload with a volume.
fn remove_zone_constraint(workload: Workload<'_>) -> Option<Edit> {
    let is_zone = |key: &str| canonical_label(key) == ZONE_LABEL;
    let mut keys = Vec::new();
    if workload.node_selector.keys().any(|key| is_zone(key)) {
        let others = workload.node_selector.iter().filter(|(key, _)| !is_zone(key));
        let others: Vec<String> = others.map(|(key, value)| format!("{key:?}={value:?}")).collect();
        let value = if others.is_empty() { "null".to_owned() } else { format!("{{{}}}", others.join(",")) };
        keys.push(format!("node_selector={value}"));
    }
    for (path, rules) in workload.spec().node_affinity_by_setting_path() {
        if !rules.is_empty() && rules.iter().all(|rule| is_zone(&rule.key)) {
            keys.push(format!("{path}=null"));
        }
    }
    (!workload.spec().has_zonal_volume()).then(|| workload.edit(keys))
}

fn remove_node_constraints(workload: Workload<'_>) -> Edit {
    let selector = (!workload.node_selector.is_empty()).then_some("node_selector");
    let paths = selector.into_iter().chain(workload.spec().node_affinity_by_setting_path().map(|(path, _)| path));
    workload.edit(paths.map(|path| format!("{path}=null")))
}

/// Adds tolerations to a workload that has no tolerations and fits on no node. The new tolerations match the taints of
/// one node group: the first tainted group that satisfies the workload's node selector.
fn tolerate_taints(workload: Workload<'_>) -> Option<Edit> {
    let applies = workload.demand.eligible_node_groups[workload.index].is_empty()
        && workload.spec().permanent_tolerations().is_empty();
    let mut tainted = workload.model.cluster.node_groups.iter().filter(|group| !group.taints.is_empty());
    let group =
        tainted.find(|it| workload.node_selector.iter().all(|(key, value)| it.labels.get(key) == Some(value)))?;
    applies.then(|| {
        workload.edit([format!("tolerations={}", format_list_value(group.taints.iter().map(|taint| &taint.key)))])
    })
}
