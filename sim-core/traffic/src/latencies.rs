//! A compact latency histogram. One is kept per time window for every traffic source and service-to-service call. The
//! histogram of `sim_kernel` would need 20 times as much memory.

use sim_kernel::SimDuration;

/// Each range between two powers of two is split into 2^5 buckets. A bucket's width is therefore 1.6 to 3.1 % of the
/// values in it.
const SUB_BUCKET_BITS: u32 = 5;

/// A distribution of latencies. Count, mean, minimum and maximum are exact; quantiles are interpolated within buckets
/// that are at most 3.1 % wide.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Latencies {
    /// The number of the bucket whose count is in `bucket_counts[0]`. Only the buckets from the power of two below
    /// `min` to the power of two above `max` are stored.
    first_bucket: usize,
    bucket_counts: Vec<u64>,
    count: u64,
    sum_ns: u128,
    min: SimDuration,
    max: SimDuration,
}

impl Latencies {
    /// Records one latency.
    #[inline(always)]
    pub(crate) fn record(&mut self, value: SimDuration) {
        self.record_times(value, 1);
    }

    /// Records the same latency for `count` requests.
    #[inline(always)]
    pub(crate) fn record_times(&mut self, value: SimDuration, count: u64) {
        if self.count == 0 || value < self.min || value > self.max {
            self.extend_range(value, value);
        }
        self.bucket_counts[bucket_of(value) - self.first_bucket] += count;
        self.count += count;
        self.sum_ns += u128::from(value.as_nanos()) * u128::from(count);
    }

    /// Adds the latencies recorded in `other`.
    pub(crate) fn merge(&mut self, other: &Self) {
        if other.count == 0 {
            return;
        }
        self.extend_range(other.min, other.max);
        for (bucket, other_count) in
            self.bucket_counts[other.first_bucket - self.first_bucket..].iter_mut().zip(&other.bucket_counts)
        {
            *bucket += other_count;
        }
        self.count += other.count;
        self.sum_ns += other.sum_ns;
    }

    /// Returns a histogram of the values added since the earlier copy `before`. Its minimum and maximum are only as
    /// accurate as a bucket's width.
    pub(crate) fn added_since(mut self, before: &Self) -> Self {
        if before.count == 0 {
            return self;
        }
        for (bucket, other_count) in
            self.bucket_counts[before.first_bucket - self.first_bucket..].iter_mut().zip(&before.bucket_counts)
        {
            *bucket -= other_count;
        }
        let mut added = Self::default();
        let (Some((min, ..)), Some((_, max, _))) = (self.buckets().next(), self.buckets().last()) else { return added };
        added.extend_range(min, max);
        let counts = &self.bucket_counts[added.first_bucket - self.first_bucket..];
        added.bucket_counts.iter_mut().zip(counts).for_each(|(added, count)| *added = *count);
        Self { count: self.count - before.count, sum_ns: self.sum_ns - before.sum_ns, ..added }
    }

    /// Adds `count` values with the same distribution as the histogram `sample`, which must not be empty. The values
    /// are chosen by systematic sampling. `uniform` is the random offset for that sampling, from 0 to 1.
    pub(crate) fn add_extrapolated(&mut self, sample: &Self, count: u64, uniform: f64) {
        if count == 0 {
            return;
        }
        if self.count == 0 || sample.min < self.min || sample.max > self.max {
            self.extend_range(sample.min, sample.max);
        }
        let ratio = count as f64 / sample.count as f64;
        let (mut sampled, mut added) = (0, 0);
        for (bucket, &other_count) in
            self.bucket_counts[sample.first_bucket - self.first_bucket..].iter_mut().zip(&sample.bucket_counts)
        {
            if other_count > 0 {
                sampled += other_count;
                let cumulative_count = ((sampled as i64 as f64 * ratio + uniform) as i64 as u64).min(count);
                let cumulative_count = if sampled == sample.count { count } else { cumulative_count };
                *bucket += cumulative_count - std::mem::replace(&mut added, cumulative_count);
            }
        }
        self.count += count;
        self.sum_ns += (sample.sum_ns as f64 * ratio) as u128;
    }

