//! Evenly spaced timestamps, and the values of a query's series at those timestamps.

use super::response::Labels;
use std::collections::BTreeMap;
use std::ops::Range;

/// Evenly spaced timestamps in Unix seconds, called points. Each point stands for the `step` seconds that end at its
/// timestamp.
#[derive(Clone, Copy, Debug)]
pub struct TimeGrid {
    pub end: i64,
    pub step: i64,
    pub point_count: usize,
}

impl TimeGrid {
    pub fn timestamp_of(self, point: usize) -> i64 {
        self.end - (self.point_count - 1 - point) as i64 * self.step
    }

    pub fn start(self) -> i64 {
        self.end - self.duration_s()
    }

    pub fn duration_s(self) -> i64 {
        self.point_count as i64 * self.step
    }

    /// Returns the index of the first point at or after `time`, which is a timestamp from a response. The two need not
    /// be equal, because a caching query frontend may round timestamps down to multiples of the step.
    pub fn point_index(self, time: f64) -> Option<usize> {
        let steps_back = ((self.end as f64 - time) / self.step as f64 + 1e-6).floor();
        (steps_back >= 0.0).then(|| (self.point_count - 1).checked_sub(steps_back as usize))?
    }

    /// Returns the subgrid for a non-empty range of points.
    pub fn subgrid(self, points: &Range<usize>) -> TimeGrid {
        TimeGrid { end: self.timestamp_of(points.end - 1), step: self.step, point_count: points.len() }
    }
}

/// The values of each series at the timestamps of a [`TimeGrid`]. A missing value is NaN. Values are `f32` to halve the
/// memory use.
#[derive(Debug, Default)]
pub struct SeriesTable {
    pub rows: BTreeMap<Labels, Vec<f32>>,
}

impl SeriesTable {
    /// Returns the sum of all series at each point.
    pub fn sum_per_point(&self, points: usize) -> Vec<Option<f64>> {
        let mut totals = vec![None; points];
        for row in self.rows.values() {
            for (total, value) in totals.iter_mut().zip(row).filter(|(_, value)| !value.is_nan()) {
                *total.get_or_insert(0.0) += f64::from(*value);
            }
        }
        totals
    }
}
