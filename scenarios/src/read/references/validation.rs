//! The reasons for which the API server rejects an object, whatever else the cluster has: its name and its API version.

use super::declarations::{nodes_at, text_at};
use crate::text::yaml::Node;

/// The built-in kinds, with the API versions that Kubernetes serves.
const SERVED_VERSIONS: [(&str, &[&str]); 14] = [
    ("ConfigMap Namespace PersistentVolumeClaim Pod ResourceQuota Secret Service ServiceAccount", &["v1"]),
    ("DaemonSet Deployment ReplicaSet StatefulSet", &["apps/v1"]),
    ("CronJob Job", &["batch/v1"]),
    ("HorizontalPodAutoscaler", &["autoscaling/v2", "autoscaling/v1"]),
    ("PodDisruptionBudget", &["policy/v1"]),
    ("PodSecurityPolicy", &[]),
    ("Ingress IngressClass NetworkPolicy", &["networking.k8s.io/v1"]),
    ("ClusterRole ClusterRoleBinding Role RoleBinding", &["rbac.authorization.k8s.io/v1"]),
    ("MutatingWebhookConfiguration ValidatingWebhookConfiguration", &["admissionregistration.k8s.io/v1"]),
    ("CustomResourceDefinition", &["apiextensions.k8s.io/v1"]),
    ("PriorityClass", &["scheduling.k8s.io/v1"]),
    ("RuntimeClass", &["node.k8s.io/v1"]),
    ("CSIDriver StorageClass", &["storage.k8s.io/v1"]),
    ("FlowSchema PriorityLevelConfiguration", &["flowcontrol.apiserver.k8s.io/v1"]),
];
/// The API versions that were served until 1.22 or later, with the minor version that removed them. All others were
/// gone by then. Source: Kubernetes, "Deprecated API Migration Guide".
const LATE_REMOVALS: [(&str, u32); 8] = [
    ("autoscaling/v2beta1", 25),
    ("batch/v1beta1", 25),
    ("node.k8s.io/v1beta1", 25),
    ("policy/v1beta1", 25),
    ("autoscaling/v2beta2", 26),
    ("flowcontrol.apiserver.k8s.io/v1beta1", 26),
    ("flowcontrol.apiserver.k8s.io/v1beta2", 29),
    ("flowcontrol.apiserver.k8s.io/v1beta3", 32),
];
const EARLY_REMOVAL: u32 = 22;

/// The kinds whose names are DNS names, with the most characters and whether they may have dots. A CronJob's Jobs get
/// 11 more characters, and so does the revision label of a StatefulSet's pods, and both must fit in 63.
/// Source: kubernetes/kubernetes, `pkg/apis/*/validation/validation.go`.
const NAME_RULES: [(&str, usize, bool); 5] = [
    (
        "ConfigMap DaemonSet Deployment HorizontalPodAutoscaler Ingress PersistentVolumeClaim Pod Secret ServiceAccount",
        253,
        true,
    ),
    ("Job", 63, true),
    ("CronJob", 52, true),
    ("Namespace Service", 63, false),
    ("StatefulSet", 52, false),
];

/// Why the API server rejects an object.
#[derive(Debug)]
pub(super) struct Rejection {
    /// A phrase that follows the object's name.
    pub predicate: String,
    /// The first minor version of Kubernetes that rejects it.
    pub since_version: u32,
}

fn has_word(words: &str, word: &str) -> bool {
    words.split(' ').any(|it| it == word)
}

/// Checks an object. `pod_spec` is the spec of its pods, if it has any.
pub(super) fn rejections(kind: &str, object: &Node, pod_spec: Option<&Node>) -> Vec<Rejection> {
    let served = SERVED_VERSIONS.iter().find(|(kinds, _)| has_word(kinds, kind)).map(|(_, versions)| *versions);
    let version = text_at(object, "apiVersion").unwrap_or_default();
    let group = version.rsplit_once('/').map_or("", |(group, _)| group);
    // A custom resource may have the name of a built-in kind. Its group then has a dot.
    let is_built_in = !group.contains('.') || served.is_some_and(|all| all.iter().any(|it| it.starts_with(group)));
    // An object with a UID comes from an API server.
    let Some(served) = served.filter(|_| is_built_in && text_at(object, "metadata.uid").is_none()) else {
        return Vec::new();
    };
    let names = invalid_names(kind, object, pod_spec).into_iter();
    names.map(|predicate| Rejection { predicate, since_version: 0 }).chain(unserved_version(version, served)).collect()
}

fn unserved_version(version: &str, served: &[&str]) -> Option<Rejection> {
    if version.is_empty() || served.contains(&version) || is_placeholder(version) {
        return None;
    }
    let removal = LATE_REMOVALS.iter().find(|(old, _)| *old == version).map(|(_, minor)| *minor);
    let since = removal.map_or_else(|| "does not serve".to_owned(), |minor| format!("removed in 1.{minor}"));
    let successor = served.first().map_or_else(String::new, |it| format!("; use {it}"));
    let predicate = format!("has the apiVersion {version}, which Kubernetes {since}{successor}");
    Some(Rejection { predicate, since_version: removal.unwrap_or(EARLY_REMOVAL) })
}

fn invalid_names(kind: &str, object: &Node, pod_spec: Option<&Node>) -> Vec<String> {
    let rule = NAME_RULES.iter().find(|(kinds, ..)| has_word(kinds, kind));
    let own = rule.zip(text_at(object, "metadata.name")).map(|(&(_, most, dots), name)| ("a name", name, most, dots));
    let containers =
        pod_spec.into_iter().flat_map(|spec| ["containers", "initContainers"].map(|it| nodes_at(spec, it)));
    let mut names = Vec::from_iter(own);
    for container in containers.flatten() {
        names.extend(text_at(container, "name").map(|name| ("a container name", name, 63, false)));
        let ports = nodes_at(container, "ports").into_iter().filter_map(|port| text_at(port, "name"));
        names.extend(ports.map(|name| ("a port name", name, 15, false)));
    }
    let problem = |(what, name, most, may_have_dots): (&str, &str, usize, bool)| {
        let is_valid = name.split(|letter| letter == '.' && may_have_dots).all(is_dns_label);
        match name.len() {
            _ if is_placeholder(name) => None,
            _ if !is_valid => Some(format!("has {what} that is not lowercase letters, digits and inner hyphens")),
            length if length > most => Some(format!("has {what} of {length} characters, and at most {most} work")),
            _ => None,
        }
    };
    names.into_iter().filter_map(problem).collect()
}

fn is_dns_label(label: &str) -> bool {
    let is_allowed = |letter: u8| letter.is_ascii_lowercase() || letter.is_ascii_digit() || letter == b'-';
    !label.is_empty() && label.bytes().all(is_allowed) && !label.starts_with('-') && !label.ends_with('-')
}

/// Returns whether a deployment tool is still to replace a part of `text`. Helm used to render `RELEASE-NAME`, and
/// scripts replace words such as `APP_NAME`.
pub(super) fn is_placeholder(text: &str) -> bool {
    text.contains(['$', '{', '<', '%', '#', '@'])
        || text.contains("__")
        || text.contains("RELEASE-NAME")
        || text.bytes().all(|it| it.is_ascii_uppercase() || it == b'_')
}
