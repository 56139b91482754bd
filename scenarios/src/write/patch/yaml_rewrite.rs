//! Changes values in the text of a YAML or JSON document, and preserves its comments, line endings and style.
//!
//! The text is edited one value at a time and parsed again after each edit, until the parsed document equals the
//! desired document.
//!
//! Editing a value that has a YAML anchor also changes every alias of that anchor. Later edits undo this side effect by
//! writing the old value explicitly where each alias is used.

use crate::tables::manifests::value::{Indentation, Value, map};
use crate::text::source::needs_escape;
use crate::text::yaml::parse_fragment;
use granit_parser::{Event, Parser, ScalarStyle, Span, StructureStyle};
use std::ops::Range;
use std::path::Path;

/// The maximum number of text edits for one change. Up to 1,000 node groups may inherit the changed value through a
/// YAML anchor, and each of these groups needs one edit to restore its old value.
const EDITS_MAX: usize = 1_010;

/// A YAML value with its byte range in the source text.
pub(super) struct SyntaxNode {
    pub range: Range<usize>,
    is_flow_style: bool,
    pub kind: SyntaxKind,
}

pub(super) enum SyntaxKind {
    /// The text of a scalar. A YAML alias is stored as a scalar with empty text.
    Scalar(String),
    List(Vec<SyntaxNode>),
    /// The entries of a mapping, as pairs of key and value.
    Map(Vec<(SyntaxNode, SyntaxNode)>),
}

/// A byte range of the text and its replacement.
type Replacement = (Range<usize>, String);

pub(super) fn strip_bom(text: &str) -> &str {
    text.strip_prefix('\u{feff}').unwrap_or(text)
}

/// Returns the non-empty documents of `text`.
pub(super) fn parse_values(text: &str) -> Option<Vec<Value>> {
    Some(parse_fragment(Path::new(""), strip_bom(text), 0).ok()?.roots.iter().map(Value::from).collect())
}

/// Returns the first document, or the first one of a `kind`.
pub(super) fn parse_value(text: &str, kind: Option<&str>) -> Option<Value> {
    parse_values(text)?.into_iter().find(|root| kind.is_none_or(|kind| root.kind() == kind))
}

/// Edits `original` until the document that [`parse_value`] selects equals `desired`, or returns `None` if that fails.
/// Where possible, a new key goes to a place whose diff needs none of the `hidden` lines.
pub(super) fn rewrite(original: &str, kind: Option<&str>, desired: &Value, hidden: &[&str]) -> Option<String> {
    rewrite_at(original, kind, desired, hidden, None)
}

/// Like [`rewrite`]. With a `position`, a new key goes to that one of the possible places in its mapping, from the top.
pub(super) fn rewrite_at(
    original: &str,
    kind: Option<&str>,
    desired: &Value,
    hidden: &[&str],
    position: Option<usize>,
) -> Option<String> {
    let mut text = strip_bom(original).to_owned();
    let bom = &original[..original.len() - text.len()];
    for _ in 0..EDITS_MAX {
        let current = parse_value(&text, kind)?;
        if is_equivalent(&current, desired) {
            return Some(format!("{bom}{text}"));
        }
        let root = parse_syntax(&text, kind)?;
        let source = SourceText { position, ..SourceText::new(&text, &root, hidden) };
        let (range, new) = source.next_edit(&root, &current, desired)?;
        text.replace_range(range, &with_line_endings_of(original, new));
    }
    None
}

/// Appends a document with the indentation of the first one. Returns `None` for a JSON file, which can have only one.
pub(super) fn append_document(text: &str, document: &Value) -> Option<String> {
    let source = SourceText::new(strip_bom(text), &parse_syntax(text, None)?, &[]);
    if source.is_json && !source.text.starts_with("---") {
        return None;
    }
    let yaml = document.to_indented_yaml(source.indentation);
    let new = if text.ends_with('\n') { format!("---\n{yaml}") } else { format!("\n---\n{}", yaml.trim_end()) };
    Some(text.to_owned() + &with_line_endings_of(text, new))
}

fn with_line_endings_of(text: &str, new: String) -> String {
    if text.contains("\r\n") { new.replace('\n', "\r\n") } else { new }
}

/// Whether two values are equal for eksctl and Kubernetes, which treat null like an absent key and ignore key order.
pub(super) fn is_equivalent(this: &Value, that: &Value) -> bool {
    match (this, that) {
        (Value::Map(these), Value::Map(those)) => {
            // Comparing a shared key from both sides would double the time with each level.
            these.iter().all(|(key, _)| is_equivalent(this.get(key), that.get(key)))
                && those.iter().all(|(key, _)| *that.get(key) == Value::Null || *this.get(key) != Value::Null)
        }
        (Value::List(these), Value::List(those)) => {
            these.len() == those.len() && these.iter().zip(those).all(|(this, that)| is_equivalent(this, that))
        }
        _ => this == that,
    }
}

