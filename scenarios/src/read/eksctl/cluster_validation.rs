//! Validates the cluster-wide settings: API endpoint, NAT, CIDR blocks, Auto Mode, Karpenter, Outposts and add-ons. If
//! eksctl rejects a combination of settings, that is reported as an error when the settings affect the simulated
//! cluster, and as a warning otherwise.

use super::creation_options::vpc_cni_parameters;
use super::findings::Findings;
use super::network::Network;
use super::raw_node_group;
use super::vpc::{
    has_existing_subnets, ip_family, is_fully_private, nested_bool, nested_field, nested_strings, parse_cidr,
};
use crate::text::problem::did_you_mean;
use crate::text::yaml::{Entry, Node, parse_documents, truncate_for_message};
use ipnet::{IpNet, Ipv4Net};
use sim_eks::objects::DiagnosticKind;
use sim_eks::plan::{EndpointAccess, Family};
use std::path::Path;

/// Maximum number of control plane security groups in addition to the cluster security group (EKS quotas).
const CONTROL_PLANE_SECURITY_GROUPS_MAX: usize = 4;

/// Runs all checks, and adds a note for each default that eksctl applies.
pub(super) fn check(root: &Node, network: Option<&Network>, findings: &mut Findings<'_>) {
    let private = is_fully_private(root);
    check_api_endpoints(root, private, findings);
    check_private_cluster(root, private, findings);
    check_nat(root, private, findings);
    check_cidr_blocks(root, findings);
    check_ip_family(root, findings);
    check_service_cidr(root, network, findings);
    check_control_plane_subnets(root, network, findings);
    check_security_groups(root, findings);
    check_auto_mode_and_karpenter(root, findings);
    check_outpost(root, findings);
    check_addons(root, findings);
    note_node_group_defaults(root, findings);
}

fn is_enabled(root: &Node, object: &str) -> bool {
    nested_bool(root, object, "enabled") == Some(true)
}

fn check_api_endpoints(root: &Node, private: bool, findings: &mut Findings<'_>) {
    let field = "vpc.clusterEndpoints";
    let endpoints = nested_field(root, "vpc", "clusterEndpoints");
    let setting = |name: &str| endpoints.and_then(|entry| entry.node.get(name));
    let flag = |name: &str| setting(name).and_then(|entry| entry.node.boolean());
    let line = endpoints.map_or(0, |entry| entry.line);
    if private {
        if let Some(entry) = setting("publicAccess").or(setting("privateAccess")) {
            let path = format!("{field}.{}", entry.key);
            findings.add_error(
                entry.line,
                path,
                "cannot be set, because a fully private cluster has only the private endpoint",
            );
        }
        findings.note_applied_default(
            line,
            field,
            "private only, because the cluster is fully private (privateCluster.enabled)",
        );
        return;
    }
    if root.get("outpost").is_some() {
        findings.note_applied_default(line, field, "private only, because the control plane is on an Outpost");
        return;
    }
    if flag("publicAccess") == Some(false) && flag("privateAccess") != Some(true) {
        let why = if setting("privateAccess").is_some() { "" } else { " (privateAccess defaults to false)" };
        findings.add_error(
            line,
            field,
            format!("both endpoints are disabled{why}, so the API server is unreachable; enable at least one"),
        );
    }
    for (name, value) in [("publicAccess", "true"), ("privateAccess", "false")] {
        if setting(name).is_none() {
            findings.note_applied_default(line, format!("{field}.{name}"), format!("{value} (eksctl's default)"));
        }
    }
}

