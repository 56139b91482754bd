//! Reads a cluster's zones and subnets.

use super::findings::Findings;
use super::schema_validation::join_path;
use super::vpc;
use crate::known::catalogue::{self, Region};
use crate::tables::table_builder::Table;
use crate::text::problem::did_you_mean;
use crate::text::yaml::{Entry, Node, truncate_for_message};
use ipnet::Ipv4Net;
use sim_eks::objects::DiagnosticKind;
use sim_eks::plan::{Network as Vpc, Zone, ZoneId};
use sim_kernel::CompactSort;

/// The minimum number of zones that EKS requires. It is also the minimum number of public subnets, and of private
/// subnets, if the file lists any of that kind.
const ZONES_MIN: usize = 2;
/// Maximum number of subnets that eksctl creates in a new VPC.
const NEW_SUBNETS_MAX: usize = 16;
/// The maximum number of subnets of each kind (public or private) that the file may list. This is well above the AWS
/// quota of 200 subnets per VPC.
const EXISTING_SUBNETS_MAX: usize = 1000;
/// Maximum number of zones including Local Zones, far more than any Region has.
const ZONES_MAX: usize = 64;
/// The number of zones that the control plane runs in.
const CONTROL_PLANE_ZONE_COUNT: usize = 3;

/// A cluster's zones and VPC.
pub(super) struct Network {
    pub region: &'static Region,
    /// All zones, in this order: the zones with cluster subnets, the zones that only the control plane uses, and Local
    /// Zones.
    pub zones: Vec<Zone>,
    /// The existing subnets that the file lists. Empty if eksctl creates the VPC.
    pub existing_subnets: Vec<ExistingSubnet>,
    /// The subnets and the endpoint access, against which the rest of the file is validated.
    pub vpc: Vpc,
    /// The `network` table, without its subnets.
    table: Table,
    /// The entries of `network.subnets`, in the order of `vpc`. The default subnets need none.
    subnet_tables: Vec<Table>,
}

/// A subnet of an existing VPC.
pub(super) struct ExistingSubnet {
    /// The subnet's key in `vpc.subnets.public` or `vpc.subnets.private`.
    pub name: String,
    pub id: Option<String>,
    pub zone: ZoneId,
    pub public: bool,
    pub cidr: Option<Ipv4Net>,
    pub line: usize,
    pub field_path: String,
}

/// The type of a zone.
enum ZoneType {
    Availability,
    Local,
}

/// A subnet whose zone is not resolved yet.
struct UnresolvedSubnet {
    name: String,
    id: Option<String>,
    zone: Option<String>,
    public: bool,
    cidr: Option<Ipv4Net>,
    line: usize,
    field_path: String,
}

/// Reads the zones and subnets of a cluster in a region.
pub(super) fn read(root: &Node, region: &'static Region, findings: &mut Findings<'_>) -> Network {
    let unresolved_subnets = read_unresolved_subnets(root, region, findings);
    let mut local_zones = read_local_zones(root, region, findings);
    let group_zones = zones_listed_by_node_groups(root, region);
    let (zones, unresolved_subnets) = if unresolved_subnets.is_empty() {
        (zones_of_new_vpc(root, region, &group_zones, local_zones.len(), findings), Vec::new())
    } else {
        resolve_subnet_zones(root, region, &group_zones, unresolved_subnets, findings)
    };
    for zone in unresolved_subnets.iter().filter_map(|subnet| subnet.zone.as_ref()) {
        if region.has_local_zone_form(zone) && !local_zones.contains(zone) {
            local_zones.push(zone.clone());
        }
    }
    if zones.len() + local_zones.len() > ZONES_MAX {
        findings.add_error(0, "vpc.subnets", format!("more than {ZONES_MAX} zones"));
        local_zones.clear();
    }
    let zones = with_control_plane_zones(root, region, zones, local_zones, findings);
    let subnets: Vec<ExistingSubnet> =
        unresolved_subnets.into_iter().filter_map(|subnet| subnet.resolve(&zones)).collect();
    let vpc = vpc::build(root, &zones, &subnets, |zone| region.has_local_zone_form(zone), findings);
    let (table, mut subnet_tables) = (vpc::to_table(root, &subnets, findings), Vec::new());
    if !subnets.is_empty() || !vpc::nested_strings(root, "vpc", "controlPlaneSubnetIDs").is_empty() {
        for (index, subnet) in vpc.subnets.iter().enumerate() {
            let line = subnets.get(index).map_or(table.line(), |it| it.line.into());
            let mut entry = Table::new(line);
            entry.set_text("name", line, &subnet.name).set_text("zone", line, &zones[subnet.zone.index()].name);
            entry.set_text("cidr", line, subnet.cidr.to_string()).set_flag("public", line, subnet.public);
            if vpc.control_plane_subnets.len() < vpc.subnets.len() {
                entry.set_flag("control_plane", line, vpc.control_plane_subnets.contains(&index));
            }
            subnet_tables.push(entry);
        }
    }
    Network { region, zones, existing_subnets: subnets, vpc, table, subnet_tables }
}

