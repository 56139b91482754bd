//! The table of request attempts in flight. An attempt's table entry is reused only after both the client and the
//! serving pod have finished with the attempt.

use std::ops::{Index, IndexMut};

use sim_kernel::{SimDuration, SimTime};

use super::operations::RequestedOperation;
use super::pool::Route;
use crate::aggregation::TimeShift;
use crate::ids::{AttemptId, FlowId, ServiceId, SourceId, ZoneId, ZoneSet};
use crate::outcomes::{Cause, Failure, Symptom};

/// Where a request is counted, and for how many. It is packed into four bytes, so that an attempt fits two cache lines.
#[derive(Clone, Copy, Debug)]
pub struct Tally(u32);

impl Tally {
    /// Returns the tally of a request that has not been sent, and stands for `weight` requests.
    #[inline(always)]
    pub fn of_weight(weight: u8) -> Self {
        Self(weight.into())
    }

    /// Returns the same weight in another reporting window. The counts of 2^24 windows would not fit in memory.
    #[inline(always)]
    pub fn in_window(self, window: usize) -> Self {
        Self((window as u32) << u8::BITS | u32::from(self.0 as u8))
    }

    /// Returns the index of the reporting window in which the request was first sent.
    #[inline(always)]
    pub fn window(self) -> usize {
        (self.0 >> u8::BITS) as usize
    }

    /// Returns the number of requests that this one stands for. It is 1 unless the traffic is thinned.
    #[inline(always)]
    pub fn weight(self) -> u64 {
        u64::from(self.0 as u8)
    }
}

/// The data that all attempts of a request share.
#[derive(Clone, Copy, Debug)]
pub struct Request {
    /// The send time of the first attempt.
    pub sent_at: SimTime,
    pub tally: Tally,
    /// The sender of the request. For a request from a traffic source, this is the index of one of the source's
    /// clients. For a call between Services, it is the calling pod's [`ServerId`](crate::ids::ServerId).
    pub client: u32,
    /// The index of the client's connection pool.
    pub pool_index: u32,
    /// If this request is a call from another Service, the attempt that the calling pod is processing.
    pub parent_attempt: AttemptId,
    pub flow: FlowId,
    /// The traffic source that sent this request. For a call between Services, this is the source of the original
    /// request.
    pub source: SourceId,
    /// The number of earlier attempts.
    pub retry_count: u8,
    pub operation: RequestedOperation,
    /// A random number that stands for what the request asks for. Its retries and their calls keep it.
    pub content: u16,
}

impl Request {
    /// Returns the key for the draws that decide which calls the request needs. A retry needs the same ones.
    #[inline(always)]
    pub fn content_key(&self) -> u64 {
        u64::from(self.flow.0) << 16 | u64::from(self.content)
    }

    /// Returns the request for a call that a pod makes at `now` while processing the attempt `parent`. `client`,
    /// `pool_index` and `flow` must still be set on the result.
    #[inline(always)]
    pub fn child_call(self, now: SimTime, parent: AttemptId) -> Request {
        Request { sent_at: now, parent_attempt: parent, retry_count: 0, operation: RequestedOperation::NONE, ..self }
    }
}

/// The state of an attempt from the client's point of view.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AttemptPhase {
    /// The attempt will be sent after a backoff or a user's think time.
    Unsent,
    AwaitingResponse,
    /// The attempt will fail, and the event that reports the failure to the client is already scheduled.
    FailureScheduled,
    Ended,
}

/// One attempt of a request. It fills exactly two cache lines.
#[derive(Clone, Copy, Debug)]
#[repr(align(64))]
pub struct Attempt {
    /// The key from which the attempt's random values are derived. It also determines the order of simultaneous events
    /// of different attempts.
    pub random_key: u64,
    pub request: Request,
    pub phase: AttemptPhase,
    pub deadline: SimTime,
    /// The total network time, in both directions.
    pub network_time: SimDuration,
    pub route: Route,
    /// When the client began to connect to the load balancer.
    pub dialed_at: SimTime,
    /// The load balancer's addresses that the client would still try.
    pub untried_addresses: ZoneSet,
    /// The number of addresses that it has moved on from.
    pub failed_addresses: u8,
    /// The time at which the client's connection was opened.
    pub connection_opened_at: SimTime,
    /// The time at which a layer 7 load balancer's connection to the target was opened.
    pub backend_connection_opened_at: SimTime,
    /// Whether the attempt is queued or being processed in a pod.
    pub is_held_by_pod: bool,
    /// The number of times that the pod's process had exited before it accepted the attempt. The value is valid only
    /// while `is_held_by_pod` is true.
    pub process_generation: u16,
    /// The index of the first connection pool that the serving pod uses for its own calls.
    pub first_outbound_pool: u32,
    /// The position of the next call to make, in the serving pod's `CallPlan`.
    pub next_call: u16,
    /// The number of parallel calls that the serving pod is still waiting for.
    pub pending_calls: u16,
    /// The latest time at which one of the serving pod's calls for this attempt has ended.
    pub last_call_ended_at: SimTime,
    /// The error that the pod will respond with.
    pub response_error: Option<Failure>,
    /// The failure that is reported to the client. In `AttemptPhase::FailureScheduled`, it is the failure whose event
    /// is scheduled. In earlier phases, it is the failure to report if the attempt times out, and its cause is whatever
    /// has delayed the attempt the longest so far (see `longest_delay_us`).
    pub failure: Failure,
    pub longest_delay_us: u32,
}

