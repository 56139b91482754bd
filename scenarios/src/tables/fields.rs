//! Validates a parsed TOML document against the scenario format. Validation reports every unknown key, missing key and
//! wrong type, and converts the valid values to typed fields.

use super::format::{COMMON_STEP_KEYS, IfAbsent, Key, SCENARIO, TableSchema, ValueType};
use super::terraform_addresses::TerraformAddresses;
use super::tree::{Entry, Item, Line, Node};
use crate::text::problem::{
    InputError, InputErrors, did_you_mean, expected_found_message, nearest, quoted, truncated_input,
};
use crate::text::quantity::parse_memory;
use crate::text::typed_quantity::{is_checked_bytes, kubernetes_memory, parse_typed_cpu};
use crate::text::word_search::{SUGGESTIONS_MAX, related_names_hint};
use sim_eks::quantity::{counted, parse_duration};
use sim_kernel::SimDuration;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Collects the errors of a scenario.
#[derive(Debug)]
pub(crate) struct Errors {
    /// The scenario's source files. The first is the scenario file itself.
    files: Vec<PathBuf>,
    addresses: Arc<TerraformAddresses>,
    collected: Vec<InputError>,
    /// The number of errors beyond [`ERRORS_MAX`], which are dropped.
    dropped_count: usize,
    /// The number of the eksctl file whose tables are part of the scenario.
    eksctl_file: Option<u32>,
}

/// The maximum number of errors that [`Errors`] keeps. The limit prevents malformed input from exhausting memory.
const ERRORS_MAX: usize = 100;

/// The maximum number of tables in a list. No real cluster needs more. Some checks compare every pair of tables, and
/// the limit keeps those checks fast.
const TABLES_MAX: usize = 10_000;

impl Errors {
    /// Creates an empty error collector. `files` lists the scenario file, followed by the other input files.
    ///
    /// # Panics
    /// If `files` is empty.
    pub fn new(files: &[PathBuf]) -> Errors {
        assert!(!files.is_empty(), "a scenario has at least one file");
        Errors {
            files: files.to_vec(),
            addresses: Arc::default(),
            collected: Vec::new(),
            dropped_count: 0,
            eksctl_file: None,
        }
    }

    /// Sets the Terraform resource addresses. An error in a Terraform plan then shows the resource's address instead of
    /// a line number.
    pub fn with_addresses(self, addresses: Option<&TerraformAddresses>) -> Errors {
        Errors { addresses: Arc::new(addresses.cloned().unwrap_or_default()), ..self }
    }

    /// Returns a new, empty error collector for the same files. Use the new collector for a trial read whose errors may
    /// be discarded.
    pub fn empty_copy(&self) -> Errors {
        Errors { addresses: Arc::clone(&self.addresses), eksctl_file: self.eksctl_file, ..Errors::new(&self.files) }
    }

    /// Adds the eksctl file to the sources, and returns its number.
    pub fn add_eksctl_file(&mut self, path: &Path) -> u32 {
        self.files.push(path.to_owned());
        *self.eksctl_file.insert(self.files.len() as u32 - 1)
    }

    /// Returns whether a value is from the eksctl file, whose reader has checked it under eksctl's own names.
    pub fn is_from_eksctl(&self, line: Line) -> bool {
        self.eksctl_file == Some(line.file)
    }

    pub fn first_problem(&self) -> Option<&str> {
        self.collected.first().map(|error| error.problem.as_str())
    }

    /// Adds an error. `line` is 0 for an error about the whole file, and `field` may be empty.
    pub fn add(&mut self, line: impl Into<Line>, field: impl Into<String>, problem: impl Into<String>) {
        let (line, field): (Line, String) = (line.into(), field.into());
        let (number, problem) = match self.addresses.describe(line, field.rsplit('.').next().unwrap_or_default()) {
            Some(address) => (0, format!("{} (in {address})", problem.into())),
            None => (line.number as usize, problem.into()),
        };
        let error = InputError::new(self.file_of(line), number, field, problem);
        let is_rendered = self.addresses.rendered_files.contains_key(&line.file);
        self.push_within_limit(if is_rendered { error.in_rendered_output() } else { error });
    }

