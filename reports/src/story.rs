//! What every report says of a document, in the same words: what was run, what was done to it, which case tells most,
//! which facts are its turning points.

use crate::text::harmless;
use crate::{Document, numbers};
use sim_eks::measures::{self, Told};
use sim_eks::objects::Objects;
use sim_eks::parameters::VersionRule;
use sim_eks::plan::NoteKind;
use sim_eks::record::{Details, EventKind, Fact, Weight};
use sim_eks::{OMISSIONS, Omission, Plan};
use sim_kernel::SimTime;
use sim_study::{Better, CaseFindings, Estimate, Findings};
use std::collections::BTreeMap;

/// The command that gives a document again, as far as its plan knows.
pub fn command(plan: &Plan, seed: u64, replications: u32) -> String {
    let mut command = format!("ekssim run {} --seed {seed}", shell_word(&plan.scenario));
    if replications != plan.replications {
        command.push_str(&format!(" --replications {replications}"));
    }
    for setting in plan.settings.iter().filter(|setting| setting.origin == "--set") {
        command.push_str(&format!(" --set {}", shell_word(&format!("{}={}", setting.path, setting.value))));
    }
    command
}

/// A word as a shell reads it: quoted if it holds anything that a shell would take for its own.
pub fn shell_word(word: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_./=,:+%@".contains(c);
    if !word.is_empty() && word.chars().all(plain) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

/// What was run, in a line: the cluster, its size and the simulated time.
pub fn cluster_line(plan: &Plan, objects: &Objects) -> String {
    let cluster = &plan.cluster;
    let zones = cluster.zones.iter().filter(|zone| zone.in_cluster).count();
    // A NodePool has no desired size: its nodes are those of the dump.
    let is_node_pool = |name: &str| cluster.node_groups.iter().any(|group| group.name == name && group.pool.is_some());
    let in_node_pools = objects.nodes.iter().filter(|node| is_node_pool(&node.group)).count() as u64;
    format!(
        "{}: Kubernetes {}.{} in {}, {}, {}, {}; etcd model: {}",
        cluster.name,
        cluster.version.major,
        cluster.version.minor,
        cluster.region,
        counted(zones as u64, "zone"),
        counted(u64::from(cluster.nodes()) + in_node_pools, "node"),
        workloads(plan),
        plan.parameters.etcd.backend,
    )
}

/// The pods of a plan and what they are of: `20 pods in 2 Deployments and 1 StatefulSet`. The shapes of a trace's pods are no
/// Deployments for people.
fn workloads(plan: &Plan) -> String {
    let own = plan.pod_trace.as_ref().map_or(usize::MAX, |trace| trace.first_shape as usize);
    let own = &plan.deployments[..own.min(plan.deployments.len())];
    let of_kind = |kind| own.iter().filter(|each| each.kind_name() == kind).count() as u64;
    let kinds = ["Deployment", "StatefulSet", "Job"].map(|kind| (kind, of_kind(kind)));
    let some = kinds.iter().filter(|(_, count)| *count > 0).map(|(kind, count)| counted(*count, kind));
    let pods = counted(own.iter().map(|each| u64::from(each.replicas)).sum(), "pod");
    let written = match some.collect::<Vec<_>>() {
        none if none.is_empty() => pods,
        some => format!("{pods} in {}", some.join(" and ")),
    };
    let trace = plan.pod_trace.as_ref().map(|trace| format!(" and the pods of {}", trace.file));
    written + &trace.unwrap_or_default()
}

/// `1 node`, `1,667 nodes`.
pub fn counted(count: u64, noun: &str) -> String {
    let plural = if count == 1 { "" } else { "s" };
    format!("{} {noun}{plural}", numbers::show(sim_study::Unit::Count, count as f64))
}

/// `both services`, `all 3 services`.
pub(crate) fn all_of(count: u64, noun: &str) -> String {
    if count == 2 { format!("both {noun}s") } else { format!("all {}", counted(count, noun)) }
}

/// Some of all objectives: `2 of 3 objectives`, `all 3 objectives`, and `1 objective` where there is no other.
pub fn objectives(some: usize, all: usize) -> String {
    match counted(all as u64, "objective") {
        only if all == 1 => only,
        _ if some == all => all_of(all as u64, "objective"),
        several => format!("{some} of {several}"),
    }
}

/// A point in time to the second, cut off: `0:10:02`.
pub fn clock(time: SimTime) -> String {
    let shown = time.to_string();
    shown.split_once('.').map_or(shown.clone(), |(seconds, _)| seconds.to_owned())
}

/// When a fact happened, from the first fault or change on, or from the start where there is none: `+51.2s`, or the first
/// and the last of many, `+5m55s to +6m45s`.
pub fn since_the_first_step(plan: &Plan, objects: &Objects, fact: &Fact) -> String {
    let zero = objects.first_step(plan).unwrap_or(SimTime::ZERO);
    let since = |time: SimTime| match time.as_nanos() >= zero.as_nanos() {
        true => format!("+{}", span(time.saturating_since(zero).as_secs_f64())),
        false => format!("-{}", span(zero.saturating_since(time).as_secs_f64())),
    };
    let (first, last) = (since(fact.first), since(fact.last));
    if first == last { first } else { format!("{first} to {last}") }
}

/// A span as a timeline shows it: milliseconds within the first second, tenths within two minutes, then seconds.
fn span(seconds: f64) -> String {
    match seconds {
        s if s < 1.0 => format!("{s:.3}s"),
        s if s < 120.0 => format!("{s:.1}s"),
        s if s < 3_600.0 => format!("{}m{:02}s", s as u64 / 60, s as u64 % 60),
        s => format!("{}h{:02}m{:02}s", s as u64 / 3_600, s as u64 / 60 % 60, s as u64 % 60),
    }
}

/// The measure of a name, if any run gives one.
pub fn measure<'a>(estimates: &'a [Estimate], name: &str) -> Option<&'a Estimate> {
    estimates.iter().find(|estimate| estimate.name == name)
}

