//! What the answer of a run says about its services, apart from the table.

use crate::answer::headline::clause::format_mean;
use crate::answer::headline::limits::{describe_unmet_limits, until_repair};
use crate::answer::requests::{NOTABLE_HARM_S, format_harm_time, has_row, has_users, services_of};
use crate::diagnosis::blast_radius::{BlastRadius, ServiceFigures, ServiceResult, format_outage_duration};
use crate::diagnosis::verdict::verdict;
use crate::diagnosis::{Judgement, Report};
use crate::results::numbers::format_chance;
use crate::results::short_answer::{format_grouped_names, format_names};
use crate::results::summary::{count_with_noun, find_estimate};
use sim_eks::record::{LimitDoubt, LimitStatus, SERVICES_OVER_LIMIT};
use sim_kernel::CompactSort;

/// The most services that a sentence of the headline names.
const NAMED_MAX: usize = 3;
/// A service that loses less time than this, in seconds, loses only a few requests.
const FEW_REQUESTS_MAX_S: f64 = 1.5;
/// The chance below which a service may exceed its limit without a miss.
pub(super) const RARE_CHANCE: f64 = 0.1;
const ERROR_BURST: &str = "traffic.error_burst";

/// Returns the sentences on who is hurt and for how long. `unmet` is the objective that decides, unless it is met.
pub(super) fn describe_harm(report: &Report, unmet: Option<&Judgement>) -> Vec<String> {
    let radius = &report.blast_radius;
    let mut over = radius.limits.as_ref().map(|it| it.with_status(LimitStatus::Over)).unwrap_or_default();
    // Harm that is too rare to count must not hide another miss. `Why` has it.
    let is_other_miss = unmet.is_some_and(|it| it.objective.measure != SERVICES_OVER_LIMIT);
    let rare = Vec::from_iter(over.extract_if(.., |it| is_other_miss && it.chance() < RARE_CHANCE).map(|it| &it.name));
    if let Some((first, others)) = over.split_first() {
        let mut sentences = vec![describe_over_limit(report, first)];
        let (losing, down): (Vec<&ServiceResult>, Vec<_>) =
            others.iter().partition(|it| it.exceeded_lost_limit_s.is_some());
        let of_downtime = ["is down for too long as well", "are down for too long as well"];
        for (services, harm) in [(down, of_downtime), (losing, ["loses too many requests", "lose too many requests"])] {
            let names = Vec::from_iter(services.iter().map(|it| it.name.as_str()));
            let (harm, when) = (harm[usize::from(names.len() > 1)], services.iter().any(|it| it.chance() < 1.0));
            let when = if when { " in some runs" } else { "" };
            sentences.extend((!names.is_empty()).then(|| format!("{} {harm}{when}", name_services(&names))));
        }
        return sentences;
    }
    if let Some(unmet) = unmet.filter(|it| it.objective.measure == SERVICES_OVER_LIMIT) {
        let undecided = describe_unmet_limits(report.spec(), radius, unmet.outcome);
        return Vec::from_iter(undecided.or_else(|| crate::answer::headline::describe_unmet_limit(report, unmet)));
    }
    let mut all = services_of(radius);
    let count = all.len();
    // The reason for the verdict comes first, and says what a guessed call would do.
    let is_guessed = |it: &ServiceFigures| unmet.is_none() && matches!(it.doubt, Some(LimitDoubt::GuessedCall(_)));
    all.retain(|it| !(rare.contains(&&it.name) || is_guessed(it)));
    let has_all = all.len() == count;
    all.compact_sort_by(|a, b| b.time_down_s.total_cmp(&a.time_down_s));
    let (public, others): (Vec<_>, Vec<_>) = all.iter().filter(|it| is_down(it)).partition(|it| has_users(it));
    let of_users = describe_outages(&public).or_else(|| describe_requests(report, &all, unmet, has_all));
    let mut sentences = Vec::from_iter(of_users.into_iter().chain(describe_outages(&others)));
    let never = Vec::from_iter(radius.down.iter().filter(|it| it.never_served).map(|it| it.name.as_str()));
    if !never.is_empty() && public.is_empty() && others.is_empty() {
        sentences = vec![format!(
            "{} {} not running at all",
            name_services(&never),
            if never.len() == 1 { "is" } else { "are" }
        )];
    } else if sentences.is_empty() && !has_all {
        sentences.push("most services keep working".to_owned());
    } else if sentences.is_empty() && radius.services > 0 {
        sentences.push(match all.first().filter(|it| it.time_down_s > 0.0) {
            Some(longest) => {
                format!(
                    "{} is down for about {} on average, and no service is for longer",
                    longest.name,
                    format_harm_time(longest.time_down_s, false)
                )
            }
            None => "no service goes down".to_owned(),
        });
    }
    if let Some(first) = sentences.first_mut().filter(|_| loses_one_zone(report)) {
        *first = format!("if a zone fails, {first}");
    }
    sentences
}

