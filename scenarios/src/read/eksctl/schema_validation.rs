//! Validates a ClusterConfig against eksctl's schema. The validation reports unknown fields, wrong types and unresolved
//! template placeholders. It also adds a note for each field that the simulation does not use.

use super::findings::Findings;
use crate::text::environment::is_variable_name;
use crate::text::problem::{did_you_mean, nearest};
use crate::text::yaml::{Node, Value, truncate_for_message};
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{CompactSort, SortedMap};
use std::sync::LazyLock;

/// The table of all fields. Its header explains the columns.
const SCHEMA_TABLE: &str = include_str!("fields.txt");

static FIELDS_BY_OBJECT: LazyLock<SortedMap<&'static str, Vec<Field>>> = LazyLock::new(parse_field_table);

/// The path of the cluster's name.
const CLUSTER_NAME_PATH: &str = "metadata.name";

/// The schema objects in which a misplaced field might belong. If a field is unknown in its own object but exists in
/// one of these, the error suggests moving it there. Each entry holds the object's name in the schema and its name in
/// error messages.
const SUGGESTED_PARENT_OBJECTS: [(&str, &str); 6] = [
    ("ClusterConfig", "the top level"),
    ("ClusterMeta", "metadata"),
    ("ClusterVPC", "vpc"),
    ("NodeGroup", "nodeGroups[]"),
    ("ManagedNodeGroup", "managedNodeGroups[]"),
    ("NodeGroupInstancesDistribution", "nodeGroups[].instancesDistribution"),
];

/// Fields of earlier API versions, each with its replacement. Source: eksctl-io/eksctl, the history of
/// `pkg/apis/eksctl.io`.
const RENAMED_FIELDS: [(&str, &str); 7] = [
    ("allowSSH", "ssh.allow"),
    ("sshPublicKeyPath", "ssh.publicKeyPath"),
    ("sshPublicKeyName", "ssh.publicKeyName"),
    ("SSHPublicKey", "ssh.publicKey"),
    ("preBootstrapCommand", "preBootstrapCommands, which is a list"),
    ("loadBalancerNames", "classicLoadBalancerNames"),
    ("disableASGTagPropagation", "propagateASGTags, which has the opposite meaning"),
];

/// A field of an object in eksctl's schema.
struct Field {
    name: &'static str,
    usage: FieldUsage,
    field_type: FieldType,
}

/// Whether the simulation uses a field, only validates it, or ignores it.
#[derive(Clone, Copy, PartialEq)]
enum FieldUsage {
    /// The simulation uses the field, at least in part.
    Used,
    /// The field is validated, but has no effect on a run.
    ValidatedOnly,
    /// The field is irrelevant to the simulation.
    Ignored,
}

/// The type of a field.
enum FieldType {
    /// A string. If the list is not empty, it holds the allowed values.
    String(Vec<&'static str>),
    /// Free text that may contain template syntax: scripts, policies and certificates.
    FreeText,
    Bool,
    Int,
    Number,
    Any,
    Object(&'static str),
    List(Box<FieldType>),
    Map(Box<FieldType>),
    /// A list of taints, or the legacy mapping `key: value:effect`.
    Taints,
}

fn parse_field_table() -> SortedMap<&'static str, Vec<Field>> {
    let mut objects: SortedMap<&'static str, Vec<Field>> = SortedMap::new();
    let mut current = "";
    for line in SCHEMA_TABLE.lines().filter(|line| !line.starts_with('#')) {
        let Some(row) = line.strip_prefix("  ") else {
            current = line;
            continue;
        };
        let mut columns = row.splitn(3, ' ');
        let mut column = || columns.next().expect("the embedded table is well-formed");
        let (name, usage, kind) = (column(), FieldUsage::from_symbol(column()), FieldType::parse(column()));
        objects.entry(current).or_default().push(Field { name, usage, field_type: kind });
    }
    objects
}

impl FieldUsage {
    fn from_symbol(sign: &str) -> Self {
        match sign {
            "=" => FieldUsage::Used,
            ">" => FieldUsage::ValidatedOnly,
            _ => FieldUsage::Ignored,
        }
    }
}

impl FieldType {
    fn parse(text: &'static str) -> Self {
        if let Some(inner) = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
            return FieldType::List(Box::new(FieldType::parse(inner)));
        }
        if let Some(inner) = text.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')) {
            return FieldType::Map(Box::new(FieldType::parse(inner)));
        }
        if let Some(names) = text.strip_prefix("string(").and_then(|rest| rest.strip_suffix(')')) {
            return FieldType::String(names.split('|').collect());
        }
        match text {
            "string" => FieldType::String(Vec::new()),
            "text" => FieldType::FreeText,
            "bool" => FieldType::Bool,
            "int" => FieldType::Int,
            "number" => FieldType::Number,
            "any" => FieldType::Any,
            "taints" => FieldType::Taints,
            object => FieldType::Object(object),
        }
    }

    /// Describes the expected type, for messages.
    fn description(&self) -> &'static str {
        match self {
            FieldType::String(_) | FieldType::FreeText => "a string",
            FieldType::Bool => "true or false without quotes",
            FieldType::Int => "an integer without quotes",
            FieldType::Number => "a number without quotes",
            FieldType::Any => "anything",
            FieldType::Object(_) | FieldType::Map(_) => "a mapping (`name: value` lines)",
            FieldType::List(_) => "a list (`- ...` lines)",
            FieldType::Taints => "a list of taints (`- key: ...` lines)",
        }
    }
}

