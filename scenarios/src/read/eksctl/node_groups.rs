//! Reads node groups: names, sizes, zones, labels and taints. eksctl's defaults are applied to missing fields.

use super::findings::Findings;
use super::network::{Network, read_zone_list};
use super::raw_node_group::{RawNodeGroup, raw_node_groups};
use super::schema_validation::join_path;
use super::{instance_types, is_feature_enabled, max_pods, security_groups};
use crate::tables::table_builder::Table;
use crate::tables::tree::{self, Line};
use crate::text::problem::did_you_mean;
use crate::text::yaml::{Entry, Node, Value, truncate_for_message};
use sim_eks::objects::DiagnosticKind;
use sim_eks::plan::{AmiFamily, Taint, TaintEffect, ZoneId};
use sim_kernel::SortedMap;
use std::collections::BTreeMap;

/// Maximum number of nodes in a cluster: the EKS limit.
const NODES_MAX: i64 = 100_000;
/// Maximum number of node groups, far above the EKS quota.
const NODE_GROUPS_MAX: usize = 1000;
/// eksctl's default node group size.
const DEFAULT_GROUP_SIZE: u32 = 2;

/// An entry of `cluster.node_groups`, with the sizes that validation needs.
pub(super) struct TranslatedGroup {
    pub table: Table,
    pub desired: u32,
    pub max: u32,
}

/// Reads all node groups. `network` is `None` if the Region is invalid, and the groups then have no zones.
pub(super) fn read(
    root: &Node,
    cluster: &str,
    mut network: Option<&mut Network>,
    findings: &mut Findings<'_>,
) -> Vec<TranslatedGroup> {
    let mut groups = raw_node_groups(root);
    if groups.len() > NODE_GROUPS_MAX {
        findings.add_error(
            0,
            "nodeGroups",
            format!("expected at most {NODE_GROUPS_MAX} node groups, found {}", groups.len()),
        );
        groups.truncate(NODE_GROUPS_MAX);
    }
    check_names(&groups, findings);
    let mut read = Vec::new();
    for group in &groups {
        read.push(read_node_group(group, root, cluster, network.as_deref_mut(), findings));
    }
    let nodes: i64 = read.iter().map(|group| i64::from(group.desired)).sum();
    if nodes > NODES_MAX {
        findings.add_error(
            0,
            "nodeGroups",
            format!("expected at most {NODES_MAX} nodes in total (the EKS limit), found {nodes}"),
        );
    }
    read
}

fn read_node_group(
    group: &RawNodeGroup<'_>,
    root: &Node,
    cluster: &str,
    network: Option<&mut Network>,
    findings: &mut Findings<'_>,
) -> TranslatedGroup {
    let line_of = |field| Line::from(group.get(field).map_or(group.node.line, |entry| entry.line));
    let text = |field| group.get(field).and_then(|entry| entry.node.text()).unwrap_or_default();
    let (line, mut table) = (line_of("name"), Table::new(line_of("name")));
    table.set_text("name", line, text("name"));
    let (min, desired, max) = read_sizes(group, findings);
    for (key, field, size) in
        [("min", "minSize", min), ("desired", "desiredCapacity", desired), ("max", "maxSize", max)]
    {
        // A size that eksctl derives from another has no line.
        table.set_integer(key, group.get(field).map_or(0, |entry| entry.line).into(), size.into());
    }
    let mut is_private = false;
    if let Some(network) = network {
        let subnets = node_group_subnets(group, network, root, findings);
        is_private = subnets.iter().any(|(_, at)| !network.vpc.subnets[*at].public);
        network.place("node_groups", text("name"), &subnets, &mut table);
        security_groups::write(group, &network.vpc, &mut table, findings);
    }
    let selection = instance_types::read(group, findings);
    let max_pods = max_pods::read(group, root, &selection, findings);
    note_windows_not_modelled(group, findings);
    selection.write(&max_pods, super::reservations::read(group, findings), &mut table);
    let (labels, taints) = (read_labels(group, cluster), read_taints(group, findings));
    table.set_text_map("tags", line, super::tags::node_group_tags(root, group, &labels, &taints, cluster));
    // Without the key, the group would be assumed to have the tags that it needs.
    table.set("tags", line, tree::Node::Table(Vec::new()));
    table.set_text_map("labels", line_of("labels"), labels);
    table.set_text_list("taints", line_of("taints"), taints.iter().map(Taint::to_string));
    for (key, flag, default) in [
        ("managed", group.managed, true),
        ("private", is_private, false),
        ("auto_repair", is_feature_enabled(group.node, "nodeRepairConfig"), false),
        ("rebalance", !is_az_rebalance_suspended(group, findings), true),
    ] {
        if flag != default {
            table.set_flag(key, line, flag);
        }
    }
    let family = AmiFamily::named(text("amiFamily"));
    if family != AmiFamily::default() {
        table.set_text("ami_family", line_of("amiFamily"), format!("{family:?}"));
    }
    // EKS updates at most 100 nodes at once, and an EBS volume has at most 64 TiB.
    if let nodes @ 2.. = max_unavailable(group, desired) {
        table.set_integer("max_unavailable", line_of("updateConfig"), nodes.min(100).into());
    }
    if let Some(gib @ 1..) = volume_gib(group) {
        table.set_integer("volume_gib", line_of("volumeSize"), gib.min(65_536));
    }
    if text("cpuCredits") == "standard" {
        table.set_text("cpu_credits", line_of("cpuCredits"), "standard");
    }
    TranslatedGroup { table, desired, max }
}

