//! One scheduling cycle: the search for a feasible node, the preemption dry runs if no node is feasible, and the
//! nomination of a node for the preempting pod.
//!
//! Dry runs use the scheduler's own filters. One detail differs from upstream. Here, a nominated pod always counts in
//! the topology domains of its nominated node. Upstream counts the pod only while it filters that node.

use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::{Owner, PodObjectState};
use crate::engine::cluster::pod_table::Pods;
use crate::engine::controllers::budget_view::BudgetView;
use crate::engine::controllers::daemon_set_view::DaemonSetView;
use crate::engine::controllers::state::Controllers;
use crate::engine::faults::state::Faults;
use crate::engine::metrics::Metrics;
use crate::engine::scheduler::framework::{Placement, PodKey, SearchResult};
use crate::engine::scheduler::preemption::{Candidate, DryRun, PotentialVictim, PreemptionSearch, covers};
use crate::engine::scheduler::state::{Nomination, Scheduler};
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::model::Model;
use crate::plan::ZoneId;
use sim_kernel::{RunKey, SimDuration, StreamId};
use std::collections::BTreeMap;

const CYCLE_TIME_STREAM: StreamId = StreamId::new("scheduler/cycle");
const TIE_BREAK_STREAM: StreamId = StreamId::new("scheduler/tie");
const PREEMPTION_OFFSET_STREAM: StreamId = StreamId::new("scheduler/preemption");

/// A preemption dry run for one pod on one node, which uses the scheduler's filters.
struct NodeDryRun<'a> {
    placement: &'a mut Placement,
    pods: &'a Pods,
    pod: PodKey,
    volume_zone: Option<ZoneId>,
    node: NodeId,
}

impl DryRun for NodeDryRun<'_> {
    fn add_or_remove_pod(&mut self, victim: &PotentialVictim, delta: i32) {
        let victim = &self.pods[victim.pod.index()];
        if victim.object() == PodObjectState::Terminating {
            self.placement.assume_terminating(PodKey::of(victim), self.node, delta);
        } else {
            self.placement.assume(PodKey::of(victim), self.node, delta);
        }
    }

    fn fits(&self) -> bool {
        self.placement.passes_filters(self.pod, self.volume_zone, self.node)
    }
}

/// The state that the scheduler's decisions read and change.
pub(crate) struct SchedulerContext<'a> {
    pub(super) model: &'a Model,
    pub(super) key: RunKey,
    pub(super) cluster: &'a mut ClusterState,
    pub(super) scheduler: &'a mut Scheduler,
    pub(super) controllers: &'a Controllers,
    pub(super) metrics: &'a Metrics,
    pub(super) faults: &'a Faults,
}

