//! Helpers that all report formats share. They describe the run, name the metrics, find the control plane placement
//! with the worst results, and select the major events of a timeline.

use crate::results::text::harmless;
use crate::results::text_table::TextTable;
use crate::results::{RunResults, numbers};
use sim_eks::Plan;
use sim_eks::measures::{self, MetricVisibility};
use sim_eks::objects::Objects;
use sim_eks::parameters::VersionRule;
use sim_eks::plan::NoteKind;
use sim_eks::record::{Details, EventKind, TimelineEvent, Weight};
use sim_kernel::{CompactSort, SimTime};
use sim_study::{Better, CaseFindings, Estimate, Findings};
use std::collections::BTreeMap;

/// Returns the command that reproduces a run. The command has only the options that can be derived from the plan.
pub(crate) fn reproduction_command(plan: &Plan, seed: u64, replications: u32) -> String {
    let mut command = format!("ekssim run {} --seed {seed}", shell_quote(&plan.scenario));
    if replications != plan.replications {
        command.push_str(&format!(" --replications {replications}"));
    }
    for setting in plan.settings.iter().filter(|setting| setting.origin == "--set") {
        command.push_str(&format!(" --set {}", shell_quote(&format!("{}={}", setting.path, setting.value))));
    }
    command
}

/// Quotes a word for the shell if it contains special characters.
pub fn shell_quote(word: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_./=,:+%@".contains(c);
    if !word.is_empty() && word.chars().all(plain) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

/// Describes the cluster in one line: its version, region, size and etcd model.
pub(crate) fn describe_cluster_plan(plan: &Plan, objects: &Objects) -> String {
    let cluster = &plan.cluster;
    let zones = cluster.zones.iter().filter(|zone| zone.in_cluster).count();
    // A Karpenter NodePool has no desired size, so count the nodes that were imported for it from the real cluster.
    let is_node_pool = |name: &str| cluster.node_groups.iter().any(|group| group.name == name && group.pool.is_some());
    let in_node_pools = objects.nodes.iter().filter(|node| is_node_pool(&node.group)).count() as u64;
    format!(
        "{}: Kubernetes {}.{} in {}, {}, {}, {}; etcd model: {}",
        cluster.name,
        cluster.version.major,
        cluster.version.minor,
        cluster.region,
        count_with_noun(zones as u64, "zone"),
        count_with_noun(u64::from(cluster.nodes()) + in_node_pools, "node"),
        describe_workloads(plan),
        plan.parameters.etcd.backend,
    )
}

/// Describes a plan's workloads: `20 pods in 2 Deployments and 1 StatefulSet`. If the plan replays a pod trace,
/// `plan.deployments` also holds the trace's pod templates. Those templates are not counted as workloads.
fn describe_workloads(plan: &Plan) -> String {
    let workload_count = plan.pod_trace.as_ref().map_or(usize::MAX, |trace| trace.first_shape as usize);
    let workloads = &plan.deployments[..workload_count.min(plan.deployments.len())];
    let with_kind = |kind| workloads.iter().filter(|workload| workload.kind_name() == kind).count() as u64;
    let kinds = ["Deployment", "StatefulSet", "Job"].map(|kind| (kind, with_kind(kind)));
    let some = kinds.iter().filter(|(_, count)| *count > 0).map(|(kind, count)| count_with_noun(*count, kind));
    let pods = count_with_noun(workloads.iter().map(|workload| u64::from(workload.replicas)).sum(), "pod");
    let text = match some.collect::<Vec<_>>() {
        none if none.is_empty() => pods,
        some => format!("{pods} in {}", some.join(" and ")),
    };
    let trace = plan.pod_trace.as_ref().map(|trace| format!(" and the pods of {}", trace.file));
    text + &trace.unwrap_or_default()
}

/// Formats a count with its noun: `1 node`, `1,667 nodes`.
pub(crate) fn count_with_noun(count: u64, noun: &str) -> String {
    let plural = if count == 1 { "" } else { "s" };
    format!("{} {noun}{plural}", numbers::show(sim_study::Unit::Count, count as f64))
}

/// Formats a count as a phrase that means all of the items: `both services`, `all 3 services`.
pub(crate) fn format_all_of(count: u64, noun: &str) -> String {
    if count == 2 { format!("both {noun}s") } else { format!("all {}", count_with_noun(count, noun)) }
}

/// Formats `some` out of `all` objectives: `2 of 3 objectives`, `all 3 objectives`, or `1 objective` if there is only
/// one.
pub(crate) fn format_objective_count(some: usize, all: usize) -> String {
    match count_with_noun(all as u64, "objective") {
        only if all == 1 => only,
        _ if some == all => format_all_of(all as u64, "objective"),
        several => format!("{some} of {several}"),
    }
}

/// Formats a simulated time, truncated to seconds: `0:10:02`, or `15d 9:45:21` from the third day on.
pub(crate) fn format_clock_time(time: SimTime) -> String {
    let seconds = time.as_nanos() / 1_000_000_000;
    let (hours, rest) = (seconds / 3600, format!("{:02}:{:02}", seconds / 60 % 60, seconds % 60));
    if hours < 48 { format!("{hours}:{rest}") } else { format!("{}d {}:{rest}", hours / 24, hours % 24) }
}

/// Formats an event's time relative to the first fault or change: `+51.2s`, or `+5m55s to +6m45s` for a repeated event.
/// If the plan has no fault or change, the time is relative to the start of the run.
pub(crate) fn format_time_since_first_fault(plan: &Plan, objects: &Objects, event: &TimelineEvent) -> String {
    let zero = objects.first_step(plan).unwrap_or(SimTime::ZERO);
    let since = |time: SimTime| match time.as_nanos() >= zero.as_nanos() {
        true => format!("+{}", format_timeline_duration(time.saturating_since(zero).as_secs_f64())),
        false => format!("-{}", format_timeline_duration(zero.saturating_since(time).as_secs_f64())),
    };
    let (first, last) = (since(event.first), since(event.last));
    if first == last { first } else { format!("{first} to {last}") }
}

/// Formats a duration for a timeline. The precision is a millisecond below one second, a tenth of a second below two
/// minutes, and otherwise a whole second.
fn format_timeline_duration(seconds: f64) -> String {
    match seconds {
        s if s < 1.0 => format!("{s:.3}s"),
        s if s < 120.0 => format!("{s:.1}s"),
        s if s < 3_600.0 => format!("{}m{:02}s", s as u64 / 60, s as u64 % 60),
        s => format!("{}h{:02}m{:02}s", s as u64 / 3_600, s as u64 / 60 % 60, s as u64 % 60),
    }
}

/// Finds the estimate of the metric `name`.
pub(crate) fn find_estimate<'a>(estimates: &'a [Estimate], name: &str) -> Option<&'a Estimate> {
    estimates.iter().find(|estimate| estimate.name == name)
}

