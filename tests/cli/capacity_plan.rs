//! Checks that capacity is planned for the peak, with a zone lost, and priced for the whole day. Each expected figure follows
//! from the arithmetic beside it.

use crate::benchmark::year_of;
use crate::support::TestDir;
use crate::sweeps::sweep_length;
use serde_json::Value;

const QUICK: &str = "--replications 2 --sensitivity off";
/// A node has room for three pods of one CPU.
const NODES: &str = "name = 'general', private = true, instance_type = 'm6i.xlarge'";
/// A pod that serves 10 requests a second.
const POD: &str = "cpu = '1', cpu_limit = '1', service_time = '100ms', cpu_per_request = '100ms', spread_zones = true";
const HPA: &str = "replicas = 3, hpa_min = 3, hpa_max = 30, hpa_target = '50%'";
const DAILY: &str = "rate = '10/s', shape = 'daily', peak = '60/s'";
const SPIKE: &str = "rate = '10/s', shape = 'spike', peak = '60/s', at = '5h', duration = '10m'";

fn design(nodes: &str, web: &str, traffic: &str, more: &str) -> TestDir {
    let dir = TestDir::new();
    let text = format!(
        "cluster = {{ zones = 3, node_groups = [{{ {NODES}, {nodes} }}] }}\nnetwork.nat = 'HighlyAvailable'\n\
         deployments = [{{ name = 'web', memory = '512Mi', pre_stop = '20s', {POD}, {web} }}]\n\
         load_balancers = [{{ name = 'web', type = 'alb' }}]\ntraffic = [{{ name = 'web', {traffic} }}]\n\
         normal_operation = {{ availability = '99.9%', p99 = '1s' }}\n{more}"
    );
    dir.write("design.toml", &text);
    dir
}

/// Returns the first screen without its line breaks, and `result.json`.
fn answer(dir: &TestDir, command: &str) -> (String, Value) {
    let runs = if command.starts_with("headroom") { "--set replications=1" } else { "" };
    let (code, out, err) = dir.run(&format!("{command} {runs} --brief --out out"));
    assert!([0, 99].contains(&code), "{command}: {err}");
    let result = serde_json::from_str(&dir.read("out/result.json")).expect("result.json is JSON");
    (out.split_whitespace().collect::<Vec<_>>().join(" "), result)
}

fn metric(dir: &TestDir, command: &str, name: &str) -> f64 {
    let (_, out, err) = dir.run(&format!("run {command} --replications 1 --sensitivity off --format json --out out"));
    let record: Value = serde_json::from_str(&out).unwrap_or_else(|_| panic!("{command}: {err}"));
    let estimates = record["findings"]["total"].as_array().expect("a list");
    estimates.iter().find(|it| it["name"] == name).and_then(|it| it["mean"].as_f64()).expect(name)
}

#[track_caller]
fn assert_near(value: f64, expected: f64, tolerance: f64) {
    assert!((value / expected - 1.0).abs() <= tolerance, "{value} is not within {tolerance} of {expected}");
}

#[test]
#[ignore = "slow"]
fn size_holds_the_peak_in_each_form_of_the_load() {
    // 60/s need 6 CPUs, which are 12 pods at the HPA's target. Four nodes hold them, and a zone has two more.
    for traffic in [DAILY, "file = 'day.csv'", "rate = '60/s'", SPIKE] {
        let dir = design("desired = 6", HPA, traffic, "");
        dir.write("day.csv", "time_s,requests_per_s\n0,10\n43200,60\n86400,10\n");
        let (screen, result) = answer(&dir, "size design.toml --replications 1");
        assert!(screen.starts_with("MET") && result["best"]["nodes"] == 6, "{screen}");
        assert!(
            screen.contains("60/s × 100 ms = 6 CPUs") && screen.contains("A lost zone leaves 8 of them, 75 % busy"),
            "{screen}"
        );
        assert_eq!(result["arithmetic"][0]["assumed"], serde_json::json!(["metrics_server"]));
    }
}

