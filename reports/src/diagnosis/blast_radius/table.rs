//! The blast radius as a table: a few rows for the summary, and all rows for the data files.

use super::{BlastRadius, DownService};
use crate::results::numbers::{MISSING_VALUE, show};
use crate::results::summary::count_with_noun;
use crate::results::text::harmless;
use crate::results::text_table::TextTable;
use crate::results::{Cell, Column, Detail, Row};
use sim_study::Unit;

/// The maximum number of services and dependencies that the summary lists.
const SUMMARY_ROWS_MAX: usize = 6;
/// The heading of the last column.
pub(crate) const CAUSE_HEADING: &str = "cause";
/// The name and heading of each column that follows the service name.
const COLUMNS: [(&str, &str); 6] = [
    ("replicas", "replicas"),
    ("downtime", "down for"),
    ("runs_down", "in runs"),
    ("degraded", "degraded"),
    ("zones", "zone"),
    ("cause", CAUSE_HEADING),
];

impl BlastRadius {
    /// Returns a table with a row for every affected service and dependency. Rows that the short summary omits have
    /// `is_minor` set. The summary shows an aggregate row in their place, such as `3 more`.
    pub(crate) fn to_table(&self) -> Option<Detail> {
        if self.is_empty() {
            return None;
        }
        let (shown, hidden) = self.split_for_summary();
        let mut rows: Vec<Row> = shown.iter().map(|service| service.to_row(self.zones)).collect();
        if !shown.is_empty() {
            rows.extend(longest_durations_row(&format!("{} more", hidden.len()), &hidden));
            let still_up = (self.services as usize).saturating_sub(self.down.len());
            let others = longest_durations_row(
                &count_with_noun(still_up as u64, "other"),
                &self.degraded.iter().collect::<Vec<_>>(),
            );
            rows.extend(others);
        }
        let minor = hidden.into_iter().chain(&self.degraded);
        rows.extend(minor.map(|service| Row { is_minor: true, ..service.to_row(self.zones) }));
        let columns = COLUMNS.map(|(name, heading)| Column::new(name, heading)).into();
        Some(Detail { heading: "service".to_owned(), columns, rows })
    }

    /// Returns the table of services and their limits if the scenario has limits, and otherwise [`Self::to_table`].
    fn main_table(&self) -> Option<Detail> {
        self.limits.as_ref().map_or_else(|| self.to_table(), |limits| limits.to_table(self.zones))
    }

    /// Returns the main table as text, without empty columns. With `is_summary`, the result has the rows of the short
    /// summary. Otherwise it has the rows that the summary omits.
    pub(crate) fn text_table(&self, is_summary: bool) -> TextTable {
        let Some(Detail { heading, columns, mut rows }) = self.main_table() else { return TextTable::default() };
        let mut major_rows = 0;
        rows.retain(|row| {
            major_rows += usize::from(!row.is_minor);
            let fits = self.limits.is_none() || major_rows <= SUMMARY_ROWS_MAX;
            (!row.is_minor && fits) == is_summary
        });
        let used: Vec<usize> =
            (0..columns.len()).filter(|index| rows.iter().any(|row| !row.cells[*index].text.is_empty())).collect();
        let headings = std::iter::once(&heading).chain(used.iter().map(|index| &columns[*index].heading));
        let texts = |row: &Row| {
            let cells = used.iter().map(|index| &row.cells[*index].text);
            std::iter::once(&row.name).chain(cells).map(|text| harmless(text)).collect()
        };
        TextTable::of_numbers(headings, rows.iter().map(texts).collect()).with_text_in(&["zone", CAUSE_HEADING])
    }

    /// Returns the outages that the summary lists, and the remaining outages. Brief outages are never listed. Up to
    /// half of the rows are reserved for gateways and dependencies, because their outages affect other services.
    fn split_for_summary(&self) -> (Vec<&DownService>, Vec<&DownService>) {
        let all = || self.down.iter().chain(&self.dependencies);
        let long = || all().filter(|service| !service.is_brief());
        let shared = long().filter(|service| service.is_dependency() || !service.dependents.is_empty());
        let mut shown: Vec<&DownService> = shared.take(SUMMARY_ROWS_MAX / 2).collect();
        let others: Vec<_> =
            long().filter(|service| !shown.contains(service)).take(SUMMARY_ROWS_MAX - shown.len()).collect();
        shown.extend(others);
        all().partition(|service| shown.contains(service))
    }
}

