//! Yearly downtime, from the frequency of each cause and the minutes of downtime per occurrence.

mod distribution;
mod rate;

pub use distribution::DowntimeDistribution;
pub use rate::Rate;

use crate::stratified_mean::{Mean, Point};
use serde::Serialize;

/// The number of minutes in a year of 365.25 days.
pub const MINUTES_OF_A_YEAR: f64 = 525_960.0;

/// A cause of downtime.
#[derive(Clone, Debug, PartialEq)]
pub struct Cause {
    /// The yearly rate of incidents with this cause.
    pub rate: Rate,
    /// The mean downtime per incident, in minutes.
    pub cost: IntervalEstimate,
    incident_downtimes: Vec<IncidentDowntime>,
}

/// The downtime of one simulated incident. `probability` is the weight of this simulation run among all runs of the
/// same cause.
#[derive(Clone, Copy, Debug, PartialEq)]
struct IncidentDowntime {
    minutes: f64,
    probability: f64,
}

/// An estimate and its 95 % interval.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct IntervalEstimate {
    /// The estimate.
    pub value: f64,
    /// The lower and upper bounds of the interval.
    pub interval: [f64; 2],
}

impl Cause {
    /// Creates a cause from independent simulation runs. `variants` has one entry per kind of incident: the probability
    /// of that kind, and the downtime in minutes of each run that simulated it. The probabilities must sum to 1.
    pub fn from_runs(rate: Rate, variants: &[(f64, Vec<f64>)]) -> Cause {
        let weights: Vec<f64> = variants.iter().map(|(probability, _)| *probability).collect();
        let runs = variants
            .iter()
            .enumerate()
            .flat_map(|(case, (_, runs))| runs.iter().map(move |y| Point { case, y: *y, x: 1.0 }));
        let points: Vec<Point> = runs.collect();
        let downtime = |run: &Point| IncidentDowntime {
            minutes: run.y,
            probability: weights[run.case] / variants[run.case].1.len() as f64,
        };
        let downtimes: Vec<IncidentDowntime> = points.iter().map(downtime).collect();
        let value = downtimes.iter().fold(0.0, |sum, downtime| sum + downtime.probability * downtime.minutes);
        // Incident downtime has a long tail, so the interval is corrected for skewness.
        let interval = Mean::of(&points, &weights).and_then(|mean| mean.interval(0.05)).unwrap_or([value; 2]);
        Cause {
            rate,
            cost: IntervalEstimate { value, interval: interval.map(|end| end.max(0.0)) },
            incident_downtimes: downtimes,
        }
    }

    /// Returns the mean downtime in minutes per year.
    pub fn minutes(&self) -> f64 {
        self.rate.a_year() * self.cost.value
    }

    /// Returns two modified copies of the cause, for estimating uncertainty. In the first copy, the incident rate is
    /// set to a bound of its confidence interval. In the second copy, the downtime per incident is set to a bound of
    /// its own interval. `bound_index` is 0 for the lower bounds and 1 for the upper bounds.
    fn copies_at_confidence_bound(&self, bound_index: usize) -> [Cause; 2] {
        let value = self.cost.interval[bound_index];
        let factor = if self.cost.value > 0.0 { value / self.cost.value } else { 1.0 };
        let downtimes = self
            .incident_downtimes
            .iter()
            .map(|downtime| IncidentDowntime { minutes: downtime.minutes * factor, ..*downtime })
            .collect();
        [
            Cause { rate: Rate::known(self.rate.ends()[bound_index]), ..self.clone() },
            Cause { rate: self.rate, cost: IntervalEstimate { value, ..self.cost }, incident_downtimes: downtimes },
        ]
    }
}

/// Returns the probability that yearly downtime is at most `minutes`.
pub fn chance_to_keep(causes: &[Cause], minutes: f64) -> f64 {
    DowntimeDistribution::up_to(causes, minutes).at_most(minutes)
}

/// Returns the probability that yearly downtime is at most `minutes`, with a confidence interval.
pub fn chance_within(causes: &[Cause], minutes: f64) -> IntervalEstimate {
    evaluate_with_confidence_interval(causes, 1.0, |causes| chance_to_keep(causes, minutes))
}

/// Returns the mean yearly downtime of all causes, in minutes, with its confidence interval.
pub fn minutes_within(causes: &[Cause]) -> IntervalEstimate {
    evaluate_with_confidence_interval(causes, MINUTES_OF_A_YEAR, |causes| {
        causes.iter().fold(0.0, |sum, cause| sum + cause.minutes())
    })
}

/// Returns the `q`-quantile of yearly downtime, in minutes, capped at one year.
pub fn lost_in(causes: &[Cause], q: f64) -> f64 {
    let found = (0..=10).find_map(|size| DowntimeDistribution::up_to(causes, f64::from(1 << (2 * size))).quantile(q));
    found.map_or(MINUTES_OF_A_YEAR, |minutes| minutes.min(MINUTES_OF_A_YEAR))
}

/// Estimates overlapping failures in a group of `members`, such as a quorum. Returns a pair: the number of times per
/// year that `down` members are down at once, and the mean length of such an overlap in minutes.
///
/// Each member fails independently `rate` times a year, for `minutes` on average. The result is a first-order
/// approximation, which assumes that members are rarely down.
pub fn overlaps(down: u32, members: u32, rate: f64, minutes: f64) -> (f64, f64) {
    let unavailability = (rate * minutes / MINUTES_OF_A_YEAR).min(1.0);
    let others =
        (1..down).map(|k| f64::from(members.saturating_sub(k)) / f64::from(k) * unavailability).product::<f64>();
    (f64::from(members) * rate * others, minutes / f64::from(down))
}

/// Evaluates `statistic`, which ranges from 0 to `max`, and computes a confidence interval for it.
///
/// Each cause has two uncertain inputs: its rate and its downtime per incident. One input at a time is set to each
/// bound of its interval, and `statistic` is evaluated again. The root sum of squares of the increases gives the upper
/// margin, and that of the decreases gives the lower margin (Zou and Donner 2008).
fn evaluate_with_confidence_interval(
    causes: &[Cause],
    max: f64,
    statistic: impl Fn(&[Cause]) -> f64,
) -> IntervalEstimate {
    let (value, mut squares) = (statistic(causes), [0.0_f64; 2]);
    for (index, cause) in causes.iter().enumerate() {
        for other in [cause.copies_at_confidence_bound(0), cause.copies_at_confidence_bound(1)]
            .into_iter()
            .flatten()
            .filter(|other| other != cause)
        {
            let change = statistic(&[&causes[..index], &[other], &causes[index + 1..]].concat()) - value;
            squares[usize::from(change > 0.0)] += change * change;
        }
    }
    let interval = [value - squares[0].sqrt(), value + squares[1].sqrt()].map(|end| end.clamp(0.0, max));
    IntervalEstimate { value: value.min(max), interval }
}
