//! The headline of a run: who is hurt and for how long, and the figure that the scenario asks about.
//!
//! It states no target. What explains a miss comes first.

use super::{paths, services, unjudged_outages};
use crate::answer::headline::focus::{Focus, Subject, is_client_outage_metric};
use crate::answer::headline::{self, clause, conclusion};
use crate::answer::requests::NOTABLE_HARM_S;
use crate::answer::requests::api_harm::ApiHarm;
use crate::answer::warnings;
use crate::diagnosis::verdict::limits::{RECOVERY, is_limit};
use crate::diagnosis::{Judgement, Report, Verdict};
use crate::results::VerdictStatus;
use crate::results::sentence_format::uncapitalized;
use crate::results::summary::find_estimate;
use sim_eks::record::{LOCKED_OUT_CLIENTS, SERVICES_OVER_LIMIT, is_about_requests};
use sim_study::{Estimate, Unit};

const GROWTH: &str = "workload.growth";
const CONTROL_PLANE_UPDATE: &str = "control_plane.update";
/// The metrics that say how long a planned change takes.
const OPERATIONS: [&str; 4] = [CONTROL_PLANE_UPDATE, "node_groups.update", "deployments.rollout", GROWTH];

/// The sentences of a headline, and what they leave to `Why`.
pub(super) struct Lead<'r> {
    pub sentences: Vec<String>,
    /// The effect of the fault, if the harm to API clients already has the headline.
    pub displaced_effect: Option<String>,
    /// Whether it says how long a planned change takes.
    pub has_operation: bool,
    /// The metric of the fault's effect that it gives, if it gives one.
    pub effect_metric: Option<&'r str>,
}

/// A sentence, and the metric whose figure it gives.
type Figure<'r> = (String, Option<&'r str>);

pub(super) fn compose<'r>(report: &'r Report, verdict: &Verdict, focus: &Focus<'r>) -> Lead<'r> {
    let api = ApiHarm::of(report);
    let of_api = paths::describe_switch(report).or_else(|| api.describe_outage());
    let is_api_harmed = of_api.is_some();
    let of_api = of_api.or_else(|| api.describe_without_outage().filter(|_| focus.subject == Subject::Api));
    let mut of_services = services::describe_harm(report, focus.unmet_objective());
    // A miss that takes no service down still has a workload that suffers.
    if focus.unmet_objective().is_some_and(|it| is_about_pods(&it.objective.measure)) {
        of_services.splice(..0, services::describe_missing_replicas(report));
    }
    let mut harms = Vec::from_iter(of_services.into_iter().chain(of_api).map(|text| (text, None)));
    let unmet = focus.unmet_objective().filter(|it| it.objective.measure != SERVICES_OVER_LIMIT);
    let operation =
        describe_operation(report, verdict).filter(|it| unmet.is_none_or(|of| it.1 != Some(&of.objective.measure)));
    let (has_operation, mut displaced_effect, mut effect_metric) = (operation.is_some(), None, None);

    let figures: Vec<Figure<'_>> = match (focus.unmet_objective(), unmet) {
        (Some(_), None) => harms,
        (_, Some(unmet)) if is_told_by_harms(unmet, is_api_harmed) => {
            // The sentence on the API is the last of them, and explains the miss.
            harms.rotate_right(usize::from(!report.blast_radius.exceeds_a_limit()));
            harms.into_iter().chain(operation).collect()
        }
        (_, Some(unmet)) if is_about_requests(&unmet.objective.measure) => {
            let (text, metric) = describe_unmet(report, unmet);
            let is_total =
                unmet.objective.measure.ends_with(".failed") || unmet.objective.measure.ends_with(".availability");
            harms.into_iter().chain([(if is_total { format!("in all, {text}") } else { text }, metric)]).collect()
        }
        // A lack of replicas matters less than what it does to the services and their clients.
        (_, Some(unmet)) if unmet.objective.measure.ends_with(".availability") && unmet.objective.variant.is_none() => {
            let (text, metric) = describe_unmet(report, unmet);
            let side = if unmet.outcome == VerdictStatus::Missed { "is" } else { "may be" };
            let share = (format!("over the whole run, {text}, which {side} too low"), metric);
            match is_api_harmed
                || report.blast_radius.exceeds_a_limit()
                || services::describe_missing_replicas(report).is_some()
            {
                true => harms.into_iter().chain(operation).chain([share]).collect(),
                // A miss must not open with good news.
                false => [share].into_iter().chain(operation).chain(harms).collect(),
            }
        }
        (_, Some(unmet)) => [describe_unmet(report, unmet)].into_iter().chain(harms).chain(operation).collect(),
        (None, None) => {
            let mut effect = describe_effect(report, verdict, focus, has_operation);
            displaced_effect = effect.take_if(|it| is_api_harmed && it.1 != Some(RECOVERY)).map(|it| it.0);
            effect_metric = effect.as_ref().and_then(|it| it.1);
            // Long harm comes before the time that a change takes, and an outage of the API before unharmed services.
            let loses_requests =
                report.blast_radius.users.iter().any(|it| it.time_lost_s.unwrap_or(it.time_down_s) >= NOTABLE_HARM_S);
            let is_api_down = is_api_harmed && !paths::is_switched(report);
            if has_operation && (loses_requests || is_api_down) {
                harms.rotate_right(usize::from(!loses_requests));
                harms.into_iter().chain(operation).chain(effect).collect()
            } else {
                operation.into_iter().chain(harms).chain(effect).collect()
            }
        }
    };
    let mut sentences = Vec::from_iter(figures.into_iter().map(|(text, _)| text));
    add_qualifications(&mut sentences, report, focus);
    Lead { sentences, displaced_effect, has_operation, effect_metric }
}

