//! A pod without a node:
//!
//! ```text
//! created -> the scheduler hears -> queue -> one cycle: filter, score -> assumed -> BindPod -> bound
//!                                     ^---- back-off <- something helps <- no node: parked
//! ```
//!
//! One pod is in its cycle at a time; bindings go on beside it, behind the client's rate limit. A cycle looks at the
//! cluster as it is when it begins, and takes the time that its work takes.

use crate::api_op::ApiOp;
use crate::engine::cluster::pod::{Object, Owner, PodChange};
use crate::engine::cluster::{Clock, Watcher};
use crate::engine::event::steps::{PodStep, SchedulerClock};
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::{Involved, Message};
use crate::engine::scheduler::cycle::SchedulerContext;
use crate::engine::scheduler::framework::PodKey;
use crate::engine::scheduler::queue::Reasons;
use crate::engine::world::World;
use crate::ids::{Component, NodeId, PodId, WorkloadId};
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

const SCHEDULER: Component = Component::Scheduler;

impl World {
    /// The scheduler begins: it lists all pods without a node, and knows of no binding under way.
    pub(crate) fn scheduler_begins(&mut self, now: SimTime, calendar: &mut Calendar) {
        let Some((server, generation)) = self.leader(SCHEDULER) else { return };
        let round = self.model.parameters.scheduler.backoff_flush;
        let phase = Clock::SchedulerQueue.first_tick(&self.model, self.key, now, round, generation);
        let is_eager = self.model.parameters.scheduler.pops_backoff.holds(self.api.fleet.at(server).kind.minor, 33);
        self.cluster.scheduler.begins(phase, is_eager);
        for index in 0..self.cluster.pods.len() {
            let pod = PodId(index as u32);
            if self.cluster.pods[index].object() == Object::Pending && !self.is_for_fargate(pod) {
                self.give_up_node(now, pod);
                self.enqueue(now, pod);
            }
        }
        self.serve_next(now, calendar);
    }

    /// A pod without a node is created: the scheduler will hear of it.
    pub(crate) fn scheduler_hears(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        self.observe_pod(now, pod);
        if self.is_for_fargate(pod) {
            return self.fargate_hears(now, pod, calendar);
        }
        if let Some((_, generation)) = self.leader(SCHEDULER) {
            let heard = now + self.watch_delay(Watcher::Pod(pod));
            calendar.schedule(heard, Event::SchedulerHears(pod, generation));
        }
    }

    /// The scheduler has heard of a pod; one that began since then has listed it.
    pub(crate) fn scheduler_learns(&mut self, now: SimTime, pod: PodId, generation: u32, calendar: &mut Calendar) {
        if self.acts(SCHEDULER, generation) && self.cluster.pods[pod.index()].object() == Object::Pending {
            self.enqueue(now, pod);
            self.serve_next(now, calendar);
        }
    }

    /// A pod comes into the queue, unless it is gated.
    fn enqueue(&mut self, now: SimTime, pod: PodId) {
        match self.cluster.pods[pod.index()].is_gated {
            true => self.cluster.scheduler.gate(pod, true),
            false => self.cluster.scheduler.push(now, pod, self.admitted_priority(&self.cluster.pods[pod.index()])),
        }
    }

    /// A pod is created: it may be for Fargate, may claim a shared volume, and may bear a gate for a while, of which the scheduler hears with it.
    pub(crate) fn gate_may_be_set(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        self.cluster.fargate.assign_profile(&mut self.cluster.pods[pod.index()]);
        let state = &mut self.cluster.pods[pod.index()];
        self.cluster.volumes.claim_shared(state.deployment, pod);
        let planned = self.model.deployments.get(state.deployment.index());
        let Some(time) = planned.and_then(|planned| planned.control.placing.gated_for) else { return };
        state.is_gated = true;
        calendar.schedule(now + time, Event::Pod(pod, state.life(), PodStep::Ungated));
    }

    /// The gates of the pods that are there from the start are lifted later.
    pub(crate) fn gates_at_start(&mut self, calendar: &mut Calendar) {
        let is_gated = |planned: &crate::plan::Deployment| planned.control.placing.gated_for.is_some();
        if self.model.deployments.iter().any(is_gated) {
            for pod in (0..self.cluster.pods.len() as u32).map(PodId) {
                if self.cluster.pods[pod.index()].object() == Object::Pending {
                    self.gate_may_be_set(SimTime::ZERO, pod, calendar);
                }
            }
        }
    }

