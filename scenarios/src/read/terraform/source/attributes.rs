//! Converts evaluated attributes to the types of the allow-list, as the provider would, and lists the unknown ones.

use super::super::allow_list::AttributeSchema;
use super::super::digest;
use super::super::resources::{Resource, parse_instance_key, split_module_path};
use super::{Places, nat_addresses};
use crate::read::workloads::names_a_host;
use crate::tables::terraform_addresses::SourceLines;
use crate::text::yaml::{self, Node, parse_fragment};
use base64::prelude::{BASE64_STANDARD, Engine};
use ekssim_terraform::{Data, Instance, MADE_UP, Reason, SECRET, Unknown, Value};
use serde_json::{Map, Value as Json};
use std::path::Path;
use std::rc::Rc;

/// The attributes that hold a document, of which only some settings are read.
const DOCUMENTS: [&str; 10] = [
    "user_data",
    "user_data_base64",
    "values",
    "set.value",
    "yaml_body",
    "manifest",
    "configuration_values",
    "tag.key",
    "tag.value",
    "tags.key",
];
/// The last words of the attributes that refer to something, for which a made-up ID or name is as good as the real one.
const REFERENCES: [&str; 12] =
    ["id", "ids", "arn", "arns", "name", "prefix", "identifier", "groups", "subnets", "configuration", "tags", "all"];

/// Stands for the unknown addresses of a security group rule. RFC 5737 reserves it for documentation.
const UNUSED_ADDRESS: &str = "192.0.2.255/32";
/// Stands for an unknown part of a manifest.
const UNKNOWN_PART: &str = "unknown-part";
/// The last words of the keys whose values name no service that a pod needs. The list is an assumption.
const KEYS_WITHOUT_ADDRESS: &str =
    "arn banner bucket env environment id key level message password region secret sentry_dsn text token version";
/// Words in the namespaces and names of the ConfigMaps that configure simulated controllers.
const CONTROLLER_WORDS: [&str; 8] =
    ["kube-system", "nginx", "istio", "traefik", "operator", "autoscaler", "karpenter", UNKNOWN_PART];

/// An attribute that is set, to a value that is not known.
pub(super) struct UnknownAttribute {
    /// The dotted path.
    pub path: String,
    pub cause: Rc<Unknown>,
    /// For a manifest whose kind is known, whether it says where nodes are launched.
    pub is_of_pool: Option<bool>,
}

/// Whether source needs an attribute that the allow-list does not have.
pub(super) fn is_also_read(type_name: &str, attribute: &str) -> bool {
    type_name == "helm_release" && ["repository", "set_list", "set_sensitive", "postrender"].contains(&attribute)
}

pub(super) fn resource_of(
    instance: &Instance,
    schema: &AttributeSchema,
    places: Places<'_>,
) -> (Resource, Vec<UnknownAttribute>) {
    // What the owner edits about NAT gateways is their number.
    let counted = instance.count_position.filter(|_| instance.type_name == "aws_nat_gateway");
    let lines = SourceLines {
        folder: places.request.folder.to_owned(),
        declaration: places.of(counted.unwrap_or(instance.position)),
        ignored_changes: instance.ignored_changes().iter().map(|it| it.replace("[0]", "")).collect(),
        is_created_first: instance.is_created_before_destroy(),
        ..SourceLines::default()
    };
    let mut converter = Converter { places, lines, unknowns: Vec::new() };
    let (mut attributes, flags) = converter.block(&mut instance.attributes.iter(), schema, "");
    // Any edit but that of its own tags makes a new version.
    if instance.type_name == "aws_launch_template" {
        let versioned = instance.attributes.iter().filter(|(name, _)| !["id", "name", "tags"].contains(&name.as_str()));
        let text = Json::from_iter(versioned.map(|(_, it)| plain_json(it))).to_string();
        attributes.insert("latest_version".to_owned(), format!("v{:x}", digest::of_value(&text.into())).into());
    }
    let address = without_markers(&instance.address);
    let resource = Resource {
        module_path: split_module_path(&address).0,
        address,
        type_name: instance.type_name.clone(),
        name: instance.name.clone(),
        index: parse_instance_key(&plain_json(&instance.key)),
        attributes,
        after_unknown: flags.into(),
        discarded_attributes_hash: converter.lines.discarded.values().fold(0, |sum, it| sum.wrapping_add(*it)),
        source: Some(converter.lines.into()),
        ..Resource::default()
    };
    if let Some(kind) = known_parts_of_manifest(instance)["kind"].as_str().filter(|it| !it.contains(UNKNOWN_PART)) {
        let is_of_pool = kind.contains("Node") || ["Provisioner", "List"].contains(&kind);
        converter.unknowns.iter_mut().for_each(|it| it.is_of_pool = Some(is_of_pool));
    }
    (resource, converter.unknowns)
}

