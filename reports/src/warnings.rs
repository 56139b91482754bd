//! Warnings about the input that could change a verdict. Every format shows them next to it.

use crate::story::counted;
use crate::{Answer, Sentence};
use serde_json::json;
use sim_eks::Plan;
use sim_eks::plan::{Note, NoteKind};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The label of a warning's sentence.
pub(crate) const LABEL: &str = "Warning";
/// Warnings that are shown in full; the others are counted.
const SHOWN: usize = 3;
/// The same if all are about what the run assumes of the cluster and its requests.
const SHOWN_ASSUMPTIONS: usize = 8;
/// The field of the warning that the user's files held no workload.
const NO_WORKLOADS: &str = "workloads";
/// The fields of the warning that no file describes the NAT gateways.
const ASSUMED_NAT: [&str; 2] = ["network.nat", "network"];
/// The fields of the warnings that the path of requests is not the real one, the most serious first: an unknown entry,
/// guessed calls, an undescribed database, service times without a measured spread.
const ASSUMED_REQUESTS: [&str; 4] = ["entry", "calls", "dependencies", "service_time"];

fn warnings_of(plan: &Plan) -> impl Iterator<Item = &Note> {
    plan.notes.iter().filter(|note| note.kind == NoteKind::Warning)
}

/// Whether the scenario's example pods ran because the user's files held no workload.
pub(crate) fn has_only_example_pods(plan: &Plan) -> bool {
    warnings_of(plan).any(|note| note.field == NO_WORKLOADS)
}

/// Whether the plan's NAT gateways are an assumption.
pub(crate) fn is_nat_assumed(plan: &Plan) -> bool {
    warnings_of(plan).any(|note| ASSUMED_NAT.contains(&note.field.as_str()))
}

/// A warning, and how many plans of a study have it.
struct Warning<'p> {
    note: &'p Note,
    plans: usize,
}

/// The distinct warnings of some plans: first those about the whole cluster or all requests, then the most common ones.
///
/// Plans share a warning if it has the same place and field, since its counts differ between them. The first text is kept.
fn distinct<'p>(plans: &[&'p Plan]) -> Vec<Warning<'p>> {
    let mut warnings: Vec<Warning<'p>> = Vec::new();
    let mut positions: BTreeMap<(&str, &str, usize), usize> = BTreeMap::new();
    for &plan in plans {
        let mut seen: BTreeMap<(&str, &str), usize> = BTreeMap::new();
        for note in warnings_of(plan) {
            let (place, field) = (note.place.as_str(), note.field.as_str());
            let occurrence = seen.entry((place, field)).or_default();
            *occurrence += 1;
            let position = *positions.entry((place, field, *occurrence)).or_insert(warnings.len());
            if position == warnings.len() {
                warnings.push(Warning { note, plans: 0 });
            }
            warnings[position].plans += 1;
        }
    }
    warnings.sort_by_key(|warning| {
        let field = warning.note.field.as_str();
        (
            field != NO_WORKLOADS,
            !ASSUMED_NAT.contains(&field),
            ASSUMED_REQUESTS.iter().position(|assumed| *assumed == field).unwrap_or(usize::MAX),
            Reverse(warning.plans),
        )
    });
    warnings
}

/// A sentence for each of the first few warnings of some plans, then their count. Equal texts share a sentence.
pub(crate) fn sentences(plans: &[&Plan]) -> Vec<Sentence> {
    let mut groups: Vec<(Warning<'_>, usize)> = Vec::new();
    let mut not_shown = 0;
    for warning in distinct(plans) {
        let room = if ASSUMED_REQUESTS.contains(&warning.note.field.as_str()) { SHOWN_ASSUMPTIONS } else { SHOWN };
        match groups.iter().position(|(first, _)| first.note.text == warning.note.text) {
            Some(index) => groups[index].1 += 1,
            None if groups.len() < room => groups.push((warning, 0)),
            None => not_shown += 1,
        }
    }
    let shown = groups.into_iter().map(|(warning, others)| {
        let note = warning.note;
        let text = match (note.field.as_str(), others) {
            ("", _) => note.text.clone(),
            (field, 0) => format!("{field}: {}", note.text),
            (field, others) => format!("{field} and {others} more: {}", note.text),
        };
        match warning.plans < plans.len() {
            true => format!("in {} of {} configurations, {text}", warning.plans, plans.len()),
            false => text,
        }
    });
    let rest = (not_shown > 0).then(|| format!("{}; result.json lists them all", counted(not_shown, "more warning")));
    shown.chain(rest).map(|text| Sentence { label: Some(LABEL), text, outcome: None }).collect()
}

impl Answer {
    /// Adds the warnings about the input of a study's plans: the first few to its sentences, and all to its JSON.
    #[must_use]
    pub fn with_warnings(mut self, plans: &[&Plan]) -> Answer {
        self.sentences.extend(sentences(plans));
        self.list_warnings(plans);
        self
    }

    /// Lists all warnings of some plans in the JSON.
    pub(crate) fn list_warnings(&mut self, plans: &[&Plan]) {
        let notes: Vec<&Note> = distinct(plans).into_iter().map(|warning| warning.note).collect();
        if !notes.is_empty() {
            let entry = |note: &Note| json!({ "place": note.place, "field": note.field, "text": note.text });
            self.named.insert("warnings".to_owned(), notes.into_iter().map(entry).collect());
        }
    }
}
