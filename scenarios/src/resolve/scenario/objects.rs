//! Reads the scenario keys that have no matching field in `Plan`. Their values are stored as Kubernetes objects in
//! `Model::objects`.

pub(super) mod container_history;
mod controllers;
mod cpu;
mod grouped_notes;
mod node_autoscaling;
mod observed_pods;
pub(super) mod pod_autoscalers;
mod pod_template;
mod probes;
mod software;
mod volumes;
mod webhooks;

use super::cluster::string_map_of;
use super::deployment_index::DeploymentIndex;
use super::scheduling::read_requirement_list;
use crate::tables::fields::{Errors, Fields};
use sim_eks::Model;
use sim_eks::objects::{PodSelector, Workload};
use sim_eks::plan::{NodeRequirement, Operator};
use sim_kernel::SortedSet;

/// Adds the Kubernetes objects to `model.objects`, and adds notes about those objects to `model.plan`. Call this
/// function after every part of the plan except the traffic has been read.
pub(super) fn resolve(file: &Fields, model: &mut Model, errors: &mut Errors) {
    let workloads = workload_tables(file, model, errors);
    let mut with_autoscalers = workload_tables(file, model, errors);
    with_autoscalers.extend(node_autoscaling::autoscaler_workload_tables(file, model, errors));
    pod_template::resolve(file, &with_autoscalers, model, errors);
    pod_template::warn_about_unknown_extended_resources(model);
    volumes::resolve(file, &workloads, model, errors);
    pod_autoscalers::resolve(file, &workloads, model, errors);
    controllers::resolve(file, &with_autoscalers, model, errors);
    cpu::resolve(file, &workloads, model, errors);
    probes::resolve(&workloads, model, errors);
    webhooks::resolve(file, model, errors);
    node_autoscaling::resolve(file, &workloads, model, errors);
    observed_pods::resolve(file, &workloads, model, errors);
    container_history::resolve(file, &with_autoscalers, model);
    software::resolve(&with_autoscalers, model, errors);
}

/// Stores container CPU limits in `model.objects` when the plan cannot hold them. Call this function after the traffic
/// has been added to the model.
pub(super) fn store_cpu_limits(file: &Fields, model: &mut Model, errors: &Errors) {
    if model.uses_cpu() {
        workload_tables(file, model, errors).iter().for_each(|table| cpu::store_cpu_limit(table, model));
    }
}

/// An entry of `deployments`, `jobs` or `daemon_sets`.
pub(super) struct WorkloadTable<'f> {
    pub fields: &'f Fields,
    /// The scenario key of the list that contains this entry, such as `deployments`.
    pub list_key: &'static str,
    /// The namespace of the entry's pods.
    pub namespace: &'f str,
    /// The full names (usually `NAMESPACE/NAME`) of the simulated workloads that this entry creates. A CronJob has one
    /// name for each Job that is due during the run. A suspended Job has none, and any other entry has one.
    pub full_names: Vec<String>,
    /// The index of the workload in `model.deployments` that has the entry's namespace and name.
    pub deployment_index: Option<usize>,
    /// The entry's source position, such as `web.yaml:12`.
    pub source_position: String,
}

impl WorkloadTable<'_> {
    /// Applies `change` to the `Workload` object of each workload that comes from this entry. An object that has only
    /// default values is not stored.
    pub fn update_workloads(&self, model: &mut Model, mut change: impl FnMut(&mut Workload)) {
        for name in &self.full_names {
            let mut workload = model.objects.workloads.remove(name).unwrap_or_default();
            change(&mut workload);
            workload.source.clear();
            if workload != Workload::default() {
                workload.source.clone_from(&self.source_position);
                model.objects.workloads.insert(name.clone(), workload);
            }
        }
    }
}

fn workload_tables<'f>(file: &'f Fields, model: &Model, errors: &Errors) -> Vec<WorkloadTable<'f>> {
    let planned: SortedSet<String> = (0..model.workload_count()).map(|index| model.workload_full_name(index)).collect();
    let (index, mut tables) = (DeploymentIndex::of(&model.deployments), Vec::new());
    for list in ["deployments", "jobs", "daemon_sets"] {
        for fields in file.tables(list).into_iter().flatten() {
            let Some(name) = fields.text("name") else { continue };
            let namespace = fields.text("namespace").map_or("kube-system", String::as_str);
            let full_name = if list == "daemon_sets" { name.clone() } else { format!("{namespace}/{name}") };
            let full_names = if planned.contains(&full_name) {
                vec![full_name]
            } else {
                (1..).map(|number| format!("{full_name}-{number}")).take_while(|job| planned.contains(job)).collect()
            };
            tables.push(WorkloadTable {
                fields,
                list_key: list,
                namespace,
                full_names,
                deployment_index: index.find(namespace, name),
                source_position: errors.format_position(fields.line),
            });
        }
    }
    tables
}

/// Reads a pod selector from the keys `selector`, `selector_expressions` and `namespaces`.
///
/// If the `namespaces` key is absent, the selector matches only pods in `namespace`. If both `selector` and
/// `selector_expressions` are absent, the selector matches no pods, like a null label selector in Kubernetes.
pub(super) fn read_pod_selector(fields: &Fields, namespace: &str, errors: &mut Errors) -> PodSelector {
    if !fields.has("selector") && !fields.has("selector_expressions") {
        return PodSelector::Nothing;
    }
    let namespaces = match fields.texts("namespaces") {
        None => Some(vec![namespace.to_owned()]),
        Some(names) if names.iter().any(|name| name.text == "*") => None,
        Some(names) => Some(names.iter().map(|name| name.text.clone()).collect()),
    };
    PodSelector::Labels { namespaces, requirements: read_label_requirements(fields, errors) }
}

/// Reads `selector` and `selector_expressions`.
fn read_label_requirements(fields: &Fields, errors: &mut Errors) -> Vec<NodeRequirement> {
    let labels = string_map_of(fields, "selector").into_iter();
    let exact = labels.map(|(key, value)| NodeRequirement { key, operator: Operator::In, values: vec![value] });
    exact.chain(read_requirement_list(fields, "selector_expressions", errors)).collect()
}
