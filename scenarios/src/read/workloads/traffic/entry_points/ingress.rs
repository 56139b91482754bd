//! Imports Ingresses and IngressClasses, and finds the controller that serves each Ingress.

use super::super::NamespacedName;
use super::request_paths::{Backend, Proxy, RequestPaths, RoutingRule, UnknownEntry};
use super::routes::{RouteSummary, RouteTarget};
use super::settings::{ScenarioKeys, Settings, annotations_with_prefix, parse_embedded_document};
use super::{Cluster, Controllers, aws, other_proxies};
use crate::read::workloads::buffered_diagnostics::display_name;
use crate::read::workloads::field_cursor::FieldCursor;
use crate::tables::tree::Line;
use sim_kernel::SortedMap;

const CLASS_ANNOTATION: &str = "kubernetes.io/ingress.class";
/// With one of these annotations, ingress-nginx answers for an Ingress itself.
const REDIRECT_ANNOTATIONS: [&str; 2] =
    ["nginx.ingress.kubernetes.io/permanent-redirect", "nginx.ingress.kubernetes.io/temporal-redirect"];
/// The name of the port with which a backend names an action of the AWS Load Balancer Controller.
const ACTION_PORT: &str = "use-annotation";

#[derive(Debug, Default)]
pub(super) struct Objects {
    ingresses: SortedMap<NamespacedName, Ingress>,
    pub classes: SortedMap<String, IngressClass>,
}

#[derive(Debug)]
pub(super) struct IngressClass {
    pub controller: String,
    /// The name of the class's IngressClassParams.
    pub parameters: Option<(String, Line)>,
    is_default: bool,
}

#[derive(Debug)]
pub(super) struct Ingress {
    pub name: NamespacedName,
    pub line: Line,
    /// All annotations of the Ingress, keyed by their full name including the prefix.
    pub annotations: Settings,
    class_name: Option<String>,
    /// The finalizers, which show the controller that reconciled the Ingress.
    pub finalizers: Vec<String>,
    /// The DNS name of its load balancer, from the status.
    pub hostname: Option<String>,
    pub paths: Vec<IngressPath>,
    /// The number of HTTP paths, whatever their backends.
    pub path_count: u64,
    /// The backends that are no Services.
    other_targets: Vec<RouteTarget>,
    /// Whether an ALB action splits requests among several Services.
    pub has_weighted_action: bool,
}

/// One HTTP path in a rule of an Ingress, or the Ingress's default backend.
#[derive(Debug)]
pub(super) struct IngressPath {
    pub host: String,
    pub path: String,
    pub service: NamespacedName,
    port: Option<String>,
}

/// The class of an Ingress.
#[derive(Clone, Copy)]
pub(super) struct ResolvedIngressClass<'a> {
    /// The value of the legacy `kubernetes.io/ingress.class` annotation.
    pub legacy_annotation: Option<&'a str>,
    /// The Ingress's `ingressClassName`. If that is not set, the name of the default IngressClass.
    pub name: Option<&'a str>,
    pub ingress_class: Option<&'a IngressClass>,
}

impl<'a> ResolvedIngressClass<'a> {
    /// Returns the name of the controller, or else of the class.
    fn controller(self) -> &'a str {
        self.ingress_class.map(|it| it.controller.as_str()).or(self.name).or(self.legacy_annotation).unwrap_or_default()
    }
}

impl Objects {
    pub fn import(&mut self, kind: &str, name: NamespacedName, object: FieldCursor<'_>) {
        if kind == "Ingress" {
            self.ingresses.insert(name.clone(), Ingress::read(name, object));
            return;
        }
        let parameters = object.at("spec.parameters").filter(|it| it.text("kind") == Some("IngressClassParams"));
        let default = annotations_with_prefix(object, "ingressclass.kubernetes.io/").remove("is-default-class");
        let class = IngressClass {
            controller: object.text("spec.controller").unwrap_or_default().to_owned(),
            parameters: parameters.and_then(|it| Some((it.text("name")?.to_owned(), it.line()))),
            is_default: default.is_some_and(|(value, _)| value == "true"),
        };
        self.classes.insert(name.1, class);
    }

    pub fn routes(&self) -> impl Iterator<Item = RouteSummary> {
        self.ingresses.values().map(|ingress| {
            let services = ingress.paths.iter().map(|it| RouteTarget::Service(it.service.clone(), it.port.clone()));
            let (class, targets) = (self.class_of(ingress), services.chain(ingress.other_targets.iter().cloned()));
            let targets = targets.filter(|_| !self.is_redirect(ingress));
            RouteSummary {
                knows_target_ports: !class.controller().ends_with("alb"),
                ..RouteSummary::entry_point("Ingress", &ingress.name, ingress.line, targets)
            }
        })
    }

