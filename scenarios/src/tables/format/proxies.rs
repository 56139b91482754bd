//! The scenario keys for in-cluster proxies such as ingress-nginx, for proxy routes, and for a service mesh.

use super::IfAbsent::{Default, Derived, Required};
use super::ValueType::*;
use super::{IfAbsent, Key, TableSchema, key};

const NAME: Key = key("name", Text, Required, "The name, unique in the namespace.");
const NAMESPACE: Key = key("namespace", Text, Default("default"), "The namespace.");
const DEFAULT_FROM_PRESET: IfAbsent = Derived("the preset's value");
const DEFAULT_FROM_PROXY: IfAbsent = Derived("the value of the proxy or its preset");

/// The keys that this module adds to the top level of a scenario.
pub(super) const TOP_LEVEL_KEYS: &[Key] = &[
    key(
        "proxies",
        Tables(&PROXY),
        Derived("none"),
        "Proxies that run in pods: ingress controllers, gateways and sidecars.",
    ),
    key("routes", Tables(&ROUTE), Derived("none"), "The backends to which each proxy forwards requests."),
    key(
        "mesh_policies",
        Tables(&MESH_POLICY),
        Derived("none"),
        "How the proxies of a service mesh send requests to a Service.",
    ),
    key(
        "unknown_entries",
        Tables(&UNSUPPORTED_ENTRY_POINT),
        Derived("none"),
        "Workloads whose traffic enters through a component that is not simulated.",
    ),
];

pub(super) const DEPLOYMENT_KEYS: &[Key] = &[key(
    "sidecar",
    Text,
    Derived("none"),
    "The sidecar proxy in each pod: the name of an entry in proxies, or the preset \"istio-sidecar\". Include its requests in cpu and memory.",
)];

/// The keys for request timeouts and retries, as an Istio VirtualService or an Ingress configures them.
const TIMEOUT_AND_RETRY_KEYS: &[Key] = &[
    key(
        "timeout",
        Duration,
        DEFAULT_FROM_PROXY,
        "The timeout of a request including all retries, up to 1h. 0s disables it.",
    ),
    key("try_timeout", Duration, DEFAULT_FROM_PROXY, "The timeout of each attempt, up to 1h. 0s disables it."),
    key(
        "retries",
        Count(0, 100),
        DEFAULT_FROM_PROXY,
        "The maximum number of retries. Each retry goes to another pod if there is one.",
    ),
    key(
        "retry_on",
        Texts,
        DEFAULT_FROM_PROXY,
        "The conditions to retry on: \"connect-failure\", \"reset\", \"timeout\" (of an attempt), \"500\", \"502\", \"503\", \"504\", or \"5xx\" for all four status codes.",
    ),
    key(
        "retry_within",
        Duration,
        DEFAULT_FROM_PROXY,
        "The time after the first attempt within which a retry may start, up to 1h. 0s means no limit.",
    ),
    key(
        "non_idempotent",
        Text,
        DEFAULT_FROM_PROXY,
        "The percentage of requests that are not retried once sent, like POST requests in nginx.",
    ),
    key(
        "backoff",
        Duration,
        DEFAULT_FROM_PROXY,
        "The delay before the first retry, up to 1h. It doubles with each retry.",
    ),
];

/// The keys for connections to backends and load balancing, as an Istio DestinationRule configures them.
const DESTINATION_RULE_KEYS: &[Key] = &[
    key("connect_timeout", Duration, DEFAULT_FROM_PROXY, "The timeout for opening a connection to a pod, 1ms to 1h."),
    key(
        "upstream",
        OneOf(&["pods", "cluster-ip"]),
        DEFAULT_FROM_PROXY,
        "Whether the proxy picks a pod for each request, or leaves the choice to kube-proxy for each connection.",
    ),
    key(
        "balancing",
        OneOf(&["round-robin", "least-request", "random"]),
        DEFAULT_FROM_PROXY,
        "The load balancing algorithm.",
    ),
    key(
        "locality",
        Flag,
        DEFAULT_FROM_PROXY,
        "Whether the proxy prefers the pods in its own zone while enough are healthy.",
    ),
    key("outlier_detection", Table(&OUTLIER_DETECTION), Derived("off"), "Ejection of pods that fail repeatedly."),
    key(
        "keep_alive",
        Duration,
        DEFAULT_FROM_PROXY,
        "How long the proxy keeps an idle connection to a pod, up to 24h. With 0s, each attempt opens a new connection.",
    ),
];

const BACKENDS: Key =
    key("backends", Tables(&BACKEND), Derived("one Service"), "Several backends that receive requests by weight.");

