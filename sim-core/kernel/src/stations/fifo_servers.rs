//! Identical servers with a shared FIFO queue. A server can stand for a CPU core, a worker, a connection or a seat in
//! API Priority and Fairness.
//!
//! [`FifoServers`] counts the busy servers and holds the waiting customers. The caller tracks the customers in service
//! and schedules their completion. With unlimited servers, no customer waits. With a queue capacity of zero, a customer
//! is rejected if no server is free.

use super::{BoundedQueue, Flow};

/// The outcome of an arrival.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Arrival {
    /// A server was free, so service starts immediately.
    Started,
    /// All servers are busy. Service starts when [`FifoServers::depart`] returns this customer.
    Queued,
    /// All servers are busy and the queue is full.
    Refused,
}

/// Identical servers with a shared FIFO queue.
#[derive(Clone, Debug, PartialEq)]
pub struct FifoServers<T> {
    server_count: usize,
    busy: usize,
    queue: BoundedQueue<T>,
    flow: Flow,
}

impl<T: Copy> FifoServers<T> {
    /// Creates `servers` idle servers with an unbounded queue.
    #[must_use]
    pub fn new(servers: usize) -> Self {
        Self::bounded(servers, usize::MAX)
    }

    /// Creates `servers` idle servers with a queue for up to `capacity` customers.
    #[must_use]
    pub fn bounded(servers: usize, capacity: usize) -> Self {
        Self { server_count: servers, busy: 0, queue: BoundedQueue::new(capacity), flow: Flow::default() }
    }

    /// Handles an arriving customer: starts its service, adds it to the queue, or rejects it.
    #[inline]
    pub fn arrive(&mut self, customer: T) -> Arrival {
        self.flow.arrived += 1;
        if self.busy < self.server_count {
            self.busy += 1;
            return Arrival::Started;
        }
        match self.queue.push(customer) {
            Ok(()) => Arrival::Queued,
            Err(_) => {
                self.flow.refused += 1;
                Arrival::Refused
            }
        }
    }

    /// Records that a server has finished with its customer. Returns the waiting customer that is served next, if any.
    ///
    /// # Panics
    /// If no server is busy.
    #[inline]
    pub fn depart(&mut self) -> Option<T> {
        assert!(self.busy > 0, "a departure needs a busy server");
        self.flow.left += 1;
        let next = if self.busy <= self.server_count { self.queue.pop() } else { None };
        if next.is_none() {
            self.busy -= 1;
        }
        next
    }

    /// Removes a waiting customer. Returns false if it is not in the queue.
    pub fn withdraw(&mut self, customer: &T) -> bool
    where
        T: PartialEq,
    {
        let found = self.queue.withdraw(customer);
        self.flow.withdrawn += u64::from(found);
        found
    }

    /// Returns the number of customers in service.
    #[inline]
    #[must_use]
    pub fn busy(&self) -> usize {
        self.busy
    }

    /// Returns the number of waiting customers.
    #[inline]
    #[must_use]
    pub fn waiting(&self) -> usize {
        self.queue.len()
    }

    /// Returns the number of customers in service or waiting.
    #[inline]
    #[must_use]
    pub fn inside(&self) -> usize {
        self.busy + self.queue.len()
    }

    /// Returns the arrival and departure counts.
    #[must_use]
    pub fn flow(&self) -> Flow {
        self.flow
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn departure_starts_first_waiting_customer() {
        let mut station = FifoServers::new(2);
        let arrivals = [1, 2, 3, 4].map(|customer| station.arrive(customer));
        assert_eq!(arrivals, [Arrival::Started, Arrival::Started, Arrival::Queued, Arrival::Queued]);
        assert!(station.withdraw(&3));
        assert_eq!([station.depart(), station.depart(), station.depart()], [Some(4), None, None]);
        assert_eq!(station.flow(), Flow { arrived: 4, left: 3, refused: 0, withdrawn: 1 });
    }

    #[test]
    #[should_panic(expected = "a departure needs a busy server")]
    fn depart_panics_on_empty_station() {
        FifoServers::<u32>::new(1).depart();
    }
}
