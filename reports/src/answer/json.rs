//! An answer for programs.

use super::{Answer, Cell, Row};
use serde_json::{Map, Value, json};

impl Answer {
    /// The version of this form.
    const SCHEMA: u32 = 1;

    /// The answer as JSON: sentences and table, and what has a name of its own. `program` is the program's name and version.
    pub fn to_json(&self, program: &str) -> String {
        let sentence = |of: &super::Sentence| json!({"label": of.label, "text": of.text, "outcome": of.outcome});
        let mut all = Map::new();
        all.insert("schema".to_owned(), json!(Self::SCHEMA));
        all.insert("program".to_owned(), json!(program));
        all.insert("study".to_owned(), json!(self.study));
        all.insert("title".to_owned(), json!(self.title));
        all.insert("command".to_owned(), json!(self.command));
        all.insert("seed".to_owned(), json!(self.seed));
        all.insert("answer".to_owned(), self.sentences.iter().map(sentence).collect());
        all.extend(self.named.iter().map(|(name, value)| (name.clone(), value.clone())));
        all.insert("rows".to_owned(), self.rows.iter().map(|row| self.row(row)).collect());
        all.insert("notes".to_owned(), json!(self.notes));
        let text = serde_json::to_string_pretty(&Value::Object(all)).expect("an answer is plain data");
        text + "\n"
    }

    fn row(&self, row: &Row) -> Value {
        let cell = |cell: &Cell| json!({"text": cell.text, "value": cell.value, "interval": cell.interval, "outcome": cell.outcome});
        let cells = self.columns.iter().zip(&row.cells).map(|(column, of)| (column.name.clone(), cell(of)));
        let settings: Map<_, _> = row.settings.iter().map(|(path, value)| (path.clone(), json!(value))).collect();
        json!({"name": row.name, "settings": settings, "chosen": row.is_chosen, "why": row.why, "cells": cells.collect::<Map<_, _>>()})
    }
}
