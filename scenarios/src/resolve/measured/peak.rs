//! Raises a model's traffic, CPU usage and memory usage to the measured peaks.
//!
//! All workloads peak at the same time, which is the worst case. A value that is already above the measured peak is
//! kept. The pods' resource requests are not changed, so the scheduler and the autoscalers see the same requests as in
//! the real cluster.
//!
//! Each traffic source is scaled until the first measured workload on its path gets its peak rate. Memory usage becomes
//! `memory_used`, up to the limit.

use super::measured_workloads;
use super::rates::RequestFlows;
use sim_eks::Model;
use sim_eks::objects::{MeanAndPeak, MeasuredLoad};
use sim_eks::plan::traffic::Demand;
use sim_kernel::{SortedMap, SortedSet};
use std::collections::BTreeMap;

/// The resource usage of one pod. A resource that was not measured is `None`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct PodUsage {
    /// CPU usage in millicores, capped at the pod's limit.
    pub milli_cpu: Option<u64>,
    /// Memory usage in MiB.
    pub memory_mib: Option<u64>,
}

pub(crate) fn raise_to_peaks(model: &mut Model) {
    raise_traffic_to_peak(model);
    raise_cpu_usage(model, |_, cpu| cpu.highest());
    raise_memory_to_peak(model);
}

/// Returns the CPU and memory usage per pod at the start of a run, for each measured workload by workload index.
///
/// The usage is computed from the model, so it includes any load that the scenario adds to the measured load. The
/// result is empty unless the model was loaded with `measured_load=peak`.
pub fn peak_usage_per_pod(model: &Model) -> BTreeMap<usize, PodUsage> {
    if model.objects.measured.load != Some(MeasuredLoad::Peak) {
        return BTreeMap::new();
    }
    let request_cpu = request_handling_cpu(model);
    let usage = measured_workloads(model).map(|(index, measured)| {
        let per_pod = cpu_demand(model, index, &request_cpu) / f64::from(pod_count(model, index).max(1));
        let milli_cpu =
            measured.milli_cpu.highest().map(|_| (per_pod.ceil() as u64).min(pod_milli_cpu_limit(model, index)));
        let configured = model.deployments.get(index).and_then(|planned| planned.control.memory.used_mib);
        (
            index,
            PodUsage {
                milli_cpu,
                memory_mib: measured.memory_mib.highest().map(|mib| configured.unwrap_or(mib as u64)),
            },
        )
    });
    usage.collect()
}

/// Raises the baseline request rate of each traffic source to the measured peak. The source's other rates are scaled by
/// the same factor. For example, a threefold spike then reaches three times the measured peak.
fn raise_traffic_to_peak(model: &mut Model) {
    let flows = RequestFlows::of(model);
    let configured = flows.baseline_rates();
    let peaks = flows.scale_to_measured_rates(configured.clone(), MeanAndPeak::highest);
    let sources = model.plan.traffic.sources.iter_mut().zip(configured.into_iter().zip(peaks));
    for (source, (configured, peak)) in sources.filter(|(_, (configured, peak))| peak > configured) {
        match &mut source.demand {
            Demand::Open { rates, .. } if configured > 0.0 => {
                rates.iter_mut().for_each(|(_, rate)| *rate = (*rate * peak / configured).min(Demand::RATE_MAX));
            }
            Demand::Open { rates, .. } => rates.iter_mut().for_each(|(_, rate)| *rate = rate.max(peak)),
            Demand::Closed { users, .. } => {
                *users = ((f64::from(*users) * peak / configured).ceil() as u32).min(Demand::USERS_MAX);
            }
        }
    }
}

/// Raises the CPU usage of each workload without simulated traffic to the workload's measured mean. To use the measured
/// peak instead, load the model with `measured_load=peak`.
pub fn raise_to_mean_cpu(model: &mut Model) {
    let servers: SortedSet<usize> = model.traffic.servers.iter().map(|server| server.deployment).collect();
    raise_cpu_usage(model, |workload, cpu| cpu.mean.filter(|_| !servers.contains(&workload)));
}

