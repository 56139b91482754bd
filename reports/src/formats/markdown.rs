//! Renders a result as GitHub Flavored Markdown, for pull requests, wikis and job summaries.

use crate::results::comparison::Comparison;
use crate::results::short_answer::{ShortAnswer, Topic, Weight};
use crate::results::study_result::BorrowedTable;
use crate::results::text::harmless;
use crate::results::{Row, StudyResult};

impl StudyResult {
    /// Renders the result as Markdown. The result of `ekssim diff` is formatted as a pull request comment.
    pub fn to_markdown(&self) -> String {
        if self.is_diff() {
            return self.to_pull_request_comment();
        }
        let mut blocks = vec![format!("## {}", escape_markdown(&self.title))];
        blocks.extend(answer_blocks(&self.view().0));
        if let Some(Comparison { table, note, .. }) = Comparison::of(self) {
            blocks.push(render_table(BorrowedTable {
                heading: &table.heading,
                columns: &table.columns,
                rows: &table.rows,
            }));
            blocks.push(escape_markdown(&note));
        }
        blocks.push("### Details".to_owned());
        blocks.push(render_list(self.sentences.iter().skip(1).map(|sentence| sentence.told())));
        for table_ref in self.for_display().tables().filter(|table_ref| table_ref.summary_rows().next().is_some()) {
            let row_remarks = |row: &Row| {
                table_ref.cell_explanations(row).iter().map(|text| format!("{}, {text}", row.name)).collect::<Vec<_>>()
            };
            blocks.push(render_table(table_ref));
            blocks.push(render_list(
                table_ref.row_explanations().into_iter().chain(table_ref.summary_rows().flat_map(row_remarks)),
            ));
        }
        blocks.extend(self.notes.iter().map(|note| escape_markdown(note)));
        blocks.push(format!("Simulated by {}, seed {}. To reproduce:", escape_markdown(&self.program), self.seed));
        blocks.push(format!("    {}", harmless(&self.command)));
        blocks.retain(|block| !block.is_empty());
        blocks.join("\n\n") + "\n"
    }
}

/// Renders the short answer. Its tables are left out, because the whole ones follow.
fn answer_blocks(answer: &ShortAnswer) -> Vec<String> {
    let verdict = answer.verdict.map_or_else(String::new, |verdict| format!("{}: ", verdict.word().to_uppercase()));
    let entries = |problem: Option<usize>, indent: &str| {
        let entries = answer.entries_of(problem, |_| true, |at| answer.remarks[at].weight < Weight::Useful);
        let item =
            |(topic, text): (Topic, String)| format!("{indent}- **{}** {}", topic.heading(), escape_markdown(&text));
        entries.into_iter().map(item).collect::<Vec<_>>().join("\n")
    };
    let mut blocks = vec![format!("**{verdict}{}**", escape_markdown(&answer.conclusion_text()))];
    for (index, problem) in answer.problems.iter().enumerate() {
        let [title, harm] = [&problem.heading(), &problem.harm].map(|text| escape_markdown(text));
        blocks.push(
            format!("{}. **{title}** {harm}.\n{}", index + 1, entries(Some(index), "    ")).trim_end().to_owned(),
        );
    }
    blocks.push(entries(None, ""));
    blocks.extend(answer.scope_text().map(|text| escape_markdown(&text)));
    let note = answer.next_note.as_ref().map_or_else(String::new, |note| format!(" {}", escape_markdown(note)));
    blocks.extend(answer.next_command.iter().map(|command| format!("Next:{note}\n\n    {}", harmless(command))));
    blocks
}

fn render_list(items: impl Iterator<Item = String>) -> String {
    items.map(|item| format!("- {}", escape_markdown(&item))).collect::<Vec<_>>().join("\n")
}

fn render_table(table_ref: BorrowedTable<'_>) -> String {
    let line = |name: &str, verdict: &str, cells: Vec<String>| {
        let verdict = if table_ref.has_verdicts() { format!(" {verdict} |") } else { String::new() };
        format!("| {name} |{verdict} {} |", cells.join(" | "))
    };
    let alignment = |column| if table_ref.is_text_column(column) { "---" } else { "--:" }.to_owned();
    let mut lines = vec![
        line(
            &escape_markdown(table_ref.heading),
            "verdict",
            table_ref.columns.iter().map(|column_info| escape_markdown(&column_info.heading)).collect(),
        ),
        line("---", "---", (0..table_ref.columns.len()).map(alignment).collect()),
    ];
    for row in table_ref.summary_rows() {
        let name =
            if row.is_chosen { format!("→ **{}**", escape_markdown(&row.name)) } else { escape_markdown(&row.name) };
        let verdict = row.outcome.map_or("", |outcome| outcome.word());
        lines.push(line(&name, verdict, row.cells.iter().map(|cell| escape_markdown(&cell.display_text())).collect()));
    }
    lines.join("\n")
}

/// Escapes text so that it cannot create emphasis, links, tags, formulas, lists, table cells, mentions or issue
/// references.
pub(super) fn escape_markdown(text: &str) -> String {
    let text = harmless(text);
    let text = text.trim();
    let mut escaped = String::with_capacity(text.len());
    for (at, c) in text.char_indices() {
        if "\\`*_[]<>|~&#$".contains(c) || at == 0 && "+-=".contains(c) {
            escaped.push('\\');
        }
        escaped.push(c);
        if triggers_autolink(&text[..at], c, &text[at + c.len_utf8()..]) {
            // A backslash does not stop GitHub from detecting a mention or link, so insert a zero-width space instead.
            escaped.push_str("&#8203;");
        }
    }
    escaped
}

/// Returns whether GitHub would turn the text around the character `c` into a link, as with `@name`, `#12`, `https://`
/// or `www.`.
fn triggers_autolink(before: &str, c: char, after: &str) -> bool {
    match c {
        '@' => after.starts_with(char::is_alphanumeric),
        '#' => after.starts_with(|next: char| next.is_ascii_digit()),
        ':' => after.starts_with("//"),
        'w' => before.ends_with("ww") && after.starts_with('.'),
        _ => false,
    }
}
