//! Tests the rates and sizes that scrapes give.

use super::*;
use crate::read::telemetry::metrics::Series;

const RATES: [(&str, &str, &str, f64); 3] =
    [("GET", "secrets", "resource", 5.0), ("LIST", "pods", "cluster", 0.5), ("WATCH", "pods", "cluster", 9.0)];
const BOTH_SERVERS: [&str; 2] = ["get secrets 10.0", "list pods 1.0"];

fn without_start_times(text: &str) -> String {
    text.replace("process_start_time_seconds", "other")
}

#[test]
fn rates_of_all_servers_add_up_without_watches() {
    let api = measure_scrapes(&scrapes_of_two_servers(&RATES, |_| String::new()));
    assert_eq!(rates(&api), BOTH_SERVERS);
    assert_eq!(api.source, Some(("scrapes of /metrics", 60.0)));
    assert_eq!(api.warnings, [""; 0]);
}

#[test]
fn unscraped_eks_server_is_assumed_to_be_as_busy() {
    let api = measure_scrapes(&(scrape(0, 600.0, &RATES, "") + &scrape(0, 660.0, &RATES, "")));
    assert_eq!(rates(&api), BOTH_SERVERS);
    assert_eq!(api.warnings.len(), 1);
}

#[test]
fn order_line_endings_and_trimming_do_not_change_the_rates() {
    let [first, last] = [600.0, 660.0].map(|uptime| scrape(0, uptime, &RATES, "go_goroutines 7\n"));
    let both = first.clone() + &last;
    for text in [
        format!("{last}{first}"),
        format!("\u{feff}{first}\u{feff}{last}"),
        both.replace('\n', "\r\n"),
        trim_scrape(&both),
    ] {
        assert!(is_api_server_scrape(text.trim_start_matches('\u{feff}')));
        assert_eq!(measure_scrapes(&text), measure_scrapes(&both));
    }
}

#[test]
fn series_that_is_new_in_the_last_scrape_counts_from_zero() {
    let new = "apiserver_request_total{resource=\"pods\",verb=\"POST\"} 60\n";
    let api = measure_scrapes(&(scrape(0, 600.0, &RATES[..1], "") + &scrape(0, 660.0, &RATES[..1], new)));
    assert_eq!(rates(&api), ["get secrets 10.0", "create pods 2.0"]);
}

#[test]
fn scrapes_that_cannot_be_subtracted_give_a_warning_and_no_rates() {
    let first = scrape(0, 600.0, &RATES, "");
    let quieter = scrape(100, 660.0, &[("GET", "secrets", "resource", 1.0), ("LIST", "pods", "cluster", 7.0)], "");
    let last = scrape(0, 660.0, &RATES, "");
    let cases = [
        (first.clone(), "one scrape"),
        (first.repeat(2), "at the same time"),
        (first.clone() + &scrape(100, 660.0, &RATES, ""), "different API servers"),
        (without_start_times(&(first.clone() + &quieter)), "different API servers"),
        (first.clone() + &last[..last.find("WATCH").unwrap()], "cut off"),
        ((first + &last).replace(scrape::CLOCK, "other"), "do not say when"),
    ];
    for (text, cause) in cases {
        let api = measure_scrapes(&text);
        assert_eq!(api.requests, []);
        assert!(api.warnings.concat().contains(cause), "{cause}: {:?}", api.warnings);
    }
}

#[test]
fn replaced_servers_do_not_add_to_their_successors() {
    let successors = [(5_000, 600.0), (5_000, 660.0), (5_100, 500.0), (5_100, 560.0)];
    let later = successors.map(|(started, uptime)| scrape(started, uptime, &RATES, "")).concat();
    assert_eq!(rates(&measure_scrapes(&(scrapes_of_two_servers(&RATES, |_| String::new()) + &later))), BOTH_SERVERS);
}

#[test]
fn scrapes_give_the_sizes_of_objects_and_the_growth_of_etcd() {
    let api = measure_scrapes(&scrapes_of_two_servers(&RATES, |uptime| {
        format!(
            "apiserver_storage_objects{{resource=\"pods\"}} 900\n\
             apiserver_resource_size_estimate_bytes{{resource=\"pods\"}} 7200000\n\
             apiserver_storage_size_bytes {}\n",
            uptime * 1_000.0
        )
    }));
    assert_eq!((api.resources["pods"].objects, api.resources["pods"].object_bytes), (Some(900.0), Some(8_000.0)));
    assert_eq!(api.etcd_growth, Some((1_000.0, 60.0)));
}

#[test]
fn invalid_sample_is_reported_with_its_line() {
    let error =
        read_scrapes(Path::new("m"), &b"# TYPE a\napiserver_request_total{verb=\"GET\"} many\n"[..]).unwrap_err();
    assert_eq!((error.line, &*error.field), (2, "apiserver_request_total"));
}

#[test]
fn scrapes_add_the_requests_that_an_audit_log_lacks() {
    let log = read_log(lines(&steady("get secrets", 2.0, [0.0, 60.0])).as_bytes()).unwrap();
    let scrapes = parse_scrapes(&scrapes_of_two_servers(&RATES, |_| String::new()));
    assert_eq!(
        rates(&ApiMeasurements::of(Some(&log), (&[], None), &scrapes)),
        ["get secrets 2.0", "get secrets 8.0", "list pods 1.0"]
    );
}

#[test]
fn requests_in_both_prometheus_and_scrapes_count_once() {
    let text = scrapes_of_two_servers(&[("POST", "serviceaccounts", "resource", 1.0)], |_| String::new());
    let scrapes = parse_scrapes(&text.replace("subresource=\"\"", "subresource=\"token\""));
    let (verb, resource, scope) = ("POST".to_owned(), "serviceaccounts".to_owned(), "resource".to_owned());
    let rate = Series { values: vec![Some(2.0)], mean: 2.0, peak: 2.0, at_busiest_time: None };
    let loads = [ApiLoad { verb, resource, scope, rate, mean_latency_seconds: None }];
    let window = Window { start: 0, end: 300, peak_interval_seconds: 300, busiest_time: None };
    assert_eq!(rates(&ApiMeasurements::of(None, (&loads, Some(window)), &scrapes)), ["create serviceaccounts 2.0"]);
}
