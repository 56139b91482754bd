//! Tests what the pages and the long summary open with, chart and leave out.

use crate::support::TestDir;
use ekssim::{Report, Simulation};
use serde_json::{Value, json};

const CLUSTER: &str = "cluster.node_groups = [{ name = 'general', desired = 3 }]\nnetwork.nat = 'HighlyAvailable'\n";
const OUTAGE: &str =
    "duration = '2m'\nwarm_up = '20s'\nfaults = [{ kind = 'zone.power_loss', zone = 'a', at = '30s' }]\n";
const WEB: &str = "deployments = [{ name = 'web', replicas = 3 }]\n";
const TARGETS: &str = "traffic = [{ name = 'web', rate = '5/s' }]\n\
    objectives = { 'traffic.web.latency.p99' = '<= 180ms', 'traffic.availability' = '>= 99.5%' }\n";

fn dir_with(parts: &[&str]) -> TestDir {
    let dir = TestDir::new();
    dir.write("in.toml", &format!("{CLUSTER}{}", parts.concat()));
    dir
}

fn simulation(dir: &TestDir) -> Simulation {
    Simulation::new(dir.path().join("in.toml").to_string_lossy()).threads(1).replications(2)
}

fn section<'p>(page: &'p str, id: &str) -> &'p str {
    let (_, rest) = page.split_once(&format!("<section id=\"{id}\"")).expect(id);
    rest.split_once("</section>").expect("its end").0
}

/// Returns the title and the lines of each chart. A page has each chart in two widths.
fn charts_in(html: &str) -> Vec<&str> {
    html.split("aria-label=\"").filter_map(|it| Some(it.split_once(", over time\"")?.0)).step_by(2).collect()
}

/// Replaces the time series of the services. Each of `served` has a name and a constant share of served requests.
fn with_service_series(report: &Report, served: &[(String, f64)]) -> Report {
    let mut record: Value = serde_json::from_str(&report.to_json()).expect("JSON");
    let bands = record["findings"]["bands"].as_array_mut().expect("bands");
    bands.retain(|band| band["name"].as_str().is_some_and(|name| !name.starts_with("service.")));
    for (name, share) in served {
        for (series, unit, value) in
            [("served", "share", *share), ("user_latency.p50", "seconds", 0.02), ("user_latency.p99", "seconds", 0.1)]
        {
            bands.push(json!({
                "name": format!("service.{name}.{series}"), "unit": unit, "window_s": 120, "definition": "",
                "mean": [value], "low": [value], "high": [value],
            }));
        }
    }
    Report::from_json(&record.to_string()).expect("a record")
}

#[test]
fn page_of_a_run_opens_with_the_verdict_the_figures_and_the_replay() {
    let page = simulation(&dir_with(&[OUTAGE, WEB, TARGETS])).run().expect("a report").to_html();
    let tags = page.split("<section id=\"").skip(1).filter_map(|rest| rest.split('>').next());
    let unfolded = tags.filter(|tag| !tag.contains("folded")).filter_map(|tag| tag.split('"').next());
    assert_eq!(Vec::from_iter(unfolded), ["verdict", "replay"]);
    assert!(section(&page, "verdict").contains(">requests served<"));
    assert!(
        ["verdict", "replay", "findings", "over-time"]
            .map(|id| page.find(&format!("<section id=\"{id}\"")).expect(id))
            .is_sorted()
    );
    // The findings repeat the table only to add rows.
    let [first, further] = ["verdict", "findings"].map(|id| section(&page, id).matches("<tr").count());
    assert!(first < further, "{first} and {further} rows");
}

#[test]
fn replay_of_a_zone_outage_is_of_the_most_common_case() {
    for seed in 1..=5 {
        let report = simulation(&dir_with(&[OUTAGE, WEB])).seed(seed).replications(9).run().expect("a report");
        let run = &report.findings.runs[report.replays[0].run.replication as usize];
        let case = &report.findings.cases[run.case].case;
        assert!(case.label.contains("an API server"), "seed {seed}: {case:?}");
        assert!(case.probability > 0.2, "seed {seed}: {case:?}");
    }
}

