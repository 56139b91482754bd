//! Composes the answer that every format opens with: the headline, one table, `Why`, `Do` and `Judged`.
//!
//! Nothing is chosen by length here. Each statement's `Place` says whether it belongs to the answer, and its `Topic`
//! gives its part. The terminal, Markdown and the page only lay out the result.

use crate::results::VerdictStatus;
use crate::results::sentence_format::{capitalized, format_sentence, uncapitalized};
use crate::results::short_answer::{Action, Place, Problem, ShortAnswer, Table, Topic};
use serde::Serialize;
use sim_eks::list_format::{ListStyle, short_list};
use sim_kernel::CompactSort;

/// The most causes that an answer explains, each with its remedy. It names as many more.
const EXPLAINED_PROBLEMS_MAX: usize = 3;
const OPEN_ROW_NOTE: &str = "An open row is shown neither to pass nor to miss.";
const BY_HAND: &str = "Fix it by hand, or accept it (see `ekssim explain accept`).";
const UNDECIDED: &str = "OPEN means undecided.";
/// What decides a verdict that only the runs have left open.
const MORE_RUNS: &str = "To get a verdict, raise --replications or, if a run ends too soon, add --set duration=2h.";

/// An answer, and the details that only the page has.
#[derive(Debug, Serialize)]
pub(crate) struct Composition {
    pub verdict: Option<VerdictStatus>,
    pub headline: String,
    pub table: Option<Table>,
    /// `Why`, `Do` and `Judged`, without any that has nothing to say.
    pub parts: Vec<Part>,
    /// The command to run next, and the sentence that introduces it.
    pub next_command: Option<String>,
    pub next_note: Option<String>,
    pub further_tables: Vec<Table>,
    pub further_parts: Vec<Part>,
}

#[derive(Debug, Serialize)]
pub(crate) struct Part {
    pub heading: &'static str,
    pub paragraphs: Vec<Paragraph>,
}

#[derive(Debug, Serialize)]
pub(crate) struct Paragraph {
    /// The number that ties a cause to its remedy, if there are several causes.
    pub number: Option<usize>,
    pub text: String,
    /// Whether it could invalidate the verdict.
    pub is_caveat: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Section {
    Why,
    Do,
    Judged,
}

impl Section {
    const ALL: [Section; 3] = [Section::Why, Section::Do, Section::Judged];

    fn of(topic: Topic) -> Section {
        match topic {
            _ if topic.is_about_actions() => Section::Do,
            _ if topic < Topic::Fix => Section::Why,
            _ => Section::Judged,
        }
    }

    fn heading(self) -> &'static str {
        match self {
            Section::Why => "Why",
            Section::Do => "Do",
            Section::Judged => "Judged",
        }
    }
}

/// A cause, an action or a remark, as sentences.
struct Statement {
    topic: Topic,
    place: Place,
    problem: Option<usize>,
    text: String,
}

impl Statement {
    /// Returns whether the two are about one thing, and read as one paragraph.
    fn continues(&self, previous: &Statement) -> bool {
        use Topic::*;
        if self.problem.is_some() || previous.problem.is_some() {
            return self.problem == previous.problem;
        }
        matches!(
            (previous.topic, self.topic),
            (Trigger, Trigger)
                | (Services, Services)
                | (Api, Etcd)
                | (Etcd, Pods)
                | (Limits, Limits)
                | (Fix, After)
                | (Change, After)
                | (After, After)
                | (Tested, Input)
        )
    }
}

impl ShortAnswer {
    /// Arranges the statements.
    pub(crate) fn compose(&self) -> Composition {
        let statements = self.statements();
        let (mut parts, mut further_parts) = (Vec::new(), Vec::new());
        for section in Section::ALL {
            let mut paragraphs = self.paragraphs(&statements, section, Place::Answer);
            let closing = match section {
                Section::Why => self.name_further_problems(),
                Section::Do => self.closing_step(paragraphs.is_empty()),
                Section::Judged => self.scope_text().filter(|_| self.verdict == Some(VerdictStatus::Met)),
            };
            paragraphs.extend(closing.map(|text| Paragraph { number: None, text, is_caveat: false }));
            let further = self.paragraphs(&statements, section, Place::Details);
            for (parts, paragraphs) in [(&mut parts, paragraphs), (&mut further_parts, further)] {
                if !paragraphs.is_empty() {
                    parts.push(Part { heading: section.heading(), paragraphs });
                }
            }
        }
        let (table, further_tables) = self.split_tables();
        Composition {
            verdict: self.verdict,
            headline: self.conclusion_text(),
            table,
            parts,
            next_command: self.next_command.clone(),
            next_note: self.next_command.as_ref().and(self.next_note.clone()),
            further_tables,
            further_parts,
        }
    }

