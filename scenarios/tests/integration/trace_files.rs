//! Tests that import distributed tracing files with `-f`.

use flate2::Compression;
use flate2::write::GzEncoder;
use scenarios::{Filenames, Imported, import};
use sim_eks::plan::NoteKind;
use std::fs;
use std::io::Write;
use tempfile::TempDir;

const CLUSTER_DUMP: &str = include_str!("../data/dump.yaml");

/// Returns a line of OTLP JSON that contains one server span.
fn otlp_span_line(service: &str, trace: u64, id: u64, parent: u64, name: &str) -> String {
    let resource = format!(r#"{{"attributes":[{{"key":"service.name","value":{{"stringValue":"{service}"}}}}]}}"#);
    let start = 1_750_000_000_000_000_000 + trace * 100_000_000;
    let times = format!(r#""startTimeUnixNano":"{start}","endTimeUnixNano":"{}""#, start + 9_000_000 / id);
    let ids = format!(r#""traceId":"{trace:032x}","spanId":"{id:016x}","parentSpanId":"{parent:016x}""#);
    let span = format!(r#"{{{ids},"name":"{name}","kind":2,{times}}}"#);
    format!("{{\"resourceSpans\":[{{\"resource\":{resource},\"scopeSpans\":[{{\"spans\":[{span}]}}]}}]}}\n")
}

fn front_end_spans() -> String {
    (1..=20).map(|trace| otlp_span_line("service-0", trace, 1, 0, "GET /")).collect()
}

fn back_end_spans() -> String {
    (1..=20).map(|trace| otlp_span_line("back", trace, 2, 1, "GET /")).collect()
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

fn utf16(text: &str) -> Vec<u8> {
    [0xfeff].into_iter().chain(text.encode_utf16()).flat_map(u16::to_le_bytes).collect()
}

/// Imports a folder with the given files and a gzipped cluster dump.
fn import_folder(files: &[(&str, &[u8])]) -> Result<Imported, String> {
    let folder = TempDir::new().unwrap();
    fs::write(folder.path().join("cluster.yaml.gz"), gzip(CLUSTER_DUMP.as_bytes())).unwrap();
    for (name, content) in files {
        fs::write(folder.path().join(name), content).unwrap();
    }
    let imported = import(&Filenames { paths: &[folder.path().to_owned()], ..Filenames::default() });
    imported.map_err(|errors| errors.to_string().replace(&format!("{}/", folder.path().display()), ""))
}

fn trace_warnings(imported: &Imported) -> Vec<String> {
    let warnings = imported.notes().iter().filter(|note| note.kind == NoteKind::Warning && note.field == "traces");
    warnings.map(|note| format!("{}: {}", note.place, note.text)).collect()
}

#[test]
fn traces_are_joined_across_the_files_of_a_folder() {
    let imported =
        import_folder(&[("a.ndjson", back_end_spans().as_bytes()), ("b.jsonl.gz", &gzip(&utf16(&front_end_spans())))])
            .unwrap();
    assert!(imported.summary().contains("20 traces") && imported.has_cluster(), "{}", imported.summary());
    assert!(trace_warnings(&imported).iter().all(|warning| !warning.contains("dropped")));
}

#[test]
#[ignore = "slow"]
fn large_utf16_trace_file_is_imported() {
    let padded =
        format!("{}{}{}", front_end_spans(), " ".repeat(4 << 20), otlp_span_line("service-0", 21, 1, 0, "GET /"));
    assert_eq!(import_folder(&[("t.json", &utf16(&padded))]).unwrap().objects()["trace"], 21);
}

#[test]
fn skipped_lines_and_dropped_spans_get_warnings() {
    let orphan = otlp_span_line("back", 99, 2, 1, "GET /");
    let text = format!("{}{}{orphan}{{\"resourceLogs\":[]}}\n{}", front_end_spans(), back_end_spans(), &orphan[..70]);
    let warnings = trace_warnings(&import_folder(&[("t.jsonl", text.as_bytes())]).unwrap());
    for start in [
        "t.jsonl:43: the last line is incomplete",
        "t.jsonl:42: OTLP metrics and logs",
        "t.jsonl: 1 of 41 spans were dropped",
    ] {
        assert!(warnings.iter().any(|warning| warning.starts_with(start)), "{start}: {warnings:?}");
    }
}

#[test]
fn unsupported_formats_are_named_without_quoting_the_file() {
    let probe = otlp_span_line("web", 1, 1, 0, "GET /healthz");
    for (content, expected) in [
        (
            &br#"[{"traceId":"a","id":"b","name":"secret","localEndpoint":{"serviceName":"web"}}]"#[..],
            "found Zipkin JSON",
        ),
        (br#"{"Traces":[{"Id":"secret","Segments":[]}]}"#, "found AWS X-Ray traces"),
        (br#"{"traces":[{"traceID":"secret"}],"metrics":{}}"#, "found a search result"),
        (br#"{"Name":"secret","SpanContext":{"TraceID":"a"}}"#, "found spans in another format"),
        (b"\x0a\x90\x01\x0a\x1c\x0a\x1a\x0a\x0cservice.name\x12\x08\x0a\x06secret", "found OTLP protobuf"),
        (br#"{"resourceMetrics":[{"secret":1}]}"#, "found only OTLP metrics or logs"),
        (br#"{"data":[]}"#, "found no spans"),
        (br#"{"data":null,"total":0,"errors":[{"code":400,"msg":"secret"}]}"#, "found no spans"),
        (b"\x28\xb5\x2f\xfdsecret", "compressed with zstd"),
        (probe.as_bytes(), "found only health checks"),
    ] {
        let error = crate::terraform::try_import_files(&[("t.json", content)]).unwrap_err();
        assert!(error.contains("t.json: ") && error.contains(expected) && !error.contains("secret"), "{error}");
    }
}
