//! A pod that finds no room where pods of lower priority have some:
//!
//! ```text
//! no node -> dry runs on a tenth of the nodes -> the best -> it is nominated there, its victims are deleted gracefully
//!     -> parked, while the cycles of others go on -> a victim is gone -> back-off -> its nominated node, if it fits -> bound
//! ```
//!
//! The room of its victims is kept for it from all pods but those of higher priority. Deletions and nominations are
//! requests of the scheduler's client, and no cycle waits for them (asynchronous preemption, Kubernetes 1.33 and later).
//!
//! Dry runs use the scheduler's own filters. A nominated pod counts in all its topology domains; upstream counts it only
//! while filtering the node that it is nominated for.

use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::cluster::Nomination;
use crate::engine::cluster::pod::Pod;
use crate::engine::cluster::pod::{Object, Owner};
use crate::engine::cluster::pod_table::Pods;
use crate::engine::event::Calendar;
use crate::engine::metrics::timeline::Involved;
use crate::engine::scheduler::framework::{Placement, PodKey};
use crate::engine::scheduler::preemption::{Candidate, DryRun, Resident, Search, covers};
use crate::engine::world::World;
use crate::ids::{Controller, NodeId, PodId, WorkloadId};
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimDuration, SimTime};
use std::cmp::Reverse;
use std::collections::BTreeMap;

const OFFSET: Purpose = Purpose::new("scheduler/preemption");

/// The scheduler's filters for one pod on one node.
struct NodeDryRun<'a> {
    placement: &'a mut Placement,
    pods: &'a Pods,
    pod: PodKey,
    volume_zone: Option<ZoneId>,
    node: NodeId,
}

impl DryRun for NodeDryRun<'_> {
    fn add(&mut self, resident: &Resident, times: i32) {
        let resident = &self.pods[resident.pod.index()];
        if resident.object() == Object::Terminating {
            self.placement.assume_terminating(PodKey::of(resident), self.node, times);
        } else {
            self.placement.assume(PodKey::of(resident), self.node, times);
        }
    }

    fn fits(&self) -> bool {
        self.placement.passes(self.pod, self.volume_zone, self.node)
    }
}

impl World {
    /// The priority of a pod.
    pub(crate) fn priority_of(&self, pod: PodId) -> i32 {
        self.admitted_priority(&self.cluster.pods[pod.index()])
    }

    /// The priority that a pod got when it was created.
    pub(crate) fn admitted_priority(&self, pod: &Pod) -> i32 {
        let changed =
            self.faults.priorities.iter().rfind(|(since, of, _)| *of == pod.deployment && *since < pod.created);
        changed.map_or_else(|| self.model.priority(pod.deployment.index()), |(.., priority)| *priority)
    }

    /// The pods that a workload creates from now on have this priority.
    pub(crate) fn priority_changes(&mut self, now: SimTime, workload: WorkloadId, priority: i32) {
        self.faults.priorities.push((now, workload, priority));
        self.cluster.lowest_priority = self.cluster.lowest_priority.min(priority);
    }

    /// Runs a pod's scheduling cycle without its own nomination and those of pods with a lower priority.
    pub(crate) fn without_lower_nominations<T>(&mut self, pod: PodId, cycle: impl FnOnce(&mut World) -> T) -> T {
        if self.cluster.nominations.is_empty() {
            return cycle(self);
        }
        let priority = self.priority_of(pod);
        self.keep_room(-1, |other| other.pod == pod || other.priority < priority);
        let result = cycle(self);
        self.keep_room(1, |other| other.pod == pod || other.priority < priority);
        result
    }

    /// The node that a pod has preempted others on.
    pub(crate) fn nominated_node(&self, pod: PodId) -> Option<NodeId> {
        self.nomination_of(pod).map(|nomination| nomination.node)
    }

    /// Keeps the room of nominated pods (`1`), or lets go of it (`-1`).
    fn keep_room(&mut self, times: i32, of: impl Fn(&Nomination) -> bool) {
        for nomination in self.cluster.nominations.iter().filter(|nomination| of(nomination)) {
            let nominated = PodKey::of(&self.cluster.pods[nomination.pod.index()]);
            self.cluster.placement.assume(nominated, nomination.node, times);
        }
    }

    fn nomination_of(&self, pod: PodId) -> Option<Nomination> {
        self.cluster.nominations.iter().find(|nomination| nomination.pod == pod).copied()
    }

    /// A pod is nominated no more: it has a node, or is gone.
    pub(crate) fn denominate(&mut self, pod: PodId) {
        if !self.cluster.nominations.is_empty() && self.nomination_of(pod).is_some() {
            self.keep_room(-1, |other| other.pod == pod);
            self.cluster.nominations.retain(|nomination| nomination.pod != pod);
        }
    }

