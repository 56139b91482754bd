//! The keys of proxies that run in pods, of their routes, and of a service mesh.

use super::Absent::{Default, Refused, Then};
use super::Kind::*;
use super::{Absent, Key, Shape, key};

const NAME: Key = key("name", Text, Refused, "Its name, unique in its namespace.");
const NAMESPACE: Key = key("namespace", Text, Default("default"), "Its namespace.");
const BY_PRESET: Absent = Then("that of the preset");
const INHERITED: Absent = Then("that of the proxy or its preset");

/// The lists of a scenario and of a variant.
pub(super) const TOP_LEVEL: &[Key] = &[
    key("proxies", Tables(&PROXY), Then("none"), "Proxies that run in pods: ingress controllers, gateways, sidecars."),
    key("routes", Tables(&ROUTE), Then("none"), "The backends to which each proxy forwards requests."),
    key("mesh_policies", Tables(&MESH_POLICY), Then("none"), "How the proxies of a mesh send requests to a Service."),
    key(
        "unknown_entries",
        Tables(&UNKNOWN_ENTRY),
        Then("none"),
        "Workloads whose traffic enters through something that is not modelled.",
    ),
];

pub(super) const DEPLOYMENT: &[Key] = &[key(
    "sidecar",
    Text,
    Then("none"),
    "The proxy in each of its pods: an entry of proxies, or \"istio-sidecar\" for that preset. Include its requests in cpu and memory.",
)];

/// What a VirtualService or an Ingress says about a request.
const REQUEST_POLICY: &[Key] = &[
    key("timeout", Duration, INHERITED, "The timeout of a request with all its retries, up to 1h; 0s for none."),
    key("try_timeout", Duration, INHERITED, "The timeout of each attempt, up to 1h; 0s for none."),
    key("retries", Count(0, 100), INHERITED, "Attempts after the first, each on another pod if there is one."),
    key(
        "retry_on",
        Texts,
        INHERITED,
        "What is retried: \"connect-failure\", \"reset\", \"timeout\" (of an attempt), \"500\", \"502\", \"503\", \"504\", or \"5xx\" for all four.",
    ),
    key(
        "retry_within",
        Duration,
        INHERITED,
        "No retry starts later than this after the first attempt, up to 1h; 0s for no limit.",
    ),
    key(
        "non_idempotent",
        Text,
        INHERITED,
        "The share of requests that are not retried once they are sent, as POST in nginx.",
    ),
    key(
        "backoff",
        Duration,
        INHERITED,
        "The delay before the first retry, up to 1h; it doubles with each further one.",
    ),
];

/// What a DestinationRule says about the pods of a Service.
const DESTINATION_POLICY: &[Key] = &[
    key("connect_timeout", Duration, INHERITED, "The timeout for opening a connection to a pod, 1ms to 1h."),
    key(
        "upstream",
        OneOf(&["pods", "cluster-ip"]),
        INHERITED,
        "Whether the proxy picks a pod for each request, or leaves the choice to kube-proxy for each connection.",
    ),
    key("balancing", OneOf(&["round-robin", "least-request", "random"]), INHERITED, "How the proxy picks a pod."),
    key("locality", Flag, INHERITED, "Whether the proxy prefers the pods in its own zone while enough are healthy."),
    key("outlier_detection", Table(&OUTLIER_DETECTION), Then("off"), "Ejection of pods that fail repeatedly."),
    key(
        "keep_alive",
        Duration,
        INHERITED,
        "How long the proxy keeps an idle connection to a pod, up to 24h; 0s for a new connection for each attempt.",
    ),
];

const BACKENDS: Key =
    key("backends", Tables(&BACKEND), Then("one Service"), "Several backends that share the requests by weight.");

