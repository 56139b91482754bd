//! Lays out a table of the short summary, with one line per row. Numeric values are never truncated.

use crate::Style;
use crate::table::{Align, Table, Tone};
use crate::terminal::verdict_tone;
use crate::text::{harmless, truncate, width, wrap};
use crate::view::{TableKind, ViewRow, ViewTable, sentence_format};
use sim_kernel::internal::CompactSort;
use sim_study::internal::VERDICTS_WORST_FIRST;

/// The number of spaces between two cells, and before the first cell of a row.
const GAP: usize = 2;
/// The smallest width to which a text column may be shortened, as a percentage of the line width. If the table is still
/// too wide, a whole column is dropped.
const TEXT_WIDTH_MIN_PERCENT: usize = 45;
/// Like `TEXT_WIDTH_MIN_PERCENT`, for the services table. Its other columns matter more than the full text of a cause.
const SERVICES_TEXT_WIDTH_MIN_PERCENT: usize = 33;
/// The maximum width of a wrapped heading, as a percentage of the line.
const HEADING_WIDTH_MAX_PERCENT: usize = 30;
/// The maximum number of table columns that can fit on a line.
const COLUMNS_MAX: usize = 12;
/// In the services table, columns with at least this rank may be dropped to make space for the column that gives the
/// outage's cause. A higher rank means that a column is less important.
const DROPPABLE_COLUMN_RANK_MIN: usize = 4;
/// A heading of at most this many characters is never wrapped.
const UNWRAPPED_HEADING_WIDTH_MAX: usize = 12;

/// A table column. It holds cells only for the rows that are shown.
struct Column {
    /// The heading, as one or two lines.
    heading: Vec<String>,
    cells: Vec<String>,
    is_numeric: bool,
    rank: usize,
}

impl Column {
    fn heading_width(&self) -> usize {
        self.heading.iter().map(|line| width(line)).max().unwrap_or(0)
    }

    fn cell_width(&self) -> usize {
        self.cells.iter().map(|cell| width(cell)).max().unwrap_or(0)
    }

    fn width(&self) -> usize {
        self.heading_width().max(self.cell_width())
    }

    /// Breaks a heading that is wider than its cells into two lines.
    fn wrap_heading(&mut self, max_width: usize) {
        let heading = self.heading.join(" ");
        let min_width = self.cell_width().max(width(&heading) / 2).min(max_width);
        let two_lines = (min_width..=max_width).map(|columns| wrap(&heading, columns)).find(|lines| lines.len() <= 2);
        let lines = two_lines.unwrap_or_else(|| vec![sentence_format::elide_middle(&heading, max_width)]);
        self.heading = lines.iter().map(|line| truncate(line, max_width)).collect();
    }
}

/// Renders the `count` most important rows in their original order. A last line says how many rows were omitted.
pub(super) fn render_table(table: &ViewTable, count: usize, style: Style) -> Vec<String> {
    let mut order: Vec<usize> = (0..table.rows.len()).collect();
    order.compact_sort_by_key(|at| table.rows[*at].drop_priority);
    let hidden: Vec<&ViewRow> = order.split_off(count).into_iter().map(|at| &table.rows[at]).collect();
    order.compact_sort();
    let rows: Vec<&ViewRow> = order.into_iter().map(|at| &table.rows[at]).collect();

    let verdict_width = rows.iter().filter_map(|row| Some(row.verdict?.word().len() + GAP)).max().unwrap_or(0);
    let (mut columns, line) = (build_columns(table, &rows), style.width - verdict_width);
    if table.kind == TableKind::ServiceOutages {
        drop_minor_columns(&mut columns, line);
    }
    let is_services = table.kind == TableKind::ServiceOutages;
    let text_percent = if is_services { SERVICES_TEXT_WIDTH_MIN_PERCENT } else { TEXT_WIDTH_MIN_PERCENT };
    let columns = shrink_columns_to_fit(columns, line, line * text_percent / 100);
    let verdicts = (verdict_width > 0).then_some(Align::Left);
    let alignments = columns.iter().map(|column| if column.is_numeric { Align::Right } else { Align::Left });
    let mut grid = Table::new(&verdicts.into_iter().chain(alignments).collect::<Vec<_>>());
    let height = columns.iter().map(|column| column.heading.len()).max().unwrap_or(0);
    if height > 0 {
        let heading = |column: &Column| "\n".repeat(height - column.heading.len()) + &column.heading.join("\n");
        let headings = verdicts.map(|_| String::new()).into_iter().chain(columns.iter().map(heading));
        grid.add_row(headings.map(|heading| (Tone::Dim, heading)).collect());
    }
    for (at, row) in rows.iter().enumerate() {
        let verdict = row
            .verdict
            .map_or((Tone::Plain, String::new()), |candidate| (verdict_tone(candidate), candidate.word().to_owned()));
        let tone = if row.is_recommended { Tone::Strong } else { Tone::Plain };
        let cells = columns.iter().map(|column| (tone, column.cells[at].clone()));
        grid.add_row(verdicts.map(|_| verdict).into_iter().chain(cells).collect());
    }
    let mut lines = grid.lines(style);
    // Only a table of alternative plans says how many columns were dropped. In the other tables, the dropped columns
    // hold only minor details.
    let hidden_columns = if table.kind == TableKind::Alternatives { table.columns.len() - columns.len() } else { 0 };
    let rest = describe_omitted(&hidden, hidden_columns).map(|text| truncate(&format!("  {text}"), style.width));
    lines.extend(rest.map(|text| Tone::Dim.paint(&text, style.colour)));
    lines
}

