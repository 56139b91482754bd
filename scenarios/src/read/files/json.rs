//! A streaming JSON reader that yields one object at a time and records line numbers.

use super::dropped_fields::ObjectPart;
use super::object_sink::ObjectSink;
use crate::text::problem::InputError;
use crate::text::source::limits::{DOCUMENT_BYTES_MAX, DOCUMENT_VALUES_MAX, too_large_message};
use crate::text::yaml::{Entry, Node, Value};
use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::error::Category;
use std::cell::{Cell, RefCell};
use std::fmt;
use std::io::{self, Read};

/// Reads all JSON values of a stream, which may be the concatenated output of several kubectl commands.
pub(super) fn read(reader: impl Read, objects: &mut ObjectSink<'_>) -> Result<(), InputError> {
    let context = Context::default();
    let reader = LineCounter { reader, context: &context, buffer: vec![0; 1 << 16], position: 0, end: 0 };
    let mut json = serde_json::Deserializer::from_reader(reader);
    while json.end().is_err() {
        let read = DocumentVisitor { context: &context, objects }.deserialize(&mut json);
        for (line, key) in context.duplicate_keys.take() {
            objects.warn_of_duplicate_key(line, &key);
        }
        let node = read.map_err(|error| context.abort_error.take().unwrap_or_else(|| syntax_error(&error, objects)))?;
        node.map_or(Ok(()), |node| objects.process_document(node))?;
        context.size.take();
    }
    Ok(())
}

fn syntax_error(error: &serde_json::Error, objects: &ObjectSink<'_>) -> InputError {
    let reason = error.to_string();
    let reason = reason.rsplit_once(" at line ").map_or(reason.as_str(), |(reason, _)| reason);
    let why = match error.classify() {
        Category::Eof => "unexpected end of JSON; the file is truncated".to_owned(),
        Category::Io => reason.to_owned(),
        // Rewrite serde's message, because it quotes the value, which may be a password.
        _ if reason.starts_with("invalid type: ") => {
            let expected = reason.rsplit_once(", expected ").map_or("an object", |(_, expected)| expected);
            format!("invalid JSON: expected {expected}, found a different type")
        }
        _ => format!("invalid JSON: {reason}"),
    };
    InputError::new(objects.path, error.line(), "", why)
}

/// How much of a document, or of an item of its list, has been read.
#[derive(Clone, Copy, Default)]
struct Size {
    bytes: usize,
    values: usize,
}

/// The state that all visitors of a stream share.
#[derive(Default)]
struct Context {
    /// The number of line breaks read so far.
    line_break_count: Cell<usize>,
    size: Cell<Size>,
    /// The input error that aborted parsing.
    abort_error: RefCell<Option<InputError>>,
    /// The duplicate keys, with their lines.
    duplicate_keys: RefCell<Vec<(usize, String)>>,
}

impl Context {
    fn current_line(&self) -> usize {
        self.line_break_count.get() + 1
    }

    fn count_values<E: Error>(&self, count: usize) -> Result<(), E> {
        self.size.update(|size| Size { values: size.values + count, ..size });
        if self.size.get().values > DOCUMENT_VALUES_MAX {
            return Err(E::custom(format!("this object has more than {DOCUMENT_VALUES_MAX} values")));
        }
        Ok(())
    }

    /// Reads the next item of a list of objects. It has its own limits, and adds nothing to the size of the list.
    fn next_item<'de, A: SeqAccess<'de>>(
        &self,
        items: &mut A,
        objects: &mut ObjectSink<'_>,
    ) -> Result<Option<Option<Node>>, A::Error> {
        let of_list = self.size.take();
        let item = items.next_element_seed(DocumentVisitor { context: self, objects })?;
        self.size.set(of_list);
        Ok(item)
    }

    fn abort_on_error<T, E: Error>(&self, result: Result<T, InputError>) -> Result<T, E> {
        result.map_err(|error| {
            *self.abort_error.borrow_mut() = Some(error);
            E::custom("an object was not taken")
        })
    }

