//! The keys that describe the software of a workload.

use super::IfAbsent::{Default, Derived};
use super::ValueType::{Count, Duration, Flag, OneOf, Text};
use super::{COUNT_MAX, Key, key};

/// The keys that this module adds to a Deployment or StatefulSet.
pub(super) const DEPLOYMENT_KEYS: &[Key] = &[
    key("software", Text, Derived("unknown"), "The name of the software, such as \"etcd\". It is only shown."),
    key(
        "availability",
        OneOf(&["any-replica", "quorum", "failover", "fixed-primary"]),
        Default("any-replica"),
        "What the software needs to work: any one replica, a quorum of its voters, a primary that another replica replaces, or the pod with the lowest ordinal.",
    ),
    key(
        "software_group",
        Text,
        Derived("the workload alone"),
        "The name of the installation. Workloads of a namespace that have the same group share their voters.",
    ),
    key(
        "votes",
        Flag,
        Derived("true if availability is quorum"),
        "Whether the pods are voting members. If a group has voters, a failover needs their quorum too.",
    ),
    key("quorum_size", Count(1, COUNT_MAX), Derived("a majority"), "The number of voters that must be running."),
    key(
        "failover_time",
        Duration,
        Default("30s"),
        "With failover: the time from the loss of the primary until another replica has taken over. The default is assumed.",
    ),
    key(
        "switchover_time",
        Duration,
        Derived("failover_time"),
        "With failover: the time without a primary when its pod is deleted gracefully.",
    ),
    key(
        "more_replicas",
        OneOf(&["safe", "unsafe", "unknown"]),
        Default("unknown"),
        "Whether it is safe to raise the replica count and change nothing else.",
    ),
    key("more_replicas_reason", Text, Derived("none"), "The reason for more_replicas, which advice quotes."),
    key(
        "replicas_assumed",
        Flag,
        Default("false"),
        "Whether replicas is an assumption, because the manifest has no spec.replicas. Setting replicas clears it.",
    ),
    key(
        "one_per_node",
        Flag,
        Default("false"),
        "Whether replicas is replaced with the number of initial nodes that can run the pods. Such a Deployment serves the requests of a DaemonSet, whose pods it then has instead of its own.",
    ),
    key("daemon_set", Text, Derived("the entry's name"), "With one_per_node: the DaemonSet whose requests are served."),
];
