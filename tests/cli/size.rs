//! `ekssim size` on typical clusters. Each expected size can be calculated by hand.

use crate::studies::parse_json;
use crate::support::TestDir;
use serde_json::Value;

/// A short zone outage scenario. The expected sizes follow from these numbers: an m5.large has 1,780m of CPU available
/// for pods, an m5.xlarge has 3,770m, and CoreDNS has two pods that request 100m each.
const ZONE_OUTAGE_SCENARIO: &str = "
duration = '20m'
warm_up = '1m'
clients = []
faults = [{ kind = 'zone.power_loss', zone = 'every', at = '2m' }]
objectives = { 'workload.recovery' = '<= 10m' }
cluster = { region = 'eu-west-1', node_groups = [{ name = 'example', desired = 3 }] }
";
const CAPACITY_SHORTAGE_FLAG: &str = "--fault capacity.shortage,at=2m";
const STEADY_STATE_FLAGS: &str = "--set faults=[] --set objectives=null --objective pods.pending.end<=0";
const AUTOSCALER: &str = "autoscaler = { kind = 'cluster-autoscaler', replicas = 2, cpu = '100m', memory = '100Mi' }";

/// Returns an eksctl file whose first node group is on line 10.
fn eksctl_file(groups: &[&str]) -> String {
    let head = "apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: shop, region: eu-west-1, version: '1.35'}
availabilityZones: [eu-west-1a, eu-west-1b, eu-west-1c]
vpc:
  nat: {gateway: HighlyAvailable}
  clusterEndpoints: {privateAccess: true, publicAccess: true}

managedNodeGroups:
";
    groups.iter().fold(head.to_owned(), |file, group| format!("{file}- {{{group}}}\n"))
}

fn web_deployment(replicas: u32, cpu: &str, more: &str) -> String {
    format!("{{ name = 'web', replicas = {replicas}, cpu = '{cpu}', memory = '256Mi'{more} }}")
}

struct SizeResult {
    exit_code: i32,
    json: Value,
}

fn run_size_on_node_groups(groups: &[&str], workloads: &str, options: &str) -> SizeResult {
    run_size_on_cluster(&eksctl_file(groups), workloads, options)
}

fn run_size_on_cluster(cluster: &str, workloads: &str, options: &str) -> SizeResult {
    let dir = TestDir::new();
    dir.write("outage.toml", ZONE_OUTAGE_SCENARIO);
    dir.write("cluster.yaml", cluster);
    dir.write("apps.toml", workloads);
    let line =
        format!("size outage.toml -f cluster.yaml -f apps.toml --no-jitter --replications 2 --format json {options}");
    let (code, out, errors) = dir.run(&line);
    assert!(!out.is_empty(), "{errors}");
    SizeResult { exit_code: code, json: parse_json(&out) }
}

impl SizeResult {
    fn summary_line(&self, index: usize) -> &str {
        self.json["answer"][index]["text"].as_str().unwrap_or_default()
    }

    #[track_caller]
    fn assert_summary_contains(&self, text: &str) -> &SizeResult {
        let sentences = &self.json["answer"];
        assert!(sentences.to_string().contains(text), "{text}: {sentences:#}");
        self
    }

    #[track_caller]
    fn assert_value(&self, pointer: &str, value: impl Into<Value>) -> &SizeResult {
        assert_eq!(self.json.pointer(pointer), Some(&value.into()), "{pointer}: {:#}", self.json["answer"]);
        self
    }
}

const THREE_M5_LARGE_NODES: &str = "name: general, instanceType: m5.large, minSize: 3, desiredCapacity: 3, maxSize: 3";

#[test]
#[ignore = "slow"]
fn single_zone_node_groups_are_sized_together() {
    let group = |zone| {
        format!("name: {zone}, instanceType: m5.xlarge, desiredCapacity: 3, availabilityZones: [eu-west-1{zone}]")
    };
    let groups = ["a", "b", "c"].map(group);
    let groups = groups.each_ref().map(String::as_str);
    let workloads = format!("deployments = [{}]", web_deployment(9, "1", ""));
    // Three of the nine pods fit on a node. No autoscaler adds nodes after a zone fails, so each of the two surviving
    // node groups needs two nodes.
    for options in ["", "--group a --group b --group c --nodes 3..9"] {
        run_size_on_node_groups(&groups, &workloads, options)
            .assert_value("/best/nodes", 6)
            .assert_value("/best/changes/2", "cluster.yaml:12: desiredCapacity 3 → 2 (c)")
            .assert_summary_contains("6 × m5.xlarge (2 per zone)")
            .assert_summary_contains(
                "without eu-west-1a, CPU requests: 9.2 CPUs needed, 7.5 CPUs available, 1.7 CPUs short",
            );
    }
}

