//! The cores of a node, and each pod's share of them.
//!
//! A request reserves its CPU time when it gets a worker, so its end time is known immediately. The request has two
//! options, and takes the one that ends first. It can wait for the node's next free core. Alternatively, it can run at
//! the speed of the pod's guaranteed CPU share, which models how cgroup weights let a pod preempt other pods. Either
//! way, its CPU time is charged to both a core and the pod's share, so a pod that preempts other pods delays later
//! requests.
//!
//! CPU time is reserved in FIFO order, whereas Linux interleaves running tasks. Two corrections approximate Linux's
//! behaviour without extra events. First, the time that a request saves by preempting others is recorded as a *debt* of
//! the node, which later requests repay by waiting longer. Second, long requests wait longer than short ones.

use std::collections::VecDeque;

use sim_kernel::{SimDuration, SimTime};

use crate::aggregation::TimeShift;

/// The granularity of the Linux scheduler. Waits that are shorter than this are ignored.
const SCHEDULER_GRANULARITY: SimDuration = SimDuration::from_millis(1);
/// The latest time at which a CPU reservation can end: 100 years into the run. The cap prevents overflow.
const MAX_RESERVATION_END_NS: u64 = 100 * 365 * 86_400 * 1_000_000_000;
/// An upper bound on the cores of any instance type.
const MAX_CORES: u64 = 4096;

// The next three constants are not measurements. They are fitted so that waits match those of weighted processor
// sharing.
/// The limit on how much longer a request waits in order to repay `Cores::preemption_debt`, as a multiple of the time
/// that the request queues for a core.
const MAX_DEBT_REPAYMENT_FACTOR: f64 = 2.0;
/// The factor by which `Cores::preemption_debt` is multiplied whenever a request finds a free core.
const PREEMPTION_DEBT_DECAY: f64 = 0.9;
/// The fraction of a request's queueing time that scales with the request's CPU time. The rest is the same for long and
/// short requests.
const SIZE_DEPENDENT_WAIT_FRACTION: f64 = 0.7;
/// The weight of the latest request in the moving average `CpuShare::mean_request_cpu_ns`.
const MOVING_AVERAGE_WEIGHT: f64 = 1.0 / 64.0;

/// The time interval in which work runs.
#[derive(Clone, Copy, Debug)]
struct ExecutionInterval {
    from: SimTime,
    until: SimTime,
}

impl ExecutionInterval {
    /// Returns the interval in which `cpu` of CPU time is executed, starting at `from`. `slowdown` is the elapsed time
    /// per unit of CPU time.
    #[inline(always)]
    fn new(from: SimTime, cpu: SimDuration, slowdown: f64) -> Self {
        let elapsed = (cpu.as_nanos() as f64 * slowdown) as u64;
        Self { from, until: SimTime::from_nanos(from.as_nanos().saturating_add(elapsed).min(MAX_RESERVATION_END_NS)) }
    }
}

/// The CPU cores of a node. The requests of all pods on the node use them in FIFO order.
#[derive(Clone, Debug, Default)]
pub struct Cores {
    /// The time at which each core becomes free. If `count` shrinks, the extra entries are kept, so their reservations
    /// still apply if `count` grows again.
    free_at: Vec<SimTime>,
    count: usize,
    millicores: u64,
    /// The elapsed time per unit of CPU time on the last core, which may be a fraction of a core. For example, it is 2
    /// on a node with 1,500 millicores.
    last_core_slowdown: f64,
    /// The waiting time that requests have saved by preempting other pods, and that later requests must still make up
    /// by waiting longer. Each request adds its CPU time multiplied by its saved time, so the unit is ns².
    preemption_debt: f64,
}

impl Cores {
    pub fn set_millicores(&mut self, millicores: u64) {
        let millicores = millicores.clamp(1, MAX_CORES * 1000);
        (self.millicores, self.count) = (millicores, millicores.div_ceil(1000) as usize);
        self.last_core_slowdown = 1000.0 / ((millicores - 1) % 1000 + 1) as f64;
        self.free_at.resize(self.free_at.len().max(self.count), SimTime::ZERO);
    }

