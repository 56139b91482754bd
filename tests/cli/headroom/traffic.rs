//! Capacity for a known load, against queueing theory and the HPA's arithmetic.

use super::*;

const NODES: &str = "cluster.node_groups = [{ name = 'general', instance_type = 'm6i.xlarge', desired = 6 }]";
/// Twelve pods serve 10 requests a second each.
const TWELVE_PODS: &str = "replicas = 12, cpu = '250m', workers = 4, service_time = 'exponential(400ms)'";
/// Three such pods, which 15 requests a second keep half busy.
const THREE_PODS: &str = "replicas = 3, cpu = '250m', workers = 4, service_time = 'exponential(400ms)'";
/// A pod serves 20 requests a second, and the HPA keeps it half busy.
const AUTOSCALED: &str = "replicas = 4, cpu = '1', cpu_limit = '1', service_time = '60ms', cpu_per_request = '50ms', \
    hpa_min = 2, hpa_max = 16, hpa_target = '50%'";

fn service_dir(web: &str, rate: u32, more: &str) -> TestDir {
    let dir = TestDir::new();
    let traffic = format!("traffic = [{{ name = 'web', rate = '{rate}/s' }}]");
    dir.write("cluster.toml", &format!("{NODES}\ndeployments = [{{ name = 'web', {web} }}]\n{traffic}\n{more}"));
    dir
}

fn with_sets(options: &str, sets: &Value) -> String {
    sets.as_array()
        .into_iter()
        .flatten()
        .filter_map(Value::as_str)
        .fold(options.to_owned(), |all, set| all + " --set " + set)
}

#[test]
#[ignore = "slow"]
fn growth_as_configured_agrees_with_queueing_theory() {
    let p99 = "normal_operation.p99 = '1s'";
    for (web, rate, target, expected) in [
        // M/M/1: the p99 is ln 100 / (20 - rate), which is 0.98 s at 15.3 requests a second.
        ("replicas = 1, workers = 1, service_time = 'exponential(50ms)'", 5, p99, 3.06),
        // M/M/8, by Erlang's C formula: 74.8 requests a second.
        ("replicas = 1, workers = 8, service_time = 'exponential(100ms)'", 20, p99, 3.74),
        // Without a latency target, the workers or the CPU limits must be saturated.
        (TWELVE_PODS, 60, "", 2.0),
        (
            "replicas = 4, cpu = '500m', cpu_limit = '500m', service_time = '30ms', cpu_per_request = '20ms'",
            25,
            "",
            4.0,
        ),
    ] {
        let growth = number(&headroom(&service_dir(web, rate, target), "")["headroom"]["growth"]);
        assert!((0.8..1.1).contains(&(growth / expected)), "{web}: {growth}");
    }
}

#[test]
#[ignore = "slow"]
fn growth_beyond_the_replicas_is_missed_and_its_fix_adds_some() {
    let dir = service_dir(THREE_PODS, 15, "normal_operation.p99 = '3s'");
    let result = headroom(&dir, "--traffic-grows 3x");
    assert_eq!(
        (&result["verdict"], &result["headroom"]["adds_replicas_to"]),
        (&"missed".into(), &Value::Array(Vec::new()))
    );
    let fixed = with_sets("--set growth=3 --replications 2 --sensitivity off", &result["headroom"]["fix"]["set"]);
    assert!(fixed.contains("web.replicas="), "{fixed}");
    assert_eq!(study(&dir, &format!("run incidents/growth -f cluster.toml {fixed}")).0, 0, "{fixed}");
}

#[test]
#[ignore = "slow"]
fn step_ends_where_todays_pods_are_full_and_growth_where_the_maximum_is() {
    let result = headroom(
        &service_dir(
            &format!("{AUTOSCALED}, warm_up = '30s', warm_up_slowdown = '1.5x'"),
            40,
            "normal_operation.p99 = '1s'",
        ),
        "",
    );
    let (step, growth) = (&result["headroom"]["step"], number(&result["headroom"]["growth"]));
    assert!((6.4..8.1).contains(&growth), "16 pods serve 8 times the load: {growth}");
    assert!((1.6..2.05).contains(&number(&step["largest"])), "4 pods serve twice the load: {step}");
    // A scrape sees the step within 60 s, and the next one all of it. The HPA syncs every 15 s.
    let stages = &step["doubling"]["stages"];
    assert!((1.0..135.0).contains(&number(&stages["metrics"])), "{step}");
    assert_eq!(stages["warm-up"], 30.0);
    assert!(number(&stages["node"]) < 10.0, "the nodes have free capacity: {step}");
}

