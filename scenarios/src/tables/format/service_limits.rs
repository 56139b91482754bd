//! The keys of the table `[service_limits]`.

use super::IfAbsent::Derived;
use super::ValueType::{FlagOrTable, Table, Text, TextMap, Texts};
use super::{Key, TableSchema, key};

/// The keys that this module adds to the top level of a scenario.
pub(super) const TOP_LEVEL_KEYS: &[Key] = &[key(
    "service_limits",
    FlagOrTable(&SERVICE_LIMITS),
    Derived("no limits"),
    "The downtime that each service may have, in addition to the objectives. true or an empty table selects the default limits.",
)];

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
