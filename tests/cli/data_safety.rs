//! Tests that ekssim neither loses nor leaks data. A killed study keeps its finished runs, `ekssim report` leaves
//! stored results unchanged, and no output contains secrets.

use crate::studies::{ZONE_LOSS_SCENARIO, zone_loss_dir};
use crate::support::{TestDir, data, program};
use std::fs;

/// Returns whether the first entry of a journal is complete. A process that is killed during a write leaves a partial
/// entry.
#[cfg(unix)]
fn has_whole_entry(journal: &std::path::Path) -> bool {
    let bytes = fs::read(journal).unwrap_or_default();
    let Some(end) = bytes.iter().position(|byte| *byte == b'\n') else { return false };
    let head = String::from_utf8_lossy(&bytes[..end]);
    let length: usize = head.split(' ').nth(2).and_then(|text| text.parse().ok()).expect("the record's length");
    bytes.len() > end + length
}

#[test]
#[ignore = "slow"]
#[cfg(unix)]
fn killed_study_resumes_and_gives_identical_output() {
    use std::process::{Command, Stdio};
    let study = "sweep hand.toml nodes=8..9 --replications 12 --threads 1 --format json --out out";
    let expected = zone_loss_dir().run(study).1;
    for signal in ["KILL", "HUP"] {
        let dir = zone_loss_dir();
        let mut command = Command::new(program());
        command.args(study.split(' ')).current_dir(dir.path()).stdout(Stdio::null()).stderr(Stdio::null());
        let mut child = command.spawn().expect("the program starts");
        let journal = loop {
            let files = fs::read_dir(dir.path().join("ekssim-out/unfinished")).into_iter().flatten().flatten();
            if let Some(path) = files.map(|file| file.path()).find(|path| has_whole_entry(path)) {
                break path;
            }
            assert!(
                child.try_wait().expect("the process status is available").is_none(),
                "no run was written before the end"
            );
            std::thread::sleep(std::time::Duration::from_millis(1));
        };
        Command::new("kill").args(["-s", signal, &child.id().to_string()]).status().expect("kill runs");
        if child.wait().expect("the process exits").code().is_some() {
            // The signal did not kill the process. Either the study had already finished, or the tests run under nohup,
            // which ignores SIGHUP.
            continue;
        }
        // Append half a record to the journal of finished runs, as if the process had been killed in the middle of a
        // write.
        let torn =
            [fs::read(&journal).expect("the journal still exists"), b"plan 3 900 sum\nhalf a rec".to_vec()].concat();
        fs::write(&journal, torn).expect("the file is writable");
        let (_, resumed, err) = dir.run(study);
        assert!(err.contains("resuming with"), "{signal}: {err}");
        assert_eq!(resumed, expected, "{signal}");
        assert_eq!(dir.entries(), ["hand.toml", "out"].map(std::path::PathBuf::from));
    }
}

#[test]
#[ignore = "slow"]
fn report_opens_large_files_and_leaves_them_unchanged() {
    let dir = zone_loss_dir();
    dir.run("sweep hand.toml nodes=9 --replications 1 --out study");
    // The `padding` key imitates an unknown field written by another version of ekssim. It also makes the file larger
    // than 32 MiB.
    let padded = format!("\"padding\": \"{}\",\n  \"study\"", "x".repeat(33 << 20));
    let stored = dir.read("study/result.json").replacen("\"study\"", &padded, 1);
    dir.write("study/result.json", &stored);
    let (code, _, err) = dir.run("report study");
    assert_eq!(code, 0, "{err}");
    assert!(dir.read("study/result.json") == stored);
}

