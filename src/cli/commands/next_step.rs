//! Chooses the command to run after a result, with the user's own files and options.

use super::patch::Patch;
use super::run::{format_command, format_run_command};
use crate::cli::arguments::{Inputs, Run};
use crate::cli::output::PATCH_DIR;
use crate::cli::shell;
use crate::{RunOptions, StoppingRule};
use reports::answer::judged::preparation;
use reports::results::short_answer::{NextStep, ShortAnswer};
use reports::{Report, Row, StudyResult, VerdictStatus};
use sim_eks::spec::Spec;
use std::path::{Path, PathBuf};

/// The most `--set` options that a suggested command gets from a result.
const ADDED_SETS_MAX: usize = 8;
/// The factor by which a suggested command raises the number of replications of an open verdict.
const MORE_RUNS_FACTOR: u32 = 4;
/// The most commands for missing input that a screen prints.
const SHOWN_COMMANDS_MAX: usize = 2;
/// The limits file that a suggested `--accept-all` writes to.
const LIMITS_FILE: &str = "limits.toml";
const ADVISE_NOTE: &str = "To search for fixes, and test them with more runs:";

/// What a screen says under `Next`. Without either part, it says what follows from the verdict.
#[derive(Clone, Default)]
pub(super) struct Next {
    pub note: Option<String>,
    pub command: Option<String>,
}

impl Next {
    pub fn command(command: String) -> Next {
        Next { note: None, command: Some(command) }
    }

    fn with_note(self, note: &str) -> Next {
        Next { note: Some(note.to_owned()), ..self }
    }

    pub fn add_to(self, answer: &mut ShortAnswer) {
        (answer.next_note, answer.next_command) = (self.note, self.command);
    }
}

/// What a study's command knows besides the options that all studies share.
#[derive(Clone, Copy, Default)]
pub(super) struct Request<'a> {
    /// The scenario, if the user names one.
    pub scenario: Option<&'a str>,
    /// What `--patch` writes.
    pub patch: Option<&'a Patch>,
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

/// Returns what follows `ekssim run`. `has_own_workloads` says whether the input files have workloads.
pub(super) fn after_run(report: &Report, arguments: &Run, has_own_workloads: bool) -> Option<Next> {
    let (scenario, common, inputs) = (arguments.scenario.as_str(), &arguments.common, &arguments.common.inputs);
    let is_example = inputs.input_files.filenames.is_empty() && Path::new(scenario).extension().is_none();
    let verdict = reports::verdict(report);
    // More runs do not decide a wait that outlasts the run, or fill a gap in the input.
    let is_cut_short = verdict.deciding().iter().any(|it| it.estimate.as_ref().is_some_and(|it| it.unfinished > 0));
    let has_doubt = report.blast_radius.users.iter().any(|service| service.doubt.is_some());
    let needs_runs = verdict.outcome() == Some(VerdictStatus::Open) && !is_cut_short && !has_doubt;
    if let Some(NextStep::Prepare(commands)) = preparation(Spec::of(&report.model()), report.outcome()) {
        return prepare(&commands, inputs, &[], &report.document.command);
    }
    let mut next = match report.outcome() {
        _ if inputs.input_files.reads_stdin() => return None,
        // The advice starts from a missed objective.
        Some(VerdictStatus::Missed) if !verdict.missed => return None,
        Some(VerdictStatus::Missed) => Next::command(advise(scenario, inputs)).with_note(ADVISE_NOTE),
        Some(VerdictStatus::Open) if needs_runs && common.max_replications.is_none() => {
            let runs = report.findings.replications.max(StoppingRule::FIRST).saturating_mul(MORE_RUNS_FACTOR);
            let command = format!("{} --max-replications {runs}", format_run_command(scenario, inputs));
            Next::command(command).with_note("To decide it with more runs:")
        }
        Some(VerdictStatus::Open) => return None,
        _ if has_own_workloads => return audit(inputs),
        _ => {
            return is_example
                .then(|| Next::command("ekssim scenarios".to_owned()).with_note("To see other scenarios:"));
        }
    };
    if common.seed != RunOptions::default().seed {
        next.command = next.command.map(|command| format!("{command} --seed {}", common.seed));
    }
    Some(next)
}