/// The families of measures of which each client class has one: name, heading.
pub const CLASS_FAMILIES: [(&str, &str); 4] = [
    ("api.availability.", "availability"),
    ("api.latency.p50.", "latency p50"),
    ("api.latency.p99.", "latency p99"),
    ("api.outage.", "longest outage"),
];

/// A row of the table of clients: who, and a figure for each of [`CLASS_FAMILIES`].
pub type ClientRow<'a> = (String, [Option<&'a Estimate>; CLASS_FAMILIES.len()]);

/// What each class of clients saw, as far as any measure tells of it, then each of several agents and operators by its name,
/// then all clients.
pub fn client_rows<'a>(plan: &Plan, estimates: &'a [Estimate]) -> Vec<ClientRow<'a>> {
    let mut classes: Vec<&str> = Vec::new();
    for estimate in estimates.iter().filter(|estimate| estimate.mean.is_some()) {
        let class = CLASS_FAMILIES.iter().find_map(|(family, _)| estimate.name.strip_prefix(family));
        if let Some(class) = class.filter(|class| !classes.contains(class) && !class.ends_with(Findings::EXPECTED)) {
            classes.push(class);
        }
    }
    let of_class = |class: &str| {
        let of = |(family, _)| measure(estimates, format!("{family}{class}").trim_end_matches('.'));
        (class_name(class), CLASS_FAMILIES.map(of))
    };
    let mut rows: Vec<ClientRow<'_>> = classes.iter().map(|class| of_class(class)).collect();
    for workload in plan.workloads.iter().filter(|_| plan.workloads.len() > 1) {
        let of = |what| measure(estimates, &format!("client.{}.{what}", workload.name));
        rows.push((harmless(&workload.name), [of("availability"), None, of("latency.p99"), of("outage")]));
    }
    let all = of_class("");
    if !classes.is_empty() && all.1.iter().any(Option::is_some) {
        rows.push(all);
    }
    rows
}

/// What a client class is called: `all clients` for the empty one.
pub fn class_name(class: &str) -> String {
    match class {
        "" => "all clients".to_owned(),
        "kubelet.struck_zone" => "kubelet, affected zone".to_owned(),
        "kubelet.other_zones" => "kubelet, other zones".to_owned(),
        _ => harmless(class),
    }
}

/// Whether a measure is told in the table of client classes.
pub fn is_of_a_class(name: &str) -> bool {
    CLASS_FAMILIES.iter().any(|(family, _)| name.starts_with(family) || name == family.trim_end_matches('.'))
}

/// The columns of the table of cases: measures, headings.
const CASE_COLUMNS: [(&str, &str); 6] = [
    ("api.availability", "API availability"),
    ("api.outage.kubelet", "kubelet outage"),
    ("nodes.not_ready_falsely", "falsely NotReady"),
    ("workload.availability", "replica availability"),
    ("workload.connections.failed", "connections failed"),
    ("workload.recovery", "recovery"),
];