/// Like [`parse_value`], with byte ranges that count from after the byte order mark.
pub(super) fn parse_syntax(text: &str, kind: Option<&str>) -> Option<SyntaxNode> {
    let text = strip_bom(text);
    let mut events = Parser::new_from_str(text).map_while(Result::ok);
    while let Some(event) = events.next() {
        if matches!(event.0, Event::MappingStart { .. } | Event::SequenceStart { .. }) {
            let root = parse_syntax_node(text, event, &mut events, 0)?;
            if kind.is_none() || root.find_entry("kind").map(|(_, value)| value.text()) == kind {
                return Some(root);
            }
        }
    }
    None
}

/// Parses the YAML value that begins with the event `first`. An omitted value, as in `key:`, gets an empty range at the
/// byte offset `previous_end`.
fn parse_syntax_node<'e>(
    text: &str,
    (first, span): (Event<'e>, Span),
    events: &mut dyn Iterator<Item = (Event<'e>, Span)>,
    previous_end: usize,
) -> Option<SyntaxNode> {
    let Range { start, mut end } = span.byte_range()?;
    let single = |range, scalar: &str| {
        Some(SyntaxNode { range, is_flow_style: true, kind: SyntaxKind::Scalar(scalar.to_owned()) })
    };
    let (style, is_map) = match first {
        Event::Scalar { value: scalar, style: ScalarStyle::Plain { .. }, .. }
            if *scalar != text[start..end] && ["", "~"].contains(&&*scalar) || start == end =>
        {
            return single(previous_end..previous_end, "");
        }
        // The span of a block scalar includes trailing blank lines.
        Event::Scalar { value: scalar, .. } => {
            return single(start..start + text[start..end].trim_end().len(), &scalar);
        }
        Event::SequenceStart { style, .. } => (style, false),
        Event::MappingStart { style, .. } => (style, true),
        _ => return single(start..end, ""),
    };
    let (is_flow, mut children) = (style == StructureStyle::Flow, Vec::new());
    loop {
        match events.next()? {
            (Event::SequenceEnd { .. } | Event::MappingEnd { .. }, _) if !is_flow => break,
            (Event::SequenceEnd { .. } | Event::MappingEnd { .. }, span) => {
                end = span.byte_range()?.start + 1;
                break;
            }
            event @ (
                Event::Scalar { .. } | Event::Alias { .. } | Event::SequenceStart { .. } | Event::MappingStart { .. },
                _,
            ) => {
                let is_value = is_map && children.len() % 2 == 1;
                let child = parse_syntax_node(
                    text,
                    event,
                    events,
                    if is_value { offset_after_colon(text, end)? } else { end },
                )?;
                end = child.range.end;
                children.push(child);
            }
            _ => {}
        }
    }
    let mut children = children.into_iter();
    let kind = match is_map {
        true => SyntaxKind::Map(std::iter::from_fn(|| children.next().zip(children.next())).collect()),
        false => SyntaxKind::List(children.collect()),
    };
    Some(SyntaxNode { range: start..end, is_flow_style: is_flow, kind })
}

fn offset_after_colon(text: &str, key_end: usize) -> Option<usize> {
    Some(key_end + text[key_end..].find(':')? + 1)
}

impl SyntaxNode {
    /// Returns the text of a scalar, or an empty string for any other value.
    pub fn text(&self) -> &str {
        if let SyntaxKind::Scalar(text) = &self.kind { text } else { "" }
    }

    pub fn has_merge_key(&self) -> bool {
        self.items().iter().any(SyntaxNode::has_merge_key)
            || self.entries().iter().any(|(key, value)| key.text() == "<<" || value.has_merge_key())
    }

    fn items(&self) -> &[SyntaxNode] {
        if let SyntaxKind::List(items) = &self.kind { items } else { &[] }
    }

    fn entries(&self) -> &[(SyntaxNode, SyntaxNode)] {
        if let SyntaxKind::Map(entries) = &self.kind { entries } else { &[] }
    }

    /// Returns the entry index and the value of `key` in this mapping. Keys inherited through a YAML merge key (`<<`)
    /// are not found.
    fn find_entry(&self, key: &str) -> Option<(usize, &SyntaxNode)> {
        self.entries().iter().position(|(other, _)| other.text() == key).map(|index| (index, &self.entries()[index].1))
    }
}

/// The text being edited.
struct SourceText<'t> {
    text: &'t str,
    is_json: bool,
    indentation: Indentation,
    hidden: &'t [&'t str],
    /// See [`rewrite_at`].
    position: Option<usize>,
}

