//! Stable sorts that reduce code size, because all call sites share one compiled sorting routine.

use std::cmp::Ordering;

/// Stable sorts for slices. Each method gives the same result as its standard counterpart: for example,
/// `compact_sort_by` as `sort_by`.
pub trait CompactSort<T> {
    /// Sorts like [`slice::sort`].
    fn compact_sort(&mut self)
    where
        T: Ord,
    {
        self.compact_sort_by(T::cmp);
    }

    /// Sorts like [`slice::sort_by`].
    fn compact_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Sorts like [`slice::sort_by_key`].
    fn compact_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.compact_sort_by(|a, b| key(a).cmp(&key(b)));
    }

    /// Sorts like [`slice::sort_by_cached_key`]. Calls `key` once for each item, in the original order. If the slice
    /// has only one item, `key` is not called.
    fn compact_sort_by_cached_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K);
}

impl<T> CompactSort<T> for [T] {
    fn compact_sort_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        if self.len() > 1 {
            let order = sorted_indices(self.len(), &mut |a, b| compare(&self[a], &self[b]));
            permute(self, order);
        }
    }

    fn compact_sort_by_cached_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K) {
        if self.len() > 1 {
            let keys: Vec<K> = self.iter().map(key).collect();
            permute(self, sorted_indices(keys.len(), &mut |a, b| keys[a].cmp(&keys[b])));
        }
    }
}

/// Returns `0..len`, sorted stably by `compare`.
#[inline(never)]
fn sorted_indices(len: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    let mut order: Vec<usize> = (0..len).collect();
    order.sort_by(|a, b| compare(*a, *b));
    order
}

/// Moves the item at `order[i]` to position `i`, for each `i`.
pub(super) fn permute<T>(items: &mut [T], order: Vec<usize>) {
    permute_by_swaps(order, &mut |a, b| items.swap(a, b));
}

/// Applies the permutation `order` by following each of its cycles. Once position `i` has its final item, `order[i]` is
/// set to `i`.
#[inline(never)]
fn permute_by_swaps(mut order: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for start in 0..order.len() {
        let mut target = start;
        loop {
            let source = std::mem::replace(&mut order[target], target);
            if source == start {
                break;
            }
            swap(target, source);
            target = source;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn compact_sorts_equal_the_standard_stable_sorts(items in prop::collection::vec((0..8u8, any::<u8>()), 0..200)) {
            let sorted = |sort: fn(&mut [(u8, u8)])| {
                let mut items = items.clone();
                sort(&mut items);
                items
            };
            prop_assert_eq!(sorted(|items| items.compact_sort()), sorted(|items| items.sort()));
            let expected = sorted(|items| items.sort_by_key(|item| item.0));
            prop_assert_eq!(&sorted(|items| items.compact_sort_by(|a, b| a.0.cmp(&b.0))), &expected);
            prop_assert_eq!(&sorted(|items| items.compact_sort_by_key(|item| item.0)), &expected);
            prop_assert_eq!(&sorted(|items| items.compact_sort_by_cached_key(|item| item.0)), &expected);
        }
    }

    #[test]
    fn cached_keys_are_computed_once_in_order() {
        let mut seen = Vec::new();
        [3, 1, 2].compact_sort_by_cached_key(|item| {
            seen.push(*item);
            *item
        });
        assert_eq!(seen, [3, 1, 2]);
    }
}
