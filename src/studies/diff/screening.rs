//! Decides which incidents may end after a few replications in which both sides agree.
//!
//! If a change edits only applications, the other pods start on the same nodes on both sides, and a few pairs of runs
//! show its effect. What they can miss is a rare placement in which an edited service loses all its pods. Placements
//! are cheap to draw, so the full number of them is checked for that.

use super::Diff;
use super::classification::MetricFinding;
use super::derived_incidents::ClusterAtRest;
use super::incidents::{Incident, IncidentKind};
use super::runs::is_suite_scenario;
use super::statistics::MIN_RUNS_FOR_INTERVAL;
use super::table_lines::ComparedMetric;
use crate::StoppingRule;
use crate::studies::Runner;
use crate::studies::cluster_incidents::{Placement, draw_placements};
use sim_eks::Model;
use sim_eks::plan::ZoneId;
use sim_eks::spec::{GraphService, Spec, StepSpec};
use sim_kernel::SimDuration;
use sim_kernel::internal::SortedSet;
use sim_study::StudyError;
use std::sync::Arc;

/// The number of replications after which an incident can end if no mean differs.
const FEW_REPLICATIONS: u32 = MIN_RUNS_FOR_INTERVAL as u32;
/// The number of replications after which an incident that fails each zone in turn can end, if no pair of runs differs.
const FEWEST_REPLICATIONS: u32 = 3;

/// The incidents that are screened.
pub(super) enum Screening {
    None,
    /// The derived incidents that fail no whole zone. The suite covers the rare placements for them.
    DerivedOnly,
    /// All built-in incidents. Each entry has the replications that represent all placements, for the failure of a
    /// node, a zone and two zones.
    ByAffectedZones([u32; 3]),
}

impl Screening {
    /// Returns the numbers of replications after which an incident ends if both sides agree.
    pub fn replications_for(&self, incident: &Incident) -> Vec<u32> {
        // Normal operation gives the cost, which needs all replications.
        let model = incident.newest_model().filter(|_| incident.kind != IncidentKind::NormalOperation);
        let Some(model) = model else { return Vec::new() };
        let (steps, is_derived) = (Spec::of(model).steps(), incident.kind == IncidentKind::Derived);
        let zones: SortedSet<ZoneId> = steps.clone().filter_map(StepSpec::affected_zone).collect();
        let least = match self {
            Screening::DerivedOnly if is_derived && !steps.clone().any(StepSpec::fails_whole_zone) => FEW_REPLICATIONS,
            Screening::ByAffectedZones(least) if is_derived || is_suite_scenario(model) => least[zones.len().min(2)],
            _ => return Vec::new(),
        };
        let counts = (!zones.is_empty()).then_some(FEWEST_REPLICATIONS).into_iter().chain([FEW_REPLICATIONS]);
        counts.filter(|count| *count >= least).collect()
    }
}

/// Returns whether a metric is the same on both sides, as far as the runs of a screening show.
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
        match &self.at_rest {
            _ if matches!(runner.options.runs, StoppingRule::Exactly(_)) || !self.needs_runs() => Ok(Screening::None),
            None => Ok(Screening::None),
            Some(at_rest) if at_rest.edits_only_applications => screen_placements(at_rest, runner),
            Some(_) => Ok(Screening::DerivedOnly),
        }
    }
}

/// The first replications represent all if no edited service is exposed more often than before, and if they include an
/// exposure of each edited service that has any.
fn screen_placements(at_rest: &ClusterAtRest, runner: &Runner<'_>) -> Result<Screening, StudyError> {
    let draw = |side: usize| {
        let mut model = Model::clone(&at_rest.models[side]);
        model.warm_up = SimDuration::from_secs(1);
        draw_placements(&Arc::new(model), StoppingRule::FIRST, runner)
    };
    let placements = [draw(0)?, draw(1)?];
    let replications_needed = |name: &String, failed_zones: usize| {
        let [before, after] = [0, 1].map(|side| -> Vec<bool> {
            let (graph, zones) = (&at_rest.graphs[side], at_rest.models[side].cluster.zones.len());
            let service = graph.find(name).map(|index| &graph.services()[index]);
            placements[side]
                .iter()
                .map(|it| service.is_some_and(|service| exposes(it, service, failed_zones, zones)))
                .collect()
        });
        let count = |flags: &[bool]| flags.iter().filter(|is_exposed| **is_exposed).count();
        let first_exposure = (1..).zip(&after).find(|(_, is_exposed)| **is_exposed).map_or(1, |(count, _)| count);
        if count(&after) <= count(&before) { first_exposure } else { StoppingRule::FIRST }
    };
    let least = |zones| at_rest.edited_services.iter().map(|name| replications_needed(name, zones)).fold(1, u32::max);
    Ok(Screening::ByAffectedZones([0, 1, 2].map(least)))
}

/// Returns whether the failure of one node, one zone or two zones can take a service down.
fn exposes(placement: &Placement, service: &GraphService, failed_zones: usize, zone_count: usize) -> bool {
    if failed_zones == 0 {
        let busiest = placement.busiest_node_of(service);
        return busiest.is_some_and(|busiest| placement.exposes(service, &|pod| pod.node == busiest.node));
    }
    let mut pairs = (0..zone_count).flat_map(|first| (first..zone_count).map(move |second| [first, second]));
    pairs.any(|pair| {
        (failed_zones == 2 || pair[0] == pair[1]) && placement.exposes(service, &|pod| pair.contains(&pod.zone.index()))
    })
}
