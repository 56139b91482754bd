//! The software that serves the cluster and not its users, and how it follows the cluster's size.

use crate::known::audience::is_system_namespace;
use crate::known::known_software::strip_image_tag;
use crate::text::yaml::Node;
use sim_eks::Model;
use sim_eks::spec::Spec;

/// The nodes and the cores for which CoreDNS's autoscaling runs one replica. Source: aws/aws-eks-best-practices,
/// `latest/bpg/scalability/cluster-services.adoc`.
const NODES_PER_COREDNS: f64 = 16.0;
const CORES_PER_COREDNS: f64 = 256.0;
/// The bounds of that autoscaling, unless they are set. The values are assumptions.
pub(crate) const COREDNS_REPLICAS: [u32; 2] = [2, 1_000];

/// The most CPU that a workload requests if its name alone makes it a controller. The value is an assumption.
const CONTROLLER_MILLI_CPU_MAX: u64 = 250;

/// The objects that an add-on keeps in memory, with the most MiB that one is assumed to take.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Watched {
    /// All pods, or objects that are about as many.
    Pods(f64),
    /// All nodes.
    Nodes(f64),
    /// Only objects that do not become more with traffic, such as certificates.
    Settings,
}

/// About four times the slope of the VPA recommender in <https://github.com/mitodl/ol-infrastructure/issues/5326>.
const POD_CACHE: Watched = Watched::Pods(0.25);

/// Add-ons by their image's name, in any namespace. A name that ends in `-` is a prefix.
const KNOWN: [(&[&str], Watched); 6] = [
    // Source: coredns/deployment, `kubernetes/Scaling_CoreDNS.md`, with autopath.
    (&["coredns"], Watched::Pods(0.004)),
    (&["cluster-proportional-autoscaler", "aws-node-termination-handler"], Watched::Nodes(0.5)),
    (
        &[
            "cert-manager-",
            "external-secrets",
            "sealed-secrets-controller",
            "source-controller",
            "kustomize-controller",
            "helm-controller",
            "notification-controller",
            "prometheus-operator",
            "alertmanager",
            "reloader",
        ],
        Watched::Settings,
    ),
    (&["prometheus", "vmagent", "victoria-metrics"], Watched::Pods(5.0)),
    (&["cluster-autoscaler", "karpenter", "argocd", "cost-model", "opencost"], Watched::Pods(1.0)),
    (
        &[
            "kube-state-metrics",
            "metrics-server",
            "external-dns",
            "aws-load-balancer-controller",
            "vpa-recommender",
            "vpa-updater",
            "vpa-admission-controller",
            "prometheus-adapter",
            "descheduler",
            "kyverno",
            "gatekeeper",
            "keda",
            "velero",
            "cilium",
            "kube-proxy",
            "cluster-agent",
        ],
        POD_CACHE,
    ),
];

fn image_name(model: &Model, workload: usize) -> &str {
    let start = match model.deployments.get(workload) {
        Some(planned) => &planned.control.start,
        None => &model.cluster.daemon_sets[workload - model.deployments.len()].start,
    };
    let name = start.image.name.as_deref().and_then(|image| strip_image_tag(image).rsplit('/').next());
    name.unwrap_or(model.workload_name(workload))
}

fn known(model: &Model, workload: usize) -> Option<Watched> {
    let image = image_name(model, workload);
    KNOWN
        .iter()
        .find(|(names, _)| names.iter().any(|name| image == *name || name.ends_with('-') && image.starts_with(name)))
        .map(|(_, watched)| *watched)
}

/// Returns whether a Deployment or StatefulSet is an add-on. A proxy that carries users' requests is none.
pub fn is_add_on(model: &Model, workload: usize) -> bool {
    let (planned, name) = (&model.deployments[workload], model.workload_full_name(workload));
    let mut entry_points = model.objects.service_map.entry_points.iter();
    let is_controller = ["-operator", "-controller", "-controller-manager"].iter().any(|it| planned.name.ends_with(it));
    known(model, workload).is_some()
        || (is_system_namespace(&planned.namespace)
            || is_controller && planned.requests.milli_cpu * u64::from(planned.replicas) <= CONTROLLER_MILLI_CPU_MAX)
            && !entry_points.any(|entry| entry.proxy.as_ref() == Some(&name) || entry.workloads.contains(&name))
}

/// Returns what a workload watches. An unknown add-on is taken to watch all pods, and an unknown DaemonSet its own node.
pub fn watched_by(model: &Model, workload: usize) -> Watched {
    let is_central = workload < model.deployments.len() && !Spec::of(model).workload(workload).serves_daemon_set();
    known(model, workload).unwrap_or(if is_central && is_add_on(model, workload) {
        POD_CACHE
    } else {
        Watched::Settings
    })
}

/// Returns the index of the workload that serves the cluster's DNS.
pub fn coredns(model: &Model) -> Option<usize> {
    model
        .deployments
        .iter()
        .position(|it| it.namespace == "kube-system" && ["coredns", "kube-dns"].contains(&&*it.name))
}

/// Returns whether a cluster-proportional-autoscaler scales CoreDNS. Its ratios are assumed to be those of the add-on.
pub(crate) fn has_proportional_dns_autoscaler(model: &Model) -> bool {
    let mut named = (0..model.deployments.len()).filter(|index| model.deployments[*index].name.contains("dns"));
    named.any(|index| image_name(model, index).starts_with("cluster-proportional-autoscaler"))
}

/// Returns the fewest and the most replicas, if the CoreDNS add-on's configuration enables its autoscaling.
pub(crate) fn read_coredns_autoscaling(values: &Node) -> Option<[u32; 2]> {
    let settings = &values.get("autoScaling")?.node;
    let count = |key: &str| settings.get(key)?.node.as_string().parse::<u32>().ok();
    let [min, max] = COREDNS_REPLICAS;
    let min = count("minReplicas").unwrap_or(min).clamp(1, max);
    settings.get("enabled")?.node.boolean()?.then(|| [min, count("maxReplicas").unwrap_or(max).clamp(min, max)])
}

/// Raises CoreDNS's entry in `replicas` to what its autoscaling runs, on today's nodes or on as many as those replicas fill.
pub(crate) fn autoscale_coredns(model: &Model, replicas: &mut [u32]) {
    let Some(([min, max], index)) = model.objects.scalability.coredns_autoscaling.zip(coredns(model)) else { return };
    let groups = model.cluster.node_groups.iter();
    let cores: f64 = groups.map(|it| f64::from(it.desired) * it.preferred().vcpu() as f64).sum();
    let workloads = model.deployments.iter().zip(&*replicas);
    let requested: f64 = workloads.map(|(it, pods)| it.requests.milli_cpu as f64 / 1e3 * f64::from(*pods)).sum();
    // The nodes of a NodePool can have any size.
    let has_pools = model.cluster.node_groups.iter().any(|group| group.pool.is_some());
    let nodes = f64::from(model.cluster.nodes()) * if has_pools { 1.0 } else { (requested / cores.max(1.0)).max(1.0) };
    let wanted = (nodes / NODES_PER_COREDNS).max(cores.max(requested) / CORES_PER_COREDNS).ceil() as u32;
    replicas[index] = replicas[index].max(wanted.min(max).max(min));
}
