//! The headline sentences for a scenario with service limits: the services over their limits, the other affected
//! services, and the state of the Kubernetes API and of application requests.

use crate::answer::{Entry, requests};
use crate::diagnosis::Report;
use crate::diagnosis::blast_radius::{
    BlastRadius, LimitResults, ServiceFigures, ServiceResult, format_outage_duration,
};
use crate::results::VerdictStatus;
use crate::results::numbers::{format_chance, format_longest_time, show};
use crate::results::short_answer::format_names;
use crate::results::study_result::label::Label;
use crate::results::summary::{count_with_noun, find_estimate};
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::record::{LOCKED_OUT_CLIENTS, LimitStatus};
use sim_eks::spec::Spec;
use sim_study::Unit;
use std::collections::BTreeSet;

/// The maximum number of services that a sentence names.
const LISTED_NAMES_MAX: usize = 3;
/// The minimum success rate at which the report says that services keep "working". Below it, the word is "running".
const WORKING_SUCCESS_RATE_MIN: f64 = 0.99;

/// Returns a clause that names the services responsible for `outcome`, which is missed or inconclusive.
pub(crate) fn describe_unmet_limits(spec: Spec<'_>, radius: &BlastRadius, outcome: VerdictStatus) -> Option<String> {
    let limits = radius.limits.as_ref()?;
    let over = limits.with_status(LimitStatus::Over);
    let Some(first) = over.first() else {
        let undecided = limits.with_status(LimitStatus::Undecided);
        // Only an old record has this.
        if let Some(seconds) = undecided.iter().filter_map(|service| service.losing_requests_s).reduce(f64::max) {
            let losing: Vec<_> = undecided.into_iter().filter(|service| service.losing_requests_s.is_some()).collect();
            let (name, time) = (name_or_count(&losing), show(Unit::Seconds, seconds));
            return Some(format!(
                "over 10 % of the requests to {name} fail for up to {time}, too few to count as downtime"
            ));
        }
        if let Some(drawn) = radius.drawn.as_ref().filter(|_| undecided.is_empty()) {
            return Some(format!("{} can go down in pod placements that were not simulated", drawn.service));
        }
        let verb = if undecided.len() == 1 { "is" } else { "are" };
        let when = match undecided.first()? {
            first if first.never_ran => "even before the fault",
            first if first.lasts_until_repair => until_repair(spec),
            _ => "when the run ends",
        };
        return Some(format!("{} {verb} down {when}, so the limits cannot be judged", name_or_count(&undecided)));
    };
    let by_guess = radius.users.iter().find(|it| it.name == first.name && it.has_guessed_harm());
    let remark = match by_guess.and_then(|it| it.time_lost_s) {
        _ if outcome == VerdictStatus::Open => " (inconclusive)".to_owned(),
        Some(lost_s) => format!("; with guessed calls, it loses {}", show(Unit::Seconds, lost_s.round())),
        None => String::new(),
    };
    let (verb, chance) = match first.chance() {
        chance if chance < 1.0 => ("can go", format!(", in {} of pod placements", format_chance(chance))),
        _ => ("goes", String::new()),
    };
    let (name, time) = (name_or_count(&[first]), longest_downtime(&[first]));
    if let Some(lost) = first.describe_time_lost() {
        return Some(format!("{name} {} {lost}{chance}{remark}", if chance.is_empty() { "loses" } else { "can lose" }));
    }
    let limit = show(Unit::Seconds, first.limit_s.unwrap_or_default());
    let is_mean = first.longest_downtime_s > Some(super::conclusion::NOTABLE_SPREAD * first.downtime_s);
    let time = match first.lasts_until_repair {
        true if Some(first.downtime_s) <= first.limit_s => {
            format!("{} ({time} here), which can be", until_repair(spec))
        }
        true if is_mean => format!("for {time} on average (at worst {}),", until_repair(spec)),
        false if is_mean => format!("for {time} on average,"),
        true => format!("for {time} ({}),", until_repair(spec)),
        false => format!("for {time},"),
    };
    Some(format!("{name} {verb} down {time} over its limit of {limit}{chance}{remark}"))
}

/// Returns a clause on the most important service that exceeds its limit, and names the others.
pub(crate) fn describe_first_over_limit(radius: &BlastRadius) -> Option<String> {
    let over = radius.limits.as_ref()?.with_status(LimitStatus::Over);
    let (first, others) = over.split_first()?;
    let names = short_list(others.iter().map(|it| &it.name), LISTED_NAMES_MAX, ListStyle::And);
    let more = match others.len() {
        0 => String::new(),
        1 => format!(". {names} exceeds its limit too"),
        _ => format!(". {names} exceed their limits too"),
    };
    if let Some(lost) = first.describe_time_lost() {
        return Some(format!("{} can lose {lost}{more}", first.name));
    }
    let time = requests::format_harm_time(first.downtime_s, first.has_no_bound());
    Some(format!(
        "{} can be down for {time}, over its limit of {}{more}",
        first.name,
        show(Unit::Seconds, first.limit_s?)
    ))
}

