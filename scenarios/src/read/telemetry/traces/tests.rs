//! Tests for the trace import. Each test describes spans as indented text. The spans are encoded as OTLP JSON and
//! Jaeger JSON, and then parsed like real trace files.

mod files;
mod fixture;
mod properties;
mod trees;

use super::*;
use fixture::TraceFixture;
use std::path::Path;

/// Parses and summarizes the given contents of trace files. Returns the first error if any file is invalid.
fn parse_trace_files(files: &[&str]) -> Result<Traces, String> {
    let mut spans = SpanStore::default();
    for text in files {
        spans.read(Path::new("t.json"), &mut text.as_bytes()).map_err(|error| error.to_string())?;
    }
    Ok(spans.summarize())
}

/// Summarizes spans written as indented text, and checks that their OTLP and Jaeger encodings give the same result.
fn traces_from_text(span_tree: &str) -> Traces {
    let fixture = TraceFixture::parse(span_tree);
    let traces = parse_trace_files(&[&fixture.to_otlp()]).unwrap();
    assert_eq!(parse_trace_files(&[&fixture.to_jaeger().to_string()]).unwrap(), traces);
    traces
}

/// Formats each request as `SERVICE DURATION/SELF_TIME [STAGE:CALL_DURATION CALLEE, ...]`, with times in milliseconds.
///
/// `STAGE` numbers the groups of parallel calls, and is `~` if the caller does not wait for the call. After a service
/// name, `!` marks a failure, and `?` means that the service reported no span.
fn format_requests(traces: &Traces) -> Vec<String> {
    traces.requests.iter().map(|request| format_visit(traces, request.root)).collect()
}

/// Returns the time that a service spent on a request without waiting for calls. For each group of parallel calls, the
/// slowest call is subtracted from the total duration.
fn self_time(visit: &ServiceRequest) -> SimDuration {
    let stages = visit.calls.chunk_by(|one, next| one.stage == next.stage).filter(|stage| stage[0].stage.is_some());
    let waited: u64 = stages.filter_map(|stage| stage.iter().map(|call| call.duration.as_nanos()).max()).sum();
    SimDuration::from_nanos(visit.duration.as_nanos().saturating_sub(waited))
}

fn format_visit(traces: &Traces, visit: ServiceRequestId) -> String {
    let millis = |duration: SimDuration| duration.as_nanos() as f64 / 1e6;
    let visit = &traces.service_requests[visit];
    let format_call = |call: &Call| {
        let stage = call.stage.map_or("~".to_owned(), |stage| stage.to_string());
        format!("{stage}:{} {}", millis(call.duration), format_visit(traces, call.callee))
    };
    let calls: Vec<String> = visit.calls.iter().map(format_call).collect();
    format!(
        "{}{}{} {}/{}{}",
        traces.services[visit.service].name,
        if visit.has_own_span { "" } else { "?" },
        if visit.failed { "!" } else { "" },
        millis(visit.duration),
        millis(self_time(visit)),
        if calls.is_empty() { String::new() } else { format!(" [{}]", calls.join(", ")) }
    )
}
