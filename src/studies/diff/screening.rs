//! Decides which incidents may stop early, after a few replications with matching results before and after the change.
//!
//! A few runs can miss a regression that appears only in some runs. So an incident ends early only if the change edits
//! nothing but applications, and only if each source of randomness is checked separately:
//!
//! | What varies between runs | How it is checked |
//! | --- | --- |
//! | The node that fails, and the timing of the edited pods | The derived incidents that hit these pods in every run never end early |
//! | The nodes on which the pods start | Many placements are drawn, and the first ones must represent them for every service |
//! | Whether lost pods fit on the remaining nodes | The edit must not request more, unless an autoscaler can add nodes |

use super::Diff;
use super::classification::MetricFinding;
use super::derived_incidents::{ClusterAtRest, NODE_FAILURES_MAX};
use super::incident_comparison::DEFAULT_REPLICATIONS_MAX;
use super::incidents::{Incident, IncidentKind};
use super::metric_selection::FLOOR_OVER_LIMIT_FRACTION;
use super::statistics::{MIN_RUNS_FOR_INTERVAL, PairedLosses};
use super::table_lines::ComparedMetric;
use crate::StoppingRule;
use crate::studies::shared::Runner;
use crate::studies::shared::cluster_incidents::{Exposure, FailureDomain, draw_placements};
use scenarios::Suite;
use sim_eks::Model;
use sim_eks::plan::{PlannedWorkload, ZoneId};
use sim_eks::spec::{GraphService, Spec, StepSpec};
use sim_kernel::internal::{SortedMap, SortedSet};
use sim_study::StudyError;

/// The number of replications after which a comparison can stop if no mean differs.
const EARLY_STOP_REPLICATIONS: u32 = MIN_RUNS_FOR_INTERVAL as u32;
/// The number of replications after which the comparison of a zonal incident can stop if no pair of runs differs. Each
/// replication fails every zone in turn.
const ZONAL_EARLY_STOP_REPLICATIONS: u32 = 3;

/// The replication counts at which a comparison stops if the old and new results match. The array is indexed by the
/// number of zones that the incident affects.
#[derive(Default)]
pub(super) struct Screening([Vec<u32>; 3]);

impl Screening {
    /// Returns the replication counts at which the comparison of `incident` stops if the old and new results match.
    pub fn replications_for(&self, incident: &Incident) -> &[u32] {
        screened_zone_count(incident).map_or(&[], |zones| &self.0[zones.min(2)])
    }
}

/// Returns the number of zones that an incident affects, or `None` if its comparison must not stop early.
fn screened_zone_count(incident: &Incident) -> Option<usize> {
    let model = incident.newest_model()?;
    let is_screened = match incident.kind {
        IncidentKind::Fault => Suite::second().questions.iter().any(|it| it.name == model.scenario),
        // Of the derived incidents, only consolidation may stop early. It is the one without a fault or change. Like
        // the suite's node upgrade, it moves arbitrary pods and does not target the edited ones.
        IncidentKind::Derived => Spec::of(model).steps().next().is_none(),
        _ => false,
    };
    let zones: SortedSet<ZoneId> = Spec::of(model).steps().filter_map(StepSpec::affected_zone).collect();
    is_screened.then_some(zones.len())
}

/// Returns whether the runs so far show the same value for a metric before and after the change.
pub(super) fn agrees(compared: &ComparedMetric, threshold: f64) -> bool {
    let ComparedMetric { metric, pairs, line } = compared;
    let is_close =
        |&[before, after]: &[f64; 2]| (after - before).abs() <= threshold * metric.reference_loss(before.min(after));
    line.finding == MetricFinding::Same
        && is_close(&pairs.means())
        && (pairs.0.len() >= MIN_RUNS_FOR_INTERVAL || pairs.0.iter().all(is_close))
}

