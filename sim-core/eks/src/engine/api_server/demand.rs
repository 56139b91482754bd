//! The steady demand on the control plane, computed from mean costs without a simulation.
//!
//! Every source of API requests is reduced to [`RequestStream`]s. Queueing is left out, so a utilization above 1 is a
//! sure limit, and one just below 1 is not sure to work.

mod imbalance;

use super::fleet::ApiServerSpec;
use super::flow_control::{FlowControl, LIST_SEATS_BY_BYTES_SINCE_MINOR, ListSize, Width};
use super::memory::BYTES_PER_GIB;
use crate::api_op::{ApiOp, Level, User, WorkKind};
use crate::engine::clients::in_cluster::{call_of, unhindered_rate};
use crate::engine::settings::{control_plane_scaling_step, parameters_for_api_server};
use crate::model::Model;
use crate::objects::ApiRequests;
use crate::parameters::Parameters;
use crate::plan::{Selection, WorkloadCall, WorkloadClient};
use crate::quantity::{BYTES_PER_GB, Backend, Tier};
use crate::spec::Spec;
use sim_kernel::SimDuration;

/// The `client` of a replayed stream. Its sender's requests with different verbs are replayed by different clients, so
/// only the name of the sender identifies it.
const REPLAYING_CLIENT: usize = usize::MAX;
/// The writes to the Pod when one is replaced: its creation, binding, two status updates, deletion and removal.
const POD_WRITES_PER_REPLACEMENT: f64 = 6.0;
/// The status updates of its ReplicaSet and Deployment.
const WORKLOAD_WRITES_PER_REPLACEMENT: f64 = 4.0;
/// The number of processes of a client that replays requests. It divides evenly among up to 4, or 6, API servers.
pub const REPLAYING_PROCESSES: u32 = 12;

/// The size of a cluster.
#[derive(Clone, Copy, Debug)]
pub struct ClusterSize {
    /// The number of nodes, including Fargate's.
    pub nodes: u64,
    /// The number of pods, including those of DaemonSets.
    pub pods: u64,
    /// The factor by which the API load of the model has grown.
    pub growth: f64,
}

/// Requests of one kind. Their `per_second` is the rate in the whole cluster, and their `client` only tells senders
/// apart.
#[derive(Clone, Debug)]
pub struct RequestStream {
    /// The verb.
    pub call: WorkloadCall,
    /// The rate and the cost.
    pub requests: ApiRequests,
}

/// The demand on a control plane. Utilizations are fractions of the capacity.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ControlPlaneDemand {
    /// The utilization of the busiest API server's cores.
    pub cpu: f64,
    /// The mean of that utilization over all API servers.
    pub mean_cpu: f64,
    /// The cores that one API server appears to use. This includes polling, which shrinks as the cores get busier.
    pub apparent_cores: f64,
    /// The utilization of an API server's memory.
    pub memory: f64,
    /// The memory of an API server's watch cache, in bytes.
    pub cache_bytes: f64,
    /// The utilization of the seats that each priority level has or can borrow, by [`Level::index`].
    pub seats: [f64; Level::COUNT],
    /// The utilization of etcd's cores, apply loop or disk, whichever is highest.
    pub etcd_throughput: f64,
    /// The size of etcd's database just before a compaction, in bytes.
    pub etcd_bytes: f64,
    /// The part of `etcd_bytes` that is known to hold data. A measured file also has free pages.
    pub etcd_live_bytes: f64,
    /// The quota of that database, in bytes.
    pub etcd_quota_bytes: f64,
    /// The cores that each stream takes on all API servers together.
    pub cores_by_stream: Vec<f64>,
    /// The fraction of each stream that the busiest API server gets.
    pub busiest_shares: Vec<f64>,
}

/// What a stream takes on the API servers that receive it.
struct ServerCost {
    level: Level,
    cores: f64,
    seats: f64,
    in_flight: f64,
    /// The memory of one response to a list.
    response_bytes: f64,
    /// `cores`, plus the cores that all API servers need to send the stream's writes to their watchers.
    cores_with_fan_out: f64,
}

/// The operation and the size of each request of a stream.
struct RequestShape {
    op: ApiOp,
    objects: u64,
    object_bytes: u64,
    response_mb: f64,
    is_listed_from_etcd: bool,
}

/// What all streams take on an etcd member.
#[derive(Default)]
struct EtcdLoad {
    cores: f64,
    writes_per_second: f64,
    written_bytes_per_second: f64,
}

