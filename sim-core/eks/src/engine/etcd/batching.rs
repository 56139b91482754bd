//! Work that is done in rounds: one at a time, each for all that arrived during the one before. An fsync of a log is such
//! a round, and so is the question of a member whether its leader still leads.

use sim_kernel::{SimDuration, SimTime};

/// Rounds one after another; what arrives during one shares the next.
#[derive(Clone, Copy, Debug, Default)]
pub struct Rounds {
    /// When the round that was joined last begins.
    begins: SimTime,
    running_until: SimTime,
    next_until: SimTime,
    /// The latest arrival: the order of arrival is kept, though cores may be done with a later request first.
    latest: SimTime,
}

impl Rounds {
    /// Something arrives at `now`: when its round ends. `length` is asked for the length of a round that must
    /// begin, at that time.
    pub fn join(&mut self, now: SimTime, length: impl FnOnce(SimTime) -> SimDuration) -> SimTime {
        let now = now.max(self.latest);
        self.latest = now;
        if now >= self.next_until {
            self.begins = now;
            self.running_until = now + length(now);
            self.next_until = self.running_until;
            return self.next_until;
        }
        if now >= self.running_until {
            self.running_until = self.next_until;
        }
        if self.next_until == self.running_until {
            self.next_until = self.running_until + length(self.running_until);
        }
        self.begins = self.running_until;
        self.next_until
    }

    /// When the round that was joined last begins.
    pub fn begins(&self) -> SimTime {
        self.begins
    }

    /// When the round ends that runs at a moment; that moment, if none does.
    pub fn free_at(&self, at: SimTime) -> SimTime {
        match at {
            _ if at < self.running_until => self.running_until,
            _ if at < self.next_until => self.next_until,
            _ => at,
        }
    }

    /// The round that was joined last takes so much longer: when it ends.
    pub fn lengthen(&mut self, by: SimDuration) -> SimTime {
        let runs = self.running_until == self.next_until;
        self.next_until += by;
        if runs {
            self.running_until = self.next_until;
        }
        self.next_until
    }

    /// When the last round ends.
    pub fn ends(&self) -> SimTime {
        self.next_until
    }

    /// What was to end after `until` never came.
    pub fn forget_after(&mut self, until: SimTime) {
        self.running_until = self.running_until.min(until);
        self.next_until = self.next_until.min(until);
        self.latest = self.latest.min(until);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: SimDuration = SimDuration::from_millis(1);

    #[test]
    fn what_arrives_during_a_round_shares_the_next_one() {
        let mut rounds = Rounds::default();
        let at = |ms: u64| SimTime::ZERO + MS * ms;
        let ends = [0, 1, 5, 11, 12].map(|ms| rounds.join(at(ms), |_| MS * 10));
        assert_eq!(ends, [at(10), at(20), at(20), at(30), at(30)]);
        assert_eq!(rounds.join(at(4), |_| MS * 10), at(30), "nothing overtakes");
        assert_eq!((rounds.begins(), rounds.ends()), (at(20), at(30)));
        assert_eq!([12, 20, 29, 30, 31].map(|ms| rounds.free_at(at(ms))), [20, 30, 30, 30, 31].map(at));
    }

    #[test]
    fn what_never_came_holds_up_nothing() {
        let mut rounds = Rounds::default();
        let at = |ms: u64| SimTime::ZERO + MS * ms;
        rounds.join(at(0), |_| MS * 10);
        rounds.join(at(5), |_| MS * 100);
        rounds.forget_after(at(10));
        assert_eq!(rounds.join(at(12), |_| MS), at(13));
    }
}
