//! The private API endpoint: the EKS network interfaces in the cluster's subnets, their DNS record, and the
//! `kubernetes` Service.
//!
//! ```text
//! server or zone fails:     traffic is dropped -> the server's endpoint lease expires -> pods use the other servers
//!                                              -> EKS notices -> address removed from DNS (cached for the TTL)
//! only the interface fails: as above, but the server renews its lease and stays an endpoint of the Service
//! server becomes ready:     its address is added to DNS and to the Service's endpoints
//! server stops gracefully:  its address is removed from the endpoints at once, and from DNS soon after
//! server is terminated:     its interface is deleted and the address is freed
//! ```
//!
//! Interfaces have no health checks and send no resets, so clients depend on their own timeouts. Every kube-proxy sees
//! endpoint changes after the watch delay, even on a node that cannot reach the API.

use crate::cause::Cause;
use crate::engine::api_server::server::ApiServer;
use crate::engine::event::steps::InterfaceStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::network::api_endpoint_dns::Address;
use crate::engine::network::view::NetworkView;
use crate::engine::network::vpc::DnsView;
use crate::engine::network::zones::Zones;
use crate::engine::world::World;
use crate::ids::ApiServerId;
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

const FAILURE_DETECTION_STREAM: StreamId = StreamId::new("interface/reaction");
const DNS_UPDATE_DELAY_STREAM: StreamId = StreamId::new("interface/naming");
const ENDPOINT_LEASE_AGE_STREAM: StreamId = StreamId::new("interface/lease");
const ENDPOINT_PROPAGATION_STREAM: StreamId = StreamId::new("interface/endpoint");

impl World {
    /// Records a VPC change in the timeline, and returns the recorded event. Connections that are blocked later cite
    /// this event as their cause.
    pub(crate) fn record_vpc_change(
        &mut self,
        now: SimTime,
        cause: Cause,
        kind: EventKind,
        subject: u64,
        text: String,
    ) -> Cause {
        let recorded = self.metrics.timeline.record(now, Weight::Turn, cause, kind, subject, || text).or(cause);
        self.network.vpc_change_cause = recorded;
        recorded
    }

    /// Starts a fault on a zone's EKS network interfaces if `fails` is true, or ends such a fault if it is false.
    pub(super) fn update_interface_fault_count(
        &mut self,
        now: SimTime,
        zone: ZoneId,
        fails: bool,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        self.network.interfaces.update_zone_fault_count(zone, fails, now, cause);
        self.sync_api_server_enis(now, cause, calendar);
    }

    /// Deletes the interface of a terminated API server.
    pub(crate) fn detach_api_server_eni(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        self.network.interfaces.detach(server);
        self.sync_api_server_enis(now, cause, calendar);
        self.mark_connections_on_failed_paths(now, cause, calendar);
    }

    /// Schedules DNS and endpoint updates for the interfaces whose server or zone has changed state.
    pub(crate) fn sync_api_server_enis(&mut self, now: SimTime, cause: Cause, calendar: &mut Calendar) {
        for slot in 0..self.network.interfaces.count() {
            let is_working = self.network_view().is_interface_serving(slot);
            let interface = self.network.interfaces.at(slot);
            let renews_lease =
                interface.exists && renews_endpoint_lease(&self.zones, &self.api.servers[interface.server.index()]);
            if renews_lease != interface.serves {
                let interface = self.network.interfaces.at_mut(slot);
                interface.serves = renews_lease;
                interface.leases += 1;
                self.network_view().schedule_endpoint_update(self.key, now, slot, renews_lease, calendar);
            }
            if is_working != self.network.interfaces.at(slot).works {
                let interface = self.network.interfaces.at_mut(slot);
                interface.works = is_working;
                interface.turns += 1;
                if !is_working {
                    interface.cause = cause;
                }
                self.network_view().schedule_dns_update(self.key, now, slot, is_working, calendar);
            }
        }
    }

    /// Applies a scheduled update of the DNS record or the `kubernetes` Service. The update is skipped if the interface
    /// has changed again in the meantime. `slot` is the index of the interface.
    #[cold]
    pub(crate) fn handle_interface_event(&mut self, now: SimTime, slot: u8, generation: u32, step: InterfaceStep) {
        let slot = slot as usize;
        let interface = self.network.interfaces.at(slot);
        let is_dns_update = matches!(step, InterfaceStep::Named | InterfaceStep::Unnamed);
        let current_generation = if is_dns_update { interface.turns } else { interface.leases };
        if generation != current_generation {
            return;
        }
        // Only a running API server that reaches etcd can remove an endpoint.
        let has_ready_server = self.api.servers.iter().any(|server| renews_endpoint_lease(&self.zones, server));
        let interface = self.network.interfaces.at_mut(slot);
        match step {
            InterfaceStep::Named => interface.is_named = true,
            InterfaceStep::Unnamed => interface.is_named = false,
            InterfaceStep::Joins => self.network.interfaces.add_endpoint(slot),
            InterfaceStep::Leaves => self.network.interfaces.expire_endpoint_lease(slot),
        }
        if is_dns_update {
            self.publish_private_dns(now, slot);
        } else if has_ready_server {
            self.network.interfaces.reconcile_endpoints();
        }
    }

