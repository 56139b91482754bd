//! Renders the result of `ekssim diff` as a pull request comment.

use super::markdown::escape_markdown;
use crate::answer::composition::Part;
use crate::results::study_result::BorrowedTable;
use crate::results::text::{harmless, truncate};
use crate::results::{Row, StudyResult};
use sim_study::VerdictStatus;

/// The invisible first line of the comment. A CI workflow searches for this line to find the comment that it posted
/// earlier.
const COMMENT_MARKER: &str = "<!-- ekssim-diff -->";
/// The maximum size of the comment in bytes. GitHub rejects comments over 65,536 characters, and this limit leaves
/// space for lines that a CI workflow appends.
const COMMENT_BYTES_MAX: usize = 60_000;
/// The maximum width of a table cell and of a sentence, in display columns.
const CELL_WIDTH_MAX: usize = 400;
const SENTENCE_WIDTH_MAX: usize = 1_000;
/// The maximum length of the command line, both in display columns and in characters.
const COMMAND_WIDTH_MAX: usize = 2_000;
/// The maximum number of table rows and of items per list. This limit is halved repeatedly if the comment is too long.
const LISTED_ITEMS_MAX: usize = 64;

/// Renders `Why`, `Do` and `Judged`, or their details.
fn render_parts(parts: &[Part], max_items: usize) -> Vec<String> {
    let mut blocks = Vec::new();
    for part in parts {
        blocks.push(format!("**{}**", part.heading));
        blocks.push(render_list(part.paragraphs.iter().map(|it| it.text.clone()).collect(), max_items));
    }
    blocks
}

impl StudyResult {
    /// Returns whether this is the result of `ekssim diff`.
    pub(crate) fn is_diff(&self) -> bool {
        self.study == "diff"
    }

    /// Renders the pull request comment: the answer, and everything else in a collapsed section.
    /// Lists are shortened until the comment fits GitHub's size limit.
    pub(super) fn to_pull_request_comment(&self) -> String {
        let mut max_items = LISTED_ITEMS_MAX;
        loop {
            let comment = self.render_comment(max_items);
            if comment.len() <= COMMENT_BYTES_MAX || max_items == 0 {
                return comment;
            }
            max_items /= 2;
        }
    }

    fn render_comment(&self, max_items: usize) -> String {
        let mark = match self.verdict {
            Some(VerdictStatus::Missed) => "✗ ",
            Some(VerdictStatus::Open) => "? ",
            Some(VerdictStatus::Met) => "✓ ",
            Some(VerdictStatus::Unknown) | None => "",
        };
        let answer = self.view().0.compose();
        let first = truncate_and_escape(&answer.headline, SENTENCE_WIDTH_MAX);
        let mut blocks = vec![COMMENT_MARKER.to_owned(), format!("**{mark}{first}**")];
        let table_ref = BorrowedTable { heading: &self.heading, columns: &self.columns, rows: &self.rows };
        blocks.extend([render_table(table_ref, max_items), render_list(table_ref.row_explanations(), max_items)]);
        blocks.extend(render_parts(&answer.parts, max_items));
        blocks.push("<details><summary>Details</summary>".to_owned());
        blocks.extend(render_parts(&answer.further_parts, max_items));
        for changes in self.details.iter().filter(|detail| !detail.rows.is_empty()) {
            blocks.push("Changes to the model:".to_owned());
            blocks.push(render_list(changes.rows.iter().map(|row| row.name.clone()).collect(), max_items));
        }
        blocks.extend(self.notes.iter().take(max_items).map(|note| truncate_and_escape(note, SENTENCE_WIDTH_MAX)));
        blocks.push(format!(
            "By {}, seed {}. To reproduce:",
            truncate_and_escape(&self.program, CELL_WIDTH_MAX),
            self.seed
        ));
        blocks.push(format!("    {}", sanitize_and_truncate(&self.command, COMMAND_WIDTH_MAX)));
        blocks.push("</details>".to_owned());
        blocks.retain(|block| !block.is_empty());
        blocks.join("\n\n") + "\n"
    }
}

