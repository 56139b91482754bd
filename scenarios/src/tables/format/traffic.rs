//! The keys of traffic, Services, load balancers and calls.

use super::IfAbsent::{Default, Derived, Required};
use super::ValueType::*;
use super::{IfAbsent, Key, TableSchema, calls, key, key_with_alias};
use crate::known::former_names::DURATION;

const NAMESPACE: Key = key("namespace", Text, Default("default"), "The namespace.");
const RETRIES: Key =
    key("retries", Count(0, 100), Derived("parameter app_client.retries"), "The maximum number of retries.");
const BACKOFF: Key = key(
    "backoff",
    Duration,
    Derived("parameter app_client.backoff"),
    "The delay before the first retry, up to 1h. It doubles with each retry.",
);
const RETRY_BUDGET: Key =
    key("retry_budget", Text, Derived("no limit"), "The maximum retries as a percentage of requests, such as \"10%\".");
const CONNECTION_REUSE: Key = key(
    "connections",
    OneOf(&["pooled", "per-request", "multiplexed"]),
    Default("pooled"),
    "How connections are used: HTTP/1.1 with keep-alive, a new connection for each attempt, or one connection for all requests (HTTP/2, gRPC).",
);
const TYPE_SPECIFIC_DEFAULT: IfAbsent = Derived("depends on type");

pub(super) static TRAFFIC: TableSchema = TableSchema {
    description: "Requests to an application, either open loop (rate or file) or closed loop (users).",
    keys: keys![TRAFFIC_KEYS, calls::TRAFFIC_KEYS],
};

const TRAFFIC_KEYS: &[Key] = &[
    key("name", Text, Required, "The name in metrics and reports."),
    key(
        "to",
        Text,
        Derived("same as name"),
        "The load balancer, Service, Deployment or route that receives the requests.",
    ),
    key(
        "via",
        OneOf(&["load-balancer", "proxy", "direct", "cluster-ip"]),
        Default("load-balancer"),
        "How requests reach the workload. load-balancer: from outside, through its load balancer, or else its route, or else an assumed ALB. proxy: always through its route. direct: bypassing any route. cluster-ip: from inside the cluster.",
    ),
    key(
        "rate",
        Text,
        Derived("set file or users instead"),
        "Requests per second, minute or hour, such as \"200/s\" or \"600/m\". With users, their maximum total rate.",
    ),
    key(
        "arrivals",
        OneOf(&["poisson", "even"]),
        Default("poisson"),
        "Whether requests arrive at random or evenly spaced.",
    ),
    key(
        "shape",
        OneOf(&["constant", "ramp", "spike", "daily"]),
        Default("constant"),
        "How the rate changes: not at all, rising permanently, rising temporarily, or following a sine wave.",
    ),
    key(
        "peak",
        Text,
        Derived("none"),
        "The peak rate of a ramp, spike or daily curve: a rate such as \"600/s\" or a multiple such as \"3x\".",
    ),
    key(
        "at",
        Duration,
        Derived("half the period for daily"),
        "When a ramp or spike starts, or when the daily curve peaks.",
    ),
    key("over", Duration, Derived("immediately"), "How long a ramp or spike takes to rise, and a spike to fall."),
    key_with_alias(DURATION, Duration, Derived("none"), "How long a spike stays at its peak."),
    key("period", Duration, Default("24h"), "The period of the daily curve, 1s to 31d."),
    key(
        "file",
        Text,
        Derived("set rate or users instead"),
        "A CSV file with the columns time_s and requests_per_s, relative to this file. Rates are interpolated linearly between rows.",
    ),
    key(
        "clients",
        Count(1, 1_000_000),
        Derived("parameter app_client.clients"),
        "The number of clients that share an open-loop rate.",
    ),
    key(
        "users",
        Count(1, 1_000_000),
        Derived("open loop"),
        "Closed loop: the number of users. Each user waits for a response before sending the next request.",
    ),
    key("think_time", Text, Default("1s"), "How long a user waits after each response: a duration or a distribution."),
    key("timeout", Duration, Derived("parameter app_client.timeout"), "The timeout of each attempt, 1ms to 1h."),
    RETRIES,
    BACKOFF,
    RETRY_BUDGET,
    CONNECTION_REUSE,
];

pub(super) static SERVICE: TableSchema = TableSchema {
    description: "A Service. Define one to put several workloads behind one name, to give a workload another name, or to set a traffic distribution.",
    keys: &[
        key("name", Text, Required, "The name, unique in the namespace."),
        NAMESPACE,
        key(
            "deployment",
            Text,
            Derived("same as name"),
            "The Deployment or StatefulSet whose pods the Service selects.",
        ),
        key(
            "selector",
            TextMap,
            Derived("set by deployment"),
            "The labels of the selected pods, which may belong to several Deployments and StatefulSets in the namespace.",
        ),
        key(
            "traffic_distribution",
            OneOf(&["PreferClose", "PreferSameZone", "PreferSameNode"]),
            Derived("any endpoint"),
            "The endpoints that kube-proxy prefers (trafficDistribution).",
        ),
    ],
};

