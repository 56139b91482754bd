//! The terminal table that compares measured values with simulated ones.

use super::{Style, TerminalBuffer};
use crate::diagnosis::fit::{Fit, FitRow, Quality};
use crate::formats::table::{Align, Table, Tone};
use crate::results::summary::count_with_noun;

/// The maximum number of workloads for which a run's detailed summary compares measured and simulated values. The HTML
/// report lists all workloads.
pub(super) const RUN_SUMMARY_ROWS_MAX: usize = 6;

impl Fit {
    /// Renders the comparison of measured and simulated values for a terminal, with at most `rows` workloads. `overflow_hint` is
    /// the hint that says where to find the remaining workloads. Lines end with `\n`.
    pub fn to_text(&self, style: Style, rows: usize, overflow_hint: &str) -> String {
        let mut screen = TerminalBuffer::new(style);
        screen.write_fit_table(self, rows, overflow_hint);
        if !self.workloads.is_empty() {
            screen.write_footnotes(&[self.describe_comparison_method()]);
        }
        screen.text
    }
}

impl TerminalBuffer {
    pub(super) fn write_fit_table(&mut self, fit: &Fit, max_rows: usize, overflow_hint: &str) {
        let all = fit.display_table();
        self.write_paragraph(Tone::Strong, 0, &all.summary);
        let (shown, others) = all.rows.split_at(max_rows.min(all.rows.len()));
        if shown.is_empty() {
            return;
        }
        let mut table = Table::new(&[vec![Align::Left], vec![Align::Right; all.columns.len()]].concat());
        table.set_header(std::iter::once(all.heading).chain(all.columns).map(str::to_owned).collect());
        for row in shown {
            let cells = row.cells.iter().map(|(text, quality)| (tone_of_quality(*quality), text.clone()));
            table.add_row(std::iter::once((Tone::Plain, row.workload.clone())).chain(cells).collect());
        }
        for (lines, row) in table.rows(self.style).into_iter().zip(std::iter::once(None).chain(shown.iter().map(Some)))
        {
            self.text.extend(lines.into_iter().map(|line| line + "\n"));
            row.into_iter().for_each(|row| self.write_paragraph(tone_of_quality(row.fit), 4, &row.remark));
        }
        if !others.is_empty() {
            self.write_paragraph(Tone::Dim, 2, &format!("and {}: {overflow_hint}", describe_omitted(others)));
        }
    }
}

/// Describes the omitted rows: `380 more workloads, 12 with a poor fit`.
fn describe_omitted(rows: &[FitRow]) -> String {
    let more = count_with_noun(rows.len() as u64, "more workload");
    match rows.iter().filter(|row| row.fit == Quality::Poor).count() {
        0 => more,
        poor => format!("{more}, {poor} with a poor fit"),
    }
}

fn tone_of_quality(quality: Quality) -> Tone {
    match quality {
        Quality::Good => Tone::Plain,
        Quality::Inconclusive => Tone::Warning,
        Quality::Poor => Tone::Bad,
    }
}
