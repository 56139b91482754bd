//! The private way to the API: the interfaces that EKS owns in the cluster's subnets, their names, and the service
//! `kubernetes`.
//!
//! ```text
//! server or zone dies:  interface silent -> the lease of its endpoint runs out -> pods dial the others
//!                                        -> the provider reacts -> Unnamed: the private answer without it (time to live)
//! interface dies alone: the same, but its server lives, renews its lease and stays an endpoint
//! server is ready:      interface named, and an endpoint again
//! server stops orderly: no endpoint at once, unnamed soon
//! server terminated:    its interface goes with it, and the address is free again
//! ```
//!
//! Nothing checks an interface's health and nothing resets its flows: clients live by their timers alone. Every kube-proxy
//! is taken to know the endpoints as soon as a watch would have told it; those of nodes without the API are not frozen.

use crate::cause::Cause;
use crate::control_plane_placement::CONTROL_PLANE_ZONES;
use crate::engine::event::steps::InterfaceStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::network::dns::Address;
use crate::engine::network::vpc::{DnsView, SiteId};
use crate::engine::network::zones::{Origin, Place};
use crate::engine::world::World;
use crate::ids::{ApiServerId, NodeId};
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use crate::spec::Spec;
use sim_kernel::{Purpose, SimDuration, SimTime};

const REACTION: Purpose = Purpose::new("interface/reaction");
const NAMING: Purpose = Purpose::new("interface/naming");
const LEASE: Purpose = Purpose::new("interface/lease");
const ENDPOINT: Purpose = Purpose::new("interface/endpoint");

impl World {
    /// A new API server gets an interface, if a subnet of the control plane has an address left.
    pub(crate) fn interface_comes(&mut self, now: SimTime, server: ApiServerId, zone: ZoneId, cause: Cause) {
        if self.network.interfaces.attach(self.vpc.network(), server, zone).is_none() {
            self.metrics.timeline.record(
                now,
                Weight::Turn,
                cause,
                EventKind::InterfaceNoAddress,
                u64::from(server.0),
                || {
                    "a new API server gets no network interface in the VPC: the cluster subnets have no \
                     free IP addresses"
                        .to_owned()
                },
            );
        }
    }

    /// Free addresses in the subnets of the control plane.
    pub(crate) fn free_control_plane_addresses(&self) -> u64 {
        let subnets = &self.vpc.network().control_plane_subnets;
        subnets.iter().map(|subnet| u64::from(self.network.interfaces.free_in(*subnet))).sum()
    }

    /// Who may reach whom has changed: what is closed from now on names this as its cause.
    pub(crate) fn vpc_turns(
        &mut self,
        now: SimTime,
        cause: Cause,
        kind: EventKind,
        subject: u64,
        text: String,
    ) -> Cause {
        let noted = self.metrics.timeline.record(now, Weight::Turn, cause, kind, subject, || text).or(cause);
        self.network.vpc_story = noted;
        noted
    }

    /// The interfaces of a zone let nothing through, or do so again.
    pub(crate) fn interfaces_of_zone_turn(
        &mut self,
        now: SimTime,
        zone: ZoneId,
        fails: bool,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        self.network.interfaces.strike(zone, fails, now, cause);
        self.interfaces_turn(now, cause, calendar);
    }

    /// The interface of an API server that is terminated goes with it.
    pub(crate) fn interface_goes(&mut self, now: SimTime, server: ApiServerId, cause: Cause, calendar: &mut Calendar) {
        self.network.interfaces.detach(server);
        self.interfaces_turn(now, cause, calendar);
        self.silence_broken(now, cause, calendar);
    }

    /// Something has happened to servers or zones: names follow what an interface leads to, endpoints follow the servers.
    pub(crate) fn interfaces_turn(&mut self, now: SimTime, cause: Cause, calendar: &mut Calendar) {
        for place in 0..self.network.interfaces.count() {
            let works = self.network_view().is_interface_serving(place);
            let interface = self.network.interfaces.at(place);
            let serves = interface.exists && self.api.servers[interface.server.index()].is_ready();
            if serves != interface.serves {
                let interface = self.network.interfaces.at_mut(place);
                (interface.serves, interface.leases) = (serves, interface.leases + 1);
                self.endpoint_follows(now, place, serves, calendar);
            }
            if works != self.network.interfaces.at(place).works {
                let interface = self.network.interfaces.at_mut(place);
                (interface.works, interface.turns) = (works, interface.turns + 1);
                interface.cause = if works { interface.cause } else { cause };
                self.name_follows(now, place, works, calendar);
            }
        }
    }

