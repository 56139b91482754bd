//! The matrix that opens the page of an audit. It fits on one screen for any number of services: it has the incidents
//! that do the most harm, and like services share a row.

use super::matrix::{Cell, Column, Matrix, Row, Severity};
use serde::Serialize;
use sim_kernel::CompactSort;
use std::cmp::Reverse;

const ROWS_MAX: usize = 7;
const COLUMNS_MAX: usize = 7;

#[derive(Serialize)]
pub(super) struct Overview {
    columns: Vec<Column>,
    groups: Vec<Group>,
    /// The number of columns that have harm, but are left out.
    omitted: usize,
    /// The number of simulated incidents that are left out, and in which no harm was found.
    harmless: usize,
}

/// The services of one row.
#[derive(Serialize)]
struct Group {
    names: Vec<String>,
    public: usize,
    /// The limit, if the services share one.
    limit: String,
    /// The worst cell in each column, and the number of services whose cell is as severe.
    cells: Vec<Option<(Cell, usize)>>,
}

pub(super) fn build_overview(matrix: &Matrix) -> Overview {
    let rows = Vec::from_iter(&matrix.rows);
    let harm = |column: &usize| worst_cell(&rows, *column).map(|(cell, _)| (cell.severity, cell.downtime_s as u64));
    let mut shown =
        Vec::from_iter((0..matrix.columns.len()).filter(|at| matrix.columns[*at].is_simulated || harm(at).is_some()));
    shown.compact_sort_by_cached_key(|column| Reverse(harm(column)));
    let rest = shown.split_off(shown.len().min(COLUMNS_MAX));
    let (omitted, harmless): (Vec<usize>, Vec<usize>) = rest.into_iter().partition(|column| harm(column).is_some());
    Overview {
        columns: shown.iter().map(|at| matrix.columns[*at].clone()).collect(),
        groups: group_rows(&rows).iter().map(|rows| Group::of(rows, &shown)).collect(),
        omitted: omitted.len(),
        harmless: harmless.len(),
    }
}

/// Groups the services by their worst harm and by whether they are public. Rows that remain free go to single
/// services, the most harmed first.
fn group_rows<'m>(rows: &[&'m Row]) -> Vec<Vec<&'m Row>> {
    let kind = |row: &Row| (row.severity(), row.is_public && row.severity() > Some(Severity::WithinLimit));
    let longest = |row: &Row| row.cells.iter().flatten().map(|cell| (cell.severity, cell.downtime_s as u64)).max();
    let mut rows = rows.to_vec();
    rows.compact_sort_by_cached_key(|row| Reverse((kind(row), longest(row))));
    let mut groups = Vec::from_iter(rows.chunk_by(|a, b| kind(a) == kind(b)).map(<[_]>::to_vec));
    while groups.len() < ROWS_MAX
        && let Some(at) = groups.iter().position(|group| group.len() > 1)
    {
        let others = groups[at].split_off(1);
        groups.insert(at + 1, others);
    }
    groups
}

fn worst_cell(rows: &[&Row], column: usize) -> Option<(Cell, usize)> {
    let cells = rows.iter().filter_map(|row| row.cells[column].as_ref());
    let worst = cells.clone().max_by(|a, b| a.severity.cmp(&b.severity).then(a.downtime_s.total_cmp(&b.downtime_s)))?;
    Some((worst.clone(), cells.filter(|cell| cell.severity == worst.severity).count()))
}

impl Group {
    fn of(rows: &[&Row], columns: &[usize]) -> Group {
        let limit = rows.first().map(|row| &row.limit).filter(|limit| rows.iter().all(|row| row.limit == **limit));
        Group {
            names: rows.iter().map(|row| row.name.clone()).collect(),
            public: rows.iter().filter(|row| row.is_public).count(),
            limit: limit.cloned().unwrap_or_default(),
            cells: columns.iter().map(|column| worst_cell(rows, *column)).collect(),
        }
    }
}
