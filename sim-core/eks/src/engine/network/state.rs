//! The network state apart from the zones and the VPC: interfaces, addresses, DNS, image registries and zonal shift.

use crate::cause::Cause;
use crate::engine::clients::external::ExternalClientState;
use crate::engine::ec2::api::Ec2Api;
use crate::engine::kubelet::registry_rate_limits::RegistryRateLimiters;
use crate::engine::metrics::timeline::Timeline;
use crate::engine::network::api_endpoint_dns::{Address, AddressOwner, Addresses, Dns};
use crate::engine::network::coredns::CoreDns;
use crate::engine::network::interfaces::Interfaces;
use crate::engine::network::regions::Distances;
use crate::engine::network::vpc::{DnsView, SiteId, Vpc};
use crate::engine::network::vpc_cni::AddressPool;
use crate::engine::network::zonal_shift::ZonalShift;
use crate::engine::network::zones::{Legs, Origin};
use crate::engine::settings::{find_coredns_workload, registry_limits};
use crate::ids::ApiServerId;
use crate::model::Model;
use crate::parameters::Parameters;
use crate::plan::{Plan, ZoneId};
use crate::record::{EventKind, Weight};
use sim_kernel::{Distribution, RunKey, SimTime};
use std::sync::LazyLock;

/// The free addresses that an update needs in one subnet of each zone. EKS's errors ask for this, or for 5 in every
/// subnet (aws/containers-roadmap, issue 1693). The lower demand is assumed.
const ZONE_ADDRESSES_FOR_UPDATE: u64 = 2;

/// The network state apart from the zones and the VPC.
#[derive(Clone)]
pub(crate) struct Network {
    /// The interfaces that EKS owns in the cluster's subnets.
    pub interfaces: Interfaces,
    /// DNS resolution of the API endpoint.
    pub dns: Dns,
    /// The cluster's DNS server.
    pub coredns: CoreDns,
    /// The rate limiters of the image registries.
    pub registry_rate_limiters: RegistryRateLimiters,
    /// The EC2 API rate limits of the nodes' account.
    pub ec2_api: Ec2Api,
    /// For each subnet, the timeline event that explains why the VPC CNI fails to allocate addresses there.
    pub(super) allocation_failure_causes: Vec<Cause>,
    /// The timeline event of the last VPC change. Blocked connections cite this event as their cause.
    pub vpc_change_cause: Cause,
    /// The timeline events that reported the API endpoint as unreachable, each with the affected set of hosts.
    pub(super) unreachable_endpoint_causes: Vec<(SiteId, Cause)>,
    /// The VPC CNI's IP address pool on each node.
    pub(super) ip_address_pools: Vec<AddressPool>,
    /// The state of the zonal shift.
    pub(super) zonal_shift: ZonalShift,
}

impl Network {
    /// Creates the network state. `servers` has the zone of each API server, and `addresses` has the addresses of the
    /// load balancer in front of the servers.
    pub fn new(
        plan: &Plan,
        vpc: &Vpc,
        servers: &[ZoneId],
        addresses: Addresses,
        clients: &[ExternalClientState],
        key: RunKey,
    ) -> Self {
        let (parameters, zones) = (&plan.parameters, plan.cluster.zones.len());
        let interfaces = Interfaces::of_servers(vpc.network(), servers);
        let views = resolver_dns_views(vpc, zones, clients);
        Network {
            dns: Dns::new((addresses, interfaces.dns_addresses()), &views, zones, &parameters.dns, key),
            interfaces,
            coredns: CoreDns::new(find_coredns_workload(plan)),
            registry_rate_limiters: RegistryRateLimiters::new(&registry_limits(plan)),
            ec2_api: Ec2Api::new(parameters.vpc_cni.ec2_rate, parameters.vpc_cni.ec2_burst),
            allocation_failure_causes: vec![None; plan.cluster.network.subnets.len()],
            vpc_change_cause: None,
            unreachable_endpoint_causes: Vec::new(),
            ip_address_pools: Vec::new(),
            zonal_shift: ZonalShift::default(),
        }
    }

    pub(crate) fn zonal_shift(&self) -> &ZonalShift {
        &self.zonal_shift
    }

    /// Takes over the IP address pools of the nodes that exist at the start of the run.
    pub(crate) fn set_initial_address_pools(&mut self, pools: Vec<AddressPool>) {
        self.ip_address_pools = pools;
    }

    /// Gives a new node an empty IP address pool.
    pub(crate) fn on_node_added(&mut self) {
        self.ip_address_pools.push(AddressPool::new(SimTime::ZERO));
    }

