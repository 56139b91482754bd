//! A pod as a server: workers, one queue in order of arrival, and a CPU limit.

use std::collections::VecDeque;

use sim_kernel::{SimDuration, SimTime};

use super::fabric::Path;
use super::pool::Pool;
use super::quota::Quota;
use crate::change::{Impairment, Process};
use crate::ids::{NodeId, PodId, ServiceId, TryId, ZoneId};

#[derive(Clone, Debug)]
pub struct Server {
    pub pod: PodId,
    pub service: ServiceId,
    pub node: NodeId,
    pub zone: ZoneId,
    pub process: Process,
    /// Counts the ends of its process, so that work from an earlier life can be told apart.
    pub life: u16,
    /// Peers know that the connections opened before this time are closed.
    pub closed: SimTime,
    pub impairment: Impairment,
    /// What its own network interface adds to every path.
    pub link: Path,
    pub workers: Workers,
    /// Tries that wait for a worker, and since when.
    pub queue: VecDeque<(SimTime, TryId)>,
    /// When it will next look at its queue; [`SimTime::MAX`] if no wake-up is scheduled.
    pub wake: SimTime,
    pub quota: Option<Quota>,
    /// Its connections for each of its Service's calls.
    pub pools: Vec<Pool>,
    pub accepted: u64,
    pub in_flight: u32,
    pub cpu_reserved_ns: u64,
}

impl Server {
    /// How long an HTTP probe would wait: as long as the head of the queue has waited, and then for CPU time.
    pub fn probe(&self, now: SimTime) -> Option<SimDuration> {
        let queued = self.queue.front().map_or(SimDuration::ZERO, |&(since, _)| now - since);
        let throttled = self.quota.map_or(SimDuration::ZERO, |quota| quota.backlog(now));
        (self.process == Process::Serving).then_some(queued + throttled)
    }

    pub fn cpu_used(&self, now: SimTime) -> SimDuration {
        let unspent = self.quota.map_or(0, |quota| quota.unspent(now).as_nanos());
        SimDuration::from_nanos(self.cpu_reserved_ns.saturating_sub(unspent))
    }

    /// Sets another CPU limit. Work that has its CPU time reserved ends when it would have.
    pub fn limit_cpu(&mut self, now: SimTime, milli: Option<u64>) {
        let before = self.quota;
        self.quota = milli.map(|milli| before.map_or(Quota::new(milli), |before| before.resized(now, milli)));
    }

    /// Ends the process, and returns its queue.
    pub fn exit(&mut self, now: SimTime) -> VecDeque<(SimTime, TryId)> {
        self.life = self.life.wrapping_add(1);
        self.cpu_reserved_ns = self.cpu_used(now).as_nanos();
        self.quota.iter_mut().for_each(Quota::clear);
        self.workers = Workers::new(self.workers.count);
        (self.wake, self.in_flight) = (SimTime::MAX, 0);
        self.pools.fill(Pool::default());
        std::mem::take(&mut self.queue)
    }
}

/// A pod's workers. One whose end is known needs no event: it is collected when a worker is needed.
#[derive(Clone, Debug)]
pub struct Workers {
    count: u32,
    /// Busy, or finished and not collected yet.
    taken: u32,
    ends: Vec<SimTime>,
}

impl Workers {
    pub fn new(count: u32) -> Self {
        Self { count, taken: 0, ends: Vec::new() }
    }

    /// Takes a worker, if one is free.
    #[inline(always)]
    pub fn take(&mut self, now: SimTime) -> bool {
        if self.taken == self.count || self.ends.len() == self.ends.capacity() {
            self.collect(now);
        }
        let is_free = self.taken < self.count;
        self.taken += u32::from(is_free);
        is_free
    }

    /// Whether searching their ends could cost more than an event for each.
    pub fn are_many(&self) -> bool {
        self.count > 64
    }

    pub fn release(&mut self) {
        self.taken -= 1;
    }

    #[inline(always)]
    pub fn release_at(&mut self, end: SimTime) {
        self.ends.push(end);
    }

    /// The first known end; [`SimTime::MAX`] if there is none.
    pub fn first_end(&self) -> SimTime {
        self.ends.iter().copied().min().unwrap_or(SimTime::MAX)
    }

    #[inline(never)]
    fn collect(&mut self, now: SimTime) {
        // `retain` would branch on each end, and the processor cannot predict them.
        let mut busy = 0;
        for index in 0..self.ends.len() {
            let end = self.ends[index];
            self.ends[busy] = end;
            busy += usize::from(end > now);
        }
        self.taken -= (self.ends.len() - busy) as u32;
        self.ends.truncate(busy);
        self.ends.reserve(busy + 16);
    }
}
