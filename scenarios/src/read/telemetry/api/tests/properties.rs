//! Property tests with random requests and corrupted files.

use super::audit_logs::{formats, private_events};
use super::*;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::RngSeed;

const REQUESTS: [&str; 5] = ["get secrets", "list pods", "update leases", "create jobs", "watch pods"];
const SERIES: [&str; 12] = [
    r#"apiserver_request_total{resource="pods",scope="namespace",verb="LIST"}"#,
    r#"apiserver_request_total{resource="pods",verb="POST"}"#,
    r#"apiserver_request_duration_seconds_sum{resource="pods",verb="POST"}"#,
    r#"apiserver_request_duration_seconds_count{resource="pods",verb="POST"}"#,
    r#"apiserver_storage_list_returned_objects_total{resource="pods"}"#,
    r#"apiserver_storage_objects{resource="pods"}"#,
    r#"apiserver_resource_size_estimate_bytes{resource="pods"}"#,
    "apiserver_flowcontrol_nominal_limit_seats",
    "apiserver_storage_size_bytes",
    "go_sched_gomaxprocs_threads",
    "process_cpu_seconds_total",
    "process_resident_memory_bytes",
];

fn edits() -> impl Strategy<Value = Vec<(Index, u8)>> {
    prop::collection::vec((any::<Index>(), select(&b"\"{}[]:,=# \\\n09e-.\xff"[..])), 1..5)
}

fn corrupt(text: &str, edits: &[(Index, u8)], cut: Option<Index>) -> Vec<u8> {
    let mut bytes = text.as_bytes().to_vec();
    edits.iter().for_each(|(index, byte)| *index.get_mut(&mut bytes) = *byte);
    bytes.truncate(cut.map_or(bytes.len(), |cut| cut.index(bytes.len())));
    bytes
}

fn has_valid_rates(api: &ApiMeasurements) -> bool {
    api.requests.iter().all(|it| 0.0 <= it.mean && it.mean <= it.peak && it.peak.is_finite())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 100, rng_seed: RngSeed::Fixed(59), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn event_order_and_file_boundaries_change_no_mean_and_lower_no_peak(
        mut requests in prop::collection::vec((0..400u32, select(&REQUESTS[..])), 1..20),
    ) {
        let events = |part: &[(u32, &str)]| lines(&Vec::from_iter(part.iter().map(|it| event(it.0.into(), it.1))));
        let summary = |api: ApiMeasurements| (api.source, Vec::from_iter(api.requests.iter().map(|it| it.mean)), api.warnings);
        let files: Vec<String> = requests.chunks(3).map(events).collect();
        requests.sort_unstable();
        let (whole, split) = (measure_log(&[&events(&requests)]), measure_log(&Vec::from_iter(files.iter().map(String::as_str))));
        prop_assert!(split.requests.iter().zip(&whole.requests).all(|(split, whole)| split.peak >= whole.peak));
        prop_assert_eq!(summary(split), summary(whole));
    }

    #[test]
    fn corrupted_logs_never_cause_a_panic_or_leak_names(
        (_, text) in select(formats(&private_events())), edits in edits(), cut: Option<Index>,
    ) {
        let bytes = corrupt(&text, &edits, cut);
        is_audit_log(&String::from_utf8_lossy(&bytes));
        let outcome = read_log(&bytes).map(|log| ApiMeasurements::of(Some(&log), (&[], None), &[]));
        prop_assert!(outcome.iter().all(has_valid_rates));
        let outcome = format!("{outcome:?}");
        prop_assert!(!outcome.contains("alice"), "{}", outcome);
    }

    #[test]
    fn corrupted_scrapes_never_cause_a_panic(edits in edits(), cut: Option<Index>) {
        let text = scrapes_of_two_servers(&[], |uptime| SERIES.map(|series| format!("{series} {uptime}\n")).concat());
        let scrapes = read_scrapes(Path::new("m"), &corrupt(&text, &edits, cut)[..]).unwrap_or_default();
        prop_assert!(has_valid_rates(&ApiMeasurements::of(None, (&[], None), &scrapes)));
    }

    #[test]
    fn arbitrary_bytes_never_cause_a_panic(bytes: Vec<u8>) {
        prop_assert!(read_log(&bytes).is_err());
        prop_assert_eq!(read_scrapes(Path::new("m"), &bytes[..]), Ok(Vec::new()));
    }

    #[test]
    fn any_measured_values_give_a_valid_scenario(rates in prop::array::uniform12(select(&[0.0, 1e-9, 1e-3, 1.0, 1e3, 1e9, 1e25][..]))) {
        let more = |uptime: f64| SERIES.iter().zip(rates).map(|(series, rate)| format!("{series} {}\n", rate * uptime)).collect();
        load(&[&scrapes_of_two_servers(&[], more)], &[]);
    }
}
