//! Builds the VPC of an eksctl file. A new VPC is built as eksctl would create it. For an existing VPC, the file may
//! omit the NAT gateways, subnet CIDR blocks and security group rules. These details are then assumed, and a note
//! reports each assumption.
//!
//! Source: eksctl-io/eksctl, `pkg/cfn/builder` (`vpc_ipv4.go`, `vpc_ipv6.go`, `vpc_endpoint.go`, `cluster.go`) and
//! `pkg/vpc`.

use super::findings::Findings;
use super::network::ExistingSubnet;
use crate::resolve::scenario::network::KARPENTER_ONLY_ENDPOINTS;
use crate::tables::table_builder::Table;
use crate::tables::tree::{self, Line};
use crate::text::yaml::{Entry, Node};
use ipnet::{IpNet, Ipv4Net, Ipv6Net};
use sim_eks::objects::DiagnosticKind;
use sim_eks::plan::{AwsService, EndpointAccess, Family, NatMode, Network, Subnet, VpcLayout, Zone, ZoneId};
use sim_kernel::CompactSort;

/// The prefix length of the smallest subnet that AWS allows.
const SUBNET_PREFIX_LENGTH_MAX: u8 = 28;
/// The maximum number of bits by which a subnet's prefix may be longer than its VPC's prefix. Twelve bits split a VPC
/// into 4,096 CIDR blocks, far more than the AWS limit of 200 subnets.
const EXTRA_PREFIX_BITS_MAX: u8 = 12;

/// Returns a nested field, such as `vpc.nat`.
pub(super) fn nested_field<'a>(root: &'a Node, outer: &str, field: &str) -> Option<&'a Entry> {
    root.get(outer).and_then(|entry| entry.node.get(field))
}

/// Returns a nested boolean field, or `None` if it is absent or not a boolean.
pub(super) fn nested_bool(root: &Node, outer: &str, field: &str) -> Option<bool> {
    nested_field(root, outer, field).and_then(|entry| entry.node.boolean())
}

/// Returns the strings of a nested list, each with its line.
pub(super) fn nested_strings<'a>(root: &'a Node, outer: &str, field: &str) -> Vec<(&'a str, usize)> {
    let list = nested_field(root, outer, field).into_iter().flat_map(|entry| entry.node.items());
    list.filter_map(|(_, item)| Some((item.text()?, item.line))).collect()
}

/// Whether the file lists the subnets of an existing VPC.
pub(super) fn has_existing_subnets(root: &Node) -> bool {
    nested_field(root, "vpc", "subnets").is_some_and(|subnets| {
        subnets.node.entries().iter().any(|kind| !kind.node.entries().is_empty() && !kind.node.is_null())
    })
}

/// Whether the cluster is fully private.
pub(super) fn is_fully_private(root: &Node) -> bool {
    nested_bool(root, "privateCluster", "enabled") == Some(true)
}

/// Returns the IP family of pods and Services.
pub(super) fn ip_family(root: &Node) -> Family {
    let text = nested_field(root, "kubernetesNetworkConfig", "ipFamily").and_then(|entry| entry.node.text());
    if text.is_some_and(|text| text.eq_ignore_ascii_case("ipv6")) { Family::IPv6 } else { Family::IPv4 }
}

/// Parses an IPv4 or IPv6 CIDR block and clears its host bits.
pub(super) fn parse_cidr(text: &str) -> Option<IpNet> {
    text.parse::<IpNet>().ok().map(|range| range.trunc())
}

fn parse_cidr_v4(text: &str) -> Option<Ipv4Net> {
    text.parse::<Ipv4Net>().ok().map(|range| range.trunc())
}

fn nested_cidrs(root: &Node, outer: &str, field: &str) -> Vec<IpNet> {
    nested_strings(root, outer, field).into_iter().filter_map(|(text, _)| parse_cidr(text)).collect()
}

/// Returns the VPC's layout. `existing` holds the subnets of an existing VPC.
pub(super) fn read_layout(root: &Node, existing: &[ExistingSubnet]) -> VpcLayout {
    let stated = nested_field(root, "vpc", "cidr").and_then(|entry| entry.node.text()).and_then(parse_cidr_v4);
    let from_subnets = || {
        let first = existing.iter().find_map(|subnet| subnet.cidr)?;
        Ipv4Net::new(first.network(), first.prefix_len().min(16)).ok().map(|range| range.trunc())
    };
    let default = VpcLayout::default();
    VpcLayout {
        cidr: stated.or_else(from_subnets).unwrap_or(default.cidr),
        family: ip_family(root),
        nat: nat_mode(root, existing),
        fully_private: is_fully_private(root),
        access: endpoint_access(root),
    }
}

