//! Finds the likely reason why a simulated workload differs from its measurements. The checks run in this order:
//! missing pods, request rate, CPU usage, latency. The order matters because an error in one of these values also
//! distorts the values after it.

use super::{Comparison, Quality, Quantity, WorkloadFit};
use crate::results::numbers::{show, significant};
use crate::results::summary::count_with_noun;
use sim_eks::objects::MeasuredWorkload;
use sim_eks::plan::traffic::Server;
use sim_eks::{Model, WorkloadUsage};
use sim_study::Unit;
use std::collections::{BTreeMap, BTreeSet};

/// Failures are reported as the reason for a poor fit if at least `NOTABLE_FAILURE_FRACTION` of the requests fail.
/// Delays are reported if waiting takes at least `NOTABLE_DELAY_FRACTION` of the time. Both values are assumptions.
const NOTABLE_FAILURE_FRACTION: f64 = 0.01;
const NOTABLE_DELAY_FRACTION: f64 = 0.2;

/// A workload whose simulated values differ too much from its measurements.
struct PoorlyFittingWorkload<'c> {
    fit: &'c WorkloadFit,
    measured: &'c MeasuredWorkload,
    usage: &'c WorkloadUsage,
    /// The desired replicas in the run; `None` for a DaemonSet.
    replicas: Option<u32>,
    /// Whether the model gives the workload any CPU usage in addition to the CPU time of its requests.
    has_background_cpu: bool,
    /// The workload's server settings, if any requests reach it.
    server: Option<&'c Server>,
    /// The workloads that this one calls, the worst fit first.
    callees: Vec<&'c WorkloadFit>,
}

/// Sets `reason` for each workload with a poor fit. `workloads` must be sorted with the worst fit first.
pub(super) fn set_poor_fit_reasons(
    workloads: &mut [WorkloadFit],
    model: &Model,
    usage: &BTreeMap<String, WorkloadUsage>,
) {
    let indices: BTreeMap<String, usize> =
        (0..model.workload_count()).map(|at| (model.workload_full_name(at), at)).collect();
    let (servers, members, idle) = (&model.traffic.servers, model.service_members(), WorkloadUsage::default());
    let reason = |fit: &WorkloadFit| {
        let index = *indices.get(&fit.workload).filter(|_| fit.fit == Quality::Poor)?;
        let server = servers.iter().rfind(|server| server.deployment == index);
        let called = server.into_iter().flat_map(|server| &server.calls);
        let called = called.flat_map(|call| members[call.to].iter().copied().chain([call.to]));
        let called: BTreeSet<String> = called.map(|to| model.workload_full_name(servers[to].deployment)).collect();
        let background_cpu = model.objects.cpu.workloads.get(&fit.workload);
        let workload = PoorlyFittingWorkload {
            fit,
            measured: model.objects.measured.workloads.get(&fit.workload)?,
            usage: usage.get(&fit.workload).unwrap_or(&idle),
            replicas: model.deployments.get(index).map(|planned| planned.replicas),
            has_background_cpu: background_cpu
                .is_some_and(|uses| uses.main_milli > 0 || !uses.sidecar_milli.is_empty())
                || model.deployments.get(index).is_some_and(|planned| planned.control.load_milli_cpu.is_some()),
            server,
            callees: workloads.iter().filter(|other| called.contains(&other.workload)).collect(),
        };
        workload
            .explain_unhealthy_workload()
            .or_else(|| workload.explain_rate_mismatch())
            .or_else(|| workload.explain_cpu_mismatch())
            .or_else(|| workload.explain_latency_mismatch())
    };
    let reasons: Vec<Option<String>> = workloads.iter().map(reason).collect();
    workloads.iter_mut().zip(reasons).for_each(|(fit, reason)| fit.reason = reason);
}