/// Like [`find_estimate`], but prefers the pooled counterpart of a latency percentile. Older records have none.
pub(crate) fn find_pooled_estimate<'a>(estimates: &'a [Estimate], name: &str) -> Option<&'a Estimate> {
    find_estimate(estimates, &sim_study::pooled_metric(name)).or_else(|| find_estimate(estimates, name))
}

/// The metrics that exist for each kind of API client, such as kubelets or controllers. Each entry holds the prefix of
/// the metric's name, and a column heading.
pub(crate) const CLIENT_CLASS_METRICS: [(&str, &str); 4] = [
    ("api.availability.", "availability"),
    ("api.latency.p50.", "latency p50"),
    ("api.latency.p99.", "latency p99"),
    ("api.outage.", "longest outage"),
];

/// Returns the table of API clients. Each kind of client that has data, such as kubelets, gets a row. If the
/// plan has several API load generators (`Plan::workloads`), each of them also gets a row. The last row covers all
/// clients together.
pub(crate) fn client_table(plan: &Plan, estimates: &[Estimate], title: &str) -> TextTable {
    let mut classes: Vec<&str> = Vec::new();
    for estimate in estimates.iter().filter(|estimate| estimate.mean.is_some()) {
        let class = CLIENT_CLASS_METRICS.iter().find_map(|(family, _)| estimate.name.strip_prefix(family));
        if let Some(class) = class.filter(|class| {
            !classes.contains(class) && !class.ends_with(Findings::EXPECTED) && !class.contains(".pooled")
        }) {
            classes.push(class);
        }
    }
    let class_row = |class: &str| {
        let estimate_for =
            |(family, _)| find_pooled_estimate(estimates, format!("{family}{class}").trim_end_matches('.'));
        (client_class_display_name(class), CLIENT_CLASS_METRICS.map(estimate_for))
    };
    let mut rows: Vec<_> = classes.iter().map(|class| class_row(class)).collect();
    for workload in plan.workloads.iter().filter(|_| plan.workloads.len() > 1) {
        let estimate_for = |suffix| find_pooled_estimate(estimates, &format!("client.{}.{suffix}", workload.name));
        rows.push((
            harmless(&workload.name),
            [estimate_for("availability"), None, estimate_for("latency.p99"), estimate_for("outage")],
        ));
    }
    let all = class_row("");
    if !classes.is_empty() && all.1.iter().any(Option::is_some) {
        rows.push(all);
    }
    let cell = |it: Option<&Estimate>| it.map_or_else(|| numbers::MISSING_VALUE.to_owned(), numbers::show_estimate);
    let rows = rows.into_iter().map(|(name, values)| [name].into_iter().chain(values.map(cell)).collect());
    TextTable::of_numbers([title].into_iter().chain(CLIENT_CLASS_METRICS.map(|(_, heading)| heading)), rows.collect())
}

