//! Reads the settings of the node autoscalers (Cluster Autoscaler, Karpenter and EKS Auto Mode), and adds the
//! Deployments that run the autoscalers.

pub(crate) mod expanders;

use super::cluster::string_map_of;
use super::network::routing::default_route;
use super::workload::{read_settings, read_tolerations};
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use sim_eks::Model;
use sim_eks::objects::{AutoscalerPods, Diagnostic, DiagnosticKind};
use sim_eks::plan::{
    AutoscalerKind, Cluster, CreationOptions, NodeAutoscaler, NodeRequirement, Operator, PlannedWorkload,
    SYSTEM_CLUSTER_CRITICAL, Toleration,
};
use sim_eks::quantity::Resources;

/// The keys that only the Cluster Autoscaler has.
const CLUSTER_AUTOSCALER_KEYS: &[&str] = &[
    "expander",
    "priorities",
    "priority_patterns",
    "discovery_tags",
    "nodes",
    "renew_deadline",
    "scale_down",
    "skip_nodes_with_local_storage",
    "skip_nodes_with_system_pods",
    "balance_similar_node_groups",
    "max_nodes_total",
    "cores_total",
    "memory_total",
    "max_nodes_per_scaleup",
    "system_pod_timeout",
    "ignore_daemonsets_utilization",
    "expendable_pods_priority_cutoff",
];
/// The keys that only Karpenter has.
const KARPENTER_KEYS: &[&str] = &["reserved_enis", "interruption_queue", "cluster_endpoint", "time_per_pod"];
/// The keys for the scheduling options of a self-managed Karpenter.
const KARPENTER_SCHEDULING_KEYS: &[&str] = &["preference_policy", "min_values_policy", "default_topology_spread"];
/// The keys that apply only to an autoscaler that runs as pods in the cluster, and therefore not to EKS Auto Mode.
const AUTOSCALER_POD_KEYS: &[&str] = &[
    "replicas",
    "cpu",
    "memory",
    "node_selector",
    "tolerations",
    "dns_policy",
    "leader_election",
    "lease_flow_schema",
    "reserved_enis",
];
const CLUSTER_AUTOSCALER_REQUESTS: Resources = Resources { milli_cpu: 100, memory_mib: 600 };

/// Returns the kind of node autoscaler to simulate, such as `karpenter`.
///
/// `is_user_cluster` is true if the user's cluster replaces the scenario's cluster. The user's autoscaler then takes
/// precedence over the scenario's autoscaler. Karpenter from an eksctl file is used only if the scenario also has an
/// `[autoscaler]` table, because an eksctl file defines no NodePools.
pub(super) fn effective_kind<'f>(
    file: &'f Fields,
    options: &CreationOptions,
    is_user_cluster: bool,
) -> Option<&'f str> {
    let auto_mode = options.auto_mode.then_some("auto-mode");
    let Some(fields) = file.table("autoscaler") else { return auto_mode };
    let from_cluster = auto_mode.or(options.karpenter.then_some("karpenter")).filter(|_| is_user_cluster);
    from_cluster.or_else(|| fields.text("kind").map(String::as_str))
}

