//! What the fast path of routine API requests knows: when it is open, for whom, and its samples.

pub(crate) mod samples;
pub(crate) mod skipped_lease_requests;

use crate::api_op::Level;
use crate::engine::network::dns::Addresses;
use crate::ids::{ApiServerId, Component, MemberId, RequestRef};
use crate::objects::steady_state::{BURST, CHECK_PERIOD, MARGIN, SAMPLED_SHARES};
use crate::plan::ZoneId;
use samples::{EtcdRead, RequestSample, RequestSamples};
use sim_kernel::{SimDuration, SimTime};
use skipped_lease_requests::SkippedTries;
use std::collections::BTreeSet;

/// The state of the fast path.
#[derive(Clone, Debug, Default)]
pub(crate) struct SteadyState {
    /// Until when every request takes the plain path.
    closed_until: SimTime,
    /// Until when the last check of the control plane holds.
    checked_until: SimTime,
    /// The number of checks so far.
    pub checks: u64,
    /// The time of the last event that may have changed the control plane.
    changed_at: Option<SimTime>,
    /// The changes whose times are known.
    expected: BTreeSet<SimTime>,
    /// When the load was last measured, and the CPU seconds of each etcd member until then.
    pub measured_at: SimTime,
    pub etcd_cpu: Vec<f64>,
    /// The etcd cluster that the samples were taken of.
    etcd: EtcdLayout,
    /// By API server.
    pub servers: Vec<ServerState>,
    /// By external client.
    pub clients: Vec<ClientState>,
    /// By slot of a request: the generation that is to become a sample, and its first read.
    sampled: Vec<Option<(u32, Option<EtcdRead>)>>,
    /// By slot of a request on the fast path.
    resampled: Vec<Option<Resampled>>,
    /// Writes on the fast path that etcd's log does not have yet. They go in with the next one on the plain path.
    pub unlogged_writes: u64,
    /// The requests that have taken the fast path.
    pub requests: u64,
    /// The samples that were taken since all were last forgotten.
    pub samples_taken: u64,
    /// The latest slice of time that was asked about, and its random rank.
    pub slice: Option<(u64, f64)>,
    /// Whether any candidate for a leader lease may have [`ServerState::skipped_tries`].
    pub skips_tries: bool,
}

/// What decides how long etcd takes.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct EtcdLayout {
    pub leader: Option<MemberId>,
    /// By member: its zone, if it serves and follows the leader.
    pub members: Vec<Option<ZoneId>>,
    /// The member of each API server, where they connect through a load balancer.
    pub routes: Vec<MemberId>,
}

/// What is known of one API server.
#[derive(Clone, Debug, Default)]
pub(crate) struct ServerState {
    /// Whether it is ready and all its calls to etcd succeed.
    pub is_healthy: bool,
    /// Its CPU time, and the seat-seconds of each level, when the load was last measured.
    pub cpu: SimDuration,
    pub seats: [f64; Level::COUNT],
    /// By level: whether too many of its seats were in use.
    pub is_busy: [bool; Level::COUNT],
    /// Of requests on open connections.
    pub samples: RequestSamples,
    /// Its CPU time for passing on one write of a lease to its watch cache and watchers.
    pub lease_fan_out: SimDuration,
    /// By component.
    pub skipped_tries: [SkippedTries; Component::ALL.len()],
    /// When its cores would be done with the latest requests, if each took [`BURST`].
    backlog_until: SimTime,
    /// The latest instant with a request, and whether that was part of a burst.
    latest: (SimTime, bool),
}

/// What is known of one external client.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClientState {
    /// Its resolver's answer, and the check at which it was last examined.
    pub examined: (Addresses, u64),
    /// The API servers behind that answer; none if a dial could fail.
    pub servers: Vec<ApiServerId>,
    pub samples: RequestSamples,
    /// The number of pods when it began to take samples of its LISTs.
    pub listed_pods: u64,
}

/// A request on the fast path.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Resampled {
    pub sample: RequestSample,
    /// How long its own authentication takes.
    pub authentication: SimDuration,
}

impl Resampled {
    #[inline]
    pub fn latency(&self) -> SimDuration {
        self.sample.latency() + self.authentication
    }
}

impl SteadyState {
    /// Whether every request takes the plain path.
    #[inline]
    pub fn is_closed(&self, now: SimTime) -> bool {
        now < self.closed_until
    }

    /// Closes the fast path for the whole run.
    pub fn close_forever(&mut self) {
        self.closed_until = SimTime::MAX;
    }

    /// Closes the fast path until a periodic check, so that it opens at the same time whichever event closed it.
    pub fn close(&mut self, now: SimTime) {
        self.closed_until = self.closed_until.max(next_check(now + MARGIN));
    }

