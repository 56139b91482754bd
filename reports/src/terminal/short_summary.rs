//! The short terminal summary, which renders a `View` in a limited number of lines.
//!
//! The layout starts with only the headline and the footer. Table rows and sentences are then added in order of
//! importance, as long as they fit. The summary says how many items were omitted.

mod table_layout;

use super::{Style, verdict_tone};
use crate::View;
use crate::study_result::label::Label;
use crate::summary::count_with_noun;
use crate::table::Tone;
use crate::text::{harmless, truncate, width, wrap_breaking_words};
use crate::view::{Importance, Note, TableKind, ViewRow, ViewTable, sentence_format};
use sim_kernel::internal::CompactSort;
use std::path::Path;

/// The maximum number of lines in the short summary.
const LINES_MAX: usize = 25;
/// The minimum and maximum width of the short summary, in terminal columns.
const WIDTH_LIMITS: [usize; 2] = [40, 100];
/// The width of a note's label in columns, including the gap after it.
const LABEL_WIDTH: usize = 9;
/// The maximum length of the headline or of a note's first sentence, in terminal columns.
const SENTENCE_WIDTH_MAX: usize = 270;
/// The maximum number of lines for the headline or for a note's first sentence.
const SENTENCE_LINES_MAX: usize = 4;
/// The sentence that replaces the drawbacks of a fix that is too long for the screen.
const ABRIDGED_FIX_NOTICE: &str = "Before you apply this, read the whole fix and any drawbacks with --verbose.";
/// Two limits on the number of rows in each table. Rows up to the first limit take priority over the second sentence of
/// any note. The second limit is the maximum number of rows.
const ROW_LIMITS: [usize; 2] = [3, 6];
/// The maximum number of rows in a table that compares variants, or the alternative plans of a study.
const ALTERNATIVE_ROWS_MAX: usize = 12;
/// The maximum number of sentences shown per note.
const SENTENCES_PER_NOTE_MAX: usize = 4;
/// The maximum number of notes shown per importance level.
const NOTES_PER_IMPORTANCE_MAX: usize = 12;

/// A piece of content that is added to the summary if it still fits.
#[derive(Clone, Copy)]
enum ContentAddition {
    /// Shows `count` rows of a table.
    Rows { table: usize, count: usize },
    /// Shows `count` sentences of a note.
    Sentences { note: usize, count: usize },
}

/// The number of rows that are shown for each table, and the number of sentences that are shown for each note.
#[derive(Clone)]
struct ShownContent {
    rows: Vec<usize>,
    sentences: Vec<usize>,
}

impl View {
    /// Renders the short summary, which never exceeds 25 lines of 100 columns. `page` is the path of the HTML report,
    /// if one was written. Lines end with `\n`.
    pub fn to_brief(&self, style: Style, page: Option<&Path>) -> String {
        self.brief_lines(style, page).into_iter().map(|line| line + "\n").collect()
    }

    fn brief_lines(&self, style: Style, page: Option<&Path>) -> Vec<String> {
        let layout = SummaryRenderer {
            view: self,
            style: Style { width: style.width.clamp(WIDTH_LIMITS[0], WIDTH_LIMITS[1]), ..style },
            html_report_path: page,
        };
        let mut selection = ShownContent { rows: vec![0; self.tables.len()], sentences: vec![0; self.notes.len()] };
        for step in self.additions_by_priority() {
            let mut larger = selection.clone();
            match step {
                ContentAddition::Rows { table, count } => larger.rows[table] = count.max(selection.rows[table]),
                ContentAddition::Sentences { note, count } => {
                    larger.sentences[note] = count.max(selection.sentences[note]);
                }
            }
            if layout.lines(&larger).len() <= LINES_MAX {
                selection = larger;
            }
        }
        layout.lines(&selection)
    }

