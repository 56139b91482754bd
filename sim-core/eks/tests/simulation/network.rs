//! Access to the Kubernetes API through security groups, routes, NAT gateways, EKS network interfaces and the three
//! endpoint access modes. The model derives the reachability of each network path from the routes and security rules.

use crate::harness::{
    TestScenario, at_minute, base_scenario, failure_count, find_timeline_event, metric_value, request_stats,
};
use crate::sweeps::sweep_length;
use sim_eks::plan::{
    AwsService, Change, Client, ClientLocation, ConnectedNetwork, Connection, EndpointAccess, ExternalClient, Family,
    NatMode, Network, Peer, Rule, VpcLayout, Webhook, WebhookRules, ZoneId,
};
use sim_eks::record::Record;
use sim_eks::{Path, Run};
use sim_kernel::{RunKey, SimDuration, StreamId};
use sim_study::ReplicableModel;
use std::collections::BTreeMap;
use std::net::IpAddr;

const PUBLIC_ONLY: (bool, bool) = (true, false);
const PUBLIC_AND_PRIVATE: (bool, bool) = (true, true);
const PRIVATE_ONLY: (bool, bool) = (false, true);

fn endpoint_access((public, private): (bool, bool), cidrs: &[&str]) -> EndpointAccess {
    let public_cidrs = cidrs.iter().map(|cidr| cidr.parse().expect("a range")).collect();
    EndpointAccess { public, private, public_cidrs }
}

fn ip(text: &str) -> IpAddr {
    text.parse().expect("an address")
}

/// Moves the cluster's nodes to private subnets, and sets the VPC's NAT mode to `nat`.
fn with_private_nodes(mut scenario: TestScenario, nat: NatMode) -> TestScenario {
    let network = &mut scenario.plan.cluster.network;
    network.set_nat(nat);
    let zones = scenario.plan.cluster.node_groups[0].zones.clone();
    scenario.plan.cluster.node_groups[0].subnets = network.subnets_in(&zones, false);
    scenario
}

fn with_access_mode(mut scenario: TestScenario, mode: (bool, bool)) -> TestScenario {
    scenario.plan.cluster.network.access = endpoint_access(mode, &["0.0.0.0/0"]);
    scenario
}

fn with_client(mut scenario: TestScenario, name: &str, place: ClientLocation) -> TestScenario {
    scenario.plan.clients.push(Client {
        name: name.to_owned(),
        class: ExternalClient::Admin,
        place,
        count: 1,
        oidc: false,
    });
    scenario
}

/// Adds an admin host in a public subnet of the VPC, with its own security group.
fn with_admin_host(mut scenario: TestScenario) -> TestScenario {
    let group = scenario.plan.cluster.network.add_group("admin-host".to_owned(), Vec::new());
    let place = ClientLocation::Subnet { subnet: 0, address: ip("192.168.1.100"), groups: vec![group] };
    with_client(scenario, "admin host", place)
}

/// The admin host's zone is down for 30 minutes, so the host cannot send its commands. This lowers the availability
/// of that client, and of its class.
#[test]
fn failed_client_host_is_an_outage_of_the_client_and_its_class() {
    let scenario = with_admin_host(base_scenario(9)).with_zone_a_outage().with_duration_minutes(60);
    let record = scenario.run_to_end();
    let outage = metric_value(&record, "client.admin host.outage");
    assert!((1800.0..2100.0).contains(&outage), "30 minutes, and up to the next command: {outage}");
    let availability = metric_value(&record, "client.admin host.availability");
    assert!((0.25..0.6).contains(&availability), "{availability}");
    assert!(metric_value(&record, "api.availability.admin") < 0.9);
    assert_eq!(metric_value(&record, "api.outage.admin"), outage);
    let route = record.closed_ways.iter().find(|route| route.from == "admin host").expect("a blocked path");
    assert!(route.why.contains("the host is down"), "{route:?}");
}

fn run_until_minute(scenario: &TestScenario, minute: u64) -> Run {
    let mut run = scenario.start();
    run.run_until(at_minute(minute)).expect("the run advances");
    run
}

fn find_path(run: &Run, from: &str, to: &str) -> Path {
    let paths = run.paths();
    let found = paths.iter().find(|path| path.from.contains(from) && path.to.contains(to));
    found.unwrap_or_else(|| panic!("no path from {from} to {to} in {paths:#?}")).clone()
}

fn hop_names(path: &Path) -> Vec<&str> {
    path.way.iter().map(|hop| hop.name.as_str()).collect()
}

/// Returns the number of Ready nodes at the end of the run.
fn final_ready_node_count(record: &Record) -> f64 {
    let ready = record.series.iter().find(|series| series.name == "nodes.ready").expect("a series");
    ready.values.iter().flatten().next_back().copied().expect("windows")
}

fn has_not_ready_event(record: &Record) -> bool {
    find_timeline_event(record, "NotReady").is_some()
}

/// Reproduces two reported incidents. In the first, a switch to private-only access locked out the admin host, because
/// no security group rule allowed its address. Even deleting the cluster failed. In the second, the user ended such a
/// lockout with a rule on the ControlPlaneSecurityGroup that allows port 443 from the host's /32.
#[test]
fn private_only_access_locks_out_the_admin_host_until_a_rule_allows_it() {
    let rule = Rule::port(443, Peer::Cidr("192.168.1.100/32".parse().expect("a range")));
    let lockout = with_admin_host(base_scenario(6))
        .at(10, Change::EndpointAccess { access: endpoint_access(PRIVATE_ONLY, &[]) })
        .at(30, Change::DeleteCluster { client: 0 })
        .at(40, Change::SecurityRule { group: Network::CONTROL_PLANE_GROUP, rule, allow: true })
        .at(50, Change::DeleteCluster { client: 0 })
        .with_duration_minutes(60);
    let before = find_path(&run_until_minute(&lockout, 9), "admin host", "API endpoint");
    assert!(before.open && hop_names(&before).contains(&"NLB, public address"), "{before:?}");
    let locked = find_path(&run_until_minute(&lockout, 30), "admin host", "API endpoint");
    assert!(!locked.open);
    assert_eq!(locked.decided_by, "no inbound rule of ControlPlaneSecurityGroup allows TCP 443 from 192.168.1.100/32");
    assert_eq!(locked.opened_by, "add an inbound rule to ControlPlaneSecurityGroup: TCP 443 from 192.168.1.100/32");
    let record = lockout.run_to_end();
    assert!(find_timeline_event(&record, "cluster/not-deleted admin").is_some());
    assert!(find_timeline_event(&record, "cluster/deleted admin").is_some());
    assert!(!has_not_ready_event(&record), "the cluster security group allows the nodes");
    let repaired = find_path(&run_until_minute(&lockout, 50), "admin host", "API endpoint");
    assert!(repaired.open && hop_names(&repaired).contains(&"EKS network interface"), "{repaired:?}");
}

