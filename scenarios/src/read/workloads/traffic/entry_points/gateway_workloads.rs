//! Generates the objects that istiod and Envoy Gateway would create for a Gateway whose pods are not in the input.
//!
//! Sources: istio/istio, manifests/charts/istio-control/istio-discovery/files/{kube-gateway,waypoint}.yaml;
//! envoyproxy/gateway, internal/infrastructure/kubernetes/proxy and api/v1alpha1.
//!
//! # Envoy Gateway
//!
//! If a Gateway's pods are not in the input, the `generic` proxy that Envoy Gateway would create is added, with its
//! Service. The EnvoyProxy of the Gateway or its class gives the replicas or the HPA's minimum, the DaemonSet,
//! resources, placement, PodDisruptionBudget, Service and `mergeGateways`. Its patches are not read.

use super::super::NamespacedName;
use super::gateway_api::{GATEWAY_NAME_LABEL, Gateway, Objects};
use crate::read::fields::json_to_node;
use crate::read::workloads::field_cursor::FieldCursor;
use crate::read::workloads::registry::WorkloadRegistry;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::tree::Line;
use crate::text::yaml::{self, Node};
use serde_json::{Map, Value, json};
use sim_kernel::{SortedMap, SortedSet};

/// The namespace in which Envoy Gateway runs all proxies by default.
const ENVOY_NAMESPACE: &str = "envoy-gateway-system";
/// The fields of an EnvoyProxy's `pod` that are also fields of a pod's spec.
const ENVOY_POD_FIELDS: [&str; 5] =
    ["affinity", "nodeSelector", "tolerations", "topologySpreadConstraints", "priorityClassName"];

/// The `spec` of each EnvoyProxy, with its line.
#[derive(Debug, Default)]
pub(super) struct EnvoyProxies(SortedMap<NamespacedName, (Value, Line)>);

impl EnvoyProxies {
    pub fn import(&mut self, name: NamespacedName, object: FieldCursor<'_>) {
        self.0.insert(name, (object.node.peek("spec").map_or(Value::Null, to_json), object.line()));
        object.mark_all_read();
    }
}

fn to_json(node: &Node) -> Value {
    match &node.value {
        yaml::Value::List(items) => items.iter().map(to_json).collect(),
        yaml::Value::Map(entries) => entries.iter().map(|it| (it.key.clone(), to_json(&it.node))).collect(),
        _ if node.is_null() => Value::Null,
        yaml::Value::Scalar { text, plain } => {
            serde_json::from_str(text).ok().filter(|_| *plain).unwrap_or_else(|| text.as_str().into())
        }
    }
}

/// Returns each generated object with the number of the file that it follows from.
pub(super) fn generate(
    objects: &Objects,
    proxies: &EnvoyProxies,
    registry: &WorkloadRegistry,
    diagnostics: &mut Diagnostics,
) -> Vec<(u32, Node)> {
    let (mut generated, mut notes, mut merged_classes) = (Vec::new(), Diagnostics::default(), SortedSet::new());
    for gateway in objects.gateways.values() {
        let is_istio = objects.is_istio_gateway(gateway) || objects.is_waypoint(gateway);
        // The address of an Istio Gateway refers to a Service that the user deploys, so istiod creates nothing.
        if !(is_istio && gateway.address.is_none() || objects.is_envoy_gateway(gateway))
            || registry.workloads.iter().any(|(key, workload)| gateway.owns_pods(&key.namespace, &workload.pod.labels))
        {
            continue;
        }
        let reference = gateway.parameters_ref.as_ref().or(objects.class_parameters(gateway));
        let settings = reference.and_then(|(name, _)| proxies.0.get(name)).filter(|_| !is_istio);
        if let Some((_, line)) = reference.filter(|_| settings.is_none()) {
            notes.add_unmodelled_setting("the parametersRef of a Gateway", *line);
        }
        let (spec, line) = settings.map_or((&Value::Null, gateway.line), |(spec, line)| (spec, *line));
        let manifests = match () {
            () if is_istio => istio_manifests(gateway, objects.is_waypoint(gateway)),
            () if spec["mergeGateways"] == true && !merged_classes.insert(&gateway.class) => continue,
            () => envoy_manifests(gateway, spec, line, &mut notes),
        };
        let text = "its controller creates a proxy that is not in the input, so that is simulated with the \
             controller's defaults and 1 replica, unless an EnvoyProxy states other values";
        notes.note_assumption(gateway.line, gateway.display_name(), text);
        for manifest in manifests {
            let mut node = json_to_node(&manifest);
            node.set_line_recursively(line.number as usize);
            generated.push((line.file, node));
        }
    }
    notes.flush_grouped_to(diagnostics);
    generated
}

