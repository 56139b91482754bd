//! Completes the pod templates after all objects have been read. This module binds volumes and applies the admission
//! plugins. It then writes each workload's containers and running pods to the workload's scenario table.

use super::buffered_diagnostics::{BufferedDiagnostics, display_name};
use super::container_history::{self, ContainerStatus};
use super::containers::TargetPort;
use super::disruption_budgets::DisruptionBudgets;
use super::field_cursor::FieldCursor;
use super::limit_ranges::LimitRanges;
use super::namespaces::Namespaces;
use super::node_constraints::Toleration;
use super::node_pressure::NodePressure;
use super::observed_pods::{self, ObservedPods};
use super::operators::OperatorResources;
use super::pod::{JOB_LABELS, Pod};
use super::pod_health::Clock;
use super::registry::{WorkloadKey, WorkloadKind, WorkloadRegistry};
use super::resources::{ResourceList, fill_defaults, read_resource_list};
use super::selectors::Labels;
use super::service_selectors::ServiceSelector;
use super::storage::{StorageObjects, VolumeBinder};
use super::{matches_kind_and_group, release_hooks, sidecar_injection};
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use sim_eks::objects::{Defect, DefectKind, DiagnosticKind, Severity, ZONE_LABEL};
use sim_kernel::{SortedMap, SortedSet};

/// The kinds that affect pod templates, with their API groups.
const KINDS: [(&str, &[&str]); 8] = [
    ("PersistentVolumeClaim", &[""]),
    ("PersistentVolume", &[""]),
    ("StorageClass", &["storage.k8s.io"]),
    ("LimitRange", &[""]),
    ("RuntimeClass", &["node.k8s.io"]),
    ("Namespace", &[""]),
    ("Node", &[""]),
    ("Service", &[""]),
];

/// The settings that the RuntimeClass admission plugin adds to a pod.
#[derive(Debug)]
struct RuntimeClass {
    overhead: ResourceList,
    node_selector: Labels,
    tolerations: Vec<Toleration>,
}

/// The imported objects that affect the pods created from a template, such as LimitRanges and RuntimeClasses.
#[derive(Debug, Default)]
pub(super) struct PodTemplateContext {
    pub observed_pods: ObservedPods,
    pub namespaces: Namespaces,
    pub clock: Clock,
    pub node_pressure: NodePressure,
    storage: StorageObjects,
    limit_ranges: LimitRanges,
    runtime_classes: SortedMap<String, RuntimeClass>,
    operator_resources: OperatorResources,
    /// The zone of each node, by node name.
    node_zones: SortedMap<String, Option<String>>,
    /// The selector and the target ports of each Service, by namespace.
    services: SortedMap<String, Vec<(ServiceSelector, Vec<TargetPort>)>>,
    notes: Diagnostics,
}

