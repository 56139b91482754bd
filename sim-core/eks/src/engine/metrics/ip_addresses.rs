//! Pod IP address metrics: pods waiting for an address, and free addresses in subnets.

use crate::measures::{build_metric, count_metric};
use sim_study::Metric;

/// Collects the pod IP address metrics.
#[derive(Clone, Debug, Default)]
pub struct AddressMetrics {
    waiting_pods: u64,
    peak_waiting_pods: u64,
    wait_count: u64,
    min_free_addresses: Option<u32>,
    max_addresses_per_node: Option<u32>,
}

impl AddressMetrics {
    /// Counts a pod that finds no free IP address on its node.
    pub fn on_wait_started(&mut self) {
        self.waiting_pods += 1;
        self.wait_count += 1;
        self.peak_waiting_pods = self.peak_waiting_pods.max(self.waiting_pods);
    }

    /// Records that a pod has stopped waiting for an IP address, because it got one or was deleted.
    pub fn on_wait_ended(&mut self) {
        self.waiting_pods -= 1;
    }

    /// Records the number of free addresses in a node subnet.
    pub fn record_free_addresses(&mut self, free: u32) {
        self.min_free_addresses = Some(self.min_free_addresses.map_or(free, |min| min.min(free)));
    }

    /// Records the number of subnet IP addresses that are allocated to a node.
    pub fn record_node_addresses(&mut self, addresses: u32) {
        self.max_addresses_per_node = self.max_addresses_per_node.max(Some(addresses));
    }

    /// Returns the metrics. `throttled` is the number of throttled EC2 calls.
    pub fn measures(&self, throttled: u64) -> Vec<Metric> {
        vec![
            count_metric("pods.without_address", self.wait_count),
            count_metric("pods.without_address.peak", self.peak_waiting_pods),
            build_metric("subnet.free.min", self.min_free_addresses.map(f64::from)),
            build_metric("nodes.addresses.max", self.max_addresses_per_node.map(f64::from)),
            count_metric("ec2.throttled", throttled),
        ]
    }
}
