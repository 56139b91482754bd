//! Measures the availability of services as their users see it, using the graph of dependencies between services.
//!
//! During the run, only the changes of each workload's own condition are recorded, which is cheap. The graph is
//! evaluated for these changes when the run ends, and held against the requests.

use super::conditions::{Condition, Conditions, OwnFailure};
use super::downtime::{
    FailingLookups, MemberChange, Requests, dependency_changes, service_downtimes, workload_changes,
};
use super::redundancy::{ReplicaRecovery, WaitingReplicas};
use super::requests::{RequestReader, RequestResults, SimulatedRequests};
use super::stores::Stores;
use super::{MeasurementPeriod, PodLoss, Workloads, users};
use crate::engine::metrics::requests::RequestMeasurements;
use crate::ids::{PodId, WorkloadId};
use crate::measures::{build_metric, duration_metric};
use crate::model::Model;
use crate::objects::ServiceLimits;
use crate::record::{
    DependencyRecord, LimitStatus, PUBLIC_DOWNTIME, ReducedRedundancy, RequestLoss, SERVICE_DOWNTIME, SERVICE_RECOVERY,
    SERVICES_OVER_LIMIT, SYNTHETIC_LOSS, ServiceDowntime, ServiceRequests, WORKLOADS_TOLD, service_downtime_metric,
};
use crate::spec::{GraphService, ServiceGraph, Spec, StoreFailure};
use sim_kernel::{RunKey, SimDuration, SimTime};
use sim_study::Metric;
use std::ops::Range;
use std::sync::Arc;

/// Collects the metrics of the service graph.
#[derive(Clone, Debug, Default)]
pub(crate) struct ServiceGraphMetrics {
    graph: Arc<ServiceGraph>,
    conditions: Conditions,
    recovery: ReplicaRecovery,
    counts_volume_waits: bool,
    /// The history of DNS failures at resolvers outside the service graph, in time order.
    failing_lookups: Vec<(SimTime, FailingLookups)>,
    has_fault_without_traffic: bool,
}

/// The metrics and records of the service graph in one run.
#[derive(Default)]
pub(crate) struct ServiceGraphResults {
    /// The metrics of all services together.
    pub totals: Vec<Metric>,
    pub per_service: Vec<Metric>,
    pub unfinished_metrics: Vec<String>,
    pub downtimes: Vec<ServiceDowntime>,
    pub requests: Vec<ServiceRequests>,
    pub request_losses: Vec<RequestLoss>,
    pub has_fault_without_traffic: bool,
    pub reduced_redundancy: Vec<ReducedRedundancy>,
    pub slowest_to_recover: Option<String>,
}

impl ServiceGraphMetrics {
    /// Creates the collector from the cluster's pods at time zero.
    pub fn new(model: &Model, workloads: Workloads<'_>, key: RunKey) -> ServiceGraphMetrics {
        let graph = ServiceGraph::of(model);
        let conditions = Conditions::new(model, &graph, workloads, key);
        let recovery = ReplicaRecovery::new(workloads);
        let counts_volume_waits = model.objects.service_limits.as_ref().is_some_and(|it| it.counts_volume_waits);
        ServiceGraphMetrics { graph: Arc::new(graph), conditions, recovery, counts_volume_waits, ..Self::default() }
    }

    /// Records that the effect of a fault is unknown for lack of traffic, so that the limits cannot be called met.
    pub fn on_fault_without_traffic(&mut self) {
        self.has_fault_without_traffic = true;
    }

    /// Records that a pod has stopped serving, or has started serving if `loss` is `None`.
    pub fn on_serving_changed(&mut self, now: SimTime, pod: PodId, workloads: Workloads<'_>, loss: Option<PodLoss>) {
        let workload = workloads.pods[pod.index()].deployment;
        self.conditions.on_serving_changed(pod, workload, loss);
        self.conditions.update(now, workload.index(), workloads, loss);
        let is_lost = loss.is_some_and(|loss| !workloads.nodes[loss.node.index()].is_voluntarily_disrupted())
            && !workloads.pods[pod.index()].is_preempted_without_fault;
        self.update_recovery_with_related_workloads(now, workload.index(), workloads, is_lost);
    }

