//! Reads YAML from a stream, one document at a time. A long list is read one item at a time.

use super::object_sink::{self, ObjectSink};
use super::{InputItem, fast_yaml, helm_output};
use crate::text::problem::InputError;
use crate::text::source::limits::{DOCUMENT_BYTES_MAX, DOCUMENT_VALUES_MAX, too_large_message};
use crate::text::yaml::{Documents, Node, Value, parse_fragment, parse_list_item};
use std::io::{BufRead, Read};
use std::path::Path;
use std::thread;

/// The maximum size in bytes of a document that is parsed in one piece. A longer document is parsed one list item at a
/// time. The result is the same, unless a YAML alias refers to another item.
const STREAMING_THRESHOLD_BYTES: usize = 4 << 20;

/// Reads all documents of a stream.
pub(super) fn read(reader: impl BufRead, objects: &mut ObjectSink<'_>) -> Result<(), InputError> {
    read_with_streaming_threshold(reader, STREAMING_THRESHOLD_BYTES, objects)
}

/// Reads all documents like [`read`], but parses a list item by item once it exceeds `streaming_threshold_bytes` bytes.
pub(super) fn read_with_streaming_threshold(
    mut reader: impl BufRead,
    streaming_threshold_bytes: usize,
    objects: &mut ObjectSink<'_>,
) -> Result<(), InputError> {
    let mut document = Document::new(1, streaming_threshold_bytes);
    let mut line = Vec::new();
    let mut section = helm_output::Section::default();
    for number in 1.. {
        line.clear();
        let input_error = |why: String| InputError::new(objects.path, number, "", why);
        let mut limited = reader.by_ref().take(DOCUMENT_BYTES_MAX as u64 + 1);
        match limited.read_until(b'\n', &mut line).map_err(|error| input_error(error.to_string()))? {
            0 => break,
            length if length > DOCUMENT_BYTES_MAX => return Err(input_error(too_large_message("object"))),
            _ => {}
        }
        let text = str::from_utf8(&line).map_err(|_| input_error("the file is not valid UTF-8".to_owned()))?;
        let text = section.keep_or_blank_line(text);
        if is_document_marker(text, "---") && document.has_content {
            std::mem::replace(&mut document, Document::new(number, streaming_threshold_bytes)).finish(objects)?;
        }
        document.push_line(number, text, objects)?;
    }
    document.finish(objects)
}

/// Returns whether a line is the given document marker, such as `---`. In YAML, a marker ends a document even inside a
/// scalar.
fn is_document_marker(line: &str, marker: &str) -> bool {
    line.strip_prefix(marker).is_some_and(|rest| rest.is_empty() || rest.starts_with([' ', '\t', '\n', '\r']))
}

/// A run of consecutive lines from one YAML document.
#[derive(Debug, Default)]
struct Fragment {
    /// The 1-based number of the first line.
    line: usize,
    text: String,
}

/// A document that is being read, split into the text before, in and after its `items` list.
struct Document {
    streaming_threshold_bytes: usize,
    has_content: bool,
    before_items: Fragment,
    items: Vec<Fragment>,
    after_items: Fragment,
    /// The indentation of the items' hyphens, while inside the list.
    item_indent: Option<usize>,
    /// Whether the previous line was `items:`.
    is_after_items_key: bool,
    buffered_bytes: usize,
    /// Whether some items have already been passed to the importer.
    has_flushed_items: bool,
    /// The items without a `kind`, which are held back until the kind of the list is known.
    items_without_kind: Vec<Node>,
}

impl Document {
    fn new(line: usize, streaming_threshold_bytes: usize) -> Document {
        Document {
            streaming_threshold_bytes,
            has_content: false,
            before_items: Fragment { line, text: String::new() },
            items: Vec::new(),
            after_items: Fragment::default(),
            item_indent: None,
            is_after_items_key: false,
            buffered_bytes: 0,
            has_flushed_items: false,
            items_without_kind: Vec::new(),
        }
    }

    fn push_line(&mut self, number: usize, line: &str, objects: &mut ObjectSink<'_>) -> Result<(), InputError> {
        let rest = line.trim_start_matches(' ');
        let indent = line.len() - rest.len();
        let is_blank = rest.trim_end().is_empty() || rest.starts_with('#');
        self.has_content |= !is_blank && !line.starts_with('%');
        let is_item = rest.starts_with("- ") || rest.trim_end() == "-";
        if self.is_after_items_key && !is_blank {
            self.is_after_items_key = false;
            self.item_indent = is_item.then_some(indent);
        }
        let is_in_list =
            self.item_indent.is_some_and(|hyphens| is_blank || indent > hyphens || indent == hyphens && is_item);
        if is_in_list && is_item && self.item_indent == Some(indent) {
            if self.buffered_bytes > self.streaming_threshold_bytes {
                self.flush_items(objects)?;
            }
            self.items.push(Fragment { line: number, text: String::new() });
        } else if !is_in_list && self.item_indent.take().is_some() {
            self.after_items.line = number;
        }
        self.is_after_items_key |= self.items.is_empty() && !self.has_flushed_items && line.trim_end() == "items:";
        self.buffered_bytes += line.len();
        let part = self.current_fragment(is_in_list);
        if part.text.len() + line.len() > DOCUMENT_BYTES_MAX {
            return Err(InputError::new(objects.path, part.line, "", too_large_message("object")));
        }
        part.text.push_str(line);
        Ok(())
    }