#[test]
#[ignore = "slow"]
fn missed_step_gets_a_fix_that_takes_it() {
    let dir = service_dir(AUTOSCALED, 40, "normal_operation.p99 = '1s'");
    let result = headroom(&dir, "--step 3x");
    assert_eq!(result["verdict"], "missed");
    let run = "run incidents/step -f cluster.toml --set load_step=3 --replications 2 --sensitivity off";
    assert_eq!(study(&dir, run).0, 99);
    assert_eq!(
        study(&dir, &with_sets(run, &result["headroom"]["step"]["fix"]["set"])).0,
        0,
        "{}",
        result["headroom"]["step"]
    );
}

#[test]
#[ignore = "slow"]
fn hpa_that_ignores_the_load_adds_no_growth_and_an_unknown_metric_is_open() {
    let verdict = |metric: &str, options| {
        let web =
            format!("{THREE_PODS}, memory_used = '50Mi', hpa_min = 3, hpa_max = 13, hpa_metrics = [{{ {metric} }}]");
        headroom(&service_dir(&web, 15, ""), options)["verdict"].clone()
    };
    assert_eq!(verdict("name = 'memory', utilization = '80%'", "--traffic-grows 3x"), "missed");
    assert_eq!(verdict("name = 'orders', type = 'Pods', follows = 'nothing'", "--traffic-grows 3x"), "missed");
    assert_eq!(verdict("name = 'orders', type = 'Pods', average_value = '1'", "--step 3x"), "open");
}

