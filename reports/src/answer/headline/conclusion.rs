//! The first sentence of a run's detailed summary, which states the deciding objective, and the clauses on objectives.

use super::focus::{Focus, is_client_outage_metric, longest_outage_per_client};
use super::{clause, describe_unmet_limit, effect_estimates, effects, limits, metric_display_name, zones};
use crate::answer::warnings;
use crate::diagnosis::blast_radius::BlastRadius;
use crate::diagnosis::verdict::limits::{RECOVERY, is_limit, judged_metric};
use crate::diagnosis::{Judgement, Report};
use crate::results::numbers::{format_chance, format_longest_time, show};
use crate::results::short_answer::format_names;
use crate::results::summary::{self, count_with_noun};
use crate::results::{Cell, VerdictStatus};
use sim_eks::record::{DOWNTIME, LimitStatus, SERVICES_OVER_LIMIT};
use sim_study::{Estimate, Findings, Unit};

/// A mean is called one if some run exceeds it by this factor.
pub(super) const NOTABLE_SPREAD: f64 = 1.25;

/// Returns the sentences of the conclusion, without final periods. There is at least one.
pub(crate) fn sentences(report: &Report, focus: &Focus<'_>) -> Vec<String> {
    let (stated, has_limits) = (focus.stated_objective(), report.blast_radius.limits.is_some());
    let leads_with_services = focus.leads_with_services(report);
    let objective = stated.map(|judgement| {
        let is_first = focus.deciding_objective.is_some_and(|first| std::ptr::eq(first, judgement));
        // Only the objective that decides is tested in every zone.
        let zones = if is_first && !leads_with_services {
            zones::zone_scope_suffix(report, judgement, " in every zone")
        } else {
            String::new()
        };
        describe_objective(report, judgement) + &zones
    });
    let mut estimates = effect_estimates(report).into_iter().filter(|_| focus.main_effect_metric.is_some());
    let effect = estimates.find(|it| stated.is_none_or(|stated| it.name != stated.objective.measure));
    let effect = effect.filter(|it| !(has_limits && it.name.starts_with("workload.") && it.name != "workload.growth"));
    // An objective on the effect has its own row, and so has each client.
    let effect = effect.filter(|it| match is_client_outage_metric(&it.name) {
        true => stated.is_none(),
        false => report.plan.objectives.iter().all(|objective| objective.measure != it.name),
    });
    let is_effect_worst = effect.is_some_and(|it| outlasts_services(report, it));
    let effect = effect.and_then(|estimate| describe_metric(&report.findings, estimate));
    let mut services = describe_services(report, focus);
    // The objectives of a user's own scenario need not be about what suffers.
    let harms = match report.spec().is_own_scenario()
        && focus.unmet_objective().is_none()
        && report.outcome() != Some(VerdictStatus::Missed)
    {
        true => super::uncovered::harms(
            report,
            services.take_if(|_| !has_limits && stated.is_some() && super::uncovered::has_outage(report)),
        ),
        false => Vec::new(),
    };
    let ordered = match focus.unmet_objective() {
        Some(unmet) if unmet.objective.measure == SERVICES_OVER_LIMIT => [objective, services, None],
        _ if leads_with_services => [services, objective, effect],
        // A pause within a limit matters less than the main effect, and the table of services has it.
        None if has_limits || is_effect_worst => [objective, effect, services],
        _ => [objective, services, effect],
    };
    let mut sentences: Vec<String> =
        describe_creation(report).into_iter().chain(ordered.into_iter().flatten()).collect();
    sentences.dedup();
    sentences.truncate(2);
    let Some(first) = sentences.first_mut() else { return vec!["the run has no metric with a value".to_owned()] };
    if !harms.is_empty() {
        *first += &format!(", but {}", harms.join(", and "));
    }
    if !report.variants.is_empty() && stated.is_none_or(|it| it.objective.variant.is_none()) {
        *first = format!("{}, {first}", variant_phrase(&report.plan.base));
    }
    if report.spec().has_note(sim_eks::spec::NoteTopic::NoWorkloads) {
        *first = format!("for example pods only (your files have no workload), {first}");
    }
    if let Some(caveat) = warnings::broken_reference_caveat(report, focus.deciding_objective.map(|it| it.outcome)) {
        *first = format!("{caveat}, {first}");
    }
    sentences
}

