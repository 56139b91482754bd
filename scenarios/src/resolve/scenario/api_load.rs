//! Resolves the open-loop load on the Kubernetes API, and fits the control plane to its measurements.

use super::load_start::LoadStart;
use super::parameter_values::ResolvedParameters;
use super::traffic::values::{read_request_rate, reject};
use crate::tables::fields::{Errors, Fields};
use sim_eks::api_op::Level;
use sim_eks::objects::{ApiLoad, ApiRequests, Diagnostic, DiagnosticKind, MeasuredLoad};
use sim_eks::plan::WorkloadCall;
use sim_eks::preflight::{ClusterSize, ControlPlaneDemand, RequestStream, control_plane_parameters};
use sim_eks::quantity::Tier;
use sim_eks::state_machines::FlowControl;
use sim_eks::{Model, Parameters};

/// The fewest API servers of an EKS cluster. Source: aws/aws-eks-best-practices, reliability/controlplane.adoc.
pub(crate) const EKS_SERVERS_MIN: usize = 2;
/// The number of objects in a list of unknown length. The value is an assumption.
const ASSUMED_LIST_LENGTH: u64 = 100;
/// The cores that an API server uses without any requests. The value is an assumption.
const IDLE_CORES: f64 = 0.15;
/// The most by which a measured CPU usage may raise the cost of requests.
const CPU_FACTOR_MAX: f64 = 10.0;
/// The utilization up to which a load is light: the control plane would bear it with half of its API servers.
const LIGHT_UTILIZATION_MAX: f64 = 0.25;
/// The requests per second that are simulated of a light load.
const SAMPLED_RATE: f64 = 1.0;
/// The metrics that depend on every request.
const CONTROL_PLANE_METRICS: [&str; 7] =
    ["api.latency.", "api.queue_wait.", "api.rejected", "client.", "etcd.", "limit.", "slo."];
const BYTES_PER_MIB: f64 = 1_048_576.0;

/// Adds the open-loop requests and the measurements of the control plane to a model.
pub(super) fn resolve(
    file: &Fields,
    start: LoadStart,
    settings: &ResolvedParameters,
    model: &mut Model,
    errors: &mut Errors,
) {
    if model.creation.is_some() {
        return;
    }
    let mut peak_rates = Vec::new();
    for fields in file.tables("clients").into_iter().flatten() {
        let name = fields.text("name").or(fields.text("class"));
        if let Some(client) = model.workloads.iter().position(|client| Some(&client.name) == name) {
            model.objects.api_load.replaying_clients.extend((fields.flag("measured") == Some(&true)).then_some(client));
            read_client(fields, client, model, &mut peak_rates, errors);
        }
    }
    let measured = file.table("measured_api");
    if let Some(fields) = measured {
        read_observations(fields, model, errors);
    }
    if !errors.is_empty() {
        return;
    }
    // The measured CPU usage goes with the mean rates.
    if let Some(fields) = measured {
        apply_measured_size(fields, settings, model);
        let mean_rates: Vec<f64> = model.objects.api_load.requests.iter().map(|it| it.per_second).collect();
        subtract_heartbeats(model);
        fit_cpu_and_memory(fields, model);
        model.objects.api_load.requests.iter_mut().zip(mean_rates).for_each(|(it, mean)| it.per_second = mean);
    }
    if start.measured_load(file) == Some(MeasuredLoad::Peak) {
        model.objects.api_load.requests.iter_mut().zip(peak_rates).for_each(|(it, peak)| it.per_second = peak);
    }
    if !model.objects.api_load.observed.source.is_empty() {
        subtract_heartbeats(model);
        if measured.is_some_and(|fields| !fields.has("cores")) && !settings.is_stated("api_server.cores") {
            assume_scaled_up(settings, model);
        }
    } else if file.flag("add_on_load") == Some(&true) {
        RequestStream::add_to(&add_on_requests(model), "add-ons", model);
    }
}

