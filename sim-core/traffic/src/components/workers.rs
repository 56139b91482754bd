//! A pod's workers. One whose end is known needs no event: it counts as free once that time has come.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use sim_kernel::SimTime;

use crate::aggregation::Shift;

/// So many of the earliest ends are kept in order, without a branch that the processor could mispredict.
const NEAR: usize = 4;

#[derive(Clone, Debug)]
pub struct Workers {
    pub count: u32,
    /// Those that are free, and in neither list.
    idle: u32,
    /// The earliest known ends, filled up with [`SimTime::MAX`]; and the later ones.
    near: [SimTime; NEAR],
    far: BinaryHeap<Reverse<SimTime>>,
}

impl Workers {
    pub fn new(count: u32) -> Self {
        Self { count, idle: count, near: [SimTime::MAX; NEAR], far: BinaryHeap::new() }
    }

    /// When a worker is free, from `now` on; [`SimTime::MAX`] if all are busy and no end is known.
    #[inline(always)]
    pub fn next_free(&self, now: SimTime) -> SimTime {
        if self.idle > 0 { now } else { self.near[0].max(now) }
    }

    /// Takes a worker, if one is free.
    #[inline(always)]
    pub fn take(&mut self, now: SimTime) -> bool {
        let is_free = self.next_free(now) == now;
        if is_free {
            self.take_next(now);
        }
        is_free
    }

    /// Takes the worker of [`Workers::next_free`].
    #[inline(always)]
    pub fn take_next(&mut self, now: SimTime) {
        if self.idle > 0 && self.near[0] > now {
            self.idle -= 1;
            return;
        }
        self.pop();
        // After a peak, the lists shrink again.
        if self.count as usize > NEAR && self.near[NEAR - 1] != SimTime::MAX && self.near[0] <= now {
            self.pop();
            self.idle += 1;
        }
    }

    pub fn release(&mut self) {
        self.idle += 1;
    }

    #[inline(always)]
    pub fn release_at(&mut self, mut end: SimTime) {
        for near in &mut self.near {
            (*near, end) = (end.min(*near), end.max(*near));
        }
        if end != SimTime::MAX {
            self.far.push(Reverse(end));
        }
    }

    /// The first known end; [`SimTime::MAX`] if there is none.
    pub fn first_end(&self) -> SimTime {
        self.near[0]
    }

    /// How many work at `now`, or wait for their calls.
    pub fn busy(&self, now: SimTime) -> u64 {
        let ends = self.near.iter().chain(self.far.iter().map(|Reverse(end)| end));
        u64::from(self.count - self.idle) - ends.filter(|end| **end < now).count() as u64
    }

    pub fn shift(&mut self, shift: Shift) {
        shift.apply(&mut self.near);
        self.far = self.far.drain().map(|Reverse(end)| Reverse(shift.of(end))).collect();
    }

    #[inline(always)]
    fn pop(&mut self) {
        let next = if self.far.is_empty() { None } else { self.far.pop() };
        let [_, first, second, third] = self.near;
        self.near = [first, second, third, next.map_or(SimTime::MAX, |Reverse(end)| end)];
    }
}
