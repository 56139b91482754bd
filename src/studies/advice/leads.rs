//! From diagnoses to the changes that are worth a trial, in the order in which to try them.

use super::remedies::{Demand, Effort, Proposal, Remedy, Target, possible_causes, proposals};
use crate::trial::Trial;
use reports::blast_radius::BlastRadius;
use reports::diagnosis::{Cause, Diagnosis, Part, Stage, Subject};
use reports::{Judged, judge_all};
use sim_eks::Model;
use sim_eks::record::DOWNTIME;
use std::collections::BTreeMap;

/// A cause with a smaller share of the loss is left alone until the larger ones are gone.
const LEAST_SHARE: f64 = 0.02;
/// The same for a cause that healthy clusters have too, unless it is enough to meet the objective.
const LEAST_ORDINARY_SHARE: f64 = 0.1;
/// An object that a cause costs less than this of what it costs the main one is left alone until that one is fixed.
const LEAST_OF_LARGEST: f64 = 0.1;
/// If more of a loss than this is unexplained or put down to the fault, the causes that the scenario can show are tried too.
const UNEXPLAINED_SHARE: f64 = 0.3;

/// Why a cause is followed, the most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Urgency {
    /// An objective is missed because of it.
    Defect,
    /// It adds to a miss, but a healthy cluster has it too.
    Ordinary,
    /// No diagnosis explains a miss, and the scenario can show this cause.
    Suspect,
    /// It takes a service down, though no objective forbids that.
    Outage,
}

/// A cause to address, over all zones and metrics.
#[derive(Clone, Debug)]
pub(super) struct Lead {
    pub cause: Cause,
    pub urgency: Urgency,
    pub subjects: Vec<Subject>,
    /// The metrics in whose diagnoses it occurs.
    metrics: Vec<String>,
    /// Its shares of their losses, added up.
    weight: f64,
}

/// Alternative changes for one lead.
pub(super) struct Batch {
    pub lead: Lead,
    pub proposals: Vec<Proposal>,
}

#[derive(Default)]
pub(super) struct Leads(BTreeMap<(Urgency, Cause), Lead>);

impl Lead {
    /// What its cause costs its subjects in some diagnoses.
    pub fn amount_in(&self, diagnoses: &[Diagnosis]) -> f64 {
        let own = diagnoses.iter().filter(|diagnosis| self.metrics.contains(&diagnosis.metric));
        let parts = own.flat_map(|diagnosis| &diagnosis.parts);
        parts.filter(|it| it.cause == self.cause && self.subjects.contains(&it.subject)).map(|it| it.amount).sum()
    }

    /// A cause in the nodes or the cluster names no workload. If each metric is that of one, only those need a change.
    fn narrow_to_its_metrics(&mut self, model: &Model) {
        let workload_of = |metric: &String| {
            let (name, _) = metric.strip_prefix("workload.")?.rsplit_once('.')?;
            let is_meant =
                |index: &usize| model.workload_name(*index) == name || model.workload_full_name(*index) == name;
            (0..model.deployments.len()).find(is_meant).map(|index| Subject::Workload(model.workload_full_name(index)))
        };
        if !self.subjects.iter().any(|subject| matches!(subject, Subject::Workload(_))) {
            self.subjects.extend(self.metrics.iter().map(workload_of).collect::<Option<Vec<_>>>().unwrap_or_default());
        }
    }

    /// Whether one of its metrics is about the pods of all workloads, whichever of them a fault hits.
    fn is_cluster_wide(&self) -> bool {
        let is_wide =
            |metric: &String| matches!(metric.split('.').collect::<Vec<_>>()[..], ["workload", _] | ["pods", ..]);
        self.urgency == Urgency::Suspect || self.metrics.iter().any(is_wide)
    }
}