    /// Builds a mapping. If a key is duplicated, its last value wins. kubectl sorts keys, so a quick check for strictly
    /// ascending keys usually rules out duplicates.
    fn build_map(&self, line: usize, mut entries: Vec<Entry>) -> Node {
        if !entries.is_sorted_by(|a, b| a.key < b.key) {
            let mut order: Vec<usize> = (0..entries.len()).collect();
            order.sort_by(|a, b| (&entries[*a].key, a).cmp(&(&entries[*b].key, b)));
            let equal = order.windows(2).filter(|pair| entries[pair[0]].key == entries[pair[1]].key);
            let duplicates = equal.clone().map(|pair| (entries[pair[1]].line, entries[pair[1]].key.clone()));
            self.duplicate_keys.borrow_mut().extend(duplicates);
            let mut earlier: Vec<usize> = equal.map(|pair| pair[0]).collect();
            earlier.sort_unstable();
            earlier.into_iter().rev().for_each(|at| _ = entries.remove(at));
        }
        Node::new(line, Value::Map(entries))
    }
}

/// A reader that counts lines and bytes, and skips indentation. It returns one byte per call, which is how `serde_json` reads.
struct LineCounter<'c, R> {
    reader: R,
    context: &'c Context,
    buffer: Vec<u8>,
    position: usize,
    end: usize,
}

impl<R: Read> Read for LineCounter<'_, R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.position == self.end {
            if self.context.size.get().bytes > DOCUMENT_BYTES_MAX {
                return Err(io::Error::other(too_large_message("object")));
            }
            (self.position, self.end) = (0, self.reader.read(&mut self.buffer)?);
            self.context.size.update(|size| Size { bytes: size.bytes + self.end, ..size });
        }
        let (Some(byte), true) = (into.first_mut(), self.position < self.end) else { return Ok(0) };
        *byte = self.buffer[self.position];
        self.position += 1;
        if *byte == b'\n' {
            self.context.line_break_count.update(|count| count + 1);
            // JSON strings cannot span lines, so spaces after a line break are always indentation. Skip them, because
            // they make up half of kubectl's output.
            self.position += self.buffer[self.position..self.end].iter().take_while(|byte| **byte == b' ').count();
        }
        Ok(1)
    }
}

/// Visits a JSON document or a list item. An object with a `kind` is passed to the importer. An object without one is
/// returned to the caller.
struct DocumentVisitor<'c, 'o, 'a> {
    context: &'c Context,
    objects: &'o mut ObjectSink<'a>,
}

impl<'de> DeserializeSeed<'de> for DocumentVisitor<'_, '_, '_> {
    type Value = Option<Node>;

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<Self::Value, D::Error> {
        json.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for DocumentVisitor<'_, '_, '_> {
    type Value = Option<Node>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a Kubernetes object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let DocumentVisitor { context, objects } = self;
        let (line, mut entries, mut items_without_kind) = (context.current_line(), Vec::new(), None);
        let part = if objects.keeps_all_fields() { ObjectPart::Other } else { ObjectPart::TopLevel };
        while let Some(key) = map.next_key_seed(KeyVisitor { context, part })? {
            match key {
                Some(key) if key.text == "items" => {
                    items_without_kind = Some(map.next_value_seed(ItemsVisitor { context, objects: &mut *objects })?);
                }
                key => entries.extend(read_entry(key, context, &mut map)?),
            }
        }
        let node = context.build_map(line, entries);
        match items_without_kind {
            Some(items_without_kind) => {
                context.abort_on_error(objects.process_items_without_kind(&node, items_without_kind)).map(|()| None)
            }
            None if node.get("kind").is_none() => Ok(Some(node)),
            None => context.abort_on_error(objects.process_document(node)).map(|()| None),
        }
    }

    /// Reads a top-level array, as jq writes it.
    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Self::Value, A::Error> {
        let DocumentVisitor { context, objects } = self;
        while let Some(node) = context.next_item(&mut items, objects)? {
            node.map_or(Ok(()), |node| context.abort_on_error(objects.process_document(node)))?;
        }
        Ok(None)
    }
}

/// Visits the `items` of a list. Passes each item with a `kind` to the importer, and returns the other items.
struct ItemsVisitor<'c, 'o, 'a> {
    context: &'c Context,
    objects: &'o mut ObjectSink<'a>,
}

impl<'de> DeserializeSeed<'de> for ItemsVisitor<'_, '_, '_> {
    type Value = Vec<Node>;

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<Self::Value, D::Error> {
        json.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for ItemsVisitor<'_, '_, '_> {
    type Value = Vec<Node>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list of objects")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Self::Value, A::Error> {
        let (context, objects) = (self.context, self.objects);
        let mut items_without_kind = Vec::new();
        while let Some(node) = context.next_item(&mut items, objects)? {
            items_without_kind.extend(node);
            context.abort_on_error(objects.check_count(items_without_kind.len(), context.current_line()))?;
        }
        Ok(items_without_kind)
    }

    /// Accepts `null`, which is how Go encodes an empty list.
    fn visit_unit<E: Error>(self) -> Result<Self::Value, E> {
        Ok(Vec::new())
    }
}

