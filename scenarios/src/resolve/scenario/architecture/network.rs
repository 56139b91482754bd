//! The architectures of NAT gateways and of the API endpoint.

use super::draft::{Draft, list};
use crate::tables::tree::{Item, Node};
use sim_eks::internal::{Diagnostic, DiagnosticKind};
use sim_eks::plan::ClientLocation;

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

pub(super) fn set_access(draft: &mut Draft<'_>, mode: &str) -> Option<String> {
    let access = draft.before.cluster.network.access.clone();
    if (access.public, access.private) == (mode != "private", mode != "public") {
        return None;
    }
    set(draft, "access", mode);
    let mut text = format!("the API endpoint becomes {}", mode.replace('-', " "));
    if let Some(clients) = clients_on_internet(draft).filter(|_| mode == "private") {
        text += &format!(", which locks out {clients}");
        // The scenario's own clients move to wherever the endpoint can be reached, so no run would show this.
        let doubt =
            format!("a private endpoint locks out {clients}. List yours under [[clients]], on a VPN or a bastion host");
        draft
            .cluster
            .notes
            .push(Diagnostic::new(DiagnosticKind::UnsimulatedHarm, "", "network.access", doubt).about("endpoint"));
    }
    Some(text)
}

/// Describes who uses the public endpoint from outside the VPC, if anyone may.
fn clients_on_internet(draft: &Draft<'_>) -> Option<String> {
    let (model, network) = (&*draft.before, &draft.before.cluster.network);
    let tables = draft.cluster.tables.list("clients").unwrap_or_default();
    let is_located = |name: &str| {
        tables.iter().any(|it| {
            it.text("name").or(it.text("class")) == Some(name) && it.get("place").or(it.get("address")).is_some()
        })
    };
    let stated =
        model.clients.iter().filter(|it| is_located(&it.name) && !model.objects.assumed_clients.contains(&it.name));
    let names: Vec<String> = if stated.count() > 0 {
        let own = model.clients.iter().filter(|it| !model.objects.assumed_clients.contains(&it.name));
        own.filter(|it| matches!(it.place, ClientLocation::Internet(_))).map(|it| it.name.clone()).collect()
    } else if network.access.admits_all() {
        return Some("laptops and hosted CI on the internet".to_owned());
    } else {
        crate::resolve::scenario::own_cluster::clients::public_ranges(network).iter().map(ToString::to_string).collect()
    };
    (!names.is_empty()).then(|| list(&names))
}

pub(super) fn set(draft: &mut Draft<'_>, key: &str, value: &str) {
    let item = Item { line: draft.line, node: Node::Text(value.to_owned()) };
    draft.table(&["network"]).set(key, item);
}
