//! `ekssim run SCENARIO`: loads and runs a scenario, writes the report and prints the summary.

use super::advise::add_follow_up_results;
use super::alternatives::model_and_variants;
use super::execution::Execution;
use super::model_loader::ModelLoader;
use super::next_step;
use crate::cli::arguments::{CommonArgs, DebugOptions, Inputs, Run, Sensitivity, Switch, Timer};
use crate::cli::exit::{Completion, Failure};
use crate::cli::run_log::{RunLog, Stopwatch};
use crate::cli::signals::Signals;
use crate::cli::{output, shell, terminal};
use crate::runs::{PlannedRuns, Previews, study_model_observed};
use crate::studies::{AssumptionCheck, Depth, Phase};
use reports::{Report, WriteOptions};
use sim_eks::Model;
use sim_eks::plan::Modes;
use sim_eks::quantity::show_duration;
use sim_study::ReplicableModel;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// The delay before `ekssim run` starts to save finished replications for resuming. A command that ends sooner writes
/// no journal file.
const JOURNAL_DELAY: Duration = Duration::from_millis(500);

/// Runs a scenario, writes the files and prints the summary.
///
/// # Errors
/// If the input is invalid, the command is interrupted, or I/O fails. Invalid input and an interruption leave the
/// output directory unchanged.
pub fn run(arguments: &Run) -> Result<Completion, Failure> {
    let total_stopwatch = Stopwatch::start();
    let (common, scenario_args) = (&arguments.common, arguments.common.with_scenario(&arguments.scenario));
    let loader = ModelLoader::new(&scenario_args)?;
    let signals = Signals::install_handlers()?;
    let mut model = loader.load(&[])?;
    let options = crate::RunOptions { stop: &signals.stop, ..common.run_options() };
    crate::what_if::size_variants(loader.source(), &arguments.scenario, &mut model, &options)
        .map_err(|error| signals.interruption().unwrap_or_else(|| error.into()))?;
    let fit = loader.fit_check_for(&model)?;
    model.modes = debug_modes(&arguments.debug);
    check_precision_has_objectives(common, &model)?;
    let depth = sensitivity_depth(arguments.sensitivity, &model)?;
    let has_default_runs = common.replications.is_none_or(|count| count == model.replications)
        && common.max_replications.is_none()
        && common.precision.is_none();
    model.replications = common.replications.unwrap_or(model.replications);
    let execution =
        Execution::new(common, &signals, |options| PlannedRuns::of_models(&model_and_variants(&model), options))?;
    if let Some(shard) = common.shard {
        return execution.run_shard(shard);
    }
    let out = common.out.clone().unwrap_or_else(|| default_out_dir(&model, arguments, has_default_runs));
    output::check_out_dir(&out)?;
    let modified_before = output::record_modified_time(&out);

    let simulation = Stopwatch::start();
    let threads = execution.run_options.thread_count_for(&model);
    let has_preview = common.printing.is_brief() && terminal::stdout_is_terminal();
    let (display, text) = (&execution.progress, |report: &Report| output::format_preview(&report.view()));
    let preview = |report: &Report, next_phase| {
        if has_preview {
            display.show_findings(|| text(report));
        }
        display.show_phase(next_phase);
    };
    let mut report = execution.run_all(JOURNAL_DELAY, |options| {
        let fit = fit.run(options)?;
        let on_first_runs = |report: &mut Report| display.show_estimate(|| text(report));
        let on_verdict = |report: &mut Report| {
            report.fit.clone_from(&fit);
            display.show_findings(|| text(report));
        };
        let previews = Previews {
            on_first_runs: has_preview.then_some(&on_first_runs),
            on_verdict: has_preview.then_some(&on_verdict),
            before_replays: Some(&|| display.show_phase(Phase::RecordingReplays)),
        };
        let mut report = study_model_observed(model, options, previews)?;
        report.fit = fit;
        preview(&report, Phase::SearchingFix);
        add_follow_up_results(&loader, &mut report, options)?;
        if let Some(depth) = depth {
            preview(&report, Phase::CheckingAssumptions);
            AssumptionCheck::new(loader.source(), &arguments.scenario, &[]).add_to(&mut report, depth, options)?;
        }
        Ok(report)
    })?;
    let simulation_time = simulation.elapsed();
    let replications = report.findings.replications;
    report.document.command = reproduction_command(arguments);
    let has_own_workloads = loader.source().extras.imported.is_some_and(scenarios::Imported::has_workloads);
    next_step::after_run(&report, arguments, has_own_workloads).unwrap_or_default().add_to(&mut report.prepared_answer);
    next_step::describe_input(&mut report.prepared_answer, &[], &common.inputs, &report.document.plan_hash);
    if let Some(interrupted) = signals.interruption() {
        return Err(interrupted);
    }
    let log = || RunLog {
        command: shell::current_command(),
        plan_hash: report.plan_hash.clone(),
        seed: common.seed,
        replications,
        threads,
        simulation_time,
        total_time: total_stopwatch.elapsed(),
    };
    preview(&report, Phase::WritingReport);
    if output::record_modified_time(&out) != modified_before {
        execution.progress.clear();
        warn_of_other_run(&out);
    }
    signals.disable_forced_exit();
    let write_options = WriteOptions {
        log: Some(&|| log().to_string()),
        stop: Some(&signals.stop),
        skips_page: common.printing.no_page,
    };
    let files = output::write_report(&report, None, &out, write_options)
        .map_err(|failure| signals.interruption().unwrap_or(failure))?;
    execution.progress.clear();
    if common.stats {
        terminal::print_stderr(&(display.format_phases() + &format_stats(&report, &log())?));
    }
    output::print_report(&report, common.printing, (!common.quiet).then_some((&out, &files)))?;
    output::end_log(common, &out, || report.view());
    Ok(output::completion_for(report.outcome(), common.printing.fails_on_open(true)))
}

