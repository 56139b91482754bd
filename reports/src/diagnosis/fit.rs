//! Compares measurements from the real cluster with a simulation of the healthy cluster at the same load.

mod reason;
mod table;
mod tolerance;

pub(crate) use table::{FitRow, FitTable};

use crate::diagnosis::RunWarning;
use crate::results::summary::count_with_noun;
use serde::{Deserialize, Serialize};
use sim_eks::objects::{CpuBasis, LatencyObserver, MeasuredWorkload};
use sim_eks::{Model, WorkloadUsage};
use sim_kernel::CompactSort;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use tolerance::SamplingError;

/// The `RunWarning::kind` of the warning that the model fits the measurements poorly.
const POOR_FIT_WARNING_KIND: &str = "measured.fit";

/// The goodness of fit between a model and the measurements of its workloads.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Fit {
    /// The sources of the measurements.
    pub sources: Vec<String>,
    /// The longest period that the measurements cover, in seconds, if known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub window_s: Option<f64>,
    /// Whether any measurement includes a peak request rate or a peak CPU usage. If false, the measurements are only
    /// means or single samples.
    pub has_peaks: bool,
    /// The simulated time after the warm-up, in seconds.
    pub simulated_s: f64,
    /// The workloads that have a measured request rate, CPU usage or latency. The worst fit comes first.
    pub workloads: Vec<WorkloadFit>,
}

/// The measured and simulated values of one workload. Rates and CPU usage are totals over all its pods.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct WorkloadFit {
    /// The workload, as `namespace/name`.
    pub workload: String,
    /// The worst fit quality among the workload's `values`.
    pub fit: Quality,
    /// The likely reason for a poor fit, as a clause.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The kind of data from which the workload's CPU time per request was derived.
    pub cpu_basis: CpuBasis,
    /// The place where the latency was measured, such as the client or the server.
    pub latency_seen_by: LatencyObserver,
    /// The comparison for each measured quantity.
    pub values: BTreeMap<Quantity, Comparison>,
}

/// A quantity for which the measurement is compared with the simulation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Quantity {
    /// Requests per second.
    #[serde(rename = "requests_per_s")]
    Rate,
    /// CPU usage in cores.
    #[serde(rename = "cpu_cores")]
    Cpu,
    /// The mean latency in seconds. It gets a [`Quality`] rating only if neither p50 nor p95 was measured.
    #[serde(rename = "latency_mean_s")]
    Mean,
    /// The median latency in seconds.
    #[serde(rename = "latency_p50_s")]
    P50,
    /// The 95th percentile of the latency, in seconds.
    #[serde(rename = "latency_p95_s")]
    P95,
    /// The 99th percentile of the latency, in seconds. It gets a [`Quality`] rating only if neither p50 nor p95 was
    /// measured.
    #[serde(rename = "latency_p99_s")]
    P99,
}

/// A measured value and its simulated counterpart.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Comparison {
    /// The value in the real cluster.
    pub measured: f64,
    /// The value in the simulation; `None` for a latency if no request succeeded.
    pub simulated: Option<f64>,
    /// The quality of the fit; `None` for a value whose fit is not rated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fit: Option<Quality>,
}

/// The closeness of a simulated value to the measured one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Quality {
    /// The simulated value is within 25 % of the measured value, or the absolute difference is negligible.
    #[default]
    Good,
    /// The difference is too large for a good fit, but sampling error could explain it.
    Inconclusive,
    /// The difference is too large for a good fit, and sampling error cannot explain it.
    Poor,
}

impl Fit {
    /// Compares the measurements stored in `model` with the simulation. `usage` holds the simulated usage of each
    /// workload over a whole run of `model`.
    pub fn of(model: &Model, usage: &BTreeMap<String, WorkloadUsage>) -> Fit {
        let (measured, idle) = (&model.objects.measured.workloads, WorkloadUsage::default());
        // Skip Jobs. A simulated Job runs at different times than the real Job did, so their mean usage is not
        // comparable.
        let jobs = (0..model.deployments.len()).filter(|index| model.deployments[*index].control.job.is_some());
        let jobs: BTreeSet<String> = jobs.map(|index| model.workload_full_name(index)).collect();
        let long_running = measured.iter().filter(|(name, _)| !jobs.contains(*name));
        let compared = long_running
            .map(|(name, measurement)| WorkloadFit::of(name, measurement, usage.get(name).unwrap_or(&idle)));
        let mut workloads: Vec<WorkloadFit> = compared.filter(|fit| !fit.values.is_empty()).collect();
        workloads.compact_sort_by_cached_key(WorkloadFit::sort_key);
        reason::set_poor_fit_reasons(&mut workloads, model, usage);
        let sources: BTreeSet<&String> =
            measured.values().map(|measurement| &measurement.source).filter(|entry| !entry.is_empty()).collect();
        let has_peak =
            |measurement: &MeasuredWorkload| measurement.requests_per_s.peak.or(measurement.milli_cpu.peak).is_some();
        Fit {
            sources: sources.into_iter().cloned().collect(),
            window_s: measured
                .values()
                .filter_map(|measurement| measurement.window)
                .max()
                .map(|window| window.as_secs_f64()),
            has_peaks: measured.values().any(has_peak),
            simulated_s: model.duration.as_secs_f64() - model.warm_up.as_secs_f64(),
            workloads,
        }
    }

