//! Writes the measurements of the add-ons that are not among the scenario's workloads: the node autoscalers and CoreDNS.

use super::format::{format_memory, format_rate};
use super::inventory::Inventory;
use crate::read::telemetry::metrics::{Metrics, NamespacedName};
use crate::tables::table_builder::Table;
use sim_eks::plan::traffic::Demand;

/// Returns a `[[measured]]` table with the memory of each node autoscaler.
pub(super) fn autoscaler_tables(metrics: &Metrics, inventory: &Inventory) -> Vec<Table> {
    let measured = |key: &str| {
        let autoscaler = inventory.other_tables.get(key)?;
        let (kind, namespace) = (autoscaler.text("kind")?, autoscaler.text("namespace").unwrap_or("kube-system"));
        let is_own =
            |it: &NamespacedName| it.name.ends_with(kind) && it.namespace.as_ref().is_none_or(|it| it == namespace);
        let (_, usage) = metrics.workloads.iter().find(|(name, _)| is_own(name))?;
        let (line, mut table) = (inventory.editor.source_position, inventory.editor.new_table());
        table.set_text("name", line, kind).set_text("namespace", line, namespace);
        table.set_text("memory", line, format_memory(usage.pod_memory_bytes.as_ref()?.peak));
        Some(table)
    };
    ["autoscaler", "second_autoscaler"].into_iter().filter_map(measured).collect()
}

pub(super) fn add_dns_load(metrics: &Metrics, inventory: &mut Inventory) {
    let [Some(queries), forwarded] = metrics.dns_per_s else { return };
    let (line, mut table) = (inventory.editor.source_position, inventory.editor.new_table());
    for (key, rate) in [("queries", queries)].into_iter().chain(forwarded.map(|rate| ("forwarded", rate))) {
        table.set_text(key, line, format_rate(rate.clamp(0.0, Demand::RATE_MAX)));
    }
    let mut fitted = inventory.editor.new_table();
    fitted.set_subtable("measured_dns", table);
    inventory.add_as_defaults(fitted);
}
