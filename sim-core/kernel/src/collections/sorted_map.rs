//! An ordered map with the behaviour of `BTreeMap`.

use super::sort::permute;
use super::sorted_index::{EntryIndices, Position, SortedIndex};
use serde::{Serialize, Serializer};
use std::borrow::Borrow;
use std::cmp::Ordering;
use std::ops::{Bound, Index, RangeBounds};
use std::{fmt, mem, vec};

/// A map that iterates in key order. Each method behaves like the `BTreeMap` method of the same name.
///
/// A lookup, insertion or removal takes O(log n) comparisons. Creating a mutable or owning iterator takes O(n) time.
#[derive(Clone)]
pub struct SortedMap<K, V> {
    /// The entries, unsorted. `index` holds their key order.
    entries: Vec<(K, V)>,
    index: SortedIndex,
}

impl<K, V> SortedMap<K, V> {
    /// Creates an empty map.
    pub const fn new() -> Self {
        SortedMap { entries: Vec::new(), index: SortedIndex::new() }
    }

    /// Returns the number of entries.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns whether the map has no entries.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Removes all entries.
    pub(crate) fn clear(&mut self) {
        *self = Self::new();
    }

    /// Returns the entry with the smallest key.
    pub fn first_key_value(&self) -> Option<(&K, &V)> {
        self.iter().next()
    }

    /// Iterates over the entries.
    pub fn iter(&self) -> Iter<'_, K, V> {
        Iter { entries: &self.entries, entry_indices: self.index.entry_indices(), remaining: self.len() }
    }

    /// Iterates over the entries, with mutable values.
    pub fn iter_mut(&mut self) -> IterMut<'_, K, V> {
        self.sort_entries();
        self.entries.iter_mut().map(|(key, value)| (key, value))
    }

    /// Iterates over the keys.
    pub fn keys(&self) -> impl DoubleEndedIterator<Item = &K> + ExactSizeIterator + Clone {
        self.iter().map(|(key, _)| key)
    }

    /// Iterates over the values.
    pub fn values(&self) -> impl DoubleEndedIterator<Item = &V> + ExactSizeIterator + Clone {
        self.iter().map(|(_, value)| value)
    }

    /// Iterates over the values mutably.
    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.iter_mut().map(|(_, value)| value)
    }

    /// Converts the map into its keys.
    pub fn into_keys(self) -> impl DoubleEndedIterator<Item = K> + ExactSizeIterator {
        self.into_iter().map(|(key, _)| key)
    }

    /// Converts the map into its values.
    pub fn into_values(self) -> impl DoubleEndedIterator<Item = V> + ExactSizeIterator {
        self.into_iter().map(|(_, value)| value)
    }

    /// Keeps the entries for which `keep` returns true, visiting them in key order.
    pub fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        self.sort_entries();
        self.entries.retain_mut(|(key, value)| keep(key, value));
        self.index = SortedIndex::for_sorted_entries(self.len());
    }

    /// Sorts `entries` by key. Iterating over the vector then visits the entries in key order.
    fn sort_entries(&mut self) {
        let index = mem::replace(&mut self.index, SortedIndex::for_sorted_entries(self.entries.len()));
        permute(&mut self.entries, index.into_entry_indices());
    }

    /// Adds an entry and returns its index in `entries`. `position` is the insertion position that `search` returned.
    fn insert_at(&mut self, position: Position, key: K, value: V) -> usize {
        let entry_index = self.entries.len();
        self.entries.push((key, value));
        self.index.insert(position, entry_index);
        entry_index
    }
}

