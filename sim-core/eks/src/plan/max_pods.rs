//! A node's `maxPods`, derived from its instance type, its AMI and the VPC CNI settings.

use super::{Cluster, Family, NodeGroup, Offering, Plan};
use crate::parameters::VpcCniParameters;

/// The number of addresses in a /28 prefix.
pub(crate) const ADDRESSES_PER_PREFIX: u32 = 16;

impl Plan {
    /// Returns a copy of the plan with `maxPods` adjusted to the VPC CNI settings. Prefix delegation raises `maxPods`,
    /// and custom networking lowers it. A value that the user set explicitly is kept. Returns `None` if both VPC CNI
    /// settings are off.
    pub(crate) fn with_max_pods(&self) -> Option<Plan> {
        let cni = &self.parameters.vpc_cni;
        if !cni.prefix_delegation && !cni.custom_networking {
            return None;
        }
        let mut plan = self.clone();
        plan.cluster.settle_max_pods(cni);
        Some(plan)
    }
}

impl Cluster {
    /// Computes `maxPods` for each node group that has no explicit value. The function is idempotent.
    ///
    /// NodePools keep their `maxPods`, because Karpenter reads neither the VPC CNI settings nor the IP family. Source:
    /// aws/karpenter-provider-aws pkg/providers/instancetype/types.go, `pods`.
    pub fn settle_max_pods(&mut self, cni: &VpcCniParameters) {
        // IPv6 clusters always use prefix delegation (awsdocs/amazon-eks-user-guide, networking/cni-ipv6).
        let prefix_delegation = cni.prefix_delegation || self.network.family == Family::IPv6;
        let cni = VpcCniParameters { prefix_delegation, ..cni.clone() };
        let unset = self.node_groups.iter_mut().filter(|group| !group.max_pods_given && group.pool.is_none());
        unset.for_each(|group| group.update_max_pods(&cni));
    }
}

impl NodeGroup {
    /// Computes `maxPods` for each offering. In a managed node group, EKS caps each value at the recommended maximum.
    /// EKS then applies the lowest of these values to all instance types of the group. Source:
    /// awsdocs/amazon-eks-user-guide, networking/cni-increase-ip-addresses (considerations) and
    /// nodes/choosing-instance-type.
    fn update_max_pods(&mut self, cni: &VpcCniParameters) {
        let is_managed = self.managed;
        self.offerings.iter_mut().for_each(|offering| offering.update_max_pods(cni, is_managed));
        let lowest = self.offerings.iter().map(|offering| offering.max_pods).min();
        if let Some(lowest) = lowest.filter(|_| is_managed) {
            self.offerings.iter_mut().for_each(|offering| offering.max_pods = lowest);
        }
    }
}

impl Offering {
    /// Computes the offering's `maxPods` for the VPC CNI settings. The reserved memory does not change, because the AMI
    /// always derives it from the instance type's default `maxPods` (awslabs/amazon-eks-ami, nodeadm/doc/examples).
    fn update_max_pods(&mut self, cni: &VpcCniParameters, is_managed: bool) {
        let vcpu = self.vcpu() as u32;
        let limit_for = |prefixes, custom| max_pods(self.max_enis, self.ipv4_per_eni, vcpu, prefixes, custom);
        if self.max_pods != limit_for(false, false) {
            return; // already computed, or set explicitly
        }
        let pods = limit_for(cni.prefix_delegation && self.is_nitro(), cni.custom_networking);
        self.max_pods = if is_managed { pods.min(pods_recommended(vcpu)) } else { pods };
    }
}

/// Returns an instance's `maxPods`: one pod per available IP address, plus two host-network pods. With prefix
/// delegation, the result is capped at [`pods_recommended`].
///
/// Source: awslabs/amazon-eks-ami, max-pods-calculator.
pub fn max_pods(enis: u32, ipv4_per_eni: u32, vcpu: u32, prefixes: bool, custom_networking: bool) -> u32 {
    let enis = enis.saturating_sub(u32::from(custom_networking));
    let secondary_addresses = enis * ipv4_per_eni.saturating_sub(1);
    match prefixes {
        false => secondary_addresses + 2,
        true => (secondary_addresses * ADDRESSES_PER_PREFIX + 2).min(pods_recommended(vcpu)),
    }
}

/// Returns the highest `maxPods` that EKS recommends for a node with `vcpu` vCPUs. Source: awslabs/amazon-eks-ami,
/// max-pods-calculator.
pub fn pods_recommended(vcpu: u32) -> u32 {
    const MAX_VCPUS_OF_SMALL_NODE: u32 = 30;
    if vcpu <= MAX_VCPUS_OF_SMALL_NODE { 110 } else { 250 }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::quantity::{Price, Resources};

    fn offering(name: &str, vcpu: u64, max_enis: u32, ipv4_per_eni: u32) -> Offering {
        Offering {
            instance_type: name.to_owned(),
            spot: false,
            allocatable: Resources { milli_cpu: vcpu * 1000 - 70 - vcpu * 5 / 2, memory_mib: 7518 },
            max_pods: max_pods(max_enis, ipv4_per_eni, vcpu as u32, false, false),
            gpus: 0,
            max_enis,
            ipv4_per_eni,
            arm: false,
            usd_per_hour: Price::default(),
            spot_share: None,
        }
    }

    /// Returns each offering's `maxPods` under the given VPC CNI settings.
    fn computed_max_pods(
        offerings: &[Offering],
        is_managed: bool,
        prefix_delegation: bool,
        custom_networking: bool,
    ) -> Vec<u32> {
        let defaults = crate::Parameters::default().vpc_cni;
        let cni = VpcCniParameters { prefix_delegation, custom_networking, ..defaults };
        let pods = |mut offering: Offering| {
            offering.update_max_pods(&cni, is_managed);
            offering.update_max_pods(&cni, is_managed);
            assert_eq!(offering.allocatable.memory_mib, 7518, "the reserved memory is unchanged");
            offering.max_pods
        };
        offerings.iter().cloned().map(pods).collect()
    }

    #[test]
    fn default_max_pods_is_limited_by_vpc_cni_addresses() {
        let m5_large = [offering("m5.large", 2, 3, 10)];
        assert_eq!(computed_max_pods(&m5_large, true, false, false), [29]);
        assert_eq!(computed_max_pods(&m5_large, true, true, false), [110]);
        assert_eq!(computed_max_pods(&m5_large, true, false, true), [20]);
        let explicit = [Offering { max_pods: 50, ..m5_large[0].clone() }];
        assert_eq!(computed_max_pods(&explicit, true, true, false), [50], "an explicit value is kept");
    }

    #[test]
    fn managed_groups_cap_max_pods_at_110_or_250() {
        let types = [offering("m5.4xlarge", 16, 8, 30), offering("m5.16xlarge", 64, 15, 50)];
        assert_eq!(computed_max_pods(&types, true, false, false), [110, 250]);
        assert_eq!(computed_max_pods(&types, false, false, false), [234, 737], "self-managed nodes have no cap");
    }

    /// Prefix delegation requires the Nitro System. Source: awsdocs/amazon-eks-user-guide,
    /// networking/cni-increase-ip-addresses.
    #[test]
    fn prefix_delegation_does_not_apply_to_xen_instances() {
        let types = [offering("t2.xlarge", 4, 3, 15), offering("i3.metal", 72, 15, 50)];
        assert_eq!(computed_max_pods(&types, true, true, false), [44, 250]);
    }
}
