//! The state of Fargate: its launcher and the OS patching.

use crate::engine::fargate::launcher::Fargate;
use crate::engine::fargate::patching::FargatePatch;
use crate::model::Model;
use crate::plan::Plan;
use crate::spec::Spec;

/// The state of Fargate in a run.
#[derive(Clone)]
pub(crate) struct FargateState {
    pub(super) launcher: Fargate,
    /// The Fargate OS patching in progress.
    pub(super) patching: FargatePatch,
}

impl FargateState {
    pub(crate) fn new(model: &Model) -> Self {
        let launcher = Fargate::from_spec(Spec::of(model));
        // A cluster that is created during the run starts without profiles.
        let launcher = if model.creation.is_some() { launcher.with_profiles_uncreated() } else { launcher };
        FargateState { launcher, patching: FargatePatch::default() }
    }

    pub(crate) fn launcher(&self) -> &Fargate {
        &self.launcher
    }

    pub(crate) fn patching(&self) -> &FargatePatch {
        &self.patching
    }

    pub(crate) fn activate_profile(&mut self, plan: &Plan, name: &str) {
        self.launcher.activate_profile(plan, name);
    }
}
