//! A YAML tree in which every node has a line number, and scalars keep their source text (`1.30` stays `1.30`).
//! Anchors, aliases and merge keys are resolved. A duplicate key is an error, as in eksctl.

mod difference;
mod typed_accessors;

use crate::text::problem::{InputError, InputErrors, copy_paste_hint};
use crate::text::source::limits::DOCUMENT_VALUES_MAX;
use granit_parser::{Event, Parser, ScalarStyle, Span};
use std::collections::BTreeMap;
use std::path::Path;
use typed_accessors::ImportState;
pub(crate) use typed_accessors::{IntOrPercent, ReadStatus, Redaction};

/// The maximum number of nodes in a file after alias expansion, which guards against alias bombs.
const NODES_MAX: usize = 200_000;
/// The bytes that anchors and aliases may copy, for each node that a text may have. An alias of a long string is one node.
const COPIED_BYTES_PER_NODE: usize = 128;
/// The maximum nesting depth after alias expansion. The limit keeps recursive functions from overflowing the stack.
const DEPTH_MAX: usize = 100;

const CLOUDFORMATION_TAGS: [&str; 8] =
    ["!Ref", "!Sub", "!GetAtt", "!Join", "!If", "!Select", "!ImportValue", "!FindInMap"];

/// A YAML value, and the 1-based number of the line on which it starts.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Node {
    pub line: usize,
    pub value: Value,
    mark: ImportState,
}

/// The content of a node.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Value {
    /// A scalar. `plain` is true if the scalar is unquoted. Only an unquoted scalar can be a number, a boolean or null.
    Scalar {
        text: String,
        plain: bool,
    },
    List(Vec<Node>),
    Map(Vec<Entry>),
}

/// An entry of a YAML mapping: a key and its value.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Entry {
    pub key: String,
    pub line: usize,
    pub node: Node,
}

impl Node {
    /// Creates a node that the importer has not read yet.
    pub fn new(line: usize, value: Value) -> Node {
        Node { line, value, mark: ImportState::default() }
    }

    /// Sets the line number of this node and all its descendants.
    pub fn set_line_recursively(&mut self, line: usize) {
        self.line = line;
        match &mut self.value {
            Value::Scalar { .. } => {}
            Value::List(items) => items.iter_mut().for_each(|item| item.set_line_recursively(line)),
            Value::Map(entries) => entries.iter_mut().for_each(|entry| {
                entry.line = line;
                entry.node.set_line_recursively(line);
            }),
        }
    }

    /// Whether the node is empty, `~` or `null`.
    pub fn is_null(&self) -> bool {
        matches!(&self.value, Value::Scalar { text, plain: true } if matches!(text.as_str(), "" | "~" | "null" | "Null" | "NULL"))
    }

    /// Returns the mapping entry for `key`, and marks its value as read by the importer. A null value counts as absent,
    /// as in eksctl.
    pub fn get(&self, key: &str) -> Option<&Entry> {
        let entry = self.entries_or_reject().iter().find(|entry| entry.key == key && !entry.node.is_null())?;
        entry.node.mark_read();
        Some(entry)
    }

    /// Returns the entries of a mapping, and marks their values as read by the importer. Returns an empty slice if the
    /// node is not a mapping.
    pub fn entries(&self) -> &[Entry] {
        let entries = self.entries_or_reject();
        entries.iter().for_each(|entry| entry.node.mark_read());
        entries
    }

    /// Returns the entries of a mapping. Unlike [`Node::entries`], does not mark any value as read or invalid.
    pub fn peek_entries(&self) -> &[Entry] {
        match &self.value {
            Value::Map(entries) => entries,
            _ => &[],
        }
    }

    /// Returns the items of a list, or none for any other value, which is not rejected.
    pub fn peek_items(&self) -> &[Node] {
        if let Value::List(items) = &self.value { items } else { &[] }
    }