/// Raises the total CPU usage of each measured workload to the millicores that `target` returns. The workload's
/// traffic and configured load already consume some CPU, so only the difference is added.
fn raise_cpu_usage(model: &mut Model, target: impl Fn(usize, MeanAndPeak) -> Option<f64>) {
    let request_cpu = request_handling_cpu(model);
    let shortfall = measured_workloads(model).filter_map(|(index, measured)| {
        let shortfall = (target(index, measured.milli_cpu)? - cpu_demand(model, index, &request_cpu)).round();
        (shortfall >= 1.0).then_some((index, shortfall as u64))
    });
    for (index, shortfall) in shortfall.collect::<Vec<_>>() {
        let (name, pods) = (model.workload_full_name(index), pod_count(model, index));
        match model.plan.deployments.get_mut(index).filter(|planned| planned.control.job.is_none()) {
            // `load_milli_cpu` is a total that the Ready pods share. The added usage therefore moves to the surviving
            // pods after a failure, and spreads to new replicas.
            Some(planned) => *planned.control.load_milli_cpu.get_or_insert(0) += shortfall,
            None => {
                model.objects.cpu.workloads.entry(name).or_default().main_milli +=
                    shortfall.div_ceil(pods.max(1).into())
            }
        }
    }
}

fn raise_memory_to_peak(model: &mut Model) {
    let peaks =
        measured_workloads(model).filter_map(|(index, measured)| Some((index, measured.memory_mib.highest()? as u64)));
    for (index, peak) in peaks.collect::<Vec<_>>() {
        if let Some(memory) = model.plan.deployments.get_mut(index).map(|planned| &mut planned.control.memory) {
            // Cap the usage at the memory limit. The measured peak includes sidecars, so it can exceed a limit that
            // covers only the main container. `memory_above_limit_warning` reports a peak that really exceeds the
            // limit.
            memory.used_mib = memory.used_mib.max(Some(peak.min(memory.limit_mib.unwrap_or(u64::MAX))));
        }
    }
}

fn request_handling_cpu(model: &Model) -> SortedMap<usize, f64> {
    let flows = RequestFlows::of(model);
    flows.cpu_by_workload(&flows.baseline_rates())
}

/// Returns the total CPU demand of a workload in millicores. The total has three parts: the CPU for serving requests,
/// the background load that the pods share, and the constant usage of each pod.
fn cpu_demand(model: &Model, workload: usize, request_cpu: &SortedMap<usize, f64>) -> f64 {
    let uses = model.objects.cpu.workloads.get(&model.workload_full_name(workload));
    let steady = uses.map_or(0, |uses| uses.main_milli + uses.sidecar_milli.values().sum::<u64>());
    let load = model.deployments.get(workload).and_then(|planned| planned.control.load_milli_cpu).unwrap_or(0);
    let server = model.traffic.servers.iter().rfind(|server| server.deployment == workload);
    let other_load = load.saturating_sub(server.map_or(0, |server| server.replaces_load_milli));
    request_cpu.get(&workload).unwrap_or(&0.0)
        + other_load as f64
        + steady as f64 * f64::from(pod_count(model, workload))
}

/// Returns the number of pods that share a workload's CPU usage. For a DaemonSet or Job, the measured pod count is used
/// if there is one.
fn pod_count(model: &Model, workload: usize) -> u32 {
    let measured = || super::workload_measurements(model, workload).and_then(|measured| measured.pods);
    match model.deployments.get(workload).map(|planned| (planned.replicas, &planned.control.job)) {
        Some((replicas, None)) => replicas,
        Some((_, Some(job))) => measured().unwrap_or(job.parallelism),
        None => measured().unwrap_or(model.cluster.nodes()),
    }
}

/// Returns the CPU limit of a whole pod in millicores, or `u64::MAX` if a container has no limit.
pub(crate) fn pod_milli_cpu_limit(model: &Model, workload: usize) -> u64 {
    let server = model.traffic.servers.iter().rfind(|server| server.deployment == workload);
    let limit = match model.containers_of(workload) {
        [] => server.and_then(|server| server.cpu_limit_milli),
        containers => containers.iter().map(|container| container.milli_cpu_limit.filter(|it| *it > 0)).sum(),
    };
    limit.filter(|limit| *limit > 0).unwrap_or(u64::MAX)
}
