//! Finds the path that the requests of each `[[traffic]]` entry take: first a load balancer, then any proxy routes, and
//! finally the workload.

use super::{Proxies, has_common_workload};
use crate::resolve::scenario::traffic::target_directory::{NameIndex, TargetDirectory};
use crate::resolve::scenario::traffic::values::{optional_str, reject};
use crate::resolve::scenario::traffic::{note_assumption, tables};
use crate::tables::fields::{Errors, Fields};
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::traffic::LoadBalancer;
use sim_kernel::{SortedMap, SortedSet};

/// The maximum number of backends that are listed by name in the description of a request path.
const MAX_LISTED_BACKENDS: usize = 3;

/// Finds the request path of each traffic source, and records which proxy routes those paths use.
pub(in crate::resolve::scenario::traffic) struct PathResolver<'a, 'f> {
    deployment_tables: &'a [Option<&'f Fields>],
    pub(super) proxies: &'a Proxies<'f>,
    pub(super) directory: &'a TargetDirectory,
    balancer_names: &'a NameIndex,
    pub(super) balancers: &'a [LoadBalancer],
    /// The destinations whose real ingress is of a type that the simulator does not model. Each pair is a
    /// [`TargetDirectory`] index and the `[[unknown_entries]]` table that describes the ingress.
    unsupported_entry_points: Vec<(usize, &'f Fields)>,
    /// The names of the traffic sources that use each route. The key is the index of the proxy's workload and the index
    /// of the route.
    pub(super) sources_by_route: SortedMap<(usize, usize), Vec<String>>,
    /// The kinds of entry point warning that have already been reported.
    reported_warnings: SortedSet<EntryPointWarning>,
}

/// The reason why requests may enter the simulated cluster in a different way than they enter the real cluster.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum EntryPointWarning {
    NotModelled,
    NotInInputFiles,
    MultipleEntryPoints,
}

/// The path of a request from the client to a workload. It is built backwards, starting at the workload.
pub(super) struct RequestPath<'a> {
    /// The final destination of the requests, as a [`TargetDirectory`] index.
    pub target: usize,
    /// The first destination inside the cluster. The load balancer connects to it, or the clients do if there is no
    /// load balancer.
    pub first_hop: usize,
    pub balancer: Option<&'a LoadBalancer>,
    /// The indices of the proxy routes that lead from `first_hop` to `target`.
    routes: Vec<usize>,
}

impl<'a> RequestPath<'a> {
    /// Returns a path without proxies.
    pub fn direct(target: usize, balancer: Option<&'a LoadBalancer>) -> Self {
        RequestPath { target, first_hop: target, balancer, routes: Vec::new() }
    }
}

