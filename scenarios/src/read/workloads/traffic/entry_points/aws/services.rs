//! The load balancer of a Service.

use super::super::request_paths::{BalancerOrigin, RequestPaths, UnknownEntry};
use super::super::settings::{Settings, SettingsReader, annotations_with_prefix};
use super::annotations::{
    ALB_ANNOTATION_PREFIX, SERVICE_ANNOTATION_PREFIX, SERVICE_HEALTH_CHECK_ANNOTATIONS, expand_attribute_lists,
    settings_to_scenario_keys,
};
use super::{
    BalancerController, Controllers, NamespacedName, TargetGroup, finalizers, load_balancer_hostname,
    service_display_name,
};
use crate::read::workloads::buffered_diagnostics::BufferedDiagnostics;
use crate::read::workloads::field_cursor::FieldCursor;
use crate::read::workloads::namespaces::Namespaces;
use crate::read::workloads::selectors::Labels;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::tree::Line;
use crate::text::problem::quoted;
use sim_eks::objects::DiagnosticKind;

const SERVICE_TYPES: [&str; 4] = ["ClusterIP", "NodePort", "LoadBalancer", "ExternalName"];
const AUTO_MODE_LOAD_BALANCER_CLASS: &str = "eks.amazonaws.com/nlb";

/// The first version of the AWS Load Balancer Controller whose Helm chart installs the Service mutating webhook.
/// Source: the controller's docs/deploy/installation.md.
const FIRST_VERSION_WITH_SERVICE_WEBHOOK: (u32, u32) = (2, 5);

/// The fields of a Service that affect its load balancer.
#[derive(Debug)]
pub(super) struct Service {
    pub line: Line,
    is_load_balancer: bool,
    ports: u64,
    pub has_node_ports: bool,
    /// Whether the manifest sets `externalIPs` or a `nodePort`, which only a client outside the cluster needs. In a
    /// cluster dump, the API server has filled in every `nodePort`.
    pub has_fixed_address: bool,
    /// Whether `externalTrafficPolicy` is `Local`.
    pub has_local_traffic_policy: bool,
    /// Whether every port of the Service is marked as TCP, TLS or UDP rather than HTTP. The port's `appProtocol` or
    /// name shows this, as does `protocol: UDP`.
    pub is_plain_tcp: bool,
    load_balancer_class: Option<String>,
    labels: Labels,
    settings: Settings,
    /// The Service's `alb.ingress.kubernetes.io/` annotations. They override the annotations of an Ingress that routes
    /// to the Service.
    pub alb_annotations: Settings,
    /// The Service's state in a running cluster; `None` if the input is a manifest and not a cluster dump.
    live_state: Option<LiveServiceState>,
}

#[derive(Debug)]
struct LiveServiceState {
    finalizers: Vec<String>,
    load_balancer_hostname: Option<String>,
}

impl Service {
    pub fn read(name: &NamespacedName, object: FieldCursor<'_>, diagnostics: &mut Diagnostics) -> Service {
        let (line, kind) =
            (object.at("spec.type").unwrap_or(object).line(), object.text("spec.type").unwrap_or_default());
        if !kind.is_empty() && !SERVICE_TYPES.contains(&kind) {
            let mut remarks = BufferedDiagnostics::new(service_display_name(name));
            remarks.warn(
                DiagnosticKind::InvalidValue,
                line,
                format!(
                    "type: expected one of {}, found {}; ClusterIP is assumed",
                    SERVICE_TYPES.join(", "),
                    quoted(kind)
                ),
            );
            remarks.flush_to(diagnostics);
        }
        let is_plain_tcp = |port: FieldCursor<'_>| {
            let protocol = port.text("appProtocol").or(port.text("name")).unwrap_or_default();
            port.text("protocol") == Some("UDP") || ["tcp", "tls", "udp"].iter().any(|word| protocol.starts_with(word))
        };
        let pins_node_port =
            || !is_stored(object) && object.items("spec.ports").any(|port| port.get("nodePort").is_some());
        let is_load_balancer = kind == "LoadBalancer";
        let mut alb_annotations = expand_attribute_lists(annotations_with_prefix(object, ALB_ANNOTATION_PREFIX));
        // The controller reads this annotation only from an Ingress.
        alb_annotations.remove("subnets");
        Service {
            line,
            is_load_balancer,
            ports: object.items("spec.ports").count() as u64,
            has_node_ports: is_load_balancer || kind == "NodePort",
            has_fixed_address: object.items("spec.externalIPs").next().is_some()
                || kind == "NodePort" && pins_node_port(),
            has_local_traffic_policy: object.text("spec.externalTrafficPolicy") == Some("Local"),
            is_plain_tcp: object.items("spec.ports").next().is_some() && object.items("spec.ports").all(is_plain_tcp),
            load_balancer_class: object
                .text("spec.loadBalancerClass")
                .filter(|class| !class.is_empty())
                .map(str::to_owned),
            labels: if is_load_balancer { object.string_map("metadata.labels") } else { Labels::new() },
            settings: expand_attribute_lists(annotations_with_prefix(object, SERVICE_ANNOTATION_PREFIX)),
            alb_annotations,
            live_state: is_load_balancer.then(|| LiveServiceState::read(object)).flatten(),
        }
    }

    fn setting(&self, name: &str) -> Option<&str> {
        self.settings.get(name).map(|(value, _)| value.as_str())
    }

    pub fn requests_load_balancer(&self) -> bool {
        self.is_load_balancer || self.is_annotated_for_controller()
    }

    /// Whether the annotations select the AWS Load Balancer Controller. Follows `checkAWSLoadBalancerTypeAnnotation` in
    /// pkg/service/service_utils.go.
    fn is_annotated_for_controller(&self) -> bool {
        match self.setting("type") {
            Some("external") => matches!(self.setting("nlb-target-type"), Some("ip" | "instance")),
            kind => kind == Some("nlb-ip"),
        }
    }
}

