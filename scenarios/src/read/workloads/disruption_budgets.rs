//! Imports PodDisruptionBudgets.

use super::buffered_diagnostics::display_name;
use super::field_cursor::FieldCursor;
use super::operators::operator_name;
use super::registry::{WorkloadKey, WorkloadKind, WorkloadRegistry};
use super::selectors::{Selector, is_database_role_label};
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::SortedMap;

/// The imported PodDisruptionBudgets, by namespace and name.
#[derive(Debug, Default)]
pub(super) struct DisruptionBudgets(SortedMap<(String, String), Budget>);

/// A PodDisruptionBudget.
#[derive(Debug)]
pub(super) struct Budget {
    selector: Option<Selector>,
    /// The scenario key, `min_available` or `max_unavailable`, and its value.
    disruption_limit: Option<(&'static str, String)>,
    always_allows_unhealthy_eviction: bool,
    /// The operator that creates and owns the budget.
    operator: Option<String>,
    /// The value of the scenario key `protects_primary_until`.
    protects_primary_until: Option<&'static str>,
    /// Whether the budget is derived from a custom resource, and is not itself in the input.
    is_derived: bool,
    line: Line,
}

impl DisruptionBudgets {
    /// Imports a PodDisruptionBudget.
    pub fn import_object(&mut self, namespace: String, name: String, object: FieldCursor<'_>) {
        let [min, max] = [("spec.minAvailable", "min_available"), ("spec.maxUnavailable", "max_unavailable")]
            .map(|(path, key)| Some((key, object.int_or_percent(path)?.to_string())));
        if let (Some(_), Some(second)) = (&min, object.at("spec.maxUnavailable")) {
            second.node.reject_with_message("cannot be set together with minAvailable".to_owned());
        }
        // In policy/v1beta1, an empty selector matches no pods.
        let is_v1beta1 = object.text("apiVersion") == Some("policy/v1beta1");
        let selector = object.at("spec.selector").filter(|selector| !(is_v1beta1 && selector.is_empty()));
        let policy = object.one_of("spec.unhealthyPodEvictionPolicy", &["IfHealthyBudget", "AlwaysAllow"]);
        let budget = Budget {
            selector: selector.map(Selector::read),
            disruption_limit: min.or(max),
            always_allows_unhealthy_eviction: policy == Some("AlwaysAllow"),
            operator: read_operator(object),
            protects_primary_until: None,
            is_derived: false,
            line: object.at("spec").unwrap_or(object).line(),
        };
        self.0.insert((namespace, name), budget);
    }

    /// Adds a budget that an operator would create, unless the input has a budget of that name.
    pub fn add_derived(&mut self, namespace: &str, name: String, budget: Budget) {
        self.0.entry((namespace.to_owned(), name)).or_insert(budget);
    }

    /// Merges the budgets of a database's primary and of its replicas, because all simulated pods of a workload have the
    /// same labels.
    fn merge_role_budgets(&mut self, registry: &WorkloadRegistry) {
        for ((namespace, name), mut budget) in std::mem::take(&mut self.0) {
            if let Some(selector) = &mut budget.selector {
                let keys: Vec<String> = selector.0.iter().map(|requirement| requirement.key.clone()).collect();
                let role = selector.0.iter().position(|each| is_database_role_label(&each.key, keys.iter()));
                if let Some(role) = role.map(|position| selector.0.remove(position)) {
                    if role.values == ["replica"] {
                        continue;
                    }
                    let selected = registry.matching_workloads(&namespace, selector);
                    let pods: u64 = selected.iter().map(|key| registry.workloads[key].replicas.unwrap_or(1)).sum();
                    if budget.disruption_limit == Some(("min_available", "1".to_owned())) {
                        budget = budget.protecting_primary(pods > 1);
                    }
                }
            }
            self.0.insert((namespace, name), budget);
        }
    }

    /// Removes each budget that was derived from a custom resource but is not needed: either it selects no pods, or the
    /// input already has an operator-owned budget for its pods.
    fn remove_needless_derived_budgets(&mut self, registry: &WorkloadRegistry) {
        let owned = self.0.iter().filter(|(_, budget)| budget.operator.is_some() && !budget.is_derived);
        let covered: Vec<WorkloadKey> = owned.flat_map(|(key, budget)| budget.select(&key.0, registry)).collect();
        self.0.retain(|key, budget| {
            !budget.is_derived || budget.select(&key.0, registry).iter().any(|workload| !covered.contains(workload))
        });
    }