impl SchedulerContext<'_> {
    /// Runs the scheduling cycle of a pod, stores its result, and returns its duration.
    pub(super) fn run_cycle(&mut self, pod: PodId) -> SimDuration {
        self.scheduler.cache.refresh_system_taints(&self.cluster.nodes);
        let (result, dry_run_time) = self.with_lower_priority_nominations_released(pod, |context| {
            let result = context.find_node(pod);
            let (candidate, dry_run_time) = match result.node {
                Some(_) => (None, SimDuration::ZERO),
                None => context.find_preemption_candidate(pod),
            };
            context.scheduler.preemption_candidate = candidate;
            (result, dry_run_time)
        });
        self.scheduler.cycle_result = result;
        self.draw_cycle_duration(pod, result) + dry_run_time
    }

    /// Searches for a node for a pod. The pod's nominated node is tried first. A DaemonSet pod can run only on the node
    /// that it was created for.
    fn find_node(&mut self, pod: PodId) -> SearchResult {
        let state = &self.cluster.pods[pod.index()];
        let (key, volume_zone) = (PodKey::of(state), self.cluster.volumes.zone_of(pod));
        if let Owner::DaemonSet(node) = state.owner() {
            let daemon_sets = DaemonSetView { model: self.model, cluster: self.cluster, scheduler: self.scheduler };
            return match daemon_sets.should_run_on_node(state.deployment, node) {
                true => self.scheduler.cache.search_on(state.deployment, node),
                false => SearchResult { node: None, filtered: 1, scored: 0 },
            };
        }
        let nominated = self.nomination_of(pod).map(|nomination| nomination.node);
        if let Some(node) = nominated.filter(|node| self.scheduler.cache.passes_filters(key, volume_zone, *node)) {
            return SearchResult { node: Some(node), filtered: 1, scored: 0 };
        }
        let tie = self.key.draw(TIE_BREAK_STREAM, state.entity(), 0).next_u64();
        self.scheduler.cache.select_node(key, volume_zone, tie)
    }

    /// Draws the duration of a cycle: a cost per pod, plus a cost for each node that is filtered, scored or rejected.
    fn draw_cycle_duration(&mut self, pod: PodId, result: SearchResult) -> SimDuration {
        let state = &mut self.cluster.pods[pod.index()];
        let mut draw = self.key.draw(CYCLE_TIME_STREAM, state.entity(), state.next_draw());
        let scheduler = &self.model.parameters.scheduler;
        let (filtered, scored) = (u64::from(result.filtered), u64::from(result.scored));
        let rejected = filtered.saturating_sub(scored.max(u64::from(result.node.is_some())));
        let per_node_time =
            scheduler.filter_time * filtered + scheduler.reject_time * rejected + scheduler.score_time * scored;
        scheduler.cycle_time.duration(&mut draw) + per_node_time / scheduler.parallelism
    }

    fn priority_of(&self, pod: PodId) -> i32 {
        self.faults.pod_priority(self.model, &self.cluster.pods[pod.index()])
    }

    /// Runs `cycle` without the resource reservations of `pod` itself and of lower-priority nominated pods. Restores
    /// those reservations afterwards.
    fn with_lower_priority_nominations_released<T>(&mut self, pod: PodId, cycle: impl FnOnce(&mut Self) -> T) -> T {
        if self.scheduler.nominations.is_empty() {
            return cycle(self);
        }
        let priority = self.priority_of(pod);
        let is_released = |other: &Nomination| other.pod == pod || other.priority < priority;
        self.adjust_nominated_reservations(-1, is_released);
        let result = cycle(self);
        self.adjust_nominated_reservations(1, is_released);
        result
    }

    /// Reserves (`delta` = 1) or releases (`delta` = -1) the resources of the selected pods on their nominated nodes.
    fn adjust_nominated_reservations(&mut self, delta: i32, is_selected: impl Fn(&Nomination) -> bool) {
        for nomination in self.scheduler.nominations.iter().filter(|nomination| is_selected(nomination)) {
            let nominated = PodKey::of(&self.cluster.pods[nomination.pod.index()]);
            self.scheduler.cache.assume(nominated, nomination.node, delta);
        }
    }

    fn nomination_of(&self, pod: PodId) -> Option<Nomination> {
        self.scheduler.nominations.iter().find(|nomination| nomination.pod == pod).copied()
    }

    /// Clears a pod's nomination and releases its reservation.
    pub(super) fn clear_nomination(&mut self, pod: PodId) {
        if !self.scheduler.nominations.is_empty() && self.nomination_of(pod).is_some() {
            self.adjust_nominated_reservations(-1, |other| other.pod == pod);
            self.scheduler.nominations.retain(|nomination| nomination.pod != pod);
        }
    }

    /// Nominates a node for a pod, and clears the nominations of lower-priority pods on that node.
    pub(super) fn nominate(&mut self, pod: PodId, node: NodeId) {
        self.clear_nomination(pod);
        let priority = self.priority_of(pod);
        let is_displaced = |other: &Nomination| other.node == node && other.priority < priority;
        self.adjust_nominated_reservations(-1, is_displaced);
        self.scheduler.nominations.retain(|other| !is_displaced(other));
        self.scheduler.nominations.push(Nomination { pod, priority, node });
        self.adjust_nominated_reservations(1, |other| other.pod == pod);
    }

    /// Runs preemption dry runs for a pod that fits no node. Returns the best candidate and the duration of the search.
    fn find_preemption_candidate(&mut self, pod: PodId) -> (Option<Candidate>, SimDuration) {
        if !self.may_preempt(pod) {
            return (None, SimDuration::ZERO);
        }
        let state = &mut self.cluster.pods[pod.index()];
        let nodes = self.scheduler.cache.nodes() as u64;
        let offset = self.key.draw(PREEMPTION_OFFSET_STREAM, state.entity(), state.next_draw()).below(nodes.max(1));
        let workload = state.deployment;
        let only_node = match state.owner() {
            Owner::DaemonSet(node) => Some(node),
            _ => None,
        };
        let node_order = (offset..nodes).chain(0..offset).map(|index| NodeId(index as u32));
        let mut search = PreemptionSearch::over(nodes as usize);
        let mut potential_victims = Vec::new();
        for node in node_order.filter(|node| only_node.is_none_or(|only_node| only_node == *node)) {
            if search.is_over() {
                break;
            }
            self.dry_run_preemption_on_node(pod, workload, node, &mut search, &mut potential_victims);
        }
        let scheduler = &self.model.parameters.scheduler;
        let time = scheduler.filter_time * u64::from(search.looks) / scheduler.parallelism;
        (search.best(), time)
    }

    /// Returns whether a pod may preempt others (`PodEligibleToPreemptOthers`). Returns false if the run has had no pod
    /// of lower priority, or if the pod's preemption policy is `Never`. Also returns false while a lower-priority pod
    /// is still terminating on the pod's nominated node.
    fn may_preempt(&self, pod: PodId) -> bool {
        let (priority, workload) = (self.priority_of(pod), self.cluster.pods[pod.index()].deployment);
        if self.scheduler.lowest_pod_priority >= priority || !self.model.preempts(workload.index()) {
            return false;
        }
        let nominated =
            self.nomination_of(pod).filter(|nomination| self.scheduler.cache.is_schedulable(nomination.node));
        nominated.is_none_or(|nomination| {
            let mut pods = self.cluster.nodes[nomination.node.index()].pods().iter();
            pods.all(|other| {
                let state = &self.cluster.pods[other.index()];
                let is_terminating = state.object() == PodObjectState::Terminating || state.is_being_deleted;
                !is_terminating || self.priority_of(*other) >= priority
            })
        })
    }

    /// Tests whether evicting lower-priority pods from `node` would let `pod` fit, and adds the result to `search`.
    fn dry_run_preemption_on_node(
        &mut self,
        pod: PodId,
        workload: WorkloadId,
        node: NodeId,
        search: &mut PreemptionSearch,
        potential_victims: &mut Vec<PotentialVictim>,
    ) {
        let placement = &self.scheduler.cache;
        let is_daemon = self.cluster.pods[pod.index()].is_daemon();
        let is_possible =
            placement.matches_labels_and_taints(workload, node) && (placement.is_schedulable(node) || is_daemon);
        if !is_possible || !covers(placement.capacity_of(node), placement.requests_of(workload)) {
            return;
        }
        let priority = self.priority_of(pod);
        potential_victims.clear();
        for &other in self.cluster.nodes[node.index()].pods() {
            let state = &self.cluster.pods[other.index()];
            let other_priority = self.priority_of(other);
            let uses_resources = matches!(state.object(), PodObjectState::Bound | PodObjectState::Terminating);
            if other_priority < priority && uses_resources {
                potential_victims.push(PotentialVictim {
                    pod: other,
                    priority: other_priority,
                    since: state.created,
                    violates: false,
                });
            }
        }
        self.mark_budget_violations(potential_victims);
        let (pods, volume_zone) = (&self.cluster.pods, self.cluster.volumes.zone_of(pod));
        let (placement, pod) = (&mut self.scheduler.cache, PodKey::of(&pods[pod.index()]));
        search.evaluate_node(node, potential_victims, &mut NodeDryRun { placement, pods, pod, volume_zone, node });
    }

    /// Marks the potential victims whose eviction would violate a PodDisruptionBudget (`filterPodsWithPDBViolation`).
    /// Victims use up each budget's allowed disruptions in order of priority, highest first.
    fn mark_budget_violations(&self, potential_victims: &mut [PotentialVictim]) {
        potential_victims.sort_unstable_by_key(PotentialVictim::importance_order);
        let budgets = BudgetView::new(self.model, self.cluster, self.controllers, self.metrics);
        let mut allowed = BTreeMap::new();
        for victim in potential_victims {
            for &budget in budgets.budgets_selecting(self.cluster.pods[victim.pod.index()].deployment) {
                let allowed = allowed.entry(budget).or_insert_with(|| budgets.disruptions_allowed(budget));
                victim.violates |= *allowed == 0;
                *allowed = allowed.saturating_sub(1);
            }
        }
    }
}
