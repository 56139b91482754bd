//! Reads the Deployments, DaemonSets, CoreDNS add-on and API clients of a scenario. If the scenario lists no
//! Deployments, a workload is generated to fit the size of the cluster.

pub(super) mod containers;

use super::cluster::{parse_taint_effect, string_map_of};
use super::run_end::RunEnd;
use super::{network, pod_lifecycle, scheduling};
use crate::tables::fields::{Errors, Fields, unknown_name_message, validate_table};
use crate::tables::set_overrides::implicit_entries::COREDNS_TOML;
use crate::tables::tree;
use crate::text::problem::quoted;
use crate::text::quantity::show_memory;
use crate::text::typed_quantity::parse_percent;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::{
    Amount, Client, ClientLocation, Cluster, DaemonSet, DisruptionBudget, ExternalClient, HpaSettings, NodeGroup,
    PlannedWorkload, PodMemory, PodStart, SYSTEM_CLUSTER_CRITICAL, SYSTEM_NODE_CRITICAL, Selection, TaintEffect,
    Toleration, WorkloadCall, WorkloadClient, WorkloadKind, WorkloadSettings,
};
use sim_eks::quantity::{Resources, counted};
use sim_kernel::{SimDuration, SimTime, SortedSet};
use std::collections::BTreeMap;

/// The default number of generated pods per node.
const DEFAULT_PODS_PER_NODE: u64 = 10;

/// The number of nodes that the generated workload is sized for if the cluster starts empty and launches nodes on
/// demand.
const ASSUMED_AUTOSCALED_NODE_COUNT: u64 = 6;

/// Maximum pod churn of a load test, in pods per second.
const CHURN_MAX: f64 = 10_000.0;

/// The largest value that a user's PriorityClass may have. Source: Kubernetes documentation, pod priority.
const PRIORITY_MAX: i32 = 1_000_000_000;

/// The name of the CoreDNS add-on.
const COREDNS: &str = "coredns";

