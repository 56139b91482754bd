//! Tests the metrics readers, with input parsed in the same way as files passed with `-f`.

use super::*;
use crate::read::files::parse_objects;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};
use std::path::Path;

const MIB: f64 = 1_048_576.0;

/// Reads each text as a separate file.
fn read(texts: &[&str]) -> Metrics {
    let mut reader = Reader::default();
    for (file, text) in (1..).zip(texts) {
        match is_top_output(text) {
            true => reader.add_top_readings(file, read_top(Path::new("top"), text).expect("a table")),
            false => parse_objects(text).iter().for_each(|object| _ = reader.import_object(file, object)),
        }
    }
    reader.finish().expect("metrics").1
}

/// Parses `shop/web`, or `web` without a namespace.
fn parse_namespaced_name(text: &str) -> NamespacedName {
    let (namespace, name) = text.split_once('/').map_or((None, text), |(namespace, name)| (Some(namespace), name));
    NamespacedName { namespace: namespace.map(str::to_owned), name: name.to_owned() }
}

fn format_mean_cores(metrics: &Metrics) -> Vec<String> {
    let mean = |usage: &Usage| usage.cpu_cores.as_ref().map_or(f64::NAN, |series| series.mean);
    metrics.workloads.iter().map(|(name, usage)| format!("{name} {:.4}", mean(usage))).collect()
}

fn format_request_rates(streams: &SortedMap<NamespacedName, RequestMetrics>) -> Vec<String> {
    streams.iter().map(|(name, requests)| format!("{name} {:.0} {}", requests.rate.mean, requests.source)).collect()
}

fn snapshot_json(queries: &[(&str, &str, Value)]) -> String {
    let queries: Vec<Value> = queries
        .iter()
        .map(|(source, metric, rows)| json!({"source": source, "measure": metric, "result": rows}))
        .collect();
    let window = json!({"start": 1000, "end": 1600, "step": 300, "resolution": 300, "peakAt": 1600});
    json!({"kind": "PrometheusSnapshot", "version": 1, "window": window, "queries": queries}).to_string()
}

/// Builds a result row with a constant value. A `subject` of the form `from>to` stands for the calls between two
/// services.
fn constant_result_row(subject: &str, mean: f64) -> Value {
    let (from, to) = subject.split_once('>').map_or((None, parse_namespaced_name(subject)), |(from, to)| {
        (Some(parse_namespaced_name(from)), parse_namespaced_name(to))
    });
    let (from_namespace, from) = from.map(|from| (from.namespace, from.name)).unzip();
    json!({
        "namespace": to.namespace, "name": to.name, "fromNamespace": from_namespace, "from": from,
        "mean": mean, "peak": mean, "atPeak": mean, "values": format!("{mean} {mean}"),
    })
}

#[test]
fn requests_reported_by_several_sources_are_counted_once() {
    let metrics = read(&[&snapshot_json(&[
        (
            "ingress-nginx",
            "requests",
            json!([constant_result_row("shop/web", 90.0), constant_result_row("blog/pages", 7.0)]),
        ),
        ("span-metrics", "requests", json!([constant_result_row("web", 10.0), constant_result_row("cart", 25.0)])),
        (
            "service-graph-edges",
            "requests",
            json!([constant_result_row("web>cart", 20.0), constant_result_row("cart>redis", 30.0)]),
        ),
        ("istio", "requests", json!([constant_result_row("shop/web", 100.0), constant_result_row("shop/cart", 250.0)])),
        (
            "istio-edges",
            "requests",
            json!([
                constant_result_row("mesh/gateway>shop/web", 100.0),
                constant_result_row("shop/web>shop/cart", 200.0)
            ]),
        ),
    ])]);
    let services =
        ["redis 30 the service graph", "blog/pages 7 ingress-nginx", "shop/cart 250 Istio", "shop/web 100 Istio"];
    assert_eq!(format_request_rates(&metrics.services), services);
    assert_eq!(
        format_request_rates(&metrics.external_requests),
        ["blog/pages 7 ingress-nginx", "shop/cart 50 Istio", "shop/web 100 Istio"]
    );
    let edges: Vec<_> =
        metrics.service_calls.iter().map(|it| format!("{}>{} {}", it.from, it.to, it.requests.rate.mean)).collect();
    assert_eq!(edges, ["shop/cart>redis 30", "shop/web>shop/cart 200"]);
    let entry = &metrics.external_requests[&parse_namespaced_name("shop/cart")].rate;
    assert_eq!((entry.at_busiest_time, &entry.values[..]), (Some(50.0), &[Some(50.0); 2][..]));
}

