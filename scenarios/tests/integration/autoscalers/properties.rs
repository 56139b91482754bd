//! Property tests of Karpenter and the Cluster Autoscaler, with random workloads in a cluster without faults.

use super::case::Case;
use super::query::Query;
use crate::eks_features::{metric, run_replication};
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::{RngSeed, TestRunner};
use serde_json::{Value, json};
use sim_eks::record_replay;
use sim_eks::replay::Replay;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

const BASE_CLUSTERS: [&str; 2] = ["karpenter", "cluster-autoscaler"];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Constraint {
    None,
    RequiredZoneSpread,
    OnePerNode,
    OnePerZone,
    PinnedToZone,
}

#[derive(Clone, Debug)]
struct Workload {
    replicas: u32,
    milli_cpu: u32,
    constraint: Constraint,
}

impl Workload {
    fn to_deployment_table(&self, name: &str, replicas: u32) -> Value {
        let mut table = json!({ "name": name, "replicas": replicas, "cpu": format!("{}m", self.milli_cpu) });
        match self.constraint {
            Constraint::None => {}
            Constraint::RequiredZoneSpread => table["zone_skew"] = json!(1),
            Constraint::OnePerNode => table["pod_anti_affinity"] = json!([format!("{name} host")]),
            Constraint::OnePerZone => table["pod_anti_affinity"] = json!([format!("{name} zone")]),
            Constraint::PinnedToZone => table["node_selector"] = json!({ "topology.kubernetes.io/zone": "eu-west-1b" }),
        }
        table
    }
}

/// Generates a random workload. The largest CPU request, 2500 millicores, does not fit on any node.
fn any_workload() -> impl Strategy<Value = Workload> {
    use Constraint::*;
    let constraints = vec![None, RequiredZoneSpread, OnePerNode, OnePerZone, PinnedToZone];
    (1..14u32, select(vec![200, 450, 850, 1500, 2500]), select(constraints))
        .prop_map(|(replicas, milli_cpu, constraint)| Workload { replicas, milli_cpu, constraint })
}

/// Runs the workloads on a cluster that can grow to `3 * max_per_zone` m5.large nodes. If `scales_up_later` is true,
/// the pods are created 5 s into the run. Otherwise, they exist from the start.
fn run(base: &str, workloads: &[Workload], max_per_zone: u32, scales_up_later: bool) -> Replay {
    let named = || workloads.iter().enumerate().map(|(index, workload)| (format!("w{index}"), workload));
    let tables: Vec<Value> = named()
        .map(|(name, workload)| {
            workload.to_deployment_table(&name, if scales_up_later { 0 } else { workload.replicas })
        })
        .collect();
    let mut keys = json!({ "duration": "9m", "deployments": tables });
    if scales_up_later {
        keys["scale"]["5s"] = named().map(|(name, workload)| (name, json!(workload.replicas))).collect();
    }
    if base == "karpenter" {
        let types = ["node.kubernetes.io/instance-type in m5.large"];
        keys["node_pools"] = json!([{ "name": "default", "requirements": types, "cpu_limit": 6 * max_per_zone }]);
    } else {
        let group = |zone| json!({ "name": zone, "zones": [zone], "min": 0, "desired": 0, "max": max_per_zone });
        keys["cluster"]["node_groups"] = json!(["a", "b", "c"].map(group));
    }
    let model = Case::from_base_cluster(base, keys).load().unwrap_or_else(|errors| panic!("{errors}"));
    record_replay(&Arc::new(model), 1, 0, usize::MAX, &AtomicBool::new(false)).expect("the run completes").1
}

fn query_counts(replay: &Replay, query: &str) -> Vec<u64> {
    Query::parse(query).expect("a query").counts(replay).expect("counts").into_values().collect()
}

fn runner() -> TestRunner {
    TestRunner::new(ProptestConfig {
        cases: 40,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })
}

fn check_with_both_autoscalers<S: Strategy>(
    strategy: S,
    property: impl Fn(&str, &S::Value) -> Result<(), TestCaseError>,
) {
    let for_both = |value| BASE_CLUSTERS.into_iter().try_for_each(|base| property(base, &value));
    runner().run(&strategy, for_both).unwrap_or_else(|failure| panic!("{failure}"));
}

/// This test scales only one workload. If several workloads scale at once, even the real autoscalers can leave a new
/// node empty, because kube-scheduler may place the pods differently than the autoscaler planned.
#[test]
#[ignore = "slow"]
fn every_launched_node_gets_a_pod() {
    check_with_both_autoscalers(any_workload(), |base, workload| {
        let replay = run(base, std::slice::from_ref(workload), 20, true);
        let launched: u64 = query_counts(&replay, "launched").iter().sum();
        prop_assert_eq!(query_counts(&replay, "pods by node").len() as u64, launched, "{}", base);
        prop_assert_eq!(launched > 0, workload.milli_cpu < 2500, "{}", base);
        Ok(())
    });
}

