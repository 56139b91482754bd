//! Reports the objects that no importer has accepted.

use super::kind_of;
use super::known_fields::{self};
use crate::read::references::text_at;
use crate::read::releases::is_live;
use crate::tables::account::Fate;
use crate::tables::diagnostics::{Diagnostics, IgnoredField, Impact};
use crate::tables::tree::Line;
use crate::text::problem::nearest;
use crate::text::yaml::Node;
use sim_eks::objects::{Diagnostic, DiagnosticKind, SettingGroup};

/// The keys that describe pods, at any depth of a custom resource's `spec`.
const KEYS_OF_PODS: [&str; 5] = ["containers", "container", "podTemplate", "replicas", "replicaCount"];
/// Parts of the API groups whose resources use those keys for the pods of others, or for something outside the cluster.
const GROUPS_WITHOUT_PODS: [&str; 6] =
    ["kyverno.io", "gatekeeper.sh", "kubewarden.io", "crossplane.io", "upbound.io", "services.k8s.aws"];

/// The name suffixes of custom resources that describe data, access or monitoring. Such a resource creates no
/// long-running pods, and no request passes through it.
const PASSIVE_KIND_SUFFIXES: [&str; 26] = [
    "AccessEntry",
    "Alert",
    "Backup",
    "BackupSchedule",
    "Bucket",
    "Certificate",
    "Dashboard",
    "Datasource",
    "Exchange",
    "Grant",
    "ImageCatalog",
    "Issuer",
    "Monitor",
    "Permission",
    "Publication",
    "Report",
    "Repository",
    "Role",
    "RoleBinding",
    "Scrape",
    "Secret",
    "SecretStore",
    "Snapshot",
    "Topic",
    "User",
    "Vhost",
];

/// Returns whether the name of a custom resource's kind shows that it describes data, access or monitoring.
fn is_passive_kind(kind: &str) -> bool {
    PASSIVE_KIND_SUFFIXES.iter().any(|ending| kind.ends_with(ending))
}

fn api_group_of(object: &Node) -> &str {
    let version = object.peek("apiVersion").and_then(Node::text).unwrap_or_default();
    version.split_once('/').map_or("", |(group, _)| group)
}

/// Returns the object's API group and kind as `group/Kind`.
fn group_and_kind(object: &Node) -> String {
    format!("{}/{}", api_group_of(object), kind_of(object).unwrap_or_default())
}

fn impact_of_kind(object: &Node) -> Impact {
    let listed = known_fields::known_kinds().field(&group_and_kind(object)).map_or(Impact::Warn, |field| field.impact);
    let kind = kind_of(object).unwrap_or_default();
    let is_passive = api_group_of(object).contains('.') && is_passive_kind(kind);
    match listed {
        Impact::Warn if is_passive => Impact::Note,
        // A VerticalPodAutoscaler only recommends in this mode, and the pods of a dump have the requests that it gave them.
        Impact::Gap if text_at(object, "spec.updatePolicy.updateMode") == Some("Off") || is_live(object) => {
            Impact::Warn
        }
        listed => listed,
    }
}

/// Whether ignoring an object of this kind is unlikely to change whether a scenario passes.
pub(crate) fn is_harmless_kind(object: &Node) -> bool {
    matches!(impact_of_kind(object), Impact::Ignore | Impact::Note)
}

/// Records an unsupported object in the diagnostics, by kind. If the kind is a misspelling of a built-in Kubernetes
/// kind, marks the object as invalid instead.
pub(crate) fn report_unsupported_object(file: u32, object: &Node, diagnostics: &mut Diagnostics) {
    let line = Line { file, ..Line::from(object.line) };
    let Some(kind) = kind_of(object) else { return diagnostics.add_unmodelled("output of the AWS CLI", line) };
    if known_fields::known_kinds().field_by_exact_key(&group_and_kind(object)).is_none()
        && reject_misspelled_kind(object, kind)
    {
        return;
    }
    match impact_of_kind(object) {
        Impact::Ignore | Impact::Note => diagnostics.add_unmodelled(kind, line),
        impact => {
            let text = |key| object.peek("metadata").and_then(|it| it.peek(key)?.text());
            let name = [text("namespace"), text("name")].into_iter().flatten().collect::<Vec<_>>().join("/");
            let (subject, has_pods) = (format!("{kind} {name}"), creates_pods(object, kind));
            // A dump has the pods of its objects.
            if has_pods && !is_live(object) {
                diagnostics.warnings.push((line, missing_pods_warning(&subject)));
            } else {
                diagnostics.warnings_without_live_pods.extend(has_pods.then(|| (line, missing_pods_warning(&subject))));
                diagnostics.add_ignored_field(kind.to_owned(), IgnoredField::not_modelled(kind, impact, line));
            }
            let reason = if has_pods { "its pods are not in the input" } else { "its kind is not simulated" };
            diagnostics.account.add(subject, line, Fate::Unresolved, reason);
        }
    }
}

/// Returns the warning about a custom resource, such as `FlinkDeployment shop/orders`, whose pods are not known.
pub(crate) fn missing_pods_warning(subject: &str) -> Diagnostic {
    let text = "its operator creates pods that are not in the input, so they are not simulated. Add the output of \
        kubectl get pods -o yaml";
    Diagnostic::new(DiagnosticKind::UnreadObject, "", subject, text).concerning(SettingGroup::Manifests)
}

fn creates_pods(object: &Node, kind: &str) -> bool {
    let is_about_others = kind.ends_with("Policy")
        || kind.ends_with("Template")
        || GROUPS_WITHOUT_PODS.iter().any(|group| api_group_of(object).contains(group));
    !is_about_others && object.peek("spec").is_some_and(describes_pods)
}

fn describes_pods(node: &Node) -> bool {
    node.peek_items().iter().any(describes_pods)
        || node.peek_entries().iter().any(|it| {
            KEYS_OF_PODS.contains(&it.key.as_str()) && may_describe_pods(&it.key, &it.node) || describes_pods(&it.node)
        })
}

/// Returns whether the value of a key can be about an object's own pods. A range of replicas is that of an autoscaler.
pub(crate) fn may_describe_pods(key: &str, value: &Node) -> bool {
    match key {
        "replicas" => value.peek("max").is_none(),
        "resources" => value.peek_items().is_empty(),
        _ => true,
    }
}

/// Rejects a built-in kind that is misspelled (`kind: deployment`) or in the wrong API group (`kind: Deployment` with
/// `apiVersion: v1`). Returns whether the object was rejected.
fn reject_misspelled_kind(object: &Node, kind: &str) -> bool {
    let group = api_group_of(object);
    // An API group with a dot may belong to a custom resource, whose kind can have any name.
    if group.contains('.') {
        return false;
    }
    let built_in = || known_fields::known_kinds().names().filter_map(|name| name.split_once('/'));
    let Some(suggested) = nearest(kind, built_in().map(|(_, kind)| kind)) else { return false };
    let suggested_group = built_in().find(|(_, known)| *known == suggested).map_or("", |(group, _)| group);
    if suggested != kind {
        let Some(entry) = object.get("kind") else { return false };
        entry
            .node
            .reject_with_message(format!("unknown kind {}; did you mean {suggested}", entry.node.describe_value()));
    } else {
        // Older clusters served many kinds in the API group `extensions`, so that group is not an error.
        let Some(entry) = object.get("apiVersion").filter(|_| group != "extensions") else { return false };
        let expected =
            if suggested_group.is_empty() { "v1".to_owned() } else { format!("a version of {suggested_group}") };
        entry.node.reject(&format!("{expected} for the kind {kind}"));
    }
    true
}
