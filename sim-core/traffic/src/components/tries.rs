//! The table of tries in flight. A try keeps its slot until both its client and its pod are done with it.

use std::ops::{Index, IndexMut};

use sim_kernel::{SimDuration, SimTime};

use super::operations::Named;
use super::pool::Route;
use crate::aggregation::Shift;
use crate::facts::{Cause, Failure, Symptom};
use crate::ids::{FlowId, ServiceId, SourceId, TryId, ZoneId};

/// A request, as all of its tries know it.
#[derive(Clone, Copy, Debug)]
pub struct Request {
    /// When its first try is sent.
    pub sent: SimTime,
    /// The window of that time.
    pub window: u32,
    /// The number of the source's client, or the calling pod's [`ServerId`](crate::ids::ServerId).
    pub client: u32,
    /// The index of that client's pool of connections.
    pub pool: u32,
    /// For a call: the try that made it.
    pub parent: TryId,
    pub flow: FlowId,
    /// The source of the request, or of the one that led to this call.
    pub source: SourceId,
    /// Tries before this one.
    pub attempt: u8,
    pub operation: Named,
}

impl Request {
    /// A call that its try `parent` sends now. The client, pool and flow are still to be set.
    #[inline(always)]
    pub fn call(self, now: SimTime, parent: TryId) -> Request {
        Request { sent: now, window: 0, parent, attempt: 0, operation: Named::NONE, ..self }
    }
}

/// A try as its client sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// It will be sent after a back-off or a user's pause.
    Unsent,
    Waiting,
    /// Its failure is scheduled.
    Failing,
    Ended,
}

/// Two cache lines.
#[derive(Clone, Copy, Debug)]
#[repr(align(64))]
pub struct Try {
    /// Keys its random draws, and orders its steps among others of the same instant.
    pub key: u64,
    pub request: Request,
    pub phase: Phase,
    pub deadline: SimTime,
    /// Its time on the network, there and back.
    pub travel: SimDuration,
    pub route: Route,
    /// When the client's connection was opened, and when a layer 7 balancer's connection to the target was.
    pub opened: SimTime,
    pub opened_behind: SimTime,
    /// Whether a pod holds it, and in which of that pod's lives.
    pub is_held: bool,
    pub life: u16,
    /// That pod's first pool of connections.
    pub first_pool: u32,
    /// The next of its Service's calls; how many of the present stage are pending; the latest end among the others.
    pub next_call: u16,
    pub pending: u16,
    pub calls_end: SimTime,
    /// The error with which the pod will answer.
    pub error: Option<Failure>,
    /// While it is failing: how. Before that: what has delayed it most, and by how many microseconds.
    pub failure: Failure,
    pub blamed_us: u32,
}

const _: () = assert!(size_of::<Try>() == 128);

impl Try {
    /// Whether its request was sent, and has neither been answered nor failed.
    pub fn is_open(&self) -> bool {
        match self.phase {
            Phase::Unsent => self.request.attempt > 0,
            Phase::Waiting | Phase::Failing => true,
            Phase::Ended => false,
        }
    }
}

#[derive(Clone, Debug, Default)]
pub struct Tries {
    slots: Vec<Try>,
    free: Vec<TryId>,
}

impl Tries {
    #[inline(always)]
    pub fn add(&mut self, key: u64, request: Request) -> TryId {
        let new = || Try {
            key,
            request,
            phase: Phase::Unsent,
            deadline: SimTime::ZERO,
            travel: SimDuration::from_nanos(1),
            route: Route::entering(ZoneId(0)),
            opened: SimTime::ZERO,
            opened_behind: SimTime::ZERO,
            is_held: false,
            life: 0,
            first_pool: 0,
            next_call: 0,
            pending: 0,
            calls_end: SimTime::ZERO,
            error: None,
            failure: Failure { symptom: Symptom::Timeout, cause: Cause::Slow, at: ServiceId(0) },
            blamed_us: 0,
        };
        let Some(id) = self.free.pop() else {
            self.slots.push(new());
            return TryId(self.slots.len() as u32 - 1);
        };
        self[id] = new();
        id
    }

    /// The client is done with a try.
    #[inline(always)]
    pub fn end(&mut self, id: TryId) {
        self[id].phase = Phase::Ended;
        if !self[id].is_held {
            self.free.push(id);
        }
    }

    /// The pod is done with a try.
    #[inline(always)]
    pub fn let_go(&mut self, id: TryId) {
        self[id].is_held = false;
        if self[id].phase == Phase::Ended {
            self.free.push(id);
        }
    }

    /// Whether the try with this key still has the slot, and its client still waits.
    #[inline(always)]
    pub fn is_waiting(&self, id: TryId, key: u64) -> bool {
        self[id].key == key && self[id].phase == Phase::Waiting
    }

    pub fn shift(&mut self, shift: Shift) {
        for Try { request, deadline, opened, opened_behind, calls_end, .. } in &mut self.slots {
            shift.apply([&mut request.sent, deadline, opened, opened_behind, calls_end]);
        }
    }

    /// All slots, the free ones too: those have ended.
    pub fn iter(&self) -> impl Iterator<Item = (TryId, &Try)> {
        (0..).map(TryId).zip(&self.slots)
    }
}

impl Index<TryId> for Tries {
    type Output = Try;

    #[inline(always)]
    fn index(&self, id: TryId) -> &Try {
        &self.slots[id.index()]
    }
}

impl IndexMut<TryId> for Tries {
    #[inline(always)]
    fn index_mut(&mut self, id: TryId) -> &mut Try {
        &mut self.slots[id.index()]
    }
}

/// The key of call `number` of those that a try makes at once.
#[inline(always)]
pub fn key_of_call(key: u64, flow: FlowId, number: u16) -> u64 {
    derived(key, (u64::from(flow.0) + 1) << 16 | u64::from(number))
}

/// The key of descendant `number` of a key, by SplitMix64.
#[inline(always)]
pub fn derived(key: u64, number: u64) -> u64 {
    let mut word = key.wrapping_add((number + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15));
    word = (word ^ (word >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    word = (word ^ (word >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    word ^ (word >> 31)
}
