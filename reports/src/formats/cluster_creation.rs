//! Renders a cluster creation as text and JSON: a timeline of eksctl's tasks, and the output of `kubectl get` at the
//! end.

use crate::formats::table::{Align, Table, Tone};
use crate::formats::terminal::Style;
use crate::results::summary::count_with_noun;
use crate::results::text::{harmless, wrap};
use serde::Serialize;
use sim_eks::Plan;
use sim_eks::plan::{Note, NoteKind};
use sim_eks::record::{CreationRecord, Listing, TaskRecord};
use sim_kernel::{CompactSort, SimDuration, SimTime};

/// The result of one simulated cluster creation.
#[derive(Clone, Debug, PartialEq)]
pub struct CreationRun {
    /// The replication number.
    pub replication: u32,
    /// The recorded tasks and final state.
    pub record: CreationRecord,
}

/// The maximum number of rows in a `kubectl get` listing. Further rows are summarized as `and N more`.
const LISTED_ROWS_MAX: usize = 40;

/// Renders simulated cluster creations as text. The output shows the timeline and final state of the first creation. If
/// there are several creations, it adds statistics of the task durations. Lines end with `\n`.
pub fn creation_text(plan: &Plan, seed: u64, creations: &[CreationRun], style: Style) -> String {
    let style = Style { width: style.width.max(60), ..style };
    let Some(first) = creations.first() else { return String::new() };
    let mut lines = title_lines(plan, seed, first, style);
    lines.push(String::new());
    lines.extend(timeline_lines(&first.record, style));
    lines.push(String::new());
    lines.extend(outcome_lines(plan, &first.record, style));
    if let Some(listing) = &first.record.listing {
        lines.extend(listing_lines(listing, style));
    }
    if creations.len() > 1 {
        lines.push(String::new());
        lines.extend(duration_statistics_lines(creations, style));
    }
    lines.extend(warning_lines(plan, style));
    lines.join("\n") + "\n"
}

/// Renders the input warnings that `ekssim check` also reports.
fn warning_lines(plan: &Plan, style: Style) -> Vec<String> {
    let notes: Vec<&Note> = plan.notes.iter().filter(|note| note.kind == NoteKind::Warning).collect();
    let mut lines = Vec::new();
    if !notes.is_empty() {
        lines.extend([String::new(), Tone::Strong.paint("Warnings", style.colour)]);
    }
    for note in notes {
        let place = [note.place.as_str(), note.field.as_str(), note.text.as_str()];
        let message = place.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(": ");
        lines.extend(wrap(&harmless(&message), style.width - 2).iter().map(|line| format!("  {line}")));
    }
    lines
}

fn title_lines(plan: &Plan, seed: u64, first: &CreationRun, style: Style) -> Vec<String> {
    let (cluster, version) = (&plan.cluster, plan.cluster.version);
    let head = format!(
        "eksctl create cluster: {} in {}, Kubernetes {}.{}, {}; seed {seed}, replication {}",
        cluster.name,
        cluster.region,
        version.major,
        version.minor,
        count_with_noun(cluster.node_groups.len() as u64, "node group"),
        first.replication,
    );
    wrap(&harmless(&head), style.width).iter().map(|line| Tone::Strong.paint(line, style.colour)).collect()
}

fn timeline_lines(record: &CreationRecord, style: Style) -> Vec<String> {
    let mut table = Table::new(&[Align::Right, Align::Right, Align::Right, Align::Left]);
    table.set_header(["Start", "End", "Took", "What"].map(str::to_owned).to_vec());
    for task in record.tasks.iter().filter(|task| task.begun.is_some()) {
        let tone = if task.state == "failed" { Tone::Bad } else { Tone::Strong };
        let description = match task.state.as_str() {
            "failed" => format!("{}: failed: {}", task.what, task.why),
            _ => task.what.clone(),
        };
        table.add_row(timeline_row(task.begun, task.ended, tone, description));
        for phase in &task.phases {
            table.add_row(timeline_row(Some(phase.begun), phase.ended, Tone::Dim, format!("– {}", phase.what)));
        }
    }
    table.rows(style).into_iter().flatten().collect()
}

fn timeline_row(
    started: Option<SimTime>,
    ended: Option<SimTime>,
    tone: Tone,
    description: String,
) -> Vec<(Tone, String)> {
    let moment = |at: Option<SimTime>| at.map(|at| format_minutes_seconds(at.since_start())).unwrap_or_default();
    let took = started
        .zip(ended)
        .map(|(started, ended)| format_minutes_seconds(ended.saturating_since(started)))
        .unwrap_or_default();
    vec![(Tone::Plain, moment(started)), (Tone::Plain, moment(ended)), (tone, took), (tone, harmless(&description))]
}