impl<K: Ord, V> SortedMap<K, V> {
    /// Returns whether the map has an entry for a key.
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.search(key).is_ok()
    }

    /// Returns the value of a key.
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.get_key_value(key).map(|(_, value)| value)
    }

    /// Returns the stored key and its value.
    pub fn get_key_value<Q: Ord + ?Sized>(&self, key: &Q) -> Option<(&K, &V)>
    where
        K: Borrow<Q>,
    {
        let (key, value) = &self.entries[self.index.entry_index_at(self.search(key).ok()?)];
        Some((key, value))
    }

    /// Returns the value of a key mutably.
    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let entry_index = self.index.entry_index_at(self.search(key).ok()?);
        Some(&mut self.entries[entry_index].1)
    }

    /// Iterates over the entries whose keys are in a range.
    pub fn range<Q: Ord + ?Sized, R: RangeBounds<Q>>(&self, range: R) -> impl Iterator<Item = (&K, &V)>
    where
        K: Borrow<Q>,
    {
        let from_start = (range.start_bound(), Bound::Unbounded);
        let is_at_or_after_start = |key: &K| RangeBounds::<Q>::contains(&from_start, key.borrow());
        let compare = |entry_index: usize| {
            if is_at_or_after_start(&self.entries[entry_index].0) { Ordering::Greater } else { Ordering::Less }
        };
        let (Ok(start) | Err(start)) = self.index.search(&compare);
        let entries = self.index.entry_indices_from(start).map(|entry_index| &self.entries[entry_index]);
        entries.map_while(move |(key, value)| range.contains::<Q>(key.borrow()).then_some((key, value)))
    }

    /// Sets the value of a key, and returns the previous value.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.search(&key) {
            Ok(position) => Some(mem::replace(&mut self.entries[self.index.entry_index_at(position)].1, value)),
            Err(position) => {
                self.insert_at(position, key, value);
                None
            }
        }
    }

    /// Returns the entry of a key, which may be vacant.
    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        Entry { position: self.search(&key), map: self, key }
    }

    /// Removes a key, and returns its value.
    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let position = self.search(key).ok()?;
        Some(self.remove_at(position).1)
    }

    /// Removes and returns the entry with the smallest key.
    pub(crate) fn pop_first(&mut self) -> Option<(K, V)> {
        (!self.is_empty()).then(|| self.remove_at(Position::default()))
    }

    fn search<Q: Ord + ?Sized>(&self, key: &Q) -> Result<Position, Position>
    where
        K: Borrow<Q>,
    {
        self.index.search(&|entry_index| self.entries[entry_index].0.borrow().cmp(key))
    }

    fn remove_at(&mut self, position: Position) -> (K, V) {
        let entry_index = self.index.remove(position);
        // `swap_remove` below moves the last entry into the gap, so `index` must point to that entry's new place. If
        // the last entry is the one being removed, the search finds nothing.
        if let Ok(moved) = self.search::<K>(&self.entries[self.len() - 1].0) {
            self.index.set_entry_index(moved, entry_index);
        }
        self.entries.swap_remove(entry_index)
    }

    /// Inserts an entry like [`SortedMap::insert`]. If the map already has an equal key, the stored key is replaced as
    /// well as the value. Collecting into a `BTreeMap` does the same.
    fn insert_replacing_key(&mut self, key: K, value: V) {
        match self.search(&key) {
            Ok(position) => self.entries[self.index.entry_index_at(position)] = (key, value),
            Err(position) => _ = self.insert_at(position, key, value),
        }
    }
}

/// The occupied or vacant entry of one key in a [`SortedMap`].
pub struct Entry<'a, K, V> {
    map: &'a mut SortedMap<K, V>,
    key: K,
    /// The key's position, or `Err` with the insertion position if the entry is vacant.
    position: Result<Position, Position>,
}

impl<'a, K, V> Entry<'a, K, V> {
    /// Returns the value, after inserting `default` if the entry is vacant.
    pub fn or_insert(self, default: V) -> &'a mut V {
        self.or_insert_with(|| default)
    }

    /// Returns the value, after inserting the result of `default` if the entry is vacant.
    pub fn or_insert_with(self, default: impl FnOnce() -> V) -> &'a mut V {
        self.or_insert_with_key(|_| default())
    }

    /// Like [`Entry::or_insert_with`], but passes the key to `default`.
    pub fn or_insert_with_key(self, default: impl FnOnce(&K) -> V) -> &'a mut V {
        let entry_index = match self.position {
            Ok(position) => self.map.index.entry_index_at(position),
            Err(position) => {
                let value = default(&self.key);
                self.map.insert_at(position, self.key, value)
            }
        };
        &mut self.map.entries[entry_index].1
    }

    /// Returns the value, after inserting the default value if the entry is vacant.
    pub fn or_default(self) -> &'a mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }

    /// Changes the value if the entry is occupied.
    pub fn and_modify(self, modify: impl FnOnce(&mut V)) -> Self {
        if let Ok(position) = self.position {
            modify(&mut self.map.entries[self.map.index.entry_index_at(position)].1);
        }
        self
    }
}

