//! Runs the incidents that some fixes can reach. A finding that none of them addresses is taken to remain.
//!
//! # Number of runs
//!
//! An audit retests the recommended edits together, and the questions on top of them. If an edit becomes a question,
//! the rest is retested without it. Pairs of incidents are retested only with `--fail-on-pairs`.
//!
//! An incident runs in this many placements:
//!
//! - If it showed a weakness that is fixed: 3, the run that was worst, and those of the 18 in which a service can still
//!   lose its last pod.
//! - If it is otherwise within the edits' reach, as in `diff`: 2 if it disrupts pods, and else 1.
//! - If it shows harm that the edits may have changed: up to 6. Harm that is seen twice counts, without a statistical
//!   test.

use super::findings::Finding;
use super::harm::Outcome;
use super::schedule::PlannedRun;
use super::survey::{Cluster, Focus, Simulator, Survey};
use super::weaknesses::{self, Weakness, expected_harm_s};
use super::{defects, margins, well_built_service};
use crate::studies::shared::cluster_incidents::{Event, Kind, Scope, ZONE_OUTAGE};
use crate::studies::shared::fixes::derivation::{DerivedFix, merged};
use crate::studies::shared::fixes::modified_cluster::set_arguments_of;
use crate::studies::shared::fixes::objections::{
    CONFLICT, NOT_ENOUGH, SMALLER_HARM_FRACTION, WORSE_HARM_FACTOR, blame, is_new,
};
use crate::studies::shared::limits::adds_obstacle;
use crate::studies::shared::observer::Phase;
use crate::studies::shared::reach::Reach;
use crate::studies::shared::remedies::{Proposal, quorums_in_too_few_zones};
use crate::studies::shared::root_cause::WeaknessId;
use reports::diagnosis::cause::{Area, Role};
use reports::results::audit::Harm;
use sim_kernel::SortedMap;
use sim_study::StudyError;

/// The placements in which an incident runs if it showed a weakness that is fixed, and if it only disrupted pods. Any
/// other runs in one. More follow where a service can lose its last pod, and for harm that is seen.
const PLACEMENTS_OF_FIXED_HARM: u32 = 3;
const PLACEMENTS_OF_DISRUPTION: u32 = 2;

/// The cluster with some fixes.
pub(super) struct Confirmation {
    /// The fixes that it has, in addition to those of the survey that it starts from.
    pub tested: Vec<DerivedFix>,
    pub survey: Survey,
    /// The weaknesses of `survey`.
    pub remaining: Vec<Weakness>,
    /// The workloads whose quorum is in too few zones.
    pub exposed_quorums: Vec<String>,
}

impl Confirmation {
    /// Adds the fixes that have a condition, or those that have none, to the cluster of `base`. Returns `None` if there
    /// are none.
    pub fn run(
        fixes: &mut [DerivedFix],
        has_condition: bool,
        base: &Survey,
        simulator: &Simulator<'_>,
    ) -> Result<Option<Confirmation>, StudyError> {
        let is_tested = |fix: &DerivedFix| fix.objection.is_none() && fix.has_condition() == has_condition;
        let load = |fixes: &[DerivedFix]| {
            let sets = set_arguments_of(&merged(fixes.iter().filter(|fix| fix.is_recommended() || is_tested(fix))));
            let sets = well_built_service::settings_among(&base.cluster.changes).into_iter().chain(sets).collect();
            Cluster::load(&simulator.source, sets).ok().filter(|it| !adds_obstacle(&base.cluster.model, &it.model))
        };
        if !fixes.iter().any(is_tested) {
            return Ok(None);
        }
        let Some(mut cluster) = load(fixes) else {
            let failing = (0..fixes.len()).find(|at| load(&fixes[..=*at]).is_none()).unwrap_or(0);
            let Some(last) = fixes[..=failing].iter_mut().rfind(|fix| is_tested(fix)) else { return Ok(None) };
            last.objection = Some(CONFLICT.to_owned());
            return Confirmation::run(fixes, has_condition, base, simulator);
        };
        // The rollouts of the spreads that now last must be tested too.
        if let Some(earlier) = base.cluster.cases.iter().find(|it| it.first.event == Event::ZoneOutageAfterRollout) {
            cluster.cases.retain(|case| !case.is_same_as(earlier));
            cluster.cases.push(earlier.clone());
        }
        let tested: Vec<DerivedFix> = fixes.iter().filter(|fix| is_tested(fix)).cloned().collect();
        (simulator.progress.on_phase)(Phase::ConfirmingFixes { changes: tested.len() });
        let focus = focus(&tested, base, &cluster);
        let mut survey = Survey::run(&cluster, &Simulator { focus: Some(&focus), ..*simulator }, None)?;
        margins::test_fixes(base, &mut survey, simulator)?;
        defects::add_findings(&mut survey, Some(base));
        // So few runs rarely pass the statistical test, and a fix must not get the benefit of that doubt.
        survey.findings.iter_mut().for_each(|it| it.is_confirmed |= it.is_likely() && !it.is_isolated);
        carry_over(base, &mut survey, &tested);
        let in_zone_outage = cluster.with_incident(&simulator.source, &[ZONE_OUTAGE.to_owned()]);
        Ok(Some(Confirmation {
            remaining: weaknesses::group(&survey.findings, &survey.dropped),
            exposed_quorums: in_zone_outage.map(|model| quorums_in_too_few_zones(&model)).unwrap_or_default(),
            tested,
            survey,
        }))
    }