/// Formats a duration as minutes and seconds: `13:03`.
fn format_minutes_seconds(time: SimDuration) -> String {
    let seconds = time.as_secs_f64().round() as u64;
    format!("{}:{:02}", seconds / 60, seconds % 60)
}

fn outcome_lines(plan: &Plan, record: &CreationRecord, style: Style) -> Vec<String> {
    let name = &plan.cluster.name;
    let (tone, text) = match (record.ended, record.failure.is_empty()) {
        (Some(ended), true) => {
            (Tone::Good, format!("EKS cluster {name} is ready after {}", format_minutes_seconds(ended.since_start())))
        }
        (Some(ended), false) => {
            let after = format_minutes_seconds(ended.since_start());
            (Tone::Bad, format!("eksctl failed to create cluster {name} after {after}: {}", record.failure))
        }
        (None, _) => (Tone::Bad, format!("the run ended before eksctl finished creating cluster {name}")),
    };
    wrap(&harmless(&text), style.width).iter().map(|line| tone.paint(line, style.colour)).collect()
}

fn listing_lines(listing: &Listing, style: Style) -> Vec<String> {
    let mut lines =
        kubectl_table_lines("kubectl get nodes", &["NAME", "STATUS", "AGE", "NODE GROUP", "ZONE"], style, {
            let row = |node: &sim_eks::record::NodeLine| {
                vec![
                    node.name.clone(),
                    node.status.clone(),
                    format_age(node.age_s),
                    node.group.clone(),
                    node.zone.clone(),
                ]
            };
            listing.nodes.iter().map(row).collect()
        });
    lines.extend(kubectl_table_lines("kubectl get daemonsets -n kube-system", &["NAME", "DESIRED", "READY"], style, {
        let sets = listing.daemon_sets.iter();
        sets.map(|set| vec![set.name.clone(), set.desired.to_string(), set.ready.to_string()]).collect()
    }));
    let headings = ["NAMESPACE", "NAME", "READY", "STATUS", "AGE", "NODE"];
    lines.extend(kubectl_table_lines("kubectl get pods -A -o wide", &headings, style, {
        let row = |pod: &sim_eks::record::PodLine| {
            let ready = if pod.ready { "yes" } else { "no" };
            let node = if pod.node.is_empty() { "<none>" } else { &pod.node };
            [&pod.namespace, &pod.name, ready, &pod.status, &format_age(pod.age_s), node].map(str::to_owned).to_vec()
        };
        listing.pods.iter().map(row).collect()
    }));
    lines.extend(kubectl_table_lines(
        "kubectl get services -A",
        &["NAMESPACE", "NAME", "CLUSTER-IP", "PORT(S)"],
        style,
        {
            let row = |service: &sim_eks::record::ServiceLine| {
                [&service.namespace, &service.name, &service.address, &service.ports].map(Clone::clone).to_vec()
            };
            listing.services.iter().map(row).collect()
        },
    ));
    lines
}

fn kubectl_table_lines(command: &str, headings: &[&str], style: Style, rows: Vec<Vec<String>>) -> Vec<String> {
    let mut lines = vec![String::new(), Tone::Strong.paint(command, style.colour)];
    if rows.is_empty() {
        lines.push(Tone::Dim.paint("No resources found", style.colour));
        return lines;
    }
    let mut table = Table::new(&vec![Align::Left; headings.len()]);
    table.set_header(headings.iter().map(|head| (*head).to_owned()).collect());
    let more = rows.len().saturating_sub(LISTED_ROWS_MAX);
    for row in rows.into_iter().take(LISTED_ROWS_MAX) {
        table.add_row(row.into_iter().map(|cell| (Tone::Plain, harmless(&cell))).collect());
    }
    lines.extend(table.rows(style).into_iter().flatten());
    if more > 0 {
        lines.push(Tone::Dim.paint(&format!("and {more} more"), style.colour));
    }
    lines
}

/// Formats an age as kubectl does: `75s`, `6m15s`, `15m`, `3h5m`.
fn format_age(seconds: f64) -> String {
    let seconds = seconds as u64;
    let (minutes, rest) = (seconds / 60, seconds % 60);
    match seconds {
        0..120 => format!("{seconds}s"),
        120..600 if rest == 0 => format!("{minutes}m"),
        120..600 => format!("{minutes}m{rest}s"),
        600..10_800 => format!("{minutes}m"),
        _ => format!("{}h{}m", minutes / 60, minutes % 60),
    }
}