    /// Returns whether ingress-nginx answers for an Ingress with a redirect. Other controllers ignore its annotations.
    fn is_redirect(&self, ingress: &Ingress) -> bool {
        let has_target = |key: &&str| ingress.annotations.get(*key).is_some_and(|(url, _)| !url.is_empty());
        REDIRECT_ANNOTATIONS.iter().any(has_target) && self.class_of(ingress).controller().ends_with("nginx")
    }

    /// Resolves the class of an Ingress. Follows the API server's `DefaultIngressClass` admission plugin.
    fn class_of<'a>(&'a self, ingress: &'a Ingress) -> ResolvedIngressClass<'a> {
        let annotated = ingress.annotations.get(CLASS_ANNOTATION).map(|(value, _)| value.as_str());
        let default = || self.classes.iter().find(|(_, class)| class.is_default && annotated.is_none());
        let name = ingress.class_name.as_deref().or_else(|| default().map(|(name, _)| name.as_str()));
        ResolvedIngressClass {
            legacy_annotation: annotated,
            name,
            ingress_class: name.and_then(|name| self.classes.get(name)),
        }
    }

    pub fn add_request_paths(&self, controllers: &Controllers<'_>, cluster: &Cluster<'_>, paths: &mut RequestPaths) {
        let mut nginx_ingresses: Vec<Vec<&Ingress>> = vec![Vec::new(); controllers.nginx.len()];
        for ingress in self.ingresses.values().filter(|it| !self.is_redirect(it)) {
            let class = self.class_of(ingress);
            let mut nginx =
                controllers.nginx.iter().zip(&mut nginx_ingresses).filter(|(it, _)| it.serves(ingress, class));
            let owner = controllers.aws.controller_of_ingress(ingress, class);
            if let Some((_, ingresses_of_controller)) = nginx.next() {
                ingresses_of_controller.push(ingress);
                nginx.for_each(|(_, ingresses_of_controller)| ingresses_of_controller.push(ingress));
                if let Some(owner) = owner {
                    controllers.aws.add_ingress(owner, ingress, class, paths);
                }
            } else if let Some(owner) = owner.or_else(|| self.guess_alb_controller(controllers, ingress, class, paths))
            {
                controllers.aws.add_ingress(owner, ingress, class, paths);
            } else {
                self.add_other_proxy_rules(controllers, cluster, ingress, class, paths);
            }
        }
        for (controller, ingresses) in controllers.nginx.iter().zip(nginx_ingresses) {
            controller.add_ingresses(&ingresses, cluster, paths);
        }
    }

    /// Guesses whether an Ingress uses an ALB when its IngressClass is not in the input. The guess is based on the
    /// class name and the annotations. Returns the ALB's controller, or `None` if an ALB is unlikely.
    fn guess_alb_controller(
        &self,
        controllers: &Controllers<'_>,
        ingress: &Ingress,
        class: ResolvedIngressClass<'_>,
        paths: &mut RequestPaths,
    ) -> Option<aws::BalancerController> {
        let name = class.legacy_annotation.or(class.name);
        let is_annotated = ingress.annotations.keys().any(|key| key.starts_with(aws::ALB_ANNOTATION_PREFIX));
        let names_another_proxy = name.is_some_and(other_proxies::is_proxy_class);
        let is_likely = name.is_some_and(|name| name.contains("alb")) || is_annotated;
        if !is_likely || names_another_proxy || class.ingress_class.is_some() {
            return None;
        }
        let text = "its IngressClass is not in the input, so it is assumed to use an ALB";
        paths.notes.note_assumption(ingress.line, ingress.display_name(), text);
        Some(controllers.aws.default_controller())
    }

    fn add_other_proxy_rules(
        &self,
        controllers: &Controllers<'_>,
        cluster: &Cluster<'_>,
        ingress: &Ingress,
        class: ResolvedIngressClass<'_>,
        paths: &mut RequestPaths,
    ) {
        let name = class.name.or(class.legacy_annotation);
        let object = class.ingress_class.or_else(|| self.classes.get(name?));
        let controller = object.map(|class| class.controller.as_str()).or(name).unwrap_or_default();
        let proxy: Option<Proxy<'_>> = if controller.starts_with("istio") {
            controllers.istio.ingress_gateway(&mut paths.notes)
        } else {
            other_proxies::find_controller_proxy(controller, cluster, &mut paths.notes)
        };
        let entry = name.map_or("an Ingress without a class".to_owned(), |name| format!("Ingress class {name}"));
        let entry = UnknownEntry::without_pods(entry, name.unwrap_or("ingress"));
        for path in &ingress.paths {
            match &proxy {
                Some(proxy) => paths.add_rule(cluster, proxy, ingress.rule_for_path(path, ScenarioKeys::default())),
                None => paths.add_unknown_entry_point(cluster, &path.service, &entry, ingress.line),
            }
        }
    }
}

