//! Tests that fit a model to the traces of a synthetic application. The model must behave like that application.

mod synthetic_application;

use crate::manifest_helpers::{deployment, metric, run};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use scenarios::{Extras, Filenames, Imported, Request};
use serde_json::{Value, json};
use sim_eks::plan::NoteKind;
use sim_eks::{Model, Record};
use std::fs;
use std::sync::Arc;
use synthetic_application::{ServiceRequest, database_query, service_request, to_otlp_json};

/// The request rate at which the tests record their traces, in requests per second.
const REQUESTS_PER_SECOND: f64 = 40.0;
/// The duration of a run after its warm-up, in seconds. About 4,800 requests arrive in this time.
const MEASURED_SECONDS: f64 = 120.0;
const BASE_SCENARIO: &str = r#"
duration = "130s"
warm_up = "10s"
cluster = { region = "eu-west-1", zones = ["a", "b", "c"], node_groups = [{ name = "main", desired = 3 }] }
"#;

fn import(files: &[&str]) -> Imported {
    let directory = tempfile::tempdir().unwrap();
    let paths: Vec<_> = (0..files.len()).map(|index| directory.path().join(index.to_string())).collect();
    paths.iter().zip(files).for_each(|(path, text)| fs::write(path, text).unwrap());
    scenarios::import(&Filenames { paths: &paths, ..Filenames::default() }).unwrap_or_else(|errors| panic!("{errors}"))
}

fn import_traces(requests: &[ServiceRequest], other_files: &[&str]) -> Imported {
    import(&[&[to_otlp_json(requests, REQUESTS_PER_SECOND, 1).as_str()], other_files].concat())
}

fn load_fitted_model(imported: &Imported, extra_toml: &str, sets: &[&str]) -> Arc<Model> {
    let file = tempfile::Builder::new().suffix(".toml").tempfile().unwrap();
    fs::write(&file, format!("{BASE_SCENARIO}{extra_toml}")).unwrap();
    let sets: Vec<String> = sets.iter().map(|set| (*set).to_owned()).collect();
    let request = Request { scenario: file.path().to_str().unwrap(), cluster: None, sets: &sets, still: false };
    let model = scenarios::load_model(&request, Extras { imported: Some(imported), ..Extras::default() });
    Arc::new(model.unwrap_or_else(|errors| panic!("{errors}\n{}", imported.scenario())))
}

fn simulate(imported: &Imported) -> Record {
    run(&load_fitted_model(imported, "", &[]), 0)
}

/// Returns the manifests of two-replica Deployments, each with a Service of the same name. Each item of `workloads` is
/// a Deployment's name and a list of hosts. The Deployment gets an environment variable with the URL of each host.
fn deployment_and_service_manifests(workloads: &[(&str, &[&str])]) -> String {
    let objects = |(name, hosts): &(&str, &[&str])| {
        let variable = |(index, host)| json!({ "name": format!("URL_{index}"), "value": format!("http://{host}") });
        let env: Vec<Value> = hosts.iter().enumerate().map(variable).collect();
        let container = json!({ "name": "app", "image": "app:1", "env": env });
        let spec = json!({ "selector": { "app": name }, "ports": [{ "port": 80 }] });
        let service = json!({ "apiVersion": "v1", "kind": "Service", "metadata": { "name": name }, "spec": spec });
        [deployment(name, name, 2, json!({ "containers": [container] })), service]
    };
    json!(workloads.iter().flat_map(objects).collect::<Vec<_>>()).to_string()
}

fn warnings_text(imported: &Imported) -> String {
    let warnings = imported.notes().iter().filter(|note| note.kind == NoteKind::Warning);
    warnings.map(|note| format!("{}\n", note.text)).collect()
}

fn has_metric(record: &Record, name: &str) -> bool {
    record.measures.iter().any(|metric| metric.name == name)
}

#[track_caller]
fn assert_relative_error_within(actual: f64, expected: f64, tolerance: f64) {
    assert!((actual / expected - 1.0).abs() <= tolerance, "found {actual}, expected {expected}");
}

