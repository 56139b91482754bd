//! Reads traces in the JSON of Jaeger's query API and user interface (`model/json` in Jaeger's source).

use super::attributes::{self, ParsedSpan, SpanBuilder};
use super::json::{Error, JsonReader, Result};
use super::names::{self, TracedProcess};
use super::span_fields;
use super::spans::SpanStore;
use std::collections::BTreeMap;

const EXPECTED_TIME: &str = "microseconds since 1970";
const EXPECTED_DURATION: &str = "a number of microseconds";

/// A Jaeger trace that is being parsed. In the JSON, the `processes` field usually follows the spans that refer to a
/// process.
#[derive(Default)]
pub(super) struct PartialTrace {
    /// For each Jaeger process ID, the indices in `SpanStore::list` of the spans that the process reported.
    spans_by_process: BTreeMap<String, Vec<usize>>,
    reporter_by_process_id: BTreeMap<String, u32>,
}

impl PartialTrace {
    pub fn read_spans(&mut self, json: &mut JsonReader<'_>, spans: &mut SpanStore) -> Result<()> {
        json.read_array(|json| {
            let (span, process_id) = read_span(json)?;
            if span.reporter.is_none() {
                let process_id = process_id.ok_or_else(|| Error::missing_field("processID", "the id of a process"))?;
                self.spans_by_process.entry(process_id).or_default().push(spans.list.len());
            }
            spans.push(span)
        })
    }

    pub fn read_processes(&mut self, json: &mut JsonReader<'_>, spans: &mut SpanStore) -> Result<()> {
        json.read_map(|json, id| {
            self.reporter_by_process_id.insert(id, spans.intern_process(read_process(json)?)?);
            Ok(())
        })
    }

    /// Links each span to the process that reported it. Fails if a span has an unknown process ID.
    pub fn finish(self, spans: &mut SpanStore) -> Result<()> {
        for (id, span_indices) in self.spans_by_process {
            let missing = || Error::missing_field("processes", "an entry for each processID of the spans");
            let reporter = *self.reporter_by_process_id.get(&id).ok_or_else(missing)?;
            for span_index in span_indices {
                spans.list[span_index].process = Some(reporter);
            }
        }
        Ok(())
    }
}

fn read_process(json: &mut JsonReader<'_>) -> Result<TracedProcess> {
    let mut reporter = TracedProcess::default();
    json.read_object(|json, key| match key {
        "serviceName" => json.read_scalar("a string").map(|name| reporter.service_name = names::sanitize_name(name)),
        "tags" => attributes::read_resource(json, &mut reporter),
        _ => json.skip(),
    })?;
    Ok(reporter)
}

/// Reads a span, and returns it together with its `processID` field.
fn read_span(json: &mut JsonReader<'_>) -> Result<(ParsedSpan, Option<String>)> {
    let mut builder = SpanBuilder::default();
    let (mut start, mut duration, mut process_id, mut process) = (None, None, None, None);
    let mut references = Vec::new();
    json.read_object(|json, key| {
        match key {
            "traceID" => builder.span.trace_id = span_fields::read_trace_id(json)?,
            "spanID" => builder.span.id = span_fields::read_span_id(json)?,
            "parentSpanID" => builder.span.parent_id = span_fields::read_span_id(json)?,
            "operationName" => builder.set_name(json.read_scalar("a string")?),
            "references" => json.read_array(|json| read_reference(json).map(|reference| references.push(reference)))?,
            "startTime" => {
                start = Some(json.parse_scalar(EXPECTED_TIME, |text| span_fields::parse_nanos(text, 1_000))?)
            }
            "duration" => {
                let parse = |text: &str| text.parse::<f64>().ok().map(|_| span_fields::parse_nanos(text, 1_000));
                duration = json.parse_scalar(EXPECTED_DURATION, parse)?;
            }
            "tags" => builder.read_attributes(json)?,
            "processID" => process_id = Some(json.read_scalar("a string")?.to_owned()),
            "process" if json.peek()? == b'{' => process = Some(read_process(json)?),
            _ => json.skip()?,
        }
        Ok(())
    })?;
    let span = &mut builder.span;
    if span.trace_id == 0 || span.id == 0 {
        return Err(Error::missing_field(if span.trace_id == 0 { "traceID" } else { "spanID" }, "an id"));
    }
    span.start_nanos = start.ok_or_else(|| Error::missing_field("startTime", EXPECTED_TIME))?;
    span.set_duration(duration);
    // A reference to a span in another trace is only a link, so it cannot be this span's parent.
    references.retain(|reference| reference.span != 0 && [0, span.trace_id].contains(&reference.trace));
    if let Some(parent) = references.iter().min_by_key(|reference| reference.is_follows_from) {
        (span.parent_id, span.is_follows_from) = (parent.span, parent.is_follows_from);
    }
    let mut span = builder.finish();
    span.reporter = span.reporter.or(process);
    Ok((span, process_id))
}

#[derive(Default)]
struct SpanReference {
    trace: u128,
    span: u64,
    is_follows_from: bool,
}

fn read_reference(json: &mut JsonReader<'_>) -> Result<SpanReference> {
    let mut reference = SpanReference::default();
    json.read_object(|json, key| {
        match key {
            "traceID" => reference.trace = span_fields::read_trace_id(json)?,
            "spanID" => reference.span = span_fields::read_span_id(json)?,
            "refType" => reference.is_follows_from = json.read_scalar("CHILD_OF or FOLLOWS_FROM")? == "FOLLOWS_FROM",
            _ => json.skip()?,
        }
        Ok(())
    })?;
    Ok(reference)
}
