//! The PodDisruptionBudgets that operators create for their custom resources.
//!
//! # Budgets by operator
//!
//! A custom resource brings its operator's PodDisruptionBudget, unless the input already has it. The key `operator`
//! marks such a budget.
//!
//! - CloudNativePG, Zalando: one instance at a time, and none if there is only one. The primary stays until its node is
//!   cordoned or, with CloudNativePG, tainted. So neither node autoscaler selects that node, unless its NodePool has a
//!   `terminationGracePeriod`. `enablePDB: false` removes CloudNativePG's budget.
//! - Strimzi: one pod of all node pools at a time, or `template.podDisruptionBudget.maxUnavailable`.
//! - ECK: one node at a time, or the limit in `podDisruptionBudget`. None if a cluster of several nodes has only one
//!   master, data or ingest node.
//! - Crunchy, CockroachDB, Percona XtraDB Cluster, ZooKeeper: one pod at a time.

use super::super::disruption_budgets::Budget;
use super::super::field_cursor::FieldCursor;
use super::super::selectors::Selector;
use super::data_stores::layout_of;
use super::{StatefulSetBuilder, has_node_role, labels_from_pairs};

/// Returns the name of the operator that manages a kind of custom resource.
pub(in crate::read::workloads) fn operator_name(api_version: &str, kind: &str) -> String {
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
            // One budget protects the primary, and another allows one replica to be evicted at a time. Source:
            // cloudnative-pg, pkg/specs/poddisruptionbudget.go.
            ("postgresql.cnpg.io", "Cluster") if self.spec.flag("enablePDB") != Some(false) => {
                let budget = budget(&[("cnpg.io/cluster", name)], read_limit(None));
                vec![(format!("{name}-primary"), budget.protecting_primary(self.spec.count("instances") > Some(1)))]
            }
            // Source: zalando/postgres-operator, `generatePrimaryPodDisruptionBudget` in pkg/cluster/k8sres.go.
            ("acid.zalan.do", "postgresql") => {
                let budget = budget(&[("application", "spilo"), ("cluster-name", name)], read_limit(None));
                let has_replica = self.spec.count("numberOfInstances") > Some(1);
                vec![(format!("postgres-{name}-pdb"), budget.protecting_primary(has_replica))]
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
                let limit = match declared.and_then(|declared| declared.get("spec")) {
                    None if self.has_sole_elasticsearch_node_in_a_role() => ("max_unavailable", "0".to_owned()),
                    declared => read_limit(declared),
                };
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

    /// Returns whether a cluster of several nodes has only one master, data or ingest node. ECK's default budget then
    /// allows no eviction. Source: `allowedDisruptions` in elastic/cloud-on-k8s, pkg/controller/elasticsearch/pdb.
    fn has_sole_elasticsearch_node_in_a_role(&self) -> bool {
        let count = |role: Option<&str>| -> u64 {
            let sets = self.spec.items("nodeSets").filter(|set| role.is_none_or(|role| has_node_role(*set, role)));
            sets.map(|set| set.count("count").unwrap_or(1)).fold(0, u64::saturating_add)
        };
        count(None) > 1 && ["master", "data", "ingest"].into_iter().any(|role| count(Some(role)) == 1)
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
