//! Writes spans in OTLP JSON and Jaeger JSON.

use serde_json::{Value, json};

/// The start time of all test traces, in August 2022. In nanoseconds, this timestamp is too large for an `f64` to hold
/// exactly.
const TRACE_START_MICROS: u64 = 1_661_273_967_994_167;
const KINDS: [&str; 6] = ["-", "internal", "server", "client", "producer", "consumer"];

#[derive(Clone, Debug)]
pub struct Span {
    pub trace: u64,
    pub id: u64,
    pub parent: u64,
    pub service: String,
    pub kind: usize,
    pub start_micros: u64,
    pub duration_micros: u64,
    pub name: String,
    /// The span's attributes. A key that starts with `@` is written as an attribute of the OTLP resource or Jaeger
    /// process instead.
    pub tags: Vec<(String, String)>,
}

#[derive(Clone, Debug)]
pub struct TraceFixture(pub Vec<Span>);

impl TraceFixture {
    /// Parses one span per line, in the form `SERVICE KIND START_MS DURATION_MS [KEY=VALUE...]`. A child span is
    /// indented below its parent. The keys `name`, `id`, `parent` and `trace` set the span's fields of the same names,
    /// and all other keys become attributes.
    pub fn parse(span_tree: &str) -> TraceFixture {
        let mut spans: Vec<Span> = Vec::new();
        let mut ancestors: Vec<(usize, usize)> = Vec::new();
        for (id, line) in (1..).zip(span_tree.lines().filter(|line| !line.trim().is_empty())) {
            let indent = line.len() - line.trim_start().len();
            ancestors.retain(|(outer, _)| *outer < indent);
            let (trace, parent) = ancestors.last().map_or((id, 0), |(_, at)| (spans[*at].trace, spans[*at].id));
            let words: Vec<&str> = line.split_whitespace().collect();
            let micros = |word: &str| (word.parse::<f64>().unwrap() * 1e3).round() as u64;
            let mut span = Span {
                trace,
                id,
                parent,
                service: words[0].to_owned(),
                kind: KINDS.iter().position(|kind| *kind == words[1]).unwrap(),
                start_micros: micros(words[2]),
                duration_micros: micros(words[3]),
                name: format!("operation {id}"),
                tags: Vec::new(),
            };
            for (key, value) in words[4..].iter().map(|word| word.split_once('=').unwrap()) {
                match key {
                    "name" => span.name = value.to_owned(),
                    "id" => span.id = value.parse().unwrap(),
                    "parent" => span.parent = value.parse().unwrap(),
                    "trace" => span.trace = value.parse().unwrap(),
                    _ => span.tags.push((key.to_owned(), value.to_owned())),
                }
            }
            ancestors.push((indent, spans.len()));
            spans.push(span);
        }
        TraceFixture(spans)
    }

    /// Encodes the spans as OTLP JSON Lines, one span per line.
    pub fn to_otlp(&self) -> String {
        self.0.iter().map(|span| format!("{}\n", json!({ "resourceSpans": [span.to_otlp()] }))).collect()
    }

    /// Encodes the spans as a Jaeger query response, with one trace entry per span.
    pub fn to_jaeger(&self) -> Value {
        json!({ "data": self.0.iter().map(Span::to_jaeger).collect::<Vec<_>>(), "total": 0, "errors": null })
    }
}

impl Span {
    fn tags(&self, is_resource: bool) -> impl Iterator<Item = (&str, &str)> {
        let tags = self.tags.iter().filter(move |(key, _)| key.starts_with('@') == is_resource);
        tags.map(|(key, value)| (key.trim_start_matches('@'), value.as_str()))
    }

    pub fn to_otlp(&self) -> Value {
        let attribute = |(key, value)| json!({ "key": key, "value": { "stringValue": value } });
        let resource = self.tags(true).chain([("service.name", self.service.as_str())]);
        let start = (TRACE_START_MICROS + self.start_micros) * 1_000;
        let span = json!({
            "traceId": format!("{:032x}", self.trace),
            "spanId": format!("{:016x}", self.id),
            "parentSpanId": if self.parent == 0 { String::new() } else { format!("{:016x}", self.parent) },
            "name": self.name,
            "kind": self.kind,
            "startTimeUnixNano": start.to_string(),
            "endTimeUnixNano": (start + self.duration_micros * 1_000).to_string(),
            "attributes": self.tags(false).filter(|(key, _)| *key != "error").map(attribute).collect::<Vec<_>>(),
            "status": { "code": if self.tags(false).any(|(key, _)| key == "error") { 2 } else { 0 } },
        });
        json!({
            "resource": { "attributes": resource.map(attribute).collect::<Vec<_>>() },
            "scopeSpans": [{ "scope": {}, "spans": [span] }],
        })
    }

    pub fn to_jaeger(&self) -> Value {
        let tag = |(key, value): (&str, &str)| json!({ "key": key, "value": serde_json::from_str(value).unwrap_or_else(|_| json!(value)) });
        let kind = (self.kind > 0).then_some(("span.kind", KINDS[self.kind]));
        let trace = format!("{:x}", self.trace);
        let parent = json!({ "refType": "CHILD_OF", "traceID": trace, "spanID": format!("{:x}", self.parent) });
        let span = json!({
            "traceID": trace,
            "spanID": format!("{:x}", self.id),
            "operationName": self.name,
            "references": if self.parent == 0 { json!([]) } else { json!([parent]) },
            "startTime": TRACE_START_MICROS + self.start_micros,
            "duration": self.duration_micros,
            "tags": self.tags(false).chain(kind).map(tag).collect::<Vec<_>>(),
            "processID": "p1",
            "warnings": null,
        });
        let process = json!({ "serviceName": self.service, "tags": self.tags(true).map(tag).collect::<Vec<_>>() });
        json!({ "traceID": trace, "spans": [span], "processes": { "p1": process } })
    }
}
