//! The leader lease of a component, and its candidates.
//!
//! The holder renews the lease, and exits and restarts if it cannot. A standby polls the lease, and acquires it after
//! seeing no change for the lease duration. Each standby measures that duration from the moment at which it observed
//! the last change.

use crate::cause::{Cause, TimelineEventId};
use crate::ids::ApiServerId;
use crate::parameters::LeaderElectionParameters;
use crate::record::LeaderlessPeriod;
use sim_kernel::{SimDuration, SimTime, SortedMap};

/// The leader election Lease of one component, and the candidates for it. Each API server instance runs one candidate.
#[derive(Clone, Debug)]
pub struct LeaderLease {
    /// Increases with every write of the Lease, like its `resourceVersion`.
    version: u64,
    holder: Option<ApiServerId>,
    is_holder_active: bool,
    /// Whether the last holder released the lease. Any standby can acquire a released lease immediately.
    is_released: bool,
    /// The number of leader transitions.
    transitions: u32,
    vacant_since: Option<(SimTime, Cause)>,
    /// The causes for which requests for the vacant lease have failed, each with the number of those requests.
    vacancy_failure_counts: SortedMap<TimelineEventId, u32>,
    /// The vacancies that have ended.
    vacancies: Vec<LeaderlessPeriod>,
    candidates: Vec<Candidate>,
    lease_duration: SimDuration,
    renew_deadline: SimDuration,
}

#[derive(Clone, Copy, Debug)]
struct Candidate {
    state: CandidateState,
    generation: u32,
    attempts: u32,
    last_attempt: SimTime,
}

/// The role of a candidate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CandidateState {
    /// The instance is down, or the component is restarting.
    Down,
    /// The candidate is a standby and polls the lease.
    Standby {
        /// The last observed version of the lease.
        seen: u64,
        /// The time at which this candidate considers the lease expired: one lease duration after it first observed the
        /// version `seen`.
        free: SimTime,
    },
    /// The candidate holds the lease and is the leader.
    Holder {
        /// The time at which the holder must step down: the send time of its last successful renewal plus the renew
        /// deadline.
        until: SimTime,
    },
}

impl LeaderLease {
    /// Creates a lease with `servers` candidates, of which `holder` is the active leader.
    pub fn new(holder: ApiServerId, servers: u16, parameters: &LeaderElectionParameters) -> Self {
        let candidate = |server| {
            let state = if ApiServerId(server) == holder {
                CandidateState::Holder { until: SimTime::ZERO + parameters.renew_deadline }
            } else {
                CandidateState::Standby { seen: 1, free: SimTime::ZERO + parameters.lease_duration }
            };
            Candidate { state, generation: 0, attempts: 0, last_attempt: SimTime::ZERO }
        };
        LeaderLease {
            version: 1,
            holder: Some(holder),
            is_holder_active: true,
            is_released: false,
            transitions: 0,
            vacant_since: None,
            vacancy_failure_counts: SortedMap::new(),
            vacancies: Vec::new(),
            candidates: (0..servers).map(candidate).collect(),
            lease_duration: parameters.lease_duration,
            renew_deadline: parameters.renew_deadline,
        }
    }

    /// Adds the candidate of a new API server instance, in the state `Down`.
    pub fn add_candidate(&mut self) {
        self.candidates.push(Candidate {
            state: CandidateState::Down,
            generation: 0,
            attempts: 0,
            last_attempt: SimTime::ZERO,
        });
    }

    /// Initializes the holder as if it had been running before time zero. `interval` is the time between renewals, and
    /// `next` is the duration from time zero to the next renewal.
    pub fn initialize_holder(&mut self, server: ApiServerId, next: SimDuration, interval: SimDuration) {
        let until = next + self.renew_deadline;
        let state = CandidateState::Holder { until: SimTime::ZERO + saturating_sub(until, interval) };
        self.candidates[server.index()].state = state;
    }

    /// Initializes a standby as if it had been running before time zero.
    ///
    /// `next` is the duration from time zero to the next poll. `interval` is the time between the previous poll and the
    /// next one. `since_renewal` is the duration from the holder's last renewal to time zero.
    pub fn initialize_standby(
        &mut self,
        server: ApiServerId,
        next: SimDuration,
        interval: SimDuration,
        since_renewal: SimDuration,
    ) {
        let since_poll = saturating_sub(interval, next);
        let seen = if since_poll > since_renewal { self.version - 1 } else { self.version };
        let free = SimTime::ZERO + saturating_sub(next + self.lease_duration, interval);
        self.candidates[server.index()].state = CandidateState::Standby { seen, free };
    }

