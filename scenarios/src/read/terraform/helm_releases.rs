//! Imports Helm releases. A plan or state contains a release's values, but not its manifests. The Deployment of each
//! supported chart is therefore rebuilt from a few values. The other values may be secret, and are not read.
//!
//! Sources: values.yaml and templates/deployment.yaml of the charts karpenter, cluster-autoscaler and
//! aws-load-balancer-controller.

mod values;

use super::clusters::SelectedCluster;
use super::inventory::{Inventory, InventoryEntry};
use super::observed_objects::is_workload_kind;
use super::output::TranslationOutput;
use super::resources::Resource;
use crate::resolve::scenario::node_group_discovery::standard_discovery_tags;
use serde_json::{Value, json};
use sim_eks::objects::DiagnosticKind;
use values::HelmValues;

const KARPENTER_CHART: &str = "karpenter";
const CLUSTER_AUTOSCALER_CHART: &str = "cluster-autoscaler";
const LOAD_BALANCER_CONTROLLER_CHART: &str = "aws-load-balancer-controller";
/// The Helm values that all three supported charts copy unchanged into their pod spec.
const SCHEDULING_VALUES: [&str; 5] =
    ["nodeSelector", "tolerations", "affinity", "topologySpreadConstraints", "priorityClassName"];

pub(super) fn translate(inventory: &Inventory, cluster: &SelectedCluster<'_>, output: &mut TranslationOutput<'_>) {
    let observed = output.observed;
    let has_workloads = observed.has_workloads || output.kinds().any(is_workload_kind);
    let has_pools =
        observed.names_of_kind("NodePool").next().is_some() || output.kinds().any(|kind| kind == "NodePool");
    for release in cluster.resources_of_types(inventory, "helm_release") {
        let (chart, name) = (supported_chart(release), release.text("name").unwrap_or(&release.name));
        let Some(chart) = chart else {
            if has_unread_workloads(release) {
                output.add_unrendered_release(release, name);
            }
            continue;
        };
        let is_named = |workload: &str| workload.rsplit('/').next().is_some_and(|workload| workload.contains(chart));
        let running = ["Deployment", "StatefulSet", "DaemonSet"]
            .iter()
            .find_map(|it| observed.names_of_kind(it).find(|it| is_named(it)));
        if running.is_some() && observed.takes_precedence {
            continue;
        }
        // A built-in scenario runs its example pods only if the input has no workloads. Do not let this Deployment
        // alone displace those pods.
        if chart == LOAD_BALANCER_CONTROLLER_CHART && !has_workloads {
            let text =
                "the AWS Load Balancer Controller is simulated only together with your workloads; add their manifests";
            output.note_assumption(release, "Helm release", text);
            continue;
        }
        let values = HelmValues::from_release(release);
        if !values.is_fully_known {
            output.warn(
                DiagnosticKind::Assumption,
                release,
                "values",
                "unknown until apply or not valid YAML, so the chart's defaults are assumed",
            );
        }
        if chart == KARPENTER_CHART && !has_pools {
            let text = "Karpenter is installed, but its NodePools and their nodes are not in the input, so a general-purpose NodePool is assumed; add the output of \
                        kubectl get nodepools,ec2nodeclasses,nodes -o yaml";
            output.warn(DiagnosticKind::Assumption, release, "NodePools", text);
        }
        let mut deployment = build_deployment(release, chart, &values);
        if let Some((namespace, name)) = running.and_then(|running| running.split_once('/')) {
            deployment["metadata"] = json!({ "name": name, "namespace": namespace });
        }
        output.add_json_object(release, &deployment);
        if let Some(priorities) = values.get("expanderPriorities").filter(|_| chart == CLUSTER_AUTOSCALER_CHART) {
            output.add_json_object(release, &expander_config_map(release, priorities));
        }
    }
}

/// Returns a release's chart name, its chart version, and those Helm values that are not simulated. They may be secrets.
pub(super) fn unsimulated_values(release: &Resource) -> Value {
    let mut values = HelmValues::from_release(release);
    let simulated_paths: &[&str] = match supported_chart(release) {
        Some(KARPENTER_CHART) => &["replicas", "controller.resources", "dnsPolicy"],
        Some(CLUSTER_AUTOSCALER_CHART) => {
            &["replicaCount", "resources", "dnsPolicy", "autoDiscovery", "autoscalingGroups"]
        }
        Some(_) => &["replicaCount", "resources"],
        None => &[],
    };
    simulated_paths
        .iter()
        .chain(SCHEDULING_VALUES.iter().filter(|_| !simulated_paths.is_empty()))
        .for_each(|path| values.remove(path));
    json!({ "chart": release.get("chart"), "version": release.get("version"), "values": values.get("") })
}