impl PodTemplateContext {
    /// Imports an object if it affects pod templates. Returns true if no other importer needs the object.
    pub fn import(&mut self, kind: &str, object: FieldCursor<'_>, diagnostics: &mut Diagnostics) -> bool {
        let namespace = object.text("metadata.namespace").filter(|name| !name.is_empty()).unwrap_or("default");
        let name = object.text("metadata.name").unwrap_or_default();
        if kind.is_empty() {
            return self.storage.import_response(object);
        }
        if release_hooks::is_inactive_release_hook(kind, object) {
            let text = "ignored, because Helm and Argo CD hooks do not run in steady state";
            self.notes.note_assumption(object.line(), display_name(kind, namespace, name), text);
            object.mark_all_read();
            return true;
        }
        if !matches_kind_and_group(&KINDS, kind, object) {
            return self.operator_resources.import_object(kind, namespace, name, object);
        }
        let mut remarks = BufferedDiagnostics::new(display_name(kind, namespace, name));
        match kind {
            "PersistentVolumeClaim" => self.storage.import_claim(namespace, name, object),
            "PersistentVolume" => self.storage.import_volume(name, object),
            "StorageClass" => self.storage.import_storage_class(name, object),
            "LimitRange" => self.limit_ranges.import_object(namespace, name, object, &mut remarks),
            "RuntimeClass" => {
                let class = RuntimeClass {
                    overhead: read_resource_list(object.at("overhead.podFixed"), &mut remarks),
                    node_selector: object.string_map("scheduling.nodeSelector"),
                    tolerations: object.items("scheduling.tolerations").map(Toleration::read).collect(),
                };
                self.runtime_classes.insert(name.to_owned(), class);
            }
            "Namespace" => self.namespaces.import_object(name, object),
            "Node" => {
                let label = |key| object.at("metadata.labels")?.get(key)?.text("");
                let zone = label(ZONE_LABEL).or_else(|| label("failure-domain.beta.kubernetes.io/zone"));
                self.node_zones.insert(name.to_owned(), zone.map(str::to_owned));
            }
            _ => {
                // A snapshot keeps only what is read, and a route may name any port.
                object.items("spec.ports").for_each(|port| _ = (port.get("name"), port.get("port")));
                let ports = object.items("spec.ports").filter_map(TargetPort::read).collect();
                self.services
                    .entry(namespace.to_owned())
                    .or_default()
                    .push((ServiceSelector::new(namespace, &object.string_map("spec.selector")), ports));
            }
        }
        remarks.flush_to(diagnostics);
        !["Namespace", "Node", "Service"].contains(&kind)
    }

    /// Adds the workloads that are inferred from pods or custom resources, and the operators' own budgets.
    pub fn add_inferred_workloads(
        &mut self,
        registry: &mut WorkloadRegistry,
        budgets: &mut DisruptionBudgets,
        diagnostics: &mut Diagnostics,
    ) {
        self.observed_pods.finish(registry);
        self.operator_resources.finish(registry, budgets, &mut self.notes, diagnostics);
    }

    /// Writes each workload's pod template to its scenario table. Pod affinity and topology spread constraints are left
    /// to the `affinity` module. Returns the entries of the scenario list `volume_claims`.
    pub fn finish(&mut self, registry: &mut WorkloadRegistry, diagnostics: &mut Diagnostics) -> Vec<Table> {
        add_job_name_labels(registry);
        let pods = registry.workloads.values().flat_map(|workload| &workload.pod.observed_pods);
        let times = pods.flat_map(|pod| &pod.containers).filter_map(ContainerStatus::latest_time);
        self.clock.latest = self.clock.latest.max(times.max());
        self.node_pressure.find_fullest_nodes(registry);
        let names: Vec<String> =
            registry.workloads.keys().map(|key| registry.name_in_scenario(key).to_owned()).collect();
        let mut binder = VolumeBinder::new(&self.storage, &self.node_zones, &mut self.notes);
        registry.workloads.iter().for_each(|(key, workload)| binder.count_mounts(key, workload));
        for ((key, workload), name) in registry.workloads.iter_mut().zip(&names) {
            binder.bind(key, name, workload);
        }
        let claims = binder.into_tables();
        for (key, workload) in &mut registry.workloads {
            if !workload.pod.has_passed_admission {
                let rejection =
                    self.apply_admission_plugins(key, &mut workload.pod).filter(|_| workload.replicas != Some(0));
                if let Some(text) = rejection.map(|text| format!("{}: {text}", workload.pod.diagnostics.display_name)) {
                    let object = format!("{}/{}", key.namespace, key.name);
                    let defect = Defect::new(DefectKind::InvalidObject, object, Severity::Missed, text);
                    diagnostics.add_defect(workload.pod.scenario_table.line(), defect);
                }
            }
            self.write_pod_template(key, &mut workload.pod);
        }
        std::mem::take(&mut self.notes).flush_grouped_to(diagnostics);
        claims
    }

