//! The application requests that each service lost in one run, and the failures of synthetic requests.

use super::{FailedRequests, FailureEpisode};
use crate::objects::is_default;
use serde::{Deserialize, Serialize};
use sim_kernel::SimDuration;

/// The name of the metric for the largest [`RequestLoss::lost`] of any service's synthetic requests.
pub const SYNTHETIC_LOSS: &str = "service.synthetic_loss";

/// The failed requests of one service. A service has one entry for each of these that had a failure: its stated or
/// measured traffic, the calls to it, and its synthetic requests.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct RequestLoss {
    /// The service, as in [`super::ServiceDowntime::service`].
    pub service: String,
    /// The senders of the requests, as in [`FailedRequests::sender`].
    pub senders: Vec<String>,
    /// Whether the requests are synthetic.
    #[serde(skip_serializing_if = "is_default")]
    pub is_synthetic: bool,
    /// Whether the requests come from inside the cluster. Synthetic requests do if their real entry point is unknown.
    #[serde(skip_serializing_if = "is_default")]
    pub is_in_cluster: bool,
    /// The failed requests, as the time in which the service receives that many. A synthetic request also counts if it
    /// waits for a dead target of an NLB before another address serves it.
    pub lost: SimDuration,
    /// The time in which over a tenth of the requests failed. Under a default limit, this excludes the
    /// requests to a load balancer's address in a failed zone. No verdict depends on it.
    pub degraded: SimDuration,
}

/// The synthetic requests that failed after the warm-up. All indices refer to the traffic of
/// [`crate::Model::with_synthetic_traffic`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct SyntheticFailures {
    /// The counterpart of [`super::Record::failed_requests`].
    pub failed_requests: Vec<FailedRequests>,
    /// The entries of `failed_requests`, split into episodes.
    pub episodes: Vec<FailureEpisode>,
}

impl RequestLoss {
    /// Returns whether the loss counts in [`SYNTHETIC_LOSS`], which covers only the real entry points.
    pub fn counts_as_synthetic_loss(&self) -> bool {
        self.is_synthetic && !self.is_in_cluster
    }
}