    /// Returns the zone of the load balancer node or network interface that owns `address`.
    pub(crate) fn zone_of_address(&self, address: Address) -> ZoneId {
        match address.of() {
            AddressOwner::Balancer(zone) => zone,
            AddressOwner::Interface(slot) => self.interfaces.at(slot).zone,
        }
    }

    /// Returns the last timeline event that reported the API endpoint as unreachable for the hosts of `site`. Without
    /// such an event, returns the event of the last VPC change.
    pub(crate) fn cause_of_unreachable_endpoint(&self, site: SiteId) -> Cause {
        let reported = self
            .unreachable_endpoint_causes
            .iter()
            .rev()
            .find(|(blocked, _)| *blocked == site)
            .and_then(|(_, cause)| *cause);
        reported.or(self.vpc_change_cause)
    }

    /// Returns the zone-to-zone segments of the path from a client to an API server in zone `to`. For a public address,
    /// the path goes through the client's NAT gateway, if any, and the load balancer. For a private address, it goes
    /// through an EKS network interface.
    #[inline]
    pub(super) fn path_segments(&self, vpc: &Vpc, origin: Origin, through: Address, to: ZoneId) -> Legs {
        match through.of() {
            AddressOwner::Balancer(zone) => match vpc.access_of(origin.site).public_nat {
                Some(nat) => Legs::over(origin.place, &[vpc.zone_of_nat(nat), zone, to]),
                None => Legs::over(origin.place, &[zone, to]),
            },
            AddressOwner::Interface(slot) => {
                let zone = self.interfaces.at(slot).zone;
                let zones = [zone, to];
                Legs::over(origin.place, if zone == to { &zones[..1] } else { &zones })
            }
        }
    }

    /// Creates an interface for a new API server, if a control plane subnet has a free address.
    pub(crate) fn attach_api_server_eni(
        &mut self,
        vpc: &Vpc,
        timeline: &mut Timeline,
        now: SimTime,
        server: ApiServerId,
        zone: ZoneId,
        cause: Cause,
    ) {
        if self.interfaces.attach(vpc.network(), server, zone).is_none() {
            timeline.record(now, Weight::Turn, cause, EventKind::InterfaceNoAddress, u64::from(server.0), || {
                "a new API server gets no network interface in the VPC: the cluster subnets have no \
                     free IP addresses"
                    .to_owned()
            });
        }
    }

    /// Says why the control plane's subnets have too few free addresses for an update, if they have.
    pub(crate) fn address_shortage_for_update(&self, model: &Model, vpc: &Vpc) -> Option<String> {
        let (network, required) = (vpc.network(), model.parameters.endpoint.addresses_for_update);
        let mut total = 0;
        let mut most_free_by_zone = vec![0; model.cluster.zones.len()];
        for &subnet in &network.control_plane_subnets {
            // The simulated nodes may hold fewer addresses than the real ones.
            let observed = model.objects.vpc.free_addresses.iter().find(|(index, _)| *index == subnet);
            let free = u64::from(self.interfaces.free_in(subnet).min(observed.map_or(u32::MAX, |(_, free)| *free)));
            let most_free = &mut most_free_by_zone[network.subnets[subnet].zone.index()];
            *most_free = free.max(*most_free);
            total += free;
        }
        if total < required {
            return Some(format!("the cluster subnets have {total} free IP addresses, but {required} are required"));
        }
        let least = ZONE_ADDRESSES_FOR_UPDATE.min(required);
        let zone = network.control_plane_zones().into_iter().find(|zone| most_free_by_zone[zone.index()] < least)?;
        Some(format!(
            "no cluster subnet in {} has the {least} free IP addresses that are required",
            model.zone_name(zone)
        ))
    }
}

/// Returns the measured round-trip times between the region's zones, unless the user has set a round-trip time.
pub(crate) fn measured_zone_latencies(plan: &Plan, key: RunKey) -> Distances {
    let network = &plan.parameters.network;
    // Cached because parsing all defaults takes 2 % of a small run.
    static DEFAULT: LazyLock<Distribution> = LazyLock::new(|| Parameters::default().network.rtt_between_zones);
    let is_set = network.rtt_between_zones != *DEFAULT;
    match network.regional_distances && !is_set {
        true => Distances::of(&plan.cluster.region, plan.cluster.zones.len(), key),
        false => Distances::unknown(),
    }
}

/// Returns the kind of address that the API endpoint's name resolves to, for each DNS resolver. The list has one
/// resolver per zone, followed by one per external client.
fn resolver_dns_views(vpc: &Vpc, zones: usize, externals: &[ExternalClientState]) -> Vec<DnsView> {
    let hosts = externals.iter().map(|external| vpc.view(external.origin.site));
    std::iter::repeat_n(vpc.view_inside(), zones).chain(hosts).collect()
}
