//! Builds the answer of an audit: one entry for each cause, with its harm, its fix and what the fix leaves.

use super::confirmation::Confirmation;
use super::findings::Finding;
use super::fixes::Fixes;
use super::survey::Survey;
use super::weaknesses::Weakness;
use super::{well_built_service, wording};
use crate::studies::shared::fixes::derivation::merged;
use crate::studies::shared::fixes::obstacle::{Obstacle, obstacle};
use crate::studies::shared::fixes::patch::{question_as_remedy, questions};
use crate::studies::shared::fixes::recommendation::{format_cost, recommendation};
use reports::answer::judged::DEPENDS_ON_REPLICAS;
use reports::answer::{Answer, Entry};
use reports::diagnosis::cause::Role;
use reports::results::audit::{self as data, FixEffect, Harm};
use reports::results::numbers::format_chance;
use reports::results::sentence_format::{capitalized, capitalized_unless_a_name};
use reports::results::short_answer::{Action, Place, Problem, Topic, format_grouped_names};
use reports::results::study_result::label::Label;
use reports::{Cell, VerdictStatus, show_value};
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::quantity::counted;
use sim_kernel::{CompactSort, SortedSet};
use sim_study::Unit;

/// The chance from which harm is stated without it.
const CERTAIN_CHANCE: f64 = 0.95;
/// What the first chance in a sentence is a share of.
const OF_PLACEMENTS: &str = " of pod placements";

/// The most defects of one kind that an entry states.
const LISTED_DEFECTS_MAX: usize = 3;

/// The deciding weaknesses of one kind, each with its description in the result.
type Cause<'w> = Vec<(&'w Weakness, &'w data::Weakness)>;

/// Adds the causes, the changes and their result to `answer`.
pub(super) fn add_causes_and_fixes(
    answer: &mut Answer,
    (weaknesses, described): (&[Weakness], &[data::Weakness]),
    survey: &Survey,
    fixes: &Fixes,
) {
    let causes = causes(weaknesses, described, survey);
    for (index, cause) in causes.iter().enumerate() {
        answer.add(Entry::problem(problem(cause, &causes[..index], survey)));
        let members = Vec::from_iter(cause.iter().map(|(weakness, _)| *weakness));
        let mut entries = recommended_fixes(&members, Some(index), survey, fixes);
        for question in questions(members.iter().filter_map(|it| fixes.of(it)), |it| fixes.prices.of_fix(it)) {
            entries.push(question_as_remedy(&question));
        }
        entries.extend(remainders(cause, survey, fixes));
        answer.extend(entries.into_iter().map(|entry| entry.about(index)));
    }
    let others = weaknesses.iter().filter(|it| !it.decides && fixes.all.iter().any(|fix| fix.weakness == it.id));
    answer.extend(recommended_fixes(&Vec::from_iter(others), None, survey, fixes));
    let place = Place::answer_if(!causes.is_empty());
    answer.extend(describe_result(weaknesses, fixes).map(|text| Label::After.entry(text).placed(place)));
    // The first screen has each question under its cause.
    answer.extend(fixes.questions.iter().map(|question| question.entry().only_in_account()));
    let accepted = described.iter().filter_map(|it| Some(format!("{}: {}", it.name, it.accepted.as_ref()?)));
    answer.extend(accepted.map(|text| Label::Accepted.entry(text)));
    answer.screen.figures = figures(weaknesses, survey, fixes);
    answer.screen.add_table(super::outage_table::build(weaknesses, survey));
}

