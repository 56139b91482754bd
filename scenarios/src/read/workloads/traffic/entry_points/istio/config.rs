//! Reads the configuration of istiod: the mesh config, and the settings that apply to each pod's proxy.

use super::super::super::qualified_name;
use super::super::controller_detection::{NATIVE_SIDECAR_ANNOTATION, PROXY_CONFIG_ANNOTATION, TrafficControllerKind};
use super::super::settings::{PROXY_TIMEOUT_MAX, ScenarioKeys, SettingsReader, parse_embedded_document};
use super::super::{Cluster, ClusterWorkload};
use super::policy::{NON_NEGATIVE_DURATION_RANGE, POSITIVE_DURATION_RANGE, TrafficPolicy, read_retry_policy};
use crate::read::fields::report_invalid_values;
use crate::read::workloads::buffered_diagnostics::display_name;
use crate::read::workloads::field_cursor::FieldCursor;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::tree::Line;
use crate::text::yaml::{Node, ReadStatus, Redaction, Value};
use serde_json::Value as Json;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::CompactSort;

const REVISION_LABEL: &str = "istio.io/rev";
const DEFAULT_ROOT_NAMESPACE: &str = "istio-system";

/// The first Istio version that injects native sidecars by default. Source: Istio's release notes.
const FIRST_VERSION_WITH_NATIVE_SIDECARS: (u32, u32) = (1, 27);

/// The control plane of one Istio revision.
struct ControlPlane<'a> {
    /// The istiod workload, if it is in the input.
    istiod: Option<ClusterWorkload<'a>>,
    config: MeshConfig,
}

#[derive(Default)]
struct MeshConfig {
    /// The mesh-wide proxy settings, converted to keys of the scenario's `proxies` tables.
    proxy_keys: ScenarioKeys,
    default_policy: TrafficPolicy,
    locality_lb_enabled: Option<bool>,
    root_namespace: Option<String>,
}

/// The control planes of all Istio revisions, with the default revision first. Never empty.
pub(super) struct ControlPlanes<'a> {
    revisions: Vec<ControlPlane<'a>>,
    cluster: &'a Cluster<'a>,
}

