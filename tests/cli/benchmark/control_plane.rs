//! Tests suite 4.

use crate::support::TestDir;
use serde_json::Value;

#[test]
#[ignore = "slow"]
fn suite_4_breaks_every_tier_and_marks_what_it_assumes() {
    // Costlier watch events break each tier with fewer writes, and longer slices of CPU time take fewer events.
    assert_suite_4_breaks_every_tier(
        "--set api_server.watch_event_cpu=75us --set api_server.watch_batch_cpu=10ms --set api_server.time_slice=200ms",
    );
}

#[test]
#[ignore = "a long sweep"]
fn long_sweep_suite_4_breaks_every_tier_with_the_default_parameters() {
    assert_suite_4_breaks_every_tier("");
}

fn assert_suite_4_breaks_every_tier(options: &str) {
    let dir = TestDir::new().with_pages();
    let (code, out, errors) = dir.run(&format!("benchmark --suite control-plane {options} --format json --out out"));
    assert_eq!(code, 0, "{errors}");
    assert!(dir.read("out/report.html").matches("<svg").count() >= 4, "each load has a chart");
    let result = crate::studies::parse_json(&out);
    let points = result["breaking_points"].as_array().expect("a list");
    assert_eq!(points.len(), 20);
    for of_load in points.chunks(5) {
        let loads: Vec<f64> = of_load.iter().map(|point| point["load"].as_f64().expect("it breaks")).collect();
        assert!(loads.is_sorted() && loads[0] < loads[4], "{loads:?}");
    }
    // AWS publishes 167 pods a second for XL, and no rate for Standard.
    assert_eq!((&points[1]["load"], points[1]["assumes"].is_null()), (&160.0.into(), true));
    assert!(points[0]["assumes"].is_string());
    let endpoints = result["details"][1]["rows"].as_array().expect("the endpoint modes");
    assert_eq!(Vec::from_iter(endpoints.iter().map(|row| row["cells"][3]["value"].as_f64())), [Some(1.0); 3]);
    assert_headline_is_simulated(&result);
    assert_no_curve_falls(&result);
    let simulated = Vec::from_iter(points.iter().filter(|point| point["simulated"] == true));
    assert_eq!(simulated.len(), 10);
    assert_eq!(simulated[9]["set"][1], "clients.0.requests.0.watchers=33", "six servers share the watchers of two");
    let lists = [2, 3, 4].map(|tier| simulated[tier]["load"].as_f64().expect("a load"));
    assert!(
        (3.0..4.5).contains(&(lists[1] / lists[0])) && lists[2] > lists[1],
        "further connections reach more servers: {lists:?}"
    );
    assert_eq!([3, 4].map(|tier| are_requests_rejected(&dir, options, simulated[tier], 0.8, 1)), [false; 2]);
    // `benches/report/check.py` runs the others.
    for point in [simulated[0], simulated[5]] {
        assert_eq!(point["failure"], "rejected");
        assert!(!are_requests_rejected(&dir, options, point, 0.8, 1), "{point}");
        // A limit holds in 9 of 10 draws of the connections, so a lucky run serves more.
        assert!((1..=20).any(|seed| are_requests_rejected(&dir, options, point, 1.25, seed)), "{point}");
    }
}

fn list(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

fn assert_headline_is_simulated(result: &Value) {
    let headline = result["short_answer"]["conclusion"].to_string();
    assert_eq!(["lists", "writes", "pods", "nodes"].map(|it| headline.contains(it)), [true, true, false, false]);
}

fn assert_no_curve_falls(result: &Value) {
    for curve in list(&result["pictures"]).iter().flat_map(|chart| list(&chart["curves"])) {
        let mut floor = 0.0;
        for dot in list(&curve["dots"]) {
            let [low, high] = [0, 1].map(|end| dot["interval"][end].as_f64().expect("an interval"));
            assert!(high + 1e-9 >= floor, "{curve}");
            floor = low.max(floor);
        }
    }
}

/// Runs the scenario of a breaking point at `factor` times its load.
fn are_requests_rejected(dir: &TestDir, options: &str, point: &Value, factor: f64, seed: u32) -> bool {
    let text = |value: &Value| value.as_str().expect("a text").to_owned();
    let mut sets = Vec::from_iter(list(&point["set"]).iter().map(text));
    sets.pop();
    sets.push(format!("clients.0.requests.0.rate={}/s", factor * point["load"].as_f64().expect("a load")));
    dir.run(&format!(
        "run {} {options} --set {} --seed {seed} --replications 1 --sensitivity off --out run",
        text(&point["scenario"]),
        sets.join(" --set ")
    ));
    let report = reports::Report::from_json(&dir.read("run/record.json")).expect("a record");
    reports::Cell::measured(&report.findings, "api.rejected").value.expect("a count") > 0.0
}
