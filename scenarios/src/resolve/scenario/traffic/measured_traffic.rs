//! Drops traffic that was imported from telemetry when the scenario or the command line defines traffic to the same
//! workload.

use super::target_workload::deployment_receiving_traffic;
use crate::tables::set_overrides::{KeyOverride, has_entry_name};
use crate::tables::tree::{Item, Node};
use std::borrow::Cow;

/// The keys that set how much load a `[[traffic]]` entry sends.
const DEMAND_KEYS: [&str; 3] = ["rate", "users", "file"];

/// Returns the tables imported with `-f`, without the telemetry entries that the scenario overrides.
///
/// A measured traffic entry is removed if the scenario or `--set` defines traffic to the same workload. Measured API
/// clients are removed if the scenario simulates the creation of the cluster.
pub(crate) fn without_overridden_measurements<'g>(
    imported: &'g Item,
    scenario: &Item,
    overrides: &[KeyOverride],
) -> Cow<'g, Item> {
    // A scenario with a `target` key is a template for any workload. Its request rate is only an example, so the rate
    // does not replace measured traffic.
    let explicit = scenario.list("traffic").filter(|_| scenario.get("target").is_none()).unwrap_or_default().iter();
    let explicit = explicit.filter(|table| DEMAND_KEYS.iter().any(|key| table.get(key).is_some()));
    let explicit: Vec<&str> = explicit.filter_map(|table| table.text("to").or(table.text("name"))).collect();
    let is_replaced = |measured: &Item| {
        let set_targets = overrides.iter().filter_map(|set| match &set.segments[..] {
            // This `--set` changes the `rate` key of the measured traffic entry. Keep the entry, so its other keys
            // still apply.
            [_, name, key] if key == "rate" && has_entry_name(measured, name) => None,
            [list, name, key] if list == "traffic" && DEMAND_KEYS.contains(&key.as_str()) => Some(name.as_str()),
            _ => None,
        });
        let workload = measured.text("name").and_then(|name| deployment_receiving_traffic(imported, name));
        let is_same = |name: &str| {
            deployment_receiving_traffic(imported, name).zip(workload).is_some_and(|(a, b)| std::ptr::eq(a, b))
        };
        explicit.iter().copied().chain(set_targets).any(is_same)
    };
    let is_created = is_flag_set(scenario, "created");
    let is_dropped = |list: &str, table: &Item| {
        is_flag_set(table, "measured") && (list == "traffic" && is_replaced(table) || list == "clients" && is_created)
    };
    if !imported.entries().iter().any(|entry| entry.item.items().iter().any(|table| is_dropped(&entry.key, table))) {
        return Cow::Borrowed(imported);
    }
    let mut kept = imported.clone();
    if let Node::Table(entries) = &mut kept.node {
        entries.retain_mut(|entry| {
            let Node::List(tables) = &mut entry.item.node else { return true };
            let before = tables.len();
            tables.retain(|table| !is_dropped(&entry.key, table));
            before == 0 || !tables.is_empty()
        });
    }
    Cow::Owned(kept)
}

fn is_flag_set(table: &Item, flag: &str) -> bool {
    table.get(flag).is_some_and(|item| item.node == Node::Flag(true))
}