fn render_table(table_ref: BorrowedTable<'_>, max_items: usize) -> String {
    let rows: Vec<&Row> = table_ref.summary_rows().collect();
    if rows.is_empty() {
        return String::new();
    }
    let has_text =
        |column: &usize| rows.iter().any(|row| row.cells.get(*column).is_some_and(|entry| !entry.text.is_empty()));
    let columns: Vec<usize> = (0..table_ref.columns.len()).filter(has_text).collect();
    let line = |name: &str, cell: &dyn Fn(usize) -> String| {
        let cells = std::iter::once(name.to_owned()).chain(columns.iter().map(|column| cell(*column)));
        format!("| {} |", cells.map(|cell| truncate_and_escape(&cell, CELL_WIDTH_MAX)).collect::<Vec<_>>().join(" | "))
    };
    let mut lines = vec![line(table_ref.heading, &|column| table_ref.columns[column].heading.clone())];
    lines.push(format!("|{}", " --- |".repeat(1 + columns.len())));
    let text = |row: &Row, column: usize| row.cells.get(column).map(|cell| cell.display_text()).unwrap_or_default();
    for (index, row) in rows.iter().enumerate().take(max_items) {
        // Do not repeat the previous row's cause, which can be a long resource address.
        let repeats_cause = |column: usize| {
            let cause = text(row, column);
            table_ref.columns[column].name == "cause"
                && !cause.is_empty()
                && index > 0
                && text(rows[index - 1], column) == cause
        };
        lines.push(line(&row.name, &|column| {
            if repeats_cause(column) { "as above".to_owned() } else { text(row, column) }
        }));
    }
    lines.extend((rows.len() > max_items).then(|| format!("\n{}.", describe_omitted_items(rows.len() - max_items))));
    lines.join("\n")
}

fn render_list(items: Vec<String>, max_items: usize) -> String {
    let shown = items.iter().take(max_items).map(|item| truncate_and_escape(item, SENTENCE_WIDTH_MAX));
    let rest = (items.len() > max_items).then(|| describe_omitted_items(items.len() - max_items));
    shown.chain(rest).map(|item| format!("- {item}")).collect::<Vec<_>>().join("\n")
}

fn describe_omitted_items(count: usize) -> String {
    format!("{count} more in the full report")
}

/// Shortens and escapes text for Markdown. Terraform resource addresses, such as `aws_eks_cluster.main`, become code
/// spans so that they stay readable and searchable.
fn truncate_and_escape(text: &str, columns: usize) -> String {
    let word = |(index, word): (usize, &str)| {
        let name = word.trim_end_matches([',', ';', ':', '.']);
        let is_plain =
            name.chars().all(|character| character.is_ascii_alphanumeric() || "._-[]\"/".contains(character));
        match is_plain && name.contains(['_', '[']) && !name.starts_with('[') {
            true => format!("`{name}`{}", &word[name.len()..]),
            // `escape_markdown` puts a backslash before a leading `+`, `-` or `=`. Remove that backslash here, because
            // these characters are Markdown syntax only at the start of a line.
            false if index > 0 && word.starts_with(['+', '-', '=']) => escape_markdown(word)[1..].to_owned(),
            false => escape_markdown(word),
        }
    };
    sanitize_and_truncate(text, columns).split_whitespace().enumerate().map(word).collect::<Vec<_>>().join(" ")
}

/// Replaces control characters and truncates `text` to `columns` display columns. It also limits the number of
/// characters, because zero-width characters take no columns.
fn sanitize_and_truncate(text: &str, columns: usize) -> String {
    truncate(&harmless(text), columns).chars().take(columns).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::results::{Cell, Column, Sentence};

    fn diff_result(name: &str, rows: usize) -> StudyResult {
        let row = |index| Row {
            name: format!("{name}{index}"),
            cells: vec![Cell::words(name)],
            why: Some(format!("{index}{name}")),
            ..Row::default()
        };
        StudyResult {
            study: "diff".to_owned(),
            command: name.to_owned(),
            sentences: vec![Sentence::answer(None, name); rows],
            columns: vec![Column::new("cause", "cause")],
            rows: (0..rows).map(row).collect(),
            notes: vec![name.to_owned(); rows],
            ..StudyResult::default()
        }
    }

    #[test]
    fn comment_fits_github_limit_with_long_names() {
        for name in ["@a".repeat(1_500), "\u{e0100}".repeat(3_000), "web".to_owned()] {
            let comment = diff_result(&name, 70).to_markdown();
            assert!(
                comment.len() <= COMMENT_BYTES_MAX
                    && comment.starts_with(COMMENT_MARKER)
                    && comment.ends_with("</details>\n")
            );
            assert!(comment.contains(" more in the full report"));
        }
    }

    #[test]
    fn repeated_cause_is_named_once() {
        let comment = diff_result("web", 2).to_markdown();
        assert!(comment.contains("| web0 | web |\n| web1 | as above |"), "{comment}");
    }

    #[test]
    fn names_cannot_inject_markup_links_or_mentions() {
        let shown = |name| truncate_and_escape(name, CELL_WIDTH_MAX);
        assert_eq!(shown("a.b_c[\"d\"]: gone"), "`a.b_c[\"d\"]`: gone");
        assert_eq!(shown("[a, b]"), "\\[a, b\\]");
        assert_eq!(shown("@team a`_|\n<b>"), "@&#8203;team a\\`\\_\\| \\<b\\>");
        assert_eq!(shown("[x](https://e.io) #12"), "\\[x\\](https:&#8203;//e.io) \\#&#8203;12");
    }
}
