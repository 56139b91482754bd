//! The command line: exit codes, stdout and stderr, and output files.

use crate::support::{TestDir, capture_output, data, program};
use crate::sweeps::sweep_length;
use std::fs;
use std::process::{Command, Stdio};

fn small_run_command() -> String {
    format!("run '{}' --replications 2 --out out", data("small.toml"))
}

#[test]
fn run_prints_a_summary_and_writes_its_files() {
    let dir = TestDir::new().with_pages();
    let (code, out, err) = dir.run(&small_run_command());
    assert!(code == 0 && err.contains("\nReport  out/report.html"), "{err}");
    assert!(out.contains("A small cluster loses a zone") && out.contains("out"), "{out}");
    for file in ["record.json", "report.html", "run.log"] {
        assert!(!dir.read(&format!("out/{file}")).is_empty(), "{file}");
    }
    assert!(dir.read("out/run.log").contains("replications  2"));
    assert_eq!(dir.entries(), ["out".into()] as [std::path::PathBuf; 1], "nothing else is left");
}

#[test]
#[ignore = "slow"]
fn default_output_directory_is_named_after_scenario_and_seed() {
    let dir = TestDir::new();
    let (code, ..) = dir.run(&format!("run '{}' --seed 7", data("small.toml")));
    assert_eq!(code, 0);
    assert!(dir.path().join("ekssim-out/small-7/record.json").is_file());
    dir.run(&format!("run '{}' --replications 1 --seed 7", data("small.toml")));
    assert_eq!(
        fs::read_dir(dir.path().join("ekssim-out")).expect("the output directory exists").count(),
        2,
        "earlier output is kept"
    );
}

#[test]
#[ignore = "slow"]
fn second_run_overwrites_the_output_of_the_first() {
    let dir = TestDir::new();
    dir.run(&small_run_command());
    let first = dir.read("out/record.json");
    let (code, ..) = dir.run(&format!("{} --seed 2", small_run_command()));
    assert_eq!(code, 0);
    assert_ne!(dir.read("out/record.json"), first);
}

#[test]
fn missed_objective_exits_with_99_and_writes_all_files() {
    let dir = TestDir::new().with_pages();
    let (code, out, _) = dir.run(&format!("run '{}' --replications 2 --out out", data("strict.toml")));
    assert_eq!(code, 99, "{out}");
    assert!(dir.path().join("out/report.html").is_file());
}

#[test]
#[ignore = "slow"]
fn variants_are_shown_side_by_side_and_can_be_rendered_again() {
    let dir = TestDir::new().with_pages();
    let (code, out, err) = dir.run(&format!("run '{}' --out out", data("variants.toml")));
    assert!(code == 0 && err.contains("\nReport  out/report.html"), "{out}{err}");
    let head = out.lines().find(|line| line.starts_with("Side by side")).expect("a table of columns");
    assert!(head.contains("30 s") && head.contains("10 s") && head.contains("slow checks"), "{head}");
    let outage = out.lines().find(|line| line.starts_with("  longest outage, kubelet  ")).expect("a row");
    assert!(outage.contains('*'), "a shorter timer significantly changes the kubelet outage: {outage}");
    let page = dir.read("out/report.html");
    assert!(page.contains("id=\"variants\"") && page.contains("connection.read_idle = 10s"));
    assert!(page.contains("endpoint access: public -&gt; public and private"), "network changes are listed");
    let charts = dir.read("out/plots/variants.svg") + &dir.read("out/plots/variants-2.svg");
    assert!(charts.contains("serving pods") && charts.contains("etcd database size"), "charts have readable titles");
    let is_raw = |line: &str| ["pods.", "nodes.", "etcd.", "workload."].iter().any(|family| line.starts_with(family));
    assert!(!charts.lines().any(is_raw), "charts show no raw series names");
    let record = dir.read("out/record.json");
    let (code, again, _) = dir.run("report out");
    assert_eq!(code, 0);
    assert!(again.contains(head) && dir.read("out/record.json") == record);
}