impl UnresolvedSubnet {
    fn resolve(self, zones: &[Zone]) -> Option<ExistingSubnet> {
        let UnresolvedSubnet { name, id, zone, public, cidr, line, field_path: path } = self;
        let zone = zone?;
        let zone = ZoneId(zones.iter().position(|known| known.name == zone)? as u8);
        Some(ExistingSubnet { name, id, zone, public, cidr, line, field_path: path })
    }
}

impl Network {
    /// Puts a node group or a Fargate profile into `subnets`. `list` is the key under which subnets name it.
    pub fn place(&mut self, list: &str, name: &str, subnets: &[(ZoneId, usize)], table: &mut Table) {
        let names = subnets.iter().map(|(zone, _)| &self.zones[zone.index()].name);
        if !names.clone().eq(self.zones.iter().filter(|zone| zone.in_cluster).map(|zone| &zone.name)) {
            table.set_text_list("zones", table.line(), names.cloned());
        }
        for (_, index) in subnets {
            if let Some(subnet) = self.subnet_tables.get_mut(*index) {
                subnet.append_to_text_list(list, table.line(), name);
            }
        }
    }

    pub fn into_table(mut self) -> Table {
        self.table.set_table_list("subnets", self.table.line(), self.subnet_tables);
        self.table
    }

    /// Returns the zones in which the cluster has subnets, except Local Zones.
    pub fn cluster_zones(&self) -> Vec<ZoneId> {
        let is_regular = |zone: &Zone| zone.in_cluster && !self.region.has_local_zone_form(&zone.name);
        (0..self.zones.len()).filter(|&index| is_regular(&self.zones[index])).map(|index| ZoneId(index as u8)).collect()
    }

    /// Looks up a zone by its full name.
    pub fn find_zone(&self, name: &str) -> Option<ZoneId> {
        let index = self.zones.iter().position(|zone| zone.name == name && zone.in_cluster)?;
        Some(ZoneId(index as u8))
    }

    /// Formats zone names for messages.
    pub fn format_zone_names(&self, zones: &[ZoneId]) -> String {
        zones.iter().map(|zone| self.zones[zone.index()].name.as_str()).collect::<Vec<_>>().join(", ")
    }
}

/// Returns whether `name` is an Availability Zone or a Local Zone of `region`. If it is neither, returns an error
/// message.
fn zone_type(name: &str, region: &Region) -> Result<ZoneType, String> {
    if region.has_zone(name) {
        return Ok(ZoneType::Availability);
    }
    if region.has_local_zone_form(name) {
        return Ok(ZoneType::Local);
    }
    let region_zones = region.zones();
    let allowed = region_zones.join(", ");
    let other = catalogue::region_names().filter_map(catalogue::region).find(|other| other.has_zone(name));
    if let Some(other) = other {
        return Err(format!(
            "{name} is a zone of {}, but the cluster is in {}, whose zones are {allowed}",
            other.name, region.name
        ));
    }
    let hint = did_you_mean(name, region_zones.iter().map(String::as_str));
    Err(format!("unknown zone {name}; the zones of {} are {allowed}{hint}", region.name))
}

/// Validates a list of zones. Returns each zone name with its line, in file order and without duplicates. The list must
/// hold Local Zones if `local` is true, and Availability Zones otherwise.
pub(super) fn read_zone_list(
    list: &Node,
    path: &str,
    region: &Region,
    local: bool,
    findings: &mut Findings<'_>,
) -> Vec<(String, usize)> {
    let mut zones: Vec<(String, usize)> = Vec::new();
    for (index, item) in list.items() {
        let Some(name) = item.text() else { continue };
        if findings.is_at_error_limit() {
            break;
        }
        let field = format!("{path}[{index}]");
        if zones.len() >= ZONES_MAX {
            findings.add_error(item.line, field, format!("more than {ZONES_MAX} zones"));
            break;
        }
        match (zone_type(name, region), local) {
            (Err(problem), _) => findings.add_error(item.line, field, problem),
            (Ok(ZoneType::Local), false) => {
                findings.add_error(item.line, field, format!("{name} is a Local Zone; list it in localZones"));
            }
            (Ok(ZoneType::Availability), true) => {
                let problem =
                    format!("expected a Local Zone such as us-west-2-lax-1a, found the Availability Zone {name}");
                findings.add_error(item.line, field, problem);
            }
            _ if zones.iter().all(|(known, _)| known != name) => zones.push((name.to_owned(), item.line)),
            _ => {}
        }
    }
    zones
}

