//! The load balancers of the AWS Load Balancer Controller, of EKS Auto Mode and of the cloud controller manager.
//!
//! Sources: kubernetes-sigs/aws-load-balancer-controller; the EKS user guide, "Use Service Annotations to configure Network
//! Load Balancers" and "Learn about VPC Networking and Load Balancing in EKS Auto Mode".
//!
//! # Which load balancer an object gets
//!
//! - LoadBalancer Service, with the AWS Load Balancer Controller in the input: an NLB if the controller's Service
//!   webhook matches. If the input lacks its webhooks, an NLB from version 2.5. Default target type:
//!   `--default-target-type`, or instance.
//! - LoadBalancer Service on EKS Auto Mode: an NLB. Default target type: IP.
//! - LoadBalancer Service with neither: a Classic Load Balancer, or an in-tree NLB with `aws-load-balancer-type: nlb`.
//!   Default target type: instance.
//! - Service with a `loadBalancerClass` or `aws-load-balancer-type: external`: an NLB managed by that controller.
//!   Default target type: the controller's default.
//! - Ingress whose class uses `ingress.k8s.aws/alb` or `eks.amazonaws.com/alb`: one target group per backend, on one
//!   ALB per Ingress or IngressGroup. IngressClassParams override annotations. Default target type: the controller's
//!   default.
//! - Route of a Gateway whose class uses `gateway.k8s.aws/alb` or `/nlb`: one target group per backend, with its
//!   LoadBalancerConfiguration and TargetGroupConfiguration. Default target type: the controller's default.
//! - TargetGroupBinding: an ALB is assumed, with a warning, unless `targetGroupProtocol` or the Service ports indicate
//!   TCP. Default target type: IP.
//! - Any other Ingress or Gateway: its proxy's load balancer, or a warning that the entry point is unknown.
//!
//! Further rules:
//!
//! - An Ingress without a class uses the default IngressClass. If its class is not in the input, `alb` in the class
//!   name or an ALB annotation implies an ALB.
//! - Live objects override these rules. A Service's hostname and finalizers identify its load balancer, which might
//!   predate the controller. The controller's TargetGroupBindings give the target type.
//! - If a Service has several load balancers, a public one comes first, and then the order is TargetGroupBinding,
//!   Service, Ingress, Gateway. A Service's own load balancer comes last if it is annotated as internal. To select one,
//!   pass its name.
//! - A cordoned node remains an instance target, unless an autoscaler or update is removing it. Nodes labeled
//!   `exclude-from-external-load-balancers` are not targets.
//! - Instance targets on a ClusterIP Service cause a warning, because the controller registers none.
//! - Weighted target groups are not modeled. All traffic to a Service goes to its own target group, with a warning.

mod annotations;
mod gateways;
mod ingresses;
mod services;
mod target_group_bindings;
mod zones;

use super::super::NamespacedName;
use super::controller_detection::TrafficControllerKind;
use super::request_paths::{Balancer, BalancerOrigin, RequestPaths};
use super::routes::{RouteSummary, RouteTarget};
use super::settings::{ScenarioKeys, Settings, SettingsReader};
use super::{Cluster, ClusterWorkload, ingress};
use crate::read::workloads::buffered_diagnostics::display_name;
use crate::read::workloads::field_cursor::FieldCursor;
use crate::read::workloads::selectors::Selector;
use crate::tables::account::Fate;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::tree::Line;
use crate::text::yaml::Node;
pub(super) use annotations::ALB_ANNOTATION_PREFIX;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::SortedMap;

/// The controller that manages a load balancer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BalancerController {
    /// The AWS Load Balancer Controller.
    SelfManaged,
    AutoMode,
    /// The cloud controller manager.
    CloudControllerManager,
}

#[derive(Debug, Default)]
pub(super) struct Objects {
    pub is_auto_mode: bool,
    services: SortedMap<NamespacedName, services::Service>,
    /// The IngressClassParams, by name. They may belong to the AWS Load Balancer Controller or to EKS Auto Mode.
    ingress_class_params: SortedMap<String, Settings>,
    bindings: SortedMap<NamespacedName, target_group_bindings::TargetGroupBinding>,
    gateway_configurations: gateways::GatewayConfigurations,
    zones: zones::ZoneIndex,
    /// Whether the MutatingWebhookConfiguration of the AWS Load Balancer Controller is in the input.
    has_controller_webhooks: bool,
    /// The `namespaceSelector` and `objectSelector` of the webhook with which the AWS Load Balancer Controller mutates
    /// Services.
    service_webhook_selectors: Option<(Selector, Selector)>,
}

impl Objects {
    pub fn import(&mut self, kind: &str, name: NamespacedName, object: FieldCursor<'_>) {
        match kind {
            "IngressClassParams" => {
                _ = self.ingress_class_params.insert(name.1, ingresses::read_ingress_class_params(object))
            }
            "TargetGroupBinding" => self
                .bindings
                .extend(target_group_bindings::TargetGroupBinding::read(&name, object).map(|it| (name, it))),
            _ => self.gateway_configurations.import(kind, name, object),
        }
    }