#[test]
#[ignore = "slow"]
fn built_in_incident_starts_at_the_peak_and_own_scenario_keeps_its_timeline() {
    let dir = design("desired = 6", "replicas = 4", DAILY, "");
    let (screen, _) = answer(&dir, &format!("run zone-outage design.toml {QUICK}"));
    assert!(screen.starts_with("MISSED") && screen.contains("at the peak of 60 requests a second"), "{screen}");
    dir.write("night.toml", "duration = '3m'");
    assert_eq!(metric(&dir, "night.toml design.toml", "traffic.availability"), 1.0);
    assert!(metric(&dir, "night.toml design.toml --set load_at=peak", "traffic.availability") < 0.9);
    let (code, _, err) = dir.run("run night.toml design.toml --set load_at=noon");
    assert!(code == 2 && err.contains("expected peak"), "{err}");
}

#[test]
#[ignore = "slow"]
fn single_replica_at_night_decides_and_gets_its_fix() {
    let night = "rate = '2/s', shape = 'daily', peak = '60/s'";
    let dir = design("desired = 6", "replicas = 3, hpa_min = 1, hpa_max = 30, hpa_target = '50%'", night, "");
    // `zone-outage` tries every zone, so few replications suffice. `node-failure` needs more to hit the replica's node.
    for scenario in ["zone-outage --replications 2", "node-failure"] {
        let (screen, _) = answer(&dir, &format!("run {scenario} design.toml --sensitivity off"));
        assert!(screen.starts_with("MISSED") && screen.contains("quiet hour"), "{screen}");
    }
    let (_, advice) = answer(&dir, "advise zone-outage design.toml --replications 2");
    assert!(advice.to_string().contains("hpa_min=2"), "{advice}");
    for setting in ["deployments.web.hpa_min=3", "load_at=peak"] {
        let (screen, _) = answer(&dir, &format!("run zone-outage design.toml {QUICK} --set {setting}"));
        assert!(screen.starts_with("MET"), "{screen}");
    }
}

#[test]
#[ignore = "slow"]
fn survivors_keep_the_targets_for_normal_operation() {
    // Four of six pods serve 40/s, so 39/s leave them no time for a queue. No cluster here has spare nodes, which
    // saves the audit of a smaller size.
    let dir = design("desired = 5", "replicas = 6", "rate = '39/s'", "");
    let (screen, _) = answer(&dir, "size design.toml --replications 2");
    assert!(screen.starts_with("MET") && screen.contains("replicas of default/web instead of 6"), "{screen}");
    let capped =
        design("desired = 3", "replicas = 3, hpa_min = 3, hpa_max = 6, hpa_target = '50%'", "rate = '39/s'", "");
    let (screen, _) = answer(&capped, "size design.toml --replications 2");
    assert!(screen.starts_with("MISSED With a zone lost, the pods that are left miss"), "{screen}");
    // The HPA is content with four pods, and the two that survive serve 20 of the 21 requests.
    let tight =
        design("desired = 3", "replicas = 3, hpa_min = 3, hpa_max = 30, hpa_target = '60%'", "rate = '21/s'", "");
    for command in ["size design.toml --replications 2", "headroom design.toml --zone-lost --set nodes=6"] {
        let (screen, _) = answer(&tight, command);
        assert!(screen.starts_with("MISSED") && screen.contains("the pods that are left"), "{screen}");
    }
}

#[test]
#[ignore = "slow"]
fn headroom_has_a_second_figure_that_decides_only_on_request() {
    // Six pods saturate at 3x, and the four that survive at 2x.
    let dir = design("desired = 6", "replicas = 6", "rate = '20/s'", "");
    let (screen, result) = answer(&dir, "headroom design.toml --traffic-grows 2.1x");
    assert!(screen.starts_with("MET") && screen.contains("x with a zone lost"), "{screen}");
    let [all, left] =
        [&result["headroom"], &result["headroom"]["zone_lost"]].map(|it| it["growth"].as_f64().expect("a figure"));
    assert_near(left / all, 4.0 / 6.0, 0.1);
    let (screen, _) = answer(&dir, "headroom design.toml --traffic-grows 2.1x --zone-lost");
    assert!(screen.starts_with("MISSED") && screen.contains("not 2.1x"), "{screen}");
    assert!(answer(&dir, "headroom design.toml --traffic-grows 1.2x --zone-lost").0.starts_with("MET"));
}

