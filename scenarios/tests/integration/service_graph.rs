//! Tests the downtime of services as their users see it, and the limits on that downtime.

use crate::manifest_helpers::{load, metric};
use scenarios::{Extras, Filenames, Request};
use sim_eks::objects::DowntimeLimit;
use sim_eks::record::{DetailedRecord, DownReason, LimitStatus, NeedKind, ServiceDowntime};
use sim_eks::spec::ServiceGraph;
use sim_eks::{Model, Run};
use sim_kernel::SimDuration;
use sim_study::ReplicableModel;
use std::sync::Arc;

/// A cluster with one node group per zone, so that no rebalancing moves pods after an outage.
pub const CLUSTER: &str = r#"
duration = "20m"
warm_up = "30s"
cluster = { region = "eu-west-1", zones = ["a", "b", "c"], node_groups = [
    { name = "a", zones = ["a"], desired = 2 }, { name = "b", zones = ["b"], desired = 2 },
    { name = "c", zones = ["c"], desired = 2 }] }
"#;
const ZONE_A_OUTAGE: &str = r#"faults = [{ kind = "zone.power_loss", zone = "a", at = "1m", duration = "12m" }]"#;
const SPREAD_DNS: &str = r#"{ name = "coredns", namespace = "kube-system", replicas = 3, zone_skew = 1 }"#;

/// Returns the table of a workload whose pods can run only in one zone.
pub fn pinned(name: &str, zone: &str, more: &str) -> String {
    format!(
        r#"{{ name = "{name}", replicas = 1, node_selector = {{ "topology.kubernetes.io/zone" = "eu-west-1{zone}" }} {more} }}"#
    )
}

pub fn scenario(deployments: &[String], more: &str) -> String {
    format!("{CLUSTER}{ZONE_A_OUTAGE}\ndeployments = [{SPREAD_DNS}, {}]\n{more}", deployments.join(", "))
}

pub fn run_detailed(model: &Arc<Model>, replication: u32) -> DetailedRecord {
    let mut run = Run::of_model(model, 1, replication);
    run.run_until(model.end()).expect("time advances");
    run.finish_detailed()
}

fn run_with_limits(deployments: &[String], more: &str) -> DetailedRecord {
    run_detailed(&load(&[], &scenario(deployments, &format!("service_limits = true\n{more}"))), 0)
}

pub fn downtime<'r>(record: &'r DetailedRecord, name: &str) -> &'r ServiceDowntime {
    record.details.downtime_of(name).unwrap_or_else(|| panic!("{name} is up: {:#?}", record.details.service_downtimes))
}

fn needs(service: &str, kind: NeedKind, root: &str) -> DownReason {
    DownReason::Needs { service: service.to_owned(), kind, root: root.to_owned() }
}

/// Writes `files` to a folder, imports the folder, and loads the scenario. Any errors are returned as text.
fn load_with_folder(scenario: &str, files: &[(&str, &str)], sets: &[&str]) -> Result<Model, String> {
    let folder = tempfile::tempdir().expect("a folder");
    files.iter().for_each(|(name, text)| std::fs::write(folder.path().join(name), text).expect("a file"));
    let (paths, own) = ([folder.path().to_owned()], folder.path().join(scenario));
    let imported =
        scenarios::import(&Filenames { paths: &paths, ..Filenames::default() }).map_err(|it| it.to_string())?;
    let sets: Vec<String> = sets.iter().map(|set| (*set).to_owned()).collect();
    let scenario = if own.exists() { own.to_str().expect("UTF-8") } else { scenario };
    let request = Request { scenario, cluster: None, sets: &sets, still: false };
    scenarios::load_model(&request, Extras { imported: Some(&imported), ..Extras::default() })
        .map_err(|it| it.to_string())
}