    /// Returns every table row and sentence that could be added to the summary, the most important first.
    fn additions_by_priority(&self) -> Vec<ContentAddition> {
        let rows = |from: usize, to: usize| {
            let steps_for_count = move |count| {
                let has_row = move |table: &usize| {
                    let table = &self.tables[*table];
                    let limit =
                        if table.kind == TableKind::Alternatives { ALTERNATIVE_ROWS_MAX } else { ROW_LIMITS[1] };
                    count <= table.rows.len().min(limit)
                };
                // Go through the tables in reverse, so that the objectives table, which is last, gets its row first.
                (0..self.tables.len()).rev().filter(has_row).map(move |table| ContentAddition::Rows { table, count })
            };
            (from..=to).flat_map(steps_for_count)
        };
        let [caveats, main, context] = [Importance::Caveat, Importance::KeyFinding, Importance::Background]
            .map(|importance| self.notes_interleaved_by_label(importance));
        let sentences = |notes: &[usize], count| -> Vec<ContentAddition> {
            notes.iter().map(|&note| ContentAddition::Sentences { note, count }).collect()
        };
        // Only the first few caveats take priority, so that the notes on the cause and the fix still fit.
        let pinned = self.notes.iter().filter(|note| note.is_pinned).count();
        let (first_caveats, other_caveats) = caveats.split_at(caveats.len().min(pinned.max(3)));
        let (first_main, other_main) = main.split_at(main.len().min(2));
        let (top_caveats, first_caveats) = first_caveats.split_at(first_caveats.len().min(pinned.max(1)));
        let fixes: Vec<usize> =
            main.iter().copied().filter(|note| self.notes[*note].sentence_label == Some(Label::Fix)).collect();
        let (first_fix, other_fixes) = fixes.split_at(fixes.len().min(1));
        let mut steps = [sentences(first_fix, 1), sentences(top_caveats, 1)].concat();
        steps.extend(rows(1, 1).chain(self.leading_rows(TableKind::Overview, |row| row.drop_priority == 0)));
        steps.extend(sentences(first_main, 1).into_iter().chain(sentences(other_fixes, 1)));
        steps.extend(self.leading_rows(TableKind::Overview, |_| true));
        steps.extend(self.leading_rows(TableKind::ServiceOutages, |row| row.is_over_limit).take(ROW_LIMITS[0]));
        // The steps above show a long fix in abridged form. Its full text takes priority over every warning but the
        // first.
        let first_warning = caveats.iter().find(|note| self.notes[**note].sentence_label == Some(Label::Warning));
        steps.extend(sentences(first_warning.copied().as_slice(), 1).into_iter().chain(sentences(&fixes, 2)));
        if self.tables.iter().any(|table| table.kind == TableKind::Overview) {
            steps.extend(self.leading_rows(TableKind::ServiceOutages, |_| true).take(ROW_LIMITS[0]));
        }
        steps.extend(sentences(first_caveats, 1).into_iter().chain(rows(2, 2)));
        steps.extend(
            sentences(other_caveats, 1).into_iter().chain(sentences(other_main, 1)).chain(rows(3, ROW_LIMITS[0])),
        );
        let important = [&caveats[..], &main[..]].concat();
        steps.extend(sentences(&important, 2).into_iter().chain(rows(ROW_LIMITS[0] + 1, ALTERNATIVE_ROWS_MAX)));
        steps.extend((3..=SENTENCES_PER_NOTE_MAX).flat_map(|count| sentences(&important, count)));
        steps.extend(sentences(&context, 1));
        steps
    }

    /// Returns the additions that show the first N rows of each table of `kind`. N is the number of rows that satisfy
    /// `is_counted`, up to the row limit.
    fn leading_rows(&self, kind: TableKind, is_counted: fn(&ViewRow) -> bool) -> impl Iterator<Item = ContentAddition> {
        let tables = self.tables.iter().enumerate().filter(move |(_, table)| table.kind == kind);
        tables.flat_map(move |(table, ViewTable { rows, .. })| {
            let count = rows.iter().filter(|row| is_counted(row)).count().min(ROW_LIMITS[1]);
            (1..=count).map(move |count| ContentAddition::Rows { table, count })
        })
    }

