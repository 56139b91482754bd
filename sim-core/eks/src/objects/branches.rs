//! Settings for splitting a run into copies, to estimate rare API failures. The values are assumed. They affect the
//! variance and cost of the estimate, but not its expected value.

use sim_kernel::SimDuration;

/// The number of copies. In `az-failure` they cut the variance to less than a third. More would gain little, because
/// replications also differ in their state before the split.
pub(crate) const COPIES: u32 = 5;
/// How long before the fault the copies start, so that each sends different commands.
pub(crate) const LEAD: SimDuration = SimDuration::from_secs(5);
/// The duration of a copy: long enough for commands that wait for an etcd election to time out.
pub(crate) const LENGTH: SimDuration = SimDuration::from_secs(15);
/// The largest cluster that is split. A larger one runs once by default, and a copy would double its memory.
pub(crate) const NODES_MAX: u32 = 500;
