//! What the input shows to be wrong before any incident. No run reads it, and no run can overrule it.

use super::is_default;
use super::setting_group::SettingGroup;
use serde::{Deserialize, Serialize};

/// Harm that a dump or a measurement shows, or a contradiction in the input.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Defect {
    /// What is wrong.
    pub kind: DefectKind,
    /// A service or another Kubernetes object as `namespace/name`, or a priority level of the API.
    pub object: String,
    /// What the defect does to a verdict.
    pub severity: Severity,
    /// A clause that states the defect.
    pub text: String,
    /// The reason as Kubernetes gives it, such as `ImagePullBackOff`. It is empty if there is none.
    #[serde(skip_serializing_if = "is_default")]
    pub reason: String,
    /// The file and line that show the defect, such as `web.yaml:12`, or the kind of measurement. It may be empty.
    #[serde(skip_serializing_if = "is_default")]
    pub source: String,
    /// The team's reason for accepting the defect, which then does nothing to a verdict.
    #[serde(skip_serializing_if = "is_default")]
    pub accepted: Option<String>,
    /// The settings that a gap leaves unknown, or whose change can end the defect. It is empty if that is not known.
    #[serde(skip_serializing_if = "is_default")]
    pub settings: Vec<SettingGroup>,
}

/// The kind of a [`Defect`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum DefectKind {
    /// Pods are not Ready, and are not merely starting.
    #[default]
    NotReady,
    /// Pods have waited for a node for longer than an autoscaler takes.
    PendingPods,
    /// A controller cannot create its pods.
    FailedCreate,
    /// The last run of a Job has failed permanently.
    FailedJob,
    /// Two objects disagree, or one needs another that the cluster does not have.
    BrokenReference,
    /// The API server would reject an object or its pods.
    InvalidObject,
    /// API Priority and Fairness rejected measured requests.
    ApiRejections,
    /// Measured API requests failed with a server error.
    ApiErrors,
    /// Measured API requests were slower than the upstream objective allows.
    SlowApi,
    /// Pods that run in the dump cannot run in the model, so the model is wrong about the cluster.
    ModelGap,
    /// A public path, or an object that makes pods, leads to something that is not simulated.
    Unresolved,
    /// A user-facing service uses a host or a volume whose zones are unknown, or a route leaves the cluster.
    UnknownDependency,
    /// CoreDNS answered measured queries with SERVFAIL.
    DnsFailures,
    /// An EKS insight or a removed API version stands in the way of the next Kubernetes version.
    BlockedUpgrade,
    /// A limit of the cluster, such as etcd's quota or a subnet, is nearly used up.
    ThinMargin,
    /// The input shows that an object cannot work. The `reason` is the kind of the diagnostic.
    CannotWork,
    /// The simulation leaves out harm that the input makes likely. The `reason` is the kind of the diagnostic.
    NotJudged,
}

/// What a [`Defect`] does to a verdict, the most severe first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Severity {
    /// The verdict is MISSED.
    #[default]
    Missed,
    /// The verdict is not MET.
    Open,
    /// The defect is only named beside the verdict.
    Named,
}

impl DefectKind {
    /// The names in scenario files and in the names of weaknesses, without the kinds that diagnostics give.
    pub const NAMES: [(DefectKind, &'static str); 15] = [
        (DefectKind::NotReady, "not-ready"),
        (DefectKind::PendingPods, "pending-pods"),
        (DefectKind::FailedCreate, "failed-create"),
        (DefectKind::FailedJob, "failed-job"),
        (DefectKind::BrokenReference, "broken-reference"),
        (DefectKind::InvalidObject, "invalid-object"),
        (DefectKind::ApiRejections, "api-rejections"),
        (DefectKind::ApiErrors, "api-errors"),
        (DefectKind::SlowApi, "slow-api"),
        (DefectKind::ModelGap, "model-gap"),
        (DefectKind::Unresolved, "unresolved"),
        (DefectKind::UnknownDependency, "unknown-dependency"),
        (DefectKind::DnsFailures, "dns-failures"),
        (DefectKind::BlockedUpgrade, "blocked-upgrade"),
        (DefectKind::ThinMargin, "thin-margin"),
    ];

    /// Returns the name of the kind.
    pub fn name(self) -> &'static str {
        match self {
            DefectKind::CannotWork => "cannot-work",
            DefectKind::NotJudged => "not-judged",
            _ => Self::NAMES[self as usize].1,
        }
    }

    /// Returns whether a dump shows it in the status of a workload or its pods.
    pub fn is_status_of_pods(self) -> bool {
        matches!(self, DefectKind::NotReady | DefectKind::PendingPods | DefectKind::FailedCreate)
    }
}

impl Defect {
    /// The `reason` of a blocked upgrade that an EKS insight reports.
    pub const INSIGHT: &str = "Insight";

    /// Creates a defect without a reason or a source.
    pub fn new(kind: DefectKind, object: impl Into<String>, severity: Severity, text: impl Into<String>) -> Defect {
        Defect { kind, object: object.into(), severity, text: text.into(), ..Defect::default() }
    }

    /// Returns the name by which a team accepts the defect, such as `not-ready:shop/web`.
    pub fn name(&self) -> String {
        format!("{}:{}", self.kind.name(), self.object)
    }

    /// Returns whether the defect has `severity` and is not accepted.
    pub fn is(&self, severity: Severity) -> bool {
        self.severity == severity && self.accepted.is_none()
    }
}
