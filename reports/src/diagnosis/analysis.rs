//! Root cause analysis of a metric: splits the lost time or failed requests into stages and causes, averaged over
//! replications.
//!
//! Only a few runs keep their full record, so each run is diagnosed as soon as it ends. [`Diagnoses::add`] accumulates
//! the results. `ekssim why`, `ekssim advise` and the sensitivity analysis all read them.
//!
//! The engine records what each missing replica waited for, each service's outages, and the circumstances of failed
//! requests. The diagnosis turns these records into [`Part`]s. A `Part` attributes some of the lost time or failed
//! requests to a stage (such as scheduling), a cause, and the object that a user would change.
//!
//! The submodule `pods` covers missing replicas, `traffic` covers application requests, and `api` covers the Kubernetes
//! API. `metrics` passes each metric that `pods` does not cover to the submodule that handles it. `ranking` orders the
//! causes, and `rendering` turns them into sentences.

mod api;
mod averaging;
pub(crate) mod baseline;
mod bill;
mod cpu;
pub(crate) mod dependencies;
pub(crate) mod events;
mod fallback;
mod faults;
mod ip_addresses;
mod metrics;
mod part;
mod pods;
mod ranking;
mod rendering;
mod request_metrics;
mod scale_down;
mod services;
mod stage;
mod traffic;
mod unaffected_metrics;

pub use super::cause::Cause;
pub use averaging::Diagnoses;
pub use part::{Part, Subject};
pub use ranking::RankedCause;
pub(crate) use rendering::mean_duration_s;
pub use services::{OutageDiagnosis, diagnose_outages};
pub(crate) use services::{diagnosis_of_service, explain_service_downtime, label_service_downtime};
pub use stage::Stage;

use crate::diagnosis::Verdict;
use crate::diagnosis::experiment::Experiment;
use crate::diagnosis::verdict::limits::RECOVERY;
use serde::{Deserialize, Serialize};
use sim_eks::record::{
    DOWNTIME, DetailedRecord, HarmKind, SERVICE_DOWNTIME, SERVICE_RECOVERY, SYNTHETIC_LOSS, is_about_service_graph,
    is_about_service_time_lost,
};
use sim_eks::spec::Spec;
use sim_eks::{Model, Plan};
use sim_kernel::CompactSort;
use sim_study::Findings;
use std::collections::BTreeMap;

/// The maximum number of metrics that are diagnosed in a run without objectives.
const DEFAULT_DIAGNOSED_METRICS_MAX: usize = 4;
/// The minimum fraction of the downtime that a second cause needs to appear in an outage's label. The label's first
/// cause is the condition that made the outage possible, such as a single replica.
const SECOND_CAUSE_FRACTION_MIN: f64 = 0.3;

/// The causes of one metric's value.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Diagnosis {
    /// The name of the diagnosed metric, such as `workload.recovery`.
    pub metric: String,
    /// The number of replications that the diagnosis is based on.
    pub runs: u32,
    /// The mean distance of the metric from its best value. For a duration or a count, the loss is the value itself.
    /// For an availability, the loss is 1 minus the value.
    pub loss: f64,
    /// The largest `loss` that still meets the objectives on the metric; `None` if the metric has no objective.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub allowed_loss: Option<f64>,
    /// The contributions to `loss`, the largest impact first. Empty if the metric has its best value.
    pub parts: Vec<Part>,
    /// The number of replications in which each cause contributed to `loss`. Contributions that also occur in a healthy
    /// cluster ([`Part::is_ordinary`]) are not counted.
    pub runs_by_cause: BTreeMap<Cause, u32>,
    /// The reason why the metric kept its best possible value, such as "no request failed". `None` if the value is
    /// worse.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remark: Option<String>,
    /// What paired runs show about the causes, if any were made.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub experiment: Option<Experiment>,
}

