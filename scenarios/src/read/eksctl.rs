//! Reads an eksctl `ClusterConfig` (`eksctl.io/v1alpha5`) into a [`Cluster`], or reports all its errors.
//!
//! Each field is used, reported in a note as not modeled, or rejected as unknown with a suggestion. Notes and errors
//! give the field's line. eksctl's defaults are applied, and a note reports each one.
//!
//! If the file lists no zones, eksctl picks them at random. This module takes the first zones in alphabetical order
//! instead: two in us-east-1, and three elsewhere. [`Cluster::zones`] always has at least three zones, and the control
//! plane runs in the first three. The zones with cluster subnets come first, and Local Zones come last.
//!
//! `eksctl/fields.txt` lists the fields of eksctl's schema.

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

use crate::known::catalogue::{self, VERSIONS, VERSIONS_OF_EKS};
use crate::resolve::scenario::ClusterInput;
use crate::tables::set_overrides::KeyOverride;
use crate::text::environment::{Variables, filled_in};
use crate::text::problem::{InputError, InputErrors, did_you_mean};
use crate::text::source;
use crate::text::yaml::{Node, parse_documents, truncate_for_message};
use findings::Findings;
use sim_eks::plan::{Cluster, CreationOptions, KubernetesVersion, Note};
use std::path::Path;

/// The maximum size of an eksctl file, in MiB.
const FILE_SIZE_MAX_MIB: u64 = 4;
/// The supported `apiVersion` of eksctl files.
const API_VERSION: &str = "eksctl.io/v1alpha5";
/// The default Kubernetes version of the eksctl release from which `fields.txt` was generated.
const DEFAULT_KUBERNETES_VERSION: KubernetesVersion = KubernetesVersion { major: 1, minor: 34 };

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
pub fn read_with(path: &Path, variables: Option<Variables>) -> Result<ClusterFile, InputErrors> {
    parse(path, &read_with_substitution(path, variables)?)
}

/// Parses the text of a ClusterConfig. `file` is the file name to use in messages.
///
/// # Errors
/// Returns all errors in the text.
pub fn parse(file: &Path, text: &str) -> Result<ClusterFile, InputErrors> {
    let ClusterInput { cluster, options, notes, .. } = parse_with_overrides(file, text, &[])?;
    Ok(ClusterFile { cluster, wishes: options, notes })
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

/// Like [`parse`], but applies `--set` overrides first.
pub(crate) fn parse_with_overrides(
    file: &Path,
    text: &str,
    key_overrides: &[KeyOverride],
) -> Result<ClusterInput, InputErrors> {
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
    let fargate_profiles = fargate::read(root, network.as_ref(), &mut findings);
    if node_groups.iter().all(|group| group.desired == 0) && !is_feature_enabled(root, "autoModeConfig") {
        let text = match fargate_profiles.is_empty() {
            true => "the cluster starts without nodes, so pods are unschedulable",
            false => "the cluster starts without nodes, so pods that no Fargate profile selects are unschedulable",
        };
        findings.note_applied_default(0, "nodeGroups", text);
    }
    cluster_validation::check(root, network.as_ref(), &mut findings);
    rejected_settings::check(root, version, &node_groups, &mut findings);
    if let Some(network) = &network {
        network_lint::check(root, network, &node_groups, &fargate_profiles, &mut findings);
    }
    let control_plane = control_plane::read_parameters(root, &mut findings);
    let scoring = scheduler::scoring_strategy(root, &mut findings);
    let notes = findings.into_notes()?;
    let network = network.expect("a region that is missing or unknown is an error");
    let region = network.region.name.to_owned();
    let cluster = Cluster {
        name,
        region,
        version,
        zones: network.zones,
        node_groups,
        fargate_profiles,
        daemon_sets: catalogue::daemon_sets(),
        zonal_shift: is_feature_enabled(root, "zonalShiftConfig"),
        network: network.vpc,
    };
    let mut options = creation_options::read_options(root);
    options.parameters.extend(control_plane);
    let tags = Some(tags::read(root, &cluster));
    Ok(ClusterInput {
        cluster,
        options,
        scoring,
        tags,
        coredns_autoscaling: creation_options::coredns_autoscaling(root),
        notes,
    })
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
                findings.add_warning(line, field, text);
            } else if version.minor > *VERSIONS_OF_EKS.end() {
                let text = format!(
                    "Kubernetes {text} is newer than the newest EKS version that ekssim knows (1.{})",
                    VERSIONS_OF_EKS.end()
                );
                findings.add_warning(line, field, text);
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