#[test]
fn metrics_without_callers_report_no_external_requests() {
    let metrics = read(&[&snapshot_json(&[(
        "istio",
        "requests",
        json!([constant_result_row("shop/web", 9.0), constant_result_row("shop/cart", 8.0)]),
    )])]);
    assert_eq!((metrics.services.len(), metrics.external_requests.len()), (2, 0));
}

#[test]
fn rare_calls_are_averaged_over_the_period_of_their_caller() {
    let rare = json!({"from": "web", "name": "mail", "mean": 4, "coverage": 0.5, "values": "_ 4"});
    let metrics = read(&[&snapshot_json(&[
        ("linkerd", "requests", json!([constant_result_row("web", 100.0)])),
        ("linkerd-edges", "requests", json!([rare])),
        ("linkerd-edges", "errors", json!([constant_result_row("web>mail", 0.5)])),
    ])]);
    let RequestMetrics { rate, error_fraction, .. } = &metrics.service_calls[0].requests;
    assert_eq!((rate.mean, &rate.values[..], *error_fraction), (2.0, &[Some(0.0), Some(4.0)][..], 0.25));
}

#[test]
fn classic_and_native_histograms_give_one_distribution_in_seconds() {
    let histogram = |mean: f64| json!([{"name": "web", "mean": mean, "buckets": "10:0 20:5 40:9 +Inf:10"}]);
    let classic = [("latencyBuckets", histogram(0.0)), ("latencySum", json!([constant_result_row("web", 250.0)]))];
    for queries in [&classic[..], &[("latencyNative", histogram(250.0))]] {
        let mut all = vec![("istio", "requests", json!([constant_result_row("web", 10.0)]))];
        all.extend(queries.iter().map(|(metric, rows)| ("istio", *metric, rows.clone())));
        let text =
            snapshot_json(&all).replace("\"measure\":\"latency", "\"secondsPerUnit\":0.001,\"measure\":\"latency");
        let latency = read(&[&text]).services[&parse_namespaced_name("web")].latency.clone().expect("a distribution");
        assert_eq!(latency.mean_seconds, Some(0.025));
        assert_eq!(latency.buckets, [(0.01, 0.0), (0.02, 0.5), (0.04, 0.9)]);
    }
}

#[test]
fn watches_have_no_latency() {
    let rows = |mean: f64| ["LIST", "WATCH"].map(|verb| json!({"name": "pods", "detail": verb, "mean": mean}));
    let metric_means = [("requests", 8.0), ("latencySum", 2.0), ("latencyCount", 8.0)];
    let api = read(&[&snapshot_json(&metric_means.map(|(metric, mean)| ("api-server", metric, json!(rows(mean)))))])
        .api_server_load;
    assert_eq!(
        api.iter().map(|load| (load.rate.mean, load.mean_latency_seconds)).collect::<Vec<_>>(),
        [(8.0, Some(0.25)), (8.0, None)]
    );
}

#[test]
fn prometheus_takes_precedence_over_kubectl_top() {
    let window = snapshot_json(&[("cadvisor", "cpu", json!([constant_result_row("shop/web", 2.0)]))]);
    let metrics = read(&["shop web-0 5m 1Mi\nshop db-0 7m 1Mi\n", "web-0 9m 1Mi\n", &window]);
    assert_eq!(format_mean_cores(&metrics), ["shop/db 0.0070", "shop/web 2.0000"]);
}

