//! Decides how few replications can settle an incident of a change that reaches only some services.
//!
//! Harm may show only in some placements of the pods. Those are much cheaper to draw than to simulate, so all placements
//! of a full comparison are drawn. The first few suffice if they show each service's risks, and the others add none.
//!
//! # The rule
//!
//! If only some services are reached, a row can end after 6 replications that agree or clearly differ, or after 3 that
//! agree in every zone. For that, 18 placements of each side are drawn. No reached service may be at risk in more of
//! them than before, and the runs must include one in which it is at risk. `--replications 18` turns this off.

use super::classification::MetricFinding;
use super::derived_incidents::ClusterAtRest;
use super::incidents::Incident;
use super::statistics::MIN_RUNS_FOR_INTERVAL;
use super::table_lines::ComparedMetric;
use crate::StoppingRule;
use crate::runs::Runner;
use crate::studies::shared::cluster_incidents::{Event, Exposure, FailureDomain, drawer_of};
use sim_study::StudyError;

/// The replications after which a clear difference, or the lack of any, can end an incident.
pub(super) const FEW_REPLICATIONS: u32 = MIN_RUNS_FOR_INTERVAL as u32;
/// The replications after which an incident that hits each zone in turn can pass.
const FEW_ZONAL_REPLICATIONS: u32 = 3;
/// The standard deviations by which another service must be at risk more often, for the change to reach it. Assumed.
const NOISE_DEVIATIONS: f64 = 1.5;

const DOMAINS: [FailureDomain; 3] = [FailureDomain::Node, FailureDomain::SpotInstances, FailureDomain::Zone];

/// For each of [`DOMAINS`], the number of placements that must be simulated.
#[derive(Clone)]
pub(super) struct FirstLook([u32; 3]);

impl FirstLook {
    /// Also extends the reach to the services whose pods the change crowds together. Returns `None` if every incident
    /// needs all its replications.
    pub fn of(at_rest: &mut ClusterAtRest, runner: &Runner<'_>) -> Result<Option<FirstLook>, StudyError> {
        let ClusterAtRest { models, graphs, reach, .. } = at_rest;
        if reach.has_all_services() {
            return Ok(None);
        }
        let mut needed = [FEW_REPLICATIONS, FEW_REPLICATIONS, FEW_ZONAL_REPLICATIONS];
        if !reach.has_event(Event::NodeUpgrade, &models[1]) {
            return Ok(Some(FirstLook(needed)));
        }
        let draw = |model| drawer_of(model, runner.options.seed)?.draw_all(0..StoppingRule::FIRST, runner);
        let later = draw(&models[1])?;
        let earlier = reach.affects_failures().then(|| draw(&models[0])).transpose()?;
        let (earlier, old_graph) = earlier.as_ref().map_or((&later, &graphs[1]), |earlier| (earlier, &graphs[0]));
        let former_names = super::renames::former_names([&models[0], &models[1]]);
        for service in graphs[1].services().iter().filter(|service| !service.is_dependency) {
            let old = old_graph.find(former_names.get(&service.name).unwrap_or(&service.name));
            for (domain, needed) in DOMAINS.into_iter().zip(&mut needed) {
                let Some(old) = old else {
                    // A new service was never at risk before.
                    if later.iter().any(|it| it.exposure(service, domain).is_down) {
                        *needed = StoppingRule::FIRST;
                    }
                    continue;
                };
                let before = earlier.iter().map(|it| it.exposure(&old_graph.services()[old], domain));
                let pairs: Vec<_> = before.zip(later.iter().map(|it| it.exposure(service, domain))).collect();
                if service.is_judged && is_at_risk_more_often(&pairs, NOISE_DEVIATIONS) {
                    reach.services.insert(service.name.clone());
                }
                if reach.has(&service.name) {
                    *needed = placements_needed(&pairs).max(*needed);
                }
            }
        }
        Ok(Some(FirstLook(needed)))
    }

    /// Returns the number of replications after which `incident` passes if the two sides agree.
    pub fn replications_to_pass(&self, incident: &Incident) -> Option<u32> {
        let [node, spot, zone] = self.0;
        Some(match incident.event? {
            Event::ZoneOutage | Event::SubnetCut | Event::NatOutage => zone,
            Event::SpotWave => spot,
            Event::NodeFailure | Event::NodeUpgrade | Event::Consolidation => node,
            _ => FEW_REPLICATIONS,
        })
    }
}

fn is_at_risk_more_often(pairs: &[(Exposure, Exposure)], deviations: f64) -> bool {
    let changes = pairs.iter().map(|(before, after)| f64::from(after.is_down) - f64::from(before.is_down));
    changes.clone().sum::<f64>() > deviations * changes.map(f64::abs).sum::<f64>().sqrt()
}

/// The runs must include one in which the service is at risk, and one in which it loses more pods than before.
fn placements_needed(pairs: &[(Exposure, Exposure)]) -> u32 {
    if is_at_risk_more_often(pairs, 0.0) {
        return StoppingRule::FIRST;
    }
    let at_risk = pairs.iter().position(|(_, after)| after.is_down);
    let loses_more = pairs.iter().position(|(before, after)| after.lost_fraction > before.lost_fraction);
    at_risk.max(loses_more).map_or(0, |index| index as u32 + 1)
}

/// Returns whether `count` replications show a clear regression, or are enough to show that there is none.
pub(super) fn can_end_early(
    compared: &[ComparedMetric],
    count: u32,
    passes_after: Option<u32>,
    threshold: f64,
) -> bool {
    match compared.iter().any(|it| it.line.finding == MetricFinding::Worse) {
        true => count >= FEW_REPLICATIONS && has_no_other_suspect(compared),
        false => passes_after <= Some(count) && compared.iter().all(|it| is_settled(it, threshold)),
    }
}

/// Returns whether more runs would name no further regression, so that accepting those found is enough.
fn has_no_other_suspect(compared: &[ComparedMetric]) -> bool {
    let subjects = |finding| compared.iter().filter(move |it| it.line.finding == finding).map(|it| it.metric.subject());
    subjects(MetricFinding::Inconclusive).all(|suspect| subjects(MetricFinding::Worse).any(|it| it == suspect))
}

/// Returns whether the runs so far show a metric to be the same or clearly better after the change.
fn is_settled(compared: &ComparedMetric, threshold: f64) -> bool {
    let ComparedMetric { metric, pairs, line } = compared;
    let is_close =
        |&[before, after]: &[f64; 2]| (after - before).abs() <= threshold * metric.reference_loss(before.min(after));
    match line.finding {
        MetricFinding::Same if pairs.0.len() < MIN_RUNS_FOR_INTERVAL => pairs.0.iter().all(is_close),
        MetricFinding::Same => is_close(&pairs.means()),
        MetricFinding::Better | MetricFinding::Accepted => pairs.0.len() >= MIN_RUNS_FOR_INTERVAL,
        _ => false,
    }
}
