//! The headline sentences that come from the diagnoses: `why`, `stages`, `also missed` and `unhealthy`.

use super::format_result_with_target;
use crate::answer::Entry;
use crate::answer::experiment::PairedRuns;
use crate::diagnosis::analysis::{baseline, diagnosis_of_service};
use crate::diagnosis::verdict::limits::{is_limit, judged_metric};
use crate::diagnosis::{Diagnosis, Judgement, Report, Subject, Verdict};
use crate::results::numbers::show;
use crate::results::study_result::label::Label;
use crate::results::{VerdictStatus, summary};
use serde_json::Value;
use sim_eks::Record;
use sim_eks::record::{LimitStatus, SERVICES_OVER_LIMIT};
use sim_kernel::CompactSort;
use sim_study::{Estimate, Objective, Unit};
use std::borrow::Cow;

impl Report {
    /// Explains the result of an objective, without a final period; `None` if no run gave its metric a value.
    pub fn why(&self, objective: &Objective) -> Option<String> {
        match &objective.variant {
            None if objective.measure == SERVICES_OVER_LIMIT => {
                let worst = self.blast_radius.limits.as_ref()?.services.first()?;
                (worst.status != LimitStatus::Within).then(|| worst.explanation.clone())
            }
            None => self.diagnosis(&objective.measure)?.sentence(self.judged_estimate(&objective.measure)),
            Some(name) => {
                self.variants.iter().find(|variant| variant.name == *name)?.reasons.get(&objective.measure).cloned()
            }
        }
    }

    /// Returns the diagnosis of a metric over all replications. If the report stores no diagnosis, as in records
    /// written by earlier versions, one is computed from the stored runs.
    pub fn diagnosis(&self, metric: &str) -> Option<Cow<'_, Diagnosis>> {
        if let Some(stored) = Diagnosis::find(&self.diagnoses, metric) {
            return Some(Cow::Borrowed(stored));
        }
        let records: Vec<_> = self.stored_runs().map(|record| self.detailed_record(record)).collect();
        Diagnosis::of_records(&self.model(), &records, metric).map(Cow::Owned)
    }

    /// Returns the causes of the harm that originates in one service or dependency.
    pub fn diagnosis_of_service(&self, service: &str) -> Diagnosis {
        let experiment = Diagnosis::find(&self.diagnoses, SERVICES_OVER_LIMIT).and_then(|it| it.experiment.clone());
        Diagnosis { experiment, ..diagnosis_of_service(self.objects(), service, &self.diagnoses) }
    }

    /// Returns the diagnosis of the first objective that decides the verdict.
    pub(crate) fn diagnosis_of_verdict(&self) -> Option<Cow<'_, Diagnosis>> {
        let verdict = Verdict::evaluate(&self.plan.objectives, &self.findings);
        verdict.deciding().iter().find_map(|judgement| self.diagnosis(&judgement.objective.measure))
    }

    /// Returns [`Report::diagnosis`] for the metric of each objective, in order.
    pub fn diagnoses_of_objectives(&self) -> Vec<Diagnosis> {
        let mut all: Vec<Diagnosis> = Vec::new();
        for objective in &self.plan.objectives {
            if Diagnosis::find(&all, &objective.measure).is_none() {
                all.extend(self.diagnosis(&objective.measure).map(Cow::into_owned));
            }
        }
        all
    }

    /// Returns the diagnoses of the objectives in the format of `result.json`.
    pub(crate) fn diagnoses_json(&self) -> Value {
        let entry = |diagnosis: &Diagnosis| diagnosis.to_result_json(self.judged_estimate(&diagnosis.metric));
        self.diagnoses_of_objectives().iter().map(entry).collect()
    }

    /// Returns the estimate by which an objective on `metric` is judged.
    pub(crate) fn judged_estimate(&self, metric: &str) -> Option<&Estimate> {
        summary::find_estimate(&self.findings.total, judged_metric(metric, &self.findings))
    }

    fn diagnosis_of_objective(&self, objective: &Objective) -> Option<Cow<'_, Diagnosis>> {
        objective.variant.is_none().then(|| self.diagnosis(&objective.measure)).flatten()
    }
}

/// Returns the `why` and `stages` sentences for a metric that has no objective.
pub(super) fn metric_diagnosis_sentences(report: &Report, metric: &str) -> Vec<Entry> {
    let (Some(diagnosis), estimate) =
        (report.diagnosis(metric), summary::find_estimate(&report.findings.total, metric))
    else {
        return Vec::new();
    };
    let stages = diagnosis.stages_in_words(estimate).map(|text| Label::Stages.entry(text));
    diagnosis.sentence(estimate).map(|text| Label::Why.entry(text)).into_iter().chain(stages).collect()
}

