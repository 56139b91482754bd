//! Queueing stations: pure state machines that are independent of the calendar and of their caller.
//!
//! An event handler reports an arrival or a departure, receives the outcome, and schedules any follow-up events.
//! Stations count their customers for conservation checks; see [`Flow`]. They are tested against queueing theory in
//! `tests/integration/theory/`.
//!
//! ```
//! use sim_kernel::stations::{Arrival, FifoServers};
//!
//! let mut counter = FifoServers::bounded(1, 1);
//! assert_eq!(counter.arrive("first"), Arrival::Started);
//! assert_eq!(counter.arrive("second"), Arrival::Queued);
//! assert_eq!(counter.arrive("third"), Arrival::Refused);
//! assert_eq!(counter.depart(), Some("second"));
//! ```

mod bounded_queue;
mod fifo_servers;
mod flow;
mod processor_sharing;
mod token_bucket;

pub use bounded_queue::BoundedQueue;
pub use fifo_servers::{Arrival, FifoServers};
pub use flow::Flow;
pub use processor_sharing::{Departure, ProcessorSharing};
pub use token_bucket::TokenBucket;
