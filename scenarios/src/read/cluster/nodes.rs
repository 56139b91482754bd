//! Imports the Node objects of a cluster dump.

use super::{Object, format_taint};
use crate::known::catalogue::{self, InstanceType};
use crate::known::known_software::strip_image_tag;
use crate::resolve::scenario::pod_lifecycle::MAX_IMAGE_SIZE_MIB;
use crate::tables::diagnostics::{Diagnostics, Impact, Message};
use crate::tables::tree::Line;
use sim_eks::objects::{HOSTNAME_LABEL, ZONE_LABEL, canonical_label, instance_label};
use sim_kernel::{SortedMap, SortedSet};

/// The label that identifies nodes of Fargate, EKS Auto Mode and EKS Hybrid Nodes.
pub(super) const COMPUTE_TYPE_LABEL: &str = "eks.amazonaws.com/compute-type";
/// The annotation that keeps Karpenter from disrupting a node.
pub(super) const DO_NOT_DISRUPT_ANNOTATION: &str = "karpenter.sh/do-not-disrupt";
const SCALE_DOWN_DISABLED_ANNOTATION: &str = "cluster-autoscaler.kubernetes.io/scale-down-disabled";
/// The prefix of the annotations that make the Cluster Autoscaler wait before it deletes a drained node.
const DELAY_DELETION_ANNOTATION_PREFIX: &str = "delay-deletion.cluster-autoscaler.kubernetes.io/";
const REGION_LABEL: &str = "topology.kubernetes.io/region";

/// The nodes read so far.
#[derive(Debug, Default)]
pub(super) struct Nodes {
    /// The nodes by name. A node that is listed twice counts once.
    pub by_name: SortedMap<String, Node>,
    /// Whether EKS Auto Mode has launched any node.
    pub has_auto_mode_nodes: bool,
    pub region: Option<String>,
    /// The newest kubelet minor version among the nodes.
    pub newest_kubelet_minor: Option<u32>,
    /// The download size in MiB of each image that a node has cached, by name.
    pub image_sizes: SortedMap<String, u64>,
}

/// The node group or NodePool that launched a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum NodeOrigin {
    /// A managed node group, by name.
    Managed(String),
    /// A self-managed node group, by name.
    SelfManaged(String),
    /// A NodePool, by name.
    NodePool(String),
    /// No label identifies the origin.
    Unknown,
}

/// An imported Node object.
#[derive(Debug)]
pub(super) struct Node {
    pub line: Line,
    pub name: String,
    pub origin: NodeOrigin,
    pub zone: Option<String>,
    pub instance_type: &'static InstanceType,
    pub spot: bool,
    /// The node's labels. A well-known label is omitted if the simulator would generate the same value for it.
    pub labels: SortedMap<String, String>,
    pub taints: Vec<String>,
    /// The boolean keys of the scenario's `observed_nodes` table that are true for this node, such as `unschedulable`.
    pub state_flags: Vec<&'static str>,
    pub allocatable: Allocatable,
    pub has_public_address: bool,
    pub instance_id: Option<String>,
}

/// A node's `status.allocatable` or `status.capacity`. An absent resource is 0.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Allocatable {
    pub milli_cpu: u64,
    pub memory_mib: u64,
    pub pods: u64,
    pub gpus: u64,
    /// All other resources with a non-zero amount, in bytes or as a count.
    pub other_resources: SortedMap<String, u64>,
}