/// Adds a note if the node group runs Windows. The simulation models only the boot, registration and cost of Windows
/// nodes.
fn note_windows_not_modelled(group: &RawNodeGroup<'_>, findings: &mut Findings<'_>) {
    if let Some(entry) = group.get("amiFamily").filter(|_| is_windows(group)) {
        let text = "Windows is not modeled: the nodes boot and are billed, and only pods that select \
             kubernetes.io/os=windows run on them";
        findings.note_not_modelled(entry.line, group.path("amiFamily"), text);
    }
}

fn is_windows(group: &RawNodeGroup<'_>) -> bool {
    let family = group.get("amiFamily").and_then(|entry| entry.node.text()).unwrap_or_default();
    family.to_ascii_lowercase().starts_with("windows")
}

/// Whether the Auto Scaling group's AZRebalance process is suspended.
fn is_az_rebalance_suspended(group: &RawNodeGroup<'_>, findings: &mut Findings<'_>) -> bool {
    let mut suspended = false;
    for (index, node) in group.get("asgSuspendProcesses").into_iter().flat_map(|entry| entry.node.items()) {
        match node.text() {
            Some("AZRebalance") => suspended = true,
            Some(other) => {
                let text = format!("{} has no effect on the simulation", truncate_for_message(other));
                findings.note_not_modelled(node.line, format!("{}[{index}]", group.path("asgSuspendProcesses")), text);
            }
            None => {}
        }
    }
    suspended
}

/// Returns how many nodes may be unavailable during an update. A percentage rounds up.
fn max_unavailable(group: &RawNodeGroup<'_>, nodes: u32) -> u32 {
    let config = group.get("updateConfig");
    let count = |field: &str| config?.node.get(field)?.node.integer().and_then(|count| u32::try_from(count).ok());
    let from_percentage =
        count("maxUnavailablePercentage").map(|percent| nodes.saturating_mul(percent.min(100)).div_ceil(100));
    count("maxUnavailable").or(from_percentage).unwrap_or(1).max(1)
}

/// Returns the root volume size in GiB, if it is set.
fn volume_gib(group: &RawNodeGroup<'_>) -> Option<u64> {
    group.get("volumeSize")?.node.integer().and_then(|size| u64::try_from(size).ok())
}

