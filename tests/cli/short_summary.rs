//! Tests the short summary (`--brief`). It is the default output on a terminal, and it must fit on one screen.

mod asked_for;
mod contents;
mod rules;

use crate::support::{TestDir, program};

const SCENARIO: &str = r#"
title = "A zone is down"
duration = "14m"
warm_up = "1m"
replications = 2
deployments = [{ name = "web", replicas = 3 }]
faults = [{ kind = "zone.power_loss", zone = "a", at = "2m" }]
objectives = { "workload.recovery" = "<= 1m" }

[cluster]
name = "small"
region = "eu-west-1"
zones = ["a", "b", "c"]
node_groups = [{ name = "general", instance_type = "m5.large", min = 3, desired = 3, max = 6 }]
"#;
const RUN_COMMAND: &str = "run zone.toml --replications 2 --sensitivity off --out out";

fn scenario_dir() -> TestDir {
    let dir = TestDir::new();
    dir.write("zone.toml", SCENARIO);
    dir
}

fn assert_fits_one_screen(text: &str, columns: usize) {
    assert!(text.lines().count() <= 25 && text.lines().all(|line| line.chars().count() <= columns), "{text}");
    assert!(text.contains("More: --verbose") && !text.contains("Assumed: "), "{text}");
}

/// Runs a command in a pseudo-terminal, and returns its stdout.
#[cfg(target_os = "linux")]
fn run_in_terminal(dir: &TestDir, columns: usize, arguments: &str) -> String {
    terminal_output(dir, columns, &format!("{arguments} --color never 2>/dev/null"))
}

/// Runs a command in a pseudo-terminal, using `script` from util-linux, and returns all that it writes there.
#[cfg(target_os = "linux")]
pub(crate) fn terminal_output(dir: &TestDir, columns: usize, arguments: &str) -> String {
    let line = format!("stty rows 25 cols {columns}; \"$EKSSIM\" {arguments}");
    let mut script = std::process::Command::new("script");
    script.args(["--quiet", "--command", &line, "/dev/null"]).current_dir(dir.path());
    script.env("EKSSIM", program()).env("SHELL", "/bin/sh").env("TERM", "xterm");
    String::from_utf8(script.output().expect("script is installed").stdout).expect("UTF-8").replace('\r', "")
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow"]
fn terminal_gets_the_short_summary_and_a_pipe_the_details() {
    let dir = scenario_dir();
    let short = run_in_terminal(&dir, 100, RUN_COMMAND);
    assert_fits_one_screen(&short, 100);
    assert!(short.starts_with("MISSED  ") && short.contains("Report   out/report.html"), "{short}");
    let (code, piped, _) = dir.run("report out");
    assert!(code == 99 && piped.contains("\nMISSED: 1 objective; ") && piped.contains("\nwhy: "), "{piped}");
    assert!(dir.read("out/summary.txt").contains("\nwhy: "));
    assert_eq!(run_in_terminal(&dir, 100, "report out -v"), piped);
    assert_eq!(dir.run("report out --brief"), (99, short, String::new()));
    assert_fits_one_screen(&run_in_terminal(&dir, 50, "report out"), 50);
    assert!(run_in_terminal(&dir, 100, "report out --format markdown").starts_with("## A zone is down"));
}

#[test]
fn brief_conflicts_with_verbose_and_other_formats_before_anything_runs() {
    let dir = scenario_dir();
    for (flags, problem) in [("--brief -v", "cannot be used with"), ("--brief --format json", "--format text")] {
        let (code, out, err) = dir.run(&format!("{RUN_COMMAND} {flags}"));
        assert!(code == 2 && out.is_empty() && err.contains(problem), "{err}");
    }
    assert_eq!(dir.entries().len(), 1);
}

#[test]
#[ignore = "slow"]
fn stored_sweep_has_the_same_short_summary_and_verbosity_does_not_change_its_result() {
    let dir = scenario_dir();
    let sweep = "sweep zone.toml nodes=3,6 --replications 1 --out out";
    let (_, short, err) = dir.run(&format!("{sweep} --brief"));
    assert_fits_one_screen(&short, 100);
    assert!(short.contains("Report   out/report.html") && !err.contains("Files: "), "{short}{err}");
    assert_eq!(dir.run("report out --brief").1, short);
    let result = dir.read("out/result.json");
    assert!(!dir.run(&format!("{sweep} -qv")).1.contains("More: --verbose"));
    assert_eq!(dir.read("out/result.json"), result);
    let quiet = dir.run(&format!("{sweep} --brief --quiet")).1;
    assert!(quiet.contains("More: --verbose") && !quiet.contains("report.html"), "{quiet}");
}

#[test]
fn short_summary_reports_the_main_result_of_each_scenario() {
    for (scenario, parts) in [
        ("rollout", ["MISSED ", " requests fail", "served lost down slow"]),
        ("public-cidr-mistake", ["6 nodes become NotReady", "API, kubelets", "worst outage"]),
        ("capacity-buffer", ["With \"no buffer\", ", "scaling out takes ", "monthly cost"]),
        ("private-endpoint-switch", ["p99 before", "bastion", "worst outage"]),
    ] {
        let report = ekssim::Simulation::new(scenario).replications(1).threads(1).run().expect("a run");
        let text = report.view().to_brief(reports::Style { colour: false, width: 100 }, None);
        assert_fits_one_screen(&text, 100);
        let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(parts.iter().all(|part| words.contains(part)) && words.contains("rests on a single run"), "{text}");
    }
}
