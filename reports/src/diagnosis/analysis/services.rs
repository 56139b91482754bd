//! Explains why a service did not work. The explanation follows the service graph to the service in which the failure
//! originated, and then names the setting behind that failure.

use super::metrics::{metric_value, scale_to_total, workload_part};
use super::pods::{self, IndexedRun};
use super::rendering::describe_cause_with_location;
use super::{averaging, dependencies, faults, main_outage_causes, traffic};
use crate::diagnosis::{Cause, Diagnosis, Part, Stage, Subject};
use crate::results::sentence_format::format_sentence;
use sim_eks::Model;
use sim_eks::objects::Objects;
use sim_eks::record::{
    DOWNTIME, DetailedRecord, DownReason, LimitStatus, NeedKind, PUBLIC_DOWNTIME, PUBLIC_TIME_LOST, SERVICE_DOWNTIME,
    SERVICES_OVER_LIMIT, ServiceDowntime, service_in_downtime_metric, service_in_time_lost_metric,
};
use sim_eks::spec::{ServiceGraph, Spec};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of services in one run whose own failure is diagnosed.
const DIAGNOSED_SERVICES_MAX: usize = 200;

/// Splits a downtime metric of the service graph by cause. Amounts are in seconds.
pub(super) fn diagnose_metric(model: &Model, record: &DetailedRecord, metric: &str) -> Vec<Part> {
    let is_counted = |downtime: &&ServiceDowntime| match metric {
        SERVICES_OVER_LIMIT => downtime.status == LimitStatus::Over,
        PUBLIC_DOWNTIME => downtime.is_public,
        _ => service_in_downtime_metric(metric).is_none_or(|name| name == downtime.metric_name),
    };
    let counted: Vec<&ServiceDowntime> = record.details.service_downtimes.iter().filter(is_counted).collect();
    let root_of = |downtime: &ServiceDowntime| match downtime.longest_period(model.end()).map(|it| &it.reason) {
        _ if metric == SERVICES_OVER_LIMIT && downtime.is_partial_loss() => downtime.service.clone(),
        Some(DownReason::Needs { root, .. }) => root.clone(),
        _ => downtime.service.clone(),
    };
    let longest_root = counted.iter().max_by_key(|downtime| downtime.down).map(|downtime| root_of(downtime));
    let roots: BTreeSet<String> = counted.iter().map(|downtime| root_of(downtime)).collect();
    let (run, mut parts) = (IndexedRun::new(model, record), Vec::new());
    for root in roots.iter().take(DIAGNOSED_SERVICES_MAX).filter_map(|root| record.details.downtime_of(root)) {
        // For a count of services, each service has the same weight. For a duration, only the longest outage counts.
        let weight = match metric {
            SERVICES_OVER_LIMIT => {
                let harm = if root.is_partial_loss() { root.lost } else { root.down };
                counted.iter().filter(|it| root_of(it) == root.service).count() as f64 / harm.as_secs_f64()
            }
            _ => f64::from(u8::from(longest_root.as_ref() == Some(&root.service))),
        };
        let causes =
            if metric == SERVICES_OVER_LIMIT { harm_causes(&run, root) } else { own_failure_causes(&run, root) };
        parts.extend(causes.into_iter().map(|part| Part { impact: part.amount * weight, ..part }));
    }
    parts
}

/// Splits a metric of time lost by cause: that of the outage if the service was mostly down, and else those of its failed
/// requests. Amounts are in seconds.
pub(super) fn diagnose_time_lost(model: &Model, record: &DetailedRecord, metric: &str) -> Vec<Part> {
    let Some(seconds) = metric_value(record, metric).filter(|seconds| *seconds > 0.0) else { return Vec::new() };
    let graph = ServiceGraph::of(model);
    let counted = record.details.service_requests.iter().filter(|it| {
        graph.find(&it.service).map(|index| &graph.services()[index]).is_some_and(|service| {
            (service.is_public || metric != PUBLIC_TIME_LOST)
                && service_in_time_lost_metric(metric).is_none_or(|name| name == service.metric_name)
        })
    });
    let Some(worst) = counted.max_by_key(|it| it.lost - it.lost_by_guess) else { return Vec::new() };
    let run = IndexedRun::new(model, record);
    let causes = match record.details.downtime_of(&worst.service).filter(|it| it.down * 2 >= it.lost) {
        Some(downtime) => own_failure_causes(&run, root_downtime(model, record, downtime)),
        None => traffic::services::failure_causes(&run, &worst.service, run.measured_period()),
    };
    scale_to_total(seconds, causes)
}

