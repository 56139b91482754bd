//! The data for diagnosing failed and slow requests, both to applications and to the Kubernetes API.

use crate::api_op::{ClientClass, Level, Outcome};
pub use crate::measures::requests::RunPhase;
use crate::record::trace::BlockReason;
use serde::{Deserialize, Serialize};
use sim_kernel::SimTime;

/// The data needed to trace failed and slow requests back to the responsible setting. Requests during the warm-up are
/// excluded.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct RequestDetails {
    /// The failures in [`super::Record::failed_requests`], split into episodes. A new episode begins when the
    /// [`RunPhase`] or the [`ServerState`] changes, and after a period without failures.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub episodes: Vec<FailureEpisode>,
    /// The request counts of each traffic source and service-to-service call. There is one entry for the whole run, and
    /// one for each [`RunPhase`] that an objective refers to.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub flows: Vec<FlowRecord>,
    /// The failed requests to the Kubernetes API.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub api_failures: Vec<ApiFailures>,
    /// The consumers of API server CPU, largest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub api_users: Vec<ApiUser>,
}

/// A group of application requests that failed for the same reason. The [`RunPhase`] and the state of the Service's
/// pods were the same for all these requests.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct FailureEpisode {
    /// The entry of [`super::Record::failed_requests`] that this episode belongs to, as an index.
    pub failure: usize,
    /// The number of failed requests in the episode.
    pub count: u64,
    /// The send time of the first request.
    pub first: SimTime,
    /// The send time of the last request.
    pub last: SimTime,
    /// The phase; `None` in a run without faults or changes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub phase: Option<RunPhase>,
    /// The state of the Service at which the requests failed; `None` if they failed at a dependency outside the
    /// cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub server: Option<ServerState>,
    /// The request rate of the Service or dependency at which the requests failed.
    pub load: ServerLoad,
}

/// A snapshot of the pods behind a Service.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ServerState {
    /// The number of desired replicas.
    pub desired: u32,
    /// The number of ready endpoints.
    pub ready: u32,
    /// The ready endpoints that are reachable and accept requests.
    pub answering: u32,
    /// The number of healthy load balancer targets; `None` unless the Service has a load balancer with the target type
    /// `ip`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub targets: Option<u32>,
    /// Whether the load balancer controller is unable to update the targets of the Service's load balancer.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_frozen_targets: bool,
    /// Whether pods accept requests, but a load balancer of the Service has no reachable target in its own zones.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_outside_load_balancer_zones: bool,
    /// The reason for the most recent loss of a serving pod; `None` if no pod has stopped serving.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_exit: Option<PodExit>,
    /// The ID of the timeline event that caused `last_exit`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub exit_event: Option<u32>,
    /// The check that keeps a pod out of service because it timed out behind the pod's requests. Of several, this is the
    /// one with the gravest effect.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ejected_by: Option<FailedCheck>,
}

/// A check that takes a pod out of service if it fails. The later variants have the graver effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum FailedCheck {
    /// The health check of a load balancer.
    HealthCheck,
    /// The kubelet's readiness probe.
    ReadinessProbe,
    /// The kubelet's liveness probe.
    LivenessProbe,
}

/// The reason why a pod stopped serving.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum PodExit {
    /// The pod was deleted or evicted through the API, and ran its preStop hook.
    Deleted,
    /// The pod's container crashed or was killed.
    Killed,
    /// The pod's node stopped.
    NodeLost,
}

/// The rate of requests to a Service or dependency.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ServerLoad {
    /// Attempts per second.
    pub attempts_per_s: f64,
    /// The attempts per second that would arrive if no caller retried. This excludes retries by the direct caller, and
    /// retries further up the call chain.
    pub without_retries_per_s: f64,
}

/// The request counts of one traffic source or service-to-service call.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct FlowRecord {
    /// The index of the traffic source or call in the list of senders. To get that list, pass
    /// [`crate::Model::full_traffic`] to [`super::senders`].
    pub sender: usize,
    /// The run phase that the counts cover; `None` for the whole run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub phase: Option<RunPhase>,
    /// The number of requests sent.
    pub sent: u64,
    /// The number of retries.
    pub retries: u64,
    /// The number of attempts that were queued because all workers of the receiving pod were busy.
    pub queued: u64,
    /// The total time that attempts were queued for a worker of the receiving pod, in seconds.
    pub queued_s: f64,
    /// The number of attempts that waited for CPU.
    pub throttled: u64,
    /// The time window in which attempts waited the most at the receiving pods; `None` if no attempt waited.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub busiest: Option<BusyWindow>,
}

/// A time window in which requests had to wait at the pods of a Service.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct BusyWindow {
    /// The start of the window.
    pub from: SimTime,
    /// The state of the Service's pods.
    pub server: ServerState,
    /// The rate of requests to the Service.
    pub load: ServerLoad,
}

/// Requests to the Kubernetes API that failed in the same way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ApiFailures {
    /// The client's name, if the client is declared in the plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client: Option<String>,
    /// The kind of client.
    pub class: ClientClass,
    /// The API Priority and Fairness priority level of the requests.
    pub level: Level,
    /// The error that the client saw.
    pub outcome: Outcome,
    /// The timeline event that caused the failures, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<u32>,
    /// The setting or NAT gateway that blocked the network path, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocked_by: Option<Blockage>,
    /// The number of failed requests.
    pub count: u64,
    /// The start time of the first request.
    pub first: SimTime,
    /// The time of the last failure.
    pub last: SimTime,
}

/// The obstacle on a client's network path to the API endpoint.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Blockage {
    /// A rule, a route or the endpoint's access mode.
    Setting(BlockReason),
    /// The client has cached a stale DNS address that it cannot reach.
    CachedAddress,
    /// The NAT gateway in the named zone is down.
    NatGateway(String),
}

/// The load that one client or one kind of Kubernetes component, such as the kubelets, puts on the API servers.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ApiUser {
    /// The client's name, if the client is declared in the plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client: Option<String>,
    /// The kind of client.
    pub class: ClientClass,
    /// The API server CPU time spent on the client's admitted requests, in seconds.
    pub cpu_s: f64,
}

impl RequestDetails {
    /// Whether all lists are empty. Empty details are not serialized.
    pub fn is_empty(&self) -> bool {
        *self == RequestDetails::default()
    }
}

impl RunPhase {
    /// All phases, in order.
    pub const ALL: [RunPhase; 3] = [RunPhase::Before, RunPhase::During, RunPhase::After];

    /// Returns the phase's suffix in metric names.
    pub(crate) fn name(self) -> &'static str {
        match self {
            RunPhase::Before => "before",
            RunPhase::During => "during",
            RunPhase::After => "after",
        }
    }

    /// Returns the phase that a request metric covers, such as `During` for a metric name that ends in `.during`.
    /// Returns `None` for a metric that covers the whole run.
    pub fn of_metric(metric: &str) -> Option<RunPhase> {
        let (_, last) = metric.rsplit_once('.')?;
        RunPhase::ALL.into_iter().find(|phase| phase.name() == last)
    }
}
