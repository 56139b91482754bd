//! Renders network reachability as a table and as JSON. A flow is the traffic from one source to one destination, such
//! as from a node group to the API server. In the table, flows that differ only in zone, node group or AWS service
//! share a row. The JSON lists every flow.

use crate::formats::table::{Align, Table, Tone};
use crate::formats::terminal::Style;
use crate::results::numbers;
use crate::results::summary::{count_with_noun, format_clock_time};
use crate::results::text::{harmless, wrap};
use serde::Serialize;
use sim_eks::plan::{Cluster, EndpointAccess, Family, Plan, RouteTarget, ZoneId};
use sim_eks::record::Hop;
use sim_eks::{Flow, Path};
use sim_kernel::SimTime;
use sim_study::Unit;
use std::collections::BTreeMap;

/// A snapshot of the network paths between all sources and destinations, taken at one time in a run.
#[derive(Clone, Debug, PartialEq)]
pub struct PathsAt {
    /// The simulated time of the snapshot.
    pub at: SimTime,
    /// The API endpoint's access mode at that time.
    pub access: EndpointAccess,
    /// The network path for each pair of source and destination, and whether the destination is reachable.
    pub paths: Vec<Path>,
}

/// Placeholders for the zone, node group and AWS service in the text of a path. With these names replaced, similar
/// paths have equal text and can share a table row.
const ZONE_PLACEHOLDER: &str = "\u{1}zone\u{1}";
const GROUP_PLACEHOLDER: &str = "\u{1}group\u{1}";
const NODES_PLACEHOLDER: &str = "\u{1}nodes\u{1}";
const SERVICE_PLACEHOLDER: &str = "\u{1}service\u{1}";
/// The maximum number of node groups that a row lists by name. A row with more groups shows only their count.
const LISTED_GROUPS_MAX: usize = 3;

/// Renders network reachability as text, with one table for each of `moments`. Lines end with `\n`.
pub fn paths_table(plan: &Plan, seed: u64, case: &str, moments: &[PathsAt], style: Style) -> String {
    let style = Style { width: style.width.max(60), ..style };
    let head = format!("{}, seed {seed}, replication 0: {case}", plan.scenario);
    let mut lines: Vec<String> =
        wrap(&harmless(&head), style.width).iter().map(|line| Tone::Strong.paint(line, style.colour)).collect();
    let vpc = wrap(&harmless(&describe_vpc(plan)), style.width);
    lines.extend(vpc.iter().map(|line| Tone::Dim.paint(line, style.colour)));
    for moment in moments {
        lines.push(String::new());
        lines.extend(render_snapshot(plan, moment, style));
    }
    lines.join("\n") + "\n"
}

/// Describes the endpoint access mode and the VPC's egress in one line: `endpoint access public; NAT gateways: none`.
pub fn network_line(cluster: &Cluster) -> String {
    format!("endpoint access {}; NAT gateways: {}", cluster.network.access, describe_nat_gateways(cluster))
}

/// Returns the key properties of the cluster's network, each as a heading and a text.
pub(crate) fn network_properties(plan: &Plan) -> Vec<(&'static str, String)> {
    let network = &plan.cluster.network;
    let on = |on: bool| if on { "on" } else { "off" };
    let endpoints: Vec<&str> = network.vpc_endpoints.iter().map(|service| service.name()).collect();
    let connected: Vec<String> = network
        .connected
        .iter()
        .map(|network| format!("{} ({}, {})", network.name, network.kind.name(), network.cidr))
        .collect();
    let listed = |list: Vec<String>| if list.is_empty() { "none".to_owned() } else { list.join(", ") };
    let mut properties = vec![
        ("Endpoint access at the start", network.access.to_string()),
        ("VPC", format!("{}, {:?} addresses for pods and Services", network.cidr, network.family)),
        ("NAT gateways", describe_nat_gateways(&plan.cluster)),
        ("VPC endpoints for AWS services", listed(endpoints.into_iter().map(str::to_owned).collect())),
        ("Connected networks", listed(connected)),
        (
            "VPC DNS",
            format!("enableDnsHostnames {}, enableDnsSupport {}", on(network.dns.hostnames), on(network.dns.support)),
        ),
    ];
    let is_inferred = |declared: &&sim_eks::Declaration| {
        declared.path.starts_with("endpoint.") && declared.confidence == sim_eks::Confidence::Inferred
    };
    let assumed: Vec<String> = sim_eks::DECLARATIONS
        .iter()
        .filter(is_inferred)
        .map(|declared| format!("{} = {}", declared.path, plan.parameters.get(declared.path).unwrap_or_default()))
        .collect();
    if !assumed.is_empty() {
        properties.push(("Private endpoint behavior (inferred, not documented by AWS)", assumed.join("; ")));
    }
    properties.into_iter().map(|(heading, text)| (heading, harmless(&text))).collect()
}

