//! NodePools of Karpenter: what it may launch, out of the catalogue of instance types.

pub(super) mod requirements;

use super::cluster::{group_zones, taints, text_map};
use super::fields::{Errors, Fields};
use super::placing;
use crate::catalogue;
use crate::problem::quoted;
use requirements::{Subject, allow_zone, instance_filter, subject};
use sim_eks::objects::{LOCAL_NVME_LABEL, canonical_label};
use sim_eks::plan::{
    AmiFamily, Cluster, Consolidation, KubernetesVersion, Network, NodeGroup, NodePool, NodeRequirement, Note,
    NoteKind, Offering, Operator, Taint, TaintEffect, ZoneId,
};
use sim_eks::quantity::show_duration;
use sim_kernel::SimDuration;
use std::collections::BTreeMap;

/// Reads the NodePools of a file into the cluster, or those that come with its autoscaler; what is wrong is noted.
pub(super) fn resolve(
    file: &Fields,
    kind: Option<&str>,
    cluster: &mut Cluster,
    notes: &mut Vec<Note>,
    errors: &mut Errors,
) {
    let listed = file.tables("node_pools").map_or(&[][..], Vec::as_slice);
    if !matches!(kind, Some("karpenter" | "auto-mode")) {
        if file.has("node_pools") {
            let problem = "NodePools require autoscaler.kind = \"karpenter\" or \"auto-mode\"";
            errors.add(file.line_of("node_pools"), "node_pools", problem);
        }
        return;
    }
    let flavour = if kind == Some("auto-mode") { AUTO_MODE.of(cluster.version) } else { KARPENTER };
    for fields in listed {
        rename_namesake(fields, cluster, notes);
        if let Some(pool) = pool(fields, flavour, cluster, notes, errors) {
            cluster.node_groups.push(pool);
        }
    }
    if kind == Some("auto-mode") {
        cluster.node_groups.extend([general_purpose(cluster, flavour, 4), system(cluster, flavour)]);
    } else if listed.is_empty() && !file.is_spoilt("node_pools") {
        cluster.node_groups.push(general_purpose(cluster, flavour, 2));
        let text = "general-purpose, as in the Karpenter documentation: On-Demand, amd64, instance categories c, m and r, generation 3 or later";
        notes.push(Note {
            kind: NoteKind::Filled,
            place: String::new(),
            field: "node_pools".to_owned(),
            text: text.to_owned(),
        });
    }
}

/// A real node group and a real NodePool may share a name, but the model needs unique ones. The group gives way, and its
/// nodes keep their label.
fn rename_namesake(pool: &Fields, cluster: &mut Cluster, notes: &mut Vec<Note>) {
    let Some(name) = pool.text("name").filter(|_| pool.line.file > 0) else { return };
    let is_namesake = |group: &&mut NodeGroup| group.pool.is_none() && group.name == *name;
    let Some(group) = cluster.node_groups.iter_mut().find(is_namesake) else { return };
    if group.managed {
        group.labels.insert("eks.amazonaws.com/nodegroup".to_owned(), name.clone());
    }
    group.name = format!("{name}-nodegroup");
    let text = format!("the node group {name} is renamed to {} because a NodePool has the same name", group.name);
    notes.push(Note { kind: NoteKind::Filled, place: String::new(), field: "node_pools".to_owned(), text });
}

/// What Karpenter itself and EKS Auto Mode do in their own ways.
#[derive(Clone, Copy)]
struct Flavour {
    /// Fewest virtual CPUs of an instance; with two or more none is nano, micro or small either.
    least_vcpu: u64,
    /// Whether nodes are in private subnets wherever there are some.
    private: bool,
    /// How long nodes live where a file says nothing of it.
    expire_after: SimDuration,
    termination_grace_period: Option<SimDuration>,
    /// The longest that both may be together.
    most: Option<SimDuration>,
    /// The policy of a pool of which a file does not say it.
    consolidation: Consolidation,
}

/// Source: aws/karpenter-provider-aws concepts/disruption.md.
const KARPENTER: Flavour = Flavour {
    least_vcpu: 1,
    private: false,
    expire_after: hours(720),
    termination_grace_period: None,
    most: None,
    consolidation: Consolidation::WhenEmptyOrUnderutilized,
};

/// Source: awsdocs/amazon-eks-user-guide, create-node-pool and automode-learn-instances: 21 days at most.
const AUTO_MODE: Flavour = Flavour {
    least_vcpu: 2,
    private: true,
    expire_after: hours(336),
    termination_grace_period: Some(hours(24)),
    most: Some(hours(21 * 24)),
    ..KARPENTER
};

impl Flavour {
    /// The same for a cluster of this version, in EKS Auto Mode.
    /// Source: awsdocs/amazon-eks-user-guide, automode/auto-change.adoc, October 1, 2026.
    fn of(self, version: KubernetesVersion) -> Flavour {
        let is_balanced = (version.major, version.minor) >= (1, 37);
        Flavour { consolidation: if is_balanced { Consolidation::Balanced } else { self.consolidation }, ..self }
    }
}

const fn hours(hours: u64) -> SimDuration {
    SimDuration::from_mins(hours * 60)
}

