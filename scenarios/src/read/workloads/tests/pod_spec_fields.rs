//! Tests how pod spec fields map to scenario keys.

use super::{ImportResult, import};

/// Imports a Deployment whose pod spec has the given `fields`. If `fields` defines no containers, the pod gets one
/// container that requests 100m of CPU and 64Mi of memory.
fn import_pod_spec(fields: &str) -> ImportResult {
    let container = "containers: [{name: a, image: \"x.dkr.ecr.eu-west-1.amazonaws.com/a:1\", resources: {requests: {cpu: 100m, memory: 64Mi}}}]";
    let container = if fields.contains("containers:") { "" } else { container };
    let head = "kind: Deployment\nmetadata: {name: web, namespace: shop}\nspec:\n  template:\n    metadata: {labels: {app: web}}\n    spec:\n";
    let lines = format!("{container}\n{fields}").lines().map(|line| format!("      {line}\n")).collect::<String>();
    import(&[&format!("{head}{lines}")])
}

/// Imports each case, compares the result with the expected one, and checks that the scenario loads. A case consists of
/// the pod spec fields, the expected scenario keys and the expected diagnostics. The requests that `import_pod_spec`
/// adds are not compared, nor is its lack of a probe.
fn assert_import_cases(cases: &[(&str, &str, &str)]) {
    for (fields, expected, diagnostics) in cases {
        let imported = import_pod_spec(fields);
        let lines = imported.workload_toml_lines();
        let lines: Vec<&str> = lines
            .lines()
            .filter(|line| !line.starts_with("namespace") && *line != "no_readiness_probe = true")
            .collect();
        let lines = lines.join("\n").replace("cpu = \"100m\"\nmemory = \"64Mi\"", "");
        assert_eq!(lines.trim(), *expected, "{fields}");
        assert_eq!(imported.messages(), *diagnostics, "{fields}");
        imported.load_plan();
    }
}

#[test]
fn pod_requests_are_summed_as_in_the_scheduler() {
    let container = |resources: &str| format!("{{name: a, image: \"a:1\", resources: {{{resources}}}}}");
    let one = container("requests: {cpu: 100m, memory: 64Mi}");
    for (fields, cpu, memory) in [
        (format!("containers: [{one}, {one}]"), "200m", "128Mi"),
        (format!("containers: [{}]", container("limits: {cpu: 0.5, memory: 1.5Gi}")), "500m", "1536Mi"),
        (format!("containers: [{}]", container("requests: {cpu: \"1\", memory: 256M}")), "1", "256M"),
        (format!("containers: [{}]", container("requests: {cpu: 1e0, memory: 1e9}")), "1", "1G"),
        (format!("containers: [{}]", container("requests: {cpu: 1, memory: 134217729}")), "1", "134217729"),
        // The init container requests more memory than the regular container's limit, so it determines the pod's memory
        // request.
        (
            format!(
                "containers: [{}]\ninitContainers: [{}]",
                container("limits: {cpu: 1, memory: 64Mi}"),
                container("requests: {memory: 1Gi}")
            ),
            "1",
            "1Gi",
        ),
        // In the first case, the init container has the largest CPU request. In the second case, a native sidecar's
        // requests are added to those of the regular container.
        (
            format!("containers: [{one}]\ninitContainers: [{}]", container("requests: {cpu: 1, memory: 1Mi}")),
            "1",
            "64Mi",
        ),
        (
            format!("containers: [{one}]\ninitContainers: [{{restartPolicy: Always, {}, {one}]", &one[1..]),
            "200m",
            "128Mi",
        ),
        (format!("containers: [{one}]\noverhead: {{cpu: 250m, memory: 120Mi}}"), "350m", "184Mi"),
        (format!("containers: [{one}]\nresources: {{requests: {{cpu: 1}}}}"), "1", "64Mi"),
    ] {
        let imported = import_pod_spec(&fields);
        let expected = format!("cpu = \"{cpu}\"\nmemory = \"{memory}\"\n");
        assert!(imported.toml.contains(&expected), "{fields}: {}", imported.toml);
        imported.load_plan();
    }
}

