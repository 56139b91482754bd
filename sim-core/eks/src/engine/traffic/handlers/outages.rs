//! Makes requests fail for what the cluster knows and the traffic simulation does not.
//!
//! | state of a workload | its requests fail with |
//! | --- | --- |
//! | its store has no quorum, no primary or too few copies | an application error |
//! | it needs DNS, and cluster DNS is down | a DNS error |
//! | no pod serves, and some are cut off with their zone or subnet | a network error |

use crate::engine::event::{Calendar, Event};
use crate::engine::traffic::simulations::TrafficKind;
use crate::engine::world::World;
use sim_kernel::SimTime;
use sim_traffic::Cause;

impl World {
    /// Tells the traffic simulations that a workload has gone down or recovered, and schedules the end of a failover.
    #[cold]
    pub(crate) fn sync_outages_to_traffic(&mut self, now: SimTime, calendar: &mut Calendar) {
        if !self.traffic.is_any() {
            return;
        }
        self.sync_infrastructure_to_traffic(now);
        if let Some(end) = self.metrics.service_graph().next_failover_end(now) {
            calendar.schedule(end, Event::StoreFailoverEnds);
        }
    }

    /// Returns why the pods of an entry of `traffic.servers` fail all requests that reach them, if they do.
    pub(super) fn outage_of_server(&self, now: SimTime, kind: TrafficKind, server: usize) -> Option<Cause> {
        let (services, traffic) = (self.metrics.service_graph(), &self.traffic[kind]);
        let workload = traffic.model.traffic.servers[server].deployment;
        if services.lacks_quorum_or_primary(now, workload) {
            return Some(Cause::Application);
        }
        if services.graph().needs_dns(workload) && services.is_dns_down(now) {
            return Some(Cause::Dns);
        }
        if !services.has_lost_all_pods(now, workload) {
            return None;
        }
        // The load balancer's node in the same zone may still reach such a pod.
        let mut nodes = traffic.pods.values().filter(|pod| pod.server_index == server).map(|pod| pod.node);
        let is_cut_off =
            |node| self.zones.is_isolated(self.cluster.zone_of(node)) || self.node_network().acl_of(node).is_some();
        nodes.any(is_cut_off).then_some(Cause::Network)
    }
}
