//! Diagnoses failed cluster DNS lookups.

use super::context::{SendTimeRange, TrafficContext};
use crate::diagnosis::analysis::metrics::{metric_value, scale_to_total, workload_part};
use crate::diagnosis::analysis::{api, faults, pods};
use crate::diagnosis::{Cause, Part, Stage, Subject};
use sim_eks::Model;
use sim_eks::api_op::ClientClass;
use sim_eks::record::EventKind;
use sim_eks::spec::Spec;

/// Returns the causes of the DNS lookups that failed during `span`. Amounts are relative weights.
pub(super) fn failed_lookup_causes(context: &TrafficContext<'_>, span @ (from, until): SendTimeRange) -> Vec<Part> {
    let (model, record) = (context.model, context.record);
    if let Some(fault) = faults::active_faults_cause(model, record, span, Stage::Connection, faults::impairs_dns) {
        return vec![fault];
    }
    let workload = model
        .deployments
        .iter()
        .position(|planned| (&*planned.namespace, &*planned.name) == ("kube-system", "coredns"));
    let part = |text: String| match workload {
        Some(workload) => workload_part(model, workload, Stage::Connection, Cause::ClusterDns, text),
        None => Part::new(Stage::Connection, Cause::ClusterDns, Subject::Cluster, 1.0, text),
    };
    let find_event = |kind| record.timeline.iter().find(|event| event.first <= until && event.is(kind));
    if let Some(event) = find_event(EventKind::DnsRecordsExpire) {
        let expired = "DNS records expire while CoreDNS cannot reach the API server";
        return vec![
            match api::main_request_failure_cause(model, record, ClientClass::Kubelet) {
                Some(cause) => Part { text: format!("{}, and {expired}", cause.text), ..cause },
                None => part(expired.to_owned()),
            }
            .with_events([event.id]),
        ];
    }
    if workload.is_some_and(|workload| is_scaled_to_zero(model, workload, span)) {
        let text = "CoreDNS is scaled to 0 replicas, and new connections need a DNS lookup".to_owned();
        return vec![part(text)];
    }
    let replicas = crate::results::summary::count_with_noun(
        workload.map_or(0, |index| model.deployments[index].replicas).into(),
        "replica",
    );
    if let Some(event) = find_event(EventKind::DnsOutOfMemory) {
        let limit = model.parameters.coredns.memory_limit_mib;
        let text =
            format!("CoreDNS, with {replicas}, is overloaded by lookups and OOM-killed at its limit of {limit} MiB");
        return vec![part(text).with_events([event.id])];
    }
    let missing = scale_to_total(
        1.0,
        workload.map_or_else(Vec::new, |index| pods::replica_shortage_causes(model, record, index, from, until)),
    );
    if missing.is_empty() && metric_value(record, "dns.utilization.peak") >= Some(1.0) {
        return vec![part(format!("CoreDNS, with {replicas}, receives more queries than it can handle"))];
    }
    let mut lookups = part("CoreDNS has too few working pods, and new connections need a DNS lookup".to_owned());
    lookups.is_ordinary = !missing.is_empty() && missing.iter().all(|part| part.is_ordinary);
    missing.into_iter().filter(|part| part.stage == Stage::Precondition).chain([lookups]).collect()
}

/// Returns whether the scenario has scaled a workload to zero replicas at any time between `from` and `until`.
fn is_scaled_to_zero(model: &Model, workload: usize, (from, until): SendTimeRange) -> bool {
    let scalings = Spec::of(model).steps().filter_map(|step| {
        let (scaled, replicas) = step.scaled_workload_and_replicas()?;
        (scaled == workload).then_some((step.start_time(), replicas))
    });
    let (before, during): (Vec<_>, Vec<_>) = scalings.filter(|(at, _)| *at <= until).partition(|(at, _)| *at <= from);
    before.into_iter().max().into_iter().chain(during).any(|(_, replicas)| replicas == 0)
}
