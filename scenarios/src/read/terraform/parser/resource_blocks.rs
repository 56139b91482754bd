//! Parses one item of a Terraform resource list. The item is a resource instance from `terraform show -json`, an entry
//! of `resource_changes`, or a resource with all its instances from a raw state file.

use super::super::allow_list::{self, AttributeSchema};
use super::super::digest;
use super::super::prior_state::Action;
use super::super::resources::{Resource, ResourceMode, parse_instance_key, split_module_path};
use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};
use std::fmt;

/// The name of the pseudo-attribute that holds the hash of the skipped attributes. The leading space rules out a clash
/// with a real attribute.
const DIGEST_ATTRIBUTE: &str = " unread";

/// One item of a resource list, reduced to the keys and attributes that the importer uses.
pub(super) struct ResourceBlock(Map<String, Value>);

/// A resource address and an error message.
type ResourceError = (String, String);

/// The instances of a resource.
#[derive(Default)]
pub(super) struct Instances {
    pub resources: Vec<Resource>,
    /// The addresses and digests of the instances that are not simulated.
    pub unsimulated_digests: Vec<(String, u64)>,
}

/// An item of `resource_changes`.
#[derive(Default)]
pub(super) struct ResourceChangeEntry {
    pub address: String,
    pub previous_address: Option<String>,
    pub action: Option<Action>,
    /// The `after_unknown` value, if it marks any attribute as unknown.
    pub after_unknown: Option<Value>,
    /// The resource before the change. Empty if the resource is new or unchanged.
    pub before: Instances,
}

impl ResourceBlock {
    fn text(&self, key: &str) -> &str {
        self.0.get(key).and_then(Value::as_str).unwrap_or_default()
    }

    pub fn mode(&self) -> ResourceMode {
        parse_mode(&self.0)
    }

    /// Returns the block's resource instances, or none if the importer ignores its resource type.
    pub fn into_instances(mut self) -> Result<Instances, ResourceError> {
        let allowed = allowed_attributes(self.mode(), self.text("type")).filter(|_| !is_deposed(&self.0));
        let Some(allowed) = allowed else { return Ok(Instances::default()) };
        let Some(Value::Array(instances)) = self.0.remove("instances") else {
            let values = self.0.remove("values");
            return Ok(Instances::from_resources([self.build_resource(self.0.get("index"), values, allowed)?]));
        };
        let instances = instances.into_iter().filter_map(|it| if let Value::Object(it) = it { Some(it) } else { None });
        let resource = |mut instance: Map<String, Value>| {
            let attributes = instance.remove("attributes");
            self.build_resource(instance.get("index_key"), attributes, allowed)
        };
        let resources: Result<Vec<_>, _> = instances.filter(|instance| !is_deposed(instance)).map(resource).collect();
        resources.map(Instances::from_resources)
    }

    /// Converts the block to a resource change. Returns `None` if the importer ignores its resource type.
    pub fn into_change(mut self) -> Result<Option<ResourceChangeEntry>, ResourceError> {
        let allowed = allowed_attributes(self.mode(), self.text("type"));
        let (Some(allowed), Some(Value::Object(mut change))) = (allowed, self.0.remove("change")) else {
            return Ok(None);
        };
        if is_deposed(&self.0) {
            // A deposed object (one that was replaced but not yet destroyed) is in neither the prior state nor the
            // planned values. It may still have nodes, so its deletion counts as a change.
            let address = format!("{} (deposed)", self.text("address"));
            let before = Instances { unsimulated_digests: vec![(address.clone(), 0)], ..Instances::default() };
            return Ok(Some(ResourceChangeEntry {
                address,
                action: Some(Action::Delete),
                before,
                ..ResourceChangeEntry::default()
            }));
        }
        let (after_unknown, before) = (change.remove("after_unknown").filter(contains_true), change.remove("before"));
        let actions = change.get("actions").and_then(Value::as_array).into_iter().flatten();
        let actions: Vec<&str> = actions.filter_map(Value::as_str).collect();
        let before =
            before.filter(|before| before.is_object() && self.mode() == ResourceMode::Managed && actions != ["no-op"]);
        let before =
            before.map(|before| self.build_resource(self.0.get("index"), Some(before), allowed)).transpose()?;
        Ok(Some(ResourceChangeEntry {
            address: self.text("address").to_owned(),
            previous_address: Some(self.text("previous_address").to_owned()).filter(|address| !address.is_empty()),
            action: Action::parse(&actions),
            after_unknown,
            before: Instances::from_resources(before),
        }))
    }

    fn build_resource(
        &self,
        index: Option<&Value>,
        values: Option<Value>,
        allowed: &AttributeSchema,
    ) -> Result<Resource, ResourceError> {
        let (mode, type_name, name) = (self.mode(), self.text("type").to_owned(), self.text("name").to_owned());
        let mut address = self.text("address").to_owned();
        if address.is_empty() {
            let parts = [self.text("module"), if mode == ResourceMode::Data { "data" } else { "" }, &type_name, &name];
            address = parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(".");
        }
        if let Some(index) = index.filter(|index| !index.is_null() && !address.ends_with(']')) {
            address = format!("{address}[{index}]");
        }
        let mut attributes = if let Some(Value::Object(values)) = values { values } else { Map::new() };
        let mut discarded_digest = attributes.remove(DIGEST_ATTRIBUTE).and_then(|digest| digest.as_u64()).unwrap_or(0);
        allowed
            .retain_allowed(&mut attributes, &mut discarded_digest)
            .map_err(|(path, problem)| (format!("{address}: {path}"), problem))?;
        let (module_path, index) = (split_module_path(&address).0, index.and_then(parse_instance_key));
        Ok(Resource {
            address,
            module_path,
            mode,
            type_name,
            name,
            index,
            attributes,
            after_unknown: Value::Null,
            discarded_attributes_hash: discarded_digest,
            source: None,
        })
    }
}

