//! Maps Services and gateways to the workloads behind them, and records the entry points and calls of the service
//! graph. The downtime metrics need this map even in a scenario without traffic.

use super::proxies::Proxies;
use super::target_directory::TargetDirectory;
use super::{calls, load_balancer_zones, load_balancers, service_limits, tables};
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::{did_you_mean, truncated_input};
use sim_eks::Model;
use sim_eks::measures::requests::RequestMetric::{TimeDown, TimeLost};
use sim_eks::measures::requests::Requester;
use sim_eks::objects::{Diagnostic, DiagnosticKind, ServiceCall, ServiceEntryPoint, SettingGroup, TargetGroup};
use sim_eks::plan::traffic::{LoadBalancer, Reuse, TargetType};
use sim_eks::record::{is_about_service_time_lost, service_downtime_metric, service_measures_of, service_metric};
use sim_eks::spec::{ServiceGraph, Spec};
use sim_kernel::{CompactSort, SortedSet};

/// The lists from which the service map is built.
const LISTS: [&str; 5] = ["services", "routes", "load_balancers", "unknown_entries", "calls"];

/// Stores the service map and the service limits in the model, and checks the objectives that name a service.
/// Returns the directory of the valid Services, which is empty if nothing needs one.
pub(super) fn resolve(file: &Fields, model: &mut Model, errors: &mut Errors) -> TargetDirectory {
    // Discard the errors in Services, routes and calls. They count only if the scenario has traffic, and the traffic
    // reader then reports them.
    let skipped = &mut errors.empty_copy();
    let mut directory = TargetDirectory::default();
    if LISTS.iter().any(|list| !tables(file, list).is_empty()) || may_name_services(file, model) {
        directory = TargetDirectory::build(file, model, skipped);
        add_services(&directory, model);
        model.objects.scalability.services = tables(file, "services").len() as u64;
        let gateways = add_routes(file, &directory, model, skipped);
        let (names, balancers) = load_balancers::read(file, &directory, skipped);
        add_load_balancers(file, &balancers, &directory, model, skipped);
        load_balancer_zones::resolve(file, (&names, &balancers), &directory, model, errors);
        add_calls(file, &directory, &gateways, model, skipped);
    }
    if service_limits::are_enabled(file) && tables(file, "traffic").is_empty() {
        model.diagnostics.extend(skipped.first().map(|error| {
            Diagnostic::new(
                DiagnosticKind::UnreadObject,
                "",
                error.field.clone(),
                format!("{}. The downtime of services is computed without this entry", error.problem),
            )
            .concerning(SettingGroup::Traffic)
        }));
    }
    service_limits::resolve(file, &directory, model, errors);
    add_workloads_with_clients(&directory, model);
    check_service_objectives(file, model, errors);
    check_downtime_objectives(file, model, errors);
    directory
}

/// Adds the routes of gateways, and returns the workloads that run a gateway.
fn add_routes(file: &Fields, directory: &TargetDirectory, model: &mut Model, errors: &mut Errors) -> SortedSet<usize> {
    let pairs: Vec<(usize, usize)> = Proxies::read(file, directory, model, errors).gateway_backend_pairs().collect();
    for &(gateway, target) in &pairs {
        let behind: Vec<String> = full_workload_names(&directory.workloads_of(target), model);
        let gateway = model.workload_full_name(gateway);
        model.objects.service_map.routed.entry(gateway.clone()).or_default().extend(behind);
        let mut entry = entry_point_to(target, directory, model);
        entry.proxy = Some(gateway);
        model.objects.service_map.entry_points.insert(entry);
    }
    pairs.into_iter().map(|(gateway, _)| gateway).collect()
}

