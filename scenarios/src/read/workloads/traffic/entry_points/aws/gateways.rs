//! The ALB or NLB of a Gateway, with its LoadBalancerConfiguration and TargetGroupConfigurations.
//!
//! Source: kubernetes-sigs/aws-load-balancer-controller, pkg/gateway.

use super::super::super::qualified_name;
use super::super::gateway_api::{Gateway, Route};
use super::super::request_paths::{BalancerOrigin, RequestPaths};
use super::super::settings::{Settings, SettingsReader};
use super::annotations::{INGRESS_HEALTH_CHECK_ANNOTATIONS, read_attribute_list, settings_to_scenario_keys};
use super::zones::read_subnet_list;
use super::{BalancerController, Controllers, NamespacedName, TargetGroup, report_unmodelled_target_group_weights};
use crate::read::workloads::buffered_diagnostics::display_name;
use crate::read::workloads::field_cursor::FieldCursor;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::tree::Line;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{SortedMap, SortedSet};

/// The fields of `healthCheckConfig`, in the order of [`INGRESS_HEALTH_CHECK_ANNOTATIONS`].
const HEALTH_CHECK_FIELDS: [&str; 4] =
    ["healthCheckInterval", "healthCheckTimeout", "healthyThresholdCount", "unhealthyThresholdCount"];

/// The default health check: the interval in seconds, the timeout in seconds, the healthy threshold and the unhealthy
/// threshold. Source: `newTargetGroupBuilder` in the AWS Load Balancer Controller.
const HEALTH_CHECK_DEFAULTS: [u32; 4] = [15, 5, 3, 3];
/// The health check defaults for instance targets whose Service has `externalTrafficPolicy: Local`.
const LOCAL_POLICY_HEALTH_CHECK_DEFAULTS: [u32; 4] = [10, 6, 2, 2];

#[derive(Debug, Default)]
pub(super) struct GatewayConfigurations {
    load_balancers: SortedMap<NamespacedName, LoadBalancerConfiguration>,
    target_groups: SortedMap<NamespacedName, TargetGroupConfiguration>,
    /// The name of each Service's TargetGroupConfiguration.
    target_group_by_service: SortedMap<NamespacedName, NamespacedName>,
}

#[derive(Debug)]
struct LoadBalancerConfiguration {
    /// The load balancer's attributes and subnets.
    settings: Settings,
    gateway_overrides_class: bool,
    default_target_group_ref: Option<(NamespacedName, Line)>,
}

#[derive(Debug)]
struct TargetGroupConfiguration {
    default: TargetGroupProperties,
    /// The target group settings for specific routes, keyed by the route's kind, namespace and name. An empty namespace
    /// matches every namespace, and an empty name matches every name.
    route_overrides: SortedMap<[String; 3], TargetGroupProperties>,
}

#[derive(Clone, Debug, Default)]
struct TargetGroupProperties {
    settings: Settings,
    /// The `healthCheckConfig`. When configurations are merged, the more specific `healthCheckConfig` replaces the
    /// other one completely.
    health_check: Option<Settings>,
}