/// Returns the NAT gateway layout. The file does not describe the NAT gateways of an existing VPC, so one gateway per
/// zone is assumed for such a VPC.
fn nat_mode(root: &Node, existing: &[ExistingSubnet]) -> NatMode {
    let text =
        nested_field(root, "vpc", "nat").and_then(|nat| nat.node.get("gateway")).and_then(|mode| mode.node.text());
    match text {
        _ if !existing.is_empty() => NatMode::HighlyAvailable,
        _ if ip_family(root) == Family::IPv6 => NatMode::Single,
        Some("HighlyAvailable") => NatMode::HighlyAvailable,
        Some("Disable") => NatMode::Disable,
        _ => NatMode::Single,
    }
}

/// Returns the API endpoint access settings that apply after eksctl has finished creating the cluster.
fn endpoint_access(root: &Node) -> EndpointAccess {
    let endpoints = nested_field(root, "vpc", "clusterEndpoints");
    let setting =
        |name: &str| endpoints.and_then(|entry| entry.node.get(name)).and_then(|setting| setting.node.boolean());
    let private_only = is_fully_private(root) || root.get("outpost").is_some();
    let mut public_cidrs = nested_cidrs(root, "vpc", "publicAccessCIDRs");
    if public_cidrs.is_empty() {
        public_cidrs = VpcLayout::default().access.public_cidrs;
        if ip_family(root) == Family::IPv6 {
            public_cidrs.push(IpNet::V6(Ipv6Net::default()));
        }
    }
    EndpointAccess {
        public: !private_only && setting("publicAccess") != Some(false),
        private: private_only || setting("privateAccess") == Some(true),
        public_cidrs,
    }
}

/// Builds the VPC. Its subnet list starts with the subnets from the file, in file order.
pub(super) fn build(
    root: &Node,
    zones: &[Zone],
    existing: &[ExistingSubnet],
    is_local: impl Fn(&str) -> bool,
    findings: &mut Findings<'_>,
) -> Network {
    let layout = read_layout(root, existing);
    let mut vpc = match existing {
        [] => Network::new(zones, &layout),
        existing => {
            Network::of_subnets(convert_existing_subnets(root, zones, existing, layout.cidr, findings), &layout)
        }
    };
    choose_control_plane_subnets(root, zones, existing, is_local, &mut vpc, findings);
    vpc
}

/// Returns the `network` table, without its subnets.
pub(super) fn to_table(root: &Node, existing: &[ExistingSubnet], findings: &mut Findings<'_>) -> Table {
    let line_of = |key| Line::from(nested_field(root, "vpc", key).or(root.get("vpc")).map_or(root.line, |it| it.line));
    let VpcLayout { cidr, family, nat, fully_private, access } = read_layout(root, existing);
    let (line, mut table) = (line_of("cidr"), Table::new(line_of("cidr")));
    table.set_text("cidr", line, cidr.to_string()).set_text("family", line, format!("{family:?}"));
    table.set_text("nat", line_of("nat"), format!("{:?}", if fully_private { NatMode::Disable } else { nat }));
    let mode = match (access.public, access.private) {
        (true, true) => "public-and-private",
        (true, false) => "public",
        (false, _) => "private",
    };
    table.set_text("access", line_of("clusterEndpoints"), mode).set_flag("fully_private", line, fully_private);
    let allowed = nested_cidrs(root, "vpc", "publicAccessCIDRs");
    table.set_text_list("public_access_cidrs", line_of("publicAccessCIDRs"), allowed.iter().map(IpNet::to_string));
    if let Some(range) =
        nested_field(root, "kubernetesNetworkConfig", "serviceIPv4CIDR").and_then(|it| parse_cidr(it.node.text()?))
    {
        table.set_text("service_cidr", line, range.to_string());
    }
    table.set_flag("control_plane_private", line, is_control_plane_private(root, existing));
    // The addresses of a new VPC's gateways cannot be in the allow list yet.
    if !existing.is_empty() {
        table.append_to_text_list("unknown", line, "nat_addresses");
    }
    configure_security_groups(root, &mut table, findings);
    add_vpc_endpoints(root, existing, &mut table, findings);
    connect_remote_networks(root, existing, &mut table, findings);
    table
}

