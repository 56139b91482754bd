//! The resources of one Terraform root module as a flat list, independent of the input format.

use crate::tables::terraform_addresses::SourceLines;
use ekssim_terraform::computed_default;
use serde_json::{Map, Value};
use std::sync::Arc;

/// The root module of one Terraform plan or state, with the resources of all its child modules.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct RootModule {
    /// The managed resources and data sources, in file order. Only the types in the `allow_list` module are kept. For a
    /// plan, the planned resources come first, followed by the data sources of the prior state.
    pub resources: Vec<Resource>,
    /// A plan's `configuration`, or null. Its constants may be secrets and must not be shown.
    pub configuration: Value,
    /// A plan's `variables`, as `{"NAME": {"value": ...}}`, or null. Their values may be secrets and must not be shown.
    pub variables: Value,
}

/// One instance of a resource or data source.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Resource {
    /// The full address, such as `module.eks.module.group["a"].aws_eks_node_group.this[0]`.
    pub address: String,
    /// The module instances that contain the resource, outermost first. Empty in the root module.
    pub module_path: Vec<ModulePathSegment>,
    pub mode: ResourceMode,
    /// The resource type, such as `aws_eks_node_group`.
    pub type_name: String,
    /// The block name, such as `this`.
    pub name: String,
    pub index: Option<InstanceKey>,
    /// The attributes that the `allow_list` module lets the importer keep. Nested blocks are arrays. Values that are
    /// unknown until apply are absent.
    pub attributes: Map<String, Value>,
    /// A plan's `after_unknown`, which has the shape of the attributes and holds `true` for each unknown value. Null if
    /// the input is a Terraform state.
    pub after_unknown: Value,
    /// A hash of the attributes that the importer discards. Comparing two hashes shows whether a discarded attribute
    /// has changed.
    pub discarded_attributes_hash: u64,
    /// Where its owner would edit it, if it comes from source.
    pub source: Option<Arc<SourceLines>>,
}

/// One level of a module path: `module.group["a"]`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ModulePathSegment {
    pub name: String,
    pub index: Option<InstanceKey>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ResourceMode {
    #[default]
    Managed,
    Data,
}

/// The instance key from `count` or `for_each`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum InstanceKey {
    Count(u64),
    ForEach(String),
}

/// A warning about a resource. It describes a problem, or an assumption that the importer made.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ResourceWarning {
    /// The address of the resource.
    pub address: String,
    /// The message, without a final period. It never quotes a Terraform constant or variable, because they may be
    /// secrets.
    pub text: String,
}

impl Resource {
    /// Returns the value at a dotted path, such as `vpc_config.subnet_ids`. If a nested block is repeated, the path
    /// leads into the first one. Returns `None` for null and for the empty string.
    pub fn get(&self, path: &str) -> Option<&Value> {
        let (first, rest) = path.split_once('.').unwrap_or((path, ""));
        value_at(self.attributes.get(first)?, rest)
    }

    pub fn text(&self, path: &str) -> Option<&str> {
        self.get(path)?.as_str()
    }

    pub fn count(&self, path: &str) -> Option<u64> {
        self.get(path)?.as_u64()
    }

    pub fn flag(&self, path: &str) -> Option<bool> {
        self.get(path)?.as_bool()
    }

    /// Like [`Self::get`], but a computed attribute that source omits has the value that AWS would give it.
    pub fn get_or_default(&self, path: &str) -> Option<Value> {
        let is_omitted = self.source.is_some() && !self.is_unknown(path);
        self.get(path).cloned().or_else(|| computed_default(&self.type_name, path).filter(|_| is_omitted))
    }

    /// Whether it may not exist yet, so that nothing shows that it works.
    pub fn is_new(&self) -> bool {
        self.source.is_some() || self.is_unknown("id")
    }

    /// Returns the strings of the list at a dotted path.
    pub fn texts(&self, path: &str) -> Vec<&str> {
        self.items(path).iter().filter_map(Value::as_str).collect()
    }

    /// Returns the items of the list or repeated block at a dotted path.
    pub fn items(&self, path: &str) -> &[Value] {
        self.get(path).and_then(Value::as_array).map_or(&[], Vec::as_slice)
    }

    /// Returns the entries of the string map at a dotted path.
    pub fn text_map(&self, path: &str) -> impl Iterator<Item = (&str, &str)> + use<'_> {
        let entries = self.get(path).and_then(Value::as_object).into_iter().flatten();
        entries.filter_map(|(key, value)| Some((key.as_str(), value.as_str()?)))
    }

    /// Gives this resource the Terraform address of `other`.
    pub fn copy_address_from(&mut self, other: &Resource) {
        self.address.clone_from(&other.address);
        self.module_path.clone_from(&other.module_path);
        self.name.clone_from(&other.name);
        self.index.clone_from(&other.index);
    }

    /// Whether the plan marks the value at a dotted path as unknown until apply.
    pub fn is_unknown(&self, path: &str) -> bool {
        value_at(&self.after_unknown, path) == Some(&Value::Bool(true))
    }

    /// Whether the plan marks an attribute, or any value within it, as unknown until apply.
    pub fn contains_unknown_value(&self, attribute: &str) -> bool {
        self.after_unknown.get(attribute).is_some_and(contains_true)
    }
}

pub(super) fn parse_instance_key(index: &Value) -> Option<InstanceKey> {
    index.as_u64().map(InstanceKey::Count).or_else(|| index.as_str().map(|key| InstanceKey::ForEach(key.to_owned())))
}

/// Returns an address without the directory of its root module, which it has unless that is the cluster's.
pub(crate) fn without_root(address: &str) -> &str {
    let before_keys = address.split("[\"").next().unwrap_or(address);
    &address[before_keys.rfind('/').map_or(0, |at| at + 1)..]
}

/// Splits an address into its module path and the rest. An instance key may contain dots and brackets.
pub(super) fn split_module_path(address: &str) -> (Vec<ModulePathSegment>, &str) {
    let (mut steps, mut address) = (Vec::new(), without_root(address));
    while let Some(rest) = address.strip_prefix("module.") {
        let (name, mut rest) = rest.split_at(rest.find(['.', '[']).unwrap_or(rest.len()));
        let mut index = None;
        if let Some(inside) = rest.strip_prefix('[') {
            let mut values = serde_json::Deserializer::from_str(inside).into_iter::<Value>();
            index = values.next().and_then(Result::ok).as_ref().and_then(parse_instance_key);
            rest = inside.get(values.byte_offset() + 1..).unwrap_or_default();
        }
        steps.push(ModulePathSegment { name: name.to_owned(), index });
        address = rest.strip_prefix('.').unwrap_or_default();
    }
    (steps, address)
}

fn contains_true(flags: &Value) -> bool {
    match flags {
        Value::Array(items) => items.iter().any(contains_true),
        Value::Object(fields) => fields.values().any(contains_true),
        flag => *flag == true,
    }
}

/// Returns the value at a dotted path, like [`Resource::get`].
pub(super) fn value_at<'v>(value: &'v Value, path: &str) -> Option<&'v Value> {
    let step = |value: &'v Value, key: &str| match value {
        Value::Array(blocks) => blocks.first()?.get(key),
        value => value.get(key),
    };
    let found = path.split('.').filter(|key| !key.is_empty()).try_fold(value, step)?;
    (!found.is_null() && found.as_str() != Some("")).then_some(found)
}

/// Returns the string at a dotted path.
pub(super) fn text_at<'v>(value: &'v Value, path: &str) -> Option<&'v str> {
    value_at(value, path)?.as_str()
}
