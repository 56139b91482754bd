//! The answer of a run in a few sentences: the verdict, its reasons, and what would help. Every format begins with them.

mod dependencies;
mod effects;
mod fix;
mod zones;

pub use fix::set_flags;

use crate::numbers::{show, show_estimate};
use crate::reason::{
    Reason, Topic, any_volume_in_failed_zone, before_the_fault, is_of_pods, is_unhealthy_before, reason, worst,
};
use crate::{Judged, Judgement, Report, Sentence, Verdict, story, verdict, warnings};
use sim_eks::Record;
use sim_study::{Estimate, Objective, Unit};

impl Report {
    /// The answer of a run, the most important sentence first.
    ///
    /// | label | what it says |
    /// | --- | --- |
    /// | none | the verdict and the figure that decides it; without objectives, the effects |
    /// | `unhealthy` | pods that could not run even before the first fault, unless `why` says so |
    /// | `Warning` | something about the input, or found by the runs, that could change the verdict |
    /// | `but` | the verdict is worse if the fault strikes another zone, or no objective covers a dependency that fails |
    /// | `why` | the reason for the verdict, and the margin of an objective that is met |
    /// | `also missed` | a further missed objective with its reason |
    /// | `down` | the services that go down completely |
    /// | `dependency` | the outages of dependencies outside the cluster |
    /// | `fix` | the change that helps most |
    /// | `check` | the assumption that decides the verdict, and those for which it holds |
    /// | `effects` | what the faults and changes of the run did |
    /// | `outcome` | how updates, lockouts and the like ended in one run |
    /// | `variant` | the verdict, figures and price of a variant |
    /// | `zones` | what the fault does in the other zones |
    pub fn headline(&self) -> Vec<Sentence> {
        let verdict = verdict(self);
        let deciding = verdict.deciding();
        let warnings = self.warning_sentences();
        let Some(first) = deciding.first() else {
            let mut sentences = effects::without_objectives(self);
            let after_answer = sentences.len().min(1);
            let added = unhealthy_baseline(self).into_iter().chain(self.down_sentences());
            sentences
                .splice(after_answer..after_answer, added.chain(dependencies::sentences(self, None)).chain(warnings));
            sentences.extend(zones::of_every_zone(self, &verdict));
            return sentences;
        };
        let some = story::objectives(deciding.len(), verdict.objectives.len());
        let whose = match warnings::has_only_example_pods(&self.plan) {
            true => ", for example pods only, because no workload was read from your files",
            false => "",
        };
        let line = format!("{}: {some}{whose}; {}", first.outcome.word().to_uppercase(), against_threshold(first));
        let mut sentences = vec![Sentence::answer(Some(first.outcome), line + &zones::scope(self, first))];
        let why = reason_for(self, &first.objective);
        if why.as_ref().is_none_or(|why| why.topic != Topic::UnhealthyBefore) {
            sentences.extend(unhealthy_baseline(self));
        }
        let further = dependencies::sentences(self, why.as_ref().map(|why| why.cause.as_str()));
        let (mut worse, outages): (Vec<_>, Vec<_>) = further.into_iter().partition(|it| it.outcome.is_some());
        let (in_other_zones, alike): (Vec<_>, Vec<_>) =
            zones::sentences(self, &verdict).into_iter().partition(|sentence| sentence.outcome.is_some());
        worse.extend(in_other_zones);
        let reasons = [reasons(self, &deciding), self.down_sentences()].concat();
        sentences.extend(if verdict.missed { [reasons, warnings, worse] } else { [worse, reasons, warnings] }.concat());
        sentences.extend(outages);
        sentences.extend(fix::sentence(self));
        sentences.extend(self.sensitivity.iter().flat_map(|sensitivity| sensitivity.sentences()));
        sentences.extend(effects::sentences(self, &verdict));
        sentences.extend(alike);
        sentences
    }

    /// Why an objective of a document came out as it did, in a sentence without a final period; `None` if no run gave its measure a
    /// value.
    pub fn why(&self, objective: &Objective) -> Option<String> {
        reason_for(self, objective).map(|reason| reason.sentence)
    }
}

/// Says so if pods could not run even before the first fault in any of the stored runs.
fn unhealthy_baseline(report: &Report) -> Option<Sentence> {
    let is_unhealthy = |record: &&Record| report.details_of(record).is_some_and(|of| is_unhealthy_before(record, of));
    let record = report.records.iter().find(is_unhealthy)?;
    let reason = before_the_fault(&report.plan, &report.detailed(record))?;
    Some(labelled("unhealthy", reason.sentence))
}

/// Names volumes in a failed zone if a missed objective about pods has another main reason: fixing that will not suffice.
fn stranded_volumes(report: &Report, judgement: &Judgement, main: &Reason) -> Option<String> {
    let Judgement { objective, outcome: Judged::Missed, .. } = judgement else { return None };
    let is_of_all_pods = is_of_pods(&objective.measure) && objective.measure.split('.').count() == 2;
    if !is_of_all_pods || objective.variant.is_some() || main.topic == Topic::VolumeInFailedZone {
        return None;
    }
    let volumes = any_volume_in_failed_zone(&report.plan, &report.detailed(worst_run(report, objective)?))?;
    Some(format!("also, {}", volumes.cause))
}

