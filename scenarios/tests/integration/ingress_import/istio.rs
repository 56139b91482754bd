//! Istio's gateways, sidecars and policies.

use super::{deployment_with_service, gateway_api_object, import, labelled_workload, object, service, workload};

const NAMESPACE_WITH_INJECTION: &str =
    "{apiVersion: v1, kind: Namespace, metadata: {name: default, labels: {istio-injection: enabled}}}";

fn istio_object(kind: &str, name: &str, spec: &str) -> String {
    object("networking.istio.io/v1", kind, &format!("name: {name}"), spec)
}

fn istiod(version: &str) -> String {
    let metadata = "labels: {app: istiod, sidecar.istio.io/inject: 'false'}";
    labelled_workload("istiod", metadata, &format!("image: 'docker.io/istio/pilot:{version}'"))
}

/// Returns an Istio gateway Deployment, its LoadBalancer Service, and a Gateway named `public`.
fn gateway_manifests() -> String {
    let gateway = istio_object("Gateway", "public", "selector: {app: edge}");
    [workload("edge", "name: istio-proxy, image: auto"), service("edge", "", "type: LoadBalancer"), gateway]
        .join("\n---\n")
}

#[test]
fn virtual_service_becomes_a_route_of_the_gateway() {
    let rule = "route: [{destination: {host: web.default.svc.cluster.local}}], timeout: 2.5s, \
        retries: {attempts: 4, perTryTimeout: 500ms, retryOn: 'connect-failure,503'}";
    let routes = istio_object(
        "VirtualService",
        "shop",
        &format!("hosts: ['*'], gateways: [default/public], http: [{{{rule}}}]"),
    );
    let mesh = "{apiVersion: v1, kind: ConfigMap, metadata: {name: istio}, data: {mesh: \"defaultConfig:\\n  terminationDrainDuration: 45s\\n  drainDuration: 30s\"}}";
    let imported = import(&[&deployment_with_service("web"), &gateway_manifests(), &istiod("1.28.0"), mesh, &routes]);
    let proxy_keys = ["preset = \"istio-gateway\"", "control_plane = \"default/istiod\"", "drain_time = \"45s\""];
    imported.assert_table_contains("proxies", "edge", &proxy_keys);
    imported.assert_table_contains("proxies", "edge", &["accept_time = \"30s\""]);
    imported.assert_table_contains(
        "routes",
        "web",
        &["\ntimeout = \"2s500ms\"", "try_timeout = \"500ms\"", "retries = 4", "\"503\""],
    );
    imported.assert_table_contains("deployments", "edge", &["!sidecar"]);
    assert!(imported.tables("mesh_policies").is_empty());

    import(&[&routes.replace("2.5s", "soon"), &deployment_with_service("web")]).assert_warning("expected a duration");
}

#[test]
fn istio_version_selects_native_sidecars_unless_the_pod_overrides_it() {
    let classic = "labels: {app: web}, annotations: {sidecar.istio.io/nativeSidecar: 'false', \
        proxy.istio.io/config: '{terminationDrainDuration: 20s}'}";
    for (version, metadata, expected) in [
        ("1.26.3", "labels: {app: web}", ["!native", "!drain_time"]),
        ("1.27.0", "labels: {app: web}", ["native = true", "!drain_time"]),
        ("1.27.0", classic, ["!native", "drain_time = \"20s\""]),
    ] {
        let imported = import(&[
            NAMESPACE_WITH_INJECTION,
            &istiod(version),
            &labelled_workload("web", metadata, "name: app, image: web"),
        ]);
        imported.assert_table_contains("deployments", "web", &["sidecar = \"default/istio-proxy\""]);
        imported.assert_table_contains("deployments", "istiod", &["!\nsidecar ="]);
        imported.assert_table_contains("proxies", "istio-proxy", &expected);
    }
}

