//! The metrics that API clients and application traffic share: the share of due requests that were served, the time
//! lost, down and slow, and latency percentiles before, during and after the incident.
//!
//! ```
//! use sim_eks::measures::requests::{RequestMetric, Requester, RunPhase};
//!
//! let p99 = RequestMetric::Latency(99, Some(RunPhase::During));
//! assert_eq!(Requester::Client("ci").metric(p99), "client.ci.latency.p99.pooled_during");
//! assert_eq!(Requester::Traffic.metric(RequestMetric::TimeDown), "traffic.time_down");
//! ```

use serde::{Deserialize, Serialize};

use super::{Better, MetricDefinition, MetricVisibility, Unit};
use crate::api_op::ClientClass;

/// A period of a run: before, during or after its faults and planned changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum RunPhase {
    /// Before the first fault or change.
    Before,
    /// From the start of the first fault or change until the end of the last fault or change.
    During,
    /// After the last fault or change has ended.
    After,
}

/// Whose requests a metric counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Requester<'a> {
    /// All API clients of a class.
    Class(ClientClass),
    /// The API client with this name.
    Client(&'a str),
    /// All traffic sources.
    Traffic,
    /// The traffic source with this name.
    Source(&'a str),
    /// The users of the service whose metrics have this name, whether their requests are stated or synthetic.
    Service(&'a str),
}

/// A metric that every [`Requester`] has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RequestMetric {
    /// The share of the due requests that were served, in the whole run.
    Served,
    /// The same share during the incident.
    ServedDuring,
    /// The share of the attempts that succeeded. Only API clients have it.
    AttemptSuccess,
    /// The time in which most requests were not served.
    TimeDown,
    /// The time in which requests were slow or not served.
    TimeSlow,
    /// A pooled percentile, 50 or 99, in a phase of the incident or in the whole run.
    Latency(u8, Option<RunPhase>),
    /// The share of the requests that were not served, summed over time.
    TimeLost,
    /// The share of the requests due after the incident that were served.
    ServedAfter,
}

impl RequestMetric {
    /// Returns all metrics.
    pub(crate) fn all() -> impl Iterator<Item = RequestMetric> {
        use RequestMetric::*;
        let phases = std::iter::once(None).chain(RunPhase::ALL.map(Some));
        let percentiles = phases.flat_map(|phase| [Latency(50, phase), Latency(99, phase)]);
        [Served, ServedDuring, AttemptSuccess, TimeDown, TimeSlow]
            .into_iter()
            .chain(percentiles)
            .chain([TimeLost, ServedAfter])
    }
}

impl<'a> Requester<'a> {
    /// Returns the name of a metric of these requests.
    pub fn metric(self, metric: RequestMetric) -> String {
        let is_service = matches!(self, Requester::Service(_));
        match metric {
            // `service.NAME.availability` and `service.NAME.latency.*` count stated traffic and calls instead.
            RequestMetric::Served if is_service => self.name_of("served"),
            RequestMetric::TimeDown if is_service => self.name_of("downtime"),
            RequestMetric::Served => self.name_of("availability"),
            RequestMetric::ServedDuring => self.name_of("served_during"),
            RequestMetric::ServedAfter => self.name_of("served_after"),
            RequestMetric::TimeLost => self.name_of("time_lost"),
            RequestMetric::AttemptSuccess => self.name_of("attempt_success"),
            RequestMetric::TimeDown => self.name_of("time_down"),
            RequestMetric::TimeSlow => self.name_of("time_slow"),
            RequestMetric::Latency(percentile, None) => self.latency_of_served(percentile) + ".pooled",
            RequestMetric::Latency(percentile, Some(phase)) => {
                self.latency_of_served(percentile) + ".pooled_" + phase.name()
            }
        }
    }

    /// Returns the name of the metric, and of the time series, for a latency percentile of the served requests alone.
    pub fn latency_of_served(self, percentile: u8) -> String {
        let whose = if matches!(self, Requester::Service(_)) { "user_" } else { "" };
        self.name_of(&format!("{whose}latency.p{percentile}"))
    }

    fn name_of(self, quantity: &str) -> String {
        match self {
            Requester::Class(class) => ["api", quantity, class.name()].join("."),
            Requester::Client(name) => ["client", name, quantity].join("."),
            Requester::Service(name) => ["service", name, quantity].join("."),
            Requester::Traffic => ["traffic", quantity].join("."),
            Requester::Source(name) => ["traffic", name, quantity].join("."),
        }
    }

    /// Splits a name that [`Requester::metric`] gives.
    pub fn parse(name: &'a str) -> Option<(Requester<'a>, RequestMetric)> {
        let (family, rest) = name.split_once('.')?;
        let latency = if family == "service" { ".user_latency.p" } else { ".latency.p" };
        let owner = || rest.rsplit_once(latency).or(rest.rsplit_once('.')).map(|(owner, _)| owner);
        let candidates = match family {
            "api" => {
                let class = ClientClass::ALL.into_iter().find(|class| rest.split('.').any(|it| it == class.name()));
                [class.map(Requester::Class), None]
            }
            "client" => [owner().map(Requester::Client), None],
            "traffic" => [Some(Requester::Traffic), owner().map(Requester::Source)],
            "service" => [owner().map(Requester::Service), None],
            _ => return None,
        };
        let mut candidates = candidates.into_iter().flatten();
        candidates.find_map(|it| Some((it, RequestMetric::all().find(|metric| it.metric(*metric) == name)?)))
    }

    /// Returns the names of the metrics that an objective can name.
    pub fn metric_names(self) -> impl Iterator<Item = String> {
        let is_api = matches!(self, Requester::Class(_) | Requester::Client(_));
        RequestMetric::all()
            .filter(move |it| is_api || *it != RequestMetric::AttemptSuccess)
            .map(move |it| self.metric(it))
    }
}

macro_rules! percentiles {
    ($of:literal $class:literal $($rank:literal)*) => {
        rows! { $(
            concat!($of, "latency.", $rank, $class, ".pooled") => Seconds, Down, List, concat!("pooled latency ", $rank), concat!("The ", $rank, " of the due requests of all runs. One that was not served is slower than any other.");
            concat!($of, "latency.", $rank, $class, ".pooled_before") => Seconds, Down, List, concat!($rank, " before"), concat!("The pooled ", $rank, " before the incident.");
            concat!($of, "latency.", $rank, $class, ".pooled_during") => Seconds, Down, List, concat!($rank, " during"), concat!("The pooled ", $rank, " from the incident's start until the harm ends.");
            concat!($of, "latency.", $rank, $class, ".pooled_after") => Seconds, Down, List, concat!($rank, " after"), concat!("The pooled ", $rank, " after the incident.");
        )* }
    };
}

macro_rules! requesters {
    ($($of:literal $class:literal,)*) => {
        &[$(
            rows! {
                concat!($of, "served_during", $class) => Share, Up, List, "share served during", "Percentage of the requests due during the incident that were served.";
                concat!($of, "served_after", $class) => Share, Up, List, "share served after", "Percentage of the requests due after the incident that were served.";
                concat!($of, "time_lost", $class) => Seconds, Down, List, "time lost", "The share of the due requests that were not served, summed over time. A third of them for 60 s is 20 s.";
                concat!($of, "time_down", $class) => Seconds, Down, List, "time down", "Total time in which most of the due requests were not served.";
                concat!($of, "time_slow", $class) => Seconds, Down, List, "time slow", "Total time in which requests were slow or not served, including the time down.";
            },
            percentiles!($of $class "p50" "p99"),
        )*]
    };
}

const EACH_REQUESTER: &[&[MetricDefinition]] =
    requesters!("api." ".*", "client.*." "", "traffic." "", "traffic.*." "",);

const SERVICES: &[&[MetricDefinition]] = &[
    rows! {
        "service.time_lost" => Seconds, Down, List, "most time lost by a service", "The highest service.NAME.time_lost of any service or dependency. One that gets no requests counts only with its downtime.";
        "service.public_time_lost" => Seconds, Down, List, "most time lost by a public service", "The highest service.NAME.time_lost of any public service.";
        "service.*.time_lost" => Seconds, Down, List, "time lost by service", "The failed share of this service's requests, summed over time, without failures through guessed calls. Reported if the service is public, has requests of its own, or has this objective.";
        "service.*.served" => Share, Up, List, "share served by service", "Percentage of this service's stated or synthetic requests that were served. This and the following metrics of a service cannot be objectives.";
        "service.*.served_during" => Share, Up, List, "share served by service during", "The same during the incident.";
        "service.*.served_after" => Share, Up, List, "share served by service after", "The same after the incident.";
        "service.*.time_slow" => Seconds, Down, List, "time slow of service", "Total time in which those requests were slow or not served, including the downtime.";
    },
    percentiles!("service.*.user_" "" "p50" "p99"),
];

const ATTEMPTS: &[MetricDefinition] = rows! {
    "api.attempt_success" => Share, Up, List, "success rate of API attempts", "Percentage of the attempts of all API clients that succeeded. A blocked client makes few.";
    "api.attempt_success.*" => Share, Up, List, "success rate of attempts", "Like api.attempt_success, for one class of clients.";
    "client.*.attempt_success" => Share, Up, List, "success rate of attempts", "Like api.attempt_success, for one client.";
};

/// The metrics that judge an objective on a latency percentile.
const FOR_OBJECTIVES: &[MetricDefinition] = rows! {
    "*.pooled" => Seconds, Down, List, "pooled", "The pooled counterpart of another percentile of request latency. Reported if that has an objective.";
    "*.excess" => Count, Down, List, "excess slow requests", "Requests over the target of a latency objective, less the number that its percentile allows.";
};

/// Returns the definitions. In those of `api`, the placeholder is a class of clients.
pub fn rows() -> impl Iterator<Item = &'static MetricDefinition> {
    EACH_REQUESTER.iter().chain(SERVICES).copied().flatten().chain(ATTEMPTS).chain(FOR_OBJECTIVES)
}
