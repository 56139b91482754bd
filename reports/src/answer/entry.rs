//! The entries of an answer. Each is rendered for the first screen, and as a labeled sentence of the detailed account.

use super::judged::Headline;
use crate::results::short_answer::{Action, NextStep, Place, Problem, Remark, ShortAnswer, Topic};
use crate::results::study_result::label::Label;
use crate::results::{Sentence, VerdictStatus};

/// What a study has to say.
#[derive(Clone, Debug, Default)]
pub struct Answer {
    /// The first screen. Studies set its tables and figures, and leave the rest to [`Answer::add`].
    pub screen: ShortAnswer,
    pub(crate) account: Vec<Sentence>,
}

/// One statement of an answer.
#[derive(Clone, Debug, PartialEq)]
pub struct Entry {
    pub(crate) label: Option<Label>,
    pub(crate) text: String,
    /// The wording of the account, if that says more.
    detail: Option<String>,
    pub(crate) verdict: Option<VerdictStatus>,
    /// What the entry is on the first screen; `None` if it is not there.
    part: Option<Part>,
    pub(crate) place: Place,
    problem: Option<usize>,
    is_in_account: bool,
}

#[derive(Clone, Debug, PartialEq)]
enum Part {
    Conclusion,
    Problem(Problem),
    Action(Action),
    Remark(Topic),
    /// A remark that needs its label, because no topic has that meaning.
    LabeledRemark,
}

impl Label {
    /// Creates an entry with the usual topic and place of this label.
    pub fn entry(self, text: impl Into<String>) -> Entry {
        match (self.topic_and_place(), text.into()) {
            (Some((Topic::Fix, _)), text) => Entry::action(self, Action { text, ..Action::default() }),
            (Some((topic, place)), text) => Entry::new(Some(self), Part::Remark(topic), place, text),
            (None, text) => Entry::new(Some(self), Part::LabeledRemark, Place::Details, text),
        }
    }
}

impl Entry {
    fn new(label: Option<Label>, part: Part, place: Place, text: String) -> Entry {
        Entry { label, text, detail: None, verdict: None, part: Some(part), place, problem: None, is_in_account: true }
    }

    /// Creates a further finding, which has no label.
    pub fn also(text: impl Into<String>) -> Entry {
        Entry::new(None, Part::Remark(Topic::Also), Place::Answer, text.into())
    }

    /// Creates a remark that only the first screen and the page need.
    pub fn context(topic: Topic, text: impl Into<String>) -> Entry {
        Entry::new(None, Part::Remark(topic), Place::Answer, text.into()).only_on_screen()
    }

    /// Creates a further sentence of the conclusion.
    pub fn conclusion(text: impl Into<String>) -> Entry {
        Entry::new(None, Part::Conclusion, Place::Answer, text.into())
    }

    /// Creates the entry of a cause.
    pub fn problem(problem: Problem) -> Entry {
        let text = format!("{}. {}", problem.heading(), problem.harm);
        Entry::new(Some(Label::Why), Part::Problem(problem), Place::Answer, text)
    }

    /// Creates the entry of a change.
    pub fn action(label: Label, action: Action) -> Entry {
        let (place, text, problem) = (action.place, action.text.clone(), action.problem);
        Entry { problem, ..Entry::new(Some(label), Part::Action(action), place, text) }
    }

    /// Reads a sentence that an earlier release stored, or that a program added to a result.
    pub(crate) fn of_sentence(sentence: &Sentence) -> Entry {
        match Label::label_and_text(sentence) {
            Some((label, text)) => label.entry(text),
            None if sentence.label.is_some() => Entry::also(sentence.told()).in_details(),
            None => Entry::also(&sentence.text),
        }
    }

    /// Sets where the entry appears.
    pub fn placed(self, place: Place) -> Entry {
        Entry { place, ..self }
    }

    /// Moves the entry from the answer to the details of the page.
    pub fn in_details(self) -> Entry {
        self.placed(Place::Details)
    }

    /// Sets the topic.
    pub fn under(self, topic: Topic) -> Entry {
        Entry { part: Some(Part::Remark(topic)), ..self }
    }

    /// Sets the index of the problem that the entry belongs to.
    pub fn about(self, problem: usize) -> Entry {
        Entry { problem: Some(problem), ..self }
    }

    /// Sets the verdict that the entry states.
    pub fn stating(self, verdict: Option<VerdictStatus>) -> Entry {
        Entry { verdict, ..self }
    }

    /// Sets a longer wording for the account.
    pub fn in_full(self, detail: impl Into<String>) -> Entry {
        Entry { detail: Some(detail.into()), ..self }
    }