/// Checks three network paths with public-only access. Kubelets leave the VPC to reach the public endpoint. Pods use
/// the address of the `kubernetes` Service. Exec connections to kubelets come from an EKS network interface.
///
/// After private access is enabled, the kubelets connect to the EKS network interfaces instead of the public endpoint.
#[test]
fn enabling_private_access_moves_kubelets_to_the_private_endpoint() {
    let switched = base_scenario(6)
        .at(10, Change::EndpointAccess { access: endpoint_access(PUBLIC_AND_PRIVATE, &["0.0.0.0/0"]) })
        .set("endpoint.update_replaces_servers", "true")
        .with_duration_minutes(40);
    let before = run_until_minute(&switched, 9);
    let kubelet = find_path(&before, "nodes of general in eu-west-1a", "kubelet, kube-proxy");
    assert_eq!(hop_names(&kubelet)[1..], ["internet gateway", "NLB, public address", "API server"]);
    let pod = find_path(&before, "pods of general in eu-west-1a", "kubernetes Service, 10.100.0.1:443");
    assert_eq!(hop_names(&pod)[1..], ["EKS network interface", "API server"]);
    let exec = find_path(&before, "control plane", "port 10250");
    assert!(exec.open && exec.way[0].name == "EKS network interface");
    assert_eq!(before.open_connections("kubelet"), (6, 0));
    let after = run_until_minute(&switched, 35);
    let kubelet = find_path(&after, "nodes of general in eu-west-1a", "kubelet, kube-proxy");
    assert_eq!(hop_names(&kubelet)[1..], ["EKS network interface", "API server"]);
    assert_eq!(after.open_connections("kubelet"), (0, 6), "their servers were replaced");
    let stay = switched.set("endpoint.update_replaces_servers", "false");
    assert_eq!(run_until_minute(&stay, 35).open_connections("kubelet"), (6, 0), "existing connections stay open");
}

#[test]
fn concurrent_access_update_is_rejected() {
    let twice = base_scenario(3)
        .at(10, Change::EndpointAccess { access: endpoint_access(PUBLIC_AND_PRIVATE, &["0.0.0.0/0"]) })
        .at(11, Change::EndpointAccess { access: endpoint_access(PRIVATE_ONLY, &[]) })
        .with_duration_minutes(40);
    let record = twice.run_to_end();
    assert!(find_timeline_event(&record, "rejected: an endpoint access update is in progress").is_some());
    assert!(find_timeline_event(&record, "endpoint access update to public and private completes").is_some());
}

#[test]
fn access_update_needs_free_addresses_for_new_interfaces() {
    let mut narrow = base_scenario(3)
        .at(10, Change::EndpointAccess { access: endpoint_access(PUBLIC_AND_PRIVATE, &["0.0.0.0/0"]) })
        .with_duration_minutes(20);
    for subnet in &mut narrow.plan.cluster.network.subnets {
        subnet.free = Some(1);
    }
    let record = narrow.run_to_end();
    assert!(find_timeline_event(&record, "free IP addresses, but 5 are required").is_some());
    assert!(find_timeline_event(&record, "endpoint access update from").is_none());
}

#[test]
fn private_nodes_cannot_join_without_nat_or_private_access() {
    let record = with_private_nodes(base_scenario(6), NatMode::Disable).with_duration_minutes(20).run_to_end();
    assert_eq!(final_ready_node_count(&record), 0.0);
    let why = find_timeline_event(&record, "endpoint/closed").expect("the report says why");
    assert!(why.text.contains("private-eu-west-1a has no route to 0.0.0.0/0"), "{}", why.text);
}

/// With public-only endpoint access, the private nodes of all zones reach the API through the single NAT gateway. With
/// private access, the nodes stay Ready when that gateway fails. But they cannot pull new images, and cannot get more
/// pod IP addresses than their VPC CNI warm pools hold.
#[test]
fn losing_the_single_nat_gateway_disconnects_all_nodes_only_in_public_mode() {
    let lost = |mode| {
        let base = with_access_mode(with_private_nodes(base_scenario(9), NatMode::Single), mode)
            .pin_control_plane("b,c", "b", "b");
        base.set("node_group.replace_instances", "false").with_zone_a_outage().with_duration_minutes(30)
    };
    let out = run_until_minute(&lost(PUBLIC_ONLY), 20);
    let path_b = find_path(&out, "nodes of general in eu-west-1b", "kubelet");
    assert_eq!(path_b.decided_by, "the NAT gateway in eu-west-1a is unreachable");
    let public = lost(PUBLIC_ONLY).run_to_end();
    let dial = find_timeline_event(&public, "dial/silent eu-west-1a").expect("nodes elsewhere");
    assert_eq!(dial.cause, find_timeline_event(&public, "zone/dark eu-west-1a").map(|event| event.id));
    let both = lost(PUBLIC_AND_PRIVATE).run_to_end();
    assert_eq!(final_ready_node_count(&public), 0.0);
    assert_eq!(final_ready_node_count(&both), 6.0);
    assert_eq!(metric_value(&both, "pods.without_address"), 0.0, "each node has addresses for those of the lost zone");
    let updated = lost(PUBLIC_AND_PRIVATE).at(20, Change::UpdateDeployment { deployment: 0 }).run_to_end();
    assert!(find_timeline_event(&updated, "pod/no-service eu-west-1a").is_some());
    let few = lost(PUBLIC_AND_PRIVATE).set("vpc_cni.warm_ip_target", "1").run_to_end();
    assert!(find_timeline_event(&few, "ec2/unreached ec2 eu-west-1a").is_some());
    assert!(metric_value(&few, "pods.without_address") > 0.0);
}

