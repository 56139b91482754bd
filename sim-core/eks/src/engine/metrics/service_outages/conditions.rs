//! The history of each workload's condition, ignoring its dependencies: whether the workload has a serving pod, a
//! quorum and a primary.

use super::{PodLoss, Workloads};
use crate::ids::{PodId, WorkloadId};
use crate::model::Model;
use crate::objects::Availability;
use crate::record::ReplicaLoss;
use crate::spec::{QuorumSpec, ServiceGraph, Spec};
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};
use std::collections::BTreeSet;
use std::sync::Arc;

const FIRST_PRIMARY_STREAM: StreamId = StreamId::new("service/first-primary");

/// The reason why a workload or dependency is itself down, regardless of the services that it depends on. See
/// [`crate::record::DownReason`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OwnFailure {
    NoServingPod,
    QuorumLost { left: u32, needed: u32 },
    PrimaryFailover,
    PrimaryLost,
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

/// A workload's requirements for being available, in addition to a serving pod.
#[derive(Clone, Debug, Default)]
struct Requirements {
    quorum: Option<QuorumSpec>,
    /// The index of the installation, such as a database cluster, whose primary the workload needs.
    installation: Option<usize>,
    has_fixed_primary: bool,
    /// Whether the workload is the cluster's DNS server. If that workload is scaled to zero during the run, it counts
    /// as down instead of idle.
    is_cluster_dns: bool,
    /// The other workloads whose condition depends on this workload's pods.
    dependent_workloads: Vec<usize>,
}

/// The pods of one replicated installation, such as a database cluster, among which the primary fails over.
#[derive(Clone, Debug, Default)]
struct Installation {
    failover_time: SimDuration,
    switchover_time: SimDuration,
    serving: BTreeSet<PodId>,
    primary: Option<PodId>,
    /// The time from which `primary` accepts writes.
    promoted_at: SimTime,
}

/// Records the changes of each workload's condition.
#[derive(Clone, Debug, Default)]
pub(super) struct Conditions {
    requirements: Arc<[Requirements]>,
    installations: Vec<Installation>,
    /// The condition changes of each workload, in time order. During a failover, the last entry is the failover's end,
    /// which is in the future.
    histories: Vec<Vec<(SimTime, Condition)>>,
    /// The pods that have closed their port in a node shutdown, each with its workload's index.
    closed_pods: BTreeSet<(usize, PodId)>,
    /// Whether faults make the lookups of cluster DNS fail.
    pub is_dns_failing: bool,
}

impl Conditions {
    /// Records each workload's initial condition, based on the pods at time zero.
    pub fn new(model: &Model, graph: &ServiceGraph, workloads: Workloads<'_>, key: RunKey) -> Conditions {
        let (mut requirements, installations) = read_requirements(Spec::of(model), model.deployments.len());
        if let Some(dns) = graph.cluster_dns().and_then(|workload| requirements.get_mut(workload)) {
            dns.is_cluster_dns = true;
        }
        let histories = vec![Vec::new(); model.deployments.len()];
        let mut conditions =
            Conditions { requirements: requirements.into(), installations, histories, ..Conditions::default() };
        conditions.add_initial_pods(workloads, key);
        let tracked = (0..model.deployments.len()).filter(|workload| !graph.services_of(*workload).is_empty());
        tracked.for_each(|workload| conditions.record(SimTime::ZERO, workload, workloads, false));
        conditions
    }

    /// Adds the pods that are serving at time zero to their installations. The input does not say which pod is the
    /// primary, so one is chosen at random.
    fn add_initial_pods(&mut self, workloads: Workloads<'_>, key: RunKey) {
        for (id, pod) in (0..).map(PodId).zip(workloads.pods.iter()) {
            let workload = pod.deployment.index();
            if let Some(index) = self.requirements.get(workload).and_then(|needs| needs.installation) {
                self.installations[index].serving.extend(pod.standing().serving.then_some(id));
            }
        }
        for installation in &mut self.installations {
            let Some(first) = installation.serving.first() else { continue };
            let mut draw = key.draw(FIRST_PRIMARY_STREAM, workloads.pods[first.index()].deployment.0.into(), 0);
            let position = draw.below(installation.serving.len() as u64);
            installation.primary = installation.serving.iter().nth(position as usize).copied();
        }
    }

