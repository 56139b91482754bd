//! Reads the keys that describe a workload's software, such as `availability`. Also reads `replicas_assumed` and
//! `one_per_node`, which say where the replica count comes from.

use super::WorkloadTable;
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use sim_eks::Model;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{
    Availability, CopyPlacement, Diagnostic, DiagnosticKind, FailoverTrigger, MoreReplicas, Replication, Software,
};
use sim_eks::spec::Spec;
use sim_kernel::SortedMap;

/// The number of stores that a warning names for one reason.
const NAMED_STORES_MAX: usize = 8;

pub(super) fn resolve(workloads: &[WorkloadTable<'_>], model: &mut Model, errors: &mut Errors) {
    let deployments: Vec<&WorkloadTable<'_>> = workloads.iter().filter(|it| it.list_key == "deployments").collect();
    for table in &deployments {
        let (software, replicas_assumed) = (read(table.fields), is_set(table.fields, "replicas_assumed"));
        let serves_daemon_set = is_set(table.fields, "one_per_node");
        let daemon_set = serves_daemon_set.then(|| find_daemon_set(table, workloads, errors)).flatten();
        if software != Software::default() || replicas_assumed || serves_daemon_set {
            table.update_workloads(model, |workload| {
                workload.software = software.clone();
                workload.replicas_assumed = replicas_assumed;
                workload.serves_daemon_set = serves_daemon_set;
                workload.daemon_set.clone_from(&daemon_set);
            });
        }
    }
    if errors.is_empty() {
        deployments.iter().for_each(|table| set_one_replica_per_node(table, model));
        deployments.iter().for_each(|table| check_quorum_size(table, model, errors));
        note_assumed_replicas(&deployments, model);
        warn_about_stores(&deployments, model);
    }
}

fn is_set(fields: &Fields, key: &str) -> bool {
    fields.flag(key) == Some(&true)
}

/// Returns the name of the DaemonSet whose requests an entry serves, if the entry's namespace has that DaemonSet.
fn find_daemon_set(
    serving: &WorkloadTable<'_>,
    workloads: &[WorkloadTable<'_>],
    errors: &mut Errors,
) -> Option<String> {
    const KEY: &str = "daemon_set";
    let name = serving.fields.text(KEY).or(serving.fields.text("name"))?;
    let mut sets = workloads.iter().filter(|it| it.list_key == "daemon_sets" && it.namespace == serving.namespace);
    let exists = sets.any(|set| set.fields.text("name") == Some(name));
    if !exists && serving.fields.has(KEY) {
        let problem = format!("expected a DaemonSet of the namespace {}, found {}", serving.namespace, quoted(name));
        errors.add(serving.fields.line_of(KEY), serving.fields.key_path(KEY), problem);
    }
    exists.then(|| name.clone())
}

fn read(fields: &Fields) -> Software {
    let text = |key: &str| fields.text(key).map_or("", String::as_str);
    let mut software = Software::default();
    software.name = text("software").to_owned();
    software.availability = match text("availability") {
        "quorum" => Availability::Quorum,
        "failover" => Availability::Failover,
        "fixed-primary" => Availability::FixedPrimary,
        _ => Availability::AnyReplica,
    };
    software.group = fields.text("software_group").cloned();
    software.votes = fields.flag("votes").copied().unwrap_or(software.availability == Availability::Quorum);
    software.quorum_size = fields.count("quorum_size").map(|size| *size as u32);
    if software.availability == Availability::Failover {
        software.failover_time = fields.duration("failover_time").copied().unwrap_or_default();
        software.switchover_time = fields.duration("switchover_time").copied().unwrap_or(software.failover_time);
        software.failover.trigger = match text("failover_trigger") {
            "pod-readiness" => FailoverTrigger::PodReadiness,
            "api-lock" => FailoverTrigger::ApiLock,
            _ => FailoverTrigger::Peers,
        };
        software.failover.has_failsafe = is_set(fields, "failsafe");
        software.failover.writes_without_quorum = is_set(fields, "writes_without_quorum");
        software.failover.promotes_only_synchronous = is_set(fields, "promotes_only_synchronous");
    }
    software.tier = fields.text("tier").cloned();
    software.replication = read_replication(fields);
    software.is_optional = is_set(fields, "optional");
    software.elects_leader = is_set(fields, "elects_leader");
    software.needs_dns = fields.flag("needs_dns").copied();
    software.keeps_sessions = is_set(fields, "keeps_sessions");
    software.has_ephemeral_data = is_set(fields, "ephemeral_data");
    software.more_replicas = match text("more_replicas") {
        "safe" => MoreReplicas::Safe,
        "unsafe" => MoreReplicas::Unsafe,
        _ => MoreReplicas::Unknown,
    };
    software.more_replicas_reason = text("more_replicas_reason").to_owned();
    software
}

fn read_replication(fields: &Fields) -> Replication {
    let count = |key: &str| fields.count(key).map(|count| *count as u32);
    let mut replication = Replication::default();
    (replication.copies, replication.write_copies) = (count("copies"), count("write_copies"));
    replication.placement = match fields.text("copy_placement").map_or("", String::as_str) {
        "zones" => CopyPlacement::Zones,
        "workloads" => CopyPlacement::Workloads,
        "consecutive" => CopyPlacement::Consecutive,
        "one-shard-per-pod" => CopyPlacement::OneShardPerPod,
        "one-shard-per-workload" => CopyPlacement::OneShardPerWorkload,
        _ => CopyPlacement::Any,
    };
    replication.holds_data = fields.flag("holds_data").copied().unwrap_or(replication != Replication::default());
    replication.shards = count("shards");
    replication
}

/// Adds one warning that names each store whose replication is assumed, and one for those with ephemeral data.
fn warn_about_stores(deployments: &[&WorkloadTable<'_>], model: &mut Model) {
    let mut assumed: SortedMap<&str, Vec<&WorkloadTable<'_>>> = SortedMap::new();
    for table in deployments {
        if let Some(text) = table.fields.text("assumed_replication") {
            assumed.entry(text).or_default().push(table);
        }
    }
    let names = |tables: &[&WorkloadTable<'_>]| {
        short_list(tables.iter().flat_map(|table| &table.full_names), NAMED_STORES_MAX, ListStyle::Commas)
    };
    let clauses: Vec<String> = assumed.iter().map(|(text, tables)| format!("{} ({text})", names(tables))).collect();
    if let Some(first) = assumed.values().flatten().next() {
        let text = format!("assumed for {}", clauses.join("; "));
        let warning = Diagnostic::new(DiagnosticKind::Assumption, &first.source_position, "replication", text);
        model.diagnostics.push(warning.about_each(assumed.values().flatten().flat_map(|table| &table.full_names)));
    }
    let ephemeral: Vec<_> = deployments.iter().copied().filter(|it| is_set(it.fields, "ephemeral_data")).collect();
    model.diagnostics.extend(Diagnostic::of_each(
        &ephemeral,
        |table| names(&[table]),
        |tables| {
            let text = match tables.len() {
                1 => format!(
                    "{} has no persistent volume, so its data is lost whenever its pod is replaced",
                    names(tables)
                ),
                _ => format!(
                    "{} have no persistent volume, so each loses its data whenever its pod is replaced",
                    names(tables)
                ),
            };
            Diagnostic::new(DiagnosticKind::EphemeralData, &tables[0].source_position, Spec::EPHEMERAL_DATA_FIELD, text)
        },
    ));
}

/// Applies `one_per_node`. If the nodes are not known in advance, as with NodePools, one node per zone is assumed.
fn set_one_replica_per_node(table: &WorkloadTable<'_>, model: &mut Model) {
    if !is_set(table.fields, "one_per_node") {
        return;
    }
    let Some(index) = table.deployment_index else { return };
    let nodes_of = |group: &usize| {
        let group = &model.cluster.node_groups[*group];
        let listed = model.objects.nodes.iter().filter(|node| node.group == group.name).count() as u32;
        if group.pool.is_some() { listed } else { group.desired }
    };
    let nodes: u32 = sim_eks::preflight::fitting_groups(model)[index].iter().map(nodes_of).sum();
    let zones = model.cluster.zones.iter().filter(|zone| zone.in_cluster).count() as u32;
    model.deployments[index].replicas = if nodes > 0 { nodes } else { zones };
}

fn check_quorum_size(table: &WorkloadTable<'_>, model: &Model, errors: &mut Errors) {
    const KEY: &str = "quorum_size";
    if !table.fields.has(KEY) {
        return;
    }
    let quorum = table.deployment_index.and_then(|index| Spec::of(model).workload(index).quorum());
    if let Some(quorum) = quorum.filter(|quorum| quorum.needed > quorum.members) {
        let problem = format!("expected at most the number of voters, {}, found {}", quorum.members, quorum.needed);
        errors.add(table.fields.line_of(KEY), table.fields.key_path(KEY), problem);
    }
}

fn note_assumed_replicas(deployments: &[&WorkloadTable<'_>], model: &mut Model) {
    let is_assumed = |table: &&WorkloadTable<'_>| {
        is_set(table.fields, "replicas_assumed")
            && table.deployment_index.is_some_and(|index| Spec::of(model).workload(index).has_assumed_replicas())
    };
    let assumed: Vec<&WorkloadTable<'_>> = deployments.iter().copied().filter(is_assumed).collect();
    let Some(first) = assumed.first() else { return };
    let names = short_list(assumed.iter().filter_map(|table| table.fields.text("name")), 3, ListStyle::Commas);
    let text = format!("1 for {names}, because spec.replicas is absent and the input has no autoscaler that sets it");
    let place = first.source_position.clone();
    model.diagnostics.push(Diagnostic::new(DiagnosticKind::AppliedDefault, place, "replicas", text));
}
