//! The rate-limited queue of a zone's nodes that are waiting for a NoExecute taint. Follows `RateLimitedTimedQueue` in
//! `pkg/controller/nodelifecycle/scheduler`.

use crate::ids::NodeId;
use crate::record::Balance;
use sim_kernel::SimTime;
use sim_kernel::stations::TokenBucket;
use std::collections::VecDeque;

/// The burst size of a rate limiter, in nodes (`EvictionRateLimiterBurst`).
const RATE_LIMITER_BURST: u64 = 1;
/// The lowest supported eviction rate in nodes per second, which is about one node in eleven days. Lower rates count
/// as 0.
const MIN_EVICTION_RATE: f64 = 1e-6;

#[derive(Clone, Copy, Debug)]
enum RateLimiter {
    /// A limiter with a rate of 0, which never admits a node.
    ZeroRate,
    /// A rate in nodes per second, with its token bucket.
    PositiveRate(f64, TokenBucket),
}

impl RateLimiter {
    fn new(rate: f64) -> Self {
        if rate < MIN_EVICTION_RATE {
            RateLimiter::ZeroRate
        } else {
            RateLimiter::PositiveRate(rate, TokenBucket::per_second(rate, RATE_LIMITER_BURST))
        }
    }

    fn rate(&self) -> f64 {
        match self {
            RateLimiter::ZeroRate => 0.0,
            RateLimiter::PositiveRate(rate, _) => *rate,
        }
    }

    fn try_accept(&mut self, now: SimTime) -> bool {
        match self {
            RateLimiter::ZeroRate => false,
            RateLimiter::PositiveRate(_, bucket) => bucket.take(now).is_ok(),
        }
    }

    fn next_token_time(&self, now: SimTime) -> Option<SimTime> {
        match self {
            RateLimiter::ZeroRate => None,
            RateLimiter::PositiveRate(_, bucket) => Some({ *bucket }.take(now).err().unwrap_or(now)),
        }
    }
}

/// The rate-limited queue of a zone's nodes that are waiting for a NoExecute taint.
#[derive(Clone, Debug)]
pub struct ZoneTaintQueue {
    limiter: RateLimiter,
    queue: VecDeque<NodeId>,
    /// The nodes that have been queued and have not become Ready since, including those already dequeued. `add` ignores
    /// these nodes.
    queued_or_processed_nodes: Vec<NodeId>,
    enqueued_count: u64,
    dequeued_count: u64,
    removed_count: u64,
}

impl ZoneTaintQueue {
    /// Creates an empty queue that admits `rate` nodes per second. Its token bucket starts full.
    pub fn new(rate: f64) -> Self {
        ZoneTaintQueue {
            limiter: RateLimiter::new(rate),
            queue: VecDeque::new(),
            queued_or_processed_nodes: Vec::new(),
            enqueued_count: 0,
            dequeued_count: 0,
            removed_count: 0,
        }
    }

    /// Resets the queue after a controller manager leader change: empties it and refills its token bucket.
    pub fn reset_for_new_leader(&mut self, rate: f64) {
        self.clear();
        self.limiter = RateLimiter::new(rate);
    }

    /// Queues a node. Each node is queued only once, until [`ZoneTaintQueue::remove`] or [`ZoneTaintQueue::clear`]
    /// forgets it.
    pub fn add(&mut self, node: NodeId) {
        if let Err(index) = self.queued_or_processed_nodes.binary_search(&node) {
            self.queued_or_processed_nodes.insert(index, node);
            self.enqueue(node);
        }
    }

    /// Queues a node again after the API request to taint it has failed.
    pub fn requeue(&mut self, node: NodeId) {
        if !self.queue.contains(&node) {
            self.enqueue(node);
        }
    }

    fn enqueue(&mut self, node: NodeId) {
        self.enqueued_count += 1;
        self.queue.push_back(node);
    }

    /// Removes a node from the queue and forgets that it was queued. The node can then be added again.
    pub fn remove(&mut self, node: NodeId) {
        if let Ok(index) = self.queued_or_processed_nodes.binary_search(&node) {
            self.queued_or_processed_nodes.remove(index);
            if let Some(index) = self.queue.iter().position(|&waiting| waiting == node) {
                self.queue.remove(index);
                self.removed_count += 1;
            }
        }
    }

