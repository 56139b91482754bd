//! The planned changes that had to wait for the API. A scale-out or a rollout is timed from when it was due, so that an
//! API outage never makes it look faster.

use crate::engine::controllers::deployment::Deployment;
use crate::ids::WorkloadId;
use crate::plan::Change;
use sim_kernel::SimTime;

/// A kind of change whose duration is a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TimedChange {
    ScaleUp,
    /// It is timed only if an earlier change turns it into a scale-up.
    OtherScale,
    Rollout,
}

#[derive(Clone, Debug)]
struct Wait {
    step: u32,
    kind: TimedChange,
    workload: WorkloadId,
    due_at: SimTime,
    accepted_at: Option<SimTime>,
}

impl Wait {
    fn is_rollout_in_progress(&self, workload: WorkloadId) -> bool {
        self.kind == TimedChange::Rollout && self.workload == workload && self.accepted_at.is_some()
    }
}

/// The waits, in the order in which their changes were due.
#[derive(Clone, Debug, Default)]
pub(crate) struct RefusedChanges(Vec<Wait>);

impl RefusedChanges {
    pub fn on_first_refusal(&mut self, now: SimTime, step: u32, change: &Change, workloads: &[Deployment]) {
        let (kind, index) = match *change {
            Change::ScaleDeployment { deployment, replicas } if replicas > workloads[deployment].desired_replicas() => {
                (TimedChange::ScaleUp, deployment)
            }
            Change::ScaleDeployment { deployment, .. } => (TimedChange::OtherScale, deployment),
            Change::UpdateDeployment { deployment } => (TimedChange::Rollout, deployment),
            _ => return,
        };
        self.0.push(Wait { step, kind, workload: WorkloadId(index as u32), due_at: now, accepted_at: None });
    }

    pub fn on_accepted(&mut self, now: SimTime, step: u32) {
        if let Some(wait) = self.0.iter_mut().find(|wait| wait.step == step) {
            wait.accepted_at = Some(now);
        }
    }

    /// Returns when the scale-up that starts `now` was due.
    pub fn scale_up_due_at(&self, workload: WorkloadId, now: SimTime) -> SimTime {
        let mut scales = self.0.iter().filter(|wait| wait.kind != TimedChange::Rollout && wait.workload == workload);
        scales.find(|wait| wait.accepted_at == Some(now)).map_or(now, |wait| wait.due_at)
    }

    /// Returns when the rollout that started at `started_at` was due. A later update does not hide the wait of the one
    /// that it replaces.
    pub fn rollout_due_at(&self, workload: WorkloadId, started_at: SimTime) -> SimTime {
        self.0.iter().find(|wait| wait.is_rollout_in_progress(workload)).map_or(started_at, |wait| wait.due_at)
    }

    pub fn on_rollout_completed(&mut self, workload: WorkloadId) {
        self.0.retain(|wait| !wait.is_rollout_in_progress(workload));
    }

    /// Returns the workload of the oldest change that is still refused, and when it was due.
    pub fn oldest_pending(&self, kind: TimedChange) -> Option<(WorkloadId, SimTime)> {
        let wait = self.0.iter().find(|wait| wait.kind == kind && wait.accepted_at.is_none())?;
        Some((wait.workload, wait.due_at))
    }
}