/// Whether an object comes from a running cluster.
fn is_stored(object: FieldCursor<'_>) -> bool {
    object.text("metadata.creationTimestamp").or(object.text("metadata.uid")).is_some()
}

impl LiveServiceState {
    fn read(object: FieldCursor<'_>) -> Option<LiveServiceState> {
        let observed =
            LiveServiceState { finalizers: finalizers(object), load_balancer_hostname: load_balancer_hostname(object) };
        (is_stored(object) || observed.load_balancer_hostname.is_some()).then_some(observed)
    }

    /// Whether the load balancer is an NLB, judging by its host name. An NLB has `NAME.elb.REGION.amazonaws.com`, and a
    /// Classic Load Balancer has `NAME.REGION.elb.amazonaws.com`. Returns `None` if the Service has no such host name.
    fn is_nlb(&self) -> Option<bool> {
        let hostname = self.load_balancer_hostname.as_deref().filter(|name| name.contains(".elb."))?;
        Some(hostname.split('.').nth(1) == Some("elb"))
    }

    fn controller(&self) -> Option<BalancerController> {
        let has = |prefix: &str| self.finalizers.iter().any(|finalizer| finalizer.starts_with(prefix));
        match self.is_nlb() {
            Some(false) => Some(BalancerController::CloudControllerManager),
            _ if has("service.eks.amazonaws.com/") => Some(BalancerController::AutoMode),
            _ if has("service.k8s.aws/") => Some(BalancerController::SelfManaged),
            _ => None,
        }
    }
}

