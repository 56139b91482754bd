//! A log-linear histogram of durations, accurate to two significant digits.
//!
//! Below 2 us, buckets are 8 ns wide. Above 2 us, each range from one power of two to the next is split into 128
//! buckets. For values from 1 us to 19 h, a bucket's width is therefore at most 0.8 % of its lower bound. Counts are
//! integers, so merging histograms is exact and independent of order.

use std::error::Error;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::time::SimDuration;

/// The narrowest buckets are 2^3 ns wide.
const MIN_BUCKET_WIDTH_BITS: u32 = 3;

/// Each range from one power of two to the next is split into 2^7 buckets.
const SUB_BUCKET_BITS: u32 = 7;

/// The number of power-of-two ranges above 2 us. The last bucket ends at 2^46 ns (19.5 hours).
const POWER_OF_TWO_RANGES: usize = 35;

/// The total number of buckets. The values below 2 us take as many buckets as two power-of-two ranges, hence the `+ 2`.
const BUCKET_COUNT: usize = (POWER_OF_TWO_RANGES + 2) << SUB_BUCKET_BITS;

/// A histogram of durations, with two significant digits between 1 us and 19 h.
///
/// Larger values are counted in the last bucket. The count, mean, minimum and maximum are exact. Memory grows with the
/// largest value, up to 38 KB.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Sparse", into = "Sparse")]
pub struct Histogram {
    /// The number of values in each bucket. The vector grows by one power-of-two range (128 buckets) at a time, up to
    /// the range that contains `max`. Two histograms of the same values therefore have vectors of the same length.
    counts: Vec<u64>,
    count: u64,
    sum_ns: u128,
    min: SimDuration,
    max: SimDuration,
}

/// A non-empty histogram bucket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bucket {
    /// The inclusive lower bound.
    pub low: SimDuration,
    /// The exclusive upper bound.
    pub high: SimDuration,
    /// The number of values in the bucket.
    pub count: u64,
}

impl Histogram {
    /// Records one value.
    #[inline]
    pub fn record(&mut self, value: SimDuration) {
        self.record_many(value, 1);
    }

    /// Records the same value `n` times.
    #[inline]
    pub fn record_many(&mut self, value: SimDuration, n: u64) {
        if n == 0 {
            return;
        }
        let index = bucket_index(value.as_nanos());
        if index >= self.counts.len() {
            self.grow_to_include(index);
        }
        self.counts[index] += n;
        self.min = if self.count == 0 { value } else { self.min.min(value) };
        self.max = self.max.max(value);
        self.count += n;
        self.sum_ns += u128::from(value.as_nanos()) * u128::from(n);
    }

    #[cold]
    fn grow_to_include(&mut self, index: usize) {
        let doubling_end = ((index >> SUB_BUCKET_BITS) + 1) << SUB_BUCKET_BITS;
        self.counts.resize(doubling_end, 0);
    }

    /// Adds the values of another histogram.
    pub fn merge(&mut self, other: &Self) {
        if other.count == 0 {
            return;
        }
        if other.counts.len() > self.counts.len() {
            self.counts.resize(other.counts.len(), 0);
        }
        for (count, other_count) in self.counts.iter_mut().zip(&other.counts) {
            *count += other_count;
        }
        self.min = if self.count == 0 { other.min } else { self.min.min(other.min) };
        self.max = self.max.max(other.max);
        self.count += other.count;
        self.sum_ns += other.sum_ns;
    }

    /// Removes all values but keeps the allocation.
    pub fn clear(&mut self) {
        let mut counts = std::mem::take(&mut self.counts);
        counts.clear();
        *self = Histogram { counts, ..Histogram::default() };
    }