    pub fn has_size(&self, millicores: u64) -> bool {
        self.millicores == millicores.clamp(1, MAX_CORES * 1000)
    }

    /// Returns the number of cores, which may be fractional.
    pub fn fractional_count(&self) -> f64 {
        self.millicores as f64 / 1000.0
    }

    pub fn shift_times(&mut self, shift: TimeShift) {
        shift.apply(&mut self.free_at);
    }

    /// Returns the index of the core that would finish `cpu` of work first, and the interval in which the work would
    /// run on that core.
    #[inline(always)]
    fn earliest_finishing_core(&self, now: SimTime, cpu: SimDuration) -> (usize, ExecutionInterval) {
        let last = self.count - 1;
        if let Some(idle) = self.free_at[..last].iter().position(|free_at| *free_at <= now) {
            return (idle, ExecutionInterval { from: now, until: now + cpu });
        }
        let mut best = (last, ExecutionInterval::new(self.free_at[last].max(now), cpu, self.last_core_slowdown));
        for (core, &free_at) in self.free_at[..last].iter().enumerate() {
            if free_at + cpu < best.1.until {
                best = (core, ExecutionInterval::new(free_at, cpu, 1.0));
            }
        }
        best
    }
}

/// A pod's CPU budget for short requests on a lightly loaded node, renewed every 100 ms. Requests within the budget run
/// without reserving a core, which is faster to simulate. The error is small, because such requests would hardly wait
/// or delay other pods. Once the budget is exhausted, it is unavailable for one second.
#[derive(Clone, Copy, Debug, Default)]
pub struct ShortRequestCpuBudget {
    per_period_ns: u32,
    remaining_ns: u32,
    next_renewal_at: SimTime,
}

impl ShortRequestCpuBudget {
    const PERIOD: SimDuration = SimDuration::from_millis(100);
    const SUSPENSION_DURATION: SimDuration = SimDuration::from_secs(1);

    pub fn set_millicores(&mut self, millicores: u64) {
        self.per_period_ns = millicores.saturating_mul(Self::PERIOD.as_nanos() / 1000).min(u32::MAX.into()) as u32;
        self.remaining_ns = self.remaining_ns.min(self.per_period_ns);
    }

    pub fn shift_times(&mut self, shift: TimeShift) {
        shift.apply([&mut self.next_renewal_at]);
    }

    /// Returns the budget that would remain after `cpu` of work that begins at `start`. Returns `None` if the request
    /// is too long or the budget is too small.
    #[inline(always)]
    pub fn remaining_after(mut self, start: SimTime, cpu: SimDuration) -> Option<ShortRequestCpuBudget> {
        if cpu >= SCHEDULER_GRANULARITY || self.per_period_ns == 0 {
            return None;
        }
        if start >= self.next_renewal_at {
            (self.remaining_ns, self.next_renewal_at) = (self.per_period_ns, start + Self::PERIOD);
        }
        // The budget must stay above zero, because zero marks it as suspended.
        self.remaining_ns = self.remaining_ns.checked_sub(cpu.as_nanos() as u32).filter(|left| *left > 0)?;
        Some(self)
    }

    /// Handles a request that the budget did not cover. If the request was short enough to qualify, the budget must be
    /// exhausted, and it is suspended for one second.
    #[inline(always)]
    pub fn suspend_if_exhausted(&mut self, now: SimTime, cpu: SimDuration) {
        if cpu < SCHEDULER_GRANULARITY && self.remaining_ns > 0 {
            (self.remaining_ns, self.next_renewal_at) = (0, now + Self::SUSPENSION_DURATION);
        }
    }
}

