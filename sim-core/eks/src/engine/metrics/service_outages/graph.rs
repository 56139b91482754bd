//! Measures the availability of services as their users see it, using the graph of dependencies between services.
//!
//! During the run, only the changes of each workload's own condition are recorded, which is cheap. The graph is
//! evaluated for these changes when the run ends.

use super::conditions::{Condition, Conditions, OwnFailure};
use super::downtime::{FailingLookups, dependency_changes, service_downtimes, workload_changes};
use super::redundancy::{ReplicaRecovery, WaitingReplicas};
use super::registration::{TargetLoss, Targets};
use super::{MeasurementPeriod, PodLoss, Workloads};
use crate::engine::cluster::pod::Pod;
use crate::ids::{PodId, WorkloadId};
use crate::measures::{build_metric, duration_metric};
use crate::model::Model;
use crate::record::{
    DependencyRecord, LimitStatus, PUBLIC_DOWNTIME, ReducedRedundancy, ReplicaLoss, SERVICE_DOWNTIME, SERVICE_RECOVERY,
    SERVICES_OVER_LIMIT, ServiceDowntime, WORKLOADS_TOLD, service_downtime_metric,
};
use crate::spec::ServiceGraph;
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};
use sim_study::Metric;
use std::collections::BTreeMap;
use std::sync::Arc;

const REGISTRATION_STREAM: StreamId = StreamId::new("service/target-registration");

/// Collects the metrics of the service graph.
#[derive(Clone, Debug, Default)]
pub(crate) struct ServiceGraphMetrics {
    graph: Arc<ServiceGraph>,
    conditions: Conditions,
    recovery: ReplicaRecovery,
    /// The targets of the workloads whose load balancers need time to use a new pod, by workload index.
    targets: BTreeMap<usize, Targets>,
    /// The run's key; `None` until the cluster's pods exist.
    key: Option<RunKey>,
    /// The history of DNS failures at resolvers outside the service graph, in time order.
    failing_lookups: Vec<(SimTime, FailingLookups)>,
}

/// The metrics and records of the service graph in one run.
#[derive(Default)]
pub(crate) struct ServiceGraphResults {
    /// The metrics of all services together.
    pub totals: Vec<Metric>,
    pub per_service: Vec<Metric>,
    pub unfinished_metrics: Vec<String>,
    pub downtimes: Vec<ServiceDowntime>,
    pub reduced_redundancy: Vec<ReducedRedundancy>,
    pub slowest_to_recover: Option<String>,
}

impl ServiceGraphMetrics {
    /// Creates the collector from the cluster's pods at time zero.
    pub fn new(model: &Model, workloads: Workloads<'_>, key: RunKey) -> ServiceGraphMetrics {
        let graph = ServiceGraph::of(model);
        let conditions = Conditions::new(model, &graph, workloads, key);
        let recovery = ReplicaRecovery::new(workloads);
        let targets = initial_targets(&graph, workloads);
        ServiceGraphMetrics { graph: Arc::new(graph), conditions, recovery, targets, key: Some(key), ..Self::default() }
    }

    /// Records that a pod has stopped serving, or has started serving if `loss` is `None`.
    pub fn on_serving_changed(&mut self, now: SimTime, pod: PodId, workloads: Workloads<'_>, loss: Option<PodLoss>) {
        let workload = workloads.pods[pod.index()].deployment;
        match loss {
            Some(loss) => self.remove_target(now, &workloads.pods[pod.index()], target_loss(pod, loss, workloads)),
            None => self.add_target(now, &workloads.pods[pod.index()]),
        }
        self.conditions.on_serving_changed(now, pod, workload, loss);
        self.conditions.update(now, workload.index(), workloads, loss.is_some_and(|loss| loss.has_ready_replacement));
        let is_lost = loss.is_some_and(|loss| !workloads.nodes[loss.node.index()].is_emptied_by_will());
        self.update_recovery_with_related_workloads(now, workload.index(), workloads, is_lost);
    }

    /// Registers a pod with its load balancers. Call it before the workload's condition is updated.
    fn add_target(&mut self, now: SimTime, pod: &Pod) {
        let workload = pod.deployment.index();
        let (Some(key), Some(delays)) = (self.key, self.graph.target_delays(workload)) else { return };
        let mut draw = key.draw(REGISTRATION_STREAM, pod.entity(), pod.life().into());
        let delay = match self.conditions.condition_at(now, workload) {
            // Neither the first start of a workload nor a handover in a rollout is an outage.
            Condition::Idle | Condition::Starting(_) => SimDuration::ZERO,
            _ => delays.iter().map(|delay| delay.sample(&mut draw)).min().unwrap_or_default(),
        };
        self.targets.entry(workload).or_default().add(now, pod.entity(), pod.ready_since, now + delay);
    }

