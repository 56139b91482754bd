//! Reads application traffic, and the load balancers, workloads and calls that the traffic passes through.
//!
//! A *source* is one `[[traffic]]` entry, and a *server* is a simulated destination of requests. The importer can guess
//! calls from addresses in manifests, and `calls/guessed_calls.rs` decides which of those to simulate.
//! `proxies/paths.rs` finds the path of each source's requests through load balancers and proxies.
//!
//! # Defaults of traffic
//!
//! - The workload has no load balancer or proxy: an ALB with IP targets, with a warning if the workload comes from the
//!   input.
//! - No objective covers requests: `traffic.availability >= 99.9%`, unless the service limits judge a built-in incident.
//!   In a run of many hours, the 0.1 % refer to an hour for each fault or change.
//! - No workload has the name in `--traffic`, and the input has none: a Deployment with three replicas.
//! - The built-in scenario already has traffic: your workload replaces the scenario's `target`, including in changes
//!   and variants.
//!
//! If a built-in scenario has traffic and you pass neither `--traffic` nor measured rates, it sends its own rate to the
//! largest application in the input that has a load balancer or route, or otherwise a Service. A warning names that
//! application. A measured rate replaces the scenario's own, and its spike or ramp multiplies that rate.
//!
//! `--set` creates a missing entry in `traffic`, `services` or `load_balancers`.
//!
//! If a Service selects several workloads, requests are spread over all Ready pods that match the selector. Each
//! workload keeps its own service time, calls, probes and autoscaler. A built-in scenario such as `rollout` updates the
//! largest workload. If a workload has the Service's name and also receives requests directly, its metrics start with
//! `service.NAME-workload.`.
//!
//! If a Deployment has a `load` but no `cpu_per_request`, the load is assumed to come from its initial request rate.

mod calls;
mod classes;
mod demand;
pub(super) mod faults;
mod load_balancer_zones;
mod load_balancers;
pub(super) mod measured_traffic;
mod normal_operation;
mod operations;
mod proxies;
mod rates_file;
mod servers;
pub(super) mod service_limits;
mod service_map;
pub(super) mod surge_on_curve;
mod synthetic;
mod tail_latency;
mod target_directory;
pub(super) mod target_workload;
pub(super) mod values;

use super::ScenarioSource;
use super::deployment_index::tables_by_deployment;
use super::load_start::LoadStart;
use super::run_end::RunEnd;
use crate::known::hints::metric_hint;
use crate::tables::fields::{Errors, Fields, FlattenedEntry};
use crate::text::problem::{quoted, truncated_input};
use calls::DeclaredCall;
use operations::Operations;
use proxies::{PathResolver, Proxies};
use sim_eks::Model;
use sim_eks::fault::{Effect, Target};
use sim_eks::measures::requests::Requester;
use sim_eks::model::RequestPaths;
use sim_eks::objects::{ClientDial, Diagnostic, DiagnosticKind};
use sim_eks::plan::traffic::{Demand, Source};
use sim_eks::record::{is_about_requests, is_about_service_time_lost, traffic_measures};
use sim_eks::spec::{ServiceGraph, Spec, StepSpec};
use sim_kernel::{SimDuration, SortedMap};
use target_directory::TargetDirectory;

