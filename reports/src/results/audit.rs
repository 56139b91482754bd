//! The data of `ekssim audit`, which `result.json` stores under the key `audit`. The page and SARIF are rendered from it.

use crate::results::StudyResult;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The heading of the table that has the edits of each weakness.
pub const FIX_TABLE: &str = "fix for";

/// The services, the incidents, and what the incidents do to the services.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct AuditData {
    /// Every service and dependency that has a limit.
    pub services: Vec<AuditedService>,
    /// Every incident that was considered on its own, as opposed to in a pair.
    pub incidents: Vec<AuditedIncident>,
    /// The root causes of the findings, the most harmful first.
    pub weaknesses: Vec<Weakness>,
    /// One entry for each combination of a service and a minimal set of incidents that harms it.
    pub findings: Vec<AuditFinding>,
    /// The outages that stay within the service's downtime limit. Covers single incidents, but not pairs.
    pub within_limit: Vec<OutageWithinLimit>,
    /// What the audit did not test, as sentences without a final period.
    pub not_covered: Vec<String>,
    /// Whether SARIF leaves out the accepted weaknesses, instead of marking them as suppressed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub omits_accepted: bool,
}

/// A service or dependency.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct AuditedService {
    /// A service as `namespace/name`, or the name of a dependency.
    pub name: String,
    /// Whether the service takes traffic from outside the cluster.
    pub is_public: bool,
    /// The downtime limit in seconds.
    pub limit_s: f64,
}

/// A failure or a routine operation.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct AuditedIncident {
    /// The name, such as `zone-outage` or `node-upgrade:general`.
    pub name: String,
    /// A noun phrase, such as `a zone outage`.
    pub title: String,
    /// The number of runs with this incident alone.
    pub runs: u32,
}

/// A root cause.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Weakness {
    /// The name that a team uses to mark the weakness as accepted, such as `single-replica:shop/payments`.
    pub name: String,
    /// The kind of cause, such as `single-replica`.
    pub cause: String,
    /// A clause that states the weakness.
    pub title: String,
    /// A sentence that describes the incidents and their impact, without a final period.
    pub effect: String,
    /// The file and line to change, such as `web.yaml:12`; `None` if unknown.
    pub source: Option<String>,
    /// The `ekssim run` command that reproduces the worst finding.
    pub command: String,
    /// The changes that remove the weakness, or the reason why there are none, without a final period.
    pub fix: String,
    /// Whether the cause and its harm are gone when the cluster is audited again with all suggested changes applied.
    pub is_fixed: bool,
    /// What the suggested changes do to the weakness.
    pub with_changes: FixEffect,
    /// Whether the weakness makes the verdict MISSED. False if, for example, it is accepted or needs two failures.
    pub decides: bool,
    /// Whether an earlier release let it pass, because it harms only background services in the subnet cut.
    pub is_background: bool,
    /// Whether its harm was seen, but too rarely to show that a limit is missed.
    pub is_rare: bool,
    /// The warning about an admission policy that may remove the weakness.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub doubt: Option<String>,
    /// The team's reason for accepting the weakness.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accepted: Option<String>,
    /// The replay of the worst finding. Only the first few weaknesses have one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replay: Option<Value>,
}

/// The effect of an audit's changes on one weakness.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FixEffect {
    /// The cause and its harm are gone.
    Removed,
    /// The cause is still there, but no longer does harm.
    Masked,
    /// The harm is smaller.
    Improved,
    /// The harm is about the same, or no change was searched for.
    #[default]
    Unchanged,
}

/// The impact of a minimal set of incidents on one service.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct AuditFinding {
    /// The service. For an operation that never finishes, it is the service that blocks the operation.
    pub service: String,
    /// The names of one or two incidents. The second of a pair, such as `no-new-nodes`, might not appear in
    /// [`AuditData::incidents`].
    pub incidents: Vec<String>,
    /// The kind of harm.
    pub harm: Harm,
    /// The longest downtime in any run, in seconds.
    pub downtime_s: f64,
    /// Whether the service was still down at the end of that run.
    pub is_unfinished: bool,
    /// The estimated fraction of pod placements in which the incidents cause this harm.
    pub chance: f64,
    /// The sentences that trace the failure to its root cause, without a final period.
    pub explanation: String,
    /// The `ekssim run` command that reproduces the finding.
    pub command: String,
    /// The [`Weakness::name`] of the root cause.
    pub weakness: String,
    /// Whether the finding is excluded from the verdict because it needs two failures or the loss of a node group.
    pub is_secondary: bool,
    /// See [`Weakness::is_background`].
    pub is_background: bool,
    /// Whether the harm was seen too rarely to show that a limit is missed.
    pub is_rare: bool,
    /// Whether the finding makes the verdict MISSED; `None` in the results of earlier releases.
    pub decides: Option<bool>,
    /// The findings for the same incidents and service that have other root causes. None has a longer downtime than
    /// this finding, unless it is rare.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_causes: Vec<AuditFinding>,
}