/// A time slot in which a request could run on a core. It also holds the state that the node and the pod would have
/// after `CpuShare::reserve`.
#[derive(Clone, Copy, Debug)]
pub struct TimeSlot {
    core: usize,
    core_free_at: SimTime,
    share_free_at: SimTime,
    preemption_debt: f64,
    interval: ExecutionInterval,
    /// The time by which the request finishes later than it would on an idle node.
    pub contention_delay: SimDuration,
}

/// A pod's share of its node's cores.
#[derive(Clone, Debug, Default)]
pub struct CpuShare {
    /// The elapsed time per unit of CPU time when the pod uses only its share: 2 for 500 millicores.
    slowdown: f64,
    /// Whether the pod may also use idle cores.
    can_use_idle_cores: bool,
    /// The moving average of the CPU time of the pod's requests, in ns.
    mean_request_cpu_ns: f64,
    /// The time at which all work reserved within the pod's share is complete.
    free_at: SimTime,
    /// The time at which the pod's most recent request starts to run. It is in the future while that request waits for
    /// a core.
    last_request_starts_at: SimTime,
    /// The execution interval and CPU time of the pod's requests. A request that ends within 1 ms of making its
    /// reservation is not listed. Entries are removed lazily, so some listed requests may have ended.
    running_requests: VecDeque<(ExecutionInterval, SimDuration)>,
}

impl CpuShare {
    pub fn configure(&mut self, millicores: u64, can_use_idle_cores: bool) {
        (self.slowdown, self.can_use_idle_cores) = (1000.0 / millicores.max(1) as f64, can_use_idle_cores);
    }

    pub fn has_settings(&self, millicores: u64, can_use_idle_cores: bool) -> bool {
        (self.slowdown, self.can_use_idle_cores) == (1000.0 / millicores.max(1) as f64, can_use_idle_cores)
    }

    /// Returns the pod's CPU share as a limit in cores. Returns `None` if the pod can exceed its share by using idle
    /// cores.
    pub fn limit_in_cores(&self) -> Option<f64> {
        (!self.can_use_idle_cores).then_some(1.0 / self.slowdown)
    }

    pub fn shift_times(&mut self, shift: TimeShift) {
        shift.apply([&mut self.free_at, &mut self.last_request_starts_at]);
        shift.apply(
            self.running_requests.iter_mut().flat_map(|(interval, _)| [&mut interval.from, &mut interval.until]),
        );
    }

    #[inline(always)]
    pub fn find_slot(&self, cores: &Cores, now: SimTime, cpu: SimDuration) -> TimeSlot {
        let (core, on_core) = cores.earliest_finishing_core(now, cpu);
        let start = self.free_at.max(now);
        let share_used_until = ExecutionInterval::new(start, cpu, self.slowdown).until;
        // One thread uses one core at most, however large the share.
        let in_share = ExecutionInterval {
            from: start,
            until: share_used_until.max(ExecutionInterval::new(start, cpu, 1.0).until),
        };
        let is_on_core = self.can_use_idle_cores && on_core.until <= in_share.until;
        let interval = if is_on_core { on_core } else { in_share };
        let mut slot = TimeSlot {
            core,
            core_free_at: on_core.until,
            // If the work finishes earlier by using an idle core, the pod's share is free again from that earlier time.
            share_free_at: share_used_until.min(interval.until).max(self.free_at),
            // The debt stops decaying below 1. Otherwise it would become a subnormal float, and arithmetic on those is
            // slow.
            preemption_debt: if on_core.from > now || cores.preemption_debt < 1.0 {
                cores.preemption_debt
            } else {
                cores.preemption_debt * PREEMPTION_DEBT_DECAY
            },
            interval,
            contention_delay: SimDuration::ZERO,
        };
        if on_core.until.max(interval.until) >= now + cpu + SCHEDULER_GRANULARITY {
            self.apply_time_sharing(&mut slot, now, cpu, on_core, in_share);
        }
        slot
    }

