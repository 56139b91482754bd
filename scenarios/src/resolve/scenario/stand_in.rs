//! Fits a scenario's own cluster to the user's workloads, if no file describes theirs.
//!
//! The stand-in is well built: it has three zones or more, and half of its capacity is spare. Its nodes are assumed to have
//! every label and device that a pod asks for, so only a constraint to a zone stays.

use crate::known::catalogue::{self, instance_type};
use crate::tables::tree::{self, Item, Node};
use crate::text::typed_quantity::{parse_typed_cpu, parse_typed_memory};
use sim_eks::objects::{HOSTNAME_LABEL, ZONE_LABEL};
use sim_kernel::SortedSet;

/// The scenario key that asks for a stand-in.
pub(super) const KEY: &str = "stand_in_cluster";
const INSTANCE_TYPES: [&str; 7] =
    ["m5.large", "m5.xlarge", "m5.2xlarge", "m5.4xlarge", "m5.12xlarge", "m5.24xlarge", "r5.24xlarge"];
/// The fewest nodes, and the number above which larger ones are preferred.
const NODE_COUNTS: [u64; 2] = [6, 30];
const NODES_MAX: u64 = 5_000;
/// The pods that every node runs for the cluster itself.
const SYSTEM_PODS: u64 = 3;
/// The keys with which a workload asks for devices, or chooses among alternative kinds of node.
const REMOVED_KEYS: [&str; 3] = ["gpus", "other_requests", "node_affinity_terms"];

/// Millicores, MiB and pods.
type Amounts = [u64; 3];

/// Changes the cluster of a scenario that holds the user's workloads.
pub(super) fn fit(scenario: &mut Item) {
    let mut pinned = SortedSet::new();
    for list in ["deployments", "jobs", "daemon_sets"] {
        if let Some(Node::List(workloads)) = scenario.get_mut(list).map(|it| &mut it.node) {
            workloads.iter_mut().for_each(|workload| keep_only_zone_constraints(workload, &mut pinned));
        }
    }
    let claims = scenario.list("volume_claims").unwrap_or_default();
    pinned.extend(claims.iter().filter_map(|claim| claim.text("zone")).map(str::to_owned));
    let list = |key| scenario.list(key).unwrap_or_default();
    let (instance, nodes) = half_full_nodes(list("deployments").iter().chain(list("jobs")), list("daemon_sets"));
    let mut text = String::new();
    let region = pinned.iter().find_map(|zone| catalogue::region(zone.get(..zone.len().checked_sub(1)?)?));
    let mut zones = 3;
    if let Some(region) = region {
        let (mut letters, others): (Vec<char>, Vec<char>) =
            region.letters.chars().partition(|letter| pinned.contains(&format!("{}{letter}", region.name)));
        let missing = 3_usize.saturating_sub(letters.len());
        letters.extend(others.into_iter().filter(|letter| !region.passed_over.contains(*letter)).take(missing));
        zones = letters.len() as u64;
        text += &format!(
            "region = {:?}\nzones = {:?}\n",
            region.name,
            SortedSet::from_iter(letters).iter().collect::<Vec<_>>()
        );
    }
    let nodes = nodes.max(NODE_COUNTS[0]).next_multiple_of(zones.max(1));
    text += &format!(
        "node_groups = [{{ name = 'general', instance_type = '{instance}', min = {}, desired = {nodes}, max = {} }}]",
        nodes / 2,
        2 * nodes
    );
    if let Some((cluster, settings)) = scenario.get_mut("cluster").zip(tree::parse(&text).ok()) {
        settings.entries().iter().for_each(|entry| cluster.set(&entry.key, entry.item.clone()));
    }
}

