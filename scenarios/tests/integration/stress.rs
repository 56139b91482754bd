//! Stress tests. Every scenario must either be rejected with an error that names a field, or complete and pass the
//! conservation checks. Random scenarios cover the whole file format. Fixed scenarios cover large counts that
//! the random scenarios do not reach, such as 300 rollouts.

use crate::fault_and_change_generator::{append_if_valid, random_kind};
use crate::load;
use proptest::collection::vec;
use proptest::option::weighted;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::{RngSeed, TestRunner};
use scenarios::{InputErrors, Request};
use sim_eks::{Record, Run};
use sim_kernel::{RunKey, StreamId};
use sim_study::{Outcome, ReplicableModel};
use std::cell::Cell;
use std::path::PathBuf;
use std::sync::Arc;

/// Loads a scenario and runs its first replication.
fn run(name: &str, text: &str) -> Result<Record, InputErrors> {
    let path = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("many-{name}.toml"));
    std::fs::write(&path, text).expect("a scenario is written");
    let scenario = path.to_str().expect("a path in UTF-8");
    let plan = Arc::new(load(&Request { scenario, cluster: None, sets: &[], still: false })?);
    let mut run = Run::start(&plan, 1, 0);
    run.run_until(plan.end()).unwrap_or_else(|stuck| panic!("{stuck}\n{text}"));
    let record = run.finish();
    assert_eq!(record.contradiction(), None, "{text}");
    Ok(record)
}

/// Runs a valid scenario and returns the last value of a series.
fn last_series_value(name: &str, text: &str, series: &str) -> Option<f64> {
    let record = run(name, text).unwrap_or_else(|errors| panic!("{errors}"));
    record.series.iter().find(|found| found.name == series).expect("a series").values.last().copied().flatten()
}

/// Returns a three-node scenario of the given duration, followed by the TOML in `rest`.
fn three_node_scenario(duration: &str, rest: &str) -> String {
    let group = "[[cluster.node_groups]]\nname = \"g\"\ndesired = 3\nmax = 250\n";
    format!("duration = \"{duration}\"\n[cluster]\nname = \"c\"\n{group}\n{rest}\n")
}

/// Returns `count` `[[changes]]` tables that start 30 seconds apart. Each table has the TOML lines in `keys`.
fn repeated_changes(count: u32, keys: &str) -> String {
    let change = |number: u32| format!("\n[[changes]]\nat = \"{}s\"\n{keys}\n", 60 + 30 * number);
    (0..count).map(change).collect()
}

#[test]
fn three_hundred_updates_of_a_workload_are_rolled_out() {
    for kind in ["Deployment", "StatefulSet"] {
        let workload = format!("[[deployments]]\nname = \"web\"\nreplicas = 2\nkind = \"{kind}\"\n");
        let updates = repeated_changes(300, "kind = \"deployment.update\"\ndeployment = \"web\"");
        let serving = last_series_value(kind, &three_node_scenario("160m", &(workload + &updates)), "pods.serving");
        assert_eq!(serving, Some(2.0 + 2.0), "{kind}: its pods, and those of CoreDNS");
    }
}

#[test]
fn three_hundred_updates_of_a_daemon_set_are_rolled_out() {
    let updates = repeated_changes(300, "kind = \"daemonset.update\"\ndaemon_set = \"kube-proxy\"");
    let ready = last_series_value("daemons", &three_node_scenario("160m", &updates), "nodes.ready");
    assert_eq!(ready, Some(3.0));
}

#[test]
fn pod_starts_after_three_hundred_init_containers() {
    let inits = vec!["\"1s\""; 300].join(", ");
    let workload = format!("[[deployments]]\nname = \"web\"\nreplicas = 1\ninit_containers = [{inits}]\n");
    // Pods that exist at the start of a run skip their init containers. Add a second replica later, which has to run
    // all 300.
    let scaled = "[[changes]]\nat = \"1m\"\nkind = \"deployment.scale\"\ndeployment = \"web\"\nreplicas = 2\n";
    let serving = last_series_value("inits", &three_node_scenario("20m", &(workload + scaled)), "pods.serving");
    assert_eq!(serving, Some(2.0 + 2.0), "its pods, and those of CoreDNS");
}

/// The slow admission webhook delays pod creation. New nodes therefore join while the DaemonSet pods of earlier nodes
/// are still being created.
#[test]
fn all_new_nodes_get_daemon_set_pods_despite_a_slow_webhook() {
    let webhook = "[[webhooks]]\nname = \"guard\"\nreviews = \"pods\"\n";
    let scaled = "[[changes]]\nat = \"1m\"\nkind = \"node_group.scale\"\nnode_group = \"g\"\ndesired = 100\n";
    let slow = "[parameters]\nwebhook.latency = \"7s\"\nnode_group.boot_time = \"uniform(10s, 5m)\"\n";
    let ready =
        last_series_value("trickle", &three_node_scenario("20m", &format!("{webhook}{scaled}{slow}")), "nodes.ready");
    assert_eq!(ready, Some(100.0));
}

