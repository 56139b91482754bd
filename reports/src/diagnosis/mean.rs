//! Averages the diagnoses of single runs.

use super::{Diagnosis, Part};
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

/// The parts that a mean keeps: those with the largest impacts, then amounts.
const PARTS_MAX: usize = 2_000;

/// The diagnoses of the runs of one model, by replication and metric.
#[derive(Clone, Debug, Default)]
pub struct Diagnoses {
    runs: BTreeMap<u32, Vec<Diagnosis>>,
}

impl Diagnoses {
    /// Keeps what [`Diagnosis::of_run`] found in a replication. The order of calls does not matter.
    pub fn add(&mut self, replication: u32, diagnoses: Vec<Diagnosis>) {
        self.runs.insert(replication, diagnoses);
    }

    /// The mean over the replications, for each metric.
    pub fn mean(&self) -> Vec<Diagnosis> {
        let mut by_metric: BTreeMap<&str, Vec<&Diagnosis>> = BTreeMap::new();
        for diagnosis in self.runs.values().flatten() {
            by_metric.entry(&diagnosis.metric).or_default().push(diagnosis);
        }
        by_metric.into_values().map(|runs| mean(&runs)).collect()
    }
}

/// The mean of one metric's diagnoses, of which there is at least one.
fn mean(runs: &[&Diagnosis]) -> Diagnosis {
    let count = runs.len() as f64;
    let sums = summed(runs.iter().flat_map(|run| &run.parts).cloned());
    let parts =
        sums.into_iter().take(PARTS_MAX).map(|sum| Part { events: Vec::new(), ..sum.scaled(1.0 / count) }).collect();
    let mut runs_by_cause = BTreeMap::new();
    for cause in runs.iter().flat_map(|run| run.runs_by_cause.keys()) {
        *runs_by_cause.entry(*cause).or_default() += 1;
    }
    Diagnosis {
        metric: runs[0].metric.clone(),
        runs: runs.len() as u32,
        loss: runs.iter().map(|run| run.loss).sum::<f64>() / count,
        allowed_loss: runs[0].allowed_loss,
        parts,
        runs_by_cause,
        remark: runs.iter().find_map(|run| run.remark.clone()),
    }
}

/// The parts of one run, with one for each stage, cause and subject.
pub(super) fn merged(parts: Vec<Part>) -> Vec<Part> {
    summed(parts).into_iter().map(|part| Part { runs: 1, ..part }).collect()
}

/// Adds up the parts with the same stage, cause, subject and workload, the ordinary ones apart. Each sum has the text of its largest part.
fn summed(parts: impl IntoIterator<Item = Part>) -> Vec<Part> {
    let mut sums: BTreeMap<_, (Part, f64)> = BTreeMap::new();
    for part in parts {
        match sums.entry((part.stage, part.cause, part.subject.clone(), part.workload.clone(), part.is_ordinary)) {
            Entry::Vacant(entry) => {
                let amount = part.amount;
                entry.insert((part, amount));
            }
            Entry::Occupied(entry) => {
                let (sum, largest) = entry.into_mut();
                let (amount, impact, runs) = (sum.amount + part.amount, sum.impact + part.impact, sum.runs + part.runs);
                if part.amount > *largest {
                    *largest = part.amount;
                    *sum = part;
                }
                (sum.amount, sum.impact, sum.runs) = (amount, impact, runs);
            }
        }
    }
    let mut parts: Vec<Part> = sums.into_values().map(|(sum, _)| sum).collect();
    parts.sort_by(|a, b| b.impact.total_cmp(&a.impact).then(b.amount.total_cmp(&a.amount)));
    parts
}