    /// Computes `slot.contention_delay` on a busy node. The FIFO wait is corrected in two ways to approximate Linux's
    /// time sharing: requests repay the node's `preemption_debt`, and long requests wait longer than short ones.
    #[inline(never)]
    fn apply_time_sharing(
        &self,
        slot: &mut TimeSlot,
        now: SimTime,
        cpu: SimDuration,
        on_core: ExecutionInterval,
        in_share: ExecutionInterval,
    ) {
        let wait_until = |end: SimTime| end.saturating_since(now + cpu).as_nanos() as f64;
        let (size, mut wait) = (cpu.as_nanos().max(1) as f64, wait_until(in_share.until));
        if self.can_use_idle_cores {
            let (fifo_wait, queued) = (wait_until(on_core.until), (on_core.from - now).as_nanos() as f64);
            if fifo_wait <= wait {
                wait = fifo_wait + (slot.preemption_debt / size).min(MAX_DEBT_REPAYMENT_FACTOR * queued);
            }
            slot.preemption_debt = (slot.preemption_debt + size * (fifo_wait - wait)).max(0.0);
        }
        // Only the queueing time is scaled by the request's CPU time. The rest of the wait comes from running on a
        // fraction of a core, and is already proportional to the CPU time.
        let queueing = (wait - (slot.interval.until - slot.interval.from).as_nanos() as f64 + size).clamp(0.0, wait);
        let relative_size = size / self.mean_cpu_including(cpu).max(1.0);
        let wait = wait + queueing * SIZE_DEPENDENT_WAIT_FRACTION * (relative_size - 1.0);
        slot.contention_delay = Some(SimDuration::from_nanos((wait as u64).min(MAX_RESERVATION_END_NS)))
            .filter(|wait| *wait >= SCHEDULER_GRANULARITY)
            .unwrap_or(SimDuration::ZERO);
    }

    #[inline(always)]
    fn mean_cpu_including(&self, cpu: SimDuration) -> f64 {
        let size = cpu.as_nanos() as f64;
        if self.mean_request_cpu_ns < 1.0 {
            size
        } else {
            self.mean_request_cpu_ns + (size - self.mean_request_cpu_ns) * MOVING_AVERAGE_WEIGHT
        }
    }

    #[inline(always)]
    pub fn reserve(&mut self, cores: &mut Cores, now: SimTime, cpu: SimDuration, slot: TimeSlot) {
        (cores.free_at[slot.core], cores.preemption_debt) = (slot.core_free_at, slot.preemption_debt);
        self.mean_request_cpu_ns = self.mean_cpu_including(cpu);
        self.free_at = slot.share_free_at;
        self.last_request_starts_at = if slot.contention_delay > SimDuration::ZERO { slot.interval.from } else { now };
        if slot.interval.until >= now + SCHEDULER_GRANULARITY {
            while self.running_requests.front().is_some_and(|(interval, _)| interval.until <= now) {
                self.running_requests.pop_front();
            }
            self.running_requests.push_back((slot.interval, cpu));
        }
    }

    /// Returns how long new work would wait for a core.
    pub fn core_wait_time(&self, now: SimTime) -> SimDuration {
        self.last_request_starts_at.saturating_since(now)
    }

    /// Returns the CPU time that the pod's requests have reserved but not yet used at `now`.
    pub fn unused_reserved_cpu(&self, now: SimTime) -> SimDuration {
        let unfinished = self.running_requests.iter().filter(|(interval, _)| interval.until > now.max(interval.from));
        let remaining_ns = unfinished.map(|(interval, cpu)| {
            let part = (interval.until - interval.from.max(now)).as_secs_f64()
                / (interval.until - interval.from).as_secs_f64();
            (cpu.as_nanos() as f64 * part) as u64
        });
        SimDuration::from_nanos(remaining_ns.fold(0, u64::saturating_add))
    }

    pub fn clear_reservations(&mut self) {
        (self.free_at, self.last_request_starts_at) = (SimTime::ZERO, SimTime::ZERO);
        self.running_requests.clear();
    }
}
