//! The state of the taint eviction controller: the NoExecute taints that nodes get during a run, the tolerations of
//! each workload, and the time at which each pod is due for deletion. Follows
//! `pkg/controller/tainteviction/taint_eviction.go`.
//!
//! # Deadlines of taint-based eviction
//!
//! The taint eviction controller deletes pods from nodes with `NoExecute` taints, whether Kubernetes set them
//! (`not-ready`, `unreachable`, `out-of-service`) or you did. For each taint, it uses the first matching toleration. A
//! pod without one is deleted immediately.
//!
//! Otherwise, the shortest `tolerationSeconds` applies, counted from when the taint was added, the pod was bound or the
//! run started. A later taint does not change that deadline. Removing the taints cancels the deletion. A new
//! kube-controller-manager leader restarts all timers.

use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::scheduler::framework::is_tolerated;
use crate::engine::scheduler::state::Scheduler;
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::model::Model;
use crate::plan::{Taint, TaintEffect, Toleration};
use crate::spec::Spec;
use sim_kernel::{SimDuration, SimTime};
use std::collections::BTreeMap;
use std::sync::Arc;

pub(super) const NOT_READY_TAINT_KEY: &str = "node.kubernetes.io/not-ready";
pub(super) const UNREACHABLE_TAINT_KEY: &str = "node.kubernetes.io/unreachable";
pub(super) const OUT_OF_SERVICE_TAINT_KEY: &str = "node.kubernetes.io/out-of-service";

/// A toleration and its `tolerationSeconds`. The duration is `None` if the toleration has no time limit.
type PodToleration = (Toleration, Option<SimDuration>);

/// The origin of a taint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TaintOrigin {
    BuiltIn,
    /// A taint that was set with kubectl. Holds the timeline event that set the taint.
    Custom(Cause),
}

/// The timer of a scheduled pod deletion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct EvictionTimer {
    created_at: SimTime,
    fires_at: SimTime,
}

/// The taint eviction controller.
#[derive(Clone, Debug)]
pub(crate) struct TaintEviction {
    /// The tolerations of each workload, in the order in which they are matched.
    tolerations: Arc<[Vec<PodToleration>]>,
    /// The NoExecute taints that were added to nodes during the run.
    added_taints_by_node: BTreeMap<NodeId, Vec<(Taint, TaintOrigin)>>,
    eviction_timers: BTreeMap<(NodeId, PodId), EvictionTimer>,
}

impl TaintEviction {
    pub(super) fn new(model: &Model) -> Self {
        let tolerations = Spec::of(model).workloads().map(|workload| workload.tolerations_after_admission()).collect();
        TaintEviction { tolerations, added_taints_by_node: BTreeMap::new(), eviction_timers: BTreeMap::new() }
    }

    /// Adds a custom NoExecute taint, and ignores other effects. A taint that is added twice must be removed twice.
    pub(super) fn add_custom_taint(&mut self, node: NodeId, taint: Taint, cause: Cause) {
        if taint.effect == TaintEffect::NoExecute {
            self.added_taints_by_node.entry(node).or_default().push((taint, TaintOrigin::Custom(cause)));
        }
    }

    pub(super) fn add_built_in_taint(&mut self, node: NodeId, key: &str) {
        self.added_taints_by_node.entry(node).or_default().push((built_in_taint(key), TaintOrigin::BuiltIn));
    }

    pub(super) fn remove_custom_taint(&mut self, node: NodeId, taint: &Taint) {
        let Some(taints) = self.added_taints_by_node.get_mut(&node) else { return };
        if let Some(at) =
            taints.iter().position(|(existing, origin)| existing == taint && *origin != TaintOrigin::BuiltIn)
        {
            taints.remove(at);
        }
    }

    /// Removes a taint that Kubernetes itself has set, but not a custom one with the same key.
    pub(super) fn remove_built_in_taint(&mut self, node: NodeId, key: &str) {
        if let Some(taints) = self.added_taints_by_node.get_mut(&node) {
            taints.retain(|(taint, origin)| taint.key != key || *origin != TaintOrigin::BuiltIn);
        }
    }

    /// Returns the taints that were added to a node during the run.
    fn added_taints(&self, node: NodeId) -> impl Iterator<Item = &Taint> {
        self.added_taints_by_node.get(&node).into_iter().flatten().map(|(taint, _)| taint)
    }

    /// Returns the timeline event that set a node's latest custom taint.
    pub(super) fn latest_custom_taint_cause(&self, node: NodeId) -> Cause {
        self.added_taints_by_node.get(&node)?.iter().rev().find_map(|(_, origin)| match origin {
            TaintOrigin::Custom(cause) => *cause,
            TaintOrigin::BuiltIn => None,
        })
    }

    /// Returns how long a workload's pods stay on a node with these taints, or `None` if they are never evicted.
    pub(super) fn time_until_eviction(&self, workload: WorkloadId, taints: &[Taint]) -> Option<SimDuration> {
        min_toleration_time(&self.tolerations[workload.index()], taints)
    }

