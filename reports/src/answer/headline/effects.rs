//! Headline sentences about the effects of a run's faults and changes, and about how each variant differs from the base
//! plan.

use super::{clause, explanation, format_estimate, metric_display_name};
use crate::answer::Entry;
use crate::answer::requests::NOTABLE_HARM_S;
use crate::diagnosis::blast_radius::BlastRadius;
use crate::diagnosis::effect_metrics::effect_metric_names;
use crate::diagnosis::explaining_run::run_explaining_verdict;
use crate::diagnosis::variants::survivor_bias;
use crate::diagnosis::verdict::limits::states_no_objective;
use crate::diagnosis::{Report, Verdict};
use crate::results::numbers::without_interval;
use crate::results::study_result::label::Label;
use crate::results::{VariantFindings, VerdictStatus, sentence_format, summary};
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::measures::requests::{RequestMetric, Requester};
use sim_eks::record::{
    DEPENDENCY_DOWNTIME, EventKind, HarmKind, PUBLIC_DOWNTIME, PUBLIC_TIME_LOST, is_about_dependencies,
};
use sim_kernel::CompactSort;
use sim_study::{Better, Estimate, Findings, Objective, Unit};
use std::collections::BTreeSet;

/// The maximum number of values in the `effects` sentence of the headline, and in each `variant` sentence.
const LISTED_EFFECTS_MAX: usize = 4;
const VARIANT_DIFFERENCES_MAX: usize = 3;
/// Two values are reported as the same if their relative difference is at most this fraction.
const SIMILARITY_TOLERANCE: f64 = 0.1;
/// A harm takes the headline from another if it lasts this many times as long. The value is an assumption.
pub(super) const WORSE_HARM_FACTOR: f64 = 1.5;
/// The maximum number of clients in the list of API outages, and of events in the `outcome` sentence.
const LISTED_CLIENTS_MAX: usize = 5;
const LISTED_OUTCOMES_MAX: usize = 3;
/// The kinds of events that report how a long-running process, such as an update, ended.
const OPERATION_END_EVENTS: &[EventKind] = &[
    EventKind::ControlPlaneUpdated,
    EventKind::ControlPlaneReturns,
    EventKind::ControlPlaneRefused,
    EventKind::ControlPlaneUnchanged,
    EventKind::UpdateEnds,
    EventKind::UpdateFails,
    EventKind::KarpenterNoDrift,
    EventKind::FargatePatched,
    EventKind::CreationRollback,
    EventKind::EndpointClosed,
    EventKind::ClusterDeleted,
    EventKind::EtcdRepair,
    EventKind::EtcdDisarmed,
    EventKind::StatefulBack,
    EventKind::JobFailed,
    EventKind::FaultNoTarget,
    EventKind::FaultStopped,
];
/// Metrics that are not worth reporting when they are 0.
const METRICS_OMITTED_AT_ZERO: &[&str] =
    &["nodes.limited.capacity", "nodes.drained", "nodes.moved", "evictions.refused", "pods.pending.end"];

/// Returns the sentences about effects that the verdict does not mention, followed by one sentence for each variant.
pub(super) fn effect_and_variant_sentences(report: &Report, verdict: &Verdict) -> Vec<Entry> {
    let deciding = verdict.deciding();
    let reported = deciding.iter().take(if verdict.missed { usize::MAX } else { 1 });
    let reported: Vec<&str> = reported.map(|judgement| judgement.objective.measure.as_str()).collect();
    let effects = describe_effects(report, &reported).map(|text| Label::Effects.entry(text));
    effects
        .into_iter()
        .chain(operation_outcome_sentence(report))
        .chain(report.variants.iter().map(|found| variant_sentence(report, found, &reported)))
        .collect()
}

/// Names the first event of each kind of harm that no objective judges.
pub(super) fn unjudged_harm(report: &Report) -> Vec<Entry> {
    let is_judged = |harm: &HarmKind| report.plan.objectives.iter().any(|objective| objective.measure == harm.metric());
    let events = || report.records.iter().flat_map(|record| &record.timeline);
    let first = |harm| events().find(|event| HarmKind::of_event(event) == Some(harm));
    let unjudged = HarmKind::ALL.into_iter().filter(|harm| !is_judged(harm)).filter_map(first);
    unjudged.map(|event| Label::Caveat.entry(format!("in one run, {}. No objective judges that", event.text))).collect()
}

pub(super) fn cause_of_first_effect(report: &Report) -> Vec<Entry> {
    let first = effect_estimates(report).into_iter().next();
    first.map(|it| explanation::metric_diagnosis_sentences(report, &it.name)).unwrap_or_default()
}