fn is_control_plane_private(root: &Node, existing: &[ExistingSubnet]) -> bool {
    nested_bool(root, "autoModeConfig", "enabled") == Some(true) && existing.is_empty()
        || root.get("outpost").is_some()
        || nested_bool(root, "vpc", "controlPlaneOnPrivateSubnets") == Some(true)
}

/// Converts the file's entries for existing subnets to the model's subnets. A subnet without a CIDR block is assigned
/// an unused block of the VPC.
fn convert_existing_subnets(
    root: &Node,
    zones: &[Zone],
    existing: &[ExistingSubnet],
    cidr: Ipv4Net,
    findings: &mut Findings<'_>,
) -> Vec<Subnet> {
    let taken: Vec<Ipv4Net> = existing.iter().filter_map(|subnet| subnet.cidr).collect();
    let mut blocks = allocate_cidr_blocks(root, cidr, &taken, existing.len() - taken.len(), findings).into_iter();
    let named = |subnet: &ExistingSubnet| {
        let kind = if subnet.public { "public" } else { "private" };
        let is_zone_name = zones.iter().any(|zone| zone.name == subnet.name);
        let is_duplicate = existing.iter().any(|other| other.name == subnet.name && other.public != subnet.public);
        if is_zone_name || is_duplicate { format!("{kind}-{}", subnet.name) } else { subnet.name.clone() }
    };
    let mut subnets = Vec::new();
    for subnet in existing {
        let cidr = subnet.cidr.or_else(|| {
            let block = blocks.next()?;
            let text = format!(
                "{block} is assumed, because the file does not give this subnet's CIDR block (blocks are \
                     assigned in order)"
            );
            findings.note_applied_default(subnet.line, format!("{}.cidr", subnet.field_path), text);
            Some(block)
        });
        subnets.push(Subnet {
            name: named(subnet),
            zone: subnet.zone,
            public: subnet.public,
            cidr: cidr.unwrap_or_default(),
            free: None,
            routes: Vec::new(),
        });
    }
    subnets
}

/// Allocates `count` CIDR blocks of equal size within the VPC's block `cidr`. The new blocks do not overlap `taken`.
/// Each block is as large as possible, but at most an eighth of the VPC.
fn allocate_cidr_blocks(
    root: &Node,
    cidr: Ipv4Net,
    taken: &[Ipv4Net],
    count: usize,
    findings: &mut Findings<'_>,
) -> Vec<Ipv4Net> {
    let overlap = |one: &Ipv4Net, other: &Ipv4Net| one.contains(other) || other.contains(one);
    let prefix_max = SUBNET_PREFIX_LENGTH_MAX.min(cidr.prefix_len().saturating_add(EXTRA_PREFIX_BITS_MAX));
    for prefix in cidr.prefix_len().saturating_add(3)..=prefix_max {
        let all = cidr.subnets(prefix).into_iter().flatten();
        let free = all.filter(|block| !taken.iter().any(|taken| overlap(taken, block)));
        let free: Vec<Ipv4Net> = free.take(count).collect();
        if free.len() == count {
            return free;
        }
    }
    if count > 0 {
        let line = nested_field(root, "vpc", "cidr").or(root.get("vpc")).map_or(0, |entry| entry.line);
        findings.add_error(
            line,
            "vpc.cidr",
            format!("{cidr} is too small for {count} more subnets of at least /{SUBNET_PREFIX_LENGTH_MAX}"),
        );
    }
    Vec::new()
}

/// Chooses the subnets for the EKS-managed network interfaces.
fn choose_control_plane_subnets(
    root: &Node,
    zones: &[Zone],
    existing: &[ExistingSubnet],
    is_local: impl Fn(&str) -> bool,
    vpc: &mut Network,
    findings: &mut Findings<'_>,
) {
    let ids = nested_strings(root, "vpc", "controlPlaneSubnetIDs");
    if !ids.is_empty() {
        vpc.control_plane_subnets = resolve_control_plane_subnet_ids(root, zones, existing, &ids, vpc, findings);
        return;
    }
    let on_private = is_control_plane_private(root, existing);
    let has_private = vpc.subnets.iter().any(|subnet| !subnet.public);
    let fits = |subnet: &Subnet| {
        let zone = zones.get(subnet.zone.index()).map_or("", |zone| zone.name.as_str());
        let is_left_out = existing.is_empty() && is_local(zone) || on_private && has_private && subnet.public;
        !is_left_out
    };
    vpc.control_plane_subnets = (0..vpc.subnets.len()).filter(|index| fits(&vpc.subnets[*index])).collect();
}