    /// Returns the value for `key`, or `None` if the value is absent or null. Unlike [`Node::get`], does not mark the
    /// value as read.
    pub fn peek(&self, key: &str) -> Option<&Node> {
        self.peek_entries()
            .iter()
            .find(|entry| entry.key == key)
            .map(|entry| &entry.node)
            .filter(|node| !node.is_null())
    }

    fn entries_or_reject(&self) -> &[Entry] {
        if !matches!(self.value, Value::Map(_)) {
            self.reject_type("a mapping");
        }
        self.peek_entries()
    }

    /// Returns the non-null items of a list with their indices. Returns no items if the node is not a list.
    pub fn items(&self) -> impl Iterator<Item = (usize, &Node)> {
        let items: &[Node] = match &self.value {
            Value::List(items) => items,
            _ => {
                self.reject_type("a list");
                &[]
            }
        };
        items.iter().enumerate().filter(|(_, item)| !item.is_null())
    }

    /// Returns the text of a non-null scalar.
    pub fn text(&self) -> Option<&str> {
        match &self.value {
            Value::Scalar { text, .. } if !self.is_null() => Some(text),
            _ => None,
        }
    }

    /// Converts a scalar to a string as eksctl does. For example, an unquoted `yes` is a YAML boolean, so the result is
    /// `"true"`.
    pub fn as_string(&self) -> String {
        match self.boolean() {
            Some(truth) => truth.to_string(),
            None => self.text().unwrap_or_default().to_owned(),
        }
    }

    /// Parses a boolean in any YAML 1.1 spelling, as eksctl does.
    pub fn boolean(&self) -> Option<bool> {
        let Value::Scalar { text, plain: true } = &self.value else { return None };
        match text.as_str() {
            "true" | "True" | "TRUE" | "yes" | "Yes" | "YES" | "on" | "On" | "ON" | "y" | "Y" => Some(true),
            "false" | "False" | "FALSE" | "no" | "No" | "NO" | "off" | "Off" | "OFF" | "n" | "N" => Some(false),
            _ => None,
        }
    }

    /// Parses an unquoted integer in any YAML 1.1 spelling, as eksctl does: `1_000`, `0x10`, `0b11`, `0o17`, `017`
    /// (octal), and also `2.0` and `2e3`.
    pub fn integer(&self) -> Option<i64> {
        let Value::Scalar { text, plain: true } = &self.value else { return None };
        let plain = text.replace('_', "");
        let (sign, digits) = match plain.strip_prefix('-') {
            Some(digits) => (-1, digits),
            None => (1, plain.strip_prefix('+').unwrap_or(&plain)),
        };
        let radices = [("0x", 16), ("0b", 2), ("0o", 8), ("0", 8)];
        let in_radix = |(prefix, radix): &(&str, u32)| {
            let digits = digits.strip_prefix(*prefix).filter(|digits| !digits.starts_with(['+', '-']))?;
            i64::from_str_radix(digits, *radix).ok()
        };
        let whole = digits.starts_with(|c: char| c.is_ascii_digit()).then(|| {
            let prefixed = radices.iter().find_map(in_radix);
            prefixed.or_else(|| digits.parse().ok()).or_else(|| parse_float_as_integer(digits))
        });
        whole.flatten().map(|number| sign * number)
    }

    /// Parses an unquoted number.
    pub fn number(&self) -> Option<f64> {
        let Value::Scalar { text, plain: true } = &self.value else { return None };
        text.parse().ok().filter(|number: &f64| number.is_finite())
    }

    /// Formats the value for an error message, for example as `a list` or `"two"`.
    pub fn describe_value(&self) -> String {
        match &self.value {
            _ if self.is_null() => "nothing".to_owned(),
            Value::Scalar { text, plain: true } => truncate_for_message(text),
            Value::Scalar { text, .. } => format!("\"{}\"", truncate_for_message(text)),
            Value::List(_) => "a list".to_owned(),
            Value::Map(_) => "a mapping".to_owned(),
        }
    }

