//! The state of the VPC during a run: its hosts, the destinations that each host may reach, and the access mode of the
//! API endpoint.
//!
//! A [`Site`] is a set of hosts with the same routes and security groups, for example the nodes of one node group in
//! one subnet. A security rule allows traffic from such a set only if the rule covers all of its addresses. Every new
//! connection looks up the destinations that its hosts may reach, so these destinations are cached, and recomputed
//! after each change to the VPC.

mod nat;
mod network_acls;
mod routing;

use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::network::api_endpoint_dns::{Address, AddressOwner};
use crate::engine::network::interfaces::Interfaces;
use crate::ids::NodeId;
use crate::model::Model;
use crate::objects::VpcFacts;
use crate::parameters::NetworkParameters;
use crate::plan::{
    AwsService, Client, ClientLocation, Cluster, Connection, EndpointAccess, Family, Network, Plan, Rule, Webhook,
    ZoneId,
};
use ipnet::IpNet;
pub use nat::NatGateways;
pub(crate) use network_acls::{NetworkAcl, SubnetRef};
use sim_kernel::{Distribution, SimTime};
use std::net::IpAddr;

/// A set of hosts that share routes and security groups: the nodes of one node group in one subnet, an external client,
/// or the control plane's network interfaces.
#[derive(Clone, Debug)]
pub struct Site {
    /// The display name of the hosts.
    pub name: String,
    /// The network location of the hosts.
    pub at: SiteLocation,
}

/// The network location of the hosts of a [`Site`].
#[derive(Clone, Debug, PartialEq)]
pub enum SiteLocation {
    /// The hosts are on the internet, at this address.
    Internet(IpAddr),
    /// The hosts are in a network that is connected to the VPC.
    Connected {
        /// The network's index in [`Network::connected`].
        network: usize,
        /// The IP address of the hosts.
        address: IpAddr,
    },
    /// The hosts are in a subnet of the VPC.
    Subnet {
        /// The subnet's index in [`Network::subnets`].
        subnet: usize,
        /// The IP address if the [`Site`] is a single host, or `None` if it has many hosts.
        address: Option<IpAddr>,
        /// The indices of the hosts' security groups.
        groups: Vec<usize>,
    },
    /// The network interfaces that EKS creates in the VPC for the control plane.
    Interfaces,
}

/// The ID of a [`Site`], which is a set of hosts with the same routes and security groups.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SiteId(pub u16);

impl SiteId {
    /// The ID of the [`Site`] that consists of the control plane's network interfaces.
    pub const CONTROL_PLANE: SiteId = SiteId(0);

    /// Returns the ID as an index.
    pub fn index(self) -> usize {
        self.0 as usize
    }
}

/// The addresses that the API endpoint's DNS name resolves to for a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DnsView {
    /// The public addresses of the load balancer.
    Public,
    /// The private addresses of the control plane's network interfaces in the VPC.
    Private,
    /// The name does not resolve.
    Nothing,
}

/// The destination of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    /// A public address of the API endpoint.
    PublicEndpoint,
    /// A network interface of the control plane, on port 443.
    Interface,
    /// A port on the hosts of a [`Site`].
    Host(SiteId, u16),
    /// An AWS service.
    Service(AwsService),
    /// Any public IPv4 address, on port 443.
    Internet,
}

/// The destinations that the hosts of a [`Site`] may reach, according to routes and security rules.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SiteAccess {
    /// Whether the hosts may connect to the public API endpoint.
    pub public: bool,
    /// Whether the hosts may connect to the control plane's network interfaces.
    pub private: bool,
    /// The NAT gateway on the route to the public endpoint.
    pub public_nat: Option<u8>,
    /// The NAT gateway on the route to AWS services.
    pub nat: Option<u8>,
    /// Whether the hosts may open HTTPS connections to the internet.
    pub internet: bool,
    /// The bit set of accessible AWS services, indexed as in [`AwsService::ALL`].
    allowed_services: u16,
    /// The bit set of services that have no working VPC endpoint. Calls to these services go through the internet.
    services_via_internet: u16,
}

impl SiteAccess {
    /// Returns whether the hosts can reach an AWS service. `has_egress` says whether their route to the internet works.
    pub fn reaches(self, service: AwsService, has_egress: bool) -> bool {
        let bit = 1 << service as u16;
        self.allowed_services & bit != 0 && (has_egress || self.services_via_internet & bit == 0)
    }
}

