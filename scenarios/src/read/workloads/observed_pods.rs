//! Imports the pods in a cluster dump. They show on which nodes a workload runs, and what admission plugins add to its
//! pod template.
//!
//! # Pods in a dump
//!
//! - `crash_looping` has every pod on a node that is neither Ready nor starting, whatever the reason.
//! - Finished and terminating pods are ignored. Job pods, Fargate pods and pods on unknown nodes are scheduled as
//!   usual.
//! - A workload's newest pod supplements its template. Injected containers, tolerations and node selectors are added,
//!   and the pod's requests and limits replace those of the template.
//! - A `--set` or variant that changes requests or scheduling constraints discards the workload's `observed_pods`, as a
//!   rollout would. So does a second, different definition of the workload: `-f dump/ -f web.yaml` tries a changed
//!   manifest.
//! - Pods whose owner is not in the input become a workload for each of their templates. An operator's pods with
//!   volumes of their own become a StatefulSet.

use super::buffered_diagnostics::BufferedDiagnostics;
use super::container_history::ContainerStatus;
use super::field_cursor::FieldCursor;
use super::pod::Pod;
use super::pod_health::{Clock, Progress, UnreadyPod};
use super::pod_sets::is_template_label;
use super::registry::{
    CreationSortKey, Workload, WorkloadKey, WorkloadKind, WorkloadRegistry, WorkloadSource, controller_reference,
    strip_template_hash,
};
use super::resources::fill_defaults;
use crate::tables::table_builder::Table;
use crate::tables::tree::Item;
use sim_kernel::{CompactSort, SortedMap, SortedSet};

/// A pod in a cluster dump.
#[derive(Clone, Debug)]
pub(super) struct ObservedPod {
    pub name: String,
    /// The pod's position in its StatefulSet. It starts at 0, even if the StatefulSet sets `ordinals.start`.
    pub ordinal: Option<u64>,
    pub node: Option<String>,
    /// `None` if the pod is Ready.
    pub unready: Option<UnreadyPod>,
    /// Whether the phase is Pending.
    is_pending: bool,
    /// The names of the PersistentVolumeClaims that the pod mounts.
    pub volume_claims: Vec<String>,
    pub containers: Vec<ContainerStatus>,
}

impl ObservedPod {
    /// Reads the name, node, readiness and PersistentVolumeClaims of a Pod object. `pod` is the parsed spec of
    /// `object`.
    pub fn read(object: FieldCursor<'_>, pod: &Pod) -> ObservedPod {
        ObservedPod {
            name: object.text("metadata.name").unwrap_or_default().to_owned(),
            ordinal: None,
            node: object.text("spec.nodeName").filter(|name| !name.is_empty()).map(str::to_owned),
            unready: UnreadyPod::read(object),
            is_pending: object.text("status.phase") == Some("Pending"),
            volume_claims: pod.volumes.claims.iter().map(|(name, _)| name.clone()).collect(),
            containers: ContainerStatus::read_all(object, pod),
        }
    }
}

/// The pods of one workload in a cluster dump.
#[derive(Debug)]
struct WorkloadPods {
    /// The most recently created pod. Its spec is taken as the workload's current pod template.
    newest: (CreationSortKey, Pod),
    pods: Vec<ObservedPod>,
    /// The kind of the custom resource that creates the pods directly, without a controller such as a ReplicaSet.
    operator_kind: Option<String>,
}

/// What tells the templates of one operator's pods apart. It is empty for the pods of a built-in controller.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Template {
    name_prefix: String,
    containers: Vec<String>,
    /// The requests of CPU and memory, unless labels show that the pods are replicas, which may differ in a rollout.
    requests: Option<[u128; 2]>,
}

impl Template {
    fn of(object: FieldCursor<'_>, pod: &Pod) -> Template {
        let labels = object.string_map("metadata.labels");
        let are_replicas =
            labels.keys().any(|key| !is_template_label(key, labels.keys()) && !key.starts_with("topology."));
        Template {
            name_prefix: object.text("metadata.generateName").unwrap_or_default().to_owned(),
            containers: pod.containers.long_running().map(|it| it.name.clone()).collect(),
            requests: (!are_replicas).then(|| ["cpu", "memory"].map(|it| pod.containers.total_request(it))),
        }
    }
}

