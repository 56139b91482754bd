//! How a run is copied to estimate rare API failures. These values are assumed. They change the variance and the cost of the
//! estimate, and not its expected value.

use sim_kernel::SimDuration;

/// The copies of a run. In `az-failure` they cut the variance to less than a third. More would gain little, since the runs
/// also differ in what happened before.
pub(crate) const COPIES: u32 = 5;
/// They begin so long before the fault that they send other commands.
pub(crate) const LEAD: SimDuration = SimDuration::from_secs(5);
/// They last until the commands that waited for an etcd election have timed out.
pub(crate) const LENGTH: SimDuration = SimDuration::from_secs(15);
/// A larger cluster is run once by default, and a copy would double its memory.
pub(crate) const NODES_MAX: u32 = 500;
