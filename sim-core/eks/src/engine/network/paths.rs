//! Describes the network paths of a cluster: their hops, whether they carry traffic, and what blocks them.
//!
//! The simulated connections use the same checks, so the output of `ekssim paths` matches the outcome of requests.
//!
//! A [`SiteId`] identifies a set of hosts with the same routes and security groups, such as the nodes of a node group
//! in one zone.

use super::needed_flows::{NeededFlow, Purpose};
use crate::engine::cluster::ClusterState;
use crate::engine::network::api_endpoint_dns::{Address, AddressOwner, Addresses};
use crate::engine::network::path_failure::PathFailure;
use crate::engine::network::view::NetworkView;
use crate::engine::network::vpc::{DnsView, SiteAccess, SiteId, SiteLocation, Target};
use crate::engine::network::zones::Origin;
use crate::fault;
use crate::ids::ApiServerId;
use crate::plan::{AwsService, Family, Network, ZoneId};
use crate::record::trace::{BlockReason, DNS_PORT, Hop, NO_NAMES, Trace};
use crate::record::{EndpointPath, Flow, InterfaceRecord, NetworkSnapshot, NodeGroupInZone, Path};
use sim_kernel::{SimDuration, SimTime};
use std::collections::BTreeSet;

/// The maximum number of (node group, zone) pairs for which a network snapshot lists paths.
const MAX_NODE_HOST_SETS: usize = 24;

