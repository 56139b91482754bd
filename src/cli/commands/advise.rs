//! `ekssim advise [SCENARIO]`: recommends changes that make a cluster meet its objectives.

use super::execution::Execution;
use super::model_loader::ModelLoader;
use super::next_step::Request;
use super::patch::{Change, Contents, PatchWriter};
use super::run::format_run_command;
use crate::cli::arguments::{Advise, Inputs};
use crate::cli::exit::{Completion, Failure};
use crate::cli::output;
use crate::cli::signals::Signals;
use crate::studies::{
    self, Advice, Advisor, AssumptionCheck, Baseline, Depth, StudyDefinition, StudyResult, WeaknessPatch,
};
use crate::{Report, RunOptions};
use sim_eks::spec::Spec;
use sim_study::StudyError;
use std::time::Duration;

/// Searches for changes that address the causes of missed objectives, and prints them.
///
/// # Errors
/// If the input is invalid, the scenario has no objective or does not apply, the command is interrupted, or stdout cannot be written.
pub fn advise(arguments: &Advise) -> Result<Completion, Failure> {
    let scenario = arguments.subject.scenario.as_deref().unwrap_or("zone-outage");
    let scenario_args = arguments.common.with_scenario(scenario);
    let (patcher, loader) = match &arguments.patch {
        Some(folder) => PatchWriter::open(folder, &scenario_args, &arguments.common)
            .map(|(patcher, loader)| (Some(patcher), loader))?,
        None => (None, ModelLoader::new(&scenario_args)?),
    };
    let model = reports::diagnosis::scope::base_scenario(loader.load(&[])?);
    if let Some(reason) = Spec::of(&model).why_not_applicable() {
        return Err(Failure::Usage(format!("{scenario}: {reason}")));
    }
    if model.objectives.is_empty() {
        let problem = "the scenario has no objective to improve. Add one with --objective or in [objectives]";
        return Err(Failure::Usage(format!("{scenario}: {problem}")));
    }
    let fit = loader.fit_check_for(&model)?;
    let load_variation = |sets: &[String]| loader.load_variation(sets).ok();
    let (advisor, signals) = (Advisor::new(model, &load_variation), Signals::install_handlers()?);
    let execution = Execution::new(&arguments.common, &signals, |options| advisor.work(options))?;
    if let Some(shard) = arguments.common.shard {
        return execution.run_shard(shard);
    }
    arguments.common.out.as_deref().map(output::check_out_dir).transpose()?;
    let (result, advice) = execution.run_all(Duration::ZERO, |options| {
        let advice = advisor.advise(options)?;
        let result = result_with_sensitivity(&advice, &loader, scenario, options)?;
        // Only the patches need the advice, which holds the records of its runs.
        let advice = patcher.is_some().then_some(advice);
        Ok((fit.add_to(result, options)?, advice))
    })?;
    let patch = patcher.zip(advice).map(|(patcher, advice)| {
        let seed = arguments.common.seed.wrapping_add(1);
        let verify = |inputs: &Inputs| format!("{} --seed {seed}", format_run_command(scenario, inputs));
        let changes = &Vec::from_iter(advice.changes.iter().map(Change::from));
        let contents =
            Contents { changes, patches: WeaknessPatch::all_in(&result), only: &arguments.only, remaining: &[] };
        patcher.prepare(&loader, contents, &verify)
    });
    let request = Request { scenario: Some(scenario), patch: patch.iter().flatten().next(), ..Request::default() };
    let completion = execution.publish(result, request)?;
    patch.transpose().map(|_| completion)
}

/// Converts the advice to a study result, and adds a sensitivity analysis. That analysis checks whether the verdict
/// stays the same when the assumed parameters take other values.
fn result_with_sensitivity(
    advice: &Advice,
    loader: &ModelLoader<'_>,
    scenario: &str,
    options: &RunOptions<'_>,
) -> Result<StudyResult, StudyError> {
    let (result, sets) = (advice.result(), advice.sets());
    let baseline = Baseline::new(&result.model, &result.findings, &result.diagnoses, &result.records);
    let check = AssumptionCheck::new(loader.source(), scenario, &sets);
    Ok(match check.run(&baseline, Depth::Short, &RunOptions { seed: result.seed, ..*options })? {
        Some(sensitivity) => advice.answer().with_sensitivity(&sensitivity),
        None => advice.answer(),
    })
}

/// Adds the follow-up simulations of `ekssim run` to `report`. These simulations repeat the faults in the other zones
/// and search for a fix.
///
/// # Errors
/// If the command is interrupted or the simulator fails.
pub(super) fn add_follow_up_results(
    loader: &ModelLoader<'_>,
    report: &mut Report,
    options: &RunOptions<'_>,
) -> Result<(), StudyError> {
    studies::follow_up_report(report, &|remedy| loader.load_variation(&remedy.sets).ok(), options)
}
