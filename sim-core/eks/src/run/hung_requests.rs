//! Counts the API requests that are still hanging when the run ends. If these requests were ignored, an unresponsive
//! API would be reported as available.

use crate::api_op::{Outcome, Verb, WorkKind};
use crate::engine::api_server::requests::{ServerPhase, is_counted_in_client_metrics};
use crate::engine::clients::record_attempt;
use crate::engine::metrics::requests::schedule::Attempt;
use crate::engine::world::World;
use crate::plan::Plan;
use sim_kernel::SimTime;

impl World {
    /// Records each hanging API request as timed out. A request is hanging if it has waited longer than both its
    /// latency SLO and the slowest successful request from the same kind of client. Requests with shorter waits are
    /// still in flight and are not counted.
    pub(super) fn record_hung_requests_as_timed_out(&mut self, end: SimTime) {
        let hung = self.requests.awaiting_response().filter(|request| {
            let limit = match (request.aim.verb_kind(), request.aim.work()) {
                (Verb::Watch, _) | (_, WorkKind::Stream) => return false,
                (Verb::List, _) => Plan::SLO_LIST_LATENCY,
                _ => Plan::SLO_NON_LIST_LATENCY,
            };
            let slowest = self.metrics.requests.max_success_latency(request.aim.class());
            end.saturating_since(request.begun) > limit.max(slowest)
                && is_counted_in_client_metrics(&self.etcd, request.caller)
        });
        let mut hung: Vec<_> = hung.cloned().collect();
        // Record the requests in order of start time, because an outage is measured from the first failed request.
        hung.sort_by_key(|request| request.begun);
        for request in hung {
            let weight = self.clients.request_weight(request.caller, request.begun);
            // The latency SLOs are measured at the API server. A hanging request therefore counts toward the SLOs only
            // if a running server is still processing the request.
            let has_reached_server = !matches!(request.standing, ServerPhase::Outside | ServerPhase::Arriving);
            if has_reached_server && self.api.servers[request.server.index()].is_up() {
                self.metrics.slo.record_responses(end, request.arrived, request.aim, weight);
            }
            let attempt = Attempt { sent_at: request.begun, ended_at: end, outcome: Outcome::TimedOut };
            record_attempt(self, request.caller, request.aim, attempt);
        }
    }
}
