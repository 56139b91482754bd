//! Tests how the import accounts for admission controllers, for Helm and Argo CD hooks, and for operators.

use super::*;

fn namespace(metadata: &str) -> String {
    format!("---\n{{apiVersion: v1, kind: Namespace, metadata: {{name: shop, {metadata}}}}}\n")
}

fn limit_range(entry: &str) -> String {
    object("v1", "LimitRange", "name: limits", &format!("spec: {{limits: [{{type: Container, {entry}}}]}}"))
}

#[test]
fn test_hooks_and_hook_jobs_are_not_imported() {
    let hook = |kind: &str, name: &str, annotation: &str| {
        workload(kind, name, "").replacen(
            &format!("name: {name}"),
            &format!("name: {name}, annotations: {{{annotation}}}"),
            1,
        )
    };
    let test_pod =
        object("v1", "Pod", "name: smoke, annotations: {helm.sh/hook: test}", &format!("spec: {{{}}}", pod_spec("")));
    let text = test_pod
        + &hook("Job", "migrate", "argocd.argoproj.io/hook: PreSync")
        + &hook("Deployment", "mock", "helm.sh/hook: test")
        + &hook("Deployment", "cache", "helm.sh/hook: pre-install");
    let model = import_model(&text);
    let names: Vec<&str> = model.deployments.iter().map(|planned| planned.name.as_str()).collect();
    assert_eq!(names, ["cache", "coredns"]);
}

#[test]
fn limit_range_fills_in_missing_requests() {
    let bare = web_deployment("containers: [{name: app}]");
    let limited = web_deployment("containers: [{name: app, resources: {limits: {cpu: 2}}}]");
    for (text, entry, expected) in [
        (&bare, "defaultRequest: {cpu: 500m, memory: 1Gi}", (500, 1024)),
        (&bare, "default: {cpu: 1}, max: {memory: 2Gi}", (1000, 2048)),
        // The API server defaults the request to the container's limit before the LimitRange is applied.
        (&limited, "defaultRequest: {cpu: 500m}", (2000, 0)),
    ] {
        assert_eq!(pod_requests(&import_model(&(text.clone() + &limit_range(entry))), "web"), expected, "{entry}");
    }
    let elsewhere = limit_range("defaultRequest: {cpu: 1}").replace("namespace: shop", "namespace: other");
    assert_eq!(pod_requests(&import_model(&(bare + &elsewhere)), "web"), (0, 0));
}

#[test]
fn limit_range_violations_are_defects() {
    for (entry, refusals) in
        [("min: {cpu: 200m}", 1), ("max: {cpu: 50m}", 1), ("default: {cpu: 50m}", 1), ("max: {cpu: 1}", 0)]
    {
        let defects = import_model(&(web_deployment("") + &limit_range(entry))).objects.defects;
        assert_eq!(defects.iter().filter(|it| it.text.contains("rejects its pods")).count(), refusals, "{entry}");
    }
}

#[test]
fn service_meshes_inject_their_proxies() {
    let istio = namespace("labels: {istio-injection: enabled}");
    let model_with = |metadata: &str| web_deployment("").replace("{labels: {", metadata);
    let linkerd = namespace("annotations: {linkerd.io/inject: enabled, config.linkerd.io/proxy-cpu-request: 20m}");
    for (text, expected) in [
        (web_deployment("") + &istio, (200, 192)),
        (web_deployment("") + &namespace("labels: {istio.io/rev: stable}"), (200, 192)),
        (model_with("{labels: {sidecar.istio.io/inject: 'true', "), (200, 192)),
        (model_with("{labels: {sidecar.istio.io/inject: 'false', ") + &istio, (100, 64)),
        (model_with("{annotations: {sidecar.istio.io/proxyCPU: 10m}, labels: {") + &istio, (110, 64)),
        (web_deployment("hostNetwork: true") + &istio, (100, 64)),
        (web_deployment("") + &linkerd, (120, 64)),
        (
            web_deployment("") + &linkerd + &namespace("labels: {config.linkerd.io/admission-webhooks: disabled}"),
            (100, 64),
        ),
        (model_with("{annotations: {linkerd.io/inject: disabled}, labels: {") + &linkerd, (100, 64)),
        // If the dump has a pod of the workload, the importer uses that pod's containers and ignores the namespace's
        // injection label. This pod has no Istio proxy.
        (web_deployment("") + &istio + &pod("web-5d8f-a", "ReplicaSet web-5d8f", "", "phase: Pending"), (100, 64)),
    ] {
        assert_eq!(pod_requests(&import_model(&text), "web"), expected, "{text}");
    }
}

#[test]
fn runtime_class_adds_overhead_and_node_selector() {
    let fields = "overhead: {podFixed: {cpu: 250m, memory: 120Mi}}, scheduling: {nodeSelector: {runtime: kata}}";
    let model = import_model(
        &(web_deployment("runtimeClassName: kata") + &object("node.k8s.io/v1", "RuntimeClass", "name: kata", fields)),
    );
    assert_eq!(pod_requests(&model, "web"), (350, 184));
    assert_eq!(find_workload(&model, "web").node_selector["runtime"], "kata");
}

#[test]
fn custom_resources_of_common_operators_become_pods_and_volumes() {
    let resources = "resources: {requests: {cpu: 2, memory: 4Gi}}";
    let claim = "{spec: {resources: {requests: {storage: 20Gi}}}}";
    let prometheus = format!("replicas: 3, {resources}, storage: {{volumeClaimTemplate: {claim}}}");
    let kafka = format!("kafka: {{replicas: 3, {resources}, storage: {{type: jbod, volumes: [{{size: 20Gi}}]}}}}");
    let pod_template = format!("{{spec: {{containers: [{{name: elasticsearch, {resources}}}]}}}}");
    let search =
        format!("nodeSets: [{{name: hot, count: 3, podTemplate: {pod_template}, volumeClaimTemplates: [{claim}]}}]");
    for (group, kind, spec, name) in [
        ("postgresql.cnpg.io/v1", "Cluster", format!("instances: 3, {resources}, storage: {{size: 20Gi}}"), "main"),
        ("monitoring.coreos.com/v1", "Prometheus", prometheus, "prometheus-main"),
        ("kafka.strimzi.io/v1beta2", "Kafka", kafka, "main-kafka"),
        ("elasticsearch.k8s.elastic.co/v1", "Elasticsearch", search, "main-es-hot"),
    ] {
        let model = import_model(&object(group, kind, "name: main", &format!("spec: {{{spec}}}")));
        let set = find_workload(&model, name);
        assert_eq!(
            (set.replicas, pod_requests(&model, name), set.control.volume_gib),
            (3, (2000, 4096), Some(20)),
            "{kind}"
        );
    }
}

#[test]
fn ignored_postgres_affinity_terms_get_a_warning() {
    let spec = "spec: {instances: 2, affinity: {additionalPodAntiAffinity: {}}}";
    let model = import_model(&object("postgresql.cnpg.io/v1", "Cluster", "name: main", spec));
    assert_eq!(count_warnings(&model, "additionalPodAntiAffinity is not simulated"), 1);
}

#[test]
fn unknown_operator_gets_a_warning_unless_its_pods_are_imported() {
    let text = web_deployment("") + &object("example.com/v1", "Cache", "name: main", "spec: {replicas: 3}");
    assert_eq!(count_warnings(&import_model(&text), "its operator creates pods"), 1);
    let with_pod = text + &pod("main-0", "Cache main", "", "phase: Pending");
    assert_eq!(count_warnings(&import_model(&with_pod), "its operator creates pods"), 0);
}