    /// Updates the primary of a pod's installation after the pod has started or stopped serving.
    pub fn on_serving_changed(&mut self, now: SimTime, pod: PodId, workload: WorkloadId, loss: Option<PodLoss>) {
        let has_exited = |loss: PodLoss| matches!(loss.reason, ReplicaLoss::Crashed | ReplicaLoss::NodeDown);
        if loss.is_some_and(has_exited) {
            self.closed_pods.remove(&(workload.index(), pod));
        }
        let Some(index) = self.requirements.get(workload.index()).and_then(|needs| needs.installation) else { return };
        let installation = &mut self.installations[index];
        match loss {
            Some(loss) => installation.remove(now, pod, loss.reason),
            None if self.closed_pods.contains(&(workload.index(), pod)) => {}
            None => {
                installation.serving.insert(pod);
                installation.primary.get_or_insert(pod);
            }
        }
    }

    /// Stops counting a pod that is still an endpoint, but refuses connections.
    pub fn on_port_closed(&mut self, pod: PodId, loss: PodLoss) {
        self.on_serving_changed(loss.at, pod, loss.workload, Some(loss));
        self.closed_pods.insert((loss.workload.index(), pod));
    }

    /// Records the condition of a workload whose replicas have changed, and of the workloads whose condition depends on
    /// it. `is_handover` means that a Ready pod is about to take over from the pod that was lost.
    pub fn update(&mut self, now: SimTime, workload: usize, workloads: Workloads<'_>, is_handover: bool) {
        if self.histories.get(workload).is_none_or(Vec::is_empty) {
            return;
        }
        self.record(now, workload, workloads, is_handover);
        for position in 0..self.dependent_workloads_of(workload).len() {
            self.record(now, self.dependent_workloads_of(workload)[position], workloads, is_handover);
        }
    }

