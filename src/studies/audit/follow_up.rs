//! Schedules more runs where the first ones are inconclusive: for findings whose probability is still uncertain, for
//! findings that occurred only once, and for outages that may exceed their limit in other pod placements.

use super::findings::{Finding, Sample};
use super::harm::OutageWithinLimit;
use super::schedule::{FIRST_PLACEMENTS, PlannedRun};
use super::survey::{Simulator, Survey};
use crate::studies::shared::cluster_incidents::{Scope, node_failure_of};
use sim_eks::plan::ZoneId;
use sim_kernel::{SortedMap, SortedSet};

/// The total number of placements after each round.
const ROUNDS: [u32; 6] = [FIRST_PLACEMENTS, 6, 18, 36, 72, 144];
/// The most placements for a finding that is not [`FREQUENT_CHANCE`]. It is half of the replication limit of
/// `ekssim run`, so that `ekssim run` can still confirm a finding with another seed.
const PLACEMENTS_MAX: u32 = 72;
/// Harm with a true chance of 1 in 3 has a lower estimate in 72 placements in fewer than 1 audit of 1,000.
const FREQUENT_CHANCE: f64 = 1.0 / 6.0;
/// The minimum number of placements before a finding is dismissed as rare.
const PLACEMENTS_MIN: u32 = 6;
/// The same for a finding that can decide the verdict. Harm with a chance of 1 in 3 occurs in at most a tenth of that
/// many placements in fewer than 1 audit of 1,000.
const PLACEMENTS_MIN_TO_DECIDE: u32 = 36;
/// The most placements that are drawn for a borderline finding once another has decided the verdict.
pub(super) const DRAWS_AFTER_A_MISS_MAX: u32 = 288;
/// A case with this many suspicious outages gets no follow-up runs, because the sample already shows how long such
/// outages last. A large cluster reaches this count in its first placements. The value is an assumption.
const SUSPICIOUS_OUTAGES_MAX: usize = 18;

/// Returns the number of placements after each round, in ascending order.
pub(super) fn rounds(simulator: &Simulator<'_>) -> SortedSet<u32> {
    if simulator.focus.is_some() {
        return SortedSet::from_iter([FIRST_PLACEMENTS, PLACEMENTS_MIN].map(|it| it.min(simulator.placements)));
    }
    ROUNDS.into_iter().filter(|count| *count <= simulator.placements_max).chain([simulator.placements]).collect()
}

/// Returns whether a finding could still be confirmed if `sample` grew to `count` placements.
fn is_undecided(finding: &Finding, sample: &Sample, count: u32) -> bool {
    let size_min = if finding.counts { PLACEMENTS_MIN_TO_DECIDE } else { PLACEMENTS_MIN };
    let is_promising = match count > PLACEMENTS_MAX {
        true => finding.counts && sample.chance() >= FREQUENT_CHANCE,
        false => sample.size < size_min || sample.is_likely(),
    };
    finding.is_tested() && !finding.command.is_missed && is_promising
}

/// Returns the follow-up runs in the first `count` placements, including those that have run already.
pub(super) fn runs(survey: &Survey, findings: &[Finding], count: u32, simulator: &Simulator<'_>) -> Vec<PlannedRun> {
    let mut incidents: SortedSet<(usize, Vec<String>, Option<ZoneId>)> = SortedSet::new();
    let mut add_in_all_zones = |case: usize, sets: &[String]| {
        incidents.extend(survey.zones_of(case).into_iter().map(|zone| (case, sets.to_vec(), zone)));
    };
    let open =
        || findings.iter().filter(|it| simulator.focus.is_none_or(|focus| !focus.known.contains(&it.impact.cause.id)));
    // Many placements are worth their time only if they can add a service or a cause to the verdict.
    let decided: SortedSet<_> =
        findings.iter().filter(|it| it.decides()).map(|it| (&it.impact.cause.id, &it.impact.service)).collect();
    let can_add = |it: &&Finding| it.counts && !decided.contains(&(&it.impact.cause.id, &it.impact.service));
    let open = || open().filter(|it| count <= simulator.placements || can_add(it));
    for finding in open().filter(|it| !it.is_predicted && is_undecided(it, &it.command.simulated, count)) {
        add_in_all_zones(finding.run.case, &finding.run.sets);
    }
    if count <= simulator.placements {
        suspicious_incidents(survey, findings).iter().for_each(|(case, sets)| add_in_all_zones(*case, sets));
        let isolated = open().filter(|finding| finding.is_isolated && finding.is_tested());
        incidents.extend(isolated.map(|Finding { run, .. }| (run.case, run.sets.clone(), run.zone)));
    }
    let mut planned = Vec::new();
    for (case, sets, zone) in &incidents {
        let (case, zone) = (*case, *zone);
        planned.extend((0..count).map(|replication| PlannedRun {
            case,
            sets: sets.clone(),
            zone,
            replication,
            at_risk: vec![],
        }));
    }
    planned
}

