//! Processor sharing: servers that are divided equally among all customers, such as CPU cores or a network link.
//!
//! There is no queue. With n customers on c servers, each customer is served at speed min(1, c/n). A clock called
//! *virtual time* advances at that speed. A customer that needs two seconds of service therefore departs once the
//! virtual time has advanced by two seconds. No per-customer state needs updating, so an arrival or a departure takes
//! O(log n) time.
//!
//! All arithmetic uses integers. Virtual time is in units of 2^-32 ns and is rounded down at each update. Departure
//! times are rounded up to a nanosecond.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::Flow;
use crate::time::{SimDuration, SimTime};

/// The number of fractional bits in virtual time.
const FRACTION_BITS: u32 = 32;

/// The next departure of a customer. It is valid only if no other customer arrives before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Departure {
    /// The departure time.
    pub at: SimTime,
    /// A version number of the station's state, to pass to [`ProcessorSharing::depart`]. It becomes stale when any
    /// customer arrives or departs.
    pub generation: u32,
}

/// Servers that are shared equally by all customers in the station.
#[derive(Clone, Debug)]
pub struct ProcessorSharing<T> {
    server_count: u64,
    inside: BinaryHeap<Reverse<Job<T>>>,
    /// The service time that each present customer would have received if it had arrived when the servers were last
    /// idle, in units of 2^-32 ns.
    virtual_time: u128,
    updated_at: SimTime,
    generation: u32,
    flow: Flow,
}

/// A customer in service, ordered by virtual departure time and then by arrival.
#[derive(Clone, Copy, Debug)]
struct Job<T> {
    virtual_departure_time: u128,
    arrival_number: u64,
    customer: T,
}

impl<T: Copy> ProcessorSharing<T> {
    /// Creates an empty station with `servers` servers.
    ///
    /// # Panics
    /// If `servers` is 0.
    #[must_use]
    pub fn new(servers: u32) -> Self {
        assert!(servers > 0, "there must be at least one server");
        Self {
            server_count: u64::from(servers),
            inside: BinaryHeap::new(),
            virtual_time: 0,
            updated_at: SimTime::ZERO,
            generation: 0,
            flow: Flow::default(),
        }
    }

    /// Adds a customer whose service would take `demand` on a dedicated server. Any scheduled [`Departure`] becomes
    /// stale, so the caller must schedule the result of [`ProcessorSharing::next_departure`] again.
    ///
    /// # Panics
    /// If `now` is before the last arrival or departure.
    pub fn arrive(&mut self, now: SimTime, customer: T, demand: SimDuration) {
        self.advance_virtual_time(now);
        let due = self.virtual_time + (u128::from(demand.as_nanos()) << FRACTION_BITS);
        self.inside.push(Reverse(Job { virtual_departure_time: due, arrival_number: self.flow.arrived, customer }));
        self.flow.arrived += 1;
        self.generation = self.generation.wrapping_add(1);
    }

    /// Returns the next departure, or `None` if there are no customers. The result assumes that no customer arrives
    /// before that departure.
    #[must_use]
    pub fn next_departure(&self) -> Option<Departure> {
        let Reverse(first) = self.inside.peek()?;
        let remaining = first.virtual_departure_time.saturating_sub(self.virtual_time);
        let (customers, speed) = self.inverse_speed_ratio();
        let nanos = (remaining * u128::from(customers)).div_ceil(u128::from(speed) << FRACTION_BITS);
        let wait = SimDuration::from_nanos(nanos.try_into().expect("a service ends within 584 years"));
        Some(Departure { at: self.updated_at + wait, generation: self.generation })
    }

    /// Removes and returns the departing customer, or returns `None` if `generation` is stale.
    ///
    /// # Panics
    /// If `now` is before the departure time.
    pub fn depart(&mut self, now: SimTime, generation: u32) -> Option<T> {
        if generation != self.generation {
            return None;
        }
        self.advance_virtual_time(now);
        let Reverse(first) = self.inside.pop()?;
        assert!(first.virtual_departure_time <= self.virtual_time, "a customer departs only after its service");
        self.flow.left += 1;
        self.generation = self.generation.wrapping_add(1);
        if self.inside.is_empty() {
            self.virtual_time = 0;
        }
        Some(first.customer)
    }

