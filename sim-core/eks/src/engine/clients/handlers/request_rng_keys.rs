//! The seeds of the random numbers for API requests. A request is identified by a pair `(entity, ordinal)`, which is
//! called its key. `entity` identifies the caller, and `ordinal` is the number of requests that the caller has sent.

use crate::api_op::Caller;
use crate::engine::clients::in_cluster::rng_key_of_worker;
use crate::engine::world::World;

impl World {
    /// Counts a new request of the caller. Returns the key that seeds the request's random numbers: a number for the
    /// caller, and the request's sequence number.
    #[inline]
    pub(crate) fn next_request_rng_key(&mut self, caller: Caller) -> (u64, u64) {
        match caller {
            Caller::Churn(number) => (5 << 32 | u64::from(number), 0),
            Caller::Submitter(row) => {
                (4 << 32 | u64::from(row), u64::from(self.clients.load_generator.next_request(row)))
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
                (1 << 32 | (component.index() as u64) << 8 | u64::from(server.0), count)
            }
            Caller::Workload(worker) => match caller.as_autoscaler_lease_client() {
                Some(client) => {
                    (rng_key_of_worker(worker), &mut self.node_autoscaler.leader_candidate_mut(client).request_count)
                }
                None => (rng_key_of_worker(worker), &mut self.clients.workers[worker as usize].requests),
            },
            Caller::External(client) => {
                (2 << 32 | u64::from(client), &mut self.clients.external_clients[client as usize].requests)
            }
            Caller::Submitter(_) | Caller::Churn(_) => unreachable!("the submitter counts its requests by pod"),
        }
    }
}
