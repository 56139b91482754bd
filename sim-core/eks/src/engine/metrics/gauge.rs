//! Gauges: values that change in steps. A gauge gives a time-weighted average over the whole run, and one for each
//! fixed time window.

use sim_kernel::{SimDuration, SimTime};

/// A value that changes in steps over time, with its time-weighted statistics.
#[derive(Clone, Debug)]
pub struct Gauge {
    value: f64,
    updated_at: SimTime,
    counted_from: SimTime,
    /// The integral since the end of the warm-up: the value multiplied by time in nanoseconds.
    integral: f64,
    window: SimDuration,
    /// The integral over each window: the value multiplied by time in nanoseconds.
    window_integrals: Vec<f64>,
    min_value: f64,
    max_value: f64,
}

impl Gauge {
    /// Creates a gauge with the initial `value`. The time windows have the length `window` and start at time zero. The
    /// overall average covers the time from `counted_from`.
    pub fn new(value: f64, window: SimDuration, counted_from: SimTime) -> Self {
        Gauge {
            value,
            updated_at: SimTime::ZERO,
            counted_from,
            integral: 0.0,
            window,
            window_integrals: Vec::new(),
            min_value: f64::INFINITY,
            max_value: 0.0,
        }
    }

    /// Returns the current value.
    pub fn value(&self) -> f64 {
        self.value
    }

    /// Sets the gauge to `value` from `now` on.
    pub fn set(&mut self, now: SimTime, value: f64) {
        self.accumulate(now);
        self.value = value;
    }

    /// Adds `delta` to the value.
    pub fn add(&mut self, now: SimTime, delta: f64) {
        self.set(now, self.value + delta);
    }

    /// Returns the average from the end of the warm-up to `end`, or the current value if no time has passed.
    pub fn compute_average(&mut self, end: SimTime) -> f64 {
        self.accumulate(end);
        let counted = to_nanos_f64(end.saturating_since(self.counted_from));
        if counted > 0.0 { self.integral / counted } else { self.value }
    }

    /// Returns the minimum after the warm-up, ignoring values that lasted for zero time.
    pub fn compute_min(&mut self, end: SimTime) -> f64 {
        self.accumulate(end);
        self.min_value.min(self.value)
    }

    /// Returns the maximum after the warm-up, ignoring values that lasted for zero time. Values must not be negative.
    pub fn compute_max(&mut self, end: SimTime) -> f64 {
        self.accumulate(end);
        self.max_value.max(self.value)
    }

    /// Returns the average value in each time window up to `end`. The last window is shorter if `end` falls inside it.
    pub fn compute_window_averages(&mut self, end: SimTime) -> Vec<Option<f64>> {
        self.accumulate(end);
        let length = self.window.as_nanos();
        let mut averages = Vec::with_capacity(self.window_integrals.len());
        for (index, integral) in self.window_integrals.iter().enumerate() {
            let start = index as u64 * length;
            let covered = end.as_nanos().saturating_sub(start).min(length);
            averages.push((covered > 0).then(|| integral / covered as f64));
        }
        averages
    }

    /// Adds the time since the last change to the integrals.
    fn accumulate(&mut self, now: SimTime) {
        if now <= self.updated_at {
            return;
        }
        let counted = to_nanos_f64(now.saturating_since(self.counted_from.max(self.updated_at)));
        if counted > 0.0 {
            self.integral += self.value * counted;
            self.min_value = self.min_value.min(self.value);
            self.max_value = self.max_value.max(self.value);
        }
        let length = self.window.as_nanos();
        let mut from = self.updated_at.as_nanos();
        while from < now.as_nanos() {
            let index = (from / length) as usize;
            let to = ((index as u64 + 1) * length).min(now.as_nanos());
            if self.window_integrals.len() <= index {
                self.window_integrals.resize(index + 1, 0.0);
            }
            self.window_integrals[index] += self.value * (to - from) as f64;
            from = to;
        }
        self.updated_at = now;
    }
}

/// Converts a duration to nanoseconds. The gauge uses nanoseconds instead of seconds because whole numbers avoid
/// rounding errors. The average of a constant integer gauge then equals its value exactly.
fn to_nanos_f64(duration: SimDuration) -> f64 {
    duration.as_nanos() as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(seconds)
    }

    #[test]
    fn gauge_is_averaged_per_window_and_its_overall_average_excludes_warm_up() {
        let mut gauge = Gauge::new(2.0, SimDuration::from_secs(10), at(10));
        gauge.set(at(15), 4.0);
        assert_eq!(gauge.compute_window_averages(at(25)), [Some(2.0), Some(3.0), Some(4.0)]);
        assert_eq!(gauge.compute_average(at(25)), (2.0 * 5.0 + 4.0 * 10.0) / 15.0);
        assert_eq!((gauge.compute_min(at(25)), gauge.compute_max(at(25))), (2.0, 4.0));
    }
}