impl Leads {
    /// The causes of the missed metrics and, with `outages`, of services that go down.
    pub fn new<'d>(
        model: &Model,
        diagnoses: impl Iterator<Item = &'d Diagnosis>,
        missed: &[&str],
        outages: bool,
    ) -> Leads {
        let (mut leads, mut explained) = (Leads::default(), Vec::new());
        for diagnosis in diagnoses {
            if missed.contains(&diagnosis.metric.as_str()) && leads.add_miss(diagnosis) {
                explained.push(diagnosis.metric.as_str());
            }
            if outages && diagnosis.metric == DOWNTIME {
                leads.add_outages(diagnosis);
            }
        }
        leads.0.values_mut().for_each(|lead| lead.narrow_to_its_metrics(model));
        for metric in missed.iter().filter(|metric| !explained.contains(metric)) {
            possible_causes(model).into_iter().for_each(|cause| leads.add(Urgency::Suspect, cause, metric, &[], 0.0));
        }
        leads
    }

    /// Returns whether the diagnosis explains most of the loss.
    fn add_miss(&mut self, diagnosis: &Diagnosis) -> bool {
        let beyond = workloads_beyond_objective(diagnosis);
        let excess =
            diagnosis.allowed_loss.map_or(1.0, |allowed| 1.0 - allowed / diagnosis.loss.max(f64::MIN_POSITIVE));
        let (causes, mut unexplained) = (diagnosis.causes(), 0.0);
        for ranked in &causes {
            if matches!(ranked.cause, Cause::Other | Cause::Fault) {
                unexplained += ranked.share;
            }
            let least = if ranked.is_ordinary { excess.clamp(LEAST_SHARE, LEAST_ORDINARY_SHARE) } else { LEAST_SHARE };
            let least_impact = LEAST_OF_LARGEST * ranked.parts[0].impact;
            let counts = |part: &&&Part| {
                part.impact > least_impact
                    || beyond.get(&part.subject).is_some_and(|loss| part.amount >= LEAST_SHARE * loss)
            };
            let subjects: Vec<&Subject> = ranked.parts.iter().filter(counts).map(|part| &part.subject).collect();
            if ranked.share >= least && !subjects.is_empty() {
                let urgency = if ranked.is_ordinary { Urgency::Ordinary } else { Urgency::Defect };
                self.add(urgency, ranked.cause, &diagnosis.metric, &subjects, ranked.share);
            }
        }
        !causes.is_empty() && unexplained <= UNEXPLAINED_SHARE
    }

    /// What exposed each service; if nothing did, what struck it. The causes that only prolong an outage are left out.
    fn add_outages(&mut self, diagnosis: &Diagnosis) {
        let exposures = diagnosis.parts.iter().filter(|part| part.stage == Stage::Precondition);
        let exposed: Vec<&Subject> = exposures.map(|part| &part.subject).collect();
        for part in &diagnosis.parts {
            let is_workload = matches!(part.subject, Subject::Workload(_));
            let strikes = is_workload && !part.is_ordinary && !exposed.contains(&&part.subject);
            let seconds = part.amount * f64::from(diagnosis.runs) / f64::from(part.runs.max(1));
            if (part.stage == Stage::Precondition || strikes) && seconds >= BlastRadius::BRIEF_S {
                self.add(Urgency::Outage, part.cause, DOWNTIME, &[&part.subject], 1.0);
            }
        }
    }

    fn add(&mut self, urgency: Urgency, cause: Cause, metric: &str, subjects: &[&Subject], weight: f64) {
        let empty = || Lead { cause, urgency, subjects: Vec::new(), metrics: Vec::new(), weight: 0.0 };
        let lead = self.0.entry((urgency, cause)).or_insert_with(empty);
        lead.weight += weight;
        if !lead.metrics.iter().any(|known| known == metric) {
            lead.metrics.push(metric.to_owned());
        }
        for subject in subjects {
            if !lead.subjects.contains(subject) {
                lead.subjects.push((*subject).clone());
            }
        }
    }

    /// Adds to each lead the subjects that more runs found for the same cause.
    pub fn widen(&mut self, others: &Leads) {
        for (key, lead) in &mut self.0 {
            let more = others.0.get(key).into_iter().flat_map(|other| &other.subjects);
            let more: Vec<Subject> = more.filter(|subject| !lead.subjects.contains(subject)).cloned().collect();
            lead.subjects.extend(more);
        }
    }

    pub fn retain(&mut self, keeps: impl Fn(&Lead) -> bool) {
        self.0.retain(|_, lead| keeps(lead));
    }

    /// The changes for all leads. Settings come before anything that costs money or work, and workarounds last.
    pub fn batches(&self, model: &Model, demand: &Demand) -> Vec<Batch> {
        let mut ranked = Vec::new();
        for lead in self.0.values() {
            let (cause, subjects, is_cluster_wide) = (lead.cause, &lead.subjects[..], lead.is_cluster_wide());
            let mut by_effort: BTreeMap<Effort, Vec<Proposal>> = BTreeMap::new();
            for proposal in proposals(&Target { model, demand, cause, subjects, is_cluster_wide }) {
                // Money and work are weighed against each other by their price.
                let effort =
                    if proposal.kind.effort == Effort::Rework { Effort::Capacity } else { proposal.kind.effort };
                by_effort.entry(effort).or_default().push(proposal);
            }
            for (effort, proposals) in by_effort {
                let rank = (lead.urgency == Urgency::Outage, effort == Effort::Workaround, lead.urgency, effort);
                ranked.push((rank, Batch { lead: lead.clone(), proposals }));
            }
        }
        ranked.sort_by(|(a, one), (b, other)| a.cmp(b).then(other.lead.weight.total_cmp(&one.lead.weight)));
        ranked.into_iter().map(|(_, batch)| batch).collect()
    }
}

