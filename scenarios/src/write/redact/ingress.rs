//! Redacts the configuration of ingress controllers and proxies.

use super::REDACTED;
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// The path of the ingress-nginx binary. A container whose command line starts with this path is recognized as
/// ingress-nginx, whatever its image is called.
pub const NGINX_BINARY: &str = "/nginx-ingress-controller";

/// The flags of the AWS Load Balancer Controller and of ingress-nginx that the importer reads.
pub const KEPT_FLAGS: [&str; 13] = [
    "annotations-prefix",
    "configmap",
    "controller-class",
    "default-target-type",
    "enable-topology-aware-routing",
    "feature-gates",
    "ingress-class",
    "ingress-class-by-name",
    "load-balancer-class",
    "shutdown-grace-period",
    "watch-ingress-without-class",
    "watch-namespace",
    "watch-namespace-selector",
];

/// The settings of ingress-nginx, in its ConfigMap or in annotations, that are kept with their values.
const NGINX_SETTINGS: [&str; 13] = [
    "canary",
    "canary-weight",
    "canary-weight-total",
    "load-balance",
    "proxy-connect-timeout",
    "proxy-next-upstream",
    "proxy-next-upstream-timeout",
    "proxy-next-upstream-tries",
    "proxy-read-timeout",
    "service-upstream",
    "upstream-keepalive-connections",
    "upstream-keepalive-timeout",
    "worker-shutdown-timeout",
];

/// The ingress-nginx settings that are kept with a redacted value.
const NGINX_REDACTED_SETTINGS: [&str; 11] = [
    "affinity",
    "auth-url",
    "canary-by-cookie",
    "canary-by-header",
    "global-auth-url",
    "global-rate-limit",
    "limit-connections",
    "limit-rpm",
    "limit-rps",
    "mirror-target",
    "upstream-hash-by",
];

/// The controllers whose settings the importer reads.
#[derive(Clone, Copy, PartialEq)]
pub enum Controller {
    AwsLoadBalancer,
    IngressNginx,
    Istiod,
}

impl Controller {
    pub fn detect(container: &Map<String, Value>) -> Option<Controller> {
        let first_word = |key: &str| container.get(key).and_then(|list| list[0].as_str()).unwrap_or_default();
        let image = container.get("image").and_then(Value::as_str).unwrap_or_default();
        let name = image.rsplit('/').next().and_then(|name| name.split([':', '@']).next()).unwrap_or_default();
        let nginx_images = ["ingress-nginx/controller", "ingress-nginx-controller", "nginx-ingress-controller"];
        if name.contains("aws-load-balancer-controller") || name == "aws-alb-ingress-controller" {
            Some(Controller::AwsLoadBalancer)
        } else if nginx_images.iter().any(|known| image.contains(known))
            || ["command", "args"].into_iter().any(|key| first_word(key).ends_with(NGINX_BINARY))
        {
            Some(Controller::IngressNginx)
        } else {
            ["pilot", "istio-pilot", "istiod"].contains(&name).then_some(Controller::Istiod)
        }
    }
}

/// The ingress configuration found in the objects so far.
#[derive(Debug, Default)]
pub struct IngressRedactionState {
    /// The namespace and name of each ConfigMap that configures ingress-nginx, Istio or the priority expander.
    pub config_maps: BTreeSet<(String, String)>,
    /// The number that replaces each Ingress host and path, keyed by the original value.
    host_and_path_aliases: BTreeMap<String, usize>,
}

impl IngressRedactionState {
    /// Records the name of the ConfigMap that `workload` uses, if the workload runs ingress-nginx, istiod or the
    /// Cluster Autoscaler. `workload` must already be redacted.
    pub fn record_config_map(&mut self, workload: &Value) {
        let (template, workload_namespace) =
            (&workload["spec"]["template"], workload["metadata"]["namespace"].as_str());
        let workload_namespace = workload_namespace.unwrap_or("default");
        for container in template["spec"]["containers"].as_array().into_iter().flatten() {
            let found = match container.as_object().and_then(Controller::detect) {
                Some(Controller::IngressNginx) => {
                    let words = ["command", "args"].into_iter().filter_map(|key| container[key].as_array()).flatten();
                    let flag = words.filter_map(|word| word.as_str()?.strip_prefix("--configmap=")).next_back();
                    flag.map(|flag| match flag.split_once('/') {
                        Some((namespace, name)) if !namespace.starts_with("$(") => (namespace, name.to_owned()),
                        other => (workload_namespace, other.map_or(flag, |(_, name)| name).to_owned()),
                    })
                }
                Some(Controller::Istiod) => match template["metadata"]["labels"]["istio.io/rev"].as_str() {
                    None | Some("default") => Some((workload_namespace, "istio".to_owned())),
                    Some(revision) => Some((workload_namespace, format!("istio-{revision}"))),
                },
                _ => expander_namespace(container, workload_namespace)
                    .map(|namespace| (namespace, PRIORITY_EXPANDER_CONFIG_MAP.to_owned())),
            };
            // Validate the names, because they are passed to kubectl.
            let is_name = |name: &str| {
                name.starts_with(|first: char| first.is_ascii_alphanumeric())
                    && name.chars().all(|it| it.is_ascii_alphanumeric() || "-.".contains(it))
            };
            let valid = found.filter(|(namespace, name)| is_name(namespace) && is_name(name));
            self.config_maps.extend(valid.map(|(namespace, name)| (namespace.to_owned(), name)));
        }
    }

