//! Tests the comparison of simulated values with measurements from a real cluster. The comparison appears in `ekssim
//! check --fit`, in the run report, and in warnings next to the verdict.

mod size;

use crate::studies::parse_json;
use crate::support::TestDir;
use serde_json::Value;

/// A scenario with constant service times, so each expected value can be calculated by hand. At 50 requests/s, `web`
/// uses 100m of CPU and responds in 30 ms, including its call to `search`. The `search` workload uses 50m of CPU and
/// responds in 10 ms.
const SHOP_SCENARIO: &str = "
duration = '1m'
warm_up = '10s'
clients = []
cluster = { region = 'eu-west-1', node_groups = [{ name = 'general', instance_type = 'm5.large', desired = 3 }] }
deployments = [
  { name = 'web', replicas = 2, cpu = '200m', memory = '128Mi', service_time = '20ms', cpu_per_request = '2ms' },
  { name = 'search', replicas = 2, cpu = '200m', memory = '128Mi', service_time = '10ms', cpu_per_request = '1ms' },
]
traffic = [{ name = 'web', rate = '50/s' }]
calls = [{ from = 'web', to = 'search' }]
";
const WEB_MEASUREMENTS: &str = "name = 'web', pods = 2, rate = '50/s', cpu = '100m', p50 = '31ms', p95 = '32ms'";
const SEARCH_MEASUREMENTS: &str = "name = 'search', pods = 2, rate = '50/s', cpu = '50m', p50 = '10ms', p95 = '10ms'";
const SLOW_SEARCH_MEASUREMENTS: &str =
    "name = 'search', rate = '50/s', cpu = '50m', p50 = '10ms', p95 = '90ms', notes = ['no spans for its database']";
const POOR_FIT_WARNING: &str = "poor fit for default/search (p95: 90 ms measured, 10";
const SINGLE_RUN_OPTIONS: &str = "--replications 1 --threads 1";

fn dir_with_measurements(measured: &[&str]) -> TestDir {
    let dir = TestDir::new();
    let tables: Vec<String> = measured.iter().map(|keys| format!("{{ {keys} }}")).collect();
    dir.write("shop.toml", &format!("{SHOP_SCENARIO}measured = [{}]\n", tables.join(",\n")));
    dir
}

fn run_fit_check(dir: &TestDir, options: &str) -> Value {
    let (code, out, errors) = dir.run(&format!("check shop.toml --fit --format json {options}"));
    assert_eq!(code, 0, "{errors}");
    parse_json(&out)["fit"].clone()
}