/// Whether only rendering shows the workloads of a release.
pub(super) fn has_unread_workloads(release: &Resource) -> bool {
    let name = release.text("name").unwrap_or(&release.name);
    supported_chart(release).is_none() && !name.ends_with("-crd") && !name.ends_with("-crds")
}

/// Identifies the supported chart of a release. Its `chart` may be a name, a path, a URL or an archive.
pub(super) fn supported_chart(release: &Resource) -> Option<&'static str> {
    let name = release.text("chart")?.trim_end_matches('/').rsplit('/').next()?;
    let is_version = |rest: &str| rest.trim_start_matches(['-', 'v']).starts_with(|it: char| it.is_ascii_digit());
    let is_chart = |chart: &&str| name.strip_prefix(*chart).is_some_and(|rest| rest.is_empty() || is_version(rest));
    [KARPENTER_CHART, CLUSTER_AUTOSCALER_CHART, LOAD_BALANCER_CONTROLLER_CHART].into_iter().find(is_chart)
}

fn build_deployment(release: &InventoryEntry, chart: &str, values: &HelmValues) -> Value {
    let labels = json!({ "app.kubernetes.io/name": chart, "app.kubernetes.io/instance": release.text("name") });
    let selector = json!({ "matchLabels": labels });
    let mut pod = json!({ "priorityClassName": "system-cluster-critical" });
    let anti_affinity = json!({ "labelSelector": selector, "topologyKey": "kubernetes.io/hostname" });
    let mut container = json!({ "name": chart, "image": chart, "resources": values.get("resources") });
    let mut replicas = values.get_u64("replicaCount").unwrap_or(if chart == CLUSTER_AUTOSCALER_CHART { 1 } else { 2 });
    match chart {
        KARPENTER_CHART => {
            replicas = values.get_u64("replicas").unwrap_or(2);
            container["image"] = "public.ecr.aws/karpenter/controller".into();
            container["resources"] = values.get("controller.resources").cloned().into();
            container["env"] = karpenter_environment(values);
            pod["tolerations"] = json!([{ "key": "CriticalAddonsOnly", "operator": "Exists" }]);
            pod["topologySpreadConstraints"] = json!([{ "maxSkew": 1, "topologyKey": "topology.kubernetes.io/zone", "whenUnsatisfiable": "DoNotSchedule" }]);
            let not_on_karpenter_nodes =
                json!([{ "matchExpressions": [{ "key": "karpenter.sh/nodepool", "operator": "DoesNotExist" }] }]);
            pod["affinity"] = json!({
                "nodeAffinity": { "requiredDuringSchedulingIgnoredDuringExecution": { "nodeSelectorTerms": not_on_karpenter_nodes } },
                "podAntiAffinity": { "requiredDuringSchedulingIgnoredDuringExecution": [anti_affinity] },
            });
        }
        CLUSTER_AUTOSCALER_CHART => container["args"] = cluster_autoscaler_flags(release, values).into(),
        _ => {
            let target_type =
                values.get("defaultTargetType").and_then(Value::as_str).filter(|it| ["ip", "instance"].contains(it));
            container["args"] =
                target_type.map(|it| [format!("--default-target-type={it}")]).into_iter().flatten().collect();
            let preferred = json!([{ "weight": 100, "podAffinityTerm": anti_affinity }]);
            pod["affinity"] =
                json!({ "podAntiAffinity": { "preferredDuringSchedulingIgnoredDuringExecution": preferred } });
        }
    }
    if chart != LOAD_BALANCER_CONTROLLER_CHART {
        pod["dnsPolicy"] = values.get("dnsPolicy").cloned().into();
        pod["hostNetwork"] = values.get("hostNetwork").cloned().into();
    }
    for key in SCHEDULING_VALUES {
        values.get(key).into_iter().for_each(|value| values::merge(&mut pod[key], value.clone()));
    }
    // The charts add the Deployment's selector to any topology spread constraint without a `labelSelector`.
    for constraint in pod.get_mut("topologySpreadConstraints").and_then(Value::as_array_mut).into_iter().flatten() {
        constraint.as_object_mut().map(|fields| fields.entry("labelSelector").or_insert_with(|| selector.clone()));
    }
    pod["containers"] = json!([container]);
    let strategy = (chart == KARPENTER_CHART).then(|| json!({ "rollingUpdate": { "maxUnavailable": 1 } }));
    json!({
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": { "name": chart, "namespace": release.text("namespace").unwrap_or("default") },
        "spec": { "replicas": replicas, "selector": selector, "strategy": strategy, "template": { "metadata": { "labels": labels }, "spec": pod } },
    })
}

