//! Faults that affect only application traffic.

use crate::plan::Plan;
use serde::{Deserialize, Serialize};

/// A fault that affects the requests from application clients to pods. The fault has no effect if the plan has no
/// application traffic.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TrafficFault {
    /// The load balancer controller is down: no target is registered or deregistered, and no pod's readiness gate
    /// passes.
    ControllerDown,
    /// Load balancer health checks fail regardless of the target's health. Holds the fraction of checks that fail, 0
    /// to 1.
    ChecksFail(f64),
    /// A workload's pods respond slowly or with errors.
    Impairment {
        /// The index of the affected workload in [`Plan::deployments`].
        deployment: usize,
        /// The factor by which the time to process a request is multiplied; at least 1.
        slowdown: f64,
        /// The fraction of requests that fail with HTTP 500, 0 to 1.
        errors: f64,
    },
}

impl TrafficFault {
    /// Describes the fault for reports.
    pub(crate) fn describe(&self, plan: &Plan) -> String {
        let percent = |fraction: f64| (fraction * 1e4).round() / 100.0;
        match *self {
            Self::ControllerDown => "load balancer targets cannot be registered or deregistered".to_owned(),
            Self::ChecksFail(fraction) => format!("{} % of load balancer health checks fail", percent(fraction)),
            Self::Impairment { deployment, slowdown, errors } => {
                let slow = (slowdown > 1.0).then(|| format!("responds {slowdown} times slower"));
                let fails =
                    (errors > 0.0 || slow.is_none()).then(|| format!("fails {} % of its requests", percent(errors)));
                let effects: Vec<String> = slow.into_iter().chain(fails).collect();
                format!("{} {}", plan.workload_name(deployment), effects.join(" and "))
            }
        }
    }
}