    fn remove_target(&mut self, now: SimTime, pod: &Pod, loss: TargetLoss) {
        if let Some(targets) = self.targets.get_mut(&pod.deployment.index()) {
            targets.remove(now, pod.entity(), loss);
        }
    }

    /// Records that a pod refuses connections, although it is still an endpoint. CoreDNS is exempt, because it answers
    /// until it exits.
    pub fn on_port_closed(&mut self, pod: PodId, workloads: Workloads<'_>, loss: PodLoss) {
        if self.graph.cluster_dns() != Some(loss.workload.index()) {
            self.remove_target(loss.at, &workloads.pods[pod.index()], TargetLoss::Failed);
            self.conditions.on_port_closed(pod, loss);
            self.conditions.update(loss.at, loss.workload.index(), workloads, false);
        }
    }

    /// Records that the desired replicas of a workload have changed.
    pub fn on_scaled(&mut self, now: SimTime, workload: WorkloadId, workloads: Workloads<'_>) {
        self.conditions.update(now, workload.index(), workloads, false);
        self.update_recovery_with_related_workloads(now, workload.index(), workloads, false);
    }

    /// Records that a zone has failed or recovered.
    pub fn on_failed_zones_changed(&mut self, now: SimTime, workloads: Workloads<'_>) {
        (0..workloads.deployments.len()).for_each(|workload| self.update_recovery(now, workload, workloads, false));
    }

    /// Records whether faults make cluster DNS or the VPC resolver fail, although the CoreDNS pods may be serving.
    pub fn set_dns_failing(
        &mut self,
        now: SimTime,
        is_failing: bool,
        is_upstream_failing: bool,
        workloads: Workloads<'_>,
    ) {
        let lookups = match () {
            () if is_failing && self.graph.cluster_dns().is_none() => FailingLookups::All,
            () if is_upstream_failing => FailingLookups::External,
            () => FailingLookups::None,
        };
        self.failing_lookups.push((now, lookups));
        self.conditions.is_dns_failing = is_failing;
        if let Some(dns) = self.graph.cluster_dns() {
            self.conditions.update(now, dns, workloads, false);
        }
    }

    /// Returns whether the serving pods of a workload fail their requests, because they have no quorum or primary.
    pub fn lacks_quorum_or_primary(&self, now: SimTime, workload: usize) -> bool {
        match self.conditions.condition_at(now, workload) {
            Condition::Starting(failure) | Condition::Down(failure) => {
                !matches!(failure, OwnFailure::NoServingPod | OwnFailure::LookupsFail)
            }
            Condition::Idle | Condition::Works => false,
        }
    }

    /// Updates the missing replicas of a workload. During a zone failure, also updates the other workloads of its
    /// service, and the workloads whose condition depends on its pods.
    fn update_recovery_with_related_workloads(
        &mut self,
        now: SimTime,
        workload: usize,
        workloads: Workloads<'_>,
        is_lost: bool,
    ) {
        self.update_recovery(now, workload, workloads, is_lost);
        if !workloads.failed_zones.is_empty() {
            let dependent_workloads = self.conditions.dependent_workloads_of(workload).iter().copied();
            let related: Vec<usize> = self.service_peers(workload).chain(dependent_workloads).collect();
            related.into_iter().for_each(|other| self.update_recovery(now, other, workloads, false));
        }
    }

    fn update_recovery(&mut self, now: SimTime, workload: usize, workloads: Workloads<'_>, is_lost: bool) {
        // A workload in a failover counts as working, because the failover completes without the replicas that wait for
        // a failed zone.
        let works = |peer: usize| {
            matches!(
                self.conditions.condition_at(now, peer),
                Condition::Works | Condition::Down(OwnFailure::PrimaryFailover)
            )
        };
        let waiting = WaitingReplicas::of(workload, workloads).filter(|_| self.service_peers(workload).any(works));
        self.recovery.update(now, workload, workloads, waiting, is_lost);
    }

