//! CPU contention between the pods on a node. The caller allocates CPU based on the pods' usage.

use sim_kernel::{SimDuration, SimTime};

use crate::components::cores::{Cores, Share};
use crate::components::quota::RunWindow;
use crate::ids::{NodeId, PodId};
use crate::reader::Reader;
use crate::traffic::Traffic;

/// What a pod's requests have had of the CPU since the pod was added.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct PodCpu {
    /// The requests that the pod has accepted.
    pub requests: u64,
    /// The CPU time that they have used.
    pub used: SimDuration,
    /// The sum of the delays by the pod's CPU limit.
    pub limit_wait: SimDuration,
    /// The sum of the waits for the node's cores.
    pub node_wait: SimDuration,
    /// How long a request that begins now would wait for the pod's CPU limit.
    pub limit_backlog: SimDuration,
    /// How long it would wait for a core.
    pub node_backlog: SimDuration,
}

impl Traffic {
    /// Sets the millicores that the requests on a node share. Reservations that have been made stay as they are.
    ///
    /// # Panics
    /// If the node is unknown.
    pub fn set_node_cpu(&mut self, now: SimTime, node: NodeId, milli: u64) {
        self.at(now);
        assert!(self.fabric.node(node).is_some(), "a node is announced before its CPU");
        if !self.cores.get(node.index()).is_some_and(|cores| cores.as_ref().is_some_and(|cores| cores.has(milli))) {
            self.restart_settling(now);
        }
        if self.cores.len() <= node.index() {
            self.cores.resize_with(node.index() + 1, || None);
        }
        self.cores[node.index()].get_or_insert_with(Cores::default).resize(milli);
    }

    /// Sets the millicores that a pod's requests get whatever others do, and whether they may also use free cores.
    /// A pod without a share, or on a node without [`Traffic::set_node_cpu`], has as many cores as workers.
    pub fn set_cpu_share(&mut self, now: SimTime, pod: PodId, milli: u64, borrows: bool) {
        self.at(now);
        let Some(index) = self.pods.get(&pod).map(|server| server.index()) else { return };
        let server = &self.servers[index];
        let is_known = server.share.as_ref().is_some_and(|share| share.has(milli, borrows));
        if !is_known && self.cores.get(server.node.index()).is_some_and(Option::is_some) {
            self.restart_settling(now);
            self.servers[index].share.get_or_insert_with(Share::default).resize(milli, borrows);
        }
    }

    /// Sets the fraction of each period of its CPU limit after which a pod's other threads have used up the quota. For the rest
    /// of the period, it neither starts nor ends a request, nor continues one after a call. With 1 it always runs.
    pub fn set_cpu_window(&mut self, now: SimTime, pod: PodId, fraction: f64) {
        self.at(now);
        if let Some(&server) = self.pods.get(&pod) {
            self.servers[server.index()].run_window = RunWindow::new(fraction);
            self.review(server.index());
        }
    }

    /// Lets the requests of a pod that need less than a millisecond of CPU use so many millicores beside the node's cores,
    /// which is faster to simulate. Meant for a quiet node, where they would hardly wait.
    pub fn set_cpu_allowance(&mut self, now: SimTime, pod: PodId, milli: u64) {
        self.at(now);
        if let Some(server) = self.pods.get(&pod) {
            self.servers[server.index()].allowance.resize(milli);
        }
    }
}

impl Reader<'_> {
    /// A pod's use of the CPU; `None` if it was never added.
    pub fn pod_cpu(self, pod: PodId) -> Option<PodCpu> {
        let (server, now) = (&self.0.servers[self.0.pods.get(&pod)?.index()], self.0.now);
        Some(PodCpu {
            requests: server.accepted,
            used: server.cpu_used(self.0.request_time()),
            limit_wait: SimDuration::from_nanos(server.limit_wait_ns),
            node_wait: SimDuration::from_nanos(server.node_wait_ns),
            limit_backlog: server.limit_backlog(now),
            node_backlog: server.node_backlog(now),
        })
    }
}