fn read_local_zones(root: &Node, region: &Region, findings: &mut Findings<'_>) -> Vec<String> {
    let Some(entry) = root.get("localZones") else { return Vec::new() };
    let zones = read_zone_list(&entry.node, "localZones", region, true, findings);
    if !zones.is_empty() {
        let text = "a Local Zone is simulated as a separate zone with the same latencies as any other";
        findings.note_not_modelled(entry.line, "localZones", text);
    }
    zones.into_iter().map(|(zone, _)| zone).collect()
}

/// Returns the zones that node groups list in `availabilityZones`, sorted. Zones of other Regions are skipped.
fn zones_listed_by_node_groups(root: &Node, region: &Region) -> Vec<String> {
    let groups = ["nodeGroups", "managedNodeGroups"].into_iter().filter_map(|kind| root.get(kind));
    let mut zones: Vec<String> = Vec::new();
    for entry in groups {
        for (_, group) in entry.node.items() {
            let Some(list) = group.get("availabilityZones") else { continue };
            let names = list.node.items().filter_map(|(_, item)| item.text());
            zones.extend(names.filter(|name| region.has_zone(name)).map(str::to_owned));
        }
    }
    zones.compact_sort();
    zones.dedup();
    zones
}

/// Returns the zones of a new VPC. These are the zones that the file lists, or default zones if it lists none.
fn zones_of_new_vpc(
    root: &Node,
    region: &Region,
    group_zones: &[String],
    local_zones: usize,
    findings: &mut Findings<'_>,
) -> Vec<String> {
    let on_outpost = root.get("outpost").is_some();
    let zones = match root.get("availabilityZones") {
        Some(entry) if entry.node.items().count() > 0 => configured_zones(entry, region, on_outpost, findings),
        _ if on_outpost => {
            let zone = region.eligible_zones()[0].clone();
            findings.note_applied_default(
                0,
                "availabilityZones",
                format!("{zone} is assumed, because the file does not give the Outpost's zone"),
            );
            vec![zone]
        }
        _ => default_zones(region, group_zones, findings),
    };
    note_new_subnets(root, zones.len() + local_zones, findings);
    zones
}

fn configured_zones(entry: &Entry, region: &Region, on_outpost: bool, findings: &mut Findings<'_>) -> Vec<String> {
    let field = "availabilityZones";
    if on_outpost {
        findings.add_error(entry.line, field, "cannot be set on an Outpost, which determines the zone");
    }
    let count = entry.node.items().count();
    let zones = read_zone_list(&entry.node, field, region, false, findings);
    if count < ZONES_MIN {
        let problem = format!("expected at least {ZONES_MIN} zones (the EKS minimum), found {count}");
        findings.add_error(entry.line, field, problem);
    } else if zones.len() == 1 {
        findings.add_note(
            DiagnosticKind::RejectedSetting,
            entry.line,
            field,
            "the same zone is listed twice, which eksctl accepts, but EKS needs two different zones",
        );
    }
    zones.into_iter().map(|(zone, _)| zone).collect()
}

/// Chooses the zones if the file lists none. eksctl picks them at random. This function takes the zones that node
/// groups list, and adds other zones of the Region in alphabetical order until there are enough.
fn default_zones(region: &Region, group_zones: &[String], findings: &mut Findings<'_>) -> Vec<String> {
    let count = if region.name == "us-east-1" { 2 } else { 3 };
    let mut zones: Vec<String> = group_zones.to_vec();
    for zone in region.eligible_zones() {
        if zones.len() < count && !zones.contains(&zone) {
            zones.push(zone);
        }
    }
    zones.compact_sort();
    let eligible = region.eligible_zones().len();
    let how = match eligible < count {
        true => format!("eksctl uses all {eligible} eligible zones of the region"),
        false => format!("eksctl picks {count} zones at random, and ekssim uses the first in alphabetical order"),
    };
    let first = if group_zones.is_empty() { "" } else { ", starting with those that node groups list" };
    let skipped = match region.passed_over {
        "" => String::new(),
        letters => format!(" ({}{letters} is skipped, going by its letter)", region.name),
    };
    let text = format!("{}: {how}{first}{skipped}. Zone letters differ between accounts", zones.join(", "));
    findings.note_applied_default(0, "availabilityZones", text);
    zones
}