    /// Empties the queue and forgets which nodes were already processed.
    pub fn clear(&mut self) {
        self.queued_or_processed_nodes.clear();
        self.removed_count += self.queue.len() as u64;
        self.queue.clear();
    }

    /// Dequeues the next node if the limiter has a token.
    pub fn next(&mut self, now: SimTime) -> Option<NodeId> {
        if self.queue.is_empty() || !self.limiter.try_accept(now) {
            return None;
        }
        self.dequeued_count += 1;
        self.queue.pop_front()
    }

    /// Returns how many nodes were queued, dequeued and removed, and how many still wait. The counts are used to check
    /// that no node goes missing. `queue_name` is the queue's name in the result.
    pub fn balance(&self, queue_name: String) -> Balance {
        let (arrived, left, inside) = (self.enqueued_count, self.dequeued_count, self.queue.len() as u64);
        Balance { station: queue_name, arrived, left, refused: 0, lost: self.removed_count, inside }
    }

    /// Returns the earliest time at which a node can be dequeued, or `None` if the queue is empty or the rate is 0.
    pub fn due(&self, now: SimTime) -> Option<SimTime> {
        if self.queue.is_empty() { None } else { self.limiter.next_token_time(now) }
    }

    /// Replaces the rate limiter with one that admits `rate` nodes per second (`SwapLimiter`). If the old token bucket
    /// is empty, the new bucket starts empty too.
    pub fn swap_limiter(&mut self, now: SimTime, rate: f64) {
        if self.limiter.rate() == rate {
            return;
        }
        let mut new = RateLimiter::new(rate);
        if matches!(new, RateLimiter::PositiveRate(..)) && !self.limiter.try_accept(now) {
            new.try_accept(now);
        }
        self.limiter = new;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_kernel::SimDuration;

    fn at(seconds: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(seconds)
    }

    fn queue(nodes: u32) -> ZoneTaintQueue {
        let mut queue = ZoneTaintQueue::new(0.1);
        (0..nodes).for_each(|node| queue.add(NodeId(node)));
        queue
    }

    #[test]
    fn first_node_is_dequeued_immediately_and_the_next_after_ten_seconds() {
        let mut queue = queue(3);
        assert_eq!(queue.next(at(100)), Some(NodeId(0)));
        assert_eq!((queue.next(at(100)), queue.due(at(100))), (None, Some(at(110))));
        assert_eq!(queue.next(at(110)), Some(NodeId(1)));
    }

    #[test]
    fn new_limiter_starts_without_a_token_if_the_old_one_had_none() {
        let mut saturated = queue(2);
        saturated.next(at(100));
        saturated.swap_limiter(at(105), 0.01);
        assert_eq!(saturated.due(at(105)), Some(at(205)), "the old one had no token, so the new one is drained");
        let mut unsaturated = queue(2);
        unsaturated.swap_limiter(at(105), 0.01);
        assert_eq!(unsaturated.due(at(105)), Some(at(105)));
    }

    #[test]
    fn limiter_that_replaces_a_zero_rate_starts_without_a_token() {
        let mut queue = queue(1);
        queue.swap_limiter(at(10), 0.0);
        assert_eq!(queue.due(at(1_000)), None);
        queue.swap_limiter(at(1_000), 0.1);
        assert_eq!(queue.due(at(1_000)), Some(at(1_010)));
    }

    #[test]
    fn node_is_queued_only_once_until_it_is_removed() {
        let mut queue = queue(1);
        assert_eq!(queue.next(at(1)), Some(NodeId(0)));
        queue.add(NodeId(0));
        assert_eq!(queue.due(at(50)), None);
        queue.remove(NodeId(0));
        queue.add(NodeId(0));
        assert_eq!(queue.due(at(50)), Some(at(50)));
        queue.requeue(NodeId(1));
        queue.reset_for_new_leader(0.1);
        let balance = queue.balance("queue".to_owned());
        assert_eq!((balance.arrived, balance.left, balance.lost, balance.inside), (3, 1, 2, 0));
    }
}
