//! Tests the trace file formats and their errors.

use super::*;
use serde_json::json;

const SINGLE_CALL_TRACE: &str = "web server 0 10\n web client 1 5\n  cart server 2 3";

/// Builds an OTLP document with a single span. `fields` holds the span's JSON fields other than its IDs.
fn otlp_with_span_fields(fields: &str) -> String {
    format!(r#"{{"resourceSpans":[{{"scopeSpans":[{{"spans":[{{"traceId":"a1","spanId":"b2",{fields}}}]}}]}}]}}"#)
}

#[test]
fn every_json_layout_and_api_wrapper_gives_the_same_traces() {
    let fixture = TraceFixture::parse(SINGLE_CALL_TRACE);
    let (lines, batches) = (fixture.to_otlp(), fixture.0.iter().map(|span| span.to_otlp()).collect::<Vec<_>>());
    let document = json!({ "resourceSpans": batches });
    let snake_case =
        ["resourceSpans", "scopeSpans", "traceId", "parentSpanId", "spanId", "startTimeUnixNano", "stringValue"]
            .iter()
            .fold(lines.clone(), |text, key| {
                let snake =
                    |letter: char| if letter.is_uppercase() { format!("_{letter}") } else { letter.to_string() };
                text.replace(key, &key.chars().map(snake).collect::<String>().to_lowercase())
            });
    for text in [
        format!("{document:#}").replace('\n', "\r\n"),
        lines.replace('\n', ""),
        lines.replace('\n', "\n\n\u{feff}"),
        format!("[{}]", lines.trim_end().replace('\n', ",")),
        snake_case,
        format!("// exported today\n{lines}# end"),
        lines.replace(r#""kind":2"#, r#""kind":2.0"#),
        lines.replace("scopeSpans", "instrumentationLibrarySpans"),
        lines.replace(r#""kind":2"#, r#""kind":"SPAN_KIND_SERVER""#),
        json!({ "batches": batches }).to_string(),
        json!({ "trace": document, "metrics": {} }).to_string(),
        json!({ "result": document }).to_string(),
        fixture.to_jaeger()["data"].to_string(),
        fixture.0.iter().map(|span| format!("{:#}", span.to_jaeger())).collect(),
    ] {
        assert_eq!(Format::detect(text.as_bytes()), Format::Traces, "{text}");
        assert_eq!(parse_trace_files(&[&text]), Ok(traces_from_text(SINGLE_CALL_TRACE)), "{text}");
    }
}

#[test]
fn ids_may_be_base64_or_upper_or_lower_case_hexadecimal() {
    let span = |trace: &str, id: &str, parent: &str| {
        let fields = format!(r#""traceId":"{trace}","spanId":"{id}","parentSpanId":"{parent}","startTimeUnixNano":1"#);
        otlp_with_span_fields(&fields)
    };
    let root = span("5B8EFFF798038103D269B633813FC60C", "EEE19B7EC3C1B174", "0000000000000000");
    let child = span("W47/95gDgQPSabYzgT/GDA==", "AAAAAAAAAAE=", "7uGbfsPBsXQ=");
    let grandchild = span("5b8efff798038103d269b633813fc60c", "2", "0000000000000001");
    let counts = parse_trace_files(&[&root, &child, &grandchild]).unwrap().counts;
    assert_eq!((counts.traces, counts.detached_spans), (1, 0));
}

#[test]
fn timestamps_keep_nanosecond_precision() {
    let duration = |end: &str| {
        let text =
            otlp_with_span_fields(&format!(r#""startTimeUnixNano":1661273967994167041,"endTimeUnixNano":{end}"#));
        let traces = parse_trace_files(&[&text]).unwrap();
        (traces.service_requests[0].duration.as_nanos(), traces.counts.unfinished_spans)
    };
    assert_eq!(duration("1661273967994167044"), (3, 0));
    assert_eq!(duration(r#""1661273967994167044""#), (3, 0));
    assert_eq!(duration("1.661273968e+18"), (5_832_959, 0));
    assert_eq!([duration("0"), duration("null"), duration("18446744073709551615")], [(0, 1); 3]);
}

#[test]
fn follows_from_span_is_asynchronous_and_reference_to_another_trace_is_ignored() {
    let text = TraceFixture::parse("a server 0 10\n b server 1 5").to_jaeger().to_string();
    let follows = text.replace("CHILD_OF", "FOLLOWS_FROM");
    assert_eq!(format_requests(&parse_trace_files(&[&follows]).unwrap()), ["a 10/10 [~:5 b 5/5]"]);
    let link = follows.replace(r#""spanID":"1","traceID":"1"}"#, r#""spanID":"1","traceID":"f"}"#);
    assert_eq!(format_requests(&parse_trace_files(&[&link]).unwrap()), ["a 10/10", "b 5/5"]);
}

#[test]
fn truncated_last_line_is_skipped_whole_and_reported() {
    let complete = TraceFixture::parse(SINGLE_CALL_TRACE).to_otlp();
    let last = TraceFixture::parse("web server 50 10 trace=9").to_otlp();
    for (length, ending) in (1..last.len() - 1).flat_map(|length| [(length, ""), (length, "\r\n")]) {
        let mut spans = SpanStore::default();
        let text = format!("{complete}{}{ending}", &last[..length]);
        let skipped =
            spans.read(Path::new("t"), &mut text.as_bytes()).unwrap_or_else(|error| panic!("{error}: {text}"));
        assert_eq!((skipped.truncated_line, spans.list.len()), (Some(4), 3));
    }
    assert_eq!(
        parse_trace_files(&[&last[..50]]).unwrap_err(),
        "t.json:1: unexpected end of JSON; the file is truncated"
    );
}

#[test]
fn errors_name_the_line_and_field_without_quoting_values() {
    let span = "t.json:2: resourceSpans[0].scopeSpans[0].spans[0]";
    for (fields, problem) in [
        (r#""kind":"secret""#, ".kind: expected a span kind from 0 to 5, or its name, found another string"),
        (
            r#""parentSpanId":"secret""#,
            ".parentSpanId: expected an id of 8 bytes in hexadecimal or base64, found another string",
        ),
        (r#""startTimeUnixNano":-1"#, ".startTimeUnixNano: expected nanoseconds since 1970, found another number"),
        (r#""name":"x""#, ".startTimeUnixNano: expected nanoseconds since 1970, found none"),
        (r#""attributes":{"secret":1}"#, ".attributes: expected an array, found an object"),
        (r#""attributes":["secret"]"#, ".attributes[0]: expected an object, found a string"),
    ] {
        assert_eq!(
            parse_trace_files(&[&format!("\n{}", otlp_with_span_fields(fields))]).unwrap_err(),
            format!("{span}{problem}")
        );
    }
    let error = |text: &str| parse_trace_files(&[text]).unwrap_err();
    assert_eq!(
        error(&otlp_with_span_fields(r#""x":{"secret":secret}"#)),
        "t.json:1: invalid JSON: expected a value, found another character"
    );
    assert!(
        error(&otlp_with_span_fields(&format!(r#""x":{}"#, "[".repeat(10_000)))).ends_with("128 levels of nesting")
    );
    assert!(
        error(&format!("{}{{\"kind\":\"Pod\"}}", TraceFixture::parse(SINGLE_CALL_TRACE).to_otlp()))
            .starts_with("t.json:4: expected traces")
    );
    let unknown_process =
        TraceFixture::parse(SINGLE_CALL_TRACE).to_jaeger().to_string().replace(r#"{"p1""#, r#"{"p2""#);
    assert!(error(&unknown_process).starts_with("t.json:1: data[0].processes: expected an entry for each processID"));
}

#[test]
fn spans_beyond_the_limit_are_rejected() {
    let text = TraceFixture::parse(SINGLE_CALL_TRACE).to_otlp();
    let mut spans = SpanStore { max_spans: 4, ..SpanStore::default() };
    assert!(spans.read(Path::new("a"), &mut text.as_bytes()).is_ok() && !spans.is_over_limit());
    let error = spans.read(Path::new("b"), &mut text.as_bytes()).unwrap_err().to_string();
    assert!(error.starts_with("b:2: the traces exceed the total limit of 4 spans") && spans.is_over_limit(), "{error}");
}

#[test]
fn other_files_are_not_detected_as_traces() {
    for text in [
        r#"{"apiVersion":"v1","kind":"X","spans":[]}"#,
        r#"{"data":{"spans":"a","resourceSpans":"b"},"kind":"ConfigMap"}"#,
        r#"{"status":"success","data":{"resultType":"vector","result":[]}}"#,
        r#"[{"kind":"Pod"}]"#,
        "[[deployments]]\nname = \"spans\"",
        "spans: []",
        "",
    ] {
        assert_eq!(Format::detect(text.as_bytes()), Format::Other, "{text}");
    }
}
