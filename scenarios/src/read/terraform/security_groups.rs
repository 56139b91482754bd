//! Translates the security groups of the cluster and its nodes to the output format of `aws ec2
//! describe-security-groups`. A group's rules come from its inline blocks and from separate rule resources.

use super::clusters::SelectedCluster;
use super::inventory::{Inventory, InventoryEntry};
use super::network::default_group_of_endpoint;
use super::output::TranslationOutput;
use super::resources::{Resource, text_at, value_at};
use serde_json::{Value, json};
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{SortedMap, SortedSet};

const SECURITY_GROUP_TYPES: &str = "aws_security_group aws_default_security_group";
const RULE_TYPES: &str =
    "aws_security_group_rule aws_vpc_security_group_ingress_rule aws_vpc_security_group_egress_rule";

/// The Terraform attributes that name a rule's peer, which is its source or destination. Each entry also holds the
/// names of the matching list and field in the EC2 API.
const PEER_ATTRIBUTES: [(&str, &str, &str); 9] = [
    ("cidr_blocks", "IpRanges", "CidrIp"),
    ("cidr_ipv4", "IpRanges", "CidrIp"),
    ("ipv6_cidr_blocks", "Ipv6Ranges", "CidrIpv6"),
    ("cidr_ipv6", "Ipv6Ranges", "CidrIpv6"),
    ("prefix_list_ids", "PrefixListIds", "PrefixListId"),
    ("prefix_list_id", "PrefixListIds", "PrefixListId"),
    ("security_groups", "UserIdGroupPairs", "GroupId"),
    ("source_security_group_id", "UserIdGroupPairs", "GroupId"),
    ("referenced_security_group_id", "UserIdGroupPairs", "GroupId"),
];

/// A security group rule with exactly one source or destination.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Rule {
    is_egress: bool,
    protocol: String,
    port_range: [Option<u64>; 2],
    /// The source or destination as the EC2 API represents it, such as `("IpRanges", "CidrIp", "0.0.0.0/0")`.
    peer: (&'static str, &'static str, String),
}

/// Translates the security groups of the cluster and its nodes. `node_security_groups` holds the security group IDs in
/// the launch templates.
pub(super) fn translate(
    inventory: &Inventory,
    cluster: &SelectedCluster<'_>,
    node_security_groups: &[String],
    output: &mut TranslationOutput<'_>,
) {
    let (Some(source), Some(primary)) = (cluster.resource, cluster.security_group_id()) else { return };
    if output.observed.takes_precedence && output.observed.names_of_kind("SecurityGroups").next().is_some() {
        return;
    }
    let mut with_endpoints = node_security_groups.to_vec();
    for user in inventory.entries_of_types("aws_vpc_endpoint aws_vpc_endpoint_security_group_association") {
        let ids = user.texts("security_group_ids").into_iter().chain(user.text("security_group_id"));
        let is_known =
            |id: &&str| inventory.find_by_id(SECURITY_GROUP_TYPES, id).is_some() || is_default_group(inventory, id);
        let default =
            default_group_of_endpoint(inventory, user).filter(|_| user.texts("security_group_ids").is_empty());
        with_endpoints.extend(ids.chain(default).filter(is_known).map(str::to_owned));
    }
    match collect_rules(inventory, source, primary, &with_endpoints)
        .or_else(|_| collect_rules(inventory, source, primary, node_security_groups))
    {
        Ok(groups) => {
            for (id, rules) in groups {
                let permissions = |is_egress: bool| -> Vec<Value> {
                    rules.iter().filter(|rule| rule.is_egress == is_egress).map(Rule::to_ip_permission).collect()
                };
                let item = json!({ "GroupId": id, "IpPermissions": permissions(false), "IpPermissionsEgress": permissions(true) });
                output.add_aws_list_item(
                    inventory.find_by_id(SECURITY_GROUP_TYPES, id).unwrap_or(source),
                    "SecurityGroups",
                    item,
                );
            }
        }
        // Drop all rules. With an incomplete set, the simulation would block traffic that the real cluster allows.
        Err(incomplete) => {
            let text = "a security group or rule of the cluster is not in the input or is unknown until apply, so the \
                        nodes and the control plane are assumed to reach each other";
            output.warn(DiagnosticKind::Assumption, incomplete, "security groups", text);
        }
    }
}

