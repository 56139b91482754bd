//! Writes the output files of a run or study, and prints its result.

use crate::cli::arguments::{CommonArgs, Format, OutputOptions};
use crate::cli::exit::{Completion, Failure};
use crate::cli::signals::Signals;
use crate::cli::{shell, terminal};
use reports::{Report, StudyResult, Style, VerdictStatus, View, WriteError, WriteOptions};
use std::fs;
use std::path::{Path, PathBuf};

/// The default directory for results and unfinished runs.
pub const DEFAULT_OUT_DIR: &str = "ekssim-out";
/// The directory that a suggested `--patch` writes to.
pub const PATCH_DIR: &str = "fix/";
/// The field of an audit's `result.json` from which `--patch` can write.
pub const PATCH_JSON_KEY: &str = "patch";
const RUN_LOG_FILE: &str = "run.log";

/// Validates the output directory before anything is run.
///
/// # Errors
/// If the path is not a directory, or contains files that ekssim did not write.
pub fn check_out_dir(out: &Path) -> Result<(), Failure> {
    reports::check_place(out).map_err(failure_from_write_error)
}

/// Returns the modification time of `record.json` in `out`. Comparing it before and after a run shows whether another
/// process has written to the directory.
pub fn record_modified_time(out: &Path) -> impl PartialEq + use<> {
    fs::metadata(out.join("record.json")).and_then(|record| record.modified()).ok()
}

/// Writes all files of a report and returns their paths. If the report was read from disk, `stored` is the text of its
/// `record.json`, which is written unchanged.
///
/// # Errors
/// If I/O fails or [`WriteOptions::stop`] was set. The previous files are then left intact.
pub fn write_report(
    report: &Report,
    stored: Option<&str>,
    out: &Path,
    options: WriteOptions<'_>,
) -> Result<Vec<PathBuf>, Failure> {
    let written = match stored {
        Some(record) => report.write_with_record(record, out, options),
        None => report.write(out, options),
    };
    written.map_err(failure_from_write_error)
}

fn failure_from_write_error(error: WriteError) -> Failure {
    match error {
        WriteError::NotOurs { .. } | WriteError::NoDirectory { .. } => Failure::Usage(format!("{error} with --out")),
        other => Failure::System(other.to_string()),
    }
}

/// Returns the log of an earlier run in `out`, if there is one.
pub fn read_run_log(out: &Path) -> Option<String> {
    fs::read_to_string(out.join(RUN_LOG_FILE)).ok()
}

/// Prints a report and the paths of its files.
///
/// # Errors
/// If stdout cannot be written.
pub fn print_report(
    report: &Report,
    output_options: OutputOptions,
    files: Option<(&PathBuf, &Vec<PathBuf>)>,
) -> Result<(), Failure> {
    let mut text = match output_options.format {
        _ if output_options.is_brief() => {
            format_brief(&report.view(), files.map(|(out, _)| out.as_path()), output_options)
        }
        Format::Json => report.to_json(),
        Format::Text => report.to_text(summary_style()),
        _ => format_result(&report.answer(), output_options)?,
    };
    if let (Format::Text, false, Some((out, files))) = (output_options.format, output_options.is_brief(), files) {
        text.push_str(&reports::where_the_files_are(out, files));
    }
    terminal::print(&text)
}

/// Returns how a command with this verdict ends.
pub fn completion_for(verdict: Option<VerdictStatus>, fails_on_open: bool) -> Completion {
    match verdict {
        Some(VerdictStatus::Missed) => Completion::ObjectiveMissed,
        Some(VerdictStatus::Open | VerdictStatus::Unknown) if fails_on_open => Completion::ObjectiveMissed,
        _ => Completion::Success,
    }
}

/// Prints a study's result, and then writes its files to `out`. The result is printed first, so the user still sees it
/// if the disk is full.
///
/// # Errors
/// If stdout or the files cannot be written, or the command is interrupted.
pub fn print_and_write(
    study_result: &StudyResult,
    output_options: OutputOptions,
    out: Option<&Path>,
    quiet: bool,
    signals: &Signals,
) -> Result<Completion, Failure> {
    print_and_write_stored(study_result, &study_result.to_json(), output_options, out, quiet, signals)?;
    Ok(completion_for(verdict_for_exit_code(study_result), output_options.fails_on_open(study_result.is_of_gate())))
}

