//! Recognizes well-known software, and writes to each workload's table how the software stays available and whether it
//! can run more replicas. `known_software/known.txt` lists the software.
//!
//! The signs that a pod keeps state are a data mount, a shared volume, a store's port, a development mode, an embedded
//! database, an identity key, and files that its containers share.

mod matching;
mod settings;
mod snapshot;

pub(super) use snapshot::equivalent_variables;

use super::addresses::{AddressResolver, DATA_STORE_PORTS};
use super::pod::Pod;
use super::registry::{WorkloadKey, WorkloadRegistry};
use super::traffic::TrafficImporter;
use crate::known::known_software::{Fact, ROWS, Row, strip_image_tag};
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::tables::tree::Item;
use matching::{Evidence, is_image_of};
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{SortedMap, SortedSet};

/// The name of the `known.txt` row that the condition `@sentinel` looks for.
const SENTINEL: &str = "Redis Sentinel";

/// The usual ends of the flags and variables that turn leader election on.
const LEADER_ELECTION: [&str; 3] = ["leader_elect", "leader_election", "leader_election_enabled"];

/// The longest failover time that is written, in seconds. It is the maximum that a scenario accepts.
const FAILOVER_SECONDS_MAX: u64 = 86_400;

/// The largest count that is written. It is the maximum that a scenario accepts.
const COUNT_MAX: u32 = 100_000;

/// Identifies an installation: the workloads that together form one system, such as a Kafka cluster. The key holds the
/// namespace, the software family, and the values of the settings in the `group` line of `known.txt`.
type InstallationKey = (String, &'static str, Vec<Option<String>>);

/// A Deployment or StatefulSet, with its matching row in `known.txt`, if any.
struct Candidate<'a> {
    evidence: Evidence<'a>,
    row: Option<&'static Row>,
    replicas: u64,
}

/// Writes the keys `software`, `availability`, `more_replicas` and related keys of each Deployment and StatefulSet.
pub(super) fn write_keys(
    registry: &mut WorkloadRegistry,
    resolver: &AddressResolver,
    traffic: &TrafficImporter,
    diagnostics: &mut Diagnostics,
) {
    let sticky_services = traffic.sticky_services();
    let candidates = recognize(registry, resolver);
    let mut installations: SortedMap<InstallationKey, Vec<&Candidate<'_>>> = SortedMap::new();
    for candidate in &candidates {
        if let Some(key) = candidate.installation_key() {
            installations.entry(key).or_default().push(candidate);
        }
    }
    let mut notes = Diagnostics::default();
    let mut tables: Vec<(WorkloadKey, Table)> = Vec::new();
    for candidate in &candidates {
        let alone = [candidate];
        let found = candidate.installation_key().and_then(|key| installations.get(&key));
        let members = found.map_or(&alone[..], Vec::as_slice);
        let mut table = candidate.to_table(members);
        let evidence = &candidate.evidence;
        let is_sticky = sticky_services.iter().any(|it| it.selects(evidence.key, &evidence.pod.labels));
        if candidate.replicas <= 1 && (is_sticky || evidence.settings().has_local_sessions()) {
            table.set_flag("keeps_sessions", table.line(), true);
        }
        if members.len() > 1 {
            // Name the group after its first workload, because the settings that identify the group may be secrets.
            table.set_text("software_group", table.line(), registry.name_in_scenario(members[0].evidence.key));
        }
        candidate.note_assumptions(members, &mut notes);
        tables.push((candidate.evidence.key.clone(), table));
    }
    for (key, table) in tables {
        let Some(workload) = registry.workloads.get_mut(&key) else { continue };
        for entry in Item::from(table).entries() {
            workload.pod.scenario_table.set(&entry.key, entry.line, entry.item.node.clone());
        }
    }
    notes.flush_grouped_to(diagnostics);
}

