//! The requests that were due while a client was blocked.
//!
//! A worker, a kubelet's heartbeat and a leader election each wait for one response before they send again. Their
//! attempts say little about an outage: timeouts and backoff make them few, and a hot loop makes them many. So while
//! such a sender is blocked, one request is due in each of its usual periods.
//!
//! # What is due from each sender
//!
//! - Traffic, a client with a `rate`: each request, since none waits for another.
//! - An administrator, a CI system: each command. It is served if an attempt succeeds, and its latency includes all.
//! - A worker of an agent or operator, also one that watches; the Lease requests of a kubelet or controller: one
//!   request in each usual period, also while the sender waits or backs off. Retries add none.
//! - Other requests of kubelets, controllers and a pod trace: each once. They are retried without end, so their first
//!   attempt decides.
//!
//! A worker's usual period follows from its rate limit, its interval and its latency before the incident, so its own
//! limits are no outage. Slow responses also cost it requests, once they take three times as long as before and have
//! put it a second behind. `attempt_success` counts attempts instead.
//!
//! Requests stay due while no controller runs. Those of an operator that is lost with its node are due until it runs
//! again. Nothing is due from the kubelet or an agent of a failed node.

use super::harm::SLOW_MULTIPLE;
use crate::api_op::{ApiOp, Caller, Outcome};
use crate::objects::go_clients::RETRY_DELAY_MAX;
use crate::parameters::Parameters;
use crate::plan::{WorkloadCall, WorkloadClient};
use sim_kernel::{SimDuration, SimTime};
use std::collections::{BTreeMap, VecDeque};

/// How far slow responses may delay a worker before it misses requests, in seconds. The value is assumed.
const DELAY_MAX_S: f64 = 1.0;
/// The responses that give the usual latency of a client that had none before the incident.
const FIRST_RESPONSES: u64 = 20;
/// A kubelet or component that does not retry within this many periods has stopped, and nothing is due from it.
const SILENT_PERIODS_MAX: u64 = 4;
/// The shortest period, for a worker without a rate limit, an interval or a response so far.
const PERIOD_MIN_S: f64 = 0.001;
/// The fractional parts of its multiples are evenly spread, however many there are.
const GOLDEN_RATIO: f64 = 1.618;

/// Returns the mean time between two Lease requests of a controller. A standby adds jitter, and the leader does not.
pub(crate) fn candidate_period(parameters: &Parameters) -> SimDuration {
    let (election, candidates) = (&parameters.leader_election, parameters.api_server.count as f64);
    election.retry_period.scaled(candidates / (1.0 + (candidates - 1.0) / (1.0 + election.jitter / 2.0)))
}

/// The times at which some requests were due that were not served.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Missed {
    first: SimTime,
    period: SimDuration,
    count: u64,
}

impl Missed {
    /// Returns what an attempt misses if its sender does not wait for responses.
    pub fn of_attempt(attempt: Attempt) -> Missed {
        Missed { first: attempt.sent_at, period: SimDuration::ZERO, count: attempt.outcome.is_error().into() }
    }

    pub fn one(due_at: SimTime) -> Missed {
        Missed { first: due_at, period: SimDuration::ZERO, count: 1 }
    }

    pub fn between(first: SimTime, until: SimTime, period: SimDuration) -> Missed {
        Missed { first, period, count: until.saturating_since(first).as_nanos().div_ceil(period.as_nanos()) }
    }

    pub fn count(self) -> u64 {
        self.count
    }

    /// Returns the first and the last time, if there is any.
    pub fn span(self) -> Option<(SimTime, SimTime)> {
        Some((self.first, self.first + self.period * self.count.checked_sub(1)?))
    }

    /// Returns the times before `end`, and the others.
    pub fn split_at(self, end: SimTime) -> (Missed, Missed) {
        let count = match self.span() {
            Some((first, last)) if first < end && end <= last => Missed::between(first, end, self.period).count,
            Some((first, _)) if first < end => self.count,
            _ => 0,
        };
        (
            Missed { count, ..self },
            Missed { first: self.first + self.period * count, count: self.count - count, ..self },
        )
    }