/// The pods of a cluster dump that have a controller, grouped by workload.
#[derive(Debug, Default)]
pub(super) struct ObservedPods {
    by_workload: SortedMap<WorkloadKey, SortedMap<Template, WorkloadPods>>,
    /// The pods of the built-in DaemonSets that have restarted, with the spec of one, by the name of the DaemonSet.
    pub restarted_add_ons: SortedMap<String, Pod>,
}

impl ObservedPods {
    /// Imports a pod that has a controller. Static pods are skipped.
    pub fn import_pod(&mut self, object: FieldCursor<'_>, namespace: &str) {
        let Some((owner_kind, _)) = controller_reference(object) else { return };
        let Some(key) = workload_of(object, namespace) else { return object.mark_all_read() };
        if super::is_built_in_daemon_set(&key) {
            if object.items("status.containerStatuses").any(|status| status.count("restartCount") > Some(0)) {
                let pod = Pod::read(object, namespace, BufferedDiagnostics::new(key.display_name()));
                let observed = ObservedPod::read(object, &pod);
                self.restarted_add_ons.entry(key.name).or_insert(pod).observed_pods.push(observed);
            }
            return object.mark_all_read();
        }
        let mut pod = Pod::read(object, namespace, BufferedDiagnostics::new(key.display_name()));
        let (observed, age) = (ObservedPod::read(object, &pod), CreationSortKey::read(object));
        let is_operator_managed = key.kind == WorkloadKind::Deployment && !owner_kind.starts_with("Replica");
        if is_operator_managed {
            mark_if_run_to_completion(&mut pod, object);
        }
        let template = if is_operator_managed { Template::of(object, &pod) } else { Template::default() };
        let templates = self.by_workload.entry(key).or_default();
        let Some(group) = templates.get_mut(&template) else {
            let operator_kind = is_operator_managed.then(|| owner_kind.to_owned());
            templates.insert(template, WorkloadPods { newest: (age, pod), pods: vec![observed], operator_kind });
            return;
        };
        group.pods.push(observed);
        if age > group.newest.0 {
            group.newest = (age, pod);
        }
    }

    /// Assigns the pods to their workloads, and creates workloads for pods whose owner is not in the input.
    pub fn finish(&mut self, registry: &mut WorkloadRegistry) {
        for (mut key, WorkloadPods { newest: (_, mut newest), mut pods, operator_kind }) in
            split_by_template(std::mem::take(&mut self.by_workload), registry)
        {
            pods.compact_sort_by(|a, b| (a.name.len(), &a.name).cmp(&(b.name.len(), &b.name)));
            if let Some(workload) = registry.workloads.get_mut(&key) {
                if key.kind == WorkloadKind::StatefulSet {
                    assign_ordinals_from_names(&mut pods, workload.pod.volumes.first_ordinal);
                }
                merge_running_pod_into_template(&mut workload.pod, newest, pods);
                continue;
            }
            // The pod template is inferred from the newest pod, so remove the PersistentVolumeClaims that belong to
            // single pods. Keep a claim only if every pod mounts it. In a StatefulSet, also remove a claim that ends in
            // a pod's name, such as `data-db-0`. This matters if `db-0` is the only pod.
            let is_shared = |claim: &String| {
                let is_per_pod =
                    |pod: &ObservedPod| key.kind == WorkloadKind::StatefulSet && claim.ends_with(&pod.name);
                pods.iter().all(|pod| pod.volume_claims.contains(claim) && !is_per_pod(pod))
            };
            let claims = newest.volumes.claims.len();
            newest.volumes.claims.retain(|(claim, _)| is_shared(claim));
            if key.kind == WorkloadKind::StatefulSet {
                assign_ordinals_from_names(&mut pods, 0);
            } else if operator_kind.is_some() && newest.volumes.claims.len() < claims {
                // The operator gives each pod its own volume, so simulate the pods as a StatefulSet.
                key.kind = WorkloadKind::StatefulSet;
                let line = newest.scenario_table.line();
                newest.scenario_table.set_text("pod_management", line, "Parallel");
                pods.iter_mut().zip(0..).for_each(|(pod, ordinal)| pod.ordinal = Some(ordinal));
            }
            let highest = pods.iter().filter_map(|pod| pod.ordinal).max();
            let replicas = highest.map_or(0, |ordinal| ordinal.saturating_add(1)).max(pods.len() as u64);
            newest.observed_pods = pods;
            registry.workloads.entry(key).or_insert(Workload {
                source: WorkloadSource::Pods,
                replicas: Some(replicas),
                pod: newest,
            });
        }
    }
}

