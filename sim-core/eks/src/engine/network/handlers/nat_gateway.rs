//! A regional NAT gateway follows the hosts of the VPC:
//!
//! ```text
//! first instance in a zone -> its traffic goes through another zone -> Arrives: through its own
//! the gateway that serves a zone is lost -> silence -> Reroutes: through another one; its connections are reset
//! ```
//!
//! That a zone which was served from a lost one is served from another after a while is an assumption: it is not documented.

use crate::engine::clients::connections::ConnectionState;
use crate::engine::event::steps::{ConnectionStep, NatStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::network::dns::Addressed;
use crate::engine::world::World;
use crate::ids::NodeId;
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimTime};

const EXPANSION: Purpose = Purpose::new("nat/expansion");
const REROUTE: Purpose = Purpose::new("nat/reroute");

impl World {
    /// From the start a regional gateway works in every zone that has network interfaces: those of nodes, and those of EKS.
    pub(crate) fn nat_gateways_begin(&mut self) {
        if !self.model.cluster.network.regional_nat {
            return;
        }
        let of_nodes = (0..self.cluster.node_count()).map(|node| self.cluster.zone_of(NodeId(node)));
        let of_eks = self
            .network
            .interfaces
            .all()
            .filter(|(_, interface)| interface.exists)
            .map(|(_, interface)| interface.zone);
        let zones: Vec<ZoneId> = of_nodes.chain(of_eks).collect();
        self.vpc.nat_begins_in(&zones);
    }

    /// An instance comes to a zone: a regional gateway that is not there sets out for it.
    pub(crate) fn nat_follows(&mut self, now: SimTime, zone: ZoneId, calendar: &mut Calendar) {
        let Some(nat) = self.vpc.nat_sets_out(zone) else { return };
        let time = self.model.parameters.nat.expansion_time.duration(&mut self.key.draw(EXPANSION, u64::from(nat), 0));
        self.steady_state.expect_change(now + time);
        calendar.schedule(now + time, Event::Nat(nat, NatStep::Arrives));
        let (here, there) = (self.zone_name(zone), self.zone_name(self.vpc.zone_of_nat(self.vpc.serving_nat(nat))));
        self.metrics.timeline.record(now, Weight::Turn, None, EventKind::NatSetsOut, u64::from(nat), || {
            format!(
                "the regional NAT gateway starts expanding to {here} for its first instance, and routes \
                through {there} until then"
            )
        });
    }

    /// Something has happened to NAT gateways: a regional one serves a zone from another, or from its own again.
    pub(crate) fn nat_may_reroute(&mut self, now: SimTime, calendar: &mut Calendar) {
        if !self.model.cluster.network.regional_nat {
            return;
        }
        for nat in 0..self.vpc.network().nat_gateways.len() as u8 {
            if self.network_view().desired_nat(nat) != self.vpc.serving_nat(nat) {
                let mut draw = self.key.draw(REROUTE, u64::from(nat), now.as_nanos());
                let time = self.model.parameters.nat.reroute_time.duration(&mut draw);
                self.steady_state.expect_change(now + time);
                calendar.schedule(now + time, Event::Nat(nat, NatStep::Reroutes));
            }
        }
    }

    /// A regional NAT gateway has come a step further in a zone.
    pub(crate) fn nat_gateway(&mut self, now: SimTime, nat: u8, step: NatStep, calendar: &mut Calendar) {
        if step == NatStep::Arrives {
            self.vpc.nat_arrives(nat);
            self.bill.gateways.add(now, 1);
        }
        let (zone, before, after) =
            (self.vpc.zone_of_nat(nat), self.vpc.serving_nat(nat), self.network_view().desired_nat(nat));
        if before == after {
            return;
        }
        let was_lost = !self.network_view().is_nat_up(before);
        self.vpc.reroute_nat(nat, after);
        self.ways_out_change(now, zone);
        let there = if after == nat { "the same zone".to_owned() } else { self.zone_name(self.vpc.zone_of_nat(after)) };
        let text = format!("the regional NAT gateway routes traffic from {} through {there}", self.zone_name(zone));
        let cause = self.vpc_turns(now, None, EventKind::NatReroutes, u64::from(nat), text);
        if was_lost {
            self.reset_behind_nat(now, zone, calendar);
        }
        self.silence_broken(now, cause, calendar);
        self.dials_hear(now, calendar);
    }

    /// Another gateway knows nothing of the connections of the one that was lost: what is sent on them is answered by a reset.
    fn reset_behind_nat(&mut self, now: SimTime, zone: ZoneId, calendar: &mut Calendar) {
        for slot in 0..self.connections.slots() {
            let connection = self.connections.at(slot);
            let ConnectionState::Open { through, .. } = connection.state else { continue };
            let is_public = matches!(through.of(), Addressed::Balancer(_));
            if is_public && self.vpc.zone_of(connection.origin.site) == Some(zone) {
                calendar.schedule(now, Event::Connection(self.connections.life(slot), ConnectionStep::Reset));
            }
        }
    }

    /// The instances of a zone get out of the VPC another way: traffic between zones has its price.
    fn ways_out_change(&mut self, now: SimTime, zone: ZoneId) {
        for node in (0..self.cluster.node_count()).map(NodeId) {
            if self.cluster.zone_of(node) == zone {
                self.bill_way_out(now, node);
            }
        }
    }
}