/// Returns the display name of a kind of API client, such as `kubelet`. An empty `class` stands for all clients.
pub(crate) fn client_class_display_name(class: &str) -> String {
    match class {
        "" => "all clients".to_owned(),
        "kubelet.struck_zone" => "kubelet, affected zone".to_owned(),
        "kubelet.other_zones" => "kubelet, other zones".to_owned(),
        _ => harmless(class),
    }
}

/// Returns whether a metric is one of `CLIENT_CLASS_METRICS`, and so belongs in the API client table.
pub(crate) fn is_client_class_metric(name: &str) -> bool {
    CLIENT_CLASS_METRICS.iter().any(|(family, _)| name.starts_with(family) || name == family.trim_end_matches('.'))
}

/// The columns of the table that compares the initial placements of the control plane, as (metric name, heading).
const PLACEMENT_TABLE_COLUMNS: [(&str, &str); 6] = [
    ("api.availability", "API availability"),
    ("api.outage.kubelet", "kubelet outage"),
    ("nodes.not_ready_falsely", "falsely NotReady"),
    ("workload.availability", "replica availability"),
    ("workload.connections.failed", "connections failed"),
    ("workload.recovery", "recovery"),
];

/// Returns the names and headings of the metrics by which the initial placements of the control plane are compared.
/// These are the metrics in `PLACEMENT_TABLE_COLUMNS` that the results have. If the results have none of them, their
/// first four metrics are used.
pub(crate) fn placement_comparison_metrics(findings: &Findings) -> Vec<(String, String)> {
    let known: Vec<_> = PLACEMENT_TABLE_COLUMNS
        .iter()
        .filter(|(name, _)| find_estimate(&findings.total, name).is_some())
        .map(|(name, heading)| ((*name).to_owned(), (*heading).to_owned()))
        .collect();
    if !known.is_empty() {
        return known;
    }
    findings.total.iter().take(4).map(|estimate| (estimate.name.clone(), estimate.name.clone())).collect()
}

/// Returns a metric's display name, or its raw name if it is unknown.
pub(crate) fn metric_heading(name: &str) -> String {
    measures::heading(name).unwrap_or_else(|| name.to_owned())
}

/// Metrics that are shown only if the plan replays a recorded trace of pod arrivals.
const POD_TRACE_METRICS: [&str; 3] = ["pods.start.p50", "pods.start.p99", "pods.finished"];

/// Returns whether the summaries for this plan include the metric `name`.
pub(crate) fn is_summary_metric(plan: &Plan, name: &str) -> bool {
    let is_applicable = plan.pod_trace.is_some() || !POD_TRACE_METRICS.contains(&name);
    is_applicable && measures::find(name).is_some_and(|row| row.told == MetricVisibility::Summary)
}

/// Describes the control plane resource with the highest peak utilization, as a sentence with a trailing space. Returns
/// an empty string if the results have no `limit.*` metric.
pub(crate) fn describe_busiest_resource(findings: &Findings) -> String {
    let limits =
        findings.total.iter().filter_map(|estimate| Some((estimate.name.strip_prefix("limit.")?, estimate.mean?)));
    let Some((name, utilization)) = limits.max_by(|a, b| a.1.total_cmp(&b.1)) else { return String::new() };
    let resource_name = sim_eks::Resource::ALL
        .into_iter()
        .find(|resource| resource.name() == name)
        .map_or(name, |resource_kind| resource_kind.description());
    let utilization = numbers::show(sim_study::Unit::Share, utilization);
    format!("Closest to its limit: the {resource_name}, with a peak demand of {utilization}. ")
}