#[test]
#[ignore = "slow"]
fn pod_trace_run_reports_pod_startup_latency() {
    let trace = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/pods.csv");
    let (_, with, err) = TestDir::new().run(&format!("run az-failure --replications 1 --quiet --pods '{trace}'"));
    assert!(with.contains("pod startup p50") && with.contains("completed trace pods"), "{with}{err}");
    let (_, without, _) = TestDir::new().run("run az-failure --replications 1 --quiet");
    assert!(without.contains("recovery time"), "{without}");
    assert!(!without.contains("pod startup p50") && !without.contains("completed trace pods"), "{without}");
}

#[test]
#[ignore = "slow"]
fn compare_shows_the_differing_settings_of_stored_results() {
    let dir = TestDir::new();
    let run = |out: &str, options: &str| {
        let (code, _, err) = dir.run(&format!("run '{}' --replications 4 --out {out} {options}", data("small.toml")));
        assert!(code == 0 || code == 99, "{err}");
    };
    run("before", "");
    run("after", "--set kubelet.lease_renew_interval=5s");
    let (code, out, err) = dir.run("compare before after");
    assert_eq!(code, 0, "{err}");
    assert!(out.contains("kubelet.lease_renew_interval") && out.contains("before") && out.contains("after"), "{out}");
    assert_eq!(dir.run("compare before").0, 2, "compare needs two results");
    let (code, _, err) = dir.run("compare before elsewhere");
    assert!(code == 2 && err.contains("elsewhere"), "{err}");
}

#[test]
#[ignore = "slow"]
fn quiet_flag_omits_the_list_of_files() {
    let dir = TestDir::new();
    let (_, normal, _) = dir.run(&small_run_command());
    let (_, quiet, err) = dir.run(&format!("{} --quiet", small_run_command()));
    assert!(normal.starts_with(&quiet) && normal.len() > quiet.len(), "{quiet}");
    assert_eq!(err, "");
}

#[test]
#[ignore = "slow"]
fn json_output_equals_the_record_file() {
    let dir = TestDir::new();
    let (code, out, _) = dir.run(&format!("{} --format json", small_run_command()));
    assert_eq!((code, out), (0, dir.read("out/record.json")));
}

#[test]
#[ignore = "slow"]
fn recorded_command_reproduces_the_record() {
    let dir = TestDir::new();
    let set = "'etcd.fsync=uniform(1ms, 2ms)'";
    dir.run(&format!("{} --set {set} --no-jitter --seed 3", small_run_command()));
    let record = dir.read("out/record.json");
    let json: serde_json::Value = serde_json::from_str(&record).expect("JSON");
    let command = json["command"].as_str().expect("a command").strip_prefix("ekssim ").expect("an ekssim command");
    let (code, ..) = dir.run(&format!("{command} --out again"));
    assert_eq!((code, dir.read("again/record.json")), (0, record));
}

#[test]
fn bad_usage_exits_with_2() {
    let dir = TestDir::new();
    for line in [
        "",
        "rum az-failure",
        "run",
        "run az-failure --seed x",
        "run az-failure --replications 0",
        "run az-failure --threads 0",
        "run az-failure --explicit everything",
        "run az-failure --format xml",
        "completions cobol",
    ] {
        let (code, out, err) = dir.run(line);
        assert_eq!((code, out.as_str()), (2, ""), "{line}: {err}");
        assert!(!err.is_empty(), "{line}");
    }
    assert!(dir.entries().is_empty());
}