const PROXY_KEYS: &[Key] = &[
    NAME,
    NAMESPACE,
    key(
        "preset",
        OneOf(&["ingress-nginx", "istio-gateway", "istio-sidecar", "generic"]),
        Derived("same as name if that is a preset, otherwise generic"),
        "The software whose defaults apply. generic has the defaults of plain Envoy.",
    ),
    key("deployment", Text, Derived("same as name"), "The workload that runs the proxy. A sidecar has none."),
    key(
        "control_plane",
        Text,
        Derived("the proxy watches the API server directly"),
        "The workload that sends endpoints to the proxy, such as istiod. While it has no serving pod, the proxy gets no endpoint updates.",
    ),
    key(
        "endpoint_lag",
        Text,
        DEFAULT_FROM_PRESET,
        "How long an endpoint change takes to reach the proxy: a duration or a distribution.",
    ),
    key(
        "shutdown_delay",
        Duration,
        DEFAULT_FROM_PRESET,
        "How long the proxy keeps serving normally after SIGTERM, up to 1h.",
    ),
    key(
        "drain_time",
        Duration,
        DEFAULT_FROM_PRESET,
        "How long the proxy then drains connections before it exits, up to 1h.",
    ),
    key(
        "accept_time",
        Duration,
        DEFAULT_FROM_PRESET,
        "How long a gateway still accepts connections while it drains, up to 1h.",
    ),
    key(
        "native",
        Flag,
        Default("false"),
        "For a sidecar: whether it is a native sidecar, which stops after the application.",
    ),
    key("latency", Duration, DEFAULT_FROM_PRESET, "The latency that the proxy adds to a request, up to 1s."),
    key("cpu_per_request", Duration, DEFAULT_FROM_PRESET, "The proxy's CPU time per request, up to 1s."),
];

static PROXY: TableSchema = TableSchema {
    description: "A proxy that runs in pods. Its timeouts, retries and load balancing are the defaults for its routes.",
    keys: keys![PROXY_KEYS, TIMEOUT_AND_RETRY_KEYS, DESTINATION_RULE_KEYS],
};

const ROUTE_KEYS: &[Key] = &[
    NAME,
    NAMESPACE,
    key("proxy", Text, Derived("the only proxy that is not a sidecar"), "The proxy that serves this route."),
    key("service", Text, Derived("same as name"), "The backend Service or Deployment, which may be another proxy."),
    BACKENDS,
];

static ROUTE: TableSchema = TableSchema {
    description: "A proxy route: an Ingress backend, or a rule of an HTTPRoute or of a gateway's VirtualService.",
    keys: keys![ROUTE_KEYS, TIMEOUT_AND_RETRY_KEYS, DESTINATION_RULE_KEYS],
};

const MESH_POLICY_KEYS: &[Key] =
    &[key("name", Text, Required, "The Service or Deployment that the policy applies to."), NAMESPACE, BACKENDS];

static MESH_POLICY: TableSchema = TableSchema {
    description: "The VirtualService and DestinationRule of a Service. Sidecars apply all keys. Istio gateways apply only connect_timeout, upstream, balancing, locality, outlier_detection and keep_alive.",
    keys: keys![MESH_POLICY_KEYS, TIMEOUT_AND_RETRY_KEYS, DESTINATION_RULE_KEYS],
};

static BACKEND: TableSchema = TableSchema {
    description: "One of several weighted backends.",
    keys: &[
        key("service", Text, Derived("deployment"), "The Service or Deployment that receives the requests."),
        key(
            "deployment",
            Text,
            Derived("service"),
            "The Deployment that receives the requests, even if a Service has the same name.",
        ),
        key("weight", Count(0, 1_000_000), Default("1"), "The weight, relative to the other backends."),
    ],
};

/// Source of the defaults: envoyproxy/envoy, api/envoy/config/cluster/v3/outlier_detection.proto.
static OUTLIER_DETECTION: TableSchema = TableSchema {
    description: "Outlier detection. Each proxy pod ejects endpoints independently.",
    keys: &[
        key(
            "consecutive_errors",
            Count(0, 1_000_000),
            Default("5"),
            "The number of consecutive errors that ejects a pod. 0 disables ejection.",
        ),
        key(
            "interval",
            Duration,
            Default("10s"),
            "The interval between checks for ejected pods to restore, 1ms to 1h.",
        ),
        key("base_ejection_time", Duration, Default("30s"), "The duration of a pod's first ejection, 1ms to 1h."),
        key(
            "max_ejection_percent",
            Count(0, 100),
            Default("10"),
            "The maximum percentage of pods that can be ejected.",
        ),
        key(
            "min_health_percent",
            Count(0, 100),
            Default("0"),
            "If the percentage of healthy pods is lower than this, ejected pods receive requests again.",
        ),
    ],
};

static UNSUPPORTED_ENTRY_POINT: TableSchema = TableSchema {
    description: "An entry point that is not simulated. Traffic to its workload goes through an assumed ALB, with a warning.",
    keys: &[
        key("name", Text, Required, "The backend Service or Deployment."),
        NAMESPACE,
        key("entry", Text, Required, "A description, such as \"Ingress class traefik\"."),
        key("place", Text, Derived("none"), "The file and line that define the entry point."),
        key(
            "broken",
            Text,
            Derived("none"),
            "Why the entry point leads to no pod. Traffic from outside to the workload is then an error.",
        ),
    ],
};