/// Groups the deciding weaknesses by their kind. Defects come first, and then those that harm a public service.
fn causes<'w>(weaknesses: &'w [Weakness], described: &'w [data::Weakness], survey: &Survey) -> Vec<Cause<'w>> {
    let mut deciding: Cause<'w> = weaknesses.iter().zip(described).filter(|(it, _)| it.decides).collect();
    deciding
        .compact_sort_by_key(|(it, _)| (!it.id.kind.is(Role::Defect), !is_public(&it.main().impact.service, survey)));
    let mut causes: Vec<Cause<'w>> = Vec::new();
    for member in deciding {
        match causes.iter_mut().find(|cause| cause[0].0.id.kind == member.0.id.kind) {
            Some(cause) => cause.push(member),
            None => causes.push(vec![member]),
        }
    }
    causes
}

pub(super) fn is_public(service: &str, survey: &Survey) -> bool {
    survey.cluster.audience_of(service).is_public
}

/// Returns the object of a weakness, or the service in which it originates.
fn object(weakness: &Weakness) -> &str {
    let impact = &weakness.main().impact;
    impact.cause.id.object_name().unwrap_or(&impact.root)
}

fn problem(cause: &Cause<'_>, earlier: &[Cause<'_>], survey: &Survey) -> Problem {
    let (first, described) = cause[0];
    let services: SortedSet<&str> = cause.iter().flat_map(|(weakness, _)| weakness.services()).collect();
    let has_same_limit = |other: &Finding| {
        other.impact.harm == Harm::Outage && other.impact.service == first.main().impact.service && other.run.case != 0
    };
    let is_limit_stated = earlier.iter().any(|it| has_same_limit(it[0].0.main()));
    let mut harm = describe_harm(first, survey, !is_limit_stated);
    if services.len() > cause.len() {
        harm += &format!(". It harms {}", format_grouped_names(&Vec::from_iter(services.iter().copied())));
    }
    // Each defect has a reason of its own.
    let is_defect = first.id.kind.is(Role::Defect);
    if is_defect && cause.len() > 1 {
        let titles = cause.iter().map(|(_, it)| it.title.as_str());
        harm = short_list(titles, LISTED_DEFECTS_MAX, ListStyle::And);
    }
    if survey.cluster.prepared.policy_that_may_remove(first.id.kind).is_some() {
        harm += ". This may not be real, because an admission policy changes the pods";
    }
    Problem {
        title: match cause.len() {
            1 => capitalized_unless_a_name(&described.title),
            _ => {
                let names = Vec::from_iter(cause.iter().map(|(it, _)| object(it)));
                format!("{}: {}", capitalized(&first.id.kind.name().replace('-', " ")), format_grouped_names(&names))
            }
        },
        source: described.source.clone().unwrap_or_default(),
        harm,
    }
}

/// Describes what a weakness does to its main service in the most frequent incident, and in a worse one if there is one.
pub(super) fn describe_harm(weakness: &Weakness, survey: &Survey, states_limit: bool) -> String {
    let main = weakness.main();
    let service = &main.impact.service;
    let subject = if is_public(service, survey) { format!("{service} (public)") } else { service.clone() };
    if main.run.case == 0 && (weakness.id.kind.is(Role::Defect) || main.impact.harm == Harm::Defect) {
        return format!(
            "{subject} {} before any incident",
            if main.impact.harm == Harm::Outage || weakness.id.kind == reports::diagnosis::Cause::NotReady {
                "is down"
            } else if weakness.id.kind == reports::diagnosis::Cause::ThinMargin {
                "is nearly used up"
            } else {
                "is broken"
            }
        );
    }
    let incident = |finding: &Finding, of_what: &str| match finding.chance {
        chance if chance < CERTAIN_CHANCE => {
            format!("{} ({}{of_what})", survey.case_of(finding).title(), format_chance(chance))
        }
        _ => survey.case_of(finding).title(),
    };
    let mut text = format!("{} in {}", wording::impact(&subject, main, &main.impact), incident(main, OF_PLACEMENTS));
    if let Some(worse) = much_longer_outage(weakness, main) {
        let bound = if worse.impact.is_unfinished { "more than " } else { "" };
        text += &format!(
            ", and {bound}{} in {}",
            show_value(Unit::Seconds, worse.impact.downtime_s.round()),
            incident(worse, if main.chance < CERTAIN_CHANCE { "" } else { OF_PLACEMENTS })
        );
    }
    let limit =
        main.impact.limit.filter(|_| states_limit && main.impact.harm == Harm::Outage && main.impact.lost_s.is_none());
    text + &limit.map_or_else(String::new, |limit| {
        format!(", over its limit of {}", show_value(Unit::Seconds, limit.as_secs_f64()))
    })
}

