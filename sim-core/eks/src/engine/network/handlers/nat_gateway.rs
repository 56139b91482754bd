//! Expansion and failover of a regional NAT gateway:
//!
//! ```text
//! first instance in a zone -> NAT traffic goes through another zone -> Arrives: the gateway is active in the new zone
//! the gateway fails in a zone -> traffic is dropped -> Reroutes: another zone takes over, and connections are reset
//! ```
//!
//! The failover to another zone is an assumption. AWS does not document it.

use crate::engine::clients::connections::{ConnectionState, Connections};
use crate::engine::event::steps::{ConnectionStep, NatStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::network::api_endpoint_dns::AddressOwner;
use crate::engine::network::vpc::Vpc;
use crate::engine::world::World;
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::{SimTime, StreamId};

const EXPANSION_TIME_STREAM: StreamId = StreamId::new("nat/expansion");
const REROUTE_TIME_STREAM: StreamId = StreamId::new("nat/reroute");

impl World {
    /// Starts to expand a regional NAT gateway to the zone of a new instance. Does nothing if the gateway already
    /// covers that zone.
    pub(crate) fn expand_regional_nat(&mut self, now: SimTime, zone: ZoneId, calendar: &mut Calendar) {
        let Some(nat) = self.vpc.start_nat_expansion(zone) else { return };
        let time = self.model.parameters.nat.expansion_time.duration(&mut self.key.draw(
            EXPANSION_TIME_STREAM,
            u64::from(nat),
            0,
        ));
        self.api_fast_path.register_upcoming_disruption(now + time);
        calendar.schedule(now + time, Event::Nat(nat, NatStep::Arrives));
        let (new_zone, serving_zone) =
            (self.model.zone_name(zone), self.model.zone_name(self.vpc.zone_of_nat(self.vpc.serving_nat(nat))));
        self.metrics.timeline.record(now, Weight::Turn, None, EventKind::NatSetsOut, u64::from(nat), || {
            format!(
                "the regional NAT gateway starts expanding to {new_zone} for its first instance, and routes \
                through {serving_zone} until then"
            )
        });
    }

    /// Schedules the route changes of a regional NAT gateway. For each zone, compares the zone that currently carries
    /// its NAT traffic with the zone that should carry it, and schedules a reroute if they differ.
    pub(crate) fn schedule_nat_reroutes(&mut self, now: SimTime, calendar: &mut Calendar) {
        if !self.model.cluster.network.regional_nat {
            return;
        }
        for nat in 0..self.vpc.network().nat_gateways.len() as u8 {
            if self.network_view().preferred_nat_gateway(nat) != self.vpc.serving_nat(nat) {
                let mut draw = self.key.draw(REROUTE_TIME_STREAM, u64::from(nat), now.as_nanos());
                let time = self.model.parameters.nat.reroute_time.duration(&mut draw);
                self.api_fast_path.register_upcoming_disruption(now + time);
                calendar.schedule(now + time, Event::Nat(nat, NatStep::Reroutes));
            }
        }
    }

    /// Handles the completion of a regional gateway's expansion or reroute.
    pub(crate) fn handle_nat_event(&mut self, now: SimTime, nat: u8, step: NatStep, calendar: &mut Calendar) {
        if step == NatStep::Arrives {
            self.vpc.finish_nat_expansion(nat);
            self.bill.gateways.add(now, 1);
        }
        let zone = self.vpc.zone_of_nat(nat);
        let before = self.vpc.serving_nat(nat);
        let after = self.network_view().preferred_nat_gateway(nat);
        if before == after {
            return;
        }
        let was_down = !self.network_view().is_nat_up(before);
        self.vpc.reroute_nat(nat, after);
        self.billing().update_zone_nat(now, zone);
        let serving_zone =
            if after == nat { "the same zone".to_owned() } else { self.model.zone_name(self.vpc.zone_of_nat(after)) };
        let text = format!(
            "the regional NAT gateway routes traffic from {} through {serving_zone}",
            self.model.zone_name(zone)
        );
        let cause = self.record_vpc_change(now, None, EventKind::NatReroutes, u64::from(nat), text);
        if was_down {
            reset_nat_connections(&self.vpc, &self.connections, now, zone, calendar);
        }
        self.mark_connections_on_failed_paths(now, cause, calendar);
        self.resume_hanging_dials(now, calendar);
    }
}

/// Resets a zone's connections to the public API endpoint after a NAT gateway failover. The new gateway has no NAT
/// state for those connections.
fn reset_nat_connections(vpc: &Vpc, connections: &Connections, now: SimTime, zone: ZoneId, calendar: &mut Calendar) {
    for slot in 0..connections.slots() {
        let connection = connections.at(slot);
        let ConnectionState::Open { through, .. } = connection.state else { continue };
        let is_public = matches!(through.of(), AddressOwner::Balancer(_));
        if is_public && vpc.zone_of(connection.origin.site) == Some(zone) {
            calendar.schedule(now, Event::Connection(connections.handle_of(slot), ConnectionStep::Reset));
        }
    }
}
