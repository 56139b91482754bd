//! Tests how the importer links workloads to their pods, autoscalers and PodDisruptionBudgets.

use super::{ImportResult, import};

const CONTAINERS_YAML: &str = "containers: [{name: a, image: \"x.dkr.ecr.eu-west-1.amazonaws.com/a:1\", resources: {requests: {cpu: 500m, memory: 64Mi}}}]";

/// Returns the manifest of a workload with two replicas.
fn workload_manifest(kind: &str, name: &str, more: &str) -> String {
    let template = format!("template: {{metadata: {{labels: {{app: {name}}}}}, spec: {{{CONTAINERS_YAML}}}}}");
    format!("---\nkind: {kind}\nmetadata: {{name: {name}}}\nspec: {{replicas: 2, {more}{template}}}\n")
}

/// Returns the manifest of a pod, with an owner reference unless `owner` is empty.
fn pod_manifest(name: &str, owner: &str, more: &str) -> String {
    let owners =
        if owner.is_empty() { String::new() } else { format!(", ownerReferences: [{{controller: true, {owner}}}]") };
    let labels = "labels: {app: web, pod-template-hash: 5d4f8c}";
    format!("---\nkind: Pod\nmetadata: {{name: {name}, {labels}{owners}}}\nspec: {{{CONTAINERS_YAML}}}\n{more}\n")
}

/// Summarizes each imported workload as its scenario list, kind, name and replica count, such as `deployments
/// StatefulSet db 2`.
fn workload_summaries(imported: &ImportResult) -> Vec<String> {
    let tables = imported.toml.split("[[").skip(1).map(|table| {
        let value_of = |key: &str| {
            let value = table.lines().find_map(|line| line.strip_prefix(&format!("{key} = ")));
            value.map(|value| format!(" {}", value.trim_matches('"'))).unwrap_or_default()
        };
        let list = table.split(']').next().unwrap_or_default();
        format!("{list}{}{}{}{}", value_of("kind"), value_of("name"), value_of("replicas"), value_of("completions"))
    });
    tables.collect()
}

#[test]
fn workload_and_its_pods_are_imported_as_one_workload() {
    let set = "kind: ReplicaSet, name: web-5d4f8c";
    let two = pod_manifest("web-5d4f8c-a", set, "") + &pod_manifest("web-5d4f8c-b", set, "");
    let replica_set = |hash: &str, replicas: u32| {
        let owners = "ownerReferences: [{kind: Deployment, name: web, controller: true}]";
        workload_manifest("ReplicaSet", &format!("web-{hash}"), "")
            .replace("replicas: 2", &format!("replicas: {replicas}"))
            .replace("metadata: {name: web", &format!("metadata: {{{owners}, name: web"))
    };
    for (text, expected) in [
        (two.clone(), vec!["deployments web 2"]),
        (
            two.clone() + &workload_manifest("Deployment", "web", "").replace("replicas: 2", "replicas: 3"),
            vec!["deployments web 3"],
        ),
        (
            workload_manifest("Deployment", "web", "").replace("replicas: 2", "replicas: 0") + &two,
            vec!["deployments web 0"],
        ),
        (replica_set("5d4f8c", 2) + &replica_set("77", 0) + &two, vec!["deployments web 2"]),
        (workload_manifest("ReplicaSet", "old", ""), vec!["deployments old 2"]),
        (workload_manifest("StatefulSet", "db", ""), vec!["deployments StatefulSet db 2"]),
        (pod_manifest("db-0", "kind: StatefulSet, name: db", ""), vec!["deployments StatefulSet db 1"]),
        (pod_manifest("agent-x", "kind: DaemonSet, name: agent", ""), vec!["daemon_sets agent"]),
        (pod_manifest("web-5d4f8c-a", set, "status: {phase: Failed}"), vec![]),
        (pod_manifest("etcd-host", "kind: Node, name: ip-10-0-0-1", ""), vec![]),
        (pod_manifest("load-0", "", "") + &pod_manifest("load-1", "", ""), vec!["deployments load 2"]),
        (pod_manifest("load-0", "", ""), vec!["deployments load-0 1"]),
        (
            workload_manifest("Deployment", "web", "") + &workload_manifest("StatefulSet", "web", ""),
            vec!["deployments web 2", "deployments StatefulSet web-statefulset 2"],
        ),
    ] {
        let imported = import(&[&text]);
        assert_eq!(workload_summaries(&imported), expected, "{text}");
        imported.load_plan();
    }
}

#[test]
fn daemon_set_import_omits_tolerations_and_affinity_added_by_the_controller() {
    let added = "tolerations: [{key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute}, {key: gpu, operator: Exists}], affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchFields: [{key: metadata.name, operator: In, values: [ip-10-0-0-1]}]}]}}}, containers";
    let pod = pod_manifest("agent-x", "kind: DaemonSet, name: agent", "").replace("containers", added);
    let imported = import(&[&pod]);
    assert!(
        imported.toml.contains("tolerations = [\"gpu\"]") && !imported.toml.contains("affinity"),
        "{}",
        imported.toml
    );
    assert_eq!(imported.messages(), "");
    imported.load_plan();
}

