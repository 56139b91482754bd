//! The network: zones, the VPC, the API endpoint, pod IP addresses, DNS and zonal shifts. The model follows the EKS and
//! VPC user guides. The pod address pools follow aws/amazon-vpc-cni-k8s.
//!
//! Reachability is decided in two steps. First, routes and security rules decide whether a new connection is allowed
//! (`Vpc::access_by_host_set`, recomputed after a change). Second, `NetworkView::path_failure` finds the failed hop, if
//! any. Connections, requests and the `ekssim paths` command all share this code, so their results always agree.
//!
//! Not modelled: the latency, bandwidth and port limits of NAT gateways and VPC endpoints, and the VPC CNI's read-only
//! EC2 calls. Security groups do not affect SSH or pod-to-pod traffic in a run, although `ekssim paths` reports on
//! both.
//!
//! | Files | Contents |
//! | --- | --- |
//! | `zones.rs`, `regions.rs`, `pod_link_quality.rs` | latencies, power failures, partitions and packet loss |
//! | `vpc.rs`, `vpc/`, `security_groups.rs` | routes, NAT gateways, security groups, network ACLs and endpoint access |
//! | `view.rs`, `path_failure.rs`, `paths.rs` | reachability at one instant, and its description |
//! | `node_network.rs` | the location, subnet, network ACL and reachability of a node |
//! | `interfaces.rs`, `api_endpoint_dns.rs` | the EKS network interfaces and the endpoint's DNS records |
//! | `vpc_cni.rs`, `coredns.rs`, `zonal_shift.rs` | address pools, cluster DNS and zonal shifts |
//! | `initial_addresses.rs` | the addresses of the nodes and pods when a run starts |
//! | `state.rs` | the remaining network state, such as DNS and registries |
//!
//! Entry points:
//!
//! - Queries: `network_view`, `node_network` and `cluster_dns`.
//! - Faults and changes: `partition_zone`, `heal_zone_partition`, `start_vpc_fault`, `end_vpc_fault`,
//!   `change_security_group_rule`, `update_endpoint_access` and `start_zonal_shift`.
//! - API servers: `Network::attach_api_server_eni`, `detach_api_server_eni` and `sync_api_server_enis`.
//! - Nodes and pods: `start_vpc_cni`, and `ipam`, which assigns and releases their addresses.
//! - Metrics: `sample_reachability` and `sample_dns_metrics`.
//!
//! # Interfaces, IPv6 and zones
//!
//! - EKS-managed network interfaces: they carry pod traffic to the `kubernetes` Service, and control plane traffic for
//!   `kubectl exec`, logs and webhooks. A failed or partitioned API server leaves the Service when its 15 s lease
//!   expires.
//! - `kube-proxy`: it keeps its last rules while the API server is unreachable.
//! - IPv6 clusters: the endpoint is dual-stack, and private subnets use an egress-only internet gateway.
//! - Zones: round-trip times between zones are specific to the Region, where measurements exist. A zone can be
//!   partitioned, slow or lossy.

pub(crate) mod api_endpoint_dns;
pub(crate) mod closed_flows;
pub(crate) mod coredns;
pub(crate) mod handlers;
pub(crate) mod initial_addresses;
pub(crate) mod interfaces;
pub(crate) mod needed_flows;
pub(crate) mod node_network;
pub(crate) mod path_failure;
mod paths;
pub(crate) mod pod_link_quality;
pub(crate) mod regions;
pub(crate) mod security_groups;
pub(crate) mod state;
pub(crate) mod view;
pub(crate) mod vpc;
pub(crate) mod vpc_cni;
pub(crate) mod zonal_shift;
pub(crate) mod zones;