/// Returns whether a pod runs an ingress controller or gateway that forwards requests.
pub(super) fn is_ingress_proxy(pod: &Pod) -> bool {
    // Istio's image also runs as a sidecar, so it counts only as the main container.
    let has_own_proxy = |name: &str| name != "istio-proxy" || name == pod.containers.main_name();
    pod.containers.long_running().filter(|container| has_own_proxy(&container.name)).any(|container| {
        let mut images = ROWS.iter().filter(|row| row.is_proxy).flat_map(|row| &row.images);
        images.any(|name| is_image_of(strip_image_tag(&container.image), name))
    })
}

fn recognize<'a>(registry: &'a WorkloadRegistry, resolver: &'a AddressResolver) -> Vec<Candidate<'a>> {
    let mut candidates = Vec::new();
    for (key, workload) in registry.workloads.iter().filter(|(key, _)| key.kind.scenario_list_key() == "deployments") {
        let evidence = Evidence::new(key, &workload.pod, resolver);
        candidates.push(Candidate {
            row: evidence.find_row(false),
            evidence,
            replicas: workload.replicas.unwrap_or(1),
        });
    }
    let sentinels = candidates.iter().filter(|candidate| candidate.row.is_some_and(|row| row.name == SENTINEL));
    let sentinels: SortedSet<InstallationKey> = sentinels.filter_map(Candidate::installation_key).collect();
    let Some(sentinel_row) = ROWS.iter().find(|row| row.name == SENTINEL).filter(|_| !sentinels.is_empty()) else {
        return candidates;
    };
    for candidate in candidates.iter_mut().filter(|candidate| candidate.row.is_some()) {
        if installation_key(&candidate.evidence, sentinel_row).is_some_and(|key| sentinels.contains(&key)) {
            candidate.row = candidate.evidence.find_row(true);
        }
    }
    candidates
}

/// Returns the key of the installation that a workload belongs to, or `None` for a standalone workload.
fn installation_key(evidence: &Evidence<'_>, row: &'static Row) -> Option<InstallationKey> {
    let (family, keys) = row.group.split_first()?;
    let value = |key: &&str| evidence.settings().values(key).first().map(|value| (*value).to_owned());
    let values: Vec<Option<String>> = keys.iter().filter(|key| **key != "*").map(value).collect();
    let is_identified = keys.contains(&"*") || values.iter().any(Option::is_some);
    is_identified.then(|| (evidence.key.namespace.clone(), *family, values))
}

impl Row {
    /// Returns whether a number in the software's configuration can change what a write needs or how long a failover
    /// takes.
    fn reads_settings(&self) -> bool {
        self.timer.is_some() || self.facts.iter().any(|fact| fact.setting().is_some())
    }
}

fn has_votes(row: &Row) -> bool {
    row.votes.unwrap_or(row.availability == "quorum")
}

