//! The cluster's VPC, from the output of `aws ec2 describe-*`.
//!
//! [`resources`] reads the EC2 responses, and [`egress`] resolves the default route of each subnet. [`subnet_usage`]
//! finds the subnets that nodes, NodePools and Fargate profiles use. [`subnets`] selects the subnets to write to the
//! scenario.
//!
//! # Incomplete input
//!
//! Where no file gives the public address of a NAT gateway or a client, JSON has a placeholder from a range reserved
//! for documentation, and text has none.
//!
//! Other VPCs and deleted gateways are ignored. Without `describe-cluster`, ekssim identifies the VPC from subnet IDs
//! in other files, from tags, or from node IP addresses.
//!
//! `docs/model/network.md` has the main assumptions for incomplete files. The others are:
//!
//! - A node group has several subnets in one zone: it uses the subnet with the most available addresses.
//! - Nodes use a launch template or are self-managed: they have every security group that the control plane allows on
//!   port 443. If they could work without the cluster security group, a flow that needs it is unjudged.
//! - No file lists a node's pods: the node holds only its warm pool, so the run starts with fewer available addresses
//!   than AWS reports.

mod egress;
mod endpoints;
mod resources;
mod security_groups;
mod subnet_selector;
mod subnet_usage;
mod subnets;

use super::Object;
use super::eks::{DescribedCluster, DescribedSubnet, EksResponses};
use crate::resolve::scenario::network::{NAT_GATEWAYS_KEYWORD, unknown_settings};
use crate::tables::diagnostics::{Diagnostics, Message};
use crate::tables::object_references::{Problem, Reference, ReferenceKind};
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use crate::text::yaml::{Node, Value, parse_fragment};
use egress::DefaultRoute;
use resources::Resources;
use sim_eks::objects::DiagnosticKind;
use sim_eks::plan::EndpointAccess;
use sim_eks::spec::NoteTopic;
use sim_kernel::{SortedMap, SortedSet};
use std::path::Path;
use subnet_selector::SelectorOutcome;
use subnet_usage::SubnetUsage;

/// The network resources imported so far.
#[derive(Debug, Default)]
pub(super) struct Network {
    resources: Resources,
    subnet_usage: SubnetUsage,
    /// All strings in the eksctl file, if there is one. They include the cluster name, and may include VPC and subnet
    /// IDs.
    eksctl_strings: Option<SortedSet<String>>,
    /// The default route of each subnet, by its id. Set by [`Network::select_vpc`].
    default_routes: SortedMap<String, DefaultRoute>,
}

impl Network {
    /// Imports the output of an `aws ec2` command. Returns false for any other object.
    pub fn import_response(&mut self, output: Object<'_>, diagnostics: &mut Diagnostics) -> bool {
        self.resources.import_response(output, diagnostics)
    }

    /// Records the subnets and IP addresses that an object uses.
    pub fn record_subnet_usage(&mut self, object: Object<'_>) {
        self.subnet_usage.record_object(object);
    }

    /// Records all strings in the eksctl file. They are later searched for the cluster name and for VPC and subnet IDs.
    pub fn record_eksctl_file(&mut self, text: &str) {
        let texts = self.eksctl_strings.get_or_insert_default();
        // Ignore syntax errors here, because the `eksctl` module reports them when it reads the file.
        for root in parse_fragment(Path::new(""), text, 0).map(|read| read.roots).unwrap_or_default() {
            for part in ["metadata", "vpc", "nodeGroups", "managedNodeGroups"].iter().filter_map(|key| root.get(key)) {
                collect_scalar_strings(&part.node, texts);
            }
        }
    }

    /// Determines the cluster's VPC and drops the resources of other VPCs. Then resolves the default routes and stores
    /// the remaining subnets in `eks`. Returns the VPC ID, if known.
    pub fn select_vpc(&mut self, eks: &mut EksResponses, diagnostics: &mut Diagnostics) -> Option<String> {
        let candidates = self.resources.vpc_ids();
        let vpc = self.infer_cluster_vpc(eks, &candidates);
        match vpc.clone() {
            Some(id) => {
                if let Some(line) =
                    self.resources.first_response_line.filter(|_| !candidates.is_empty() && !candidates.contains(&id))
                {
                    diagnostics.warn(
                        DiagnosticKind::IgnoredInput,
                        line,
                        "VPC",
                        format!("the EC2 output has no resources in the cluster's VPC {id}, so it is ignored"),
                    );
                }
                self.resources.disabled_dns_settings.retain(|(_, vpc, _)| *vpc == id);
                self.resources.retain_vpc(&id);
            }
            None if candidates.is_empty() => {}
            None => {
                let text = format!(
                    "the EC2 output is ignored, because it has {} VPCs and the cluster's VPC is unknown; add the \
                     output of aws eks describe-cluster",
                    candidates.len()
                );
                diagnostics.warn(
                    DiagnosticKind::IgnoredInput,
                    self.resources.first_response_line.unwrap_or_default(),
                    "VPC",
                    text,
                );
                self.resources = Resources::default();
            }
        }
        self.default_routes = egress::default_routes_by_subnet(&self.resources);
        for (id, subnet) in &self.resources.subnets {
            let public = self.default_routes[id] == DefaultRoute::InternetGateway;
            eks.subnets.insert(id.clone(), DescribedSubnet { zone: subnet.zone.clone(), public });
        }
        let private: Vec<Option<bool>> =
            eks.node_groups.keys().map(|name| self.is_node_group_private(name, eks)).collect();
        eks.node_groups.values_mut().zip(private).for_each(|(group, is_private)| group.is_private = is_private);
        vpc
    }

