//! Reads a scenario's inline `[cluster]` table.

use super::parameter_values::CONTROL_PLANE_ZONES;
use super::{allocatable, fargate, network};
use crate::known::catalogue::{self, InstanceType, Region, VERSIONS, VERSIONS_OF_EKS};
use crate::tables::fields::{Errors, Fields};
use crate::tables::tree::Line;
use crate::text::problem::{did_you_mean, quoted};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::parameters::VersionRule;
use sim_eks::plan::{
    AmiFamily, CapacityTypeMix, Cluster, FargateProfile, KubernetesVersion, Network, NodeGroup, Offering, Taint,
    TaintEffect, Zone, ZoneId,
};
use sim_kernel::CompactSort;
use std::collections::BTreeMap;

/// Reads a scenario's `[cluster]` table. Returns `None` if the Region, the version or the zones are invalid. The rest
/// of the scenario cannot be validated without these values.
pub(crate) fn read_inline_cluster(
    fields: &Fields,
    network: Option<&Fields>,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> Option<Cluster> {
    let mut defaults = DefaultValueRecorder { notes, source_position: errors.format_position(fields.line) };
    let region = read_region(fields, &mut defaults, errors)?;
    let version = read_version(fields, &mut defaults, errors);
    let cluster_zones = read_cluster_zones(fields, region, &mut defaults, errors)?;
    for zone in fields.texts("control_plane_zones").into_iter().flatten().filter(|it| !it.text.starts_with(region.name))
    {
        let problem = format!("expected the name of a zone of {}, found {}", region.name, quoted(&zone.text));
        errors.add(zone.line, fields.key_path("control_plane_zones"), problem);
    }
    let zones = with_control_plane_zones(cluster_zones, fields, region);
    let layout = network::read_vpc_layout(network, errors);
    let mut vpc = Network::new(&zones, &layout);
    vpc.control_plane_subnets.retain(|at| region.has_zone(&zones[vpc.subnets[*at].zone.index()].name));
    if let Some(network) = network {
        network::creation::apply(network, &mut vpc, errors);
    }
    network::declare_security_groups(network, &mut vpc, errors);
    let mut cluster = Cluster {
        name: fields.text("name").cloned().unwrap_or_default(),
        region: region.name.to_owned(),
        version: version?,
        zones,
        node_groups: Vec::new(),
        fargate_profiles: Vec::new(),
        daemon_sets: catalogue::daemon_sets(),
        zonal_shift: fields.flag("zonal_shift").copied().unwrap_or_default(),
        network: vpc,
    };
    for group in fields.tables("node_groups").into_iter().flatten() {
        let read = read_node_group(group, &mut cluster, errors);
        cluster.node_groups.extend(read);
    }
    for profile in fields.tables("fargate_profiles").into_iter().flatten() {
        let read = fargate::read_profile(profile, &cluster, errors);
        cluster.fargate_profiles.extend(read);
    }
    if let Some(text) = FargateProfile::warning(cluster.fargate_profiles.len())
        && !errors.is_from_eksctl(fields.line)
    {
        let (place, field) =
            (errors.format_position(fields.line_of("fargate_profiles")), fields.key_path("fargate_profiles"));
        notes.push(Diagnostic::new(DiagnosticKind::Quota, place, field, text));
    }
    Some(cluster)
}

/// Records a note for each cluster setting that falls back to its default.
struct DefaultValueRecorder<'a> {
    notes: &'a mut Vec<Diagnostic>,
    /// The source position of the cluster table.
    source_position: String,
}

impl DefaultValueRecorder<'_> {
    /// Adds a note that `key` defaults to `value`, unless the key is set.
    fn add_note_if_unset(&mut self, fields: &Fields, key: &str, value: &str) {
        if !fields.has(key) {
            self.add_note(fields, key, format!("{value} (default)"));
        }
    }

    fn add_note(&mut self, fields: &Fields, key: &str, text: String) {
        self.notes.push(Diagnostic::new(
            DiagnosticKind::AppliedDefault,
            self.source_position.clone(),
            fields.key_path(key),
            text,
        ));
    }
}

