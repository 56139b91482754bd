//! Imports PriorityClasses, and resolves the priority of each pod template.

use super::field_cursor::FieldCursor;
use super::pod::{Pod, format_priority};
use sim_kernel::SortedMap;

#[derive(Debug)]
struct ImportedPriorityClass {
    value: String,
    never_preempts: bool,
}

/// The imported PriorityClasses.
#[derive(Debug, Default)]
pub(super) struct PriorityClasses {
    classes: SortedMap<String, ImportedPriorityClass>,
    /// The name of the `globalDefault` class.
    global_default: Option<String>,
}

impl PriorityClasses {
    /// Imports a PriorityClass.
    pub fn import_object(&mut self, name: String, object: FieldCursor<'_>) {
        let value = object.text("value").unwrap_or("0").to_owned();
        let never_preempts = object.one_of("preemptionPolicy", &["PreemptLowerPriority", "Never"]) == Some("Never");
        self.classes.insert(name.clone(), ImportedPriorityClass { value, never_preempts });
        // If several PriorityClasses set `globalDefault`, the one with the lowest value applies. Follows
        // `getDefaultPriorityClass` in the Priority admission plugin.
        let rank = |name: &String| (self.classes[name].value.parse::<i64>().unwrap_or(0), name.clone());
        if object.is_true("globalDefault")
            && self.global_default.as_ref().is_none_or(|default| rank(&name) < rank(default))
        {
            self.global_default = Some(name);
        }
    }

    /// Resolves a pod's priority from its PriorityClass or the global default.
    pub fn resolve_pod_priority(&self, pod: &mut Pod) {
        if pod.scenario_table.has("priority") {
            return;
        }
        let named = pod.priority_class.take();
        let (name, line) = match (&named, &self.global_default) {
            (Some((name, line)), _) => (name, *line),
            (None, Some(default)) => (default, pod.scenario_table.line()),
            (None, None) => return,
        };
        match self.classes.get(name) {
            Some(class) => {
                pod.scenario_table.set_text("priority", line, format_priority(&class.value));
                if class.never_preempts && !pod.scenario_table.has("preemption_policy") {
                    pod.scenario_table.set_text("preemption_policy", line, "Never");
                }
            }
            None if name.starts_with("system-") => _ = pod.scenario_table.set_text("priority", line, name.as_str()),
            None => pod.diagnostics.note_assumption(
                line,
                format!("the PriorityClass {name} is not in the input, so priority 0 is assumed"),
            ),
        }
    }
}
