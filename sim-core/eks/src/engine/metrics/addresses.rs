//! Addresses of pods: how many pods lack one, and how few a subnet has left.

use crate::measures::{count, measure};
use sim_study::Measure;

/// What is seen of the addresses of pods.
#[derive(Clone, Debug, Default)]
pub struct AddressProbe {
    waiting: u64,
    most_waiting: u64,
    waited: u64,
    least: Option<u32>,
    most_held: Option<u32>,
}

impl AddressProbe {
    /// A pod finds no address on its node.
    pub fn pod_waits(&mut self) {
        (self.waiting, self.waited) = (self.waiting + 1, self.waited + 1);
        self.most_waiting = self.most_waiting.max(self.waiting);
    }

    /// A pod that had found none has one, or is no more.
    pub fn pod_waits_no_more(&mut self) {
        self.waiting -= 1;
    }

    /// A subnet of nodes has so many addresses left.
    pub fn subnet_has(&mut self, free: u32) {
        self.least = Some(self.least.map_or(free, |least| least.min(free)));
    }

    /// A node holds so many addresses of its subnet.
    pub fn node_holds(&mut self, addresses: u32) {
        self.most_held = self.most_held.max(Some(addresses));
    }

    /// What it tells.
    pub fn measures(&self, throttled: u64) -> Vec<Measure> {
        vec![
            count("pods.without_address", self.waited),
            count("pods.without_address.peak", self.most_waiting),
            measure("subnet.free.min", self.least.map(f64::from)),
            measure("nodes.addresses.max", self.most_held.map(f64::from)),
            count("ec2.throttled", throttled),
        ]
    }
}
