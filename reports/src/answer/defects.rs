//! Says in an answer what the input shows to be wrong before any incident.

use super::Entry;
use crate::diagnosis::Cause;
use crate::diagnosis::judge::{Judged, LOCKED_OUT, Reason};
use crate::results::sentence_format::{capitalized, capitalized_unless_a_name};
use crate::results::short_answer::{Place, ShortAnswer, Topic};
use crate::results::study_result::label::Label;
use sim_eks::objects::{Defect, Severity};

/// The most defects that a result states.
const STATED_DEFECTS_MAX: usize = 20;
/// The number of those that are in the answer. The others are among its details.
const LEADING_DEFECTS: usize = 3;

/// Returns the sentence that states a defect, with its source.
pub(super) fn headline(defect: &Defect) -> String {
    with_source(split_first_sentence(defect).0, defect)
}

/// The text of a defect states it in its first sentence. Any others explain it, or say what to do.
fn split_first_sentence(defect: &Defect) -> (&str, &str) {
    defect.text.split_once(". ").unwrap_or((&defect.text, ""))
}

fn with_source(text: &str, defect: &Defect) -> String {
    let text = capitalized_unless_a_name(text);
    if defect.source.is_empty() { text } else { format!("{text} [{}]", defect.source) }
}

/// Returns an entry for each defect that is not accepted, and the names of the gaps. It does not repeat what `screen` already states.
pub(super) fn entries(judged: &Judged, screen: &ShortAnswer, has_problem_for_each: bool) -> Vec<Entry> {
    let defects = judged.reported_defects();
    // An audit has a problem for each defect that decides.
    let is_left = |it: &&Defect| it.accepted.is_none() && (!has_problem_for_each || !it.is(Severity::Missed));
    let left: Vec<&Defect> = defects.iter().filter(is_left).collect();
    let entry = |(position, defect): (usize, &&Defect)| {
        let by_hand = if defect.reason == LOCKED_OUT { "" } else { Cause::from(defect.kind).info().by_hand };
        let (statement, fix) = (with_source(&defect.text, defect), capitalized(by_hand));
        let is_stated = matches!(judged.overruling_reason(), Some(Reason::Defect(it)) if it == *defect);
        let place = Place::answer_if(is_stated || position < LEADING_DEFECTS);
        let (_, rest) = split_first_sentence(defect);
        // The remedy follows the statement, which is under `Also` unless it is the headline.
        let topic = if screen.conclusion.first() == Some(&headline(defect)) { Topic::Fix } else { Topic::Also };
        let entry = match (is_stated, defect.severity) {
            (true, _) if fix.is_empty() && rest.is_empty() => return None,
            (true, _) if fix.is_empty() => Entry::also(rest).under(topic),
            (true, _) if rest.is_empty() && defect.object.contains('/') => {
                Entry::also(format!("For {}, {by_hand}", defect.object)).in_full(fix).under(topic)
            }
            (true, _) if rest.is_empty() => Entry::also(fix).under(topic),
            (true, _) => Entry::also(format!("{rest}. {fix}")).under(topic),
            _ if fix.is_empty() => Label::Caveat.entry(statement),
            (_, Severity::Missed) => Label::Broken.entry(format!("{statement}. {fix}")),
            _ => Label::Caveat.entry(format!("{statement}. {fix}")),
        };
        Some(entry.placed(place))
    };
    let mut entries: Vec<Entry> = left.iter().take(STATED_DEFECTS_MAX).enumerate().filter_map(entry).collect();
    if left.len() > LEADING_DEFECTS {
        entries.push(Label::Caveat.entry("the input has further problems, which `ekssim check` lists"));
    }
    let names = judged.names_of_gaps();
    let (leading, further) = names.split_at(names.len().min(LEADING_DEFECTS));
    if !leading.is_empty() {
        let gaps = if names.len() == 1 { "the gap" } else { "a gap" };
        let more = if further.is_empty() { "" } else { ", or another that the report names" };
        let text = format!("to accept {gaps}, list {}{more} under [service_limits.accepted]", leading.join(" or "));
        entries.push(Label::Caveat.entry(text));
    }
    if !further.is_empty() {
        entries.push(Label::Caveat.entry(format!("the other gaps are {}", further.join(", "))).placed(Place::Details));
    }
    entries
}
