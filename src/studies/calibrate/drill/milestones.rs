//! The milestones of a drill. A milestone's stage is the time from its last prerequisite to the milestone.

use sim_eks::recorder::Transition::{self, *};

/// The first or the last occurrence of a transition.
#[derive(Debug)]
pub(super) struct Milestone {
    /// The name in `result.json`.
    pub id: &'static str,
    pub name: &'static str,
    pub transition: Transition,
    pub is_last: bool,
}

const fn first(id: &'static str, name: &'static str, transition: Transition) -> Milestone {
    Milestone { id, name, transition, is_last: false }
}

const fn last(id: &'static str, name: &'static str, transition: Transition) -> Milestone {
    Milestone { id, name, transition, is_last: true }
}

/// All milestones. Those that happen at the same time are shown in this order.
pub(super) static MILESTONES: [Milestone; 19] = [
    first("requests-first-fail", "requests first fail", RequestFailed),
    first("node-not-ready", "node NotReady", NodeNotReady),
    first("node-tainted", "node tainted", NodeTainted),
    first("pod-evicted", "pod evicted", PodEvicted),
    first("instance-launched", "instance launched", InstanceLaunched),
    first("node-deleted", "Node deleted", NodeDeleted),
    first("first-pod-created", "first pod created", PodCreated),
    last("last-pod-created", "last pod created", PodCreated),
    first("pod-unschedulable", "pod unschedulable", PodUnschedulable),
    first("node-registered", "new node registered", NodeRegistered),
    first("node-ready", "new node Ready", NodeReady),
    last("pods-scheduled", "all pods scheduled", PodScheduled),
    last("volume-attached", "last volume attached", VolumeAttached),
    last("image-pulled", "last image pulled", ImagePulled),
    last("containers-started", "last pod started", ContainersStarted),
    last("pods-ready", "last pod Ready", PodReady),
    first("database-failed-over", "database failed over", DatabaseFailedOver),
    first("zonal-shift", "zonal shift started", ZonalShiftStarted),
    last("requests-last-fail", "requests last fail", RequestFailed),
];

/// The prerequisites and settings that determine when a transition happens.
pub(super) struct StageRule {
    /// The name to show when this transition is the start of another stage.
    pub name: &'static str,
    /// The transitions that may come before this one. If none has happened, the stage starts with the fault.
    pub waits_for: &'static [Transition],
    /// The parameters that govern the stage, the most likely first.
    pub parameters: &'static [&'static str],
    /// The path of a duration in the scenario that also governs the stage. `NAME` stands for a workload or dependency.
    pub setting: Option<&'static str>,
}

/// Returns the rule for the stage that ends with `transition`.
pub(super) fn rule_of(transition: Transition) -> StageRule {
    let rule = |name: &'static str, waits_for: &'static [Transition], parameters: &'static [&'static str]| StageRule {
        name,
        waits_for,
        parameters,
        setting: None,
    };
    match transition {
        RequestFailed => rule(
            "failed request",
            &[NodeNotReady, PodReady, DatabaseFailedOver, ZonalShiftStarted],
            &[
                "elb.zone_detection",
                "alb.check_interval",
                "alb.deregistration_time",
                "alb.registration_time",
                "service_nlb.ejection_time",
                "service_nlb.registration_time",
                "lb_controller.reconcile_time",
                "pod.endpoint_propagation",
            ],
        ),
        NodeNotReady | PodLost => rule("node NotReady", &[], &["node_lifecycle.grace_period"]),
        NodeTainted => rule("node tainted", &[NodeNotReady], &["node_lifecycle.monitor_period"]),
        PodEvicted => StageRule {
            setting: Some("deployments.NAME.toleration_seconds"),
            ..rule("pod evicted", &[NodeTainted], &["node_lifecycle.toleration"])
        },
        InstanceLaunched => StageRule {
            setting: Some("instances.health_check_interval"),
            ..rule(
                "instance launched",
                &[PodUnschedulable],
                &[
                    "node_group.impaired_detection",
                    "node_group.launch_time",
                    "karpenter.launch_time",
                    "karpenter.status_check_failure",
                    "cluster_autoscaler.scan_interval",
                ],
            )
        },
        // An Auto Scaling group terminates an instance when it launches the replacement.
        NodeDeleted => rule("Node deleted", &[NodeNotReady, InstanceLaunched], &["controllers.cloud_node_period"]),
        PodCreated => rule("pod created", &[PodEvicted, NodeDeleted], &["controllers.pod_gc_quarantine"]),
        PodUnschedulable => rule("pod unschedulable", &[PodCreated], &[]),
        NodeRegistered => rule("node registered", &[InstanceLaunched], &["node_group.boot_time"]),
        NodeReady => rule("node Ready", &[NodeRegistered], &["node_group.cni_time"]),
        PodScheduled => rule("pod scheduled", &[PodCreated, NodeReady], &["scheduler.backoff_max"]),
        VolumeAttached => rule(
            "volume attached",
            &[PodScheduled],
            &["volumes.attach_time", "volumes.detach_time", "volumes.unmount_wait"],
        ),
        ImagePulled => rule("image pulled", &[PodScheduled, VolumeAttached], &["image.size_mib", "pod.sandbox_time"]),
        ContainersStarted => rule("pod started", &[ImagePulled], &["pod.start_time"]),
        PodReady => StageRule {
            setting: Some("deployments.NAME.readiness_initial_delay"),
            ..rule("pod Ready", &[ContainersStarted], &["pod.readiness_delay"])
        },
        DatabaseFailedOver => {
            StageRule { setting: Some("dependencies.NAME.failover_time"), ..rule("database failover", &[], &[]) }
        }
        ZonalShiftStarted => rule("zonal shift", &[], &["zonal_shift.detection"]),
    }
}

impl Milestone {
    /// Returns whether the stage starts with the fault, whatever else has happened since.
    pub fn starts_at_fault(&self) -> bool {
        self.transition == RequestFailed && !self.is_last
    }
}

/// Returns whether a transition is a step in the startup of a new pod.
pub(super) fn is_pod_startup(transition: Transition) -> bool {
    (PodCreated..=PodReady).contains(&transition)
}
