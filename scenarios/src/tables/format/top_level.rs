//! The top-level keys of a scenario, those that a variant can override, and the keys of a note.

use super::IfAbsent::{Default, Derived, Required};
use super::ValueType::{Count, Duration, Flag, Objectives, OneOf, Parameters, Tables, TaggedTables, Text, Texts};
use super::cluster::CLUSTER;
use super::network::NETWORK;
use super::node_autoscaling::{AUTOSCALER, CAPACITY_BUFFER, NODE_POOL};
use super::steps::STOP_CONDITION;
use super::traffic::{CALL, LOAD_BALANCER, SERVICE, TRAFFIC};
use super::workload::{API_CLIENT, DAEMON_SET, DEPLOYMENT, GENERATED_WORKLOAD, JOB, WEBHOOK};
use super::{
    CHANGE_KINDS, COUNT_MAX, FAULT_KINDS, IfAbsent, Key, TableSchema, ValueType, api_load, controllers, defects,
    dependencies, instances, key, measured, node_autoscaling, own_cluster, pod_autoscalers, pod_template, proxies,
    scoring_strategy, service_limits,
};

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
pub(super) static VARIANT: TableSchema = TableSchema {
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
