//! Summarizes the result of a run in one sentence.

use super::sentence_format;
use super::summary_focus::{
    SummaryFocus, Topic, affects_api_clients, has_variant_difference, is_client_outage_metric,
    longest_outage_per_client,
};
use crate::blast_radius::BlastRadius;
use crate::headline::{self, clause};
use crate::numbers::{format_longest_time, show};
use crate::variants::survivor_bias;
use crate::verdict::limits::RECOVERY;
use crate::{Judgement, Report, VariantFindings, VerdictStatus, summary, warnings};
use sim_eks::internal::{ListStyle, short_list};
use sim_kernel::internal::CompactSort;
use sim_study::{Estimate, Findings, Unit};

/// The smallest cost difference between a variant and the base plan that the headline mentions, as a fraction of the
/// base plan's monthly cost.
const NOTABLE_COST_DIFFERENCE_FRACTION: f64 = 0.05;
/// The maximum number of clients or variants that the sentence names.
const LISTED_NAMES_MAX: usize = 3;

/// Returns the headline sentence of a run, with its final period.
pub(super) fn build_headline(report: &Report, focus: &SummaryFocus<'_>) -> String {
    // A service outage is always mentioned, regardless of the objectives.
    let unmet_limit = focus.unmet_objective().and_then(|unmet| headline::describe_unmet_limit(report, unmet));
    let down = describe_outages(report).filter(|_| unmet_limit.is_none());
    let whole = unmet_limit.or_else(|| describe_variant_comparison(report, focus, down.as_deref()));
    let down = down.filter(|_| whole.is_none());
    let mut clauses = whole.map_or_else(|| headline_clauses(report, focus), |text| vec![text]);
    if let Some(down) = down {
        let is_main = focus.topic == Topic::Services
            && (report.blast_radius.limits.is_none() || focus.unmet_objective().is_none());
        clauses.insert(if is_main { 0 } else { clauses.len().min(1) }, down);
    }
    clauses.dedup();
    clauses.truncate(2);
    if clauses.is_empty() {
        return "The run has no metric with a value.".to_owned();
    }
    let mut text = clauses.join(", and ");
    if warnings::uses_example_workloads(&report.plan) {
        text = format!("for example pods only (your files have no workload), {text}");
    }
    let outcome = focus.deciding_objective.map(|deciding| deciding.outcome);
    if let Some(caveat) = warnings::broken_reference_caveat(&report.plan, outcome) {
        text = format!("{caveat}, {text}");
    }
    sentence_format::capitalized(&text) + "."
}

/// Returns the clauses of the headline for a plan without variants. The most important clause comes first.
fn headline_clauses(report: &Report, focus: &SummaryFocus<'_>) -> Vec<String> {
    let deciding = focus.deciding_objective.map(|first| first.objective.measure.as_str());
    // The words "whichever zone fails" claim that the failure of every zone was tested. That test is run only for the
    // objective that determines the verdict, so only the clause about that objective gets these words.
    let scope = |metric: &str| {
        let first = focus.deciding_objective.filter(|_| deciding == Some(metric));
        first.map_or_else(String::new, |first| headline::zone_scope_suffix(report, first, ", whichever zone fails"))
    };
    let metric_clause = |estimate: &Estimate| match is_client_outage_metric(&estimate.name) {
        true => describe_client_outages(&report.findings),
        false if estimate.name == RECOVERY && report.blast_radius.limits.is_some() => {
            describe_recovery(report).map(|clause| clause + &scope(&estimate.name))
        }
        false => Some(clause::clause_with_mean(estimate) + &scope(&estimate.name)),
    };
    let is_same = |a: &str, b: &str| a == b || is_client_outage_metric(a) && is_client_outage_metric(b);
    let effects = headline::effect_estimates(report).into_iter().filter(|_| focus.main_effect_metric.is_some());
    if let Some(unmet) = focus.unmet_objective() {
        let metric = &unmet.objective.measure;
        let effect = effects.filter(|entry| !is_same(&entry.name, metric)).find_map(metric_clause);
        let mut clauses: Vec<String> =
            std::iter::once(describe_unmet_objective(unmet) + &scope(metric)).chain(effect).collect();
        // Mention the API outage first, because the outage is what caused the loss of replicas.
        if focus.topic == Topic::Api && metric.starts_with("workload.") {
            clauses.reverse();
        }
        return clauses;
    }
    let objectives = focus.met_objective_estimates.iter().copied();
    let mut metrics: Vec<&Estimate> = Vec::new();
    for next in focus.main_effect_metric.into_iter().chain(objectives.clone().take(1)).chain(effects).chain(objectives)
    {
        if metrics.len() < 2 && metrics.iter().all(|known| !is_same(&known.name, &next.name)) {
            metrics.push(next);
        }
    }
    let lead = metrics.first().map(|entry| entry.name.as_str());
    let services = match &report.blast_radius.limits {
        Some(limits) => describe_outages(report).is_none().then(|| headline::limits::describe_met_limits(limits)),
        None => describe_services_up(report),
    };
    let services = services.filter(|_| matches!(lead, Some("workload.recovery" | "workload.availability")));
    describe_cluster_creation(report)
        .into_iter()
        .chain(services)
        .chain(metrics.into_iter().filter_map(metric_clause))
        .collect()
}

