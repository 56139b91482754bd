//! Gives each public service without traffic a source of synthetic requests at each of its entry points. Any other
//! service gets one if its stated requests are too few, if a fault acts on its requests, or if an objective or a limit is on its time lost.
//!
//! The requests take the same paths and make the same calls as stated traffic, and are read by the same code. They differ
//! in that the pods have unlimited capacity.

use super::calls::{self, DeclaredCall};
use super::proxies::{PathResolver, Proxies};
use super::target_directory::TargetDirectory;
use super::{add_servers, load_balancers, tables};
use crate::resolve::scenario::deployment_index::tables_by_deployment;
use crate::tables::fields::{Errors, Fields};
use sim_eks::Model;
use sim_eks::model::{CallGraph, RequestPaths};
use sim_eks::objects::{Diagnostic, DiagnosticKind, SettingGroup, SyntheticTraffic};
use sim_eks::plan::traffic::{ClientPolicy, Demand, Source};
use sim_eks::record::{PUBLIC_TIME_LOST, SERVICE_TIME_LOST, service_in_time_lost_metric};
use sim_eks::spec::{GraphService, ServiceGraph, Spec, StepSpec};
use sim_kernel::{SimDuration, SortedSet};

const KEY: &str = "synthetic_requests";
/// The most calls that one request may cause. With more, the requests make fewer kinds of call, so that they stay light.
const CALLS_PER_REQUEST_MAX: f64 = 100.0;

/// The calls that the requests make.
#[derive(Clone, Copy, PartialEq)]
enum Calls {
    All,
    NotGuessed,
    None,
}

pub(super) fn has_entry_points(file: &Fields) -> bool {
    ["routes", "load_balancers", "unknown_entries"].iter().any(|list| !tables(file, list).is_empty())
}

/// Stores the synthetic traffic in a model whose service map and stated traffic are complete.
pub(super) fn resolve(file: &Fields, directory: &TargetDirectory, model: &mut Model, errors: &Errors) {
    if file.flag(KEY) == Some(&false) || !has_entry_points(file) && !super::service_map::may_name_services(file, model)
    {
        return;
    }
    let graph = ServiceGraph::of(model);
    let services = services_without_traffic(model, &graph);
    if services.is_empty() {
        return;
    }
    let (note_count, zonal_shift) = (model.diagnostics.len(), model.parameters.elb.zonal_shift);
    let mut read = |made| {
        let mut synthetic = SyntheticTraffic::default();
        synthetic.settings.load_balancers.clone_from(&model.objects.traffic.load_balancers);
        synthetic.settings.load_balancers.retain(|_, settings| settings.limits_zones());
        synthetic.swap_with(model);
        // As in the service map, an invalid entry is left out. It is an error only in a scenario with traffic.
        let result = read_into_model(file, directory, &services, made, model, &mut errors.empty_copy());
        synthetic.swap_with(model);
        result.map(|()| synthetic)
    };
    let result = read(Calls::All).or_else(|_| read(Calls::NotGuessed)).or_else(|_| read(Calls::None));
    model.diagnostics.truncate(note_count);
    if model.has_traffic() {
        model.parameters.elb.zonal_shift = zonal_shift;
    }
    match result {
        Ok(mut synthetic) => {
            remove_capacity_limits(&mut synthetic, model);
            model.objects.synthetic_traffic = (!synthetic.traffic.is_empty()).then_some(synthetic);
        }
        Err(problem) => {
            let text = format!("none are sent, so load balancers and proxies are not checked: {problem}");
            let unread = Diagnostic::new(DiagnosticKind::UnreadObject, "", KEY, text);
            model.diagnostics.push(unread.concerning(SettingGroup::Traffic));
        }
    }
}

/// Returns the public services that have pods and no steady traffic through a load balancer, and the services in which
/// a fault or a target would otherwise meet no request.
fn services_without_traffic<'g>(model: &Model, graph: &'g ServiceGraph) -> Vec<&'g GraphService> {
    let is_steady = |source: &&Source| match &source.demand {
        Demand::Open { rates, .. } => rates.iter().all(|(_, rate)| *rate >= SyntheticTraffic::STATED_RATE_MIN),
        Demand::Closed { .. } => source.demand.rates(0.0)[0] >= SyntheticTraffic::STATED_RATE_MIN,
    };
    let paths = RequestPaths::of(model, graph);
    let sources = model.traffic.sources.iter().filter(|source| source.load_balancer.is_some()).filter(is_steady);
    let covered: SortedSet<usize> = sources.flat_map(|source| paths.services_of_source(source)).collect();
    let with_source: SortedSet<usize> =
        model.traffic.sources.iter().flat_map(|it| paths.services_of_source(it)).collect();
    let steady = model.traffic.sources.iter().filter(is_steady);
    let with_steady_source: SortedSet<usize> = steady.flat_map(|it| paths.services_of_source(it)).collect();
    // An assumed load balancer makes a service public too, but is no entry point that users have.
    let has_entry_point = |service: &GraphService| {
        let names: Vec<String> = service.members.iter().map(|member| model.workload_full_name(*member)).collect();
        let mut entry_points = model.objects.service_map.entry_points.iter();
        !model.has_traffic() || entry_points.any(|entry| entry.workloads.iter().any(|name| names.contains(name)))
    };
    // The effect of a fault on DNS queries and webhook calls is simulated without requests.
    let serves_cluster = |it: usize| {
        graph.cluster_dns() == Some(it) || Spec::of(model).pod_webhooks().any(|hook| hook.deployment == Some(it))
    };
    let targets = Spec::of(model).steps().filter_map(StepSpec::workload_with_degraded_requests);
    // What fails through a guessed call counts against no limit.
    let calls = CallGraph::of(model);
    let guessed = (0..model.traffic.sources.len()).flat_map(|source| calls.guessed_servers(source));
    let guessed: SortedSet<usize> = guessed.filter_map(|it| Some(model.traffic.servers.get(it)?.deployment)).collect();
    let lacks_requests = |it: &usize| !model.receives_requests(*it) || guessed.contains(it);
    let targets: Vec<usize> = targets.filter(|it| lacks_requests(it) && !serves_cluster(*it)).collect();
    let needs_requests = |(index, service): &(usize, &GraphService)| {
        service.is_public && !covered.contains(index) && has_entry_point(service)
            || with_source.contains(index) && !with_steady_source.contains(index)
            || service.members.iter().any(|member| targets.contains(member))
            || (service.lost_limit.is_some_and(|it| it.duration().is_some())
                || has_objective_on_time_lost(service, model))
                && !with_source.contains(index)
                && !service.members.iter().any(|it| serves_cluster(*it))
    };
    let services = graph.services().iter().enumerate().filter(needs_requests).map(|(_, service)| service);
    services.filter(|it| it.is_judged && !it.is_dependency && has_replicas(&it.members, model)).collect()
}