impl DownService {
    /// Formats the number of runs with an outage, such as `5 of 18`. Returns `None` if the service goes down in all
    /// runs or in none.
    fn format_runs_down(&self) -> Option<String> {
        (1..self.runs).contains(&self.runs_down).then(|| format!("{} of {}", self.runs_down, self.runs))
    }

    pub(crate) fn is_dependency(&self) -> bool {
        self.workloads.is_empty()
    }

    fn to_row(&self, evaluated_zones: u32) -> Row {
        let replicas = match self.is_dependency() {
            true => Cell::words(MISSING_VALUE),
            false => Cell::figure(Unit::Count, self.replicas.into(), self.replicas.to_string()),
        };
        let runs = match self.runs_down {
            0 => Cell::default(),
            count => {
                let text = self.format_runs_down().unwrap_or_else(|| format!("all {count}"));
                Cell::figure(Unit::Share, f64::from(count) / f64::from(self.runs.max(1)), text)
            }
        };
        let letters: Vec<&str> = self.zones.iter().map(|zone| zone_letter(zone)).collect();
        let is_any = evaluated_zones > 1 && letters.len() == evaluated_zones as usize;
        let zones = if is_any { "any".to_owned() } else { letters.join(", ") };
        let cells = vec![
            replicas,
            duration_cell(self.downtime_s, self.is_unfinished),
            runs,
            duration_cell(self.degraded_s, self.is_degraded_at_end),
            Cell::words(if self.never_served { String::new() } else { zones }),
            Cell::words(self.cause_text(true)),
        ];
        let name = if self.is_dependency() { format!("dependency {}", self.name) } else { self.name.clone() };
        Row { name, cells, ..Row::default() }
    }

    pub(crate) fn cause_text(&self, counts_shorter_outages: bool) -> String {
        let not_running = self.never_served.then(|| "not running even before the fault".to_owned());
        let behind = match &self.dependents[..] {
            [] => None,
            [only] if self.is_dependency() => Some(format!("{only} calls it")),
            all if self.is_dependency() => Some(format!("{} services call it", all.len())),
            [only] => Some(format!("{only} is behind it")),
            all => Some(format!("{} services are behind it", all.len())),
        };
        let shorter = (counts_shorter_outages && self.runs_shorter > 0)
            .then(|| format!("shorter outages in {}", count_with_noun(self.runs_shorter.into(), "more run")));
        not_running.into_iter().chain(self.cause.clone()).chain(behind).chain(shorter).collect::<Vec<_>>().join("; ")
    }
}

/// Returns one table row that stands for all of `services`, with a bound on the mean times in their own rows.
/// Returns `None` if `services` is empty.
fn longest_durations_row(name: &str, services: &[&DownService]) -> Option<Row> {
    let longest = |time: fn(&DownService) -> (f64, bool)| {
        let (seconds, _) = services.iter().map(|service| time(service)).max_by(|a, b| a.0.total_cmp(&b.0))?;
        let is_unfinished = services.iter().any(|service| time(service).1);
        let cell = duration_cell(seconds, is_unfinished);
        Some(if seconds > 0.0 && !is_unfinished { Cell { text: format!("<= {}", cell.text), ..cell } } else { cell })
    };
    let mut cells = vec![Cell::default(); COLUMNS.len()];
    cells[1] = longest(|service| (service.downtime_s, service.is_unfinished))?;
    cells[3] = longest(|service| (service.degraded_s, service.is_degraded_at_end))?;
    Some(Row { name: name.to_owned(), cells, ..Row::default() })
}

pub(super) fn duration_cell(seconds: f64, is_unfinished: bool) -> Cell {
    Cell { is_unfinished, ..Cell::figure(Unit::Seconds, seconds, format_outage_duration(seconds, is_unfinished)) }
}

/// Formats an outage's duration as `6m20s`. An outage that was still ongoing when a run ended is shown as `> 50m`.
pub(crate) fn format_outage_duration(seconds: f64, is_unfinished: bool) -> String {
    format!("{}{}", if is_unfinished { "> " } else { "" }, show(Unit::Seconds, seconds))
}

/// Returns the part of a zone name after its last digit: `a` for `eu-west-1a`.
pub(super) fn zone_letter(zone: &str) -> &str {
    zone.rsplit(|letter: char| letter.is_ascii_digit()).next().filter(|rest| !rest.is_empty()).unwrap_or(zone)
}
