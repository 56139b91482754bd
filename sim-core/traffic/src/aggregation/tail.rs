//! The tail of a distribution of service time or CPU time, and the queueing times that the tail causes.
//!
//! Queueing has two causes. With a heavy tail, the main cause is that several slow requests block the spare workers at
//! once (a *stall*). With a light tail, the main cause is that many ordinary requests arrive close together. The
//! estimated wait is the sum of both effects, and assumes Poisson arrivals.

/// The ratio between the tail probabilities of two consecutive points of a `Tail`.
const PROBABILITY_STEP: f64 = 0.75;
/// The number of points that approximate a distribution. The last point has a tail probability of 10⁻⁸.
const POINT_COUNT: i32 = 64;
/// Blocked workers cause no stall while the utilization of the others is at most this value.
const MAX_HARMLESS_UTILIZATION: f64 = 0.6;
const BISECTION_STEPS: u32 = 24;

/// A discrete approximation of the distribution of one request's work. Each point is (expected count per request,
/// duration in seconds). The counts add up to more than 1 if the request also waits for downstream calls.
#[derive(Clone, Debug, Default)]
pub struct Tail(Vec<(f64, f64)>);

impl Tail {
    pub fn from_quantiles(quantile: impl Fn(f64) -> f64) -> Self {
        let mut remaining = 1.0;
        let points = (0..POINT_COUNT).map(|_| {
            let probability = remaining * (1.0 - PROBABILITY_STEP);
            remaining -= probability;
            (probability, quantile(1.0 - remaining - probability / 2.0).max(0.0))
        });
        Self(points.collect())
    }

    /// Adds the work of `count` calls per request.
    pub fn add_calls(&mut self, called: &Self, count: f64) {
        self.0.extend(called.0.iter().map(|(probability, seconds)| (probability * count, *seconds)));
    }

    /// Returns the mean time that a request's work lasts beyond `seconds`.
    pub fn mean_excess(&self, seconds: f64) -> f64 {
        self.0.iter().map(|(count, duration)| count * (duration - seconds).max(0.0)).sum()
    }

    /// Returns the standard deviation of the work, divided by its mean.
    pub fn coefficient_of_variation(&self) -> f64 {
        let mean = self.mean_excess(0.0);
        self.0.iter().map(|(count, seconds)| count * (seconds - mean) * (seconds - mean)).sum::<f64>().sqrt() / mean
    }

    /// Returns the stall duration, in seconds, that is exceeded for the fraction `probability` of the time. In a stall,
    /// slow requests block at least half of the spare workers, and the remaining workers are highly loaded. `rate` is
    /// in requests per second.
    pub fn stall(&self, rate: f64, workers: f64, probability: f64) -> f64 {
        let busy = rate * self.mean_excess(0.0);
        let half_of_spare = ((workers - busy) / 2.0).ceil();
        let harmless = (workers - busy / MAX_HARMLESS_UTILIZATION).floor();
        let blocked = half_of_spare.max(harmless + 1.0).min(workers).max(1.0);
        let (mut low, mut high) = (0.0, self.0.iter().map(|(_, seconds)| *seconds).fold(0.0, f64::max));
        for _ in 0..BISECTION_STEPS {
            let age = (low + high) / 2.0;
            // The number of running requests that are older than `age` has a Poisson distribution.
            match poisson_tail_bound(rate * self.mean_excess(age), blocked) <= probability {
                true => high = age,
                false => low = age,
            }
        }
        high
    }

    /// Returns the queueing time, in seconds, that is exceeded with `probability`. It is infinite under overload.
    pub fn wait(&self, rate: f64, workers: f64, probability: f64) -> f64 {
        let mean = self.mean_excess(0.0);
        let busy = rate * mean;
        if poisson_tail_bound(busy, workers) <= probability {
            return 0.0;
        }
        if busy >= workers {
            return f64::INFINITY;
        }
        let mean_residual = self.0.iter().map(|(count, seconds)| count * seconds * seconds).sum::<f64>() / (2.0 * mean);
        // Kingman's approximation: the wait has an exponential tail. Consecutive calls lengthen the residual work.
        let steps: f64 = self.0.iter().map(|(count, _)| count).sum();
        let residual = mean_residual + mean * (1.0 - 1.0 / steps).max(0.0) / 2.0;
        self.stall(rate, workers, probability) - libm::log(probability) * residual / (workers - busy)
    }

    /// Returns Chernoff's upper bound on the probability that a request waits more than `seconds` behind `queued`
    /// others. For such a wait, the queued and running requests must keep all workers busy for `seconds`. Each of those
    /// requests contributes at most `seconds` of work.
    pub fn slow_drain_probability(&self, queued: u32, workers: u32, seconds: f64) -> f64 {
        if seconds <= 0.0 {
            return 1.0;
        }
        let mean = self.mean_excess(0.0);
        // Every exponent gives a valid bound, so try several and keep the tightest. The largest exponent is small
        // enough that `exp` does not overflow.
        let bounds = (0..10).map(|step| f64::from(1 << step)).map(|exponent| {
            let (mut queued_moment, mut running_moment) = (0.0, 0.0);
            for (probability, duration) in &self.0 {
                let term = probability * libm::exp(exponent * (duration / seconds).min(1.0));
                queued_moment += term;
                // The chance of finding a request running is proportional to its duration.
                running_moment += term * duration / mean;
            }
            f64::from(queued) * libm::log(queued_moment) + f64::from(workers) * (libm::log(running_moment) - exponent)
        });
        libm::exp(bounds.fold(0.0, f64::min))
    }
}

/// Returns Chernoff's upper bound on the probability that a Poisson variable is at least `count`.
fn poisson_tail_bound(mean: f64, count: f64) -> f64 {
    match () {
        () if mean <= 0.0 => 0.0,
        () if mean >= count => 1.0,
        () => libm::exp(count - mean + count * libm::log(mean / count)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_kernel::Distribution;

    #[test]
    fn wait_bounds_the_quantile_of_an_m_m_1_queue() {
        let tail = Tail::from_quantiles(|p| Distribution::exponential(0.01).quantile(p));
        for load in [0.1, 0.5, 0.75] {
            let exact = libm::log(load / 1e-6) * 0.01 / (1.0 - load);
            assert!((1.0..2.5).contains(&(tail.wait(load / 0.01, 1.0, 1e-6) / exact)), "load {load}");
        }
    }

    #[test]
    fn slow_drain_probability_bounds_the_erlang_wait_of_exponential_workers() {
        let tail = Tail::from_quantiles(|p| Distribution::exponential(0.01).quantile(p));
        for (queued, workers) in [(20, 1), (100, 8), (511, 32)] {
            let exact = Distribution::gamma(f64::from(queued + 1), 0.01 / f64::from(workers)).quantile(1.0 - 1e-6);
            assert!(tail.slow_drain_probability(queued, workers, exact) > 1e-6, "{workers} workers");
            assert!(tail.slow_drain_probability(queued, workers, 1.5 * exact) < 1e-6, "{workers} workers");
        }
    }

    #[test]
    fn rare_stall_blocks_one_worker_but_not_a_pool() {
        let tail = Tail::from_quantiles(|p| if p > 0.99999 { 4.0 } else { 0.003 });
        assert!(tail.wait(100.0, 1.0, 1e-8) > 3.9);
        assert_eq!(tail.wait(100.0, 32.0, 1e-8), 0.0);
    }
}
