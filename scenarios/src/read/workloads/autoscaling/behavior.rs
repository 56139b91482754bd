//! Reads the `behavior` of a HorizontalPodAutoscaler. The valid ranges are those of upstream's
//! pkg/apis/autoscaling/validation.

use crate::read::workloads::field_cursor::FieldCursor;
use crate::tables::table_builder::Table;
use sim_eks::quantity::show_duration;
use sim_kernel::SimDuration;

/// Converts an HPA's `behavior` to the scenario tables `hpa_scale_up` and `hpa_scale_down`. An empty `behavior` still
/// yields one table, because the HPA controller switches to a different algorithm whenever `behavior` is present.
pub(super) fn behavior_tables(behavior: Option<FieldCursor<'_>>) -> Vec<(&'static str, Table)> {
    let Some(behavior) = behavior else { return Vec::new() };
    let directions = [("hpa_scale_up", "scaleUp"), ("hpa_scale_down", "scaleDown")].into_iter();
    let mut keys: Vec<_> =
        directions.filter_map(|(key, field)| Some((key, read_scaling_rules(behavior.get(field)?)))).collect();
    if keys.is_empty() {
        keys.push(("hpa_scale_up", read_scaling_rules(behavior)));
    }
    keys
}

fn read_scaling_rules(rules: FieldCursor<'_>) -> Table {
    let (line, mut table) = (rules.line(), Table::new(rules.line()));
    if let Some(window) = read_duration(rules, "stabilizationWindowSeconds", 0, 3600) {
        table.set_text("stabilization_window", line, window);
    }
    table.set_text("select_policy", line, rules.one_of("selectPolicy", &["Max", "Min", "Disabled"]).unwrap_or("Max"));
    table.set_table_list("policies", line, rules.items("policies").filter_map(read_scaling_policy));
    if let Some(thousandths) = rules.quantity("tolerance") {
        table.set_text("tolerance", line, format!("{}%", thousandths as f64 / 10.0));
    }
    table
}

fn read_scaling_policy(policy: FieldCursor<'_>) -> Option<Table> {
    if ["type", "value", "periodSeconds"].iter().any(|field| policy.get(field).is_none()) {
        policy.reject("a policy with type, value and periodSeconds");
    }
    let (line, mut table) = (policy.line(), Table::new(policy.line()));
    table.set_text("type", line, policy.one_of("type", &["Pods", "Percent"])?);
    table.set_integer("value", line, read_integer_in_range(policy, "value", 1, i32::MAX as u64)?);
    table.set_text("period", line, read_duration(policy, "periodSeconds", 1, 1800)?);
    Some(table)
}

fn read_duration(part: FieldCursor<'_>, field: &str, min: u64, max: u64) -> Option<String> {
    read_integer_in_range(part, field, min, max).map(|seconds| show_duration(SimDuration::from_secs(seconds)))
}

/// Reads an integer, and marks it as invalid if it is outside `min..=max`.
pub(in crate::read::workloads) fn read_integer_in_range(
    part: FieldCursor<'_>,
    path: &str,
    min: u64,
    max: u64,
) -> Option<u64> {
    let count = part.count(path)?;
    if !(min..=max).contains(&count) {
        part.at(path)?.reject(&format!("an integer from {min} to {max}"));
        return None;
    }
    Some(count)
}
