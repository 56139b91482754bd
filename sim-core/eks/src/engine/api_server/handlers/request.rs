//! The path of an API request from its client to the API server and back:
//!
//! ```text
//! client -> connection -> NLB node -> Arrives -> (429 | queue) -> a core -> etcd member -> AtMember
//!                                                                              |  -> its leader -> AtLeader
//! client <- Answered <- NLB node <---------------------------------- Committed <- disk and quorum
//! ```
//!
//! If anything on this path fails, the request makes no further progress. Its client finds out only through its own
//! timeouts.

use crate::api_op::{ApiOp, Caller, Outcome};
use crate::cause::Cause;
use crate::engine::api_server::requests::{ClientPhase, Request, ServerPhase, is_counted_in_client_metrics};
use crate::engine::clients::connections::ConnectionState;
use crate::engine::clients::record_attempt;
use crate::engine::event::steps::{ConnectionStep, RequestStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::requests::schedule::Attempt;
use crate::engine::metrics::timeline::{InvolvedObjects, Message};
use crate::engine::network::api_endpoint_dns::Address;
use crate::engine::network::zones::{NetworkLocation, Origin};
use crate::engine::world::World;
use crate::ids::{ApiServerId, RequestRef};
use crate::record::{EventKind, Weight};
use sim_kernel::{SimDuration, SimTime, StreamId};

const REQUEST_DELAY_STREAM: StreamId = StreamId::new("request/way-there");
const RESPONSE_DELAY_STREAM: StreamId = StreamId::new("request/way-back");
const RETRANSMISSION_DELAY_STREAM: StreamId = StreamId::new("request/way-back-repeated");

impl World {
    /// Sends an API request from `caller`. Later, [`World::on_write_committed`] applies the effect of a write, and
    /// [`World::on_api_response`] passes the outcome to the client.
    pub(crate) fn send_api_request(
        &mut self,
        now: SimTime,
        caller: Caller,
        op: ApiOp,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        self.apply_batched_lease_requests_of_caller(now, caller);
        let mut connection = self.callers().ensure_main_connection(caller);
        // Further loopback connections would all lead to the same server.
        if !matches!(caller, Caller::Component(..)) {
            connection = self.connections.choose(now, connection, self.clients.has_stream_limit(&self.model, caller));
        }
        let request_key = self.callers().next_request_rng_key(caller);
        let slot = self.requests.add(caller, op, request_key, connection, now);
        let stated_bytes = self.clients.open_loop_requests(&self.model, caller).and_then(|it| it.object_bytes);
        let body_bytes =
            stated_bytes.unwrap_or_else(|| self.etcd.written_object_bytes(&self.model.parameters, caller, op));
        let request = self.requests.at_mut(slot);
        request.cause = cause;
        request.body_bytes = body_bytes;
        self.requests.attach_to_connection(&mut self.connections, slot, connection);
        if is_counted_in_client_metrics(&self.etcd, caller) {
            self.metrics.requests.record_starts(now, op, self.clients.request_weight(caller, now));
        }
        if !self.try_fast_path(now, slot, calendar) {
            self.simulate_request_fully(now, slot, calendar);
        }
    }

    /// Starts the full simulation of a request: step by step through the network, an API server and etcd.
    pub(super) fn simulate_request_fully(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let Request { caller, aim: op, connection, .. } = *self.requests.at(slot);
        let timeouts = self.clients.timeout_queues.for_request(caller, op);
        if timeouts.is_set_by_client {
            calendar.schedule_in_lane(
                timeouts.request_timeout_queue,
                Event::RequestDeadline(self.requests.handle_of(slot)),
            );
        }
        match self.connections.at(connection).state {
            ConnectionState::Open { .. } => self.send_request_on_connection(now, slot, calendar),
            ConnectionState::Closed => self.dial(now, connection, calendar),
            ConnectionState::Resolving { .. } | ConnectionState::Dialing { .. } => {} // sent when the connection opens
        }
    }

    /// Handles the next step of a request. The step is ignored if the request has ended or its API server has
    /// restarted. A step of an etcd call is also ignored if the API server has retried the call in the meantime.
    /// However, an etcd commit always takes effect, even if the API server no longer waits for it.
    pub(crate) fn handle_request_event(
        &mut self,
        now: SimTime,
        request: RequestRef,
        step: RequestStep,
        calendar: &mut Calendar,
    ) {
        if !self.requests.is_current(request) {
            return;
        }
        let slot = request.slot;
        match step {
            RequestStep::Answered => return self.on_response_received(now, slot, calendar),
            RequestStep::Committed(attempt) => return self.on_etcd_commit_due(now, slot, attempt, calendar),
            _ => {}
        }
        if !self.api.has_server_run_since_send(&self.requests, slot) {
            return self.requests.drop_from_server(slot); // its API server has failed
        }
        let current_attempt = self.requests.at(slot).etcd_try;
        match step {
            RequestStep::Arrives => {
                self.requests.at_mut(slot).arrived = now;
                self.authenticate(now, slot, calendar);
            }
            RequestStep::Authenticated => self.on_authenticated(now, slot, calendar),
            RequestStep::Refused => self.on_authentication_failed(now, slot, calendar),
            RequestStep::Reviewed => self.on_request_admitted(now, slot, calendar),
            RequestStep::NotAdmitted => self.on_admission_failed(now, slot, calendar),
            RequestStep::StreamOpens(node) => self.on_exec_stream_opened(now, slot, node, calendar),
            RequestStep::StreamFails => self.on_exec_dial_failed(now, slot, calendar),
            RequestStep::AtMember(attempt) if attempt == current_attempt => {
                self.on_request_at_member(now, slot, calendar)
            }
            RequestStep::AtLeader(attempt) if attempt == current_attempt => {
                self.on_request_at_leader(now, slot, calendar)
            }
            RequestStep::Read(attempt) if attempt == current_attempt => self.on_etcd_read_due(now, slot, calendar),
            RequestStep::EtcdFailed(attempt) if attempt == current_attempt => {
                self.on_etcd_call_failed(now, slot, calendar)
            }
            _ => {}
        }
    }

    /// Sends a request on its open connection. If the network path drops all packets, the request remains unsent.
    pub(crate) fn send_request_on_connection(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let connection = self.connections.at(self.requests.at(slot).connection);
        let ConnectionState::Open { through: address, server, silent } = connection.state else {
            unreachable!("requests are sent on open connections");
        };
        let origin = connection.origin;
        let request = self.requests.at_mut(slot);
        if let Some((_, cause)) = silent {
            request.trouble = request.trouble.or(cause);
            self.connections.at_mut(request.connection).unanswered.get_or_insert(now);
            return;
        }
        let caller = request.caller;
        if self.connections.record_send_and_detect_idle_timeout(&self.model.parameters, now, request.connection) {
            return self.reset_idle_nlb_connection(now, slot, address, server, calendar);
        }
        let request = self.requests.at_mut(slot);
        request.passage = ClientPhase::Sent;
        request.standing = ServerPhase::Arriving;
        request.server = server;
        request.server_life = self.api.servers[server.index()].generation();
        let delay = self.network_view().draw_client_server_delay(
            caller,
            origin,
            address,
            server,
            &mut self.requests.rng_for_request(self.key, slot, REQUEST_DELAY_STREAM),
        );
        calendar.schedule(now + delay, self.requests.event_for_step(slot, RequestStep::Arrives));
    }

    /// Resets a connection that the load balancer has dropped after its idle timeout. The client sees the reset one
    /// round trip after it sends the request.
    fn reset_idle_nlb_connection(
        &mut self,
        now: SimTime,
        slot: u32,
        address: Address,
        server: ApiServerId,
        calendar: &mut Calendar,
    ) {
        let (caller, connection) = (self.requests.at(slot).caller, self.requests.at(slot).connection);
        let origin = self.connections.at(connection).origin;
        let delay = self.network_view().draw_client_server_delay(
            caller,
            origin,
            address,
            server,
            &mut self.requests.rng_for_request(self.key, slot, REQUEST_DELAY_STREAM),
        );
        self.metrics.timeline.record(now, Weight::Step, None, EventKind::NlbIdle, (), || {
            "the control plane's NLB resets a connection after its idle timeout".to_owned()
        });
        let reference = self.connections.handle_of(connection);
        calendar.schedule(now + delay * 2, Event::Connection(reference, ConnectionStep::Reset));
    }

    /// Sends the response to a request. The response is discarded if the client has stopped waiting. If the network
    /// path drops all packets, the response is kept for a later retransmission.
    pub(super) fn send_api_response(&mut self, now: SimTime, slot: u32, outcome: Outcome, calendar: &mut Calendar) {
        let request = self.requests.at_mut(slot);
        if request.standing == ServerPhase::Arriving {
            request.standing = ServerPhase::Outside; // rejected before it got a seat
        }
        request.start_etcd_attempt();
        request.answer = outcome;
        let Request { caller, arrived, aim: op, begun: started_at, .. } = *request;
        let weight = self.clients.request_weight(caller, started_at);
        self.metrics.slo.record_responses(now, arrived, op, weight);
        if matches!(caller, Caller::Workload(_))
            && let Some(client) = self.clients.metrics_index(&self.model, &self.vpc, caller)
        {
            self.metrics.clients.on_answered(now, arrived, client, weight);
        }
        let request = self.requests.at_mut(slot);
        if !request.is_awaited() {
            return self.requests.free_if_over(slot);
        }
        let (server, connection) = (request.server, self.connections.at(request.connection));
        let ConnectionState::Open { through: address, silent, .. } = connection.state else { return };
        if silent.is_some() {
            return self.requests.mark_response_stuck(&mut self.connections, now, slot);
        }
        request.passage = ClientPhase::AnswerSent;
        let delay = self.network_view().draw_client_server_delay(
            caller,
            connection.origin,
            address,
            server,
            &mut self.requests.rng_for_request(self.key, slot, RESPONSE_DELAY_STREAM),
        );
        calendar.schedule(now + delay, self.requests.event_for_step(slot, RequestStep::Answered));
    }

    /// Returns the network delay of a request's response. Returns `None` if the client has stopped waiting or the
    /// connection is not working.
    pub(super) fn draw_response_delay(&self, slot: u32) -> Option<SimDuration> {
        if !self.requests.at(slot).is_awaited() {
            return None;
        }
        let Request { caller, server, connection, .. } = *self.requests.at(slot);
        let connection = self.connections.at(connection);
        let ConnectionState::Open { through: address, silent: None, .. } = connection.state else { return None };
        Some(self.network_view().draw_client_server_delay(
            caller,
            connection.origin,
            address,
            server,
            &mut self.requests.rng_for_request(self.key, slot, RESPONSE_DELAY_STREAM),
        ))
    }

    /// Retransmits, at time `at`, a response that was lost while the network path was down. This TCP retransmission
    /// succeeds.
    pub(crate) fn retransmit_response(
        &mut self,
        at: SimTime,
        slot: u32,
        origin: Origin,
        address: Address,
        calendar: &mut Calendar,
    ) {
        let request = self.requests.at_mut(slot);
        request.passage = ClientPhase::AnswerSent;
        let (caller, server) = (request.caller, request.server);
        let delay = self.network_view().draw_client_server_delay(
            caller,
            origin,
            address,
            server,
            &mut self.requests.rng_for_request(self.key, slot, RETRANSMISSION_DELAY_STREAM),
        );
        calendar.schedule(at + delay, self.requests.event_for_step(slot, RequestStep::Answered));
    }

    pub(super) fn on_response_received(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let outcome = request.answer;
        let connection = self.connections.at_mut(request.connection);
        let is_path_down = matches!(connection.state, ConnectionState::Open { silent: Some(_), .. });
        if !request.is_awaited() {
            return; // the client has stopped waiting
        }
        if is_path_down {
            // The path failed while the response was in flight.
            return self.requests.mark_response_stuck(&mut self.connections, now, slot);
        }
        connection.last_read = now;
        let connection_slot = request.connection;
        let has_goaway = self.requests.should_send_goaway(&self.model.parameters, self.key, slot);
        self.finish_request_on_client(now, slot, outcome, calendar);
        if has_goaway {
            self.on_goaway(now, connection_slot, calendar);
        }
    }

    /// Handles the expiry of a request's client-side timeout. The API server knows the client's deadline, so it cancels
    /// the request too.
    pub(crate) fn on_client_timeout(&mut self, now: SimTime, request: RequestRef, calendar: &mut Calendar) {
        if self.requests.is_current(request) && self.requests.at(request.slot).is_awaited() {
            self.cancel_request_on_server(now, request.slot, calendar);
            self.finish_request_on_client(now, request.slot, Outcome::TimedOut, calendar);
        }
    }

    /// Ends a request for its client, and runs the client's handler for the outcome.
    pub(crate) fn finish_request_on_client(
        &mut self,
        now: SimTime,
        slot: u32,
        outcome: Outcome,
        calendar: &mut Calendar,
    ) {
        self.clients.current_retry_after = self.requests.at(slot).retry_after;
        let (caller, op, cause) = self.detach_request_and_record_outcome(now, slot, outcome);
        self.on_api_response(now, caller, op, outcome, cause, calendar);
    }

    /// Removes a request from its connection, and records its outcome in the metrics. Returns the request's caller,
    /// operation and cause. A failed request without a cause of its own gets the cause of its failure.
    pub(crate) fn detach_request_and_record_outcome(
        &mut self,
        now: SimTime,
        slot: u32,
        outcome: Outcome,
    ) -> (Caller, ApiOp, Cause) {
        self.requests.detach_from_connection(&mut self.connections, slot);
        let request = self.requests.at_mut(slot);
        request.passage = ClientPhase::Over;
        let Request { caller, aim: op, begun: started_at, cause, connection, trouble, .. } = *request;
        let entry = self.connections.at(connection);
        let failure_cause = trouble.or(entry.cause).or(cause);
        let reported_cause = if outcome.is_error() { cause.or(failure_cause) } else { cause };
        let location = entry.origin.place;
        if outcome.is_error() {
            self.count_api_failure(now, slot, outcome, failure_cause);
            if self.api_fast_path.is_marked_for_sampling(self.requests.handle_of(slot)) {
                self.api_fast_path.disable_and_clear_samples(now);
            }
        }
        self.requests.free_if_over(slot);
        if matches!(caller, Caller::External(_)) || self.connections.is_drained(connection) {
            // An external client's connection ends with its command. Any other connection ends once it has received a
            // GOAWAY and has no requests left.
            self.connections.remove(connection);
        }
        if !is_counted_in_client_metrics(&self.etcd, caller) {
            return (caller, op, reported_cause);
        }
        if let (Caller::Kubelet(_), NetworkLocation::Zone(zone), Outcome::Succeeded) = (caller, location, outcome) {
            self.metrics.struck_zone.record_success(now, started_at, zone);
        }
        record_attempt(self, caller, op, Attempt { sent_at: started_at, ended_at: now, outcome });
        if outcome.is_error() {
            let client = InvolvedObjects::from(op.class()).with_dedup_key(outcome as u64);
            self.metrics.timeline.record(now, Weight::Step, failure_cause, EventKind::RequestFailed, client, || {
                let text = format!("API request from {} failed: {}", op.class().name(), outcome.name());
                Message::from(text).with_reason(outcome.name())
            });
        }
        (caller, op, reported_cause)
    }
}