pub(super) fn without_markers(text: &str) -> String {
    text.replace([MADE_UP, SECRET], "")
}

struct Converter<'a> {
    places: Places<'a>,
    lines: SourceLines,
    unknowns: Vec<UnknownAttribute>,
}

type Fields<'i, 'v> = &'i mut dyn Iterator<Item = (&'v String, &'v Value)>;

impl Converter<'_> {
    fn discard(&mut self, prefix: &str, name: &str, value: &Value) {
        let digest = digest_of_attribute(name, value);
        if digest != 0 {
            let sum = self.lines.discarded.entry(format!("{prefix}{name}")).or_default();
            *sum = sum.wrapping_add(digest);
        }
    }

    /// Returns the known attributes, and the flags of the others as a plan's `after_unknown` has them.
    fn block(
        &mut self,
        fields: Fields<'_, '_>,
        schema: &AttributeSchema,
        prefix: &str,
    ) -> (Map<String, Json>, Map<String, Json>) {
        let (mut known, mut flags) = (Map::new(), Map::new());
        for (name, value) in fields.filter(|(_, value)| !matches!(value.data, Data::Null)) {
            let Some(schema) = schema.child(name) else {
                self.discard(prefix, name, value);
                continue;
            };
            let path = format!("{prefix}{name}");
            if let Some(origin) = value.origin {
                self.lines.attributes.entry(path.clone()).or_insert_with(|| self.places.of(origin));
            }
            match self.attribute(value, schema, &path) {
                Ok((json, _)) if json == "" => {}
                Ok((json, inner)) => {
                    known.insert(name.clone(), json);
                    flags.insert(name.clone(), inner);
                }
                // The evaluator makes up a range that EKS chooses.
                Err(cause) if name == "service_ipv4_cidr" && matches!(cause.reason, Reason::Computed(_)) => {}
                Err(cause) => {
                    self.discard(prefix, name, value);
                    // Without it, the translator would drop all routes, and the NAT gateways with them.
                    if name == "gateway_id" {
                        known.insert(name.clone(), "igw-unknown".into());
                    }
                    // Likewise all rules. A rule only allows, so the others tell whether this one is needed.
                    if ["cidr_blocks", "cidr_ipv4"].contains(&name.as_str()) {
                        known.insert(name.clone(), UNUSED_ADDRESS.into());
                    }
                    flags.insert(name.clone(), true.into());
                    self.unknowns.push(UnknownAttribute { path, cause, is_of_pool: None });
                }
            }
        }
        (known, flags)
    }

    fn attribute(&mut self, value: &Value, schema: &AttributeSchema, path: &str) -> Result<(Json, Json), Rc<Unknown>> {
        let json = match (schema.type_suffix(), &value.data) {
            (None, Data::Sequence(_, blocks)) => {
                let blocks = blocks.iter().map(|it| self.attribute(it, schema, path));
                let (known, flags): (Vec<Json>, Vec<Json>) = blocks.collect::<Result<_, _>>()?;
                return Ok((known.into(), flags.into()));
            }
            (None, Data::Mapping(_, fields)) => {
                let is_other_tag =
                    ["tag", "tags"].contains(&path) && fields.get("key").is_some_and(|it| !may_be_read(it));
                let mut fields = fields.iter().filter(|(_, it)| !is_other_tag || it.to_json().is_ok());
                let (known, flags) = self.block(&mut fields, schema, &format!("{path}."));
                return Ok((known.into(), flags.into()));
            }
            (Some("l"), Data::Sequence(_, items)) => {
                let set = items.iter().filter(|it| !matches!(it.data, Data::Null));
                set.map(|it| self.text(it, path)).collect::<Result<Vec<String>, _>>()?.into()
            }
            (Some("m"), Data::Mapping(_, fields)) => {
                let mut texts = Map::new();
                for (key, value) in fields.iter().filter(|(_, it)| !matches!(it.data, Data::Null)) {
                    match self.text(value, path) {
                        Err(_) if path.starts_with("tags") && !digest::is_kubernetes_tag(key) => {}
                        text => _ = texts.insert(without_markers(key), text?.into()),
                    }
                }
                // A selector in a manifest has the real name.
                let is_made_up = |(key, it): (&String, &Value)| {
                    digest::is_kubernetes_tag(key)
                        && (key.contains(MADE_UP) || matches!(&it.data, Data::Text(it) if it.contains(MADE_UP)))
                };
                return Ok((texts.into(), fields.iter().any(is_made_up).into()));
            }
            (Some("*"), _) => value.to_json().map(|_| plain_json(value))?,
            (Some(""), _) => self.text(value, path)?.into(),
            (Some("b"), _) => self.parsed::<bool>(value, path, "true or false")?.into(),
            (Some("n"), _) => self.parsed::<u32>(value, path, "an integer of 0 or more")?.into(),
            (Some("i"), _) => self.parsed::<i32>(value, path, "an integer")?.into(),
            (Some("l"), _) => return Err(mismatch(value, path, "a list")),
            _ => return Err(mismatch(value, path, "a map or a block")),
        };
        Ok((json, Json::Null))
    }

    fn parsed<T: std::str::FromStr>(&mut self, value: &Value, path: &str, expected: &str) -> Result<T, Rc<Unknown>> {
        self.text(value, path)?.parse().map_err(|_| mismatch(value, path, expected))
    }

    fn text(&mut self, value: &Value, path: &str) -> Result<String, Rc<Unknown>> {
        let mut text = match value.to_json()? {
            Json::String(text) => text,
            scalar @ (Json::Bool(_) | Json::Number(_)) => scalar.to_string(),
            _ => return Err(mismatch(value, path, "a single value")),
        };
        let decoded = BASE64_STANDARD.decode(&text).ok().and_then(|it| String::from_utf8(it).ok());
        if let Some(script) = decoded.filter(|it| Reason::of_placeholder(it).is_some()) {
            text = script;
        }
        let Some(reason) = Reason::of_placeholder(&text) else { return Ok(text) };
        let is_enough = match reason {
            Reason::Sensitive(_) => DOCUMENTS.contains(&path) && !text.starts_with(SECRET),
            _ if ["public_ip", "vpc_config.public_access_cidrs"].contains(&path) => {
                nat_addresses::is_placeholder(&text)
            }
            _ => DOCUMENTS.contains(&path) || path.rsplit(['_', '.']).next().is_some_and(|it| REFERENCES.contains(&it)),
        };
        if !is_enough {
            return Err(Rc::new(Unknown { reason, position: value.origin }));
        }
        self.lines.has_secrets |= text.contains(SECRET);
        Ok(without_markers(&text))
    }
}

