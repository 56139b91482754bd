//! The pods that a Service selects.
//!
//! All simulated pods of a workload have the same labels, which are those of its pod template. A selector may also have
//! labels that a controller or an operator adds to the pods, such as `rollouts-pod-template-hash`. Such a selector
//! selects the workloads whose pods can get those labels.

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