impl Nodes {
    pub fn import_node(&mut self, object: Object<'_>, diagnostics: &mut Diagnostics) {
        let labels = object.text_map(&["metadata", "labels"]).map(|(key, value)| (key.to_owned(), value));
        let labels: SortedMap<String, String> = labels.collect();
        let label = |key: &str| labels.get(key).map(String::as_str);
        if label(COMPUTE_TYPE_LABEL) == Some("hybrid") {
            diagnostics.add_unmodelled_with_impact(Impact::Warn, "Node (EKS Hybrid Nodes)", object.line());
            return;
        }
        if has_deletion_delay(object) {
            diagnostics.add_unmodelled_with_impact(Impact::Warn, "Node annotation delay-deletion", object.line());
        }
        self.has_auto_mode_nodes |= label(COMPUTE_TYPE_LABEL) == Some("auto");
        let region = label(REGION_LABEL).or(label("failure-domain.beta.kubernetes.io/region"));
        self.region = self.region.take().or(region.map(str::to_owned));
        self.newest_kubelet_minor = self
            .newest_kubelet_minor
            .max(object.text(&["status", "nodeInfo", "kubeletVersion"]).and_then(parse_minor_version));
        self.record_image_sizes(object);
        let name = object.text(&["metadata", "name"]);
        let name = name.map_or_else(|| format!("node-{}", self.by_name.len()), str::to_owned);
        let is_public = |address: Object<'_>| address.text(&["type"]) == Some("ExternalIP");
        let mut node = Node {
            line: object.line(),
            origin: origin_from_labels(&labels),
            zone: label(ZONE_LABEL).or(label("failure-domain.beta.kubernetes.io/zone")).map(str::to_owned),
            instance_type: resolve_instance_type(object, &name, &labels, diagnostics),
            spot: is_spot(&labels).unwrap_or(false),
            labels: SortedMap::new(),
            taints: object
                .items(&["spec", "taints"])
                .filter_map(format_taint)
                .filter(|taint| !is_redundant_taint(taint))
                .collect(),
            state_flags: state_flags(object),
            allocatable: read_resources(object, "allocatable"),
            has_public_address: object.items(&["status", "addresses"]).any(is_public),
            instance_id: object.text(&["spec", "providerID"]).and_then(|id| id.rsplit('/').next()).map(str::to_owned),
            name,
        };
        let offering = node.instance_type.offering(node.instance_type.max_pods, node.spot);
        let explicit = labels
            .into_iter()
            .filter(|(key, value)| node.generated_label_value(&offering, key).as_ref() != Some(value));
        node.labels = explicit.collect();
        self.by_name.insert(node.name.clone(), node);
    }

    /// Reads `status.images`, in which containerd reports compressed sizes (containerd/containerd issue 9261). An image
    /// is recorded under its tag, or else under its repository.
    fn record_image_sizes(&mut self, node: Object<'_>) {
        for image in node.items(&["status", "images"]) {
            let mib = image.unsigned_integer(&["sizeBytes"]).map(|bytes| bytes.div_ceil(1 << 20));
            let Some(mib) = mib.filter(|mib| (1..=MAX_IMAGE_SIZE_MIB).contains(mib)) else { continue };
            let names = image.text_list(&["names"]);
            let tagged = names.iter().map(String::as_str).find(|name| !name.contains('@'));
            let name = tagged.or(names.first().map(|name| strip_image_tag(name)));
            if let Some(name) = name.filter(|name| !name.is_empty() && self.image_sizes.get(*name) < Some(&mib)) {
                self.image_sizes.insert(name.to_owned(), mib);
            }
        }
    }

    /// The zones that have nodes.
    pub fn zones(&self) -> SortedSet<&String> {
        self.by_name.values().filter_map(|node| node.zone.as_ref()).collect()
    }
}

impl Node {
    /// Returns the value that the simulator would generate for a well-known label of this node.
    fn generated_label_value(&self, offering: &sim_eks::plan::Offering, key: &str) -> Option<String> {
        let key = canonical_label(key);
        match (key.as_ref(), &self.origin) {
            (HOSTNAME_LABEL, _) => Some(self.name.clone()),
            (ZONE_LABEL, _) => self.zone.clone(),
            (REGION_LABEL, _) => {
                let zone = self.zone.as_ref()?;
                catalogue::region_names().find(|region| zone.starts_with(region)).map(str::to_owned)
            }
            ("eks.amazonaws.com/capacityType", NodeOrigin::Managed(_)) => Some(offering.capacity_type().to_owned()),
            ("karpenter.sh/nodepool", NodeOrigin::NodePool(pool)) => Some(pool.clone()),
            ("karpenter.sh/initialized" | "karpenter.sh/registered", NodeOrigin::NodePool(_)) => {
                Some("true".to_owned())
            }
            (key, origin) if key.starts_with("karpenter.") && !matches!(origin, NodeOrigin::NodePool(_)) => None,
            (key, _) => instance_label(offering, key).map(Into::into),
        }
    }
}

/// Returns the labels that all of `nodes` share and that a new node in their group would also have.
pub(super) fn common_labels(nodes: &[&Node]) -> SortedMap<String, String> {
    let mut labels = nodes[0].labels.clone();
    labels.retain(|key, value| {
        !is_instance_specific_label(key) && nodes.iter().all(|node| node.labels.get(key) == Some(value))
    });
    labels
}

