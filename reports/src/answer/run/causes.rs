//! The causes in a run's answer that its numbered problems do not give.

use super::remedies::UNPROVEN_FIX;
use super::services::RARE_CHANCE;
use crate::answer::accident::{ACCIDENT, is_served_by_accident};
use crate::answer::experiment::PairedRuns;
use crate::answer::headline::clause;
use crate::answer::headline::focus::Focus;
use crate::diagnosis::{Diagnosis, Report, Verdict};
use crate::results::VerdictStatus;
use crate::results::sentence_format::uncapitalized;
use crate::results::short_answer::{Place, Remark, ShortAnswer, Topic, format_grouped_names};
use crate::results::study_result::label::Label;
use sim_eks::record::{LimitDoubt, LimitStatus, SERVICES_OVER_LIMIT};

/// The most steps that an answer describes. Of more, it gives the scenario's title.
const DESCRIBED_STEPS_MAX: usize = 3;
/// The most causes of other services' outages in an answer.
const LISTED_MAX: usize = 2;

/// Says what happens in the scenario, unless the paired runs have said what each part of that does.
pub(super) fn add_incident(answer: &mut ShortAnswer, report: &Report) {
    if answer.remarks.iter().any(|it| it.topic == Topic::Trigger && it.place == Place::Answer) {
        return;
    }
    let mut steps = Vec::from_iter(report.schedule().into_iter().map(|step| step.description));
    steps.dedup();
    // A cause may quote a step, and then says no less than it.
    let is_quoted = |step: &String| {
        let mut causes = answer.remarks.iter().filter(|it| (it.topic, it.place) == (Topic::Cause, Place::Answer));
        causes.any(|it| it.text.to_lowercase().starts_with(&step.to_lowercase()))
    };
    if steps.len() <= DESCRIBED_STEPS_MAX {
        steps.retain(|step| !is_quoted(step));
    }
    match steps.len() {
        0 => {}
        1..=DESCRIBED_STEPS_MAX => steps.into_iter().for_each(|step| answer.add(Topic::Trigger, Place::Answer, step)),
        _ => answer.add(Topic::Trigger, Place::Answer, &report.plan.title),
    }
}

/// Adds the cause of the verdict. `explanation` is that of the detailed summary.
pub(super) fn add_main(answer: &mut ShortAnswer, report: &Report, focus: &Focus<'_>, explanation: &str) {
    let paired = PairedRuns::of(report);
    let objective = focus.deciding_objective.map(|it| &it.objective).filter(|it| it.variant.is_none());
    let is_about_limits = objective.is_some_and(|it| it.measure == SERVICES_OVER_LIMIT);
    let diagnosis = objective.filter(|_| !is_about_limits).and_then(|objective| report.diagnosis(&objective.measure));
    // Next to the chance of an outage, the count of runs in a summary would be a second estimate.
    let main = diagnosis.as_ref().and_then(|diagnosis| match harmed_services(report).is_empty() {
        true => diagnosis.summary(),
        false => diagnosis.main_cause().map(|cause| cause.text().to_owned()),
    });
    let is_harmless = focus.met_objective_estimates.first().is_some_and(|it| clause::has_best_possible_value(it));
    let place = Place::answer_if(answer.problems.is_empty() && !is_harmless);
    let cause = main.as_deref().unwrap_or(explanation);
    let mut triggers = paired.iter().flat_map(PairedRuns::entries).filter(|it| it.place == Place::Answer);
    let is_trigger = triggers.any(|it| it.label == Some(Label::Trigger) && it.text.starts_with(cause));
    answer.add(Topic::Cause, if is_trigger { Place::Details } else { place }, cause);
    if let Some(paired) = &paired {
        add_measured_effect(answer, paired, is_about_limits);
    }
    let Some(diagnosis) = diagnosis.filter(|_| main.is_some()) else { return };
    // A loop is not the whole story, and neither is a cause without the loop that it set off.
    let causes = diagnosis.causes();
    let starts_with_loop = causes.first().is_some_and(|it| it.is_notable_loop());
    let is_notable = |it: &&_| starts_with_loop && diagnosis.is_notable_secondary_cause(it);
    let mut others = causes.iter().skip(1).filter(|it| it.parts[0].steps.is_empty());
    let other = others.find(|it| it.is_notable_loop() || is_notable(it)).map(|it| it.text());
    let of_fault = paired.and_then(|it| it.chain_of_fault()).filter(|it| Some(it.as_str()) != other);
    for text in of_fault.as_deref().into_iter().chain(other) {
        answer.add(Topic::Cause, place, format!("also, {text}"));
    }
    answer.add(Topic::Cause, Place::Details, explanation);
}

