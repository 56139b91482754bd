//! Turns diagnoses into an ordered list of changes to test.

use crate::runs::trial::Trial;
use crate::studies::shared::remedies::{Effort, PeakDemand, Proposal, Remedy, Target, possible_causes, proposals};
use reports::VerdictStatus;
use reports::diagnosis::autoscaler_tags::MissingTag;
use reports::diagnosis::verdict::judge_deciding;
use reports::diagnosis::{Cause, Diagnosis, Part, Stage, Subject};
use sim_eks::Model;
use sim_eks::record::SERVICES_OVER_LIMIT;
use sim_kernel::{CompactSort, SortedMap};
use sim_study::Findings;

/// The minimum fraction of a metric's loss, such as its downtime or its failed requests, that a cause must explain. A
/// smaller cause is ignored until the larger causes are fixed.
const MIN_CAUSE_FRACTION: f64 = 0.02;
/// The minimum fraction of a metric's loss that a cause must explain if healthy clusters have that cause too. The
/// minimum is lowered, down to [`MIN_CAUSE_FRACTION`], if removing a smaller fraction of the loss would meet the
/// objective.
const MIN_NORMAL_CAUSE_FRACTION: f64 = 0.1;
/// The minimum impact that a cause must have on an object, such as a workload, for the object to be changed. It is a
/// fraction of the cause's impact on the most affected object. Objects below the minimum are ignored until the most
/// affected object is fixed.
const MIN_RELATIVE_IMPACT: f64 = 0.1;
/// The maximum fraction of a metric's loss, such as its downtime, that a diagnosis may leave unexplained or attribute
/// to the fault itself. Above this fraction, the search tests every cause that is possible in the scenario.
const MAX_UNEXPLAINED_FRACTION: f64 = 0.3;

/// The reason for investigating a cause, most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Urgency {
    /// The cause makes the cluster miss an objective.
    MissedObjective,
    /// The cause contributes to a missed objective, but healthy clusters have this cause too.
    NormalBehavior,
    /// The cause is only a guess. It is possible in this scenario, and no diagnosis explains the missed objective.
    Guess,
}

/// A suspected cause to address, aggregated over all zones and metrics.
#[derive(Clone, Debug)]
pub(crate) struct Hypothesis {
    pub cause: Cause,
    pub urgency: Urgency,
    pub affected_objects: Vec<Subject>,
    missing_tags: Vec<MissingTag>,
    /// The metrics whose diagnoses contain the cause.
    metrics: Vec<String>,
    /// The priority of the hypothesis. It is the sum, over `metrics`, of the fraction of the metric's loss (such as its
    /// downtime) that the cause explains.
    priority: f64,
}

/// The proposed changes that address one hypothesis. They are alternatives to each other.
pub(crate) struct ProposalBatch {
    pub hypothesis: Hypothesis,
    pub proposals: Vec<Proposal>,
}

#[derive(Default)]
pub(crate) struct Hypotheses(SortedMap<(Urgency, Cause), Hypothesis>);

impl Hypothesis {
    /// Returns the loss, such as seconds of downtime, that `diagnoses` attribute to this cause on `affected_objects`.
    pub fn attributed_loss(&self, diagnoses: &[Diagnosis]) -> f64 {
        let relevant = diagnoses.iter().filter(|diagnosis| self.metrics.contains(&diagnosis.metric));
        let parts = relevant.flat_map(|diagnosis| &diagnosis.parts);
        parts
            .filter(|it| it.cause == self.cause && self.affected_objects.contains(&it.subject))
            .map(|it| it.amount)
            .sum()
    }

    fn add_objects<'s>(&mut self, objects: impl IntoIterator<Item = &'s Subject>) {
        for object in objects {
            if !self.affected_objects.contains(object) {
                self.affected_objects.push(object.clone());
            }
        }
    }

    /// Adds the workloads that the hypothesis's metrics measure to `affected_objects`, such as `web` for
    /// `workload.web.availability`. This is needed for a cause in a node or the cluster, whose diagnosis names no
    /// workload. Does nothing if `affected_objects` already has a workload, or if any metric is not about a single
    /// workload.
    fn narrow_to_metric_workloads(&mut self, model: &Model) {
        let workload_of = |metric: &String| {
            let (name, _) = metric.strip_prefix("workload.")?.rsplit_once('.')?;
            let has_name =
                |index: &usize| model.workload_name(*index) == name || model.workload_full_name(*index) == name;
            (0..model.deployments.len()).find(has_name).map(|index| Subject::Workload(model.workload_full_name(index)))
        };
        if !self.affected_objects.iter().any(|subject| matches!(subject, Subject::Workload(_))) {
            self.affected_objects
                .extend(self.metrics.iter().map(workload_of).collect::<Option<Vec<_>>>().unwrap_or_default());
        }
    }

    /// Returns whether the hypothesis applies to all workloads. This is the case if the cause is a guess without a
    /// diagnosis, or if one of the metrics covers all workloads.
    fn is_cluster_wide(&self) -> bool {
        let is_wide =
            |metric: &String| matches!(metric.split('.').collect::<Vec<_>>()[..], ["workload", _] | ["pods", ..]);
        self.urgency == Urgency::Guess || self.metrics.iter().any(is_wide)
    }
}

