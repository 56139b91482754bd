//! Support for sizing a cluster for its measured peak load. This module computes the pods' peak resource usage, and
//! describes it in the study's result.

use super::rejection_reason::{Resource, format_name_list};
use crate::studies::shared::Growth;
use reports::results::study_result::label::Label;
use reports::{StudyResult, significant};
use scenarios::measured::{PodUsage, peak_usage_per_pod};
use serde_json::json;
use sim_eks::Model;
use sim_eks::objects::{MeasuredLoad, MeasuredWorkload};
use sim_eks::preflight::Capacity;
use sim_kernel::CompactSort;
use std::cmp::Reverse;

/// The load on a model whose traffic and resource usage have been raised to their measured peaks.
pub(super) struct PeakLoad {
    /// The growth factor on top of the peak.
    growth: Option<f64>,
    /// Whether the measurements contain real peaks from a time series. If false, they contain only means or single
    /// readings.
    has_measured_peaks: bool,
    requests_per_s: f64,
    /// The total usage of all measured Deployments and StatefulSets, as `[millicores, MiB]`.
    usage: [i64; 2],
    /// The workloads that use more than they request, those with most pods first.
    workloads_above_requests: Vec<String>,
    /// Whether Karpenter or the Cluster Autoscaler adds nodes. Both consider only the pods' requests, not their usage.
    has_node_autoscaler: bool,
}

/// Returns the millicores and MiB that a pod uses, with 0 for a resource that was not measured.
fn cpu_and_memory_of(usage: PodUsage) -> [i64; 2] {
    [usage.milli_cpu, usage.memory_mib].map(|amount| i64::try_from(amount.unwrap_or(0)).unwrap_or(i64::MAX))
}

/// Raises each pod's resource needs in `capacity` to its usage at the measured peak, where that exceeds its request.
/// Returns whether any need was raised.
pub(super) fn raise_needs_to_peak_usage(model: &Model, capacity: &mut Capacity) -> bool {
    let mut is_raised = false;
    for (workload, usage) in peak_usage_per_pod(model) {
        for (resource, used) in cpu_and_memory_of(usage).into_iter().enumerate() {
            if let Some(pods) = capacity.pods.get_mut(workload) {
                is_raised |= used > pods.needs[resource];
                pods.needs[resource] = pods.needs[resource].max(used);
                continue;
            }
            let set = &model.cluster.daemon_sets[workload - model.deployments.len()];
            let excess = used.saturating_sub([set.requests.milli_cpu, set.requests.memory_mib][resource] as i64);
            // Skip a DaemonSet with a node selector or node affinity, because this function does not know which nodes
            // it runs on. The simulation still includes the DaemonSet's CPU usage.
            if excess > 0 && set.node_selector.is_empty() && set.node_affinity.is_empty() {
                is_raised = true;
                capacity.nodes.iter_mut().for_each(|node| node.free[resource] = (node.free[resource] - excess).max(0));
            }
        }
    }
    let Capacity { nodes, pods, .. } = capacity;
    for pods in pods.iter_mut().filter(|_| is_raised) {
        let needs = pods.needs;
        pods.fits.retain(|kind| (0..2).all(|resource| needs[resource] <= nodes[*kind].free[resource]));
    }
    is_raised
}

/// Returns the total millicores and MiB by which Deployments and StatefulSets exceed their requests at the measured
/// peak. Workloads that use less than they request contribute zero.
pub(super) fn usage_above_requests(model: &Model) -> [i64; 2] {
    total_usage_minus_requests(model, 0)
}

/// Returns the total usage minus the total requests of the measured workloads at the peak, in millicores and MiB.
/// Unused requests of one workload offset the excess of another.
pub(super) fn net_usage_above_requests(model: &Model) -> [i64; 2] {
    total_usage_minus_requests(model, i64::MIN)
}

/// Returns the sum of usage minus requests over all pods, as `[millicores, MiB]`. Each pod contributes at least
/// `min_per_pod`.
fn total_usage_minus_requests(model: &Model, min_per_pod: i64) -> [i64; 2] {
    let mut totals = [0_i64; 2];
    for (index, usage) in peak_usage_per_pod(model) {
        let Some(workload) = model.deployments.get(index) else { continue };
        let pairs = [(usage.milli_cpu, workload.requests.milli_cpu), (usage.memory_mib, workload.requests.memory_mib)];
        for (total, (used, requested)) in totals.iter_mut().zip(pairs) {
            let each = used.map_or(0, |used| 0_i64.saturating_add_unsigned(used).saturating_sub_unsigned(requested));
            *total = total.saturating_add(each.max(min_per_pod).saturating_mul(workload.replicas.into()));
        }
    }
    totals
}

