//! Sets the instance prices of a cluster to the prices in its AWS Region.

use crate::known::catalogue;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::Cluster;

/// Sets the price of every offering to its price in the cluster's Region. Also adds a note about instance types that
/// the Region does not offer. The note is skipped if reading the eksctl file has already produced the same note.
pub(super) fn apply(cluster: &mut Cluster, is_running: bool, notes: &mut Vec<Diagnostic>) {
    let price_notes = catalogue::price(&mut cluster.node_groups, &cluster.region).diagnostics(&cluster.region);
    for (kind, text) in price_notes {
        // A dump may be newer than the price list.
        let kind = if is_running && kind.is_warning() { DiagnosticKind::RefusedOperation } else { kind };
        if notes.iter().all(|note| note.text != text) {
            notes.push(Diagnostic::new(kind, "", "region", text));
        }
    }
}