    /// Replaces the hosts and paths of an Ingress, which can hold tokens, with numbered aliases. Equal values get the
    /// same alias, so the importer can still match a canary Ingress to its main Ingress.
    pub fn anonymize_hosts_and_paths(&mut self, ingress: &mut Value) {
        let mut alias = |value: Option<&mut Value>| {
            let Some(Value::String(text)) = value.filter(|value| **value != "/" && **value != "") else { return };
            let next = self.host_and_path_aliases.len() + 1;
            *text = format!("{REDACTED}-{}", self.host_and_path_aliases.entry(text.clone()).or_insert(next));
        };
        for rule in ingress.pointer_mut("/spec/rules").and_then(Value::as_array_mut).into_iter().flatten() {
            alias(rule.get_mut("host"));
            let paths = rule.pointer_mut("/http/paths").and_then(Value::as_array_mut);
            paths.into_iter().flatten().for_each(|path| alias(path.get_mut("path")));
        }
    }
}

/// The name of the ConfigMap of the Cluster Autoscaler's priority expander.
const PRIORITY_EXPANDER_CONFIG_MAP: &str = "cluster-autoscaler-priority-expander";

/// Returns the namespace of the priority expander's ConfigMap, or `None` unless `container` runs the Cluster Autoscaler
/// with that expander. `container` must already be redacted.
fn expander_namespace<'v>(container: &'v Value, workload_namespace: &'v str) -> Option<&'v str> {
    let flag = |prefix: &str| {
        let words = ["command", "args"].into_iter().filter_map(|key| container[key].as_array()).flatten();
        words.filter_map(|word| word.as_str()?.strip_prefix(prefix)).next_back()
    };
    let namespace = flag("--namespace=").unwrap_or("kube-system");
    flag("--expander=")?.contains("priority").then_some(if namespace.starts_with('$') {
        workload_namespace
    } else {
        namespace
    })
}

/// Reduces the ConfigMap of ingress-nginx, Istio or the priority expander to the settings that the importer reads.
pub fn redact_config_map(object: &Value) -> Value {
    let mut data = object["data"].as_object().cloned().unwrap_or_default();
    data.retain(|key, value| match key.as_str() {
        "mesh" => redact_istio_config(value),
        "priorities" => object["metadata"]["name"] == PRIORITY_EXPANDER_CONFIG_MAP,
        _ => redact_nginx_setting(key, value),
    });
    let metadata = json!({"name": object["metadata"]["name"], "namespace": object["metadata"]["namespace"]});
    json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data})
}

/// Redacts an annotation of ingress-nginx or of Istio's proxy. Returns whether to keep the annotation.
pub fn redact_annotation(key: &str, value: &mut Value) -> bool {
    match key.split_once('/') {
        Some(("proxy.istio.io", "config")) => redact_istio_config(value),
        // Match the prefix loosely, because ingress-nginx's `--annotations-prefix` flag can change it.
        Some((prefix, name)) if prefix.contains("nginx") || prefix.contains("ingress") => {
            redact_nginx_setting(name, value)
        }
        _ => false,
    }
}

fn redact_nginx_setting(name: &str, value: &mut Value) -> bool {
    let hides_value = NGINX_REDACTED_SETTINGS.contains(&name);
    if hides_value && !matches!(value.as_str(), Some("" | "false" | "off")) {
        *value = REDACTED.into();
    }
    hides_value || NGINX_SETTINGS.contains(&name)
}

fn redact_istio_config(value: &mut Value) -> bool {
    *value = crate::read::workloads::trim_istio_config(value.as_str().unwrap_or_default()).into();
    true
}

/// Reduces an `alb.ingress.kubernetes.io/actions.*` annotation to the names and weights of its target Services. The
/// rest of the annotation can contain headers and response bodies.
pub fn redact_forward_action(action: &str) -> String {
    fn field<'v>(value: &'v Value, name: &str) -> &'v Value {
        let mut fields = value.as_object().into_iter().flatten();
        fields.find(|(key, _)| key.eq_ignore_ascii_case(name)).map_or(&Value::Null, |(_, value)| value)
    }
    let action: Value = serde_json::from_str(action).unwrap_or_default();
    let groups = field(field(&action, "forwardConfig"), "targetGroups").as_array().into_iter().flatten();
    let names_group = ["targetGroupARN", "targetGroupName"].iter().any(|key| !field(&action, key).is_null());
    let kept = groups
        .chain(names_group.then_some(&Value::Null))
        .map(|it| json!({"serviceName": field(it, "serviceName"), "weight": field(it, "weight")}));
    json!({"forwardConfig": {"targetGroups": kept.collect::<Vec<_>>()}}).to_string()
}
