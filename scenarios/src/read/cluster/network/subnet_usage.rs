//! Tracks which subnets are used by nodes and their pods, node groups, NodePools and Fargate profiles.

use super::super::Object;
use super::super::eks::EksResponses;
use super::resources::{Resources, Subnet, non_empty_string};
use super::subnet_selector::{InputGaps, SelectorOutcome, SubnetSelector};
use crate::known::catalogue::{self, InstanceType};
use crate::tables::tree::Line;
use sim_eks::Parameters;
use sim_eks::preflight::{AddressPool, PoolSettings};
use sim_kernel::{SortedMap, SortedSet};
use std::net::Ipv4Addr;

/// A node group, NodePool or Fargate profile, by name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum NodeSource {
    NodeGroup(String),
    NodePool(String),
    FargateProfile(String),
}

impl NodeSource {
    pub fn display_name(&self) -> String {
        match self {
            NodeSource::NodeGroup(name) => format!("node group {name}"),
            NodeSource::NodePool(name) => format!("NodePool {name}"),
            NodeSource::FargateProfile(name) => format!("Fargate profile {name}"),
        }
    }

    /// Returns a scenario key and the name of this node group, NodePool or Fargate profile, such as `("node_groups",
    /// "general")`. The table of a subnet or security group lists the name under that key.
    pub fn scenario_key_and_name(&self) -> (&'static str, &str) {
        match self {
            NodeSource::NodeGroup(name) => ("node_groups", name),
            NodeSource::NodePool(name) => ("node_pools", name),
            NodeSource::FargateProfile(name) => ("fargate_profiles", name),
        }
    }
}

/// The nodes, node classes and Fargate profiles from which the use of each subnet is derived.
#[derive(Debug, Default)]
pub(super) struct SubnetUsage {
    /// The source line of the first Node object.
    pub first_node_line: Option<Line>,
    /// The nodes, by name.
    pub nodes: SortedMap<String, NodeNetworkInfo>,
    /// The number of running or pending pods that have their own IP address, by node name. DaemonSet pods are not
    /// counted.
    pod_counts: SortedMap<String, u32>,
    /// The name of each NodePool's node class.
    node_class_by_pool: SortedMap<String, String>,
    node_classes: SortedMap<String, NodeClass>,
    /// The subnets of each Fargate profile.
    fargate_profile_subnets: SortedMap<String, Vec<String>>,
    /// Whether the input includes the index of a snapshot.
    is_snapshot: bool,
}

/// The properties of a node that determine its subnet and how many IP addresses it uses.
#[derive(Debug)]
pub(super) struct NodeNetworkInfo {
    pub source: Option<NodeSource>,
    pub zone: Option<String>,
    address: Option<Ipv4Addr>,
    has_public_address: bool,
    instance_type: Option<&'static InstanceType>,
}

/// An EC2NodeClass, or a NodeClass of EKS Auto Mode.
#[derive(Debug)]
struct NodeClass {
    subnet_selector: SubnetSelector,
    security_groups: Vec<String>,
    associates_public_ip: bool,
}

impl SubnetUsage {
    pub fn record_object(&mut self, object: Object<'_>) {
        let name = || object.text(&["metadata", "name"]).unwrap_or_default().to_owned();
        match object.text(&["kind"]) {
            Some("Node") => {
                self.first_node_line.get_or_insert(object.line());
                self.nodes.insert(name(), NodeNetworkInfo::read(object));
            }
            Some("Pod") => {
                let is_daemon =
                    object.items(&["metadata", "ownerReferences"]).any(|it| it.text(&["kind"]) == Some("DaemonSet"));
                let has_ended = matches!(object.text(&["status", "phase"]), Some("Succeeded" | "Failed"));
                let is_counted = !is_daemon && !has_ended && object.boolean(&["spec", "hostNetwork"]) != Some(true);
                if let Some(node) = object.text(&["spec", "nodeName"]).filter(|_| is_counted) {
                    *self.pod_counts.entry(node.to_owned()).or_default() += 1;
                }
            }
            Some("NodePool") => {
                if let Some(class) = object.text(&["spec", "template", "spec", "nodeClassRef", "name"]) {
                    self.node_class_by_pool.insert(name(), class.to_owned());
                }
            }
            Some("EC2NodeClass" | "NodeClass") => _ = self.node_classes.insert(name(), NodeClass::read(object)),
            Some("Snapshot") => self.is_snapshot = true,
            Some(_) => {}
            None => {
                if let Some(name) = object.text(&["fargateProfile", "fargateProfileName"]) {
                    self.fargate_profile_subnets
                        .insert(name.to_owned(), object.text_list(&["fargateProfile", "subnets"]));
                }
            }
        }
    }