    /// Formats the value like [`Node::describe_value`], but replaces any scalar with the words `plain text`, because
    /// the scalar may be a secret.
    pub fn describe_redacted(&self) -> String {
        if self.text().is_some() { "plain text".to_owned() } else { self.describe_value() }
    }
}

/// Parses a whole number in floating-point notation, such as `2.0` or `2e3`. Returns `None` if the number is too large
/// for an `f64` to hold exactly.
fn parse_float_as_integer(text: &str) -> Option<i64> {
    let number = text.parse::<f64>().ok()?;
    (number.fract() == 0.0 && number.abs() < 9e15).then_some(number as i64)
}

/// Truncates a text to its first line and at most 60 characters.
pub(crate) fn truncate_for_message(text: &str) -> String {
    let line = text.lines().next().unwrap_or_default();
    if line.len() == text.len() && line.chars().count() <= 60 {
        return line.to_owned();
    }
    let start: String = line.chars().take(57).collect();
    format!("{start}...")
}

/// The non-empty documents of a file, and an error for every duplicate key.
pub(crate) struct Documents {
    pub roots: Vec<Node>,
    pub duplicate_keys: Vec<InputError>,
}

/// Parses all YAML documents in `text`.
///
/// # Errors
/// Fails at the first syntax error, or at the first YAML construct that eksctl does not support.
pub(crate) fn parse_documents(file: &Path, text: &str) -> Result<Documents, InputErrors> {
    Ok(read(text, TreeBuilder::new(file, 0, NODES_MAX))?)
}

/// Parses a part of a YAML file. `lines_before` is the number of lines that precede `text` in the file.
///
/// For a long text, the limit on the number of nodes grows to the text's length in bytes, up to the limit of a document.
/// Any YAML tag is accepted, because kubectl, Helm and Kustomize ignore unknown tags.
///
/// # Errors
/// Fails on the first syntax error.
pub(crate) fn parse_fragment(file: &Path, text: &str, lines_before: usize) -> Result<Documents, InputError> {
    let nodes_max = text.len().clamp(NODES_MAX, DOCUMENT_VALUES_MAX);
    read(text, TreeBuilder { accepts_any_tag: true, ..TreeBuilder::new(file, lines_before, nodes_max) })
}

/// Like [`parse_fragment`], for one of many items that are in memory at once. Each gets only its share of the nodes.
///
/// # Errors
/// Fails on the first syntax error.
pub(crate) fn parse_list_item(file: &Path, text: &str, lines_before: usize) -> Result<Documents, InputError> {
    let nodes_max = (text.len() + 1).min(DOCUMENT_VALUES_MAX);
    read(text, TreeBuilder { accepts_any_tag: true, ..TreeBuilder::new(file, lines_before, nodes_max) })
}

fn read(text: &str, mut builder: TreeBuilder<'_>) -> Result<Documents, InputError> {
    let mut options = granit_parser::Options::default();
    options.set_emit_comments(false);
    for event in Parser::new_from_str_with_options(text, options) {
        let (event, span) = event.map_err(|error| builder.syntax_error(text, error.marker().line(), &error.info()))?;
        builder.on_event(event, span)?;
    }
    Ok(Documents { roots: builder.roots, duplicate_keys: builder.duplicate_keys })
}

/// Returns the first template expression (`{{ ... }}` or `{% ... %}`) in a line, for use in an error message. The
/// expression is cut off at its first string literal. The literal and the rest of the line are omitted, because they
/// may contain a Secret's value.
pub(crate) fn find_template_expression(line: &str) -> Option<String> {
    [("{{", "}}"), ("{%", "%}")].into_iter().find_map(|(open, close)| {
        let rest = &line[line.find(open)?..];
        let expression = &rest[..rest.find(close)? + close.len()];
        Some(match expression.split_once(['"', '\'', '`']) {
            Some((start, _)) => format!("{start}... {close}"),
            None => expression.to_owned(),
        })
    })
}