/// Each pod has a distinct pair of CPU and memory requests, and therefore gets its own image. The pods arrive over 50
/// minutes, and the backlog of image pulls lasts longer than that.
#[test]
#[ignore = "tens of thousands of pods"]
fn long_sweep_trace_with_twenty_thousand_distinct_pod_sizes_runs_all_pods() {
    let pod = |i: u32| format!("{:.2},{},{},5\n", f64::from(i) * 0.15, 1 + i % 1000, 1 + i / 1000);
    let pods: String = (0..20_000).map(pod).collect();
    let path = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("many-sizes.csv");
    std::fs::write(path, format!("arrival_s,cpu_milli,memory_mib,duration_s\n{pods}")).expect("a trace is written");
    let scenario =
        three_node_scenario("60m", "[workload]\npods = \"many-sizes.csv\"\n").replace("desired = 3", "desired = 20");
    assert_eq!(last_series_value("sizes", &scenario, "pods.pending"), Some(0.0));
}

/// The keys of a TOML table, each with its candidate values. A value can include further TOML lines, which set other
/// keys that the value requires.
type CandidateValuesByKey = &'static [(&'static str, &'static [&'static str])];

/// Generates a table with the given header and a random subset of its keys.
fn any_table(head: &'static str, keys: CandidateValuesByKey) -> impl Strategy<Value = String> {
    vec(weighted(0.25, any::<Index>()), keys.len()).prop_map(move |picks| {
        let line = |((key, values), pick): (&(&str, &[&str]), Option<Index>)| {
            pick.map_or(String::new(), |pick| format!("{key} = {}\n", pick.get(values)))
        };
        format!("\n{head}\n{}", keys.iter().zip(picks).map(line).collect::<String>())
    })
}

const BOOLEANS: &[&str] = &["true", "false"];

const CLUSTER_KEYS: CandidateValuesByKey = &[
    ("version", &["\"1.30\"", "\"1.33\"", "\"1.35\""]),
    ("region", &["\"us-east-1\"", "\"eu-central-1\""]),
    ("zones", &["[\"a\", \"b\"]", "[\"a\", \"b\", \"c\"]"]),
    ("zonal_shift", BOOLEANS),
];

const NODE_GROUP_KEYS: CandidateValuesByKey = &[
    ("max", &["12", "40"]),
    ("min", &["0", "1"]),
    ("instance_type", &["\"m5.large\"", "\"t3.medium\"", "\"m6g.large\"", "\"m6i.4xlarge\""]),
    ("managed", BOOLEANS),
    ("spot", BOOLEANS),
    ("private", BOOLEANS),
    ("auto_repair", BOOLEANS),
    ("labels", &["{ role = \"x\" }"]),
    ("taints", &["[\"only=yes:NoSchedule\"]"]),
];

const NETWORK_KEYS: CandidateValuesByKey = &[
    ("access", &["\"public\"", "\"public-and-private\"", "\"private\""]),
    ("nat", &["\"Single\"", "\"HighlyAvailable\"", "\"Disable\""]),
    ("vpc_endpoints", &["[]", "[\"s3\", \"ec2\", \"sts\", \"ecr.api\", \"ecr.dkr\"]"]),
    ("cidr", &["\"10.0.0.0/16\"", "\"10.0.0.0/22\"", "\"10.0.0.0/24\""]),
    ("family", &["\"IPv6\""]),
];

const DEPLOYMENT_KEYS: CandidateValuesByKey = &[
    ("replicas", &["0", "3", "12", "60"]),
    ("namespace", &["\"f\""]),
    ("cpu", &["\"10m\"", "\"1\"", "\"4\""]),
    ("memory", &["\"16Mi\"", "\"2Gi\""]),
    ("memory_used", &["\"64Mi\"", "\"3Gi\""]),
    ("memory_limit", &["\"4Gi\""]),
    ("kind", &["\"StatefulSet\"\nvolume = \"20Gi\"", "\"StatefulSet\"\npod_management = \"Parallel\""]),
    ("load", &["\"0\"", "\"4\"\nhpa_max = 20", "\"40\"\nhpa_max = 200\nhpa_target = \"1%\""]),
    ("spread_zones", BOOLEANS),
    ("host_skew", &["1", "2"]),
    ("zone_skew", &["1", "3"]),
    ("priority", &["\"1000\"", "\"-5\"", "\"system-cluster-critical\""]),
    ("gated_for", &["\"10s\"", "\"5m\""]),
    ("pdb_max_unavailable", &["\"0\"", "\"20%\""]),
    ("image_size", &["\"10Mi\"", "\"5Gi\""]),
    ("registry", &["\"public\""]),
    ("image_pull_policy", &["\"Always\""]),
    ("init_containers", &["[\"0s\"]", "[\"30s\", \"1s\"]"]),
    ("termination_grace", &["\"0s\"", "\"5m\""]),
    ("ends_after", &["\"0s\"", "\"100s\"\npre_stop = \"10s\""]),
    ("answers_after", &["\"0s\"", "\"10m\""]),
    ("pod_anti_affinity", &["[\"web host\"]", "[\"web zone\"]"]),
    ("tolerations", &["[\"*\"]"]),
    ("node_selector", &["{ role = \"x\" }"]),
];