/// The measures that tell the cases apart at a glance, at most six: name and heading. Where the model gives none of the
/// usual ones, its first measures.
pub fn key_measures(findings: &Findings) -> Vec<(String, String)> {
    let known: Vec<_> = CASE_COLUMNS
        .iter()
        .filter(|(name, _)| measure(&findings.total, name).is_some())
        .map(|(name, heading)| ((*name).to_owned(), (*heading).to_owned()))
        .collect();
    if !known.is_empty() {
        return known;
    }
    findings.total.iter().take(4).map(|estimate| (estimate.name.clone(), estimate.name.clone())).collect()
}

/// What people call a measure; its own name where this release does not know it.
pub fn heading(name: &str) -> String {
    measures::heading(name).unwrap_or_else(|| name.to_owned())
}

/// Measures that answer a question only where the pods of a trace run.
const OF_TRACES: [&str; 3] = ["pods.start.p50", "pods.start.p99", "pods.finished"];

/// Whether summaries of a plan have a line for a measure.
pub fn is_told(plan: &Plan, name: &str) -> bool {
    let matters = plan.pod_trace.is_some() || !OF_TRACES.contains(&name);
    matters && measures::find(name).is_some_and(|row| row.told == Told::Summary)
}

/// Which resource of the control plane came nearest to its limit, or went beyond it, in a sentence with a space after it;
/// nothing where the model does not tell.
pub fn busiest(findings: &Findings) -> String {
    let limits =
        findings.total.iter().filter_map(|estimate| Some((estimate.name.strip_prefix("limit.")?, estimate.mean?)));
    let Some((name, share)) = limits.max_by(|a, b| a.1.total_cmp(&b.1)) else { return String::new() };
    let words =
        sim_eks::Resource::ALL.into_iter().find(|resource| resource.name() == name).map_or(name, |it| it.words());
    let share = numbers::show(sim_study::Unit::Share, share);
    format!("Closest to its limit: the {words}, with a peak demand of {share}. ")
}