/// A mapping key whose value is not dropped during parsing.
struct KeptKey {
    line: usize,
    text: String,
    /// The part of the Kubernetes object that the key's value belongs to.
    part: ObjectPart,
}

/// Visits a mapping key, and yields `None` if its value is dropped.
struct KeyVisitor<'c> {
    context: &'c Context,
    part: ObjectPart,
}

impl<'de> DeserializeSeed<'de> for KeyVisitor<'_> {
    type Value = Option<KeptKey>;

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<Self::Value, D::Error> {
        json.deserialize_str(self)
    }
}

impl<'de> Visitor<'de> for KeyVisitor<'_> {
    type Value = Option<KeptKey>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a key")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Self::Value, E> {
        let line = self.context.current_line();
        Ok(self.part.part_under_key(text).map(|part| KeptKey { line, text: text.to_owned(), part }))
    }
}

/// Reads the value for `key` and returns the entry. If `key` is `None`, the field is dropped and its value is skipped.
fn read_entry<'de, A: MapAccess<'de>>(
    key: Option<KeptKey>,
    context: &Context,
    map: &mut A,
) -> Result<Option<Entry>, A::Error> {
    let Some(KeptKey { line, text, part }) = key else { return map.next_value::<IgnoredAny>().map(|_| None) };
    context.count_values::<A::Error>(2)?;
    let node = map.next_value_seed(ValueVisitor { context, part, line })?;
    Ok(Some(Entry { key: text, line, node }))
}

/// A serde visitor for a JSON value inside an object.
#[derive(Clone, Copy)]
struct ValueVisitor<'c> {
    context: &'c Context,
    part: ObjectPart,
    /// The earliest line on which the value can start.
    line: usize,
}

impl<'de> DeserializeSeed<'de> for ValueVisitor<'_> {
    type Value = Node;

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<Node, D::Error> {
        json.deserialize_any(self)
    }
}

impl ValueVisitor<'_> {
    /// Creates an unquoted scalar at `self.line`. The parser's current line could be wrong, because the parser may
    /// already have read the line break after the value.
    fn plain_scalar<E>(self, text: impl ToString) -> Result<Node, E> {
        Ok(Node::new(self.line, Value::Scalar { text: text.to_string(), plain: true }))
    }
}

impl<'de> Visitor<'de> for ValueVisitor<'_> {
    type Value = Node;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value")
    }

    fn visit_bool<E>(self, value: bool) -> Result<Node, E> {
        self.plain_scalar(value)
    }

    fn visit_i64<E>(self, value: i64) -> Result<Node, E> {
        self.plain_scalar(value)
    }

    fn visit_u64<E>(self, value: u64) -> Result<Node, E> {
        self.plain_scalar(value)
    }

    fn visit_f64<E>(self, value: f64) -> Result<Node, E> {
        self.plain_scalar(value)
    }

    fn visit_unit<E>(self) -> Result<Node, E> {
        self.plain_scalar("null")
    }

    fn visit_str<E>(self, text: &str) -> Result<Node, E> {
        Ok(Node::new(self.context.current_line(), Value::Scalar { text: text.to_owned(), plain: false }))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Node, A::Error> {
        let (line, mut nodes) = (self.context.current_line(), Vec::new());
        while let Some(node) = items.next_element_seed(ElementVisitor(self))? {
            nodes.push(node);
        }
        Ok(Node::new(line, Value::List(nodes)))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Node, A::Error> {
        let (context, part) = (self.context, self.part);
        let (line, mut entries) = (context.current_line(), Vec::new());
        while let Some(key) = map.next_key_seed(KeyVisitor { context, part })? {
            entries.extend(read_entry(key, context, &mut map)?);
        }
        Ok(context.build_map(line, entries))
    }
}

/// Visits a list item inside an object, and records the line on which it starts.
struct ElementVisitor<'c>(ValueVisitor<'c>);

impl<'de> DeserializeSeed<'de> for ElementVisitor<'_> {
    type Value = Node;

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<Node, D::Error> {
        self.0.context.count_values::<D::Error>(1)?;
        json.deserialize_any(ValueVisitor { line: self.0.context.current_line(), ..self.0 })
    }
}