/// Adds the load balancers, and the entry points that are not simulated.
fn add_load_balancers(
    file: &Fields,
    balancers: &[LoadBalancer],
    directory: &TargetDirectory,
    model: &mut Model,
    errors: &mut Errors,
) {
    let unknown = tables(file, "unknown_entries").iter().filter_map(|it| directory.resolve_service(it, "name", errors));
    let known = balancers.iter().map(|balancer| (balancer.server, Some(balancer.into())));
    for (target, settings) in known.chain(unknown.map(|target| (target, None))) {
        let mut entry = entry_point_to(target, directory, model);
        entry.load_balancer = settings;
        model.objects.service_map.entry_points.insert(entry);
    }
    for balancer in balancers {
        let mut group = TargetGroup::default();
        (group.kind, group.is_cross_zone) = (balancer.kind, balancer.cross_zone == Some(true));
        group.workloads = (balancer.targets() == TargetType::Ip).then(|| directory.workloads_of(balancer.server));
        let table = tables(file, "load_balancers").iter().find(|table| table.text("name") == Some(&balancer.name));
        let ports = table.and_then(|table| table.count("ports")).map_or(1, |ports| *ports as usize);
        model.objects.scalability.target_groups.entry(balancer.title()).or_default().extend(vec![group; ports]);
        if let Some(rules) = table.and_then(|table| table.count("rules")) {
            *model.objects.scalability.further_rules.entry(balancer.title()).or_default() +=
                rules.saturating_sub(ports as u64);
        }
    }
    warn_about_instance_targets_on_fargate(file, balancers, directory, model, errors);
}

fn warn_about_instance_targets_on_fargate(
    file: &Fields,
    balancers: &[LoadBalancer],
    directory: &TargetDirectory,
    model: &mut Model,
    errors: &Errors,
) {
    for balancer in balancers {
        let workloads = directory.workloads_of(balancer.server);
        let is_unreachable = |workload: &usize| Spec::of(model).lacks_instance_targets(balancer.targets(), *workload);
        if workloads.is_empty() || !workloads.iter().all(is_unreachable) {
            continue;
        }
        let table = tables(file, "load_balancers").iter().find(|table| table.text("name") == Some(&balancer.name));
        let place = table.map(|table| errors.format_position(table.line_of("target_type"))).unwrap_or_default();
        let text = format!(
            "{} can never reach {}, because it has instance targets and the pods run on Fargate; use IP targets \
             (target-type: ip)",
            balancer.title(),
            model.workload_full_name(workloads[0])
        );
        model.diagnostics.push(Diagnostic::new(DiagnosticKind::ClosedPath, place, "target_type", text));
    }
}

/// Returns whether limits or an objective on time lost can ask for requests to a service that nothing leads to.
pub(super) fn may_name_services(file: &Fields, model: &Model) -> bool {
    file.table("service_limits").is_some() || model.objectives.iter().any(|it| is_about_service_time_lost(&it.measure))
}

fn entry_point_to(target: usize, directory: &TargetDirectory, model: &Model) -> ServiceEntryPoint {
    let mut entry = ServiceEntryPoint::default();
    entry.workloads = sorted_workload_names(target, directory, model);
    entry
}

/// Adds the required calls. A call from or to a gateway is skipped if it was only guessed from a configured address.
fn add_calls(
    file: &Fields,
    directory: &TargetDirectory,
    gateways: &SortedSet<usize>,
    model: &mut Model,
    errors: &mut Errors,
) {
    for calls::DeclaredCall { caller, call, settings, .. } in calls::read(file, directory, errors) {
        let is_made = call.fan_out > 0.0 && settings.alternative.as_ref().is_none_or(|it| it.weight > 0.0);
        let has_gateway = directory.workloads_of(call.to).iter().chain([&caller]).any(|it| gateways.contains(it));
        if !call.required || !is_made || settings.guessed && has_gateway {
            continue;
        }
        let mut stored = ServiceCall::default();
        match directory.dependency_index(call.to) {
            Some(_) => stored.dependency = Some(directory.name(call.to)),
            None => stored.workloads = sorted_workload_names(call.to, directory, model),
        }
        (stored.from, stored.is_guessed) = (model.workload_full_name(caller), settings.guessed);
        // A call depends on DNS only if every request needs a lookup. A gateway or a client-side balancer keeps its
        // list of addresses, and a call in a `one_of` group is not always made.
        stored.needs_dns = call.client.connections == Reuse::PerRequest
            && !gateways.contains(&caller)
            && settings.balancing.is_none()
            && settings.alternative.is_none();
        stored.one_of = settings.alternative.map(|alternative| alternative.group);
        model.objects.service_map.calls.insert(stored);
    }
}

