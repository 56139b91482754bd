//! The frame of every page: the cluster, the verdict, a run's opening table, the picture, the findings, the actions and
//! the incidents, then the page's own evidence, and last the scope with the model's accuracy. Long lists are folded.

use super::render_template;
use crate::results::sentence_format::{capitalized, format_sentence};
use crate::results::short_answer::{Action, Remark, ShortAnswer, Table, TableRow, Topic, Weight};
use crate::results::study_result::{Detail, Row};
use crate::results::text::harmless;
use serde::Serialize;
use serde_json::{Value, json};
use sim_kernel::internal::CompactSort;

/// The number of entries that each list shows before it is unfolded.
const OPENING_ROWS_SHOWN: usize = 5;
const ROWS_SHOWN: usize = 8;
const PROBLEMS_SHOWN: usize = 5;
const REMARKS_SHOWN: usize = 5;
const CAVEATS_SHOWN: usize = 3;

/// What a page says about itself.
#[derive(Default, Serialize)]
pub(super) struct Page {
    pub title: String,
    /// The name of the scenario or of the command.
    pub subject: String,
    pub program: String,
    /// The cluster, with its Region and size.
    pub cluster: String,
    pub not_covered: Vec<String>,
    pub notes: Vec<String>,
    /// Whether the note on accuracy is about the capacity of the API, and not about outages.
    pub is_about_api_load: bool,
    pub seed: String,
    pub hashes: Vec<(&'static str, String)>,
    pub data_file: &'static str,
    pub command: String,
    /// The edits of each weakness, which take the place of the answer's actions.
    #[serde(skip)]
    pub fixes: Option<Table>,
}

/// Renders a page around `picture` and `evidence`, which are HTML. `script` runs after them.
pub(super) fn render(page: &Page, answer: &ShortAnswer, picture: &str, evidence: &str, script: &str) -> String {
    let data = json!({
        "page": sanitized(json!(page)),
        "answer": sanitized(answer_parts(answer, page.fixes.clone())),
        "style": concat!(include_str!("../../../templates/report.css"), include_str!("../../../templates/picture.css")),
        "picture": picture,
        "evidence": evidence,
        "script": format!("{}{script}", include_str!("../../../templates/layout.js")),
    });
    render_template("frame.html", include_str!("../../../templates/frame.html"), &data)
}

/// Replaces the control characters in every text.
pub(super) fn sanitized(value: Value) -> Value {
    match value {
        Value::String(text) => harmless(&text).into(),
        Value::Array(items) => items.into_iter().map(sanitized).collect(),
        Value::Object(fields) => fields.into_iter().map(|(name, field)| (name, sanitized(field))).collect(),
        other => other,
    }
}

fn answer_parts(answer: &ShortAnswer, fixes: Option<Table>) -> Value {
    let is_method = |remark: &Remark| matches!(remark.topic, Topic::Tested | Topic::Limits | Topic::Trust);
    let remarks = |belongs: &dyn Fn(&Remark) -> bool, limit| {
        let mut remarks: Vec<&Remark> = answer.remarks.iter().filter(|remark| belongs(remark)).collect();
        remarks.compact_sort_by_key(|remark| remark.topic);
        fold(remarks.into_iter().map(|remark| (remark.weight, describe(remark))).collect(), limit)
    };
    let is_finding = |it: &Remark| !(is_method(it) || it.topic.is_caveat() || it.topic.is_about_actions());
    let problems =
        answer.problems.iter().zip(1..).map(|(problem, number)| (Weight::Important, json!([number, problem])));
    let changes =
        answer.remarks.iter().filter(|it| (it.topic, it.weight) == (Topic::Change, Weight::Essential)).count();
    let mut tables = answer.tables.iter().peekable();
    let opening = tables.next_if(|it| it.noun == crate::answer::requests::ROW_NOUN);
    json!({
        "verdict": answer.verdict,
        "conclusion": answer.conclusion_text(),
        "input_files": answer.input_files,
        "input_hash": answer.input_hash.chars().take(12).collect::<String>(),
        "figures": answer.figures,
        "opening": opening.map(|it| table(it, OPENING_ROWS_SHOWN)),
        "tables": tables.map(|it| table(it, ROWS_SHOWN)).collect::<Value>(),
        "problems": fold(problems.collect(), PROBLEMS_SHOWN),
        "findings": remarks(&is_finding, REMARKS_SHOWN),
        "caveats": remarks(&|remark| remark.topic.is_caveat(), CAVEATS_SHOWN),
        "scope": answer.scope_text(),
        "actions": fixes.map(|it| table(&it, PROBLEMS_SHOWN)).or_else(|| Some(table(&actions_table(&answer.actions)?, ROWS_SHOWN))),
        "remainder": remarks(&|remark| remark.topic.is_about_actions(), REMARKS_SHOWN + changes),
        "next_command": answer.next_command,
        "next_note": answer.next_note,
        "incidents": answer.incidents.as_ref().map(|it| table(it, usize::MAX)),
        "method": answer.remarks.iter().filter(|remark| is_method(remark)).map(describe).collect::<Value>(),
    })
}

fn describe(remark: &Remark) -> Value {
    let subject = remark.problem.map_or_else(String::new, |index| format!("Problem {}: ", index.saturating_add(1)));
    json!({ "heading": remark.topic.heading(), "is_caveat": remark.topic.is_caveat(), "text": subject + &format_sentence(&remark.text) })
}

/// Splits a list into the `limit` entries that matter most and the others. Both parts keep their order.
fn fold(entries: Vec<(Weight, Value)>, limit: usize) -> Value {
    let mut ranked: Vec<usize> = (0..entries.len()).filter(|at| entries[*at].0 != Weight::Background).collect();
    ranked.compact_sort_by_key(|at| entries[*at].0);
    // Folding a single entry would save no space.
    ranked.truncate(if entries.len().saturating_sub(1) > limit { limit } else { entries.len() });
    ranked.compact_sort();
    let (shown, folded): (Vec<_>, Vec<_>) =
        entries.into_iter().enumerate().partition(|(at, _)| ranked.binary_search(at).is_ok());
    let [shown, folded] = [shown, folded].map(|part| part.into_iter().map(|(_, (_, entry))| entry).collect::<Value>());
    json!({ "shown": shown, "folded": folded })
}

fn table(table: &Table, limit: usize) -> Value {
    json!({
        "columns": table.columns,
        "note": table.note,
        "has_headings": table.has_headings(),
        "has_verdicts": table.rows.iter().any(|row| row.verdict.is_some()),
        "rows": fold(table.rows.iter().map(|row| (row.weight, json!(row))).collect(), limit),
    })
}

/// The edit comes before its weakness, because the first column is the title of a row.
pub(super) fn fixes_table(fixes: &Detail) -> Option<Table> {
    fn with_weakness<'t>(mut cells: impl Iterator<Item = &'t str>, weakness: &'t str) -> Vec<&'t str> {
        cells.next().into_iter().chain([weakness]).chain(cells).collect()
    }
    let row = |row: &Row| {
        let cells = with_weakness(row.cells.iter().map(|cell| cell.text.as_str()), &row.name);
        TableRow::new(None, Weight::Essential, cells.into_iter().map(str::to_owned).collect())
    };
    let headings = with_weakness(fixes.columns.iter().map(|it| it.heading.as_str()), "weakness");
    Table::new("change", &headings, 0..0, fixes.rows.iter().map(row).collect()).without_empty_columns()
}

fn actions_table(actions: &[Action]) -> Option<Table> {
    let row = |Action { text, protects, before, after, cost, check, .. }: &Action| {
        let cells = [&capitalized(text), protects, before, after, cost, &format_sentence(check)];
        TableRow::new(None, Weight::Essential, cells.map(String::clone).into())
    };
    let headings = ["change", "protects", "before", "with all changes", "cost", "what to check"];
    Table::new("change", &headings, 0..0, actions.iter().map(row).collect()).without_empty_columns()
}
