//! Compact storage for the spans of all trace files. All spans stay in memory until the last file has been read,
//! because one trace can be spread over several files.

use super::attributes::ParsedSpan;
use super::json::{Error, Result};
use super::names::{Peer, TracedProcess};
use std::collections::BTreeMap;

/// The maximum total number of spans. An import needs about 200 MB of memory per million spans.
const SPANS_MAX: usize = 4_000_000;
/// The maximum number of distinct processes that report spans. The same limit applies separately to the peers that they
/// call.
const INTERNED_VALUES_MAX: usize = 100_000;
/// The longest plausible span duration, 30 days. A longer duration results from a clock adjustment or an integer
/// underflow in the tracer.
const DURATION_NANOS_MAX: u64 = 30 * 86_400 * 1_000_000_000;

/// A span, with its strings hashed or interned.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Span {
    pub trace_id: u128,
    pub id: u64,
    /// The parent span ID, or zero for a root span.
    pub parent_id: u64,
    pub start_nanos: u64,
    pub duration_nanos: u64,
    pub sampling_probability: Option<f64>,
    /// A hash of the span name.
    pub name_hash: u32,
    /// The process that reported the span, as an index into [`SpanStore::processes`]. It is `None` until the span's
    /// OTLP resource or Jaeger process has been read.
    pub process: Option<u32>,
    /// The peer that the span calls, as an index into [`SpanStore::peers`].
    pub peer: Option<u32>,
    pub kind: SpanKind,
    pub proxy_role: Option<ProxyRole>,
    pub failed: bool,
    pub is_probe: bool,
    /// Whether the span has an OpenTracing `FOLLOWS_FROM` reference to its parent, which means that the parent does not
    /// wait for it.
    pub is_follows_from: bool,
    pub is_unfinished: bool,
}

impl Span {
    /// Whether this is the root span of its trace. Some tracers set a root span's parent ID to the span's own ID.
    pub fn is_root(&self) -> bool {
        self.parent_id == 0 || self.parent_id == self.id
    }

    /// Sets the duration in nanoseconds. Pass `None` for a missing or negative duration. The span is marked as
    /// unfinished if the duration is `None` or implausibly long.
    pub fn set_duration(&mut self, nanos: Option<u64>) {
        let nanos = nanos.filter(|nanos| *nanos <= DURATION_NANOS_MAX);
        self.duration_nanos = nanos.unwrap_or(0);
        self.is_unfinished = nanos.is_none();
    }
}

/// OpenTelemetry's span kinds, in the order of their numeric values in OTLP.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum SpanKind {
    #[default]
    Unspecified,
    Internal,
    Server,
    Client,
    Producer,
    Consumer,
}

impl SpanKind {
    /// Parses a span kind from its number, its protobuf name or its short name, such as `2`, `SPAN_KIND_SERVER` or
    /// `server`.
    pub fn from_name(name: &str) -> Option<SpanKind> {
        const KINDS: [(&str, &str, SpanKind); 6] = [
            ("0", "unspecified", SpanKind::Unspecified),
            ("1", "internal", SpanKind::Internal),
            ("2", "server", SpanKind::Server),
            ("3", "client", SpanKind::Client),
            ("4", "producer", SpanKind::Producer),
            ("5", "consumer", SpanKind::Consumer),
        ];
        let name = if name.is_empty() { "0" } else { name.strip_prefix("SPAN_KIND_").unwrap_or(name) };
        KINDS.iter().find(|(number, word, _)| name == *number || name.eq_ignore_ascii_case(word)).map(|entry| entry.2)
    }

    pub fn is_incoming(self) -> bool {
        matches!(self, SpanKind::Server | SpanKind::Consumer)
    }

    pub fn is_outgoing(self) -> bool {
        matches!(self, SpanKind::Client | SpanKind::Producer)
    }
}

/// The role of the Envoy proxy that reported a span.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ProxyRole {
    Sidecar,
    Gateway,
}

/// Assigns a consecutive index to each distinct value.
#[derive(Debug)]
pub(super) struct Interner<T>(BTreeMap<T, u32>);

impl<T> Default for Interner<T> {
    fn default() -> Self {
        Interner(BTreeMap::new())
    }
}

impl<T: Ord> Interner<T> {
    fn intern(&mut self, value: T, plural: &str) -> Result<u32> {
        let next = self.0.len();
        if next == INTERNED_VALUES_MAX && !self.0.contains_key(&value) {
            return Err(limit_exceeded_error(INTERNED_VALUES_MAX, plural));
        }
        Ok(*self.0.entry(value).or_insert(next as u32))
    }

    /// Returns the values in index order.
    pub fn into_values(self) -> Vec<T> {
        let mut entries: Vec<(T, u32)> = self.0.into_iter().collect();
        entries.sort_unstable_by_key(|(_, number)| *number);
        entries.into_iter().map(|(value, _)| value).collect()
    }
}

fn limit_exceeded_error(limit: usize, plural: &str) -> Box<Error> {
    let problem =
        format!("the traces exceed the total limit of {limit} {plural}; export a shorter period, or sample them");
    Box::new(Error::Other(problem))
}

/// The spans that have been read so far.
#[derive(Debug)]
pub(crate) struct SpanStore {
    pub(super) list: Vec<Span>,
    pub(super) processes: Interner<TracedProcess>,
    pub(super) peers: Interner<Peer>,
    pub(super) max_spans: usize,
}

impl Default for SpanStore {
    fn default() -> Self {
        SpanStore { list: Vec::new(), processes: Interner::default(), peers: Interner::default(), max_spans: SPANS_MAX }
    }
}

impl SpanStore {
    /// Whether the limit on the number of spans is exceeded. The import then need not read the remaining files.
    pub fn is_over_limit(&self) -> bool {
        self.list.len() > self.max_spans
    }

    pub(super) fn push(&mut self, ParsedSpan { mut span, peer, reporter }: ParsedSpan) -> Result<()> {
        span.peer = peer.map(|peer| self.peers.intern(peer, "peers")).transpose()?;
        span.process = reporter.map(|reporter| self.intern_process(reporter)).transpose()?;
        self.list.push(span);
        if self.is_over_limit() { Err(limit_exceeded_error(self.max_spans, "spans")) } else { Ok(()) }
    }

    pub(super) fn intern_process(&mut self, reporter: TracedProcess) -> Result<u32> {
        self.processes.intern(reporter, "processes")
    }
}