/// A list or mapping that is being parsed.
struct PartialCollection {
    line: usize,
    anchor: usize,
    /// The nesting depth of the deepest item.
    height: usize,
    items: CollectionItems,
}

enum CollectionItems {
    List(Vec<Node>),
    Map(PartialMapping),
}

/// A mapping that is being parsed.
#[derive(Default)]
struct PartialMapping {
    entries: Vec<Entry>,
    /// The line number of each key.
    key_lines: BTreeMap<String, usize>,
    /// The entries from merge keys (`<<`).
    merged_entries: Vec<Entry>,
    /// The key that has been parsed but still lacks its value, and the key's line number.
    pending_key: Option<(String, usize)>,
}

/// A node that has a YAML anchor (`&name`). Also holds the size and nesting depth of the node's subtree.
struct AnchoredNode {
    node: Node,
    node_count: usize,
    bytes: usize,
    height: usize,
}

struct TreeBuilder<'a> {
    file: &'a Path,
    lines_before: usize,
    nodes_max: usize,
    accepts_any_tag: bool,
    collection_stack: Vec<PartialCollection>,
    anchors: BTreeMap<usize, AnchoredNode>,
    node_count: usize,
    copied_bytes: usize,
    roots: Vec<Node>,
    duplicate_keys: Vec<InputError>,
}

impl<'a> TreeBuilder<'a> {
    fn new(file: &'a Path, lines_before: usize, nodes_max: usize) -> Self {
        let (open, roots, duplicate_keys) = (Vec::new(), Vec::new(), Vec::new());
        TreeBuilder {
            file,
            lines_before,
            nodes_max,
            accepts_any_tag: false,
            collection_stack: open,
            anchors: BTreeMap::new(),
            node_count: 0,
            copied_bytes: 0,
            roots,
            duplicate_keys,
        }
    }

    /// Converts a syntax error of the YAML parser to an `InputError`. `line` is the 1-based line number within `text`.
    fn syntax_error(&self, text: &str, line: usize, reason: &str) -> InputError {
        let at = line.max(1) - 1;
        let source = text.lines().nth(at).unwrap_or_default();
        let line = at + 1 + self.lines_before;
        if let Some(expression) = find_template_expression(source) {
            let found = truncate_for_message(&expression);
            return self.error(line, format!("found the template expression {found}; render the template first"));
        }
        // Also check the previous line, because the parser may report an invalid key one line late.
        let mut sources = text.lines().skip(at.saturating_sub(1)).take(2);
        let hint = match source.trim_start_matches(' ').starts_with('\t') {
            true => "; this line starts with a tab, but YAML is indented with spaces",
            false => {
                sources.find_map(|line| Some(copy_paste_hint(line)).filter(|hint| !hint.is_empty())).unwrap_or_default()
            }
        };
        self.error(line, format!("invalid YAML: {reason}{hint}"))
    }

    fn on_event(&mut self, event: Event<'_>, span: Span) -> Result<(), InputError> {
        let line = span.start.line() + self.lines_before;
        match event {
            Event::Scalar { value: text, style, anchor_id: anchor, tag, .. } => {
                let tagged = tag.as_ref().map(|tag| self.check_tag(tag, line)).transpose()?;
                let plain = matches!(style, ScalarStyle::Plain { .. }) && tagged != Some(TagType::String);
                let node = Node::new(line, Value::Scalar { text: text.into_owned(), plain });
                self.finish_node(node, anchor, 0)
            }
            Event::SequenceStart { anchor_id: anchor, tag, .. } => {
                tag.as_ref().map(|tag| self.check_tag(tag, line)).transpose()?;
                self.begin_collection(line, anchor, CollectionItems::List(Vec::new()))
            }
            Event::MappingStart { anchor_id: anchor, tag, .. } => {
                tag.as_ref().map(|tag| self.check_tag(tag, line)).transpose()?;
                self.begin_collection(line, anchor, CollectionItems::Map(PartialMapping::default()))
            }
            Event::SequenceEnd { .. } | Event::MappingEnd { .. } => {
                let open = self.collection_stack.pop().expect("the parser balances start and end events");
                let value = match open.items {
                    CollectionItems::List(items) => Value::List(items),
                    CollectionItems::Map(map) => Value::Map(map.into_entries()),
                };
                self.finish_node(Node::new(open.line, value), open.anchor, open.height + 1)
            }
            Event::Alias { anchor_id, .. } => self.expand_alias(anchor_id, line),
            Event::DocumentEnd { .. } => {
                self.anchors.clear();
                Ok(())
            }
            _ => Ok(()),
        }
    }