/// Adds a note about the subnets that eksctl creates in a new VPC: one public and one private subnet per zone.
fn note_new_subnets(root: &Node, zones: usize, findings: &mut Findings<'_>) {
    let count = 2 * zones;
    let line = root.get("availabilityZones").or_else(|| root.get("localZones")).map_or(0, |entry| entry.line);
    if count > NEW_SUBNETS_MAX {
        let problem =
            format!("{zones} zones need {count} subnets, but eksctl creates at most {NEW_SUBNETS_MAX}, for 8 zones");
        findings.add_error(line, "availabilityZones", problem);
        return;
    }
    let size = vpc::read_layout(root, &[]).subnet_prefix(zones);
    let kinds = if vpc::is_fully_private(root) { "one private subnet" } else { "one public and one private subnet" };
    let text = format!("{kinds} in each of {zones} zones, /{size} each (eksctl's default)");
    findings.note_applied_default(0, "vpc.subnets", text);
}

/// Reads the subnets in `vpc.subnets`. A subnet's zone is set only if the file specifies it.
fn read_unresolved_subnets(root: &Node, region: &Region, findings: &mut Findings<'_>) -> Vec<UnresolvedSubnet> {
    let Some(subnets) = root.get("vpc").and_then(|vpc| vpc.node.get("subnets")) else { return Vec::new() };
    let mut unresolved_subnets = Vec::new();
    for (kind, public) in [("public", true), ("private", false)] {
        let Some(entry) = subnets.node.get(kind) else { continue };
        let path = format!("vpc.subnets.{kind}");
        let count = entry.node.entries().len();
        if count > 0 && count < ZONES_MIN && root.get("outpost").is_none() {
            let problem = format!("expected either no {kind} subnets or at least {ZONES_MIN}, found {count}");
            findings.add_error(entry.line, path.as_str(), problem);
        }
        if count > EXISTING_SUBNETS_MAX {
            findings.add_error(
                entry.line,
                path.as_str(),
                format!("expected at most {EXISTING_SUBNETS_MAX} subnets, found {count}"),
            );
        }
        for subnet in entry.node.entries().iter().take(EXISTING_SUBNETS_MAX) {
            unresolved_subnets.push(read_unresolved_subnet(subnet, &path, public, region, findings));
        }
    }
    check_cidr_overlaps(&unresolved_subnets, findings);
    if let (Some(zones), false) = (root.get("availabilityZones"), unresolved_subnets.is_empty())
        && zones.node.items().count() > 0
    {
        let problem = "cannot be set together with vpc.subnets, which determines the zones; remove one of them";
        findings.add_error(zones.line, "availabilityZones", problem);
    }
    unresolved_subnets
}

fn read_unresolved_subnet(
    entry: &Entry,
    path: &str,
    public: bool,
    region: &Region,
    findings: &mut Findings<'_>,
) -> UnresolvedSubnet {
    let path = join_path(path, &entry.key);
    let az_entry = entry.node.get("az");
    let id = entry.node.get("id").and_then(|id| id.node.text()).map(str::to_owned);
    let is_key_a_zone_name = catalogue::region_names().any(|name| {
        let rest = entry.key.strip_prefix(name);
        rest.is_some_and(|rest| rest.len() == 1 && rest.as_bytes()[0].is_ascii_lowercase())
    });
    let (name, line, field) = match az_entry {
        Some(az) => (az.node.text().map(str::to_owned), az.line, join_path(&path, "az")),
        None if is_key_a_zone_name || region.has_local_zone_form(&entry.key) => {
            (Some(entry.key.clone()), entry.line, path.clone())
        }
        None => (None, entry.line, path.clone()),
    };
    if let Some(Err(problem)) = name.as_deref().map(|name| zone_type(name, region)) {
        findings.add_error(line, field, problem);
    }
    let cidr = read_subnet_cidr(entry, &path, findings);
    UnresolvedSubnet { name: entry.key.clone(), id, zone: name, public, cidr, line: entry.line, field_path: path }
}

/// Parses an existing subnet's CIDR block, if it is set.
fn read_subnet_cidr(entry: &Entry, path: &str, findings: &mut Findings<'_>) -> Option<Ipv4Net> {
    let cidr = entry.node.get("cidr")?;
    let text = cidr.node.text()?;
    let range = text.parse::<Ipv4Net>().ok().filter(|range| (16..=28).contains(&range.prefix_len()));
    if range.is_none() {
        let problem =
            format!("expected a CIDR block of /16 to /28, such as 10.10.0.0/19, found {}", truncate_for_message(text));
        findings.add_error(cidr.line, join_path(path, "cidr"), problem);
    }
    range.map(|range| range.trunc())
}