    /// Returns the indices of the notes with this importance. Notes with `is_pinned` come first. The other notes
    /// alternate between labels: the first note of every label comes before the second note of any label.
    fn notes_interleaved_by_label(&self, importance: Importance) -> Vec<usize> {
        let mut notes: Vec<usize> =
            (0..self.notes.len()).filter(|index| self.notes[*index].importance == importance).collect();
        notes.compact_sort_by_cached_key(|&index| {
            let has_same_label =
                |other: &&Note| other.importance == importance && other.heading == self.notes[index].heading;
            (!self.notes[index].is_pinned, self.notes[..index].iter().filter(has_same_label).count())
        });
        notes.truncate(NOTES_PER_IMPORTANCE_MAX);
        notes
    }
}

/// Renders the short summary without its closing line, for a result that is not complete yet.
pub fn brief_without_footer(view: &View, style: Style) -> String {
    let mut lines = view.brief_lines(style, None);
    lines.pop();
    lines.into_iter().map(|line| line + "\n").collect()
}

/// Renders the selected rows and sentences of a view as terminal lines.
struct SummaryRenderer<'a> {
    view: &'a View,
    style: Style,
    html_report_path: Option<&'a Path>,
}

impl SummaryRenderer<'_> {
    fn lines(&self, selection: &ShownContent) -> Vec<String> {
        let mut lines = self.headline_lines();
        let mut omitted = 0;
        for (table, &rows) in self.view.tables.iter().zip(&selection.rows) {
            if rows == 0 {
                omitted += 1;
            } else {
                lines.push(String::new());
                lines.extend(table_layout::render_table(table, rows, self.style));
            }
        }
        lines.push(String::new());
        let (mut caveats, mut previous) = (0, None);
        for (note, &sentences) in self.view.notes.iter().zip(&selection.sentences) {
            match (sentences, note.importance) {
                (0, Importance::Caveat) => caveats += note.warning_count,
                (0, _) => omitted += 1,
                _ => {
                    let is_repeated = previous.replace(&note.heading) == Some(&note.heading);
                    lines.extend(self.note_lines(note, sentences, is_repeated));
                }
            }
        }
        if caveats > 0 {
            let text = format!("{} not shown.", count_with_noun(caveats as u64, "more warning"));
            lines.extend(self.labeled_lines(Label::Warning.name(), Tone::Warning, &[text]));
        }
        lines.extend(self.footer_lines(omitted));
        lines
    }

    fn headline_lines(&self) -> Vec<String> {
        let word = self.view.verdict.map(|verdict| (verdict.word().to_uppercase(), verdict_tone(verdict)));
        let indent = word.as_ref().map_or(0, |(word, _)| word.len() + 2);
        let lines = wrap_and_shorten(&harmless(&self.view.headline), self.style.width - indent);
        let line = |(index, line): (usize, &String)| {
            let start = match &word {
                Some((word, tone)) if index == 0 => format!("{}  ", tone.paint(word, self.style.colour)),
                _ => " ".repeat(indent),
            };
            start + &Tone::Strong.paint(line, self.style.colour)
        };
        lines.iter().enumerate().map(line).collect()
    }

    fn note_lines(&self, note: &Note, sentences: usize, is_repeated: bool) -> Vec<String> {
        let (text, columns) = (harmless(&note.text), self.style.width - LABEL_WIDTH);
        let prefixes = sentence_format::sentence_prefixes(&text);
        let mut lines = match sentences.min(prefixes.len()) {
            _ if sentences == 1 && note.sentence_label == Some(Label::Fix) => shortest_form_of_fix(&prefixes, columns),
            1 => wrap_and_shorten(prefixes[0], columns),
            count => wrap_breaking_words(prefixes[count - 1], columns),
        };
        keep_set_flag_with_argument(&mut lines, columns);
        let is_caveat = note.importance == Importance::Caveat;
        let label = if is_repeated && !is_caveat { "" } else { &note.heading };
        self.labeled_lines(label, if is_caveat { Tone::Warning } else { Tone::Strong }, &lines)
    }

    fn labeled_lines(&self, label: &str, tone: Tone, lines: &[String]) -> Vec<String> {
        let label = truncate(&harmless(label), LABEL_WIDTH - 1);
        let line = |(index, line): (usize, &String)| match index {
            0 if !label.is_empty() => {
                format!("{}{}{line}", tone.paint(&label, self.style.colour), " ".repeat(LABEL_WIDTH - width(&label)))
            }
            _ => " ".repeat(LABEL_WIDTH) + line,
        };
        lines.iter().enumerate().map(line).collect()
    }

    /// Returns the closing lines: the path of the HTML report and the hint about `--verbose`, on one line if both fit.
    fn footer_lines(&self, omitted: usize) -> Vec<String> {
        let count =
            if omitted > 0 { format!(" ({})", count_with_noun(omitted as u64, "more item")) } else { String::new() };
        let more = format!("More: --verbose{count}");
        let dimmed_hint = Tone::Dim.paint(&more, self.style.colour);
        let Some(page) = self.html_report_path else { return vec![dimmed_hint] };
        let (mut path, columns) = (harmless(&page.to_string_lossy()), self.style.width - LABEL_WIDTH);
        if width(&path) > columns {
            path = format!("…{}", sentence_format::suffix_within_width(&path, columns - 1));
        }
        match width(&path) + 4 + width(&more) <= columns {
            true => self.labeled_lines("Report", Tone::Strong, &[format!("{path}    {dimmed_hint}")]),
            false => self.labeled_lines("Report", Tone::Strong, &[path, dimmed_hint]),
        }
    }
}

