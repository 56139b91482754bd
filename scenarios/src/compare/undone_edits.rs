//! Finds the edits that an autoscaler undoes, because it owns the value.

use super::edits::{self, Edit};
use crate::tables::imported::Imported;
use crate::tables::tree::{Item, Node};

/// Describes each edit of a size that an autoscaler owns. Added replicas are removed from `after`, because the autoscaler
/// removes them too, and that scale-down would look like harm. Removed replicas stay, since they are missed until it acts.
pub(super) fn find_and_revert(before: &Imported, after: &mut Imported) -> Vec<String> {
    let all = edits::diff_trees(&before.tables, &after.tables);
    let mut undone = Vec::new();
    for edit in &all {
        let (Some(old), Some(new)) = (count_in(&edit.before), count_in(&edit.after)) else { continue };
        let owner = edits::get_at_path(&after.tables, &edit.path[..edit.path.len() - 1]);
        let has_other_edit = |is_setting: fn(&str) -> bool| {
            let (last, parent) = edit.path.split_last().expect("an edit has a path");
            let is_sibling =
                |other: &&Edit| other.path.starts_with(parent) && other.path.get(parent.len()) != Some(last);
            all.iter()
                .filter(is_sibling)
                .any(|other| other.path.get(parent.len()).is_some_and(|key| is_setting(key.text())))
        };
        match edit.path_segments()[..] {
            // An autoscaler leaves a workload without replicas alone.
            ["deployments", name, "replicas"]
                if old.min(new) > 0
                    && owner.is_some_and(|workload| workload.get("hpa_max").is_some())
                    && !has_other_edit(|key| key.starts_with("hpa_") || key == "observed_pods") =>
            {
                undone.push(format!(
                    "{name}: its HorizontalPodAutoscaler undoes the change of replicas from {old} to {new}. Change \
                     minReplicas or maxReplicas instead"
                ));
                if new > old {
                    let count = Item { node: edit.before[0].node.clone(), ..edit.after[0].clone() };
                    edits::set_at_path(&mut after.tables, &edit.path, &[count]);
                }
            }
            ["cluster", "node_groups", name, "desired"]
                if new > old && has_cluster_autoscaler(after) && !has_other_edit(|key| key == "min") =>
            {
                undone.push(format!(
                    "node group {name}: the Cluster Autoscaler removes the added nodes again unless pods need them. Raise \
                     the minimum size too"
                ));
            }
            _ => {}
        }
    }
    undone
}

fn count_in(values: &[Item]) -> Option<u64> {
    let [Item { node: Node::Integer(count), .. }] = values else { return None };
    count.parse().ok()
}

fn has_cluster_autoscaler(side: &Imported) -> bool {
    let tables = ["autoscaler", "second_autoscaler"].into_iter().filter_map(|key| side.tables.get(key));
    tables.filter_map(|table| table.text("kind")).any(|kind| kind == "cluster-autoscaler")
}
