//! A controller's API client. Requests wait in a queue for client-go's rate limiter (QPS and burst), and for a limit on
//! the number of requests in flight.
//!
//! Each controller of a controller manager has its own client (`ClientBuilder` in `cmd/kube-controller-manager`). The
//! clients have the same QPS and burst settings, but separate rate limiters.
//!
//! The client retries a failed request after a fixed delay. The exception is a request that belongs to a sync: the work
//! queue then retries the whole sync.

use crate::record::Balance;
use sim_kernel::stations::TokenBucket;
use sim_kernel::{SimDuration, SimTime};
use std::collections::VecDeque;

/// The rate-limited API client of a controller, with its queue of requests of type `T`.
#[derive(Clone, Debug)]
pub struct ControllerClient<T> {
    rate_limiter: TokenBucket,
    retry_delay: SimDuration,
    min_interval: SimDuration,
    queued_requests: VecDeque<T>,
    pending_retries: VecDeque<(SimTime, T)>,
    earliest_next_send: SimTime,
    timer_at: Option<SimTime>,
    in_flight: u32,
    max_in_flight: u32,
    queued_total: u64,
    sent_total: u64,
    dropped_total: u64,
}

impl<T> ControllerClient<T> {
    /// Creates an idle client without a limit on requests in flight. The client sends `rate` requests per second, in
    /// bursts of up to `burst`. Two requests are at least `min_interval` apart. A failed request is retried after
    /// `retry_delay`.
    pub fn new(rate: f64, burst: u64, retry_delay: SimDuration, min_interval: SimDuration) -> Self {
        ControllerClient {
            rate_limiter: TokenBucket::per_second(rate, burst),
            retry_delay,
            min_interval,
            queued_requests: VecDeque::new(),
            pending_retries: VecDeque::new(),
            earliest_next_send: SimTime::ZERO,
            timer_at: None,
            in_flight: 0,
            max_in_flight: u32::MAX,
            queued_total: 0,
            sent_total: 0,
            dropped_total: 0,
        }
    }

    /// Limits the requests in flight to `workers`.
    pub fn with_workers(self, workers: u32) -> Self {
        ControllerClient { max_in_flight: workers, ..self }
    }

    /// Queues a request.
    pub fn push(&mut self, request: T) {
        self.queued_total += 1;
        self.queued_requests.push_back(request);
    }

    /// Queues a failed request for a retry after the retry delay.
    pub fn retry_after_delay(&mut self, now: SimTime, request: T) {
        self.queued_total += 1;
        self.pending_retries.push_back((now + self.retry_delay, request));
    }

    /// Takes the next request if it may be sent now.
    pub fn next(&mut self, now: SimTime) -> Option<T> {
        while self.pending_retries.front().is_some_and(|(retry_at, _)| *retry_at <= now) {
            self.queued_requests.extend(self.pending_retries.pop_front().map(|(_, request)| request));
        }
        if self.queued_requests.is_empty()
            || self.is_at_in_flight_limit()
            || now < self.earliest_next_send
            || self.rate_limiter.take(now).is_err()
        {
            return None;
        }
        self.earliest_next_send = now + self.min_interval;
        self.sent_total += 1;
        self.in_flight += 1;
        self.queued_requests.pop_front()
    }

    /// Returns whether a new request would be sent immediately.
    pub(crate) fn can_send_immediately(&self, now: SimTime) -> bool {
        let is_free =
            self.queued_requests.is_empty() && self.pending_retries.is_empty() && !self.is_at_in_flight_limit();
        let mut limiter_copy = self.rate_limiter;
        is_free && now >= self.earliest_next_send && limiter_copy.take(now).is_ok()
    }

    /// Counts a request that was simulated without going through the queue, and that has already completed. Takes a
    /// rate limiter token for the request. Panics if no token is available.
    pub(crate) fn count_unqueued_request(&mut self, now: SimTime) {
        self.rate_limiter.take(now).expect("the rate limiter has a token");
        self.queued_total += 1;
        self.sent_total += 1;
        self.earliest_next_send = now + self.min_interval;
    }

    /// Records that a sent request has completed.
    pub fn finish_request(&mut self) {
        self.in_flight = self.in_flight.saturating_sub(1);
    }

    /// Returns whether the maximum number of requests is in flight.
    fn is_at_in_flight_limit(&self) -> bool {
        self.in_flight >= self.max_in_flight
    }

