//! Warns of network ACLs that do not allow all traffic. Network ACLs are not simulated.
//!
//! Source: the Amazon VPC user guide, "Network ACL rules". Rules apply in the order of their numbers, and the first match decides.

use super::inventory::{Inventory, InventoryEntry};
use super::output::TranslationOutput;
use super::resources::{text_at, value_at};
use serde_json::Value;
use sim_eks::objects::DiagnosticKind;

pub(super) fn warn_about_restrictive_acls(inventory: &Inventory, output: &mut TranslationOutput<'_>) {
    let is_used = |acl: &&InventoryEntry| {
        acl.type_name == "aws_default_network_acl"
            || acl.is_unknown("subnet_ids")
            || !acl.texts("subnet_ids").is_empty()
            || inventory.entries_of_types("aws_network_acl_association").any(|it| belongs_to_acl(it, acl))
    };
    let is_restrictive = |acl: &&InventoryEntry| {
        ["ingress", "egress"].into_iter().any(|direction| restricts_traffic(inventory, acl, direction))
    };
    let acls =
        inventory.entries_of_types("aws_network_acl aws_default_network_acl").filter(is_used).find(is_restrictive);
    // A deny rule may also belong to an ACL that another root module manages.
    let denial = || {
        inventory.entries_of_types("aws_network_acl_rule").find(|rule| {
            rule.text("rule_action") == Some("deny") && !is_about_logins(&Value::Object(rule.attributes.clone()))
        })
    };
    if let Some(source) = acls.or_else(denial) {
        let text = "network ACLs are not simulated, and this one does not allow all traffic. Check that it lets the \
                    nodes reach the control plane, the NAT gateways and each other";
        output.warn(DiagnosticKind::UnsimulatedHarm, source, "network ACL", text);
    }
}

/// Whether a rule or an association belongs to `acl`. If `network_acl_id` is unknown until apply, the resource is
/// assumed to belong to every ACL in the same module.
fn belongs_to_acl(resource: &InventoryEntry, acl: &InventoryEntry) -> bool {
    match resource.text("network_acl_id") {
        Some(id) => id == acl.id(),
        None => resource.line.file == acl.line.file && resource.module_path == acl.module_path,
    }
}

/// Whether an ACL restricts traffic in `direction`. An ACL is unrestricted only if its lowest-numbered IPv4 rule allows
/// all traffic.
fn restricts_traffic(inventory: &Inventory, acl: &InventoryEntry, direction: &str) -> bool {
    let acl_rules = inventory.entries_of_types("aws_network_acl_rule").filter(|rule| belongs_to_acl(rule, acl));
    let acl_rules = acl_rules.filter(|rule| rule.flag("egress").unwrap_or(false) == (direction == "egress"));
    let acl_rules: Vec<Value> = acl_rules.map(|rule| Value::Object(rule.attributes.clone())).collect();
    let rules = acl.items(direction).iter().chain(&acl_rules).filter(|rule| text_at(rule, "ipv6_cidr_block").is_none());
    let rank = |rule: &Value| {
        let number = value_at(rule, "rule_no").or(value_at(rule, "rule_number")).and_then(Value::as_i64);
        let allows_all = text_at(rule, "action").or(text_at(rule, "rule_action")) == Some("allow")
            && matches!(text_at(rule, "protocol"), Some("-1" | "all"))
            && text_at(rule, "cidr_block") == Some("0.0.0.0/0");
        (number, allows_all)
    };
    // An ACL without rules denies everything.
    rules
        .filter(|rule| !is_about_logins(rule))
        .map(rank)
        .min()
        .map_or(acl.get(direction).is_some(), |(_, allows_all)| !allows_all)
}

/// Returns whether a rule is only about SSH or RDP, which no simulated path uses.
fn is_about_logins(rule: &Value) -> bool {
    let ports = ["from_port", "to_port"].map(|key| value_at(rule, key).and_then(Value::as_i64));
    ports == [Some(22); 2] || ports == [Some(3389); 2]
}