    pub fn times(self) -> impl Iterator<Item = SimTime> {
        (0..self.count).map(move |index| self.first + self.period * index)
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Attempt {
    pub sent_at: SimTime,
    pub ended_at: SimTime,
    pub outcome: Outcome,
}

/// The due requests of a sender that waits for each response.
#[derive(Clone, Copy, Debug, Default)]
struct Sender {
    /// When the next request is due. It is set only while the sender is blocked.
    next_due: Option<SimTime>,
}

impl Sender {
    /// Returns the requests that were missed until `attempt` ended. A failure blocks the sender until an attempt
    /// succeeds.
    fn on_attempt(&mut self, attempt: Attempt, period: SimDuration) -> Missed {
        if !attempt.outcome.is_error() {
            // The attempt stands for the request that was due nearest to it.
            let Some(first) = self.next_due.take() else { return Missed::default() };
            return Missed { first, ..Missed::between(first + period / 2, attempt.sent_at, period) };
        }
        let mut missed = Missed::between(self.next_due.unwrap_or(attempt.sent_at), attempt.ended_at, period);
        if self.next_due.is_none() {
            // The first failure misses its own request, even if it took no time.
            missed.count = missed.count.max(1);
        }
        self.next_due = Some(missed.first + period * missed.count);
        missed
    }
}

#[derive(Clone, Copy, Debug, Default)]
struct WorkerSchedule {
    sender: Sender,
    /// How far slow responses have put the worker behind, in seconds.
    delay_s: f64,
    /// The fraction of a request that is missed, but not counted yet.
    owed: f64,
}

impl WorkerSchedule {
    /// Adds the delay of a successful attempt. Returns the requests that the worker has fallen too far behind to send.
    fn add_delay(&mut self, pace: &Pace, attempt: Attempt, period: SimDuration) -> Missed {
        let latency = attempt.ended_at - attempt.sent_at;
        let cycle_s = pace.idle_s + latency.as_secs_f64();
        self.delay_s = (self.delay_s + cycle_s - pace.period_s(SLOW_MULTIPLE * pace.mean_latency_s)).max(0.0);
        if self.delay_s <= DELAY_MAX_S {
            return Missed { first: attempt.sent_at, period, count: 0 };
        }
        let owed = self.owed + cycle_s / period.as_secs_f64() - 1.0;
        self.delay_s = DELAY_MAX_S;
        self.owed = owed.fract();
        let count = owed as u64;
        Missed { first: attempt.sent_at, period: latency / count.max(1), count }
    }
}

/// The pace of a client's workers on a healthy cluster.
#[derive(Clone, Copy, Debug)]
struct Pace {
    /// The time from a response until the next request, in seconds.
    idle_s: f64,
    /// The shortest period that the client's rate limit allows, in seconds.
    limit_s: f64,
    mean_latency_s: f64,
    responses: u64,
    has_baseline: bool,
}

impl Pace {
    fn period_s(&self, latency_s: f64) -> f64 {
        (self.idle_s + latency_s).max(self.limit_s)
    }

    fn usual_period(&self) -> SimDuration {
        SimDuration::from_secs_f64(self.period_s(self.mean_latency_s))
    }

    /// Adds a response to the usual latency.
    fn learn_latency(&mut self, latency: SimDuration, is_before_incident: bool) {
        self.responses += 1;
        self.mean_latency_s += (latency.as_secs_f64() - self.mean_latency_s) / self.responses as f64;
        self.has_baseline = is_before_incident || self.responses >= FIRST_RESPONSES;
    }
}

/// The schedules of all senders that wait for responses.
#[derive(Clone, Debug)]
pub(crate) struct Schedules {
    /// Responses up to this time give the usual latency of each client.
    pub(in crate::engine::metrics) incident_start: Option<SimTime>,
    paces: Vec<Pace>,
    workers: Vec<WorkerSchedule>,
    /// When the next Lease request is due, for each kubelet and component whose latest one failed.
    blocked_leases: BTreeMap<u64, SimTime>,
    /// The times of the failures that have not been retried yet.
    awaiting_retry: BTreeMap<(Caller, ApiOp), VecDeque<SimTime>>,
    /// When each process of an operator was lost with its node. The handlers of `clients` keep it.
    pub lost_processes: BTreeMap<u32, SimTime>,
}

impl Schedules {
    pub fn new(clients: &[WorkloadClient], parameters: &Parameters) -> Schedules {
        let paces = clients.iter().map(|client| Pace {
            idle_s: match client.does {
                WorkloadCall::Watch => parameters.informer.watch_time.mean(),
                _ => client.interval.as_secs_f64() + parameters.workload.pace.mean(),
            },
            limit_s: (f64::from(client.workers) / client.qps.max(1) as f64).max(PERIOD_MIN_S),
            mean_latency_s: 0.0,
            responses: 0,
            has_baseline: false,
        });
        Schedules {
            incident_start: None,
            paces: paces.collect(),
            workers: Vec::new(),
            blocked_leases: BTreeMap::new(),
            awaiting_retry: BTreeMap::new(),
            lost_processes: BTreeMap::new(),
        }
    }

    /// Returns the time between two requests of one of a client's workers, on a healthy cluster.
    pub fn usual_period(&self, client: usize) -> SimDuration {
        self.paces[client].usual_period()
    }

    pub fn has_blocked_lease(&self) -> bool {
        !self.blocked_leases.is_empty()
    }

    /// Handles a Lease request. `key` identifies its sender among all kubelets and components.
    pub fn on_lease_attempt(&mut self, key: u64, period: SimDuration, attempt: Attempt) -> Missed {
        let is_retried = |due: &SimTime| attempt.sent_at <= *due + period * SILENT_PERIODS_MAX;
        let mut sender = Sender { next_due: self.blocked_leases.remove(&key).filter(is_retried) };
        let missed = sender.on_attempt(attempt, period);
        if let Some(due) = sender.next_due {
            self.blocked_leases.insert(key, due);
        }
        missed
    }

    /// Handles a failure of a request that is retried until it succeeds. Only its first attempt misses anything.
    pub fn on_failure_with_retries(&mut self, caller: Caller, op: ApiOp, attempt: Attempt) -> Missed {
        let is_retry = self.take_retried_failure(caller, op, attempt.sent_at);
        self.awaiting_retry.entry((caller, op)).or_default().push_back(attempt.ended_at);
        if is_retry { Missed::default() } else { Missed::one(attempt.sent_at) }
    }

    /// Returns whether an attempt is the retry of a failure, whose request has been counted already, and forgets that
    /// failure.
    #[inline]
    pub fn take_retried_failure(&mut self, caller: Caller, op: ApiOp, sent_at: SimTime) -> bool {
        let Some(failures) = self.awaiting_retry.get_mut(&(caller, op)) else { return false };
        let mut is_retry = false;
        while !is_retry && let Some(&failed_at) = failures.front().filter(|failed_at| **failed_at <= sent_at) {
            failures.pop_front();
            is_retry = sent_at <= failed_at + RETRY_DELAY_MAX;
        }
        if failures.is_empty() {
            self.awaiting_retry.remove(&(caller, op));
        }
        is_retry
    }

    /// Handles a LIST or watch request of an informer.
    pub fn on_watch_attempt(&mut self, client: usize, worker: usize, attempt: Attempt) -> Missed {
        self.workers.resize(self.workers.len().max(worker + 1), WorkerSchedule::default());
        let (period, sender) = (self.paces[client].usual_period(), &mut self.workers[worker].sender);
        match (sender.next_due, attempt.outcome.is_error()) {
            (None, true) => {
                // A fault ends all watches at once, but their renewals would have been spread over the period.
                sender.next_due = Some(attempt.sent_at + period.scaled(((worker + 1) as f64 * GOLDEN_RATIO).fract()));
                Missed::one(attempt.sent_at)
            }
            (Some(first), false) => {
                sender.next_due = None;
                Missed::between(first, attempt.sent_at, period)
            }
            _ => sender.on_attempt(attempt, period),
        }
    }

    /// Returns the requests that a worker missed: first those due to failed attempts, then those due to slow responses.
    pub fn on_worker_attempt(&mut self, client: usize, worker: usize, attempt: Attempt) -> [Missed; 2] {
        self.workers.resize(self.workers.len().max(worker + 1), WorkerSchedule::default());
        let (pace, schedule) = (&mut self.paces[client], &mut self.workers[worker]);
        let period = pace.usual_period();
        let failed = schedule.sender.on_attempt(attempt, period);
        let mut delayed = Missed { first: attempt.sent_at, period, count: 0 };
        if attempt.outcome == Outcome::Succeeded {
            let is_before_incident = self.incident_start.is_none_or(|at| attempt.ended_at <= at);
            if is_before_incident || !pace.has_baseline {
                pace.learn_latency(attempt.ended_at - attempt.sent_at, is_before_incident);
            } else {
                delayed = schedule.add_delay(pace, attempt, period);
            }
        }
        [failed, delayed]
    }

    /// Returns the requests that a worker has missed since its last attempt, when it stops or the run ends.
    pub fn on_worker_stopped(&mut self, now: SimTime, client: usize, worker: usize) -> Missed {
        let next_due = self.workers.get_mut(worker).and_then(|schedule| std::mem::take(schedule).sender.next_due);
        next_due.map_or_else(Missed::default, |first| Missed::between(first, now, self.paces[client].usual_period()))
    }
}
