//! The declaration of the scenario format: every key with its type, default and description. Validation, the
//! suggestions in error messages and the JSON schema are all derived from this declaration.
//!
//! To add a key, declare the key in the [`TableSchema`] of its table, in this module or a submodule. Then read the key
//! in the `scenario` submodule that handles the table.
//!
//! `steps` has the keys of faults and changes, and `aliases` has the alternative key names.

/// Concatenates lists of keys at compile time, so that one table can combine keys from several submodules.
macro_rules! keys {
    ($($part:expr),+ $(,)?) => {
        &$crate::tables::format::concat::<{ 0 $(+ $part.len())+ }>(&[$($part),+])
    };
}

mod aliases;
mod api_load;
mod calls;
mod controllers;
mod cpu;
mod defects;
mod dependencies;
mod instances;
mod measured;
mod network;
mod node_autoscaling;
pub(crate) mod own_cluster;
mod pod_autoscalers;
mod pod_template;
mod proxies;
pub(crate) mod scoring_strategy;
mod selector;
mod service_limits;
mod software;
mod steps;
mod traffic;
mod workload;

pub(crate) use aliases::alternative_name;
use network::NETWORK;
use node_autoscaling::{AUTOSCALER, CAPACITY_BUFFER, NODE_POOL};
pub(crate) use service_limits::NORMAL_OPERATION;
use steps::STOP_CONDITION;
pub(crate) use steps::{CHANGE_KINDS, COMMON_STEP_KEYS, FAULT_KINDS, TIMING_KEYS};
use traffic::{CALL, LOAD_BALANCER, SERVICE, TRAFFIC};
use workload::{API_CLIENT, DAEMON_SET, DEPLOYMENT, GENERATED_WORKLOAD, JOB, WEBHOOK};

/// The schema of one TOML table: its description and the keys that it accepts.
#[derive(Debug)]
pub(crate) struct TableSchema {
    /// The table's description.
    pub description: &'static str,
    /// The keys, in the order in which they are documented.
    pub keys: &'static [Key],
}

/// A key of a table.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Key {
    pub name: &'static str,
    /// An alternative name that is accepted for compatibility.
    pub alias: Option<&'static str>,
    pub kind: ValueType,
    /// The behavior if the key is absent.
    pub if_absent: IfAbsent,
    /// The key's description.
    pub description: &'static str,
}

