//! The results of extra runs that were made after the verdict was known. Storing these results lets a report be
//! rendered again without running the simulation.

use serde::{Deserialize, Serialize};
use sim_eks::Record;
use sim_study::{Estimate, VerdictStatus};

/// The results of extra runs that were made after the verdict was known.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct FollowUp {
    /// Full records of runs that missed an objective, without their time series. If no run in `RunResults::records`
    /// misses an objective that is missed overall, the worst run for that objective is stored here.
    pub missed_runs: Vec<Record>,
    /// The results of injecting the same faults into each of the other zones. Empty if the faults do not target a
    /// single zone, or if the extra runs would take too long.
    pub other_zones: Vec<TrialSummary>,
    /// The result of the search for a fix; `None` if there was no search.
    pub fix: Option<Fix>,
}

/// The result of a quick search for a configuration change that improves the results of the objectives.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fix {
    /// The search found at least one change that helps. The fields describe the best change.
    Found {
        /// The change's name, and the objectives that it improves.
        change: TrialSummary,
        /// The `--set` arguments that apply the change.
        sets: Vec<String>,
        /// The additional monthly cost, in US dollars.
        usd_a_month: f64,
    },
    /// No change helped.
    NotFound {
        /// The number of changes that were tried.
        tried: usize,
    },
}

/// A summary of the runs of a modified plan, such as a plan with a suggested fix or with the fault in another zone.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TrialSummary {
    /// The name of the zone in which the fault was injected, or of the change that was tried.
    pub name: String,
    /// The number of runs of the modified plan.
    pub runs: u32,
    /// The verdict and the estimated value of each objective.
    pub figures: Vec<Figure>,
    /// The main cause of the verdict, as a clause. The cause is taken from the diagnosis of the objective that decides
    /// the verdict. A fix has no diagnosis, and states its price and its drawbacks here.
    pub why: Option<String>,
}

/// The verdict and the estimated value of one objective.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Figure {
    /// The verdict on the objective.
    pub outcome: VerdictStatus,
    /// The estimate of the objective's metric.
    pub estimate: Estimate,
}

impl FollowUp {
    /// Returns whether no extra runs were made.
    pub(crate) fn is_empty(&self) -> bool {
        *self == FollowUp::default()
    }
}

impl TrialSummary {
    /// Returns the result of the objective whose metric is named `metric`.
    pub(crate) fn objective_result(&self, metric: &str) -> Option<&Figure> {
        self.figures.iter().find(|figure| figure.estimate.name == metric)
    }
}
