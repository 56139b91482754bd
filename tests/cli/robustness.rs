//! Tests robustness against bad input and bad timing: terminal escape sequences in names, output directories that
//! already hold other files, endless input such as `/dev/zero`, and signals at any point of a run.

use crate::support::{TestDir, capture_output, data, program};
use std::process::{Command, Stdio};
use std::time::Duration;
use std::{fs, thread};

/// Returns whether `text` contains control characters other than the program's own color codes.
fn has_control_characters(text: &str) -> bool {
    let color_codes = ["\u{1b}[0m", "\u{1b}[1m", "\u{1b}[2m", "\u{1b}[31m", "\u{1b}[32m", "\u{1b}[33m"];
    let color_codes = color_codes.into_iter().chain(["\u{1b}[1;31m", "\u{1b}[1;32m", "\u{1b}[1;33m"]);
    let rest = color_codes.fold(text.to_owned(), |text, code| text.replace(code, ""));
    rest.chars().any(|c| (c.is_control() && c != '\n') || ('\u{202a}'..='\u{202e}').contains(&c))
}

/// Returns a scenario with escape sequences and HTML markup in every name.
fn malicious_scenario() -> String {
    let bad = r#"\u001b]0;x\u0007\u001b[2J\u202e\n</script><script>alert(1)</script>"#;
    let text = fs::read_to_string(data("small.toml")).expect("test data");
    let text = text.replace("deployments = 1\n", "deployments = 1\n\n").replace("name = \"small\"", "name = \"NAME\"");
    let text = text.replace("name = \"general\"", "name = \"GROUP\"\nlabels = { \"key NAME\" = \"value NAME\" }");
    let text = text.replace("loses a zone\"", "NAME\"").replace("Does the program work?", "Q NAME");
    text.replace("NAME", bad).replace("GROUP", &format!("group {bad}"))
}

#[test]
#[ignore = "slow"]
fn scenario_names_cannot_inject_escape_sequences_or_html() {
    let dir = TestDir::new().with_pages();
    dir.write("evil.toml", &malicious_scenario());
    for line in ["check", "show", "run"] {
        let (code, out, err) = dir.run(&format!("{line} evil.toml --color always"));
        assert_eq!(code, 0, "{err}");
        assert!(out.contains("alert(1)"), "{line}: the names are printed");
        assert!(!has_control_characters(&out) && !has_control_characters(&err), "{line}: {out:?}");
    }
    assert!(!has_control_characters(&dir.read("ekssim-out/evil-1/summary.txt")));
    let page = dir.read("ekssim-out/evil-1/report.html");
    assert!(!has_control_characters(&page.replace('\t', "")) && !page.contains("<script>alert"));
}

#[test]
fn errors_cannot_inject_escape_sequences_or_forge_other_errors() {
    let dir = TestDir::new();
    dir.write(
        "evil.yaml",
        "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\n\
         metadata: {name: \"a\\e[2Jb\\nerror: c\", region: \"x\\e]0;t\\a\", version: \"1\\e[3m\"}\n\
         \"\\e[2Jkey\\nerror: d\": 1\nmanagedNodeGroups:\n- {name: a, instanceType: \"m5.\\e[2J\"}\n",
    );
    dir.write("evil.toml", "\"\\u001b[2Jkey\\nerror: e\" = 1\nduration = \"\\u001b[2J\"\n");
    dir.write("evil.json", "{\"schema\":7,\"program\":\"\\u001b[2J\\nerror: f\"}");
    for line in [
        "check evil.yaml",
        "check evil.toml",
        "report evil.json",
        "run az-failure --set '\u{1b}[2Jx=\n1'",
        "run '\u{1b}[2J'",
        "explain '\u{1b}[2J'",
        "scenarios '\u{1b}[2J'",
        "run az-failure --cluster '\u{1b}[2J.yaml'",
    ] {
        let (code, out, err) = dir.run(&format!("{line} --color always"));
        assert_eq!((code, out.as_str()), (2, ""), "{line:?}: {err}");
        assert!(!has_control_characters(&err), "{line:?}: {err:?}");
        assert!(!err.contains("\nerror: ") && !err.contains("\u{1b}[0m: c"), "{line:?}: {err:?}");
    }
}

#[test]
fn occupied_output_path_is_rejected_before_anything_runs() {
    let dir = TestDir::new();
    fs::create_dir(dir.path().join("mine")).expect("writable");
    dir.write("mine/thesis.txt", "the only copy");
    dir.write("file", "");
    // The program must check the output path before it simulates. Otherwise it would run 100,000 replications, and this
    // test would hang.
    for (out, message) in
        [("mine", "thesis.txt"), ("file", "not a directory"), ("file/out", "file: is not a directory")]
    {
        let (code, _, err) = dir.run(&format!("run az-failure --replications 100000 --out {out}"));
        assert_eq!(code, 2, "{err}");
        assert!(err.contains(message) && err.contains("--out"), "{err}");
    }
}

