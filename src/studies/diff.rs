//! Compares a cluster before and after a change, over the same incidents and with the same random numbers.
//!
//! The cluster before the change is the *old side*, and the cluster after it is the *new side*. An *incident* is a
//! scenario that both sides run, such as a zone outage. The result for one incident has one table line for each
//! compared metric.
//!
//! ```text
//!   Comparison -> two models per incident -> paired runs -> compared metrics -> responsible changes -> StudyResult
//! ```
//!
//! Each replication is repeated with the faults in every zone. The worst zone before the change is then compared with
//! the worst zone after it. Comparing one fixed zone would be misleading, because a harmless change can move the only
//! replica of a service into that zone.
//!
//! | Files | Contents |
//! | --- | --- |
//! | `incidents`, `pinned_scenario` | the incidents, and their models before and after the change |
//! | `derived_incidents` | the services and the incidents of an audit that the change can affect |
//! | `existing_volumes`, `prefix_delegation`, `presence`, `renames` | what carries over from the running cluster |
//! | `metric_selection`, `metric`, `impairment` | the metrics that are compared for an incident |
//! | `incident_comparison`, `runs` | the runs of an incident |
//! | `first_look` | the incidents that may end after a few replications |
//! | `classification`, `statistics`, `limits`, `cost` | the tests for a regression and for a change in cost |
//! | `margins` | the margins of memory and startup time |
//! | `transitions` | when applying the change fails, and how to apply it safely |
//! | `acceptance`, `trade_offs` | the regressions that pass |
//! | `attribution`, `delta_debugging` | the search for the responsible changes |
//! | `removals`, `defects` | the broken references, unchecked deletions and new defects |
//! | `environments` | one result for the environments that a change touches |
//! | `output`, `headline`, `table_lines`, `caveats`, `new_warnings` | the result |

mod acceptance;
mod attribution;
mod caveats;
mod classification;
mod cost;
mod defects;
mod delta_debugging;
mod derived_incidents;
mod environments;
mod existing_volumes;
mod first_look;
mod headline;
mod impairment;
mod incident_comparison;
mod incidents;
mod limits;
mod margins;
mod metric;
mod metric_selection;
mod new_warnings;
mod output;
mod pinned_scenario;
mod prefix_delegation;
mod presence;
mod removals;
mod renames;
mod runs;
mod statistics;
mod table_lines;
mod trade_offs;
mod transitions;

pub use environments::EnvironmentDiffs;
pub use limits::{CostLimit, Limits};

use super::shared::Source;
use super::shared::cluster_incidents::SCENARIO;
use super::{StudyDefinition, StudyResult};
use crate::runs::{PlannedRuns, Runner};
use crate::studies::shared::observer::Observer;
use crate::{RunOptions, StoppingRule, Store};
use derived_incidents::ClusterAtRest;
use first_look::FirstLook;
use incident_comparison::IncidentResult;
use incidents::{Incident, IncidentLoader};
use scenarios::{Comparison, InputErrors, Suite};
use sim_eks::objects::Defect;
use sim_study::StudyError;

/// The scenarios in which a [`Diff`] runs the cluster before and after the change.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct DiffScenarios {
    /// A benchmark suite. Scenarios that apply to the cluster neither before nor after the change are skipped.
    pub suite: Option<Suite>,
    /// Built-in scenarios and scenario files.
    pub named: Vec<String>,
    /// The paths of the two compared files, before and after the change. This is set only if they are scenario files.
    /// Any faults or scheduled changes that they define are simulated as one more incident.
    pub of_sides: Option<[String; 2]>,
    /// Whether to run the incidents of an audit that the change can reach. A `suite` implies this.
    pub follows_change: bool,
    /// Whether to run all those incidents, and to compare all services, whatever the change can reach.
    pub is_exhaustive: bool,
}

impl DiffScenarios {
    fn first_chosen(&self) -> Option<&str> {
        let of_suite = self.suite.iter().flat_map(|suite| suite.questions).map(|question| question.name);
        self.named.iter().map(String::as_str).chain(of_suite).next()
    }

    fn has_derived_incidents(&self) -> bool {
        self.follows_change || self.is_exhaustive || self.suite.is_some()
    }
}

/// A study that finds the incidents that a change to the cluster makes worse or better, and the part of the change that
/// is responsible.
#[derive(Clone)]
pub struct Diff<'s> {
    comparison: &'s Comparison,
    /// The command-line settings that apply both before and after the change. The manifests and other imported files
    /// are taken from `comparison` instead.
    source: Source<'s>,
    /// Those settings without the ones that fit only a scenario that the user has chosen.
    sets_at_rest: Vec<String>,
    limits: Limits,
    /// The incidents, starting with normal operation. Empty if there is no cluster to simulate before or after the
    /// change, or if the change breaks a reference.
    incidents: Vec<Incident>,
    /// The cluster without an incident. `None` unless the cluster exists both before and after the change, and the
    /// change alters its model.
    at_rest: Option<ClusterAtRest>,
    /// Whether `incidents` has the derived incidents, and not only the scenarios that the user names.
    has_derived_incidents: bool,
    /// What is wrong after the change before any incident.
    defects: Vec<Defect>,
}

