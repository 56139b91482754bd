//! Warnings that could change a verdict. They come from the input files or from the simulation runs. Every output
//! format shows them next to the verdict.

mod relevance;

use crate::answer::{Answer, Entry};
use crate::diagnosis::fit::Fit;
use crate::diagnosis::judge::{Judged, LOCKED_OUT, Reason};
use crate::diagnosis::run_warnings::is_same_warning;
use crate::diagnosis::scope::Gap;
use crate::diagnosis::{Report, RunWarning};
use crate::results::short_answer::{Place, Topic, format_names};
use crate::results::study_result::label::Label;
use crate::results::summary::count_with_noun;
use crate::results::{Sentence, StudyResult, VerdictStatus};
use serde_json::{Value, json};
use sim_eks::Plan;
use sim_eks::objects::{Defect, DiagnosticKind};
use sim_eks::plan::{Note, NoteKind};
use sim_eks::spec::{NoteTopic, Spec, TrafficGuess};
use sim_kernel::CompactSort;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The key of the list of warnings in `result.json`.
const WARNINGS_JSON_KEY: &str = "warnings";
/// The maximum number of warnings that are shown in full. Any further warnings are only counted.
const SHOWN_WARNINGS_MAX: usize = 3;
/// The maximum number of warnings about assumed traffic that are shown in full. They do not count towards
/// `SHOWN_WARNINGS_MAX`.
const SHOWN_TRAFFIC_WARNINGS_MAX: usize = 6;
/// The most warnings about the input in an answer. It refers to `ekssim check` for any others.
const INPUT_CAVEATS_MAX: usize = 4;
/// If at least this many other configurations have the same run warning, the text counts them instead of naming them.
const LISTED_CONFIGURATIONS_LIMIT: usize = 3;

/// Returns the caveat to add to a MET verdict if routes or calls of the input lead to no pod.
pub(crate) fn broken_reference_caveat(report: &Report, outcome: Option<VerdictStatus>) -> Option<String> {
    let broken =
        distinct_warnings(&[report.spec()], false).into_iter().filter(|it| it.topic == NoteTopic::BrokenReference);
    let count = broken.filter(|it| !it.is_among(&report.objects().defects)).count();
    (count > 0 && outcome == Some(VerdictStatus::Met))
        .then(|| format!("apart from {}", count_with_noun(count as u64, "broken reference")))
}

/// Returns whether the warnings on a topic are essential to a short answer.
fn is_pinned(topic: NoteTopic<'_>) -> bool {
    use NoteTopic::{BrokenReference, Fit, Replication, ServiceLimits, Unrendered};
    matches!(topic, Fit | Unrendered(..) | BrokenReference | ServiceLimits | Replication | NoteTopic::AssumedAutoshift)
}

/// Returns whether a warning that holds before and after a change can still hide a regression.
fn limits_comparison(topic: NoteTopic<'_>) -> bool {
    matches!(topic, NoteTopic::Fit | NoteTopic::Unrendered(..) | NoteTopic::NoWorkloads | NoteTopic::ExampleInput)
}

/// Returns whether a note is about an entry of an input directory that was not read. Its field is then the path.
fn is_skipped_path(warning: &InputWarning<'_>) -> bool {
    warning.note.place == "-f" && matches!(warning.topic, NoteTopic::Field | NoteTopic::SkippedScenario)
}

/// A warning about the input, with the number of plans in a study that produce it.
struct InputWarning<'p> {
    note: &'p Note,
    kind: DiagnosticKind,
    topic: NoteTopic<'p>,
    plan_count: usize,
    /// Whether the warning can change the verdict. Only such warnings are shown next to the verdict.
    affects_verdict: bool,
}

impl InputWarning<'_> {
    fn is_among(&self, defects: &[Defect]) -> bool {
        defects.iter().any(|defect| defect.is_of_note(self.note, self.kind))
    }
}

