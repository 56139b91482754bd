//! Detects a file's format from its content, and explains how to convert files that cannot be imported.

use crate::read::terraform;
use crate::text::problem::InputError;
use crate::text::yaml::{Entry, Node, Value, find_template_expression, truncate_for_message};
use std::path::Path;

/// The format of a text file.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum FileFormat {
    Yaml,
    Json,
    /// A scenario in TOML.
    Scenario,
}

/// Rejects archives and binary files by their first bytes.
pub(super) fn reject_binary_formats(bytes: &[u8]) -> Result<(), String> {
    match bytes {
        [0x1f, 0x8b, ..] => {
            Err("the file is compressed twice; unpack it once: gunzip -c FILE | ekssim ... -f -".to_owned())
        }
        [0x28, 0xb5, 0x2f, 0xfd, ..] | [0, _, _, _, 0x28, 0xb5, 0x2f, 0xfd, ..] => {
            Err("the file is compressed with zstd; use gzip or no compression".to_owned())
        }
        _ if bytes.get(257..262) == Some(b"ustar") && bytes.contains(&0) => {
            Err("the file is a tar archive; unpack it first".to_owned())
        }
        [b'P', b'K', 3, ..] if bytes.get(30..36) == Some(b"tfplan") => Err(terraform::BINARY_PLAN_ERROR.to_owned()),
        [b'P', b'K', 3, ..] if bytes.windows(8).any(|name| name == b"tfconfig") => {
            Err(terraform::BINARY_PLAN_ERROR.to_owned())
        }
        [b'P', b'K', 3 | 5, ..] => Err("the file is a ZIP archive; unpack it first".to_owned()),
        _ if bytes.contains(&0) => Err("expected manifests in YAML or JSON, found binary data".to_owned()),
        _ => Ok(()),
    }
}

/// Detects the format from the first lines. For unsupported command output, the error suggests the command to run
/// instead.
pub(super) fn detect_format(path: &Path, text: &str) -> Result<FileFormat, InputError> {
    let is_comment = |line: &str| line.starts_with('#') || line.starts_with("%YAML") || line == "---";
    let lines = (1..).zip(text.lines().map(str::trim));
    let Some((number, first)) = { lines }.find(|(_, line)| !line.is_empty() && !is_comment(line)) else {
        let why = match text.trim().is_empty() {
            true => {
                "expected manifests in YAML or JSON, found an empty file; check whether the command that wrote it \
                 failed"
            }
            false => "expected manifests in YAML or JSON, found only comments",
        };
        return Err(InputError::new(path, 0, "", why));
    };
    if let Some(why) = unsupported_output_message(first) {
        return Err(InputError::new(path, number, "", why));
    }
    Ok(match first {
        _ if is_toml_line(first) => FileFormat::Scenario,
        _ if first.starts_with(['{', '[']) && is_json(text) => FileFormat::Json,
        _ => FileFormat::Yaml,
    })
}

/// Returns an error message if the first line is from human-readable command output, or another unsupported format.
fn unsupported_output_message(line: &str) -> Option<String> {
    let mut words = line.split_whitespace();
    let (first, second) = (words.next()?, words.next().unwrap_or_default());
    let is_heading = |word: &str| !word.is_empty() && word.chars().all(|c| c.is_ascii_uppercase() || "-()".contains(c));
    let excerpt = truncate_for_message(line);
    if matches!(first, "NAME" | "NAMESPACE") && is_heading(second) {
        return Some("found kubectl's table output; add -o yaml to the kubectl command".to_owned());
    }
    if line.starts_with("No resources found") {
        return Some(format!("kubectl found no resources: {excerpt}; add -A to list all namespaces"));
    }
    if line.starts_with("Error from server") || line.starts_with("error: ") || line.starts_with("Error: ") {
        return Some(format!("found the error message of a failed command: {excerpt}"));
    }
    let is_aws_table = line.len() > 20 && line.chars().all(|c| matches!(c, '-' | '+' | '|'));
    if is_aws_table
        || matches!(
            first,
            "CLUSTER" | "NODEGROUP" | "SUBNETS" | "DBINSTANCES" | "DBCLUSTERS" | "REPLICATIONGROUPS" | "CACHECLUSTERS"
        ) && line.contains('\t')
    {
        return Some("found the AWS CLI's table output; add --output json to the aws command".to_owned());
    }
    if is_env_file_line(line) {
        return Some("expected manifests in YAML or JSON, found environment variables".to_owned());
    }
    let is_hcl = matches!(first, "resource" | "module" | "terraform" | "provider" | "variable" | "locals" | "data");
    (is_hcl && line.ends_with('{')).then(|| terraform::SOURCE_CODE_ERROR.to_owned())
}