    /// Returns the workloads that fit poorly, the worst first.
    pub(crate) fn poor(&self) -> impl Iterator<Item = &WorkloadFit> {
        self.workloads.iter().filter(|workload| workload.fit == Quality::Poor)
    }

    /// Returns a warning if any workload fits poorly. The warning should be shown next to every verdict that is based
    /// on this model.
    pub(crate) fn warning(&self) -> Option<RunWarning> {
        let mut warning = self.brief_warning()?;
        let reason = self.poor().next()?.reason.as_ref();
        warning.text.extend(reason.map(|reason| format!(". Likely reason: {reason}")));
        warning.text.push_str(". `ekssim check --fit` compares all services");
        Some(warning)
    }

    /// Returns only the first sentence of `Fit::warning`, for output that also shows the whole comparison table.
    pub fn brief_warning(&self) -> Option<RunWarning> {
        let worst = self.poor().next()?;
        let example = worst
            .worst_fitting_value()
            .map(|(quantity, value)| format!(" ({})", table::describe_comparison(quantity, value)));
        let others = match self.poor().count() - 1 {
            0 => String::new(),
            others => format!(" and {}", count_with_noun(others as u64, "more workload")),
        };
        let text = format!(
            "the model is a poor fit for {}{}{others}, so the results may be wrong",
            worst.workload,
            example.unwrap_or_default()
        );
        Some(RunWarning { kind: POOR_FIT_WARNING_KIND.to_owned(), text, configuration: None })
    }
}

impl WorkloadFit {
    fn of(name: &str, measured: &MeasuredWorkload, usage: &WorkloadUsage) -> WorkloadFit {
        // The model records latency as callers see it, but server-side measurements exclude the network round trip.
        let network_s = if measured.latency_seen_by == LatencyObserver::Server { usage.network_s } else { 0.0 };
        let (real, simulated) = (&measured.latency, &usage.latency);
        let as_observed = |latency_s: Option<f64>| latency_s.map(|latency_s| (latency_s - network_s).max(0.0));
        let has_main_percentile = real.p50_s.or(real.p95_s).is_some();
        let pairs = [
            (Quantity::Rate, measured.requests_per_s.mean, Some(usage.requests_per_s), true),
            (Quantity::Cpu, measured.milli_cpu.mean.map(|milli| milli / 1e3), Some(usage.milli_cpu / 1e3), true),
            (Quantity::Mean, real.mean_s, as_observed(simulated.mean_s), !has_main_percentile),
            (Quantity::P50, real.p50_s, as_observed(simulated.p50_s), true),
            (Quantity::P95, real.p95_s, as_observed(simulated.p95_s), true),
            (Quantity::P99, real.p99_s, as_observed(simulated.p99_s), !has_main_percentile),
        ];
        let sampling_error = SamplingError::of(real, simulated);
        let values = pairs.into_iter().filter_map(|(quantity, measured, simulated, is_rated)| {
            let (measured, simulated) = (measured?, simulated.map(crate::results::numbers::round_off_float_noise));
            let fit = is_rated.then(|| tolerance::classify_fit(quantity, measured, simulated, &sampling_error));
            Some((quantity, Comparison { measured, simulated, fit }))
        });
        let values: BTreeMap<Quantity, Comparison> = values.collect();
        WorkloadFit {
            workload: name.to_owned(),
            fit: values.values().filter_map(|value| value.fit).max().unwrap_or_default(),
            reason: None,
            cpu_basis: measured.cpu_basis,
            latency_seen_by: measured.latency_seen_by,
            values,
        }
    }

    /// Returns the values that fit poorly.
    fn poorly_fitting_values(&self) -> impl Iterator<Item = (Quantity, &Comparison)> {
        self.values
            .iter()
            .filter(|(_, value)| value.fit == Some(Quality::Poor))
            .map(|(quantity, entry)| (*quantity, entry))
    }

    /// Returns the poorly fitting value with the largest error. Ties go to the first.
    fn worst_fitting_value(&self) -> Option<(Quantity, &Comparison)> {
        self.poorly_fitting_values().min_by(|(_, one), (_, other)| other.error_factor().total_cmp(&one.error_factor()))
    }

    /// Returns the key by which workloads are sorted. Poor fits come first, with the largest error first. Ties go to
    /// the busier workload. The key holds floats as bit patterns, because positive floats sort in the same order as
    /// their bits.
    fn sort_key(&self) -> Reverse<(Quality, u64, [u64; 2])> {
        let factor = self.worst_fitting_value().map_or(1.0, |(_, value)| value.error_factor());
        let measured = |quantity| self.values.get(&quantity).map_or(0, |value| value.measured.to_bits());
        Reverse((self.fit, factor.to_bits(), [Quantity::Rate, Quantity::Cpu].map(measured)))
    }
}

impl Comparison {
    /// Returns the larger value divided by the smaller one; infinite if either is 0 or missing.
    fn error_factor(&self) -> f64 {
        let simulated = self.simulated.unwrap_or(0.0);
        let (low, high) = (simulated.min(self.measured), simulated.max(self.measured));
        if low > 0.0 { high / low } else { f64::INFINITY }
    }

    fn is_underestimate(&self) -> bool {
        self.simulated.unwrap_or(0.0) < self.measured
    }
}

impl Quantity {
    fn is_latency(self) -> bool {
        !matches!(self, Quantity::Rate | Quantity::Cpu)
    }
}