/// Wraps the first two sentences of a fix. The second states the drawback, and applying the fix without knowing the
/// drawback could be unsafe. If the two sentences are too long, the result is the first sentence and a notice to read
/// the rest. `prefixes` are the fix's [`sentence_format::sentence_prefixes`].
fn shortest_form_of_fix(prefixes: &[&str], columns: usize) -> Vec<String> {
    let whole = wrap_breaking_words(prefixes.get(1).unwrap_or(&prefixes[0]), columns);
    let mut abridged = wrap_breaking_words(prefixes[0], columns);
    if abridged.len() > SENTENCE_LINES_MAX {
        // The end of the sentence has the price, and says if the fix is not enough.
        let end = sentence_format::suffix_within_width(prefixes[0], columns - 2);
        abridged.truncate(SENTENCE_LINES_MAX - 1);
        abridged.push(format!("… {}", end.split_once(' ').map_or(end, |(_, whole_words)| whole_words)));
    }
    abridged.extend(wrap_breaking_words(ABRIDGED_FIX_NOTICE, columns));
    if whole.len() <= abridged.len().max(SENTENCE_LINES_MAX + 1) { whole } else { abridged }
}

/// Keeps `--set` on the same line as its argument. A `--set` at the end of a line moves to the next line if it fits
/// there.
fn keep_set_flag_with_argument(lines: &mut [String], columns: usize) {
    const FLAG: &str = " --set";
    for next in 1..lines.len() {
        if let Some(rest) = lines[next - 1].strip_suffix(FLAG).filter(|_| width(&lines[next]) + FLAG.len() <= columns) {
            lines[next - 1] = rest.to_owned();
            lines[next] = format!("--set {}", lines[next]);
        }
    }
}

/// Wraps one sentence. If the sentence needs too many lines, its last clauses are dropped. The text is cut within a
/// clause only if even the first clause is too long.
fn wrap_and_shorten(sentence: &str, columns: usize) -> Vec<String> {
    let limit = SENTENCE_WIDTH_MAX.div_ceil(columns).min(SENTENCE_LINES_MAX);
    let mut lines = wrap_breaking_words(sentence, columns);
    if lines.len() <= limit {
        return lines;
    }
    let prefixes = [sentence_format::sentence_prefixes(sentence), sentence_format::clause_prefixes(sentence)].concat();
    let wrapped = prefixes.into_iter().map(|prefix| wrap_breaking_words(&format!("{prefix} …"), columns));
    wrapped.filter(|lines| lines.len() <= limit).max_by_key(|lines| lines.concat().len()).unwrap_or_else(|| {
        lines.truncate(limit);
        lines[limit - 1] = truncate(&format!("{} …", lines[limit - 1]), columns);
        lines
    })
}
