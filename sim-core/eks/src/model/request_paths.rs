//! The services that the requests of each traffic source and call are meant for.

use super::Model;
use crate::plan::traffic::Source;
use crate::spec::ServiceGraph;

/// Maps the entries of [`Model::full_traffic`]'s servers to the services of the service graph.
pub struct RequestPaths<'m> {
    model: &'m Model,
    /// The result of [`Model::service_members`].
    members: Vec<Vec<usize>>,
    services_by_server: Vec<Vec<usize>>,
}

/// The servers that the requests of one traffic source pass through.
#[derive(Default)]
pub(crate) struct SourcePath {
    /// The ingress controllers and gateways, from the outside in.
    pub gateways: Vec<usize>,
    /// The servers behind the gateways that receive the largest share of the requests.
    pub destinations: Vec<usize>,
}

impl<'m> RequestPaths<'m> {
    /// Indexes the traffic of `model`, whose service graph is `graph`.
    pub fn of(model: &'m Model, graph: &ServiceGraph) -> Self {
        let (servers, members) = (&model.traffic.servers, model.service_members());
        let services_of = |(server, members): (usize, &Vec<usize>)| {
            let workloads = members.iter().chain([&server]).map(|member| servers[*member].deployment);
            graph.services_behind(&workloads.collect::<Vec<_>>())
        };
        let dependencies = model.workload_count()..graph.member_count();
        let dependencies = dependencies.map(|member| graph.services_of(member).to_vec());
        let services_by_server = members.iter().enumerate().map(services_of).chain(dependencies).collect();
        RequestPaths { model, members, services_by_server }
    }

    /// Returns the services that the requests of `source` are meant for.
    pub fn services_of_source(&self, source: &Source) -> Vec<usize> {
        self.path_of(source).destinations.iter().flat_map(|server| self.services_of(*server)).copied().collect()
    }

    pub(crate) fn services_of(&self, server: usize) -> &[usize] {
        &self.services_by_server[server]
    }

    /// Returns whether a server's pods forward requests to other servers.
    pub(crate) fn is_gateway(&self, server: usize) -> bool {
        self.model.proxy_of(self.first_workload(server)).is_some_and(|proxy| !proxy.is_sidecar())
    }

    pub(crate) fn path_of(&self, source: &Source) -> SourcePath {
        let (mut path, mut next) = (SourcePath::default(), vec![source.server]);
        while let Some(server) = next.pop() {
            let backends = self.main_backends(server, source);
            let list = if backends.is_empty() { &mut path.destinations } else { &mut path.gateways };
            if !list.contains(&server) {
                list.push(server);
                next.extend(backends);
            }
        }
        path
    }

    /// Returns the backends to which a gateway sends the largest share of a source's requests.
    fn main_backends(&self, server: usize, source: &Source) -> Vec<usize> {
        if !self.is_gateway(server) {
            return Vec::new();
        }
        let gateway = &self.model.traffic.servers[self.first_workload(server)];
        let shares = self.model.calls_per_request(gateway, source);
        let is_route = |name: &str| self.model.proxy_policy(name).is_some();
        let routes = gateway.calls.iter().zip(shares).filter(|(call, share)| *share > 0.0 && is_route(&call.name));
        let routes: Vec<(usize, f64)> = routes.map(|(call, share)| (call.to, share)).collect();
        let largest = routes.iter().map(|(_, share)| *share).fold(0.0, f64::max);
        routes.into_iter().filter(|(_, share)| *share == largest).map(|(backend, _)| backend).collect()
    }

    /// Returns the server itself, or one of its workloads if it is a Service that selects several.
    fn first_workload(&self, server: usize) -> usize {
        self.members.get(server).and_then(|members| members.first()).copied().unwrap_or(server)
    }
}
