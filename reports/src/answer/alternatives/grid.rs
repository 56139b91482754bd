//! Arranges a sweep of several settings as a grid. The setting with the most values gives the lines.

use crate::results::Row;
use sim_kernel::SortedSet;

pub(crate) struct SweepGrid {
    /// The setting of the lines, and those of the columns.
    pub paths: [String; 2],
    pub columns: Vec<String>,
    /// The value of each line, and the index of the sweep's row in each column.
    pub lines: Vec<(String, Vec<usize>)>,
}

impl SweepGrid {
    /// Returns `None` unless several settings vary, and every combination has a row.
    pub fn of(rows: &[Row]) -> Option<SweepGrid> {
        let first = &rows.first()?.settings;
        let count = |at: &usize| SortedSet::from_iter(rows.iter().map(|row| row.settings.get(*at))).len();
        let main = (0..first.len()).rev().max_by_key(count)?;
        let others = Vec::from_iter((0..first.len()).filter(|at| *at != main && count(at) > 1));
        let paths = [first[main].0.clone(), Vec::from_iter(others.iter().map(|at| first[*at].0.as_str())).join(", ")];
        let mut grid = SweepGrid { paths, columns: Vec::new(), lines: Vec::new() };
        for (index, row) in rows.iter().enumerate() {
            let value = |at: &usize| row.settings.get(*at).map_or("", |(_, value)| value.as_str());
            let (name, heading) = (value(&main), Vec::from_iter(others.iter().map(value)).join(", "));
            let line = grid.lines.iter().position(|it| it.0 == name).unwrap_or(grid.lines.len());
            if line == grid.lines.len() {
                grid.lines.push((name.to_owned(), Vec::new()));
            }
            if !grid.columns.contains(&heading) {
                grid.columns.push(heading.clone());
            }
            if grid.columns.get(grid.lines[line].1.len()) != Some(&heading) {
                return None;
            }
            grid.lines[line].1.push(index);
        }
        (grid.columns.len() > 1 && grid.lines.iter().all(|it| it.1.len() == grid.columns.len())).then_some(grid)
    }
}