fn read_region(
    fields: &Fields,
    defaults: &mut DefaultValueRecorder<'_>,
    errors: &mut Errors,
) -> Option<&'static Region> {
    let name = fields.text("region")?;
    defaults.add_note_if_unset(fields, "region", name);
    let found = catalogue::region(name);
    if found.is_none() {
        let hint = did_you_mean(name, catalogue::region_names());
        let hint = if hint.is_empty() { "; expected a name such as eu-west-1".to_owned() } else { hint };
        errors.add(
            fields.line_of("region"),
            fields.key_path("region"),
            format!("unknown AWS Region {}{hint}", quoted(name)),
        );
    }
    found
}

fn read_version(
    fields: &Fields,
    defaults: &mut DefaultValueRecorder<'_>,
    errors: &mut Errors,
) -> Option<KubernetesVersion> {
    let text = fields.text("version")?;
    defaults.add_note_if_unset(fields, "version", text);
    let minor = text.strip_prefix("1.").and_then(|minor| minor.parse().ok()).filter(|minor| VERSIONS.contains(minor));
    if minor.is_none() {
        let problem =
            format!("unsupported version {}; expected 1.{} to 1.{}", quoted(text), VERSIONS.start(), VERSIONS.end());
        errors.add(fields.line_of("version"), fields.key_path("version"), problem);
    }
    if let Some(text) = minor.and_then(unsupported_version_warning)
        && !errors.is_from_eksctl(fields.line_of("version"))
    {
        let place = errors.format_position(fields.line_of("version"));
        defaults.notes.push(Diagnostic::new(DiagnosticKind::Version, place, fields.key_path("version"), text));
    }
    minor.map(|minor| KubernetesVersion { major: 1, minor })
}

/// Returns a warning if EKS does not support this minor version.
fn unsupported_version_warning(minor: u32) -> Option<String> {
    let (oldest, newest) = (*VERSIONS_OF_EKS.start(), *VERSIONS_OF_EKS.end());
    if minor > newest {
        return Some(format!(
            "Kubernetes 1.{minor} is newer than any EKS version known to this release, so it is simulated as 1.{newest}"
        ));
    }
    let differences = VersionRule::missing_in(minor).filter(|rule| rule.since <= oldest).map(|rule| rule.before);
    let differences = differences.collect::<Vec<_>>().join("; ");
    let exceptions = if differences.is_empty() { differences } else { format!(", except that {differences}") };
    (minor < oldest)
        .then(|| format!("EKS no longer supports Kubernetes 1.{minor}, so it is simulated as 1.{oldest}{exceptions}"))
}

/// Returns the names of the zones in which the cluster has subnets.
fn read_cluster_zones(
    fields: &Fields,
    region: &Region,
    defaults: &mut DefaultValueRecorder<'_>,
    errors: &mut Errors,
) -> Option<Vec<String>> {
    if let Some(&count) = fields.count("zones") {
        let names = region.first_zones(count as usize, &[]);
        return names.map_err(|problem| errors.add(fields.line_of("zones"), fields.key_path("zones"), problem)).ok();
    }
    let Some(texts) = fields.texts("zones") else {
        if fields.is_invalid("zones") {
            return None;
        }
        let names: Vec<String> = region.eligible_zones().into_iter().take(CONTROL_PLANE_ZONES).collect();
        defaults.add_note(fields, "zones", format!("{} (the first zones of the Region)", names.join(", ")));
        return Some(names);
    };
    let mut names: Vec<String> = Vec::new();
    for (index, item) in texts.iter().enumerate() {
        let field = format!("{}[{index}]", fields.key_path("zones"));
        let lower = item.text.to_ascii_lowercase();
        let name =
            region.zones().into_iter().find(|zone| *zone == lower || zone.strip_prefix(region.name) == Some(&lower));
        // A zone's index is a byte.
        let is_local = region.has_local_zone_form(&lower) && index < usize::from(u8::MAX / 2);
        match name.or(is_local.then_some(lower)) {
            None => {
                let allowed = region.zones().join(", ");
                errors.add(
                    item.line,
                    field,
                    format!("unknown zone {}; the zones of {} are {allowed}", quoted(&item.text), region.name),
                );
            }
            Some(name) if names.contains(&name) => errors.add(item.line, field, format!("duplicate zone {name}")),
            Some(name) => names.push(name),
        }
    }
    // A cluster on an Outpost, which only eksctl describes, has one zone.
    if texts.iter().filter(|it| !region.has_local_zone_form(&it.text)).count() < 2
        && !errors.is_from_eksctl(fields.line_of("zones"))
    {
        errors.add(
            fields.line_of("zones"),
            fields.key_path("zones"),
            "EKS requires subnets in at least two Availability Zones",
        );
        return None;
    }
    (names.len() == texts.len()).then_some(names)
}

