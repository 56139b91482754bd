//! The keys that describe calls between workloads: request classes, parallel stages, alternative calls, client-side
//! load balancing and maximum connection age.

use super::IfAbsent::{Default, Derived, Required};
use super::ValueType::*;
use super::{Key, TableSchema, key};

/// The keys that this module adds to a `[[traffic]]` table.
pub(super) const TRAFFIC_KEYS: &[Key] = &[
    key("class", Text, Derived("same as name"), "The request class. Calls and service times can depend on it."),
    key(
        "max_connection_age",
        Duration,
        Derived("parameter app_client.connection_age"),
        "How long a client reuses a connection, 1ms to 31d.",
    ),
    key(
        "measured",
        Flag,
        Default("false"),
        "Whether the rate comes from telemetry. Other traffic to the same workload replaces it.",
    ),
];

/// The keys that this module adds to a `[[calls]]` table.
pub(super) const CALL_KEYS: &[Key] = &[
    key("classes", Texts, Derived("all"), "The request classes that make this call."),
    key(
        "stage",
        Count(1, 1_000),
        Derived("after the previous call in the list"),
        "A caller makes calls with the same stage in parallel. Lower stages run first.",
    ),
    key(
        "one_of",
        Text,
        Derived("none"),
        "The name of a group of alternative calls. The caller makes exactly one call of the group per request.",
    ),
    key("weight", Count(0, 1_000_000), Default("1"), "With one_of: the relative probability of this call."),
    key(
        "balancing",
        OneOf(&["kube-proxy", "round-robin", "least-request", "random"]),
        Default("kube-proxy"),
        "How the target pod is chosen: by kube-proxy for each connection, or by a gRPC client for each call, using the DNS records of a headless Service.",
    ),
    key(
        "resolve_interval",
        Duration,
        Derived("30s, as in grpc-go"),
        "With client-side balancing: the minimum interval between DNS lookups, up to 1h.",
    ),
    key(
        "dns_ttl",
        Duration,
        Derived("5s, as in CoreDNS"),
        "With client-side balancing: how long DNS may return a stale list of pods, up to 1h.",
    ),
    key("max_connection_age", Duration, Derived("no limit"), "How long the caller reuses a connection, 1ms to 31d."),
    key(
        "guessed",
        Flag,
        Default("false"),
        "Whether the call was inferred from an address in a manifest. An inferred call is skipped if requests already reach its target.",
    ),
    key(
        "measured",
        Flag,
        Default("false"),
        "Whether the call was found in telemetry. A call of the same name without this key replaces it.",
    ),
];

/// The keys that this module adds to a Deployment or StatefulSet.
pub(super) const DEPLOYMENT_KEYS: &[Key] = &[
    key(
        "classes",
        Tables(&REQUEST_CLASS),
        Derived("none"),
        "With traffic: service time and CPU overrides for request classes.",
    ),
    key(
        "cpu_distribution",
        OneOf(&["proportional", "independent"]),
        Default("proportional"),
        "With traffic: whether a request's CPU time is a fixed part of its service time, or independent of it. In the second case, cpu_per_request can exceed the service time.",
    ),
    key(
        "cpu_variation",
        Text,
        Default("1"),
        "For an independent CPU time: its standard deviation divided by its mean, 0.1 to 10. It has a gamma distribution.",
    ),
    key(
        "operations",
        Tables(&OPERATION),
        Derived("none"),
        "With traffic: the kinds of requests that the workload serves, each with its own sequence of calls. At most 255.",
    ),
    key(
        "max_connection_age",
        Duration,
        Derived("no limit"),
        "With traffic: the connection age at which the server asks the client to reconnect (gRPC GOAWAY), 1ms to 31d.",
    ),
    key(
        "drops_abandoned",
        Flag,
        Default("false"),
        "With traffic: whether the server skips a queued request whose client has stopped waiting.",
    ),
    key(
        "warm_up",
        Duration,
        Derived("none"),
        "With traffic: the time from a container's first request until requests have their usual cost, up to 1h.",
    ),
    key(
        "warm_up_slowdown",
        Text,
        Derived("3x (assumed)"),
        "With warm_up: the factor on the service time and CPU time of the first request. It falls evenly to 1.",
    ),
    key(
        "fails_health_check",
        OneOf(&["never", "pre-stop", "sigterm"]),
        Default("never"),
        "With traffic: when a terminating pod starts to fail the load balancer's HTTP health checks while it keeps serving.",
    ),
];

pub(super) const DEPENDENCY_OPERATIONS_KEY: Key = key(
    "operations",
    Tables(&DEPENDENCY_OPERATION),
    Derived("none"),
    "The kinds of requests that the dependency serves, if they differ in latency. At most 255.",
);

const OPERATION_KEYS: &[Key] = &[
    key("name", Text, Required, "The name, by which a caller's step selects it."),
    key(
        "weight",
        Count(0, 1_000_000_000),
        Default("1"),
        "Its relative probability for a request whose caller selects no operation.",
    ),
    key(
        "service_time",
        Text,
        Derived("that of the workload or dependency"),
        "The time spent on a request, excluding calls: a duration or a distribution. The mean CPU time changes in proportion.",
    ),
];

const OPERATION_STEPS_KEYS: &[Key] = &[key(
    "steps",
    Tables(&OPERATION_STEP),
    Derived("none"),
    "Its calls, in order. They follow the workload's calls that are in no step of any operation.",
)];

static OPERATION: TableSchema =
    TableSchema { description: "A kind of request to a workload.", keys: keys![OPERATION_KEYS, OPERATION_STEPS_KEYS] };

static DEPENDENCY_OPERATION: TableSchema =
    TableSchema { description: "A kind of request to a dependency.", keys: OPERATION_KEYS };

static OPERATION_STEP: TableSchema = TableSchema {
    description: "A use of one of the workload's calls. All uses share the call's connections, timeout, retries and metrics.",
    keys: &[
        key("call", Text, Required, "The name of the call."),
        key("times", Count(1, 1_000), Default("1"), "How often the call is made in sequence."),
        key("fan_out", Count(1, 1_000), Default("1"), "The number of parallel calls each time."),
        key("share", Text, Default("100%"), "The probability of the call each time, if fan_out is 1."),
        key("parallel", Flag, Default("false"), "Whether it starts together with the last call of the previous step."),
        key("operation", Text, Derived("random, by weight"), "The operation of the called workload or dependency."),
    ],
};

static REQUEST_CLASS: TableSchema = TableSchema {
    description: "The service time and CPU time of one request class.",
    keys: &[
        key("name", Text, Required, "The class, as set in one or more traffic entries."),
        key(
            "service_time",
            Text,
            Derived("the workload's value"),
            "The time that a pod spends on a request, excluding calls: a duration or a distribution.",
        ),
        key(
            "cpu_per_request",
            Duration,
            Derived("the workload's value"),
            "The mean CPU time per request, included in the service time.",
        ),
    ],
};
