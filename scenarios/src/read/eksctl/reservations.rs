//! Reads the kubelet's reservations from `kubeletExtraConfig`.
//!
//! Allocatable is the capacity minus `kubeReserved`, `systemReserved` and the hard eviction threshold. Source:
//! kubernetes.io, "Reserve Compute Resources for System Daemons".

use super::findings::Findings;
use super::raw_node_group::RawNodeGroup;
use crate::known::catalogue::{Reservations, mentions_reservations};
use crate::text::problem::{expected_found_message, quoted};
use crate::text::quantity::{parse_cpu, parse_memory};
use crate::text::yaml::Node;
use sim_eks::objects::DiagnosticKind;

const CONFIG_FIELD: &str = "kubeletExtraConfig";
/// The fields that can configure the kubelet, and that are not read.
const UNREAD_FIELDS: [&str; 3] = ["preBootstrapCommands", "overrideBootstrapCommand", "bottlerocket"];

pub(super) fn read(group: &RawNodeGroup<'_>, findings: &mut Findings<'_>) -> Reservations {
    for field in UNREAD_FIELDS {
        if let Some(entry) = group.get(field).filter(|entry| has_reservations(&entry.node)) {
            let text = "it reserves resources, which is ignored, so real nodes may fit fewer pods than simulated";
            findings.add_note(DiagnosticKind::PendingPods, entry.line, group.path(field), text);
        }
    }
    let mut quantity = |section: &str, key: &str, parse: fn(&str) -> Result<u64, String>| {
        let entry = group.get(CONFIG_FIELD)?.node.get(section)?.node.get(key)?;
        let (field, text) = (format!("{}.{section}.{key}", group.path(CONFIG_FIELD)), entry.node.as_string());
        if section == "evictionHard" && text.ends_with('%') {
            findings.add_note(
                DiagnosticKind::PendingPods,
                entry.line,
                field,
                "a percentage is ignored, so real nodes may fit fewer pods than simulated",
            );
            return None;
        }
        let invalid = |expected| findings.add_error(entry.line, field, expected_found_message(expected, quoted(&text)));
        parse(&text).map_err(invalid).ok()
    };
    Reservations {
        kube_milli_cpu: quantity("kubeReserved", "cpu", parse_cpu),
        kube_memory_mib: quantity("kubeReserved", "memory", parse_memory),
        system_milli_cpu: quantity("systemReserved", "cpu", parse_cpu).unwrap_or(0),
        system_memory_mib: quantity("systemReserved", "memory", parse_memory).unwrap_or(0),
        eviction_memory_mib: quantity("evictionHard", "memory.available", parse_memory),
    }
}

fn has_reservations(node: &Node) -> bool {
    node.text().is_some_and(mentions_reservations)
        || node.peek_items().iter().any(has_reservations)
        || node.peek_entries().iter().any(|entry| mentions_reservations(&entry.key) || has_reservations(&entry.node))
}