fn mismatch(value: &Value, path: &str, expected: &str) -> Rc<Unknown> {
    let reason = Reason::Invalid(format!("{path}: expected {expected}"));
    value.to_json().err().unwrap_or_else(|| Rc::new(Unknown { reason, position: value.origin }))
}

/// Returns a value as JSON, with the reason in the place of each unknown part.
pub(super) fn plain_json(value: &Value) -> Json {
    match &value.data {
        Data::Text(text) => without_markers(text).into(),
        Data::Sequence(_, items) => items.iter().map(plain_json).collect(),
        Data::Mapping(_, fields) => {
            let mut object = Map::new();
            object.extend(fields.iter().map(|(key, it)| (without_markers(key), plain_json(it))));
            object.into()
        }
        _ => value.to_json().unwrap_or_else(|unknown| format!("{} {}", unknown.reason, value.derivation).into()),
    }
}

/// In a state, `false` and `0` stand for an unset value. In source they may override a default of the provider.
fn digest_of_attribute(name: &str, value: &Value) -> u64 {
    fn quote_scalars(json: &mut Json) {
        match json {
            Json::Bool(_) | Json::Number(_) => *json = json.to_string().into(),
            Json::Array(items) => items.iter_mut().for_each(quote_scalars),
            Json::Object(fields) => fields.values_mut().for_each(quote_scalars),
            Json::Null | Json::String(_) => {}
        }
    }
    let mut json = plain_json(value);
    quote_scalars(&mut json);
    digest::of_attribute(name, &json)
}

