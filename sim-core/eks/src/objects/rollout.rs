//! The update strategies and other controller settings of workloads.

use super::is_default;
use crate::plan::Amount;
use serde::{Deserialize, Serialize};
use sim_kernel::{SimDuration, SimTime};

/// The controller settings of a workload.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Rollout {
    /// The update strategy.
    #[serde(skip_serializing_if = "is_default")]
    pub strategy: UpdateStrategy,
    /// `maxSurge`, as a number or a percentage. It overrides the value in the plan, which can only be a number of pods.
    #[serde(skip_serializing_if = "is_default")]
    pub max_surge: Option<Amount>,
    /// `maxUnavailable`, as a number or a percentage. It overrides the value in the plan, which can only be a number of
    /// pods.
    #[serde(skip_serializing_if = "is_default")]
    pub max_unavailable: Option<Amount>,
    /// `minReadySeconds`: how long a pod must be Ready before its controller counts it as available.
    #[serde(skip_serializing_if = "is_default")]
    pub min_ready: SimDuration,
    /// `progressDeadlineSeconds`; `None` for the default.
    #[serde(skip_serializing_if = "is_default")]
    pub progress_deadline: Option<SimDuration>,
    /// Whether a Deployment is paused: it scales, but does not roll out a new template.
    #[serde(skip_serializing_if = "is_default")]
    pub paused: bool,
    /// The `partition` of a StatefulSet: only pods with this ordinal or a higher one are updated.
    #[serde(skip_serializing_if = "is_default")]
    pub partition: u32,
    /// Whether the pods have no controller. The simulator replaces such pods like those of a Deployment, but they do
    /// not count towards the `expectedPods` of a PodDisruptionBudget.
    #[serde(skip_serializing_if = "is_default")]
    pub is_unmanaged: bool,
    /// The CronJob that creates this Job.
    #[serde(skip_serializing_if = "is_default")]
    pub cron_job: Option<CronJob>,
}

/// The strategy for replacing the pods of an old template.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum UpdateStrategy {
    /// Pods are replaced a few at a time.
    #[default]
    RollingUpdate,
    /// A Deployment creates no new pod before all old ones are gone.
    Recreate,
    /// A StatefulSet or DaemonSet replaces a pod only after it has been deleted.
    OnDelete,
    /// A canary or blue-green strategy of Argo Rollouts.
    Progressive(ProgressiveDelivery),
}

/// A canary or blue-green strategy of Argo Rollouts. After the last step, all replicas move to the new pod template.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ProgressiveDelivery {
    /// The steps, in order. A blue-green strategy is represented as two steps: the first starts the preview replicas,
    /// and the second pauses before promotion.
    pub steps: Vec<RolloutStep>,
    /// Whether the stable ReplicaSet keeps all its replicas until promotion. This is true for blue-green rollouts and
    /// for canaries with `trafficRouting`.
    pub keeps_stable: bool,
    /// Whether the Service switches all at once: it selects only the stable pods before promotion, and only the new
    /// pods afterwards.
    pub switches_service: bool,
    /// `scaleDownDelaySeconds`: how long the old stable pods keep running after promotion.
    pub scale_down_delay: SimDuration,
}

/// A step of a progressive rollout.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum RolloutStep {
    /// Runs this percentage of the replicas with the new pod template. The step ends when the new pods are available.
    Weight(u32),
    /// Runs this number of pods with the new pod template. The step ends when the new pods are available.
    Replicas(u32),
    /// Pauses the rollout for this duration.
    Pause(SimDuration),
}

/// A CronJob. The plan lists one Job for each time in the CronJob's schedule. These settings decide whether and when
/// each of those Jobs is created.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct CronJob {
    /// The name of the CronJob, which is unique within its namespace.
    pub name: String,
    /// The policy for a Job that is due while an earlier one is active.
    pub concurrency_policy: ConcurrencyPolicy,
    /// `startingDeadlineSeconds`: how late a Job may still be created.
    pub starting_deadline: Option<SimDuration>,
}

/// The `concurrencyPolicy` of a CronJob.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum ConcurrencyPolicy {
    /// Jobs run concurrently.
    #[default]
    Allow,
    /// The new Job waits until the active one has finished.
    Forbid,
    /// The active Job is deleted, and the new Job replaces it.
    Replace,
}

/// The shortest time between SIGTERM and SIGKILL. Source: `minimumGracePeriodInSeconds` in `pkg/kubelet/kuberuntime`.
const MINIMUM_GRACE_PERIOD: SimDuration = SimDuration::from_secs(2);

/// The `gracePeriodSeconds` with which a `pod.kill` fault deletes pods. The fault itself is a step in the plan. The
/// fields `workload` and `at` identify that step.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PodKill {
    /// The workload that the fault targets, as `namespace/name`.
    pub workload: String,
    /// The time at which the `pod.kill` fault occurs.
    pub at: SimTime,
    /// The grace period. It overrides the pods' `terminationGracePeriodSeconds`.
    pub grace: SimDuration,
}

impl PodKill {
    /// Creates the settings for the `pod.kill` fault that targets `workload` at time `at`.
    pub fn new(workload: String, at: SimTime, grace: SimDuration) -> Self {
        PodKill { workload, at, grace }
    }

    /// Returns the time that the kubelet gives the containers to exit, which is never less than two seconds.
    pub(crate) fn effective_grace_period(&self) -> SimDuration {
        self.grace.max(MINIMUM_GRACE_PERIOD)
    }
}
