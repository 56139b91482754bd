//! Computes and applies the differences (edits) between two scenarios, each represented as a tree of TOML values.

use crate::tables::tree::{Entry, Item, Line, Node};
use sim_kernel::{CompactSort, SortedMap, SortedSet};

/// The top-level tables whose addition or removal is a single edit, instead of one edit per key.
const ATOMIC_TABLES: [&str; 4] = ["cluster", "eksctl", "autoscaler", "second_autoscaler"];

/// One segment of a path in a tree.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum PathSegment {
    Key(String),
    /// Selects the list items whose ID (see [`list_item_id`]) is this string.
    ListItem(String),
}

/// A value that differs between the old and the new scenario. `before` is empty if the value is added, and `after` is
/// empty if the value is removed. Each has several entries if several list items share an ID.
#[derive(Clone, Debug)]
pub(super) struct Edit {
    pub path: Vec<PathSegment>,
    pub before: Vec<Item>,
    pub after: Vec<Item>,
    /// The source line of the object that contains the value. The line is from the new input if the object exists
    /// there, and otherwise from the old input.
    pub line: Line,
}

impl PathSegment {
    pub fn text(&self) -> &str {
        let (PathSegment::Key(text) | PathSegment::ListItem(text)) = self;
        text
    }
}

impl Edit {
    pub fn path_segments(&self) -> Vec<&str> {
        self.path.iter().map(PathSegment::text).collect()
    }

    /// Returns the ID of the list item, such as a node group, that this edit adds or removes as a whole. Returns `None`
    /// for any other edit, including one in a nested list.
    pub fn added_or_removed_item_id(&self) -> Option<&str> {
        let first = self.path.iter().position(|step| matches!(step, PathSegment::ListItem(_)))?;
        (first + 1 == self.path.len() && (self.before.is_empty() || self.after.is_empty()))
            .then(|| self.path[first].text())
    }

    /// Returns the strings that occur in either the old or the new value, but not in both.
    pub fn added_or_removed_strings(&self) -> SortedSet<&str> {
        let [before, after] = [&self.before, &self.after].map(|items| {
            let mut texts = SortedSet::new();
            items.iter().for_each(|item| collect_strings(item, &mut texts));
            texts
        });
        &before ^ &after
    }
}

pub(super) fn collect_strings<'i>(item: &'i Item, texts: &mut SortedSet<&'i str>) {
    match &item.node {
        Node::Text(text) => _ = texts.insert(text),
        Node::List(items) => items.iter().for_each(|item| collect_strings(item, texts)),
        // Skip the keys whose values never refer to another table by name.
        Node::Table(entries) => {
            let others =
                entries.iter().filter(|entry| !["labels", "selector", "namespace"].contains(&entry.key.as_str()));
            others.for_each(|entry| collect_strings(&entry.item, texts));
        }
        _ => {}
    }
}

/// Returns the ID of an item in a scenario list: `namespace/name`, or only the name in the `default` namespace. A call
/// between services has no name, so its ID is `FROM-TO`.
pub(super) fn list_item_id(item: &Item) -> Option<String> {
    let call_id = || Some(format!("{}-{}", item.text("from")?, item.text("to")?));
    match (item.text("name").or(item.text("group")), item.text("namespace").filter(|it| *it != "default")) {
        (Some(name), Some(namespace)) => Some(format!("{namespace}/{name}")),
        (Some(name), None) => Some(name.to_owned()),
        (None, _) => call_id(),
    }
}

/// Whether two values are equal, ignoring source lines. The order of a string list matters only for instance types.
pub(super) fn is_equivalent(key: &str, this: &Item, that: &Item) -> bool {
    match (&this.node, &that.node) {
        (Node::Table(these), Node::Table(those)) => {
            let has_match = |it: &Entry| that.get(&it.key).is_some_and(|other| is_equivalent(&it.key, &it.item, other));
            these.len() == those.len() && these.iter().all(has_match)
        }
        (Node::List(these), Node::List(those)) => match (sorted_strings(these), sorted_strings(those)) {
            (Some(these), Some(those)) if !key.starts_with("instance") => these == those,
            _ => these.len() == those.len() && these.iter().zip(those).all(|(a, b)| is_equivalent(key, a, b)),
        },
        (this, that) => this == that,
    }
}

fn sorted_strings(items: &[Item]) -> Option<Vec<&String>> {
    let texts = items.iter().map(|item| if let Node::Text(text) = &item.node { Some(text) } else { None });
    let mut texts: Vec<&String> = texts.collect::<Option<_>>()?;
    texts.compact_sort();
    Some(texts)
}

/// Returns all differences between two trees, down to single keys.
pub(super) fn diff_trees(before: &Item, after: &Item) -> Vec<Edit> {
    let mut walk = TreeDiffer::default();
    walk.compare_tables(Some(before), Some(after), None);
    walk.edits
}

#[derive(Default)]
struct TreeDiffer {
    path: Vec<PathSegment>,
    edits: Vec<Edit>,
}

