//! The eksctl reader: eksctl's own examples, other typical files, defaults, invalid input and robustness.

mod defaults;
mod examples;
mod invalid;
mod lints;
mod max_pods;
mod network;
mod properties;
mod rejected_by_eksctl;
mod valid;
mod versions;
mod windows;

use scenarios::eksctl::{ClusterFile, parse, read};
use sim_eks::plan::{NodeGroup, Note, NoteKind};
use std::path::{Path, PathBuf};

/// Returns the path of a test data file.
fn data_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("data/eksctl").join(name)
}

/// Reads an eksctl file from the test data, and panics if it is invalid.
fn read_cluster_file(name: &str) -> ClusterFile {
    read(&data_path(name)).unwrap_or_else(|errors| panic!("{errors}"))
}

/// Parses the text of an eksctl file, and panics if it is invalid.
fn parse_valid(text: &str) -> ClusterFile {
    parse(Path::new("cluster.yaml"), text).unwrap_or_else(|errors| panic!("{errors}\n{text}"))
}

/// Returns a ClusterConfig in `region`, followed by the YAML in `rest`, which starts on line 5.
fn cluster_config(region: &str, rest: &str) -> String {
    format!(
        "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {{name: c, region: {region},\n  version: \"1.34\"}}\n{rest}"
    )
}

/// Lists a cluster's zones, separated by spaces. A zone has the suffix `*` if only the control plane uses it.
fn zone_summary(file: &ClusterFile) -> String {
    let shown = |zone: &sim_eks::plan::Zone| format!("{}{}", zone.name, if zone.in_cluster { "" } else { "*" });
    file.cluster.zones.iter().map(shown).collect::<Vec<_>>().join(" ")
}

/// Summarizes a node group as `ng-1 self m5.large 1/1/1 012`: name, managed or self-managed, instance type,
/// minimum/desired/maximum size, and one digit per zone index.
fn group_summary(group: &NodeGroup) -> String {
    let kind = if group.managed { "managed" } else { "self" };
    let spot = if group.preferred().spot { " spot" } else { "" };
    let zones: String = group.zones.iter().map(|zone| zone.0.to_string()).collect();
    let (min, desired, max) = (group.min, group.desired, group.max);
    format!("{} {kind} {} {min}/{desired}/{max} {zones}{spot}", group.name, group.preferred().instance_type)
}

/// Returns the line number and field of each note of the given kind, such as `6 metadata.version`.
fn note_locations(file: &ClusterFile, kind: NoteKind) -> Vec<String> {
    let of_kind = |note: &&Note| note.kind == kind;
    let line = |note: &Note| note.place.rsplit_once(':').map_or("0", |(_, line)| line).to_owned();
    file.notes.iter().filter(of_kind).map(|note| format!("{} {}", line(note), note.field)).collect()
}
