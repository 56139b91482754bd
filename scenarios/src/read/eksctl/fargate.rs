//! Reads Fargate profiles: names, selectors and private subnets.

use super::findings::Findings;
use super::network::Network;
use crate::tables::table_builder::Table;
use crate::text::yaml::{Entry, Node, truncate_for_message};
use sim_eks::objects::DiagnosticKind;
use sim_eks::plan::{FargateProfile, ZoneId};
use sim_kernel::SortedMap;

/// Reads all Fargate profiles. `network` is `None` if the Region is invalid, and the profiles then have no subnets.
pub(super) fn read(root: &Node, mut network: Option<&mut Network>, findings: &mut Findings<'_>) -> Vec<Table> {
    let Some(profiles) = root.get("fargateProfiles") else { return Vec::new() };
    if profiles.node.items().count() > 0
        && network.as_ref().is_some_and(|network| network.vpc.subnets.iter().all(|subnet| subnet.public))
    {
        let problem = "needs private subnets, but vpc.subnets has only public ones";
        findings.add_error(profiles.line, "fargateProfiles", problem);
    }
    if let Some(text) = FargateProfile::warning(profiles.node.items().count()) {
        findings.add_note(DiagnosticKind::Quota, profiles.line, "fargateProfiles", text);
    }
    let mut seen: SortedMap<&str, usize> = SortedMap::new();
    let mut read = Vec::new();
    for (index, profile) in profiles.node.items() {
        let path = format!("fargateProfiles[{index}]");
        let name = read_profile_name(profile, &path, &mut seen, findings);
        let selectors = read_selectors(profile, &path, findings);
        let (line, mut table) = (profile.line.into(), Table::new(profile.line.into()));
        table.set_text("name", line, &name).set_table_list("selectors", line, selectors);
        if let Some(network) = network.as_deref_mut() {
            let subnets = profile_subnets(profile, &path, network, findings);
            network.place("fargate_profiles", &name, &subnets, &mut table);
        }
        read.push(table);
    }
    read
}

fn read_profile_name<'a>(
    profile: &'a Node,
    path: &str,
    seen: &mut SortedMap<&'a str, usize>,
    findings: &mut Findings<'_>,
) -> String {
    let path = format!("{path}.name");
    let Some((name, line)) = profile.get("name").and_then(|name| Some((name.node.text()?, name.line))) else {
        findings.add_error(profile.line, path, "missing required field; every Fargate profile needs a name");
        return String::new();
    };
    if name.starts_with("eks-") {
        findings.add_error(line, path, format!("{name} starts with eks-, a prefix that AWS reserves"));
    } else if let Some(first) = seen.insert(name, line) {
        findings.add_error(line, path, format!("duplicate name {name}, first used on line {first}"));
    }
    name.to_owned()
}

fn read_selectors(profile: &Node, path: &str, findings: &mut Findings<'_>) -> Vec<Table> {
    let path = format!("{path}.selectors");
    let selectors = profile.get("selectors");
    let line = selectors.map_or(profile.line, |entry| entry.line);
    let count = selectors.map_or(0, |entry| entry.node.items().count());
    if !(1..=FargateProfile::SELECTORS_MAX).contains(&count) {
        let max = FargateProfile::SELECTORS_MAX;
        let problem = format!("expected 1 to {max} selectors, found {count}");
        findings.add_error(line, path.as_str(), problem);
    }
    let mut read = Vec::new();
    for (index, selector) in selectors.into_iter().flat_map(|entry| entry.node.items()) {
        let Some(namespace) = selector.get("namespace") else {
            let field = format!("{path}[{index}].namespace");
            findings.add_error(selector.line, field, "missing required field; every selector needs a namespace");
            continue;
        };
        let labels = selector.get("labels").map_or(&[][..], |entry| entry.node.entries());
        let labels = labels.iter().map(|entry| (entry.key.clone(), entry.node.as_string()));
        let (line, mut table) = (selector.line.into(), Table::new(selector.line.into()));
        table.set_text("namespace", line, namespace.node.as_string()).set_text_map("labels", line, labels);
        read.push(table);
    }
    read
}

/// A zone, and the index of the private subnet that a Fargate profile's pods use in that zone.
type ZonalSubnet = (ZoneId, usize);

/// Returns the subnets that a Fargate profile lists. If it lists none, returns one private subnet in each zone.
fn profile_subnets(profile: &Node, path: &str, network: &Network, findings: &mut Findings<'_>) -> Vec<ZonalSubnet> {
    let subnets = profile.get("subnets").filter(|entry| entry.node.items().count() > 0);
    let Some(entry) = subnets else {
        let zones = network.cluster_zones().into_iter();
        return zones.filter_map(|zone| Some((zone, network.vpc.subnet_in(zone, false)?))).collect();
    };
    resolve_subnets(entry, path, network, findings)
}

fn resolve_subnets(entry: &Entry, path: &str, network: &Network, findings: &mut Findings<'_>) -> Vec<ZonalSubnet> {
    let mut zonal_subnets: Vec<ZonalSubnet> = Vec::new();
    for (index, item) in entry.node.items() {
        let Some(name) = item.text() else { continue };
        let path = format!("{path}.subnets[{index}]");
        let Some(zonal_subnet) = resolve_subnet(name, item.line, &path, zonal_subnets.len(), network, findings) else {
            continue;
        };
        if zonal_subnets.iter().all(|known| known.0 != zonal_subnet.0) {
            zonal_subnets.push(zonal_subnet);
        } else if !zonal_subnets.contains(&zonal_subnet) {
            let zone = network.format_zone_names(&[zonal_subnet.0]);
            findings.note_not_modelled(
                item.line,
                path,
                format!("this second subnet in {zone} is ignored, and all pods in that zone use the first"),
            );
        }
    }
    zonal_subnets
}

/// Resolves a subnet that a Fargate profile refers to, either by subnet ID or by its key in `vpc.subnets`.
fn resolve_subnet(
    name: &str,
    line: usize,
    path: &str,
    position: usize,
    network: &Network,
    findings: &mut Findings<'_>,
) -> Option<ZonalSubnet> {
    let is_named = |name: &str, index: usize| {
        network.existing_subnets[index].name == name || network.existing_subnets[index].id.as_deref() == Some(name)
    };
    let named = (0..network.existing_subnets.len()).filter(|index| is_named(name, *index));
    if let Some(index) = named.min_by_key(|index| network.existing_subnets[*index].public) {
        let subnet = &network.existing_subnets[index];
        if subnet.public {
            let problem = format!("{name} is a public subnet, but Fargate supports only private subnets");
            findings.add_error(line, path, problem);
            return None;
        }
        return Some((subnet.zone, index));
    }
    if !name.starts_with("subnet-") {
        let known = network.existing_subnets.iter().filter(|subnet| !subnet.public).map(|subnet| subnet.name.as_str());
        let known = known.collect::<Vec<_>>().join(", ");
        let hint = match known.is_empty() {
            true => "expected a subnet ID (subnet-...)".to_owned(),
            false => format!("the private subnets in vpc.subnets are {known}"),
        };
        findings.add_error(line, path, format!("unknown subnet {}; {hint}", truncate_for_message(name)));
        return None;
    }
    let cluster_zones = network.cluster_zones();
    let zone = *cluster_zones.get(position % cluster_zones.len().max(1))?;
    let text = format!(
        "{} is assumed, because the file does not give the zone of {name} (zones are assigned in order)",
        network.format_zone_names(&[zone])
    );
    findings.note_applied_default(line, path, text);
    Some((zone, network.vpc.subnet_in(zone, false)?))
}