    /// Returns the number of recorded latencies.
    pub fn count(&self) -> u64 {
        self.count
    }

    /// Returns the mean, or `None` if there are no values.
    pub fn mean(&self) -> Option<SimDuration> {
        Some(SimDuration::from_nanos(self.sum_ns.checked_div(u128::from(self.count))? as u64))
    }

    /// Returns the `q`-quantile, for `q` from 0 to 1, or `None` if there are no values.
    pub fn quantile(&self, q: f64) -> Option<SimDuration> {
        let mut rank = q.clamp(0.0, 1.0) * self.count as f64;
        for (low, high, count) in self.buckets() {
            if rank <= count {
                return Some(low + (high - low).scaled(rank / count));
            }
            rank -= count;
        }
        None
    }

    /// Returns the fraction of values at or below `limit`, or `None` if there are no values.
    pub fn share_at_most(&self, limit: SimDuration) -> Option<f64> {
        let within = self.buckets().take_while(|&(low, ..)| low <= limit).fold(0.0, |sum, (low, high, count)| {
            let part = if high <= limit { 1.0 } else { (limit - low).as_secs_f64() / (high - low).as_secs_f64() };
            sum + count * part
        });
        (self.count > 0).then(|| within / self.count as f64)
    }

    /// Iterates over the bounds and counts of the non-empty buckets.
    pub fn buckets(&self) -> impl Iterator<Item = (SimDuration, SimDuration, f64)> {
        let filled = (self.first_bucket..).zip(&self.bucket_counts).filter(|&(_, &count)| count > 0);
        filled.map(|(bucket, &count)| {
            (bucket_lower_bound(bucket).max(self.min), bucket_lower_bound(bucket + 1).min(self.max), count as f64)
        })
    }

    #[cold]
    fn extend_range(&mut self, min: SimDuration, max: SimDuration) {
        let doubling_of = |value| bucket_of(value) >> SUB_BUCKET_BITS << SUB_BUCKET_BITS;
        if self.count == 0 {
            (self.first_bucket, self.min) = (doubling_of(min), min);
        }
        (self.min, self.max) = (self.min.min(min), self.max.max(max));
        let first = doubling_of(self.min);
        let length = doubling_of(self.max) + (1 << SUB_BUCKET_BITS) - first;
        self.bucket_counts.reserve_exact(length - self.bucket_counts.len());
        self.bucket_counts.resize(length, 0);
        self.bucket_counts.rotate_right(self.first_bucket - first);
        self.first_bucket = first;
    }
}

#[inline]
fn bucket_of(value: SimDuration) -> usize {
    let doubling = (value.as_nanos() | 1).ilog2().saturating_sub(SUB_BUCKET_BITS);
    ((doubling as usize) << SUB_BUCKET_BITS) + (value.as_nanos() >> doubling) as usize
}

fn bucket_lower_bound(bucket: usize) -> SimDuration {
    let doubling = (bucket >> SUB_BUCKET_BITS).saturating_sub(1);
    SimDuration::from_nanos(((bucket - (doubling << SUB_BUCKET_BITS)) as u64).saturating_mul(1 << doubling))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn from_millis(millis: impl Iterator<Item = u64>) -> Latencies {
        let mut latencies = Latencies::default();
        millis.for_each(|value| latencies.record(SimDuration::from_millis(value)));
        latencies
    }

    #[test]
    fn merging_equals_recording_in_any_order() {
        let mut merged = from_millis(500..=1000);
        merged.merge(&from_millis(0..500));
        assert_eq!(merged, from_millis((0..=1000).rev()));
    }

    #[test]
    fn quantiles_are_interpolated_and_the_extremes_are_exact() {
        let latencies = from_millis(1..=1000);
        assert!((latencies.quantile(0.95).unwrap().as_secs_f64() - 0.95).abs() < 0.002);
        assert!((latencies.share_at_most(SimDuration::from_millis(700)).unwrap() - 0.7).abs() < 0.002);
        assert_eq!(latencies.quantile(0.0), Some(SimDuration::from_millis(1)));
        assert_eq!(latencies.quantile(1.0), Some(SimDuration::from_secs(1)));
        assert_eq!(Latencies::default().quantile(0.5), None);
    }
}
