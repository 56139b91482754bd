//! Why a measure is what it is, in one sentence: where the last pod lost its time, what failed the requests of a client, or which
//! facts the measure counts. All of it comes from the record's own facts and their causes.

pub(crate) mod chain;
mod counted;
pub(crate) mod dependencies;
mod pods;
mod requests;
mod unschedulable;

pub(crate) use chain::lost_zones;
pub(crate) use unschedulable::{any_volume_in_failed_zone, before_the_fault, is_unhealthy_before};

use crate::Verdict;
use sim_eks::record::{DetailedRecord, EventKind};
use sim_eks::{Plan, Record};
use sim_study::{Findings, Objective, Outcome};

/// Why a measure is what it is.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Reason {
    /// In a sentence, without a final period.
    pub sentence: String,
    /// The cause alone, for a table.
    pub cause: String,
    /// The ids of the facts that decide the measure, the most telling first.
    pub facts: Vec<u32>,
    /// What kind of reason it is, whatever its zones, names and counts.
    pub topic: Topic,
}

/// The kind of a [`Reason`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Topic {
    /// Pods could not run even before the first fault or change.
    UnhealthyBefore,
    /// A pod's EBS volume is in a failed zone.
    VolumeInFailedZone,
    /// A NAT gateway is in a failed zone.
    NatGatewayInFailedZone,
    /// Something else keeps nodes or clients from the API.
    ApiUnreachable,
    /// A timeline event of this kind.
    Event(EventKind),
    /// The usual delay of a stage of a pod's start.
    Wait(pods::Stage),
    /// Any other reason.
    Other,
}

impl Reason {
    /// A reason that names no facts.
    pub fn new(cause: impl Into<String>, sentence: impl Into<String>) -> Reason {
        Reason { sentence: sentence.into(), cause: cause.into(), facts: Vec::new(), topic: Topic::Other }
    }

    /// A reason that is its cause alone.
    pub fn plain(cause: impl Into<String>) -> Reason {
        let cause = cause.into();
        Reason::new(cause.clone(), cause)
    }

    /// Sets the topic.
    pub fn about(self, topic: Topic) -> Reason {
        Reason { topic, ..self }
    }

    /// Adds facts that decide the measure.
    pub fn resting_on(mut self, facts: impl IntoIterator<Item = u32>) -> Reason {
        for fact in facts {
            if !self.facts.contains(&fact) {
                self.facts.push(fact);
            }
        }
        self
    }
}

/// Why a measure of a run is what it is; `None` if the run does not tell.
pub(crate) fn reason(plan: &Plan, record: &DetailedRecord, measure: &str) -> Option<Reason> {
    crate::cpu::explain(plan, record, measure, reason_apart_from_cpu(plan, record, measure))
}

fn reason_apart_from_cpu(plan: &Plan, record: &DetailedRecord, measure: &str) -> Option<Reason> {
    crate::traffic::reason(plan, record, measure)
        .or_else(|| dependencies::reason(plan, record, measure))
        .or_else(|| unschedulable::availability_lost_before(plan, record, measure))
        .or_else(|| pods::reason(plan, record, measure))
        .or_else(|| requests::reason(plan, record, measure))
        .or_else(|| counted::reason(plan, record, measure))
}

/// Why the measure of an objective is what it is, from the run in which it is worst.
pub(crate) fn why_in(plan: &Plan, records: &[DetailedRecord], objective: &Objective) -> Option<Reason> {
    reason(plan, worst(records, objective)?, &objective.measure)
}

/// The cause behind the objective that decides the verdict on a plan.
pub(crate) fn cause_of_verdict(plan: &Plan, findings: &Findings, records: &[DetailedRecord]) -> Option<String> {
    reason_for_verdict(plan, findings, records).map(|why| why.cause)
}

/// The reason for the objective that decides the verdict on a plan.
pub(crate) fn reason_for_verdict(plan: &Plan, findings: &Findings, records: &[DetailedRecord]) -> Option<Reason> {
    let verdict = Verdict::of(&plan.objectives, findings);
    verdict.deciding().iter().find_map(|of| why_in(plan, records, &of.objective))
}

/// The run that is worst for an objective; of equal ones the first.
pub(crate) fn worst<'r, R: Outcome>(records: impl IntoIterator<Item = &'r R>, objective: &Objective) -> Option<&'r R> {
    let sign = if objective.is_upper() { -1.0 } else { 1.0 };
    let value = |record: &R| record.measures().iter().find(|found| found.name == objective.measure)?.value;
    let valued = records.into_iter().filter_map(|record| Some((record, sign * value(record)?)));
    valued.min_by(|(_, a), (_, b)| a.total_cmp(b)).map(|(record, _)| record)
}

/// Whether a measure tells how long pods are missed.
pub(crate) fn is_of_pods(measure: &str) -> bool {
    measure.starts_with("workload.")
}

/// The value of a measure in a run.
fn value(record: &Record, measure: &str) -> Option<f64> {
    record.measures.iter().find(|found| found.name == measure)?.value
}
