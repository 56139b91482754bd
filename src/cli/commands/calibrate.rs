//! `ekssim calibrate`: compares the simulation with the files of a real failure drill, or with one value that was
//! measured in it.

use super::execution::execute_study;
use super::known_metrics::KnownMetrics;
use super::model_loader::ModelLoader;
use crate::cli::arguments::Calibrate;
use crate::cli::exit::{Completion, Failure};
use crate::studies::{Calibration, DrillComparison};
use scenarios::drill::Observations;
use scenarios::fis::{experiment_clock, is_experiment_file};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Prints how far the simulation is from the measurement, and the parameter values that would explain the difference.
///
/// # Errors
/// If the input is invalid, the command is interrupted, or I/O fails.
pub fn calibrate(arguments: &Calibrate) -> Result<Completion, Failure> {
    arguments.common.reject_verdict_options("calibrate")?;
    let mut observed = arguments.observed.clone();
    observed.extend(arguments.measured.iter().map(PathBuf::from));
    let value = arguments.measured.iter().find(|argument| !Path::new(argument).exists());
    match value {
        None if observed.is_empty() => Err(Failure::Usage(
            "expected the drill's files, as in --observed drill/, or a measured value, such as 7m30s. -f is for the \
             cluster as it was before the drill"
                .to_owned(),
        )),
        None => compare_milestones(arguments, &observed),
        Some(value) if observed.len() == 1 && arguments.fault_time.is_none() => compare_value(arguments, value),
        Some(value) => Err(Failure::Usage(format!(
            "{value:?} is not a file or directory. A measured value cannot be combined with another, with --observed \
             or with --fault-time. Pass your cluster with -f"
        ))),
    }
}

fn compare_milestones(arguments: &Calibrate, observed: &[PathBuf]) -> Result<Completion, Failure> {
    let Calibrate { scenario, fault_time, common, .. } = arguments;
    let scenario_args = common.with_scenario(scenario);
    let loader = ModelLoader::new(&scenario_args)?;
    let model = Arc::new(loader.load_variation(&[])?);
    let mut observations = Observations::read(observed)?;
    let path = Path::new(scenario);
    let clock = if is_experiment_file(path) { experiment_clock(path)? } else { None };
    let recorded_s = clock.map(|clock| {
        let first_fault = model.objects.first_step(&model.plan).unwrap_or(clock.first_action);
        clock.run_start_unix_s as f64 + first_fault.as_secs_f64()
    });
    observations.fault_s = fault_time.map(|seconds| seconds as f64).or(recorded_s).or(observations.fault_s);
    let study = DrillComparison { source: loader.source(), scenario, model, observations: &observations };
    execute_study(common, &loader.load_fit_check(), &study)
}

fn compare_value(arguments: &Calibrate, argument: &str) -> Result<Completion, Failure> {
    let Calibrate { scenario, common, .. } = arguments;
    let mut scenario_args = common.with_scenario(scenario);
    // Simulate every request individually. The fast paths for traffic add a small error, which calibration would
    // otherwise attribute to a parameter.
    scenario_args.inputs.exact = true;
    let loader = ModelLoader::new(&scenario_args)?;
    let model = loader.load_variation(&[])?;
    let (metric, value) = argument.split_once('=').unwrap_or(("workload.recovery", argument));
    let metric = KnownMetrics::discover(&model)?.find(metric.trim())?.name.clone();
    // Parse the measured value by loading it as the threshold of an objective. The objective parser knows the unit of
    // each metric.
    let with_objective =
        loader.load(&["objectives=null".to_owned(), format!("objectives.{metric}=<= {}", value.trim())]);
    let measured = with_objective
        .ok()
        .and_then(|loaded| Some(loaded.objectives.iter().find(|objective| objective.measure == metric)?.threshold));
    let expected = "expected a value in the metric's unit, such as 7m30s, 99.5% or 12";
    let measured = measured.ok_or_else(|| Failure::Usage(format!("{metric}: {expected}, found {value:?}")))?;
    execute_study(
        common,
        &loader.load_fit_check(),
        &Calibration { source: loader.source(), scenario, plan: Arc::new(model.plan), measure: metric, measured },
    )
}