/// Describes the recovery time of a run with service limits, using the same values as the verdict.
fn describe_recovery(report: &Report) -> Option<String> {
    let limits = report.blast_radius.limits.as_ref()?;
    let estimate = Estimate { name: RECOVERY.to_owned(), ..report.judged_estimate(RECOVERY)?.clone() };
    // An outage that occurs only in some placements can be longer than the mean recovery time.
    let is_exceeded = limits.has_outage_longer_than(estimate.mean?);
    Some(match limits.reduced_redundancy.len() {
        0 if is_exceeded && !clause::has_best_possible_value(&estimate) => {
            clause::clause_with_mean(&estimate) + " on average"
        }
        0 => clause::clause_with_mean(&estimate),
        1 => "1 workload runs with reduced redundancy".to_owned(),
        count => format!("{count} workloads run with reduced redundancy"),
    })
}

/// Describes the outages that are not brief, or returns `None` if there are none.
fn describe_outages(report: &Report) -> Option<String> {
    let Some(limits) = &report.blast_radius.limits else { return describe_services_down(&report.blast_radius) };
    let verdict = crate::verdict(report);
    let judgement = verdict.objectives.iter().find(|it| it.objective.measure == sim_eks::record::SERVICES_OVER_LIMIT);
    let has_outage = limits.services.iter().any(|service| !service.is_brief());
    // A partial loss of requests is no outage, and matters less than a missed objective.
    let only_loses_requests = limits.services.iter().all(|it| it.is_brief() || it.losing_requests_s.is_some());
    if only_loses_requests && verdict.outcome() == Some(VerdictStatus::Missed) {
        return None;
    }
    let unmet = judgement.and_then(|judgement| headline::describe_unmet_limit(report, judgement));
    unmet.or_else(|| has_outage.then(|| headline::limits::describe_met_limits(limits)))
}

/// Describes the result of an objective that is not met.
fn describe_unmet_objective(judgement: &Judgement) -> String {
    let objective = &judgement.objective;
    let Some(estimate) = judgement.estimate.as_ref().filter(|estimate| estimate.mean.is_some()) else {
        return format!("no run has a value for {}", sentence_format::shorten_name(&objective.measure));
    };
    let (missed, runs) = judgement.missed_runs;
    let remark = match judgement.outcome {
        VerdictStatus::Open => " (too close to the target to call)".to_owned(),
        // Some objectives require a given fraction of the runs to meet the target. Such an objective can be missed
        // although the mean looks fine, so say how many runs miss the target.
        _ if objective.share_of_runs.is_some() => format!(" ({missed} of {runs} runs miss the target)"),
        _ => String::new(),
    };
    let variant = objective.variant.as_ref().map_or_else(String::new, |name| format!(" {}", variant_phrase(name)));
    clause::clause_with_mean(estimate) + &variant + &remark
}

