//! The metrics of capacity planning: the API load that was served, the time until etcd is full, and what growth costs.

use super::extension::{RunExtension, is_within_launch_time};
use crate::engine::clients::in_cluster::unhindered_rate;
use crate::engine::clients::state::Clients;
use crate::engine::controllers::job::Job;
use crate::engine::etcd::state::EtcdCluster;
use crate::engine::faults::state::Faults;
use crate::engine::metrics::api_clients::ClientMetrics;
use crate::engine::metrics::costs::RunCost;
use crate::engine::world::World;
use crate::fault::Effect;
use crate::measures::{build_metric, count_metric, duration_metric};
use crate::model::Model;
use crate::plan::{Change, WorkloadCall};
use crate::record::{DecidingFilter, DetailedRecord, PodWait, WaitPhase, WorkloadWaits};
use crate::spec::Spec;
use sim_kernel::{SimTime, Simulation};
use sim_study::Metric;
use std::borrow::Cow;

const PODS_WITHOUT_CAPACITY: &str = "pods.without_capacity";
/// The rate from which a closed-loop client reports its throughput, in requests per second.
const REPORTED_RATE_MIN: f64 = 1.0;
/// The value of `etcd.time_to_quota` for a database that grows slower than this, or not at all: ten years.
const TIME_TO_QUOTA_MAX_S: f64 = 3650.0 * 86_400.0;

/// Adds `jobs.completion_time` if it applies. Returns its name if a Job has not succeeded, so that it is a lower bound.
pub(super) fn add_job_completion_time(
    model: &Model,
    jobs: &[Job],
    end: SimTime,
    metrics: &mut Vec<Metric>,
) -> Option<String> {
    const METRIC: &str = "jobs.completion_time";
    if jobs.is_empty() && model.objectives.iter().all(|objective| objective.measure != METRIC) {
        return None;
    }
    let times = || jobs.iter().filter_map(|job| job.completion_time(end));
    metrics.push(duration_metric(METRIC, times().map(|(time, _)| time).max()));
    times().any(|(_, has_succeeded)| !has_succeeded).then(|| METRIC.to_owned())
}

impl World {
    /// Returns the metrics of [`crate::measures::CAPACITY`] that apply to the run, or that an objective names.
    pub(super) fn capacity_metrics(&self, end: SimTime) -> Vec<Metric> {
        let is_named = |name: &str| self.model.objectives.iter().any(|objective| objective.measure == name);
        let mut metrics = Vec::new();
        for index in (0..self.model.workloads.len()).filter(|at| self.model.workloads[*at].does != WorkloadCall::Watch)
        {
            let [offered, served, latency] =
                throughput_metrics(&self.model, &self.clients, &self.metrics.clients, index, end);
            let applies = self.model.objects.api_load.is_open_loop(index) || offered.value >= Some(REPORTED_RATE_MIN);
            let is_kept = |metric: &Metric| applies || is_named(&metric.name);
            metrics.extend([offered, served, latency].into_iter().filter(is_kept));
        }
        if may_etcd_grow(&self.model, &self.etcd) || is_named("etcd.time_to_quota") {
            let growth = etcd_growth_bytes_per_s(&self.model, &self.etcd, &self.faults, end);
            let seconds = self.etcd.database.free_bytes() as f64 / growth.max(f64::MIN_POSITIVE);
            metrics.push(build_metric("etcd.time_to_quota", Some(seconds.min(TIME_TO_QUOTA_MAX_S))));
        }
        let scales = self.model.steps.iter().any(|step| matches!(step.change, Change::ScaleDeployment { .. }));
        let is_changed = !self.model.has_traffic() && Spec::of(&self.model).steps().any(|step| !step.is_fault());
        if scales || is_changed || is_named("cost.month.end") {
            metrics.push(RunCost::monthly_cost_at_end(&self.bill, &self.model, end));
        }
        if self.kubelets.root_volumes().is_watched() || is_named("disk.evicted") {
            metrics.push(count_metric("disk.evicted", self.kubelets.root_volumes().evicted));
        }
        if is_named("pods.over_quota") {
            metrics.push(count_metric("pods.over_quota", pods_over_quota(&self.model)));
        }
        metrics
    }
}

fn pods_over_quota(model: &Model) -> u64 {
    let mut scaled = Cow::Borrowed(model);
    let has_quotas = !model.objects.resource_quotas.is_empty();
    for step in Spec::of(model).steps().filter(|step| has_quotas && step.start_time().since_start() < model.warm_up) {
        if let Some((workload, replicas)) = step.scaled_workload_and_replicas() {
            scaled.to_mut().plan.deployments[workload].replicas = replicas;
        }
    }
    let refused = scaled.workloads_over_quota().into_iter();
    refused.map(|(index, admitted, _)| u64::from(scaled.deployments[index].replicas - admitted)).sum()
}

fn judges_pods_without_capacity(model: &Model) -> bool {
    model.objectives.iter().any(|objective| objective.measure == PODS_WITHOUT_CAPACITY)
}

/// Copies a run at its end, if `pods.without_capacity` may depend on what happens next.
pub(super) fn prepare_extension(simulation: &Simulation<World>) -> Option<RunExtension> {
    if judges_pods_without_capacity(&simulation.model.model) { RunExtension::of(simulation) } else { None }
}

