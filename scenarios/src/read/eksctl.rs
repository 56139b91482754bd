//! Translates an eksctl `ClusterConfig` (`eksctl.io/v1alpha5`) to scenario tables, or reports all its errors.
//!
//! Each field is used, reported in a note as not modeled, or rejected as unknown with a suggestion. Notes and errors
//! give the field's line. eksctl's defaults are applied, and a note reports each one.
//!
//! If the file lists no zones, eksctl picks them at random. This module takes the first zones in alphabetical order
//! instead: two in us-east-1, and three elsewhere. [`Cluster::zones`] always has at least three zones, and the control
//! plane runs in the first three. The zones with cluster subnets come first, and Local Zones come last.
//!
//! `eksctl/fields.txt` lists the fields of eksctl's schema.
//!
//! An eksctl file is translated each time a model is loaded, because `--set` may edit its YAML and a variant may name
//! another file. Until then, a dump's cluster waits in `observed_cluster`. Only the add-ons, IAM roles and parameters
//! of the file bypass the tables, as `CreationOptions`.

mod cluster_validation;
mod control_plane;
mod creation_options;

mod fargate;
mod findings;
mod instance_types;
mod max_pods;
mod network;
mod network_lint;
mod node_groups;
mod overrides;
mod raw_node_group;
mod rejected_settings;
mod reservations;
mod scheduler;
mod schema_validation;
mod security_groups;
mod tags;
mod vpc;

pub(crate) use creation_options::VPC_CNI_VARIABLES;

use crate::checks::closed_flows;
use crate::known::catalogue::{self, VERSIONS, VERSIONS_OF_EKS};
use crate::resolve::scenario::eksctl_tables::{Translation, resolve_alone};
use crate::tables::set_overrides::KeyOverride;
use crate::tables::table_builder::Table;
use crate::tables::tree::{Item, Line};
use crate::text::environment::{Variables, filled_in};
use crate::text::problem::{InputError, InputErrors, did_you_mean};
use crate::text::source;
use crate::text::yaml::{Node, parse_documents, truncate_for_message};
use findings::Findings;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::{Cluster, CreationOptions, KubernetesVersion, Note};
use sim_eks::preflight::closed_flows_of_nodes;
use std::path::Path;

/// The maximum size of an eksctl file, in MiB.
const FILE_SIZE_MAX_MIB: u64 = 4;
/// The supported `apiVersion` of eksctl files.
const API_VERSION: &str = "eksctl.io/v1alpha5";
/// The default Kubernetes version of the eksctl release from which `fields.txt` was generated.
pub(crate) const DEFAULT_KUBERNETES_VERSION: KubernetesVersion = KubernetesVersion { major: 1, minor: 34 };

/// A cluster as an eksctl file describes it.
#[derive(Clone, Debug, PartialEq)]
pub struct ClusterFile {
    /// The cluster that the file defines.
    pub cluster: Cluster,
    /// The options that eksctl applies when it creates the cluster.
    pub wishes: CreationOptions,
    /// Notes about applied defaults, unmodeled fields, and settings that eksctl or EKS would reject. The notes are
    /// sorted by line, and notes about the whole file come first.
    pub notes: Vec<Note>,
}

/// Reads an eksctl file of at most 4 MiB.
///
/// # Errors
/// Returns all errors in the file.
pub fn read(path: &Path) -> Result<ClusterFile, InputErrors> {
    read_with(path, None)
}

/// Like [`read`], but substitutes placeholders from `variables`, if given.
///
/// # Errors
/// See [`read`].
pub(crate) fn read_with(path: &Path, variables: Option<Variables>) -> Result<ClusterFile, InputErrors> {
    parse(path, &read_with_substitution(path, variables)?)
}

/// Parses the text of a ClusterConfig. `file` is the file name to use in messages.
///
/// # Errors
/// Returns all errors in the text.
pub fn parse(file: &Path, text: &str) -> Result<ClusterFile, InputErrors> {
    Ok(parse_with_diagnostics(file, text)?.0)
}

/// Like `read_with`, with the diagnostics from which the notes are written.
///
/// # Errors
/// Same as [`read`].
pub fn check_file(path: &Path, variables: Option<Variables>) -> Result<(ClusterFile, Vec<Diagnostic>), InputErrors> {
    parse_with_diagnostics(path, &read_with_substitution(path, variables)?)
}