/// A kind of harm.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Harm {
    /// The service is down for longer than its limit.
    #[default]
    Outage,
    /// A rollout or upgrade never finishes.
    BlockedOperation,
    /// A routine operation fails requests, or some fail in normal operation.
    LostRequests,
    /// A store loses its data when its pod is replaced.
    LostData,
    /// Pods stay Pending indefinitely, whether or not their service is up.
    StrandedPods,
    /// Containers are killed or crash, and no outage is known to follow.
    Restarts,
    /// The input shows a defect before any incident, and no outage was simulated for it.
    Defect,
    /// DNS lookups fail.
    FailedLookups,
    /// Pods of a DaemonSet cannot start.
    BlockedPods,
    /// An upgrade is refused, or cannot be completed.
    RefusedOperation,
    /// New pods may get requests before they can answer.
    EarlyRequests,
    /// A rollout can leave all replicas in one zone.
    LostSpread,
    /// A Job or bare pod fails permanently.
    LostWork,
    /// A node's CPU is saturated for long in normal operation.
    SaturatedCpu,
    /// Replicas are missing for long, while their service stays up.
    MissingReplicas,
    /// Healthy zones cannot reach the internet.
    LostEgress,
    /// The service is down if it needs one that it probably calls.
    ProbableOutage,
    /// The service is mostly up, but loses more time than its limit.
    LostTime,
    /// The service misses its latency target in normal operation.
    SlowRequests,
    /// A declared client cannot reach the Kubernetes API while a zone is down.
    LostAccess,
}

impl Harm {
    /// Returns a word for a cell of the matrix, and a phrase that follows the name of what is harmed.
    pub fn words(self) -> (&'static str, &'static str) {
        match self {
            Harm::Outage => ("down", "goes down"),
            Harm::BlockedOperation => ("blocks", "blocks the operation"),
            Harm::LostRequests => ("errors", "loses requests"),
            Harm::StrandedPods => ("Pending", "has a pod that stays Pending"),
            Harm::LostData => ("data", "loses its data"),
            Harm::Restarts => ("restarts", "keeps restarting"),
            Harm::Defect => ("broken", "is broken already"),
            Harm::FailedLookups => ("DNS", "drops lookups"),
            Harm::BlockedPods => ("no start", "has pods that cannot start"),
            Harm::RefusedOperation => ("refused", "cannot be upgraded"),
            Harm::EarlyRequests => ("probe", "may lose requests"),
            Harm::LostWork => ("work", "loses its work"),
            Harm::SaturatedCpu => ("CPU", "saturates a node for over 5m"),
            Harm::MissingReplicas => ("replicas", "lacks replicas for over 10m"),
            Harm::LostSpread => ("spread", "can end in one zone"),
            Harm::LostEgress => ("egress", "cannot reach the internet"),
            Harm::LostTime => ("errors", "loses more time than its limit"),
            Harm::SlowRequests => ("slow", "misses its latency target"),
            Harm::LostAccess => ("API", "is out of reach of its API clients"),
            Harm::ProbableOutage => ("likely", "probably goes down"),
        }
    }
}

/// An outage within the service's limit.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct OutageWithinLimit {
    /// The service.
    pub service: String,
    /// The name of the incident.
    pub incident: String,
    /// The longest downtime in any run, in seconds.
    pub downtime_s: f64,
    /// The limit in that run, in seconds, if a database's failover makes it longer than the service's usual one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit_s: Option<f64>,
}

impl AuditData {
    /// The key in `result.json`, and the value of [`StudyResult::study`].
    pub const KEY: &str = "audit";

    /// Returns the audit data in `result`, or `None` if `result` does not come from an audit.
    pub fn of(result: &StudyResult) -> Option<AuditData> {
        AuditData::deserialize(result.named.get(Self::KEY)?).ok()
    }

    /// Returns each finding, followed by its other causes.
    pub(crate) fn findings_by_cause(&self) -> impl Iterator<Item = &AuditFinding> {
        self.findings.iter().flat_map(|finding| std::iter::once(finding).chain(&finding.other_causes))
    }
}