/// Adds `pods.without_capacity`, if an objective refers to it.
pub(super) fn add_pods_without_capacity(model: &Model, extension: Option<RunExtension>, record: &mut DetailedRecord) {
    if !judges_pods_without_capacity(model) {
        return;
    }
    let mut lacking = Vec::new();
    for waits in record.details.pod_waits.iter().flatten() {
        let is_service = model.deployments.get(waits.workload).is_some_and(|it| it.control.job.is_none());
        let is_short = waits.waits.iter().any(|wait| lacks_capacity(waits, wait));
        if is_service && is_short && !lacks_only_standby(model, waits) {
            lacking.push(waits);
        }
    }
    if let Some(extension) = extension {
        let growing = lacking.iter().filter(|waits| has_just_scaled_up(model, waits)).map(|waits| waits.workload);
        let placed = extension.workloads_that_get_nodes(growing.collect());
        lacking.retain(|waits| !placed.contains(&waits.workload));
    }
    let pods = lacking.iter().map(|waits| u64::from(waits.pending_at_end)).sum();
    record.record.measures.push(count_metric(PODS_WITHOUT_CAPACITY, pods));
}

/// Returns whether a workload has an HPA, and all of its replicas that lack capacity were just added.
fn has_just_scaled_up(model: &Model, waits: &WorkloadWaits) -> bool {
    let unschedulable = Vec::from_iter(waits.waits.iter().filter(|wait| lacks_capacity(waits, wait)));
    let is_each_known = unschedulable.len() >= waits.pending_at_end as usize || waits.unlisted == 0;
    Spec::of(model).workload(waits.workload).has_hpa()
        && is_each_known
        && unschedulable.iter().all(|wait| wait.lost_on.is_none() && is_within_launch_time(wait.from(), wait.until))
}

/// Only the leader of a node autoscaler works, so its other replicas may wait for a lost zone.
fn lacks_only_standby(model: &Model, waits: &WorkloadWaits) -> bool {
    let (spec, missing) = (Spec::of(model), waits.waits.iter().filter(|wait| wait.is_unfinished).count());
    spec.node_autoscaler_workloads().any(|workload| workload == waits.workload)
        && spec.steps().any(|step| step.fails_whole_zone())
        && missing < model.deployments[waits.workload].replicas as usize
}

fn lacks_capacity(waits: &WorkloadWaits, wait: &PodWait) -> bool {
    use DecidingFilter::{NoNodes, PodAffinity, TopologySpread, VolumeZone};
    let Some(step) = wait.steps.last().filter(|_| wait.is_unfinished) else { return false };
    match step.rejection.map(|index| &waits.rejections[usize::from(index)]) {
        Some(failure) => {
            !failure.groups.is_empty() && !matches!(failure.filter, NoNodes | PodAffinity | TopologySpread | VolumeZone)
        }
        // Its node has no address left.
        None => step.phase == WaitPhase::Attachment && wait.volume_zone.is_none(),
    }
}

fn throughput_metrics(
    model: &Model,
    clients: &Clients,
    client_metrics: &ClientMetrics,
    index: usize,
    end: SimTime,
) -> [Metric; 3] {
    let (client, load) = (&model.workloads[index], &model.objects.api_load);
    let count = client_metrics.of(model.clients.len() + index);
    let counted = client_metrics.load_by_client[model.clients.len() + index];
    let seconds = end.saturating_since(SimTime::ZERO + model.warm_up).as_secs_f64().max(f64::MIN_POSITIVE);
    let processes = clients.in_cluster_processes.iter().filter(|it| it.client as usize == index).count();
    let stated: f64 = load.indices_of_client(index).map(|at| load.requests[at].per_second).sum();
    let offered = match () {
        () if !load.is_open_loop(index) => unhindered_rate(client, &model.parameters) * processes as f64,
        () if processes == 0 => stated * f64::from(client.replicas.unwrap_or(0)),
        () => counted.sent as f64 / seconds,
    };
    let latency = (counted.answered > 0).then(|| counted.time_at_server.as_secs_f64() / counted.answered as f64);
    [("offered", Some(offered)), ("rate", Some(count.succeeded as f64 / seconds)), ("server_time", latency)]
        .map(|(suffix, value)| build_metric(format!("client.{}.{suffix}", client.name), value))
}

/// Returns whether the plan adds objects that are never deleted. All runs of a plan must have the same metrics, so this
/// reads nothing that a run changes.
fn may_etcd_grow(model: &Model, etcd: &EtcdCluster) -> bool {
    let measured = model.objects.api_load.observed.etcd_growth_bytes_per_s;
    measured.is_some_and(|growth| growth > 0.0)
        || !etcd.runaway_clients.is_empty()
        || model.workloads.iter().any(|client| client.does == WorkloadCall::Create)
}

/// Returns the rate at which objects that are never deleted add to the database at the end of the run.
fn etcd_growth_bytes_per_s(model: &Model, etcd: &EtcdCluster, faults: &Faults, end: SimTime) -> f64 {
    let (bytes, load) = (&model.parameters.object_bytes, &model.objects.api_load);
    let created = (etcd.client_created_object_count * (bytes.applied + bytes.revision)) as f64;
    let filling = etcd.runaway_clients.iter().filter(|runaway| runaway.active).filter_map(|runaway| {
        match faults.active().find(|fault| fault.step_index == runaway.step)?.effect {
            Effect::CreateObjects { per_second, .. } => {
                Some(f64::from(per_second) * (runaway.bytes + bytes.revision) as f64)
            }
            _ => None,
        }
    });
    created / end.saturating_since(SimTime::ZERO).as_secs_f64().max(1.0)
        + filling.sum::<f64>()
        + load.observed.lasting_etcd_growth(etcd.database.free_bytes() as f64).unwrap_or(0.0)
}