/// Collects the rules of each security group that the cluster or its nodes use. The error is a resource that refers to
/// an unknown security group, source or destination.
fn collect_rules<'i>(
    inventory: &'i Inventory,
    cluster: &'i InventoryEntry,
    primary: &'i str,
    node_security_groups: &'i [String],
) -> Result<SortedMap<&'i str, SortedSet<Rule>>, &'i InventoryEntry> {
    let additional = cluster.texts("vpc_config.security_group_ids");
    if additional.is_empty() && cluster.is_unknown("vpc_config.security_group_ids") {
        return Err(cluster);
    }
    let mut groups = SortedMap::from([(primary, default_rules(primary, cluster))]);
    for id in additional.into_iter().chain(node_security_groups.iter().map(String::as_str)).filter(|id| *id != primary)
    {
        let group = inventory.find_by_id(SECURITY_GROUP_TYPES, id);
        if group.is_none() && is_default_group(inventory, id) {
            groups.insert(id, default_rules(id, cluster));
            continue;
        }
        let group = group.ok_or(cluster)?;
        let mut rules = SortedSet::new();
        for (key, is_egress) in [("ingress", false), ("egress", true)] {
            for block in group.items(key) {
                rules.extend(Some(Rule::from_block(block, id, is_egress)).filter(|it| !it.is_empty()).ok_or(group)?);
            }
        }
        groups.insert(id, rules);
    }
    for old in &inventory.stale_resources {
        if let Some(rules) = old.text("security_group_id").and_then(|id| groups.get_mut(id)) {
            Rule::from_resource(old).iter().for_each(|rule| _ = rules.remove(rule));
        }
    }
    for source in inventory.entries_of_types(RULE_TYPES) {
        if let Some(rules) = groups.get_mut(source.text("security_group_id").ok_or(source)?) {
            rules.extend(Some(Rule::from_resource(source)).filter(|it| !it.is_empty()).ok_or(source)?);
        }
    }
    Ok(groups)
}

/// Whether a group is the default one of a VPC in source.
fn is_default_group(inventory: &Inventory, id: &str) -> bool {
    inventory
        .entries_of_types("aws_vpc")
        .any(|it| it.source.is_some() && it.text("default_security_group_id") == Some(id))
}

/// Returns the rules with which the cluster security group and the default group of a VPC start. Sources: the EKS user
/// guide, sec-group-reqs; the VPC user guide, default-security-group.
fn default_rules(id: &str, cluster: &InventoryEntry) -> SortedSet<Rule> {
    let is_ipv6 = cluster.text("kubernetes_network_config.ip_family") == Some("ipv6");
    let ingress = json!({ "protocol": "-1", "self": true });
    let egress = json!({ "protocol": "-1", "cidr_ipv4": "0.0.0.0/0", "cidr_ipv6": is_ipv6.then_some("::/0") });
    Rule::from_block(&ingress, id, false).into_iter().chain(Rule::from_block(&egress, id, true)).collect()
}

impl Rule {
    fn from_resource(resource: &Resource) -> Vec<Rule> {
        let is_egress = resource.text("type") == Some("egress") || resource.type_name.ends_with("_egress_rule");
        let group = resource.text("security_group_id").unwrap_or_default();
        Rule::from_block(&Value::Object(resource.attributes.clone()), group, is_egress)
    }

    /// Expands a rule block of the security group `group` into one rule per source or destination.
    fn from_block(block: &Value, group: &str, is_egress: bool) -> Vec<Rule> {
        let protocol = text_at(block, "protocol").or(text_at(block, "ip_protocol")).unwrap_or("-1").to_lowercase();
        let protocol = match protocol.as_str() {
            "all" => "-1".to_owned(),
            "6" => "tcp".to_owned(),
            _ => protocol,
        };
        let ports = ["from_port", "to_port"].map(|key| value_at(block, key)?.as_u64().filter(|_| protocol != "-1"));
        let named = PEER_ATTRIBUTES.into_iter().flat_map(|(key, list, field)| {
            let values = value_at(block, key)
                .map_or(&[][..], |it| it.as_array().map_or(std::slice::from_ref(it), Vec::as_slice));
            values.iter().filter_map(Value::as_str).map(move |value| (list, field, value.to_owned()))
        });
        let self_peer = (block["self"] == true).then(|| ("UserIdGroupPairs", "GroupId", group.to_owned()));
        named
            .chain(self_peer)
            .map(|peer| Rule { is_egress, protocol: protocol.clone(), port_range: ports, peer })
            .collect()
    }

    fn to_ip_permission(&self) -> Value {
        let (list, field, value) = &self.peer;
        json!({ "IpProtocol": self.protocol, "FromPort": self.port_range[0], "ToPort": self.port_range[1], *list: [{ *field: value }] })
    }
}
