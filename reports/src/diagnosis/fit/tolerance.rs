//! The rule that decides whether a simulated value fits the measured one.

use super::{Quality, Quantity};
use sim_eks::objects::LatencySummary;

/// The largest relative difference that counts as a good fit. The value is an assumption: a service's metrics vary by
/// about this much from hour to hour.
pub(super) const RELATIVE_TOLERANCE: f64 = 0.25;
/// Absolute differences that always count as a good fit, in requests per second, cores and seconds. These values are
/// assumptions. They are roughly the request rate of health checks, the CPU usage of an idle process, and the latency
/// of a cross-zone hop.
const NEGLIGIBLE_RATE: f64 = 0.1;
const NEGLIGIBLE_CORES: f64 = 0.01;
const NEGLIGIBLE_LATENCY_S: f64 = 0.001;
/// The 97.5th and 95th percentiles of the standard normal distribution.
const Z_975: f64 = 1.96;
const Z_95: f64 = 1.645;
/// The cap on the standard deviation of `ln(latency)`. Without a cap, sampling error could explain almost any
/// difference in a widely spread latency.
const LOG_LATENCY_STD_DEV_MAX: f64 = 1.5;

/// The inputs for estimating the sampling error of a workload's measured and simulated values.
pub(super) struct SamplingError {
    /// The standard deviation of `ln(latency)`, assuming that the latency has a lognormal distribution.
    log_latency_std_dev: f64,
    /// `1 / n` for the number of measured requests, and for the number of simulated requests; 0 if `n` is unknown.
    inverse_sample_counts: [f64; 2],
}

impl SamplingError {
    pub fn of(measured: &LatencySummary, simulated: &LatencySummary) -> SamplingError {
        let sigma = |latency: &LatencySummary| {
            let (p50, p95) = (latency.p50_s.filter(|p50| *p50 > 0.0)?, latency.p95_s?);
            Some(libm::log(p95 / p50) / Z_95)
        };
        let inverse = |latency: &LatencySummary| latency.samples.filter(|n| *n > 0).map_or(0.0, |n| 1.0 / n as f64);
        SamplingError {
            log_latency_std_dev: sigma(measured)
                .or_else(|| sigma(simulated))
                .unwrap_or(1.0)
                .min(LOG_LATENCY_STD_DEV_MAX),
            inverse_sample_counts: [inverse(measured), inverse(simulated)],
        }
    }

    /// Returns the standard error of `ln(simulated / measured)` for a quantity.
    ///
    /// The standard error of a sample quantile is `sqrt(p (1 - p) / n)` divided by the density at the quantile. For a
    /// lognormal distribution, that gives the constants below. Measured rates and CPU usage come from exact counters,
    /// so their only error is the Poisson noise in the number of simulated requests.
    fn standard_error(&self, quantity: Quantity) -> f64 {
        let [measured, simulated] = self.inverse_sample_counts;
        let per_sample = match quantity {
            Quantity::Rate | Quantity::Cpu => return simulated.sqrt(),
            Quantity::Mean => libm::expm1(self.log_latency_std_dev * self.log_latency_std_dev).sqrt(),
            Quantity::P50 => 1.253 * self.log_latency_std_dev,
            Quantity::P95 => 2.113 * self.log_latency_std_dev,
            Quantity::P99 => 3.733 * self.log_latency_std_dev,
        };
        per_sample * (measured + simulated).sqrt()
    }
}

/// Rates the fit of a simulated value. The fit is poor if the value is outside both the tolerance and the 95 % interval
/// of the sampling error.
pub(super) fn classify_fit(
    quantity: Quantity,
    measured: f64,
    simulated: Option<f64>,
    sampling_error: &SamplingError,
) -> Quality {
    let Some(simulated) = simulated else { return Quality::Poor };
    let negligible = match quantity {
        Quantity::Rate => NEGLIGIBLE_RATE,
        Quantity::Cpu => NEGLIGIBLE_CORES,
        _ => NEGLIGIBLE_LATENCY_S,
    };
    if (simulated - measured).abs() <= negligible.max(RELATIVE_TOLERANCE * measured) {
        return Quality::Good;
    }
    let noise_factor = libm::exp(Z_975 * sampling_error.standard_error(quantity));
    if (measured / noise_factor..=measured * noise_factor).contains(&simulated) {
        Quality::Inconclusive
    } else {
        Quality::Poor
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sampling_error_for_count(samples: Option<u64>) -> SamplingError {
        let (mut measured, mut simulated) = (LatencySummary::default(), LatencySummary::default());
        (measured.samples, measured.p50_s, measured.p95_s) = (samples, Some(0.1), Some(0.5));
        simulated.samples = Some(100_000);
        SamplingError::of(&measured, &simulated)
    }

    #[test]
    fn tolerance_is_a_quarter_of_the_measured_value_in_both_directions() {
        let quality = |simulated| classify_fit(Quantity::P95, 0.5, Some(simulated), &sampling_error_for_count(None));
        assert_eq!([0.37, 0.38, 0.62, 0.63].map(quality), [Quality::Poor, Quality::Good, Quality::Good, Quality::Poor]);
    }

    #[test]
    fn small_sample_can_make_a_poor_fit_inconclusive_but_not_good() {
        let quality = |samples, simulated| {
            classify_fit(Quantity::P95, 0.5, Some(simulated), &sampling_error_for_count(Some(samples)))
        };
        assert_eq!([quality(20, 0.3), quality(2000, 0.3)], [Quality::Inconclusive, Quality::Poor]);
        assert_eq!(quality(20, 0.1), Quality::Poor);
    }

    #[test]
    fn negligible_absolute_differences_are_a_good_fit() {
        for (quantity, measured, simulated) in
            [(Quantity::P50, 0.0002, 0.001), (Quantity::Cpu, 0.004, 0.0), (Quantity::Rate, 0.1, 0.0)]
        {
            assert_eq!(
                classify_fit(quantity, measured, Some(simulated), &sampling_error_for_count(None)),
                Quality::Good,
                "{quantity:?}"
            );
        }
    }
}