#[test]
fn repeated_readings_give_a_mean_and_a_peak() {
    let header = "NAME CPU(cores) MEMORY(bytes)\n";
    let metrics = read(&[&format!("{header}web-0 100m 5Mi\nweb-1 100m 7Mi\n{header}web-2 600m 9Mi\nweb-2 100m 2Mi\n")]);
    let usage = &metrics.workloads[&parse_namespaced_name("web")];
    assert_eq!(format_mean_cores(&metrics), ["web 0.3000"]);
    let peaks =
        [&usage.cpu_cores, &usage.pods, &usage.pod_memory_bytes].map(|it| it.as_ref().map(|series| series.peak));
    assert_eq!(peaks, [Some(0.6), Some(2.0), Some(9.0 * MIB)]);
}

#[test]
fn pod_metrics_keep_nanocores_in_json_and_yaml() {
    let json = r#"{"kind":"PodMetricsList","items":[{"metadata":{"name":"web-0","namespace":"shop"},
        "containers":[{"name":"app","usage":{"cpu":"10555728n","memory":"1024Ki"}},{"name":"proxy","usage":{"cpu":"0","memory":"0"}}]}]}"#;
    let yaml = "items:\n- kind: PodMetrics\n  metadata: {name: web-0, namespace: shop}\n  containers:\n  \
        - {name: app, usage: {cpu: 10555728n, memory: 1Mi}}\n  - {name: proxy, usage: {cpu: 0, memory: 0}}\nkind: List\n";
    let metrics = read(&[json]);
    assert_eq!((format_mean_cores(&metrics), &metrics), (vec!["shop/web 0.0106".to_owned()], &read(&[yaml])));
}

#[test]
fn pod_owner_is_a_declared_workload_or_is_guessed_from_the_pod_name() {
    let long = "a".repeat(55);
    let declared = format!(
        "kind: Deployment\nmetadata: {{name: web}}\n---\nkind: DaemonSet\nmetadata: {{name: web-decade}}\n---\n\
         kind: Deployment\nmetadata: {{name: {long}}}\n"
    );
    for (pod, workload) in [
        ("web-b1-abcde", "web"),
        ("web-agent-x7k2p", "web-agent"),
        ("web-v2-0", "web-v2"),
        ("web-decade-x7k2p", "web-decade"),
        (&format!("{long}-5ffnmft"), &long),
        ("cart-5f6585d649-fnmft", "cart"),
        ("report-29453760-x7k2p", "report"),
        ("aws-node-x7k2p", "aws-node"),
        ("kafka-12", "kafka"),
        ("debug-shell", "debug-shell"),
    ] {
        assert_eq!(format_mean_cores(&read(&[&format!("{pod} 1m 1Mi"), &declared])), [format!("{workload} 0.0010")]);
    }
}

fn fixed_seed_config() -> ProptestConfig {
    ProptestConfig { cases: 128, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() }
}

/// Replaces some characters of a text.
fn apply_edits(text: &str, edits: &[(prop::sample::Index, String)]) -> String {
    let mut letters: Vec<String> = text.chars().map(String::from).collect();
    for (index, replacement) in edits {
        index.get_mut(&mut letters).clone_from(replacement);
    }
    letters.concat()
}