#[test]
fn public_service_needs_one_open_path_through_its_proxies() {
    let names = [("edge", "a"), ("inner", "b"), ("other", "c"), ("web", "b"), ("api", "b"), ("caller", "b")];
    let record = run_with_limits(
        &names.map(|(name, zone)| pinned(name, zone, "")),
        r#"load_balancers = [{ name = "edge" }, { name = "other" }]
proxies = [{ name = "edge" }, { name = "inner" }, { name = "other" }]
routes = [{ name = "inner", proxy = "edge" }, { name = "web", proxy = "inner" }, { name = "api", proxy = "edge" },
    { name = "second", service = "api", proxy = "other" }]
calls = [{ from = "caller", to = "web" }]"#,
    );
    let web = downtime(&record, "default/web");
    assert_eq!(
        (web.is_public, web.status, web.down),
        (true, LimitStatus::Over, downtime(&record, "default/edge").down)
    );
    assert_eq!(web.periods[0].reason, needs("default/inner", NeedKind::Proxy, "default/edge"));
    assert_eq!(metric(&record, "workload.web.downtime"), 0.0);
    assert_eq!(metric(&record, "service.api.downtime"), 0.0, "api has a second entry point");
    assert_eq!(metric(&record, "service.caller.downtime"), 0.0, "callers in the cluster need no proxy");
    assert!(downtime(&record, "default/api").is_partial_loss(), "half of its users come through edge");
    assert_eq!(metric(&record, "service.over_limit"), 4.0);
}

#[test]
fn required_calls_spread_an_outage_and_guessed_calls_only_mark_the_caller() {
    let mut all = ["web", "api", "optional", "guessing", "router"].map(|name| pinned(name, "b", "")).to_vec();
    all.push(pinned("db", "a", ""));
    let record = run_with_limits(
        &all,
        r#"calls = [{ from = "web", to = "api" }, { from = "api", to = "web" }, { from = "api", to = "db" },
    { from = "optional", to = "db", required = false }, { from = "guessing", to = "web", guessed = true },
    { from = "router", to = "db", one_of = "any" }, { from = "router", to = "optional", one_of = "any" }]"#,
    );
    let (web, db) = (downtime(&record, "default/web"), downtime(&record, "default/db"));
    assert_eq!(web.periods[0].reason, needs("default/api", NeedKind::Call, "default/db"));
    assert_eq!((web.down, web.is_down_at_end), (db.down, false), "the cycle ends with its cause");
    assert_eq!(db.probably_affected, ["default/router", "default/guessing"]);
    assert_eq!(record.details.service_downtimes.len(), 3);
}

