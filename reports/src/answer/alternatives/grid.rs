//! Arranges a sweep of several settings as a grid. The setting with the most values gives the lines.

use super::by_interest;
use crate::answer::requests::ROW_NOUN;
use crate::answer::study::format_cell;
use crate::results::short_answer::{Table, TableRow, Weight};
use crate::results::text::width;
use crate::results::{Cell, Row, StudyResult, VerdictStatus};
use sim_kernel::internal::SortedSet;

/// The characters that the cells of a line may take on a narrow terminal.
const CELLS_WIDTH_MAX: usize = 64;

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

    /// Returns the grid of the verdicts, and one for each further figure: a miss that no earlier grid shows, the cost,
    /// a requested metric, and the users' time `lost`. A figure that follows only one setting takes a sentence instead.
    pub fn screen_tables(&self, result: &StudyResult, lost: Option<(String, Vec<Cell>)>) -> Vec<Table> {
        let (rows, mut figures) = (&result.rows, Vec::new());
        let mut unexplained = Vec::from_iter(rows.iter().filter(|row| row.outcome == Some(VerdictStatus::Missed)));
        for at in by_interest(result.columns.len(), rows.iter()) {
            let before = unexplained.len();
            unexplained.retain(|row| row.cells[at].outcome != Some(VerdictStatus::Missed));
            if figures.is_empty() || unexplained.len() < before || rows[0].cells[at].wanted.is_none() {
                let cells = Vec::from_iter(rows.iter().map(|row| row.cells[at].clone()));
                figures.push((result.columns[at].heading.clone(), cells));
            }
        }
        let (mut tables, mut notes) =
            (Vec::new(), vec![format!("Rows: {}. Columns: {}.", self.paths[0], self.paths[1])]);
        for (heading, cells) in figures.into_iter().chain(lost) {
            let mut texts = Vec::from_iter(cells.iter().map(format_cell));
            if tables.is_empty() {
                for ((text, cell), row) in texts.iter_mut().zip(&cells).zip(rows) {
                    if let Some(verdict) = row.outcome {
                        *text = format!("{} {:6}", cell.brief(), verdict.word());
                    }
                }
            } else if let Some(values) = self.describe_by_one_setting(&texts) {
                notes.push(format!("{}{values}.", crate::results::sentence_format::capitalized(&heading)));
                continue;
            }
            tables.extend(self.tables_of(&heading, &texts));
        }
        if let Some(first) = tables.first_mut() {
            first.note = notes.join(" ");
        }
        tables
    }

    fn describe_by_one_setting(&self, texts: &[String]) -> Option<String> {
        let text = |at: &usize| texts[*at].as_str();
        let across = Vec::from_iter(self.lines[0].1.iter().map(text));
        let down = Vec::from_iter(self.lines.iter().map(|(_, line)| text(&line[0])));
        let is_same_down = self.lines.iter().all(|(_, line)| line.iter().map(text).eq(across.iter().copied()));
        let is_same_across = self.lines.iter().all(|(_, line)| line.iter().all(|at| text(at) == text(&line[0])));
        match (is_same_down, is_same_across) {
            (true, true) => Some(format!(": {}", texts[0])),
            (true, false) => Some(format!(", by column: {}", across.join(", "))),
            (false, true) => Some(format!(", by row: {}", down.join(", "))),
            (false, false) => None,
        }
    }

    /// A grid that is too wide continues in another table.
    fn tables_of(&self, heading: &str, texts: &[String]) -> Vec<Table> {
        let cell_width = texts.iter().chain(&self.columns).map(|it| width(it) + 2).fold(1, usize::max);
        let mut tables = Vec::new();
        for part in Vec::from_iter(0..self.columns.len()).chunks((CELLS_WIDTH_MAX / cell_width).max(1)) {
            let mut table = Table::new(ROW_NOUN, &[heading], 0..0, Vec::new());
            table.columns.extend(part.iter().map(|at| (self.columns[*at].clone(), true)));
            for (name, line) in &self.lines {
                let cells = [name].into_iter().chain(part.iter().map(|at| &texts[line[*at]]));
                table.rows.push(TableRow::new(None, Weight::Essential, cells.cloned().collect()));
            }
            tables.push(table);
        }
        tables
    }
}