fn karpenter_environment(values: &HelmValues) -> Value {
    const SETTINGS: [(&str, &str); 7] = [
        ("BATCH_IDLE_DURATION", "batchIdleDuration"),
        ("BATCH_MAX_DURATION", "batchMaxDuration"),
        ("ENABLE_ZONAL_SHIFT", "enableZonalShift"),
        ("VM_MEMORY_OVERHEAD_PERCENT", "vmMemoryOverheadPercent"),
        ("RESERVED_ENIS", "reservedENIs"),
        ("PREFERENCE_POLICY", "preferencePolicy"),
        ("MIN_VALUES_POLICY", "minValuesPolicy"),
    ];
    let setting = |key: &str| values.get(&format!("settings.{key}")).map(values::format_redacted);
    let is_set = |key: &str| (setting(key).is_some() || !values.is_fully_known).then(|| "set".to_owned());
    let gates = [("SpotToSpotConsolidation", "spotToSpotConsolidation"), ("NodeRepair", "nodeRepair")];
    let gates =
        gates.iter().filter_map(|(gate, key)| Some(format!("{gate}={}", setting(&format!("featureGates.{key}"))?)));
    let others = [
        ("FEATURE_GATES", Some(gates.collect::<Vec<_>>().join(","))),
        ("INTERRUPTION_QUEUE", is_set("interruptionQueue").or_else(|| is_set("aws.interruptionQueueName"))),
        ("CLUSTER_ENDPOINT", is_set("clusterEndpoint")),
    ];
    let all = SETTINGS.into_iter().map(|(name, key)| (name, setting(key))).chain(others);
    let extra = values.get("controller.env").and_then(Value::as_array).into_iter().flatten();
    let simulated = ["SCHEDULER_CONFIG", "RESERVED_ENIS", "DISABLE_LEADER_ELECTION"];
    let extra = extra.filter(|variable| simulated.iter().any(|name| variable["name"] == *name)).cloned();
    all.filter_map(|(name, value)| Some(json!({ "name": name, "value": value? }))).chain(extra).collect()
}

/// Builds the priority expander's ConfigMap. The chart accepts its `priorities` as a map or as YAML text.
fn expander_config_map(release: &InventoryEntry, priorities: &Value) -> Value {
    let namespace = release.text("namespace").unwrap_or("default");
    json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": { "name": "cluster-autoscaler-priority-expander", "namespace": namespace },
        "data": { "priorities": priorities.as_str().map_or_else(|| priorities.to_string(), str::to_owned) },
    })
}

fn cluster_autoscaler_flags(release: &InventoryEntry, values: &HelmValues) -> Vec<String> {
    let flags = values.get("extraArgs").and_then(Value::as_object).into_iter().flatten();
    let flag = |(name, value): (&String, &Value)| match value.is_null() {
        true => format!("--{name}"),
        false => format!("--{name}={}", values::format_redacted(value)),
    };
    let namespace = format!("--namespace={}", release.text("namespace").unwrap_or("default"));
    flags.map(flag).chain([namespace]).chain(node_group_discovery_flags(values)).collect()
}

/// Returns the Cluster Autoscaler flags that select Auto Scaling groups. Returns no flags if a Helm value that they may
/// depend on is unknown until apply.
fn node_group_discovery_flags(values: &HelmValues) -> Vec<String> {
    let list = |path: &str| values.get(path).and_then(Value::as_array);
    let explicit = |group: &Value| {
        let size = |key: &str| group.get(key).map(values::format_redacted);
        Some(format!("--nodes={}:{}:{}", size("minSize")?, size("maxSize")?, group["name"].as_str()?))
    };
    let mut flags: Vec<String> = list("autoscalingGroups").into_iter().flatten().filter_map(explicit).collect();
    if let Some(cluster) = values.get("autoDiscovery.clusterName").and_then(Value::as_str) {
        let filled = |tag: &Value| Some(tag.as_str()?.replace("{{ .Values.autoDiscovery.clusterName }}", cluster));
        let tags: Vec<String> = match list("autoDiscovery.tags") {
            Some(tags) => tags.iter().filter_map(filled).collect(),
            // A `set` block gives a list as text, which is not parsed.
            None if values.get("autoDiscovery.tags").is_some() => return Vec::new(),
            None => standard_discovery_tags(cluster).map(|(key, _)| key).into(),
        };
        flags.push(format!("--node-group-auto-discovery=asg:tag={}", tags.join(",")));
    }
    if values.is_fully_known && !flags.iter().any(|flag| flag.contains(values::UNKNOWN_PLACEHOLDER)) {
        flags
    } else {
        Vec::new()
    }
}
