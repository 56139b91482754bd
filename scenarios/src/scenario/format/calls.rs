//! The keys of call graphs: request classes, stages, alternatives, client-side balancing and the age of connections.

use super::Absent::{Default, Refused, Then};
use super::Kind::*;
use super::{Key, Shape, key};

pub(super) const TRAFFIC: &[Key] = &[
    key("class", Text, Then("its name"), "The class of its requests, on which calls and service times can depend."),
    key(
        "max_connection_age",
        Duration,
        Then("as app_client.connection_age says"),
        "How long a client reuses a connection, 1ms to 31d.",
    ),
];

pub(super) const CALL: &[Key] = &[
    key("classes", Texts, Then("all"), "The request classes that make the call."),
    key(
        "stage",
        Count(1, 1_000),
        Then("after the call listed before it"),
        "Calls of one caller with the same stage are made in parallel. Lower stages come first.",
    ),
    key("one_of", Text, Then("none"), "A name for calls of one caller of which each request makes exactly one."),
    key("weight", Count(0, 1_000_000), Default("1"), "With one_of: its chance, relative to the other calls."),
    key(
        "balancing",
        OneOf(&["kube-proxy", "round-robin", "least-request", "random"]),
        Default("kube-proxy"),
        "Who picks the pod: kube-proxy for each connection, or a gRPC client for each call, from the DNS records of a headless Service.",
    ),
    key(
        "resolve_interval",
        Duration,
        Then("30s, as in grpc-go"),
        "With client-side balancing: the least time between two DNS lookups, up to 1h.",
    ),
    key(
        "dns_ttl",
        Duration,
        Then("5s, as in CoreDNS"),
        "With client-side balancing: how long DNS may answer with an old list of pods, up to 1h.",
    ),
    key("max_connection_age", Duration, Then("no limit"), "How long the caller reuses a connection, 1ms to 31d."),
    key(
        "guessed",
        Flag,
        Default("false"),
        "Whether it is a guess from an address in a manifest. A guess is skipped where requests reach its target anyway.",
    ),
];

pub(super) const DEPLOYMENT: &[Key] = &[
    key("classes", Tables(&CLASS), Then("none"), "With traffic: the request classes that have a cost of their own."),
    key(
        "max_connection_age",
        Duration,
        Then("no limit"),
        "With traffic: the age at which the server asks a client to reconnect (gRPC's GOAWAY), 1ms to 31d.",
    ),
    key(
        "drops_abandoned",
        Flag,
        Default("false"),
        "With traffic: whether the server skips a queued request whose client no longer waits.",
    ),
    key(
        "fails_health_check",
        OneOf(&["never", "pre-stop", "sigterm"]),
        Default("never"),
        "With traffic: from when a terminating pod fails the HTTP health checks of load balancers while it keeps serving.",
    ),
];

static CLASS: Shape = Shape {
    about: "What the requests of one class cost a workload.",
    keys: &[
        key("name", Text, Refused, "The class of one or more entries of traffic."),
        key("service_time", Text, Then("that of the workload"), "A request's own time in a pod: a time or a law."),
        key(
            "cpu_per_request",
            Duration,
            Then("that of the workload"),
            "The mean CPU time, as part of the service time.",
        ),
    ],
};
