//! The time for which each service is down or degraded. The trackers store replica counts instead of individual pods,
//! which makes each pod change cheap to process.
//!
//! A service is *down* while it has desired replicas and none is serving. It is *degraded* from the loss of a replica
//! until as many replicas are serving as before the loss. Scale-ups and rolling updates do not count as losses, unless
//! they take the service down.
//!
//! These trackers count only a service's own pods. The submodules measure what users see:
//!
//! | file | contents |
//! | --- | --- |
//! | `graph` | the collector, which evaluates the graph of services when the run ends |
//! | `conditions`, `stores` | whether each workload works by itself; quorum, primaries and failovers |
//! | `downtime`, `evidence` | the downtime of each service and its limit; whether the requests confirm it |
//! | `requests`, `stream` | the outages that failed requests show; the requests that count for one service |
//! | `users` | the time lost and the latency |
//! | `redundancy` | the time to restore replicas, apart from those that wait for a failed zone |
//! | `workloads` | the view of the cluster that these files read |

mod conditions;
mod downtime;
mod evidence;
mod graph;
mod redundancy;
mod requests;
mod stores;
mod stream;
mod users;
mod workloads;

pub(crate) use graph::ServiceGraphMetrics;
pub(crate) use requests::SimulatedRequests;
use workloads::Workloads;

use crate::engine::controllers::deployment::Deployment;
use crate::ids::{NodeId, WorkloadId};
use crate::measures::{count_metric, duration_metric};
use crate::model::Model;
use crate::objects::MonitoredService;
use crate::plan::ZoneId;
use crate::record::{
    DEGRADED, DOWNTIME, LostReplica, REPLICATED_DOWNTIME, ReplicaLoss, SERVICES_DOWN, ServiceImpact, ServiceOutage,
    WORKLOADS_TOLD, service_measures_of,
};
use sim_kernel::{SimDuration, SimTime};
use sim_study::Metric;
use std::sync::Arc;

/// The number of outages kept per service, and of lost replicas kept per outage.
const MAX_OUTAGE_RECORDS: usize = 8;
/// The maximum number of degraded periods kept per service. A node group update causes one degraded period for each
/// node that it replaces.
const MAX_DEGRADED_PERIODS: usize = 16;

/// The loss of a serving pod, with its time, location and cause.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PodLoss {
    pub(super) workload: WorkloadId,
    pub(super) node: NodeId,
    pub(super) zone: ZoneId,
    pub(super) at: SimTime,
    pub(super) reason: ReplicaLoss,
    pub(super) event: Option<u32>,
    /// Whether the pod's replacement is already Ready, and is only waiting to be added as a Service endpoint.
    pub(super) has_ready_replacement: bool,
}

/// Tracks the downtime of all services of a run.
#[derive(Clone, Debug, Default)]
pub(crate) struct ServiceOutageMetrics {
    services: Arc<[MonitoredService]>,
    /// The indices of each workload's services.
    services_by_workload: Arc<[Vec<usize>]>,
    trackers: Vec<OutageTracker>,
    period: MeasurementPeriod,
}

/// The service downtime metrics of a run.
pub(crate) struct OutageResults {
    /// The metrics of all services together.
    pub totals: Vec<Metric>,
    /// The metrics of individual services.
    pub per_service: Vec<Metric>,
    pub unfinished_metrics: Vec<String>,
    pub affected_services: Vec<ServiceImpact>,
}

#[derive(Clone, Copy, Debug, Default)]
struct MeasurementPeriod {
    /// The start of the measurement. This is the end of the warm-up, unless the scenario's first fault or change comes
    /// earlier.
    counted_from: SimTime,
    /// The time by which every service should have a serving pod. A service without one counts as down from then on.
    /// `None` if the run simulates the creation of the cluster.
    startup_deadline: Option<SimTime>,
}

#[derive(Clone, Copy, Debug, Default)]
struct ServiceReplicas {
    desired: u32,
    serving: u32,
    /// The serving pods, capped at each workload's desired replicas.
    serving_up_to_desired: u32,
}

