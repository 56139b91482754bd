//! How finely the waits of pods are recorded for the diagnosis. These times are assumed, and change no metric.

use sim_kernel::SimDuration;

/// A phase that is shorter than this counts as part of the next one.
pub(crate) const SHORTEST_STEP: SimDuration = SimDuration::from_millis(500);
/// A pod that is bound later than this after its node opened has waited for something other than that node.
pub(crate) const BINDING: SimDuration = SimDuration::from_secs(60);
/// How long the result of running the filters on all nodes stands for the other pods of a workload.
pub(crate) const REJECTION_AGE: SimDuration = SimDuration::from_secs(60);