/// Returns the longest outage that a weakness gives the service of `usual` in another incident, if that is much longer.
pub(super) fn much_longer_outage<'w>(weakness: &'w Weakness, usual: &Finding) -> Option<&'w Finding> {
    let same = weakness.primary_findings().filter(|it| it.impact.service == usual.impact.service);
    let longest = same.max_by(|a, b| a.impact.downtime_s.total_cmp(&b.impact.downtime_s))?;
    let is_longer = longest.run.case != usual.run.case && longest.impact.downtime_s > 1.5 * usual.impact.downtime_s;
    (usual.impact.harm == Harm::Outage && is_longer).then_some(longest)
}

/// Returns an entry for each remedy that is recommended for some of `weaknesses`.
fn recommended_fixes(weaknesses: &[&Weakness], problem: Option<usize>, survey: &Survey, fixes: &Fixes) -> Vec<Entry> {
    let fixed: Vec<_> =
        weaknesses.iter().filter_map(|it| Some((*it, fixes.of(it).filter(|fix| fix.is_recommended())?))).collect();
    let mut entries = Vec::new();
    for change in merged(fixed.iter().map(|(_, fix)| *fix)) {
        let own =
            Vec::from_iter(fixed.iter().filter(|(_, fix)| fix.changes.iter().any(|it| it.remedy == change.remedy)));
        let mut services = Vec::from_iter(own.iter().flat_map(|(it, _)| it.services()).collect::<SortedSet<_>>());
        services.compact_sort_by_key(|service| !is_public(service, survey));
        let usd = match own[..] {
            [(_, only)] => fixes.prices.of_fix(&only.weakness),
            _ => fixes.prices.by_remedy[&change.remedy],
        };
        let change = recommendation(&change, usd);
        entries.push(change.entry(Action {
            place: Place::answer_if(problem.is_some()),
            protects: format_grouped_names(&services),
            before: super::fix_table::describe_worst(own[0].0, survey),
            after: fixes.recommended.iter().map(|it| it.describe_effect(own[0].0, survey)).collect(),
            problem,
            ..change.to_action()
        }));
    }
    entries
}

/// Describes what the fixes leave of a cause. Weaknesses that stay for the same reason share a sentence.
fn remainders(cause: &Cause<'_>, survey: &Survey, fixes: &Fixes) -> Vec<Entry> {
    let mut groups: Vec<(&str, Vec<&str>, String)> = Vec::new();
    for (weakness, described) in cause.iter().filter(|(it, _)| !fixes.is_skipped || it.id.kind.is(Role::Defect)) {
        let (reason, own_text) = match (fixes.of(weakness), described.with_changes) {
            (Some(fix), _) => match fixes.runs_with(fix).and_then(|it| it.describe_rest(weakness, survey)) {
                Some(rest) => ("some harm remains", rest),
                None => continue,
            },
            (None, FixEffect::Removed) => ("gone with the other changes", "The other changes remove it".to_owned()),
            (None, FixEffect::Masked) => (wording::MASKED, wording::MASKED.to_owned()),
            _ if weakness.id.kind.is(Role::Defect) => {
                let step = weakness.id.kind.info().by_hand;
                (step, capitalized(step))
            }
            _ => {
                let Obstacle { summary, text } = obstacle(&weakness.main().impact, survey.cluster.layout());
                (summary, text)
            }
        };
        match groups.iter_mut().find(|(known, ..)| *known == reason) {
            Some((_, names, _)) => names.push(object(weakness)),
            None => groups.push((reason, vec![object(weakness)], own_text)),
        }
    }
    let describe = |(reason, names, own_text): (&str, Vec<&str>, String)| match names[..] {
        [only] if cause.len() == 1 || own_text.contains(only) => own_text,
        [only] => format!("{only}: {own_text}"),
        _ => format!("{}: {reason}", format_grouped_names(&names)),
    };
    let topic = if cause[0].0.id.kind.is(Role::Defect) { Topic::Fix } else { Topic::Left };
    groups.into_iter().map(|group| Label::RemainingProblem.entry(describe(group)).under(topic)).collect()
}

