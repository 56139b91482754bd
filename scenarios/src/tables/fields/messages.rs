//! The wording of errors about unknown keys, unknown names and values of the wrong type.

use crate::tables::format::{Key, SCENARIO, ValueType};
use crate::tables::tree::Node;
use crate::text::problem::{did_you_mean, expected_found_message, nearest, quoted};
use crate::text::word_search::{SUGGESTIONS_MAX, related_names_hint};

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
pub(super) fn quoting_hint(kind: &ValueType, node: &Node) -> &'static str {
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
