//! Executes a study, which is a set of simulation runs with one combined result. A process can execute the whole study,
//! execute one shard of it, or merge the shards. An interrupted study can be resumed.

use super::next_step::{self, Request};
use crate::cli::arguments::CommonArgs;
use crate::cli::exit::{Completion, Failure};
use crate::cli::progress_bar::ProgressDisplay;
use crate::cli::signals::Signals;
use crate::cli::{output, shell, terminal};
use crate::runs::{Header, PlannedRuns, Shard};
use crate::studies::{FitCheck, Observer, StudyDefinition, StudyResult};
use crate::{PROGRAM, RunOptions, Store};
use reports::answer::Answer;
use sim_eks::quantity::counted;
use sim_study::StudyError;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// The directory for journal files, which hold the finished runs of a study until the whole study is complete.
const JOURNAL_DIR: &str = "ekssim-out/unfinished";
/// The directory for shard files if `--out` is not given.
const DEFAULT_SHARDS_DIR: &str = "ekssim-out/shards";
/// The maximum total size of the stored run records, on disk or in memory. It is enough for about 50,000 runs of a
/// small cluster.
const STORE_BYTES_MAX: usize = 1 << 30;

/// Executes a study, writes its files and prints its result. The result has a warning if the model fits the user's
/// measurements poorly.
pub(super) fn execute_study(
    common: &CommonArgs,
    fit: &FitCheck,
    definition: &impl StudyDefinition,
) -> Result<Completion, Failure> {
    execute_scenario_study(common, None, fit, definition)
}

/// Like [`execute_study`], for a study of the scenario that the user names.
pub(super) fn execute_scenario_study(
    common: &CommonArgs,
    scenario: Option<&str>,
    fit: &FitCheck,
    definition: &impl StudyDefinition,
) -> Result<Completion, Failure> {
    execute_custom_study(
        common,
        fit,
        Request { scenario, ..Request::default() },
        |options| definition.work(options),
        |options, observer| definition.answer(options, observer),
    )
}

