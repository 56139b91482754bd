//! Pods with several containers.

use super::*;
use sim_eks::objects::Container;

const SERVER_CONTAINER: &str = "{name: server, image: 'web:1', livenessProbe: {httpGet: {port: 80}, initialDelaySeconds: 20}, \
                      resources: {requests: {cpu: 100m, memory: 128Mi}, limits: {cpu: 200m, memory: 256Mi}}}";
const LOG_SIDECAR: &str = "{name: logs, image: 'logs:1', resources: {requests: {cpu: 500m, memory: 32Mi}}}";

fn web_with_log_sidecar() -> String {
    web_deployment(&format!("containers: [{LOG_SIDECAR}, {SERVER_CONTAINER}]"))
}

fn main_container(model: &Model) -> Container {
    pod_template_of(model, "web").containers.into_iter().find(|container| container.is_main).expect("a main container")
}

#[test]
fn sidecar_does_not_remove_the_limits_or_probes_of_the_application() {
    let model = import_model(&web_with_log_sidecar());
    let main = main_container(&model);
    assert_eq!((main.name.as_str(), main.milli_cpu_limit, main.memory_limit_mib), ("server", Some(200), Some(256)));
    assert_eq!(main.liveness_probe.map(|probe| probe.initial_delay.as_secs_f64()), Some(20.0));
    assert_eq!(pod_requests(&model, "web"), (600, 160));
    assert_eq!(find_workload(&model, "web").control.memory.limit_mib, Some(256 + 32));
    assert_eq!(find_workload(&model, "web").control.start.image.name.as_deref(), Some("web:1"));
}

#[test]
fn main_container_is_chosen_by_annotation_then_service_then_name_then_size() {
    let container = |name: &str, cpu: u32, port: u32| {
        format!(
            "{{name: {name}, ports: [{{name: p{port}, containerPort: {port}}}], resources: {{requests: {{cpu: {cpu}}}}}}}"
        )
    };
    let pod = |names: [&str; 2]| {
        web_deployment(&format!("containers: [{}, {}]", container(names[0], 1, 81), container(names[1], 2, 82)))
    };
    let service = |port: &str| {
        object(
            "v1",
            "Service",
            "name: web",
            &format!("spec: {{selector: {{app: web}}, ports: [{{port: 80, {port}}}]}}"),
        )
    };
    let annotation = "{annotations: {kubectl.kubernetes.io/default-container: one}, labels:";
    for (text, expected) in [
        (pod(["one", "two"]), "two"),
        (pod(["web", "two"]), "web"),
        (pod(["one", "istio-proxy"]), "one"),
        (pod(["app", "nginx"]) + &service("targetPort: 82"), "app"),
        (pod(["one", "web"]) + &service("targetPort: p81"), "one"),
        (pod(["one", "two"]) + &service("name: metrics, targetPort: 81"), "two"),
        (pod(["one", "two"]).replace("{labels:", annotation) + &service("targetPort: 82"), "one"),
    ] {
        assert_eq!(main_container(&import_model(&text)).name, expected, "{text}");
    }
}

#[test]
fn single_container_is_stored_separately_only_if_workload_fields_cannot_describe_it() {
    let model_with = |fields: &str| {
        pod_template_of(&import_model(&web_deployment(&format!("containers: [{{name: app, {fields}}}]"))), "web")
            .containers
    };
    let resources = "resources: {limits: {cpu: 1, memory: 1Gi}}";
    assert_eq!(model_with(resources), []);
    let probed = model_with(&format!("{resources}, startupProbe: {{exec: {{command: [ok]}}, failureThreshold: 30}}"));
    assert_eq!(probed[0].startup_probe.as_ref().map(|probe| probe.failures), Some(30));
    let partial = model_with("resources: {requests: {memory: 1Gi}}");
    assert_eq!((partial[0].milli_cpu, partial[0].memory_mib), (None, Some(1024)));
}

#[test]
fn set_flag_keeps_container_requests_and_pod_totals_consistent() {
    let container_changed = model_with_overrides(&web_with_log_sidecar(), &["deployments.web.containers.logs.cpu=50m"]);
    assert_eq!(pod_requests(&container_changed, "web"), (150, 160));

    assert_eq!(
        pod_requests(&model_with_overrides(&web_with_log_sidecar(), &["deployments.web.containers=null"]), "web"),
        (600, 160)
    );

    let pod_changed = model_with_overrides(&web_with_log_sidecar(), &["deployments.web.cpu=650m"]);
    assert_eq!((pod_requests(&pod_changed, "web").0, main_container(&pod_changed).milli_cpu), (650, Some(150)));

    let init = "initContainers: [{name: migrate, resources: {requests: {cpu: 400m}}}], overhead: {cpu: 10m}";
    let text = web_deployment(&format!("containers: [{LOG_SIDECAR}, {SERVER_CONTAINER}], {init}"));
    assert_eq!(pod_requests(&model_with_overrides(&text, &["deployments.web.containers.logs.cpu=50m"]), "web").0, 410);
}

#[test]
fn workload_level_overrides_apply_to_the_main_container() {
    let sets = [
        "deployments.web.memory_limit=null",
        "deployments.web.cpu_limit=2",
        "deployments.web.liveness_probe.failures=9",
    ];
    let main = main_container(&model_with_overrides(&web_with_log_sidecar(), &sets));
    assert_eq!((main.memory_limit_mib, main.milli_cpu_limit), (None, Some(2_000)));
    assert_eq!(main.liveness_probe.map(|probe| probe.failures), Some(9));
}

#[test]
fn resources_that_the_api_server_rejects_are_rejected() {
    let above_limit = web_deployment("containers: [{name: app, resources: {requests: {cpu: 2}, limits: {cpu: 1}}}]");
    let proxy = web_deployment("").replace("{labels:", "{annotations: {sidecar.istio.io/proxyMemory: 1GB}, labels:");
    for (text, problem) in [(above_limit, "expected at most the limit of 1"), (proxy, "expected a quantity")] {
        let errors = try_import_model(&text, &[]).expect_err(problem);
        assert!(errors.contains(problem), "{errors}");
    }
    assert_eq!(count_warnings(&import_model(&web_deployment("containers: []")), "has no container"), 1);
}

#[test]
fn inconsistent_containers_are_rejected() {
    for (set, problem) in [
        ("deployments.web.containers.logs.main=true", "exactly one container with main = true, found 2"),
        ("deployments.web.containers.server.cpu=1", "200m is less than the container's request (1)"),
        ("deployments.web.host_ports=99999", "--set: deployments[0].host_ports[0]: expected a port"),
        ("deployments.web.containers.logs.name=server", "duplicate container"),
    ] {
        let errors = try_import_model(&web_with_log_sidecar(), &[set]).expect_err(set);
        assert!(errors.contains(problem), "{errors}");
    }
}

#[test]
fn pod_is_ready_only_after_the_readiness_delay_of_its_slowest_container() {
    for delays in [[5, 40], [40, 5]] {
        let containers = delays.map(|it| {
            format!("{{name: c{it}, readinessProbe: {{tcpSocket: {{port: 80}}, initialDelaySeconds: {it}}}}}")
        });
        let web = web_deployment(&format!("containers: [{}]", containers.join(", ")));
        let (imported, _folder) = try_import(&[("app.yaml", &web)]).expect("valid manifests");
        let scenario = imported.scenario();
        assert!(scenario.contains("readiness_initial_delay = \"40s\""), "{scenario}");
    }
}
