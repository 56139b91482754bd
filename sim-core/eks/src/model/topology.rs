//! A model's traffic as `sim-traffic` takes it.

use super::Model;
use sim_traffic::{LayoutError, ServiceId, Topology};

impl Model {
    /// Checks the limits of the traffic.
    ///
    /// # Errors
    /// The first limit that it exceeds.
    pub fn check_traffic(&self) -> Result<(), LayoutError> {
        self.traffic_topology().check()
    }

    /// The plan's layout, with what the objects add to it.
    pub(crate) fn traffic_topology(&self) -> Topology {
        let traffic = self.full_traffic();
        let mut topology = Topology::from(self.layout_of(&traffic));
        for (service, members) in topology.services.iter_mut().zip(self.service_members()) {
            service.members = members.into_iter().map(|server| ServiceId(server as u16)).collect();
        }
        self.add_call_graph(&traffic, &mut topology);
        self.connect_to_dependencies(&mut topology);
        let parameters = &self.parameters;
        topology.tcp.syn_timeout = parameters.connection.syn_retry;
        topology.tcp.timeout_max = parameters.network.rto_max;
        topology.tcp.give_up = parameters.network.tcp_give_up;
        topology
    }
}
