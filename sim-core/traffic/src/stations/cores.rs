//! The cores of a node, and each pod's share of them.
//!
//! A request reserves its CPU time when it gets a worker, so its end is known at once. It takes the earlier of two slots:
//! on the node's next free core, or in its pod's own share, which stands for the preemption of others by the pod's
//! cgroup weight. Either way the work is charged to both, so a pod that preempts delays those that come after it.

use std::collections::VecDeque;

use sim_kernel::{SimDuration, SimTime};

/// A shorter wait is below the granularity of the kernel's scheduler, and delays no request.
const GRANULARITY: SimDuration = SimDuration::from_millis(1);
/// Reservations reach no further than a century into the run.
const END_MAX_NS: u64 = 100 * 365 * 86_400 * 1_000_000_000;
/// No instance has more cores.
const CORES_MAX: u64 = 4096;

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
    /// The last core may be a part of one, which takes so many times as long.
    last_stretch: f64,
}

impl Cores {
    pub fn resize(&mut self, milli: u64) {
        let milli = milli.clamp(1, CORES_MAX * 1000);
        self.count = milli.div_ceil(1000) as usize;
        self.last_stretch = 1000.0 / ((milli - 1) % 1000 + 1) as f64;
        self.free_at.resize(self.free_at.len().max(self.count), SimTime::ZERO);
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

/// Where and when some work would run.
#[derive(Clone, Copy, Debug)]
pub struct Slot {
    core: usize,
    core_free_at: SimTime,
    share_free_at: SimTime,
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

    #[inline(always)]
    pub fn find_slot(&self, cores: &Cores, now: SimTime, cpu: SimDuration) -> Slot {
        let (core, on_core) = cores.earliest(now, cpu);
        let start = self.free_at.max(now);
        let drained = Span::new(start, cpu, self.stretch).until;
        // One thread uses one core at most, however large the share.
        let in_share = Span { from: start, until: drained.max(Span::new(start, cpu, 1.0).until) };
        let span = if self.borrows && on_core.until <= in_share.until { on_core } else { in_share };
        let wait = span.until.saturating_since(now + cpu);
        Slot {
            core,
            core_free_at: on_core.until,
            // Work on a borrowed core is not held against the pod once it is done.
            share_free_at: drained.min(span.until).max(self.free_at),
            span,
            wait: if wait < GRANULARITY { SimDuration::ZERO } else { wait },
        }
    }

    #[inline(always)]
    pub fn reserve(&mut self, cores: &mut Cores, now: SimTime, cpu: SimDuration, slot: Slot) {
        cores.free_at[slot.core] = slot.core_free_at;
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