    /// Applies the RuntimeClass, sidecar injection and LimitRanges to a pod, as admission in the API server would.
    /// Returns why it would reject the pod.
    fn apply_admission_plugins(&mut self, key: &WorkloadKey, pod: &mut Pod) -> Option<String> {
        let line = pod.scenario_table.line();
        if let Some((name, line)) = &pod.runtime_class {
            match self.runtime_classes.get(name) {
                Some(class) => {
                    fill_defaults(&mut pod.containers.overhead, &class.overhead);
                    pod.node_constraints.node_selector.extend(class.node_selector.clone());
                    pod.node_constraints.add_tolerations(class.tolerations.clone());
                }
                None => {
                    let text = format!(
                        "the RuntimeClass {name} is not in the input, so it is assumed to add no overhead or \
                             node selector"
                    );
                    self.notes.warn(DiagnosticKind::UnsimulatedField, *line, &pod.diagnostics.display_name, text);
                }
            }
        }
        if let Some(text) = sidecar_injection::inject_mesh_proxy(pod, &key.namespace, &self.namespaces) {
            self.notes.note_assumption(line, &pod.diagnostics.display_name, text);
        }
        // The API server runs its built-in admission plugins again after a webhook has changed the pod, so injected
        // sidecars also get the LimitRange defaults.
        self.limit_ranges.apply_defaults_and_validate(&key.namespace, &mut pod.containers)
    }

    fn write_pod_template(&mut self, key: &WorkloadKey, pod: &mut Pod) {
        let line = pod.scenario_table.line();
        let services = self.services.get(&key.namespace).filter(|_| pod.containers.long_running().count() > 1);
        let selecting = services.into_iter().flatten().filter(|(selector, _)| selector.selects(key, &pod.labels));
        let targets: Vec<&TargetPort> = selecting.flat_map(|(_, ports)| ports).collect();
        pod.containers.choose_main(&key.name, &targets);
        pod.requests = pod.containers.total_requests();
        pod.containers.write(key.kind, &mut pod.scenario_table, &mut pod.diagnostics);
        pod.node_constraints.write(key.kind, &mut pod.scenario_table);
        pod.node_features.write(&mut pod.scenario_table);
        pod.scenario_table.set_text_map("labels", line, pod.labels.clone());
        if let Some(bytes) =
            pod.containers.ephemeral_storage_limit().into_iter().chain(pod.volumes.empty_dir_limit).min()
        {
            pod.scenario_table.set_text("ephemeral_storage_limit", line, format!("{}Mi", bytes.div_ceil(1 << 20)));
        }
        if pod.volumes.has_local_storage {
            pod.scenario_table.set_flag("local_storage", line, true);
        }
        if let Some(node) = pod.node_constraints.node_name.as_ref().filter(|node| !self.node_zones.contains_key(*node))
        {
            pod.diagnostics.warn(
                DiagnosticKind::PendingPods,
                line,
                format!("its nodeName {node} is not a node in the input, so its pods stay Pending"),
            );
        }
        if key.kind != WorkloadKind::Job {
            container_history::write(key, pod, &self.node_pressure, self.clock.latest);
        }
        let has_replicas = matches!(key.kind, WorkloadKind::Deployment | WorkloadKind::StatefulSet);
        if has_replicas
            && observed_pods::write_pod_placement(pod, self.clock, |node| self.node_zones.contains_key(node)) > 0
        {
            let text = "its pods run on nodes that are not in the input, so they are scheduled again; add the output of \
                 kubectl get nodes -o yaml";
            self.notes.warn(DiagnosticKind::MissingInput, line, &pod.diagnostics.display_name, text);
        }
    }
}

/// Adds the labels `job-name` and `batch.kubernetes.io/job-name` to the pod templates of Jobs. A label is added only if
/// some affinity term or topology spread constraint selects on it.
fn add_job_name_labels(registry: &mut WorkloadRegistry) {
    let mentioned =
        registry.workloads.values().flat_map(|workload| workload.pod.inter_pod_constraints.selector_label_keys());
    let used: SortedSet<String> = mentioned.filter(|key| JOB_LABELS[..2].contains(key)).map(str::to_owned).collect();
    for (key, workload) in registry.workloads.iter_mut().filter(|(key, _)| key.kind == WorkloadKind::Job) {
        workload.pod.labels.extend(used.iter().map(|label| (label.clone(), key.name.clone())));
    }
}
