//! `ekssim report DIR|FILE`: renders the report of a stored run or study again.

use crate::cli::arguments::Report;
use crate::cli::exit::{Completion, Failure};
use crate::cli::output;
use crate::cli::signals::Signals;
use reports::{StudyResult, WriteOptions};
use scenarios::InputError;
use scenarios::source::{self, Unreadable};
use serde::de::IgnoredAny;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

/// The size limit in MiB for a file that does not look like ekssim's own output.
const FOREIGN_FILE_SIZE_MAX_MIB: u64 = 32;
const RESULT_FILE: &str = "result.json";

/// Renders the report again from a stored `record.json` or `result.json`. The stored data is not changed.
/// This is no gate, so OPEN fails it only on request.
///
/// # Errors
/// If the file is not a record that this version reads, or I/O fails.
pub fn report(arguments: &Report) -> Result<Completion, Failure> {
    let signals = Signals::install_handlers()?;
    if let Some(file) = find_result_file(&arguments.record) {
        let (result, text) = read_result_and_text(&file)?;
        // By default, the files are written next to `result.json`. That would lose data for a `result.json` from
        // `ekssim run`, because the files next to it were rendered from the more detailed `record.json`. Such a result
        // is therefore only printed, unless `--out` is given.
        let out = arguments
            .out
            .as_deref()
            .or((result.study != "run" && file.ends_with(RESULT_FILE)).then(|| parent_dir(&file)));
        output::print_and_write_stored(&result, &text, arguments.printing, out, false, &signals)?;
        return Ok(output::completion_for(output::verdict_for_exit_code(&result), arguments.printing.fail_on_open));
    }
    let StoredReport { file, text, report } = read_stored_report(&arguments.record)?;
    arguments.printing.reject_sarif()?;
    let record_dir = parent_dir(&file);
    let out = arguments.out.clone().unwrap_or_else(|| record_dir.to_owned());
    output::check_out_dir(&out)?;
    signals.disable_forced_exit();
    let log = output::read_run_log(record_dir);
    let log = log.map(|log| move || log.clone());
    let log = log.as_ref().map(|log| log as &dyn Fn() -> String);
    let options = WriteOptions { log, stop: Some(&signals.stop), skips_page: arguments.printing.no_page };
    let files = output::write_report(&report, Some(&text), &out, options);
    let files = files.map_err(|failure| signals.interruption().unwrap_or(failure))?;
    output::print_report(&report, arguments.printing, Some((&out, &files)))?;
    Ok(output::completion_for(report.outcome(), arguments.printing.fail_on_open))
}

/// The stored record of a run.
pub(super) struct StoredReport {
    file: PathBuf,
    text: String,
    pub report: reports::Report,
}

/// Reads the stored record of a run, given its directory or file.
///
/// # Errors
/// If the file cannot be read, or is not a record that this version of ekssim supports.
pub(super) fn read_stored_report(path: &Path) -> Result<StoredReport, Failure> {
    let file = record_path(path);
    let to_error = |problem: Unreadable| InputError::new(&file, problem.line, "", problem.why);
    let text = source::read(&file, size_limit_mib(&file), "the record.json of a run").map_err(to_error)?;
    let report =
        reports::Report::from_json(&text).map_err(|error| Failure::Usage(format!("{}: {error}", file.display())))?;
    Ok(StoredReport { file, text, report })
}

/// Returns the file of the study result at `path`, or `None` if `path` holds no study result. A directory holds one if
/// it has a `result.json` but no `record.json`. A file is one if it is JSON with a `study` key.
pub(super) fn find_result_file(path: &Path) -> Option<PathBuf> {
    if path.is_dir() {
        return Some(path.join(RESULT_FILE)).filter(|file| file.exists() && !record_path(path).exists());
    }
    let text = path.is_file().then(|| source::read(path, size_limit_mib(path), RESULT_FILE).ok())??;
    let keys: BTreeMap<String, IgnoredAny> = serde_json::from_str(&text).ok()?;
    keys.contains_key("study").then(|| path.to_owned())
}

/// Reads the stored result of a study, given its directory or file.
pub(super) fn read_study_result(path: &Path) -> Result<StudyResult, Failure> {
    read_result_and_text(path).map(|(result, _)| result)
}

fn read_result_and_text(path: &Path) -> Result<(StudyResult, String), Failure> {
    let file = if path.is_dir() { path.join(RESULT_FILE) } else { path.to_owned() };
    let to_error = |problem: Unreadable| InputError::new(&file, problem.line, "", problem.why);
    let text = source::read(&file, size_limit_mib(&file), "the result.json of a study").map_err(to_error)?;
    let result =
        StudyResult::from_json(&text).map_err(|error| Failure::Usage(format!("{}: {error}", file.display())))?;
    Ok((result, text))
}

/// Returns the size limit for a file in MiB. It is high for ekssim's own output, and low for any other file.
fn size_limit_mib(file: &Path) -> u64 {
    let mut start = Vec::new();
    let is_read = file.is_file() && File::open(file).and_then(|file| file.take(256).read_to_end(&mut start)).is_ok();
    let is_ekssim_file = is_read && String::from_utf8_lossy(&start).contains("\"ekssim ");
    if is_ekssim_file { reports::RunResults::FILE_MIB_MAX } else { FOREIGN_FILE_SIZE_MAX_MIB }
}

fn parent_dir(file: &Path) -> &Path {
    file.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

fn record_path(path: &Path) -> PathBuf {
    if path.is_dir() { path.join("record.json") } else { path.to_owned() }
}