    /// Returns the members of a workload's most specific service, including the workload.
    fn service_peers(&self, workload: usize) -> impl Iterator<Item = usize> + '_ {
        let service = self.graph.services_of(workload).first();
        service.into_iter().flat_map(|service| self.graph.services()[*service].members.iter().copied())
    }

    /// Returns the results of a run that ends at `end`. `unschedulable` has the creation time of each workload's oldest
    /// unschedulable pod.
    pub fn results(
        &self,
        model: &Model,
        (workloads, unschedulable): (Workloads<'_>, &[Option<SimTime>]),
        dependencies: &[DependencyRecord],
        end: SimTime,
    ) -> ServiceGraphResults {
        let period = MeasurementPeriod::of(model);
        let mut changes = Vec::new();
        for (workload, history) in self.conditions.histories().iter().enumerate() {
            let without_target = self.targets.get(&workload).map_or(&[][..], Targets::unhealthy_periods);
            changes.extend(workload_changes(workload, history, without_target, period, end));
        }
        for ((spec, record), member) in
            model.objects.dependencies.iter().zip(dependencies).zip(model.workload_count()..)
        {
            changes.extend(dependency_changes(member, spec, &record.outages));
        }
        let mut results = ServiceGraphResults::default();
        let is_small = self.graph.services().len() <= WORKLOADS_TOLD;
        let downtimes = service_downtimes(&self.graph, changes, &self.failing_lookups, (period.counted_from, end));
        for (service, downtime) in self.graph.services().iter().zip(downtimes) {
            let name = service_downtime_metric(&service.metric_name);
            if !service.is_dependency && (is_small || model.objectives.iter().any(|it| it.measure == name)) {
                results.unfinished_metrics.extend(downtime.is_down_at_end.then(|| name.clone()));
                results.per_service.push(duration_metric(name, Some(downtime.down)));
            }
            results.downtimes.extend((service.is_judged && downtime.down > SimDuration::ZERO).then_some(downtime));
        }
        results.add_totals(model.objects.service_limits.is_some());
        let recovery = self.recovery.results(model, end, workloads.fault_times, unschedulable);
        results.totals.push(duration_metric(SERVICE_RECOVERY, recovery.duration));
        results.unfinished_metrics.extend(recovery.is_unfinished.then(|| SERVICE_RECOVERY.to_owned()));
        (results.reduced_redundancy, results.slowest_to_recover) = (recovery.reduced_redundancy, recovery.slowest);
        results
    }
}

impl ServiceGraphResults {
    fn add_totals(&mut self, has_limits: bool) {
        let count = |status| self.downtimes.iter().filter(|downtime| downtime.status == status).count();
        let (over, undecided) = (count(LimitStatus::Over), count(LimitStatus::Undecided));
        self.totals.push(build_metric(SERVICES_OVER_LIMIT, has_limits.then_some(over as f64)));
        self.unfinished_metrics.extend((undecided > 0).then(|| SERVICES_OVER_LIMIT.to_owned()));
        for (name, is_only_public) in [(SERVICE_DOWNTIME, false), (PUBLIC_DOWNTIME, true)] {
            let mut included = self.downtimes.iter().filter(|downtime| downtime.is_public || !is_only_public);
            let longest = included.clone().map(|downtime| downtime.down).max().unwrap_or(SimDuration::ZERO);
            self.totals.push(duration_metric(name, Some(longest)));
            self.unfinished_metrics.extend(included.any(|downtime| downtime.is_down_at_end).then(|| name.to_owned()));
        }
    }
}

/// Returns the targets at time zero, which are all healthy.
fn initial_targets(graph: &ServiceGraph, workloads: Workloads<'_>) -> BTreeMap<usize, Targets> {
    let mut targets: BTreeMap<usize, Targets> = BTreeMap::new();
    for pod in workloads.pods.iter().filter(|pod| pod.standing().serving) {
        let workload = pod.deployment.index();
        if graph.target_delays(workload).is_some() {
            targets.entry(workload).or_default().add(SimTime::ZERO, pod.entity(), None, SimTime::ZERO);
        }
    }
    targets
}

fn target_loss(pod: PodId, loss: PodLoss, workloads: Workloads<'_>) -> TargetLoss {
    match loss.reason {
        ReplicaLoss::Replaced => TargetLoss::Planned,
        // A blue-green rollout switches the Service away from pods that stay Ready.
        ReplicaLoss::NotReady if workloads.pods[pod.index()].is_ready() => TargetLoss::Planned,
        ReplicaLoss::Deleted if workloads.nodes[loss.node.index()].is_emptied_by_will() => TargetLoss::Planned,
        ReplicaLoss::ZoneCutOff | ReplicaLoss::SubnetDisrupted => TargetLoss::Unreachable,
        _ => TargetLoss::Failed,
    }
}
