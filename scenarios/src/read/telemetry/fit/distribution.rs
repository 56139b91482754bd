//! Represents a measured distribution of durations by its quantiles. More quantiles are stored for the tail than for
//! the body.

use super::format::format_as_millis;
use crate::read::telemetry::metrics::Latency;

/// The probabilities at which quantiles are stored. Values between them are interpolated linearly.
pub(super) const QUANTILE_LEVELS: [f64; 21] = [
    0.0, 0.02, 0.1, 0.25, 0.4, 0.5, 0.6, 0.65, 0.7, 0.75, 0.8, 0.85, 0.9, 0.93, 0.95, 0.97, 0.98, 0.99, 0.995, 0.999,
    1.0,
];
/// The shortest service time that a distribution may contain, in seconds.
const SERVICE_SECONDS_MIN: f64 = 1e-6;
/// The longest service time, in seconds. A derived timeout is twice the longest time, and may be at most one hour.
const SERVICE_SECONDS_MAX: f64 = 1800.0;
/// The fraction of a measured time that [`subtract_delay`] always keeps.
const REMAINING_FRACTION_MIN: f64 = 0.1;

/// A measured duration in seconds, and the number of requests that it represents.
pub(super) type WeightedSample = (f64, f64);

/// The quantile at each of [`QUANTILE_LEVELS`], in seconds and in ascending order.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Distribution(pub [f64; QUANTILE_LEVELS.len()]);

impl Distribution {
    /// Fits a distribution to weighted samples. Returns `None` if there are none.
    pub fn from_samples(mut samples: Vec<WeightedSample>) -> Option<Self> {
        samples.retain(|(_, weight)| *weight > 0.0);
        samples.sort_by(|one, other| one.0.total_cmp(&other.0));
        let (longest, mut total) = (samples.last()?.0, 0.0);
        let mut middle_of = |weight: f64| {
            total += weight;
            total - weight / 2.0
        };
        let ranks: Vec<f64> = samples.iter().map(|(_, weight)| middle_of(*weight)).collect();
        let mut values = QUANTILE_LEVELS.map(|level| match ranks.partition_point(|rank| *rank < level * total) {
            0 => samples[0].0,
            next if next == ranks.len() => longest,
            next => interpolate((ranks[next - 1], samples[next - 1].0), (ranks[next], samples[next].0), level * total),
        });
        // Choose the maximum such that the last quantile interval has the same mean as the samples in that interval.
        // Using the longest sample would let a single outlier stretch the whole interval.
        let [.., below, top] = &mut values;
        if let Some(tail) = mean(&samples[samples.partition_point(|(value, _)| *value <= *below)..]) {
            *top = longest.min(2.0 * tail - *below);
        }
        Some(Self::from_quantiles(values))
    }

    /// Fits a distribution to a histogram's buckets and mean. If the histogram has no buckets, the result is
    /// exponential.
    pub fn from_histogram(latency: &Latency) -> Option<Self> {
        let Some(&(last, _)) = latency.buckets.last() else {
            let mean = latency.mean_seconds?;
            return Some(
                Self::from_quantiles(QUANTILE_LEVELS.map(|level| -libm::log(1.0 - level.min(0.9996))))
                    .scaled_to_mean(mean),
            );
        };
        let mut points = [&[(0.0, 0.0)], &latency.buckets[..]].concat();
        let Some(mean) = latency.mean_seconds else {
            points.push((2.0 * last, 1.0));
            return Some(Self::from_buckets(&points, 1.0));
        };
        // The requests above the last bucket bound have unknown times. Choose their upper bound such that the
        // distribution has the measured mean.
        let inside: f64 = points.windows(2).map(|it| (it[1].1 - it[0].1) * it[0].0.midpoint(it[1].0)).sum();
        let beyond = (1.0 - points[points.len() - 1].1).max(1e-9);
        points.push((
            (2.0 * (mean - inside) / beyond - last).clamp(1.5 * last, SERVICE_SECONDS_MAX.max(1.5 * last)),
            1.0,
        ));
        let (mut low, mut high) = (0.05_f64, 200.0_f64);
        for _ in 0..30 {
            let skew = (low * high).sqrt();
            *(if Self::from_buckets(&points, skew).mean() > mean { &mut low } else { &mut high }) = skew;
        }
        Some(Self::from_buckets(&points, low).scaled_to_mean(mean))
    }

    /// Builds a distribution by interpolating within histogram buckets. Each of `points` is a bucket's upper bound and
    /// the fraction of requests up to that bound. A `skew` above 1 moves the values toward the lower end of each
    /// bucket.
    fn from_buckets(points: &[(f64, f64)], skew: f64) -> Self {
        Self::from_quantiles(QUANTILE_LEVELS.map(|level| {
            let upper = points.iter().position(|(_, cumulative)| *cumulative >= level && *cumulative > 0.0);
            let upper = upper.unwrap_or(points.len() - 1).max(1);
            let ((low, below), (high, cumulative)) = (points[upper - 1], points[upper]);
            low + (high - low) * libm::pow(((level - below) / (cumulative - below)).clamp(0.0, 1.0), skew)
        }))
    }