impl NetworkView<'_> {
    pub(super) fn paths_from_external_client(&self, site: SiteId) -> Vec<Path> {
        let mut paths = self.client_paths_to_endpoint(site);
        paths.push(self.path_to_aws(site, AwsService::Eks));
        paths
    }

    /// Returns one entry for each host of the external client at `site`. The entry is the API endpoint's outdated DNS
    /// record if the host has cached that record permanently, and `None` otherwise.
    pub(crate) fn stale_dns_records(&self, site: SiteId) -> Vec<Option<Addresses>> {
        let view = self.vpc.view(site);
        let hosts = (0..).zip(self.external_clients).filter(|(_, external)| external.origin.site == site);
        // The DNS resolvers are numbered with one per zone first, followed by one per external client.
        let cached = |client: u32| {
            self.network.dns.stale_pinned_addresses(self.model.cluster.zones.len() + client as usize, view)
        };
        hosts.map(|(client, _)| cached(client)).collect()
    }

    /// Returns the paths from an external client's hosts to the endpoint: one for the published DNS record, and one for
    /// each outdated record that a host has cached.
    pub(crate) fn client_paths_to_endpoint(&self, site: SiteId) -> Vec<Path> {
        let cached_records = self.stale_dns_records(site);
        let mut stale: Vec<Addresses> = cached_records.iter().copied().flatten().collect();
        stale.sort_unstable();
        stale.dedup();
        let stale_path = |record: Addresses| {
            let hosts = cached_records.iter().filter(|cached| **cached == Some(record)).count();
            let path = self.path_to_addresses(Flow::Endpoint, site, "API endpoint", record);
            let host_count = if hosts == cached_records.len() {
                String::new()
            } else {
                format!(", {hosts} of {}", cached_records.len())
            };
            let decided_by = format!("{} (using a stale cached DNS record)", path.decided_by);
            let opened_by = if path.open {
                String::new()
            } else {
                "restart the host so that it resolves the name again".to_owned()
            };
            Path { from: format!("{}{host_count}", path.from), decided_by, opened_by, ..path }
        };
        let current = (stale.is_empty() || cached_records.contains(&None)).then(|| self.path_to_endpoint(site));
        current.into_iter().chain(stale.iter().copied().map(stale_path)).collect()
    }

    pub(super) fn paths_of_nodes(&self, site: SiteId) -> Vec<Path> {
        let mut paths = vec![
            self.path_via_endpoint_dns(site, "API endpoint (kubelet, kube-proxy)"),
            self.path_to_kubernetes_service(site),
            self.path_between_hosts(
                Flow::Kubelet,
                SiteId::CONTROL_PLANE,
                site,
                Network::KUBELET_PORT,
                "kubelet (exec, logs)",
            ),
        ];
        let has_endpoint = |service: &AwsService| self.vpc.network().vpc_endpoints.contains(service);
        let needed = |service: &AwsService| AwsService::OF_NODES.contains(service) || has_endpoint(service);
        paths.extend(AwsService::ALL.into_iter().filter(needed).map(|service| self.path_to_aws(site, service)));
        paths
    }

    /// Returns the IDs of the host sets that consist of nodes. Each node group and Fargate profile has one host set per
    /// zone.
    pub(crate) fn node_host_sets(&self) -> impl Iterator<Item = SiteId> + use<> {
        (1..self.vpc.client(0).0).map(SiteId)
    }

    /// Returns the network path from the hosts of `site` to the API endpoint.
    pub(crate) fn path_to_endpoint(&self, site: SiteId) -> Path {
        self.path_via_endpoint_dns(site, "API endpoint")
    }

    /// Resolves the API endpoint's DNS name for the hosts of `site`, and returns the path to the resulting addresses.
    fn path_via_endpoint_dns(&self, site: SiteId, to: &str) -> Path {
        let view = self.vpc.view(site);
        let addresses = self.network.dns.published(view);
        if addresses.is_empty() {
            let reason = match view {
                DnsView::Nothing => NO_NAMES.to_owned(),
                _ => "it has no DNS records".to_owned(),
            };
            return self.path_without_address(Flow::Endpoint, site, to, reason);
        }
        self.path_to_addresses(Flow::Endpoint, site, to, addresses)
    }

    /// Returns the path from a pod to the `kubernetes` Service.
    fn path_to_kubernetes_service(&self, site: SiteId) -> Path {
        let from = pod_label_from_node_label(&self.vpc.site(site).name);
        let to = format!("kubernetes Service, {}:443", self.vpc.network().kubernetes_service());
        let path = self.path_to_addresses(Flow::Service, site, &to, self.network.interfaces.endpoints());
        Path { from, ..path }
    }

    fn path_without_address(&self, flow: Flow, site: SiteId, to: &str, why: String) -> Path {
        let trace = self.vpc.trace_connection(site, Target::Interface);
        self.build_path(flow, site, to, Trace { closed: Some(BlockReason::NoAddress { why }), ..trace })
    }

    /// Returns the path to the first of `addresses` that accepts connections, or to the first address if none does.
    fn path_to_addresses(&self, flow: Flow, site: SiteId, to: &str, addresses: Addresses) -> Path {
        let origin = self.representative_origin(site);
        let reachable: Vec<Address> = addresses.iter().filter(|address| self.can_connect(origin, *address)).collect();
        let shown = reachable.first().copied().or_else(|| addresses.nth(0));
        let Some(address) = shown else {
            return self.path_without_address(flow, site, to, "it has no endpoints".to_owned());
        };
        let mut trace = self.trace_to_address(origin, address);
        if trace.closed.is_none() && !reachable.contains(&address) {
            trace.closed = Some(self.describe_failed_hop(origin, address));
        }
        let responding = if self.zone_outage_at(site).is_some() { 0 } else { reachable.len() as u32 };
        let address_counts = (addresses.len() > 1).then_some((addresses.len() as u32, responding));
        let round_trip_s = reachable.first().and_then(|address| self.mean_round_trip_s(origin, *address));
        let path = self.build_path(flow, site, to, trace);
        Path { addresses: address_counts, round_trip_s: if path.open { round_trip_s } else { None }, ..path }
    }

    /// Traces the routes and security rules from `origin` to an address of the API endpoint. If the connection is
    /// allowed, the trace ends with the API server as its last hop.
    pub(crate) fn trace_to_address(&self, origin: Origin, address: Address) -> Trace {
        let target = match address.of() {
            AddressOwner::Balancer(_) => Target::PublicEndpoint,
            AddressOwner::Interface(_) => Target::Interface,
        };
        let mut trace = self.vpc.trace_connection(origin.site, target);
        let zone = self.network.zone_of_address(address);
        if let Some(last) =
            trace.hops.last_mut().filter(|hop| hop.name.contains("interface") || hop.name.contains("NLB"))
        {
            last.zone = Some(zone);
            if let AddressOwner::Interface(slot) = address.of() {
                last.address = self.interface_address(slot, trace.family);
            }
        }
        if trace.closed.is_none() {
            let server = self.api_servers_behind(address).first().map(|server| self.api.servers[server.index()].zone);
            trace.hops.push(Hop { name: "API server".to_owned(), address: String::new(), zone: server });
        }
        trace
    }

    /// Returns an interface's address in the given IP family. In an IPv6 cluster, an interface has both an IPv4 and an
    /// IPv6 address.
    fn interface_address(&self, slot: usize, family: Family) -> String {
        let interface = self.network.interfaces.at(slot);
        self.vpc.network().address_in(usize::from(interface.subnet), interface.address, family).to_string()
    }

    fn describe_failed_hop(&self, origin: Origin, address: Address) -> BlockReason {
        let targets = self.api_servers_behind(address);
        let failure = targets.iter().find_map(|server| self.path_failure(origin, address, *server));
        let zone = |zone| self.model.zone_name(zone);
        let what = match (failure, targets.first()) {
            (Some(PathFailure::Host), _) => "the node's network".to_owned(),
            (Some(PathFailure::NetworkAcl(acl_zone)), _) => return self.network_acl_reason(acl_zone),
            (Some(PathFailure::Nat(nat)), _) => format!("the NAT gateway in {}", zone(self.vpc.zone_of_nat(nat))),
            (Some(PathFailure::Zone(failed_zone)), _) => format!("zone {}", zone(failed_zone)),
            (Some(PathFailure::Interface(slot)), _) => {
                format!("the EKS network interface in {}", zone(self.network.interfaces.at(slot).zone))
            }
            (Some(PathFailure::Cut((_, partitioned_zone))), _) => {
                format!("the network to {}", zone(partitioned_zone))
            }
            (Some(PathFailure::Server(server)), _) | (None, Some(&server)) => {
                format!("the API server in {}", zone(self.api.servers[server.index()].zone))
            }
            (None, None) => format!("zone {}", zone(self.network.zone_of_address(address))),
        };
        BlockReason::Dead { what }
    }

    pub(crate) fn network_acl_reason(&self, zone: ZoneId) -> BlockReason {
        BlockReason::Dead { what: format!("the network beyond a network ACL in {}", self.model.zone_name(zone)) }
    }

    /// Explains why a connection timed out although routes and security rules allow it.
    pub(crate) fn connection_timeout_message(&self, origin: Origin, address: Address) -> String {
        let server = self.api_servers_behind(address).first().copied();
        match server.and_then(|server| self.path_failure(origin, address, server)) {
            Some(PathFailure::Nat(nat)) => {
                let zone = self.model.zone_name(self.vpc.zone_of_nat(nat));
                format!("connection to the API server times out: the NAT gateway in {zone} is down")
            }
            Some(PathFailure::NetworkAcl(zone)) => {
                let (address, zone) = (self.describe_address(address), self.model.zone_name(zone));
                format!("connection to {address} times out: a network ACL in {zone} drops its packets")
            }
            Some(PathFailure::Cut(_) | PathFailure::Host) => {
                format!("connection to {} times out: the network is partitioned", self.describe_address(address))
            }
            None if server.is_some() => {
                format!(
                    "connection to {} timed out, but the address is reachable again",
                    self.describe_address(address)
                )
            }
            _ => format!("connection to {} times out: the address is unreachable", self.describe_address(address)),
        }
    }

    /// Explains which route or security rule keeps the hosts of `site` from connecting to `address`.
    #[cold]
    pub(crate) fn blocked_connection_message(&self, site: SiteId, address: Address) -> String {
        let origin = self.representative_origin(site);
        let trace = self.trace_to_address(origin, address);
        let reason = trace.closed.map_or_else(String::new, |closed| format!(": {closed}"));
        format!("connection from {} to the API server times out{reason}", self.vpc.site(site).name)
    }

    pub(super) fn path_to_aws(&self, site: SiteId, service: AwsService) -> Path {
        let mut trace = self.vpc.trace_connection(site, Target::Service(service));
        if trace.decided_by.is_empty() {
            trace.decided_by = "its own internet access".to_owned();
        }
        if trace.closed.is_none() {
            trace.closed = self.failed_hop_to_aws(site, service, trace.nat.map(|nat| nat as u8));
        }
        self.build_path(Flow::Aws, site, &format!("AWS {}", service.name()), trace)
    }

    /// Returns the fault that blocks an allowed path to an AWS service. `nat` is the NAT gateway on the path, if any.
    fn failed_hop_to_aws(&self, site: SiteId, service: AwsService, nat: Option<u8>) -> Option<BlockReason> {
        if let Some(acl) = self.vpc.acl_denying_service(site, service) {
            return Some(self.network_acl_reason(acl.disruption.zone));
        }
        let zone = self.vpc.zone_of(site)?; // The other faults affect only hosts in the VPC.
        let what = if !self.vpc.has_endpoint(service) && !self.has_egress(site, nat) {
            match nat.filter(|nat| !self.is_nat_up(*nat)) {
                Some(nat) => format!("the NAT gateway in {}", self.model.zone_name(self.vpc.zone_of_nat(nat))),
                None => format!("egress from {}", self.model.zone_name(zone)),
            }
        } else {
            match self.aws_service_outage(service)?.target {
                fault::Target::UpstreamDns => "the VPC resolver".to_owned(),
                _ => format!("AWS {}", service.name()),
            }
        };
        Some(BlockReason::Dead { what })
    }

    /// Explains why the hosts of `site` cannot reach an AWS service.
    pub(crate) fn service_unreachable_reason(&self, site: SiteId, service: AwsService) -> String {
        self.aws_service_outage(service).map_or_else(
            || self.path_to_aws(site, service).decided_by,
            |fault| self.faults.step(fault.step_index).summary.clone(),
        )
    }

    /// Returns whether the hosts of `site` connect to the private API endpoint. If the hosts have cached different DNS
    /// records, the record behind the first path of [`Self::client_paths_to_endpoint`] decides.
    pub(crate) fn uses_private_endpoint(&self, site: SiteId) -> bool {
        let cached_records = self.stale_dns_records(site);
        let published = self.network.dns.published(self.vpc.view(site));
        let addresses = cached_records.into_iter().min().flatten().unwrap_or(published);
        addresses.nth(0).is_some_and(|address| matches!(address.of(), AddressOwner::Interface(_)))
    }

    /// Returns the blocked paths from the pods at `from` to pods on other nodes. If no path is blocked, returns a
    /// single representative path.
    pub(super) fn paths_to_other_nodes(&self, from: SiteId) -> Option<Vec<Path>> {
        const MAX_PATHS: usize = 4;
        let others: Vec<SiteId> = self.node_host_sets().filter(|site| *site != from).collect();
        let is_blocked =
            |site: &SiteId| self.vpc.trace_connection(from, Target::Host(*site, DNS_PORT)).closed.is_some();
        let closed: Vec<SiteId> = others.iter().copied().filter(is_blocked).collect();
        let path_to = |to| self.path_between_pods(from, to, DNS_PORT, "DNS");
        if !closed.is_empty() {
            return Some(closed.into_iter().take(MAX_PATHS).map(path_to).collect());
        }
        let is_reachable =
            |to: &&SiteId| self.zone_outage_at(**to).is_none() && self.partition_between(from, **to).is_none();
        let path = path_to(*others.iter().find(is_reachable).or(others.first())?);
        let other = Hop { name: "other nodes".to_owned(), address: String::new(), zone: None };
        let hops = path.way.into_iter().take(1).chain([other]).collect();
        Some(vec![Path { to: format!("pods on other nodes: DNS, port {DNS_PORT}"), way: hops, ..path }])
    }

    /// Returns the path of a needed flow. Those to the API are among the paths of every node.
    pub(super) fn path_of(&self, flow: &NeededFlow) -> Option<Path> {
        let path = match (&flow.purpose, flow.to) {
            (_, Target::Service(service)) => self.path_to_aws(flow.from, service),
            (Purpose::Aws(name), to) => {
                self.build_path(Flow::Aws, flow.from, &format!("AWS {name}"), self.vpc.trace_connection(flow.from, to))
            }
            (Purpose::Webhook(name), Target::Host(to, port)) => {
                self.path_between_hosts(Flow::Webhook, flow.from, to, port, &format!("webhook {name}"))
            }
            (Purpose::Call(name), Target::Host(to, port)) => self.path_between_pods(flow.from, to, port, name),
            (_, Target::Host(to, port)) => self.path_between_pods(flow.from, to, port, "DNS"),
            _ => return None,
        };
        Some(path)
    }

    fn path_between_pods(&self, from: SiteId, to: SiteId, port: u16, label: &str) -> Path {
        let path = self.path_between_hosts(Flow::Pods, from, to, port, label);
        Path {
            from: pod_label_from_node_label(&path.from),
            to: pod_label_from_node_label(&path.to),
            nodes: self.node_group_of_hosts(from),
            ..path
        }
    }

    pub(super) fn paths_from_bastions(&self) -> Vec<Path> {
        let clients = self.vpc.sites().filter(|(site, _)| *site >= self.vpc.client(0));
        let bastions = clients.filter(|(_, hosts)| !matches!(hosts.at, SiteLocation::Internet(_)));
        let ssh = |(from, to)| self.path_between_hosts(Flow::Ssh, from, to, Network::SSH_PORT, "ssh");
        bastions.flat_map(|(from, _)| self.node_host_sets().map(move |to| (from, to))).map(ssh).collect()
    }

    /// Returns the path from the hosts of `from` to a port on the hosts of `to`. If `from` is the control plane, the
    /// path starts at the API servers' network interfaces.
    pub(super) fn path_between_hosts(&self, flow: Flow, from: SiteId, to: SiteId, port: u16, label: &str) -> Path {
        let mut trace = self.vpc.trace_connection(from, Target::Host(to, port));
        let is_from_servers = from == SiteId::CONTROL_PLANE;
        let slots: Vec<usize> = (0..self.api.servers.len() as u16)
            .map(ApiServerId)
            .filter_map(|server| self.network.interfaces.of(server))
            .collect();
        let working_interfaces = slots.iter().filter(|slot| self.can_interface_reach(**slot, to)).count();
        if trace.closed.is_none() {
            trace.closed = match is_from_servers {
                true => self
                    .zone_outage_at(to)
                    .or_else(|| (working_interfaces == 0).then(|| self.all_interfaces_blocked_reason(to))),
                false => self.zone_outage_at(to).or_else(|| self.partition_between(from, to)),
            };
        }
        let destination = if flow == Flow::Webhook {
            pod_label_from_node_label(&self.vpc.site(to).name)
        } else {
            self.vpc.site(to).name.clone()
        };
        let path = self.build_path(flow, from, &format!("{destination}: {label}, port {port}"), trace);
        let addresses = (is_from_servers && slots.len() > 1).then_some((slots.len() as u32, working_interfaces as u32));
        Path { nodes: self.node_group_of_hosts(to), addresses, ..path }
    }

    fn zone_outage_at(&self, site: SiteId) -> Option<BlockReason> {
        let failed_zone = self.vpc.zone_of(site).filter(|zone| !self.zones.has_power(*zone))?;
        Some(BlockReason::Dead { what: format!("zone {}", self.model.zone_name(failed_zone)) })
    }

    fn all_interfaces_blocked_reason(&self, site: SiteId) -> BlockReason {
        let zone = self.vpc.zone_of(site).map(|zone| self.model.zone_name(zone)).unwrap_or_default();
        BlockReason::Dead { what: format!("every EKS network interface with a path to {zone}") }
    }

    fn partition_between(&self, from: SiteId, to: SiteId) -> Option<BlockReason> {
        if let Some(acl) = self.vpc.acl_between(self.vpc.subnet_of_hosts(from), self.vpc.subnet_of_hosts(to)) {
            return Some(self.network_acl_reason(acl.disruption.zone));
        }
        let (from, to) = (self.vpc.zone_of(from)?, self.vpc.zone_of(to)?);
        let what = format!("the network between {} and {}", self.model.zone_name(from), self.model.zone_name(to));
        (!self.zones.reaches(from, to)).then_some(BlockReason::Dead { what })
    }

    /// Returns the node group and zone of the hosts at `site`, or `None` if the hosts are not nodes.
    pub(super) fn node_group_of_hosts(&self, site: SiteId) -> Option<NodeGroupInZone> {
        let zone = self.vpc.zone_of(site)?;
        Some(NodeGroupInZone { group: self.vpc.group_of(self.model, site)?.to_owned(), zone })
    }

    fn build_path(&self, flow: Flow, from: SiteId, to: &str, trace: Trace) -> Path {
        let trace = Trace { closed: self.zone_outage_at(from).or(trace.closed), ..trace };
        Path {
            flow,
            nodes: self.node_group_of_hosts(from),
            from: self.vpc.site(from).name.clone(),
            to: to.to_owned(),
            family: trace.family,
            open: trace.closed.is_none(),
            addresses: None,
            decided_by: trace.closed.as_ref().map_or(trace.decided_by, ToString::to_string),
            opened_by: trace.closed.as_ref().map(BlockReason::remedy).unwrap_or_default(),
            way: trace.hops,
            round_trip_s: None,
        }
    }

    /// Returns the mean round-trip time, in seconds, to an API server behind `address`. Queueing and the latency that
    /// faults add are not included.
    fn mean_round_trip_s(&self, origin: Origin, address: Address) -> Option<f64> {
        let server = *self.api_servers_behind(address).first()?;
        let delay: SimDuration =
            self.path_segments(origin, address, server).iter().map(|leg| self.zones.mean_of(*leg)).sum();
        let balancer = match address.of() {
            AddressOwner::Balancer(_) => self.model.parameters.nlb.added_latency.mean(),
            AddressOwner::Interface(_) => 0.0,
        };
        Some(2.0 * (delay.as_secs_f64() + balancer))
    }

    pub(super) fn endpoint_path_per_client(&self) -> Vec<EndpointPath> {
        (0..self.model.clients.len())
            .map(|client_index| {
                EndpointPath::from_path(&self.client_paths_to_endpoint(self.vpc.client(client_index))[0])
            })
            .collect()
    }

    /// Returns the names of the clients that would not reach the API even if every fault ended.
    pub(crate) fn clients_without_access(&self) -> Vec<String> {
        let mut names = Vec::new();
        for (index, client) in self.model.clients.iter().enumerate() {
            let site = self.vpc.client(index);
            if !self.vpc.reaches_endpoint(site) || self.stale_dns_records(site).iter().any(Option::is_some) {
                names.push(client.name.clone());
            }
        }
        names
    }

    /// Returns the indices of the clients that use the private endpoint.
    pub(crate) fn private_endpoint_clients(&self) -> Vec<usize> {
        (0..self.model.clients.len())
            .filter(|client_index| self.uses_private_endpoint(self.vpc.client(*client_index)))
            .collect()
    }

    pub(super) fn snapshot(&self, at: SimTime, label: &str) -> NetworkSnapshot {
        let network = self.vpc.network();
        let zones = (0..self.model.cluster.zones.len() as u8).map(ZoneId);
        let interfaces = self.network.interfaces.all().map(|(slot, interface)| InterfaceRecord {
            subnet: usize::from(interface.subnet),
            zone: interface.zone,
            address: interface.address.to_string(),
            leads_to: self.api.servers[interface.server.index()].zone,
            works: self.is_interface_reachable(slot) && self.api.servers[interface.server.index()].listens(),
            is_named: interface.is_named,
        });
        NetworkSnapshot {
            at,
            called: label.to_owned(),
            access: network.access.clone(),
            free_addresses: (0..network.subnets.len()).map(|subnet| self.network.interfaces.free_in(subnet)).collect(),
            nat_lives: (0..network.nat_gateways.len() as u8).map(|nat| self.is_nat_up(nat)).collect(),
            endpoints_dead: AwsService::ALL
                .into_iter()
                .filter(|service| network.vpc_endpoints.contains(service) && !self.vpc.has_endpoint(*service))
                .collect(),
            interfaces: interfaces.collect(),
            balancer: zones.clone().filter(|zone| self.api.nlb.has_node(*zone)).collect(),
            servers: self.api.servers.iter().map(|server| (server.zone, server.listens())).collect(),
            dark: zones.filter(|zone| !self.zones.has_power(*zone)).collect(),
            paths: self.deduplicated_paths(),
        }
    }

    /// Returns the network paths of all external clients and nodes. If several node groups share a subnet and can reach
    /// the same destinations, only the first group is listed.
    fn deduplicated_paths(&self) -> Vec<Path> {
        let mut distinct: Vec<(SiteId, SiteAccess)> = Vec::new();
        for site in self.node_host_sets() {
            let access = self.vpc.access_of(site);
            let is_known = |(other, known): &(SiteId, SiteAccess)| {
                self.vpc.subnet_of(*other) == self.vpc.subnet_of(site) && *known == access
            };
            if !distinct.iter().any(is_known) && distinct.len() < MAX_NODE_HOST_SETS {
                distinct.push((site, access));
            }
        }
        let clients = (0..self.model.clients.len())
            .flat_map(|client_index| self.paths_from_external_client(self.vpc.client(client_index)));
        clients.chain(distinct.into_iter().flat_map(|(site, _)| self.paths_of_nodes(site))).collect()
    }

    /// Returns the paths from the API servers to the nodes that run admission webhook pods.
    pub(super) fn paths_to_webhooks(&self, cluster: &ClusterState) -> Vec<Path> {
        let mut paths = Vec::new();
        for (index, webhook) in self.model.webhooks.iter().enumerate() {
            let nodes = self.api.webhooks.pods(index).iter().filter_map(|pod| cluster.pods[pod.index()].node);
            let sites: BTreeSet<SiteId> = nodes.map(|node| self.node_network(cluster).origin_of(node).site).collect();
            let label = format!("webhook {}", webhook.name);
            let path_to =
                |site| self.path_between_hosts(Flow::Webhook, SiteId::CONTROL_PLANE, site, webhook.port, &label);
            paths.extend(sites.into_iter().map(path_to));
        }
        paths
    }
}

impl EndpointPath {
    fn from_path(path: &Path) -> Self {
        let hops: Vec<&str> = path.way.iter().skip(1).map(|hop| hop.name.as_str()).collect();
        let text = if path.open { hops.join(" → ") } else { path.decided_by.clone() };
        EndpointPath { open: path.open, text, opened_by: path.opened_by.clone(), round_trip_s: path.round_trip_s }
    }
}

fn pod_label_from_node_label(nodes: &str) -> String {
    nodes.replacen("nodes", "pods", 1)
}
