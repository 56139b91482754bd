//! Reads `kubeSchedulerConfig`.

use super::findings::Findings;
use super::vpc::nested_field;
use crate::tables::format::scoring_strategy::{RESOURCE_WEIGHT_KEYS, WEIGHT_MAX};
use crate::tables::table_builder::Table;
use crate::text::yaml::{Node, truncate_for_message};
use sim_eks::objects::DiagnosticKind;

const SCORING_STRATEGY_PATH: &str = "kubeSchedulerConfig.nodeResourcesFit.scoringStrategy";

/// Reads the scheduler's scoring strategy. If the file lists `resources`, their weights replace all default weights,
/// and an unlisted resource gets weight 0.
pub(super) fn scoring_strategy(root: &Node, findings: &mut Findings<'_>) -> Table {
    let (line, mut strategy) = (root.line.into(), Table::new(root.line.into()));
    let fit = nested_field(root, "kubeSchedulerConfig", "nodeResourcesFit");
    let Some(config) = fit.and_then(|fit| fit.node.get("scoringStrategy")) else { return strategy };
    if config.node.get("type").and_then(|entry| entry.node.text()) == Some("MostAllocated") {
        strategy.set_text("type", line, "MostAllocated");
    }
    let mut listed = None;
    for (index, resource) in config.node.get("resources").into_iter().flat_map(|list| list.node.items()) {
        let (weights, field) = (
            listed.get_or_insert([0; RESOURCE_WEIGHT_KEYS.len()]),
            format!("{SCORING_STRATEGY_PATH}.resources[{index}]"),
        );
        let name = resource.get("name").and_then(|entry| entry.node.text()).unwrap_or_default();
        let weight = resource.get("weight").and_then(|entry| entry.node.integer()).unwrap_or(1);
        if !(1..=WEIGHT_MAX as i64).contains(&weight) {
            let problem = format!("expected 1 to {WEIGHT_MAX}, found {weight}");
            findings.add_error(resource.line, format!("{field}.weight"), problem);
        } else if let Some(position) = RESOURCE_WEIGHT_KEYS.iter().position(|(known, _)| *known == name) {
            weights[position] = weight as u64;
        } else {
            let text = format!(
                "{} is ignored, because only CPU, memory and nvidia.com/gpu are scored",
                truncate_for_message(name)
            );
            findings.add_note(DiagnosticKind::Approximation, resource.line, format!("{field}.name"), text);
        }
    }
    for ((_, key), weight) in RESOURCE_WEIGHT_KEYS.iter().zip(listed.into_iter().flatten()) {
        strategy.set_integer(key, line, weight);
    }
    strategy
}
