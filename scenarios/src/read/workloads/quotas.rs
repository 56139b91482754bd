//! Imports ResourceQuotas.

use super::field_cursor::FieldCursor;
use crate::tables::diagnostics::{Diagnostics, Impact};
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use crate::text::quantity::{show_cpu, show_memory};
use sim_kernel::SortedMap;

/// The limits that a scenario's resource quota supports. Each is paired with the keys of a ResourceQuota's `spec.hard`
/// that set this limit. If a ResourceQuota has several keys for one limit, the smallest value applies.
const QUOTA_KEYS: [(&str, &[&str]); 6] = [
    ("pods", &["pods", "count/pods"]),
    ("cpu", &["requests.cpu", "cpu"]),
    ("memory", &["requests.memory", "memory"]),
    ("cpu_limit", &["limits.cpu"]),
    ("memory_limit", &["limits.memory"]),
    ("gpus", &["requests.nvidia.com/gpu"]),
];

const SCOPES: [&str; 7] = [
    "BestEffort",
    "NotBestEffort",
    "PriorityClass",
    "Terminating",
    "NotTerminating",
    "CrossNamespacePodAffinity",
    "VolumeAttributesClass",
];

/// The imported ResourceQuotas, by namespace and name.
#[derive(Debug, Default)]
pub(super) struct Quotas {
    quotas: SortedMap<(String, String), Quota>,
    /// The values of the PriorityClasses, by name.
    priority_class_values: SortedMap<String, i64>,
}

#[derive(Debug)]
struct Quota {
    table: Table,
    /// The PriorityClasses that the quota's scope includes or excludes. The map key is the scenario key: `priorities`
    /// for included classes, and `except_priorities` for excluded ones. A name of `None` stands for the pods without a
    /// PriorityClass.
    priority_classes: SortedMap<&'static str, (Line, Vec<Option<String>>)>,
}

impl Quotas {
    /// Records a PriorityClass, which a quota scope may refer to.
    pub fn record_priority_class(&mut self, name: &str, object: FieldCursor<'_>) {
        self.priority_class_values.insert(name.to_owned(), object.integer("value").unwrap_or(0));
    }

    /// Imports a ResourceQuota if it limits the number of pods, or their CPU, memory or GPUs.
    pub fn import_object(
        &mut self,
        namespace: String,
        name: String,
        object: FieldCursor<'_>,
        diagnostics: &mut Diagnostics,
    ) {
        let mut quota = Quota { table: Table::new(object.line()), priority_classes: SortedMap::new() };
        let limits_pods = object.at("spec.hard").is_some_and(|hard| read_hard_limits(hard, &mut quota.table));
        let listed = object.items("spec.scopes").map(|scope| (scope, scope.one_of("", &SCOPES), Some("Exists")));
        let selected = object.items("spec.scopeSelector.matchExpressions").map(|term| {
            let operator = term.one_of("operator", &["In", "NotIn", "Exists", "DoesNotExist"]);
            (term, term.one_of("scopeName", &SCOPES), operator)
        });
        for (part, scope, operator) in listed.chain(selected) {
            match scope {
                Some(scope @ ("BestEffort" | "NotBestEffort")) if !quota.table.has("scope") => {
                    quota.table.set_text("scope", part.line(), scope);
                }
                Some("PriorityClass") => quota.add_priority_scope(part, operator.unwrap_or("Exists")),
                // `NotTerminating` matches every simulated pod, because no simulated pod has `activeDeadlineSeconds`.
                Some("BestEffort" | "NotBestEffort" | "NotTerminating") | None => {}
                Some(other) => {
                    diagnostics.add_unmodelled_with_impact(
                        Impact::Warn,
                        format!("ResourceQuota with the scope {other}"),
                        part.line(),
                    );
                    return object.mark_all_read();
                }
            }
        }
        if limits_pods {
            self.quotas.insert((namespace, name), quota);
        }
    }

    /// Returns the `resource_quotas` tables.
    pub fn finish(self) -> Vec<Table> {
        let value = |class: Option<String>| match class {
            None => Some("0".to_owned()),
            Some(name) if matches!(name.as_str(), "system-cluster-critical" | "system-node-critical") => Some(name),
            Some(name) => self.priority_class_values.get(&name).map(i64::to_string),
        };
        let mut tables = Vec::new();
        for ((namespace, name), Quota { mut table, priority_classes: classes }) in self.quotas {
            let needs_priority = classes.contains_key("priorities");
            for (key, (line, names)) in classes {
                table.set_text_list(key, line, names.into_iter().filter_map(&value));
            }
            // Drop a quota whose scope includes only PriorityClasses that are not in the input, because it matches no
            // pod.
            if table.has("priorities") == needs_priority {
                let line = table.line();
                table.set_text("name", line, name).set_text("namespace", line, namespace);
                tables.push(table.normalize_for_list("resource_quotas").0);
            }
        }
        tables
    }
}

impl Quota {
    fn add_priority_scope(&mut self, term: FieldCursor<'_>, operator: &str) {
        let key = if matches!(operator, "In" | "DoesNotExist") { "priorities" } else { "except_priorities" };
        let (_, classes) = self.priority_classes.entry(key).or_insert((term.line(), Vec::new()));
        match operator {
            "In" | "NotIn" => {
                classes.extend(term.items("values").filter_map(|name| name.text("")).map(|name| Some(name.to_owned())))
            }
            _ => classes.push(None),
        }
    }
}

/// Writes the `spec.hard` limits on pod count, CPU, memory and GPUs to `table`. Returns true if at least one such limit
/// is set.
fn read_hard_limits(hard: FieldCursor<'_>, table: &mut Table) -> bool {
    for (key, names) in QUOTA_KEYS {
        let given = names.iter().filter_map(|name| hard.get(name));
        let Some((thousandths, line)) = given.filter_map(|part| Some((part.quantity("")?, part.line()))).min() else {
            continue;
        };
        // Cap the value at `max`, which is far beyond any real cluster but still valid in a scenario.
        let in_units = |unit: u128, max: u64| (thousandths / unit).min(max.into()) as u64;
        match key {
            "cpu" | "cpu_limit" => table.set_text(key, line, show_cpu(in_units(1, 1 << 32))),
            "memory" | "memory_limit" => table.set_text(key, line, show_memory(in_units(1000 << 20, 1 << 32))),
            _ => table.set_integer(key, line, in_units(1000, u32::MAX.into())),
        };
    }
    QUOTA_KEYS.iter().any(|(key, _)| table.has(key))
}
