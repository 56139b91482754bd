//! Builds the error for input that has Kubernetes objects but no workload. Without this error, a built-in scenario
//! would simulate its own example pods, and the user would think that the result describes their own workloads.

use super::fields::is_harmless_kind;
use super::releases;
use crate::tables::tree::Line;
use crate::text::yaml::Node;

/// The kinds that describe only the cluster. If the input has no other kinds, a built-in scenario runs its example pods
/// on that cluster, as with an eksctl file.
const CLUSTER_KINDS: [&str; 13] = [
    "Node",
    "NodePool",
    "NodeClass",
    "NodeClaim",
    "EC2NodeClass",
    "Provisioner",
    "AWSNodeTemplate",
    "CapacityBuffer",
    "Namespace",
    "PriorityClass",
    "StorageClass",
    "PersistentVolume",
    "Snapshot",
];

/// The strongest sign in the input that the user meant to pass workloads.
#[derive(Debug)]
pub(crate) struct WorkloadHint {
    pub line: Line,
    kind: String,
    strength: HintStrength,
    render_command: Option<&'static str>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum HintStrength {
    /// An empty file: kubectl may have queried the wrong namespace.
    EmptyFile,
    /// An object such as a ConfigMap or a Role, which may just be stored next to a cluster file.
    HarmlessObject,
    /// Pod metrics, which show that the cluster runs pods.
    PodMetrics,
    /// A Service, an autoscaler or a custom resource, which implies pods.
    PodRelatedObject,
    /// An Argo CD Application or a Flux HelmRelease, which refers to other manifests.
    UnrenderedManifests,
}

impl WorkloadHint {
    pub fn of_empty_file(file: u32) -> WorkloadHint {
        WorkloadHint {
            line: Line { file, number: 0 },
            kind: String::new(),
            strength: HintStrength::EmptyFile,
            render_command: None,
        }
    }

    /// Replaces `best` if `object` is a stronger hint. The earlier hint wins a tie.
    pub fn keep_strongest(best: &mut Option<WorkloadHint>, file: u32, object: &Node) {
        let Some(kind) = object.peek("kind").and_then(Node::text) else { return };
        if CLUSTER_KINDS.contains(&kind) {
            return;
        }
        let command = releases::render_command(object);
        let strength = match command {
            Some(_) => HintStrength::UnrenderedManifests,
            None if is_harmless_kind(object) => HintStrength::HarmlessObject,
            None => HintStrength::PodRelatedObject,
        };
        if best.as_ref().is_none_or(|best| best.strength < strength) {
            let line = Line { file, ..Line::from(object.line) };
            *best = Some(WorkloadHint { line, kind: kind.to_owned(), strength, render_command: command });
        }
    }

    /// Replaces `best` with a hint for a file of pod metrics, unless `best` is at least as strong.
    pub fn record_metrics_file(best: &mut Option<WorkloadHint>, file: u32) {
        if best.as_ref().is_none_or(|best| best.strength < HintStrength::PodMetrics) {
            *best = Some(WorkloadHint { strength: HintStrength::PodMetrics, ..WorkloadHint::of_empty_file(file) });
        }
    }

    /// Returns whether the user clearly meant to pass workloads. If so, a built-in scenario must fail instead of
    /// running its example pods.
    pub fn user_expects_workloads(&self) -> bool {
        self.strength > HintStrength::HarmlessObject
    }

    /// Returns an error message that says that no workloads were found, and how to supply them.
    pub fn error_message(&self) -> String {
        match self.render_command {
            Some(command) => format!(
                "no workloads found: this {} only refers to its manifests; render them with {command}, and pass the \
                 output to -f",
                self.kind
            ),
            None if self.strength == HintStrength::EmptyFile => {
                "no workloads found: the file contains no objects; add -A to kubectl to list all namespaces".to_owned()
            }
            None if self.strength == HintStrength::PodMetrics => {
                "no workloads found, only their metrics; add the workload \
                 manifests, or collect them with ekssim snapshot"
                    .to_owned()
            }
            None => format!(
                "no workloads found, only objects such as this {}; add the workload manifests, or collect them with \
                 ekssim snapshot",
                self.kind
            ),
        }
    }
}