fn check_private_cluster(root: &Node, private: bool, findings: &mut Findings<'_>) {
    let Some(entry) = root.get("privateCluster").filter(|_| private) else { return };
    let configured = nested_field(root, "vpc", "subnets");
    let has_no_private_subnets =
        configured.is_none_or(|subnets| subnets.node.get("private").is_none_or(|kind| kind.node.entries().is_empty()));
    if let Some(id) = nested_field(root, "vpc", "id").filter(|_| has_no_private_subnets) {
        findings.add_error(
            id.line,
            "vpc.subnets.private",
            "missing required field; a fully private cluster in an existing VPC needs private subnets",
        );
    }
    if let Some(zones) = root.get("localZones") {
        findings.add_error(zones.line, "localZones", "cannot be used in a fully private cluster");
    }
    let Some(services) = entry.node.get("additionalEndpointServices") else { return };
    let field = "privateCluster.additionalEndpointServices";
    if entry.node.get("skipEndpointCreation").and_then(|skip| skip.node.boolean()) == Some(true) {
        findings.add_error(services.line, field, "cannot be set together with skipEndpointCreation: true");
    }
    let known = ["autoscaling", "cloudformation", "logs"];
    for (index, item) in services.node.items() {
        let Some(name) = item.text().filter(|name| !known.contains(name)) else {
            continue;
        };
        let hint = did_you_mean(name, known.into_iter());
        let problem = format!("expected one of {}, found {}{hint}", known.join(", "), truncate_for_message(name));
        findings.add_error(item.line, format!("{field}[{index}]"), problem);
    }
}

/// The text that describes which NAT gateways an existing VPC is assumed to have.
const EXISTING_VPC_NAT_ASSUMPTION: &str =
    "one in each zone that has a private subnet, because the file does not describe the existing VPC";

fn check_nat(root: &Node, private: bool, findings: &mut Findings<'_>) {
    let modes = ["HighlyAvailable", "Single", "Disable"];
    let field = "vpc.nat.gateway";
    let nat = nested_field(root, "vpc", "nat");
    let Some(gateway) = nat.and_then(|nat| nat.node.get("gateway")) else {
        let text = match (private, has_existing_subnets(root)) {
            (true, _) => "none, because the cluster is fully private",
            (false, true) => EXISTING_VPC_NAT_ASSUMPTION,
            (false, false) => "Single (eksctl's default): one NAT gateway for all zones",
        };
        findings.note_applied_default(nat.map_or(0, |nat| nat.line), field, text);
        return;
    };
    if ip_family(root) == Family::IPv6 {
        findings.add_error(
            gateway.line,
            field,
            "cannot be set with IPv6, for which eksctl always creates a single NAT gateway",
        );
        return;
    }
    if has_existing_subnets(root) {
        findings.add_note(
            DiagnosticKind::Assumption,
            gateway.line,
            field,
            format!("eksctl creates no NAT gateway in an existing VPC; assumed: {EXISTING_VPC_NAT_ASSUMPTION}"),
        );
    }
    let Some(mode) = gateway.node.text() else { return };
    if !modes.contains(&mode) {
        let hint = did_you_mean(mode, modes.into_iter());
        findings.add_error(gateway.line, field, format!("expected one of {}, found {mode}{hint}", modes.join(", ")));
    } else if mode == "HighlyAvailable" && root.get("localZones").is_some() {
        findings.add_error(gateway.line, field, "expected Single or Disable with localZones, found HighlyAvailable");
    }
}

fn check_cidr_blocks(root: &Node, findings: &mut Findings<'_>) {
    let subnets = has_existing_subnets(root);
    match nested_field(root, "vpc", "cidr") {
        Some(cidr) => check_vpc_cidr(cidr, subnets || nested_field(root, "vpc", "id").is_some(), findings),
        None if !subnets && nested_field(root, "vpc", "id").is_none() => {
            findings.note_applied_default(0, "vpc.cidr", "192.168.0.0/16 (eksctl's default)");
        }
        None => {}
    }
    for field in ["publicAccessCIDRs", "extraCIDRs", "extraIPv6CIDRs"] {
        let Some(list) = nested_field(root, "vpc", field) else { continue };
        for (index, item) in list.node.items() {
            let Some(text) = item.text().filter(|text| parse_cidr(text).is_none()) else {
                continue;
            };
            let problem = format!("expected a CIDR block such as 203.0.113.0/24, found {}", truncate_for_message(text));
            findings.add_error(item.line, format!("vpc.{field}[{index}]"), problem);
        }
    }
    let listed = nested_strings(root, "vpc", "publicAccessCIDRs").len();
    if listed > EndpointAccess::CIDRS_MAX {
        let line = nested_field(root, "vpc", "publicAccessCIDRs").map_or(0, |entry| entry.line);
        let problem =
            format!("expected at most {} CIDR blocks (the EKS limit), found {listed}", EndpointAccess::CIDRS_MAX);
        findings.add_error(line, "vpc.publicAccessCIDRs", problem);
    }
}

