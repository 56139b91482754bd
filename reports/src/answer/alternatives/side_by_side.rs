//! The one table that answers a comparison: each alternative's verdict, time lost, p99, recovery and cost.
//!
//! The page has every column. A terminal has those that fit into 80 characters, and any other miss below the table.

use super::{MONTHLY_COST_METRIC, RESIZED, RESIZED_LABEL, UNCHANGED, month, short_heading};
use crate::answer::cost::{cost_item_heading, monthly_cost_items};
use crate::answer::requests::audience::{Audience, Side, request_metric};
use crate::answer::requests::comparison::cost_after;
use crate::answer::requests::{NO_PERCENTILE, NO_PERCENTILE_NOTE, UNFINISHED_NOTE};
use crate::answer::study::format_cell;
use crate::diagnosis::Report;
use crate::diagnosis::blast_radius::BlastRadius;
use crate::diagnosis::verdict::limits::{RECOVERY, is_limit, judged_metric};
use crate::results::comparison::{Comparison, VARIANT_NOUN};
use crate::results::numbers::MISSING_VALUE;
use crate::results::short_answer::{Place, Table, TableRow, format_names};
use crate::results::summary::find_estimate;
use crate::results::text::{two_line_width, width, wrap};
use crate::results::{Cell, Column, Detail, Difference, Row, StudyResult, VerdictStatus};
use sim_eks::measures::requests::{RequestMetric, Requester};
use sim_eks::record::{HarmKind, RunPhase, SERVICE_RECOVERY, SERVICES_OVER_LIMIT};
use sim_kernel::CompactSort;
use sim_study::Objective;

/// The characters of a narrow terminal that the verdicts leave, and the gap before each column.
const SCREEN_WIDTH: usize = 72;
const GAP: usize = 2;
/// The width at which a name wraps between its words, and beyond which it gets a line of its own.
const NAME_WIDTHS: [usize; 2] = [16, 30];
const COST_AFTER: &str = "usd_a_month_after";
const GROWTH: &str = "workload.growth";

/// How much a terminal needs a column, from most to least.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Need {
    Always,
    /// If it does not fit, the figures that are not met follow the table.
    ColumnOrNote,
    IfItFits,
    /// It has no figure, but the stored table keeps it.
    Never,
}

struct Figure {
    column: Column,
    /// The heading in the answer, which leaves the target to `Judged`.
    heading: String,
    /// A cell for each alternative.
    cells: Vec<Cell>,
    need: Need,
}

/// The columns chosen so far, and what they are chosen from.
struct Figures<'a> {
    sides: &'a [Side<'a>],
    objectives: &'a [Objective],
    choices: &'a StudyResult,
    chosen: Vec<Figure>,
}

impl Report {
    /// Returns the comparison, and its table for the first screen. `choices` has the base plan and the variants of
    /// `order`, and `metrics` are those that the scenario is about, the most telling first.
    pub(crate) fn side_by_side(
        &self,
        order: &[usize],
        choices: &StudyResult,
        recommended: Option<usize>,
        metrics: &[&str],
    ) -> (Comparison, Table) {
        let no_outages = BlastRadius::default();
        let sides = self.sides(order, &no_outages);
        let audience = Audience::of(&sides);
        let mut figures = Figures { sides: &sides, objectives: &self.plan.objectives, choices, chosen: Vec::new() };
        let mut notes = Vec::from_iter(audience.as_ref().map(|it| figures.add_requests(it)));
        figures.add_recovery();
        figures.add_metrics(metrics);
        figures.add_other_objectives();
        figures.add_costs();
        if self.plan.has_traffic()
            && figures.chosen.iter().any(|it| it.column.name == COST_AFTER && it.need != Need::IfItFits)
        {
            notes.push("The cost afterward leaves out what the requests cost.".to_owned());
        }

        let mut table = Detail { heading: choices.heading.clone(), ..Detail::default() };
        table.columns.extend(figures.chosen.iter().map(|it| it.column.clone()));
        for (at, (row, side)) in choices.rows.iter().zip(&sides).enumerate() {
            let cells = Vec::from_iter(figures.chosen.iter().map(|it| it.cells[at].clone()));
            for (cell, column) in cells.iter().zip(&table.columns) {
                if cell.difference.as_ref().is_some_and(Difference::has_survivor_bias_remark) {
                    notes.push(format!("With {}, {}: {}.", side.label, column.heading, cell.display_text()));
                }
            }
            table.rows.push(Row {
                name: side.name.to_owned(),
                cells,
                is_chosen: recommended == Some(at),
                ..row.clone()
            });
        }
        let note = notes.join(" ");
        let on_screen = screen_table(&table, &sides, &figures.chosen, notes);
        let overlays = audience.map(|it| it.overlays()).unwrap_or_default();
        (Comparison { table, note, costs: cost_items(&sides), overlays }, on_screen)
    }