impl PeakLoad {
    /// Summarizes the model's load, or returns `None` unless the model is at its measured peak. `growth` must already
    /// be applied to the model.
    pub fn of(model: &Model, growth: &Growth) -> Option<PeakLoad> {
        let measured = &model.objects.measured;
        if measured.load != Some(MeasuredLoad::Peak) {
            return None;
        }
        let (mut usage, mut above) = ([0_i64; 2], Vec::new());
        for (index, each) in peak_usage_per_pod(model) {
            let Some(workload) = model.deployments.get(index).filter(|workload| workload.replicas > 0) else {
                continue;
            };
            let (used, requested) =
                (cpu_and_memory_of(each), [workload.requests.milli_cpu, workload.requests.memory_mib]);
            usage = [0, 1].map(|at| usage[at].saturating_add(used[at].saturating_mul(workload.replicas.into())));
            if (0..2).any(|at| used[at].unsigned_abs() > requested[at]) {
                above.push((Reverse(workload.replicas), model.workload_full_name(index)));
            }
        }
        above.compact_sort();
        let has_peak = |measured_workload: &MeasuredWorkload| {
            [measured_workload.requests_per_s, measured_workload.milli_cpu, measured_workload.memory_mib]
                .iter()
                .any(|values| values.peak.is_some())
        };
        Some(PeakLoad {
            growth: growth.all,
            has_measured_peaks: measured.workloads.values().any(has_peak),
            requests_per_s: model.traffic.sources.iter().fold(0.0, |sum, source| sum + source.demand.rates(0.0)[1]),
            usage,
            workloads_above_requests: above.into_iter().map(|(_, name)| name).collect(),
            has_node_autoscaler: model.autoscaler.is_some(),
        })
    }

    /// Returns the claim as one about this load: "At the measured peak, ...".
    pub fn introduce(&self, claim: &str) -> String {
        let load = if self.has_measured_peaks { "the measured peak" } else { "the measured load" };
        let times = self.growth.map(|factor| format!("{} times ", significant(factor, 3))).unwrap_or_default();
        let (initial, rest) = claim.split_at_checked(1).unwrap_or(("", claim));
        format!("At {times}{load}, {}{rest}", initial.to_lowercase())
    }

    /// Adds the request rate and the resource usage to a study's result, as a sentence and as JSON fields.
    pub fn add_to(&self, result: &mut StudyResult) {
        result.edit_answer(|answer| answer.extend(self.describe().map(|text| Label::PeakLoad.entry(text))));
        let [milli_cpu, memory_mib] = self.usage;
        let fields = json!({
            "is_peak": self.has_measured_peaks,
            "requests_per_s": (self.requests_per_s * 1e3).round() / 1e3,
            "cpu_cores": milli_cpu as f64 / 1e3,
            "memory_mib": memory_mib,
            "above_requests": self.workloads_above_requests,
        });
        result.named.insert("measured_load".to_owned(), fields);
    }

    fn describe(&self) -> Option<String> {
        let rate = (self.requests_per_s > 0.0).then(|| format!("{} requests/s", significant(self.requests_per_s, 3)));
        let [cpu, memory] = [Resource::Cpu, Resource::Memory].map(|resource| {
            Some(self.usage[resource as usize]).filter(|used| *used > 0).map(|used| resource.format_amount(used))
        });
        let amounts: Vec<String> = [rate, cpu, memory].into_iter().flatten().collect();
        let mut text = format!("the sizes must handle {}", format_name_list(&amounts));
        if !self.workloads_above_requests.is_empty() {
            let (verb, pronoun) = match self.workloads_above_requests.len() {
                1 => ("uses more than it requests, and counts with its", "its"),
                _ => ("use more than they request, and count with their", "their"),
            };
            let subject = if self.has_node_autoscaler {
                "the scheduler and the node autoscaler go"
            } else {
                "the scheduler goes"
            };
            text.push_str(&format!(
                ". {} {verb} usage. Raise {pronoun} requests, because {subject} by those",
                format_name_list(&self.workloads_above_requests)
            ));
        }
        (!amounts.is_empty()).then_some(text)
    }
}