    /// Returns the number of recorded values.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.count
    }

    /// Returns the mean, rounded down to a nanosecond, or `None` if the histogram is empty.
    #[must_use]
    pub fn mean(&self) -> Option<SimDuration> {
        let mean = self.sum_ns.checked_div(u128::from(self.count))?;
        Some(SimDuration::from_nanos(mean.try_into().expect("a mean is at most the largest value")))
    }

    /// Returns the exact maximum.
    #[must_use]
    pub fn max(&self) -> Option<SimDuration> {
        (self.count > 0).then_some(self.max)
    }

    /// Returns the nearest-rank `q`-quantile as the midpoint of its bucket, or `None` if the histogram is empty.
    ///
    /// `q` ranges from 0 to 1. The result is clamped between the minimum and the maximum. A `q` of 1 gives the exact
    /// maximum.
    #[must_use]
    pub fn quantile(&self, q: f64) -> Option<SimDuration> {
        let rank = ((q * self.count as f64).ceil() as u64).clamp(1, self.count.max(1));
        if rank == self.count && q >= 1.0 {
            return self.max();
        }
        let mut below = 0;
        let first = bucket_index(self.min.as_nanos()); // all buckets below the minimum are empty
        let index = first
            + self.counts.iter().skip(first).position(|&count| {
                below += count;
                below >= rank
            })?;
        Some(bucket_midpoint(index).clamp(self.min, self.max))
    }

    /// Iterates over the non-empty buckets in ascending order.
    pub(crate) fn buckets(&self) -> impl Iterator<Item = Bucket> + '_ {
        let filled = self.counts.iter().enumerate().filter(|&(_, &count)| count > 0);
        filled.map(|(index, &count)| Bucket {
            low: SimDuration::from_nanos(bucket_lower_bound(index)),
            high: SimDuration::from_nanos(bucket_lower_bound(index + 1)),
            count,
        })
    }
}

/// Returns the index of the bucket that holds a value.
#[inline]
fn bucket_index(nanos: u64) -> usize {
    let units = nanos >> MIN_BUCKET_WIDTH_BITS;
    // `doubling` is 0 for values below 2 us, and increases by 1 with each further power of two.
    let doubling = (63 - (units | 1).leading_zeros()).saturating_sub(SUB_BUCKET_BITS);
    let index = ((doubling as usize) << SUB_BUCKET_BITS) + (units >> doubling) as usize;
    index.min(BUCKET_COUNT - 1)
}

fn bucket_midpoint(index: usize) -> SimDuration {
    SimDuration::from_nanos(bucket_lower_bound(index).midpoint(bucket_lower_bound(index + 1) - 1))
}

/// Returns the lower bound of a bucket, in nanoseconds.
fn bucket_lower_bound(index: usize) -> u64 {
    let doubling = (index >> SUB_BUCKET_BITS).saturating_sub(1);
    ((index - (doubling << SUB_BUCKET_BITS)) as u64) << doubling << MIN_BUCKET_WIDTH_BITS
}

/// The serialized form of a histogram, which lists the non-empty buckets as (lower bound, count).
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Sparse {
    min_ns: SimDuration,
    max_ns: SimDuration,
    /// The sum of all values is stored as whole seconds plus remaining nanoseconds, because not every parser supports
    /// 128-bit integers.
    sum_s: u64,
    sum_rest_ns: u64,
    buckets: Vec<(u64, u64)>,
}

const NANOS_PER_S: u128 = 1_000_000_000;

impl From<Histogram> for Sparse {
    fn from(histogram: Histogram) -> Self {
        let whole = histogram.sum_ns / NANOS_PER_S;
        Self {
            min_ns: histogram.min,
            max_ns: histogram.max,
            sum_s: whole.try_into().expect("the sum is below 2^64 s"),
            sum_rest_ns: (histogram.sum_ns % NANOS_PER_S) as u64,
            buckets: histogram.buckets().map(|bucket| (bucket.low.as_nanos(), bucket.count)).collect(),
        }
    }
}

/// An error from deserializing a histogram.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HistogramError {
    /// No bucket begins at this number of nanoseconds.
    NoSuchBucket(u64),
    /// The counts add up to more than 2^64 - 1.
    TooMany,
}

impl fmt::Display for HistogramError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoSuchBucket(low) => write!(f, "no histogram bucket starts at {low} ns"),
            Self::TooMany => write!(f, "the histogram counts add up to more than 2^64 - 1"),
        }
    }
}

impl Error for HistogramError {}

impl TryFrom<Sparse> for Histogram {
    type Error = HistogramError;

