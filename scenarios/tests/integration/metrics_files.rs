//! Tests the import of metrics files with `-f`. Covers files in folders, files in Windows encodings, corrupted files,
//! and files in unsupported formats.

use scenarios::{Filenames, import};
use std::fs;
use tempfile::TempDir;

const KUBECTL_TOP_OUTPUT: &str =
    "NAMESPACE   NAME    CPU(cores)   MEMORY(bytes)   \nshop        web-0   250m         64Mi\n";
const PROMETHEUS_SNAPSHOT: &str = r#"{"apiVersion": "ekssim/v1", "kind": "PrometheusSnapshot", "version": 1,
"window": {"start":1000,"end":1600,"step":300,"resolution":300,"peakAt":1600},
"queries": [{"source":"cadvisor","measure":"cpu","query":"up","result":[
  {"namespace":"shop","name":"web","mean":0.25,"peak":0.3,"values":"0.2 0.3"}]}]}
"#;
const POD_METRICS: &str = "kind: PodMetricsList\nitems:\n- metadata: {name: web-0, namespace: shop}\n  containers:\n  \
    - name: app\n    usage: {cpu: 250m, memory: 64Mi}\n";
const MANIFEST: &str = "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: web, namespace: shop}\nspec:\n  \
    template: {spec: {containers: [{name: app, image: web}]}}\n";

/// Imports a folder that contains a manifest and the given file. On success, returns the import summary followed by the
/// generated scenario.
fn import_with_file(name: &str, content: impl AsRef<[u8]>) -> Result<String, String> {
    let folder = TempDir::new().expect("a folder for tests");
    fs::write(folder.path().join("app.yaml"), MANIFEST).expect("a file");
    fs::write(folder.path().join(name), content).expect("a file");
    let imported = import(&Filenames { paths: &[folder.path().to_owned()], ..Filenames::default() });
    let relative = |text: String| text.replace(&format!("{}/", folder.path().display()), "");
    imported.map(|it| relative(it.summary() + "\n" + &it.scenario())).map_err(|errors| relative(errors.to_string()))
}

#[test]
fn metrics_in_a_folder_are_read_in_every_encoding() {
    for (name, text, summary) in [
        ("top.txt", KUBECTL_TOP_OUTPUT, "1 kubectl top reading"),
        ("prometheus.json", PROMETHEUS_SNAPSHOT, "1 Prometheus snapshot"),
        ("pods.yaml", POD_METRICS, "1 pod metric"),
    ] {
        let clean = import_with_file(name, text);
        assert!(clean.as_ref().is_ok_and(|found| found.contains(summary)), "{clean:?}");
        let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        assert_eq!(import_with_file(name, &windows), clean);
        assert_eq!(
            import_with_file(name, windows.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>()),
            clean
        );
    }
}

#[test]
fn other_text_files_in_a_folder_are_ignored() {
    assert_eq!(import_with_file("notes.txt", "Run kubectl top pods.\n"), import_with_file("notes.md", ""));
}

#[test]
fn invalid_metrics_are_rejected_with_line_and_field() {
    for (name, text, message) in [
        (
            "a.txt",
            KUBECTL_TOP_OUTPUT.replace("250m", "many"),
            "a.txt:2: CPU(cores): expected a quantity such as 250m, found \"many\"",
        ),
        ("a.txt", KUBECTL_TOP_OUTPUT.replace("64Mi", "6"), "a.txt:2: MEMORY(bytes): expected a quantity"),
        ("a.txt", KUBECTL_TOP_OUTPUT.replace("shop", ""), "a.txt:2: expected a row of kubectl top with 4 columns"),
        (
            "a.json",
            PROMETHEUS_SNAPSHOT.replace("\"version\": 1", "\"version\": 2"),
            "a.json:1: version: expected version 1, found 2",
        ),
        (
            "a.json",
            PROMETHEUS_SNAPSHOT.replace("0.25", "-1"),
            "a.json:4: queries[0].result[0].mean: expected a number of 0 or more",
        ),
        (
            "a.json",
            PROMETHEUS_SNAPSHOT.replace("0.2 ", "x "),
            "a.json:4: queries[0].result[0].values: expected numbers",
        ),
        (
            "a.json",
            PROMETHEUS_SNAPSHOT.replace("\"resolution\":300", "\"resolution\":0"),
            "a.json:2: window.resolution: expected a positive number",
        ),
        (
            "a.json",
            PROMETHEUS_SNAPSHOT.replace("cadvisor", "CADVISOR"),
            "a.json:3: queries[0].source: expected one of cadvisor",
        ),
        ("a.yaml", POD_METRICS.replace("250m", "lots"), "a.yaml:6: containers[0].usage.cpu: expected a quantity"),
        ("a.yaml", POD_METRICS.replace("cpu: 250m, ", ""), "a.yaml:6: containers[0].usage: missing required field cpu"),
    ] {
        let found = import_with_file(name, &text).expect_err(&text);
        assert!(found.starts_with(message), "{found}");
    }
}

#[test]
fn wrong_formats_suggest_the_right_command() {
    let snapshot = "ekssim snapshot --prometheus URL";
    for (text, command) in [
        (r#"{"status":"success","data":{"resultType":"vector","result":[]}}"#, snapshot),
        ("{\n  \"status\": \"error\",\n  \"errorType\": \"bad_data\"\n}", snapshot),
        ("# HELP up Whether it is up.\n# TYPE up gauge\nup 1\n", snapshot),
        ("requests_total{code=\"200\",path=\"/a b\"} 1.5e3 1661273728\n", snapshot),
        ("NAME CPU(cores) CPU% MEMORY(bytes) MEMORY%\nnode-1 250m 6% 900Mi 12%\n", "kubectl top pods -A"),
        ("node-1   250m   6%   900Mi   12%\n", "kubectl top pods -A"),
    ] {
        let found = crate::terraform::try_import_files(&[("a.json", text.as_bytes())]).expect_err(text);
        assert!(found.contains(command), "{found}");
    }
}