#[test]
#[ignore = "slow"]
fn guessed_metric_is_on_the_first_screen_and_a_lookalike_is_open() {
    let screen = |name: &str| {
        let metric = format!("name = '{name}', type = 'Pods', average_value = '5'");
        let web = format!("{THREE_PODS}, hpa_min = 3, hpa_max = 6, hpa_metrics = [{{ {metric} }}]");
        let (_, out, _) = service_dir(&web, 15, "").run("headroom -f cluster.toml --set replications=1 --brief");
        out.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    let guessed = screen("http_requests_per_second");
    assert!(guessed.starts_with("MET") && guessed.contains("is guessed to follow request-rate"), "{guessed}");
    let lookalike = screen("s3_requests_per_second");
    assert!(lookalike.starts_with("OPEN"), "{lookalike}");
}

#[test]
#[ignore = "slow"]
fn step_without_a_known_load_is_open() {
    assert_eq!(headroom(&cluster_dir(9, ""), "--step 2x")["verdict"], "open");
}

#[test]
#[ignore = "slow"]
fn pods_without_requests_give_a_range() {
    let dir = TestDir::new();
    let pods =
        "[{ name = 'web', replicas = 4, cpu = '0', memory = '0' }, { name = 'pages', replicas = 6, cpu = '10m' }]";
    dir.write("cluster.toml", &format!("{}\ndeployments = {pods}", NODES.replace("6 }", "3 }")));
    let result = headroom(&dir, "");
    // Three nodes have 11 cores left, and four pods of 500m take two.
    assert!((4.5..5.6).contains(&number(&result["headroom"]["range"]["low"])), "{}", result["headroom"]);
    assert_eq!(result["verdict"], "open");
}

#[test]
#[ignore = "slow"]
fn member_with_a_volume_needs_no_spare_node_and_does_not_fill_its_own() {
    let dir = TestDir::new();
    let members = "{ name = 'db', kind = 'StatefulSet', replicas = 3, cpu = '100m', volume = '10Gi', pod_anti_affinity = ['db host'] }";
    dir.write(
        "cluster.toml",
        &format!(
            "{}\ndeployments = [{members}, {{ name = 'web', replicas = 3, cpu = '100m' }}]",
            NODES.replace("6 }", "3 }")
        ),
    );
    assert!(number(&limit(&headroom(&dir, ""), "node-group")["used"]) < 0.2);
    assert_eq!(study(&dir, "size -f cluster.toml --replications 1 --nodes 3..5").1["best"]["nodes"], 3);
}

#[test]
#[ignore = "slow"]
fn size_adds_the_replicas_that_a_lost_zone_needs_and_offers_fewer() {
    let size = |cpu: &str, rate, nodes: &str| {
        let dir = service_dir(&format!("replicas = 12, cpu = '{cpu}', workers = 4, service_time = '2s'"), rate, "");
        study(&dir, &format!("size -f cluster.toml --replications 1 --nodes {nodes}")).1
    };
    // Ten pods serve 18 requests a second with a margin, and a zone takes five of fifteen.
    let sets = size("250m", 18, "4..6")["best"]["set"].to_string();
    assert!(sets.contains("web.replicas=15"), "{sets}");
    let enough = size("250m", 12, "2..6");
    assert!(!enough["best"]["set"].to_string().contains("replicas") && enough["fewer_replicas"].is_null(), "{enough}");
    let idle = size("1", 2, "2..6");
    assert!(number(&idle["fewer_replicas"]["usd_a_month"]) < number(&idle["best"]["usd_a_month"]), "{idle}");
}

#[test]
#[ignore = "slow"]
fn requests_of_a_sidecar_do_not_size_its_application() {
    let dir = TestDir::new();
    let containers = "[{ name: web, image: web }, { name: proxy, image: proxy, resources: { requests: { cpu: 10m, memory: 32Mi } } }]";
    let template = format!("{{ metadata: {{ labels: {{ app: web }} }}, spec: {{ containers: {containers} }} }}");
    let spec = format!("{{ replicas: 6, selector: {{ matchLabels: {{ app: web }} }}, template: {template} }}");
    dir.write(
        "web.yaml",
        &format!("{{ apiVersion: apps/v1, kind: Deployment, metadata: {{ name: web }}, spec: {spec} }}"),
    );
    dir.write("cluster.toml", NODES);
    let result = study(&dir, "size -f cluster.toml -f web.yaml --replications 1").1;
    assert_eq!(result["best"]["nodes"], 6, "the cluster shrinks on the sidecar's requests");
    // Today's nodes also hold the largest requests that are assumed.
    assert_eq!(result["verdict"], "met");
}

#[test]
fn narrow_range_of_sizes_does_not_waive_the_lost_zone() {
    let dir = TestDir::new();
    let pods = "deployments = [{ name = 'web', replicas = 9, cpu = '1' }]";
    let others = "autoscaler.kind = 'karpenter'\nnode_pools = [{ name = 'jobs', taints = ['jobs=true:NoSchedule'] }]";
    dir.write("cluster.toml", &format!("{NODES}\n{pods}\n{others}"));
    assert_eq!(study(&dir, "size -f cluster.toml --replications 1 --nodes 4..4").1["verdict"], "missed");
}

#[test]
#[ignore = "slow"]
fn a_step_is_not_met_by_a_run_in_which_the_hpa_has_a_spare_pod() {
    let dir = TestDir::new();
    dir.write(
        "cluster.toml",
        "cluster.region = 'eu-west-1'
        cluster.node_groups = [{ name = 'main', instance_type = 'm6i.xlarge', min = 5, desired = 5, max = 5, private = true }]
        traffic = [{ name = 'web', rate = '31.4/s' }]
        normal_operation.p99 = '1200ms'
        [[deployments]]
        name = 'web'
        replicas = 3
        cpu = '1'
        memory = '1Gi'
        pre_stop = '15s'
        workers = 4
        cpu_per_request = '2ms'
        service_time = 'lognormal(median 180ms, p95 380ms)'
        hpa_min = 3
        hpa_max = 9
        hpa_metrics = [{ name = 'pool', follows = 'busy-workers', type = 'Pods', utilization = '53%' }]
        warm_up = '1m'
        warm_up_slowdown = '1.5x'",
    );
    let (code, result) = study(&dir, "headroom -f cluster.toml --step 2.2x");
    // Three pods are 52 % busy, so a step of 1.92 saturates them.
    let largest = number(&result["headroom"]["step"]["largest"]);
    assert!(code == 99 && (1.4..1.92).contains(&largest), "{largest}");
    let fixed = with_sets("--set load_step=2.2 --seed 77 --replications 12", &result["headroom"]["step"]["fix"]["set"]);
    assert_eq!(
        study(&dir, &format!("run incidents/step -f cluster.toml --sensitivity off {fixed}")).1["verdict"],
        "met"
    );
    assert!(headroom(&dir, "--step 2.2x").to_string().contains("With so few replications"));
}