/// Returns whether a line looks like an assignment in a `.env` file. Such a file must not reach the TOML parser, whose
/// error would quote a value that may be a password.
fn is_env_file_line(line: &str) -> bool {
    let Some((name, value)) = line.trim_start_matches("export ").split_once('=') else { return false };
    let is_name = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    let is_bare_word =
        value.starts_with(char::is_alphabetic) && !value.starts_with("true") && !value.starts_with("false");
    is_name && (!name.contains(char::is_lowercase) || is_bare_word)
}

/// Returns a specific error if `text` looks like a Helm template. Call this only after parsing has failed, because a
/// valid manifest may have template actions in its comments and strings.
pub(super) fn helm_template_error(path: &Path, text: &str) -> Option<InputError> {
    let is_control_action = |line: &str| {
        let rest = line.trim_start().strip_prefix("{{").map(|rest| rest.trim_start_matches(['-', ' ']));
        let words = ["if ", "range ", "with ", "define ", "include ", "template ", "end ", "end}", "/*", "$"];
        rest.is_some_and(|rest| words.iter().any(|word| rest.starts_with(word)))
    };
    let is_value = |line: &str| line.contains(": {{") && (line.contains(".Values.") || line.contains(".Release."));
    let is_shallow_content = |line: &str| !line.starts_with("    ") && !line.trim_start().starts_with('#');
    let mut lines = (1..).zip(text.lines()).filter(|(_, line)| is_shallow_content(line));
    let (number, found) = lines.find(|(_, line)| is_control_action(line) || is_value(line))?;
    let key = found.trim_start().split_once(": {{").map(|(key, _)| key).filter(|key| !key.contains(": "));
    let action = find_template_expression(found).unwrap_or_else(|| "{{".to_owned());
    let excerpt = truncate_for_message(&key.map_or_else(|| action.clone(), |key| format!("{key}: {action}")));
    let why = format!(
        "the file is a Helm template (it contains {excerpt}); render the chart first: helm template CHART | ekssim \
             ... -f -"
    );
    Some(InputError::new(path, number, "", why))
}

/// Whether a line is a TOML table header or key-value pair.
fn is_toml_line(line: &str) -> bool {
    let is_key = |text: &str| {
        !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '-' | '.' | '"' | ' '))
    };
    let header = line.strip_prefix('[').and_then(|rest| rest.split_once(']'));
    let header = header.map(|(name, _)| name.trim_start_matches('['));
    let key =
        line.split_once('=').filter(|(_, value)| !value.is_empty() && !value.starts_with('=')).map(|(key, _)| key);
    header.is_some_and(|name| {
        is_key(name) && !name.starts_with(['"', ' ']) && !name.starts_with(|c: char| c.is_ascii_digit())
    }) || key.is_some_and(is_key)
}

/// Whether a text that starts with a bracket is JSON rather than a YAML flow collection. The text counts as JSON if its
/// first key or value is quoted.
fn is_json(text: &str) -> bool {
    let inside = text.trim_start().trim_start_matches(['{', '[', ' ', '\t', '\r', '\n']);
    // JSON documents between `---` lines are a YAML stream.
    let has_separator = || text.lines().any(|line| line.trim_end() == "---");
    (inside.starts_with(['"', '}', ']', '/']) || inside.is_empty()) && !has_separator()
}

/// The top-level keys of supported AWS CLI responses.
pub(crate) const AWS_RESPONSE_KEYS: [&str; 29] = [
    "cluster",
    "nodegroup",
    "fargateProfile",
    "addon",
    "Subnets",
    "Vpcs",
    "RouteTables",
    "NatGateways",
    "VpcEndpoints",
    "SecurityGroups",
    "InternetGateways",
    "LoadBalancers",
    "TargetGroups",
    "DBInstances",
    "DBClusters",
    "ReplicationGroups",
    "CacheClusters",
    "ServerlessCaches",
    "CacheSubnetGroups",
    "clusters",
    "nodegroups",
    "fargateProfileNames",
    "addons",
    "Quota",
    "Quotas",
    "AutoScalingGroups",
    "insights",
    "managedResources",
    "FileSystems",
];

/// Recognizes the items that the AWS CLI's `--query` option has extracted from a response. Each entry holds a field
/// that identifies the type of item, and the top-level key of the original response. The first match wins. The order
/// matters, because EC2, RDS and ElastiCache items also contain the IDs of other resources.
pub(crate) const RESPONSE_KEY_BY_ID_FIELD: [(&str, &str); 19] = [
    ("nodegroupName", "nodegroup"),
    ("fargateProfileName", "fargateProfile"),
    ("addonName", "addon"),
    ("resourcesVpcConfig", "cluster"),
    ("DBInstanceIdentifier", "DBInstances"),
    ("DBClusterIdentifier", "DBClusters"),
    ("CacheClusterId", "CacheClusters"),
    ("ReplicationGroupId", "ReplicationGroups"),
    ("ServerlessCacheName", "ServerlessCaches"),
    ("CacheSubnetGroupName", "CacheSubnetGroups"),
    ("TargetGroupArn", "TargetGroups"),
    ("LoadBalancerArn", "LoadBalancers"),
    ("NatGatewayId", "NatGateways"),
    ("VpcEndpointId", "VpcEndpoints"),
    ("RouteTableId", "RouteTables"),
    ("InternetGatewayId", "InternetGateways"),
    ("GroupId", "SecurityGroups"),
    ("SubnetId", "Subnets"),
    ("VpcId", "Vpcs"),
];