#[test]
fn only_service_replaces_the_charts_of_all_traffic_and_keeps_their_targets() {
    let report = simulation(&dir_with(&[OUTAGE, WEB, TARGETS])).run().expect("a report");
    let old = with_service_series(&report, &[]).to_html();
    let new = with_service_series(&report, &[("web".to_owned(), 0.9)]).to_html();
    let [old, new] = [&old, &new].map(|page| charts_in(section(page, "over-time")));
    assert_eq!(old[..2], ["Request success rate: target", "Latency of successful requests: p50, p99, p99 target"]);
    assert_eq!(
        new[..2],
        ["default/web: availability (limit 60 s): target", "default/web: assumed latency: p50, p99, p99 target"]
    );
    assert_eq!(new[2..], old[2..]);
}

#[test]
fn each_service_is_charted_once_and_the_most_harmed_are_unfolded() {
    let served = Vec::from_iter((0..30).map(|n| (format!("s{n}"), 1.0 - f64::from(n) / 100.0)));
    let deployments =
        served.iter().map(|(name, _)| format!("[[deployments]]\nname = '{name}'\nreplicas = 1\ncpu = '10m'\n"));
    let report = simulation(&dir_with(&[OUTAGE, &String::from_iter(deployments)])).run().expect("a report");
    let page = with_service_series(&report, &served).to_html();
    let (shown, rest) = section(&page, "over-time").split_once("27 more public services").expect("a fold");
    assert_eq!(charts_in(shown)[..2], ["default/s29: availability (limit 10m)", "default/s29: latency: p50, p99"]);
    assert_eq!(charts_in(rest)[52], "default/s0: availability (limit 10m)");
    let without = with_service_series(&report, &[]).to_html();
    assert_eq!(charts_in(section(&page, "time")), charts_in(section(&without, "time")));
}

#[test]
#[ignore = "slow"]
fn charts_of_headroom_show_the_targets() {
    let dir = dir_with(&[WEB, TARGETS]).with_pages();
    dir.run("headroom -f in.toml --set replications=1 --out out");
    // The curves are flat, so the page leaves them to the files.
    let charts = (1..=4).map(|number| dir.read(&format!("out/plots/picture-{number}.svg"))).collect::<String>();
    let labels = Vec::from_iter(charts.lines());
    assert!(labels.contains(&"target &lt;= 180ms"));
    assert!(labels.contains(&"100 ms"), "the axis tells the target from zero");
    assert!(labels.contains(&"target &gt;= 99.5%"));
}

#[test]
#[ignore = "slow"]
fn table_of_compare_has_the_requests_instead_of_absent_harms() {
    let dir = dir_with(&[WEB]).with_pages();
    dir.run("compare zone-outage -f in.toml --try nodes=4 --replications 2 --out out");
    let page = dir.read("out/report.html");
    let answer = section(&page, "verdict");
    assert!(answer.matches(">never<").count() <= 2, "{answer}");
    assert!(answer.contains(">time lost</th>"), "{answer}");
}

#[test]
#[ignore = "slow"]
fn piped_summary_has_its_rows_of_zeros() {
    let rows = |scenario: &str, table: &str| {
        let (_, out, _) = TestDir::new().run(&format!("run {scenario} --replications 2 --sensitivity off --out out"));
        let rows = out.split_once(table).expect(table).1.lines().skip(1).take_while(|line| !line.is_empty());
        Vec::from_iter(rows.map(|row| Vec::from_iter(row.split_whitespace()).join(" "))).join("\n")
    };
    let metrics = rows("zone-outage", "Cluster and workloads");
    assert!(metrics.contains("pods pending at the end 0"), "{metrics}");
    assert!(!metrics.contains("time lost,"), "{metrics}");
    let variants = rows("private-endpoint-switch", "Side by side");
    assert!(variants.lines().any(|row| row.contains(" 0 ±0") && !row.contains('*')), "{variants}");
}

#[test]
fn long_summary_of_compare_does_not_name_every_service() {
    let deployments = (0..30).map(|n| format!("[[deployments]]\nname = 's{n}'\nreplicas = 1\ncpu = '10m'\n"));
    let in_zone = deployments.map(|it| it + "node_selector = { 'topology.kubernetes.io/zone' = 'eu-west-1a' }\n");
    let dir = dir_with(&[OUTAGE, &String::from_iter(in_zone)]);
    let (_, out, err) = dir.run("compare in.toml --try faults.0.at=90s --replications 2 --out out");
    assert!(out.contains("service.*"), "{out}{err}");
    assert!(!out.contains("service.s2"), "{out}");
}
