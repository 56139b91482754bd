//! The keys of the tables `[service_limits]` and `[normal_operation]`.

use super::IfAbsent::Derived;
use super::ValueType::{FlagOrTable, Table, Text, TextMap, Texts};
use super::{Key, TableSchema, key};

pub(crate) const NORMAL_OPERATION: &str = "normal_operation";

/// The keys that this module adds to the top level of a scenario.
pub(super) const TOP_LEVEL_KEYS: &[Key] = &[
    key(
        "service_limits",
        FlagOrTable(&SERVICE_LIMITS),
        Derived("the default limits"),
        "The downtime that each service may have, in addition to the objectives. false turns the limits off.",
    ),
    key(
        NORMAL_OPERATION,
        Table(&NORMAL_TARGETS),
        Derived("none"),
        "The targets of the traffic while nothing fails. Unlike objectives, they leave incidents to service_limits.",
    ),
];

static NORMAL_TARGETS: TableSchema = TableSchema {
    description: "The targets that each traffic source must meet until the first fault or change, or in a whole run without one. Benchmark suites keep their own targets.",
    keys: &[
        key("availability", Text, Derived("none"), "The least share of requests that succeed, such as \"99.9%\"."),
        key("p50", Text, Derived("none"), "The highest median latency, such as \"80ms\"."),
        key("p95", Text, Derived("none"), "The highest 95th percentile of latency."),
        key("p99", Text, Derived("none"), "The highest 99th percentile of latency, such as \"250ms\"."),
    ],
};

static SERVICE_LIMITS: TableSchema = TableSchema {
    description: "The total time for which a service may be down in one run. Each limit is a duration, or \"none\". The most specific limit applies.",
    keys: &[
        key("public", Text, Derived("1m"), "The limit of services that a load balancer, Ingress or route leads to."),
        key("other", Text, Derived("10m"), "The limit of all other services, and of dependencies."),
        key("namespaces", TextMap, Derived("none"), "The limit of the services in each namespace."),
        key("services", TextMap, Derived("none"), "The limits of single services, by NAME or NAMESPACE/NAME."),
        key("time_lost", Table(&TIME_LOST), Derived("the limits on downtime"), "The limits on time lost."),
        key(
            "error_rate",
            Text,
            Derived("75%"),
            "The percentage of failed requests from which a service is down, 1% to 100%.",
        ),
        key(
            "accepted",
            TextMap,
            Derived("none"),
            "The weaknesses that do not fail `ekssim audit`, each by its name and with a reason.",
        ),
        key(
            "public_services",
            Texts,
            Derived("none"),
            "Services that count as public although nothing in the input leads to them. NAMESPACE/* selects a whole namespace.",
        ),
        key(
            "internal_services",
            Texts,
            Derived("none"),
            "Services that do not count as public although a load balancer, Ingress or route leads to them. NAMESPACE/* selects a whole namespace.",
        ),
    ],
};

static TIME_LOST: TableSchema = TableSchema {
    description: "The time that a service may lose in one run: the failed share of its requests, summed over time. Without a limit here, a default limit on downtime applies, and more than one that you set leaves the verdict open.",
    keys: &[
        key("public", Text, Derived("as for downtime"), "The limit of public services."),
        key("other", Text, Derived("as for downtime"), "The limit of all other services, and of dependencies."),
        key("namespaces", TextMap, Derived("none"), "The limit of the services in each namespace."),
        key("services", TextMap, Derived("none"), "The limits of single services, by NAME or NAMESPACE/NAME."),
    ],
};