    /// An event may have changed the control plane or the paths to it.
    #[inline]
    pub fn note_change(&mut self, now: SimTime) {
        (self.changed_at, self.checked_until) = (Some(now), SimTime::ZERO);
    }

    /// Whether there has been such an event since a time.
    pub fn has_changed_since(&self, since: SimTime) -> bool {
        self.changed_at >= Some(since)
    }

    /// A change is scheduled that may fail the requests which are in flight then.
    pub fn expect_change(&mut self, at: SimTime) {
        if self.closed_until != SimTime::MAX {
            self.expected.insert(at);
            self.checked_until = SimTime::ZERO;
        }
    }

    /// Whether the control plane must be checked before a request takes the fast path.
    #[inline]
    pub fn is_check_due(&self, now: SimTime) -> bool {
        now >= self.checked_until
    }

    /// Begins a check. Closes the fast path if a change is near.
    pub fn begin_check(&mut self, now: SimTime) {
        self.checks += 1;
        self.checked_until = next_check(now);
        while let Some(&at) = self.expected.first() {
            if at > now + MARGIN {
                self.checked_until = self.checked_until.min(at - MARGIN);
                return;
            }
            self.closed_until = self.closed_until.max(at + MARGIN);
            self.expected.pop_first();
        }
    }

    /// Whether a periodic check has come due since the load was measured.
    pub fn is_load_outdated(&self, now: SimTime) -> bool {
        now >= next_check(self.measured_at)
    }

    /// Forgets all samples if they were taken of another etcd cluster.
    pub fn set_etcd(&mut self, etcd: EtcdLayout) {
        if self.etcd != etcd {
            self.etcd = etcd;
            self.forget_samples();
        }
    }

    /// The share of the slices of time in which all requests take the plain path.
    #[inline]
    pub fn sampled_share(&self) -> f64 {
        SAMPLED_SHARES.iter().rfind(|(from, _)| self.samples_taken >= *from).map_or(1.0, |(_, share)| *share)
    }

    /// Until when no expected change closes the fast path.
    pub fn open_until(&self) -> SimTime {
        let before = |at: &SimTime| SimTime::ZERO + at.saturating_since(SimTime::ZERO + MARGIN);
        self.expected.first().map_or(SimTime::MAX, before)
    }

    pub fn forget_samples(&mut self) {
        self.samples_taken = 0;
        self.servers.iter_mut().for_each(|server| server.samples.clear());
        self.clients.iter_mut().for_each(|client| client.samples.clear());
    }

    /// A request takes the plain path, and will be a sample.
    pub fn mark_sampled(&mut self, request: RequestRef) {
        set(&mut self.sampled, request.slot, (request.generation, None));
    }

    #[inline]
    pub fn is_sampled(&self, request: RequestRef) -> bool {
        matches!(self.sampled.get(request.slot as usize), Some(Some((generation, _))) if *generation == request.generation)
    }

    pub fn set_first_read(&mut self, slot: u32, read: EtcdRead) {
        if let Some((_, first_read)) = &mut self.sampled[slot as usize] {
            *first_read = Some(read);
        }
    }

    pub fn first_read(&self, slot: u32) -> Option<EtcdRead> {
        self.sampled[slot as usize].and_then(|(_, first_read)| first_read)
    }

    /// A request takes the fast path.
    #[inline]
    pub fn set_resampled(&mut self, slot: u32, resampled: Resampled) {
        set(&mut self.resampled, slot, resampled);
    }

    pub fn resampled(&self, slot: u32) -> Resampled {
        self.resampled[slot as usize].expect("a request on the fast path has its sample")
    }
}

impl ServerState {
    /// Counts a request, and returns whether it is part of a burst. All requests of one instant get the same answer.
    #[inline]
    pub fn is_burst(&mut self, now: SimTime, cores: usize) -> bool {
        if self.latest.0 != now {
            self.latest = (now, self.backlog_until > now + BURST);
        }
        self.backlog_until = self.backlog_until.max(now) + BURST / cores as u64;
        self.latest.1
    }
}

/// The first periodic check after a time.
fn next_check(after: SimTime) -> SimTime {
    SimTime::ZERO + CHECK_PERIOD * (after.as_nanos() / CHECK_PERIOD.as_nanos() + 1)
}

#[inline]
fn set<T: Clone>(table: &mut Vec<Option<T>>, slot: u32, value: T) {
    if table.len() <= slot as usize {
        table.resize(slot as usize + 1, None);
    }
    table[slot as usize] = Some(value);
}