fn check_precision_has_objectives(common: &CommonArgs, model: &Model) -> Result<(), Failure> {
    if common.precision.is_some() && model.objectives.is_empty() {
        return Err(Failure::Usage(
            "--precision applies to the metrics of objectives, but the scenario has no objective".to_owned(),
        ));
    }
    Ok(())
}

fn warn_of_other_run(out: &Path) {
    let shown = out.display();
    terminal::print_stderr(&terminal::strip_control_characters(&format!(
        "another run wrote to {shown} in the meantime, and this run replaces its files. Give each run its own --out"
    )));
}

fn sensitivity_depth(sensitivity: Sensitivity, model: &Model) -> Result<Option<Depth>, Failure> {
    match sensitivity {
        Sensitivity::Full if model.objectives.is_empty() => Err(Failure::Usage(
            "--sensitivity full tests a verdict, but the scenario has no objective. Add one with --objective"
                .to_owned(),
        )),
        Sensitivity::Full => Ok(Some(Depth::Full)),
        Sensitivity::Auto => Ok(Some(Depth::Short)),
        Sensitivity::Off => Ok(None),
    }
}

fn debug_modes(debug: &DebugOptions) -> Modes {
    Modes {
        probes_off: debug.probes == Switch::Off,
        shuffle_ties: debug.shuffle_ties,
        explicit_heartbeats: debug.explicit.contains(&Timer::Heartbeats),
        explicit_read_idle: debug.explicit.contains(&Timer::ReadIdle),
    }
}

/// Returns the default output directory. If the scenario is customized, the name includes a prefix of the model's hash.
fn default_out_dir(model: &Model, arguments: &Run, has_default_runs: bool) -> PathBuf {
    let (common, inputs) = (&arguments.common, &arguments.common.inputs);
    let is_customized = inputs.prices.is_some()
        || inputs.cluster.is_some()
        || !inputs.input_files.filenames.is_empty()
        || inputs.pods.is_some()
        || !inputs.all_overrides().is_empty()
        || inputs.no_jitter;
    let hash =
        if is_customized || !has_default_runs { format!("-{}", &model.hash().to_string()[..6]) } else { String::new() };
    let is_incident = crate::studies::Source::scenario_behind(&arguments.scenario) != arguments.scenario;
    let name = if is_incident { arguments.scenario.replace([':', ' '], "-") } else { model.scenario.clone() };
    PathBuf::from("ekssim-out").join(format!("{}-{}{hash}", name.replace('/', "-"), common.seed))
}