    /// Returns the shortest and the longest `tolerationSeconds` among all workloads, for the built-in taint `key`.
    /// Workloads that tolerate the taint forever are ignored.
    fn toleration_seconds_range(&self, key: &str) -> Option<(SimDuration, SimDuration)> {
        let taints = [built_in_taint(key)];
        let workloads = (0..self.tolerations.len() as u32).map(WorkloadId);
        let durations = workloads.filter_map(|workload| self.time_until_eviction(workload, &taints));
        durations.clone().min().zip(durations.max())
    }

    /// Schedules the deletion of a pod for `at`, and returns whether a new deadline was set. As in upstream, a pod that
    /// got a deadline before `now` keeps it, even if the pod tolerates a newer taint for a shorter time.
    pub(super) fn schedule_eviction(&mut self, now: SimTime, node: NodeId, pod: PodId, at: SimTime) -> bool {
        let timer = EvictionTimer { created_at: now, fires_at: at };
        let is_new =
            self.eviction_timers.get(&(node, pod)).is_none_or(|earlier| earlier.created_at == now && *earlier != timer);
        if is_new {
            self.eviction_timers.insert((node, pod), timer);
        }
        is_new
    }

    pub(super) fn cancel_eviction(&mut self, node: NodeId, pod: PodId) {
        self.eviction_timers.remove(&(node, pod));
    }

    /// Cancels the scheduled deletions of all pods on a node.
    pub(super) fn cancel_evictions_on_node(&mut self, node: NodeId) {
        while let Some((&key, _)) = self.eviction_timers.range((node, PodId(0))..=(node, PodId(u32::MAX))).next() {
            self.eviction_timers.remove(&key);
        }
    }

    /// Removes and returns the pods of a node whose deletion is due.
    pub(super) fn take_pods_due_for_eviction(&mut self, now: SimTime, node: NodeId) -> Vec<PodId> {
        let on_node = self.eviction_timers.range((node, PodId(0))..=(node, PodId(u32::MAX)));
        let pods: Vec<PodId> = on_node.filter(|(_, timer)| timer.fires_at <= now).map(|((_, pod), _)| *pod).collect();
        for &pod in &pods {
            self.cancel_eviction(node, pod);
        }
        pods
    }

    /// Returns all NoExecute taints of a node: those of its node group, those imported from a cluster dump, and those
    /// added during the run.
    pub(super) fn no_execute_taints(
        &self,
        model: &Model,
        cluster: &ClusterState,
        scheduler: &Scheduler,
        node: NodeId,
    ) -> Vec<Taint> {
        let group = model.cluster.node_groups.get(cluster.nodes[node.index()].group.index());
        let group_taints = group.into_iter().flat_map(|group| &group.taints);
        let imported_taints =
            scheduler.index_in_cluster_dump(node).into_iter().flat_map(|index| &model.objects.nodes[index].taints);
        let all = group_taints.chain(imported_taints).chain(self.added_taints(node));
        all.filter(|taint| taint.effect == TaintEffect::NoExecute).cloned().collect()
    }

    /// Returns a phrase for the timeline that says when pods are evicted after the built-in taint `key` is set. An
    /// example is "its pods are evicted after 5m". If the workloads' tolerations differ, the phrase gives a range.
    pub(super) fn describe_eviction_delay(&self, key: &str) -> String {
        match self.toleration_seconds_range(key) {
            Some((shortest, longest)) if shortest == longest => format!("its pods are evicted after {shortest}"),
            Some((shortest, longest)) => format!("its pods are evicted after {shortest} to {longest}"),
            None => "its pods tolerate the taint and are not evicted".to_owned(),
        }
    }
}

impl Model {
    /// Returns how long a workload's pods stay on a node that has the unreachable taint, or `None` if they are never
    /// evicted. `workload` is the workload's index.
    pub fn unreachable_toleration(&self, workload: usize) -> Option<SimDuration> {
        min_toleration_time(
            &Spec::of(self).workload(workload).tolerations_after_admission(),
            &[built_in_taint(UNREACHABLE_TAINT_KEY)],
        )
    }
}

/// Returns how long a pod with `tolerations` may stay on a node with `taints`, or `None` if there is no limit.
///
/// Each taint is matched with the first toleration that fits (`GetMatchingTolerations`). The shortest time among those
/// tolerations applies (`getMinTolerationTime`).
fn min_toleration_time(tolerations: &[PodToleration], taints: &[Taint]) -> Option<SimDuration> {
    let duration = |taint: &Taint| {
        let first = tolerations.iter().find(|(toleration, _)| is_tolerated(taint, std::slice::from_ref(toleration)));
        first.map_or(Some(SimDuration::ZERO), |(_, duration)| *duration)
    };
    taints.iter().filter_map(duration).min()
}

/// Returns the built-in NoExecute taint with this key.
fn built_in_taint(key: &str) -> Taint {
    let value = if key == OUT_OF_SERVICE_TAINT_KEY { "nodeshutdown" } else { "" };
    Taint { key: key.to_owned(), value: value.to_owned(), effect: TaintEffect::NoExecute }
}