impl Diagnosis {
    /// Diagnoses one run. The result covers the service downtime and the metric of each objective. For a model without
    /// objectives, it covers the downtime and the metrics that best show the effects of the faults and changes.
    pub fn of_run(model: &Model, record: &DetailedRecord) -> Vec<Diagnosis> {
        let objective_metrics = model.objectives.iter().map(|objective| objective.measure.as_str());
        let spec = sim_eks::spec::Spec::of(model);
        let effects = if super::verdict::limits::states_no_objective(spec) {
            crate::diagnosis::effect_metrics::effect_metric_names(spec)
        } else {
            Vec::new()
        };
        let main_effects = effects.iter().take(DEFAULT_DIAGNOSED_METRICS_MAX).map(String::as_str);
        let mut metrics: Vec<&str> = objective_metrics.chain(main_effects).chain([DOWNTIME]).collect();
        metrics.extend(model.objects.service_limits.is_some().then_some(SERVICE_DOWNTIME));
        metrics.compact_sort();
        metrics.dedup();
        metrics.into_iter().filter_map(|metric| Diagnosis::of_metric(model, record, metric)).collect()
    }

    /// Diagnoses one metric of one run. Returns `None` if the metric has no value in that run.
    pub fn of_metric(model: &Model, record: &DetailedRecord, metric: &str) -> Option<Diagnosis> {
        let judged =
            if metric == RECOVERY && model.objects.service_limits.as_ref().is_some_and(|it| !it.counts_volume_waits) {
                SERVICE_RECOVERY
            } else {
                metric
            };
        let measure = record.measures.iter().find(|measure| measure.name == judged)?;
        let is_success_rate = measure.better == sim_study::Better::Up && measure.unit == sim_study::Unit::Share;
        let loss_of = |value: f64| if is_success_rate { 1.0 - value } else { value };
        let unserved = request_metrics::diagnose_unserved(model, record, metric);
        let loss = if unserved.is_some() { request_metrics::NOT_SERVED_LOSS_S } else { loss_of(measure.value?) };
        let objectives = model.objectives.iter().filter(|objective| objective.measure == metric);
        let bounding = objectives.filter(|objective| objective.is_upper() != is_success_rate);
        let allowed_loss = bounding.map(|objective| loss_of(objective.threshold)).min_by(f64::total_cmp);
        let parts = averaging::merge_parts(unserved.unwrap_or_else(|| diagnose_metric(model, record, judged)));
        let is_unusual = |part: &&Part| part.impact > 0.0 && !part.is_ordinary;
        let runs_by_cause = parts.iter().filter(is_unusual).map(|part| (part.cause, 1)).collect();
        let remark = parts.is_empty().then(|| metrics::best_value_reason(model, record, metric)).flatten();
        let metric = metric.to_owned();
        Some(Diagnosis { metric, runs: 1, loss, allowed_loss, parts, runs_by_cause, remark, experiment: None })
    }

    /// Diagnoses `metric` in each of `records`, and returns the average.
    pub fn of_records(model: &Model, records: &[DetailedRecord], metric: &str) -> Option<Diagnosis> {
        let mut all = Diagnoses::default();
        for (index, record) in (0..).zip(records) {
            all.add(index, Vec::from_iter(Diagnosis::of_metric(model, record, metric)));
        }
        all.mean().pop()
    }

    /// Finds the diagnosis of `metric` in `diagnoses`.
    pub fn find<'d>(diagnoses: &'d [Diagnosis], metric: &str) -> Option<&'d Diagnosis> {
        diagnoses.iter().find(|diagnosis| diagnosis.metric == metric)
    }

    /// Returns the diagnosis that explains the plan's overall verdict. If the verdict is "missed", for example, this is
    /// the diagnosis for the most important missed objective.
    pub fn of_verdict<'d>(diagnoses: &'d [Diagnosis], plan: &Plan, findings: &Findings) -> Option<&'d Diagnosis> {
        let verdict = Verdict::evaluate(&plan.objectives, findings);
        verdict.deciding().iter().find_map(|judgement| Diagnosis::find(diagnoses, &judgement.objective.measure))
    }
}