    /// Infers the ID of the cluster's VPC. Several clues are tried, from the most reliable (the EKS response names the
    /// VPC) to the least reliable (the input has only one VPC). The first clue that matches exactly one VPC is used.
    fn infer_cluster_vpc(&self, eks: &EksResponses, candidates: &SortedSet<String>) -> Option<String> {
        let cluster = eks.cluster.as_ref();
        if let Some(id) = cluster.and_then(|cluster| cluster.vpc.clone()) {
            return Some(id);
        }
        let in_eksctl = |text: &str| self.eksctl_strings.as_ref().is_some_and(|texts| texts.contains(text));
        let is_name = |name: &str| in_eksctl(name) || cluster.is_some_and(|it| it.name.as_deref() == Some(name));
        let named = eks.subnets_in_use();
        let vpcs_of = |matches: &dyn Fn(&String, &resources::Subnet) -> bool| -> SortedSet<String> {
            let subnets = self.resources.subnets.iter().filter(|(id, subnet)| matches(id, subnet));
            subnets.filter_map(|(_, subnet)| subnet.vpc.clone()).collect()
        };
        let evidence = [
            vpcs_of(&|id, _| named.contains(id) || in_eksctl(id)),
            candidates.iter().filter(|id| in_eksctl(id)).cloned().collect(),
            vpcs_of(&|_, subnet| subnet.tagged_cluster_names().any(is_name)),
            vpcs_of(&|_, subnet| self.subnet_usage.has_node_in(subnet)),
            candidates.clone(),
        ];
        evidence.into_iter().find(|vpcs| vpcs.len() == 1).and_then(|mut vpcs| vpcs.pop_first())
    }

    /// Returns whether the nodes of a node group are in private subnets, or `None` if the routes of the subnets are
    /// unknown.
    fn is_node_group_private(&self, group: &str, eks: &EksResponses) -> Option<bool> {
        let used =
            self.subnet_usage.subnets_of(&subnet_usage::NodeSource::NodeGroup(group.to_owned()), eks, &self.resources);
        let is_known = !used.is_empty() && !self.resources.route_tables.is_empty();
        is_known.then(|| used.iter().any(|id| self.default_routes[*id] != DefaultRoute::InternetGateway))
    }

    /// Returns the NodePools whose node class selects no subnet, each with the line of the node class. If some subnets
    /// or tags are unknown, the node class might still select a subnet. Its NodePool then gets a warning and is not
    /// returned.
    pub fn node_pools_without_subnets(&self, eks: &EksResponses, diagnostics: &mut Diagnostics) -> Vec<(String, Line)> {
        let mut pools = Vec::new();
        for (pool, line, selection) in self.subnet_usage.selector_outcomes_by_pool(eks, &self.resources) {
            match selection {
                SelectorOutcome::Found => {}
                SelectorOutcome::PossiblyEmpty => {
                    let text = "its subnetSelectorTerms match no subnet in the input, but the input may lack subnets or tags, so it is assumed to find subnets in every zone";
                    diagnostics.warn(
                        DiagnosticKind::SuspectReference,
                        line,
                        format!("NodePool {pool}"),
                        text.to_owned(),
                    );
                }
                SelectorOutcome::Empty => pools.push((pool.clone(), line)),
            }
        }
        pools
    }