    fn publish_private_dns(&mut self, now: SimTime, slot: usize) {
        let (removed, added) = self.network.dns.publish(DnsView::Private, self.network.interfaces.dns_addresses());
        if !self.vpc.network().access.private || removed.is_empty() && added.is_empty() {
            return; // no client can see a change
        }
        let cause = self.network.interfaces.at(slot).cause;
        let address = self.network_view().describe_address(Address::interface(slot));
        let (kind, action) = if added.is_empty() {
            (
                EventKind::DnsPrivateWithdrawn,
                "is removed from the private endpoint's DNS record (cached until the TTL expires)",
            )
        } else {
            (EventKind::DnsPrivateListed, "is added to the private endpoint's DNS record")
        };
        self.metrics.timeline.record(now, Weight::Step, cause, kind, slot as u64, || format!("{address} {action}"));
    }
}

impl NetworkView<'_> {
    /// Schedules the event that adds an interface's address to the private DNS record, or removes it. The delay is
    /// short when a server starts or stops gracefully. The delay is longer after a failure, because EKS must first
    /// detect the failure. `slot` is the index of the interface.
    fn schedule_dns_update(&self, key: RunKey, now: SimTime, slot: usize, is_working: bool, calendar: &mut Calendar) {
        let interface = self.network.interfaces.at(slot);
        let is_graceful = self.is_interface_reachable(slot) && self.api.servers[interface.server.index()].listens();
        let (entity, generation) = (slot as u64, u64::from(interface.turns));
        let endpoint = &self.model.parameters.endpoint;
        let (distribution, stream) = match is_working || is_graceful {
            true => (&endpoint.interface_naming, DNS_UPDATE_DELAY_STREAM),
            false => (&endpoint.interface_reaction, FAILURE_DETECTION_STREAM),
        };
        let at = now + distribution.duration(&mut key.draw(stream, entity, generation));
        let step = if is_working { InterfaceStep::Named } else { InterfaceStep::Unnamed };
        calendar.schedule(at, Event::Interface(slot as u8, interface.turns, step));
    }

    /// Schedules the event that adds an interface's address to the endpoints of the `kubernetes` Service, or removes
    /// it.
    ///
    /// An API server that stops gracefully removes its own address. A failed or partitioned server stays listed until
    /// its endpoint lease expires. A running server renews the lease even if its interface has failed.
    fn schedule_endpoint_update(
        &self,
        key: RunKey,
        now: SimTime,
        slot: usize,
        renews_lease: bool,
        calendar: &mut Calendar,
    ) {
        let interface = self.network.interfaces.at(slot);
        let (entity, generation) = (slot as u64, u64::from(interface.leases));
        let (parameters, endpoint) = (&self.model.parameters, &self.model.parameters.endpoint);
        let propagation = parameters.pod.endpoint_propagation.duration(&mut key.draw(
            ENDPOINT_PROPAGATION_STREAM,
            entity,
            generation,
        ));
        let since_renewal =
            endpoint.lease_renewal.scaled(key.draw(ENDPOINT_LEASE_AGE_STREAM, entity, generation).uniform());
        let lease_left = endpoint.lease_ttl.as_nanos().saturating_sub(since_renewal.as_nanos());
        let server = &self.api.servers[interface.server.index()];
        let is_immediate = renews_lease || server.listens() && !self.zones.is_isolated(server.zone);
        let lease = SimDuration::from_nanos(if is_immediate { 0 } else { lease_left });
        let step = if renews_lease { InterfaceStep::Joins } else { InterfaceStep::Leaves };
        calendar.schedule(now + lease + propagation, Event::Interface(slot as u8, interface.leases, step));
    }
}

/// Returns whether an API server renews its lease on the endpoints of the `kubernetes` Service. A renewal is a
/// write to etcd (`leaseEndpointReconciler`), so it fails in a zone that is partitioned from all others.
fn renews_endpoint_lease(zones: &Zones, server: &ApiServer) -> bool {
    server.is_ready() && !zones.is_isolated(server.zone)
}