/// Renders the shortest, median and longest duration of each task over all creations, and the number of failures.
fn duration_statistics_lines(creations: &[CreationRun], style: Style) -> Vec<String> {
    let failed = creations.iter().filter(|run| !run.record.failure.is_empty() || run.record.ended.is_none()).count();
    let head = format!("{} cluster creations, {failed} failed", creations.len());
    let mut table = Table::new(&[Align::Right, Align::Right, Align::Right, Align::Left]);
    table.set_header(["Shortest", "Median", "Longest", "What"].map(str::to_owned).to_vec());
    let tasks = creations[0].record.tasks.len();
    for task in 0..tasks {
        let duration_in = |run: &CreationRun| run.record.tasks.get(task).and_then(task_duration);
        let description = creations[0].record.tasks[task].what.clone();
        add_statistics_row(&mut table, creations.iter().filter_map(duration_in).collect(), description);
    }
    let whole = |run: &CreationRun| Some(run.record.ended?.since_start());
    add_statistics_row(&mut table, creations.iter().filter_map(whole).collect(), "all".to_owned());
    let mut lines = vec![Tone::Strong.paint(&head, style.colour)];
    lines.extend(table.rows(style).into_iter().flatten());
    lines
}

fn task_duration(task: &TaskRecord) -> Option<SimDuration> {
    Some(task.ended?.saturating_since(task.begun?))
}

fn add_statistics_row(table: &mut Table, mut times: Vec<SimDuration>, description: String) {
    times.compact_sort();
    let Some((first, last)) = times.first().zip(times.last()) else { return };
    let cells = [*first, times[times.len() / 2], *last].map(|time| (Tone::Plain, format_minutes_seconds(time)));
    table.add_row(cells.into_iter().chain([(Tone::Plain, harmless(&description))]).collect());
}

/// Renders the creations as JSON.
pub fn creation_json(plan: &Plan, seed: u64, creations: &[CreationRun]) -> String {
    let creation = |run: &'_ CreationRun| CreationJson {
        replication: run.replication,
        ready: run.record.ended.is_some() && run.record.failure.is_empty(),
        ended_s: run.record.ended.map(SimTime::as_secs_f64),
        failure: run.record.failure.clone(),
        tasks: run.record.tasks.iter().map(TaskJson::of).collect(),
        listing: run.record.listing.clone(),
    };
    let output = CreationsJson {
        schema: 1,
        cluster: &plan.cluster.name,
        region: &plan.cluster.region,
        seed,
        warnings: plan.notes.iter().filter(|note| note.kind == NoteKind::Warning).collect(),
        creations: creations.iter().map(creation).collect(),
    };
    serde_json::to_string_pretty(&output).expect("a cluster creation report is serializable") + "\n"
}

#[derive(Serialize)]
struct CreationsJson<'a> {
    schema: u32,
    cluster: &'a str,
    region: &'a str,
    seed: u64,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<&'a Note>,
    creations: Vec<CreationJson>,
}

#[derive(Serialize)]
struct CreationJson {
    replication: u32,
    ready: bool,
    ended_s: Option<f64>,
    failure: String,
    tasks: Vec<TaskJson>,
    listing: Option<Listing>,
}

#[derive(Serialize)]
struct TaskJson {
    what: String,
    state: String,
    begun_s: Option<f64>,
    ended_s: Option<f64>,
    why: String,
    phases: Vec<PhaseJson>,
}

#[derive(Serialize)]
struct PhaseJson {
    what: String,
    begun_s: f64,
    ended_s: Option<f64>,
}

impl TaskJson {
    fn of(task: &TaskRecord) -> Self {
        let phase = |phase: &sim_eks::record::PhaseRecord| PhaseJson {
            what: phase.what.clone(),
            begun_s: phase.begun.as_secs_f64(),
            ended_s: phase.ended.map(SimTime::as_secs_f64),
        };
        TaskJson {
            what: task.what.clone(),
            state: task.state.clone(),
            begun_s: task.begun.map(SimTime::as_secs_f64),
            ended_s: task.ended.map(SimTime::as_secs_f64),
            why: task.why.clone(),
            phases: task.phases.iter().map(phase).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ages_are_formatted_like_kubectl() {
        let output = [5.0, 119.9, 120.0, 375.0, 599.0, 905.0, 11_100.0].map(format_age);
        assert_eq!(output, ["5s", "119s", "2m", "6m15s", "9m59s", "15m", "3h5m"]);
    }
}
