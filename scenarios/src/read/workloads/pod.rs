//! A pod, or the pod template of a workload.

use super::affinity::InterPodConstraints;
use super::buffered_diagnostics::BufferedDiagnostics;
use super::containers::Containers;
use super::field_cursor::FieldCursor;
use super::lifecycle::write_termination_settings;
use super::node_autoscaler::AutoscalerContainerSettings;
use super::node_constraints::NodeConstraints;
use super::node_features::NodeFeatures;
use super::observed_pods::ObservedPod;
use super::registry::controller_reference;
use super::resources::PodRequests;
use super::selectors::Labels;
use super::storage::Volumes;
use super::traffic::TrafficControllerInfo;
use super::traffic_settings::{TrafficSettings, read_traffic_settings};
use crate::known::heap::MaxHeap;
use crate::tables::diagnostics::Impact;
use crate::tables::table_builder::Table;
use crate::tables::tree::{Line, Node};
use sim_eks::objects::DiagnosticKind;
use sim_kernel::SortedMap;
use sim_kernel::duration_text::parse_compact_duration;

/// The pod template of a workload.
#[derive(Debug)]
pub(super) struct Pod {
    /// The workload's table in the scenario. The other fields of this struct are written to the table after all objects
    /// have been imported.
    pub scenario_table: Table,
    /// The pod's total requests. They are final only after sidecar injection and LimitRange defaults have been applied.
    pub requests: PodRequests,
    pub labels: Labels,
    pub containers: Containers,
    /// The maximum heap size of each container that has one, by name.
    pub max_heaps: SortedMap<String, MaxHeap>,
    pub node_constraints: NodeConstraints,
    pub inter_pod_constraints: InterPodConstraints,
    pub volumes: Volumes,
    pub node_features: NodeFeatures,
    /// The annotations that configure a service mesh's sidecar injector.
    pub mesh_annotations: SortedMap<String, String>,
    /// The pod's `priorityClassName`, until it is resolved to a numeric priority.
    pub priority_class: Option<(String, Line)>,
    pub runtime_class: Option<(String, Line)>,
    /// The workload's running and pending pods in a cluster dump.
    pub observed_pods: Vec<ObservedPod>,
    /// Whether the spec comes from a pod in a live cluster. Admission plugins have then already changed it.
    pub has_passed_admission: bool,
    /// Whether a later manifest in the input has changed the workload. The pods in `observed_pods` then come from the
    /// old pod template.
    pub is_changed_by_later_manifest: bool,
    /// The custom resource that creates the pods, if it also has pods of another template.
    pub owner_with_roles: Option<String>,
    pub main_container_settings: AutoscalerContainerSettings,
    pub entry_program: TrafficControllerInfo,
    pub traffic_settings: TrafficSettings,
    /// The settings in the pod's custom resource, as paths and values. They may be secrets.
    pub operator_settings: Vec<(String, String)>,
    pub diagnostics: BufferedDiagnostics,
}

/// The source line of a value. All `SourceLine`s compare as equal, so two objects that differ only in their lines are
/// equal.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct SourceLine(pub Line);

impl PartialEq for SourceLine {
    fn eq(&self, _: &SourceLine) -> bool {
        true
    }
}

/// Labels whose value identifies a revision of a template.
pub(crate) const REVISION_LABELS: [&str; 3] =
    ["pod-template-hash", "rollouts-pod-template-hash", "controller-revision-hash"];

/// The labels that identify the Job of a pod. The first two labels hold the Job's name.
pub(super) const JOB_LABELS: [&str; 4] =
    ["job-name", "batch.kubernetes.io/job-name", "controller-uid", "batch.kubernetes.io/controller-uid"];

/// Generated labels that can differ between the pods of one template, in addition to `REVISION_LABELS` and
/// `JOB_LABELS`.
const PER_POD_LABELS: [&str; 8] = [
    "eks.amazonaws.com/fargate-profile",
    "topology.kubernetes.io/region",
    "topology.kubernetes.io/zone",
    "pod-template-generation",
    "statefulset.kubernetes.io/pod-name",
    "apps.kubernetes.io/pod-index",
    "batch.kubernetes.io/job-completion-index",
    "batch.kubernetes.io/cronjob-scheduled-timestamp",
];

/// Returns whether a controller adds this label to pods.
pub(super) fn is_generated_label(key: &str) -> bool {
    REVISION_LABELS.iter().chain(&JOB_LABELS).chain(&PER_POD_LABELS).any(|generated| *generated == key)
}

impl Pod {
    /// Reads a pod, or a template with `metadata` and `spec`.
    pub fn read(pod: FieldCursor<'_>, namespace: &str, remarks: BufferedDiagnostics) -> Pod {
        Pod::read_with_spec(pod, pod.get("spec").unwrap_or(pod), namespace, remarks)
    }

