//! Time thresholds for recording why pods are waiting, and for deciding that a rollout is deadlocked. Reports use the
//! recorded reasons to explain a slow recovery. The values are assumptions unless a source is given.

use sim_kernel::SimDuration;

/// The minimum duration of a wait that is recorded with its own reason. A shorter wait is counted as part of the pod's
/// next wait.
pub(crate) const MIN_RECORDED_WAIT: SimDuration = SimDuration::from_millis(500);
/// If a pod is bound to a node within this time after the node became schedulable, the pod's wait is attributed to that
/// node's startup.
pub(crate) const NODE_WAIT_ATTRIBUTION_WINDOW: SimDuration = SimDuration::from_secs(60);
/// The time for which the scheduler's filter results for one unschedulable pod are reused to explain why other pods of
/// the same workload are waiting.
pub(crate) const FILTER_RESULT_TTL: SimDuration = SimDuration::from_secs(60);
/// The time after which a pod that waits to be created, to be scheduled, or for its volume or IP address counts as
/// blocked, as does one that fails to start. The value is an assumption. It is several times as long as it takes to move
/// a volume, or for an autoscaler to request a node.
pub(crate) const BLOCKED_AFTER: SimDuration = SimDuration::from_mins(3);
/// The time that a new pod may take to get a node, pull its image and start, before it counts as Pending at the end of
/// a run.
pub(crate) const ORDINARY_START: SimDuration = SimDuration::from_mins(1);
/// The default `progressDeadlineSeconds` of a Deployment, after which Kubernetes reports a rollout as failed.
pub(crate) const PROGRESS_DEADLINE: SimDuration = SimDuration::from_mins(10);