#[test]
#[ignore = "slow"]
fn errors_do_not_quote_secret_values() {
    const SECRET: &str = "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\nstringData:\n";
    const EKSCTL: &str =
        "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {name: a, region: eu-west-1}\n";
    let dir = zone_loss_dir();
    dir.write("rates.toml", &format!("{ZONE_LOSS_SCENARIO}[[traffic]]\nname = \"web\"\nfile = \"input\"\n"));
    for (text, commands) in [
        (format!("{SECRET}  p: !hunter2\n"), &["check az-failure --cluster input"][..]),
        (format!("{SECRET}  p: hunter2 {{{{ .Values.a }}}}: {{{{ .Values.b }}}}\n"), &["check -f input"]),
        (format!("{SECRET}  p: {{{{ .Values.p | default \"hunter2\" }}}}\n"), &["check -f input"]),
        (format!("{EKSCTL}nodeGroups:\n- name: a\n  preBootstrapCommands: login hunter2\n"), &["check -f input"]),
        ("PASSWORD=hunter2\n".to_owned(), &["check -f input", "check az-failure --cluster input", "check rates.toml"]),
        ("[default]\naws_secret_access_key = hunter2\n".to_owned(), &["import -f input"]),
        ("export password=\"hunter2\"\n".to_owned(), &["import -f input"]),
        ("bob,hunter2\n".to_owned(), &["check az-failure --cluster input", "check rates.toml"]),
        ("[\"hunter2\"]".to_owned(), &["import -f input", "report input"]),
        ("{\"study\": \"size\", \"schema\": \"hunter2\"}".to_owned(), &["report input"]),
    ] {
        dir.write("input", &text);
        for command in commands {
            let (code, out, err) = dir.run(command);
            assert!(code == 2 && !(out + &err).contains("hunter2"), "{command} on {text}: {err}");
        }
    }
}

/// Returns the text of all files below a directory, each with its path.
fn files_below(directory: &std::path::Path) -> Vec<(String, String)> {
    let paths = fs::read_dir(directory).expect("a directory").map(|entry| entry.expect("an entry").path());
    let read = |path: std::path::PathBuf| match fs::read(&path) {
        Ok(bytes) => vec![(path.display().to_string(), String::from_utf8_lossy(&bytes).into_owned())],
        Err(_) => files_below(&path),
    };
    paths.flat_map(read).collect()
}

#[test]
#[ignore = "slow"]
fn secrets_in_unneeded_fields_reach_no_output_of_any_command() {
    let (dir, edited) = (TestDir::new().with_pages(), TestDir::new());
    let [cluster, manifests] =
        ["cluster", "manifests"].map(|name| format!("'{}'", data(&format!("secrets/{name}.yaml"))));
    for (name, path) in [("cluster.yaml", &cluster), ("manifests.yaml", &manifests)] {
        let text = fs::read_to_string(path.trim_matches('\'')).expect("test data");
        let mut text = text.replace("planted", "planted-new").replace("replicas: 3", "replicas: 2");
        // `diff` must name a Secret that a workload newly refers to, so these references stay as they are.
        for reference in ["pull-secret", "volume", "reference"] {
            text = text.replace(&format!("planted-new-{reference}}}"), &format!("planted-{reference}}}"));
        }
        edited.write(name, &text);
    }
    let faults =
        r#"faults = [{kind = "zone.power_loss", zone = "a", at = "10s"}, {kind = "capacity.shortage", at = "10s"}]"#;
    let objective = r#"objectives = {"workload.web.recovery" = "<= 3m"}"#;
    dir.write("zone.toml", &format!("duration = \"4m\"\nwarm_up = \"5s\"\nclients = []\n{faults}\n{objective}\n"));
    let (files, edited) = (format!("-f {cluster} -f {manifests}"), edited.path().display());
    let study = format!("zone.toml {files} --replications 1");
    let mut outputs = Vec::new();
    for command in [
        format!("check {files} --verbose"),
        format!("check zone.toml {files} --traffic web=1/s --format json"),
        format!("import {files}"),
        format!("show zone.toml {files}"),
        format!("paths zone.toml {files}"),
        format!("create {files} --format json"),
        format!("run {study} --traffic web=1/s --verbose --out run"),
        "report run --format markdown".to_owned(),
        format!("advise {study} --patch fix --out advise"),
        format!("audit {files} --replications 1 --set service_limits.other=1m --patch audit-fix --out audit"),
        "report audit --format sarif".to_owned(),
        format!("size {study} cluster.node_groups.general.desired=3,4 --out size"),
        format!("sweep {study} deployments.web.replicas=2 --out sweep"),
        format!("compare {study} --try deployments.web.replicas=2 --out compare"),
        format!(
            "diff --before {cluster} --before {manifests} --after '{edited}' --scenario zone.toml --replications 1 --out diff"
        ),
    ] {
        let (code, out, err) = dir.run(&command);
        assert!(code == 0 || code == 99, "{command}: {out}{err}");
        outputs.push((command, out + &err));
    }
    assert!(dir.read("fix/eksctl.diff").contains("gateway") && dir.path().join("fix/changes").is_dir());
    assert!(dir.path().join("audit-fix/changes").is_dir());
    let mut leaks = Vec::new();
    for (name, text) in outputs.into_iter().chain(files_below(dir.path())) {
        let secret = |(at, _)| text[at..].chars().take_while(|it| it.is_alphabetic() || *it == '-').collect::<String>();
        leaks.extend(text.match_indices("planted-").map(|found| format!("{name}: {}", secret(found))));
    }
    assert!(leaks.is_empty(), "{leaks:#?}");
}

