//! `ekssim headroom` on clusters whose limits can be calculated by hand, and the API load of other studies.

mod api_load;
mod control_plane;
mod growth;
mod quotas;
mod recordings;
mod sizes;
mod traffic;

use crate::studies::parse_json;
use crate::support::TestDir;
use serde_json::Value;

/// Twenty pods of one core each. Seven fit on an m5.2xlarge.
const WEB: &str = "deployments = [{ name = 'web', namespace = 'shop', replicas = 20, cpu = '1', memory = '256Mi' }]\n";

/// Returns a directory with `cluster.toml`, whose node group can grow from 3 to `max_nodes`.
fn cluster_dir(max_nodes: u32, more: &str) -> TestDir {
    let dir = TestDir::new();
    let group = format!("{{ name = 'general', instance_type = 'm5.2xlarge', desired = 3, max = {max_nodes} }}");
    let cluster = format!("cluster = {{ version = '1.35', node_groups = [{group}] }}");
    dir.write("cluster.toml", &format!("{cluster}\nautoscaler.kind = 'cluster-autoscaler'\n{WEB}{more}"));
    dir
}

/// Runs a study and returns its exit code and its result.
fn study(dir: &TestDir, line: &str) -> (i32, Value) {
    let (code, _, errors) = dir.run(&format!("{line} --out out"));
    assert!(code == 0 || code == 99, "{line}: {errors}");
    (code, parse_json(&dir.read("out/result.json")))
}

/// Runs `headroom` on `cluster.toml`, with one run for each growth, and without the assumed API requests of add-ons.
fn headroom(dir: &TestDir, options: &str) -> Value {
    study(dir, &format!("headroom -f cluster.toml --set replications=1 --set add_on_load=false {options}")).1
}

/// Replaces text in `cluster.toml`.
fn edited(dir: TestDir, from: &str, to: &str) -> TestDir {
    assert!(dir.read("cluster.toml").contains(from), "no {from}");
    dir.write("cluster.toml", &dir.read("cluster.toml").replace(from, to));
    dir
}

/// Checks the verdict and the first limit, and that the fix reaches the growth that it promises.
fn assert_first_limit(dir: &TestDir, options: &str, verdict: &str, kind: &str, growth: std::ops::Range<f64>) -> Value {
    let result = headroom(dir, &format!("{options} --traffic-grows 5x"));
    let (first, fix) = (&result["headroom"]["limits"][0], &result["headroom"]["fix"]);
    assert_eq!((&result["verdict"], &first["kind"]), (&verdict.into(), &kind.into()), "{first}");
    assert!(growth.contains(&number(&first["breaks_at"])), "{first}");
    assert_eq!(fix["growth"], 5.0, "{fix}");
    let sets = fix["set"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let sets: String = sets.flat_map(|set| [" --set ", set]).collect();
    assert_eq!(headroom(dir, &format!("{options} --traffic-grows 5x{sets}"))["verdict"], "met", "{fix}");
    result
}

fn number(value: &Value) -> f64 {
    value.as_f64().unwrap_or_else(|| panic!("not a number: {value}"))
}

fn limit<'r>(result: &'r Value, kind: &str) -> &'r Value {
    let mut limits = result["headroom"]["limits"].as_array().into_iter().flatten();
    limits.find(|limit| limit["kind"] == kind).unwrap_or_else(|| panic!("no {kind} in {}", result["headroom"]))
}

#[test]
#[ignore = "slow"]
fn the_maximum_of_a_node_group_ends_the_growth_and_its_fix_moves_it() {
    let dir = cluster_dir(9, "");
    let (code, result) = study(&dir, "headroom -f cluster.toml");
    let nearest = &result["headroom"]["limits"][0];
    assert_eq!((code, &nearest["kind"], &nearest["simulated"]), (0, &"node-group".into(), &true.into()));
    // Nine nodes hold 63 pods.
    assert!((3.0..3.25).contains(&number(&nearest["breaks_at"])), "{nearest}");

    let (code, result) = study(&dir, "headroom --set replications=1 -f cluster.toml --traffic-grows 4x");
    assert_eq!((code, &result["verdict"]), (99, &"missed".into()));
    let fix = result["headroom"]["fix"]["set"][0].as_str().expect("a fix");
    assert_eq!(headroom(&dir, &format!("--traffic-grows 4x --set {fix}"))["verdict"], "met");
}

