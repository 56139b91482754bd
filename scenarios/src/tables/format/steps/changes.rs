//! The keys of each kind of change.

use super::{EFFECT_DURATION, START_TIME, WORKLOAD, ZONE};
use crate::tables::format::IfAbsent::{Default, Derived, Required};
use crate::tables::format::ValueType::*;
use crate::tables::format::{COUNT_MAX, Key, TableSchema, key};
use sim_eks::plan::Change;

const SECURITY_GROUP_NAME: Key = key("group", Text, Required, "The name of the security group.");
const SECURITY_GROUP_RULE: Key = key(
    "rule",
    Text,
    Required,
    "The rule, such as \"443 from 192.168.5.5/32\", \"1025-65535 from ControlPlaneSecurityGroup\" or \"all from eks-cluster-sg\". The source can also be a client's name.",
);

/// The name and the keys of each kind of change.
pub(crate) static CHANGE_KINDS: &[(&str, &TableSchema)] = &[
    (
        "endpoint.access",
        &TableSchema {
            description: "Updates the API server endpoint access or its public access CIDRs. The update takes several minutes.",
            keys: &[
                key(
                    "access",
                    OneOf(&["public", "public-and-private", "private"]),
                    Required,
                    "The new endpoint access.",
                ),
                key(
                    "public_access_cidrs",
                    Texts,
                    Derived("unchanged"),
                    "The 1 to 40 CIDR blocks that may reach the public endpoint.",
                ),
                START_TIME,
            ],
        },
    ),
    (
        "security_group.allow",
        &TableSchema {
            description: "Adds an inbound rule to a security group.",
            keys: &[SECURITY_GROUP_NAME, SECURITY_GROUP_RULE, START_TIME],
        },
    ),
    (
        "security_group.revoke",
        &TableSchema {
            description: "Removes an inbound rule from a security group.",
            keys: &[SECURITY_GROUP_NAME, SECURITY_GROUP_RULE, START_TIME],
        },
    ),
    (
        "cluster.delete",
        &TableSchema {
            description: "An administrator deletes the cluster with a tool that needs the Kubernetes API (eksctl delete cluster). The run continues and shows whether the tool can reach the API.",
            keys: &[
                key("client", Text, Required, "The administrator or CI client that deletes the cluster."),
                START_TIME,
            ],
        },
    ),
    (
        "etcd.space_repair",
        &TableSchema {
            description: "AWS frees space in etcd: it deletes the excess objects, compacts the history, defragments every member and disarms the NOSPACE alarm.",
            keys: &[START_TIME],
        },
    ),
    (
        "deployment.scale",
        &TableSchema {
            description: "Scales a Deployment.",
            keys: &[
                key(
                    "deployment",
                    Text,
                    Required,
                    "The Deployment, with its namespace if the name is ambiguous: \"default/web\".",
                ),
                key("replicas", Count(0, COUNT_MAX), Required, "The new number of desired replicas."),
                START_TIME,
            ],
        },
    ),
    (
        "deployment.update",
        &TableSchema {
            description: "Updates a Deployment's image, which starts a rolling update.",
            keys: &[
                key(
                    "deployment",
                    Text,
                    Required,
                    "The Deployment, with its namespace if the name is ambiguous: \"default/web\".",
                ),
                START_TIME,
            ],
        },
    ),
    (
        "workload.load",
        &TableSchema {
            description: "Changes the CPU load on a Deployment.",
            keys: &[
                key(
                    "deployment",
                    Text,
                    Required,
                    "The Deployment, with its namespace if the name is ambiguous: \"default/web\".",
                ),
                key("cpu", Cpu, Required, "The new total CPU usage of its pods."),
                START_TIME,
            ],
        },
    ),
    (
        "control_plane.upgrade",
        &TableSchema {
            description: "Upgrades the control plane to the next minor version with a rolling replacement of the API servers.",
            keys: &[START_TIME],
        },
    ),
    (
        "control_plane.change_tier",
        &TableSchema {
            description: "Moves the control plane to another tier with a rolling replacement of the API servers.",
            keys: &[
                key("tier", OneOf(&["standard", "xl", "2xl", "4xl", "8xl"]), Required, "The new tier."),
                START_TIME,
            ],
        },
    ),
    (
        "node.drain",
        &TableSchema {
            description: "Cordons nodes, then drains them one at a time. Evictions respect PodDisruptionBudgets.",
            keys: &[
                key("node_group", Text, Required, "The node group."),
                key("nodes", Count(1, COUNT_MAX), Default("1"), "The number of nodes to drain."),
                START_TIME,
            ],
        },
    ),
    (
        "node_group.update",
        &TableSchema {
            description: "Updates a managed node group. EKS first launches two new nodes per zone, then drains and terminates the old nodes.",
            keys: &[
                key(
                    "node_group",
                    Text,
                    Required,
                    "The node group's name, or \"first\" or \"last\" for the cluster's first or last group.",
                ),
                key(
                    "max_unavailable",
                    Count(1, 100),
                    Derived("the group's updateConfig, otherwise 1"),
                    "The maximum number of old nodes that are drained at a time.",
                ),
                key(
                    "force",
                    Flag,
                    Default("false"),
                    "Whether pods that are not evicted within 15m are deleted. Otherwise the update fails with PodEvictionFailure.",
                ),
                START_TIME,
            ],
        },
    ),
    (
        "nodes.out_of_service",
        &TableSchema {
            description: "Adds the node.kubernetes.io/out-of-service taint to a zone's NotReady nodes. Their pods are deleted immediately and their volumes are force-detached.",
            keys: &[
                key(
                    "zone",
                    Text,
                    Required,
                    "The Availability Zone: a letter, a name, or \"first\" for the cluster's first zone.",
                ),
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "daemonset.update",
        &TableSchema {
            description: "Updates a DaemonSet's image, which starts a rolling update, node by node.",
            keys: &[
                key("daemon_set", Text, Required, "The DaemonSet. aws-node and kube-proxy always exist."),
                START_TIME,
            ],
        },
    ),
    (
        "pods.force_delete",
        &TableSchema {
            description: "Force-deletes the Terminating pods of a Deployment or StatefulSet.",
            keys: &[
                key(
                    "deployment",
                    Text,
                    Required,
                    "The Deployment, with its namespace if the name is ambiguous: \"default/web\".",
                ),
                START_TIME,
            ],
        },
    ),
    (
        "node_pool.new_ami",
        &TableSchema {
            description: "Karpenter discovers a new AMI, at most a day after its release, for NodePools that track the latest AMI. It replaces the drifted nodes within disruption_percent. Changing a NodePool's labels or taints has the same effect.",
            keys: &[key("node_pool", Text, Derived("all NodePools"), "The NodePool."), START_TIME],
        },
    ),
    (
        "fargate.patch",
        &TableSchema {
            description: "EKS patches Fargate. It evicts the pods zone by zone, and their replacements start on new micro-VMs. Pods that a PodDisruptionBudget protects are deleted days later.",
            keys: &[START_TIME],
        },
    ),
    (
        "control_plane.restart",
        &TableSchema {
            description: "Restarts the API servers gracefully in place, one at a time.",
            keys: &[START_TIME],
        },
    ),
    (
        "nlb.zonal_shift",
        &TableSchema {
            description: "AWS shifts control plane traffic away from a zone by removing the zone's NLB address from DNS. A zonal shift that you start affects only the data plane.",
            keys: &[
                key(
                    "zone",
                    Text,
                    Required,
                    "The Availability Zone: a letter, a name, or \"first\" for the cluster's first zone.",
                ),
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "cluster.zonal_shift",
        &TableSchema {
            description: "Starts a zonal shift (Amazon Application Recovery Controller). Services stop routing to the zone, its nodes are cordoned, and managed node groups launch in other zones. Pods in the zone keep running.",
            keys: &[ZONE, START_TIME, EFFECT_DURATION],
        },
    ),
    (
        "clients.start",
        &TableSchema {
            description: "Starts agents or an operator. They do not run before this change.",
            keys: &[key("client", Text, Required, "The name of the agents or operator."), START_TIME],
        },
    ),
    (
        "clients.restart",
        &TableSchema {
            description: "Restarts all instances of the named agents or operator simultaneously, like a rollout without a limit.",
            keys: &[key("client", Text, Required, "The name of the agents or operator."), START_TIME],
        },
    ),
    (
        "node_group.scale",
        &TableSchema {
            description: "Changes a node group's desired, minimum or maximum size.",
            keys: &[
                key("node_group", Text, Required, "The node group."),
                key(
                    "desired",
                    Count(0, COUNT_MAX),
                    Derived("unchanged, within the new min and max"),
                    "The new desired size, between the group's min and max.",
                ),
                key("min", Count(0, COUNT_MAX), Derived("unchanged"), "The new minimum size."),
                key("max", Count(0, COUNT_MAX), Derived("unchanged"), "The new maximum size."),
                START_TIME,
            ],
        },
    ),
    (
        "node_group.delete",
        &TableSchema {
            description: "Deletes a node group. EKS drains all nodes of a managed group at once, and then terminates them even if PodDisruptionBudgets block the drain. Self-managed nodes are terminated without a drain.",
            keys: &[
                key(
                    "node_group",
                    Text,
                    Required,
                    "The node group's name, or \"first\" or \"last\" for the cluster's first or last group.",
                ),
                key(
                    "drain_limit",
                    Duration,
                    Default("5m"),
                    "How long EKS drains the nodes. The default is from \"Delete a managed node group\" in the EKS user guide.",
                ),
                START_TIME,
            ],
        },
    ),
    (
        "deployment.priority",
        &TableSchema {
            description: "Changes the priority of a workload's new pods. Running pods keep their priority.",
            keys: &[
                WORKLOAD,
                key(
                    "priority",
                    Text,
                    Required,
                    "The PriorityClass value, system-cluster-critical or system-node-critical.",
                ),
                START_TIME,
            ],
        },
    ),
    (
        "parameter.set",
        &TableSchema {
            description: "Changes a model parameter during the run.",
            keys: &[
                key("parameter", OneOf(Change::PARAMETERS), Required, "The parameter's path."),
                key("value", Text, Required, "The new value, written as for --set."),
                START_TIME,
            ],
        },
    ),
];