/// Returns the index in `findings.cases` of the control plane placement with the most failed API attempts. If the
/// results lack that metric, the first metric for which higher or lower is better is used instead. Ties go to the more
/// probable placement.
pub(crate) fn worst_placement_index(findings: &Findings) -> usize {
    let ranking_metric = find_estimate(&findings.total, "api.attempt_success")
        .or_else(|| find_estimate(&findings.total, "api.availability"))
        .or_else(|| findings.total.iter().find(|estimate| estimate.better != Better::Neither));
    let Some(ranking_metric) = ranking_metric else { return 0 };
    let badness = |case: &CaseFindings| {
        let mean = find_estimate(&case.measures, &ranking_metric.name).and_then(|estimate| estimate.mean);
        let sign = if ranking_metric.better == Better::Up { -1.0 } else { 1.0 };
        mean.map_or(f64::NEG_INFINITY, |mean| sign * mean)
    };
    let mut worst = 0;
    for (at, case) in findings.cases.iter().enumerate() {
        if badness(case) > badness(&findings.cases[worst]) {
            worst = at;
        }
    }
    worst
}

/// Selects at most `limit` events for a short timeline, and returns them in chronological order. Major events are
/// selected first. Any remaining space goes to the events of medium importance that caused the most other events.
/// Repeated events are merged into one.
pub(crate) fn select_major_events(timeline: &[TimelineEvent], limit: usize) -> Vec<TimelineEvent> {
    select_major_events_with_priority(timeline, None, &[], limit)
}

/// Like [`select_major_events`], but first selects the events whose IDs are in `deciding`, in that order.
pub(crate) fn select_major_events_with_priority(
    timeline: &[TimelineEvent],
    details: Option<&Details>,
    deciding: &[u32],
    limit: usize,
) -> Vec<TimelineEvent> {
    let mut ranked = merge_repeated_events(timeline, details);
    let merged_id = |id: &u32| {
        let key = deduplication_key(&timeline[event_index(timeline, *id)?], details);
        let first_repeat = || timeline.iter().find(|event| deduplication_key(event, details) == key);
        ranked.iter().find(|event| event.id == *id).or_else(first_repeat).map(|event| event.id)
    };
    let deciding: Vec<u32> = deciding.iter().filter_map(merged_id).collect();
    ranked.retain(|event| event.weight >= Weight::Step);
    let consequences = consequence_counts(timeline);
    let rank = |event: &TimelineEvent| {
        (event.weight, event_index(timeline, event.id).map_or(0, |at| consequences[at]), event.count)
    };
    ranked.compact_sort_by(|a, b| rank(b).cmp(&rank(a)).then(a.id.cmp(&b.id)));
    ranked.compact_sort_by_key(|event| deciding.iter().position(|id| *id == event.id).unwrap_or(usize::MAX));
    ranked.truncate(limit);
    ranked.compact_sort_by_key(|event| (event.first, event.id));
    ranked
}

/// Identical events that do not overlap in time are merged only if there are more than this many. The limit is two
/// because pods often recover twice: once after a zone loses power, and again after the power returns.
const UNMERGED_REPEATS_MAX: usize = 2;

/// The kinds of cluster-wide events whose text contains a count. The count differs between repeats of such an event, so
/// repeats cannot be recognized by comparing texts.
const CLUSTER_EVENTS_WITH_COUNT: [EventKind; 4] = [
    EventKind::AutoscalerScan,
    EventKind::AutoscalerDecides,
    EventKind::AutoscalerPhantoms,
    EventKind::KarpenterProvisions,
];
/// The kinds of events about one workload, node group or zone whose text contains a count. The count differs between
/// repeats of such an event, so repeats cannot be recognized by comparing texts.
const OBJECT_EVENTS_WITH_COUNT: [EventKind; 7] = [
    EventKind::DeploymentAutoscaled,
    EventKind::GroupScaled,
    EventKind::GroupRebalances,
    EventKind::PodsDead,
    EventKind::PodsKilled,
    EventKind::PodNoRoom,
    EventKind::PodBoundToZone,
];

/// Events with equal keys count as repeats of each other. The key has four parts:
///
/// 1. The event's kind.
/// 2. The names of its workload, node group and zone.
/// 3. Its text, or `None` if the text contains a varying count.
/// 4. Whether the event is a scale-in.
type DeduplicationKey<'e> = (&'e str, [Option<&'e str>; 3], Option<&'e str>, bool);

