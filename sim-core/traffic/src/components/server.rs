//! A pod as a server: workers, a FIFO queue, a CPU limit and a share of its node's cores.

use std::collections::VecDeque;

use sim_kernel::{SimDuration, SimTime};

use super::cores::{Cores, CpuShare, ShortRequestCpuBudget};
use super::fabric::NetworkPath;
use super::quota::{Quota, UnthrottledWindow};
use super::service::{HandlerSettings, RequestWork};
use super::workers::Workers;
use crate::aggregation::TimeShift;
use crate::change::{Impairment, Process};
use crate::ids::{AttemptId, NodeId, PodId, ServiceId, ZoneId};

/// The server in a pod. The fields that every request needs come first, so that they share cache lines.
#[derive(Clone, Debug)]
#[repr(C, align(64))]
pub struct Server {
    /// Whether the pod is serving, reachable and free of faults.
    pub is_healthy: bool,
    pub zone: ZoneId,
    /// The number of times that the pod's process has exited. An attempt records this value when the pod accepts it, so
    /// a later mismatch shows that the process has exited in the meantime.
    pub generation: u16,
    pub requests_in_flight: u32,
    /// The index of the pod's connection pool for its first downstream call. The pools for the other calls follow
    /// consecutively. While the traffic is thinned, they can be those of another pod.
    pub first_pool: u32,
    pub service: ServiceId,
    pub process: Process,
    /// The last time at which the server closed all its connections. Clients are notified of the close, so they do not
    /// reuse a connection that was opened before this time.
    pub connections_closed_at: SimTime,
    pub accepted_requests: u64,
    pub cpu_reserved_ns: u64,
    /// The CPU time that short requests may use without competing for the node's cores.
    pub cpu_allowance: ShortRequestCpuBudget,
    pub workers: Workers,
    pub cpu_quota: Option<Quota>,
    /// The pod's guaranteed share of the node's CPU. It has an effect only if CPU contention is simulated on the node
    /// (see [`Cores`]).
    pub cpu_share: Option<CpuShare>,
    /// The attempts that wait for a worker, with their arrival times.
    pub queue: VecDeque<(SimTime, AttemptId)>,
    /// The arrival and start times of attempts that have reserved a worker in advance. These attempts are ahead of all
    /// those in `queue`. Entries are removed lazily, so some start times may have passed.
    pub worker_reservations: VecDeque<(SimTime, SimTime)>,
    /// The time of the next scheduled check of `queue`; [`SimTime::MAX`] if none is scheduled.
    pub next_queue_check_at: SimTime,
    pub pod: PodId,
    /// The value of `first_pool` unless the traffic is thinned.
    pub own_first_pool: u32,
    /// Whether the pod has ever been in an EndpointSlice.
    pub has_been_endpoint: bool,
    pub node: NodeId,
    pub impairment: Impairment,
    /// The latency and loss that the pod's network interface adds to every path.
    pub interface_path: NetworkPath,
    /// The delay added to each response.
    pub response_delay: SimDuration,
    /// The time from which the process fails HTTP health checks; [`SimTime::MAX`] if never.
    pub fails_checks_from: SimTime,
    pub unthrottled_window: Option<UnthrottledWindow>,
    /// The total time that requests were delayed by CPU throttling, in ns.
    pub throttled_ns: u64,
    /// The total time that requests waited for the node's cores, in ns.
    pub core_wait_ns: u64,
    /// The part of `accepted_requests` that was not simulated.
    pub replayed_requests: u64,
}

/// The reservation of a worker for an attempt.
#[derive(Clone, Copy)]
pub struct WorkerReservation {
    pub start: SimTime,
    pub end: SimTime,
    /// The wait for a worker as estimated by [`Server::queue_length_and_wait`]; zero if the attempt starts immediately.
    pub expected_wait: SimDuration,
}

