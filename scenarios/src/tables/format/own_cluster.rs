//! The keys of `[own_cluster]`, which adapts a scenario to the user's files.

use super::IfAbsent::{Default, Derived};
use super::ValueType::*;
use super::top_level::VARIANT;
use super::workload::{API_CLIENT, DAEMON_SET, DEPLOYMENT};
use super::{CHANGE_KINDS, FAULT_KINDS, IfAbsent, Key, TableSchema, key};

/// The values that `own_cluster.requires` accepts.
pub(crate) const REQUIREMENTS: [&str; 17] = [
    "cluster-autoscaler",
    "karpenter",
    "self-managed-karpenter",
    "node-group",
    "spot",
    "fargate-profile",
    "fargate-target",
    "public-access",
    "private-access",
    "no-private-access",
    "single-nat-gateway",
    "coredns",
    "stateful-set",
    "dependency",
    "webhook",
    "proxy",
    "load-balancer-capacity",
];

const UNCHANGED: IfAbsent = Derived("the scenario's");

pub(super) const RUN_ON_FARGATE: Key = key(
    "run_on_fargate",
    Text,
    Derived("none"),
    "A workload that runs on Fargate. If no Fargate profile selects it, one is assumed in the private subnets.",
);

pub(super) const ARCHITECTURE: Key = key(
    "architecture",
    Texts,
    Derived("the cluster as it is"),
    "The architectures into which the cluster is transformed: fargate, karpenter, auto-mode or node-groups; spot; two-zones or three-zones; \
     single-nat; public, public-and-private or private. Node groups get a rough size, which `size` and `--try` refine.",
);

pub(super) const TOP_LEVEL_KEYS: &[Key] = &[
    ARCHITECTURE,
    RUN_ON_FARGATE,
    key(
        "own_cluster",
        Table(&OWN_CLUSTER),
        Derived("the scenario keeps the examples that it refers to"),
        "How the scenario runs on the files from -f. With this table, those files replace all its examples.",
    ),
];

static OWN_CLUSTER: TableSchema = TableSchema {
    description: "How a scenario runs on the files from -f, which replace its example workloads, network and autoscaler.",
    keys: &[
        key(
            "requires",
            Texts,
            Derived("nothing"),
            "What the cluster must have. Otherwise the verdict is unknown, and says why: cluster-autoscaler, karpenter, self-managed-karpenter, node-group, spot, fargate-profile, fargate-target, public-access, private-access, no-private-access, single-nat-gateway, coredns, stateful-set, dependency, webhook, proxy, load-balancer-capacity.",
        ),
        key("target", Text, UNCHANGED, "The example workload that the main service replaces."),
        key("backend", Text, Derived("none"), "The example workload that a workload called by the target replaces."),
        key(
            "factor",
            Count(2, 1000),
            Derived("the sizes in the changes"),
            "Makes deployment.scale and node_group.scale multiply the current size of the target or the first node group.",
        ),
        key(
            "every_zone",
            Flag,
            Default("false"),
            "Whether the faults and changes in the first zone that the scenario names are repeated for each zone.",
        ),
        key(
            "clients_from_network",
            Flag,
            Default("false"),
            "Whether the API clients are the ranges in publicAccessCidrs and the sources that the control plane's security groups allow.",
        ),
        key(
            "about_api",
            Flag,
            Default("false"),
            "Whether the objectives on the scenario's API clients decide the verdict of a design, although no step acts on the control plane.",
        ),
        key(
            "note",
            Text,
            Derived("none"),
            "A sentence for the summary, such as what the scenario adds to the cluster.",
        ),
        key("title", Text, UNCHANGED, "The title in reports."),
        key("question", Text, UNCHANGED, "The question that the run answers."),
        RUN_ON_FARGATE,
        key("deployments", Tables(&DEPLOYMENT), Derived("none"), "Workloads to add, which a fault or change names."),
        key("daemon_sets", Tables(&DAEMON_SET), Derived("none"), "DaemonSets to add."),
        key("clients", Tables(&API_CLIENT), UNCHANGED, "The assumed clients of the Kubernetes API."),
        key("faults", TaggedTables(FAULT_KINDS), UNCHANGED, "The faults to inject."),
        key("changes", TaggedTables(CHANGE_KINDS), UNCHANGED, "The planned changes."),
        key("objectives", Objectives, UNCHANGED, "The objectives. One on dependency.* applies to each dependency."),
        key("parameters", Parameters, UNCHANGED, "Model parameters by path."),
        key(
            "variants",
            Tables(&VARIANT),
            Derived("those that change no example"),
            "The variants. The first screen has them only if the scenario states `variants_in_details = false`.",
        ),
    ],
};
