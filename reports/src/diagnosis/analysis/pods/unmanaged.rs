//! Explains the loss of pods that no controller moves to another node: bare pods, and the pods of a DaemonSet.
//! Replicas, tolerations and PodDisruptionBudgets make no difference to them.

use super::indexed_run::IndexedRun;
use crate::diagnosis::{Cause, Part, Stage};

/// Returns why a workload stays without the pods that it has lost. Returns `None` if a controller replaces them.
pub(super) fn lost_pod_cause(run: &IndexedRun<'_>, workload: usize, stage: Stage) -> Option<Part> {
    let spec = run.spec().workload(workload);
    let name = run.workload_display_name(workload);
    let (cause, text) = if spec.has_bare_pods() {
        (Cause::BarePod, format!("{name} has no controller, such as a Deployment, to replace its lost pod"))
    } else {
        spec.served_daemon_set()?;
        let text = format!("the DaemonSet {name} loses every node that it runs on");
        (Cause::DaemonSetNodes, text)
    };
    Some(run.workload_part(workload, stage, cause, text))
}

/// Returns why a DaemonSet's pod is unschedulable. Such a pod can only run on one node, so more nodes would not help.
pub(super) fn full_node_cause(run: &IndexedRun<'_>, workload: usize) -> Option<Part> {
    run.spec().workload(workload).served_daemon_set().map(|_| low_priority_cause(run, workload))
}

/// Blames the priority of a DaemonSet, or of the workload that serves on its behalf, for a pod that does not fit.
pub(super) fn low_priority_cause(run: &IndexedRun<'_>, workload: usize) -> Part {
    let name = run.workload_display_name(workload);
    let text = format!(
        "the DaemonSet {name} has a pod that does not fit on its node, and its priority is too low to preempt others"
    );
    run.workload_part(workload, Stage::Scheduling, Cause::DaemonSetPriority, text)
}