/// Returns whether an outage is long enough for the headline.
pub(super) fn is_down(service: &ServiceFigures) -> bool {
    service.time_down_s >= BlastRadius::BRIEF_S || service.is_down_at_end
}

fn loses_one_zone(report: &Report) -> bool {
    report.blast_radius.zones > 1 || report.spec().steps().filter(|step| step.fails_whole_zone()).count() == 1
}

fn describe_over_limit(report: &Report, service: &ServiceResult) -> String {
    let (name, radius) = (&service.name, &report.blast_radius);
    let figures = radius.users.iter().find(|it| it.name == *name);
    let condition = match &service.zones[..] {
        _ if !loses_one_zone(report) => String::new(),
        [only] if !service.zone_varies && radius.zones > 1 => format!("if {only} fails, "),
        _ => "if a zone fails, ".to_owned(),
    };
    let chance = match service.chance() {
        chance if chance < 1.0 => {
            let zone = if radius.zones > 1 { ", each judged by its worst zone" } else { "" };
            format!(". That happens in {} of runs{zone}", format_chance(chance))
        }
        _ => String::new(),
    };
    if let Some(lost_s) = service.time_lost_s.filter(|_| service.exceeded_lost_limit_s.is_some()) {
        let lost = figures.and_then(|it| Some(format_harm_time(it.time_lost_s?, it.is_losing_at_end)));
        let lost = lost.unwrap_or_else(|| format_harm_time(lost_s, false));
        let period = error_burst(report).filter(|_| chance.is_empty()).map(|it| format!(" for {it}"));
        let period = period.unwrap_or_default();
        return format!(
            "{condition}some requests to {name} fail{period}, as many as in a full outage of {lost}{chance}"
        );
    }
    // The table counts the guessed calls, and the verdict does not.
    let (seconds, without_guesses) = match figures {
        Some(it) if it.has_guessed_harm() => (it.time_down_s.max(service.downtime_s), Some(service.downtime_s)),
        Some(it) => (it.time_down_s, None),
        None => (service.downtime_s, None),
    };
    let time = format_harm_time(seconds, service.is_unfinished);
    let time = match service.lasts_until_repair {
        _ if service.is_unfinished => format!("{time}, and still is when the run ends"),
        true => format!("about {time}, because it cannot recover {}", until_repair(report.spec())),
        false => format!("about {time}"),
    };
    let without_guesses = without_guesses.map(|it| format_harm_time(it, false)).filter(|it| !time.contains(it));
    let without_guesses = without_guesses.map(|time| {
        format!(". Of that, {time} is for lack of its own pods, and the rest is due to services that it seems to call")
    });
    format!("{condition}{name} is down for {time}{chance}{}", without_guesses.unwrap_or_default())
}

/// Returns for how long some of the stated requests fail, with the figure of its objective if it has one.
fn error_burst(report: &Report) -> Option<String> {
    let estimate = find_estimate(&report.findings.total, ERROR_BURST).filter(|it| it.mean >= Some(1.0))?;
    let mut objectives = verdict(report).objectives.into_iter().filter(|_| estimate.unfinished == 0);
    let own = objectives.find(|it| {
        it.objective.measure == ERROR_BURST && it.objective.variant.is_none() && it.objective.share_of_runs.is_none()
    });
    Some(own.map_or_else(|| format_mean(estimate), |it| report.value_of(&it)))
}

