//! Replays the API load of a grown cluster on a small one, so that the cost of a run depends only on the requests.

use crate::RunOptions;
use crate::runs::trial::{Task, Trial};
use reports::Cell;
use sim_eks::plan::WorkloadCall;
use sim_eks::preflight::{ClusterSize, ControlPlaneDemand, RequestStream, control_plane_parameters};
use sim_eks::quantity::Tier;
use sim_eks::{Model, Parameters};
use sim_kernel::SimDuration;
use std::sync::Arc;

/// The number of requests that a run measures, unless that takes less or more than [`MEASURED_SECONDS`].
const MEASURED_REQUESTS: f64 = 10_000.0;
const MEASURED_SECONDS: [f64; 2] = [4.0, 60.0];
/// The latency of reads and writes that the Kubernetes SLOs allow, in seconds.
pub(crate) const SLO_SECONDS: f64 = 1.0;
/// The fraction of the requests below which a control plane does not keep up. The value is an assumption.
const SERVED_SHARE_MIN: f64 = 0.97;
/// The requests of one sender that the default priority levels queue: a hand of 6 queues of 50.
const QUEUED_REQUESTS_MAX: f64 = 300.0;
/// The share of the CPU time from which one process is taken to send the whole load. The value is an assumption.
const SOLE_SENDER_SHARE: f64 = 0.9;

/// The latency of lists that the Kubernetes SLOs allow, in seconds.
pub(crate) const LIST_SLO_SECONDS: f64 = 30.0;
/// The scenario whose small cluster replays the load.
pub(crate) const SCENARIO: &str = "incidents/none";

/// The load on a control plane as its cluster grows.
#[derive(Clone, Copy)]
pub(crate) struct GrowingLoad<'m> {
    pub model: &'m Model,
    /// The model of [`SCENARIO`].
    pub small_cluster: &'m Model,
    pub size_at: &'m dyn Fn(f64) -> ClusterSize,
    /// The highest growth that is tried.
    pub horizon: f64,
    /// A growth that must be among those that are replayed.
    pub required_growth: f64,
    /// `None` for one run, which is the shorter the higher its load.
    pub equal_runs: Option<EqualRuns>,
}

/// The replays of a benchmark, whose latencies must be comparable. The load doubles from one to the next.
#[derive(Clone, Copy)]
pub(crate) struct EqualRuns {
    pub measured: SimDuration,
    pub replications: u32,
    /// The highest growth that is replayed.
    pub growth_max: f64,
}

/// How a control plane fails to keep up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Overload {
    OutOfMemory,
    Rejected,
    Unserved,
    Slow,
}

/// The requests of one verb in a replay.
#[derive(Clone, Debug)]
pub(crate) struct VerbResult {
    pub call: WorkloadCall,
    pub offered_per_s: f64,
    pub served_per_s: f64,
    pub latency_s: Option<f64>,
    /// The p99 that the client sees. If over 1 % of its requests are not served, it is that of the others.
    pub p99: Cell,
}

/// The result of a replay.
#[derive(Clone, Debug)]
pub(crate) struct Replay {
    pub growth: f64,
    pub verbs: Vec<VerbResult>,
    /// The fraction of the requests that were not served.
    pub unserved: f64,
    pub overload: Option<Overload>,
}

/// Returns the number of API servers that a load can use in 9 of 10 draws if one process sends it, and otherwise 1.
///
/// The process opens another connection, to a random server, for each 100 requests in flight. A server rejects the
/// requests of a fourth. Before one gets a fourth, they reach half of the servers, rounded up, with a chance of over 90 %.
pub(crate) fn servers_within_reach(
    streams: &[RequestStream],
    demand: &ControlPlaneDemand,
    parameters: &Parameters,
) -> f64 {
    let (api, total) = (&parameters.api_server, demand.cores_by_stream.iter().sum::<f64>());
    for (stream, cores) in streams.iter().zip(&demand.cores_by_stream) {
        // The queues are served unevenly, so some requests wait about twice the mean.
        let wait_s = 2.0 * QUEUED_REQUESTS_MAX * cores / stream.requests.per_second / api.cores as f64;
        let wait_max_s = match stream.call {
            WorkloadCall::List => api.request_timeout.as_secs_f64() * parameters.flow_control.queue_wait_share,
            _ => SLO_SECONDS,
        };
        if stream.requests.processes == Some(1) && *cores >= SOLE_SENDER_SHARE * total && wait_s < wait_max_s {
            return api.count.div_ceil(2) as f64;
        }
    }
    1.0
}