fn root_downtime<'r>(model: &Model, record: &'r DetailedRecord, downtime: &'r ServiceDowntime) -> &'r ServiceDowntime {
    match reason_of(model, downtime) {
        DownReason::Needs { root, .. } => record.details.downtime_of(root).unwrap_or(downtime),
        _ => downtime,
    }
}

/// Why one service was down in one run.
#[derive(Clone, Debug)]
pub struct OutageDiagnosis<'r> {
    /// The downtime of the service.
    pub downtime: &'r ServiceDowntime,
    /// The downtime of the service in which the failure originated. It can be the same as `downtime`.
    pub root: &'r ServiceDowntime,
    /// The condition that made the outage of `root` possible, followed by the cause that prolonged the outage. Either
    /// can be absent.
    pub causes: Vec<Part>,
    /// The sentences that trace the outage to its root cause, without a final period.
    pub explanation: String,
}

/// Returns a diagnosis for each of `outages`, which belong to the run in `record`.
pub fn diagnose_outages<'r>(
    model: &Model,
    record: &'r DetailedRecord,
    outages: &'r [ServiceDowntime],
) -> Vec<OutageDiagnosis<'r>> {
    let run = IndexedRun::new(model, record);
    let mut by_root: BTreeMap<&str, Diagnosis> = BTreeMap::new();
    let diagnose = |downtime: &'r ServiceDowntime| {
        let root = root_downtime(model, record, downtime);
        let diagnosis = by_root.entry(&root.service).or_insert_with(|| {
            let parts = averaging::merge_parts(harm_causes(&run, root));
            let whole = Diagnosis { metric: SERVICE_DOWNTIME.to_owned(), runs: 1, parts, ..Diagnosis::default() };
            whole.restricted_to(|_| true)
        });
        let causes = main_outage_causes(diagnosis).iter().map(|ranked| ranked.parts[0].clone()).collect();
        OutageDiagnosis {
            downtime,
            root,
            causes,
            explanation: explain_downtime_from_diagnosis(model, downtime, root, diagnosis),
        }
    };
    outages.iter().map(diagnose).collect()
}

/// Returns the causes of what counts against a service's limit.
fn harm_causes(run: &IndexedRun<'_>, downtime: &ServiceDowntime) -> Vec<Part> {
    if !downtime.is_partial_loss() {
        return own_failure_causes(run, downtime);
    }
    let causes = traffic::services::failure_causes(run, &downtime.service, run.measured_period());
    scale_to_total(downtime.lost.as_secs_f64(), causes)
}

fn own_failure_causes(run: &IndexedRun<'_>, downtime: &ServiceDowntime) -> Vec<Part> {
    let (model, record) = (run.model, run.record);
    match downtime.is_dependency {
        true => dependencies::diagnose_metric(model, record, &format!("dependency.{}.downtime", downtime.service)),
        false => dns_fault_cause(model, record, downtime)
            .or_else(|| scaled_to_zero_cause(model, downtime))
            .map_or_else(|| pods::diagnose_service_downtime(run, downtime), |part| vec![part]),
    }
}

/// Blames the faults that made DNS lookups fail.
fn dns_fault_cause(model: &Model, record: &DetailedRecord, downtime: &ServiceDowntime) -> Option<Part> {
    let period = downtime.main_period(model.end()).filter(|period| period.reason == DownReason::LookupsFail)?;
    let window = (period.from, period.until.unwrap_or(model.end()));
    let part = faults::active_faults_cause(model, record, window, Stage::Other, faults::impairs_dns)?;
    Some(Part { workload: Some(downtime.service.clone()), ..part.scaled(downtime.down.as_secs_f64()) })
}

