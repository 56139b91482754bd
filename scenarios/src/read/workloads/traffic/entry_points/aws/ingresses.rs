//! The ALB of an Ingress.

use super::super::super::{is_valid_name, qualified_name};
use super::super::ingress::{Ingress, ResolvedIngressClass};
use super::super::request_paths::{BalancerOrigin, RequestPaths};
use super::super::settings::{Settings, SettingsReader, settings_with_prefix};
use super::annotations::{
    ALB_ANNOTATION_PREFIX, INGRESS_HEALTH_CHECK_ANNOTATIONS, expand_attribute_lists, read_attribute_list,
    settings_to_scenario_keys,
};
use super::zones::read_subnet_list;
use super::{BalancerController, Controllers, NamespacedName, TargetGroup, report_unmodelled_target_group_weights};
use crate::read::workloads::field_cursor::FieldCursor;
use sim_kernel::SortedSet;

/// The `spec.controller` of an IngressClass that the AWS Load Balancer Controller serves.
const ALB_CONTROLLER_NAME: &str = "ingress.k8s.aws/alb";
/// The `spec.controller` of an IngressClass that EKS Auto Mode serves.
pub(super) const AUTO_MODE_CONTROLLER_NAME: &str = "eks.amazonaws.com/alb";

/// Reads an IngressClassParams object. Each value is stored under the name of the Ingress annotation that it overrides,
/// such as `target-type`.
pub(super) fn read_ingress_class_params(object: FieldCursor<'_>) -> Settings {
    let mut settings = read_attribute_list(object, "spec.loadBalancerAttributes");
    settings.extend(read_subnet_list(object, "spec.subnets.ids", ""));
    // Subnets that are selected by their tags are not resolved, but override the annotation too.
    if let Some(selector) = object.at("spec.subnets") {
        settings.entry("subnets".to_owned()).or_insert((String::new(), selector.line()));
    }
    let mut set = |name: &str, path: &str, value: Option<&str>| {
        settings
            .extend(object.at(path).zip(value).map(|(part, value)| (name.to_owned(), (value.to_owned(), part.line()))));
    };
    set("target-type", "spec.targetType", object.one_of("spec.targetType", &["ip", "instance"]));
    set("scheme", "spec.scheme", object.text("spec.scheme"));
    set("group.name", "spec.group.name", object.text("spec.group.name"));
    settings
}

