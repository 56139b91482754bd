//! A load balancer's addresses in DNS.
//!
//! ```text
//! its node fails -> AWS detects -\
//! no reachable healthy target ----+-> the address leaves DNS -> each client's cache expires
//! zonal shift -------------------/
//! ```

use sim_kernel::{SimTime, StreamId};

use super::{ControlEvent, MIN_STEP_DELAY};
use crate::ids::{BalancerId, FlowId, ServiceId, ZoneId, ZoneSet};
use crate::outcomes::BalancerEvent;
use crate::traffic::Traffic;

const ZONE_HEALTH_DETECTION_STREAM: StreamId = StreamId::new("traffic/zone-detection");
const DNS_CACHE_OFFSET_STREAM: StreamId = StreamId::new("traffic/dns-cache");
const ADDRESS_CHOICE_STREAM: StreamId = StreamId::new("traffic/address");

impl Traffic {
    /// Applies a network change. If the load balancer nodes in `zone` fail or recover as a result, schedules an event
    /// for the time at which AWS detects their new state.
    pub(super) fn apply_network_change(&mut self, now: SimTime, zone: ZoneId, change: impl FnOnce(&mut Self)) {
        assert!(zone.0 < self.layout.zones, "a change names one of the layout's zones");
        let had_failed = self.fabric.path_to_balancer(zone).is_err();
        change(self);
        if self.fabric.path_to_balancer(zone).is_err() == had_failed {
            return;
        }
        for (id, balancer) in (0..).map(BalancerId).zip(&self.layout.balancers) {
            let mut draw = self.run_key.draw(
                ZONE_HEALTH_DETECTION_STREAM,
                u64::from(id.0) << 8 | u64::from(zone.0),
                now.as_nanos(),
            );
            let detected_at = now + balancer.zone_detection.duration(&mut draw);
            self.control_events.schedule(detected_at, ControlEvent::ZoneHealthDetected(id, zone, !had_failed));
        }
    }

    pub(super) fn on_zone_health_detected(&mut self, now: SimTime, id: BalancerId, zone: ZoneId, failed: bool) {
        if self.fabric.path_to_balancer(zone).is_err() == failed {
            self.balancers[id.index()].failed_zones.set(zone, failed);
            self.publish_addresses(now, id);
        }
    }

    /// Publishes a load balancer's usable addresses in DNS. An address is left out if its load balancer node has
    /// failed, is in a zonal shift, or has no healthy target. DNS fails open, so each of these rules is skipped if it
    /// would leave no address.
    pub(super) fn publish_addresses(&mut self, now: SimTime, id: BalancerId) {
        let balancer = &mut self.balancers[id.index()];
        let shift = self.zonal_shift.filter(|_| self.layout.balancers[id.index()].kind.can_shift());
        let groups = self.layout.groups.iter().zip(&self.target_groups).filter(|(group, _)| group.balancer == id);
        let addresses = (balancer.zones.filter_or_all(|zone| !balancer.failed_zones.contains(zone)))
            .filter_or_all(|zone| shift != Some(zone))
            .filter_or_all(|zone| groups.clone().all(|(_, state)| state.zones_with_healthy_target.contains(zone)));
        let before = balancer.set_zones_in_dns(now, addresses);
        for zone in balancer.zones.iter().filter(|&zone| before.contains(zone) != addresses.contains(zone)) {
            let to_event = if before.contains(zone) { BalancerEvent::LeftDns } else { BalancerEvent::JoinedDns };
            self.balancer_events.push((now, to_event(id, zone)));
        }
        if before != addresses {
            self.restart_wait_for_steady_state(now);
            let groups = self.layout.groups.iter().filter(|group| group.balancer == id);
            let services: Vec<ServiceId> = groups.map(|group| group.service).collect();
            services.into_iter().for_each(|service| self.resume_sources_of(now, service));
        }
    }

    /// Picks a random load balancer address from the client's DNS cache, and returns its zone and those of the others.
    /// Each client refreshes its cache at a different time.
    #[inline(never)]
    pub(crate) fn resolve_balancer_address(
        &self,
        now: SimTime,
        key: u64,
        flow: FlowId,
        client: u32,
        balancer: BalancerId,
    ) -> (ZoneId, ZoneSet) {
        let ttl = self.layout.balancers[balancer.index()].dns_ttl;
        let lifetime = (ttl + self.layout.sources[flow.index()].dns_cache).max(MIN_STEP_DELAY);
        let phase = self.run_key.draw(DNS_CACHE_OFFSET_STREAM, flow.0.into(), client.into()).part_of(lifetime);
        let age_ns = (now + phase).as_nanos() % lifetime.as_nanos();
        let mut cached = self.balancers[balancer.index()]
            .zones_in_dns_at(SimTime::from_nanos(now.as_nanos().saturating_sub(age_ns)));
        let first = cached
            .nth_wrapping(self.run_key.draw(ADDRESS_CHOICE_STREAM, key, 0).next_u64() as u32)
            .expect("DNS always has an address");
        cached.set(first, false);
        (first, cached)
    }
}