fn check_names(groups: &[RawNodeGroup<'_>], findings: &mut Findings<'_>) {
    let mut seen: SortedMap<&str, usize> = SortedMap::new();
    for group in groups {
        let Some(entry) = group.get("name") else {
            findings.add_error(
                group.node.line,
                group.path("name"),
                "missing required field; every node group needs a unique name",
            );
            continue;
        };
        let Some(name) = entry.node.text() else { continue };
        if let Some(first) = seen.insert(name, entry.line) {
            let problem = format!("duplicate node group name {name}, first used on line {first}");
            findings.add_error(entry.line, group.path("name"), problem);
        }
        check_name(name, entry.line, &group.path("name"), findings);
    }
}

/// Checks that a cluster or node group name has only the characters that eksctl allows. eksctl restricts them because
/// it uses the name in CloudFormation resource names.
pub(super) fn check_name(name: &str, line: usize, path: &str, findings: &mut Findings<'_>) {
    if name.is_empty() {
        findings.add_error(line, path, "must not be empty");
        return;
    }
    let is_valid = name.starts_with(|c: char| c.is_ascii_alphanumeric());
    let is_valid = is_valid && name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.'));
    if !is_valid {
        findings.add_error(
            line,
            path,
            format!("expected a name of letters, digits and hyphens, found {}", truncate_for_message(name)),
        );
    } else if name.contains(['_', '.']) {
        findings.add_note(
            DiagnosticKind::RejectedSetting,
            line,
            path,
            format!("eksctl accepts only letters, digits and hyphens, found {name}"),
        );
    }
}

/// Returns the minimum, desired and maximum size, with eksctl's defaults.
fn read_sizes(group: &RawNodeGroup<'_>, findings: &mut Findings<'_>) -> (u32, u32, u32) {
    let mut configured = |field: &str| {
        let entry = group.get(field)?;
        let size = entry.node.integer()?;
        if !(0..=NODES_MAX).contains(&size) {
            let problem = format!("expected 0 to {NODES_MAX} nodes, found {size}");
            findings.add_error(entry.line, group.path(field), problem);
            return None;
        }
        Some((size as u32, entry.line))
    };
    let (min, desired, max) = (configured("minSize"), configured("desiredCapacity"), configured("maxSize"));
    let line = group.node.line;
    let min_size = min.or(desired).map_or(DEFAULT_GROUP_SIZE, |(size, _)| size);
    let desired_size = desired.map_or(min_size, |(size, _)| size);
    let mut max_size = max.or(desired).map_or(min_size, |(size, _)| size);
    if group.managed && max_size == 0 {
        max_size = 1;
        findings.note_applied_default(
            max.map_or(line, |(_, line)| line),
            group.path("maxSize"),
            "1 (the minimum that EKS allows)",
        );
    } else if max.is_none() {
        let why = if desired.is_some() { "desiredCapacity" } else { "minSize" };
        findings.note_applied_default(line, group.path("maxSize"), format!("{max_size} (eksctl defaults to {why})"));
    }
    if min.is_none() {
        let why = if desired.is_some() { "eksctl defaults to desiredCapacity" } else { "eksctl's default" };
        findings.note_applied_default(line, group.path("minSize"), format!("{min_size} ({why})"));
    }
    if desired.is_none() {
        let text = format!("{desired_size} (the group starts at its minSize)");
        findings.note_applied_default(line, group.path("desiredCapacity"), text);
    }
    check_sizes(group, min, desired, max, findings);
    (min_size, desired_size, max_size)
}

/// A node count and its line in the file, or `None` if the field is absent.
type ConfiguredSize = Option<(u32, usize)>;

fn check_sizes(
    group: &RawNodeGroup<'_>,
    min: ConfiguredSize,
    desired: ConfiguredSize,
    max: ConfiguredSize,
    findings: &mut Findings<'_>,
) {
    if let (Some((desired, line)), Some((min, _))) = (desired, min)
        && desired < min
    {
        let problem = format!("expected at least minSize {min}, found {desired}");
        findings.add_error(line, group.path("desiredCapacity"), problem);
    }
    if let (Some((desired, line)), Some((max, _))) = (desired, max)
        && desired > max
    {
        let problem = format!("expected at most maxSize {max}, found {desired}");
        findings.add_error(line, group.path("desiredCapacity"), problem);
    }
    match (min, max) {
        (Some((min, _)), Some((max, line))) if max < min => {
            let problem = format!("expected at least minSize {min}, found {max}");
            findings.add_error(line, group.path("maxSize"), problem);
        }
        (None, Some((max, line))) if desired.is_none() && max < DEFAULT_GROUP_SIZE => {
            let problem =
                format!("expected at least minSize, which defaults to {DEFAULT_GROUP_SIZE}, found {max}; set minSize");
            findings.add_error(line, group.path("maxSize"), problem);
        }
        _ => {}
    }
}

/// A zone, and the index of the subnet that a node group uses in that zone.
type ZonalSubnet = (ZoneId, usize);

/// Returns a group's subnet in each of its zones.
fn node_group_subnets(
    group: &RawNodeGroup<'_>,
    network: &Network,
    root: &Node,
    findings: &mut Findings<'_>,
) -> Vec<ZonalSubnet> {
    check_private_networking(group, root, findings);
    let local = group.get("localZones").filter(|entry| entry.node.items().count() > 0);
    let named = group.get("availabilityZones").filter(|entry| entry.node.items().count() > 0);
    let subnets = group.get("subnets").filter(|entry| entry.node.items().count() > 0);
    let zonal_subnets = match (local, named, subnets) {
        (_, Some(zones), Some(subnets)) => {
            let problem = "cannot be set together with availabilityZones, because the subnets determine the zones";
            findings.add_error(zones.line.max(subnets.line), group.path("subnets"), problem);
            Vec::new()
        }
        (Some(local), Some(zones), None) => {
            let problem = "cannot be set together with availabilityZones";
            findings.add_error(local.line.max(zones.line), group.path("localZones"), problem);
            Vec::new()
        }
        (Some(entry), None, _) => {
            subnets_in_zones(group, network, resolve_zones(group, entry, "localZones", network, findings), findings)
        }
        (None, Some(entry), None) => subnets_in_zones(
            group,
            network,
            resolve_zones(group, entry, "availabilityZones", network, findings),
            findings,
        ),
        (None, None, Some(entry)) => resolve_subnets(group, entry, network, findings),
        (None, None, None) => subnets_in_zones(group, network, default_zones(group, network, findings), findings),
    };
    keep_one_subnet_if_efa(group, zonal_subnets, network, findings)
}

/// Returns the subnet that a node group uses in each of `zones`. The subnets are private if `privateNetworking` is set,
/// and public otherwise.
fn subnets_in_zones(
    group: &RawNodeGroup<'_>,
    network: &Network,
    zones: Vec<ZoneId>,
    findings: &mut Findings<'_>,
) -> Vec<ZonalSubnet> {
    let public = group.boolean("privateNetworking") != Some(true);
    let subnets = &network.vpc.subnets;
    let with_several_subnets = zones.iter().filter(|zone| {
        let matching =
            network.existing_subnets.iter().filter(|subnet| subnet.zone == **zone && subnet.public == public);
        matching.count() > 1
    });
    for zone in with_several_subnets {
        let name = network.format_zone_names(&[*zone]);
        let text = format!("{name} has several subnets, and all nodes in that zone use the first");
        findings.note_not_modelled(group.node.line, group.path("subnets"), text);
    }
    let zonal_subnet = |zone: ZoneId| {
        let matching = network.vpc.subnet_in(zone, public);
        let any = || subnets.iter().position(|subnet| subnet.zone == zone);
        Some((zone, matching.or_else(any)?))
    };
    zones.into_iter().filter_map(zonal_subnet).collect()
}

/// Keeps only the first subnet of a node group that uses the Elastic Fabric Adapter (EFA), because eksctl puts all such
/// nodes in one subnet.
fn keep_one_subnet_if_efa(
    group: &RawNodeGroup<'_>,
    mut zonal_subnets: Vec<ZonalSubnet>,
    network: &Network,
    findings: &mut Findings<'_>,
) -> Vec<ZonalSubnet> {
    if group.boolean("efaEnabled") == Some(true) && zonal_subnets.len() > 1 {
        zonal_subnets.truncate(1);
        let text = format!(
            "{} is assumed, because eksctl puts all EFA nodes in one arbitrary subnet",
            network.format_zone_names(&[zonal_subnets[0].0])
        );
        findings.note_applied_default(group.node.line, group.path("availabilityZones"), text);
    }
    zonal_subnets
}

fn check_private_networking(group: &RawNodeGroup<'_>, root: &Node, findings: &mut Findings<'_>) {
    let enabled = root.get("privateCluster").and_then(|private| private.node.get("enabled"));
    if enabled.and_then(|entry| entry.node.boolean()) != Some(true) {
        return;
    }
    if group.boolean("privateNetworking") != Some(true) {
        let line = group.get("privateNetworking").map_or(group.node.line, |entry| entry.line);
        let problem = "must be true, because the cluster is fully private (privateCluster.enabled)";
        findings.add_error(line, group.path("privateNetworking"), problem);
    }
}

fn resolve_zones(
    group: &RawNodeGroup<'_>,
    entry: &Entry,
    field: &str,
    network: &Network,
    findings: &mut Findings<'_>,
) -> Vec<ZoneId> {
    let local = field == "localZones";
    let path = group.path(field);
    let mut zones = Vec::new();
    for (name, line) in read_zone_list(&entry.node, &path, network.region, local, findings) {
        match network.find_zone(&name) {
            Some(zone) => zones.push(zone),
            None => {
                let expected = if local { "listed in localZones" } else { "a zone of the cluster's subnets:" };
                let cluster_zones = network.format_zone_names(&network.cluster_zones());
                let known = if local { String::new() } else { format!(" {cluster_zones}") };
                findings.add_error(line, path.as_str(), format!("{name} is not {expected}{known}"));
            }
        }
    }
    let private = group.boolean("privateNetworking") == Some(true);
    let has_subnet =
        |zone: &ZoneId| network.existing_subnets.iter().any(|subnet| subnet.zone == *zone && subnet.public != private);
    if let Some(zone) = zones.iter().find(|zone| !network.existing_subnets.is_empty() && !has_subnet(zone)) {
        let kind = if private { "private" } else { "public" };
        let problem = format!(
            "there is no {kind} subnet in {}{}",
            network.format_zone_names(&[*zone]),
            private_networking_hint(private)
        );
        findings.add_error(entry.line, path, problem);
    }
    zones
}

fn private_networking_hint(private: bool) -> &'static str {
    if private { "" } else { "; to use the private subnets, set privateNetworking: true" }
}

