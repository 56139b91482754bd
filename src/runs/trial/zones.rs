//! Runs one model with its faults in each zone in turn, and finds the zone whose failure has the worst effect. All
//! zones use the same random numbers.
//!
//! Runs are made in batches. After each batch, an *interim analysis* tests the objectives. The zone with the worst
//! results so far gets every batch. At the start, the first zone is taken to be the worst. Another zone replaces it
//! only by doing significantly worse, so that sampling noise does not change the choice. The other zones get the first
//! batch, and further batches only while their results can still change the verdict.
//!
//! A MET verdict requires every zone to pass, so each zone is tested at the full significance level. A MISSED verdict
//! requires only one zone to fail, so the significance level for MISSED is divided among the zones (Berger 1982,
//! intersection-union tests).
//!
//! # Runs for each zone
//!
//! Unless `--replications` is set:
//!
//! - The first zone, or one that is significantly worse (95 % interval of the difference): as many as the verdict
//!   needs.
//! - Any other zone: 18, and more while an objective is inconclusive.
//! - A zone that is no worse, and meets the target with its unadjusted 95 % interval and in three of four runs: at
//!   most 18. It takes the first zone's verdict.
//! - Any zone, once the verdict is MISSED after 18 runs: 6, unless those runs look worse.
//!
//! With service limits, all zones get the same replications until the limits and the recovery time are decided.
//!
//! A borderline zone is MET if another zone met the objective and its own unadjusted 95 % interval meets the target
//! after the last replication.

use super::comparison::{can_copy_verdict, is_significantly_worse};
use super::placements::PlacementVerdicts;
use super::sampler::{RunContext, ZoneSampler};
use super::{DrawnPlacements, MultipleTestCorrection, Outcomes, Trial, ZoneResults};
use crate::StoppingRule;
use crate::runs::run_source::RunSource;
use reports::answer::alternatives::is_clearly_worse;
use reports::diagnosis::blast_radius::{BlastRadius, LimitResults, ZoneRuns};
use reports::diagnosis::verdict::limits::decide;
use sim_eks::measures::requests::Requester;
use sim_eks::record::{DEPENDENCY_DOWNTIME, PUBLIC_DOWNTIME};
use sim_study::{Decision, Findings, InterimAnalysis, Objective, StudyError, VerdictStatus};
use std::collections::BTreeMap;

/// The minimum number of runs for each zone. These runs show whether a zone does worse than the worst zone so far. They
/// are made even if an objective is already missed.
pub(crate) const MIN_RUNS_PER_ZONE: u32 = 6;
/// The number of placements at which the other objectives are tested again, once one is missed. A clear miss then needs
/// no full batch in every zone. The value is assumed.
const PLACEMENTS_AFTER_A_MISS: u32 = 10;

/// The rules that decide when to stop running replications, and how to correct the verdicts for multiple comparisons.
#[derive(Clone, Copy)]
pub(crate) struct SamplingPolicy {
    pub stopping_rule: StoppingRule,
    pub correction: MultipleTestCorrection,
    /// Whether all runs stop as soon as one objective is missed.
    pub stops_at_first_miss: bool,
    /// See [`super::Task::keeps_case_details`].
    pub keeps_case_details: bool,
    /// See [`super::Task::judges_all_by_placement`].
    pub judges_all_by_placement: bool,
}

/// The runs of one model, grouped by the zone that the faults target. Each [`ZoneSampler`] holds the runs for one zone.
/// There is only one sampler unless a fault has `zone = "every"`.
#[derive(Clone)]
pub(crate) struct ZoneSamplers<'a> {
    samplers: Vec<ZoneSampler<'a>>,
    /// The objectives that are judged for each zone separately. `placements` judges the others.
    objectives: Vec<Objective>,
    placements: PlacementVerdicts<'a>,
    /// The multiple-test correction for `placements`. Those objectives are tested once for all zones together, so the
    /// error probability is not divided among the zones.
    placement_correction: MultipleTestCorrection,
    worst_zone_index: usize,
    interim_analyses: Vec<InterimAnalysis>,
    policy: SamplingPolicy,
}