    /// Leaves the entry out of the account.
    pub fn only_on_screen(self) -> Entry {
        Entry { is_in_account: false, ..self }
    }

    /// Leaves the entry out of the first screen and the page.
    pub fn only_in_account(self) -> Entry {
        Entry { part: None, ..self }
    }

    pub(crate) fn is_caveat(&self) -> bool {
        matches!(self.part, Some(Part::Remark(topic)) if topic.is_caveat())
    }

    /// Returns the entry as a sentence of the account, if it is there.
    pub(crate) fn sentence(&self) -> Option<Sentence> {
        let text = self.detail.as_ref().unwrap_or(&self.text).clone();
        self.is_in_account.then(|| Sentence { label: self.label.map(Label::name), text, outcome: self.verdict })
    }
}

impl ShortAnswer {
    /// Adds an entry, if it is for the first screen.
    pub(crate) fn show(&mut self, Entry { label, text, part, place, problem, .. }: Entry) {
        let is_unfixed = self.actions.is_empty() || self.remarks.iter().any(|it| it.topic == Topic::Left);
        let lacks_remedy = is_unfixed && self.verdict == Some(VerdictStatus::Missed);
        let place = if lacks_remedy && label == Some(Label::Question) { Place::Answer } else { place };
        let mut remark = |topic, text| self.remarks.push(Remark { topic, text, place, problem });
        match part {
            Some(Part::Remark(topic)) => remark(topic, text),
            Some(Part::LabeledRemark) => remark(Topic::Also, format!("{}: {text}", label.map_or("", Label::name))),
            Some(Part::Conclusion) => self.conclusion.push(text),
            Some(Part::Problem(problem)) => self.problems.push(problem),
            Some(Part::Action(action)) => self.actions.push(Action { place, problem, ..action }),
            None => {}
        }
    }
}

impl Answer {
    /// Creates an answer that has only its headline.
    pub fn new(headline: impl Into<Headline>) -> Answer {
        let headline = headline.into();
        if headline.is_overruled {
            return Answer::naming_verdict(headline, Vec::new(), None);
        }
        let account = vec![Sentence::answer(headline.verdict, headline.sentences.concat())];
        Answer { account, screen: ShortAnswer::new(headline.verdict, headline.sentences) }
    }

    /// Like [`Answer::new`], but the conclusion has `further` sentences, and the account begins with the verdict.
    /// `in_full` is a longer wording of what the runs show.
    pub fn naming_verdict(headline: Headline, further: Vec<String>, in_full: Option<String>) -> Answer {
        let (verdict, conclusion) = (headline.verdict, [headline.sentences, further].concat());
        let word = verdict.map_or_else(String::new, |verdict| format!("{}: ", verdict.word().to_uppercase()));
        let text = in_full.filter(|_| !headline.is_overruled).unwrap_or_else(|| conclusion.join(". "));
        Answer { account: vec![Sentence::answer(verdict, word + &text)], screen: ShortAnswer::new(verdict, conclusion) }
    }

    /// Adds an entry.
    pub fn add(&mut self, entry: Entry) {
        self.account.extend(entry.sentence());
        self.screen.show(entry);
    }

    /// Adds a step to suggest, unless an earlier one is possible.
    pub fn suggest(&mut self, step: NextStep) {
        self.screen.next_steps.push(step);
    }
}

impl Extend<Entry> for Answer {
    fn extend<T: IntoIterator<Item = Entry>>(&mut self, entries: T) {
        entries.into_iter().for_each(|entry| self.add(entry));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn account(answer: &Answer) -> Vec<String> {
        answer.account.iter().map(Sentence::told).collect()
    }

    #[test]
    fn entry_reaches_the_screen_briefly_and_the_account_in_full() {
        let headline = Headline { verdict: Some(VerdictStatus::Missed), .."web is down".to_owned().into() };
        let mut answer = Answer::naming_verdict(headline, Vec::new(), None);
        answer.add(Label::Fix.entry("add a node").in_full("add a node. Try it with --set nodes=4"));
        assert_eq!(answer.screen.conclusion, ["web is down"]);
        assert_eq!(answer.screen.actions[0].text, "add a node");
        assert_eq!(account(&answer), ["MISSED: web is down", "fix: add a node. Try it with --set nodes=4"]);
    }

    #[test]
    fn stored_sentence_gives_the_entry_that_it_was_rendered_from() {
        for entry in [Label::Caveat.entry("web: slow"), Label::Nodes.entry("3 nodes"), Entry::also("so: far")] {
            let stored = serde_json::from_value(serde_json::json!(entry.sentence())).expect("a sentence");
            assert_eq!(Entry::of_sentence(&stored), entry);
        }
    }
}
