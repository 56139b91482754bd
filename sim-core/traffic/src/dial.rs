//! How a client works through the addresses of a name. API clients and application clients share this rule.

use sim_kernel::SimDuration;

/// The least time that Go gives an address: `saneMinimum` in golang/go src/net/dial.go.
const SEQUENTIAL_TIMEOUT_MIN: SimDuration = SimDuration::from_secs(2);
/// Node's `autoSelectFamilyAttemptTimeout`, and the connection attempt delay of RFC 8305.
const HAPPY_EYEBALLS_DELAY: SimDuration = SimDuration::from_millis(250);

/// What a client does when an address refuses a new connection, or is silent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Dial {
    /// It tries each address in turn, for an equal part of the remaining connect timeout, as Go does.
    #[default]
    Sequential,
    /// It moves on after 250 ms, as Node does.
    HappyEyeballs,
    /// It tries no other address.
    OneAddress,
}

impl Dial {
    /// Returns how long the client waits for an address, when `remaining` is left of its connect timeout and `untried`
    /// other addresses are left.
    pub fn address_timeout(self, remaining: SimDuration, untried: u64) -> SimDuration {
        match self {
            Dial::Sequential => (remaining / untried.saturating_add(1)).max(SEQUENTIAL_TIMEOUT_MIN).min(remaining),
            Dial::HappyEyeballs if untried > 0 => HAPPY_EYEBALLS_DELAY.min(remaining),
            Dial::HappyEyeballs | Dial::OneAddress => remaining,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// See `TestDialerPartialDeadline` in golang/go src/net/dial_test.go.
    #[test]
    fn sequential_dial_splits_its_time_but_gives_an_address_two_seconds() {
        for (remaining, untried, expected) in [(12, 0, 12), (12, 2, 4), (12, 998, 2), (1, 998, 1)] {
            let timeout = Dial::Sequential.address_timeout(SimDuration::from_secs(remaining), untried);
            assert_eq!(timeout, SimDuration::from_secs(expected));
        }
    }
}