/// Rejects subnets with overlapping CIDR blocks.
fn check_cidr_overlaps(unresolved_subnets: &[UnresolvedSubnet], findings: &mut Findings<'_>) {
    for (index, later) in unresolved_subnets.iter().enumerate() {
        let Some(range) = later.cidr else { continue };
        let overlaps = |earlier: &&UnresolvedSubnet| {
            earlier.cidr.is_some_and(|other| other.contains(&range) || range.contains(&other))
        };
        if let Some(earlier) = unresolved_subnets[..index].iter().find(overlaps) {
            let problem = format!("{range} overlaps the CIDR block of {} on line {}", earlier.field_path, earlier.line);
            findings.add_error(later.line, join_path(&later.field_path, "cidr"), problem);
        }
    }
}

/// Returns the zones of the existing subnets in file order, and the subnets themselves. If the file gives no zone for
/// some subnets, the Region's zones are assigned to them in round-robin order.
fn resolve_subnet_zones(
    root: &Node,
    region: &Region,
    group_zones: &[String],
    mut unresolved_subnets: Vec<UnresolvedSubnet>,
    findings: &mut Findings<'_>,
) -> (Vec<String>, Vec<UnresolvedSubnet>) {
    let mut candidates: Vec<String> = group_zones.to_vec();
    for zone in region.eligible_zones() {
        if candidates.len() < CONTROL_PLANE_ZONE_COUNT && !candidates.contains(&zone) {
            candidates.push(zone);
        }
    }
    for public in [true, false] {
        let mut next = candidates.iter().cycle();
        for subnet in unresolved_subnets.iter_mut().filter(|subnet| subnet.public == public && subnet.zone.is_none()) {
            let zone = next.next().expect("a region has zones").clone();
            let text = format!(
                "{zone} is assumed, because the file does not give this subnet's zone (zones are assigned in order)"
            );
            findings.note_applied_default(subnet.line, join_path(&subnet.field_path, "az"), text);
            subnet.zone = Some(zone);
        }
    }
    let mut zones: Vec<String> = Vec::new();
    for zone in unresolved_subnets.iter().filter_map(|subnet| subnet.zone.as_ref()) {
        if region.has_zone(zone) && !zones.contains(zone) {
            zones.push(zone.clone());
        }
    }
    // If there is no valid zone at all, an error was already reported for each subnet, so do not add another.
    if (1..ZONES_MIN).contains(&zones.len()) && root.get("outpost").is_none() {
        let line = root.get("vpc").map_or(0, |vpc| vpc.line);
        let shown = zones.join(", ");
        findings.add_error(
            line,
            "vpc.subnets",
            format!("the subnets are all in {shown}, but EKS needs at least two zones"),
        );
    }
    (zones, unresolved_subnets)
}

/// Returns all zones, starting with `cluster_zones` and ending with `local_zones`. The control plane needs three zones.
/// If `cluster_zones` has fewer, extra zones are inserted after it.
fn with_control_plane_zones(
    root: &Node,
    region: &Region,
    cluster_zones: Vec<String>,
    local_zones: Vec<String>,
    findings: &mut Findings<'_>,
) -> Vec<Zone> {
    let line = root.get("availabilityZones").map_or(0, |entry| entry.line);
    if cluster_zones.len() > CONTROL_PLANE_ZONE_COUNT {
        let text = format!(
            "the control plane uses three of the {} zones: {}",
            cluster_zones.len(),
            cluster_zones[..3].join(", ")
        );
        findings.note_applied_default(line, "availabilityZones", text);
    }
    let mut zones: Vec<Zone> = cluster_zones.into_iter().map(|name| Zone { name, in_cluster: true }).collect();
    for name in region.eligible_zones().into_iter().chain([format!("{}-third-zone", region.name)]) {
        if zones.len() >= CONTROL_PLANE_ZONE_COUNT {
            break;
        }
        if zones.iter().all(|zone| zone.name != name) {
            findings.note_applied_default(line, "availabilityZones", control_plane_zone_note(&name, region));
            zones.push(Zone { name, in_cluster: false });
        }
    }
    for name in local_zones {
        zones.push(Zone { name, in_cluster: true });
    }
    zones
}

fn control_plane_zone_note(zone: &str, region: &Region) -> String {
    let why = "EKS always runs it in three zones, and the cluster has no subnets there";
    if region.has_zone(zone) {
        return format!("{zone} is used only by the control plane: {why}");
    }
    format!("{zone} represents a third control plane zone, which most accounts cannot see in {}: {why}", region.name)
}
