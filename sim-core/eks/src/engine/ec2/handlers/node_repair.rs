//! EKS repairs the nodes of a managed group by itself, where that is switched on:
//!
//! ```text
//! not Ready -> half an hour later still not -> its instance is terminated -> the group launches another
//!                                  ^--- too many nodes of the group are not, or the cluster is shifted: later again
//! ```
//!
//! What the node monitoring agent finds beside the Ready condition is left out, as are limits and actions of one's own.

use crate::engine::cluster::node::{Node, Ready};
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{GroupId, NodeId};
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimTime};

const LOOK: Purpose = Purpose::new("repair/look");

impl World {
    /// A node is not Ready from now on: where its group is repaired, EKS will look at it.
    pub(crate) fn node_falls_ill(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let group = self.cluster.nodes[node.index()].group;
        if self.model.cluster.node_groups.get(group.index()).is_some_and(|planned| planned.auto_repair) {
            let patience = self.model.parameters.node_group.repair_after;
            self.look_at_ill_node(now + patience, node, calendar);
        }
    }

    fn look_at_ill_node(&mut self, from: SimTime, node: NodeId, calendar: &mut Calendar) {
        let look = self.cluster.nodes[node.index()].awaits_repair();
        let law = &self.model.parameters.node_group.repair_look;
        let time = law.duration(&mut self.key.draw(LOOK, u64::from(node.0), u64::from(look)));
        calendar.schedule(from + time, Event::NodeRepair(node, look));
    }

    /// The node has had its time to become Ready by itself.
    #[cold]
    pub(crate) fn repair_node(&mut self, now: SimTime, node: NodeId, look: u32, calendar: &mut Calendar) {
        let state = &self.cluster.nodes[node.index()];
        if !state.needs_repair(look) {
            return;
        }
        let (group, zone, cause) = (state.group, state.zone, state.story);
        let is_shifted = self.cluster.shift.away().is_some();
        if is_shifted || self.too_many_are_ill(group) {
            let name = &self.model.cluster.node_groups[group.index()].name;
            let why = if is_shifted { "a zonal shift is active" } else { "too many nodes are NotReady" };
            let note = || format!("node auto repair is suspended for node group {name}: {why}");
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::RepairStopped, group, note);
            return self.look_at_ill_node(now, node, calendar);
        }
        let name = self.zone_name(zone);
        let note = || format!("node auto repair terminates a NotReady node in {name}");
        let story = self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::NodeRepaired, zone, note);
        self.cluster.probe.node_is_repaired();
        self.cluster.nodes[node.index()].story = story.or(cause);
        self.cluster.groups[group.index()].lost_one(story.or(cause));
        self.terminate(now, node, calendar);
    }

    /// Whether so many nodes of a group are not Ready that the fault is hardly theirs.
    fn too_many_are_ill(&self, group: GroupId) -> bool {
        let parameters = &self.model.parameters.node_group;
        let is_there = |node: &&Node| node.group == group && node.ready().is_some() && !node.is_cordoned();
        let nodes = || self.cluster.nodes.iter().filter(is_there);
        let (all, ill) = (nodes().count(), nodes().filter(|node| node.ready() != Some(Ready::True)).count());
        all as u64 > parameters.repair_small_group && ill as f64 > all as f64 * parameters.repair_unhealthy_max
    }
}