/// Executes a study that is defined by two closures: `plan_runs` lists its runs, and `compute_result` computes its
/// result.
pub(super) fn execute_custom_study(
    common: &CommonArgs,
    fit: &FitCheck,
    request: Request<'_>,
    plan_runs: impl FnOnce(&RunOptions<'_>) -> PlannedRuns,
    compute_result: impl FnOnce(&RunOptions<'_>, Observer<'_>) -> Result<StudyResult, StudyError>,
) -> Result<Completion, Failure> {
    let signals = Signals::install_handlers()?;
    Execution::new(common, &signals, plan_runs)?.execute(fit, request, compute_result)
}

/// Calls `study` with an observer that shows its phases on `display`, and its early answers if the result will be a
/// short summary in a terminal.
pub(super) fn observed<T>(common: &CommonArgs, display: &ProgressDisplay, study: impl FnOnce(Observer<'_>) -> T) -> T {
    let on_findings = |findings: &StudyResult| {
        let text = || output::format_preview(&findings.view());
        if display.is_running_planned() { display.show_estimate(text) } else { display.show_findings(text) }
    };
    let has_preview = common.printing.is_brief() && terminal::stdout_is_terminal();
    study(Observer { on_phase: &|phase| display.show_phase(phase), on_findings: has_preview.then_some(&on_findings) })
}

/// A study that is ready to execute: its planned runs and the user's options.
pub(super) struct Execution<'a> {
    common: &'a CommonArgs,
    signals: &'a Signals,
    pub run_options: RunOptions<'a>,
    pub progress: ProgressDisplay,
    planned_runs: PlannedRuns,
    study_hash: String,
    /// Whether all runs have finished.
    is_complete: AtomicBool,
}

impl<'a> Execution<'a> {
    /// Prepares the execution. When called by `ekssim merge`, it fails if the study's input has changed since the
    /// shards were run.
    pub fn new(
        common: &'a CommonArgs,
        signals: &'a Signals,
        plan_runs: impl FnOnce(&RunOptions<'_>) -> PlannedRuns,
    ) -> Result<Self, Failure> {
        let runs = common.replication_rule().unwrap_or_default();
        let options = RunOptions {
            seed: common.seed,
            runs,
            threads: common.threads,
            stop: &signals.stop,
            ..RunOptions::default()
        };
        let planned_runs = plan_runs(&options);
        // Planning can simulate, and an interrupted plan must not be taken for that of another input.
        if let Some(interruption) = signals.interruption() {
            return Err(interruption);
        }
        let hash = planned_runs.hash();
        if let Some(merged) = common.merged_shards.as_ref().filter(|merged| merged.header.study != hash) {
            let command = shell::reproduction_command(&merged.header.arguments);
            return Err(Failure::Usage(format!("the input of `{command}` has changed since its shards were run")));
        }
        Ok(Execution {
            common,
            signals,
            run_options: options,
            progress: ProgressDisplay::new(common.quiet),
            planned_runs,
            study_hash: hash,
            is_complete: AtomicBool::new(false),
        })
    }

    /// Executes the study, or the shard that the user has named, and publishes its result.
    pub fn execute(
        &self,
        fit: &FitCheck,
        request: Request<'_>,
        compute_result: impl FnOnce(&RunOptions<'_>, Observer<'_>) -> Result<StudyResult, StudyError>,
    ) -> Result<Completion, Failure> {
        if let Some(shard) = self.common.shard {
            return self.run_shard(shard);
        }
        self.common.out.as_deref().map(output::check_out_dir).transpose()?;
        let result = self.run_all(Duration::ZERO, |options| {
            fit.add_to(observed(self.common, &self.progress, |observer| compute_result(options, observer))?, options)
        })?;
        self.publish(result, request)
    }

    /// Executes the whole study. Each finished run is saved, so that the study can be resumed. Runs that finish within
    /// `journal_delay` of the start are not saved.
    pub fn run_all<T>(
        &self,
        journal_delay: Duration,
        run: impl FnOnce(&RunOptions<'_>) -> Result<T, StudyError>,
    ) -> Result<T, Failure> {
        let local_store = Store::default();
        let store = self.common.merged_shards.as_ref().map_or(&local_store, |merged| &merged.store);
        store.limit(STORE_BYTES_MAX);
        self.run_resumable(store, journal_delay, run)
    }

    /// Adds this command and the next one to a result, prints it, and writes its files and its patch.
    pub fn publish(&self, result: StudyResult, request: Request<'_>) -> Result<Completion, Failure> {
        self.publish_with(result, request, || Ok(()))
    }

    /// Like [`Self::publish`], and calls `write_more` once the result is safe, before the log ends.
    pub fn publish_with(
        &self,
        result: StudyResult,
        request: Request<'_>,
        write_more: impl FnOnce() -> Result<(), Failure>,
    ) -> Result<Completion, Failure> {
        let (common, arguments) = (self.common, self.result_arguments());
        let mut result = StudyResult { command: shell::reproduction_command(&arguments), ..result };
        if let Some(commands) = next_step::commands_of_rows(&result, &common.inputs, request) {
            result.named.insert(reports::formats::html::ROW_COMMANDS_KEY.to_owned(), commands.into());
        }
        result.edit_answer(|Answer { screen, .. }| {
            let steps = std::mem::take(&mut screen.next_steps);
            let next = steps.iter().find_map(|step| next_step::after_study(step, &common.inputs, request, &arguments));
            if let Some(next) = next {
                next.add_to(screen);
            }
            next_step::describe_input(screen, request.sides, &common.inputs, &self.study_hash);
        });
        self.progress.clear();
        if common.stats {
            terminal::print_stderr(self.progress.format_phases().trim_end());
        }
        let out = self.out_dir(&result.study);
        let completion = output::print_and_write(&result, common.printing, Some(&out), common.quiet, self.signals)?;
        request.patch.map(|patch| patch.write(common.printing)).transpose()?;
        write_more()?;
        output::end_log(common, &out, || output::view_in_directory(&result, Some(&out)));
        Ok(completion)
    }

    /// Returns the output directory for the subcommand `study`.
    pub fn out_dir(&self, study: &str) -> PathBuf {
        let identity = format!("{} {}", self.study_hash, self.command_without_patch());
        let digest = sim_kernel::Digest::of_bytes(identity.as_bytes()).to_string();
        self.common
            .out
            .clone()
            .unwrap_or_else(|| format!("{}/{study}-{}", output::DEFAULT_OUT_DIR, &digest[..6]).into())
    }

    /// Returns the command that decides what the study finds.
    pub fn command_without_patch(&self) -> String {
        shell::reproduction_command(&shell::remove_options(&self.result_arguments(), &["--patch", "--only"], &[]))
    }

    /// Executes the runs of one shard, and writes their records to a shard file. All shards may use the same output
    /// directory.
    pub fn run_shard(&self, shard: Shard) -> Result<Completion, Failure> {
        if self.common.inputs.input_files.reads_stdin() {
            return Err(Failure::Usage(
                "--shard: each shard and the merge read the input again. Save standard input to a file first"
                    .to_owned(),
            ));
        }
        let out = self.common.out.clone().unwrap_or_else(|| PathBuf::from(DEFAULT_SHARDS_DIR));
        let (path, header) = (out.join(shard_file_stem("shard", shard) + ".runs"), self.shard_header(shard));
        fs::create_dir_all(&out).map_err(|error| Failure::System(format!("{}: {error}", out.display())))?;
        let status = match Store::default().read(&path) {
            Ok(found) if found == header => "already exists".to_owned(),
            Ok(_) => {
                let problem = "belongs to a different study. Remove it, or choose another directory with --out";
                return Err(Failure::Usage(format!("{} {problem}", path.display())));
            }
            Err(_) => {
                let store = Store::default();
                self.run_resumable(&store, Duration::ZERO, |options| self.planned_runs.run(shard, &store, options))?;
                self.signals.disable_forced_exit();
                store.write(&header, &path).map_err(|error| Failure::System(error.to_string()))?;
                format!("contains {}", counted(store.len(), "run"))
            }
        };
        self.print_note(&format!("{} {status}", path.display()));
        Ok(Completion::Success)
    }

    /// Fills `store` with the runs that an interrupted command has saved, and then calls `run`. Each run that finishes
    /// afterwards is appended to a new journal file.
    fn run_resumable<T>(
        &self,
        store: &Store,
        journal_delay: Duration,
        run: impl FnOnce(&RunOptions<'_>) -> Result<T, StudyError>,
    ) -> Result<T, Failure> {
        let resumed = store.open_journal(&self.journal_path_prefix(), journal_delay);
        if resumed > 0 {
            self.print_note(&format!("resuming with {} from {JOURNAL_DIR}", counted(resumed, "finished run")));
        }
        let progress = |done, total| self.progress.update(done, total);
        let result = run(&RunOptions { progress: &progress, finished: Some(store), ..self.run_options });
        self.progress.end_runs(result.is_ok());
        let closed = store.close_journal();
        if matches!(result, Err(StudyError::Interrupted)) && !store.is_empty() {
            let runs = counted(store.len(), "finished run");
            terminal::print_stderr(&match closed {
                Ok(()) => format!("{runs} saved in {JOURNAL_DIR}. Run the same command again to resume"),
                Err(problem) => format!("{runs} could not be saved: {problem}"),
            });
        }
        self.is_complete.store(result.is_ok(), Ordering::Relaxed);
        result.map_err(|error| failure_from_study_error(&error, self.signals))
    }

    /// Returns the path prefix of this study's journal files.
    fn journal_path_prefix(&self) -> PathBuf {
        Path::new(JOURNAL_DIR).join(shard_file_stem(&self.study_hash, self.common.shard.unwrap_or(Shard::WHOLE)))
    }

    /// Returns the arguments that determine the study's result.
    fn result_arguments(&self) -> Vec<String> {
        self.common
            .merged_shards
            .as_ref()
            .map_or_else(shell::result_affecting_arguments, |merged| merged.header.arguments.clone())
    }

    fn shard_header(&self, Shard { number, of }: Shard) -> Header {
        let (program, study) = (PROGRAM.to_owned(), self.study_hash.clone());
        Header { schema: Header::SCHEMA, program, arguments: self.result_arguments(), shard: [number, of], study }
    }

    fn print_note(&self, text: &str) {
        if !self.common.quiet {
            terminal::print_stderr(&terminal::strip_control_characters(text));
        }
    }
}

impl Drop for Execution<'_> {
    /// Removes the journal files of a completed study. This happens only after the result is written, because a signal
    /// can interrupt the writing and the study must then still be resumable.
    fn drop(&mut self) {
        let is_done = *self.is_complete.get_mut() && self.signals.interruption().is_none();
        if is_done && Store::remove_journals(&self.journal_path_prefix()) {
            // Remove the journal directory and its parent if they are empty. `remove_dir` fails on any other directory.
            let _ = Path::new(JOURNAL_DIR).ancestors().try_for_each(fs::remove_dir);
        }
    }
}

fn shard_file_stem(stem: &str, Shard { number, of }: Shard) -> String {
    format!("{stem}-{number:0width$}-of-{of}", width = of.to_string().len())
}

/// Converts a study error to the command's failure.
pub(super) fn failure_from_study_error(error: &StudyError, signals: &Signals) -> Failure {
    match error {
        StudyError::Interrupted => signals.interruption().unwrap_or(error.into()),
        _ => error.into(),
    }
}