proptest! {
    #![proptest_config(fixed_seed_config())]

    #[test]
    fn kubectl_top_usage_is_the_sum_of_its_rows_in_every_layout(
        pods in prop::collection::vec((0u32..4000, 0u32..4000), 1..6),
        (has_namespace, has_containers, has_header) in any::<(bool, bool, bool)>(),
        gap in "[ \t]{1,4}",
        end in "\r|\n|\r\n",
    ) {
        let line = |cells: [&str; 5]| {
            let shown = [has_namespace, true, has_containers, true, true];
            cells.iter().zip(shown).filter(|(_, shown)| *shown).map(|(cell, _)| format!("{cell}{gap}")).collect::<String>() + &end
        };
        let header = line(["NAMESPACE", if has_containers { "POD" } else { "NAME" }, "NAME", "CPU(cores)", "MEMORY(bytes)"]);
        let mut text = if has_header { header } else { String::new() };
        for (number, (app, proxy)) in pods.iter().enumerate() {
            let rows = if has_containers { vec![("app", *app), ("istio-proxy", *proxy)] } else { vec![("", app + proxy)] };
            for (container, milli) in rows {
                text += &line(["team-shop", &format!("web-5f6585d649-x7k2{number}"), container, &format!("{milli}m"), "3Mi"]);
            }
        }
        let total = f64::from(pods.iter().map(|(app, proxy)| app + proxy).sum::<u32>()) / 1e3;
        prop_assert_eq!(format_mean_cores(&read(&[&text])), [format!("{}web {total:.4}", if has_namespace { "team-shop/" } else { "" })]);
    }

    #[test]
    fn corrupted_kubectl_top_output_gives_finite_values_or_an_error_with_a_valid_line(edits in prop::collection::vec((any::<prop::sample::Index>(), "[ \n0-9a-zé%-]{0,3}"), 1..6)) {
        let text = apply_edits("NAMESPACE POD NAME CPU(cores) MEMORY(bytes)\nshop web-0 app 5m 7Mi\nshop web-1 app 6m 8Mi\n", &edits);
        match read_top(Path::new("top"), &text) {
            Ok(_) if is_top_output(&text) => prop_assert!(!format_mean_cores(&read(&[&text])).concat().contains("NaN")),
            Ok(_) => {}
            Err(error) => prop_assert!(error.line <= text.lines().count()),
        }
    }

    #[test]
    fn external_requests_and_calls_add_up_to_each_service_rate(
        rates in prop::collection::vec(0u32..50, 4),
        calls in prop::collection::btree_map((0..5usize, 0..5usize), 0u32..50, 1..8),
    ) {
        let inbound = |to: usize| calls.iter().filter(|((_, end), _)| *end == to).map(|(_, rate)| rate).sum::<u32>();
        let services: Vec<_> = (0..).zip(&rates).map(|(to, external)| constant_result_row(&format!("s{to}"), f64::from(external + inbound(to)))).collect();
        let edges: Vec<_> = calls.iter().map(|((from, to), rate)| constant_result_row(&format!("s{from}>s{to}"), f64::from(*rate))).collect();
        prop_assume!(calls.values().any(|rate| *rate > 0));
        let metrics = read(&[&snapshot_json(&[("istio", "requests", json!(services)), ("istio-edges", "requests", json!(edges))])]);
        for (name, service) in &metrics.services {
            let called: f64 = metrics.service_calls.iter().filter(|edge| edge.to == *name).map(|edge| edge.requests.rate.mean).sum();
            let all = called + metrics.external_requests.get(name).map_or(0.0, |entry| entry.rate.mean);
            prop_assert!((all - service.rate.mean).abs() <= 0.02 * service.rate.mean, "{name}: {all}");
        }
    }

    #[test]
    fn any_numbers_in_a_snapshot_give_finite_metrics(numbers in prop::collection::vec("0|1e-300|1e18|1e999|-1|NaN|0\\.5|7", 9)) {
        let odd_samples = |subject: &str, at: usize| {
            let mut row = constant_result_row(subject, 1.0);
            (row["mean"], row["coverage"]) = (json!(numbers[at]), json!(numbers[at + 1]));
            row["buckets"] = json!(format!("{}:{} +Inf:{}", numbers[at], numbers[at + 1], numbers[at + 2]));
            json!([row])
        };
        let mut queries = vec![("istio-edges", "requests", odd_samples("web>db", 3)), ("cadvisor", "cpu", odd_samples("web", 6))];
        for (at, measure) in ["requests", "errors", "latencyBuckets", "latencySum", "latencyCount"].into_iter().enumerate() {
            queries.extend(["istio", "api-server"].map(|source| (source, measure, odd_samples("web", at))));
        }
        let shown = format!("{:?}", read(&[&snapshot_json(&queries)]));
        prop_assert!(!shown.contains("NaN") && !shown.contains("inf"), "{shown}");
    }
}