/// Returns the cluster's zones. The EKS control plane spans three zones, so a cluster with fewer zones gets additional
/// zones of the Region that only the control plane uses.
fn with_control_plane_zones(cluster_zones: Vec<String>, fields: &Fields, region: &Region) -> Vec<Zone> {
    let all = cluster_zones.into_iter().map(|name| Zone { name, in_cluster: true });
    let (mut zones, local): (Vec<Zone>, Vec<Zone>) = all.partition(|zone| region.has_zone(&zone.name));
    let listed = fields.texts("control_plane_zones").into_iter().flatten().map(|it| it.text.clone());
    for name in listed.chain(region.eligible_zones()).chain(region.zones()) {
        if zones.len() < CONTROL_PLANE_ZONES && zones.iter().all(|zone| zone.name != name) {
            zones.push(Zone { name, in_cluster: false });
        }
    }
    zones.extend(local);
    zones
}

fn read_node_group(fields: &Fields, cluster: &mut Cluster, errors: &mut Errors) -> Option<NodeGroup> {
    let name = fields.text("name").cloned();
    if let Some(name) = &name
        && cluster.node_groups.iter().any(|group| group.name == *name)
    {
        errors.add(fields.line_of("name"), fields.key_path("name"), format!("duplicate node group {}", quoted(name)));
    }
    let types = read_instance_types(fields, errors);
    let sizes = read_group_sizes(fields, errors);
    let zones = read_group_zones(fields, cluster, errors);
    let taints = read_taints(fields, errors);
    let managed = fields.flag("managed").copied();
    let security_groups = read_security_groups(fields, name.as_ref(), managed, &mut cluster.network, errors);
    let public = !fields.flag("private").copied()?;
    let spot = fields.flag("spot").copied()?;
    let gpus = fields.count("gpus").map(|gpus| *gpus as u32);
    let overrides = allocatable::read(fields, errors);
    let (auto_repair, rebalance) = (fields.flag("auto_repair").copied()?, fields.flag("rebalance").copied()?);
    if auto_repair && managed == Some(false) {
        let problem = "node auto repair requires a managed node group, but this group is self-managed";
        errors.add(fields.line_of("auto_repair"), fields.key_path("auto_repair"), problem);
    }
    let (types, [min, desired, max]) = (types?, sizes?);
    let (base, percent) = (*fields.count("on_demand_base")? as u32, *fields.count("on_demand_percent")? as u32);
    let mix = (percent < 100 && !spot).then_some(CapacityTypeMix { base, percent });
    let offering = |each: &InstanceType, spot: bool| {
        let default = each.offering(each.max_pods, spot);
        overrides.apply_to(Offering { gpus: gpus.unwrap_or(default.gpus), ..default })
    };
    let mut spot_types = if spot || mix.is_some() { types.clone() } else { Vec::new() };
    if fields.flag("cheapest_spot_first") == Some(&true) {
        let price = |it: &InstanceType| it.usd_per_hour_us_east_1.unwrap_or(f64::INFINITY);
        spot_types.compact_sort_by(|a, b| price(a).total_cmp(&price(b)));
    }
    let (on_demand_types, spot_offerings) =
        (if spot { &[][..] } else { &types }, spot_types.iter().map(|each| offering(each, true)));
    Some(NodeGroup {
        name: name?,
        managed: managed?,
        offerings: on_demand_types.iter().map(|each| offering(each, false)).chain(spot_offerings).collect(),
        min,
        desired,
        max,
        subnets: cluster.network.subnets_in(zones.as_ref()?, public),
        security_groups: security_groups?,
        zones: zones?,
        labels: string_map_of(fields, "labels"),
        taints: taints?,
        auto_repair,
        stays_uneven: !rebalance,
        ami: fields.text("ami_family").map_or_else(AmiFamily::default, |name| AmiFamily::named(name)),
        volume_gib: fields.count("volume_gib").copied(),
        max_pods_given: overrides.overrides_max_pods(),
        mix,
        max_unavailable: *fields.count("max_unavailable")? as u32,
        pool: None,
    })
}

