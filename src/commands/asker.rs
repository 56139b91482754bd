//! A question that is asked again and again with other settings; the user's files are read once.

use crate::arguments::{Inputs, Question, variables};
use crate::exit::Failure;
use ekssim::studies::Source;
use scenarios::price_file::{self, OwnPrices};
use scenarios::{Extras, Imported, TraceRequest};
use sim_eks::Model;

/// A question, and what its files hold.
pub(super) struct Asker<'q> {
    question: &'q Question,
    imported: Option<Imported>,
    prices: OwnPrices,
    sets: Vec<String>,
}

impl<'q> Asker<'q> {
    /// Reads what the question names.
    pub fn new(question: &'q Question) -> Result<Self, Failure> {
        Asker::about(question, question.inputs.given.read(variables(question.inputs.env))?)
    }

    /// The question about something that was read in the place of its `-f`.
    pub fn about(question: &'q Question, imported: Option<Imported>) -> Result<Self, Failure> {
        let inputs = &question.inputs;
        let prices = inputs.prices.as_deref().map(price_file::read).transpose()?.unwrap_or_default();
        Ok(Asker { question, imported, prices, sets: inputs.all_sets() })
    }

    /// What plans of any scenario are made of.
    pub fn source(&self) -> Source<'_> {
        let Inputs { cluster, env, pods, pods_from, pods_for, still, .. } = &self.question.inputs;
        let pods = TraceRequest { file: pods.as_deref(), from: *pods_from, length: *pods_for };
        let extras = Extras { pods, variables: variables(*env), imported: self.imported.as_ref() };
        Source { cluster: cluster.as_deref(), extras, sets: &self.sets, prices: Some(&self.prices), still: *still }
    }

    /// The model with further settings, as `--set` has them.
    pub fn with(&self, sets: &[String]) -> Result<Model, Failure> {
        Ok(self.source().model(&self.question.scenario, sets)?)
    }

    /// The same as an alternative to the plan: see [`Source::model_variation`].
    pub fn variation(&self, sets: &[String]) -> Result<Model, Failure> {
        Ok(self.source().model_variation(&self.question.scenario, sets)?)
    }
}
