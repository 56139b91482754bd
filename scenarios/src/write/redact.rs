//! The allow-list of snapshots and patch directories. Only the fields that the importer reads are kept, and free-form
//! values that can hold secrets are removed.
//!
//! [`trim_object`] drops every field that the importer does not read. However, that function keeps all
//! environment variables, arguments and annotations, because the importer searches them. This module removes the
//! variables, arguments and annotations that the importer does not recognize.

mod annotations;
mod container;
mod ingress;

use crate::known::aws_hosts::ONE_ZONE_BUCKET_SUFFIX;
use crate::load::import::trim_object;
pub(crate) use crate::read::REDACTED;
use crate::read::workloads::{AddressFinder, evicted_for, known_detail};
pub(crate) use annotations::is_kept_attribute;
pub(crate) use container::redact_probe_or_hook;
pub use ingress::redact_config_map;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

/// The fields that hold maps of labels or quantities, which are kept unchanged. Users choose the keys of these maps.
/// For example, a label named `env` must not be removed as if it were a container's `env` field.
const FIELDS_WITH_USER_KEYS: [&str; 6] = ["labels", "matchLabels", "nodeSelector", "selector", "tags", "hard"];

/// The VPC CNI environment variables that the importer converts to simulation parameters.
const VPC_CNI_VARIABLES: [&str; 6] = [
    "ENABLE_PREFIX_DELEGATION",
    "AWS_VPC_K8S_CNI_CUSTOM_NETWORK_CFG",
    "WARM_ENI_TARGET",
    "WARM_IP_TARGET",
    "MINIMUM_IP_TARGET",
    "WARM_PREFIX_TARGET",
];

/// Prefixes of the AWS tags that are kept. A cluster or a Karpenter node class uses these tags to find its subnets,
/// and the Cluster Autoscaler to find its groups.
const KEPT_TAG_PREFIXES: [&str; 8] = [
    "k8s.io/cluster-autoscaler/",
    "eks:nodegroup-name",
    "alpha.eksctl.io/nodegroup-name",
    "kubernetes.io/cluster/",
    "kubernetes.io/role/",
    "karpenter.sh/discovery",
    "alpha.eksctl.io/cluster-name",
    "Name",
];

/// Removes secrets and unused fields from the objects of one cluster.
#[derive(Debug, Default)]
pub struct Redactor {
    /// Finds network addresses in a pod's configuration, using the Services and ConfigMaps that have been processed so
    /// far.
    address_finder: AddressFinder,
    ingress_state: ingress::IngressRedactionState,
}

/// The object that contains the value being redacted.
struct EnclosingObject<'r> {
    name: String,
    namespace: String,
    address_finder: &'r AddressFinder,
    /// Returns the fixed phrase that stands for a message in the object's status.
    meaning_of_message: fn(&str) -> Option<&'static str>,
}

impl Redactor {
    /// Removes secrets and unused fields from a Kubernetes object or from an output of the AWS CLI.
    pub fn redact_and_trim(&mut self, object: &mut Value) {
        let text = |key: &str, default: &str| object["metadata"][key].as_str().unwrap_or(default).to_owned();
        let (name, namespace) = (text("name", ""), text("namespace", "default"));
        self.address_finder.note(object);
        if object["kind"] == "Ingress" {
            self.ingress_state.anonymize_hosts_and_paths(object);
        }
        let meaning_of_message = if object["status"]["reason"] == "Evicted" { evicted_for } else { known_detail };
        redact(object, &EnclosingObject { name, namespace, address_finder: &self.address_finder, meaning_of_message });
        trim_object(object);
        // Skip ReplicaSets, because the ReplicaSet of an old revision may refer to a ConfigMap that is no longer in
        // use.
        if object["kind"] != "ReplicaSet" {
            self.ingress_state.record_config_map(object);
        }
    }

    /// Records a Service or a ConfigMap, in memory only. When a pod is redacted later, its configuration is searched
    /// for the addresses of recorded Services, and these addresses are kept. The search includes the recorded
    /// ConfigMaps that the pod uses.
    pub fn add_address_source(&mut self, object: &Value) {
        self.address_finder.note(object);
    }

    /// Returns the namespace and name of each known ConfigMap that configures ingress-nginx, Istio or the priority
    /// expander.
    pub fn controller_config_maps(&self) -> &BTreeSet<(String, String)> {
        &self.ingress_state.config_maps
    }
}

fn redact(value: &mut Value, enclosing: &EnclosingObject<'_>) {
    let is_pod_spec = value["containers"].is_array();
    let variables = if is_pod_spec { container::derived_variables(value, enclosing) } else { Vec::new() };
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| redact(item, enclosing)),
        Value::Object(fields) => fields.retain(|key, value| redact_field(key, value, enclosing)),
        _ => {}
    }
    if let Some(containers) = value.get_mut("containers") {
        container::add_variables(containers, variables, enclosing);
    }
}

