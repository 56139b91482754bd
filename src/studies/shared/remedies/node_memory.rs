//! The remedy for pods that use up their node's memory: a request and a limit that a node can honor.
//!
//! `advise` tests a request and a limit of 1.25 times the highest known usage. If no node has that much, the same
//! change makes the nodes larger. Without a known usage, the change is only a question.

use super::capacity::{larger_instance_type, usable_capacity_per_node};
use super::containers::{MEMORY_HEADROOM, MEMORY_STEP_MIB};
use super::demand::round_up;
use super::scenario_queries::leaks_memory;
use super::target::Workload;
use super::{Caution, Edit, Effort, RemedyKind, Trait};
use sim_eks::Model;
use sim_eks::plan::NodeGroup;

pub(super) const MEMORY_REQUEST_AND_LIMIT: RemedyKind = RemedyKind {
    title: "set a memory request and limit for",
    traits: &[Trait::RaisesRequests],
    effort: Effort::Setting,
    drawback: "Fewer pods fit on a node, and the container is OOM-killed whenever it reaches the limit",
    compute_edits: |target| target.all_workloads().filter_map(request_and_limit).collect(),
};

/// Confines a leaking workload to memory that the scheduler sets aside for it. If no node has that much, the edit also
/// makes the nodes larger, and there is no edit if no instance type of their family is large enough.
fn request_and_limit(workload: Workload<'_>) -> Option<Edit> {
    let (model, memory) = (workload.model, workload.control.memory);
    if !leaks_memory(model, workload.index) {
        return None;
    }
    let room = workload.eligible_node_groups().map(|group| room_mib(model, group)).max().unwrap_or(u64::MAX);
    let measured = model.objects.measured.workloads.get(&workload.full_name()).and_then(|it| it.memory_mib.highest());
    let peak = workload.peak_memory_mib().max(measured.unwrap_or(0.0).ceil() as u64).max(MEMORY_STEP_MIB);
    let needed = round_up(peak as f64 * MEMORY_HEADROOM, MEMORY_STEP_MIB).max(workload.requests.memory_mib);
    let limit = needed.max(memory.limit_mib.filter(|limit| *limit <= room).unwrap_or(0));
    // Without a stated usage, a pod is simulated as using its request, so a larger one would raise the usage too.
    let request = if memory.used_mib.is_some() { limit } else { peak };
    if memory.limit_mib == Some(limit) && request <= workload.requests.memory_mib {
        return None;
    }
    let is_usage_known = memory.used_mib.is_some() || workload.peak_memory_mib() > workload.requests.memory_mib;
    let edit = workload.edit([format!("memory={request}Mi"), format!("memory_limit={limit}Mi")]);
    let edit = edit.with_caution_if(!is_usage_known, Caution::UnknownMemoryUsage, workload);
    let sizes = if request == limit { format!("{limit}Mi") } else { format!("{request}Mi and {limit}Mi") };
    if limit <= room {
        return Some(edit.with_display_value(sizes));
    }
    let groups = workload.eligible_node_groups().filter(|group| group.pool.is_none());
    let group = groups.max_by_key(|group| room_mib(model, group))?;
    let (instance_type, larger) = larger_instance_type(group, limit as f64 / room_mib(model, group) as f64)?;
    let value = format!("{sizes}, which no node can hold until {} is replaced with {instance_type}", group.name);
    Some(edit.followed_by(larger).with_display_value(value))
}

/// Returns the memory that one node of `group` has for workloads, in MiB. A NodePool can launch its largest type.
fn room_mib(model: &Model, group: &NodeGroup) -> u64 {
    let preferred = group.preferred().allocatable.memory_mib;
    let launchable = group.offerings.iter().filter(|_| group.pool.is_some());
    let largest = launchable.map(|offering| offering.allocatable.memory_mib).fold(preferred, u64::max);
    usable_capacity_per_node(model, group)[1] as u64 + (largest - preferred)
}
