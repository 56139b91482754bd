//! The headline sentences with the label `check`. They list the assumptions that change the verdict, those that do not
//! change it, and those that were not tested.

mod table;

use crate::answer::Entry;
use crate::diagnosis::sensitivity::{Conclusion, Effect, Reference, Sensitivity, TestedAssumption, TestedEnd};
use crate::results::numbers::show;
use crate::results::sentence_format::capitalized;
use crate::results::short_answer::Topic;
use crate::results::study_result::label::Label;
use crate::results::summary::{count_with_noun, shell_quote};
use crate::results::{Sentence, VerdictStatus};
use sim_eks::list_format::{ListStyle, short_list};
use sim_kernel::Distribution;
use sim_study::Unit;

/// The maximum number of assumptions that are listed by name in one sentence.
const LISTED_NAMES_MAX: usize = 3;
/// If an assumption changes the deciding objective's value by at least this fraction, the change is reported even
/// though the verdict holds.
const NOTABLE_RELATIVE_CHANGE: f64 = 0.25;

impl Sensitivity {
    /// Returns at most two sentences. The first describes an assumption that changes or may change the verdict, if
    /// there is one. The second covers the remaining assumptions.
    pub fn sentences(&self) -> Vec<Sentence> {
        self.entries(false).iter().filter_map(Entry::sentence).collect()
    }

    /// Returns the entries of [`Sensitivity::sentences`]. The first screen has only the first, and in fewer words.
    pub(crate) fn entries(&self, is_of_recommendation: bool) -> Vec<Entry> {
        let deciding = [Conclusion::Decides, Conclusion::MayDecide].map(|it| self.with_conclusion(it)).concat();
        let first = deciding.first().and_then(|assumption| self.describe_verdict_change(assumption));
        let others = [
            self.other_deciding_assumptions_clause(&deciding),
            self.verdict_holds_clause(),
            self.unresolved_assumptions_clause(),
        ];
        let others = others.into_iter().flatten().reduce(|text, next| format!("{text}. {}", capitalized(&next)));
        let (subject, mut texts) =
            (if is_of_recommendation { "with the recommendation, " } else { "" }, first.into_iter().chain(others));
        let Some(first) = texts.next().map(|text| format!("{subject}{text}")) else { return Vec::new() };
        let account = |text| Label::InputToVerify.entry(text).only_in_account();
        let first =
            self.brief_entry(&deciding, subject).map_or_else(|| account(first.clone()), |it| it.in_full(&first));
        std::iter::once(first).chain(texts.map(account)).collect()
    }

    /// Names the assumptions that may change the verdict.
    fn brief_entry(&self, deciding: &[&TestedAssumption], subject: &str) -> Option<Entry> {
        let count = |count: usize, noun| count_with_noun(count as u64, noun);
        if let Some((first, end)) = deciding.first().and_then(|it| Some((it, self.most_decisive_range_end(it)?))) {
            let result = self.describe_verdict_at(end).filter(|_| self.conclusion_at(end) == Conclusion::Decides);
            let result = result.unwrap_or_else(|| "is inconclusive".to_owned());
            let others = match &deciding[1..] {
                [] => String::new(),
                others => format!(". The verdict may also depend on {}", list_titles(others)),
            };
            let [assumed, other] = [&first.assumed, &end.value].map(|value| describe_value(value));
            let text = format!(
                "{subject}{} is assumed to be {assumed}. If it is {other}, the verdict {result}{others}",
                first.title
            );
            Some(Label::InputToVerify.entry(text))
        } else if let holding @ 1.. = self.with_conclusion(Conclusion::Holds).len() {
            let unknown = [Conclusion::Inconclusive, Conclusion::NotTested].map(|it| self.with_conclusion(it).len());
            let rest = unknown.iter().zip(["inconclusive", "not tested"]).filter(|(count, _)| **count > 0);
            let rest: String = rest.map(|(count, state)| format!("; {count} {state}")).collect();
            let verb = if holding == 1 { "does" } else { "do" };
            let text = format!("{} {verb} not change this verdict{rest}", count(holding, "assumption"));
            Some(Label::InputToVerify.entry(text).under(Topic::Trust).in_details())
        } else {
            None
        }
    }

