//! Says which targets and limits a verdict was judged by, and who set them.

use super::headline::{clause, describe_harm_of_limit};
use crate::diagnosis::blast_radius::ServiceResult;
use crate::diagnosis::verdict::limits::{bounds_downtime, is_limit};
use crate::diagnosis::{Judgement, Report, Verdict};
use crate::results::VerdictStatus;
use crate::results::numbers::{show, significant};
use crate::results::short_answer::{Place, ShortAnswer, Topic};
use crate::results::summary::count_with_noun;
use sim_eks::Plan;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::measures::requests::{RequestMetric, Requester};
use sim_eks::objects::{DowntimeLimit, ServiceLimits};
use sim_eks::record::{LimitStatus, SERVICES_OVER_LIMIT};
use sim_eks::spec::Spec;
use sim_kernel::{SimDuration, SortedMap};
use sim_study::{Estimate, FAILING_FRACTION_MAX, Objective, Unit};

/// The most databases that a sentence names.
const LISTED_DATABASES_MAX: usize = 3;

impl ShortAnswer {
    /// Adds the limits of the services, and who set them.
    pub fn add_limits(&mut self, limits: &ServiceLimits) {
        let describe = |limit: Option<DowntimeLimit>, default: SimDuration| match limit.map(DowntimeLimit::duration) {
            None => format_duration(default),
            Some(None) => "none".to_owned(),
            Some(Some(limit)) => format_duration(limit),
        };
        let [public, other] = [
            describe(limits.public, ServiceLimits::DEFAULT_PUBLIC),
            describe(limits.other, ServiceLimits::DEFAULT_OTHER),
        ];
        let mut text = match (limits.public, limits.other) {
            (None, None) => {
                format!("By default, the limit on downtime is {public} for a public service, and {other} for any other")
            }
            (Some(_), None) => format!(
                "Your limit on downtime is {public} for a public service. For any other, the default is {other}"
            ),
            (None, Some(_)) => format!(
                "By default, the limit on downtime is {public} for a public service. For any other, yours is {other}"
            ),
            _ => format!("Your limit on downtime is {public} for a public service, and {other} for any other"),
        };
        if !(limits.namespaces.is_empty() && limits.services.is_empty()) {
            text += ". Some services have a limit of their own";
        }
        self.add(Topic::Limits, Place::Answer, text);
    }

    /// Adds the default limit in the failover of each database for which `is_listed` is true.
    pub fn add_limits_in_failovers(&mut self, spec: Spec<'_>, is_listed: &dyn Fn(&String) -> bool) {
        let mut names_by_limit: SortedMap<SimDuration, Vec<&String>> = SortedMap::new();
        let has_default = spec.objects().service_limits.as_ref().is_some_and(|it| it.public.is_none());
        for dependency in spec.objects().dependencies.iter().filter(|it| has_default && is_listed(&it.name)) {
            if let Some(limit) = ServiceLimits::default_in_failover(dependency.kind) {
                names_by_limit.entry(limit).or_default().push(&dependency.name);
            }
        }
        for (limit, names) in names_by_limit {
            let (names, limit) = (short_list(names, LISTED_DATABASES_MAX, ListStyle::Commas), format_duration(limit));
            self.add(
                Topic::Limits,
                Place::Answer,
                format!("if {names} fails over, a public service that needs it has {limit}"),
            );
        }
    }

