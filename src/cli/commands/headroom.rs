//! `ekssim headroom`: finds how far a cluster can grow, and what breaks first.

use super::execution::execute_study;
use super::model_loader::ModelLoader;
use super::run::format_run_command;
use crate::cli::arguments;
use crate::cli::exit::{Completion, Failure};
use crate::studies::{FitCheck, Headroom};

/// Prints the limits of the user's cluster.
///
/// # Errors
/// If the input is invalid or missing, the command is interrupted, or I/O fails.
pub fn headroom(arguments: &arguments::Headroom) -> Result<Completion, Failure> {
    let (common, inputs) = (&arguments.common, &arguments.common.inputs);
    if inputs.input_files.filenames.is_empty() {
        return Err(Failure::Usage("headroom needs your cluster and workloads; pass their directory, as in `ekssim headroom .`, or add them with -f".to_owned()));
    }
    if !inputs.additions.faults.is_empty() || !inputs.additions.changes.is_empty() {
        return Err(Failure::Usage(
            "headroom takes no faults. For a lost zone, use --zone-lost, and for other failures `ekssim size`"
                .to_owned(),
        ));
    }
    if common.replication_rule().is_some() {
        return Err(Failure::Usage(
            "headroom replays each load once. To choose the runs of the growing cluster, use --set replications=N"
                .to_owned(),
        ));
    }
    common.reject_verdict_options("headroom")?;
    if inputs.sets.iter().any(|set| set.split('=').next().is_some_and(|key| key.trim() == "growth")) {
        return Err(Failure::Usage("headroom varies the growth itself; ask for one with --traffic-grows".to_owned()));
    }
    if inputs.sets.iter().any(|set| set.split('=').next().is_some_and(|key| key.trim() == "load_step")) {
        return Err(Failure::Usage("headroom varies the step itself; ask for one with --step".to_owned()));
    }
    if let Some(step) = arguments.step.filter(|step| *step <= 1.0) {
        return Err(Failure::Usage(format!("--step: expected a factor above 1, such as 2x, found {step}")));
    }
    let scenario_args = common.with_scenario(Headroom::SCENARIO);
    let loader = ModelLoader::new(&scenario_args)?;
    let format_command = |sets: &[String]| {
        let mut inputs = inputs.clone();
        inputs.sets.extend_from_slice(sets);
        format_run_command(Headroom::SCENARIO, &inputs)
    };
    let mut study = Headroom::new(loader.source(), arguments.traffic_growth, &format_command)?;
    if let Some(factor) = arguments.step {
        study = study.with_step(factor);
    }
    if arguments.zone_lost {
        study = study.with_zone_lost();
    }
    execute_study(common, &FitCheck::default(), &study)
}