/// Returns whether a warning can change the verdict. That is true for every warning except the one about a Kubernetes
/// version's support period. The support period affects only the cost, so that warning matters only if the plan has a
/// cost objective.
fn can_change_verdict(topic: NoteTopic<'_>, plan: &Plan) -> bool {
    topic != NoteTopic::SupportPeriod || plan.objectives.iter().any(|objective| objective.measure.starts_with("cost."))
}

/// Returns the distinct warnings of `specs`. Warnings that concern the whole cluster or all requests come first. The
/// others are sorted by the number of plans that have them, except that warnings about the Kubernetes version come
/// last.
///
/// Warnings of different plans count as the same if they have the same location and field. Their texts are not
/// compared, because they may contain different numbers. The text of the first plan is kept.
fn distinct_warnings<'p>(specs: &[Spec<'p>], is_study: bool) -> Vec<InputWarning<'p>> {
    let mut warnings: Vec<InputWarning<'p>> = Vec::new();
    let mut positions: BTreeMap<(&str, &str, usize), usize> = BTreeMap::new();
    for spec in specs {
        let mut seen: BTreeMap<(&str, &str), usize> = BTreeMap::new();
        for note in &spec.plan().notes {
            let kind = spec.objects().note_kinds.of(note);
            let topic = NoteTopic::new(kind, note);
            if note.kind != NoteKind::Warning && !(is_study && topic == NoteTopic::ExampleInput) {
                continue;
            }
            let (place, field) = (note.place.as_str(), note.field.as_str());
            let occurrence = seen.entry((place, field)).or_default();
            *occurrence += 1;
            let position = *positions.entry((place, field, *occurrence)).or_insert(warnings.len());
            if position == warnings.len() {
                let affects_verdict = can_change_verdict(topic, spec.plan());
                warnings.push(InputWarning { note, kind, topic, plan_count: 0, affects_verdict });
            }
            warnings[position].plan_count += 1;
        }
    }
    warnings.compact_sort_by_key(|warning| {
        let (rank, guess) = match warning.topic {
            NoteTopic::NoWorkloads | NoteTopic::ExampleInput => (0, None),
            topic if is_pinned(topic) => (1, None),
            NoteTopic::AssumedNat => (2, None),
            NoteTopic::AssumedTraffic(guess) => (3, Some(guess)),
            NoteTopic::Version | NoteTopic::SupportPeriod => (5, None),
            _ => (4, None),
        };
        (rank, guess, Reverse(warning.plan_count))
    });
    warnings
}