fn parse_with_diagnostics(file: &Path, text: &str) -> Result<(ClusterFile, Vec<Diagnostic>), InputErrors> {
    let (cluster, Translation { tables, options, mut notes }) = translate(file, text, &[])?;
    let (_, of_tables) = resolve_alone(file, &tables, |cluster, facts, positions| {
        closed_flows::diagnostics(&closed_flows_of_nodes(cluster, facts), positions)
    })?;
    notes.extend(of_tables);
    Ok((ClusterFile { cluster, wishes: options, notes: notes.iter().map(Diagnostic::to_note).collect() }, notes))
}

/// Reads a file's text and substitutes its placeholders.
///
/// # Errors
/// Fails if the file cannot be read, or is a Terraform plan or state.
pub(crate) fn read_with_substitution(path: &Path, variables: Option<Variables>) -> Result<String, InputErrors> {
    let text = source::read(path, FILE_SIZE_MAX_MIB, "an eksctl ClusterConfig in YAML")
        .map_err(|problem| InputError::new(path, problem.line, "", problem.why))?;
    if source::terraform::is_json_output(&text) {
        let problem = "expected an eksctl ClusterConfig, found a Terraform plan or state; pass it with -f";
        return Err(InputError::new(path, 0, "", problem).into());
    }
    Ok(variables.map_or_else(|| text.clone(), |variables| filled_in(&text, variables)))
}

/// Applies `--set` overrides to the YAML, validates it and translates it. Also returns the cluster of the file alone.
pub(crate) fn translate(
    file: &Path,
    text: &str,
    key_overrides: &[KeyOverride],
) -> Result<(Cluster, Translation), InputErrors> {
    let mut findings = Findings::new(file);
    let documents = parse_documents(file, text.strip_prefix('\u{feff}').unwrap_or(text))?;
    findings.add_errors(documents.duplicate_keys);
    let mut root = find_cluster_config(file, &documents.roots, &mut findings)?.clone();
    for set in key_overrides {
        let invalid = |problem| InputError::new(Path::new("--set"), 0, truncate_for_message(&set.path), problem);
        overrides::apply(&mut root, set).map_err(invalid)?;
    }
    let root = &root;
    schema_validation::check(root, &mut findings);
    let (name, region) = (read_cluster_name(root, &mut findings), read_region(root, &mut findings));
    let version = read_version(root, &mut findings);
    let mut network = region.map(|region| network::read(root, region, &mut findings));
    let node_groups = node_groups::read(root, &name, network.as_mut(), &mut findings);
    let fargate_profiles = fargate::read(root, network.as_mut(), &mut findings);
    if node_groups.iter().all(|group| group.desired == 0) && !is_feature_enabled(root, "autoModeConfig") {
        let text = match fargate_profiles.is_empty() {
            true => "the cluster starts without nodes, so pods are unschedulable",
            false => "the cluster starts without nodes, so pods that no Fargate profile selects are unschedulable",
        };
        findings.add_note(DiagnosticKind::CommonWeakness, 0, "nodeGroups", text);
    }
    cluster_validation::check(root, network.as_ref(), &mut findings);
    rejected_settings::check(root, version, &node_groups, &mut findings);
    let control_plane = control_plane::read_parameters(root, &mut findings);
    let scoring = scheduler::scoring_strategy(root, &mut findings);
    findings.check()?;
    let network = network.expect("a region that is missing or unknown is an error");
    let line_of = |key| Line::from(vpc::nested_field(root, "metadata", key).map_or(root.line, |entry| entry.line));
    let (line, mut cluster) = (line_of("name"), Table::new(line_of("name")));
    cluster.set_text("name", line, name).set_text("region", line_of("region"), network.region.name);
    cluster.set_text("version", line_of("version"), format!("{}.{}", version.major, version.minor));
    for (key, in_cluster) in [("zones", true), ("control_plane_zones", false)] {
        let names = network.zones.iter().filter(|zone| zone.in_cluster == in_cluster).map(|zone| zone.name.clone());
        cluster.set_text_list(key, root.get("availabilityZones").map_or(line, |it| it.line.into()), names);
    }
    if is_feature_enabled(root, "zonalShiftConfig") {
        cluster.set_flag("zonal_shift", line, true);
    }
    cluster.set_table_list("node_groups", line, node_groups.into_iter().map(|group| group.table));
    cluster.set_table_list("fargate_profiles", line, fargate_profiles);
    if let Some([min, max]) = creation_options::coredns_autoscaling(root) {
        let mut coredns = Table::new(line);
        coredns.set_integer("min_replicas", line, min.into()).set_integer("max_replicas", line, max.into());
        cluster.set_subtable("coredns", coredns);
    }
    let mut tables = Table::new(line);
    tables
        .set_subtable("cluster", cluster)
        .set_subtable("network", network.into_table())
        .set_subtable("scoring_strategy", scoring);
    let tables = Item::from(tables);
    let (mut cluster, _) = resolve_alone(file, &tables, |_, _, _| Vec::new())?;
    for (kind, text) in catalogue::price(&mut cluster.node_groups, &cluster.region).diagnostics(&cluster.region) {
        findings.add_note(kind, 0, "metadata.region", text);
    }
    network_lint::check(root, &cluster, &mut findings);
    let mut options = creation_options::read_options(root);
    options.parameters.extend(control_plane);
    Ok((cluster, Translation { tables, options, notes: findings.into_notes() }))
}

