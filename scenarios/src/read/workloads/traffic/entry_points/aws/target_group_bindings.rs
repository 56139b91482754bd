//! Imports TargetGroupBindings. A controller creates them for its own load balancers. A user creates them for a load
//! balancer that is managed outside the cluster.

use super::super::request_paths::{BalancerOrigin, RequestPaths};
use super::super::settings::ScenarioKeys;
use super::{BalancerController, Controllers, NamespacedName, TargetGroup};
use crate::read::workloads::buffered_diagnostics::display_name;
use crate::read::workloads::field_cursor::FieldCursor;
use crate::tables::tree::Line;
use sim_kernel::SortedSet;

#[derive(Debug)]
pub(super) struct TargetGroupBinding {
    pub line: Line,
    controller: BalancerController,
    pub service: NamespacedName,
    pub port: Option<String>,
    target_group_arn: String,
    has_ip_targets: Option<bool>,
    /// The load balancer type (`alb` or `nlb`), if the binding's protocol or labels reveal it.
    load_balancer_type: Option<&'static str>,
    /// The kind of object, such as an Ingress, for which a controller created the binding. It is
    /// [`BalancerOrigin::TargetGroupBinding`] if a user created the binding.
    origin: BalancerOrigin,
}

impl TargetGroupBinding {
    pub fn read(name: &NamespacedName, object: FieldCursor<'_>) -> Option<TargetGroupBinding> {
        let Some(service) = object.text("spec.serviceRef.name") else {
            object.get("spec").unwrap_or(object).reject("a serviceRef with a name");
            return None;
        };
        // The controllers label the bindings that they create (`StackLabels` in pkg/deploy/tracking/provider.go).
        let labels = object.string_map("metadata.labels");
        let stack = labels.keys().find(|key| key.contains("aws") && key.contains("/stack")).map_or("", String::as_str);
        let (origin, origin_kind) = match stack.split('.').next() {
            Some("service") => (BalancerOrigin::Service, Some("nlb")),
            Some("ingress") => (BalancerOrigin::Ingress, Some("alb")),
            Some("gateway") => (BalancerOrigin::Gateway, Some(if stack.contains("nlb") { "nlb" } else { "alb" })),
            _ => (BalancerOrigin::TargetGroupBinding, None),
        };
        let protocol = object.text("spec.targetGroupProtocol").filter(|protocol| !protocol.is_empty());
        let is_auto_mode = object.text("apiVersion").is_some_and(|version| version.starts_with("eks.amazonaws.com/"));
        Some(TargetGroupBinding {
            line: object.line(),
            controller: if is_auto_mode { BalancerController::AutoMode } else { BalancerController::SelfManaged },
            service: (name.0.clone(), service.to_owned()),
            port: object.text("spec.serviceRef.port").map(str::to_owned),
            target_group_arn: object.text("spec.targetGroupARN").unwrap_or_default().to_owned(),
            has_ip_targets: object.one_of("spec.targetType", &["ip", "instance"]).map(|word| word == "ip"),
            load_balancer_type: protocol
                .map(|protocol| if protocol.starts_with("HTTP") { "alb" } else { "nlb" })
                .or(origin_kind),
            origin,
        })
    }
}

impl Controllers<'_> {
    /// Whether the TargetGroupBindings that a controller created for a Service have the target type `ip`. Returns
    /// `None` if there is no such binding, or if the bindings have different target types.
    pub(super) fn bindings_use_ip_targets(&self, origin: BalancerOrigin, service: &NamespacedName) -> Option<bool> {
        let in_namespace = self.objects.bindings.range((service.0.clone(), String::new())..);
        let bindings = in_namespace.take_while(|(name, _)| name.0 == service.0).map(|(_, binding)| binding);
        let mut types = bindings.filter(|it| it.origin == origin && it.service == *service).map(|it| it.has_ip_targets);
        let first = types.next()?;
        types.all(|other| other == first).then_some(first)?
    }

    /// Adds a target group for each TargetGroupBinding that a user created. A binding that a controller created is
    /// added only if `paths` has no target group yet for the underlying Service, Ingress or Gateway.
    pub fn add_target_groups_from_bindings(&self, paths: &mut RequestPaths) {
        let origin_of = |origin| match origin {
            BalancerOrigin::InternalService => BalancerOrigin::Service,
            BalancerOrigin::InternalIngress => BalancerOrigin::Ingress,
            _ => origin,
        };
        let mut known: SortedSet<(BalancerOrigin, NamespacedName)> =
            paths.balancers.iter().map(|balancer| (origin_of(balancer.origin), balancer.service.clone())).collect();
        for ((namespace, name), binding) in &self.objects.bindings {
            let TargetGroupBinding { line, controller: owner, ref service, origin, .. } = *binding;
            let is_new = known.insert((origin, service.clone())) || origin == BalancerOrigin::TargetGroupBinding;
            if !is_new || !self.cluster.has_workload(service) {
                continue;
            }
            let is_plain_tcp = self.objects.services.get(service).is_some_and(|it| it.is_plain_tcp);
            let kind = binding.load_balancer_type.unwrap_or(if is_plain_tcp { "nlb" } else { "alb" });
            let has_ip_targets = binding.has_ip_targets.unwrap_or(true);
            let mut keys = ScenarioKeys::default();
            let reason = match self.objects.zones.add_described_zones(&binding.target_group_arn, &mut keys) {
                true => "only the zones of its load balancer are read",
                false => "its load balancer is not in the input",
            };
            let text = format!(
                "{reason}, so it is assumed to be an {}{}, with the controller's \
                 default health checks and deregistration delay. To change that, use --set \
                 load_balancers.{name}.KEY=VALUE",
                kind.to_uppercase(),
                if binding.has_ip_targets.is_none() { " with ip targets" } else { "" },
            );
            paths.notes.add_caveat("TargetGroupBinding", line, &text);
            // AWS creates a load balancer with zonal shift switched off.
            keys.set_bool("zonal_shift", line, false);
            let (object_name, name) = (&display_name("TargetGroupBinding", namespace, name), name.clone());
            self.add_target_group(
                TargetGroup {
                    controller: owner,
                    origin,
                    object_name,
                    line,
                    name,
                    service,
                    load_balancer_type: kind,
                    has_ip_targets,
                    is_target_type_known: true,
                    scenario_keys: keys,
                },
                paths,
            );
        }
    }
}