fn manifest(version: &str, kind: &str, metadata: &Value, spec: Value) -> Value {
    json!({"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec})
}

fn istio_manifests(gateway: &Gateway, is_waypoint: bool) -> Vec<Value> {
    let (namespace, name) = &gateway.name;
    let setting = |key: &str| gateway.annotations.get(key).map(|(value, _)| value.clone());
    let annotations: Map<String, Value> =
        gateway.annotations.iter().map(|(key, (value, _))| (key.clone(), value.as_str().into())).collect();
    let (default_name, default_type) =
        if is_waypoint { (name.clone(), "ClusterIP") } else { (format!("{name}-{}", gateway.class), "LoadBalancer") };
    let object_name = setting("gateway.istio.io/name-override").unwrap_or(default_name);
    let metadata = json!({"name": object_name, "namespace": namespace, "annotations": annotations});
    let container = json!({
        "name": "istio-proxy",
        "image": "auto",
        "resources": {"requests": {"cpu": "100m", "memory": "128Mi"}, "limits": {"cpu": "2", "memory": "1Gi"}},
    });
    let template = json!({
        "metadata": {"labels": {GATEWAY_NAME_LABEL: name}, "annotations": annotations},
        "spec": {"containers": [container]},
    });
    let kind = setting("networking.istio.io/service-type").unwrap_or_else(|| default_type.to_owned());
    vec![
        manifest("apps/v1", "Deployment", &metadata, json!({"template": template})),
        manifest("v1", "Service", &metadata, json!({"type": kind, "selector": {GATEWAY_NAME_LABEL: name}})),
    ]
}

fn envoy_manifests(gateway: &Gateway, spec: &Value, line: Line, notes: &mut Diagnostics) -> Vec<Value> {
    let ((namespace, name), settings) = (&gateway.name, &spec["provider"]["kubernetes"]);
    let is_daemon_set = settings["envoyDaemonSet"].is_object();
    let workload = &settings[if is_daemon_set { "envoyDaemonSet" } else { "envoyDeployment" }];
    let (object_name, selector) = match spec["mergeGateways"] == true {
        true => {
            (format!("envoy-{}", gateway.class), json!({"gateway.envoyproxy.io/owning-gatewayclass": gateway.class}))
        }
        false => (
            format!("envoy-{namespace}-{name}"),
            json!({"gateway.envoyproxy.io/owning-gateway-name": name, "gateway.envoyproxy.io/owning-gateway-namespace": namespace}),
        ),
    };
    if workload["patch"].is_object() {
        notes.add_unmodelled_setting("the patch of an EnvoyProxy", line);
    }
    let mut labels = json!({
        "app.kubernetes.io/name": "envoy",
        "app.kubernetes.io/component": "proxy",
        "app.kubernetes.io/managed-by": "envoy-gateway",
    });
    for (key, value) in [&workload["pod"]["labels"], &selector].into_iter().filter_map(Value::as_object).flatten() {
        labels[key] = value.clone();
    }
    let or = |value: &Value, default: Value| if value.is_null() { default } else { value.clone() };
    let resources = or(&workload["container"]["resources"], json!({"requests": {"cpu": "100m", "memory": "512Mi"}}));
    // The shutdown manager drains for at least 10 s.
    let lifecycle = json!({"preStop": {"sleep": {"seconds": 10}}});
    let container = json!({"name": "envoy", "image": "envoyproxy/envoy:distroless", "resources": resources, "lifecycle": lifecycle, "readinessProbe": {"tcpSocket": {"port": 19003}}});
    let mut pod = json!({"containers": [container], "terminationGracePeriodSeconds": 360});
    ENVOY_POD_FIELDS.into_iter().for_each(|field| pod[field] = workload["pod"][field].clone());
    let controller = json!({
        "replicas": or(&settings["envoyHpa"]["minReplicas"], workload["replicas"].clone()),
        "strategy": workload["strategy"],
        "template": {"metadata": {"labels": labels, "annotations": workload["pod"]["annotations"]}, "spec": pod},
    });
    let (service, budget) = (&settings["envoyService"], &settings["envoyPDB"]);
    let metadata = json!({"name": object_name.replace('.', "-"), "namespace": ENVOY_NAMESPACE, "annotations": service["annotations"]});
    let service = json!({
        "type": or(&service["type"], "LoadBalancer".into()),
        "externalTrafficPolicy": or(&service["externalTrafficPolicy"], "Local".into()),
        "loadBalancerClass": service["loadBalancerClass"],
        "selector": selector,
    });
    let mut manifests = vec![
        manifest("apps/v1", if is_daemon_set { "DaemonSet" } else { "Deployment" }, &metadata, controller),
        manifest("v1", "Service", &metadata, service),
    ];
    if budget.is_object() {
        let (min, max) = (&budget["minAvailable"], &budget["maxUnavailable"]);
        let budget = json!({"minAvailable": min, "maxUnavailable": max, "selector": {"matchLabels": selector}});
        manifests.push(manifest("policy/v1", "PodDisruptionBudget", &metadata, budget));
    }
    manifests
}