/// Returns the services that the deciding weaknesses take down for too long, and how many of them are public.
pub(super) fn services_down<'w>(weaknesses: &'w [Weakness], survey: &'w Survey) -> (SortedSet<&'w str>, usize) {
    let findings = weaknesses.iter().filter(|it| it.decides).flat_map(|weakness| weakness.primary_findings());
    let down: SortedSet<&str> =
        findings.filter(|it| it.impact.harm == Harm::Outage).map(|it| &it.impact.service[..]).collect();
    let public = down.iter().filter(|service| is_public(service, survey)).count();
    (down, public)
}

fn total_cost(fixes: &Fixes) -> (f64, bool) {
    (fixes.changes.iter().map(|it| it.usd_a_month).sum(), fixes.changes.iter().any(|it| it.has_other_costs))
}

/// Says what is left with the recommended changes or, if the owner must check the fix of a miss, with all.
fn describe_result(weaknesses: &[Weakness], fixes: &Fixes) -> Option<String> {
    let needs_check = weaknesses.iter().any(|it| it.decides && fixes.of(it).is_some_and(|fix| fix.has_condition()));
    let with_all = fixes.conditional.as_ref().filter(|_| needs_check);
    let (confirmation, (mut usd, mut has_other_costs)) = (with_all.or(fixes.recommended.as_ref())?, total_cost(fixes));
    for fix in with_all.iter().flat_map(|it| &it.tested) {
        usd += fixes.prices.of_fix(&fix.weakness);
        has_other_costs |= fix.has_other_costs();
    }
    let changes =
        if with_all.is_some() { "all fixes in the report".to_owned() } else { counted(fixes.changes.len(), "change") };
    let new = confirmation
        .remaining
        .iter()
        .filter(|new| new.decides && !weaknesses.iter().any(|old| old.decides && old.id == new.id));
    let new = wording::list(new.map(|weakness| weakness.id.name()));
    let new = if new.is_empty() { new } else { format!(". The retest also finds these weaknesses: {new}") };
    Some(format!("with {changes}, {}, {}{new}", format_cost(usd, has_other_costs), describe_left(confirmation)))
}

fn describe_left(Confirmation { survey, remaining, .. }: &Confirmation) -> String {
    let (down, public) = services_down(remaining, survey);
    let public = if public == 0 { "none".to_owned() } else { public.to_string() };
    match (down.len(), remaining.iter().filter(|it| it.decides).count()) {
        (_, 0) if survey.findings.iter().any(|it| it.counts) => {
            "a retest still finds some harm, but in too few of its runs to count as a miss".to_owned()
        }
        (_, 0) => "a retest finds no weakness that fails the audit".to_owned(),
        (0, count) => format!("a retest still finds {}", wording::count_weaknesses(count)),
        (count, _) => format!("{} ({public} public) can still be down for too long", counted(count, "service")),
    }
}

