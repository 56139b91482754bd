//! A controller's work queue, as in client-go's `util/workqueue`. Each key is queued at most once, and only one worker
//! at a time syncs a key.
//!
//! A key that is added during its sync is requeued when the sync ends. A key whose sync failed is retried with
//! exponential backoff. Not modelled: client-go's overall rate limiter, which admits ten retries per second after a
//! burst of 100.

use crate::record::Balance;
use sim_kernel::SimDuration;
use std::collections::VecDeque;

/// The state of a key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum KeyPhase {
    /// The key needs no sync.
    #[default]
    Idle,
    /// The key waits for a worker.
    Queued,
    /// A worker is syncing the key.
    Processing,
    /// A worker is syncing the key, and the key was added again during that sync.
    ProcessingDirty,
}

#[derive(Clone, Copy, Debug, Default)]
struct KeyState {
    phase: KeyPhase,
    /// Whether a watch event for this key is in flight. The key is added to the queue when the event reaches the
    /// controller.
    has_event_in_flight: bool,
    consecutive_failures: u8,
    random_draw_count: u32,
}

/// The work queue of a controller.
#[derive(Clone, Debug)]
pub struct WorkQueue {
    worker_count: u32,
    busy_workers: u32,
    base_backoff: SimDuration,
    max_backoff: SimDuration,
    waiting_keys: VecDeque<u32>,
    key_states: Vec<KeyState>,
    enqueued_count: u64,
    synced_count: u64,
    dropped_count: u64,
}

impl WorkQueue {
    /// Creates an empty queue for `workers` workers, with a backoff that doubles from `base` up to `max`.
    pub fn new(workers: u32, base: SimDuration, max: SimDuration) -> Self {
        WorkQueue {
            worker_count: workers,
            busy_workers: 0,
            base_backoff: base,
            max_backoff: max,
            waiting_keys: VecDeque::new(),
            key_states: Vec::new(),
            enqueued_count: 0,
            synced_count: 0,
            dropped_count: 0,
        }
    }

    /// Records that a watch event for a key has been sent to the controller. Returns `false` if an earlier event for
    /// that key has not arrived yet.
    pub fn mark_event_in_flight(&mut self, key: u32) -> bool {
        !std::mem::replace(&mut self.key_state_mut(key).has_event_in_flight, true)
    }

    /// Increments and returns the count of random delays drawn for a key. The count selects the random number, so that
    /// each delay is different.
    pub fn next_draw(&mut self, key: u32) -> u64 {
        let draws = &mut self.key_state_mut(key).random_draw_count;
        *draws += 1;
        u64::from(*draws)
    }

    /// Queues a key unless it is already queued. A key that is being synced is marked dirty instead.
    pub fn add(&mut self, key: u32) {
        let state = self.key_state_mut(key);
        state.has_event_in_flight = false;
        match state.phase {
            KeyPhase::Idle => self.enqueue(key),
            KeyPhase::Processing => state.phase = KeyPhase::ProcessingDirty,
            KeyPhase::Queued | KeyPhase::ProcessingDirty => {}
        }
    }

    /// Assigns the next key to a free worker. Returns `None` if the queue is empty or all workers are busy.
    pub fn take(&mut self) -> Option<u32> {
        if self.busy_workers >= self.worker_count {
            return None;
        }
        let key = self.waiting_keys.pop_front()?;
        self.busy_workers += 1;
        self.synced_count += 1;
        self.key_state_mut(key).phase = KeyPhase::Processing;
        Some(key)
    }

    /// Ends the sync of a key. If the sync failed, returns how long the caller must wait before adding the key again.
    pub fn mark_done(&mut self, key: u32, succeeded: bool) -> Option<SimDuration> {
        self.busy_workers -= 1;
        let (base, max) = (self.base_backoff, self.max_backoff);
        let state = self.key_state_mut(key);
        let is_dirty = state.phase == KeyPhase::ProcessingDirty;
        state.phase = KeyPhase::Idle;
        let failures = state.consecutive_failures;
        state.consecutive_failures = if succeeded { 0 } else { failures.saturating_add(1) };
        if is_dirty {
            self.enqueue(key);
        }
        let doubled = base.as_nanos().saturating_mul(1_u64.checked_shl(u32::from(failures)).unwrap_or(u64::MAX));
        (!succeeded).then(|| SimDuration::from_nanos(doubled).min(max))
    }

