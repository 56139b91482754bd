//! Tests that the nodes and pods that exist at the start of a run obey the same limits as those that are created later.

use super::eks_features::{load_with_warnings, metric, run_replication};
use super::node_import::has_warning;
use sim_eks::Model;

/// A cluster with two m5.large nodes. Each node accepts 110 pods, but has IP addresses for only 27.
const TWO_NODES: &str = "cluster = { node_groups = [{ name = 'main', desired = 2, allocatable = { 'm5.large' = 'pods=110' } }], coredns = { replicas = 0 } }";

fn web(cluster: &str, replicas: u32, keys: &str) -> Model {
    load_with_warnings(&format!(
        "duration = '5m'
{cluster}
deployments = [{{ name = 'web', replicas = {replicas}, cpu = '10m', memory = '16Mi', {keys} }}]"
    ))
}

fn pending(model: &Model) -> f64 {
    metric(&run_replication(model, 0), "pods.pending.end")
}

fn scaled_to(cluster: &str, replicas: u32) -> String {
    format!(
        "{cluster}\nchanges = [{{ kind = 'deployment.scale', deployment = 'web', replicas = {replicas}, at = '10s' }}]"
    )
}

#[test]
fn ip_address_exhaustion_blocks_initial_and_later_pods_equally() {
    let small_subnet = "cluster = { node_groups = [{ name = 'main', desired = 2, zones = ['a'], private = true }], coredns = { replicas = 0 } }
network.free_addresses = { private-eu-west-1a = 35 }";
    let cases = [
        (TWO_NODES, 100, 46.0, "46 pods in ContainerCreating at the start: the nodes accept 110 pods"),
        (small_subnet, 40, 13.0, "13 pods in ContainerCreating at the start: the subnet has run out"),
    ];
    for (cluster, replicas, stuck, warning) in cases {
        let at_start = web(cluster, replicas, "");
        assert!(has_warning(&at_start, warning), "{:?}", at_start.notes);
        assert_eq!([pending(&at_start), pending(&web(&scaled_to(cluster, replicas), 0, ""))], [stuck; 2], "{cluster}");
    }
}

#[test]
fn initial_pod_starts_once_an_address_is_free() {
    let model = load_with_warnings(&format!(
        "duration = '5m'
{TWO_NODES}
deployments = [{{ name = 'first', replicas = 54, cpu = '10m', memory = '16Mi', priority = '9' }}, {{ name = 'web', replicas = 4 }}]
changes = [{{ kind = 'deployment.scale', deployment = 'first', replicas = 0, at = '1m' }}]"
    ));
    let record = run_replication(&model, 0);
    assert_eq!((metric(&record, "pods.without_address"), metric(&record, "pods.pending.end")), (4.0, 0.0));
}

#[test]
fn prefix_delegation_and_host_network_avoid_the_address_limit_of_a_node() {
    assert_eq!(pending(&web(&format!("{TWO_NODES}\nparameters.vpc_cni.prefix_delegation = true"), 100, "")), 0.0);
    assert_eq!(pending(&web(TWO_NODES, 100, "host_network = true")), 0.0);
}

#[test]
fn only_running_pods_of_a_dump_are_exempt_from_the_address_limit() {
    let cluster =
        "cluster = { node_groups = [{ name = 'main', desired = 1, allocatable = { 'm5.large' = 'pods=110' } }], coredns = { replicas = 0 } }
observed_nodes = [{ names = ['n'], group = 'main', zone = 'a', instance_type = 'm5.large' }]";
    let observed = |starting: usize| {
        let keys = format!("observed_pods = {{ nodes = {:?}, starting = {:?} }}", ["n"; 40], vec!["n"; starting]);
        pending(&web(cluster, 42, &keys))
    };
    assert_eq!([observed(0), observed(13)], [2.0, 15.0]);
}

#[test]
fn initial_fargate_pods_need_an_address_in_their_subnet() {
    let cluster = "cluster = { fargate_profiles = [{ name = 'all', zones = ['a'], selectors = [{ namespace = '*' }] }], coredns = { replicas = 0 } }
network.free_addresses = { private-eu-west-1a = 6 }";
    assert_eq!(pending(&web(cluster, 10, "")), 4.0);
}

/// A network without internet access. It has the VPC endpoints that nodes need, but not those of the autoscalers.
const NO_INTERNET: &str = "network = { nat = 'Disable', access = 'public-and-private', vpc_endpoints = ['ec2', 'ecr.api', 'ecr.dkr', 's3', 'sts'] }";
const PRIVATE_NODES: &str = "cluster.node_groups = [{ name = 'main', desired = 2, min = 0, max = 9, private = true }]";