impl Diff<'_> {
    pub(super) fn screening(&self, runner: &Runner<'_>) -> Result<Screening, StudyError> {
        let is_useful = !matches!(runner.options.runs, StoppingRule::Exactly(_))
            && self.incidents.iter().any(|it| it.needs_simulation() && screened_zone_count(it).is_some());
        let at_rest =
            self.at_rest.as_ref().filter(|it| is_useful && it.edits_only_applications && preserves_headroom(it));
        let Some(at_rest) = at_rest else { return Ok(Screening::default()) };
        let draw = |side: usize| draw_placements(&at_rest.models[side], DEFAULT_REPLICATIONS_MAX, runner);
        let (placements, services) = ([draw(0)?, draw(1)?], services_on_both_sides(at_rest));
        // Use half of the smallest increase in over-limit runs that counts as a regression, because the placements have
        // a sampling error too.
        let margin = self.limits.threshold * FLOOR_OVER_LIMIT_FRACTION / 2.0;
        let representative = |counts: &[u32], domains: &[FailureDomain]| -> Vec<u32> {
            let mut counts = counts.to_vec();
            for (service, domain) in services.iter().flat_map(|it| domains.iter().map(move |domain| (it, *domain))) {
                let exposures = [0, 1]
                    .map(|side| Vec::from_iter(placements[side].iter().map(|it| it.exposure(service[side], domain))));
                counts.retain(|count| is_representative_sample(*count as usize, &exposures, margin));
            }
            counts
        };
        // An incident without a zone hits nodes at random, so a few runs may never hit an edited pod.
        let fails_each_edited_workload =
            self.has_suite && self.comparison.edited_workloads().len() <= NODE_FAILURES_MAX;
        let without_zone: &[u32] = if fails_each_edited_workload { &[EARLY_STOP_REPLICATIONS] } else { &[] };
        Ok(Screening([
            representative(without_zone, &[FailureDomain::Node, FailureDomain::SpotInstances]),
            representative(&[ZONAL_EARLY_STOP_REPLICATIONS, EARLY_STOP_REPLICATIONS], &[FailureDomain::Zone]),
            representative(&[ZONAL_EARLY_STOP_REPLICATIONS, EARLY_STOP_REPLICATIONS], &[FailureDomain::TwoZones]),
        ]))
    }
}

/// Returns each service that exists before and after the change, as it is on each side.
fn services_on_both_sides(at_rest: &ClusterAtRest) -> Vec<[&GraphService; 2]> {
    let [before, after] = &at_rest.graphs;
    let earlier: SortedMap<&str, &GraphService> = before.services().iter().map(|it| (&it.name[..], it)).collect();
    let later = after.services().iter().filter(|service| !service.is_dependency);
    later.filter_map(|service| Some([*earlier.get(&service.name[..])?, service])).collect()
}

/// Returns whether lost pods can be rescheduled as easily as before the change. That is true if no workload needs more
/// replicas, CPU or memory, or if an autoscaler can add nodes.
fn preserves_headroom(at_rest: &ClusterAtRest) -> bool {
    let [before, after] = &at_rest.models;
    let can_grow = after.cluster.node_groups.iter().any(|group| group.pool.is_some() || group.max > group.desired);
    let demands = |model: &Model| -> SortedMap<String, [u64; 3]> {
        let demand = |it: &PlannedWorkload| [it.replicas.into(), it.requests.milli_cpu, it.requests.memory_mib];
        model.deployments.iter().enumerate().map(|(index, it)| (model.workload_full_name(index), demand(it))).collect()
    };
    let earlier = demands(before);
    let requests_no_more = demands(after).iter().all(|(name, later)| {
        earlier.get(name).is_some_and(|earlier| later.iter().zip(earlier).all(|(later, earlier)| later <= earlier))
    });
    requests_no_more || after.autoscaler.is_some() && can_grow
}

/// Returns whether the first `count` placements are enough to compare the effect of one kind of failure on a service.
/// These conditions must hold, within `margin`:
///
/// - The service goes down no more often than before.
/// - If it goes down in some placements, it does so in one of the first, because its outages may have become longer.
/// - Its loss of pods grows no more in all placements than in the first.
fn is_representative_sample(count: usize, [before, after]: &[Vec<Exposure>; 2], margin: f64) -> bool {
    let paired = |count: usize, value: fn(&Exposure) -> f64| {
        let pairs = before.iter().zip(after).take(count);
        PairedLosses(pairs.map(|(before, after)| [before, after].map(value)).collect())
    };
    let [first_down, all_down] = [count, usize::MAX].map(|count| paired(count, |it| f64::from(it.is_down)));
    let [first_lost, all_lost] = [count, usize::MAX].map(|count| paired(count, |it| it.lost_fraction));
    all_down.mean_increase() <= margin
        && (all_down.means()[1] <= margin || first_down.means()[1] > 0.0)
        && all_lost.mean_increase() <= first_lost.mean_increase().max(0.0) + margin
}