    pub fn has_node_in(&self, subnet: &Subnet) -> bool {
        self.nodes.values().any(|node| node.is_in_subnet(subnet))
    }

    pub fn has_private_node(&self) -> bool {
        self.nodes.values().any(|node| !node.has_public_address)
    }

    pub fn node_sources(&self, eks: &EksResponses) -> SortedSet<NodeSource> {
        (self.nodes.values().filter_map(|node| node.source.clone()))
            .chain(eks.node_groups.keys().cloned().map(NodeSource::NodeGroup))
            .chain(self.node_class_by_pool.keys().cloned().map(NodeSource::NodePool))
            .chain(self.fargate_profile_subnets.keys().cloned().map(NodeSource::FargateProfile))
            .collect()
    }

    /// Returns the IDs of the subnets configured for a node group, NodePool or Fargate profile.
    pub fn configured_subnets<'r>(
        &self,
        node_source: &NodeSource,
        eks: &EksResponses,
        resources: &'r Resources,
    ) -> SortedSet<&'r String> {
        let is_declared = |id: &String, subnet: &Subnet| match node_source {
            NodeSource::NodeGroup(name) => eks.node_groups.get(name).is_some_and(|group| group.subnets.contains(id)),
            NodeSource::NodePool(name) => {
                self.node_class_of(name).is_some_and(|class| class.subnet_selector.selects(id, subnet))
            }
            NodeSource::FargateProfile(name) => {
                self.fargate_profile_subnets.get(name).is_some_and(|subnets| subnets.contains(id))
            }
        };
        resources.subnets.iter().filter(|(id, subnet)| is_declared(id, subnet)).map(|(id, _)| id).collect()
    }

    /// Returns the IDs of the subnets that are configured for a node group, NodePool or Fargate profile, or that
    /// contain its nodes.
    pub fn subnets_of<'r>(
        &self,
        node_source: &NodeSource,
        eks: &EksResponses,
        resources: &'r Resources,
    ) -> SortedSet<&'r String> {
        let nodes: Vec<&NodeNetworkInfo> =
            self.nodes.values().filter(|node| node.source.as_ref() == Some(node_source)).collect();
        let observed =
            resources.subnets.iter().filter(|(_, subnet)| nodes.iter().any(|node| node.is_in_subnet(subnet)));
        observed.map(|(id, _)| id).chain(self.configured_subnets(node_source, eks, resources)).collect()
    }

    /// Returns the IDs in `status.securityGroups` of a NodePool's node class.
    pub fn security_groups_of(&self, pool: &str) -> &[String] {
        self.node_class_of(pool).map_or(&[], |class| &class.security_groups)
    }

    /// Returns one entry for each NodePool whose node class is in the input: the pool's name, the source line of the
    /// node class, and whether the node class finds a subnet.
    pub fn selector_outcomes_by_pool(
        &self,
        eks: &EksResponses,
        resources: &Resources,
    ) -> Vec<(&String, Line, SelectorOutcome)> {
        let of_cluster = eks.cluster.iter().flat_map(|cluster| &cluster.subnets);
        let mut used = of_cluster.chain(eks.node_groups.values().flat_map(|group| &group.subnets));
        let lacks_subnets = used.any(|id| !resources.subnets.contains_key(id));
        let gaps = InputGaps { lacks_subnets, is_snapshot: self.is_snapshot };
        let selection = |pool| {
            let selector = &self.node_class_of(String::as_str(pool))?.subnet_selector;
            Some((pool, selector.line, selector.evaluate(&resources.subnets, gaps)))
        };
        self.node_class_by_pool.keys().filter_map(selection).collect()
    }

    /// Returns the node groups and NodePools whose nodes get a public IP address only if their subnet assigns one. Each
    /// is returned with its display name and source line.
    pub fn sources_with_default_addressing(&self, eks: &EksResponses) -> Vec<(NodeSource, String, Line)> {
        let groups = eks.node_groups.iter().filter(|(_, group)| !group.may_associate_public_ip);
        let groups =
            groups.map(|(name, group)| (NodeSource::NodeGroup(name.clone()), format!("node group {name}"), group.line));
        let pools = self.node_class_by_pool.keys().filter_map(|name| {
            let class = self.node_class_of(name).filter(|class| !class.associates_public_ip)?;
            Some((NodeSource::NodePool(name.clone()), format!("NodePool {name}"), class.subnet_selector.line))
        });
        groups.chain(pools).collect()
    }

    fn node_class_of(&self, pool: &str) -> Option<&NodeClass> {
        self.node_classes.get(self.node_class_by_pool.get(pool)?)
    }

    /// Returns the number of IP addresses that the simulation assigns to a node and its pods.
    pub fn address_count_of_node(&self, node: &str, parameters: &Parameters) -> u64 {
        let pods = self.pod_counts.get(node).copied().unwrap_or(0);
        self.nodes[node].instance_type.map_or(1, |instance_type| node_address_count(instance_type, pods, parameters))
    }
}

