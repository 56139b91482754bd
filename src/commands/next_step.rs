//! Chooses the command to run after a result, with the user's own files and options.

use super::run::{format_command, format_run_command};
use crate::arguments::{Inputs, Run};
use crate::shell;
use ekssim::{RunOptions, StoppingRule};
use reports::internal::answer::{ShortAnswer, Topic};
use reports::{Report, StudyResult, VerdictStatus};
use std::path::{Component, Path, PathBuf};

/// The directory that a suggested `--patch` writes to.
const PATCH_DIR: &str = "fix/";
/// The most `--set` options that a suggested command gets from a result.
const ADDED_SETS_MAX: usize = 4;
/// The factor by which a suggested command raises the number of replications of an open verdict.
const MORE_RUNS_FACTOR: u32 = 4;

/// What a study's command knows besides the options that all studies share.
#[derive(Clone, Copy, Default)]
pub(super) struct Request<'a> {
    /// The scenario, if the user names one.
    pub scenario: Option<&'a str>,
    /// The directory that `--patch` writes to.
    pub patch: Option<&'a Path>,
    /// The files that `diff` compares.
    pub sides: &'a [PathBuf],
}

/// Names the input files in `answer`, and gives it `hash` unless the study has hashed its own model.
pub(super) fn describe_input(answer: &mut ShortAnswer, sides: &[PathBuf], inputs: &Inputs, hash: &str) {
    let files =
        sides.iter().chain(&inputs.input_files.filenames).chain(&inputs.cluster).map(|path| path.to_string_lossy());
    answer.input_files = files.collect::<Vec<_>>().join(", ");
    if answer.input_hash.is_empty() {
        hash.clone_into(&mut answer.input_hash);
    }
}

/// Returns the command that follows `ekssim run`. `has_own_workloads` says whether the `-f` files have workloads.
pub(super) fn after_run(report: &Report, arguments: &Run, has_own_workloads: bool) -> Option<String> {
    let (scenario, inputs) = (arguments.scenario.as_str(), &arguments.common.inputs);
    let has_files = !inputs.input_files.filenames.is_empty();
    let verdict = reports::verdict(report);
    // More runs do not decide a wait that outlasts the run.
    let is_cut_short = verdict.deciding().iter().any(|it| it.estimate.as_ref().is_some_and(|it| it.unfinished > 0));
    let command = match (verdict.outcome(), report.outcome()) {
        _ if inputs.input_files.reads_stdin() => return None,
        (_, Some(VerdictStatus::Missed)) => advise(scenario, inputs),
        (Some(VerdictStatus::Met), Some(VerdictStatus::Open)) => {
            return Some(format_command(&["check", scenario], inputs));
        }
        (_, Some(VerdictStatus::Open)) if is_cut_short => return None,
        (_, Some(VerdictStatus::Open)) => {
            let runs = report.findings.replications.max(StoppingRule::FIRST).saturating_mul(MORE_RUNS_FACTOR);
            format!("{} --max-replications {runs}", format_run_command(scenario, inputs))
        }
        _ if has_own_workloads => return audit(inputs),
        _ => return (!has_files && Path::new(scenario).extension().is_none()).then(|| "ekssim scenarios".to_owned()),
    };
    let seed = arguments.common.seed;
    Some(if seed == RunOptions::default().seed { command } else { format!("{command} --seed {seed}") })
}