fn read_client(fields: &Fields, client: usize, model: &mut Model, peak_rates: &mut Vec<f64>, errors: &mut Errors) {
    let (does, replicas) = (model.workloads[client].does, model.workloads[client].replicas);
    for key in ["rate", "requests"].into_iter().filter(|key| fields.has(key)) {
        if does == WorkloadCall::Watch {
            return reject(fields, key, "does not apply to watches, which stay open", errors);
        }
    }
    if fields.has("watch_rate") && does != WorkloadCall::Watch {
        return reject(fields, "watch_rate", "applies only with does = \"watch\"", errors);
    }
    if let Some(rate) = read_request_rate(fields, "watch_rate", ApiLoad::WATCH_RATE_MIN, errors) {
        model.objects.api_load.watch_rates.push((client, rate));
    }
    if fields.has("requests") && (fields.has("rate") || replicas.is_none()) {
        return reject(fields, "requests", "applies only to an operator without a rate", errors);
    }
    if let Some(rate) = read_request_rate(fields, "rate", 0.0, errors) {
        let mut requests = ApiRequests::default();
        (requests.client, requests.per_second) = (client, rate);
        model.objects.api_load.requests.push(requests);
        peak_rates.push(rate);
    }
    let processes = f64::from(replicas.unwrap_or(1));
    for table in fields.tables("requests").into_iter().flatten() {
        let mean = read_request_rate(table, "rate", 0.0, errors).unwrap_or(0.0);
        peak_rates.push(read_request_rate(table, "peak_rate", mean, errors).unwrap_or(mean) / processes);
        let mut requests = read_requests(table, does, model);
        (requests.client, requests.per_second) = (client, mean / processes);
        model.objects.api_load.requests.push(requests);
    }
}

fn read_requests(table: &Fields, does: WorkloadCall, model: &Model) -> ApiRequests {
    let mut requests = ApiRequests::default();
    requests.resource = table.text("resource").cloned().unwrap_or_default();
    requests.sender = table.text("sender").cloned().unwrap_or_default();
    requests.level = Level::ALL.into_iter().find(|level| table.text("level").is_some_and(|it| it == level.name()));
    requests.processes = table.count("processes").map(|count| *count as u32);
    requests.is_cached = table.flag("cached") == Some(&true);
    requests.watchers = table.count("watchers").map_or(0, |count| *count as u32);
    requests.measured_latency_s = table.duration("latency_mean").map(|latency| latency.as_secs_f64());
    let (bytes, size) = (&model.parameters.object_bytes, ClusterSize::of(model));
    let (usual_bytes, usual_length) = match requests.resource.as_str() {
        "pods" => (bytes.pod, size.pods),
        "nodes" => (bytes.node, size.nodes),
        "leases" => (bytes.lease, size.nodes),
        _ => (bytes.applied, ASSUMED_LIST_LENGTH),
    };
    requests.object_bytes = Some(table.count("object_bytes").copied().unwrap_or(usual_bytes));
    let length = table.count("objects").copied().unwrap_or(usual_length);
    requests.objects = Some(if does == WorkloadCall::List { length } else { 1 });
    requests
}

fn read_observations(fields: &Fields, model: &mut Model, errors: &mut Errors) {
    let observed = &mut model.objects.api_load.observed;
    observed.source = fields.text("source").cloned().unwrap_or_default();
    observed.window = fields.duration("window").copied();
    observed.etcd_bytes = fields.count("etcd_bytes").copied();
    observed.etcd_live_bytes = fields.count("etcd_live_bytes").copied();
    observed.has_daily_peak = fields.flag("daily_peak") == Some(&true);
    observed.controller_pod_creations_per_s = read_request_rate(fields, "controller_pod_creations", 0.0, errors);
    observed.etcd_growth_bytes_per_s = fields.count("etcd_bytes_per_day").map(|bytes| *bytes as f64 / 86_400.0);
    observed.largest_resource =
        fields.text("largest_resource").cloned().zip(fields.count("largest_resource_objects").copied());
    observed.largest_resource_writer = fields.text("largest_resource_writer").cloned().unwrap_or_default();
    observed.etcd_growth_window = fields.duration("etcd_window").copied();
    observed.pod_creations_per_s = read_request_rate(fields, "pod_creations", 0.0, errors);
}

fn set_measured(settings: &ResolvedParameters, model: &mut Model, path: &str, value: impl ToString) {
    settings.derive(model, path, &value.to_string(), ApiLoad::MEASURED_ORIGIN);
}