    /// Returns the sentence on what the verdict does not cover.
    pub(crate) fn scope_text(&self) -> Option<String> {
        let (last, others) = self.not_covered.split_last()?;
        let others = if others.is_empty() { String::new() } else { format!("{} or ", others.join(", ")) };
        Some(format!("This says nothing about {others}{last}."))
    }

    /// Returns all statements in display order. Those of a numbered cause follow only the trigger.
    fn statements(&self) -> Vec<Statement> {
        let mut all = Vec::new();
        for (index, problem) in self.problems.iter().enumerate() {
            let text = problem.sentences();
            all.push(Statement { topic: Topic::Cause, place: Place::Answer, problem: Some(index), text });
        }
        for (index, action @ &Action { place, problem, .. }) in self.actions.iter().enumerate() {
            // Changes for one problem are needed together, and are no alternatives.
            let is_further = self.actions[..index].iter().any(|it| (it.place, it.problem) == (place, problem));
            let text = action.sentences(is_further && place == Place::Answer);
            all.push(Statement { topic: Topic::Fix, place, problem, text });
        }
        for remark in &self.remarks {
            let text = format_sentence(&remark.text);
            if !all.iter().any(|it| (&it.text, it.problem) == (&text, remark.problem) && it.place <= remark.place) {
                all.push(Statement { topic: remark.topic, place: remark.place, problem: remark.problem, text });
            }
        }
        for statement in all.iter_mut().filter(|it| it.problem >= Some(EXPLAINED_PROBLEMS_MAX)) {
            statement.place = Place::Details;
        }
        // Without a verdict, as in a benchmark, a problem is a weakness of the choice, and follows the reasons for that.
        let others = if self.verdict.is_some() { usize::MAX } else { 0 };
        all.compact_sort_by_key(|it| {
            (it.topic != Topic::Trigger, it.problem.map_or(others, |at| at.saturating_add(1)), it.topic)
        });
        all
    }

    fn paragraphs(&self, statements: &[Statement], section: Section, place: Place) -> Vec<Paragraph> {
        let (mut paragraphs, mut previous) = (Vec::<Paragraph>::new(), None);
        for statement in statements.iter().filter(|it| it.place == place && Section::of(it.topic) == section) {
            match paragraphs.last_mut() {
                // A command line has no final period, so nothing may follow it.
                Some(last) if last.text.ends_with('.') && previous.is_some_and(|it| statement.continues(it)) => {
                    last.text = format!("{} {}", last.text, statement.text);
                }
                _ => paragraphs.push(Paragraph {
                    number: statement.problem.filter(|_| self.problems.len() > 1).map(|it| it.saturating_add(1)),
                    text: statement.text.clone(),
                    is_caveat: statement.topic.is_caveat(),
                }),
            }
            previous = Some(statement);
        }
        paragraphs
    }

    fn name_further_problems(&self) -> Option<String> {
        let further = self.problems.get(EXPLAINED_PROBLEMS_MAX..).filter(|it| !it.is_empty())?;
        let titles = further.iter().map(|it| format!("\"{}\"", it.title));
        let titles = short_list(titles, EXPLAINED_PROBLEMS_MAX, ListStyle::And);
        Some(format!("The report also explains {titles}."))
    }

    /// Returns the sentence that ends `Do`. It is the whole of it if the answer `lacks_remedy`.
    fn closing_step(&self, lacks_remedy: bool) -> Option<String> {
        let has_command = self.next_command.is_some();
        if let Some(note) = self.next_note.as_ref().filter(|_| !has_command) {
            return Some(note.clone());
        }
        let text = match self.verdict {
            Some(VerdictStatus::Open) if self.deciding_step.is_some() => {
                return self.deciding_step.as_ref().map(|step| format!("{UNDECIDED} {step}"));
            }
            Some(VerdictStatus::Open) if !has_command => return Some(format!("{UNDECIDED} {MORE_RUNS}")),
            Some(VerdictStatus::Missed) if !has_command && self.actions.is_empty() => BY_HAND,
            _ if !lacks_remedy => return None,
            Some(VerdictStatus::Met) => "Nothing.",
            Some(VerdictStatus::Missed) if has_command => "No fix has been found yet. Take the next step below.",
            Some(VerdictStatus::Missed) => BY_HAND,
            _ if has_command => "Take the next step below.",
            _ => return None,
        };
        Some(text.to_owned())
    }