impl Server {
    /// Accepts an attempt and reserves a worker for it. Returns `None` unless all of these conditions hold:
    ///
    /// - The attempt starts at a known time before `until`.
    /// - The queueing time and the service time are each below `delay_max`.
    /// - The attempt does not have to wait for CPU.
    #[inline(always)]
    pub fn try_reserve_worker(
        &mut self,
        now: SimTime,
        handler: &HandlerSettings,
        work: RequestWork,
        cores_by_node: &mut [Option<Cores>],
        delay_max: SimDuration,
        until: SimTime,
    ) -> Option<WorkerReservation> {
        if !self.queue.is_empty() || work.service_time >= delay_max {
            return None;
        }
        let (start, mut expected_wait) = (self.workers.next_free_at(now), SimDuration::ZERO);
        if start > now {
            let length;
            (length, expected_wait) = self.queue_length_and_wait(now);
            if handler.holds_worker_during_calls
                || start >= until
                || start - now >= delay_max
                || length >= handler.queue_capacity as usize
            {
                return None;
            }
        }
        if !self.reserve_cpu_without_wait(cores_by_node, now, start, work.cpu) {
            return None;
        }
        if start > now {
            self.worker_reservations.push_back((now, start));
        }
        self.accepted_requests += 1;
        self.cpu_reserved_ns = self.cpu_reserved_ns.saturating_add(work.cpu.as_nanos());
        self.workers.take_next(now);
        let end = start + work.service_time;
        if !handler.holds_worker_during_calls {
            self.workers.release_at(end);
        }
        Some(WorkerReservation { start, end, expected_wait })
    }

    #[inline(always)]
    fn reserve_cpu_without_wait(
        &mut self,
        cores_by_node: &mut [Option<Cores>],
        now: SimTime,
        start: SimTime,
        cpu: SimDuration,
    ) -> bool {
        if let Some(left) = self.cpu_allowance.remaining_after(start, cpu) {
            let fits = self.try_reserve_within_cpu_limit(start, cpu);
            if fits {
                self.cpu_allowance = left;
            }
            fits
        } else if self.cpu_share.is_none() {
            self.try_reserve_within_cpu_limit(start, cpu)
        } else {
            // A core can be reserved only for work that starts now. Otherwise, other pods could take the core before
            // the work starts.
            start == now && self.reserve_free_core(cores_by_node, now, cpu)
        }
    }

    #[inline(always)]
    fn try_reserve_within_cpu_limit(&mut self, start: SimTime, cpu: SimDuration) -> bool {
        self.cpu_quota.as_mut().is_none_or(|quota| quota.try_reserve_unthrottled(start, cpu))
    }

    #[inline(never)]
    fn reserve_free_core(&mut self, cores_by_node: &mut [Option<Cores>], now: SimTime, cpu: SimDuration) -> bool {
        let (Some(share), Some(Some(cores))) = (&mut self.cpu_share, cores_by_node.get_mut(self.node.index())) else {
            return false;
        };
        let slot = share.find_slot(cores, now, cpu);
        let fits = slot.contention_delay == SimDuration::ZERO
            && self.cpu_quota.as_mut().is_none_or(|quota| quota.try_reserve_unthrottled(now, cpu));
        if fits {
            share.reserve(cores, now, cpu, slot);
            self.cpu_allowance.suspend_if_exhausted(now, cpu);
        }
        fits
    }

    /// Reserves CPU time starting at `now`. Returns the delay that CPU throttling or contention for the node's cores
    /// adds to the work.
    #[inline(always)]
    pub fn reserve_cpu(&mut self, cores_by_node: &mut [Option<Cores>], now: SimTime, cpu: SimDuration) -> SimDuration {
        self.cpu_reserved_ns = self.cpu_reserved_ns.saturating_add(cpu.as_nanos());
        let throttled = self.cpu_quota.as_mut().map_or(SimDuration::ZERO, |quota| quota.reserve(now, cpu));
        let mut wait = SimDuration::ZERO;
        if let Some(left) = self.cpu_allowance.remaining_after(now, cpu) {
            self.cpu_allowance = left;
        } else if let Some(share) = &mut self.cpu_share
            && let Some(cores) = &mut cores_by_node[self.node.index()]
        {
            self.cpu_allowance.suspend_if_exhausted(now, cpu);
            let slot = share.find_slot(cores, now, cpu);
            share.reserve(cores, now, cpu, slot);
            wait = slot.contention_delay;
        }
        let wait_total_ns = if throttled >= wait { &mut self.throttled_ns } else { &mut self.core_wait_ns };
        *wait_total_ns = wait_total_ns.saturating_add(throttled.max(wait).as_nanos());
        throttled.max(wait)
    }

