//! Pairs each problem of a run with its own remedy: a fix, a question, or the reason why it has neither.
//!
//! Harm to services gives numbered problems, as in an audit. A target such as a latency has a single list of remedies,
//! which follows the cause that the report states. A fix that no miss needs is marked, and is not on the first screen.

use super::Search;
use crate::runs::trial::ReportedOutages;
use crate::studies::shared::fixes::derivation::{DerivedFix, merged, with_workloads};
use crate::studies::shared::fixes::obstacle::obstacle;
use crate::studies::shared::fixes::patch::{question_as_remedy, questions};
use crate::studies::shared::fixes::recommendation::{recommendation, recommendations};
use crate::studies::shared::impact::Impact;
use crate::studies::shared::naming::Layout;
use crate::studies::shared::remedies::Proposal;
use crate::studies::shared::root_cause::RootCause;
use reports::answer::{Answer, Entry};
use reports::diagnosis::{Diagnosis, Part, Subject};
use reports::results::audit::Harm;
use reports::results::sentence_format::capitalized_unless_a_name;
use reports::results::short_answer::{Action, Place, Problem, ShortAnswer, Topic, format_grouped_names};
use reports::results::study_result::label::Label;
use reports::{Question, Report};
use sim_eks::record::{HarmKind, LOCKED_OUT_CLIENTS, SERVICES_OVER_LIMIT};
use sim_eks::spec::ServiceGraph;
use sim_kernel::CompactSort;
use std::cmp::Reverse;

/// The most names that a problem lists.
const LISTED_NAMES_MAX: usize = 6;
const OPTIONAL: &str = "optionally, for an outage that is not the miss";
const NOT_FOUND: &str = "a quick search found no fix for that";

/// What the runs with all recommended changes have shown.
#[derive(Default)]
pub(crate) struct Retest {
    pub improves_objective: bool,
    pub brought_within_limit: Vec<String>,
}

struct Weakness<'s> {
    /// Its longest harm to the service that the report lists first.
    main: &'s Impact,
    /// The services whose limits it misses.
    services: Vec<&'s str>,
    /// Its own object, and the workloads in which the harm starts.
    objects: Vec<Subject>,
    fix: Option<&'s DerivedFix>,
}

impl Weakness<'_> {
    fn is_blamed_by(&self, part: &Part) -> bool {
        let subject = part.workload.clone().map_or_else(|| part.subject.clone(), Subject::Workload);
        let is_own = subject != Subject::Cluster && self.objects.contains(&subject);
        part.impact > 0.0 && !part.is_ordinary && (is_own || RootCause::of(part).id == self.main.cause.id)
    }

    /// Returns whether one sentence gives the remedy of both.
    fn is_like(&self, other: &Weakness<'_>, layout: Layout<'_>) -> bool {
        let remedy = |fix: &DerivedFix| Vec::from_iter(fix.changes.iter().map(|it| (it.remedy, it.is_question())));
        let kind = |it: &Weakness<'_>| (it.main.cause.id.kind, it.main.harm);
        kind(self) == kind(other)
            && match (self.fix, other.fix) {
                (Some(one), Some(other)) => one.objection == other.objection && remedy(one) == remedy(other),
                (None, None) => obstacle(self.main, layout).summary == obstacle(other.main, layout).summary,
                _ => false,
            }
    }
}

