//! The keys of dependencies outside the cluster.

use super::Absent::{Refused, Then};
use super::Kind::{Count, Duration, OneOf, Tables, Text, Texts};
use super::{Key, Shape, key};

/// Keys of a scenario.
pub(super) const TOP_LEVEL: &[Key] = &[key(
    "dependencies",
    Tables(&DEPENDENCY),
    Then("none"),
    "Databases, caches and other services outside the cluster.",
)];

const BY_TYPE: super::Absent = Then("as its type says");

static DEPENDENCY: Shape = Shape {
    about: "A database, cache or other service outside the cluster: a primary, and standbys that can take its place.",
    keys: &[
        key("name", Text, Refused, "Its name in calls, faults, metrics and reports."),
        key(
            "type",
            OneOf(&["rds", "rds-multi-az", "rds-multi-az-cluster", "aurora", "elasticache", "zonal", "regional"]),
            Refused,
            "What it is, which sets the defaults. A regional service has no zone.",
        ),
        key(
            "zone",
            Text,
            Then("drawn for each replication"),
            "The zone of the primary: a letter, a name or \"first\".",
        ),
        key("standby_zones", Texts, Then("drawn"), "The zones of the standbys, in the order of promotion."),
        key(
            "standbys",
            Count(0, 15),
            Then("as its type or standby_zones says, or else 0"),
            "The replicas that can be promoted automatically.",
        ),
        key("zones", Texts, Then("the cluster's zones"), "The zones from which those of instances are drawn."),
        key(
            "failover_time",
            Text,
            BY_TYPE,
            "From the loss of the primary until a standby takes writes: a time or a distribution.",
        ),
        key(
            "detection_time",
            Duration,
            Then("10s"),
            "How long the primary may be cut off before a failover begins; part of failover_time.",
        ),
        key(
            "restart_time",
            Text,
            Then("uniform(2m, 10m)"),
            "From the return of power, or a failure of the primary, until that instance takes writes again.",
        ),
        key("dns_ttl", Duration, Then("5s"), "The TTL of its DNS record."),
        key("latency", Text, BY_TYPE, "Its own time for a call, without the network: a time or a distribution."),
        key(
            "request_bytes",
            Count(0, 1 << 30),
            Then("as server.request_bytes says"),
            "The bytes of a call and its response, for the cost of traffic between zones.",
        ),
        key("client_dns_cache", Duration, Then("0s"), "How long its clients keep an address beyond the TTL."),
        key(
            "client_dead_after",
            Duration,
            Then("10s"),
            "How long its clients keep a connection to a silent instance. Without a socket timeout, Linux takes 924s.",
        ),
    ],
};
