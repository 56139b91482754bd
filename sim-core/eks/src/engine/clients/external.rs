//! The state of an external client: an administrator or a CI system.

use crate::api_op::{ApiOp, Outcome};
use crate::engine::clients::outage::OutageTracker;
use crate::engine::network::zones::Origin;
use crate::parameters::CiParameters;
use crate::plan::ExternalClient;
use sim_kernel::{SimDuration, SimTime};
use std::collections::BTreeMap;

/// Keeps the backoff of a CI job with very many attempts from overflowing.
const MAX_BACKOFF_DOUBLINGS: u64 = 16;

/// One administrator or CI system.
#[derive(Clone, Debug)]
pub struct ExternalClientState {
    /// The kind of client.
    pub class: ExternalClient,
    /// The network location of the client's host.
    pub origin: Origin,
    /// The number of requests so far, including retries. It is part of the seed of each request's random numbers.
    pub requests: u32,
    /// The periods in which all of the client's requests failed, or its host had no power.
    pub outage: OutageTracker,
    /// The number of CI jobs that failed on their last attempt.
    pub jobs_failed: u64,
    command_count: u32,
    /// The number of failed attempts of each CI job that is being retried.
    failed_attempts: BTreeMap<u32, u64>,
    retried: BTreeMap<ApiOp, RetriedCommand>,
}

/// A command with a failed attempt.
#[derive(Clone, Copy, Debug)]
struct RetriedCommand {
    due_at: SimTime,
    /// The 429 responses that the current kubectl process has got.
    throttled: u64,
}

impl ExternalClientState {
    /// Creates a client that has sent no requests.
    pub fn new(class: ExternalClient, origin: Origin) -> Self {
        ExternalClientState {
            class,
            origin,
            requests: 0,
            outage: OutageTracker::default(),
            jobs_failed: 0,
            command_count: 0,
            failed_attempts: BTreeMap::new(),
            retried: BTreeMap::new(),
        }
    }

    /// Increments the client's command counter, and returns the sequence number of the new command.
    pub fn next_command(&mut self) -> u32 {
        self.command_count += 1;
        self.command_count
    }

    /// Notes that an attempt of a command has failed.
    pub(super) fn note_failure(&mut self, op: ApiOp, sent_at: SimTime) {
        self.retried.entry(op).or_insert(RetriedCommand { due_at: sent_at, throttled: 0 });
    }

    pub(super) fn first_attempt_time(&self, op: ApiOp) -> Option<SimTime> {
        self.retried.get(&op).map(|command| command.due_at)
    }

    /// Counts a response, and returns whether kubectl itself sends the request again. It does so `retries` times after
    /// a 429.
    pub(super) fn try_count_retry(&mut self, op: ApiOp, outcome: Outcome, retries: u64) -> bool {
        let Some(command) = self.retried.get_mut(&op) else { return false };
        let is_retried = outcome == Outcome::TooManyRequests && command.throttled < retries;
        command.throttled = if is_retried { command.throttled + 1 } else { 0 };
        is_retried
    }

    /// Returns the command with this sequence number, if it is being retried.
    pub(super) fn retried_command(&self, number: u32) -> Option<ApiOp> {
        [ApiOp::Apply(number), ApiOp::Get(number), ApiOp::List(number)]
            .into_iter()
            .find(|op| self.retried.contains_key(op))
    }

    pub(super) fn retried_commands(&self) -> Vec<ApiOp> {
        self.retried.keys().copied().collect()
    }

    /// Forgets a command. Returns when it was due, if an attempt of it has failed.
    pub(super) fn end_command(&mut self, op: ApiOp) -> Option<SimTime> {
        self.retried.remove(&op).map(|command| command.due_at)
    }

    /// Records the success of a CI job.
    pub fn record_job_success(&mut self, job: u32) {
        self.failed_attempts.remove(&job);
    }

    /// Records a failed attempt of a CI job, and returns the delay before the next attempt. The delay doubles each
    /// time. Returns `None` if no attempts are left.
    pub fn record_job_failure(&mut self, job: u32, retry: &CiParameters) -> Option<SimDuration> {
        let failed = self.failed_attempts.entry(job).or_insert(0);
        *failed += 1;
        if *failed < retry.tries {
            let doublings = (*failed - 1).min(MAX_BACKOFF_DOUBLINGS);
            return Some(retry.retry_backoff * (1 << doublings));
        }
        self.failed_attempts.remove(&job);
        self.jobs_failed += 1;
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::network::vpc::SiteId;
    use crate::engine::network::zones::NetworkLocation;
    use crate::parameters::Parameters;

    #[test]
    fn kubectl_retries_a_429_ten_times_and_stays_due_at_its_first_attempt() {
        let mut client =
            ExternalClientState::new(ExternalClient::Admin, Origin::new(NetworkLocation::Internet(0), SiteId(1)));
        let op = ApiOp::Get(7);
        for second in 0..=10 {
            client.note_failure(op, SimTime::ZERO + SimDuration::from_secs(second));
            assert_eq!(client.try_count_retry(op, Outcome::TooManyRequests, 10), second < 10);
        }
        assert!(!client.try_count_retry(op, Outcome::ServerError, 10));
        assert_eq!([client.end_command(op), client.end_command(op)], [Some(SimTime::ZERO), None]);
    }

    #[test]
    fn job_is_attempted_three_times_with_exponential_backoff() {
        let retry = Parameters::default().ci;
        let mut client =
            ExternalClientState::new(ExternalClient::Ci, Origin::new(NetworkLocation::Internet(0), SiteId(1)));
        let delays = [0, 1, 2].map(|_| client.record_job_failure(7, &retry));
        assert_eq!(delays, [Some(SimDuration::from_secs(5)), Some(SimDuration::from_secs(10)), None]);
        assert_eq!(client.jobs_failed, 1);
        client.record_job_failure(8, &retry);
        client.record_job_success(8);
        assert_eq!(
            client.record_job_failure(8, &retry),
            Some(SimDuration::from_secs(5)),
            "another job of that number starts with the first delay"
        );
    }
}
