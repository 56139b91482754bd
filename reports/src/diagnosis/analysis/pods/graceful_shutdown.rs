//! Explains the start of an outage in a graceful node shutdown. The service is down once its pods have closed their
//! ports, but the records of missing replicas begin only when the pods have exited.

use super::IndexedRun;
use super::indexed_run::{TimeWindow, window_seconds};
use crate::diagnosis::{Cause, Part, Stage};
use sim_eks::record::{DownPeriod, DownReason, EventKind, ServiceImpact};
use sim_kernel::SimTime;

/// If `period` starts because pods close their ports in a node shutdown, returns the time at which those pods exit.
pub(super) fn pod_exit_time(
    run: &IndexedRun<'_>,
    service: Option<&ServiceImpact>,
    period: &DownPeriod,
) -> Option<SimTime> {
    let grace = run.model.parameters.node_group.shutdown_grace;
    let mut shutdowns = run.record.timeline.iter().filter(|event| event.is(EventKind::NodeShutsDown));
    let shutdown = shutdowns.rfind(|event| (event.first..event.last + grace).contains(&period.from))?;
    let recorded = service.map(|service| recorded_losses(run, service, &period.reason)).unwrap_or_default();
    let starts = recorded.into_iter().filter(|(_, until)| *until > period.from).map(|(from, _)| from);
    Some(starts.fold(shutdown.last + grace, SimTime::min)).filter(|exit| *exit > period.from)
}

/// Returns the service's outages if `reason` is `NoServingPod`, and otherwise its periods with missing replicas.
fn recorded_losses(run: &IndexedRun<'_>, service: &ServiceImpact, reason: &DownReason) -> Vec<TimeWindow> {
    if *reason == DownReason::NoServingPod {
        return service.outages.iter().map(|outage| (outage.from, outage.until.unwrap_or(run.end))).collect();
    }
    let shortages = run.pod_waits_of_service(service).into_iter().flat_map(|waits| &waits.shortages);
    shortages.map(|shortage| (shortage.from, shortage.until)).collect()
}

/// Attributes `window` to the time that the pods of `workload` take to exit.
pub(super) fn slow_exit_cause(run: &IndexedRun<'_>, workload: &str, window: TimeWindow) -> Option<Part> {
    let workload = run.find_workload_index(workload)?;
    let text = format!(
        "{} pods close their port when their node shuts down, and are replaced only after they exit \
         (terminationGracePeriodSeconds)",
        run.workload_display_name(workload)
    );
    Some(
        run.workload_part(workload, Stage::Eviction, Cause::TerminationGracePeriod, text)
            .scaled(window_seconds(window)),
    )
}
