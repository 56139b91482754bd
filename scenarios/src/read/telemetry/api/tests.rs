//! Tests the readers of the API servers' load, and builds their inputs.

mod audit_logs;
mod properties;
mod replay;
mod scrapes;

use super::*;
use crate::text::problem::{InputError, InputErrors};
use crate::{Filenames, Imported};
use serde_json::{Value, json};
use sim_eks::Model;
use std::path::Path;

const CLUSTER: &str = "apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: demo, region: us-east-1}
managedNodeGroups: [{name: general, instanceType: m6i.xlarge, desiredCapacity: 10}]
";
const OPERATOR: &str = "system:serviceaccount:shop:operator";

/// Builds the event of a request that arrived `second` seconds after midnight. `request` is a verb, a resource with
/// an optional query, and for a namespaced request `in NAMESPACE`, as in `list pods?limit=500 in shop`.
fn event(second: f64, request: &str) -> Value {
    let words: Vec<&str> = request.split(' ').collect();
    let resource = words[1].split('?').next();
    let name = (words[0] != "list").then_some("web");
    let mut object = json!({"resource": resource, "namespace": words.get(3), "name": name});
    object.as_object_mut().unwrap().retain(|_, value| !value.is_null());
    json!({
        "auditID": format!("{second} {request}"), "stage": "ResponseComplete", "verb": words[0],
        "requestURI": format!("/api/v1/{}", words[1]), "user": {"username": OPERATOR}, "objectRef": object,
        "responseStatus": {"code": 200},
        "requestReceivedTimestamp": timestamp(second), "stageTimestamp": timestamp(second + 0.02),
    })
}

fn timestamp(second: f64) -> String {
    format!("2026-03-01T{:02}:{:02}:{:09.6}Z", second as u32 / 3600, second as u32 / 60 % 60, second % 60.0)
}

/// Builds evenly spaced events from `start` until just before `end`.
fn steady(request: &str, per_second: f64, [start, end]: [f64; 2]) -> Vec<Value> {
    let count = ((end - start) * per_second).round() as u32;
    (0..count).map(|index| event(start + f64::from(index) / per_second, request)).collect()
}

/// Writes an event as the API server does, with its kind first.
fn line(event: &Value) -> String {
    format!(r#"{{"kind":"Event","apiVersion":"audit.k8s.io/v1",{}"#, &event.to_string()[1..])
}

fn lines(events: &[Value]) -> String {
    events.iter().map(|event| line(event) + "\n").collect()
}

fn read_log(text: &[u8]) -> Result<AuditLog, InputError> {
    let start = String::from_utf8_lossy(&text[..text.len().min(1 << 16)]);
    read_audit_log(Path::new("audit.log"), &start, text)
}

/// Measures the audit log in these files.
fn measure_log(files: &[&str]) -> ApiMeasurements {
    let mut log = AuditLog::default();
    for text in files {
        assert!(is_audit_log(&text[..text.len().min(1 << 16)]), "{text:.300}");
        log.merge(read_log(text.as_bytes()).unwrap());
    }
    ApiMeasurements::of(Some(&log), (&[], None), &[])
}

/// Builds a scrape of an EKS API server that started at `started` and has run for `uptime` seconds. Each of `rates` is
/// a verb, a resource, a scope and its requests per second since the start. `more` has further lines.
fn scrape(started: u32, uptime: f64, rates: &[(&str, &str, &str, f64)], more: &str) -> String {
    let mut text =
        format!("# TYPE apiserver_request_total counter\n{}{{phase=\"waiting\"}} {:e}\n", scrape::CLOCK, uptime * 1e9);
    for (verb, resource, scope, rate) in rates {
        let labels =
            format!(r#"code="200",group="",resource="{resource}",scope="{scope}",subresource="",verb="{verb}""#);
        text += &format!("apiserver_request_total{{{labels}}} {}\n", rate * uptime);
    }
    text + more
        + "kubernetes_build_info{git_version=\"v1.34.1-eks-1234567\"} 1\n"
        + &format!("process_start_time_seconds {}\n", 1_700_000_000 + started)
}

/// Builds two scrapes, a minute apart, of each of two servers. `more` gives further lines for an uptime.
fn scrapes_of_two_servers(rates: &[(&str, &str, &str, f64)], more: impl Fn(f64) -> String) -> String {
    let scrapes = [(0, 600.0), (100, 500.0), (0, 660.0), (100, 560.0)];
    scrapes.map(|(started, uptime)| scrape(started, uptime, rates, &more(uptime))).concat()
}

fn parse_scrapes(text: &str) -> Vec<Scrape> {
    read_scrapes(Path::new("metrics.txt"), text.as_bytes()).unwrap()
}

fn measure_scrapes(text: &str) -> ApiMeasurements {
    ApiMeasurements::of(None, (&[], None), &parse_scrapes(text))
}

/// Returns the verb, the resource and the mean rate of each kind of request.
fn rates(api: &ApiMeasurements) -> Vec<String> {
    api.requests.iter().map(|it| format!("{} {} {:.1}", it.kind.verb.name(), it.kind.resource, it.mean)).collect()
}

/// Imports a cluster of ten nodes with these files, as `-f` does.
fn import(files: &[&[u8]]) -> Result<Imported, InputErrors> {
    let (directory, mut paths) = (tempfile::tempdir().unwrap(), Vec::new());
    for (index, bytes) in [CLUSTER.as_bytes()].iter().chain(files).enumerate() {
        paths.push(directory.path().join(format!("file-{index}")));
        std::fs::write(&paths[index], bytes).unwrap();
    }
    crate::import(&Filenames { paths: &paths, ..Filenames::default() })
}

fn load(files: &[&str], sets: &[&str]) -> Model {
    let imported = import(&Vec::from_iter(files.iter().map(|text| text.as_bytes()))).unwrap();
    crate::load_at_rest(&imported, &Vec::from_iter(sets.iter().map(|set| (*set).to_owned())), None).unwrap()
}