/// Returns whether a run without objectives has an outage of the API that is worse than those of its services. An
/// outage of a public service is always the worse.
fn outlasts_services(report: &Report, effect: &Estimate) -> bool {
    let radius = &report.blast_radius;
    let down = Vec::from_iter(radius.down.iter().filter(|it| !it.is_brief()));
    let is_public = |name: &String| radius.users.iter().any(|it| it.is_public && it.name == *name);
    let harm_s = effects::harm_s(&report.findings, effect);
    crate::diagnosis::verdict::limits::states_no_objective(report.spec())
        && !effect.name.starts_with("workload.")
        && down.iter().all(|it| !is_public(&it.name) && harm_s > effects::WORSE_HARM_FACTOR * it.downtime_s)
}

/// Returns the estimate on which an objective is judged, if any run has a value.
fn estimate_of<'r>(report: &'r Report, judgement: &'r Judgement) -> Option<&'r Estimate> {
    let metric = &judgement.objective.measure;
    let is_replaced = judgement.objective.variant.is_none() && judged_metric(metric, &report.findings) != metric;
    let estimate = if is_replaced { report.judged_estimate(metric) } else { judgement.estimate.as_ref() };
    estimate.filter(|estimate| estimate.mean.is_some())
}

/// Describes the result of an objective, without its target.
pub(crate) fn describe_result(report: &Report, judgement: &Judgement) -> String {
    let Judgement { objective, missed_runs: (missed, runs), .. } = judgement;
    if let Some(text) = describe_unmet_limit(report, judgement) {
        return text;
    }
    let variant = objective.variant.as_ref().map_or_else(String::new, |name| format!("{}, ", variant_phrase(name)));
    let Some(estimate) = estimate_of(report, judgement) else {
        return format!("{variant}no run has a value for {}", objective.measure);
    };
    let (name, value) = (metric_display_name(&objective.measure), report.value_of(judgement));
    if is_limit(objective) {
        return format!("{name}: {value}");
    }
    if objective.share_of_runs.is_some() {
        return format!("{variant}{name}: {value}");
    }
    let is_pooled = sim_study::is_pooled(judged_metric(&objective.measure, &report.findings));
    let estimate = Estimate { name: objective.measure.clone(), ..estimate.clone() };
    // If none at all is allowed, the worst run says more than a mean that counts the runs without any.
    let rare = estimate.range.filter(|[low, high]| *low == 0.0 && *high > 0.0 && objective.threshold == 0.0);
    let with_value = |value: &str| clause::clause_with_value(&estimate, value);
    let result = match (estimate.unfinished, rare) {
        (unfinished @ 1.., _) => {
            with_value(&format!("more than {}", show(estimate.unit, estimate.mean.unwrap_or_default())))
                + if unfinished < estimate.n { " on average" } else { "" }
        }
        (_, Some([_, high])) if (1..*runs).contains(missed) => {
            let bound = if estimate.unit == Unit::Count && high <= 1.0 { "" } else { "up to " };
            with_value(&format!("{bound}{}", show(estimate.unit, high))) + &format!(" in {missed} of {runs} runs")
        }
        _ if judgement.decision.failed_runs.is_some() && (1..*runs).contains(missed) => {
            with_value(&format!("more than {}", show(estimate.unit, objective.threshold)))
                + &format!(" in {missed} of {runs} runs")
        }
        _ if clause::has_best_possible_value(&estimate) => clause::clause_with_mean(&estimate),
        _ => with_value(&value) + if is_spread(&estimate) && !is_pooled { " on average" } else { "" },
    };
    variant + &result
}

