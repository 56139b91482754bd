//! The conditions under which routine API requests may take the fast path. On this path, a request reuses the latency
//! of an earlier, fully simulated request instead of going through each step. The limits are assumptions. They are
//! chosen so that, in a full simulation, a fast-path request would have succeeded and would have queued for at most
//! about a millisecond.
//!
//! `scenarios/tests/integration/fast_path.rs` tests that the 95 % intervals of the two paths overlap, with four
//! replications each and an allowed gap of 0.1 % (1 ms for `etcd.read.p99`, 0.01 percentage points for `limit.*`).

use sim_kernel::SimDuration;

/// The interval between measurements of the control plane's load. The control plane's health is checked at the same
/// interval, and also after every event that may affect its health.
pub(crate) const LOAD_CHECK_PERIOD: SimDuration = SimDuration::from_secs(10);
/// The time before and after a scheduled change during which all requests are fully simulated.
pub(crate) const MARGIN_AROUND_CHANGES: SimDuration = SimDuration::from_secs(3);

/// The highest CPU utilization of an API server or an etcd member that allows the fast path.
pub(crate) const MAX_CPU_UTILIZATION: f64 = 0.3;
/// The highest seat utilization of an API Priority and Fairness level that allows the fast path, as a mean fraction of
/// the level's seats.
pub(crate) const MAX_SEAT_UTILIZATION: f64 = 0.15;
/// The minimum number of free seats that a priority level needs for the fast path.
pub(crate) const MIN_FREE_SEATS: u64 = 8;
/// The time window for detecting a burst of requests. A burst is more than one request per API server core within this
/// window.
pub(crate) const BURST_WINDOW: SimDuration = SimDuration::from_millis(1);
/// The maximum number of requests in flight on one connection that allows the fast path.
pub(crate) const MAX_IN_FLIGHT_PER_CONNECTION: usize = 4;

/// The maximum duration of one step of a request, such as an fsync or a DNS lookup. The fast path requires that a step
/// exceeds this duration with a probability of at most [`MAX_SLOW_STEP_FRACTION`].
pub(crate) const MAX_STEP_DURATION: SimDuration = SimDuration::from_millis(50);
/// The maximum probability with which a step of a request may take longer than [`MAX_STEP_DURATION`]. More frequent
/// slow steps would affect the results, yet would still be too rare to appear among the few fully simulated requests.
pub(crate) const MAX_SLOW_STEP_FRACTION: f64 = 1e-7;
/// The maximum time for which a fast-path request may hold its API Priority and Fairness seat.
pub(crate) const MAX_SEAT_HOLD_TIME: SimDuration = SimDuration::from_millis(100);
/// The latency limit for a fast-path request. It applies separately to the authentication time and to the rest of the
/// request.
pub(crate) const MAX_LATENCY: SimDuration = SimDuration::from_secs(1);
/// The minimum timeout that a request must have to take the fast path.
pub(crate) const MIN_TIMEOUT: SimDuration = SimDuration::from_secs(3);

/// The length of a time slice. Time is divided into slices, and some slices are chosen for collecting latency samples.
/// All requests in a chosen slice are fully simulated, so they compete for resources as they would without the fast
/// path.
pub(crate) const TIME_SLICE_LENGTH: SimDuration = SimDuration::from_millis(64);
/// The fraction of time slices in which all requests are fully simulated to collect latency samples. Each pair holds a
/// number of samples and the fraction that applies once that number has been collected. The count restarts when the
/// samples are discarded.
pub(crate) const SAMPLED_SLICE_FRACTIONS: [(u64, f64); 3] = [(0, 1.0 / 24.0), (256, 1.0 / 48.0), (768, 1.0 / 128.0)];
/// The number of latency samples from fully simulated requests that a kind of request needs before it can take the fast
/// path.
pub(crate) const MIN_LATENCY_SAMPLES: usize = 16;
/// The number of latency samples that a read needs before it can take the fast path, if it is served from a cache
/// without etcd. Such a read needs more samples because its latency is nearly all CPU time, which varies more.
pub(crate) const MIN_SAMPLES_FOR_CACHED_READS: usize = 64;
/// The number of latency samples that an external client's commands need before they can take the fast path. Few are
/// enough, because the latency is mostly network delay and authentication.
pub(crate) const MIN_SAMPLES_FOR_COMMANDS: usize = 6;
/// The number of most recent latency samples that are kept for each kind of request.
pub(crate) const MAX_SAMPLES_KEPT: usize = 128;

/// The maximum number of pods that `kubectl get pods` may list and still take the fast path.
pub(crate) const MAX_LISTED_PODS: u64 = 250;
/// The relative change in the number of pods at which the latency samples of `kubectl get pods` are discarded.
pub(crate) const POD_COUNT_DRIFT_THRESHOLD: f64 = 0.25;

/// How long before a planned step the sampling of open-loop requests pauses. API Priority and Fairness adapts its seats
/// every 10 s.
pub(crate) const SAMPLING_LEAD_TIME: SimDuration = SimDuration::from_secs(15);
/// How long such a pause outlasts its reason. A request on a dead connection takes up to 45 s to fail.
pub(crate) const SAMPLING_SETTLING_TIME: SimDuration = SimDuration::from_secs(60);
