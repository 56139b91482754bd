//! Harm in measurements of the API. `tests/real-software/record_overload.py` has recorded the real servers.

use super::*;
use crate::sweeps::sweep_length;

const RECORDINGS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/real-software/api-overload");
const RUN: &str = "run steady-state --replications 1 --sensitivity off -f in.json -f cluster.yaml";
const HEADROOM: &str = "headroom --set replications=1 -f in.json -f cluster.yaml";

/// Returns a scrape of a server after `minutes`, with `counts` of requests by their labels.
fn scrape(minutes: u32, counts: &[(&str, u32)]) -> String {
    let clock = u64::from(minutes) * 60_000_000_000;
    let requests = counts
        .iter()
        .map(|(labels, count)| format!("apiserver_request_total{{{labels},scope=\"resource\"}} {count}\n"));
    format!(
        "apiserver_flowcontrol_read_vs_write_current_requests_count{{phase=\"waiting\"}} {clock}\n{}process_start_time_seconds 1700000000\n",
        String::from_iter(requests)
    )
}

/// Returns the defects of a minute with 1,000 successful writes, and `count` requests with `labels`.
fn defects_of_minute(labels: &str, count: u32) -> Vec<String> {
    let (dir, served) = (dir_with(&[deployment()]), r#"code="200",resource="configmaps",verb="PUT""#);
    dir.write("api.prom", &(scrape(10, &[(served, 1)]) + &scrape(11, &[(served, 1001), (labels, count)])));
    defects(&result_of(&dir, &format!("{RUN} -f api.prom")))
}

#[test]
#[ignore = "slow"]
fn real_overload_is_missed_from_either_source_and_the_same_load_with_enough_seats_is_met() {
    let dir = dir_with(&[deployment()]);
    for (version, source) in
        ["1.33", "1.34"].into_iter().flat_map(|it| [(it, "prom"), (it, "log")]).take(sweep_length(2, 4))
    {
        let study = if source == "prom" { HEADROOM } else { RUN };
        let result =
            |seats: &str| result_of(&dir, &format!("{study} -f '{RECORDINGS}/{version}-{seats}-seats.{source}.gz'"));
        let (overloaded, healthy) = (result("few"), result("enough"));
        assert_eq!(defects(&overloaded), ["api-rejections:workload-low missed"], "{version} {source}");
        assert_eq!(overloaded["verdict"], "missed");
        let client = if source == "log" { "batch/importer" } else { "service-accounts" };
        assert!(overloaded["short_answer"].to_string().contains(client), "{version} {source}");
        assert_eq!(defects(&healthy), [""; 0], "{version} {source}");
        assert_eq!(healthy["verdict"], "met", "{version} {source}");
    }
}

#[test]
#[ignore = "slow"]
fn real_watchers_count_in_both_versions_and_streamed_lists_count_once() {
    for version in ["1.33", "1.34"] {
        let request = |source: &str, kind: &str| {
            let imported =
                TestDir::new().run(&format!("import -f '{RECORDINGS}/{version}-enough-seats.{source}.gz'")).1;
            imported.split("[[clients.requests]]").find(|table| table.contains(kind)).expect(kind).to_owned()
        };
        assert!(
            request("prom", "verb = \"create\"\nresource = \"configmaps\"").contains("watchers = 8\n"),
            "{version}"
        );
        let rate = |table: String| table.lines().find(|line| line.starts_with("rate = ")).map(str::to_owned);
        // The load has one of each in every round.
        let [lists, reads] = ["verb = \"list\"\nresource = \"secrets\"", "verb = \"get\"\nresource = \"configmaps\""];
        assert_eq!(rate(request("log", lists)), rate(request("log", reads)), "{version}");
    }
}

#[test]
#[ignore = "slow"]
fn threshold_of_harm_can_be_set() {
    let (dir, labels) = (dir_with(&[deployment()]), |code| format!(r#"code="{code}",resource="pods",verb="PUT""#));
    dir.write(
        "api.prom",
        &(scrape(10, &[(&labels(200), 1)]) + &scrape(11, &[(&labels(200), 1000), (&labels(429), 20)])),
    );
    let command = |value| format!("{RUN} -f api.prom --set measured_api.harm_threshold={value}");
    assert_eq!(defects(&result_of(&dir, &command("1%"))), ["api-rejections:requests missed"]);
    assert_eq!(defects(&result_of(&dir, &command("5%"))), ["api-rejections:requests named"]);
    assert_eq!(dir.run(&command("many")).0, 2);
}

#[test]
#[ignore = "slow"]
fn full_etcd_that_grows_has_the_same_metrics_in_every_run() {
    let dir = dir_with(&[deployment()]);
    dir.write(
        "etcd.toml",
        "[measured_api]\netcd_bytes = 8500000000\netcd_bytes_per_day = 50000000\netcd_window = '30s'\n",
    );
    let run = "run zone-outage --sensitivity off -f in.json -f cluster.yaml -f etcd.toml";
    assert_eq!(result_of(&dir, run)["verdict"], "missed");
}

#[test]
#[ignore = "slow"]
fn response_codes_decide_from_one_percent_and_client_errors_never() {
    let labels = |code: u32, subresource: &str| {
        format!(r#"code="{code}",resource="pods",subresource="{subresource}",verb="POST""#)
    };
    assert_eq!(defects_of_minute(&labels(429, ""), 20), ["api-rejections:requests missed"]);
    assert_eq!(defects_of_minute(&labels(429, ""), 6), ["api-rejections:requests named"]);
    assert_eq!(defects_of_minute(&labels(504, ""), 20), ["api-errors:writes missed"]);
    for harmless in [labels(429, "eviction"), labels(404, ""), labels(409, "")] {
        assert_eq!(defects_of_minute(&harmless, 500), [""; 0], "{harmless}");
    }
}

#[test]
#[ignore = "slow"]
fn quotas_of_another_region_and_defaults_are_not_the_clusters() {
    let dir = dir_with(&[deployment()]);
    for (region_and_account, is_judged) in
        [("eu-west-1:111122223333", true), ("us-east-1:111122223333", false), ("eu-west-1:", false)]
    {
        let arn = format!("arn:aws:servicequotas:{region_and_account}:ec2/L-1216C47A");
        let quota = json!({ "QuotaArn": arn, "QuotaName": "Running On-Demand Standard instances", "Value": 64 });
        dir.write("quotas.json", &json!({ "Quotas": [quota] }).to_string());
        let result = result_of(&dir, &format!("{HEADROOM} -f quotas.json"));
        assert_eq!(result["headroom"]["limits"].to_string().contains("ec2-quota"), is_judged, "{region_and_account}");
        assert_eq!(result["warnings"].to_string().contains("ignored, because"), !is_judged, "{region_and_account}");
    }
}

#[test]
fn measurement_in_a_directory_is_read_or_named() {
    let (dir, labels) = (dir_with(&[deployment()]), r#"code="200",resource="secrets",verb="GET""#);
    dir.write(
        "morning.txt",
        &format!(
            "Fri May  1 12:00:00 UTC 2026\nWarning: slow\n{}{}",
            scrape(1, &[(labels, 1)]),
            scrape(2, &[(labels, 61)])
        ),
    );
    dir.write("evening.prom", "Forbidden\n");
    let event = |second: u32| {
        let time = format!("2026-05-01T12:00:0{second}Z");
        let event = json!({ "auditID": time, "verb": "get", "objectRef": { "resource": "roles" }, "requestReceivedTimestamp": time });
        format!("{time} kube-apiserver-audit-1\n{event:#}\n")
    };
    dir.write("tail.txt", &(event(0) + &event(4)));
    let imported = dir.run("import -f .").1;
    for part in ["resource = \"secrets\"", "resource = \"roles\"", "evening.prom"] {
        assert!(imported.contains(part), "{part}: {imported}");
    }
}
