//! The security groups of a node group's nodes.
//!
//! Source: eksctl-io/eksctl, `pkg/cfn/builder/nodegroup.go` and `managed_launch_template.go`.

use super::findings::Findings;
use super::raw_node_group::RawNodeGroup;
use crate::tables::table_builder::Table;
use crate::text::yaml::Entry;
use sim_eks::plan::Network;
use sim_kernel::SortedSet;

/// The fields that set an SSH key. Setting a key enables SSH, unless `ssh.allow` is false.
const SSH_KEY_FIELDS: [&str; 3] = ["publicKey", "publicKeyName", "publicKeyPath"];

/// Writes the keys from which a node group's security groups follow.
pub(super) fn write(group: &RawNodeGroup<'_>, vpc: &Network, table: &mut Table, findings: &mut Findings<'_>) {
    let inner = |outer: &str, field: &str| group.get(outer).and_then(|entry| entry.node.get(field));
    let flag = |field: &str| inner("securityGroups", field).and_then(|entry| entry.node.boolean());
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
    let line = table.line();
    table.set_text_list("attached_security_groups", line, distinct_ids(attached));
    table.set_flag("shared_security_group", line, flag("withShared") != Some(false));
    table.set_flag("local_security_group", line, flag("withLocal") != Some(false));
    table.set_text_list("ssh_from", line, ssh_sources(group, vpc));
}

/// Returns the IDs in a list, each once.
fn distinct_ids(list: Option<&Entry>) -> Vec<String> {
    let mut seen = SortedSet::new();
    let ids = list.into_iter().flat_map(|list| list.node.items()).filter_map(|(_, id)| id.text());
    ids.filter(|id| seen.insert(*id)).map(str::to_owned).collect()
}

/// Returns the security groups or CIDR blocks from which a node group's nodes accept SSH connections.
fn ssh_sources(group: &RawNodeGroup<'_>, vpc: &Network) -> Vec<String> {
    let Some(ssh) = group.get("ssh") else { return Vec::new() };
    let allow = ssh.node.get("allow").and_then(|entry| entry.node.boolean());
    let has_key = SSH_KEY_FIELDS.iter().any(|key| ssh.node.get(key).is_some());
    if !allow.unwrap_or(has_key) {
        return Vec::new();
    }
    let sources = distinct_ids(ssh.node.get("sourceSecurityGroupIds"));
    if !sources.is_empty() {
        return sources;
    }
    match group.boolean("privateNetworking") {
        Some(true) => vec![vpc.cidr.to_string()],
        _ => vec!["0.0.0.0/0".to_owned()],
    }
}
