//! Which services go down, for how long, and in which zone's failure.

use crate::support::Place;
use serde_json::{Value, json};

/// One node in each zone, and nothing else. Zone faults begin at 2m and last to the end.
const CLUSTER: &str = r#"
duration = "12m"
warm_up = "1m"
[cluster]
name = "shop"
region = "eu-west-1"
version = "1.35"
zones = ["a", "b", "c"]
[[cluster.node_groups]]
name = "general"
instance_type = "m5.large"
min = 3
desired = 3
max = 3
"#;
const EVERY_ZONE: &str = "[[faults]]\nkind = \"zone.power_loss\"\nzone = \"every\"\nat = \"2m\"\n";

/// A Deployment with the label `app`, pinned to a zone unless that is empty.
fn deployment(name: &str, app: &str, replicas: u32, zone: &str) -> Value {
    let labels = json!({"app": app, "name": name});
    let mut spec =
        json!({"containers": [{"name": "app", "image": "app:1", "resources": {"requests": {"cpu": "100m"}}}]});
    if !zone.is_empty() {
        spec["nodeSelector"] = json!({"topology.kubernetes.io/zone": format!("eu-west-1{zone}")});
    }
    json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": {"replicas": replicas,
        "selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": spec}}})
}

fn service(name: &str, selector: Value) -> Value {
    json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name},
        "spec": {"selector": selector, "ports": [{"port": 80}]}})
}

fn place_with(steps: &str, objects: &[Value]) -> Place {
    let place = Place::new();
    place.write("s.toml", &format!("{CLUSTER}{steps}"));
    place.write("app.json", &json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string());
    place
}

/// The exit code, the words of the summary, and `result.json`.
fn run(place: &Place, flags: &str) -> (i32, String, Value) {
    let (code, out, err) = place.run(&format!("run s.toml -f app.json --threads 1 --out o {flags}"));
    assert!(code == 0 || code == 99, "{err}");
    let result = serde_json::from_str(&place.read("o/result.json")).expect("JSON");
    (code, out.split_whitespace().collect::<Vec<_>>().join(" "), result)
}

fn metric(place: &Place, name: &str) -> Value {
    let record: Value = serde_json::from_str(&place.read("o/record.json")).expect("JSON");
    let mut all = record["findings"]["total"].as_array().expect("metrics").iter();
    all.find(|estimate| estimate["name"] == name).unwrap_or_else(|| panic!("no {name}")).clone()
}

/// The rows of the user's services that go down.
fn down(result: &Value) -> Vec<&Value> {
    let all = result["blast_radius"]["down"].as_array().into_iter().flatten();
    all.filter(|row| row["name"].as_str().is_some_and(|name| name.starts_with("default/"))).collect()
}

#[test]
fn worst_zone_decides_and_a_named_zone_is_judged_alone() {
    let steps = format!("{EVERY_ZONE}[objectives]\n\"workload.cart.downtime\" = \"<= 1m\"\n");
    let place = place_with(&steps, &[deployment("cart", "cart", 2, "c")]);
    let (code, text, result) = run(&place, "--replications 2");
    assert_eq!((code, &result["zone"]), (99, &json!("eu-west-1c")), "{text}");
    assert!(text.contains("if eu-west-1c fails"), "{text}");
    let downtime = metric(&place, "workload.replicated_downtime");
    assert_eq!((&downtime["mean"], &downtime["unfinished"]), (&json!(600.0), &json!(2)), "from the fault to the end");
    assert_eq!(down(&result)[0]["zones"], json!(["eu-west-1c"]));
    for zone in ["first", "b"] {
        let (code, text, result) = run(&place, &format!("--replications 1 --set faults.0.zone={zone}"));
        assert_eq!((code, down(&result).len()), (0, 0), "{text}");
    }
}

#[test]
fn objectives_that_miss_in_different_zones_are_both_missed() {
    let objectives = "[objectives]\n\"workload.cart.downtime\" = \"<= 1m\"\n\"workload.search.downtime\" = \"<= 1m\"\n";
    let workloads = [deployment("cart", "cart", 1, "b"), deployment("search", "search", 1, "c")];
    let place = place_with(&format!("{EVERY_ZONE}{objectives}"), &workloads);
    let (_, text, result) = run(&place, "--replications 1");
    assert!(result["rows"].as_array().expect("rows").iter().all(|row| row["verdict"] == "missed"), "{text}");
    assert!(text.contains("workload.search.downtime is missed if eu-west-1c fails"), "{text}");
}

