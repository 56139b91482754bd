//! Sets the instance prices of a cluster to the prices in its AWS Region.

use crate::known::catalogue;
use sim_eks::plan::{Cluster, Note};

/// Sets the price of every offering to its price in the cluster's Region. Also adds a note about instance types that
/// the Region does not offer. The note is skipped if reading the eksctl file has already produced the same note.
pub(super) fn apply(cluster: &mut Cluster, notes: &mut Vec<Note>) {
    let price_notes = catalogue::price(&mut cluster.node_groups, &cluster.region).notes(&cluster.region);
    for (kind, text) in price_notes {
        if notes.iter().all(|note| note.text != text) {
            notes.push(Note { kind, place: String::new(), field: "region".to_owned(), text });
        }
    }
}