#[test]
#[ignore = "slow"]
fn survivors_are_counted_by_the_zones_in_which_a_workload_can_run() {
    let in_two = design("desired = 6, zones = ['a', 'b']", "replicas = 6", "rate = '20/s'", "");
    let (screen, _) = answer(&in_two, "headroom design.toml --traffic-grows 1.55x --zone-lost");
    assert!(screen.starts_with("MISSED") && screen.contains("A lost zone leaves 3"), "{screen}");
    for web in ["replicas = 1", "replicas = 3, node_selector = { 'topology.kubernetes.io/zone' = 'us-east-1a' }"] {
        let dir = design("desired = 6", web, "rate = '2/s'", "");
        dir.write("design.toml", &dir.read("design.toml").replace("zones = 3", "region = 'us-east-1', zones = 3"));
        let (screen, _) = answer(&dir, "headroom design.toml --zone-lost");
        assert!(screen.starts_with("MISSED") && screen.contains("can take default/web down"), "{screen}");
    }
    let on_karpenter = design("desired = 6", "replicas = 6", "rate = '10/s'", "architecture = ['karpenter']");
    let (screen, result) = answer(&on_karpenter, "headroom design.toml --zone-lost");
    assert!(result["headroom"]["zone_lost"]["growth"].as_f64() > Some(2.0), "{screen}");
}

#[test]
#[ignore = "slow"]
fn lost_zone_takes_its_group_whatever_the_instance_type() {
    let dir = design("desired = 2, zones = ['a']", HPA, "rate = '30/s'", "");
    let others = "{ name = 'b', private = true, instance_type = 'm5.xlarge', desired = 2, zones = ['b'] }, \
        { name = 'c', private = true, instance_type = 'm6a.xlarge', desired = 2, zones = ['c'] },";
    dir.write("design.toml", &dir.read("design.toml").replace("node_groups = [", &format!("node_groups = [{others}")));
    // Four nodes hold 12 pods, and today has six.
    let (_, result) = answer(&dir, "headroom design.toml");
    assert_near(result["headroom"]["zone_lost"]["growth"].as_f64().expect("a figure"), 2.0, 0.1);
}

#[test]
#[ignore = "slow"]
fn database_limits_the_growth_if_it_states_its_capacity() {
    let database = |keys: &str| {
        let more = format!(
            "dependencies = [{{ name = 'db', type = 'rds-multi-az'{keys} }}]\ncalls = [{{ from = 'web', to = 'db', fan_out = 5 }}]"
        );
        design("desired = 6", "replicas = 12", "rate = '10/s'", &more)
    };
    let (screen, _) = answer(&database(""), "headroom design.toml --traffic-grows 4x");
    assert!(screen.starts_with("OPEN") && screen.contains("rise from 50 to 200 a second"), "{screen}");
    // Three workers of 20 ms serve 150 calls a second, and today has 50.
    let (screen, result) =
        answer(&database(", workers = 3, latency = '20ms'"), "headroom design.toml --traffic-grows 4x");
    assert!(screen.starts_with("MISSED"), "{screen}");
    let limit = &result["headroom"]["limits"][0];
    assert_eq!(limit["kind"], "dependency");
    assert_near(limit["used"].as_f64().expect("a figure"), 1.0 / 3.0, 1e-6);
    assert!((2.0..3.01).contains(&limit["breaks_at"].as_f64().expect("a figure")), "queueing comes first: {limit}");
    assert!(database(", workers = 3").run("check design.toml").2.contains("requires latency"));
}

/// Returns a cluster of 15 nodes with one Deployment of pods that request a CPU, followed by `more`.
fn manifests(add_ons: &str, replicas: &str, more: &str) -> TestDir {
    let dir = TestDir::new();
    let cluster = "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {name: shop, region: eu-west-1}\n\
        vpc: {nat: {gateway: HighlyAvailable}}\n\
        managedNodeGroups: [{name: general, instanceType: m6i.xlarge, desiredCapacity: 15, privateNetworking: true}]";
    dir.write("cluster.yaml", &format!("{cluster}\n{add_ons}\n"));
    let container =
        "{name: web, image: example.com/web:1, resources: {requests: {cpu: '1', memory: 1Gi}, limits: {cpu: '1'}}}";
    let template = format!("{{metadata: {{labels: {{app: web}}}}, spec: {{containers: [{container}]}}}}");
    let spec = format!("{{{replicas} selector: {{matchLabels: {{app: web}}}}, template: {template}}}");
    dir.write(
        "web.yaml",
        &format!("apiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: web}}\nspec: {spec}\n{more}"),
    );
    dir
}