fn build_columns(table: &ViewTable, rows: &[&ViewRow]) -> Vec<Column> {
    let column = |at: usize| {
        let source = &table.columns[at];
        let cell = |row: &&ViewRow| {
            let mark = if row.is_recommended && at == 0 { "→ " } else { "" };
            format!("{mark}{}", harmless(&row.cells[at]))
        };
        let heading = table.kind.has_headings().then(|| harmless(&source.heading));
        let cells = rows.iter().map(cell).collect();
        Column {
            heading: heading.into_iter().collect(),
            cells,
            is_numeric: source.is_numeric,
            rank: source.drop_priority,
        }
    };
    let mut candidates: Vec<usize> = (0..table.columns.len()).collect();
    candidates.compact_sort_by_key(|at| table.columns[*at].drop_priority);
    candidates.truncate(COLUMNS_MAX);
    candidates.compact_sort();
    candidates.into_iter().map(column).collect()
}

/// Drops the least important columns of the services table until the table fits in `line_width`. A cell is measured
/// only up to its first semicolon, because the rest can be cut off later.
fn drop_minor_columns(columns: &mut Vec<Column>, line_width: usize) {
    let needed = |column: &Column| {
        let cells = column.cells.iter().map(|cell| width(cell.split("; ").next().unwrap_or_default()));
        GAP + cells.fold(column.heading_width(), usize::max)
    };
    while columns.iter().map(needed).sum::<usize>() > line_width {
        let details = (1..columns.len()).filter(|at| columns[*at].rank >= DROPPABLE_COLUMN_RANK_MIN);
        let Some(last) = details.max_by_key(|at| columns[*at].rank) else { break };
        columns.remove(last);
    }
}

/// Makes the columns fit into `line` characters. The function first wraps headings, then drops the least important
/// columns, and finally shortens the text in cells to as little as `text_width`.
fn shrink_columns_to_fit(mut columns: Vec<Column>, line: usize, text_width: usize) -> Vec<Column> {
    let total = |columns: &[Column]| columns.iter().map(|column| GAP + column.width()).sum::<usize>();
    if total(&columns) <= line {
        return columns;
    }
    for column in columns
        .iter_mut()
        .filter(|candidate| candidate.heading_width() > candidate.cell_width().max(UNWRAPPED_HEADING_WIDTH_MAX))
    {
        column.wrap_heading(line * HEADING_WIDTH_MAX_PERCENT / 100);
    }
    let min_width =
        |column: &Column| GAP + if column.is_numeric { column.width() } else { column.width().min(text_width) };
    while columns.iter().map(min_width).sum::<usize>() > line {
        let Some(last) = (1..columns.len()).max_by_key(|at| columns[*at].rank) else { break };
        columns.remove(last);
    }
    // Shorten the rightmost columns first, so that the row names in the first column stay whole if possible.
    for at in (0..columns.len()).rev() {
        let (excess, column) = (total(&columns).saturating_sub(line), &mut columns[at]);
        if excess > 0 && !column.is_numeric && column.width() > text_width {
            let max_width = column.width().saturating_sub(excess).max(text_width);
            let shorten = if at == 0 { sentence_format::elide_middle } else { truncate_at_clause_boundary };
            column.cells.iter_mut().for_each(|cell| *cell = shorten(cell, max_width));
            column.heading.iter_mut().for_each(|line| *line = truncate(line, max_width));
        }
    }
    columns
}

/// Returns as many whole clauses of `text` as fit in `columns`.
fn truncate_at_clause_boundary(text: &str, columns: usize) -> String {
    let ends = text.match_indices([';', ',']).map(|(at, _)| at).filter(|at| text[at + 1..].starts_with(' '));
    // The text before a semicolon is a complete statement, so add an ellipsis only after cutting at a comma.
    let prefix = |at: usize| format!("{}{}", &text[..at], if text[at..].starts_with(',') { " …" } else { "" });
    let prefixes = ends.map(prefix).chain([text.to_owned()]);
    prefixes.rev().find(|candidate| width(candidate) <= columns).unwrap_or_else(|| truncate(text, columns))
}

/// Describes the omitted rows and columns: `and 4 more (1 missed, 3 met); 2 columns not shown`.
fn describe_omitted(rows: &[&ViewRow], columns: usize) -> Option<String> {
    let with_verdict = |verdict| {
        let count = rows.iter().filter(|row| row.verdict == Some(verdict)).count();
        (count > 0).then(|| format!("{count} {}", verdict.word()))
    };
    let verdicts: Vec<String> = VERDICTS_WORST_FIRST.into_iter().filter_map(with_verdict).collect();
    let verdicts = if verdicts.is_empty() { String::new() } else { format!(" ({})", verdicts.join(", ")) };
    let rows = (!rows.is_empty()).then(|| format!("and {} more{verdicts}", rows.len()));
    let columns =
        (columns > 0).then(|| format!("{} not shown", crate::summary::count_with_noun(columns as u64, "column")));
    rows.into_iter().chain(columns).reduce(|rows, columns| format!("{rows}; {columns}"))
}