impl Ingress {
    fn read(name: NamespacedName, object: FieldCursor<'_>) -> Ingress {
        let mut ingress = Ingress {
            line: object.line(),
            annotations: annotations_with_prefix(object, ""),
            class_name: object.text("spec.ingressClassName").filter(|name| !name.is_empty()).map(str::to_owned),
            finalizers: aws::finalizers(object),
            hostname: aws::load_balancer_hostname(object),
            paths: Vec::new(),
            path_count: 0,
            other_targets: Vec::new(),
            has_weighted_action: false,
            name,
        };
        for rule in object.items("spec.rules") {
            for path in rule.items("http.paths") {
                ingress.path_count += 1;
                ingress.add_backend(rule.text("host"), path.text("path"), path.get("backend"));
            }
        }
        ingress.add_backend(None, None, object.at("spec.defaultBackend").or(object.at("spec.backend")));
        ingress
    }

    fn add_backend(&mut self, host: Option<&str>, path: Option<&str>, backend: Option<FieldCursor<'_>>) {
        let Some(backend) = backend else { return };
        let Some(name) = backend.text("service.name").or(backend.text("serviceName")) else {
            let kind = backend.text("resource.kind").map(crate::text::yaml::truncate_for_message);
            return self
                .other_targets
                .extend(kind.map(|kind| RouteTarget::Unknown(format!("a backend of the kind {kind}"))));
        };
        let port =
            ["service.port.name", "service.port.number", "servicePort"].into_iter().find_map(|it| backend.text(it));
        let action = self.annotations.get(&format!("{}actions.{name}", aws::ALB_ANNOTATION_PREFIX));
        // Earlier snapshots have no ports.
        let targets = match (port, action) {
            (Some(ACTION_PORT) | None, Some((text, line))) => read_action(text, *line, &self.name.0),
            (Some(ACTION_PORT), None) => {
                vec![RouteTarget::Unknown(format!("the action {name}, which no annotation defines"))]
            }
            _ => vec![RouteTarget::Service((self.name.0.clone(), name.to_owned()), port.map(str::to_owned))],
        };
        self.has_weighted_action |= targets.len() > 1;
        for target in targets {
            let (host, path) = (host.unwrap_or_default().to_owned(), path.unwrap_or("/").to_owned());
            match target {
                RouteTarget::Service(service, port) => self.paths.push(IngressPath { host, path, service, port }),
                other => self.other_targets.push(other),
            }
        }
    }

    pub fn display_name(&self) -> String {
        display_name("Ingress", &self.name.0, &self.name.1)
    }

    /// Returns a rule that sends all requests for a path to its Service.
    pub fn rule_for_path(&self, path: &IngressPath, policy: ScenarioKeys) -> RoutingRule {
        let backends = vec![Backend::new(path.service.clone(), 1)];
        RoutingRule { name: path.service.clone(), line: self.line, backends, policy }
    }
}

/// Returns where an `alb.ingress.kubernetes.io/actions.*` annotation forwards requests. A redirect has no target.
fn read_action(text: &str, line: Line, namespace: &str) -> Vec<RouteTarget> {
    // The controller ignores the case of JSON keys. The names of Services and ports are in lower case anyway.
    let Some(document) = parse_embedded_document(&text.to_ascii_lowercase(), line) else {
        return vec![RouteTarget::Unknown("an action that is not valid JSON".to_owned())];
    };
    let action = FieldCursor::new(line.file, &document);
    let single = ["targetgrouparn", "targetgroupname"].iter().any(|key| action.get(key).is_some()).then_some(action);
    let groups = action.items("forwardconfig.targetgroups").chain(single);
    let target = |group: FieldCursor<'_>| match group.text("servicename") {
        Some(name) => {
            RouteTarget::Service((namespace.to_owned(), name.to_owned()), group.text("serviceport").map(str::to_owned))
        }
        None => RouteTarget::Outside("a target group that it names directly".to_owned()),
    };
    groups.filter(|group| group.count("weight") != Some(0)).map(target).collect()
}