/// Adds a client that opens a `kubectl exec` session every 10 s. Each session lasts for `duration`.
fn with_exec_client(scenario: TestScenario, duration: &str) -> TestScenario {
    let mut scenario = scenario.set("exec.interval", "10s").set("exec.lasts", duration);
    let (class, place) = (ExternalClient::Exec, ClientLocation::default());
    scenario.plan.clients.push(Client { name: "shell".to_owned(), class, place, count: 1, oidc: false });
    scenario
}

/// The API server reaches kubelets through the EKS network interfaces (awsdocs/amazon-eks-user-guide,
/// latest/ug/networking/network-reqs.adoc). The test removes the security group rule that allows this traffic. `kubectl
/// exec` then fails, although the API still responds.
#[test]
fn exec_needs_a_path_from_the_control_plane_enis_to_the_kubelets() {
    let self_rule = Rule::all(Peer::Group(Network::CLUSTER_GROUP));
    let closed = with_exec_client(base_scenario(6), "10s").with_external_clients();
    let closed = closed.at(10, Change::SecurityRule { group: Network::CLUSTER_GROUP, rule: self_rule, allow: false });
    let record = closed.with_duration_minutes(20).run_to_end();
    let exec = request_stats(&record, "admin", "exec");
    assert!(failure_count(exec, "5xx") > 40 && exec.sent > 80, "{exec:?}");
    assert!(find_timeline_event(&record, "exec/unreached 10250").is_some());
    let admin = request_stats(&record, "admin", "get");
    assert_eq!(admin.sent, admin.succeeded, "the API is reachable");
}

#[test]
fn interface_failure_in_public_mode_breaks_exec_only_on_its_api_server() {
    let loss = Change::InterfaceLoss { zone: ZoneId(1), lasts: Some(SimDuration::from_mins(20)) };
    let record = with_exec_client(base_scenario(6), "10s")
        .pin_control_plane("b,c", "a", "c")
        .at(10, loss)
        .with_duration_minutes(30)
        .run_to_end();
    let fraction = metric_value(&record, "exec.failed") / (20.0 * 6.0);
    assert!((0.3..0.7).contains(&fraction), "{fraction}: one of two servers");
    assert_eq!(metric_value(&record, "nodes.not_ready"), 0.0);
}

/// A Network Load Balancer drops an idle flow after 350 s (awsdocs/elb-network-load-balancers-user-guide,
/// doc_source/network-load-balancers.md). An exec session that sends keepalive pings is never idle, so it stays open.
#[test]
fn load_balancer_drops_a_stream_without_pings_after_350_seconds() {
    let long = with_exec_client(base_scenario(6), "constant(10m)").with_duration_minutes(40);
    let pings = long.run_to_end();
    assert_eq!(metric_value(&pings, "exec.broken"), 0.0);
    let silent = long.set("exec.ping_period", "0s").run_to_end();
    assert!(metric_value(&silent, "exec.broken") > 100.0);
    assert!(find_timeline_event(&silent, "the NLB idle timeout expired").is_some());
}

#[test]
fn exec_streams_close_when_their_api_server_stops_and_hang_when_it_fails() {
    let rolled = with_exec_client(base_scenario(6), "constant(2h)")
        .at(10, Change::UpgradeControlPlane)
        .with_duration_minutes(60)
        .run_to_end();
    assert!(find_timeline_event(&rolled, "its API server stopped").is_some());
    let lost = Change::ApiServerLoss { zone: Some(ZoneId(1)), lasts: None };
    let hung = with_exec_client(base_scenario(6), "constant(2h)")
        .pin_control_plane("b,c", "a", "c")
        .at(10, lost)
        .with_duration_minutes(40)
        .run_to_end();
    let hang = metric_value(&hung, "exec.hang.longest");
    assert!((924.0..930.0).contains(&hang), "{hang}: TCP's timeout and a ping");
}

/// The names of six clients and of the nodes of two node groups. Together they cover each network location that the EKS
/// user guide distinguishes.
const CLIENT_LOCATION_NAMES: [&str; 8] = [
    "admin whose address is listed",
    "ci whose address is not listed",
    "office over vpn",
    "controller in a peered vpc",
    "bastion in a public subnet",
    "bastion in a private subnet",
    "nodes of general",
    "nodes of private",
];

/// Returns a scenario with a client at each of [`CLIENT_LOCATION_NAMES`]. With `with_rules`, the security groups and
/// `publicAccessCidrs` allow these clients; otherwise eksctl's default security groups apply.
fn all_client_locations_scenario(mode: (bool, bool), with_rules: bool) -> TestScenario {
    let mut scenario = with_private_nodes(base_scenario(6), NatMode::Single);
    let zones = scenario.plan.cluster.node_groups[0].zones.clone();
    scenario.plan.cluster.node_groups[0].name = "private".to_owned();
    let mut public = scenario.plan.cluster.node_groups[0].clone();
    public.name = "general".to_owned();
    public.subnets = scenario.plan.cluster.network.subnets_in(&zones, true);
    scenario.plan.cluster.node_groups.push(public);
    let network = &mut scenario.plan.cluster.network;
    let connect = |network: &mut Network, name: &str, kind, cidr: &str| {
        let cidr = cidr.parse().expect("a range");
        network.connect(ConnectedNetwork { name: name.to_owned(), kind, cidr })
    };
    let office = connect(network, "office", Connection::Vpn, "10.1.0.0/16");
    let peer = connect(network, "peer", Connection::Peering, "10.2.0.0/16");
    let group = network.add_group("bastions".to_owned(), Vec::new());
    let bastion = |subnet, address| ClientLocation::Subnet { subnet, address: ip(address), groups: vec![group] };
    let places = [
        ClientLocation::Internet(ip("198.51.100.1")),
        ClientLocation::Internet(ip("198.51.100.2")),
        ClientLocation::Connected { network: office, address: ip("10.1.0.7") },
        ClientLocation::Connected { network: peer, address: ip("10.2.0.7") },
        bastion(0, "192.168.1.100"),
        bastion(3, "192.168.97.100"),
    ];
    let nat = network.nat_gateways[0].address;
    let mut cidrs = vec!["198.51.100.1/32".to_owned()];
    if with_rules {
        cidrs.push(format!("{nat}/32"));
        for range in ["10.1.0.0/16", "10.2.0.0/16", "192.168.1.100/32", "192.168.97.100/32"] {
            network.allow_extra_cidr(range.parse().expect("a range"));
        }
    }
    let cidrs: Vec<&str> = cidrs.iter().map(String::as_str).collect();
    network.access = endpoint_access(mode, &cidrs);
    CLIENT_LOCATION_NAMES
        .iter()
        .zip(places)
        .fold(scenario, |scenario, (name, place)| with_client(scenario, name, place))
}

