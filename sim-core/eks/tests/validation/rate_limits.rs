//! Validation group D3: token buckets and cooldowns, as documented for EC2, Fargate, the kubelet and the VPC CNI.

use crate::fargate::fargate_only_cluster;
use crate::harness::{TestScenario, at_minute, base_scenario, enlarge_subnets, metric_value};
use crate::sources;
use crate::table::{Evidence, Row, Tolerance, calibration_evidence, check_rows, rule_evidence};
use crate::vpc_cni_warm_pool::default_pool_settings;
use sim_eks::ids::PodId;
use sim_eks::plan::Change;
use sim_eks::preflight::{AddressPool, PoolSettings};
use sim_eks::state_machines::{Ec2Action, Ec2Api, Fargate, ImageStore, NextLaunch, PullSettings};
use sim_kernel::{SimDuration, SimTime};

const EC2_THROTTLING_EVIDENCE: Evidence = rule_evidence("D3", sources::EC2_THROTTLING);
const IP_COOLDOWN_EVIDENCE: Evidence = rule_evidence("D3", sources::VPC_CNI_README);
const IMAGE_PULL_LIMIT_EVIDENCE: Evidence = rule_evidence("D3", sources::KUBELET_CONFIG);
const FARGATE_THROTTLING_EVIDENCE: Evidence = rule_evidence("D3", sources::FARGATE_THROTTLING);
const FARGATE_BENCHMARK_EVIDENCE: Evidence = calibration_evidence("D3", sources::FARGATE_SCALING_BENCHMARK);

fn exact_match_row(evidence: Evidence, label: &str, reference: f64, actual: f64) -> Row {
    evidence.comparison_row(label, reference, actual, Tolerance::Exact)
}

#[test]
fn last_of_200_ec2_calls_is_accepted_after_five_seconds() {
    let mut api = Ec2Api::new(20.0, 100);
    let mut now = SimTime::ZERO;
    for _ in 0..200 {
        while !api.call(now, Ec2Action::AssignAddresses) {
            now += SimDuration::from_millis(1);
        }
    }
    let last = now.saturating_since(SimTime::ZERO).as_secs_f64();
    check_rows(&[exact_match_row(
        EC2_THROTTLING_EVIDENCE,
        "200 calls at once, bucket of 100, refill of 20/s: time until the last is accepted, s",
        5.0,
        last,
    )]);
}

#[test]
fn released_ip_address_is_not_reused_within_30_seconds() {
    let settings = PoolSettings { max_pods: 29, ..default_pool_settings(1, 30) };
    let (mut pool, given) = AddressPool::settled(29, &settings, |_| true);
    given.iter().for_each(|eni| pool.unassign(SimTime::ZERO, *eni, &settings));
    let mut now = SimTime::ZERO;
    while pool.assign(now, &settings).is_none() {
        now += SimDuration::from_millis(100);
    }
    let first = now.saturating_since(SimTime::ZERO).as_secs_f64();
    check_rows(&[exact_match_row(
        IP_COOLDOWN_EVIDENCE,
        "29 IP addresses released at once: time until the first is available, s",
        30.0,
        first,
    )]);
}

/// Returns a scenario that requests 3,000 instances at minute 1. The run ends `seconds_after` seconds later.
fn mass_launch_scenario(seconds_after: f64) -> TestScenario {
    let mut scenario = base_scenario(0).at(1, Change::scaled_to(0, 3000));
    scenario.plan.cluster.node_groups[0].max = 3000;
    enlarge_subnets(&mut scenario.plan.cluster.network);
    (scenario.plan.warm_up, scenario.plan.cluster.daemon_sets) = (SimDuration::ZERO, Vec::new());
    scenario.plan.duration = SimDuration::from_mins(1) + SimDuration::from_secs_f64(seconds_after);
    scenario
}