/// Describes how long eksctl takes to create the cluster. The time is taken from the first recorded run.
fn describe_cluster_creation(report: &Report) -> Option<String> {
    let ended = report.records.first()?.creation.as_ref()?.ended?;
    let seconds = ended.saturating_since(sim_kernel::SimTime::ZERO).as_secs_f64();
    Some(format!("eksctl creates the cluster in about {}", show(Unit::Seconds, (seconds / 60.0).round() * 60.0)))
}

/// Describes the services that have an outage, ignoring brief outages. Returns `None` if there is no such service.
fn describe_services_down(radius: &BlastRadius) -> Option<String> {
    let (never, down): (Vec<_>, Vec<_>) =
        radius.down.iter().filter(|entry| !entry.is_brief()).partition(|entry| entry.never_served);
    let all = summary::count_with_noun(radius.services.into(), "service");
    let Some(longest) = down.first() else {
        let verb = if never.len() == 1 { "is" } else { "are" };
        return (!never.is_empty()).then(|| format!("{} of {all} {verb} not running at all", never.len()));
    };
    let mean = show(Unit::Seconds, longest.downtime_s);
    let subject = match down.len() == radius.services as usize {
        true => summary::format_all_of(radius.services.into(), "service"),
        false => format!("{} of {all}", down.len()),
    };
    let is_sometimes = down.iter().any(|service| service.runs_down < service.runs);
    let time = match (longest.is_unfinished, down.len()) {
        (true, _) => format!("more than {mean}"),
        (false, 1) => mean,
        (false, _) => format_longest_time(down.iter().map(|service| service.longest_downtime_s), longest.downtime_s),
    };
    Some(match (down.len(), is_sometimes) {
        (1, true) => format!("service {} can go down for {time}", sentence_format::shorten_name(&longest.name)),
        (1, false) => format!("service {} goes down for {time}", sentence_format::shorten_name(&longest.name)),
        (_, true) => format!("{subject} can go down completely for {time}"),
        (_, false) => format!("{subject} go down completely for {time}"),
    })
}

/// Returns a clause saying that services stay up or have only brief outages. Returns `None` if a service has a longer
/// outage. Also returns `None` for results from an ekssim release that did not record service outages.
fn describe_services_up(report: &Report) -> Option<String> {
    let down = &report.blast_radius.down;
    let Some(longest) = down.iter().map(|service| service.downtime_s).reduce(f64::max) else {
        let count = summary::find_estimate(&report.findings.total, "workload.down")?;
        return count.mean.map(|_| clause::clause_with_mean(count));
    };
    let time = show(Unit::Seconds, longest.round().max(1.0));
    down.iter().all(|service| service.is_brief()).then(|| format!("services have only brief outages (about {time})"))
}

/// Describes which clients lose API access and how long their outages last.
fn describe_client_outages(findings: &Findings) -> Option<String> {
    let all = longest_outage_per_client(findings);
    let (_, longest) = *all.first()?;
    let long = all.iter().filter(|(_, outage)| outage.mean.is_some_and(|mean| mean >= BlastRadius::BRIEF_S));
    let names: Vec<String> = long.map(|(name, _)| sentence_format::shorten_name(name)).collect();
    let time = clause::format_mean(longest);
    Some(match names.len() {
        0 if clause::has_best_possible_value(longest) => "no client loses API access".to_owned(),
        0 => format!("clients lose API access for at most {time} on average"),
        count => {
            let maxima = all.iter().map(|(_, outage)| outage.range.map(|[_, longest]| longest));
            let is_bounded = count > 1 && longest.unfinished == 0;
            let time = if is_bounded { format_longest_time(maxima, longest.mean?) } else { time };
            let client_names = if count == all.len() && count > 1 {
                "all clients".to_owned()
            } else {
                short_list(names, LISTED_NAMES_MAX, ListStyle::And)
            };
            format!("the API is unavailable to {client_names} for {time}")
        }
    })
}