#[test]
fn last_definition_of_a_workload_wins() {
    let (first, last) =
        (workload_manifest("Deployment", "web", ""), workload_manifest("Deployment", "web", "").replace(": 2", ": 5"));
    let imported = import(&[&first, &last]);
    assert_eq!(workload_summaries(&imported), ["deployments web 5"]);
    let warning = "Deployment web: defined twice; the last definition is used, as with kubectl apply";
    assert!(imported.messages().ends_with(warning), "{}", imported.messages());
    assert_eq!(import(&[&first, &first]).messages(), "");
}

#[test]
fn built_in_add_ons_are_not_duplicated() {
    let system = |text: String| text.replace("metadata: {name", "metadata: {namespace: kube-system, name");
    let text =
        system(workload_manifest("DaemonSet", "aws-node", "") + &workload_manifest("DaemonSet", "kube-proxy", ""));
    assert_eq!(import(&[&text]).toml, "");
    assert_eq!(import(&[&workload_manifest("DaemonSet", "agent", "")]).messages(), "");
    let coredns =
        import(&[&system(workload_manifest("Deployment", "coredns", "")).replace("replicas: 2", "replicas: 4")]);
    assert!(coredns.toml.contains("pdb_max_unavailable"), "{}", coredns.toml);
    assert_eq!(coredns.load_plan().deployments.iter().map(|deployment| deployment.replicas).collect::<Vec<_>>(), [4]);
    let autoscaler = system(workload_manifest("Deployment", "ca-aws-cluster-autoscaler", "")).replace(
        "amazonaws.com/a:1\"",
        "amazonaws.com/autoscaling/cluster-autoscaler:v1\", command: [./cluster-autoscaler, --expander=most-pods]",
    );
    let imported = import(&[&autoscaler]);
    let expected = "[autoscaler]\nkind = \"cluster-autoscaler\"\nreplicas = 2\ncpu = \"500m\"\nmemory = \"64Mi\"\nexpander = \"most-pods\"\nlabels = { \"app\" = \"ca-aws-cluster-autoscaler\" }\nimage = \"x.dkr.ecr.eu-west-1.amazonaws.com/autoscaling/cluster-autoscaler:v1\"\nsoftware = \"Cluster Autoscaler\"\nmore_replicas = \"safe\"\n";
    assert!(imported.toml.ends_with(expected), "{}", imported.toml);
    assert_eq!(imported.load_plan().autoscaler.map(|autoscaler| autoscaler.name()), Some("Cluster Autoscaler"));
}

#[test]
fn hpas_and_pdbs_are_linked_to_their_workloads() {
    let hpa = |target: &str, spec: &str, status: &str| {
        let target = format!("scaleTargetRef: {{kind: Deployment, name: {target}}}");
        format!(
            "---\nkind: HorizontalPodAutoscaler\nmetadata: {{name: h}}\nspec: {{{target}, maxReplicas: 9{spec}}}\nstatus: {{{status}}}\n"
        )
    };
    let budget = |spec: &str| format!("---\nkind: PodDisruptionBudget\nmetadata: {{name: b}}\nspec: {{{spec}}}\n");
    let cpu =
        ", metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}}]";
    let current_status = "currentReplicas: 2, currentMetrics: [{type: Resource, resource: {name: cpu, current: {averageValue: 400m, averageUtilization: 80}}}]";
    let assumed =
        "8: HorizontalPodAutoscaler h: the CPU usage of the pods is unknown, so it is assumed to be at the target";
    for (more, expected, diagnostics) in [
        (hpa("web", cpu, current_status), "load = \"800m\"\nhpa_max = 9\nhpa_target = \"50%\"", ""),
        (hpa("web", cpu, ""), "load = \"500m\"\nhpa_max = 9\nhpa_target = \"50%\"", assumed),
        (
            hpa(
                "web",
                ", targetCPUUtilizationPercentage: 70, minReplicas: 2",
                "currentReplicas: 2, currentCPUUtilizationPercentage: 35",
            ),
            "load = \"350m\"\nhpa_max = 9\nhpa_min = 2\nhpa_target = \"70%\"",
            "",
        ),
        (
            hpa("wbe", cpu, ""),
            "",
            "8: HorizontalPodAutoscaler h: its target, Deployment wbe, is not in the input, so it has no effect",
        ),
        (
            hpa("web", ", metrics: [{type: External, external: {metric: {name: queue}}}]", ""),
            "hpa_max = 9\nhpa_metrics = [{ \"name\" = \"queue\", \"type\" = \"External\" }]",
            "",
        ),
        (budget("minAvailable: 80%, selector: {matchLabels: {app: web}}"), "pdb_min_available = \"80%\"", ""),
        (budget("maxUnavailable: 1, selector: {}"), "pdb_max_unavailable = \"1\"", ""),
        (
            budget("maxUnavailable: 1, selector: {matchLabels: {app: wbe}}"),
            "",
            "8: PodDisruptionBudget b: selects no pod in the input, so it has no effect",
        ),
    ] {
        let imported = import(&[&(workload_manifest("Deployment", "web", "") + &more)]);
        let lines = imported.workload_toml_lines();
        let lines: Vec<&str> =
            lines.lines().filter(|line| ["load", "hpa", "pdb"].iter().any(|key| line.starts_with(key))).collect();
        assert_eq!((lines.join("\n").as_str(), imported.messages().as_str()), (expected, diagnostics), "{more}");
        imported.load_plan();
    }
}

