//! Tests that whatever a Service or route leads to is judged: DaemonSets, pods with a low priority, bare pods, and the
//! backends of selectors and routes in every form.

use crate::manifest_helpers::{ZONE_LABEL, container, deployment, load, metric, nodes};
use crate::service_graph::run_detailed;
use serde_json::{Value, json};
use sim_eks::Model;
use sim_eks::objects::Availability;
use sim_eks::plan::NoteKind;
use sim_eks::record::{DetailedRecord, LimitStatus};
use sim_eks::spec::{GraphService, ServiceGraph, Spec};
use std::sync::Arc;

const ZONE_A_OUTAGE: &str = r#"faults = [{ kind = "zone.power_loss", zone = "a", at = "2m", duration = "8m" }]"#;
const NODE_UPGRADE: &str = r#"changes = [{ kind = "node_group.update", node_group = "main", at = "1m" }]"#;

fn object(version: &str, kind: &str, name: &str, spec: Value) -> Value {
    json!({"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec})
}

/// Returns a Service for the pods of `name`. The fields of `spec` override the defaults.
fn service(name: &str, spec: Value) -> Value {
    let mut fields = json!({"selector": {"app": name}, "ports": [{"port": 80}]});
    fields.as_object_mut().expect("a map").extend(spec.as_object().expect("a map").clone());
    object("v1", "Service", name, fields)
}

fn load_balancer(name: &str) -> Value {
    service(name, json!({"type": "LoadBalancer"}))
}

fn workload(kind: &str, name: &str, replicas: u32, pod: Value) -> Value {
    let mut workload = deployment(name, name, replicas, pod);
    workload["kind"] = kind.into();
    workload
}

fn daemon_set(name: &str, pod: Value) -> Value {
    let mut set = workload("DaemonSet", name, 0, pod);
    set["spec"].as_object_mut().expect("a map").remove("replicas");
    set
}

fn with_images(images: &[&str]) -> Value {
    let container = |(index, image)| json!({"name": format!("c{index}"), "image": image});
    json!({"containers": images.iter().enumerate().map(container).collect::<Vec<_>>()})
}

fn in_zone_a() -> Value {
    json!({"nodeSelector": {ZONE_LABEL: "eu-west-1a"}})
}

fn bare_pod(name: &str) -> Value {
    let mut pod = object("v1", "Pod", name, json!({"containers": [container("app", "100m")]}));
    pod["metadata"]["labels"] = json!({"app": name});
    pod
}

fn model_of(objects: &[Value], scenario: &str) -> Arc<Model> {
    let settings = "duration = \"20m\"\nwarm_up = \"30s\"\nservice_limits = true";
    load(&[nodes("abc"), objects.to_vec()].concat(), &format!("{settings}\n{scenario}"))
}

fn run(objects: &[Value], scenario: &str) -> DetailedRecord {
    let record = run_detailed(&model_of(objects, scenario), 0);
    assert_eq!(sim_study::Outcome::contradiction(&*record), None);
    record
}

fn graph_service(model: &Model, name: &str) -> Option<GraphService> {
    let graph = ServiceGraph::of(model);
    graph.find(&format!("default/{name}")).map(|index| graph.services()[index].clone())
}

fn is_judged(objects: &[Value], name: &str) -> bool {
    graph_service(&model_of(objects, ""), name).is_some_and(|service| service.is_judged)
}

/// Returns the names of the public services, without their namespace.
fn public_services(model: &Model) -> Vec<String> {
    let graph = ServiceGraph::of(model);
    let public = graph.services().iter().filter(|service| service.is_public && service.is_judged);
    let mut names: Vec<String> = public.map(|service| service.name.replace("default/", "")).collect();
    names.sort();
    names
}

fn warned_fields(model: &Model) -> Vec<&str> {
    model.notes.iter().filter(|note| note.kind == NoteKind::Warning).map(|note| note.field.as_str()).collect()
}

#[test]
fn daemon_set_is_down_while_all_its_nodes_are() {
    let status = |pod: Value| {
        let record = run(&[daemon_set("edge", pod), load_balancer("edge")], ZONE_A_OUTAGE);
        record.details.downtime_of("default/edge").map(|downtime| (downtime.is_public, downtime.status))
    };
    assert_eq!(status(in_zone_a()), Some((true, LimitStatus::Over)));
    assert_eq!(status(json!({})), None);
}

#[test]
fn daemon_set_behind_a_service_has_the_same_pods_as_without() {
    let alone = [daemon_set("edge", json!({}))];
    let [plain, served] = [&alone[..], &[alone[0].clone(), load_balancer("edge")]].map(|it| run(it, NODE_UPGRADE));
    assert_eq!(metric(&served, "pods.daemons"), metric(&plain, "pods.daemons"));
    assert_eq!(metric(&served, "service.edge.downtime"), 0.0);
    assert_eq!(metric(&served, "workload.edge.degraded"), 0.0);
}

#[test]
fn daemon_set_behind_a_service_keeps_its_requests() {
    let large = || json!({"containers": [container("app", "2500m")]});
    let objects = [daemon_set("edge", large()), load_balancer("edge"), workload("Deployment", "web", 3, large())];
    assert_eq!(metric(&run(&objects, ""), "pods.pending.end"), 3.0);
}

#[test]
fn daemon_set_budget_blocks_no_drain() {
    let budget = json!({"maxUnavailable": 0, "selector": {"matchLabels": {"app": "edge"}}});
    let budget = object("policy/v1", "PodDisruptionBudget", "edge", budget);
    let record = run(&[daemon_set("edge", json!({})), load_balancer("edge"), budget], NODE_UPGRADE);
    assert_eq!(metric(&record, "evictions.refused"), 0.0);
    assert!(record.details.drain_blockers.is_empty());
}

#[test]
fn daemon_set_rollout_stops_the_only_pod_before_it_starts_the_next() {
    for change in [r#""daemonset.update", daemon_set"#, r#""deployment.update", deployment"#] {
        let rollout = format!(r#"changes = [{{ kind = {change} = "edge", at = "1m" }}]"#);
        let downtime =
            |pod| metric(&run(&[daemon_set("edge", pod), load_balancer("edge")], &rollout), "service.edge.downtime");
        assert!(downtime(in_zone_a()) > 0.0, "{change}");
        assert_eq!(downtime(json!({})), 0.0, "{change}");
    }
}

#[test]
fn daemon_set_behind_a_load_balancer_serves_requests() {
    let traffic = r#"traffic = [{ name = "edge", rate = "1/s" }]"#;
    let objects = [daemon_set("edge", in_zone_a()), load_balancer("edge")];
    assert_eq!(metric(&run(&objects, traffic), "traffic.availability"), 1.0);
    assert!(metric(&run(&objects, &format!("{traffic}\n{ZONE_A_OUTAGE}")), "traffic.failed") > 400.0);
}

#[test]
fn daemon_set_is_judged_unless_its_service_addresses_each_node() {
    let cases = [
        (json!({}), true),
        (json!({"clusterIP": "None"}), false),
        (json!({"internalTrafficPolicy": "Local"}), false),
        (json!({"ports": [{"name": "http-metrics", "port": 9100}]}), false),
        (json!({"type": "NodePort", "ports": [{"name": "metrics", "port": 9100}]}), false),
        (json!({"type": "LoadBalancer", "internalTrafficPolicy": "Local"}), true),
    ];
    for (spec, expected) in cases {
        let objects = [daemon_set("agent", json!({})), service("agent", spec.clone())];
        assert_eq!(is_judged(&objects, "agent"), expected, "{spec}");
    }
}

#[test]
fn daemon_set_without_a_node_is_down_only_if_it_is_public() {
    let set = daemon_set("agent", json!({"nodeSelector": {"gpu": "true"}}));
    let over = |service| metric(&run(&[set.clone(), service], ""), "service.over_limit");
    assert_eq!(over(service("agent", json!({}))), 0.0);
    assert_eq!(over(load_balancer("agent")), 1.0);
}

#[test]
fn daemon_sets_of_the_same_name_keep_their_own_pods() {
    let mut objects = vec![daemon_set("edge", json!({})), load_balancer("edge")];
    for mut other in [daemon_set("edge", in_zone_a()), load_balancer("edge")] {
        other["metadata"]["namespace"] = "other".into();
        objects.push(other);
    }
    let record = run(&objects, ZONE_A_OUTAGE);
    assert!(record.details.downtime_of("default/edge").is_none());
    assert!(record.details.downtime_of("other/edge").is_some());
}

#[test]
fn low_priority_workload_is_a_placeholder_only_without_a_service() {
    let low = workload("Deployment", "preview", 1, json!({"priority": -1}));
    assert!(!is_judged(std::slice::from_ref(&low), "preview"));
    assert!(is_judged(&[low.clone(), service("preview", json!({}))], "preview"));
    assert_eq!(public_services(&model_of(&[low, load_balancer("preview")], "")), ["preview"]);
}

#[test]
fn bare_pod_behind_a_service_stays_lost() {
    let node_failure = r#"faults = [{ kind = "node.stop", deployment = "tool", at = "1m" }]"#;
    for scenario in [NODE_UPGRADE, node_failure] {
        let record = run(&[bare_pod("tool"), load_balancer("tool")], scenario);
        let downtime = record.details.downtime_of("default/tool").expect("an outage");
        assert_eq!((downtime.is_down_at_end, downtime.status), (true, LimitStatus::Over), "{scenario}");
    }
}

#[test]
fn bare_pod_without_a_service_is_not_awaited() {
    let record = run(&[bare_pod("debug")], r#"faults = [{ kind = "node.stop", deployment = "debug", at = "1m" }]"#);
    assert_eq!(metric(&record, "service.over_limit"), 0.0);
    assert!(metric(&record, "workload.recovery") < 600.0);
}

#[test]
fn selector_may_have_labels_that_controllers_add() {
    let cases = [
        ("Deployment", json!({"app": "web", "rollouts-pod-template-hash": "5d8f7c9b4"}), true),
        ("Deployment", json!({"app": "web", "pod-template-hash": "5d8f7c9b4"}), true),
        ("StatefulSet", json!({"app": "web", "controller-revision-hash": "web-5d8f"}), true),
        ("StatefulSet", json!({"app": "web", "apps.kubernetes.io/pod-index": "0"}), true),
        ("StatefulSet", json!({"statefulset.kubernetes.io/pod-name": "web-0"}), true),
        ("StatefulSet", json!({"app": "web", "statefulset.kubernetes.io/pod-name": "other-0"}), false),
        ("Deployment", json!({"app": "web", "apps.kubernetes.io/pod-index": "0"}), false),
        ("Deployment", json!({"app": "web", "job-name": "migrate"}), false),
    ];
    for (kind, selector, expected) in cases {
        let service = service("front", json!({"type": "LoadBalancer", "selector": selector}));
        let model = model_of(&[workload(kind, "web", 1, json!({})), service], "");
        assert_eq!(public_services(&model) == ["web"], expected, "{kind} {selector}");
    }
}

#[test]
fn selector_may_have_the_labels_of_a_rollouts_active_revision() {
    let mut rollout = workload("Rollout", "web", 1, json!({}));
    rollout["apiVersion"] = "argoproj.io/v1alpha1".into();
    rollout["spec"]["strategy"] = json!({"blueGreen": {"activeMetadata": {"labels": {"role": "active"}}}});
    let service = service("web", json!({"type": "LoadBalancer", "selector": {"app": "web", "role": "active"}}));
    assert_eq!(public_services(&model_of(&[rollout, service], "")), ["web"]);
}

#[test]
fn stateful_set_needs_the_one_pod_that_its_clients_use() {
    let for_pod = |ordinal: u32| {
        let selector = json!({"statefulset.kubernetes.io/pod-name": format!("store-{ordinal}")});
        service(&format!("store-{ordinal}"), json!({"type": "LoadBalancer", "selector": selector}))
    };
    let availability = |services: &[Value]| {
        let model = model_of(&[&[workload("StatefulSet", "store", 2, json!({}))], services].concat(), "");
        let member = graph_service(&model, "store").expect("a service").members[0];
        Spec::of(&model).workload(member).software().availability
    };
    assert_eq!(availability(&[for_pod(0)]), Availability::FixedPrimary);
    assert_eq!(availability(&[for_pod(0), for_pod(1)]), Availability::AnyReplica);
}

#[test]
fn public_service_that_selects_nothing_is_unresolved() {
    let web = workload("Deployment", "web", 1, json!({}));
    let selecting = |selector| service("web", json!({"type": "LoadBalancer", "selector": selector}));
    let model = model_of(&[web.clone(), selecting(json!({"app": "wbe"}))], "");
    assert_eq!(Vec::from_iter(model.objects.defects.iter().map(|it| it.name())), ["unresolved:default/web"]);
    let model = model_of(&[web, selecting(json!({"pod-template-hash": "5d8f"}))], "");
    assert!(warned_fields(&model).contains(&"Service web"));
}

/// Loads the routes together with the workloads `a`, `b` and `c` and their Services.
fn model_with_routes(routes: &[Value], scenario: &str) -> Arc<Model> {
    let backends = ["a", "b", "c"].map(|name| [workload("Deployment", name, 1, json!({})), service(name, json!({}))]);
    model_of(&[backends.as_flattened(), routes].concat(), scenario)
}

fn http_proxy(name: &str, spec: Value) -> Value {
    object("projectcontour.io/v1", "HTTPProxy", name, spec)
}

fn traefik(kind: &str, name: &str, spec: Value) -> Value {
    object("traefik.io/v1alpha1", kind, name, spec)
}

#[test]
fn http_proxy_makes_the_services_public_that_get_requests() {
    let host = json!({"fqdn": "example.com"});
    let root = |services| vec![http_proxy("root", json!({"virtualhost": host, "routes": [{"services": services}]}))];
    let child = http_proxy("child", json!({"routes": [{"services": [{"name": "b"}]}]}));
    let mut orphan = child.clone();
    orphan["status"] = json!({"currentStatus": "orphaned"});
    let cases: [(Vec<Value>, &[&str]); 6] = [
        (root(json!([{"name": "a"}, {"name": "b"}])), &["a", "b"]),
        (root(json!([{"name": "a", "weight": 10}, {"name": "b"}])), &["a"]),
        (root(json!([{"name": "a"}, {"name": "b", "mirror": true}])), &["a"]),
        (vec![http_proxy("root", json!({"virtualhost": host, "tcpproxy": {"services": [{"name": "c"}]}}))], &["c"]),
        (vec![http_proxy("root", json!({"virtualhost": host, "includes": [{"name": "child"}]})), child], &["b"]),
        (vec![orphan], &[]),
    ];
    for (routes, expected) in cases {
        let model = model_with_routes(&routes, "");
        assert_eq!(public_services(&model), expected, "{routes:?}");
        assert!(!warned_fields(&model).contains(&"HTTPProxy child"));
    }
}

#[test]
fn traefik_services_are_followed_to_their_services() {
    let nested = |name: &str| json!({"name": name, "kind": "TraefikService"});
    let weighted = json!([{"name": "a", "weight": 3}, {"name": "c", "weight": 0}, nested("mirror"), nested("split")]);
    for name in ["split", "default-split@kubernetescrd"] {
        let routes = [
            traefik("IngressRoute", "root", json!({"routes": [{"services": [nested(name), nested("api@internal")]}]})),
            traefik("TraefikService", "split", json!({"weighted": {"services": weighted}})),
            traefik("TraefikService", "mirror", json!({"mirroring": {"name": "b", "mirrors": [{"name": "c"}]}})),
        ];
        assert_eq!(public_services(&model_with_routes(&routes, "")), ["a", "b"], "{name}");
    }
}

#[test]
fn every_kind_of_route_makes_its_service_public() {
    let services = json!({"routes": [{"services": [{"name": "a", "port": 80}]}]});
    let gateway_route = |parent| json!({"parentRefs": [parent], "rules": [{"backendRefs": [{"name": "a"}]}]});
    let virtual_service = |name, spec| object("networking.istio.io/v1", "VirtualService", name, spec);
    let single = [
        ("traefik.containo.us/v1alpha1", "IngressRoute", services.clone()),
        ("traefik.io/v1alpha1", "IngressRouteTCP", services.clone()),
        ("traefik.io/v1alpha1", "IngressRouteUDP", services),
        ("configuration.konghq.com/v1beta1", "TCPIngress", json!({"rules": [{"backend": {"serviceName": "a"}}]})),
        ("getambassador.io/v3alpha1", "Mapping", json!({"service": "http://a.default:80"})),
        ("apisix.apache.org/v2", "ApisixRoute", json!({"http": [{"backends": [{"serviceName": "a"}]}]})),
        ("k8s.nginx.org/v1", "VirtualServer", json!({"upstreams": [{"name": "first", "service": "a"}]})),
        ("gateway.networking.k8s.io/v1alpha2", "UDPRoute", gateway_route(json!({"name": "edge"}))),
        ("gateway.networking.k8s.io/v1", "HTTPRoute", gateway_route(json!({"kind": "ListenerSet", "name": "edge"}))),
        ("elbv2.k8s.aws/v1beta1", "TargetGroupBinding", json!({"serviceRef": {"name": "a"}})),
        ("v1", "Service", json!({"type": "NodePort", "selector": {"app": "a"}, "ports": [{"port": 80}]})),
        ("v1", "Service", json!({"externalIPs": ["192.0.2.1"], "selector": {"app": "a"}, "ports": [{"port": 80}]})),
    ];
    let delegation = vec![
        virtual_service("root", json!({"gateways": ["edge"], "http": [{"delegate": {"name": "child"}}]})),
        virtual_service("child", json!({"http": [{"route": [{"destination": {"host": "a"}}]}]})),
    ];
    let cases = single.into_iter().map(|(version, kind, spec)| vec![object(version, kind, "route", spec)]);
    for routes in cases.chain([delegation]) {
        assert_eq!(public_services(&model_with_routes(&routes, "")), ["a"], "{routes:?}");
    }
}

#[test]
fn node_port_beside_other_entry_points_is_public_only_if_its_manifest_fixes_it() {
    let node_port = |port| service("b", json!({"type": "NodePort", "ports": [port]}));
    let fixed = node_port(json!({"port": 80, "nodePort": 30080}));
    let mut dumped = fixed.clone();
    dumped["metadata"]["uid"] = "1".into();
    let cases: [(Value, &[&str]); 3] =
        [(fixed, &["a", "b"]), (node_port(json!({"port": 80})), &["a"]), (dumped, &["a"])];
    for (service, expected) in cases {
        assert_eq!(public_services(&model_with_routes(&[load_balancer("a"), service], "")), expected);
    }
}

#[test]
fn custom_route_leads_through_its_proxy() {
    let routes = json!({"virtualhost": {"fqdn": "example.com"}, "routes": [{"services": [{"name": "a"}]}]});
    let contour = daemon_set("edge", with_images(&["ghcr.io/projectcontour/contour:v1.32", "envoyproxy/envoy:v1.34"]));
    let cases = [
        ("edge", contour, http_proxy("root", routes.clone())),
        ("envoy", daemon_set("envoy", with_images(&["envoyproxy/envoy:v1.34"])), http_proxy("root", routes.clone())),
        (
            "edge",
            workload("Deployment", "edge", 2, with_images(&["traefik:v3.5"])),
            traefik("IngressRoute", "a", routes),
        ),
    ];
    for (name, proxy, route) in cases {
        let model =
            model_with_routes(&[proxy, load_balancer(name), route], r#"traffic = [{ name = "a", rate = "1/s" }]"#);
        let proxy = graph_service(&model, name).expect("the proxy is a service").members;
        assert_eq!(graph_service(&model, "a").expect("a service").proxies, proxy);
        assert_eq!(model.traffic.servers[model.traffic.sources[0].server].name, name);
    }
}

#[test]
fn snapshot_keeps_the_backends_of_custom_routes_but_no_host() {
    let spec = json!({"virtualhost": {"fqdn": "hidden.example"}, "routes": [{"services": [{"name": "a"}]}]});
    let rule = json!({"match": "Host(`hidden.example`)", "services": [{"name": "b"}]});
    let mut routes = [http_proxy("root", spec), traefik("IngressRoute", "other", json!({"routes": [rule]}))];
    routes.iter_mut().for_each(|route| scenarios::redact::Redactor::default().redact_and_trim(route));
    assert!(!json!(routes).to_string().contains("hidden"));
    let model = model_with_routes(&routes, "");
    assert_eq!(public_services(&model), ["a", "b"]);
    assert!(!warned_fields(&model).contains(&"HTTPProxy root"));
}