    /// Records and returns the extra delay of work in a pod that runs for only part of each CFS period
    /// (`unthrottled_window`). The work can start and end only while the pod runs.
    ///
    /// Without this throttling, the work would end at `start + duration + other_delay`.
    #[inline(always)]
    pub fn add_throttling_delay(
        &mut self,
        start: SimTime,
        duration: SimDuration,
        other_delay: SimDuration,
    ) -> SimDuration {
        let Some(window) = self.unthrottled_window else { return SimDuration::ZERO };
        let planned = start + duration + other_delay;
        let wait = window.next_run_time(planned.max(window.next_run_time(start) + duration)) - planned;
        self.throttled_ns = self.throttled_ns.saturating_add(wait.as_nanos());
        wait
    }

    pub fn throttling_backlog(&self, now: SimTime) -> SimDuration {
        self.cpu_quota.map_or(SimDuration::ZERO, |quota| quota.throttling_backlog(now))
    }

    pub fn core_wait_backlog(&self, now: SimTime) -> SimDuration {
        self.cpu_share.as_ref().map_or(SimDuration::ZERO, |share| share.core_wait_time(now))
    }

    /// Returns the queue length and an estimate of how long a new attempt would wait. The estimate is the time that the
    /// oldest queued attempt has waited so far, plus 1 ns.
    #[inline]
    pub fn queue_length_and_wait(&mut self, now: SimTime) -> (usize, SimDuration) {
        while self.worker_reservations.front().is_some_and(|&(_, start)| start <= now) {
            self.worker_reservations.pop_front();
        }
        let head =
            self.worker_reservations.front().map(|reserved| reserved.0).or(self.queue.front().map(|queued| queued.0));
        (self.worker_reservations.len() + self.queue.len(), now - head.unwrap_or(now) + SimDuration::from_nanos(1))
    }

    /// Returns how long an HTTP probe would wait, or `None` if the process is not serving. The wait is the time that
    /// the oldest queued attempt has waited so far, plus the current wait for CPU.
    pub fn probe_wait(&self, now: SimTime) -> Option<SimDuration> {
        let reserved = self.worker_reservations.iter().find(|&&(_, start)| start >= now).map(|reserved| reserved.0);
        let queued = now - reserved.or(self.queue.front().map(|queued| queued.0)).unwrap_or(now);
        let throttled = self.throttling_backlog(now).max(self.core_wait_backlog(now));
        (self.process == Process::Serving).then_some(queued + throttled)
    }

    pub fn cpu_used(&self, now: SimTime) -> SimDuration {
        let unspent = self.cpu_quota.map_or(0, |quota| quota.reserved_cpu_after(now).as_nanos());
        let unspent = unspent.max(self.cpu_share.as_ref().map_or(0, |share| share.unused_reserved_cpu(now).as_nanos()));
        SimDuration::from_nanos(self.cpu_reserved_ns.saturating_sub(unspent))
    }

    /// Changes the CPU limit. Work that has already reserved CPU time keeps its end time.
    pub fn set_cpu_limit(&mut self, now: SimTime, milli: Option<u64>) {
        let before = self.cpu_quota;
        self.cpu_quota = milli.map(|milli| before.map_or(Quota::new(milli), |before| before.with_limit(now, milli)));
    }

    pub fn shift_times(&mut self, shift: TimeShift) {
        shift.apply(self.queue.iter_mut().map(|(since, _)| since).chain([&mut self.next_queue_check_at]));
        shift.apply(self.worker_reservations.iter_mut().flat_map(|(since, start)| [since, start]));
        self.workers.shift_times(shift);
        self.cpu_allowance.shift_times(shift);
        self.cpu_quota.iter_mut().for_each(|quota| quota.shift_times(shift));
        self.cpu_share.iter_mut().for_each(|share| share.shift_times(shift));
    }

    /// Ends the process, and returns the attempts that were waiting in its queue.
    pub fn exit_process(&mut self, now: SimTime) -> VecDeque<(SimTime, AttemptId)> {
        self.generation = self.generation.wrapping_add(1);
        self.fails_checks_from = SimTime::MAX;
        self.cpu_reserved_ns = self.cpu_used(now).as_nanos();
        self.cpu_quota.iter_mut().for_each(Quota::clear);
        self.cpu_share.iter_mut().for_each(CpuShare::clear_reservations);
        self.workers = Workers::new(self.workers.count);
        (self.next_queue_check_at, self.requests_in_flight) = (SimTime::MAX, 0);
        std::mem::take(&mut self.queue)
    }
}
