//! The free IP addresses that load balancers need in order to scale. An ALB or a Classic Load Balancer scales by adding
//! load balancer nodes. These take their addresses from subnets that the cluster also uses.

use crate::engine::traffic::simulations::TrafficKind;
use crate::engine::world::World;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

impl World {
    /// Checks that each zone has a subnet with enough free IP addresses for a load balancer to scale. Records a
    /// timeline event when the result changes. If the VPC has public subnets, only those are checked.
    pub(super) fn check_load_balancer_addresses(&mut self, now: SimTime) {
        let mut balancers = self.model.traffic.load_balancers.iter();
        if !balancers.any(|balancer| balancer.capacity.is_some() && balancer.kind.grows_by_nodes()) {
            return;
        }
        let (subnets, required) = (&self.vpc.network().subnets, self.model.parameters.elb.free_addresses);
        let has_public_subnets = subnets.iter().any(|subnet| subnet.public);
        let usable = || subnets.iter().enumerate().filter(|(_, subnet)| subnet.public == has_public_subnets);
        let has_addresses = |index| u64::from(self.network.interfaces.free_in(index)) >= required;
        let full_subnet = usable().find(|(_, candidate)| {
            !usable().any(|(index, other)| other.zone == candidate.zone && has_addresses(index))
        });
        let full_subnet = full_subnet.map(|(_, subnet)| subnet.name.clone());
        let traffic = &mut self.traffic[TrafficKind::Stated];
        if traffic.lacks_subnet_addresses == full_subnet.is_some() {
            return;
        }
        traffic.lacks_subnet_addresses = full_subnet.is_some();
        let kind = if full_subnet.is_some() { EventKind::TrafficNoAddresses } else { EventKind::TrafficAddresses };
        self.metrics.timeline.record(now, Weight::Turn, self.faults.latest_cause, kind, (), || match &full_subnet {
            Some(subnet) => {
                format!("load balancers cannot scale: subnet {subnet} has fewer than {required} free IP addresses")
            }
            None => "load balancers have enough free IP addresses to scale again".to_owned(),
        });
    }
}