/// Checks each of the 3 endpoint access modes from 8 client locations, both with and without rules that allow the
/// clients (awsdocs/amazon-eks-user-guide, latest/ug/clusters/cluster-endpoint.adoc).
#[test]
fn access_by_location_and_mode_matches_the_user_guide() {
    // Public access admits the addresses in `publicAccessCidrs`. Private access admits hosts in the VPC or in a
    // connected network if the security groups allow them. If both are enabled, DNS gives hosts in a connected network
    // the endpoint's public addresses.
    let (yes, no) = (true, false);
    let expected = [
        (PUBLIC_ONLY, no, [yes, no, no, no, no, no, no, no]),
        (PUBLIC_ONLY, yes, [yes, no, no, no, no, yes, no, yes]),
        (PUBLIC_AND_PRIVATE, no, [yes, no, no, no, no, no, yes, yes]),
        (PUBLIC_AND_PRIVATE, yes, [yes, no, no, no, yes, yes, yes, yes]),
        (PRIVATE_ONLY, no, [no, no, no, no, no, no, yes, yes]),
        (PRIVATE_ONLY, yes, [no, no, yes, yes, yes, yes, yes, yes]),
    ];
    for (mode, with_rules, reached) in expected {
        let run = run_until_minute(&all_client_locations_scenario(mode, with_rules), 1);
        for (place, expected_open) in CLIENT_LOCATION_NAMES.iter().zip(reached) {
            let path = find_path(&run, place, "API endpoint");
            assert_eq!(path.open, expected_open, "{place}, {mode:?}, rules {with_rules}: {path:#?}");
            assert_eq!(path.open, path.opened_by.is_empty(), "a blocked path has a remedy: {path:#?}");
        }
    }
}

/// A request's latency consists of the DNS lookup, the API server's processing time and three round trips. The round
/// trips are for the TCP handshake, the TLS 1.3 handshake and the request itself.
#[test]
fn request_latency_is_three_round_trips_of_its_path() {
    for mode in [PUBLIC_ONLY, PRIVATE_ONLY] {
        let baseline = all_client_locations_scenario(mode, true).without_jitter().with_duration_minutes(20);
        let baseline = baseline.set("dns.stuck_share", "0").set("admin.interval", "1s").set("admin.list_share", "0");
        let baseline =
            baseline.set("network.rtt_between_zones", "constant(0s)").set("network.rtt_in_zone", "constant(0s)");
        let alone = |name: &str| {
            let mut scenario = baseline.clone();
            let paths = run_until_minute(&scenario, 1).paths();
            let found = paths.into_iter().find(|path| path.from == name && path.to == "API endpoint").expect("a path");
            scenario.plan.clients.retain(|client| client.name == name);
            let latency = |scenario: &TestScenario| {
                request_stats(&scenario.run_to_end(), "admin", "get").latency_s.expect("some requests succeed")[0]
            };
            found.open.then(|| (latency(&scenario), found.round_trip_s.expect("an open path has a round trip")))
        };
        let open: Vec<(f64, f64)> = CLIENT_LOCATION_NAMES[..6].iter().filter_map(|name| alone(name)).collect();
        assert!(open.len() >= 2, "{open:?}");
        for pair in open.windows(2) {
            let (latency, round_trips) = (pair[0].0 - pair[1].0, pair[0].1 - pair[1].1);
            let histogram = 0.01 * pair[0].0.max(pair[1].0); // the histogram's bucket width
            assert!(
                (latency - 3.0 * round_trips).abs() < histogram,
                "{latency} against three times {round_trips}: {open:?}"
            );
        }
    }
}

/// Returns a scenario with a random network configuration and one client. At minute 5, a random network fault or
/// configuration change happens.
fn random_network_scenario(case: u32) -> TestScenario {
    let key = RunKey::new(2026, case);
    let mut draw = key.draw(StreamId::new("test/network"), 0, 0);
    let mut below = |most: u64| draw.below(most);
    let mode = [PUBLIC_ONLY, PUBLIC_AND_PRIVATE, PRIVATE_ONLY][below(3) as usize];
    let mut scenario = all_client_locations_scenario(mode, below(2) == 0);
    let nat = [NatMode::Single, NatMode::HighlyAvailable, NatMode::Disable][below(3) as usize];
    scenario.plan.cluster.network.set_nat(nat);
    if below(3) == 0 {
        scenario.plan.cluster.network.access.public_cidrs = vec!["0.0.0.0/0".parse().expect("a range")];
    }
    if below(8) == 0 {
        scenario.plan.cluster.network.dns.hostnames = false;
    }
    let zone = ZoneId(below(3) as u8);
    let other = [PUBLIC_ONLY, PUBLIC_AND_PRIVATE, PRIVATE_ONLY][below(3) as usize];
    let rule = Rule::all(Peer::Group(Network::CLUSTER_GROUP));
    let change = match below(8) {
        0 => Change::NatLoss { zone: None, lasts: None },
        1 => Change::NatLoss { zone: Some(zone), lasts: None },
        2 => Change::InterfaceLoss { zone, lasts: None },
        3 => Change::ZonePowerLoss { zone, lasts: None },
        4 => Change::EndpointAccess { access: endpoint_access(other, &["198.51.100.2/32"]) },
        5 => Change::SecurityRule { group: Network::CLUSTER_GROUP, rule, allow: false },
        6 => Change::ZoneCut { zone, internet: below(2) == 0, lasts: None },
        _ => Change::ServiceEndpointLoss { service: AwsService::Ec2, lasts: None },
    };
    let kept = CLIENT_LOCATION_NAMES[below(6) as usize];
    scenario.plan.clients.retain(|client| client.name == kept);
    if below(4) == 0 {
        scenario = scenario.set("endpoint.behind_balancer", "true");
    }
    scenario =
        scenario.set("dns.stuck_share", "0").set("admin.interval", "1s").set("node_group.replace_instances", "false");
    scenario.at(5, change).with_duration_minutes(40)
}