impl ClusterSize {
    /// Returns the size at the start of a run. Nodes that Karpenter has yet to launch are not counted.
    pub fn of(model: &Model) -> ClusterSize {
        let nodes = u64::from(model.cluster.nodes());
        let pods: u64 = model.deployments.iter().map(|workload| u64::from(workload.replicas)).sum();
        ClusterSize { nodes, pods: pods + nodes * model.cluster.daemon_sets.len() as u64, growth: 1.0 }
    }
}

impl RequestStream {
    /// Creates a stream whose other properties have their defaults.
    pub fn new(call: WorkloadCall, resource: &str, sender: &str, level: Level, per_second: f64) -> RequestStream {
        let (resource, sender) = (resource.to_owned(), sender.to_owned());
        RequestStream {
            call,
            requests: ApiRequests { resource, sender, level: Some(level), per_second, ..Default::default() },
        }
    }

    fn with_bytes(mut self, bytes: u64) -> RequestStream {
        self.requests.object_bytes = Some(bytes);
        self
    }

    /// Returns the requests that the simulated kubelets and controllers of an idle cluster send.
    pub fn of_heartbeats(parameters: &Parameters, nodes: u64) -> [RequestStream; 4] {
        let (kubelet, bytes) = (&parameters.kubelet, &parameters.object_bytes);
        let per_node = |interval: SimDuration| nodes as f64 / interval.as_secs_f64();
        let leaders = crate::ids::Component::ALL.len() as f64 / parameters.leader_election.retry_period.as_secs_f64();
        let standbys = leaders * (parameters.api_server.count - 1) as f64;
        [
            RequestStream::new(
                WorkloadCall::Update,
                "leases",
                "kubelets",
                Level::NodeHigh,
                per_node(kubelet.lease_renew_interval),
            )
            .with_bytes(bytes.lease),
            RequestStream::new(
                WorkloadCall::Apply,
                "nodes",
                "kubelets",
                Level::NodeHigh,
                per_node(kubelet.status_report_interval),
            )
            .with_bytes(bytes.node),
            RequestStream::new(WorkloadCall::Update, "leases", "controllers", Level::LeaderElection, leaders)
                .with_bytes(bytes.lease),
            RequestStream::new(WorkloadCall::Get, "leases", "controllers", Level::LeaderElection, standbys)
                .with_bytes(bytes.lease),
        ]
    }

    /// Returns all steady requests of a model whose cluster has `size`. Clients that a step starts are left out.
    pub fn of_model(model: &Model, size: ClusterSize) -> Vec<RequestStream> {
        let bytes = &model.parameters.object_bytes;
        let replacements = model.churn / 2.0 * size.growth;
        let churn = |resource, writes: f64, bytes| {
            RequestStream::new(WorkloadCall::Update, resource, "pod churn", Level::WorkloadHigh, replacements * writes)
                .with_bytes(bytes)
        };
        let mut streams = Vec::from(RequestStream::of_heartbeats(&model.parameters, size.nodes));
        streams.push(churn("pods", POD_WRITES_PER_REPLACEMENT, bytes.pod));
        streams.push(churn("replicasets", WORKLOAD_WRITES_PER_REPLACEMENT, bytes.workload));
        streams.extend(RequestStream::of_clients(model, size, false));
        streams.retain(|stream| stream.requests.per_second > 0.0);
        streams
    }

    /// Returns the requests of the clients that a step starts, or of those that run from the start.
    pub fn of_clients(model: &Model, size: ClusterSize, are_late: bool) -> Vec<RequestStream> {
        let mut streams = Vec::new();
        for (index, client) in model.workloads.iter().enumerate() {
            if client.does != WorkloadCall::Watch && RequestStream::is_client_late(model, index) == are_late {
                streams.extend(streams_of_client(model, index, size));
            }
        }
        streams
    }

    /// Returns whether a step starts the in-cluster client with this index.
    pub fn is_client_late(model: &Model, workload: usize) -> bool {
        model.steps.iter().any(|step| step.change == crate::plan::Change::StartWorkload { workload })
    }

    /// Adds open-loop clients that send `streams` to a model: one for each verb, named like `PREFIX-get`.
    pub fn add_to(streams: &[RequestStream], prefix: &str, model: &mut Model) {
        let verbs = [
            (WorkloadCall::Get, "get"),
            (WorkloadCall::List, "list"),
            (WorkloadCall::Create, "create"),
            (WorkloadCall::Update, "update"),
            (WorkloadCall::Apply, "apply"),
        ];
        for (does, verb) in verbs.into_iter().filter(|(call, _)| streams.iter().any(|it| it.call == *call)) {
            let client = model.workloads.len();
            let of_verb = streams.iter().filter(|stream| stream.call == does).map(|stream| ApiRequests {
                client,
                per_second: stream.requests.per_second / f64::from(REPLAYING_PROCESSES),
                ..stream.requests.clone()
            });
            model.objects.api_load.requests.extend(of_verb);
            model.objects.api_load.replaying_clients.push(client);
            model.plan.workloads.push(WorkloadClient {
                name: format!("{prefix}-{verb}"),
                replicas: Some(REPLAYING_PROCESSES),
                workers: 1,
                does,
                interval: SimDuration::ZERO,
                qps: 1,
                burst: 1,
                back_off: true,
                system: false,
                selection: Selection::default(),
            });
        }
    }
}