/// Returns the case and the `--set` arguments of each incident with a suspicious outage: one that may exceed its limit
/// in other pod placements.
///
/// An outage is suspicious if it is near its limit. It is also suspicious if a zone failure unexpectedly takes down a
/// service that recovers too slowly in another incident. The drains of zone rebalancing can cause such an outage,
/// although the service has enough pods in other zones.
fn suspicious_incidents(survey: &Survey, findings: &[Finding]) -> SortedSet<(usize, Vec<String>)> {
    let cluster = &survey.cluster;
    let name_of = |case: usize| &cluster.cases[case].first.name[..];
    let singles = || findings.iter().filter(|finding| !finding.context.is_secondary);
    let fragile: SortedSet<&str> = singles().map(|finding| &finding.impact.service[..]).collect();
    let harmed: SortedSet<(usize, &str)> = findings.iter().map(|it| (it.run.case, &it.impact.service[..])).collect();
    // Ignore a service's outage in a pair of incidents if the first incident alone already harms it, or nearly does.
    let mut known: SortedSet<(&str, &str)> =
        singles().map(|it| (name_of(it.run.case), &it.impact.service[..])).collect();
    for (run, outcome) in survey.runs.iter().filter(|(run, _)| cluster.cases[run.case].second.is_none()) {
        let near_limit = outcome.outages_within_limit.iter().filter(|outage| outage.is_near_limit);
        known.extend(near_limit.map(|outage| (name_of(run.case), &outage.service[..])));
    }
    // One entry per suspicious outage: the `--set` arguments to rerun, or `None` if the service already has a finding
    // for this case.
    let mut by_case: SortedMap<usize, Vec<Option<Vec<String>>>> = SortedMap::new();
    for (run, outcome) in &survey.runs {
        let case = &cluster.cases[run.case];
        let exposure = &survey.exposure[&run.case];
        let root_at_risk =
            |outage: &OutageWithinLimit| cluster.graph.find(&outage.root).filter(|root| exposure.contains_key(root));
        let is_suspicious = |outage: &&OutageWithinLimit| {
            let service = &outage.service[..];
            match case.second {
                Some(_) => outage.is_near_limit && !known.contains(&(name_of(run.case), service)),
                None if outage.is_near_limit => true,
                None => case.first.scope == Scope::Zone && fragile.contains(service) && root_at_risk(outage).is_none(),
            }
        };
        let mut by_root: SortedMap<&str, Option<Vec<String>>> = SortedMap::new();
        for outage in outcome.outages_within_limit.iter().filter(is_suspicious) {
            let sets = by_root.entry(&outage.root).or_default();
            if !harmed.contains(&(run.case, &outage.service[..])) {
                let root = root_at_risk(outage).filter(|_| case.first.scope == Scope::Node);
                let target = root.map(|it| node_failure_of(&cluster.model, cluster.graph.services()[it].members[0]));
                *sets = Some(target.map_or_else(|| run.sets.clone(), |target| case.sets_with(target)));
            }
        }
        by_case.entry(run.case).or_default().extend(by_root.into_values());
    }
    let undersampled = by_case.into_iter().filter(|(_, outages)| outages.len() < SUSPICIOUS_OUTAGES_MAX);
    undersampled.flat_map(|(case, outages)| outages.into_iter().flatten().map(move |sets| (case, sets))).collect()
}