/// The validation settings that a field passes down to its nested fields.
#[derive(Clone, Copy)]
struct CheckContext {
    /// Whether to add a note for each unused field. This is false if an enclosing field was already reported as unused.
    should_note_unused_fields: bool,
    /// Whether the simulation uses the enclosing field. If it does, an unresolved template placeholder in the field is
    /// an error.
    is_value_needed: bool,
}

/// Checks a ClusterConfig for unknown fields, wrong types, placeholders and unused fields.
pub(super) fn check(root: &Node, findings: &mut Findings<'_>) {
    check_object(root, "ClusterConfig", "", true, findings);
}

fn check_object(node: &Node, object: &str, path: &str, should_note_unused_fields: bool, findings: &mut Findings<'_>) {
    let fields = FIELDS_BY_OBJECT.get(object).map_or(&[][..], Vec::as_slice);
    for entry in node.entries() {
        if findings.is_at_error_limit() {
            return;
        }
        let path = join_path(path, &entry.key);
        let Some(field) = fields.iter().find(|field| field.name == entry.key) else {
            findings.add_error(entry.line, path, unknown_field_message(&entry.key, object, fields));
            continue;
        };
        if let Some((kind, risk)) =
            risk_of_ignoring(&entry.key, node).filter(|_| should_note_unused_fields && !entry.node.is_null())
        {
            findings.add_note(kind, entry.line, path.as_str(), format!("is not simulated, although {risk}"));
        } else if should_note_unused_fields && field.usage == FieldUsage::ValidatedOnly {
            findings.note_not_modelled(
                entry.line,
                path.as_str(),
                format!("validated, but {}", unused_reason(&entry.key)),
            );
        } else if should_note_unused_fields && field.usage == FieldUsage::Ignored {
            let text = match (object, entry.key.as_str()) {
                ("NodeGroup", "iam") => "only the tags that withAddonPolicies.autoScaler adds are simulated",
                _ => "has no effect on the simulation",
            };
            findings.note_not_modelled(entry.line, path.as_str(), text);
        }
        // A run does not need the cluster's name or the tags, so a template placeholder in these fields is not an
        // error.
        let used = field.usage == FieldUsage::Used && path != CLUSTER_NAME_PATH && entry.key != "tags";
        let context = CheckContext {
            should_note_unused_fields: should_note_unused_fields && field.usage == FieldUsage::Used,
            is_value_needed: used,
        };
        check_value(&entry.node, &field.field_type, &path, context, findings);
    }
}

/// Explains how a field that is not simulated can take a service down.
fn risk_of_ignoring(field: &str, parent: &Node) -> Option<(DiagnosticKind, &'static str)> {
    let is_zonal = ["availabilityZones", "subnets"]
        .iter()
        .any(|key| parent.peek(key).is_some_and(|it| it.peek_items().len() == 1));
    let of_placement = if is_zonal { DiagnosticKind::SingleZone } else { DiagnosticKind::UnsimulatedHarm };
    Some(match field {
        "maxInstanceLifetime" => (DiagnosticKind::Evictions, "Auto Scaling then terminates old nodes without a drain"),
        "placement" => (of_placement, "a cluster placement group keeps all nodes in one zone"),
        "controlPlaneEgressMode" => {
            (DiagnosticKind::Approximation, "the control plane may then reach webhooks only through your routes")
        }
        _ => return None,
    })
}