impl Hypotheses {
    /// Collects the causes that `diagnoses` give for the metrics in `missed`, which miss their objectives.
    pub fn new<'d>(model: &Model, diagnoses: impl Iterator<Item = &'d Diagnosis>, missed: &[&str]) -> Hypotheses {
        let (mut hypotheses, mut explained) = (Hypotheses::default(), Vec::new());
        for diagnosis in diagnoses {
            if missed.contains(&diagnosis.metric.as_str()) && hypotheses.add_causes_of_miss(diagnosis) {
                explained.push(diagnosis.metric.as_str());
            }
        }
        hypotheses.0.values_mut().for_each(|hypothesis| hypothesis.narrow_to_metric_workloads(model));
        for metric in missed.iter().filter(|metric| !explained.contains(metric)) {
            possible_causes(model)
                .into_iter()
                .for_each(|cause| hypotheses.add(Urgency::Guess, cause, metric, &[], 0.0));
        }
        hypotheses
    }

    /// Adds the causes from the diagnosis of a metric that misses its objective. Returns whether these causes explain
    /// most of the metric's loss, such as its downtime.
    fn add_causes_of_miss(&mut self, diagnosis: &Diagnosis) -> bool {
        let masked_workloads = masked_failing_workloads(diagnosis);
        // Each service has its own limit. So a service counts even if others, which may have no fix, dominate the loss.
        let counts_every_service = diagnosis.metric == SERVICES_OVER_LIMIT;
        let excess =
            diagnosis.allowed_loss.map_or(1.0, |allowed| 1.0 - allowed / diagnosis.loss.max(f64::MIN_POSITIVE));
        let (causes, mut unexplained) = (diagnosis.causes(), 0.0);
        for ranked in &causes {
            if matches!(ranked.cause, Cause::Other | Cause::Fault) {
                unexplained += ranked.share;
            }
            let min_fraction = if ranked.is_ordinary {
                excess.clamp(MIN_CAUSE_FRACTION, MIN_NORMAL_CAUSE_FRACTION)
            } else if counts_every_service {
                0.0
            } else {
                MIN_CAUSE_FRACTION
            };
            let min_impact = if counts_every_service { 0.0 } else { MIN_RELATIVE_IMPACT * ranked.parts[0].impact };
            let is_significant = |part: &&&Part| {
                part.impact > min_impact
                    || masked_workloads.get(&part.subject).is_some_and(|loss| part.amount >= MIN_CAUSE_FRACTION * loss)
            };
            let parts: Vec<&Part> = ranked.parts.iter().filter(is_significant).copied().collect();
            if ranked.share >= min_fraction && !parts.is_empty() {
                let urgency = if ranked.is_ordinary { Urgency::NormalBehavior } else { Urgency::MissedObjective };
                self.add(urgency, ranked.cause, &diagnosis.metric, &parts, ranked.share);
            }
        }
        !causes.is_empty() && unexplained <= MAX_UNEXPLAINED_FRACTION
    }

    fn add(&mut self, urgency: Urgency, cause: Cause, metric: &str, parts: &[&Part], weight: f64) {
        let empty = || Hypothesis {
            cause,
            urgency,
            affected_objects: Vec::new(),
            missing_tags: Vec::new(),
            metrics: Vec::new(),
            priority: 0.0,
        };
        let hypothesis = self.0.entry((urgency, cause)).or_insert_with(empty);
        hypothesis.priority += weight;
        if !hypothesis.metrics.iter().any(|known| known == metric) {
            hypothesis.metrics.push(metric.to_owned());
        }
        hypothesis.add_objects(parts.iter().map(|part| &part.subject));
        hypothesis.missing_tags.extend(parts.iter().flat_map(|part| part.missing_tags.clone()));
    }

    /// Extends the affected objects of each hypothesis with those that `others` lists for the same cause. `others` is
    /// based on more runs, so it may list more objects.
    pub fn add_affected_objects_from(&mut self, others: &Hypotheses) {
        for hypothesis in self.0.values_mut() {
            let other = others.0.get(&(hypothesis.urgency, hypothesis.cause));
            hypothesis.add_objects(other.into_iter().flat_map(|it| &it.affected_objects));
        }
    }

    pub fn retain(&mut self, keeps: impl Fn(&Hypothesis) -> bool) {
        self.0.retain(|_, hypothesis| keeps(hypothesis));
    }

    /// Returns the proposed changes for all hypotheses, in batches and in the order in which to test them. Simple
    /// settings come first, then changes that cost money or engineering work, and workarounds last.
    pub fn proposal_batches(&self, model: &Model, demand: &PeakDemand) -> Vec<ProposalBatch> {
        let mut ranked = Vec::new();
        for hypothesis in self.0.values() {
            let target = Target {
                is_cluster_wide: hypothesis.is_cluster_wide(),
                missing_tags: &hypothesis.missing_tags,
                ..Target::new(model, demand, hypothesis.cause, &hypothesis.affected_objects)
            };
            let mut by_effort: SortedMap<Effort, Vec<Proposal>> = SortedMap::new();
            for proposal in proposals(&target) {
                // Put the remedies that add capacity and those that need engineering work into one batch. The search
                // then compares them by price.
                let effort =
                    if proposal.kind().effort == Effort::Rework { Effort::Capacity } else { proposal.kind().effort };
                by_effort.entry(effort).or_default().push(proposal);
            }
            for (effort, proposals) in by_effort {
                let rank = (effort == Effort::Workaround, hypothesis.urgency, effort);
                ranked.push((rank, ProposalBatch { hypothesis: hypothesis.clone(), proposals }));
            }
        }
        ranked.compact_sort_by(|(a, one), (b, other)| {
            a.cmp(b).then(other.hypothesis.priority.total_cmp(&one.hypothesis.priority))
        });
        ranked.into_iter().map(|(_, batch)| batch).collect()
    }
}