    /// A pod's gate is gone: the scheduler will hear of it.
    pub(crate) fn gate_is_lifted(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        if self.cluster.pods[pod.index()].object() == Object::Pending {
            self.gated_pod_goes(pod);
            self.cluster.pods[pod.index()].is_gated = false;
            self.scheduler_hears(now, pod, calendar);
        }
    }

    /// A gated pod is no longer one of those that the scheduler keeps aside.
    fn gated_pod_goes(&mut self, pod: PodId) {
        if self.cluster.pods[pod.index()].is_gated {
            self.cluster.scheduler.gate(pod, false);
        }
    }

    /// A pod has left a node: room has appeared for pods that had found none.
    pub(crate) fn room_appears(&mut self, now: SimTime, calendar: &mut Calendar) {
        self.scheduler_is_helped(now, Reasons::ROOM, calendar);
    }

    /// A node is open to pods.
    pub(crate) fn node_opens(&mut self, now: SimTime, calendar: &mut Calendar) {
        self.scheduler_is_helped(now, Reasons::ROOM.and(Reasons::NODE).and(Reasons::PODS), calendar);
    }

    /// A pod or a Node is gone, which can lift a topology spread constraint or an anti-affinity on other nodes.
    pub(crate) fn topology_changes(&mut self, now: SimTime, calendar: &mut Calendar) {
        self.scheduler_is_helped(now, Reasons::PODS, calendar);
    }

    fn scheduler_is_helped(&mut self, now: SimTime, change: Reasons, calendar: &mut Calendar) {
        if self.leader(SCHEDULER).is_some() {
            let alarm = self.cluster.scheduler.may_help(now, change);
            self.await_queues(alarm, calendar);
            self.serve_next(now, calendar);
        }
    }

    fn await_queues(&self, alarm: Option<SimTime>, calendar: &mut Calendar) {
        if let (Some(at), Some((_, generation))) = (alarm, self.leader(SCHEDULER)) {
            calendar.schedule(at, Event::Scheduler(generation, SchedulerClock::Look));
        }
    }

    /// A clock of the scheduler.
    pub(crate) fn scheduler(&mut self, now: SimTime, generation: u32, clock: SchedulerClock, calendar: &mut Calendar) {
        if !self.acts(SCHEDULER, generation) {
            return;
        }
        // A look that is due as a pod is done with comes before, whichever of the two is told first.
        let alarm = self.cluster.scheduler.rings(now);
        self.await_queues(alarm, calendar);
        if clock == SchedulerClock::Next {
            self.cycle_ends(now, calendar);
        }
        self.serve_next(now, calendar);
    }

    /// The next pod's cycle begins, if none is under way.
    fn serve_next(&mut self, now: SimTime, calendar: &mut Calendar) {
        let Some((_, generation)) = self.leader(SCHEDULER) else { return };
        while let Some(waiting) = self.cluster.scheduler.serve(now) {
            let state = &self.cluster.pods[waiting.pod.index()];
            if state.object() != Object::Pending || state.node.is_some() {
                self.cluster.scheduler.served(); // deleted meanwhile
                continue;
            }
            let time = self.scheduler_context().run_cycle(waiting.pod);
            self.cluster.scheduler.takes(time);
            calendar.schedule(now + time, Event::Scheduler(generation, SchedulerClock::Next));
        }
    }