#[test]
fn launching_3000_instances_takes_1000_seconds() {
    let immediate = metric_value(&mass_launch_scenario(0.4).run_to_end(), "nodes.launched");
    let record = mass_launch_scenario(1001.0).run_to_end();
    let launches = record.timeline.iter().filter(|event| event.text.starts_with("instance launched"));
    let last = launches.map(|event| event.last).max().expect("instances are launched");
    check_rows(&[
        exact_match_row(EC2_THROTTLING_EVIDENCE, "3000 instances requested: launched immediately", 1000.0, immediate),
        exact_match_row(
            EC2_THROTTLING_EVIDENCE,
            "3000 instances requested: launched in total",
            3000.0,
            metric_value(&record, "nodes.launched"),
        ),
        exact_match_row(
            EC2_THROTTLING_EVIDENCE,
            "3000 instances requested: time to the last launch, s",
            1000.0,
            last.saturating_since(at_minute(1)).as_secs_f64(),
        ),
    ]);
}

/// Requests 3,500 Fargate pods at once, and returns the time until the last pod is launched, in seconds.
fn seconds_to_launch_3500_pods(burst: &str, cluster_rate: Option<&str>) -> f64 {
    let mut scenario = fargate_only_cluster("default").set("fargate.launch_burst", burst);
    if let Some(rate) = cluster_rate {
        scenario = scenario.set("fargate.cluster_rate", rate).set("fargate.cluster_burst", "1000");
    }
    let mut fargate = Fargate::from_spec(sim_eks::spec::Spec::of_plan(&scenario.plan));
    let (mut now, mut last) = (SimTime::ZERO, SimTime::ZERO);
    for pod in 0..3500 {
        fargate.queue_launch(now, PodId(pod));
    }
    loop {
        match fargate.next(now, |_| true) {
            NextLaunch::Launch(..) => last = now,
            NextLaunch::At(at) => now = at,
            NextLaunch::Nobody => return last.saturating_since(SimTime::ZERO).as_secs_f64(),
        }
    }
}

#[test]
fn fargate_launches_3500_pods_in_three_minutes() {
    check_rows(&[
        exact_match_row(
            FARGATE_THROTTLING_EVIDENCE,
            "3500 pods on Fargate, account with only EKS (burst of 20, then 20/s): time to the last launch, s",
            174.0,
            seconds_to_launch_3500_pods("20", Some("1000")),
        ),
        exact_match_row(
            FARGATE_THROTTLING_EVIDENCE,
            "3500 pods on Fargate, account that also uses ECS (burst of 100, then 20/s): time to the last launch, s",
            170.0,
            seconds_to_launch_3500_pods("100", Some("1000")),
        ),
        // In the cited benchmark, the first pod is Ready after 1 minute and the last after 8.5, so the launches span
        // 450 s.
        FARGATE_BENCHMARK_EVIDENCE.comparison_row(
            "3500 pods on Fargate in one cluster: time to the last launch, s (circular: `fargate.cluster_rate`)",
            450.0,
            seconds_to_launch_3500_pods("20", None),
            Tolerance::Relative(0.05),
        ),
    ]);
}

/// A kubelet starts 60 image pulls as fast as its rate limit allows.
#[test]
fn last_of_60_image_pulls_starts_after_ten_seconds() {
    let (bandwidth, image_rate, unpack_rate) = (1e9, 1e9, 1e9);
    let settings = PullSettings { parallel: None, bandwidth, image_rate, unpack_rate, qps: 5.0, burst: 10 };
    let mut store = ImageStore::new(settings);
    let mut now = SimTime::ZERO;
    for _ in 0..60 {
        while !store.try_take_pull_token(now) {
            now += SimDuration::from_millis(1);
        }
    }
    let last = now.saturating_since(SimTime::ZERO).as_secs_f64();
    check_rows(&[exact_match_row(
        IMAGE_PULL_LIMIT_EVIDENCE,
        "a kubelet pulls 60 images, burst of 10, then 5/s: time until the last pull starts, s",
        10.0,
        last,
    )]);
}
