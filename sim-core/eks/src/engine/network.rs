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
//! | `zones`, `regions` | latency between zones, power failures, partitions, packet loss and TCP retransmission |
//! | `pod_link_quality` | the delay and packet loss that faults add to one pod |
//! | `vpc` | the hosts in the VPC, and whether the endpoint resolves to public or private addresses |
//! | `vpc/routing` | route tables, `publicAccessCidrs`, VPC endpoints and IPv6 |
//! | `security_groups`, `vpc/network_acls` | inbound and outbound rules; subnets that a network ACL cuts off |
//! | `vpc/nat`, `handlers/nat_gateway` | NAT gateway faults; expansion and failover of a regional gateway |
//! | `view`, `node_network`, `path_failure` | whether a path works at one instant, and which hop has failed |
//! | `paths`, `needed_flows`, `closed_flows` | `ekssim paths`; the flows that a cluster needs, and those it lacks |
//! | `api_endpoint_dns` | the endpoint's DNS records, their TTL and the resolvers' caches |
//! | `interfaces` | the EKS network interfaces, and the free IP addresses of subnets |
//! | `handlers/private_endpoint` | the endpoints of the `kubernetes` Service and their leases; private DNS updates |
//! | `handlers/endpoint_access` | updates of `endpointPublicAccess` and `endpointPrivateAccess` |
//! | `handlers/partitions`, `handlers/subnet_disruption` | connections that hang in a partition, and how they resume |
//! | `handlers/vpc_changes` | changes of security group rules, VPC faults and cluster deletion |
//! | `handlers/reachability` | the periods in which hosts cannot reach the endpoint |
//! | `vpc_cni` | `WARM_ENI_TARGET`, `WARM_IP_TARGET`, `MINIMUM_IP_TARGET`, prefix delegation and the IP cooldown |
//! | `handlers/vpc_cni` | pods stuck in ContainerCreating without an IP address, full subnets and EC2 throttling |
//! | `initial_addresses` | the addresses of the nodes and pods when a run starts |
//! | `coredns` | CoreDNS overload, client retries, and the VPC resolver's packet limit |
//! | `handlers/coredns` | the queries per lookup (search path, caches), and DNS faults |
//! | `zonal_shift`, `handlers/zonal_shift` | zonal shift and autoshift: which endpoints are left out; cordoning |
//! | `state` | the remaining state, and the free addresses that a control plane update needs |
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
