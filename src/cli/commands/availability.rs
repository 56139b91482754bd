//! `ekssim availability`: estimates a cluster's yearly downtime and its causes.

use super::execution::execute_study;
use super::known_metrics::KnownMetrics;
use super::model_loader::{ModelLoader, NO_INCIDENT_SCENARIO};
use crate::cli::arguments::Availability;
use crate::cli::exit::{Completion, Failure};
use crate::studies::{self, incidents_of_year};
use sim_study::years::Rate;

/// The metric for the fraction of failed connections to services.
const FAILED_CONNECTIONS_METRIC: &str = "workload.connections.failed";

/// Estimates and prints the yearly downtime.
///
/// # Errors
/// If the input is invalid, the command is interrupted, or I/O fails.
pub fn availability(arguments: &Availability) -> Result<Completion, Failure> {
    arguments.common.reject_verdict_options("availability")?;
    let scenario_args = arguments.common.with_scenario(NO_INCIDENT_SCENARIO);
    let loader = ModelLoader::new(&scenario_args)?;
    let model = loader.load(&[])?;
    let metric = arguments.measure.as_deref().unwrap_or(studies::Availability::SERVICE_AVAILABILITY);
    if metric != studies::Availability::SERVICE_AVAILABILITY {
        check_run_metric(metric, &KnownMetrics::discover(&model)?)?;
    }
    let rollouts = arguments.rollouts.map(|rate| ("rollout".to_owned(), Rate::known(rate)));
    let custom_rates: Vec<_> = arguments.rates.iter().cloned().chain(rollouts).collect();
    let incidents = incidents_of_year(&loader.source(), &custom_rates)?;
    let study = studies::Availability { keep: arguments.keep, measure: metric.to_owned(), incidents };
    execute_study(&arguments.common, &loader.load_fit_check(), &study)
}

/// Checks that the cluster's runs have a metric with this name, and that downtime can be computed from it.
fn check_run_metric(name: &str, known_metrics: &KnownMetrics) -> Result<(), Failure> {
    let metric = known_metrics.find(name)?;
    if name != FAILED_CONNECTIONS_METRIC && !name.split('.').any(|part| part == "availability") {
        let allowed = "an availability metric, such as workload.NAME.availability or api.availability";
        return Err(Failure::Usage(format!(
            "--metric: expected {FAILED_CONNECTIONS_METRIC} or {allowed}, found {name}"
        )));
    }
    if metric.value.is_none() {
        return Err(Failure::Usage(format!("--metric {name}: this metric has no value for this cluster")));
    }
    Ok(())
}