/// Returns the headline text that compares the base plan with its variants on the most informative metric, or `None` if
/// there is nothing to compare. `down` is the clause about service outages in the base plan, if it has any.
fn describe_variant_comparison(report: &Report, focus: &SummaryFocus<'_>, down: Option<&str>) -> Option<String> {
    let is_variant_objective = focus.unmet_objective().is_some_and(|unmet| unmet.objective.variant.is_some());
    if report.variants.is_empty() || is_variant_objective {
        return None;
    }
    let metric = *focus.comparison_metrics(report).first()?;
    let base_estimate =
        summary::find_estimate(&report.findings.total, metric).filter(|base_estimate| base_estimate.mean.is_some())?;
    if let Some(text) =
        describe_api_outage_comparison(report, metric, down).filter(|_| focus.unmet_objective().is_none())
    {
        return Some(text);
    }
    let clause =
        focus.unmet_objective().map_or_else(|| clause::clause_with_mean(base_estimate), describe_unmet_objective);
    let mut others: Vec<(&Estimate, &str)> = Vec::new();
    let mut is_biased = false;
    for variant in &report.variants {
        let variant_value = summary::find_estimate(&variant.findings.total, metric)
            .filter(|variant_value| variant_value.mean.is_some());
        others.extend(variant_value.map(|variant_value| (variant_value, variant.name.as_str())));
        is_biased |= survivor_bias::is_biased(metric, &report.findings, &variant.findings);
    }
    if !is_biased && !has_variant_difference(report, metric) {
        let are_outages_equal = longest_outage_per_client(&report.findings)
            .iter()
            .all(|(_, outage)| !has_variant_difference(report, &outage.name));
        let is_worth_mentioning =
            down.is_none() && are_outages_equal && affects_api_clients(report) && !is_client_outage_metric(metric);
        let clauses = [
            down.map(str::to_owned),
            Some(clause),
            describe_client_outages(&report.findings).filter(|_| is_worth_mentioning),
        ];
        let clauses: Vec<String> = clauses.into_iter().flatten().collect();
        return Some(format!("{}, with no clear difference between the variants", clauses.join(", and ")));
    }
    // State the base plan's value as a number, because "no request fails, versus 98 %" would be confusing.
    let clause = if focus.unmet_objective().is_none() {
        clause::clause_with_value(base_estimate, &clause::format_mean(base_estimate))
    } else {
        clause
    };
    let remark = if is_biased { format!(" ({})", survivor_bias::NOT_COMPARABLE_REMARK) } else { String::new() };
    let price = describe_cost_difference(report).filter(|_| !others.is_empty() && !metric.starts_with("cost."));
    let unaffected = describe_unaffected_requests(report, focus).filter(|_| down.is_none());
    let rest: String = [price, unaffected].into_iter().flatten().collect();
    Some(format!(
        "{}, versus {}{remark}{rest}",
        with_base_plan_name(report, down, &clause),
        format_variant_values(others)
    ))
}

/// Adds the name of the base plan to `clause`. If `down` describes service outages in the base plan, that description
/// is put before `clause`.
fn with_base_plan_name(report: &Report, down: Option<&str>, clause: &str) -> String {
    let base = variant_phrase(&report.plan.base);
    down.map_or_else(|| format!("{clause} {base}"), |down| format!("{base}, {down}, and {clause}"))
}

/// Returns a remark such as ` (365 USD a month less)` if there is exactly one variant and its cost differs notably.
/// Returns `None` if that variant misses an objective.
fn describe_cost_difference(report: &Report) -> Option<String> {
    let [variant] = &report.variants[..] else { return None };
    let is_missed = crate::Verdict::evaluate(&report.plan.objectives, &variant.findings).missed;
    let change = summary::find_estimate(&variant.differences, "cost.month.total").filter(|_| !is_missed)?;
    let base_cost = summary::find_estimate(&report.findings.total, "cost.month.total")?.mean?;
    let usd = change
        .mean
        .filter(|usd| usd.abs() > change.half_width.unwrap_or(0.0).max(NOTABLE_COST_DIFFERENCE_FRACTION * base_cost))?;
    Some(format!(" ({} USD a month {})", show(Unit::Count, usd.abs().round()), if usd > 0.0 { "more" } else { "less" }))
}

