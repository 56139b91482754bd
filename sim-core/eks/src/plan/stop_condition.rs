//! When an experiment is called off, as by a stop condition of AWS Fault Injection Service.

use super::victims::percent;
use crate::quantity::show_duration;
use serde::{Deserialize, Serialize};
use sim_kernel::SimDuration;

/// An alarm that ends the faults in force, and cancels those to come.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct StopCondition {
    /// What it watches.
    pub metric: StopMetric,
    /// The threshold, 0 to 1.
    pub below: f64,
    /// The time between two data points; not zero.
    pub period: SimDuration,
    /// How long every data point must be below the threshold.
    pub lasting: SimDuration,
}

/// What a stop condition watches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StopMetric {
    /// The share that was answered, of the clients' requests that ended in a period.
    Requests,
    /// The share of the wanted replicas that serve at the end of a period.
    Replicas,
}

impl StopCondition {
    /// `traffic.availability is below 95 % for 2m`.
    pub fn describe(self) -> String {
        let measure = match self.metric {
            StopMetric::Requests => "traffic.availability",
            StopMetric::Replicas => "workload.availability",
        };
        format!("{measure} is below {} for {}", percent(self.below), show_duration(self.lasting))
    }
}