    /// Adds an error from a source other than the scenario's files, such as `--set`.
    pub fn add_in_file(&mut self, file: &Path, line: usize, field: impl Into<String>, problem: impl Into<String>) {
        self.push_within_limit(InputError::new(file, line, field, problem));
    }

    /// Adds the errors that were found in another file, such as an eksctl file.
    pub fn merge(&mut self, others: InputErrors) {
        others.0.into_iter().for_each(|error| self.push_within_limit(error));
    }

    /// Adds the errors of the scenario variant `name`. Errors that the base scenario also has are skipped.
    pub fn merge_variant(&mut self, name: &str, variant_errors: Errors) {
        self.dropped_count += variant_errors.dropped_count;
        for error in variant_errors.collected {
            if !self.collected.contains(&error) {
                let problem = format!("{} (in the variant {})", error.problem, quoted(name));
                self.push_within_limit(InputError { problem, ..error });
            }
        }
    }

    /// Whether an error was reported for the field with this path, or for a field nested in it.
    pub fn has_error_under(&self, field: &str) -> bool {
        self.collected.iter().any(|error| error.field.starts_with(field))
    }

    /// Whether there are no errors.
    pub fn is_empty(&self) -> bool {
        self.collected.is_empty()
    }

    /// Returns the first error.
    pub fn first(&self) -> Option<&InputError> {
        self.collected.first()
    }

    /// Whether the collector already holds [`ERRORS_MAX`] errors. Further errors are dropped, so callers can skip
    /// computing "did you mean" hints.
    pub fn is_full(&self) -> bool {
        self.collected.len() >= ERRORS_MAX
    }

    fn push_within_limit(&mut self, error: InputError) {
        if self.is_full() { self.dropped_count += 1 } else { self.collected.push(error) }
    }

    /// Returns `value` if there are no errors, and the errors otherwise.
    pub fn into_result<T>(self, value: T) -> Result<T, InputErrors> {
        if self.collected.is_empty() {
            return Ok(value);
        }
        let mut errors = InputErrors::new(self.collected);
        if self.dropped_count > 0 {
            errors.0.push(InputError::new(
                &self.files[0],
                0,
                "",
                format!("and {}", counted(self.dropped_count, "more error")),
            ));
        }
        Err(errors)
    }

    /// Formats a source position, such as `web.yaml:12`.
    pub fn format_position(&self, line: Line) -> String {
        self.addresses.format_position(&base_name(self.file_of(line)), line)
    }

    fn file_of(&self, line: Line) -> &Path {
        &self.files[line.file as usize]
    }
}

/// Returns a file's name without the directory. The name appears in the plan's notes, and the plan must be the same on
/// every machine.
fn base_name(file: &Path) -> String {
    file.file_name().unwrap_or(file.as_os_str()).to_string_lossy().into_owned()
}

/// A validated TOML value, converted to the type that the scenario format declares for the key.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Value {
    Text(String),
    Count(u64),
    Flag(bool),
    Duration(SimDuration),
    Texts(Vec<LocatedText>),
    FlattenedEntries(Vec<FlattenedEntry>),
    Table(Fields),
    Tables(Vec<Fields>),
}

/// A string and its source position.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct LocatedText {
    pub line: Line,
    pub text: String,
}

/// A scalar value from a table with free-form keys, such as `parameters` or `labels`. Nested tables are flattened into
/// dotted paths.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct FlattenedEntry {
    pub line: Line,
    /// The value's key within the table. The keys of nested tables are joined by dots.
    pub path: String,
    /// The value as text.
    pub text: String,
}