/// Returns [`random_network_scenario`] with an additional exec client, a CI client and a webhook with `failurePolicy:
/// Ignore`.
fn random_network_with_exec_and_webhook(case: u32) -> TestScenario {
    let mut scenario = random_network_scenario(case).set("exec.interval", "5s").set("exec.lasts", "1s");
    let place = scenario.plan.clients[0].place.clone();
    for (name, class) in [("shell", ExternalClient::Exec), ("ci", ExternalClient::Ci)] {
        scenario.plan.clients.push(Client {
            name: name.to_owned(),
            class,
            place: place.clone(),
            count: 1,
            oidc: false,
        });
    }
    scenario.plan.webhooks.push(Webhook {
        name: "guard".to_owned(),
        rules: WebhookRules::All,
        deployment: Some(0),
        exempts_itself: true,
        port: 443,
        timeout: SimDuration::from_secs(1),
        ignores_failure: true,
    });
    scenario.plan.warm_up = SimDuration::from_mins(35);
    scenario
}

/// Returns `Some(true)` if every path reaches all of its destination addresses, and `Some(false)` if every path is
/// blocked. Returns `None` in all other cases.
fn reachability_if_uniform<'p>(mut paths: impl Iterator<Item = &'p Path>) -> Option<bool> {
    let state = |path: &Path| match path.addresses {
        Some((address_count, reachable_count)) if path.open => (address_count == reachable_count).then_some(true),
        _ => Some(path.open),
    };
    let first = state(paths.next()?)?;
    paths.all(|path| state(path) == Some(first)).then_some(first)
}

/// In random networks with random faults, requests succeed if and only if `Run::paths` reports that their path is open.
/// The test checks the paths from clients and kubelets to the API endpoint, and from API servers to kubelets and
/// webhooks.
#[test]
#[ignore = "slow"]
fn reported_paths_match_request_outcomes_in_random_networks() {
    let mut seen = BTreeMap::new();
    for case in 0..sweep_length(20, 150) as _ {
        let scenario = random_network_with_exec_and_webhook(case);
        let (before, after) = (run_until_minute(&scenario, 35).paths(), run_until_minute(&scenario, 39).paths());
        if before.iter().zip(&after).any(|(before, after)| before.open != after.open) {
            continue; // the change has not taken full effect yet
        }
        let name = scenario.plan.clients[0].name.clone();
        let path = after.iter().find(|path| path.from == name && path.to == "API endpoint").expect("a path");
        let record = scenario.run_to_end();
        let mut count_outcome = |flow: &'static str, open: bool| *seen.entry((flow, open)).or_insert(0) += 1;
        let gets = request_stats(&record, "admin", "get");
        let context = || format!("case {case}: {:?}\n{path:#?}\n{gets:?}", scenario.plan.steps);
        if path.open {
            // A 5xx response also proves that the API server is reachable. A server that cannot reach etcd responds
            // with 5xx.
            assert!(
                gets.succeeded + failure_count(gets, "5xx") > 0 && failure_count(gets, "dial failed") == 0,
                "{}",
                context()
            );
        } else {
            assert!(gets.succeeded == 0, "{}", context());
        }
        count_outcome("endpoint", path.open);
        let used = |class: &str, verb: &str| {
            let of_class = record.clients.iter().filter(|client| client.class == class);
            of_class.flat_map(|client| &client.verbs).find(|entry| entry.verb == verb).cloned().unwrap_or_default()
        };
        let execs = used("admin", "exec");
        let flows = |text: &'static str| after.iter().filter(move |path| path.to.contains(text));
        let shared_state = reachability_if_uniform(flows("kubelet (exec, logs)"));
        if let Some(open) = shared_state.filter(|_| path.open && final_ready_node_count(&record) == 12.0) {
            let fails = failure_count(&execs, "5xx") > 0;
            assert!(if open { execs.succeeded > 0 && !fails } else { execs.succeeded == 0 }, "{} {execs:?}", context());
            count_outcome("exec", open);
        }
        let applies = used("ci", "apply");
        if let (Some(open), Some([_, median, ..])) =
            (reachability_if_uniform(flows("webhook guard")), applies.latency_s)
        {
            assert_eq!(open, median < 1.0, "{} {applies:?}", context());
            count_outcome("webhook", open);
        }
        let reach = |path: &&Path| path.open && path.to.contains("kubelet, kube-proxy");
        let is_aws_blocked =
            |name: &str| after.iter().any(|path| path.from == name && path.to.contains("AWS") && !path.open);
        let max_ready = 2.0 * after.iter().filter(reach).count() as f64; // two nodes per group and zone
        let min_ready = 2.0 * after.iter().filter(reach).filter(|path| !is_aws_blocked(&path.from)).count() as f64;
        let ready = final_ready_node_count(&record);
        // A removed security group rule does not close established connections.
        let keeps_connections = matches!(scenario.plan.steps[0].change, Change::SecurityRule { .. });
        assert!(
            ready <= max_ready || keeps_connections,
            "{ready} nodes are Ready, {max_ready} reach the API: {}",
            context()
        );
        // A kubelet may reach an API server that is partitioned from etcd. Its node then becomes NotReady although the
        // path is open.
        let is_partition = matches!(scenario.plan.steps[0].change, Change::ZoneCut { .. });
        assert!(
            ready >= min_ready || is_partition,
            "{ready} nodes are Ready, {min_ready} reach all that they need: {}",
            context()
        );
    }
    for flow in ["endpoint", "exec", "webhook"] {
        let found = [true, false].map(|open| seen.get(&(flow, open)).copied().unwrap_or(0));
        assert!(found.iter().all(|count| *count >= sweep_length(0, 3)), "open and closed: {seen:?}");
    }
}

/// An unreachable webhook with `failurePolicy: Fail` rejects writes
/// (<https://kubernetes.io/docs/reference/access-authn-authz/extensible-admission-controllers/>).
#[test]
fn api_server_calls_webhooks_through_its_own_network_interface() {
    let mut scenario =
        base_scenario(6).with_external_clients().pin_control_plane("b,c", "a", "c").with_duration_minutes(30);
    scenario.plan.webhooks.push(Webhook {
        name: "guard".to_owned(),
        rules: WebhookRules::All,
        deployment: Some(0),
        exempts_itself: true,
        port: 443,
        timeout: SimDuration::from_secs(5),
        ignores_failure: false,
    });
    let baseline = scenario.run_to_end();
    assert_eq!(failure_count(request_stats(&baseline, "ci", "apply"), "webhook failed"), 0, "nothing is lost");
    let loss = Change::InterfaceLoss { zone: ZoneId(1), lasts: None };
    let lost = scenario.at(10, loss).run_to_end();
    let apply = request_stats(&lost, "ci", "apply");
    assert!(failure_count(apply, "webhook failed") > 50, "{apply:?}");
}