/// Returns an event's [`DeduplicationKey`]. An event without a cause is a fault or change from the plan. Two such
/// events are repeats only if their texts are equal, even if the text contains a count.
fn deduplication_key<'e>(event: &'e TimelineEvent, details: Option<&'e Details>) -> DeduplicationKey<'e> {
    let event_details = details.and_then(|details| details.of(event));
    let objects = event_details.map_or([None; 3], |event_details| {
        [event_details.workload.as_deref(), event_details.node_group.as_deref(), event_details.zone.as_deref()]
    });
    let has_count =
        event.is_any(&CLUSTER_EVENTS_WITH_COUNT) || event_details.is_some() && event.is_any(&OBJECT_EVENTS_WITH_COUNT);
    let text = if has_count && event.cause.is_some() { None } else { Some(event.text.as_str()) };
    (event.kind.as_str(), objects, text, event_details.is_some_and(|event_details| event_details.is_scale_in))
}

/// Merges each set of repeated events into the set's first event. A set is merged only if its events overlap in time,
/// or if it has more than [`UNMERGED_REPEATS_MAX`] events.
fn merge_repeated_events(timeline: &[TimelineEvent], details: Option<&Details>) -> Vec<TimelineEvent> {
    let mut repeats: BTreeMap<DeduplicationKey<'_>, Vec<&TimelineEvent>> = BTreeMap::new();
    for event in timeline {
        repeats.entry(deduplication_key(event, details)).or_default().push(event);
    }
    let mut events: Vec<TimelineEvent> = Vec::new();
    for same in repeats.into_values() {
        if same.len() <= UNMERGED_REPEATS_MAX && !same.windows(2).any(|two| two[1].first < two[0].last) {
            events.extend(same.into_iter().cloned());
            continue;
        }
        let mut merged = same[0].clone();
        merged.count = same.iter().map(|event| event.count).sum();
        merged.last = same.iter().map(|event| event.last).fold(merged.last, Ord::max);
        if same.iter().any(|event| event.text != merged.text) {
            merged.text.push_str(" (and similar)");
        }
        events.push(merged);
    }
    events.compact_sort_by_key(|event| event.id);
    events
}

/// Returns the index of the event with `id`. Ids increase along a timeline.
fn event_index(timeline: &[TimelineEvent], id: u32) -> Option<usize> {
    timeline.binary_search_by_key(&id, |event| event.id).ok()
}

/// Returns the number of direct and indirect consequences of each event, in timeline order.
fn consequence_counts(timeline: &[TimelineEvent]) -> Vec<u64> {
    let mut counts = vec![0u64; timeline.len()];
    for (at, event) in timeline.iter().enumerate().rev() {
        let cause = event.cause.and_then(|id| event_index(&timeline[..at], id));
        if let Some(cause) = cause {
            counts[cause] += counts[at] + 1;
        }
    }
    counts
}

/// Follows the chain of causes back from `event`, and returns the first cause for which `shown` returns true.
pub(crate) fn nearest_shown_cause<'a>(
    timeline: &'a [TimelineEvent],
    event: &TimelineEvent,
    shown: impl Fn(&TimelineEvent) -> bool,
) -> Option<&'a TimelineEvent> {
    let mut at = event.cause;
    let mut effect_id = event.id;
    while let Some(id) = at.filter(|&id| id < effect_id) {
        let cause = &timeline[event_index(timeline, id)?];
        if shown(cause) {
            return Some(cause);
        }
        effect_id = cause.id;
        at = cause.cause;
    }
    None
}

/// Returns the number of notes of `kind` in the plan.
pub(crate) fn count_notes(plan: &Plan, kind: NoteKind) -> usize {
    plan.notes.iter().filter(|note| note.kind == kind).count()
}

/// Describes the simulated behaviors in which the plan's Kubernetes version differs from later versions. A behavior is
/// skipped if the user has overridden the parameter that controls it.
pub(crate) fn version_differences(plan: &Plan) -> Vec<&'static str> {
    let follows_version = |path: &str| {
        let set = plan.settings.iter().find(|setting| setting.path == path);
        // A setting's origin is stored only as text. If the origin starts with "Kubernetes ", the value is the default
        // for the Kubernetes version and was not set by the user.
        set.is_none_or(|setting| setting.origin.starts_with("Kubernetes "))
    };
    let missing = VersionRule::missing_in(plan.cluster.version.minor);
    missing.filter(|rule| follows_version(rule.path)).map(|rule| rule.before).collect()
}

