//! The keys of the faults that chaos tools inject into single pods, nodes and services.

use super::{ANY_GROUP, ANY_ZONE, AT, BY, COUNT, LASTS, SHARE, WORKLOAD, ZONE};
use crate::scenario::format::Absent::{Default, Refused, Then};
use crate::scenario::format::Kind::*;
use crate::scenario::format::{Key, Shape, key};

/// The services whose API can fail.
pub(super) const AWS_SERVICES: &[&str] = &["ec2", "ecr.api", "ecr.dkr", "s3", "autoscaling"];

const ANY_WORKLOAD: Key =
    key("deployment", Text, Then("the fault strikes nodes"), "The workload whose pods it strikes.");
const LATENCY: Key = key("latency", Duration, Refused, "The time added to each round trip, 1h at most.");

pub(super) static NETWORK_LATENCY: Shape = Shape {
    about: "Pods, or all pods of some nodes, get network latency: on requests, calls, health checks, and as CoreDNS or a webhook.",
    keys: &[ANY_WORKLOAD, ANY_ZONE, ANY_GROUP, SHARE, COUNT, LATENCY, AT, LASTS],
};

pub(super) static NETWORK_LOSS: Shape = Shape {
    about: "Pods, or all pods of some nodes, lose packets, which TCP retransmits.",
    keys: &[
        ANY_WORKLOAD,
        ANY_ZONE,
        ANY_GROUP,
        SHARE,
        COUNT,
        key("loss", Text, Refused, "The share of round trips that lose a packet, such as \"15%\"."),
        AT,
        LASTS,
    ],
};

pub(super) static NETWORK_PARTITION: Shape = Shape {
    about: "Pods or nodes are cut off. The kubelet's probes still pass; a node loses the API server and turns NotReady.",
    keys: &[ANY_WORKLOAD, ANY_ZONE, ANY_GROUP, SHARE, COUNT, AT, LASTS],
};

pub(super) static NETWORK_PORT_BLACKHOLE: Shape = Shape {
    about: "Pods drop every packet to the port that they serve, the kubelet's probes included.",
    keys: &[WORKLOAD, ANY_ZONE, SHARE, COUNT, AT, LASTS],
};

pub(super) static ZONE_SLOWDOWN: Shape = Shape {
    about: "With traffic: requests that stay inside a zone get network latency. For those that cross its border, see zone.impair.",
    keys: &[ZONE, LATENCY, AT, LASTS],
};

pub(super) static POD_STRESS: Shape = Shape {
    about: "A process in each container uses CPU, which the HorizontalPodAutoscaler sees, or memory. It ends if the container does.",
    keys: &[
        WORKLOAD,
        ANY_ZONE,
        SHARE,
        COUNT,
        key("cpu", Cpu, Then("none"), "The CPU that it wants, within the limit of the container: workers times load."),
        key("memory", Memory, Then("none"), "The memory that it takes on top of what the container uses."),
        AT,
        LASTS,
    ],
};

pub(super) static NODE_STRESS: Shape = Shape {
    about: "A process outside all pods uses CPU or memory. Pods keep the CPU that they request, and are evicted for memory.",
    keys: &[
        ANY_ZONE,
        ANY_GROUP,
        SHARE,
        COUNT,
        key("cpu", Text, Then("none"), "The share of the allocatable CPU that it wants, such as \"90%\"."),
        key("memory", Text, Then("none"), "The share of the allocatable memory that it takes."),
        AT,
        LASTS,
    ],
};

pub(super) static POD_OOM: Shape = Shape {
    about: "With traffic: a container that holds too many requests is OOM-killed. This holds for new pods too.",
    keys: &[
        WORKLOAD,
        key(
            "in_flight",
            Count(1, 1_000_000),
            Refused,
            "The most requests that it survives, in service and queued; checked every server.sync_period.",
        ),
        AT,
        LASTS,
    ],
};

pub(super) static HTTP_FAULT: Shape = Shape {
    about: "With traffic: pods abort requests or answer late; the kubelet's probes pass.",
    keys: &[
        WORKLOAD,
        ANY_ZONE,
        SHARE,
        COUNT,
        key("abort", Text, Then("none"), "The share of their requests that end in a 500."),
        key("delay", Duration, Then("none"), "The delay added to each answer, 1h at most."),
        AT,
        LASTS,
    ],
};

pub(super) static DNS_ERROR: Shape = Shape {
    about: "Queries to the cluster's DNS fail.",
    keys: &[
        key("share", Text, Default("100%"), "The share of the queries."),
        key(
            "answer",
            OneOf(&["refuses", "silent"]),
            Default("refuses"),
            "Whether the look-up fails at once, or the resolver waits for its time-out and asks again.",
        ),
        AT,
        LASTS,
    ],
};

pub(super) static DNS_SLOW: Shape = Shape {
    about: "The cluster's DNS answers late; beyond coredns.client_timeout the answer is lost.",
    keys: &[BY, AT, LASTS],
};

pub(super) static NODE_REBOOT: Shape = Shape {
    about: "Instances reboot without a drain; their pods restart in place.",
    keys: &[ANY_ZONE, ANY_GROUP, SHARE, COUNT, AT],
};

pub(super) static NODE_TAINT: Shape = Shape {
    about: "Nodes get a taint. Pods that do not tolerate it stay away, and with NoExecute are deleted at once.",
    keys: &[
        ANY_ZONE,
        ANY_GROUP,
        SHARE,
        COUNT,
        key("taint", Text, Refused, "As kubectl takes it: \"chaos=true:NoSchedule\" or \"chaos:NoExecute\"."),
        AT,
        LASTS,
    ],
};

pub(super) static DISK_FILL: Shape = Shape {
    about: "The root disks of nodes fill up. With less than eviction.disk_free left, kubelets report DiskPressure and evict pods.",
    keys: &[
        ANY_ZONE,
        ANY_GROUP,
        SHARE,
        COUNT,
        key("used", Text, Default("100%"), "How full the disks are."),
        AT,
        LASTS,
    ],
};

pub(super) static VOLUME_PAUSE_IO: Shape = Shape {
    about: "The volumes of a StatefulSet complete no I/O: their pods hang, and no restart helps.",
    keys: &[WORKLOAD, ANY_ZONE, SHARE, COUNT, AT, LASTS],
};

pub(super) static VOLUME_DETACH: Shape = Shape {
    about: "The volumes of a StatefulSet are detached behind Kubernetes' back: their pods crash until they are attached again.",
    keys: &[WORKLOAD, ANY_ZONE, SHARE, COUNT, AT, LASTS],
};

pub(super) static CLOUD_API_ERROR: Shape = Shape {
    about: "The regional API of an AWS service fails or throttles some calls; each caller retries at its own pace.",
    keys: &[
        key("service", OneOf(AWS_SERVICES), Refused, "The service, as in aws_api.outage."),
        key("share", Text, Refused, "The share of the calls that fail even after the retries of the SDK."),
        AT,
        LASTS,
    ],
};

pub(super) static QUOTA_REACHED: Shape = Shape {
    about: "EC2 refuses launches beyond the account's vCPU quota; what runs is not touched.",
    keys: &[
        key(
            "vcpus",
            Count(0, 100_000_000),
            Default("0"),
            "The vCPUs that the quota leaves for the cluster, its running instances included.",
        ),
        key("spot", Flag, Default("false"), "Whether it is the quota of Spot instances rather than On-Demand ones."),
        AT,
        LASTS,
    ],
};