    /// Reads a pod whose spec is not under its `spec` key. `pod` supplies `metadata` and `status`, and `spec` supplies
    /// the pod spec.
    pub fn read_with_spec(
        pod: FieldCursor<'_>,
        spec: FieldCursor<'_>,
        namespace: &str,
        mut remarks: BufferedDiagnostics,
    ) -> Pod {
        let mut labels = pod.string_map("metadata.labels");
        labels.retain(|key, _| !is_generated_label(key));
        let mut table = Table::new(pod.line());
        let is_pod = pod.text("kind") == Some("Pod");
        let owner = controller_reference(pod).map(|(kind, _)| kind);
        let containers = Containers::read(pod, spec, &mut remarks);
        write_termination_settings(spec, &containers, &mut table, &mut remarks);
        write_disruption_annotations(pod, &mut table, &mut remarks);
        // Ignore the `pod-deletion-cost` annotation of a pod that has a controller. The cost can differ from pod to
        // pod, but all pods of a workload are imported as one template.
        if !is_pod || owner.is_none() {
            write_deletion_cost(pod, &mut table);
        }
        read_scheduling_gates_and_scheduler(spec, &mut table, &mut remarks);
        let named = |field| spec.get(field).and_then(|name| Some((name.text("")?.to_owned(), name.line())));
        Pod {
            priority_class: read_priority(spec, &mut table),
            runtime_class: named("runtimeClassName").filter(|(name, _)| !name.is_empty()),
            node_constraints: NodeConstraints::read(spec, is_pod, owner == Some("DaemonSet")),
            inter_pod_constraints: InterPodConstraints::read(spec, namespace),
            volumes: Volumes::read(pod, spec),
            node_features: NodeFeatures::read(spec),
            mesh_annotations: mesh_annotations(pod),
            observed_pods: Vec::new(),
            max_heaps: super::container_history::max_heaps(spec),
            has_passed_admission: is_pod
                && (owner.is_some() || pod.at("status.phase").or(spec.get("nodeName")).is_some()),
            is_changed_by_later_manifest: false,
            main_container_settings: AutoscalerContainerSettings::read(
                spec,
                containers.main_name(),
                &remarks.display_name,
            ),
            entry_program: TrafficControllerInfo::read(pod, spec),
            traffic_settings: read_traffic_settings(spec, &mut table),
            requests: containers.total_requests(),
            containers,
            labels,
            owner_with_roles: None,
            scenario_table: table,
            operator_settings: Vec::new(),
            diagnostics: remarks,
        }
    }

    /// Whether the pod's priority is below zero. Call this after its PriorityClass has been resolved.
    pub fn has_negative_priority(&self) -> bool {
        matches!(self.scenario_table.get("priority").map(|it| &it.node), Some(Node::Text(text)) if text.starts_with('-'))
    }

    /// Whether two pods or pod templates have the same settings. Source lines are ignored.
    pub fn is_equivalent(&self, other: &Pod) -> bool {
        self.scenario_table.has_same_content(&other.scenario_table)
            && (&self.labels, &self.containers, &self.node_constraints)
                == (&other.labels, &other.containers, &other.node_constraints)
            && (&self.inter_pod_constraints, &self.volumes) == (&other.inter_pod_constraints, &other.volumes)
    }
}

/// Returns the value of an object's annotation.
pub(super) fn annotation<'a>(object: FieldCursor<'a>, key: &str) -> Option<&'a str> {
    object.at("metadata.annotations")?.get(key)?.node.text()
}

/// Returns the Istio and Linkerd sidecar injection annotations of a pod or Namespace.
pub(super) fn mesh_annotations(object: FieldCursor<'_>) -> SortedMap<String, String> {
    let Some(annotations) = object.at("metadata.annotations") else { return SortedMap::new() };
    let mut given = SortedMap::new();
    for key in super::sidecar_injection::injection_annotation_keys() {
        let Some(value) = annotations.get(key).filter(|value| !value.is_empty()) else { continue };
        // Except for Istio's and Linkerd's `inject` annotations, each value must be a valid resource quantity.
        if key.ends_with("/inject") || value.quantity("").is_some() {
            given.insert(key.to_owned(), value.node.text().unwrap_or_default().to_owned());
        }
    }
    given
}