/// Adds what the verdict does not judge, and to which input and variant the headline applies.
fn add_qualifications(sentences: &mut Vec<String>, report: &Report, focus: &Focus<'_>) {
    // The objectives of a user's own scenario need not be about what suffers.
    if focus.unmet_objective().is_none() && report.spec().is_own_scenario() {
        sentences.extend(headline::unjudged_harms(report));
    }
    if unjudged_outages::passes_without_downtime_limit(report) {
        sentences.push("the usual limits on downtime do not apply to this run".to_owned());
    }
    match sentences.first_mut() {
        Some(first) => *first = with_conditions(report, focus, first),
        None => sentences.push("the run has no metric with a value".to_owned()),
    }
    if !report.variants.is_empty() && focus.unmet_objective().is_none_or(|it| it.objective.variant.is_none()) {
        sentences.push(format!("this is the first row below, {}", report.variant_phrase(&report.plan.base)));
    }
}

/// Says to which part of the input the headline applies.
fn with_conditions(report: &Report, focus: &Focus<'_>, sentence: &str) -> String {
    let mut conditions =
        Vec::from_iter(warnings::broken_reference_caveat(report, focus.deciding_objective.map(|it| it.outcome)));
    if report.spec().has_note(sim_eks::spec::NoteTopic::NoWorkloads) {
        conditions.push("for example pods only (your files have no workload)".to_owned());
    }
    if conditions.is_empty() {
        sentence.to_owned()
    } else {
        format!("{}, {}", conditions.join(", "), uncapitalized(sentence))
    }
}

pub(super) fn is_about_pods(metric: &str) -> bool {
    ["workload.", "pods.", "memory.", "disk."].iter().any(|family| metric.starts_with(family))
}

/// Returns whether the sentences on the services and on the API already give what an objective measures.
fn is_told_by_harms(unmet: &Judgement, is_api_harmed: bool) -> bool {
    let metric = unmet.objective.measure.as_str();
    let is_api_outage = is_client_outage_metric(metric) || metric == LOCKED_OUT_CLIENTS;
    unmet.objective.variant.is_none() && is_api_outage && is_api_harmed
}

fn describe_unmet<'r>(report: &Report, unmet: &'r Judgement) -> Figure<'r> {
    let metric =
        (!is_limit(&unmet.objective) && unmet.objective.variant.is_none()).then_some(&*unmet.objective.measure);
    (conclusion::describe_result(report, unmet) + &headline::zone_of_result(report, unmet), metric)
}