/// Returns the warnings about the run itself, such as a truncated timeline. Notes about the input files are not
/// included.
pub(crate) fn recording_warnings(results: &RunResults) -> Vec<String> {
    let omitted = results.left_out.iter().map(|suffix| format!("omitted to keep the record small: {suffix}"));
    let truncated = results.records.iter().filter(|record| record.facts_dropped > 0).map(|record| {
        let dropped = count_with_noun(record.facts_dropped, "event");
        format!("the timeline of replication {} is full and omits {dropped}", record.replication)
    });
    omitted.chain(truncated).chain(validity_warnings(results)).collect()
}

/// Returns only those [`recording_warnings`] that cast doubt on the results. One kind reports that a component's counts
/// of arrivals and departures do not add up. The other kind reports control plane placements that no replication
/// simulated.
pub(crate) fn validity_warnings(results: &RunResults) -> Vec<String> {
    let mut warnings = Vec::new();
    for record in &results.records {
        for balance in record.balances.iter().filter(|balance| !balance.holds()) {
            warnings.push(format!(
                "in replication {}, the counts of {} do not add up: {} arrived, {} left, {} refused, {} lost, {} in progress",
                record.replication,
                balance.station,
                balance.arrived,
                balance.left,
                balance.refused,
                balance.lost,
                balance.inside
            ));
        }
    }
    let covered_probability: f64 = results.findings.cases.iter().map(|case| case.case.probability).sum();
    if covered_probability < 0.999 {
        let rest = numbers::format_probability(1.0 - covered_probability);
        warnings.push(format!("the runs omit some control plane placements, with a total probability of {rest}"));
    }
    warnings
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(id: u32, cause: Option<u32>, text: &str) -> TimelineEvent {
        let at = SimTime::from_nanos(u64::from(id));
        TimelineEvent {
            id,
            cause,
            first: at,
            last: at,
            count: 2,
            kind: String::new(),
            text: text.to_owned(),
            weight: Weight::Turn,
        }
    }

    #[test]
    fn repeated_events_that_differ_only_in_numbers_are_merged_into_the_first() {
        let with_kind = |kind: EventKind, event: TimelineEvent| TimelineEvent { kind: kind.name().to_owned(), ..event };
        let scan = |id, pods| with_kind(EventKind::AutoscalerScan, event(id, Some(0), &format!("finds {pods} pods")));
        let frequent = [event(0, None, "3 pods are wanted"), scan(1, 220), scan(2, 1189), scan(3, 178)];
        let actual = select_major_events(&frequent, 9);
        assert_eq!(actual.len(), 2);
        assert_eq!((actual[1].text.as_str(), actual[1].count), ("finds 220 pods (and similar)", 6));
        let scaled = |id| with_kind(EventKind::GroupScaled, event(id, Some(0), &format!("group-{id} is scaled")));
        let groups = [event(0, None, "3 pods are wanted"), scaled(1), scaled(2), scaled(3)];
        assert_eq!(select_major_events(&groups, 9).len(), 4, "events with unknown objects stay apart");
    }

    #[test]
    fn objective_count_is_worded_as_both_all_or_n_of_m() {
        let actual = [(1, 1), (2, 2), (3, 3), (2, 3), (1, 3)].map(|(some, all)| format_objective_count(some, all));
        assert_eq!(
            actual,
            ["1 objective", "both objectives", "all 3 objectives", "2 of 3 objectives", "1 of 3 objectives"]
        );
    }

    #[test]
    fn repeated_events_are_merged_if_frequent_or_overlapping() {
        let again = |id| event(id, Some(0), "all pods serve again");
        let actual = |timeline: &[TimelineEvent]| -> Vec<(u32, u64, u64)> {
            select_major_events(timeline, 9)
                .iter()
                .map(|event| (event.id, event.count, event.last.as_nanos()))
                .collect()
        };
        let twice = [event(0, None, "power is lost"), again(1), again(2)];
        assert_eq!(
            actual(&twice),
            [(0, 2, 0), (1, 2, 1), (2, 2, 2)],
            "once after the power loss and once after recovery"
        );
        let (long, within) = (TimelineEvent { last: SimTime::from_nanos(9), ..again(1) }, again(2));
        assert_eq!(actual(&[twice[0].clone(), long, within]), [(0, 2, 0), (1, 4, 9)], "overlapping events are merged");
        let frequent = [&twice[..], &[again(3), again(7)]].concat();
        assert_eq!(actual(&frequent), [(0, 2, 0), (1, 8, 7)]);
    }
}
