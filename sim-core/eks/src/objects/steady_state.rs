//! The conditions under which routine API requests may take the fast path. These bounds are assumed. They are chosen so
//! that no request on the fast path could have failed, or queued for more than about a millisecond.

use sim_kernel::SimDuration;

/// The interval between load measurements. Health is checked at the same interval, and after every event that may
/// change it.
pub(crate) const CHECK_PERIOD: SimDuration = SimDuration::from_secs(10);
/// The time before and after a scheduled change during which all requests are fully simulated.
pub(crate) const MARGIN: SimDuration = SimDuration::from_secs(3);

/// The highest CPU utilization of an API server or an etcd member.
pub(crate) const UTILIZATION_MAX: f64 = 0.3;
/// The highest mean fraction of a priority level's seats in use.
pub(crate) const SEATS_USED_MAX: f64 = 0.15;
/// The minimum number of free seats in a priority level.
pub(crate) const SEATS_FREE_MIN: u64 = 8;
/// The window for detecting a burst, which is more than one request per API server core within this time.
pub(crate) const BURST: SimDuration = SimDuration::from_millis(1);
/// The maximum number of requests in flight on one connection.
pub(crate) const IN_FLIGHT_MAX: usize = 4;

/// The maximum duration of one step, such as an fsync or a DNS lookup. A fraction of [`SLOW_STEPS_MAX`] may exceed it.
pub(crate) const STEP_MAX: SimDuration = SimDuration::from_millis(50);
/// The fraction of a distribution that may exceed [`STEP_MAX`]. Sampling would miss a heavier tail.
pub(crate) const SLOW_STEPS_MAX: f64 = 1e-7;
/// The maximum time that a request may hold its seat.
pub(crate) const SERVICE_MAX: SimDuration = SimDuration::from_millis(100);
/// The maximum latency excluding authentication, and the maximum authentication time.
pub(crate) const LATENCY_MAX: SimDuration = SimDuration::from_secs(1);
/// The minimum timeout of a request.
pub(crate) const TIMEOUT_MIN: SimDuration = SimDuration::from_secs(3);

/// The length of a time slice. In a sampled slice, all requests are fully simulated, so they contend realistically.
pub(crate) const SLICE: SimDuration = SimDuration::from_millis(64);
/// The fraction of slices that is sampled, by the number of samples since the last reset.
pub(crate) const SAMPLED_SHARES: [(u64, f64); 3] = [(0, 1.0 / 24.0), (256, 1.0 / 48.0), (768, 1.0 / 128.0)];
/// The number of samples that a kind of request needs before it takes the fast path.
pub(crate) const SAMPLES_MIN: usize = 16;
/// The number of samples for a request that does not involve etcd. Its latency is nearly all CPU time, which varies
/// more.
pub(crate) const CACHED_SAMPLES_MIN: usize = 64;
/// The number of samples for the commands of one external client, whose latency is mostly network distance and
/// authentication.
pub(crate) const COMMAND_SAMPLES_MIN: usize = 6;
/// The number of most recent samples that are kept for each kind of request.
pub(crate) const SAMPLES_MAX: usize = 128;

/// The maximum number of pods that a routine `kubectl get pods` lists.
pub(crate) const LISTED_PODS_MAX: u64 = 250;
/// The relative change in the pod count that discards the samples of `kubectl get pods`.
pub(crate) const LISTED_PODS_CHANGE: f64 = 0.25;