    /// Returns what an answer calls a row.
    pub(crate) fn label_of_row<'a>(&'a self, name: &'a str) -> &'a str {
        if name == RESIZED { RESIZED_LABEL } else { self.variant_label(name) }
    }

    /// Returns the base plan and the variants of `order`. An old record has `no_outages` for its variants.
    pub(crate) fn sides<'a>(&'a self, order: &[usize], no_outages: &'a BlastRadius) -> Vec<Side<'a>> {
        let name = if self.plan.base == UNCHANGED { "today" } else { &self.plan.base };
        let mut sides = vec![Side {
            name,
            label: self.label_of_row(name),
            spec: self.spec(),
            findings: &self.findings,
            radius: &self.blast_radius,
        }];
        for &index in order {
            sides.push(Side {
                name: &self.variants[index].name,
                label: self.label_of_row(&self.variants[index].name),
                spec: self.variant_specs().nth(index).unwrap_or(self.spec()),
                findings: &self.variants[index].findings,
                radius: self.variant_blast_radii.get(index).unwrap_or(no_outages),
            });
        }
        sides
    }
}

impl Figures<'_> {
    /// Adds a column, unless it is there already or has no figure.
    fn push(&mut self, column: Column, cells: Vec<Cell>, need: Need) {
        let heading = column.heading.clone();
        self.push_with_heading(column, heading, cells, need);
    }

    fn push_with_heading(&mut self, column: Column, heading: String, cells: Vec<Cell>, need: Need) {
        let is_known =
            self.chosen.iter().any(|it| it.column.name == column.name && it.cells[0].wanted == cells[0].wanted);
        if !is_known && cells.iter().any(|cell| cell.text != MISSING_VALUE) {
            self.chosen.push(Figure { column, heading, cells, need });
        }
    }

    /// Adds a column of `choices`. A `label` stands for the name of an objective's metric.
    fn push_choice(&mut self, at: usize, label: Option<&str>, need: Need) {
        let mut column = self.choices.columns[at].clone();
        if let Some(label) = label {
            column.heading = format!("{label} {}", self.objectives[at].text);
        }
        let heading = match (label, self.objectives.get(at)) {
            (Some(label), _) => label.to_owned(),
            (None, Some(objective)) => short_heading(objective),
            (None, None) => column.heading.clone(),
        };
        self.push_with_heading(
            column,
            heading,
            self.choices.rows.iter().map(|row| row.cells[at].clone()).collect(),
            need,
        );
    }

    fn measured(&self, metric: &str) -> Vec<Cell> {
        self.sides.iter().map(|it| Cell::measured(it.findings, judged_metric(metric, it.findings))).collect()
    }

    /// Adds the time lost and the p99, and returns the sentences that say whose they are.
    fn add_requests(&mut self, audience: &Audience<'_>) -> String {
        use RequestMetric::{Latency, Served, TimeLost, TimeSlow};
        let is_judged = |objective| matches!(request_metric(objective, self.sides[0].findings), Some((whose, Served)) if audience.is_same_as(whose));
        if audience.is_about_api && !self.objectives.iter().any(is_judged) {
            self.push(Column::new("served", "requests served"), audience.cells(Served), Need::IfItFits);
        }
        self.push(Column::new("time_lost", "time lost"), audience.cells(TimeLost), Need::Always);
        let slow = audience.cells(TimeSlow);
        if audience.is_about_api || differ_much(&slow) {
            self.push(Column::new("time_slow", "time slow"), slow, Need::IfItFits);
        }
        let mut has_target = false;
        for (at, objective) in self.objectives.iter().enumerate() {
            if let Some((whose, Latency(99, phase))) = request_metric(objective, self.sides[0].findings)
                && audience.is_api() == matches!(whose, Requester::Class(_) | Requester::Client(_))
            {
                let label = audience.is_same_as(whose).then_some(p99_column(phase).heading);
                self.push_choice(at, label.as_deref(), if has_target { Need::ColumnOrNote } else { Need::Always });
                has_target = true;
            }
        }
        if !has_target {
            // The users' latency during an incident mostly repeats their time lost.
            let minor = Some(if audience.is_api() { RunPhase::Before } else { RunPhase::During });
            for phase in [None, Some(RunPhase::Before), Some(RunPhase::During)] {
                let need = if phase == minor { Need::IfItFits } else { Need::Always };
                let cells = audience.cells(Latency(99, phase));
                let has_figure = cells.iter().any(|cell| cell.text != NO_PERCENTILE);
                self.push(p99_column(phase), cells, if has_figure { need } else { Need::Never });
            }
        }
        audience.legend(!has_target)
    }

    /// Adds the time to recover or to scale out.
    fn add_recovery(&mut self) {
        for (metrics, label) in
            [(&[RECOVERY, SERVICE_RECOVERY][..], "replicas back after"), (&[GROWTH][..], "scale-out time")]
        {
            let cells = self.measured(metrics[0]);
            if let Some(at) = self.objectives.iter().position(|it| metrics.contains(&it.measure.as_str())) {
                self.push_choice(at, Some(label), Need::Always);
            } else if cells.iter().any(|cell| cell.is_unfinished || cell.value > Some(0.0)) {
                let need = if metrics[0] == GROWTH { Need::IfItFits } else { Need::Always };
                self.push(Column::new(metrics[0], label), cells, need);
            }
        }
    }

    fn add_metrics(&mut self, metrics: &[&str]) {
        for (rank, metric) in metrics.iter().enumerate() {
            let need = if rank == 0 { Need::Always } else { Need::IfItFits };
            match self.objectives.iter().position(|it| it.measure == *metric) {
                Some(at) if self.decides_a_row(at) => self.push_choice(at, None, need.min(Need::ColumnOrNote)),
                Some(at) => self.push_choice(at, None, need),
                None => {
                    let heading = crate::answer::headline::metric_display_name(metric);
                    self.push(Column::new(*metric, heading), self.measured(metric), need);
                }
            }
        }
    }

    /// Adds the objectives that a row does not meet, and those in which the rows clearly differ.
    fn add_other_objectives(&mut self) {
        for (at, objective) in self.objectives.iter().enumerate() {
            let mut differences = self.choices.rows.iter().filter_map(|row| row.cells[at].difference.as_ref());
            if self.decides_a_row(at) {
                self.push_choice(at, None, Need::ColumnOrNote);
            } else if !is_limit(objective) && differences.any(|it| it.is_significant) {
                self.push_choice(at, None, Need::IfItFits);
            }
        }
    }

    fn decides_a_row(&self, objective: usize) -> bool {
        let is_rare = HarmKind::is_rare(&self.objectives[objective].measure);
        self.choices.rows.iter().any(|row| {
            let cell = &row.cells[objective];
            let is_open = [row.outcome, cell.outcome] == [Some(VerdictStatus::Open); 2];
            cell.outcome == Some(VerdictStatus::Missed) || is_open && !(is_rare && cell.value == Some(0.0))
        })
    }

    fn add_costs(&mut self) {
        self.push_choice(self.objectives.len(), None, Need::Always);
        let (cells, changes): (Vec<_>, Vec<_>) = self.sides.iter().map(|it| cost_after(it.findings)).unzip();
        if changes.contains(&true) {
            // After a fault alone, the bill differs only by the nodes that are still being replaced.
            let is_planned = self.sides.iter().any(|it| it.spec.steps().any(|step| !step.is_fault()));
            let need = if is_planned { Need::ColumnOrNote } else { Need::IfItFits };
            self.push(Column::new(COST_AFTER, "monthly cost afterward"), cells, need);
        }
    }
}