#[test]
#[ignore = "slow"]
fn each_group_is_sized_for_its_own_pods() {
    let groups = [
        "name: general, instanceType: m5.large, desiredCapacity: 6",
        "name: batch, instanceType: r5.large, desiredCapacity: 2, labels: {role: batch}, taints: [{key: batch, effect: NoSchedule}]",
        "name: unused, instanceType: c5.large, desiredCapacity: 2, taints: [{key: other, effect: NoSchedule}]",
    ];
    let batch = "{ name = 'batch', replicas = 4, cpu = '100m', memory = '10Gi', node_selector = { role = 'batch' }, tolerations = ['batch'] }";
    run_size_on_node_groups(&groups, &format!("deployments = [{}, {batch}]", web_deployment(3, "1", "")), "")
        // Three nodes hold web, but the audit finds no node for one more of its pods.
        .assert_value("/best/groups/0/nodes_before", 4)
        .assert_value("/best/groups/1/nodes_before", 4)
        .assert_value("/best/groups/2/nodes_before", 0)
        .assert_summary_contains(
            "Fargate: not a candidate, because it does not support node selectors (default/batch)",
        );
}

#[test]
fn first_screen_keeps_the_edits_of_a_group_together() {
    let dir = TestDir::new();
    let group = "name: general, instanceType: m5.xlarge, minSize: 2, desiredCapacity: 2, maxSize: 9";
    dir.write("cluster.yaml", &eksctl_file(&[group]));
    dir.write("apps.toml", &format!("{AUTOSCALER}\ndeployments = [{}]", web_deployment(6, "1", "")));
    let (_, screen, errors) = dir.run("size -f cluster.yaml -f apps.toml --replications 1 --nodes 2..4 --brief");
    let screen = screen.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(screen.contains("desiredCapacity 2 → 3; cluster.yaml:10: minSize 2 → 3"), "{screen}{errors}");
}

#[test]
#[ignore = "slow"]
fn autoscaled_group_gets_the_nodes_that_its_load_needs() {
    let group = "name: general, instanceType: m5.xlarge, minSize: 9, desiredCapacity: 9, maxSize: 20";
    let sized = run_size_on_node_groups(
        &[group],
        &format!("{AUTOSCALER}\ndeployments = [{}]", web_deployment(12, "1", "")),
        "--nodes 2..5",
    );
    sized
        .assert_value("/best/nodes", 4)
        .assert_value("/best/nodes_before", 4)
        .assert_value("/best/fullest", "cpu-requests");
    sized
        .assert_summary_contains("from a minimum of 4 to a maximum of 20")
        .assert_summary_contains("cluster.yaml:10: minSize 9 → 4");
    sized.assert_summary_contains(
        "3 × m5.xlarge misses: CPU requests: 12.4 CPUs needed, 11.3 CPUs available, 1.1 CPUs short",
    );
}

const BATCH_NODE_GROUP: &str = "name: batch, instanceType: r5.large, desiredCapacity: 1, labels: {role: batch}, taints: [{key: batch, effect: NoSchedule}]";

fn batch_deployment(name: &str, replicas: u32, more: &str) -> String {
    let placement = "node_selector = { role = 'batch' }, tolerations = ['batch']";
    format!("{{ name = '{name}', replicas = {replicas}, cpu = '100m', memory = '64Mi', {placement}{more} }}")
}

#[test]
#[ignore = "slow"]
fn node_group_gets_enough_nodes_for_anti_affinity_and_topology_spread() {
    let apart = ", labels = { tier = 'x' }, pod_affinity_terms = [{ anti = true, topology_key = 'kubernetes.io/hostname', selector = { tier = 'x' } }]";
    let spread = ", topology_spread = [{ topology_key = 'topology.kubernetes.io/zone', min_domains = 3 }]";
    for (workloads, nodes) in [
        (format!("{}, {}", batch_deployment("a", 2, apart), batch_deployment("b", 2, apart)), 4),
        (batch_deployment("a", 3, spread), 3),
    ] {
        let workloads = format!("deployments = [{}, {workloads}]", web_deployment(3, "1", ""));
        run_size_on_node_groups(&[THREE_M5_LARGE_NODES, BATCH_NODE_GROUP], &workloads, STEADY_STATE_FLAGS)
            .assert_value("/best/groups/0/nodes_before", 3)
            .assert_value("/best/groups/1/nodes_before", nodes);
    }
}

