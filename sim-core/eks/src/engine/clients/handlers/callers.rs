//! The callers of the API: their connections, and the seeds of their requests' random numbers.
//!
//! A request is identified by a pair `(entity, ordinal)`, which is called its key. `entity` identifies the caller, and
//! `ordinal` is the number of requests that the caller has sent.

use crate::api_op::Caller;
use crate::engine::api_server::state::ApiLayer;
use crate::engine::clients::connections::{ConnectionOwner, Connections};
use crate::engine::clients::rng_keys::{
    rng_key_of_churn_deletion, rng_key_of_owner, rng_key_of_trace_row, rng_key_of_worker,
};
use crate::engine::clients::state::Clients;
use crate::engine::node_autoscaling::autoscaler::NodeAutoscaler;
use crate::engine::world::World;

/// Looks up the connection and the request counter of a caller, in the component that owns that caller.
pub(crate) struct Callers<'a> {
    api: &'a mut ApiLayer,
    clients: &'a mut Clients,
    node_autoscaler: &'a mut NodeAutoscaler,
    connections: &'a mut Connections,
}

impl World {
    #[inline]
    pub(crate) fn callers(&mut self) -> Callers<'_> {
        Callers {
            api: &mut self.api,
            clients: &mut self.clients,
            node_autoscaler: &mut self.node_autoscaler,
            connections: &mut self.connections,
        }
    }
}

impl Callers<'_> {
    /// Returns a caller's main connection. An external client gets a new connection for each request.
    #[inline]
    pub(crate) fn ensure_main_connection(&mut self, caller: Caller) -> u32 {
        match caller {
            Caller::Kubelet(node) => self.clients.kubelets[node.index()].connection,
            Caller::Component(component, server) => self.api.loopback_connections[component.index()][server.index()],
            Caller::Submitter(_) | Caller::Churn(_) => self.clients.load_generator.connection,
            Caller::Workload(worker) => match caller.as_autoscaler_lease_client() {
                Some(client) => self.node_autoscaler.leader_candidate(client).connection,
                None => self.clients.process_of_worker(worker).connection,
            },
            Caller::External(client) => {
                let external = &self.clients.external_clients[client as usize];
                let slot = self.connections.add(ConnectionOwner::External(client), external.origin);
                self.connections.at_mut(slot).number = external.requests + 1;
                slot
            }
        }
    }

    /// Counts a new request of the caller. Returns the key that seeds the request's random numbers: a number for the
    /// caller, and the request's sequence number.
    #[inline]
    pub(crate) fn next_request_rng_key(&mut self, caller: Caller) -> (u64, u64) {
        match caller {
            Caller::Churn(number) => (rng_key_of_churn_deletion(number), 0),
            Caller::Submitter(row) => {
                (rng_key_of_trace_row(row), u64::from(self.clients.load_generator.next_request(row)))
            }
            _ => {
                let (entity, count) = self.caller_key_and_request_counter(caller);
                *count += 1;
                (entity, u64::from(*count))
            }
        }
    }

    /// Returns the key that `next_request_rng_key` would return next, without counting a request. Panics for
    /// `Caller::Submitter` and `Caller::Churn`.
    #[inline]
    pub(crate) fn peek_request_rng_key(&mut self, caller: Caller) -> (u64, u64) {
        let (entity, count) = self.caller_key_and_request_counter(caller);
        (entity, u64::from(*count) + 1)
    }

    /// Returns the number that identifies a caller when random numbers are seeded, and the caller's request counter.
    #[inline(always)]
    fn caller_key_and_request_counter(&mut self, caller: Caller) -> (u64, &mut u32) {
        match caller {
            Caller::Kubelet(node) => (u64::from(node.0), &mut self.clients.kubelets[node.index()].requests),
            Caller::Component(component, server) => {
                let count = &mut self.api.component_clients[component.index()][server.index()].request_count;
                (rng_key_of_owner(ConnectionOwner::Component(component, server)), count)
            }
            Caller::Workload(worker) => match caller.as_autoscaler_lease_client() {
                Some(client) => {
                    (rng_key_of_worker(worker), &mut self.node_autoscaler.leader_candidate_mut(client).request_count)
                }
                None => (rng_key_of_worker(worker), &mut self.clients.workers[worker as usize].requests),
            },
            Caller::External(client) => {
                let count = &mut self.clients.external_clients[client as usize].requests;
                (rng_key_of_owner(ConnectionOwner::External(client)), count)
            }
            Caller::Submitter(_) | Caller::Churn(_) => unreachable!("the submitter counts its requests by pod"),
        }
    }
}