#[derive(Clone, Copy, Debug, Default)]
enum ServiceStatus {
    /// The service has a serving pod, or has no desired replicas.
    #[default]
    Up,
    /// The service is waiting for its first pod.
    Starting(SimTime),
    /// The service has lost its last pod.
    Down(SimTime),
}

#[derive(Clone, Debug)]
struct Outage {
    from: SimTime,
    until: SimTime,
    never_served: bool,
    desired_replicas: u32,
    lost_pods: Vec<PodLoss>,
}

#[derive(Clone, Debug, Default)]
struct OutageTracker {
    replicas: ServiceReplicas,
    phase: ServiceStatus,
    /// The number of desired replicas when `phase` began.
    desired_at_phase_start: u32,
    /// The start of the current degraded period, and the number of replicas that were serving before it.
    degraded_since: Option<(SimTime, u32)>,
    /// The desired replicas when the service first became degraded.
    desired_at_first_degradation: Option<u32>,
    /// The most recent pod losses since all desired replicas were last serving.
    recent_losses: Vec<PodLoss>,
    downtime: SimDuration,
    degraded_time: SimDuration,
    outages: Vec<Outage>,
    degraded_periods: Vec<(SimTime, SimTime)>,
}

impl ServiceOutageMetrics {
    /// Creates the trackers from the cluster's pods at time zero.
    pub fn new(model: &Model, deployments: &[Deployment]) -> ServiceOutageMetrics {
        let services = model.monitored_services();
        let mut services_of = vec![Vec::new(); deployments.len()];
        for (index, service) in services.iter().enumerate() {
            for workload in service.workloads.iter() {
                services_of[*workload].push(index);
            }
        }
        let period = MeasurementPeriod::of(model);
        let mut trackers = vec![OutageTracker::default(); services.len()];
        for (tracker, service) in trackers.iter_mut().zip(&services) {
            tracker.update(SimTime::ZERO, ServiceReplicas::for_service(service, deployments), None, period);
        }
        ServiceOutageMetrics { services: services.into(), services_by_workload: services_of.into(), trackers, period }
    }

    /// Updates a workload's services after its desired or serving replicas have changed.
    pub fn update(&mut self, now: SimTime, workload: WorkloadId, deployments: &[Deployment], loss: Option<PodLoss>) {
        for &index in self.services_by_workload.get(workload.index()).into_iter().flatten() {
            self.trackers[index].update(
                now,
                ServiceReplicas::for_service(&self.services[index], deployments),
                loss,
                self.period,
            );
        }
    }

    /// Returns the results of a run that ends at `end`.
    pub fn results(&self, model: &Model, end: SimTime) -> OutageResults {
        let mut results = OutageResults {
            totals: Vec::new(),
            per_service: Vec::new(),
            unfinished_metrics: Vec::new(),
            affected_services: Vec::new(),
        };
        for (service, tracker) in self.services.iter().zip(&self.trackers) {
            let impact = tracker.clone().finish(service, model, end, self.period);
            let names = service_measures_of(&service.metric_name);
            let has_objective = model.objectives.iter().any(|objective| names.contains(&objective.measure));
            if has_objective || self.services.len() <= WORKLOADS_TOLD {
                let values = [(impact.down, impact.is_down_at_end), (impact.degraded, impact.is_degraded_at_end)];
                for (name, (value, is_unfinished)) in names.into_iter().zip(values) {
                    results.unfinished_metrics.extend(is_unfinished.then(|| name.clone()));
                    results.per_service.push(duration_metric(name, Some(value)));
                }
            }
            if impact.degraded > SimDuration::ZERO && (impact.is_service || has_objective) {
                results.affected_services.push(impact);
            }
        }
        results.add_totals();
        results
    }
}

