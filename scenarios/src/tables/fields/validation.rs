//! Validates a parsed TOML document against the scenario format. Validation reports every unknown key, missing key and
//! wrong type, and converts the valid values to typed fields.

use super::messages::{quoting_hint, type_name, unknown_key_hint, unknown_name_message};
use super::{Errors, Fields, FlattenedEntry, LocatedText, Value};
use crate::tables::format::{COMMON_STEP_KEYS, IfAbsent, Key, TableSchema, ValueType};
use crate::tables::tree::{Entry, Item, Node};
use crate::text::problem::{expected_found_message, nearest, quoted, truncated_input};
use crate::text::quantity::parse_memory;
use crate::text::typed_quantity::{is_checked_bytes, kubernetes_memory, parse_typed_cpu};
use sim_eks::quantity::parse_duration;

/// The maximum number of tables in a list. No real cluster needs more. Some checks compare every pair of tables, and
/// the limit keeps those checks fast.
const TABLES_MAX: usize = 10_000;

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
pub(crate) fn normalize_whitespace(text: &str) -> Option<String> {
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