    /// Records a response of the AWS CLI. Returns whether it describes load balancers or target groups.
    pub fn import_response(&mut self, response: FieldCursor<'_>) -> bool {
        self.zones.import_response(response)
    }

    /// Records the subnets of an eksctl file, and whether it enables EKS Auto Mode.
    pub fn import_eksctl_file(&mut self, root: &Node) {
        self.is_auto_mode |= root.peek("autoModeConfig").and_then(|it| it.peek("enabled")?.boolean()) == Some(true);
        self.zones.import_eksctl_file(root);
    }

    pub fn import_service(&mut self, name: &NamespacedName, object: FieldCursor<'_>, diagnostics: &mut Diagnostics) {
        self.services.insert(name.clone(), services::Service::read(name, object, diagnostics));
    }

    /// Returns the load balancers of Services, and the TargetGroupBindings.
    pub fn routes(&self) -> impl Iterator<Item = RouteSummary> {
        let own =
            self.services.iter().filter(|(_, service)| service.requests_load_balancer()).map(|(name, service)| {
                RouteSummary::entry_point("Service", name, service.line, [RouteTarget::Service(name.clone(), None)])
            });
        own.chain(self.bindings.iter().map(|(name, binding)| {
            let target = RouteTarget::Service(binding.service.clone(), binding.port.clone());
            RouteSummary::entry_point("TargetGroupBinding", name, binding.line, [target])
        }))
    }

    /// Returns the Services that clients outside the cluster probably reach at the nodes' addresses, each with its line.
    /// Many Services have a NodePort only for an ALB's instance targets, or out of habit. So one that is not fixed counts
    /// only if the cluster has no other entry point.
    pub fn node_port_services(&self, has_other_entry_point: bool) -> impl Iterator<Item = (&NamespacedName, Line)> {
        let is_exposed =
            move |it: &services::Service| it.has_fixed_address || it.has_node_ports && !has_other_entry_point;
        self.services.iter().filter(move |(_, service)| is_exposed(service)).map(|(name, service)| (name, service.line))
    }

    /// Records whether a MutatingWebhookConfiguration belongs to the AWS Load Balancer Controller. If the configuration
    /// has the controller's webhook for Services, also records that webhook's selectors.
    pub fn import_webhooks(&mut self, object: FieldCursor<'_>) {
        for webhook in object.items("webhooks") {
            let name = webhook.text("name").unwrap_or_default();
            self.has_controller_webhooks |= name.ends_with(".elbv2.k8s.aws");
            if name == "mservice.elbv2.k8s.aws" {
                let selector = |field: &str| webhook.get(field).map(Selector::read).unwrap_or_default();
                self.service_webhook_selectors = Some((selector("namespaceSelector"), selector("objectSelector")));
            }
        }
    }
}

/// Returns an object's finalizers. A controller adds its finalizer to each object that it reconciles.
pub(super) fn finalizers(object: FieldCursor<'_>) -> Vec<String> {
    object.items("metadata.finalizers").filter_map(|item| item.text("")).map(str::to_owned).collect()
}

/// Returns the DNS name of the load balancer in the status of a Service or Ingress.
pub(super) fn load_balancer_hostname(object: FieldCursor<'_>) -> Option<String> {
    object.items("status.loadBalancer.ingress").find_map(|address| address.text("hostname")).map(str::to_owned)
}

/// The cluster's load balancer controllers.
pub(super) struct Controllers<'a> {
    objects: &'a Objects,
    cluster: &'a Cluster<'a>,
    /// The workload of the AWS Load Balancer Controller.
    controller_workload: Option<ClusterWorkload<'a>>,
    is_auto_mode: bool,
    /// Whether the controller's `--default-target-type` is `ip`.
    defaults_to_ip_targets: bool,
}

/// A target group of a load balancer. Usually a controller creates it. With a user's TargetGroupBinding, the target
/// group already exists, and the controller only registers the targets.
struct TargetGroup<'t> {
    controller: BalancerController,
    origin: BalancerOrigin,
    /// The display name of the object that defines the target group.
    object_name: &'t str,
    line: Line,
    name: String,
    service: &'t NamespacedName,
    /// The load balancer type, as in the scenario key `type`: `alb`, `nlb` and so on.
    load_balancer_type: &'t str,
    has_ip_targets: bool,
    /// Whether no flag or object outside the input could choose another target type.
    is_target_type_known: bool,
    scenario_keys: ScenarioKeys,
}

