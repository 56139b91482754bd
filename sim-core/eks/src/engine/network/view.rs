//! Reachability at one instant: which hops between a client and the API servers or AWS have failed.

use crate::engine::api_server::state::Api;
use crate::engine::clients::external::External;
use crate::engine::faults::state::{ActiveFault, Faults};
use crate::engine::network::dns::{Address, Addressed};
use crate::engine::network::path_failure::Breach;
use crate::engine::network::state::Network;
use crate::engine::network::vpc::{SiteId, Target, Vpc};
use crate::engine::network::zones::{Legs, Origin, Place, Zones};
use crate::fault::{self, Effect};
use crate::ids::ApiServerId;
use crate::model::Model;
use crate::plan::{AwsService, ZoneId};

/// A read-only view of the state that decides whether a network path works.
#[derive(Clone, Copy)]
pub(crate) struct NetworkView<'a> {
    pub model: &'a Model,
    pub zones: &'a Zones,
    pub vpc: &'a Vpc,
    pub network: &'a Network,
    pub api: &'a Api,
    pub externals: &'a [External],
    pub faults: &'a Faults,
}

impl<'a> NetworkView<'a> {
    /// Returns the legs from a client to an API server behind an address.
    #[inline]
    pub(crate) fn legs(&self, origin: Origin, through: Address, server: ApiServerId) -> Legs {
        self.network.legs(self.vpc, origin, through, self.api.servers[server.index()].zone)
    }

    /// Whether messages pass between a client and the machine of an API server, both ways. What rules and routes say of
    /// new flows is another matter.
    pub(crate) fn is_path_up(&self, origin: Origin, through: Address, server: ApiServerId) -> bool {
        self.path_failure(origin, through, server).is_none()
    }

    /// The first thing on the way between a client and the machine of an API server that lets nothing through.
    pub(crate) fn path_failure(&self, origin: Origin, through: Address, server: ApiServerId) -> Option<Breach> {
        let at_address = match through.of() {
            Addressed::Balancer(zone) => {
                let nat = self.vpc.ways(origin.site).public_nat.filter(|nat| !self.is_nat_up(*nat)).map(Breach::Nat);
                nat.or((!self.zones.has_power(zone)).then_some(Breach::Zone(zone)))
            }
            Addressed::Interface(place) => (!self.is_interface_up(place)).then_some(Breach::Interface(place)),
        };
        let dead = || self.api.servers[server.index()].is_silent().then_some(Breach::Server(server));
        let cut = || {
            let legs = self.legs(origin, through, server);
            legs.iter().find(|leg| !self.zones.passes(**leg)).copied().map(Breach::Cut)
        };
        origin.is_isolated.then_some(Breach::Host).or(at_address).or_else(dead).or_else(cut)
    }

    /// Whether messages pass between a client and what has an address.
    pub(crate) fn can_reach_address(&self, origin: Origin, through: Address) -> bool {
        let nat = match through.of() {
            Addressed::Balancer(_) => self.vpc.ways(origin.site).public_nat,
            Addressed::Interface(_) => None,
        };
        let zone = self.network.zone_of_address(through);
        match nat {
            _ if origin.is_isolated => false,
            Some(nat) => {
                let gateway = self.vpc.zone_of_nat(nat);
                let legs = Legs::over(origin.place, &[gateway, zone]);
                self.is_nat_up(nat) && legs.iter().all(|leg| self.zones.passes(*leg))
            }
            None => self.zones.passes((origin.place, zone)),
        }
    }

    /// Whether a dial to an address would be heard.
    pub(crate) fn can_connect(&self, origin: Origin, address: Address) -> bool {
        self.vpc.admits(origin.site, address)
            && self
                .targets(address)
                .into_iter()
                .any(|server| self.is_path_up(origin, address, server) && self.api.servers[server.index()].listens())
    }

    pub(crate) fn can_reach_endpoint(&self, site: SiteId) -> bool {
        let origin = self.sample_origin(site);
        let is_dark = self.vpc.zone_of(site).is_some_and(|zone| !self.zones.has_power(zone));
        !is_dark
            && self.network.dns.published(self.vpc.view(site)).iter().any(|address| self.can_connect(origin, address))
    }

    /// The API servers that new flows to an address may be sent to.
    pub(crate) fn targets(&self, address: Address) -> Vec<ApiServerId> {
        match address.of() {
            Addressed::Balancer(zone) => self.api.nlb.choices(zone).collect(),
            Addressed::Interface(_) if self.model.parameters.endpoint.behind_balancer => {
                self.api.nlb.choices_anywhere()
            }
            Addressed::Interface(place) => vec![self.network.interfaces.at(place).server],
        }
    }

    /// A host of a site: one in its zone, or the first client of its kind.
    pub(crate) fn sample_origin(&self, site: SiteId) -> Origin {
        let client = || self.externals.iter().position(|external| external.origin.site == site);
        let place = match self.vpc.zone_of(site) {
            Some(zone) => Place::Zone(zone),
            None => Place::Internet(client().unwrap_or(0) as u32),
        };
        Origin::new(place, site)
    }

