//! When routine API requests may take the fast path. These bounds are assumed. They are chosen so that no request on the
//! fast path could have failed, or waited in a queue for more than about a millisecond.

use sim_kernel::SimDuration;

/// How often the load is measured. The health is checked as often, and after every event that may change it.
pub(crate) const CHECK_PERIOD: SimDuration = SimDuration::from_secs(10);
/// All requests take the plain path for this long before and after a change whose time is known.
pub(crate) const MARGIN: SimDuration = SimDuration::from_secs(3);

/// The highest CPU utilization of an API server or an etcd member.
pub(crate) const UTILIZATION_MAX: f64 = 0.3;
/// The highest mean share of a priority level's seats in use.
pub(crate) const SEATS_USED_MAX: f64 = 0.15;
/// The fewest free seats of a priority level.
pub(crate) const SEATS_FREE_MIN: u64 = 8;
/// A burst is more than one request for each core of an API server within this time.
pub(crate) const BURST: SimDuration = SimDuration::from_millis(1);
/// The most requests in flight on one connection.
pub(crate) const IN_FLIGHT_MAX: usize = 4;

/// The longest that one step may take, such as an fsync or a DNS lookup, but for a share of [`SLOW_STEPS_MAX`].
pub(crate) const STEP_MAX: SimDuration = SimDuration::from_millis(50);
/// The share of a distribution that may lie above [`STEP_MAX`]. A sample would miss a longer tail.
pub(crate) const SLOW_STEPS_MAX: f64 = 1e-7;
/// The longest that a request may hold its seat.
pub(crate) const SERVICE_MAX: SimDuration = SimDuration::from_millis(100);
/// The longest latency without authentication, and the longest authentication.
pub(crate) const LATENCY_MAX: SimDuration = SimDuration::from_secs(1);
/// The shortest timeout that a request may have.
pub(crate) const TIMEOUT_MIN: SimDuration = SimDuration::from_secs(3);

/// Time is sampled in slices. In a sampled slice all requests take the plain path, and so compete as they would.
pub(crate) const SLICE: SimDuration = SimDuration::from_millis(64);
/// The share of the slices that is sampled, by the number of samples since all were last forgotten.
pub(crate) const SAMPLED_SHARES: [(u64, f64); 3] = [(0, 1.0 / 24.0), (256, 1.0 / 48.0), (768, 1.0 / 128.0)];
/// The samples that a kind of request needs before it takes the fast path.
pub(crate) const SAMPLES_MIN: usize = 16;
/// The same for a request that etcd has no part in. Its latency is nearly all CPU time, which varies more.
pub(crate) const CACHED_SAMPLES_MIN: usize = 64;
/// The same for the commands of one external client, whose latency is mostly its distance and its authentication.
pub(crate) const COMMAND_SAMPLES_MIN: usize = 6;
/// The samples that are kept of each kind, the newest ones.
pub(crate) const SAMPLES_MAX: usize = 128;

/// The most pods that a routine `kubectl get pods` lists.
pub(crate) const LISTED_PODS_MAX: u64 = 250;
/// The samples of that command are forgotten when the number of pods has changed by this share.
pub(crate) const LISTED_PODS_CHANGE: f64 = 0.25;