/// Redacts the value of a field. Returns whether to keep the field.
fn redact_field(key: &str, value: &mut Value, enclosing: &EnclosingObject<'_>) -> bool {
    match key {
        _ if FIELDS_WITH_USER_KEYS.contains(&key) => {}
        "annotations" => annotations::redact(value),
        "containers" | "initContainers" => objects_in(value).for_each(|fields| container::redact(fields, enclosing)),
        "triggers" => objects_in(value).for_each(redact_trigger),
        "Tags" => retain_items(value, |tag| {
            tag["Key"].as_str().is_some_and(|key| KEPT_TAG_PREFIXES.iter().any(|it| key.starts_with(it)))
        }),
        "message" => match value.as_str().and_then(enclosing.meaning_of_message) {
            Some(meaning) => *value = meaning.into(),
            None => return false,
        },
        "configurationValues" => *value = add_on_settings(value).into(),
        "userData" | "expression" | "url" => *value = REDACTED.into(),
        "imagePullSecrets" if value[0]["name"].is_string() => *value = json!([{ "name": REDACTED }]),
        "imagePullSecrets" => return false,
        "volumeAttributes" => *value = storage_location(value),
        "env" | "args" | "command" | "ephemeralContainers" | "data" | "stringData" | "binaryData" | "options" => {
            return false;
        }
        _ => redact(value, enclosing),
    }
    true
}

/// Returns the attributes of a CSI volume that show where its data is: the NFS server, and the suffix of a bucket in one zone.
fn storage_location(attributes: &Value) -> Value {
    let is_host = |text: &&str| text.chars().all(|it| it.is_ascii_alphanumeric() || ".-".contains(it));
    let server = attributes["server"].as_str().filter(is_host).map(|host| ("server", host.to_owned()));
    let bucket = attributes["bucketName"].as_str().filter(|name| name.ends_with(ONE_ZONE_BUCKET_SUFFIX));
    let bucket = bucket.map(|_| ("bucketName", format!("{REDACTED}{ONE_ZONE_BUCKET_SUFFIX}")));
    Value::from_iter(server.into_iter().chain(bucket))
}

/// Redacts the `metadata` of a KEDA trigger, which can hold connection strings. Only the known keys of CPU and memory
/// triggers are kept.
fn redact_trigger(trigger: &mut Map<String, Value>) {
    let is_resource = trigger.get("type").is_some_and(|kind| kind == "cpu" || kind == "memory");
    if let Some(Value::Object(metadata)) = trigger.get_mut("metadata") {
        metadata.retain(|key, _| is_resource && ["type", "value", "containerName"].contains(&key.as_str()));
    }
}

/// Extracts CoreDNS's autoscaling or the [`VPC_CNI_VARIABLES`] from the `configurationValues` of an EKS add-on, as JSON.
/// `configuration` is a string that contains JSON or YAML.
fn add_on_settings(configuration: &Value) -> String {
    let parsed =
        crate::text::yaml::parse_fragment(std::path::Path::new(""), configuration.as_str().unwrap_or_default(), 0);
    if let Some([min, max]) =
        parsed.ok().and_then(|it| crate::known::add_ons::read_coredns_autoscaling(it.roots.first()?))
    {
        return json!({"autoScaling": {"enabled": true, "minReplicas": min, "maxReplicas": max}}).to_string();
    }
    let separators = |it: char| it.is_whitespace() || "\"':,{}".contains(it);
    let lines = configuration.as_str().unwrap_or_default().lines().filter(|line| !line.trim_start().starts_with('#'));
    let words: Vec<&str> = lines.flat_map(|line| line.split(separators)).filter(|word| !word.is_empty()).collect();
    let known = words.windows(2).filter(|pair| VPC_CNI_VARIABLES.contains(&pair[0]) && is_boolean_or_numeric(pair[1]));
    json!({"env": known.map(|pair| (pair[0].to_owned(), pair[1].into())).collect::<Map<String, Value>>()}).to_string()
}

/// Returns whether a text is a Boolean, a number, a duration or a range such as `0:100`.
pub(crate) fn is_boolean_or_numeric(text: &str) -> bool {
    let is_numeric = text.len() <= 16 && text.chars().all(|it| it.is_ascii_digit() || ".:-hmsun".contains(it));
    ["true", "false"].iter().any(|word| word.eq_ignore_ascii_case(text))
        || is_numeric && text.starts_with(|first: char| first.is_ascii_digit() || first == '-')
}

/// Returns the JSON objects in a JSON array.
fn objects_in(list: &mut Value) -> impl Iterator<Item = &mut Map<String, Value>> {
    list.as_array_mut().into_iter().flatten().filter_map(Value::as_object_mut)
}

fn retain_items(list: &mut Value, keep: impl FnMut(&mut Value) -> bool) {
    if let Some(items) = list.as_array_mut() {
        items.retain_mut(keep);
    }
}