fn figures(weaknesses: &[Weakness], survey: &Survey, fixes: &Fixes) -> Vec<(String, String)> {
    let (down, public) = services_down(weaknesses, survey);
    let all = |is_public| survey.cluster.judged_services().filter(|(_, it)| it.is_public == is_public).count();
    let mut figures = vec![
        ("public services over their limit", format!("{public} of {}", all(true))),
        ("other services over their limit", format!("{} of {}", down.len() - public, all(false))),
    ];
    if let Some(after) = &fixes.recommended {
        let (usd, has_other_costs) = total_cost(fixes);
        figures.push((
            "over their limit after the changes",
            services_down(&after.remaining, &after.survey).0.len().to_string(),
        ));
        let caption =
            if has_other_costs { "a month, plus costs that are not simulated" } else { "a month for the changes" };
        figures.push((caption, format!("{}{}", if usd >= 0.5 { "+" } else { "" }, Cell::usd(usd).text)));
    }
    figures.into_iter().map(|(caption, value)| (caption.to_owned(), value)).collect()
}

/// Returns the conclusion: what the deciding weaknesses do, or what was not found.
pub(super) fn conclusion(verdict: VerdictStatus, weaknesses: &[Weakness], survey: &Survey) -> Vec<String> {
    let service_count = survey.cluster.judged_services().filter(|(_, it)| it.limit.is_some()).count();
    let services = counted(service_count, "service");
    let apart =
        if survey.findings.iter().any(|it| it.accepted.is_some()) { ", apart from what you accept" } else { "" };
    let worst_set_aside = survey.set_aside.iter().max_by_key(|it| (it.is_confirmed, it.impact.downtime_s as u64));
    if let Some(finding @ Finding { impact, .. }) = worst_set_aside.filter(|_| verdict != VerdictStatus::Missed) {
        let (harm, incident) = (wording::impact(&impact.service, finding, impact), survey.case_of(finding).title());
        let place = if survey.cluster.is_stand_in { " of a stand-in cluster" } else { "" };
        let uncounted = format!("{harm} in {incident}{place} ({}), which is not counted", impact.cause.id.kind.label());
        let mut all = survey.findings.iter().chain(&survey.set_aside);
        let is_well_built_safe = well_built_service::find(&survey.cluster.model).is_some()
            && !all.any(|it| it.counts && well_built_service::is_named(&it.impact.service));
        let safe =
            is_well_built_safe.then(|| "No single incident takes a well-built service over its limit".to_owned());
        return safe.into_iter().chain([uncounted]).collect();
    }
    match verdict {
        VerdictStatus::Missed => describe_misses(&services, weaknesses, survey),
        VerdictStatus::Met if !survey.cluster.has_application => {
            vec![match well_built_service::find(&survey.cluster.model) {
                Some(_) => format!("No single incident takes a well-built service or an add-on over its limit{apart}"),
                None if survey.cluster.is_stand_in => "Nothing of yours was simulated".to_owned(),
                None => format!(
                    "No single incident takes an add-on over its limit{apart}, but no node takes an ordinary pod"
                ),
            }]
        }
        VerdictStatus::Met if service_count == 1 => {
            vec![format!("No single incident takes the one service over its limit{apart}")]
        }
        VerdictStatus::Met => vec![format!("No single incident takes any of {services} over its limit{apart}")],
        _ if survey.assumed_findings().next().is_some() => vec![DEPENDS_ON_REPLICAS.to_owned()],
        _ => vec![format!("No weakness is likely among {services}, but some are not ruled out")],
    }
}

/// Says what a well-built service would go through on a cluster without an application.
fn describe_cluster_itself(weaknesses: &[Weakness], survey: &Survey) -> Option<String> {
    let findings = weaknesses.iter().filter(|it| it.decides).flat_map(|weakness| weakness.primary_findings());
    let own = findings.filter(|it| well_built_service::is_named(&it.impact.service) && it.run.case > 0);
    let worst = own.max_by_key(|it| it.impact.downtime_s as u64)?;
    let harm = wording::impact("even a well-built service", worst, &worst.impact);
    Some(format!("On this cluster, {harm} in {}", survey.case_of(worst).title()))
}