fn resolve_subnets(
    group: &RawNodeGroup<'_>,
    entry: &Entry,
    network: &Network,
    findings: &mut Findings<'_>,
) -> Vec<ZonalSubnet> {
    let mut zonal_subnets: Vec<ZonalSubnet> = Vec::new();
    for (index, item) in entry.node.items() {
        let Some(name) = item.text() else { continue };
        let path = format!("{}[{index}]", group.path("subnets"));
        let Some(zonal_subnet) = resolve_subnet(group, name, item.line, &path, zonal_subnets.len(), network, findings)
        else {
            continue;
        };
        if zonal_subnets.iter().all(|known| known.0 != zonal_subnet.0) {
            zonal_subnets.push(zonal_subnet);
        } else if !zonal_subnets.contains(&zonal_subnet) {
            let zone = network.format_zone_names(&[zonal_subnet.0]);
            let text = format!("this second subnet in {zone} is ignored, and all nodes in that zone use the first");
            findings.note_not_modelled(item.line, path, text);
        }
    }
    zonal_subnets
}

/// Resolves a subnet that a node group refers to, either by subnet ID or by its key in `vpc.subnets`.
fn resolve_subnet(
    group: &RawNodeGroup<'_>,
    name: &str,
    line: usize,
    path: &str,
    position: usize,
    network: &Network,
    findings: &mut Findings<'_>,
) -> Option<ZonalSubnet> {
    let private = group.boolean("privateNetworking") == Some(true);
    let in_zone = |zone: ZoneId| Some((zone, *network.vpc.subnets_in(&[zone], !private).first()?));
    let subnets = network.existing_subnets.iter().enumerate();
    let named = subnets.filter(|(_, subnet)| subnet.name == name || subnet.id.as_deref() == Some(name));
    if let Some((index, subnet)) = named.min_by_key(|(_, subnet)| subnet.public == private) {
        if subnet.public == private && !private {
            let problem = format!("{name} is a private subnet{}", private_networking_hint(private));
            findings.add_error(line, path, problem);
        } else if subnet.public == private {
            findings.add_note(
                DiagnosticKind::IgnoredInput,
                line,
                path,
                format!("{name} is a public subnet, although privateNetworking is set"),
            );
        }
        return Some((subnet.zone, index));
    }
    if let Some(zone) = network.find_zone(name).filter(|_| network.existing_subnets.is_empty()) {
        return in_zone(zone);
    }
    if name.starts_with("subnet-") {
        let cluster_zones = network.cluster_zones();
        let zone = *cluster_zones.get(position % cluster_zones.len().max(1))?;
        let text = format!(
            "{} is assumed, because the file does not give the zone of {name} (zones are assigned in order)",
            network.format_zone_names(&[zone])
        );
        findings.note_applied_default(line, path, text);
        return in_zone(zone);
    }
    findings.add_error(line, path, format!("unknown subnet {name}; {}", known_subnets_hint(name, network)));
    None
}

