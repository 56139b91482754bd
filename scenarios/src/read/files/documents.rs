//! Reads the objects of a JSON or YAML text, whatever their kinds.

use super::object_sink::ObjectSink;
use super::{InputItem, read_text};
use crate::tables::diagnostics::Diagnostics;
use crate::text::problem::InputError;
use crate::text::yaml::Node;
use std::path::Path;

/// Calls `on_object` for each document of `text`, and for each item of a list.
pub(crate) fn for_each_object(path: &Path, text: String, on_object: &mut dyn FnMut(&Node)) -> Result<(), InputError> {
    let mut diagnostics = Diagnostics::default();
    let mut on_item = |_: u32, item: InputItem| {
        if let InputItem::Object(object) = item {
            on_object(&object);
        }
    };
    let mut objects = ObjectSink::new(1, path, 0, &mut diagnostics, &mut on_item);
    objects.accepts_any_object = true;
    read_text(path, text, &mut objects)
}