    /// Returns the active leader and its term (the number of leader transitions), or `None` if no leader is active.
    pub fn active_leader(&self) -> Option<(ApiServerId, u32)> {
        let holder = self.holder?;
        self.is_holder_active.then_some((holder, self.transitions))
    }

    /// Returns the time at which the last leader stopped, and the cause of that stop. Returns `None` if a leader is
    /// active.
    pub fn vacant_since(&self) -> Option<(SimTime, Cause)> {
        self.vacant_since
    }

    /// Notes why a standby's request failed, which prolongs a vacancy.
    pub(super) fn on_standby_failed(&mut self, cause: Cause) {
        if let Some(cause) = cause
            && self.vacant_since.is_some()
        {
            *self.vacancy_failure_counts.entry(cause).or_default() += 1;
        }
    }

    /// Returns the periods without an active leader, up to `now`.
    pub(crate) fn vacancies(&self, now: SimTime) -> Vec<LeaderlessPeriod> {
        self.vacancies.iter().copied().chain(self.ongoing_vacancy(now)).collect()
    }

    fn ongoing_vacancy(&self, now: SimTime) -> Option<LeaderlessPeriod> {
        let (from, cause) = self.vacant_since?;
        let most_frequent_failure =
            self.vacancy_failure_counts.iter().max_by_key(|(_, count)| **count).map(|(event, _)| *event);
        Some(LeaderlessPeriod { from, until: now, event: most_frequent_failure.or(cause).map(TimelineEventId::index) })
    }

    /// Records the end of the vacancy, and makes the holder the active leader.
    pub(super) fn end_vacancy(&mut self, now: SimTime) {
        self.vacancies.extend(self.ongoing_vacancy(now));
        self.vacancy_failure_counts = SortedMap::new();
        self.start_leading();
    }

    /// Returns the role of a candidate.
    pub fn state(&self, server: ApiServerId) -> CandidateState {
        self.candidates[server.index()].state
    }

    /// Returns whether `generation` is the candidate's current generation. Events of an earlier generation are stale.
    pub fn is_current(&self, server: ApiServerId, generation: u32) -> bool {
        self.candidates[server.index()].generation == generation
    }

    /// Returns the generation of a candidate, which increases whenever it starts, stops or acquires the lease.
    pub fn generation(&self, server: ApiServerId) -> u32 {
        self.candidates[server.index()].generation
    }

    /// Counts an attempt to renew or read the lease.
    pub fn record_attempt(&mut self, server: ApiServerId, now: SimTime) {
        let candidate = &mut self.candidates[server.index()];
        candidate.attempts += 1;
        candidate.last_attempt = now;
    }

    /// Returns the number of times that a candidate has tried to renew or read the lease, and the time of the last
    /// attempt.
    pub fn last_try(&self, server: ApiServerId) -> (u32, SimTime) {
        let candidate = &self.candidates[server.index()];
        (candidate.attempts, candidate.last_attempt)
    }

    /// Returns whether `server` is a standby that considers the lease still held at time `at`. That is the case if the
    /// lease has neither expired nor been released.
    pub(crate) fn is_standby_locked_out_at(&self, server: ApiServerId, at: SimTime) -> bool {
        !self.is_released && matches!(self.state(server), CandidateState::Standby { free, .. } if at < free)
    }

    /// Records that a standby has read the lease. Returns whether the standby may acquire the lease, which requires
    /// that the lease has expired or was released. Mirrors the first half of client-go's `tryAcquireOrRenew`.
    pub fn observe_record(&mut self, server: ApiServerId, now: SimTime) -> bool {
        let (version, duration) = (self.version, self.lease_duration);
        let candidate = &mut self.candidates[server.index()];
        let CandidateState::Standby { seen, free } = &mut candidate.state else { return false };
        if *seen != version {
            *seen = version;
            *free = now + duration;
        }
        now >= *free || self.is_released
    }

    /// Releases the lease on a graceful shutdown, if `server` holds it.
    pub fn release(&mut self, server: ApiServerId) {
        if self.holder == Some(server) {
            self.is_released = true;
            self.version += 1;
        }
    }

    /// Applies a renewal that etcd has committed. `sent` is the time at which the holder sent the request.
    pub fn renew(&mut self, server: ApiServerId, sent: SimTime) {
        let deadline = sent + self.renew_deadline;
        if let CandidateState::Holder { until } = &mut self.candidates[server.index()].state {
            *until = deadline.max(*until);
            self.version += 1;
        }
    }

