//! What a cluster loses if a zone fails at the peak and nothing can be launched. A size that counts on launches hides that.

use super::Source;
use crate::runs::Runner;
use crate::runs::trial::Task;
use crate::{RunOptions, StoppingRule};
use reports::Cell;
use sim_eks::quantity::counted;
use sim_eks::record::PUBLIC_TIME_LOST;
use sim_study::{StudyError, Unit};
use std::sync::Arc;

const SCENARIO: &str = "incidents/capacity";
/// The shortage of that scenario is one of EC2. This keeps Fargate from starting a pod until the run ends.
const NO_FARGATE_LAUNCHES: &str = "fargate.placement_time=1h";
/// Ten minutes after the fault, every lost pod has been evicted.
const DURATION: &str = "duration=15m";
const REPLICATIONS: u32 = 2;

/// The means of the worst zone, ten minutes after its loss.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LossWithoutLaunches {
    pub pending_pods: f64,
    /// `None` without a public service or traffic.
    pub time_lost_s: Option<f64>,
}

impl LossWithoutLaunches {
    /// Returns `None` for a cluster that the scenario cannot load.
    pub fn measure(source: Source<'_>, options: &RunOptions<'_>) -> Result<Option<Self>, StudyError> {
        let sets = [NO_FARGATE_LAUNCHES, DURATION].map(str::to_owned);
        let Ok(mut model) = source.model_variation(SCENARIO, &sets) else { return Ok(None) };
        model.objects.daily_load.judges_quiet_hour = false;
        let runs = if options.runs == StoppingRule::Exactly(1) { 1 } else { REPLICATIONS };
        let task = Task::new(&Arc::new(model), options).with_all_metrics().with_exact_runs(runs).without_case_details();
        let trial = Runner::new(options)?.run_task(&task)?;
        let worst = |metric: &str| {
            let zones = std::iter::once(&trial.findings).chain(trial.other_zones.iter().map(|zone| &zone.findings));
            zones.filter_map(|findings| Cell::measured(findings, metric).value).reduce(f64::max)
        };
        let time_lost_s = worst("traffic.time_lost").or_else(|| worst(PUBLIC_TIME_LOST));
        Ok(Some(LossWithoutLaunches { pending_pods: worst("pods.pending.end").unwrap_or(0.0), time_lost_s }))
    }

    /// Returns a phrase such as `4 pods Pending, 12 s lost`.
    pub fn describe(self) -> String {
        let pods = format!("{} Pending", counted(self.pending_pods.round() as usize, "pod"));
        match self.time_lost_s {
            Some(seconds) => format!("{pods}, {} lost", reports::show_value(Unit::Seconds, seconds.round())),
            None => pods,
        }
    }
}
