//! Validates metric names from the command line against the metrics that a model produces.

use crate::cli::exit::Failure;
use scenarios::hints::metric_hint;
use sim_eks::{Model, Plan, Run};
use sim_kernel::SimDuration;
use sim_study::{Metric, ReplicableModel};
use std::sync::Arc;

/// The metrics of a model, with their values shortly after the warm-up.
pub(super) struct KnownMetrics(Vec<Metric>);

impl KnownMetrics {
    /// Simulates the model's warm-up and up to two more minutes, to find out which metrics the model produces.
    pub fn discover(model: &Model) -> Result<KnownMetrics, Failure> {
        let duration = model.duration.min(model.warm_up + SimDuration::from_secs(120));
        let shortened = Arc::new(model.with_plan(Plan { duration, ..model.plan.clone() }));
        let mut run = Run::of_model(&shortened, 1, 0);
        run.run_until(shortened.end()).map_err(|stuck| Failure::Internal(stuck.to_string()))?;
        Ok(KnownMetrics(run.finish().measures))
    }

    /// Returns the metric with this name, or an error that suggests the closest match.
    pub fn find(&self, name: &str) -> Result<&Metric, Failure> {
        self.0.iter().find(|metric| metric.name == name).ok_or_else(|| {
            let hint = metric_hint(name, &Vec::from_iter(self.0.iter().map(|metric| &*metric.name)));
            Failure::Usage(format!("{name}: this run has no such metric{hint}"))
        })
    }
}