/// Resolves `controlPlaneSubnetIDs`. An ID that the file does not describe is added as a private subnet.
fn resolve_control_plane_subnet_ids(
    root: &Node,
    zones: &[Zone],
    existing: &[ExistingSubnet],
    ids: &[(&str, usize)],
    vpc: &mut Network,
    findings: &mut Findings<'_>,
) -> Vec<usize> {
    let cluster_zones: Vec<ZoneId> =
        (0u8..).map(ZoneId).zip(zones).filter(|(_, zone)| zone.in_cluster).map(|both| both.0).collect();
    let known = |id: &str| existing.iter().position(|subnet| subnet.id.as_deref() == Some(id) || subnet.name == id);
    let taken: Vec<Ipv4Net> = vpc.subnets.iter().map(|subnet| subnet.cidr).collect();
    let unknown = ids.iter().filter(|(id, _)| known(id).is_none()).count();
    let mut blocks = allocate_cidr_blocks(root, vpc.cidr, &taken, unknown, findings).into_iter();
    let mut chosen = Vec::new();
    for (id, line) in ids {
        if let Some(index) = known(id) {
            chosen.push(index);
            continue;
        }
        let (Some(cidr), Some(zone)) = (blocks.next(), cluster_zones.get(chosen.len() % cluster_zones.len().max(1)))
        else {
            continue;
        };
        let name = zones[zone.index()].name.as_str();
        let text =
            format!("{id} is not described in the file, so it is assumed to be a private subnet in {name} with {cidr}");
        findings.note_applied_default(*line, "vpc.controlPlaneSubnetIDs", text);
        chosen.push(vpc.subnets.len());
        let name = (*id).to_owned();
        vpc.subnets.push(Subnet { name, zone: *zone, public: false, cidr, free: None, routes: Vec::new() });
    }
    chosen.compact_sort();
    chosen.dedup();
    if chosen.is_empty() { vpc.control_plane_subnets.clone() } else { chosen }
}

/// Configures the control plane's security groups and the shared node security group.
fn configure_security_groups(root: &Node, table: &mut Table, findings: &mut Findings<'_>) {
    let single = nested_field(root, "vpc", "securityGroup").and_then(|entry| Some((entry.node.text()?, entry.line)));
    let listed = nested_strings(root, "vpc", "controlPlaneSecurityGroupIDs");
    match single.map_or(listed, |single| vec![single])[..] {
        [] => {
            let extra =
                nested_cidrs(root, "vpc", "extraCIDRs").into_iter().chain(nested_cidrs(root, "vpc", "extraIPv6CIDRs"));
            let remote = remote_network_cidrs(root).into_iter().map(|(_, range)| IpNet::V4(range));
            table.set_text_list("extra_cidrs", table.line(), remote.chain(extra).map(|cidr| cidr.to_string()));
        }
        ref all @ [(_, line), ..] => {
            table.set_text_list("control_plane_security_groups", line.into(), all.iter().map(|it| it.0.to_owned()));
            let field = if single.is_some() { "vpc.securityGroup" } else { "vpc.controlPlaneSecurityGroupIDs" };
            let text = "its rules are not in the file, so eksctl's defaults are assumed: inbound traffic only from node \
                 groups";
            findings.note_applied_default(line, field, text);
            if let Some(extra) = nested_field(root, "vpc", "extraCIDRs") {
                let text = "eksctl adds these only to a control plane security group that it creates itself";
                findings.add_note(DiagnosticKind::IgnoredInput, extra.line, "vpc.extraCIDRs", text);
            }
        }
    }
    configure_shared_node_security_group(root, table, findings);
}

/// Configures an existing shared node security group, and the rules between it and the cluster security group.
fn configure_shared_node_security_group(root: &Node, table: &mut Table, findings: &mut Findings<'_>) {
    let shared = nested_field(root, "vpc", "sharedNodeSecurityGroup");
    let Some((name, line)) = shared.and_then(|entry| Some((entry.node.text()?, entry.line))) else { return };
    table.set_text("shared_node_security_group", line.into(), name);
    let text = "its rules are not in the file, so eksctl's defaults are assumed: all traffic from the same group";
    findings.note_applied_default(line, "vpc.sharedNodeSecurityGroup", text);
    if nested_bool(root, "vpc", "manageSharedNodeSecurityGroupRules") == Some(false) {
        table.set_flag("shared_node_rules", line.into(), false);
    }
}