/// Gives the API servers their measured size, unless the scenario is about another tier than the measured one.
fn apply_measured_size(fields: &Fields, settings: &ResolvedParameters, model: &mut Model) {
    let mut flow_control = model.parameters.flow_control.clone();
    let (planned, seats) = (flow_control.seats, fields.count("seats").copied());
    let is_other_size = seats.is_none_or(|seats| seats.abs_diff(planned) > planned / 20);
    if model.parameters.control_plane.tier != Tier::Standard && is_other_size {
        return;
    }
    // Each level's share of the seats is rounded up, so their sum exceeds the server's limit.
    let is_limit = |(sum, limit): &(u64, u64)| {
        flow_control.seats = *limit;
        let levels = FlowControl::new(&flow_control);
        Level::ALL.iter().map(|level| levels.nominal_seats(*level)).sum::<u64>() <= *sum
    };
    if let Some(sum) = seats {
        let limit = (1..=sum).rev().take(Level::COUNT).map(|limit| (sum, limit)).find(is_limit);
        set_measured(settings, model, "flow_control.seats", limit.map_or(sum, |(_, limit)| limit));
    }
    if let Some(&cores) = fields.count("cores") {
        let server = &model.parameters.api_server;
        let gib_per_core = server.memory_gib / server.cores as f64;
        let used_gib = fields.count("memory").map_or(0.0, |mib| *mib as f64 / 1024.0);
        let gib = (gib_per_core * cores as f64).max(used_gib / model.parameters.scaling.high.max(0.1));
        set_measured(settings, model, "api_server.cores", cores);
        set_measured(settings, model, "api_server.memory_gib", gib.ceil());
    }
    let Some(&servers) = fields.count("servers") else { return };
    if servers >= EKS_SERVERS_MIN as u64 {
        set_measured(settings, model, "api_server.count", servers);
    } else if !settings.is_stated("api_server.count") {
        let text = "the load of one measured API server is shared among those of EKS, which has at least two. To \
                    simulate one, set api_server.count=1";
        warn(model, text.to_owned());
    }
}

fn warn(model: &mut Model, text: String) {
    model.diagnostics.push(Diagnostic::new(DiagnosticKind::Assumption, "", "measured_api", text));
}

/// Removes from the measured requests those that the simulated kubelets and controllers send anyway.
fn subtract_heartbeats(model: &mut Model) {
    for heartbeats in RequestStream::of_heartbeats(&model.parameters, ClusterSize::of(model).nodes) {
        let mut left = heartbeats.requests.per_second;
        for requests in &mut model.objects.api_load.requests {
            let client = &model.plan.workloads[requests.client];
            let is_same_sender = requests.sender.is_empty() || requests.level == heartbeats.requests.level;
            if client.does == heartbeats.call && requests.resource == heartbeats.requests.resource && is_same_sender {
                let processes = f64::from(client.replicas.unwrap_or(1));
                let removed = left.min(requests.per_second * processes);
                requests.per_second = (requests.per_second - removed / processes).max(0.0);
                left -= removed;
            }
        }
    }
}

fn present_demand(model: &Model, nodes: u64) -> (Parameters, ControlPlaneDemand) {
    let size = ClusterSize::of(model);
    let parameters = control_plane_parameters(model, model.parameters.control_plane.tier, nodes.max(size.nodes));
    let demand = ControlPlaneDemand::of(model, &parameters, &RequestStream::of_model(model, size), size);
    (parameters, demand)
}

/// Raises the cost of requests and the size of the watch cache to what the real API servers use. A real server also
/// serves watches, admission and objects that are not simulated.
fn fit_cpu_and_memory(fields: &Fields, model: &mut Model) {
    // The measured usage is that of each measured server, however many are simulated.
    let simulated_servers = model.parameters.api_server.count;
    model.parameters.api_server.count = fields.count("servers").copied().unwrap_or(simulated_servers);
    let (parameters, demand) = present_demand(model, 0);
    model.parameters.api_server.count = simulated_servers;
    let load = &mut model.objects.api_load;
    if let Some(&milli_cpu) = fields.count("cpu").filter(|_| demand.mean_cpu > 0.0) {
        let unexplained_cores = milli_cpu as f64 / 1e3 - IDLE_CORES - demand.apparent_cores;
        let factor = 1.0 + unexplained_cores / (demand.mean_cpu * parameters.api_server.cores as f64);
        load.cpu_factor = Some((factor.min(CPU_FACTOR_MAX) * 100.0).round() / 100.0).filter(|factor| *factor > 1.0);
    }
    if let Some(&mib) = fields.count("memory") {
        let above_base = (mib as f64 - parameters.api_server.base_memory_gib * 1024.0) * BYTES_PER_MIB;
        load.other_memory_bytes = (above_base - demand.cache_bytes).max(0.0) as u64;
    }
}

/// Starts a standard control plane at the size to which EKS would have scaled it for the measured load.
fn assume_scaled_up(settings: &ResolvedParameters, model: &mut Model) {
    let scaling = model.parameters.scaling.clone();
    let is_too_small = |nodes| present_demand(model, nodes).1.cpu > scaling.high;
    if model.parameters.control_plane.tier != Tier::Standard || !scaling.enabled || !is_too_small(0) {
        return;
    }
    let nodes =
        if is_too_small(scaling.second_step_nodes) { scaling.third_step_nodes } else { scaling.second_step_nodes };
    let (larger, _) = present_demand(model, nodes);
    set_measured(settings, model, "api_server.cores", larger.api_server.cores);
    set_measured(settings, model, "api_server.memory_gib", larger.api_server.memory_gib);
    set_measured(settings, model, "flow_control.seats", larger.flow_control.seats);
    let cores = model.parameters.api_server.cores;
    let text = format!(
        "the API servers are assumed to have scaled up to {cores} cores for the measured load. Scrapes of /metrics show \
         their real size"
    );
    warn(model, text);
}