    /// Adds the limits and the targets by which each row of a study is judged.
    pub(crate) fn add_targets_of_rows(&mut self, specs: &[Spec<'_>]) {
        let Some(spec) = specs.first() else { return };
        let limits = &spec.objects().service_limits;
        // What a sweep varies is in its table.
        if specs.iter().all(|it| it.objects().service_limits == *limits) {
            limits.iter().for_each(|limits| self.add_limits(limits));
            self.add_limits_in_failovers(*spec, &|_| {
                spec.steps().any(|it| it.is_dependency_fault() || it.failed_zone().is_some())
            });
        }
        let is_shared = |objective: &Objective| {
            let mut all = specs.iter().map(|it| &it.plan().objectives);
            all.all(|own| own.contains(objective) || own.iter().all(|it| it.measure != objective.measure))
        };
        let objectives = spec.plan().objectives.iter().filter(|it| it.decides() && !is_limit(it) && is_shared(it));
        let targets = Vec::from_iter(objectives.map(|it| describe_target(it, spec.plan())));
        if !targets.is_empty() {
            self.add(Topic::Limits, Place::Answer, format!("the scenario requires that {}", join_clauses(&targets)));
        }
    }

    /// Adds the limits and the targets of a run, with the result of each that is not met.
    pub(crate) fn add_targets_of_run(&mut self, report: &Report, verdict: &Verdict) {
        if let Some(limits) = &report.objects().service_limits {
            self.add_limits(limits);
            let services = || report.blast_radius.limits.iter().flat_map(|it| &it.services);
            let is_raised =
                |it: &ServiceResult| it.is_public && it.limit_s > Some(ServiceLimits::DEFAULT_PUBLIC.as_secs_f64());
            let fails_over = |name: &String| {
                services().any(is_raised) && report.blast_radius.dependencies.iter().any(|it| it.name == *name)
            };
            // The record of an earlier release has no such limit.
            let is_excused = |it: &ServiceResult| it.status == LimitStatus::Within && it.is_longer_than_limit();
            if services().any(is_excused) {
                self.add(Topic::Limits, Place::Answer, "the failover of a managed database did not count");
            } else {
                self.add_limits_in_failovers(report.spec(), &fails_over);
            }
            if let Some(drawn) = &report.blast_radius.drawn {
                self.add(Topic::Limits, Place::Answer, drawn.describe());
            }
            if let Some(text) = describe_exceeded_limit(report, limits) {
                self.add(Topic::Limits, Place::Answer, text);
            }
        }
        let (listed, mut met, mut harms) = (verdict.without_absent_harms(), Vec::new(), Vec::new());
        let mut lead = "the scenario requires";
        for judgement in listed.objectives.iter().filter(|it| it.objective.decides()) {
            let objective = &judgement.objective;
            if judgement.outcome == VerdictStatus::Met {
                let (missed, runs) = judgement.missed_runs;
                let rare =
                    if missed > 0 { format!(", although {missed} of {runs} runs miss that") } else { String::new() };
                met.extend((!is_limit(objective)).then(|| describe_target(objective, &report.plan) + &rare));
            } else if !is_limit(objective) {
                let text = format!("{lead} that {}", describe_unmet_target(judgement, report));
                self.add(Topic::Limits, Place::Answer, text);
                lead = "it also requires";
            } else if objective.measure != SERVICES_OVER_LIMIT && judgement.missed_runs.0 > 0 {
                harms.extend(describe_harm_of_limit(report, objective));
            }
        }
        if !harms.is_empty() {
            let text = format!("it counts as a miss if, in over 10 % of runs, {}", harms.join(", or "));
            self.add(Topic::Limits, Place::Answer, text);
        }
        let lead = match (met.len(), verdict.outcome()) {
            (0, _) => return,
            (1, Some(VerdictStatus::Met)) => "the scenario's target is met",
            (_, Some(VerdictStatus::Met)) => "the scenario's targets are met",
            (1, _) => "this target is met",
            _ => "these targets are met",
        };
        self.add(
            Topic::Limits,
            Place::answer_if(self.verdict != Some(VerdictStatus::Missed)),
            format!("{lead}: {}", join_clauses(&met)),
        );
    }
}

fn format_duration(duration: SimDuration) -> String {
    show(Unit::Seconds, duration.as_secs_f64())
}

/// Clauses have commas and parentheses of their own, so even two get a comma before the "and".
fn join_clauses(clauses: &[String]) -> String {
    match clauses.split_last() {
        Some((last, others)) if !others.is_empty() => format!("{}, and {last}", others.join(", ")),
        _ => clauses.concat(),
    }
}

/// Gives the limit that the first service exceeds, unless that is the usual limit on its time down.
fn describe_exceeded_limit(report: &Report, limits: &ServiceLimits) -> Option<String> {
    let service = *report.blast_radius.limits.as_ref()?.with_status(LimitStatus::Over).first()?;
    if let Some(limit_s) = service.exceeded_lost_limit_s {
        return Some(format!("the limit on the time lost of {} is {}", service.name, show(Unit::Seconds, limit_s)));
    }
    let limit_s = service.limit_s.filter(|_| !(limits.namespaces.is_empty() && limits.services.is_empty()))?;
    Some(format!("the limit of {} is {}", service.name, show(Unit::Seconds, limit_s)))
}

fn describe_unmet_target(judgement: &Judgement, report: &Report) -> String {
    let (target, value) = (describe_target(&judgement.objective, &report.plan), report.value_of(judgement));
    let (missed, runs) = judgement.missed_runs;
    let result = match &judgement.estimate {
        Some(_) if judgement.decision.failed_runs.is_some() && (1..runs).contains(&missed) => {
            format!("but {missed} of {runs} runs miss that")
        }
        Some(it) if judgement.decision.failed_runs == Some(0) && it.unfinished == 0 => {
            format!("and {} are too few to decide that", count_with_noun(runs.into(), "run"))
        }
        Some(it) if it.mean.is_some() && judgement.outcome == VerdictStatus::Open => {
            format!("and the runs vary too much to decide that (their mean is {value})")
        }
        Some(it) if it.unfinished > 0 && it.unfinished >= it.n => {
            "but that is not reached before the run ends".to_owned()
        }
        Some(it) if it.mean == Some(sim_study::NOT_SERVED_S) => "but too many requests fail for that".to_owned(),
        Some(_) if judgement.objective.threshold == 0.0 && (1..runs).contains(&missed) => {
            format!("but {missed} of {runs} runs miss that")
        }
        Some(it) if it.mean.is_some() => format!("but the result is {value}"),
        _ => "but no run has a value for that".to_owned(),
    };
    format!("{target}, {result}")
}

/// Returns what an objective asks for, as a clause: `restoring all replicas takes at most 10m`.
fn describe_target(objective: &Objective, plan: &Plan) -> String {
    let Some(declared) = sim_eks::measures::find(&objective.measure) else {
        return format!("{} is {}", objective.measure, objective.text);
    };
    let at_target = Estimate {
        name: objective.measure.clone(),
        unit: declared.unit,
        better: declared.better,
        definition: String::new(),
        n: 1,
        mean: Some(objective.threshold),
        half_width: None,
        range: None,
        unfinished: 0,
    };
    let bound = if objective.is_upper() { "at most" } else { "at least" };
    let value = match declared.unit {
        Unit::Share => format!("{} %", significant(100.0 * objective.threshold, 9)),
        unit => show(unit, objective.threshold).replace(".00 USD", " USD"),
    };
    let mut text = clause::best_value_clause(&at_target)
        .unwrap_or_else(|| clause::clause_with_value(&at_target, &format!("{bound} {value}")));
    text.extend(describe_allowance(objective, plan));
    let share = objective.share_of_runs.or(bounds_downtime(objective).then_some(1.0 - FAILING_FRACTION_MAX));
    text.extend(share.map(|share| format!(" in {} % of runs", significant(100.0 * share, 9))));
    text.extend(objective.variant.iter().map(|name| format!(" in the variant \"{name}\"")));
    text
}

/// Gives a target on a share of the whole run as a time, because a longer run allows more.
fn describe_allowance(objective: &Objective, plan: &Plan) -> Option<String> {
    let metric = objective.measure.as_str();
    let is_served = matches!(Requester::parse(metric), Some((_, RequestMetric::Served)));
    let is_share_of_run = is_served || metric.ends_with(".availability");
    if !is_share_of_run || objective.is_upper() || objective.threshold >= 1.0 {
        return None;
    }
    let measured_s = plan.duration.as_secs_f64() - plan.warm_up.as_secs_f64();
    let allowed_s = (1.0 - objective.threshold) * measured_s;
    let [allowed, measured] = [allowed_s, measured_s].map(|seconds| show(Unit::Seconds, seconds));
    let harm = if metric.starts_with("workload.") { "without any replica" } else { "of full outage" };
    Some(format!(" (that allows {allowed} {harm} in this {measured} test)"))
}