    fn begin_collection(&mut self, line: usize, anchor: usize, items: CollectionItems) -> Result<(), InputError> {
        if self.collection_stack.len() >= DEPTH_MAX {
            return Err(self.error(line, format!("nested more than {DEPTH_MAX} levels deep")));
        }
        self.collection_stack.push(PartialCollection { line, anchor, height: 0, items });
        Ok(())
    }

    fn expand_alias(&mut self, anchor: usize, line: usize) -> Result<(), InputError> {
        let Some(anchored) = self.anchors.get(&anchor) else {
            return Err(self.error(line, "the alias refers to an anchor that contains it".to_owned()));
        };
        let (nodes, bytes, height) = (anchored.node_count, anchored.bytes, anchored.height);
        if self.node_count + nodes > self.nodes_max {
            return Err(self.error(line, format!("the aliases expand to more than {} values", self.nodes_max)));
        }
        if self.collection_stack.len() + height > DEPTH_MAX {
            return Err(self.error(line, format!("nested more than {DEPTH_MAX} levels deep")));
        }
        let node = anchored.node.clone();
        self.node_count += nodes;
        self.count_copy(bytes, line)?;
        self.add_to_parent(node, height, line)
    }

    fn count_copy(&mut self, bytes: usize, line: usize) -> Result<(), InputError> {
        self.copied_bytes += bytes;
        let bytes_max = self.nodes_max * COPIED_BYTES_PER_NODE;
        if self.copied_bytes > bytes_max {
            return Err(self.error(line, format!("the aliases expand to more than {} kB", bytes_max / 1000)));
        }
        Ok(())
    }

    /// Adds a fully parsed node to its parent. If the node has a YAML anchor, also stores a copy for later aliases.
    fn finish_node(&mut self, node: Node, anchor: usize, height: usize) -> Result<(), InputError> {
        self.node_count += 1;
        if self.node_count > self.nodes_max {
            return Err(self.error(node.line, format!("the file has more than {} values", self.nodes_max)));
        }
        let line = node.line;
        if anchor > 0 {
            let bytes = count_bytes(&node);
            self.count_copy(bytes, line)?;
            let kept = AnchoredNode { node: node.clone(), node_count: count_nodes(&node), bytes, height };
            self.anchors.insert(anchor, kept);
        }
        self.add_to_parent(node, height, line)
    }

    fn add_to_parent(&mut self, node: Node, height: usize, line: usize) -> Result<(), InputError> {
        let Some(open) = self.collection_stack.last_mut() else {
            if !node.is_null() {
                self.roots.push(node);
            }
            return Ok(());
        };
        open.height = open.height.max(height);
        match &mut open.items {
            CollectionItems::List(items) => items.push(node),
            CollectionItems::Map(map) => match map.pending_key.take() {
                None => {
                    let Value::Scalar { text, .. } = node.value else { return Err(self.non_scalar_key_error(line)) };
                    map.pending_key = Some((text, line));
                }
                Some((name, _)) if name == "<<" => map.merge(node),
                Some((key, line)) => {
                    if let Some(earlier) = map.key_lines.insert(key.clone(), line) {
                        let problem = format!("duplicate key, first defined on line {earlier}");
                        self.duplicate_keys.push(InputError::new(self.file, line, key.as_str(), problem));
                        map.entries.retain(|entry| entry.key != key);
                    }
                    map.entries.push(Entry { key, line, node });
                }
            },
        }
        Ok(())
    }