#[test]
fn desired_size_includes_the_nodes_that_the_autoscaler_adds_before_the_fault() {
    let general = "name: general, instanceType: m5.large, minSize: 1, desiredCapacity: 6, maxSize: 9";
    // Three nodes have enough CPU in total, but a 600m pod does not fit on a node that already has a 1,200m pod.
    let small = "{ name = 'small', replicas = 2, cpu = '600m', memory = '256Mi' }";
    let workloads = format!(
        "{AUTOSCALER}\ndeployments = [{}, {small}, {}]",
        web_deployment(3, "1200m", ""),
        batch_deployment("a", 1, "")
    );
    run_size_on_node_groups(
        &[general, BATCH_NODE_GROUP],
        &workloads,
        "--group general --group batch --nodes 4 --allow-downtime",
    )
    .assert_value("/best/nodes", 5)
    .assert_value("/best/groups/0/desired", 4)
    .assert_summary_contains("and 1 more that the Cluster Autoscaler adds")
    .assert_summary_contains("cluster.yaml:10: desiredCapacity 6 → 4");
}

#[test]
#[ignore = "slow"]
fn pod_slots_without_an_ip_address_do_not_count() {
    let group = "name: general, instanceType: m5.large, desiredCapacity: 2, maxPodsPerNode: 110";
    let workloads = format!("deployments = [{}]", web_deployment(100, "10m", "").replace("256Mi", "16Mi"));
    run_size_on_node_groups(&[group], &workloads, &format!("--nodes 1..4 {STEADY_STATE_FLAGS}"))
        .assert_value("/best/nodes", 4)
        .assert_value("/best/changes/1", "lower maxPods of general to 29, and replace its nodes")
        // The scheduler also spreads over zones, so it sends 30 pods to each node that is alone in its zone.
        .assert_summary_contains("4 × m5.large misses: IP addresses, 6 short");
    run_size_on_node_groups(&[group], &workloads, &format!("--nodes 3,6 {STEADY_STATE_FLAGS}"))
        .assert_summary_contains("3 × m5.large misses: pod IP addresses: 102 addresses needed, 81 addresses available")
        .assert_summary_contains("pod IP addresses limit the nodes to 174 pods, which leaves 60 addresses free");
    let with_prefixes = format!("--nodes 1..4 {STEADY_STATE_FLAGS} --set vpc_cni.prefix_delegation=true");
    run_size_on_node_groups(&[group], &workloads, &with_prefixes).assert_value("/best/nodes", 2);
}

#[test]
fn node_pool_limit_is_raised_to_fit_its_pods() {
    let group = "name: system, instanceType: m5.large, desiredCapacity: 3, taints: [{key: CriticalAddonsOnly, effect: NoSchedule}]";
    let pool = "autoscaler = { kind = 'karpenter', cpu = '100m' }
        node_pools = [{ name = 'apps', cpu_limit = 4, requirements = ['node.kubernetes.io/instance-type in m5.large'] }]";
    run_size_on_node_groups(
        &[group],
        &format!("{pool}\ndeployments = [{}]", web_deployment(6, "1", "")),
        "--group apps",
    )
    .assert_value("/best/groups/1/nodes_before", 6)
    .assert_value("/best/changes/0", "apps.toml:2: limits.cpu of NodePool apps 4 → 21")
    .assert_summary_contains("9 nodes from the current NodePools with higher limits")
    .assert_summary_contains("CPU requests against the limits in apps: 6 CPUs needed, 4 CPUs available");
}

#[test]
#[ignore = "slow"]
fn node_pool_gets_a_capacity_buffer_during_an_ec2_capacity_shortage() {
    let group = "name: system, instanceType: m5.large, desiredCapacity: 3, taints: [{key: CriticalAddonsOnly, effect: NoSchedule}]";
    let pool = "autoscaler = { kind = 'karpenter', cpu = '100m' }
        node_pools = [{ name = 'apps', requirements = ['node.kubernetes.io/instance-type in m5.large'] }]";
    // Without a topology spread constraint, Karpenter would not balance the nodes across the zones.
    let spread =
        ", topology_spread = [{ topology_key = 'topology.kubernetes.io/zone', when_unsatisfiable = 'ScheduleAnyway' }]";
    run_size_on_node_groups(
        &[group],
        &format!("{pool}\ndeployments = [{}]", web_deployment(6, "1", spread)),
        &format!("--group apps {CAPACITY_SHORTAGE_FLAG}"),
    )
    .assert_value("/best/groups/1/nodes_before", 9)
    .assert_summary_contains("add a CapacityBuffer with percentage: 50 for default/web");
}