impl<'a, 'f> PathResolver<'a, 'f> {
    /// Creates the resolver and reads `unknown_entries`. The `server` field of each load balancer must be a target
    /// index of the [`TargetDirectory`].
    pub fn new(
        file: &'f Fields,
        deployment_tables: &'a [Option<&'f Fields>],
        proxies: &'a Proxies<'f>,
        directory: &'a TargetDirectory,
        (balancer_names, balancers): (&'a NameIndex, &'a [LoadBalancer]),
        errors: &mut Errors,
    ) -> Self {
        let entries = tables(file, "unknown_entries").iter();
        let unknown_entries =
            entries.filter_map(|it| Some((directory.resolve_service(it, "name", errors)?, it))).collect();
        let (route_sources, reported_warnings) = Default::default();
        PathResolver {
            deployment_tables,
            proxies,
            directory,
            balancer_names,
            balancers,
            unsupported_entry_points: unknown_entries,
            sources_by_route: route_sources,
            reported_warnings,
        }
    }

    /// Finds and records the request path of a traffic source. Returns the [`TargetDirectory`] index of the first hop,
    /// and the index of the load balancer in `traffic.load_balancers`, if the path has one.
    pub fn resolve_source_path(
        &mut self,
        source: &Fields,
        model: &mut Model,
        errors: &mut Errors,
    ) -> Option<(usize, Option<usize>)> {
        let key = if source.has("to") { "to" } else { "name" };
        let (name, requested, via) = (source.text("name")?, source.text(key)?, optional_str(source, "via")?);
        let mut path = self.direct_path(source, key, errors)?;
        let route = self.route_to(path.target, Some(requested), &[]);
        match (via, route) {
            ("proxy", None) => {
                reject(source, "via", format!("\"proxy\" requires a route to {requested}, but there is none"), errors)
            }
            ("proxy", Some(route)) => self.prepend_routes(&mut path, route),
            ("load-balancer", Some(route)) if path.balancer.is_none() => self.prepend_routes(&mut path, route),
            _ => {}
        }
        self.register_routes(name, &path, model);
        if via == "cluster-ip" {
            return Some((path.first_hop, None));
        }
        let index = self.find_or_add_load_balancer(&path, model);
        if via != "direct" {
            self.reject_broken_entry_point(name, &path, errors);
            self.warn_about_entry_point(name, &path, route, model, errors);
        }
        Some((path.first_hop, Some(index)))
    }

    /// Returns a path without proxies to the destination that `key` names. The name is looked up as a load balancer,
    /// Service, Deployment and route, in that order.
    fn direct_path(&self, source: &Fields, key: &str, errors: &mut Errors) -> Option<RequestPath<'a>> {
        let name = source.text(key)?;
        let (balancers, routes) = (self.balancer_names.find(name, None), self.proxies.route_names.find(name, None));
        let (target, named) = match (&balancers[..], &routes[..]) {
            ([index], _) => (self.balancers[*index].server, Some(&self.balancers[*index])),
            (_, [route]) if !self.directory.has_service_or_deployment(name) => {
                (self.proxies.routes[*route].backends[0].target, None)
            }
            _ => (self.directory.resolve_service(source, key, errors)?, None),
        };
        let balancer = named.or_else(|| self.balancers.iter().find(|balancer| balancer.server == target));
        Some(RequestPath::direct(target, balancer))
    }

    /// Finds a proxy route that leads to the pods of `target`. The routes of the proxy workloads in `visited_proxies` are
    /// skipped, because those proxies are already on the path.
    ///
    /// The route called `name` is the first choice. The second choice is a route that has `target` itself as a backend.
    /// Otherwise the first matching route is used.
    fn route_to(&self, target: usize, name: Option<&str>, visited_proxies: &[usize]) -> Option<usize> {
        let routes = &self.proxies.routes;
        let named = name.map(|name| self.proxies.route_names.find(name, None)).unwrap_or_default();
        let reaches_target = |index: &usize| {
            let route = &routes[*index];
            !visited_proxies.contains(&route.proxy_workload)
                && route.backends.iter().any(|it| has_common_workload(it.target, target, self.directory))
        };
        let is_indirect = |index: &usize| routes[*index].backends.iter().all(|backend| backend.target != target);
        (0..routes.len()).filter(reaches_target).min_by_key(|index| (!named.contains(index), is_indirect(index)))
    }

    /// Prepends `route` to a path, and then further routes until the path starts at a proxy that has a load balancer.
    pub(super) fn prepend_routes(&self, path: &mut RequestPath<'a>, route: usize) {
        let (mut next, mut visited_proxies) = (Some(route), Vec::new());
        while let Some(route) = next {
            let workload = self.proxies.routes[route].proxy_workload;
            let in_front = self.balancers.iter().filter(|it| has_common_workload(it.server, workload, self.directory));
            path.balancer = in_front.min_by_key(|balancer| balancer.server != workload);
            path.first_hop = path.balancer.map_or(workload, |balancer| balancer.server);
            path.routes.insert(0, route);
            visited_proxies.push(workload);
            next = self.route_to(workload, None, &visited_proxies).filter(|_| path.balancer.is_none());
        }
    }

    /// Records which proxy routes the requests of a traffic source use, and stores a description of the path for
    /// reports. If requests reach a proxy but `path.routes` has no route of that proxy, the requests are spread evenly
    /// over all routes of the proxy.
    pub(super) fn register_routes(&mut self, source: &str, path: &RequestPath<'_>, model: &mut Model) {
        let (proxies, directory) = (self.proxies, self.directory);
        let (mut hops, mut seen) = (Vec::new(), SortedSet::new());
        let mut targets = vec![path.first_hop];
        loop {
            let (mut next, mut title) = (Vec::new(), None);
            for &target in &targets {
                let workloads = directory.workloads_of(target);
                let is_served_here = |route: &usize| workloads.contains(&proxies.routes[*route].proxy_workload);
                let mut routes: Vec<usize> = path.routes.iter().copied().filter(is_served_here).collect();
                if routes.is_empty() {
                    routes.extend((0..proxies.routes.len()).filter(is_served_here));
                }
                let forwarding: Vec<usize> = workloads.iter().copied().filter(|it| seen.insert(*it)).collect();
                for index in routes.into_iter().filter(|_| !forwarding.is_empty()) {
                    let route = &proxies.routes[index];
                    for &workload in &forwarding {
                        self.sources_by_route.entry((workload, index)).or_default().push(source.to_owned());
                    }
                    next.extend(route.backends.iter().map(|backend| backend.target));
                    title.get_or_insert(proxies.declared[route.proxy].proxy.title());
                }
            }
            let Some(title) = title else { break };
            hops.push(title.to_owned());
            targets = next;
        }
        let sidecar = directory.workloads_of(targets[0]).iter().find_map(|it| proxies.sidecars.get(it).copied());
        hops.extend(sidecar.map(|index| proxies.declared[index].proxy.title().to_owned()));
        if !hops.is_empty() {
            hops.push(self.describe_targets(&targets));
            model.objects.traffic.sources.entry(source.to_owned()).or_default().path = hops;
        }
    }

    fn describe_targets(&self, targets: &[usize]) -> String {
        let names: SortedSet<String> = targets.iter().map(|target| self.directory.name(*target)).collect();
        match names.len() {
            count if count > MAX_LISTED_BACKENDS => format!("{count} backends"),
            _ => Vec::from_iter(names).join(", "),
        }
    }

    /// Returns the index of the path's load balancer in `traffic.load_balancers`, and adds the load balancer to that
    /// list if necessary. If the path has no load balancer, an ALB is assumed.
    pub(super) fn find_or_add_load_balancer(&self, path: &RequestPath<'_>, model: &mut Model) -> usize {
        let assumed =
            LoadBalancer { name: self.directory.name(path.first_hop), server: path.first_hop, ..Default::default() };
        let (balancer, used) = (path.balancer.unwrap_or(&assumed), &mut model.plan.traffic.load_balancers);
        used.iter().position(|known| known == balancer).unwrap_or_else(|| {
            if path.balancer.is_none() {
                let text = format!("an ALB with ip targets in front of {}, which has no load balancer", assumed.name);
                note_assumption(&mut model.diagnostics, "load_balancers", text);
            }
            used.push(balancer.clone());
            used.len() - 1
        })
    }

    /// Rejects traffic to a workload whose only entry point is broken. In the real cluster, all of it would fail.
    fn reject_broken_entry_point(&self, source: &str, path: &RequestPath<'_>, errors: &mut Errors) {
        for (target, fields) in &self.unsupported_entry_points {
            let is_on_path =
                || [path.first_hop, path.target].iter().any(|hop| has_common_workload(*target, *hop, self.directory));
            if let Some((entry, reason)) = fields.text("entry").zip(fields.text("broken")).filter(|_| is_on_path()) {
                let problem = format!(
                    "no request reaches {}, because {reason}. Fix that, or bypass it with --set traffic.{source}.via=direct",
                    self.directory.name(*target)
                );
                errors.add(fields.line, entry, problem);
            }
        }
    }

    /// Warns if requests may enter the real cluster through a different load balancer or ingress than the simulated
    /// one. `route` is a proxy route to the path's destination, if such a route exists. The path need not use that
    /// route.
    fn warn_about_entry_point(
        &mut self,
        source: &str,
        path: &RequestPath<'_>,
        route: Option<usize>,
        model: &mut Model,
        errors: &Errors,
    ) {
        let first_hop_name = self.directory.name(path.first_hop);
        let simulated_entry = path.balancer.map_or("an assumed ALB".to_owned(), LoadBalancer::title);
        let unknown = self
            .unsupported_entry_points
            .iter()
            .find(|(target, _)| has_common_workload(*target, path.first_hop, self.directory));
        let (warning, place, text) = if let Some((_, fields)) = unknown {
            if path.balancer.is_none() {
                model.objects.traffic.load_balancers.entry(first_hop_name.clone()).or_default().is_stand_in = true;
            }
            let entry = optional_str(fields, "entry").unwrap_or_default();
            let place = fields.text("place").cloned().unwrap_or_else(|| errors.format_position(fields.line));
            let text = format!(
                "{first_hop_name} is behind {entry}, which is not simulated, so the result is for {simulated_entry}"
            );
            (EntryPointWarning::NotModelled, place, text)
        } else if path.balancer.is_none() && self.is_from_user_files(path.first_hop) {
            let text = format!(
                "no input file shows how requests reach {first_hop_name}, so the result is for {simulated_entry}. Add its Ingress or Service, or set traffic.{source}.via"
            );
            (EntryPointWarning::NotInInputFiles, String::new(), text)
        } else if let Some(route) = route.filter(|_| path.routes.is_empty()).map(|it| &self.proxies.routes[it]) {
            let proxy = self.proxies.declared[route.proxy].proxy.title();
            let text = format!(
                "{first_hop_name} is also behind {proxy}, but the result is for {simulated_entry}. Set traffic.{source}.via=proxy to test the other path"
            );
            (EntryPointWarning::MultipleEntryPoints, errors.format_position(route.fields.line), text)
        } else {
            return;
        };
        let kind = if self.reported_warnings.insert(warning) {
            DiagnosticKind::Assumption
        } else {
            DiagnosticKind::NotModeled
        };
        model.diagnostics.push(Diagnostic::new(kind, place, "entry", text));
    }

    /// Whether a target's workloads come from the user's files, and not from the scenario itself.
    fn is_from_user_files(&self, target: usize) -> bool {
        let table = self.deployment_tables.get(self.directory.workloads_of(target)[0]).copied().flatten();
        table.is_some_and(|fields| fields.line.file != 0)
    }
}
