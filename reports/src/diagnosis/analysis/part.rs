//! The building block of a diagnosis: the lost time or failed requests that are attributed to one cause, object and
//! stage.

use crate::diagnosis::autoscaler_tags::MissingTag;
use crate::diagnosis::{Cause, Stage};
use serde::{Deserialize, Serialize};

/// One contribution to a diagnosed metric: the lost time or failed requests that are attributed to one cause, for one
/// object, in one stage.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Part {
    /// The stage in which the time was lost or the requests failed.
    pub stage: Stage,
    /// The responsible setting, limit or client.
    pub cause: Cause,
    /// The object that has the responsible setting or limit.
    pub subject: Subject,
    /// The workload that lacked pods because of this cause, as `namespace/name`. It can differ from `subject`, for
    /// example if the subject is a node group at its maximum size.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub workload: Option<String>,
    /// The size of the contribution, as the mean over all replications. It is in seconds for workload metrics and
    /// durations, and otherwise a number of requests, pods or events.
    pub amount: f64,
    /// The portion of `amount` that counts toward the metric. For a metric that is a maximum over workloads, such as
    /// the recovery time, only the slowest workload has a nonzero impact.
    ///
    /// The impacts of all parts add up to the `loss` of the diagnosis. Parts in [`Stage::Precondition`] are excluded
    /// from that sum.
    pub impact: f64,
    /// The number of replications in which the part occurred.
    pub runs: u32,
    /// Whether this contribution also occurs in a healthy, well-configured cluster. Examples are the default toleration
    /// and a normal startup time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_ordinary: bool,
    /// Whether the cause kept pods from running even before the first fault or change.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub predates_fault: bool,
    /// Whether the effect of the cause brings the cause about again, so that it can outlast what set it off.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub feeds_itself: bool,
    /// A clause that describes the cause. The clause must be true of all runs, so it contains no value that was
    /// measured in one run.
    pub text: String,
    /// A clause with measured evidence, taken from the run in which this contribution was largest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
    /// The file and line that define `subject`, such as `web.yaml:12`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
    /// The tags that would let the Cluster Autoscaler add the missing nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing_tags: Vec<MissingTag>,
    /// Whether the record shows that an image pull failed at a NAT gateway.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_nat_gateway: bool,
    /// The positions in the schedule of the faults that `text` names because they were active at the time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) steps: Vec<usize>,
    /// The ids of the timeline events that are evidence for the cause, the most significant first. Empty in a diagnosis
    /// that is averaged over runs.
    #[serde(skip)]
    pub(crate) evidence_event_ids: Vec<u32>,
}

/// The object that a user would change to remove a cause.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Subject {
    /// The cluster or its network as a whole.
    Cluster,
    /// A workload, as `namespace/name`.
    Workload(String),
    /// A node group or NodePool, by name.
    NodeGroup(String),
    /// A load balancer, by name.
    LoadBalancer(String),
    /// A client of the Kubernetes API or a source of traffic, by name.
    Client(String),
    /// The calls from one workload to a Service.
    Call {
        /// The calling workload, as `namespace/name`.
        from: String,
        /// The name of the called Service.
        to: String,
    },
    /// A database or another dependency outside the cluster, by name.
    Dependency(String),
    /// An admission webhook, by name.
    Webhook(String),
}

impl Part {
    /// Creates a contribution to the diagnosis of one run. Its `impact` equals `amount`.
    pub(crate) fn new(stage: Stage, cause: Cause, subject: Subject, amount: f64, text: impl Into<String>) -> Part {
        Part {
            stage,
            cause,
            subject,
            workload: None,
            predates_fault: false,
            amount,
            impact: amount,
            runs: 1,
            is_ordinary: false,
            feeds_itself: false,
            text: text.into(),
            detail: None,
            source: None,
            missing_tags: Vec::new(),
            lacks_nat_gateway: false,
            steps: Vec::new(),
            evidence_event_ids: Vec::new(),
        }
    }

    /// Adds timeline events as evidence, skipping duplicates.
    pub(crate) fn with_events(mut self, events: impl IntoIterator<Item = u32>) -> Part {
        for event in events {
            if !self.evidence_event_ids.contains(&event) {
                self.evidence_event_ids.push(event);
            }
        }
        self
    }

    /// Marks this contribution as normal behavior, which also occurs in a healthy cluster.
    pub(crate) fn into_ordinary(self) -> Part {
        Part { is_ordinary: true, ..self }
    }

    /// Marks this contribution as a loop. `effect` is the clause that closes it.
    pub(crate) fn into_loop(self, effect: &str) -> Part {
        Part { feeds_itself: true, text: format!("{}, which {effect}, in a loop that feeds itself", self.text), ..self }
    }

    /// Sets `detail`, a clause with evidence from this run.
    pub(crate) fn with_detail(self, detail: impl Into<String>) -> Part {
        Part { detail: Some(detail.into()), ..self }
    }

    /// Adds the file and line of the subject, unless `source` is empty.
    pub(crate) fn with_source_location(self, source: &str) -> Part {
        Part { source: (!source.is_empty()).then(|| source.to_owned()), ..self }
    }

    /// Multiplies the amount and the impact by `factor`.
    pub(crate) fn scaled(self, factor: f64) -> Part {
        Part { amount: self.amount * factor, impact: self.impact * factor, ..self }
    }
}