/// Describes the VPC in one line: CIDR, zones, NAT gateways and VPC endpoints.
fn describe_vpc(plan: &Plan) -> String {
    let network = &plan.cluster.network;
    let zones: Vec<&str> =
        plan.cluster.zones.iter().filter(|zone| zone.in_cluster).map(|zone| zone.name.as_str()).collect();
    let endpoints: Vec<&str> = network.vpc_endpoints.iter().map(|service| service.name()).collect();
    let endpoints = if endpoints.is_empty() { "none".to_owned() } else { endpoints.join(", ") };
    format!(
        "VPC {}, zones {}; NAT gateways: {}; VPC endpoints: {endpoints}",
        network.cidr,
        zones.join(", "),
        describe_nat_gateways(&plan.cluster)
    )
}

/// Describes the cluster's NAT gateways.
fn describe_nat_gateways(cluster: &Cluster) -> String {
    let network = &cluster.network;
    let is_used = |nat: usize| {
        network.subnets.iter().any(|subnet| subnet.routes.iter().any(|route| route.target == RouteTarget::Nat(nat)))
    };
    let zones: Vec<String> = network.nat_gateways.iter().map(|nat| zone_letter(cluster, nat.zone)).collect();
    match zones.len() {
        0 => "none".to_owned(),
        _ if network.regional_nat => format!("regional, for {}", zones.join(", ")),
        1 if is_used(0) => format!("one, in {}", zones[0]),
        _ => format!("one each in {}", zones.join(", ")),
    }
}

fn render_snapshot(plan: &Plan, moment: &PathsAt, style: Style) -> Vec<String> {
    let blocked_count = moment.paths.iter().filter(|path| !path.open).count();
    let title = format!(
        "At {}: endpoint access {}, {blocked_count} of {} closed",
        format_clock_time(moment.at),
        moment.access,
        count_with_noun(moment.paths.len() as u64, "flow"),
    );
    let mut lines: Vec<String> =
        wrap(&harmless(&title), style.width).iter().map(|line| Tone::Strong.paint(line, style.colour)).collect();
    let rows = merge_paths_into_rows(plan, &moment.paths);
    if rows.is_empty() {
        return lines;
    }
    let mut table = Table::new(&[Align::Left, Align::Left, Align::Left, Align::Left, Align::Left, Align::Right]);
    table.set_header(["From", "To", "IP", "State", "Reachable", "Round trip"].map(str::to_owned).to_vec());
    for row in &rows {
        let state = if row.path.open { (Tone::Good, "open") } else { (Tone::Bad, "closed") };
        let reachable = row.path.addresses.map(|(all, open)| format!("{open} of {all}")).unwrap_or_default();
        table.add_row(vec![
            (Tone::Strong, row.fill_placeholders(plan, &row.path.from)),
            (Tone::Plain, row.fill_placeholders(plan, &row.path.to)),
            (Tone::Dim, format!("{:?}", row.path.family)),
            (state.0, state.1.to_owned()),
            (Tone::Plain, reachable),
            (Tone::Plain, row.round_trip()),
        ]);
    }
    let mut rendered = table.rows(style).into_iter();
    lines.extend(rendered.next().into_iter().flatten());
    for (row, shown) in rows.iter().zip(rendered) {
        lines.extend(shown);
        lines.extend(row.detail_lines(plan, style));
    }
    lines
}

/// Returns a zone's letter, such as `a`.
fn plan_zone_letter(plan: &Plan, zone: ZoneId) -> String {
    zone_letter(&plan.cluster, zone)
}