    /// Returns the other workloads whose condition depends on the pods of `workload`.
    pub fn dependent_workloads_of(&self, workload: usize) -> &[usize] {
        self.requirements.get(workload).map_or(&[], |needs| &needs.dependent_workloads)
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

    fn record(&mut self, now: SimTime, workload: usize, workloads: Workloads<'_>, is_handover: bool) {
        let previous = self.condition_at(now, workload);
        let is_still_needed = self.requirements[workload].is_cluster_dns && previous != Condition::Idle;
        let is_idle = workloads.deployments[workload].wanted() == 0 && !is_still_needed;
        let is_starting = is_handover || matches!(previous, Condition::Idle | Condition::Starting(_));
        let promoted_at = self.installation_of(workload).map_or(now, |installation| installation.promoted_at);
        let condition = match self.persistent_failure(workload, workloads) {
            _ if is_idle => Condition::Idle,
            Some(failure) if is_starting => Condition::Starting(failure),
            Some(failure) => Condition::Down(failure),
            None if promoted_at > now => Condition::Down(OwnFailure::PrimaryFailover),
            None => Condition::Works,
        };
        let history = &mut self.histories[workload];
        history.truncate(history.partition_point(|(at, _)| *at <= now));
        if history.is_empty() || condition != previous {
            history.push((now, condition));
        }
        if condition == Condition::Down(OwnFailure::PrimaryFailover) {
            history.push((promoted_at, Condition::Works));
        }
    }

    fn installation_of(&self, workload: usize) -> Option<&Installation> {
        Some(&self.installations[self.requirements.get(workload)?.installation?])
    }

    /// Returns a workload's failure, if any. Failovers are excluded, because they end by themselves.
    fn persistent_failure(&self, workload: usize, workloads: Workloads<'_>) -> Option<OwnFailure> {
        if self.count_accepting_pods(workload, workloads) == 0 {
            return Some(OwnFailure::NoServingPod);
        }
        let needs = &self.requirements[workload];
        if needs.is_cluster_dns && self.is_dns_failing {
            return Some(OwnFailure::LookupsFail);
        }
        let lost_primary = || {
            let set = workloads.stateful_set(workload).filter(|_| needs.has_fixed_primary)?;
            let accepts = |pod| workloads.is_serving(pod) && !self.closed_pods.contains(&(workload, pod));
            (!set.pod_at(0).is_some_and(accepts)).then_some(OwnFailure::PrimaryLost)
        };
        needs.quorum.as_ref().and_then(|quorum| self.lost_quorum(quorum, workloads)).or_else(lost_primary)
    }

    /// Counts the serving pods of a workload that accept connections.
    fn count_accepting_pods(&self, workload: usize, workloads: Workloads<'_>) -> u32 {
        let closed = self.closed_pods.range((workload, PodId(0))..(workload + 1, PodId(0)));
        let closed = closed.filter(|(_, pod)| workloads.is_serving(*pod)).count();
        workloads.deployments[workload].serving.saturating_sub(closed as u32)
    }

    /// Returns `QuorumLost` if too few voters are serving. After a scale-in, the removed voters are assumed to have
    /// left the membership, so a majority of the new size is enough.
    fn lost_quorum(&self, quorum: &QuorumSpec, workloads: Workloads<'_>) -> Option<OwnFailure> {
        let voters = || quorum.workloads.iter().filter_map(|it| Some((*it, workloads.deployments.get(*it)?.wanted())));
        let desired: u32 = voters().map(|(_, desired)| desired).sum();
        let left: u32 = voters().map(|(voter, desired)| self.count_accepting_pods(voter, workloads).min(desired)).sum();
        let needed = if desired < quorum.members { quorum.needed.min(desired / 2 + 1) } else { quorum.needed };
        (left < needed).then_some(OwnFailure::QuorumLost { left, needed })
    }
}

impl Installation {
    /// Removes a pod. If that pod was the primary, promotes the newest serving pod, because in a rolling update the
    /// newest pod is already up to date.
    fn remove(&mut self, now: SimTime, pod: PodId, reason: ReplicaLoss) {
        self.serving.remove(&pod);
        if self.primary != Some(pod) {
            return;
        }
        let is_graceful = matches!(reason, ReplicaLoss::Replaced | ReplicaLoss::Deleted);
        let delay = if is_graceful { self.switchover_time } else { self.failover_time };
        self.primary = self.serving.last().copied();
        self.promoted_at = if self.primary.is_some() { self.promoted_at.max(now + delay) } else { now };
    }
}

/// Returns the requirements of the first `count` workloads, and the installations that they refer to.
fn read_requirements(spec: Spec<'_>, count: usize) -> (Vec<Requirements>, Vec<Installation>) {
    let (mut all, mut installations) = (vec![Requirements::default(); count], Vec::new());
    for index in 0..count {
        let workload = spec.workload(index);
        let (software, quorum) = (workload.software(), workload.quorum());
        let mut observed = quorum.as_ref().map(|quorum| quorum.workloads.clone()).unwrap_or_default();
        if software.availability == Availability::Failover {
            let mut peers = workload.software_group();
            peers
                .retain(|peer| *peer < count && spec.workload(*peer).software().availability == Availability::Failover);
            let shared = peers.iter().find_map(|peer| all[*peer].installation);
            all[index].installation = shared.or(Some(installations.len()));
            let (failover_time, switchover_time) = (software.failover_time, software.switchover_time);
            installations.extend(shared.is_none().then(|| Installation {
                failover_time,
                switchover_time,
                ..Default::default()
            }));
            observed.extend(peers);
        }
        for other in observed.into_iter().filter(|other| *other != index && *other < count) {
            if !all[other].dependent_workloads.contains(&index) {
                all[other].dependent_workloads.push(index);
            }
        }
        all[index].has_fixed_primary = software.availability == Availability::FixedPrimary;
        all[index].quorum = quorum;
    }
    (all, installations)
}
