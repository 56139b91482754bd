//! Finds the cheapest cluster size that meets every objective, and the resource that smaller sizes run out of.
//!
//! [`Sizing`] derives the candidate sizes from the user's files, and [`Size`] takes them from the caller. Both use the
//! same search.
//!
//! The search simulates the candidates in order of price. Bisection would be wrong, because more nodes can make results
//! worse, so every cheaper candidate has to be tested. To save time, a candidate is rejected as soon as a few runs
//! clearly miss an objective.
//!
//! | Files | Contents |
//! | --- | --- |
//! | `sizing`, `groups`, `size_sequence`, `packing`, `node_pools` | the study and its candidates: node groups, node counts and NodePool limits |
//! | `capacity_check`, `ip_addresses` | the check that the nodes can hold all pods and give them IP addresses, without a run |
//! | `usage_objectives`, `failing_runs`, `peak_load` | added objectives, the rule of 9 runs in 10, and the measured peak |
//! | `replicas` | the replicas that a known load needs |
//! | `kept_nodes` | the nodes that stay for an unknown peak, and beside Spot Instances |
//! | `smaller_requests`, `other_types` | savings that are only offered |
//! | `request_range` | the range of sizes for pods without requests |
//! | `search`, `pricing`, `run_analysis`, `rejection_reason` | the runs, their cost, and the reason why a size is rejected |
//! | `confirmation` | the audit of a size that takes something away |
//! | `fargate_result` | Fargate as an alternative to nodes |
//! | `output`, `user_charts`, `running_nodes`, `config_edits` | the result, its charts, the nodes that a size runs, and the lines to edit |

mod answer;
mod capacity_check;
pub(super) mod config_edits;
mod confirmation;
mod failing_runs;
mod fargate_result;
mod groups;
mod ip_addresses;
mod kept_nodes;
mod larger_sizes;
mod node_pools;
mod other_types;
mod output;
mod packing;
mod peak_load;
mod pricing;
mod rejection_reason;
mod replicas;
mod request_range;
mod run_analysis;
mod running_nodes;
mod search;
mod size_sequence;
mod sizing;
mod smaller_requests;
mod usage_objectives;
mod user_charts;

pub use confirmation::DecidingWeakness;
pub(crate) use search::ChosenSize;
pub use sizing::{Sizing, SizingError, SizingOptions};

use super::StudyDefinition;
use super::shared::Combination;
use super::shared::completeness::Completeness;
use super::shared::observer::Observer;
use super::shared::plan_study::PlanStudy;
use super::shared::plan_study::impl_study_definition;
use crate::{PlannedRuns, RunOptions};
use config_edits::{ConfigEdits, ResizePlan};
use reports::StudyResult;
use search::{SizeCandidate, SizeSearch};
use sim_eks::{Model, Plan};
use sim_study::StudyError;
use std::sync::Arc;

/// A cluster size that a [`Size`] study may choose.
#[derive(Clone, Debug, PartialEq)]
pub struct Candidate {
    /// The plan and its settings. The first setting is the number of nodes.
    pub combination: Combination,
    /// The number of nodes in the node group whose size is being chosen.
    pub nodes: u32,
    /// The instance type of the node group whose size is being chosen.
    pub instance_type: String,
    /// The `--set` arguments that produce the candidate.
    pub sets: Vec<String>,
    /// The equivalent edits to the user's files, such as `shop.toml:9: desired 6 → 9`.
    pub changes: Vec<String>,
}

/// A study that finds the cheapest candidate that meets every objective of its plan, with at least 95 % confidence.
#[derive(Clone, Debug, PartialEq)]
pub struct Size {
    /// The title of the study.
    pub title: String,
    /// The candidates, in any order.
    pub candidates: Vec<Candidate>,
    /// Notes on how the candidates were chosen. They are printed with the result.
    pub notes: Vec<String>,
}

impl_study_definition!(Size: "candidates");

impl PlanStudy for Size {
    fn plans(&self) -> Vec<&Plan> {
        self.candidates.iter().map(|candidate| &*candidate.combination.plan).collect()
    }

    fn work_on(&self, models: &[Arc<Model>], study: &RunOptions<'_>) -> PlannedRuns {
        self.new_search(models).planned_runs(study)
    }

    fn answer_on(
        &self,
        models: &[Arc<Model>],
        study: &RunOptions<'_>,
        observer: Observer<'_>,
    ) -> Result<StudyResult, StudyError> {
        self.new_search(models)
            .run(study, None, None, search::Replicas::Current(&|| Ok(None)), observer)
            .map(|found| found.study_result)
    }
}

impl Size {
    /// Creates a search that requires only the objectives of the plans. Unlike [`Sizing`], it does not also require
    /// replicated services to stay up.
    fn new_search(&self, models: &[Arc<Model>]) -> SizeSearch {
        let to_size_candidate = |(candidate, model): (&Candidate, &Arc<Model>)| SizeCandidate {
            name: candidate.combination.name.clone(),
            settings: candidate.combination.settings.clone(),
            nodes: candidate.nodes,
            instance_type: candidate.instance_type.clone(),
            changes: ConfigEdits { sets: candidate.sets.clone(), display_lines: candidate.changes.clone() },
            resize: ResizePlan::default(),
            model: Arc::clone(model),
            family_id: self
                .candidates
                .iter()
                .position(|other| other.settings_except_node_count() == candidate.settings_except_node_count())
                .unwrap_or(0),
            sized_groups: Vec::new(),
        };
        SizeSearch {
            title: self.title.clone(),
            candidates: self.candidates.iter().zip(models).map(to_size_candidate).collect(),
            notes: self.notes.clone(),
            hpa_capped_workloads: Vec::new(),
            doubts: Vec::new(),
            kept_nodes: Vec::new(),
            confined_workloads: Vec::new(),
            question: search::Question::Objectives,
            needs_spare_nodes: false,
            has_growth: false,
            rejects_avoidable_outages: false,
            fargate: None,
            missing_requests: None,
            request_range: None,
            assumed_replicas: Vec::new(),
            completeness: Completeness::Complete,
            has_smaller_candidates: true,
            has_explicit_node_counts: true,
            current_model: None,
            node_group_definitions: None,
        }
    }
}

impl Candidate {
    /// Returns all settings except for the number of nodes. Candidates for which these settings are equal differ only
    /// in size, and the search calls them a family.
    fn settings_except_node_count(&self) -> &[(String, String)] {
        self.combination.settings.get(1..).unwrap_or_default()
    }
}