impl<'a> ZoneSamplers<'a> {
    /// Creates one sampler for each element of `sources`, which must not be empty.
    pub fn new(
        sources: &'a [RunSource<'a>],
        drawn: Option<&'a DrawnPlacements<'a>>,
        analyses: Vec<InterimAnalysis>,
        mut policy: SamplingPolicy,
    ) -> Self {
        let placement_correction = policy.correction;
        policy.correction.missed_error_divisor =
            policy.correction.missed_error_divisor.saturating_mul(sources.len() as u32);
        let (placements, objectives) =
            PlacementVerdicts::split_objectives(&sources[0].model, drawn, policy.judges_all_by_placement);
        let order = drawn.map_or(&[][..], |drawn| &drawn.order);
        ZoneSamplers {
            samplers: sources
                .iter()
                .map(|source| ZoneSampler::new(source, order, objectives.clone(), policy.keeps_case_details))
                .collect(),
            objectives,
            placements,
            placement_correction,
            worst_zone_index: 0,
            interim_analyses: analyses,
            policy,
        }
    }

    /// Runs up to `runs` replications for each zone, and returns whether any zone clearly misses an objective.
    /// `error_probability` is the allowed probability of a false MISSED verdict, and is divided among the zones.
    pub fn screen_for_missed_objectives(
        &mut self,
        runs: u32,
        error_probability: f64,
        context: &RunContext<'_>,
    ) -> Result<bool, StudyError> {
        let error_per_zone = error_probability / self.samplers.len() as f64;
        for (index, sampler) in self.samplers.iter_mut().enumerate() {
            sampler.run_replications_up_to(runs, context)?;
            if sampler.mark_clear_misses(error_per_zone) {
                self.worst_zone_index = index;
                return Ok(true);
            }
        }
        Ok(self.placements.mark_clear_misses(&findings_of(&self.samplers), error_probability))
    }

    /// Uses the conclusive verdicts among `decisions` in every zone whose own runs are inconclusive.
    pub fn adopt_decisions(&mut self, decisions: &[Decision]) {
        self.samplers.iter_mut().for_each(|sampler| sampler.known_decisions = decisions.to_vec());
    }

    /// Runs up to `runs` replications for each zone, and returns the results of each.
    pub fn run_all_zones(&mut self, runs: u32, context: &RunContext<'_>) -> Result<Vec<&Findings>, StudyError> {
        ZoneSampler::run_together(&mut self.samplers, runs, context)?;
        Ok(findings_of(&self.samplers))
    }

    /// Splits the zones, so that each is judged on its own. They keep the runs that they have made.
    pub fn into_single_zones(mut self) -> impl Iterator<Item = Self> {
        let samplers = std::mem::take(&mut self.samplers);
        (self.policy.correction, self.worst_zone_index) = (self.placement_correction, 0);
        samplers.into_iter().map(move |sampler| ZoneSamplers { samplers: vec![sampler], ..self.clone() })
    }

    /// Runs the few replications that every zone gets, and tests whether they already miss a service limit or another
    /// objective that is judged by placement. Call this once, before the first batch.
    pub fn run_first_placements(&mut self, context: &RunContext<'_>) -> Result<(), StudyError> {
        self.run_and_analyze_placements(MIN_RUNS_PER_ZONE, context)
    }

    fn run_and_analyze_placements(&mut self, count: u32, context: &RunContext<'_>) -> Result<(), StudyError> {
        let Some(&first_batch) = self.interim_analyses.first() else { return Ok(()) };
        if self.samplers.len() > 1 && count < first_batch.runs {
            self.run_all_zones(count, context)?;
            self.placements.analyze_first_runs(&findings_of(&self.samplers), first_batch.of, self.placement_correction);
        }
        Ok(())
    }

    /// Runs the next batch of replications for the worst zone so far, and tests the objectives. Then does the same for
    /// each other zone that needs more runs.
    pub fn run_next_batch(&mut self, context: &RunContext<'_>) -> Result<(), StudyError> {
        let batch = self.samplers[self.worst_zone_index].analyses_done;
        let is_until_decided = matches!(self.policy.stopping_rule, StoppingRule::UntilDecided { .. });
        if batch == 0 && is_until_decided && self.has_missed_objective() && self.should_run_zones_together(batch) {
            self.run_and_analyze_placements(PLACEMENTS_AFTER_A_MISS, context)?;
        }
        if self.should_run_zones_together(batch) {
            self.run_all_zones(self.interim_analyses[batch].runs, context)?;
        }
        self.run_next_analysis(self.worst_zone_index, context)?;
        self.analyze_placements(context)?;
        while let Some(next) = self.next_zone_to_run() {
            self.run_next_analysis(next, context)?;
            if self.samplers[next].analyses_done == self.samplers[self.worst_zone_index].analyses_done
                && self.should_become_worst_zone(next)
            {
                self.worst_zone_index = next;
            }
        }
        Ok(())
    }

    /// Returns whether every zone is expected to need the batch with this index. The zones then run together, which
    /// is cheaper. Otherwise the worst zone runs first, because a miss there makes the other runs unnecessary.
    fn should_run_zones_together(&self, batch: usize) -> bool {
        if matches!(self.policy.stopping_rule, StoppingRule::Exactly(_))
            || self.interim_analyses[batch].runs <= MIN_RUNS_PER_ZONE
        {
            return true;
        }
        let is_needed = self.needs_more_placements() || batch == 0 && !self.has_missed_objective();
        is_needed && !self.should_stop_after_miss() && !self.samplers.iter().any(ZoneSampler::is_heading_for_a_miss)
    }

    /// Returns whether no more runs are needed.
    pub fn has_enough_runs(&self) -> bool {
        let is_settled = |index| !self.needs_more_runs(index);
        self.should_stop_after_miss()
            || self.samplers[self.worst_zone_index].has_enough_runs(self.policy.stopping_rule)
                && self.other_zone_indices().all(is_settled)
                && !self.needs_more_placements()
    }

    /// Tests the objectives that are judged by placement. While one is inconclusive, every zone first gets as many runs
    /// as the worst zone so far.
    fn analyze_placements(&mut self, context: &RunContext<'_>) -> Result<(), StudyError> {
        if self.placements.is_empty() {
            return Ok(());
        }
        let analyses_done = self.samplers[self.worst_zone_index].analyses_done;
        let analysis = self.interim_analyses[analyses_done - 1];
        if self.needs_more_placements() && !self.should_stop_after_miss() {
            self.run_all_zones(analysis.runs, context)?;
        }
        let is_complete = self.samplers.iter().all(|sampler| sampler.findings.replications >= analysis.runs);
        if is_complete {
            self.placements.analyze(&findings_of(&self.samplers), analysis, self.placement_correction);
        }
        Ok(())
    }

    fn needs_more_placements(&self) -> bool {
        let zones = findings_of(&self.samplers);
        // After a miss the verdict is final, and the other objectives are not worth more than one batch in every zone.
        let has_first_batch = zones.iter().all(|zone| zone.replications >= self.interim_analyses[0].runs);
        let is_final = zones.len() > 1 && has_first_batch && self.has_missed_objective();
        match self.policy.stopping_rule {
            _ if self.placements.is_empty() => false,
            StoppingRule::UntilPrecise { share, .. } => !has_first_batch || !self.placements.is_precise(&zones, share),
            _ => !is_final && self.placements.needs_more_runs(&zones),
        }
    }

    pub fn has_missed_objective(&self) -> bool {
        self.placements.has_missed_objective() || self.samplers.iter().any(ZoneSampler::has_missed_objective)
    }

    fn run_next_analysis(&mut self, index: usize, context: &RunContext<'_>) -> Result<(), StudyError> {
        let sampler = &mut self.samplers[index];
        let analysis = self.interim_analyses[sampler.analyses_done];
        sampler.run_replications_up_to(analysis.runs, context)?;
        sampler.run_interim_analysis(analysis, self.policy.correction);
        Ok(())
    }

    fn other_zone_indices(&self) -> impl Iterator<Item = usize> {
        (0..self.samplers.len()).filter(|index| *index != self.worst_zone_index)
    }

    fn should_stop_after_miss(&self) -> bool {
        self.policy.stops_at_first_miss && self.has_missed_objective()
    }

    fn is_worse_than_worst_so_far(&self, index: usize) -> bool {
        is_significantly_worse(
            &self.objectives,
            &self.samplers[index].findings,
            &self.samplers[self.worst_zone_index].findings,
        )
    }

    fn should_become_worst_zone(&self, index: usize) -> bool {
        match (self.samplers[index].has_missed_objective(), self.samplers[self.worst_zone_index].has_missed_objective())
        {
            (true, false) => true,
            (false, true) => false,
            _ => self.is_worse_than_worst_so_far(index),
        }
    }

    /// Returns the index of a zone that needs another batch of runs. A zone that may replace the worst zone so far,
    /// because its results look worse, comes first.
    fn next_zone_to_run(&self) -> Option<usize> {
        let worst_so_far = &self.samplers[self.worst_zone_index];
        let behind = || {
            self.other_zone_indices().filter(|index| self.samplers[*index].analyses_done < worst_so_far.analyses_done)
        };
        // Once an objective is missed, the verdict is final. The other zones then only need to be ranked, and the
        // minimum number of runs per zone is enough for that. If the user has requested an exact number of runs, every
        // zone still gets them all.
        let are_min_runs_enough = !matches!(self.policy.stopping_rule, StoppingRule::Exactly(_))
            && (worst_so_far.has_missed_objective() || self.placements.has_missed_objective())
            && worst_so_far.analyses_done == 1;
        let needs_analysis = |index: &usize| {
            let lacks_first_analysis = self.samplers[*index].analyses_done == 0 && !are_min_runs_enough;
            !self.should_stop_after_miss() && (lacks_first_analysis || self.needs_more_runs(*index))
        };
        behind().find(|index| self.is_worse_than_worst_so_far(*index)).or_else(|| behind().find(needs_analysis))
    }

    /// Returns whether the zone at `index` needs more runs to decide an objective. It does if the objective is
    /// inconclusive in that zone, and the verdict cannot be copied from the worst zone so far.
    fn needs_more_runs(&self, index: usize) -> bool {
        let (zone, worst_so_far) = (&self.samplers[index], &self.samplers[self.worst_zone_index]);
        self.objectives.iter().enumerate().any(|(at, objective)| {
            zone.verdict_on(at) == VerdictStatus::Open
                && worst_so_far.verdict_on(at) != VerdictStatus::Missed
                && !can_copy_verdict(objective, &zone.findings, &worst_so_far.findings)
        })
    }

    /// Changes inconclusive verdicts to MET where possible. This applies only to an objective that at least one zone
    /// has met. An inconclusive zone then passes if it meets a relaxed final test, or if it can copy the verdict of the
    /// worst zone.
    fn resolve_inconclusive_zones(&mut self) {
        for (at, objective) in self.objectives.iter().enumerate() {
            let has_met = |index: &usize| self.samplers[*index].verdict_on(at) == VerdictStatus::Met;
            let met: Vec<usize> = (0..self.samplers.len()).filter(has_met).collect();
            for index in 0..self.samplers.len() {
                let zone = &self.samplers[index];
                if met.is_empty() || zone.verdict_on(at) != VerdictStatus::Open {
                    continue;
                }
                let can_copy_from_worst = met.contains(&self.worst_zone_index)
                    && can_copy_verdict(objective, &zone.findings, &self.samplers[self.worst_zone_index].findings);
                // A MET verdict requires every zone to pass, so a borderline result is inconclusive more often with
                // three zones than with one. To offset that, this zone gets a relaxed final test, because another zone
                // has already met the objective. The relaxed test does not correct for having tested after every batch.
                // Even so, the total probability of a false MET verdict is at most 5 %.
                let last = InterimAnalysis { runs: zone.findings.replications, of: 1, is_last: true };
                let uncorrected =
                    decide(last, objective, &zone.findings, self.policy.correction.met_error_divisor_for(objective), 1);
                if zone.analyses_done == self.interim_analyses.len() && uncorrected.outcome == VerdictStatus::Met {
                    self.samplers[index].decisions[at] = uncorrected;
                } else if can_copy_from_worst {
                    let decision = &mut self.samplers[index].decisions[at];
                    (decision.outcome, decision.runs_needed) = (VerdictStatus::Met, None);
                }
            }
        }
    }

    /// Chooses the zone to report if all pass. An outage within the limits affects no objective, so the worst zone so far
    /// may not be the one that causes it. Another zone takes its place if its outage is clearly longer, it has as many
    /// runs, and it hides no worse figure of an objective.
    fn zone_with_longest_outage(&self) -> usize {
        let mut worst = self.worst_zone_index;
        let so_far = &self.samplers[worst].findings;
        let can_replace = |zone: &Findings| {
            let hides_a_figure = !self.objectives.is_empty() && is_significantly_worse(&self.objectives, so_far, zone);
            zone.replications >= so_far.replications && !hides_a_figure
        };
        for metric in [DEPENDENCY_DOWNTIME, PUBLIC_DOWNTIME] {
            let downtime = |index: usize| self.samplers[index].findings.total.iter().find(|it| it.name == metric);
            for (index, sampler) in self.samplers.iter().enumerate() {
                if let (Some(own), Some(other)) = (downtime(index), downtime(worst))
                    && is_clearly_worse(own, other)
                    && can_replace(&sampler.findings)
                {
                    worst = index;
                }
            }
        }
        worst
    }

    /// Returns a [`Trial`] with the results of the worst zone. The results of the other zones are in `other_zones`.
    pub fn into_trial(mut self) -> Trial {
        self.samplers
            .iter_mut()
            .filter(|sampler| sampler.decisions.is_empty())
            .for_each(ZoneSampler::mark_inconclusive);
        self.resolve_inconclusive_zones();
        let is_met =
            |sampler: &ZoneSampler<'_>| sampler.decisions.iter().all(|decision| decision.outcome == VerdictStatus::Met);
        let is_inconclusive = |sampler: &ZoneSampler<'_>| {
            sampler.decisions.iter().any(|decision| decision.outcome == VerdictStatus::Open)
        };
        let missed = self.other_zone_indices().find(|index| self.samplers[*index].has_missed_objective());
        let inconclusive = self.other_zone_indices().find(|index| is_inconclusive(&self.samplers[*index]));
        let worst = match &self.samplers[self.worst_zone_index] {
            worst_so_far if worst_so_far.has_missed_objective() => self.worst_zone_index,
            worst_so_far if is_met(worst_so_far) => {
                missed.or(inconclusive).unwrap_or_else(|| self.zone_with_longest_outage())
            }
            _ => missed.unwrap_or(self.worst_zone_index),
        };
        let ran: Vec<usize> =
            (0..self.samplers.len()).filter(|it| self.samplers[*it].findings.replications > 0).collect();
        let findings: Vec<&Findings> = ran.iter().map(|index| &self.samplers[*index].findings).collect();
        let worst = self.placements.worst_zone_for_missed_objective(&findings).map_or(worst, |index| ran[index]);
        let weights = self.placements.weights();
        let by_placement = self.placements.into_findings(&findings);
        let first = self.samplers.remove(worst);
        self.samplers.retain(|sampler| sampler.findings.replications > 0);
        let impacts: Vec<_> = std::iter::once(&first).chain(&self.samplers).map(|it| it.source.impacts()).collect();
        let by_zone = std::iter::once(&first).chain(&self.samplers).map(|it| it.source.outcomes()).collect();
        let zones: Vec<ZoneResults> =
            std::iter::once(first).chain(self.samplers).map(ZoneSampler::into_results).collect();
        let runs =
            zones.iter().zip(&impacts).map(|(zone, impacts)| ZoneRuns::new(zone.zone_name(), impacts, &zone.diagnoses));
        let runs: Vec<ZoneRuns<'_>> = runs.collect();
        let mut blast_radius = BlastRadius::of(&zones[0].model, &runs);
        if let Some((drawn, weights)) = weights {
            drawn.describe(&weights, &mut blast_radius);
        }
        let results = match &blast_radius.limits {
            Some(limits) => limits.services.clone(),
            None => LimitResults::of(&zones[0].model, &runs).services,
        };
        Trial::from_zone_results(zones, by_placement, Outcomes::new(by_zone, results), blast_radius)
    }
}

