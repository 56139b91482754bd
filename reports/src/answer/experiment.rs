//! Says what the paired runs of an experiment show: the triggers that matter, and the effect of a setting.

use super::Entry;
use super::headline::clause;
use crate::diagnosis::experiment::{CauseTrial, Effect, Experiment, Suspect};
use crate::diagnosis::verdict::verdict;
use crate::diagnosis::{Cause, Diagnosis, RankedCause, Report};
use crate::results::numbers::show;
use crate::results::short_answer::Place;
use crate::results::study_result::label::Label;
use crate::results::summary::count_with_noun;
use sim_study::{Estimate, NOT_SERVED_S, Unit};

/// The pairs stand for all runs if their harm differs from that of all by at most this fraction of their effect.
const TYPICAL_DIFFERENCE_MAX: f64 = 0.25;

/// The experiment on the objective in the headline.
pub(crate) struct PairedRuns<'r> {
    report: &'r Report,
    metric: &'r str,
    experiment: &'r Experiment,
}

impl<'r> PairedRuns<'r> {
    pub fn of(report: &'r Report) -> Option<PairedRuns<'r>> {
        let verdict = verdict(report);
        let diagnosis = Diagnosis::find(&report.diagnoses, &verdict.deciding().first()?.objective.measure)?;
        Some(PairedRuns { report, metric: &diagnosis.metric, experiment: diagnosis.experiment.as_ref()? })
    }

    /// Returns the entries on the triggers and on the settings.
    pub fn entries(&self) -> Vec<Entry> {
        // An answer describes a single trigger as the incident, because nothing happens without it.
        let is_expected = matches!(Vec::from_iter(self.experiment.triggers())[..], [(_, only)] if only.meets_target)
            && !self.report.schedule().is_empty();
        let entry = |(text, place): (String, Place)| {
            Label::Trigger.entry(text).placed(if is_expected { Place::Details } else { place })
        };
        let mut entries = Vec::from_iter(self.triggers().into_iter().map(entry));
        for cause in &self.diagnosis().causes() {
            entries
                .extend(self.effect_of(cause).map(|effect| Label::Effect.entry(format!("{}. {effect}", cause.text()))));
        }
        entries
    }

    /// Returns the sentences on the triggers, the most important first.
    fn triggers(&self) -> Vec<(String, Place)> {
        let (mut sentences, mut enough, mut unclear, mut harmless) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        let (mut countermeasures, mut minor, mut needed) = (Vec::new(), Vec::new(), Vec::new());
        for (trigger, trial) in self.experiment.triggers() {
            match trial.effect {
                Effect::Helps => needed.push((&*trigger.text, self.compare(trial))),
                Effect::Harms => countermeasures.push(format!(
                    "it limits the harm that {}. Without that, {}",
                    trigger.text,
                    self.compare(trial)
                )),
                _ if self.experiment.is_enough_alone(trigger) => enough.push(&*trigger.text),
                Effect::WithinNoise => unclear.push(&*trigger.text),
                Effect::DoesNotHelp if trial.harm_left < 1.0 => minor.push(&*trigger.text),
                Effect::DoesNotHelp => harmless.push(&*trigger.text),
            }
        }
        for alike in needed.chunk_by(|one, other| one.1 == other.1) {
            let texts = Vec::from_iter(alike.iter().map(|(text, _)| *text));
            sentences.push(match texts[..] {
                [only] => format!("{only}. If that does not happen, {}", alike[0].1),
                [first, second] => format!("{first}, and {second}. If only one of the two happens, {}", alike[0].1),
                _ => {
                    format!("these come together: {}. If any one of them is left out, {}", texts.join("; "), alike[0].1)
                }
            });
        }
        if let Some(without_any) = self.experiment.without_any_trigger() {
            let has_single_cause = !sentences.is_empty();
            match enough[..] {
                [] => {}
                [only] if has_single_cause => {
                    sentences.push(format!("this would miss the target by itself too: {only}"))
                }
                [only] => sentences.push(format!("this is enough by itself: {only}")),
                _ => sentences.push(format!("each of these would be enough by itself: {}", enough.join("; "))),
            }
            // The harm outlasts the removal of each, so those that are not enough alone are enough together.
            if !has_single_cause && enough.len() < 2 && unclear.len() + minor.len() + harmless.len() > 1 {
                let mut others = [std::mem::take(&mut unclear), std::mem::take(&mut minor)].concat();
                // A trigger that is enough alone hides what the others add.
                if !enough.is_empty() || others.len() < 2 {
                    others.append(&mut harmless);
                }
                let others = others.join("; ");
                let lead = if enough.is_empty() { "no single one of these decides" } else { "so are these together" };
                sentences.push(format!("{lead}: {others}"));
            }
            if let Some(last) = sentences.last_mut().filter(|_| !has_single_cause) {
                *last += &format!(". Without any of them, {}", self.compare(without_any));
            }
        }
        if !unclear.is_empty() {
            sentences.push(format!("the runs cannot tell whether it matters that {}", unclear.join(", or that ")));
        }
        let mut sentences = Vec::from_iter(sentences.into_iter().map(|text| (text, Place::Answer)));
        sentences.extend(countermeasures.into_iter().map(|text| (text, Place::Details)));
        minor.append(&mut harmless);
        if !minor.is_empty() {
            // The trigger may still harm something else.
            let whom = self.experiment.service.as_ref().map(|service| format!(" to {service}")).unwrap_or_default();
            sentences.push((format!("it hardly matters{whom} that {}", minor.join(", or that ")), Place::Answer));
        }
        if self.experiment.untested_triggers > 0 {
            let count = count_with_noun(self.experiment.untested_triggers as u64, "further trigger");
            sentences.push((format!("the runs did not take away {count} one by one"), Place::Answer));
        }
        sentences
    }

    /// Returns the sentence on the remedy that has helped most, if one has and it is known to be safe.
    pub fn confirmed_effect(&self) -> Option<String> {
        let diagnosis = self.diagnosis();
        let main = diagnosis.main_cause().filter(|_| diagnosis.confirmed_cause().is_some())?;
        let is_named = matches!(self.experiment.trial_of(&main)?.suspect, Suspect::Setting { change: Some(_), .. });
        self.effect_of(&main).filter(|_| is_named)
    }

    /// Returns how a fault does its harm according to the record, if it takes more than one trigger.
    pub fn chain_of_fault(&self) -> Option<String> {
        let needed = self.experiment.triggers().filter(|(_, trial)| trial.effect == Effect::Helps).count();
        let diagnosis = self.diagnosis();
        let fault = diagnosis.causes().into_iter().skip(1).find(|it| it.cause == Cause::Fault && it.share > 0.0)?;
        (needed > 1 && fault.parts[0].steps.is_empty()).then(|| fault.text().to_owned())
    }

    /// Returns the sentence on what a remedy for `cause` did, if one was tried.
    pub fn effect_of(&self, cause: &RankedCause<'_>) -> Option<String> {
        let trial = self.experiment.trial_of(cause)?;
        let Suspect::Setting { change, .. } = &trial.suspect else { return None };
        if trial.effect == Effect::Helps && self.may_be_luck(cause) {
            return None;
        }
        let change = change.as_deref().unwrap_or("change that");
        Some(match trial.effect {
            // A user may act on this figure, and it can come from a single pair.
            Effect::Helps => format!("If you {change}, {}", self.comparison(trial).with_run_count(trial)),
            Effect::WithinNoise => format!("If you {change}, the difference is within the noise of the runs"),
            Effect::DoesNotHelp | Effect::Harms => format!("It is not enough to {change}"),
        })
    }

    /// Returns whether a remedy may only have moved a service out of the one zone that the paired runs strike. That is
    /// so if it leaves in place what makes the outage possible, such as a single replica.
    fn may_be_luck(&self, cause: &RankedCause<'_>) -> bool {
        self.experiment.service.is_some()
            && self.report.blast_radius.zones > 1
            && !cause.is_precondition()
            && self.diagnosis().causes().iter().any(RankedCause::is_precondition)
    }

    /// Returns the recorded causes of the harm that the experiment measures.
    pub fn diagnosis(&self) -> Diagnosis {
        let services = self.report.blast_radius.limits.iter().flat_map(|it| &it.services);
        match services.into_iter().find(|it| Some(&it.name) == self.experiment.service.as_ref()) {
            Some(service) => self.report.diagnosis_of_service(service.root.as_ref().unwrap_or(&service.name)),
            None => Diagnosis::find(&self.report.diagnoses, self.metric).cloned().unwrap_or_default(),
        }
    }

    /// Returns a clause such as `web is down for 3 s instead of 9m`, with the number of pairs if they are untypical.
    fn compare(&self, trial: &CauseTrial) -> String {
        let comparison = self.comparison(trial);
        if comparison.is_untypical { comparison.with_run_count(trial) } else { comparison.clause }
    }

    fn comparison(&self, trial: &CauseTrial) -> PairedComparison {
        let typical = |clause| PairedComparison { clause, is_untypical: false };
        let (without, [over, still_over]) =
            (trial.without, trial.is_unfinished.map(|it| if it { "more than " } else { "" }));
        let (result, unit, overall) = match (&self.experiment.service, self.report.judged_estimate(self.metric)) {
            (Some(service), _) if without < 0.5 => {
                let harm = if without > 0.0 { "loses less than 1 s" } else { "is not harmed" };
                return typical(format!("{service} {harm}"));
            }
            (Some(service), _) => {
                let figures = self.report.blast_radius.users.iter().find(|it| it.name == *service);
                let time = format!("{still_over}{}", show(Unit::Seconds, without.round()));
                match self.experiment.is_time_lost {
                    true => (
                        format!("the time lost of {service} is {time}"),
                        Unit::Seconds,
                        figures.and_then(|it| it.time_lost_s),
                    ),
                    false => (format!("{service} is down for {time}"), Unit::Seconds, figures.map(|it| it.time_down_s)),
                }
            }
            (None, Some(estimate)) => {
                let changed = Estimate {
                    mean: Some(without),
                    half_width: None,
                    unfinished: u32::from(trial.is_unfinished[1]),
                    ..estimate.clone()
                };
                if clause::has_best_possible_value(&changed) || trial.with == NOT_SERVED_S {
                    return typical(clause::clause_with_mean(&changed));
                }
                (clause::clause_with_mean(&changed) + ",", estimate.unit, estimate.mean)
            }
            (None, None) => return typical(format!("{:.0} % of the harm is left", 100.0 * trial.harm_left)),
        };
        let is_typical =
            |mean: &f64| (mean - trial.with).abs() <= TYPICAL_DIFFERENCE_MAX * (without - trial.with).abs();
        let rounded = |value: f64| if unit == Unit::Seconds && value >= 10.0 { value.round() } else { value };
        let overall = overall.filter(is_typical);
        let before = show(unit, rounded(overall.unwrap_or(trial.with)));
        PairedComparison { clause: format!("{result} instead of {over}{before}"), is_untypical: overall.is_none() }
    }
}

/// The harm without a suspect, beside the harm with it.
struct PairedComparison {
    clause: String,
    /// Whether the harm with the suspect is that of the pairs, because it differs from that of all runs.
    is_untypical: bool,
}

impl PairedComparison {
    fn with_run_count(&self, trial: &CauseTrial) -> String {
        format!("{}, in {}", self.clause, count_with_noun(trial.pairs.into(), "paired run"))
    }
}
