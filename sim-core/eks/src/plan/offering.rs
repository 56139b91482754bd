//! Offerings: the instance types and capacity types that a node group can launch.

use super::{Cluster, NodeGroup};
use crate::ids::OfferingId;
use crate::list_format::{ListStyle, short_list};
use crate::quantity::{Price, Resources};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;

/// The key of the node label for the operating system.
pub(crate) const OS_LABEL: &str = "kubernetes.io/os";

/// An instance type with a capacity type (On-Demand or Spot).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Offering {
    /// The instance type, such as `m5.large`.
    pub instance_type: String,
    /// Whether these are Spot instances.
    pub spot: bool,
    /// A node's allocatable resources, after kubelet and system reservations.
    pub allocatable: Resources,
    /// The node's `maxPods`, including DaemonSet pods.
    pub max_pods: u32,
    /// The number of GPUs that the device plugin advertises (`nvidia.com/gpu`).
    #[serde(default)]
    pub gpus: u32,
    /// The maximum number of network interfaces on the default network card.
    pub max_enis: u32,
    /// The number of IPv4 addresses per interface, including the primary one.
    pub ipv4_per_eni: u32,
    /// Whether the instance type has an Arm processor.
    #[serde(default)]
    pub arm: bool,
    /// The hourly On-Demand price. It holds the price in us-east-1, and also the price in the cluster's region if the
    /// instance catalogue has one.
    pub usd_per_hour: Price,
    /// The Spot price in the cluster's region, as a fraction of the On-Demand price; `None` if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spot_share: Option<f64>,
}

/// An Auto Scaling group's split between On-Demand and Spot Instances.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CapacityTypeMix {
    /// The number of instances that are always On-Demand (`OnDemandBaseCapacity`).
    pub base: u32,
    /// The On-Demand percentage of the remaining instances (`OnDemandPercentageAboveBaseCapacity`).
    pub percent: u32,
}

impl CapacityTypeMix {
    /// Returns the number of On-Demand Instances in a group of `instances`.
    pub fn on_demand_of(self, instances: u32) -> u32 {
        let above = u64::from(instances.saturating_sub(self.base)) * u64::from(self.percent);
        instances.min(self.base) + above.div_ceil(100) as u32
    }
}

/// Instance families that do not use the Nitro System, except in their bare metal sizes. Source:
/// aws/amazon-vpc-cni-k8s, pkg/vpc/vpc_ip_resource_limit.go (hypervisor xen).
const XEN_FAMILIES: [&str; 19] =
    ["c1", "c3", "c4", "d2", "f1", "h1", "i2", "i3", "m1", "m2", "m3", "m4", "p3", "r3", "r4", "t1", "t2", "x1", "x1e"];

impl Offering {
    /// Whether the instance type uses the Nitro System, which prefix delegation requires.
    pub fn is_nitro(&self) -> bool {
        let (family, size) = self.instance_type.split_once('.').unwrap_or((&self.instance_type, ""));
        size.starts_with("metal") || !XEN_FAMILIES.contains(&family)
    }

    /// Returns the vCPU count, derived from the allocatable CPU. The kubelet reserves 70 millicores plus 0.25 % of each
    /// vCPU.
    pub fn vcpu(&self) -> u64 {
        ((self.allocatable.milli_cpu + 70) * 10 + 4987) / 9975
    }

    /// Returns the value of a well-known node label for this offering. The function also returns values for Karpenter's
    /// labels, although only the nodes that Karpenter launches have those labels.
    pub(crate) fn label(&self, key: &str) -> Option<Cow<'_, str>> {
        let (family, size) = self.instance_type.split_once('.').unwrap_or((&self.instance_type, ""));
        let category = || &family[..family.find(|c: char| !c.is_ascii_alphabetic()).unwrap_or(family.len())];
        let generation = || family[category().len()..].split(|c: char| !c.is_ascii_digit()).next();
        match key {
            "node.kubernetes.io/instance-type" => Some(self.instance_type.as_str().into()),
            "kubernetes.io/os" => Some("linux".into()),
            "kubernetes.io/arch" => Some(if self.arm { "arm64" } else { "amd64" }.into()),
            "karpenter.sh/capacity-type" => Some(if self.spot { "spot" } else { "on-demand" }.into()),
            "karpenter.k8s.aws/instance-category" => Some(category().into()),
            "karpenter.k8s.aws/instance-generation" => generation().map(Cow::from),
            "karpenter.k8s.aws/instance-family" => Some(family.into()),
            "karpenter.k8s.aws/instance-size" => Some(size.into()),
            "karpenter.k8s.aws/instance-cpu" => Some(self.vcpu().to_string().into()),
            _ => None,
        }
    }

    /// Returns the capacity type, as in the labels of managed node groups.
    pub fn capacity_type(&self) -> &'static str {
        if self.spot { "SPOT" } else { "ON_DEMAND" }
    }
}