    /// Returns whether no key is queued or being synced.
    pub fn is_idle(&self) -> bool {
        self.busy_workers == 0 && self.waiting_keys.is_empty()
    }

    /// Drops all keys, as happens when another controller manager becomes the leader.
    pub fn clear(&mut self) {
        self.dropped_count += self.waiting_keys.len() as u64;
        self.busy_workers = 0;
        self.waiting_keys.clear();
        for key in &mut self.key_states {
            *key = KeyState { random_draw_count: key.random_draw_count, ..KeyState::default() };
        }
    }

    /// Returns how many keys were added, synced and dropped, and how many still wait. The counts are used to check that
    /// no key goes missing. `queue_name` is the queue's name in the result.
    pub fn balance(&self, queue_name: String) -> Balance {
        let (arrived, left, inside) = (self.enqueued_count, self.synced_count, self.waiting_keys.len() as u64);
        Balance { station: queue_name, arrived, left, refused: 0, lost: self.dropped_count, inside }
    }

    fn enqueue(&mut self, key: u32) {
        self.key_state_mut(key).phase = KeyPhase::Queued;
        self.enqueued_count += 1;
        self.waiting_keys.push_back(key);
    }

    fn key_state_mut(&mut self, key: u32) -> &mut KeyState {
        let index = key as usize;
        if self.key_states.len() <= index {
            self.key_states.resize(index + 1, KeyState::default());
        }
        &mut self.key_states[index]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn queue(workers: u32) -> WorkQueue {
        WorkQueue::new(workers, SimDuration::from_millis(5), SimDuration::from_secs(1000))
    }

    #[test]
    fn key_is_queued_once_and_synced_by_one_worker_at_a_time() {
        let mut queue = queue(2);
        assert!(queue.mark_event_in_flight(7) && !queue.mark_event_in_flight(7));
        queue.add(7);
        queue.add(7);
        assert_eq!([queue.take(), queue.take()], [Some(7), None]);
        queue.add(7);
        assert_eq!(queue.take(), None, "the key is still being synced");
        assert_eq!(queue.mark_done(7, true), None);
        assert_eq!(queue.take(), Some(7), "the key was added during its sync");
    }

    #[test]
    fn workers_limit_concurrent_syncs() {
        let mut queue = queue(2);
        (0..3).for_each(|key| queue.add(key));
        assert_eq!([queue.take(), queue.take(), queue.take()], [Some(0), Some(1), None]);
        queue.mark_done(1, true);
        assert_eq!(queue.take(), Some(2));
        queue.add(9);
        queue.clear();
        let balance = queue.balance("queue".to_owned());
        assert_eq!((balance.arrived, balance.left, balance.lost, balance.inside), (4, 3, 1, 0));
    }

    /// The backoff of a key starts at 5 ms and doubles up to 1000 s. A successful sync resets it.
    #[test]
    fn failed_key_is_retried_with_exponential_backoff() {
        let mut queue = queue(1);
        let mut delays = Vec::new();
        for _ in 0..20 {
            queue.add(3);
            queue.take();
            delays.extend(queue.mark_done(3, false));
        }
        let millis: Vec<u64> = delays.iter().map(|delay| delay.as_nanos() / 1_000_000).collect();
        assert_eq!((&millis[..4], millis[17], millis[18]), (&[5, 10, 20, 40][..], 655_360, 1_000_000));
        queue.add(3);
        queue.take();
        queue.mark_done(3, true);
        queue.add(3);
        queue.take();
        assert_eq!(queue.mark_done(3, false), Some(SimDuration::from_millis(5)));
    }
}
