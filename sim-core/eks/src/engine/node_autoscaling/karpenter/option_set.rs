//! Sets of a NodePool's launch options.
//!
//! A NodePool has thousands of launch options, and each simulated pod rules some of them out. So every condition that a
//! pod can impose is precomputed as a bit set, and applying it is an intersection.

use sim_kernel::CompactSort;

/// A set of indices into the launch options of one NodePool.
pub(super) type OptionSet = fixedbitset::FixedBitSet;

/// Returns the set of the options for which `is_member` holds.
pub(super) fn set_of<T>(options: &[T], is_member: impl Fn(&T) -> bool) -> OptionSet {
    let mut set = OptionSet::with_capacity(options.len());
    set.extend((0..options.len()).filter(|index| is_member(&options[*index])));
    set
}

/// Returns `count` sets, with each option in the set that `set_index` names for it.
pub(super) fn partition<T>(options: &[T], count: usize, set_index: impl Fn(&T) -> Option<usize>) -> Vec<OptionSet> {
    let mut sets = vec![OptionSet::with_capacity(options.len()); count];
    for (index, option) in options.iter().enumerate() {
        if let Some(set) = set_index(option) {
            sets[set].insert(index);
        }
    }
    sets
}

/// An index of the launch options by their amount of one resource.
#[derive(Debug)]
pub(super) struct AmountIndex {
    /// The distinct amounts, in ascending order.
    amounts: Vec<i64>,
    /// For each amount, the options that have at least that much. The last set is empty, and stands for larger amounts.
    at_least: Vec<OptionSet>,
}

impl AmountIndex {
    /// Creates the index from the amount of each option.
    pub(super) fn new(amount_by_option: &[i64]) -> Self {
        let mut amounts = amount_by_option.to_vec();
        amounts.dedup();
        amounts.compact_sort_by(Ord::cmp);
        amounts.dedup();
        let mut at_least = partition(amount_by_option, amounts.len() + 1, |amount| amounts.binary_search(amount).ok());
        for index in (0..amounts.len()).rev() {
            let (smaller, larger) = at_least.split_at_mut(index + 1);
            smaller[index].union_with(&larger[0]);
        }
        AmountIndex { amounts, at_least }
    }

    /// Returns the options that have at least `amount`.
    pub(super) fn at_least(&self, amount: i64) -> &OptionSet {
        &self.at_least[self.amounts.partition_point(|other| *other < amount)]
    }

    /// Returns the largest amount among `options`, or `None` if the set is empty.
    pub(super) fn max_among(&self, options: &OptionSet) -> Option<i64> {
        let reached = self.at_least.partition_point(|set| !set.is_disjoint(options));
        Some(self.amounts[reached.checked_sub(1)?])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_kernel::{RunKey, StreamId};

    #[test]
    fn amount_index_agrees_with_a_scan_of_the_options() {
        for case in 0..50 {
            let mut draw = RunKey::default().draw(StreamId::new("test"), case, 0);
            let amounts: Vec<i64> = (0..3 * case).map(|_| draw.below(20) as i64 - 5).collect();
            let index = AmountIndex::new(&amounts);
            for needed in -6..16 {
                assert_eq!(*index.at_least(needed), set_of(&amounts, |amount| *amount >= needed));
                let below = set_of(&amounts, |amount| *amount < needed);
                assert_eq!(index.max_among(&below), below.ones().map(|option| amounts[option]).max());
            }
        }
    }
}