#[test]
#[ignore = "slow"]
fn single_node_is_rejected_for_a_zone_outage_unless_downtime_is_allowed() {
    let workloads = format!(
        "deployments = [{}, {{ name = 'cache', replicas = 1, cpu = '100m', memory = '64Mi' }}]",
        web_deployment(3, "250m", "")
    );
    let sized = run_size_on_node_groups(&[THREE_M5_LARGE_NODES], &workloads, "");
    sized.assert_value("/best/nodes", 2).assert_summary_contains("all its nodes are in one zone");
    sized.assert_summary_contains("default/cache goes down at any size");
    let rows = sized.json["rows"].as_array().expect("rows");
    // Fargate is rejected too, because it sometimes puts all replicas in the zone that fails.
    assert!(rows.iter().any(|row| row["name"] == "Fargate" && row["verdict"] == "missed"), "{rows:?}");
    run_size_on_node_groups(&[THREE_M5_LARGE_NODES], &workloads, "--nodes 1..2 --allow-downtime")
        .assert_value("/best/nodes", 1)
        .assert_summary_contains("an outage of that zone takes every service down");
}

#[test]
#[ignore = "slow"]
fn outage_that_occurs_at_every_size_does_not_increase_the_recommended_size() {
    let host_affinity = ", labels = { app = 'web' }, pod_affinity_terms = [{ topology_key = 'kubernetes.io/hostname', selector = { app = 'web' } }]";
    run_size_on_node_groups(
        &[THREE_M5_LARGE_NODES],
        &format!("deployments = [{}]", web_deployment(2, "250m", host_affinity)),
        "--nodes 2..5",
    )
    .assert_value("/best/nodes", 2)
    .assert_summary_contains("default/web goes down at any size")
    .assert_summary_contains("a month, but the fault can take default/web down completely");
}

#[test]
#[ignore = "slow"]
fn size_blames_the_ebs_volume_and_still_reports_the_needed_capacity() {
    let db = "{ name = 'db', kind = 'StatefulSet', replicas = 1, cpu = '10m', memory = '64Mi', volume = '1Gi' }";
    let workloads = format!("deployments = [{}, {db}]", web_deployment(8, "750m", ""));
    // Two `web` pods fit on a node, so four nodes must remain after the outage. No size meets the objective, because
    // the volume of the `db` pod is in the failed zone. The size that `web` needs must be reported anyway.
    for (options, nodes) in [("", 4), (CAPACITY_SHORTAGE_FLAG, 6)] {
        let sized = run_size_on_node_groups(&[THREE_M5_LARGE_NODES], &workloads, options);
        sized
            .assert_value("/best", Value::Null)
            .assert_value("/capacity/nodes", nodes)
            .assert_summary_contains("More nodes do not help")
            .assert_summary_contains("EBS volume");
        assert_eq!(sized.exit_code, 99);
    }
}

#[test]
#[ignore = "slow"]
fn rejected_sizes_name_the_limiting_resource() {
    let host_anti_affinity = ", labels = { app = 'web' }, pod_affinity_terms = [{ anti = true, topology_key = 'kubernetes.io/hostname', selector = { app = 'web' } }]";
    for (workload, limit) in [
        (
            web_deployment(60, "10m", "").replace("256Mi", "16Mi"),
            "pods per node: 62 pod slots needed, 54 pod slots available",
        ),
        (web_deployment(4, "10m", "").replace("256Mi", "4Gi"), "memory requests: 16.1 GiB needed"),
        (web_deployment(3, "1", ""), "the nodes fit only 2 of the 3 pods that request 1 CPU or more"),
        (
            web_deployment(3, "10m", host_anti_affinity),
            "the 3 default/web pods each need their own node (anti-affinity or a host port), but can use only 2 nodes",
        ),
    ] {
        let sized =
            run_size_on_node_groups(&[THREE_M5_LARGE_NODES], &format!("deployments = [{workload}]"), "--nodes 1..2");
        assert_eq!(sized.assert_summary_contains(limit).exit_code, 99);
    }
}

