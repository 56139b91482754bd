//! The HTML report of a study, such as a parameter sweep. Its evidence is the full tables, and any further charts.

use super::charts::NARROW_CHART_SIZE;
use super::{audit, comparison, frame, picture, render_template, sweep_selectors};
use crate::answer::alternatives::sweep_table::varied_settings;
use crate::formats::chart::{Gantt, render_inline_gantt};
use crate::formats::drill_timeline;
use crate::results::audit::AuditData;
use crate::results::benchmark::Figures;
use crate::results::comparison::Comparison;
use crate::results::diagram::Diagram;
use crate::results::study_result::BorrowedTable;
use crate::results::text::harmless;
use crate::results::{Cell, Row, StudyResult};
use serde::Serialize;
use sim_study::VerdictStatus;

/// The fewest points of a curve that is worth a chart.
const TREND_POINTS_MIN: usize = 3;

#[derive(Serialize)]
struct StudyPage {
    /// The title of each chart, and its SVG for wide and for narrow screens.
    charts: Vec<(String, String, String)>,
    tables: Vec<Table>,
    /// Whether the page is a report to be printed, with its charts.
    is_report: bool,
    /// The causes and fixes in each scenario of a benchmark.
    causes: Vec<(String, Vec<String>)>,
}

#[derive(Serialize)]
struct Table {
    heading: String,
    is_printed: bool,
    has_verdicts: bool,
    /// The heading of each column, with a flag that is true if the column is numeric.
    columns: Vec<(String, bool)>,
    rows: Vec<TableRow>,
}

#[derive(Serialize)]
struct TableRow {
    name: String,
    verdict: &'static str,
    is_chosen: bool,
    is_minor: bool,
    cells: Vec<TableCell>,
    remarks: Vec<String>,
}

#[derive(Serialize)]
struct TableCell {
    text: String,
    verdict: &'static str,
    difference: String,
}

impl StudyResult {
    /// Renders the result as a single HTML page that works offline.
    pub fn to_html(&self) -> String {
        let (answer, audit) = (self.view().0, AuditData::of(self));
        let (picture, evidence) = match &audit {
            Some(audit) => audit::render_audit(audit, answer.verdict),
            None if self.is_scorecard() => render_benchmark(self),
            None => {
                let compared = Comparison::of(self);
                let picture = compared.as_ref().and_then(|it| picture::render_comparison(it, answer.verdict));
                let picture = picture.or_else(|| picture::render(self)).or_else(|| render_drill(self));
                let selectors = sweep_selectors::render(self).unwrap_or_default();
                let overlays = compared.as_ref().map(comparison::render).unwrap_or_default();
                (selectors + &picture.unwrap_or_default(), overlays + &StudyPage::of(self).render())
            }
        };
        let page = frame::Page {
            title: if self.study == "size" {
                "How many nodes does the cluster need?".to_owned()
            } else {
                self.title.clone()
            },
            subject: self.study.clone(),
            program: self.program.clone(),
            cluster: self.scope().description,
            // An audit's first note lists what it does not cover.
            notes: self
                .notes
                .iter()
                .skip(usize::from(audit.is_some()))
                .filter(|note| !note.starts_with(crate::answer::alternatives::OTHER_METRICS_NOTE))
                .cloned()
                .chain(self.omitted_warnings())
                .collect(),
            not_covered: audit.map_or_else(|| answer.not_covered.clone(), |audit| audit.not_covered),
            seed: self.seed.to_string(),
            fixes: self
                .details
                .iter()
                .find(|it| it.heading == crate::results::audit::FIX_TABLE)
                .and_then(frame::fixes_table),
            is_about_api_load: self.has_breaking_points(),
            data_file: "result.json",
            command: self.command.clone(),
            ..frame::Page::default()
        };
        frame::render(&page, &answer, &picture, &evidence, "")
    }
}

fn render_drill(result: &StudyResult) -> Option<String> {
    let chart = drill_timeline::chart(result)?;
    let wide = render_inline_gantt(&chart, false);
    let narrow = render_inline_gantt(&Gantt { width: NARROW_CHART_SIZE[0], ..chart }, false);
    Some(opening_chart(&wide, &narrow))
}

