//! The security groups of a node group's nodes.
//!
//! Source: eksctl-io/eksctl, `pkg/cfn/builder/nodegroup.go` and `managed_launch_template.go`.

use super::findings::Findings;
use super::raw_node_group::RawNodeGroup;
use crate::text::yaml::Entry;
use ipnet::IpNet;
use sim_eks::plan::{Network, NodeSecurity, Peer};

/// The fields that set an SSH key. Setting a key enables SSH, unless `ssh.allow` is false.
const SSH_KEY_FIELDS: [&str; 3] = ["publicKey", "publicKeyName", "publicKeyPath"];

/// Adds a node group's security groups to the VPC, and returns their indices in `vpc.security_groups`.
pub(super) fn add_node_security_groups(
    group: &RawNodeGroup<'_>,
    vpc: &mut Network,
    findings: &mut Findings<'_>,
) -> Vec<usize> {
    let inner = |outer: &str, field: &str| group.get(outer).and_then(|entry| entry.node.get(field));
    let flag = |field: &str| inner("securityGroups", field).and_then(|entry| entry.node.boolean());
    let name = group.get("name").and_then(|name| name.node.text()).unwrap_or_default();
    for field in ["withLocal", "withShared"] {
        if group.managed && flag(field) == Some(true) {
            let line = inner("securityGroups", field).map_or(group.node.line, |entry| entry.line);
            let problem = "not supported for managed node groups, whose nodes use the cluster security group";
            findings.add_error(line, format!("{}.{field}", group.path("securityGroups")), problem);
        }
    }
    let attached = inner("securityGroups", "attachIDs");
    if let Some(list) = attached.filter(|list| list.node.items().count() > 0) {
        let text = "their rules are not in the file, so they are assumed to allow no inbound and all outbound traffic";
        findings.note_applied_default(list.line, format!("{}.attachIDs", group.path("securityGroups")), text);
    }
    let security = NodeSecurity {
        managed: group.managed,
        attached: resolve_security_group_ids(attached, vpc),
        with_shared: flag("withShared") != Some(false),
        with_local: flag("withLocal") != Some(false),
        ssh: ssh_sources(group, vpc),
    };
    vpc.secure_nodes(name, &security)
}

/// Returns the index in `vpc.security_groups` of each security group ID in `list`. Unknown IDs are added to the VPC.
fn resolve_security_group_ids(list: Option<&Entry>, vpc: &mut Network) -> Vec<usize> {
    let ids = list.into_iter().flat_map(|list| list.node.items());
    let mut groups: Vec<usize> = Vec::new();
    for id in ids.filter_map(|(_, id)| id.text()) {
        let group = vpc.group_named(id);
        if !groups.contains(&group) {
            groups.push(group);
        }
    }
    groups
}

/// Returns the security groups or CIDR blocks from which a node group's nodes accept SSH connections.
fn ssh_sources(group: &RawNodeGroup<'_>, vpc: &mut Network) -> Vec<Peer> {
    let Some(ssh) = group.get("ssh") else { return Vec::new() };
    let allow = ssh.node.get("allow").and_then(|entry| entry.node.boolean());
    let has_key = SSH_KEY_FIELDS.iter().any(|key| ssh.node.get(key).is_some());
    if !allow.unwrap_or(has_key) {
        return Vec::new();
    }
    let sources = resolve_security_group_ids(ssh.node.get("sourceSecurityGroupIds"), vpc);
    if !sources.is_empty() {
        return sources.into_iter().map(Peer::Group).collect();
    }
    match group.boolean("privateNetworking") {
        Some(true) => vec![Peer::Cidr(IpNet::V4(vpc.cidr))],
        _ => vec![Peer::everywhere()],
    }
}