    /// Objects to the tested fixes that bring harm which `base` lacks, or that leave their own as it was.
    /// Returns whether there are any.
    pub fn object_to(&self, fixes: &mut [DerivedFix], weaknesses: &[Weakness], base: &Survey) -> bool {
        let is_tested = |fix: &&mut DerivedFix| self.tested.iter().any(|it| it.weakness == fix.weakness);
        let mut tested: Vec<&mut DerivedFix> = fixes.iter_mut().filter(is_tested).collect();
        for finding in self.survey.findings.iter().filter(|finding| finding.decides()) {
            let (case, likely) = (self.survey.case_of(finding), base.findings.iter().filter(|it| it.is_likely()));
            let before = likely.filter(|it| it.run.case == 0 || base.case_of(it).is_same_as(case));
            if is_new(&finding.impact, matches!(case.first.scope, Scope::Drain(_)), before.map(|it| &it.impact)) {
                let harm = format!("{} in {}", finding.impact.describe(), case.title());
                blame(&mut tested, &finding.impact, &finding.context.root_objects, &harm);
            }
        }
        for fix in &mut tested {
            let [old, left] = [weaknesses, &self.remaining].map(|all| all.iter().find(|it| it.id == fix.weakness));
            let Some((old, left)) = old.zip(left).filter(|(old, left)| left.decides || !old.decides) else { continue };
            let [old, left] = [old, left].map(|it| it.primary_findings().map(expected_harm_s).sum::<f64>());
            if left >= SMALLER_HARM_FRACTION * old {
                fix.objection.get_or_insert_with(|| NOT_ENOUGH.to_owned());
            }
        }
        tested.iter().any(|fix| fix.objection.is_some())
    }
}

/// Returns whether a fix edits the cause of a finding of `survey`, one that contributes to it, or a shared one that was
/// at work in all its runs. For example, a database's failover may be too slow only while the nodes are cut off.
fn is_addressed(finding: &Finding, fixes: &[DerivedFix], survey: &Survey) -> bool {
    let (impact, objects) = (&finding.impact, &finding.context.cause_objects);
    let always_comes_with = |shared: &WeaknessId| {
        let has = |outcome: &Outcome, id: &WeaknessId| outcome.impacts.iter().any(|it| it.cause.id == *id);
        let mut own =
            survey.runs.iter().filter(|(run, it)| run.case == finding.run.case && has(it, &impact.cause.id)).peekable();
        shared.kind.is(Role::SharedRoot) && own.peek().is_some() && own.all(|(_, outcome)| has(outcome, shared))
    };
    // More replicas, or their spread, also help against what only a lone pod suffers from.
    let protects_root = |id: &WeaknessId| id.kind.info().area == Area::Replicas && id.service() == Some(&impact.root);
    fixes.iter().any(|fix| {
        protects_root(&fix.weakness) && impact.harm == Harm::Outage
            || fix.addresses(&impact.cause.id, objects)
            || impact.other_causes.contains(&fix.weakness)
            || always_comes_with(&fix.weakness)
    })
}

