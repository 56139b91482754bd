//! Reads distributed traces in OTLP JSON and Jaeger JSON, and reduces each trace to a tree of calls between services.
//!
//! [`file_reader`], [`otlp`] and [`jaeger`] read all files into [`SpanStore`], and [`summary`] reduces the spans to
//! [`Traces`]. For each trace, [`boundaries`] finds the spans at which a request enters or leaves a service.
//! [`requests`] turns these spans into [`ServiceRequest`]s (requests to one service) and [`Call`]s.
//!
//! Span attributes may hold user data. Therefore only the names of services, workloads and called hosts are kept, and
//! error messages never quote a value.
//!
//! [`attributes`] lists the attributes that are read.
//!
//! # From spans to calls
//!
//! A *visit* is one request to one service. Its *self time* is its duration minus the time that it waits for calls.
//!
//! - A server or consumer span: a visit. Internal spans are looked through.
//! - A client span above a server span: a call, with the durations of both. Only durations are compared across hosts,
//!   so clock skew has no effect.
//! - No kinds, or no client spans: a visit starts wherever the service changes. The callee's start time then decides
//!   the order of calls, so skew can change it.
//! - Calls that overlap for more than half of the shorter one: parallel. All others are sequential.
//! - A client span without a server span: a call to the service that answered the same calls in other traces. Otherwise
//!   to the peer in `peer.service`, `server.address`, the URL's host, `db.system` or `messaging.system`.
//! - A consumer, `FOLLOWS_FROM`, or a call that runs mostly after its visit has succeeded: a call that the request does
//!   not wait for.
//! - Istio sidecars: part of the call if the application has its own spans. Otherwise they stand for the application.
//! - Istio gateways, other Envoy proxies, and a client span at the root: looked through: the request starts at the
//!   service behind them.
//! - An internal span at the root: work that the service starts itself, unless the span has an HTTP path.
//! - Error status, or HTTP status 5xx: a failure. Status 4xx is not.
//!
//! The names of a service's workload come from `k8s.deployment.name` and its counterparts, from `k8s.pod.name` or the
//! host name, and from `service.name`. The namespace comes from `k8s.namespace.name` or Istio's tags.
//!
//! # What is dropped
//!
//! Each of these is counted in a note. Those marked with * are warnings if they affect more than 1 % of the spans,
//! calls or traces.
//!
//! - Health checks and scrapes: excluded with their calls, by user agent (`kube-probe/`, `Prometheus/`), path
//!   (`/healthz`, `/metrics`) or gRPC's health service.
//! - Duplicate spans: the longest copy is kept.
//! - A missing parent, or a cycle of parents*: dropped with all descendants. A server span still starts a request if no
//!   traced service calls its service, or if 10 % of that service's visits start this way.
//! - A trace with only client spans*: dropped.
//! - No end time, or a negative duration or one above 30 days*: the span counts as instantaneous.
//! - A call with no server span and only an IP address*: counts as the caller's self time.
//! - An incomplete last line in JSON Lines: skipped with a warning, since the collector may still be writing. Any other
//!   truncation is an error.
//! - OTLP metrics and logs between the spans: skipped with a warning.
//!
//! To measure time and memory:
//!
//! ```text
//! cargo run --release -p scenarios-tests --example traces -- 1000000 > traces.jsonl
//! /usr/bin/time -v ekssim import -f traces.jsonl > /dev/null
//! ```

mod attributes;
mod boundaries;
mod call_stages;
mod call_statistics;
mod file_reader;
mod formats;
mod health_checks;
mod jaeger;
mod json;
mod names;
mod otlp;
mod requests;
mod services;
mod span_fields;
mod spans;
mod summary;
mod tree;

pub(crate) use formats::Format;
use sim_kernel::SimDuration;
pub(crate) use spans::SpanStore;

/// The requests in all trace files.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Traces {
    /// Every service that receives at least one request, ordered by name and namespace.
    pub services: Vec<Service>,
    /// The requests, ordered by start time. Health checks and metrics scrapes are excluded.
    pub requests: Vec<Request>,
    /// The requests to individual services, from all traces. A callee always comes after its caller, so iterating in
    /// reverse processes callees first without recursion.
    pub service_requests: Vec<ServiceRequest>,
    /// The length of the period in which the requests arrived, excluding long gaps between recordings. It is zero if
    /// there are fewer than two requests.
    pub recorded_duration: SimDuration,
    pub counts: TraceCounts,
}

/// An index into [`Traces::services`].
pub(crate) type ServiceId = usize;
/// An index into [`Traces::service_requests`].
pub(crate) type ServiceRequestId = usize;

