//! Checks whether a client can currently reach the API servers or an AWS service, and finds the hop that has failed.

use crate::cause::Cause;
use crate::engine::api_server::server::ApiServer;
use crate::engine::api_server::state::ApiLayer;
use crate::engine::clients::external::ExternalClientState;
use crate::engine::cluster::ClusterState;
use crate::engine::faults::state::{ActiveFault, Faults};
use crate::engine::network::api_endpoint_dns::{Address, AddressOwner};
use crate::engine::network::node_network::NodeNetwork;
use crate::engine::network::path_failure::PathFailure;
use crate::engine::network::state::Network;
use crate::engine::network::vpc::{NetworkAcl, SiteId, SubnetRef, Target, Vpc};
use crate::engine::network::zones::{Legs, NetworkLocation, Origin, Zones};
use crate::fault::{self, Effect};
use crate::ids::{ApiServerId, NodeId};
use crate::model::Model;
use crate::plan::{AwsService, ZoneId};

/// A read-only view of the state that decides whether a network path works.
#[derive(Clone, Copy)]
pub(crate) struct NetworkView<'a> {
    pub model: &'a Model,
    pub zones: &'a Zones,
    pub vpc: &'a Vpc,
    pub network: &'a Network,
    pub api: &'a ApiLayer,
    pub(super) external_clients: &'a [ExternalClientState],
    pub(super) faults: &'a Faults,
}

impl<'a> NetworkView<'a> {
    /// Returns the view of where the nodes of `cluster` are in this network.
    pub(crate) fn node_network(&self, cluster: &'a ClusterState) -> NodeNetwork<'a> {
        NodeNetwork::new(self.model, self.vpc, cluster, self.faults)
    }

    /// Returns the zone-to-zone segments of the path from a client through an endpoint address to an API server.
    #[inline]
    pub(crate) fn path_segments(&self, origin: Origin, through: Address, server: ApiServerId) -> Legs {
        self.network.path_segments(self.vpc, origin, through, self.api.servers[server.index()].zone)
    }

    /// Returns whether packets pass in both directions between a client and an API server's instance. Routes and
    /// security rules are not checked, because they apply only to new connections.
    pub(crate) fn is_path_up(&self, origin: Origin, through: Address, server: ApiServerId) -> bool {
        self.path_failure(origin, through, server).is_none()
    }

    /// Returns the first failure on the path between a client and an API server's instance.
    pub(super) fn path_failure(&self, origin: Origin, through: Address, server: ApiServerId) -> Option<PathFailure> {
        let at_address = match through.of() {
            AddressOwner::Balancer(zone) => {
                let nat = self
                    .vpc
                    .access_of(origin.site)
                    .public_nat
                    .filter(|nat| !self.is_nat_up(*nat))
                    .map(PathFailure::Nat);
                nat.or((!self.zones.has_power(zone)).then_some(PathFailure::Zone(zone)))
            }
            AddressOwner::Interface(slot) => (!self.is_interface_up(slot)).then_some(PathFailure::Interface(slot)),
        };
        let server_down = || self.api.servers[server.index()].is_silent().then_some(PathFailure::Server(server));
        let partition = || {
            let legs = self.path_segments(origin, through, server);
            legs.iter().find(|leg| !self.zones.passes(**leg)).copied().map(PathFailure::Cut)
        };
        let acl = || self.acl_denying_address(origin, through).map(|acl| PathFailure::NetworkAcl(acl.disruption.zone));
        let at_host = origin.is_isolated.then_some(PathFailure::Host);
        at_host.or(at_address).or_else(acl).or_else(server_down).or_else(partition)
    }

    /// Returns the network ACL that drops the packets between a client and an endpoint address, if any.
    #[inline]
    pub(crate) fn acl_denying_address(&self, origin: Origin, address: Address) -> Option<&'a NetworkAcl> {
        if !self.vpc.has_acls() || origin.site == SiteId::CONTROL_PLANE {
            return None;
        }
        match address.of() {
            AddressOwner::Balancer(_) => {
                self.vpc.acl_denying_egress(origin.site, self.vpc.access_of(origin.site).public_nat)
            }
            AddressOwner::Interface(slot) => self.acl_denying_interface(slot, origin.site),
        }
    }