/// The state of the VPC.
#[derive(Clone, Debug)]
pub struct Vpc {
    network: Network,
    sites: Vec<Site>,
    access_by_host_set: Vec<SiteAccess>,
    /// For each node group and then each Fargate profile, the ID of the [`Site`] that holds its nodes in its first
    /// zone. The nodes in its other zones have the consecutive IDs after that one.
    first_host_set_by_group: Vec<u16>,
    /// The ID of the [`Site`] of the first external client.
    first_client_host_set: u16,
    nat_gateways: NatGateways,
    /// The network ACLs of the active faults, oldest first.
    acls: Vec<NetworkAcl>,
    /// The number of active faults on each service's VPC endpoint.
    vpc_endpoint_faults: Vec<u32>,
    /// The known security groups of the services' VPC endpoints.
    endpoint_groups: Vec<(AwsService, usize)>,
    /// The API endpoint's access mode that the DNS records reflect. During an update of the access mode, the DNS
    /// records switch to the new mode before the update ends.
    access_in_dns: EndpointAccess,
    access_update: Option<AccessUpdate>,
    access_update_count: u32,
    /// For each admission webhook, the nodes on which the API servers can reach it.
    webhook_access: Vec<WebhookAccess>,
    /// The address ranges of each [`Site`], by IP family.
    address_ranges: Vec<[Vec<IpNet>; 2]>,
}

/// The port of an admission webhook, and the nodes on which the API servers can reach that port.
#[derive(Clone, Debug)]
struct WebhookAccess {
    port: u16,
    /// Whether the API servers can reach the webhook's port, for each [`Site`] that contains nodes.
    is_reachable_by_host_set: Vec<bool>,
}

/// An endpoint access update in progress.
#[derive(Clone, Debug)]
struct AccessUpdate {
    target: EndpointAccess,
    started_at: SimTime,
    cause: Cause,
}

impl Vpc {
    /// Creates the VPC at the start of a run.
    pub(crate) fn of(model: &Model) -> Self {
        Self::with_hosts(&model.cluster, &model.clients, &model.webhooks, &model.objects.vpc)
    }

    pub(crate) fn with_hosts(cluster: &Cluster, clients: &[Client], webhooks: &[Webhook], facts: &VpcFacts) -> Self {
        let network = cluster.network.clone();
        let mut sites = vec![Site { name: "control plane".to_owned(), at: SiteLocation::Interfaces }];
        let mut first_host_set_by_group = Vec::new();
        for group in &cluster.node_groups {
            first_host_set_by_group.push(sites.len() as u16);
            for (zone, subnet) in group.zones.iter().zip(&group.subnets) {
                let name = format!("nodes of {} in {}", group.name, zone_name(cluster, *zone));
                let at = SiteLocation::Subnet { subnet: *subnet, address: None, groups: group.security_groups.clone() };
                sites.push(Site { name, at });
            }
        }
        for profile in &cluster.fargate_profiles {
            first_host_set_by_group.push(sites.len() as u16);
            for (zone, subnet) in profile.zones.iter().zip(&profile.subnets) {
                let name = format!("nodes of Fargate profile {} in {}", profile.name, zone_name(cluster, *zone));
                let at = SiteLocation::Subnet { subnet: *subnet, address: None, groups: vec![Network::CLUSTER_GROUP] };
                sites.push(Site { name, at });
            }
        }
        let first_client_host_set = sites.len() as u16;
        sites.extend(clients.iter().map(site_of_client));
        let access_in_dns = network.access.clone();
        let mut vpc = Vpc {
            nat_gateways: NatGateways::new(network.nat_gateways.len()),
            acls: Vec::new(),
            endpoint_groups: facts.endpoint_groups.clone(),
            vpc_endpoint_faults: vec![0; AwsService::ALL.len()],
            access_by_host_set: Vec::new(),
            network,
            sites,
            first_host_set_by_group,
            first_client_host_set,
            access_in_dns,
            access_update: None,
            access_update_count: 0,
            webhook_access: webhooks
                .iter()
                .map(|webhook| WebhookAccess { port: webhook.port, is_reachable_by_host_set: Vec::new() })
                .collect(),
            address_ranges: Vec::new(),
        };
        let ranges_by_family =
            |site| [Family::IPv4, Family::IPv6].map(|family| Vpc::address_ranges_of(&vpc.network, site, family));
        vpc.address_ranges = vpc.sites.iter().map(ranges_by_family).collect();
        vpc.recompute_access();
        vpc
    }

