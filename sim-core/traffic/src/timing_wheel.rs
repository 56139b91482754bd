//! The queue of request events: a timing wheel for the next quarter of a second, and a heap for later events.
//!
//! Unlike `sim_kernel::Calendar`, this queue does not keep simultaneous events in the order in which they were
//! scheduled. The queue is polled before every new request and after every event, so polling must be cheap. A poll that
//! finds nothing due takes only two comparisons.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use sim_kernel::SimTime;

use crate::aggregation::TimeShift;

/// The wheel divides time into slots of 2^16 ns (about 66 µs).
const SLOT_BITS: u32 = 16;
const SLOT_COUNT: usize = 64 * 64;
const END_OF_LIST: u32 = u32::MAX;

#[derive(Clone, Debug)]
pub struct TimingWheel<E> {
    /// The number of the wheel's current time slot, counted from time zero.
    current_slot: u64,
    /// The events in the current time slot, latest first.
    current_events: Vec<(SimTime, E)>,
    /// The number of the next time slot that may have events.
    next_slot: u64,
    /// For each future time slot, the index in `list_nodes` of the first event in that slot's linked list.
    list_heads: Box<[u32; SLOT_COUNT]>,
    /// A bitmap of the wheel's time slots that have events.
    occupied_slots: [u64; SLOT_COUNT / 64],
    /// A bit for each word of `occupied_slots` that is not zero. Light traffic leaves most of them empty.
    occupied_words: u64,
    list_nodes: Vec<(SimTime, E, u32)>,
    first_free_list_node: u32,
    distant_events: BinaryHeap<Reverse<(SimTime, E)>>,
}

impl<E: Copy + Ord> TimingWheel<E> {
    pub fn new() -> Self {
        let (current_events, cells, distant_events) = Default::default();
        let (heads, occupied_slots) = (Box::new([END_OF_LIST; SLOT_COUNT]), [0; SLOT_COUNT / 64]);
        Self {
            current_slot: 0,
            current_events,
            next_slot: u64::MAX,
            list_heads: heads,
            occupied_slots,
            occupied_words: 0,
            list_nodes: cells,
            first_free_list_node: END_OF_LIST,
            distant_events,
        }
    }

    #[inline]
    pub fn schedule(&mut self, at: SimTime, event: E) {
        let slot = slot_of(at);
        if slot <= self.current_slot {
            return self
                .current_events
                .insert(self.current_events.partition_point(|&(time, _)| time >= at), (at, event));
        }
        self.next_slot = self.next_slot.min(slot);
        if slot - self.current_slot >= SLOT_COUNT as u64 {
            return self.distant_events.push(Reverse((at, event)));
        }
        let index = slot as usize % SLOT_COUNT;
        let cell = (at, event, self.list_heads[index]);
        self.occupied_slots[index / 64] |= 1 << (index % 64);
        self.occupied_words |= 1 << (index / 64);
        if let Some(unused) = self.list_nodes.get_mut(self.first_free_list_node as usize) {
            self.list_heads[index] = self.first_free_list_node;
            self.first_free_list_node = std::mem::replace(unused, cell).2;
        } else {
            self.list_heads[index] = self.list_nodes.len() as u32;
            self.list_nodes.push(cell);
        }
    }

    /// Takes the next event if it is due at or before `limit`.
    #[inline(always)]
    pub fn pop_until(&mut self, limit: SimTime) -> Option<(SimTime, E)> {
        if self.next_slot <= slot_of(limit) && self.current_events.is_empty() {
            self.advance_to_next_slot();
        }
        self.current_events.pop_if(|(time, _)| *time <= limit)
    }

    pub fn shift_times(&mut self, shift: TimeShift) {
        let mut before = std::mem::replace(self, Self::new());
        while let Some((at, event)) = before.pop_until(SimTime::MAX) {
            self.schedule(shift.shifted(at), event);
        }
    }

    fn advance_to_next_slot(&mut self) {
        self.current_slot = self.next_slot;
        let index = self.current_slot as usize % SLOT_COUNT;
        self.occupied_slots[index / 64] &= !(1 << (index % 64));
        self.occupied_words &= !(u64::from(self.occupied_slots[index / 64] == 0) << (index / 64));
        let mut next = std::mem::replace(&mut self.list_heads[index], END_OF_LIST);
        while let Some((at, event, link)) = self.list_nodes.get_mut(next as usize) {
            self.current_events.push((*at, *event));
            (next, *link, self.first_free_list_node) = (*link, self.first_free_list_node, next);
        }
        while self.first_distant_slot() == self.current_slot {
            self.current_events.extend(self.distant_events.pop().map(|Reverse(due)| due));
        }
        self.current_events.sort_unstable_by_key(|&(time, _)| Reverse(time));
        self.next_slot = self.first_occupied_slot().min(self.first_distant_slot());
    }

    fn first_distant_slot(&self) -> u64 {
        self.distant_events.peek().map_or(u64::MAX, |Reverse((at, _))| slot_of(*at))
    }

    fn first_occupied_slot(&self) -> u64 {
        let word = self.current_slot / 64;
        let ahead = self.occupied_slots[word as usize % 64] >> (self.current_slot % 64);
        if ahead != 0 {
            return self.current_slot + u64::from(ahead.trailing_zeros());
        } else if self.occupied_words == 0 {
            return u64::MAX;
        }
        let next = word + 1 + u64::from(self.occupied_words.rotate_right((word + 1) as u32 % 64).trailing_zeros());
        next * 64 + u64::from(self.occupied_slots[next as usize % 64].trailing_zeros())
    }
}

fn slot_of(time: SimTime) -> u64 {
    time.as_nanos() >> SLOT_BITS
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_kernel::{Calendar, RunKey, SimDuration, StreamId};

    #[test]
    fn wheel_matches_kernel_calendar() {
        let mut draw = RunKey::new(1, 0).draw(StreamId::new("test"), 0, 0);
        let mut span = |bits| SimDuration::from_nanos(draw.next_u64() >> (63 - draw.below(bits)));
        let (mut wheel, mut calendar, mut now) = (TimingWheel::new(), Calendar::new(), SimTime::ZERO);
        for round in 0..200_000 {
            let at = now + span(33);
            wheel.schedule(at, at);
            calendar.schedule(at, at);
            now += span(15 + round / 10_000);
            while let Some(expected) = calendar.pop_until(now) {
                assert_eq!(wheel.pop_until(now), Some(expected));
            }
            assert_eq!(wheel.pop_until(now), None);
        }
    }
}
