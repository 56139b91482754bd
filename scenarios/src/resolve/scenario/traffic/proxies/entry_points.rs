//! Finds the paths of synthetic requests: one for each different way in which requests from outside reach a service.

use super::PathResolver;
use super::calls::reserve_unique_name;
use super::paths::RequestPath;
use crate::resolve::scenario::traffic::load_balancer_zones;
use sim_eks::Model;
use sim_eks::plan::traffic::LoadBalancer;
use sim_kernel::{SortedMap, SortedSet};

impl<'a> PathResolver<'a, '_> {
    /// Records the paths to `services`, each of which is a list of workloads. Returns a name for each path, the
    /// directory index of its first hop, and the index of its load balancer in `traffic.load_balancers`.
    ///
    /// A path whose load balancer is unknown starts at a ClusterIP, because an assumed load balancer could fail in ways
    /// that the real one does not. A gateway with routes gets no path of its own, since it is on those of its backends.
    pub(in crate::resolve::scenario::traffic) fn add_entry_points_of(
        &mut self,
        services: &[&[usize]],
        model: &mut Model,
    ) -> Vec<(String, usize, Option<usize>)> {
        let gateways: SortedSet<usize> = self.proxies.routes.iter().map(|route| route.proxy_workload).collect();
        let known = self.known_paths(model);
        let mut paths_by_workload: SortedMap<usize, Vec<usize>> = SortedMap::new();
        for (index, path) in known.iter().enumerate() {
            let workloads = self.directory.workloads_of(path.target);
            workloads.into_iter().for_each(|workload| paths_by_workload.entry(workload).or_default().push(index));
        }
        let (mut used, mut unknown) = (SortedSet::new(), Vec::new());
        for workloads in services.iter().filter(|workloads| !workloads.iter().any(|it| gateways.contains(it))) {
            let found: Vec<&usize> = workloads.iter().filter_map(|it| paths_by_workload.get(it)).flatten().collect();
            used.extend(found.iter().copied());
            let target = self.directory.target_of(workloads).filter(|_| found.is_empty());
            unknown.extend(target.map(|target| RequestPath::direct(target, None)));
        }
        let mut names = SortedSet::new();
        let mut entries = Vec::new();
        for path in used.iter().map(|index: &usize| &known[*index]).chain(&unknown) {
            let name = reserve_unique_name(&self.directory.name(path.target), &mut names);
            self.register_routes(&name, path, model);
            entries.push((name, path.first_hop, path.balancer.map(|_| self.find_or_add_load_balancer(path, model))));
        }
        entries
    }

    /// Returns the paths through each load balancer and each route. Of those that behave alike, only the first is kept.
    fn known_paths(&self, model: &Model) -> Vec<RequestPath<'a>> {
        let mut paths = Vec::new();
        let mut settings_by_target: SortedMap<usize, Vec<_>> = SortedMap::new();
        for balancer in self.balancers {
            let key = load_balancer_zones::settings_key(balancer, self.directory, model);
            let zones = key.and_then(|key| model.objects.traffic.load_balancers.get(&key));
            let zones = zones.map(|it| (&it.zones, &it.target_zones));
            let settings = (LoadBalancer { name: String::new(), group: None, ..balancer.clone() }, zones);
            let seen = settings_by_target.entry(balancer.server).or_default();
            if !seen.contains(&settings) {
                seen.push(settings);
                paths.push(RequestPath::direct(balancer.server, Some(balancer)));
            }
        }
        let mut seen = SortedSet::new();
        for (index, route) in self.proxies.routes.iter().enumerate() {
            if seen.insert((route.proxy_workload, route.backends[0].target)) {
                let mut path = RequestPath::direct(route.backends[0].target, None);
                self.prepend_routes(&mut path, index);
                paths.push(path);
            }
        }
        paths
    }
}