/// Describes outages, of which the first is the longest.
fn describe_outages(services: &[&ServiceFigures]) -> Option<String> {
    let longest = services.first()?;
    let names = name_services(&Vec::from_iter(services.iter().map(|it| it.name.as_str())));
    let time = format_harm_time(longest.time_down_s, longest.is_down_at_end);
    let is_certain = services.iter().all(|it| it.share_of_placements >= 1.0);
    let verb = if !is_certain {
        "can be"
    } else if services.len() == 1 {
        "is"
    } else {
        "are"
    };
    let about = if longest.is_down_at_end { "" } else { "about " };
    let worst = if services.len() > 1 { ", the worst" } else { "" };
    Some(format!("{names} {verb} down{worst} for {about}{time}"))
}

/// Says what the users of services notice that are not down for long. Returns `None` if no service has users.
/// `has_all` is false if some harmed services are left out of `all`.
fn describe_requests(
    report: &Report,
    all: &[ServiceFigures],
    unmet: Option<&Judgement>,
    has_all: bool,
) -> Option<String> {
    let mut with_users = Vec::from_iter(all.iter().filter(|it| has_users(it)));
    let lost_s = |it: &ServiceFigures| it.time_lost_s.unwrap_or(it.time_down_s);
    with_users.compact_sort_by(|a, b| lost_s(b).total_cmp(&lost_s(a)));
    let worst = *with_users.first()?;
    let names_of = |holds: &dyn Fn(&ServiceFigures) -> bool| {
        name_services(&Vec::from_iter(with_users.iter().filter(|it| holds(it)).map(|it| it.name.as_str())))
    };
    let slowest =
        with_users.iter().max_by(|a, b| a.time_slow_s.unwrap_or(0.0).total_cmp(&b.time_slow_s.unwrap_or(0.0)))?;
    if lost_s(worst) < FEW_REQUESTS_MAX_S {
        let fail = if lost_s(worst) > 0.0 { ", and a few fail" } else { "" };
        return Some(match slowest.time_slow_s.filter(|it| *it >= BlastRadius::BRIEF_S) {
            Some(seconds) => {
                let time = format_harm_time(seconds, slowest.is_slow_at_end);
                format!("some requests to {} are slow for {time}{fail}", slowest.name)
            }
            None if lost_s(worst) > 0.0 => format!("a few requests to {} fail", names_of(&|it| lost_s(it) > 0.0)),
            None if !has_all => return None,
            // The latency may still miss a target, or be worse than usual for a moment.
            None if slowest.time_slow_s > Some(0.0) => "no request to a service fails".to_owned(),
            None => "users notice nothing".to_owned(),
        });
    }
    let names = names_of(&|it| lost_s(it) >= FEW_REQUESTS_MAX_S);
    let burst = error_burst(report);
    let lost = format_harm_time(lost_s(worst), worst.is_losing_at_end);
    let verb = if worst.share_of_placements < 1.0 { "can fail" } else { "fail" };
    Some(match burst.filter(|_| unmet.is_none_or(|it| it.objective.measure != ERROR_BURST)) {
        Some(burst) => format!("some requests to {names} {verb} for {burst}"),
        None => match worst.time_slow_s.filter(|it| *it > lost_s(worst)) {
            Some(seconds) => {
                let time = format_harm_time(seconds, worst.is_slow_at_end);
                format!(
                    "some requests to {names} {verb} or are slow for {time}. The failed ones equal a full outage of {lost}"
                )
            }
            None => format!("some requests to {names} {verb}, as many as in a full outage of {lost}"),
        },
    })
}

/// Names the first few services, and counts the others.
fn name_services(names: &[&str]) -> String {
    match names.len().saturating_sub(NAMED_MAX) {
        0 | 1 => format_names(names),
        others => format!("{} and {}", names[..NAMED_MAX].join(", "), count_with_noun(others as u64, "other service")),
    }
}

/// Names the service that lacks replicas for much longer than any other, if there is one.
pub(super) fn slowest_to_recover(report: &Report) -> Option<&str> {
    let all = Vec::from_iter(report.blast_radius.degraded.iter().chain(&report.blast_radius.down));
    let slowest = all.iter().max_by(|a, b| a.degraded_s.total_cmp(&b.degraded_s))?;
    let is_alone = all.iter().all(|it| it.name == slowest.name || 2.0 * it.degraded_s < slowest.degraded_s);
    (is_alone && slowest.degraded_s >= NOTABLE_HARM_S).then_some(&slowest.name)
}

