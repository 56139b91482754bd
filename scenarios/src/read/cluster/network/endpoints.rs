//! The VPC endpoints that the cluster's nodes can use.

use super::join_names;
use super::resources::{Resources, VpcEndpoint};
use crate::resolve::scenario::network::KARPENTER_ONLY_ENDPOINTS;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::tables::tree::{Item, Line, Node};
use sim_eks::objects::DiagnosticKind;
use sim_eks::plan::AwsService;
use sim_kernel::{SortedMap, SortedSet};

/// Writes the scenario key `vpc_endpoints`. It lists each AWS service that every private subnet in `node_subnets` can reach
/// through a VPC endpoint. The list is written even if it is empty, so that it overrides the endpoints of an eksctl
/// file.
pub(super) fn write_vpc_endpoints(
    resources: &Resources,
    node_subnets: &SortedSet<&String>,
    network: &mut Table,
    diagnostics: &mut Diagnostics,
) {
    let Some(endpoints) = &resources.endpoints else { return };
    let line = endpoints.values().map(|endpoint| endpoint.line).min().unwrap_or(network.line());
    let (mut services, mut in_one_zone) = (Vec::new(), Vec::new());
    for service in AwsService::ALL.map(AwsService::name).into_iter().chain(KARPENTER_ONLY_ENDPOINTS) {
        let usable: Vec<&VpcEndpoint> = endpoints.values().filter(|it| it.service == service && it.is_usable).collect();
        // A gateway endpoint serves only the subnets whose route table is associated with it.
        let serves =
            |endpoint: &&VpcEndpoint, subnet: &str| match (&endpoint.route_tables, resources.route_table_of(subnet)) {
                (Some(tables), Some((id, _))) => tables.contains(id),
                _ => true,
            };
        let is_public = |subnet: &str| {
            let target = resources.route_table_of(subnet).and_then(|(_, table)| table.default_route_target.as_ref());
            target.is_some_and(|target| target.starts_with("igw-"))
        };
        if usable.is_empty()
            || !node_subnets.iter().all(|id| is_public(id) || usable.iter().any(|endpoint| serves(endpoint, id)))
        {
            continue;
        }
        services.push(Item { line, node: Node::Text(service.to_owned()) });
        if usable.iter().all(|endpoint| endpoint.route_tables.is_none() && endpoint.subnets.len() == 1) {
            in_one_zone.push(service);
        }
    }
    if !in_one_zone.is_empty() {
        let text = format!(
            "{}: each is in only one subnet and would fail with that zone, but the simulation keeps it available",
            join_names(in_one_zone)
        );
        diagnostics.warn(DiagnosticKind::UnsimulatedHarm, line, "VPC endpoints", text);
    }
    network.set("vpc_endpoints", line, Node::List(services));
}

/// Reports a Pod Identity Agent on nodes without egress. Source: the EKS user guide, private-clusters.
pub(super) fn check_pod_identity(resources: &Resources, agent: Line, diagnostics: &mut Diagnostics) {
    let Some(endpoints) = &resources.endpoints else { return };
    if !endpoints.values().any(|it| it.service == "eks-auth" && it.is_usable) {
        let text = "nodes without a default route cannot reach eks-auth, so their pods get no credentials, which is not \
                    simulated. Add a VPC endpoint for eks-auth";
        diagnostics.warn(DiagnosticKind::UnsimulatedHarm, agent, "EKS Pod Identity", text);
    }
}

/// Returns the services behind each security group. A service is left out if one of its endpoints has a group that is
/// not in the input, or has none, as a gateway endpoint does.
pub(super) fn services_by_security_group(resources: &Resources) -> SortedMap<&String, Vec<String>> {
    let mut services: SortedMap<&String, Vec<String>> = SortedMap::new();
    for service in AwsService::ALL.map(AwsService::name) {
        let all = resources.endpoints.iter().flat_map(SortedMap::values);
        let usable = Vec::from_iter(all.filter(|it| it.service == service && it.is_usable));
        let groups: SortedSet<&String> = usable.iter().flat_map(|it| &it.security_groups).collect();
        if usable.iter().all(|it| !it.security_groups.is_empty())
            && groups.iter().all(|id| resources.security_groups.contains_key(*id))
        {
            for id in groups {
                services.entry(id).or_default().push(service.to_owned());
            }
        }
    }
    services
}
