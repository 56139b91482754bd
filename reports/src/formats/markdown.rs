//! Renders a result as GitHub Flavored Markdown, for pull requests, wikis and job summaries.

use crate::answer::composition::Composition;
use crate::results::comparison::Comparison;
use crate::results::short_answer::Table;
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
        blocks.extend(answer_blocks(&self.view().0.compose()));
        blocks.push("### Details".to_owned());
        if let Some(Comparison { table, note, .. }) = Comparison::of(self) {
            let table = BorrowedTable { heading: &table.heading, columns: &table.columns, rows: &table.rows };
            blocks.extend([render_table(table), escape_markdown(&note)]);
        }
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

/// Renders the answer.
fn answer_blocks(answer: &Composition) -> Vec<String> {
    let verdict = answer.verdict.map_or_else(String::new, |verdict| format!("{}: ", verdict.word().to_uppercase()));
    let mut blocks = vec![format!("**{verdict}{}**", escape_markdown(&answer.headline))];
    if let Some(table) = &answer.table {
        blocks.extend([render_answer_table(table), escape_markdown(&table.note)]);
    }
    for part in &answer.parts {
        blocks.push(format!("**{}**", part.heading));
        let items = part.paragraphs.iter().map(|paragraph| match paragraph.number {
            Some(number) => format!("({number}) {}", paragraph.text),
            None => paragraph.text.clone(),
        });
        blocks.push(render_list(items));
    }
    let note = answer.next_note.as_ref().map_or_else(String::new, |note| format!(" {}", escape_markdown(note)));
    blocks.extend(answer.next_command.iter().map(|command| format!("Next:{note}\n\n    {}", harmless(command))));
    blocks
}

fn render_answer_table(table: &Table) -> String {
    let has_verdicts = table.rows.iter().any(|row| row.verdict.is_some());
    let line = |verdict: &str, mut cells: Vec<String>| {
        if has_verdicts {
            cells.insert(cells.len().min(1), verdict.to_owned());
        }
        format!("| {} |", cells.join(" | "))
    };
    let headings = table.columns.iter().map(|(heading, _)| escape_markdown(heading));
    let alignments = table.columns.iter().map(|(_, is_numeric)| if *is_numeric { "--:" } else { "---" }.to_owned());
    let mut lines = vec![line("verdict", headings.collect()), line("---", alignments.collect())];
    for row in &table.rows {
        let cells = (0..table.columns.len()).map(|column| escape_markdown(&row.text(column)));
        lines.push(line(row.verdict.map_or("", |verdict| verdict.word()), cells.collect()));
    }
    lines.join("\n")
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
