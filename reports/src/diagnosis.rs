//! Why a metric has its value: the lost time or the failed requests, split into stages and causes and averaged over replications.
//!
//! Each run is diagnosed from its typed events as soon as it ends ([`Diagnoses::add`]), since a study keeps only a few records.
//! `why`, `advise` and the test of assumptions all read the result.

mod cause;
mod stage;

pub use cause::Cause;
pub use stage::Stage;

use serde::{Deserialize, Serialize};
use sim_eks::Model;
use sim_eks::record::DetailedRecord;
use std::collections::BTreeMap;

/// The causes of one metric's value.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Diagnosis {
    /// The metric, such as `workload.recovery`.
    pub metric: String,
    /// The number of replications that it rests on.
    pub runs: u32,
    /// The largest first. Empty if nothing was lost.
    pub parts: Vec<Part>,
}

/// What one cause costs one object in one stage.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Part {
    /// Where the time went, or where the requests failed.
    pub stage: Stage,
    /// The setting, limit or client behind it.
    pub cause: Cause,
    /// The object that has this setting or limit.
    pub subject: Subject,
    /// The mean over all replications: seconds for a duration, otherwise the number of requests, pods or events.
    pub amount: f64,
    /// The number of replications in which it occurred.
    pub runs: u32,
    /// The cause as a clause, without figures of a single run.
    pub text: String,
}

/// The object that a user would change.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Subject {
    /// The cluster or its network as a whole.
    Cluster,
    /// A workload, as `namespace/name`.
    Workload(String),
    /// A node group or NodePool, by name.
    NodeGroup(String),
    /// A load balancer, by name.
    LoadBalancer(String),
    /// A client of the Kubernetes API or a source of traffic, by name.
    Client(String),
    /// The calls from one workload to a Service.
    Call {
        /// The calling workload, as `namespace/name`.
        from: String,
        /// The name of the server that it calls.
        to: String,
    },
    /// A database or another dependency outside the cluster, by name.
    Dependency(String),
    /// An admission webhook, by name.
    Webhook(String),
}

/// The diagnoses of the runs of one model, by replication and metric.
#[derive(Clone, Debug, Default)]
pub struct Diagnoses {
    runs: BTreeMap<u32, Vec<Diagnosis>>,
}

impl Part {
    /// A part of one run.
    pub(crate) fn new(stage: Stage, cause: Cause, subject: Subject, amount: f64, text: impl Into<String>) -> Part {
        Part { stage, cause, subject, amount, runs: 1, text: text.into() }
    }
}

impl Diagnosis {
    /// Diagnoses the metric of each of the model's objectives in one run.
    pub fn of_run(model: &Model, record: &DetailedRecord) -> Vec<Diagnosis> {
        let mut metrics: Vec<&str> = model.objectives.iter().map(|objective| objective.measure.as_str()).collect();
        metrics.sort_unstable();
        metrics.dedup();
        let diagnose =
            |metric: &str| Diagnosis { metric: metric.to_owned(), runs: 1, parts: parts(model, record, metric) };
        metrics.into_iter().map(diagnose).collect()
    }
}

fn parts(model: &Model, record: &DetailedRecord, metric: &str) -> Vec<Part> {
    let reason = crate::reason::reason(model, record, metric);
    reason
        .map(|reason| Part::new(Stage::Other, Cause::Other, Subject::Cluster, 1.0, reason.cause))
        .into_iter()
        .collect()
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
        by_metric.into_iter().map(|(metric, runs)| mean(metric, &runs)).collect()
    }
}

fn mean(metric: &str, runs: &[&Diagnosis]) -> Diagnosis {
    let mut sums: BTreeMap<(Stage, Cause, &Subject), Part> = BTreeMap::new();
    for run in runs {
        let mut seen = Vec::new();
        for part in &run.parts {
            let key = (part.stage, part.cause, &part.subject);
            let sum = sums.entry(key).or_insert_with(|| Part { amount: 0.0, runs: 0, ..part.clone() });
            sum.amount += part.amount / runs.len() as f64;
            if !seen.contains(&key) {
                sum.runs += 1;
                seen.push(key);
            }
        }
    }
    let mut parts: Vec<Part> = sums.into_values().collect();
    parts.sort_by(|a, b| b.amount.total_cmp(&a.amount));
    Diagnosis { metric: metric.to_owned(), runs: runs.len() as u32, parts }
}