    /// Sets the client's timer to the time at which the next request may be sent, and returns that time. The caller
    /// must schedule an event for that time. Returns `None` if no new event is needed.
    pub fn set_timer(&mut self, now: SimTime) -> Option<SimTime> {
        let mut limiter_copy = self.rate_limiter;
        let token_available_at = limiter_copy.take(now).err().unwrap_or(now);
        let next = match (self.queued_requests.is_empty(), self.pending_retries.front()) {
            _ if self.is_at_in_flight_limit() => return None, // The next response resumes sending.
            (false, _) => token_available_at.max(self.earliest_next_send),
            (true, Some((retry_at, _))) => *retry_at,
            (true, None) => return None,
        };
        if self.timer_at.is_some_and(|timer_at| timer_at <= next) {
            return None;
        }
        self.timer_at = Some(next);
        Some(next)
    }

    /// Clears the timer and returns `true` if the timer is set for `now`. Otherwise returns `false`, which means that
    /// the timer event is stale.
    pub fn take_timer_if_due(&mut self, now: SimTime) -> bool {
        let is_set = self.timer_at == Some(now);
        if is_set {
            self.timer_at = None;
        }
        is_set
    }

    /// Cancels the timer for the next request.
    pub fn cancel_timer(&mut self) {
        self.timer_at = None;
    }

    /// Drops all queued requests and refills the rate limiter. This is needed when the controller gets a new leader.
    pub fn clear(&mut self, rate: f64, burst: u64) {
        let new = ControllerClient::new(rate, burst, self.retry_delay, self.min_interval);
        *self = ControllerClient {
            max_in_flight: self.max_in_flight,
            queued_total: self.queued_total,
            sent_total: self.sent_total,
            dropped_total: self.dropped_total + self.len() as u64,
            ..new
        };
    }

    /// Returns a consistency check of the request counts: every request that was queued must have been sent, been
    /// dropped, or still be queued. `name` is the name of the check.
    pub fn balance(&self, name: String) -> Balance {
        let (arrived, left, inside) = (self.queued_total, self.sent_total, self.len() as u64);
        Balance { station: name, arrived, left, refused: 0, lost: self.dropped_total, inside }
    }

    /// Returns the number of requests ever queued, including retries.
    pub fn queued_total(&self) -> u64 {
        self.queued_total
    }

    /// Returns the number of queued requests.
    pub fn len(&self) -> usize {
        self.queued_requests.len() + self.pending_retries.len()
    }

    /// Returns whether no request is queued.
    #[cfg(test)]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIN_INTERVAL: SimDuration = SimDuration::from_micros(100);

    fn at(millis: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_millis(millis)
    }

    #[test]
    fn client_sends_a_burst_and_then_follows_the_rate_limit() {
        let mut queue = ControllerClient::new(20.0, 2, SimDuration::from_secs(1), MIN_INTERVAL);
        (0..4).for_each(|request| queue.push(request));
        let second = at(0) + MIN_INTERVAL;
        assert_eq!([queue.next(at(0)), queue.next(at(0))], [Some(0), None]);
        assert_eq!((queue.set_timer(at(0)), queue.set_timer(at(0))), (Some(second), None), "the timer is already set");
        assert!(queue.take_timer_if_due(second));
        assert_eq!([queue.next(second), queue.next(at(10))], [Some(1), None]);
        assert_eq!(queue.set_timer(at(10)), Some(at(50)));
        assert_eq!(queue.next(at(50)), Some(2));
        queue.clear(20.0, 2);
        let balance = queue.balance("queue".to_owned());
        assert_eq!((balance.arrived, balance.left, balance.lost, balance.inside), (4, 3, 1, 0));
    }

    #[test]
    fn workers_limit_requests_in_flight() {
        let mut client = ControllerClient::new(20.0, 9, SimDuration::from_secs(1), MIN_INTERVAL).with_workers(2);
        (0..3).for_each(|request| client.push(request));
        assert_eq!([client.next(at(0)), client.next(at(1)), client.next(at(2))], [Some(0), Some(1), None]);
        assert_eq!(client.set_timer(at(2)), None, "the next response frees a worker");
        client.finish_request();
        assert_eq!(client.next(at(3)), Some(2));
    }

    #[test]
    fn failed_request_is_retried_after_the_delay() {
        let mut queue = ControllerClient::new(20.0, 2, SimDuration::from_secs(1), MIN_INTERVAL);
        queue.retry_after_delay(at(0), 7);
        assert_eq!((queue.next(at(999)), queue.set_timer(at(999))), (None, Some(at(1_000))));
        assert_eq!(queue.next(at(1_000)), Some(7));
        assert!(queue.is_empty());
    }
}
