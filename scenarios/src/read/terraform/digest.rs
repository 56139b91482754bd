//! Hashes of the attributes that the importer discards. A digest shows that a resource changes, without storing a value
//! that may be a secret.
//!
//! A digest is the sum of the hashes of its parts, so it does not depend on the order of keys or of the items of a set.
//! Terraform writes an unset value as null, `""`, `0`, `false` or `[]`, and all of these have the digest 0.

pub(super) use crate::resolve::scenario::node_group_discovery::is_kubernetes_tag;
use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};
use std::fmt;

/// The attributes whose changes cannot affect availability. These include descriptions, settings for Terraform itself,
/// values that AWS computes, and settings for logs and backups.
const IGNORED_ATTRIBUTES: &str = "id arn description tags_all tag_specifications timeouts status created_at create_date modified_at \
    owner_id unique_id latest_version default_version update_default_version preserve resources platform_version \
    certificate_authority identity enabled_cluster_log_types enabled_cloudwatch_logs_exports enabled_metrics monitoring \
    force_delete force_destroy force_detach_policies deletion_protection apply_immediately \
    skip_final_snapshot final_snapshot_identifier backup_retention_period backup_window latest_restorable_time \
    copy_tags_to_snapshot revoke_rules_on_delete wait timeout atomic max_history cleanup_on_fail yaml_incluster \
    live_manifest_incluster live_uid uid object";

/// The attributes that hold tags, as a map or as blocks with `key` and `value`.
const TAG_ATTRIBUTES: [&str; 2] = ["tags", "tag"];

const METADATA_ATTRIBUTE: &str = "metadata";

pub(super) fn is_ignored_attribute(key: &str) -> bool {
    IGNORED_ATTRIBUTES.split(' ').any(|known| known == key) || TAG_ATTRIBUTES.contains(&key)
}

/// Returns one digest of all given attributes, regardless of their order.
pub(super) fn of_attributes<'v>(attributes: impl IntoIterator<Item = (&'v String, &'v Value)>) -> u64 {
    attributes.into_iter().map(|(key, value)| of_attribute(key, value)).fold(0, u64::wrapping_add)
}

pub(super) fn of_attribute(key: &str, value: &Value) -> u64 {
    match value {
        _ if TAG_ATTRIBUTES.contains(&key) => of_value(&Value::Object(tags_read_by_controllers(value))),
        _ if key == METADATA_ATTRIBUTE => of_metadata(value),
        _ if is_ignored_attribute(key) => 0,
        value => hash_with_key(key, of_value(value)),
    }
}

/// Like [`of_attribute`], but reads the attribute's value from a streaming deserializer.
pub(super) fn of_streamed_attribute<'de, A: MapAccess<'de>>(key: &str, map: &mut A) -> Result<u64, A::Error> {
    if TAG_ATTRIBUTES.contains(&key) || key == METADATA_ATTRIBUTE {
        map.next_value().map(|value| of_attribute(key, &value))
    } else if is_ignored_attribute(key) {
        map.next_value::<IgnoredAny>().map(|_| 0)
    } else {
        map.next_value_seed(DigestVisitor).map(|digest| hash_with_key(key, digest))
    }
}

pub(super) fn of_value(value: &Value) -> u64 {
    DigestVisitor.deserialize(value).expect("every JSON value has a digest")
}

/// Returns the digest of the labels and annotations in the `metadata` block of a Kubernetes provider resource. The
/// block's other fields are ignored because they are computed, as is the whole `metadata` of a Helm release.
fn of_metadata(metadata: &Value) -> u64 {
    let block = metadata.get(0).unwrap_or(metadata);
    ["labels", "annotations"]
        .map(|key| hash_with_key(key, of_value(&block[key])))
        .into_iter()
        .fold(0, u64::wrapping_add)
}

fn tags_read_by_controllers(tags: &Value) -> Map<String, Value> {
    let map_tags = tags.as_object().into_iter().flatten().map(|(key, value)| (key.as_str(), value));
    let block_tags =
        tags.as_array().into_iter().flatten().filter_map(|tag| Some((tag["key"].as_str()?, &tag["value"])));
    let read = map_tags.chain(block_tags).filter(|(key, _)| is_kubernetes_tag(key));
    // The `=` prefix keeps an empty tag value from hashing to 0, which would mean that the tag is absent.
    read.map(|(key, value)| (key.to_owned(), Value::from(format!("={value}")))).collect()
}

/// Returns the FNV-1a hash of `bytes`, with `seed` mixed into the initial state.
fn hash(seed: u64, bytes: &[u8]) -> u64 {
    let step = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
    bytes.iter().fold(seed ^ 0xcbf2_9ce4_8422_2325, step)
}

/// Combines a key with the digest of its value. Returns 0 for an unset value, so that an unset attribute has the same
/// digest as an absent one.
fn hash_with_key(key: &str, digest: u64) -> u64 {
    if digest == 0 { 0 } else { hash(hash(0, &digest.to_be_bytes()), key.as_bytes()) }
}

struct DigestVisitor;

impl<'de> DeserializeSeed<'de> for DigestVisitor {
    type Value = u64;

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<u64, D::Error> {
        json.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for DigestVisitor {
    type Value = u64;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value")
    }

    fn visit_unit<E: Error>(self) -> Result<u64, E> {
        Ok(0)
    }

    fn visit_bool<E: Error>(self, flag: bool) -> Result<u64, E> {
        Ok(flag.into())
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<u64, E> {
        Ok(number)
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<u64, E> {
        Ok(number as u64)
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<u64, E> {
        Ok(number.to_bits())
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<u64, E> {
        Ok(if text.is_empty() { 0 } else { hash(0, text.as_bytes()) })
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<u64, A::Error> {
        let mut sum = 0_u64;
        while let Some(digest) = items.next_element_seed(DigestVisitor)? {
            sum = sum.wrapping_add(hash_with_key("[]", digest));
        }
        Ok(sum)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<u64, A::Error> {
        let mut sum = 0_u64;
        while let Some(key) = map.next_key::<String>()? {
            sum = sum.wrapping_add(hash_with_key(&key, map.next_value_seed(DigestVisitor)?));
        }
        Ok(sum)
    }
}