/// Adds the VPC endpoints of a fully private cluster.
fn add_vpc_endpoints(root: &Node, existing: &[ExistingSubnet], table: &mut Table, findings: &mut Findings<'_>) {
    if !is_fully_private(root) {
        return;
    }
    let field = "privateCluster.skipEndpointCreation";
    let needed = VpcLayout::PRIVATE_SERVICES.map(AwsService::name).join(", ");
    if nested_bool(root, "privateCluster", "skipEndpointCreation") == Some(true) {
        let line = nested_field(root, "privateCluster", "skipEndpointCreation").map_or(0, |entry| entry.line);
        if existing.is_empty() {
            table.set("vpc_endpoints", line.into(), tree::Node::List(Vec::new()));
        } else {
            findings.note_applied_default(
                line,
                field,
                format!("the existing VPC is assumed to have the VPC endpoints that the nodes need: {needed}"),
            );
        }
        return;
    }
    let logs = nested_field(root, "cloudWatch", "clusterLogging").and_then(|entry| entry.node.get("enableTypes"));
    let logs = logs.filter(|types| types.node.items().count() > 0).map(|_| "logs");
    let additional = nested_strings(root, "privateCluster", "additionalEndpointServices");
    let mut names = Vec::from_iter(additional.into_iter().map(|(name, _)| name).chain(logs));
    names.retain(|name| AwsService::ALL.iter().any(|it| it.name() == *name) || KARPENTER_ONLY_ENDPOINTS.contains(name));
    names.extend(VpcLayout::PRIVATE_SERVICES.map(AwsService::name));
    table.set_text_list("vpc_endpoints", table.line(), names.into_iter().map(str::to_owned));
}

/// Returns the CIDR blocks of hybrid nodes and their pods, each with a generated name such as `remote-nodes`.
fn remote_network_cidrs(root: &Node) -> Vec<(String, Ipv4Net)> {
    let mut ranges = Vec::new();
    for (field, name) in [("remoteNodeNetworks", "remote-nodes"), ("remotePodNetworks", "remote-pods")] {
        let networks =
            nested_field(root, "remoteNetworkConfig", field).into_iter().flat_map(|entry| entry.node.items());
        let cidrs = networks.filter_map(|(_, network)| network.get("cidrs")).flat_map(|cidrs| cidrs.node.items());
        for (index, range) in cidrs.filter_map(|(_, cidr)| cidr.text().and_then(parse_cidr_v4)).enumerate() {
            let name = if index == 0 { name.to_owned() } else { format!("{name}-{}", index + 1) };
            ranges.push((name, range));
        }
    }
    ranges
}

/// Connects the on-premises networks of hybrid nodes to the VPC. In a new VPC, eksctl adds routes to these networks
/// only in private subnets, and only if `vpcGatewayID` is set.
fn connect_remote_networks(root: &Node, existing: &[ExistingSubnet], table: &mut Table, findings: &mut Findings<'_>) {
    let Some(remote) = root.get("remoteNetworkConfig") else { return };
    let field = "remoteNetworkConfig.vpcGatewayID";
    let gateway = nested_field(root, "remoteNetworkConfig", "vpcGatewayID");
    let line = gateway.map_or(remote.line, |entry| entry.line);
    let text = gateway.and_then(|entry| entry.node.text()).unwrap_or_default();
    if existing.is_empty() && !(text.starts_with("tgw-") || text.starts_with("vgw-")) {
        findings.add_note(
            DiagnosticKind::ClosedPath,
            line,
            field,
            "without a gateway (tgw-..., vgw-...), eksctl creates no route to the remote networks",
        );
        return;
    }
    if existing.is_empty() && (ip_family(root) == Family::IPv6 || is_fully_private(root)) {
        findings.add_note(
            DiagnosticKind::ClosedPath,
            line,
            field,
            "eksctl creates no route to remote networks in a fully private or IPv6 VPC",
        );
        return;
    }
    let (at, mut networks) = (Line::from(line), Vec::new());
    for (name, cidr) in remote_network_cidrs(root) {
        let mut network = Table::new(at);
        network.set_text("name", at, name).set_text("cidr", at, cidr.to_string()).set_flag(
            "private_only",
            at,
            existing.is_empty(),
        );
        networks.push(network);
    }
    table.set_table_list("connected", at, networks);
    let routes =
        if existing.is_empty() { "from the private subnets only, as eksctl creates them" } else { "from every subnet" };
    findings.note_applied_default(
        line,
        field,
        format!("remote networks are assumed to be connected by a VPN, with routes {routes}"),
    );
}
