//! The terminal table for a sensitivity analysis that tested all assumptions.

use super::{TerminalBuffer, verdict_tone};
use crate::diagnosis::Report;
use crate::formats::table::{Align, Table, Tone};
use crate::results::text::harmless;

/// The maximum number of objectives that get a column. The HTML report has all of them.
const OBJECTIVE_COLUMNS_MAX: usize = 2;

impl TerminalBuffer {
    /// Writes a table with the verdict at the lower and upper bound of each assumption's plausible range. A bound that
    /// has little effect gets no row. A line below the table says how many such bounds there are.
    pub(super) fn write_sensitivity(&mut self, report: &Report) {
        let Some(sensitivity) = report.sensitivity.as_ref().filter(|sensitivity| sensitivity.is_full) else { return };
        let (detail, shown) = (sensitivity.table(), sensitivity.objectives.len().min(OBJECTIVE_COLUMNS_MAX));
        let mut table = Table::new(&[vec![Align::Left; 2], vec![Align::Right; shown]].concat());
        let metrics = detail.columns[..shown].iter().map(|column| harmless(&column.name));
        table.set_header([String::new(), detail.heading.clone()].into_iter().chain(metrics).collect());
        for row in detail.rows.iter().filter(|row| !row.is_minor) {
            let verdict = row
                .outcome
                .map_or((Tone::Plain, String::new()), |outcome| (verdict_tone(outcome), outcome.word().to_owned()));
            let values = row.cells.iter().take(shown).map(|cell| (Tone::Plain, cell.text.clone()));
            table.add_row([verdict, (Tone::Plain, harmless(&row.name))].into_iter().chain(values).collect());
        }
        self.write_table(&table);
        let others = detail.rows.iter().filter(|row| row.is_minor).count();
        if others > 0 {
            self.write_line(Tone::Dim, &format!("  and {others} more with little or no effect: see the report"));
        }
        self.write_newline();
    }
}
