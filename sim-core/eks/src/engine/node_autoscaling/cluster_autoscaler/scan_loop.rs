//! When the Cluster Autoscaler scans: an interval after its last scan. Since 1.35 a pod without room, or a scan that has changed
//! something, brings the next one forward.
//!
//! Source: `kubernetes/autoscaler cluster-autoscaler/loop/trigger.go` and `main.go`.

use sim_kernel::{SimDuration, SimTime};

/// The loop of scans. A scan acts at its end.
#[derive(Clone, Debug, Default)]
pub struct ScanLoop {
    /// When the next scan ends, and how long it takes.
    next: SimTime,
    time: SimDuration,
    /// Until when a call to AWS holds the loop up.
    busy_until: SimTime,
    /// Whether something calls for a scan right after the next.
    is_called: bool,
}

impl ScanLoop {
    /// The next scan ends then.
    pub fn begins(&mut self, next: SimTime) {
        self.next = next;
    }

    /// Whether this is the end of a scan, and not of one that was brought forward.
    pub fn is_due(&self, now: SimTime) -> bool {
        now == self.next
    }

    /// A scan has changed something: the next follows at once, where scans are frequent.
    pub fn acts(&mut self, busy_until: SimTime) {
        (self.is_called, self.busy_until) = (true, self.busy_until.max(busy_until));
    }

    /// A scan is over: when the next one ends, which takes `time`.
    pub fn rests(&mut self, now: SimTime, interval: SimDuration, time: SimDuration, is_frequent: bool) -> SimTime {
        let is_called = std::mem::take(&mut self.is_called) && is_frequent;
        let pause = if is_called { SimDuration::ZERO } else { interval };
        (self.next, self.time) = (self.busy_until.max(now) + pause + time, time);
        self.next
    }

    /// A pod finds no room: when the next scan ends, if it comes earlier for it. One that is under way does not see the pod.
    pub fn hears(&mut self, now: SimTime) -> Option<SimTime> {
        let earliest = self.busy_until.max(now) + self.time;
        if earliest >= self.next {
            self.is_called = true;
            return None;
        }
        self.next = earliest;
        Some(earliest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(millis: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_millis(millis)
    }

    const INTERVAL: SimDuration = SimDuration::from_secs(10);
    const TIME: SimDuration = SimDuration::from_millis(50);

    #[test]
    fn a_pod_without_room_brings_the_next_scan_forward_and_another_one_during_it_the_one_after() {
        let mut scans = ScanLoop::default();
        scans.begins(at(0));
        assert_eq!(scans.rests(at(0), INTERVAL, TIME, true), at(10_050));
        assert_eq!(scans.hears(at(1_000)), Some(at(1_050)));
        assert_eq!(scans.hears(at(1_020)), None, "a scan is under way");
        assert!(scans.is_due(at(1_050)) && !scans.is_due(at(10_050)));
        assert_eq!(scans.rests(at(1_050), INTERVAL, TIME, true), at(1_100));
        assert_eq!(scans.rests(at(1_100), INTERVAL, TIME, true), at(11_150));
    }

    #[test]
    fn a_scan_that_changed_something_is_followed_by_another_once_aws_has_answered() {
        let mut scans = ScanLoop::default();
        scans.acts(at(400));
        assert_eq!(scans.clone().rests(at(100), INTERVAL, TIME, true), at(450));
        assert_eq!(scans.rests(at(100), INTERVAL, TIME, false), at(10_450));
    }
}