/// The run that the summary tells, and the ids of its facts that decide the verdict.
pub(crate) fn deciding_run(report: &Report) -> Option<(&Record, Vec<u32>)> {
    let verdict = Verdict::of(&report.plan.objectives, &report.findings);
    let decided = verdict.deciding().first().and_then(|first| {
        let record = worst_run(report, &first.objective)?;
        Some((record, reason(&report.plan, &report.detailed(record), &first.objective.measure)?.facts))
    });
    let telling = || Some((report.records.get(story::telling_case(&report.findings))?, Vec::new()));
    decided.filter(|(_, facts)| !facts.is_empty()).or_else(telling)
}

fn worst_run<'d>(report: &'d Report, objective: &Objective) -> Option<&'d Record> {
    worst(report.records.iter().chain(&report.follow_up.missed_runs), objective)
}

fn reason_for(report: &Report, objective: &Objective) -> Option<Reason> {
    match &objective.variant {
        None => reason(&report.plan, &report.detailed(worst_run(report, objective)?), &objective.measure),
        Some(name) => {
            let variant = report.variants.iter().find(|variant| variant.name == *name)?;
            variant.reasons.get(&objective.measure).map(Reason::plain)
        }
    }
}

/// The reason for the first of the deciding objectives, and for each other one if they are missed.
fn reasons(report: &Report, deciding: &[&Judgement]) -> Vec<Sentence> {
    let Some((first, others)) = deciding.split_first() else { return Vec::new() };
    let main = reason_for(report, &first.objective);
    let volumes = main.as_ref().and_then(|main| stranded_volumes(report, first, main));
    let parts: Vec<String> = main.iter().map(|why| why.sentence.clone()).chain(volumes).chain(margin(first)).collect();
    let mut sentences = Vec::from_iter((!parts.is_empty()).then(|| Sentence::why(parts.join("; "))));
    let is_new =
        |(at, other): &(usize, &&Judgement)| deciding[..=*at].iter().all(|told| told.objective != other.objective);
    let missed = others.iter().enumerate().filter(is_new).filter(|(_, other)| other.outcome == Judged::Missed);
    let mut missed: Vec<_> = missed.map(|(_, other)| (other, reason_for(report, &other.objective))).collect();
    let is_same = |why: &Reason| main.as_ref().is_some_and(|main| main.cause == why.cause);
    missed.sort_by_key(|(_, why)| !why.as_ref().is_some_and(is_same));
    for (other, why) in missed {
        let because = why
            .map(|why| if is_same(&why) { ", for the same reason".to_owned() } else { format!(": {}", why.sentence) });
        sentences.push(labelled("also missed", against_threshold(other) + &because.unwrap_or_default()));
    }
    sentences
}

/// How much was left of an objective that is met; `None` where the threshold leaves no room.
fn margin(judgement: &Judgement) -> Option<String> {
    let Judgement { objective, estimate: Some(estimate), outcome: Judged::Met, .. } = judgement else { return None };
    let [low, high] = estimate.range?;
    let (value, whose) = match objective.share_of_runs {
        None => (estimate.mean?, ""),
        Some(_) => (if objective.is_upper() { high } else { low }, " in the worst run"),
    };
    let left = Some((objective.threshold - value).abs()).filter(|left| *left > 0.0 && objective.keeps(value))?;
    Some(match estimate.unit {
        Unit::Share if !objective.is_upper() => {
            format!("{:.0} % of the error budget is left{whose}", (100.0 * left / (1.0 - objective.threshold)).floor())
        }
        unit => format!("{} to spare{whose}", show(unit, left)),
    })
}

/// `until all replicas serve: 5m44s (5m28s to 5m58s), wanted <= 10m`.
fn against_threshold(judgement: &Judgement) -> String {
    let Objective { measure, text, .. } = &judgement.objective;
    format!("{}: {}, wanted {text}", heading(measure), judgement.figure())
}

/// `until all replicas serve: 5m44s ±12s`.
fn named(estimate: &Estimate) -> String {
    format!("{}: {}", heading(&estimate.name), figure(estimate))
}

/// What a measure is called outside its table.
fn heading(measure: &str) -> String {
    match measure {
        "cost.total" => "cost of the run".to_owned(),
        "cost.month.total" => "cost of a month".to_owned(),
        _ => story::heading(measure),
    }
}

/// An estimate, without the interval of equal runs.
fn figure(estimate: &Estimate) -> String {
    show_estimate(estimate).trim_end_matches(" ±0").to_owned()
}

/// What a month costs more or less.
fn price(usd: f64) -> String {
    let amount = show(Unit::Count, usd.abs().round());
    match usd {
        usd if usd.abs() < 0.5 => "at no extra cost".to_owned(),
        usd if usd > 0.0 => format!("for {amount} USD a month more"),
        _ => format!("for {amount} USD a month less"),
    }
}

fn labelled(label: &'static str, text: String) -> Sentence {
    Sentence { label: Some(label), text, outcome: None }
}