#[test]
#[ignore = "slow"]
fn missing_resource_requests_prevent_recommending_fewer_nodes() {
    let workloads = format!(
        "deployments = [{}, {{ name = 'db', replicas = 2, cpu = '0', memory = '0' }}]",
        web_deployment(2, "100m", "")
    );
    let sized = run_size_on_node_groups(&[THREE_M5_LARGE_NODES], &workloads, "");
    sized.assert_value("/best/nodes", 3).assert_summary_contains("ekssim snapshot --prometheus");
    let third = sized.summary_line(2);
    assert!(third.starts_with("check: 2 of 6 pods (33 %) lack a CPU or memory request: default/db"), "{third}");
    run_size_on_node_groups(&[THREE_M5_LARGE_NODES], &workloads, "--nodes 2")
        .assert_summary_contains("may not be safe");
}

#[test]
#[ignore = "slow"]
fn missing_resource_requests_give_a_range_of_sizes() {
    // A node holds 17 pods of 100m or 3 pods of 500m. The first pods leave room for CoreDNS on one node, and the others
    // need four nodes.
    let workloads = "deployments = [{ name = 'db', replicas = 12, cpu = '0', memory = '0' }]";
    run_size_on_node_groups(&[THREE_M5_LARGE_NODES], workloads, STEADY_STATE_FLAGS)
        .assert_value("/best/nodes", 3)
        .assert_value("/range/low/nodes_before", 1)
        .assert_value("/range/high/nodes_before", 4)
        .assert_value("/verdict", "open")
        .assert_summary_contains("they need between 1 × m5.large")
        .assert_summary_contains("assumes 100m CPU and 128 MiB to 500m CPU and 1024 MiB");
}

#[test]
#[ignore = "slow"]
fn size_that_meets_a_target_only_on_average_is_rejected() {
    // One random node stops. With three nodes the only web pod is on it in about a third of the runs, and is then
    // missing for over five minutes. The mean stays below the target. With 30 nodes, such runs are rare.
    let dir = TestDir::new();
    dir.write("cluster.yaml", &eksctl_file(&[THREE_M5_LARGE_NODES]));
    let scenario = format!(
        "duration = '12m'
        warm_up = '1m'
        clients = []
        service_limits = false
        deployments = [{}]
        faults = [{{ kind = 'node.stop', share = '3%', at = '1m' }}]
        objectives = {{ 'workload.web.availability' = '>= 55%' }}",
        web_deployment(1, "100m", "")
    );
    dir.write("stop.toml", &scenario);
    let (_, out, errors) = dir.run("size stop.toml -f cluster.yaml --nodes 3,30 --replications 18 --format json");
    assert!(!out.is_empty(), "{errors}");
    SizeResult { exit_code: 0, json: parse_json(&out) }
        .assert_value("/best/nodes", 30)
        .assert_summary_contains("a size must work in 9 runs of 10");
}

#[test]
#[ignore = "slow"]
fn absent_replica_count_prevents_recommending_fewer_nodes() {
    let web = "---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: web, resources: {requests: {cpu: 100m, memory: 100Mi}}}]}
";
    let cluster = eksctl_file(&[THREE_M5_LARGE_NODES]) + web;
    run_size_on_cluster(&cluster, "clients = []", STEADY_STATE_FLAGS)
        .assert_value("/best/nodes", 3)
        .assert_value("/assumed_replicas/0", "default/web")
        .assert_summary_contains("default/web has no spec.replicas and no autoscaler in the input");
    let stated = format!("{STEADY_STATE_FLAGS} --set deployments.web.replicas=1");
    run_size_on_cluster(&cluster, "clients = []", &stated).assert_value("/best/nodes", 2);
}

#[test]
#[ignore = "slow"]
fn node_groups_from_a_kubectl_dump_are_resized_by_name() {
    let node = |(number, zone)| {
        let labels = serde_json::json!({"eks.amazonaws.com/nodegroup": "general", "node.kubernetes.io/instance-type": "m5.large",
            "topology.kubernetes.io/region": "eu-west-1", "topology.kubernetes.io/zone": format!("eu-west-1{zone}")});
        serde_json::json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": format!("node-{number}"), "labels": labels}})
    };
    let nodes: Vec<Value> = (1..).zip("abcabc".chars()).map(node).collect();
    let dir = TestDir::new();
    dir.write("outage.toml", ZONE_OUTAGE_SCENARIO);
    dir.write("nodes.json", &serde_json::json!({"apiVersion": "v1", "kind": "List", "items": nodes}).to_string());
    dir.write("apps.toml", &format!("deployments = [{}]", web_deployment(3, "1", "")));
    let (code, out, _) = dir
        .run("size outage.toml -f nodes.json -f apps.toml --group general --no-jitter --replications 2 --format json");
    SizeResult { exit_code: code, json: parse_json(&out) }
        .assert_value("/best/nodes", 4)
        .assert_summary_contains("3 × m5.large misses: adds the weakness no-spare-capacity")
        .assert_summary_contains("node group general of the running cluster: desired 6 → 4");
}

