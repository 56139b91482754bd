//! A three-way merge of an object from the running cluster with its declarations before and after the change.

use crate::read::terraform::{DeclaredObject, ObjectIdentity, text_in};
use crate::text::yaml::{Entry, Node, Value};
use sim_kernel::{SortedMap, SortedSet};

/// The fields that identify the items of a list, such as routes, associations, tags, taints and variables.
const LIST_ITEM_ID_FIELDS: [&str; 6] =
    ["DestinationCidrBlock", "SubnetId", "DBInstanceIdentifier", "Key", "key", "name"];

/// Whether two values are equal, ignoring the order of keys and of scalar list items.
pub(in crate::compare) fn is_equivalent(this: &Node, that: &Node) -> bool {
    match (&this.value, &that.value) {
        (Value::Map(_), Value::Map(_)) => {
            union_of_keys([this, that]).all(|key| is_equivalent_optional(this.peek(key), that.peek(key)))
        }
        (Value::List(these), Value::List(those)) => match (scalar_texts(these), scalar_texts(those)) {
            (Some(these), Some(those)) => these == those,
            _ => these.len() == those.len() && these.iter().zip(those).all(|(a, b)| is_equivalent(a, b)),
        },
        (Value::Scalar { .. }, Value::Scalar { .. }) => this.text() == that.text(),
        _ => false,
    }
}

pub(super) fn is_equivalent_optional(this: Option<&Node>, that: Option<&Node>) -> bool {
    match (this, that) {
        (Some(this), Some(that)) => is_equivalent(this, that),
        (this, that) => this.or(that).is_none_or(Node::is_empty),
    }
}

fn scalar_texts(items: &[Node]) -> Option<SortedSet<&str>> {
    items.iter().map(Node::text).collect()
}

fn union_of_keys<'n>(maps: impl IntoIterator<Item = &'n Node>) -> impl Iterator<Item = &'n str> {
    let keys = maps.into_iter().flat_map(Node::peek_entries).map(|entry| entry.key.as_str());
    keys.collect::<SortedSet<_>>().into_iter()
}

pub(super) fn list_items(list: Option<&Node>) -> &[Node] {
    if let Some(Value::List(items)) = list.map(|list| &list.value) { items } else { &[] }
}

/// Returns a copy of `observed` with the declared changes applied. `this` and `other` are two declarations of the
/// object. Wherever they differ, the result has the value from `this`.
pub(super) fn three_way_merge(observed: &Node, this: &Node, other: &Node) -> Node {
    let mut merged = observed.clone();
    merge_map(&mut merged, Some(this), Some(other));
    merged
}

pub(super) fn merge_map(observed: &mut Node, this: Option<&Node>, other: Option<&Node>) {
    let line = observed.line;
    let Value::Map(entries) = &mut observed.value else { return };
    for key in union_of_keys(this.into_iter().chain(other)) {
        let (this, other) = (this.and_then(|it| it.peek(key)), other.and_then(|it| it.peek(key)));
        if is_equivalent_optional(this, other) {
            continue;
        }
        let at = entries.iter().position(|entry| entry.key == key);
        let old = at.map(|at| entries.remove(at).node);
        entries.extend(merge_value(key, old, this, other).map(|node| Entry { key: key.to_owned(), line, node }));
    }
}

fn merge_value(key: &str, observed: Option<Node>, this: Option<&Node>, other: Option<&Node>) -> Option<Node> {
    let Some(mut observed) = observed else { return this.cloned() };
    let (this_items, other_items) = (list_items(this), list_items(other));
    match (&mut observed.value, this_items, other_items) {
        (Value::Map(_), ..) => merge_map(&mut observed, this, other),
        // Both declarations have a single item. Merge it into the observed item with the same name, or else into the
        // first item. The names can differ, because a container that is rebuilt from Helm values is named after its
        // chart. An AWS CLI response has only one item at this point.
        (Value::List(list), [this], [other])
            if !list.is_empty() && (key == "containers" || is_aws_response_key(key)) =>
        {
            let at = list.iter().position(|item| list_item_id(item) == list_item_id(this)).unwrap_or(0);
            merge_map(&mut list[at], Some(this), Some(other));
        }
        (Value::List(list), ..) if this_items.iter().chain(other_items).all(|item| list_item_id(item).is_some()) => {
            merge_items(list, this_items, other_items);
        }
        _ => return this.cloned(),
    }
    Some(observed)
}

fn is_aws_response_key(key: &str) -> bool {
    crate::read::terraform::RESPONSE_ID_FIELDS.iter().any(|(known, _)| *known == key)
}

fn list_item_id(item: &Node) -> Option<&str> {
    LIST_ITEM_ID_FIELDS.iter().find_map(|key| text_in(item, &[key]))
}

fn merge_items(observed: &mut Vec<Node>, this: &[Node], other: &[Node]) {
    let only_in = |these: &[Node], those: &[Node]| -> SortedSet<Option<String>> {
        let only = these.iter().filter(|item| !those.iter().any(|it| is_equivalent(item, it)));
        only.map(|item| list_item_id(item).map(str::to_owned)).collect()
    };
    let changed: SortedSet<Option<String>> = &only_in(this, other) | &only_in(other, this);
    let is_changed = |item: &Node| changed.contains(&list_item_id(item).map(str::to_owned));
    observed.retain(|item| !is_changed(item));
    observed.extend(this.iter().filter(|item| is_changed(item)).cloned());
}

/// Adds the route tables that one side of the comparison lacks only because it has no `aws_route` for them.
///
/// A route table of another Terraform root module is known only through the `aws_route` resources that refer to it. If
/// all of those routes are created or deleted, the table appears on one side only, although it exists on both. The
/// other side therefore gets a copy of the table without routes.
pub(super) fn add_missing_route_tables(sides: &mut [SortedMap<ObjectIdentity, DeclaredObject>; 2]) {
    for side in [0, 1] {
        let is_from_route = |(identity, declared): &(&ObjectIdentity, &DeclaredObject)| {
            identity.0 == "RouteTables" && declared.address.split('.').any(|part| part == "aws_route")
        };
        let partial: Vec<_> =
            sides[side].iter().filter(is_from_route).map(|(id, it)| (id.clone(), it.clone())).collect();
        for (identity, mut declared) in partial {
            if let Some(Value::List(tables)) = child_mut(&mut declared.object, "RouteTables").map(|it| &mut it.value) {
                let routes = tables.iter_mut().filter_map(|table| child_mut(table, "Routes"));
                routes.for_each(|routes| routes.value = Value::List(Vec::new()));
            }
            sides[1 - side].entry(identity).or_insert(declared);
        }
    }
}

fn child_mut<'n>(node: &'n mut Node, key: &str) -> Option<&'n mut Node> {
    let Value::Map(entries) = &mut node.value else { return None };
    entries.iter_mut().find(|entry| entry.key == key).map(|entry| &mut entry.node)
}
