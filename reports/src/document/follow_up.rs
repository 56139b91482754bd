//! What a few more runs found once the verdict stood. It is stored, so that a report says it again without a run.

use crate::diagnosis::Diagnosis;
use crate::judge_all;
use serde::{Deserialize, Serialize};
use sim_eks::{Plan, Record};
use sim_study::{Estimate, Findings, Judged};

/// What a few more runs found once the verdict stood.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct FollowUp {
    /// For each missed objective that the records of all cases keep: its worst run, without series.
    pub missed_runs: Vec<Record>,
    /// The same faults in each other zone of the cluster; empty if they strike no single zone, or the runs would take too long.
    pub other_zones: Vec<Tried>,
    /// What would help a missed objective; `None` if nothing was tried.
    pub fix: Option<Fix>,
}

/// The result of a quick search for a change that helps.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fix {
    /// The best change.
    Found {
        /// Its name, and the objectives that it improves.
        change: Tried,
        /// The arguments of `--set` that make it.
        sets: Vec<String>,
        /// What a month costs more with it, US dollars.
        usd_a_month: f64,
    },
    /// No change helped.
    NotFound {
        /// How many were tried.
        tried: usize,
    },
}

/// Another plan, in short.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Tried {
    /// A zone, or a change.
    pub name: String,
    /// How often it was run.
    pub runs: u32,
    /// What became of its objectives.
    pub figures: Vec<Figure>,
    /// The cause behind the objective that decides its verdict.
    pub why: Option<String>,
}

/// What became of one objective.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Figure {
    /// The verdict.
    pub outcome: Judged,
    /// The measure.
    pub estimate: Estimate,
}

impl FollowUp {
    /// Whether nothing was looked into.
    pub fn is_empty(&self) -> bool {
        *self == FollowUp::default()
    }
}

impl Tried {
    /// Sums up the runs of a plan, with the main cause of its verdict.
    pub fn diagnosed(name: &str, plan: &Plan, findings: &Findings, diagnoses: &[Diagnosis]) -> Tried {
        let judged = judge_all(&plan.objectives, findings).into_iter();
        let figures = judged.filter_map(|of| Some(Figure { outcome: of.outcome, estimate: of.estimate? })).collect();
        let why = Diagnosis::of_verdict(diagnoses, plan, findings).and_then(Diagnosis::summary);
        Tried { name: name.to_owned(), runs: findings.replications, figures, why }
    }

    /// What became of the objective on a measure.
    pub(crate) fn figure(&self, measure: &str) -> Option<&Figure> {
        self.figures.iter().find(|figure| figure.estimate.name == measure)
    }
}