    /// Whether an interface exists and lets messages through.
    pub(crate) fn is_interface_up(&self, place: usize) -> bool {
        let interface = self.network.interfaces.at(place);
        interface.exists
            && self.network.interfaces.struck(interface.zone).is_none()
            && self.zones.has_power(interface.zone)
    }

    pub(crate) fn is_interface_serving(&self, place: usize) -> bool {
        let server = &self.api.servers[self.network.interfaces.at(place).server.index()];
        self.is_interface_up(place) && server.is_ready()
    }

    /// Whether what an API server sends by its interface comes to the hosts of a site.
    pub(crate) fn can_interface_reach(&self, place: usize, site: SiteId) -> bool {
        let zone = self.network.interfaces.at(place).zone;
        self.is_interface_up(place) && self.vpc.zone_of(site).is_some_and(|of| self.zones.reaches(zone, of))
    }

    /// Whether a NAT gateway lets anything through.
    pub(crate) fn is_nat_up(&self, nat: u8) -> bool {
        self.vpc.nat_is_up(nat as usize) && self.zones.has_power(self.vpc.zone_of_nat(nat))
    }

    /// Whether messages pass between a zone and public addresses, through a NAT gateway where routes lead through one.
    pub(crate) fn has_egress(&self, from: ZoneId, nat: Option<u8>) -> bool {
        let leaves = nat.map_or(from, |nat| self.vpc.zone_of_nat(nat));
        let lives = nat.is_none_or(|nat| self.is_nat_up(nat));
        lives && self.zones.reaches(from, leaves) && self.zones.passes((Place::Internet(0), leaves))
    }

    /// Which gateway should serve a zone. Where that is dark nobody asks.
    pub(crate) fn desired_nat(&self, nat: u8) -> u8 {
        match self.zones.has_power(self.vpc.zone_of_nat(nat)) {
            true => self.vpc.wanted_nat(nat, |nat| self.is_nat_up(nat)),
            false => self.vpc.serving_nat(nat),
        }
    }

    /// Whether a NAT gateway is down, or lies in another zone than a site and that zone is cut off.
    pub(crate) fn is_nat_unreachable(&self, site: SiteId, nat: u8) -> bool {
        let zone = self.vpc.zone_of_nat(nat);
        // Of two zones that are cut apart both are isolated, and only the fault tells which has failed.
        let is_struck = |own: ZoneId| !self.zones.is_isolated(own) || self.faults.stories[zone.index()].is_some();
        let is_cut_off = |own: ZoneId| own != zone && self.zones.is_isolated(zone) && is_struck(own);
        !self.is_nat_up(nat) || self.vpc.zone_of(site).is_some_and(is_cut_off)
    }

    /// The zone of the failed NAT gateway that keeps a client from an address of the API, if one does.
    pub(crate) fn failed_nat_to(&self, origin: Origin, address: Address) -> Option<ZoneId> {
        let is_public = matches!(address.of(), Addressed::Balancer(_)) && !origin.is_isolated;
        let nat =
            self.vpc.ways(origin.site).public_nat.filter(|_| is_public && self.vpc.admits(origin.site, address))?;
        self.is_nat_unreachable(origin.site, nat).then(|| self.vpc.zone_of_nat(nat))
    }

    /// The zone of the failed NAT gateway that keeps a site from a service, if one does.
    pub(crate) fn failed_nat_to_service(&self, site: SiteId, service: AwsService) -> Option<ZoneId> {
        if self.outage_of(service).is_some() || self.vpc.has_endpoint(service) {
            return None;
        }
        let trace = self.vpc.trace(site, Target::Service(service));
        let nat = trace.nat.filter(|_| trace.closed.is_none())? as u8;
        self.is_nat_unreachable(site, nat).then(|| self.vpc.zone_of_nat(nat))
    }

    /// The first of these services that the hosts of a site do not reach.
    pub(crate) fn first_unreachable(&self, site: SiteId, services: &[AwsService]) -> Option<AwsService> {
        let ways = self.vpc.ways(site);
        let way_out = self.vpc.zone_of(site).is_none_or(|zone| self.has_egress(zone, ways.nat));
        services.iter().copied().find(|service| !ways.reaches(*service, way_out) || self.outage_of(*service).is_some())
    }

    /// An address, for people.
    pub(crate) fn describe_address(&self, address: Address) -> String {
        match address.of() {
            Addressed::Balancer(zone) => format!("the NLB address in {}", self.model.zone_name(zone)),
            Addressed::Interface(place) => {
                let interface = self.network.interfaces.at(place);
                format!("{} (network interface in {})", interface.address, self.model.zone_name(interface.zone))
            }
        }
    }

    /// The fault that keeps every caller from a service, whatever its way there.
    pub(crate) fn outage_of(&self, service: AwsService) -> Option<&'a ActiveFault> {
        self.faults.active().find(|fault| match fault.target {
            fault::Target::AwsApi(down) => down == service && fault.effect == Effect::OUTAGE,
            fault::Target::UpstreamDns => true,
            _ => false,
        })
    }
}