fn write_disruption_annotations(pod: FieldCursor<'_>, table: &mut Table, remarks: &mut BufferedDiagnostics) {
    let line = pod.at("metadata.annotations").unwrap_or(pod).line();
    let deprecated = annotation(pod, "karpenter.sh/do-not-evict").filter(|value| *value == "true");
    match deprecated.or(annotation(pod, "karpenter.sh/do-not-disrupt")) {
        None | Some("false") => {}
        Some("true") => _ = table.set_flag("do_not_disrupt", line, true),
        Some(value) if is_positive_go_duration(value) => _ = table.set_text("do_not_disrupt_for", line, value),
        Some(_) => {
            let text = "Karpenter ignores its annotation karpenter.sh/do-not-disrupt, which is neither \"true\" nor a \
                        duration such as 30m or 24h";
            remarks.warn(DiagnosticKind::Evictions, line, text);
        }
    }
    match annotation(pod, "cluster-autoscaler.kubernetes.io/safe-to-evict") {
        Some(value @ ("true" | "false")) => _ = table.set_flag("safe_to_evict", line, value == "true"),
        Some("on-completion") => _ = table.set_flag("safe_to_evict_on_completion", line, true),
        _ => {}
    }
}

/// Whether a text is a positive duration in the syntax of Go's `time.ParseDuration`. That syntax has no unit for days.
fn is_positive_go_duration(text: &str) -> bool {
    text.chars().all(|letter| letter.is_ascii_digit() || ".hmsun".contains(letter))
        && parse_compact_duration(text).is_some_and(|duration| duration.as_nanos() > 0)
}

fn write_deletion_cost(pod: FieldCursor<'_>, table: &mut Table) {
    let cost = annotation(pod, "controller.kubernetes.io/pod-deletion-cost").and_then(|text| text.parse::<i32>().ok());
    if let Some(cost) = cost.filter(|cost| *cost != 0) {
        table.set_text("deletion_cost", pod.line(), cost.to_string());
    }
}

/// The assumed time until a scheduling gate is removed. Controllers that set gates, such as Kueue, respond within
/// seconds.
const SCHEDULING_GATE_DURATION: &str = "10s";

/// The names of the simulated schedulers. `fargate-scheduler` applies to the pods that a Fargate profile selects.
const SIMULATED_SCHEDULERS: [Option<&str>; 2] = [Some("default-scheduler"), Some("fargate-scheduler")];

fn read_scheduling_gates_and_scheduler(spec: FieldCursor<'_>, table: &mut Table, remarks: &mut BufferedDiagnostics) {
    if let Some(gates) = spec.get("schedulingGates").filter(|gates| !gates.is_empty()) {
        gates.mark_all_read();
        table.set_text("gated_for", gates.line(), SCHEDULING_GATE_DURATION);
        remarks.note_assumption(
            gates.line(),
            format!("its scheduling gates are assumed to be removed after {SCHEDULING_GATE_DURATION}"),
        );
    }
    if let Some(name) = spec.get("schedulerName").filter(|name| !SIMULATED_SCHEDULERS.contains(&name.node.text())) {
        remarks.add_unmodelled_with_impact(Impact::Gap, "Pod.spec.schedulerName", name.line());
    }
    if let Some(claims) = spec.get("resourceClaims").filter(|claims| !claims.is_empty()) {
        claims.mark_all_read();
        remarks.add_unmodelled_with_impact(Impact::Gap, "Pod.spec.resourceClaims", claims.line());
    }
    // Only the gates of the AWS Load Balancer Controller are simulated.
    let is_unknown =
        |gate: &FieldCursor<'_>| gate.text("conditionType").is_some_and(|it| !it.starts_with("target-health."));
    if let Some(gate) = spec.items("readinessGates").find(is_unknown) {
        remarks.add_unmodelled_with_impact(Impact::Gap, "Pod.spec.readinessGates", gate.line());
    }
}

/// Writes the pod's preemption policy and priority, if the spec sets them. Running pods have a numeric `priority`. If
/// the spec has none, returns its `priorityClassName`, which is resolved later.
fn read_priority(spec: FieldCursor<'_>, table: &mut Table) -> Option<(String, Line)> {
    if let Some(policy) = spec.one_of("preemptionPolicy", &["PreemptLowerPriority", "Never"]) {
        table.set_text("preemption_policy", spec.line(), policy);
    }
    let class = spec.get("priorityClassName");
    if let Some(priority) = spec.get("priority") {
        table.set_text("priority", priority.line(), format_priority(&priority.integer("")?.to_string()));
        return None;
    }
    Some((class?.text("").filter(|name| !name.is_empty())?.to_owned(), class?.line()))
}

/// Formats a priority value for a scenario. The values of `system-cluster-critical` and `system-node-critical` are
/// replaced with these names.
pub(super) fn format_priority(value: &str) -> &str {
    match value {
        "2000000000" => "system-cluster-critical",
        "2000001000" => "system-node-critical",
        _ => value,
    }
}
