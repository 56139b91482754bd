//! Reachability of the internet and of AWS services from a subnet.

use sim_eks::plan::{AwsService, Network, RouteTarget, Subnet};

/// Whether pods in any of these subnets reach an AWS service, through a VPC endpoint or the internet.
pub(crate) fn can_reach_aws_service(
    vpc: &Network,
    subnets: impl IntoIterator<Item = usize>,
    service: AwsService,
) -> bool {
    vpc.vpc_endpoints.contains(&service)
        || subnets.into_iter().any(|subnet| default_route(&vpc.subnets[subnet]).is_some())
}

/// Returns the target of a subnet's default IPv4 route.
pub(crate) fn default_route(subnet: &Subnet) -> Option<RouteTarget> {
    let is_default = |cidr: &ipnet::IpNet| cidr.addr().is_ipv4() && cidr.prefix_len() == 0;
    subnet.routes.iter().find(|route| is_default(&route.destination)).map(|route| route.target)
}
