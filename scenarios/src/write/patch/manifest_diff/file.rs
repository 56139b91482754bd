//! Edits the objects in a file of manifests. Each edit parses only its own document.

use super::{NoDiff, shown_lines};
use crate::tables::manifests::value::Value;
use crate::write::patch::unified_diff::{self, DiffLine, Hunks, Visibility};
use crate::write::patch::yaml_rewrite::{self, is_equivalent, parse_values};
use sim_kernel::SortedMap;

/// The number of other places that are tried for new keys, if the usual one gives an ambiguous hunk.
const POSITIONS_MAX: usize = 8;

pub(super) struct ManifestFile<'t> {
    /// The text of each document, from its `---` to the next one.
    texts: Vec<&'t str>,
    /// The documents that have changed, by their index in `texts`.
    edited: SortedMap<usize, Document<'t>>,
    /// Whether a change has no context, because the lines after it may be secret.
    pub lacks_context: bool,
}

#[derive(Clone)]
struct Document<'t> {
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
        ManifestFile {
            texts: starts.windows(2).map(|pair| &text[pair[0]..pair[1]]).collect(),
            edited: SortedMap::new(),
            lacks_context: false,
        }
    }

    /// Changes the object `before` to `after`. On error, the file is unchanged. Among values, few lines may be shown, so
    /// new ones need no context.
    pub fn replace(&mut self, before: &Value, after: &Value, is_of_values: bool) -> Result<(), NoDiff> {
        let [before, after] = &self.as_written(before, after);
        let (index, item) = self.find(before)?;
        let mut document = self.document(index);
        match item {
            Some(item) => document.items_mut()[item] = after.clone(),
            None => document.expected[0] = after.clone(),
        }
        let mut best = self.checked(index, document.rewritten(None)?);
        if !best.as_ref().is_ok_and(|usual| self.stands_alone(index, usual)) {
            let mut others = (0..POSITIONS_MAX).flat_map(|at| self.checked(index, document.rewritten(Some(at))?));
            best = others.find(|other| self.stands_alone(index, other)).map_or(best, Ok);
        }
        if best.as_ref().is_err_and(|it| *it == NoDiff::MayShowSecret) {
            // Next to a replaced line, new keys need no context.
            for position in [None].into_iter().chain((0..POSITIONS_MAX).map(Some)) {
                let Ok(bare) = document.rewritten(position).and_then(Document::parsed) else { continue };
                let lines = self.lines(|at| (at == index).then_some(&bare));
                if unified_diff::can_show_changes(&lines) && (is_of_values || unified_diff::only_replaces_lines(&lines))
                {
                    (best, self.lacks_context) = (Ok(bare.clone()), true);
                    break;
                }
            }
        }
        self.edited.insert(index, best?);
        Ok(())
    }

    /// Adds an object after the document of `workload`, or at the end of its List. On error, the file is unchanged.
    pub fn add_after(&mut self, workload: &Value, new: &Value) -> Result<(), NoDiff> {
        let [workload, new] = &self.as_written(workload, new);
        let (index, item) = self.find(workload)?;
        let mut document = self.document(index);
        if item.is_some() {
            document.items_mut().push(new.clone());
            document = document.rewritten(None)?;
        } else {
            document.edited = yaml_rewrite::append_document(&document.edited, new).ok_or(NoDiff::Unsupported)?;
            document.expected.push(new.clone());
        }
        self.edited.insert(index, self.checked(index, document)?);
        Ok(())
    }

    /// Returns the diff, and whether it is ambiguous.
    pub fn to_diff(&self, name: &str) -> (String, bool) {
        let lines = self.lines(|index| self.edited.get(&index));
        let hunks = Hunks::unique(&lines);
        (unified_diff::format(name, &lines, &hunks), hunks.is_ambiguous || self.lacks_context)
    }

    /// Returns the lines of the file with the documents that `edited` gives for their indices.
    fn lines<'d>(&'d self, edited: impl Fn(usize) -> Option<&'d Document<'t>>) -> Vec<DiffLine<'d>> {
        let mut lines = Vec::new();
        for (index, text) in self.texts.iter().enumerate() {
            match edited(index) {
                Some(document) => lines.extend(document.lines()),
                None if index > 0 && edited(index - 1).is_some() => {
                    lines.extend(unified_diff::compare([text, text], [&Document::new(text).shown, &[]]));
                }
                None => lines.extend(unified_diff::unchanged(text)),
            }
        }
        lines
    }

    fn document(&self, index: usize) -> Document<'t> {
        self.edited.get(&index).cloned().unwrap_or_else(|| Document::new(self.texts[index]))
    }

    /// Whether git finds the place of a document's changes after lines have moved, or the file has grown.
    fn stands_alone(&self, index: usize, document: &Document<'t>) -> bool {
        let lines = self.lines(|at| (at == index).then_some(document));
        !lines.last().is_some_and(DiffLine::is_changed) && !Hunks::unique(&lines).is_ambiguous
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
        let candidates = self.texts.iter().enumerate().rev();
        for (index, text) in candidates.filter(|(_, text)| text.contains(object.name()) && text.contains(object.kind()))
        {
            let [root] = &parse_values(text).unwrap_or_default()[..] else { continue };
            let item = root.at_path(path_of_items(root)).items().iter().rposition(|it| is_equivalent(it, object));
            if item.is_some() || is_equivalent(root, object) {
                return Ok((index, item));
            }
        }
        Err(NoDiff::Unsupported)
    }

    /// Returns the document, provided that it parses to the expected objects and that a diff may show its changes.
    fn checked(&self, index: usize, document: Document<'t>) -> Result<Document<'t>, NoDiff> {
        let document = document.parsed()?;
        let lines = self.lines(|at| (at == index).then_some(&document));
        if !unified_diff::can_show_changes(&lines)
            || !unified_diff::has_trailing_context(&lines)
            || unified_diff::appends_without_context(&lines)
        {
            return Err(NoDiff::MayShowSecret);
        }
        Ok(document)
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

    /// Returns the document, provided that it parses to the expected objects.
    fn parsed(self) -> Result<Self, NoDiff> {
        let found = parse_values(&self.edited).ok_or(NoDiff::Unsupported)?;
        let is_expected = is_equivalent(&Value::List(found), &Value::List(self.expected.clone()));
        if is_expected { Ok(self) } else { Err(NoDiff::Unsupported) }
    }

    fn items_mut(&mut self) -> &mut Vec<Value> {
        self.expected[0].list_mut(path_of_items(&self.original_root))
    }

    fn rewritten(&self, position: Option<usize>) -> Result<Self, NoDiff> {
        // Overriding a key that a merge key supplies would copy its whole value, with any secrets in it.
        if yaml_rewrite::parse_syntax(self.original, None).is_none_or(|root| root.has_merge_key()) {
            return Err(NoDiff::Unsupported);
        }
        let hidden = unified_diff::hidden_lines(self.original, &self.shown);
        let edited = yaml_rewrite::rewrite_at(&self.edited, None, &self.expected[0], &hidden, position);
        Ok(Document { edited: edited.ok_or(NoDiff::Unsupported)?, ..self.clone() })
    }

    /// New lines need no check: they have only text of the lines that they replace, and of the kustomize patch.
    fn lines(&self) -> Vec<DiffLine<'_>> {
        unified_diff::compare([self.original, &self.edited], [&self.shown, &[]])
    }
}