pub(super) fn has_objective_on_time_lost(service: &GraphService, model: &Model) -> bool {
    let covers = |metric: &str| {
        metric == SERVICE_TIME_LOST
            || metric == PUBLIC_TIME_LOST && service.is_public
            || service_in_time_lost_metric(metric) == Some(&service.metric_name)
    };
    model.objectives.iter().any(|it| covers(&it.measure))
}

fn has_replicas(workloads: &[usize], model: &Model) -> bool {
    workloads.iter().any(|workload| model.deployments.get(*workload).is_some_and(|planned| planned.replicas > 0))
}

/// Reads the requests to `services` into a model without traffic. Returns the problem if they cannot be simulated.
fn read_into_model(
    file: &Fields,
    directory: &TargetDirectory,
    services: &[&GraphService],
    made: Calls,
    model: &mut Model,
    errors: &mut Errors,
) -> Result<(), String> {
    let (names, balancers) = load_balancers::read(file, directory, errors);
    let mut calls = calls_to_make(file, directory, made, model, errors);
    let proxies = Proxies::read(file, directory, model, errors);
    let deployment_tables = tables_by_deployment(file, &model.deployments);
    let mut paths = PathResolver::new(file, &deployment_tables, &proxies, directory, (&names, &balancers), errors);
    let rates = vec![(SimDuration::ZERO, SyntheticTraffic::requests_per_second())];
    let demand = Demand::Open { rates, period: None, poisson: false, clients: None };
    let workloads: Vec<&[usize]> = services.iter().map(|service| &service.members[..]).collect();
    for (name, server, load_balancer) in paths.add_entry_points_of(&workloads, model) {
        let (demand, client) = (demand.clone(), ClientPolicy::default());
        model.traffic.sources.push(Source { name, server, load_balancer, demand, surge: None, client });
    }
    load_balancers::apply_zonal_shift_opt_out(file, &balancers, model);
    let has_calls = !calls.is_empty();
    paths.add_route_calls(&mut calls);
    calls::guessed_calls::resolve(&mut calls, directory, model, errors);
    paths.route_calls_through_sidecars(&mut calls);
    add_servers(file, directory, &paths, &calls, model, errors).ok_or("the routes form a cycle")?;
    let mut sources = model.traffic.sources.iter().filter(|_| has_calls);
    if sources.any(|it| model.visits_per_request(it, it.server).iter().sum::<f64>() > CALLS_PER_REQUEST_MAX) {
        return Err("a request makes too many calls".to_owned());
    }
    model.check_traffic().map_err(|error| error.to_string())
}

/// Returns the calls to running workloads and to dependencies. If one of several alternatives is left out, all are,
/// because the others would take over its share.
fn calls_to_make<'f>(
    file: &'f Fields,
    directory: &TargetDirectory,
    made: Calls,
    model: &Model,
    errors: &mut Errors,
) -> Vec<DeclaredCall<'f>> {
    let is_made = |listed: &DeclaredCall<'_>| {
        (made == Calls::All || made == Calls::NotGuessed && !listed.settings.guessed)
            && listed.settings.sources.is_none()
            && (directory.dependency_index(listed.call.to).is_some()
                || has_replicas(&directory.workloads_of(listed.call.to), model))
    };
    let group = |listed: &DeclaredCall<'_>| Some((listed.caller, listed.settings.alternative.as_ref()?.group.clone()));
    let mut calls = calls::read(file, directory, errors);
    let incomplete: SortedSet<_> = calls.iter().filter(|listed| !is_made(listed)).filter_map(group).collect();
    calls::retain(&mut calls, |listed| is_made(listed) && group(listed).is_none_or(|it| !incomplete.contains(&it)));
    calls
}

/// Gives pods and load balancers unlimited capacity. The probes of a workload with stated traffic run there instead.
fn remove_capacity_limits(synthetic: &mut SyntheticTraffic, model: &Model) {
    for server in &mut synthetic.traffic.servers {
        (server.workers, server.cpu_per_request) = (Some(u32::MAX), Some(SimDuration::ZERO));
        (server.cpu_limit_milli, server.replaces_load_milli, server.keep_alive) = (None, 0, None);
        if model.receives_requests(server.deployment) {
            (server.readiness_probe, server.liveness_probe) = (None, None);
        }
    }
    synthetic.traffic.load_balancers.iter_mut().for_each(|balancer| balancer.capacity = None);
}
