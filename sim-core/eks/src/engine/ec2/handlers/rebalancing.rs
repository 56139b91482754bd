//! Availability Zone rebalancing of Auto Scaling groups (AZRebalance):
//!
//! ```text
//! a zone has two instances fewer than another -> check -> launch there -> in service -> terminate in the largest zone
//! no capacity there, an update or a zonal shift -> checked again later
//! ```
//!
//! An instance is in service as soon as EC2 reports it as running. The group may therefore terminate the old instance
//! before the new node is Ready.

use super::auto_scaling_group::AutoScaling;
use crate::engine::ec2::group_update::Phase;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::InvolvedObjects;
use crate::engine::world::World;
use crate::ids::GroupId;
use crate::quantity::counted;
use crate::record::{EventKind, Weight};
use sim_kernel::{SimTime, StreamId};

const REBALANCE_CHECK_DELAY_STREAM: StreamId = StreamId::new("rebalance/look");
const IN_SERVICE_DELAY_STREAM: StreamId = StreamId::new("rebalance/in-service");

/// The kind of delay before the next check of a group's zone balance.
#[derive(Clone, Copy)]
enum RebalanceWait {
    /// The delay until the Auto Scaling group's next periodic check.
    UntilPeriodicCheck,
    /// The delay until the newly launched instances are in service.
    UntilInService,
}

impl World {
    /// Starts rebalancing a group, or finishes it once the new instances are in service.
    #[cold]
    pub(crate) fn handle_rebalance_event(&mut self, now: SimTime, group: GroupId, calendar: &mut Calendar) {
        self.ec2.node_groups[group.index()].clear_scheduled_rebalance_check();
        let state = &self.ec2.node_groups[group.index()];
        let is_updating = |phase| !matches!(phase, Phase::SetUp | Phase::Ended);
        let is_suspended =
            self.ec2.node_group_updates.iter().any(|update| update.group == group && is_updating(update.phase()))
                || self.ec2_capacity().zone_avoided_by_zonal_shift(group).is_some()
                || state.replacements.terminated_count > 0;
        match state.rebalancing_surge() {
            0 if is_suspended => self.auto_scaling().schedule_rebalance_if_unbalanced(now, group, calendar),
            0 => match state.instances_to_rebalance(|zone| self.ec2_capacity().lacks_capacity(group, zone)) {
                0 => self.auto_scaling().schedule_rebalance_if_unbalanced(now, group, calendar),
                moves => self.start_rebalancing(now, group, moves, calendar),
            },
            _ if state.instance_count() < state.size() => {
                self.auto_scaling().schedule_rebalance_check(now, group, RebalanceWait::UntilInService, calendar)
            }
            _ => {
                self.ec2.node_groups[group.index()].finish_rebalancing();
                self.reconcile_node_group(now, group, calendar);
            }
        }
    }

    fn start_rebalancing(&mut self, now: SimTime, group: GroupId, moves: u32, calendar: &mut Calendar) {
        let name = &self.model.cluster.node_groups[group.index()].name;
        let new = counted(moves as usize, "instance");
        let message = || {
            format!("node group {name} rebalances its zones (AZRebalance): it launches {new}, then terminates {moves}")
        };
        let state = &self.ec2.node_groups[group.index()];
        let to = state.zone_to_grow(|zone| self.ec2_capacity().lacks_capacity(group, zone));
        let cause = to.and_then(|zone| self.faults.latest_cause_by_zone[zone.index()]).or(state.story);
        let subject = InvolvedObjects::from(group).with_dedup_key(u64::from(moves));
        let event =
            self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::GroupRebalances, subject, message);
        self.ec2.node_groups[group.index()].start_rebalancing(moves, event.or(cause));
        self.metrics.cluster_mut().on_instances_moved(moves);
        self.auto_scaling().schedule_rebalance_check(now, group, RebalanceWait::UntilInService, calendar);
        self.reconcile_node_group(now, group, calendar);
    }
}

impl AutoScaling<'_> {
    /// Schedules a rebalance check if a group's zones are unbalanced.
    pub(super) fn schedule_rebalance_if_unbalanced(&mut self, now: SimTime, group: GroupId, calendar: &mut Calendar) {
        let is_enabled =
            self.model.parameters.node_group.rebalance && !self.model.cluster.node_groups[group.index()].stays_uneven;
        if is_enabled && self.ec2.node_groups[group.index()].is_uneven() {
            self.schedule_rebalance_check(now, group, RebalanceWait::UntilPeriodicCheck, calendar);
        }
    }

    /// Schedules a rebalance check, unless one is pending.
    fn schedule_rebalance_check(&mut self, now: SimTime, group: GroupId, wait: RebalanceWait, calendar: &mut Calendar) {
        let Some(check) = self.ec2.node_groups[group.index()].mark_rebalance_check_scheduled() else { return };
        let parameters = &self.model.parameters.node_group;
        let (distribution, stream) = match wait {
            RebalanceWait::UntilPeriodicCheck => (&parameters.rebalance_look, REBALANCE_CHECK_DELAY_STREAM),
            RebalanceWait::UntilInService => (&parameters.in_service, IN_SERVICE_DELAY_STREAM),
        };
        let time = distribution.duration(&mut self.key.draw(stream, u64::from(group.0), u64::from(check)));
        calendar.schedule(now + time, Event::Rebalance(group));
    }
}