/// Adds the zones that the workload names to `pinned`.
fn keep_only_zone_constraints(workload: &mut Item, pinned: &mut SortedSet<String>) {
    REMOVED_KEYS.into_iter().for_each(|key| workload.remove(key));
    for key in ["topology_spread", "pod_affinity_terms"] {
        if let Some(Node::List(terms)) = workload.get_mut(key).map(|it| &mut it.node) {
            terms.retain(|term| term.text("topology_key").is_none_or(|it| [ZONE_LABEL, HOSTNAME_LABEL].contains(&it)));
        }
    }
    if let Some(Node::Table(labels)) = workload.get_mut("node_selector").map(|it| &mut it.node) {
        labels.retain(|label| label.key == ZONE_LABEL);
    }
    pinned.extend(workload.get("node_selector").and_then(|it| it.text(ZONE_LABEL)).map(str::to_owned));
    if let Some(Node::List(requirements)) = workload.get_mut("node_affinity").map(|it| &mut it.node) {
        requirements.retain(|requirement| {
            let Node::Text(text) = &requirement.node else { return true };
            let zones = text.strip_prefix(ZONE_LABEL).and_then(|rest| rest.strip_prefix(" in "));
            pinned.extend(zones.into_iter().flat_map(|list| list.split(',')).map(str::to_owned));
            zones.is_some()
        });
    }
}

/// Returns the smallest instance type that holds every pod on few enough nodes, and the number of nodes.
pub(super) fn half_full_nodes<'t>(
    workloads: impl Iterator<Item = &'t Item>,
    daemon_sets: &[Item],
) -> (&'static str, u64) {
    let daemons = daemon_sets.iter().map(requests).fold([0, 0, SYSTEM_PODS], |sum, it| add(sum, it, 1));
    let (mut total, mut largest, mut apart) = ([0; 3], [0; 3], 0);
    for workload in workloads.filter(|it| it.get("one_per_node").is_none()) {
        let (pod, replicas) =
            (requests(workload), count(workload, "replicas").or(count(workload, "parallelism")).unwrap_or(1));
        total = add(total, pod, replicas);
        largest = [0, 1, 2].map(|at| largest[at].max(pod[at]));
        let needs_own_nodes =
            ["pod_anti_affinity", "pod_affinity_terms", "host_ports"].iter().any(|it| workload.get(it).is_some());
        apart = apart.max(if needs_own_nodes { replicas.saturating_mul(2) } else { 0 });
    }
    let nodes_of = |name: &'static str| {
        let instance = instance_type(name)?;
        let all = instance.allocatable(instance.max_pods);
        let all = [all.milli_cpu, all.memory_mib, instance.max_pods.into()];
        let free = [0, 1, 2].map(|at| all[at].saturating_sub(daemons[at]).max(1));
        let needed = (0..3).map(|at| total[at].saturating_mul(2).div_ceil(free[at])).max().unwrap_or(0);
        // A pod that fills most of a node would leave no other with enough free.
        let holds_each_pod = (0..2).all(|at| largest[at].saturating_mul(2) <= free[at]);
        Some((name, needed, holds_each_pod))
    };
    let all = || INSTANCE_TYPES.into_iter().filter_map(nodes_of);
    let chosen =
        all().find(|(_, nodes, holds_each_pod)| *holds_each_pod && *nodes <= NODE_COUNTS[1]).or(all().next_back());
    let (name, needed, _) = chosen.unwrap_or((INSTANCE_TYPES[0], 0, true));
    (name, needed.max(apart).min(NODES_MAX))
}

fn add(sum: Amounts, pod: Amounts, count: u64) -> Amounts {
    [0, 1, 2].map(|at| sum[at].saturating_add(pod[at].saturating_mul(count)))
}

fn count(workload: &Item, key: &str) -> Option<u64> {
    if let Node::Integer(digits) = &workload.get(key)?.node { digits.parse().ok() } else { None }
}

/// Returns what a pod requests, with the defaults of a scenario.
fn requests(workload: &Item) -> Amounts {
    let cpu = parse_typed_cpu(workload.text("cpu").unwrap_or("100m"));
    [cpu.unwrap_or(0), parse_typed_memory(workload.text("memory").unwrap_or("128Mi")).unwrap_or(0), 1]
}