/// Returns the command that reproduces `record.json`. It omits options that do not affect the record, such as
/// `--threads`.
fn reproduction_command(arguments: &Run) -> String {
    let common = &arguments.common;
    let seed = common.seed.to_string();
    let counts = [("--replications", common.replications), ("--max-replications", common.max_replications)];
    let counts = counts.map(|(flag, count)| Some((flag, count?.to_string())));
    let precision = common.precision.map(|fraction| format!("{}%", fraction * 100.0));
    let mut words = vec!["--seed", &seed];
    words.extend(counts.iter().flatten().flat_map(|(flag, count)| [*flag, count]));
    words.extend(precision.iter().flat_map(|precision| ["--precision", precision]));
    match arguments.sensitivity {
        Sensitivity::Auto => {}
        Sensitivity::Full => words.extend(["--sensitivity", "full"]),
        Sensitivity::Off => words.extend(["--sensitivity", "off"]),
    }
    format!("{} {}", format_run_command(&arguments.scenario, &common.inputs), shell::join_quoted(words))
}

/// Returns the command that runs a scenario on these inputs.
pub(super) fn format_run_command(scenario: &str, inputs: &Inputs) -> String {
    format_command(&["run", scenario], inputs)
}

/// Returns an `ekssim` command line: the words of `subcommand`, followed by the options for `inputs`.
pub(super) fn format_command(subcommand: &[&str], inputs: &Inputs) -> String {
    let cluster = inputs.cluster.as_ref().map(|path| path.to_string_lossy());
    let mut words = [&["ekssim"], subcommand].concat();
    let filenames: Vec<_> = inputs.input_files.filenames.iter().map(|path| path.to_string_lossy()).collect();
    let (positional, flagged) = filenames.split_at(inputs.input_files.positional_count);
    words.extend(positional.iter().map(|path| &**path));
    words.extend(flagged.iter().flat_map(|path| ["-f", path]));
    if inputs.input_files.recursive && positional.is_empty() {
        words.push("-R");
    }
    words.extend(inputs.input_files.namespace.iter().flat_map(|name| ["--namespace", name]));
    let environment = inputs.input_files.environment.as_ref().map(|name| format!("--env={name}"));
    words.extend(environment.as_deref());
    words.extend(inputs.input_files.excluded.iter().flat_map(|pattern| ["--exclude", pattern]));
    words.extend(inputs.input_files.no_render.then_some("--no-render"));
    let variables = inputs.input_files.terraform_variables.to_args();
    words.extend(variables.iter().map(String::as_str));
    if let Some(cluster) = &cluster {
        words.extend(["--cluster", cluster]);
    }
    if inputs.env {
        words.push("--env");
    }
    let pods = inputs.pods.as_ref().map(|path| path.to_string_lossy());
    if let Some(pods) = &pods {
        words.extend(["--pods", pods]);
    }
    let [from, length] = [inputs.pods_from, inputs.pods_for].map(|time| time.map(show_duration));
    words.extend(from.iter().flat_map(|from| ["--pods-from", from]));
    words.extend(length.iter().flat_map(|length| ["--pods-for", length]));
    let prices = inputs.prices.as_ref().map(|path| path.to_string_lossy());
    words.extend(prices.iter().flat_map(|prices| ["--prices", prices]));
    let sets = inputs.shorthand_overrides();
    words.extend(sets.iter().flat_map(|set| ["--set", set]));
    words.extend(inputs.additions.to_args());
    words.extend(inputs.sets.iter().flat_map(|set| ["--set", set]));
    if inputs.no_jitter {
        words.push("--no-jitter");
    }
    shell::join_quoted(words)
}

/// Formats the `--stats` output: the run log, the digest of each record, and the wall time and event counts of
/// replication 0. Replication 0 is simulated again for this purpose, so that no other run affects its wall time.
fn format_stats(report: &Report, log: &RunLog) -> Result<String, Failure> {
    let model = Arc::new(report.model());
    let stopwatch = Stopwatch::start();
    let mut run = sim_eks::Run::of_model(&model, report.seed, 0);
    run.run_until(model.end()).map_err(|stuck| Failure::System(stuck.to_string()))?;
    let elapsed = stopwatch.elapsed();
    let costs = run.costs();
    let mut text = log.to_string();
    for record in &report.records {
        text.push_str(&format!("digest        {} of replication {}\n", record.digest, record.replication));
    }
    text.push_str(&format!(
        "alone         {:.3} s, {} events, at most {} pending, {} requests in flight",
        elapsed.as_secs_f64(),
        costs.events,
        costs.pending_peak,
        costs.requests_peak,
    ));
    Ok(text)
}