/// Returns the command that follows a study. `arguments` are those that determine its result.
pub(super) fn after_study(
    (result, answer): (&StudyResult, &ShortAnswer),
    inputs: &Inputs,
    request: Request<'_>,
    arguments: &[String],
) -> Option<String> {
    let verdict = answer.verdict;
    let has_changes = result.named.get("remedies").and_then(|all| all.as_array()).is_some_and(|all| !all.is_empty());
    let skips_fixes = arguments.iter().any(|word| word == "--no-fixes") && verdict == Some(VerdictStatus::Missed);
    // `run` and `advise` lack these options, so they would simulate today's load.
    let grows = arguments.iter().any(|word| ["--traffic-grows", "--load"].iter().any(|flag| word.starts_with(flag)));
    let missed = result.rows.iter().find(|row| row.outcome == Some(VerdictStatus::Missed));
    let has_outage = answer.remarks.iter().any(|remark| remark.topic == Topic::Down);
    match (result.study.as_str(), request) {
        (_, Request { patch: Some(folder), .. }) if has_changes => {
            Some(shell::join_quoted(["cat", &folder.join("README.md").to_string_lossy()]))
        }
        // Standard input is used up, and `--accept-all` has written a file that the next command needs.
        _ if inputs.input_files.reads_stdin() || arguments.iter().any(|word| word.starts_with("--accept-all")) => None,
        ("audit" | "advise", Request { patch: None, .. }) if (has_changes || skips_fixes) && can_patch(inputs) => {
            let kept: Vec<String> = arguments.iter().filter(|word| *word != "--no-fixes").cloned().collect();
            Some(format!("{} --patch {PATCH_DIR}", shell::reproduction_command(&kept)))
        }
        ("audit", _) if verdict == Some(VerdictStatus::Met) => Some(format_command(&["headroom"], inputs)),
        ("audit", _) if verdict == Some(VerdictStatus::Open) => Some(format_command(&["check"], inputs)),
        ("advise", Request { scenario: Some(scenario), .. }) if has_changes => {
            let changes = result.named.get("remedies")?.as_array()?.iter();
            run_with(scenario, inputs, changes.filter_map(|change| change["set"].as_array()).flatten())
        }
        ("size", _) if grows => None,
        ("size", Request { scenario: Some(scenario), .. }) if verdict == Some(VerdictStatus::Met) && !has_outage => {
            run_with(scenario, inputs, result.named.get("best")?["set"].as_array()?.iter())
        }
        ("size", Request { scenario: Some(scenario), .. }) if missed.is_some() || has_outage => {
            Some(advise(scenario, inputs))
        }
        ("compare", Request { scenario: Some(scenario), .. }) if missed.is_some() && missed == result.rows.first() => {
            Some(advise(scenario, inputs))
        }
        ("sweep", Request { scenario: Some(scenario), .. }) => {
            let settings = missed?.settings.iter().map(|(path, value)| format!("{path}={value}"));
            Some(advise(
                scenario,
                &Inputs { sets: inputs.sets.iter().cloned().chain(settings).collect(), ..inputs.clone() },
            ))
        }
        ("advise" | "availability", _) if result.named.get("scope")?["uses_examples"] == false => audit(inputs),
        _ => answer.next_command.clone(),
    }
}

/// Returns whether there are files to patch, and the suggested directory is apart from them.
fn can_patch(inputs: &Inputs) -> bool {
    let files = &inputs.input_files;
    let is_apart = |path: &PathBuf| match path.components().find(|it| matches!(it, Component::Normal(_))) {
        Some(first) => Path::new(PATCH_DIR) != Path::new(&first),
        None => !files.recursive,
    };
    !files.filenames.is_empty() && files.filenames.iter().all(is_apart)
}

fn advise(scenario: &str, inputs: &Inputs) -> String {
    let command = format_command(&["advise", scenario], inputs);
    if can_patch(inputs) { format!("{command} --patch {PATCH_DIR}") } else { command }
}

/// Returns the audit of the user's files, unless a setting may make sense only in the scenario.
fn audit(inputs: &Inputs) -> Option<String> {
    let own = Inputs { additions: Default::default(), ..inputs.clone() };
    let is_plain = own.all_overrides().is_empty() && own.pods.is_none() && !own.input_files.filenames.is_empty();
    is_plain.then(|| format_command(&["audit"], &own))
}

/// Returns the command that runs the scenario with further settings, unless they are too many.
fn run_with<'v>(scenario: &str, inputs: &Inputs, sets: impl Iterator<Item = &'v serde_json::Value>) -> Option<String> {
    let added: Vec<String> = sets.filter_map(|set| Some(set.as_str()?.to_owned())).collect();
    let changed = Inputs { sets: [&inputs.sets[..], &added].concat(), ..inputs.clone() };
    (added.len() <= ADDED_SETS_MAX).then(|| format_run_command(scenario, &changed))
}
