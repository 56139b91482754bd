//! Exponential backoff with jitter, as in client-go's reflector. The delay doubles up to a maximum, and is reset after
//! a period without failures.

use crate::parameters::InformerParameters;
use sim_kernel::{SimDuration, SimTime};

/// The backoff state of one client.
#[derive(Clone, Copy, Debug, Default)]
pub struct Backoff {
    next_delay: SimDuration,
    last_failure: SimTime,
    failures: u32,
}

impl Backoff {
    /// Records a failure and returns the delay before the next attempt. `jitter_fraction` (0 to 1) scales the jitter.
    pub fn record_failure(
        &mut self,
        now: SimTime,
        jitter_fraction: f64,
        parameters: &InformerParameters,
    ) -> SimDuration {
        if now.saturating_since(self.last_failure) > parameters.backoff_reset {
            self.next_delay = SimDuration::ZERO;
        }
        let delay = self.next_delay.max(parameters.backoff_base);
        self.next_delay = (delay * 2).min(parameters.backoff_max);
        self.last_failure = now;
        self.failures += 1;
        delay.scaled(1.0 + parameters.backoff_jitter * jitter_fraction)
    }

    /// Returns the number of failures so far. Callers use it to seed the random jitter of the next delay.
    pub fn failures(&self) -> u64 {
        u64::from(self.failures)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;

    /// Uses the defaults of client-go's tools/cache/reflector.go. The delay doubles from 0.8 s up to 30 s, has a jitter
    /// factor of 1.0, and resets after 120 s.
    #[test]
    fn delay_doubles_up_to_thirty_seconds_and_resets_after_two_minutes() {
        let parameters = Parameters::default().informer;
        let mut backoff = Backoff::default();
        let at = |seconds: u64| SimTime::ZERO + SimDuration::from_secs(seconds);
        let delays: Vec<u64> =
            (0..8).map(|n| backoff.record_failure(at(n), 0.0, &parameters).as_nanos() / 1_000_000).collect();
        assert_eq!(delays, [800, 1600, 3200, 6400, 12_800, 25_600, 30_000, 30_000]);
        assert_eq!(
            backoff.record_failure(at(127), 1.0, &parameters),
            SimDuration::from_secs(60),
            "jitter at most doubles the delay"
        );
        assert_eq!(
            backoff.record_failure(at(248), 0.5, &parameters),
            SimDuration::from_millis(1200),
            "121 s without a failure"
        );
        assert_eq!(backoff.failures(), 10);
    }
}