fn check_ip_family(root: &Node, findings: &mut Findings<'_>) {
    let is_ipv6 = ip_family(root) == Family::IPv6;
    if let Some(extra) = nested_field(root, "vpc", "extraIPv6CIDRs").filter(|_| !is_ipv6) {
        findings.add_error(extra.line, "vpc.extraIPv6CIDRs", "cannot be set when ipFamily is IPv4");
    }
    let self_managed = raw_node_group::raw_node_groups(root).into_iter().find(|group| !group.managed);
    if let Some(group) = self_managed.filter(|_| is_ipv6) {
        findings.add_note(
            DiagnosticKind::RejectedSetting,
            group.node.line,
            group.path,
            "eksctl rejects self-managed node groups in an IPv6 cluster",
        );
    }
    let Some(family) = nested_field(root, "kubernetesNetworkConfig", "ipFamily") else { return };
    let Some(text) = family.node.text() else { return };
    if !["ipv4", "ipv6"].contains(&text.to_ascii_lowercase().as_str()) {
        let problem = format!("expected IPv4 or IPv6, found {}", truncate_for_message(text));
        findings.add_error(family.line, "kubernetesNetworkConfig.ipFamily", problem);
    }
}

/// Checks EKS's rules for the Service CIDR: private, /12 to /24, and not overlapping the VPC.
fn check_service_cidr(root: &Node, network: Option<&Network>, findings: &mut Findings<'_>) {
    let field = "kubernetesNetworkConfig.serviceIPv4CIDR";
    let Some(entry) = nested_field(root, "kubernetesNetworkConfig", "serviceIPv4CIDR") else { return };
    let Some(text) = entry.node.text() else { return };
    if ip_family(root) == Family::IPv6 {
        findings.add_error(entry.line, field, "cannot be set with IPv6, for which EKS chooses the CIDR block");
        return;
    }
    let found = truncate_for_message(text);
    let Some(range) = text.parse::<Ipv4Net>().ok().filter(|range| (12..=24).contains(&range.prefix_len())) else {
        findings.add_error(
            entry.line,
            field,
            format!("expected a CIDR block of /12 to /24, such as 172.20.0.0/16, found {found}"),
        );
        return;
    };
    if !range.network().is_private() || !range.broadcast().is_private() {
        let problem =
            format!("expected a CIDR block within 10.0.0.0/8, 172.16.0.0/12 or 192.168.0.0/16, found {found}");
        findings.add_error(entry.line, field, problem);
    }
    let vpc = network.map(|network| network.vpc.cidr);
    if let Some(vpc) = vpc.filter(|vpc| vpc.contains(&range) || range.contains(vpc)) {
        findings.add_error(entry.line, field, format!("{found} overlaps the VPC's CIDR block {vpc}"));
    }
}