impl<'a> Controllers<'a> {
    pub fn find(
        objects: &'a Objects,
        ingresses: &ingress::Objects,
        cluster: &'a Cluster<'a>,
        notes: &mut Diagnostics,
    ) -> Controllers<'a> {
        let host = ClusterWorkload::with_most_replicas(
            cluster.workloads_running(TrafficControllerKind::LoadBalancerController),
        );
        let target_type = host.and_then(|host| {
            let mut flags = SettingsReader {
                is_strict: true,
                settings: &host.traffic_controller().settings,
                object_name: &host.key.display_name(),
                notes,
            };
            flags.one_of("default-target-type", &["ip", "instance"])
        });
        let has_auto_mode_class =
            ingresses.classes.values().any(|class| class.controller == ingresses::AUTO_MODE_CONTROLLER_NAME);
        Controllers {
            objects,
            cluster,
            controller_workload: host,
            is_auto_mode: objects.is_auto_mode || has_auto_mode_class,
            defaults_to_ip_targets: matches!(target_type, Some(("ip", _))),
        }
    }

    /// Returns a command-line flag of the AWS Load Balancer Controller.
    fn command_line_flag(&self, name: &str) -> Option<&'a str> {
        self.controller_workload?.traffic_controller().settings.get(name).map(|(value, _)| value.as_str())
    }

    /// Returns the load balancer controller to assume when the input does not show which controller serves an object.
    pub fn default_controller(&self) -> BalancerController {
        if self.is_auto_mode && self.controller_workload.is_none() {
            BalancerController::AutoMode
        } else {
            BalancerController::SelfManaged
        }
    }

    /// Whether a target group has the target type `ip`. `declared` is the target type from the annotations or other
    /// settings. If a controller has already created a TargetGroupBinding for the Service, the binding's target type
    /// takes precedence.
    fn has_ip_targets(
        &self,
        owner: BalancerController,
        origin: BalancerOrigin,
        service: &NamespacedName,
        declared: Option<&str>,
    ) -> bool {
        let default = owner == BalancerController::AutoMode || self.defaults_to_ip_targets;
        let declared = declared.map_or(default, |word| word == "ip");
        owner != BalancerController::CloudControllerManager
            && self.bindings_use_ip_targets(origin, service).unwrap_or(declared)
    }

    /// Adds a target group to `paths`, and sets its target type, readiness gate and external traffic policy.
    fn add_target_group(&self, group: TargetGroup<'_>, paths: &mut RequestPaths) {
        let TargetGroup {
            controller: owner,
            origin,
            line,
            name,
            service,
            load_balancer_type: kind,
            has_ip_targets,
            scenario_keys: mut keys,
            ..
        } = group;
        let Some(object) = self.objects.services.get(service) else { return };
        paths.account.add(format!("the load balancer of {}", group.object_name), line, Fate::RunByAws, kind);
        keys.set_text("type", line, kind);
        keys.set_text("target_type", line, if has_ip_targets { "ip" } else { "instance" });
        if has_ip_targets {
            keys.set_bool("readiness_gate", line, self.has_readiness_gate(owner, service));
        } else if object.has_local_traffic_policy {
            keys.set_text("external_traffic_policy", line, "Local");
        }
        // The controller cannot register instance targets for a Service without node ports (`ResolveNodePortEndpoints`
        // in pkg/backend/endpoint_resolver.go).
        if !has_ip_targets && !object.has_node_ports {
            let text = "instance targets need node ports, which a ClusterIP Service lacks, so the real load balancer would \
                 have no targets. The Service is simulated as type NodePort. Set the target type to ip";
            let kind =
                if group.is_target_type_known { DiagnosticKind::NoTargets } else { DiagnosticKind::DoubtfulRoute };
            paths.notes.warn(kind, line, group.object_name, text);
        }
        paths.balancers.push(Balancer { origin, name, service: service.clone(), line, scenario_keys: keys });
    }

    /// Whether a Service's pods get a load balancer readiness gate. A namespace label enables the gate, and the label's
    /// key depends on the controller. Pods that already have the gate also count.
    fn has_readiness_gate(&self, owner: BalancerController, service: &NamespacedName) -> bool {
        let group = if owner == BalancerController::AutoMode { "eks.amazonaws.com" } else { "elbv2.k8s.aws" };
        let label = self.cluster.namespace_label(&service.0, &format!("{group}/pod-readiness-gate-inject"));
        let has_gate = |index: usize| self.cluster.workloads[index].1.pod.traffic_settings.has_readiness_gate;
        label == Some("enabled") || self.cluster.workloads_behind(service).iter().any(|backend| has_gate(backend.index))
    }
}

/// Reports that a load balancer rule splits traffic between several target groups by weight, which is not modeled.
fn report_unmodelled_target_group_weights(line: Line, notes: &mut Diagnostics) {
    let text = "target group weights are not modeled, so traffic to a Service goes only to its own target group";
    notes.add_caveat("load balancer rule with several Services", line, text);
}

fn service_display_name((namespace, name): &NamespacedName) -> String {
    display_name("Service", namespace, name)
}