fn collapse_whitespace(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[track_caller]
fn assert_contains(text: &str, part: &str) {
    assert!(collapse_whitespace(text).contains(part), "expected {part:?} in:\n{text}");
}

#[test]
fn fit_check_uses_server_side_rates_cpu_and_latencies() {
    let fit = run_fit_check(&dir_with_measurements(&[WEB_MEASUREMENTS, SEARCH_MEASUREMENTS]), "");
    let simulated = |at: usize, name: &str| fit["workloads"][at]["values"][name]["simulated"].as_f64().unwrap();
    assert_eq!(fit["workloads"][0]["workload"], "default/web");
    // Server-side latency excludes the 20 ms of network latency to the clients. The latency of `search` also excludes
    // the network hop from `web`.
    for (at, name, expected, error) in [
        (0, "requests_per_s", 50.0, 2.0),
        (0, "cpu_cores", 0.1, 0.005),
        (0, "latency_p50_s", 0.031, 0.0015),
        (1, "cpu_cores", 0.05, 0.003),
        (1, "latency_p50_s", 0.010, 0.0008),
    ] {
        assert!((simulated(at, name) - expected).abs() < error, "{name} of {at}: {fit:#}");
    }
    assert!(fit["workloads"].as_array().unwrap().iter().all(|workload| workload["fit"] == "good"), "{fit:#}");
}

#[test]
fn fit_does_not_depend_on_the_faults_traffic_or_replicas_of_the_scenario() {
    let dir = dir_with_measurements(&[
        &format!("{WEB_MEASUREMENTS}, peak_rate = '200/s', peak_cpu = '900m'"),
        SEARCH_MEASUREMENTS,
    ]);
    let other = "--fault zone.power_loss,zone=a,at=20s --set traffic.web.rate=900/s --set deployments.web.replicas=1 \
                 --set measured_load=peak";
    assert_eq!(run_fit_check(&dir, other), run_fit_check(&dir, ""));
}

#[test]
fn poor_fit_is_listed_first_with_its_reason_and_fails_a_strict_check() {
    let dir = dir_with_measurements(&[WEB_MEASUREMENTS, SLOW_SEARCH_MEASUREMENTS]);
    let (code, out, _) = dir.run("check shop.toml --fit");
    assert_eq!(code, 0);
    assert_contains(&out, "✗ 90 / 10");
    assert_contains(&out, "ms poor fit: no spans for its database default/web");
    assert_contains(&out, "The model is within 25 % for 1 of 2 measured workloads. Poor fit: 1.");
    assert_contains(&out, "do not show the peak load");
    assert_eq!(dir.run("check shop.toml --fit --strict").0, 99);
    assert_eq!(
        dir_with_measurements(&[WEB_MEASUREMENTS, SEARCH_MEASUREMENTS]).run("check shop.toml --fit --strict").0,
        0
    );
}

#[test]
fn poor_fit_reason_names_the_root_cause() {
    for (search, options, reason) in [
        (SEARCH_MEASUREMENTS, "--set calls=null", "no simulated traffic or call reaches it"),
        ("name = 'search', rate = '150/s'", "", "a caller or some of its calls are missing"),
        ("name = 'search', cpu = '400m'", "", "the measurements give up to 8"),
        ("name = 'search', pods = 40, cpu = '400m'", "", "of its 40 pods"),
    ] {
        let fit = run_fit_check(&dir_with_measurements(&["name = 'web', rate = '50/s'", search]), options);
        assert_contains(fit["workloads"][0]["reason"].as_str().unwrap_or_default(), reason);
    }
}

#[test]
fn pending_pod_is_the_reason_for_missing_cpu_usage() {
    let dir = dir_with_measurements(&["name = 'big', cpu = '1'"]);
    let big = "deployments = [{ name = 'big', replicas = 1, cpu = '64', memory = '1Gi', load = '1' },";
    dir.write("shop.toml", &dir.read("shop.toml").replace("deployments = [", big));
    assert_eq!(run_fit_check(&dir, "")["workloads"][0]["reason"], "the simulated cluster runs 0 of its 1 pod");
}

#[test]
fn fit_table_of_400_services_is_truncated() {
    let (dir, each) = (TestDir::new(), |table: fn(u32) -> String| (0..400).map(table).collect::<Vec<_>>().join(",\n"));
    let deployments =
        each(|at| format!("{{ name = 's{at}', replicas = 1, cpu = '10m', memory = '16Mi', load = '20m' }}"));
    let measured = each(|at| format!("{{ name = 's{at}', cpu = '{}m' }}", if at < 370 { 20 } else { at }));
    let cluster = "{ region = 'eu-west-1', node_groups = [{ name = 'a', instance_type = 'm5.4xlarge', desired = 6 }] }";
    let file = format!("duration = '1m'\ncluster = {cluster}\ndeployments = [{deployments}]\nmeasured = [{measured}]");
    dir.write("many.toml", &file);
    let (_, out, errors) = dir.run("check many.toml --fit");
    assert_contains(&(errors + &out), "CPU cores default/s399 ✗ 0.4 / 0.02");
    assert_contains(&out, "and 380 more workloads, 10 with a poor fit");
    assert!(out.lines().count() < 70, "{out}");
}

#[test]
#[ignore = "slow"]
fn invalid_measurements_name_their_line_and_key() {
    for (table, message) in [
        ("name = 'web', rate = 'fast'", "shop.toml:12: measured[0].rate: expected a rate"),
        ("name = 'web', cpu = '2', peak_cpu = '1'", "measured[0].peak_cpu: expected a peak of at least cpu"),
        ("name = 'web', p50 = '2s', p95 = '1s'", "measured[0].p95: expected a latency of at least p50"),
        ("name = 'web' }, { name = 'default/web'", "duplicate measurements of \"default/web\""),
        ("name = 'serch', cpu = '1'", "no workload is named \"serch\"; did you mean search"),
    ] {
        let (code, _, errors) = dir_with_measurements(&[table]).run("check shop.toml --fit");
        assert_eq!(code, 2, "{table}");
        assert_contains(&errors, message);
    }
    let (code, _, errors) = dir_with_measurements(&[]).run("check shop.toml --fit");
    assert_eq!(code, 2);
    assert_contains(&errors, "--fit needs measurements");
}

#[test]
#[ignore = "slow"]
fn run_reports_the_same_fit_in_every_format_and_from_a_stored_record() {
    let dir =
        dir_with_measurements(&[WEB_MEASUREMENTS, &SLOW_SEARCH_MEASUREMENTS.replace("no spans", "<b>no</b> spans")])
            .with_pages();
    let (_, text, _) = dir.run(&format!("run shop.toml {SINGLE_RUN_OPTIONS} --sensitivity off --out out"));
    assert_eq!(parse_json(&dir.read("out/record.json"))["fit"], run_fit_check(&dir, ""));
    let page = dir.read("out/report.html");
    assert!(page.contains("&lt;b&gt;no") && !page.contains("<b>no"));
    let again = |format: &str| dir.run(&format!("report out {format}")).1;
    for output in [text, page, again("--verbose"), again("--format markdown"), again("--format csv")] {
        assert_contains(&output.replace("&#x2f;", "/"), POOR_FIT_WARNING);
        assert_contains(&output.replace("&#x2f;", "/"), "✗ 90 / 10");
    }
    assert_contains(&again("--brief"), POOR_FIT_WARNING);
    assert_contains(&again("--format junit").replace("&#x2f;", "/"), POOR_FIT_WARNING);
}

#[test]
#[ignore = "slow"]
fn measurements_do_not_change_simulation_results() {
    let [with, without] =
        [dir_with_measurements(&[WEB_MEASUREMENTS, SLOW_SEARCH_MEASUREMENTS]), dir_with_measurements(&[])].map(|dir| {
            parse_json(&dir.run(&format!("run shop.toml {SINGLE_RUN_OPTIONS} --sensitivity off --format json")).1)
        });
    assert_eq!((&with["plan_hash"], &with["records"]), (&without["plan_hash"], &without["records"]));
    assert!(with["records"][0]["digest"].is_string() && without.get("fit").is_none());
}

#[test]
#[ignore = "slow"]
fn studies_warn_once_of_a_poor_fit() {
    let dir = dir_with_measurements(&[WEB_MEASUREMENTS, SLOW_SEARCH_MEASUREMENTS]);
    for study in [
        "size shop.toml --nodes 3",
        "advise shop.toml",
        "compare shop.toml --try deployments.web.replicas=3",
        "sweep shop.toml deployments.web.replicas=2,3",
    ] {
        let (_, out, errors) = dir.run(&format!("{study} {SINGLE_RUN_OPTIONS} --brief"));
        assert_eq!(collapse_whitespace(&out).matches(POOR_FIT_WARNING).count(), 1, "{study}: {out}{errors}");
    }
}

#[test]
fn diff_warns_of_a_poor_fit_regardless_of_scenario_overrides() {
    let dir = dir_with_measurements(&[WEB_MEASUREMENTS, SLOW_SEARCH_MEASUREMENTS]);
    dir.write("new.toml", &dir.read("shop.toml").replace("'search', replicas = 2", "'search', replicas = 3"));
    let line = "diff shop.toml new.toml --scenario steady-state --set duration=2m --replications 2 --format markdown";
    let (_, out, errors) = dir.run(line);
    assert_contains(&(errors + &out), POOR_FIT_WARNING);
}

#[test]
#[ignore = "slow"]
fn load_above_the_measured_peak_warns_if_cpu_was_not_measured() {
    let warnings = |search: &str, options: &str| {
        let (_, out, errors) =
            dir_with_measurements(&[WEB_MEASUREMENTS, search]).run(&format!("check shop.toml {options}"));
        collapse_whitespace(&(out + &errors))
    };
    let traced = "name = 'search', pods = 2, rate = '50/s', peak_rate = '60/s', p50 = '10ms'";
    let zone = "--fault zone.power_loss,zone=a,at=20s";
    for (options, expected) in [
        ("--set traffic.web.rate=180/s", "up to 3.0 times the highest measured load"),
        ("--set deployments.search.replicas=1", "up to 1.7 times the highest measured load"),
        (zone, "moves the load to fewer pods than were measured"),
    ] {
        assert_contains(
            &warnings(traced, options),
            &format!("{expected}, but CPU per request was not measured for search, so"),
        );
        assert!(!warnings(SEARCH_MEASUREMENTS, options).contains("was not measured"), "{options}");
    }
    assert!(!warnings(traced, "--set traffic.web.rate=60/s").contains("was not measured"));
}

#[test]
fn traffic_far_below_the_measured_peak_warns_unless_measured_load_is_set() {
    let dir = dir_with_measurements(&[&format!("{WEB_MEASUREMENTS}, peak_rate = '200/s'")]);
    assert_contains(&dir.run("check shop.toml").1, "the scenario has 50 requests/s, but the measured peak is 200");
    assert!(!dir.run("check shop.toml --set measured_load=as-written").1.contains("measured peak"));
}

#[test]
#[ignore = "slow"]
fn short_summary_keeps_measurement_warnings_among_many_others() {
    let dir = dir_with_measurements(&[
        &format!("{WEB_MEASUREMENTS}, peak_rate = '200/s'"),
        &format!("{SLOW_SEARCH_MEASUREMENTS}, cpu_basis = 'assumed'"),
    ]);
    let long = "this sentence is long enough to take three lines of the short summary, ".repeat(3);
    let note = |at| format!("[[notes]]\nkind = 'warning'\nabout = 'traffic'\ntext = '{long} {at}'\n");
    dir.write("shop.toml", &(dir.read("shop.toml") + &(0..8).map(note).collect::<String>()));
    let (_, out, errors) = dir.run(&format!(
        "run shop.toml {SINGLE_RUN_OPTIONS} --sensitivity off --brief --fault zone.power_loss,zone=a,at=20s"
    ));
    for part in [POOR_FIT_WARNING, "CPU per request was not measured", "the measured peak is 200"] {
        assert_contains(&(errors.clone() + &out), part);
    }
}