    /// Returns the node groups and NodePools that launch nodes in a public subnet without public IP addresses. An
    /// internet gateway does not translate private addresses, so such nodes have no egress. Source: the EKS user guide,
    /// managed node groups.
    ///
    /// Karpenter takes the subnet with the most free addresses in a zone, so a smaller one is only a risk. Source:
    /// karpenter.sh/docs/concepts/nodeclasses.
    pub fn node_sources_without_public_addresses(
        &self,
        eks: &EksResponses,
        diagnostics: &mut Diagnostics,
    ) -> Vec<(String, Line)> {
        if eks.cluster.as_ref().is_some_and(|cluster| cluster.is_ipv6) {
            return Vec::new();
        }
        let lacks_egress = |id: &String| {
            self.resources.subnets[id].maps_public_ip == Some(false)
                && self.default_routes[id] == DefaultRoute::InternetGateway
        };
        let mut found = self.subnet_usage.sources_with_default_addressing(eks);
        found.retain(|(source, ..)| {
            self.subnet_usage.configured_subnets(source, eks, &self.resources).into_iter().any(lacks_egress)
        });
        // EKS refuses such a managed group even if endpoints would let it work (Ec2SubnetInvalidConfiguration).
        let is_managed = |name: &String| eks.node_groups[name].is_managed;
        found.retain(|(source, ..)| {
            !self.resources.has_ecr_endpoint()
                || matches!(source, subnet_usage::NodeSource::NodeGroup(name) if is_managed(name))
        });
        let free_addresses = |id: &String| {
            let subnet = &self.resources.subnets[id];
            subnet.available_addresses.or(subnet.cidr.map(|it| 1 << (32 - it.prefix_len())))
        };
        found.retain(|(source, name, line)| {
            let subnets = self.subnet_usage.configured_subnets(source, eks, &self.resources);
            let is_outranked = |id: &&String| {
                let zone = &self.resources.subnets[*id].zone;
                let mut others =
                    subnets.iter().filter(|it| self.resources.subnets[**it].zone == *zone && !lacks_egress(it));
                others.any(|it| free_addresses(it) > free_addresses(id))
            };
            let is_pool = matches!(source, subnet_usage::NodeSource::NodePool(_));
            let is_only_risk =
                is_pool && subnets.iter().copied().filter(|it| lacks_egress(it)).all(|it| is_outranked(&it));
            if is_only_risk {
                let text = "it also selects public subnets that assign no public address. Once they have the most free \
                            addresses, new nodes cannot join. Select only the private subnets";
                diagnostics.warn(DiagnosticKind::ClosedPath, *line, name, text);
            }
            !is_only_risk
        });
        found.into_iter().map(|(_, name, line)| (name, line)).collect()
    }

    /// Returns a reference to its default route from everything that lives in a subnet. The model assumes a working route
    /// where it knows none, and has no subnets of load balancers. So only these references show that a route is lost.
    pub fn route_references(&self, eks: &EksResponses) -> Vec<Reference> {
        let resources = &self.resources;
        let reference = |source: &str, id: &String, kind: ReferenceKind| {
            let is_private = match &self.default_routes[id] {
                // Any other gateway, such as a firewall, may lead on to an internet gateway.
                DefaultRoute::ViaGateway(target) => target.starts_with("nat-"),
                route => *route == DefaultRoute::Blackhole,
            };
            let problem = match resources.route_table_of(id) {
                None => Some(Problem::UnknownRoute),
                Some(_) => (kind == ReferenceKind::InternetRoute && is_private).then_some(Problem::NoInternetRoute),
            };
            Reference::new(source, resources.subnets[id].line, kind, format!("subnet {id}"), problem)
        };
        let mut all = Vec::new();
        for source in self.subnet_usage.node_sources(eks) {
            let subnets = self.subnet_usage.subnets_of(&source, eks, resources);
            all.extend(subnets.into_iter().map(|id| reference(&source.display_name(), id, ReferenceKind::Route)));
        }
        for (id, subnet) in &resources.subnets {
            let gateways =
                resources.nat_gateways.iter().filter(|(_, nat)| nat.is_available && nat.subnet.as_ref() == Some(id));
            all.extend(
                gateways.map(|(name, _)| reference(&format!("NAT gateway {name}"), id, ReferenceKind::InternetRoute)),
            );
            if subnet.tags.contains_key(&"kubernetes.io/role/elb".to_owned()) {
                all.push(reference("every public load balancer", id, ReferenceKind::InternetRoute));
            }
        }
        all
    }

