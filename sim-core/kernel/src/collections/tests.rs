//! Compares the sorted map and set with `BTreeMap` and `BTreeSet` on seeded random input.

use super::{SortedMap, SortedSet};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use std::collections::{BTreeMap, BTreeSet};

/// Evaluates `$body` for each of the two collections, and asserts that the two results have the same `Debug` output.
macro_rules! assert_same {
    ($actual:expr, $expected:expr, |$name:ident| $body:expr) => {{
        let $name = $actual;
        let actual = format!("{:?}", $body);
        let $name = $expected;
        assert_eq!(actual, format!("{:?}", $body));
    }};
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 32, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn map_behaves_like_btree_map(steps in prop::collection::vec((0..1000u32, 0..2000u32), 0..4000)) {
        let (mut actual, mut expected) = (SortedMap::new(), BTreeMap::new());
        for (value, (operation, key)) in steps.into_iter().enumerate() {
            match operation {
                0 => assert_same!(&mut actual, &mut expected, |map| {
                    map.retain(|key, _| key % 7 != 0);
                    map
                }),
                1 => assert_same!(&mut actual, &mut expected, |map| map.iter_mut().collect::<Vec<_>>()),
                2..50 => assert_eq!(actual.pop_first(), expected.pop_first()),
                50..60 => assert!(actual.range(key..).eq(expected.range(key..))),
                60..100 => assert!(actual.range(key..key + 9).eq(expected.range(key..key + 9))),
                100..250 => assert_eq!(actual.remove(&key), expected.remove(&key)),
                250..350 => assert_eq!(actual.get_mut(&key), expected.get_mut(&key)),
                350..600 => assert_same!(&mut actual, &mut expected, |map| {
                    map.entry(key).and_modify(|value| *value += 1).or_insert(value)
                }),
                _ => assert_eq!(actual.insert(key, value), expected.insert(key, value)),
            }
            assert_same!(&actual, &expected, |map| {
                (map.iter().len(), map.get(&key), map.first_key_value())
            });
        }
        assert!(actual.iter().rev().eq(expected.iter().rev()));
        assert!(actual.clone().into_iter().eq(expected.clone()));
        while let Some(first) = expected.pop_first() {
            assert_eq!(actual.pop_first(), Some(first));
        }
        assert_eq!(actual.pop_first(), None);
    }

    #[test]
    fn set_behaves_like_btree_set(a in prop::collection::vec(0..8u8, 0..9), b in prop::collection::vec(0..8u8, 0..9)) {
        let actual = [&a, &b].map(SortedSet::from_iter);
        let expected = [&a, &b].map(BTreeSet::from_iter);
        assert_same!(&actual, &expected, |sets| {
            let [a, b] = sets;
            let items: [Vec<_>; 2] = [a.difference(b).collect(), a.intersection(b).collect()];
            (sets, items, a.first(), a == b, a.cmp(b), a.is_subset(b), a.is_disjoint(b), [a & b, a | b, a ^ b])
        });
    }
}

#[test]
fn collect_keeps_the_last_value_of_a_repeated_key() {
    let entries = [(2, 'a'), (1, 'b'), (2, 'c')];
    assert!(SortedMap::from(entries).into_iter().eq(BTreeMap::from(entries)));
}

#[test]
fn map_orders_150000_keys() {
    const PODS: u64 = 150_000;
    // 7,919 is coprime to `PODS`, so each key occurs once.
    let map: SortedMap<u64, ()> = (0..PODS).map(|pod| (pod * 7_919 % PODS, ())).collect();
    assert!(map.into_keys().eq(0..PODS));
}
