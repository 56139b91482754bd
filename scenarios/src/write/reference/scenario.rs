//! Generates the reference page for the scenario format. Some TOML tables can appear under several keys. Such a table
//! is described once, and the other keys link to that description.

use super::escape_cell;
use crate::tables::format::{
    CHANGE_KINDS, COMMON_STEP_KEYS, FAULT_KINDS, IfAbsent, Key, SCENARIO, TIMING_KEYS, TableSchema, ValueType,
};
use sim_kernel::SortedMap;
use std::collections::VecDeque;

const INTRODUCTION: &str = "# Scenario files

This page lists every key of a scenario file. `ekssim reference scenario` prints it, and `ekssim schema` prints the same keys
as a JSON schema for editors. To learn how to write a scenario, see [Scenarios](../guides/scenarios.md).

A table that is allowed in several places is described once and linked from the others.

";
const TABLE_HEADER: &str = "| Key | Type | Default | Description |\n| --- | --- | --- | --- |\n";
/// The minimum number of keys that two tables must share for the page to list these keys only once. The later table's
/// section then links to the earlier section.
const SHARED_KEYS_MIN: usize = 4;

pub(super) fn render_page() -> String {
    let sections = Sections::of_scenario();
    let mut page = INTRODUCTION.to_owned();
    for index in 0..sections.list.len() {
        page += &sections.render_table(index);
    }
    page += "## Faults and changes\n\nEvery fault and change has a `kind`, the keys of that kind, and these keys. \
             Only the kinds that list `duration` accept it.\n\n";
    page += TABLE_HEADER;
    page.extend(TIMING_KEYS.iter().chain(COMMON_STEP_KEYS).map(|key| sections.render_row(key)));
    page + &sections.render_faults_or_changes("faults", FAULT_KINDS)
        + &sections.render_faults_or_changes("changes", CHANGE_KINDS)
}

/// The section of the page that describes one table of the scenario format. The title is the first key path at which
/// the table can appear, such as `[cluster]`.
struct Section {
    title: String,
    schema: &'static TableSchema,
}

/// The sections of the page, in order: one for each distinct table of the scenario format.
struct Sections {
    list: Vec<Section>,
    /// The section title of each table, keyed by the table's [`table_id`].
    titles: SortedMap<String, String>,
}

impl Sections {
    fn of_scenario() -> Sections {
        let mut sections = Sections { list: Vec::new(), titles: SortedMap::new() };
        let mut queue = VecDeque::from([("Top-level keys".to_owned(), String::new(), &SCENARIO)]);
        while let Some((title, path, schema)) = queue.pop_front() {
            if sections.titles.contains_key(&table_id(schema)) {
                continue;
            }
            sections.titles.insert(table_id(schema), title.clone());
            sections.list.push(Section { title, schema });
            for key in schema.keys.iter().rev() {
                let path = if path.is_empty() { key.name.to_owned() } else { format!("{path}.{}", key.name) };
                let nested = match key.kind {
                    ValueType::Table(schema) | ValueType::PathOrTable(schema) | ValueType::FlagOrTable(schema) => {
                        (format!("`[{path}]`"), path, schema)
                    }
                    ValueType::Tables(schema) => (format!("`[[{path}]]`"), path, schema),
                    _ => continue,
                };
                // A `[[variants]]` entry can contain the same tables as the scenario. Visit `variants` last, so that
                // each table is titled with a path such as `[cluster]` instead of `[variants.cluster]`.
                if key.name == "variants" { queue.push_back(nested) } else { queue.push_front(nested) }
            }
        }
        sections
    }

    fn render_table(&self, index: usize) -> String {
        let Section { title, schema } = &self.list[index];
        let mut specific: Vec<&Key> = schema.keys.iter().collect();
        let mut references = String::new();
        for earlier in &self.list[..index] {
            let rows: Vec<String> = earlier.schema.keys.iter().map(|key| self.render_row(key)).collect();
            let (shared, rest): (Vec<&Key>, Vec<&Key>) =
                specific.iter().partition(|key| rows.contains(&self.render_row(key)));
            if shared.len() >= SHARED_KEYS_MIN {
                let names: Vec<String> = shared.into_iter().map(name_with_alias).collect();
                references +=
                    &format!("It accepts these keys as in {}: {}.\n\n", heading_link(&earlier.title), names.join(", "));
                specific = rest;
            }
        }
        let rows: String = specific.into_iter().map(|key| self.render_row(key)).collect();
        let rows = if rows.is_empty() { rows } else { format!("{TABLE_HEADER}{rows}\n") };
        format!("## {title}\n\n{}\n\n{rows}{references}", schema.description)
    }