fn zone_letter(cluster: &Cluster, zone: ZoneId) -> String {
    cluster.zones.get(zone.index()).map_or("?", |zone| zone.letter()).to_owned()
}

/// A table row. It stands for one or more network paths that differ only in zone, node group or AWS service.
struct MergedPathRow {
    /// One of the row's paths, with placeholders in place of the zone, node group and AWS service.
    path: Path,
    groups: Vec<String>,
    zones: Vec<ZoneId>,
    services: Vec<String>,
    /// One entry for each hop of the path. The entry's list holds the zones in which the hop is located, over all of
    /// the row's paths. The entry's flag is true if the hop is always in the same zone as the source nodes.
    hop_zones: Vec<(Vec<ZoneId>, bool)>,
    /// The shortest and the longest round-trip time, in seconds.
    round_trip: Option<[f64; 2]>,
}

/// Merges similar network paths into table rows. Paths that differ only in the AWS service are merged first, then those
/// that differ only in the zone, then those that differ only in the node group. Because only one attribute is merged at
/// a time, each row holds for every combination of the services, zones and node groups that it names.
fn merge_paths_into_rows(plan: &Plan, paths: &[Path]) -> Vec<MergedPathRow> {
    let rows = paths.iter().map(|path| MergedPathRow::of(plan, path)).collect();
    let rows = MergedPathRow::merge_similar(rows, |row| format!("{:?}{:?}", row.groups, row.zones));
    let rows = MergedPathRow::merge_similar(rows, |row| format!("{:?}{:?}", row.groups, row.services));
    MergedPathRow::merge_similar(rows, |row| format!("{:?}{:?}", row.zones, row.services))
}

impl MergedPathRow {
    fn of(plan: &Plan, path: &Path) -> MergedPathRow {
        let zones: Vec<ZoneId> = path.nodes.iter().map(|nodes| nodes.zone).collect();
        let is_same_zone = |zone: Option<ZoneId>| zone.is_some() && zones.first().copied() == zone;
        // A `Path` has no field for its AWS service, so the name is taken from the destination text.
        let service = path.to.strip_prefix("AWS ").filter(|_| path.flow == Flow::Aws).map(str::to_owned);
        let generalize = |text: &str| with_placeholders(plan, path, service.as_deref(), text);
        let route = path.way.iter().map(|hop| Hop { name: generalize(&hop.name), ..hop.clone() });
        MergedPathRow {
            groups: path.nodes.iter().map(|nodes| nodes.group.clone()).collect(),
            hop_zones: path.way.iter().map(|hop| (hop.zone.into_iter().collect(), is_same_zone(hop.zone))).collect(),
            round_trip: path.round_trip_s.map(|time| [time, time]),
            path: Path {
                from: generalize(&path.from),
                to: generalize(&path.to),
                decided_by: generalize(&path.decided_by),
                opened_by: generalize(&path.opened_by),
                way: route.collect(),
                ..path.clone()
            },
            services: service.into_iter().collect(),
            zones,
        }
    }

    /// Merges the rows for which both [`MergedPathRow::merge_key`] and `extra_key` are equal.
    fn merge_similar(rows: Vec<MergedPathRow>, extra_key: impl Fn(&MergedPathRow) -> String) -> Vec<MergedPathRow> {
        let mut known: BTreeMap<String, usize> = BTreeMap::new();
        let mut merged: Vec<MergedPathRow> = Vec::new();
        for row in rows {
            let key = format!("{}{}", row.merge_key(), extra_key(&row));
            match known.get(&key) {
                Some(&at) => merged[at].merge_with(row),
                None => {
                    known.insert(key, merged.len());
                    merged.push(row);
                }
            }
        }
        merged
    }

    fn merge_key(&self) -> String {
        let path = &self.path;
        let hops: Vec<&str> = path.way.iter().map(|hop| hop.name.as_str()).collect();
        format!(
            "{:?}{:?}",
            (path.flow, path.family, path.open, path.addresses),
            (&path.from, &path.to, &path.decided_by, &path.opened_by, hops)
        )
    }

