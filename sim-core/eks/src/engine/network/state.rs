//! What there is in the network beside its zones and the VPC: the interfaces of the API, addresses, names and registries.

use crate::cause::Cause;
use crate::engine::clients::external::External;
use crate::engine::ec2::api::Ec2Api;
use crate::engine::kubelet::registry::Registries;
use crate::engine::network::coredns::CoreDns;
use crate::engine::network::dns::{Address, Addressed, Addresses, Dns};
use crate::engine::network::interfaces::Interfaces;
use crate::engine::network::regions::Distances;
use crate::engine::network::vpc::{DnsView, SiteId, Vpc};
use crate::engine::network::vpc_cni::PoolSettings;
use crate::engine::network::zones::{Legs, Origin};
use crate::engine::settings::{coredns_of, pool_settings, registry_limits};
use crate::parameters::Parameters;
use crate::plan::{Plan, ZoneId};
use sim_kernel::{Law, RunKey};
use std::sync::LazyLock;

/// The network beside its zones and the VPC.
#[derive(Clone)]
pub(crate) struct Network {
    /// The interfaces that EKS owns in the cluster's subnets.
    pub interfaces: Interfaces,
    /// Name resolution of the endpoint.
    pub dns: Dns,
    /// The DNS server of the cluster.
    pub coredns: CoreDns,
    /// Who images come from.
    pub registries: Registries,
    /// The calls to EC2 that the account of the nodes may make.
    pub ec2: Ec2Api,
    /// By offering: what the VPC CNI is told.
    pub pool_settings: Vec<PoolSettings>,
    /// By subnet: why nodes do not get the addresses that they ask for.
    pub address_stories: Vec<Cause>,
    /// The last change of who may reach the endpoint: what closed ways name as their cause.
    pub vpc_story: Cause,
    /// Which sites were said to have no way to the endpoint, by the facts that say so.
    pub site_stories: Vec<(SiteId, Cause)>,
}

impl Network {
    /// The network of a plan, with interfaces of the API servers and the addresses of their load balancer.
    pub fn new(
        plan: &Plan,
        vpc: &Vpc,
        servers: &[ZoneId],
        addresses: Addresses,
        clients: &[External],
        key: RunKey,
    ) -> Self {
        let (parameters, zones) = (&plan.parameters, plan.cluster.zones.len());
        let interfaces = Interfaces::of_servers(vpc.network(), servers);
        let views = views(vpc, zones, clients);
        Network {
            dns: Dns::new((addresses, interfaces.named()), &views, zones, &parameters.dns, key),
            interfaces,
            coredns: CoreDns::new(coredns_of(plan)),
            registries: Registries::new(&registry_limits(plan)),
            ec2: Ec2Api::new(parameters.vpc_cni.ec2_rate, parameters.vpc_cni.ec2_burst),
            pool_settings: pool_settings(plan),
            address_stories: vec![None; plan.cluster.network.subnets.len()],
            vpc_story: None,
            site_stories: Vec::new(),
        }
    }

    /// The zone of what has an address.
    pub(crate) fn zone_of_address(&self, address: Address) -> ZoneId {
        match address.of() {
            Addressed::Balancer(zone) => zone,
            Addressed::Interface(place) => self.interfaces.at(place).zone,
        }
    }

    /// Why rules or routes close the way of a site: what was last said of it, or else of the VPC.
    pub(crate) fn blocked_cause(&self, site: SiteId) -> Cause {
        let said = self.site_stories.iter().rev().find(|(of, _)| *of == site).and_then(|(_, cause)| *cause);
        said.or(self.vpc_story)
    }

    /// Returns the legs from a client to an API server in zone `to`: through the load balancer, and a NAT gateway if
    /// the client's route has one, or through a network interface in the VPC.
    #[inline]
    pub(crate) fn legs(&self, vpc: &Vpc, origin: Origin, through: Address, to: ZoneId) -> Legs {
        match through.of() {
            Addressed::Balancer(zone) => match vpc.ways(origin.site).public_nat {
                Some(nat) => Legs::over(origin.place, &[vpc.zone_of_nat(nat), zone, to]),
                None => Legs::over(origin.place, &[zone, to]),
            },
            Addressed::Interface(place) => {
                let zone = self.interfaces.at(place).zone;
                let zones = [zone, to];
                Legs::over(origin.place, if zone == to { &zones[..1] } else { &zones })
            }
        }
    }
}

/// The distances between the plan's zones: those that were measured, unless the user says otherwise.
pub(crate) fn distances(plan: &Plan, key: RunKey) -> Distances {
    let network = &plan.parameters.network;
    // Parsing all defaults takes a fiftieth of a small run.
    static DEFAULT: LazyLock<Law> = LazyLock::new(|| Parameters::default().network.rtt_between_zones);
    let is_set = network.rtt_between_zones != *DEFAULT;
    match network.regional_distances && !is_set {
        true => Distances::of(&plan.cluster.region, plan.cluster.zones.len(), key),
        false => Distances::unknown(),
    }
}

/// Which answer each resolver gets: those of the zones, then those of the external clients.
fn views(vpc: &Vpc, zones: usize, externals: &[External]) -> Vec<DnsView> {
    let hosts = externals.iter().map(|external| vpc.view(external.origin.site));
    std::iter::repeat_n(vpc.view_inside(), zones).chain(hosts).collect()
}