    /// Returns the `network` table. `zones` is `None` if only an eksctl file describes the cluster.
    pub fn to_scenario_table(
        &self,
        eks: &EksResponses,
        zones: Option<&SortedSet<String>>,
        diagnostics: &mut Diagnostics,
    ) -> Table {
        let cluster = eks.cluster.as_ref();
        let line = cluster
            .map(|cluster| cluster.line)
            .or(self.resources.first_response_line)
            .or(self.subnet_usage.first_node_line)
            .unwrap_or_default();
        let zones = zones.filter(|_| self.eksctl_strings.is_none());
        let mut table = Table::new(line);
        let layout = subnets::SubnetLayout::select(self, eks, zones, diagnostics);
        if let Some(cidr) = self.resources.vpc_cidr_containing(&layout.subnet_ids) {
            table.set_text("cidr", line, cidr.to_string());
        }
        let gateways = egress::NatGateways::from_routes(
            self,
            &layout.subnet_ids,
            &layout.used_by_nodes,
            zones.map_or(3, SortedSet::len),
            diagnostics,
        );
        let is_assumed = zones.is_some() && !gateways.is_layout_known();
        let lacks_addresses = cluster.is_some_and(depends_on_allow_list) && !gateways.are_all_addresses_known();
        if let Some(cluster) = cluster {
            write_endpoint_access(cluster, self.eksctl_strings.is_some(), lacks_addresses, &mut table, diagnostics);
        }
        for (key, _, line) in &self.resources.disabled_dns_settings {
            table.set_flag(key, *line, false);
        }
        let has_no_egress = layout.used_by_nodes.iter().any(|id| self.default_routes[*id] == DefaultRoute::Blackhole);
        if let Some(line) = eks.pod_identity_agent.filter(|_| has_no_egress) {
            endpoints::check_pod_identity(&self.resources, line, diagnostics);
        }
        gateways.write(line, &mut table);
        endpoints::write_vpc_endpoints(&self.resources, &layout.used_by_nodes, &mut table, diagnostics);
        table.set_table_list(
            "subnets",
            line,
            layout.tables(self, eks, &gateways, &eks.vpc_cni.to_parameters(), diagnostics),
        );
        let groups = security_groups::security_group_tables(self, eks, &mut table, diagnostics);
        table.set_table_list("security_groups", line, groups);
        if zones.is_some() {
            let addresses = (lacks_addresses && cluster.is_some_and(|it| it.is_new)).then_some("nat_addresses");
            let parts = [is_assumed.then_some("nat"), cluster.is_none().then_some("access"), addresses];
            table.set_text_list("unknown", line, parts.into_iter().flatten().map(str::to_owned));
            let has_private_nodes = match self.subnet_usage.nodes.is_empty() {
                true => eks.node_groups.values().any(|group| eks.is_assumed_private(group)),
                false => self.subnet_usage.has_private_node(),
            };
            if is_assumed && has_private_nodes {
                diagnostics.warn(
                    DiagnosticKind::AssumedNat,
                    line,
                    NoteTopic::NAT_FIELD,
                    unknown_settings::NAT_WARNING.to_owned(),
                );
            }
        }
        table
    }
}

/// Whether the nodes reach the API server only from the addresses in `publicAccessCidrs`.
fn depends_on_allow_list(cluster: &DescribedCluster) -> bool {
    let cidrs = &cluster.public_cidrs;
    cluster.public_and_private_access == (true, false) && !cidrs.is_empty() && cidrs.iter().all(|it| it != "0.0.0.0/0")
}

/// Writes the cluster's IP address family and its API endpoint access settings. `lacks_addresses` says that it depends on
/// its allow list, and that no file has the addresses of the NAT gateways.
fn write_endpoint_access(
    cluster: &DescribedCluster,
    has_eksctl: bool,
    lacks_addresses: bool,
    table: &mut Table,
    diagnostics: &mut Diagnostics,
) {
    let (public, private) = cluster.public_and_private_access;
    if cluster.is_ipv6 && !has_eksctl {
        table.set_text("family", cluster.line, "IPv6");
    }
    let mode = match (public, private) {
        (true, true) => "public-and-private",
        (false, _) => "private",
        (true, false) => "public",
    };
    table.set_text("access", cluster.line, mode);
    if public {
        let mut cidrs = cluster.public_cidrs.clone();
        // The list needs six free entries, because there can be one gateway in each zone of the largest Region.
        if lacks_addresses && !cluster.is_new && cidrs.len() + 6 <= EndpointAccess::CIDRS_MAX {
            cidrs.push(NAT_GATEWAYS_KEYWORD.to_owned());
            let text = "assumed to hold the addresses of the NAT gateways, because the cluster exists".to_owned();
            report_assumption(diagnostics, cluster.line, "publicAccessCidrs", text);
        }
        table.set_text_list("public_access_cidrs", cluster.line, cidrs);
    }
}

fn collect_scalar_strings(node: &Node, texts: &mut SortedSet<String>) {
    match &node.value {
        Value::Scalar { text, .. } => _ = texts.insert(text.clone()),
        Value::List(items) => items.iter().for_each(|item| collect_scalar_strings(item, texts)),
        Value::Map(entries) => entries.iter().for_each(|entry| collect_scalar_strings(&entry.node, texts)),
    }
}

fn report_assumption(diagnostics: &mut Diagnostics, line: Line, subject: &str, text: String) {
    diagnostics.applied_defaults.push(Message { line, subject: subject.to_owned(), text });
}

/// Joins names with commas.
fn join_names<T: AsRef<str>>(names: impl IntoIterator<Item = T>) -> String {
    names.into_iter().map(|name| name.as_ref().to_owned()).collect::<Vec<_>>().join(", ")
}
