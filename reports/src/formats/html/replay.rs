//! The replay, which is an animated architecture diagram of a run. This module embeds the run's data in the page, and
//! the scripts in `templates/replay/` draw the diagram.
//!
//! The player is plain JavaScript, and the data is escaped JSON. The player and the page's charts exchange the DOM
//! events `ekssim:time` and `ekssim:seek`. The page of an audit chooses the run with `ekssim:choose`.

use crate::diagnosis::Report;
use crate::results::numbers::show;
use crate::results::summary;
use crate::results::text::harmless;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sim_eks::Model;
use sim_eks::objects::ScheduledStep;
use sim_eks::replay::{MetricValue, Replay, Role, RunLabel};
use sim_kernel::SimTime;

/// The concatenated scripts of the replay player. They share one JavaScript scope, so no bundler is needed.
const PLAYER_SCRIPT: &str = concat!(
    include_str!("../../../templates/replay/dom.js"),
    include_str!("../../../templates/replay/data.js"),
    include_str!("../../../templates/replay/words.js"),
    include_str!("../../../templates/replay/parts.js"),
    include_str!("../../../templates/replay/describe.js"),
    include_str!("../../../templates/replay/nodes.js"),
    include_str!("../../../templates/replay/diagram.js"),
    include_str!("../../../templates/replay/wires.js"),
    include_str!("../../../templates/replay/focus.js"),
    include_str!("../../../templates/replay/stage.js"),
    include_str!("../../../templates/replay/controls.js"),
    include_str!("../../../templates/replay/player.js"),
);

#[derive(Serialize)]
struct ReplaySection {
    style: &'static str,
    script: &'static str,
    data: String,
}

/// A run that is embedded in the page for the replay player. Its TypeScript type is `EmbeddedRun` in
/// `templates/replay/types.d.ts`.
#[derive(Serialize, Deserialize)]
pub(super) struct EmbeddedRun {
    label: String,
    /// The formatted value of the metric that was used to select this run as the worst or the representative one.
    result: Option<String>,
    steps: Vec<SliderMark>,
    replay: Replay,
}

/// A fault or planned change, as marked on the time slider.
#[derive(Serialize, Deserialize)]
struct SliderMark {
    at_ms: u64,
    until_ms: Option<u64>,
    is_fault: bool,
}

/// Renders the replay with its style, data and script. Returns an empty string if the record has no replay.
pub fn render_replay_section(report: &Report) -> String {
    let embed = |replay: &Replay| {
        embedded_run(run_label(report, &replay.run), &faults_and_changes(report, &replay.run), replay.clone())
    };
    render_player(&report.replays.iter().map(embed).collect::<Vec<_>>())
}

/// Serializes a replay of `model`, so that an audit's result can store it for the HTML report.
pub fn replay_to_store(model: &Model, replay: Replay) -> Value {
    let run = embedded_run("Worst run".to_owned(), &model.objects.schedule(&model.plan), replay);
    serde_json::to_value(run).expect("a replay is serializable")
}

/// Deserializes a value that [`replay_to_store`] returned. Returns `None` if the value is corrupt.
pub(super) fn stored_run(value: &Value) -> Option<EmbeddedRun> {
    EmbeddedRun::deserialize(value).ok()
}

/// Renders the player for `runs`. Returns an empty string if there are none.
pub(super) fn render_player(runs: &[EmbeddedRun]) -> String {
    if runs.is_empty() {
        return String::new();
    }
    let json = serde_json::to_string(runs).expect("a replay is serializable");
    // Escape `<`, so that no name in the data can end the script element or start an HTML comment in it.
    let data = harmless(&json).replace('<', "\\u003c");
    let section =
        ReplaySection { style: include_str!("../../../templates/replay/style.css"), script: PLAYER_SCRIPT, data };
    super::render_template("section.html", include_str!("../../../templates/replay/section.html"), &section)
}

fn embedded_run(label: String, steps: &[ScheduledStep], mut replay: Replay) -> EmbeddedRun {
    // Keep only the success rate series, because the replay player uses no others. The report's charts embed their own
    // copy of the data.
    replay
        .series
        .retain(|series| series.name == "traffic.availability" || series.name.starts_with("api.availability."));
    EmbeddedRun {
        label,
        result: replay.run.metric.as_ref().and_then(format_metric),
        steps: steps.iter().map(slider_mark).collect(),
        replay,
    }
}

/// Returns the faults and changes that occurred in `run`. For a run of a variant, they come from the variant's plan.
fn faults_and_changes(report: &Report, run: &RunLabel) -> Vec<ScheduledStep> {
    let position = report.plan.variants.iter().position(|variant| Some(&variant.name) == run.variant.as_ref());
    match position.and_then(|position| report.model().variant_models().nth(position)) {
        Some(model) => model.objects.schedule(&model.plan),
        None => report.schedule(),
    }
}

fn run_label(report: &Report, run: &RunLabel) -> String {
    let role = if run.role == Role::Worst { "Worst run" } else { "Representative run" };
    match &run.variant {
        Some(variant) => format!("Variant: {variant}"),
        None if report.variants.is_empty() => role.to_owned(),
        None => format!("{role}: {}", report.plan.base),
    }
}

fn format_metric(metric: &MetricValue) -> Option<String> {
    let bound = if metric.is_unfinished { "more than " } else { "" };
    Some(format!("{}: {bound}{}", summary::metric_heading(&metric.name), show(metric.unit, metric.value?)))
}

fn slider_mark(step: &ScheduledStep) -> SliderMark {
    let millis = |time: SimTime| time.as_nanos() / 1_000_000;
    SliderMark {
        at_ms: millis(step.at),
        until_ms: step.lasts.map(|duration| millis(step.at).saturating_add(duration.as_nanos() / 1_000_000)),
        is_fault: step.is_fault,
    }
}
