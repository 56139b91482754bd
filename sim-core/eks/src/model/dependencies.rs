//! Represents dependencies outside the cluster, such as databases, as servers in the traffic simulation.

use super::Model;
use crate::objects::{Dependency, DependencyCall};
use crate::plan::traffic::{Server, Traffic, TrafficDistribution};
use sim_kernel::SimDuration;
use sim_traffic::{Connections, Topology};
use std::borrow::Cow;

impl Model {
    /// Returns the plan's traffic, extended with one server for each dependency and with the calls to those servers.
    ///
    /// The service and call indices in a run and in [`crate::record::FailedRequests`] refer to the returned traffic.
    /// The `deployment` field of a dependency's server is not a valid index into the plan.
    pub fn full_traffic(&self) -> Cow<'_, Traffic> {
        if self.objects.dependencies.is_empty() || !self.has_traffic() {
            return Cow::Borrowed(&self.traffic);
        }
        let mut traffic = self.traffic.clone();
        let first = traffic.servers.len();
        for DependencyCall { server, position, call } in &self.objects.dependency_calls {
            let is_known = *server < first && call.to < self.objects.dependencies.len();
            if let Some(caller) = traffic.servers.get_mut(*server).filter(|_| is_known) {
                let call = crate::plan::traffic::Call { to: first + call.to, ..call.clone() };
                caller.calls.insert((*position).min(caller.calls.len()), call);
            }
        }
        let servers = (self.workload_count()..).zip(&self.objects.dependencies);
        traffic.servers.extend(servers.map(|(index, dependency)| dependency_server(index, dependency)));
        Cow::Owned(traffic)
    }

    /// Moves the calls to dependencies from the plan to the objects. A call goes to a dependency if its `to` index is
    /// past the end of the plan's servers. This is the inverse of [`Model::full_traffic`].
    pub fn separate_dependency_calls(&mut self) {
        let first = self.plan.traffic.servers.len();
        for (server, caller) in self.plan.traffic.servers.iter_mut().enumerate() {
            for (position, mut call) in std::mem::take(&mut caller.calls).into_iter().enumerate() {
                if call.to < first {
                    caller.calls.push(call);
                } else {
                    call.to -= first;
                    self.objects.dependency_calls.push(DependencyCall { server, position, call });
                }
            }
        }
    }

    /// Returns the calls per second that each dependency gets at the highest rates of the stated traffic. Closed-loop users
    /// are taken to wait `response_s` seconds for each response.
    pub fn peak_dependency_calls(&self, response_s: f64) -> Vec<f64> {
        let (traffic, first) = (self.full_traffic(), self.traffic.servers.len());
        let mut rates = vec![0.0; self.objects.dependencies.len()];
        for source in &self.traffic.sources {
            let [_, peak] = source.demand.rates(response_s);
            for (server, visits) in traffic.servers.iter().zip(self.visits_per_request(source, source.server)) {
                for (call, mean) in server.calls.iter().zip(self.calls_per_request(server, source)) {
                    if let Some(dependency) = call.to.checked_sub(first) {
                        rates[dependency] += peak * visits * mean;
                    }
                }
            }
        }
        rates
    }

    /// Returns the dependency that a server of [`Model::full_traffic`] represents.
    pub fn dependency_of_server(&self, server: usize) -> Option<&Dependency> {
        self.objects.dependencies.get(server.checked_sub(self.traffic.servers.len())?)
    }

    /// Makes the connections to dependencies multiplexed, in order to model a database driver. Such a connection stays
    /// open until the peer closes it or is unresponsive for too long.
    pub(super) fn multiplex_dependency_connections(&self, topology: &mut Topology) {
        for call in topology.layout.services.iter_mut().flat_map(|service| &mut service.calls) {
            let Some(dependency) = self.dependency_of_server(call.to.index()) else { continue };
            if call.client.connections != Connections::PerRequest {
                call.client.connections = Connections::Multiplexed { dead_after: dependency.client_dead_after };
            }
        }
    }
}

/// Returns the traffic server that represents a dependency.
fn dependency_server(deployment: usize, dependency: &Dependency) -> Server {
    Server {
        name: dependency.name.clone(),
        deployment,
        workers: Some(dependency.workers.unwrap_or(u32::MAX)),
        service_time: Some(dependency.latency.clone()),
        cpu_per_request: Some(SimDuration::ZERO),
        bytes: dependency.request_bytes,
        distribution: Some(TrafficDistribution::SameZone),
        ..Server::default()
    }
}
