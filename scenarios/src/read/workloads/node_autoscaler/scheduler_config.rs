//! Imports Karpenter's `SCHEDULER_CONFIG`, a YAML document with default topology spread constraints.
//!
//! Source: `kubernetes-sigs/karpenter pkg/operator/options/options.go`, `SchedulerConfiguration`.

use super::super::field_cursor::FieldCursor;
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use crate::text::yaml::parse_fragment;
use std::path::Path;

/// Parses `SCHEDULER_CONFIG` into entries of the scenario list `default_topology_spread`. Returns `None` if the text is
/// invalid or has no `podTopologySpread`.
pub(super) fn parse_default_spread_constraints(text: &str, line: Line) -> Option<Vec<Table>> {
    let documents = parse_fragment(Path::new(""), text, 0).ok()?;
    let spread = FieldCursor::new(line.file, documents.roots.first()?).get("podTopologySpread")?;
    spread.items("defaultConstraints").map(|constraint| constraint_table(constraint, line)).collect()
}

fn constraint_table(constraint: FieldCursor<'_>, line: Line) -> Option<Table> {
    let mut table = Table::new(line);
    table.set_text("topology_key", line, constraint.text("topologyKey")?);
    table.set_integer("max_skew", line, constraint.count("maxSkew")?);
    table.set_text("when_unsatisfiable", line, constraint.text("whenUnsatisfiable")?);
    if let Some(min_domains) = constraint.count("minDomains") {
        table.set_integer("min_domains", line, min_domains);
    }
    for (key, field) in [("node_affinity_policy", "nodeAffinityPolicy"), ("node_taints_policy", "nodeTaintsPolicy")] {
        if let Some(policy) = constraint.text(field) {
            table.set_text(key, line, policy);
        }
    }
    Some(table)
}