    /// Records that a pod refuses connections, although it is still an endpoint. CoreDNS is exempt, because it answers
    /// until it exits.
    pub fn on_port_closed(&mut self, pod: PodId, workloads: Workloads<'_>, loss: PodLoss) {
        if self.graph.cluster_dns() != Some(loss.workload.index()) {
            self.conditions.on_port_closed(pod, loss);
            self.conditions.update(
                loss.at,
                loss.workload.index(),
                workloads,
                Some(PodLoss { has_ready_replacement: false, ..loss }),
            );
        }
    }

    pub fn graph(&self) -> &ServiceGraph {
        &self.graph
    }

    /// Returns whether a workload or cluster DNS has gone down or recovered since the previous call.
    #[inline]
    pub fn take_change(&mut self) -> bool {
        std::mem::take(&mut self.conditions.has_changed)
    }

    /// Returns the time at which the next of the failovers in progress ends.
    pub fn next_failover_end(&self, now: SimTime) -> Option<SimTime> {
        let latest = self.conditions.histories().iter().filter_map(|history| Some(history.last()?.0));
        latest.filter(|at| *at > now).min()
    }

    /// Returns whether CoreDNS is down, or faults make most lookups fail.
    pub fn is_dns_down(&self, now: SimTime) -> bool {
        let Some(dns) = self.graph.cluster_dns() else { return self.conditions.is_dns_failing };
        match self.conditions.condition_at(now, dns) {
            Condition::Down(_) => true,
            // If it has worked before, a Ready pod is about to take over.
            Condition::Starting(_) => !self.conditions.has_started(now, dns),
            Condition::Idle | Condition::Works => false,
        }
    }

    /// Returns whether a workload has lost its last serving pod.
    pub fn has_lost_all_pods(&self, now: SimTime, workload: usize) -> bool {
        self.conditions.condition_at(now, workload) == Condition::Down(OwnFailure::NoServingPod)
    }

    pub fn stores(&self) -> &Stores {
        &self.conditions.stores
    }

    /// Records a change of a store's pod that may trigger a failover, although the pod serves as little as before.
    pub fn on_store_pod_changed(&mut self, now: SimTime, workload: WorkloadId, workloads: Workloads<'_>) {
        self.conditions.update(now, workload.index(), workloads, None);
    }

    /// Records which pods did not reach their store's lock in the Kubernetes API just now.
    pub fn on_locks_checked(&mut self, now: SimTime, without_lock: &[PodId], workloads: Workloads<'_>) {
        if self.conditions.stores.set_pods_without_lock(now, without_lock) {
            for workload in self.stores().workloads_with_lock() {
                self.conditions.update(now, workload, workloads, None);
            }
        }
    }

    /// Records that the desired replicas of a workload have changed.
    pub fn on_scaled(&mut self, now: SimTime, workload: WorkloadId, workloads: Workloads<'_>) {
        self.conditions.update(now, workload.index(), workloads, None);
        self.update_recovery_with_related_workloads(now, workload.index(), workloads, false);
    }

    /// Records that a zone has failed or recovered.
    pub fn on_failed_zones_changed(&mut self, now: SimTime, workloads: Workloads<'_>) {
        for workload in 0..workloads.deployments.len() {
            self.update_recovery(now, workload, workloads, false);
        }
    }

    /// Records whether faults make cluster DNS or the VPC resolver fail, although the CoreDNS pods may be serving.
    pub fn set_dns_failing(
        &mut self,
        now: SimTime,
        is_failing: bool,
        is_upstream_failing: bool,
        workloads: Workloads<'_>,
    ) {
        let lookups = if is_failing && self.graph.cluster_dns().is_none() {
            FailingLookups::All
        } else if is_upstream_failing {
            FailingLookups::External
        } else {
            FailingLookups::None
        };
        self.failing_lookups.push((now, lookups));
        self.conditions.is_dns_failing = is_failing;
        self.conditions.has_changed = true;
        if let Some(dns) = self.graph.cluster_dns() {
            self.conditions.update(now, dns, workloads, None);
        }
    }

