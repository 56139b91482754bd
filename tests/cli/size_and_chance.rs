//! Checks that a size does not depend on what an HPA or a node autoscaler does by chance in a few runs.

use crate::support::TestDir;
use serde_json::Value;

const SHOP: &str = include_str!("../../examples/three-tier/design.toml");

/// After the first of these, a node is starting when the run ends. After the second, no autoscaler has reacted yet.
const LATE_SURGES: [&str; 2] = ["19m", "19m20s"];

/// Three nodes hold nine of these pods, and a pod serves 10 requests a second. One node stops at 2m, and is replaced.
/// From `surge_at`, the HPA wants twelve pods.
fn surge(surge_at: &str, max_nodes: u32, more: &str) -> String {
    format!(
        "duration = '20m'\nwarm_up = '1m'\n\
         cluster = {{ zones = 3, node_groups = [{{ name = 'general', instance_type = 'm6i.xlarge', min = 3, desired = 3, max = {max_nodes} }}] }}\n\
         autoscaler = {{ kind = 'cluster-autoscaler', replicas = 2 }}\n\
         deployments = [{{ name = 'web', memory = '512Mi', cpu = '1', cpu_limit = '1', service_time = '100ms', \
         cpu_per_request = '100ms', replicas = 6, hpa_min = 6, hpa_max = 12, hpa_target = '25%' }}]\n\
         load_balancers = [{{ name = 'web', type = 'alb' }}]\n\
         traffic = [{{ name = 'web', rate = '5/s', shape = 'spike', peak = '45/s', at = '{surge_at}', duration = '20m' }}]\n\
         faults = [{{ kind = 'node.stop', count = 1, at = '2m' }}, {more}]\n\
         objectives = {{ 'pods.without_capacity' = '<= 0' }}\n"
    )
}

/// Returns the pods that are Pending at the end of a run, and those of them that count as lacking capacity.
fn pending_and_counted_pods(scenario: &str) -> [f64; 2] {
    let dir = TestDir::new();
    dir.write("it.toml", scenario);
    let (_, out, err) = dir.run("run it.toml --replications 1 --sensitivity off --format json --out out");
    let record: Value = serde_json::from_str(&out).unwrap_or_else(|_| panic!("{err}"));
    let estimates = record["findings"]["total"].as_array().expect("a list");
    ["pods.pending.end", "pods.without_capacity"]
        .map(|name| estimates.iter().find(|it| it["name"] == name).and_then(|it| it["mean"].as_f64()).expect(name))
}

#[test]
#[ignore = "slow"]
fn pod_that_an_hpa_has_just_added_does_not_lack_capacity_while_nodes_can_be_launched() {
    for surge_at in LATE_SURGES {
        let [pending, counted] = pending_and_counted_pods(&surge(surge_at, 6, ""));
        assert!(pending > 0.0, "{surge_at}");
        assert_eq!(counted, 0.0, "{surge_at}");
    }
}

#[test]
#[ignore = "slow"]
fn pod_that_an_hpa_has_just_added_lacks_capacity_if_no_node_comes() {
    for at in LATE_SURGES {
        let cases = [
            ("at the maximum", surge(at, 3, "")),
            (
                "too close to the maximum",
                surge(at, 4, "")
                    .replace("hpa_max = 12", "hpa_max = 24")
                    .replace("replicas = 6", "replicas = 9")
                    .replace("hpa_min = 6", "hpa_min = 9"),
            ),
            ("shortage", surge(at, 6, "{ kind = 'capacity.shortage', at = '15m' }")),
            ("shortage until the end", surge(at, 6, "{ kind = 'capacity.shortage', at = '15m', duration = '5m' }")),
            (
                "autoscaler ignores them",
                surge(at, 6, "") + "parameters.cluster_autoscaler.new_pod_scale_up_delay = '10m'\n",
            ),
            ("nodes boot too slowly", surge(at, 6, "") + "parameters.node_group.boot_time = '6m'\n"),
        ];
        for (name, scenario) in cases {
            let [pending, counted] = pending_and_counted_pods(&scenario);
            assert!(pending > 0.0, "{name}, {at}");
            assert_eq!(counted, pending, "{name}, {at}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn pod_that_has_waited_longer_than_an_ordinary_launch_lacks_capacity() {
    let [pending, counted] =
        pending_and_counted_pods(&(surge("15m", 6, "") + "parameters.node_group.boot_time = '6m'\n"));
    assert!(pending > 0.0);
    assert_eq!(counted, pending);
}

/// Returns the result of `size --allow-launches`, and its first screen without the line breaks.
fn size_with_launches(design: &str, options: &str) -> (Value, String) {
    let dir = TestDir::new();
    dir.write("design.toml", design);
    let (code, out, err) = dir.run(&format!("size design.toml --allow-launches {options} --brief --out out"));
    assert_eq!(code, 0, "{err}");
    let result = serde_json::from_str(&dir.read("out/result.json")).expect("result.json is JSON");
    (result, Vec::from_iter(out.split_whitespace()).join(" "))
}

#[test]
#[ignore = "slow"]
fn node_that_an_hpa_needs_in_a_few_runs_does_not_raise_the_size() {
    // With this seed, five nodes become six before the fault in the first and the fifth run.
    let (result, _) = size_with_launches(SHOP, "--allow-downtime --nodes 5,6 --replications 6 --seed 20");
    assert_eq!(result["best"]["nodes"], 5);
}

#[test]
#[ignore = "slow"]
fn node_for_the_replicas_on_which_an_hpa_settles_raises_the_size() {
    // The HPA settles on ten pods, and five nodes hold nine of them beside the other tier.
    let options = "--allow-downtime --nodes 5,6 --replications 2 --set deployments.web.hpa_target=47%";
    assert_eq!(size_with_launches(SHOP, options).0["best"]["nodes"], 6);
}

#[test]
#[ignore = "slow"]
fn short_outage_of_the_node_autoscaler_is_named_and_does_not_raise_the_size() {
    let design = "cluster = { zones = 2, node_groups = [{ name = 'general', instance_type = 'm6i.large', min = 5, \
        desired = 8, max = 18, private = true }] }\n\
        autoscaler = { kind = 'cluster-autoscaler', replicas = 2 }\n\
        network = { access = 'public-and-private', nat = 'HighlyAvailable' }\n\
        deployments = [{ name = 'web', replicas = 14, cpu = '500m', memory = '1Gi', topology_spread = \
        [{ topology_key = 'topology.kubernetes.io/zone', when_unsatisfiable = 'ScheduleAnyway' }] }]\n";
    // With this seed, the autoscaler is down for over a minute in two runs of five nodes, and in none of eight.
    let (result, screen) = size_with_launches(design, "--nodes 5,8 --seed 22");
    assert_eq!(result["best"]["nodes"], 5);
    assert!(screen.contains("kube-system/cluster-autoscaler goes down at this size"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn standby_of_karpenter_that_waits_for_its_node_does_not_lack_capacity() {
    let dir = TestDir::new();
    dir.write("design.toml", SHOP);
    let karpenter = "--set architecture=karpenter --set cluster.zonal_shift=true --set zonal_shift.autoshift=true \
        --set karpenter.zonal_shift=true";
    // With this seed, the standby fits on no node of its group at the end of one run.
    let runs = "--replications 6 --seed 9 --sensitivity off";
    let (code, out, err) = dir.run(&format!("run incidents/capacity-in-ten-minutes design.toml {karpenter} {runs}"));
    assert_eq!(code, 0, "{out}{err}");
}
