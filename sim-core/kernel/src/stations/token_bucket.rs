//! A token bucket rate limiter, as used by client-go and the EC2 API.
//!
//! The bucket's content is stored as an integer number of *units*, which are fractions of a token. Rounding errors
//! therefore cannot accumulate. For a rate of `tokens` per `period`, one token is `period.as_nanos()` units, and each
//! nanosecond adds `tokens` units.

use crate::time::{SimDuration, SimTime};

/// A token bucket that refills at a constant rate and holds at most `burst` tokens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TokenBucket {
    /// The refill rate in units per nanosecond. A unit is the fraction `1 / units_per_token` of a token.
    refill_units_per_ns: u64,
    /// The number of integer units into which one token is divided. It equals the refill period in nanoseconds.
    units_per_token: u64,
    /// The burst size in tokens, times `units_per_token`.
    capacity_units: i128,
    /// The available tokens, times `units_per_token`. Negative if `reserve` has handed out tokens in advance.
    available_units: i128,
    refilled_at: SimTime,
    taken: u64,
    refused: u64,
}

impl TokenBucket {
    /// Creates a full bucket that refills evenly with `tokens` per `period` and holds at most `burst` tokens.
    ///
    /// # Panics
    /// If `tokens`, `period` or `burst` is zero.
    #[must_use]
    pub fn new(tokens: u64, period: SimDuration, burst: u64) -> Self {
        assert!(tokens > 0 && period > SimDuration::ZERO && burst > 0, "tokens, period and burst must be positive");
        let units_per_token = period.as_nanos();
        let capacity = i128::from(burst) * i128::from(units_per_token);
        Self {
            refill_units_per_ns: tokens,
            units_per_token,
            capacity_units: capacity,
            available_units: capacity,
            refilled_at: SimTime::ZERO,
            taken: 0,
            refused: 0,
        }
    }

    /// Creates a full bucket that refills at `rate` tokens per second, rounded to 10^-6, and holds at most `burst`
    /// tokens.
    ///
    /// # Panics
    /// If `rate` rounds to zero, or `burst` is zero.
    #[must_use]
    pub fn per_second(rate: f64, burst: u64) -> Self {
        Self::new((rate * 1e6).round() as u64, SimDuration::from_secs(1_000_000), burst)
    }

    /// Takes one token.
    ///
    /// # Errors
    /// If the bucket is empty, returns the time at which a token will be available.
    ///
    /// # Panics
    /// If `now` is earlier than in the previous call.
    #[inline]
    pub fn take(&mut self, now: SimTime) -> Result<(), SimTime> {
        self.take_many(now, 1)
    }

    /// Takes `tokens` tokens, either all or none.
    ///
    /// # Errors
    /// If there are too few tokens, returns the time at which there will be enough, assuming no other caller takes any.
    /// Returns [`SimTime::MAX`] if `tokens` exceeds the burst.
    ///
    /// # Panics
    /// If `now` is earlier than in the previous call.
    pub fn take_many(&mut self, now: SimTime, tokens: u64) -> Result<(), SimTime> {
        self.refill(now);
        let units = self.tokens_to_units(tokens);
        if units <= self.available_units {
            self.available_units -= units;
            self.taken += tokens;
            return Ok(());
        }
        self.refused += 1;
        Err(if units > self.capacity_units { SimTime::MAX } else { self.time_when_available(units) })
    }

    /// Reserves one token and returns the time at which it is available. If the bucket is empty, that time is in the
    /// future.
    ///
    /// # Panics
    /// If `now` is earlier than in the previous call.
    pub fn reserve(&mut self, now: SimTime) -> SimTime {
        self.refill(now);
        let units = self.tokens_to_units(1);
        let available_at = if units <= self.available_units { now } else { self.time_when_available(units) };
        self.available_units -= units;
        self.taken += 1;
        available_at
    }

    /// Returns the number of whole tokens available at `now`.
    ///
    /// # Panics
    /// If `now` is earlier than in the previous call.
    #[must_use]
    pub fn tokens(&self, now: SimTime) -> u64 {
        let mut bucket = *self;
        bucket.refill(now);
        (bucket.available_units.max(0) / i128::from(self.units_per_token)) as u64
    }

    /// Returns the number of tokens taken or reserved.
    #[must_use]
    pub fn taken(&self) -> u64 {
        self.taken
    }

    /// Returns the number of calls to `take` and `take_many` that failed for lack of tokens.
    #[must_use]
    #[cfg(test)]
    pub(crate) fn refused(&self) -> u64 {
        self.refused
    }

    #[inline]
    fn refill(&mut self, now: SimTime) {
        let gained = i128::from((now - self.refilled_at).as_nanos()) * i128::from(self.refill_units_per_ns);
        self.available_units = (self.available_units + gained).min(self.capacity_units);
        self.refilled_at = now;
    }

    fn tokens_to_units(&self, tokens: u64) -> i128 {
        i128::from(tokens) * i128::from(self.units_per_token)
    }

    /// Returns the time at which the bucket will have refilled to hold `units`, rounded up to a nanosecond.
    fn time_when_available(&self, units: i128) -> SimTime {
        let deficit = (units - self.available_units).unsigned_abs();
        let nanos = deficit.div_ceil(u128::from(self.refill_units_per_ns));
        let wait = SimDuration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX));
        if SimTime::MAX - self.refilled_at < wait { SimTime::MAX } else { self.refilled_at + wait }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at_ms(millis: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_millis(millis)
    }

    #[test]
    fn bucket_allows_burst_then_limits_rate() {
        let mut bucket = TokenBucket::new(5, SimDuration::from_secs(1), 3);
        assert_eq!([0, 0, 0].map(|ms| bucket.take(at_ms(ms))), [Ok(()); 3]);
        assert_eq!(bucket.take(at_ms(50)), Err(at_ms(200)));
        assert_eq!(bucket.take(at_ms(200)), Ok(()));
        assert_eq!((bucket.tokens(at_ms(10_000)), bucket.taken(), bucket.refused()), (3, 4, 1));
    }

    #[test]
    fn reservations_are_served_in_order() {
        let mut bucket = TokenBucket::per_second(10.0, 1);
        assert_eq!([0, 0, 0].map(|ms| bucket.reserve(at_ms(ms))), [at_ms(0), at_ms(100), at_ms(200)]);
        assert_eq!(bucket.take(at_ms(250)), Err(at_ms(300)));
    }

    #[test]
    fn refill_does_not_drift_with_fractional_interval() {
        // The wait for a token is rounded up to a nanosecond, and the bucket keeps refilling in that extra time. With a
        // burst of 1, the bucket would overflow and lose that refill, so the burst is 2.
        let mut bucket = TokenBucket::new(3, SimDuration::from_secs(1), 2);
        let mut now = SimTime::ZERO;
        assert_eq!(bucket.take(now), Ok(()));
        for _ in 0..3_000 {
            assert_eq!(bucket.take(now), Ok(()));
            now = bucket.take(now).expect_err("the bucket held only one token");
        }
        // 3,000 tokens take 1,000 s. Rounding up the last wait adds at most 1 ns.
        assert!((now - at_ms(1_000_000)).as_nanos() <= 1, "{now}");
    }

    #[test]
    fn request_above_burst_never_succeeds() {
        let mut bucket = TokenBucket::per_second(1e-6, 2);
        assert_eq!(bucket.take_many(SimTime::ZERO, 3), Err(SimTime::MAX));
        assert_eq!(bucket.take_many(SimTime::ZERO, 2), Ok(()));
        assert_eq!(bucket.take(SimTime::MAX), Ok(()));
    }
}
