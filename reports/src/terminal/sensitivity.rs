//! The table of a full sensitivity analysis.

use super::{Screen, tone_of};
use crate::Report;
use crate::table::{Side, Table, Tone};
use crate::text::harmless;

/// The most objectives that get a column. The page has them all.
const OBJECTIVES: usize = 2;

impl Screen {
    /// The ends that move a figure, with the verdict at each.
    pub(super) fn sensitivity(&mut self, report: &Report) {
        let Some(sensitivity) = report.sensitivity.as_ref().filter(|sensitivity| sensitivity.is_full) else { return };
        let (detail, shown) = (sensitivity.table(), sensitivity.objectives.len().min(OBJECTIVES));
        let mut table = Table::new(&[vec![Side::Left; 2], vec![Side::Right; shown]].concat());
        table.wrap(1);
        let metrics = detail.columns[..shown].iter().map(|column| harmless(&column.name));
        table.head([String::new(), detail.heading.clone()].into_iter().chain(metrics).collect());
        for row in detail.rows.iter().filter(|row| !row.is_minor) {
            let verdict = row.outcome.map_or((Tone::Plain, String::new()), |it| (tone_of(it), it.word().to_owned()));
            let figures = row.cells.iter().take(shown).map(|cell| (Tone::Plain, cell.text.clone()));
            table.row([verdict, (Tone::Plain, harmless(&row.name))].into_iter().chain(figures).collect());
        }
        self.table(&table);
        let others = detail.rows.iter().filter(|row| row.is_minor).count();
        if others > 0 {
            self.line(Tone::Quiet, &format!("  and {others} more with little or no effect: see the report"));
        }
        self.blank();
    }
}