/// Explains why a validated field has no effect.
fn unused_reason(field: &str) -> &'static str {
    match field {
        "karpenter" => {
            "its NodePools are not in this file, so it launches nodes only in scenarios that have an autoscaler"
        }
        "kubeletExtraConfig" => "only maxPods, kubeReserved, systemReserved and evictionHard are simulated",
        "launchTemplate" => "its contents are not in the file",
        "addons" => "only `ekssim create` installs them, and only the VPC CNI settings affect a run",
        _ => "it has no effect on the simulation",
    }
}

fn check_value(node: &Node, kind: &FieldType, path: &str, context: CheckContext, findings: &mut Findings<'_>) {
    if node.is_null() {
        return;
    }
    let should_note_unused_fields = context.should_note_unused_fields;
    let plain = !matches!(kind, FieldType::Any | FieldType::FreeText);
    if let Some(found) = node.text().filter(|_| plain).and_then(find_placeholder) {
        report_placeholder(&found, node.line, path, context, findings);
        return;
    }
    match (kind, &node.value) {
        (FieldType::Any, _) | (FieldType::FreeText, Value::Scalar { .. }) => {}
        (FieldType::String(allowed), Value::Scalar { text, .. }) => {
            check_enum(text, allowed, node.line, path, findings)
        }
        (FieldType::Bool, _) if node.boolean().is_some() => {}
        (FieldType::Int, _) if node.integer().is_some() => {}
        (FieldType::Number, _) if node.number().is_some() => {}
        (FieldType::Object(object), Value::Map(_)) => {
            check_object(node, object, path, should_note_unused_fields, findings)
        }
        (FieldType::List(element), Value::List(_)) => {
            for (index, item) in node.items() {
                check_value(item, element, &format!("{path}[{index}]"), context, findings);
            }
        }
        (FieldType::Taints, Value::List(_)) => {
            let element = FieldType::Object("NodeGroupTaint");
            for (index, item) in node.items() {
                check_value(item, &element, &format!("{path}[{index}]"), context, findings);
            }
        }
        (FieldType::Map(element), Value::Map(_)) => check_map(node, element, path, context, findings),
        (FieldType::Taints, Value::Map(_)) => check_map(node, &FieldType::String(Vec::new()), path, context, findings),
        _ => {
            // Scripts and tags may hold credentials, so do not quote their values in the error.
            let is_free_form = matches!(kind, FieldType::Map(_))
                || matches!(kind, FieldType::List(element) if matches!(**element, FieldType::FreeText));
            let found = if is_free_form { node.describe_redacted() } else { node.describe_value() };
            findings.add_error(node.line, path, format!("expected {}, found {found}", kind.description()));
        }
    }
}

fn check_map(node: &Node, element: &FieldType, path: &str, context: CheckContext, findings: &mut Findings<'_>) {
    for entry in node.entries() {
        let path = join_path(path, &entry.key);
        match find_placeholder(&entry.key) {
            Some(found) => report_placeholder(&found, entry.line, &path, context, findings),
            None => check_value(&entry.node, element, &path, context, findings),
        }
    }
}

/// Reports an unresolved template placeholder. This is an error if the simulation needs the value, and a note
/// otherwise.
fn report_placeholder(found: &str, line: usize, path: &str, context: CheckContext, findings: &mut Findings<'_>) {
    if !context.is_value_needed {
        findings.note_not_modelled(
            line,
            path,
            format!("the placeholder {found} is ignored, because the simulation does not need this value"),
        );
        return;
    }
    let variable = found.trim_matches(['$', '{', '}']);
    let env_hint = match found.starts_with('$') && is_variable_name(variable) {
        true => format!(", or set the variable {variable} and add --env"),
        false => String::new(),
    };
    findings.add_error(line, path, format!("found the placeholder {found}; replace it with a value{env_hint}"));
}

