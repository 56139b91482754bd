//! Splits the documents of a file into objects, and passes them to the importer.

use super::dropped_fields::drop_bulky_and_secret_fields;
use super::{InputItem, OBJECTS_MAX, format_detection};
use crate::tables::diagnostics::Diagnostics;
use crate::tables::manifests::{Manifest, record_helm_templates};
use crate::tables::tree::Line;
use crate::text::problem::InputError;
use crate::text::yaml::{Entry, Node, Value};
use sim_eks::objects::DiagnosticKind;
use std::path::Path;

/// Passes the objects of one file to the importer, and counts them.
pub(super) struct ObjectSink<'a> {
    pub file: u32,
    pub path: &'a Path,
    /// The number of objects in all files so far.
    pub total_object_count: usize,
    /// Whether the file has an eksctl `ClusterConfig`. The importer receives a `ClusterConfig` as text, not as a parsed
    /// object.
    pub has_eksctl_config: bool,
    /// Whether objects that the importer does not know are passed on too.
    pub accepts_any_object: bool,
    /// See [`super::InputFile::refuses_toml`].
    pub refuses_toml: bool,
    pub errors: Vec<InputError>,
    diagnostics: &'a mut Diagnostics,
    on_item: &'a mut dyn FnMut(u32, InputItem),
}

impl<'a> ObjectSink<'a> {
    pub fn new(
        file: u32,
        path: &'a Path,
        count: usize,
        diagnostics: &'a mut Diagnostics,
        on_item: &'a mut dyn FnMut(u32, InputItem),
    ) -> Self {
        ObjectSink {
            file,
            path,
            total_object_count: count,
            has_eksctl_config: false,
            accepts_any_object: false,
            refuses_toml: false,
            errors: Vec::new(),
            diagnostics,
            on_item,
        }
    }

    /// Notes which Helm template each object came from, if the objects are kept for patches. `text` is the whole file.
    pub fn record_helm_templates(&mut self, text: &str) {
        if let Some(manifests) = &mut self.diagnostics.manifests {
            record_helm_templates(manifests, self.file, text);
        }
    }

    /// Processes a whole document: an object, or a list of objects.
    pub fn process_document(&mut self, mut node: Node) -> Result<(), InputError> {
        if let Value::List(items) = node.value {
            return items.into_iter().try_for_each(|item| self.process_document(item));
        }
        // A Helm template whose condition is false may render as `{}`.
        if matches!(&node.value, Value::Map(entries) if entries.is_empty()) {
            return Ok(());
        }
        let items = match &mut node.value {
            Value::Map(entries) => entries.iter().position(|entry| entry.key == "items").map(|at| entries.remove(at)),
            _ => None,
        };
        match items {
            None => self.process_object(node),
            Some(Entry { node: Node { value: Value::List(items), .. }, .. }) => {
                let mut items_without_kind = Vec::new();
                for item in items {
                    items_without_kind.extend(self.process_list_item(item)?);
                }
                self.process_items_without_kind(&node, items_without_kind)
            }
            // Go encodes an empty list as `null`.
            Some(_) => self.process_items_without_kind(&node, Vec::new()),
        }
    }

    /// Processes a list item, or returns the item if it has no `kind`. Such an item gets its kind from the list's
    /// `kind`, which may come later in the file.
    pub fn process_list_item(&mut self, node: Node) -> Result<Option<Node>, InputError> {
        if node.get("kind").is_none() {
            return Ok(Some(node));
        }
        self.process_document(node).map(|()| None)
    }

    /// Processes the items of `list` that have no `kind`. Their kind is derived from the list's kind, such as Pod from
    /// PodList.
    pub fn process_items_without_kind(&mut self, list: &Node, items_without_kind: Vec<Node>) -> Result<(), InputError> {
        let Some(kind) = list.get("kind") else {
            // Some responses of the AWS CLI have `items` too.
            if self.accepts_any_object && list.peek("apiVersion").is_none() {
                return items_without_kind.into_iter().try_for_each(|node| self.process_object(node));
            }
            // The output of `aws arc-zonal-shift list-managed-resources`.
            if items_without_kind.iter().any(|item| item.peek("zonalAutoshiftStatus").is_some()) {
                let (line, node) = (list.line, Node::new(list.line, Value::List(items_without_kind)));
                return self.process_object(Node::new(
                    line,
                    Value::Map(vec![Entry { key: "managedResources".to_owned(), line, node }]),
                ));
            }
            let last = list.entries().iter().map(|entry| entry.line).max().unwrap_or(list.line);
            let why = "the list has no kind; kubectl writes it last, so the file may be truncated";
            return Err(InputError::new(self.path, last, "kind", why));
        };
        let name = kind.node.text().and_then(|kind| kind.strip_suffix("List")).unwrap_or_default().to_owned();
        for mut node in items_without_kind {
            let kind = Node::new(node.line, Value::Scalar { text: name.clone(), plain: true });
            match &mut node.value {
                Value::Map(entries) if !name.is_empty() => {
                    entries.push(Entry { key: "kind".to_owned(), line: node.line, node: kind });
                }
                _ => {}
            }
            self.process_object(node)?;
        }
        Ok(())
    }

    fn process_object(&mut self, mut node: Node) -> Result<(), InputError> {
        self.total_object_count += 1;
        self.check_count(0, node.line)?;
        if self.accepts_any_object {
            (self.on_item)(self.file, InputItem::Object(node));
            return Ok(());
        }
        node = format_detection::restore_aws_response_key(node);
        match format_detection::check_is_importable_object(self.path, &node) {
            Ok(()) if is_eksctl_config(&node) => self.has_eksctl_config = true,
            Ok(()) => {
                if let Some(manifests) = &mut self.diagnostics.manifests {
                    manifests.extend(Manifest::new(self.file, &node));
                }
                drop_bulky_and_secret_fields(&mut node);
                (self.on_item)(self.file, InputItem::Object(node));
            }
            Err(error) => self.errors.push(error),
        }
        Ok(())
    }

    /// Fails if there are too many objects, together with the `waiting` items of a list whose kind is not known yet.
    pub fn check_count(&self, waiting: usize, line: usize) -> Result<(), InputError> {
        if self.total_object_count + waiting > OBJECTS_MAX {
            let why = format!(
                "the input exceeds the total limit of {OBJECTS_MAX} objects; omit kinds that are not needed, such as \
                 events"
            );
            return Err(InputError::new(self.path, line, "", why));
        }
        Ok(())
    }

    /// Whether the parsers must keep the bulky fields that they normally drop. This is the case when the caller
    /// collects the complete manifests.
    pub fn keeps_all_fields(&self) -> bool {
        self.diagnostics.manifests.is_some()
    }

    /// Counts an input item and passes it to the importer. Used for all items except Kubernetes objects and AWS CLI
    /// responses.
    pub fn emit(&mut self, item: InputItem) {
        self.total_object_count += 1;
        (self.on_item)(self.file, item);
    }

    pub fn warn_of_duplicate_key(&mut self, line: usize, key: &str) {
        let line = Line { file: self.file, ..Line::from(line) };
        let text =
            "duplicate key. The last value is used, as in kubectl, but Kustomize and Flux reject the file".to_owned();
        self.diagnostics.warn(DiagnosticKind::RefusedOperation, line, key, text);
    }
}

/// Whether an object is an eksctl `ClusterConfig`.
pub(super) fn is_eksctl_config(node: &Node) -> bool {
    let text = |key: &str| node.peek(key).and_then(Node::text).unwrap_or_default();
    text("kind") == "ClusterConfig" && text("apiVersion").starts_with("eksctl.io/")
}