/// Says how long an outage lasts that only the end of the fault ends.
pub fn until_repair(spec: Spec<'_>) -> &'static str {
    if spec.steps().any(|step| step.failed_zone().is_some()) {
        "until the zone returns"
    } else {
        "until the fault ends"
    }
}

/// Counts the services that exceed their limits besides the first, and says how many of them are public.
pub(super) fn describe_others_over_limit(limits: &LimitResults) -> Option<String> {
    let over = limits.with_status(LimitStatus::Over);
    let (first, others) = over.split_first()?;
    let public = match others.iter().filter(|service| service.is_public).count() {
        _ if !first.is_public && others.is_empty() => return Some("no public service exceeds its limit".to_owned()),
        _ if others.is_empty() => return None,
        0 if others.len() == 1 => "not ".to_owned(),
        0 => "none ".to_owned(),
        1 if others.len() == 1 => String::new(),
        count => format!("{count} "),
    };
    let verb = if others.iter().any(|service| service.chance() < 1.0) { "can" } else { "also" };
    Some(match others.len() {
        1 if verb == "also" => format!("1 other service also exceeds its limit ({public}public)"),
        1 => format!("1 other service can exceed its limit ({public}public)"),
        count => format!("{count} other services {verb} exceed their limits ({public}public)"),
    })
}

/// Returns a clause on the services of a run whose limits are met.
pub(crate) fn describe_met_limits(limits: &LimitResults, users: &[ServiceFigures]) -> String {
    let paused: Vec<&ServiceResult> = limits.services.iter().filter(|service| !service.is_brief()).collect();
    match &paused[..] {
        _ if paused.iter().any(|service| service.status != LimitStatus::Within) => {
            "services stay within their limits in at least 90 % of pod placements".to_owned()
        }
        [] if limits.services.is_empty() && users.iter().all(|it| it.time_lost_s < Some(1.0)) => {
            "every service keeps working".to_owned()
        }
        [] => "every service stays within its limit".to_owned(),
        [only] => format!(
            "{} pauses for {}, {}",
            name_or_count(&paused),
            longest_downtime(&paused),
            describe_limit_status(only)
        ),
        _ => format!("{} pause for {}, which their limits allow", name_or_count(&paused), longest_downtime(&paused)),
    }
}

fn describe_limit_status(service: &ServiceResult) -> &'static str {
    match service.limit_s {
        None => "and has no limit",
        Some(_) => "within its limit",
    }
}

/// Returns the name of a single service, or the number of several: `public service shop/web`, `3 services`.
fn name_or_count(services: &[&ServiceResult]) -> String {
    let noun = if services.iter().all(|service| service.is_public) { "public service" } else { "service" };
    match services {
        [only] if only.is_dependency => format!("dependency {}", only.name),
        [only] => format!("{noun} {}", only.name),
        _ => count_with_noun(services.len() as u64, noun),
    }
}

fn longest_downtime(services: &[&ServiceResult]) -> String {
    let seconds = services.iter().map(|service| service.downtime_s).fold(0.0, f64::max);
    match services {
        _ if services.iter().any(|service| service.is_unfinished) => {
            format!("more than {}", show(Unit::Seconds, seconds))
        }
        [_] => show(Unit::Seconds, seconds),
        _ => format_longest_time(services.iter().map(|service| service.longest_downtime_s), seconds),
    }
}

/// Returns the sentence that names the services over their limits. `is_met` is true if the limits are exceeded too
/// rarely to count as a miss.
pub(super) fn over_limit_sentence(limits: &LimitResults, is_met: bool) -> Option<Entry> {
    let describe = |service: &&ServiceResult| {
        if let Some(lost) = service.describe_time_lost() {
            return format!("{} (loses {lost}, {})", service.name, format_chance(service.chance()));
        }
        let time = format_outage_duration(service.downtime_s, service.has_no_bound());
        let limit = show(Unit::Seconds, service.limit_s.unwrap_or_default());
        format!("{} ({time}, limit {limit}, {})", service.name, format_chance(service.chance()))
    };
    let over = limits.with_status(LimitStatus::Over);
    let names = short_list(over.iter().map(describe), LISTED_NAMES_MAX, ListStyle::Commas);
    (!over.is_empty()).then(|| match is_met {
        true => Label::Caveat.entry(format!("a limit is exceeded too rarely to count as a miss: {names}")),
        false => Label::OverLimit.entry(names),
    })
}

/// Returns a caveat that names the API clients locked out by a change, unless an objective covers them.
pub(super) fn lockout_caveat(report: &Report) -> Option<Entry> {
    let is_judged = report.plan.objectives.iter().any(|objective| objective.measure == LOCKED_OUT_CLIENTS);
    if report.spec().steps().all(|step| step.is_fault()) {
        return None;
    }
    let (record, _) = crate::diagnosis::explaining_run::run_explaining_verdict(report)?;
    let locked_out = record.places.iter().filter(|client| client.way_at_start.open && !client.way_at_end.open);
    let names: Vec<&String> = locked_out
        .map(|client| &client.name)
        .filter(|name| !is_judged || report.objects().assumed_clients.contains(name))
        .collect();
    (!names.is_empty()).then(|| {
        Label::Caveat.entry(format!(
            "the lockout of {} is no miss, because only clients that you declare in [[clients]] count",
            format_names(&names)
        ))
    })
}

