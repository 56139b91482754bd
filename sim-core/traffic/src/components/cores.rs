//! The cores of a node, and each pod's share of them.
//!
//! A request reserves its CPU time when it gets a worker, so its end is known at once. It takes the earlier of two slots:
//! on the node's next free core, or in its pod's own share, which stands for the preemption of others by the pod's
//! cgroup weight. Either way the work is charged to both, so a pod that preempts delays those that come after it.
//!
//! Slots are first come, first served, whereas the kernel shares time. Two corrections bring the delays close to those of
//! weighted processor sharing without an event for each arrival: what a preempting request gains is added to the waits of
//! later ones, and a wait is longer for a long request than for a short one.

use std::collections::VecDeque;

use sim_kernel::{SimDuration, SimTime};

use crate::aggregation::Shift;

/// Assumed: a shorter wait is below the granularity of the kernel's scheduler, and delays no request.
const GRANULARITY: SimDuration = SimDuration::from_millis(1);
/// Reservations reach no further than a century into the run.
const END_MAX_NS: u64 = 100 * 365 * 86_400 * 1_000_000_000;
/// No instance has more cores.
const CORES_MAX: u64 = 4096;

// The next three are a calibration against weighted processor sharing, not measurements.
/// A request makes up for the preemptions of others by at most so many times its own wait.
const REPAID_MAX: f64 = 2.0;
/// The part of what is still to make up that outlasts a request that finds a free core.
const DEBT_KEPT: f64 = 0.9;
/// The part of a wait that is proportional to the request's CPU time.
const PROPORTIONAL: f64 = 0.7;
/// The weight of the latest request in a pod's mean CPU time.
const MEAN_WEIGHT: f64 = 1.0 / 64.0;

/// The time in which some work runs.
#[derive(Clone, Copy, Debug)]
struct Span {
    from: SimTime,
    until: SimTime,
}

impl Span {
    /// `stretch` is the time that a unit of CPU time takes.
    #[inline(always)]
    fn new(from: SimTime, cpu: SimDuration, stretch: f64) -> Self {
        let takes = (cpu.as_nanos() as f64 * stretch) as u64;
        Self { from, until: SimTime::from_nanos(from.as_nanos().saturating_add(takes).min(END_MAX_NS)) }
    }
}

/// The cores that the requests on a node share, first come, first served.
#[derive(Clone, Debug, Default)]
pub struct Cores {
    /// When each is free. Those beyond `count` keep their reservations, in case they come back.
    free_at: Vec<SimTime>,
    count: usize,
    milli: u64,
    /// The last core may be a part of one, which takes so many times as long.
    last_stretch: f64,
    /// What preempting requests have gained and others not yet lost: the sum of CPU time times delay, in ns².
    debt: f64,
}

impl Cores {
    pub fn resize(&mut self, milli: u64) {
        let milli = milli.clamp(1, CORES_MAX * 1000);
        (self.milli, self.count) = (milli, milli.div_ceil(1000) as usize);
        self.last_stretch = 1000.0 / ((milli - 1) % 1000 + 1) as f64;
        self.free_at.resize(self.free_at.len().max(self.count), SimTime::ZERO);
    }

    pub fn has(&self, milli: u64) -> bool {
        self.milli == milli.clamp(1, CORES_MAX * 1000)
    }

    /// In cores.
    pub fn size(&self) -> f64 {
        self.milli as f64 / 1000.0
    }

    pub fn shift(&mut self, shift: Shift) {
        shift.apply(&mut self.free_at);
    }

    /// The core on which some work would end first.
    #[inline(always)]
    fn earliest(&self, now: SimTime, cpu: SimDuration) -> (usize, Span) {
        let last = self.count - 1;
        if let Some(idle) = self.free_at[..last].iter().position(|free_at| *free_at <= now) {
            return (idle, Span { from: now, until: now + cpu });
        }
        let mut best = (last, Span::new(self.free_at[last].max(now), cpu, self.last_stretch));
        for (core, &free_at) in self.free_at[..last].iter().enumerate() {
            if free_at + cpu < best.1.until {
                best = (core, Span::new(free_at, cpu, 1.0));
            }
        }
        best
    }
}

