//! Security group evaluation.
//!
//! A connection needs an outbound rule in a security group of the source, and an inbound rule in a security group of
//! the destination. Other connections are dropped silently. Security groups are stateful, so responses always pass.

use crate::plan::{Network, Peer, Rule};
use ipnet::IpNet;

/// The source or the destination of a connection, as security group rules see it.
#[derive(Clone, Copy, Debug)]
pub struct FlowEnd<'a> {
    /// The IP ranges at this end: the address of a single host, or the CIDR blocks of whole subnets.
    pub ranges: &'a [IpNet],
    /// The security groups. Hosts outside the VPC have none and are not filtered.
    pub groups: &'a [usize],
}

/// The rule that allows a connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MatchedRule {
    /// The index of the security group that contains the rule.
    pub group: usize,
    /// The rule that matched the connection.
    pub rule: Rule,
}

/// Returns the inbound rule of `to` that allows a connection from `from` to `port`.
pub fn inbound(network: &Network, from: FlowEnd<'_>, to: FlowEnd<'_>, port: u16) -> Option<MatchedRule> {
    matching_rule(network, to.groups, from, port, |group| &network.security_groups[group].inbound)
}

/// Returns the outbound rule of `from` that allows a connection to `port` on `to`.
pub fn outbound(network: &Network, from: FlowEnd<'_>, to: FlowEnd<'_>, port: u16) -> Option<MatchedRule> {
    matching_rule(network, from.groups, to, port, |group| &network.security_groups[group].outbound)
}

/// Returns a rule in `groups` that allows traffic with the peer `other` on `port`. Each of the peer's IP ranges must be
/// allowed by some rule, or the result is `None`. If the ranges match different rules, returns the rule for the first
/// range.
fn matching_rule<'n>(
    network: &'n Network,
    groups: &[usize],
    other: FlowEnd<'_>,
    port: u16,
    rules: impl Fn(usize) -> &'n [Rule],
) -> Option<MatchedRule> {
    debug_assert!(groups.iter().all(|group| *group < network.security_groups.len()), "a plan names groups that exist");
    let find_rule = |range: &IpNet| {
        let mut all = groups.iter().flat_map(|group| rules(*group).iter().map(move |rule| (*group, rule)));
        all.find(|(_, rule)| rule.has_port(port) && peer_matches(&rule.peer, range, other.groups))
    };
    let found = other.ranges.iter().map(find_rule).collect::<Option<Vec<_>>>()?;
    found.first().map(|(group, rule)| MatchedRule { group: *group, rule: (*rule).clone() })
}

/// Returns whether a rule's source or destination matches. A CIDR block must contain all of `range`, and a security
/// group must be in `groups`.
fn peer_matches(peer: &Peer, range: &IpNet, groups: &[usize]) -> bool {
    match peer {
        Peer::Cidr(cidr) => cidr.contains(range),
        Peer::Group(group) => groups.contains(group),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::{VpcLayout, Zone};

    fn network() -> Network {
        let zones = ["a", "b"].map(|letter| Zone { name: format!("eu-west-1{letter}"), in_cluster: true });
        Network::new(&zones, &VpcLayout::default())
    }

    fn flow_end(range: &str, groups: &'static [usize]) -> FlowEnd<'static> {
        FlowEnd { ranges: Box::leak(Box::new([range.parse().expect("a range")])), groups }
    }

    const EKS_INTERFACE_GROUPS: &[usize] = &[Network::CLUSTER_GROUP, Network::CONTROL_PLANE_GROUP];

    #[test]
    fn cluster_security_group_admits_managed_nodes_but_not_a_bastion() {
        let network = network();
        let interface = flow_end("192.168.0.10/32", EKS_INTERFACE_GROUPS);
        let node = flow_end("192.168.32.0/19", &[Network::CLUSTER_GROUP]);
        let matched = inbound(&network, node, interface, 443).expect("the cluster group allows itself");
        assert_eq!(matched.rule, Rule::all(Peer::Group(Network::CLUSTER_GROUP)));
        assert_eq!(inbound(&network, flow_end("192.168.5.5/32", &[]), interface, 443), None);
    }

    #[test]
    fn host_rule_allows_only_that_host_and_port() {
        let mut network = network();
        network.allow_extra_cidr("192.168.5.5/32".parse().expect("a range"));
        let interface = flow_end("192.168.0.10/32", EKS_INTERFACE_GROUPS);
        assert!(inbound(&network, flow_end("192.168.5.5/32", &[]), interface, 443).is_some());
        assert!(inbound(&network, flow_end("192.168.5.5/32", &[]), interface, 22).is_none());
        assert!(inbound(&network, flow_end("192.168.5.6/32", &[]), interface, 443).is_none());
        assert!(
            inbound(&network, flow_end("192.168.5.0/24", &[]), interface, 443).is_none(),
            "the rule covers only one address of the range"
        );
    }

    #[test]
    fn self_managed_node_rules_allow_api_and_kubelet_traffic_but_not_ssh() {
        let mut network = network();
        let groups = network.add_default_node_security_groups("old", false, false);
        let node = FlowEnd { ranges: &["192.168.32.0/19".parse().expect("a range")], groups: &groups };
        let interface = flow_end("192.168.0.10/32", EKS_INTERFACE_GROUPS);
        assert!(inbound(&network, node, interface, 443).is_some());
        assert!(inbound(&network, interface, node, 10250).is_some());
        assert!(inbound(&network, flow_end("192.168.5.5/32", &[]), node, 22).is_none());
    }

    #[test]
    fn several_rules_can_jointly_cover_all_source_ranges() {
        let mut network = network();
        let ranges = ["192.168.0.0/19", "192.168.160.0/19"].map(|range| range.parse().expect("a range"));
        let interfaces = FlowEnd { ranges: &ranges, groups: &[] };
        let group = network.add_group("hosts".to_owned(), Vec::new());
        let allow = |network: &mut Network, range: &str| {
            let peer = Peer::Cidr(range.parse().expect("a range"));
            network.security_groups[group].inbound.push(Rule::port(443, peer));
        };
        allow(&mut network, "192.168.0.0/17");
        let host = FlowEnd { ranges: &[], groups: &[group] };
        assert!(inbound(&network, interfaces, host, 443).is_none(), "the rule covers only one of the two ranges");
        allow(&mut network, "192.168.128.0/17");
        assert!(inbound(&network, interfaces, host, 443).is_some());
    }

    #[test]
    fn traffic_is_blocked_without_an_outbound_rule() {
        let mut network = network();
        network.security_groups[Network::CLUSTER_GROUP].outbound.clear();
        let node = flow_end("192.168.32.0/19", &[Network::CLUSTER_GROUP]);
        assert!(outbound(&network, node, flow_end("192.168.0.10/32", EKS_INTERFACE_GROUPS), 443).is_none());
    }
}
