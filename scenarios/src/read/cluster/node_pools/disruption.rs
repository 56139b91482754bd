//! Imports a NodePool's consolidation policy, expiry and disruption budgets.

use super::Object;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::text::problem::quoted;
use crate::text::typed_quantity::is_informal_duration;
use sim_eks::objects::DiagnosticKind;

/// The duration that stands for Karpenter's `Never`: ten years, which is longer than any run.
const NEVER_DURATION: &str = "87600h";

/// Reads `disruption`, `expireAfter` and `terminationGracePeriod` from a pool's `spec`.
pub(super) fn import_settings(spec: Object<'_>, subject: &str, table: &mut Table, diagnostics: &mut Diagnostics) {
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
    let v1beta1_expiry = || duration(spec, &["disruption", "expireAfter"]);
    for (key, text) in [
        ("consolidate_after", duration(spec, &["disruption", "consolidateAfter"])),
        ("expire_after", duration(spec, &["template", "spec", "expireAfter"]).or_else(v1beta1_expiry)),
        ("termination_grace_period", duration(spec, &["template", "spec", "terminationGracePeriod"])),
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
        None => {
            _ = table.set_table_list(
                "budgets",
                line,
                budgets.into_iter().map(|it| budget_table(it, subject, diagnostics)),
            )
        }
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

fn budget_table(budget: Object<'_>, subject: &str, diagnostics: &mut Diagnostics) -> Table {
    let line = budget.line();
    let mut table = Table::new(line);
    let mut reasons = budget.text_list(&["reasons"]);
    let others =
        Vec::from_iter(reasons.extract_if(.., |it| !["Empty", "Drifted", "Underutilized"].contains(&it.as_str())));
    for reason in &others {
        let text = format!("disruptions for the reason {} are not simulated, so its budget is ignored", quoted(reason));
        diagnostics.warn(DiagnosticKind::IgnoredInput, line, subject, text);
    }
    let limits_nothing = reasons.is_empty() && !others.is_empty();
    let nodes = budget.text(&["nodes"]).unwrap_or("10%");
    table.set_text("nodes", line, if limits_nothing { "100%" } else { nodes });
    table.set_text_list("reasons", line, reasons);
    if let Some(schedule) = budget.text(&["schedule"]) {
        let duration = budget.text(&["duration"]).map(|duration| format!(" for {duration}")).unwrap_or_default();
        table.set_text("schedule", line, format!("{schedule}{duration}"));
    }
    table
}

/// Returns a duration or `Never`, and rejects any other word.
fn duration<'n>(spec: Object<'n>, path: &[&str]) -> Option<&'n str> {
    let text = spec.text(path)?;
    if text != "Never" && text.starts_with(char::is_alphabetic) || is_informal_duration(text) {
        spec.get(path)?.node.reject("a duration such as 30s, or Never");
        return None;
    }
    Some(text)
}
