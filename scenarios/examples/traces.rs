//! Prints OTLP JSON Lines with a given number of spans, to measure the import of large traces.
//!
//! ```sh
//! cargo run --release -p scenarios-tests --example traces -- 1000000 > traces.jsonl
//! ```
//!
//! In each trace, a front end calls three of 50 services, and each called service queries a database.

use std::io::{self, BufWriter, Write};
use std::process::ExitCode;

const SPANS_PER_TRACE: u64 = 10;
const TRACES_PER_LINE: u64 = 50;
const SERVICE_COUNT: u64 = 50;
const START_UNIX_NANOS: u64 = 1_750_000_000_000_000_000;
const SPAN_KIND_SERVER: u8 = 2;
const SPAN_KIND_CLIENT: u8 = 3;

struct Span {
    service: String,
    id: u64,
    parent_id: u64,
    kind: u8,
    start_micros: u64,
    duration_micros: u64,
    is_database_query: bool,
}

fn main() -> io::Result<ExitCode> {
    let Some(spans) = std::env::args().nth(1).and_then(|count| count.parse::<u64>().ok()) else {
        eprintln!("usage: traces NUMBER_OF_SPANS");
        return Ok(ExitCode::FAILURE);
    };
    let mut out = BufWriter::new(io::stdout().lock());
    let traces = spans.div_ceil(SPANS_PER_TRACE);
    for first in (0..traces).step_by(TRACES_PER_LINE as usize) {
        let mut batch: Vec<(u64, Span)> = (first..traces.min(first + TRACES_PER_LINE))
            .flat_map(|trace| spans_of_trace(trace).into_iter().map(move |span| (trace, span)))
            .collect();
        batch.sort_by(|a, b| a.1.service.cmp(&b.1.service));
        let resources: Vec<String> = batch.chunk_by(|a, b| a.1.service == b.1.service).map(resource_json).collect();
        writeln!(out, r#"{{"resourceSpans":[{}]}}"#, resources.join(","))?;
    }
    out.flush().map(|()| ExitCode::SUCCESS)
}

/// Hashes a number. The hash is a bijection, so different inputs never collide.
fn hash_id(number: u64) -> u64 {
    number.wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(32)
}

fn spans_of_trace(trace: u64) -> Vec<Span> {
    let span = |service: &str, id, parent, kind, start_micros, duration_micros| {
        let service = service.to_owned();
        Span { service, id, parent_id: parent, kind, start_micros, duration_micros, is_database_query: false }
    };
    let mut spans = Vec::new();
    let mut now = 500;
    for call in 0..3 {
        let draw = hash_id(3 * trace + call);
        let (callee, query) = (format!("service-{}", draw % SERVICE_COUNT), 500 + draw % 4_001);
        let id = 2 + 3 * call;
        spans.push(span("frontend", id, 1, SPAN_KIND_CLIENT, now, query + 3_000));
        spans.push(span(&callee, id + 1, id, SPAN_KIND_SERVER, now + 500, query + 2_000));
        spans.push(Span {
            is_database_query: true,
            ..span(&callee, id + 2, id + 1, SPAN_KIND_CLIENT, now + 1_000, query)
        });
        now += query + 3_500;
    }
    spans.push(span("frontend", 1, 0, SPAN_KIND_SERVER, 0, now));
    spans
}

fn attributes_json(pairs: &[(&str, &str)]) -> String {
    let attribute = |(key, value): &(&str, &str)| format!(r#"{{"key":"{key}","value":{{"stringValue":"{value}"}}}}"#);
    pairs.iter().map(attribute).collect::<Vec<_>>().join(",")
}

fn resource_json(spans: &[(u64, Span)]) -> String {
    let service = &spans[0].1.service;
    let pod = format!("{service}-7d9f8c6b5d-x2k4q");
    let attributes = attributes_json(&[("service.name", service), ("k8s.pod.name", &pod)]);
    let spans = spans.iter().map(|(trace, span)| span_json(*trace, span)).collect::<Vec<_>>().join(",");
    format!(r#"{{"resource":{{"attributes":[{attributes}]}},"scopeSpans":[{{"spans":[{spans}]}}]}}"#)
}

fn span_json(trace: u64, span: &Span) -> String {
    let id = |number: u64| if number == 0 { String::new() } else { format!("{:016x}", hash_id(16 * trace + number)) };
    let start = START_UNIX_NANOS + trace * 10_000_000 + span.start_micros * 1_000;
    let attributes = match span.is_database_query {
        true => attributes_json(&[("db.system", "postgresql"), ("db.statement", "SELECT * FROM items WHERE id = $1")]),
        false => attributes_json(&[("http.request.method", "GET"), ("url.path", &format!("/items/{trace}"))]),
    };
    let ids =
        format!(r#""traceId":"{0}{0}","spanId":"{1}","parentSpanId":"{2}""#, id(1), id(span.id), id(span.parent_id));
    let times =
        format!(r#""startTimeUnixNano":"{start}","endTimeUnixNano":"{}""#, start + span.duration_micros * 1_000);
    format!(r#"{{{ids},"name":"GET /items","kind":{},{times},"attributes":[{attributes}]}}"#, span.kind)
}