/// The CPU time that a pod on a quiet node may use for short requests without taking a slot. Their waits would be below the
/// granularity, and as no other pod is involved, they can be booked ahead. A pod that uses it up takes slots for a while.
#[derive(Clone, Copy, Debug, Default)]
pub struct Allowance {
    per_period_ns: u32,
    left_ns: u32,
    renewed_at: SimTime,
}

impl Allowance {
    const PERIOD: SimDuration = SimDuration::from_millis(100);
    const SUSPENSION: SimDuration = SimDuration::from_secs(1);

    pub fn resize(&mut self, milli: u64) {
        self.per_period_ns = milli.saturating_mul(Self::PERIOD.as_nanos() / 1000).min(u32::MAX.into()) as u32;
        self.left_ns = self.left_ns.min(self.per_period_ns);
    }

    pub fn shift(&mut self, shift: Shift) {
        shift.apply([&mut self.renewed_at]);
    }

    /// What is left after some work that begins at `start`, if it covers that.
    #[inline(always)]
    pub fn after(mut self, start: SimTime, cpu: SimDuration) -> Option<Allowance> {
        if cpu >= GRANULARITY || self.per_period_ns == 0 {
            return None;
        }
        if start >= self.renewed_at {
            (self.left_ns, self.renewed_at) = (self.per_period_ns, start + Self::PERIOD);
        }
        // Nothing is left only during a suspension.
        self.left_ns = self.left_ns.checked_sub(cpu.as_nanos() as u32).filter(|left| *left > 0)?;
        Some(self)
    }

    /// Some work that it did not cover takes a slot.
    #[inline(always)]
    pub fn miss(&mut self, now: SimTime, cpu: SimDuration) {
        if cpu < GRANULARITY && self.left_ns > 0 {
            (self.left_ns, self.renewed_at) = (0, now + Self::SUSPENSION);
        }
    }
}

/// Where and when some work would run.
#[derive(Clone, Copy, Debug)]
pub struct Slot {
    core: usize,
    core_free_at: SimTime,
    share_free_at: SimTime,
    debt: f64,
    span: Span,
    /// How much later it ends than on an idle node.
    pub wait: SimDuration,
}

/// A pod's share of its node's cores.
#[derive(Clone, Debug, Default)]
pub struct Share {
    /// The time that its share takes for a unit of CPU time.
    stretch: f64,
    /// Whether it may also use cores that are free.
    borrows: bool,
    /// The recent mean CPU time of its requests, in ns.
    mean_cpu: f64,
    /// When its share has done all work so far.
    free_at: SimTime,
    /// When the latest work that had to wait gets a core.
    last_start: SimTime,
    /// The work that is not over at once, with its CPU time. Some of it may have ended.
    running: VecDeque<(Span, SimDuration)>,
}

impl Share {
    pub fn resize(&mut self, milli: u64, borrows: bool) {
        (self.stretch, self.borrows) = (1000.0 / milli.max(1) as f64, borrows);
    }

    pub fn has(&self, milli: u64, borrows: bool) -> bool {
        (self.stretch, self.borrows) == (1000.0 / milli.max(1) as f64, borrows)
    }

    /// Its size in cores, if it cannot borrow.
    pub fn limit(&self) -> Option<f64> {
        (!self.borrows).then_some(1.0 / self.stretch)
    }

    pub fn shift(&mut self, shift: Shift) {
        shift.apply([&mut self.free_at, &mut self.last_start]);
        shift.apply(self.running.iter_mut().flat_map(|(span, _)| [&mut span.from, &mut span.until]));
    }