#[test]
#[ignore = "slow"]
fn a_run_passes_below_the_limit_and_shows_the_harm_above_it() {
    let dir = cluster_dir(9, "");
    let run = "run incidents/growth -f cluster.toml --replications 1 --sensitivity off --set growth=";
    assert_eq!(["2.5x", "3.9x"].map(|growth| study(&dir, &format!("{run}{growth}")).0), [0, 99]);
}

#[test]
#[ignore = "slow"]
fn a_quota_and_the_rate_of_pod_creations_break_where_arithmetic_says() {
    let more = "resource_quotas = [{ name = 'team', namespace = 'shop', pods = 40 }]\nworkload.churn = '16/s'";
    let result = headroom(&cluster_dir(9, more), "");
    assert!((2.0..2.05).contains(&number(&limit(&result, "quota")["breaks_at"])));
    // Half of the churn is creations, and the controller sends 20 requests a second.
    assert!((2.5..2.51).contains(&number(&limit(&result, "pod-creation")["breaks_at"])));
}

#[test]
#[ignore = "slow"]
fn a_limit_without_a_measurement_shows_no_use() {
    let (_, result) = study(&cluster_dir(9, ""), "headroom --set replications=1 -f cluster.toml");
    for kind in ["api-cpu", "etcd-size", "pod-creation", "coredns"] {
        assert_eq!((&limit(&result, kind)["measured"], &limit(&result, kind)["used"]), (&false.into(), &Value::Null));
    }
    assert!(result["headroom"]["cheapest_tier"].is_null());
}

#[test]
#[ignore = "slow"]
fn heavy_lists_name_their_client_and_the_tier_that_bears_them() {
    let requests = "[{ rate = '10/s', resource = 'secrets', sender = 'argocd', objects = 10000, object_bytes = 5000 }]";
    let clients = format!("clients = [{{ class = 'operator', name = 'sync', does = 'list', requests = {requests} }}]");
    let dir = cluster_dir(40, &clients);
    let (code, result) = study(&dir, "headroom --set replications=1 -f cluster.toml --traffic-grows 4x");
    let answer = &result["headroom"];
    assert_eq!((code, &answer["busiest_client"]["name"]), (99, &"argocd".into()));
    let tier = answer["cheapest_tier"].as_str().expect("a tier");
    assert_ne!(tier, "standard");
    assert_eq!(
        study(
            &dir,
            &format!(
                "headroom --set replications=1 -f cluster.toml --traffic-grows 4x --set control_plane.tier={tier}"
            )
        )
        .0,
        0
    );
}

#[test]
#[ignore = "slow"]
fn etcd_that_fills_within_a_month_is_missed() {
    let dir = cluster_dir(9, "measured_api = { etcd_bytes = 3_000_000_000, etcd_bytes_per_day = 500_000_000 }");
    let (code, result) = study(&dir, "headroom --set replications=1 -f cluster.toml");
    assert_eq!((code, number(&result["headroom"]["etcd_days"]).round()), (99, 10.0));
}

#[test]
#[ignore = "slow"]
fn shards_and_threads_give_the_same_result() {
    let (dir, line) = (cluster_dir(4, ""), "headroom --set replications=2 -f cluster.toml");
    (1..=2).for_each(|number| assert_eq!(dir.run(&format!("{line} --shard {number}/2 --out parts")).0, 0));
    assert_eq!(study(&dir, "merge parts"), study(&dir, &format!("{line} --threads 1")));
}

#[test]
fn options_that_do_not_apply_are_rejected() {
    let dir = cluster_dir(4, "");
    let cases = [
        ("", "add them with -f"),
        ("-f cluster.toml --fault zone.power_loss", "ekssim size"),
        ("-f cluster.toml --set growth=2", "--traffic-grows"),
        ("-f cluster.toml --precision 2%", "each load once"),
        ("-f cluster.toml --traffic-grows fast", "such as 4x"),
    ];
    for (options, message) in cases {
        let (code, _, errors) = dir.run(&format!("headroom {options}"));
        assert!(code == 2 && errors.contains(message), "{options}: {errors}");
    }
}

#[test]
#[ignore = "slow"]
fn a_measured_etcd_over_its_quota_is_missed_without_any_measured_request() {
    let (code, result) = study(
        &cluster_dir(9, "measured_api.etcd_bytes = 9_000_000_000"),
        "headroom --set replications=1 -f cluster.toml",
    );
    assert_eq!((code, &result["headroom"]["limits"][0]["kind"]), (99, &"etcd-size".into()));
}