impl<'a> ControlPlanes<'a> {
    pub fn from_cluster(cluster: &'a Cluster<'a>, notes: &mut Diagnostics) -> ControlPlanes<'a> {
        let mut found: Vec<Option<ClusterWorkload<'a>>> =
            cluster.workloads_running(TrafficControllerKind::Istiod).map(Some).collect();
        found.compact_sort_by_key(|istiod| istiod.map(|it| (revision(it) != "default", it.key)));
        if found.is_empty() {
            found.push(None);
        }
        let all =
            found.into_iter().map(|istiod| ControlPlane { istiod, config: read_mesh_config(istiod, cluster, notes) });
        ControlPlanes { revisions: all.collect(), cluster }
    }

    fn control_plane_of(&self, host: ClusterWorkload<'_>) -> &ControlPlane<'a> {
        let requested =
            self.cluster.namespace_label(&host.key.namespace, REVISION_LABEL).or(host.label(REVISION_LABEL));
        self.revisions.iter().find(|plane| plane.istiod.map(revision) == requested).unwrap_or(&self.revisions[0])
    }

    pub fn is_root_namespace(&self, namespace: &str) -> bool {
        let plane = &self.revisions[0];
        let istiod_namespace = plane.istiod.map(|istiod| istiod.key.namespace.as_str());
        namespace == plane.config.root_namespace.as_deref().or(istiod_namespace).unwrap_or(DEFAULT_ROOT_NAMESPACE)
    }

    /// Returns the settings of a workload's gateway or sidecar proxy, as keys of a `proxies` table in the scenario.
    pub fn proxy_keys(&self, host: ClusterWorkload<'_>, notes: &mut Diagnostics) -> ScenarioKeys {
        let plane = self.control_plane_of(host);
        let mut keys = plane.config.proxy_keys.clone();
        match plane.istiod.filter(|istiod| istiod.service_backend.is_some()) {
            Some(istiod) => keys.set_text("control_plane", istiod.line(), &qualified_name(&istiod.name_in_scenario())),
            None => notes.add_caveat(
                "istiod",
                host.line(),
                "not in the input, so it is assumed to be a current version and always available",
            ),
        }
        if let Some((text, line)) = host.traffic_controller().istio_annotations.get(PROXY_CONFIG_ANNOTATION) {
            let title = format!("{}, {PROXY_CONFIG_ANNOTATION}", host.key.display_name());
            keys.extend(&read_embedded_yaml(text, *line, &title, notes, read_shutdown_settings).unwrap_or_default());
        }
        keys
    }

    /// Whether Istio's sidecar injector adds the proxy to this workload's pods as a native sidecar (a restartable init
    /// container).
    pub fn injects_native_sidecar(&self, host: ClusterWorkload<'_>, notes: &mut Diagnostics) -> bool {
        let mut annotations = SettingsReader {
            is_strict: true,
            settings: &host.traffic_controller().istio_annotations,
            object_name: &host.key.display_name(),
            notes,
        };
        if let Some((is_native, _)) = annotations.boolean(NATIVE_SIDECAR_ANNOTATION) {
            return is_native;
        }
        let Some(program) = self.control_plane_of(host).istiod.map(ClusterWorkload::traffic_controller) else {
            return true;
        };
        match program.settings.get("ENABLE_NATIVE_SIDECARS") {
            Some((value, _)) => value != "false",
            None => program.version.is_none_or(|version| version >= FIRST_VERSION_WITH_NATIVE_SIDECARS),
        }
    }

    /// Combines a Service's traffic policy with the mesh-wide default policy, and returns the result as scenario keys.
    /// As in Istio, locality load balancing is enabled only if outlier detection is configured.
    pub fn traffic_policy_keys(&self, policy: Option<&TrafficPolicy>) -> ScenarioKeys {
        let config = &self.revisions[0].config;
        let mut keys = config.default_policy.keys.clone();
        policy.into_iter().for_each(|policy| keys.extend(&policy.keys));
        let is_allowed =
            policy.and_then(|policy| policy.locality_lb_enabled).or(config.locality_lb_enabled).unwrap_or(true);
        if let Some(line) = keys.line_of("outlier_detection").filter(|_| is_allowed) {
            keys.set_bool("locality", line, true);
        }
        keys
    }
}

fn revision(istiod: ClusterWorkload<'_>) -> &str {
    istiod.label(REVISION_LABEL).unwrap_or("default")
}

/// Reads the mesh config of an istiod revision. It is stored under the key `mesh` in the ConfigMap `istio` or
/// `istio-REVISION`.
fn read_mesh_config(istiod: Option<ClusterWorkload<'_>>, cluster: &Cluster<'_>, notes: &mut Diagnostics) -> MeshConfig {
    let namespace = istiod.map_or(DEFAULT_ROOT_NAMESPACE, |istiod| &istiod.key.namespace);
    let name = match istiod.map(revision) {
        None | Some("default") => "istio".to_owned(),
        Some(revision) => format!("istio-{revision}"),
    };
    let title = display_name("ConfigMap", namespace, &name);
    let data = cluster.traffic.config_maps.get(&(namespace.to_owned(), name));
    if let (None, Some(istiod)) = (data, istiod) {
        notes.add_caveat(
            &title,
            istiod.line(),
            "not in the input, so Istio's default retries and drain time are assumed",
        );
    }
    let Some((text, line)) = data.and_then(|data| data.get("mesh")) else { return MeshConfig::default() };
    read_embedded_yaml(text, *line, &title, notes, MeshConfig::read).unwrap_or_default()
}