fn known_subnets_hint(name: &str, network: &Network) -> String {
    let known = || network.existing_subnets.iter().map(|subnet| subnet.name.as_str());
    let allowed = known().collect::<Vec<_>>().join(", ");
    if allowed.is_empty() {
        return "expected a subnet ID (subnet-...)".to_owned();
    }
    format!("vpc.subnets has {allowed}{}", did_you_mean(name, known()))
}

/// Returns the zones of a node group that lists neither zones nor subnets: every zone with a public subnet, or with a
/// private one if `privateNetworking` is set.
fn default_zones(group: &RawNodeGroup<'_>, network: &Network, findings: &mut Findings<'_>) -> Vec<ZoneId> {
    let private = group.boolean("privateNetworking") == Some(true);
    if group.get("privateNetworking").is_none() {
        findings.note_applied_default(
            group.node.line,
            group.path("privateNetworking"),
            "false, so the nodes are in the public subnets",
        );
    }
    if network.existing_subnets.is_empty() {
        return network.cluster_zones();
    }
    let mut zones: Vec<ZoneId> = Vec::new();
    for subnet in network.existing_subnets.iter().filter(|subnet| subnet.public != private) {
        if !zones.contains(&subnet.zone) {
            zones.push(subnet.zone);
        }
    }
    if zones.is_empty() {
        let line = group.get("privateNetworking").map_or(group.node.line, |entry| entry.line);
        let problem = match private {
            true => "cannot be true, because vpc.subnets has only public subnets",
            false => "must be true, because vpc.subnets has only private subnets",
        };
        findings.add_error(line, group.path("privateNetworking"), problem);
    }
    zones
}

