//! Reads the settings that determine how a Deployment serves requests, such as its workers, service time and probes.

use super::target_directory::{SharedService, TargetDirectory};
use super::values::{
    HOUR, MILLISECOND, MONTH, SECOND, ZERO, optional_str, read_duration_in_range, read_time_distribution, read_u32,
    reject,
};
use super::{note_assumption, tables};
use crate::resolve::scenario::deployment_index::DeploymentIndex;
use crate::resolve::scenario::objects::pod_autoscalers::has_hpa_on_resource;
use crate::tables::fields::{Errors, Fields};
use crate::text::quantity::show_cpu;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::MetricResource;
use sim_eks::plan::traffic::{Credentials, OnSigterm, Probe, Server};
use sim_eks::quantity::show_duration;
use sim_eks::{Model, Plan};
use sim_kernel::{SimDuration, SortedSet};

/// Reads how a Deployment serves requests. The Deployment's calls to other services are left empty.
pub(super) fn read(
    table: Option<&Fields>,
    deployment: usize,
    directory: &TargetDirectory,
    model: &Model,
    errors: &mut Errors,
) -> Server {
    let (planned, unlisted) = (&model.deployments[deployment], Fields::default());
    let fields = table.unwrap_or(&unlisted);
    let main = model.containers_of(deployment).iter().find(|container| container.is_main);
    let workload_limit = fields.count("cpu_limit").copied().filter(|limit| *limit > 0);
    let server = Server {
        name: directory.name(deployment),
        deployment,
        workers: read_u32(fields, "workers"),
        queue: read_u32(fields, "queue"),
        service_time: read_time_distribution(fields, "service_time", errors),
        cpu_per_request: read_duration_in_range(fields, "cpu_per_request", ZERO..=HOUR, errors),
        cpu_limit_milli: workload_limit.or(main.and_then(|main| main.milli_cpu_limit)),
        replaces_load_milli: planned.control.load_milli_cpu.unwrap_or(0),
        blocking: fields.flag("blocking") == Some(&true),
        keep_alive: read_duration_in_range(fields, "keep_alive", MILLISECOND..=MONTH, errors),
        bytes: read_u32(fields, "request_bytes"),
        on_sigterm: match optional_str(fields, "on_sigterm") {
            Some("exit") => OnSigterm::Exit,
            Some("ignore") => OnSigterm::Ignore,
            _ => OnSigterm::Drain,
        },
        readiness_probe: read_probe(fields, "readiness_probe", errors),
        liveness_probe: read_probe(fields, "liveness_probe", errors),
        credentials: optional_str(fields, "credentials")
            .map(|word| if word == "irsa" { Credentials::Irsa } else { Credentials::PodIdentity }),
        distribution: directory.traffic_distributions.get(&deployment).copied(),
        calls: Vec::new(),
    };
    let requested = main.map_or(planned.requests.milli_cpu, |main| main.milli_cpu.unwrap_or(0));
    check_cpu_time_and_limit(fields, &server, requested, model, errors);
    server
}

/// Builds the [`Server`] that represents a Service with several workloads, and adds the Service object to the model.
pub(super) fn shared_service_server(
    target: usize,
    service: &SharedService,
    directory: &TargetDirectory,
    model: &mut Model,
) -> Server {
    let (name, mut object) = (directory.name(target), service.object.clone());
    object.name.clone_from(&name);
    model.objects.services.push(object);
    let distribution = directory.traffic_distributions.get(&target).copied();
    Server { name, deployment: service.workloads[0], distribution, ..Server::default() }
}

/// Gives each Service that selects several workloads the server settings of its largest workload. If another server has
/// the same name as the Service, that server's name gets the suffix `-workload` to keep metric names unique.
pub(super) fn copy_settings_to_shared_services(plan: &mut Plan) {
    let traffic = &mut plan.traffic;
    let workload_servers = traffic.workload_servers();
    for index in (0..traffic.servers.len()).filter(|index| workload_servers.binary_search(index).is_err()) {
        let Server { name, deployment, distribution, .. } = traffic.servers[index].clone();
        let Some(largest) = traffic.servers[index + 1..].iter().rfind(|later| later.deployment == deployment) else {
            continue;
        };
        let has_same_name = |(other, server): &(usize, &Server)| *other != index && server.name == name;
        let duplicate = traffic.addressed_servers().find(has_same_name).map(|(other, _)| other);
        traffic.servers[index] = Server { name, distribution, calls: Vec::new(), ..largest.clone() };
        if let Some(workload) = duplicate {
            traffic.servers[workload].name.push_str("-workload");
        }
    }
}