/// Returns a short label for the cause of a workload's complete outage. `workload` is `namespace/name`.
pub fn outage_cause(diagnoses: &[Diagnosis], workload: &str) -> Option<String> {
    let diagnosis = Diagnosis::find(diagnoses, DOWNTIME)?.of_workload(workload);
    let labels: Vec<String> = main_outage_causes(&diagnosis).iter().map(|ranked| ranked.cause.label()).collect();
    (!labels.is_empty()).then(|| labels.join(", "))
}

/// Returns up to two causes of an outage: the condition that made it possible, and the cause that prolonged it.
fn main_outage_causes(diagnosis: &Diagnosis) -> Vec<RankedCause<'_>> {
    let causes = diagnosis.causes();
    let precondition = causes.iter().find(|cause| cause.is_precondition());
    let prolongs = |cause: &&RankedCause<'_>| {
        !cause.is_precondition() && !cause.is_ordinary && cause.share >= SECOND_CAUSE_FRACTION_MIN
    };
    let main: Vec<_> = precondition.into_iter().chain(causes.iter().find(prolongs)).cloned().collect();
    if main.is_empty() { Vec::from_iter(causes.first().cloned()) } else { main }
}

fn diagnose_metric(model: &Model, record: &DetailedRecord, metric: &str) -> Vec<Part> {
    use HarmKind::*;
    match HarmKind::of_metric(metric) {
        None | Some(Outage | StrandedPods | BlockedDrain) => {}
        Some(LockedOutClient) => return diagnose_lockout(model, record),
        Some(_) if metrics::has_best_value(record, metric) => return Vec::new(),
        Some(DeadlockedRollout) if !record.details.rejected_releases.is_empty() => {
            return pods::diagnose_rejected_releases(&pods::IndexedRun::new(model, record));
        }
        Some(DeadlockedRollout) => return diagnose_metric(model, record, "deployments.rollout"),
        Some(FailedNodeGroupUpdate) => return diagnose_metric(model, record, "node_groups.update"),
        Some(harm @ (FailedLookups | FailedJob | LostBarePod | BlockedDaemonPods | RefusedOperation)) => {
            return pods::harmful_events::diagnose(&pods::IndexedRun::new(model, record), harm);
        }
    }
    match metric {
        SERVICE_RECOVERY
            if record.details.reduced_redundancy.is_empty()
                && metrics::metric_value(record, metric) == metrics::metric_value(record, RECOVERY) =>
        {
            return diagnose_metric(model, record, RECOVERY);
        }
        SYNTHETIC_LOSS => return traffic::services::diagnose_synthetic_loss(&pods::IndexedRun::new(model, record)),
        _ if is_about_service_time_lost(metric) => return services::diagnose_time_lost(model, record, metric),
        _ if metric != SERVICE_RECOVERY && is_about_service_graph(metric) => {
            return services::diagnose_metric(model, record, metric);
        }
        _ => {}
    }
    let pod_parts = pods::diagnose_metric(model, record, metric);
    if pod_parts.is_empty() { metrics::diagnose_metric(model, record, metric) } else { pod_parts }
}

/// Returns the causes of the outage of each API client that is locked out at the end of the run.
fn diagnose_lockout(model: &Model, record: &DetailedRecord) -> Vec<Part> {
    let locked_out = record.places.iter().filter(|client| client.way_at_start.open && !client.way_at_end.open);
    let is_declared =
        |name: &String| model.clients.iter().any(|it| it.name == *name && !Spec::of(model).is_assumed_client(it));
    let declared = locked_out.filter(|client| is_declared(&client.name));
    declared.flat_map(|client| diagnose_metric(model, record, &format!("client.{}.outage", client.name))).collect()
}
