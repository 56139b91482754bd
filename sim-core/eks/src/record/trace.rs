//! The result of tracing a network connection: the hops, and the routes and rules that allow or block the connection.

use crate::plan::network::unknown_addresses::show_address;
use crate::plan::{Family, ZoneId};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The network path of a connection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trace {
    /// The IP family.
    pub family: Family,
    /// The hops, starting with the source. For a blocked path, the list ends at the hop that blocks the connection.
    pub hops: Vec<Hop>,
    /// The NAT gateway on the path, if any, as an index into the plan's NAT gateways.
    pub nat: Option<usize>,
    /// A description of the routes and rules that allow the connection.
    pub decided_by: String,
    /// The reason that the path is blocked, or `None` if the destination is reachable.
    pub closed: Option<BlockReason>,
}

/// A hop on a path.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hop {
    /// The hop's display name.
    pub name: String,
    /// The hop's IP address or CIDR range, or empty if the address does not matter for the path.
    pub address: String,
    /// The zone, if the hop has one.
    pub zone: Option<ZoneId>,
}

/// The error text for a DNS lookup that fails because the VPC has DNS support disabled.
///
/// Do not reword this text. Saved records contain it, and code compares those records with this constant.
pub const NO_NAMES: &str = "the VPC resolves no names";

/// The reason that a path is blocked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "kind")]
pub enum BlockReason {
    /// The destination's DNS name does not resolve for this client.
    NoAddress {
        /// The reason that the lookup fails, as text.
        why: String,
    },
    /// Public access to the cluster endpoint is disabled.
    PublicEndpointOff,
    /// `publicAccessCidrs` does not include the client's public address.
    NotListed {
        /// The client's public IP address. Empty if the client has no fixed address because each new instance gets a
        /// different one.
        address: String,
    },
    /// The route table of a subnet has no route to the destination.
    NoRoute {
        /// The name of the subnet that lacks the route.
        subnet: String,
        /// The destination that has no route: a CIDR range or the name of an AWS service.
        to: String,
    },
    /// A private address is not routable from the source.
    NotRoutable {
        /// The network that the connection comes from, such as `the internet`.
        from: String,
    },
    /// No inbound rule allows the connection.
    NoRuleInbound {
        /// The security groups at the destination, by name.
        groups: String,
        /// The source that an inbound rule would have to allow: an IP address, a CIDR range or a security group name.
        source: String,
        /// The destination port.
        port: u16,
    },
    /// No outbound rule allows the connection.
    NoRuleOutbound {
        /// The security groups of the source, by name.
        groups: String,
        /// A description of the destination that an outbound rule would have to allow.
        to: String,
        /// The destination port.
        port: u16,
    },
    /// A component on the path, such as a NAT gateway, is down or partitioned.
    Dead {
        /// A description of the unreachable component.
        what: String,
    },
}

impl BlockReason {
    /// Returns advice on how to unblock the path.
    pub fn remedy(&self) -> String {
        match self {
            BlockReason::NoAddress { why } if why != NO_NAMES => {
                "wait until an API server is available again".to_owned()
            }
            BlockReason::NoAddress { .. } => {
                "set enableDnsHostnames and enableDnsSupport to true in the VPC, and use AmazonProvidedDNS".to_owned()
            }
            BlockReason::PublicEndpointOff => {
                "use a host in the VPC or a connected network, or enable public access (the console and the \
                 AWS CLI work without access to the cluster endpoint)"
                    .to_owned()
            }
            BlockReason::NotListed { address } if address.is_empty() => {
                "add 0.0.0.0/0 to publicAccessCidrs (these public IP addresses change), route the nodes \
                 through a NAT gateway and add its address, or enable private access"
                    .to_owned()
            }
            BlockReason::NotListed { address } if address.contains('/') || show_address(address) != *address => {
                format!("add {} to publicAccessCidrs", show_address(address))
            }
            BlockReason::NotListed { address } => {
                let bits = if address.contains(':') { 128 } else { 32 };
                format!("add {address}/{bits} to publicAccessCidrs")
            }
            BlockReason::NoRoute { subnet, to } if to.ends_with("/0") => {
                format!("route {subnet} to a NAT gateway, or enable private access")
            }
            BlockReason::NoRoute { subnet, to } => {
                format!("route {subnet} to a NAT gateway, or add a VPC endpoint for {to}")
            }
            BlockReason::NotRoutable { .. } => {
                "use a host in the VPC, or connect this network to the VPC (VPN, Direct Connect or peering)".to_owned()
            }
            BlockReason::NoRuleInbound { groups, source, port } => {
                format!("add an inbound rule to {groups}: {} from {source}", show_port(*port))
            }
            BlockReason::NoRuleOutbound { groups, to, port } => {
                format!("add an outbound rule to {groups}: {} to {to}", show_port(*port))
            }
            BlockReason::Dead { what } => format!("wait for {what} to recover"),
        }
    }
}

impl fmt::Display for BlockReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            BlockReason::NoAddress { why } => write!(f, "the DNS name does not resolve: {why}"),
            BlockReason::PublicEndpointOff => write!(f, "public endpoint access is disabled"),
            BlockReason::NotListed { address } if address.is_empty() => {
                write!(f, "publicAccessCidrs does not include the public IP addresses of these hosts")
            }
            BlockReason::NotListed { address } => {
                write!(f, "publicAccessCidrs does not include {}", show_address(address))
            }
            BlockReason::NoRoute { subnet, to } => write!(f, "{subnet} has no route to {to}"),
            BlockReason::NotRoutable { from } => write!(f, "private IP addresses are not routable from {from}"),
            BlockReason::NoRuleInbound { groups, source, port } => {
                write!(f, "no inbound rule of {groups} allows {} from {source}", show_port(*port))
            }
            BlockReason::NoRuleOutbound { groups, to, port } => {
                write!(f, "no outbound rule of {groups} allows {} to {to}", show_port(*port))
            }
            BlockReason::Dead { what } => write!(f, "{what} is unreachable"),
        }
    }
}

/// The port of DNS. It stands for UDP, which lookups use, and any other port for TCP.
pub const DNS_PORT: u16 = 53;

fn show_port(port: u16) -> String {
    format!("{} {port}", if port == DNS_PORT { "UDP and TCP" } else { "TCP" })
}
