//! A pod as a server: workers, one queue in order of arrival, a CPU limit and a share of its node's cores.

use std::collections::VecDeque;

use sim_kernel::{SimDuration, SimTime};

use super::cores::{Allowance, Cores, Share};
use super::fabric::Path;
use super::quota::{Quota, RunWindow};
use super::service::{Handler, Work};
use super::workers::Workers;
use crate::aggregation::Shift;
use crate::change::{Impairment, Process};
use crate::ids::{NodeId, PodId, ServiceId, TryId, ZoneId};

/// The fields that every request needs come first, to share cache lines.
#[derive(Clone, Debug)]
#[repr(C, align(64))]
pub struct Server {
    /// Whether it serves, can be reached, and has no fault.
    pub is_sound: bool,
    pub zone: ZoneId,
    /// Counts the ends of its process, so that work from an earlier life can be told apart.
    pub life: u16,
    pub in_flight: u32,
    /// The pool of connections for its Service's first call; the others follow.
    pub first_pool: u32,
    pub service: ServiceId,
    pub process: Process,
    /// Peers know that the connections opened before this time are closed.
    pub closed: SimTime,
    pub accepted: u64,
    pub cpu_reserved_ns: u64,
    pub allowance: Allowance,
    pub workers: Workers,
    pub quota: Option<Quota>,
    /// Only on a node that has [`Cores`].
    pub share: Option<Share>,
    /// Tries that wait for a worker, and since when.
    pub queue: VecDeque<(SimTime, TryId)>,
    /// Tries ahead of those, whose workers are booked: since and until when they wait. Some no longer do.
    pub booked: VecDeque<(SimTime, SimTime)>,
    /// When it will next look at its queue; [`SimTime::MAX`] if no wake-up is scheduled.
    pub wake: SimTime,
    pub pod: PodId,
    pub node: NodeId,
    pub impairment: Impairment,
    /// What its own network interface adds to every path.
    pub link: Path,
    /// Added to each of its answers.
    pub delay: SimDuration,
    /// From when its process answers HTTP health checks with an error; [`SimTime::MAX`] if never.
    pub fails_checks_from: SimTime,
    pub run_window: Option<RunWindow>,
    /// The sums of the delays by its CPU limit, and of the waits for its node's cores.
    pub limit_wait_ns: u64,
    pub node_wait_ns: u64,
}

/// A try's booked time with a worker.
#[derive(Clone, Copy)]
pub struct Job {
    pub start: SimTime,
    pub end: SimTime,
    /// See [`Server::waiting`]; zero if it does not wait.
    pub expected_wait: SimDuration,
}

impl Server {
    /// Accepts a try and books its worker, if its start is known and lies before `until`, neither its wait nor its work
    /// reaches `delay_max`, and it need not wait for CPU time.
    #[inline(always)]
    pub fn book(
        &mut self,
        now: SimTime,
        handler: &Handler,
        work: Work,
        nodes: &mut [Option<Cores>],
        delay_max: SimDuration,
        until: SimTime,
    ) -> Option<Job> {
        if !self.queue.is_empty() || work.time >= delay_max {
            return None;
        }
        let (start, mut expected_wait) = (self.workers.next_free(now), SimDuration::ZERO);
        if start > now {
            let length;
            (length, expected_wait) = self.waiting(now);
            if handler.holds_worker || start >= until || start - now >= delay_max || length >= handler.queue as usize {
                return None;
            }
        }
        if !self.reserve_cpu_without_wait(nodes, now, start, work.cpu) {
            return None;
        }
        if start > now {
            self.booked.push_back((now, start));
        }
        self.accepted += 1;
        self.cpu_reserved_ns = self.cpu_reserved_ns.saturating_add(work.cpu.as_nanos());
        self.workers.take_next(now);
        let end = start + work.time;
        if !handler.holds_worker {
            self.workers.release_at(end);
        }
        Some(Job { start, end, expected_wait })
    }

    #[inline(always)]
    fn reserve_cpu_without_wait(
        &mut self,
        nodes: &mut [Option<Cores>],
        now: SimTime,
        start: SimTime,
        cpu: SimDuration,
    ) -> bool {
        if let Some(left) = self.allowance.after(start, cpu) {
            let fits = self.reserve_within_limit(start, cpu);
            if fits {
                self.allowance = left;
            }
            fits
        } else if self.share.is_none() {
            self.reserve_within_limit(start, cpu)
        } else {
            // Other pods may take the cores before a later start.
            start == now && self.reserve_free_core(nodes, now, cpu)
        }
    }

    #[inline(always)]
    fn reserve_within_limit(&mut self, start: SimTime, cpu: SimDuration) -> bool {
        self.quota.as_mut().is_none_or(|quota| quota.reserve_without_pause(start, cpu))
    }

    #[inline(never)]
    fn reserve_free_core(&mut self, nodes: &mut [Option<Cores>], now: SimTime, cpu: SimDuration) -> bool {
        let (Some(share), Some(Some(cores))) = (&mut self.share, nodes.get_mut(self.node.index())) else {
            return false;
        };
        let slot = share.find_slot(cores, now, cpu);
        let fits = slot.wait == SimDuration::ZERO
            && self.quota.as_mut().is_none_or(|quota| quota.reserve_without_pause(now, cpu));
        if fits {
            share.reserve(cores, now, cpu, slot);
            self.allowance.miss(now, cpu);
        }
        fits
    }

