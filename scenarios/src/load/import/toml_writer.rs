//! Prints scenario tables as conventional TOML: scalar keys first, then tables under their own headers.

use crate::tables::tree::{Entry, Item, Node};
use crate::text::source::needs_escape;
use std::fmt::Write;

/// Formats a table as TOML. Parsing the result with [`crate::tables::tree::parse`] gives the same table again.
pub(crate) fn to_toml(table: &Item) -> String {
    let mut text = String::new();
    if let Node::Table(entries) = &table.node {
        write_table(entries, "", &mut text);
    }
    text
}

/// Writes a table's keys and subtables. `path` is the prefix of the subtables' headers.
fn write_table(entries: &[Entry], path: &str, text: &mut String) {
    // Top-level tables always get a header.
    let has_header = |item: &Item| needs_header(item) || path.is_empty() && matches!(item.node, Node::Table(_));
    if path.ends_with(".operations.") {
        return write_operation(entries, text);
    }
    for entry in entries.iter().filter(|entry| !has_header(&entry.item)) {
        _ = writeln!(text, "{} = {}", format_key(&entry.key), format_inline(&entry.item.node));
    }
    for entry in entries.iter().filter(|entry| has_header(&entry.item)) {
        let path = format!("{path}{}", format_key(&entry.key));
        let below = format!("{path}.");
        match &entry.item.node {
            Node::Table(entries) => {
                // Omit the header of a table that contains only subtables.
                if entries.is_empty() || entries.iter().any(|entry| !self::needs_header(&entry.item)) {
                    _ = write!(text, "\n[{path}]\n");
                }
                write_table(entries, &below, text);
            }
            Node::List(items) => {
                for item in items {
                    _ = write!(text, "\n[[{path}]]\n");
                    if let Node::Table(entries) = &item.node {
                        write_table(entries, &below, text);
                    }
                }
            }
            _ => unreachable!("only tables and lists of them have headers"),
        }
    }
}

/// Writes an entry of the scenario's `operations`. Each step of the operation becomes an inline table, because a header
/// per step would be too verbose.
fn write_operation(entries: &[Entry], text: &mut String) {
    for entry in entries {
        let value = match &entry.item.node {
            Node::List(steps) => {
                steps.iter().fold("[\n".to_owned(), |list, step| list + "    " + &format_inline(&step.node) + ",\n")
                    + "]"
            }
            node => format_inline(node),
        };
        _ = writeln!(text, "{} = {value}", format_key(&entry.key));
    }
}

/// Whether a value is written under its own `[header]`. This is true for a list of tables, and for any table other than
/// a non-empty map of strings.
fn needs_header(item: &Item) -> bool {
    let is_table = |item: &Item| matches!(item.node, Node::Table(_));
    match &item.node {
        Node::List(items) => !items.is_empty() && items.iter().all(is_table),
        Node::Table(entries) => {
            entries.is_empty() || entries.iter().any(|entry| !matches!(entry.item.node, Node::Text(_)))
        }
        _ => false,
    }
}

/// Formats a value on a single line.
fn format_inline(node: &Node) -> String {
    match node {
        Node::Text(text) => quote_string(text),
        Node::Integer(number) | Node::Float(number) | Node::Date(number) => number.clone(),
        Node::Flag(flag) => flag.to_string(),
        Node::List(items) => {
            let items: Vec<String> = items.iter().map(|item| format_inline(&item.node)).collect();
            format!("[{}]", items.join(", "))
        }
        Node::Table(entries) => {
            let pairs =
                entries.iter().map(|entry| format!("{} = {}", format_key(&entry.key), format_inline(&entry.item.node)));
            format!("{{ {} }}", pairs.collect::<Vec<_>>().join(", "))
        }
    }
}

/// Formats a key, with quotes if TOML requires them.
fn format_key(name: &str) -> String {
    let is_bare = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    if !name.is_empty() && name.chars().all(is_bare) { name.to_owned() } else { quote_string(name) }
}

/// Formats a TOML basic string.
fn quote_string(text: &str) -> String {
    let mut quoted = String::from("\"");
    for letter in text.chars() {
        match letter {
            '"' | '\\' => quoted.extend(['\\', letter]),
            '\n' => quoted.push_str("\\n"),
            '\t' => quoted.push_str("\\t"),
            letter if needs_escape(letter) => _ = write!(quoted, "\\u{:04X}", u32::from(letter)),
            letter => quoted.push(letter),
        }
    }
    quoted.push('"');
    quoted
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tables::tree::parse;
    use proptest::prelude::*;

    /// Formats a tree without its line numbers, for comparison.
    fn format_without_line_numbers(item: &Item) -> String {
        match &item.node {
            Node::List(items) => {
                format!("[{}]", items.iter().map(format_without_line_numbers).collect::<Vec<_>>().join(","))
            }
            Node::Table(entries) => {
                let mut entries: Vec<String> = entries
                    .iter()
                    .map(|entry| format!("{:?}={}", entry.key, format_without_line_numbers(&entry.item)))
                    .collect();
                entries.sort();
                format!("{{{}}}", entries.join(","))
            }
            node => format!("{node:?}"),
        }
    }

    fn arbitrary_item() -> impl Strategy<Value = Item> {
        let to_item = |node| Item { line: Default::default(), node };
        let leaf = prop_oneof![
            any::<String>().prop_map(Node::Text),
            "[a-z\n\"'\\\\]{0,6}".prop_map(Node::Text),
            any::<u32>().prop_map(|number| Node::Integer(number.to_string())),
            any::<bool>().prop_map(Node::Flag),
        ];
        leaf.prop_map(to_item).prop_recursive(4, 40, 5, move |inner| {
            let entry = |(key, item): (String, Item)| Entry { key, line: Default::default(), item };
            let table = prop::collection::btree_map("[a-z. é]{0,4}", inner.clone(), 0..5);
            prop_oneof![
                prop::collection::vec(inner, 0..4).prop_map(Node::List),
                table.prop_map(move |table| Node::Table(table.into_iter().map(entry).collect())),
            ]
            .prop_map(to_item)
        })
    }

    proptest! {
        #[test]
        fn written_toml_round_trips(item in arbitrary_item()) {
            let node = Node::Table(vec![Entry { key: "x".to_owned(), line: Default::default(), item }]);
            let table = Item { line: Default::default(), node };
            let text = to_toml(&table);
            let read = parse(&text).map_err(|error| TestCaseError::fail(format!("{}\n{text}", error.message)))?;
            prop_assert_eq!(format_without_line_numbers(&read), format_without_line_numbers(&table), "{}", text);
        }
    }

    #[test]
    fn scenario_is_written_as_conventional_toml() {
        let text = "duration = \"1h\"\n\n[cluster]\nname = \"shop\"\n\n[[cluster.node_groups]]\nname = \"a\"\n\
            labels = { role = \"web\" }\n\n[[deployments]]\nname = \"web\"\nreplicas = 3\n";
        assert_eq!(to_toml(&parse(text).expect("TOML")), text);
    }
}
