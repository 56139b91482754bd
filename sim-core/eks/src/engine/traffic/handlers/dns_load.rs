//! The feedback loop between requests and CoreDNS.
//!
//! ```text
//! new connections -> queries above a replica's capacity -> backlog -> OOM kill -> failed calls, retries
//! no watch on the API server -> records expire, if they have a lifetime -> failed calls
//! ```

use super::TrafficLink;
use crate::engine::cluster::pod::Containers;
use crate::engine::event::Calendar;
use crate::engine::network::handlers::coredns::dns_settings;
use crate::engine::traffic::dns_load::DnsReplica;
use crate::engine::traffic::simulations::TrafficKind;
use crate::engine::world::World;
use crate::ids::PodId;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

impl World {
    pub(super) fn sync_coredns_load(&mut self, now: SimTime, calendar: &mut Calendar) {
        let model = self.model.clone();
        let (coredns, period) = (&model.parameters.coredns, model.parameters.server.sync_period);
        let total = self.traffic[TrafficKind::Stated].simulation.at(now).look_ups();
        let dns_load = &mut self.traffic[TrafficKind::Stated].dns_load;
        dns_load.lookups_per_second = (total - dns_load.total_lookups) as f64 / period.as_secs_f64();
        dns_load.total_lookups = total;
        let previous = std::mem::take(&mut dns_load.replicas);
        let excess_qps = (self.cluster_dns().current_query_outcome(&self.traffic).utilization - 1.0)
            * dns_settings(coredns).capacity;
        for pod in self.network.coredns.endpoints().to_vec() {
            let state = &self.cluster.pods[pod.index()];
            let (Some(node), Containers::Running) = (state.node, state.containers()) else { continue };
            let mut replica = previous.get(&pod).copied().unwrap_or_default();
            replica.update_backlog(
                if state.is_unresponsive { 0.0 } else { excess_qps },
                period,
                coredns.client_timeout,
            );
            replica.disconnected_at = (!self.is_kubelet_watching(node)).then(|| replica.disconnected_at.unwrap_or(now));
            self.enforce_coredns_memory_limit(now, pod, replica, calendar);
        }
        self.traffic_link().expire_dns_records(now);
    }

    /// Keeps `replica` for the next sync, or OOM-kills its container if the backlog exceeds the memory limit.
    fn enforce_coredns_memory_limit(&mut self, now: SimTime, pod: PodId, replica: DnsReplica, calendar: &mut Calendar) {
        let coredns = &self.model.parameters.coredns;
        let memory_mib = coredns.base_memory_mib + replica.backlog * coredns.query_memory_kib / 1024.0;
        if memory_mib <= coredns.memory_limit_mib {
            self.traffic[TrafficKind::Stated].dns_load.replicas.insert(pod, replica);
            return;
        }
        let reason = (EventKind::DnsOutOfMemory, "its backlog of queries exceeded its memory limit");
        self.oom_kill_container(now, pod, self.faults.latest_cause, reason, calendar);
    }
}

impl TrafficLink<'_> {
    fn expire_dns_records(&mut self, now: SimTime) {
        let lifetime = self.model.parameters.coredns.record_lifetime;
        let dns_load = &mut self.traffic[TrafficKind::Stated].dns_load;
        let sum: f64 = dns_load.replicas.values().map(|replica| replica.expired_fraction(now, lifetime)).sum();
        let previous = std::mem::replace(&mut dns_load.expired_fraction, sum / dns_load.replicas.len().max(1) as f64);
        if previous == 0.0 && sum > 0.0 {
            let text = || "DNS records start to expire: cluster DNS cannot reach the API server".to_owned();
            self.timeline.record(now, Weight::Turn, self.faults.latest_cause, EventKind::DnsRecordsExpire, (), text);
        }
    }
}