/// Returns an eksctl file with the YAML section `compute` (such as Fargate profiles) instead of node groups.
fn eksctl_file_without_node_groups(compute: &str) -> String {
    eksctl_file(&[]).replace("managedNodeGroups:", compute)
}

#[test]
#[ignore = "slow"]
fn first_line_names_fargate_only_if_it_is_cheaper() {
    // Fargate may put both replicas in the zone that fails, so it qualifies only if downtime is allowed.
    let two_pods = format!("deployments = [{}]", web_deployment(2, "250m", ""));
    run_size_on_node_groups(&[THREE_M5_LARGE_NODES], &two_pods, "")
        .assert_value("/fargate/is_cheapest", false)
        .assert_summary_contains("one profile and one Deployment for each subnet");
    let small = run_size_on_node_groups(&[THREE_M5_LARGE_NODES], &two_pods, "--allow-downtime");
    assert!(
        small.summary_line(0).contains("Fargate is cheaper and meets every objective for "),
        "{}",
        small.summary_line(0)
    );
    assert!(small.summary_line(1).starts_with("Fargate: It needs a profile"), "{}", small.summary_line(1));
    small.assert_value("/best/nodes", 1).assert_value("/fargate/is_cheapest", true);
    small.assert_summary_contains("USD a month, but the fault can take 2 replicated services down");
    // Fargate rounds each of these 10m pods up to 0.25 vCPU, so it costs more than the nodes.
    let many = run_size_on_node_groups(
        &[THREE_M5_LARGE_NODES],
        &format!("deployments = [{}]", web_deployment(30, "10m", "")),
        "",
    );
    assert!(!many.summary_line(0).contains("Fargate"), "{}", many.summary_line(0));
    many.assert_value("/fargate/is_cheapest", false);
}

#[test]
#[ignore = "slow"]
fn fargate_is_priced_but_not_simulated_if_many_pods_make_it_more_expensive() {
    let many = run_size_on_node_groups(
        &[THREE_M5_LARGE_NODES],
        &format!("deployments = [{}]", web_deployment(201, "10m", "")),
        "",
    );
    many.assert_summary_contains("which is no cheaper, so its objectives were not tested")
        .assert_value("/fargate/is_cheapest", false);
    // Each of the 201 pods gets 0.25 vCPU and 0.5 GB on Fargate, which costs about 9 USD a month.
    let usd = many.json["fargate"]["usd_a_month"].as_f64().expect("a price");
    assert!((1_800.0..2_600.0).contains(&usd), "{usd}");
}

#[test]
fn candidate_size_is_rejected_if_fragmentation_leaves_pods_pending_before_the_fault() {
    // Three nodes have 5,340m of CPU, and the pods request 5,300m in total. But each node gets one 1,200m pod, which
    // leaves too little CPU on that node for a 750m pod.
    let small = "{ name = 'small', replicas = 2, cpu = '750m', memory = '256Mi' }";
    let sized = run_size_on_node_groups(
        &[THREE_M5_LARGE_NODES],
        &format!("deployments = [{}, {small}]", web_deployment(3, "1200m", "")),
        "--nodes 3,9",
    );
    sized.assert_summary_contains("cannot be scheduled even before the fault").assert_value("/best/nodes", 9);
}

#[test]
#[ignore = "slow"]
fn ip_exhaustion_is_named_and_only_fargate_meets_the_objectives() {
    // The nodes run in the public subnets, which are short of IP addresses. Fargate uses the private subnets, which
    // have enough.
    let free = ["a", "b", "c"].map(|zone| format!("public-eu-west-1{zone} = 16")).join(", ");
    let workloads =
        format!("deployments = [{}]\nnetwork = {{ free_addresses = {{ {free} }} }}", web_deployment(40, "10m", ""));
    let sized = run_size_on_node_groups(
        &[THREE_M5_LARGE_NODES],
        &workloads,
        "--objective workload.recovery<=15m --allow-downtime",
    );
    assert!(
        sized.summary_line(0).contains("meets every objective, while Fargate meets every objective for "),
        "{}",
        sized.summary_line(0)
    );
    sized
        .assert_value("/best", Value::Null)
        .assert_summary_contains("misses: IP addresses")
        .assert_summary_contains("more nodes do not add IP addresses");
    assert_eq!(sized.exit_code, 99);
}