/// Each single change for the causes of the objectives that a trial has missed.
pub(in crate::studies) fn remedies_for_misses(trial: &Trial) -> Vec<Remedy> {
    let (model, judgements) = (&trial.model, judge_all(&trial.model.objectives, &trial.findings));
    let missed = judgements.iter().filter(|judgement| judgement.outcome == Judged::Missed);
    let metrics: Vec<&str> = missed.map(|judgement| judgement.objective.measure.as_str()).collect();
    let batches = Leads::new(model, trial.all_diagnoses(), &metrics, false).batches(model, &Demand::of(model));
    let mut remedies: Vec<Remedy> = Vec::new();
    for remedy in batches.iter().flat_map(|batch| &batch.proposals).map(Proposal::remedy) {
        if !remedies.contains(&remedy) {
            remedies.push(remedy);
        }
    }
    remedies
}

/// For a longest time, the workloads whose own time exceeds the objective, each with that time. A slower workload hides
/// them in the metric, but they would decide it next.
fn workloads_beyond_objective(diagnosis: &Diagnosis) -> BTreeMap<&Subject, f64> {
    let Some(allowed) = diagnosis.allowed_loss else { return BTreeMap::new() };
    let mut losses: BTreeMap<&Subject, (f64, u32, bool)> = BTreeMap::new();
    for part in diagnosis.parts.iter().filter(|part| part.stage != Stage::Precondition) {
        let (loss, runs, is_hidden) = losses.entry(&part.subject).or_default();
        (*loss, *runs) = (*loss + part.amount, part.runs.max(*runs));
        *is_hidden |= part.impact == 0.0 && part.amount > 0.0;
    }
    let is_beyond = |loss: f64, runs: u32| loss * f64::from(diagnosis.runs) > allowed * f64::from(runs);
    let beyond = losses.into_iter().filter(|(_, (loss, runs, is_hidden))| *is_hidden && is_beyond(*loss, *runs));
    beyond.map(|(subject, (loss, ..))| (subject, loss)).collect()
}