#[test]
#[ignore = "slow"]
fn a_cluster_without_workloads_is_open() {
    let dir = TestDir::new();
    dir.write("cluster.toml", "cluster.node_groups = [{ name = 'general', desired = 3 }]");
    assert_eq!(study(&dir, "headroom --set replications=1 -f cluster.toml").1["verdict"], "open");
}

#[test]
#[ignore = "slow"]
fn slow_real_requests_use_their_seats_for_as_long_as_they_were_measured() {
    let seats_used = |latency: &str| {
        let requests =
            format!("[{{ rate = '100/s', resource = 'configmaps', object_bytes = 100, latency_mean = '{latency}' }}]");
        let clients =
            format!("clients = [{{ class = 'operator', name = 'sync', does = 'update', requests = {requests} }}]");
        let result = headroom(&cluster_dir(4, &clients), "");
        (number(&limit(&result, "api-seats")["used"]), limit(&result, "api-seats")["breaks_at"].as_f64())
    };
    assert_eq!(seats_used("10ms").1, None);
    // 50 requests a second on each server hold 100 of its 600 seats.
    let (used, breaks_at) = seats_used("2s");
    assert!(used > 100.0 / 600.0 && breaks_at.is_some_and(|at| (at * used - 1.0).abs() < 0.01), "{used} {breaks_at:?}");
}

#[test]
#[ignore = "slow"]
fn an_ec2_quota_ends_the_growth_of_its_own_instances() {
    let dir = cluster_dir(30, "");
    let quota = |name: &str, vcpus: f64| serde_json::json!({ "ServiceCode": "ec2", "QuotaName": name, "Value": vcpus });
    let quotas = [
        quota("Running On-Demand Standard (A, C, D, H, I, M, R, T, Z) instances", 48.0),
        quota("All Standard (A, C, D, H, I, M, R, T, Z) Spot Instance Requests", 5.0),
        quota("Running On-Demand G and VT instances", 0.0),
        quota("EC2-VPC Elastic IPs", 5.0),
    ];
    dir.write("quotas.json", &serde_json::json!({ "Quotas": quotas }).to_string());
    let (code, result) = study(&dir, "headroom --set replications=1 -f cluster.toml -f quotas.json --traffic-grows 3x");
    let nearest = &result["headroom"]["limits"][0];
    assert_eq!((code, &nearest["kind"]), (99, &"ec2-quota".into()));
    // Six nodes hold 42 pods.
    assert!((2.0..2.2).contains(&number(&nearest["breaks_at"])), "{nearest}");
    assert_eq!(dir.run("headroom --set replications=1 -f cluster.toml --set ec2_quotas.gpu=8").0, 2);
    dir.write("quotas.json", &dir.read("quotas.json").replace("48.0", "\"many\""));
    let (code, _, errors) = dir.run("check -f quotas.json");
    assert!(code == 2 && errors.contains("Value"), "{errors}");
}

#[test]
#[ignore = "slow"]
fn few_stated_replications_are_named_beside_the_verdict() {
    for (runs, is_named) in [(1, true), (24, false)] {
        let result = headroom(&cluster_dir(3, ""), &format!("--set replications={runs}"));
        assert_eq!(result["answer"].to_string().contains("few replications"), is_named, "{}", result["answer"]);
    }
}

#[test]
#[ignore = "slow"]
fn every_full_subnet_is_broken_today_although_a_run_blames_only_one() {
    let dir = TestDir::new();
    let subnets = ["a", "b", "c"].iter().enumerate().map(|(at, zone)| {
        format!(
            "{{ name = 'private-{zone}', zone = '{zone}', cidr = '192.168.{at}.0/27' }},\n\
             {{ name = 'public-{zone}', zone = '{zone}', cidr = '192.168.1{at}.0/24', public = true }},\n"
        )
    });
    let cluster = "deployments = [{ name = 'tiny', replicas = 75, cpu = '10m', memory = '32Mi' }]\n\
        cluster.node_groups = [{ name = 'general', instance_type = 'm5.large', desired = 3, private = true }]\n";
    dir.write("cluster.toml", &format!("{cluster}network.subnets = [{}]", String::from_iter(subnets)));
    let result = headroom(&dir, "");
    let limits = result["headroom"]["limits"].as_array().into_iter().flatten();
    let growths = Vec::from_iter(limits.filter(|it| it["kind"] == "subnet").map(|it| number(&it["breaks_at"])));
    assert_eq!(growths, [1.0; 3]);
}