/// Reads the settings of the autoscaler named by `kind`, and adds its Deployment to `deployments`.
pub(crate) fn resolve(
    file: &Fields,
    kind: Option<&str>,
    cluster: &Cluster,
    deployments: &mut Vec<PlannedWorkload>,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> Option<NodeAutoscaler> {
    let kind = kind?;
    let configured = file.table("autoscaler");
    let fields = configured.filter(|fields| fields.text("kind").is_some_and(|configured| configured == kind));
    let replaced = configured.filter(|configured| fields.is_none() && !is_imported_cluster_autoscaler(configured));
    if let Some(scenario_kind) = replaced.and_then(|fields| fields.text("kind")) {
        let text = format!(
            "your cluster's nodes are scaled by {}, so the scenario's {} is ignored",
            display_name(kind),
            display_name(scenario_kind)
        );
        notes.push(Diagnostic::new(DiagnosticKind::IgnoredInput, "", "autoscaler", text));
    }
    let planned = match kind {
        "auto-mode" => {
            for (fields, key) in
                present_keys(fields, AUTOSCALER_POD_KEYS).chain(present_keys(fields, KARPENTER_SCHEDULING_KEYS))
            {
                errors.add(
                    fields.line_of(key),
                    fields.key_path(key),
                    "does not apply to EKS Auto Mode, whose autoscaler is run by AWS",
                );
            }
            None
        }
        "karpenter" => Some(karpenter_deployment(fields, errors)),
        _ => Some(autoscaler_deployment(fields, "cluster-autoscaler", 1, CLUSTER_AUTOSCALER_REQUESTS, errors)),
    };
    let kind = match fields {
        Some(fields) if kind == "cluster-autoscaler" => read_cluster_autoscaler(fields, cluster, notes, errors),
        _ => AutoscalerKind::Karpenter,
    };
    if kind == AutoscalerKind::Karpenter {
        for (fields, key) in present_keys(fields, CLUSTER_AUTOSCALER_KEYS) {
            errors.add(fields.line_of(key), fields.key_path(key), "applies only to the Cluster Autoscaler");
        }
    }
    let Some(planned) = planned else { return Some(NodeAutoscaler { deployment: None, kind }) };
    Some(NodeAutoscaler { deployment: Some(add_deployment(planned, (file, "autoscaler"), deployments, errors)), kind })
}

/// Adds an autoscaler's Deployment to `deployments` and returns the new index. If a Deployment with the same name
/// exists, reports an error at the scenario key `key`.
fn add_deployment(
    planned: PlannedWorkload,
    (file, key): (&Fields, &str),
    deployments: &mut Vec<PlannedWorkload>,
    errors: &mut Errors,
) -> usize {
    let PlannedWorkload { namespace, name, .. } = &planned;
    if deployments.iter().any(|other| (&other.namespace, &other.name) == (namespace, name)) {
        let problem = format!("the autoscaler adds the Deployment {namespace}/{name}, which is already in deployments");
        errors.add(file.line_of(key), key, problem);
    }
    deployments.push(planned);
    deployments.len() - 1
}

fn has_kind(fields: &Fields, kind: &str) -> bool {
    fields.text("kind").is_some_and(|configured| configured == kind)
}

/// Whether an `[autoscaler]` table describes a Cluster Autoscaler that was imported from the user's files. An imported
/// Cluster Autoscaler is simulated even if the user's eksctl file also enables Karpenter.
fn is_imported_cluster_autoscaler(fields: &Fields) -> bool {
    has_kind(fields, "cluster-autoscaler") && fields.line.file > 0
}

/// Reads the settings of a Cluster Autoscaler that runs in addition to Karpenter or EKS Auto Mode, and adds the Cluster
/// Autoscaler's Deployment. `kind` is the kind of the primary autoscaler.
pub(super) fn resolve_second_autoscaler(
    file: &Fields,
    kind: Option<&str>,
    cluster: &Cluster,
    deployments: &mut Vec<PlannedWorkload>,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> Option<NodeAutoscaler> {
    let is_karpenter = matches!(kind, Some("karpenter" | "auto-mode"));
    let displaced = file.table("autoscaler").filter(|fields| is_karpenter && is_imported_cluster_autoscaler(fields));
    let fields = file.table("second_autoscaler").or(displaced)?;
    if !is_karpenter || !has_kind(fields, "cluster-autoscaler") {
        let problem = "requires kind = \"cluster-autoscaler\", and autoscaler.kind = \"karpenter\" or \"auto-mode\"";
        errors.add(file.line_of("second_autoscaler"), "second_autoscaler", problem);
        return None;
    }
    let planned = autoscaler_deployment(Some(fields), "cluster-autoscaler", 1, CLUSTER_AUTOSCALER_REQUESTS, errors);
    let deployment = Some(add_deployment(planned, (file, "second_autoscaler"), deployments, errors));
    Some(NodeAutoscaler { deployment, kind: read_cluster_autoscaler(fields, cluster, notes, errors) })
}

/// Returns the scenario's `[autoscaler]` or `[second_autoscaler]` table, whichever has this `kind`.
pub(super) fn autoscaler_table<'f>(file: &'f Fields, kind: &str) -> Option<&'f Fields> {
    let mut both = ["autoscaler", "second_autoscaler"].into_iter().filter_map(|key| file.table(key));
    both.find(|fields| has_kind(fields, kind))
}

fn read_autoscaler_pods(fields: &Fields, errors: &mut Errors) -> AutoscalerPods {
    let mut pods = AutoscalerPods::default();
    pods.uses_node_dns = fields.text("dns_policy").is_some_and(|policy| policy == "Default");
    pods.lacks_leader_election = fields.flag("leader_election") == Some(&false);
    pods.has_lease_flow_schema = fields.flag("lease_flow_schema") == Some(&true);
    pods.renew_deadline = fields.duration("renew_deadline").copied();
    if let Some(deadline) = pods.renew_deadline.filter(|deadline| !(1.0..=3600.0).contains(&deadline.as_secs_f64())) {
        let problem = format!("expected 1s to 1h, found {}", sim_eks::quantity::show_duration(deadline));
        errors.add(fields.line_of("renew_deadline"), fields.key_path("renew_deadline"), problem);
    }
    pods
}