/// Asserts that the simulated p50, p95 and p99 latencies match the latencies of `requests`. `delay` maps a service name
/// to the extra milliseconds that each call to that service takes.
#[track_caller]
fn assert_latency(record: &Record, requests: &[ServiceRequest], delay: &dyn Fn(&str) -> f64, tolerance: f64) {
    let mut millis: Vec<f64> = requests.iter().map(|request| request.latency_millis(delay)).collect();
    millis.sort_by(f64::total_cmp);
    for percent in [50, 95, 99] {
        let simulated = 1e3 * metric(record, &format!("traffic.latency.p{percent}"));
        assert_relative_error_within(simulated, millis[millis.len() * percent / 100], tolerance);
    }
}

/// Asserts that the mean number of calls to `service` per request is the same in the simulation as in `requests`. The
/// tolerance of 10 % is about four standard errors.
#[track_caller]
fn assert_calls_per_request(record: &Record, requests: &[ServiceRequest], service: &str) {
    let expected =
        requests.iter().map(|request| request.count_calls_to(service)).sum::<usize>() as f64 / requests.len() as f64;
    assert_relative_error_within(
        metric(record, &format!("service.{service}.answered")) / metric(record, "traffic.answered"),
        expected,
        0.1,
    );
}

/// Returns the page requests of a web shop. Each request calls `cart` and `stock` in parallel. After that, 30 % of the
/// requests call `price` once, and 10 % call it eight times.
fn shop_requests() -> Vec<ServiceRequest> {
    let page = |index: usize| {
        let prices = [0, 0, 0, 0, 0, 0, 1, 1, 1, 8][index % 10];
        let cart = service_request("cart", 30.0 + (index % 7) as f64);
        service_request("web", 10.0)
            .then_in_parallel([cart, service_request("stock", 25.0)])
            .then_in_sequence(vec![service_request("price", 15.0); prices])
    };
    (0..210).map(page).collect()
}

#[test]
fn fit_recovers_request_rate_call_counts_and_latency() {
    let record = simulate(&import_traces(&shop_requests(), &[]));
    assert_relative_error_within(metric(&record, "traffic.answered") / MEASURED_SECONDS, REQUESTS_PER_SECOND, 0.06);
    for service in ["cart", "stock", "price"] {
        assert_calls_per_request(&record, &shop_requests(), service);
    }
    assert_latency(&record, &shop_requests(), &|_| 0.0, 0.06);
}

