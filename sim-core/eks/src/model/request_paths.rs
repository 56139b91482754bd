//! The services that the requests of each traffic source and call are meant for.

use super::Model;
use crate::plan::traffic::{Call, Source, Traffic};
use crate::spec::ServiceGraph;
use std::borrow::Cow;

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

/// Follows the calls of a model's traffic. A flow is a source or a call, in the order of [`crate::record::senders`].
pub struct CallGraph<'m> {
    model: &'m Model,
    traffic: Cow<'m, Traffic>,
    members: Vec<Vec<usize>>,
    /// For each server, the flow of its first call.
    first_flows: Vec<usize>,
    /// For each flow, the server that it leads to, and whether it is a guessed call.
    destinations: Vec<usize>,
    is_guessed: Vec<bool>,
}

/// What the requests of one flow reach.
pub(crate) struct Reached {
    /// Whether they reach each entry of [`Model::full_traffic`]'s servers.
    pub servers: Vec<bool>,
    /// The flow itself, and the calls that its requests make.
    pub flows: Vec<usize>,
}

impl<'m> CallGraph<'m> {
    /// Indexes the traffic of `model`.
    pub fn of(model: &'m Model) -> Self {
        let (traffic, mut first_flows) = (model.full_traffic(), Vec::new());
        let mut destinations = Vec::from_iter(traffic.sources.iter().map(|source| source.server));
        for server in &traffic.servers {
            first_flows.push(destinations.len());
            destinations.extend(server.calls.iter().map(|call| call.to));
        }
        let is_guessed =
            traffic.sources.iter().map(|_| false).chain(traffic.calls().map(|it| model.is_guessed(it))).collect();
        CallGraph { model, traffic, members: model.service_members(), first_flows, destinations, is_guessed }
    }

    /// Returns the servers that the requests of a flow reach through a guessed call, and do not need for certain.
    pub fn guessed_servers(&self, flow: usize) -> Vec<usize> {
        let source = self.traffic.sources.get(flow);
        let mut guesses = self.reached_by(flow, true).flows.split_off(1);
        guesses.retain(|call| self.is_guessed[*call]);
        if guesses.is_empty() {
            return Vec::new();
        }
        let guessed = self.walk(guesses, source, |_, _| true).servers;
        let needed = self.walk(vec![flow], source, |flow, call| call.required && !self.is_guessed[flow]).servers;
        (0..guessed.len()).filter(|server| guessed[*server] && !needed[*server]).collect()
    }

    /// Returns what the requests of a flow reach, with or without their guessed calls.
    pub(crate) fn reached_by(&self, flow: usize, follows_guesses: bool) -> Reached {
        self.walk(vec![flow], self.traffic.sources.get(flow), |flow, _| follows_guesses || !self.is_guessed[flow])
    }

    /// Follows `flows`, and the calls that `source` makes and `follows` accepts.
    fn walk(&self, flows: Vec<usize>, source: Option<&Source>, follows: impl Fn(usize, &Call) -> bool) -> Reached {
        let mut next = Vec::from_iter(flows.iter().map(|flow| self.destinations[*flow]));
        let mut reached = Reached { servers: vec![false; self.traffic.servers.len()], flows };
        while let Some(server) = next.pop() {
            if std::mem::replace(&mut reached.servers[server], true) {
                continue;
            }
            next.extend(self.members.get(server).into_iter().flatten());
            for (flow, call) in (self.first_flows[server]..).zip(&self.traffic.servers[server].calls) {
                let settings = self.model.objects.traffic.calls.get(&call.name);
                if follows(flow, call)
                    && settings.zip(source).is_none_or(|(it, source)| it.weight_for(&source.name) > 0.0)
                {
                    reached.flows.push(flow);
                    next.push(call.to);
                }
            }
        }
        reached
    }
}
