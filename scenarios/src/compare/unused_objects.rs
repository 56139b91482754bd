//! Decides whether anything still uses a deleted Kubernetes object. Only the kinds whose users can be seen in manifests
//! are ever unused. So a deleted Ingress, volume or Namespace never is.

use super::sides::{AFTER, BEFORE, ComparisonInputs};
use crate::known::library::ADD_ON_NAMESPACES;
use crate::read::references::{is_exposed, nodes_at, text_at};
use crate::read::terraform::object_identities;
use crate::text::yaml::Node;

/// The objects that exist after the change.
pub(super) struct RemainingObjects<'s> {
    objects: Vec<&'s Node>,
    /// The objects of the old files.
    former: Vec<&'s Node>,
}

fn kind_of(object: &Node) -> &str {
    text_at(object, "kind").unwrap_or_default()
}

fn name_of(object: &Node) -> &str {
    text_at(object, "metadata.name").unwrap_or_default()
}

impl<'s> RemainingObjects<'s> {
    pub fn of(sides: &'s ComparisonInputs<'_>) -> Self {
        let compared = sides.objects_by_identity(BEFORE);
        // A snapshot still has the old objects, and their pods.
        let is_kept = |object: &&Node| {
            let is_owned = !nodes_at(object, "metadata.ownerReferences").is_empty();
            !(is_owned && ["Pod", "ReplicaSet", "Job"].contains(&kind_of(object)))
                && object_identities(object).iter().all(|identity| !compared.contains_key(identity))
        };
        let shared = sides.shared.objects.iter().map(|(_, object)| object).filter(is_kept);
        RemainingObjects {
            objects: sides.compared_objects(AFTER).chain(shared).collect(),
            former: sides.compared_objects(BEFORE).collect(),
        }
    }

    /// Returns whether `deleted` is known to be unused. Routes and addresses are checked as broken references.
    pub fn can_do_without(&self, deleted: &Node) -> bool {
        let (kind, name) = (kind_of(deleted), name_of(deleted));
        if text_at(deleted, "metadata.namespace").is_some_and(|namespace| ADD_ON_NAMESPACES.contains(&namespace)) {
            return false;
        }
        match kind {
            "Secret" | "ClusterRole" if has_label_of_controller(deleted) => false,
            // A pod that names no account uses this one.
            "ServiceAccount" if name == "default" => false,
            "CronJob" => true,
            "Deployment" | "StatefulSet" | "Rollout" => {
                let account = text_at(deleted, "spec.template.spec.serviceAccountName");
                account.is_none_or(|account| !self.has_role(account) || self.mention("serviceaccount", account))
            }
            "Service" => !is_exposed(deleted) && text_at(deleted, "apiVersion") == Some("v1") && !self.route_to(name),
            "Secret" | "ExternalSecret" | "SealedSecret" | "Certificate" => {
                let secret =
                    text_at(deleted, "spec.target.name").or(text_at(deleted, "spec.secretName")).unwrap_or(name);
                !["secret", "cert", "credential"].iter().any(|field| self.mention(field, secret))
            }
            "ServiceAccount" | "SecretProviderClass" | "SecretStore" | "Issuer" => {
                !self.mention(&kind.to_lowercase(), name)
            }
            "Role" | "ClusterRole" => !self.mention("roleref", name) && !self.have_custom_resource_of(deleted),
            "RoleBinding" | "ClusterRoleBinding" => {
                nodes_at(deleted, "subjects").into_iter().all(|it| self.is_unused_account(it))
            }
            _ => false,
        }
    }

    /// Returns whether an object has `name` as a word in or below a field whose name contains `field`.
    fn mention(&self, field: &str, name: &str) -> bool {
        self.objects.iter().any(|object| mentions(object, field, name, false))
    }

    /// Catches the routes of kinds that are not simulated. A pod's own settings repeat its name too often to count.
    fn route_to(&self, service: &str) -> bool {
        let others = self.objects.iter().filter(|it| text_at(it, "apiVersion").is_some_and(|it| it.contains('.')));
        others
            .filter_map(|it| it.peek("spec"))
            .any(|spec| ["service", "backend"].iter().any(|it| mentions(spec, it, service, false)))
    }

    /// A workload with a role is probably a controller, on which other objects depend without naming it.
    fn has_role(&self, account: &str) -> bool {
        let bindings = self.objects.iter().filter(|object| kind_of(object).ends_with("RoleBinding"));
        bindings.flat_map(|binding| nodes_at(binding, "subjects.name")).any(|name| name.text() == Some(account))
    }

    fn have_custom_resource_of(&self, role: &Node) -> bool {
        let groups = nodes_at(role, "rules.apiGroups").into_iter().filter_map(Node::text);
        let custom: Vec<&str> = groups.filter(|group| group.contains('.') && !group.ends_with(".k8s.io")).collect();
        let mut used = self.objects.iter().filter_map(|object| text_at(object, "apiVersion")?.split_once('/'));
        used.any(|(group, _)| custom.contains(&group))
    }

    fn is_unused_account(&self, subject: &Node) -> bool {
        let Some(name) = text_at(subject, "name").filter(|_| kind_of(subject) == "ServiceAccount") else {
            return false;
        };
        let is_account = |object: &&Node| kind_of(object) == "ServiceAccount" && name_of(object) == name;
        self.former.iter().any(is_account)
            && !self.objects.iter().any(is_account)
            && !self.mention("serviceaccount", name)
    }
}

/// Returns whether a controller may find an object by a label, as Argo CD finds the Secrets of its repositories.
fn has_label_of_controller(object: &Node) -> bool {
    let is_descriptive = |key: &str| {
        ["app", "chart", "release", "heritage", "team"].contains(&key)
            || ["app.kubernetes.io/", "helm.sh/"].iter().any(|it| key.starts_with(it))
    };
    nodes_at(object, "metadata.labels")
        .into_iter()
        .flat_map(Node::peek_entries)
        .any(|label| !is_descriptive(&label.key))
}

fn mentions(node: &Node, field: &str, name: &str, is_in_field: bool) -> bool {
    if let Some(text) = node.text() {
        let mut words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && !"-._".contains(letter));
        // A flag such as `--tls-secret=NAME` has its field in the text.
        return words.any(|word| word == name)
            && (is_in_field || text.replace(name, "").to_lowercase().contains(field));
    }
    let is_field = |key: &str| key.to_lowercase().contains(field);
    // So does a variable, in its name.
    let is_in_field = is_in_field || node.peek("value").and(text_at(node, "name")).is_some_and(is_field);
    node.peek_entries().iter().any(|entry| mentions(&entry.node, field, name, is_in_field || is_field(&entry.key)))
        || node.peek_items().iter().any(|item| mentions(item, field, name, is_in_field))
}