    /// Returns whether the serving pods of a workload fail their requests, because its store takes no writes.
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
            let dependent_workloads = self.stores().dependents_of(workload);
            let related: Vec<usize> = self.service_peers(workload).chain(dependent_workloads).collect();
            for other in related {
                self.update_recovery(now, other, workloads, false);
            }
        }
    }

    fn update_recovery(&mut self, now: SimTime, workload: usize, workloads: Workloads<'_>, is_lost: bool) {
        // A workload in a failover counts as working, because the failover completes without the replicas that wait for
        // a failed zone.
        let works = |peer: usize| {
            matches!(
                self.conditions.condition_at(now, peer),
                Condition::Works
                    | Condition::Down(
                        OwnFailure::PrimaryFailover | OwnFailure::Store(StoreFailure::FailoverNotTriggered)
                    )
            )
        };
        let waiting = WaitingReplicas::of(workload, workloads)
            .filter(|_| !self.counts_volume_waits && self.service_peers(workload).any(works));
        self.recovery.update(now, workload, workloads, waiting, is_lost);
    }

    /// Returns the members of a workload's most specific service, including the workload.
    fn service_peers(&self, workload: usize) -> impl Iterator<Item = usize> + '_ {
        let service = self.graph.services_of(workload).first();
        service.into_iter().flat_map(|service| self.graph.services()[*service].members.iter().copied())
    }

    /// Returns the results of a run, and adds to `measured`. `unschedulable` has the creation time of each workload's
    /// oldest unschedulable pod.
    pub fn results(
        &self,
        model: &Model,
        (workloads, unschedulable): (Workloads<'_>, &[Option<SimTime>]),
        dependencies: &[DependencyRecord],
        simulations: &[SimulatedRequests<'_>],
        measured: &mut RequestMeasurements<'_>,
    ) -> ServiceGraphResults {
        let (period, end) = (MeasurementPeriod::of(model), measured.end);
        let changes = self.member_changes(model, dependencies, period, end);
        let has_fault_without_traffic = self.has_fault_without_traffic;
        let mut results = ServiceGraphResults { has_fault_without_traffic, ..ServiceGraphResults::default() };
        let assumed_faults = assumed_fault_periods(model);
        let failed_over = failed_over_dependencies(dependencies);
        let evaluate = |graph: &ServiceGraph, follows_guesses| {
            let graph = &*graph.with_failovers_of(model, &failed_over);
            let (start, conditions) = (period.counted_from, &self.conditions);
            let mut failed = RequestResults::default();
            for requests in simulations {
                RequestReader { requests, graph, conditions, measured: start..end, follows_guesses }
                    .add_to(&mut failed);
            }
            let (changes, lookups) = (changes.clone(), &self.failing_lookups);
            let streams = users::streams_of_users(graph, failed.streams, measured);
            let error_rate = ServiceLimits::error_rate_of(model.objects.service_limits.as_ref());
            let requests = Requests { streams: &streams, outages: &failed.outages, error_rate };
            let downtimes = service_downtimes(graph, changes, lookups, requests, &assumed_faults, (start, end));
            (users::harms(graph, downtimes, streams, error_rate, measured), failed.losses)
        };
        let with_guesses = self.graph.with_guessed_calls(model).map(|graph| evaluate(&graph, true).0);
        let (harms, losses) = evaluate(&self.graph, with_guesses.is_none());
        results.requests =
            users::measure(model, &self.graph, [&harms, with_guesses.as_ref().unwrap_or(&harms)], measured);
        results.request_losses = losses;
        for (service, harm) in self.graph.services().iter().zip(harms) {
            results.add_downtime(model, service, harm.downtime, self.graph.services().len() <= WORKLOADS_TOLD);
        }
        results.add_totals(model.objects.service_limits.is_some());
        let recovery = self.recovery.results(model, end, workloads.fault_times, unschedulable);
        results.totals.push(duration_metric(SERVICE_RECOVERY, recovery.duration));
        let synthetic = results.request_losses.iter().filter(|loss| loss.counts_as_synthetic_loss());
        let largest = synthetic.map(|loss| loss.lost).max().unwrap_or_default();
        results.totals.push(duration_metric(SYNTHETIC_LOSS, model.objects.synthetic_traffic.as_ref().map(|_| largest)));
        if recovery.is_unfinished {
            results.unfinished_metrics.push(SERVICE_RECOVERY.to_owned());
        }
        results.reduced_redundancy = recovery.reduced_redundancy;
        results.slowest_to_recover = recovery.slowest;
        results
    }

    /// Returns the state changes of all workloads and external dependencies.
    fn member_changes(
        &self,
        model: &Model,
        dependencies: &[DependencyRecord],
        period: MeasurementPeriod,
        end: SimTime,
    ) -> Vec<MemberChange> {
        let mut changes = Vec::new();
        for (workload, history) in self.conditions.histories().iter().enumerate() {
            changes.extend(workload_changes(workload, history, period, end));
        }
        for (record, member) in dependencies.iter().zip(model.workload_count()..) {
            changes.extend(dependency_changes(member, &record.outages));
        }
        changes
    }
}

/// Returns the indices of the dependencies whose standby has taken over.
fn failed_over_dependencies(records: &[DependencyRecord]) -> Vec<usize> {
    (0..records.len()).filter(|index| records[*index].outages.iter().any(|it| it.promoted.is_some())).collect()
}

/// Returns the periods of the faults whose duration is assumed, and not stated by the input.
fn assumed_fault_periods(model: &Model) -> Vec<Range<SimTime>> {
    let mut assumed_faults = Vec::new();
    for step in Spec::of(model).steps().filter(|step| step.is_fault()) {
        let duration = step.duration().filter(|duration| model.objects.assumed_fault_durations.contains(duration));
        assumed_faults.extend(duration.map(|duration| step.start_time()..step.start_time() + duration));
    }
    assumed_faults
}

impl ServiceGraphResults {
    /// Adds the downtime of one service. Unless the graph is small, it gets a metric only if an objective needs one.
    fn add_downtime(&mut self, model: &Model, service: &GraphService, downtime: ServiceDowntime, is_small_graph: bool) {
        let name = service_downtime_metric(&service.metric_name);
        if !service.is_dependency && (is_small_graph || model.objectives.iter().any(|it| it.measure == name)) {
            if downtime.is_down_at_end {
                self.unfinished_metrics.push(name.clone());
            }
            self.per_service.push(duration_metric(name, Some(downtime.down)));
        }
        let is_harmed = downtime.down > SimDuration::ZERO || downtime.status == LimitStatus::Over;
        if service.is_judged && is_harmed {
            self.downtimes.push(downtime);
        }
    }

    fn add_totals(&mut self, has_limits: bool) {
        let count = |status| self.downtimes.iter().filter(|downtime| downtime.status == status).count();
        let (over, undecided) = (count(LimitStatus::Over), count(LimitStatus::Undecided));
        self.totals.push(build_metric(SERVICES_OVER_LIMIT, has_limits.then_some(over as f64)));
        let is_unknown = undecided > 0 || has_limits && self.has_fault_without_traffic;
        self.unfinished_metrics.extend(is_unknown.then(|| SERVICES_OVER_LIMIT.to_owned()));
        for (name, is_only_public) in [(SERVICE_DOWNTIME, false), (PUBLIC_DOWNTIME, true)] {
            let mut included = self.downtimes.iter().filter(|downtime| downtime.is_public || !is_only_public);
            let longest = included.clone().map(|downtime| downtime.down).max().unwrap_or(SimDuration::ZERO);
            self.totals.push(duration_metric(name, Some(longest)));
            self.unfinished_metrics.extend(included.any(|downtime| downtime.is_down_at_end).then(|| name.to_owned()));
        }
    }
}
