//! The replay, which is an animated architecture diagram of a run. This module embeds the run's data in the page, and
//! the scripts in `templates/replay/` draw the diagram.
//!
//! The player is plain JavaScript, and the data is escaped JSON. The player and the page's charts exchange the DOM
//! events `ekssim:time` and `ekssim:seek`. The page of an audit chooses the run with `ekssim:choose`.
//!
//! The tile of serving replicas counts the pods of Deployments and StatefulSets that are endpoints and respond. That of
//! Ready nodes includes launching nodes in its total. Without traffic, the running etcd members replace the success
//! rate of requests.

use crate::answer::leading_outage::leading_outage;
use crate::diagnosis::blast_radius::format_outage_duration;
use crate::diagnosis::verdict::limits::is_limit;
use crate::diagnosis::verdict::verdict;
use crate::diagnosis::{Report, Verdict};
use crate::results::numbers::show;
use crate::results::replay_outage::ReplayOutage;
use crate::results::summary;
use crate::results::text::harmless;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sim_eks::Model;
use sim_eks::objects::ScheduledStep;
use sim_eks::replay::{MetricValue, Replay, Role, RunLabel};
use sim_kernel::SimTime;
use sim_study::{Unit, VerdictStatus};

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
    #[serde(default)]
    outages: Vec<ReplayOutage>,
    /// The outage at which the run opens.
    #[serde(skip_deserializing, skip_serializing_if = "Option::is_none")]
    focus: Option<FocusedOutage>,
}

#[derive(Serialize)]
struct FocusedOutage {
    service: String,
    text: String,
}

impl EmbeddedRun {
    fn focused_on(self, service: Option<&str>) -> EmbeddedRun {
        let focus = self.outages.iter().find(|it| Some(it.service.as_str()) == service).map(|outage| {
            let time = format_outage_duration(outage.down_s, outage.is_unfinished);
            let limit = outage.limit_s.map(|limit| format!(" (limit {})", show(Unit::Seconds, limit)));
            let text = format!("{} is down for {time}{}", outage.service, limit.unwrap_or_default());
            FocusedOutage { service: outage.service.clone(), text }
        });
        EmbeddedRun { focus, ..self }
    }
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
    let verdict = verdict(report);
    let unmet = verdict.deciding().first().copied().filter(|it| it.outcome != VerdictStatus::Met);
    let variant = unmet.and_then(|judgement| judgement.objective.variant.as_ref());
    let position = report.variants.iter().position(|it| Some(&it.name) == variant);
    let radius = position.and_then(|at| report.variant_blast_radii.get(at)).unwrap_or(&report.blast_radius);
    let service = leading_outage(radius, verdict.outcome()).map(|(service, _)| service);
    let mut runs = Vec::new();
    for (index, replay) in report.replays.iter().enumerate() {
        let outages = report.replay_outages.get(index).cloned().unwrap_or_default();
        let steps = faults_and_changes(report, &replay.run);
        let mut run = embedded_run(run_label(report, &replay.run), &steps, replay.clone(), outages);
        run.result = run.result.map(|result| result + &describe_target(&verdict, &replay.run).unwrap_or_default());
        // The player opens with its first run, which has to be the one that the conclusion is about.
        let is_deciding = variant.is_some() && replay.run.variant.as_ref() == variant;
        runs.insert(if is_deciding { 0 } else { index }, run.focused_on(service));
    }
    render_player(&runs)
}

fn describe_target(verdict: &Verdict, run: &RunLabel) -> Option<String> {
    let metric = run.metric.as_ref()?.name.as_str();
    let mut objectives = verdict.objectives.iter().map(|judgement| &judgement.objective);
    let names = [metric, metric.trim_end_matches(".pooled")];
    let objective =
        objectives.find(|it| names.contains(&it.measure.as_str()) && it.variant == run.variant && !is_limit(it))?;
    Some(format!(" (target {})", objective.text))
}

/// Serializes a replay of `model`, so that an audit's result can store it for the HTML report.
pub fn replay_to_store(model: &Model, replay: Replay, outages: Vec<ReplayOutage>) -> Value {
    let run = embedded_run("Worst run".to_owned(), &model.objects.schedule(&model.plan), replay, outages);
    serde_json::to_value(run).expect("a replay is serializable")
}

/// Deserializes a value that [`replay_to_store`] returned, to open at the outage of `service`. Returns `None` if the
/// value is corrupt.
pub(super) fn stored_run(value: &Value, service: Option<&str>) -> Option<EmbeddedRun> {
    Some(EmbeddedRun::deserialize(value).ok()?.focused_on(service))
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

fn embedded_run(label: String, steps: &[ScheduledStep], mut replay: Replay, outages: Vec<ReplayOutage>) -> EmbeddedRun {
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
        outages,
        focus: None,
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