/// An iterator over the entries of a [`SortedMap`], in key order.
pub struct Iter<'a, K, V> {
    entries: &'a [(K, V)],
    entry_indices: EntryIndices<'a>,
    remaining: usize,
}

/// An iterator over the entries of a [`SortedMap`] with mutable values, in key order.
pub type IterMut<'a, K, V> = std::iter::Map<std::slice::IterMut<'a, (K, V)>, fn(&'a mut (K, V)) -> (&'a K, &'a mut V)>;

impl<'a, K, V> Iter<'a, K, V> {
    fn yield_entry(&mut self, entry_index: usize) -> (&'a K, &'a V) {
        self.remaining -= 1;
        let (key, value) = &self.entries[entry_index];
        (key, value)
    }
}

impl<'a, K, V> Iterator for Iter<'a, K, V> {
    type Item = (&'a K, &'a V);

    fn next(&mut self) -> Option<Self::Item> {
        self.entry_indices.next().map(|entry_index| self.yield_entry(entry_index))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.remaining, Some(self.remaining))
    }
}

impl<K, V> DoubleEndedIterator for Iter<'_, K, V> {
    fn next_back(&mut self) -> Option<Self::Item> {
        self.entry_indices.next_back().map(|entry_index| self.yield_entry(entry_index))
    }
}

impl<K, V> ExactSizeIterator for Iter<'_, K, V> {}

impl<K, V> Clone for Iter<'_, K, V> {
    fn clone(&self) -> Self {
        Iter { entry_indices: self.entry_indices.clone(), ..*self }
    }
}

impl<'a, K, V> IntoIterator for &'a SortedMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Iter<'a, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<'a, K, V> IntoIterator for &'a mut SortedMap<K, V> {
    type Item = (&'a K, &'a mut V);
    type IntoIter = IterMut<'a, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter_mut()
    }
}

impl<K, V> IntoIterator for SortedMap<K, V> {
    type Item = (K, V);
    type IntoIter = vec::IntoIter<(K, V)>;

    fn into_iter(mut self) -> Self::IntoIter {
        permute(&mut self.entries, self.index.into_entry_indices());
        self.entries.into_iter()
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for SortedMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Self::new();
        for (key, value) in entries {
            map.insert_replacing_key(key, value);
        }
        map
    }
}

impl<K: Ord, V, const N: usize> From<[(K, V); N]> for SortedMap<K, V> {
    fn from(entries: [(K, V); N]) -> Self {
        Self::from_iter(entries)
    }
}

impl<K: Ord, V> Extend<(K, V)> for SortedMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

impl<K: Ord + Borrow<Q>, Q: Ord + ?Sized, V> Index<&Q> for SortedMap<K, V> {
    type Output = V;

    fn index(&self, key: &Q) -> &V {
        self.get(key).expect("no entry found for key")
    }
}

impl<K, V> Default for SortedMap<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for SortedMap<K, V> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_map().entries(self).finish()
    }
}

impl<K: PartialEq, V: PartialEq> PartialEq for SortedMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.iter().eq(other)
    }
}

impl<K: Eq, V: Eq> Eq for SortedMap<K, V> {}

impl<K: PartialOrd, V: PartialOrd> PartialOrd for SortedMap<K, V> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        self.iter().partial_cmp(other)
    }
}

impl<K: Ord, V: Ord> Ord for SortedMap<K, V> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.iter().cmp(other)
    }
}

impl<K: Serialize, V: Serialize> Serialize for SortedMap<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self)
    }
}