/// Returns the kubelet minor version, by group name, of each node group that is older than the control plane. A newer
/// version is ignored, because the version skew policy does not allow a kubelet to be newer than the API server.
pub(super) fn kubelet_versions(file: &Fields, cluster: &Cluster, errors: &mut Errors) -> BTreeMap<String, u32> {
    let mut versions = BTreeMap::new();
    for fields in file.table("cluster").and_then(|table| table.tables("node_groups")).into_iter().flatten() {
        let (Some(name), Some(text)) = (fields.text("name"), fields.text("version")) else { continue };
        match text.strip_prefix("1.").and_then(|minor| minor.parse::<u32>().ok()) {
            Some(minor) if minor < cluster.version.minor => _ = versions.insert(name.clone(), minor),
            Some(_) => {}
            None => {
                let problem = format!("expected a version such as \"1.34\", found {}", quoted(text));
                errors.add(fields.line_of("version"), fields.key_path("version"), problem);
            }
        }
    }
    versions
}

/// Reads a node group's instance types, in order of preference.
fn read_instance_types(fields: &Fields, errors: &mut Errors) -> Option<Vec<&'static InstanceType>> {
    // `instance_type` and `instance_types` exclude each other. If `--set` provides one key and a file provides the
    // other key, the key from `--set` is used. A value from `--set` has the line number 0.
    let is_from_command_line = |key: &str| fields.has(key) && fields.line_of(key).number == 0;
    if !fields.has("instance_types") || is_from_command_line("instance_type") && !is_from_command_line("instance_types")
    {
        let (line, field) = (fields.line_of("instance_type"), fields.key_path("instance_type"));
        return Some(vec![find_instance_type(fields.text("instance_type")?, line, field, errors)?]);
    }
    let (line, field) = (fields.line_of("instance_types"), fields.key_path("instance_types"));
    if fields.has("instance_type") && (is_from_command_line("instance_type") || !is_from_command_line("instance_types"))
    {
        errors.add(line, field, "cannot be set together with instance_type");
        return None;
    }
    let texts = fields.texts("instance_types")?;
    if texts.is_empty() {
        errors.add(line, field, "the list is empty; add an instance type or remove the key");
        return None;
    }
    let indexed = texts.iter().enumerate();
    let found = indexed.map(|(at, item)| find_instance_type(&item.text, item.line, format!("{field}[{at}]"), errors));
    found.collect::<Vec<_>>().into_iter().collect()
}

fn find_instance_type(name: &str, line: Line, field: String, errors: &mut Errors) -> Option<&'static InstanceType> {
    let found = catalogue::instance_type(name);
    if found.is_none() {
        let hint = did_you_mean(name, catalogue::instance_type_names());
        errors.add(line, field, format!("unknown EC2 instance type {}{hint}", quoted(name)));
    }
    found
}

/// Returns the security groups of a node group. If the node group does not set `security_groups`, eksctl's default
/// security groups are used.
fn read_security_groups(
    fields: &Fields,
    name: Option<&String>,
    managed: Option<bool>,
    vpc: &mut Network,
    errors: &mut Errors,
) -> Option<Vec<usize>> {
    match fields.texts("security_groups") {
        Some(names) => network::resolve_security_groups(fields, names, vpc, errors),
        None if fields.is_invalid("security_groups") => None,
        None => Some(network::creation::secure_nodes(fields, name?, managed?, vpc)),
    }
}

/// Reads a node group's minimum, desired and maximum size.
fn read_group_sizes(fields: &Fields, errors: &mut Errors) -> Option<[u32; 3]> {
    let count = |key: &str| fields.count(key).map(|count| *count as u32);
    let desired = count("desired")?;
    let min = count("min").unwrap_or(desired);
    let max = count("max").unwrap_or(desired);
    if ["min", "max"].iter().any(|key| fields.is_invalid(key)) {
        return None;
    }
    let mut reject = |key: &str, problem: String| errors.add(fields.line_of(key), fields.key_path(key), problem);
    if max < min {
        reject("max", format!("{max} is less than min ({min})"));
    } else if desired < min {
        reject("desired", format!("{desired} is less than min ({min})"));
    } else if desired > max {
        reject("desired", format!("{desired} is greater than max ({max})"));
    } else {
        return Some([min, desired, max]);
    }
    None
}

