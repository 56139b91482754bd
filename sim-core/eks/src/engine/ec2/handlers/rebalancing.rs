//! An Auto Scaling group levels out its zones (AZRebalance):
//!
//! ```text
//! a zone has two instances fewer than another -> the group looks -> launches there -> in service
//!     ^                                             |                  -> terminates as many where it has most
//!     '-- no capacity there, an update, a shift ----'
//! ```
//!
//! An instance is in service when it runs: the old one may go before the new node is Ready.

use crate::engine::ec2::group_update::Phase;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::Involved;
use crate::engine::world::World;
use crate::ids::GroupId;
use crate::quantity::counted;
use crate::record::{EventKind, Weight};
use sim_kernel::{Law, Purpose, SimTime};

const LOOK: Purpose = Purpose::new("rebalance/look");
const IN_SERVICE: Purpose = Purpose::new("rebalance/in-service");

impl World {
    /// What a group has in its zones has changed: if they are uneven, it will look at them.
    pub(crate) fn zones_may_be_uneven(&mut self, now: SimTime, group: GroupId, calendar: &mut Calendar) {
        let may =
            self.model.parameters.node_group.rebalance && !self.model.cluster.node_groups[group.index()].stays_uneven;
        if may && self.cluster.groups[group.index()].is_uneven() {
            let law = self.model.parameters.node_group.rebalance_look.clone();
            self.look_at_zones_later(now, group, &law, LOOK, calendar);
        }
    }

    fn look_at_zones_later(
        &mut self,
        now: SimTime,
        group: GroupId,
        law: &Law,
        purpose: Purpose,
        calendar: &mut Calendar,
    ) {
        if let Some(look) = self.cluster.groups[group.index()].must_look() {
            let time = law.duration(&mut self.key.draw(purpose, u64::from(group.0), u64::from(look)));
            calendar.schedule(now + time, Event::Rebalance(group));
        }
    }

    /// A group looks at its zones, or at the instances that it has launched to level them out.
    #[cold]
    pub(crate) fn rebalance(&mut self, now: SimTime, group: GroupId, calendar: &mut Calendar) {
        self.cluster.groups[group.index()].looks_at_zones();
        let state = &self.cluster.groups[group.index()];
        let is_updated = |phase| !matches!(phase, Phase::SetUp | Phase::Ended);
        let busy = self.cluster.updates.iter().any(|update| update.group == group && is_updated(update.phase()))
            || self.keeps_out_of(group).is_some();
        match state.moving() {
            0 if busy => self.zones_may_be_uneven(now, group, calendar),
            0 => match state.moves(|zone| self.lacks_capacity(group, zone)) {
                0 => self.zones_may_be_uneven(now, group, calendar),
                moves => self.move_instances(now, group, moves, calendar),
            },
            _ if state.has() < state.size() => self.wait_for_service(now, group, calendar),
            _ => {
                self.cluster.groups[group.index()].has_moved();
                self.node_group(now, group, calendar);
            }
        }
    }

    fn move_instances(&mut self, now: SimTime, group: GroupId, moves: u32, calendar: &mut Calendar) {
        let name = &self.model.cluster.node_groups[group.index()].name;
        let new = counted(moves as usize, "instance");
        let note = || {
            format!("node group {name} rebalances its zones (AZRebalance): it launches {new}, then terminates {moves}")
        };
        let state = &self.cluster.groups[group.index()];
        let to = state.zone_to_grow(|zone| self.lacks_capacity(group, zone));
        let cause = to.and_then(|zone| self.faults.stories[zone.index()]).or(state.story);
        let subject = Involved::from(group).with_key(u64::from(moves));
        let story = self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::GroupRebalances, subject, note);
        self.cluster.groups[group.index()].begins_to_move(moves, story.or(cause));
        self.cluster.probe.instances_are_moved(moves);
        self.wait_for_service(now, group, calendar);
        self.node_group(now, group, calendar);
    }

    fn wait_for_service(&mut self, now: SimTime, group: GroupId, calendar: &mut Calendar) {
        let law = self.model.parameters.node_group.in_service.clone();
        self.look_at_zones_later(now, group, &law, IN_SERVICE, calendar);
    }
}