    /// Returns the arrival and departure counts.
    #[must_use]
    pub fn flow(&self) -> Flow {
        self.flow
    }

    fn advance_virtual_time(&mut self, now: SimTime) {
        let elapsed = u128::from((now - self.updated_at).as_nanos()) << FRACTION_BITS;
        self.updated_at = now;
        if self.inside.is_empty() {
            return;
        }
        let (customers, speed) = self.inverse_speed_ratio();
        self.virtual_time += fast_divide(elapsed * u128::from(speed), customers);
    }

    /// Returns the speed at which each customer is served, as (denominator, numerator). A dedicated server has speed 1.
    fn inverse_speed_ratio(&self) -> (u64, u64) {
        let customers = self.inside.len() as u64;
        if customers <= self.server_count { (1, 1) } else { (customers, self.server_count) }
    }
}

/// Returns `a / b`. Uses 64-bit division if `a` fits in a `u64`, because that is much faster. `a` nearly always fits.
fn fast_divide(a: u128, b: u64) -> u128 {
    match u64::try_from(a) {
        Ok(a) => u128::from(a / b),
        Err(_) => a / u128::from(b),
    }
}

impl<T> PartialEq for Job<T> {
    fn eq(&self, other: &Self) -> bool {
        (self.virtual_departure_time, self.arrival_number) == (other.virtual_departure_time, other.arrival_number)
    }
}

impl<T> Eq for Job<T> {}

impl<T> PartialOrd for Job<T> {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl<T> Ord for Job<T> {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.virtual_departure_time, self.arrival_number).cmp(&(other.virtual_departure_time, other.arrival_number))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at_secs(seconds: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(seconds)
    }

    /// Serves all customers and returns each with its departure time in seconds.
    fn serve_all_customers(station: &mut ProcessorSharing<char>) -> Vec<(char, f64)> {
        let mut departed = Vec::new();
        while let Some(next) = station.next_departure() {
            let customer = station.depart(next.at, next.generation).expect("the departure is not stale");
            departed.push((customer, next.at.as_secs_f64()));
        }
        departed
    }

    #[test]
    fn two_customers_share_one_server() {
        let mut station = ProcessorSharing::new(1);
        station.arrive(at_secs(0), 'a', SimDuration::from_secs(3));
        station.arrive(at_secs(1), 'b', SimDuration::from_secs(1));
        // From 1 s to 3 s both run at half speed. Then b is done and a has 1 s left.
        assert_eq!(serve_all_customers(&mut station), [('b', 3.0), ('a', 4.0)]);
        assert_eq!(station.flow(), Flow { arrived: 2, left: 2, ..Flow::default() });
    }

    #[test]
    fn customers_with_a_server_each_run_at_full_speed() {
        let mut station = ProcessorSharing::new(2);
        station.arrive(at_secs(0), 'a', SimDuration::from_secs(2));
        station.arrive(at_secs(0), 'b', SimDuration::from_secs(2));
        assert_eq!(serve_all_customers(&mut station), [('a', 2.0), ('b', 2.0)]);
    }

    #[test]
    fn three_customers_on_two_servers_run_at_two_thirds_speed() {
        let mut station = ProcessorSharing::new(2);
        for customer in ['a', 'b', 'c'] {
            station.arrive(at_secs(0), customer, SimDuration::from_secs(2));
        }
        assert_eq!(serve_all_customers(&mut station), [('a', 3.0), ('b', 3.0), ('c', 3.0)]);
    }

    #[test]
    fn departure_is_stale_after_an_arrival() {
        let mut station = ProcessorSharing::new(1);
        station.arrive(at_secs(0), 'a', SimDuration::from_secs(1));
        let before = station.next_departure().expect("customer a is in service");
        station.arrive(at_secs(0), 'b', SimDuration::ZERO);
        assert_eq!(station.depart(before.at, before.generation), None);
        assert_eq!(serve_all_customers(&mut station), [('b', 0.0), ('a', 1.0)]);
    }
}