impl GatewayConfigurations {
    pub fn import(&mut self, kind: &str, name: NamespacedName, object: FieldCursor<'_>) {
        let in_namespace = |other: &str| (name.0.clone(), other.to_owned());
        if kind == "LoadBalancerConfiguration" {
            let default = object.at("spec.defaultTargetGroupConfiguration");
            let mode = object.one_of("spec.mergingMode", &["prefer-gateway", "prefer-gateway-class"]);
            let mut settings = read_attribute_list(object, "spec.loadBalancerAttributes");
            settings.extend(read_subnet_list(object, "spec.loadBalancerSubnets", "identifier"));
            let configuration = LoadBalancerConfiguration {
                settings,
                gateway_overrides_class: mode == Some("prefer-gateway"),
                default_target_group_ref: default.and_then(|it| Some((in_namespace(it.text("name")?), it.line()))),
            };
            self.load_balancers.insert(name, configuration);
            return;
        }
        let target =
            object.at("spec.targetReference").filter(|it| it.text("kind").is_none_or(|kind| kind == "Service"));
        if let Some(service) = target.and_then(|target| target.text("name")) {
            self.target_group_by_service.insert(in_namespace(service), name.clone());
        }
        let read_route = |item: FieldCursor<'_>| {
            let route = item.get("routeIdentifier")?;
            let identifier = ["kind", "namespace", "name"].map(|key| route.text(key).unwrap_or_default().to_owned());
            Some((identifier, TargetGroupProperties::read(item.get("targetGroupProps")?)))
        };
        let configuration = TargetGroupConfiguration {
            default: object.at("spec.defaultConfiguration").map(TargetGroupProperties::read).unwrap_or_default(),
            route_overrides: object.items("spec.routeConfigurations").filter_map(read_route).collect(),
        };
        self.target_groups.insert(name, configuration);
    }

    /// Merges the target group settings from the LoadBalancerConfigurations of a GatewayClass and a Gateway.
    /// `references` names these two configurations, in that order. Follows `Merge` in lb_config_merger.go.
    fn merge_gateway_defaults(
        &self,
        references: [Option<&(NamespacedName, Line)>; 2],
        route: &Route,
        notes: &mut Diagnostics,
    ) -> TargetGroupProperties {
        let mut layers =
            references.map(|it| find_or_report_missing(&self.load_balancers, "LoadBalancerConfiguration", it?, notes));
        if !layers[0].is_some_and(|class| class.gateway_overrides_class) {
            layers.reverse();
        }
        let mut merged = TargetGroupProperties::default();
        for layer in layers.into_iter().flatten() {
            merged.settings.extend(layer.settings.clone());
            let default = layer.default_target_group_ref.as_ref();
            if let Some(found) = default
                .and_then(|it| find_or_report_missing(&self.target_groups, "TargetGroupConfiguration", it, notes))
            {
                found.merge_into(route, &mut merged);
            }
        }
        merged
    }
}

fn find_or_report_missing<'c, T>(
    all: &'c SortedMap<NamespacedName, T>,
    kind: &str,
    (name, line): &(NamespacedName, Line),
    notes: &mut Diagnostics,
) -> Option<&'c T> {
    let found = all.get(name);
    if found.is_none() {
        notes.add_caveat(
            &display_name(kind, &name.0, &name.1),
            *line,
            "not in the input, so the controller's defaults are assumed",
        );
    }
    found
}

impl TargetGroupConfiguration {
    /// Merges the `defaultConfiguration` into `merged`, and then the most specific entry of `routeConfigurations` that
    /// matches `route`. Follows `mergeWithLongestMatch` in tg_config_constructor.go.
    fn merge_into(&self, route: &Route, merged: &mut TargetGroupProperties) {
        let (kind, (namespace, name)) = (route.kind.as_str(), &route.name);
        let identifiers = [[kind, namespace, name], [kind, namespace, ""], [kind, "", ""]];
        let route_properties = identifiers.into_iter().find_map(|it| self.route_overrides.get(&it.map(str::to_owned)));
        for layer in [&self.default].into_iter().chain(route_properties) {
            merged.settings.extend(layer.settings.clone());
            merged.health_check = layer.health_check.clone().or(merged.health_check.take());
        }
    }
}

impl TargetGroupProperties {
    fn read(part: FieldCursor<'_>) -> TargetGroupProperties {
        let mut settings = read_attribute_list(part, "targetGroupAttributes");
        if let Some(word) = part.one_of("targetType", &["ip", "instance"]) {
            settings.insert("target-type".to_owned(), (word.to_owned(), part.line()));
        }
        let health_check = part.get("healthCheckConfig").map(|config| {
            let names = HEALTH_CHECK_FIELDS
                .into_iter()
                .zip(INGRESS_HEALTH_CHECK_ANNOTATIONS)
                .chain([("healthCheckProtocol", "healthcheck-protocol")]);
            let setting = |(field, name): (&str, &str)| {
                Some((name.to_owned(), (config.text(field)?.to_owned(), config.get(field)?.line())))
            };
            names.filter_map(setting).collect()
        });
        TargetGroupProperties { settings, health_check }
    }
}