/// A service in the traces. It either reports spans itself, or is a "peer": a callee such as a database that appears
/// only in its callers' spans.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Service {
    /// The `service.name` attribute, without Istio's `.NAMESPACE` suffix. A service without spans is named after its
    /// Kubernetes Service, its host, or else its database or messaging system.
    pub name: String,
    /// The Kubernetes namespace, if the spans report it.
    pub namespace: Option<String>,
    pub kind: ServiceKind,
    /// The database or messaging system, such as `postgresql` or `kafka`, if the callers' spans report one.
    pub database_or_messaging_system: Option<String>,
    /// Likely workload names, most reliable first. Names from attributes such as `k8s.deployment.name` come before
    /// names guessed from pod and host names.
    pub workload_hints: Vec<String>,
    /// The number of different pods or hosts that reported spans.
    pub pod_count: usize,
}

/// The kind of a service in the traces.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ServiceKind {
    /// A service that reports spans, either directly or through its sidecar proxy.
    Traced,
    /// A database or cache.
    Database,
    /// A message broker.
    Queue,
    /// Any other callee that reports no spans. It may be inside or outside the cluster.
    Untraced,
}

/// A request from outside the traced services. If a gateway or load generator reports only a client span, the request
/// starts at the service that it calls.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Request {
    pub root: ServiceRequestId,
    /// The start time, in nanoseconds since 1970.
    pub start_unix_nanos: u64,
    pub trigger: Trigger,
    /// The sampling probability in (0, 1], if the spans report it.
    pub sampling_probability: Option<f64>,
    /// False if the trace has spans whose parent is missing. The request then lacks some calls, and the duration of
    /// those calls looks like the caller's own processing time.
    pub is_complete: bool,
}

/// The cause of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trigger {
    /// A client that waits for the response.
    Client,
    /// A message from a queue.
    Message,
    /// The service's own activity, such as a timer or a load generator's script.
    Internal,
}

/// One request to one service.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ServiceRequest {
    pub service: ServiceId,
    /// A hash of the span's name. Requests to the same endpoint have the same hash.
    pub span_name_hash: u32,
    /// The duration of the server span, or of the caller's span if `has_own_span` is false.
    pub duration: SimDuration,
    pub failed: bool,
    /// Whether the service reported its own span. It is false if only the caller's span shows this request, as for a
    /// database query.
    pub has_own_span: bool,
    /// The outgoing calls. Synchronous calls come first, ordered by start time, and asynchronous calls follow.
    pub calls: Vec<Call>,
}

/// A call that a service makes while it handles a request.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Call {
    pub callee: ServiceRequestId,
    /// The position of this call in the caller's sequence of calls, starting at 0. Calls with the same value run in
    /// parallel. `None` if the caller does not wait for the call, as when it sends a message or responds before the
    /// call ends.
    pub stage: Option<u32>,
    /// The duration of the client span, which includes network and queueing time. If there is no client span, this is
    /// the duration of the callee's span.
    pub duration: SimDuration,
    pub has_client_span: bool,
    /// Whether the caller or the callee reported an error.
    pub failed: bool,
}

/// Counts of the spans and traces that were read, dropped and repaired.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct TraceCounts {
    /// The number of spans that were read, including duplicates.
    pub spans: usize,
    pub traces: usize,
    /// The number of spans that were dropped as duplicates.
    pub duplicate_spans: usize,
    /// Spans that were dropped because an ancestor span is missing, or because their parent links form a cycle.
    pub detached_spans: usize,
    /// Spans that end before they start, or have no end. They count as instantaneous.
    pub unfinished_spans: usize,
    /// Traces that were dropped because they have only client spans, such as the queries of a periodic task or requests
    /// to an untraced service.
    pub client_only_traces: usize,
    /// Health checks and metrics scrapes, which are excluded.
    pub health_checks_and_scrapes: usize,
    /// Client spans that have no matching server span and do not name their callee. Their duration counts as the
    /// caller's own processing time.
    pub calls_with_unknown_callee: usize,
    /// The number of long gaps between recordings, which are excluded from [`Traces::recorded_duration`].
    pub recording_gaps: usize,
}

impl Request {
    /// Returns the number of real requests that this sampled request represents. Returns 1 if the sampling probability
    /// is unknown.
    pub fn weight(&self) -> f64 {
        self.sampling_probability.map_or(1.0, f64::recip)
    }
}

impl Traces {
    /// Returns the rate of `requests` per second, scaled up by any known sampling probability. Returns `None` if
    /// [`Traces::recorded_duration`] is zero.
    pub fn rate<'a>(&self, requests: impl IntoIterator<Item = &'a Request>) -> Option<f64> {
        let total: f64 = requests.into_iter().map(Request::weight).sum();
        (self.recorded_duration > SimDuration::ZERO).then(|| total / self.recorded_duration.as_secs_f64())
    }

    /// Returns all requests to individual services that `request` caused. They are contiguous in
    /// [`Traces::service_requests`], starting at `request.root`.
    pub fn service_requests_of(&self, request: &Request) -> &[ServiceRequest] {
        let mut end = request.root + 1;
        let mut next = request.root;
        while next < end {
            end = self.service_requests[next].calls.iter().fold(end, |end, call| end.max(call.callee + 1));
            next += 1;
        }
        &self.service_requests[request.root..end]
    }
}

#[cfg(test)]
mod tests;