    fn cycle_ends(&mut self, now: SimTime, calendar: &mut Calendar) {
        let waiting = self.cluster.scheduler.served().expect("the scheduler serves until it is done");
        let pod = waiting.pod;
        let state = &self.cluster.pods[pod.index()];
        let deployment = state.deployment;
        if state.object() != Object::Pending || state.node.is_some() {
            return; // deleted meanwhile
        }
        let Some(node) = self.cluster.found.node else {
            let reasons = self.cluster.placement.keeps_away(deployment);
            let alarm = self.cluster.scheduler.park(now, waiting, reasons);
            self.await_queues(alarm, calendar);
            self.note_no_room(now, pod, deployment, calendar);
            self.observe_rejection(now, pod);
            if let Some(candidate) = self.cluster.candidate.take() {
                self.preempt(now, pod, &candidate, calendar);
            }
            return;
        };
        self.scheduler_context().clear_nomination(pod);
        self.take_room(now, pod, node);
        let state = &mut self.cluster.pods[pod.index()];
        state.node = Some(node);
        let cause = state.story;
        if !self.creates_volume(now, pod, node, calendar) {
            self.order(now, ApiOp::BindPod(pod, node), cause, calendar);
        }
        let alarm = self.cluster.scheduler.may_help(now, Reasons::PODS);
        self.await_queues(alarm, calendar);
    }

    fn note_no_room(&mut self, now: SimTime, pod: PodId, deployment: WorkloadId, calendar: &mut Calendar) {
        let state = &mut self.cluster.pods[pod.index()];
        if std::mem::replace(&mut state.is_unschedulable, true) {
            return;
        }
        let (cause, key, owner) = (state.story, PodKey::of(state), state.owner());
        let volume_zone = self.cluster.volumes.zone_of(pod);
        let kind = if volume_zone.is_some() { EventKind::PodBoundToZone } else { EventKind::PodNoRoom };
        let message = || {
            let reason = match owner {
                Owner::DaemonSet(node) => self.cluster.placement.explain_on(key, node),
                _ => self.cluster.placement.explain(key, volume_zone),
            };
            let context = match volume_zone {
                Some(zone) => format!(" (its volume is in {})", self.model.cluster.zones[zone.index()].name),
                None if self.model.cluster.fargate_profiles.is_empty() => String::new(),
                None => " (no Fargate profile selects it)".to_owned(),
            };
            let name = self.model.workload_name(deployment.index());
            Message::from(format!("{name} pod is unschedulable{context}: {reason}")).with_reason(reason)
        };
        let involved = Involved::from(deployment).in_zone(volume_zone);
        self.metrics.timeline.record(now, Weight::Step, cause, kind, involved, message);
        self.node_autoscaler_hears(now, pod, calendar);
    }

    /// A pod is bound; its kubelet hears of it if its connection lives, and lists it later otherwise.
    pub(crate) fn pod_is_bound(&mut self, now: SimTime, pod: PodId, node: NodeId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        if state.object() != Object::Pending {
            return; // Bound by the order of an earlier leader, or deleted meanwhile.
        }
        if state.node != Some(node) {
            self.give_up_node(now, pod);
            self.take_room(now, pod, node);
        }
        self.pod_changes(now, pod, PodChange::Bound(node), None, calendar);
    }

    /// A binding failed: the scheduler forgets it and tries the pod again after its back-off.
    pub(crate) fn binding_failed(&mut self, now: SimTime, pod: PodId, node: NodeId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        if state.object() == Object::Pending && state.node == Some(node) && self.leader(SCHEDULER).is_some() {
            self.give_up_node(now, pod);
            let alarm =
                self.cluster.scheduler.back_off(now, pod, self.admitted_priority(&self.cluster.pods[pod.index()]));
            self.await_queues(alarm, calendar);
        }
    }

    /// The room that was reserved for a pod without a binding is free.
    pub(crate) fn give_up_node(&mut self, now: SimTime, pod: PodId) {
        let state = &mut self.cluster.pods[pod.index()];
        if let Some(node) = state.node.take() {
            self.cluster.placement.terminate(PodKey::of(state), node);
            self.free_room(now, pod, node);
        }
    }

    /// Releases everything that the scheduler holds for an unbound pod that was removed.
    pub(crate) fn on_pending_pod_removed(&mut self, now: SimTime, pod: PodId) {
        self.give_up_node(now, pod);
        self.scheduler_context().clear_nomination(pod);
        self.gated_pod_goes(pod);
    }

    #[inline]
    pub(super) fn scheduler_context(&mut self) -> SchedulerContext<'_> {
        SchedulerContext {
            model: &self.model,
            key: self.key,
            cluster: &mut self.cluster,
            controllers: &self.controllers,
            priority_changes: &self.faults.priorities,
        }
    }
}
