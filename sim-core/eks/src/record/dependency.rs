//! The outages of dependencies, which are databases and other services outside the cluster.

use super::FailureCause;
use crate::measures::dependency::EACH_DEPENDENCY;
use crate::objects::Dependency;
use serde::{Deserialize, Serialize};
use sim_kernel::{SimDuration, SimTime};

/// The name of the metric for the longest downtime of any dependency.
pub const DEPENDENCY_DOWNTIME: &str = "dependency.downtime";

/// The outages of one dependency in one run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct DependencyRecord {
    /// The dependency's name.
    pub name: String,
    /// The dependency's server index, as used in the `to` and `at` fields of [`super::FailedRequests`]. The
    /// dependencies are numbered after the plan's own servers.
    pub server: usize,
    /// The zone of the dependency's primary instance at the start of the run; `None` for a regional service.
    pub zone: Option<String>,
    /// The outages, in time order.
    pub outages: Vec<DependencyOutage>,
}

/// A period in which clients could not use a dependency.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct DependencyOutage {
    /// The cause of the outage.
    pub cause: OutageCause,
    /// The zone of the primary that was lost.
    pub zone: Option<String>,
    /// The time at which the outage started.
    pub from: SimTime,
    /// The last time at which the dependency resumed accepting writes; `None` if the dependency still rejected writes
    /// at the end of the run.
    pub restored: Option<SimTime>,
    /// The time at which clients could use the dependency again; `None` if the outage lasted until the end of the run.
    pub until: Option<SimTime>,
    /// Whether a failover began.
    pub fails_over: bool,
    /// The zone of the standby that was promoted.
    pub promoted: Option<String>,
    /// Whether clients kept failing after the dependency's recovery mainly because they reused dead connections, rather
    /// than because of a stale DNS record.
    pub kept_dead_connections: bool,
    /// The IDs of the outage's timeline events.
    pub events: Vec<u32>,
}

/// The reason why a dependency stopped accepting writes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum OutageCause {
    /// The primary's zone lost power.
    #[default]
    ZoneDown,
    /// The primary's zone was cut off from the others.
    ZoneCutOff,
    /// The fault `dependency.failover` made the primary instance fail.
    PrimaryFailed,
    /// The fault `dependency.down` kept the dependency unavailable.
    HeldDown,
    /// Network ACLs cut off the primary's subnet.
    SubnetDisrupted,
}

impl DependencyOutage {
    /// Returns the outage's duration from the clients' point of view. An ongoing outage counts until `end`, the end of
    /// the run.
    pub fn length(&self, end: SimTime) -> SimDuration {
        self.until.unwrap_or(end).saturating_since(self.from)
    }
}

/// Describes why calls to a dependency fail, such as `dependency db is unreachable`.
pub fn dependency_failure_in_words(cause: FailureCause, name: &str) -> String {
    match cause {
        FailureCause::ZoneDark | FailureCause::Network | FailureCause::NodeUnreachable => {
            format!("dependency {name} is unreachable")
        }
        FailureCause::PortClosed | FailureCause::PodKilled => format!("dependency {name} refuses connections"),
        _ => super::failure_in_words(cause, name),
    }
}

/// Whether a metric is about dependencies.
pub fn is_about_dependencies(metric: &str) -> bool {
    metric.starts_with("dependency.")
}

/// Returns the names of the metrics that a run reports for `dependencies`.
pub fn dependency_measures(dependencies: &[Dependency]) -> Vec<String> {
    let per_dependency = dependencies
        .iter()
        .flat_map(|dependency| EACH_DEPENDENCY.iter().map(|row| row.name.replace('*', &dependency.name)));
    dependencies.first().map(|_| DEPENDENCY_DOWNTIME.to_owned()).into_iter().chain(per_dependency).collect()
}