const _: () = assert!(size_of::<Attempt>() == 128);

impl Attempt {
    /// Returns whether a fault has delayed the request or one of its calls. Work and waits in a pod do not count.
    #[inline(always)]
    pub fn was_held_up(&self) -> bool {
        let is_ordinary = matches!(self.failure.cause, Cause::Slow | Cause::Queueing | Cause::Throttled);
        self.request.retry_count > 0 || self.longest_delay_us > 0 && !is_ordinary
    }

    /// Returns whether the request has been sent and has neither succeeded nor failed.
    pub fn is_in_flight(&self) -> bool {
        match self.phase {
            AttemptPhase::Unsent => self.request.retry_count > 0,
            AttemptPhase::AwaitingResponse | AttemptPhase::FailureScheduled => true,
            AttemptPhase::Ended => false,
        }
    }
}

#[derive(Clone, Debug, Default)]
pub struct AttemptTable {
    slots: Vec<Attempt>,
    free_ids: Vec<AttemptId>,
}

impl AttemptTable {
    #[inline(always)]
    pub fn add(&mut self, key: u64, request: Request) -> AttemptId {
        let new = || Attempt {
            random_key: key,
            request,
            phase: AttemptPhase::Unsent,
            deadline: SimTime::ZERO,
            network_time: SimDuration::from_nanos(1),
            route: Route::from_entry_zone(ZoneId(0)),
            dialed_at: SimTime::ZERO,
            untried_addresses: ZoneSet::default(),
            failed_addresses: 0,
            connection_opened_at: SimTime::ZERO,
            backend_connection_opened_at: SimTime::ZERO,
            is_held_by_pod: false,
            process_generation: 0,
            first_outbound_pool: 0,
            next_call: 0,
            pending_calls: 0,
            last_call_ended_at: SimTime::ZERO,
            response_error: None,
            failure: Failure { symptom: Symptom::Timeout, cause: Cause::Slow, at: ServiceId(0) },
            longest_delay_us: 0,
        };
        let Some(id) = self.free_ids.pop() else {
            self.slots.push(new());
            return AttemptId(self.slots.len() as u32 - 1);
        };
        self[id] = new();
        id
    }

    /// Records that the client has finished with an attempt. Frees the attempt's table entry, unless a pod is still
    /// queueing or processing the attempt.
    #[inline(always)]
    pub fn release_from_client(&mut self, id: AttemptId) {
        self[id].phase = AttemptPhase::Ended;
        if !self[id].is_held_by_pod {
            self.free_ids.push(id);
        }
    }

    /// Records that the serving pod has finished with an attempt. Frees the attempt's table entry if the client has
    /// finished too.
    #[inline(always)]
    pub fn release_from_pod(&mut self, id: AttemptId) {
        self[id].is_held_by_pod = false;
        if self[id].phase == AttemptPhase::Ended {
            self.free_ids.push(id);
        }
    }

    /// Returns whether the client of an attempt is still waiting for the response. IDs are reused, so `key` confirms
    /// that `id` still refers to the same attempt.
    #[inline(always)]
    pub fn is_awaiting_response(&self, id: AttemptId, key: u64) -> bool {
        self[id].random_key == key && self[id].phase == AttemptPhase::AwaitingResponse
    }

    pub fn shift_times(&mut self, shift: TimeShift) {
        for Attempt {
            request,
            deadline,
            dialed_at,
            connection_opened_at: opened,
            backend_connection_opened_at: backend_opened,
            last_call_ended_at: calls_end,
            ..
        } in &mut self.slots
        {
            shift.apply([&mut request.sent_at, deadline, dialed_at, opened, backend_opened, calls_end]);
        }
    }

    /// Iterates over all table entries. Free entries are included, and hold attempts in [`AttemptPhase::Ended`].
    pub fn iter(&self) -> impl Iterator<Item = (AttemptId, &Attempt)> {
        (0..).map(AttemptId).zip(&self.slots)
    }
}

impl Index<AttemptId> for AttemptTable {
    type Output = Attempt;

    #[inline(always)]
    fn index(&self, id: AttemptId) -> &Attempt {
        &self.slots[id.index()]
    }
}

impl IndexMut<AttemptId> for AttemptTable {
    #[inline(always)]
    fn index_mut(&mut self, id: AttemptId) -> &mut Attempt {
        &mut self.slots[id.index()]
    }
}

/// Returns the key for the random values of a call. `key` is the key of the attempt that makes the call. If that
/// attempt makes the same call several times, `number` distinguishes the calls.
#[inline(always)]
pub fn random_key_for_call(key: u64, flow: FlowId, number: u16) -> u64 {
    derive_key(key, (u64::from(flow.0) + 1) << 16 | u64::from(number))
}

/// Derives a new random key from `key` and `number` with SplitMix64.
#[inline(always)]
pub fn derive_key(key: u64, number: u64) -> u64 {
    let mut word = key.wrapping_add((number + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15));
    word = (word ^ (word >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    word = (word ^ (word >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    word ^ (word >> 31)
}