const HPA_MANIFEST: &str = "---\napiVersion: autoscaling/v1\nkind: HorizontalPodAutoscaler\nmetadata: {name: web}\n\
    spec: {minReplicas: 3, maxReplicas: 18, targetCPUUtilizationPercentage: 50, scaleTargetRef: {kind: Deployment, name: web}}\n";

#[test]
#[ignore = "slow"]
fn unknown_load_keeps_the_nodes_for_the_maximum_and_never_misses() {
    // 18 pods need six nodes, and a zone has three more.
    let dir = manifests("", "", HPA_MANIFEST);
    let (screen, result) = answer(&dir, "size cluster.yaml web.yaml --replications 1");
    assert!(screen.starts_with("MET") && screen.contains("3 to 18 pods"), "{screen}");
    assert_eq!(result["best"]["nodes"], 9);
    let (screen, result) = answer(&dir, "size cluster.yaml web.yaml --replications 1 --set deployments.web.hpa_max=90");
    assert!(screen.starts_with("MET"), "{screen}");
    assert_eq!(result["best"]["nodes"], 15);
    assert!(answer(&dir, "size cluster.yaml web.yaml --replications 1 --nodes 3..6").0.starts_with("OPEN"));
    assert!(answer(&dir, "headroom cluster.yaml web.yaml --traffic-grows 2x").0.starts_with("OPEN"));
}