impl MeasurementPeriod {
    fn of(model: &Model) -> MeasurementPeriod {
        let (warm_up_end, first_step) = (SimTime::ZERO + model.warm_up, model.objects.first_step(model));
        MeasurementPeriod {
            counted_from: first_step.map_or(warm_up_end, |first| first.min(warm_up_end)),
            startup_deadline: model.creation.is_none().then(|| first_step.unwrap_or(warm_up_end)),
        }
    }

    /// Returns the time from which the wait for a service's first pod counts as an outage. The wait counts only if it
    /// lasts beyond `startup_deadline` or until the end of the run.
    fn start_of_late_startup(self, since: SimTime, until: SimTime, is_end_of_run: bool) -> Option<SimTime> {
        match self.startup_deadline.filter(|deadline| since < *deadline || since == SimTime::ZERO) {
            Some(deadline) if deadline < until => Some(deadline),
            _ => is_end_of_run.then(|| since.max(self.counted_from)),
        }
    }
}

impl OutageResults {
    fn add_totals(&mut self) {
        let services = || self.affected_services.iter().filter(|impact| impact.is_service);
        let down = |impact: &ServiceImpact| (impact.down, impact.is_down_at_end);
        let times: [(&str, Vec<(SimDuration, bool)>); 3] = [
            (DOWNTIME, services().map(down).collect()),
            (REPLICATED_DOWNTIME, services().filter(|impact| impact.replicas > 1).map(down).collect()),
            (DEGRADED, services().map(|impact| (impact.degraded, impact.is_degraded_at_end)).collect()),
        ];
        let services_down = services().filter(|impact| impact.down > SimDuration::ZERO).count();
        for (name, durations) in times {
            let longest = durations.iter().map(|(time, _)| *time).max().unwrap_or(SimDuration::ZERO);
            self.totals.push(duration_metric(name, Some(longest)));
            self.unfinished_metrics
                .extend(durations.iter().any(|(_, is_unfinished)| *is_unfinished).then(|| name.to_owned()));
        }
        self.totals.push(count_metric(SERVICES_DOWN, services_down as u64));
    }
}

impl ServiceReplicas {
    fn for_service(service: &MonitoredService, deployments: &[Deployment]) -> ServiceReplicas {
        let mut sum = ServiceReplicas::default();
        for deployment in service.workloads.iter().map(|workload| &deployments[*workload]) {
            sum.desired = sum.desired.saturating_add(deployment.desired_replicas());
            sum.serving += deployment.serving;
            sum.serving_up_to_desired += deployment.serving.min(deployment.desired_replicas());
        }
        sum
    }
}

impl OutageTracker {
    fn update(&mut self, at: SimTime, current: ServiceReplicas, loss: Option<PodLoss>, period: MeasurementPeriod) {
        let before = std::mem::replace(&mut self.replicas, current);
        let is_unserved = current.desired > 0 && current.serving == 0;
        let loss = loss.filter(|loss| {
            !loss.has_ready_replacement && (current.serving_up_to_desired < before.serving_up_to_desired || is_unserved)
        });
        if let Some(loss) = loss {
            self.recent_losses.push(loss);
            let outdated = self.recent_losses.len().saturating_sub(MAX_OUTAGE_RECORDS.min(current.desired as usize));
            self.recent_losses.drain(..outdated);
            if is_unserved || loss.reason != ReplicaLoss::Replaced {
                self.begin_degraded_period(at, before.serving_up_to_desired.max(1));
            }
        }
        match (self.phase, is_unserved) {
            (ServiceStatus::Up, true) => {
                self.phase = if loss.is_some() { ServiceStatus::Down(at) } else { ServiceStatus::Starting(at) };
                self.desired_at_phase_start = current.desired;
            }
            (_, false) => self.end_outage(at, false, period),
            (_, true) => {}
        }
        if self.degraded_since.is_some_and(|(_, serving_before)| {
            !is_unserved && current.serving_up_to_desired >= serving_before.min(current.desired)
        }) {
            self.end_degraded_period(at, period);
        }
        if current.serving_up_to_desired >= current.desired {
            self.recent_losses.clear();
        }
    }