fn findings_of<'s>(samplers: &'s [ZoneSampler<'_>]) -> Vec<&'s Findings> {
    samplers.iter().map(|sampler| &sampler.findings).collect()
}

/// Finds each objective that has a worse verdict in one of `others` than in `worst`, and copies that zone's results for
/// the objective into `worst`. Otherwise an objective could be reported as met although one zone misses it.
///
/// Returns a map from each copied metric to the index of its source zone in `others`.
pub(super) fn copy_worse_verdicts(worst: &mut ZoneResults, others: &[ZoneResults]) -> BTreeMap<String, usize> {
    // Unlike in `worst_verdict`, `Unknown` ranks lowest: a zone in which the metric has no value says nothing about it.
    let order = [VerdictStatus::Unknown, VerdictStatus::Met, VerdictStatus::Open, VerdictStatus::Missed];
    let rank = |decision: &Decision| order.iter().position(|outcome| *outcome == decision.outcome);
    let mut copied = BTreeMap::new();
    for (index, other) in others.iter().enumerate() {
        for (at, decision) in other.findings.decisions.iter().enumerate() {
            if rank(decision) <= rank(&worst.findings.decisions[at]) {
                continue;
            }
            let metric = &decision.objective.measure;
            worst.findings.decisions[at] = decision.clone();
            copied.insert(metric.clone(), index);
            copy_metric(metric, &other.findings, &mut worst.findings);
            copy_metric(&format!("{metric}{}", Findings::EXPECTED), &other.findings, &mut worst.findings);
            copy_metric(other.findings.pooled_or_same(metric), &other.findings, &mut worst.findings);
            worst.diagnoses.retain(|diagnosis| diagnosis.metric != *metric);
            worst.diagnoses.extend(other.diagnoses.iter().filter(|diagnosis| diagnosis.metric == *metric).cloned());
        }
    }
    copied
}

/// Gives each figure of the requests the estimate of its own worst zone: the one that is worst for a service may have no
/// API server. The values of single runs stay, because studies compare them between zones.
pub(super) fn copy_worse_request_figures(worst: &mut Findings, other: &Findings) {
    for own in &mut worst.total {
        // The capacity charts have the figures that end so.
        if Requester::parse(&own.name).is_none() && !own.name.ends_with(".during") {
            continue;
        }
        let Some(worse) = other.total.iter().find(|it| it.name == own.name && is_clearly_worse(it, own)) else {
            continue;
        };
        let decisions = worst.decisions.iter_mut().zip(&other.decisions);
        let decisions =
            Vec::from_iter(decisions.filter(|it| other.pooled_or_same(&it.0.objective.measure) == own.name));
        // The figure of an objective stays with the runs that gave its verdict.
        if decisions.iter().all(|(own, other)| own.outcome == other.outcome) {
            own.clone_from(worse);
            decisions.into_iter().for_each(|(own, other)| own.clone_from(other));
        }
    }
}

fn copy_metric(metric: &str, from: &Findings, to: &mut Findings) {
    let column_in = |findings: &Findings| findings.total.iter().position(|estimate| estimate.name == metric);
    let (Some(source), Some(target)) = (column_in(from), column_in(to)) else { return };
    to.total[target] = from.total[source].clone();
    for (index, row) in to.runs.iter_mut().enumerate() {
        let other = from.runs.get(index);
        row.values[target] = other.and_then(|other| other.values[source]);
        row.unfinished.retain(|column| *column as usize != target);
        row.unfinished.extend(other.filter(|other| other.unfinished.contains(&(source as u32))).map(|_| target as u32));
    }
}
