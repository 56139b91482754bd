//! Checks whether the members of a store reach their lock in the Kubernetes API. The checks add no load to the API
//! server, so a slow or throttled API does not make them fail.

use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{ApiServerId, PodId};
use crate::objects::Failover;
use sim_kernel::SimTime;

impl World {
    /// Checks every member's path to a working API server, and schedules the next check if any store has a lock.
    pub(crate) fn check_store_locks(&mut self, now: SimTime, calendar: &mut Calendar) {
        let stores = self.metrics.service_graph.stores();
        let with_lock = stores.workloads_with_lock();
        if with_lock.is_empty() {
            return;
        }
        let raft = &self.etcd.raft;
        let commits = self.etcd.uses_journal_backend() || raft.leader().is_some() && raft.vacant_since().is_none();
        let can_write = |server: ApiServerId| commits && !self.api.servers_with_stale_cache.contains(&server);
        let pods = with_lock.iter().flat_map(|workload| stores.pods_of(*workload, &self.cluster.pods));
        let running = pods.filter(|pod| self.cluster.pods[pod.index()].endpoint_status().answers);
        let without_lock: Vec<PodId> = running.filter(|pod| !self.pod_reaches_api_server(*pod, &can_write)).collect();
        let (collector, workloads) = self.metrics.service_graph_and_workloads(&self.cluster, &self.zones);
        collector.on_locks_checked(now, &without_lock, workloads);
        calendar.schedule(now + Failover::LOCK_CHECK_PERIOD, Event::StoreLocks);
    }
}