/// The case that tells most: whose API was available least, or else whose first measure with a good and a bad side is
/// worst; the more probable one of equals.
pub fn telling_case(findings: &Findings) -> usize {
    let judged = measure(&findings.total, "api.availability")
        .or_else(|| findings.total.iter().find(|estimate| estimate.better != Better::Neither));
    let Some(judged) = judged else { return 0 };
    let badness = |case: &CaseFindings| {
        let mean = measure(&case.measures, &judged.name).and_then(|estimate| estimate.mean);
        let sign = if judged.better == Better::Up { -1.0 } else { 1.0 };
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

/// The facts that a short telling needs, in their order: the turning points, filled up with the steps that brought
/// about most, at most `most`. What comes again and again is one of them, from its first to its last time.
pub fn turning_points(timeline: &[Fact], most: usize) -> Vec<Fact> {
    turning_points_with(timeline, None, &[], most)
}

/// The same, where the facts with the ids `deciding` are chosen before all others, in that order.
pub fn turning_points_with(timeline: &[Fact], details: Option<&Details>, deciding: &[u32], most: usize) -> Vec<Fact> {
    let mut ranked = recurring_as_one(timeline, details);
    let told_as = |id: &u32| {
        let own = likeness(&timeline[position(timeline, *id)?], details);
        let first_alike = || timeline.iter().find(|fact| likeness(fact, details) == own);
        ranked.iter().find(|fact| fact.id == *id).or_else(first_alike).map(|fact| fact.id)
    };
    let deciding: Vec<u32> = deciding.iter().filter_map(told_as).collect();
    ranked.retain(|fact| fact.weight >= Weight::Step);
    let consequences = consequences(timeline);
    let rank = |fact: &Fact| (fact.weight, position(timeline, fact.id).map_or(0, |at| consequences[at]), fact.count);
    ranked.sort_by(|a, b| rank(b).cmp(&rank(a)).then(a.id.cmp(&b.id)));
    ranked.sort_by_key(|fact| deciding.iter().position(|id| *id == fact.id).unwrap_or(usize::MAX));
    ranked.truncate(most);
    ranked.sort_by_key(|fact| (fact.first, fact.id));
    ranked
}

/// How often the same words are told apart: a loss and a return of power each have their recovery.
const TOLD_APART: usize = 2;

/// Kinds of events whose text holds a count that varies, and that are about the whole cluster.
const COUNTING: [EventKind; 4] = [
    EventKind::AutoscalerScan,
    EventKind::AutoscalerDecides,
    EventKind::AutoscalerPhantoms,
    EventKind::KarpenterProvisions,
];
/// The same for kinds of events that are about a workload, a node group or a zone.
const COUNTING_BY_OBJECT: [EventKind; 7] = [
    EventKind::DeploymentAutoscaled,
    EventKind::GroupScaled,
    EventKind::GroupRebalances,
    EventKind::PodsDead,
    EventKind::PodsKilled,
    EventKind::PodNoRoom,
    EventKind::PodBoundToZone,
];

/// What makes two events repeats of each other: their kind, their workload, node group and zone, and their text
/// unless it holds a varying count. A scale-in is no repeat of a scale-out.
type Likeness<'e> = (&'e str, [Option<&'e str>; 3], Option<&'e str>, bool);

/// Events without a cause are steps of the plan, which keep their own counts.
fn likeness<'e>(fact: &'e Fact, details: Option<&'e Details>) -> Likeness<'e> {
    let own = details.and_then(|details| details.of(fact));
    let objects =
        own.map_or([None; 3], |own| [own.workload.as_deref(), own.node_group.as_deref(), own.zone.as_deref()]);
    let has_count = fact.is_any(&COUNTING) || own.is_some() && fact.is_any(&COUNTING_BY_OBJECT);
    let text = if has_count && fact.cause.is_some() { None } else { Some(fact.text.as_str()) };
    (fact.kind.as_str(), objects, text, own.is_some_and(|own| own.is_scale_in))
}

/// The events, with repeats merged into the first if they overlap in time or are more than [`TOLD_APART`].
fn recurring_as_one(timeline: &[Fact], details: Option<&Details>) -> Vec<Fact> {
    let mut alike: BTreeMap<Likeness<'_>, Vec<&Fact>> = BTreeMap::new();
    for fact in timeline {
        alike.entry(likeness(fact, details)).or_default().push(fact);
    }
    let mut told: Vec<Fact> = Vec::new();
    for same in alike.into_values() {
        if same.len() <= TOLD_APART && !same.windows(2).any(|two| two[1].first < two[0].last) {
            told.extend(same.into_iter().cloned());
            continue;
        }
        let mut merged = same[0].clone();
        merged.count = same.iter().map(|fact| fact.count).sum();
        merged.last = same.iter().map(|fact| fact.last).fold(merged.last, Ord::max);
        if same.iter().any(|fact| fact.text != merged.text) {
            merged.text.push_str(" (and similar)");
        }
        told.push(merged);
    }
    told.sort_by_key(|fact| fact.id);
    told
}

/// Where the fact of an id stands, if it is listed. Ids rise along a timeline.
fn position(timeline: &[Fact], id: u32) -> Option<usize> {
    timeline.binary_search_by_key(&id, |fact| fact.id).ok()
}

/// How many facts each fact brought about, directly or not, in the timeline's order.
fn consequences(timeline: &[Fact]) -> Vec<u64> {
    let mut counts = vec![0u64; timeline.len()];
    for (at, fact) in timeline.iter().enumerate().rev() {
        let cause = fact.cause.and_then(|id| position(&timeline[..at], id));
        if let Some(cause) = cause {
            counts[cause] += counts[at] + 1;
        }
    }
    counts
}

/// The nearest fact, going from cause to cause, for which `shown` holds; `None` if there is none.
pub fn shown_cause<'a>(timeline: &'a [Fact], fact: &Fact, shown: impl Fn(&Fact) -> bool) -> Option<&'a Fact> {
    let mut at = fact.cause;
    let mut below = fact.id;
    while let Some(id) = at.filter(|&id| id < below) {
        let cause = &timeline[position(timeline, id)?];
        if shown(cause) {
            return Some(cause);
        }
        below = cause.id;
        at = cause.cause;
    }
    None
}

/// How many notes of a kind the plan has.
pub fn notes(plan: &Plan, kind: NoteKind) -> usize {
    plan.notes.iter().filter(|note| note.kind == kind).count()
}

