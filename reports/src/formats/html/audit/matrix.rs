//! The matrix of an audit: a row for each service, and a column for each incident or pair of incidents.

use crate::results::audit::{AuditData, AuditFinding, AuditedService, Harm};
use crate::results::numbers::{format_run_count, show};
use crate::results::summary::count_with_noun;
use crate::results::text::harmless;
use serde::Serialize;
use sim_kernel::CompactSort;
use sim_study::Unit;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of incidents of one kind that get a column each. If there are more, as with the rollouts of all
/// services, they share one column. Otherwise the matrix would grow quadratically with the number of services.
const COLUMNS_PER_KIND_MAX: usize = 2;

#[derive(Serialize)]
pub(super) struct Matrix {
    /// The single incidents, and then the pairs that have a finding.
    pub columns: Vec<Column>,
    pub rows: Vec<Row>,
}

#[derive(Clone, Serialize)]
pub(super) struct Column {
    pub heading: String,
    pub is_simulated: bool,
    tooltip: String,
}

#[derive(Serialize)]
pub(super) struct Row {
    pub name: String,
    pub is_public: bool,
    pub limit: String,
    pub cells: Vec<Option<Cell>>,
}

#[derive(Clone, Serialize)]
pub(super) struct Cell {
    pub severity: Severity,
    text: String,
    /// What `text` abbreviates, unless it is a downtime.
    phrase: Option<&'static str>,
    /// The index in [`AuditData::findings_by_cause`].
    finding: Option<usize>,
    pub downtime_s: f64,
}

/// How much a cell matters, in ascending order. It is also the cell's CSS class.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Severity {
    WithinLimit,
    /// A finding that does not affect the verdict.
    Listed,
    Decides,
}

pub(super) fn build_matrix(audit: &AuditData) -> Matrix {
    let mut columns = Columns::of_single_incidents(audit);
    let deciding: BTreeSet<&str> =
        audit.weaknesses.iter().filter(|weakness| weakness.decides).map(|weakness| weakness.name.as_str()).collect();
    let pauses = audit.within_limit.iter().map(|outage| {
        let time = show(Unit::Seconds, outage.downtime_s);
        let text = match outage.limit_s {
            Some(limit_s) => format!("{time} (limit {})", show(Unit::Seconds, limit_s)),
            None => time,
        };
        let cell =
            Cell { severity: Severity::WithinLimit, text, phrase: None, finding: None, downtime_s: outage.downtime_s };
        (&outage.service, std::slice::from_ref(&outage.incident), cell)
    });
    let findings = audit.findings_by_cause().enumerate().map(|(index, finding)| {
        let decides = finding.decides.unwrap_or(!finding.is_secondary && deciding.contains(finding.weakness.as_str()));
        let severity = if decides { Severity::Decides } else { Severity::Listed };
        let phrase = match finding.harm {
            Harm::Outage => None,
            // This includes what could not be judged, which need not be broken.
            Harm::Defect => Some("problem in the input"),
            harm => Some(harm.words().1),
        };
        let cell =
            Cell { severity, text: cell_text(finding), phrase, finding: Some(index), downtime_s: finding.downtime_s };
        (&finding.service, finding.incidents.as_slice(), cell)
    });
    let mut cells: BTreeMap<&str, BTreeMap<usize, Cell>> = BTreeMap::new();
    for (service, incidents, cell) in pauses.chain(findings) {
        let (row, column) = (cells.entry(service).or_default(), columns.find_or_add(incidents));
        if row.get(&column).is_none_or(|other| (cell.severity, cell.downtime_s) > (other.severity, other.downtime_s)) {
            row.insert(column, cell);
        }
    }
    let mut rows = Vec::new();
    for service in &audit.services {
        let cells = cells.remove(service.name.as_str()).unwrap_or_default();
        rows.push(build_row(&service.name, Some(service), cells, columns.list.len()));
    }
    // A workload without a downtime limit can still block an operation.
    rows.extend(cells.into_iter().map(|(name, cells)| build_row(name, None, cells, columns.list.len())));
    rows.compact_sort_by_key(|row| (Reverse(row.severity()), !row.is_public));
    Matrix { columns: columns.list, rows }
}