/// Each test case is a command line and a text that its error message must contain.
#[test]
#[ignore = "slow"]
fn invalid_input_exits_with_2_and_writes_nothing() {
    let dir = TestDir::new();
    dir.write("noise.toml", "\u{0}\u{1}\u{7f} = [[[");
    dir.write("empty.toml", "");
    dir.write("unknown.toml", "titel = \"x\"\nduration = \"10m\"\n");
    dir.write("cluster.yaml", "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: [1, 2\n");
    fs::create_dir(dir.path().join("folder.toml")).expect("writable");
    let before = dir.entries();
    for (line, word) in [
        ("run zone-outag", "zone-outage"),
        ("run no-such-file.toml", "no-such-file.toml"),
        ("run folder.toml", "folder.toml"),
        ("run noise.toml", "noise.toml:1"),
        ("run empty.toml", "is empty"),
        ("run unknown.toml", "title"),
        ("run az-failure --cluster no-such-file.yaml", "no-such-file.yaml"),
        ("run az-failure --cluster cluster.yaml", "cluster.yaml"),
        ("run az-failure --set kubelet.lease_renew_intervall=5s", "kubelet.lease_renew_interval"),
        ("run az-failure --set etcd.election_timeout=90s", "expected 10ms to 50s"),
        ("run az-failure --set etcd.election_timeout", "="),
        ("run az-failure --set placement.etcd_leader_zone=z", "z"),
        ("run az-failure --out empty.toml", "not a directory"),
        ("show zone-outag", "zone-outage"),
        ("check noise.toml", "noise.toml:1"),
        ("check cluster.yaml", "cluster.yaml"),
        ("explain etcd.fsyn", "etcd.fsync"),
        ("scenarios zone-outag", "zone-outage"),
        ("report no-such-file.json", "no-such-file.json"),
        ("report empty.toml", "not an ekssim record"),
        ("report .", "record.json"),
    ] {
        let (code, out, err) = dir.run(line);
        assert_eq!((code, out.as_str()), (2, ""), "{line}: {err}");
        assert!(err.starts_with("error: ") && err.contains(word), "{line}: {err}");
    }
    assert_eq!(dir.entries(), before);
}

#[test]
fn unknown_parameter_gets_a_suggestion() {
    let (_, _, err) = TestDir::new().run("run az-failure --set kubelet.lease_renew_intervall=5s");
    assert!(err.contains("did you mean kubelet.lease_renew_interval"), "{err}");
}

#[test]
fn unrelated_files_are_not_overwritten() {
    let dir = TestDir::new();
    fs::create_dir(dir.path().join("out")).expect("writable");
    dir.write("out/thesis.txt", "the only copy");
    let (code, _, err) = dir.run(&small_run_command());
    assert_eq!(code, 2, "{err}");
    assert!(err.contains("thesis.txt"), "{err}");
    assert_eq!(dir.read("out/thesis.txt"), "the only copy");
}

#[test]
#[ignore = "slow"]
fn stored_record_renders_to_the_same_files() {
    let dir = TestDir::new().with_pages();
    let (_, summary, _) = dir.run(&format!("{} --quiet", small_run_command()));
    for record in ["out", "out/record.json"] {
        let (code, out, err) = dir.run(&format!("report {record} --out again"));
        assert_eq!((code, err.as_str()), (0, ""));
        assert!(out.starts_with(&summary), "{out}");
        for file in ["record.json", "report.html", "run.log"] {
            assert_eq!(dir.read(&format!("again/{file}")), dir.read(&format!("out/{file}")), "{file}");
        }
    }
    let log = dir.read("out/run.log");
    assert_eq!(dir.run("report out").0, 0);
    assert_eq!(dir.read("out/run.log"), log, "a report in place keeps the log");
}

#[test]
fn record_with_an_unknown_schema_version_is_rejected() {
    let dir = TestDir::new();
    dir.run(&small_run_command());
    let newer = dir.read("out/record.json").replacen("\"schema\":2", "\"schema\":999", 1);
    dir.write("newer.json", &newer);
    let (code, _, err) = dir.run("report newer.json");
    assert_eq!(code, 2);
    assert!(err.contains("999"), "{err}");
}