/// Returns the sentences of a run without objectives: the effects of its faults and changes, the cause of the first
/// effect, and a sentence for each variant.
pub(super) fn sentences_without_objectives(report: &Report) -> Vec<Entry> {
    let effects = describe_effects(report, &[]).map(|text| Label::Effects.entry(text));
    let reasons = cause_of_first_effect(report);
    let variants = report.variants.iter().map(|found| variant_sentence(report, found, &[]));
    effects
        .into_iter()
        .chain(reasons)
        .chain(unjudged_harm(report))
        .chain(operation_outcome_sentence(report))
        .chain(variants)
        .collect()
}

/// Describes how the faults and changes affect the base plan. Each metric that is not in `reported` gets one sentence,
/// except that the API outages of all clients share a sentence.
fn describe_effects(report: &Report, reported: &[&str]) -> Option<String> {
    let unreported: Vec<&Estimate> =
        effect_estimates(report).into_iter().filter(|found| !reported.contains(&found.name.as_str())).collect();
    let first_outage = unreported.iter().position(|found| client_of_outage_metric(&found.name).is_some());
    let sentence = |(index, estimate): (usize, &&Estimate)| match client_of_outage_metric(&estimate.name) {
        None => Some(clause::clause_with_interval(estimate)),
        Some(_) => (first_outage == Some(index)).then(|| describe_api_outages(&unreported)),
    };
    // Remove duplicates: two metrics can produce the same clause when both are 0, such as "no request fails".
    let mut seen = BTreeSet::new();
    let sentences = unreported.iter().enumerate().filter_map(sentence).filter(|text| seen.insert(text.clone()));
    let text = sentence_format::join_as_sentences(sentences.take(LISTED_EFFECTS_MAX))?;
    let base = &report.plan.base;
    Some(if base.is_empty() || base == "base" { text } else { format!("with \"{base}\", {text}") })
}

/// Lists API outages, the longest first: `the longest API outage is 30m for ci and 2 s for admin`.
fn describe_api_outages(estimates: &[&Estimate]) -> String {
    let mut clients: Vec<_> =
        estimates.iter().filter_map(|found| Some((client_of_outage_metric(&found.name)?, *found))).collect();
    clients.compact_sort_by(|(_, a), (_, b)| b.mean.unwrap_or(0.0).total_cmp(&a.mean.unwrap_or(0.0)));
    let entries = clients.iter().map(|(name, outage)| format!("{} for {name}", format_estimate(outage)));
    format!("the longest API outage is {}", short_list(entries, LISTED_CLIENTS_MAX, ListStyle::And))
}

/// Returns the name of the client or component if `metric` measures its longest API outage.
pub(crate) fn client_of_outage_metric(metric: &str) -> Option<&str> {
    match metric {
        "api.outage.kubelet" => Some("kubelets"),
        "api.outage.controllers" => Some("controllers"),
        _ => metric.strip_prefix("client.")?.strip_suffix(".outage"),
    }
}

/// Describes how long-running processes, such as updates, ended. The events come from the run whose timeline the
/// summary shows.
fn operation_outcome_sentence(report: &Report) -> Option<Entry> {
    let (record, _) = run_explaining_verdict(report)?;
    let mut endings: Vec<_> = record.timeline.iter().filter(|event| event.is_any(OPERATION_END_EVENTS)).collect();
    if endings.iter().any(|event| event.is(EventKind::EndpointClosed)) {
        // Changing the cluster's endpoint access also replaces the API servers. If the change locked clients out,
        // report only the lockout and not the replacement.
        endings.retain(|event| !event.is(EventKind::ControlPlaneUpdated));
    }
    endings.dedup_by_key(|event| (event.kind.clone(), event.first));
    let descriptions: Vec<String> = endings
        .iter()
        .take(LISTED_OUTCOMES_MAX)
        .map(|event| format!("at {}: {}", summary::format_clock_time(event.first), event.text))
        .collect();
    (!descriptions.is_empty()).then(|| Label::Outcome.entry(format!("in one run, {}", descriptions.join(". Then "))))
}

/// Returns the estimates of the metrics that show the effects of the plan's faults and changes. Metrics that kept their
/// best possible value come last.
pub(crate) fn effect_estimates(report: &Report) -> Vec<&Estimate> {
    let found = effect_metric_names(report.spec())
        .into_iter()
        .filter_map(|name| summary::find_estimate(&report.findings.total, &name));
    let mut found: Vec<&Estimate> = found
        .filter(|estimate| {
            estimate.mean.is_some_and(|mean| mean != 0.0 || !METRICS_OMITTED_AT_ZERO.contains(&estimate.name.as_str()))
        })
        .collect();
    found.compact_sort_by_key(|estimate| estimate.mean == Some(if estimate.better == Better::Up { 1.0 } else { 0.0 }));
    if states_no_objective(report.spec())
        && !report.schedule().is_empty()
        && let Some(worst) = worst_harm(report, &found)
    {
        found.retain(|it| it.name != worst.name);
        found.insert(0, worst);
    }
    found
}