/// Says why the time that the headline gives for `metric` is that long, unless another cause is stated.
pub(super) fn add_cause_of_effect(answer: &mut ShortAnswer, report: &Report, metric: &str) {
    if !answer.remarks.iter().any(|it| (it.topic, it.place) == (Topic::Cause, Place::Answer))
        && let Some(diagnosis) = report.diagnosis(metric)
        && let Some(cause) = diagnosis.main_cause()
    {
        answer.add(Topic::Cause, Place::Answer, cause.text());
    }
}

/// Adds what paired runs have shown about a remedy for the first cause. A trial of the recommended changes says more.
fn add_measured_effect(answer: &mut ShortAnswer, paired: &PairedRuns<'_>, is_about_limits: bool) {
    let diagnosis = paired.diagnosis();
    let Some(main) = diagnosis.main_cause() else { return };
    // The explanation of an outage is the chain of one run, which starts with the cause that has the most recorded harm.
    let recorded = Diagnosis { experiment: None, ..diagnosis.clone() };
    let is_other = is_about_limits && recorded.main_cause().is_some_and(|it| it.cause != main.cause);
    let Some(effect) = paired.effect_of(&main) else { return };
    let confirmed = paired.confirmed_effect();
    let is_unproven = answer.remarks.iter().any(|it| it.text == UNPROVEN_FIX);
    if is_other {
        let place = Place::answer_if(answer.problems.is_empty() || is_unproven && confirmed.is_some());
        answer.add(Topic::Cause, place, format!("What decides is that {}", main.text()));
    }
    let Some(confirmed) = confirmed else {
        // The change is the one that the owner must decide on, if that is the only remedy in the answer.
        let questions = answer.remarks.iter().filter(|it| (it.topic, it.place) == (Topic::Question, Place::Answer));
        return match Vec::from_iter(questions.map(|it| it.problem))[..] {
            [problem] if answer.actions.is_empty() && !is_other && diagnosis.confirmed_cause().is_some() => {
                answer.remarks.push(Remark { topic: Topic::Question, text: effect, place: Place::Answer, problem })
            }
            _ => answer.add(Topic::Cause, Place::Details, effect),
        };
    };
    // A change that is shown to help takes the place of those that are not.
    if is_unproven {
        answer.actions.iter_mut().for_each(|action| action.place = Place::Details);
        answer.remarks.iter_mut().filter(|it| it.topic == Topic::After).for_each(|it| it.place = Place::Details);
    }
    let has_trial =
        answer.remarks.iter().any(|it| it.place == Place::Answer && matches!(it.topic, Topic::After | Topic::Left));
    let is_only_remedy = is_unproven || answer.actions.is_empty();
    let caution =
        if is_only_remedy { ". First read what `ekssim advise` says on the price and the risks of that" } else { "" };
    answer.add(Topic::After, Place::answer_if(is_only_remedy || !has_trial), confirmed + caution);
}

/// Adds a feedback loop behind a further missed target, because the harm then outlasts the fault.
pub(super) fn add_loop_of_other_miss(answer: &mut ShortAnswer, report: &Report, verdict: &Verdict) {
    let is_missed = verdict.outcome() == Some(VerdictStatus::Missed);
    let others =
        verdict.objectives.iter().filter(|it| is_missed && it.objective.decides() && it.outcome != VerdictStatus::Met);
    for diagnosis in others.filter_map(|it| Diagnosis::find(&report.diagnoses, &it.objective.measure)) {
        let Some(text) = diagnosis.causes().iter().find(|it| it.is_notable_loop()).map(|it| it.text().to_owned())
        else {
            continue;
        };
        let remarks = answer.remarks.iter().filter(|it| it.place == Place::Answer);
        let stated = answer.problems.iter().map(|it| &it.title).chain(remarks.map(|it| &it.text));
        if !stated.into_iter().any(|it| it.to_lowercase().contains(&text.to_lowercase())) {
            return answer.add(Topic::Cause, Place::Answer, text);
        }
    }
}

/// Says why services outlast a fault that cuts off every node, although a lesser fault may take them down.
pub(super) fn add_accident(answer: &mut ShortAnswer, report: &Report) {
    let is_missed = answer.verdict == Some(VerdictStatus::Missed);
    if !is_missed && report.blast_radius.services > 0 && is_served_by_accident(&report.findings) {
        answer.add(Topic::Cause, Place::Answer, format!("services keep working by accident: {ACCIDENT}"));
    }
}

