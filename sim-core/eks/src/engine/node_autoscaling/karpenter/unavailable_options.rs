//! Karpenter's cache of unavailable offerings: the launch options that it skips for a while after EC2 refused them.

use crate::engine::node_autoscaling::karpenter::node_pool::NodePool;
use crate::engine::node_autoscaling::karpenter::option_set::OptionSet;
use crate::ids::GroupId;
use sim_kernel::SimTime;

/// The unavailable launch options of all NodePools.
#[derive(Clone, Debug, Default)]
pub(super) struct UnavailableOptions(Vec<Entry>);

/// The options of one NodePool that become available again at the same time.
#[derive(Clone, Debug)]
struct Entry {
    pool: GroupId,
    until: SimTime,
    options: OptionSet,
}

impl UnavailableOptions {
    /// Marks some launch options of a NodePool as unavailable until `until`.
    pub(super) fn mark(&mut self, pool: GroupId, options: OptionSet, until: SimTime) {
        match self.0.iter_mut().rfind(|entry| (entry.pool, entry.until) == (pool, until)) {
            Some(entry) => entry.options.union_with(&options),
            None if options.is_clear() => {}
            None => self.0.push(Entry { pool, until, options }),
        }
    }

    /// Removes the options that are marked as unavailable from `options`, which are those of `pool`.
    pub(super) fn exclude_from(&self, options: &mut OptionSet, pool: &NodePool, now: SimTime) {
        for entry in self.0.iter().filter(|entry| entry.pool == pool.group && now < entry.until) {
            options.difference_with(&entry.options);
        }
    }

    pub(super) fn drop_expired(&mut self, now: SimTime) {
        self.0.retain(|entry| now < entry.until);
    }
}
