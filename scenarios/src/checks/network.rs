//! Network lints: subnets that run out of IP addresses, images that cannot be pulled, and zonal autoshift.
//!
//! The eksctl reader also calls these rules, because only that reader knows the line numbers in the eksctl file.

use super::scheduling::NodeGroupFit;
use super::truncate_warnings;
use crate::resolve::scenario::SourcePositions;
use crate::resolve::scenario::network::routing::default_route;
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::parameters::VpcCniParameters;
use sim_eks::plan::{Family, Network, NodeGroup, Offering};
use sim_eks::preflight::{
    AddressLimit, AddressPool, PoolSettings, pods_without_address_at_start, workloads_needing_internet,
};
use sim_eks::quantity::counted;
use sim_eks::spec::{NoteTopic, Spec};
use sim_kernel::SortedSet;

/// The cluster settings that the network rules read.
pub(crate) struct NetworkSetup<'a> {
    pub vpc: &'a Network,
    pub node_groups: &'a [NodeGroup],

    pub cni: &'a VpcCniParameters,
}

/// A network misconfiguration. The caller adds the source position, which differs between scenario files and eksctl files.
pub(crate) enum NetworkProblem {
    /// Prefix delegation is enabled, but the node group with this index does not use a Nitro instance type.
    PrefixDelegationUnsupported(usize),
    /// The subnets of the node group with this index have too few IP addresses for the group's maximum size. The string
    /// is the warning text.
    TooFewAddresses(usize, String),
}

impl NetworkProblem {
    pub fn kind(&self) -> DiagnosticKind {
        match self {
            Self::PrefixDelegationUnsupported(_) => DiagnosticKind::IgnoredInput,
            Self::TooFewAddresses(..) => DiagnosticKind::AddressShortage,
        }
    }

    /// Returns a description of the problem.
    pub fn description(&self) -> &str {
        match self {
            NetworkProblem::PrefixDelegationUnsupported(_) => {
                "prefix delegation has no effect because the group has no Nitro instance type, so its nodes use secondary IP addresses"
            }
            NetworkProblem::TooFewAddresses(_, text) => text,
        }
    }
}

impl NetworkSetup<'_> {
    /// Runs all network rules and returns the problems that they find.
    pub fn problems(&self) -> Vec<NetworkProblem> {
        let mut problems = Vec::new();
        for (index, group) in self.node_groups.iter().enumerate() {
            if self.cni.prefix_delegation && !group.preferred().is_nitro() {
                problems.push(NetworkProblem::PrefixDelegationUnsupported(index));
            }
        }
        let shortages = address_shortages(self.node_groups, self.vpc, self.cni).into_iter();
        problems.extend(shortages.map(|(index, text)| NetworkProblem::TooFewAddresses(index, text)));
        problems
    }
}

/// Returns the network warnings of a model. Problems in an eksctl file are omitted, because the eksctl reader has
/// already reported them.
pub(super) fn warnings(model: &Model, positions: &SourcePositions<'_>) -> Vec<Diagnostic> {
    let cluster = &model.cluster;
    // Skip the node groups that represent Karpenter NodePools. Such groups come last in the list and have no maximum
    // size.
    let fixed = cluster.node_groups.iter().take_while(|group| group.pool.is_none()).count();

    let setup = NetworkSetup {
        vpc: &cluster.network,
        node_groups: &cluster.node_groups[..fixed],

        cni: &model.parameters.vpc_cni,
    };
    let to_warning = |problem: NetworkProblem| {
        let (place, field) = match problem {
            NetworkProblem::PrefixDelegationUnsupported(group) => {
                positions.locate_node_group_key(group, &["instance_types", "instance_type"])?
            }
            // A scenario that sets `free_address_count` models an address shortage on purpose.
            NetworkProblem::TooFewAddresses(..) if positions.locate_network_key("free_addresses").is_some() => {
                return None;
            }
            NetworkProblem::TooFewAddresses(group, _) => positions.locate_node_group_key(group, &["max", "desired"])?,
        };
        Some(Diagnostic::new(problem.kind(), place, field, problem.description()))
    };
    let of_vpc = [missing_hostnames(model, positions), initial_address_shortage_warning(model)];
    setup.problems().into_iter().filter_map(to_warning).chain(of_vpc.into_iter().flatten()).collect()
}