#[test]
fn destination_rule_and_subsets_become_the_policy_of_a_service() {
    let version = |name: &str| {
        labelled_workload(&format!("web-{name}"), &format!("labels: {{app: web, version: {name}}}"), "image: web")
    };
    let subsets = "subsets: [{name: old, labels: {version: v1}}, {name: new, labels: {version: v2}}]";
    let policy = "trafficPolicy: {loadBalancer: {simple: ROUND_ROBIN}, outlierDetection: {consecutive5xxErrors: 3, maxEjectionPercent: 50}, \
        connectionPool: {tcp: {maxConnections: 10}}}";
    let rule = istio_object("DestinationRule", "web", &format!("host: web, {subsets}, {policy}"));
    let for_all =
        istio_object("DestinationRule", "all", "host: '*.local', trafficPolicy: {loadBalancer: {simple: RANDOM}}");
    let split = "hosts: [web], http: [{match: [{headers: {user: {exact: me}}}], route: [{destination: {host: web, subset: new}}]}, \
        {route: [{destination: {host: web, subset: old}, weight: 90}, {destination: {host: web, subset: new}, weight: 10}]}]";
    let workloads =
        [version("v1"), version("v2"), service("web", "", ""), deployment_with_service("cart")].join("\n---\n");
    let imported =
        import(&[NAMESPACE_WITH_INJECTION, &workloads, &rule, &for_all, &istio_object("VirtualService", "web", split)]);
    imported.assert_table_contains(
        "mesh_policies",
        "web",
        &["default/web-v1", "weight = 90", "weight = 10", "round-robin", "locality = true"],
    );
    imported.assert_table_contains("mesh_policies", "web", &["consecutive_errors = 3", "max_ejection_percent = 50"]);
    imported.assert_table_contains("mesh_policies", "cart", &["balancing = \"random\"", "!locality"]);
    imported.assert_warning("maxConnections");
}

#[test]
fn gateway_api_gateway_gets_the_pods_that_istiod_would_create() {
    let nlb = "service.beta.kubernetes.io/aws-load-balancer-type: nlb-ip";
    let gateway = gateway_api_object(
        "Gateway",
        "public",
        &format!("gatewayClassName: istio, infrastructure: {{annotations: {{{nlb}}}}}"),
    );
    let rule = "{timeouts: {request: 3s}, backendRefs: [{name: web, weight: 3}, {name: next}]}";
    let route = gateway_api_object("HTTPRoute", "web", &format!("parentRefs: [{{name: public}}], rules: [{rule}]"));
    let imported = import(&[&deployment_with_service("web"), &deployment_with_service("next"), &gateway, &route]);
    imported.assert_table_contains("deployments", "public-istio", &["replicas = 1"]);
    imported.assert_table_contains("load_balancers", "public-istio", &["type = \"nlb\""]);
    imported.assert_table_contains(
        "routes",
        "web",
        &["proxy = \"default/public-istio\"", "timeout = \"3s\"", "weight = 3", "default/next"],
    );

    let existing =
        labelled_workload("edge", "labels: {gateway.networking.k8s.io/gateway-name: public}", "name: istio-proxy");
    let imported =
        import(&[&deployment_with_service("web"), &deployment_with_service("next"), &gateway, &route, &existing]);
    imported.assert_table_contains("routes", "web", &["proxy = \"default/edge\""]);
    assert_eq!(imported.tables("deployments").len(), 3);
}

#[test]
fn unmodelled_mesh_features_get_a_warning() {
    let ambient = NAMESPACE_WITH_INJECTION.replace("istio-injection: enabled", "istio.io/dataplane-mode: ambient");
    import(&[&ambient, &deployment_with_service("web")]).assert_warning("ambient mode");
    let routes =
        istio_object("VirtualService", "web", "gateways: [public], http: [{route: [{destination: {host: web}}]}]");
    import(&[&deployment_with_service("web"), &routes]).assert_warning("the Istio Gateway default/public");
    let broken = labelled_workload(
        "web",
        "annotations: {proxy.istio.io/config: 'terminationDrainDuration: long'}",
        "image: web",
    );
    import(&[NAMESPACE_WITH_INJECTION, &broken]).assert_warning("terminationDrainDuration: expected a duration");
}

#[test]
fn trimmed_mesh_config_keeps_only_the_imported_fields() {
    let config = "connectTimeout: 2s\ndefaultConfig: {proxyMetadata: {TOKEN: secret, EXIT_ON_ZERO_ACTIVE_CONNECTIONS: 'true'}}\nca: {token: secret}";
    let expected = serde_json::json!({"connectTimeout": "2s", "defaultConfig": {"proxyMetadata": {"EXIT_ON_ZERO_ACTIVE_CONNECTIONS": "true"}}});
    assert_eq!(serde_json::from_str::<serde_json::Value>(&scenarios::trim_istio_config(config)).ok(), Some(expected));
}
