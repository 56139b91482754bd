//! Scrapes and audit logs of a real kube-apiserver, which `tests/real-software/measure_api_load.py` has recorded.

use super::{number, study};
use crate::studies::parse_json;
use crate::support::TestDir;
use crate::sweeps::sweep_length;
use serde_json::Value;

const RECORDINGS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/real-software/api-load");

fn measurements() -> Vec<Value> {
    let text = std::fs::read_to_string(format!("{RECORDINGS}/measured.json")).expect("the measurements");
    parse_json(&text).as_array().expect("a list").clone()
}

fn recording(mix: &Value, extension: &str) -> String {
    format!("'{RECORDINGS}/{}.{extension}'", mix["mix"].as_str().expect("a name"))
}

#[test]
fn scrapes_and_audit_logs_each_give_the_rates_that_were_sent() {
    for (mix, extension) in measurements().iter().flat_map(|mix| [(mix, "prom.gz"), (mix, "log.gz")]) {
        let (code, out, errors) = TestDir::new().run(&format!("import -f {}", recording(mix, extension)));
        assert_eq!(code, 0, "{errors}");
        for (verb, sent) in mix["sent_per_second"].as_object().expect("rates") {
            let resource = if verb == "list" { "secrets" } else { "configmaps" };
            let kind = format!("verb = \"{verb}\"\nresource = \"{resource}\"");
            let requests = out.split("[[clients.requests]]").filter(|table| table.contains(&kind));
            let rates = requests.filter_map(|table| Some(table.split_once("\nrate = \"")?.1.split_once("/s")?.0));
            let rate: f64 = rates.map(|rate| rate.parse::<f64>().expect("a number")).sum();
            assert!((rate / number(sent) - 1.0).abs() <= 0.1, "{} {extension}: {rate} {verb}s, not {sent}", mix["mix"]);
        }
    }
}

/// The accuracy page has the predictions that were written down before the measurements.
#[test]
#[ignore = "slow"]
fn headroom_is_no_further_from_the_measurements_than_its_first_predictions() {
    for mix in measurements().into_iter().rev().take(sweep_length(1, usize::MAX)) {
        let settings = mix["settings"].as_array().expect("settings").iter().filter_map(Value::as_str);
        let flags: String = settings.map(|setting| format!(" --set {setting}")).collect();
        let (files, quota_gb) =
            (["prom.gz", "log.gz"].map(|it| recording(&mix, it)), number(&mix["quota_bytes"]) / 1e9);
        let line = format!(
            "headroom -f {}{flags} --set api_server.count=1 --set etcd.quota_gb={quota_gb} --traffic-grows 100x",
            files.join(" -f ")
        );
        let (_, result) = study(&TestDir::new(), &line);
        let growths =
            ["api-cpu", "api-seats", "api-memory"].map(|kind| super::limit(&result, kind)["breaks_at"].as_f64());
        let growth = growths.into_iter().flatten().fold(f64::INFINITY, f64::min);
        let seconds = number(&result["headroom"]["etcd_days"]) * 86_400.0;
        for (name, value) in [("growth_at_429", growth), ("seconds_until_full", seconds)] {
            let error = |value: f64| (value / number(&mix["measured"][name]) - 1.0).abs();
            let allowed = error(number(&mix["predicted"][name])).max(0.25);
            assert!(error(value) <= allowed + 0.01, "{} {name}: {value}", mix["mix"]);
        }
    }
}