impl Row {
    pub fn severity(&self) -> Option<Severity> {
        self.cells.iter().flatten().map(|cell| cell.severity).max()
    }
}

fn build_row(name: &str, service: Option<&AuditedService>, mut cells: BTreeMap<usize, Cell>, width: usize) -> Row {
    Row {
        name: harmless(name),
        is_public: service.is_some_and(|service| service.is_public),
        limit: service.map_or_else(String::new, |service| show(Unit::Seconds, service.limit_s)),
        cells: (0..width).map(|column| cells.remove(&column)).collect(),
    }
}

fn cell_text(finding: &AuditFinding) -> String {
    match finding.harm {
        Harm::Outage if finding.is_unfinished => format!(">{}", show(Unit::Seconds, finding.downtime_s)),
        Harm::Outage => show(Unit::Seconds, finding.downtime_s),
        harm => harm.words().0.to_owned(),
    }
}

/// The columns, and which incidents belong to each.
#[derive(Default)]
struct Columns<'a> {
    list: Vec<Column>,
    /// The kinds whose incidents share a column.
    shared_kinds: BTreeSet<&'a str>,
    /// The index in `list` of each incident or pair, keyed by [`Columns::key`].
    indices: BTreeMap<Vec<&'a str>, usize>,
}

impl<'a> Columns<'a> {
    fn of_single_incidents(audit: &'a AuditData) -> Self {
        let mut totals: BTreeMap<&str, (usize, u32)> = BTreeMap::new();
        for incident in &audit.incidents {
            let (count, runs) = totals.entry(kind(&incident.name)).or_default();
            (*count, *runs) = (*count + 1, runs.saturating_add(incident.runs));
        }
        totals.retain(|_, (count, _)| *count > COLUMNS_PER_KIND_MAX);
        let mut columns = Columns { shared_kinds: totals.keys().copied().collect(), ..Columns::default() };
        for incident in &audit.incidents {
            let (subject, runs) = match totals.get(kind(&incident.name)) {
                Some(&(count, runs)) => (format!("the worst of {}", count_with_noun(count as u64, "incident")), runs),
                None => (harmless(&incident.title), incident.runs),
            };
            let index = columns.find_or_add(std::slice::from_ref(&incident.name));
            columns.list[index].is_simulated = runs > 0;
            let runs = if runs == 0 { "not simulated".to_owned() } else { format_run_count(runs) };
            columns.list[index].tooltip = format!("{subject}, {runs}");
        }
        columns
    }

    /// Returns an incident's column key: its kind if incidents of that kind share a column, and otherwise its name.
    fn key(&self, incident: &'a str) -> &'a str {
        if self.shared_kinds.contains(kind(incident)) { kind(incident) } else { incident }
    }

    fn find_or_add(&mut self, incidents: &'a [String]) -> usize {
        let keys: Vec<&str> = incidents.iter().map(|incident| self.key(incident)).collect();
        if let Some(index) = self.indices.get(&keys) {
            return *index;
        }
        let describe = |key: &&str| match key.split_once(':') {
            Some((kind, subject)) => format!("{}: {subject}", in_words(kind)),
            None if self.shared_kinds.contains(key) => format!("any {}", in_words(key)),
            None => in_words(key),
        };
        let heading = harmless(&keys.iter().map(describe).collect::<Vec<_>>().join(" + "));
        self.indices.insert(keys, self.list.len());
        self.list.push(Column { is_simulated: true, tooltip: heading.clone(), heading });
        self.list.len() - 1
    }
}

fn in_words(kind: &str) -> String {
    let word = |word: &str| if ["api", "dns", "nat"].contains(&word) { word.to_uppercase() } else { word.to_owned() };
    Vec::from_iter(kind.split('-').map(word)).join(" ")
}

/// Returns the part of an incident's name before its subject: `rollout` for `rollout:shop/web`.
fn kind(incident: &str) -> &str {
    incident.split_once(':').map_or(incident, |(kind, _)| kind)
}