#[test]
fn model_fitted_to_healthy_traces_predicts_latency_when_a_service_slows_down() {
    let imported = import_traces(&shop_requests(), &[]);
    // Slowing `stock` raises the page latency by less than the added delay, because `stock` runs in parallel with the
    // slower `cart`. Slowing `price` adds the delay up to eight times per request.
    for service in ["stock", "price"] {
        let fault =
            format!(r#"faults = [{{ kind = "http.fault", deployment = "{service}", delay = "60ms", at = "1s" }}]"#);
        let record = run(&load_fitted_model(&imported, &fault, &[]), 0);
        assert_latency(&record, &shop_requests(), &|called| if called == service { 60.0 } else { 0.0 }, 0.06);
    }
}

#[test]
fn fit_preserves_median_and_tail_latency_of_correlated_calls() {
    // The ten calls of a request are either all fast or all slow. A model that drew their latencies independently would
    // give a median of about 160 ms and a p95 of about 350 ms.
    let page = |index: usize| {
        let millis = if index.is_multiple_of(8) { 100.0 } else { 5.0 };
        service_request("web", 10.0).then_in_sequence(vec![service_request("price", millis); 10])
    };
    let requests: Vec<ServiceRequest> = (0..240).map(page).collect();
    assert_latency(&simulate(&import_traces(&requests, &[])), &requests, &|_| 0.0, 0.06);
}

#[test]
fn merging_call_patterns_preserves_mean_call_count_and_tail_latency() {
    let page = |index: usize| {
        let counts = [("a", index % 3), ("b", index / 3 % 4), ("c", index / 12 % 5), ("d", index / 60 % 2)];
        let calls = counts.into_iter().flat_map(|(service, count)| vec![service_request(service, 5.0); count]);
        service_request("web", 5.0).then_in_sequence(calls).then_in_sequence(vec![
            service_request("a", 5.0);
            if index.is_multiple_of(37) {
                30
            } else {
                0
            }
        ])
    };
    let requests: Vec<ServiceRequest> = (0..240).map(page).collect();
    let record = simulate(&import_traces(&requests, &[]));
    for service in ["a", "b", "c", "d"] {
        assert_calls_per_request(&record, &requests, service);
    }
    assert_latency(&record, &requests, &|_| 0.0, 0.12);
}

#[test]
fn call_cycle_keeps_its_latency_and_gets_a_warning() {
    let requests = vec![
        service_request("web", 10.0).then_in_sequence([
            service_request("auth", 10.0).then_in_sequence([service_request("web", 30.0)])
        ]);
        40
    ];
    let imported = import_traces(&requests, &[]);
    assert!(warnings_text(&imported).contains("auth to web"), "{}", warnings_text(&imported));
    assert_latency(&simulate(&imported), &requests, &|_| 0.0, 0.06);
}

#[test]
fn queue_consumer_calls_get_a_warning() {
    let request = |index: usize| {
        service_request(["web", "worker"][index % 2], 10.0).then_in_sequence([service_request("stock", 5.0)])
    };
    let server_spans = to_otlp_json(&(0..40).map(request).collect::<Vec<_>>(), REQUESTS_PER_SECOND, 1);
    // Each line has the spans of one service. In OTLP, span kind 2 is `SERVER` and span kind 5 is `CONSUMER`.
    let as_consumer = |line: &str| match line.contains("worker") {
        true => line.replace(r#""kind":2"#, r#""kind":5"#),
        false => line.to_owned(),
    };
    let with_consumer: String = server_spans.split_inclusive('\n').map(as_consumer).collect();
    let consumer_warnings = warnings_text(&import(&[&with_consumer]));
    assert!(consumer_warnings.contains("overload their targets: worker to stock\n"), "{consumer_warnings}");
    assert!(!warnings_text(&import(&[&server_spans])).contains("background work"));
}

#[test]
fn database_without_spans_becomes_a_dependency() {
    let requests = vec![
        service_request("web", 10.0)
            .then_in_sequence([database_query("orders", 20.0), database_query("orders", 20.0)]);
        40
    ];
    let imported = import_traces(&requests, &[]);
    assert!(warnings_text(&imported).contains("only their callers describe orders"), "{}", warnings_text(&imported));
    let record = simulate(&imported);
    assert_relative_error_within(
        metric(&record, "call.web-orders.answered"),
        2.0 * metric(&record, "traffic.answered"),
        0.01,
    );
    assert_latency(&record, &requests, &|_| 0.0, 0.06);
}

#[test]
fn request_rate_is_scaled_by_sample_rate_and_unknown_sample_rate_gets_a_warning() {
    let requests = vec![service_request("web", 10.0); 40];
    let sampled = import(&[&to_otlp_json(&requests, REQUESTS_PER_SECOND / 10.0, 10)]);
    assert_relative_error_within(
        metric(&simulate(&sampled), "traffic.answered") / MEASURED_SECONDS,
        REQUESTS_PER_SECOND,
        0.06,
    );
    assert!(!warnings_text(&sampled).contains("sampling"));
    assert!(
        warnings_text(&import(&[&to_otlp_json(&requests, REQUESTS_PER_SECOND, 0)]))
            .contains("do not state their sampling")
    );
}

#[test]
fn traced_services_are_matched_to_workloads_or_named_in_a_warning() {
    let callees = ["CartService", "stock", "api", "billing", "unknown"].map(|service| service_request(service, 5.0));
    let names = ["web", "cart", "shop-stock", "a-api", "b-api", "ledger"];
    let mapping = "[[services]]\nname = \"billing\"\nselector = { app = \"ledger\" }";
    let imported = import_traces(
        &vec![service_request("web", 5.0).then_in_sequence(callees); 20],
        &[&deployment_and_service_manifests(&names.map(|name| (name, &[][..]))), mapping],
    );
    let warnings = warnings_text(&imported);
    for expected in ["stock as shop-stock", "ambiguous names: api", "no workload in your files matches api, unknown,"] {
        assert!(warnings.contains(expected), "{expected}: {warnings}");
    }
    let record = simulate(&imported);
    for workload in ["cart", "shop-stock", "ledger"] {
        assert_relative_error_within(
            metric(&record, &format!("service.{workload}.answered")),
            metric(&record, "traffic.answered"),
            0.01,
        );
    }
}

#[test]
fn calls_inferred_from_manifests_are_removed_only_if_traces_disprove_them() {
    let requests = vec![
        service_request("web", 20.0).then_in_sequence([
            service_request("cart", 10.0).then_in_sequence([service_request("stock", 10.0)])
        ]);
        40
    ];
    let workloads = deployment_and_service_manifests(&[
        ("web", &["cart", "stock", "cache"]),
        ("cart", &[]),
        ("stock", &[]),
        ("cache", &[]),
    ]);
    let record = simulate(&import_traces(&requests, &[&workloads]));
    assert_calls_per_request(&record, &requests, "cart");
    assert_calls_per_request(&record, &requests, "stock");
    assert!(!has_metric(&record, "call.web-stock.answered"), "the traces cover both, and show no such call");
    assert!(has_metric(&record, "call.web-cache.answered"), "the traces do not cover the cache");
    // The call to `cache` must add no latency, because the traced duration of `web` already includes it.
    assert_relative_error_within(
        1e3 * metric(&record, "traffic.latency.p50"),
        requests[0].latency_millis(&|_| 0.0),
        0.03,
    );
}

#[test]
fn scenario_files_and_settings_replace_fitted_values() {
    let requests = vec![service_request("web", 10.0).then_in_sequence([service_request("cart", 10.0)]); 40];
    let workloads = deployment_and_service_manifests(&[("web", &[]), ("cart", &[])]);
    let from_file =
        simulate(&import_traces(&requests, &[&workloads, "[[deployments]]\nname = \"cart\"\nservice_time = \"90ms\""]));
    assert_relative_error_within(metric(&from_file, "traffic.latency.p50"), 0.1, 0.06);
    let sets = ["deployments.cart.service_time=90ms", "traffic.web.rate=20/s"];
    let from_settings = run(&load_fitted_model(&import_traces(&requests, &[&workloads]), "", &sets), 0);
    assert_relative_error_within(metric(&from_settings, "traffic.latency.p50"), 0.1, 0.06);
    assert_relative_error_within(metric(&from_settings, "traffic.answered") / MEASURED_SECONDS, 20.0, 0.08);
}

#[test]
fn service_time_override_applies_to_all_fitted_operations() {
    let page = |index: usize| match index % 2 {
        0 => service_request("web", 5.0),
        _ => service_request("web", 50.0).then_in_sequence([service_request("cart", 1.0)]),
    };
    let imported = import_traces(&(0..80).map(page).collect::<Vec<_>>(), &[]);
    let record = run(&load_fitted_model(&imported, "", &["deployments.web.service_time=200ms"]), 0);
    assert_relative_error_within(metric(&record, "traffic.latency.p50"), 0.2, 0.06);
}

#[test]
fn saved_import_gives_the_same_metrics_as_the_original_traces() {
    let imported = import_traces(&shop_requests(), &[]);
    assert_eq!(simulate(&import(&[&imported.scenario()])).measures, simulate(&imported).measures);
}

/// Generates requests with random calls among a few services. Some service names become equal when the importer
/// normalizes them, such as `a-b` and `a/b`.
fn arbitrary_request() -> impl Strategy<Value = ServiceRequest> {
    let name = || prop::sample::select(&["a", "A", "b", "a-b", "b.a", "a/b", "7", "ü", "\""][..]);
    let millis = || prop::sample::select(&[0.0, 1e-6, 1.0, 50.0, 4e6][..]);
    let leaf = (name(), millis(), any::<bool>()).prop_map(|(name, millis, is_query)| {
        if is_query { database_query(name, millis) } else { service_request(name, millis) }
    });
    leaf.prop_recursive(4, 12, 3, move |callee| {
        let stages = prop::collection::vec(prop::collection::vec(callee, 1..3), 0..3);
        (name(), millis(), stages).prop_map(|(name, millis, stages)| {
            stages.into_iter().fold(service_request(name, millis), ServiceRequest::then_in_parallel)
        })
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, rng_seed: RngSeed::Fixed(28), failure_persistence: None, max_shrink_iters: 200, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "slow"]
    fn any_traces_give_a_valid_model(requests in prop::collection::vec(arbitrary_request(), 1..6), has_manifests: bool) {
        let workloads = deployment_and_service_manifests(&[("a", &["b"]), ("b", &["a-b"]), ("a-b", &[])]);
        let imported = import_traces(&requests, has_manifests.then_some(workloads.as_str()).as_slice());
        prop_assert!(load_fitted_model(&imported, "", &[]).workload_count() > 0);
    }
}
