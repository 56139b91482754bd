//! The history of each workload's condition, ignoring its dependencies: whether the workload has a serving pod, or its
//! store takes writes.

use super::stores::Stores;
use super::{PodLoss, Workloads};
use crate::ids::{PodId, WorkloadId};
use crate::model::Model;
use crate::record::ReplicaLoss;
use crate::spec::{ServiceGraph, StoreFailure, StoreStatus};
use sim_kernel::{RunKey, SimTime};
use std::collections::BTreeSet;

/// The reason why a workload or dependency is itself down, regardless of the services that it depends on. See
/// [`crate::record::DownReason`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OwnFailure {
    NoServingPod,
    Store(StoreFailure),
    PrimaryFailover,
    LookupsFail,
    DependencyUnavailable,
    NoHealthyTarget,
    Overloaded,
    RequestsFail,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Condition {
    /// The workload has no desired replicas.
    Idle,
    Works,
    /// The workload has not worked since it was created or scaled up from zero.
    Starting(OwnFailure),
    Down(OwnFailure),
}

/// Records the changes of each workload's condition.
#[derive(Clone, Debug, Default)]
pub(super) struct Conditions {
    pub stores: Stores,
    /// The cluster's DNS server. If that workload is scaled to zero during the run, it counts as down instead of idle.
    cluster_dns: Option<usize>,
    /// The condition changes of each workload, in time order. During a failover, the last entry is the failover's end,
    /// which is in the future.
    histories: Vec<Vec<(SimTime, Condition)>>,
    /// The pods that have closed their port in a node shutdown, each with its workload's index.
    closed_pods: BTreeSet<(usize, PodId)>,
    /// Whether faults make the lookups of cluster DNS fail.
    pub is_dns_failing: bool,
    /// Whether anything has changed that the traffic simulations have not been told.
    pub has_changed: bool,
}

impl Conditions {
    /// Records each workload's initial condition, based on the pods at time zero.
    pub fn new(model: &Model, graph: &ServiceGraph, workloads: Workloads<'_>, key: RunKey) -> Conditions {
        let mut conditions = Conditions {
            stores: Stores::new(model, workloads, key),
            cluster_dns: graph.cluster_dns(),
            histories: vec![Vec::new(); model.deployments.len()],
            ..Conditions::default()
        };
        let tracked = (0..model.deployments.len()).filter(|workload| !graph.services_of(*workload).is_empty());
        for workload in tracked {
            conditions.record(SimTime::ZERO, workload, workloads, false);
        }
        conditions
    }

    /// Notes that a pod has started or stopped serving. Call `update` afterwards.
    pub fn on_serving_changed(&mut self, pod: PodId, workload: WorkloadId, loss: Option<PodLoss>) {
        let has_exited = |loss: PodLoss| matches!(loss.reason, ReplicaLoss::Crashed | ReplicaLoss::NodeDown);
        if loss.is_some_and(has_exited) {
            self.closed_pods.remove(&(workload.index(), pod));
        }
        self.stores.track_pod(workload.index(), pod);
    }

    /// Stops counting a pod that is still an endpoint, but refuses connections.
    pub fn on_port_closed(&mut self, pod: PodId, loss: PodLoss) {
        self.closed_pods.insert((loss.workload.index(), pod));
    }

    /// Records the condition of a workload whose replicas have changed, and of the workloads whose condition depends on
    /// it. `loss` is the pod that the workload has just lost, if any.
    pub fn update(&mut self, now: SimTime, workload: usize, workloads: Workloads<'_>, loss: Option<PodLoss>) {
        let is_graceful = loss.is_some_and(|loss| matches!(loss.reason, ReplicaLoss::Replaced | ReplicaLoss::Deleted));
        self.stores.update(now, workload, workloads, &self.closed_pods, is_graceful);
        for affected in std::iter::once(workload).chain(self.stores.dependents_of(workload)) {
            if self.histories.get(affected).is_some_and(|history| !history.is_empty()) {
                self.record(now, affected, workloads, loss.is_some_and(|loss| loss.has_ready_replacement));
            }
        }
    }

    pub fn condition_at(&self, now: SimTime, workload: usize) -> Condition {
        let latest = self.histories[workload].iter().rev().find(|(at, _)| *at <= now);
        latest.map_or(Condition::Idle, |(_, condition)| *condition)
    }

    /// Returns whether a workload has worked by the time `at`, since it was created or last scaled up from zero.
    pub fn has_started(&self, at: SimTime, workload: usize) -> bool {
        let history = self.histories.get(workload).into_iter().flatten();
        let mut earlier = history.rev().filter(|(since, it)| *since <= at && !matches!(it, Condition::Starting(_)));
        earlier.next().is_some_and(|(_, condition)| *condition != Condition::Idle)
    }

    /// Returns the condition changes of each workload, by workload index.
    pub fn histories(&self) -> &[Vec<(SimTime, Condition)>] {
        &self.histories
    }

    /// `is_handover` means that a Ready pod is about to take over from a pod that was lost.
    fn record(&mut self, now: SimTime, workload: usize, workloads: Workloads<'_>, is_handover: bool) {
        let previous = self.condition_at(now, workload);
        let is_cluster_dns = self.cluster_dns == Some(workload);
        let is_idle =
            workloads.deployments[workload].desired_replicas() == 0 && !(is_cluster_dns && previous != Condition::Idle);
        let is_starting = is_handover || matches!(previous, Condition::Idle | Condition::Starting(_));
        let status = self.stores.status_of(workload);
        let failure = match status {
            Some(StoreStatus::Down(StoreFailure::NoServingPod)) => Some(OwnFailure::NoServingPod),
            Some(StoreStatus::Down(failure)) => Some(OwnFailure::Store(failure)),
            None if self.count_accepting_pods(workload, workloads) == 0 => Some(OwnFailure::NoServingPod),
            _ => (is_cluster_dns && self.is_dns_failing).then_some(OwnFailure::LookupsFail),
        };
        let (condition, failover_end) = match (failure, status) {
            _ if is_idle => (Condition::Idle, None),
            (Some(failure), _) if is_starting => (Condition::Starting(failure), None),
            (Some(failure), _) => (Condition::Down(failure), None),
            (None, Some(StoreStatus::FailsOverUntil(end))) if end > now => {
                (Condition::Down(OwnFailure::PrimaryFailover), Some(end))
            }
            (None, _) => (Condition::Works, None),
        };
        let history = &mut self.histories[workload];
        history.truncate(history.partition_point(|(at, _)| *at <= now));
        let was_undetected = previous == Condition::Down(OwnFailure::Store(StoreFailure::FailoverNotTriggered));
        match history.last_mut() {
            // The wait for the trigger turns out to be the first part of a failover.
            Some((_, last)) if was_undetected && failover_end.is_some() => *last = condition,
            Some(_) if condition == previous => {}
            _ => history.push((now, condition)),
        }
        history.extend(failover_end.map(|end| (end, Condition::Works)));
        self.has_changed |= condition != previous || failover_end.is_some();
    }

    /// Counts the serving pods of a workload that accept connections.
    fn count_accepting_pods(&self, workload: usize, workloads: Workloads<'_>) -> u32 {
        let closed = self.closed_pods.range((workload, PodId(0))..(workload + 1, PodId(0)));
        let closed = closed.filter(|(_, pod)| workloads.is_serving(*pod)).count();
        workloads.deployments[workload].serving.saturating_sub(closed as u32)
    }
}