/// Words a step that a study suggests, if that step is possible. `arguments` are those that determine the study's
/// result.
pub(super) fn after_study(
    step: &NextStep,
    inputs: &Inputs,
    request: Request<'_>,
    arguments: &[String],
) -> Option<Next> {
    let has_option = |flags: &[&str]| arguments.iter().any(|word| flags.iter().any(|flag| word.starts_with(flag)));
    // `run` and `advise` lack these options, so they would simulate today's load.
    let scenario = request.scenario.filter(|_| !has_option(&["--traffic-grows", "--load"]));
    Some(match step {
        NextStep::ApplyPatch => request.patch?.next.clone()?,
        NextStep::Edit => {
            Next::default().with_note("Make the edit yourself, because ekssim does not change your files.")
        }
        // Standard input is used up, and `--accept-all` has written a file that the next command needs.
        _ if inputs.input_files.reads_stdin() || has_option(&["--accept-all"]) => return None,
        NextStep::Prepare(commands) => {
            prepare(commands, inputs, request.sides, &shell::reproduction_command(arguments))?
        }
        NextStep::WritePatch if request.patch.is_some() || !can_patch(inputs) => return None,
        NextStep::WritePatch => {
            repeat(arguments, "--patch", &[PATCH_DIR]).with_note("To write the changes as a patch:")
        }
        NextStep::ChoosePatch(_) if !can_patch(inputs) => {
            Next::default().with_note("Make that change if its condition holds.")
        }
        NextStep::ChoosePatch(name) => {
            repeat_with(arguments, &["--patch", PATCH_DIR, "--only", name]).with_note("Once you have made that check:")
        }
        NextStep::Run(sets) => Next::command(format_run_command(scenario?, &with_sets(inputs, sets)?))
            .with_note("To see the passing choice:"),
        NextStep::Advise(sets) => Next::command(advise(scenario?, &with_sets(inputs, sets)?)).with_note(ADVISE_NOTE),
        NextStep::Audit => audit(inputs)?,
        // A confirmation can find the next limit, but is not confirmed in turn.
        NextStep::Confirm(sets) if !inputs.sets.is_empty() || sets.len() > ADDED_SETS_MAX => return None,
        NextStep::Confirm(sets) => {
            repeat(arguments, "--set", sets).with_note("Make the change above in your files. To try it first:")
        }
        NextStep::AcceptWeaknesses => accept_weaknesses(arguments).with_note("Fix it by hand, or accept it:"),
        NextStep::AcceptChanges(names) => {
            repeat(arguments, "--accept", names).with_note("Fix the cause or, if you intend it, accept it:")
        }
        NextStep::AcceptGrowth(_) | NextStep::RelaxTargets(_) => return None,
    })
}

/// Returns the command that runs each row of a sweep by itself, if there is one.
pub(super) fn commands_of_rows(result: &StudyResult, inputs: &Inputs, request: Request<'_>) -> Option<Vec<String>> {
    let scenario = request.scenario.filter(|_| result.study == "sweep" && !inputs.input_files.reads_stdin())?;
    let command = |row: &Row| {
        let sets =
            inputs.sets.iter().cloned().chain(row.settings.iter().map(|(path, value)| format!("{path}={value}")));
        format_run_command(scenario, &Inputs { sets: sets.collect(), ..inputs.clone() })
    };
    Some(result.rows.iter().map(command).collect())
}

/// Runs the commands that fetch missing input, and then `repetition`. `sides` are the files that `diff` compares.
fn prepare(commands: &[String], inputs: &Inputs, sides: &[PathBuf], repetition: &str) -> Option<Next> {
    if inputs.input_files.reads_stdin() {
        return None;
    }
    if commands.len() <= SHOWN_COMMANDS_MAX {
        let next = Next::command(format!("{} && {repetition}", commands.join(" && ")));
        return Some(next.with_note("To read what is missing:"));
    }
    let mut own =
        Inputs { input_files: inputs.input_files.clone(), cluster: inputs.cluster.clone(), ..Inputs::default() };
    if let Some(after) = sides.last() {
        (own.input_files.filenames, own.input_files.positional_count) = (vec![after.clone()], 0);
        own.input_files.recursive = true;
    }
    own.sets = inputs.sets.iter().filter(|it| it.starts_with("rendered")).cloned().collect();
    let next = Next::command(format!("{} --format commands | sh && {repetition}", format_command(&["check"], &own)));
    Some(next.with_note(&format!(
        "To read what is missing, run {} commands. Without the pipe, this only prints them:",
        commands.len()
    )))
}

fn with_sets(inputs: &Inputs, sets: &[String]) -> Option<Inputs> {
    (sets.len() <= ADDED_SETS_MAX).then(|| Inputs { sets: [&inputs.sets[..], sets].concat(), ..inputs.clone() })
}

/// Repeats a study with `option` for each of `values`.
fn repeat(arguments: &[String], option: &str, values: &[impl AsRef<str>]) -> Next {
    repeat_with(arguments, &Vec::from_iter(values.iter().flat_map(|value| [option, value.as_ref()])))
}

fn repeat_with(arguments: &[String], added: &[&str]) -> Next {
    let mut words = shell::remove_options(arguments, &["--patch", "--only"], &["--no-fixes"]);
    let end = words.iter().position(|word| word == "--").unwrap_or(words.len());
    words.splice(end..end, added.iter().map(|word| (*word).to_owned()));
    Next::command(shell::reproduction_command(&words))
}

fn accept_weaknesses(arguments: &[String]) -> Next {
    let mut words = arguments.to_vec();
    // `--accept-all` extends a file only if it is input too.
    if Path::new(LIMITS_FILE).exists() && !words.iter().any(|word| word == LIMITS_FILE) {
        words.extend(["-f", LIMITS_FILE].map(str::to_owned));
    }
    repeat(&words, "--accept-all", &[LIMITS_FILE])
}

/// Returns whether there are files to patch, and none of them is in the suggested directory.
fn can_patch(inputs: &Inputs) -> bool {
    let files = &inputs.input_files.filenames;
    !files.is_empty() && !files.iter().any(|path| path.strip_prefix(".").unwrap_or(path).starts_with(PATCH_DIR))
}

fn advise(scenario: &str, inputs: &Inputs) -> String {
    let command = format_command(&["advise", scenario], inputs);
    if can_patch(inputs) { format!("{command} --patch {PATCH_DIR}") } else { command }
}

/// Returns the audit of the user's files, unless a setting may make sense only in the scenario.
fn audit(inputs: &Inputs) -> Option<Next> {
    let own = Inputs { additions: Default::default(), ..inputs.clone() };
    let is_plain = own.all_overrides().is_empty() && own.pods.is_none() && !own.input_files.filenames.is_empty();
    is_plain.then(|| Next::command(format_command(&["audit"], &own)).with_note("To look for other weaknesses:"))
}