/// Returns whether the longest of some times is at least twice the shortest, and a minute longer. Both margins are assumed.
fn differ_much(times: &[Cell]) -> bool {
    let seconds = || times.iter().filter_map(|cell| cell.value);
    let (shortest, longest) = (seconds().fold(f64::MAX, f64::min), seconds().fold(0.0, f64::max));
    longest >= 2.0 * shortest && longest >= shortest + 60.0
}

fn p99_column(phase: Option<RunPhase>) -> Column {
    match phase {
        None => Column::new("p99", "p99 latency"),
        Some(RunPhase::Before) => Column::new("p99_before", "p99 before"),
        Some(RunPhase::During) => Column::new("p99_during", "p99 during"),
        Some(_) => Column::new("p99_after", "p99 after"),
    }
}

impl Figure {
    fn text(&self, row: usize) -> String {
        format_cell(&Cell { difference: None, ..self.cells[row].clone() })
    }

    fn screen_width(&self) -> usize {
        let cells = (0..self.cells.len()).map(|row| width(&self.text(row)));
        GAP + cells.fold(two_line_width(&self.heading), usize::max)
    }

    /// Returns whether this is the chance of a long outage, and the `shown` columns already mark each row that misses it.
    fn repeats_misses_of(&self, shown: &[usize], figures: &[Figure]) -> bool {
        let is_marked =
            |row: usize| shown.iter().any(|at| figures[*at].cells[row].outcome == Some(VerdictStatus::Missed));
        let is_met = |row: usize| self.cells[row].outcome == Some(VerdictStatus::Met);
        self.column.name == SERVICES_OVER_LIMIT && (0..self.cells.len()).all(|row| is_met(row) || is_marked(row))
    }