    #[inline(always)]
    pub fn find_slot(&self, cores: &Cores, now: SimTime, cpu: SimDuration) -> Slot {
        let (core, on_core) = cores.earliest(now, cpu);
        let start = self.free_at.max(now);
        let drained = Span::new(start, cpu, self.stretch).until;
        // One thread uses one core at most, however large the share.
        let in_share = Span { from: start, until: drained.max(Span::new(start, cpu, 1.0).until) };
        let is_on_core = self.borrows && on_core.until <= in_share.until;
        let span = if is_on_core { on_core } else { in_share };
        let mut slot = Slot {
            core,
            core_free_at: on_core.until,
            // Work on a borrowed core is not held against the pod once it is done.
            share_free_at: drained.min(span.until).max(self.free_at),
            // Small amounts would become subnormal numbers, which are slow.
            debt: if on_core.from > now || cores.debt < 1.0 { cores.debt } else { cores.debt * DEBT_KEPT },
            span,
            wait: SimDuration::ZERO,
        };
        if on_core.until.max(span.until) >= now + cpu + GRANULARITY {
            self.share_time(&mut slot, now, cpu, on_core, in_share);
        }
        slot
    }

    /// Gives a slot on a busy node its wait, with the two corrections.
    #[inline(never)]
    fn share_time(&self, slot: &mut Slot, now: SimTime, cpu: SimDuration, on_core: Span, in_share: Span) {
        let wait_until = |end: SimTime| end.saturating_since(now + cpu).as_nanos() as f64;
        let (size, mut wait) = (cpu.as_nanos().max(1) as f64, wait_until(in_share.until));
        if self.borrows {
            let (in_turn, queued) = (wait_until(on_core.until), (on_core.from - now).as_nanos() as f64);
            if in_turn <= wait {
                wait = in_turn + (slot.debt / size).min(REPAID_MAX * queued);
            }
            slot.debt = (slot.debt + size * (in_turn - wait)).max(0.0);
        }
        // Only the time behind other work depends on the size; that on a slow core already does.
        let behind = (wait - (slot.span.until - slot.span.from).as_nanos() as f64 + size).clamp(0.0, wait);
        let relative_size = size / self.mean_with(cpu).max(1.0);
        let wait = wait + behind * PROPORTIONAL * (relative_size - 1.0);
        slot.wait = Some(SimDuration::from_nanos((wait as u64).min(END_MAX_NS)))
            .filter(|wait| *wait >= GRANULARITY)
            .unwrap_or(SimDuration::ZERO);
    }

    #[inline(always)]
    fn mean_with(&self, cpu: SimDuration) -> f64 {
        let size = cpu.as_nanos() as f64;
        if self.mean_cpu < 1.0 { size } else { self.mean_cpu + (size - self.mean_cpu) * MEAN_WEIGHT }
    }

    #[inline(always)]
    pub fn reserve(&mut self, cores: &mut Cores, now: SimTime, cpu: SimDuration, slot: Slot) {
        (cores.free_at[slot.core], cores.debt) = (slot.core_free_at, slot.debt);
        self.mean_cpu = self.mean_with(cpu);
        self.free_at = slot.share_free_at;
        self.last_start = if slot.wait > SimDuration::ZERO { slot.span.from } else { now };
        if slot.span.until >= now + GRANULARITY {
            while self.running.front().is_some_and(|(span, _)| span.until <= now) {
                self.running.pop_front();
            }
            self.running.push_back((slot.span, cpu));
        }
    }

    /// How long new work would wait for a core.
    pub fn backlog(&self, now: SimTime) -> SimDuration {
        self.last_start.saturating_since(now)
    }

    /// The CPU time that is reserved after `now`.
    pub fn unspent(&self, now: SimTime) -> SimDuration {
        let open = self.running.iter().filter(|(span, _)| span.until > now.max(span.from));
        let left = open.map(|(span, cpu)| {
            let part = (span.until - span.from.max(now)).as_secs_f64() / (span.until - span.from).as_secs_f64();
            (cpu.as_nanos() as f64 * part) as u64
        });
        SimDuration::from_nanos(left.fold(0, u64::saturating_add))
    }

    pub fn clear(&mut self) {
        (self.free_at, self.last_start) = (SimTime::ZERO, SimTime::ZERO);
        self.running.clear();
    }
}
