//! The library's entry to `ekssim advise`.

use super::remedies_for;
use super::worth::{Worth, ranking};
use crate::studies::{Answer, Inquiry, Runner};
use crate::trial::{Task, Trial};
use crate::{Study, Work};
use reports::diagnosis::{Cause, Diagnosis};
use reports::{Judged, Sentence, set_flags};
use sim_eks::Model;
use sim_study::{Findings, StudyError, paired};
use std::sync::Arc;

/// Searches for the changes with which a cluster meets its objectives.
pub struct Advisor<'a> {
    model: Arc<Model>,
    resolve: &'a dyn Fn(&[String]) -> Option<Model>,
}

/// The changes that an [`Advisor`] recommends, and what they achieve.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Advice {
    /// The cluster as it is.
    pub before: Assessment,
    /// The changes to make together, in the order in which their settings apply. Empty if none is needed or none helps.
    pub changes: Vec<Recommendation>,
    /// The cluster with all changes; `None` without any.
    pub after: Option<Assessment>,
    answer: Answer,
}

/// The verdict on one version of the cluster, with its figures and their causes.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Assessment {
    /// The model that was run.
    pub model: Arc<Model>,
    /// The verdict on all objectives together.
    pub verdict: Option<Judged>,
    /// The figures, in the worst zone.
    pub findings: Findings,
    /// The causes of each objective's metric.
    pub diagnoses: Vec<Diagnosis>,
}

/// One recommended change.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Recommendation {
    /// In words: `a NAT gateway in each zone`.
    pub name: String,
    /// The arguments of `--set` that make it.
    pub sets: Vec<String>,
    /// The diagnosed cause that it addresses.
    pub cause: Cause,
    /// What it adds to the monthly bill, in US dollars.
    pub usd_a_month: f64,
    /// Its drawback, as a sentence without a final period.
    pub drawback: String,
}

impl<'a> Advisor<'a> {
    /// `resolve` gives the model with further `--set` arguments, as [`crate::studies::Source::model_variation`] does, or
    /// `None` if they are refused.
    pub fn new(model: Model, resolve: &'a dyn Fn(&[String]) -> Option<Model>) -> Self {
        Advisor { model: Arc::new(model.without_variants()), resolve }
    }

    /// Runs the search.
    ///
    /// # Errors
    /// As [`crate::study`].
    pub fn advise(&self, study: &Study<'_>) -> Result<Advice, StudyError> {
        let runner = Runner::new(study)?;
        let assess = |model: &Arc<Model>| Ok(Assessment::new(model, runner.one(&Task::new(model, study))?));
        let before = assess(&self.model)?;
        let (mut tried, mut worths) = (Vec::new(), Vec::new());
        for remedy in remedies_for(&self.model) {
            let Some(model) = (self.resolve)(&remedy.sets) else { continue };
            let with: Assessment = assess(&Arc::new(model))?;
            let differences = paired(&before.findings, &with.findings);
            worths.push(Worth::of(&self.model.objectives, &before.findings, &with.findings, &differences));
            tried.push((remedy, with));
        }
        let mut advice = Advice { before, changes: Vec::new(), after: None, answer: study.answer("advise") };
        if let Some((remedy, after)) = ranking(&worths).first().map(|at| tried.swap_remove(*at)) {
            let month = |of: &Assessment| reports::month(&of.findings).unwrap_or(0.0);
            let usd_a_month = month(&after) - month(&advice.before);
            advice.answer.sentences.push(Sentence::change(set_flags(&remedy.sets)));
            let (name, sets) = (remedy.name, remedy.sets);
            advice.changes.push(Recommendation {
                name,
                sets,
                cause: Cause::Other,
                usd_a_month,
                drawback: String::new(),
            });
            advice.after = Some(after);
        }
        Ok(advice)
    }
}

impl Inquiry for Advisor<'_> {
    fn work(&self, study: &Study<'_>) -> Work {
        Work::apart(vec![Task::new(&self.model, study)])
    }

    fn answer(&self, study: &Study<'_>) -> Result<Answer, StudyError> {
        Ok(self.advise(study)?.answer())
    }
}

impl Advice {
    /// The `--set` arguments of all changes, in order.
    pub fn sets(&self) -> Vec<String> {
        self.changes.iter().flat_map(|change| change.sets.iter().cloned()).collect()
    }

    /// The verdict once the changes are made.
    pub fn verdict(&self) -> Option<Judged> {
        self.after.as_ref().unwrap_or(&self.before).verdict
    }

    /// The advice for every output format.
    pub fn answer(&self) -> Answer {
        self.answer.clone()
    }
}

impl Assessment {
    fn new(model: &Arc<Model>, trial: Trial) -> Assessment {
        let Trial { outcome: verdict, findings, diagnoses, .. } = trial;
        Assessment { model: Arc::clone(model), verdict, findings, diagnoses }
    }
}
