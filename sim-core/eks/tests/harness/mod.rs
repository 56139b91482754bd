//! The harness of the scenario tests: builds a small plan in code and runs it.
#![allow(dead_code)] // each test file uses its part

use sim_eks::objects::Objects;
use sim_eks::plan::{
    AmiFamily, AutoscalerKind, Change, Client, ClientLocation, Cluster, DaemonSet, Expander, ExternalClient,
    KubernetesVersion, Modes, Network, NodeAutoscaler, NodeGroup, Offering, PlannedWorkload, SYSTEM_CLUSTER_CRITICAL,
    Step, Toleration, VpcLayout, WorkloadSettings, Zone, ZoneId,
};
use sim_eks::quantity::{Price, Resources};
use sim_eks::record::{TimelineEvent, VerbRecord};
use sim_eks::{Parameters, Plan, Record, Run};
use sim_kernel::{SimDuration, SimTime};
use sim_study::ReplicableModel;
use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::sync::{Arc, LazyLock};

/// A builder for a test plan.
#[derive(Clone)]
pub struct TestScenario {
    pub plan: Plan,
    pub objects: Objects,
    seed: u64,
    replication: u32,
}

/// Returns a one-hour scenario with `nodes` two-core nodes across zones a, b and c. The cluster runs one Deployment
/// with ten small pods per node. There are no external API clients.
pub fn base_scenario(nodes: u32) -> TestScenario {
    let zone = |letter| Zone { name: format!("eu-west-1{letter}"), in_cluster: true };
    let group = NodeGroup {
        name: "general".to_owned(),
        managed: true,
        offerings: vec![Offering {
            instance_type: "m5.large".to_owned(),
            spot: false,
            allocatable: Resources { milli_cpu: 1930, memory_mib: 7000 },
            max_pods: 29,
            gpus: 0,
            max_enis: 3,
            ipv4_per_eni: 10,
            arm: false,
            usd_per_hour: Price::default(),
            spot_share: None,
        }],
        min: 0,
        desired: nodes,
        max: nodes.max(1) * 2,
        zones: vec![ZoneId(0), ZoneId(1), ZoneId(2)],
        subnets: vec![0, 1, 2],
        security_groups: vec![Network::CLUSTER_GROUP],
        labels: BTreeMap::new(),
        taints: Vec::new(),
        auto_repair: false,
        stays_uneven: false,
        ami: AmiFamily::default(),
        volume_gib: None,
        max_pods_given: false,
        mix: None,
        max_unavailable: 1,
        pool: None,
    };
    let zones = ["a", "b", "c"].map(zone).to_vec();
    let cluster = Cluster {
        network: Network::new(&zones, &VpcLayout::default()),
        name: "story".to_owned(),
        region: "eu-west-1".to_owned(),
        version: KubernetesVersion { major: 1, minor: 34 },
        zones,
        node_groups: vec![group],
        fargate_profiles: Vec::new(),
        zonal_shift: false,
        daemon_sets: vec![DaemonSet {
            name: "kube-proxy".to_owned(),
            requests: Resources { milli_cpu: 100, memory_mib: 0 },
            tolerations: vec![Toleration { key: None, value: None, effect: None }],
            host_network: true,
            ..DaemonSet::default()
        }],
    };
    let plan = Plan {
        traffic: Default::default(),
        scenario: "story".to_owned(),
        title: "A story".to_owned(),
        question: "What happens?".to_owned(),
        duration: SimDuration::from_mins(60),
        warm_up: SimDuration::from_mins(5),
        replications: 1,
        cluster,
        deployments: vec![deployment("web", nodes * 10)],
        creation: None,
        pod_trace: None,
        churn: 0.0,
        clients: Vec::new(),
        workloads: Vec::new(),
        webhooks: Vec::new(),
        autoscaler: None,
        capacity_buffers: Vec::new(),
        stop_conditions: Vec::new(),
        steps: Vec::new(),
        objectives: Vec::new(),
        parameters: Parameters::default(),
        settings: Vec::new(),
        notes: Vec::new(),
        base: String::new(),
        variants: Vec::new(),
        modes: Modes::default(),
    };
    TestScenario { plan, objects: Objects::default(), seed: 1, replication: 0 }
}