impl<'t> SourceText<'t> {
    fn new(text: &'t str, root: &SyntaxNode, hidden: &'t [&'t str]) -> Self {
        let content = text[root.range.start..].trim_start_matches(['[', '{', ' ', '\t', '\r', '\n']);
        let is_json = root.is_flow_style && content.starts_with('"');
        let mut source = SourceText { text, is_json, indentation: Indentation::KUBECTL, hidden, position: None };
        source.adopt_indentation(root);
        source
    }

    /// Takes the indentation of the last nested mapping and list in block style.
    fn adopt_indentation(&mut self, node: &SyntaxNode) {
        node.items().iter().for_each(|item| self.adopt_indentation(item));
        for (key, value) in node.entries().iter().filter(|(_, value)| !value.is_flow_style) {
            let outer = self.text_before(key).len();
            if let Some((inner, _)) = value.entries().first() {
                self.indentation.mapping = self.text_before(inner).len().saturating_sub(outer).max(1);
            } else if let Some(dash) = value.items().first().and_then(|item| self.text_before(item).find('-')) {
                self.indentation.list = dash.saturating_sub(outer);
            }
            self.adopt_indentation(value);
        }
    }

    /// Returns the next text edit that is needed to change the value of `node` from `current` to `desired`.
    fn next_edit(&self, node: &SyntaxNode, current: &Value, desired: &Value) -> Option<Replacement> {
        match (&node.kind, desired) {
            (SyntaxKind::Map(entries), Value::Map(new)) if !entries.is_empty() && !new.is_empty() => {
                let mut keys = new.iter().chain(current.entries()).map(|(key, _)| key.as_str());
                let key = keys.find(|key| !is_equivalent(current.get(key), desired.get(key)))?;
                self.next_entry_edit(node, key, current.get(key), desired.get(key))
            }
            (SyntaxKind::List(items), Value::List(new)) if (1..=new.len()).contains(&items.len()) => {
                match (0..items.len()).find(|index| !is_equivalent(&current.items()[*index], &new[*index])) {
                    Some(index) => self.next_edit(&items[index], &current.items()[index], &new[index]),
                    None => self.append_edit(node, items.last()?, &Value::List(vec![new.get(items.len())?.clone()])),
                }
            }
            (SyntaxKind::List(items), Value::List(new)) if !node.is_flow_style && !new.is_empty() => {
                let kept = current.items().iter().zip(new).take_while(|(old, new)| is_equivalent(old, new)).count();
                let item = items.get(kept).filter(|item| self.text_before(item).trim() == "-")?;
                Some((self.whole_lines(item.range.clone()), String::new()))
            }
            (SyntaxKind::Scalar(_), Value::Text(new)) => {
                let quoted = match self.text[node.range.clone()].chars().next() {
                    Some('\'') if !new.contains(needs_escape) => format!("'{}'", new.replace('\'', "''")),
                    first => desired.to_flow_yaml(self.is_json || first == Some('"')),
                };
                Some((node.range.clone(), quoted))
            }
            _ if node.is_flow_style => Some((node.range.clone(), desired.to_flow_yaml(self.is_json))),
            _ => None,
        }
    }

    fn next_entry_edit(&self, node: &SyntaxNode, key: &str, current: &Value, desired: &Value) -> Option<Replacement> {
        let entries = node.entries();
        let Some((index, value)) = node.find_entry(key) else {
            let (last, addition) = (&entries.last()?.1, map([(key, desired.clone())]));
            let goes_earlier = self.position.is_some() || self.append_shows_hidden_line(node, last);
            let earlier = goes_earlier.then(|| self.insert_edit(node, &addition));
            return earlier.flatten().or_else(|| self.append_edit(node, last, &addition));
        };
        if !desired.exists() {
            return self.removal_edit(node, index);
        }
        let inside = Some(value).filter(|value| !value.range.is_empty());
        inside.and_then(|value| self.next_edit(value, current, desired)).or_else(|| {
            let start = offset_after_colon(self.text, entries[index].0.range.end)?;
            Some((start..value.range.end, format!(" {}", desired.to_flow_yaml(self.is_json))))
        })
    }

    /// Returns the edit that appends to a YAML list or mapping. `last` is the collection's last value. `addition` is a
    /// list or mapping that holds only the new item.
    fn append_edit(&self, collection: &SyntaxNode, last: &SyntaxNode, addition: &Value) -> Option<Replacement> {
        let before = self.text_before(collection.entries().last().map_or(last, |(key, _)| key));
        if collection.is_flow_style {
            let space = if before.trim().is_empty() { format!("\n{before}") } else { " ".to_owned() };
            return Some((last.range.end..last.range.end, format!(",{space}{}", self.flow_item(addition))));
        }
        let column = if addition.entries().is_empty() { before.rfind('-')? } else { before.len() };
        let end = self.line_end(last.range.end);
        Some((end..end, format!("\n{}", self.block_item(addition, column))))
    }

    /// A diff shows the line after an addition, and the line before it if that gains a comma or is the last one.
    fn append_shows_hidden_line(&self, mapping: &SyntaxNode, last: &SyntaxNode) -> bool {
        let mut lines = self.text[self.line_start(last.range.end)..].lines().map(|line| self.hidden.contains(&line));
        let (own, next) = (lines.next(), lines.next());
        own == Some(true) && (mapping.is_flow_style || next.is_none()) || next == Some(true)
    }

    /// Returns the edit that inserts an entry above a key that starts a shown line and has no comment above it. Without a
    /// `position`, that is the last such key.
    fn insert_edit(&self, mapping: &SyntaxNode, addition: &Value) -> Option<Replacement> {
        let mut edits = mapping.entries().iter().filter_map(|(key, _)| {
            let (start, before) = (self.line_start(key.range.start), self.text_before(key));
            let has_comment = self.text[..start].lines().next_back().is_some_and(|it| it.trim().starts_with('#'));
            let is_hidden = self.hidden.contains(&&self.text[start..self.line_end(start)]);
            (before.trim().is_empty() && !has_comment && !is_hidden).then(|| match mapping.is_flow_style {
                true => (start..start, format!("{before}{},\n", self.flow_item(addition))),
                false => (start..start, self.block_item(addition, before.len()) + "\n"),
            })
        });
        match self.position {
            Some(position) => edits.nth(position),
            None => edits.next_back(),
        }
    }

    fn flow_item(&self, addition: &Value) -> String {
        let flow = addition.to_flow_yaml(self.is_json);
        flow[1..flow.len() - 1].to_owned()
    }

    fn block_item(&self, addition: &Value, column: usize) -> String {
        let yaml = addition.to_indented_yaml(self.indentation);
        Vec::from_iter(yaml.lines().map(|line| format!("{:column$}{line}", ""))).join("\n")
    }

    fn removal_edit(&self, mapping: &SyntaxNode, index: usize) -> Option<Replacement> {
        let entries = mapping.entries();
        let (start, end) = (entries[index].0.range.start, entries[index].1.range.end);
        let line_start = self.line_start(start);
        let range = if !mapping.is_flow_style && self.text[line_start..start].trim().is_empty() {
            self.whole_lines(start..end)
        } else if let Some((next_key, _)) = entries.get(index + 1) {
            start..next_key.range.start
        } else {
            entries[index.checked_sub(1)?].1.range.end..end
        };
        Some((range, String::new()))
    }

    /// Extends a range to whole lines. Removing them does not change whether the text ends with a newline.
    fn whole_lines(&self, range: Range<usize>) -> Range<usize> {
        let start = self.line_start(range.start);
        match self.text[range.end..].find('\n') {
            Some(length) => start..range.end + length + 1,
            None => self.text[..start].trim_end_matches(['\r', '\n']).len()..self.text.len(),
        }
    }

    /// Returns what precedes a node on its first line.
    fn text_before(&self, node: &SyntaxNode) -> &'t str {
        &self.text[self.line_start(node.range.start)..node.range.start]
    }