    /// Converts the PodDisruptionBudgets. A simple budget becomes the key `pdb_min_available` or `pdb_max_unavailable`
    /// of its workload. A budget is simple if it selects one Deployment or StatefulSet, is that workload's only budget,
    /// does not set `AlwaysAllow`, and belongs to no operator.
    ///
    /// Returns the other budgets as entries of the scenario list `disruption_budgets`.
    pub fn finish(mut self, registry: &mut WorkloadRegistry, diagnostics: &mut Diagnostics) -> Vec<Table> {
        self.merge_role_budgets(registry);
        self.remove_needless_derived_budgets(registry);
        let select = |((namespace, _), budget): (&(String, String), &Budget)| budget.select(namespace, registry);
        let selections: Vec<Vec<WorkloadKey>> = self.0.iter().map(select).collect();
        let mut budget_counts: SortedMap<&WorkloadKey, u32> = SortedMap::new();
        for key in selections.iter().flatten() {
            *budget_counts.entry(key).or_default() += 1;
        }
        let mut tables = Vec::new();
        for (((namespace, name), budget), selected) in self.0.into_iter().zip(&selections) {
            let is_sole_budget_of =
                |key: &WorkloadKey| key.kind.scenario_list_key() == "deployments" && budget_counts[key] == 1;
            match (&selected[..], &budget.disruption_limit) {
                ([], _) => {
                    let subject = display_name("PodDisruptionBudget", &namespace, &name);
                    let text = "selects no pod in the input, so it has no effect".to_owned();
                    diagnostics.warn(DiagnosticKind::SuspectReference, budget.line, subject, text);
                }
                ([only], Some((key, amount)))
                    if is_sole_budget_of(only)
                        && !budget.always_allows_unhealthy_eviction
                        && budget.operator.is_none()
                        && budget.protects_primary_until.is_none() =>
                {
                    let workload = registry.workloads.get_mut(only).expect("a selected workload exists");
                    workload.pod.scenario_table.set_text(&format!("pdb_{key}"), budget.line, amount.as_str());
                }
                _ => tables.push(budget.into_table(namespace, name)),
            }
        }
        let coredns = WorkloadKey {
            namespace: "kube-system".to_owned(),
            kind: WorkloadKind::Deployment,
            name: "coredns".to_owned(),
        };
        // The EKS CoreDNS add-on comes with a PodDisruptionBudget. Add that budget if the input has the CoreDNS
        // Deployment but no budget for it.
        if let Some(workload) = registry.workloads.get_mut(&coredns).filter(|_| !budget_counts.contains_key(&coredns)) {
            let line = workload.pod.scenario_table.line();
            workload.pod.scenario_table.set_text("pdb_max_unavailable", line, "1");
        }
        tables
    }
}

/// Returns the operator whose custom resource owns an object.
fn read_operator(object: FieldCursor<'_>) -> Option<String> {
    object.items("metadata.ownerReferences").find_map(|owner| {
        let version = owner.text("apiVersion").filter(|version| version.contains('.'))?;
        Some(operator_name(version, owner.text("kind")?))
    })
}

impl Budget {
    /// Creates the budget that an operator makes for a custom resource. `limit` is a scenario key and its value.
    pub fn of_operator(operator: String, selector: Selector, limit: (&'static str, String), line: Line) -> Budget {
        Budget {
            selector: Some(selector),
            disruption_limit: Some(limit),
            always_allows_unhealthy_eviction: false,
            operator: Some(operator),
            protects_primary_until: None,
            is_derived: true,
            line,
        }
    }

    /// Makes this the budget of a database's primary. The operator moves the primary off a node that is being drained,
    /// if there is a replica, so one pod can then be evicted at a time.
    ///
    /// CloudNativePG also reacts to the taints of node autoscalers (`DRAIN_TAINTS` in its operator configuration).
    /// Zalando's operator reacts only to a cordon (`nodeIsReady` in pkg/controller/node.go).
    pub fn protecting_primary(mut self, has_replica: bool) -> Budget {
        let is_cnpg = self.selector.iter().flat_map(|it| &it.0).any(|label| label.key == "cnpg.io/cluster");
        self.protects_primary_until = Some(if is_cnpg { "cordon-or-taint" } else { "cordon" });
        self.disruption_limit = Some((if has_replica { "max_unavailable" } else { "min_available" }, "1".to_owned()));
        self
    }

    fn select(&self, namespace: &str, registry: &WorkloadRegistry) -> Vec<WorkloadKey> {
        self.selector.as_ref().map_or_else(Vec::new, |selector| registry.matching_workloads(namespace, selector))
    }

    fn into_table(self, namespace: String, name: String) -> Table {
        let line = self.line;
        let mut table = Table::new(line);
        table.set_text("name", line, name).set_text("namespace", line, namespace);
        if let Some(selector) = &self.selector {
            selector.write(&mut table, line);
        }
        if let Some((key, amount)) = self.disruption_limit {
            table.set_text(key, line, amount);
        }
        if self.always_allows_unhealthy_eviction {
            table.set_text("unhealthy_pod_eviction_policy", line, "AlwaysAllow");
        }
        if let Some(signal) = self.protects_primary_until {
            table.set_text("protects_primary_until", line, signal);
        }
        if let Some(operator) = self.operator {
            table.set_text("operator", line, operator);
        }
        table.normalize_for_list("disruption_budgets").0
    }
}