/// Warns about an unknown enum value. It is not an error, because the value does not affect a run.
fn check_enum(text: &str, allowed: &[&'static str], line: usize, path: &str, findings: &mut Findings<'_>) {
    let is_allowed = allowed.iter().any(|name| name.eq_ignore_ascii_case(text));
    // Skip the fields listed here, because the code that reads them reports an invalid value as an error.
    if allowed.is_empty()
        || is_allowed
        || matches!(path, "apiVersion" | "kind" | "vpc.nat.gateway" | "kubernetesNetworkConfig.ipFamily")
    {
        return;
    }
    let hint = did_you_mean(text, allowed.iter().copied());
    findings.add_note(
        DiagnosticKind::RejectedSetting,
        line,
        path,
        format!("expected one of {}, found {}{hint}", allowed.join(", "), truncate_for_message(text)),
    );
}

fn unknown_field_message(key: &str, object: &str, fields: &[Field]) -> String {
    if let Some(found) = find_placeholder(key) {
        return format!("expected a field, found the placeholder {found}; render the template first");
    }
    if let Some((_, replacement)) = RENAMED_FIELDS.iter().find(|(old, _)| *old == key) {
        return format!("this field is from an earlier version of the format; use {replacement}");
    }
    let names = || fields.iter().map(|field| field.name);
    if let Some(hint) = nearest(key, names()) {
        return format!("unknown field; did you mean {hint}");
    }
    let elsewhere = SUGGESTED_PARENT_OBJECTS.iter().filter(|(parent, _)| *parent != object);
    let mut holders = elsewhere.filter(|(parent, _)| FIELDS_BY_OBJECT[parent].iter().any(|field| field.name == key));
    if let Some((_, parent)) = holders.next() {
        return format!("unknown field here; it belongs in {parent}");
    }
    let mut sorted: Vec<&str> = names().collect();
    sorted.compact_sort();
    match sorted.len() {
        0..=14 => format!("unknown field; expected one of {}", sorted.join(", ")),
        _ => format!("unknown field; eksctl's schema for {object} has no similar field"),
    }
}

/// Appends a key to a field path: `vpc` and `cidr` give `vpc.cidr`.
pub(super) fn join_path(path: &str, key: &str) -> String {
    if path.is_empty() { truncate_for_message(key) } else { format!("{path}.{}", truncate_for_message(key)) }
}

/// Finds an unresolved template placeholder: `$NAME`, `${NAME}`, `{{ name }}` or `<name>`.
pub(super) fn find_placeholder(text: &str) -> Option<String> {
    let between = |open: &str, close: &str| {
        let start = text.find(open)?;
        let length = text[start + open.len()..].find(close)?;
        Some(&text[start..start + open.len() + length + close.len()])
    };
    let angled = || {
        between("<", ">").filter(|found| found[1..].starts_with(|c: char| c.is_alphabetic() || c == '_' || c == '$'))
    };
    let found =
        between("${", "}").or_else(|| between("{{", "}}")).or_else(angled).or_else(|| find_unbraced_variable(text));
    found.map(truncate_for_message)
}

/// Finds `$NAME` in a text, except for EC2's launch template versions `$Latest` and `$Default`.
fn find_unbraced_variable(text: &str) -> Option<&str> {
    let mut from = 0;
    while let Some(dollar) = text[from..].find('$').map(|at| from + at) {
        let rest = &text[dollar + 1..];
        let name = &rest[..rest.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(rest.len())];
        if is_variable_name(name) && !["Latest", "Default"].contains(&name) {
            return Some(&text[dollar..dollar + 1 + name.len()]);
        }
        from = dollar + 1;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn field_table_covers_the_whole_eksctl_schema() {
        assert_eq!(FIELDS_BY_OBJECT["ClusterConfig"].len(), 31);
        // The schema has 422 properties. For the identity provider, this count uses the nine properties of the OIDC
        // provider type.
        assert_eq!(FIELDS_BY_OBJECT.values().map(Vec::len).sum::<usize>(), 422);
        fn object_of(kind: &FieldType) -> Option<&'static str> {
            match kind {
                FieldType::Object(name) => Some(name),
                FieldType::List(element) | FieldType::Map(element) => object_of(element),
                _ => None,
            }
        }
        for field in FIELDS_BY_OBJECT.values().flatten() {
            let object = object_of(&field.field_type);
            assert!(object.is_none_or(|name| FIELDS_BY_OBJECT.contains_key(name)), "{} is of {object:?}", field.name);
        }
    }

    #[test]
    fn placeholders_are_distinguished_from_plain_text() {
        for (text, found) in [
            ("${CLUSTER_NAME}", Some("${CLUSTER_NAME}")),
            ("a-{{ name }}-b", Some("{{ name }}")),
            ("<your cluster>", Some("<your cluster>")),
            ("1 < 2 > 0", None),
            ("$HOME", Some("$HOME")),
            ("eks-$STAGE-1 for $TEAM", Some("$STAGE")),
            ("$Latest", None),
            ("a$ or $1", None),
            ("{\"a\":{\"b\":{}}}", None),
        ] {
            assert_eq!(find_placeholder(text).as_deref(), found, "{text}");
        }
    }
}
