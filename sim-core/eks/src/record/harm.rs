//! The one list of harms. Each has a metric that counts it, which the service limits require to be 0 in every command.
//!
//! Every kind of event is classed as harmless, disruptive or harmful. A disruption is judged by the downtime that
//! follows. A harmful event belongs to a `HarmKind`, the one list from which objectives, metrics, diagnoses and an
//! audit's findings follow by exhaustive matches.

use super::event_kind::Consequence;
use super::{
    DEADLOCKED_ROLLOUTS, DRAIN_BLOCKERS, FAILED_NODE_GROUP_UPDATES, LOCKED_OUT_CLIENTS, SERVICES_OVER_LIMIT,
    STRANDED_PODS, TimelineEvent,
};

/// A kind of harm that a run can show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HarmKind {
    /// A service is down for longer than its limit.
    Outage,
    /// A rollout is rejected, or can never finish.
    DeadlockedRollout,
    /// A managed node group's update fails.
    FailedNodeGroupUpdate,
    /// Pods stay Pending indefinitely.
    StrandedPods,
    /// A declared client loses the Kubernetes API.
    LockedOutClient,
    /// A workload can never be evicted from a node that is drained.
    BlockedDrain,
    /// Lookups fail because cluster DNS is overloaded.
    FailedLookups,
    /// A Job fails permanently.
    FailedJob,
    /// A bare pod is stopped before it has finished.
    LostBarePod,
    /// Pods of a DaemonSet cannot start on working nodes.
    BlockedDaemonPods,
    /// EKS refuses an operation or rolls it back, or nodes cannot follow an upgrade.
    RefusedOperation,
}

impl HarmKind {
    /// Every kind, in the order of the objectives.
    pub const ALL: [HarmKind; 11] = [
        HarmKind::Outage,
        HarmKind::DeadlockedRollout,
        HarmKind::FailedNodeGroupUpdate,
        HarmKind::StrandedPods,
        HarmKind::LockedOutClient,
        HarmKind::BlockedDrain,
        HarmKind::FailedLookups,
        HarmKind::FailedJob,
        HarmKind::LostBarePod,
        HarmKind::BlockedDaemonPods,
        HarmKind::RefusedOperation,
    ];

    /// Returns the name of the metric that counts the harm.
    pub fn metric(self) -> &'static str {
        match self {
            HarmKind::Outage => SERVICES_OVER_LIMIT,
            HarmKind::DeadlockedRollout => DEADLOCKED_ROLLOUTS,
            HarmKind::FailedNodeGroupUpdate => FAILED_NODE_GROUP_UPDATES,
            HarmKind::StrandedPods => STRANDED_PODS,
            HarmKind::LockedOutClient => LOCKED_OUT_CLIENTS,
            HarmKind::BlockedDrain => DRAIN_BLOCKERS,
            HarmKind::FailedLookups => "dns.overloads",
            HarmKind::FailedJob => "jobs.failed",
            HarmKind::LostBarePod => "pods.lost_work",
            HarmKind::BlockedDaemonPods => "daemon_sets.blocked_pods",
            HarmKind::RefusedOperation => "operations.refused",
        }
    }

    /// Returns the harm that a metric counts.
    pub fn of_metric(metric: &str) -> Option<HarmKind> {
        HarmKind::ALL.into_iter().find(|harm| harm.metric() == metric)
    }

    /// Returns whether a metric counts a harm other than an outage. Every run is judged on these, and nearly all are 0.
    pub fn is_rare(metric: &str) -> bool {
        HarmKind::of_metric(metric).is_some_and(|harm| harm != HarmKind::Outage)
    }

    /// Returns the harm that an event is.
    pub fn of_event(event: &TimelineEvent) -> Option<HarmKind> {
        match Consequence::of(event.event_kind()?) {
            Consequence::Harmful(harm) => Some(harm),
            Consequence::Harmless | Consequence::Disruptive => None,
        }
    }
}