    /// Returns the network ACL that drops the packets between the EKS network interface with the index `slot` and the
    /// hosts of `site`, if any. No ACL lies between an interface and its API server.
    pub(crate) fn acl_denying_interface(&self, slot: usize, site: SiteId) -> Option<&'a NetworkAcl> {
        self.vpc.acl_between(self.vpc.subnet_of_hosts(site), Some(self.subnet_of_interface(slot)))
    }

    fn subnet_of_interface(&self, slot: usize) -> SubnetRef {
        self.vpc.listed_subnet(usize::from(self.network.interfaces.at(slot).subnet))
    }

    /// Returns the NAT gateway on a client's route to an endpoint address. A private address is reached without one.
    #[inline]
    fn nat_towards(&self, origin: Origin, address: Address) -> Option<u8> {
        match address.of() {
            AddressOwner::Balancer(_) => self.vpc.access_of(origin.site).public_nat,
            AddressOwner::Interface(_) => None,
        }
    }

    /// Returns whether packets pass between a client and an endpoint address.
    pub(crate) fn can_reach_address(&self, origin: Origin, through: Address) -> bool {
        let nat = self.nat_towards(origin, through);
        let zone = self.network.zone_of_address(through);
        match nat {
            _ if origin.is_isolated || self.acl_denying_address(origin, through).is_some() => false,
            Some(nat) => {
                let gateway = self.vpc.zone_of_nat(nat);
                let legs = Legs::over(origin.place, &[gateway, zone]);
                self.is_nat_up(nat) && legs.iter().all(|leg| self.zones.passes(*leg))
            }
            None => self.zones.passes((origin.place, zone)),
        }
    }

    /// Returns whether a new connection to an address would succeed.
    pub(super) fn can_connect(&self, origin: Origin, address: Address) -> bool {
        self.vpc.allows_connection(origin.site, address)
            && self
                .api_servers_behind(address)
                .into_iter()
                .any(|server| self.is_path_up(origin, address, server) && self.api.servers[server.index()].listens())
    }

    pub(crate) fn can_reach_endpoint(&self, site: SiteId) -> bool {
        let origin = self.representative_origin(site);
        let is_zone_down = self.vpc.zone_of(site).is_some_and(|zone| !self.zones.has_power(zone));
        !is_zone_down
            && self.network.dns.published(self.vpc.view(site)).iter().any(|address| self.can_connect(origin, address))
    }

    /// Returns the API servers to which new connections to an address may be sent.
    pub(crate) fn api_servers_behind(&self, address: Address) -> Vec<ApiServerId> {
        match address.of() {
            AddressOwner::Balancer(zone) => self.api.nlb.choices(zone).collect(),
            AddressOwner::Interface(_) if self.model.parameters.endpoint.behind_balancer => {
                self.api.nlb.choices_anywhere()
            }
            AddressOwner::Interface(slot) => vec![self.network.interfaces.at(slot).server],
        }
    }

    /// Returns the location of one host that represents all hosts of `site`. Inside the VPC, the location is the hosts'
    /// zone. Outside the VPC, it is the location of the first host.
    pub(super) fn representative_origin(&self, site: SiteId) -> Origin {
        let client = || self.external_clients.iter().position(|external| external.origin.site == site);
        let place = match self.vpc.zone_of(site) {
            Some(zone) => NetworkLocation::Zone(zone),
            None => NetworkLocation::Internet(client().unwrap_or(0) as u32),
        };
        Origin::new(place, site)
    }

    /// Returns whether a network interface exists and passes traffic.
    pub(crate) fn is_interface_up(&self, slot: usize) -> bool {
        let interface = self.network.interfaces.at(slot);
        interface.exists
            && self.network.interfaces.zone_fault(interface.zone).is_none()
            && self.zones.has_power(interface.zone)
    }

    /// Returns whether the VPC's other zones can reach a network interface. EKS withdraws one that they cannot.
    pub(super) fn is_interface_reachable(&self, slot: usize) -> bool {
        self.is_interface_up(slot) && self.vpc.acl_of(self.subnet_of_interface(slot)).is_none()
    }

    pub(super) fn is_interface_serving(&self, slot: usize) -> bool {
        let server = &self.api.servers[self.network.interfaces.at(slot).server.index()];
        self.is_interface_reachable(slot) && server.is_ready()
    }

    /// Returns whether the API server's network interface with the index `slot` can reach the hosts of `site`.
    pub(crate) fn can_interface_reach(&self, slot: usize, site: SiteId) -> bool {
        let zone = self.network.interfaces.at(slot).zone;
        self.is_interface_up(slot)
            && self.acl_denying_interface(slot, site).is_none()
            && self.vpc.zone_of(site).is_some_and(|site_zone| self.zones.reaches(zone, site_zone))
    }

    /// Returns whether a NAT gateway passes traffic.
    pub(crate) fn is_nat_up(&self, nat: u8) -> bool {
        self.vpc.nat_is_up(nat as usize) && self.zones.has_power(self.vpc.zone_of_nat(nat))
    }

    /// Returns whether the hosts of `site` can reach public addresses. `nat` is the NAT gateway on their route, if any.
    pub(crate) fn has_egress(&self, site: SiteId, nat: Option<u8>) -> bool {
        let Some(from) = self.vpc.zone_of(site) else { return true };
        let egress_zone = nat.map_or(from, |nat| self.vpc.zone_of_nat(nat));
        let is_nat_up = nat.is_none_or(|nat| self.is_nat_up(nat));
        is_nat_up
            && self.vpc.acl_denying_egress(site, nat).is_none()
            && self.zones.reaches(from, egress_zone)
            && self.zones.passes((NetworkLocation::Internet(0), egress_zone))
    }

    /// Returns the NAT gateway that should carry the traffic that is routed to `nat`. If the zone of `nat` has no
    /// power, its hosts send no traffic, so the gateway that currently carries their traffic is returned.
    pub(super) fn preferred_nat_gateway(&self, nat: u8) -> u8 {
        match self.zones.has_power(self.vpc.zone_of_nat(nat)) {
            true => self.vpc.wanted_nat(nat, |nat| self.is_nat_up(nat)),
            false => self.vpc.serving_nat(nat),
        }
    }

    /// Returns whether a NAT gateway is down or cut off from the hosts of `site`. The gateway can be cut off by a
    /// partition of its zone, or by a network ACL on its subnet.
    fn is_nat_unreachable(&self, site: SiteId, nat: u8) -> bool {
        let zone = self.vpc.zone_of_nat(nat);
        // If the cluster has only two zones, a partition isolates both, and it is ambiguous which zone has failed. The
        // gateway's zone then counts as failed only if a fault targets it.
        let is_faulted = |site_zone: ZoneId| {
            !self.zones.is_isolated(site_zone) || self.faults.latest_cause_by_zone[zone.index()].is_some()
        };
        let is_partitioned =
            |site_zone: ZoneId| site_zone != zone && self.zones.is_isolated(zone) && is_faulted(site_zone);
        // If the hosts' own subnet is cut off, another gateway would not help.
        let is_denied =
            self.vpc.acl_denying_egress(site, Some(nat)).is_some() && self.vpc.acl_denying_egress(site, None).is_none();
        !self.is_nat_up(nat) || is_denied || self.vpc.zone_of(site).is_some_and(is_partitioned)
    }

    /// Returns the zone of the NAT gateway whose failure keeps a client from reaching `address`, if any.
    pub(crate) fn failed_nat_zone_for_address(&self, origin: Origin, address: Address) -> Option<ZoneId> {
        let nat = self.nat_towards(origin, address)?;
        if origin.is_isolated || !self.vpc.allows_connection(origin.site, address) {
            return None;
        }
        self.is_nat_unreachable(origin.site, nat).then(|| self.vpc.zone_of_nat(nat))
    }

    /// Returns the zone of the NAT gateway whose failure keeps the hosts of `site` from reaching an AWS service, if
    /// any.
    pub(crate) fn failed_nat_zone_for_service(&self, site: SiteId, service: AwsService) -> Option<ZoneId> {
        if self.aws_service_outage(service).is_some() || self.vpc.has_endpoint(service) {
            return None;
        }
        let trace = self.vpc.trace_connection(site, Target::Service(service));
        if trace.closed.is_some() {
            return None;
        }
        let nat = trace.nat? as u8;
        self.is_nat_unreachable(site, nat).then(|| self.vpc.zone_of_nat(nat))
    }

    /// Returns the zone of the NAT gateway whose failure keeps the hosts of `site` from reaching the internet, if any.
    pub(crate) fn failed_nat_zone_for_internet(&self, site: SiteId) -> Option<ZoneId> {
        let nat = self.vpc.access_of(site).nat?;
        self.is_nat_unreachable(site, nat).then(|| self.vpc.zone_of_nat(nat))
    }

    /// Returns the first of `services` that the hosts of `site` cannot reach.
    pub(crate) fn first_unreachable_service(&self, site: SiteId, services: &[AwsService]) -> Option<AwsService> {
        let access = self.vpc.access_of(site);
        let has_egress = self.has_egress(site, access.nat);
        services.iter().copied().find(|service| {
            !access.reaches(*service, has_egress)
                || self.aws_service_outage(*service).is_some()
                || self.vpc.acl_denying_service(site, *service).is_some()
        })
    }

    /// Describes an address for the timeline.
    pub(super) fn describe_address(&self, address: Address) -> String {
        match address.of() {
            AddressOwner::Balancer(zone) => format!("the NLB address in {}", self.model.zone_name(zone)),
            AddressOwner::Interface(slot) => {
                let interface = self.network.interfaces.at(slot);
                format!("{} (network interface in {})", interface.address, self.model.zone_name(interface.zone))
            }
        }
    }

    /// Returns the fault that makes an AWS service unavailable to all callers, if any.
    pub(crate) fn aws_service_outage(&self, service: AwsService) -> Option<&'a ActiveFault> {
        self.faults.active().find(|fault| match fault.target {
            fault::Target::AwsApi(down) => down == service && fault.effect == Effect::OUTAGE,
            fault::Target::UpstreamDns => true,
            _ => false,
        })
    }

    /// Returns the timeline event that explains why a client gets no response from an address.
    pub(crate) fn unreachable_address_cause(&self, origin: Origin, address: Address) -> Cause {
        if origin.is_isolated
            && let Some(partition) = self.faults.latest_node_partition()
        {
            return partition.cause;
        }
        if let Some(acl) = self.acl_denying_address(origin, address) {
            return acl.cause;
        }
        let failed_nat = self.nat_towards(origin, address).filter(|nat| !self.is_nat_up(*nat));
        let nat_failure = failed_nat.and_then(|nat| match self.zones.power_off_since(self.vpc.zone_of_nat(nat)) {
            Some((_, cause)) => cause,
            None => self.network.vpc_change_cause,
        });
        let zone = self.network.zone_of_address(address);
        let zone_outage = self.zones.power_off_since(zone).and_then(|(_, cause)| cause);
        let interface_failure = match address.of() {
            AddressOwner::Interface(_) => self.network.interfaces.zone_fault(zone).and_then(|(_, cause)| cause),
            AddressOwner::Balancer(_) => None,
        };
        let is_behind = |server: &&ApiServer| self.api.nlb.cross_zone() || server.zone == zone;
        let server_failure =
            || self.api.servers.iter().filter(is_behind).find_map(ApiServer::down_since).and_then(|(_, cause)| cause);
        let client_zone_event =
            self.vpc.zone_of(origin.site).and_then(|zone| self.faults.latest_cause_by_zone[zone.index()]);
        // The failed NAT gateway, interface or server may already have recovered. In that case, use the latest timeline
        // event in the address's zone, or else in the client's zone.
        nat_failure
            .or(interface_failure)
            .or(zone_outage)
            .or_else(server_failure)
            .or(self.faults.latest_cause_by_zone[zone.index()])
            .or(client_zone_event)
    }

    /// Returns whether a node's subnet is cut off and the node can still reach the API endpoint. Such a node stays
    /// Ready, so nothing evicts its unreachable pods.
    pub(crate) fn stays_ready_behind_acl(&self, cluster: &ClusterState, node: NodeId) -> bool {
        let nodes = self.node_network(cluster);
        nodes.acl_of(node).is_some() && self.can_reach_endpoint(nodes.origin_of(node).site)
    }
}
