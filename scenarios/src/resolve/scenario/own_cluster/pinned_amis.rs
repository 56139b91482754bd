//! Applies a scenario's new AMI to the NodePools that pin their AMI. They would otherwise replace no node, and the
//! scenario would test nothing.

use super::examples::AdaptedScenario;
use crate::tables::tree::{Item, Node};
use sim_eks::Model;
use sim_eks::list_format::{ListStyle, short_list};

/// The maximum number of NodePools that the message about pinned AMIs lists.
const LISTED_MAX: usize = 3;

/// If any NodePool pins its AMI, replaces the cluster-wide `node_pool.new_ami` change with one change per NodePool.
pub(super) fn select_new_amis(adapted: &mut AdaptedScenario, model: &Model) {
    let groups = model.cluster.node_groups.iter();
    let pools: Vec<&str> = groups.filter(|group| group.pool.is_some()).map(|group| group.name.as_str()).collect();
    let settings = &model.objects.node_autoscaling.pools;
    let pinned: Vec<&str> =
        pools.iter().copied().filter(|name| settings.get(*name).is_some_and(|pool| pool.has_custom_ami)).collect();
    let Some(Node::List(changes)) = adapted.scenario.get_mut("changes").map(|item| &mut item.node) else { return };
    let is_release =
        |change: &Item| change.text("kind") == Some("node_pool.new_ami") && change.get("node_pool").is_none();
    let Some(index) = changes.iter().position(is_release).filter(|_| !pinned.is_empty()) else { return };
    let release = changes[index].clone();
    let change_for = |name: &str| {
        let mut change = release.clone();
        change.set_node("node_pool", Node::Text(name.to_owned()));
        change
    };
    changes.splice(index..=index, pools.into_iter().map(change_for));
    let names = short_list(pinned, LISTED_MAX, ListStyle::And);
    adapted.subject.push(format!("The AMI of {names} is pinned, so this run assumes that you select the new one"));
}