impl Search<'_> {
    /// Returns the problems and the remedies for the first screen of `report`. `asked` is from [`Search::find_questions`].
    pub(crate) fn problems_and_remedies(&self, report: &Report, asked: &[Question], retest: &Retest) -> ShortAnswer {
        let (verdict, mut answer) = (reports::verdict(report), Answer::default());
        let missed = Vec::from_iter(verdict.deciding().into_iter().map(|it| &it.objective));
        let Some(headline) = missed.first().filter(|_| verdict.missed) else {
            answer.screen.actions = recommendations(self).iter().map(|it| it.to_action()).collect();
            return answer.screen;
        };
        let is_harm = |metric: &str| HarmKind::ALL.iter().any(|harm| harm.metric() == metric);
        let targets = missed.iter().filter(|it| !is_harm(&it.measure));
        let diagnoses = Vec::from_iter(targets.filter_map(|it| Diagnosis::find(&report.diagnoses, &it.measure)));
        let model = &*self.original_model;
        let layout = Layout { model, graph: &ServiceGraph::of(model), fitting_groups: &[] };
        let mut leading = ReportedOutages::of(&report.blast_radius).over_limit;
        leading.retain(|_| headline.measure == SERVICES_OVER_LIMIT);
        // The report itself has the remedy for a lockout.
        let is_numbered = is_harm(&headline.measure) && headline.measure != LOCKED_OUT_CLIENTS;

        let mut for_targets = self.remedies_for_targets(asked);
        let mut weaknesses = self.weaknesses(&leading, layout);
        // Of the weaknesses of the first service, the one whose remedy has helped most in paired runs leads.
        if let Some(first) = weaknesses.first().map(|it| it.main)
            && let Some(confirmed) = report.diagnosis_of_service(&first.root).confirmed_cause()
        {
            weaknesses
                .compact_sort_by_key(|it| (it.main.cause.id.kind, &it.main.service) != (confirmed, &first.service));
        }
        // A public service would stay down with the callees that it is guessed to need.
        let radius = &report.blast_radius;
        let is_public = |name: &String| radius.users.iter().any(|it| it.is_public && it.name == *name);
        let callees = radius
            .limits
            .iter()
            .flat_map(|it| &it.services)
            .filter(|it| is_numbered && it.probably_affected.iter().any(is_public));
        let callees = Vec::from_iter(callees.map(|it| &it.name));
        let is_needed = |it: &Weakness<'_>| {
            callees.contains(&&it.main.service) && it.fix.is_some_and(DerivedFix::is_recommended)
                || !it.services.is_empty() && missed.iter().any(|objective| is_harm(&objective.measure))
                || diagnoses.iter().flat_map(|diagnosis| &diagnosis.parts).any(|part| it.is_blamed_by(part))
        };
        // The runs can show a benefit that no diagnosis explains.
        if !is_numbered && retest.improves_objective && for_targets.is_empty() && !weaknesses.iter().any(is_needed) {
            weaknesses.retain(|it| it.fix.is_some_and(DerivedFix::is_recommended));
        } else {
            weaknesses.retain(is_needed);
        }
        let is_shown = |fix: &DerivedFix| weaknesses.iter().flat_map(|it| it.fix).any(|it| std::ptr::eq(it, fix));
        let mut optional = Vec::from_iter(self.derived.iter().filter(|fix| !is_shown(fix)));
        // A change for a target is among these if the runs spoke against it.
        let rejected = optional.extract_if(.., |fix| self.seen.iter().all(|it| it.impact.cause.id != fix.weakness));
        for_targets.extend(questions(rejected, |it| self.prices.of_fix(it)).iter().map(question_as_remedy));

        let mut problems: Vec<(Problem, Vec<Entry>)> = Vec::new();
        let has_headline =
            weaknesses.first().is_some_and(|it| leading.first().is_none_or(|name| it.main.service == *name));
        if is_numbered
            && !has_headline
            && let Some(why) = report.why(headline)
        {
            let problem = titled(&why, String::new());
            problems.push((problem, vec![Label::RemainingProblem.entry(NOT_FOUND)]));
        }
        let mut positions = Vec::new();
        while !weaknesses.is_empty() {
            let first = weaknesses.remove(0);
            let mut group = Vec::from_iter(weaknesses.extract_if(.., |it| first.is_like(it, layout)));
            group.insert(0, first);
            let (main, fixes) = (group[0].main, Vec::from_iter(group.iter().flat_map(|it| it.fix)));
            let mut remedies = Vec::from_iter(self.actions(&fixes).into_iter().map(|it| Entry::action(Label::Fix, it)));
            remedies.extend(questions(fixes, |it| self.prices.of_fix(it)).iter().map(question_as_remedy));
            if remedies.is_empty() && retest.brought_within_limit.contains(&main.service) {
                remedies.append(&mut for_targets);
                if remedies.is_empty() && !problems.is_empty() {
                    continue;
                } else if remedies.is_empty() {
                    remedies
                        .push(Label::RemainingProblem.entry("a quick trial with the other changes did not show it"));
                }
            } else if remedies.is_empty() && (is_numbered || main.harm == Harm::Outage && for_targets.is_empty()) {
                remedies.push(Label::RemainingProblem.entry(obstacle(main, layout).text));
            }
            positions.push((main.cause.id.kind, problems.len()));
            problems.push((problem(&group), remedies));
        }
        if !for_targets.is_empty() {
            let cause = diagnoses.iter().find_map(|it| it.main_cause());
            match positions.iter().find(|(kind, _)| cause.as_ref().is_some_and(|it| it.cause == *kind)) {
                Some((_, position)) => problems[*position].1.append(&mut for_targets),
                None => {
                    let title = cause.map_or("another cause", |it| it.text());
                    problems.push((titled(title, "That misses another target".to_owned()), for_targets));
                }
            }
        }

        if problems.is_empty() && !optional.is_empty() && !is_harm(&headline.measure) {
            answer.add(Label::RemainingProblem.entry(NOT_FOUND));
        }
        for (index, (problem, remedies)) in problems.into_iter().enumerate() {
            if is_numbered {
                answer.add(Entry::problem(problem));
                answer.extend(remedies.into_iter().map(|it| it.about(index)));
            } else {
                answer.extend(remedies);
            }
        }
        for action in self.actions(&optional) {
            let text = format!("{OPTIONAL}, {}", action.text);
            answer.screen.actions.push(Action { text, place: Place::Details, ..action });
        }
        for question in questions(optional, |it| self.prices.of_fix(it)) {
            answer.add(Entry::context(Topic::Question, format!("{OPTIONAL}, {}", question.summary)).in_details());
        }
        answer.screen
    }

    /// Returns the weaknesses that miss a limit, in the order of the `leading` services, and then the others.
    fn weaknesses(&self, leading: &[String], layout: Layout<'_>) -> Vec<Weakness<'_>> {
        let mut seen = Vec::from_iter(&self.seen);
        seen.compact_sort_by_key(|it| {
            let rank = leading.iter().position(|name| *name == it.impact.service).unwrap_or(usize::MAX);
            let is_other_harm = matches!(it.impact.harm, Harm::Outage | Harm::LostTime) == leading.is_empty();
            (!it.is_miss, is_other_harm, rank, Reverse(it.impact.harm_s() as u64))
        });
        let mut all: Vec<Weakness<'_>> = Vec::new();
        for seen in seen {
            let (main, id) = (&seen.impact, &seen.impact.cause.id);
            let at = all.iter().position(|it| it.main.cause.id == *id).unwrap_or(all.len());
            if at == all.len() {
                let mut objects = with_workloads(Subject::Workload(main.root.clone()), layout.model, layout.graph);
                objects.push(id.object.clone());
                let own = self.derived.iter().find(|fix| fix.weakness == *id);
                let fix = own.or_else(|| self.derived.iter().find(|fix| fix.addresses(id, &objects)));
                all.push(Weakness { main, services: Vec::new(), objects, fix });
            }
            if seen.is_miss && main.harm == all[at].main.harm {
                all[at].services.push(&main.service);
            }
        }
        all
    }

    /// Returns the recommended ones of `fixes`, with one action for each remedy.
    fn actions(&self, fixes: &[&DerivedFix]) -> Vec<Action> {
        let mut actions = Vec::new();
        for change in merged(fixes.iter().copied().filter(|fix| fix.is_recommended())) {
            let is_whole = self.current_version.changes.iter().any(|it| it.sets() == change.sets());
            let usd = match fixes {
                [only] if !is_whole => self.prices.of_fix(&only.weakness),
                _ => self.price_of(&change),
            };
            actions.push(recommendation(&change, usd).to_action());
        }
        actions
    }

    /// Returns the changes and the questions that the search has added to the fixes of the weaknesses.
    fn remedies_for_targets(&self, asked: &[Question]) -> Vec<Entry> {
        let (derived, mut entries) = (merged(self.derived.iter().filter(|fix| fix.is_recommended())), Vec::new());
        for change in &self.current_version.changes {
            if derived.iter().all(|it| it.sets() != change.sets()) {
                entries.push(Entry::action(Label::Fix, recommendation(change, self.price_of(change)).to_action()));
            }
        }
        let of_weaknesses = questions(&self.derived, |it| self.prices.of_fix(it));
        let place = Place::answer_if(entries.is_empty());
        let others = asked.iter().filter(|it| !of_weaknesses.contains(it));
        entries.extend(others.map(|it| question_as_remedy(it).placed(place)));
        entries
    }

    fn price_of(&self, change: &Proposal) -> f64 {
        self.effects_by_kind.get(&change.remedy).map_or(0.0, |it| it.added_monthly_cost_usd)
    }
}

