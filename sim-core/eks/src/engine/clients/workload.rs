//! Workload clients: programs on the cluster's nodes that use the API with a service account. A process has a
//! connection, a rate limiter and workers, each of which sends one request at a time.
//!
//! Not modelled: the pods of these programs, and their rescheduling when a node fails.

use super::informer::Informer;
use crate::engine::clients::outage::Outage;
use crate::ids::NodeId;
use sim_kernel::SimTime;
use sim_kernel::stations::TokenBucket;

/// One process of a workload client.
#[derive(Clone, Debug)]
pub struct Process {
    /// The index of the workload client in the plan.
    pub client: u32,
    /// The node that it runs on.
    pub node: NodeId,
    /// The slot of its connection.
    pub connection: u32,
    /// The index of its first worker. The others follow consecutively.
    pub worker: u32,
    /// The periods in which all requests of its workers failed.
    pub outage: Outage,
    generation: u32,
    running: bool,
    rate: f64,
    burst: u64,
    bucket: TokenBucket,
}

/// A worker of a process.
#[derive(Clone, Debug)]
pub struct Worker {
    /// The index of its process.
    pub process: u32,
    /// The number of requests so far: the ordinal of their draws.
    pub requests: u32,
    /// The list-and-watch state and the backoff.
    pub informer: Informer,
}

impl Process {
    /// Creates a stopped process that is limited to `rate` requests per second, with a burst of `burst`.
    pub fn new(client: u32, node: NodeId, connection: u32, worker: u32, (rate, burst): (f64, u64)) -> Self {
        let bucket = TokenBucket::per_second(rate, burst);
        let outage = Outage::default();
        Process { client, node, connection, worker, outage, generation: 0, running: false, rate, burst, bucket }
    }

    /// Returns the generation of the process, which identifies stale events.
    pub fn generation(&self) -> u32 {
        self.generation
    }

    /// Whether the process is running.
    pub fn is_running(&self) -> bool {
        self.running
    }

    /// Starts the process with a full token bucket.
    pub fn starts(&mut self) {
        self.running = true;
        self.generation += 1;
        self.bucket = TokenBucket::per_second(self.rate, self.burst);
    }

    /// Stops the process. Returns whether it was running.
    pub fn ends(&mut self) -> bool {
        self.generation += 1;
        std::mem::take(&mut self.running)
    }

    /// Reserves a token from the rate limiter, and returns when the request may be sent.
    pub fn turn(&mut self, now: SimTime) -> SimTime {
        self.bucket.reserve(now)
    }
}

impl Worker {
    /// Creates a worker that has sent no requests.
    pub fn new(process: u32) -> Self {
        Worker { process, requests: 0, informer: Informer::default() }
    }
}

/// Returns the entity of a worker's random draws, which is unique among all clients.
pub(crate) fn worker_entity(worker: u32) -> u64 {
    7 << 32 | u64::from(worker)
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_kernel::SimDuration;

    #[test]
    fn a_process_sends_its_burst_and_then_at_its_rate() {
        let mut process = Process::new(0, NodeId(0), 0, 0, (5.0, 2));
        process.starts();
        let send_times = [0; 4].map(|_| process.turn(SimTime::ZERO).as_nanos() / 1_000_000);
        assert_eq!(send_times, [0, 0, 200, 400]);
        assert!(process.ends() && !process.ends() && !process.is_running());
        process.starts();
        let later = SimTime::ZERO + SimDuration::from_millis(1);
        assert_eq!((process.turn(later), process.generation()), (later, 4), "a restart refills the bucket");
    }
}
