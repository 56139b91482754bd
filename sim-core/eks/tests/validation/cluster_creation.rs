//! Validation groups C6 (a), D1 and part of D2: the duration of `eksctl create cluster`, compared with a log from
//! July 2022.
//!
//! The log comes from eksctl 0.105 in Seoul, with an existing VPC that has two private subnets. The cluster has either
//! a managed node group of two m5.large instances or a Fargate profile. In 2022, EKS installed CoreDNS as soon as the
//! API was up, so the tests enable `creation.provider_addons`.
//!
//! The model's values are medians of 100 runs. The random variation of the creation time within a Region is an
//! assumption.

use crate::harness::{TestScenario, base_scenario, deployment};
use crate::sources;
use crate::table::{Evidence, Tolerance, calibration_evidence, check_rows, prediction_evidence, rule_evidence};
use sim_eks::plan::creation::{REGIONS, mean_creation_s};
use sim_eks::plan::{Creation, CreationOptions, DaemonSet, FargateProfile, FargateSelector, ZoneId};
use sim_eks::record::{CreationRecord, TaskRecord};
use sim_kernel::SimDuration;
use std::collections::BTreeMap;

const REGION_SURVEY_EVIDENCE: Evidence = calibration_evidence("C6 (a)", sources::CLUSTER_CREATION_SURVEY);
const NODE_GROUP_TIMING_EVIDENCE: Evidence = calibration_evidence("D1", sources::EKSCTL_LOG);
const NODE_GROUP_POD_COUNT_EVIDENCE: Evidence = rule_evidence("D1", sources::EKSCTL_LOG);
const FARGATE_TIMING_EVIDENCE: Evidence = calibration_evidence("D2", sources::EKSCTL_LOG);
const FARGATE_POD_COUNT_EVIDENCE: Evidence = rule_evidence("D2", sources::EKSCTL_LOG);
const FARGATE_POD_START_EVIDENCE: Evidence = prediction_evidence("D2", sources::EKSCTL_LOG);

const SEEDS: std::ops::Range<u64> = 1..101;

fn seoul_creation_scenario(options: CreationOptions, nodes: u32) -> TestScenario {
    let mut scenario = base_scenario(nodes).with_duration_minutes(60).set("creation.provider_addons", "true");
    scenario.plan.warm_up = SimDuration::from_secs(0);
    let cni =
        DaemonSet { name: "aws-node".to_owned(), brings_network: true, ..scenario.plan.cluster.daemon_sets[0].clone() };
    scenario.plan.cluster.daemon_sets.push(cni);
    scenario.plan.cluster.region = "ap-northeast-2".to_owned();
    let mut coredns = deployment("coredns", 2);
    coredns.namespace = "kube-system".to_owned();
    scenario.plan.deployments = vec![coredns];
    scenario.plan.deployments[0].control.max_unavailable = Some(1);
    if nodes == 0 {
        let cluster = &mut scenario.plan.cluster;
        cluster.node_groups.clear();
        let zones: Vec<ZoneId> = (0..2).map(ZoneId).collect();
        let private = |zone: &ZoneId| cluster.network.subnet_in(*zone, false).expect("a private subnet");
        let subnets = zones.iter().map(private).collect();
        let selector = |namespace: &str| FargateSelector { namespace: namespace.to_owned(), labels: BTreeMap::new() };
        let selectors = vec![selector("default"), selector("kube-system")];
        cluster.fargate_profiles.push(FargateProfile { name: "fp-default".to_owned(), selectors, zones, subnets });
    }
    scenario.plan.creation =
        Some(Creation::of(&scenario.plan.cluster, &CreationOptions { no_default_addons: true, ..options }));
    scenario
}

fn simulate_cluster_creations(scenario: &TestScenario) -> Vec<CreationRecord> {
    let records = scenario.run_with_seeds(SEEDS);
    records.into_iter().map(|record| record.creation.expect("the cluster is created in the run")).collect()
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

fn find_eksctl_task<'a>(creation: &'a CreationRecord, label: &str) -> &'a TaskRecord {
    creation.tasks.iter().find(|task| task.what.contains(label)).unwrap_or_else(|| panic!("no task {label}"))
}

