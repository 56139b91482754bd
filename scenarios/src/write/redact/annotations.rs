//! The annotations that are kept.

use super::{REDACTED, ingress, is_boolean_or_numeric};
use serde_json::Value;

/// Prefixes of the annotations that are kept with their values.
const KEPT_PREFIXES: [&str; 30] = [
    "apf.kubernetes.io/autoupdate-spec",
    "argocd.argoproj.io/hook",
    "autoscaling.keda.sh/paused",
    "cluster-autoscaler.kubernetes.io/",
    "config.linkerd.io/proxy-cpu-",
    "config.linkerd.io/proxy-memory-",
    "consul.hashicorp.com/connect-inject",
    "controller.kubernetes.io/pod-deletion-cost",
    "dapr.io/enabled",
    "gateway.istio.io/name-override",
    "helm.sh/hook",
    "ingressclass.kubernetes.io/is-default-class",
    "karpenter.sh/do-not-",
    "kubectl.kubernetes.io/default-container",
    "kubernetes.io/egress-bandwidth",
    "kubernetes.io/ingress-bandwidth",
    "kubernetes.io/ingress.class",
    "linkerd.io/inject",
    "networking.istio.io/service-type",
    "rabbitmq.com/disable-default-topology-spread-constraints",
    "service.kubernetes.io/topology-",
    "sidecar.istio.io/inject",
    "sidecar.istio.io/nativeSidecar",
    "sidecar.istio.io/proxyCPU",
    "sidecar.istio.io/proxyMemory",
    "sidecar.opentelemetry.io/inject",
    "storageclass.beta.kubernetes.io/is-default-class",
    "storageclass.kubernetes.io/is-default-class",
    "volume.beta.kubernetes.io/storage-class",
    "volume.kubernetes.io/selected-node",
];

/// The annotations that are kept only if their whole name matches. Other annotations with the same prefix can hold
/// secrets.
const KEPT_NAMES: [&str; 1] = ["vault.hashicorp.com/agent-inject"];

/// Annotations that are kept with a redacted value.
const KEPT_WITHOUT_VALUE: [&str; 6] = [
    "nginx.ingress.kubernetes.io/temporal-redirect",
    "nginx.ingress.kubernetes.io/permanent-redirect",
    "autoscaling.alpha.kubernetes.io/metrics",
    "eks.amazonaws.com/role-arn",
    "kubernetes.io/config.mirror",
    "sidecar.istio.io/status",
];

/// The annotation prefixes of the AWS Load Balancer Controller. Under these prefixes, the [`LOAD_BALANCER_SETTINGS`]
/// keep their values. Other values are redacted, because they can hold rules, headers and OIDC settings.
const LOAD_BALANCER_PREFIXES: [&str; 2] =
    ["alb.ingress.kubernetes.io/", "service.beta.kubernetes.io/aws-load-balancer-"];

/// The load balancer settings that are kept with their values. An entry is either an annotation name without its
/// prefix, or the name of a load balancer attribute or target group attribute.
const LOAD_BALANCER_SETTINGS: [&str; 34] = [
    "backend-protocol",
    "connection-draining-enabled",
    "connection-draining-timeout",
    "connection-idle-timeout",
    "cross-zone-load-balancing-enabled",
    "deregistration_delay.connection_termination.enabled",
    "deregistration_delay.timeout_seconds",
    "eip-allocations",
    "group.name",
    "healthcheck-healthy-threshold",
    "healthcheck-interval",
    "healthcheck-interval-seconds",
    "healthcheck-protocol",
    "healthcheck-timeout",
    "healthcheck-timeout-seconds",
    "healthcheck-unhealthy-threshold",
    "healthy-threshold-count",
    "idle_timeout.timeout_seconds",
    "internal",
    "ipv6-addresses",
    "load_balancing.algorithm.type",
    "load_balancing.cross_zone.enabled",
    "nlb-target-type",
    "private-ipv4-addresses",
    "scheme",
    "slow_start.duration_seconds",
    "stickiness.enabled",
    "subnets",
    "target-node-labels",
    "target-type",
    "tcp.idle_timeout.seconds",
    "type",
    "unhealthy-threshold-count",
    "zonal_shift.config.enabled",
];

pub fn redact(annotations: &mut Value) {
    let Some(entries) = annotations.as_object_mut() else { return *annotations = Value::Null };
    entries.retain(|key, value| {
        let setting = LOAD_BALANCER_PREFIXES.iter().find_map(|prefix| key.strip_prefix(prefix));
        match setting {
            Some(name) if LOAD_BALANCER_SETTINGS.contains(&name) => {}
            Some(name) if name.starts_with("actions.") => {
                *value = ingress::redact_forward_action(value.as_str().unwrap_or_default()).into()
            }
            Some(name) if name.contains("attributes") => {
                *value = redact_attributes(value.as_str().unwrap_or_default()).into()
            }
            Some(_) => *value = REDACTED.into(),
            None if KEPT_WITHOUT_VALUE.contains(&key.as_str()) => *value = REDACTED.into(),
            None if key.starts_with("delay-deletion.cluster-autoscaler.kubernetes.io/") => *value = REDACTED.into(),
            None if ingress::redact_annotation(key, value) => {}
            None if crate::read::workloads::is_sticky_annotation(key, value.as_str().unwrap_or_default()) => {
                *value = REDACTED.into()
            }
            None => {
                return KEPT_NAMES.contains(&key.as_str())
                    || KEPT_PREFIXES.iter().any(|prefix| key.starts_with(prefix));
            }
        }
        true
    });
}

/// Redacts a list such as `idle_timeout.timeout_seconds=30,access_logs.s3.bucket=logs`, keeping only the values that
/// [`is_kept_attribute`] accepts.
fn redact_attributes(list: &str) -> String {
    let pairs = list.split(',').filter_map(|pair| pair.split_once('=')).filter(|(key, _)| is_attribute_name(key));
    let kept =
        pairs.map(|(key, value)| format!("{key}={}", if is_kept_attribute(key, value) { value } else { REDACTED }));
    kept.collect::<Vec<_>>().join(",")
}

/// Whether a load balancer attribute keeps its value, because it is a known setting, a number or a Boolean.
pub(crate) fn is_kept_attribute(key: &str, value: &str) -> bool {
    LOAD_BALANCER_SETTINGS.contains(&key.trim()) || is_attribute_name(key) && is_boolean_or_numeric(value.trim())
}

/// A value can itself contain commas and equals signs. Only keys that look like attribute names are accepted, so that
/// no part of such a value is saved as a key.
fn is_attribute_name(key: &str) -> bool {
    key.contains('.') && key.trim().chars().all(|it| it.is_ascii_lowercase() || "._23".contains(it))
}
