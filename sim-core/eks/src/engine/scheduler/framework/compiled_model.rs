//! The pod templates and node classes of a model, which are compiled once and shared.
//!
//! The runs of a model, and models that differ only in their faults and changes, share both. Models that differ in
//! replicas, probes or budgets, as most remedies do, have their own templates but share the node classes.

use super::node_classes::{NodeClasses, NodeQuery};
use super::pod_templates::{self, CompiledTemplate};
use super::selector_counts::SelectorCounts;
use crate::model::Model;
use crate::objects::Objects;
use crate::plan::{Modes, Plan, PodTrace};
use sim_kernel::SimDuration;
use std::sync::{Arc, OnceLock};

/// The first revision of every workload's template, and the selector counts and node classes that they refer to.
pub(in crate::engine::scheduler) struct CompiledModel {
    /// The part of the model that was compiled.
    source: Model,
    query: NodeQuery,
    pub(super) templates: Vec<CompiledTemplate>,
    pub(super) selector_counts: Vec<SelectorCounts>,
    pub(super) classes: Arc<NodeClasses>,
    /// The result of `unschedulable::fitting_groups`.
    pub(in crate::engine::scheduler) fitting_groups: OnceLock<Vec<Vec<usize>>>,
}

impl CompiledModel {
    pub(in crate::engine::scheduler) fn of(model: &Model) -> Arc<CompiledModel> {
        let is_current =
            |known: &Self| has_same_workloads(&known.source, model) && has_same_nodes(&known.source, model);
        model.memo.get_or_compute(is_current, |others| {
            // Compiling the copy instead of the model ensures that nothing is read that `is_current` does not compare.
            let source = nodes_and_workloads_of(model);
            let (templates, selector_counts, query) = pod_templates::compile(&source);
            let similar = others.iter().find(|other| other.query == query && has_same_nodes(&other.source, &source));
            let classes = similar.map_or_else(|| Arc::new(NodeClasses::new(&source, &query)), |it| it.classes.clone());
            CompiledModel { source, query, templates, selector_counts, classes, fitting_groups: OnceLock::new() }
        })
    }
}

/// Returns whether the models can launch the same nodes at the same prices, and start with the same observed nodes.
fn has_same_nodes(a: &Model, b: &Model) -> bool {
    a.has_auto_mode() == b.has_auto_mode()
        && a.parameters.cost == b.parameters.cost
        && a.parameters.volumes == b.parameters.volumes
        && a.objects.node_autoscaling == b.objects.node_autoscaling
        && a.objects.nodes == b.objects.nodes
        && a.cluster == b.cluster
}

fn has_same_workloads(a: &Model, b: &Model) -> bool {
    let first_trace_template = |model: &Model| model.pod_trace.as_ref().map(|trace| trace.first_shape);
    a.autoscaler == b.autoscaler
        && first_trace_template(a) == first_trace_template(b)
        && a.parameters == b.parameters
        && a.deployments == b.deployments
        && a.objects.workloads == b.objects.workloads
}

/// Returns a model with only the parts that [`has_same_nodes`] and [`has_same_workloads`] compare.
fn nodes_and_workloads_of(model: &Model) -> Model {
    let without_rows = |trace: &PodTrace| PodTrace { file: String::new(), rows: Vec::new(), ..*trace };
    let plan = Plan {
        cluster: model.cluster.clone(),
        deployments: model.deployments.clone(),
        autoscaler: model.autoscaler.clone(),
        parameters: model.parameters.clone(),
        scenario: String::new(),
        title: String::new(),
        question: String::new(),
        duration: SimDuration::ZERO,
        warm_up: SimDuration::ZERO,
        replications: 0,
        creation: None,
        pod_trace: model.pod_trace.as_ref().map(without_rows),
        churn: 0.0,
        clients: Vec::new(),
        workloads: Vec::new(),
        webhooks: Vec::new(),
        capacity_buffers: Vec::new(),
        traffic: Default::default(),
        steps: Vec::new(),
        stop_conditions: Vec::new(),
        objectives: Vec::new(),
        settings: Vec::new(),
        notes: Vec::new(),
        base: String::new(),
        variants: Vec::new(),
        modes: Modes::default(),
    };
    let objects = Objects {
        workloads: model.objects.workloads.clone(),
        nodes: model.objects.nodes.clone(),
        node_autoscaling: model.objects.node_autoscaling.clone(),
        ..Objects::default()
    };
    Model::new(plan, objects)
}
