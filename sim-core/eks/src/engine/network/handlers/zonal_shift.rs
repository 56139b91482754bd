//! The cluster is shifted away from a zone (a zonal shift of Amazon Application Recovery Controller), and back:
//!
//! ```text
//! by hand, or minutes after a zone was struck, by AWS
//!     -> its nodes are cordoned: no new pods; what runs there runs on
//!     -> managed groups launch in the other zones only, and do not level out
//!     -> EKS Auto Mode, and Karpenter where it is told to, launch and terminate nothing in it
//!     -> EndpointSlices are written without its endpoints, unless a Service has no others
//! it expires, or the zone has recovered -> all of that is taken back
//! ```
//!
//! Fargate and the control plane have no part in it. The load balancers of applications follow (`journeys/traffic`).

use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::cluster::node::Instance;
use crate::engine::cluster::pod::Pod;
use crate::engine::event::steps::KarpenterStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::state::ActiveFault;
use crate::engine::world::World;
use crate::fault::{Effect, Target};
use crate::ids::{GroupId, NodeId, PodId};
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimTime};

const NOTICED: Purpose = Purpose::new("zonal-shift/noticed");
const HEARD: Purpose = Purpose::new("zonal-shift/heard");

impl World {
    /// An administrator shifts the cluster away from a zone.
    pub(crate) fn shift_cluster(&mut self, now: SimTime, step: u32, zone: ZoneId, calendar: &mut Calendar) {
        let before = self.cluster.shift.away();
        if !self.cluster.shift.begins_by_hand(zone, step) {
            return self.no_target(now, step, "zonal shift is rejected: another shift is already active");
        }
        self.shift_turns(now, before, None, calendar);
    }

    /// That shift expires.
    pub(crate) fn cluster_shift_expires(&mut self, now: SimTime, step: u32, calendar: &mut Calendar) {
        let before = self.cluster.shift.away();
        self.cluster.shift.ends_by_hand(step);
        self.shift_turns(now, before, None, calendar);
    }

    /// A fault begins or ends. Where it strikes a whole zone, AWS notices after some minutes.
    pub(crate) fn aws_may_notice(&mut self, now: SimTime, fault: &ActiveFault, begins: bool, calendar: &mut Calendar) {
        use Effect::{ImpairBorder, Partition, PartitionFromZones, Stop};
        let (&Target::Zone(zone), Stop | Partition | PartitionFromZones | ImpairBorder { .. }) =
            (&fault.target, &fault.effect)
        else {
            return;
        };
        if !self.model.cluster.zonal_shift || !self.model.parameters.zonal_shift.autoshift {
            return;
        }
        let step = fault.step;
        let parameters = &self.model.parameters.zonal_shift;
        let law = if begins { &parameters.detection } else { &parameters.recovery };
        let time = law.duration(&mut self.key.draw(NOTICED, u64::from(step), u64::from(begins)));
        match begins {
            true => self.cluster.shift.is_impaired(zone, step),
            false => self.cluster.shift.recovers(step),
        }
        calendar.schedule(now + time, Event::Autoshift(zone));
    }

    /// AWS has an opinion of a zone.
    #[cold]
    pub(crate) fn autoshift(&mut self, now: SimTime, zone: ZoneId, calendar: &mut Calendar) {
        let before = self.cluster.shift.away();
        self.cluster.shift.aws_looks(zone);
        self.shift_turns(now, before, self.faults.stories[zone.index()], calendar);
    }

    /// The cluster follows a change of its shift.
    fn shift_turns(&mut self, now: SimTime, before: Option<ZoneId>, cause: Cause, calendar: &mut Calendar) {
        let after = self.cluster.shift.away();
        if before == after {
            return;
        }
        let law = &self.model.parameters.karpenter.zonal_shift_look;
        let looks = law.duration(&mut self.key.draw(HEARD, now.as_nanos(), 0));
        calendar.schedule(now + looks, Event::Karpenter(KarpenterStep::HearsOfShift));
        if let Some(zone) = before {
            let story = self.note_shift(
                now,
                zone,
                cause.or(self.cluster.shift.story),
                EventKind::GroupShiftEnds,
                "ends: traffic returns to",
            );
            for node in self.cluster.shift.lets_go() {
                self.order(now, ApiOp::UncordonNode(node), story, calendar);
            }
            self.endpoints_of_zone_change(now, zone, calendar);
        }
        if let Some(zone) = after {
            self.note_shift(now, zone, cause, EventKind::GroupShift, "begins: traffic moves away from");
            for node in (0..self.cluster.node_count()).map(NodeId) {
                self.node_may_be_shifted(now, node, calendar);
            }
            self.endpoints_of_zone_change(now, zone, calendar);
        }
    }

    fn note_shift(&mut self, now: SimTime, zone: ZoneId, cause: Cause, kind: EventKind, what: &str) -> Cause {
        let name = self.zone_name(zone);
        let note = || format!("the cluster's zonal shift {what} {name}");
        let story = self.metrics.timeline.record(now, Weight::Turn, cause, kind, zone, note).or(cause);
        self.cluster.shift.story = story;
        story
    }

    /// A node of the zone that is shifted away from takes no new pods, unless somebody else saw to that.
    pub(crate) fn node_may_be_shifted(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let state = &self.cluster.nodes[node.index()];
        let is_there = state.ready().is_some() && state.instance() != Instance::Terminated && !state.takes_no_pods();
        if is_there && self.cluster.shift.away() == Some(state.zone) && !self.is_micro_vm(node) {
            self.cluster.shift.cordons(node);
            self.order(now, ApiOp::CordonNode(node), self.cluster.shift.story, calendar);
        }
    }

    /// The Services with pods in a zone are written anew.
    fn endpoints_of_zone_change(&mut self, now: SimTime, zone: ZoneId, calendar: &mut Calendar) {
        for pod in (0..self.cluster.pods.len() as u32).map(PodId) {
            let state = &self.cluster.pods[pod.index()];
            if state.is_ready()
                && state.is_served()
                && state.node.is_some_and(|node| self.cluster.zone_of(node) == zone)
            {
                self.service_changes(now, pod, calendar);
            }
        }
    }

    /// Whether the EndpointSlice controller leaves a pod out, though it is ready: its zone is shifted away from, and its
    /// Service has others.
    pub(crate) fn is_left_out(&self, pod: PodId) -> bool {
        let Some(away) = self.cluster.shift.away() else { return false };
        let is_away = |pod: &Pod| pod.node.is_some_and(|node| self.cluster.zone_of(node) == away);
        let own = &self.cluster.pods[pod.index()];
        let serves_elsewhere = |pod: &Pod| pod.deployment == own.deployment && pod.is_ready() && !is_away(pod);
        is_away(own) && self.cluster.pods.iter().any(serves_elsewhere)
    }

    /// The zone that a group keeps out of, and for which it leaves its zones as uneven as they are: EKS sees to that for
    /// managed groups.
    pub(crate) fn keeps_out_of(&self, group: GroupId) -> Option<ZoneId> {
        self.cluster.shift.away().filter(|_| self.model.cluster.node_groups[group.index()].managed)
    }
}
