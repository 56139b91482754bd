//! Preemption of lower-priority pods:
//!
//! ```text
//! no feasible node -> dry runs -> the best candidate -> the pod is nominated, its victims are deleted gracefully
//!     -> unschedulable, while other pods are scheduled -> a victim is removed -> backoff -> nominated node -> bound
//! ```
//!
//! The freed resources are reserved for the preemptor, unless a higher-priority pod needs them. The scheduler sends
//! deletions and nominations through its API client, and scheduling cycles do not wait for the responses (asynchronous
//! preemption, Kubernetes 1.33 and later).

use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::event::Calendar;
use crate::engine::metrics::timeline::{InvolvedObjects, Timeline};
use crate::engine::scheduler::preemption::Candidate;
use crate::engine::world::World;
use crate::ids::{Controller, PodId, WorkloadId};
use crate::model::Model;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

impl World {
    /// Nominates a pod for the candidate's node, and deletes the victims.
    pub(super) fn preempt(&mut self, now: SimTime, pod: PodId, candidate: &Candidate, calendar: &mut Calendar) {
        self.scheduler_context().nominate(pod, candidate.node);
        let cause = record_preemption(&self.model, &self.cluster, &mut self.metrics.timeline, now, pod, candidate);
        self.queue_controller_request(now, ApiOp::NominatePod(pod), cause, calendar);
        for &victim in &candidate.victims {
            let state = &self.cluster.pods[victim.index()];
            if state.is_active() && !state.is_being_deleted {
                self.metrics.cluster_mut().on_pod_preempted();
                self.cluster.pods[victim.index()].is_preempted_without_fault =
                    self.metrics.cluster().is_shortfall_unrelated(self.cluster.pods[pod.index()].deployment);
                self.request_pod_deletion(now, victim, Controller::Scheduler, cause, calendar);
            }
        }
    }
}

fn record_preemption(
    model: &Model,
    cluster: &ClusterState,
    timeline: &mut Timeline,
    now: SimTime,
    pod: PodId,
    candidate: &Candidate,
) -> Cause {
    let state = &cluster.pods[pod.index()];
    let (workload, cause) = (state.deployment, state.story);
    let victim = candidate.victims.first().map(|victim| cluster.pods[victim.index()].deployment);
    let name = |id: WorkloadId| model.workload_name(id.index());
    let message =
        || format!("{} pod is preempted by a higher-priority {} pod", victim.map_or("?", name), name(workload));
    let subject = InvolvedObjects::from(workload).with_dedup_key(victim.map_or(0, |victim| u64::from(victim.0)));
    timeline.record(now, Weight::Step, cause, EventKind::PodPreempted, subject, message).or(cause)
}