fn describe_misses(services: &str, weaknesses: &[Weakness], survey: &Survey) -> Vec<String> {
    let deciding = || weaknesses.iter().filter(|weakness| weakness.decides);
    let findings = || deciding().flat_map(|weakness| weakness.primary_findings());
    let is_defect = |it: &&Weakness| {
        (it.id.kind.is(Role::Defect) || it.main().impact.harm == Harm::Defect) && it.main().run.case == 0
    };
    let defects = deciding().filter(is_defect).count();
    let broken = (defects > 0).then(|| format!("The cluster has {} before any incident", counted(defects, "problem")));
    if deciding().all(|it| is_defect(&it)) {
        return Vec::from_iter(broken);
    }
    if let Some(sentence) = describe_cluster_itself(weaknesses, survey) {
        return broken.into_iter().chain([sentence]).collect();
    }
    let (down, public) = services_down(weaknesses, survey);
    let is_guessed =
        |it: &&Finding| it.impact.cause.id.kind == reports::diagnosis::Cause::GuessedCall && it.accepted.is_none();
    let count = format!("{} of {services}", down.len());
    let outages = match (public, survey.dropped.iter().find(is_guessed)) {
        (0, Some(Finding { impact, .. })) => {
            format!(
                "{count} can be down for too long, and probably {} (public) too, through {}",
                impact.service, impact.root
            )
        }
        (0, None) => format!("{count} (none public) can be down for too long"),
        _ => format!("{count} ({public} public) can be down for too long"),
    };
    let mut sentences = Vec::from_iter(broken.into_iter().chain((!down.is_empty()).then_some(outages)));
    let others = [
        (Harm::BlockedOperation, "block a routine operation"),
        (Harm::StrandedPods, "leave pods Pending indefinitely"),
        (Harm::LostRequests, "lose requests in normal or routine operation"),
        (Harm::LostTime, "make a service lose too many requests"),
        (Harm::Restarts, "make containers restart"),
        (Harm::FailedLookups, "make DNS lookups fail"),
        (Harm::BlockedPods, "keep DaemonSets from starting"),
        (Harm::RefusedOperation, "block an upgrade"),
        (Harm::MissingReplicas, "keep replicas missing for over 10m"),
        (Harm::SaturatedCpu, "saturate a node's CPU"),
        (Harm::SlowRequests, "make requests too slow in normal operation"),
        (Harm::LostWork, "lose the work of a Job or pod"),
        (Harm::LostData, "lose data for lack of a volume"),
        (Harm::LostAccess, "cut clients off from the Kubernetes API"),
    ];
    let others: Vec<(Harm, &str)> =
        others.into_iter().filter(|(harm, _)| findings().any(|it| it.impact.harm == *harm)).collect();
    if !others.is_empty() {
        let has_other = |finding: &Finding| others.iter().any(|(harm, _)| finding.impact.harm == *harm);
        let count = deciding().filter(|weakness| weakness.primary_findings().any(has_other)).count();
        let harms: Vec<&str> = others.iter().map(|(_, text)| *text).collect();
        sentences.push(format!("{} can {}", wording::count_weaknesses(count), harms.join(", and ")));
    }
    let mut sentences = vec![sentences.join(", and ")];
    sentences.extend(super::outage_table::describe_worst(weaknesses, survey));
    let harmed: SortedSet<&String> = findings().map(|finding| &finding.impact.service).collect();
    let all = survey.findings.iter().filter(|finding| harmed.contains(&&finding.impact.service));
    let cases: SortedSet<usize> = all.map(|finding| finding.run.case).collect();
    if let [only] = Vec::from_iter(cases)[..] {
        let case = &survey.cluster.cases[only];
        let happens =
            if case.second.is_none() { format!(": {}", case.first.event.what_happens()) } else { String::new() };
        sentences.push(format!("That happens only in {}{happens}", case.title()));
    }
    sentences
}