    fn line_start(&self, position: usize) -> usize {
        self.text[..position].rfind('\n').map_or(0, |end| end + 1)
    }

    fn line_end(&self, position: usize) -> usize {
        self.text[position..].find(['\r', '\n']).map_or(self.text.len(), |length| position + length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::{btree_map, vec};
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    /// Applies a sample change. The first node group gets a new maximum size and two instance types. The cluster gets a
    /// third zone and highly available NAT gateways.
    fn apply_sample_change(text: &str) -> String {
        let mut desired = parse_value(text, None).expect("a ClusterConfig");
        let group = &mut desired.list_mut(&["groups"])[0];
        group.set(&["max"], 9);
        group.set(&["types"], Value::from_iter(["a", "b"]));
        group.remove(&["type"]);
        desired.list_mut(&["zones"]).push("c".into());
        desired.set(&["vpc", "nat"], "HighlyAvailable");
        rewrite(text, None, &desired, &[]).expect(text)
    }

    #[test]
    fn comments_line_endings_and_block_style_are_preserved() {
        let before = "\u{feff}kind: ClusterConfig # é\nvpc:\nzones:\n  - a\n  - b # second\ngroups:\n- type: m5 # old\n  max: 3 # most\n  script: |\n    run\n\n# end\n---\nkind: Other";
        let after = "\u{feff}kind: ClusterConfig # é\nvpc: {nat: HighlyAvailable}\nzones:\n  - a\n  - b # second\n  - c\ngroups:\n- max: 9 # most\n  script: |\n    run\n  types:\n  - a\n  - b\n\n# end\n---\nkind: Other";
        assert_eq!(apply_sample_change(before), after);
        assert_eq!(apply_sample_change(&before.replace('\n', "\r\n")), after.replace('\n', "\r\n"));
    }

    #[test]
    fn flow_style_and_json_are_preserved() {
        let after = "kind: ClusterConfig\nzones: [a, \"b\", c]\ngroups: [{ max: 9, types: [a, b] }]\nvpc:\n  nat: HighlyAvailable";
        assert_eq!(
            apply_sample_change("kind: ClusterConfig\nzones: [a, \"b\"]\ngroups: [{ max: '3', type: m5 }]"),
            after
        );
        let before = r#"{"kind": "ClusterConfig", "zones": [], "groups": [{"type": "m5"}]}"#;
        let after = r#"{"kind": "ClusterConfig", "zones": ["c"], "groups": [{"max": 9, "types": ["a", "b"]}], "vpc": {"nat": "HighlyAvailable"}}"#;
        assert_eq!(apply_sample_change(before), after);
    }

    #[test]
    fn editing_an_anchored_group_does_not_change_the_group_that_merges_it() {
        let before = "kind: ClusterConfig\nzones: &zones [a]\ngroups:\n- &first\n  max: 3\n  type: m5\n- <<: *first\n  zones: *zones\n";
        let (before, after) = (
            parse_value(before, None).expect("valid"),
            parse_value(&apply_sample_change(before), None).expect("valid"),
        );
        assert!(is_equivalent(&before.get("groups").items()[1], &after.get("groups").items()[1]));
        assert_eq!(after.get("groups").items()[0].get("max").text(), "9");
    }

    #[test]
    fn quotes_and_indentation_are_preserved_and_hidden_lines_avoided() {
        let before = "a:\n    b: 'x'\n    c:\n      - p\n      - q\n# hidden\n";
        let desired = parse_value("a: {b: z, c: [q], d: {e: [f]}}", None).expect("valid");
        let after = "a:\n    b: 'z'\n    d:\n        e:\n          - f\n    c:\n      - q\n# hidden\n";
        assert_eq!(rewrite(before, None, &desired, &["# hidden"]).as_deref(), Some(after));
    }

    fn any_document() -> impl Strategy<Value = Value> {
        let scalar = prop_oneof![(0..3u64).prop_map(Value::from), "[a1 :é'-]{0,3}".prop_map(Value::Text)];
        let value = scalar.prop_recursive(4, 30, 4, |inner| {
            let mapping = btree_map("[a-d]", inner.clone(), 0..4).prop_map(|it| Value::Map(Vec::from_iter(it)));
            prop_oneof![1 => vec(inner, 0..4).prop_map(Value::List), 3 => mapping]
        });
        value.prop_map(|spec| map([("kind", "A".into()), ("spec", spec)]))
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]
        #[test]
        fn any_edit_gives_the_desired_value_and_keeps_the_rest(
            before in any_document(), after in any_document(), style in 0..5usize, end in "\r?\n",
        ) {
            let body = match style {
                0 | 1 => before.to_flow_yaml(style == 1) + "\n",
                _ => before.to_indented_yaml(Indentation { mapping: style, list: style - 2 }),
            };
            let [head, body, tail] = ["# first\n", &body, "# last\n---\nb:  1"].map(|it| it.replace('\n', &end));
            let edited = rewrite(&format!("{head}{body}{tail}"), None, &after, &["# last"]).expect("an edit");
            prop_assert!(is_equivalent(&parse_value(&edited, None).expect("valid"), &after));
            prop_assert!(edited.starts_with(&head) && edited.ends_with(&tail));
            prop_assert_eq!(edited.matches('\n').count(), edited.matches(&end).count());
        }
    }
}
