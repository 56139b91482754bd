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
fn data(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/eksctl").join(name)
}

/// Reads a test data file that must be valid.
fn cluster(name: &str) -> ClusterFile {
    read(&data(name)).unwrap_or_else(|errors| panic!("{errors}"))
}

/// Parses a text that must be valid.
fn parsed(text: &str) -> ClusterFile {
    parse(Path::new("cluster.yaml"), text).unwrap_or_else(|errors| panic!("{errors}\n{text}"))
}

/// A ClusterConfig in `region`, with `rest` starting on line 5.
fn cluster_config(region: &str, rest: &str) -> String {
    format!(
        "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {{name: c, region: {region},\n  version: \"1.34\"}}\n{rest}"
    )
}

/// Lists a cluster's zones. Those that only the control plane uses have an asterisk.
fn zones(file: &ClusterFile) -> String {
    let shown = |zone: &sim_eks::plan::Zone| format!("{}{}", zone.name, if zone.in_cluster { "" } else { "*" });
    file.cluster.zones.iter().map(shown).collect::<Vec<_>>().join(" ")
}

/// Summarizes a node group as `ng-1 self m5.large 1/1/1 012`, where the last digits are its zone indices.
fn group_summary(group: &NodeGroup) -> String {
    let kind = if group.managed { "managed" } else { "self" };
    let spot = if group.preferred().spot { " spot" } else { "" };
    let zones: String = group.zones.iter().map(|zone| zone.0.to_string()).collect();
    let (min, desired, max) = (group.min, group.desired, group.max);
    format!("{} {kind} {} {min}/{desired}/{max} {zones}{spot}", group.name, group.preferred().instance_type)
}

/// Returns the notes of a kind, each as `line field`.
fn noted_fields(file: &ClusterFile, kind: NoteKind) -> Vec<String> {
    let of_kind = |note: &&Note| note.kind == kind;
    let line = |note: &Note| note.place.rsplit_once(':').map_or("0", |(_, line)| line).to_owned();
    file.notes.iter().filter(of_kind).map(|note| format!("{} {}", line(note), note.field)).collect()
}