fn streams_of_client(model: &Model, index: usize, size: ClusterSize) -> Vec<RequestStream> {
    let (client, load) = (&model.workloads[index], &model.objects.api_load);
    let mut kinds: Vec<ApiRequests> = load.indices_of_client(index).map(|at| load.requests[at].clone()).collect();
    let processes = match client.replicas {
        Some(count) if kinds.is_empty() => u64::from(count).min(size.nodes),
        Some(count) => u64::from(count),
        None => size.nodes,
    };
    // An agent's load grows with the nodes, and that of a closed loop does not grow at all.
    if client.replicas.is_some() {
        for kind in &mut kinds {
            kind.grow(size.growth);
        }
    }
    if kinds.is_empty() {
        kinds.push(ApiRequests { per_second: unhindered_rate(client, &model.parameters), ..ApiRequests::default() });
    }
    let selected = |workload: &usize| {
        let spec = Spec::of(model).workload(*workload);
        client.selection.is_in_namespace(spec.namespace()) && client.selection.has_labels(spec.labels())
    };
    let listed_pods = || match &client.selection {
        Selection { own_node: true, .. } => size.pods / size.nodes.max(1),
        all if *all == Selection::default() => size.pods,
        _ => {
            let replicas = (0..model.deployments.len()).filter(selected).map(|at| model.deployments[at].replicas);
            (replicas.map(f64::from).sum::<f64>() * size.growth) as u64
        }
    };
    let is_replaying = load.replaying_clients.contains(&index);
    let stream = |kind: ApiRequests| RequestStream {
        call: client.does,
        requests: ApiRequests {
            per_second: kind.per_second * processes as f64,
            client: if is_replaying { REPLAYING_CLIENT } else { index },
            processes: if is_replaying {
                kind.processes
            } else {
                Some(kind.processes.unwrap_or(u32::MAX).min(processes as u32))
            },
            sender: if kind.sender.is_empty() && kind.resource.is_empty() {
                client.name.clone()
            } else {
                kind.sender.clone()
            },
            level: kind.level.or(Some(if client.system { Level::WorkloadHigh } else { Level::WorkloadLow })),
            objects: kind.objects.or_else(|| (client.does == WorkloadCall::List).then(listed_pods)),
            ..kind
        },
    };
    kinds.into_iter().map(stream).collect()
}

/// Returns the parameters of a model's API servers on `tier`, in a cluster of `nodes` nodes.
pub fn control_plane_parameters(model: &Model, tier: Tier, nodes: u64) -> Parameters {
    let step = if tier == Tier::Standard {
        control_plane_scaling_step(model, nodes.max(model.cluster.nodes().into()))
    } else {
        0
    };
    let mut parameters =
        parameters_for_api_server(model, ApiServerSpec { minor: model.cluster.version.minor, tier, step });
    parameters.control_plane.tier = tier;
    parameters
}