/// Returns the IDs of the zones in which the cluster has subnets. The IDs can have gaps, because `cluster.zones` lists
/// the zones that only the control plane uses before any Local Zones.
pub(crate) fn cluster_zone_ids(cluster: &Cluster) -> Vec<ZoneId> {
    let zones = (0..).map(ZoneId).zip(&cluster.zones);
    zones.filter(|(_, zone)| zone.in_cluster).map(|(id, _)| id).collect()
}

/// Returns the names of the cluster's zones, separated by commas, for use in messages.
pub(crate) fn cluster_zone_names(cluster: &Cluster) -> String {
    let cluster_zones = cluster.zones.iter().filter(|zone| zone.in_cluster);
    cluster_zones.map(|zone| zone.name.as_str()).collect::<Vec<_>>().join(", ")
}

/// Reads the zones of a node group or Fargate profile. The default is all zones of the cluster.
pub(crate) fn read_group_zones(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<Vec<ZoneId>> {
    let cluster_zones = cluster_zone_ids(cluster);
    let Some(texts) = fields.texts("zones") else { return (!fields.is_invalid("zones")).then_some(cluster_zones) };
    let mut zones = Vec::new();
    let mut is_valid = true;
    for (index, item) in texts.iter().enumerate() {
        let found = cluster.zone(&item.text).filter(|zone| cluster_zones.contains(zone));
        let problem = match found {
            None => {
                format!("unknown zone {}; the cluster's zones are {}", quoted(&item.text), cluster_zone_names(cluster))
            }
            Some(zone) if zones.contains(&zone) => format!("duplicate zone {}", quoted(&item.text)),
            Some(zone) => {
                zones.push(zone);
                continue;
            }
        };
        errors.add(item.line, format!("{}[{index}]", fields.key_path("zones")), problem);
        is_valid = false;
    }
    if texts.is_empty() {
        errors.add(
            fields.line_of("zones"),
            fields.key_path("zones"),
            "the list is empty; remove the key to use all zones of the cluster",
        );
    }
    (is_valid && !zones.is_empty()).then_some(zones)
}

pub(crate) fn read_taints(fields: &Fields, errors: &mut Errors) -> Option<Vec<Taint>> {
    let texts = fields.texts("taints").map_or(&[][..], Vec::as_slice);
    let mut taints = Vec::new();
    for (index, item) in texts.iter().enumerate() {
        match parse_taint(&item.text) {
            Some(taint) => taints.push(taint),
            None => {
                let problem = format!(
                    "expected key=value:effect or key:effect with the effect NoSchedule, PreferNoSchedule or NoExecute, found {}",
                    quoted(&item.text)
                );
                errors.add(item.line, format!("{}[{index}]", fields.key_path("taints")), problem);
            }
        }
    }
    (taints.len() == texts.len() && !fields.is_invalid("taints")).then_some(taints)
}

pub(crate) fn parse_taint(text: &str) -> Option<Taint> {
    let (pair, effect) = text.rsplit_once(':')?;
    let (key, value) = pair.split_once('=').unwrap_or((pair, ""));
    (!key.is_empty()).then_some(Taint {
        key: key.to_owned(),
        value: value.to_owned(),
        effect: parse_taint_effect(effect)?,
    })
}

pub(crate) fn parse_taint_effect(name: &str) -> Option<TaintEffect> {
    match name {
        "NoSchedule" => Some(TaintEffect::NoSchedule),
        "PreferNoSchedule" => Some(TaintEffect::PreferNoSchedule),
        "NoExecute" => Some(TaintEffect::NoExecute),
        _ => None,
    }
}

/// Reads the free-form table at `key` as a map of strings, which is empty if the key is absent.
pub(crate) fn string_map_of(fields: &Fields, key: &str) -> BTreeMap<String, String> {
    fields.leaves(key).into_iter().flatten().map(|leaf| (leaf.path.clone(), leaf.text.clone())).collect()
}

/// Returns the node groups that have `max_assumed` and no `max`.
pub(super) fn groups_with_assumed_maximum(file: &Fields) -> Vec<String> {
    let groups = file.table("cluster").and_then(|table| table.tables("node_groups")).into_iter().flatten();
    let assumed = groups.filter(|group| group.flag("max_assumed") == Some(&true) && !group.has("max"));
    assumed.filter_map(|group| group.text("name").cloned()).collect()
}
