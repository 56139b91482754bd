//! Tests the simulated requests that measured ones become.

use super::*;
use sim_eks::objects::ApiRequests;
use sim_eks::plan::WorkloadCall;
use sim_eks::preflight::REPLAYING_PROCESSES;

fn replayed<'m>(model: &'m Model, call: WorkloadCall, resource: &str) -> Vec<&'m ApiRequests> {
    let requests = model.objects.api_load.requests.iter();
    requests.filter(|it| model.workloads[it.client].does == call && it.resource == resource).collect()
}

fn replayed_rate(model: &Model, call: WorkloadCall, resource: &str) -> f64 {
    let rate: f64 = replayed(model, call, resource).iter().map(|it| it.per_second).sum();
    (rate * f64::from(REPLAYING_PROCESSES) * 10.0).round() / 10.0
}

/// Returns the lengths of the lists of pods, with the heaviest first.
fn pod_list_lengths(files: &[&str]) -> Vec<u64> {
    replayed(&load(files, &[]), WorkloadCall::List, "pods").iter().map(|it| it.objects.unwrap()).collect()
}

/// Returns the metrics of 3,000 pods in 100 namespaces, of which each server lists `listed` per second.
fn pod_metrics(listed: f64) -> impl Fn(f64) -> String {
    move |uptime| {
        format!(
            "apiserver_storage_list_returned_objects_total{{resource=\"pods\"}} {}\n\
             apiserver_storage_objects{{resource=\"namespaces\"}} 100\n\
             apiserver_storage_objects{{resource=\"pods\"}} 3000\n",
            listed * uptime
        )
    }
}

#[test]
fn writes_to_nodes_and_pods_are_replayed_beyond_the_simulated_heartbeats() {
    let rates =
        [("PATCH", "nodes", "resource", 300.0), ("PUT", "pods", "resource", 50.0), ("PUT", "leases", "resource", 0.25)];
    let model = load(&[&scrapes_of_two_servers(&rates, |_| String::new())], &[]);
    let status_reports = 10.0 / model.parameters.kubelet.status_report_interval.as_secs_f64();
    assert!((replayed_rate(&model, WorkloadCall::Apply, "nodes") - (600.0 - status_reports)).abs() < 0.1);
    assert_eq!(replayed_rate(&model, WorkloadCall::Update, "pods"), 100.0);
    assert_eq!(replayed_rate(&model, WorkloadCall::Update, "leases"), 0.0, "ten kubelets renew more leases");
}

#[test]
fn measured_load_chooses_between_mean_and_peak() {
    let log = lines(&[steady("get secrets", 0.5, [0.0, 602.0]), steady("get secrets", 5.0, [120.1, 180.0])].concat());
    assert_eq!(replayed_rate(&load(&[&log], &[]), WorkloadCall::Get, "secrets"), 1.0);
    assert_eq!(replayed_rate(&load(&[&log], &["measured_load=peak"]), WorkloadCall::Get, "secrets"), 5.5);
}

#[test]
fn cluster_wide_list_of_any_resource_costs_as_a_list() {
    let rates = [("LIST", "secrets", "cluster", 1.0), ("LIST", "configmaps", "resource", 2.0)];
    let scrapes =
        scrapes_of_two_servers(&rates, |_| "apiserver_storage_objects{resource=\"secrets\"} 4000\n".to_owned());
    let model = load(&[&scrapes], &[]);
    assert_eq!(replayed_rate(&model, WorkloadCall::List, "secrets"), 2.0);
    assert_eq!(replayed(&model, WorkloadCall::List, "secrets")[0].objects, Some(4_000));
    assert_eq!(replayed_rate(&model, WorkloadCall::Get, "configmaps"), 4.0, "a list of one object is a get");
}

#[test]
fn measured_objects_are_shared_between_lists_by_their_scope() {
    let rates = [("LIST", "pods", "cluster", 1.0), ("LIST", "pods", "namespace", 10.0)];
    assert_eq!(pod_list_lengths(&[&scrapes_of_two_servers(&rates, pod_metrics(1_650.0))]), [1_500, 15]);
}

#[test]
fn lists_of_each_node_do_not_shorten_a_list_of_all_pods() {
    let scrapes = scrapes_of_two_servers(&[("LIST", "pods", "cluster", 1.0)], pod_metrics(30.0));
    let of_nodes = steady("list pods?fieldSelector=spec.nodeName%3Da", 2.0, [0.0, 30.0]);
    let log = lines(&[of_nodes, vec![event(5.0, "list pods")]].concat());
    assert_eq!(pod_list_lengths(&[&scrapes, &log]), [3_000, 30]);
}

#[test]
fn page_of_a_list_costs_only_its_objects() {
    assert_eq!(pod_list_lengths(&[&lines(&steady("list pods?continue=a&limit=500", 1.0, [0.0, 9.0]))]), [500]);
    assert_eq!(pod_list_lengths(&[&lines(&steady("list pods?limit=1", 1.0, [0.0, 9.0]))]), [1]);
}

#[test]
fn rare_kinds_are_merged_except_for_a_list_of_all_pods() {
    let names: Vec<String> = (0..50).map(|index| format!("kind{index}")).collect();
    let mut rates: Vec<_> = names.iter().map(|name| ("GET", name.as_str(), "resource", 5.0)).collect();
    rates.push(("LIST", "pods", "cluster", 0.01));
    let model = load(&[&scrapes_of_two_servers(&rates, |_| String::new())], &[]);
    assert_eq!(replayed_rate(&model, WorkloadCall::Get, "other"), 100.0);
    assert_eq!(replayed(&model, WorkloadCall::List, "pods").len(), 1);
}