    /// Returns the weighted mixture of several distributions.
    pub fn mixture<'d>(parts: impl IntoIterator<Item = (f64, &'d Distribution)>) -> Option<Self> {
        const SLICES: u32 = 8;
        let mut samples = Vec::new();
        for (weight, part) in parts {
            for (levels, slice) in
                QUANTILE_LEVELS.windows(2).flat_map(|levels| (0..SLICES).map(move |slice| (levels, slice)))
            {
                let width = (levels[1] - levels[0]) / f64::from(SLICES);
                samples.push((part.quantile(levels[0] + width * (f64::from(slice) + 0.5)), weight * width));
            }
        }
        let mean = mean(&samples)?;
        Some(Self::from_samples(samples)?.scaled_to_mean(mean))
    }

    /// Creates a distribution from quantile values. The values are clamped to the valid range of service times, and a
    /// value below its predecessor is raised to match it.
    pub fn from_quantiles(values: [f64; QUANTILE_LEVELS.len()]) -> Self {
        let mut lower_bound = SERVICE_SECONDS_MIN;
        Self(values.map(|value| {
            lower_bound = lower_bound.max(value).min(SERVICE_SECONDS_MAX);
            lower_bound
        }))
    }

    /// Returns the quantile at a probability from 0 to 1.
    pub fn quantile(&self, level: f64) -> f64 {
        let upper = QUANTILE_LEVELS.partition_point(|stored| *stored < level).clamp(1, QUANTILE_LEVELS.len() - 1);
        interpolate((QUANTILE_LEVELS[upper - 1], self.0[upper - 1]), (QUANTILE_LEVELS[upper], self.0[upper]), level)
    }

    pub fn mean(&self) -> f64 {
        let intervals = QUANTILE_LEVELS.windows(2).zip(self.0.windows(2));
        intervals.map(|(levels, values)| (levels[1] - levels[0]) * values[0].midpoint(values[1])).sum()
    }

    /// Scales the distribution to another mean.
    pub fn scaled_to_mean(&self, mean: f64) -> Self {
        let factor = mean / self.mean();
        Self::from_quantiles(self.0.map(|value| value * factor))
    }

    /// Returns the distribution that results from removing some of the requests. `kept[i]` is the fraction of all
    /// original requests that remains between the quantiles `i` and `i + 1`. Returns `None` if no request remains.
    pub fn reweighted(&self, kept: &[f64]) -> Option<Self> {
        let total: f64 = kept.iter().sum();
        let last = kept.iter().rposition(|fraction| *fraction > 0.0)?;
        Some(Self::from_quantiles(QUANTILE_LEVELS.map(|level| {
            let (mut interval, mut rest) = (0, level * total);
            while interval < last && (rest > kept[interval] || kept[interval] == 0.0) {
                rest -= kept[interval];
                interval += 1;
            }
            interpolate((0.0, self.0[interval]), (kept[interval], self.0[interval + 1]), rest.min(kept[interval]))
        })))
    }

    /// Shifts every value by `seconds`, which may be negative.
    pub fn shifted_by(&self, seconds: f64) -> Self {
        Self::from_quantiles(self.0.map(|value| subtract_delay(value, -seconds)))
    }

    /// Formats the distribution as in a scenario file, such as `empirical(1ms: 0%, 5ms: 100%)`.
    pub fn to_scenario_syntax(&self) -> String {
        let mut points: Vec<(String, f64)> = Vec::new();
        for (value, level) in self.0.iter().map(|value| format_as_millis(*value)).zip(QUANTILE_LEVELS) {
            // The values in `empirical(...)` must be strictly ascending, so merge equal values and keep the highest
            // percentage. The first value is the minimum and must stay at 0%.
            let is_start = points.len() == 1;
            match points.last_mut() {
                Some((last, _)) if *last == value && is_start => {}
                Some((last, cumulative)) if *last == value => *cumulative = level,
                _ => points.push((value, level)),
            }
        }
        if let [(constant, _)] = &points[..] {
            return constant.clone();
        }
        let percent = |level: f64| (level * 1000.0).round() / 10.0;
        let points: Vec<String> =
            points.iter().map(|(value, level)| format!("{value}: {}%", percent(*level))).collect();
        format!("empirical({})", points.join(", "))
    }
}

/// Returns the weighted mean, or `None` if the total weight is zero.
pub(super) fn mean(samples: &[WeightedSample]) -> Option<f64> {
    let total: f64 = samples.iter().map(|(_, weight)| weight).sum();
    (total > 0.0).then(|| samples.iter().map(|(value, weight)| value * weight).sum::<f64>() / total)
}

/// Subtracts `delay` from a measured time, because the simulation adds that delay again. The result is at least
/// [`REMAINING_FRACTION_MIN`] of the measured time.
pub(super) fn subtract_delay(seconds: f64, delay: f64) -> f64 {
    (seconds - delay).max(seconds * REMAINING_FRACTION_MIN)
}

fn interpolate((left, low): (f64, f64), (right, high): (f64, f64), at: f64) -> f64 {
    if right > left { low + (high - low) * (at - left) / (right - left) } else { high }
}