#[test]
#[ignore = "slow"]
fn auto_mode_with_one_node_is_rejected_for_a_zone_outage() {
    let cluster = eksctl_file_without_node_groups("autoModeConfig: {enabled: true}");
    let workloads = format!("deployments = [{}]", web_deployment(3, "250m", ""));
    let sized = run_size_on_cluster(&cluster, &workloads, "");
    sized
        .assert_value("/best", Value::Null)
        .assert_summary_contains("all pods run on 1 node in one zone")
        .assert_summary_contains("spread the replicas across zones");
    assert_eq!(sized.exit_code, 99);
    run_size_on_cluster(&cluster, &workloads, "--allow-downtime")
        .assert_value("/best/nodes_before", 1)
        .assert_summary_contains("but the fault can take");
}

#[test]
fn fargate_only_cluster_has_no_nodes_to_size() {
    let profile = "fargateProfiles: [{name: all, selectors: [{namespace: default}, {namespace: kube-system}]}]";
    run_size_on_cluster(
        &eksctl_file_without_node_groups(profile),
        &format!("deployments = [{}]", web_deployment(3, "250m", "")),
        "",
    )
    .assert_summary_contains("The cluster has no nodes to size, and every objective is met");
}

#[test]
fn growth_beyond_the_hpa_maximum_is_flagged_on_the_second_line() {
    let workload = web_deployment(3, "250m", ", load = '300m', hpa_min = 3, hpa_max = 4");
    let sized = run_size_on_node_groups(
        &[THREE_M5_LARGE_NODES],
        &format!("deployments = [{workload}]"),
        "--nodes 3 --traffic-grows 3x",
    );
    assert!(
        sized.summary_line(1).starts_with("check: the HorizontalPodAutoscaler of web allows fewer"),
        "{}",
        sized.summary_line(1)
    );
}

#[test]
fn more_nodes_are_not_proposed_if_they_only_change_which_services_go_down() {
    // No size evicts in two minutes. With this seed, the stopped nodes take 6 services down with 9 nodes, and 7 other
    // services with 14.
    let app = |index| format!("{{ name = 'app-{index}', replicas = 2, cpu = '10m', memory = '16Mi' }}");
    let dir = TestDir::new();
    dir.write(
        "stop.toml",
        &format!(
            "duration = '20m'\nwarm_up = '1m'\nclients = []\nservice_limits = false
cluster.node_groups = [{{ name = 'general', desired = 6 }}]
faults = [{{ kind = 'node.stop', count = 4, at = '1m' }}]
objectives = {{ 'pods.last_evicted' = '<= 2m' }}
deployments = [{}]",
            (0..30).map(app).collect::<Vec<_>>().join(", ")
        ),
    );
    let (exit_code, out, _) = dir.run("size stop.toml --nodes 9,14 --replications 2 --seed 4 --format json");
    SizeResult { exit_code, json: parse_json(&out) }
        .assert_summary_contains("More nodes do not help")
        .assert_value("/capacity/nodes", 9);
}

#[test]
fn lost_quorum_counts_as_a_replicated_service_that_is_down() {
    let store = "{ name = 'store', kind = 'StatefulSet', replicas = 3, availability = 'quorum', votes = true, \
                 quorum_size = 3, cpu = '100m', memory = '100Mi' }";
    let sized = run_size_on_node_groups(
        &[THREE_M5_LARGE_NODES],
        &format!("deployments = [{store}]"),
        "--nodes 3 --set objectives=null --objective nodes.not_ready<=3 --set service_limits.other=30m",
    );
    sized.assert_summary_contains("but the fault can take default/store down");
    sized.assert_summary_contains("default/store goes down at any size");
}

/// Of two nodes, one has two of the three voters. The scenario has no service limits.
#[test]
fn size_that_loses_a_quorum_is_rejected() {
    let dir = TestDir::new();
    dir.write(
        "stop.toml",
        "duration = '15m'\nwarm_up = '30s'\nobjectives = { 'nodes.not_ready' = '<= 3' }\n\
         deployments = [{ name = 'store', replicas = 3, availability = 'quorum', cpu = '100m' }]\n\
         faults = [{ kind = 'node.stop', deployment = 'store', at = '1m' }]\n\
         cluster = { region = 'eu-west-1', node_groups = [{ name = 'general', desired = 3 }] }\n",
    );
    let (exit_code, out, _) = dir.run("size stop.toml --nodes 2..6 --replications 2 --format json");
    SizeResult { exit_code, json: parse_json(&out) }.assert_value("/best/nodes", 3);
}