/// How long the nodes of a pool live.
fn life(fields: &Fields, default: Flavour, errors: &mut Errors) -> Flavour {
    let own = |key: &str| fields.duration(key).copied();
    let expire_after = own("expire_after").unwrap_or(default.expire_after);
    let termination_grace_period = own("termination_grace_period").or(default.termination_grace_period);
    let line = fields.line_of("expire_after");
    if expire_after == SimDuration::ZERO {
        errors.add(line, fields.field("expire_after"), "must be greater than 0");
    }
    let together = expire_after + termination_grace_period.unwrap_or_default();
    if default.most.is_some_and(|most| together > most) {
        let problem = format!(
            "together with termination_grace_period it is {}, but EKS Auto Mode limits a node's lifetime to 21d",
            show_duration(together)
        );
        errors.add(line, fields.field("expire_after"), problem);
    }
    Flavour { expire_after, termination_grace_period, ..default }
}

fn pool(
    fields: &Fields,
    default: Flavour,
    cluster: &Cluster,
    notes: &mut Vec<Note>,
    errors: &mut Errors,
) -> Option<NodeGroup> {
    let name = fields.text("name")?.clone();
    if cluster.node_groups.iter().any(|group| group.name == name) {
        let problem = format!("duplicate node group or NodePool {}", quoted(&name));
        errors.add(fields.line_of("name"), fields.field("name"), problem);
    }
    let requirements = placing::requirements(fields, "requirements", errors);
    let (line, field) = (fields.line_of("requirements"), fields.field("requirements"));
    let place = errors.place(line);
    let mut warn =
        |text| notes.push(Note { kind: NoteKind::Warning, place: place.clone(), field: field.clone(), text });
    requirements.iter().filter_map(|requirement| caveat(&name, requirement)).for_each(&mut warn);
    let mut offerings = offerings(&requirements, default);
    let mut zones = group_zones(fields, cluster, errors)?;
    zones.retain(|zone| allow_zone(&requirements, &cluster.region, &cluster.zones[zone.index()].name));
    if offerings.is_empty() || zones.is_empty() {
        let problem = match zones.is_empty() {
            true => "no zone of the cluster meets all requirements",
            false => "no known instance type with a price meets all requirements",
        };
        // A cluster may well have a pool that launches nothing. In a scenario or `--set` it is a mistake.
        match line.file > 0 && line.number > 0 {
            true => warn(format!("{problem}, so NodePool {name} is ignored")),
            false => errors.add(line, field, problem),
        }
        return None;
    }
    let max_pods = fields.count("max_pods").map(|pods| *pods as u32);
    offerings.iter_mut().for_each(|offering| offering.max_pods = max_pods.unwrap_or(offering.max_pods));
    let has_own_budgets = fields.has("budgets") && !fields.has("disruption_percent");
    let consolidation = match fields.text("consolidation").map(String::as_str) {
        Some("when-empty") => Consolidation::WhenEmpty,
        Some("balanced") => Consolidation::Balanced,
        Some(_) => Consolidation::WhenEmptyOrUnderutilized,
        None => default.consolidation,
    };
    let Flavour { expire_after, termination_grace_period, .. } = life(fields, default, errors);
    let pool = NodePool {
        weight: *fields.count("weight")? as u32,
        cpu_limit: fields.count("cpu_limit").copied(),
        consolidation,
        consolidate_after: *fields.duration("consolidate_after")?,
        budget: if has_own_budgets { 1.0 } else { *fields.count("disruption_percent")? as f64 / 100.0 },
        expire_after,
        termination_grace_period,
    };
    Some(NodeGroup {
        labels: text_map(fields, "labels"),
        taints: taints(fields, errors)?,
        subnets: chosen_subnets(fields, cluster, &zones).unwrap_or_else(|| subnets(cluster, &zones, default)),
        zones,
        volume_gib: fields.count("volume_gib").copied(),
        max_pods_given: max_pods.is_some(),
        ..group(&name, offerings, pool, default, cluster)
    })
}

/// The warning for a requirement that is not simulated exactly.
fn caveat(pool: &str, requirement: &NodeRequirement) -> Option<String> {
    let key = &requirement.key;
    if subject(requirement) == Subject::Unknown {
        return Some(format!(
            "the values of {key} are unknown, so NodePool {pool} may launch nodes that the real NodePool excludes"
        ));
    }
    let compares_sizes = canonical_label(key) == LOCAL_NVME_LABEL && !requirement.values.is_empty();
    compares_sizes.then(|| {
        format!("the values of {key} are estimates, so the real NodePool {pool} may launch other instance types")
    })
}

/// The subnets of a pool that says whether it is private, if the VPC has such a subnet in each of its zones.
fn chosen_subnets(fields: &Fields, cluster: &Cluster, zones: &[ZoneId]) -> Option<Vec<usize>> {
    let subnets = cluster.network.subnets_in(zones, !*fields.flag("private")?);
    (subnets.len() == zones.len()).then_some(subnets)
}