/// Notes that a pod without a built-in controller has work to finish. Operators also give `restartPolicy: Never` to
/// servers that they restart themselves, and those have a readiness probe.
pub(super) fn mark_if_run_to_completion(pod: &mut Pod, object: FieldCursor<'_>) {
    let is_server = pod.containers.long_running().all(|container| container.readiness_probe.is_some());
    if object.text("spec.restartPolicy").is_some_and(|policy| policy != "Always") && !is_server {
        pod.scenario_table.set_flag("runs_to_completion", object.line(), true);
    }
}

/// Makes a workload of each template. If an owner has several, each is named after its pods.
fn split_by_template(
    by_owner: SortedMap<WorkloadKey, SortedMap<Template, WorkloadPods>>,
    registry: &WorkloadRegistry,
) -> Vec<(WorkloadKey, WorkloadPods)> {
    let mut taken: SortedSet<WorkloadKey> = by_owner.keys().chain(registry.workloads.keys()).cloned().collect();
    let mut workloads = Vec::new();
    for (owner, templates) in by_owner {
        let has_roles = templates.len() > 1;
        for (mut group, number) in templates.into_values().zip(1..) {
            let mut key = owner.clone();
            if has_roles {
                let first = group.pods.iter().map(|pod| pod.name.as_str()).min().unwrap_or_default();
                let stem = first.rsplit_once('-').map_or(first, |(stem, _)| stem).to_owned();
                let names = std::iter::once(stem).chain((number..).map(|number| format!("{}-{number}", owner.name)));
                let mut keys = names.map(|name| WorkloadKey { name, ..owner.clone() });
                key = keys.find(|key| !key.name.is_empty() && taken.insert(key.clone())).unwrap_or(key);
                let pod = &mut group.newest.1;
                pod.owner_with_roles = group.operator_kind.as_ref().map(|kind| format!("{kind} {}", owner.name));
                pod.diagnostics.display_name = key.display_name();
            }
            workloads.push((key, group));
        }
    }
    workloads
}

/// Returns the workload of a pod that has a controller. A static pod has none.
pub(super) fn workload_of(pod: FieldCursor<'_>, namespace: &str) -> Option<WorkloadKey> {
    let (kind, name) = match controller_reference(pod)? {
        ("Node", _) => return None,
        ("StatefulSet", owner) => (WorkloadKind::StatefulSet, owner),
        ("DaemonSet", owner) => (WorkloadKind::DaemonSet, owner),
        ("Job", owner) => (WorkloadKind::Job, owner),
        (_, owner) => (WorkloadKind::Deployment, strip_template_hash(owner, pod.at("metadata.labels").unwrap_or(pod))),
    };
    Some(WorkloadKey { namespace: namespace.to_owned(), kind, name: name.to_owned() })
}

fn assign_ordinals_from_names(pods: &mut [ObservedPod], first_ordinal: u64) {
    for pod in pods {
        let suffix = pod.name.rsplit_once('-').and_then(|(_, suffix)| suffix.parse::<u64>().ok());
        pod.ordinal = suffix.and_then(|ordinal| ordinal.checked_sub(first_ordinal));
    }
}