/// Maximum number of traffic sources. The number is limited because each source has its own metrics.
const SOURCES_MAX: usize = 100;
/// The maximum total number of requests and calls in a run, estimated from the peak rates. Simulating this many takes
/// hours of CPU time.
const REQUESTS_MAX: f64 = 5e10;
/// The maximum number of simulated requests that may be waiting for their timeout at the same time. Each request takes
/// about 200 bytes of the simulator's memory. A zone outage stalls about a third of all requests.
const MAX_STALLED_REQUESTS: f64 = 3e7;
/// The maximum total request rate in a run with a fault, per second. At a higher rate, the stalled requests would need
/// gigabytes of the simulator's memory, even with timeouts of one or two seconds.
const MAX_RATE_WITH_FAULT: f64 = 2e6;
/// The metric of the default objective of a scenario with traffic, and the percentage of requests that may fail.
const AVAILABILITY: &str = "traffic.availability";
const DEFAULT_FAILED_PERCENT: f64 = 0.1;
/// The most time that this percentage refers to for each fault or change, besides its duration. The value is assumed.
const COUNTED_TIME_PER_STEP: SimDuration = SimDuration::from_mins(60);
/// The default objective of `size`, where no size saves the requests that a failed zone gets. The value is the default limit of a public service.
const CAPACITY_OBJECTIVE: (&str, &str) = ("traffic.time_lost", "<= 1m");

/// Adds the `[[traffic]]` entries of a scenario to the model. Public services that none of them reaches get synthetic
/// requests. `has_built_in_limits` says whether the scenario is from the library, and keeps its service limits.
pub(super) fn resolve(
    file: &Fields,
    source: &ScenarioSource,
    start: LoadStart,
    has_built_in_limits: bool,
    plan: &mut Model,
    errors: &mut Errors,
) {
    let directory = service_map::resolve(file, plan, errors);
    let source_tables = tables(file, "traffic");
    if source_tables.len() > SOURCES_MAX {
        let problem = format!("expected at most {SOURCES_MAX} traffic entries, found {}", source_tables.len());
        return errors.add(file.line_of("traffic"), "traffic", problem);
    }
    if !source_tables.is_empty() {
        read(file, source, start, plan, errors);
    }
    if errors.is_empty() {
        synthetic::resolve(file, &directory, plan, errors);
    }
    if source_tables.is_empty() && !file.is_invalid("traffic") || errors.is_empty() {
        // After another error, it is unknown which workloads would get synthetic requests.
        if errors.is_empty() || !synthetic::has_entry_points(file) {
            servers::check_deployments_without_traffic(file, plan, errors);
        }
        check_traffic_objectives(file, plan, errors);
    }
    if plan.has_traffic() && errors.is_empty() {
        let allows_for_failover =
            source.is_about_capacity() && has_documented_failover(plan) && has_public_limit_on_all_sources(plan);
        // A share of the requests of an incident depends on the length of the run, which its user did not choose.
        let is_left_to_limits = allows_for_failover || has_built_in_limits && Spec::of(plan).steps().next().is_some();
        if !is_left_to_limits && !normal_operation::replaces_default_objective(file, plan) {
            let target = default_availability_target(plan);
            let objective = if source.is_about_capacity() { CAPACITY_OBJECTIVE } else { (AVAILABILITY, &*target) };
            add_default_objective(objective, plan, errors);
        }
    }
    normal_operation::add_objectives(file, plan, errors);
    if plan.has_traffic() && errors.is_empty() {
        check_simulator_limits(file, plan, errors);
        tail_latency::warn_about_constant_or_default_service_times(plan);
    }
}

fn tables<'f>(file: &'f Fields, key: &str) -> &'f [Fields] {
    file.tables(key).map_or(&[], Vec::as_slice)
}

fn note_assumption(notes: &mut Vec<Diagnostic>, field: impl Into<String>, text: String) {
    notes.push(Diagnostic::new(DiagnosticKind::AppliedDefault, "", field, text));
}