    /// The dry runs for a pod that found no node: whom it would have to evict, and how long the search takes.
    pub(crate) fn dry_runs(&mut self, pod: PodId) -> (Option<Candidate>, SimDuration) {
        if !self.may_preempt(pod) {
            return (None, SimDuration::ZERO);
        }
        let state = &mut self.cluster.pods[pod.index()];
        let nodes = self.cluster.placement.nodes() as u64;
        let offset = self.key.draw(OFFSET, state.entity(), state.next_draw()).below(nodes.max(1));
        let (deployment, only) = match (state.deployment, state.owner()) {
            (deployment, Owner::DaemonSet(node)) => (deployment, Some(node)),
            (deployment, _) => (deployment, None),
        };
        let all = (offset..nodes).chain(0..offset).map(|index| NodeId(index as u32));
        let mut search = Search::over(nodes as usize);
        let mut residents = Vec::new();
        for node in all.filter(|node| only.is_none_or(|only| only == *node)) {
            if search.is_over() {
                break;
            }
            self.dry_run(pod, deployment, node, &mut search, &mut residents);
        }
        let scheduler = &self.model.parameters.scheduler;
        let time = scheduler.filter_time * u64::from(search.looks) / scheduler.parallelism;
        (search.best(), time)
    }

    /// Whether pods of lower priority may be there, and no victim of the pod is still on its way.
    fn may_preempt(&self, pod: PodId) -> bool {
        let (priority, deployment) = (self.priority_of(pod), self.cluster.pods[pod.index()].deployment);
        if self.cluster.lowest_priority >= priority || !self.model.preempts(deployment.index()) {
            return false;
        }
        let nominated = self.nomination_of(pod).filter(|own| self.cluster.placement.is_open(own.node));
        nominated.is_none_or(|own| {
            let mut pods = self.cluster.nodes[own.node.index()].pods().iter();
            pods.all(|other| {
                let state = &self.cluster.pods[other.index()];
                let goes = state.object() == Object::Terminating || state.is_being_deleted;
                !goes || self.priority_of(*other) >= priority
            })
        })
    }

    fn dry_run(
        &mut self,
        pod: PodId,
        deployment: WorkloadId,
        node: NodeId,
        search: &mut Search,
        residents: &mut Vec<Resident>,
    ) {
        let placement = &self.cluster.placement;
        let is_daemon = self.cluster.pods[pod.index()].is_daemon();
        let is_possible = placement.is_possible(deployment, node) && (placement.is_open(node) || is_daemon);
        if !is_possible || !covers(placement.capacity_of(node), placement.needs_of(deployment)) {
            return;
        }
        let priority = self.priority_of(pod);
        residents.clear();
        for &other in self.cluster.nodes[node.index()].pods() {
            let state = &self.cluster.pods[other.index()];
            let its = self.priority_of(other);
            let takes_room = matches!(state.object(), Object::Bound | Object::Terminating);
            if its < priority && takes_room {
                residents.push(Resident {
                    pod: other,
                    priority: its,
                    since: state.created,
                    takes: placement.needs_of(state.deployment),
                    violates: false,
                });
            }
        }
        self.mark_budget_violations(residents);
        let (pods, volume_zone) = (&self.cluster.pods, self.cluster.volumes.zone_of(pod));
        let (placement, pod) = (&mut self.cluster.placement, PodKey::of(&pods[pod.index()]));
        search.try_node(node, residents, &mut NodeDryRun { placement, pods, pod, volume_zone, node });
    }

    /// Charges each resident to its budgets, the most important first, and marks those that exceed one
    /// (`filterPodsWithPDBViolation`).
    fn mark_budget_violations(&self, residents: &mut [Resident]) {
        residents.sort_unstable_by_key(|resident| (Reverse(resident.priority), resident.since, resident.pod));
        let mut allowed = BTreeMap::new();
        for resident in residents {
            for &budget in self.budgets_of(self.cluster.pods[resident.pod.index()].deployment) {
                let allowed = allowed.entry(budget).or_insert_with(|| self.disruptions_allowed(budget));
                resident.violates |= *allowed == 0;
                *allowed = allowed.saturating_sub(1);
            }
        }
    }

    /// The pod is nominated for a node, and its victims are deleted.
    pub(crate) fn preempt(&mut self, now: SimTime, pod: PodId, candidate: &Candidate, calendar: &mut Calendar) {
        self.denominate(pod);
        let (priority, node) = (self.priority_of(pod), candidate.node);
        self.cluster.nominations.retain(|other| {
            other.node != node || other.priority >= priority || {
                let nominated = PodKey::of(&self.cluster.pods[other.pod.index()]);
                self.cluster.placement.assume(nominated, node, -1); // those will look for another node
                false
            }
        });
        self.cluster.nominations.push(Nomination { pod, priority, node });
        self.keep_room(1, |other| other.pod == pod);
        let cause = self.note_preemption(now, pod, candidate);
        self.order(now, ApiOp::NominatePod(pod), cause, calendar);
        for &victim in &candidate.victims {
            let state = &self.cluster.pods[victim.index()];
            if state.is_active() && !state.is_being_deleted {
                self.cluster.probe.pod_is_preempted();
                self.order_deletion(now, victim, Controller::Scheduler, cause, calendar);
            }
        }
    }

    fn note_preemption(&mut self, now: SimTime, pod: PodId, candidate: &Candidate) -> Cause {
        let state = &self.cluster.pods[pod.index()];
        let (deployment, cause) = (state.deployment, state.story);
        let victim = candidate.victims.first().map(|victim| self.cluster.pods[victim.index()].deployment);
        let name = |id: WorkloadId| self.model.workload_name(id.index());
        let note =
            || format!("{} pod is preempted by a higher-priority {} pod", victim.map_or("?", name), name(deployment));
        let subject = Involved::from(deployment).with_key(victim.map_or(0, |victim| u64::from(victim.0)));
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::PodPreempted, subject, note).or(cause)
    }
}
