//! The time that a workload's main container takes to start, against what its startup or liveness probe allows.

use super::{Bound, Evidence, Margin, Resource, history_of, main_container};
use sim_eks::Model;
use sim_kernel::SimDuration;

/// The assumed ratio of the time that a start needs to the time after which a probe has killed it.
const KILLED_START_FACTOR: f64 = 1.5;

pub(super) fn margin(model: &Model, workload: usize) -> Option<Margin> {
    let (probe, kind) = main_container(model, workload)?.probe_at_start()?;
    let (history, allowed) = (history_of(model, workload).iter().find(|it| it.is_main), probe.start_allowance());
    let stated = model.deployments.get(workload).and_then(|it| Some(it.control.start.readiness?.answers_after));
    // Pods that were Ready later than the probe allows must have answered it earlier, and nobody knows when.
    let measured = model.objects.measured.workloads.get(&model.workload_full_name(workload));
    let is_capped = measured.is_some_and(|it| it.ready_after.is_some());
    let stated = stated.filter(|time| !is_capped || *time > allowed);
    let need = stated.max(history.and_then(|it| it.slowest_startup)).filter(|time| *time > SimDuration::ZERO)?;
    let killed = history.filter(|it| it.probe_killed_pods > 0);
    let margin = Margin {
        workload,
        container: None,
        is_sidecar: false,
        resource: Resource::Startup,
        need: need.as_secs_f64() * killed.map_or(1.0, |_| KILLED_START_FACTOR),
        ceiling: allowed.as_secs_f64(),
        bound: Bound::Probe(kind),
        evidence: killed
            .map_or(Evidence::Measured, |it| Evidence::Killed { pods: it.probe_killed_pods, restarts: it.restarts }),
    };
    // The probe has been lengthened since, but nobody has seen a start finish.
    Some(if killed.is_some() && !margin.is_thin() {
        Margin { evidence: Evidence::Estimated, ..margin }
    } else {
        margin
    })
}