impl ControlPlaneDemand {
    /// Computes the demand of `streams` on API servers and an etcd with `parameters`.
    pub fn of(model: &Model, parameters: &Parameters, streams: &[RequestStream], size: ClusterSize) -> Self {
        let (api, etcd, bytes) = (&parameters.api_server, &parameters.etcd, &parameters.object_bytes);
        let load = &model.objects.api_load;
        let servers = api.count as f64;
        let flow_control = FlowControl::new(&parameters.flow_control);
        let mut demand = ControlPlaneDemand::default();
        let mut costs = Vec::with_capacity(streams.len());
        let mut etcd_load = EtcdLoad::default();
        let mut wake_ups = 0.0;
        for stream in streams {
            let rate = stream.requests.per_second;
            let shape = RequestShape::of(stream, parameters);
            let cost = ServerCost::of(stream, &shape, model, parameters, &flow_control);
            etcd_load.add(rate, &shape, parameters);
            // A write wakes every API server, for its watch cache.
            wake_ups += rate / servers + if shape.op.work() == WorkKind::Write { rate } else { 0.0 };
            demand.cores_by_stream.push(cost.cores_with_fan_out);
            costs.push(cost);
        }
        demand.set_cpu(streams, &costs, wake_ups, parameters);
        demand.seats = seat_utilizations(streams, &costs, servers, &flow_control);

        let mut list_bytes = 0.0;
        for (cost, share) in costs.iter().zip(&demand.busiest_shares) {
            // At least one response is in memory at some time.
            list_bytes += (cost.in_flight * share).max(1.0) * cost.response_bytes;
        }
        let simulated_bytes = (size.pods * bytes.pod + size.nodes * (bytes.node + bytes.lease)) as f64;
        demand.cache_bytes = simulated_bytes * api.cache_memory_factor + load.other_memory_bytes as f64 * size.growth;
        demand.memory = (api.base_memory_gib + (demand.cache_bytes + list_bytes) / BYTES_PER_GIB) / api.memory_gib;

        demand.etcd_throughput = etcd_load.utilization(parameters);
        // A revision stays for up to two compaction intervals.
        let old_revisions = etcd_load.written_bytes_per_second * 2.0 * etcd.compaction_interval.as_secs_f64();
        let grown = |bytes: Option<u64>| bytes.unwrap_or(0) as f64 * size.growth;
        let (live, file) = (load.observed.etcd_live_bytes, load.observed.etcd_bytes);
        demand.etcd_live_bytes = grown(live).max(bytes.other as f64 + simulated_bytes + old_revisions);
        demand.etcd_bytes = demand.etcd_live_bytes.max(grown(live.or(file)));
        demand.etcd_quota_bytes =
            BYTES_PER_GB * if etcd.backend == Backend::Journal { etcd.journal_quota_gb } else { etcd.quota_gb };
        demand
    }

    /// Derives the CPU utilizations and `busiest_shares` from `cores_by_stream`. `wake_ups` is per server and second.
    fn set_cpu(&mut self, streams: &[RequestStream], costs: &[ServerCost], wake_ups: f64, parameters: &Parameters) {
        let api = &parameters.api_server;
        let servers = api.count as f64;
        let cores = self.cores_by_stream.iter().sum::<f64>() / servers;
        self.mean_cpu = cores / api.cores as f64;
        self.apparent_cores = cores + wake_ups * api.wake_up_cpu.as_secs_f64() * (1.0 - self.mean_cpu).max(0.0);
        self.busiest_shares = imbalance::busiest_shares(streams, |at| costs[at].cores, servers);
        self.cpu = self.mean_cpu;
        for (cost, share) in costs.iter().zip(&self.busiest_shares) {
            self.cpu += cost.cores * (share - 1.0 / servers) / api.cores as f64;
        }
    }
}

/// Returns the seat utilization of each priority level on the busiest API server.
fn seat_utilizations(
    streams: &[RequestStream],
    costs: &[ServerCost],
    servers: f64,
    flow_control: &FlowControl,
) -> [f64; Level::COUNT] {
    let mut seats = [0.0; Level::COUNT];
    for (cost, share) in costs.iter().zip(imbalance::busiest_shares(streams, |at| costs[at].seats, servers)) {
        seats[cost.level.index()] += cost.seats * share;
    }
    Level::ALL.map(|level| match level {
        Level::Exempt => 0.0,
        _ => seats[level.index()] / flow_control.seats_within_reach(level, &seats),
    })
}

impl RequestShape {
    fn of(RequestStream { call, requests }: &RequestStream, parameters: &Parameters) -> Self {
        let op = ApiOp::Workload(call_of(*call, requests), User::ServiceAccount(0));
        let objects = requests.objects.unwrap_or(1);
        let object_bytes = requests.object_bytes.unwrap_or(op.object_bytes(parameters));
        let response_mb = (objects * object_bytes) as f64 * 1e-6;
        let is_listed_from_etcd = op.work() == WorkKind::List && !parameters.api_server.lists_from_cache;
        RequestShape { op, objects, object_bytes, response_mb, is_listed_from_etcd }
    }
}