/// Reads the traffic sources, load balancers and calls into the model.
///
/// At first, each destination is identified by its index in the [`TargetDirectory`]. Each destination that receives
/// traffic then gets an entry in `traffic.servers`, and the indices are converted to indices into that list.
fn read(file: &Fields, source: &ScenarioSource, start: LoadStart, plan: &mut Model, errors: &mut Errors) {
    let directory = TargetDirectory::build(file, plan, errors);
    let (names, balancers) = load_balancers::read(file, &directory, errors);
    let mut calls = calls::read(file, &directory, errors);
    let proxies = Proxies::read(file, &directory, plan, errors);
    let deployment_tables = tables_by_deployment(file, &plan.deployments);
    let mut paths = PathResolver::new(file, &deployment_tables, &proxies, &directory, (&names, &balancers), errors);
    for fields in tables(file, "traffic") {
        let demand = demand::read(fields, source, (start, RunEnd::new(file, plan.duration)), plan, errors);
        let client = values::read_client_policy(fields, errors);
        let balancers_before = plan.traffic.load_balancers.len();
        let entry = paths.resolve_source_path(fields, plan, errors);
        let (Some(name), Some((demand, surge)), Some((server, load_balancer))) = (fields.text("name"), demand, entry)
        else {
            // This traffic source is invalid. Remove the load balancers that were added for it, because their backends
            // may get no entry in `traffic.servers`.
            plan.traffic.load_balancers.truncate(balancers_before);
            continue;
        };
        if plan.traffic.sources.iter().any(|other| other.name == *name) {
            values::reject(fields, "name", format!("duplicate traffic name {}", quoted(name)), errors);
        }
        plan.traffic.sources.push(Source { name: name.clone(), server, load_balancer, demand, surge, client });
    }
    load_balancers::apply_zonal_shift_opt_out(file, &balancers, plan);
    paths.add_route_calls(&mut calls);
    calls::guessed_calls::resolve(&mut calls, &directory, plan, errors);
    paths.route_calls_through_sidecars(&mut calls);
    add_servers(file, &directory, &paths, &calls, plan, errors);
}

