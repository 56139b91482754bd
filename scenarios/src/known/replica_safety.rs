//! Decides whether advice may give a workload more replicas. `check`, `run`, `advise` and `audit` all ask here.
//!
//! More replicas need positive evidence: several run already, an HPA may add them, or the software is known to scale. A
//! sign of local state or of a singleton outweighs that. A server whose rolling update already runs two pods is weaker
//! evidence, and any sign of sessions outweighs it.

use crate::known::known_software::is_data_store_image;
use sim_eks::Model;
use sim_eks::objects::{MoreReplicas, UpdateStrategy};
use sim_eks::plan::WorkloadKind;
use sim_eks::spec::{ServiceGraph, Spec};

/// Words in a workload's name that suggest a singleton, whose second replica would repeat the work of the first. The
/// list is a heuristic.
const SINGLETON_NAME_HINTS: [&str; 10] =
    ["beat", "celerybeat", "clock", "cron", "migrate", "migration", "migrations", "migrator", "scheduler", "singleton"];

/// Words in the names of workloads that are called for their status or metrics, while they do their real work on their
/// own or keep it in memory. The list is a heuristic.
const BACKGROUND_NAME_HINTS: [&str; 11] = [
    "agent",
    "collector",
    "consumer",
    "controller",
    "exporter",
    "metrics",
    "operator",
    "statsd",
    "sync",
    "worker",
    "workers",
];

/// What the input says about running more replicas of a workload. A reason is a clause that can follow "because".
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplicaSafety {
    /// The evidence is positive, and nothing outweighs it.
    Safe,
    /// It serves requests, also from two pods during a rollout, and nothing speaks against more replicas. They are
    /// recommended with a condition, because only the owner knows the software.
    Unproven,
    /// Only the owner can tell, and there is a reason for doubt.
    Unknown(String),
    /// It runs alone, and shows a sign of state that a second pod would not share.
    Unlikely(String),
    /// More replicas would probably do harm.
    Unsafe(String),
}

impl ReplicaSafety {
    /// Judges the workload at `index` in `model.deployments`. `graph` is that of `model`.
    pub fn of(model: &Model, graph: &ServiceGraph, index: usize) -> ReplicaSafety {
        let (planned, workload) = (&model.deployments[index], Spec::of(model).workload(index));
        let software = workload.software();
        let reason_or = |default: &str| match software.more_replicas_reason.as_str() {
            "" => default.to_owned(),
            reason => reason.to_owned(),
        };
        let is_deployment = planned.control.kind == WorkloadKind::Deployment;
        let is_alone = planned.replicas <= 1;
        let may_autoscale = workload.hpa_max_replicas().is_some_and(|max| max > 1);
        let never_overlaps = workload.rollout_settings().strategy == UpdateStrategy::Recreate
            || workload.declared_max_surge() == Some(0);
        let has_word = |hints: &[&str]| planned.name.split(['-', '.']).any(|word| hints.contains(&word));
        let is_known_safe = software.more_replicas == MoreReplicas::Safe;
        let serves_webhook = model.webhooks.iter().any(|webhook| webhook.deployment == Some(index));
        match () {
            () if software.more_replicas == MoreReplicas::Unsafe => {
                ReplicaSafety::Unsafe(reason_or("its software is not safe to run twice"))
            }
            () if is_deployment && workload.has_zonal_volume() => {
                ReplicaSafety::Unsafe("its EBS volume attaches to only one node".to_owned())
            }
            () if is_alone && is_deployment && never_overlaps && workload.store().is_none() => {
                let reason = "its update strategy keeps two pods from running at once".to_owned();
                if is_known_safe || may_autoscale {
                    ReplicaSafety::Unknown(reason)
                } else {
                    ReplicaSafety::Unsafe(reason)
                }
            }
            () if is_known_safe => ReplicaSafety::Safe,
            () if is_alone && keeps_data(model, index) => {
                ReplicaSafety::Unsafe(reason_or("nothing shows that it would replicate its data"))
            }
            () if keeps_data(model, index) => ReplicaSafety::Unknown(reason_or("a new pod must join the others")),
            () if is_alone && has_word(&SINGLETON_NAME_HINTS) => {
                let reason = "its name suggests that it must not run twice".to_owned();
                if may_autoscale { ReplicaSafety::Unknown(reason) } else { ReplicaSafety::Unsafe(reason) }
            }
            () if !software.more_replicas_reason.is_empty() && is_alone && !may_autoscale => {
                ReplicaSafety::Unlikely(reason_or(""))
            }
            () if !software.more_replicas_reason.is_empty() => ReplicaSafety::Unknown(reason_or("")),
            () if !is_alone || may_autoscale => ReplicaSafety::Safe,
            () if software.keeps_sessions => ReplicaSafety::Unknown("it seems to keep sessions in its pod".to_owned()),
            () if has_word(&BACKGROUND_NAME_HINTS) => {
                ReplicaSafety::Unknown("its name suggests background work, which may have to run once".to_owned())
            }
            () if has_stated_traffic(model, index) || graph.receives_requests(index) || serves_webhook => {
                ReplicaSafety::Unproven
            }
            () => ReplicaSafety::Unknown("no route or workload is known to send it requests".to_owned()),
        }
    }
}

fn has_stated_traffic(model: &Model, index: usize) -> bool {
    model.traffic.sources.iter().any(|source| model.traffic.servers[source.server].deployment == index)
}

/// Returns whether the workload at `index` is a StatefulSet, has a volume or runs a database or broker.
pub fn keeps_data(model: &Model, index: usize) -> bool {
    let (control, workload) = (&model.deployments[index].control, Spec::of(model).workload(index));
    control.kind == WorkloadKind::StatefulSet
        || workload.has_zonal_volume()
        || workload.store().is_some()
        || control.start.image.name.as_deref().is_some_and(is_data_store_image)
            && workload.software().more_replicas != MoreReplicas::Safe
}
