//! Tests the rates that audit logs give, and what they must not reveal.

use super::*;
use flate2::Compression;
use flate2::write::GzEncoder;
use std::io::Write;

/// Returns a minute of requests.
fn sample() -> Vec<Value> {
    [steady("get secrets", 1.0, [0.0, 61.0]), steady("list pods", 0.2, [0.0, 60.0])].concat()
}

/// Writes the events in each supported format.
pub(super) fn formats(events: &[Value]) -> Vec<(&'static str, String)> {
    let texts: Vec<String> = events.iter().map(line).collect();
    let each = |write: &dyn Fn(&str) -> String| texts.iter().map(|text| write(text) + "\n").collect::<String>();
    let wrapped: Vec<Value> = texts.iter().map(|text| json!({"timestamp": 1, "message": text})).collect();
    let fields: Vec<Value> = texts.iter().map(|text| json!([{"field": "@message", "value": text}])).collect();
    let parsed: Vec<Value> = events.iter().map(|event| json!({"@timestamp": "", "@message": event})).collect();
    let other_stream = "2026-03-01T00:00:00 kube-scheduler-1 I0301 bound pod {shop web}\n";
    vec![
        ("API server", lines(events)),
        ("CRLF", lines(events).replace('\n', "\r\n")),
        ("logs tail", each(&|text| format!("2026-03-01T00:00:00+00:00 kube-apiserver-audit-1 {text}"))),
        ("whole log group", each(&|text| format!("{other_stream}2026-03-01T00:00:00 kube-apiserver-audit-1 {text}"))),
        ("kubectl logs --prefix", each(&|text| format!("[pod/kube-apiserver] {text}"))),
        ("filter-log-events", format!("{:#}", json!({"events": wrapped, "searchedLogStreams": []}))),
        (
            "filter-log-events as text",
            each(&|text| format!("EVENTS\t1\tkube-apiserver-audit-1\t{text}\t1772323200000")),
        ),
        ("messages as text", texts.join("\t")),
        ("messages as JSON", format!("{:#}", json!(texts))),
        ("jq without -r", each(&|text| json!(text).to_string())),
        ("jq", events.iter().map(|event| format!("{event:#}\n")).collect()),
        ("array", json!(events).to_string()),
        ("get-query-results", format!("{:#}", json!({"results": fields, "status": "Complete"}))),
        ("Logs Insights", format!("{:#}", json!(parsed))),
        ("spreadsheet", "Time;Message\n".to_owned() + &each(&|text| format!("1;\"{}\"", text.replace('"', "\"\"")))),
        ("Firehose", wrapped.chunks(5).map(|part| json!({"logEvents": part}).to_string()).collect()),
        ("Fluent Bit", each(&|text| format!(r#"{{"log":{},{}"#, json!(text), &text[1..]))),
        ("CSV", "@timestamp,@message\n".to_owned() + &each(&|text| format!("1,\"{}\"", text.replace('"', "\"\"")))),
    ]
}

fn gzip(text: &str) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(text.as_bytes()).unwrap();
    encoder.finish().unwrap()
}

#[test]
fn log_gives_rates_latencies_and_senders() {
    let api = measure_log(&[&lines(&sample())]);
    assert_eq!(rates(&api), ["get secrets 1.0", "list pods 0.2"]);
    assert_eq!(api.source, Some(("the audit log", 60.0)));
    assert_eq!(api.requests[0].kind.sender, "shop/operator");
    assert!((api.requests[0].latency_s.unwrap() - 0.02).abs() < 1e-5);
    assert_eq!(api.warnings, [""; 0]);
}

#[test]
fn every_format_gives_the_same_measurements() {
    let expected = measure_log(&[&lines(&sample())]);
    for (name, text) in formats(&sample()) {
        assert!(is_audit_log(&text), "{name}");
        assert_eq!(measure_log(&[&text]), expected, "{name}");
    }
}

#[test]
fn gzip_members_and_byte_order_marks_do_not_change_the_import() {
    let (events, text) = (sample(), lines(&sample()));
    let members = [gzip(&lines(&events[..30])), gzip(&lines(&events[30..]))].concat();
    let utf16 = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let requests = |bytes: &[u8]| {
        crate::load_at_rest(&import(&[bytes]).unwrap(), &[], None).unwrap().objects.api_load.requests.clone()
    };
    let expected = requests(text.as_bytes());
    assert_eq!(expected.len(), 2);
    for bytes in [members, format!("\u{feff}{text}").into_bytes(), utf16] {
        assert_eq!(requests(&bytes), expected);
    }
}

#[test]
fn request_that_is_logged_at_several_stages_counts_once() {
    let text = lines(&sample());
    let earlier = ["RequestReceived", "ResponseStarted"].map(|stage| text.replace("ResponseComplete", stage)).concat();
    assert_eq!(measure_log(&[&(earlier + &text)]), measure_log(&[&text]));
}

#[test]
fn cut_lines_do_not_affect_the_others() {
    let (text, extra) = (lines(&sample()), line(&event(1.0, "get nodes")));
    let (head, tail) = extra.split_at(100);
    let cases = [(format!("{text}{head}"), 1), (format!("{head}\n{text}"), 1), (format!("{tail}\n{text}"), 0)];
    for (damaged, warnings) in cases {
        let api = measure_log(&[&damaged]);
        assert_eq!(rates(&api), ["get secrets 1.0", "list pods 0.2"]);
        assert_eq!(api.warnings.len(), warnings);
    }
}

#[test]
fn log_may_start_with_a_large_body() {
    let mut events = sample();
    let text = lines(&events.split_off(1));
    let body = format!(r#""requestURI":"/","requestObject":"{}","objectRef""#, "x".repeat(70_000));
    let first = lines(&events).replace("\"objectRef\"", &body);
    assert_eq!(measure_log(&[&(first + &text)]), measure_log(&[&lines(&sample())]));
}

#[test]
fn manifests_and_documents_that_quote_events_are_not_logs() {
    let text = lines(&sample()[..3]);
    let indented: String = text.lines().map(|line| format!("    {line}\n")).collect();
    assert!(!is_audit_log(&format!("apiVersion: v1\nkind: ConfigMap\ndata:\n  example: |\n{indented}")));
    assert!(!is_audit_log(&json!({"kind": "ConfigMap", "data": {"example": text}}).to_string()));
    assert!(!is_audit_log(&format!("# Audit logs\n\n```\n{text}```\n")));
}

#[test]
fn peak_is_the_rate_in_the_busiest_minute() {
    let events = [steady("get secrets", 0.5, [0.0, 602.0]), steady("get secrets", 5.0, [120.1, 180.0])].concat();
    let requests = &measure_log(&[&lines(&events)]).requests[0];
    assert_eq!((requests.mean, requests.peak), (601.0 / 600.0, 5.5));
}

#[test]
fn gap_between_files_does_not_lower_the_rates() {
    let [monday, later] = [30.0, 7_230.0].map(|start| lines(&steady("update leases", 1.0, [start, start + 61.0])));
    assert_eq!(measure_log(&[&monday, &later]).source, Some(("the audit log", 120.0)));
}

#[test]
fn silence_in_a_filtered_log_is_not_a_gap() {
    let api = measure_log(&[&lines(&steady("list pods", 1.0 / 300.0, [0.0, 3_900.0]))]);
    assert_eq!(api.source.map(|(_, seconds)| seconds.round()), Some(3_600.0));
}

#[test]
fn overlapping_files_give_a_warning() {
    let text = lines(&steady("get secrets", 5.0, [0.0, 60.0]));
    assert!(measure_log(&[&text, &text]).warnings.concat().starts_with("about 50%"));
}

#[test]
fn log_without_a_duration_gives_a_warning_and_no_rates() {
    for events in [vec![event(0.0, "get secrets")], steady("watch pods", 1.0, [0.0, 9.0])] {
        let api = measure_log(&[&lines(&events)]);
        assert_eq!((api.requests.len(), api.warnings.len()), (0, 1));
    }
}

#[test]
fn query_decides_the_scope_and_whether_etcd_is_asked() {
    let cases = [
        ("list pods?limit=500", Scope::Cluster, Some(500), false),
        ("list pods?limit=500&resourceVersion=0", Scope::Cluster, None, true),
        ("list pods in shop", Scope::Namespace, None, false),
        ("list pods?fieldSelector=spec.nodeName%3Da%2Cstatus.phase%21%3DFailed", Scope::Node, None, false),
        ("list pods?fieldSelector=spec.nodeName%21%3D", Scope::Cluster, None, false),
        ("create pods?dryRun=All", Scope::Object, None, true),
    ];
    for (request, scope, limit, is_cached) in cases {
        let kind = &measure_log(&[&lines(&steady(request, 1.0, [0.0, 3.0]))]).requests[0].kind;
        assert_eq!((kind.scope, kind.limit, kind.is_cached), (scope, limit, is_cached), "{request}");
    }
}

#[test]
fn kinds_of_request_are_bounded_and_none_is_lost() {
    let mut log = AuditLog::default();
    let mut event = audit_log::Event { verb: "list".to_owned(), ..Default::default() };
    for index in 0..5_000 {
        event.object = serde_json::from_value(json!({"resource": format!("kind{index}")})).unwrap();
        event.received_at = timestamp(f64::from(index % 2));
        log.add_event(&event);
    }
    let (_, requests) = log.requests().unwrap();
    assert_eq!(requests.len(), 4_001);
    assert_eq!(requests.iter().map(|it| it.mean).sum::<f64>(), 5_000.0);
}

/// Returns events that have `alice` wherever a name, a token or a body can be.
pub(super) fn private_events() -> Vec<Value> {
    let users = ["alice", "arn:aws:sts::1:assumed-role/admin/alice", "system:node:alice", "eks:alice", "system:alice"];
    let mut events = Vec::new();
    for (second, user) in (0..).zip(users) {
        let mut event = event(f64::from(second), "create secrets?token=alice in alice");
        event["user"] = json!({"username": user, "groups": ["alice"], "extra": {"sessionName": ["alice"]}});
        event["impersonatedUser"] = json!({"username": "system:serviceaccount:alice:alice"});
        event["objectRef"]["name"] = json!("alice");
        event["responseStatus"]["message"] = json!("alice");
        (event["userAgent"], event["annotations"]) = (json!("alice/1.0"), json!({"reason": "alice"}));
        (event["requestObject"], event["responseObject"]) = (json!({"stringData": "alice"}), json!({"verb": "alice"}));
        events.push(event);
    }
    events
}

#[test]
fn names_tokens_and_bodies_are_not_imported() {
    let (mut events, mut mistyped) = (private_events(), event(9.0, "get alice"));
    mistyped["responseStatus"]["code"] = json!(404);
    events.push(mistyped);
    for (name, text) in formats(&events) {
        let imported = import(&[text.as_bytes()]).unwrap();
        let output = format!("{} {:?}", imported.scenario(), imported.notes());
        assert!(output.contains("users and IAM roles"), "{name}: {output}");
        assert!(!output.contains("alice"), "{name}: {output}");
    }
}

#[test]
fn errors_do_not_quote_the_log() {
    let (text, pretty) = (lines(&private_events()), format!("{:#}", json!(private_events())));
    for damaged in
        [text.replace("2026-03-01T", "alice"), pretty.replace("200", "\"alice\""), pretty.replace("\"alice\"", "alice")]
    {
        let message = import(&[damaged.as_bytes()]).err().unwrap().to_string();
        assert!(!message.contains("alice"), "{message}");
    }
}