/// Updates the pod template `declared` from `observed`, the workload's newest running pod. Copies the injected
/// containers, the defaults from admission plugins, and any changed requests.
fn merge_running_pod_into_template(declared: &mut Pod, observed: Pod, pods: Vec<ObservedPod>) {
    let totals = |pod: &Pod| ["cpu", "memory"].map(|resource| pod.containers.total_request(resource));
    let before = totals(declared);
    for running in observed.containers.all {
        let Some(container) = declared.containers.all.iter_mut().find(|container| container.name == running.name)
        else {
            declared.containers.add(running);
            continue;
        };
        container.init_run_time_seconds = running.init_run_time_seconds;
        let mut fallback = running.resources;
        if !declared.is_changed_by_later_manifest {
            std::mem::swap(&mut container.resources, &mut fallback);
        }
        fill_defaults(&mut container.resources.requests, &fallback.requests);
        fill_defaults(&mut container.resources.limits, &fallback.limits);
    }
    fill_defaults(&mut declared.containers.overhead, &observed.containers.overhead);
    declared.node_constraints.merge_from_running_pod(observed.node_constraints);
    declared.inter_pod_constraints.merge_from_running_pod(observed.inter_pod_constraints);
    declared.node_features.merge(observed.node_features);
    declared.volumes.has_local_storage |= observed.volumes.has_local_storage;
    let (line, keys) = (declared.scenario_table.line(), Item::from(observed.scenario_table));
    for key in [
        "priority",
        "preemption_policy",
        "credentials",
        "do_not_disrupt",
        "do_not_disrupt_for",
        "safe_to_evict",
        "safe_to_evict_on_completion",
    ] {
        if let Some(value) =
            keys.get(key).filter(|_| !declared.scenario_table.has(key) && !declared.is_changed_by_later_manifest)
        {
            declared.scenario_table.set(key, value.line, value.node.clone());
        }
    }
    if totals(declared) != before {
        declared.diagnostics.note_assumption(
            line,
            "the running pods have different requests than the pod template, so those of the running pods are used",
        );
    }
    declared.has_passed_admission = true;
    declared.observed_pods = pods;
}

/// Writes the `observed_pods` table of a Deployment or StatefulSet, which records the nodes that its pods run on.
/// Returns the number of pods whose node is not in the input.
pub(super) fn write_pod_placement(pod: &mut Pod, clock: Clock, is_known: impl Fn(&str) -> bool) -> usize {
    if pod.is_changed_by_later_manifest {
        // A later manifest has changed the pod template. The rollout replaces all pods, so their current nodes do not
        // matter.
        return 0;
    }
    let line = pod.scenario_table.line();
    // Skip Fargate pods, because the simulator launches a dedicated node for each such pod.
    let on_ec2 = pod
        .observed_pods
        .iter()
        .filter(|observed| !observed.node.as_ref().is_some_and(|node| node.starts_with("fargate-")));
    let (placed, unknown): (Vec<&ObservedPod>, Vec<&ObservedPod>) =
        on_ec2.partition(|observed| observed.node.as_deref().is_none_or(&is_known));
    let mut table = Table::new(line);
    let is_stuck = |pod: &ObservedPod| pod.unready.as_ref().is_some_and(|it| it.progress(clock) == Progress::Stuck);
    for (list, map, stuck) in [("nodes", "ordinals", false), ("crash_looping", "crash_looping_ordinals", true)] {
        let pods = placed.iter().filter(|observed| is_stuck(observed) == stuck);
        let pods: Vec<(Option<u64>, &String)> =
            pods.filter_map(|observed| Some((observed.ordinal, observed.node.as_ref()?))).collect();
        let numbered: SortedMap<u64, &String> =
            pods.iter().filter_map(|(ordinal, node)| Some(((*ordinal)?, *node))).collect();
        table.set_text_map(map, line, numbered.into_iter().map(|(ordinal, node)| (ordinal.to_string(), node.clone())));
        table.set_text_list(
            list,
            line,
            order_round_robin(pods.iter().filter(|(ordinal, _)| ordinal.is_none()).map(|(_, node)| *node)),
        );
    }
    let starting = placed.iter().filter(|observed| observed.is_pending && !is_stuck(observed));
    table.set_text_list("starting", line, starting.filter_map(|observed| observed.node.clone()));
    let pending = placed.iter().filter(|observed| observed.node.is_none()).count() as u64;
    if pending > 0 {
        table.set_integer("pending", line, pending);
    }
    let unknown = unknown.len();
    pod.scenario_table.set_subtable("observed_pods", table);
    unknown
}

/// Orders the node names of a workload's pods round-robin, so `a, a, b` becomes `a, b, a`. If the scenario lowers the
/// replica count, only the start of the list is used. With this order, the dropped pods are those on the nodes that
/// have the most pods.
fn order_round_robin<'a>(nodes: impl Iterator<Item = &'a String>) -> Vec<String> {
    let mut counts: SortedMap<&String, u32> = SortedMap::new();
    let mut ranked = SortedSet::new();
    for node in nodes {
        let count = counts.entry(node).or_default();
        *count += 1;
        ranked.insert((*count, node));
    }
    ranked.into_iter().map(|(_, node)| node.clone()).collect()
}