/// Returns the `why` and `stages` sentences for the first objective in `deciding`. Each further missed objective gets
/// an `also missed` sentence.
pub(super) fn objective_diagnosis_sentences(report: &Report, deciding: &[&Judgement]) -> Vec<Entry> {
    let Some((first, others)) = deciding.split_first() else { return Vec::new() };
    let why = match (report.why(&first.objective), describe_margin(first)) {
        (Some(why), Some(margin)) => Some(format!("{why}. {margin}")),
        (why, margin) => why.or(margin),
    };
    let estimate = report.judged_estimate(&first.objective.measure);
    let diagnosis = report.diagnosis_of_objective(&first.objective).filter(|_| !is_limit(&first.objective));
    let stages = diagnosis.and_then(|diagnosis| diagnosis.stages_in_words(estimate));
    let mut sentences: Vec<Entry> = why
        .map(|text| Label::Why.entry(text))
        .into_iter()
        .chain(stages.map(|found| Label::Stages.entry(found)))
        .collect();
    sentences.extend(PairedRuns::of(report).iter().flat_map(PairedRuns::entries));
    let main_cause_of = |objective| {
        report
            .diagnosis_of_objective(objective)?
            .main_cause()
            .map(|found| (found.cause, found.parts[0].subject.clone()))
    };
    let main = main_cause_of(&first.objective);
    let is_new = |(at, other): &(usize, &&Judgement)| {
        deciding[..=*at].iter().all(|earlier| earlier.objective != other.objective)
    };
    let missed = others
        .iter()
        .enumerate()
        .filter(is_new)
        .map(|(_, other)| *other)
        .filter(|other| other.outcome == VerdictStatus::Missed);
    let mut missed: Vec<_> =
        missed.map(|other| (other, main.is_some() && main_cause_of(&other.objective) == main)).collect();
    missed.compact_sort_by_key(|(_, has_same_cause)| !has_same_cause);
    for (other, has_same_cause) in missed {
        let reason_suffix = match has_same_cause {
            true => ", for the same reason".to_owned(),
            false => report.why(&other.objective).map_or_else(String::new, |why| format!(": {why}")),
        };
        sentences.push(Label::AlsoMissed.entry(format_result_with_target(other) + &reason_suffix));
    }
    sentences
}

/// Returns the object, such as a workload or a dependency, that is mainly responsible for an objective's result.
pub(super) fn main_cause_subject(report: &Report, objective: &Objective) -> Option<Subject> {
    Some(report.diagnosis_of_objective(objective)?.main_cause()?.parts[0].subject.clone())
}

/// Returns a sentence about pods that could not run even before the first fault. Returns `None` if there are no such
/// pods. Also returns `None` if the diagnosis of the objective `explained` already names those pods as its main cause.
pub(super) fn unhealthy_baseline_sentence(report: &Report, explained: Option<&Objective>) -> Option<Entry> {
    let diagnosis = explained.and_then(|objective| report.diagnosis_of_objective(objective));
    if diagnosis.is_some_and(|diagnosis| diagnosis.main_cause().is_some_and(|main| main.parts[0].predates_fault)) {
        return None;
    }
    let unhealthy =
        |record: &Record| baseline::describe_preexisting_problems(report.spec(), record, report.details_of(record)?);
    report.records.iter().find_map(unhealthy).map(|text| Label::UnhealthyBaseline.entry(text))
}

/// Describes the margin by which an objective is met. Returns `None` if there is no margin, or if the metric is an
/// availability of 100 %.
fn describe_margin(judgement: &Judgement) -> Option<String> {
    let Judgement { objective, estimate: Some(estimate), outcome: VerdictStatus::Met, .. } = judgement else {
        return None;
    };
    let [low, high] = estimate.range.filter(|_| !is_limit(objective))?;
    let (value, qualifier) = match objective.share_of_runs {
        None => (estimate.mean?, ""),
        Some(_) => (if objective.is_upper() { high } else { low }, " in the worst run"),
    };
    let margin = Some((objective.threshold - value).abs()).filter(|margin| *margin > 0.0 && objective.keeps(value))?;
    Some(match estimate.unit {
        Unit::Share if !objective.is_upper() && value >= 1.0 => return None,
        Unit::Count if objective.is_upper() => {
            format!("The target allows {} more{qualifier}", show(Unit::Count, margin))
        }
        Unit::Share if !objective.is_upper() => {
            format!(
                "{:.0} % of the error budget is left{qualifier}",
                (100.0 * margin / (1.0 - objective.threshold)).floor()
            )
        }
        unit => format!("The margin to the target is {}{qualifier}", show(unit, margin)),
    })
}