/// Source: the EKS user guide, network-reqs and cluster-endpoint. Clusters with only a public endpoint are known to run
/// without them.
fn missing_hostnames(model: &Model, positions: &SourcePositions<'_>) -> Option<Diagnostic> {
    let network = &model.cluster.network;
    let (kind, effect) = match network.access.private {
        true => (DiagnosticKind::NodesCannotJoin, "which the private API endpoint needs"),
        false => (DiagnosticKind::UnsimulatedHarm, "without which EKS says that nodes cannot register"),
    };
    let text =
        format!("it has no DNS hostnames, {effect}. Turn on enableDnsHostnames, or enable_dns_hostnames in Terraform");
    (!network.dns.hostnames)
        .then(|| Diagnostic::new(kind, positions.network_position("dns_hostnames", ""), "VPC", text))
}

/// Warns if the subnets have fewer IP addresses than the initial nodes and pods need.
fn initial_address_shortage_warning(model: &Model) -> Option<Diagnostic> {
    let cluster = &model.cluster;
    let subnets: SortedSet<usize> =
        cluster.node_groups.iter().flat_map(|group| group.subnets.iter().copied()).collect();
    let usable: u64 = subnets.iter().map(|subnet| u64::from(cluster.network.subnets[*subnet].usable())).sum();
    let on_nodes = model.deployments.iter().filter(|deployment| cluster.fargate_profiles_of(deployment).is_empty());
    let pods: u64 = on_nodes.map(|deployment| u64::from(deployment.replicas)).sum();
    let nodes = u64::from(cluster.nodes());
    (model.pods_use_vpc_ipv4() && !subnets.is_empty() && nodes + pods > usable).then(|| {
        let text = format!("{nodes} nodes and {pods} pods need more than the {usable} IP addresses of their subnets");
        Diagnostic::new(DiagnosticKind::AddressShortage, String::new(), "cluster", text)
    })
}

/// Warns about pods that have a node at the start of the run, but no IP address.
pub(super) fn pods_without_ip_warnings(model: &Model, positions: &SourcePositions<'_>) -> Vec<Diagnostic> {
    let warn = |(limit, pods): (AddressLimit, u32)| {
        let (place, field, reason) = match limit {
            AddressLimit::Node { group, max_pods, addresses } => {
                let (place, _) = positions.locate_node_group_key(group, &["allocatable", "name"]).unwrap_or_default();
                let reason = format!(
                    "the nodes accept {max_pods} pods (maxPods) but have IP addresses for only {addresses}; lower maxPods, or enable prefix delegation (vpc_cni.prefix_delegation)"
                );
                (place, model.cluster.class_name(group), reason)
            }
            AddressLimit::Subnet(subnet) => {
                let reason = "the subnet has run out of IP addresses; use a larger subnet, or set WARM_IP_TARGET";
                (String::new(), model.cluster.network.subnets[subnet].name.as_str(), reason.to_owned())
            }
        };
        Diagnostic::new(
            DiagnosticKind::AddressShortage,
            place,
            field,
            format!("{} in ContainerCreating at the start: {reason}", counted(pods as usize, "pod")),
        )
    };
    pods_without_address_at_start(model).into_iter().map(warn).collect()
}

/// Warns about workloads that need an image from the internet, but run only in subnets without a default route.
pub(super) fn unreachable_image_warnings(
    model: &Model,
    fit: &NodeGroupFit,
    positions: &SourcePositions<'_>,
) -> Vec<Diagnostic> {
    let (cluster, needs_internet) = (&model.cluster, workloads_needing_internet(model));
    let is_isolated = |workload: &usize| {
        let subnets: Vec<usize> = match cluster.fargate_profile_of(&model.deployments[*workload]) {
            Some(profile) => cluster.fargate_profiles[profile].subnets.clone(),
            None => fit
                .groups_that_fit(*workload)
                .iter()
                .flat_map(|group| &cluster.node_groups[*group].subnets)
                .copied()
                .collect(),
        };
        !subnets.is_empty() && subnets.iter().all(|subnet| default_route(&cluster.network.subnets[*subnet]).is_none())
    };
    let text = "its pods stay in ImagePullBackOff, because they need a public image and their nodes have no internet access; pull the image from Amazon ECR (registry = \"ecr\"), which is also the setting for a registry inside your network";
    let warn = |workload| {
        Diagnostic::new(
            DiagnosticKind::ClosedPath,
            positions.workload_key_position(model, workload, "registry"),
            model.workload_full_name(workload),
            text,
        )
    };
    let with_public_image = (0..model.deployments.len()).filter(|workload| needs_internet[*workload]);
    truncate_warnings(with_public_image.filter(is_isolated).map(warn).collect())
}