/// Returns the number of IP addresses held by a node with `pods` pods, including the VPC CNI's warm pool.
pub(super) fn node_address_count(instance_type: &InstanceType, pods: u32, parameters: &Parameters) -> u64 {
    let settings = PoolSettings::of(&instance_type.offering(instance_type.max_pods, false), &parameters.vpc_cni);
    let (pool, _) = AddressPool::settled(pods, &settings, |_| true);
    u64::from(pool.addresses_of_subnet(&settings))
}

impl NodeNetworkInfo {
    fn read(node: Object<'_>) -> NodeNetworkInfo {
        let label = |key: &str| node.text(&["metadata", "labels", key]).map(str::to_owned);
        let group = || label("eks.amazonaws.com/nodegroup").or_else(|| label("alpha.eksctl.io/nodegroup-name"));
        let addresses = |kind: &'static str| {
            let all = node.items(&["status", "addresses"]).filter(move |it| it.text(&["type"]) == Some(kind));
            all.filter_map(|it| it.text(&["address"]))
        };
        let instance_type =
            label("node.kubernetes.io/instance-type").or_else(|| label("beta.kubernetes.io/instance-type"));
        NodeNetworkInfo {
            source: label("karpenter.sh/nodepool")
                .map(NodeSource::NodePool)
                .or_else(|| group().map(NodeSource::NodeGroup)),
            zone: label("topology.kubernetes.io/zone").or_else(|| label("failure-domain.beta.kubernetes.io/zone")),
            address: addresses("InternalIP").find_map(|address| address.parse().ok()),
            has_public_address: addresses("ExternalIP").next().is_some(),
            instance_type: instance_type.and_then(|name| catalogue::instance_type(&name)),
        }
    }

    pub fn is_in_subnet(&self, subnet: &Subnet) -> bool {
        let is_in_range = self.address.zip(subnet.cidr).is_some_and(|(address, cidr)| cidr.contains(&address));
        is_in_range && self.zone.as_ref().is_none_or(|zone| *zone == subnet.zone)
    }
}

impl NodeClass {
    fn read(class: Object<'_>) -> NodeClass {
        let security_groups =
            class.items(&["status", "securityGroups"]).filter_map(|it| non_empty_string(it, "id")).collect();
        let associates_public_ip = class.boolean(&["spec", "associatePublicIPAddress"]) == Some(true);
        NodeClass { subnet_selector: SubnetSelector::read(class), security_groups, associates_public_ip }
    }
}