impl<'s> Diff<'s> {
    /// Loads every scenario for the cluster before and after the change. `source` has the settings that apply to both.
    ///
    /// # Errors
    /// Returns all input errors if no scenario loads for one version of the cluster, or if a named scenario loads for
    /// neither version.
    pub fn new(
        comparison: &'s Comparison,
        source: Source<'s>,
        scenarios: &DiffScenarios,
        limits: Limits,
    ) -> Result<Self, InputErrors> {
        let (has_derived_incidents, chosen) = (scenarios.has_derived_incidents(), scenarios.first_chosen());
        let sets_at_rest = match chosen {
            Some(_) => incidents::settings_at_rest(comparison, source),
            None => Some(source.sets.to_vec()),
        };
        let for_defects = chosen.filter(|_| sets_at_rest.is_none()).unwrap_or(SCENARIO);
        let sets_at_rest = sets_at_rest.unwrap_or_else(|| source.sets.to_vec());
        let defects = defects::of_change(comparison, Source { sets: &sets_at_rest, ..source }, for_defects);
        // The new model would lack the broken routes and calls, and so look healthier and cheaper than the cluster.
        if !comparison.broken_references().is_empty() {
            return Ok(Diff {
                comparison,
                source,
                sets_at_rest,
                limits,
                incidents: Vec::new(),
                at_rest: None,
                has_derived_incidents,
                defects,
            });
        }
        let loader = IncidentLoader::new(comparison, source, &sets_at_rest, scenarios.is_exhaustive);
        let (incidents, at_rest) = (loader.load_all(scenarios)?, loader.at_rest);
        Ok(Diff { comparison, source, sets_at_rest, limits, incidents, at_rest, has_derived_incidents, defects })
    }

    /// Returns whether any scenario has to be simulated. This is false if the change leaves all models as they were.
    pub fn needs_runs(&self) -> bool {
        self.incidents.iter().any(Incident::needs_simulation)
    }

    fn run_incidents(&self, runner: &Runner<'_>) -> Result<Vec<IncidentResult>, StudyError> {
        let mut diff = self.clone();
        let at_rest = diff.at_rest.as_mut().filter(|_| self.has_derived_incidents && self.needs_runs());
        let first_look = at_rest.map(|at_rest| FirstLook::of(at_rest, runner)).transpose()?.flatten();
        let first_look = first_look.filter(|_| !matches!(runner.options.runs, StoppingRule::Exactly(_)));
        let mut rows = runner.parallel_map(&self.incidents, |incident| {
            diff.run_incident(incident, first_look.as_ref().and_then(|it| it.replications_to_pass(incident)), runner)
        })?;
        diff.mark_trade_offs(&mut rows, runner)?;
        Ok(rows)
    }
}

impl StudyDefinition for Diff<'_> {
    fn work(&self, study: &RunOptions<'_>) -> PlannedRuns {
        let mut tasks = Vec::new();
        for incident in self.incidents.iter().filter(|incident| incident.needs_simulation()) {
            let first = self.replications_per_interim_analysis(incident, study)[0];
            tasks.extend(incident.models.iter().flatten().flat_map(|model| runs::zone_tasks(model, first, study)));
        }
        PlannedRuns::of_independent_tasks(tasks)
    }

    fn answer(&self, study: &RunOptions<'_>, _: Observer<'_>) -> Result<StudyResult, StudyError> {
        // An inconclusive incident is evaluated again with more replications, which reuses the earlier runs. So keep
        // the runs in memory if the study does not store them already.
        let memory_store = Store::default();
        let runner_study = RunOptions { finished: Some(study.finished.unwrap_or(&memory_store)), ..*study };
        let runner = Runner::new(&runner_study)?;
        let rows = self.run_incidents(&runner)?;
        // The user's scenarios may show only the downside of a trade-off, so look for its benefit in the derived
        // incidents.
        if !self.has_derived_incidents
            && !self.comparison.edits_only_workloads()
            && trade_offs::has_only_small_losses(&rows)
        {
            let mut wider = self.clone();
            let named: Vec<&str> =
                self.incidents[1..].iter().filter_map(|it| Some(&*it.newest_model()?.scenario)).collect();
            wider.incidents.extend(
                IncidentLoader::new(self.comparison, self.source, &self.sets_at_rest, false).load_derived(&named),
            );
            let rows = wider.run_incidents(&runner)?;
            if rows.iter().any(|row| row.trade_off.is_some()) {
                return Ok(wider.build_output(&rows, study));
            }
        }
        Ok(self.build_output(&rows, study))
    }
}
