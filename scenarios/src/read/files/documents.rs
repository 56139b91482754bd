//! Reads the objects of a JSON or YAML text, whatever their kinds.

use super::object_sink::ObjectSink;
use super::{InputItem, read_text};
use crate::tables::diagnostics::Diagnostics;
use crate::text::problem::InputError;
use crate::text::yaml::Node;
use std::path::Path;

/// Calls `on_object` for each document of `text`, and for each item of a list.
pub(crate) fn for_each_object(path: &Path, text: String, on_object: &mut dyn FnMut(&Node)) -> Result<(), InputError> {
    items_of(path, text, &mut |item| {
        if let InputItem::Object(object) = item {
            on_object(&object);
        }
    })
}

/// Like [`for_each_object`], and also passes on an eksctl file.
pub(crate) fn items_of(path: &Path, text: String, on_item: &mut dyn FnMut(InputItem)) -> Result<(), InputError> {
    let (mut diagnostics, mut on_item) = (Diagnostics::default(), |_: u32, item| on_item(item));
    let mut objects = ObjectSink::new(1, path, 0, &mut diagnostics, &mut on_item);
    objects.accepts_any_object = true;
    read_text(path, text, &mut objects)
}
