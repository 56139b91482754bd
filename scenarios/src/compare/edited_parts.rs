//! Says which object each edit is about, and when it can matter. Only the keys that are known to have a narrow effect
//! are listed, so a new key or table gets the widest one.

use super::edits::{self, Edit};
use super::{Comparison, with_namespace};
use crate::tables::object_references::ReferenceKind;
use sim_kernel::SortedSet;

pub(super) const ROLLOUT_KEYS: &str = "max_surge max_unavailable strategy progress_deadline paused partition canary_steps keep_stable \
    preview_replicas promotion_delay scale_down_delay";
pub(super) const EVICTION_KEYS: &str = "pdb_min_available pdb_max_unavailable pdb_unhealthy_pod_eviction_policy do_not_disrupt \
    do_not_disrupt_for safe_to_evict safe_to_evict_on_completion local_storage";
pub(super) const SHUTDOWN_KEYS: &str = "pre_stop pre_stop_script ends_after on_sigterm";
/// The keys that only say when and where the pods of a Job run, and how large they are.
const JOB_DEMAND_KEYS: &str = "schedule created suspend starting_deadline concurrency_policy ttl completions parallelism cpu \
    memory cpu_limit memory_limit containers init_containers init_requests image registry image_pull_policy node_selector \
    node_affinity node_affinity_terms preferred_nodes preferred_node_terms tolerations";

/// The object of an edit. Names have the form `namespace/name`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum EditedObject {
    /// A Deployment, StatefulSet, Job or CronJob.
    Workload(String),
    /// A PodDisruptionBudget, by its name alone.
    Budget(String),
    /// A PersistentVolumeClaim.
    Claim(String),
    /// Something that all workloads may depend on.
    Cluster,
}

/// The situations in which an edit can matter, in addition to normal operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum EditEffect {
    /// None, as long as the nodes have enough capacity.
    Demand,
    /// The workload's own rollouts.
    Rollouts,
    /// Drains of its nodes.
    Evictions,
    /// Rollouts and drains.
    Shutdown,
    /// Any loss of its pods.
    PodLoss,
    /// Also any failure on the path of its requests.
    Requests,
}

pub(super) fn is_among(key: &str, keys: &str) -> bool {
    keys.split_whitespace().any(|known| known == key)
}

impl Comparison {
    /// Returns the objects that the change edits, each with the effects of its edits.
    pub fn edited_parts(&self) -> Vec<(EditedObject, EditEffect)> {
        let parts: SortedSet<_> = self.edits().flat_map(|edit| self.parts_of(edit)).collect();
        parts.into_iter().collect()
    }

    fn parts_of(&self, edit: &Edit) -> Vec<(EditedObject, EditEffect)> {
        let workload = |id: &str, effect| vec![(EditedObject::Workload(with_namespace(id)), effect)];
        let cluster = vec![(EditedObject::Cluster, EditEffect::Requests)];
        match edit.path_segments()[..] {
            ["deployments", id, key, ..] if is_among(key, ROLLOUT_KEYS) => workload(id, EditEffect::Rollouts),
            ["deployments", id, key, ..] if is_among(key, EVICTION_KEYS) => workload(id, EditEffect::Evictions),
            ["deployments", id, key, ..] if is_among(key, SHUTDOWN_KEYS) => workload(id, EditEffect::Shutdown),
            ["deployments", id, ..] => workload(id, EditEffect::PodLoss),
            ["jobs", id, key, ..] if is_among(key, JOB_DEMAND_KEYS) => workload(id, EditEffect::Demand),
            ["jobs", id] if edit.after.is_empty() => workload(id, EditEffect::Demand),
            ["jobs", id, ..] => workload(id, EditEffect::Evictions),
            ["disruption_budgets", id, ..] => {
                vec![(EditedObject::Budget(bare_name(id).to_owned()), EditEffect::Evictions)]
            }
            ["network", "ports", ..] | ["load_balancers", _, "rules"] => Vec::new(),
            ["volume_claims", id, ..] => vec![(EditedObject::Claim(with_namespace(id)), EditEffect::PodLoss)],
            ["webhooks", _, "releases"] => {
                edit.added_or_removed_strings().into_iter().flat_map(|id| workload(id, EditEffect::PodLoss)).collect()
            }
            ["services" | "load_balancers" | "routes" | "calls", _, ..] => match self.workloads_named_by(edit) {
                names if names.is_empty() => cluster,
                names => names.iter().flat_map(|id| workload(id, EditEffect::Requests)).collect(),
            },
            _ => cluster,
        }
    }

    /// Returns the workloads that an edited list item names, directly or through a Service. A route's proxy is left
    /// out, because the route does not change it. A name without a namespace matches in all namespaces.
    fn workloads_named_by(&self, edit: &Edit) -> SortedSet<String> {
        let trees = self.scenario_trees.iter().flat_map(|trees| [&trees.before, &trees.after]);
        let mut names = SortedSet::new();
        for item in trees.filter_map(|tree| edits::get_at_path(tree, &edit.path[..2])) {
            let entries = item.entries().iter().filter(|it| !["proxy", "namespace", "selector"].contains(&&*it.key));
            entries.for_each(|entry| edits::collect_strings(&entry.item, &mut names));
        }
        let is_named = |id: &str| names.contains(&id) || names.contains(&bare_name(id));
        let mut workloads = SortedSet::new();
        for side in self.before.iter().chain(&self.after) {
            let ids = side.tables.list("deployments").unwrap_or_default().iter().filter_map(edits::list_item_id);
            workloads.extend(ids.map(|id| with_namespace(&id)).filter(|id| is_named(id)));
            for selection in side.references.all.iter().filter(|it| it.kind == ReferenceKind::Selection) {
                if selection.problem.is_none() && selection.source.strip_prefix("Service ").is_some_and(is_named) {
                    workloads.extend(selection.target.split_once(' ').map(|(_, id)| id.to_owned()));
                }
            }
        }
        workloads
    }
}

fn bare_name(id: &str) -> &str {
    id.rsplit('/').next().unwrap_or(id)
}