    /// Returns the first table that has rows for the answer, with only those, and the tables that say more.
    fn split_tables(&self) -> (Option<Table>, Vec<Table>) {
        let mut further = self.tables.clone();
        let is_in_answer = |table: &Table| table.rows.iter().any(|row| row.place == Place::Answer);
        let Some(index) = further.iter().position(is_in_answer) else { return (None, further) };
        let mut table = further[index].clone();
        table.rows.retain(|row| row.place == Place::Answer);
        if table.rows.len() == further[index].rows.len() {
            further.remove(index);
        } else if table.note.is_empty() && table.rows.iter().any(|row| row.verdict.is_some()) {
            table.note = "The report has further rows.".to_owned();
        }
        if table.rows.iter().any(|row| row.verdict == Some(VerdictStatus::Open)) {
            table.note = format!("{} {OPEN_ROW_NOTE}", table.note).trim_start().to_owned();
        }
        (table.without_empty_columns(), further)
    }
}

impl Problem {
    fn sentences(&self) -> String {
        format!("{}. {}", self.heading(), format_sentence(&self.harm)).trim_end().to_owned()
    }
}

impl Action {
    /// Returns the change with its price and its drawback.
    fn sentences(&self, is_further: bool) -> String {
        let change = if self.cost.is_empty() { self.text.clone() } else { format!("{}, {}", self.text, self.cost) };
        let change = if is_further { format!("also {}", uncapitalized(&change)) } else { change };
        format!("{} {}", format_sentence(&capitalized(&change)), format_sentence(&self.check)).trim_end().to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::results::short_answer::{Remark, TableRow};

    fn part(answer: &ShortAnswer, heading: &str) -> Vec<(Option<usize>, String)> {
        let parts = answer.compose().parts.into_iter().filter(|it| it.heading == heading);
        parts.flat_map(|it| it.paragraphs).map(|it| (it.number, it.text)).collect()
    }

    #[test]
    fn no_caveat_gives_way_to_rows_or_to_other_caveats() {
        let mut answer = ShortAnswer::new(Some(VerdictStatus::Met), ["all is well".to_owned()]);
        let rows = (0..30).map(|count| TableRow::new(None, Place::Answer, vec![format!("nodes={count}")]));
        answer.add_table(Table::new("row", &["setting"], 0..0, rows.collect()));
        for number in 0..12 {
            answer.add(Topic::Check, Place::Answer, format!("the value {number} decides"));
        }
        assert_eq!(answer.compose().table.expect("a table").rows.len(), 30);
        assert_eq!(part(&answer, "Judged").len(), 12);
        assert_eq!(part(&answer, "Do"), [(None, "Nothing.".to_owned())]);
    }

    #[test]
    fn causes_share_a_number_with_their_remedies_and_further_ones_are_named() {
        let mut answer = ShortAnswer::new(Some(VerdictStatus::Missed), ["web is down".to_owned()]);
        answer.next_command = Some("ekssim advise".to_owned());
        for (index, title) in ["A", "B", "C", "D"].into_iter().enumerate() {
            answer.problems.push(Problem { title: title.to_owned(), ..Problem::default() });
            let text = format!("add {title}");
            answer.remarks.push(Remark { topic: Topic::Fix, text, place: Place::Answer, problem: Some(index) });
        }
        assert_eq!(part(&answer, "Why")[1], (Some(2), "B.".to_owned()));
        assert_eq!(part(&answer, "Why")[3], (None, "The report also explains \"D\".".to_owned()));
        assert_eq!(part(&answer, "Do")[1..], [(Some(2), "Add B.".to_owned()), (Some(3), "Add C.".to_owned())]);
        assert_eq!(answer.compose().further_parts[1].paragraphs[0].text, "Add D.");
    }

    #[test]
    fn open_verdict_ends_its_remedies_with_the_step_that_decides_it() {
        let mut answer = ShortAnswer::new(Some(VerdictStatus::Open), ["web may be down".to_owned()]);
        answer.next_command = Some("ekssim audit".to_owned());
        answer.decide_by("state the replicas");
        assert_eq!(
            part(&answer, "Do"),
            [(None, "OPEN means undecided. To get a verdict, state the replicas.".to_owned())]
        );
    }
}