/// A webhook call succeeds only if the security groups of the node that runs the webhook pod allow it. The security
/// groups of other nodes do not matter.
#[test]
fn webhook_reachability_depends_on_the_security_groups_of_its_node() {
    for (is_first_open, is_second_open) in [(true, true), (false, false), (true, false)] {
        let mut scenario = all_client_locations_scenario(PUBLIC_AND_PRIVATE, true).with_duration_minutes(20);
        let network = &mut scenario.plan.cluster.network;
        let guarded = |network: &mut Network, name: &str, opens: bool| {
            let all = Rule::port(Network::KUBELET_PORT, Peer::Group(Network::CLUSTER_GROUP));
            let webhooks = Rule::port(8443, Peer::Group(Network::CLUSTER_GROUP));
            network.add_group(name.to_owned(), if opens { vec![all, webhooks] } else { vec![all] })
        };
        let groups = [guarded(network, "first", is_first_open), guarded(network, "second", is_second_open)];
        for (group, security) in scenario.plan.cluster.node_groups.iter_mut().zip(groups) {
            group.security_groups = vec![security];
        }
        let rule = |group| Rule::all(Peer::Group(group));
        scenario.plan.cluster.network.security_groups[Network::CLUSTER_GROUP].inbound.extend(groups.map(rule));
        scenario.plan.webhooks.push(Webhook {
            name: "guard".to_owned(),
            rules: WebhookRules::All,
            deployment: Some(0),
            exempts_itself: true,
            port: 8443,
            timeout: SimDuration::from_secs(5),
            ignores_failure: false,
        });
        scenario.plan.clients.push(Client {
            name: "ci".to_owned(),
            class: ExternalClient::Ci,
            place: ClientLocation::Internet(ip("198.51.100.1")),
            count: 1,
            oidc: false,
        });
        let record = scenario.run_to_end();
        let apply = request_stats(&record, "ci", "apply");
        let refused = failure_count(apply, "webhook failed");
        assert_eq!(apply.succeeded > 0, is_first_open || is_second_open, "{is_first_open} {is_second_open}: {apply:?}");
        assert_eq!(refused > 0, !(is_first_open && is_second_open), "{is_first_open} {is_second_open}: {apply:?}");
        for path in run_until_minute(&scenario, 10).paths().iter().filter(|path| path.to.contains("webhook guard")) {
            let is_first = path.nodes.as_ref().is_some_and(|nodes| nodes.group == "private");
            assert_eq!(path.open, if is_first { is_first_open } else { is_second_open }, "{path:#?}");
        }
    }
}

/// Converts the cluster to eksctl's IPv6 VPC layout, in which private subnets route through an egress-only internet
/// gateway.
fn with_ipv6(mut scenario: TestScenario, mode: (bool, bool), cidrs: &[&str]) -> TestScenario {
    let layout = VpcLayout { family: Family::IPv6, access: endpoint_access(mode, cidrs), ..VpcLayout::default() };
    let zones = scenario.plan.cluster.zones.clone();
    scenario.plan.cluster.network = Network::new(&zones, &layout);
    let zones = scenario.plan.cluster.node_groups[0].zones.clone();
    scenario.plan.cluster.node_groups[0].subnets = scenario.plan.cluster.network.subnets_in(&zones, false);
    scenario
}

/// The endpoint of an IPv6 cluster is dual-stack (EKS user guide, cluster-endpoint). With eksctl's route tables, nodes
/// reach the endpoint through the egress-only internet gateway. So the nodes survive a NAT gateway failure if
/// `publicAccessCidrs` includes their IPv6 addresses.
#[test]
fn nodes_of_an_ipv6_cluster_reach_the_public_endpoint_without_a_nat_gateway() {
    let loss = Change::NatLoss { zone: None, lasts: None };
    let after_loss = |cidrs: &[&str]| {
        let scenario = with_ipv6(base_scenario(6), PUBLIC_ONLY, cidrs).at(5, loss.clone()).with_duration_minutes(20);
        let path = find_path(&run_until_minute(&scenario, 4), "nodes of", "API endpoint (kubelet, kube-proxy)");
        (path, final_ready_node_count(&scenario.run_to_end()))
    };
    let (route, ready) = after_loss(&["0.0.0.0/0", "::/0"]);
    assert!(hop_names(&route).contains(&"egress-only internet gateway"), "{route:#?}");
    assert_eq!((route.family, ready), (Family::IPv6, 6.0));
    let (route, ready) = after_loss(&["2001:db8:0:5600::/56"]);
    assert_eq!((route.family, ready), (Family::IPv6, 6.0), "the VPC's IPv6 range is allowed");
    let (route, ready) = after_loss(&["0.0.0.0/0"]);
    assert!(hop_names(&route).contains(&"NAT gateway"), "{route:#?}");
    assert_eq!((route.family, ready), (Family::IPv4, 0.0), "no IPv6 address is listed: IPv4, through the NAT gateway");
}

/// Pods and nodes use IPv6 addresses. The admin host can still connect over IPv4 if a security group rule allows its
/// IPv4 address.
#[test]
fn ipv6_cluster_paths_use_ipv6_addresses() {
    let mut scenario = with_admin_host(with_ipv6(base_scenario(6), PRIVATE_ONLY, &[]));
    scenario.plan.cluster.network.allow_extra_cidr("192.168.1.100/32".parse().expect("a range"));
    let run = run_until_minute(&scenario, 1);
    for (from, to) in [("control plane", "kubelet"), ("pods of", "kubernetes Service"), ("pods of", "DNS")] {
        let path = find_path(&run, from, to);
        assert!(path.open && path.family == Family::IPv6, "{path:#?}");
        assert!(path.way.iter().any(|hop| hop.address.starts_with("2001:db8:0:56")), "{path:#?}");
    }
    let host = find_path(&run, "admin host", "API endpoint");
    assert!(host.open && host.family == Family::IPv4, "{host:#?}");
    let scenario = scenario.with_duration_minutes(10);
    assert!(request_stats(&scenario.run_to_end(), "admin", "get").succeeded > 0);
}