/// Reads the settings of the Cluster Autoscaler and of Karpenter into `model.objects`.
pub(super) fn read_autoscaler_settings(file: &Fields, model: &mut Model, errors: &mut Errors) {
    let table = |kind: &str| autoscaler_table(file, kind);
    let stored = &mut model.objects.node_autoscaling;
    stored.cluster_autoscaler_pods =
        table("cluster-autoscaler").map(|it| read_autoscaler_pods(it, errors)).unwrap_or_default();
    stored.karpenter_pods = table("karpenter").map(|it| read_autoscaler_pods(it, errors)).unwrap_or_default();
    if let Some(fields) = table("cluster-autoscaler") {
        let flags = &mut model.objects.node_autoscaling.cluster_autoscaler;
        for (key, flag) in [
            ("scale_down", &mut flags.scale_down),
            ("skip_nodes_with_local_storage", &mut flags.skip_nodes_with_local_storage),
            ("skip_nodes_with_system_pods", &mut flags.skip_nodes_with_system_pods),
            ("balance_similar_node_groups", &mut flags.balance_similar_node_groups),
            ("ignore_daemonsets_utilization", &mut flags.ignores_daemon_set_utilization),
        ] {
            *flag = fields.flag(key).copied().unwrap_or(*flag);
        }
        flags.max_nodes_total = fields.count("max_nodes_total").filter(|max| **max > 0).map(|max| *max as u32);
        let per_scale_up = fields.count("max_nodes_per_scaleup");
        flags.max_nodes_per_scale_up = per_scale_up.map(|max| if *max == 0 { u32::MAX } else { *max as u32 });
        flags.cores_total = read_min_max_limit(fields, "cores_total", errors);
        flags.memory_total_gib = read_min_max_limit(fields, "memory_total", errors);
        flags.system_pod_timeout = fields.duration("system_pod_timeout").copied();
        flags.expanders = expanders::expander_list_override(fields);
        if let Some(cutoff) = fields.integer("expendable_pods_priority_cutoff", errors) {
            flags.expendable_priority_cutoff = cutoff;
        }
    }
    if model
        .autoscaler
        .as_ref()
        .is_some_and(|autoscaler| autoscaler.kind == AutoscalerKind::Karpenter && autoscaler.deployment.is_some())
    {
        let flag = |key: &str| table("karpenter").and_then(|fields| fields.flag(key)).copied();
        let endpoints = file.table("network").and_then(|network| network.texts("vpc_endpoints"));
        let has_endpoint = |name: &str| endpoints.into_iter().flatten().any(|item| item.text == name);
        let settings = &mut model.objects.node_autoscaling.karpenter;
        settings.lacks_interruption_queue = flag("interruption_queue") == Some(false);
        settings.knows_cluster_endpoint = flag("cluster_endpoint") == Some(true);
        let allowed = sim_kernel::SimDuration::ZERO..=sim_kernel::SimDuration::from_secs(10);
        settings.time_per_pod = table("karpenter")
            .and_then(|fields| super::traffic::values::read_duration_in_range(fields, "time_per_pod", allowed, errors));
        let is = |key: &str, word: &str| {
            table("karpenter").and_then(|fields| fields.text(key)).is_some_and(|text| text == word)
        };
        settings.ignores_preferences = is("preference_policy", "Ignore");
        settings.relaxes_min_values = is("min_values_policy", "BestEffort");
        (settings.has_ssm_endpoint, settings.has_sqs_endpoint) = (has_endpoint("ssm"), has_endpoint("sqs"));
    }
}

/// Parses a cluster-wide resource limit of the form `MIN:MAX`, as in the Cluster Autoscaler's `--cores-total=0:64`.
pub(crate) fn parse_min_max(text: &str) -> Option<[u64; 2]> {
    let (min, max) = text.split_once(':')?;
    Some([min.parse().ok()?, max.parse().ok()?]).filter(|[min, max]: &[u64; 2]| min <= max)
}

fn read_min_max_limit(fields: &Fields, key: &str, errors: &mut Errors) -> Option<[u64; 2]> {
    let text = fields.text(key)?;
    let total = parse_min_max(text);
    if total.is_none() {
        let problem = format!("expected a minimum and a maximum such as \"0:64\", found {}", quoted(text));
        errors.add(fields.line_of(key), fields.key_path(key), problem);
    }
    total
}

/// Warns if Karpenter runs without internet access and cannot read its interruption queue.
pub(super) fn warn_about_missing_endpoints(model: &mut Model) {
    if !model
        .autoscaler
        .as_ref()
        .is_some_and(|autoscaler| autoscaler.kind == AutoscalerKind::Karpenter && autoscaler.deployment.is_some())
    {
        return;
    }
    let mut subnets = model.cluster.node_groups.iter().flat_map(|group| &group.subnets);
    let has_internet = subnets.any(|subnet| default_route(&model.cluster.network.subnets[*subnet]).is_some());
    let settings = &model.objects.node_autoscaling.karpenter;
    if !has_internet && !settings.has_sqs_endpoint && !settings.lacks_interruption_queue {
        let text =
            "Karpenter has no internet access and no VPC endpoint for sqs, so it gets no Spot interruption notices";
        model.diagnostics.push(Diagnostic::new(DiagnosticKind::ClosedPath, "", "network.vpc_endpoints", text));
    }
}

