//! The timing of the Cluster Autoscaler's main loop. A scan starts one scan interval after the previous scan. From
//! version 1.35, the next scan starts early if a pod becomes unschedulable or the previous scan scaled something.
//! Upstream calls this "frequent loops".
//!
//! Source: `kubernetes/autoscaler cluster-autoscaler/loop/trigger.go` and `main.go`.

use sim_kernel::{SimDuration, SimTime};

/// The schedule of the Cluster Autoscaler's scans. The decisions of a scan take effect when the scan ends.
#[derive(Clone, Debug, Default)]
pub struct ScanLoop {
    /// The time at which the next scan ends.
    next_scan_end: SimTime,
    scan_duration: SimDuration,
    /// The time until which an AWS call blocks the loop.
    busy_until: SimTime,
    /// Whether the next scan is followed by another scan without the usual interval.
    skips_next_interval: bool,
}

impl ScanLoop {
    /// Sets the time at which the first scan ends.
    pub fn set_first_scan_end(&mut self, next: SimTime) {
        self.next_scan_end = next;
    }

    /// Returns whether a scan ends at `now`. If a scan was rescheduled to an earlier time, this is false at its
    /// original time.
    pub fn is_due(&self, now: SimTime) -> bool {
        now == self.next_scan_end
    }

    /// Records that a scan has scaled up or down, and that its AWS call blocks the main loop until `busy_until`. If
    /// frequent loops are enabled, the next scan starts as soon as that call returns.
    pub fn record_scaling_action(&mut self, busy_until: SimTime) {
        self.skips_next_interval = true;
        self.busy_until = self.busy_until.max(busy_until);
    }

    /// Schedules the next scan and returns the time at which it ends. `time` is the duration of the scan, and
    /// `is_frequent` says whether frequent loops are enabled.
    pub fn schedule_next_scan(
        &mut self,
        now: SimTime,
        interval: SimDuration,
        time: SimDuration,
        is_frequent: bool,
    ) -> SimTime {
        let is_triggered = std::mem::take(&mut self.skips_next_interval) && is_frequent;
        let delay = if is_triggered { SimDuration::ZERO } else { interval };
        self.next_scan_end = self.busy_until.max(now) + delay + time;
        self.scan_duration = time;
        self.next_scan_end
    }

    /// Starts the next scan early because a pod is unschedulable. Returns the scan's new end time, or `None` if the
    /// scan cannot end any earlier. A scan that is already running does not see the pod, so another scan follows
    /// immediately.
    pub fn trigger_scan(&mut self, now: SimTime) -> Option<SimTime> {
        let earliest = self.busy_until.max(now) + self.scan_duration;
        if earliest >= self.next_scan_end {
            self.skips_next_interval = true;
            return None;
        }
        self.next_scan_end = earliest;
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
    const SCAN_DURATION: SimDuration = SimDuration::from_millis(50);

    #[test]
    fn unschedulable_pod_triggers_a_scan_or_queues_one_during_a_scan() {
        let mut scans = ScanLoop::default();
        scans.set_first_scan_end(at(0));
        assert_eq!(scans.schedule_next_scan(at(0), INTERVAL, SCAN_DURATION, true), at(10_050));
        assert_eq!(scans.trigger_scan(at(1_000)), Some(at(1_050)));
        assert_eq!(scans.trigger_scan(at(1_020)), None, "a scan is in progress");
        assert!(scans.is_due(at(1_050)) && !scans.is_due(at(10_050)));
        assert_eq!(scans.schedule_next_scan(at(1_050), INTERVAL, SCAN_DURATION, true), at(1_100));
        assert_eq!(scans.schedule_next_scan(at(1_100), INTERVAL, SCAN_DURATION, true), at(11_150));
    }

    #[test]
    fn scan_that_scales_is_followed_by_another_when_the_aws_call_returns() {
        let mut scans = ScanLoop::default();
        scans.record_scaling_action(at(400));
        assert_eq!(scans.clone().schedule_next_scan(at(100), INTERVAL, SCAN_DURATION, true), at(450));
        assert_eq!(scans.schedule_next_scan(at(100), INTERVAL, SCAN_DURATION, false), at(10_450));
    }
}
