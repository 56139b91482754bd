//! The kubelet as an API client: its connection, lease renewal backoff and pending node status update.

use crate::cause::Cause;
use crate::engine::clients::informer::Informer;
use crate::engine::clients::outage::OutageTracker;
use crate::parameters::KubeletParameters;
use sim_kernel::{SimDuration, SimTime};

/// The API client state of a kubelet. The fields that a heartbeat reads come first, so that they share a cache line.
#[derive(Clone, Debug)]
#[repr(C, align(64))]
pub struct Kubelet {
    /// The index of the kubelet's connection.
    pub connection: u32,
    /// The number of API requests that the kubelet has sent (not resource requests). The count seeds each request's
    /// random draws.
    pub requests: u32,
    generation: u32,
    running: bool,
    /// Whether the next node status check is scheduled.
    is_status_check_scheduled: bool,
    /// The periods in which all of the kubelet's API requests failed.
    pub outage: OutageTracker,
    failed_renewals: u64,
    lease_retry_backoff: SimDuration,
    outdated_status_cause: Option<Cause>,
    /// The state of the kubelet's LIST and watch requests.
    pub informer: Informer,
}

/// The timing of the retry after a failed lease renewal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaseRetry {
    /// The kubelet retries immediately, because it has attempts left.
    AtOnce,
    /// The kubelet retries after this exponential backoff.
    After(SimDuration),
}

impl Kubelet {
    /// Creates a stopped kubelet that uses `connection`.
    pub fn new(connection: u32) -> Self {
        Kubelet {
            connection,
            requests: 0,
            outage: OutageTracker::default(),
            informer: Informer::default(),
            generation: 0,
            running: false,
            failed_renewals: 0,
            lease_retry_backoff: SimDuration::ZERO,
            outdated_status_cause: None,
            is_status_check_scheduled: false,
        }
    }

    /// Returns the process generation, which increases with each start and stop. Events that carry an earlier
    /// generation are ignored.
    pub fn generation(&self) -> u32 {
        self.generation
    }

    /// Returns whether the kubelet is running.
    pub fn is_running(&self) -> bool {
        self.running
    }

    /// Marks the kubelet as running at time zero.
    pub fn initialize_as_running(&mut self) {
        self.running = true;
    }

    /// Starts the kubelet process and returns its new generation.
    pub fn start(&mut self) -> u32 {
        self.running = true;
        self.reset_lease_backoff();
        self.outdated_status_cause = None;
        self.is_status_check_scheduled = false;
        self.generation += 1;
        self.generation
    }

    /// Stops the kubelet process. Its scheduled events are ignored from then on.
    pub fn stop(&mut self, now: SimTime) {
        self.running = false;
        self.outage.on_client_stopped(now);
        self.generation += 1;
    }

    /// Resets the backoff after a successful lease renewal.
    pub fn reset_lease_backoff(&mut self) {
        self.failed_renewals = 0;
        self.lease_retry_backoff = SimDuration::ZERO;
    }

    /// Records a failed lease renewal, and returns the timing of the retry.
    pub fn record_lease_renewal_failure(&mut self, parameters: &KubeletParameters) -> LeaseRetry {
        self.failed_renewals += 1;
        if self.failed_renewals < parameters.lease_tries {
            return LeaseRetry::AtOnce;
        }
        let delay = self.lease_retry_backoff.max(parameters.lease_retry_backoff_base);
        self.lease_retry_backoff = (delay * 2).min(parameters.lease_retry_backoff_max);
        LeaseRetry::After(delay)
    }

    /// Marks the node status that is stored in the API as outdated. Returns whether the caller must schedule a status
    /// check.
    pub fn mark_status_outdated(&mut self, cause: Cause) -> bool {
        self.outdated_status_cause.get_or_insert(cause);
        self.running && !std::mem::replace(&mut self.is_status_check_scheduled, true)
    }

    /// Runs the kubelet's periodic check of the node status. Returns whether the status in the API is outdated and must
    /// be updated.
    pub fn run_status_check(&mut self) -> bool {
        self.is_status_check_scheduled = false;
        self.outdated_status_cause.is_some()
    }

    /// Returns the timeline event that made the node status in the API outdated, if any.
    pub fn outdated_status_cause(&self) -> Cause {
        self.outdated_status_cause.flatten()
    }

    /// Marks the node status in the API as up to date.
    pub fn mark_status_up_to_date(&mut self) {
        self.outdated_status_cause = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;

    #[test]
    fn lease_renewal_backs_off_after_five_attempts_up_to_seven_seconds() {
        let parameters = Parameters::default().kubelet;
        let mut kubelet = Kubelet::new(0);
        let retries: Vec<LeaseRetry> = (0..12).map(|_| kubelet.record_lease_renewal_failure(&parameters)).collect();
        assert_eq!(retries[..4], [LeaseRetry::AtOnce; 4]);
        let delays =
            [200, 400, 800, 1600, 3200, 6400, 7000, 7000].map(|ms| LeaseRetry::After(SimDuration::from_millis(ms)));
        assert_eq!(retries[4..], delays);
        kubelet.reset_lease_backoff();
        assert_eq!(kubelet.record_lease_renewal_failure(&parameters), LeaseRetry::AtOnce);
    }

    #[test]
    fn outdated_status_schedules_only_one_check() {
        let mut kubelet = Kubelet::new(0);
        assert!(!kubelet.mark_status_outdated(None), "it does not run");
        kubelet.start();
        assert!(
            kubelet.mark_status_outdated(None) && !kubelet.mark_status_outdated(None),
            "only one check is scheduled"
        );
        kubelet.mark_status_up_to_date();
        assert!(!kubelet.mark_status_outdated(None), "the check is still scheduled");
        assert!(kubelet.run_status_check() && kubelet.mark_status_outdated(None));
    }
}