/// Says in a few words why each other service is harmed. Those with the same cause share a line.
pub(super) fn add_other_services(answer: &mut ShortAnswer, report: &Report, focus: &Focus<'_>) {
    let mut services = harmed_services(report);
    let is_about_limits = focus.unmet_objective().is_some_and(|it| it.objective.measure == SERVICES_OVER_LIMIT);
    if !answer.problems.is_empty() {
        services.retain(|it| !it.is_over);
    } else if is_about_limits {
        services.drain(..services.len().min(1));
    }
    services.retain(|it| !it.cause.is_empty());
    // The callee that leaves the verdict open comes first.
    let doubt = report.blast_radius.users.iter().find_map(|it| it.doubt.as_ref());
    if let Some(LimitDoubt::GuessedCall(callee)) = doubt.filter(|_| answer.verdict == Some(VerdictStatus::Open)) {
        for it in services.extract_if(.., |it| it.name == callee) {
            answer.add(Topic::Cause, Place::Answer, it.describe(&[callee]));
        }
    }
    let (mut listed, is_other_miss) = (0, super::is_missed(focus));
    while let Some(first @ Harmed { is_over, .. }) = services.first().cloned() {
        let names = Vec::from_iter(services.extract_if(.., |it| it.cause == first.cause).map(|it| it.name));
        // The explanation of a caller includes that of the service in which the failure starts.
        if !first.explanation.is_empty() {
            services.retain(|it| Some(it.name) != first.root || it.is_over && !is_over);
        }
        let is_leading = listed < LISTED_MAX && (is_over || !is_other_miss && !report.blast_radius.exceeds_a_limit());
        // The service in the headline is explained before any other target.
        let is_first = is_over && listed == 0 && is_other_miss && first.chance >= RARE_CHANCE;
        let topic =
            if is_first && answer.problems.is_empty() && !is_about_limits { Topic::Requests } else { Topic::Down };
        answer.add(topic, Place::answer_if(is_leading), first.describe(&names));
        listed += 1;
    }
}

#[derive(Clone)]
struct Harmed<'r> {
    name: &'r str,
    cause: String,
    is_over: bool,
    chance: f64,
    /// The chain of causes, as sentences. It is empty if only `cause` is known.
    explanation: &'r str,
    /// The other service in which the failure starts.
    root: Option<&'r str>,
}

impl Harmed<'_> {
    /// Says why `names`, which all have the cause of this service, are harmed.
    fn describe(&self, names: &[&str]) -> String {
        match names {
            [name] if self.is_over && self.chance < RARE_CHANCE && !self.explanation.is_empty() => {
                format!("in rare runs, {name} exceeds its limit: {}", self.explanation)
            }
            [name] if self.explanation.starts_with(name) => self.explanation.to_owned(),
            [name] if !self.explanation.is_empty() => {
                format!("{name} is harmed because {}", uncapitalized(self.explanation))
            }
            [name, others @ ..] if !self.explanation.is_empty() => {
                let verb = if others.len() == 1 { "is" } else { "are" };
                let first = self.describe(&[name]);
                format!("{first}. {} {verb} harmed in the same way", format_grouped_names(others))
            }
            [name] => format!("{name} is harmed for this reason: {}", self.cause),
            _ => format!("{} are harmed for this reason: {}", format_grouped_names(names), self.cause),
        }
    }
}

/// Returns the services whose harm is not brief, the worst first.
fn harmed_services(report: &Report) -> Vec<Harmed<'_>> {
    let radius = &report.blast_radius;
    let Some(limits) = &radius.limits else {
        let lasting = radius.down.iter().chain(&radius.dependencies).filter(|it| !it.is_brief());
        return lasting
            .map(|it| Harmed {
                name: &it.name,
                cause: it.cause_text(false),
                is_over: false,
                chance: it.chance(),
                explanation: "",
                root: None,
            })
            .collect();
    };
    let lasting = limits.services.iter().filter(|it| !it.is_brief());
    lasting
        .map(|it| Harmed {
            name: &it.name,
            cause: it.cause.clone(),
            is_over: it.status == LimitStatus::Over,
            chance: it.chance(),
            explanation: &it.explanation,
            root: it.root.as_deref(),
        })
        .collect()
}