/// Returns the longest harm if it is clearly worse than the first of `effects`. It need not be an effect that the steps
/// of the scenario suggest.
fn worst_harm<'r>(report: &'r Report, effects: &[&'r Estimate]) -> Option<&'r Estimate> {
    let findings = &report.findings;
    let down_s = summary::find_estimate(&findings.total, PUBLIC_DOWNTIME).and_then(|it| it.mean).unwrap_or(0.0);
    // The services that go down have a sentence of their own.
    let is_partial_loss = |it: &Estimate| it.name == PUBLIC_TIME_LOST && it.mean > Some(2.0 * down_s);
    let is_outage =
        |it: &&Estimate| it.name == "etcd.alarm" || client_of_outage_metric(&it.name).is_some() || is_partial_loss(it);
    let durations = effects.iter().copied().filter(|it| is_duration_of_harm(it));
    let all = durations.chain(findings.total.iter().filter(is_outage));
    let worst = all.max_by(|a, b| harm_s(findings, a).total_cmp(&harm_s(findings, b)))?;
    let first_s = effects.first().map_or(0.0, |it| harm_s(findings, it));
    (harm_s(findings, worst) > BlastRadius::BRIEF_S.max(WORSE_HARM_FACTOR * first_s)).then_some(worst)
}

/// A latency, or the time that an update takes, is no time of harm.
fn is_duration_of_harm(estimate: &Estimate) -> bool {
    ["workload.recovery", "workload.growth", "etcd.alarm", "etcd.election", PUBLIC_TIME_LOST]
        .contains(&estimate.name.as_str())
        || client_of_outage_metric(&estimate.name).is_some()
}

/// Returns for how long an effect does harm. One that has no such time counts like the shortest notable harm.
pub(super) fn harm_s(findings: &Findings, estimate: &Estimate) -> f64 {
    let lost = Requester::parse(&estimate.name).filter(|it| it.1 == RequestMetric::Served);
    let lost =
        lost.and_then(|(whose, _)| summary::find_estimate(&findings.total, &whose.metric(RequestMetric::TimeLost)));
    match lost {
        Some(lost) => lost.mean.unwrap_or(0.0),
        None if is_duration_of_harm(estimate) => estimate.mean.unwrap_or(0.0),
        None if clause::has_best_possible_value(estimate) => 0.0,
        None => NOTABLE_HARM_S,
    }
}

/// Describes whether a variant meets the plan's objectives, how it differs from the base plan, and what it costs.
fn variant_sentence(report: &Report, variant: &VariantFindings, reported: &[&str]) -> Entry {
    let objectives = &report.plan.objectives;
    let verdict = Verdict::evaluate(objectives, &variant.findings);
    let missed: Vec<&Objective> = verdict
        .objectives
        .iter()
        .filter(|found| found.outcome == VerdictStatus::Missed)
        .map(|found| &found.objective)
        .collect();
    let objective_metrics = objectives.iter().map(|objective| objective.measure.clone());
    let downtime = (!report.objects().dependencies.is_empty()).then(|| DEPENDENCY_DOWNTIME.to_owned());
    let is_new = reported.iter().all(|name| !is_about_dependencies(name));
    let shown = downtime.filter(|_| is_new).into_iter().chain(effect_metric_names(report.spec()));
    // If the variant misses objectives that the headline does not mention, list the first of them before all other
    // metrics. Skip this if the headline already mentions any objective that the variant misses.
    let is_reported = |objective: &&&Objective| reported.contains(&objective.measure.as_str());
    let new_miss = missed.first().filter(|_| !missed.iter().any(|objective| is_reported(&objective)));
    let first = new_miss
        .map(|objective| objective.measure.clone())
        .into_iter()
        .chain(reported.iter().map(|entry| (*entry).to_owned()));
    let (mut names, mut values): (Vec<String>, Vec<String>) = (Vec::new(), Vec::new());
    for name in
        first.chain(missed.iter().map(|objective| objective.measure.clone())).chain(shown).chain(objective_metrics)
    {
        if names.contains(&name) {
            continue;
        }
        // Always report the first metric, even if its difference from the base plan is not significant, because that
        // metric decides the verdict.
        let text = describe_significant_difference(report, variant, &name);
        let text =
            text.or_else(|| describe_insignificant_difference(report, variant, &name).filter(|_| values.is_empty()));
        let target_suffix = new_miss
            .filter(|entry| entry.measure == name)
            .map_or_else(String::new, |entry| format!(" (target {})", entry.text));
        values.extend(text.map(|text| text + &target_suffix));
        names.push(name);
    }
    values.truncate(VARIANT_DIFFERENCES_MAX);
    // No metric measures the time that Karpenter takes to replace drifted nodes, so quote the timeline event.
    let replaced = variant.timeline.iter().find(|event| event.is(EventKind::KarpenterNoDrift));
    values.extend(
        replaced.map(|event| format!("in one run, at {}: {}", summary::format_clock_time(event.first), event.text)),
    );
    let verdict_text = describe_variant_verdict(report, variant, &verdict);
    let extra_cost_usd = summary::find_estimate(&variant.differences, "cost.month.total").and_then(|found| found.mean);
    let price = extra_cost_usd
        .filter(|usd| usd.abs() >= 0.5)
        .map_or_else(String::new, |usd| format!(", {}", crate::results::Fix::price(usd)));
    let first = format!("\"{}\" {verdict_text}{price}", variant.name);
    Label::Variant.entry(sentence_format::join_as_sentences(std::iter::once(first).chain(values)).unwrap_or_default())
}

/// `verdict` covers only the plan's objectives. The variant's row also counts its own objectives and its load.
fn describe_variant_verdict(report: &Report, variant: &VariantFindings, verdict: &Verdict) -> String {
    let listed = verdict.without_absent_harms();
    let of_all = |count: usize| summary::format_objective_count(count, listed.objectives.len());
    let index = report.variants.iter().position(|it| it.name == variant.name);
    let of_row = report.choices(index.as_slice()).rows.get(1).and_then(|row| row.outcome);
    match (verdict.outcome(), of_row) {
        (None, _) => "was run too".to_owned(),
        (Some(VerdictStatus::Met), Some(VerdictStatus::Met)) => "meets every objective".to_owned(),
        (Some(VerdictStatus::Met), Some(VerdictStatus::Missed)) => "misses an objective of its own".to_owned(),
        (Some(VerdictStatus::Met), _) => "is not shown to meet every objective".to_owned(),
        (Some(VerdictStatus::Missed), _) => format!("misses {}", of_all(verdict.count(VerdictStatus::Missed))),
        (Some(other), _) => format!("leaves {} {}", of_all(listed.count(other)), other.word()),
    }
}

/// Describes how a metric differs between a variant and the base plan. Returns `None` unless the difference is
/// statistically significant and still visible after rounding.
fn describe_significant_difference(report: &Report, variant: &VariantFindings, name: &str) -> Option<String> {
    let [in_base, in_variant, change] = [&report.findings.total, &variant.findings.total, &variant.differences]
        .map(|all| summary::find_estimate(all, name));
    let (in_base, in_variant, change) = (in_base?, in_variant.filter(|_| name != "cost.month.total")?, change?);
    let size = if in_base.unit == Unit::Share && in_base.better == Better::Up {
        1.0 - in_base.mean?
    } else {
        in_base.mean?.abs()
    };
    let is_significant = change.mean?.abs() > change.half_width.unwrap_or(0.0).max(0.02 * size);
    let before = format_estimate(in_base);
    let is_biased = survivor_bias::is_biased(name, &report.findings, &variant.findings);
    let remark = if is_biased { format!(" ({})", survivor_bias::NOT_COMPARABLE_REMARK) } else { String::new() };
    let is_visible = without_interval(&format_estimate(in_variant)) != without_interval(&before);
    let clause = clause::clause_with_value(in_variant, &clause::format_mean_and_interval(in_variant));
    (is_significant && is_visible)
        .then(|| format!("{clause}, instead of {}{remark}", without_interval(&clause::format_mean(in_base))))
}

/// Describes a variant's value for a metric when the difference from the base plan is not significant, or disappears
/// after rounding.
fn describe_insignificant_difference(report: &Report, variant: &VariantFindings, name: &str) -> Option<String> {
    let (in_base, in_variant) =
        (summary::find_estimate(&report.findings.total, name)?, summary::find_estimate(&variant.findings.total, name)?);
    let Some(other) = in_variant.mean else {
        return Some(format!("no run has a value for {}", metric_display_name(name)));
    };
    let loss = |mean: f64| if in_base.unit == Unit::Share && in_base.better == Better::Up { 1.0 - mean } else { mean };
    let is_near = in_base
        .mean
        .is_some_and(|base_mean| (base_mean - other).abs() <= SIMILARITY_TOLERANCE * loss(base_mean).max(loss(other)));
    Some(
        match is_near || without_interval(&format_estimate(in_base)) == without_interval(&format_estimate(in_variant)) {
            true => format!("{} (no difference found)", clause::clause_with_interval(in_variant)),
            false => {
                format!(
                    "{}, compared with {} (too few runs to be sure)",
                    clause::clause_with_interval(in_variant),
                    clause::format_mean(in_base)
                )
            }
        },
    )
}
