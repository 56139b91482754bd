//! Keeps a workload's table consistent after an override. For example, changing a container's `cpu` removes the
//! pod-level `cpu` total, which would be out of date.

use super::has_entry_name;
use crate::tables::tree::{Item, Node};

/// The scenario keys whose values are lists of workloads.
pub(super) const WORKLOAD_LISTS: [&str; 3] = ["deployments", "jobs", "daemon_sets"];

/// The workload keys that affect scheduling. In a real cluster, a change to any of these keys recreates the pods. The
/// pod placement recorded in `observed_pods` is then out of date.
pub(crate) const SCHEDULING_KEYS: [&str; 20] = [
    "cpu",
    "memory",
    "gpus",
    "other_requests",
    "host_ports",
    "node_selector",
    "node_affinity",
    "node_affinity_terms",
    "preferred_nodes",
    "preferred_node_terms",
    "pod_affinity",
    "pod_anti_affinity",
    "preferred_pod_affinity",
    "preferred_pod_anti_affinity",
    "pod_affinity_terms",
    "spread_zones",
    "zone_skew",
    "host_skew",
    "topology_spread",
    "tolerations",
];

/// The resource keys that exist both at pod level and at container level. A missing pod-level value is computed from
/// the containers.
const RESOURCE_KEYS: [&str; 4] = ["cpu", "memory", "cpu_limit", "memory_limit"];

/// The probes that can be set in two places: on the main container, and on the workload itself. The traffic simulation
/// reads the workload-level probe.
const MIRRORED_PROBES: [&str; 2] = ["readiness_probe", "liveness_probe"];
/// The probe settings that exist both on the main container and on the workload.
const MIRRORED_PROBE_KEYS: [&str; 3] = ["period", "timeout", "failures"];

/// Removes the keys of a workload's table that a change at `path` invalidates.
pub(super) fn remove_outdated_keys(workload: &mut Item, path: &[&str]) {
    let outdated: &[&str] = match path {
        ["containers", _, key] if RESOURCE_KEYS.contains(key) => std::slice::from_ref(key),
        ["containers"] => &RESOURCE_KEYS,
        ["init_requests" | "overhead", key] if RESOURCE_KEYS.contains(key) => std::slice::from_ref(key),
        ["replicas"] => &["replicas_assumed", "one_per_node", "daemon_set"],
        ["availability" | "copies"] => &["assumed_replication"],
        ["volume"] => &["ephemeral_data"],
        ["more_replicas"] => &["more_replicas_reason"],
        _ => &[],
    };
    let reschedules = path.first().into_iter().chain(outdated).any(|key| SCHEDULING_KEYS.contains(key));
    if let Node::Table(entries) = &mut workload.node {
        entries
            .retain(|entry| !(outdated.contains(&entry.key.as_str()) || reschedules && entry.key == "observed_pods"));
        // `availability` is a shorthand for all that a write needs. The keys on the command line have no line number.
        let is_imported_need =
            |key: &str, line: u32| ["copies", "write_copies", "copy_placement"].contains(&key) && line > 0;
        entries.retain(|entry| path != ["availability"] || !is_imported_need(&entry.key, entry.line.number));
        // An override of the workload's service time applies to all requests. So remove the service times of the
        // individual entries in `operations`.
        let operations = entries.iter_mut().find(|entry| entry.key == "operations").map(|entry| &mut entry.item.node);
        if let (["service_time" | "latency"], Some(Node::List(operations))) = (path, operations) {
            for operation in operations {
                if let Node::Table(keys) = &mut operation.node {
                    keys.retain(|entry| entry.key != "service_time");
                }
            }
        }
    }
}

/// Returns `table` with the keys of `change` applied on top. Keys of `table` that `change` makes out of date are
/// removed.
pub(crate) fn merge_workload_change(table: &Item, change: &Item) -> Item {
    let mut kept = table.clone();
    for entry in change.entries() {
        let removes_containers = entry.key == "containers" && entry.item.items().is_empty();
        if !removes_containers && table.get(&entry.key).is_none_or(|before| before.node != entry.item.node) {
            remove_outdated_keys(&mut kept, &[&entry.key]);
        }
    }
    kept.overridden_by(change)
}

/// Returns the second path that an override must also set, if there is one. Probes and resource limits can appear both
/// on a workload and on its main container, and the two copies must stay equal.
pub(super) fn mirrored_path(workload: &Item, path: &[&str], value: &str) -> Option<Vec<String>> {
    let containers = workload.list("containers")?;
    let is_main = |container: &&Item| container.get("main").is_some_and(|main| main.node == Node::Flag(true));
    let main = containers.iter().find(is_main).or(containers.first())?;
    let is_shared = |rest: &[&str]| match rest {
        [probe, key] => MIRRORED_PROBES.contains(probe) && MIRRORED_PROBE_KEYS.contains(key),
        [key] => value == "null" && (MIRRORED_PROBES.contains(key) || key.ends_with("_limit")),
        _ => false,
    };
    let mirrored = match path {
        ["containers", name, rest @ ..] if has_entry_name(main, name) && is_shared(rest) => {
            workload.get(rest[0]).map(|_| rest.to_vec())?
        }
        _ if is_shared(path) => [&["containers", main.text("name")?], path].concat(),
        _ => return None,
    };
    Some(mirrored.into_iter().map(str::to_owned).collect())
}