const JOB_KEYS: CandidateValuesByKey = &[
    ("completions", &["1", "6", "100"]),
    ("parallelism", &["1", "4", "100"]),
    ("run_time", &["\"0s\"", "\"10s\"", "\"lognormal(median 20s, p95 2m)\""]),
    ("failures", &["\"5%\"", "\"100%\""]),
    ("backoff_limit", &["0", "100"]),
    ("ttl", &["\"0s\"", "\"1m\""]),
];

const CLIENT_KEYS: CandidateValuesByKey =
    &[("place", &["\"internet\"", "\"vpc\"", "\"private-subnet\""]), ("count", &["1", "20"])];

const OPERATOR_KEYS: CandidateValuesByKey = &[
    ("does", &["\"list\"", "\"watch\"", "\"get\"", "\"apply\""]),
    ("interval", &["\"1s\"", "\"10m\""]),
    ("back_off", BOOLEANS),
];

const WEBHOOK_KEYS: CandidateValuesByKey = &[
    ("reviews", &["\"pods\"", "\"all\""]),
    ("failure_policy", &["\"Fail\"", "\"Ignore\""]),
    ("deployment", &["\"web\""]),
    ("exempts_itself", BOOLEANS),
];

/// Appends up to five random faults and changes, skipping those that would make the scenario invalid.
fn with_random_faults_and_changes(mut text: String, seed: u64) -> String {
    let mut draw = RunKey::new(seed, 0).draw(StreamId::new("many/steps"), 0, 0);
    for _ in 0..draw.below(6) {
        let timing = format!("at = '{}s'", draw.below(600));
        append_if_valid(&mut text, &random_kind(&mut draw).random_toml(&timing, &mut draw));
    }
    text
}

/// Generates a random ten-minute scenario. The result can be anything from a bare cluster to a cluster that uses every
/// feature.
fn any_scenario() -> impl Strategy<Value = String> {
    let maybe = |probability, table| weighted(probability, table).prop_map(Option::unwrap_or_default);
    let group = select(vec![0, 1, 4, 12]).prop_flat_map(|desired| {
        any_table("[[cluster.node_groups]]\nname = \"general\"", NODE_GROUP_KEYS)
            .prop_map(move |group| format!("{group}desired = {desired}\n"))
    });
    let cluster = (any_table("[cluster]\nname = \"c\"", CLUSTER_KEYS), group);
    let fargate = "[[cluster.fargate_profiles]]\nname = \"f\"\nselectors = [{ namespace = \"f\" }]";
    let client = prop_oneof![
        any_table("[[clients]]\nclass = \"admin\"", CLIENT_KEYS),
        any_table("[[clients]]\nclass = \"ci\"", CLIENT_KEYS),
        any_table("[[clients]]\nclass = \"exec\"", CLIENT_KEYS),
        any_table("[[clients]]\nclass = \"agents\"", OPERATOR_KEYS),
        any_table("[[clients]]\nclass = \"operator\"", OPERATOR_KEYS),
    ];
    let autoscalers =
        ["cluster-autoscaler", "karpenter", "auto-mode"].map(|kind| format!("\n[autoscaler]\nkind = \"{kind}\"\n"));
    let rest = (
        maybe(0.2, Just(format!("\n{fargate}\n")).boxed()),
        maybe(0.3, any_table("[network]", NETWORK_KEYS).boxed()),
        maybe(0.9, any_table("[[deployments]]\nname = \"web\"", DEPLOYMENT_KEYS).boxed()),
        maybe(0.2, any_table("[[jobs]]\nname = \"j\"", JOB_KEYS).boxed()),
        maybe(0.3, client.boxed()),
        maybe(0.2, any_table("[[webhooks]]\nname = \"guard\"", WEBHOOK_KEYS).boxed()),
        maybe(0.3, select(autoscalers.to_vec()).boxed()),
        any::<u64>(),
    );
    (cluster, rest).prop_map(|((cluster, group), (fargate, network, web, job, client, webhook, scaler, seed))| {
        let tables =
            ["duration = \"10m\"\n", &cluster, &group, &fargate, &network, &web, &job, &client, &webhook, &scaler];
        with_random_faults_and_changes(tables.concat(), seed)
    })
}

#[test]
#[ignore = "slow"]
fn random_scenario_completes_or_reports_the_invalid_field() {
    let config = ProptestConfig {
        cases: 150,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    };
    let accepted = Cell::new(0);
    let tried = TestRunner::new(config).run(&any_scenario(), |text| {
        match run("random", &text) {
            Ok(_) => accepted.set(accepted.get() + 1),
            Err(errors) => prop_assert!(errors.0.iter().all(|error| !error.field.is_empty()), "{errors}"),
        }
        Ok(())
    });
    tried.unwrap_or_else(|failure| panic!("{failure}"));
    assert!(accepted.get() > 60, "{} of 150 were accepted", accepted.get());
}