/// The valid fields of one table.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Fields {
    /// The source line of the table.
    pub line: Line,
    /// The table's path, such as `cluster.node_groups[0]`. It is empty for the top-level table.
    pub path: String,
    /// The value of the `kind` key if the table is a fault or a change, and otherwise empty.
    pub kind: &'static str,
    values: Vec<(&'static str, Line, Value)>,
    /// Keys that were absent and got their default.
    defaulted_keys: Vec<&'static str>,
    /// Keys that have an invalid value, or are required but missing.
    invalid_keys: Vec<&'static str>,
    /// The keys that the user wrote under their alias instead of their main name, each with that alias. Error messages
    /// show the alias for these keys.
    aliased_keys: Vec<(&'static str, &'static str)>,
    /// The amounts of memory that were rounded up to 1Mi, as Kubernetes quantities.
    tiny_memory: Vec<(&'static str, String)>,
}

macro_rules! getter {
    ($(#[$doc:meta])+ $name:ident, $variant:ident, $type:ty) => {
        $(#[$doc])+
        pub fn $name(&self, key: &str) -> Option<&$type> {
            match self.value(key) {
                Some(Value::$variant(value)) => Some(value),
                _ => None,
            }
        }
    };
}

impl Fields {
    getter! {
        /// Returns the string at `key`.
        text, Text, String
    }
    getter! {
        /// Returns an integer value, or a quantity of CPU (millicores) or memory (MiB).
        count, Count, u64
    }
    getter! {
        /// Returns the boolean at `key`.
        flag, Flag, bool
    }
    getter! {
        /// Returns the duration at `key`.
        duration, Duration, SimDuration
    }
    getter! {
        /// Returns the list of strings at `key`.
        texts, Texts, Vec<LocatedText>
    }
    getter! {
        /// Returns the flattened entries of a table with free-form keys, such as `parameters` or `labels`.
        leaves, FlattenedEntries, Vec<FlattenedEntry>
    }
    getter! {
        /// Returns the subtable at `key`.
        table, Table, Fields
    }
    getter! {
        /// Returns the list of tables at `key`.
        tables, Tables, Vec<Fields>
    }

    /// Parses the string value of `key` as a signed integer. Reports an error if the string is not an integer.
    pub fn integer(&self, key: &str, errors: &mut Errors) -> Option<i32> {
        let text = self.text(key)?;
        let report =
            |_| errors.add(self.line_of(key), self.key_path(key), expected_found_message("an integer", quoted(text)));
        text.parse::<i32>().map_err(report).ok()
    }

    /// Whether the input sets the key, or an error was reported for the key. A key that only has its default value does
    /// not count.
    pub fn has(&self, key: &str) -> bool {
        self.value(key).is_some() && !self.defaulted_keys.contains(&key) || self.invalid_keys.contains(&key)
    }

    /// Returns a copy with only some keys. The others appear to be absent.
    pub fn only(&self, keys: &[&str]) -> Fields {
        let kept = |list: &[&'static str]| list.iter().copied().filter(|key| keys.contains(key)).collect();
        Fields {
            path: self.path.clone(),
            values: self.values.iter().filter(|(key, ..)| keys.contains(key)).cloned().collect(),
            defaulted_keys: kept(&self.defaulted_keys),
            invalid_keys: kept(&self.invalid_keys),
            aliased_keys: self.aliased_keys.iter().filter(|(key, _)| keys.contains(key)).copied().collect(),
            tiny_memory: self.tiny_memory.iter().filter(|(key, _)| keys.contains(key)).cloned().collect(),
            ..*self
        }
    }

    /// Whether the key is invalid, or required but missing. In both cases, an error has already been reported.
    pub fn is_invalid(&self, key: &str) -> bool {
        self.invalid_keys.contains(&key)
    }

    /// Returns the line of a key, or of the table if the key is absent.
    pub fn line_of(&self, key: &str) -> Line {
        self.values.iter().find(|(name, _, _)| *name == key).map_or(self.line, |(_, line, _)| *line)
    }

    /// Returns the full path of a key for error messages, using the name or alias that the user wrote.
    pub fn key_path(&self, key: &str) -> String {
        let key = self.aliased_keys.iter().find(|(name, _)| *name == key).map(|(_, alias)| *alias).unwrap_or(key);
        if self.path.is_empty() { key.to_owned() } else { format!("{}.{key}", self.path) }
    }

    /// Returns each key whose amount of memory was rounded up to 1Mi, with that amount. Those from manifests are left
    /// out, because their reader has checked them.
    pub fn tiny_memory(&self) -> &[(&'static str, String)] {
        &self.tiny_memory
    }

    /// Returns each table directly in this one, also those in lists, with its key.
    pub fn subtables(&self) -> Vec<(&'static str, &Fields)> {
        let mut all = Vec::new();
        for (key, _, value) in &self.values {
            match value {
                Value::Table(table) => all.push((*key, table)),
                Value::Tables(tables) => all.extend(tables.iter().map(|table| (*key, table))),
                _ => {}
            }
        }
        all
    }

    fn value(&self, key: &str) -> Option<&Value> {
        self.values.iter().find(|(name, _, _)| *name == key).map(|(_, _, value)| value)
    }
}

/// Validates a table against the keys that `schema` declares, and returns its valid fields.
pub(crate) fn validate_table(item: &Item, schema: &'static TableSchema, path: &str, errors: &mut Errors) -> Fields {
    validate_table_with_extra_keys(item, schema, &[], path, None, errors)
}

/// Validates a table that may have the keys of `schema` and the keys in `extra_keys`. `tag` names a key to skip because
/// the caller has already read that key, such as the `kind` of a fault.
fn validate_table_with_extra_keys(
    item: &Item,
    schema: &'static TableSchema,
    extra_keys: &'static [Key],
    path: &str,
    tag: Option<&str>,
    errors: &mut Errors,
) -> Fields {
    let keys = || schema.keys.iter().chain(extra_keys);
    let mut fields = Fields { line: item.line, path: path.to_owned(), ..Fields::default() };
    let Node::Table(entries) = &item.node else {
        errors.add(item.line, path, expected_found_message("a table", item.node.describe()));
        fields.invalid_keys.extend(schema.key_names());
        return fields;
    };
    for entry in entries.iter().filter(|entry| Some(entry.key.as_str()) != tag) {
        let field = fields.key_path(&truncated_input(&entry.key));
        let Some(key) = keys().find(|key| key.is_named(&entry.key)) else {
            let mut suggestion = None;
            let mut hint = String::new();
            if !errors.is_full() {
                suggestion = nearest(&entry.key, keys().flat_map(Key::name_and_alias));
                // The keys of a fault or change are described under its kind.
                let table = tag.and_then(|tag| item.text(tag)).unwrap_or(path);
                hint = unknown_key_hint(&entry.key, &Vec::from_iter(keys()), table);
            }
            errors.add(entry.line, field, format!("unknown key{hint}"));
            // Mark the suggested key as invalid, so that a misspelled required key is not also reported as missing.
            fields
                .invalid_keys
                .extend(keys().find(|key| suggestion.is_some_and(|name| key.is_named(name))).map(|key| key.name));
            continue;
        };
        if entry.key != key.name {
            if item.entry(key.name).is_some() {
                let problem = format!("is an alias of {}, which is also set; remove one of them", key.name);
                errors.add(entry.line, field, problem);
                continue;
            }
            fields.aliased_keys.extend(key.alias.map(|alias| (key.name, alias)));
        }
        let value = read_value(&entry.item, key, &field, errors);
        if let (ValueType::Memory, Some(Value::Count(1)), Node::Text(text)) = (key.kind, &value, &entry.item.node)
            && !is_checked_bytes(text)
        {
            fields.tiny_memory.push((key.name, kubernetes_memory(text)));
        }
        match value {
            Some(value) => fields.values.push((key.name, entry.line, value)),
            None => fields.invalid_keys.push(key.name),
        }
    }
    for key in keys() {
        if !fields.has(key.name) {
            apply_default(&mut fields, key, errors);
        }
    }
    fields
}

/// Applies the default of an absent key, or reports an error if the key is required.
fn apply_default(fields: &mut Fields, key: &'static Key, errors: &mut Errors) {
    match key.if_absent {
        IfAbsent::Derived(_) => {}
        IfAbsent::Required => {
            errors.add(
                fields.line,
                fields.key_path(key.name),
                format!("missing required key. {}", key.description.trim_end_matches('.')),
            );
            fields.invalid_keys.push(key.name);
        }
        IfAbsent::Default(text) => {
            let node = match key.kind {
                ValueType::Count(..) => Node::Integer(text.to_owned()),
                ValueType::Flag => Node::Flag(text == "true"),
                ValueType::Table(_) => Node::Table(Vec::new()),
                _ => Node::Text(text.to_owned()),
            };
            let item = Item { line: fields.line, node };
            let value = read_value(&item, key, key.name, errors).expect("a declared default is valid (tested)");
            fields.values.push((key.name, fields.line, value));
            fields.defaulted_keys.push(key.name);
        }
    }
}

/// Returns the end of the error about an unknown key of the table at `path`. It names at most three keys: the one that
/// is spelled almost alike, or else those whose names and descriptions have the words of `found`.
pub(crate) fn unknown_key_hint(found: &str, keys: &[&Key], path: &str) -> String {
    if let Some(name) = nearest(found, keys.iter().copied().flat_map(Key::name_and_alias)) {
        return format!("; did you mean {name}");
    }
    let described = Vec::from_iter(keys.iter().map(|key| (key.name, key.description)));
    if let Some(hint) = related_names_hint(found, &described) {
        return hint;
    }
    if (1..=SUGGESTIONS_MAX).contains(&keys.len()) {
        return format!("; expected one of {}", Vec::from_iter(keys.iter().map(|key| key.name)).join(", "));
    }
    // An index such as `[0]` is no part of the table's name.
    match String::from_iter(path.split(['[', ']']).step_by(2)) {
        table if table.is_empty() => "; `ekssim reference scenario` lists the keys".to_owned(),
        table => format!("; `ekssim explain {table}` lists the keys"),
    }
}

/// Like [`unknown_key_hint`], for a key at the top level of a file.
pub(crate) fn unknown_top_level_key_hint(found: &str) -> String {
    unknown_key_hint(found, &Vec::from_iter(SCENARIO.keys), "")
}

/// Converts a TOML value to the type that `key` declares. Reports an error and returns `None` if the value is invalid.
fn read_value(item: &Item, key: &Key, field: &str, errors: &mut Errors) -> Option<Value> {
    match (&key.kind, &item.node) {
        (ValueType::Zones, Node::Integer(_)) => {
            read_value(item, &Key { kind: ValueType::Count(2, 6), ..*key }, field, errors)
        }
        (ValueType::Texts | ValueType::Zones, Node::List(items)) => {
            read_string_list(items, field, errors).map(Value::Texts)
        }
        (ValueType::TextMap, Node::Table(entries)) => {
            read_string_map(entries, field, errors).map(Value::FlattenedEntries)
        }
        (ValueType::IntegerMap, Node::Table(entries)) => {
            read_integer_map(entries, field, errors).map(Value::FlattenedEntries)
        }
        (
            ValueType::Table(schema) | ValueType::PathOrTable(schema) | ValueType::FlagOrTable(schema),
            Node::Table(_),
        ) => Some(Value::Table(validate_table(item, schema, field, errors))),
        (ValueType::Tables(_) | ValueType::TaggedTables(_), Node::List(items)) if items.len() > TABLES_MAX => {
            errors.add(item.line, field, expected_found_message(format!("at most {TABLES_MAX} tables"), items.len()));
            None
        }
        (ValueType::Tables(schema), Node::List(items)) => {
            let tables = items.iter().enumerate();
            let tables = tables.map(|(index, item)| validate_table(item, schema, &format!("{field}[{index}]"), errors));
            Some(Value::Tables(tables.collect()))
        }
        (ValueType::TaggedTables(variants), Node::List(items)) => {
            let tables = items.iter().enumerate();
            let tables = tables
                .filter_map(|(index, item)| read_fault_or_change(item, variants, &format!("{field}[{index}]"), errors));
            Some(Value::Tables(tables.collect()))
        }
        (ValueType::Parameters | ValueType::Objectives, Node::Table(entries)) => {
            let mut leaves = Vec::new();
            flatten_entries(entries, "", &mut leaves, field, errors);
            Some(Value::FlattenedEntries(leaves))
        }
        (kind, node) => read_scalar(kind, node).map_err(|problem| errors.add(item.line, field, problem)).ok(),
    }
}

fn read_scalar(kind: &ValueType, node: &Node) -> Result<Value, String> {
    let found = |text: &str, valid: &str| expected_found_message(valid, quoted(text));
    match (kind, node) {
        (ValueType::Text | ValueType::PathOrTable(_), Node::Text(text)) => {
            normalize_whitespace(text).map(Value::Text).ok_or_else(|| found(text, "a non-empty string"))
        }
        (ValueType::Count(low, high), Node::Integer(number)) => {
            let count = number.replace('_', "").parse().ok().filter(|count| (*low..=*high).contains(count));
            count
                .map(Value::Count)
                .ok_or_else(|| expected_found_message(format!("{low} to {high}"), truncated_input(number)))
        }
        (ValueType::Flag | ValueType::FlagOrTable(_), Node::Flag(flag)) => Ok(Value::Flag(*flag)),
        (ValueType::Seconds, Node::Integer(number)) => {
            let seconds = parse_duration(&format!("{}s", number.replace('_', "")));
            seconds.map(Value::Duration).map_err(|_| expected_found_message(type_name(kind), truncated_input(number)))
        }
        (ValueType::Seconds, Node::Text(text)) => parse_duration(text)
            .map(Value::Duration)
            .map_err(|_| found(text, type_name(kind)) + quoting_hint(kind, node)),
        (ValueType::Duration, Node::Text(text)) => {
            parse_duration(text).map(Value::Duration).map_err(|description| found(text, &description))
        }
        (ValueType::Cpu, Node::Text(text) | Node::Integer(text) | Node::Float(text)) => {
            parse_typed_cpu(text).map(Value::Count).map_err(|description| found(text, &description))
        }
        (ValueType::Memory, Node::Text(text)) => parse_memory_with_unit(text).map(Value::Count),
        (ValueType::OneOf(words), Node::Text(text)) => {
            let known = words.iter().find(|word| *word == text);
            known
                .map(|word| Value::Text((*word).to_owned()))
                .ok_or_else(|| unknown_name_message(text, words.iter().copied()))
        }
        (kind, node) => Err(expected_found_message(type_name(kind), node.describe()) + quoting_hint(kind, node)),
    }
}

/// Trims a string and collapses its whitespace. Returns `None` if it is empty.
fn normalize_whitespace(text: &str) -> Option<String> {
    let words: Vec<&str> =
        text.split(|c: char| c.is_whitespace() || c.is_control()).filter(|word| !word.is_empty()).collect();
    (!words.is_empty()).then(|| words.join(" "))
}

/// Parses a memory quantity as MiB. A number without a unit means bytes. Such a number is rejected if it is at most 1
/// MiB, because the user probably forgot the unit.
fn parse_memory_with_unit(text: &str) -> Result<u64, String> {
    let mib = parse_memory(&kubernetes_memory(text)).map_err(|why| expected_found_message(why, quoted(text)))?;
    if mib == 1 && text.trim().parse::<u64>().is_ok() {
        return Err(format!("{} has no unit and means bytes; did you mean {}Mi", quoted(text), text.trim()));
    }
    Ok(mib)
}

/// Formats the error for an unknown name. The message suggests the most similar allowed name, or else lists all allowed
/// names.
pub(crate) fn unknown_name_message<'a>(found: &str, allowed: impl Iterator<Item = &'a str> + Clone) -> String {
    let hint = did_you_mean(found, allowed.clone());
    match allowed.collect::<Vec<_>>().as_slice() {
        _ if !hint.is_empty() => format!("unknown value {}{hint}", quoted(found)),
        [] => format!("unknown value {}; the scenario defines none", quoted(found)),
        [only] => expected_found_message(only, quoted(found)),
        names => expected_found_message(format!("one of {}", names.join(", ")), quoted(found)),
    }
}

/// Returns a hint if adding or removing quotes would make the value valid.
fn quoting_hint(kind: &ValueType, node: &Node) -> &'static str {
    match (kind, node) {
        (ValueType::Count(..) | ValueType::Seconds, Node::Text(text)) if text.parse::<u64>().is_ok() => {
            "; remove the quotes"
        }
        (ValueType::Flag, Node::Text(text)) if text.parse::<bool>().is_ok() => "; remove the quotes",
        (ValueType::Text, Node::Integer(_) | Node::Float(_) | Node::Flag(_) | Node::Date(_)) => "; put it in quotes",
        _ => "",
    }
}

pub(crate) fn type_name(kind: &ValueType) -> &'static str {
    match kind {
        ValueType::Text | ValueType::OneOf(_) => "a string",
        ValueType::Count(..) => "an integer",
        ValueType::Flag => "true or false",
        ValueType::Duration => "a duration such as \"30s\", \"8m30s\" or \"PT30M\"",
        ValueType::Seconds => "a number of seconds such as 300, or a duration such as \"5m\"",
        ValueType::Cpu => "a CPU quantity such as \"250m\" or 0.5",
        ValueType::Memory => "a memory quantity such as \"256Mi\" or \"2Gi\"",
        ValueType::Texts => "a list of strings such as [\"a\", \"b\"]",
        ValueType::Zones => "a list of strings such as [\"a\", \"b\"], or a number of zones",
        ValueType::TextMap => "a table of strings such as { role = \"web\" }",
        ValueType::IntegerMap => "a table of integers such as { private-eu-west-1a = 10 }",
        ValueType::Table(_) | ValueType::Parameters | ValueType::Objectives => "a table",
        ValueType::Tables(_) | ValueType::TaggedTables(_) => "a list of tables (headers in [[double brackets]])",
        ValueType::FlagOrTable(_) => "true, false or a table",
        ValueType::PathOrTable(_) => "the path of an eksctl file or a table",
    }
}

fn read_string_list(items: &[Item], field: &str, errors: &mut Errors) -> Option<Vec<LocatedText>> {
    let mut read = Vec::with_capacity(items.len());
    for (index, item) in items.iter().enumerate() {
        match &item.node {
            Node::Text(text) if normalize_whitespace(text).is_some() => {
                read.push(LocatedText { line: item.line, text: normalize_whitespace(text).unwrap_or_default() });
            }
            node => errors.add(
                item.line,
                format!("{field}[{index}]"),
                expected_found_message("a non-empty string", node.describe()),
            ),
        }
    }
    (read.len() == items.len()).then_some(read)
}

fn read_string_map(entries: &[Entry], field: &str, errors: &mut Errors) -> Option<Vec<FlattenedEntry>> {
    let mut leaves = Vec::with_capacity(entries.len());
    for entry in entries {
        match &entry.item.node {
            Node::Text(text) => {
                leaves.push(FlattenedEntry { line: entry.line, path: entry.key.clone(), text: text.clone() })
            }
            Node::Table(_) => errors.add(
                entry.line,
                format!("{field}.{}", truncated_input(&entry.key)),
                "expected a string, found a table; put quotes around a key that contains dots",
            ),
            node => {
                let problem =
                    expected_found_message("a string", node.describe()) + quoting_hint(&ValueType::Text, node);
                errors.add(entry.line, format!("{field}.{}", truncated_input(&entry.key)), problem);
            }
        }
    }
    (leaves.len() == entries.len()).then_some(leaves)
}

fn read_integer_map(entries: &[Entry], field: &str, errors: &mut Errors) -> Option<Vec<FlattenedEntry>> {
    let mut leaves = Vec::with_capacity(entries.len());
    for entry in entries {
        if let Node::Integer(number) = &entry.item.node {
            leaves.push(FlattenedEntry { line: entry.line, path: entry.key.clone(), text: number.replace('_', "") });
            continue;
        }
        let problem = expected_found_message("an integer", entry.item.node.describe());
        errors.add(entry.line, format!("{field}.{}", truncated_input(&entry.key)), problem);
    }
    (leaves.len() == entries.len()).then_some(leaves)
}

/// Reads a fault or change: a table whose `kind` key determines which other keys it accepts.
fn read_fault_or_change(
    item: &Item,
    variants: &'static [(&'static str, &'static TableSchema)],
    path: &str,
    errors: &mut Errors,
) -> Option<Fields> {
    let Node::Table(entries) = &item.node else {
        errors.add(item.line, path, expected_found_message("a table", item.node.describe()));
        return None;
    };
    let names = variants.iter().map(|(name, _)| *name);
    let Some(kind) = entries.iter().find(|entry| entry.key == "kind") else {
        let allowed = names.collect::<Vec<_>>().join(", ");
        errors.add(item.line, format!("{path}.kind"), format!("missing required key; expected one of {allowed}"));
        return None;
    };
    let Node::Text(word) = &kind.item.node else {
        let allowed = names.collect::<Vec<_>>().join(", ");
        let problem = expected_found_message(format!("one of {allowed}"), kind.item.node.describe());
        errors.add(kind.line, format!("{path}.kind"), problem);
        return None;
    };
    let Some((name, schema)) = variants.iter().find(|(name, _)| name == word) else {
        let advice = crate::tables::kind_hints::hint_for_invalid_kind(word)
            .map(|advice| format!("unknown value {}; {advice}", quoted(word)));
        errors.add(kind.line, format!("{path}.kind"), advice.unwrap_or_else(|| unknown_name_message(word, names)));
        return None;
    };
    let mut fields = validate_table_with_extra_keys(item, schema, COMMON_STEP_KEYS, path, Some("kind"), errors);
    fields.kind = name;
    Some(fields)
}

/// Flattens nested tables into scalar values with dotted paths. A list of strings becomes one comma-separated value.
fn flatten_entries(
    entries: &[Entry],
    prefix: &str,
    leaves: &mut Vec<FlattenedEntry>,
    field: &str,
    errors: &mut Errors,
) {
    for entry in entries {
        let path = if prefix.is_empty() { entry.key.clone() } else { format!("{prefix}.{}", entry.key) };
        let text = match &entry.item.node {
            Node::Table(entries) => {
                flatten_entries(entries, &path, leaves, field, errors);
                continue;
            }
            Node::Text(text) | Node::Date(text) => text.clone(),
            Node::Integer(number) | Node::Float(number) => number.replace('_', ""),
            Node::Flag(flag) => flag.to_string(),
            Node::List(items) => match read_string_list(items, &format!("{field}.{path}"), errors) {
                Some(texts) => texts.into_iter().map(|item| item.text).collect::<Vec<_>>().join(","),
                None => continue,
            },
        };
        leaves.push(FlattenedEntry { line: entry.line, path, text });
    }
}
