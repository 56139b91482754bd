//! Imports the FlowSchemas that give priority to a node autoscaler's leader election requests. An autoscaler outside
//! `kube-system` needs such a FlowSchema, so that API server throttling does not make it lose its Lease.
//!
//! Source: Karpenter's documentation, Getting Started, "Preventing APIServer Request Throttling".

use super::super::field_cursor::FieldCursor;

/// The ServiceAccounts whose Lease requests get the priority level `leader-election` from a FlowSchema.
#[derive(Debug, Default)]
pub(in crate::read::workloads) struct FlowSchemas {
    /// The namespace and name of each ServiceAccount. The name `*` stands for all ServiceAccounts in the namespace.
    prioritized_service_accounts: Vec<(String, String)>,
}

impl FlowSchemas {
    /// Imports an API Priority and Fairness object. Returns true if the simulator models the object, which means that
    /// it is either built into Kubernetes or is a FlowSchema that only prioritizes Lease requests.
    pub fn import_object(&mut self, object: FieldCursor<'_>) -> bool {
        if !object.text("apiVersion").is_some_and(|version| version.starts_with("flowcontrol.apiserver.k8s.io/")) {
            return false;
        }
        let annotations = object.string_map("metadata.annotations");
        let is_built_in = annotations.get("apf.kubernetes.io/autoupdate-spec").is_some_and(|value| value == "true");
        let is_for_leases = object.text("spec.priorityLevelConfiguration.name") == Some("leader-election")
            && object.items("spec.rules").all(|rule| rule.items("resourceRules").any(covers_leases));
        if is_for_leases {
            self.prioritized_service_accounts.extend(
                object
                    .items("spec.rules")
                    .flat_map(|rule| rule.items("subjects"))
                    .filter_map(service_account_of_subject),
            );
        }
        if is_built_in || is_for_leases {
            object.mark_all_read();
        }
        is_built_in || is_for_leases
    }

    /// Whether a FlowSchema prioritizes the Lease requests of a ServiceAccount. If `name` is `None`, any ServiceAccount
    /// in the namespace counts.
    pub(super) fn prioritizes_lease_requests(&self, namespace: &str, name: Option<&str>) -> bool {
        let is_named = |listed: &str| listed == "*" || name.is_none_or(|name| name == listed);
        self.prioritized_service_accounts.iter().any(|account| account.0 == namespace && is_named(&account.1))
    }
}

fn covers_leases(rule: FieldCursor<'_>) -> bool {
    let lists = |key: &str, value: &str| rule.items(key).any(|item| [Some(value), Some("*")].contains(&item.text("")));
    lists("resources", "leases") && lists("verbs", "update")
}

fn service_account_of_subject(subject: FieldCursor<'_>) -> Option<(String, String)> {
    let of_group = || Some((subject.text("group.name")?.strip_prefix("system:serviceaccounts:")?, "*"));
    let named = subject.text("serviceAccount.namespace").zip(subject.text("serviceAccount.name"));
    named.or_else(of_group).map(|(namespace, name)| (namespace.to_owned(), name.to_owned()))
}
