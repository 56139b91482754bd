//! Merges the `network` table of an eksctl file with that of a dump, the scenario and `--set`.

use sim_eks::objects::{Diagnostic, DiagnosticKind};

use super::Translation;
use crate::resolve::scenario::Overrides;
use crate::tables::fields::Errors;
use crate::tables::tree::{Item, Node};
use crate::tables::trust::{Merge, is_edited};

/// The keys that both a dump and an eksctl file have, each with its field under `vpc`.
const FIELDS_BY_KEY: [(&str, &str); 3] =
    [("access", "clusterEndpoints"), ("public_access_cidrs", "publicAccessCIDRs"), ("nat", "nat")];

/// Returns `over` with the file's values that outrank a dump: those of `--set`, of `--cluster` and of a change.
pub(super) fn with_edits(
    over: &Item,
    stated: &Item,
    deployed: Option<&Translation>,
    overrides: &Overrides<'_>,
) -> Item {
    let (mut edited, old) = (over.clone(), deployed.and_then(|it| it.tables.get("network")).unwrap_or(stated));
    for (key, field) in FIELDS_BY_KEY {
        let is_set =
            overrides.eksctl_keys.iter().any(|set| set.segments.get(1..3).is_some_and(|it| it == ["vpc", field]));
        // eksctl makes no gateways in an existing VPC.
        let applies = key != "nat" || stated.get("subnets").is_none();
        let rival = over.get(key).or(over.get(if key == "nat" { "nat_gateways" } else { key }));
        let is_imported = rival.is_some_and(|it| it.line.file > 0 && it.line.number > 0);
        if let Some(value) = stated.get(key)
            && applies
            && is_imported
            && (is_set || overrides.is_what_if || is_edited([old, stated], key))
        {
            edited.set(key, value.clone());
        }
    }
    edited
}

/// Names the differences in the endpoint access and the NAT gateways.
pub(super) fn report_differences(stated: &Item, network: &Item, merge: &mut Merge) {
    // The scenario is file 0, and `--set` has line 0.
    let is_observed = |key| network.get(key).is_some_and(|it| it.line.file > 0 && it.line.number > 0);
    if is_observed("access") {
        merge.report(stated, "network", "access", network);
    }
    if is_observed("nat_gateways") && network.get("nat").is_none() && stated.get("subnets").is_none() {
        let mode =
            if network.list("nat_gateways").is_some_and(|it| it.len() > 1) { "HighlyAvailable" } else { "Single" };
        let mut running = network.clone();
        running.set_node("nat", Node::Text(mode.to_owned()));
        merge.report(stated, "network", "nat", &running);
    }
}

/// Lays the `network` of the dump, the scenario and `--set` over that of the eksctl file.
pub(super) fn merge(mut stated: Item, over: &Item) -> Item {
    let entries = |key| over.list(key).unwrap_or_default().iter();
    if over.get("nat_gateways").is_some() || entries("subnets").any(|it| it.get("nat_gateway").is_some()) {
        stated.remove("nat");
    }
    if over.get("subnets").is_some() {
        stated.remove("cidr");
    }
    if entries("security_groups").any(|it| it.text("replaces") == Some("ControlPlaneSecurityGroup")) {
        stated.remove("extra_cidrs");
    }
    let mut merged = stated.overridden_by(over);
    for key in ["extra_cidrs", "unknown", "connected"] {
        if let (Some(own), Some(added)) = (stated.list(key), over.list(key)) {
            let is_new =
                |it: &&Item| it.get("name").is_none() || own.iter().all(|own| own.text("name") != it.text("name"));
            merged.set_node(key, Node::List(own.iter().chain(added.iter().filter(is_new)).cloned().collect()));
        }
    }
    merged
}

/// Removes the CIDR block and IP family that the scenario sets, because those of the eksctl file apply.
pub(super) fn remove_scenario_layout(
    network: &mut Item,
    has_subnets: bool,
    notes: &mut Vec<Diagnostic>,
    errors: &Errors,
) {
    for key in ["cidr", "family"] {
        if let Some(entry) = network.entry(key).filter(|it| it.line.file == 0 && !(key == "cidr" && has_subnets)) {
            let (place, text) =
                (errors.format_position(entry.line), "ignored because the cluster file takes precedence");
            notes.push(Diagnostic::new(DiagnosticKind::IgnoredInput, place, format!("network.{key}"), text));
            network.remove(key);
        }
    }
}
