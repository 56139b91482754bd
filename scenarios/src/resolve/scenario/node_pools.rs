//! Reads Karpenter NodePools, and derives their offerings from the instance catalogue.

pub(super) mod requirements;

use super::cluster::{read_group_zones, read_taints, string_map_of};
use super::scheduling;
use crate::known::catalogue;
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use requirements::{RequirementKind, allows_zone, offering_filter, requirement_kind};
use sim_eks::objects::{Diagnostic, DiagnosticKind, LOCAL_NVME_LABEL, canonical_label};
use sim_eks::plan::{
    AmiFamily, Cluster, Consolidation, KubernetesVersion, Network, NodeGroup, NodePool, NodeRequirement, Offering,
    Operator, Taint, TaintEffect, ZoneId,
};
use sim_eks::platform::NodeLifetime;
use sim_eks::quantity::show_duration;
use sim_kernel::SimDuration;
use std::collections::BTreeMap;

/// Adds the scenario's NodePools to the cluster. EKS Auto Mode also gets its built-in NodePools, and Karpenter gets a
/// default NodePool if the scenario lists none.
pub(super) fn resolve(
    file: &Fields,
    kind: Option<&str>,
    cluster: &mut Cluster,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) {
    let pool_tables = file.tables("node_pools").map_or(&[][..], Vec::as_slice);
    if !matches!(kind, Some("karpenter" | "auto-mode")) {
        if file.has("node_pools") {
            let problem = "NodePools require autoscaler.kind = \"karpenter\" or \"auto-mode\"";
            errors.add(file.line_of("node_pools"), "node_pools", problem);
        }
        return;
    }
    let provider =
        if kind == Some("auto-mode") { AUTO_MODE_DEFAULTS.for_version(cluster.version) } else { KARPENTER_DEFAULTS };
    for fields in pool_tables {
        rename_conflicting_node_group(fields, cluster, notes);
        if let Some(pool) = read_node_pool(fields, provider, cluster, notes, errors) {
            cluster.node_groups.push(pool);
        }
    }
    if kind == Some("auto-mode") {
        cluster.node_groups.extend([general_purpose_pool(cluster, provider, 4), system_pool(cluster, provider)]);
        let pools = cluster.node_groups.iter_mut().filter(|group| group.pool.is_some() && !group.max_pods_given);
        pools.flat_map(|pool| &mut pool.offerings).for_each(|it| it.max_pods = it.max_pods.min(AUTO_MODE_PODS_MAX));
    } else if pool_tables.is_empty() && !file.is_invalid("node_pools") {
        cluster.node_groups.push(general_purpose_pool(cluster, provider, 2));
        let text = "general-purpose, as in the Karpenter documentation: On-Demand, amd64, instance categories c, m and r, generation 3 or later";
        notes.push(Diagnostic::new(DiagnosticKind::AppliedDefault, "", "node_pools", text));
    }
    apply_reserved_enis(file, cluster);
}

/// Lowers the maximum pod count of NodePool nodes to account for Karpenter's `RESERVED_ENIS` setting. Pods cannot use
/// the IP addresses of a reserved network interface. Mirrors `ENILimitedPods` in Karpenter.
fn apply_reserved_enis(file: &Fields, cluster: &mut Cluster) {
    let reserved =
        super::autoscaler::autoscaler_table(file, "karpenter").and_then(|fields| fields.count("reserved_enis"));
    let Some(reserved) = reserved.map(|enis| *enis as u32) else { return };
    let pools = cluster.node_groups.iter_mut().filter(|group| group.pool.is_some() && !group.max_pods_given);
    for offering in pools.flat_map(|pool| &mut pool.offerings) {
        let pods = offering.max_pods.saturating_sub(reserved * offering.ipv4_per_eni.saturating_sub(1));
        offering.max_pods = if reserved < offering.max_enis { pods } else { 0 };
    }
}