fn focus(fixes: &[DerivedFix], base: &Survey, cluster: &Cluster) -> Focus {
    let restarts = cluster.cases.iter().filter(|case| case.first.event == Event::Restart);
    let components: Vec<&String> = restarts.flat_map(|case| &case.first.target).collect();
    let edits = fixes.iter().flat_map(|fix| &fix.changes).flat_map(Proposal::edited_parts).collect();
    let graphs = [base.cluster.graph.clone(), cluster.graph.clone()];
    let mut reach = Reach::of(edits, [&base.cluster.model, &cluster.model], &graphs, &components);
    let (fixed, known): (Vec<_>, Vec<_>) =
        base.findings.iter().chain(&base.dropped).partition(|it| is_addressed(it, fixes, base));
    reach.services.extend(fixed.iter().flat_map(|it| [it.impact.service.clone(), it.impact.root.clone()]));
    let (mut placements, mut witnesses) = (SortedMap::new(), Vec::new());
    for (index, case) in
        cluster.cases.iter().enumerate().filter(|(_, it)| base.rules.fails_on_pairs || !it.is_secondary())
    {
        let mut runs = base.runs.iter().filter(|(run, _)| base.cluster.cases[run.case].is_same_as(case)).peekable();
        if fixed.iter().any(|finding| base.case_of(finding).is_same_as(case)) {
            placements.insert(index, PLACEMENTS_OF_FIXED_HARM);
            let own = fixed.iter().filter(|it| {
                it.counts
                    && !it.is_predicted
                    && base.case_of(it).is_same_as(case)
                    && case.first.scope != Scope::Rollout
                    && !case.first.uses_up_margin()
            });
            witnesses.extend(own.map(|it| PlannedRun { case: index, at_risk: Vec::new(), ..it.run.clone() }));
        } else if case.first.kind == Kind::AtRest || reach.has_incident(&case.first, &cluster.model) {
            let disrupts = runs.peek().is_none() || runs.any(|(_, outcome)| outcome.is_disrupted);
            placements.insert(index, if case.needs_screening(disrupts) { PLACEMENTS_OF_DISRUPTION } else { 1 });
        }
    }
    // A drain that is no longer blocked goes on to the pods of every service.
    reach.is_exhaustive = fixed
        .iter()
        .any(|it| it.impact.harm == Harm::BlockedOperation && base.case_of(it).first.scope != Scope::Rollout);
    Focus { reach, placements, witnesses, known: known.iter().map(|it| it.impact.cause.id.clone()).collect() }
}

/// Gives `after` the findings of `before` that it has not tested again, in place of its own few samples of them
/// unless those are worse.
fn carry_over(before: &Survey, after: &mut Survey, fixes: &[DerivedFix]) {
    let simulated = Vec::from_iter((0..after.cluster.cases.len()).map(|case| !after.zones_of(case).is_empty()));
    for (old, new) in [(&before.findings, &mut after.findings), (&before.dropped, &mut after.dropped)] {
        let mut kept = Vec::new();
        for finding in old.iter().filter(|it| !it.impact.cause.id.kind.is_observed() && it.impact.harm != Harm::Defect)
        {
            let Some(case) = after.cluster.cases.iter().position(|it| it.is_same_as(before.case_of(finding))) else {
                continue;
            };
            let is_own = fixes.iter().any(|fix| fix.weakness == finding.impact.cause.id);
            if !(is_own || simulated[case] && is_addressed(finding, fixes, before)) {
                let (id, service) = (&finding.impact.cause.id, &finding.impact.service);
                let is_worse = |it: &Finding| {
                    it.decides()
                        && (!finding.decides() || it.impact.harm_s() >= WORSE_HARM_FACTOR * finding.impact.harm_s())
                };
                new.retain(|it| {
                    is_worse(it) || (it.run.case, &it.impact.cause.id, &it.impact.service) != (case, id, service)
                });
                let mut finding = finding.clone();
                finding.run.case = case;
                kept.push(finding);
            }
        }
        new.extend(kept);
    }
}