    /// Returns the end of an assumption's plausible range whose reruns contradict the original verdict most strongly.
    fn most_decisive_range_end<'a>(&self, assumption: &'a TestedAssumption) -> Option<&'a TestedEnd> {
        assumption.ends.iter().min_by_key(|end| self.conclusion_at(end))
    }

    /// Returns the objective that determines the verdict of the reruns at `end`, with the objective's value in those
    /// reruns.
    fn deciding_objective_result<'a>(&'a self, end: &'a TestedEnd) -> Option<(&'a Reference, &'a Effect)> {
        let values = || self.objectives.iter().zip(&end.effects);
        let missed = values().find(|(_, effect)| effect.outcome == VerdictStatus::Missed);
        let violated = || values().find(|(reference, effect)| !reference.is_met_by_effect(effect));
        let inconclusive = || values().find(|(_, effect)| effect.outcome == VerdictStatus::Open);
        missed.or_else(violated).or_else(inconclusive).or(values().next())
    }

    fn describe_verdict_change(&self, assumption: &TestedAssumption) -> Option<String> {
        let end = self.most_decisive_range_end(assumption)?;
        let (reference, effect) = self.deciding_objective_result(end)?;
        let result = match self.conclusion_at(end) {
            Conclusion::Decides => self.describe_verdict_at(end)?,
            _ => "is inconclusive".to_owned(),
        };
        let TestedAssumption { title, assumed, look_up, .. } = assumption;
        let prefix = if reference.objective.share_of_runs.is_some() { "the fraction of " } else { "" };
        let value_text = format!(
            "{prefix}{} is {} ({})",
            reference.heading(),
            reference.format_effect(effect),
            format_rerun_count(end.runs, end.runs)
        );
        Some(format!(
            "if {title} is {} (assumed: {assumed}), the verdict {result}. In that case, {value_text}. To find the \
            real value, {look_up}. Then pass --set {}",
            end.value,
            shell_quote(&format!("{}=VALUE", set_flag_key(assumption, end))),
        ))
    }

    /// Formats the verdict of the reruns at `end`: `is MISSED`.
    ///
    /// The reruns simulate a fault in only one zone. A miss in that zone makes the overall verdict MISSED. A MET
    /// verdict holds only for that zone, so the text names the zone.
    fn describe_verdict_at(&self, end: &TestedEnd) -> Option<String> {
        let verdict = end.verdict()?;
        let zone = self.zone.as_ref().filter(|_| verdict == VerdictStatus::Met);
        let scope = zone.map_or_else(String::new, |zone| format!(" for {zone}, the only zone that was rerun"));
        Some(format!("is {}{scope}", verdict.word().to_uppercase()))
    }

    fn other_deciding_assumptions_clause(&self, deciding: &[&TestedAssumption]) -> Option<String> {
        let others = deciding.get(1..).filter(|others| !others.is_empty())?;
        let all_decide = others.iter().all(|other| self.conclusion(other) == Conclusion::Decides);
        let named = others
            .iter()
            .filter_map(|entry| Some(format!("{} (at {})", entry.title, self.most_decisive_range_end(entry)?.value)));
        Some(format!(
            "the verdict {} on {}",
            if all_decide { "also depends" } else { "may also depend" },
            short_list(named, LISTED_NAMES_MAX, ListStyle::And)
        ))
    }

    fn verdict_holds_clause(&self) -> Option<String> {
        let unchanged = self.with_conclusion(Conclusion::Holds);
        let runs = || unchanged.iter().flat_map(|entry| &entry.ends).map(|end| end.runs).filter(|runs| *runs > 0);
        let rerun_count =
            format_rerun_count(runs().min()?, runs().max()?) + if runs().count() > 1 { " each" } else { "" };
        let zone = self.zone.as_ref().map_or_else(String::new, |zone| format!(", with {zone} failing"));
        let verb = if self.verdict == VerdictStatus::Open { "stays OPEN" } else { "holds" };
        let text =
            format!("the verdict {verb} for plausible values of {} ({rerun_count}{zone})", list_titles(&unchanged));
        Some(self.describe_largest_change(&unchanged).map_or(text.clone(), |change| format!("{text}. {change}")))
    }

    /// Describes the assumption that changes the deciding objective's value most, if the change is at least
    /// [`NOTABLE_RELATIVE_CHANGE`].
    fn describe_largest_change(&self, assumptions: &[&TestedAssumption]) -> Option<String> {
        let reference = self.objectives.first()?;
        let change = |assumption: &TestedAssumption| {
            let effects = assumption.ends.iter().filter_map(|end| end.effects.first());
            let significant_effects = effects.filter(|effect| !reference.is_original_within_interval(effect));
            significant_effects.map(|effect| reference.relative_change(effect)).fold(0.0, f64::max)
        };
        let largest = assumptions.iter().rev().max_by(|one, other| change(one).total_cmp(&change(other)))?;
        let at_end =
            |end: &TestedEnd| Some(format!("{} with {}", reference.format_effect(end.effects.first()?), end.value));
        let values = largest.ends.iter().filter_map(at_end).collect::<Vec<_>>().join(", ");
        let text = format!("The result depends most on {} ({}: {values})", largest.title, reference.heading());
        (change(largest) >= NOTABLE_RELATIVE_CHANGE).then_some(text)
    }

    /// Lists the assumptions that may affect the verdict but were inconclusive or not tested.
    fn unresolved_assumptions_clause(&self) -> Option<String> {
        let inconclusive = self.with_conclusion(Conclusion::Inconclusive);
        let mut untested = self.with_conclusion(Conclusion::NotTested);
        untested.retain(|entry| self.is_full || entry.is_relevant && entry.ends.iter().any(|end| end.could_flip));
        let lists = [("the reruns are inconclusive for", inconclusive), ("no reruns tested", untested)];
        let lists = lists
            .iter()
            .filter(|(_, all)| !all.is_empty())
            .map(|(prefix, all)| format!("{prefix} {}", list_titles(all)));
        let text = lists.reduce(|first, second| format!("{first}. {}", capitalized(&second)))?;
        Some(if self.is_full { text } else { format!("{text} (see run --sensitivity full)") })
    }
}

/// Returns the key that the user should pass to `--set`. If the reruns changed the setting of only one object, such as
/// one workload, the key includes that object's name.
fn set_flag_key<'a>(assumption: &'a TestedAssumption, end: &'a TestedEnd) -> &'a str {
    match &end.sets[..] {
        [only] => only.split_once('=').map_or(only.as_str(), |(key, _)| key),
        _ => &assumption.key,
    }
}

/// Gives a distribution of times by its median, and a keyword in quotes.
fn describe_value(value: &str) -> String {
    match value.parse::<Distribution>() {
        Ok(distribution) if value.contains('(') => format!("about {}", show(Unit::Seconds, distribution.median())),
        _ if value.chars().all(|letter| letter.is_alphabetic() || letter == '-') => format!("\"{value}\""),
        _ => value.to_owned(),
    }
}

fn format_rerun_count(min: u32, max: u32) -> String {
    let max_runs = count_with_noun(u64::from(max), "rerun");
    if min == max { max_runs } else { format!("{min} to {max_runs}") }
}

fn list_titles(assumptions: &[&TestedAssumption]) -> String {
    short_list(assumptions.iter().map(|assumption| &assumption.title), LISTED_NAMES_MAX, ListStyle::And)
}
