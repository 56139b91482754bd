//! Converts a model's traffic to a `sim-traffic` topology.

use super::Model;
use crate::objects::target_group_defaults::first_health_check_delay;
use crate::parameters::{AlbParameters, ClassicLbParameters};
use sim_kernel::{Distribution, SimDuration};
use sim_traffic::{Balancer, BalancerKind, LayoutError, ServiceId, Topology};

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
        let parameters = &self.parameters;
        topology.tcp.syn_timeout = parameters.connection.syn_retry;
        topology.tcp.timeout_max = parameters.network.rto_max;
        topology.tcp.give_up = parameters.network.tcp_give_up;
        topology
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
