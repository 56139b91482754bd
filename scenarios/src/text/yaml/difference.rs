//! Names the values in which two documents differ, without quoting any.

use super::{Node, Value};
use sim_kernel::{SortedMap, SortedSet};

fn add_scalars<'n>(path: String, node: &'n Node, found: &mut SortedMap<String, Vec<&'n str>>) {
    match &node.value {
        Value::Scalar { text, .. } => found.entry(path).or_default().push(text),
        Value::List(items) => items.iter().for_each(|item| add_scalars(path.clone(), item, found)),
        Value::Map(entries) => {
            for entry in entries {
                add_scalars(
                    format!("{path}{}{}", if path.is_empty() { "" } else { "." }, entry.key),
                    &entry.node,
                    found,
                );
            }
        }
    }
}

impl Node {
    /// Returns the dotted paths of the scalars that are edited, added or removed. The items of a list share its path.
    pub(crate) fn paths_that_differ(&self, other: &Node) -> Vec<String> {
        let [own, others] = [self, other].map(|node| {
            let mut found = SortedMap::new();
            add_scalars(String::new(), node, &mut found);
            found
        });
        let paths = SortedSet::from_iter(own.keys().chain(others.keys()));
        paths.into_iter().filter(|path| own.get(*path) != others.get(*path)).cloned().collect()
    }
}