impl Candidate<'_> {
    fn installation_key(&self) -> Option<InstallationKey> {
        installation_key(&self.evidence, self.row?)
    }

    /// Returns the scenario keys that describe this workload's software. `members` holds all workloads of the same
    /// installation, including this one.
    fn to_table(&self, members: &[&Candidate<'_>]) -> Table {
        let line = self.evidence.pod.scenario_table.line();
        let mut table = Table::new(line);
        let (more_replicas, reason) = self.more_replicas();
        if !more_replicas.is_empty() {
            table.set_text("more_replicas", line, more_replicas);
        }
        if !reason.is_empty() {
            table.set_text("more_replicas_reason", line, reason);
        }
        let Some(row) = self.row else {
            let settings = self.evidence.settings();
            if LEADER_ELECTION.iter().any(|key| settings.satisfies(key)) {
                table.set_flag("elects_leader", line, true);
            }
            if self.evidence.is_stateful_set() && self.replicas > 1 {
                table.set_text("assumed_replication", line, "unknown software, so any one replica is enough");
            }
            return table;
        };
        table.set_text("software", line, row.name);
        // The pods of a Deployment have no ordinals, so none of them is the fixed primary.
        if !row.availability.is_empty() && (row.availability != "fixed-primary" || self.evidence.is_stateful_set()) {
            table.set_text("availability", line, row.availability);
        }
        if let Some(votes) = row.votes {
            table.set_flag("votes", line, votes);
        }
        if row.reads_settings() && self.replicas > 1 && self.evidence.settings().lacks_config_map() {
            let text = "default settings, as a ConfigMap that it mounts is not in the input (snapshot --config-maps)";
            table.set_text("assumed_replication", line, text);
        }
        self.add_facts(row, members, &mut table);
        if self.has_ephemeral_data(row, members) {
            table.set_flag("ephemeral_data", line, true);
        }
        if row.availability == "failover" {
            let failover_s = self.failover_seconds(row, members);
            table.set_text("failover_time", line, format!("{failover_s}s"));
            table.set_text("switchover_time", line, format!("{}s", row.switchover_s.unwrap_or(failover_s)));
        }
        table
    }

    /// Writes the keys that depend on the installation's settings.
    fn add_facts(&self, row: &Row, members: &[&Candidate<'_>], table: &mut Table) {
        let line = table.line();
        let pods_that = |counts: &dyn Fn(&Row) -> bool| {
            let counted = members.iter().filter(|member| member.row.is_some_and(counts));
            counted.map(|member| member.replicas).fold(0, u64::saturating_add)
        };
        let (pods, voters) = (pods_that(&|other| other.name == row.name), pods_that(&has_votes));
        let mut quorum_size = row.tolerates.map(|lost| self.replicas.saturating_sub(lost));
        for fact in row.facts.iter().filter(|fact| self.evidence.meets(&fact.conditions, pods)) {
            match (fact.key, self.number_of(fact, members)) {
                _ if table.has(fact.key) => {}
                ("assumed_replication", _) if pods <= 1 => {}
                // Without its replicas in the input, a primary is assumed to find them.
                ("write_copies", Some(copies))
                    if row.availability == "fixed-primary" && members.len() == 1 && copies > pods => {}
                (key, None) if fact.value.starts_with('=') => {
                    let values = |member: &Candidate<'_>| member.evidence.settings().values(&fact.value[1..]).concat();
                    let first = members.iter().find(|member| values(member) == values(self));
                    first.into_iter().for_each(|first| _ = table.set_text(key, line, first.evidence.key.name.as_str()));
                }
                ("quorum_size", size) => quorum_size = quorum_size.or(size),
                (key, Some(number)) => _ = table.set_integer(key, line, number),
                _ if fact.setting().is_some() => {}
                (key, None) if fact.value == "true" => _ = table.set_flag(key, line, true),
                (key, None) => _ = table.set_text(key, line, fact.value),
            }
        }
        if let Some(size) = quorum_size.map(|size| size.min(voters)).filter(|size| *size > voters / 2 + 1) {
            table.set_integer("quorum_size", line, size);
        }
    }

    /// Returns a fact's number. A setting of the workload itself comes before one of another member.
    fn number_of(&self, fact: &Fact, members: &[&Candidate<'_>]) -> Option<u64> {
        let Some((setting, added)) = fact.setting() else { return fact.value.parse().ok() };
        let mut candidates = std::iter::once(self).chain(members.iter().copied());
        let number = candidates.find_map(|candidate| candidate.evidence.settings().number(setting))?;
        Some(number.saturating_add(added).clamp(1, COUNT_MAX).into())
    }

    /// Returns whether the workload is a server whose only copy of the data is deleted with its pod. A pod that is
    /// derived from a custom resource may have a volume that was not read.
    fn has_ephemeral_data(&self, row: &Row, members: &[&Candidate<'_>]) -> bool {
        let pod = self.evidence.pod;
        let is_stateless = row.stateless.as_ref().is_some_and(|conditions| self.evidence.meets(conditions, 0));
        let is_only_copy = members.len() == 1 && self.replicas == 1 || row.availability == "fixed-primary";
        let volumes = &pod.volumes;
        let has_volume =
            !volumes.claims.is_empty() || !volumes.claim_templates.is_empty() || volumes.has_inline_storage;
        let is_derived = pod.containers.main().is_none_or(|main| main.image.is_empty());
        !row.ports.is_empty() && !is_stateless && is_only_copy && self.replicas > 0 && !has_volume && !is_derived
    }

    fn failover_seconds(&self, row: &Row, members: &[&Candidate<'_>]) -> u64 {
        let configured_s = row.timer.and_then(|(setting, unit_ms)| {
            let longest = members.iter().filter_map(|member| member.evidence.settings().number(setting)).max()?;
            Some((u64::from(longest) * unit_ms).div_ceil(1_000))
        });
        (configured_s.unwrap_or(row.detection_s) + row.promotion_s).min(FAILOVER_SECONDS_MAX)
    }

    /// Returns the value of `more_replicas` and its reason. Either can be empty.
    fn more_replicas(&self) -> (&'static str, &'static str) {
        let pod = self.evidence.pod;
        let is_data_port = |port: &u64| DATA_STORE_PORTS.iter().any(|known| u64::from(*known) == *port);
        let has_data_mount = pod.traffic_settings.configuration.has_data_mount(pod.containers.main_name());
        // A proxy mounts only its caches and certificates, and a known StatefulSet is built around its volumes.
        let explains_mounts =
            |row: &Row| row.is_proxy || self.evidence.is_stateful_set() || !row.availability.is_empty();
        match self.row {
            _ if pod.scenario_table.has("one_per_node") => ("unsafe", "a DaemonSet runs one pod on each node"),
            _ if pod.scenario_table.has("bare_pods") => ("unsafe", "its pods have no controller"),
            Some(row) if row.more_replicas == "unsafe" => (row.more_replicas, row.reason),
            _ if pod.scenario_table.has("volume_claims") => ("unsafe", "its EBS volume attaches to only one node"),
            Some(row) if !row.reason.is_empty() || explains_mounts(row) => (row.more_replicas, row.reason),
            None if self.evidence.ports.iter().any(is_data_port) => {
                ("unknown", "it listens on the port of a database or message broker")
            }
            _ if !pod.volumes.claim_templates.is_empty() || !pod.volumes.claims.is_empty() => {
                ("unknown", "it keeps data on a persistent volume")
            }
            _ if has_data_mount => ("unknown", "it mounts a data directory"),
            None if self.replicas <= 1 && pod.volumes.has_identity => {
                ("unknown", "its pods would share a Secret that may be an identity key")
            }
            None if self.replicas <= 1 && pod.volumes.has_shared_files => {
                ("unknown", "its containers share files that each pod keeps to itself")
            }
            _ if self.replicas <= 1 && self.evidence.settings().is_development_mode() => {
                ("unknown", "it runs in a development mode or with an embedded database")
            }
            Some(row) => (row.more_replicas, row.reason),
            None => ("", ""),
        }
    }

    fn note_assumptions(&self, members: &[&Candidate<'_>], notes: &mut Diagnostics) {
        let pod = self.evidence.pod;
        let (line, name) = (pod.scenario_table.line(), &pod.diagnostics.display_name);
        if let Some(row) = self.row.filter(|row| self.evidence.needs_warning(row)) {
            let kind = if row.is_unjudged { DiagnosticKind::UnsimulatedHarm } else { DiagnosticKind::Evictions };
            notes.warn(kind, line, name, row.warning);
        }
        let has_voters = members.iter().any(|member| member.row.is_some_and(has_votes));
        if self.row.is_some_and(|row| row.availability == "quorum") && !has_voters {
            let text = "the voters that it depends on were not found, so a loss of their quorum is not simulated. Give \
                        both the same software_group";
            notes.warn(DiagnosticKind::UnsimulatedHarm, line, name, text);
        }
    }
}