/// Returns the taints that all of `nodes` share and that a new node in their group would also have.
pub(super) fn common_taints(nodes: &[&Node]) -> Vec<String> {
    let is_common =
        |taint: &&String| !is_temporary_taint(taint) && nodes.iter().all(|node| node.taints.contains(taint));
    nodes[0].taints.iter().filter(is_common).cloned().collect()
}

/// Returns whether a label depends on the individual instance, its type or its zone. Such a label is not copied to the
/// node group, even if all current nodes have the same value.
fn is_instance_specific_label(key: &str) -> bool {
    let key = canonical_label(key);
    let exact =
        [HOSTNAME_LABEL, "kubernetes.io/arch", "node.kubernetes.io/instance-type", "alpha.eksctl.io/instance-id"];
    let prefixes = ["topology.kubernetes.io/", "topology.k8s.aws/", "karpenter.k8s.aws/instance-"];
    exact.contains(&key.as_ref()) || prefixes.iter().any(|prefix| key.starts_with(prefix))
}

/// Returns whether the import can ignore a taint. Such a taint either repeats the node's Ready condition or
/// `spec.unschedulable`, which are imported separately, or is removed within seconds.
fn is_redundant_taint(taint: &str) -> bool {
    let keys = [
        "node.kubernetes.io/not-ready",
        "node.kubernetes.io/unreachable",
        "node.kubernetes.io/unschedulable",
        "node.cloudprovider.kubernetes.io/",
        "karpenter.sh/unregistered",
        "DeletionCandidateOfClusterAutoscaler",
    ];
    keys.iter().any(|key| taint.starts_with(key))
}

/// Whether a taint is one that a controller adds to reflect a node's current state.
pub(super) fn is_temporary_taint(taint: &str) -> bool {
    ["node.kubernetes.io/", "karpenter.sh/", "ToBeDeletedByClusterAutoscaler"].iter().any(|key| taint.starts_with(key))
}

fn has_deletion_delay(node: Object<'_>) -> bool {
    let Some(annotations) = node.get(&["metadata", "annotations"]) else { return false };
    let mut keys = annotations.node.peek_entries().iter().map(|entry| entry.key.as_str());
    keys.any(|key| key.starts_with(DELAY_DELETION_ANNOTATION_PREFIX) && annotations.get(&[key]).is_some())
}

