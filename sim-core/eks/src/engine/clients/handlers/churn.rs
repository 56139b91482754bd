//! Pod churn for load tests: a client deletes Deployment pods at a steady rate, and their ReplicaSets replace them.
//!
//! ```text
//! timer -> pick a running pod -> DeleteAnyPod -> Terminating -> its ReplicaSet creates a replacement
//! ```
//!
//! As in the Kubernetes scalability SLOs, a deletion and its replacement count as a churn of two.

use crate::api_op::{ApiOp, Caller};
use crate::engine::clients::connections::ConnectionOwner;
use crate::engine::clients::load_generator::pod_submitter_origin;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::PodObjectState;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::PodId;
use crate::model::Model;
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

const DELETION_TIME_STREAM: StreamId = StreamId::new("churn/turn");
const POD_CHOICE_STREAM: StreamId = StreamId::new("churn/victim");

/// The maximum number of random picks when searching for a running pod to delete. If no pick finds a running pod, the
/// deletion is skipped.
const MAX_POD_PICK_ATTEMPTS: u32 = 1_000;

impl World {
    /// Connects the load generator and schedules its first pod deletion.
    pub(crate) fn start_churn(&mut self, calendar: &mut Calendar) {
        if self.model.churn > 0.0 {
            if self.model.pod_trace.is_none() {
                self.clients.load_generator.connection = self.open_initial_connection(
                    ConnectionOwner::Submitter,
                    pod_submitter_origin(&self.model),
                    calendar,
                );
            }
            calendar.schedule(deletion_time(&self.model, self.key, 0), Event::Churn(0));
        }
    }

    /// Deletes a random running pod, and schedules the next deletion.
    pub(crate) fn on_churn_deletion_due(&mut self, now: SimTime, number: u32, calendar: &mut Calendar) {
        calendar.schedule(deletion_time(&self.model, self.key, number + 1).max(now), Event::Churn(number + 1));
        if let Some(pod) = pick_running_pod(&self.cluster, self.key, number) {
            self.send_api_request(now, Caller::Churn(number), ApiOp::DeleteAnyPod(pod), None, calendar);
        }
    }
}

/// Picks the pod for the deletion with sequence number `number`.
fn pick_running_pod(cluster: &ClusterState, key: RunKey, number: u32) -> Option<PodId> {
    let pod_count = cluster.pods.len() as u64;
    if pod_count == 0 {
        return None;
    }
    let mut draw = key.draw(POD_CHOICE_STREAM, u64::from(number), 0);
    (0..MAX_POD_PICK_ATTEMPTS).map(|_| PodId(draw.below(pod_count) as u32)).find(|pod| {
        let state = &cluster.pods[pod.index()];
        state.object() == PodObjectState::Bound && state.is_service_endpoint()
    })
}

/// Returns the time of the deletion with sequence number `number`. Time is divided into equal intervals. Each interval
/// has one deletion, at a uniformly random offset.
fn deletion_time(model: &Model, key: RunKey, number: u32) -> SimTime {
    // `model.churn` counts both a deletion and its replacement, so the deletion rate is half of it.
    let interval = SimDuration::from_secs_f64(2.0 / model.churn);
    SimTime::ZERO
        + interval * u64::from(number)
        + interval.scaled(key.draw(DELETION_TIME_STREAM, u64::from(number), 0).uniform())
}