impl Instances {
    fn from_resources(all: impl IntoIterator<Item = Resource>) -> Instances {
        let is_read = |it: &Resource| allow_list::schema_of_type(it.mode, &it.type_name).is_some();
        let (resources, others): (Vec<Resource>, Vec<Resource>) = all.into_iter().partition(is_read);
        // Only an `aws_ec2_tag` resource has a `key` attribute here. Ignore such a resource unless a Kubernetes
        // controller reads that tag.
        let others = others.into_iter().filter(|it| it.text("key").is_none_or(digest::is_kubernetes_tag));
        let digests = others
            .map(|it| (it.address, it.discarded_attributes_hash.wrapping_add(digest::of_attributes(&it.attributes))));
        Instances { resources, unsimulated_digests: digests.collect() }
    }
}

fn allowed_attributes(mode: ResourceMode, type_name: &str) -> Option<&'static AttributeSchema> {
    allow_list::schema_of_type(mode, type_name).or_else(|| allow_list::schema_of_unsimulated_type(mode, type_name))
}

fn parse_mode(block: &Map<String, Value>) -> ResourceMode {
    if block.get("mode").is_some_and(|mode| mode == "data") { ResourceMode::Data } else { ResourceMode::Managed }
}

/// Whether a block is a deposed object: a resource instance that Terraform has replaced but not yet destroyed.
fn is_deposed(block: &Map<String, Value>) -> bool {
    ["deposed", "deposed_key"]
        .iter()
        .any(|key| block.get(*key).and_then(Value::as_str).is_some_and(|it| !it.is_empty()))
}

fn contains_true(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.iter().any(contains_true),
        Value::Object(map) => map.values().any(contains_true),
        value => value.as_bool() == Some(true),
    }
}

pub(super) struct ResourceBlockDeserializer;

impl<'de> DeserializeSeed<'de> for ResourceBlockDeserializer {
    type Value = ResourceBlock;

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<ResourceBlock, D::Error> {
        match json.deserialize_map(KeyFilter::Block)? {
            Value::Object(block) => Ok(ResourceBlock(block)),
            _ => Ok(ResourceBlock(Map::new())),
        }
    }
}

/// A serde visitor that keeps the keys that the importer uses, and skips the others without storing them.
#[derive(Clone, Copy)]
enum KeyFilter {
    Block,
    /// Filters the `change` or the `instances` of a resource.
    Instance(&'static AttributeSchema),
    Attributes(&'static AttributeSchema),
}

impl<'de> DeserializeSeed<'de> for KeyFilter {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<Value, D::Error> {
        json.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for KeyFilter {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if matches!(self, KeyFilter::Attributes(_)) { "an object with attributes" } else { "a resource" })
    }

    fn visit_unit<E: Error>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    /// Accepts a boolean, because a deleted resource has a boolean instead of an object as its `after_unknown`.
    fn visit_bool<E: Error>(self, _: bool) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Value, A::Error> {
        let mut kept = Vec::new();
        while let Some(item) = items.next_element_seed(self)? {
            kept.push(item);
        }
        Ok(Value::Array(kept))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Value, A::Error> {
        let (mut kept, mut discarded_digest) = (Map::new(), 0_u64);
        while let Some(key) = map.next_key::<String>()? {
            let allowed_for_type = || match kept.get("type").and_then(Value::as_str) {
                Some(type_name) if kept.contains_key("mode") => allowed_attributes(parse_mode(&kept), type_name),
                _ => Some(allow_list::union_of_all_schemas()),
            };
            let (keeps_whole_value, nested_filter) = match (self, key.as_str()) {
                (
                    KeyFilter::Block,
                    "address" | "previous_address" | "module" | "mode" | "type" | "name" | "index" | "deposed"
                    | "deposed_key",
                )
                | (KeyFilter::Instance(_), "index_key" | "deposed" | "actions") => (true, None),
                (KeyFilter::Block, "values") => (false, allowed_for_type().map(KeyFilter::Attributes)),
                (KeyFilter::Block, "instances" | "change") => (false, allowed_for_type().map(KeyFilter::Instance)),
                (KeyFilter::Instance(allowed), "attributes" | "before" | "after_unknown") => {
                    (false, Some(KeyFilter::Attributes(allowed)))
                }
                (KeyFilter::Attributes(allowed), key) => (allowed.allows(key), None),
                _ => (false, None),
            };
            match nested_filter {
                Some(filter) => _ = kept.insert(key, map.next_value_seed(filter)?),
                None if keeps_whole_value => _ = kept.insert(key, map.next_value()?),
                None if matches!(self, KeyFilter::Attributes(_)) => {
                    discarded_digest = discarded_digest.wrapping_add(digest::of_streamed_attribute(&key, &mut map)?);
                }
                None => _ = map.next_value::<IgnoredAny>()?,
            }
        }
        kept.extend((discarded_digest != 0).then(|| (DIGEST_ATTRIBUTE.to_owned(), discarded_digest.into())));
        Ok(Value::Object(kept))
    }
}