/// Returns the number of Pending pods at the end of two runs. The pods exist from the start in the first run, and are
/// added later in the second.
fn pending_initial_and_later_pods(cluster: &str, replicas: u32, keys: &str) -> [f64; 2] {
    [(cluster.to_owned(), replicas), (scaled_to(cluster, replicas), 0)].map(|(cluster, replicas)| {
        pending(&load_with_warnings(&format!(
            "duration = '5m'\n{cluster}\ndeployments = [{{ name = 'web', replicas = {replicas}, {keys} }}]"
        )))
    })
}

#[test]
fn initial_nodes_avoid_a_full_subnet() {
    let full = "network.free_addresses = { private-eu-west-1c = 0, public-eu-west-1c = 0 }";
    for kind in ["cluster-autoscaler", "karpenter"] {
        let cluster = format!("{PRIVATE_NODES}\n{full}\nautoscaler.kind = '{kind}'");
        assert_eq!(pending_initial_and_later_pods(&cluster, 8, "pod_anti_affinity = ['web host']"), [0.0; 2], "{kind}");
    }
}

#[test]
fn node_group_starts_below_its_size_if_its_subnet_is_full() {
    let cluster = "cluster = { node_groups = [{ name = 'main', desired = 12, zones = ['a'], private = true }], coredns = { replicas = 0 } }
network.free_addresses = { private-eu-west-1a = 8 }";
    let record = run_replication(&web(cluster, 12, "host_network = true, host_ports = ['TCP/80']"), 0);
    assert_eq!((metric(&record, "nodes.end"), metric(&record, "pods.pending.end")), (8.0, 4.0));
    assert!(record.timeline.iter().any(|event| event.text.contains("no free IP address in any of its zones")));
}

#[test]
fn pods_stay_pending_if_the_autoscaler_is_unschedulable_or_has_no_internet_access() {
    let cases = [
        (format!("{NO_INTERNET}\nautoscaler.kind = 'cluster-autoscaler'"), 4.0),
        (format!("{NO_INTERNET}\nautoscaler = {{ kind = 'karpenter', cpu = '100m' }}"), 4.0),
        // The autoscaler's own pods are Pending too.
        ("autoscaler = { kind = 'cluster-autoscaler', node_selector = { role = 'none' } }".to_owned(), 5.0),
        ("autoscaler = { kind = 'karpenter', node_selector = { role = 'none' } }".to_owned(), 6.0),
    ];
    for (autoscaler, stuck) in cases {
        let cluster = format!("{PRIVATE_NODES}\n{autoscaler}");
        assert_eq!(pending_initial_and_later_pods(&cluster, 6, "cpu = '1'"), [stuck; 2], "{autoscaler}");
    }
}

#[test]
fn initial_pods_cannot_pull_a_public_image_without_internet_access() {
    let on_fargate = "cluster.fargate_profiles = [{ name = 'all', selectors = [{ namespace = '*' }] }]";
    for compute in [PRIVATE_NODES, on_fargate] {
        let cluster = format!("{compute}\n{NO_INTERNET}");
        assert_eq!(pending_initial_and_later_pods(&cluster, 4, "registry = 'public'"), [4.0; 2], "{compute}");
        assert_eq!(pending(&web(&cluster, 4, "registry = 'ecr'")), 0.0, "{compute}");
        let model = web(&cluster, 4, "registry = 'public'");
        assert!(has_warning(&model, "its pods stay in ImagePullBackOff") && !has_warning(&model, "ContainerCreating"));
        assert!(
            run_replication(&model, 0)
                .timeline
                .iter()
                .any(|event| event.text.contains("the public registry is unreachable")),
            "{compute}"
        );
    }
}

#[test]
fn running_pod_of_a_dump_proves_that_its_image_can_be_pulled() {
    let node = "observed_nodes = [{ names = ['n'], group = 'main', zone = 'a', instance_type = 'm5.large' }]";
    let cluster = format!("{PRIVATE_NODES}\n{NO_INTERNET}\n{node}");
    let model = web(&cluster, 2, "registry = 'public', observed_pods = { nodes = ['n', 'n'] }");
    assert!(!has_warning(&model, "ImagePullBackOff"));
    assert_eq!(pending(&model), 0.0);
}