pub(super) fn digest_of(instance: &Instance) -> u64 {
    instance.attributes.iter().map(|(name, it)| digest_of_attribute(name, it)).fold(0, u64::wrapping_add)
}

/// Whether a controller may read the tag with this key.
fn may_be_read(key: &Value) -> bool {
    !matches!(&key.data, Data::Text(key) if !digest::is_kubernetes_tag(key))
}

pub(super) fn may_be_kubernetes_tag(instance: &Instance) -> bool {
    instance.attributes.get("key").is_none_or(may_be_read)
}

/// Returns the object of a resource whose manifest is partly unknown, or else `null`.
fn known_parts_of_manifest(instance: &Instance) -> Json {
    fn known_parts(value: &Value) -> Json {
        match &value.data {
            Data::Mapping(_, fields) => fields.iter().map(|(key, it)| (key.clone(), known_parts(it))).collect(),
            _ => value.to_json().unwrap_or_else(|_| UNKNOWN_PART.into()),
        }
    }
    let unknown = |name: &str| instance.attributes.get(name).filter(|it| it.to_json().is_err());
    let text = unknown("yaml_body").and_then(|_| instance.template_of("yaml_body"));
    let of_text = text.and_then(|text| decode_yaml(&text.replace('?', UNKNOWN_PART)));
    of_text.or_else(|| unknown("manifest").map(known_parts)).unwrap_or_default()
}

/// Whether a resource is a manifest that is not needed, whatever its unknown parts are: a Secret, one that is named after
/// CRDs, or a ConfigMap that has no address and configures no controller.
pub(super) fn is_irrelevant_manifest(instance: &Instance) -> bool {
    let text = instance.template_of("yaml_body").unwrap_or_default();
    let manifest = instance.attributes.get("manifest").map(plain_json).unwrap_or_default();
    if text.lines().filter(|line| line.starts_with("kind:")).eq(["kind: Secret"]) || manifest["kind"] == "Secret" {
        return true;
    }
    let object = known_parts_of_manifest(instance);
    if object == UNKNOWN_PART && ["_crd", "_crds"].iter().any(|it| instance.name.ends_with(it)) {
        return true;
    }
    let Some(data) = object["data"].as_object().filter(|_| object["kind"] == "ConfigMap") else { return false };
    let metadata = object["metadata"].to_string();
    let may_matter = |(key, value): (&String, &Json)| {
        let (lower, text) = (key.to_lowercase().replace('-', "_"), value.as_str().unwrap_or_default());
        let is_harmless =
            KEYS_WITHOUT_ADDRESS.split(' ').any(|end| lower == end || lower.ends_with(&format!("_{end}")));
        text.contains(UNKNOWN_PART) && !is_harmless || names_a_host(key, text)
    };
    !CONTROLLER_WORDS.iter().any(|word| metadata.contains(word)) && !data.iter().any(may_matter)
}

pub(super) fn decode_yaml(text: &str) -> Option<Json> {
    match &parse_fragment(Path::new(""), text, 0).ok()?.roots[..] {
        [] if text.trim().is_empty() => None,
        [] => Some(Json::Null),
        [only] => Some(typed_json(only)),
        _ => None,
    }
}

fn typed_json(node: &Node) -> Json {
    match &node.value {
        _ if node.is_null() => Json::Null,
        yaml::Value::Scalar { text, plain: true } => {
            let number = || text.parse().ok().or(node.integer()).map(Json::from).or(node.number().map(Json::from));
            node.boolean().map(Json::from).or_else(number).unwrap_or_else(|| text.as_str().into())
        }
        yaml::Value::Scalar { text, .. } => text.as_str().into(),
        yaml::Value::List(items) => items.iter().map(typed_json).collect(),
        yaml::Value::Map(entries) => entries.iter().map(|it| (it.key.clone(), typed_json(&it.node))).collect(),
    }
}
