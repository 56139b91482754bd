//! The distribution of yearly downtime, computed on a grid by Panjer's recursion (Panjer 1981) instead of by sampling.

use super::{Cause, Rate};

/// The probability distribution of yearly downtime, on a grid of equal steps.
#[derive(Clone, Debug, PartialEq)]
pub struct DowntimeDistribution {
    /// The step size of the grid, in minutes. It is a power of two, so if the step is at most 1, every whole minute is
    /// a grid point.
    step: f64,
    probabilities: Vec<f64>,
}

/// The maximum number of grid steps.
const MAX_GRID_STEPS: f64 = 1024.0;
/// The smallest step size, in minutes.
const MIN_STEP_MINUTES: f64 = 1.0 / 1024.0;
/// The lower limit for the logarithm of the probability of zero downtime. Below this limit, Panjer's recursion would
/// underflow.
const MIN_LOG_PROBABILITY: f64 = -500.0;

impl DowntimeDistribution {
    /// Computes the distribution for downtimes from 0 to `minutes`. The grid step is at most `minutes / 512`, but not
    /// below 1/1024 of a minute.
    pub fn up_to(causes: &[Cause], minutes: f64) -> DowntimeDistribution {
        let mut step = MIN_STEP_MINUTES;
        while step * MAX_GRID_STEPS < minutes {
            step *= 2.0;
        }
        let mut no_downtime = vec![0.0; (minutes / step) as usize + 1];
        no_downtime[0] = 1.0;
        let add = |year: Vec<f64>, cause: &Cause| {
            convolve(
                &year,
                &yearly_downtime_distribution(
                    cause.rate,
                    1.0,
                    &incident_downtime_distribution(cause, step, year.len()),
                ),
            )
        };
        DowntimeDistribution {
            step,
            probabilities: causes.iter().filter(|cause| cause.minutes() > 0.0).fold(no_downtime, add),
        }
    }

    /// Returns the probability that yearly downtime is at most `minutes`. `minutes` must not exceed the limit that was
    /// passed to [`DowntimeDistribution::up_to`].
    pub fn at_most(&self, minutes: f64) -> f64 {
        self.probabilities.iter().take((minutes / self.step) as usize + 1).sum::<f64>().min(1.0)
    }

    /// Returns the `q`-quantile of yearly downtime in minutes, or `None` if it exceeds the limit that was passed to
    /// [`DowntimeDistribution::up_to`].
    pub(crate) fn quantile(&self, q: f64) -> Option<f64> {
        let mut sum = 0.0;
        let reached = self.probabilities.iter().position(|probability| {
            sum += probability;
            sum >= q
        });
        reached.map(|steps| steps as f64 * self.step)
    }
}

/// Returns the downtime distribution of one incident, as the probability of each multiple of `step`. If a downtime
/// falls between two multiples, its probability is divided between them in a way that preserves the mean.
fn incident_downtime_distribution(cause: &Cause, step: f64, steps: usize) -> Vec<f64> {
    let mut probabilities = vec![0.0; steps];
    for downtime in &cause.incident_downtimes {
        let position = downtime.minutes.max(0.0) / step;
        for (at, weight) in [(position, 1.0 - position.fract()), (position + 1.0, position.fract())] {
            if let Some(probability) = probabilities.get_mut(at as usize) {
                *probability += downtime.probability * weight;
            }
        }
    }
    probabilities
}

/// Returns the distribution of a cause's total yearly downtime, with the incident rate scaled by `rate_fraction`. `f`
/// is the downtime distribution of one incident. The number of incidents has a Poisson distribution for
/// `Rate::Between`, and a negative binomial distribution for `Rate::Counted`.
fn yearly_downtime_distribution(rate: Rate, rate_fraction: f64, f: &[f64]) -> Vec<f64> {
    let (a, b, log_p_zero) = match rate {
        Rate::Between { rate, .. } => (0.0, rate * rate_fraction, -rate * rate_fraction * (1.0 - f[0])),
        Rate::Counted { events, years } => {
            let (shape, p) = ((f64::from(events) + 0.5) * rate_fraction, 1.0 / (1.0 + years));
            (p, (shape - 1.0) * p, shape * libm::log((1.0 - p) / (1.0 - p * f[0])))
        }
    };
    // To avoid underflow, computes the distribution for half the rate, and adds two independent copies of it.
    if log_p_zero < MIN_LOG_PROBABILITY {
        let half = yearly_downtime_distribution(rate, rate_fraction / 2.0, f);
        return convolve(&half, &half);
    }
    let possible_steps: Vec<usize> = (1..f.len()).filter(|j| f[*j] > 0.0).collect();
    let mut g = vec![libm::exp(log_p_zero)];
    for i in 1..f.len() {
        let terms =
            possible_steps.iter().take_while(|j| **j <= i).map(|&j| (a + b * j as f64 / i as f64) * f[j] * g[i - j]);
        g.push(terms.sum::<f64>() / (1.0 - a * f[0]));
    }
    g
}

/// Returns the distribution of the sum of two independent downtimes.
fn convolve(a: &[f64], b: &[f64]) -> Vec<f64> {
    (0..a.len()).map(|total| a.iter().zip(b[..=total].iter().rev()).map(|(a, b)| a * b).sum()).collect()
}