#[test]
#[ignore = "slow"]
fn concurrent_runs_into_one_directory_leave_one_complete_output() {
    let dir = TestDir::new();
    let line = format!("run '{}' --replications 1 --quiet --out out", data("small.toml"));
    thread::scope(|scope| {
        let runs: Vec<_> = (0..4).map(|_| scope.spawn(|| dir.run(&line))).collect();
        for run in runs {
            let (code, _, err) = run.join().expect("the thread does not panic");
            assert_eq!(code, 0, "{err}");
        }
    });
    assert_eq!(dir.entries(), ["out".into()] as [std::path::PathBuf; 1], "no temporary directories remain");
    assert_eq!(dir.run("report out").0, 0);
}

#[test]
fn errors_truncate_very_long_values() {
    let dir = TestDir::new();
    let head = "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {name: a, region: eu-west-1}\n";
    let long = "x".repeat(20_000);
    dir.write("long.yaml", &format!("{head}managedNodeGroups: [{{name: a, instanceType: {long}}}]\n"));
    for (line, prefix, truncation_mark) in [
        ("check long.yaml".to_owned(), "error: long.yaml:4: ", "xxx..."),
        (format!("paths az-failure --variant {long}"), "error: --variant xxx", "more characters]"),
    ] {
        let (code, _, err) = dir.run(&line);
        assert!(code == 2 && err.starts_with(prefix) && err.contains(truncation_mark), "{code}: {err}");
        assert!(err.lines().all(|line| line.len() < 1_500), "{}", err.len());
    }
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow"]
fn non_utf8_scenario_name_is_rejected_with_a_hint() {
    use std::os::unix::ffi::OsStrExt;
    let dir = TestDir::new();
    let name = std::ffi::OsStr::from_bytes(b"caf\xe9.toml");
    fs::copy(data("small.toml"), dir.path().join(name)).expect("writable");
    for command in ["run", "check"] {
        let mut command = dir.ekssim(command);
        command.arg(name);
        let (code, _, err) = capture_output(command);
        assert!(code == 2 && err.contains("must be valid UTF-8; rename"), "{code}: {err}");
    }
    let cluster = std::ffi::OsStr::from_bytes(b"caf\xe9.yaml");
    let text = "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {name: a, region: eu-west-1}\n\
                managedNodeGroups: [{name: a, desiredCapacity: 2}]\n";
    fs::write(dir.path().join(cluster), text).expect("writable");
    let mut command = dir.ekssim("run az-failure --replications 1 --quiet --out out --cluster");
    command.arg(cluster);
    let (code, _, err) = capture_output(command);
    assert!([0, 99].contains(&code), "any file name is accepted: {err}");
}

#[test]
fn invalid_seed_error_gives_the_valid_range() {
    for seed in ["-1", "x", "18446744073709551616"] {
        let (code, _, err) = TestDir::new().run(&format!("run az-failure --seed {seed}"));
        assert_eq!(code, 2);
        assert!(err.contains("expected an integer from 0 to 18446744073709551615"), "{err}");
    }
}

#[cfg(unix)]
#[test]
fn pipes_and_devices_are_rejected_by_every_command() {
    let dir = TestDir::new();
    for pipe in ["pipe.toml", "pipe.yaml", "pipe.json"] {
        let made = Command::new("mkfifo").arg(dir.path().join(pipe)).status().expect("mkfifo runs");
        assert!(made.success());
    }
    std::os::unix::fs::symlink("/dev/zero", dir.path().join("zero.json")).expect("writable");
    let lines = ["run pipe.toml", "check pipe.toml", "check pipe.yaml", "run az-failure --cluster pipe.yaml"];
    for line in lines.into_iter().chain(["report pipe.json", "report zero.json"]) {
        let (code, out, err) = dir.run(line);
        assert_eq!((code, out.as_str()), (2, ""), "{line}: {err}");
        assert!(err.contains("found a pipe or device"), "{line}: {err}");
    }
}

#[test]
fn oversized_record_is_rejected_without_being_read() {
    let dir = TestDir::new();
    let file = fs::File::create(dir.path().join("huge.json")).expect("writable");
    file.set_len(100_000_000).expect("a sparse file");
    let (code, _, err) = dir.run("report huge.json");
    assert_eq!(code, 2);
    assert!(err.contains("is larger than"), "{err}");
}

/// No matter when `ekssim run` is interrupted, it writes either all its output files or none.
#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow"]
fn interruption_at_any_moment_writes_all_files_or_none() {
    for moment in 0..12 {
        let dir = TestDir::new();
        let mut command = Command::new(program());
        command.args(["run", &data("small.toml"), "--quiet", "--out", "out"]).current_dir(dir.path());
        let child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("the program starts");
        thread::sleep(Duration::from_millis(30 + 40 * moment));
        for _ in 0..3 {
            // The process may have exited already.
            let _ = Command::new("kill").args(["-s", "INT", &child.id().to_string()]).stderr(Stdio::null()).status();
        }
        let code = child.wait_with_output().expect("the process exits").status.code();
        match code {
            Some(130) => assert!(dir.entries().is_empty(), "{moment}: {:?}", dir.entries()),
            Some(0) => {
                assert_eq!(dir.entries(), ["out".into()] as [std::path::PathBuf; 1]);
                assert!(dir.path().join("out/run.log").is_file());
            }
            // The process has no exit code if the signal arrived before the signal handler was installed.
            other => assert!(other.is_none() && dir.entries().is_empty(), "{other:?}"),
        }
    }
}