fn sorted_workload_names(target: usize, directory: &TargetDirectory, model: &Model) -> Vec<String> {
    let mut names = full_workload_names(&directory.workloads_of(target), model);
    names.compact_sort();
    names
}

fn add_services(directory: &TargetDirectory, model: &mut Model) {
    let members: SortedSet<usize> =
        directory.shared_services.values().flat_map(|it| it.workloads.iter().copied()).collect();
    for (name, target) in directory.all_services() {
        let mut workloads = directory.workloads_of(target);
        workloads.compact_sort();
        if workloads.iter().any(|workload| members.contains(workload)) {
            let names = full_workload_names(&workloads, model);
            model.objects.service_map.selected.insert(name, names);
        }
    }
}

/// Fills in `ServiceMap::with_clients`. A limit or an objective that names bare pods also shows that they matter.
fn add_workloads_with_clients(directory: &TargetDirectory, model: &mut Model) {
    let map = &model.objects.service_map;
    let public: SortedSet<&String> = map.entry_points.iter().flat_map(|entry| &entry.workloads).collect();
    let called: SortedSet<&String> = map.calls.iter().flat_map(|call| &call.workloads).collect();
    let selected: SortedSet<usize> =
        directory.all_services().flat_map(|(_, target)| directory.workloads_of(target)).collect();
    let mut with_clients = Vec::new();
    for (index, planned) in model.deployments.iter().enumerate() {
        let (workload, name) = (Spec::of(model).workload(index), model.workload_full_name(index));
        let is_reached = public.contains(&&name) || called.contains(&&name) || selected.contains(&index);
        let is_named = || {
            let metrics = [&planned.name, &name].map(|name| {
                [service_downtime_metric(name), Requester::Service(name).metric(TimeLost), format!("workload.{name}.")]
            });
            model.objects.service_limits.as_ref().is_some_and(|limits| limits.services.contains_key(&name))
                || model.objectives.iter().any(|it| metrics.as_flattened().iter().any(|m| it.measure.starts_with(m)))
        };
        let has_clients = match () {
            () if workload.serves_daemon_set() => public.contains(&&name),
            () if workload.has_bare_pods() => is_reached || is_named(),
            () => model.priority(index) < 0 && is_reached,
        };
        with_clients.extend(has_clients.then_some(name));
    }
    model.objects.service_map.with_clients.extend(with_clients);
}

fn full_workload_names(workloads: &[usize], model: &Model) -> Vec<String> {
    workloads.iter().map(|workload| model.workload_full_name(*workload)).collect()
}

fn check_service_objectives(file: &Fields, model: &Model, errors: &mut Errors) {
    for leaf in file.leaves("objectives").into_iter().flatten().filter(|leaf| service_metric(&leaf.path).is_some()) {
        let services = model.monitored_services();
        let metrics: Vec<String> = services.iter().flat_map(|it| service_measures_of(&it.metric_name)).collect();
        if !metrics.contains(&leaf.path) {
            let hint = did_you_mean(&leaf.path, metrics.iter().map(String::as_str));
            let problem = format!("unknown Deployment, StatefulSet or multi-workload Service{hint}");
            errors.add(leaf.line, format!("objectives.{}", truncated_input(&leaf.path)), problem);
        }
    }
}

fn check_downtime_objectives(file: &Fields, model: &Model, errors: &mut Errors) {
    let leaves = file.leaves("objectives").into_iter().flatten();
    for leaf in leaves {
        let Some((Requester::Service(_), kind @ (TimeDown | TimeLost))) = Requester::parse(&leaf.path) else {
            continue;
        };
        let graph = ServiceGraph::of(model);
        let services = graph.services().iter().filter(|service| !service.is_dependency);
        let metrics: Vec<String> =
            services.map(|service| Requester::Service(&service.metric_name).metric(kind)).collect();
        if !metrics.contains(&leaf.path) {
            let hint = did_you_mean(&leaf.path, metrics.iter().map(String::as_str));
            errors.add(
                leaf.line,
                format!("objectives.{}", truncated_input(&leaf.path)),
                format!("unknown service{hint}"),
            );
        }
    }
}