/// Returns the services that lack replicas for long, but stay up.
fn short_of_replicas(radius: &BlastRadius) -> Vec<&String> {
    let all = services_of(radius);
    let is_down = |name: &String| all.iter().any(|it| it.name == *name && it.time_down_s >= BlastRadius::BRIEF_S);
    let degraded = radius.degraded.iter().chain(&radius.down).filter(|it| it.degraded_s >= NOTABLE_HARM_S);
    let mut names = Vec::from_iter(degraded.map(|it| &it.name).filter(|name| !is_down(name)));
    names.compact_sort();
    names
}

/// Names the services that lack replicas, unless one that exceeds its limit matters more.
pub(super) fn describe_missing_replicas(report: &Report) -> Option<String> {
    let names = Vec::from_iter(short_of_replicas(&report.blast_radius).into_iter().map(String::as_str));
    let verb = if names.len() == 1 { "runs" } else { "run" };
    (!names.is_empty() && !report.blast_radius.exceeds_a_limit())
        .then(|| format!("{} {verb} short of replicas", name_services(&names)))
}

/// Returns the sentences on the harm that neither the headline nor the table has: brief outages and missing replicas.
pub(super) fn describe_lesser_harm(report: &Report, in_headline: Option<&str>) -> Vec<String> {
    let (radius, mut sentences) = (&report.blast_radius, Vec::new());
    let all = services_of(radius);
    let brief = Vec::from_iter(all.iter().filter(|it| !has_row(it) && it.time_down_s > 0.0));
    if let Some(longest) = brief.iter().map(|it| it.time_down_s).reduce(f64::max) {
        let names = format_grouped_names(&Vec::from_iter(brief.iter().map(|it| &it.name)));
        sentences.push(format!("{names} can be down for about {}", format_harm_time(longest, false)));
    }
    let mut degraded = short_of_replicas(radius);
    degraded.retain(|name| brief.iter().all(|it| it.name != **name));
    // A scale-out lacks replicas by design, and the headline has the service that lacks them longest.
    let is_growing = find_estimate(&report.findings.total, "workload.growth").is_some_and(|it| it.mean > Some(0.0))
        && !report.spec().steps().any(|step| step.is_fault());
    if !(degraded.is_empty() || is_growing || matches!(degraded[..], [only] if Some(only.as_str()) == in_headline)) {
        let verb = if degraded.len() == 1 { "keeps" } else { "keep" };
        sentences.push(format!("{} {verb} working with fewer replicas", format_grouped_names(&degraded)));
    }
    sentences
}

/// Returns how many services exceed a limit or, if none does, go down for more than a brief time, and the longest outage.
pub(super) fn count_and_worst(report: &Report) -> (String, String) {
    let (radius, mut outages) = (&report.blast_radius, Vec::new());
    let judged = radius.limits.iter().flat_map(|it| &it.services);
    let is_any_over = judged.clone().any(|it| it.status != LimitStatus::Within);
    for it in judged.filter(|it| !it.is_brief() && (it.status != LimitStatus::Within) == is_any_over) {
        outages.push((&it.name, it.longest_downtime_s.unwrap_or(it.downtime_s), it.has_no_bound()));
    }
    for it in radius.down.iter().chain(&radius.dependencies).filter(|it| radius.limits.is_none() && !it.is_brief()) {
        outages.push((&it.name, it.longest_downtime_s.unwrap_or(it.downtime_s), it.is_unfinished));
    }
    let state = if is_any_over { "over the limit" } else { "down for 30 s or more" };
    let worst = outages.iter().filter(|it| it.1 > 0.0).max_by(|a, b| a.1.total_cmp(&b.1));
    let worst = worst
        .map(|&(name, seconds, has_no_bound)| format!("{name}, {}", format_outage_duration(seconds, has_no_bound)));
    (format!("{} {state}", outages.len()), worst.unwrap_or_default())
}