#[test]
fn update_strategies_are_imported() {
    for (kind, spec, expected, diagnostics) in [
        ("Deployment", "strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 25%, maxUnavailable: 25%}}", "", ""),
        (
            "Deployment",
            "strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}",
            "max_surge = \"1\"\nmax_unavailable = \"0\"",
            "",
        ),
        ("Deployment", "strategy: {type: Recreate}", "strategy = \"Recreate\"", ""),
        ("Deployment", "minReadySeconds: 30", "min_ready = \"30s\"", ""),
        ("StatefulSet", "updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}", "", ""),
        ("StatefulSet", "podManagementPolicy: Parallel", "pod_management = \"Parallel\"", ""),
    ] {
        let imported = import(&[&workload_manifest(kind, "web", &format!("{spec}, "))]);
        let lines: Vec<&str> = imported
            .toml
            .lines()
            .filter(|line| ["max_", "min_", "pod_", "strategy"].iter().any(|key| line.starts_with(key)))
            .collect();
        assert_eq!((lines.join("\n").as_str(), imported.messages().as_str()), (expected, diagnostics), "{spec}");
        imported.load_plan();
    }
}

#[test]
fn pod_affinity_selector_is_imported_as_the_name_of_the_matching_workload() {
    let affinity = |kind: &str, labels: &str, more: &str| {
        let term = format!(
            "labelSelector: {{matchLabels: {{app: {labels}}}}}, topologyKey: topology.kubernetes.io/zone{more}"
        );
        format!("affinity: {{{kind}: {{requiredDuringSchedulingIgnoredDuringExecution: [{{{term}}}]}}}}, containers")
    };
    let cache = workload_manifest("Deployment", "cache", "");
    let elsewhere = cache.replace("metadata: {name", "metadata: {namespace: shop, name");
    for (affinity, expected) in [
        (affinity("podAffinity", "cache", ""), "pod_affinity = [\"default/cache zone\"]"),
        (affinity("podAntiAffinity", "web", ""), "pod_anti_affinity = [\"web zone\"]"),
        (affinity("podAntiAffinity", "cache", ", namespaces: [shop]"), "pod_anti_affinity = [\"shop/cache zone\"]"),
    ] {
        let web = workload_manifest("Deployment", "web", "").replace("containers", &affinity);
        let imported = import(&[&(web + &cache + &elsewhere)]);
        assert!(imported.toml.contains(expected), "{}", imported.toml);
        assert_eq!(imported.load_plan().deployments[1].control.placing.pod_terms.len(), 1);
    }
}

#[test]
fn jobs_run_only_their_remaining_completions() {
    let job = |kind: &str, spec: &str, status: &str| {
        let template = format!("template: {{spec: {{{CONTAINERS_YAML}}}}}");
        format!(
            "---\nkind: {kind}\nmetadata: {{name: backup}}\nspec: {{{}}}\nstatus: {{{status}}}\n",
            spec.replace("TEMPLATE", &template)
        )
    };
    let finished_job = "startTime: \"2026-05-01T23:59:00Z\", completionTime: \"2026-05-02T00:02:00Z\"";
    let finished_job = job("Job", "TEMPLATE", finished_job)
        .replace("{name: backup}", "{name: backup-1, ownerReferences: [{kind: CronJob, name: backup}]}");
    let cron = job("CronJob", "schedule: \"*/20 * * * *\", jobTemplate: {spec: {TEMPLATE}}", "");
    for (text, expected, jobs) in [
        (job("Job", "completions: 5, parallelism: 3, TEMPLATE", "succeeded: 1"), "completions = 4\nparallelism = 3", 1),
        (job("Job", "TEMPLATE", "conditions: [{type: Complete, status: \"True\"}]"), "", 0),
        (job("Job", "suspend: true, TEMPLATE", ""), "", 0),
        (cron.clone(), "schedule = \"*/20 * * * *\"", 3),
        (finished_job + &cron, "run_time = \"3m\"\nschedule = \"*/20 * * * *\"", 3),
        (cron.replace("*/20 *", "30 2"), "schedule = \"30 2 * * *\"", 0),
    ] {
        let imported = import(&[&text]);
        let keys = ["completions", "parallelism", "run_time", "schedule"];
        let lines: Vec<&str> =
            imported.toml.lines().filter(|line| keys.iter().any(|key| line.starts_with(key))).collect();
        assert_eq!(lines.join("\n"), expected, "{text}");
        assert_eq!(
            imported.load_plan().deployments.iter().filter(|each| each.control.job.is_some()).count(),
            jobs,
            "{text}"
        );
    }
}