/// Returns each warning that can change the verdict, unless it is one of `defects`. Those with one text are merged.
fn input_warning_texts<'p>(
    warnings: &[InputWarning<'p>],
    plans: usize,
    defects: &[Defect],
) -> Vec<(NoteTopic<'p>, String)> {
    let mut groups: Vec<(&InputWarning<'p>, usize)> = Vec::new();
    let mut positions: BTreeMap<&str, usize> = BTreeMap::new();
    for warning in warnings.iter().filter(|warning| warning.affects_verdict && !warning.is_among(defects)) {
        let position = *positions.entry(&warning.note.text).or_insert(groups.len());
        match groups.get_mut(position) {
            Some((_, others)) => *others += 1,
            None => groups.push((warning, 0)),
        }
    }
    let describe = |(warning, others): (&InputWarning<'p>, usize)| {
        let note = warning.note;
        let text = match (warning.topic, others) {
            // These warnings already say what they are about, so they need no field prefix.
            (NoteTopic::General | NoteTopic::ExampleInput | NoteTopic::SingleReplicas | NoteTopic::Fit, _) => {
                note.text.clone()
            }
            (_, 0) => format!("{}: {}", note.field, note.text),
            _ if is_skipped_path(warning) => {
                let paths = warnings.iter().filter(|it| it.note.text == note.text).map(|it| &it.note.field);
                format!("{}: {}", format_names(&Vec::from_iter(paths)), note.text)
            }
            (_, others) => format!("{} and {}: {}", note.field, count_with_noun(others as u64, "other"), note.text),
        };
        match warning.plan_count < plans {
            true => (warning.topic, format!("in {} of {plans} configurations, {text}", warning.plan_count)),
            false => (warning.topic, text),
        }
    };
    groups.into_iter().map(describe).collect()
}

/// Returns the entries of warnings about the input. The account has the first few, and counts the others. The answer has
/// those of them that play a part in the result and, if the verdict is MISSED, could excuse it.
fn input_warning_entries(
    warnings: Vec<(NoteTopic<'_>, String)>,
    is_missed: bool,
    plays_a_part: impl Fn(NoteTopic<'_>) -> bool,
) -> Vec<Entry> {
    let (mut on_traffic, mut others) = (0..SHOWN_TRAFFIC_WARNINGS_MAX, 0..SHOWN_WARNINGS_MAX);
    let (mut entries, mut unlisted) = (Vec::new(), 0);
    let (mut caveats, mut has_further_caveats) = (0..INPUT_CAVEATS_MAX, false);
    for (topic, text) in warnings {
        // A miss under an invented load may be none at the real one.
        let could_change_verdict = (!is_missed || topic == NoteTopic::AssumedTraffic(TrafficGuess::Load))
            && plays_a_part(topic)
            && topic != NoteTopic::SkippedScenario;
        let entry = Label::Warning.entry(text);
        let (entry, is_listed) = match topic {
            NoteTopic::AssumedTraffic(_) => (entry.under(Topic::Assumed), on_traffic.next().is_some()),
            _ => (entry, topic == NoteTopic::Fit || others.next().is_some()),
        };
        let is_in_answer =
            topic == NoteTopic::Fit || (is_pinned(topic) || could_change_verdict) && caveats.next().is_some();
        has_further_caveats |= !is_in_answer && (is_pinned(topic) || could_change_verdict);
        let entry = entry.placed(Place::answer_if(is_in_answer));
        unlisted += u64::from(!is_listed);
        entries.push(if is_listed { entry } else { entry.only_on_screen() });
    }
    let rest = format!("{}; result.json lists them all", count_with_noun(unlisted, "more warning"));
    entries.extend((unlisted > 0).then(|| Label::Warning.entry(rest).only_in_account()));
    let rest = "the input has further warnings, which `ekssim check` lists";
    entries.extend(has_further_caveats.then(|| Entry::context(Topic::Assumed, rest)));
    entries
}

/// Returns the warnings that neither the headline nor a defect states.
pub(super) fn unstated(warnings: &[RunWarning], judged: &Judged) -> Vec<RunWarning> {
    let is_stated = |warning: &RunWarning| match Gap::of_warning(warning) {
        Some(gap) => judged.overruling_reason() == Some(&Reason::Gap(gap)),
        None => warning.kind == LOCKED_OUT && judged.evidence().defects.iter().any(|it| it.reason == LOCKED_OUT),
    };
    warnings.iter().filter(|it| !is_stated(it)).cloned().collect()
}

/// Converts run warnings to entries. Warnings of the same kind from several configurations share one.
/// `phrase_of` refers to a configuration on the first screen.
fn run_warning_entries(warnings: &[RunWarning], phrase_of: &dyn Fn(&str) -> String) -> Vec<Entry> {
    let mut entries = Vec::new();
    for (at, warning) in warnings.iter().enumerate() {
        let is_same_kind = |other: &&RunWarning| is_same_warning(other, warning) && other.configuration.is_some();
        let Some(first) = &warning.configuration else {
            let label = if warning.is_about_verdict() { Label::Caveat } else { Label::Warning };
            entries.push(label.entry(&warning.text));
            continue;
        };
        if warnings[..at].iter().any(|earlier| is_same_kind(&earlier)) {
            continue;
        }
        let names = warnings[at..].iter().filter(is_same_kind).filter_map(|other| other.configuration.as_deref());
        let mut others: Vec<&str> = names.filter(|name| name != first).collect();
        others.dedup();
        let likewise = |phrase_of: &dyn Fn(&str) -> String| match others.len() {
            0 => String::new(),
            count if count < LISTED_CONFIGURATIONS_LIMIT => {
                format!(" (likewise {})", Vec::from_iter(others.iter().map(|name| phrase_of(name))).join(" and "))
            }
            count => format!(" (likewise in {count} more configurations)"),
        };
        let text = |phrase_of: &dyn Fn(&str) -> String| {
            format!("{}, {}{}", phrase_of(first), warning.text, likewise(phrase_of))
        };
        entries.push(Label::Warning.entry(text(phrase_of)).in_full(text(&quoted)));
    }
    entries
}

/// Returns whether an answer has already said for one row what a warning about some configurations says.
fn is_stated_for_a_row(warning: &Entry, answer: &Answer) -> bool {
    let statement = warning.text.split_once(" configurations, ").and_then(|(_, text)| text.split(". ").next());
    statement
        .is_some_and(|text| answer.screen.remarks.iter().any(|it| it.place == Place::Answer && it.text.contains(text)))
}

fn quoted(configuration: &str) -> String {
    format!("with \"{configuration}\"")
}

impl Answer {
    /// Adds warnings about the runs. They come before those about the input.
    pub(super) fn add_run_warnings(&mut self, warnings: &[RunWarning]) {
        self.extend(run_warning_entries(warnings, &quoted));
    }
}

impl Report {
    /// Returns the warnings that are shown next to a run's verdict. Input warnings are read only from the base plan,
    /// because its notes already include the notes of the variants.
    pub(crate) fn warning_entries(&self) -> Vec<Entry> {
        let verdict = crate::diagnosis::verdict::verdict(self).outcome();
        let on_runs = unstated(&self.run_warnings(), &self.judged());
        let warnings = input_warning_texts(&distinct_warnings(&[self.spec()], false), 1, &self.objects().defects);
        let topics: Vec<NoteTopic<'_>> = warnings.iter().map(|(topic, _)| *topic).collect();
        let is_missed = verdict == Some(VerdictStatus::Missed);
        let on_input = input_warning_entries(warnings, is_missed, |topic| relevance::is_relevant(topic, self));
        // The first screen already has the targets, and its table the single replicas.
        let shows_single_replicas = self.blast_radius.down.iter().any(|it| it.replicas == 1 && !it.is_brief());
        let on_input = on_input.into_iter().enumerate().map(|(at, entry)| match topics.get(at) {
            Some(NoteTopic::ScenarioTargets) => entry.only_in_account(),
            Some(NoteTopic::SingleReplicas) if shows_single_replicas => entry.only_in_account(),
            _ => entry,
        });
        let on_input = on_input.chain(super::judged::input_entry(self.spec()));
        run_warning_entries(&on_runs, &|name| self.variant_phrase(name)).into_iter().chain(on_input).collect()
    }
}

impl StudyResult {
    /// Like [`StudyResult::with_clusters`], and adds the warnings about their input that the reasons do not state.
    #[must_use]
    pub fn with_input_warnings(mut self, specs: &[Spec<'_>]) -> StudyResult {
        let warnings = distinct_warnings(specs, true);
        let texts = input_warning_texts(&warnings, specs.len(), &self.scope().defects);
        self = self.with_clusters(specs);
        // A diff reports the warnings that are new on its own, so these were there before the change.
        let is_of_change = self.study == "diff";
        self.edit_answer(|answer| {
            let is_missed = answer.screen.verdict == Some(VerdictStatus::Missed);
            let names_outages = answer.screen.remarks.iter().any(|it| matches!(it.topic, Topic::Down | Topic::Left));
            let plays_a_part = |topic: NoteTopic<'_>| !(names_outages && topic == NoteTopic::SingleReplicas);
            let topics: Vec<NoteTopic<'_>> = texts.iter().map(|(topic, _)| *topic).collect();
            for (at, entry) in input_warning_entries(texts, is_missed, plays_a_part).into_iter().enumerate() {
                let is_folded = is_of_change && topics.get(at).is_some_and(|topic| !limits_comparison(*topic))
                    || is_stated_for_a_row(&entry, answer);
                answer.extend([if is_folded { entry.in_details() } else { entry }]);
            }
        });
        self.add_json_warnings(warnings.iter().map(input_warning_json));
        self
    }

    /// Adds a warning if the simulation matches the user's measurements poorly. The warning is put before all other
    /// warnings.
    #[must_use]
    pub fn with_fit(mut self, fit: &Fit) -> StudyResult {
        let warning = Vec::from_iter(fit.warning());
        let is_warning = |sentence: &Sentence| sentence.label == Some(Label::Warning.name());
        let first = self.sentences.iter().position(is_warning).unwrap_or(self.sentences.len());
        self.edit_answer(|answer| {
            let (sentences, remarks) = (answer.account.split_off(first), std::mem::take(&mut answer.screen.remarks));
            answer.add_run_warnings(&warning);
            answer.account.extend(sentences);
            answer.screen.remarks.extend(remarks);
        });
        self.add_json_warnings(warning.iter().map(run_warning_json));
        self
    }

    /// Adds all warnings of `report` to the list in `result.json`.
    pub(crate) fn add_json_warnings_from_report(&mut self, report: &Report) {
        self.add_json_warnings(distinct_warnings(&[report.spec()], false).iter().map(input_warning_json));
        self.add_json_warnings(report.run_warnings().iter().map(run_warning_json));
    }

    /// Copies the warnings of `other` into this result, and skips duplicates. It is used when this result is derived
    /// from the stored result `other`.
    pub(crate) fn merge_warnings(&mut self, other: &StudyResult) {
        let is_new = |sentence: &&Sentence| self.sentences.iter().all(|existing| existing.told() != sentence.told());
        let new: Vec<Sentence> = other.warning_sentences().filter(is_new).cloned().collect();
        self.sentences.extend(new);
        let new: Vec<Value> =
            other.json_warnings().iter().filter(|entry| !self.json_warnings().contains(entry)).cloned().collect();
        self.add_json_warnings(new.into_iter());
    }

    /// Returns the sentences that are warnings.
    pub(crate) fn warning_sentences(&self) -> impl Iterator<Item = &Sentence> {
        self.sentences.iter().filter(|sentence| Label::of(sentence) == Some(Label::Warning))
    }

    /// Returns the location, field and text of every warning.
    pub(crate) fn all_warnings(&self) -> impl Iterator<Item = [&str; 3]> {
        self.json_warnings()
            .iter()
            .map(|entry| ["place", "field", "text"].map(|key| entry[key].as_str().unwrap_or_default()))
    }

    /// Returns the warnings that no entry of `self.sentences` mentions. Output formats with enough space list these
    /// warnings separately.
    pub(crate) fn omitted_warnings(&self) -> impl Iterator<Item = String> {
        // A sentence has no link to its entry in the JSON list of warnings, so compare their texts.
        let is_shown = |text: &str| self.sentences.iter().any(|sentence| sentence.text.contains(text));
        let hidden = self.all_warnings().filter(move |[_, _, text]| !is_shown(text));
        hidden.map(|parts| {
            [Label::Warning.name()]
                .into_iter()
                .chain(parts)
                .filter(|part| !part.is_empty())
                .collect::<Vec<_>>()
                .join(": ")
        })
    }

    fn json_warnings(&self) -> &[Value] {
        self.named.get(WARNINGS_JSON_KEY).and_then(Value::as_array).map_or(&[], Vec::as_slice)
    }

    pub(super) fn add_json_warnings(&mut self, entries: impl Iterator<Item = Value>) {
        let all: Vec<Value> = self.json_warnings().iter().cloned().chain(entries).collect();
        if !all.is_empty() {
            self.named.insert(WARNINGS_JSON_KEY.to_owned(), all.into());
        }
    }
}

fn input_warning_json(InputWarning { note, .. }: &InputWarning<'_>) -> Value {
    json!({ "place": note.place, "field": note.field, "text": note.text })
}

pub(super) fn run_warning_json(warning: &RunWarning) -> Value {
    let place = warning.configuration.as_deref().unwrap_or_default();
    json!({ "place": place, "field": warning.kind, "text": warning.text })
}