#[test]
fn tiny_and_missing_requests_are_reported() {
    let with_requests = |requests: &str| {
        format!(
            "containers: [{{name: a, image: \"x.dkr.ecr.eu-west-1.amazonaws.com/a:1\", resources: {{requests: {{{requests}}}}}}}]"
        )
    };
    let subject = "Deployment shop/web";
    for (requests, message) in [
        ("cpu: 1, memory: 100m", "memory: 100m is less than 1Mi; did you mean 100Mi"),
        ("cpu: 1, memory: 512", "memory: 512 is less than 1Mi; did you mean 512Mi"),
        ("cpu: 1", "a container has no request for memory, so the scheduler counts 0"),
        ("", "a container has no request for CPU and memory, so the scheduler counts 0"),
    ] {
        let imported = import_pod_spec(&with_requests(requests));
        let expected = format!("{subject}: {message}");
        let messages = imported.messages();
        assert!(messages.ends_with(&expected) && messages.lines().count() <= 2, "{requests}: {messages}");
        imported.load_plan();
    }
}

#[test]
fn probes_and_pre_stop_hooks_are_imported() {
    let container = |fields: &str| {
        let requests = "resources: {requests: {cpu: 100m, memory: 64Mi}}";
        format!("containers: [{{name: a, image: \"x.dkr.ecr.eu-west-1.amazonaws.com/a:1\", {requests}, {fields}}}]")
    };
    assert_import_cases(&[
        (&container("readinessProbe: {periodSeconds: 5}"), "", ""),
        (
            &container("readinessProbe: {initialDelaySeconds: 5, successThreshold: 3}"),
            "readiness_initial_delay = \"25s\"",
            "",
        ),
        (
            &container("startupProbe: {initialDelaySeconds: 60}, readinessProbe: {periodSeconds: 5}"),
            r#"readiness_initial_delay = "1m"
readiness_period = "5s"
containers = [{ "name" = "a", "cpu" = "100m", "memory" = "64Mi", "startup_probe" = { "timeout" = "1s", "initial_delay" = "1m" }, "readiness_probe" = { "period" = "5s", "timeout" = "1s" } }]"#,
            "",
        ),
        ("terminationGracePeriodSeconds: 30", "", ""),
        (
            &container("lifecycle: {preStop: {exec: {command: [/bin/sh, -c, \"sleep 15; nginx -s quit\"]}}}"),
            "pre_stop = \"15s\"",
            "",
        ),
        (
            &format!(
                "{}\nterminationGracePeriodSeconds: 60",
                container("lifecycle: {preStop: {sleep: {seconds: 20}}}")
            ),
            "pre_stop = \"20s\"\ntermination_grace = \"1m\"",
            "",
        ),
        (
            &container("lifecycle: {preStop: {sleep: {seconds: 45}}}"),
            "pre_stop = \"30s\"",
            "8: Deployment shop/web: the preStop hook sleeps 45s but terminationGracePeriodSeconds is 30, so the container is killed before it can shut down",
        ),
        (
            &container("lifecycle: {preStop: {exec: {command: [/bin/sh, -c, 'sleep \"20\"']}}}"),
            "pre_stop = \"20s\"",
            "",
        ),
        (
            &container("lifecycle: {preStop: {httpGet: {path: /stop}}}"),
            "pre_stop_script = true",
            "not modelled: Pod.spec.containers.lifecycle.preStop (other than sleep) (1)",
        ),
    ]);
}