#[test]
fn public_service_needs_cluster_dns() {
    let dns = pinned("coredns", "a", r#", namespace = "kube-system""#);
    let (web, worker) = (pinned("web", "b", ""), pinned("worker", "b", ""));
    let text = format!(
        "{CLUSTER}{ZONE_A_OUTAGE}\ndeployments = [{dns}, {web}, {worker}]\nload_balancers = [{{ name = \"web\" }}]"
    );
    let record = run_detailed(&load(&[], &text), 0);
    let dns = "kube-system/coredns";
    assert_eq!(downtime(&record, "default/web").periods[0].reason, needs(dns, NeedKind::Dns, dns));
    assert_eq!(metric(&record, "service.worker.downtime"), 0.0);
    assert_eq!(metric(&record, "service.over_limit"), 2.0, "web and CoreDNS");
}

#[test]
fn replica_that_waits_for_its_volume_only_reduces_redundancy() {
    let store = r#"{ name = "store", kind = "StatefulSet", replicas = 3, zone_skew = 1, volume = "1Gi", availability = "quorum" }"#;
    let text = scenario(&[store.to_owned()], "service_limits = true")
        .replace(SPREAD_DNS, &pinned("coredns", "b", r#", namespace = "kube-system""#));
    let record = run_detailed(&load(&[], &text), 0);
    assert_eq!(record.details.service_downtimes, []);
    assert!(metric(&record, "workload.recovery") > 720.0);
    assert!((1.0..420.0).contains(&metric(&record, "service.recovery")), "the wait counts from the zone's return");
    let [reduced] = &record.details.reduced_redundancy[..] else { panic!("{:?}", record.details.reduced_redundancy) };
    assert_eq!(
        (&*reduced.workload, reduced.waiting, reduced.duration),
        ("default/store", 1, SimDuration::from_mins(12))
    );
}

#[test]
fn store_without_its_quorum_is_down_although_a_pod_serves() {
    let member = r#", kind = "StatefulSet", volume = "1Gi", availability = "quorum", software_group = "store""#;
    let members = [("one", "a"), ("two", "a"), ("three", "b")].map(|(name, zone)| pinned(name, zone, member));
    let record = run_with_limits(&members, "");
    let store = downtime(&record, "default/one");
    assert_eq!(
        (store.status, &store.periods[0].reason),
        (LimitStatus::Over, &DownReason::QuorumLost { left: 1, needed: 2 })
    );
    assert_eq!(record.details.reduced_redundancy, []);
    assert_eq!(metric(&record, "service.recovery"), metric(&record, "workload.recovery"));
}

#[test]
fn losing_the_primary_takes_the_failover_time() {
    let db = r#"{ name = "db", kind = "StatefulSet", replicas = 3, zone_skew = 1, availability = "failover", failover_time = "45s" }"#;
    let in_zone = |zone: &str| {
        let text = scenario(&[db.to_owned()], "").replace("zone = \"a\"", &format!("zone = \"{zone}\""));
        metric(
            &run_detailed(&load(&[], &text.replace("\"20m\"", "\"3m\"").replace("12m", "90s")), 0),
            "service.db.downtime",
        )
    };
    let mut downtimes = ["a", "b", "c"].map(in_zone);
    downtimes.sort_by(f64::total_cmp);
    assert_eq!(downtimes, [0.0, 0.0, 45.0]);
}

#[test]
fn documented_failover_counts_only_against_a_user_defined_limit() {
    let status = |failover: &str, limits: &str| {
        let more = format!(
            r#"load_balancers = [{{ name = "web" }}]
calls = [{{ from = "web", to = "db" }}]
dependencies = [{{ name = "db", type = "rds-multi-az", zone = "a", standby_zones = ["b"], failover_time = "{failover}" }}]
service_limits = {limits}"#
        );
        let record = run_detailed(&load(&[], &scenario(&[pinned("web", "b", "")], &more)), 0);
        assert!(metric(&record, "service.web.downtime") >= 100.0);
        downtime(&record, "default/web").status
    };
    assert_eq!(status("100s", "true"), LimitStatus::Within);
    assert_eq!(status("200s", "true"), LimitStatus::Over);
    assert_eq!(status("100s", r#"{ public = "1m" }"#), LimitStatus::Over);
}

#[test]
fn short_run_cannot_judge_an_ongoing_outage() {
    let all = [pinned("lost", "a", ""), r#"{ name = "huge", replicas = 1, cpu = "100" }"#.to_owned()];
    let text = scenario(&all, "service_limits = true").replace("\"20m\"", "\"3m\"").replace("12m", "2m");
    let record = run_detailed(&load(&[], &text), 0);
    let states =
        ["default/lost", "default/huge"].map(|name| downtime(&record, name)).map(|it| (it.status, it.never_ran));
    assert_eq!(states, [(LimitStatus::Undecided, false), (LimitStatus::Undecided, true)]);
    assert!(record.unfinished.iter().any(|name| name == "service.over_limit"));
}

const MANIFESTS: &str = r#"
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: example/web}]}
---
apiVersion: v1
kind: Service
metadata: {name: storefront, namespace: shop}
spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 80}]}
"#;

/// Returns whether `shop/web` is public, and its downtime limit in seconds. `limits` is the text of a service limits
/// file, which is imported together with the manifest.
fn limit_of_web(scenario: &str, limits: &str, sets: &[&str]) -> Result<(bool, Option<f64>), String> {
    let files =
        [("web.yaml", MANIFESTS), ("limits.toml", limits), ("own.toml", CLUSTER), ("tool.toml", "[tool]\nx = 1")];
    let graph = ServiceGraph::of(&load_with_folder(scenario, &files, sets)?);
    let web = &graph.services()[graph.find("shop/web").expect("the service")];
    Ok((web.is_public, web.limit.map(SimDuration::as_secs_f64)))
}