impl ServerCost {
    fn of(
        stream: &RequestStream,
        shape: &RequestShape,
        model: &Model,
        parameters: &Parameters,
        flow_control: &FlowControl,
    ) -> Self {
        let RequestShape { op, objects, object_bytes, response_mb, is_listed_from_etcd } = *shape;
        let (api, requests) = (&parameters.api_server, &stream.requests);
        let rate = requests.per_second;
        let level = requests.level.unwrap_or(Level::WorkloadLow);
        let is_list = stream.call == WorkloadCall::List;
        let decoding = if is_listed_from_etcd { response_mb / api.cache_mb_per_s } else { 0.0 };
        let cpu = (op.mean_cpu_seconds(requests.speaks_protobuf(), (objects, object_bytes), api) + decoding)
            * model.objects.api_load.cpu_factor.unwrap_or(1.0);
        let max_seats = flow_control.max_seats_per_request(level);
        let (width, fan_out_s) = if op.work() == WorkKind::Write {
            let fan_out = op.caching_cpu(object_bytes, parameters) + api.watch_event_cpu * u64::from(requests.watchers);
            (Width::of_write(requests.watchers.into(), max_seats, &parameters.flow_control), fan_out.as_secs_f64())
        } else if is_list {
            let minor = model.cluster.version.minor;
            let by_bytes = parameters.flow_control.list_seats_by_bytes.holds(minor, LIST_SEATS_BY_BYTES_SINCE_MINOR);
            let list = ListSize { objects, bytes: objects * object_bytes, streamed: true, by_bytes };
            (Width::of_list(list, max_seats, &parameters.flow_control), 0.0)
        } else {
            (Width::ONE, 0.0)
        };
        // A real request also holds its seats while it waits for admission webhooks and for its client.
        let held_s =
            (cpu + etcd_seconds(op.work(), response_mb, parameters)).max(requests.measured_latency_s.unwrap_or(0.0));
        ServerCost {
            level,
            cores: rate * cpu,
            seats: rate * (width.held() as f64 * held_s + f64::from(width.last) * width.after.as_secs_f64()),
            in_flight: rate * held_s,
            response_bytes: if is_list { response_mb * 1e6 * api.list_memory_factor } else { 0.0 },
            cores_with_fan_out: rate * (cpu + fan_out_s * api.count as f64),
        }
    }
}

impl EtcdLoad {
    /// Adds `rate` requests per second.
    fn add(&mut self, rate: f64, shape: &RequestShape, parameters: &Parameters) {
        let (etcd, work) = (&parameters.etcd, shape.op.work());
        if work == WorkKind::Write {
            self.writes_per_second += rate;
            self.written_bytes_per_second += rate * (shape.object_bytes + parameters.object_bytes.revision) as f64;
            self.cores += rate * (etcd.proposal_cpu.as_secs_f64() + shape.response_mb / etcd.write_mb_per_s);
        }
        if work != WorkKind::Cached {
            let read_mb =
                if work == WorkKind::QuorumRead || shape.is_listed_from_etcd { shape.response_mb } else { 0.0 };
            // The calls are spread over three members.
            self.cores += rate * (etcd.request_cpu.as_secs_f64() + read_mb / etcd.read_mb_per_s) / 3.0;
        }
    }

    /// Returns the utilization of the cores, the apply loop or the disk, whichever is highest.
    fn utilization(&self, parameters: &Parameters) -> f64 {
        let etcd = &parameters.etcd;
        let cores = self.cores / (etcd.cores.max(2) - 1) as f64;
        let apply_loop = self.writes_per_second * etcd.apply_cpu.as_secs_f64();
        // The leader copies a batch, and then writes it.
        let disk = self.written_bytes_per_second * 1e-6 * (1.0 / etcd.write_mb_per_s + 1.0 / etcd.disk_throughput);
        let partitions = if etcd.backend == Backend::Journal { etcd.journal_partitions as f64 } else { 1.0 };
        cores.max(apply_loop).max(disk) / partitions
    }
}

/// Returns the mean time for which a request waits for an idle etcd, in seconds.
fn etcd_seconds(work: WorkKind, megabytes: f64, parameters: &Parameters) -> f64 {
    let (etcd, api) = (&parameters.etcd, &parameters.api_server);
    // Two of three members are in another zone, and two of three must ask the leader, which asks a quorum.
    let round_trips = (2.0 / 3.0 + 2.0 / 3.0 + 1.0) * parameters.network.rtt_between_zones.mean();
    let read = round_trips + 4.0 * etcd.overhead.mean() + etcd.request_cpu.as_secs_f64();
    match work {
        WorkKind::Cached | WorkKind::Stream => 0.0,
        WorkKind::QuorumRead => read + megabytes / etcd.read_mb_per_s,
        WorkKind::List if api.lists_from_cache => read + api.list_progress.mean() / 2.0,
        WorkKind::List => read + megabytes / etcd.read_mb_per_s + megabytes / etcd.network_mb_per_s,
        WorkKind::Write => {
            let cpu = (etcd.proposal_cpu + etcd.turn_cpu * 2).as_secs_f64() + megabytes / etcd.write_mb_per_s;
            read + cpu + etcd.fsync.mean() + megabytes / etcd.disk_throughput
        }
    }
}
