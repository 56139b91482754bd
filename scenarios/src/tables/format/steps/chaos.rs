//! The keys of the faults that chaos tools inject into individual pods, nodes and services.

use super::{
    ADDED_DELAY, EFFECT_DURATION, OPTIONAL_NODE_GROUP, OPTIONAL_ZONE, START_TIME, TARGET_COUNT, TARGET_PERCENTAGE,
    WORKLOAD, ZONE,
};
use crate::tables::format::IfAbsent::{Default, Derived, Required};
use crate::tables::format::ValueType::*;
use crate::tables::format::{Key, TableSchema, key};

/// The AWS services for which a fault can inject API failures.
pub(super) const AWS_SERVICES: &[&str] = &["ec2", "ecr.api", "ecr.dkr", "s3", "autoscaling"];

const OPTIONAL_WORKLOAD: Key =
    key("deployment", Text, Derived("the fault targets nodes"), "The workload whose pods are affected.");
const LATENCY: Key = key("latency", Duration, Required, "The latency added to each round trip, up to 1h.");

pub(super) static NETWORK_LATENCY: TableSchema = TableSchema {
    description: "Adds network latency to the selected pods, or to all pods on the selected nodes. It affects requests, calls, health checks, CoreDNS and webhooks.",
    keys: &[
        OPTIONAL_WORKLOAD,
        OPTIONAL_ZONE,
        OPTIONAL_NODE_GROUP,
        TARGET_PERCENTAGE,
        TARGET_COUNT,
        LATENCY,
        START_TIME,
        EFFECT_DURATION,
    ],
};

pub(super) static NETWORK_LOSS: TableSchema = TableSchema {
    description: "The selected pods, or all pods on the selected nodes, lose packets, which TCP retransmits.",
    keys: &[
        OPTIONAL_WORKLOAD,
        OPTIONAL_ZONE,
        OPTIONAL_NODE_GROUP,
        TARGET_PERCENTAGE,
        TARGET_COUNT,
        key("loss", Text, Required, "The percentage of round trips that lose a packet, such as \"15%\"."),
        START_TIME,
        EFFECT_DURATION,
    ],
};

pub(super) static NETWORK_PARTITION: TableSchema = TableSchema {
    description: "Isolates pods or nodes from the network. Kubelet probes still pass. An isolated node cannot reach the API server and becomes NotReady.",
    keys: &[
        OPTIONAL_WORKLOAD,
        OPTIONAL_ZONE,
        OPTIONAL_NODE_GROUP,
        TARGET_PERCENTAGE,
        TARGET_COUNT,
        START_TIME,
        EFFECT_DURATION,
    ],
};

pub(super) static NETWORK_PORT_BLACKHOLE: TableSchema = TableSchema {
    description: "Pods drop all packets to their serving port, including kubelet probes.",
    keys: &[WORKLOAD, OPTIONAL_ZONE, TARGET_PERCENTAGE, TARGET_COUNT, START_TIME, EFFECT_DURATION],
};

pub(super) static ZONE_SLOWDOWN: TableSchema = TableSchema {
    description: "Adds network latency to requests within a zone. For cross-zone requests, use zone.impair.",
    keys: &[ZONE, LATENCY, START_TIME, EFFECT_DURATION],
};

pub(super) static POD_STRESS: TableSchema = TableSchema {
    description: "Runs a process in each container that consumes CPU or memory. The HorizontalPodAutoscaler sees the CPU usage. The process ends when the container does.",
    keys: &[
        WORKLOAD,
        OPTIONAL_ZONE,
        TARGET_PERCENTAGE,
        TARGET_COUNT,
        key("cpu", Cpu, Derived("none"), "The CPU demand (workers times load), capped by the container's limit."),
        key("memory", Memory, Derived("none"), "The memory consumed in addition to the container's own usage."),
        START_TIME,
        EFFECT_DURATION,
    ],
};

pub(super) static NODE_STRESS: TableSchema = TableSchema {
    description: "Runs a process outside all pods that consumes CPU or memory. Pods still get their CPU requests, but are evicted under memory pressure.",
    keys: &[
        OPTIONAL_ZONE,
        OPTIONAL_NODE_GROUP,
        TARGET_PERCENTAGE,
        TARGET_COUNT,
        key("cpu", Text, Derived("none"), "The CPU demand as a percentage of allocatable CPU, such as \"90%\"."),
        key("memory", Text, Derived("none"), "The memory consumed as a percentage of allocatable memory."),
        START_TIME,
        EFFECT_DURATION,
    ],
};

