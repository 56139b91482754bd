//! The configuration values of the CoreDNS add-on.

use super::Object;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::text::yaml::parse_fragment;
use std::path::Path;

const SUPPORTED_KEYS: [&str; 4] = ["replicaCount", "autoScaling", "tolerations", "nodeSelector"];

/// Returns the `cluster.coredns` table, if the add-on has configuration values.
pub(super) fn settings_table(addon: Object<'_>, diagnostics: &mut Diagnostics) -> Option<Table> {
    let line = addon.line();
    let text = addon.text(&["configurationValues"]).filter(|values| !values.trim().is_empty())?;
    let root = parse_fragment(Path::new(""), text, 0).ok().and_then(|read| read.roots.into_iter().next());
    if root
        .as_ref()
        .is_none_or(|root| root.peek_entries().iter().any(|entry| !SUPPORTED_KEYS.contains(&entry.key.as_str())))
    {
        diagnostics.add_unmodelled("configurationValues of the add-on coredns", line);
    }
    let values = Object { node: root.as_ref()?, ..addon };
    let mut table = Table::new(line);
    if let Some(replicas) = values.unsigned_integer(&["replicaCount"]) {
        table.set_integer("replicas", line, replicas);
    }
    if let Some([min, max]) = crate::known::add_ons::read_coredns_autoscaling(values.node) {
        table.set_integer("min_replicas", line, min.into()).set_integer("max_replicas", line, max.into());
    }
    table.set_text_list("tolerations", line, values.items(&["tolerations"]).map(format_toleration));
    table.set_text_map(
        "node_selector",
        line,
        values.text_map(&["nodeSelector"]).map(|(key, value)| (key.to_owned(), value)),
    );
    Some(table)
}

/// Formats a toleration as `key=value:effect`.
fn format_toleration(item: Object<'_>) -> String {
    let text = |key: &str| item.text(&[key]).filter(|text| !text.is_empty());
    let Some(key) = text("key") else { return "*".to_owned() };
    let value = text("value").filter(|_| text("operator") != Some("Exists")).map(|value| format!("={value}"));
    let effect = text("effect").map(|effect| format!(":{effect}"));
    format!("{key}{}{}", value.unwrap_or_default(), effect.unwrap_or_default())
}