/// Finds the ClusterConfig in a file. The file must have exactly one, but may also contain Kubernetes lists and other
/// documents.
fn find_cluster_config<'a>(
    file: &Path,
    documents: &'a [Node],
    findings: &mut Findings<'_>,
) -> Result<&'a Node, InputErrors> {
    let mut objects: Vec<&Node> = Vec::new();
    for document in documents {
        let listed = kind_of(document).is_some_and(|kind| kind.ends_with("List"));
        match document.get("items").filter(|_| listed) {
            Some(items) => objects.extend(items.node.items().map(|(_, item)| item)),
            None => objects.push(document),
        }
    }
    let (configs, others): (Vec<&Node>, Vec<&Node>) =
        objects.iter().partition(|object| kind_of(object) == Some("ClusterConfig"));
    let error =
        |line: usize, field: &str, problem: String| InputErrors::from(InputError::new(file, line, field, problem));
    let expected = format!("expected an eksctl ClusterConfig (apiVersion: {API_VERSION}, kind: ClusterConfig)");
    let root = match configs[..] {
        [root] => root,
        [first, second, ..] => {
            let problem = format!(
                "a file can describe only one cluster, and there is already a ClusterConfig on line {}",
                first.line
            );
            return Err(error(second.line, "kind", problem));
        }
        [] => {
            let Some(other) = others.first() else {
                return Err(error(0, "", format!("{expected}, found an empty file")));
            };
            return Err(wrong_kind_error(file, other, &expected));
        }
    };
    for other in others {
        let text = format!("a document of kind {} is ignored", kind_of(other).unwrap_or("unknown"));
        findings.note_not_modelled(other.line, "kind", text);
    }
    let version = root.get("apiVersion").and_then(|version| version.node.text());
    if version != Some(API_VERSION) {
        let line = root.get("apiVersion").map_or(root.line, |version| version.line);
        let hint = did_you_mean(version.unwrap_or_default(), [API_VERSION].into_iter());
        let found = version.map_or("nothing".to_owned(), truncate_for_message);
        // Do not return at this error, so that the user also sees which fields of the old API version must change.
        findings.add_error(line, "apiVersion", format!("expected {API_VERSION}, found {found}{hint}"));
    }
    Ok(root)
}

fn kind_of(object: &Node) -> Option<&str> {
    object.get("kind").and_then(|kind| kind.node.text())
}

fn wrong_kind_error(file: &Path, object: &Node, expected: &str) -> InputErrors {
    let (line, found) = match object.get("kind") {
        Some(entry) => (entry.line, format!("kind {}", entry.node.describe_value())),
        None if object.entries().is_empty() => (object.line, object.describe_redacted()),
        None => (object.line, "no kind".to_owned()),
    };
    let hint = did_you_mean(kind_of(object).unwrap_or_default(), ["ClusterConfig"].into_iter());
    let field = if object.entries().is_empty() { "" } else { "kind" };
    InputError::new(file, line, field, format!("{expected}, found {found}{hint}")).into()
}

