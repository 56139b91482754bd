//! Compares the milestones of a drill (a failure test on a real cluster) with the simulated ones. This module defines
//! their format in `result.json`, and draws their timeline chart.

use crate::diagnosis::blast_radius::format_outage_duration;
use crate::formats::chart::{BarStyle, Gantt, GanttBar, GanttRow};
use crate::results::StudyResult;
use crate::results::text::{harmless, truncate, width};
use serde::{Deserialize, Serialize};

/// The width of the milestone names in the terminal chart, and the total width of a row's labels, in columns.
const NAME_WIDTH: usize = 21;
const LABELS_WIDTH: usize = NAME_WIDTH + 24;

/// The lowest, median and highest value over the runs, in seconds.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct MedianAndRange {
    /// The lowest value.
    pub low: f64,
    /// The median.
    pub median: f64,
    /// The highest value.
    pub high: f64,
}

/// How a stage of a drill compares with the simulation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Agreement {
    /// The duration is within the range of the runs.
    Agrees,
    /// The duration is outside the range of the runs, but by so little that chance can explain the difference.
    Close,
    /// The drill took longer.
    Slower,
    /// The drill took less time.
    Faster,
    /// No run reaches the milestone.
    OnlyObserved,
    /// Every run reaches the milestone, and the drill did not.
    OnlyPredicted,
    /// Some runs do not reach the milestone, and neither did the drill.
    InSomeRuns,
    /// The time of the fault was estimated from this milestone.
    Assumed,
    /// The drill's files have no data on this milestone.
    NoData,
}

impl Agreement {
    /// Returns whether the drill contradicts the simulation.
    pub fn is_difference(self) -> bool {
        matches!(self, Agreement::Slower | Agreement::Faster | Agreement::OnlyObserved | Agreement::OnlyPredicted)
    }

    /// Returns the text for a table.
    pub fn description(self) -> &'static str {
        match self {
            Agreement::Agrees => "agrees",
            Agreement::Close => "close",
            Agreement::Slower => "slower",
            Agreement::Faster => "faster",
            Agreement::OnlyObserved => "not predicted",
            Agreement::OnlyPredicted => "did not happen",
            Agreement::InSomeRuns => "in some runs",
            Agreement::Assumed => "assumed",
            Agreement::NoData => "no data",
        }
    }
}

/// An item of `milestones` in `result.json`. Times are in seconds since the fault.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ComparedMilestone {
    /// The machine-readable name.
    pub id: String,
    /// The display name.
    pub name: String,
    /// How the stage that ends at this milestone compares with the simulation.
    pub result: Agreement,
    /// The time at which the drill reached the milestone.
    pub observed_s: Option<f64>,
    /// The duration of the stage in the drill.
    pub observed_stage_s: Option<f64>,
    /// The time at which the simulated runs reached the milestone.
    pub predicted_s: Option<MedianAndRange>,
    /// The duration of the stage in the runs.
    pub predicted_stage_s: Option<MedianAndRange>,
}

impl ComparedMilestone {
    /// Returns the bars of the predicted and of the observed stage.
    fn bars(&self) -> [Option<GanttBar>; 2] {
        let bar = |style: BarStyle, to_s: f64, length_s: f64| GanttBar {
            from_s: (to_s - length_s).max(0.0),
            to_s,
            style,
            is_unfinished: false,
        };
        let style = if self.result.is_difference() { BarStyle::ObservedDifference } else { BarStyle::Observed };
        let predicted = self.predicted_s.zip(self.predicted_stage_s);
        [
            predicted.map(|(time, stage)| bar(BarStyle::Predicted, time.median, stage.median)),
            self.observed_s.zip(self.observed_stage_s).map(|(time, stage)| bar(style, time, stage)),
        ]
    }
}

fn milestones_of(result: &StudyResult) -> Vec<ComparedMilestone> {
    result.named.get("milestones").and_then(|value| Deserialize::deserialize(value).ok()).unwrap_or_default()
}

fn end_of(milestones: &[ComparedMilestone]) -> f64 {
    let times = milestones.iter().flat_map(|found| [found.observed_s, found.predicted_s.map(|time| time.high)]);
    times.flatten().fold(1.0, f64::max).min(1e7)
}

fn time_label(bar: Option<GanttBar>) -> String {
    match bar.map(|bar| bar.to_s.round()) {
        Some(seconds) if seconds < 60.0 => format!("{seconds}s"),
        Some(seconds) => format_outage_duration(seconds, false),
        None => "–".to_owned(),
    }
}

/// Returns the timeline chart, if the result compares a drill with the simulation.
pub(crate) fn chart(result: &StudyResult) -> Option<Gantt> {
    let milestones = Some(milestones_of(result)).filter(|milestones| !milestones.is_empty())?;
    let row = |milestone: &ComparedMilestone| {
        let [predicted, observed] = milestone.bars();
        let range = milestone.predicted_s.map(|time| GanttBar {
            from_s: time.low,
            to_s: time.high,
            style: BarStyle::PredictedRange,
            is_unfinished: false,
        });
        GanttRow {
            name: milestone.name.clone(),
            annotation: milestone.result.description().to_owned(),
            duration_labels: vec![
                format!("predicted {}", time_label(predicted)),
                format!("observed {}", time_label(observed)),
            ],
            is_bold: milestone.result.is_difference(),
            bars: [range, predicted, observed].into_iter().flatten().collect(),
        }
    };
    Some(Gantt {
        title: "Predicted and observed milestones".to_owned(),
        subtitle: "Time since the fault. Each bar is a stage, and ends at its milestone.".to_owned(),
        width: Gantt::IMAGE_FILE_WIDTH,
        end_s: end_of(&milestones),
        marks: Vec::new(),
        rows: milestones.iter().map(row).collect(),
        legend: vec![
            (BarStyle::Predicted, "predicted (median)"),
            (BarStyle::PredictedRange, "earliest to latest run"),
            (BarStyle::Observed, "observed"),
            (BarStyle::ObservedDifference, "observed, and differs"),
        ],
        arrow_legend_label: "",
        notes: Vec::new(),
    })
}

/// Returns the timeline chart as lines for a terminal with `columns` columns. Other results have no lines.
pub(crate) fn text_lines(result: &StudyResult, columns: usize) -> Vec<String> {
    let milestones = milestones_of(result);
    let (cells, end_s) = (columns.saturating_sub(LABELS_WIDTH).clamp(10, 60), end_of(&milestones));
    let cell_at = |seconds: f64| ((seconds / end_s * cells as f64) as usize).min(cells - 1);
    let mut lines = Vec::new();
    for milestone in &milestones {
        let [predicted, observed] = milestone.bars();
        let name = harmless(&milestone.name);
        for (name, side, symbol, bar) in [(name.as_str(), "predicted", '░', predicted), ("", "observed", '█', observed)]
        {
            let is_filled = |cell| bar.is_some_and(|bar| (cell_at(bar.from_s)..=cell_at(bar.to_s)).contains(&cell));
            let track: String = (0..cells).map(|cell| if is_filled(cell) { symbol } else { '·' }).collect();
            let name = truncate(name, NAME_WIDTH);
            let padding = " ".repeat(NAME_WIDTH.saturating_sub(width(&name)));
            lines.push(format!("  {name}{padding} {side:<9} {track} {}", time_label(bar)));
        }
    }
    lines
}