/// Checks the control plane's subnets.
fn check_control_plane_subnets(root: &Node, network: Option<&Network>, findings: &mut Findings<'_>) {
    let field = "vpc.controlPlaneOnPrivateSubnets";
    let on_private = nested_field(root, "vpc", "controlPlaneOnPrivateSubnets");
    let on_private = on_private.filter(|entry| entry.node.boolean() == Some(true));
    let ids = nested_field(root, "vpc", "controlPlaneSubnetIDs").filter(|ids| ids.node.items().count() > 0);
    if let (Some(entry), Some(ids)) = (on_private, ids) {
        findings.add_error(entry.line.max(ids.line), field, "cannot be set together with vpc.controlPlaneSubnetIDs");
    }
    let Some(network) = network else { return };
    let is_all_public =
        !network.existing_subnets.is_empty() && network.existing_subnets.iter().all(|subnet| subnet.public);
    if let Some(entry) = on_private.filter(|_| is_all_public) {
        findings.add_error(entry.line, field, "cannot be true, because vpc.subnets has only public subnets");
    }
    let zones = network.vpc.control_plane_zones().len();
    if let Some(ids) = ids.filter(|_| zones < 2) {
        let problem = "the subnets are all in one zone, but EKS needs subnets in at least two zones";
        findings.add_error(ids.line, "vpc.controlPlaneSubnetIDs", problem);
    }
    let vpc_id = nested_field(root, "vpc", "id").filter(|_| network.vpc.access.private);
    if let Some(id) = vpc_id {
        let text = "enableDnsHostnames and enableDnsSupport are assumed to be enabled, because the private endpoint needs \
             them";
        findings.note_applied_default(id.line, "vpc.id", text);
    }
}

fn check_security_groups(root: &Node, findings: &mut Findings<'_>) {
    let field = "vpc.controlPlaneSecurityGroupIDs";
    let listed = nested_field(root, "vpc", "controlPlaneSecurityGroupIDs");
    let count = listed.map_or(0, |list| list.node.items().count());
    if let (Some(single), true) = (nested_field(root, "vpc", "securityGroup"), count > 0) {
        findings.add_error(single.line, "vpc.securityGroup", format!("cannot be set together with {field}"));
    }
    if count > CONTROL_PLANE_SECURITY_GROUPS_MAX {
        let problem = format!(
            "expected at most {CONTROL_PLANE_SECURITY_GROUPS_MAX} security groups (the EKS limit), found {count}"
        );
        findings.add_error(listed.map_or(0, |list| list.line), field, problem);
    }
    let manage = nested_field(root, "vpc", "manageSharedNodeSecurityGroupRules");
    let unmanaged = manage.filter(|manage| manage.node.boolean() == Some(false));
    if let (Some(entry), None) = (unmanaged, nested_field(root, "vpc", "sharedNodeSecurityGroup")) {
        let problem = "must be true when eksctl creates the security group (vpc.sharedNodeSecurityGroup is not set)";
        findings.add_error(entry.line, "vpc.manageSharedNodeSecurityGroupRules", problem);
    }
}

fn check_vpc_cidr(cidr: &Entry, is_existing_vpc: bool, findings: &mut Findings<'_>) {
    let Some(text) = cidr.node.text() else { return };
    match parse_cidr(text) {
        Some(IpNet::V4(range)) if is_existing_vpc || (16..=24).contains(&range.prefix_len()) => {}
        Some(IpNet::V4(range)) => {
            let problem = format!("expected a prefix length of /16 to /24, found /{}", range.prefix_len());
            findings.add_error(cidr.line, "vpc.cidr", problem);
        }
        _ => {
            let problem = format!("expected a CIDR block such as 10.10.0.0/16, found {}", truncate_for_message(text));
            findings.add_error(cidr.line, "vpc.cidr", problem);
        }
    }
}

