//! ResourceQuota admission:
//!
//! ```text
//! a controller creates a pod -> 403, exceeded quota -> its sync fails -> its work queue retries with backoff
//! ```
//!
//! No controller is notified when quota becomes free. After many refusals, the controller's retry backoff is long, so
//! the workload is slow to use the freed quota. A change to one of the workload's own pods triggers an earlier sync.

use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::api_server::webhooks::workload_of_new_pod;
use crate::engine::event::Calendar;
use crate::engine::metrics::timeline::Message;
use crate::engine::world::World;
use crate::ids::{Controller, ReplicaSetId};
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

impl World {
    /// Returns whether a ResourceQuota refuses the pod that `op` creates. A refusal is also recorded in the timeline.
    pub(crate) fn refuse_pod_if_over_quota(&mut self, now: SimTime, op: ApiOp, cause: Cause) -> bool {
        let Some(workload) = workload_of_new_pod(&self.cluster, op) else { return false };
        let pods = &self.cluster.pods;
        let Some(refusal) = self.controllers.quotas.refusal_of_new_pod(now, workload, |id| pods.objects_of(id)) else {
            return false;
        };
        let message = || {
            let (name, reason) = (self.model.workload_name(workload.index()), refusal.error_message(&self.model));
            Message::from(format!("cannot create {name} pod: {reason}")).with_reason(reason)
        };
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::PodOverQuota, workload, message);
        true
    }

    /// Checks the quotas a second time when etcd commits a new pod, because other pods may have used up a quota since
    /// this pod passed admission. If a quota is exceeded, notifies the workload's controller and returns `true`.
    pub(super) fn requeue_if_over_quota(
        &mut self,
        now: SimTime,
        op: ApiOp,
        cause: Cause,
        calendar: &mut Calendar,
    ) -> bool {
        if !self.refuse_pod_if_over_quota(now, op, cause) {
            return false;
        }
        match op {
            ApiOp::CreatePod(set) | ApiOp::CreateStatefulPod(set) => {
                self.notify_replica_set_or_stateful_set_controller(now, set, calendar)
            }
            ApiOp::CreateJobPod(job) => self.notify_controller(now, Controller::Job, job.0, calendar),
            ApiOp::CreateDaemonPod(set, node) => self.queue_daemon_pod_if_missing(now, set, node, calendar),
            _ => unreachable!("no other request creates a pod of a workload"),
        }
        true
    }

    /// Triggers a sync of each workload that is subject to a quota and has fewer pods than desired at the start of the
    /// run.
    pub(super) fn sync_workloads_limited_by_quota(&mut self, now: SimTime, calendar: &mut Calendar) {
        for set in (0..self.cluster.replica_sets.len() as u32).map(ReplicaSetId) {
            let state = &self.cluster.replica_sets[set.index()];
            if state.current_counts().replicas < state.desired_replicas()
                && self.controllers.quotas.applies_to(state.deployment)
            {
                self.notify_replica_set_or_stateful_set_controller(now, set, calendar);
            }
        }
    }
}