fn task_end_seconds(creation: &CreationRecord, label: &str) -> f64 {
    find_eksctl_task(creation, label).ended.expect("the task has ended").as_secs_f64()
}

fn task_duration_seconds(creation: &CreationRecord, label: &str) -> f64 {
    task_end_seconds(creation, label)
        - find_eksctl_task(creation, label).begun.expect("the task has started").as_secs_f64()
}

fn total_creation_seconds(creation: &CreationRecord) -> f64 {
    creation.ended.expect("eksctl has ended").as_secs_f64()
}

#[test]
#[ignore = "slow"]
fn creation_with_managed_group_matches_eksctl_log() {
    let runs = simulate_cluster_creations(&seoul_creation_scenario(
        CreationOptions { vpc_is_given: true, ..CreationOptions::default() },
        2,
    ));
    let median_of = |statistic: &dyn Fn(&CreationRecord) -> f64| median(runs.iter().map(statistic).collect());
    let cluster = median_of(&|creation| task_end_seconds(creation, "control plane"));
    let group = median_of(&|creation| task_duration_seconds(creation, "nodegroup"));
    let coredns_pending_seconds = |creation: &CreationRecord| {
        let nodes = &creation.listing.as_ref().expect("eksctl has ended").nodes;
        let oldest = nodes.iter().map(|node| node.age_s).fold(0.0, f64::max);
        let pods = &creation.listing.as_ref().expect("eksctl has ended").pods;
        pods.iter().find(|pod| pod.name.starts_with("coredns")).expect("CoreDNS").age_s - oldest
    };
    let running = |creation: &CreationRecord| {
        let pods = &creation.listing.as_ref().expect("eksctl has ended").pods;
        pods.iter().filter(|pod| pod.name.starts_with("coredns") && pod.status == "Running").count() as f64
    };
    let node_wait_seconds = |creation: &CreationRecord| task_duration_seconds(creation, "wait for the nodes");
    check_rows(&[
        NODE_GROUP_TIMING_EVIDENCE.comparison_row(
            "cluster phase, s (circular: `creation.control_plane`)",
            783.0,
            cluster,
            Tolerance::Absolute(60.0),
        ),
        NODE_GROUP_TIMING_EVIDENCE.comparison_row(
            "node group phase, s (circular: `creation.managed_group`)",
            220.0,
            group,
            Tolerance::Relative(0.1),
        ),
        NODE_GROUP_TIMING_EVIDENCE.comparison_row(
            "nodes Ready after the node group phase, s",
            "at most 1",
            median_of(&node_wait_seconds),
            Tolerance::Between(0.0, 1.0),
        ),
        NODE_GROUP_TIMING_EVIDENCE.comparison_row(
            "total, s",
            1014.0,
            median_of(&total_creation_seconds),
            Tolerance::Absolute(90.0),
        ),
        NODE_GROUP_TIMING_EVIDENCE.comparison_row(
            "CoreDNS Pending before the first node joins, s (circular: `creation.api_share`)",
            525.0,
            median_of(&coredns_pending_seconds),
            Tolerance::Absolute(30.0),
        ),
        NODE_GROUP_POD_COUNT_EVIDENCE.comparison_row(
            "running CoreDNS pods at the end",
            2.0,
            median_of(&running),
            Tolerance::Exact,
        ),
    ]);
}

