//! The PodDisruptionBudgets that operators create for their custom resources.

use super::super::disruption_budgets::Budget;
use super::super::field_cursor::FieldCursor;
use super::super::selectors::Selector;
use super::data_stores::layout_of;
use super::{StatefulSetBuilder, labels_from_pairs};

/// Returns the name of the operator that manages a kind of custom resource.
pub(in crate::import::workloads) fn operator_name(api_version: &str, kind: &str) -> String {
    match api_version.split('/').next().unwrap_or_default() {
        "postgresql.cnpg.io" => "CloudNativePG".to_owned(),
        "kafka.strimzi.io" => "Strimzi".to_owned(),
        "elasticsearch.k8s.elastic.co" => "ECK".to_owned(),
        _ => format!("the {kind} operator"),
    }
}

impl StatefulSetBuilder<'_> {
    /// Returns the budgets of the resource, each with its name.
    pub(super) fn derive_budgets(&self, group: &str, kind: &str) -> Vec<(String, Budget)> {
        let budget = |labels: &[(&str, &str)], limit: (&'static str, String)| {
            let selector = Selector::from_labels(labels_from_pairs(labels));
            Budget::of_operator(operator_name(group, kind), selector, limit, self.object.line())
        };
        let name = self.name;
        match (group, kind) {
            // One budget protects the primary, and another allows one replica to be evicted at a time. The operator
            // moves the primary off a cordoned node if there is a replica. Source: cloudnative-pg,
            // pkg/specs/poddisruptionbudget.go.
            ("postgresql.cnpg.io", "Cluster") if self.spec.flag("enablePDB") != Some(false) => {
                let has_replica = self.spec.count("instances").unwrap_or(1) > 1;
                let limit = (if has_replica { "max_unavailable" } else { "min_available" }, "1".to_owned());
                vec![(format!("{name}-primary"), budget(&[("cnpg.io/cluster", name)], limit))]
            }
            // One budget covers all node pools. Source: Strimzi's API reference, `PodDisruptionBudgetTemplate`.
            ("kafka.strimzi.io", "Kafka") => ["kafka", "zookeeper"]
                .into_iter()
                .filter_map(|program| {
                    let limit = read_limit(self.spec.get(program)?.at("template.podDisruptionBudget"));
                    let component = format!("{name}-{program}");
                    Some((component.clone(), budget(&[("strimzi.io/name", component.as_str())], limit)))
                })
                .collect(),
            // `podDisruptionBudget: {}` turns the budget off. Source: ECK's guide, "Pod disruption budget".
            ("elasticsearch.k8s.elastic.co", "Elasticsearch") => {
                let declared = self.spec.get("podDisruptionBudget");
                if declared.is_some_and(FieldCursor::is_empty) {
                    return Vec::new();
                }
                let limit = read_limit(declared.and_then(|declared| declared.get("spec")));
                vec![(
                    format!("{name}-es-default"),
                    budget(&[("elasticsearch.k8s.elastic.co/cluster-name", name)], limit),
                )]
            }
            _ => {
                let Some(layout) = layout_of(group, kind) else { return Vec::new() };
                let Some(pattern) = layout.budget_name else { return Vec::new() };
                let limit = read_limit(self.spec.at("pxc.podDisruptionBudget").or(Some(self.spec)));
                vec![(pattern.replace("NAME", name), budget(&layout.selector_labels(name), limit))]
            }
        }
    }
}

/// Reads the limit of a budget. By default, one pod may be unavailable.
fn read_limit(settings: Option<FieldCursor<'_>>) -> (&'static str, String) {
    let read = |(field, key): (&str, &'static str)| Some((key, settings?.int_or_percent(field)?.to_string()));
    let fields = [
        ("minAvailable", "min_available"),
        ("maxUnavailable", "max_unavailable"),
        ("maxUnavailableReplicas", "max_unavailable"),
    ];
    let declared = fields.into_iter().find_map(read);
    declared.unwrap_or_else(|| ("max_unavailable", "1".to_owned()))
}