/// Returns the safe remedies for the causes of the objectives that `trial` misses, without duplicates.
pub(crate) fn remedies_for_misses(trial: &Trial) -> Vec<Remedy> {
    let (model, judgements) = (&trial.model, judge_deciding(&trial.model.objectives, &trial.findings));
    let missed = judgements.iter().filter(|judgement| judgement.outcome == VerdictStatus::Missed);
    let metrics: Vec<&str> = missed.map(|judgement| judgement.objective.measure.as_str()).collect();
    let batches =
        Hypotheses::new(model, trial.all_diagnoses(), &metrics).proposal_batches(model, &PeakDemand::estimate(model));
    let mut remedies: Vec<Remedy> = Vec::new();
    for remedy in batches.iter().flat_map(|batch| &batch.proposals).filter_map(|it| Some(it.part(false)?.to_remedy())) {
        if !remedies.contains(&remedy) {
            remedies.push(remedy);
        }
    }
    remedies
}

/// Returns the first safe remedy for each cause of a miss that lies in the application, and so in every architecture.
pub(crate) fn remedies_for_application(model: &Model, findings: &Findings, diagnoses: &[Diagnosis]) -> Vec<Remedy> {
    let judgements = judge_deciding(&model.objectives, findings);
    let missed = judgements.iter().filter(|judgement| judgement.outcome == VerdictStatus::Missed);
    let metrics: Vec<&str> = missed.map(|judgement| judgement.objective.measure.as_str()).collect();
    let batches =
        Hypotheses::new(model, diagnoses.iter(), &metrics).proposal_batches(model, &PeakDemand::estimate(model));
    let mut remedies: Vec<Remedy> = Vec::new();
    for batch in batches.iter().filter(|it| it.hypothesis.urgency == Urgency::MissedObjective) {
        let safe = batch.proposals.iter().filter_map(|it| it.part(false)).find(|it| !it.edits_cluster());
        let remedy = safe.map(|it| Remedy { name: it.short_description(), sets: it.sets() });
        remedies.extend(remedy.filter(|it| !remedies.contains(it)));
    }
    remedies
}

/// Returns the workloads that miss the objective but are masked by a slower workload, each with its value of the metric
/// in seconds.
///
/// Some metrics, such as the recovery time, are the maximum over all workloads. If `db` takes 10 minutes and `web`
/// takes 7, the metric shows only `db`. With an objective of 5 minutes, `web` would still miss the objective after `db`
/// is fixed.
fn masked_failing_workloads(diagnosis: &Diagnosis) -> SortedMap<&Subject, f64> {
    let Some(allowed) = diagnosis.allowed_loss else { return SortedMap::new() };
    let mut losses: SortedMap<&Subject, (f64, u32, bool)> = SortedMap::new();
    for part in diagnosis.parts.iter().filter(|part| part.stage != Stage::Precondition) {
        let (loss, runs, is_hidden) = losses.entry(&part.subject).or_default();
        (*loss, *runs) = (*loss + part.amount, part.runs.max(*runs));
        *is_hidden |= part.impact == 0.0 && part.amount > 0.0;
    }
    let exceeds_allowed = |loss: f64, runs: u32| loss * f64::from(diagnosis.runs) > allowed * f64::from(runs);
    let masked = losses.into_iter().filter(|(_, (loss, runs, is_hidden))| *is_hidden && exceeds_allowed(*loss, *runs));
    masked.map(|(subject, (loss, ..))| (subject, loss)).collect()
}