#[test]
#[ignore = "slow"]
fn pending_pod_count_is_the_same_for_initial_pods_and_pods_created_later() {
    // When the cluster reaches its maximum size, the number of Pending pods depends on which pods are scheduled first.
    // The cases with a small maximum size therefore have only one workload.
    let at_limit = (prop::collection::vec(any_workload(), 1), 1..3u32);
    let unlimited = (prop::collection::vec(any_workload(), 2..4), Just(40));
    check_with_both_autoscalers(prop_oneof![at_limit, unlimited], |base, (workloads, max_per_zone)| {
        let [initial, later] =
            [false, true].map(|scales_up_later| run(base, workloads, *max_per_zone, scales_up_later));
        prop_assert_eq!(query_counts(&initial, "pending at 0s"), query_counts(&later, "pending"), "{}", base);
        prop_assert!(query_counts(&initial, "launched").is_empty(), "{} has already done its work", base);
        Ok(())
    });
}

/// Each pod needs a node of its own, and the cluster can grow to three nodes.
#[test]
fn ordered_stateful_set_starts_with_at_most_one_pending_pod() {
    for (replicas, expected_pending) in [(3, 0), (6, 1)] {
        let group = json!({ "name": "main", "min": 0, "desired": 0, "max": 3 });
        let db = json!({ "name": "db", "kind": "StatefulSet", "replicas": replicas, "cpu": "1500m" });
        let keys = json!({ "duration": "3m", "cluster": { "node_groups": [group] }, "deployments": [db] });
        let model =
            Case::from_base_cluster("cluster-autoscaler", keys).load().unwrap_or_else(|errors| panic!("{errors}"));
        let replay =
            record_replay(&Arc::new(model), 1, 0, usize::MAX, &AtomicBool::new(false)).expect("the run completes").1;
        let total = |query: &str| query_counts(&replay, query).iter().sum::<u64>();
        assert_eq!(
            [total("pods of db at 0s"), total("pending at 0s"), total("pending")],
            [3, expected_pending, expected_pending]
        );
    }
}

/// A limit on the number of running pods, other than the CPU of the nodes.
#[derive(Clone, Copy, Debug)]
enum PodCountLimit {
    /// The node accepts 110 pods, but has IP addresses for only 27.
    NodeAddresses,
    /// The subnet has this many free IP addresses.
    SubnetAddresses(u32),
    /// Each pod has its own volume, and the number of volumes that a node can attach is limited.
    VolumeAttachments,
    /// All pods share a ReadWriteOnce volume, so they must run on one node.
    SharedVolume,
    /// A ResourceQuota limits the number of pods to the given value.
    Quota(u32),
}

impl PodCountLimit {
    /// Returns the keys of a scenario with `nodes` nodes and `replicas` small pods, in which this limit applies.
    fn scenario(self, nodes: u32, replicas: u32) -> Value {
        let mut group = json!({ "name": "main", "zones": ["a"], "private": true, "desired": nodes, "max": nodes });
        let mut web = json!({ "name": "web", "replicas": replicas, "cpu": "10m", "memory": "16Mi" });
        let mut keys = json!({ "duration": "9m" });
        match self {
            PodCountLimit::NodeAddresses => group["allocatable"] = json!({ "m5.large": "pods=110" }),
            PodCountLimit::SubnetAddresses(free) => {
                keys["network"]["free_addresses"]["private-eu-west-1a"] = json!(free)
            }
            PodCountLimit::VolumeAttachments => {
                group["instance_type"] = json!("m5.4xlarge");
                web["kind"] = json!("StatefulSet");
                web["pod_management"] = json!("Parallel");
                web["volume"] = json!("1Gi");
            }
            PodCountLimit::SharedVolume => {
                keys["volume_claims"] = json!([{ "name": "data" }]);
                web["volume_claims"] = json!(["data"]);
            }
            PodCountLimit::Quota(pods) => keys["resource_quotas"] = json!([{ "name": "pods", "pods": pods }]),
        }
        keys["cluster"]["node_groups"] = json!([group]);
        keys["deployments"] = json!([web]);
        keys
    }
}

#[test]
#[ignore = "slow"]
fn address_volume_and_quota_limits_apply_equally_to_initial_and_later_pods() {
    // With several nodes, two limits give random results: the nodes race for the last addresses of a subnet, and a
    // shared volume attaches to whichever node gets the first pod. The cases with these two limits therefore have only
    // one node.
    let limits = prop_oneof![
        (Just(PodCountLimit::NodeAddresses), 1..3u32),
        ((12..40u32).prop_map(PodCountLimit::SubnetAddresses), Just(1)),
        (Just(PodCountLimit::VolumeAttachments), 1..3u32),
        (Just(PodCountLimit::SharedVolume), Just(1)),
        ((1..60u32).prop_map(PodCountLimit::Quota), 1..3u32),
    ];
    let outcome = |keys: Value| {
        let model =
            Case::from_base_cluster("cluster-autoscaler", keys).load().unwrap_or_else(|errors| panic!("{errors}"));
        let record = run_replication(&model, 0);
        let serving = record.series.iter().find(|series| series.name == "pods.serving").expect("a series");
        (metric(&record, "pods.pending.end"), serving.values.last().copied())
    };
    let property = |((limit, nodes), replicas): ((PodCountLimit, u32), u32)| {
        let mut later = limit.scenario(nodes, 0);
        later["scale"]["5s"]["web"] = json!(replicas);
        prop_assert_eq!(outcome(limit.scenario(nodes, replicas)), outcome(later));
        Ok(())
    };
    runner().run(&(limits, 20..70u32), property).unwrap_or_else(|failure| panic!("{failure}"));
}