/// Checks the compute options other than node groups: Auto Mode and Karpenter.
fn check_auto_mode_and_karpenter(root: &Node, findings: &mut Findings<'_>) {
    let groups = raw_node_group::raw_node_groups(root);
    if is_enabled(root, "autoModeConfig") {
        let line = root.get("autoModeConfig").map_or(0, |entry| entry.line);
        if !groups.is_empty() {
            let text = "eksctl rejects node groups together with Auto Mode when it creates a cluster";
            findings.add_note(DiagnosticKind::RefusedOperation, line, "autoModeConfig.enabled", text);
        }
    }
    if let Some(karpenter) = root.get("karpenter") {
        if karpenter.node.get("version").is_none() {
            findings.add_error(
                karpenter.line,
                "karpenter.version",
                "missing required field; eksctl needs the version to install",
            );
        }
        let oidc = nested_field(root, "iam", "withOIDC").and_then(|entry| entry.node.boolean());
        if oidc != Some(true) {
            findings.add_note(
                DiagnosticKind::RejectedSetting,
                karpenter.line,
                "iam.withOIDC",
                "must be true, or eksctl refuses to install Karpenter",
            );
        }
    }
}

fn check_outpost(root: &Node, findings: &mut Findings<'_>) {
    let Some(outpost) = root.get("outpost") else { return };
    let text = "the control plane on an Outpost is simulated like a regional one, managed by EKS in three zones";
    findings.add_note(DiagnosticKind::Approximation, outpost.line, "outpost", text);
    if outpost.node.get("controlPlaneOutpostARN").is_none() {
        findings.add_error(
            outpost.line,
            "outpost.controlPlaneOutpostARN",
            "missing required field; it identifies the Outpost",
        );
    }
    for field in ["managedNodeGroups", "fargateProfiles", "karpenter", "addons"] {
        if let Some(entry) = root.get(field).filter(|entry| field == "karpenter" || entry.node.items().count() > 0) {
            findings.add_error(entry.line, field, "not supported on Outposts");
        }
    }
}

fn check_addons(root: &Node, findings: &mut Findings<'_>) {
    let Some(addons) = root.get("addons") else { return };
    for (index, addon) in addons.node.items() {
        let path = format!("addons[{index}]");
        let Some(name) = addon.get("name").and_then(|name| name.node.text()) else {
            findings.add_error(addon.line, format!("{path}.name"), "missing required field; every add-on needs a name");
            continue;
        };
        let Some(values) = addon.get("configurationValues") else { continue };
        let text = values.node.text().unwrap_or_default();
        let field = format!("{path}.configurationValues");
        if parse_documents(Path::new(""), text).is_err() {
            findings.add_note(
                DiagnosticKind::RejectedSetting,
                values.line,
                field,
                "not valid YAML or JSON, so EKS will reject it",
            );
        } else if name.eq_ignore_ascii_case("coredns") && super::creation_options::coredns_autoscaling(root).is_some() {
            findings.note_applied_default(values.line, field, "only autoScaling affects the simulation");
        } else if !name.eq_ignore_ascii_case("vpc-cni") {
            findings.note_not_modelled(values.line, field, "has no effect on the simulation");
        } else {
            let parameters: Vec<String> =
                vpc_cni_parameters(root).iter().map(|(path, value)| format!("{path} = {value}")).collect();
            let text = match parameters.is_empty() {
                true => "none of these settings affects the simulation".to_owned(),
                false => format!("sets {}", parameters.join(", ")),
            };
            findings.note_applied_default(values.line, field, text);
        }
    }
}

/// Adds notes about the defaults that eksctl applies to each node group's AMI family and root volume.
fn note_node_group_defaults(root: &Node, findings: &mut Findings<'_>) {
    for group in raw_node_group::raw_node_groups(root) {
        let line = group.node.line;
        if group.get("amiFamily").is_none() {
            findings.note_applied_default(line, group.path("amiFamily"), "AmazonLinux2023 (eksctl's default)");
        }
        if group.get("volumeSize").is_none() && group.get("launchTemplate").is_none() {
            findings.note_applied_default(
                line,
                group.path("volumeSize"),
                "80 GiB (eksctl's default, see cost.volume_gib)",
            );
        }
        if group.get("volumeType").is_none() && group.get("launchTemplate").is_none() {
            findings.note_applied_default(
                line,
                group.path("volumeType"),
                "gp3 with 3,000 IOPS and 125 MiB/s (eksctl's default), which only affects the cost",
            );
        }
    }
}
