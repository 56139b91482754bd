//! The `Retry-After` value of 429 responses, which rises while many requests are dropped and falls when few are.
//! Mirrors upstream's `droppedRequestsTracker`.

use sim_kernel::SimTime;
use std::collections::VecDeque;

/// The rate of dropped (rejected) requests per second at which `Retry-After` doubles.
const DROPS_PER_SECOND_TO_DOUBLE: u64 = 3;

/// The `Retry-After` value of one priority level, and the per-second counts of dropped requests that determine it.
#[derive(Clone, Debug)]
pub struct RetryAfterTracker {
    retry_after_seconds: u64,
    changed_at_second: u64,
    /// The drops of the latest second that had any.
    latest_drops: DropsInSecond,
    drop_history: VecDeque<DropsInSecond>,
}

#[derive(Clone, Copy, Debug, Default)]
struct DropsInSecond {
    second: u64,
    count: u64,
}

impl Default for RetryAfterTracker {
    fn default() -> Self {
        RetryAfterTracker {
            retry_after_seconds: 1,
            changed_at_second: 0,
            latest_drops: DropsInSecond::default(),
            drop_history: VecDeque::new(),
        }
    }
}

impl RetryAfterTracker {
    /// Records a dropped request. Returns its `Retry-After` value in seconds, at most `max`.
    pub(super) fn record_drop(&mut self, now: SimTime, max: u64) -> u64 {
        let second = now.as_secs_f64() as u64;
        if second == self.latest_drops.second {
            self.latest_drops.count += 1;
            return self.retry_after_seconds;
        }
        self.drop_history.push_back(self.latest_drops);
        while self.drop_history.front().is_some_and(|drops| drops.second + max < second) {
            self.drop_history.pop_front();
        }
        self.latest_drops = DropsInSecond { second, count: 1 };
        if second >= self.changed_at_second + self.retry_after_seconds {
            self.adjust_retry_after(second, max);
        }
        self.retry_after_seconds
    }

    /// Adjusts `Retry-After` from the rate of dropped requests in the last N seconds, where N is the current
    /// `Retry-After` value. The value doubles at three or more drops per second. It falls by one second at less than
    /// one drop per second.
    fn adjust_retry_after(&mut self, second: u64, max: u64) {
        let is_recent = |drops: &&DropsInSecond| drops.second + self.retry_after_seconds >= second;
        let dropped: u64 = self.drop_history.iter().filter(is_recent).map(|drops| drops.count).sum();
        if dropped >= DROPS_PER_SECOND_TO_DOUBLE * self.retry_after_seconds {
            self.retry_after_seconds = (2 * self.retry_after_seconds).min(max);
            self.changed_at_second = second;
        } else if dropped < self.retry_after_seconds && self.retry_after_seconds > 1 {
            self.retry_after_seconds -= 1;
            self.changed_at_second = second;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_kernel::SimDuration;

    fn at_ms(ms: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_millis(ms)
    }

    /// While requests keep being dropped, `Retry-After` doubles from 1 up to 32 seconds. It falls by one second when
    /// drops become rare.
    #[test]
    fn retry_after_doubles_under_sustained_drops_and_falls_when_they_are_rare() {
        let mut tracker = RetryAfterTracker::default();
        let mut values = Vec::new();
        for tenth in 0..1_200 {
            let seconds = tracker.record_drop(at_ms(100_000 + tenth * 100), 32);
            if values.last() != Some(&seconds) {
                values.push(seconds);
            }
        }
        assert_eq!(values, [1, 2, 4, 8, 16, 32]);
        assert_eq!(tracker.record_drop(at_ms(400_000), 32), 31, "one drop after a quiet period");
    }
}