    fn merge_with(&mut self, other: MergedPathRow) {
        fn add<T: PartialEq>(known: &mut Vec<T>, more: Vec<T>) {
            for one in more {
                if !known.contains(&one) {
                    known.push(one);
                }
            }
        }
        add(&mut self.groups, other.groups);
        add(&mut self.zones, other.zones);
        add(&mut self.services, other.services);
        for ((zones, is_same_zone), (more, other_is_same_zone)) in self.hop_zones.iter_mut().zip(other.hop_zones) {
            add(zones, more);
            *is_same_zone &= other_is_same_zone;
        }
        let widest =
            |[low, high]: [f64; 2], [other_low, other_high]: [f64; 2]| [low.min(other_low), high.max(other_high)];
        self.round_trip = self.round_trip.zip(other.round_trip).map(|(one, two)| widest(one, two));
    }

    /// Replaces the placeholders in `text` with the names of the row's zones, node groups and AWS services.
    fn fill_placeholders(&self, plan: &Plan, text: &str) -> String {
        let zone = match self.zones[..] {
            [zone] => zone_name(plan, zone),
            _ => "<zone>",
        };
        let group = if let [group] = &self.groups[..] { group } else { "<group>" };
        let text = text
            .replace(NODES_PLACEHOLDER, &self.describe_nodes(plan))
            .replace(ZONE_PLACEHOLDER, zone)
            .replace(GROUP_PLACEHOLDER, group);
        harmless(&text.replace(SERVICE_PLACEHOLDER, &self.services.join(", ")))
    }

    /// Describes the source nodes: `general in a, b, c`.
    fn describe_nodes(&self, plan: &Plan) -> String {
        let zones: Vec<String> = self.zones.iter().map(|zone| plan_zone_letter(plan, *zone)).collect();
        let groups = match self.groups.len() {
            0..=LISTED_GROUPS_MAX => self.groups.join(", "),
            many => count_with_noun(many as u64, "group"),
        };
        format!("{groups} in {}", zones.join(", "))
    }

    fn round_trip(&self) -> String {
        match self.round_trip {
            None => String::new(),
            Some([low, high]) => {
                let [low, high] = [low, high].map(|time| numbers::show(Unit::Seconds, time));
                if low == high { low } else { format!("{low} to {high}") }
            }
        }
    }

    /// Renders the lines below the row. They give the hops of the path, the rule that allows or blocks the path, and
    /// the change that would unblock it.
    fn detail_lines(&self, plan: &Plan, style: Style) -> Vec<String> {
        const LABEL_WIDTH: usize = 8;
        let mut lines = Vec::new();
        let mut add_line = |label: &str, text: String, tone: Tone| {
            for (n, part) in wrap(&text, style.width.saturating_sub(LABEL_WIDTH + 4)).iter().enumerate() {
                let label = if n == 0 { label } else { "" };
                lines.push(format!("    {label:LABEL_WIDTH$}{}", tone.paint(part, style.colour)));
            }
        };
        add_line("path", self.format_route(plan), Tone::Dim);
        let word = if self.path.open { "via" } else { "because" };
        add_line(word, self.fill_placeholders(plan, &self.path.decided_by), Tone::Dim);
        add_line("fix", self.fill_placeholders(plan, &self.path.opened_by), Tone::Plain);
        lines
    }

    /// Formats the hops after the source, joined by arrows.
    fn format_route(&self, plan: &Plan) -> String {
        let is_source = |at: usize| at == 0 && !matches!(self.path.flow, Flow::Kubelet | Flow::Webhook);
        let hop = |(at, hop): (usize, &Hop)| {
            if hop.name.contains(NODES_PLACEHOLDER) {
                return "node".to_owned();
            }
            let name = self.fill_placeholders(plan, &hop.name);
            let (zones, is_same_zone) = &self.hop_zones[at];
            match zones.len() {
                0 => name,
                2.. if *is_same_zone => format!("{name} (same zone)"),
                _ => {
                    let zones: Vec<String> = zones.iter().map(|zone| plan_zone_letter(plan, *zone)).collect();
                    format!("{name} ({})", zones.join(", "))
                }
            }
        };
        let hops: Vec<String> = self.path.way.iter().enumerate().filter(|(at, _)| !is_source(*at)).map(hop).collect();
        hops.join(" → ")
    }
}