    fn begin_degraded_period(&mut self, at: SimTime, serving_before: u32) {
        self.degraded_since.get_or_insert((at, serving_before));
        self.desired_at_first_degradation.get_or_insert(self.replicas.desired);
    }

    fn end_degraded_period(&mut self, at: SimTime, period: MeasurementPeriod) {
        let since = self.degraded_since.take().map(|(since, _)| since.max(period.counted_from));
        let Some(from) = since.filter(|from| *from < at) else { return };
        self.degraded_time += at - from;
        push_bounded(&mut self.degraded_periods, (from, at), MAX_DEGRADED_PERIODS, |(from, until)| *until - *from);
    }

    /// Ends the current outage, if there is one.
    fn end_outage(&mut self, at: SimTime, is_end_of_run: bool, period: MeasurementPeriod) {
        let (from, never_served) = match std::mem::take(&mut self.phase) {
            ServiceStatus::Up => return,
            ServiceStatus::Down(since) => (since.max(period.counted_from), false),
            ServiceStatus::Starting(since) => match period.start_of_late_startup(since, at, is_end_of_run) {
                Some(from) => (from, true),
                None => return,
            },
        };
        if at <= from {
            return;
        }
        self.downtime += at - from;
        if self.degraded_since.is_none() {
            self.degraded_time += at - from;
        }
        let lost_pods = if never_served { Vec::new() } else { self.recent_losses.clone() };
        let outage = Outage { from, until: at, never_served, desired_replicas: self.desired_at_phase_start, lost_pods };
        push_bounded(&mut self.outages, outage, MAX_OUTAGE_RECORDS, Outage::length);
    }

    fn finish(
        mut self,
        service: &MonitoredService,
        model: &Model,
        end: SimTime,
        period: MeasurementPeriod,
    ) -> ServiceImpact {
        let is_down_at_end = !matches!(self.phase, ServiceStatus::Up);
        let is_degraded_at_end = is_down_at_end || self.degraded_since.is_some();
        self.end_outage(end, true, period);
        self.end_degraded_period(end, period);
        let longest = self.outages.iter().max_by_key(|outage| outage.length());
        let to_record = |outage: &Outage| ServiceOutage {
            from: outage.from,
            until: (outage.until < end || !is_down_at_end).then_some(outage.until),
            never_served: outage.never_served,
            lost: outage.lost_pods.iter().map(|loss| loss.to_record(model)).collect(),
        };
        ServiceImpact {
            service: service.name.clone(),
            metric_name: service.metric_name.clone(),
            workloads: service.workloads.iter().map(|workload| model.workload_full_name(*workload)).collect(),
            replicas: longest
                .map(|outage| outage.desired_replicas)
                .or(self.desired_at_first_degradation)
                .unwrap_or(self.replicas.desired),
            is_service: service.is_service,
            down: self.downtime,
            degraded: self.degraded_time,
            is_down_at_end,
            is_degraded_at_end,
            outages: self.outages.iter().map(to_record).collect(),
            degraded_periods: self.degraded_periods,
        }
    }
}

/// Appends `latest` to `periods`. If there are then more than `max`, drops the shortest of the earlier ones.
fn push_bounded<T>(periods: &mut Vec<T>, latest: T, max: usize, length: impl Fn(&T) -> SimDuration) {
    periods.push(latest);
    if periods.len() > max {
        let shortest = (0..max).min_by_key(|index| length(&periods[*index]));
        periods.remove(shortest.unwrap_or(0));
    }
}

impl Outage {
    fn length(&self) -> SimDuration {
        self.until - self.from
    }
}

impl PodLoss {
    fn to_record(self, model: &Model) -> LostReplica {
        LostReplica {
            workload: model.workload_full_name(self.workload.index()),
            node: self.node.0,
            zone: model.cluster.zones[self.zone.index()].name.clone(),
            at: self.at,
            how: self.reason,
            event: self.event,
        }
    }
}