impl Controllers<'_> {
    /// Adds a target group for each Service of a route. `class_parameters` names the GatewayClass's LoadBalancerConfiguration.
    pub fn add_gateway_route(
        &self,
        owner: BalancerController,
        kind: &str,
        class_parameters: Option<&(NamespacedName, Line)>,
        gateway: &Gateway,
        route: &Route,
        paths: &mut RequestPaths,
    ) {
        let (object_name, line, configurations) =
            (route.display_name(), route.line, &self.objects.gateway_configurations);
        if !validate_route(kind, route, &mut paths.notes) {
            return;
        }
        let gateway_properties = configurations.merge_gateway_defaults(
            [class_parameters, gateway.parameters_ref.as_ref()],
            route,
            &mut paths.notes,
        );
        let services: SortedSet<&NamespacedName> =
            route.rules.iter().flat_map(|(all, _)| all).map(|it| &it.service).collect();
        for &service in &services {
            if !self.cluster.has_workload(service) {
                continue;
            }
            let mut merged = gateway_properties.clone();
            if let Some(configuration) = configurations.target_group_by_service.get(service) {
                configurations.target_groups[configuration].merge_into(route, &mut merged);
            }
            let declared = merged.settings.get("target-type").map(|(word, _)| word.as_str());
            let is_target_type_known = declared.is_some();
            let has_ip_targets = self.has_ip_targets(owner, BalancerOrigin::Gateway, service, declared);
            let is_local =
                !has_ip_targets && self.objects.services.get(service).is_some_and(|it| it.has_local_traffic_policy);
            let defaults = INGRESS_HEALTH_CHECK_ANNOTATIONS.into_iter().zip(if is_local {
                LOCAL_POLICY_HEALTH_CHECK_DEFAULTS
            } else {
                HEALTH_CHECK_DEFAULTS
            });
            let mut settings = merged.settings;
            settings.extend(defaults.map(|(name, value)| (name.to_owned(), (value.to_string(), line))));
            settings.extend(merged.health_check.unwrap_or_default());
            let mut reader = SettingsReader {
                is_strict: true,
                settings: &settings,
                object_name: &object_name,
                notes: &mut paths.notes,
            };
            let mut keys = settings_to_scenario_keys(kind, INGRESS_HEALTH_CHECK_ANNOTATIONS, line, &mut reader);
            self.objects.zones.add_keys(gateway.hostname.as_deref(), &mut reader, &mut keys);
            if kind == "alb" {
                keys.set_text("group", line, &qualified_name(&gateway.name));
            }
            let name =
                if services.len() > 1 { format!("{}-{}", route.name.1, service.1) } else { route.name.1.clone() };
            let (origin, object_name) = (BalancerOrigin::Gateway, object_name.as_str());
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
                    is_target_type_known,
                    scenario_keys: keys,
                },
                paths,
            );
        }
    }
}

/// Warns about route features that the load balancer ignores. Returns false if this type of load balancer does not
/// accept the route's kind, such as a TCPRoute on an ALB.
fn validate_route(kind: &str, route: &Route, notes: &mut Diagnostics) -> bool {
    if matches!(route.kind.as_str(), "HTTPRoute" | "GRPCRoute") != (kind == "alb") {
        let text = format!(
            "an {} Gateway does not accept the kind {}, so this route gets no requests",
            kind.to_uppercase(),
            route.kind
        );
        notes.warn(DiagnosticKind::RouteNotAccepted, route.line, route.display_name(), &text);
        return false;
    }
    if route.rules.iter().any(|(_, policy)| !policy.is_empty()) {
        notes.warn(
            DiagnosticKind::IgnoredInput,
            route.line,
            route.display_name(),
            "an ALB ignores the timeouts and retries of a route",
        );
    }
    if route.rules.iter().any(|(backends, _)| backends.len() > 1) {
        report_unmodelled_target_group_weights(route.line, notes);
    }
    true
}