pub(crate) fn task(load: &GrowingLoad<'_>, tier: Tier, growth: f64, options: &RunOptions<'_>) -> Task {
    let (size, mut model) = ((load.size_at)(growth), load.small_cluster.clone());
    let streams = RequestStream::of_model(load.model, size);
    let mut parameters = control_plane_parameters(load.model, tier, size.nodes);
    let demand = ControlPlaneDemand::of(load.model, &parameters, &streams, size);
    // The run is short: the servers keep their size, seats settle within the warm-up, and etcd does not fill.
    parameters.scaling.enabled = false;
    parameters.flow_control.borrowing_period = SimDuration::from_millis(500);
    (parameters.etcd.quota_gb, parameters.etcd.journal_quota_gb) = (1000.0, 1000.0);
    let rate: f64 = streams.iter().map(|stream| stream.requests.per_second).sum();
    // Heavy requests are few, and need time to fill a queue.
    let rarest_list =
        streams.iter().filter(|it| it.call == WorkloadCall::List).map(|it| it.requests.per_second).sum::<f64>();
    let seconds = (MEASURED_REQUESTS / rate)
        .max((100.0 / rarest_list).min(10.0 * MEASURED_REQUESTS / rate) * f64::from(demand.cpu > 0.5));
    // Near the limit, the queue from before the seats have settled takes a while to drain, and would set the p99.
    model.plan.warm_up =
        SimDuration::from_secs(if load.equal_runs.is_some() && (0.5..1.0).contains(&demand.cpu) { 5 } else { 2 });
    let measured = SimDuration::from_secs(seconds.clamp(MEASURED_SECONDS[0], MEASURED_SECONDS[1]) as u64);
    model.plan.duration = model.warm_up + load.equal_runs.map_or(measured, |runs| runs.measured);
    model.plan.cluster.version = load.model.cluster.version;
    model.plan.parameters = parameters;
    model.plan.clients.clear();
    model.objects.api_load.cpu_factor = load.model.objects.api_load.cpu_factor;
    model.objects.api_load.other_memory_bytes = demand.cache_bytes as u64;
    demand.add_replay_to(&streams, &mut model);
    // Beyond the servers that a process reliably reaches, a lucky replay must not pass.
    let servers = servers_within_reach(&streams, &demand, &model.parameters);
    let needed = demand.seats.into_iter().fold(demand.cpu, f64::max);
    model.objects.api_load.shares_one_server = servers == 1.0 || needed > servers;
    Task::new(&Arc::new(model), options)
        .with_all_metrics()
        .without_case_details()
        .with_exact_runs(load.equal_runs.map_or(1, |runs| runs.replications))
}

impl Replay {
    pub fn of(growth: f64, trial: &Trial) -> Replay {
        let (model, value) = (&trial.model, |metric: &str| Cell::measured(&trial.findings, metric).value);
        let verbs = model.workloads.iter().map(|client| {
            let value = |suffix: &str| value(&format!("client.{}.{suffix}", client.name));
            let [pooled, served] = [".pooled", ""]
                .map(|it| Cell::measured(&trial.findings, &format!("client.{}.latency.p99{it}", client.name)));
            VerbResult {
                call: client.does,
                offered_per_s: value("offered").unwrap_or(0.0),
                served_per_s: value("rate").unwrap_or(0.0),
                latency_s: value("server_time"),
                p99: if pooled.value.is_some() { pooled } else { served },
            }
        });
        let verbs: Vec<VerbResult> = verbs.collect();
        let seconds = (model.duration - model.warm_up).as_secs_f64();
        // The requests that are in flight when the run ends are not lost.
        let lost = |verb: &VerbResult| {
            let in_flight = verb.offered_per_s * verb.latency_s.unwrap_or(0.0).min(SLO_SECONDS) * 2.0 + 3.0;
            (verb.offered_per_s - verb.served_per_s - in_flight / seconds).max(0.0)
        };
        let slos =
            [("slo.mutating", SLO_SECONDS), ("slo.read.resource", SLO_SECONDS), ("slo.read.cluster", LIST_SLO_SECONDS)];
        let overload = if value("limit.api_server.memory") > Some(1.0) {
            Some(Overload::OutOfMemory)
        } else if value("api.rejected") > Some(0.0) {
            Some(Overload::Rejected)
        } else if verbs.iter().any(|verb| lost(verb) > (1.0 - SERVED_SHARE_MIN) * verb.offered_per_s) {
            Some(Overload::Unserved)
        } else {
            slos.iter().any(|(metric, limit)| value(metric) > Some(*limit)).then_some(Overload::Slow)
        };
        let unserved =
            verbs.iter().map(lost).sum::<f64>() / verbs.iter().map(|it| it.offered_per_s).sum::<f64>().max(1e-9);
        Replay { growth, verbs, unserved, overload }
    }

    pub fn keeps_up(&self) -> bool {
        self.overload.is_none()
    }

    /// Returns the highest p99 of the replayed reads and writes of one object.
    pub fn p99_s(&self) -> Option<f64> {
        self.verbs
            .iter()
            .filter(|verb| verb.call != WorkloadCall::List)
            .filter_map(|verb| verb.p99.value)
            .reduce(f64::max)
    }
}