/// Reads or generates the Deployments.
pub(crate) fn read_or_generate_deployments(
    file: &Fields,
    cluster: &Cluster,
    has_pods: bool,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> Vec<PlannedWorkload> {
    let mut deployments = Vec::new();
    if let Some(listed) = file.tables("deployments") {
        let mut known_names = SortedSet::new();
        deployments.extend(listed.iter().filter_map(|fields| read_deployment(fields, &mut known_names, errors)));
        pod_lifecycle::check_shared_images(file, &deployments, errors);
        scheduling::resolve_pod_affinity(file, &mut deployments, errors);
        let generates =
            |workload: &Fields| ["pods_per_node", "deployments", "cpu", "memory"].map(|key| workload.has(key));
        if file.has("workload") && file.table("workload").is_none_or(|workload| generates(workload).contains(&true)) {
            errors.add(file.line_of("workload"), "workload", "cannot be set together with deployments");
        }
    } else if let Some(workload) = file.table("workload").filter(|_| !file.is_invalid("deployments")) {
        // If the run creates the cluster (`created`), size the workload by the initial nodes only. Otherwise, if the
        // cluster starts without nodes, size the workload for nodes that are launched on demand.
        let is_new = file.flag("created").is_some_and(|created| *created);
        let may_launch = !is_new && cluster.nodes() == 0;
        deployments.extend(generate_workload(workload, cluster, (has_pods, may_launch), notes).unwrap_or_default());
    }
    deployments
}

/// Adds the CoreDNS add-on if it is missing. A cluster with only EKS Auto Mode nodes does not need the add-on. Such a
/// cluster gets CoreDNS only if the scenario configures or mentions CoreDNS.
pub(crate) fn add_coredns(
    file: &Fields,
    has_only_auto_mode: bool,
    deployments: &mut Vec<PlannedWorkload>,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) {
    let is_coredns = |deployment: &PlannedWorkload| deployment.namespace == "kube-system" && deployment.name == COREDNS;
    if !deployments.iter().any(is_coredns) && (!has_only_auto_mode || mentions_coredns(file)) {
        let mut add_on = default_coredns(deployments.len());
        match file.table("cluster").and_then(|cluster| cluster.table("coredns")) {
            Some(fields) => configure_coredns(&mut add_on, fields, errors),
            None => note_default(
                notes,
                "deployments",
                "kube-system/coredns with 2 replicas, as in every EKS cluster".to_owned(),
            ),
        }
        deployments.push(add_on);
    }
}

/// Returns whether the scenario configures the CoreDNS add-on, or names it in a fault, a change or an objective.
fn mentions_coredns(file: &Fields) -> bool {
    let is_coredns = |name: &str| name.strip_prefix("kube-system/").unwrap_or(name) == COREDNS;
    let mut steps = ["faults", "changes"].into_iter().filter_map(|key| file.tables(key)).flatten();
    file.table("cluster").is_some_and(|cluster| cluster.has("coredns"))
        || steps.any(|step| step.text("deployment").is_some_and(|name| is_coredns(name)))
        || file.leaves("objectives").into_iter().flatten().any(|leaf| leaf.path.split('.').any(is_coredns))
}

/// Applies the `cluster.coredns` settings to the add-on. Tolerations in these settings replace the default tolerations.
fn configure_coredns(add_on: &mut PlannedWorkload, fields: &Fields, errors: &mut Errors) {
    add_on.replicas = fields.count("replicas").map_or(add_on.replicas, |replicas| *replicas as u32);
    add_on.node_selector = string_map_of(fields, "node_selector");
    if fields.has("tolerations") {
        add_on.tolerations = read_tolerations(fields, errors);
    }
}

fn note_default(notes: &mut Vec<Diagnostic>, field: &str, text: String) {
    notes.push(Diagnostic::new(DiagnosticKind::AppliedDefault, "", field, text));
}

fn read_deployment(
    fields: &Fields,
    known_names: &mut SortedSet<String>,
    errors: &mut Errors,
) -> Option<PlannedWorkload> {
    let name = fields.text("name")?.clone();
    let namespace = fields.text("namespace")?.clone();
    if !known_names.insert(format!("{namespace}/{name}")) {
        let problem = format!("duplicate Deployment {} in the namespace {namespace}", quoted(&name));
        errors.add(fields.line_of("name"), fields.key_path("name"), problem);
    }
    let tolerations = read_tolerations(fields, errors);
    Some(PlannedWorkload {
        namespace,
        name,
        // If `replicas` or the requests are invalid, the error has already been reported, so use a default. Dropping
        // the Deployment would cause another error for each reference to the Deployment.
        replicas: fields.count("replicas").map_or(1, |replicas| *replicas as u32),
        requests: read_resource_requests(fields).unwrap_or_default(),
        node_selector: string_map_of(fields, "node_selector"),
        tolerations,
        spread_zones: *fields.flag("spread_zones")?,
        control: read_settings(fields, errors),
    })
}

/// Reads the settings of a Deployment or StatefulSet, which may be a node autoscaler.
pub(super) fn read_settings(fields: &Fields, errors: &mut Errors) -> WorkloadSettings {
    WorkloadSettings {
        kind: match fields.text("kind").map(String::as_str) {
            Some("StatefulSet") => WorkloadKind::StatefulSet,
            _ => WorkloadKind::Deployment,
        },
        budget: read_disruption_budget(fields, errors),
        autoscaler: read_hpa_settings(fields, errors),
        load_milli_cpu: fields.count("load").copied(),
        priority: read_priority(fields, errors).unwrap_or(0),
        placing: scheduling::read_constraints(fields, errors),
        labels: string_map_of(fields, "labels"),
        max_unavailable: read_pod_count(fields, "max_unavailable", f64::floor, errors),
        max_surge: read_pod_count(fields, "max_surge", f64::ceil, errors),
        never_preempts: fields.text("preemption_policy").is_some_and(|policy| policy == "Never"),
        job: None,
        is_parallel: fields.text("pod_management").is_some_and(|policy| policy == "Parallel"),
        volume_gib: read_volume_size_gib(fields, errors),
        start: pod_lifecycle::read_pod_lifecycle(fields, errors),
        memory: read_pod_memory(fields, errors),
        evicted_after: fields.duration("toleration_seconds").copied(),
    }
}

/// Reads a pod's memory usage and limit.
fn read_pod_memory(fields: &Fields, errors: &mut Errors) -> PodMemory {
    let (requested, limit_mib) = (containers::pod_request(fields, "memory"), containers::pod_memory_limit(fields));
    let used_mib = fields.count("memory_used").copied();
    let mut reject = |key: &str, amount: Option<u64>, consequence: &str| {
        if let (Some(amount), Some(limit)) = (amount, limit_mib)
            && amount > limit
        {
            let problem =
                format!("{} is greater than memory_limit ({}){consequence}", show_memory(amount), show_memory(limit));
            errors.add(fields.line_of(key), fields.key_path(key), problem);
        }
    };
    reject("memory", requested, "");
    reject("memory_used", used_mib, ", so every pod would be OOMKilled");
    PodMemory { used_mib, limit_mib }
}

/// Reads the taints that pods tolerate.
pub(super) fn read_tolerations(fields: &Fields, errors: &mut Errors) -> Vec<Toleration> {
    let texts = fields.texts("tolerations").into_iter().flatten().enumerate();
    let tolerations = texts.filter_map(|(index, item)| {
        let read = parse_toleration_text(&item.text);
        if read.is_none() {
            let problem =
                format!("expected key, key=value, key:effect, key=value:effect or *, found {}", quoted(&item.text));
            errors.add(item.line, format!("{}[{index}]", fields.key_path("tolerations")), problem);
        }
        read
    });
    tolerations.collect()
}

/// Reads the size of the volume that each pod of a StatefulSet claims, in GiB.
fn read_volume_size_gib(fields: &Fields, errors: &mut Errors) -> Option<u64> {
    for key in ["volume", "pod_management"].iter().filter(|key| fields.has(key)) {
        if fields.text("kind").is_some_and(|kind| kind != "StatefulSet") {
            let problem = "applies only to a StatefulSet";
            errors.add(fields.line_of(key), fields.key_path(key), problem);
        }
    }
    fields.count("volume").map(|mib| mib.div_ceil(1024))
}

/// Adds the scenario's DaemonSets to the default DaemonSets of EKS.
pub(crate) fn add_scenario_daemon_sets(
    file: &Fields,
    cluster: &mut Cluster,
    end: RunEnd,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) {
    for fields in file.tables("daemon_sets").into_iter().flatten() {
        let (Some(name), Some(requests)) = (fields.text("name").cloned(), read_resource_requests(fields)) else {
            continue;
        };
        if cluster.daemon_sets.iter().any(|other| other.name == name) {
            let problem = format!("duplicate DaemonSet {}", quoted(&name));
            errors.add(fields.line_of("name"), fields.key_path("name"), problem);
        }
        // A DaemonSet permanently reserves resources on every node, so a run without it would overstate the capacity.
        notes.extend(end.check_creation(fields, "the DaemonSet exists from the start", errors));
        let created = fields.duration("created").copied().filter(|at| *at < end.duration);
        cluster.daemon_sets.push(DaemonSet {
            name,
            requests,
            node_selector: string_map_of(fields, "node_selector"),
            node_affinity: scheduling::read_requirement_list(fields, "node_affinity", errors),
            tolerations: read_tolerations(fields, errors),
            host_network: fields.flag("host_network").is_some_and(|flag| *flag),
            brings_network: false,
            created: created.map(|at| SimTime::ZERO + at),
            priority: read_priority(fields, errors).unwrap_or(0),
            start: PodStart {
                image: pod_lifecycle::read_workload_image(fields, errors),
                readiness: pod_lifecycle::read_readiness(fields, errors),
                ..PodStart::default()
            },
        });
    }
}

/// Reads the value or the name of a priority class.
pub(super) fn read_priority(fields: &Fields, errors: &mut Errors) -> Option<i32> {
    let text = fields.text("priority")?;
    let read = match text.trim() {
        "system-cluster-critical" => Some(SYSTEM_CLUSTER_CRITICAL),
        "system-node-critical" => Some(SYSTEM_NODE_CRITICAL),
        number => number.parse().ok().filter(|value: &i32| *value <= PRIORITY_MAX),
    };
    if read.is_none() {
        let problem = format!(
            "expected a PriorityClass value up to {PRIORITY_MAX}, system-cluster-critical or system-node-critical, found {}",
            quoted(text)
        );
        errors.add(fields.line_of("priority"), fields.key_path("priority"), problem);
    }
    read
}

/// Reads the HorizontalPodAutoscaler of a deployment.
fn read_hpa_settings(fields: &Fields, errors: &mut Errors) -> Option<HpaSettings> {
    let max = *fields.count("hpa_max")? as u32;
    let min = *fields.count("hpa_min")? as u32;
    if max < min {
        errors.add(
            fields.line_of("hpa_max"),
            fields.key_path("hpa_max"),
            format!("{max} is less than hpa_min ({min})"),
        );
    }
    let text = fields.text("hpa_target")?;
    let target = parse_percent(text).map(|percent| percent / 100.0).filter(|target| *target > 0.0 && *target <= 10.0);
    if target.is_none() {
        let problem = format!("expected a percentage above 0% such as \"80%\", found {}", quoted(text));
        errors.add(fields.line_of("hpa_target"), fields.key_path("hpa_target"), problem);
    }
    Some(HpaSettings { min, max, target: target? })
}

/// Reads the PodDisruptionBudget of a deployment.
pub(super) fn read_disruption_budget(fields: &Fields, errors: &mut Errors) -> Option<DisruptionBudget> {
    let min = read_count_or_percentage(fields, "pdb_min_available", errors);
    let max = read_count_or_percentage(fields, "pdb_max_unavailable", errors);
    if min.is_some() && max.is_some() {
        let (line, field) = (fields.line_of("pdb_max_unavailable"), fields.key_path("pdb_max_unavailable"));
        errors.add(line, field, "cannot be set together with pdb_min_available");
    }
    min.map(DisruptionBudget::MinAvailable).or(max.map(DisruptionBudget::MaxUnavailable))
}

/// Reads a pod count. A percentage refers to the Deployment's replicas, and is rounded to whole pods with `round`.
fn read_pod_count(fields: &Fields, key: &str, round: fn(f64) -> f64, errors: &mut Errors) -> Option<u32> {
    match read_count_or_percentage(fields, key, errors)? {
        Amount::Pods(pods) => Some(pods),
        Amount::Share(share) => Some(round(share * *fields.count("replicas")? as f64) as u32),
    }
}

/// Reads a pod count or a percentage.
fn read_count_or_percentage(fields: &Fields, key: &str, errors: &mut Errors) -> Option<Amount> {
    let text = fields.text(key)?;
    let read = match parse_percent(text) {
        Some(percent) => (0.0..=100.0).contains(&percent).then_some(Amount::Share(percent / 100.0)),
        None => text.trim().parse().ok().map(Amount::Pods),
    };
    if read.is_none() {
        let problem =
            format!("expected a number of pods such as \"2\" or a percentage such as \"50%\", found {}", quoted(text));
        errors.add(fields.line_of(key), fields.key_path(key), problem);
    }
    read
}

pub(super) fn read_resource_requests(fields: &Fields) -> Option<Resources> {
    let request = |key| containers::pod_request(fields, key);
    Some(Resources { milli_cpu: request("cpu")?, memory_mib: request("memory")? })
}

/// Reads `key`, `key=value`, `key:effect`, `key=value:effect`, `*` or `*:effect`.
pub(super) fn parse_toleration_text(text: &str) -> Option<Toleration> {
    let (pair, effect) = match text.rsplit_once(':') {
        Some((pair, effect)) => (pair, Some(parse_taint_effect(effect)?)),
        None => (text, None),
    };
    if pair == "*" {
        return Some(Toleration { key: None, value: None, effect });
    }
    let (key, value) = match pair.split_once('=') {
        Some((key, value)) => (key, Some(value.to_owned())),
        None => (pair, None),
    };
    (!key.is_empty()).then(|| Toleration { key: Some(key.to_owned()), value, effect })
}

/// Generates a workload with `pods_per_node` pods for each schedulable node. The pods use at most two thirds of a
/// node's capacity, so they all still fit if one of three zones fails.
fn generate_workload(
    fields: &Fields,
    cluster: &Cluster,
    (has_pods, may_launch): (bool, bool),
    notes: &mut Vec<Diagnostic>,
) -> Option<Vec<PlannedWorkload>> {
    let default = if has_pods { 0 } else { DEFAULT_PODS_PER_NODE };
    let pods_per_node = fields.count("pods_per_node").copied().unwrap_or(default);
    let count = *fields.count("deployments")?;
    let requests = read_resource_requests(fields)?;
    let on_nodes: u64 = cluster
        .node_groups
        .iter()
        .map(|group| {
            u64::from(group.desired) * pods_per_node.min(pods_fitting_on_node(group, cluster, requests) * 2 / 3)
        })
        .sum();
    let provisions_nodes = may_launch && can_provision(cluster, requests);
    let pods = if provisions_nodes { ASSUMED_AUTOSCALED_NODE_COUNT * pods_per_node } else { on_nodes };
    let (all, deployment_count) = (counted(pods as usize, "pod"), counted(count as usize, "Deployment"));
    let text = match pods {
        0 if pods_per_node == 0 => "none".to_owned(),
        0 => "none, because no node accepts pods".to_owned(),
        _ if provisions_nodes => format!(
            "{all} in {deployment_count}, sized for {ASSUMED_AUTOSCALED_NODE_COUNT} nodes because the cluster starts without nodes and launches them on demand"
        ),
        _ => format!("{all} in {deployment_count} ({pods_per_node} per node, up to two thirds of its capacity)"),
    };
    note_default(notes, "workload", text);
    let replicas_of = |index: u64| pods / count + u64::from(index < pods % count);
    let indices = (0..count).filter(|&index| replicas_of(index) > 0);
    Some(
        indices
            .map(|index| generated_deployment(index, u32::try_from(replicas_of(index)).unwrap_or(u32::MAX), requests))
            .collect(),
    )
}

/// Builds one Deployment of the generated workload.
pub(super) fn generated_deployment(index: u64, replicas: u32, requests: Resources) -> PlannedWorkload {
    PlannedWorkload {
        namespace: "default".to_owned(),
        name: format!("service-{}", index + 1),
        replicas,
        requests,
        node_selector: BTreeMap::new(),
        tolerations: Vec::new(),
        spread_zones: false,
        control: WorkloadSettings::default(),
    }
}

/// Returns whether the cluster can provision capacity for a pod with these requests, from a NodePool or on Fargate.
fn can_provision(cluster: &Cluster, requests: Resources) -> bool {
    let pools = cluster.node_groups.iter().filter(|group| group.pool.is_some());
    pools.into_iter().any(|group| pods_fitting_on_node(group, cluster, requests) > 0)
        || cluster.fargate_profile_of(&generated_deployment(0, 1, requests)).is_some()
}

/// Returns how many pods with these requests fit on a node that runs only its DaemonSets. Returns 0 for a Windows node,
/// and for a node with a `NoSchedule` or `NoExecute` taint.
pub fn pods_fitting_on_node(group: &NodeGroup, cluster: &Cluster, requests: Resources) -> u64 {
    if group.is_windows() || group.taints.iter().any(|taint| taint.effect != TaintEffect::PreferNoSchedule) {
        return 0;
    }
    let used = |amount: fn(&Resources) -> u64| cluster.daemon_sets.iter().map(|set| amount(&set.requests)).sum::<u64>();
    let fits = |free: u64, each: u64| free.checked_div(each).unwrap_or(u64::MAX);
    let node = group.preferred();
    let cpu = fits(node.allocatable.milli_cpu.saturating_sub(used(|r| r.milli_cpu)), requests.milli_cpu);
    let memory = fits(node.allocatable.memory_mib.saturating_sub(used(|r| r.memory_mib)), requests.memory_mib);
    let slots = u64::from(node.max_pods).saturating_sub(cluster.daemon_sets.len() as u64);
    cpu.min(memory).min(slots)
}

/// Builds the CoreDNS Deployment. `index` is its position among the plan's workloads.
fn default_coredns(index: usize) -> PlannedWorkload {
    let tables = tree::parse(&format!("deployments = [{COREDNS_TOML}]")).expect("the add-on is valid TOML");
    let errors = &mut Errors::new(&[Default::default()]);
    let file = validate_table(&tables, &crate::tables::format::SCENARIO, "", errors);
    let listed = file.tables("deployments").into_iter().flatten();
    let mut all = Vec::from_iter(listed.filter_map(|it| read_deployment(it, &mut SortedSet::new(), errors)));
    scheduling::resolve_pod_affinity(&file, &mut all, errors);
    let mut add_on = all.remove(0);
    add_on.control.placing.pod_terms[0].to = index;
    add_on
}

/// Reads a load test's pod churn, such as `20/s` or `60/m`, as pods per second.
pub(crate) fn read_churn_rate(workload: &Fields, errors: &mut Errors) -> f64 {
    let Some(text) = workload.text("churn") else { return 0.0 };
    let seconds = [("/s", 1.0), ("/m", 60.0), ("/h", 3600.0)];
    let read = seconds.into_iter().find_map(|(unit, seconds)| {
        let amount: f64 = text.strip_suffix(unit)?.trim().parse().ok()?;
        Some(amount / seconds).filter(|rate| (0.0..=CHURN_MAX).contains(rate))
    });
    if read.is_none() {
        let problem = format!("expected a rate from 0/s to {CHURN_MAX}/s such as 20/s or 60/m, found {}", quoted(text));
        errors.add(workload.line_of("churn"), workload.key_path("churn"), problem);
    }
    read.unwrap_or(0.0)
}

/// The keys of a `clients` entry that apply only to in-cluster API clients (node agents and operators).
const IN_CLUSTER_CLIENT_KEYS: [&str; 13] = [
    "does",
    "interval",
    "rate",
    "requests",
    "watch_rate",
    "workers",
    "qps",
    "burst",
    "back_off",
    "system",
    "namespace",
    "labels",
    "own_node",
];

/// The keys of a `clients` entry that apply only to LIST requests.
const LIST_REQUEST_KEYS: [&str; 3] = ["namespace", "labels", "own_node"];

/// Reads the API clients that run in the cluster: agents, which run on every node, and operators.
pub(crate) fn read_in_cluster_clients(file: &Fields, errors: &mut Errors) -> Vec<WorkloadClient> {
    let listed = file.tables("clients").into_iter().flatten();
    listed.filter_map(|fields| read_in_cluster_client(fields, errors)).collect()
}

fn read_in_cluster_client(fields: &Fields, errors: &mut Errors) -> Option<WorkloadClient> {
    let class = fields.text("class").filter(|class| is_in_cluster_client_class(class))?;
    for key in network::EXTERNAL_CLIENT_KEYS.iter().filter(|key| fields.has(key)) {
        let problem = format!("does not apply to the class {class}, which runs on the nodes");
        errors.add(fields.line_of(key), fields.key_path(key), problem);
    }
    let is_agent = class == "agents";
    if is_agent && fields.has("count") {
        let problem = "does not apply to agents, which run one instance per node";
        errors.add(fields.line_of("count"), fields.key_path("count"), problem);
    }
    let call = match fields.text("does").map(String::as_str) {
        Some("list") => WorkloadCall::List,
        Some("watch") => WorkloadCall::Watch,
        Some("apply") => WorkloadCall::Apply,
        Some("create") => WorkloadCall::Create,
        Some("update") => WorkloadCall::Update,
        None if is_agent => WorkloadCall::List,
        _ => WorkloadCall::Get,
    };
    for key in LIST_REQUEST_KEYS.iter().filter(|key| call != WorkloadCall::List && fields.has(key)) {
        let problem = "applies only with does = \"list\"";
        errors.add(fields.line_of(key), fields.key_path(key), problem);
    }
    let interval = fields.duration("interval").copied();
    Some(WorkloadClient {
        name: fields.text("name").unwrap_or(class).clone(),
        replicas: if is_agent { None } else { Some(*fields.count("count")? as u32) },
        workers: *fields.count("workers")? as u32,
        does: call,
        interval: interval.unwrap_or(if is_agent { SimDuration::from_mins(10) } else { SimDuration::ZERO }),
        qps: *fields.count("qps")?,
        burst: *fields.count("burst")?,
        back_off: *fields.flag("back_off")?,
        system: *fields.flag("system")?,
        selection: Selection {
            namespace: fields.text("namespace").cloned(),
            labels: string_map_of(fields, "labels"),
            own_node: *fields.flag("own_node")?,
        },
    })
}

/// Checks that the `namespace` and `labels` of each API client's LIST request select at least one workload.
pub(crate) fn check_list_selectors(file: &Fields, deployments: &[PlannedWorkload], errors: &mut Errors) {
    let namespaces = deployments.iter().map(|deployment| deployment.namespace.as_str());
    for fields in file.tables("clients").into_iter().flatten() {
        let (namespace, labels) = (fields.text("namespace").cloned(), string_map_of(fields, "labels"));
        if let Some(name) = namespace.as_ref().filter(|name| !namespaces.clone().any(|known| known == *name)) {
            let known: SortedSet<&str> = namespaces.clone().collect();
            errors.add(
                fields.line_of("namespace"),
                fields.key_path("namespace"),
                unknown_name_message(name, known.iter().copied()),
            );
            continue;
        }
        let selection = Selection { namespace, labels, own_node: false };
        let is_listed = |workload: &PlannedWorkload| {
            selection.is_in_namespace(&workload.namespace) && selection.has_labels(&workload.control.labels)
        };
        if !deployments.iter().any(is_listed) {
            let problem = "no pods have these labels; set labels on a Deployment";
            errors.add(fields.line_of("labels"), fields.key_path("labels"), problem);
        }
    }
}

fn is_in_cluster_client_class(class: &str) -> bool {
    matches!(class, "agents" | "operator")
}

/// Reads the API clients outside the cluster. The default is one administrator and one CI system. It applies if
/// `clients` is absent, or if all its entries were derived from imported metrics.
pub(crate) fn read_external_clients(file: &Fields, notes: &mut Vec<Diagnostic>, errors: &mut Errors) -> Vec<Client> {
    let is_user_defined = |fields: &Fields| fields.flag("measured") != Some(&true);
    let Some(listed) = file.tables("clients").filter(|all| all.is_empty() || all.iter().any(is_user_defined)) else {
        if !file.is_invalid("clients") {
            notes.push(Diagnostic::new(
                DiagnosticKind::AssumedClients,
                "",
                "clients",
                "one administrator and one CI system",
            ));
        }
        return [("admin", ExternalClient::Admin), ("ci", ExternalClient::Ci)]
            .map(|(name, class)| Client {
                name: name.to_owned(),
                class,
                place: ClientLocation::default(),
                count: 1,
                oidc: false,
            })
            .to_vec();
    };
    let mut clients: Vec<Client> = Vec::new();
    let mut names: Vec<String> = Vec::new();
    for fields in listed {
        let Some(word) = fields.text("class") else { continue };
        let class = match word.as_str() {
            "ci" => ExternalClient::Ci,
            "exec" => ExternalClient::Exec,
            _ => ExternalClient::Admin,
        };
        let name = fields.text("name").unwrap_or(word).clone();
        let Some(&count) = fields.count("count") else { continue };
        if names.contains(&name) {
            errors.add(fields.line_of("name"), fields.key_path("name"), format!("duplicate client {}", quoted(&name)));
        }
        names.push(name.clone());
        if is_in_cluster_client_class(word) {
            continue;
        }
        for key in IN_CLUSTER_CLIENT_KEYS.iter().filter(|key| fields.has(key)) {
            let problem = format!("applies only to agents and operators, not to the class {word}");
            errors.add(fields.line_of(key), fields.key_path(key), problem);
        }
        let oidc = fields.text("login").is_some_and(|login| login == "oidc");
        clients.push(Client { name, class, place: ClientLocation::default(), count: count as u32, oidc });
    }
    clients
}