#[test]
fn most_specific_limit_in_the_limits_file_applies() {
    for (keys, expected) in [
        ("", (true, Some(60.0))),
        ("public = \"30s\"", (true, Some(30.0))),
        ("public = \"30s\"\nnamespaces = { shop = \"none\" }", (true, None)),
        ("namespaces = { shop = \"none\" }\nservices = { storefront = \"5m\" }", (true, Some(300.0))),
        ("internal_services = [\"shop/*\"]", (false, Some(600.0))),
        ("internal_services = [\"shop/*\"]\npublic_services = [\"web\"]", (true, Some(60.0))),
    ] {
        assert_eq!(
            limit_of_web("az-failure", &format!("\u{feff}[service_limits]\r\n{keys}"), &[]),
            Ok(expected),
            "{keys}"
        );
    }
}

#[test]
fn limits_file_applies_to_a_custom_scenario_until_it_is_turned_off() {
    let limit =
        |scenario, sets: &[&str]| limit_of_web(scenario, "[service_limits]\npublic = \"30s\"", sets).map(|it| it.1);
    assert_eq!(limit("own.toml", &[]), Ok(Some(30.0)));
    assert_eq!(limit("own.toml", &["service_limits=false"]), Ok(None));
    assert_eq!(limit("az-failure", &["objectives=null"]), Ok(None));
    assert_eq!(limit("az-failure", &["service_limits.services.shop/web=2m"]), Ok(Some(120.0)));
    let model = load_with_folder("az-failure", &[("web.yaml", MANIFESTS)], &["service_limits.other=none"]);
    assert_eq!(
        model.map(|model| model.objects.service_limits.and_then(|it| it.other)),
        Ok(Some(DowntimeLimit::Unlimited))
    );
}

#[test]
fn invalid_limits_are_errors_with_a_suggestion() {
    for (keys, expected) in [
        ("services = { \"shop/wep\" = \"1m\" }", "did you mean shop/web"),
        ("namespaces = { shopp = \"1m\" }", "did you mean shop"),
        ("public = \"soon\"", "expected a duration"),
        ("public_services = [\"web\"]\ninternal_services = [\"shop/web\"]", "is also in public_services"),
        ("public = 1m", "invalid TOML"),
    ] {
        let error = limit_of_web("az-failure", &format!("[service_limits]\n{keys}"), &[]).expect_err(keys);
        assert!(error.contains("limits.toml") && error.contains(expected), "{error}");
    }
}

/// Returns how many seconds after the termination of its instance a workload with one replica goes down.
fn seconds_until_down_in_graceful_shutdown(settings: &str, traffic: &str) -> f64 {
    let fault = r#"faults = [{ kind = "node.terminate", zone = "a", count = 2, at = "1m" }]"#;
    let toml = scenario(&[pinned("web", "a", settings)], traffic).replace(ZONE_A_OUTAGE, fault);
    let record = run_detailed(&load(&[], &toml), 0);
    let web = downtime(&record, "default/web");
    assert!(!web.is_down_at_end);
    web.periods[0].from.saturating_since(sim_kernel::SimTime::ZERO).as_secs_f64().round() - 60.0
}

#[test]
fn pod_in_a_graceful_node_shutdown_is_down_once_it_closes_its_port() {
    let traffic = r#"traffic = [{ name = "web", rate = "1/s" }]"#;
    assert_eq!(seconds_until_down_in_graceful_shutdown("", ""), 0.0);
    assert_eq!(seconds_until_down_in_graceful_shutdown(r#", pre_stop = "20s""#, traffic), 20.0);
    assert_eq!(seconds_until_down_in_graceful_shutdown(r#", on_sigterm = "ignore""#, traffic), 30.0);
}
