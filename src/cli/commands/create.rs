//! `ekssim create --cluster FILE`: simulates `eksctl create cluster` and prints its timeline.

use crate::cli::arguments::{Create, EXACT_OVERRIDE, TableOrJson, env_lookup};
use crate::cli::exit::{Completion, Failure};
use crate::cli::signals::Signals;
use crate::cli::terminal;
use reports::{CreationRun, Style, creation_json, creation_text};
use scenarios::{Extras, Request};
use sim_eks::{Model, Run};
use sim_kernel::SimTime;
use sim_study::ReplicableModel;
use std::sync::Arc;

/// The number of equal time slices in which a run is simulated. After each slice, the run stops if the simulated eksctl
/// command has finished.
const TIME_SLICES: u64 = 120;

/// Simulates the creation of a cluster, and prints the duration of each task and the resulting resources.
///
/// # Errors
/// If the input is invalid, the command is interrupted, or stdout cannot be written. If the simulated creation fails,
/// this function returns [`Completion::ObjectiveMissed`] instead of an error.
pub fn create(arguments: &Create) -> Result<Completion, Failure> {
    let variables = env_lookup(arguments.env);
    let imported = arguments.input_files.import(variables)?;
    let signals = Signals::install_handlers()?;
    let faults = arguments.faults.iter().map(|fault| format!("faults+={fault}"));
    let exact = arguments.exact.then(|| EXACT_OVERRIDE.to_owned());
    let sets: Vec<String> = faults.chain(exact).chain(arguments.sets.iter().cloned()).collect();
    let request =
        Request { scenario: "create", cluster: arguments.cluster.as_deref(), sets: &sets, still: arguments.no_jitter };
    let extras = Extras { variables, imported: imported.as_ref(), ..Extras::default() };
    let model = Arc::new(scenarios::load_creation(&request, extras)?);
    let mut runs = Vec::new();
    for replication in 0..arguments.replications {
        runs.push(simulate_creation(&model, arguments.seed, replication)?);
        if let Some(interrupted) = signals.interruption() {
            return Err(interrupted);
        }
    }
    let text = match arguments.format {
        TableOrJson::Json => creation_json(&model, arguments.seed, &runs),
        TableOrJson::Table => {
            let style = Style { colour: terminal::stdout_has_color(), width: terminal::width_capped_at(140) };
            creation_text(&model, arguments.seed, &runs, style)
        }
    };
    terminal::print(&text)?;
    let is_ready = |run: &CreationRun| run.record.ended.is_some() && run.record.failure.is_empty();
    Ok(if runs.iter().all(is_ready) { Completion::Success } else { Completion::ObjectiveMissed })
}

/// Simulates one `eksctl create cluster` until it succeeds or fails.
fn simulate_creation(model: &Arc<Model>, seed: u64, replication: u32) -> Result<CreationRun, Failure> {
    let mut run = Run::of_model(model, seed, replication);
    let mut record = run.creation();
    for slice in 1..=TIME_SLICES {
        if record.as_ref().is_some_and(|record| record.ended.is_some()) {
            break;
        }
        let until = SimTime::from_nanos(model.duration.as_nanos() / TIME_SLICES * slice);
        run.run_until(until).map_err(|stuck| Failure::Internal(stuck.to_string()))?;
        record = run.creation();
    }
    let record = record.ok_or_else(|| Failure::Internal("a plan without a creation was created".to_owned()))?;
    Ok(CreationRun { replication, record })
}
