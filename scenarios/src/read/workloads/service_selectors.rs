//! The pods that a Service selects.
//!
//! All simulated pods of a workload have the same labels, which are those of its pod template. A selector may also have
//! labels that a controller or an operator adds to the pods, such as `rollouts-pod-template-hash`. Such a selector
//! selects the workloads whose pods can get those labels.
//!
//! # Which pods are services
//!
//! - A DaemonSet, if it is a proxy, or a Service selects it. A Service that is headless, node-local or only for metrics
//!   counts only if it is public. It works while any of its pods serves, and lacks no replica until then. Drains skip
//!   its pods, and a new node gets one.
//! - A workload with a negative priority, if a Service, route, call or traffic leads to it. Otherwise it is treated as
//!   placeholder pods and ignored.
//! - Bare pods, if the same holds, or a limit or objective names them. A lost or evicted pod stays lost. If it is no
//!   service, recovery does not wait for it.
//!
//! A Service is only for metrics if the last word of its name, or a word in each port's name, is `metrics`, `exporter`,
//! `prom`, `telemetry` or `monitoring`. Advice adds no replica to a DaemonSet or bare pod. `ekssim import` shows a
//! serving DaemonSet twice: its entry in `deployments` has `one_per_node = true`, and is the name for `--traffic`,
//! faults and metrics. Its requests, node constraints and update strategy come from its entry in `daemon_sets`.
//!
//! A selector may have labels that a controller adds to the pods. By label, it then selects:
//!
//! - `pod-template-hash`, `rollouts-pod-template-hash`, `controller-revision-hash`, the pod's zone: the workloads that
//!   match the other labels, with all their pods. Without other labels there is a warning.
//! - An Argo Rollout's `stableMetadata` or `activeMetadata`: the Rollout.
//! - `statefulset.kubernetes.io/pod-name`, `apps.kubernetes.io/pod-index`: the StatefulSet. If all its clients use the
//!   same pod and its software is unknown, it is `fixed-primary`.

use super::pod::{JOB_LABELS, is_generated_label};
use super::registry::{WorkloadKey, WorkloadKind};
use super::selectors::{Labels, is_database_role_label};

const POD_NAME_LABEL: &str = "statefulset.kubernetes.io/pod-name";
const POD_INDEX_LABEL: &str = "apps.kubernetes.io/pod-index";

/// The selector of a Service.
#[derive(Clone, Debug)]
pub(super) struct ServiceSelector {
    namespace: String,
    /// The labels that the pod template must have.
    pub template_labels: Labels,
    /// The name of the StatefulSet, if the selector names one of its pods.
    stateful_set: Option<String>,
    /// The ordinal, if the selector selects one pod of a StatefulSet.
    pub ordinal: Option<String>,
}

impl ServiceSelector {
    pub fn new(namespace: &str, declared: &Labels) -> ServiceSelector {
        // The labels of a Job stay, so that its Service does not select a Deployment with the same other labels.
        let is_added = |key: &String| {
            is_generated_label(key) && !JOB_LABELS.contains(&key.as_str())
                || is_database_role_label(key, declared.keys())
        };
        let mut template_labels = declared.clone();
        template_labels.retain(|key, _| !is_added(key));
        let pod = declared.get(POD_NAME_LABEL).and_then(|name| name.rsplit_once('-'));
        let ordinal = pod.map(|(_, ordinal)| ordinal).or(declared.get(POD_INDEX_LABEL).map(String::as_str));
        ServiceSelector {
            namespace: namespace.to_owned(),
            template_labels,
            stateful_set: pod.map(|(set, _)| set.to_owned()),
            ordinal: ordinal.map(str::to_owned),
        }
    }

    /// Returns whether the selector says nothing that could identify a workload.
    pub fn is_empty(&self) -> bool {
        self.template_labels.is_empty() && self.stateful_set.is_none()
    }

    /// Returns whether the Service selects the pods of a workload whose template has `labels`.
    pub fn selects(&self, workload: &WorkloadKey, labels: &Labels) -> bool {
        !self.is_empty()
            && workload.namespace == self.namespace
            && (self.ordinal.is_none() || workload.kind == WorkloadKind::StatefulSet)
            && self.stateful_set.as_ref().is_none_or(|name| *name == workload.name)
            && self.template_labels.iter().all(|(key, value)| labels.get(key) == Some(value))
    }
}