    /// Makes a standby the holder once its update of the lease is committed. Returns false, and changes nothing, if the
    /// lease has changed since the standby read it.
    pub fn acquire(&mut self, server: ApiServerId, now: SimTime) -> bool {
        let (version, until) = (self.version, now + self.renew_deadline);
        let candidate = &mut self.candidates[server.index()];
        let CandidateState::Standby { seen, .. } = candidate.state else { return false };
        if seen != version {
            return false;
        }
        candidate.state = CandidateState::Holder { until };
        candidate.generation += 1;
        self.version += 1;
        self.transitions += 1;
        self.holder = Some(server);
        self.is_holder_active = false;
        self.is_released = false;
        true
    }

    /// Makes the new holder the active leader, once its informers have synced.
    pub fn start_leading(&mut self) {
        self.is_holder_active = true;
        self.vacant_since = None;
    }

    /// Returns the time at which `server` must step down unless it renews the lease, or `None` if it is not the holder.
    pub fn renew_deadline_at(&self, server: ApiServerId) -> Option<SimTime> {
        match self.candidates[server.index()].state {
            CandidateState::Holder { until } => Some(until),
            _ => None,
        }
    }

    /// Stops a candidate. Returns whether it held the lease.
    pub fn stop(&mut self, server: ApiServerId, now: SimTime, cause: Cause) -> bool {
        let candidate = &mut self.candidates[server.index()];
        candidate.state = CandidateState::Down;
        candidate.generation += 1;
        let held = self.holder == Some(server);
        if held {
            self.holder = None;
            self.is_holder_active = false;
            self.vacant_since = Some((now, cause));
        }
        held
    }

    /// Starts a candidate as a standby. The candidate treats the lease as held for a full lease duration from `now`.
    pub fn start(&mut self, server: ApiServerId, now: SimTime) {
        let (version, free) = (self.version, now + self.lease_duration);
        let candidate = &mut self.candidates[server.index()];
        candidate.state = CandidateState::Standby { seen: version, free };
        candidate.generation += 1;
    }
}

/// Returns `duration - elapsed`, or zero if that is negative.
fn saturating_sub(duration: SimDuration, elapsed: SimDuration) -> SimDuration {
    if duration > elapsed { duration - elapsed } else { SimDuration::ZERO }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;

    fn at(seconds: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(seconds)
    }

    #[test]
    fn lease_expiry_counts_from_when_the_standby_observed_the_last_renewal() {
        let (old, new) = (ApiServerId(0), ApiServerId(1));
        let mut lease = LeaderLease::new(old, 2, &Parameters::default().leader_election);
        lease.renew(old, at(10));
        assert!(!lease.observe_record(new, at(13)), "the renewal is observed at 13 s, so the lease expires at 28 s");
        lease.stop(old, at(14), None);
        assert!(!lease.observe_record(new, at(27)) && lease.observe_record(new, at(28)));
        assert!(
            lease.acquire(new, at(28)) && lease.active_leader().is_none(),
            "the new holder is not active until its informers have synced"
        );
        lease.start_leading();
        assert_eq!(lease.active_leader(), Some((new, 1)));
    }

    #[test]
    fn released_lease_is_acquired_at_the_next_poll() {
        let (old, new) = (ApiServerId(0), ApiServerId(1));
        let mut lease = LeaderLease::new(old, 2, &Parameters::default().leader_election);
        lease.renew(old, at(10));
        lease.release(new); // not the holder, so this has no effect
        assert!(!lease.observe_record(new, at(11)));
        lease.release(old);
        lease.stop(old, at(12), None);
        assert!(lease.observe_record(new, at(13)) && lease.acquire(new, at(13)));
        lease.start_leading();
        lease.stop(new, at(20), None);
        lease.start(old, at(20));
        assert!(
            !lease.observe_record(old, at(34)) && lease.observe_record(old, at(35)),
            "the lease was not released this time"
        );
    }

    #[test]
    fn two_standbys_cannot_both_take_the_lease() {
        let mut lease = LeaderLease::new(ApiServerId(0), 3, &Parameters::default().leader_election);
        lease.stop(ApiServerId(0), at(0), None);
        assert!(lease.observe_record(ApiServerId(1), at(20)) && lease.observe_record(ApiServerId(2), at(20)));
        assert!(lease.acquire(ApiServerId(1), at(21)) && !lease.acquire(ApiServerId(2), at(21)));
    }
}
