//! Finds the routes whose packets a network ACL drops. An ACL is stateless, so it affects open connections too.

use sim_kernel::SimTime;

use crate::components::attempts::Request;
use crate::components::fabric::NetworkPath;
use crate::components::network_acls::{ConnectionEnd, DisruptedSubnet, SubnetMember, is_denied_between};
use crate::components::pool::Route;
use crate::components::server::Server;
use crate::components::target_group::{TargetBackend, TargetState};
use crate::ids::ZoneId;
use crate::outcomes::Cause;
use crate::traffic::Traffic;

impl Traffic {
    /// Sets the disrupted subnet that `member` is in. `None` means that its subnet allows all traffic.
    pub fn set_disrupted_subnet(&mut self, now: SimTime, member: SubnetMember, subnet: Option<DisruptedSubnet>) {
        if self.fabric.acls.subnet_of(member) == subnet {
            return;
        }
        self.stop_aggregating(now);
        self.resume_all_sources(now);
        self.cluster_changed_at = now;
        self.fabric.acls.set_subnet(member, subnet);
        self.are_health_flags_stale = true;
        self.resume_postponed_steps(now);
    }

    /// Returns whether a network ACL may drop some of a server's packets.
    #[inline(always)]
    pub(crate) fn may_acl_affect(&self, server: &Server) -> bool {
        let acls = &self.fabric.acls;
        !acls.is_empty() && (acls.affect_load_balancers() || self.connection_end_of_server(server).1.is_some())
    }

    /// Returns the network path from the sender of `request` to the route's pod, or the reason why the pod is
    /// unreachable.
    #[inline(always)]
    pub(crate) fn path_from_sender(&self, request: &Request, route: Route) -> Result<NetworkPath, Cause> {
        if self.is_sender_denied(request, route) { Err(Cause::Network) } else { self.path_to_pod(route) }
    }

    /// Returns whether a network ACL separates an in-cluster sender from the route's pod. The clients of a traffic
    /// source are outside all disrupted subnets.
    #[inline(always)]
    pub(crate) fn is_sender_denied(&self, request: &Request, route: Route) -> bool {
        if self.fabric.acls.is_empty() || self.senders[request.flow.index()].frontend.is_some() {
            return false;
        }
        let sender = match self.senders[request.flow.index()].is_service_to_service {
            true => self.connection_end_of_server(&self.servers[request.client as usize]),
            false => (route.entry_zone, None),
        };
        is_denied_between(sender, self.connection_end_of_server(&self.servers[route.server.index()]))
    }

    /// Returns whether a network ACL drops packets between a route's load balancer node and its pod.
    #[cold]
    pub(super) fn is_balancer_route_denied(&self, route: Route) -> bool {
        self.targets.get(route.target.index()).is_some_and(|target| {
            self.is_target_denied(route.entry_zone, target)
                || is_denied_between(
                    self.connection_end_of_target(target),
                    self.connection_end_of_server(&self.servers[route.server.index()]),
                )
        })
    }

    /// Returns whether a network ACL separates the load balancer node in `from` from a target.
    #[inline(always)]
    pub(super) fn is_target_denied(&self, from: ZoneId, target: &TargetState) -> bool {
        let acls = &self.fabric.acls;
        !acls.is_empty()
            && is_denied_between(
                (from, acls.subnet_of(SubnetMember::LoadBalancerNodes(from))),
                self.connection_end_of_target(target),
            )
    }

    fn connection_end_of_target(&self, target: &TargetState) -> ConnectionEnd {
        match target.backend {
            TargetBackend::Pod(server) => self.connection_end_of_server(&self.servers[server.index()]),
            TargetBackend::Node(node) => (target.zone, self.fabric.acls.subnet_of(SubnetMember::Node(node))),
        }
    }

    fn connection_end_of_server(&self, server: &Server) -> ConnectionEnd {
        let members = [SubnetMember::Node(server.node), SubnetMember::Pod(server.pod)];
        (server.zone, members.into_iter().find_map(|member| self.fabric.acls.subnet_of(member)))
    }
}
