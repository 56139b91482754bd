//! Gives the search for edits an audit's weaknesses, with the runs that showed their harm, and repeats those runs.

use crate::studies::audit::findings::Finding;
use crate::studies::audit::schedule::PlannedRun;
use crate::studies::audit::survey::{self, Cluster, Simulator, Survey};
use crate::studies::audit::weaknesses::Weakness;
use crate::studies::shared::cluster_incidents::{Kind, Scope};
use crate::studies::shared::fixes::derivation::{RunHarm, Symptom, Testbed, Witness};
use crate::studies::shared::impact::Impact;
use reports::diagnosis::Cause;
use reports::internal::audit::Harm;
use scenarios::internal::{ReplicaSafety, keeps_data};
use sim_eks::Model;
use sim_kernel::internal::{CompactSort, SortedMap, SortedSet};
use sim_study::StudyError;

/// The most incidents in which the remedies for one symptom are tried.
const INCIDENTS_MAX: usize = 3;
/// The placements in which they are tried in the first of those, if the harm depends on the placement.
const PLACEMENTS_BY_CHANCE: usize = 3;

/// The incidents of a survey, on the cluster with `changes`.
pub(super) struct Incidents<'s> {
    pub survey: &'s Survey,
    pub simulator: &'s Simulator<'s>,
    pub changes: Vec<String>,
}

impl Testbed for Incidents<'_> {
    fn load(&self, sets: &[String]) -> Option<Model> {
        survey::load(&self.simulator.source, &[&self.changes, sets].concat()).ok()
    }

    fn run(&self, sets: &[String], runs: &[Witness]) -> Result<Option<Vec<RunHarm>>, StudyError> {
        let changes = [&self.changes, sets].concat();
        let Some(cluster) = self.survey.cluster.with_changes(&self.simulator.source, changes) else { return Ok(None) };
        let planned = |&Witness { ref incident, case, replication, zone }: &Witness| PlannedRun {
            case,
            sets: incident.clone(),
            zone,
            replication,
            at_risk: Vec::new(),
        };
        let Some(outcomes) = self.simulator.simulate_all(&cluster, &Vec::from_iter(runs.iter().map(planned)))? else {
            return Ok(None);
        };
        let (steady, none, mut harms) = (self.survey.steady_failure_causes(), SortedSet::new(), Vec::new());
        for (run, mut outcome) in runs.iter().zip(outcomes) {
            outcome.keep_new_request_failures(if cluster.cases[run.case].first.kind == Kind::AtRest {
                &none
            } else {
                &steady
            });
            harms.push(RunHarm { impacts: outcome.impacts, dropped: outcome.dropped });
        }
        Ok(Some(harms))
    }
}

/// Returns the symptoms of the weaknesses that decide or that drop requests.
pub(super) fn of_weaknesses(weaknesses: &[Weakness], survey: &Survey) -> Vec<Symptom> {
    let mut symptoms = Vec::new();
    for weakness in weaknesses {
        let (is_drop, mut by_root) = (weakness.is_fixable_drop(), SortedMap::<_, Vec<&Finding>>::new());
        for finding in weakness
            .primary_findings()
            .filter(|finding| is_drop || !weakness.stays_within_limits && is_fixable(finding, survey))
        {
            by_root.entry((&finding.impact.root, finding.impact.harm)).or_default().push(finding);
        }
        for mut findings in by_root.into_values() {
            // What survives a zone outage survives the loss of a node, which would need a run for each service.
            findings.compact_sort_by_key(|it| (it.run.zone.is_none(), it.run.case));
            findings.dedup_by_key(|finding| finding.run.case);
            let (first, is_failure) = (findings[0], |it: &Finding| it.context.incident == Kind::Failure);
            findings.retain(|it| it.run.case == first.run.case || !(is_failure(it) && first.run.zone.is_some()));
            findings.truncate(INCIDENTS_MAX);
            let counts =
                std::iter::once(if first.chance < 1.0 { PLACEMENTS_BY_CHANCE } else { 1 }).chain(std::iter::repeat(1));
            let witnesses = findings.iter().zip(counts).flat_map(|(it, count)| witnesses(it, count, survey)).collect();
            let worst = findings.iter().map(|it| &it.impact).max_by(|a, b| a.harm_s().total_cmp(&b.harm_s()));
            let impact = worst.unwrap_or(&first.impact).clone();
            symptoms.push(Symptom {
                weakness: weakness.id.clone(),
                impact,
                is_drop,
                is_rare: !is_drop && !weakness.decides,
                witnesses,
                futile: Vec::new(),
            });
        }
    }
    symptoms
}

/// Returns the runs of a finding's incident in each zone, for the first `count` placements that showed its harm.
fn witnesses(finding: &Finding, count: usize, survey: &Survey) -> Vec<Witness> {
    let is_same = |it: &Impact| it.root == finding.impact.root && it.cause.id == finding.impact.cause.id;
    let runs = survey
        .runs
        .iter()
        .filter(|(run, it)| run.sets == finding.run.sets && it.impacts.iter().chain(&it.dropped).any(is_same));
    let harmful: SortedSet<u32> = runs.map(|(run, _)| run.replication).chain([finding.run.replication]).collect();
    in_each_zone(finding, harmful.into_iter().take(count), survey)
}

pub(super) fn in_each_zone(finding: &Finding, placements: impl Iterator<Item = u32>, survey: &Survey) -> Vec<Witness> {
    let (PlannedRun { case, sets, .. }, zones) = (&finding.run, survey.zones_of(finding.run.case));
    let runs =
        |replication| zones.iter().map(move |&zone| Witness { incident: sets.clone(), case: *case, replication, zone });
    placements.flat_map(runs).collect()
}

/// Returns whether a finding decides or recurs, and needs a search. That of a margin does not, nor that of a lone
/// pod that must stay alone and that cannot move in time.
fn is_fixable(finding: &Finding, survey: &Survey) -> bool {
    let Cluster { model, graph, .. } = &survey.cluster;
    let is_stuck =
        |index| keeps_data(model, index) && matches!(ReplicaSafety::of(model, graph, index), ReplicaSafety::Unsafe(_));
    let is_lone_store = finding.impact.cause.id.kind == Cause::SingleReplica
        && survey.case_of(finding).first.scope == Scope::Zone
        && survey.cluster.workloads_of(&finding.impact.root).into_iter().all(is_stuck);
    (finding.decides() || finding.counts && !finding.is_isolated)
        && !is_lone_store
        && !finding.impact.cause.id.kind.is_observed()
        && finding.impact.harm != Harm::Defect
}
