//! Reports to the traffic simulation which nodes, load balancer nodes and databases are behind network ACLs.

use crate::engine::network::vpc::{SubnetRef, Vpc};
use crate::engine::traffic::simulations::{TrafficKind, TrafficSimulations};
use crate::engine::world::World;
use crate::ids::NodeId;
use crate::objects::{DisruptionScope, InstanceZone};
use crate::plan::ZoneId;
use sim_kernel::SimTime;
use sim_traffic::{DisruptedSubnet, SubnetMember};

impl World {
    /// Reports the network ACLs of all hosts, after a fault has replaced or restored an ACL.
    pub(crate) fn sync_network_acls_to_traffic(&mut self, now: SimTime) {
        if !self.traffic.is_any() {
            return;
        }
        let mut members: Vec<(SubnetMember, Option<SubnetRef>)> = Vec::new();
        for zone in (0..self.model.cluster.zones.len() as u8).map(ZoneId) {
            let balancers = SubnetMember::LoadBalancerNodes(sim_traffic::ZoneId(zone.0));
            members.push((balancers, Some(self.vpc.subnet_of_load_balancers(zone))));
        }
        for node in (0..self.cluster.node_count()).map(NodeId) {
            members.push((SubnetMember::Node(sim_traffic::NodeId(node.0)), self.node_network().subnet_of(node)));
        }
        for dependency in &self.dependencies {
            for server in &dependency.traffic_servers {
                let zone = dependency.state.instances[server.instance].zone.as_ref().and_then(InstanceZone::planned);
                let subnet = zone.map(|zone| self.vpc.subnet_of_managed_services(zone));
                let is_cut =
                    |it: &SubnetRef| self.vpc.acl_of(*it).is_some_and(|acl| !acl.disruption.spares_dependencies);
                members.push((SubnetMember::Pod(server.id), subnet.filter(is_cut)));
            }
        }
        for kind in self.traffic.kinds() {
            for &(member, subnet) in &members {
                self.traffic.report_subnet_of(&self.vpc, now, kind, member, subnet);
            }
        }
        self.sync_infrastructure_to_traffic(now);
    }

    /// Reports the network ACL of a node that is new to the traffic simulation.
    pub(super) fn sync_acl_of_new_node_to_traffic(&mut self, now: SimTime, kind: TrafficKind, node: NodeId) {
        if self.vpc.has_acls() {
            self.traffic.report_subnet_of(
                &self.vpc,
                now,
                kind,
                SubnetMember::Node(sim_traffic::NodeId(node.0)),
                self.node_network().subnet_of(node),
            );
        }
    }
}

impl TrafficSimulations {
    fn report_subnet_of(
        &mut self,
        vpc: &Vpc,
        now: SimTime,
        kind: TrafficKind,
        member: SubnetMember,
        subnet: Option<SubnetRef>,
    ) {
        let disrupted = subnet.and_then(|subnet| {
            let allows_own_zone = vpc.acl_of(subnet)?.disruption.scope == DisruptionScope::AvailabilityZone;
            Some(DisruptedSubnet { index: subnet.index, allows_own_zone })
        });
        self[kind].simulation.set_disrupted_subnet(now, member, disrupted);
    }
}