/// Gives a metric as its objective does, if it has one, so that both have the same figure.
fn describe_metric(report: &Report, verdict: &Verdict, estimate: &Estimate) -> String {
    let mut own = verdict.objectives.iter().filter(|it| it.objective.variant.is_none());
    match own.find(|it| it.objective.measure == estimate.name && it.objective.share_of_runs.is_none()) {
        Some(judgement) => conclusion::describe_result(report, judgement),
        None => {
            let judged = report.judged_estimate(&estimate.name).unwrap_or(estimate);
            clause::clause_with_mean(&Estimate { name: estimate.name.clone(), ..judged.clone() })
        }
    }
}

/// Says how long the scenario's planned change takes.
fn describe_operation<'r>(report: &'r Report, verdict: &Verdict) -> Option<Figure<'r>> {
    if let Some(creation) = conclusion::describe_creation(report) {
        return Some((creation, None));
    }
    // An update that never ends has failed, and the headline says that instead.
    let has_ended = |it: &&Estimate| it.mean > Some(0.0) && (it.unfinished < it.n || it.name == GROWTH);
    let update = find_estimate(&report.findings.total, CONTROL_PLANE_UPDATE).filter(has_ended);
    if paths::is_switched(report) {
        return Some((format!("the change of endpoint access takes {}", clause::format_mean(update?)), None));
    }
    let mut operations = headline::effect_estimates(report).into_iter().filter(has_ended).chain(update);
    let estimate = operations.find(|it| OPERATIONS.contains(&it.name.as_str()))?;
    Some((describe_metric(report, verdict, estimate), Some(&estimate.name)))
}

/// Gives the first time that a fault's effect lasts, apart from those of the services and the API clients.
fn describe_effect<'r>(
    report: &'r Report,
    verdict: &Verdict,
    focus: &Focus<'r>,
    has_operation: bool,
) -> Option<Figure<'r>> {
    let of_steps = headline::effect_estimates(report).into_iter().filter(|_| focus.main_effect_metric.is_some());
    let of_objectives = focus.met_objective_estimates.iter().copied().filter(|_| !has_operation);
    // How long replicas are missing says more than how long a fault lasts.
    let is_long = |it: &&Estimate| it.name == RECOVERY && it.mean >= Some(NOTABLE_HARM_S);
    let recovery =
        report.findings.total.iter().find(is_long).filter(|_| focus.subject != Subject::Api && !has_operation);
    let estimate = recovery.into_iter().chain(of_steps).chain(of_objectives).find(|it| {
        let name = it.name.as_str();
        let is_told = OPERATIONS.contains(&name) || is_about_requests(name) || is_client_outage_metric(name);
        let is_latency = name.starts_with("api.latency.") || name.ends_with("downtime") || name.ends_with("time_lost");
        it.unit == Unit::Seconds && !is_told && !is_latency && !clause::has_best_possible_value(it)
    })?;
    let mut text = describe_metric(report, verdict, estimate);
    if estimate.name == RECOVERY && report.blast_radius.limits.iter().any(|it| !it.reduced_redundancy.is_empty()) {
        text += ", not counting those that wait for a volume";
    }
    let text = match services::slowest_to_recover(report).filter(|_| estimate.name == RECOVERY) {
        Some(name) => format!("{name} runs short of replicas, and {text}"),
        None => text,
    };
    Some((text, Some(&estimate.name)))
}

/// Gives the first effect of a fault that is a number of things harmed, unless a target that is missed has it.
pub(super) fn describe_counted_harm(report: &Report, focus: &Focus<'_>) -> Option<String> {
    let estimate = headline::effect_estimates(report).into_iter().find(|it| {
        let is_harm = clause::best_value_clause(&Estimate { mean: Some(0.0), ..(*it).clone() }).is_some();
        let is_judged =
            focus.unmet_objective().is_some() && report.plan.objectives.iter().any(|of| of.measure == it.name);
        it.unit == Unit::Count && it.mean >= Some(1.0) && is_harm && !is_judged && !is_about_requests(&it.name)
    })?;
    Some(clause::clause_with_mean(estimate))
}