    /// The provider takes an address out of the name soon where that is in order, and else when it has found out.
    fn name_follows(&mut self, now: SimTime, place: usize, works: bool, calendar: &mut Calendar) {
        let interface = self.network.interfaces.at(place);
        let is_orderly =
            self.network_view().is_interface_up(place) && self.api.servers[interface.server.index()].listens();
        let (entity, turns) = (place as u64, u64::from(interface.turns));
        let endpoint = &self.model.parameters.endpoint;
        let (law, purpose) = match works || is_orderly {
            true => (&endpoint.interface_naming, NAMING),
            false => (&endpoint.interface_reaction, REACTION),
        };
        let at = now + law.duration(&mut self.key.draw(purpose, entity, turns));
        let step = if works { InterfaceStep::Named } else { InterfaceStep::Unnamed };
        calendar.schedule(at, Event::Interface(place as u8, interface.turns, step));
    }

    /// A server that stops in order takes itself out of the endpoints; a dead one's lease must run out. One that lives keeps
    /// its lease in etcd, whatever has become of its interface.
    fn endpoint_follows(&mut self, now: SimTime, place: usize, serves: bool, calendar: &mut Calendar) {
        let interface = self.network.interfaces.at(place);
        let (entity, leases) = (place as u64, u64::from(interface.leases));
        let (parameters, endpoint) = (&self.model.parameters, &self.model.parameters.endpoint);
        let heard = parameters.pod.endpoint_propagation.duration(&mut self.key.draw(ENDPOINT, entity, leases));
        let renewed = endpoint.lease_renewal.scaled(self.key.draw(LEASE, entity, leases).uniform());
        let rest = endpoint.lease_ttl.as_nanos().saturating_sub(renewed.as_nanos());
        let at_once = serves || self.api.servers[interface.server.index()].listens();
        let lease = SimDuration::from_nanos(if at_once { 0 } else { rest });
        let step = if serves { InterfaceStep::Joins } else { InterfaceStep::Leaves };
        calendar.schedule(now + lease + heard, Event::Interface(place as u8, interface.leases, step));
    }

    /// Handles a step of an interface; one of an earlier turn does nothing.
    #[cold]
    pub(crate) fn interface(&mut self, now: SimTime, place: u8, turns: u32, step: InterfaceStep) {
        let place = place as usize;
        let interface = self.network.interfaces.at(place);
        let is_name = matches!(step, InterfaceStep::Named | InterfaceStep::Unnamed);
        if turns != if is_name { interface.turns } else { interface.leases } {
            return;
        }
        // Without a living API server nobody takes an endpoint away.
        let anybody = self.api.servers.iter().any(|server| server.is_ready());
        let interface = self.network.interfaces.at_mut(place);
        match step {
            InterfaceStep::Named => interface.is_named = true,
            InterfaceStep::Unnamed => interface.is_named = false,
            InterfaceStep::Joins => interface.is_endpoint = true,
            InterfaceStep::Leaves => interface.is_endpoint &= !anybody,
        }
        if is_name {
            self.publish_private(now, place);
        }
    }

    fn publish_private(&mut self, now: SimTime, place: usize) {
        let (gone, back) = self.network.dns.publish(DnsView::Private, self.network.interfaces.named());
        if !self.vpc.network().access.private || gone.is_empty() && back.is_empty() {
            return; // nobody asks for it
        }
        let (cause, text) =
            (self.network.interfaces.at(place).cause, self.network_view().describe_address(Address::interface(place)));
        let what = if back.is_empty() {
            "is removed from the private endpoint's DNS record (cached until the TTL expires)"
        } else {
            "is added to the private endpoint's DNS record"
        };
        let kind = if back.is_empty() { EventKind::DnsPrivateWithdrawn } else { EventKind::DnsPrivateListed };
        self.metrics.timeline.record(now, Weight::Step, cause, kind, place as u64, || format!("{text} {what}"));
    }

    /// Where a node is.
    pub(crate) fn origin_of(&self, node: NodeId) -> Origin {
        let of = &self.cluster.nodes[node.index()];
        let (zones, _) = self.model.cluster.places_of(of.group.index());
        let nth = zones.iter().position(|zone| *zone == of.zone).expect("a node lies in a zone of its group");
        let site = self.vpc.nodes(of.group.index(), nth);
        Origin { place: Place::Zone(of.zone), site, is_isolated: self.is_isolated(node) }
    }

    /// Where the client is that submits pods. It is nobody's, so that no fault is meant for it: it sits at the control
    /// plane, in a zone that no step of the plan names.
    pub(crate) fn origin_of_submitter(&self) -> Origin {
        let is_struck = |zone: &ZoneId| Spec::of(&self.model).schedule().any(|step| step.zone() == Some(*zone));
        let zone = (0..CONTROL_PLANE_ZONES).map(ZoneId).find(|zone| !is_struck(zone)).unwrap_or(ZoneId(0));
        Origin::new(Place::Zone(zone), SiteId::CONTROL_PLANE)
    }
}