#[test]
fn registry_and_pull_policy_follow_the_image_name() {
    for (image, expected) in [
        ("602401143452.dkr.ecr.eu-west-1.amazonaws.com/eks/coredns:v1.11", ""),
        ("nginx", "registry = \"public\"\nimage_pull_policy = \"Always\""),
        ("bitnami/redis:latest", "registry = \"public\"\nimage_pull_policy = \"Always\""),
        ("docker.io/library/redis:7", "registry = \"public\""),
        ("redis@sha256:abc", "registry = \"public\""),
        ("quay.io/prometheus/node-exporter:v1", "registry = \"internet\""),
        ("localhost:5000/app", "registry = \"internet\"\nimage_pull_policy = \"Always\""),
    ] {
        let fields =
            format!("containers: [{{name: a, image: \"{image}\", resources: {{requests: {{cpu: 1, memory: 1Gi}}}}}}]");
        let imported = import_pod_spec(&fields);
        let lines = imported.workload_toml_lines();
        let kept: Vec<&str> = lines.lines().filter(|line| line.contains("registry") || line.contains("pull")).collect();
        assert_eq!(kept.join("\n"), expected, "{image}");
        imported.load_plan();
    }
    // The node pulls all images of a pod one after another, so sidecar images also appear in `init_containers`.
    let sidecars = "initContainers: [{name: i, image: busybox:1}, {name: s, image: quay.io/s:1, restartPolicy: Always}]\ncontainers: [{name: a, image: nginx:1}, {name: b, image: envoy:1}]";
    let imported = import_pod_spec(sidecars);
    let expected = "init_containers = [\"1s busybox:1\", \"0s quay.io/s:1 internet\", \"0s envoy:1\"]";
    assert!(imported.toml.contains(expected), "{}", imported.toml);
    imported.load_plan();
}

#[test]
fn scheduling_constraints_are_imported() {
    let required = "affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: ";
    let zones = "[{matchExpressions: [{key: zone, operator: In, values: [a, b]}]}";
    assert_import_cases(&[
        ("nodeSelector: {role: web}", "node_selector = { \"role\" = \"web\" }", ""),
        (
            "tolerations: [{key: a, operator: Exists}, {key: b, value: c, effect: NoSchedule}, {operator: Exists, effect: NoExecute}, {key: d, effect: NoSchedule}]",
            "tolerations = [\"a\", \"b=c:NoSchedule\", \"*:NoExecute\", \"d=:NoSchedule\"]",
            "",
        ),
        (
            "tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 300}]",
            "",
            "",
        ),
        (
            "tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}]",
            r#"timed_tolerations = [{ "taint" = "node.kubernetes.io/unreachable", "duration" = "30s" }]"#,
            "",
        ),
        (&format!("{required}{zones}]}}}}}}"), "node_affinity = [\"zone in a,b\"]", ""),
        (
            &format!("{required}{zones}, {{matchExpressions: [{{key: zone, operator: In, values: [c]}}]}}]}}}}}}"),
            "node_affinity = [\"zone in a,b,c\"]",
            "",
        ),
        (
            &format!("{required}{zones}, {{matchExpressions: [{{key: gpu, operator: Exists}}]}}]}}}}}}"),
            r#"node_affinity_terms = [{ "requirements" = ["zone in a,b"] }, { "requirements" = ["gpu exists"] }]"#,
            "",
        ),
        (
            "affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 50, preference: {matchExpressions: [{key: size, operator: Gt, values: [\"7\"]}]}}]}}",
            "preferred_nodes = [\"50: size gt 7\"]",
            "",
        ),
        (
            "topologySpreadConstraints: [{maxSkew: 2, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}]",
            "zone_skew = 2",
            "",
        ),
        (
            "topologySpreadConstraints: [{maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: wbe}}}]",
            r#"topology_spread = [{ "topology_key" = "kubernetes.io/hostname", "max_skew" = 1, "selector" = { "app" = "wbe" } }]"#,
            "8: Deployment shop/web: the labelSelector of a topology spread constraint does not match the workload's own pods, so they are not spread",
        ),
        (
            "schedulingGates: [{name: quota}]",
            "gated_for = \"10s\"",
            "8: Deployment shop/web: its scheduling gates are assumed to be removed after 10s",
        ),
        ("hostNetwork: true", "host_network = true", ""),
        ("priorityClassName: system-cluster-critical", "priority = \"system-cluster-critical\"", ""),
        (
            "priorityClassName: high",
            "",
            "8: Deployment shop/web: the PriorityClass high is not in the input, so priority 0 is assumed",
        ),
    ]);
}