/// Replaces the names of the path's node group, zone and AWS service in `text` with placeholders.
fn with_placeholders(plan: &Plan, path: &Path, service: Option<&str>, text: &str) -> String {
    let mut text = text.to_owned();
    if let Some(nodes) = &path.nodes {
        let zone = zone_name(plan, nodes.zone);
        text = text.replace(&format!("{} in {zone}", nodes.group), NODES_PLACEHOLDER).replace(zone, ZONE_PLACEHOLDER);
        text = text.replace(&format!("nodegroup-{}-", nodes.group), &format!("nodegroup-{GROUP_PLACEHOLDER}-"));
    }
    let word = |word| if Some(word) == service { SERVICE_PLACEHOLDER } else { word };
    text.split(' ').map(word).collect::<Vec<_>>().join(" ")
}

fn zone_name(plan: &Plan, zone: ZoneId) -> &str {
    plan.cluster.zones.get(zone.index()).map_or("?", |zone| zone.name.as_str())
}

/// Renders the network paths of all `moments` as JSON. The paths are in the same order as in [`paths_table`], but are
/// not merged. Zones are given by name.
pub fn paths_json(plan: &Plan, seed: u64, case: &str, moments: &[PathsAt]) -> String {
    let output = PathsJson {
        schema: 1,
        scenario: &plan.scenario,
        cluster: &plan.cluster.name,
        seed,
        replication: 0,
        case,
        moments: moments.iter().map(|moment| SnapshotJson::of(plan, moment)).collect(),
    };
    serde_json::to_string_pretty(&output).expect("flows are serializable") + "\n"
}

#[derive(Serialize)]
struct PathsJson<'a> {
    schema: u32,
    scenario: &'a str,
    cluster: &'a str,
    seed: u64,
    replication: u32,
    case: &'a str,
    moments: Vec<SnapshotJson<'a>>,
}

#[derive(Serialize)]
struct SnapshotJson<'a> {
    at_s: f64,
    endpoint_access: EndpointAccessJson,
    paths: Vec<FlowJson<'a>>,
}

impl<'a> SnapshotJson<'a> {
    fn of(plan: &'a Plan, moment: &'a PathsAt) -> Self {
        SnapshotJson {
            at_s: moment.at.saturating_since(SimTime::ZERO).as_secs_f64(),
            endpoint_access: EndpointAccessJson {
                public: moment.access.public,
                private: moment.access.private,
                public_access_cidrs: moment.access.public_cidrs.iter().map(ToString::to_string).collect(),
            },
            paths: moment.paths.iter().map(|path| FlowJson::of(plan, path)).collect(),
        }
    }
}

#[derive(Serialize)]
struct EndpointAccessJson {
    public: bool,
    private: bool,
    public_access_cidrs: Vec<String>,
}

#[derive(Serialize)]
struct FlowJson<'a> {
    flow: Flow,
    from: &'a str,
    to: &'a str,
    nodes: Option<SourceNodesJson<'a>>,
    family: Family,
    open: bool,
    addresses: Option<AddressCountsJson>,
    way: Vec<HopJson<'a>>,
    decided_by: &'a str,
    opened_by: &'a str,
    round_trip_s: Option<f64>,
}

#[derive(Serialize)]
struct SourceNodesJson<'a> {
    group: &'a str,
    zone: &'a str,
}

#[derive(Serialize)]
struct AddressCountsJson {
    published: u32,
    answering: u32,
}

#[derive(Serialize)]
struct HopJson<'a> {
    name: &'a str,
    address: &'a str,
    zone: Option<&'a str>,
}

impl<'a> FlowJson<'a> {
    fn of(plan: &'a Plan, path: &'a Path) -> Self {
        let hop = |hop: &'a Hop| HopJson {
            name: &hop.name,
            address: &hop.address,
            zone: hop.zone.map(|zone| zone_name(plan, zone)),
        };
        FlowJson {
            flow: path.flow,
            from: &path.from,
            to: &path.to,
            nodes: path.nodes.as_ref().map(|at| SourceNodesJson { group: &at.group, zone: zone_name(plan, at.zone) }),
            family: path.family,
            open: path.open,
            addresses: path.addresses.map(|(published, answering)| AddressCountsJson { published, answering }),
            way: path.way.iter().map(hop).collect(),
            decided_by: &path.decided_by,
            opened_by: &path.opened_by,
            round_trip_s: path.round_trip_s,
        }
    }
}