    /// Returns the current network configuration.
    pub fn network(&self) -> &Network {
        &self.network
    }

    /// Returns every [`Site`] with its ID.
    pub fn sites(&self) -> impl Iterator<Item = (SiteId, &Site)> {
        (0u16..).map(SiteId).zip(&self.sites)
    }

    /// Returns every [`Site`] except that of the control plane: first the nodes, then the external clients.
    pub(super) fn client_and_node_sites(&self) -> impl Iterator<Item = (SiteId, &Site)> {
        self.sites().skip(1)
    }

    /// Returns the [`Site`] with this ID.
    pub fn site(&self, site: SiteId) -> &Site {
        &self.sites[site.index()]
    }

    /// Returns the ID of the [`Site`] that consists of a node group's nodes in the group's `nth` zone. `group` is an
    /// index into the node groups followed by the Fargate profiles.
    pub fn nodes(&self, group: usize, nth: usize) -> SiteId {
        SiteId(self.first_host_set_by_group[group] + nth as u16)
    }

    /// Returns the ID of the [`Site`] that consists of a node group's nodes in `zone`, which must be one of its zones.
    #[inline]
    pub(super) fn nodes_in_zone(&self, cluster: &Cluster, group: usize, zone: ZoneId) -> SiteId {
        let (zones, _) = cluster.places_of(group);
        self.nodes(group, zones.iter().position(|known| *known == zone).expect("a node is in a zone of its group"))
    }