/// Returns whether a document has a top-level key of an AWS FIS experiment.
pub(crate) fn has_experiment_keys(node: &Node) -> bool {
    ["actions", "experiment", "experimentTemplate"].iter().any(|key| node.peek(key).is_some())
}

/// Wraps an AWS CLI item in the top-level key that `--query nodegroup` or `--query Subnets` removed. Returns any other
/// document unchanged.
pub(super) fn restore_aws_response_key(node: Node) -> Node {
    let queried =
        RESPONSE_KEY_BY_ID_FIELD.iter().find(|(field, _)| node.peek("kind").is_none() && node.peek(field).is_some());
    let Some((_, key)) = queried else { return node };
    let line = node.line;
    let is_list = key.ends_with('s');
    let node = if is_list { Node::new(line, Value::List(vec![node])) } else { node };
    Node::new(line, Value::Map(vec![Entry { key: (*key).to_owned(), line, node }]))
}

/// Unsupported file types that are often found next to manifests. Each entry holds a top-level key that identifies the
/// file type, and an error message.
const UNSUPPORTED_FILE_ERRORS: [(&str, &str); 8] = [
    (
        "AWSTemplateFormatVersion",
        "CloudFormation templates are not supported; describe the deployed cluster with: aws eks describe-cluster \
         --name NAME",
    ),
    (
        "Resources",
        "CloudFormation templates are not supported; describe the deployed cluster with: aws eks describe-cluster \
         --name NAME",
    ),
    ("services", "the file is a Docker Compose file; convert it to manifests with kompose convert"),
    ("appVersion", HELM_CHART_MESSAGE),
    ("dependencies", HELM_CHART_MESSAGE),
    ("resources", KUSTOMIZATION_MESSAGE),
    ("patches", KUSTOMIZATION_MESSAGE),
    ("bases", KUSTOMIZATION_MESSAGE),
];

const HELM_CHART_MESSAGE: &str = "the file is the Chart.yaml of a Helm chart; to render the chart, pass its directory";
const KUSTOMIZATION_MESSAGE: &str = "the file is a kustomization; to build it, pass its directory";

/// Rejects a document that is neither a Kubernetes object nor an AWS CLI response.
pub(super) fn check_is_importable_object(path: &Path, node: &Node) -> Result<(), InputError> {
    let error_at = |line: usize, field: &str, why: String| Err(InputError::new(path, line, field, why));
    if node.peek_entries().is_empty() {
        // The error does not quote the text, because it may be a private key or a password.
        let found = node.describe_redacted();
        return error_at(node.line, "", format!("expected a Kubernetes object, found {found}"));
    }
    let text = |key: &str| node.get(key).and_then(|entry| entry.node.text());
    let name = node.get("metadata").and_then(|metadata| metadata.node.get("name"));
    if let Some(name) = name.filter(|name| name.node.text().is_some_and(|name| name.contains("{{"))) {
        return error_at(
            name.line,
            "metadata.name",
            format!("found the template expression {}; render the file first", name.node.describe_value()),
        );
    }
    match text("kind") {
        Some("Kustomization" | "Component")
            if text("apiVersion").is_none_or(|it| it.starts_with("kustomize.config")) =>
        {
            error_at(node.line, "", KUSTOMIZATION_MESSAGE.to_owned())
        }
        Some(_) => Ok(()),
        None if AWS_RESPONSE_KEYS.iter().any(|key| node.get(key).is_some()) => Ok(()),
        None => {
            let other = UNSUPPORTED_FILE_ERRORS.iter().find(|(key, _)| node.get(key).is_some());
            let is_values = path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("values"));
            let why = match other {
                _ if is_values => {
                    "the file contains Helm values; render the chart with them: helm template -f VALUES CHART | \
                     ekssim ... -f -"
                }
                _ if has_experiment_keys(node) => {
                    "the file looks like an AWS FIS experiment, which is a scenario; pass it without -f: ekssim run \
                     FILE -f CLUSTER"
                }
                Some((_, why)) => why,
                None => "the object has no kind; every Kubernetes object needs one, such as kind: Deployment",
            };
            error_at(node.line, "", why.to_owned())
        }
    }
}