const RENAMED_GROUP_SUFFIX: &str = "-nodegroup";

fn name_label(group: &NodeGroup) -> &'static str {
    if group.managed { "eks.amazonaws.com/nodegroup" } else { "alpha.eksctl.io/nodegroup-name" }
}

/// Returns the name that a node group has in the user's files and in `--set`, even if the model has renamed it.
pub fn declared_name(group: &NodeGroup) -> &str {
    let is_original = |name: &&str| group.labels.get(name_label(group)).is_some_and(|label| label == name);
    group.name.strip_suffix(RENAMED_GROUP_SUFFIX).filter(is_original).unwrap_or(&group.name)
}

/// Renames a node group that has the same name as an imported NodePool, because the model needs unique names. Its nodes
/// keep the original name in a label.
fn rename_conflicting_node_group(pool: &Fields, cluster: &mut Cluster, notes: &mut Vec<Diagnostic>) {
    let Some(name) = pool.text("name").filter(|_| pool.line.file > 0) else { return };
    let has_same_name = |group: &&mut NodeGroup| group.pool.is_none() && group.name == *name;
    let Some(group) = cluster.node_groups.iter_mut().find(has_same_name) else { return };
    group.labels.insert(name_label(group).to_owned(), name.clone());
    group.name = format!("{name}{RENAMED_GROUP_SUFFIX}");
    let text = format!("the node group {name} is renamed to {} because a NodePool has the same name", group.name);
    notes.push(Diagnostic::new(DiagnosticKind::AppliedDefault, "", "node_pools", text));
}

/// The defaults and limits that differ between self-managed Karpenter and EKS Auto Mode.
#[derive(Clone, Copy)]
struct ProviderDefaults {
    /// Minimum vCPUs of an instance. A value above 1 also excludes the sizes nano, micro and small.
    min_vcpu: u64,
    /// Whether nodes use private subnets if the VPC has any.
    prefers_private_subnets: bool,
    lifetime: NodeLifetime,
    /// The default consolidation policy.
    consolidation: Consolidation,
}

/// The defaults of self-managed Karpenter. Source: aws/karpenter-provider-aws concepts/disruption.md.
const KARPENTER_DEFAULTS: ProviderDefaults = ProviderDefaults {
    min_vcpu: 1,
    prefers_private_subnets: false,
    lifetime: NodeLifetime::KARPENTER,
    consolidation: Consolidation::WhenEmptyOrUnderutilized,
};

/// The defaults of EKS Auto Mode. Source: awsdocs/amazon-eks-user-guide,
/// create-node-pool and automode-learn-instances.
const AUTO_MODE_DEFAULTS: ProviderDefaults = ProviderDefaults {
    min_vcpu: 2,
    prefers_private_subnets: true,
    lifetime: NodeLifetime::AUTO_MODE,
    ..KARPENTER_DEFAULTS
};

/// The highest pod limit of an EKS Auto Mode node. Source: awsdocs/amazon-eks-user-guide, automode/create-node-class.
const AUTO_MODE_PODS_MAX: u32 = 110;

impl ProviderDefaults {
    /// Returns the defaults of EKS Auto Mode for the given Kubernetes version.
    /// Source: awsdocs/amazon-eks-user-guide, automode/auto-change.adoc, October 1, 2026.
    fn for_version(self, version: KubernetesVersion) -> ProviderDefaults {
        let is_balanced = (version.major, version.minor) >= (1, 37);
        ProviderDefaults {
            consolidation: if is_balanced { Consolidation::Balanced } else { self.consolidation },
            ..self
        }
    }
}