    fn check_tag(&self, tag: &granit_parser::Tag, line: usize) -> Result<TagType, InputError> {
        match tag.core_suffix() {
            Some("str") => Ok(TagType::String),
            Some(_) => Ok(TagType::Other),
            None if self.accepts_any_tag || tag.suffix().is_empty() => Ok(TagType::String),
            None => {
                // The error quotes only well-known tags. Any other apparent tag could be an unquoted password that
                // begins with `!`.
                let tag_text = tag.original().to_string();
                let is_known = CLOUDFORMATION_TAGS.contains(&tag_text.as_str());
                let found = if is_known { format!("the tag {tag_text}") } else { "a tag (starting with !)".to_owned() };
                Err(self.error(line, format!("found {found}; YAML tags are not supported, so write the value itself")))
            }
        }
    }

    fn non_scalar_key_error(&self, line: usize) -> InputError {
        let problem = "expected a key name, found a mapping or list; check for an unrendered {{ }} placeholder";
        self.error(line, problem.to_owned())
    }

    fn error(&self, line: usize, problem: String) -> InputError {
        InputError::new(self.file, line, "", problem)
    }
}

/// The type that a YAML tag, such as `!!str`, assigns to a scalar.
#[derive(Clone, Copy, PartialEq)]
enum TagType {
    String,
    Other,
}

/// Counts the nodes of a tree.
fn count_nodes(node: &Node) -> usize {
    match &node.value {
        Value::Scalar { .. } => 1,
        Value::List(items) => 1 + items.iter().map(count_nodes).sum::<usize>(),
        Value::Map(entries) => 1 + entries.iter().map(|entry| count_nodes(&entry.node)).sum::<usize>(),
    }
}

/// Returns about how much memory a tree takes.
fn count_bytes(node: &Node) -> usize {
    let inner = match &node.value {
        Value::Scalar { text, .. } => text.len(),
        Value::List(items) => items.iter().map(count_bytes).sum(),
        Value::Map(entries) => entries.iter().map(|entry| entry.key.len() + count_bytes(&entry.node)).sum(),
    };
    size_of::<Node>() + inner
}

impl PartialMapping {
    /// Adds the entries that a merge key (`<<`) refers to. `node` is the merge key's value: a mapping or a list of
    /// mappings.
    fn merge(&mut self, node: Node) {
        let maps = match node.value {
            Value::List(items) => items,
            _ => vec![node],
        };
        for map in maps {
            if let Value::Map(entries) = map.value {
                self.merged_entries.extend(entries);
            }
        }
    }