    fn try_from(stored: Sparse) -> Result<Self, HistogramError> {
        let mut histogram = Self {
            sum_ns: u128::from(stored.sum_s) * NANOS_PER_S + u128::from(stored.sum_rest_ns),
            min: stored.min_ns,
            max: stored.max_ns,
            ..Self::default()
        };
        for (low, count) in stored.buckets {
            let index = bucket_index(low);
            if bucket_lower_bound(index) != low {
                return Err(HistogramError::NoSuchBucket(low));
            }
            histogram.count = histogram.count.checked_add(count).ok_or(HistogramError::TooMany)?;
            if index >= histogram.counts.len() {
                histogram.grow_to_include(index);
            }
            histogram.counts[index] += count;
        }
        Ok(histogram)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn histogram_of(values: impl IntoIterator<Item = u64>) -> Histogram {
        let mut histogram = Histogram::default();
        for value in values {
            histogram.record(SimDuration::from_nanos(value));
        }
        histogram
    }

    /// Returns the powers of three and nearby values, up to 10 h.
    fn sample_values() -> impl Iterator<Item = u64> {
        (0..28).map(|n| 3_u64.pow(n)).flat_map(|x| [x - 1, x, x + 1, x * 2]).filter(|&x| x < 36_000_000_000_000)
    }

    #[test]
    fn bucket_bounds_contain_each_value() {
        for value in sample_values() {
            let index = bucket_index(value);
            assert!(bucket_lower_bound(index) <= value && value < bucket_lower_bound(index + 1), "{value}");
        }
        assert!((1..BUCKET_COUNT).all(|index| bucket_index(bucket_lower_bound(index)) == index
            && bucket_index(bucket_lower_bound(index) - 1) == index - 1));
    }

    #[test]
    fn buckets_are_narrower_than_one_percent() {
        for value in sample_values().filter(|&value| value >= 1_000) {
            let index = bucket_index(value);
            assert!((bucket_lower_bound(index + 1) - bucket_lower_bound(index)) * 100 < value, "{value}");
        }
    }

    #[test]
    fn quantiles_are_accurate_to_two_digits() {
        let histogram = histogram_of((1..=1_000).map(|ms| ms * 1_000_000));
        for (q, ms) in [(0.5, 500.0), (0.95, 950.0), (0.99, 990.0), (0.001, 1.0)] {
            let found = histogram.quantile(q).expect("values").as_secs_f64() * 1e3;
            assert!((found / ms - 1.0).abs() < 0.005, "{q}: {found}");
        }
        assert_eq!(histogram.quantile(1.0), Some(SimDuration::from_millis(1_000)));
        assert_eq!(histogram.mean(), Some(SimDuration::from_nanos(500_500_000)));
    }

    #[test]
    fn empty_histogram_has_no_quantile() {
        let empty = Histogram::default();
        assert_eq!((empty.quantile(0.5), empty.mean(), empty.max()), (None, None, None));
    }

    #[test]
    fn merging_is_exact_in_any_order() {
        let (low, high) = (histogram_of(0..500), histogram_of(sample_values()));
        let mut merged = low.clone();
        merged.merge(&high);
        let mut reversed = high.clone();
        reversed.merge(&low);
        reversed.merge(&Histogram::default());
        assert_eq!(merged, reversed);
        assert_eq!(merged, histogram_of((0..500).chain(sample_values())));
    }

    #[test]
    fn out_of_range_value_goes_to_last_bucket() {
        let histogram = histogram_of([u64::MAX, 1_000]);
        assert_eq!(histogram.max(), Some(SimDuration::MAX));
        assert_eq!(histogram.counts.len(), BUCKET_COUNT);
        assert_eq!(histogram.buckets().map(|bucket| bucket.count).sum::<u64>(), 2);
    }

    #[test]
    fn serialized_form_round_trips_and_rejects_invalid_buckets() {
        let histogram = histogram_of(sample_values());
        assert_eq!(Histogram::try_from(Sparse::from(histogram.clone())), Ok(histogram));
        let stored = |buckets| Sparse {
            min_ns: SimDuration::ZERO,
            max_ns: SimDuration::ZERO,
            sum_s: 0,
            sum_rest_ns: 0,
            buckets,
        };
        assert_eq!(Histogram::try_from(stored(vec![(9, 1)])), Err(HistogramError::NoSuchBucket(9)));
        assert_eq!(Histogram::try_from(stored(vec![(8, u64::MAX), (8, 1)])), Err(HistogramError::TooMany));
    }
}