/// Returns an autoscaler's display name.
fn display_name(kind: &str) -> &'static str {
    match kind {
        "auto-mode" => "EKS Auto Mode",
        "karpenter" => "Karpenter",
        _ => "Cluster Autoscaler",
    }
}

/// Returns `(table, key)` for each of `keys` that is set in the table `fields`.
fn present_keys<'f>(
    fields: Option<&'f Fields>,
    keys: &'static [&'static str],
) -> impl Iterator<Item = (&'f Fields, &'static str)> {
    fields.into_iter().flat_map(|fields| keys.iter().filter(|key| fields.has(key)).map(move |key| (fields, *key)))
}

fn read_cluster_autoscaler(
    fields: &Fields,
    cluster: &Cluster,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> AutoscalerKind {
    for (fields, key) in
        present_keys(Some(fields), KARPENTER_KEYS).chain(present_keys(Some(fields), KARPENTER_SCHEDULING_KEYS))
    {
        errors.add(fields.line_of(key), fields.key_path(key), "applies only to Karpenter");
    }
    if !cluster.node_groups.iter().any(|group| group.max > group.min) {
        let text = "the Cluster Autoscaler has nothing to scale because no node group's max is known to be greater than its min"
            .to_owned();
        notes.push(Diagnostic::new(DiagnosticKind::NoNewNodes, "", "autoscaler", text));
    }
    expanders::resolve(fields, cluster, notes, errors)
}

/// Builds an autoscaler's Deployment. `replicas` and `requests` are defaults, which the autoscaler's table `fields` can
/// override.
fn autoscaler_deployment(
    fields: Option<&Fields>,
    name: &str,
    replicas: u64,
    requests: Resources,
    errors: &mut Errors,
) -> PlannedWorkload {
    let count = |key: &str, default: u64| fields.and_then(|fields| fields.count(key)).copied().unwrap_or(default);
    let mut control = fields.map(|fields| read_settings(fields, errors)).unwrap_or_default();
    // A table without an image is no whole Deployment, and gets the priority that both Helm charts set.
    if present_keys(fields, &["image", "priority"]).next().is_none() {
        control.priority = SYSTEM_CLUSTER_CRITICAL;
    }
    PlannedWorkload {
        namespace: fields.and_then(|fields| fields.text("namespace")).map_or("kube-system", String::as_str).to_owned(),
        name: name.to_owned(),
        replicas: count("replicas", replicas) as u32,
        requests: Resources {
            milli_cpu: count("cpu", requests.milli_cpu),
            memory_mib: count("memory", requests.memory_mib),
        },
        node_selector: fields.map(|fields| string_map_of(fields, "node_selector")).unwrap_or_default(),
        tolerations: fields.map(|fields| read_tolerations(fields, errors)).unwrap_or_default(),
        spread_zones: false,
        control,
    }
}

/// Builds Karpenter's Deployment. A table without an image is no whole Deployment, and gets the defaults of the Helm
/// chart: the pods run on separate nodes, avoid the nodes that Karpenter launched, tolerate `CriticalAddonsOnly`, and are
/// replaced one at a time. Source: aws/karpenter-provider-aws
/// charts/karpenter/values.yaml.
fn karpenter_deployment(fields: Option<&Fields>, errors: &mut Errors) -> PlannedWorkload {
    let mut planned =
        autoscaler_deployment(fields, "karpenter", 2, Resources { milli_cpu: 1000, memory_mib: 1024 }, errors);
    let sets_any = |keys| present_keys(fields, keys).next().is_some();
    if sets_any(&["image"]) {
        return planned;
    }
    planned.control.max_unavailable.get_or_insert(1);
    if !sets_any(&["tolerations"]) {
        planned.tolerations.push(Toleration { key: Some("CriticalAddonsOnly".to_owned()), value: None, effect: None });
    }
    if !sets_any(&["node_affinity", "node_affinity_terms"]) {
        let key = "karpenter.sh/nodepool".to_owned();
        let not_on_karpenter_nodes = NodeRequirement { key, operator: Operator::DoesNotExist, values: Vec::new() };
        planned.control.placing.node_affinity.push(not_on_karpenter_nodes);
    }
    if !sets_any(&["pod_affinity_terms", "topology_spread"]) {
        planned.control.placing.host_skew = Some(1);
    }
    planned
}
