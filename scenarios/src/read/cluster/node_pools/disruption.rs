//! Imports a NodePool's consolidation policy, expiry and disruption budgets.

use super::Object;
use crate::tables::table_builder::Table;

/// The duration that stands for Karpenter's `Never`: ten years, which is longer than any run.
const NEVER_DURATION: &str = "87600h";

/// Reads `disruption`, `expireAfter` and `terminationGracePeriod` from a pool's `spec`.
pub(super) fn import_settings(spec: Object<'_>, table: &mut Table) {
    let line = spec.line();
    let policies = ["WhenEmpty", "WhenEmptyOrUnderutilized", "WhenUnderutilized", "Balanced"];
    if let Some(policy) = spec.enum_value(&["disruption", "consolidationPolicy"], &policies) {
        let policy = match policy {
            "WhenEmpty" => "when-empty",
            "Balanced" => "balanced",
            _ => "when-empty-or-underutilized",
        };
        table.set_text("consolidation", line, policy);
    }
    let v1beta1_expiry = || spec.text(&["disruption", "expireAfter"]);
    for (key, text) in [
        ("consolidate_after", spec.text(&["disruption", "consolidateAfter"])),
        ("expire_after", spec.text(&["template", "spec", "expireAfter"]).or_else(v1beta1_expiry)),
        ("termination_grace_period", spec.text(&["template", "spec", "terminationGracePeriod"])),
    ] {
        if let Some(text) = text {
            table.set_text(key, line, if text == "Never" { NEVER_DURATION } else { text });
        }
    }
    let budgets: Vec<Object<'_>> = spec.items(&["disruption", "budgets"]).collect();
    match budgets.iter().map(|budget| budget_as_percentage(*budget)).collect::<Option<Vec<u64>>>() {
        Some(percentages) => {
            if let Some(lowest) = percentages.into_iter().min() {
                table.set_integer("disruption_percent", line, lowest.min(100));
            }
        }
        None => _ = table.set_table_list("budgets", line, budgets.into_iter().map(budget_table)),
    }
}

/// Returns the percentage of nodes that a disruption budget allows. Returns `None` if the scenario key
/// `disruption_percent` cannot express the budget, for example because the budget has a schedule.
fn budget_as_percentage(budget: Object<'_>) -> Option<u64> {
    if budget.get(&["schedule"]).is_some() || budget.items(&["reasons"]).next().is_some() {
        return None;
    }
    match budget.text(&["nodes"]).unwrap_or("10%") {
        "0" => Some(0),
        nodes => nodes.strip_suffix('%')?.parse().ok(),
    }
}

fn budget_table(budget: Object<'_>) -> Table {
    let line = budget.line();
    let mut table = Table::new(line);
    table.set_text("nodes", line, budget.text(&["nodes"]).unwrap_or("10%"));
    table.set_text_list("reasons", line, budget.text_list(&["reasons"]));
    if let Some(schedule) = budget.text(&["schedule"]) {
        let duration = budget.text(&["duration"]).map(|duration| format!(" for {duration}")).unwrap_or_default();
        table.set_text("schedule", line, format!("{schedule}{duration}"));
    }
    table
}
