//! Tests the short summary (`--brief`). It is the default output on a terminal.

mod asked_for;
mod contents;
mod questions;
mod rules;
mod unjudged_outage;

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
/// The headings below the table, in their order.
const HEADINGS: [&str; 5] = ["Why", "Do", "Judged", "Next", "Report"];
/// The indent of the further lines of a numbered paragraph.
const NUMBERED_INDENT: &str = "           ";

fn scenario_dir() -> TestDir {
    let dir = TestDir::new();
    dir.write("zone.toml", SCENARIO);
    dir
}

/// Asserts the rules that every first screen follows on a terminal of `columns`.
#[track_caller]
pub(crate) fn assert_layout(screen: &str, columns: usize) {
    assert!(screen.lines().all(|line| line.chars().count() <= columns), "a line is too wide:\n{screen}");
    assert!(header_lines(screen) <= 2, "the header is too high:\n{screen}");
    let headings = screen.lines().filter_map(|line| HEADINGS.iter().position(|it| line.split(' ').next() == Some(it)));
    assert!(headings.is_sorted_by(|one, next| one < next), "the parts are out of order:\n{screen}");
    assert!(!words(screen).contains("(not shown"), "{screen}");
    assert!(screen.contains("More: --verbose") && !screen.contains("Assumed: "), "{screen}");
}

/// Counts the lines of the table above its first row. A row has a verdict or a figure, or its name stands alone.
fn header_lines(screen: &str) -> usize {
    let table = screen.split("\n\n").find(|block| block.starts_with("  ")).unwrap_or_default();
    let is_of_row = |word: &str| ["met", "missed", "open"].contains(&word) || word.starts_with(char::is_numeric);
    table.lines().take_while(|line| line[2..].contains("  ") && !line.split(' ').any(is_of_row)).count()
}

/// Returns `text` with single spaces between its words.
pub(crate) fn words(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

/// Returns the words under one of the [`HEADINGS`], or nothing if the screen lacks it. The screen may be on one line.
pub(crate) fn part(screen: &str, heading: &str) -> String {
    let later = &HEADINGS[HEADINGS.iter().position(|it| *it == heading).expect("a heading") + 1..];
    let rest = screen.split_whitespace().skip_while(|word| *word != heading).skip(1);
    Vec::from_iter(rest.take_while(|word| !later.contains(word))).join(" ")
}

/// Returns the words of each numbered paragraph under a heading.
pub(crate) fn numbered(screen: &str, heading: &str) -> Vec<String> {
    let mut lines = screen.lines().skip_while(|line| line.split(' ').next() != Some(heading));
    let first = lines.next().map(|line| &line[heading.len()..]);
    let (mut paragraphs, mut is_open) = (Vec::<String>::new(), false);
    for line in first.into_iter().chain(lines.take_while(|line| line.starts_with(' '))) {
        if let Some(text) = line.trim_start().strip_prefix(&format!("{}. ", paragraphs.len() + 1)) {
            paragraphs.push(text.to_owned());
            is_open = true;
            continue;
        }
        is_open &= line.starts_with(NUMBERED_INDENT);
        if let Some(last) = paragraphs.last_mut().filter(|_| is_open) {
            *last = words(&format!("{last} {line}"));
        }
    }
    paragraphs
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
    let dir = scenario_dir().with_pages();
    let short = run_in_terminal(&dir, 100, RUN_COMMAND);
    assert_layout(&short, 100);
    assert!(short.starts_with("MISSED  ") && short.contains("Report  out/report.html"), "{short}");
    let (code, piped, _) = dir.run("report out");
    assert!(code == 99 && piped.contains("\nMISSED: 1 of 2 objectives; ") && piped.contains("\nwhy: "), "{piped}");
    assert!(dir.read("out/summary.txt").contains("\nwhy: "));
    assert_eq!(run_in_terminal(&dir, 100, "report out -v"), piped);
    assert_eq!(dir.run("report out --brief"), (99, short, String::new()));
    assert_layout(&run_in_terminal(&dir, 50, "report out"), 50);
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
    let dir = scenario_dir().with_pages();
    let sweep = "sweep zone.toml nodes=3,6 --replications 1 --out out";
    let (_, short, err) = dir.run(&format!("{sweep} --brief"));
    assert_layout(&short, 100);
    assert!(short.contains("Report  out/report.html") && !err.contains("Files: "), "{short}{err}");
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
        ("rollout", ["MISSED ", " requests fail", "requests served time lost time slow"]),
        ("public-cidr-mistake", ["no node becomes NotReady, but the result is 6", "for kubelets", "longest outage"]),
        ("capacity-buffer", ["with no buffer", "Scaling out takes ", "monthly cost"]),
        ("private-endpoint-switch", ["endpoint before", "bastion", "longest outage"]),
    ] {
        let report = ekssim::Simulation::new(scenario).replications(1).threads(1).run().expect("a run");
        let text = report.view().to_brief(reports::Style { colour: false, width: 100 }, None);
        assert_layout(&text, 100);
        let words = words(&text);
        assert!(parts.iter().all(|part| words.contains(part)) && words.contains("rests on a single run"), "{text}");
    }
}
