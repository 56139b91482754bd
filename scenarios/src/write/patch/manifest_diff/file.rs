//! Edits the objects in a file of manifests. Each edit parses only its own document.

use super::{NoDiff, shown_lines};
use crate::tables::manifests::value::Value;
use crate::write::patch::unified_diff::{self, DiffLine, Visibility};
use crate::write::patch::yaml_rewrite::{self, is_equivalent, parse_values};

pub(super) struct ManifestFile<'t> {
    documents: Vec<Document<'t>>,
}

#[derive(Clone)]
struct Document<'t> {
    /// The text, from its `---` to the next one.
    original: &'t str,
    /// For each line of `original`, whether a diff may show it.
    shown: Vec<Visibility>,
    original_root: Value,
    /// The edited text, with the new documents that follow it.
    edited: String,
    /// What parsing `edited` must give.
    expected: Vec<Value>,
}

impl<'t> ManifestFile<'t> {
    pub fn new(text: &'t str) -> Self {
        let mut starts = vec![0];
        starts.extend(text.match_indices("\n---").map(|(at, _)| at + 1).chain([text.len()]));
        ManifestFile { documents: starts.windows(2).map(|pair| Document::new(&text[pair[0]..pair[1]])).collect() }
    }

    /// Changes the object `before` to `after`. On error, the file is unchanged.
    pub fn replace(&mut self, before: &Value, after: &Value) -> Result<(), NoDiff> {
        let [before, after] = &self.as_written(before, after);
        let (index, item) = self.find(before)?;
        let mut document = self.documents[index].clone();
        match item {
            Some(item) => document.items_mut()[item] = after.clone(),
            None => document.expected[0] = after.clone(),
        }
        document.rewrite()?;
        self.accept(index, document)
    }

    /// Adds an object after the document of `workload`, or at the end of its List. On error, the file is unchanged.
    pub fn add_after(&mut self, workload: &Value, new: &Value) -> Result<(), NoDiff> {
        let [workload, new] = &self.as_written(workload, new);
        let (index, item) = self.find(workload)?;
        let mut document = self.documents[index].clone();
        if item.is_some() {
            document.items_mut().push(new.clone());
            document.rewrite()?;
        } else {
            document.edited = yaml_rewrite::append_document(&document.edited, new).ok_or(NoDiff::Unsupported)?;
            document.expected.push(new.clone());
        }
        self.accept(index, document)
    }

    /// Returns the diff, provided that the whole edited file parses to the expected objects.
    pub fn to_diff(&self, name: &str) -> Result<String, NoDiff> {
        let edited: String = self.documents.iter().map(|document| document.edited.as_str()).collect();
        let expected: Value = self.documents.iter().flat_map(|document| document.expected.clone()).collect();
        if !parse_values(&edited).is_some_and(|found| is_equivalent(&Value::List(found), &expected)) {
            return Err(NoDiff::Unsupported);
        }
        Ok(unified_diff::format(name, &Vec::from_iter(self.documents.iter().flat_map(Document::lines))))
    }

    /// Removes the namespace from both objects if the file does not have `existing` with it, as with `--namespace`.
    fn as_written(&self, existing: &Value, other: &Value) -> [Value; 2] {
        let mut objects = [existing.clone(), other.clone()];
        if self.find(existing).is_err() {
            objects.iter_mut().for_each(|object| object.remove(&["metadata", "namespace"]));
        }
        objects
    }

    /// Returns the document with the last definition of an object, and its index there if that document is a List. An
    /// object whose placeholders were filled in is not found.
    fn find(&self, object: &Value) -> Result<(usize, Option<usize>), NoDiff> {
        for (index, Document { original_root: root, .. }) in self.documents.iter().enumerate().rev() {
            let item = root.at_path(path_of_items(root)).items().iter().rposition(|it| is_equivalent(it, object));
            if item.is_some() || is_equivalent(root, object) {
                return Ok((index, item));
            }
        }
        Err(NoDiff::Unsupported)
    }

    fn accept(&mut self, index: usize, document: Document<'t>) -> Result<(), NoDiff> {
        let mut lines = document.lines();
        lines.extend(self.documents.get(index + 1).and_then(|next| next.lines().into_iter().next()));
        if !unified_diff::can_show_changes(&lines)
            || !unified_diff::has_trailing_context(&lines)
            || unified_diff::appends_without_context(&lines)
        {
            return Err(NoDiff::MayShowSecret);
        }
        self.documents[index] = document;
        Ok(())
    }
}

/// Returns where a `kind: List` or a bare array has its objects.
fn path_of_items(root: &Value) -> &'static [&'static str] {
    if root.items().is_empty() { &["items"] } else { &[] }
}

impl<'t> Document<'t> {
    fn new(original: &'t str) -> Self {
        let expected = parse_values(original).unwrap_or_default();
        let original_root = if let [root] = &expected[..] { root.clone() } else { Value::Null };
        let shown = shown_lines::classify_lines(original, &original_root);
        Document { original, shown, original_root, edited: original.to_owned(), expected }
    }

    fn items_mut(&mut self) -> &mut Vec<Value> {
        self.expected[0].list_mut(path_of_items(&self.original_root))
    }

    fn rewrite(&mut self) -> Result<(), NoDiff> {
        // Overriding a key that a merge key supplies would copy its whole value, with any secrets in it.
        if yaml_rewrite::parse_syntax(self.original, None).is_none_or(|root| root.has_merge_key()) {
            return Err(NoDiff::Unsupported);
        }
        let hidden = unified_diff::hidden_lines(self.original, &self.shown);
        self.edited =
            yaml_rewrite::rewrite(&self.edited, None, &self.expected[0], &hidden).ok_or(NoDiff::Unsupported)?;
        Ok(())
    }

    /// New lines need no check: they have only text of the lines that they replace, and of the kustomize patch.
    fn lines(&self) -> Vec<DiffLine<'_>> {
        unified_diff::compare([self.original, &self.edited], [&self.shown, &[]])
    }
}