/// Describes weaknesses that are alike. The opening table has their figures.
fn problem(group: &[Weakness<'_>]) -> Problem {
    let main = group[0].main;
    let mut harm = match main.harm == Harm::Outage && !group[0].services.is_empty() {
        true => format!("That takes down {}", list(group[0].services.iter().copied())),
        false if main.harm == Harm::LostTime => format!("That makes too many requests to {} fail", main.service),
        false if matches!(main.harm, Harm::BlockedOperation | Harm::RefusedOperation) => {
            "That blocks the operation".to_owned()
        }
        false => main.describe(),
    };
    if group.len() > 1 {
        let objects = group[1..].iter().map(|it| it.main.cause.id.object_name().unwrap_or(&it.main.root));
        let verb = if objects.clone().all(|it| Some(it) == objects.clone().next()) { "has" } else { "have" };
        harm += &format!(". {} {verb} the same weakness", list(objects));
    }
    Problem { source: main.cause.source.clone().unwrap_or_default(), ..titled(&main.cause.text, harm) }
}

fn titled(cause: &str, harm: String) -> Problem {
    Problem { title: capitalized_unless_a_name(cause), source: String::new(), harm }
}

fn list<'n>(names: impl Iterator<Item = &'n str>) -> String {
    let mut distinct = Vec::new();
    for name in names {
        if !distinct.contains(&name) {
            distinct.push(name);
        }
    }
    match distinct.len() {
        ..=LISTED_NAMES_MAX => format_grouped_names(&distinct),
        count => format!("{} and {} others", distinct[..3].join(", "), count - 3),
    }
}