/// Returns `default` with the NodePool's `expire_after` and `termination_grace_period` applied.
fn with_pool_lifetime(fields: &Fields, default: NodeLifetime, errors: &mut Errors) -> NodeLifetime {
    let duration = |key: &str| fields.duration(key).copied();
    let expire_after = duration("expire_after").unwrap_or(default.expire_after);
    let termination_grace_period = duration("termination_grace_period").or(default.termination_grace_period);
    let line = fields.line_of("expire_after");
    if expire_after == SimDuration::ZERO {
        errors.add(line, fields.key_path("expire_after"), "must be greater than 0");
    }
    let lifetime = expire_after + termination_grace_period.unwrap_or_default();
    if default.max.is_some_and(|max| lifetime > max) {
        let problem = format!(
            "together with termination_grace_period it is {}, but EKS Auto Mode limits a node's lifetime to 21d",
            show_duration(lifetime)
        );
        errors.add(line, fields.key_path("expire_after"), problem);
    }
    NodeLifetime { expire_after, termination_grace_period, ..default }
}

fn read_node_pool(
    fields: &Fields,
    default: ProviderDefaults,
    cluster: &Cluster,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> Option<NodeGroup> {
    let name = fields.text("name")?.clone();
    if cluster.node_groups.iter().any(|group| group.name == name) {
        let problem = format!("duplicate node group or NodePool {}", quoted(&name));
        errors.add(fields.line_of("name"), fields.key_path("name"), problem);
    }
    let requirements = read_requirements_and_labels(fields, errors);
    let (line, field) = (fields.line_of("requirements"), fields.key_path("requirements"));
    let place = errors.format_position(line);
    let mut warn = |text| notes.push(Diagnostic::new(DiagnosticKind::NoNewNodes, place.clone(), field.clone(), text));
    requirements.iter().filter_map(|requirement| inexact_requirement_warning(&name, requirement)).for_each(&mut warn);
    let mut offerings = matching_offerings(&requirements, default);
    let mut zones = read_group_zones(fields, cluster, errors)?;
    zones.retain(|zone| allows_zone(&requirements, &cluster.region, &cluster.zones[zone.index()].name));
    if offerings.is_empty() || zones.is_empty() {
        let problem = match zones.is_empty() {
            true => "no zone of the cluster meets all requirements",
            false => "no known instance type with a price meets all requirements",
        };
        // A real cluster may have a NodePool that cannot launch any node. So this problem is only a warning if the
        // NodePool was imported. It is an error if the requirements come from the scenario file or from `--set`.
        match line.file > 0 && line.number > 0 {
            true => warn(format!("{problem}, so NodePool {name} is ignored")),
            false => errors.add(line, field, problem),
        }
        return None;
    }
    let max_pods = fields.count("max_pods").map(|pods| *pods as u32);
    offerings.iter_mut().for_each(|offering| offering.max_pods = max_pods.unwrap_or(offering.max_pods));
    let has_explicit_budgets = fields.has("budgets") && !fields.has("disruption_percent");
    let consolidation = match fields.text("consolidation").map(String::as_str) {
        Some("when-empty") => Consolidation::WhenEmpty,
        Some("balanced") => Consolidation::Balanced,
        Some(_) => Consolidation::WhenEmptyOrUnderutilized,
        None => default.consolidation,
    };
    let NodeLifetime { expire_after, termination_grace_period, .. } =
        with_pool_lifetime(fields, default.lifetime, errors);
    let pool = NodePool {
        weight: *fields.count("weight")? as u32,
        cpu_limit: fields.count("cpu_limit").copied(),
        consolidation,
        consolidate_after: *fields.duration("consolidate_after")?,
        budget: if has_explicit_budgets { 1.0 } else { *fields.count("disruption_percent")? as f64 / 100.0 },
        expire_after,
        termination_grace_period,
    };
    Some(NodeGroup {
        labels: string_map_of(fields, "labels"),
        taints: read_taints(fields, errors)?,
        subnets: subnets_for_private_flag(fields, cluster, &zones)
            .unwrap_or_else(|| default_subnets(cluster, &zones, default)),
        zones,
        volume_gib: fields.count("volume_gib").copied(),
        max_pods_given: max_pods.is_some(),
        ..node_group_for_pool(&name, offerings, pool, default, cluster)
    })
}

/// Returns the requirements of a NodePool, including those that its labels imply.
///
/// A label that describes the instance or the zone, such as `kubernetes.io/arch: arm64`, acts as an `In` requirement.
/// Karpenter does the same in `NewNodeClaimTemplate`.
fn read_requirements_and_labels(fields: &Fields, errors: &mut Errors) -> Vec<NodeRequirement> {
    let mut requirements = scheduling::read_requirement_list(fields, "requirements", errors);
    for (key, value) in string_map_of(fields, "labels") {
        let label = node_requirement(&canonical_label(&key), Operator::In, &[&value]);
        // Skip `kubernetes.io/os`, because the instance catalogue has no data on operating systems.
        if matches!(requirement_kind(&label), RequirementKind::Instance | RequirementKind::Zone)
            && label.key != "kubernetes.io/os"
        {
            requirements.push(label);
        }
    }
    requirements
}

/// Returns a warning if a requirement cannot be simulated exactly.
fn inexact_requirement_warning(pool: &str, requirement: &NodeRequirement) -> Option<String> {
    let key = &requirement.key;
    if requirement_kind(requirement) == RequirementKind::Unsupported {
        return Some(format!(
            "the values of {key} are unknown, so NodePool {pool} may launch nodes that the real NodePool excludes"
        ));
    }
    let compares_sizes = canonical_label(key) == LOCAL_NVME_LABEL && !requirement.values.is_empty();
    compares_sizes.then(|| {
        format!("the values of {key} are estimates, so the real NodePool {pool} may launch other instance types")
    })
}

/// Returns one subnet per zone for a NodePool that sets the `private` key: private subnets for `true`, and public
/// subnets for `false`. Returns `None` if the key is absent, or if a zone has no such subnet.
fn subnets_for_private_flag(fields: &Fields, cluster: &Cluster, zones: &[ZoneId]) -> Option<Vec<usize>> {
    let subnets = cluster.network.subnets_in(zones, !*fields.flag("private")?);
    (subnets.len() == zones.len()).then_some(subnets)
}

/// Whether a NodePool's requirements allow an offering. Returns true for a default NodePool, which has no table in the
/// scenario.
pub(super) fn allows_offering(file: &Fields, pool: &str, offering: &Offering, errors: &mut Errors) -> bool {
    let mut pool_tables = file.tables("node_pools").into_iter().flatten();
    let fields = pool_tables.find(|fields| fields.text("name").is_some_and(|name| name == pool));
    // Skip the check after an earlier error. Parsing invalid requirements again would report the same errors twice.
    let Some(fields) = fields.filter(|_| errors.is_empty()) else { return true };
    let requirements = read_requirements_and_labels(fields, errors);
    offering_filter(&requirements)(offering)
}

/// Builds the `NodeGroup` that represents a NodePool. The group spans all zones of the cluster.
fn node_group_for_pool(
    name: &str,
    offerings: Vec<Offering>,
    pool: NodePool,
    provider: ProviderDefaults,
    cluster: &Cluster,
) -> NodeGroup {
    let in_cluster = (0..).map(ZoneId).zip(&cluster.zones).filter(|(_, zone)| zone.in_cluster);
    let zones: Vec<_> = in_cluster.map(|(id, _)| id).collect();
    NodeGroup {
        name: name.to_owned(),
        managed: false,
        offerings,
        min: 0,
        desired: 0,
        max: 0,
        subnets: default_subnets(cluster, &zones, provider),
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

/// Returns the default subnets of a NodePool.
///
/// Karpenter discovers subnets by tag, but the simulator does not model tags. The NodePool therefore gets the same kind
/// of subnet (public or private) as the first node group, or as the control plane if there is no node group. EKS Auto
/// Mode always prefers private subnets.
fn default_subnets(cluster: &Cluster, zones: &[ZoneId], provider: ProviderDefaults) -> Vec<usize> {
    let private = cluster.network.subnets_in(zones, false);
    if provider.prefers_private_subnets && !private.is_empty() {
        return private;
    }
    let group_subnet = cluster.node_groups.first().and_then(|group| group.subnets.first());
    let used = group_subnet.or_else(|| cluster.network.control_plane_subnets.first());
    cluster.network.subnets_in(zones, used.is_none_or(|subnet| cluster.network.subnets[*subnet].public))
}

fn node_requirement(key: &str, operator: Operator, values: &[&str]) -> NodeRequirement {
    let values = values.iter().map(|value| (*value).to_owned()).collect();
    NodeRequirement { key: key.to_owned(), operator, values }
}

/// Builds the general-purpose NodePool of Karpenter's getting-started guide and of EKS Auto Mode. It allows instance
/// generations above `generation`.
fn general_purpose_pool(cluster: &Cluster, provider: ProviderDefaults, generation: u32) -> NodeGroup {
    let requirements = [
        node_requirement("kubernetes.io/arch", Operator::In, &["amd64"]),
        node_requirement("karpenter.sh/capacity-type", Operator::In, &["on-demand"]),
        node_requirement("karpenter.k8s.aws/instance-category", Operator::In, &["c", "m", "r"]),
        node_requirement("karpenter.k8s.aws/instance-generation", Operator::Gt, &[&generation.to_string()]),
    ];
    node_group_for_pool(
        "general-purpose",
        matching_offerings(&requirements, provider),
        default_pool_settings(provider),
        provider,
        cluster,
    )
}

/// Builds EKS Auto Mode's `system` pool, which is tainted for critical add-ons.
fn system_pool(cluster: &Cluster, provider: ProviderDefaults) -> NodeGroup {
    let (key, value, effect) = ("CriticalAddonsOnly".to_owned(), String::new(), TaintEffect::NoSchedule);
    let general = general_purpose_pool(cluster, provider, 4);
    NodeGroup { name: "system".to_owned(), taints: vec![Taint { key, value, effect }], ..general }
}

/// Returns a NodePool with Karpenter's defaults.
fn default_pool_settings(provider: ProviderDefaults) -> NodePool {
    NodePool {
        weight: 0,
        cpu_limit: None,
        consolidation: provider.consolidation,
        consolidate_after: SimDuration::ZERO,
        budget: 0.1,
        expire_after: provider.lifetime.expire_after,
        termination_grace_period: provider.lifetime.termination_grace_period,
    }
}

/// Returns the offerings that have a known price and meet all requirements. The capacity type defaults to On-Demand. As
/// in Karpenter, bare metal instance types are used only if no other type matches.
fn matching_offerings(requirements: &[NodeRequirement], provider: ProviderDefaults) -> Vec<Offering> {
    let has_requirement = |key: &str| requirements.iter().any(|requirement| requirement.key == key);
    let spot_options: &[bool] = if has_requirement("karpenter.sh/capacity-type") { &[false, true] } else { &[false] };
    let priced = catalogue::instance_types().iter().filter(|each| each.usd_per_hour_us_east_1.is_some());
    let all = priced.flat_map(|each| spot_options.iter().map(|spot| each.offering(each.max_pods, *spot)));
    let is_small = |offering: &Offering| {
        let size = offering.instance_type.rsplit('.').next().unwrap_or_default();
        offering.vcpu() < provider.min_vcpu || provider.min_vcpu > 1 && matches!(size, "nano" | "micro" | "small")
    };
    let fits = offering_filter(requirements);
    let (metal, others): (Vec<Offering>, Vec<Offering>) = all
        .filter(|offering| fits(offering) && !is_small(offering))
        .partition(|offering| offering.instance_type.contains(".metal"));
    if others.is_empty() { metal } else { others }
}