/// Returns the text `, and no request fails in any variant` if that statement is true for the base plan and all
/// variants. Returns `None` otherwise, or if the plan has no objective on the success rate.
fn describe_unaffected_requests(report: &Report, focus: &SummaryFocus<'_>) -> Option<String> {
    let is_success_rate =
        |entry: &&&Estimate| ["api.availability", "traffic.availability"].contains(&entry.name.as_str());
    let base_estimate = focus
        .met_objective_estimates
        .iter()
        .find(is_success_rate)
        .filter(|base_estimate| clause::has_best_possible_value(base_estimate))?;
    let is_unaffected = |entry: &VariantFindings| {
        summary::find_estimate(&entry.findings.total, &base_estimate.name).is_some_and(clause::has_best_possible_value)
    };
    report
        .variants
        .iter()
        .all(is_unaffected)
        .then(|| format!(", and {} in any variant", clause::clause_with_mean(base_estimate)))
}

/// Returns the headline text that compares API outages in the base plan with those in the variant that differs most.
/// Returns `None` unless `metric` is the outage duration of an API client and differs between the variants.
fn describe_api_outage_comparison(report: &Report, metric: &str, down: Option<&str>) -> Option<String> {
    let outage = |findings: &Findings| {
        summary::find_estimate(&findings.total, metric).and_then(|entry| entry.mean).unwrap_or(0.0)
    };
    let distance = |findings: &Findings| (outage(findings) - outage(&report.findings)).abs();
    let other = report.variants.iter().max_by(|a, b| distance(&a.findings).total_cmp(&distance(&b.findings)));
    let other = other.filter(|_| is_client_outage_metric(metric) && has_variant_difference(report, metric))?;
    let (lost, variant) = (describe_client_outages(&report.findings)?, variant_phrase(&other.name));
    if outage(&report.findings).min(outage(&other.findings)) < BlastRadius::BRIEF_S {
        return Some(format!(
            "{}, but {} {variant}",
            with_base_plan_name(report, down, &lost),
            describe_client_outages(&other.findings)?
        ));
    }
    let time = clause::format_mean(longest_outage_per_client(&other.findings).first()?.1);
    let replicas =
        [&report.findings, &other.findings].map(|entry| summary::find_estimate(&entry.total, "workload.availability"));
    Some(match replicas {
        // If only the variant loses replicas, mention the loss, because it matters as much as the API outage.
        [Some(base_value), Some(variant_value)]
            if down.is_none()
                && clause::has_best_possible_value(base_value)
                && !clause::has_best_possible_value(variant_value) =>
        {
            let (base_value, variant_value) =
                (clause::clause_with_mean(base_value), clause::clause_with_mean(variant_value));
            format!("{base_value} although {lost}; {variant}, the API outage lasts {time}, but {variant_value}")
        }
        _ => format!("{}, versus {time} {variant}", with_base_plan_name(report, down, &lost)),
    })
}

/// Lists the variants' values as `5m with "a" and 8m with "b"`, or as a range if there are many.
fn format_variant_values(mut variants: Vec<(&Estimate, &str)>) -> String {
    if variants.len() < LISTED_NAMES_MAX {
        let entries = variants
            .iter()
            .map(|(estimate, name)| format!("{} {}", clause::format_mean(estimate), variant_phrase(name)));
        return short_list(entries, LISTED_NAMES_MAX, ListStyle::And);
    }
    variants.compact_sort_by(|(a, _), (b, _)| a.mean.unwrap_or(0.0).total_cmp(&b.mean.unwrap_or(0.0)));
    let (low, high) = (clause::format_mean(variants[0].0), clause::format_mean(variants[variants.len() - 1].0));
    let range = if low == high { low } else { format!("{low} to {high}") };
    format!("{range} in the {} other variants", variants.len())
}

/// Returns the phrase that refers to a variant in a sentence: `with "Karpenter"`, `without Spot` or `in the base
/// scenario`.
fn variant_phrase(name: &str) -> String {
    match sentence_format::shorten_name(name) {
        name if name.is_empty() || name == "base" => "in the base scenario".to_owned(),
        name if name.starts_with("with ") || name.starts_with("without ") => name,
        name => format!("with \"{name}\""),
    }
}
