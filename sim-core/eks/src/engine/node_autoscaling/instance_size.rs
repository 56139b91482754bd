//! The resources that count toward the limits of a NodePool or of the Cluster Autoscaler.

use crate::plan::{Offering, max_pods};
use std::ops::{Add, Sub};

/// The total capacity of some instances, before the kubelet's reservations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct InstanceSize {
    pub(super) vcpus: u64,
    pub(super) memory_mib: u64,
    pub(super) gpus: u64,
    pub(super) nodes: u64,
}

impl InstanceSize {
    /// Returns the capacity of one instance. The memory is the allocatable memory plus the amount that the EKS AMIs
    /// reserve: 255 MiB, 11 MiB per pod, and 100 MiB for the eviction threshold.
    pub(super) fn of(offering: &Offering) -> Self {
        let pods = max_pods(offering.max_enis, offering.ipv4_per_eni, 0, false, false);
        let memory_mib = offering.allocatable.memory_mib + 355 + 11 * u64::from(pods);
        InstanceSize { vcpus: offering.vcpu(), memory_mib, gpus: u64::from(offering.gpus), nodes: 1 }
    }

    /// Returns the amount of each resource.
    pub(super) fn amounts(self) -> [u64; 4] {
        [self.vcpus, self.memory_mib, self.gpus, self.nodes]
    }

    pub(super) fn from_amounts([vcpus, memory_mib, gpus, nodes]: [u64; 4]) -> Self {
        InstanceSize { vcpus, memory_mib, gpus, nodes }
    }

    fn combine_per_resource(self, other: InstanceSize, operation: impl Fn(u64, u64) -> u64) -> Self {
        InstanceSize {
            vcpus: operation(self.vcpus, other.vcpus),
            memory_mib: operation(self.memory_mib, other.memory_mib),
            gpus: operation(self.gpus, other.gpus),
            nodes: operation(self.nodes, other.nodes),
        }
    }
}

impl Add for InstanceSize {
    type Output = InstanceSize;

    fn add(self, other: InstanceSize) -> Self {
        self.combine_per_resource(other, u64::saturating_add)
    }
}

/// Saturates at zero.
impl Sub for InstanceSize {
    type Output = InstanceSize;

    fn sub(self, other: InstanceSize) -> Self {
        self.combine_per_resource(other, u64::saturating_sub)
    }
}