fn opening_chart(wide: &str, narrow: &str) -> String {
    let figure = format!(r#"<figure><div class="wide">{wide}</div><div class="narrow">{narrow}</div></figure>"#);
    format!(r#"<section id="picture" class="picture">{figure}</section>"#)
}

/// Returns the pictures and the evidence of a benchmark.
fn render_benchmark(result: &StudyResult) -> (String, String) {
    let mut page = StudyPage { is_report: true, ..StudyPage::of(result) };
    for (index, table) in page.tables.iter_mut().enumerate() {
        // The scorecard has the first table, and the figures of the other ones that have a column for each architecture.
        let is_text = table.columns.iter().all(|(_, is_numeric)| !is_numeric);
        table.is_printed = index > 0 && (is_text || result.has_breaking_points());
        table.rows.iter_mut().for_each(|row| row.is_minor = false);
    }
    let Some((figures, verdicts)) = Figures::of(result).zip(result.tables().next()) else {
        return (picture::render(result).unwrap_or_default(), page.render());
    };
    for row in verdicts.rows {
        page.causes
            .push((harmless(&row.name), verdicts.cell_explanations(row).iter().map(|it| harmless(it)).collect()));
    }
    page.causes.retain(|(_, causes)| !causes.is_empty());
    let mut charts = std::mem::take(&mut page.charts).into_iter();
    let opening = charts.next().map(|(_, wide, narrow)| opening_chart(&wide, &narrow)).unwrap_or_default();
    page.charts = charts.collect();
    (opening, picture::render_figures(result, &figures).unwrap_or_default() + &page.render())
}

/// The titles of the charts of latency and availability, which the pages of `size` and `headroom` show.
pub const USER_CHARTS: [&str; 2] =
    ["Latency p99 of users' served requests", "Share of users' requests that are served"];

impl StudyPage {
    fn of(result: &StudyResult) -> StudyPage {
        let charts = result.pictures.iter().filter(|chart| adds_to_picture(result, chart));
        let charts = charts.map(|chart| with_choice_marked(result, chart.clone()));
        StudyPage {
            charts: charts.map(|chart| (harmless(chart.title()), chart.inline_svg(), chart.narrow_svg())).collect(),
            tables: result.for_display().tables().map(build_table).collect(),
            is_report: false,
            causes: Vec::new(),
        }
    }

    fn render(&self) -> String {
        render_template("study.html", include_str!("../../../templates/study.html"), self)
    }
}

/// Marks the architecture that a benchmark chooses.
fn with_choice_marked(result: &StudyResult, mut chart: Diagram) -> Diagram {
    if let Diagram::Scatter(scatter) = &mut chart {
        for dot in scatter.curves.iter_mut().flat_map(|curve| &mut curve.dots) {
            dot.label = picture::with_choice_marked(result, &dot.label);
        }
    }
    chart
}

/// Returns whether a chart has too few points to show a trend, or the same value in all.
fn lacks_content(chart: &Diagram) -> bool {
    let Diagram::Scatter(scatter) = chart else { return false };
    let values = Vec::from_iter(scatter.curves.iter().map(|it| Vec::from_iter(it.dots.iter().filter_map(|dot| dot.y))));
    values.iter().all(|it| it.len() < TREND_POINTS_MIN) || values.concat().windows(2).all(|pair| pair[0] == pair[1])
}

/// Returns whether a stored chart says more than the opening picture. `plots/` has all of them.
fn adds_to_picture(result: &StudyResult, chart: &Diagram) -> bool {
    match result.study.as_str() {
        "benchmark" => matches!(chart, Diagram::Scatter(_)),
        _ if lacks_content(chart) => false,
        // The grid at the top has every combination.
        "sweep" if varied_settings(result).len() > 2 => false,
        _ if USER_CHARTS.contains(&chart.title()) => true,
        "advise" | "compare" | "size" => false,
        // Without a measured client, the charts show an assumed load that the study does not judge.
        "headroom" => result.named.get("headroom").is_some_and(|data| !data["busiest_client"].is_null()),
        _ => true,
    }
}

fn build_table(table_ref: BorrowedTable<'_>) -> Table {
    let line = |row: &Row| TableRow {
        name: harmless(&row.name),
        verdict: verdict_label(row.outcome),
        is_chosen: row.is_chosen,
        is_minor: row.is_minor,
        cells: row.cells.iter().take(table_ref.columns.len()).map(table_cell).collect(),
        remarks: row.why.iter().chain(&table_ref.cell_explanations(row)).map(|remark| harmless(remark)).collect(),
    };
    Table {
        heading: harmless(table_ref.heading),
        is_printed: false,
        has_verdicts: table_ref.has_verdicts(),
        columns: table_ref
            .columns
            .iter()
            .enumerate()
            .map(|(index, column)| (harmless(&column.heading), !table_ref.is_text_column(index)))
            .collect(),
        rows: table_ref.rows.iter().map(line).collect(),
    }
}

fn table_cell(cell: &Cell) -> TableCell {
    TableCell {
        text: harmless(&format!("{}{}", cell.verdict_symbol(), cell.text)),
        verdict: verdict_label(cell.outcome),
        difference: cell.difference.as_ref().map_or_else(String::new, |difference| harmless(&difference.text)),
    }
}

fn verdict_label(verdict: Option<VerdictStatus>) -> &'static str {
    verdict.map_or("", VerdictStatus::word)
}