/// Adds an entry to `traffic.servers` for each destination that the model's sources reach, and converts the indices of
/// the [`TargetDirectory`] to indices into that list. Returns `None` if the calls form a cycle or are nested too deeply.
fn add_servers(
    file: &Fields,
    directory: &TargetDirectory,
    paths: &PathResolver<'_, '_>,
    calls: &[DeclaredCall<'_>],
    plan: &mut Model,
    errors: &mut Errors,
) -> Option<()> {
    let deployment_tables = tables_by_deployment(file, &plan.deployments);
    let entries = plan.traffic.sources.iter().map(|source| source.server);
    let by_caller = calls::group_by_caller(calls);
    let mut reached = calls::reachable_targets(entries, &by_caller, directory, errors)?;
    reached.retain(|target| directory.dependency_index(*target).is_none());
    let server_by_target: SortedMap<usize, usize> = reached.iter().copied().zip(0..).collect();
    let server_index = |target: usize| match directory.dependency_index(target) {
        Some(dependency) => reached.len() + dependency,
        None => *server_by_target.get(&target).expect("`reached` has the target of every source and call"),
    };
    plan.traffic.sources.iter_mut().for_each(|source| source.server = server_index(source.server));
    plan.traffic.load_balancers.iter_mut().for_each(|balancer| balancer.server = server_index(balancer.server));
    for &target in &reached {
        let mut server = match directory.shared_services.get(&target) {
            Some(service) => servers::shared_service_server(target, service, directory, plan),
            None => servers::read(deployment_tables[target], target, directory, plan, errors),
        };
        server.calls = by_caller.get(&target).into_iter().flatten().map(|call| call.call.clone()).collect();
        server.calls.iter_mut().for_each(|call| call.to = server_index(call.to));
        plan.traffic.servers.push(server);
    }
    let operations = Operations::read(file, &reached, directory, plan, errors);
    plan.separate_dependency_calls();
    calls::store_settings(calls.iter().filter(|call| server_by_target.contains_key(&call.caller)), plan);
    paths.configure_servers(plan);
    let initial_rates = server_request_rates(plan, |[first, _]| first);
    servers::derive_cpu_and_note_defaults(plan, &initial_rates);
    servers::copy_settings_to_shared_services(plan);
    classes::read(file, plan, errors);
    operations.store(plan);
    paths.store_proxies(plan, errors);
    Some(())
}

/// Returns the requests per second for each entry of `traffic.servers`. [`Demand::rates`] gives the initial and the
/// peak rate of a traffic source, and `select` picks one of the two.
fn server_request_rates(plan: &Model, select: fn([f64; 2]) -> f64) -> Vec<f64> {
    let servers = &plan.traffic.servers;
    let mut rates = vec![0.0; servers.len()];
    for source in &plan.traffic.sources {
        let service_time = servers[source.server].service_time.as_ref().unwrap_or(&plan.parameters.server.service_time);
        let rate = select(Demand::rates(&source.demand, service_time.mean()));
        let visits = plan.visits_per_request(source, source.server);
        rates.iter_mut().zip(visits).for_each(|(sum, visits)| *sum += rate * visits);
    }
    rates
}

pub(super) fn check_simulator_limits(file: &Fields, plan: &Model, errors: &mut Errors) {
    let peaks = server_request_rates(plan, |[_, peak]| peak);
    let per_second: f64 = plan.traffic.workload_servers().into_iter().map(|server| peaks[server]).sum();
    let requests = per_second * plan.duration.as_secs_f64();
    if let Err(error) = plan.check_traffic() {
        errors.add(file.line_of("traffic"), "traffic", error.to_string());
    } else if requests > REQUESTS_MAX {
        let problem = format!(
            "the run would have up to {requests:.1e} requests and calls, but the limit is {REQUESTS_MAX:e}; lower the rate or the duration"
        );
        errors.add(file.line_of("traffic"), "traffic", problem);
    } else if let Some(problem) = memory_limit_error(plan) {
        errors.add(file.line_of("traffic"), "traffic", problem);
    }
}

/// Returns whether a fault or change can leave requests without a response for a long time. Killing a pod or container
/// cannot: its connections are reset, and the pod is removed from the endpoints within seconds.
fn can_stall_requests(step: StepSpec<'_>) -> bool {
    let is_kill = step.is(|it| matches!(it, (Target::Pods(_), Effect::Terminate { .. } | Effect::Restart)));
    step.is_fault() && !is_kill
}

/// Returns an error message if the simulator could run out of memory. The estimate assumes that a fault stalls every
/// request until it times out.
fn memory_limit_error(plan: &Model) -> Option<String> {
    Spec::of(plan).steps().find(|step| can_stall_requests(*step))?;
    let defaults = &plan.parameters.app_client;
    let (mut rate, mut waiting) = (0.0, 0.0);
    for source in &plan.traffic.sources {
        let timeout_s = source.client.timeout.unwrap_or(defaults.timeout).as_secs_f64();
        let attempts = 1.0 + source.client.retries.map_or(defaults.retries as f64, f64::from);
        let wait_s = (timeout_s * attempts).min(plan.duration.as_secs_f64());
        let [_, peak] = source.demand.rates(wait_s);
        rate += peak;
        waiting += peak * wait_s;
    }
    let limit_text = "would not fit in memory. With a fault, at most";
    match () {
        () if rate > MAX_RATE_WITH_FAULT => Some(format!(
            "the queued requests of {rate:.0}/s {limit_text} {MAX_RATE_WITH_FAULT}/s are allowed. Lower the rate"
        )),
        () if waiting > MAX_STALLED_REQUESTS => Some(format!(
            "{waiting:.0} queued requests {limit_text} {MAX_STALLED_REQUESTS} are allowed. Lower the rate or the timeout"
        )),
        () => None,
    }
}

fn check_traffic_objectives(file: &Fields, plan: &Model, errors: &mut Errors) {
    let metrics = traffic_measures(&plan.full_traffic());
    for leaf in file.leaves("objectives").into_iter().flatten().filter(|leaf| is_about_requests(&leaf.path)) {
        let problem = match () {
            _ if matches!(Requester::parse(&leaf.path), Some((Requester::Service(_), _))) => {
                "this metric cannot be an objective; use service.NAME.time_lost, or a metric of traffic.NAME".to_owned()
            }
            _ if !plan.has_traffic() => {
                "this metric requires traffic; add [[traffic]] or use --traffic NAME=200/s".to_owned()
            }
            _ if metrics.contains(&leaf.path) => continue,
            _ => format!(
                "unknown metric{}",
                metric_hint(&leaf.path, &Vec::from_iter(metrics.iter().map(String::as_str)))
            ),
        };
        errors.add(leaf.line, format!("objectives.{}", truncated_input(&leaf.path)), problem);
    }
}

fn limits_time_lost_of_all_sources(model: &Model) -> bool {
    if !model.objectives.iter().any(|it| is_about_service_time_lost(&it.measure)) {
        return false;
    }
    let graph = ServiceGraph::of(model);
    let paths = RequestPaths::of(model, &graph);
    let mut services = model.traffic.sources.iter().flat_map(|source| paths.services_of_source(source));
    services.all(|index| synthetic::has_objective_on_time_lost(&graph.services()[index], model))
}

/// Returns whether the cluster calls dependencies, of which one fails over within a documented time.
fn has_documented_failover(model: &Model) -> bool {
    !model.objects.dependency_calls.is_empty()
        && model.objects.dependencies.iter().any(|it| it.kind.documented_failover_time().is_some())
}

/// Returns whether every source of traffic leads to services with the default limit of a public service. Apart from a
/// documented failover, that limit is as strict as [`CAPACITY_OBJECTIVE`].
fn has_public_limit_on_all_sources(model: &Model) -> bool {
    let graph = ServiceGraph::of(model);
    let paths = RequestPaths::of(model, &graph);
    let indices = model.traffic.sources.iter().flat_map(|source| paths.services_of_source(source));
    indices.map(|index| &graph.services()[index]).all(|it| it.is_public && it.limit.is_some() && it.has_default_limit)
}

/// Returns whether the model has the default objective of `size`, which a normal failover of a dependency can miss.
pub(super) fn counts_failover_against_capacity(model: &Model) -> bool {
    let note = default_objective_note(CAPACITY_OBJECTIVE);
    has_documented_failover(model) && model.diagnostics.iter().any(|it| it.text == note)
}

/// Returns the default target for the success rate. Quiet hours do not count, because they would hide any incident.
fn default_availability_target(model: &Model) -> String {
    let counted = Spec::of(model).steps().map(|step| COUNTED_TIME_PER_STEP + step.duration().unwrap_or_default());
    let counted_s: f64 = counted.map(SimDuration::as_secs_f64).sum();
    let share = if counted_s > 0.0 { (counted_s / model.duration.as_secs_f64()).min(1.0) } else { 1.0 };
    format!(">= {}%", ((100.0 - DEFAULT_FAILED_PERCENT * share) * 1e5).round() / 1e5)
}

fn default_objective_note((path, text): (&str, &str)) -> String {
    format!("{path} {text}, because no objective covers requests")
}

/// Adds a default objective, unless the plan already has an objective on a request metric.
fn add_default_objective((path, text): (&str, &str), model: &mut Model, errors: &mut Errors) {
    if model.objectives.iter().any(|it| is_about_requests(&it.measure)) || limits_time_lost_of_all_sources(model) {
        return;
    }
    let leaf = FlattenedEntry { line: 0.into(), path: path.to_owned(), text: text.to_owned() };
    model.objectives.splice(..0, super::objectives::resolve(&[leaf], (&[], &[]), errors));
    note_assumption(&mut model.diagnostics, "objectives", default_objective_note((path, text)));
}

pub(super) fn read_client_dial(file: &Fields) -> ClientDial {
    match file.text("client_dial").map(String::as_str) {
        Some("happy-eyeballs") => ClientDial::HappyEyeballs,
        Some("one-address") => ClientDial::OneAddress,
        _ => ClientDial::Sequential,
    }
}
