//! CPU contention between the pods on a node. The user of this crate reads each pod's CPU usage and sets each pod's
//! share of the node's CPU.

use sim_kernel::{SimDuration, SimTime};

use crate::components::cores::{Cores, CpuShare};
use crate::components::quota::UnthrottledWindow;
use crate::ids::{NodeId, PodId};
use crate::reader::Reader;
use crate::traffic::Traffic;

/// The CPU usage and waits of a pod's requests since the pod was added.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct PodCpu {
    /// The number of accepted requests.
    pub requests: u64,
    /// The CPU time that the requests have used.
    pub used: SimDuration,
    /// The total delay from throttling by the pod's CPU limit.
    pub limit_wait: SimDuration,
    /// The total wait for the node's cores.
    pub node_wait: SimDuration,
    /// The delay that CPU throttling would currently add to a new request.
    pub limit_backlog: SimDuration,
    /// The time that a new request would currently wait for one of the node's cores.
    pub node_backlog: SimDuration,
}

impl Traffic {
    /// Sets the CPU, in millicores, that the requests on a node share. CPU time that requests have already reserved is
    /// not affected.
    ///
    /// # Panics
    /// If the node is unknown.
    pub fn set_node_cpu(&mut self, now: SimTime, node: NodeId, milli: u64) {
        self.at(now);
        assert!(self.fabric.node(node).is_some(), "a node must be reported before its CPU");
        if !self
            .cores_by_node
            .get(node.index())
            .is_some_and(|cores| cores.as_ref().is_some_and(|cores| cores.has_size(milli)))
        {
            self.restart_wait_if(now, |traffic| traffic.has_pod_in_use(node));
        }
        if self.cores_by_node.len() <= node.index() {
            self.cores_by_node.resize_with(node.index() + 1, || None);
        }
        self.cores_by_node[node.index()].get_or_insert_with(Cores::default).set_millicores(milli);
    }

    /// Sets the millicores that are guaranteed to a pod's requests. With `can_borrow`, the requests may also use idle
    /// cores.
    ///
    /// A pod competes for CPU only after both [`Traffic::set_node_cpu`] and this method have been called. Until then,
    /// each of its workers has a full core.
    pub fn set_cpu_share(&mut self, now: SimTime, pod: PodId, milli: u64, can_borrow: bool) {
        self.at(now);
        let Some(index) = self.server_ids_by_pod.get(&pod).map(|server| server.index()) else { return };
        let server = &self.servers[index];
        let is_unchanged = server.cpu_share.as_ref().is_some_and(|share| share.has_settings(milli, can_borrow));
        if !is_unchanged && self.cores_by_node.get(server.node.index()).is_some_and(Option::is_some) {
            self.restart_wait_if(now, |traffic| traffic.is_pod_in_use(pod));
            self.servers[index].cpu_share.get_or_insert_with(CpuShare::default).configure(milli, can_borrow);
        }
    }

    /// Throttles a pod whose background threads use up its CPU quota. The pod runs only for the first `fraction` of
    /// each CFS period. For the rest of the period, the pod cannot start, continue or finish a request. A fraction of 1
    /// disables this throttling.
    pub fn set_cpu_window(&mut self, now: SimTime, pod: PodId, fraction: f64) {
        self.at(now);
        if let Some(&server) = self.server_ids_by_pod.get(&pod) {
            self.servers[server.index()].unthrottled_window = UnthrottledWindow::new(fraction);
            self.update_server_health_flag(server.index());
        }
    }

    /// Exempts a pod's short requests (under 1 ms of CPU time) from contention for the node's cores, up to a total of
    /// `milli` millicores. The exemption speeds up the simulation. Use it on a lightly loaded node, where requests
    /// rarely wait for a core anyway.
    pub fn set_cpu_allowance(&mut self, now: SimTime, pod: PodId, milli: u64) {
        self.at(now);
        if let Some(server) = self.server_ids_by_pod.get(&pod) {
            self.servers[server.index()].cpu_allowance.set_millicores(milli);
        }
    }
}

impl Reader<'_> {
    /// Returns the last time at which a request had to wait long for CPU, as it does on a saturated node.
    pub fn long_cpu_wait_at(self) -> Option<SimTime> {
        self.0.long_cpu_wait_at
    }

    /// Returns a pod's CPU usage, or `None` if the pod was never added.
    pub fn pod_cpu(self, pod: PodId) -> Option<PodCpu> {
        let (server, now) = (&self.0.servers[self.0.server_ids_by_pod.get(&pod)?.index()], self.0.now);
        Some(PodCpu {
            requests: server.accepted_requests,
            used: server.cpu_used(self.0.requests_simulated_until()),
            limit_wait: SimDuration::from_nanos(server.throttled_ns),
            node_wait: SimDuration::from_nanos(server.core_wait_ns),
            limit_backlog: server.throttling_backlog(now),
            node_backlog: server.core_wait_backlog(now),
        })
    }
}