#[test]
#[ignore = "slow"]
fn run_log_and_import_contain_no_control_characters() {
    let (dir, name) = (TestDir::new(), "a\u{1b}[31m\u{202e}b.yaml");
    let labels = "metadata: {labels: {team: \"x\u{202e}y\"}}";
    let template = format!("{{{labels}, spec: {{containers: [{{name: web, image: \"a\u{2066}b\"}}]}}}}");
    dir.write(name, &format!("kind: Deployment\nmetadata: {{name: web}}\nspec: {{template: {template}}}\n"));
    let (_, imported, _) = dir.run(&format!("import -f {name}"));
    assert!(imported.contains("a\\u2066b"), "{imported}");
    dir.run(&format!("run az-failure -f {name} --replications 1 --out out"));
    for text in [imported, dir.read("out/run.log")] {
        assert!(!text.contains(['\u{1b}', '\u{202e}', '\u{2066}']), "{text:?}");
    }
}

#[test]
#[ignore = "slow"]
fn traffic_rate_is_rejected_if_its_queued_requests_would_exceed_memory() {
    let dir = zone_loss_dir();
    for (options, problem) in [
        ("web=10000000/s --set traffic.web.timeout=1s", "the queued requests of 10000000/s would not fit"),
        ("web=1500000/s", "45000000 queued requests would not fit"),
    ] {
        let (code, _, err) = dir.run(&format!("run hand.toml --traffic {options}"));
        assert!(code == 2 && err.contains(problem), "{err}");
    }
    let cluster = &ZONE_LOSS_SCENARIO[..ZONE_LOSS_SCENARIO.find("[[faults]]").expect("the scenario has faults")];
    dir.write("kill.toml", &format!("{cluster}[[faults]]\nkind = \"pod.kill\"\ndeployment = \"web\"\nat = \"3m\"\n"));
    let (code, _, err) = dir.run("check kill.toml --traffic web=2100000/s");
    assert_eq!(code, 0, "{err}");
}

#[test]
fn repeated_fault_is_drawn_as_one_chart_marker() {
    let dir = TestDir::new().with_pages();
    let kills = "[[faults]]\nkind = \"pod.kill\"\ndeployment = \"web\"\nat = \"3m\"\nrepeat = 300\nevery = \"1s\"\n";
    let cluster = &ZONE_LOSS_SCENARIO[..ZONE_LOSS_SCENARIO.find("[[faults]]").expect("the scenario has faults")];
    dir.write("kills.toml", &format!("{}{kills}", cluster.replace("replicas = 12", "replicas = 1")));
    dir.run("run kills.toml --replications 1 --out out");
    let chart = dir.read("out/plots/pods.svg");
    assert!(chart.contains("300 faults and changes: ") && chart.len() < 40_000, "{} bytes", chart.len());
}