#[test]
#[ignore = "slow"]
fn small_autoscaled_group_does_not_stand_in_for_the_fixed_nodes_of_an_unknown_peak() {
    let dir = TestDir::new();
    dir.write(
        "design.toml",
        &format!(
            "cluster.node_groups = [{{ {NODES}, min = 15, desired = 15, max = 15 }},\n\
             {{ name = 'burst', private = true, instance_type = 'm6i.xlarge', min = 0, desired = 0, max = 1 }}]\n\
             network.nat = 'HighlyAvailable'\nautoscaler.kind = 'cluster-autoscaler'\n\
             deployments = [{{ name = 'web', cpu = '1', load = '1', {HPA} }}]"
        ),
    );
    let (screen, result) = answer(&dir, "size design.toml --replications 2");
    assert!(result["best"]["nodes"].as_u64() >= Some(14) && screen.contains("3 to 30 pods"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn measured_cpu_is_a_known_load() {
    let dir = manifests("", "replicas: 27,", "");
    dir.write(
        "top.txt",
        &String::from_iter((0..27).map(|pod| format!("default web-5d9c7b6f4d-x2k{pod:02} 80m 200Mi\n"))),
    );
    // A pod reaches its limit at 12.5x.
    let (screen, _) = answer(&dir, "headroom cluster.yaml web.yaml top.txt");
    assert!(
        screen.starts_with("MET No known limit breaks before the cluster has grown 10x as it is configured"),
        "{screen}"
    );
    let (screen, result) = answer(&dir, "size cluster.yaml web.yaml top.txt --replications 1");
    assert!(result["smaller_requests"]["set"].to_string().contains("web.cpu=200m"), "{screen}");
    assert!(!result["best"]["set"].to_string().contains("cpu"));
}

#[test]
#[ignore = "slow"]
fn hpa_gets_no_pods_without_a_source_or_while_it_is_paused() {
    let load =
        "--traffic web=45/s --set deployments.web.cpu_per_request=100ms --set deployments.web.service_time=100ms";
    let served =
        |dir: TestDir| metric(&dir, &format!("steady-state cluster.yaml web.yaml {load}"), "traffic.availability");
    let bare =
        "addonsConfig: {disableDefaultAddons: true}\naddons: [{name: vpc-cni}, {name: coredns}, {name: kube-proxy}";
    assert_eq!(served(manifests(&format!("{bare}, {{name: metrics-server}}]"), "", HPA_MANIFEST)), 1.0);
    // Three pods serve at most 30 of the 45 requests.
    assert!(served(manifests(&format!("{bare}]"), "", HPA_MANIFEST)) < 0.7);
    let release = "---\napiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata: {name: metrics}\n\
        spec: {chart: {spec: {chart: metrics-server}}}\n";
    assert_eq!(served(manifests(&format!("{bare}]"), "", &format!("{HPA_MANIFEST}{release}"))), 1.0);
    let without = manifests("", "", HPA_MANIFEST);
    without.write("facts.toml", "metrics_server = false");
    assert!(
        metric(&without, &format!("steady-state cluster.yaml web.yaml facts.toml {load}"), "traffic.availability")
            < 0.7
    );
    let scaled_object = |is_paused: bool| {
        format!(
            "---\napiVersion: keda.sh/v1alpha1\nkind: ScaledObject\n\
             metadata: {{name: web, annotations: {{autoscaling.keda.sh/paused-scale-out: '{is_paused}'}}}}\n\
             spec: {{scaleTargetRef: {{name: web}}, minReplicaCount: 3, triggers: [{{type: cpu, metricType: Utilization, metadata: {{value: '50'}}}}]}}\n"
        )
    };
    assert_eq!(served(manifests("", "", &scaled_object(false))), 1.0);
    assert!(served(manifests("", "", &scaled_object(true))) < 0.7);
}

#[test]
#[ignore = "slow"]
fn pods_that_can_run_on_demand_keep_that_capacity() {
    let dir = TestDir::new();
    dir.write(
        "design.toml",
        "cluster.node_groups = [{ name = 'general', instance_type = 'm6i.large', desired = 3, private = true },\n\
         { name = 'spot', instance_type = 'm6i.xlarge', spot = true, min = 0, desired = 4, max = 12 }]\n\
         network.nat = 'HighlyAvailable'\nload_balancers = [{ name = 'api', type = 'alb' }]\n\
         deployments = [{ name = 'api', replicas = 4, cpu = '500m' },\n\
         { name = 'worker', replicas = 12, cpu = '1', node_selector = { 'eks.amazonaws.com/capacityType' = 'SPOT' } }]",
    );
    let (screen, result) = answer(&dir, "size design.toml --replications 2");
    assert!(screen.starts_with("MET") && screen.contains("takes 3 On-Demand nodes"), "{screen}");
    assert!(!result["best"]["set"].to_string().contains("general"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn month_follows_the_curve_and_a_commitment_is_paid_at_night() {
    let kinds =
        ["autoscaler.kind = 'cluster-autoscaler'", "architecture = ['karpenter']", "architecture = ['fargate']"];
    for compute in kinds.into_iter().take(sweep_length(1, usize::MAX)) {
        let dir =
            design("min = 2, desired = 2, max = 20", HPA, "rate = '10/s', shape = 'daily', peak = '90/s'", compute);
        let month = |options: &str| metric(&dir, &format!("steady-state design.toml {options}"), "cost.month.total");
        assert_near(month(""), month("--set duration=24h"), 0.05);
    }
    let dir = design("min = 2, desired = 2, max = 20", HPA, DAILY, "autoscaler.kind = 'cluster-autoscaler'");
    let instances =
        |options: &str| metric(&dir, &format!("steady-state design.toml {options}"), "cost.month.instances.on_demand");
    let saving = 1.0 - instances("--savings-plan compute-1y=100%") / instances("");
    assert!((0.0..0.2).contains(&saving), "{saving}");
    let (screen, result) = answer(&dir, "size design.toml --nodes 8 --replications 1");
    assert!(screen.starts_with("MET"), "{screen}");
    assert_near(
        result["current_usd_a_month"].as_f64().expect("a price"),
        metric(&dir, "steady-state design.toml", "cost.month.total"),
        0.05,
    );
}

#[test]
#[ignore = "slow"]
fn only_compute_savings_plans_cover_fargate() {
    let dir = design("desired = 3", "replicas = 3", "rate = '5/s'", "architecture = ['fargate']");
    let fargate = |options: &str| metric(&dir, &format!("steady-state design.toml {options}"), "cost.month.fargate");
    let list_price = fargate("");
    for (options, paid) in [
        ("--savings-plan compute-3y=100%", 0.55),
        ("--savings-plan instance-3y=100%", 1.0),
        ("--price-discount 10%", 0.9),
    ] {
        assert_near(fargate(options) / list_price, paid, 1e-6);
    }
}

#[test]
#[ignore = "slow"]
fn year_has_the_overload_of_the_busiest_hours() {
    let lost = |replicas: &str| {
        let dir = design("desired = 6", replicas, "rate = '2/s', shape = 'daily', peak = '36/s'", "");
        answer(&dir, &format!("availability design.toml --replications 1 {}", year_of(&[]))).0
    };
    let [few, enough] = ["replicas = 3", "replicas = 9"].map(lost);
    assert!(few.contains("no incident") && few != enough, "{few}");
}

#[test]
fn job_has_a_completion_time_that_an_objective_can_name() {
    // Two nodes hold six pods, so 24 pods of a minute take four waves.
    let dir = TestDir::new();
    let job = "name = 'render', completions = 24, parallelism = 24, run_time = '1m', cpu = '1', created = '1m'";
    dir.write("batch.toml", &format!("duration = '8m'\ncluster.node_groups = [{{ {NODES}, desired = 2 }}]\nworkload.pods_per_node = 0\njobs = [{{ {job} }}]"));
    assert!((240.0..300.0).contains(&metric(&dir, "batch.toml", "jobs.completion_time")));
    let verdict = |options: &str| answer(&dir, &format!("run batch.toml {QUICK} {options}")).1["verdict"].clone();
    assert_eq!(verdict("--objective jobs.completion_time<=6m"), "met");
    assert_eq!(verdict("--objective jobs.completion_time<=3m"), "missed");
    // The run ends before the Job does.
    assert_ne!(verdict("--objective jobs.completion_time<=3m --set duration=3m"), "met");
}

#[test]
#[ignore = "slow"]
fn cost_of_a_request_that_init_wrote_is_marked_as_assumed() {
    let dir = TestDir::new();
    dir.run("init --rate 20/s");
    assert!(answer(&dir, "headroom design.toml").0.contains("20/s × 2 ms (assumed)"));
    assert!(
        answer(&dir, "headroom design.toml --set deployments.web.cpu_per_request=5ms").0.contains("20/s × 5 ms = ")
    );
}

#[test]
#[ignore = "slow"]
fn rare_heavy_requests_at_night_add_no_replica_that_hides_the_single_one() {
    let dir = TestDir::new();
    let design = |cpu_time: &str, night: &str, peak: &str| {
        format!(
            "cluster = {{ zones = 3, node_groups = [{{ name = 'general', private = true, instance_type = 'm6i.xlarge', desired = 6 }}] }}
network.nat = 'HighlyAvailable'
load_balancers = [{{ name = 'web', type = 'alb' }}]
traffic = [{{ name = 'web', rate = '{night}', shape = 'daily', peak = '{peak}' }}]
deployments = [{{ name = 'web', pre_stop = '20s', cpu = '1', service_time = '{cpu_time}', cpu_per_request = '{cpu_time}', spread_zones = true, replicas = 3, hpa_min = 1, hpa_max = 30, hpa_target = '50%' }}]"
        )
    };
    for (cpu_time, night, peak) in [("500ms", "0.2/s", "8/s"), ("1s", "0.1/s", "4/s")] {
        dir.write("design.toml", &design(cpu_time, night, peak));
        for start in ["quiet_hour=true", "load_at=0%"] {
            let run = format!("run zone-outage design.toml --replications 1 --sensitivity off --brief --set {start}");
            let (_, screen, _) = dir.run(&run);
            assert!(screen.starts_with("MISSED") && screen.contains(" down for "), "{cpu_time}, {start}: {screen}");
            let (_, screen, _) = dir.run(&format!("{run} --set deployments.web.hpa_min=3"));
            assert!(screen.starts_with("MET"), "{cpu_time}, {start}: {screen}");
        }
    }
}