/// A host that never refreshes its DNS cache keeps using the endpoint's old public addresses. `Run::paths` reports the
/// host's path as blocked, and suggests restarting the host.
#[test]
fn path_of_a_host_with_stale_dns_uses_the_stale_record() {
    let switch = Change::EndpointAccess { access: endpoint_access(PRIVATE_ONLY, &[]) };
    for fraction in ["0", "1"] {
        let mut scenario = with_admin_host(base_scenario(6))
            .set("dns.stuck_share", fraction)
            .at(5, switch.clone())
            .with_duration_minutes(60);
        scenario.plan.cluster.network.allow_extra_cidr("192.168.1.100/32".parse().expect("a range"));
        scenario.plan.warm_up = SimDuration::from_mins(50);
        let path = find_path(&run_until_minute(&scenario, 55), "admin host", "API endpoint");
        let succeeds = request_stats(&scenario.run_to_end(), "admin", "get").succeeded > 0;
        assert_eq!((path.open, succeeds), (fraction == "0", fraction == "0"), "{path:#?}");
        assert_eq!(path.opened_by.contains("restart the host"), fraction == "1", "{path:#?}");
    }
}

/// Without private access, `publicAccessCidrs` must include the nodes' egress addresses (awsdocs/amazon-eks-user-guide,
/// latest/ug/clusters/cluster-endpoint.adoc). The test removes those addresses, so all nodes become NotReady together.
/// In that state the node lifecycle controller evicts no pods, and Services keep working.
#[test]
fn locking_out_all_nodes_evicts_no_pods() {
    let misconfiguration = Change::EndpointAccess { access: endpoint_access(PUBLIC_ONLY, &["198.51.100.1/32"]) };
    let repair =
        Change::EndpointAccess { access: endpoint_access(PUBLIC_ONLY, &["198.51.100.1/32", "203.0.113.1/32"]) };
    let locked_out =
        with_private_nodes(base_scenario(9), NatMode::Single).with_external_clients().at(10, misconfiguration);
    let record = locked_out.clone().with_duration_minutes(40).run_to_end();
    assert_eq!(final_ready_node_count(&record), 0.0);
    assert_eq!(metric_value(&record, "pods.evicted"), 0.0);
    assert_eq!(metric_value(&record, "workload.availability"), 1.0, "kube-proxies keep their last rules");
    assert!(find_timeline_event(&record, "publicAccessCidrs does not include a NAT gateway's address").is_some());
    let repaired = locked_out.at(40, repair).with_duration_minutes(75).run_to_end();
    assert_eq!(final_ready_node_count(&repaired), 9.0);
}

/// If only some nodes lose access to the API, their pods are evicted when `tolerationSeconds` expires. The kubelets
/// never see the eviction, so the old pods keep running alongside the replacement pods.
#[test]
fn locking_out_some_nodes_evicts_their_pods() {
    let mut half = with_private_nodes(base_scenario(4), NatMode::Single);
    let zones = half.plan.cluster.node_groups[0].zones.clone();
    let mut public = half.plan.cluster.node_groups[0].clone();
    public.name = "public".to_owned();
    public.desired = 12;
    public.max = 24;
    public.subnets = half.plan.cluster.network.subnets_in(&zones, true);
    half.plan.cluster.node_groups.push(public);
    // `publicAccessCidrs` can list the NAT gateway of the private nodes, but not the changing addresses of the public
    // nodes.
    half.plan.cluster.network.access = endpoint_access(PUBLIC_ONLY, &["0.0.0.0/0"]);
    let misconfiguration = Change::EndpointAccess { access: endpoint_access(PUBLIC_ONLY, &["203.0.113.1/32"]) };
    let record = half.at(10, misconfiguration).with_duration_minutes(60).run_to_end();
    assert_eq!(final_ready_node_count(&record), 4.0);
    assert!(metric_value(&record, "pods.evicted") > 0.0);
    assert!(metric_value(&record, "nodes.not_ready_falsely") >= 12.0, "the nodes are still running");
}

/// The endpoint resolves to private addresses only if the VPC has both `enableDnsHostnames` and `enableDnsSupport`
/// (awsdocs/amazon-eks-user-guide, latest/ug/clusters/cluster-endpoint.adoc).
#[test]
fn nodes_resolve_the_public_addresses_without_dns_hostnames() {
    let mut base = with_access_mode(base_scenario(3), PUBLIC_AND_PRIVATE);
    assert_eq!(run_until_minute(&base, 1).open_connections("kubelet"), (0, 3));
    base.plan.cluster.network.dns.hostnames = false;
    assert_eq!(run_until_minute(&base, 1).open_connections("kubelet"), (3, 0));
    base.plan.cluster.network.dns.support = false;
    let unresolved = find_path(&run_until_minute(&base, 1), "nodes of general in eu-west-1a", "kubelet");
    assert_eq!(unresolved.decided_by, "the DNS name does not resolve: the VPC resolves no names");
}

/// Clients resolve the address of a failed network interface until EKS removes it from the private DNS record and the
/// TTL of 60 s expires. Until then, the clients fall back to the address of the other interface. The delay before the
/// removal (`endpoint.interface_reaction`) is an assumption.
#[test]
fn failed_interface_stays_in_private_dns_until_eks_removes_it() {
    let loss = Change::InterfaceLoss { zone: ZoneId(1), lasts: Some(SimDuration::from_mins(30)) };
    let lost = with_access_mode(with_admin_host(base_scenario(6)), PUBLIC_AND_PRIVATE)
        .pin_control_plane("b,c", "a", "c")
        .at(10, loss);
    let mut lost =
        lost.set("dns.stuck_share", "0").set("endpoint.interface_reaction", "200s").with_duration_minutes(40);
    lost.plan.cluster.network.allow_extra_cidr("192.168.1.100/32".parse().expect("a range"));
    let record = lost.run_to_end();
    let gone = find_timeline_event(&record, "dns/private-withdrawn private").expect("EKS reacts");
    assert_eq!(gone.first, at_minute(10) + SimDuration::from_secs(200));
    let gets = request_stats(&record, "admin", "get");
    assert_eq!(gets.sent, gets.succeeded, "the other address responds");
    let at = |minute| find_path(&run_until_minute(&lost, minute), "admin host", "API endpoint").addresses;
    assert_eq!((at(11), at(20)), (Some((2, 1)), None), "two addresses, one of them dead; then one");
}