#[test]
#[ignore = "slow"]
fn color_is_used_only_on_terminals_or_on_request() {
    let dir = TestDir::new();
    let is_colored = |line: &str, variables: &[(&str, &str)]| {
        let mut command = dir.ekssim(line);
        command.envs(variables.iter().copied());
        capture_output(command).1.contains('\u{1b}')
    };
    assert!(!is_colored("scenarios", &[]), "a pipe");
    assert!(is_colored("scenarios", &[("CLICOLOR_FORCE", "1")]));
    assert!(is_colored("scenarios --color always", &[]));
    assert!(!is_colored("scenarios", &[("CLICOLOR_FORCE", "0"), ("NO_COLOR", "1")]));
    assert!(!is_colored("scenarios --color never", &[("CLICOLOR_FORCE", "1")]));
    let run = small_run_command();
    assert!(is_colored(&format!("{run} --color always"), &[("NO_COLOR", "1")]), "a flag overrides the environment");
    assert!(!is_colored(&run, &[("NO_COLOR", "1")]));
}

#[test]
#[ignore = "slow"]
fn broken_pipe_is_not_an_error() {
    let dir = TestDir::new().with_pages();
    for line in
        [small_run_command() + " --quiet", "schema".to_owned(), "explain".to_owned(), "show az-failure".to_owned()]
    {
        let mut command = Command::new(program());
        let words = line.replace('\'', "");
        command.args(words.split_whitespace()).current_dir(dir.path());
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the program starts");
        drop(child.stdout.take());
        let output = child.wait_with_output().expect("the process exits");
        let err = String::from_utf8_lossy(&output.stderr);
        assert_eq!((output.status.code(), err.as_ref()), (Some(0), ""), "{line}");
    }
    assert!(dir.path().join("out/report.html").is_file());
}

#[cfg(target_os = "linux")]
#[test]
fn full_disk_exits_with_1() {
    let full = fs::File::create("/dev/full").expect("/dev/full exists on Linux");
    let mut command = Command::new(program());
    let output = command.arg("scenarios").stdout(full).output().expect("the program starts");
    assert_eq!(output.status.code(), Some(1));
}

/// SIGINT or SIGTERM stops a long `ekssim run`. The exit code is 128 plus the signal number, and no file is written.
#[cfg(target_os = "linux")]
#[test]
fn interrupted_run_writes_nothing() {
    for (signal, code) in [("INT", 130), ("TERM", 143)] {
        let dir = TestDir::new();
        let mut command = Command::new(program());
        command.args(["run", &data("small.toml"), "--replications", "100000"]).current_dir(dir.path());
        let child = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().expect("the program starts");
        wait_for_signal_handlers(child.id());
        let sent = Command::new("kill").args(["-s", signal, &child.id().to_string()]).status().expect("kill runs");
        assert!(sent.success());
        let output = child.wait_with_output().expect("the process exits");
        let err = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{err}");
        assert!(err.contains("interrupted"), "{err}");
        assert!(dir.entries().is_empty());
    }
}

/// Waits until `/proc` shows that the process has handlers for SIGINT and SIGTERM.
#[cfg(target_os = "linux")]
fn wait_for_signal_handlers(process: u32) {
    // In the `SigCgt` mask of caught signals, bit n - 1 stands for signal n. SIGINT is signal 2 and SIGTERM is
    // signal 15.
    let expected_mask = 1 << (2 - 1) | 1 << (15 - 1);
    for _ in 0..2_000 {
        let status = fs::read_to_string(format!("/proc/{process}/status")).unwrap_or_default();
        let caught = status.lines().find_map(|line| line.strip_prefix("SigCgt:"));
        let caught = caught.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).unwrap_or(0);
        if caught & expected_mask == expected_mask {
            return;
        }
        std::thread::sleep(std::time::Duration::from_millis(5));
    }
    panic!("the program did not install its signal handlers");
}