#[test]
#[ignore = "slow"]
fn creation_with_fargate_profile_matches_eksctl_log() {
    let runs = simulate_cluster_creations(&seoul_creation_scenario(
        CreationOptions { vpc_is_given: true, ..CreationOptions::default() },
        0,
    ));
    let median_of = |statistic: &dyn Fn(&CreationRecord) -> f64| median(runs.iter().map(statistic).collect());
    let profile = median_of(&|creation| task_duration_seconds(creation, "Fargate profile"));
    let coredns_move_seconds = |creation: &CreationRecord| task_duration_seconds(creation, "move CoreDNS to Fargate");
    let pods = |creation: &CreationRecord| {
        let listing = creation.listing.as_ref().expect("eksctl has ended");
        let mut nodes: Vec<&str> = listing.pods.iter().map(|pod| pod.node.as_str()).collect();
        nodes.sort_unstable();
        nodes.dedup();
        nodes.iter().filter(|node| node.starts_with("fargate-ip-")).count() as f64
    };
    let daemons = |creation: &CreationRecord| {
        let listing = creation.listing.as_ref().expect("eksctl has ended");
        f64::from(listing.daemon_sets.iter().map(|set| set.desired).sum::<u32>())
    };
    check_rows(&[
        FARGATE_TIMING_EVIDENCE.comparison_row(
            "Fargate profile, s (circular: `creation.fargate_profile`)",
            259.0,
            profile,
            Tolerance::Relative(0.1),
        ),
        FARGATE_POD_COUNT_EVIDENCE.comparison_row(
            "Fargate nodes with a pod each",
            2.0,
            median_of(&pods),
            Tolerance::Exact,
        ),
        FARGATE_POD_COUNT_EVIDENCE.comparison_row("desired DaemonSet pods", 0.0, median_of(&daemons), Tolerance::Exact),
        FARGATE_TIMING_EVIDENCE.comparison_row(
            "total, s",
            1136.0,
            median_of(&total_creation_seconds),
            Tolerance::Absolute(90.0),
        ),
        FARGATE_POD_START_EVIDENCE.comparison_row(
            "time from the Fargate profile to CoreDNS scheduled, with eksctl's 30 s wait, s",
            93.0,
            median_of(&coredns_move_seconds),
            Tolerance::Relative(0.1),
        ),
    ]);
}

/// The control plane creation time of each Region is an input of the model. So the test checks only that eksctl sees
/// the completion at its next poll, and that the creation phases follow each other without gaps.
#[test]
fn creation_time_follows_region_and_polling_interval() {
    let options = CreationOptions { no_default_addons: true, ..CreationOptions::default() };
    let create_in = |region: &str| {
        let mut scenario = seoul_creation_scenario(options.clone(), 0).without_jitter();
        scenario.plan.cluster.fargate_profiles.clear();
        scenario.plan.creation = Some(Creation::of(&scenario.plan.cluster, &options));
        scenario.plan.parameters.creation.provider_addons = false;
        scenario.plan.cluster.region = region.to_owned();
        scenario.run_to_end().creation.expect("the cluster is created in the run")
    };
    let all: Vec<CreationRecord> = REGIONS.iter().map(|(region, _)| create_in(region)).collect();
    let mean = all.iter().map(|creation| task_end_seconds(creation, "control plane")).sum::<f64>() / all.len() as f64;
    let seconds_past_minute = |creation: &CreationRecord| {
        // eksctl polls the CloudFormation stack at 30 s, at 60 s and then every minute. So the task ends just after a
        // full minute, when the poll returns.
        let minutes = task_end_seconds(creation, "stack") / 60.0;
        (minutes - minutes.floor()) * 60.0
    };
    let gaps = |creation: &CreationRecord| {
        let tasks = creation.tasks.windows(2);
        tasks
            .map(|pair| pair[1].begun.expect("begun").saturating_since(pair[0].ended.expect("ended")).as_secs_f64())
            .sum::<f64>()
    };
    let label = "control plane creation, mean of 17 regions, s (the ratios between regions are inputs)";
    check_rows(&[REGION_SURVEY_EVIDENCE.comparison_row(label, mean_creation_s(), mean, Tolerance::Relative(0.1))]);
    assert!(all.iter().map(seconds_past_minute).all(|seconds| seconds <= 5.0), "eksctl polls once a minute");
    assert_eq!(all.iter().map(gaps).sum::<f64>(), 0.0, "each phase begins when the previous one ends");
}