impl PoorlyFittingWorkload<'_> {
    fn comparison_if_poor(&self, quantity: Quantity) -> Option<&Comparison> {
        self.fit.poorly_fitting_values().find(|(candidate, _)| *candidate == quantity).map(|(_, value)| value)
    }

    /// Returns a reason if the simulated workload has missing pods or failing requests even though no fault is
    /// injected.
    fn explain_unhealthy_workload(&self) -> Option<String> {
        // `usage.pods` counts only pods that use CPU. For a workload without CPU usage, a low count does not mean that
        // pods are missing.
        let is_counted = self.server.is_some() || self.has_background_cpu;
        let running = self.usage.pods.round() as u32;
        if let Some(replicas) = self.replicas.filter(|replicas| is_counted && running < *replicas) {
            return Some(format!(
                "the simulated cluster runs {running} of its {}",
                count_with_noun(replicas.into(), "pod")
            ));
        }
        (self.usage.failed >= NOTABLE_FAILURE_FRACTION)
            .then(|| format!("{} of its simulated requests fail", show(Unit::Share, self.usage.failed)))
    }

    fn explain_rate_mismatch(&self) -> Option<String> {
        let expects_requests = || self.fit.poorly_fitting_values().any(|(quantity, _)| quantity != Quantity::Cpu);
        if self.usage.requests_per_s == 0.0 && expects_requests() {
            return Some("no simulated traffic or call reaches it; add traces, or its calls".to_owned());
        }
        Some(match self.comparison_if_poor(Quantity::Rate)?.is_underestimate() {
            true => "a caller or some of its calls are missing from the model".to_owned(),
            false => "the model makes more calls to it than were measured".to_owned(),
        })
    }

    fn explain_cpu_mismatch(&self) -> Option<String> {
        let cpu = self.comparison_if_poor(Quantity::Cpu)?;
        if let Some(delay) = self.explain_cpu_shortage().filter(|_| cpu.is_underestimate()) {
            return Some(delay.to_owned());
        }
        let (Some(server), true) = (self.server, self.usage.requests_per_s > 0.0) else {
            return Some(match self.has_background_cpu {
                true => "its load or cpu_use differs from the measured usage".to_owned(),
                false => "the model has no CPU usage for it; set load or cpu_use".to_owned(),
            });
        };
        let rate = self.measured.requests_per_s.mean.filter(|rate| *rate > 0.0).unwrap_or(self.usage.requests_per_s);
        let cpu_per_request_ms = significant(1e3 * cpu.measured / rate, 2);
        Some(match server.cpu_per_request {
            None => format!("its cpu_per_request is a default; the measurements give up to {cpu_per_request_ms}ms"),
            Some(_) => {
                format!(
                    "its cpu_per_request or cpu_use is off; the measurements give up to {cpu_per_request_ms}ms a request"
                )
            }
        })
    }

    fn explain_cpu_shortage(&self) -> Option<&'static str> {
        let delays = [
            (self.usage.starved, "its simulated nodes run out of CPU"),
            (self.usage.throttled, "its CPU limit throttles it in the simulation"),
        ];
        delays.into_iter().find(|(share, _)| *share >= NOTABLE_DELAY_FRACTION).map(|(_, text)| text)
    }

    fn explain_latency_mismatch(&self) -> Option<String> {
        let is_too_fast =
            self.fit.poorly_fitting_values().find(|(quantity, _)| quantity.is_latency())?.1.is_underestimate();
        let is_same_direction = |(quantity, value): (Quantity, &Comparison)| {
            quantity.is_latency() && value.is_underestimate() == is_too_fast
        };
        let callee = self.callees.iter().find(|callee| callee.poorly_fitting_values().any(is_same_direction));
        let waits_for_worker =
            self.usage.queued_s >= NOTABLE_DELAY_FRACTION * self.usage.latency.mean_s.unwrap_or(f64::INFINITY);
        let wait = waits_for_worker.then_some("its simulated requests wait for a worker; set workers");
        let direction = if is_too_fast { "faster" } else { "slower" };
        let reasons = [
            self.measured.notes.first().cloned(),
            wait.or(self.explain_cpu_shortage()).filter(|_| !is_too_fast).map(str::to_owned),
            self.server
                .filter(|planned| planned.service_time.is_none())
                .map(|_| "its service_time is a default; add traces, or set it".to_owned()),
            callee.map(|callee| format!("it calls {}, which is {direction} than measured", callee.workload)),
        ];
        let other = || match is_too_fast {
            true => "its service_time is too short, or a call or a wait is missing from the model".to_owned(),
            false => "its service_time or its calls take longer than measured".to_owned(),
        };
        Some(reasons.into_iter().flatten().next().unwrap_or_else(other))
    }
}