/// Returns the requests of the usual add-ons. All rates are assumed: eight controllers with leader election every 2 s,
/// token reviews for the scrapes of each kubelet, and an operator that lists all pods every five minutes.
fn add_on_requests(model: &Model) -> Vec<RequestStream> {
    let (size, bytes) = (ClusterSize::of(model), &model.parameters.object_bytes);
    let stream = |call, resource, level, rate, (objects, object_bytes)| {
        let mut stream = RequestStream::new(call, resource, "add-ons", level, rate);
        (stream.requests.objects, stream.requests.object_bytes) = (Some(objects), Some(object_bytes));
        stream
    };
    let (lease, other) = ((1, bytes.lease), (1, bytes.applied));
    vec![
        stream(WorkloadCall::Update, "leases", Level::LeaderElection, 4.0, lease),
        stream(WorkloadCall::Get, "leases", Level::LeaderElection, 4.0, lease),
        stream(WorkloadCall::Get, "other", Level::WorkloadLow, 10.0 + size.nodes as f64 / 30.0, other),
        stream(WorkloadCall::Apply, "other", Level::WorkloadLow, 1.0 + size.pods as f64 / 3600.0, other),
        stream(WorkloadCall::List, "other", Level::WorkloadLow, 0.1, (ASSUMED_LIST_LENGTH, bytes.applied)),
        stream(WorkloadCall::List, "pods", Level::WorkloadLow, 1.0 / 300.0, (size.pods, bytes.pod)),
    ]
}

/// Lets the engine sample a light load while the control plane is steady, unless the scenario asks about the control
/// plane. Replaying every request would make a study of node failures many times slower.
pub(super) fn sample_light_load(model: &mut Model) {
    let requests = &model.objects.api_load.requests;
    let is_asked_about = |metric: &str| CONTROL_PLANE_METRICS.iter().any(|prefix| metric.starts_with(prefix));
    if model.objects.exact
        || requests.is_empty()
        || requests.iter().any(|it| it.level.is_none())
        || model.objectives.iter().any(|objective| is_asked_about(&objective.measure))
    {
        return;
    }
    let interval = sampling_interval(model);
    if interval > 1 && is_load_light(model) {
        model.objects.api_load.sampling = Some(interval);
        let text = format!(
            "the API load is light, so as few as 1 in {interval} of its requests is simulated while the control plane is steady. \
             --exact simulates all"
        );
        model.diagnostics.push(Diagnostic::new(DiagnosticKind::AppliedDefault, "", "clients", text));
    }
}

/// Returns whether the healthy control plane is far from each of its limits, once all clients have started.
fn is_load_light(model: &Model) -> bool {
    let size = ClusterSize::of(model);
    let parameters = control_plane_parameters(model, model.parameters.control_plane.tier, size.nodes);
    let streams = [RequestStream::of_model(model, size), RequestStream::of_clients(model, size, true)].concat();
    let [idle, demand] = [&[][..], &streams].map(|streams| ControlPlaneDemand::of(model, &parameters, streams, size));
    let free_memory_used = (demand.memory - idle.memory) / (1.0 - idle.memory).max(f64::MIN_POSITIVE);
    let etcd_size = demand.etcd_bytes / demand.etcd_quota_bytes / 2.0;
    let others = [demand.cpu, free_memory_used, demand.etcd_throughput, etcd_size];
    demand.seats.into_iter().chain(others).fold(0.0, f64::max) <= LIGHT_UTILIZATION_MAX
}

/// Returns by how much the open-loop requests at the start of a run exceed [`SAMPLED_RATE`].
fn sampling_interval(model: &Model) -> u32 {
    let mut total = 0.0;
    for requests in &model.objects.api_load.requests {
        if !RequestStream::is_client_late(model, requests.client) {
            let processes = model.workloads[requests.client].replicas.unwrap_or(model.cluster.nodes());
            total += requests.per_second * f64::from(processes);
        }
    }
    ((total / SAMPLED_RATE) as u32).max(1)
}

/// Cuts a model's open-loop load to about one request a second, for a study that judges the control plane separately.
pub fn reduce_api_load(model: &mut Model) {
    let divisor = f64::from(sampling_interval(model));
    model.objects.api_load.sampling = None;
    for requests in &mut model.objects.api_load.requests {
        requests.per_second /= divisor;
    }
}