    /// Reserves CPU time from `now` on, and returns how much later the work ends than on an idle node without a limit.
    #[inline(always)]
    pub fn reserve_cpu(&mut self, nodes: &mut [Option<Cores>], now: SimTime, cpu: SimDuration) -> SimDuration {
        self.cpu_reserved_ns = self.cpu_reserved_ns.saturating_add(cpu.as_nanos());
        let pause = self.quota.as_mut().map_or(SimDuration::ZERO, |quota| quota.reserve(now, cpu));
        let mut wait = SimDuration::ZERO;
        if let Some(left) = self.allowance.after(now, cpu) {
            self.allowance = left;
        } else if let Some(share) = &mut self.share
            && let Some(cores) = &mut nodes[self.node.index()]
        {
            self.allowance.miss(now, cpu);
            let slot = share.find_slot(cores, now, cpu);
            share.reserve(cores, now, cpu, slot);
            wait = slot.wait;
        }
        let longer = if pause >= wait { &mut self.limit_wait_ns } else { &mut self.node_wait_ns };
        *longer = longer.saturating_add(pause.max(wait).as_nanos());
        pause.max(wait)
    }

    /// How much longer some work of `length` from `start` on takes, because it can begin and end only while the container runs.
    /// `late` is its delay for other reasons.
    #[inline(always)]
    pub fn wait_to_run(&mut self, start: SimTime, length: SimDuration, late: SimDuration) -> SimDuration {
        let Some(window) = self.run_window else { return SimDuration::ZERO };
        let planned = start + length + late;
        let wait = window.next(planned.max(window.next(start) + length)) - planned;
        self.limit_wait_ns = self.limit_wait_ns.saturating_add(wait.as_nanos());
        wait
    }

    pub fn limit_backlog(&self, now: SimTime) -> SimDuration {
        self.quota.map_or(SimDuration::ZERO, |quota| quota.backlog(now))
    }

    pub fn node_backlog(&self, now: SimTime) -> SimDuration {
        self.share.as_ref().map_or(SimDuration::ZERO, |share| share.backlog(now))
    }

    /// How many tries wait for a worker, and what wait one more can expect: just above that of the first so far.
    #[inline]
    pub fn waiting(&mut self, now: SimTime) -> (usize, SimDuration) {
        while self.booked.front().is_some_and(|&(_, start)| start <= now) {
            self.booked.pop_front();
        }
        let head = self.booked.front().map(|booked| booked.0).or(self.queue.front().map(|queued| queued.0));
        (self.booked.len() + self.queue.len(), now - head.unwrap_or(now) + SimDuration::from_nanos(1))
    }

    /// How long an HTTP probe would wait: as long as the head of the queue has waited, and then for CPU time.
    pub fn probe(&self, now: SimTime) -> Option<SimDuration> {
        let booked = self.booked.iter().find(|&&(_, start)| start >= now).map(|booked| booked.0);
        let queued = now - booked.or(self.queue.front().map(|queued| queued.0)).unwrap_or(now);
        let throttled = self.limit_backlog(now).max(self.node_backlog(now));
        (self.process == Process::Serving).then_some(queued + throttled)
    }

    pub fn cpu_used(&self, now: SimTime) -> SimDuration {
        let unspent = self.quota.map_or(0, |quota| quota.unspent(now).as_nanos());
        let unspent = unspent.max(self.share.as_ref().map_or(0, |share| share.unspent(now).as_nanos()));
        SimDuration::from_nanos(self.cpu_reserved_ns.saturating_sub(unspent))
    }

    /// Sets another CPU limit. Work that has its CPU time reserved ends when it would have.
    pub fn limit_cpu(&mut self, now: SimTime, milli: Option<u64>) {
        let before = self.quota;
        self.quota = milli.map(|milli| before.map_or(Quota::new(milli), |before| before.resized(now, milli)));
    }

    pub fn shift(&mut self, shift: Shift) {
        shift.apply(self.queue.iter_mut().map(|(since, _)| since).chain([&mut self.wake]));
        shift.apply(self.booked.iter_mut().flat_map(|(since, start)| [since, start]));
        self.workers.shift(shift);
        self.allowance.shift(shift);
        self.quota.iter_mut().for_each(|quota| quota.shift(shift));
        self.share.iter_mut().for_each(|share| share.shift(shift));
    }

    /// Ends the process, and returns its queue.
    pub fn exit(&mut self, now: SimTime) -> VecDeque<(SimTime, TryId)> {
        self.life = self.life.wrapping_add(1);
        self.fails_checks_from = SimTime::MAX;
        self.cpu_reserved_ns = self.cpu_used(now).as_nanos();
        self.quota.iter_mut().for_each(Quota::clear);
        self.share.iter_mut().for_each(Share::clear);
        self.workers = Workers::new(self.workers.count);
        (self.wake, self.in_flight) = (SimTime::MAX, 0);
        std::mem::take(&mut self.queue)
    }
}