pub(super) static LOAD_BALANCER: TableSchema = TableSchema {
    description: "A load balancer with one target group: a Service of type LoadBalancer, or an Ingress backend.",
    keys: &[
        key("name", Text, Required, "The name, unique in the namespace."),
        NAMESPACE,
        key("service", Text, Derived("same as name"), "The backend Service or Deployment."),
        key(
            "type",
            OneOf(&["alb", "nlb", "nlb-in-tree", "classic", "classic-http"]),
            Default("alb"),
            "alb and nlb are managed by the AWS Load Balancer Controller. nlb-in-tree, classic (TCP listener) and classic-http (HTTP listener) are managed by the cloud controller manager.",
        ),
        key("group", Text, Derived("a dedicated ALB"), "The IngressGroup. Its members share one ALB."),
        key(
            "target_type",
            OneOf(&["ip", "instance"]),
            Derived("ip for alb and nlb, otherwise instance"),
            "Whether the targets are pods (ip) or nodes (instance).",
        ),
        key(
            "external_traffic_policy",
            OneOf(&["Cluster", "Local"]),
            Default("Cluster"),
            "With instance targets: whether a node forwards to any pod, or only to its own.",
        ),
        key(
            "readiness_gate",
            Flag,
            Default("false"),
            "With ip targets: whether a new pod becomes Ready only after it is a healthy target.",
        ),
        key(
            "algorithm",
            OneOf(&["round_robin", "least_outstanding_requests", "weighted_random"]),
            TYPE_SPECIFIC_DEFAULT,
            "The routing algorithm of an ALB.",
        ),
        key(
            "slow_start",
            Duration,
            Derived("off"),
            "How long an ALB takes to ramp a new target up to full traffic, up to 15m.",
        ),
        key(
            "zones",
            Texts,
            Derived("all zones of the cluster"),
            "The zones in which the load balancer has a subnet. Targets in other zones get no requests. The members of a group share their zones.",
        ),
        key(
            "zone_count",
            Count(1, 100),
            Derived("the length of zones"),
            "The number of zones in which the load balancer has a subnet. Those that zones does not list are assumed.",
        ),
        key("target_zones", Texts, Derived("all"), "With instance targets: the zones whose nodes are targets."),
        key("secondary", Flag, Default("false"), "Whether traffic prefers another load balancer of the same Service."),
        key(
            "example",
            Flag,
            Default("false"),
            "Whether it only makes an example Deployment public. It is dropped, with that Deployment's pre_stop, if your files provide the cluster or the workloads, or if the Deployment has no pods.",
        ),
        key(
            "ports",
            Count(1, 1_000),
            Default("1"),
            "The number of ports. Each has a target group, which counts against AWS's quotas.",
        ),
        key(
            "rules",
            Count(1, 100_000),
            Derived("one for each port"),
            "The listener rules of an ALB that it needs, which count against AWS's quota.",
        ),
        key("cross_zone", Flag, TYPE_SPECIFIC_DEFAULT, "Whether cross-zone load balancing is enabled."),
        key(
            "zonal_shift",
            Flag,
            Derived("parameter elb.zonal_shift"),
            "Whether zonal shift is enabled. If it is disabled on any load balancer that receives traffic, no load balancer shifts.",
        ),
        key(
            "check_protocol",
            OneOf(&["HTTP", "TCP"]),
            TYPE_SPECIFIC_DEFAULT,
            "The health check protocol. An HTTP check queues behind requests. A TCP check needs only an open port.",
        ),
        key("check_interval", Duration, TYPE_SPECIFIC_DEFAULT, "The interval between health checks, 1s to 5m."),
        key("check_timeout", Duration, TYPE_SPECIFIC_DEFAULT, "The health check timeout, 1s to 2m."),
        key(
            "healthy_threshold",
            Count(1, 10),
            TYPE_SPECIFIC_DEFAULT,
            "The number of consecutive successful checks that make a target healthy.",
        ),
        key(
            "unhealthy_threshold",
            Count(1, 10),
            TYPE_SPECIFIC_DEFAULT,
            "The number of consecutive failed checks that make a target unhealthy.",
        ),
        key(
            "deregistration_delay",
            Duration,
            TYPE_SPECIFIC_DEFAULT,
            "How long after deregistration a target's connections are closed, up to 1h. An NLB closes them only if this key is set.",
        ),
        key("idle_timeout", Duration, TYPE_SPECIFIC_DEFAULT, "How long an idle connection stays open, 1s to 100m."),
        key(
            "capacity",
            Text,
            Derived("no limit"),
            "The request rate that the load balancer can handle before it scales, such as \"500/s\".",
        ),
    ],
};

pub(super) static CALL: TableSchema = TableSchema {
    description: "A call that a workload makes for each request, after its own processing. Without stages, calls run in the order of this list.",
    keys: keys![CALL_KEYS, calls::CALL_KEYS],
};

const CALL_KEYS: &[Key] = &[
    key("name", Text, Derived("FROM-TO"), "The name in metrics and reports."),
    key("from", Text, Required, "The calling Deployment."),
    key("to", Text, Required, "The called Service or Deployment."),
    key("fan_out", Count(1, 1_000), Default("1"), "The number of parallel calls. The request waits for all of them."),
    key("share", Text, Default("100%"), "The percentage of requests that make the call, if fan_out is 1."),
    key("required", Flag, Default("true"), "Whether the request fails if the call fails."),
    key("timeout", Duration, Derived("parameter app_client.call_timeout"), "The timeout of each attempt, 1ms to 1h."),
    RETRIES,
    BACKOFF,
    RETRY_BUDGET,
    CONNECTION_REUSE,
];

/// Source of the defaults: kubernetes/kubernetes, pkg/apis/core/v1/defaults.go, SetDefaults_Probe.
pub(super) static PROBE: TableSchema = TableSchema {
    description: "An HTTP or gRPC probe. It queues behind the requests of a busy pod.",
    keys: &[
        key("period", Duration, Default("10s"), "The interval between probes, 1s to 1h (periodSeconds)."),
        key(
            "timeout",
            Duration,
            Default("1s"),
            "How long the kubelet waits for a response, 1s to 1h (timeoutSeconds).",
        ),
        key(
            "failures",
            Count(1, 1_000),
            Default("3"),
            "The number of consecutive failures after which the probe has failed (failureThreshold).",
        ),
    ],
};
