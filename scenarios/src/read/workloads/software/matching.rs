//! Matches a workload against the rows of `known.txt`, the table of known software.

use super::super::addresses::{AddressResolver, ConfigurationText};
use super::super::pod::Pod;
use super::super::registry::{WorkloadKey, WorkloadKind};
use super::settings::Settings;
use crate::known::known_software::{ROWS, Row, strip_image_tag};
use std::cell::OnceCell;

/// Programs that come in the image of a server, but are not the server.
const CLIENT_PROGRAMS: [&str; 20] = [
    "connect-distributed.sh",
    "connect-mirror-maker.sh",
    "connect-standalone.sh",
    "etcdctl",
    "kafka-console-consumer",
    "kafka-console-consumer.sh",
    "kafka-console-producer",
    "kafka-console-producer.sh",
    "kafka-mirror-maker.sh",
    "mc",
    "mongodump",
    "mongosh",
    "mysqldump",
    "pg_dump",
    "pgbench",
    "psql",
    "redis-cli",
    "sleep",
    "tail",
    "valkey-cli",
];

/// The properties of a workload that identify its software.
pub(super) struct Evidence<'a> {
    pub key: &'a WorkloadKey,
    pub pod: &'a Pod,
    resolver: &'a AddressResolver,
    /// The words of the main container's command line, each without its directory.
    words: Vec<&'a str>,
    /// The ports of all containers.
    pub ports: Vec<u64>,
    /// The pod's settings. They are parsed on first use, when a row of `known.txt` checks a setting.
    settings: OnceCell<Settings>,
}

impl<'a> Evidence<'a> {
    pub fn new(key: &'a WorkloadKey, pod: &'a Pod, resolver: &'a AddressResolver) -> Evidence<'a> {
        let command_line = pod.traffic_settings.configuration.command_line_of(pod.containers.main_name());
        let words = command_line.split_whitespace().map(|word| word.rsplit('/').next().unwrap_or(word)).collect();
        let ports = pod.containers.long_running().flat_map(|container| container.port_numbers()).collect();
        Evidence { key, pod, resolver, words, ports, settings: OnceCell::new() }
    }

    pub fn settings(&self) -> &Settings {
        self.settings.get_or_init(|| {
            let mut text: ConfigurationText =
                self.resolver.configuration_text(&self.key.namespace, &self.pod.traffic_settings.configuration);
            text.variables.splice(0..0, self.pod.operator_settings.iter().cloned());
            Settings::read(&self.pod.labels, &text)
        })
    }

    pub fn is_stateful_set(&self) -> bool {
        self.key.kind == WorkloadKind::StatefulSet
    }

    /// Returns the first row that matches. `has_sentinel` is whether the workload's release includes Redis Sentinel.
    pub fn find_row(&self, has_sentinel: bool) -> Option<&'static Row> {
        let holds = |condition: &&str| self.holds(condition, has_sentinel);
        ROWS.iter().find(|row| self.is_candidate(row) && row.conditions.iter().all(holds))
    }

    /// Returns whether a row's warning applies.
    pub fn needs_warning(&self, row: &Row) -> bool {
        !row.warning.is_empty() && (row.unless.is_empty() || !self.holds(row.unless, false))
    }

    /// Returns whether all of a fact's conditions hold, in an installation with `pods` pods of this software.
    pub fn meets(&self, conditions: &[&str], pods: u64) -> bool {
        let holds = |term: &str| match term.strip_prefix("@pods>") {
            Some(count) => count.parse().is_ok_and(|count| pods > count),
            None => self.satisfies(term, false),
        };
        conditions.iter().all(|condition| condition.split('|').any(holds))
    }

    fn holds(&self, condition: &str, has_sentinel: bool) -> bool {
        condition.split('|').any(|term| self.satisfies(term, has_sentinel))
    }

    fn is_candidate(&self, row: &Row) -> bool {
        if !row.label.is_empty() && self.pod.labels.contains_key(row.label) {
            return true;
        }
        let Some(main) = self.pod.containers.main() else { return false };
        let listens_on = |port: &u64| main.port_numbers().any(|number| number == *port);
        let has_usual_port = row.ports.iter().any(listens_on);
        // A pod that is derived from a custom resource has no image, and its container is named after the software.
        let image = if main.image.is_empty() { main.name.as_str() } else { strip_image_tag(&main.image) };
        let is_named = |name: &&str| {
            is_image_of(image, name)
                || (has_usual_port || self.is_stateful_set()) && self.words.first() == Some(name)
                || has_usual_port && image.strip_suffix(*name).is_some_and(|rest| rest.ends_with(['-', '_']))
        };
        let has_peer_ports = !row.peer_ports.is_empty() && row.peer_ports.iter().all(listens_on);
        has_peer_ports
            || row.images.iter().any(is_named) && (row.ports.is_empty() || has_usual_port || !self.is_client())
    }

    /// Returns whether the pod runs a client program instead of the server. For a StatefulSet, only the first word of
    /// the command line counts, because a startup script may run a client before it starts the server.
    fn is_client(&self) -> bool {
        let searched = if self.is_stateful_set() { 1 } else { self.words.len() };
        self.words.iter().take(searched).any(|word| CLIENT_PROGRAMS.contains(word))
    }

    fn satisfies(&self, term: &str, has_sentinel: bool) -> bool {
        if let Some(negated) = term.strip_prefix('!') {
            return !self.satisfies(negated, has_sentinel);
        }
        if let Some(port) = term.strip_prefix(':') {
            return port.parse::<u64>().is_ok_and(|port| self.ports.contains(&port));
        }
        match term {
            "@stateful-set" => self.is_stateful_set(),
            "@alone" => self.pod.containers.long_running().filter(|each| !is_mesh_proxy(&each.name)).count() <= 1,
            "@sentinel" => has_sentinel,
            _ => self.settings().satisfies(term),
        }
    }
}

fn is_mesh_proxy(container: &str) -> bool {
    ["istio-proxy", "linkerd-proxy"].contains(&container)
}

/// Returns whether an image without its tag ends in the path segments of `name`.
pub(super) fn is_image_of(image: &str, name: &str) -> bool {
    image.strip_suffix(name).is_some_and(|rest| rest.is_empty() || rest.ends_with('/'))
}