/// Blames the scenario's change if a service went down while it was scaled to zero. Only cluster DNS counts as down at
/// zero replicas.
fn scaled_to_zero_cause(model: &Model, downtime: &ServiceDowntime) -> Option<Part> {
    let from = downtime.main_period(model.end())?.from;
    let earlier = Spec::of(model).steps().filter(|step| step.start_time() <= from);
    let scalings = earlier.filter_map(|step| Some((step.start_time(), step.scaled_workload_and_replicas()?)));
    let (_, (workload, replicas)) =
        scalings.filter(|(_, (workload, _))| model.workload_full_name(*workload) == downtime.service).max()?;
    let text = format!("the scenario scales {} to 0 replicas", downtime.service);
    let part = workload_part(model, workload, Stage::Other, Cause::ScaledToZero, text);
    (replicas == 0).then(|| part.scaled(downtime.down.as_secs_f64()))
}

/// Returns a short label for the cause of a service's downtime. `root` is the downtime of the service in which the
/// failure originated, and can be the same as `downtime`.
pub(crate) fn label_service_downtime(
    model: &Model,
    downtime: &ServiceDowntime,
    root: &ServiceDowntime,
    diagnoses: &[Diagnosis],
) -> String {
    let setting = || {
        let diagnosis = diagnosis_of_service(&model.objects, &root.service, diagnoses);
        let labels: Vec<String> = main_outage_causes(&diagnosis).iter().map(|ranked| ranked.cause.label()).collect();
        (!labels.is_empty()).then(|| labels.join(", "))
    };
    let root_name = root.service.rsplit('/').next().unwrap_or_default();
    let event = match reason_of(model, downtime) {
        DownReason::Needs { kind: NeedKind::Dns, .. } => "cluster DNS is down".to_owned(),
        DownReason::Needs { kind: NeedKind::Proxy, service, .. } if *service == root.service => {
            format!("its proxy {root_name} is down")
        }
        DownReason::Needs { .. } => format!("{root_name} is down"),
        DownReason::QuorumLost { left, needed } => return format!("quorum lost ({left} left, {needed} needed)"),
        DownReason::PrimaryFailover => return "failover of its primary".to_owned(),
        DownReason::PrimaryLost => "primary lost".to_owned(),
        DownReason::TooFewCopies { left, needed } => return format!("too few copies ({left} left, {needed} needed)"),
        DownReason::FailoverNotTriggered => return "primary cut off, no failover".to_owned(),
        DownReason::LockLost => return "primary without its lock".to_owned(),
        DownReason::LookupsFail => return "lookups fail".to_owned(),
        DownReason::Overloaded => "overloaded".to_owned(),
        DownReason::RequestsFail => "requests fail".to_owned(),
        _ if downtime.never_ran => "not running even before the fault".to_owned(),
        _ => return setting().unwrap_or_else(|| "unavailable".to_owned()),
    };
    setting().map_or(event.clone(), |setting| format!("{event}; {setting}"))
}

/// Returns sentences on why a service did not work, without a final period. The first sentence has the whole chain,
/// because the short summary may show no other. The arguments are those of [`label_service_downtime`].
pub(crate) fn explain_service_downtime(
    model: &Model,
    downtime: &ServiceDowntime,
    root: &ServiceDowntime,
    diagnoses: &[Diagnosis],
) -> String {
    explain_downtime_from_diagnosis(
        model,
        downtime,
        root,
        &diagnosis_of_service(&model.objects, &root.service, diagnoses),
    )
}