#[test]
#[ignore = "slow"]
fn largest_size_is_accepted_despite_service_outages_in_one_zone() {
    // The pods prefer zone a, so `web` goes down only if zone a fails. The outage of zone a is also simulated more
    // often than the others, because the objective on API availability needs more runs to reach a verdict.
    let dir = TestDir::new();
    let prefers_a = ", preferred_nodes = ['100: topology.kubernetes.io/zone in eu-west-1a']";
    dir.write("web.toml", &format!("deployments = [{}]", web_deployment(2, "100m", prefers_a)));
    let (code, out, errors) = dir.run("size az-failure -f web.toml --nodes 6..6 --quiet");
    assert!(code == 0 && out.starts_with("Every objective is met with 6 × m5.large"), "{out}{errors}");
    assert!(out.replace("\n  ", " ").contains("default/web down completely"), "{out}");
}

#[test]
#[ignore = "slow"]
fn search_ends_once_the_node_eviction_rate_misses_the_target() {
    // A third of 60 nodes is tainted in 190 s. With detection and the toleration of 5 minutes, that is over 8 minutes.
    let workloads = format!("deployments = [{}]", web_deployment(180, "100m", ""));
    let options = "--nodes 60,66,72,120 --set objectives=null --objective workload.recovery<=8m \
                   --set node_group.impaired_detection=30m";
    run_size_on_node_groups(&[THREE_M5_LARGE_NODES], &workloads, options)
        .assert_value("/capacity/nodes", 60)
        .assert_summary_contains("(the node eviction rate). More nodes do not help (66 × m5.large also misses)")
        .assert_summary_contains("Try fewer, larger nodes");
}

#[test]
#[ignore = "slow"]
fn node_eviction_rate_does_not_hide_a_lack_of_capacity() {
    // The total CPU of 81 nodes is enough after a zone fails. But a web pod needs a node without any pod of b.
    let workloads =
        format!("deployments = [{}, {{ name = 'b', replicas = 36, cpu = '700m' }}]", web_deployment(36, "1200m", ""));
    let options = "--nodes 81,84,120 --set objectives=null --objective workload.recovery<=7m \
                   --set node_group.impaired_detection=30m";
    run_size_on_node_groups(&[THREE_M5_LARGE_NODES], &workloads, options).assert_value("/capacity/nodes", 120);
}

/// Returns the `result.json` of `size az-failure` for one node group with these keys, and these workloads.
fn size_of(group: &str, deployments: &str) -> Value {
    let dir = TestDir::new();
    dir.write(
        "cluster.toml",
        &format!("cluster.node_groups = [{{ name = 'general', {group} }}]\ndeployments = [{deployments}]"),
    );
    let (_, out, err) = dir.run("size az-failure -f cluster.toml --replications 3 --format json");
    serde_json::from_str(&out).expect(&err)
}

#[test]
#[ignore = "slow"]
fn cluster_in_one_zone_gets_no_more_nodes() {
    let workloads =
        ["a", "b", "c"].map(|name| format!("{{ name = '{name}', replicas = 4, cpu = '500m', memory = '1Gi' }}"));
    let result = size_of("desired = 4, max = 8, zones = ['a']", &workloads.join(", "));
    assert!(result["capacity"]["nodes"].as_u64().is_some_and(|nodes| nodes <= 4), "{}", result["answer"]);
    assert!(!result["answer"].to_string().contains("other zones"), "{}", result["answer"]);
}

#[test]
#[ignore = "slow"]
fn range_is_what_the_pods_need_even_if_the_cluster_may_not_shrink() {
    let workloads =
        "{ name = 'web', replicas = 4, cpu = '0', memory = '0' }, { name = 'proxy', replicas_assumed = true }";
    let result = size_of("desired = 9, instance_type = 'r6i.2xlarge'", workloads);
    assert!(result["range"]["high"]["nodes_before"].as_u64().is_some_and(|nodes| nodes <= 3), "{}", result["answer"]);
    assert_eq!(result["best"]["nodes"], 9);
}

#[test]
#[ignore = "slow"]
fn pods_that_fit_no_size_are_not_called_enough_capacity() {
    let result = size_of("desired = 3", "{ name = 'web', replicas = 2, node_selector = { team = 'none' } }");
    assert!(!result["answer"][0].to_string().contains("enough capacity"), "{}", result["answer"]);
}