/// Whether a feature is enabled, as in `zonalShiftConfig: {enabled: true}`.
fn is_feature_enabled(node: &Node, part: &str) -> bool {
    node.get(part).and_then(|part| part.node.get("enabled")).and_then(|enabled| enabled.node.boolean()) == Some(true)
}

fn read_cluster_name(root: &Node, findings: &mut Findings<'_>) -> String {
    let metadata = root.get("metadata");
    let Some(metadata) = metadata else {
        findings.add_error(root.line, "metadata", "missing required field; it contains the cluster's name and region");
        return String::new();
    };
    let Some(entry) = metadata.node.get("name") else {
        findings.add_error(metadata.line, "metadata.name", "missing required field; the cluster needs a name");
        return String::new();
    };
    let Some(name) = entry.node.text() else { return String::new() };
    if schema_validation::find_placeholder(name).is_none() {
        node_groups::check_name(name, entry.line, "metadata.name", findings);
    }
    name.to_owned()
}

fn read_region(root: &Node, findings: &mut Findings<'_>) -> Option<&'static catalogue::Region> {
    let metadata = root.get("metadata")?;
    let Some(entry) = metadata.node.get("region") else {
        findings.add_error(
            metadata.line,
            "metadata.region",
            "missing required field; set an AWS region such as eu-west-1",
        );
        return None;
    };
    let text = entry.node.text()?;
    let found = catalogue::region(text);
    if found.is_none() {
        let hint = did_you_mean(text, catalogue::region_names());
        let hint = if hint.is_empty() { "; expected a name such as eu-west-1".to_owned() } else { hint };
        findings.add_error(
            entry.line,
            "metadata.region",
            format!("unknown AWS region {}{hint}", truncate_for_message(text)),
        );
    }
    found
}

/// Reads the Kubernetes version as text. Parsing an unquoted `1.30` as a number would give 1.3.
fn read_version(root: &Node, findings: &mut Findings<'_>) -> KubernetesVersion {
    let field = "metadata.version";
    let entry = root.get("metadata").and_then(|metadata| metadata.node.get("version"));
    let text = entry.and_then(|entry| entry.node.text()).unwrap_or("auto");
    let line = entry.or(root.get("metadata")).map_or(0, |entry| entry.line);
    if text == "auto" {
        findings.note_applied_default(line, field, "1.34 (eksctl's default, which depends on the eksctl version)");
        return DEFAULT_KUBERNETES_VERSION;
    }
    if text == "latest" {
        // eksctl queries EKS for the latest version (eksctl-io/eksctl, pkg/eks/versions_manager.go).
        let newest = KubernetesVersion { major: 1, minor: *VERSIONS_OF_EKS.end() };
        findings.note_applied_default(
            line,
            field,
            format!("1.{} (the newest EKS version that ekssim knows)", newest.minor),
        );
        return newest;
    }
    match parse_kubernetes_version(text) {
        Err(problem) => {
            findings.add_error(line, field, problem);
            DEFAULT_KUBERNETES_VERSION
        }
        Ok(version) => {
            if version.minor < *VERSIONS_OF_EKS.start() {
                let text =
                    format!("EKS no longer supports Kubernetes {text} and eksctl rejects it; it is simulated anyway");
                findings.add_note(DiagnosticKind::Version, line, field, text);
            } else if version.minor > *VERSIONS_OF_EKS.end() {
                let text = format!(
                    "Kubernetes {text} is newer than the newest EKS version that ekssim knows (1.{})",
                    VERSIONS_OF_EKS.end()
                );
                findings.add_note(DiagnosticKind::Version, line, field, text);
            }
            version
        }
    }
}

fn parse_kubernetes_version(text: &str) -> Result<KubernetesVersion, String> {
    let parts = text.split_once('.');
    let parts = parts.and_then(|(major, minor)| Some((major.parse::<u32>().ok()?, minor.parse::<u32>().ok()?)));
    let found = truncate_for_message(text);
    match parts {
        Some((1, minor)) if VERSIONS.contains(&minor) => Ok(KubernetesVersion { major: 1, minor }),
        Some((1, minor @ 1..=3)) => Err(format!("expected 1.10 or later, found {found}; did you mean \"1.{minor}0\"")),
        _ => Err(format!("expected a Kubernetes version such as \"1.33\", found {found}")),
    }
}