impl Controllers<'_> {
    pub fn add_service_load_balancers(&self, paths: &mut RequestPaths) {
        for (name, service) in
            self.objects.services.iter().filter(|(name, _)| !self.cluster.workloads_behind(name).is_empty())
        {
            // If a Service's annotations select the AWS Load Balancer Controller, the controller creates an NLB even if
            // the Service's type is not LoadBalancer. See the controller's `IsServiceSupported`.
            let is_annotated =
                service.is_annotated_for_controller() && !self.has_feature_gate("ServiceTypeLoadBalancerOnly=true");
            if !service.is_load_balancer && !is_annotated {
                continue;
            }
            match self.controller_of_service(name, service, &mut paths.notes) {
                Ok(owner) => self.add_service_load_balancer(owner, name, service, paths),
                Err(class) => paths.add_unknown_entry_point(
                    self.cluster,
                    name,
                    &UnknownEntry::without_pods(format!("loadBalancerClass {class}"), class),
                    service.line,
                ),
            }
        }
    }

    fn has_feature_gate(&self, setting: &str) -> bool {
        self.command_line_flag("feature-gates").is_some_and(|gates| gates.split(',').any(|gate| gate == setting))
    }

    /// Returns the controller that manages a Service's load balancer. If no AWS controller handles the Service's
    /// `loadBalancerClass`, returns that class as the error.
    fn controller_of_service<'s>(
        &self,
        name: &NamespacedName,
        service: &'s Service,
        notes: &mut Diagnostics,
    ) -> Result<BalancerController, &'s str> {
        if let Some(owner) = service.live_state.as_ref().and_then(LiveServiceState::controller) {
            return Ok(owner);
        }
        match service.load_balancer_class.as_deref() {
            Some(AUTO_MODE_LOAD_BALANCER_CLASS) => return Ok(BalancerController::AutoMode),
            Some(class) if class == self.command_line_flag("load-balancer-class").unwrap_or("service.k8s.aws/nlb") => {
                return Ok(BalancerController::SelfManaged);
            }
            Some(class) => return Err(class),
            None => {}
        }
        // The cloud controller manager ignores a Service whose load balancer type annotation is `external` or `nlb-ip`.
        if matches!(service.setting("type"), Some("external" | "nlb-ip")) {
            return Ok(self.default_controller());
        }
        // The AWS Load Balancer Controller's webhook sets `loadBalancerClass` only when a Service is created. An
        // existing Service without a class therefore keeps its original controller.
        if let Some(observed) = &service.live_state {
            let is_named_by_controller =
                observed.load_balancer_hostname.as_ref().is_some_and(|name| name.starts_with("k8s-"));
            return Ok(if is_named_by_controller {
                self.default_controller()
            } else {
                BalancerController::CloudControllerManager
            });
        }
        let (owner, title) = if self.would_webhook_set_class(name, service) {
            (BalancerController::SelfManaged, "the AWS Load Balancer Controller")
        } else if self.is_auto_mode {
            (BalancerController::AutoMode, "EKS Auto Mode")
        } else {
            return Ok(BalancerController::CloudControllerManager);
        };
        let text = format!("{title} provisions an NLB, assuming that it was set up before the Service was created");
        notes.note_assumption(service.line, service_display_name(name), &text);
        Ok(owner)
    }

    /// Whether the mutating webhook of the AWS Load Balancer Controller would set `loadBalancerClass` when this Service
    /// is created. Follows `serviceMutator.MutateCreate` in webhooks/core/service_mutator.go.
    fn would_webhook_set_class(&self, name: &NamespacedName, service: &Service) -> bool {
        if self.has_feature_gate("EnableServiceController=false") {
            return false;
        }
        if let Some((namespace_selector, object_selector)) = &self.objects.service_webhook_selectors {
            let mut labels = self.cluster.traffic.namespace_labels.get(&name.0).cloned().unwrap_or_default();
            labels.insert(Namespaces::NAME_LABEL.to_owned(), name.0.clone());
            return namespace_selector.matches(&labels) && object_selector.matches(&service.labels);
        }
        let is_recent =
            |version: Option<(u32, u32)>| version.is_none_or(|version| version >= FIRST_VERSION_WITH_SERVICE_WEBHOOK);
        !self.objects.has_controller_webhooks
            && self.controller_workload.is_some_and(|host| is_recent(host.traffic_controller().version))
    }

    fn add_service_load_balancer(
        &self,
        owner: BalancerController,
        name: &NamespacedName,
        service: &Service,
        paths: &mut RequestPaths,
    ) {
        let is_network = service.live_state.as_ref().and_then(LiveServiceState::is_nlb);
        let kind = match owner {
            BalancerController::CloudControllerManager
                if is_network.unwrap_or(service.setting("type") == Some("nlb")) =>
            {
                "nlb-in-tree"
            }
            BalancerController::CloudControllerManager
                if matches!(service.setting("backend-protocol"), Some("http" | "https")) =>
            {
                "classic-http"
            }
            BalancerController::CloudControllerManager => "classic",
            _ => "nlb",
        };
        let (object_name, line) = (service_display_name(name), service.line);
        let mut reader = SettingsReader {
            is_strict: true,
            settings: &service.settings,
            object_name: &object_name,
            notes: &mut paths.notes,
        };
        let mut keys = settings_to_scenario_keys(kind, SERVICE_HEALTH_CHECK_ANNOTATIONS, line, &mut reader);
        if service.ports > 1 && kind.starts_with("nlb") {
            keys.set_integer("ports", line, service.ports.min(1_000));
        }
        let hostname = service.live_state.as_ref().and_then(|live| live.load_balancer_hostname.as_deref());
        self.objects.zones.add_keys(hostname, &mut reader, &mut keys);
        let declared = reader.one_of("nlb-target-type", &["ip", "instance"]).map(|(word, _)| word);
        // The annotation `aws-load-balancer-type: nlb-ip` always selects the target type `ip`. See `buildTargetType` in
        // pkg/service/model_build_target_group.go.
        let declared = if service.setting("type") == Some("nlb-ip") { Some("ip") } else { declared };
        if owner == BalancerController::CloudControllerManager && declared == Some("ip") {
            let text = "the Service requests ip targets, but no AWS Load Balancer Controller in the input manages it, so \
                 the cloud controller manager is assumed to create instance targets";
            paths.notes.note_assumption(line, &object_name, text);
        }
        let is_internal = service.setting("scheme") == Some("internal")
            || service.setting("scheme").is_none() && service.setting("internal").is_some_and(|value| value != "false");
        let origin = if is_internal { BalancerOrigin::InternalService } else { BalancerOrigin::Service };
        let has_ip_targets = self.has_ip_targets(owner, BalancerOrigin::Service, name, declared);
        let (object_name, service) = (object_name.as_str(), name);
        let group = TargetGroup {
            controller: owner,
            origin,
            object_name,
            line,
            name: name.1.clone(),
            service,
            load_balancer_type: kind,
            has_ip_targets,
            is_target_type_known: declared.is_some() || self.controller_workload.is_some(),
            scenario_keys: keys,
        };
        self.add_target_group(group, paths);
    }
}
