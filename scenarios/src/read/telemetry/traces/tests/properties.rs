//! Property tests with random traces and corrupted files.

use super::super::json::JsonReader;
use super::fixture::Span;
use super::*;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::Value;
use std::io::{self, Read};

const TAGS: [(&str, &str); 7] = [
    ("error", "true"),
    ("db.system", "redis"),
    ("server.address", "s1"),
    ("component", "proxy"),
    ("node_id", "sidecar~ip~pod.shop~domain"),
    ("upstream_cluster", "inbound|80||"),
    ("url.path", "/healthz"),
];

/// Generates spans with arbitrary kinds, times and parents, including missing parents and cycles.
fn fixture() -> impl Strategy<Value = TraceFixture> {
    let tags = prop::sample::subsequence(&TAGS[..], 0..3);
    let span = (1..3u64, 0..10u64, 0..3, 0..6usize, 0..100u64, 0..100u64, tags);
    prop::collection::vec(span, 1..16).prop_map(|spans| {
        let spans =
            (1..).zip(spans).map(|(id, (trace, parent, service, kind, start_micros, duration_micros, tags))| {
                let tags = tags.into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
                let (service, name) = (format!("s{service}"), format!("operation {}", id % 2));
                Span { trace, id, parent, service, kind, start_micros, duration_micros, name, tags }
            });
        TraceFixture(spans.collect())
    })
}

fn arbitrary_json() -> impl Strategy<Value = Value> {
    let text = "[a-z_\"\\\\\n\u{1}é🦀/]{0,8}";
    let scalar = prop_oneof![
        text.prop_map(Value::from),
        any::<i64>().prop_map(Value::from),
        any::<bool>().prop_map(Value::from)
    ];
    scalar.prop_recursive(4, 24, 4, move |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
            prop::collection::btree_map(text, inner, 0..4).prop_map(|map| map.into_iter().collect()),
        ]
    })
}

fn read_value(json: &mut JsonReader<'_>) -> super::super::json::Result<Value> {
    let (mut items, mut entries) = (Vec::new(), serde_json::Map::new());
    match json.peek()? {
        b'[' => json.read_array(|json| read_value(json).map(|item| items.push(item))).map(|()| items.into()),
        b'{' => json
            .read_map(|json, key| read_value(json).map(|item| _ = entries.insert(key, item)))
            .map(|()| entries.into()),
        b'"' => json.read_scalar("").map(Value::from),
        _ => json.read_scalar("").map(|text| text.parse().unwrap()),
    }
}

/// A reader that returns at most the given number of bytes per call, like a slow pipe.
struct ChunkedReader<'a>(&'a [u8], u64);

impl Read for ChunkedReader<'_> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        self.0.by_ref().take(self.1).read(into)
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, rng_seed: RngSeed::Fixed(28), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn parser_reads_what_serde_json_writes(value in arbitrary_json(), is_pretty: bool, block in 1..9u64) {
        let text = if is_pretty { format!("{value:#}\n") } else { format!("{value}\n") };
        prop_assert_eq!(read_value(&mut JsonReader::new(&mut ChunkedReader(text.as_bytes(), block))), Ok(value));
    }

    #[test]
    fn summary_is_independent_of_format_span_order_and_file_boundaries(
        (fixture, shuffled) in fixture().prop_flat_map(|fixture| (Just(fixture.clone()), Just(fixture.0).prop_shuffle())),
    ) {
        let expected = parse_trace_files(&[&fixture.to_otlp()]).unwrap();
        let files: Vec<String> = shuffled.chunks(3).map(|part| TraceFixture(part.to_vec()).to_jaeger().to_string()).collect();
        prop_assert_eq!(parse_trace_files(&files.iter().map(String::as_str).collect::<Vec<_>>()), Ok(expected));
    }

    #[test]
    fn arbitrary_spans_give_consistent_request_trees(fixture in fixture()) {
        let traces = parse_trace_files(&[&fixture.to_otlp()]).unwrap();
        let in_requests: usize = traces.requests.iter().map(|request| traces.service_requests_of(request).len()).sum();
        let calls: usize = traces.service_requests.iter().map(|visit| visit.calls.len()).sum();
        prop_assert_eq!((in_requests, calls + traces.requests.len()), (traces.service_requests.len(), traces.service_requests.len()));
        prop_assert!((0..traces.services.len()).all(|id| traces.service_requests.iter().any(|visit| visit.service == id)));
        for (id, visit) in traces.service_requests.iter().enumerate() {
            prop_assert!(visit.calls.iter().all(|call| call.callee > id));
            prop_assert!(visit.calls.is_sorted_by_key(|call| call.stage.unwrap_or(u32::MAX)));
        }
    }

    #[test]
    fn consecutive_groups_of_parallel_calls_are_reconstructed(stages in prop::collection::vec(prop::collection::vec(1..20u64, 1..4), 0..5)) {
        let (mut outline, mut now, mut expected) = ("a server 0 100\n".to_owned(), 0, Vec::new());
        for (stage, lengths) in (0..).zip(&stages) {
            outline.extend(lengths.iter().map(|length| format!(" a client {now} {length} db.system=x\n")));
            expected.extend(lengths.iter().map(|_| Some(stage)));
            now += lengths.iter().max().unwrap();
        }
        let visit = &parse_trace_files(&[&TraceFixture::parse(&outline).to_otlp()]).unwrap().service_requests[0];
        prop_assert_eq!(visit.calls.iter().map(|call| call.stage).collect::<Vec<_>>(), expected);
        prop_assert_eq!(self_time(visit), SimDuration::from_millis(100 - now));
    }

    #[test]
    fn corrupted_files_never_cause_a_panic_or_leak_span_names(
        fixture in fixture(),
        is_otlp: bool,
        edits in prop::collection::vec((any::<prop::sample::Index>(), prop::sample::select(&b"\"{}[]:,\\\n09e-n\xff"[..])), 1..4),
    ) {
        let text = if is_otlp { fixture.to_otlp() } else { fixture.to_jaeger().to_string() };
        let mut bytes = text.replace("operation ", "secret ").into_bytes();
        for (index, byte) in edits {
            *index.get_mut(&mut bytes) = byte;
        }
        Format::detect(&bytes);
        let mut spans = SpanStore::default();
        let outcome = spans.read(Path::new("t"), &mut &bytes[..]).map(|_| spans.summarize());
        let outcome = format!("{outcome:?}");
        prop_assert!(!outcome.contains("secret"), "{}", outcome);
    }
}