/// Returns a scenario with `nodes` nodes per zone and two pods per node. At minute 10, the given fraction of the nodes
/// in the first zone fails permanently. Instances are not replaced, and the control plane is unaffected.
pub fn node_loss_in_zone_a(nodes: u32, fraction: f64) -> TestScenario {
    let mut scenario =
        base_scenario(3 * nodes).pin_control_plane("b,c", "b", "b").set("node_group.replace_instances", "false");
    scenario.plan.deployments[0].replicas = 6 * nodes;
    scenario.at(10, Change::NodeLoss { zone: ZoneId(0), share: fraction, lasts: None })
}

/// Enlarges every subnet to a /8, which prevents IP address exhaustion.
pub fn enlarge_subnets(network: &mut Network) {
    for (index, subnet) in (0u8..).zip(&mut network.subnets) {
        subnet.cidr = format!("{}.0.0.0/8", 64 + index).parse().expect("a range");
    }
}

/// Returns a Deployment whose pods request 100 millicores and 128 MiB.
pub fn deployment(name: &str, replicas: u32) -> PlannedWorkload {
    PlannedWorkload {
        namespace: "default".to_owned(),
        name: name.to_owned(),
        replicas,
        requests: Resources { milli_cpu: 100, memory_mib: 128 },
        node_selector: BTreeMap::new(),
        tolerations: Vec::new(),
        spread_zones: false,
        control: WorkloadSettings::default(),
    }
}

/// Returns the time `minutes` after the start of the run.
pub fn at_minute(minutes: u64) -> SimTime {
    SimTime::ZERO + SimDuration::from_mins(minutes)
}

impl TestScenario {
    /// Adds a single-replica Cluster Autoscaler.
    pub fn with_cluster_autoscaler(mut self) -> Self {
        let settings = WorkloadSettings { priority: SYSTEM_CLUSTER_CRITICAL, ..WorkloadSettings::default() };
        let namespace = "kube-system".to_owned();
        self.plan.deployments.push(PlannedWorkload {
            control: settings,
            namespace,
            ..deployment("cluster-autoscaler", 1)
        });
        let kind = AutoscalerKind::ClusterAutoscaler { expander: Expander::LeastWaste, priorities: vec![0] };
        self.plan.autoscaler = Some(NodeAutoscaler { deployment: Some(self.plan.deployments.len() - 1), kind });
        self
    }

    /// Sets a parameter.
    pub fn set(mut self, path: &str, value: &str) -> Self {
        self.plan.parameters.set(path, value).unwrap_or_else(|error| panic!("{path}: {error}"));
        self
    }

    /// Pins the API servers, the etcd leader and the kube-controller-manager leader to zones. Each argument lists zone
    /// letters, such as `"a,b"`.
    pub fn pin_control_plane(self, api_servers: &str, etcd_leader: &str, controllers: &str) -> Self {
        self.set("placement.api_server_zones", api_servers)
            .set("placement.etcd_leader_zone", etcd_leader)
            .set("placement.controllers_zone", controllers)
    }

    /// Schedules a fault or change at `minute`.
    pub fn at(mut self, minute: u64, change: Change) -> Self {
        self.plan.steps.push(Step { at: at_minute(minute), change });
        self
    }

    /// Schedules a 30-minute power loss in eu-west-1a at minute 10.
    pub fn with_zone_a_outage(self) -> Self {
        self.at(10, Change::ZonePowerLoss { zone: ZoneId(0), lasts: Some(SimDuration::from_mins(30)) })
    }

    /// Sets the run's duration in minutes.
    pub fn with_duration_minutes(mut self, minutes: u64) -> Self {
        self.plan.duration = SimDuration::from_mins(minutes);
        self
    }

    /// Adds two API clients that connect from the internet: an administrator and a CI system.
    pub fn with_external_clients(mut self) -> Self {
        for (name, class) in [("admin", ExternalClient::Admin), ("ci", ExternalClient::Ci)] {
            self.plan.clients.push(Client {
                name: name.to_owned(),
                class,
                place: ClientLocation::default(),
                count: 1,
                oidc: false,
            });
        }
        self
    }