/// Returns the labels of a node group's nodes. Labels that depend on the individual instance, such as its type and
/// zone, are not included.
fn read_labels(group: &RawNodeGroup<'_>, cluster: &str) -> BTreeMap<String, String> {
    let text = |field: &str| group.get(field).and_then(|entry| entry.node.text()).unwrap_or_default();
    let mut added = vec![
        ("alpha.eksctl.io/cluster-name", cluster),
        ("alpha.eksctl.io/nodegroup-name", text("name")),
        ("kubernetes.io/os", if is_windows(group) { "windows" } else { "linux" }),
    ];
    if group.managed {
        added.push(("eks.amazonaws.com/nodegroup", text("name")));
    }
    let mut labels: BTreeMap<String, String> =
        added.into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
    for entry in group.get("labels").map_or(&[][..], |entry| entry.node.entries()) {
        labels.insert(entry.key.clone(), entry.node.as_string());
    }
    labels
}

fn read_taints(group: &RawNodeGroup<'_>, findings: &mut Findings<'_>) -> Vec<Taint> {
    let Some(entry) = group.get("taints") else { return Vec::new() };
    if let Value::Map(_) = entry.node.value {
        return read_legacy_taints(group, &entry.node, findings);
    }
    let mut taints = Vec::new();
    for (index, node) in entry.node.items() {
        let path = format!("{}[{index}]", group.path("taints"));
        let text = |field: &str| node.get(field).and_then(|field| field.node.text());
        let Some(key) = text("key") else {
            findings.add_error(
                node.line,
                join_path(&path, "key"),
                "missing required field; a taint needs a key and an effect",
            );
            continue;
        };
        let line = node.get("effect").map_or(node.line, |effect| effect.line);
        let effect =
            parse_taint_effect(text("effect").unwrap_or_default(), line, &join_path(&path, "effect"), findings);
        let value = node.get("value").map_or_else(String::new, |value| value.node.as_string());
        taints.extend(effect.map(|effect| Taint { key: key.to_owned(), value, effect }));
    }
    taints
}

/// Parses taints in the legacy format `key: value:effect`.
fn read_legacy_taints(group: &RawNodeGroup<'_>, node: &Node, findings: &mut Findings<'_>) -> Vec<Taint> {
    let mut taints = Vec::new();
    if group.managed {
        let problem = "expected a list (`- key: ...`, `effect: ...`) in a managed node group, found a mapping";
        findings.add_error(node.line, group.path("taints"), problem);
        return taints;
    }
    for entry in node.entries() {
        let text = entry.node.text().unwrap_or_default();
        let (value, effect) = text.rsplit_once(':').unwrap_or(("", text));
        let path = join_path(&group.path("taints"), &entry.key);
        if let Some(effect) = parse_taint_effect(effect, entry.line, &path, findings) {
            taints.push(Taint { key: entry.key.clone(), value: value.to_owned(), effect });
        }
    }
    taints
}

fn parse_taint_effect(text: &str, line: usize, path: &str, findings: &mut Findings<'_>) -> Option<TaintEffect> {
    let effects = ["NoSchedule", "PreferNoSchedule", "NoExecute"];
    match text {
        "NoSchedule" => Some(TaintEffect::NoSchedule),
        "PreferNoSchedule" => Some(TaintEffect::PreferNoSchedule),
        "NoExecute" => Some(TaintEffect::NoExecute),
        _ => {
            let found = if text.is_empty() { "nothing" } else { text };
            let hint = did_you_mean(text, effects.into_iter());
            findings.add_error(line, path, format!("expected one of {}, found {found}{hint}", effects.join(", ")));
            None
        }
    }
}