const PROXY_KEYS: &[Key] = &[
    NAME,
    NAMESPACE,
    key(
        "preset",
        OneOf(&["ingress-nginx", "istio-gateway", "istio-sidecar", "generic"]),
        Then("its name if that is a preset, else generic"),
        "The program whose defaults it has; generic has those of plain Envoy.",
    ),
    key("deployment", Text, Then("its name"), "The workload that runs it. A sidecar has none."),
    key(
        "control_plane",
        Text,
        Then("it watches the API server itself"),
        "The workload that sends it endpoints, such as istiod. Its lists freeze while that has no serving pod.",
    ),
    key("endpoint_lag", Text, BY_PRESET, "How long a change of endpoints takes to reach it: a time or a distribution."),
    key("shutdown_delay", Duration, BY_PRESET, "How long it goes on as usual after SIGTERM, up to 1h."),
    key("drain_time", Duration, BY_PRESET, "How long it then drains until it exits, up to 1h."),
    key("accept_time", Duration, BY_PRESET, "How long a gateway still accepts connections while it drains, up to 1h."),
    key("native", Flag, Default("false"), "For a sidecar: whether it stops only after the application has."),
    key("latency", Duration, BY_PRESET, "The time that it adds to a request, up to 1s."),
    key("cpu_per_request", Duration, BY_PRESET, "The CPU time that it uses for a request, up to 1s."),
];

static PROXY: Shape = Shape {
    about: "A proxy that runs in pods. Its timeouts, retries and balancing are the defaults of its routes.",
    keys: keys![PROXY_KEYS, REQUEST_POLICY, DESTINATION_POLICY],
};

const ROUTE_KEYS: &[Key] = &[
    NAME,
    NAMESPACE,
    key("proxy", Text, Then("the only one that is no sidecar"), "The proxy that has this route."),
    key("service", Text, Then("its name"), "The Service or Deployment behind it, which may be another proxy's."),
    BACKENDS,
];

static ROUTE: Shape = Shape {
    about: "A route of a proxy: a backend of an Ingress, or a rule of an HTTPRoute or of a gateway's VirtualService.",
    keys: keys![ROUTE_KEYS, REQUEST_POLICY, DESTINATION_POLICY],
};

const MESH_POLICY_KEYS: &[Key] =
    &[key("name", Text, Refused, "The Service or Deployment that it applies to."), NAMESPACE, BACKENDS];

static MESH_POLICY: Shape = Shape {
    about: "The VirtualService and DestinationRule of a Service. Sidecars follow all of it; Istio gateways follow the keys from connect_timeout on.",
    keys: keys![MESH_POLICY_KEYS, REQUEST_POLICY, DESTINATION_POLICY],
};

static BACKEND: Shape = Shape {
    about: "One of several weighted backends.",
    keys: &[
        key("service", Text, Then("deployment"), "The Service or Deployment that gets the requests."),
        key("deployment", Text, Then("service"), "The Deployment that gets them, even if a Service has the same name."),
        key("weight", Count(0, 1_000_000), Default("1"), "Its part of the requests, relative to the other backends."),
    ],
};

/// Source of the defaults: envoyproxy/envoy, api/envoy/config/cluster/v3/outlier_detection.proto.
static OUTLIER_DETECTION: Shape = Shape {
    about: "Outlier detection, which each pod of a proxy does for itself.",
    keys: &[
        key("consecutive_errors", Count(0, 1_000_000), Default("5"), "Errors in a row that eject a pod; 0 for never."),
        key("interval", Duration, Default("10s"), "Time between two checks for pods to bring back, 1ms to 1h."),
        key("base_ejection_time", Duration, Default("30s"), "The length of a pod's first ejection, 1ms to 1h."),
        key("max_ejection_percent", Count(0, 100), Default("10"), "The most pods that may be ejected, in percent."),
        key(
            "min_health_percent",
            Count(0, 100),
            Default("0"),
            "With fewer healthy pods than this, in percent, ejected pods get requests again.",
        ),
    ],
};

static UNKNOWN_ENTRY: Shape = Shape {
    about: "An entry that is not modelled. Traffic to its workload goes through an assumed ALB, with a warning.",
    keys: &[
        key("name", Text, Refused, "The Service or Deployment behind it."),
        NAMESPACE,
        key("entry", Text, Refused, "What it is, such as \"Ingress class traefik\"."),
        key("place", Text, Then("none"), "The file and the line that describe it."),
    ],
};
