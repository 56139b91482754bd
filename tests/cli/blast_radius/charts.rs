//! The outage bar chart and the recovery waterfall chart, in the HTML report and as files.

use super::{deployment, metric_mean, run_once, scenario_dir};
use ekssim::Report;
use reports::show_value;
use sim_study::Unit;

const ZONE_A_POWER_LOSS: &str = "[[faults]]\nkind = \"zone.power_loss\"\nzone = \"a\"\nat = \"2m\"\n";

/// Returns the `aria-label` of a chart in the HTML report. `figure` is the ID of the chart's `<figure>` element.
fn chart_aria_label(report: &Report, figure: &str) -> Option<String> {
    let page = report.to_html();
    let (_, rest) = page.split_once(&format!("<figure id=\"{figure}\""))?;
    let (_, rest) = rest.split_once("aria-label=\"")?;
    Some(rest.split_once('"')?.0.replace("&gt;", ">").replace("&lt;", "<"))
}

/// Parses a duration such as `48.2 s` or `5m44s` into seconds.
fn parse_seconds(text: &str) -> f64 {
    let number = |text: &str| if text.is_empty() { 0.0 } else { text.parse::<f64>().expect(text) };
    if let Some(milliseconds) = text.strip_suffix(" ms") {
        return number(milliseconds) / 1e3;
    }
    let (minutes, rest) = text.split_once('m').unwrap_or(("", text));
    60.0 * number(minutes) + number(rest.trim_end_matches([' ', 's']))
}

#[test]
fn outage_bars_list_the_worst_services_first_and_count_the_rest() {
    let mut objects: Vec<_> = (0..9).map(|n| format!("web-{n}")).map(|name| deployment(&name, &name, 3, "")).collect();
    objects.push(deployment("pinned", "pinned", 1, "a"));
    let report = run_once(ZONE_A_POWER_LOSS, &objects);
    let bars = chart_aria_label(&report, "outage-bars").expect("outage bars");
    assert!(bars.contains("The only run. default/pinned: down > 10m; "), "{bars}");
    let records = report.detailed_records();
    let services = &records[0].details.services;
    assert!(bars.contains(&format!("{} more services: ", services.len() - 8)), "{bars}");
    for service in services.iter().filter(|service| service.service.starts_with("default/")) {
        let periods = service.degraded_periods.iter().map(|(from, until)| until.saturating_since(*from));
        assert_eq!(periods.sum::<sim_kernel::SimDuration>(), service.degraded, "{service:?}");
    }
}

#[test]
#[ignore = "slow"]
fn recovery_stages_sum_to_the_recovery_time_without_a_recovery_objective() {
    let steps = format!("{ZONE_A_POWER_LOSS}[objectives]\n\"api.availability\" = \">= 50%\"\n");
    let dir = scenario_dir(&steps, &[deployment("web", "web", 3, "")]).with_pages();
    let (_, _, errors) = dir.run("run s.toml -f app.json --replications 2 --sensitivity off --out out");
    let report = Report::from_json(&dir.read("out/record.json")).expect(&errors);
    let chart = chart_aria_label(&report, "recovery-stages").expect("a waterfall");
    let (stages, total) =
        chart.split_once("detection: ").and_then(|(_, rest)| rest.split_once("; total: ")).expect(&chart);
    let sum: f64 = stages.split("; ").map(|stage| parse_seconds(stage.rsplit(": ").next().expect("a time"))).sum();
    let recovery = metric_mean(&report, "workload.recovery");
    assert_eq!(sum, recovery.round(), "{chart}");
    assert!(total.starts_with(&format!("{}. Toleration: ", show_value(Unit::Seconds, recovery))), "{chart}");
    assert!(dir.read("out/plots/recovery-stages.svg").contains("toleration"));
    assert!(dir.read("out/plots/outages.svg").contains("default/web"));
    assert!(
        ["outages", "recovery-stages"].iter().all(|name| dir.path().join(format!("out/plots/{name}.png")).exists())
    );
}

#[test]
fn charts_are_absent_from_a_run_in_which_nothing_fails() {
    let report = run_once("", &[deployment("web", "web", 3, "")]);
    assert_eq!([chart_aria_label(&report, "outage-bars"), chart_aria_label(&report, "recovery-stages")], [None, None]);
}

#[test]
fn long_names_with_markup_are_escaped_in_charts() {
    let json = run_once(ZONE_A_POWER_LOSS, &[deployment("pinned", "pinned", 1, "a")]).to_json();
    let name = format!("<img src=x>{}-end", "very-long-".repeat(30));
    let report = Report::from_json(&json.replace("\"service\":\"default/pinned\"", &format!("\"service\":\"{name}\"")));
    let page = report.expect("a record").to_html();
    assert!(!page.contains("<img") && page.contains(">&lt;img src=x&gt;very-") && page.contains("-end</text>"));
}

#[test]
fn outage_bars_show_a_variant_if_only_the_variant_has_an_outage() {
    let run = ekssim::Simulation::new("private-endpoint-switch").set("duration=16m").replications(1).threads(1);
    let bars = chart_aria_label(&run.run().expect("a report"), "outage-bars").expect("outage bars");
    assert!(bars.contains("of the variant &quot;hosts that never resolve again&quot;"), "{bars}");
    assert!(bars.contains("API client ci: longest outage > 4m") && !bars.contains("kubelet"), "{bars}");
}