#[test]
fn service_over_several_deployments_is_down_only_without_any_pod() {
    let mut objects = ["a", "b", "c"].map(|zone| deployment(&format!("reviews-{zone}"), "reviews", 1, zone)).to_vec();
    objects.extend([service("reviews", json!({"app": "reviews"})), deployment("idle", "idle", 0, "")]);
    let place = place_with(EVERY_ZONE, &objects);
    let (_, text, result) = run(&place, "--replications 1 --set faults.0.zone=a");
    assert!(down(&result).is_empty(), "{text}");
    assert_eq!(metric(&place, "workload.reviews.downtime")["mean"], 0.0);
    assert_eq!(metric(&place, "workload.reviews.degraded")["mean"], 600.0);
    assert_eq!(metric(&place, "workload.reviews-a.downtime")["mean"], 600.0);
    assert_eq!(metric(&place, "workload.idle.downtime")["mean"], 0.0);

    objects.push(service("reviews-b", json!({"name": "reviews-b"})));
    let (_, text, result) = run(&place_with(EVERY_ZONE, &objects), "--replications 1");
    let names: Vec<&Value> = down(&result).iter().map(|row| &row["name"]).collect();
    assert_eq!(names, ["default/reviews-b"], "a Service of its own counts: {text}");
}

#[test]
fn met_verdict_names_the_services_that_go_down_in_every_format() {
    let steps = format!("{EVERY_ZONE}[objectives]\n\"nodes.end\" = \">= 1\"\n");
    let place = place_with(&steps, &[deployment("cart", "cart", 1, ""), deployment("lost", "lost", 1, "f")]);
    let (code, text, result) = run(&place, "--replications 2");
    let [cart, lost] = down(&result)[..] else { panic!("{text}") };
    assert_eq!((code, &cart["runs_down"], &lost["never_served"]), (0, &json!(2), &json!(true)), "{text}");
    assert!((300.0..480.0).contains(&cart["downtime_s"].as_f64().expect("seconds")), "detection and toleration");
    assert!(text.contains("default/lost is not running in the first place"), "{text}");
    assert!(place.read("o/report.html").contains("<th class=\"n\">down for</th>"));
    for format in ["text", "markdown", "csv", "junit"] {
        let (_, out, err) = place.run(&format!("report o --format {format}"));
        assert!(out.replace("&#x2f;", "/").contains("default/cart"), "{format}: {out}{err}");
    }
}

#[test]
fn rolling_update_is_no_outage_and_recreate_is_one() {
    let update = "[[changes]]\nkind = \"deployment.update\"\ndeployment = \"web\"\nat = \"2m\"\n";
    for (replicas, strategy, is_down) in
        [(1, "RollingUpdate", false), (8, "RollingUpdate", false), (2, "Recreate", true)]
    {
        let mut web = deployment("web", "web", replicas, "");
        web["spec"]["strategy"] = json!({"type": strategy});
        let place = place_with(update, &[web]);
        run(&place, "--replications 1");
        for name in ["workload.downtime", "workload.degraded"] {
            assert_eq!(metric(&place, name)["mean"] != 0.0, is_down, "{name}, {replicas} replicas, {strategy}");
        }
    }
}

#[test]
fn gateway_that_is_down_names_the_services_behind_it() {
    let routes = "[[proxies]]\nname = \"edge\"\n[[routes]]\nname = \"cart\"\n[[routes]]\nname = \"search\"\n";
    let workloads = [
        deployment("edge", "edge", 1, "a"),
        deployment("cart", "cart", 1, "b"),
        deployment("search", "search", 1, "b"),
    ];
    let place = place_with(&format!("{EVERY_ZONE}{routes}"), &workloads);
    let (_, text, result) = run(&place, "--replications 1 --set faults.0.zone=a");
    assert_eq!(down(&result)[0]["dependents"], json!(["default/cart", "default/search"]), "{text}");
}

#[test]
fn shards_hold_the_runs_of_every_zone() {
    let place = place_with(EVERY_ZONE, &[deployment("cart", "cart", 1, "b")]);
    run(&place, "--replications 1");
    for shard in 1..=2 {
        let (code, _, err) = place.run(&format!("run s.toml -f app.json --replications 1 --shard {shard}/2 --out s"));
        assert_eq!(code, 0, "{err}");
    }
    let (code, _, err) = place.run("merge s --out m");
    assert_eq!(code, 0, "{err}");
    assert_eq!(place.read("m/record.json"), place.read("o/record.json"));
}

#[test]
fn unknown_service_and_overlapping_zones_are_refused() {
    let overlap = "[[faults]]\nkind = \"zone.power_loss\"\nzone = \"b\"\nat = \"3m\"\n";
    let objective = "[objectives]\n\"workload.crat.downtime\" = \"<= 1m\"\n";
    for (more, problem) in [(overlap, "has it failed already"), (objective, "did you mean workload.cart.downtime")] {
        let place = place_with(&format!("{EVERY_ZONE}{more}"), &[deployment("cart", "cart", 1, "")]);
        let (_, _, err) = place.run("run s.toml -f app.json");
        assert!(err.split_whitespace().collect::<Vec<_>>().join(" ").contains(problem), "{err}");
    }
}
