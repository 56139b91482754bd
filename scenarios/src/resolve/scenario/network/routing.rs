//! Reachability of the internet from a subnet.

use sim_eks::plan::{RouteTarget, Subnet};

/// Returns the target of a subnet's default IPv4 route.
pub(crate) fn default_route(subnet: &Subnet) -> Option<RouteTarget> {
    let is_default = |cidr: &ipnet::IpNet| cidr.addr().is_ipv4() && cidr.prefix_len() == 0;
    subnet.routes.iter().find(|route| is_default(&route.destination)).map(|route| route.target)
}