pub(super) static POD_OOM: TableSchema = TableSchema {
    description: "With traffic: a container with too many requests in flight is OOMKilled. This also applies to new pods.",
    keys: &[
        WORKLOAD,
        key(
            "in_flight",
            Count(1, 1_000_000),
            Required,
            "The maximum number of active and queued requests that a container survives, checked every server.sync_period.",
        ),
        START_TIME,
        EFFECT_DURATION,
    ],
};

pub(super) static HTTP_FAULT: TableSchema = TableSchema {
    description: "Pods abort or delay requests. Kubelet probes still pass.",
    keys: &[
        WORKLOAD,
        OPTIONAL_ZONE,
        TARGET_PERCENTAGE,
        TARGET_COUNT,
        key("abort", Text, Derived("none"), "The percentage of requests that fail with HTTP 500."),
        key("delay", Duration, Derived("none"), "The delay added to each response, up to 1h."),
        START_TIME,
        EFFECT_DURATION,
    ],
};

pub(super) static DNS_ERROR: TableSchema = TableSchema {
    description: "Queries to the cluster DNS fail.",
    keys: &[
        key("share", Text, Default("100%"), "The percentage of queries that fail."),
        key(
            "answer",
            OneOf(&["refuses", "silent"]),
            Default("refuses"),
            "Whether a lookup fails immediately (refuses), or the resolver times out and retries (silent).",
        ),
        START_TIME,
        EFFECT_DURATION,
    ],
};

pub(super) static DNS_SLOW: TableSchema = TableSchema {
    description: "The cluster DNS responds slowly. A response that takes longer than coredns.client_timeout is lost.",
    keys: &[ADDED_DELAY, START_TIME, EFFECT_DURATION],
};

pub(super) static NODE_REBOOT: TableSchema = TableSchema {
    description: "Instances reboot without a drain. Their pods restart in place.",
    keys: &[OPTIONAL_ZONE, OPTIONAL_NODE_GROUP, TARGET_PERCENTAGE, TARGET_COUNT, START_TIME],
};

pub(super) static NODE_TAINT: TableSchema = TableSchema {
    description: "Taints nodes. Pods that do not tolerate the taint are not scheduled there, and with NoExecute they are evicted immediately.",
    keys: &[
        OPTIONAL_ZONE,
        OPTIONAL_NODE_GROUP,
        TARGET_PERCENTAGE,
        TARGET_COUNT,
        key("taint", Text, Required, "The taint, in kubectl syntax: \"chaos=true:NoSchedule\" or \"chaos:NoExecute\"."),
        START_TIME,
        EFFECT_DURATION,
    ],
};

pub(super) static DISK_FILL: TableSchema = TableSchema {
    description: "The root disks of nodes fill up. If less than eviction.disk_free remains, the kubelet reports DiskPressure and evicts pods.",
    keys: &[
        OPTIONAL_ZONE,
        OPTIONAL_NODE_GROUP,
        TARGET_PERCENTAGE,
        TARGET_COUNT,
        key("used", Text, Default("100%"), "The disk usage, as a percentage."),
        START_TIME,
        EFFECT_DURATION,
    ],
};

pub(super) static VOLUME_PAUSE_IO: TableSchema = TableSchema {
    description: "I/O stops on a StatefulSet's volumes. The pods hang, and restarting them does not help.",
    keys: &[WORKLOAD, OPTIONAL_ZONE, TARGET_PERCENTAGE, TARGET_COUNT, START_TIME, EFFECT_DURATION],
};

pub(super) static VOLUME_DETACH: TableSchema = TableSchema {
    description: "A StatefulSet's volumes are detached outside of Kubernetes. The pods crash until the volumes are attached again.",
    keys: &[WORKLOAD, OPTIONAL_ZONE, TARGET_PERCENTAGE, TARGET_COUNT, START_TIME, EFFECT_DURATION],
};

pub(super) static CLOUD_API_ERROR: TableSchema = TableSchema {
    description: "The regional API of an AWS service fails or throttles some calls. Each caller retries on its own schedule.",
    keys: &[
        key("service", OneOf(AWS_SERVICES), Required, "The service, as in aws_api.outage."),
        key("share", Text, Required, "The percentage of calls that still fail after SDK retries."),
        START_TIME,
        EFFECT_DURATION,
    ],
};

pub(super) static QUOTA_REACHED: TableSchema = TableSchema {
    description: "EC2 rejects launches that exceed the account's vCPU quota. Running instances are not affected.",
    keys: &[
        key(
            "vcpus",
            Count(0, 100_000_000),
            Default("0"),
            "The vCPU quota available to the cluster, including its running instances.",
        ),
        key(
            "spot",
            Flag,
            Default("false"),
            "Whether the quota applies to Spot Instances instead of On-Demand Instances.",
        ),
        START_TIME,
        EFFECT_DURATION,
    ],
};