/// Like [`explain_service_downtime`], but takes a `diagnosis` that covers only `root`.
fn explain_downtime_from_diagnosis(
    model: &Model,
    downtime: &ServiceDowntime,
    root: &ServiceDowntime,
    diagnosis: &Diagnosis,
) -> String {
    let (name, root_name) = (&downtime.service, &root.service);
    let subject = match reason_of(model, downtime) {
        DownReason::Needs { service, .. } if service != root_name => {
            format!("{name} needs {service} and so {root_name}, which")
        }
        DownReason::Needs { kind: NeedKind::Proxy, .. } => format!("{name} is reached through {root_name}, which"),
        DownReason::Needs { .. } => format!("{name} needs {root_name}, which"),
        _ => name.clone(),
    };
    let failure = match reason_of(model, root) {
        _ if root.is_partial_loss() => "fails part of its requests".to_owned(),
        DownReason::QuorumLost { left, needed } => format!("loses its quorum ({left} left, {needed} needed)"),
        DownReason::PrimaryFailover => "fails over to another primary".to_owned(),
        DownReason::PrimaryLost => "loses its primary, and nothing promotes a replica".to_owned(),
        DownReason::TooFewCopies { left, needed } => {
            format!("has too few copies of its data for a write ({left} left, {needed} needed)")
        }
        DownReason::FailoverNotTriggered => {
            "does not fail over, because its unreachable primary still reaches the Kubernetes API".to_owned()
        }
        DownReason::LockLost => "has no primary".to_owned(),
        DownReason::LookupsFail if root_name == "kube-system/coredns" => "is unusable".to_owned(),
        DownReason::LookupsFail => "cannot resolve names".to_owned(),
        DownReason::Overloaded => "is overloaded".to_owned(),
        DownReason::RequestsFail => "fails most of its requests".to_owned(),
        _ if root.never_ran => "does not run even before the fault".to_owned(),
        _ => "goes down".to_owned(),
    };
    let mut causes = main_outage_causes(diagnosis);
    // Callers in the cluster do not wait for the load balancer.
    if matches!(reason_of(model, downtime), DownReason::Needs { kind: NeedKind::Call | NeedKind::Dns, .. }) {
        causes.retain(|ranked| ranked.cause != Cause::TargetRegistration);
    }
    let Some(first) = causes.first() else { return format!("{subject} {failure}") };
    // The cause would only repeat the failure.
    if causes.len() == 1
        && first.cause == Cause::DependencyFailover
        && *reason_of(model, root) == DownReason::PrimaryFailover
    {
        let source = first.parts[0].source.as_ref().map(|source| format!(" [{source}]"));
        return format!("{subject} {failure}{}", source.unwrap_or_default());
    }
    // The texts of these causes already name the service, so they need no introduction.
    let is_self_contained =
        matches!(first.cause, Cause::SingleReplica | Cause::ReplicasInOneZone | Cause::BarePod | Cause::DaemonSetNodes)
            && matches!(reason_of(model, downtime), DownReason::NoServingPod | DownReason::NoHealthyTarget)
            && !root.never_ran;
    let introduction = if is_self_contained { String::new() } else { format!("{subject} {failure}: ") };
    let second = causes.iter().skip(1).find(|other| other.text() != first.text());
    let second = second.map_or_else(String::new, |second| format!(". {}", format_sentence(second.text())));
    format!("{introduction}{}{}", describe_cause_with_location(first), second.trim_end_matches('.'))
}

fn reason_of<'d>(model: &Model, downtime: &'d ServiceDowntime) -> &'d DownReason {
    downtime.main_period(model.end()).map_or(&DownReason::RequestsFail, |period| &period.reason)
}

/// Returns the part of `diagnoses` that is about the failure of one service or dependency.
pub(crate) fn diagnosis_of_service(objects: &Objects, service: &str, diagnoses: &[Diagnosis]) -> Diagnosis {
    let members = objects.service_map.selected.get(service);
    let is_member = |name: &String| members.map_or(name == service, |members| members.contains(name));
    let is_dependency = objects.dependencies.iter().any(|it| it.name == service);
    let is_about_service = |part: &Part| match (&part.workload, &part.subject) {
        (_, Subject::Dependency(name)) if name == service => true,
        (Some(name), _) | (None, Subject::Workload(name)) => !is_dependency && is_member(name),
        _ => false,
    };
    [SERVICES_OVER_LIMIT, SERVICE_DOWNTIME, DOWNTIME]
        .into_iter()
        .filter_map(|metric| Some(Diagnosis::find(diagnoses, metric)?.restricted_to(is_about_service)))
        .find(|diagnosis| !diagnosis.parts.is_empty())
        .unwrap_or_default()
}
