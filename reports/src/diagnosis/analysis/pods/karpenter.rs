//! Diagnoses pods for which Karpenter launches no node, because their topology spread constraint allows only a zone
//! that is unavailable.

use super::indexed_run::IndexedRun;
use super::phases::part_blaming_workload;
use super::time_attribution::PhaseSpan;
use crate::diagnosis::{Cause, Part};
use sim_eks::plan::{Change, ZoneId};
use sim_eks::record::{EventKind, SchedulingFailure};
use sim_eks::spec::StepSpec;
use std::collections::BTreeSet;

/// Returns a `Part` that blames the pod's topology spread constraint, if the constraint forces the pod into a zone in
/// which Karpenter cannot launch nodes.
pub(super) fn unsatisfiable_zone_spread_cause(
    run: &IndexedRun<'_>,
    span: &PhaseSpan<'_>,
    failure: &SchedulingFailure,
) -> Option<Part> {
    let groups = failure.groups.iter().filter_map(|group| run.model.cluster.node_groups.get(*group));
    let pools = groups.filter(|group| run.spec().is_dynamic_node_pool(group));
    let zones: BTreeSet<ZoneId> = pools.flat_map(|pool| pool.zones.iter().copied()).collect();
    let mut unavailable =
        run.active_faults_and_changes(span.window).filter_map(|step| zone_made_unavailable_by(run, step));
    let (zone, state) = unavailable.find(|(zone, _)| zones.contains(zone) && span.wait.volume_zone.is_none())?;

    let (from, until) = span.window;
    let shortages = span.workload_waits.shortages.iter().filter(|it| it.from <= until && it.until >= from);
    let replicas = shortages.map(|shortage| shortage.wanted).max();
    let replicas = replicas.unwrap_or(run.model.deployments[span.workload()].replicas);
    let spread = run.spec().workload(span.workload()).spread_constraint_requiring_all_zones(replicas, zones.len())?;
    let refusal = run.events_in_window(EventKind::KarpenterCannot, span.window).next()?;
    let text = format!(
        "{} launches no node for {}: its topology spread constraint (maxSkew {}, DoNotSchedule) still counts {}, which \
         {state}",
        run.model.autoscaler.as_ref()?.name(),
        run.workload_display_name(span.workload()),
        spread.max_skew(),
        run.zone_name(zone),
    );
    Some(part_blaming_workload(run, span, Cause::TopologySpread, text).with_events([refusal.id]))
}

/// Returns the zone in which a fault or change keeps Karpenter from launching nodes. Also returns a phrase that gives
/// the reason, such as `has no EC2 capacity`.
fn zone_made_unavailable_by(run: &IndexedRun<'_>, step: StepSpec<'_>) -> Option<(ZoneId, &'static str)> {
    let follows_shifts = run.model.parameters.karpenter.zonal_shift || run.model.has_auto_mode();
    let shifted = "is under a zonal shift";
    match *step.as_change()? {
        Change::ShiftCluster { zone, .. } if follows_shifts => Some((zone, shifted)),
        Change::ZoneImpairment { zone, .. } if follows_shifts && run.model.cluster.zonal_shift => Some((zone, shifted)),
        Change::CapacityShortage { zone, .. } => Some((zone?, "has no EC2 capacity")),
        _ => Some((step.failed_zone()?, "has failed")),
    }
}