/// The behavior if a key is absent.
#[derive(Clone, Copy, Debug)]
pub(crate) enum IfAbsent {
    /// The key is required.
    Required,
    /// A default value, as a user would write it.
    Default(&'static str),
    /// A default that is not a fixed value, and often depends on other keys. The code that reads the key applies the
    /// default. The string describes the default for the documentation.
    Derived(&'static str),
}

/// The type of a key's value.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ValueType {
    /// A non-empty string.
    Text,
    /// An integer within inclusive bounds.
    Count(u64, u64),
    /// A boolean.
    Flag,
    /// A duration: `30m` or `PT30M`.
    Duration,
    /// Either a plain number of seconds, as in a Kubernetes manifest, or a duration such as `5m`.
    Seconds,
    /// A CPU quantity, such as `250m`.
    Cpu,
    /// A memory quantity, such as `256Mi`.
    Memory,
    /// A list of strings.
    Texts,
    /// A list of zones, or their number.
    Zones,
    /// A table of strings.
    TextMap,
    /// A table of integers.
    IntegerMap,
    /// A string that must be one of the listed choices.
    OneOf(&'static [&'static str]),
    /// A table.
    Table(&'static TableSchema),
    /// A list of tables.
    Tables(&'static TableSchema),
    /// A list of tables, such as the faults. The `kind` key of each table selects the schema for the table's other
    /// keys.
    TaggedTables(&'static [(&'static str, &'static TableSchema)]),
    /// A file path, or an inline table.
    PathOrTable(&'static TableSchema),
    /// A table, `true` for an empty table, or `false` for no table.
    FlagOrTable(&'static TableSchema),
    /// A table of model parameters, keyed by parameter path.
    Parameters,
    /// A table of objectives, each a metric name with its target.
    Objectives,
}

const fn key(name: &'static str, kind: ValueType, if_absent: IfAbsent, description: &'static str) -> Key {
    Key { name, alias: None, kind, if_absent, description }
}

/// Concatenates lists of keys. `N` is the total length, which `keys!` computes.
const fn concat<const N: usize>(parts: &[&[Key]]) -> [Key; N] {
    let mut all = [key("", ValueType::Flag, IfAbsent::Required, ""); N];
    let (mut part, mut filled) = (0, 0);
    while part < parts.len() {
        let mut index = 0;
        while index < parts[part].len() {
            all[filled] = parts[part][index];
            (index, filled) = (index + 1, filled + 1);
        }
        part += 1;
    }
    all
}

use IfAbsent::{Default, Derived, Required};
use ValueType::{Count, Duration, Flag, Objectives, OneOf, Parameters, Tables, TaggedTables, Text, TextMap, Texts};

/// Upper bound on counts, such as the nodes in a node group, the replicas of a Deployment or the instances of an API
/// client.
const COUNT_MAX: u64 = 100_000;

/// The top-level keys that describe Kubernetes objects in the user's cluster. A scenario variant can override these
/// keys.
pub(crate) const KUBERNETES_OBJECT_KEYS: &[Key] = keys![
    pod_template::TOP_LEVEL_KEYS,
    controllers::TOP_LEVEL_KEYS,
    pod_autoscalers::TOP_LEVEL_KEYS,
    instances::TOP_LEVEL_KEYS,
    node_autoscaling::TOP_LEVEL_KEYS,
    scoring_strategy::TOP_LEVEL_KEYS
];

/// A whole scenario file.
pub(crate) static SCENARIO: TableSchema = TableSchema {
    description: "An ekssim scenario: a cluster, its workloads, the faults and changes to simulate, and the objectives to meet.",
    keys: keys![
        SCENARIO_KEYS,
        own_cluster::TOP_LEVEL_KEYS,
        proxies::TOP_LEVEL_KEYS,
        dependencies::TOP_LEVEL_KEYS,
        KUBERNETES_OBJECT_KEYS,
        service_limits::TOP_LEVEL_KEYS,
        measured::TOP_LEVEL_KEYS,
        api_load::TOP_LEVEL_KEYS
    ],
};

const SCENARIO_KEYS: &[Key] = &[
    key("title", Text, Derived("the scenario's name"), "The title in reports."),
    key("question", Text, Derived("the title"), "The question that the run answers, in one or two sentences."),
    key("duration", Duration, Required, "The simulated time, 1s to 31d."),
    key(
        "start_time",
        Text,
        Derived("0:00 on Monday, January 1"),
        "The time in UTC at which the run starts, for the schedules of CronJobs and NodePool budgets: \"14:30\", \"Sat 14:30\" or \"2026-11-20 14:30\".",
    ),
    key(
        "warm_up",
        Duration,
        Derived(
            "a tenth of the duration, at most 5m; half the time to the first fault, change, Job, spike or ramp if that is shorter; none with recorded rates",
        ),
        "The initial period that metrics exclude. Must be shorter than the duration.",
    ),
    key(
        "replications",
        Count(1, 100_000),
        Default("1"),
        "The number of independent replications before the objectives are first evaluated.",
    ),
    key(
        "synthetic_requests",
        Flag,
        Default("true"),
        "Send light requests to each public service that has no traffic. Without them, its load balancers and proxies add no downtime.",
    ),
    key(
        "client_dial",
        DIAL_MODE,
        Default("sequential"),
        "How application clients try the addresses of a load balancer: each for a part of the connect timeout (Go), each for 250 ms (Node), or only one.",
    ),
    key(
        "settled",
        Flag,
        Derived("true for faults and built-in changes on your own cluster"),
        "Start each node group at the size to which the Cluster Autoscaler would have reduced it.",
    ),
    key(
        "rendered",
        Texts,
        Derived("none"),
        "The releases, such as Flux Kustomizations, whose workloads are in the input although no label shows it, or that have none. Any other release without workloads keeps a verdict from being MET.",
    ),
    key(
        "exact",
        Flag,
        Default("false"),
        "Simulate every request step by step, without the fast paths for steady state. This takes longer.",
    ),
    key(
        "cluster",
        ValueType::PathOrTable(&CLUSTER),
        Derived("the cluster given with --cluster"),
        "The cluster, as a table or as the path of an eksctl file relative to this file.",
    ),
    key(
        "observed_cluster",
        ValueType::Table(&CLUSTER),
        Derived("none"),
        "The cluster as a dump shows it. What it observed outranks the eksctl file that cluster names.",
    ),
    key(
        "created",
        Flag,
        Default("false"),
        "Whether the run begins by creating the cluster, as `eksctl create cluster` does.",
    ),
    key(
        "network",
        ValueType::Table(&NETWORK),
        Derived("the VPC in the cluster file, or eksctl's default VPC"),
        "Overrides for the cluster's VPC and its API server endpoint access.",
    ),
    key(
        "workload",
        ValueType::Table(&GENERATED_WORKLOAD),
        Default("{}"),
        "Generated Deployments, sized to the cluster. Used when no Deployments are listed.",
    ),
    key(
        "deployments",
        Tables(&DEPLOYMENT),
        Derived("generated from `workload`"),
        "The Deployments and StatefulSets that run on the cluster.",
    ),
    key("jobs", Tables(&JOB), Derived("none"), "The Jobs and CronJobs that run on the cluster."),
    key(
        "daemon_sets",
        Tables(&DAEMON_SET),
        Derived("none"),
        "DaemonSets in addition to aws-node and kube-proxy, which always run.",
    ),
    key(
        "clients",
        Tables(&API_CLIENT),
        Derived("one administrator and one CI system"),
        "Clients of the Kubernetes API, in addition to the kubelets and controllers.",
    ),
    key(
        "autoscaler",
        ValueType::Table(&AUTOSCALER),
        Derived("none"),
        "The node autoscaler. The Cluster Autoscaler scales the node groups whose max is greater than their min.",
    ),
    key(
        "node_pools",
        Tables(&NODE_POOL),
        Derived("general-purpose if the autoscaler is Karpenter"),
        "Karpenter NodePools. Karpenter chooses the instance types that fit the pending pods.",
    ),
    key(
        "capacity_buffers",
        Tables(&CAPACITY_BUFFER),
        Derived("none"),
        "Karpenter CapacityBuffers, which keep spare capacity for additional pods.",
    ),
    key("webhooks", Tables(&WEBHOOK), Derived("none"), "Admission webhooks, in the order in which they are called."),
    key(
        "target",
        Text,
        Derived("none"),
        "The name of the workload and traffic that the scenario tests. It is replaced by the workload that --set target or --traffic names, or else by the largest workload from -f that has a load balancer or route.",
    ),
    key(
        "example_workloads",
        Flag,
        Default("false"),
        "Whether the scenario's Deployments, with their Services, load balancers and calls, are dropped when -f provides workloads.",
    ),
    key(
        "stand_in_cluster",
        Flag,
        Default("false"),
        "Whether the scenario's cluster is resized for the workloads of -f, if no file describes a cluster. Pods then lose their node constraints, except those to a zone.",
    ),
    key("traffic", Tables(&TRAFFIC), Derived("none"), "The requests that applications receive."),
    key("services", Tables(&SERVICE), Derived("none"), "The Services that traffic passes through."),
    key("load_balancers", Tables(&LOAD_BALANCER), Derived("none"), "The load balancers that traffic passes through."),
    key("calls", Tables(&CALL), Derived("none"), "The calls that workloads make to serve a request."),
    key("faults", TaggedTables(FAULT_KINDS), Derived("none"), "The faults to inject."),
    key(
        "changes",
        TaggedTables(CHANGE_KINDS),
        Derived("none"),
        "The planned changes, such as scaling, updates and configuration changes.",
    ),
    key("stop_conditions", Tables(&STOP_CONDITION), Derived("none"), "Alarms that end the faults early."),
    key(
        "objectives",
        Objectives,
        Derived("none"),
        "The objectives, each a metric with its target, such as \">= 99.95%\" or \"<= 1s\". An objective on requests, CPU or memory usage that ends in \"if measured\" is skipped if the run does not have that metric.",
    ),
    key(
        "parameters",
        Parameters,
        Derived("the parameter defaults"),
        "Model parameters by path. `ekssim explain` lists them.",
    ),
    key(
        "notes",
        Tables(&NOTE),
        Derived("none"),
        "Notes to include in every report. `ekssim import` records its assumptions and omissions here.",
    ),
    key(
        "defects",
        Tables(&defects::DEFECT),
        Derived("none"),
        "What is wrong before any incident. `ekssim import` records it here.",
    ),
    key(
        "variants_in_details",
        Flag,
        Default("false"),
        "Whether the first screen leaves the comparison with the variants to `--verbose` and the page.",
    ),
    key("base", Text, Default("base"), "The name of the unmodified scenario when it is compared with its variants."),
    key("base_label", Text, Derived("same as base"), "What the answer calls the unmodified scenario."),
    key(
        "variants",
        Tables(&VARIANT),
        Derived("none"),
        "Modified copies of the scenario, run with the same random draws and reported side by side.",
    ),
];

/// The keys that a scenario variant can override. A variant cannot change the duration, the warm-up or the number of
/// replications, because the variant's results must stay comparable with the scenario's results.
static VARIANT: TableSchema = TableSchema {
    description: "A modified copy of the scenario. Its tables are merged into the scenario's key by key. Deployments, Jobs, DaemonSets, traffic, Services, load balancers, proxies, routes, dependencies and calls are merged by name. Other lists replace the scenario's lists.",
    keys: keys![VARIANT_KEYS, proxies::TOP_LEVEL_KEYS, dependencies::TOP_LEVEL_KEYS, KUBERNETES_OBJECT_KEYS],
};

const DIAL_MODE: ValueType = OneOf(&["sequential", "happy-eyeballs", "one-address"]);

const VARIANT_KEYS: &[Key] = &[
    key("name", Text, Required, "The variant's name in reports."),
    key(
        "label",
        Text,
        Derived("same as name"),
        "What the answer calls the variant. It should read well after \"with\", as in \"with a retry budget\".",
    ),
    key("parameters", Parameters, INHERITED_FROM_SCENARIO, "Parameter overrides, by path."),
    key("network", ValueType::Table(&NETWORK), INHERITED_FROM_SCENARIO, "Overrides for the cluster's VPC."),
    key(
        "cluster",
        ValueType::PathOrTable(&CLUSTER),
        INHERITED_FROM_SCENARIO,
        "Overrides for the cluster, such as its zones, or the path of another eksctl file.",
    ),
    key("created", Flag, INHERITED_FROM_SCENARIO, "Whether the run begins by creating the cluster."),
    key(
        "workload",
        ValueType::Table(&GENERATED_WORKLOAD),
        INHERITED_FROM_SCENARIO,
        "Generated Deployments, sized to the cluster.",
    ),
    key(
        "deployments",
        Tables(&DEPLOYMENT),
        INHERITED_FROM_SCENARIO,
        "The Deployments and StatefulSets that run on the cluster.",
    ),
    key("jobs", Tables(&JOB), INHERITED_FROM_SCENARIO, "The Jobs and CronJobs that run on the cluster."),
    key(
        "daemon_sets",
        Tables(&DAEMON_SET),
        INHERITED_FROM_SCENARIO,
        "DaemonSets in addition to aws-node and kube-proxy.",
    ),
    key("clients", Tables(&API_CLIENT), INHERITED_FROM_SCENARIO, "Clients of the Kubernetes API."),
    key("autoscaler", ValueType::Table(&AUTOSCALER), INHERITED_FROM_SCENARIO, "The node autoscaler."),
    key("node_pools", Tables(&NODE_POOL), INHERITED_FROM_SCENARIO, "Karpenter NodePools."),
    key("capacity_buffers", Tables(&CAPACITY_BUFFER), INHERITED_FROM_SCENARIO, "Karpenter CapacityBuffers."),
    key("webhooks", Tables(&WEBHOOK), INHERITED_FROM_SCENARIO, "Admission webhooks."),
    key("traffic", Tables(&TRAFFIC), INHERITED_FROM_SCENARIO, "The requests that applications receive."),
    key(
        "client_dial",
        DIAL_MODE,
        INHERITED_FROM_SCENARIO,
        "How application clients try the addresses of a load balancer.",
    ),
    key("services", Tables(&SERVICE), INHERITED_FROM_SCENARIO, "The Services that traffic passes through."),
    key(
        "load_balancers",
        Tables(&LOAD_BALANCER),
        INHERITED_FROM_SCENARIO,
        "The load balancers that traffic passes through.",
    ),
    key("calls", Tables(&CALL), INHERITED_FROM_SCENARIO, "The calls that workloads make to serve a request."),
    key("faults", TaggedTables(FAULT_KINDS), INHERITED_FROM_SCENARIO, "The faults to inject."),
    key(
        "changes",
        TaggedTables(CHANGE_KINDS),
        INHERITED_FROM_SCENARIO,
        "The planned changes, such as scaling, updates and configuration changes.",
    ),
    key("stop_conditions", Tables(&STOP_CONDITION), INHERITED_FROM_SCENARIO, "Alarms that end the faults early."),
    key(
        "objectives",
        Objectives,
        Derived("only the scenario's objectives"),
        "Additional objectives for this variant. They count toward the verdict and the exit code.",
    ),
    own_cluster::ARCHITECTURE,
    own_cluster::RUN_ON_FARGATE,
];

const INHERITED_FROM_SCENARIO: IfAbsent = Derived("inherited from the scenario");

static NOTE: TableSchema = TableSchema {
    description: "A note that appears in every report.",
    keys: &[
        key(
            "kind",
            ValueType::OneOf(&["assumed", "not-modelled", "warning", "warning-with-traffic"]),
            Required,
            "The kind of note. warning-with-traffic is a warning if the scenario has traffic, and otherwise not-modelled.",
        ),
        key("place", Text, Derived("none"), "The file and line that the note refers to."),
        key("about", Text, Required, "The subject of the note: an object, a kind or a field."),
        key("text", Text, Required, "The text of the note."),
        key("code", Text, Derived("no effect on the verdict"), "The kind of diagnostic, such as no-targets."),
        key("objects", Texts, Derived("the subject"), "Each object that the note is about."),
        key("settings", Texts, Derived("any"), "The groups of settings that it leaves unknown, such as network."),
        key(
            "until_databases",
            Count(1, COUNT_MAX),
            Derived("the note is always shown"),
            "Drops the note once `dependencies` lists this many databases.",
        ),
        key(
            "until_caches",
            Count(1, COUNT_MAX),
            Derived("the note is always shown"),
            "Drops the note once `dependencies` lists this many caches.",
        ),
    ],
};

pub(crate) const DEFAULT_REGION: &str = "eu-west-1";

static CLUSTER: TableSchema = TableSchema {
    description: "The EKS cluster.",
    keys: &[
        key("name", Text, Default("cluster"), "The cluster name."),
        key("region", Text, Default(DEFAULT_REGION), "The AWS Region."),
        key("version", Text, Default("1.35"), "The Kubernetes version."),
        key(
            "zones",
            ValueType::Zones,
            Derived("the first three zones of the Region"),
            "The Availability Zones of the cluster's subnets, as letters or as names such as eu-west-1a. A number selects the first zones of the Region. With --set, the cluster's present zones come first.",
        ),
        key(
            "zonal_shift",
            Flag,
            Default("false"),
            "Whether zonal shift is enabled, so that AWS shifts the cluster away from an impaired zone.",
        ),
        key(
            "control_plane_zones",
            Texts,
            Derived("the Region's next zones"),
            "The zones that complete the control plane's three if the cluster has fewer.",
        ),
        key("node_groups", Tables(&NODE_GROUP), Derived("none"), "The node groups."),
        key(
            "fargate_profiles",
            Tables(&FARGATE_PROFILE),
            Derived("none"),
            "The Fargate profiles, which select the pods that run on Fargate.",
        ),
        key(
            "coredns",
            ValueType::Table(&COREDNS),
            Derived("the add-on's defaults"),
            "The configuration of the CoreDNS add-on.",
        ),
    ],
};

pub(crate) static NODE_GROUP: TableSchema = TableSchema {
    description: "A node group, backed by an Auto Scaling group.",
    keys: keys![NODE_GROUP_KEYS, node_autoscaling::NODE_GROUP_KEYS],
};

const NODE_GROUP_KEYS: &[Key] = &[
    key("name", Text, Required, "The name, unique in the cluster."),
    key("instance_type", Text, Default("m5.large"), "The EC2 instance type."),
    key(
        "instance_types",
        Texts,
        Derived("only instance_type"),
        "Several instance types instead of instance_type. If EC2 has no capacity for one, the group tries the next.",
    ),
    key("min", Count(0, COUNT_MAX), Derived("same as desired"), "The minimum number of nodes."),
    key("desired", Count(0, COUNT_MAX), Required, "The number of nodes at the start of the run."),
    key("max", Count(0, COUNT_MAX), Derived("same as desired"), "The maximum number of nodes."),
    key(
        "max_assumed",
        Flag,
        Default("false"),
        "Whether the maximum is unknown. Unless max is set, a miss that a higher one could prevent then gives OPEN.",
    ),
    key("zones", Texts, Derived("all zones of the cluster"), "The Availability Zones in which it launches nodes."),
    key("labels", TextMap, Derived("none"), "The node labels."),
    key("taints", Texts, Derived("none"), "The node taints, in kubectl syntax: \"key=value:NoSchedule\"."),
    key(
        "gpus",
        Count(0, 64),
        Derived("the GPUs of the instance type"),
        "The GPUs per node that the device plugin advertises as nvidia.com/gpu.",
    ),
    key(
        "allocatable",
        TextMap,
        Derived("the instance type's capacity minus what the EKS AMI reserves"),
        "Overrides some or all allocatable resources, by instance type: { \"m5.large\" = \"cpu=1930m,memory=6900Mi,pods=29\" }.",
    ),
    key("spot", Flag, Default("false"), "Whether the nodes are Spot Instances."),
    key(
        "on_demand_base",
        Count(0, COUNT_MAX),
        Default("0"),
        "The number of On-Demand nodes before on_demand_percent applies.",
    ),
    key(
        "on_demand_percent",
        Count(0, 100),
        Default("100"),
        "The percentage of On-Demand nodes above on_demand_base. The others are Spot Instances.",
    ),
    key("managed", Flag, Default("true"), "Whether this is an EKS managed node group."),
    key(
        "auto_repair",
        Flag,
        Default("false"),
        "Node auto repair: whether EKS replaces a managed node that stays NotReady for 30 minutes, or has not joined by then.",
    ),
    key(
        "rebalance",
        Flag,
        Default("true"),
        "Whether the Auto Scaling group rebalances across zones. Set it to false if AZRebalance is suspended.",
    ),
    key("version", Text, Derived("the cluster's version"), "The kubelet version, if it is older than the cluster's."),
    key(
        "ami_family",
        ValueType::OneOf(&["AmazonLinux2023", "AmazonLinux2", "Bottlerocket", "Ubuntu", "Windows"]),
        Default("AmazonLinux2023"),
        "The AMI family of the nodes.",
    ),
    cpu::CPU_CREDITS,
    cpu::NETWORK_MBPS,
    key(
        "volume_gib",
        Count(1, 65_536),
        Derived("parameter cost.volume_gib"),
        "The size of a node's root volume in GiB.",
    ),
    key(
        "max_unavailable",
        Count(1, 100),
        Default("1"),
        "The number of nodes that a node group update replaces at a time.",
    ),
    key("private", Flag, Default("false"), "Whether the nodes are in private subnets."),
    key(
        "security_groups",
        Texts,
        Derived("the groups that eksctl creates"),
        "The security groups of the nodes. They replace the groups that eksctl creates.",
    ),
    key(
        "attached_security_groups",
        Texts,
        Derived("none"),
        "Security groups in addition to those that eksctl creates.",
    ),
    key("shared_security_group", Flag, Default("true"), "Whether self-managed nodes are in the shared security group."),
    key("local_security_group", Flag, Default("true"), "Whether self-managed nodes get a group of their own."),
    key("ssh_from", Texts, Derived("none"), "The CIDR blocks and security groups that may use SSH."),
    key("cheapest_spot_first", Flag, Default("false"), "Whether Spot types are tried by price instead of in order."),
];

static COREDNS: TableSchema = TableSchema {
    description: "The configuration of the CoreDNS add-on. A Deployment named kube-system/coredns replaces it.",
    keys: &[
        key("replicas", Count(0, COUNT_MAX), Default("2"), "The number of pods."),
        key("min_replicas", Count(1, COUNT_MAX), Default("2"), "The minimum number of pods with autoscaling."),
        key(
            "max_replicas",
            Count(1, COUNT_MAX),
            Derived("no autoscaling"),
            "The maximum number of pods with autoscaling, which runs one for 16 nodes or 256 cores, also of a Deployment named kube-system/coredns.",
        ),
        key(
            "tolerations",
            Texts,
            Derived("those of the add-on"),
            "The taints that the pods tolerate, as key=value:effect.",
        ),
        key("node_selector", ValueType::TextMap, Derived("any node"), "The labels that a node must have."),
    ],
};

static FARGATE_PROFILE: TableSchema = TableSchema {
    description: "A Fargate profile. Each pod that it selects runs on its own Fargate node.",
    keys: &[
        key("name", Text, Required, "The name, unique in the cluster."),
        key("selectors", Tables(&FARGATE_SELECTOR), Required, "One to five selectors. A pod must match at least one."),
        key(
            "zones",
            Texts,
            Derived("all zones of the cluster"),
            "The Availability Zones of the profile's private subnets.",
        ),
    ],
};

static FARGATE_SELECTOR: TableSchema = TableSchema {
    description: "A pod selector of a Fargate profile.",
    keys: &[
        key(
            "namespace",
            Text,
            Required,
            "The pod's namespace. \"*\" matches any characters and \"?\" matches one character.",
        ),
        key("labels", TextMap, Derived("any"), "The labels that a pod must all have."),
    ],
};

impl Key {
    /// Returns the name, followed by the alias if there is one.
    pub fn name_and_alias(&self) -> impl Iterator<Item = &'static str> + use<> {
        std::iter::once(self.name).chain(self.alias)
    }

    /// Whether `name` is the key's name or alias.
    pub fn is_named(&self, name: &str) -> bool {
        self.name == name || self.alias == Some(name)
    }
}

impl TableSchema {
    /// Returns the key with this name or alias.
    pub fn key(&self, name: &str) -> Option<&'static Key> {
        self.keys.iter().find(|key| key.is_named(name))
    }

    /// Returns the names of the keys.
    pub fn key_names(&self) -> impl Iterator<Item = &'static str> {
        self.keys.iter().map(|key| key.name)
    }
}
