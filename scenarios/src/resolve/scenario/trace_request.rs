//! Reads the part of a pod trace that the scenario or the command line asks to replay.

use super::ScenarioSource;
use crate::resolve::pod_trace::{self, Window};
use crate::tables::fields::{Errors, Fields};
use crate::tables::tree::Line;
use sim_eks::objects::Diagnostic;
use sim_eks::plan::{PlannedWorkload, PodTrace};
use sim_kernel::{SimDuration, SimTime};
use std::path::{Path, PathBuf};

/// The pod trace options from the command line. For a field that is `None`, the scenario's value is used.
#[derive(Clone, Copy, Debug, Default)]
pub struct TraceRequest<'a> {
    /// The path of the pod trace (`--pods`).
    pub file: Option<&'a Path>,
    /// The time within the trace that corresponds to the start of the run (`--pods-from`).
    pub from: Option<SimDuration>,
    /// The length of the part of the trace to replay (`--pods-for`).
    pub length: Option<SimDuration>,
}

/// Returns the path of the pod trace and the window to replay. The command line takes precedence over the scenario.
pub(super) fn pod_trace_path_and_window(
    file: &Fields,
    source: &ScenarioSource,
    overrides: &TraceRequest<'_>,
    errors: &mut Errors,
) -> Option<(PathBuf, Window)> {
    let workload = file.table("workload");
    let from_scenario = || Some(source.path_at(workload?.line_of("pods"), workload?.text("pods")?));
    let duration = |key: &str| workload.and_then(|workload| workload.duration(key)).copied();
    let from = overrides.from.or_else(|| duration("pods_from")).unwrap_or(SimDuration::ZERO);
    let length = overrides.length.or_else(|| duration("pods_for"));
    let path = overrides.file.map(Path::to_owned).or_else(from_scenario);
    if path.is_none() && (from > SimDuration::ZERO || length.is_some()) {
        let line = workload
            .map_or(Line::default(), |workload| workload.line_of("pods_from").max(workload.line_of("pods_for")));
        errors.add(line, "workload.pods", "missing pod trace; set this key or use --pods to replay a part of a trace");
    }
    Some((path?, Window { from, length }))
}

/// Reads a time window of a pod trace. For each distinct combination of resource requests in the trace, appends a
/// Deployment with zero replicas to `deployments`.
pub(super) fn read_trace(
    (path, window): &(PathBuf, Window),
    duration: SimDuration,
    deployments: &mut Vec<PlannedWorkload>,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> Option<PodTrace> {
    let read = pod_trace::read_with_diagnostics(path, *window, SimTime::ZERO + duration, deployments.len() as u32);
    let (read, diagnostics) = read.map_err(|others| errors.merge(others)).ok()?;
    notes.extend(diagnostics);
    deployments.extend(read.shapes);
    Some(read.trace)
}
