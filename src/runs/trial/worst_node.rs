//! Looks for a node whose failure is worse than that of the most exposed one, which the engine takes.
//!
//! The placement does not show everything: a StatefulSet's pod is not replaced while its node is silent, and the pods that are
//! left may be overloaded. So the node of each workload that could fare worse gets one run, and a full trial if that run shows harm.

use super::{RunOutcomes, Task, Trial};
use crate::RunOptions;
use crate::runs::placement::{Drawer, Placement};
use crate::runs::run_source::models_per_fault_zone;
use sim_eks::record::DetailedRecord;
use sim_eks::run::nodes_hit_by;
use sim_eks::spec::{ServiceGraph, Spec};
use sim_eks::{Model, ModelRun};
use sim_kernel::{SortedMap, SortedSet};
use sim_study::{StudyError, VerdictStatus, recorded, worst_verdict};
use std::sync::Arc;

/// A replication, and the ID of one of its nodes.
type Node = (u32, u32);

impl Task {
    /// Returns the results for another node if their verdict is worse than that of `most_exposed`.
    pub fn worse_node(
        &self,
        most_exposed: &Trial,
        options: &RunOptions<'_>,
        threads: usize,
    ) -> Result<Option<Trial>, StudyError> {
        let objects = &self.plan.objects;
        let is_open =
            self.draws_placements && !objects.worst_node_faults.is_empty() && objects.workload_on_worst_node.is_none();
        let Some(mut verdict) = most_exposed.verdict.filter(|_| is_open) else { return Ok(None) };
        let mut worse = None;
        let candidates = if verdict == VerdictStatus::Missed { Vec::new() } else { self.other_nodes()? };
        for (replication, workloads) in candidates {
            if !self.shows_harm(&self.with_node_of(workloads[0]), replication, options)? {
                continue;
            }
            for workload in workloads {
                let trial =
                    Task { plan: self.with_node_of(workload), ..self.clone() }.run_as_planned(options, threads)?;
                if let Some(new) = worst_verdict(trial.verdict.into_iter().chain([verdict])).filter(|it| *it != verdict)
                {
                    (verdict, worse) = (new, Some(trial));
                }
                if verdict == VerdictStatus::Missed {
                    return Ok(worse);
                }
            }
        }
        Ok(worse)
    }

    fn with_node_of(&self, workload: usize) -> Arc<Model> {
        Arc::new(with_node_of(&self.plan, Some(workload)))
    }

    /// Returns the workloads to try, grouped by the node that they share in a replication.
    fn other_nodes(&self) -> Result<Vec<(u32, Vec<usize>)>, StudyError> {
        let (model, spec) = (&self.plan, Spec::of(&self.plan));
        let first = spec.steps().nth(model.objects.worst_node_faults[0]).expect("the fault is a step");
        let (drawer, graph) = (Drawer::new(model, self.seed, first.start_time())?, ServiceGraph::of(model));
        let (mut found, mut spared, mut groups) = (SortedMap::<usize, Node>::new(), SortedSet::new(), SortedSet::new());
        for replication in 0..drawer.first_count {
            let run = drawer.start(replication)?;
            let (placement, hit) = (Placement::of(&run, model), nodes_hit_by(&run, model));
            for service in graph.services().iter().filter(|it| it.is_judged) {
                let Some(pod) = placement.busiest_node_of(service) else { continue };
                let (workload, node) = (spec.workload(pod.workload), (replication, pod.node));
                spared.extend((!hit.contains(&pod.node)).then_some(pod.workload));
                let is_at_risk = placement.pods.puts_at_risk(service, &|other| other.node == pod.node);
                let is_hard_to_replace = workload.is_stateful_set() || workload.has_zonal_volume();
                let has_traffic = model.traffic.servers.iter().any(|server| server.deployment == pod.workload);
                let is_in_new_group = groups.insert(pod.node_group) && groups.len() > 1;
                let is_suspect = is_hard_to_replace || has_traffic || is_in_new_group;
                // A placement that puts the service at risk is the better one to try.
                if is_at_risk || is_suspect && !found.contains_key(&pod.workload) {
                    found.insert(pod.workload, node);
                }
            }
        }
        let mut by_node = SortedMap::<Node, Vec<usize>>::new();
        for (workload, node) in found.into_iter().filter(|(workload, _)| spared.contains(workload)) {
            by_node.entry(node).or_default().push(workload);
        }
        let mut nodes =
            Vec::from_iter(by_node.into_iter().map(|((replication, _), workloads)| (replication, workloads)));
        let mut names = SortedSet::new();
        for work in spec.workloads().filter(|it| it.cannot_retry() && names.insert(it.declared_name())) {
            nodes.push((0, vec![work.index()]));
        }
        Ok(nodes)
    }

    fn shows_harm(&self, model: &Arc<Model>, replication: u32, options: &RunOptions<'_>) -> Result<bool, StudyError> {
        for model in models_per_fault_zone(model, self.metric_collection) {
            let record = recorded::<ModelRun>((&model, self.seed), replication, None, options.stop)?;
            if misses_objective(&model, &record)
                || RunOutcomes::of(&record, model.end()).iter().any(|(_, it)| it.is_near_limit())
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Returns the model whose faults on the worst node hit that of `workload`.
pub(crate) fn with_node_of(model: &Model, workload: Option<usize>) -> Model {
    let mut model = model.clone();
    model.objects.workload_on_worst_node = workload;
    model
}

fn misses_objective(model: &Model, record: &DetailedRecord) -> bool {
    for objective in model.objectives.iter().filter(|it| it.decides()) {
        let value = record.measures.iter().find(|it| it.name == objective.measure).and_then(|it| it.value);
        if value.is_some_and(|value| !objective.keeps(value)) || record.unfinished.contains(&objective.measure) {
            return true;
        }
    }
    false
}
