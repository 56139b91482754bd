//! What EC2 offers to a node group: instance types, each On-Demand or as Spot instances.

use super::{Cluster, NodeGroup};
use crate::ids::OfferingId;
use crate::list::{ListStyle, short_list};
use crate::quantity::{Price, Resources};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;

/// The label of a node's operating system.
pub(crate) const OS: &str = "kubernetes.io/os";

/// An instance type, and how it is bought.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Offering {
    /// The instance type: `m5.large`.
    pub instance_type: String,
    /// Whether these are Spot instances.
    pub spot: bool,
    /// What one node can give to pods, after the reserves of the kubelet and the system.
    pub allocatable: Resources,
    /// Pods that a node may hold, DaemonSet pods included.
    pub max_pods: u32,
    /// GPUs of a node, which its device plugin tells of (`nvidia.com/gpu`).
    #[serde(default)]
    pub gpus: u32,
    /// Network interfaces that an instance can have, on its default network card.
    pub max_enis: u32,
    /// IPv4 addresses of one of them, the primary one included.
    pub ipv4_per_eni: u32,
    /// Whether it has an ARM processor.
    #[serde(default)]
    pub arm: bool,
    /// On-Demand price of one instance for an hour: in us-east-1, and in the cluster's region where the catalogue knows it.
    pub usd_per_hour: Price,
    /// What it costs as a Spot instance in the cluster's region, as a share of that; `None` where it is not known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spot_share: Option<f64>,
}

/// How many instances of an Auto Scaling group are On-Demand; the others are Spot instances.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mix {
    /// So many at first (`OnDemandBaseCapacity`).
    pub base: u32,
    /// Beyond these, so many of a hundred (`OnDemandPercentageAboveBaseCapacity`).
    pub percent: u32,
}

impl Mix {
    /// How many of so many instances are On-Demand.
    pub fn on_demand_of(self, instances: u32) -> u32 {
        let above = u64::from(instances.saturating_sub(self.base)) * u64::from(self.percent);
        instances.min(self.base) + above.div_ceil(100) as u32
    }
}

/// Instance families that do not run on the Nitro System, but for their bare metal sizes. Source: aws/amazon-vpc-cni-k8s,
/// pkg/vpc/vpc_ip_resource_limit.go (hypervisor xen).
const ON_XEN: [&str; 19] =
    ["c1", "c3", "c4", "d2", "f1", "h1", "i2", "i3", "m1", "m2", "m3", "m4", "p3", "r3", "r4", "t1", "t2", "x1", "x1e"];

impl Offering {
    /// Whether it runs on the Nitro System, whose interfaces can have prefixes of addresses.
    pub fn is_nitro(&self) -> bool {
        let (family, size) = self.instance_type.split_once('.').unwrap_or((&self.instance_type, ""));
        size.starts_with("metal") || !ON_XEN.contains(&family)
    }

    /// Virtual CPUs: of each the kubelet keeps a quarter of a percent, and 70 thousandths besides.
    pub fn vcpu(&self) -> u64 {
        ((self.allocatable.milli_cpu + 70) * 10 + 4987) / 9975
    }

    /// The value of a label that nodes have for what they were launched as. Those of Karpenter are on its own nodes only.
    pub fn label(&self, key: &str) -> Option<Cow<'_, str>> {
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

    /// How it is bought, as labels of managed node groups say it.
    pub fn capacity_type(&self) -> &'static str {
        if self.spot { "SPOT" } else { "ON_DEMAND" }
    }
}

impl NodeGroup {
    /// Whether its nodes run Windows, on which images for Linux do not start.
    pub fn is_windows(&self) -> bool {
        self.labels.get(OS).is_some_and(|os| os == "windows")
    }

    /// What it launches first, and what stands for the whole group where one has to.
    pub fn preferred(&self) -> &Offering {
        &self.offerings[0]
    }

    /// What it launches, for people: `m5.large, on demand`, or `m5.large and 12 more, Spot`.
    pub fn types(&self) -> String {
        let first = &self.preferred().instance_type;
        let bought = |spot: bool| self.offerings.iter().any(|offering| offering.spot == spot);
        let others = self.offerings.iter().map(|offering| &offering.instance_type).filter(|name| *name != first);
        let types = short_list(std::iter::once(first).chain(others), 1, ListStyle::Commas);
        let how = match (bought(true), bought(false)) {
            (true, true) => "On-Demand and Spot",
            (true, false) => "Spot",
            (false, _) => "On-Demand",
        };
        format!("{types}, {how}")
    }
}

impl Cluster {
    /// The offerings of all node groups, in order, each with its group.
    pub fn offerings(&self) -> impl Iterator<Item = (&NodeGroup, &Offering)> {
        self.node_groups.iter().flat_map(|group| group.offerings.iter().map(move |offering| (group, offering)))
    }

    /// An offering of a node group.
    pub fn offering(&self, id: OfferingId) -> &Offering {
        let (_, offering) = self.offerings().nth(id.index()).expect("a node of a node group is one of its offerings");
        offering
    }

    /// The node group of an offering.
    pub fn group_of(&self, id: OfferingId) -> usize {
        let groups = (0..self.node_groups.len()).rev();
        { groups }.find(|group| self.first_offering(*group) <= id).unwrap_or(0)
    }

    /// The first offering of a node group or, counted after these, what a Fargate profile has instead.
    pub fn first_offering(&self, class: usize) -> OfferingId {
        let before: usize = self.node_groups.iter().take(class).map(|group| group.offerings.len()).sum();
        OfferingId((before + class.saturating_sub(self.node_groups.len())) as u32)
    }

    /// The offerings of a node group, in their order.
    pub fn offering_ids(&self, group: usize) -> impl Iterator<Item = OfferingId> + use<> {
        let first = self.first_offering(group).0;
        (first..first + self.node_groups[group].offerings.len() as u32).map(OfferingId)
    }

    /// What the instance with this number is, if a node group launches all of them at once.
    pub fn offering_of_instance(&self, group: usize, number: u32) -> OfferingId {
        let planned = &self.node_groups[group];
        let is_spot = planned.mix.is_some_and(|mix| mix.on_demand_of(number + 1) == mix.on_demand_of(number));
        let first_spot = || planned.offerings.iter().position(|offering| offering.spot).unwrap_or(0) as u32;
        OfferingId(self.first_offering(group).0 + if is_spot { first_spot() } else { 0 })
    }

    /// How many offerings there are, and one more for each Fargate profile.
    pub fn offering_count(&self) -> usize {
        self.first_offering(self.classes()).index()
    }
}
