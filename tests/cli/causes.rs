//! Tests that `Why` and `check` name the responsible setting, and that the short summary omits unrelated warnings.

use crate::short_summary::part;
use crate::support::TestDir;

const CLUSTER: &str = r#"
duration = "25m"
warm_up = "1m"
[cluster]
name = "shop"
region = "eu-west-1"
version = "1.35"
zones = ["a", "b", "c"]
"#;
const NODES: &str = r#"
[[cluster.node_groups]]
name = "general"
instance_type = "m5.large"
min = 0
desired = 4
max = 9
"#;
const WEB: &str = "[[deployments]]\nname = 'web'\ncpu = '10m'\nmemory = '16Mi'\n";
const CLAIM: &str = "volume_claims = ['data']\n[[volume_claims]]\nname = 'data'\nsize = '1Gi'\n";
const NODE_POOL: &str = "[autoscaler]\nkind = 'karpenter'\n[[node_pools]]\nname = 'apps'\n";
const RUN: &str = "run shop.toml --replications 1 --brief --out out";
const RUN_ONE_POD_PER_NODE: &str = "run shop.toml --replications 1 --brief --out out --set deployments.web.cpu=1";

/// Runs a command on a scenario that consists of the cluster and `parts`, and returns the output on one line.
fn output(command: &str, parts: &[&str]) -> String {
    let dir = TestDir::new();
    dir.write("shop.toml", &format!("{CLUSTER}{}", parts.join("\n")));
    let (code, screen, errors) = dir.run(command);
    assert!([0, 99].contains(&code), "{errors}");
    screen.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[track_caller]
fn assert_says(command: &str, parts: &[&str], expected: &str) {
    let text = output(command, parts);
    assert!(text.contains(expected), "{text}");
}

#[track_caller]
fn assert_cause(command: &str, parts: &[&str], expected: &str) {
    let text = output(command, parts);
    assert!(part(&text, "Why").contains(expected), "{text}");
}

#[track_caller]
fn assert_omits(command: &str, parts: &[&str], unexpected: &str) {
    let text = output(command, parts);
    assert!(!text.contains(unexpected), "{text}");
}

fn change(kind: &str, settings: &str) -> String {
    format!("[[changes]]\nkind = '{kind}'\nat = '2m'\n{settings}")
}

fn objective(metric: &str, target: &str) -> String {
    format!("[objectives]\n'{metric}' = '{target}'")
}

#[test]
fn instance_targets_can_never_reach_fargate_without_nodes() {
    let profile = "[[cluster.fargate_profiles]]\nname = 'all'\n\
                   selectors = [{ namespace = 'default' }, { namespace = 'kube-system' }]";
    let balancer = "replicas = 2\n[[load_balancers]]\nname = 'web'\ntype = 'alb'\ntarget_type = 'instance'";
    assert_says("check shop.toml", &[profile, WEB, balancer], "ALB web can never reach default/web");
    assert_omits("check shop.toml", &[profile, WEB, &balancer.replace("instance", "ip")], "never reach");
    assert_omits("check shop.toml", &[NODES, profile, WEB, balancer], "never reach");
    assert_cause(&format!("{RUN} --traffic web=1/s"), &[profile, WEB, balancer], "ALB web can never reach web");
}

#[test]
#[ignore = "slow"]
fn rolling_update_on_a_read_write_once_claim_can_never_finish() {
    assert_says("check shop.toml", &[NODES, WEB, "replicas = 1", CLAIM], "update of default/web can never finish");
    for settings in ["strategy = 'Recreate'", "max_surge = '0'\nmax_unavailable = '1'"] {
        assert_omits("check shop.toml", &[NODES, WEB, "replicas = 1", settings, CLAIM], "never finish");
    }
    let (update, target) =
        (change("deployment.update", "deployment = 'web'"), objective("deployments.rollout", "<= 5m"));
    let parts = [NODES, "zones = ['b']", WEB, "replicas = 1", CLAIM, &update, &target];
    assert_cause(RUN_ONE_POD_PER_NODE, &parts, "The rolling update of web can never finish");
}

#[test]
fn second_replica_on_a_read_write_once_claim_can_never_start() {
    assert_says("check shop.toml", &[NODES, WEB, "replicas = 2", CLAIM], "second node can never start");
    let scale = change("deployment.scale", "deployment = 'web'\nreplicas = 3");
    let parts = [NODES, "zones = ['b']", WEB, "replicas = 1", CLAIM, &scale, &objective("workload.growth", "<= 5m")];
    assert_cause(RUN_ONE_POD_PER_NODE, &parts, "The replicas of web share the ReadWriteOnce claim data");
}

#[test]
fn check_warns_if_all_nodes_are_in_one_zone() {
    assert_says("check shop.toml", &[NODES, "zones = ['b']", WEB, "replicas = 2"], "all nodes are in eu-west-1b");
    assert_omits("check shop.toml", &[NODES, WEB, "replicas = 2"], "all nodes are in");
}

#[test]
fn scale_in_that_outlasts_its_drain_blames_the_budget() {
    let scale = change("node_group.scale", "node_group = 'general'\ndesired = 0");
    let parts = [NODES, WEB, "replicas = 4\npdb_min_available = '4'", &scale, &objective("workload.downtime", "<= 0")];
    assert_says(RUN, &parts, "terminates running web pods, because their PodDisruptionBudget blocks the drain");
}

#[test]
fn expired_nodes_blame_expire_after() {
    let pool = "expire_after = '10m'\nlabels = { pool = 'apps' }";
    let web = "replicas = 2\nnode_selector = { pool = 'apps' }";
    let parts = [NODES, NODE_POOL, pool, WEB, web, &objective("workload.downtime", "<= 0")];
    assert_says(RUN, &parts, "expireAfter, which ignores the NodePool's budgets");
}

#[test]
fn local_storage_is_blamed_for_nodes_that_stay() {
    let autoscaler = "[autoscaler]\nkind = 'cluster-autoscaler'";
    let parts = [NODES, autoscaler, WEB, "replicas = 4\nlocal_storage = true", &objective("nodes.end", "<= 2")];
    assert_says(RUN, &parts, "never removes a node that runs default/web pods, because they have an emptyDir");
}

#[test]
fn scale_out_beyond_max_replicas_blames_the_hpa() {
    let scale = change("deployment.scale", "deployment = 'web'\nreplicas = 5");
    let web = "replicas = 2\nhpa_min = 2\nhpa_max = 5\nhpa_target = '70%'\nload = '5m'";
    let parts = [NODES, WEB, web, &scale, &objective("workload.web.replicas.peak", ">= 20")];
    assert_cause(RUN, &parts, "The HPA of web has maxReplicas 5");
}

#[test]
fn full_etcd_names_the_client_that_fills_it() {
    let fill = "[[faults]]\nkind = 'etcd.fill'\nper_second = 20\nobject_bytes = 1000000\nat = '2m'\nduration = '10m'";
    let parts = [NODES, WEB, "replicas = 2", fill, &objective("etcd.alarm", "<= 0")];
    assert_cause(RUN, &parts, "A client creates 20 objects of 1000 kB per second until the etcd database");
}

#[test]
fn size_names_volume_attachments_if_they_run_out_first() {
    let set = "kind = 'StatefulSet'\nreplicas = 12\nvolume = '1Gi'\n[parameters]\nvolumes.per_node = 3";
    let parts = [NODES, WEB, set, &objective("pods.pending.end", "<= 0")];
    let command = "size shop.toml --replications 1 --set duration=3m --verbose --out out";
    assert_says(command, &parts, "EBS volumes use 100 % of 12 volume attachments");
}

#[test]
#[ignore = "slow"]
fn free_and_missing_ip_addresses_name_the_subnet_and_the_cni_setting() {
    let scale = change("deployment.scale", "deployment = 'web'\nreplicas = 100");
    let command = format!("{RUN} --set duration=4m");
    let roomy = [NODES, WEB, "replicas = 2", &scale, &objective("subnet.free.min", ">= 1")];
    assert_says(
        &command,
        &roomy,
        "/19, offers 8,187, and the VPC CNI keeps spare ones on each node (WARM_ENI_TARGET=1)",
    );
    let small = "[network]\ncidr = '192.168.0.0/24'\n[parameters]\nvpc_cni.warm_ip_target = 2";
    let text =
        output(&command, &[NODES, WEB, "replicas = 2", small, &scale, &objective("pods.without_address", "<= 0")]);
    let parts = ["A subnet has run out of IP addresses", "/27, offers 27", "(WARM_IP_TARGET=2,"];
    assert!(parts.iter().all(|part| text.contains(part)), "{text}");
}

#[test]
fn zonal_shift_names_the_workload_that_needs_spare_replicas() {
    let shift = change("cluster.zonal_shift", "zone = 'a'\nduration = '5m'");
    let parts =
        [NODES, WEB, "replicas = 3\nspread_zones = true", &shift, &objective("workload.web.availability", ">= 99%")];
    let text = output(&format!("{RUN} --set duration=8m"), &parts);
    assert!(
        part(&text, "Why").contains("The web pods in the shifted zone") && text.contains("its replicas must"),
        "{text}"
    );
}

#[test]
#[ignore = "slow"]
fn replicas_in_one_zone_name_the_setting_that_allows_it() {
    let fault = "[[faults]]\nkind = 'zone.power_loss'\nzone = 'a'\nat = '2m'";
    let (target, command) = (objective("workload.web.downtime", "<= 1s"), format!("{RUN} --set duration=4m"));
    let in_zone_a = "replicas = 2\nnode_selector = { 'topology.kubernetes.io/zone' = 'eu-west-1a' }";
    assert_says(&command, &[NODES, WEB, in_zone_a, fault, &target], "eu-west-1a, which its node selector requires");
    let (in_one_zone, web) = (format!("{NODES}zones = ['a']"), "replicas = 2");
    assert_says(&command, &[&in_one_zone, WEB, web, fault, &target], "eu-west-1a, the only zone of the node groups");
    let empty = "[[cluster.node_groups]]\nname = 'spare'\nmin = 0\ndesired = 0\nmax = 1";
    let parts = [&in_one_zone, empty, WEB, web, fault, &target];
    assert_says(&command, &parts, "and it has no topology spread constraint across zones");
}

#[test]
#[ignore = "slow"]
fn short_summary_omits_irrelevant_warnings() {
    let taint = "labels = { pool = 'apps' }\nstartup_taints = [{ taint = 'example.com/wait:NoSchedule' }]";
    let target = objective("api.availability", ">= 1%");
    let etcd_loss = "[[faults]]\nkind = 'etcd.member_loss'\nzone = 'leader'\nat = '2m'";
    let parts = [NODES, NODE_POOL, taint, WEB, "replicas = 1", etcd_loss, &target];
    let screen = output(RUN, &parts);
    assert!(!screen.contains("single replica") && !screen.contains("startup taint"), "{screen}");
    let details = output(&RUN.replace("--brief", "--verbose"), &parts);
    assert!(details.contains("single replica") && details.contains("startup taint"), "{details}");

    let zone_loss = "[[faults]]\nkind = 'zone.power_loss'\nzone = 'a'\nat = '2m'";
    let screen = output(RUN, &[NODES, NODE_POOL, taint, WEB, "replicas = 1", zone_loss, &target]);
    assert!(screen.contains("startup taint") && !screen.contains("play no part"), "{screen}");
}

/// Runs a built-in scenario on a cluster with a NodePool for web, and returns the short summary on one line.
fn run_on_node_pool(scenario: &str, pool: &str, web: &str) -> String {
    let dir = TestDir::new();
    let cluster = &CLUSTER[CLUSTER.find("[cluster]").expect("the table")..];
    dir.write("mine.toml", &format!("{cluster}{NODES}{NODE_POOL}{pool}\n[[deployments]]\nname = 'web'\n{web}"));
    let (code, screen, errors) =
        dir.run(&format!("run {scenario} -f mine.toml --replications 1 --sensitivity off --brief"));
    assert!([0, 99].contains(&code), "{errors}");
    screen.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
#[ignore = "slow"]
fn drift_replaces_the_nodes_of_a_pool_with_a_pinned_ami_or_says_that_none_drifts() {
    let on_pool = "replicas = 1\nnode_selector = { 'karpenter.sh/nodepool' = 'apps' }";
    let text = run_on_node_pool("karpenter-drift", "custom_ami = true", on_pool);
    assert!(
        text.contains("The AMI of apps is pinned") && text.contains("default/web can be down for about "),
        "{text}"
    );
    let text = run_on_node_pool("karpenter-drift", "", "replicas = 1");
    assert!(text.contains("no node follows the latest AMI"), "{text}");
}

#[test]
fn scale_out_names_the_node_group_that_no_autoscaler_manages() {
    let web = "replicas = 2\ncpu = '1'\nnode_selector = { 'eks.amazonaws.com/nodegroup' = 'general' }";
    let text = run_on_node_pool("scale-out-10x", "", web);
    assert!(text.contains("it fits only node group general, which Karpenter does not manage"), "{text}");
    assert!(
        text.contains(
            "the longest wait for the autoscaler is at most 30 s, but that is not reached before the run ends"
        ) && !text.contains("no run has a value"),
        "{text}"
    );
}