    fn current_fragment(&mut self, is_in_list: bool) -> &mut Fragment {
        match self.items.last_mut() {
            Some(item) if is_in_list => item,
            _ if self.after_items.line > 0 => &mut self.after_items,
            _ => &mut self.before_items,
        }
    }

    /// Parses the completed items and passes them to the importer.
    fn flush_items(&mut self, objects: &mut ObjectSink<'_>) -> Result<(), InputError> {
        self.has_flushed_items = true;
        self.buffered_bytes = 0;
        for documents in parse_items_in_parallel(objects.path, &self.items, objects.keeps_all_fields()) {
            for list in take_roots_and_warn_of_duplicates(documents?, objects) {
                let Value::List(items) = list.value else { continue };
                for item in items {
                    objects.check_count(self.items_without_kind.len(), item.line)?;
                    self.items_without_kind.extend(objects.process_list_item(item)?);
                }
            }
        }
        self.items.clear();
        Ok(())
    }

    fn finish(mut self, objects: &mut ObjectSink<'_>) -> Result<(), InputError> {
        if self.has_flushed_items {
            self.flush_items(objects)?;
            return self.finish_streamed_list(objects);
        }
        let mut text = self.before_items.text;
        self.items.iter().for_each(|item| text.push_str(&item.text));
        text.push_str(&self.after_items.text);
        if is_eksctl_config(&text) {
            objects.emit(InputItem::Eksctl("\n".repeat(self.before_items.line - 1) + &text));
            return Ok(());
        }
        let roots = parse_roots(&text, self.before_items.line, objects)?;
        // A `ClusterConfig` in flow style or with quoted keys is recognized only once it is parsed.
        if roots.iter().any(object_sink::is_eksctl_config) {
            objects.emit(InputItem::Eksctl("\n".repeat(self.before_items.line - 1) + &text));
            return Ok(());
        }
        roots.into_iter().try_for_each(|node| objects.process_document(node))
    }

    /// Finishes a list that was parsed item by item. Parses the fields around `items`, and processes the items that
    /// were waiting for the list's `kind`.
    fn finish_streamed_list(self, objects: &mut ObjectSink<'_>) -> Result<(), InputError> {
        let mut list: Option<Node> = None;
        for part in [self.before_items, self.after_items].into_iter().filter(|part| !part.text.is_empty()) {
            for node in parse_roots(&part.text, part.line, objects)? {
                match (&mut list, node) {
                    (Some(Node { value: Value::Map(all), .. }), Node { value: Value::Map(more), .. }) => {
                        all.extend(more)
                    }
                    (list, node) => *list = Some(node),
                }
            }
        }
        let list = list.expect("a list always has its `items` key");
        objects.process_items_without_kind(&list, self.items_without_kind)
    }
}

/// Parses a fragment of the file that starts at `line`.
fn parse_roots(text: &str, line: usize, objects: &mut ObjectSink<'_>) -> Result<Vec<Node>, InputError> {
    parse_fragment(objects.path, text, line - 1).map(|documents| take_roots_and_warn_of_duplicates(documents, objects))
}

/// Warns of duplicate keys, and returns the root nodes.
fn take_roots_and_warn_of_duplicates(documents: Documents, objects: &mut ObjectSink<'_>) -> Vec<Node> {
    documents.duplicate_keys.iter().for_each(|error| objects.warn_of_duplicate_key(error.line, &error.field));
    documents.roots
}

/// Parses list items in parallel, and returns them in their original order.
fn parse_items_in_parallel(
    path: &Path,
    items: &[Fragment],
    keeps_all_fields: bool,
) -> Vec<Result<Documents, InputError>> {
    // The fast reader does not count values, but each takes at least a byte.
    let is_fast = |item: &Fragment| !keeps_all_fields && item.text.len() <= DOCUMENT_VALUES_MAX;
    let parse = |item: &Fragment| match is_fast(item).then(|| fast_yaml::read(&item.text, item.line)).flatten() {
        Some(node) => Ok(Documents { roots: vec![node], duplicate_keys: Vec::new() }),
        None => parse_list_item(path, &item.text, item.line - 1),
    };
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let chunk = items.len().div_ceil(cores).max(1);
    thread::scope(|scope| {
        let workers = items.chunks(chunk).map(|items| scope.spawn(move || items.iter().map(parse).collect::<Vec<_>>()));
        let workers: Vec<_> = workers.collect();
        workers.into_iter().flat_map(|chunk| chunk.join().expect("the parser does not panic")).collect()
    })
}

/// Whether a document is an eksctl `ClusterConfig`. Such a document is passed on as text, because its placeholders must
/// be substituted before it is parsed.
fn is_eksctl_config(text: &str) -> bool {
    let is = |line: &str, key: &str, value: &str| {
        let rest = line.strip_prefix(key).and_then(|rest| rest.strip_prefix(':'));
        rest.is_some_and(|rest| rest.trim().trim_matches(['"', '\'']).starts_with(value))
    };
    text.lines().any(|line| is(line, "apiVersion", "eksctl.io/"))
}