/// Whether the requirements of a pool allow an offering. A built-in pool allows any that it has launched.
pub(super) fn allows(file: &Fields, pool: &str, offering: &Offering, errors: &mut Errors) -> bool {
    let mut listed = file.tables("node_pools").into_iter().flatten();
    let fields = listed.find(|fields| fields.text("name").is_some_and(|name| name == pool));
    // Reading wrong requirements again would repeat their errors.
    let Some(fields) = fields.filter(|_| errors.are_none()) else { return true };
    let requirements = placing::requirements(fields, "requirements", errors);
    instance_filter(&requirements)(offering)
}

/// A pool over all zones of the cluster.
fn group(name: &str, offerings: Vec<Offering>, pool: NodePool, flavour: Flavour, cluster: &Cluster) -> NodeGroup {
    let own = (0..).map(ZoneId).zip(&cluster.zones).filter(|(_, zone)| zone.in_cluster);
    let zones: Vec<_> = own.map(|(id, _)| id).collect();
    NodeGroup {
        name: name.to_owned(),
        managed: false,
        offerings,
        min: 0,
        desired: 0,
        max: 0,
        subnets: subnets(cluster, &zones, flavour),
        zones,
        security_groups: vec![Network::CLUSTER_GROUP],
        labels: BTreeMap::new(),
        taints: Vec::new(),
        auto_repair: false,
        stays_uneven: true,
        ami: AmiFamily::default(),
        volume_gib: None,
        max_pods_given: false,
        mix: None,
        max_unavailable: 1,
        pool: Some(pool),
    }
}

/// Karpenter finds subnets by their tags: those of the node groups have them, or else those of the control plane.
fn subnets(cluster: &Cluster, zones: &[ZoneId], flavour: Flavour) -> Vec<usize> {
    let private = cluster.network.subnets_in(zones, false);
    if flavour.private && !private.is_empty() {
        return private;
    }
    let of_groups = cluster.node_groups.first().and_then(|group| group.subnets.first());
    let used = of_groups.or_else(|| cluster.network.control_plane_subnets.first());
    cluster.network.subnets_in(zones, used.is_none_or(|subnet| cluster.network.subnets[*subnet].public))
}

fn require(key: &str, operator: Operator, values: &[&str]) -> NodeRequirement {
    let values = values.iter().map(|value| (*value).to_owned()).collect();
    NodeRequirement { key: key.to_owned(), operator, values }
}

/// The pool that Karpenter's documentation begins with, and that EKS Auto Mode has, of generations above a number.
fn general_purpose(cluster: &Cluster, flavour: Flavour, generation: u32) -> NodeGroup {
    let requirements = [
        require("kubernetes.io/arch", Operator::In, &["amd64"]),
        require("karpenter.sh/capacity-type", Operator::In, &["on-demand"]),
        require("karpenter.k8s.aws/instance-category", Operator::In, &["c", "m", "r"]),
        require("karpenter.k8s.aws/instance-generation", Operator::Gt, &[&generation.to_string()]),
    ];
    group("general-purpose", offerings(&requirements, flavour), usual_pool(flavour), flavour, cluster)
}

/// The pool of EKS Auto Mode for add-ons, which bear its taint.
fn system(cluster: &Cluster, flavour: Flavour) -> NodeGroup {
    let (key, value, effect) = ("CriticalAddonsOnly".to_owned(), String::new(), TaintEffect::NoSchedule);
    let general = general_purpose(cluster, flavour, 4);
    NodeGroup { name: "system".to_owned(), taints: vec![Taint { key, value, effect }], ..general }
}

/// Karpenter's defaults.
fn usual_pool(flavour: Flavour) -> NodePool {
    NodePool {
        weight: 0,
        cpu_limit: None,
        consolidation: flavour.consolidation,
        consolidate_after: SimDuration::ZERO,
        budget: 0.1,
        expire_after: flavour.expire_after,
        termination_grace_period: flavour.termination_grace_period,
    }
}

/// What fulfils all requirements and has a price. Where nothing is said of how instances are bought, they are On-Demand.
/// Bare metal is left out where there is anything else, as Karpenter does it.
fn offerings(requirements: &[NodeRequirement], flavour: Flavour) -> Vec<Offering> {
    let says = |key: &str| requirements.iter().any(|requirement| requirement.key == key);
    let kinds: &[bool] = if says("karpenter.sh/capacity-type") { &[false, true] } else { &[false] };
    let priced = catalogue::instance_types().iter().filter(|each| each.usd_per_hour_us_east_1.is_some());
    let all = priced.flat_map(|each| kinds.iter().map(|spot| each.offering(each.max_pods, *spot)));
    let is_small = |offering: &Offering| {
        let size = offering.instance_type.rsplit('.').next().unwrap_or_default();
        offering.vcpu() < flavour.least_vcpu || flavour.least_vcpu > 1 && matches!(size, "nano" | "micro" | "small")
    };
    let fits = instance_filter(requirements);
    let (metal, others): (Vec<Offering>, Vec<Offering>) = all
        .filter(|offering| fits(offering) && !is_small(offering))
        .partition(|offering| offering.instance_type.contains(".metal"));
    if others.is_empty() { metal } else { others }
}
