//! The resources that count toward the limits of a NodePool or of the Cluster Autoscaler.

use crate::plan::{Offering, max_pods};
use std::ops::{Add, Sub};

/// The memory that the EKS AMIs reserve for the kubelet: a fixed amount, and an amount for each pod of `maxPods`.
const KUBE_RESERVED_MIB: u64 = 255;
const KUBE_RESERVED_MIB_PER_POD: u64 = 11;
/// The kubelet's hard eviction threshold for `memory.available`.
const EVICTION_THRESHOLD_MIB: u64 = 100;

/// The total capacity of some instances, before the kubelet's reservations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct InstanceSize {
    pub(super) vcpus: u64,
    pub(super) memory_mib: u64,
    pub(super) gpus: u64,
    pub(super) nodes: u64,
}

impl InstanceSize {
    /// Returns the capacity of one instance. Its memory is the allocatable memory plus what the EKS AMIs reserve.
    pub(super) fn of(offering: &Offering) -> Self {
        let pods = max_pods(offering.max_enis, offering.ipv4_per_eni, 0, false, false);
        let reserved_mib = KUBE_RESERVED_MIB + KUBE_RESERVED_MIB_PER_POD * u64::from(pods) + EVICTION_THRESHOLD_MIB;
        let memory_mib = offering.allocatable.memory_mib + reserved_mib;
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
