//! Reads spans in the JSON encoding of the OpenTelemetry Protocol: <https://opentelemetry.io/docs/specs/otlp/#json-protobuf-encoding>.

use super::attributes::{self, ParsedSpan, SpanBuilder};
use super::json::{Error, JsonReader, Result};
use super::names::TracedProcess;
use super::span_fields;
use super::spans::{SpanKind, SpanStore};

const EXPECTED_TIME: &str = "nanoseconds since 1970";

/// Reads one item of `resourceSpans`. In the JSON, the `resource` field may follow the spans that it describes.
pub(super) fn read_resource_spans(json: &mut JsonReader<'_>, spans: &mut SpanStore) -> Result<()> {
    let first = spans.list.len();
    let mut reporter = TracedProcess::default();
    json.read_object(|json, key| match key {
        "resource" => json.read_object(|json, key| match key {
            "attributes" => attributes::read_resource(json, &mut reporter),
            _ => json.skip(),
        }),
        "scopeSpans" | "instrumentationLibrarySpans" => json.read_array(|json| read_scope_spans(json, spans)),
        _ => json.skip(),
    })?;
    let reporter = spans.intern_process(reporter)?;
    for span in &mut spans.list[first..] {
        span.process.get_or_insert(reporter);
    }
    Ok(())
}

fn read_scope_spans(json: &mut JsonReader<'_>, spans: &mut SpanStore) -> Result<()> {
    json.read_object(|json, key| match key {
        "spans" => json.read_array(|json| spans.push(read_span(json)?)),
        _ => json.skip(),
    })
}

fn read_span(json: &mut JsonReader<'_>) -> Result<ParsedSpan> {
    let mut builder = SpanBuilder::default();
    let (mut start, mut end) = (None, None);
    let time = |json: &mut JsonReader<'_>| {
        json.parse_scalar(
            EXPECTED_TIME,
            |text| if text.is_empty() { Some(0) } else { span_fields::parse_nanos(text, 1) },
        )
    };
    json.read_object(|json, key| {
        match key {
            "traceId" => builder.span.trace_id = span_fields::read_trace_id(json)?,
            "spanId" => builder.span.id = span_fields::read_span_id(json)?,
            "parentSpanId" => builder.span.parent_id = span_fields::read_span_id(json)?,
            "name" => builder.set_name(json.read_scalar("a string")?),
            "kind" => {
                builder.span.kind = json.parse_scalar("a span kind from 0 to 5, or its name", SpanKind::from_name)?
            }
            "startTimeUnixNano" => start = Some(time(json)?),
            "endTimeUnixNano" => end = Some(time(json)?),
            "traceState" => builder.set_trace_state(json.read_scalar("a string")?),
            "attributes" => builder.read_attributes(json)?,
            "status" => builder.span.failed |= read_error_status(json)?,
            _ => json.skip()?,
        }
        Ok(())
    })?;
    let span = &mut builder.span;
    if span.trace_id == 0 || span.id == 0 {
        return Err(Error::missing_field(if span.trace_id == 0 { "traceId" } else { "spanId" }, "an id"));
    }
    span.start_nanos = start.ok_or_else(|| Error::missing_field("startTimeUnixNano", EXPECTED_TIME))?;
    span.set_duration(end.and_then(|end| end.checked_sub(span.start_nanos)));
    Ok(builder.finish())
}

/// Reads a span's `status` object, and returns whether its code is `STATUS_CODE_ERROR`.
fn read_error_status(json: &mut JsonReader<'_>) -> Result<bool> {
    let mut is_error = false;
    json.read_object(|json, key| match key {
        "code" => json.read_scalar("a status code").map(|code| is_error = matches!(code, "2" | "STATUS_CODE_ERROR")),
        _ => json.skip(),
    })?;
    Ok(is_error)
}