/// Returns one short sentence each on the callers that are probably affected, the services within their limits, reduced
/// redundancy, the Kubernetes API and the requests.
pub(super) fn overview_sentences(report: &Report) -> Vec<Entry> {
    let limits = report.blast_radius.limits.as_ref();
    let texts = [
        (Label::ProbablyAffected, limits.and_then(describe_guessed_callers)),
        (Label::WithinLimits, limits.and_then(|limits| describe_services_within_limits(report, limits))),
        (Label::Redundancy, limits.and_then(describe_reduced_redundancy)),
        (Label::Api, requests::describe_api(report)),
        (Label::Requests, requests::describe_traffic(report)),
    ];
    texts.into_iter().filter_map(|(label, text)| Some(label.entry(text?))).collect()
}

fn describe_guessed_callers(limits: &LimitResults) -> Option<String> {
    let called: Vec<&ServiceResult> =
        limits.services.iter().filter(|it| !it.is_brief() && !it.probably_affected.is_empty()).collect();
    let calls = match &called[..] {
        [] => return None,
        [only] => format!("a guessed call to {}", only.name),
        _ => format!("guessed calls to {} services", called.len()),
    };
    let callers: BTreeSet<&String> = called.iter().flat_map(|service| &service.probably_affected).collect();
    Some(format!("{}, by {calls}", format_names(&Vec::from_iter(callers))))
}

fn describe_services_within_limits(report: &Report, limits: &LimitResults) -> Option<String> {
    let paused = limits.with_status(LimitStatus::Within);
    let callers = limits.services.iter().filter(|it| !it.is_brief()).flat_map(|it| &it.probably_affected);
    let names: BTreeSet<&String> = limits.services.iter().map(|service| &service.name).chain(callers).collect();
    let is_listed = |name: &String| names.contains(name);
    // DaemonSets and dependencies have no namespace in their names, and do not count as services.
    let listed = names.iter().filter(|name| name.contains('/')).count();
    let up = (report.blast_radius.services as usize).saturating_sub(listed);
    let degraded = report.blast_radius.degraded.iter().filter(|service| !is_listed(&service.name)).count();
    // A service is down only while most of its requests fail, so one that is up may still fail many.
    let success_rate = find_estimate(&report.findings.total, "traffic.availability").and_then(|it| it.mean);
    let fails_requests = success_rate.is_some_and(|it| it < WORKING_SUCCESS_RATE_MIN);
    let is_understated = fails_requests && paused.iter().any(|service| service.is_public);
    let remark = if is_understated { "apart from failed requests, " } else { "" };
    // The headline leaves out brief outages, so they are counted separately here.
    let (brief, lasting): (Vec<&ServiceResult>, Vec<_>) =
        paused.iter().copied().partition(|service| service.is_brief());
    let paused = match &paused[..] {
        [] => None,
        _ if !brief.is_empty() && !lasting.is_empty() => {
            let (count, verb) =
                (count_with_noun(lasting.len() as u64, "service"), if lasting.len() == 1 { "pauses" } else { "pause" });
            Some(format!("{count} {verb} for {}, and {} briefly", longest_downtime(&lasting), brief.len()))
        }
        [only] => Some(format!("{} pauses for {}", only.name, longest_downtime(&paused))),
        _ => Some(format!("{} services pause for {}", paused.len(), longest_downtime(&paused))),
    };
    let up = (up > 0).then(|| {
        let verb = if up == 1 { "keeps" } else { "keep" };
        let fewer = match degraded {
            0 => String::new(),
            all if all == up => " with fewer replicas".to_owned(),
            some => format!(", {some} with fewer replicas"),
        };
        let noun = if listed > 0 { "other" } else { "service" };
        let state = if fails_requests { "running" } else { "working" };
        format!("{} {verb} {state}{fewer}", count_with_noun(up as u64, noun))
    });
    paused.into_iter().chain(up).reduce(|paused, up| format!("{paused}; {up}")).map(|text| format!("{remark}{text}"))
}

fn describe_reduced_redundancy(limits: &LimitResults) -> Option<String> {
    let (first, others) = limits.reduced_redundancy.split_first()?;
    let time = format_outage_duration(first.duration.as_secs_f64(), first.is_unfinished);
    let more = if others.is_empty() {
        String::new()
    } else {
        format!("; likewise {}", count_with_noun(others.len() as u64, "other workload"))
    };
    let (name, verb) = (&first.workload, if first.waiting == 1 { "waits" } else { "wait" });
    Some(format!("{} of {} {name} replicas {verb} up to {time} for a volume{more}", first.waiting, first.replicas))
}