/// What the plan's version of Kubernetes lacks of later ones, as far as that is simulated: how it is instead. What a user has
/// set goes by no version.
pub fn older_rules(plan: &Plan) -> Vec<&'static str> {
    let goes_by_version = |path: &str| {
        let set = plan.settings.iter().find(|setting| setting.path == path);
        set.is_none_or(|setting| setting.origin.starts_with("Kubernetes "))
    };
    let missing = VersionRule::missing_in(plan.cluster.version.minor);
    missing.filter(|rule| goes_by_version(rule.path)).map(|rule| rule.before).collect()
}

/// What the model leaves out that matters to a plan or to one of its variants, and the rest.
pub fn omissions(document: &Document) -> (Vec<&'static Omission>, Vec<&'static Omission>) {
    let plans = || std::iter::once(&document.plan).chain(document.plan.variants.iter().map(|variant| &variant.plan));
    OMISSIONS.iter().partition(|omission| plans().any(|plan| omission.matters_to(plan)))
}

/// The warnings about the run itself, in addition to the notes on its input.
pub fn warnings(document: &Document) -> Vec<String> {
    let omitted = document.left_out.iter().map(|what| format!("omitted to keep the record small: {what}"));
    let truncated = document.records.iter().filter(|record| record.facts_dropped > 0).map(|record| {
        let dropped = counted(record.facts_dropped, "event");
        format!("the timeline of replication {} is full and omits {dropped}", record.replication)
    });
    omitted.chain(truncated).chain(result_warnings(document)).collect()
}

/// Those of them that put the results in doubt.
pub fn result_warnings(document: &Document) -> Vec<String> {
    let mut warnings = Vec::new();
    for record in &document.records {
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
    let drawn: f64 = document.findings.cases.iter().map(|case| case.case.probability).sum();
    if drawn < 0.999 {
        let rest = numbers::probability(1.0 - drawn);
        warnings.push(format!("no replication covers some cases, which have a total probability of {rest}"));
    }
    warnings
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fact(id: u32, cause: Option<u32>, text: &str) -> Fact {
        let at = SimTime::from_nanos(u64::from(id));
        Fact {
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
    fn repeats_of_a_kind_with_other_counts_are_merged_into_the_first() {
        let of_kind = |kind: EventKind, fact: Fact| Fact { kind: kind.name().to_owned(), ..fact };
        let scan = |id, pods| of_kind(EventKind::AutoscalerScan, fact(id, Some(0), &format!("finds {pods} pods")));
        let often = [fact(0, None, "3 pods are wanted"), scan(1, 220), scan(2, 1189), scan(3, 178)];
        let told = turning_points(&often, 9);
        assert_eq!(told.len(), 2);
        assert_eq!((told[1].text.as_str(), told[1].count), ("finds 220 pods (and similar)", 6));
        let scaled = |id| of_kind(EventKind::GroupScaled, fact(id, Some(0), &format!("group-{id} is scaled")));
        let groups = [fact(0, None, "3 pods are wanted"), scaled(1), scaled(2), scaled(3)];
        assert_eq!(turning_points(&groups, 9).len(), 4, "events with unknown objects stay apart");
    }

    #[test]
    fn objectives_are_counted_as_people_do() {
        let told = [(1, 1), (2, 2), (3, 3), (2, 3), (1, 3)].map(|(some, all)| objectives(some, all));
        assert_eq!(
            told,
            ["1 objective", "both objectives", "all 3 objectives", "2 of 3 objectives", "1 of 3 objectives"]
        );
    }

    #[test]
    fn what_happens_again_and_again_is_told_once() {
        let again = |id| fact(id, Some(0), "all pods serve again");
        let told = |timeline: &[Fact]| -> Vec<(u32, u64, u64)> {
            turning_points(timeline, 9).iter().map(|fact| (fact.id, fact.count, fact.last.as_nanos())).collect()
        };
        let twice = [fact(0, None, "power is lost"), again(1), again(2)];
        assert_eq!(told(&twice), [(0, 2, 0), (1, 2, 1), (2, 2, 2)], "once after the loss, once after the return");
        let (long, within) = (Fact { last: SimTime::from_nanos(9), ..again(1) }, again(2));
        assert_eq!(told(&[twice[0].clone(), long, within]), [(0, 2, 0), (1, 4, 9)], "both in the same minutes");
        let often = [&twice[..], &[again(3), again(7)]].concat();
        assert_eq!(told(&often), [(0, 2, 0), (1, 8, 7)]);
    }
}
