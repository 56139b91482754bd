//! `ekssim sweep SCENARIO PATH=VALUES...`: runs a scenario over ranges of settings.

use super::axes::{Axis, check_same_objective_metrics, combinations, format_overrides};
use super::execution::execute_scenario_study;
use super::known_metrics::KnownMetrics;
use super::model_loader::ModelLoader;
use crate::arguments::Sweep;
use crate::exit::{Completion, Failure};
use ekssim::studies::{self, Combination};
use sim_eks::plan::WorkloadCall;
use sim_eks::{Model, Plan};
use std::sync::Arc;

/// Runs a scenario with each combination of the given values.
///
/// # Errors
/// If the input is invalid, the command is interrupted, or I/O fails.
pub fn sweep(arguments: &Sweep) -> Result<Completion, Failure> {
    let axes = arguments.paths.iter().map(|path| Axis::parse(path)).collect::<Result<Vec<_>, _>>()?;
    let scenario_args = arguments.common.with_scenario(&arguments.scenario);
    let mut loader = ModelLoader::new(&scenario_args)?;
    loader.equalize_durations(
        &combinations(&axes)?.iter().map(|settings| format_overrides(settings)).collect::<Vec<_>>(),
    )?;
    let (mut cases, mut objects) = (Vec::new(), Vec::new());
    for settings in combinations(&axes)? {
        let sets = format_overrides(&settings);
        let model = loader.load_variation(&sets)?;
        cases.push(Combination { name: sets.join(" "), settings, plan: Arc::new(model.plan) });
        objects.push(model.objects);
    }
    check_same_objective_metrics(cases.iter())?;
    let (last, last_objects) = cases.last().zip(objects.last()).expect("every axis has a value");
    if !arguments.measures.is_empty() {
        let known = KnownMetrics::discover(&Model::new(Plan::clone(&last.plan), last_objects.clone()))?;
        arguments.measures.iter().try_for_each(|name| known.find(name).map(drop))?;
    }
    let title = last.plan.title.clone();
    // A sweep over a client's settings shows how much of its load is served.
    let swept_clients = last.plan.workloads.iter().filter(|client| client.does != WorkloadCall::Watch);
    let swept_clients = swept_clients.filter(|_| axes.iter().any(|axis| axis.path.starts_with("clients")));
    let rates =
        swept_clients.take(1).flat_map(|client| ["offered", "rate"].map(|it| format!("client.{}.{it}", client.name)));
    let measures =
        arguments.measures.iter().cloned().chain(rates.filter(|it| !arguments.measures.contains(it))).collect();
    let sweep = studies::Sweep { title, measures, combinations: cases };
    execute_scenario_study(
        &arguments.common,
        Some(&arguments.scenario),
        &loader.load_fit_check(),
        &sweep.with_objects(objects),
    )
}