    /// Replaces every distribution with its median and disables jitter.
    pub fn without_jitter(mut self) -> Self {
        self.plan.parameters = self.plan.parameters.still();
        self
    }

    /// Changes the engine's debugging switches, such as shuffling simultaneous events.
    pub fn with_engine_modes(mut self, change: impl FnOnce(&mut Modes)) -> Self {
        change(&mut self.plan.modes);
        self
    }

    /// Sets the seed.
    pub fn seed(mut self, seed: u64) -> Self {
        self.seed = seed;
        self
    }

    /// Starts the run without advancing it.
    pub fn start(&self) -> Run {
        Run::of_model(
            &Arc::new(sim_eks::Model::new(self.plan.clone(), self.objects.clone())),
            self.seed,
            self.replication,
        )
    }

    /// Runs to the end and returns the record.
    pub fn run_to_end(&self) -> Record {
        let mut run = self.start();
        run.run_until(self.plan.end()).expect("simulated time advances");
        let record = run.finish();
        assert_eq!(sim_study::Outcome::contradiction(&record), None, "conservation checks pass");
        record
    }

    /// Runs once per seed and returns the records.
    pub fn run_with_seeds(&self, seeds: std::ops::Range<u64>) -> Vec<Record> {
        seeds.map(|seed| self.clone().seed(seed).run_to_end()).collect()
    }
}

/// Returns a metric's value. Panics if the metric has no value.
pub fn metric_value(record: &Record, name: &str) -> f64 {
    optional_metric_value(record, name).unwrap_or_else(|| panic!("{name} has no value"))
}

/// Returns a metric's value, if it has one.
pub fn optional_metric_value(record: &Record, name: &str) -> Option<f64> {
    record.measures.iter().find(|metric| metric.name == name).unwrap_or_else(|| panic!("no measure {name}")).value
}

/// Returns the request counts for a kind of client, such as `kubelet`, and a verb.
pub fn request_stats<'a>(record: &'a Record, class: &str, verb: &str) -> &'a VerbRecord {
    let client =
        record.clients.iter().find(|client| client.class == class).unwrap_or_else(|| panic!("no class {class}"));
    client.verbs.iter().find(|entry| entry.verb == verb).unwrap_or_else(|| panic!("no verb {verb}"))
}

/// Returns the number of requests that failed with `error`.
pub fn failure_count(verb: &VerbRecord, error: &str) -> u64 {
    verb.failed.iter().filter(|(name, _)| name == error).map(|(_, count)| count).sum()
}

/// Finds the first timeline event that matches `query`. A query has one of two forms:
///
/// - An event kind, followed by words that the event's text must contain: `node/not-ready eu-west-1a`.
/// - A substring of the event's text.
///
/// # Panics
/// Panics if the query names an event kind that does not exist. Otherwise, a typo would look like a missing event.
pub fn find_timeline_event<'a>(record: &'a Record, query: &str) -> Option<&'a TimelineEvent> {
    let mut words = query.split(' ');
    let kind = words.next().filter(|kind| kind.contains('/') && !kind.starts_with('/'));
    let Some(kind) = kind else {
        return record.timeline.iter().find(|event| event.text.contains(query));
    };
    assert!(CRATE_SOURCE.contains(&format!("\"{kind}\"")), "unknown timeline event kind {kind}");
    let words: Vec<&str> = words.collect();
    let mut events = record.timeline.iter().filter(|event| event.kind == kind);
    events.find(|event| words.iter().all(|word| event.text.contains(word)))
}

/// The concatenated source files of the crate, used to check that a queried event kind exists.
static CRATE_SOURCE: LazyLock<String> = LazyLock::new(|| {
    let mut folders = vec![PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/../src"))];
    let mut source = String::new();
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).expect("a folder of the source").flatten() {
            match entry.path() {
                folder if folder.is_dir() => folders.push(folder),
                file => source += &fs::read_to_string(file).expect("a source file"),
            }
        }
    }
    source
});
