//! The frame of every page: the cluster, the answer and one picture. The further findings, the page's own evidence and
//! the scope follow, and are folded.

use super::render_template;
use crate::results::short_answer::{Place, ShortAnswer, Table, TableRow};
use crate::results::study_result::{Detail, Row};
use crate::results::text::harmless;
use serde::Serialize;
use serde_json::{Value, json};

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
    /// The edits of each weakness.
    pub fixes: Option<Table>,
}

/// Renders a page around `picture` and `evidence`, which are HTML. `script` runs after them.
pub(super) fn render(page: &Page, answer: &ShortAnswer, picture: &str, evidence: &str, script: &str) -> String {
    let data = json!({
        "page": sanitized(json!(page)),
        "answer": sanitized(json!(answer.compose())),
        "input_files": harmless(&answer.input_files),
        "input_hash": answer.input_hash.chars().take(12).collect::<String>(),
        "incidents": sanitized(json!(answer.incidents)),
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

/// The edit comes before its weakness, because the first column is the title of a row.
pub(super) fn fixes_table(fixes: &Detail) -> Option<Table> {
    fn with_weakness<'t>(mut cells: impl Iterator<Item = &'t str>, weakness: &'t str) -> Vec<&'t str> {
        cells.next().into_iter().chain([weakness]).chain(cells).collect()
    }
    let row = |row: &Row| {
        let cells = with_weakness(row.cells.iter().map(|cell| cell.text.as_str()), &row.name);
        TableRow::new(None, Place::Answer, cells.into_iter().map(str::to_owned).collect())
    };
    let headings = with_weakness(fixes.columns.iter().map(|it| it.heading.as_str()), "weakness");
    Table::new("change", &headings, 0..0, fixes.rows.iter().map(row).collect()).without_empty_columns()
}