fn state_flags(node: Object<'_>) -> Vec<&'static str> {
    let is_annotated = |key: &str| node.text(&["metadata", "annotations", key]) == Some("true");
    let ready = node.items(&["status", "conditions"]).find(|condition| condition.text(&["type"]) == Some("Ready"));
    // A Node that is being deleted counts as unschedulable. It is still in the dump because Karpenter's finalizer keeps
    // the object until the node is drained.
    let is_deleting = node.get(&["metadata", "deletionTimestamp"]).is_some();
    let all = [
        ("unschedulable", node.boolean(&["spec", "unschedulable"]) == Some(true) || is_deleting),
        ("not_ready", ready.is_some_and(|ready| matches!(ready.text(&["status"]), Some("False" | "Unknown")))),
        ("do_not_disrupt", is_annotated(DO_NOT_DISRUPT_ANNOTATION)),
        ("scale_down_disabled", is_annotated(SCALE_DOWN_DISABLED_ANNOTATION)),
    ];
    all.into_iter().filter(|(_, is_set)| *is_set).map(|(key, _)| key).collect()
}

/// Parses the minor version of a kubelet version such as `v1.35.0-eks-70ce843`.
fn parse_minor_version(version: &str) -> Option<u32> {
    version.strip_prefix("v1.")?.split('.').next()?.parse().ok()
}

fn origin_from_labels(labels: &SortedMap<String, String>) -> NodeOrigin {
    let label = |key: &str| labels.get(key).filter(|value| !value.is_empty()).cloned();
    let pool = label("karpenter.sh/nodepool").or_else(|| label("karpenter.sh/provisioner-name"));
    let managed = || label("eks.amazonaws.com/nodegroup").map(NodeOrigin::Managed);
    let self_managed = || label("alpha.eksctl.io/nodegroup-name").map(NodeOrigin::SelfManaged);
    pool.map(NodeOrigin::NodePool).or_else(managed).or_else(self_managed).unwrap_or(NodeOrigin::Unknown)
}

/// Returns whether a node is a Spot Instance, or `None` if the node has no capacity type label.
pub(super) fn is_spot(labels: &SortedMap<String, String>) -> Option<bool> {
    let keys = [
        "eks.amazonaws.com/capacityType",
        "karpenter.sh/capacity-type",
        "node-lifecycle",
        "node.kubernetes.io/lifecycle",
    ];
    keys.iter().find_map(|key| labels.get(*key)).map(|value| value.eq_ignore_ascii_case("spot"))
}

/// Reads `status.allocatable` or `status.capacity`. Amounts are rounded down.
fn read_resources(node: Object<'_>, field: &str) -> Allocatable {
    let mut found = Allocatable::default();
    for (resource, _) in node.text_map(&["status", field]) {
        let Some(thousandths) = node.quantity_milli(&["status", field, resource]) else { continue };
        let in_units_of = |unit: u128| u64::try_from(thousandths / unit).unwrap_or(u64::MAX);
        match resource {
            "cpu" => found.milli_cpu = in_units_of(1),
            "memory" => found.memory_mib = in_units_of(1_000 << 20),
            "pods" => found.pods = in_units_of(1_000),
            "nvidia.com/gpu" => found.gpus = in_units_of(1_000),
            _ if thousandths >= 1_000 => _ = found.other_resources.insert(resource.to_owned(), in_units_of(1_000)),
            _ => {}
        }
    }
    found
}

/// Returns the instance type of a node. If the instance type catalogue has no such type, returns the type that is
/// closest in CPU and memory.
fn resolve_instance_type(
    node: Object<'_>,
    name: &str,
    labels: &SortedMap<String, String>,
    diagnostics: &mut Diagnostics,
) -> &'static InstanceType {
    let label = |key: &str| labels.get(key).map(String::as_str);
    let named = label("node.kubernetes.io/instance-type").or_else(|| label("beta.kubernetes.io/instance-type"));
    if let Some(found) = named.and_then(catalogue::instance_type) {
        return found;
    }
    let size = if node.get(&["status", "capacity"]).is_some() { "capacity" } else { "allocatable" };
    let nearest = nearest_instance_type(&read_resources(node, size), label("kubernetes.io/arch") == Some("arm64"));
    let provider = node.text(&["spec", "providerID"]).and_then(|id| id.split_once(':')).map(|(provider, _)| provider);
    let reason = match (provider, named) {
        (Some("aws") | None, Some(named)) => format!("the instance type {named} is unknown to this version of ekssim"),
        (Some("aws"), None) => "the node has no instance type label".to_owned(),
        (Some(provider), _) => format!("the node runs on {provider}, not on AWS"),
        (None, None) => "the node does not run on AWS".to_owned(),
    };
    let text = format!("{reason}, so {} is assumed, which is the closest in size", nearest.name);
    // Report each instance type only once.
    if !diagnostics.applied_defaults.iter().any(|remark| remark.text == text) {
        diagnostics.applied_defaults.push(Message { line: node.line(), subject: format!("Node {name}"), text });
    }
    nearest
}

/// Returns the instance type that is closest to a capacity. Ties go to the cheapest.
fn nearest_instance_type(capacity: &Allocatable, arm: bool) -> &'static InstanceType {
    let ratio = |found: u64, target: u64| {
        let (found, target) = (found.max(1) as f64, target.max(1) as f64);
        (found / target).max(target / found)
    };
    let distance = |candidate: &InstanceType| {
        let cpu = ratio(u64::from(candidate.vcpu) * 1000, capacity.milli_cpu);
        cpu * ratio(candidate.memory_mib, capacity.memory_mib)
    };
    let price = |candidate: &InstanceType| candidate.usd_per_hour_us_east_1.unwrap_or(f64::INFINITY);
    let known = catalogue::instance_types()
        .iter()
        .filter(|candidate| candidate.arm == Some(arm) && price(candidate).is_finite());
    let nearest = known.min_by(|a, b| distance(a).total_cmp(&distance(b)).then(price(a).total_cmp(&price(b))));
    nearest.expect("the catalogue has types of both architectures")
}
