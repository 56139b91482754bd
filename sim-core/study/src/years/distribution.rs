//! The distribution of the downtime of a year, on a grid, by Panjer's recursion (Panjer 1981). No years are drawn.

use super::{Cause, Rate};

/// The chances that a year loses 0, 1, 2 ... steps of time.
#[derive(Clone, Debug, PartialEq)]
pub struct Years {
    /// Minutes of a step: a power of two, so that whole minutes lie on a fine grid.
    step: f64,
    chances: Vec<f64>,
}

/// Steps of a grid, at most, and the minutes of the finest.
const STEPS: f64 = 1024.0;
const STEP_MIN: f64 = 1.0 / 1024.0;
/// A chance of no loss below e to this would underflow in the recursion.
const LOG_MIN: f64 = -500.0;

impl Years {
    /// The distribution from 0 to so many minutes, in steps of at most a 512th of that.
    pub fn up_to(causes: &[Cause], minutes: f64) -> Years {
        let mut step = STEP_MIN;
        while step * STEPS < minutes {
            step *= 2.0;
        }
        let mut none = vec![0.0; (minutes / step) as usize + 1];
        none[0] = 1.0;
        let add =
            |year: Vec<f64>, cause: &Cause| sum(&year, &compound(cause.rate, 1.0, &severity(cause, step, year.len())));
        Years { step, chances: causes.iter().filter(|cause| cause.minutes() > 0.0).fold(none, add) }
    }

    /// The chance that a year loses no more than so many minutes, which lie within the grid.
    pub fn at_most(&self, minutes: f64) -> f64 {
        self.chances.iter().take((minutes / self.step) as usize + 1).sum::<f64>().min(1.0)
    }

    /// The minutes that a share of all years does not exceed; `None` if they lie beyond the grid.
    pub fn quantile(&self, share: f64) -> Option<f64> {
        let mut sum = 0.0;
        let reached = self.chances.iter().position(|chance| {
            sum += chance;
            sum >= share
        });
        reached.map(|steps| steps as f64 * self.step)
    }
}

/// The chances that one incident costs 0, 1, 2 ... steps. A cost between two steps is shared by both, so that the mean stays.
fn severity(cause: &Cause, step: f64, steps: usize) -> Vec<f64> {
    let mut chances = vec![0.0; steps];
    for cost in &cause.costs {
        let place = cost.minutes.max(0.0) / step;
        for (at, share) in [(place, 1.0 - place.fract()), (place + 1.0, place.fract())] {
            if let Some(chance) = chances.get_mut(at as usize) {
                *chance += cost.chance * share;
            }
        }
    }
    chances
}

/// The loss to a part of a cause's incidents, each with the severity `f`. Their number is Poisson for a known rate, and
/// negative binomial for a counted one.
fn compound(rate: Rate, part: f64, f: &[f64]) -> Vec<f64> {
    let (a, b, log_of_none) = match rate {
        Rate::Between { rate, .. } => (0.0, rate * part, -rate * part * (1.0 - f[0])),
        Rate::Counted { events, years } => {
            let (shape, p) = ((f64::from(events) + 0.5) * part, 1.0 / (1.0 + years));
            (p, (shape - 1.0) * p, shape * libm::log((1.0 - p) / (1.0 - p * f[0])))
        }
    };
    if log_of_none < LOG_MIN {
        let half = compound(rate, part / 2.0, f);
        return sum(&half, &half);
    }
    let costs: Vec<usize> = (1..f.len()).filter(|j| f[*j] > 0.0).collect();
    let mut g = vec![libm::exp(log_of_none)];
    for i in 1..f.len() {
        let terms = costs.iter().take_while(|j| **j <= i).map(|&j| (a + b * j as f64 / i as f64) * f[j] * g[i - j]);
        g.push(terms.sum::<f64>() / (1.0 - a * f[0]));
    }
    g
}

/// The distribution of the sum of two independent losses.
fn sum(a: &[f64], b: &[f64]) -> Vec<f64> {
    (0..a.len()).map(|whole| a.iter().zip(b[..=whole].iter().rev()).map(|(a, b)| a * b).sum()).collect()
}
