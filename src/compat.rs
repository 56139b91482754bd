//! The entry points of release 0.1.0 that take a [`Plan`] or a [`Document`]. Each calls its counterpart for a
//! [`Model`], which also holds the Kubernetes objects.

use crate::studies::{
    Answer, Incident, Remedy, Source, advice_of, follow_up_report, incidents_with_objects, remedies_for,
};
use crate::{Document, Report, Study, Work, study_model_without_replays};
use scenarios::InputErrors;
use sim_eks::{Model, Plan};
use sim_study::StudyError;
use sim_study::years::Rate;
use std::sync::Arc;

/// Runs [`crate::study_model`] for a plan.
///
/// # Errors
/// As [`crate::study_model`].
pub fn study(plan: Plan, study: &Study<'_>) -> Result<Document, StudyError> {
    Ok(study_model_without_replays(Model::from(plan), study)?.document)
}

/// Calls [`remedies_for`] for a plan.
pub fn remedies(plan: &Plan) -> Vec<Remedy> {
    remedies_for(&Model::from(plan.clone()))
}

/// Calls [`advice_of`] for a document.
pub fn advice(document: &Document, remedies: &[Remedy]) -> Answer {
    advice_of(&Report::from(document.clone()), remedies)
}

/// Calls [`follow_up_report`] for a document.
///
/// # Errors
/// As [`crate::study_model`].
pub fn follow_up(
    document: &mut Document,
    resolve: &dyn Fn(&Remedy) -> Option<Plan>,
    study: &Study<'_>,
) -> Result<(), StudyError> {
    let mut report = Report::from(document.clone());
    follow_up_report(&mut report, &|remedy| resolve(remedy).map(Model::from), study)?;
    *document = report.document;
    Ok(())
}

/// Calls [`incidents_with_objects`] and discards the objects.
///
/// # Errors
/// Returns all errors in the cluster's input.
pub fn incidents(
    source: &Source<'_>,
    nodes: f64,
    custom_rates: &[(String, Rate)],
) -> Result<Vec<Incident>, InputErrors> {
    Ok(incidents_with_objects(source, nodes, custom_rates)?.0)
}

impl Work {
    /// Calls [`Work::of_models`] for plans.
    pub fn together(plans: &[Arc<Plan>], study: &Study<'_>) -> Work {
        let models: Vec<_> = plans.iter().map(|plan| Arc::new(Model::from(Plan::clone(plan)))).collect();
        Work::of_models(&models, study)
    }
}

impl Source<'_> {
    /// Loads the plan of [`Source::model`].
    ///
    /// # Errors
    /// Returns all errors in the input.
    pub fn plan(&self, scenario: &str, sets: &[String]) -> Result<Plan, InputErrors> {
        self.model(scenario, sets).map(Model::into_plan)
    }

    /// Loads the plan of [`Source::model_variation`].
    ///
    /// # Errors
    /// Returns all errors in the input.
    pub fn variation(&self, scenario: &str, sets: &[String]) -> Result<Plan, InputErrors> {
        self.model_variation(scenario, sets).map(Model::into_plan)
    }
}