/// Warns if the CoreDNS Deployment gets no queries, because every node runs its own CoreDNS (as in EKS Auto Mode).
pub(super) fn unused_coredns_warning(model: &Model, positions: &SourcePositions<'_>) -> Option<Diagnostic> {
    let is_coredns = |index: &usize| model.workload_full_name(*index) == "kube-system/coredns";
    let index = Spec::of(model).has_node_local_dns().then(|| (0..model.deployments.len()).find(is_coredns))??;
    let text = "no pod sends queries to these pods, because each EKS Auto Mode node runs CoreDNS as a system service";
    Some(Diagnostic::new(
        DiagnosticKind::IgnoredInput,
        positions.workload_key_position(model, index, "name"),
        "kube-system/coredns",
        text,
    ))
}

/// Finds the node groups whose subnets have too few IP addresses for the group's maximum size. Returns the index of
/// each such group with a warning text.
///
/// If several groups share subnets, their required addresses are added up. The shortage is then reported only for the
/// first of these groups.
fn address_shortages(groups: &[NodeGroup], vpc: &Network, cni: &VpcCniParameters) -> Vec<(usize, String)> {
    if vpc.family == Family::IPv6 {
        return Vec::new(); // IPv6 pods do not use the subnets' IPv4 addresses
    }
    let subnet_sets: Vec<SortedSet<usize>> =
        groups.iter().map(|group| group.subnets.iter().copied().collect()).collect();
    let mut shortages = Vec::new();
    for (index, subnets) in
        subnet_sets.iter().enumerate().filter(|(index, subnets)| !subnet_sets[..*index].contains(subnets))
    {
        let inside =
            || groups.iter().zip(&subnet_sets).filter(|(_, set)| set.is_subset(subnets)).map(|(group, _)| group);
        let nodes: u64 = inside().map(|group| u64::from(group.max)).sum();
        let needed: u64 =
            inside().map(|group| u64::from(group.max) * addresses_per_node_with_one_pod(group.preferred(), cni)).sum();
        let available: u64 = subnets.iter().map(|subnet| u64::from(vpc.subnets[*subnet].usable())).sum();
        if needed > available {
            let fit = nodes * available / needed;
            let text = format!(
                "{nodes} nodes need {needed} IP addresses including the VPC CNI warm pool, but their subnets have {available}, enough for {fit} nodes. Pods may get no address"
            );
            shortages.push((index, text));
        }
    }
    shortages
}

/// Returns the number of subnet IP addresses that a node with a single pod uses, including the VPC CNI's warm pool.
fn addresses_per_node_with_one_pod(node: &Offering, cni: &VpcCniParameters) -> u64 {
    let settings = PoolSettings::of(node, cni);
    let (pool, _) = AddressPool::settled(1, &settings, |_| true);
    u64::from(pool.addresses_of_subnet(&settings))
}

/// Zonal shift only registers the cluster with ARC. Source: the EKS user guide, "Enable EKS Zonal Shift".
pub(super) fn assumed_autoshift(model: &Model) -> Option<Diagnostic> {
    let field = NoteTopic::AUTOSHIFT_FIELD;
    let text = "assumed to be on, but it needs its own setting in ARC. State it with --set zonal_shift.autoshift=true or false, or run ekssim snapshot";
    let is_assumed = model.cluster.zonal_shift && !model.objects.has_example_cluster && !model.is_stated(field);
    is_assumed.then(|| Diagnostic::new(DiagnosticKind::Assumption, "", field, text))
}