impl MeshConfig {
    fn read(mesh: FieldCursor<'_>) -> MeshConfig {
        let mut proxy = mesh.get("defaultHttpRetryPolicy").map(read_retry_policy).unwrap_or_default();
        proxy.copy_duration("connect_timeout", mesh, "connectTimeout", POSITIVE_DURATION_RANGE);
        proxy.extend(&mesh.get("defaultConfig").map(read_shutdown_settings).unwrap_or_default());
        MeshConfig {
            proxy_keys: proxy,
            default_policy: mesh.get("defaultTrafficPolicy").map(TrafficPolicy::read).unwrap_or_default(),
            locality_lb_enabled: mesh.flag("localityLbSetting.enabled"),
            root_namespace: mesh.text("rootNamespace").map(str::to_owned),
        }
    }
}

/// Reads the shutdown settings of a ProxyConfig. Follows `Agent.terminate` in pkg/envoy/agent.go.
fn read_shutdown_settings(config: FieldCursor<'_>) -> ScenarioKeys {
    let mut keys = ScenarioKeys::default();
    keys.copy_duration("drain_time", config, "terminationDrainDuration", NON_NEGATIVE_DURATION_RANGE);
    keys.copy_duration("accept_time", config, "drainDuration", NON_NEGATIVE_DURATION_RANGE);
    let exit_on_idle = config.at("proxyMetadata.EXIT_ON_ZERO_ACTIVE_CONNECTIONS");
    if let Some(exit_on_idle) = exit_on_idle.filter(|exit_on_idle| exit_on_idle.text("") == Some("true")) {
        keys.set_duration("drain_time", exit_on_idle.line(), PROXY_TIMEOUT_MAX);
    }
    keys
}

/// Parses YAML that is embedded in a string, and passes the document to `read`. A field with an invalid value causes a
/// warning, and the field's default is used.
fn read_embedded_yaml<T>(
    text: &str,
    line: Line,
    title: &str,
    notes: &mut Diagnostics,
    read: fn(FieldCursor<'_>) -> T,
) -> Option<T> {
    let Some(document) = parse_embedded_document(text, line) else {
        notes.warn(DiagnosticKind::RejectedSetting, line, title, "invalid YAML, so the defaults are used");
        return None;
    };
    let (value, mut diagnostics) = (read(FieldCursor::new(line.file, &document)), Diagnostics::default());
    report_invalid_values(line.file, &document, Redaction::ShowValue, &mut diagnostics);
    for problem in diagnostics.errors {
        let field = if problem.subject.is_empty() { String::new() } else { format!("{}: ", problem.subject) };
        notes.warn(
            DiagnosticKind::RejectedSetting,
            line,
            title,
            format!("{field}{}; the default is used", problem.text),
        );
    }
    Some(value)
}

/// Removes the fields that the importer does not read from Istio's mesh config, or from the annotation
/// `proxy.istio.io/config`. The removed fields can hold access tokens.
///
/// `text` is the YAML of the mesh config or annotation. The result is JSON, and is an empty object if `text` is not a
/// YAML mapping.
pub fn trim_istio_config(text: &str) -> String {
    fn used_fields_as_json(node: &Node) -> Json {
        match &node.value {
            Value::Scalar { text, plain: true } => serde_json::from_str(text).unwrap_or_else(|_| text.as_str().into()),
            Value::Scalar { text, .. } => text.as_str().into(),
            _ => {
                let read = node.peek_entries().iter().filter(|entry| entry.node.read_status() != ReadStatus::Unread);
                Json::Object(read.map(|entry| (entry.key.clone(), used_fields_as_json(&entry.node))).collect())
            }
        }
    }
    let document = parse_embedded_document(text, Line::default()).filter(|root| matches!(root.value, Value::Map(_)));
    let Some(document) = document else { return "{}".to_owned() };
    // Run both readers only to mark the fields that they use.
    MeshConfig::read(FieldCursor::new(0, &document));
    read_shutdown_settings(FieldCursor::new(0, &document));
    used_fields_as_json(&document).to_string()
}
