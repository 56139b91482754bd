//! Node auto repair for managed node groups:
//!
//! ```text
//! NotReady for 30 min -> the instance is terminated -> the group launches a replacement
//! not joined 30 min after its launch -> likewise
//! too many of the group's nodes are NotReady, or a zonal shift is active -> checked again later
//! ```
//!
//! Not modelled: the node monitoring agent's conditions other than Ready, and custom repair thresholds and actions.

use super::instance::InstanceTimers;
use crate::engine::ec2::group_members::has_too_many_unhealthy_nodes_to_repair;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::NodeId;
use crate::record::{EventKind, Weight};
use sim_kernel::{SimTime, StreamId};

const REPAIR_CHECK_DELAY_STREAM: StreamId = StreamId::new("repair/look");

impl World {
    /// Terminates a node that is still NotReady, or has not joined, after the repair delay, unless repair is suspended.
    #[cold]
    pub(crate) fn repair_node_if_still_not_ready(
        &mut self,
        now: SimTime,
        node: NodeId,
        check: u32,
        calendar: &mut Calendar,
    ) {
        let state = &self.cluster.nodes[node.index()];
        if !state.needs_repair(check) {
            return;
        }
        let (group, zone, cause, has_joined) = (state.group, state.zone, state.story, state.ready().is_some());
        let is_shifted = self.network.zonal_shift().away_from().is_some();
        if is_shifted || has_too_many_unhealthy_nodes_to_repair(&self.model, &self.cluster, group) {
            let name = &self.model.cluster.node_groups[group.index()].name;
            let reason = if is_shifted { "a zonal shift is active" } else { "too many nodes are NotReady" };
            let message = || format!("node auto repair is suspended for node group {name}: {reason}");
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::RepairStopped, group, message);
            return self.instance_timers().schedule_repair_check(now, node, calendar);
        }
        let name = self.model.zone_name(zone);
        let subject = if has_joined { "a NotReady node" } else { "an instance that has not joined" };
        let message = || format!("node auto repair terminates {subject} in {name}");
        let event = self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::NodeRepaired, zone, message);
        self.metrics.cluster_mut().on_node_repaired();
        self.cluster.nodes[node.index()].story = event.or(cause);
        self.ec2.node_groups[group.index()].record_instance_loss(event.or(cause));
        self.terminate_instance(now, node, calendar);
    }
}

impl InstanceTimers<'_> {
    /// Starts the repair timer of an instance that was launched or a node that became NotReady, if its group has auto
    /// repair.
    pub(crate) fn start_repair_timer(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let group = self.cluster.nodes[node.index()].group;
        if self.model.cluster.node_groups.get(group.index()).is_some_and(|config| config.auto_repair) {
            let delay = self.model.parameters.node_group.repair_after;
            self.schedule_repair_check(now + delay, node, calendar);
        }
    }

    fn schedule_repair_check(&mut self, from: SimTime, node: NodeId, calendar: &mut Calendar) {
        let check = self.cluster.nodes[node.index()].start_repair_check();
        let distribution = &self.model.parameters.node_group.repair_look;
        let time =
            distribution.duration(&mut self.key.draw(REPAIR_CHECK_DELAY_STREAM, u64::from(node.0), u64::from(check)));
        calendar.schedule(from + time, Event::NodeRepair(node, check));
    }
}