/// Describes the result of an objective, with its target.
fn describe_objective(report: &Report, judgement: &Judgement) -> String {
    let (Judgement { objective, missed_runs: (missed, runs), .. }, result) =
        (judgement, describe_result(report, judgement));
    let Some(estimate) = estimate_of(report, judgement).filter(|_| !is_limit(objective)) else { return result };
    if objective.share_of_runs.is_some() {
        return format!("{result} (target {})", objective.text);
    }
    let results = report.blast_radius.limits.as_ref();
    let has_chance = (1..*runs).contains(missed) && judgement.outcome == VerdictStatus::Met;
    let chance = format!("missed in {} of runs", format_chance(f64::from(*missed) / f64::from((*runs).max(1))));
    let waits = objective.measure == RECOVERY && results.is_some_and(|it| !it.reduced_redundancy.is_empty());
    let is_understated = objective.measure == DOWNTIME
        && estimate.mean == Some(0.0)
        && results.is_some_and(|it| it.has_outage_longer_than(0.0));
    let remarks = [
        (estimate.unfinished > 0 && estimate.unfinished >= estimate.n, "not over when the run ends"),
        (judgement.outcome == VerdictStatus::Open, "inconclusive"),
        (has_chance, &chance),
        (waits, "without waits for a volume"),
        (is_understated, "counts only a lack of pods"),
    ];
    let remarks: String = remarks.iter().filter(|(applies, _)| *applies).map(|(_, text)| format!("; {text}")).collect();
    format!("{result} (target {}{remarks})", objective.text)
}

/// Returns whether single runs differ so much from the mean that it must be called one.
fn is_spread(estimate: &Estimate) -> bool {
    let exceeds = estimate.mean.zip(estimate.range).is_some_and(|(mean, [_, high])| high > NOTABLE_SPREAD * mean);
    exceeds && matches!(estimate.unit, Unit::Seconds | Unit::Count)
}

fn describe_metric(findings: &Findings, estimate: &Estimate) -> Option<String> {
    if is_client_outage_metric(&estimate.name) {
        describe_client_outages(findings)
    } else {
        Some(
            clause::clause_with_mean(estimate)
                + if is_spread(estimate) && estimate.unit == Unit::Seconds { " on average" } else { "" },
        )
    }
}

/// Describes how long eksctl takes to create the cluster. The time is taken from the first recorded run.
pub(crate) fn describe_creation(report: &Report) -> Option<String> {
    let ended = report.records.first()?.creation.as_ref()?.ended?;
    let seconds = ended.saturating_since(sim_kernel::SimTime::ZERO).as_secs_f64();
    Some(format!("eksctl creates the cluster in about {}", show(Unit::Seconds, (seconds / 60.0).round() * 60.0)))
}

/// Describes the services that go down, whatever the objectives are. If the first sentence names a service that exceeds
/// its limit, this one counts the others.
fn describe_services(report: &Report, focus: &Focus<'_>) -> Option<String> {
    let Some(results) = &report.blast_radius.limits else { return describe_services_down(&report.blast_radius) };
    let unmet = focus.unmet_objective();
    if unmet.is_some_and(|unmet| unmet.objective.measure == SERVICES_OVER_LIMIT) {
        return limits::describe_others_over_limit(results);
    }
    let verdict = crate::diagnosis::verdict::verdict(report);
    let judgement = verdict.objectives.iter().find(|it| it.objective.measure == SERVICES_OVER_LIMIT);
    if results.services.iter().all(|it| it.is_brief()) && unmet.is_some()
        || results.services.is_empty() && !focus.leads_with_services(report)
    {
        return None;
    }
    let is_all_within = results.services.iter().all(|service| service.status == LimitStatus::Within);
    let zones = if report.blast_radius.zones > 1 && is_all_within { ", whichever zone fails" } else { "" };
    let over = judgement.and_then(|judgement| describe_unmet_limit(report, judgement));
    Some(over.unwrap_or_else(|| limits::describe_met_limits(results, &report.blast_radius.users) + zones))
}