/// Each API server renews a 15 s lease every 10 s (kubernetes/kubernetes, pkg/controlplane). So the lease of a failed
/// server expires after 5 to 15 s, and the server is then removed from the `kubernetes` Service.
#[test]
fn failed_api_server_is_removed_from_the_kubernetes_service_when_its_lease_expires() {
    assert_server_leaves_the_service(Change::ApiServerLoss { zone: Some(ZoneId(1)), lasts: None });
}

/// The server keeps running, but cannot write the renewal of its lease to etcd.
#[test]
fn partitioned_api_server_is_removed_from_the_kubernetes_service_when_its_lease_expires() {
    assert_server_leaves_the_service(Change::ZoneCut { zone: ZoneId(1), internet: true, lasts: None });
}

#[track_caller]
fn assert_server_leaves_the_service(fault: Change) {
    let scenario = base_scenario(6).pin_control_plane("b,c", "a", "c").at(10, fault).with_duration_minutes(20);
    let mut run = run_until_minute(&scenario, 10);
    let endpoints = |run: &Run| find_path(run, "pods of general in eu-west-1a", "kubernetes Service").addresses;
    run.run_until(at_minute(10) + SimDuration::from_secs(4)).expect("the run advances");
    assert_eq!(endpoints(&run), Some((2, 1)));
    run.run_until(at_minute(10) + SimDuration::from_secs(17)).expect("the run advances");
    assert_eq!(endpoints(&run), None, "one endpoint is left");
}

/// The run's `Record` stores each client's location, and the client's network path to the API at the start and the end
/// of the run. The `Record` also lists the periods in which that path was blocked.
#[test]
fn record_has_each_clients_location_and_blocked_periods() {
    let lockout = with_admin_host(base_scenario(6))
        .at(10, Change::EndpointAccess { access: endpoint_access(PRIVATE_ONLY, &[]) })
        .with_duration_minutes(40);
    let record = lockout.run_to_end();
    let host = record.places.iter().find(|client| client.name == "admin host").expect("the client is recorded");
    assert_eq!(host.place, "on a host in public-eu-west-1a, 192.168.1.100, security groups admin-host");
    assert!(host.way_at_start.open && host.way_at_start.text.contains("NLB"), "{host:?}");
    assert!(!host.way_at_end.open && host.way_at_end.opened_by.contains("192.168.1.100/32"), "{host:?}");
    assert!(host.succeeded > 0 && host.failed > 0 && host.outage_s > 300.0, "{host:?}");
    let closed = record.closed_ways.iter().find(|route| route.from == "admin host").expect("a blocked path");
    assert_eq!(closed.closed.len(), 1);
    assert!(closed.closed[0].0 > at_minute(10) && closed.closed[0].1.is_none(), "{closed:?}");
    assert!(!record.closed_ways.iter().any(|route| route.nodes.is_some()), "the nodes are allowed");
    let outage =
        record.measures.iter().find(|measure| measure.name == "client.admin host.outage").expect("the metric exists");
    assert_eq!(outage.value, Some(host.outage_s));
    let network = record.network.expect("the first replication records the network");
    let modes: Vec<&str> = network.moments.iter().map(|moment| moment.access.name()).collect();
    assert_eq!((modes[0], *modes.last().expect("moments")), ("public", "private"));
    assert!(serde_json::to_string(&network).expect("plain data").len() < 200_000);
}

/// The update enables public access and restricts `publicAccessCidrs` in one step. An unlisted client is not admitted
/// even while the update is in progress, because public access was off before.
#[test]
fn enabling_restricted_public_access_never_admits_unlisted_clients() {
    let open = Change::EndpointAccess { access: endpoint_access(PUBLIC_AND_PRIVATE, &["198.51.100.7/32"]) };
    let scenario = with_client(
        with_access_mode(base_scenario(3), PRIVATE_ONLY),
        "stranger",
        ClientLocation::Internet(ip("198.51.100.9")),
    );
    let opened = with_client(scenario, "listed", ClientLocation::Internet(ip("198.51.100.7")))
        .at(10, open)
        .with_duration_minutes(40);
    for minute in [11, 12, 30] {
        let stranger = find_path(&run_until_minute(&opened, minute), "stranger", "API endpoint");
        assert!(!stranger.open, "minute {minute}: {stranger:?}");
    }
    assert!(find_path(&run_until_minute(&opened, 30), "listed", "API endpoint").open);
}

#[test]
fn outbound_rules_apply_to_public_destinations() {
    let mut closed = with_admin_host(base_scenario(3));
    let group = closed.plan.cluster.network.security_groups.len() - 1;
    let ssh = Rule::port(22, Peer::Cidr("10.0.0.0/8".parse().expect("a range")));
    closed.plan.cluster.network.security_groups[group].outbound = vec![ssh];
    for to in ["API endpoint", "AWS eks"] {
        let path = find_path(&run_until_minute(&closed, 1), "admin host", to);
        assert!(path.decided_by.starts_with("no outbound rule of admin-host allows TCP 443"), "{path:?}");
    }
}

#[test]
fn eni_is_down_until_its_last_fault_ends_but_its_api_server_stays_a_service_endpoint() {
    let loss = |minutes| Change::InterfaceLoss { zone: ZoneId(1), lasts: Some(SimDuration::from_mins(minutes)) };
    let base = with_access_mode(base_scenario(3), PUBLIC_AND_PRIVATE)
        .pin_control_plane("b,c", "a", "c")
        .set("endpoint.interface_reaction", "60s");
    let lost = base.at(5, loss(20)).at(10, loss(5)).with_duration_minutes(40);
    let names = |minute| {
        find_path(&run_until_minute(&lost, minute), "nodes of general in eu-west-1c", "API endpoint").addresses
    };
    assert_eq!((names(4), names(16), names(30)), (Some((2, 2)), None, Some((2, 2))), "one name is left, then both");
    let pods = find_path(&run_until_minute(&lost, 16), "pods of general in eu-west-1c", "kubernetes Service").addresses;
    assert_eq!(pods, Some((2, 1)), "a running server renews its lease");
}

#[test]
fn access_update_without_changes_is_rejected() {
    let again = Change::EndpointAccess { access: endpoint_access(PUBLIC_ONLY, &["0.0.0.0/0"]) };
    let record = base_scenario(3).at(10, again).with_duration_minutes(20).run_to_end();
    assert!(find_timeline_event(&record, "rejected: the endpoint already has this access configuration").is_some());
    assert!(find_timeline_event(&record, "endpoint access update from").is_none());
}