impl TreeDiffer {
    /// Compares two tables. `owner_line` is the source line of the outermost list item that contains the tables, such as a
    /// workload.
    fn compare_tables(&mut self, before: Option<&Item>, after: Option<&Item>, owner_line: Option<Line>) {
        let mut seen = SortedSet::new();
        for entry in after.into_iter().chain(before).flat_map(Item::entries).filter(|entry| seen.insert(&entry.key)) {
            self.path.push(PathSegment::Key(entry.key.clone()));
            let [before, after] = [before, after].map(|table| table.and_then(|table| table.get(&entry.key)));
            self.compare_values(&entry.key, before, after, owner_line);
            self.path.pop();
        }
    }

    fn compare_values(&mut self, key: &str, before: Option<&Item>, after: Option<&Item>, owner_line: Option<Line>) {
        if before.zip(after).is_some_and(|(before, after)| is_equivalent(key, before, after)) {
            return;
        }
        let present = || before.into_iter().chain(after);
        let is_whole = self.path.len() == 1 && ATOMIC_TABLES.contains(&key) && present().count() == 1;
        let has_ids =
            |list: &Item| !list.items().is_empty() && list.items().iter().all(|item| list_item_id(item).is_some());
        if !is_whole && present().all(|item| !item.entries().is_empty()) {
            self.compare_tables(before, after, owner_line);
        } else if present().all(has_ids) {
            self.compare_lists([before, after].map(|list| list.map_or(&[][..], Item::items)), owner_line);
        } else {
            self.record_edit([before, after].map(Vec::from_iter), owner_line);
        }
    }

    fn compare_lists(&mut self, lists: [&[Item]; 2], owner_line: Option<Line>) {
        let mut by_id: SortedMap<String, [Vec<&Item>; 2]> = SortedMap::new();
        for (side, list) in lists.into_iter().enumerate() {
            list.iter()
                .for_each(|item| by_id.entry(list_item_id(item).unwrap_or_default()).or_default()[side].push(item));
        }
        for (id, [before, after]) in by_id {
            // For a node group, use the source line of its `min` key, which points to the group's definition. The
            // source line of the group's table would point to the group's first Node object.
            let owner_line =
                owner_line.or(after.first().or(before.first()).map(|item| item.get("min").unwrap_or(item).line));
            self.path.push(PathSegment::ListItem(id));
            if let ([before], [after]) = (&before[..], &after[..]) {
                self.compare_tables(Some(before), Some(after), owner_line);
            } else if before.len() != after.len() || before.iter().zip(&after).any(|(a, b)| !is_equivalent("", a, b)) {
                self.record_edit([before, after], owner_line);
            }
            self.path.pop();
        }
    }

    fn record_edit(&mut self, [before, after]: [Vec<&Item>; 2], owner_line: Option<Line>) {
        let line = owner_line.or(after.first().or(before.first()).map(|item| item.line)).unwrap_or_default();
        let [before, after] = [before, after].map(|items| items.into_iter().cloned().collect());
        self.edits.push(Edit { path: self.path.clone(), before, after, line });
    }
}

/// Returns the first value at a path.
pub(super) fn get_at_path<'i>(tree: &'i Item, path: &[PathSegment]) -> Option<&'i Item> {
    path.iter().try_fold(tree, |item, step| match step {
        PathSegment::Key(key) => item.get(key),
        PathSegment::ListItem(id) => item.items().iter().find(|item| list_item_id(item).as_ref() == Some(id)),
    })
}

/// Sets the values at `path`. If `values` is empty, removes the values there instead. Missing parent tables and lists
/// are created, and parents that become empty are removed.
pub(super) fn set_at_path(tree: &mut Item, path: &[PathSegment], values: &[Item]) {
    let line = values.first().map_or(tree.line, |value| value.line);
    match (path, &mut tree.node) {
        ([PathSegment::Key(key), rest @ ..], Node::Table(entries)) => {
            let at = entries.iter().position(|entry| entry.key == *key).unwrap_or_else(|| {
                let node = if let [PathSegment::ListItem(_), ..] = rest {
                    Node::List(Vec::new())
                } else {
                    Node::Table(Vec::new())
                };
                entries.push(Entry { key: key.clone(), line, item: Item { line, node } });
                entries.len() - 1
            });
            match (rest, values.first()) {
                ([], Some(value)) => entries[at] = Entry { key: key.clone(), line, item: value.clone() },
                ([], None) => _ = entries.remove(at),
                _ => {
                    set_at_path(&mut entries[at].item, rest, values);
                    if entries[at].item.entries().is_empty() && entries[at].item.items().is_empty() {
                        entries.remove(at);
                    }
                }
            }
        }
        ([PathSegment::ListItem(id), rest @ ..], Node::List(items)) => {
            let at = items.iter().position(|item| list_item_id(item).as_ref() == Some(id));
            if rest.is_empty() {
                items.retain(|item| list_item_id(item).as_ref() != Some(id));
                let at = at.unwrap_or(items.len());
                items.splice(at..at, values.iter().cloned());
            } else if let Some(at) = at {
                set_at_path(&mut items[at], rest, values);
            }
        }
        _ => {}
    }
}