fn read_probe(deployment: &Fields, key: &str, errors: &mut Errors) -> Option<Probe> {
    let fields = deployment.table(key)?;
    let [period, timeout] = ["period", "timeout"].map(|key| read_duration_in_range(fields, key, SECOND..=HOUR, errors));
    Some(Probe { period: period?, timeout: timeout?, failures: read_u32(fields, "failures")? })
}

fn check_cpu_time_and_limit(fields: &Fields, server: &Server, requested: u64, plan: &Plan, errors: &mut Errors) {
    let mean = server.service_time.as_ref().unwrap_or(&plan.parameters.server.service_time).mean();
    if let Some(cpu) = server.cpu_per_request.filter(|cpu| *cpu > SimDuration::from_secs_f64(mean))
        && !super::classes::has_independent_cpu_time(fields)
    {
        let problem = format!(
            "{} is greater than the mean service_time ({:.1}ms), which includes the CPU time",
            show_duration(cpu),
            mean * 1e3
        );
        reject(fields, "cpu_per_request", problem, errors);
    }
    if let Some(limit) = server.cpu_limit_milli.filter(|limit| *limit < requested) {
        reject(
            fields,
            "cpu_limit",
            format!("{} is less than the CPU request ({})", show_cpu(limit), show_cpu(requested)),
            errors,
        );
    }
}

/// Fills in a missing `cpu_per_request` by dividing the workload's CPU usage (`load`) by its initial request rate. Also
/// adds a note for each server setting that uses a default.
pub(super) fn derive_cpu_and_note_defaults(model: &mut Model, rates: &[f64]) {
    let Model { plan, diagnostics, .. } = model;
    let defaults = &plan.parameters.server;
    for (server, rate) in
        plan.traffic.servers.iter_mut().zip(rates).filter(|(server, _)| server.cpu_per_request.is_none())
    {
        if server.replaces_load_milli > 0 && *rate > 0.0 {
            let max_cpu = server.service_time.as_ref().unwrap_or(&defaults.service_time).mean();
            let cpu = (server.replaces_load_milli as f64 / 1000.0 / rate).min(max_cpu);
            server.cpu_per_request = Some(SimDuration::from_secs_f64(cpu));
            server.replaces_load_milli = (cpu * rate * 1000.0).round() as u64;
            let text =
                format!("{:.2}ms for {}, derived from its load and its initial request rate", cpu * 1e3, server.name);
            note_assumption(diagnostics, "cpu_per_request", text);
        }
    }
    let traffic = &plan.traffic;
    let workloads: Vec<&Server> =
        traffic.workload_servers().into_iter().map(|server| &traffic.servers[server]).collect();
    let mut note = |key: &str, lacks: fn(&Server) -> bool| {
        let lacking: Vec<&String> =
            workloads.iter().filter(|server| lacks(server)).map(|server| &server.name).collect();
        if lacking.is_empty() {
            return;
        }
        let names = short_list(lacking, 1, ListStyle::Commas);
        let value = plan.parameters.get(&format!("server.{key}")).expect("each of these keys has a parameter");
        note_assumption(diagnostics, key, format!("{value} for {names} (server.{key})"));
    };
    note("service_time", |server| server.service_time.is_none());
    note("workers", |server| server.workers.is_none());
    note("cpu_per_request", |server| server.cpu_per_request.is_none());
    note("request_bytes", |server| server.bytes.is_none());
}

/// Validates the Deployments that receive no requests. An HPA on CPU requires the key `load` in such a Deployment.
pub(super) fn check_deployments_without_traffic(file: &Fields, plan: &Model, errors: &mut Errors) {
    let index = DeploymentIndex::of(&plan.deployments);
    let reached: SortedSet<usize> = plan.traffic.servers.iter().map(|server| server.deployment).collect();
    let is_reached = |fields: &Fields| index.find_table(fields).is_some_and(|deployment| reached.contains(&deployment));
    for fields in tables(file, "deployments").iter().filter(|fields| !is_reached(fields)) {
        read_time_distribution(fields, "service_time", errors);
        if has_hpa_on_resource(fields, MetricResource::Cpu) && !fields.has("load") {
            reject(fields, "hpa_max", "an autoscaler on CPU requires the pods' CPU usage; set load", errors);
        }
    }
}
