//! Time-weighted averages of a gauge, such as a queue length or the number of Ready nodes.

use serde::{Deserialize, Serialize};

use crate::time::SimTime;

/// The time-weighted average of a piecewise constant value.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct TimeAverage {
    start: SimTime,
    changed: SimTime,
    value: f64,
    /// The integral of `value` over time in seconds, from `start` to `changed`.
    area: f64,
    min: f64,
    max: f64,
}

impl TimeAverage {
    /// Creates an average that begins at `start` with the initial `value`.
    #[must_use]
    pub fn new(start: SimTime, value: f64) -> Self {
        Self { start, changed: start, value, area: 0.0, min: value, max: value }
    }

    /// Changes the value to `value` at time `now`.
    ///
    /// # Panics
    /// If `now` is before the last change.
    #[inline]
    pub fn set(&mut self, now: SimTime, value: f64) {
        self.area += self.value * (now - self.changed).as_secs_f64();
        self.changed = now;
        self.value = value;
        self.min = self.min.min(value);
        self.max = self.max.max(value);
    }

    /// Adds `change` to the value at time `now`. `change` may be negative.
    ///
    /// # Panics
    /// If `now` is before the last change.
    #[inline]
    pub fn add(&mut self, now: SimTime, change: f64) {
        self.set(now, self.value + change);
    }

    /// Restarts the average at `now` with the current value, for example at the end of a warm-up.
    pub fn restart(&mut self, now: SimTime) {
        *self = Self::new(now, self.value);
    }

    /// Returns the current value.
    #[must_use]
    pub fn value(&self) -> f64 {
        self.value
    }

    /// Returns the average from the start to `now`, or the current value if no time has passed.
    ///
    /// # Panics
    /// If `now` is before the last change.
    #[must_use]
    pub fn mean(&self, now: SimTime) -> f64 {
        let span = (now - self.start).as_secs_f64();
        if span == 0.0 {
            return self.value;
        }
        (self.area + self.value * (now - self.changed).as_secs_f64()) / span
    }

    /// Returns the minimum value. A value counts even if it was replaced at the instant when it was set.
    #[must_use]
    pub fn min(&self) -> f64 {
        self.min
    }

    /// Returns the maximum value. A value counts even if it was replaced at the instant when it was set.
    #[must_use]
    #[cfg(test)]
    pub(crate) fn max(&self) -> f64 {
        self.max
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::SimDuration;

    fn at_secs(seconds: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(seconds)
    }

    #[test]
    fn values_are_weighted_by_duration() {
        let mut queue = TimeAverage::new(at_secs(0), 0.0);
        queue.add(at_secs(10), 2.0);
        queue.add(at_secs(15), -1.0);
        assert_eq!(queue.mean(at_secs(20)), (2.0 * 5.0 + 1.0 * 5.0) / 20.0);
        assert_eq!((queue.min(), queue.max(), queue.value()), (0.0, 2.0, 1.0));
    }

    #[test]
    fn restart_discards_warm_up() {
        let mut queue = TimeAverage::new(at_secs(0), 9.0);
        queue.set(at_secs(10), 1.0);
        queue.restart(at_secs(10));
        assert_eq!((queue.mean(at_secs(10)), queue.mean(at_secs(30)), queue.max()), (1.0, 1.0, 1.0));
    }
}
