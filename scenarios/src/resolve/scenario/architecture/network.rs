//! The architectures of NAT gateways and of the API endpoint.

use super::draft::{Draft, list};
use crate::resolve::scenario::own_cluster::clients::public_ranges;
use crate::tables::set_overrides::has_entry_name;
use crate::tables::tree::{Item, Node};
use sim_eks::Run;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use std::sync::Arc;

/// The scenario keys that a valid model of the clients' paths to the endpoint needs.
const KEYS_OF_PATHS: [&str; 10] = [
    "duration",
    "warm_up",
    "parameters",
    "cluster",
    "observed_cluster",
    "network",
    "clients",
    "node_pools",
    "autoscaler",
    "second_autoscaler",
];

pub(super) fn share_nat_gateway(draft: &mut Draft<'_>) -> Result<Option<String>, String> {
    match draft.before.cluster.network.nat_gateways.len() {
        0 => Err("the cluster has no NAT gateway".to_owned()),
        1 => Ok(None),
        count => {
            set(draft, "nat", "Single");
            Ok(Some(format!("one NAT gateway replaces {count}")))
        }
    }
}

pub(super) fn set_access(draft: &mut Draft<'_>, mode: &str) -> Result<Option<String>, String> {
    let before = Arc::clone(&draft.before);
    let network = &before.cluster.network;
    if (network.access.public, network.access.private) == (mode != "private", mode != "public") {
        return Ok(None);
    }
    set(draft, "access", mode);
    let mut text = format!("the API endpoint becomes {}", mode.replace('-', " "));
    let stated = stated_clients(draft);
    let mut losers = if stated.is_empty() { Vec::new() } else { clients_without_access(draft)? };
    losers.retain(|name| stated.contains(name));
    if mode == "private" {
        losers.extend(public_ranges(network).iter().map(ToString::to_string));
        losers.extend(
            (stated.is_empty() && network.access.admits_all())
                .then(|| "laptops and hosted CI on the internet".to_owned()),
        );
    }
    if !losers.is_empty() {
        text += &format!(", which locks out {}", list(&losers));
        // No run shows this, because a client that never had access loses none.
        let doubt =
            format!("{mode} access locks out {}. State in [[clients]] how they reach the endpoint", list(&losers));
        draft
            .cluster
            .notes
            .push(Diagnostic::new(DiagnosticKind::UnsimulatedHarm, "", "network.access", doubt).about("endpoint"));
    }
    Ok(Some(text))
}

/// Returns the names of the clients, if the input says where any of them is.
fn stated_clients(draft: &Draft<'_>) -> Vec<String> {
    let names = draft.before.clients.iter().map(|client| client.name.clone());
    let names = Vec::from_iter(names.filter(|name| !draft.before.objects.assumed_clients.contains(name)));
    let mut tables = draft.cluster.tables.list("clients").unwrap_or_default().iter();
    let has_place = tables
        .any(|it| it.get("place").or(it.get("address")).is_some() && names.iter().any(|name| has_entry_name(it, name)));
    if has_place { names } else { Vec::new() }
}

/// Only the engine traces a client's path. It does so for the first instant of a run, which needs no workloads or traffic
/// unless the clients refer to them.
fn clients_without_access(draft: &Draft<'_>) -> Result<Vec<String>, String> {
    let model = draft.model_of_keys(&KEYS_OF_PATHS).or_else(|_| draft.model())?;
    Ok(Run::of_model(&Arc::new(model), 1, 0).finish_detailed().details.clients_without_access)
}

pub(super) fn set(draft: &mut Draft<'_>, key: &str, value: &str) {
    let item = Item { line: draft.line, node: Node::Text(value.to_owned()) };
    draft.table(&["network"]).set(key, item);
}