    /// Returns the name of the node group whose nodes form `site`, or `None` if the hosts are not nodes.
    pub fn group_of<'p>(&self, plan: &'p Plan, site: SiteId) -> Option<&'p str> {
        Some(plan.cluster.class_name(self.class_of(site)?))
    }

    /// Returns the index of the node group or Fargate profile whose nodes form `site`.
    pub(super) fn class_of(&self, site: SiteId) -> Option<usize> {
        let class = self.first_host_set_by_group.partition_point(|first| *first <= site.0).checked_sub(1)?;
        (site.0 < self.first_client_host_set).then_some(class)
    }

    /// Returns the [`Site`] of the external client with this index in [`Plan::clients`].
    pub fn client(&self, index: usize) -> SiteId {
        SiteId(self.first_client_host_set + index as u16)
    }

    /// Returns whether routes and security rules let the API servers call a webhook's pods on the nodes of `site`.
    pub fn admits_webhook(&self, webhook: usize, site: SiteId) -> bool {
        // The list omits the first site, which is the control plane.
        self.webhook_access[webhook].is_reachable_by_host_set[site.index() - 1]
    }

    /// Returns whether routes and security rules allow new connections from the hosts of `site` to `address`.
    #[inline]
    pub(crate) fn allows_connection(&self, site: SiteId, address: Address) -> bool {
        let access = self.access_of(site);
        match address.of() {
            AddressOwner::Balancer(_) => access.public,
            AddressOwner::Interface(_) => access.private,
        }
    }

    /// Returns the index in [`Plan::clients`] of the external client whose hosts form `site`.
    pub fn kind_of(&self, site: SiteId) -> usize {
        usize::from(site.0 - self.first_client_host_set)
    }

    /// Returns the subnet that contains the hosts of `site`, if there is exactly one.
    pub fn subnet_of(&self, site: SiteId) -> Option<usize> {
        match &self.sites[site.index()].at {
            SiteLocation::Subnet { subnet, .. } => Some(*subnet),
            _ => None,
        }
    }

    /// Returns the destinations that the hosts of `site` may reach, according to routes and security rules.
    pub fn access_of(&self, site: SiteId) -> SiteAccess {
        self.access_by_host_set[site.index()]
    }

    /// Returns the kind of address that the API endpoint's DNS name resolves to for the hosts of `site`.
    pub fn view(&self, site: SiteId) -> DnsView {
        let is_inside = matches!(self.sites[site.index()].at, SiteLocation::Subnet { .. } | SiteLocation::Interfaces);
        let dns = self.network.dns;
        if is_inside && !dns.support {
            return DnsView::Nothing;
        }
        match (self.access_in_dns.public, self.access_in_dns.private) {
            (_, true) if is_inside && dns.hostnames => DnsView::Private,
            (true, _) => DnsView::Public,
            (false, true) => DnsView::Private, // Public DNS returns the private addresses.
            (false, false) => DnsView::Nothing,
        }
    }

    /// Returns whether a node group's nodes in `zone` can join the cluster. The nodes must be able to reach the API
    /// endpoint and the required AWS services.
    pub fn can_nodes_join(&self, plan: &Plan, group: usize, zone: ZoneId) -> bool {
        let (zones, _) = plan.cluster.places_of(group);
        let Some(nth) = zones.iter().position(|known| *known == zone) else { return false };
        let site = self.nodes(group, nth);
        self.reaches_endpoint(site)
            && services_to_join(&plan.cluster, group).all(|service| self.access_of(site).reaches(service, true))
    }

    /// Returns whether routes and security rules let the hosts of `site` reach the API endpoint by its name.
    pub(crate) fn reaches_endpoint(&self, site: SiteId) -> bool {
        match self.view(site) {
            DnsView::Public => self.access_of(site).public,
            DnsView::Private => self.access_of(site).private,
            DnsView::Nothing => false,
        }
    }

    /// Returns the security groups of the hosts of `site`.
    pub(super) fn security_groups_of(&self, site: SiteId) -> &[usize] {
        match &self.site(site).at {
            SiteLocation::Internet(_) | SiteLocation::Connected { .. } => &[],
            SiteLocation::Interfaces => &self.network.control_plane_groups,
            SiteLocation::Subnet { groups, .. } => groups,
        }
    }

    /// Returns the known security groups of a destination.
    pub(super) fn security_groups_at(&self, target: Target) -> Vec<usize> {
        match target {
            Target::PublicEndpoint | Target::Internet => Vec::new(),
            Target::Interface => self.network.control_plane_groups.clone(),
            Target::Host(site, _) => self.security_groups_of(site).to_vec(),
            Target::Service(service) => {
                self.endpoint_groups.iter().filter(|(of, _)| *of == service).map(|(_, group)| *group).collect()
            }
        }
    }

    /// Returns the destinations that the nodes of a node group or Fargate profile in `zone` may reach.
    pub(crate) fn access_of_nodes(&self, plan: &Plan, group: usize, zone: ZoneId) -> SiteAccess {
        self.access_of(self.nodes_in_zone(&plan.cluster, group, zone))
    }

    /// Returns the kind of address that the API endpoint's DNS name resolves to inside the VPC.
    pub fn view_inside(&self) -> DnsView {
        self.view(SiteId::CONTROL_PLANE)
    }

    /// Returns the distribution of the round-trip time between the external client at `site` and the AWS Region.
    pub fn external_round_trip<'p>(&self, site: SiteId, parameters: &'p NetworkParameters) -> &'p Distribution {
        let SiteLocation::Connected { network, .. } = &self.sites[site.index()].at else {
            return &parameters.rtt_internet;
        };
        match self.network.connected[*network].kind {
            Connection::Vpn => &parameters.rtt_internet,
            Connection::DirectConnect => &parameters.rtt_direct_connect,
            Connection::Peering => &parameters.rtt_peering,
        }
    }

    /// Returns the zone of the hosts of `site`, or `None` if they are not in a single subnet of the VPC.
    pub fn zone_of(&self, site: SiteId) -> Option<ZoneId> {
        match &self.sites[site.index()].at {
            SiteLocation::Subnet { subnet, .. } => Some(self.network.subnets[*subnet].zone),
            _ => None,
        }
    }

    /// Starts an update of the API endpoint's access mode, and returns the update's sequence number. At first, a client
    /// has access if either the old or the new mode allows it. The DNS records do not change yet.
    pub fn begin_update(&mut self, mut target: EndpointAccess, now: SimTime, cause: Cause) -> u32 {
        target.put_in_order();
        let access = &mut self.network.access;
        if !access.public {
            access.public_cidrs.clear(); // The CIDRs had no effect while public access was off.
        }
        if target.public {
            access.public_cidrs.extend(target.public_cidrs.iter().copied());
        }
        access.public |= target.public;
        access.private |= target.private;
        access.put_in_order();
        self.access_update_count += 1;
        self.access_update = Some(AccessUpdate { target, started_at: now, cause });
        self.recompute_access();
        self.access_update_count
    }

    /// Returns the start time and cause of the endpoint access update in progress, if any.
    pub fn update(&self) -> Option<(SimTime, Cause)> {
        self.access_update.as_ref().map(|update| (update.started_at, update.cause))
    }

    /// Switches the API endpoint's DNS records to the access mode that the update in progress requests.
    pub fn switch_endpoint_dns(&mut self) {
        if let Some(update) = &self.access_update {
            self.access_in_dns = update.target.clone();
        }
    }

    /// Revokes the access that only the API endpoint's previous access mode granted. Returns whether any access was
    /// revoked.
    pub fn revoke_previous_access(&mut self) -> bool {
        let Some(update) = &self.access_update else { return false };
        let previous = std::mem::replace(&mut self.network.access, update.target.clone());
        self.recompute_access();
        previous != self.network.access
    }

    /// Finishes the endpoint access update, so that another can start.
    pub fn finish_update(&mut self) {
        self.access_update = None;
    }

    /// Adds an inbound rule to a security group. Returns false if the rule already exists.
    pub fn allow(&mut self, group: usize, rule: Rule) -> bool {
        let rules = &mut self.network.security_groups[group].inbound;
        let is_new = !rules.contains(&rule);
        if is_new {
            rules.push(rule);
        }
        self.recompute_access();
        is_new
    }

    /// Removes an inbound rule from a security group. Returns false if the rule does not exist.
    pub fn revoke(&mut self, group: usize, rule: &Rule) -> bool {
        let rules = &mut self.network.security_groups[group].inbound;
        let found = rules.iter().position(|known| known == rule);
        if let Some(at) = found {
            rules.remove(at);
        }
        self.recompute_access();
        found.is_some()
    }

    /// Starts a fault on a NAT gateway if `fails` is true, or ends one if it is false.
    pub fn update_nat_fault_count(&mut self, nat: usize, fails: bool) {
        self.nat_gateways.update_fault_count(nat, fails);
    }

    /// Returns the zone of a NAT gateway.
    pub fn zone_of_nat(&self, nat: u8) -> ZoneId {
        self.network.nat_gateways[nat as usize].zone
    }

    /// Returns whether a NAT gateway has no active fault.
    pub fn nat_is_up(&self, nat: usize) -> bool {
        self.nat_gateways.is_up(nat)
    }

    /// Returns the number of provisioned NAT gateways. A regional gateway counts once per zone.
    pub fn provisioned_nat_count(&self) -> u64 {
        (0..self.network.nat_gateways.len()).filter(|nat| self.nat_gateways.is_there(*nat)).count() as u64
    }

    /// Sets the zones in which a regional NAT gateway is present at the start of the run.
    pub fn initialize_regional_nat(&mut self, zones: &[ZoneId]) {
        self.nat_gateways.initialize_presence(|nat| zones.contains(&self.network.nat_gateways[nat].zone));
        self.recompute_access();
    }

    /// Starts to expand a regional NAT gateway to `zone`. Returns the index of the zone's gateway, or `None` if no
    /// expansion starts.
    pub fn start_nat_expansion(&mut self, zone: ZoneId) -> Option<u8> {
        let nat = self.network.nat_gateways.iter().position(|nat| nat.zone == zone)?;
        (self.network.regional_nat && self.nat_gateways.start_expansion(nat)).then_some(nat as u8)
    }

    /// Completes a regional NAT gateway's expansion to a zone.
    pub fn finish_nat_expansion(&mut self, nat: u8) {
        self.nat_gateways.finish_expansion(nat as usize);
    }

    /// Returns the NAT gateway that currently carries the traffic routed to `nat`. A regional NAT gateway may carry the
    /// traffic in a different zone.
    pub fn serving_nat(&self, nat: u8) -> u8 {
        self.nat_gateways.serving(nat as usize) as u8
    }

    /// Returns the NAT gateway that should carry the traffic routed to `nat`: `nat` itself if it works, otherwise a
    /// working gateway in another zone.
    pub fn wanted_nat(&self, nat: u8, is_up: impl Fn(u8) -> bool) -> u8 {
        self.nat_gateways.wanted(nat as usize, |other| is_up(other as u8)) as u8
    }

    /// Redirects the traffic of a regional NAT gateway from one zone to another. `nat` and `to` are the indices of the
    /// gateway in the two zones.
    pub fn reroute_nat(&mut self, nat: u8, to: u8) {
        self.nat_gateways.reroute(nat as usize, to as usize);
        self.recompute_access();
    }

    /// Starts a fault on a service's VPC endpoint if `fails` is true, or ends one if it is false.
    pub fn update_endpoint_fault_count(&mut self, service: AwsService, fails: bool) {
        let down = &mut self.vpc_endpoint_faults[service as usize];
        *down = if fails { *down + 1 } else { down.saturating_sub(1) };
        self.recompute_access();
    }

    /// Returns whether a service has a working VPC endpoint.
    pub fn has_endpoint(&self, service: AwsService) -> bool {
        self.network.vpc_endpoints.contains(&service) && self.vpc_endpoint_faults[service as usize] == 0
    }

    fn recompute_access(&mut self) {
        let mut all: Vec<SiteAccess> = Vec::with_capacity(self.sites.len());
        for (index, site) in self.sites.iter().enumerate() {
            // Node groups usually share their subnets and security groups, and then also their access.
            let access = match self.sites[..index].iter().position(|earlier| earlier.at == site.at) {
                Some(earlier) => all[earlier],
                None => self.compute_access(SiteId(index as u16)),
            };
            all.push(access);
        }
        self.access_by_host_set = all;
        for webhook in 0..self.webhook_access.len() {
            let port = self.webhook_access[webhook].port;
            let is_reachable =
                |site| self.trace_connection(SiteId::CONTROL_PLANE, Target::Host(SiteId(site), port)).closed.is_none();
            self.webhook_access[webhook].is_reachable_by_host_set =
                (1..self.first_client_host_set).map(is_reachable).collect();
        }
    }

    fn compute_access(&self, site: SiteId) -> SiteAccess {
        if site == SiteId::CONTROL_PLANE {
            return SiteAccess { public: true, private: true, allowed_services: u16::MAX, ..SiteAccess::default() };
        }
        let public = self.trace_connection(site, Target::PublicEndpoint);
        let private = self.trace_connection(site, Target::Interface);
        let egress = self.route_to_internet(site, Family::IPv4).ok();
        let mut access = SiteAccess {
            public: public.closed.is_none(),
            private: private.closed.is_none(),
            public_nat: public.nat.map(|nat| nat as u8),
            internet: egress.is_some() && self.allows_internet_egress(site),
            nat: egress.and_then(|out| out.nat()).map(|nat| nat as u8),
            ..SiteAccess::default()
        };
        for service in AwsService::ALL {
            let trace = self.trace_connection(site, Target::Service(service));
            let bit = 1 << service as u16;
            if trace.closed.is_none() {
                access.allowed_services |= bit;
            }
            if !self.has_endpoint(service) {
                access.services_via_internet |= bit;
            }
        }
        access
    }

    /// Activates a regional NAT gateway in every zone that has nodes or EKS network interfaces at the start of the run.
    pub(crate) fn activate_regional_nat_gateway(
        &mut self,
        model: &Model,
        cluster: &ClusterState,
        interfaces: &Interfaces,
    ) {
        if !model.cluster.network.regional_nat {
            return;
        }
        let node_zones = (0..cluster.node_count()).map(|node| cluster.zone_of(NodeId(node)));
        let interface_zones =
            interfaces.all().filter(|(_, interface)| interface.exists).map(|(_, interface)| interface.zone);
        let zones: Vec<ZoneId> = node_zones.chain(interface_zones).collect();
        self.initialize_regional_nat(&zones);
    }

    pub(super) fn update_nat_fault_counts(&mut self, zone: Option<ZoneId>, fails: bool) {
        for nat in 0..self.network().nat_gateways.len() {
            let gateway_zone = self.network().nat_gateways[nat].zone;
            if zone.is_none_or(|zone| zone == gateway_zone) {
                self.update_nat_fault_count(nat, fails);
            }
        }
    }
}

fn site_of_client(client: &Client) -> Site {
    let at = match &client.place {
        ClientLocation::Internet(address) => SiteLocation::Internet(*address),
        ClientLocation::Connected { network, address } => {
            SiteLocation::Connected { network: *network, address: *address }
        }
        ClientLocation::Subnet { subnet, address, groups } => {
            SiteLocation::Subnet { subnet: *subnet, address: Some(*address), groups: groups.clone() }
        }
    };
    Site { name: client.name.clone(), at }
}

fn zone_name(cluster: &Cluster, zone: ZoneId) -> &str {
    cluster.zones.get(zone.index()).map_or("?", |zone| zone.name.as_str())
}

/// Returns the services without which the nodes of a node group or Fargate profile start no pod. Fargate runs neither
/// the bootstrap of an AMI nor `aws-node`, which are what calls EC2.
pub(super) fn services_to_join(cluster: &Cluster, class: usize) -> impl Iterator<Item = AwsService> + use<> {
    let is_fargate = class >= cluster.node_groups.len();
    AwsService::OF_NODES.into_iter().filter(move |service| !is_fargate || *service != AwsService::Ec2)
}