impl NodeGroup {
    /// Whether the group's nodes run Windows, where Linux images cannot start.
    pub fn is_windows(&self) -> bool {
        self.labels.get(OS_LABEL).is_some_and(|os| os == "windows")
    }

    /// Returns the group's first offering, which is the preferred one. Code that can handle only one offering per group
    /// uses this one.
    pub fn preferred(&self) -> &Offering {
        &self.offerings[0]
    }

    /// Describes the offerings, such as `m5.large, On-Demand` or `m5.large and 12 more, Spot`.
    pub fn types(&self) -> String {
        let first = &self.preferred().instance_type;
        let has_capacity_type = |spot: bool| self.offerings.iter().any(|offering| offering.spot == spot);
        let others = self.offerings.iter().map(|offering| &offering.instance_type).filter(|name| *name != first);
        let types = short_list(std::iter::once(first).chain(others), 1, ListStyle::Commas);
        let capacity_types = match (has_capacity_type(true), has_capacity_type(false)) {
            (true, true) => "On-Demand and Spot",
            (true, false) => "Spot",
            (false, _) => "On-Demand",
        };
        format!("{types}, {capacity_types}")
    }
}

impl Cluster {
    /// Iterates over the offerings of all node groups in order, each with its group.
    pub fn offerings(&self) -> impl Iterator<Item = (&NodeGroup, &Offering)> {
        self.node_groups.iter().flat_map(|group| group.offerings.iter().map(move |offering| (group, offering)))
    }

    /// Looks up a node group's offering by its ID.
    pub fn offering(&self, id: OfferingId) -> &Offering {
        self.find_offering(id).expect("the offering belongs to a node group")
    }

    /// Looks up an offering by its ID. Returns `None` for the placeholder ID of a Fargate profile.
    pub(crate) fn find_offering(&self, id: OfferingId) -> Option<&Offering> {
        let (group, index) = self.locate_offering(id)?;
        Some(&self.node_groups[group].offerings[index])
    }

    /// Returns the index of an offering's node group, and the offering's position in that group.
    pub(crate) fn locate_offering(&self, id: OfferingId) -> Option<(usize, usize)> {
        let mut index = id.index();
        for (group, NodeGroup { offerings, .. }) in self.node_groups.iter().enumerate() {
            match index.checked_sub(offerings.len()) {
                Some(rest) => index = rest,
                None => return Some((group, index)),
            }
        }
        None
    }

    /// Returns the index of an offering's node group.
    pub(crate) fn group_of(&self, id: OfferingId) -> usize {
        self.locate_offering(id).map_or(self.node_groups.len().saturating_sub(1), |(group, _)| group)
    }

    /// Returns the ID of a node group's first offering. `class` is an index into the list of node groups followed by
    /// the Fargate profiles. A Fargate profile has no offerings, so the result for a profile is a placeholder ID.
    pub(crate) fn first_offering(&self, class: usize) -> OfferingId {
        let before: usize = self.node_groups.iter().take(class).map(|group| group.offerings.len()).sum();
        OfferingId((before + class.saturating_sub(self.node_groups.len())) as u32)
    }

    /// Iterates over the IDs of a node group's offerings, in order.
    pub(crate) fn offering_ids(&self, group: usize) -> impl Iterator<Item = OfferingId> + use<> {
        let first = self.first_offering(group).0;
        (first..first + self.node_groups[group].offerings.len() as u32).map(OfferingId)
    }

    /// Returns the offering that a node group uses for its `number`th instance, counting from 0. The instance is
    /// On-Demand if growing the group from `number` to `number + 1` instances raises its On-Demand count, and Spot
    /// otherwise. A group without a mix of capacity types always uses its first offering.
    pub(crate) fn offering_of_instance(&self, group: usize, number: u32) -> OfferingId {
        let node_group = &self.node_groups[group];
        let is_spot = node_group.mix.is_some_and(|mix| mix.on_demand_of(number + 1) == mix.on_demand_of(number));
        let first_spot = || node_group.offerings.iter().position(|offering| offering.spot).unwrap_or(0) as u32;
        OfferingId(self.first_offering(group).0 + if is_spot { first_spot() } else { 0 })
    }

    /// Returns the number of offering IDs, including one placeholder ID per Fargate profile.
    pub(crate) fn offering_count(&self) -> usize {
        self.first_offering(self.classes()).index()
    }
}