/// Describes the services that have an outage in a scenario without limits. Brief outages are left out.
fn describe_services_down(radius: &BlastRadius) -> Option<String> {
    let (never, down): (Vec<_>, Vec<_>) =
        radius.down.iter().filter(|it| !it.is_brief()).partition(|it| it.never_served);
    let all = count_with_noun(radius.services.into(), "service");
    let Some(longest) = down.first() else {
        let verb = if never.len() == 1 { "is" } else { "are" };
        return (!never.is_empty()).then(|| format!("{} of {all} {verb} not running at all", never.len()));
    };
    let mean = show(Unit::Seconds, longest.downtime_s);
    let time = match (longest.is_unfinished, down.len()) {
        (true, _) => format!("more than {mean}"),
        (false, 1) => mean,
        (false, _) => format_longest_time(down.iter().map(|service| service.longest_downtime_s), longest.downtime_s),
    };
    let can = if down.iter().any(|service| service.chance() < 1.0) { "can go" } else { "" };
    let verb = |certain| if can.is_empty() { certain } else { can };
    Some(match down.len() {
        1 => format!("service {} {} down for {time}", longest.name, verb("goes")),
        count if count == radius.services as usize => {
            format!("{} {} down completely for {time}", summary::format_all_of(count as u64, "service"), verb("go"))
        }
        count => format!("{count} of {all} {} down completely for {time}", verb("go")),
    })
}

/// Describes which clients lose API access and how long their outages last.
fn describe_client_outages(findings: &Findings) -> Option<String> {
    let all = longest_outage_per_client(findings);
    let (_, longest) = *all.first()?;
    let long = all.iter().filter(|(_, outage)| outage.mean.is_some_and(|mean| mean >= BlastRadius::BRIEF_S));
    let names: Vec<&str> = long.map(|(name, _)| *name).collect();
    let time = clause::format_mean(longest);
    Some(match names.len() {
        0 if clause::has_best_possible_value(longest) => "no client loses API access".to_owned(),
        0 => {
            let worst = all.iter().filter_map(|(_, outage)| Some(outage.range?[1])).fold(0.0, f64::max);
            format!("clients lose API access for up to {}", show(Unit::Seconds, worst))
        }
        count => {
            let maxima = all.iter().map(|(_, outage)| outage.range.map(|[_, longest]| longest));
            let is_bounded = count > 1 && longest.unfinished == 0;
            let time = if is_bounded { format_longest_time(maxima, longest.mean?) } else { time };
            let clients = if count == all.len() && count > 1 { "all clients".to_owned() } else { format_names(&names) };
            format!("the API is unavailable to {clients} for {time}")
        }
    })
}

impl Report {
    /// Returns the result of an objective. If a table of variants has it too, it has the same digits.
    pub(crate) fn value_of(&self, judgement: &Judgement) -> String {
        let Judgement { objective, estimate, .. } = judgement;
        let is_mean = objective.share_of_runs.is_none() && estimate.as_ref().is_some_and(|it| it.unfinished == 0);
        match is_mean && objective.variant.is_none() && !self.variants.is_empty() && !is_limit(objective) {
            true => Cell::judged(&self.findings, judgement).brief().to_owned(),
            false => judgement.value_and_interval().0,
        }
    }

    /// Returns what an answer calls the base scenario or a variant.
    pub(crate) fn variant_label<'r>(&'r self, name: &'r str) -> &'r str {
        self.objects().variant_labels.get(name).map_or(name, String::as_str)
    }

    /// Returns the phrase with which an answer refers to it: `with a retry budget`.
    pub(crate) fn variant_phrase(&self, name: &str) -> String {
        match self.variant_label(name) {
            "" | "base" => "in the base scenario".to_owned(),
            label if label.starts_with("with ") || label.starts_with("without ") => label.to_owned(),
            label => format!("with {label}"),
        }
    }
}

/// Returns the phrase that refers to a variant in the detailed summary: `with "Karpenter"`, `without Spot` or `in the base
/// scenario`.
fn variant_phrase(name: &str) -> String {
    match name {
        "" | "base" => "in the base scenario".to_owned(),
        name if name.starts_with("with ") || name.starts_with("without ") => name.to_owned(),
        name => format!("with \"{name}\""),
    }
}
