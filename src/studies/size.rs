//! The cheapest size of a cluster that meets every objective, and what limits it.
//!
//! [`Sizing`] makes the candidates from the user's files, and [`Size`] takes ready ones. Both hand them to one search.

mod answer;
mod bound;
mod causes;
mod changes;
mod fargate;
mod fargate_result;
mod groups;
mod ladder;
mod limit;
mod packing;
mod peak;
mod pools;
mod pricing;
mod requests;
mod requirements;
mod running;
mod search;
mod sizing;

pub use sizing::{Sizing, SizingError, SizingOptions};

use super::Combination;
use super::with_objects::OfPlans;
use crate::{Study, Work};
use changes::Changes;
use reports::Answer;
use search::{Choice, Search};
use sim_eks::{Model, Plan};
use sim_study::StudyError;
use std::sync::Arc;

/// A configuration that could do.
#[derive(Clone, Debug, PartialEq)]
pub struct Candidate {
    /// Its plan. The first of its settings is the number of nodes.
    pub combination: Combination,
    /// Nodes of the group that is sized.
    pub nodes: u32,
    /// Their instance type.
    pub instance_type: String,
    /// The values of `--set` that make it.
    pub sets: Vec<String>,
    /// What to change in the user's files to have it: `shop.toml:9: desired 6 → 9`.
    pub changes: Vec<String>,
}

/// Finds the cheapest candidate that meets every objective of its plan, with a chance of at least 95 %.
#[derive(Clone, Debug, PartialEq)]
pub struct Size {
    /// The question that each candidate must answer, as a title.
    pub title: String,
    /// The candidates, in any order.
    pub candidates: Vec<Candidate>,
    /// What a reader must know of how they were made.
    pub notes: Vec<String>,
}

impl OfPlans for Size {
    fn plans(&self) -> Vec<&Plan> {
        self.candidates.iter().map(|of| &*of.combination.plan).collect()
    }

    fn work_on(&self, models: &[Arc<Model>], study: &Study<'_>) -> Work {
        self.search(models).work(study)
    }

    fn answer_on(&self, models: &[Arc<Model>], study: &Study<'_>) -> Result<Answer, StudyError> {
        self.search(models).run(study).map(|found| found.answer)
    }
}

impl Size {
    /// A search that asks for nothing but the objectives of the plans.
    fn search(&self, models: &[Arc<Model>]) -> Search {
        let choice = |(candidate, model): (&Candidate, &Arc<Model>)| Choice {
            name: candidate.combination.name.clone(),
            settings: candidate.combination.settings.clone(),
            nodes: candidate.nodes,
            instance_type: candidate.instance_type.clone(),
            changes: Changes { sets: candidate.sets.clone(), lines: candidate.changes.clone() },
            model: Arc::clone(model),
            family: self.candidates.iter().position(|other| other.family() == candidate.family()).unwrap_or(0),
            sized: Vec::new(),
        };
        Search {
            title: self.title.clone(),
            choices: self.candidates.iter().zip(models).map(choice).collect(),
            notes: self.notes.clone(),
            held_back: Vec::new(),
            keeps_services_up: false,
            fargate: None,
            missing_requests: None,
            may_shrink: true,
            is_range_given: true,
            today: None,
        }
    }
}

impl Candidate {
    /// What it shares with the candidates that differ from it by their number of nodes alone.
    fn family(&self) -> &[(String, String)] {
        self.combination.settings.get(1..).unwrap_or_default()
    }
}
