//! Changes values in the text of an eksctl file, and preserves the file's comments, line endings and YAML style.
//!
//! The text is edited one value at a time and parsed again after each edit, until the parsed document equals the
//! desired document.
//!
//! Editing a value that has a YAML anchor also changes every alias of that anchor. Later edits undo this side effect by
//! writing the old value explicitly where each alias is used.

use crate::manifests::value::{Value, map};
use crate::yaml::parse_fragment;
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

/// Parses YAML text and returns the first document whose `kind` is `ClusterConfig`.
pub(super) fn parse_cluster_config(text: &str) -> Option<Value> {
    let documents = parse_fragment(Path::new(""), strip_bom(text), 0).ok()?;
    documents.roots.iter().map(Value::from).find(|root| root.kind() == "ClusterConfig")
}

/// Edits `original` until its ClusterConfig document equals `desired`, and returns the edited text. Returns `None` if
/// the text cannot be edited to match.
pub(super) fn rewrite_cluster_config(original: &str, desired: &Value) -> Option<String> {
    let mut text = strip_bom(original).to_owned();
    let bom = &original[..original.len() - text.len()];
    for _ in 0..EDITS_MAX {
        let current = parse_cluster_config(&text)?;
        if is_equivalent(&current, desired) {
            return Some(format!("{bom}{text}"));
        }
        let root = parse_config_syntax(&text)?;
        let is_json = root.is_flow_style && text[root.range.start + 1..].trim_start().starts_with('"');
        let (range, new) = SourceText { text: &text, is_json }.next_edit(&root, &current, desired)?;
        let new = if text.contains("\r\n") { new.replace('\n', "\r\n") } else { new };
        text.replace_range(range, &new);
    }
    None
}

/// Whether eksctl would treat two values as equal. eksctl treats a null value like an absent key, and ignores the order
/// of keys.
fn is_equivalent(this: &Value, that: &Value) -> bool {
    match (this, that) {
        (Value::Map(these), Value::Map(those)) => {
            these.iter().chain(those).all(|(key, _)| is_equivalent(this.get(key), that.get(key)))
        }
        (Value::List(these), Value::List(those)) => {
            these.len() == those.len() && these.iter().zip(those).all(|(this, that)| is_equivalent(this, that))
        }
        _ => this == that,
    }
}

pub(super) fn parse_config_syntax(text: &str) -> Option<SyntaxNode> {
    let mut events = Parser::new_from_str(text).map_while(Result::ok);
    while let Some(event) = events.next() {
        if matches!(event.0, Event::MappingStart(..) | Event::SequenceStart(..)) {
            let root = parse_syntax_node(text, event, &mut events, 0)?;
            if matches!(root.find_entry("kind"), Some((_, SyntaxNode { kind: SyntaxKind::Scalar(kind), .. })) if kind == "ClusterConfig")
            {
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
        Event::Scalar(scalar, ScalarStyle::Plain, ..)
            if *scalar != text[start..end] && ["", "~"].contains(&&*scalar) || start == end =>
        {
            return single(previous_end..previous_end, "");
        }
        // The span of a block scalar includes trailing blank lines.
        Event::Scalar(scalar, ..) => return single(start..start + text[start..end].trim_end().len(), &scalar),
        Event::SequenceStart(style, ..) => (style, false),
        Event::MappingStart(style, ..) => (style, true),
        _ => return single(start..end, ""),
    };
    let (is_flow, mut children) = (style == StructureStyle::Flow, Vec::new());
    loop {
        match events.next()? {
            (Event::SequenceEnd | Event::MappingEnd, _) if !is_flow => break,
            (Event::SequenceEnd | Event::MappingEnd, span) => {
                end = span.byte_range()?.start + 1;
                break;
            }
            event @ (Event::Scalar(..) | Event::Alias(_) | Event::SequenceStart(..) | Event::MappingStart(..), _) => {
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
    fn entries(&self) -> &[(SyntaxNode, SyntaxNode)] {
        if let SyntaxKind::Map(entries) = &self.kind { entries } else { &[] }
    }

    /// Returns the entry index and the value of `key` in this mapping. Keys inherited through a YAML merge key (`<<`)
    /// are not found.
    fn find_entry(&self, key: &str) -> Option<(usize, &SyntaxNode)> {
        let is_key = |(entry_key, _): &(SyntaxNode, SyntaxNode)| matches!(&entry_key.kind, SyntaxKind::Scalar(text) if text == key);
        self.entries().iter().position(is_key).map(|index| (index, &self.entries()[index].1))
    }
}

/// The text being edited.
struct SourceText<'t> {
    text: &'t str,
    is_json: bool,
}

impl SourceText<'_> {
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
            _ if node.is_flow_style => Some((node.range.clone(), desired.to_flow_yaml(self.is_json))),
            _ => None,
        }
    }

    fn next_entry_edit(&self, node: &SyntaxNode, key: &str, current: &Value, desired: &Value) -> Option<Replacement> {
        let entries = node.entries();
        let Some((index, value)) = node.find_entry(key) else {
            return self.append_edit(node, &entries.last()?.1, &map([(key, desired.clone())]));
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
        if collection.is_flow_style {
            let flow = addition.to_flow_yaml(self.is_json);
            return Some((last.range.end..last.range.end, format!(", {}", &flow[1..flow.len() - 1])));
        }
        let start = collection.entries().last().map_or(last, |(key, _)| key).range.start;
        let before = &self.text[self.line_start(start)..start];
        let column = if addition.entries().is_empty() { before.rfind('-')? } else { before.len() };
        let end = self.line_end(last.range.end);
        let lines: Vec<String> =
            addition.to_block_yaml().lines().map(|line| format!("\n{:column$}{line}", "")).collect();
        Some((end..end, lines.concat()))
    }

    fn removal_edit(&self, mapping: &SyntaxNode, index: usize) -> Option<Replacement> {
        let entries = mapping.entries();
        let (start, end) = (entries[index].0.range.start, entries[index].1.range.end);
        let line_start = self.line_start(start);
        let range = if !mapping.is_flow_style && self.text[line_start..start].trim().is_empty() {
            line_start..self.text[end..].find('\n').map_or(self.text.len(), |length| end + length + 1)
        } else if let Some((next_key, _)) = entries.get(index + 1) {
            start..next_key.range.start
        } else {
            entries[index.checked_sub(1)?].1.range.end..end
        };
        Some((range, String::new()))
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

    /// Applies a sample change. The first node group gets a new maximum size and two instance types. The cluster gets a
    /// third zone and highly available NAT gateways.
    fn apply_sample_change(text: &str) -> String {
        let mut desired = parse_cluster_config(text).expect("a ClusterConfig");
        let group = &mut desired.list_mut(&["groups"])[0];
        group.set(&["max"], 9);
        group.set(&["types"], Value::from_iter(["a", "b"]));
        group.remove(&["type"]);
        desired.list_mut(&["zones"]).push("c".into());
        desired.set(&["vpc", "nat"], "HighlyAvailable");
        rewrite_cluster_config(text, &desired).expect(text)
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
            parse_cluster_config(before).expect("valid"),
            parse_cluster_config(&apply_sample_change(before)).expect("valid"),
        );
        assert!(is_equivalent(&before.get("groups").items()[1], &after.get("groups").items()[1]));
        assert_eq!(after.get("groups").items()[0].get("max").text(), "9");
    }
}
