//! Runs the studies whose public fields hold [`Plan`]s. A run needs a [`Model`], which is a plan together with its
//! Kubernetes objects, so this module pairs each plan with its objects.

use crate::studies::shared::observer::Observer;
use crate::studies::{StudyDefinition, StudyResult};
use crate::{PlannedRuns, RunOptions};
use sim_eks::objects::Objects;
use sim_eks::{Model, Plan};
use sim_study::StudyError;
use std::sync::Arc;

/// A study whose public fields hold plans. Each plan is combined with its Kubernetes objects into a [`Model`] before
/// the study runs.
pub(crate) trait PlanStudy {
    /// Returns the study's plans, in order.
    fn plans(&self) -> Vec<&Plan>;

    /// Returns the simulation runs that the study will need, without running them. `models` has one model for each
    /// plan. See [`StudyDefinition::work`].
    fn work_on(&self, models: &[Arc<Model>], study: &RunOptions<'_>) -> PlannedRuns;

    /// Runs the study and returns its result. `models` has one model for each plan. See [`StudyDefinition::answer`].
    fn answer_on(
        &self,
        models: &[Arc<Model>],
        study: &RunOptions<'_>,
        observer: Observer<'_>,
    ) -> Result<StudyResult, StudyError>;
}

pub(crate) struct StudyWithModels<'s> {
    study: &'s dyn PlanStudy,
    models: Vec<Arc<Model>>,
}

impl<'s> StudyWithModels<'s> {
    pub fn new(study: &'s dyn PlanStudy, objects: Vec<Objects>) -> Self {
        let objects = objects.into_iter().chain(std::iter::repeat_with(Objects::default));
        let pairs = study.plans().into_iter().zip(objects);
        let models = pairs.map(|(plan, objects)| Arc::new(Model::new(plan.clone(), objects))).collect();
        StudyWithModels { study, models }
    }
}

impl StudyDefinition for StudyWithModels<'_> {
    fn work(&self, options: &RunOptions<'_>) -> PlannedRuns {
        self.study.work_on(&self.models, options)
    }

    fn answer(&self, options: &RunOptions<'_>) -> Result<StudyResult, StudyError> {
        self.answer_observed(options, Observer::NONE)
    }

    fn answer_observed(&self, options: &RunOptions<'_>, observer: Observer<'_>) -> Result<StudyResult, StudyError> {
        let specs = Vec::from_iter(self.models.iter().map(|model| sim_eks::spec::Spec::of(model)));
        Ok(self.study.answer_on(&self.models, options, observer)?.with_input_warnings(&specs))
    }
}

macro_rules! impl_study_definition {
    ($study:ident: $plans:literal) => {
        impl $study {
            #[doc = concat!("Returns the study with the Kubernetes objects of each of its ", $plans, ", in order.")]
            pub fn with_objects(&self, objects: Vec<sim_eks::objects::Objects>) -> impl StudyDefinition {
                $crate::studies::shared::plan_study::StudyWithModels::new(self, objects)
            }
        }

        impl StudyDefinition for $study {
            fn work(&self, study: &RunOptions<'_>) -> PlannedRuns {
                self.with_objects(Vec::new()).work(study)
            }

            fn answer(&self, study: &RunOptions<'_>) -> Result<StudyResult, StudyError> {
                self.with_objects(Vec::new()).answer(study)
            }
        }
    };
}

pub(crate) use impl_study_definition;