    /// Returns a sentence with the figures that are not met.
    fn as_note(&self, sides: &[Side<'_>]) -> Option<String> {
        let unmet = Vec::from_iter((0..sides.len()).filter(|at| self.cells[*at].outcome != Some(VerdictStatus::Met)));
        let (first, is_target) = (self.cells[*unmet.first()?].brief(), self.cells[0].outcome.is_some());
        let figures = match self.cells.iter().all(|cell| cell.brief() == first) {
            true => format!("{first} in every row"),
            false => format_names(&Vec::from_iter(
                unmet.iter().map(|at| format!("{} with {}", self.cells[*at].brief(), sides[*at].label)),
            )),
        };
        let is_missed = unmet.iter().all(|at| self.cells[*at].outcome == Some(VerdictStatus::Missed));
        Some(match is_target {
            true => format!(
                "A further target is {}: \"{}\" is {figures}.",
                if is_missed { "missed" } else { "not shown to be met" },
                self.heading
            ),
            false => format!("The {} is {figures}.", self.heading),
        })
    }
}

fn longest_word(text: &str) -> usize {
    wrap(text, 0).iter().map(|word| width(word)).max().unwrap_or(0)
}

fn screen_table(all: &Detail, sides: &[Side<'_>], figures: &[Figure], mut legend: Vec<String>) -> Table {
    let (mut table, mut used) = (Table::new(VARIANT_NOUN, &[""], 0..0, Vec::new()), 0);
    for (row, side) in all.rows.iter().zip(sides) {
        let line = TableRow {
            is_chosen: row.is_chosen,
            ..TableRow::new(row.outcome, Place::Answer, vec![side.label.to_owned()])
        };
        let name = line.text(0);
        let unbroken = longest_word(side.label) + width(&name).saturating_sub(width(side.label));
        used = used.max(GAP + width(&name).min(NAME_WIDTHS[0]).max(unbroken).min(NAME_WIDTHS[1]));
        table.rows.push(line);
    }
    let (mut by_need, mut shown, mut notes) = (Vec::from_iter(0..figures.len()), Vec::new(), Vec::new());
    by_need.compact_sort_by_key(|at| figures[*at].need);
    for at in by_need.into_iter().filter(|at| figures[*at].need != Need::Never) {
        let figure = &figures[at];
        if figure.need == Need::Always || used + figure.screen_width() <= SCREEN_WIDTH {
            used += figure.screen_width();
            shown.push(at);
        } else if figure.need == Need::ColumnOrNote && !figure.repeats_misses_of(&shown, figures) {
            notes.extend(figure.as_note(sides));
        }
    }
    shown.compact_sort();
    for at in shown {
        table.columns.push((figures[at].heading.clone(), true));
        for (index, row) in table.rows.iter_mut().enumerate() {
            row.cells.push(figures[at].text(index));
        }
    }
    if table.rows.iter().flat_map(|row| &row.cells).any(|cell| cell == NO_PERCENTILE) {
        legend.push(NO_PERCENTILE_NOTE.to_owned());
    }
    if table.rows.iter().flat_map(|row| row.cells.iter().skip(1)).any(|cell| cell.contains("> ")) {
        legend.push(UNFINISHED_NOTE.to_owned());
    }
    Table { note: [notes, legend].concat().join(" "), ..table }
}

/// Itemizes the monthly bills. The items that are the same in all of them share a column.
fn cost_items(sides: &[Side<'_>]) -> Detail {
    let mut items: Vec<(Column, Vec<Option<f64>>)> = Vec::new();
    let mut rest = Vec::from_iter(sides.iter().map(|it| month(it.findings)));
    // Idle capacity is a part of the instances' cost.
    for (item, estimate) in sides.iter().flat_map(|it| monthly_cost_items(it.findings)) {
        if ["idle", "end"].contains(&item) || items.iter().any(|(column, _)| column.name == estimate.name) {
            continue;
        }
        let found = sides.iter().map(|it| find_estimate(&it.findings.total, &estimate.name));
        let amounts = Vec::from_iter(found.map(|it| it.map_or(Some(0.0), |it| it.mean)));
        if amounts.iter().any(|usd| usd.zip(amounts[0]).map_or(*usd != amounts[0], |(a, b)| (a - b).abs() >= 0.5)) {
            for (rest, usd) in rest.iter_mut().zip(&amounts) {
                *rest = rest.zip(*usd).map(|(rest, usd)| rest - usd);
            }
            items.push((Column::new(&estimate.name, cost_item_heading(item)), amounts));
        }
    }
    if items.is_empty() {
        return Detail::default();
    }
    items.push((Column::new("other", "all other items"), rest));
    items.push((Column::new(MONTHLY_COST_METRIC, "total"), sides.iter().map(|it| month(it.findings)).collect()));
    let mut table = Detail { heading: "monthly cost".to_owned(), ..Detail::default() };
    table.rows.extend(sides.iter().map(|it| Row { name: it.name.to_owned(), ..Row::default() }));
    for (column, amounts) in items {
        table.columns.push(column);
        for (row, usd) in table.rows.iter_mut().zip(&amounts) {
            let difference = usd.zip(amounts[0]).map(|(usd, first)| Difference::usd(usd - first));
            let cell = usd.map_or_else(|| Cell::words("no known price"), |usd| Cell::usd(usd.max(0.0)));
            row.cells.push(Cell { difference: difference.filter(|it| it.is_significant), ..cell });
        }
    }
    table
}