    /// Renders a section for a list of faults or changes, with a subsection for each kind and its keys.
    fn render_faults_or_changes(&self, list: &str, kinds: &[(&str, &TableSchema)]) -> String {
        let is_timing = |key: &&Key| TIMING_KEYS.iter().any(|timing| self.render_row(timing) == self.render_row(key));
        let mut text = format!("\n## `[[{list}]]`\n");
        for (name, schema) in kinds {
            let (timing, specific): (Vec<&Key>, Vec<&Key>) = schema.keys.iter().partition(is_timing);
            let timing: Vec<String> = timing.iter().map(|key| format!("`{}`", key.name)).collect();
            text += &format!("\n### `{name}`\n\n{}\n\n", schema.description);
            for key in specific {
                let default = match key.if_absent {
                    IfAbsent::Required => "Required".to_owned(),
                    _ => format!("Default: {}", default_text(key)),
                };
                text +=
                    &format!("- {} ({}): {} {default}.\n", name_with_alias(key), self.type_name(key), key.description);
            }
            text += &format!("- Timing: {}.\n", timing.join(", "));
        }
        text
    }

    fn render_row(&self, key: &Key) -> String {
        format!(
            "| {} | {} | {} | {} |\n",
            name_with_alias(key),
            self.type_name(key),
            escape_cell(&default_text(key)),
            escape_cell(key.description)
        )
    }

    fn type_name(&self, key: &Key) -> String {
        let section = |schema: &TableSchema| heading_link(&self.titles[&table_id(schema)]);
        match key.kind {
            ValueType::Text => "string".to_owned(),
            ValueType::Count(low, high) => format!("integer, {low} to {high}"),
            ValueType::Flag => "boolean".to_owned(),
            ValueType::Duration => "duration, such as `30m`".to_owned(),
            ValueType::Seconds => "seconds, such as `300`, or a duration".to_owned(),
            ValueType::Cpu => "CPU, such as `250m`".to_owned(),
            ValueType::Memory => "memory, such as `256Mi`".to_owned(),
            ValueType::Texts => "list of strings".to_owned(),
            ValueType::Zones => "list of strings, or integer".to_owned(),
            ValueType::TextMap => "table of strings".to_owned(),
            ValueType::IntegerMap => "table of integers".to_owned(),
            ValueType::OneOf(words) => words.iter().map(|word| format!("`{word}`")).collect::<Vec<_>>().join(", "),
            ValueType::Table(schema) => format!("table: {}", section(schema)),
            ValueType::Tables(schema) => format!("list of tables: {}", section(schema)),
            ValueType::TaggedTables(_) => format!("list of tables: {}", heading_link(&format!("`[[{}]]`", key.name))),
            ValueType::FlagOrTable(schema) => format!("boolean, or table: {}", section(schema)),
            ValueType::PathOrTable(schema) => format!("file path, or table: {}", section(schema)),
            ValueType::Parameters => "table of [parameters](parameters.md)".to_owned(),
            ValueType::Objectives => "table of [metrics](metrics.md) and targets".to_owned(),
        }
    }
}

/// Returns a string that identifies a table of the scenario format. A pointer to the `TableSchema` would not be a
/// reliable ID, because the compiler may duplicate or merge constants.
fn table_id(schema: &TableSchema) -> String {
    format!("{} {}", schema.description, schema.key_names().collect::<Vec<_>>().join(","))
}

fn name_with_alias(key: &Key) -> String {
    match key.alias {
        Some(alias) => format!("`{}` (alias `{alias}`)", key.name),
        None => format!("`{}`", key.name),
    }
}

fn default_text(key: &Key) -> String {
    match key.if_absent {
        IfAbsent::Required => "**required**".to_owned(),
        IfAbsent::Default(text) => format!("`{text}`"),
        IfAbsent::Derived(words) => words.to_owned(),
    }
}

/// Formats a link to a heading of this page, using GitHub's anchor for it.
fn heading_link(title: &str) -> String {
    let anchor = title.to_lowercase().replace(['`', '[', ']', '.'], "").replace(' ', "-");
    format!("[{title}](#{anchor})")
}