/// Like [`print_and_write`], but for a result that was read from disk. `json` is the text of its `result.json`, which
/// is written unchanged.
///
/// # Errors
/// Fails in the same cases as [`print_and_write`].
pub fn print_and_write_stored(
    study_result: &StudyResult,
    json: &str,
    output_options: OutputOptions,
    out: Option<&Path>,
    quiet: bool,
    signals: &Signals,
) -> Result<(), Failure> {
    terminal::print(&match output_options.is_brief() {
        true => format_brief(&view_in_directory(study_result, out), out.filter(|_| !quiet), output_options),
        false => format_result(study_result, output_options)?,
    })?;
    if let Some(out) = out {
        signals.disable_forced_exit();
        let options = WriteOptions { log: None, stop: Some(&signals.stop), skips_page: output_options.no_page };
        let files = study_result.write_with_result(json, out, options);
        let files = files.map_err(|error| signals.interruption().unwrap_or_else(|| failure_from_write_error(error)))?;
        if !quiet && !output_options.is_brief() {
            terminal::print_stderr(reports::where_the_files_are(out, &files).trim_end());
        }
    }
    Ok(())
}

/// The miss of a what-if study is a finding, and no failure. Input that is broken or unjudged fails it as OPEN does.
pub fn verdict_for_exit_code(result: &StudyResult) -> Option<VerdictStatus> {
    if result.is_of_gate() {
        return result.verdict;
    }
    let defects = result.named.get("scope").and_then(|scope| scope["defects"].as_array());
    let has =
        |severity: &str| defects.into_iter().flatten().any(|it| it["severity"] == severity && it["accepted"].is_null());
    // Earlier releases stored this verdict only with the first sentence.
    let is_open = match result.sentences.first()?.outcome {
        Some(VerdictStatus::Missed) => has("missed"),
        None => result.study == "sweep" && (has("missed") || has("open")),
        verdict => verdict == Some(VerdictStatus::Open),
    };
    is_open.then_some(VerdictStatus::Open)
}

/// Returns the terminal's view of a result in `out`. A suggested `--patch` gets `--out` if it needs that to find the
/// result. The files do not have it, because they are the same in any directory.
pub fn view_in_directory(result: &StudyResult, out: Option<&Path>) -> View {
    let out =
        out.filter(|out| result.named.contains_key(PATCH_JSON_KEY) && out.parent() != Some(Path::new(DEFAULT_OUT_DIR)));
    let Some(out) = out.filter(|out| !out.starts_with(PATCH_DIR) && out.file_name().is_some()) else {
        return result.view();
    };
    let mut result = result.clone();
    result.edit_answer(|answer| {
        if let Some(command) =
            answer.screen.next_command.as_mut().filter(|it| it.ends_with(&format!("--patch {PATCH_DIR}")))
        {
            *command = format!("{command} {}", shell::join_quoted(["--out", &out.to_string_lossy()]));
        }
    });
    result.view()
}

/// Prints the short summary to stderr if the detailed one went to a pipe or a file, so that a log ends with it.
pub fn end_log(common: &CommonArgs, out: &Path, view: impl FnOnce() -> View) {
    let is_detailed = common.printing.format == Format::Text && !common.printing.is_brief();
    if is_detailed && !common.quiet && !terminal::stdout_is_terminal() {
        terminal::print_stderr(&format!("\n{}", format_brief(&view(), Some(out), common.printing).trim_end()));
    }
}

/// Formats the short summary, with the path of the report in `out`.
fn format_brief(view: &View, out: Option<&Path>, output_options: OutputOptions) -> String {
    let report = if output_options.no_page { "summary.txt" } else { "report.html" };
    view.to_brief(summary_style(), out.map(|out| out.join(report)).as_deref())
}

/// Formats the short summary of a result that is not complete yet.
pub fn format_preview(view: &View) -> String {
    reports::formats::terminal::short_answer::brief_without_footer(view, summary_style())
}

fn summary_style() -> Style {
    Style { colour: terminal::stdout_has_color(), width: terminal::width() }
}

fn format_result(study_result: &StudyResult, output_options: OutputOptions) -> Result<String, Failure> {
    Ok(match output_options.format {
        Format::Text => {
            study_result.to_text(Style { colour: terminal::stdout_has_color(), width: terminal::width_capped_at(180) })
        }
        Format::Markdown => study_result.to_markdown(),
        Format::Csv => study_result.to_csv(),
        Format::Json => study_result.to_json(),
        Format::Junit => study_result.to_junit_with(output_options.fails_on_open(study_result.is_of_gate())),
        Format::Sarif => study_result.to_sarif().ok_or_else(OutputOptions::sarif_error)?,
    })
}