    /// Returns the mapping's own entries, followed by the entries from merge keys (`<<`). If a key occurs more than
    /// once, the first entry is kept.
    fn into_entries(mut self) -> Vec<Entry> {
        for entry in self.merged_entries {
            if self.key_lines.insert(entry.key.clone(), entry.line).is_none() {
                self.entries.push(entry);
            }
        }
        self.entries
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Vec<Node>, String> {
        let documents = parse_documents(Path::new("f.yaml"), text).map_err(|errors| errors.to_string())?;
        match documents.duplicate_keys.first() {
            Some(repeated) => Err(repeated.to_string()),
            None => Ok(documents.roots),
        }
    }

    fn parse_single_document(text: &str) -> Node {
        let mut nodes = read(text).expect("valid");
        assert_eq!(nodes.len(), 1, "{text}");
        nodes.remove(0)
    }

    #[test]
    fn scalars_keep_their_text_and_their_line() {
        let node = parse_single_document("a: 1.30\nb:\n  - \"2\"\n  -\n  - yes\n");
        let a = node.get("a").expect("the key exists");
        assert_eq!((a.line, a.node.text()), (1, Some("1.30")));
        let items: Vec<_> = node.get("b").expect("the key exists").node.items().collect();
        assert_eq!(items.len(), 2, "null items are skipped");
        assert_eq!((items[0].0, items[0].1.line, items[0].1.integer()), (0, 3, None));
        assert_eq!((items[1].0, items[1].1.boolean()), (2, Some(true)));
    }

    #[test]
    fn integers_are_parsed_as_in_eksctl() {
        for (text, number) in [
            ("3", Some(3)),
            ("+3", Some(3)),
            ("-3", Some(-3)),
            ("1_000", Some(1_000)),
            ("0x10", Some(16)),
            ("0b11", Some(3)),
            ("0o17", Some(15)),
            ("017", Some(15)),
            ("0", Some(0)),
            ("2.0", Some(2)),
            ("3e0", Some(3)),
            ("2.5", None),
            ("\"3\"", None),
            ("0x", None),
            ("0-1", None),
            ("--1", None),
            (".inf", None),
            ("nan", None),
            ("9223372036854775808", None),
            ("1e400", None),
        ] {
            assert_eq!(
                parse_single_document(&format!("a: {text}")).get("a").and_then(|a| a.node.integer()),
                number,
                "{text}"
            );
        }
    }

    #[test]
    fn anchors_aliases_and_merges_are_resolved() {
        let node = parse_single_document("base: &b {x: 1, y: 2}\nall:\n  <<: *b\n  y: 3\nsame: *b\n");
        let all = &node.get("all").expect("the key exists").node;
        assert_eq!(all.get("x").and_then(|entry| entry.node.integer()), Some(1));
        assert_eq!(all.get("y").and_then(|entry| entry.node.integer()), Some(3));
        assert_eq!(node.get("same").map(|entry| entry.node.entries().len()), Some(2));
    }

    #[test]
    fn several_documents_and_json_are_read() {
        assert_eq!(read("---\na: 1\n---\n---\nb: 2\n").map(|nodes| nodes.len()), Ok(2));
        assert_eq!(
            parse_single_document("{\"a\": [1, null]}").get("a").map(|entry| entry.node.items().count()),
            Some(1)
        );
        assert_eq!(read("# nothing\n"), Ok(vec![]));
    }

    #[test]
    fn errors_include_the_line_number() {
        for (text, message) in [
            ("a: 1\nb: 2\na: 3\n", "f.yaml:3: a: duplicate key, first defined on line 1"),
            ("a: {{ name }}\n", "f.yaml:1: expected a key name, found a mapping or list"),
            ("{% if x %}\na: 1\n", "f.yaml:1: found the template expression {% if x %}"),
            ("a: 1\nb: !Ref x\n", "f.yaml:2: found the tag !Ref"),
            ("a: [1\nb: 2\n", "f.yaml:2: invalid YAML: "),
            ("a:\n\tb: 1\n", "f.yaml:2: invalid YAML: "),
        ] {
            let error = read(text).expect_err(text);
            assert!(error.starts_with(message), "{text}: {error}");
        }
    }

    #[test]
    fn alias_bombs_and_deep_nesting_are_rejected() {
        let mut text = "a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n".to_owned();
        for level in 1..12 {
            let aliases = vec![format!("*a{}", level - 1); 10].join(", ");
            text.push_str(&format!("a{level}: &a{level} [{aliases}]\n"));
        }
        assert!(read(&text).expect_err("too many values").contains("aliases expand"));
        let long = format!("a: &a {}\nb: [{}]\n", "x".repeat(100_000), "*a, ".repeat(100_000));
        assert!(read(&long).expect_err("too many bytes").contains("aliases expand"));
        let deep = format!("a: {}{}", "[".repeat(150), "]".repeat(150));
        assert!(read(&deep).expect_err("too deep").contains("nested"));
    }
}
