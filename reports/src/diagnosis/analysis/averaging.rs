//! Averages the diagnoses of a model's replications.

use crate::diagnosis::{Cause, Diagnosis, Part, Stage, Subject};
use sim_kernel::CompactSort;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

/// The maximum number of `Part`s in an averaged diagnosis. The parts with the largest `impact` are kept, and `amount`
/// breaks ties.
const PARTS_MAX: usize = 2_000;

/// Accumulates the diagnoses of a model's runs. It keeps running sums, so memory use stays constant. It adds the runs
/// in replication order, so the result does not depend on thread timing.
#[derive(Clone, Debug, Default)]
pub struct Diagnoses {
    /// The summed diagnoses of all replications with a number below `next_replication`, keyed by metric.
    sums: BTreeMap<String, DiagnosisSum>,
    next_replication: u32,
    /// The diagnoses of replications that finished before a replication with a lower number. They are added to `sums`
    /// once all lower-numbered replications have finished.
    out_of_order_runs: BTreeMap<u32, Vec<Diagnosis>>,
}

/// The running sum of one metric's diagnoses.
#[derive(Clone, Debug)]
struct DiagnosisSum {
    /// The sums of `loss` and of the run counts. `diagnosis.parts` stays empty, because the parts are summed in the
    /// `parts` field below.
    diagnosis: Diagnosis,
    parts: PartSums,
}

/// Sums of `Part`s, grouped by stage, cause, subject, workload and `is_ordinary`. Each sum keeps the text of the
/// largest `Part` added to it. The `f64` is the amount of that largest `Part`.
#[derive(Clone, Debug, Default)]
struct PartSums(BTreeMap<PartKey, (Part, f64)>);

type PartKey = (Stage, Cause, Subject, Option<String>, bool);

impl Diagnoses {
    /// Adds the result of [`Diagnosis::of_run`] for a replication. Calls may come in any order, and duplicates are
    /// ignored.
    pub fn add(&mut self, replication: u32, diagnoses: Vec<Diagnosis>) {
        if replication >= self.next_replication {
            self.out_of_order_runs.insert(replication, diagnoses);
        }
        while let Some(diagnoses) = self.out_of_order_runs.remove(&self.next_replication) {
            self.next_replication += 1;
            diagnoses.into_iter().for_each(|run| add_run(&mut self.sums, run));
        }
    }

    /// Returns the mean over the replications, for each metric.
    pub fn mean(&self) -> Vec<Diagnosis> {
        let mut sums = self.sums.clone();
        self.out_of_order_runs.values().flatten().for_each(|run| add_run(&mut sums, run.clone()));
        sums.into_values().map(DiagnosisSum::into_mean).collect()
    }
}

fn add_run(sums: &mut BTreeMap<String, DiagnosisSum>, run: Diagnosis) {
    let Diagnosis { metric, loss, allowed_loss, parts, runs_by_cause, remark, .. } = run;
    let sum = sums.entry(metric).or_insert_with_key(|metric| {
        let diagnosis = Diagnosis { metric: metric.clone(), loss: -0.0, allowed_loss, ..Diagnosis::default() };
        DiagnosisSum { diagnosis, parts: PartSums::default() }
    });
    sum.parts.extend(parts);
    let total = &mut sum.diagnosis;
    total.runs += 1;
    total.loss += loss;
    runs_by_cause.into_keys().for_each(|cause| *total.runs_by_cause.entry(cause).or_default() += 1);
    total.remark = total.remark.take().or(remark);
}

impl DiagnosisSum {
    fn into_mean(self) -> Diagnosis {
        let count = f64::from(self.diagnosis.runs);
        let largest = self.parts.into_sorted().into_iter().take(PARTS_MAX);
        let parts = largest.map(|sum| Part { evidence_event_ids: Vec::new(), ..sum.scaled(1.0 / count) }).collect();
        Diagnosis { loss: self.diagnosis.loss / count, parts, ..self.diagnosis }
    }
}

/// Merges the `Part`s of one run that have the same stage, cause and subject, and sorts them by descending impact.
pub(super) fn merge_parts(parts: Vec<Part>) -> Vec<Part> {
    let mut sums = PartSums::default();
    sums.extend(parts);
    sums.into_sorted().into_iter().map(|part| Part { runs: 1, ..part }).collect()
}

impl PartSums {
    fn extend(&mut self, parts: Vec<Part>) {
        for part in parts {
            match self.0.entry((part.stage, part.cause, part.subject.clone(), part.workload.clone(), part.is_ordinary))
            {
                Entry::Vacant(entry) => {
                    let amount = part.amount;
                    entry.insert((part, amount));
                }
                Entry::Occupied(entry) => {
                    let (sum, largest) = entry.into_mut();
                    let (amount, impact, runs) =
                        (sum.amount + part.amount, sum.impact + part.impact, sum.runs + part.runs);
                    let mut tags = [&sum.missing_tags[..], &part.missing_tags].concat();
                    tags.compact_sort();
                    tags.dedup();
                    if part.amount > *largest {
                        *largest = part.amount;
                        *sum = part;
                    }
                    (sum.amount, sum.impact, sum.runs, sum.missing_tags) = (amount, impact, runs, tags);
                }
            }
        }
    }

    /// Returns the sums by descending impact, then amount.
    fn into_sorted(self) -> Vec<Part> {
        let mut parts: Vec<Part> = self.0.into_values().map(|(sum, _)| sum).collect();
        parts.compact_sort_by(|a, b| b.impact.total_cmp(&a.impact).then(b.amount.total_cmp(&a.amount)));
        parts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn diagnoses_with_loss(loss: f64) -> Vec<Diagnosis> {
        let (metric, remark) = ("workload.recovery".to_owned(), Some(loss.to_string()));
        vec![Diagnosis { metric, runs: 1, loss, remark, ..Diagnosis::default() }]
    }

    #[test]
    fn runs_are_summed_once_in_replication_order() {
        // The floating-point sum of these values depends on the order of addition.
        let losses = [1e16, 1.0, -1e16, 1.0];
        for order in [&[0, 1, 2, 3][..], &[3, 1, 0, 2], &[2, 2, 0, 0, 1, 3, 1]] {
            let mut all = Diagnoses::default();
            order.iter().for_each(|index| all.add(*index, diagnoses_with_loss(losses[*index as usize])));
            assert_eq!(
                all.mean(),
                [Diagnosis { runs: 4, loss: 0.25, ..diagnoses_with_loss(1e16).remove(0) }],
                "{order:?}"
            );
            assert!(all.out_of_order_runs.is_empty());
        }
    }

    #[test]
    fn mean_includes_all_runs_despite_gaps_in_replication_numbers() {
        let mut all = Diagnoses::default();
        all.add(5, diagnoses_with_loss(3.0));
        all.add(0, diagnoses_with_loss(1.0));
        assert_eq!(all.mean(), [Diagnosis { runs: 2, loss: 2.0, ..diagnoses_with_loss(1.0).remove(0) }]);
    }
}
