//! The part of a sorted map that does not depend on the key and value types.

use std::cmp::Ordering;
use std::iter::Flatten;
use std::slice;

/// The length at which a chunk of the index is split in two. An insertion therefore moves at most this many elements.
const MAX_CHUNK_LEN: usize = 256;

/// The key order of a `SortedMap`. The map stores its entries in an unsorted vector. This type lists the indices into
/// that vector in key order, as a B-tree of two levels.
#[derive(Clone, Default)]
pub(super) struct SortedIndex {
    /// The indices of the map's entries in key order, split into non-empty chunks.
    chunks: Vec<Vec<usize>>,
}

/// A position in a [`SortedIndex`], valid until the next insertion or removal.
#[derive(Clone, Copy, Default)]
pub(super) struct Position {
    chunk: usize,
    offset: usize,
}

/// An iterator over the indices of a map's entries, in key order.
#[derive(Clone)]
pub(super) struct EntryIndices<'a>(Flatten<slice::Iter<'a, Vec<usize>>>);

impl Iterator for EntryIndices<'_> {
    type Item = usize;

    fn next(&mut self) -> Option<usize> {
        self.0.next().copied()
    }
}

impl DoubleEndedIterator for EntryIndices<'_> {
    fn next_back(&mut self) -> Option<usize> {
        self.0.next_back().copied()
    }
}

impl SortedIndex {
    pub(super) const fn new() -> Self {
        SortedIndex { chunks: Vec::new() }
    }

    /// Creates the index for `len` entries that are already stored in key order.
    pub(super) fn for_sorted_entries(len: usize) -> Self {
        let chunk = |start: usize| (start..len.min(start + MAX_CHUNK_LEN / 2)).collect();
        SortedIndex { chunks: (0..len).step_by(MAX_CHUNK_LEN / 2).map(chunk).collect() }
    }

    /// Returns `Ok` with the position of the search key, or `Err` with the position at which to insert that key.
    /// `compare(i)` compares the key of the map's entry `i` with the search key.
    #[inline(never)]
    pub(super) fn search(&self, compare: &dyn Fn(usize) -> Ordering) -> Result<Position, Position> {
        let Some((_, later)) = self.chunks.split_first() else { return Err(Position::default()) };
        let chunk = later.partition_point(|entry_indices| compare(entry_indices[0]).is_le());
        let entry_indices = &self.chunks[chunk];
        // Unlike `binary_search_by`, this loop stops at the first match. In small maps, that saves calls of `compare`.
        let (mut low, mut high) = (0, entry_indices.len());
        while low < high {
            let middle = low + (high - low) / 2;
            match compare(entry_indices[middle]) {
                Ordering::Less => low = middle + 1,
                Ordering::Equal => return Ok(Position { chunk, offset: middle }),
                Ordering::Greater => high = middle,
            }
        }
        Err(Position { chunk, offset: low })
    }

    pub(super) fn entry_index_at(&self, position: Position) -> usize {
        self.chunks[position.chunk][position.offset]
    }

    pub(super) fn set_entry_index(&mut self, position: Position, entry_index: usize) {
        self.chunks[position.chunk][position.offset] = entry_index;
    }

    pub(super) fn insert(&mut self, position: Position, entry_index: usize) {
        if self.chunks.is_empty() {
            self.chunks = vec![Vec::new()];
        }
        let entry_indices = &mut self.chunks[position.chunk];
        entry_indices.insert(position.offset, entry_index);
        if entry_indices.len() == MAX_CHUNK_LEN {
            let upper_half = entry_indices.split_off(MAX_CHUNK_LEN / 2);
            self.chunks.insert(position.chunk + 1, upper_half);
        }
    }

    /// Removes and returns the entry index that is stored at `position`.
    pub(super) fn remove(&mut self, position: Position) -> usize {
        let entry_index = self.chunks[position.chunk].remove(position.offset);
        if self.chunks[position.chunk].is_empty() {
            self.chunks.remove(position.chunk);
        }
        entry_index
    }

    pub(super) fn entry_indices(&self) -> EntryIndices<'_> {
        EntryIndices(self.chunks.iter().flatten())
    }

    /// Iterates over the indices of the map's entries in key order, starting at `position`.
    pub(super) fn entry_indices_from(&self, position: Position) -> EntryIndices<'_> {
        let mut entry_indices = self.chunks[position.chunk..].iter().flatten();
        if let Some(previous) = position.offset.checked_sub(1) {
            entry_indices.nth(previous);
        }
        EntryIndices(entry_indices)
    }

    /// Returns the indices of all the map's entries, in key order.
    pub(super) fn into_entry_indices(self) -> Vec<usize> {
        self.chunks.concat()
    }
}