impl Controllers<'_> {
    /// Returns the controller that reconciles an Ingress. Follows `classifyIngress` in pkg/ingress/group_loader.go.
    pub fn controller_of_ingress(
        &self,
        ingress: &Ingress,
        class: ResolvedIngressClass<'_>,
    ) -> Option<BalancerController> {
        let is_finalized_by = |controller: &str| ingress.finalizers.iter().any(|it| it.contains(controller));
        if is_finalized_by("ingress.eks.amazonaws.com/") {
            return Some(BalancerController::AutoMode);
        }
        if is_finalized_by("ingress.k8s.aws/") {
            return Some(BalancerController::SelfManaged);
        }
        let watched_class = self.command_line_flag("ingress-class").unwrap_or("alb");
        let is_watched = |name: &str| name == if watched_class.is_empty() { "alb" } else { watched_class };
        match (class.legacy_annotation, class.ingress_class.map(|class| class.controller.as_str())) {
            (Some(name), _) if is_watched(name) && self.default_controller() == BalancerController::SelfManaged => {
                Some(BalancerController::SelfManaged)
            }
            (_, Some(AUTO_MODE_CONTROLLER_NAME)) => Some(BalancerController::AutoMode),
            (_, Some(ALB_CONTROLLER_NAME)) => Some(BalancerController::SelfManaged),
            (None, None) if class.name.is_none() => watched_class.is_empty().then_some(BalancerController::SelfManaged),
            // The Ingress names the class that the controller watches (`--ingress-class`). That IngressClass is not in
            // the input, but the controller's Helm chart creates it, so assume that it exists.
            (None, None) if self.controller_workload.is_some() && class.name.is_some_and(is_watched) => {
                Some(BalancerController::SelfManaged)
            }
            _ => None,
        }
    }

    /// Adds a target group for each Service of an Ingress.
    pub fn add_ingress(
        &self,
        owner: BalancerController,
        ingress: &Ingress,
        class: ResolvedIngressClass<'_>,
        paths: &mut RequestPaths,
    ) {
        let (object_name, line) = (ingress.display_name(), ingress.line);
        let overrides = self.ingress_class_overrides(class, paths);
        let annotations = expand_attribute_lists(settings_with_prefix(&ingress.annotations, ALB_ANNOTATION_PREFIX));
        let services: SortedSet<&NamespacedName> = ingress.paths.iter().map(|path| &path.service).collect();
        if let Some(overrides) = &overrides {
            check_exclusive_annotations(&annotations, overrides, paths);
        }
        if ingress.has_weighted_action {
            report_unmodelled_target_group_weights(line, &mut paths.notes);
        }
        let simulated: Vec<&NamespacedName> =
            services.iter().copied().filter(|it| self.cluster.has_workload(it)).collect();
        // Each target group stands for one rule, and the first also for the rest.
        let further_rules =
            (ingress.path_count * listeners_with_rules(&annotations)).saturating_sub(simulated.len() as u64);
        for &service in &simulated {
            let mut settings = annotations.clone();
            settings.extend(self.objects.services.get(service).into_iter().flat_map(|it| it.alb_annotations.clone()));
            settings.extend(overrides.clone().unwrap_or_default());
            let mut reader = SettingsReader {
                is_strict: true,
                settings: &settings,
                object_name: &object_name,
                notes: &mut paths.notes,
            };
            let mut keys = settings_to_scenario_keys("alb", INGRESS_HEALTH_CHECK_ANNOTATIONS, line, &mut reader);
            self.objects.zones.add_keys(ingress.hostname.as_deref(), &mut reader, &mut keys);
            if further_rules > 0 && service == simulated[0] {
                keys.set_integer("rules", line, (1 + further_rules).min(100_000));
            }
            let declared = reader.one_of("target-type", &["ip", "instance"]).map(|(word, _)| word);
            let is_internal = reader.text("scheme") == Some("internal");
            let origin = if is_internal { BalancerOrigin::InternalIngress } else { BalancerOrigin::Ingress };
            let named_group = reader.text("group.name").filter(|name| is_valid_name(name)).map(str::to_owned);
            if let Some(group) = named_group.or((services.len() > 1).then(|| qualified_name(&ingress.name))) {
                keys.set_text("group", line, &group);
            }
            let group = TargetGroup {
                controller: owner,
                origin,
                object_name: &object_name,
                line,
                name: if services.len() > 1 {
                    format!("{}-{}", ingress.name.1, service.1)
                } else {
                    ingress.name.1.clone()
                },
                service,
                load_balancer_type: "alb",
                has_ip_targets: self.has_ip_targets(owner, BalancerOrigin::Ingress, service, declared),
                is_target_type_known: overrides.is_some() && (declared.is_some() || self.controller_workload.is_some()),
                scenario_keys: keys,
            };
            self.add_target_group(group, paths);
        }
    }

    /// Returns the settings of a class's IngressClassParams, which override all annotations.
    fn ingress_class_overrides(&self, class: ResolvedIngressClass<'_>, paths: &mut RequestPaths) -> Option<Settings> {
        let Some((name, line)) = class.ingress_class.and_then(|class| class.parameters.as_ref()) else {
            return Some(Settings::new());
        };
        let found = self.objects.ingress_class_params.get(name);
        if found.is_none() {
            let text = "not in the input, so it is assumed to set no target type or attributes";
            paths.notes.add_caveat(&format!("IngressClassParams {name}"), *line, text);
        }
        found.cloned()
    }
}

/// Returns the number of listeners that get a rule for each path. With `ssl-redirect`, those for HTTP get none. Source:
/// `buildListenerRules` in the controller's pkg/ingress/model_build_listener_rules.go.
fn listeners_with_rules(annotations: &Settings) -> u64 {
    let Some((ports, _)) = annotations.get("listen-ports") else { return 1 };
    let protocol = if annotations.contains_key("ssl-redirect") { "HTTPS" } else { "HTTP" };
    ports.matches(protocol).count().max(1) as u64
}

/// Reports an IngressGroup whose members disagree about their load balancer. Source: the controller's guide, "Exclusive".
fn check_exclusive_annotations(annotations: &Settings, overrides: &Settings, paths: &mut RequestPaths) {
    let Some((group, _)) = overrides.get("group.name").or(annotations.get("group.name")) else { return };
    for name in ["scheme", "ip-address-type", "load-balancer-name"] {
        let Some((value, line)) = overrides.get(name).or(annotations.get(name)).filter(|it| is_valid_name(&it.0))
        else {
            continue;
        };
        if paths.group_settings.entry((group.clone(), name)).or_insert(value.clone()) != value {
            let text = format!("its Ingresses differ in the annotation {name}, so the controller updates none of them");
            paths.notes.warn(
                sim_eks::objects::DiagnosticKind::RouteNotAccepted,
                *line,
                format!("IngressGroup {group}"),
                text,
            );
        }
    }
}
