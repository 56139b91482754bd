//! Converts a model's traffic to a `sim-traffic` topology.

use super::Model;
use crate::objects::target_group_defaults::first_health_check_delay;
use crate::objects::{ClientDial, LoadBalancerSettings};
use crate::parameters::{AlbParameters, ClassicLbParameters};
use crate::plan::ZoneId;
use crate::plan::traffic::LoadBalancer;
use sim_kernel::{Distribution, SimDuration};
use sim_traffic::{Balancer, BalancerKind, Dial, LayoutError, ServiceId, Topology};

impl Model {
    /// Validates the traffic against the simulator's limits.
    ///
    /// # Errors
    /// Returns the first limit that is exceeded.
    pub fn check_traffic(&self) -> Result<(), LayoutError> {
        self.traffic_topology().check()
    }

    /// Returns the topology for the traffic simulation. It combines the plan's traffic with the settings in the model's
    /// objects.
    pub(crate) fn traffic_topology(&self) -> Topology {
        let traffic = self.full_traffic();
        let mut topology = Topology::from(self.traffic_layout_for(&traffic));
        for (service, members) in topology.services.iter_mut().zip(self.service_members()) {
            service.members = members.into_iter().map(|server| ServiceId(server as u16)).collect();
        }
        self.add_call_graph(&traffic, &mut topology);
        self.add_proxies(&traffic, &mut topology);
        self.multiplex_dependency_connections(&mut topology);
        self.derive_registration_times(&mut topology);
        self.limit_load_balancer_zones(&mut topology);
        let parameters = &self.parameters;
        topology.tcp.syn_timeout = parameters.connection.syn_retry;
        topology.tcp.timeout_max = parameters.network.rto_max;
        topology.tcp.give_up = parameters.network.tcp_give_up;
        topology.dial = match self.objects.client_dial {
            ClientDial::Sequential => Dial::Sequential,
            ClientDial::HappyEyeballs => Dial::HappyEyeballs,
            ClientDial::OneAddress => Dial::OneAddress,
        };
        topology
    }

    /// Returns the key in `objects.traffic.load_balancers` for the zones of a load balancer in front of `workload`.
    pub fn load_balancer_key(&self, workload: usize, name: &str) -> Option<String> {
        Some(format!("{}/{name}", self.deployments.get(workload)?.namespace))
    }

    /// Returns the zones of an entry of `traffic.load_balancers`, or `None` if it uses all zones of the cluster.
    pub fn limited_zones_of(&self, balancer: &LoadBalancer) -> Option<&LoadBalancerSettings> {
        let all = Some(&self.objects.traffic.load_balancers).filter(|all| !all.is_empty())?;
        let key = self.load_balancer_key(self.traffic.servers.get(balancer.server)?.deployment, &balancer.name)?;
        all.get(&key).filter(|settings| settings.limits_zones())
    }

    fn limit_load_balancer_zones(&self, topology: &mut Topology) {
        let convert = |zones: &[ZoneId]| zones.iter().map(|zone| sim_traffic::ZoneId(zone.0)).collect();
        for (index, balancer) in self.traffic.load_balancers.iter().enumerate() {
            let Some(settings) = self.limited_zones_of(balancer) else { continue };
            topology.groups[index].target_zones = convert(&settings.target_zones);
            if !settings.zones.is_empty() {
                let shared = topology.layout.groups[index].balancer;
                topology.layout.balancers[shared.index()].zones = convert(&settings.zones);
            }
        }
    }

    /// Derives the registration time of each target group from its health check interval.
    fn derive_registration_times(&self, topology: &mut Topology) {
        for (options, group) in topology.groups.iter_mut().zip(&topology.layout.groups) {
            let balancer = &topology.layout.balancers[group.balancer.index()];
            if let Some(delay) = derived_registration_time(balancer, group.check.interval) {
                options.registration = Some(delay);
            }
        }
    }
}

/// Returns the delay from a target's registration to its first health check, which runs within one check `interval`.
/// Returns `None` if the user has set the registration time, and for an NLB, whose time is measured and much longer.
fn derived_registration_time(balancer: &Balancer, interval: SimDuration) -> Option<Distribution> {
    let default = match balancer.kind {
        BalancerKind::Application => AlbParameters::default().registration_time,
        BalancerKind::ClassicTcp | BalancerKind::ClassicHttp => ClassicLbParameters::default().registration_time,
        BalancerKind::Network => return None,
    };
    (balancer.registration == default).then(|| first_health_check_delay(interval))
}