#[test]
fn every_subcommand_has_help() {
    let dir = TestDir::new();
    for subcommand in ["run", "check", "show", "scenarios", "explain", "report", "compare", "schema", "completions"] {
        let (code, out, _) = dir.run(&format!("{subcommand} --help"));
        assert_eq!(code, 0, "{subcommand}");
        assert!(out.contains("Usage: ekssim"), "{out}");
    }
    for subcommand in ["run", "paths", "create"] {
        let (_, help, _) = dir.run(&format!("{subcommand} --help"));
        let (_, texts) = help.split_once("Examples:").expect("examples").1.split_once(":\n").expect("a string");
        for (line, next) in texts.lines().zip(texts.lines().skip(1)) {
            let word = next.split_whitespace().next().unwrap_or_default();
            let is_full = line.len() + 1 + word.len() > 100;
            assert!(
                is_full || line.ends_with('.') || !line.starts_with(' ') || word.is_empty(),
                "wrapped twice: {line}"
            );
        }
    }
    let (_, help, _) = dir.run("run --help");
    assert!(!help.contains("shuffle"), "flags for testing the simulator are hidden");
    assert_eq!(dir.run("--version").1, format!("{}\n", ekssim::PROGRAM));
}

#[test]
#[ignore = "slow"]
fn read_only_commands_write_no_files() {
    let dir = TestDir::new();
    for (line, word) in [
        ("scenarios", "zone-outage"),
        ("scenarios az-failure", "[cluster]"),
        ("check az-failure", "az-failure: fine"),
        ("show az-failure --set etcd.pre_vote=false", "etcd.pre_vote"),
        ("explain", "etcd"),
        ("explain etcd", "etcd.fsync"),
        ("explain etcd.fsync", "issue 9544"),
        ("explain workload.connections.failed", "= \"<= 0.1%\""),
        ("explain api.availability", "= \">= 99.9%\""),
        ("schema", "\"$schema\""),
        ("completions bash", "_ekssim"),
        ("completions zsh", "#compdef ekssim"),
        ("completions fish", "complete -c ekssim"),
    ] {
        let (code, out, err) = dir.run(line);
        assert_eq!((code, err.as_str()), (0, ""), "{line}");
        assert!(out.contains(word), "{line}: {out}");
    }
    assert!(dir.entries().is_empty());
}

#[test]
#[ignore = "slow"]
fn every_built_in_scenario_passes_check() {
    let dir = TestDir::new();
    for scenario in
        dir.run("scenarios").1.lines().filter(|line| !line.starts_with(' ')).take(sweep_length(8, usize::MAX))
    {
        let name = scenario.split_whitespace().next().expect("a name");
        let (code, _, err) = dir.run(&format!("check {name}"));
        assert_eq!(code, 0, "{name}: {err}");
        let (_, text, _) = dir.run(&format!("scenarios {name}"));
        dir.write("own.toml", &text);
        assert_eq!(dir.run("check own.toml").0, 0, "{name}: the printed scenario is valid");
    }
}

/// The help of `paths` and `create` documents the fields of their JSON output.
#[test]
fn json_of_paths_and_create_has_the_documented_fields() {
    let dir = TestDir::new();
    for name in ["question.toml", "cluster.yaml"] {
        std::fs::copy(crate::support::data(&format!("stored/{name}")), dir.path().join(name)).expect("a copy");
    }
    for (line, fields) in [
        (
            "paths question.toml --format json",
            "schema scenario cluster seed replication case moments at_s endpoint_access public private public_access_cidrs \
             paths flow from to nodes group zone family open addresses published answering way name address decided_by \
             opened_by round_trip_s",
        ),
        (
            "create --cluster cluster.yaml --format json",
            "schema cluster region seed creations replication ready ended_s failure tasks what state begun_s ended_s why \
             phases listing nodes daemon_sets pods services",
        ),
    ] {
        let (_, out, _) = dir.run(line);
        for field in fields.split_whitespace() {
            assert!(out.contains(&format!("\"{field}\":")), "{line}: {field}");
        }
    }
}
