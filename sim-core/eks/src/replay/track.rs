//! A value that changes over time.

use serde::{Deserialize, Serialize};

/// The history of a value, as `(time in milliseconds, new value)` pairs in time order. Each value applies until the
/// next pair.
///
/// Before the time of the first pair, the tracked object does not exist. A tracked count is zero before that time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Track<T>(pub(super) Vec<(u64, T)>);

impl<T> Default for Track<T> {
    fn default() -> Self {
        Track(Vec::new())
    }
}

impl<T> Track<T> {
    /// Returns the `(time in milliseconds, new value)` pairs in time order.
    pub fn changes(&self) -> &[(u64, T)] {
        &self.0
    }

    /// Returns the value at time `ms`, or `None` if `ms` is before the first change.
    pub fn at(&self, ms: u64) -> Option<&T> {
        self.0[..self.0.partition_point(|(since, _)| *since <= ms)].last().map(|(_, value)| value)
    }

    /// Iterates over the values in time order.
    pub(crate) fn values(&self) -> impl Iterator<Item = &T> {
        self.0.iter().map(|(_, value)| value)
    }
}

impl<T: PartialEq> Track<T> {
    /// Sets the value from `ms` onwards. `ms` must not precede the last change.
    pub(crate) fn set(&mut self, ms: u64, value: T) {
        self.0.pop_if(|(since, _)| *since == ms);
        if self.0.last().is_none_or(|(_, last)| *last != value) {
            self.0.push((ms, value));
        }
    }

    /// Reduces the time resolution by delaying each change to the next multiple of `interval_ms`, but not beyond
    /// `end_ms`. If several changes end up at the same time, only the last one is kept.
    pub(super) fn reduce_time_resolution(&mut self, interval_ms: u64, end_ms: u64) {
        for (ms, value) in std::mem::take(&mut self.0) {
            self.set(ms.next_multiple_of(interval_ms).min(end_ms), value);
        }
    }

    /// Returns whether the change times are increasing and within the run.
    pub(super) fn is_in_time_order(&self, end_ms: u64) -> bool {
        self.0.windows(2).all(|pair| pair[0].0 < pair[1].0) && self.0.last().is_none_or(|(ms, _)| *ms <= end_ms)
    }
}

impl<T: Copy + Default + PartialEq> Track<T> {
    /// Returns the sum of several tracks. The caller supplies the arithmetic as `update_sum(sum, old, new)`, which must
    /// return `sum - old + new`. That function is called whenever one track changes from `old` to `new`.
    pub(super) fn sum<'t>(tracks: impl Iterator<Item = &'t Track<T>>, update_sum: impl Fn(T, T, T) -> T) -> Track<T>
    where
        T: 't,
    {
        let mut changes = Vec::new();
        for track in tracks {
            let before = std::iter::once(T::default()).chain(track.values().copied());
            changes.extend(track.0.iter().zip(before).map(|((ms, new), old)| (*ms, old, *new)));
        }
        changes.sort_by_key(|(ms, ..)| *ms);
        let (mut track, mut sum) = (Track::default(), T::default());
        for (ms, old, new) in changes {
            sum = update_sum(sum, old, new);
            track.set(ms, sum);
        }
        track
    }

    /// Returns the total time in milliseconds during which `predicate` is true for the value. The last value counts until
    /// `end_ms`.
    pub(super) fn duration_ms_where(&self, end_ms: u64, predicate: impl Fn(T) -> bool) -> u64 {
        let ends = self.0.iter().skip(1).map(|(ms, _)| *ms).chain([end_ms]);
        self.0.iter().zip(ends).filter(|((_, value), _)| predicate(*value)).map(|((from, _), until)| until - from).sum()
    }
}

impl Track<u32> {
    /// Adds `delta` to the count from `ms` onwards.
    pub(crate) fn add(&mut self, ms: u64, delta: i32) {
        self.set(ms, self.0.last().map_or(0, |(_, count)| *count).saturating_add_signed(delta));
    }
}
