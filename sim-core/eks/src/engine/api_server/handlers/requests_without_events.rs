//! Requests that complete without any simulation event. While the fast path is enabled, Lease renewals, HPA metrics
//! reads and the commands of external clients complete in this way.
//!
//! No other component reacts to these requests within milliseconds. Each request can therefore be counted and applied
//! at the time when it is sent. The client's next timer still starts at the time when the response would arrive.

use crate::api_op::{ApiOp, Caller, Outcome, Resource, WorkKind};
use crate::engine::api_server::fast_path::samples::RequestSample;
use crate::engine::api_server::fast_path::{FastPathRequest, SAMPLE_CHOICE_STREAM};
use crate::engine::api_server::flow_control::priority_level;
use crate::engine::clients::connections::ConnectionOwner;
use crate::engine::cluster::WatchedObject;
use crate::engine::event::Calendar;
use crate::engine::network::zones::NetworkLocation;
use crate::engine::world::World;
use crate::ids::{Controller, NodeId, WorkloadId};
use crate::objects::fast_path_limits::{MIN_SAMPLES_FOR_COMMANDS, POD_COUNT_DRIFT_THRESHOLD};
use sim_kernel::SimTime;

impl World {
    /// Renews a node's Lease. If the fast path is enabled, the request completes within this call and gets no events of
    /// its own.
    pub(crate) fn renew_node_lease(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let (caller, op) = (Caller::Kubelet(node), ApiOp::RenewLease(node));
        let Some(fast_path_request) = self.try_start_request_without_events(now, caller, op) else {
            return self.send_api_request(now, caller, op, None, calendar);
        };
        let responded_at = self.complete_request_without_events(now, caller, op, &fast_path_request);
        let observed_at = responded_at - fast_path_request.sample.server_to_client_latency
            + self.draw_watch_delay(WatchedObject::Heartbeat(node));
        self.controllers.record_heartbeat(node, now, observed_at);
        self.on_kubelet_response(responded_at, node, op, Outcome::Succeeded, None, calendar);
    }

    /// Reads an HPA's metrics without scheduling events, and returns the arrival time of the response. Returns `None`
    /// if the request could be delayed. The caller must then send it as a normal request.
    pub(crate) fn try_read_hpa_metrics_without_events(
        &mut self,
        now: SimTime,
        workload: WorkloadId,
    ) -> Option<SimTime> {
        let (controller, op) = (Controller::HorizontalPodAutoscaler, ApiOp::ReadMetrics(workload));
        let (server, _) = self.api.leader(controller.component())?;
        let caller = Caller::Component(controller.component(), server);
        if !self.controllers.client(controller).can_send_immediately(now) {
            return None;
        }
        self.apply_batched_lease_requests_of_caller(now, caller);
        let fast_path_request = self.try_start_request_without_events(now, caller, op)?;
        self.controllers.count_unqueued_request(controller, now);
        Some(self.complete_request_without_events(now, caller, op, &fast_path_request))
    }

    /// Runs a command of an administrator or a CI system. If the fast path is enabled, the request completes within
    /// this call and gets no events of its own.
    pub(crate) fn run_external_client_command(
        &mut self,
        now: SimTime,
        client: u32,
        op: ApiOp,
        calendar: &mut Calendar,
    ) {
        let caller = Caller::External(client);
        let Some(fast_path_request) = self.try_start_command_without_events(now, client, op) else {
            return self.send_api_request(now, caller, op, None, calendar);
        };
        let responded_at = self.complete_request_without_events(now, caller, op, &fast_path_request);
        if op.work() == WorkKind::Write {
            self.fast_path().record_etcd_writes(now, op, 1);
            self.fan_out_to_watchers(now, caller, op, None, calendar);
        }
        self.on_external_command_response(responded_at, client, op, Outcome::Succeeded, None, calendar);
    }

    /// Tries to start a request on a long-lived connection without scheduling events. Returns the request's latencies,
    /// which are copied from a recent, fully simulated request. Returns `None` if the request needs events.
    ///
    /// The function is `#[inline(always)]`, so that the compiler can constant-fold the branches on `op`.
    #[inline(always)]
    pub(super) fn try_start_request_without_events(
        &mut self,
        now: SimTime,
        caller: Caller,
        op: ApiOp,
    ) -> Option<FastPathRequest> {
        let may_get_goaway = self.model.parameters.connection.goaway_chance > 0.0;
        if may_get_goaway || !self.check_fast_path_enabled(now) || !self.fast_path().is_eligible(caller, op) {
            return None;
        }
        let connection = self.callers().ensure_main_connection(caller);
        let request_key = self.callers().peek_request_rng_key(caller);
        let server =
            self.select_fast_path_server(now, connection, priority_level(&self.model.parameters, caller, op))?;
        let sample = self.api_fast_path.pick_sample(self.key, now, server, op, request_key)?;
        let fast_path_request = self.try_authenticate_without_events(now, caller, sample, request_key)?;
        let connection = self.connections.at_mut(connection);
        connection.last_sent = now;
        connection.last_read = now + fast_path_request.latency();
        if let (Caller::Kubelet(_), NetworkLocation::Zone(zone)) = (caller, connection.origin.place) {
            self.metrics.struck_zone.record_success(connection.last_read, now, zone);
        }
        Some(fast_path_request)
    }

    /// Tries to start an external client's command without scheduling events. Each command opens its own connection.
    /// Returns the command's latencies, which are copied from a recent, fully simulated command. Returns `None` if the
    /// command needs events.
    fn try_start_command_without_events(&mut self, now: SimTime, client: u32, op: ApiOp) -> Option<FastPathRequest> {
        let caller = Caller::External(client);
        let is_routine = self.check_fast_path_enabled(now) && self.fast_path().is_eligible(caller, op);
        if !is_routine
            || !self.check_command_served_immediately(now, client, op)
            || self.api_fast_path.check_sampling_interval(self.key, now)
        {
            return None;
        }
        let request_key @ (entity, ordinal) = self.callers().peek_request_rng_key(caller);
        let samples = &self.api_fast_path.clients[client as usize].samples;
        let sample = *samples.pick_random(
            op.verb().0,
            MIN_SAMPLES_FOR_COMMANDS,
            &mut self.key.draw(SAMPLE_CHOICE_STREAM, entity, ordinal),
        )?;
        self.try_authenticate_without_events(now, caller, sample, request_key)
    }

    /// Whether the latency and cost of an external client's command should be recorded, so that later commands can
    /// reuse them. The command must be eligible for the fast path.
    pub(super) fn decide_command_sampling(&mut self, now: SimTime, client: u32, op: ApiOp) -> bool {
        self.check_command_served_immediately(now, client, op)
            && (self.api_fast_path.check_sampling_interval(self.key, now)
                || self.api_fast_path.clients[client as usize].samples.count(op.verb().0) < MIN_SAMPLES_FOR_COMMANDS)
    }

    /// Whether an external client's command would be served immediately by every API server that the client may reach.
    /// Also discards the client's recorded latencies if they are outdated.
    ///
    /// The function queries the client's DNS resolver in the same way as a fully simulated request. Cached DNS records
    /// therefore expire at the same times with and without the fast path.
    fn check_command_served_immediately(&mut self, now: SimTime, client: u32, op: ApiOp) -> bool {
        let origin = self.clients.external_clients[client as usize].origin;
        let addresses = self.endpoint_resolver().resolve(now, ConnectionOwner::External(client), origin);
        let check_count = self.api_fast_path.check_count;
        let state = &self.api_fast_path.clients[client as usize];
        if state.addresses != addresses || state.check_count_at_lookup != check_count {
            let servers = self.network_view().reliably_reachable_servers(origin, addresses);
            let state = &mut self.api_fast_path.clients[client as usize];
            if state.addresses != addresses || state.reachable_servers != servers {
                state.samples.clear();
            }
            state.addresses = addresses;
            state.check_count_at_lookup = check_count;
            state.reachable_servers = servers;
        }
        let state = &mut self.api_fast_path.clients[client as usize];
        let pods = self.cluster.pod_objects();
        if op.work() == WorkKind::List
            && pods.abs_diff(state.pod_count_at_sampling) as f64 > POD_COUNT_DRIFT_THRESHOLD * pods as f64
        {
            state.pod_count_at_sampling = pods;
            state.samples.clear_kind(op.verb().0);
        }
        let level = priority_level(&self.model.parameters, Caller::External(client), op);
        let servers = &self.api_fast_path.clients[client as usize].reachable_servers;
        !servers.is_empty()
            && servers.iter().all(|server| self.api_fast_path.can_serve_immediately(&self.api, *server, level))
    }

    /// Authenticates a request that will complete without events. Returns `None` if authentication would take too long.
    ///
    /// On success, the request is certain to be sent, because no later check can fail. The function therefore also
    /// advances the caller's request counter, which is part of the key for the request's random draws.
    #[inline(always)]
    fn try_authenticate_without_events(
        &mut self,
        now: SimTime,
        caller: Caller,
        sample: RequestSample,
        request_key: (u64, u64),
    ) -> Option<FastPathRequest> {
        let arrives_at = now + sample.client_to_server_latency;
        let authentication =
            self.authenticator().try_authenticate_on_fast_path(arrives_at, caller, sample.server, request_key)?;
        self.callers().next_request_rng_key(caller);
        Some(FastPathRequest { sample, authentication_latency: authentication })
    }

    /// Records the load and the metrics of a successful request that is sent at `now` and has no events. Returns the
    /// time at which the client receives the response.
    #[inline(always)]
    pub(super) fn complete_request_without_events(
        &mut self,
        now: SimTime,
        caller: Caller,
        op: ApiOp,
        fast_path_request: &FastPathRequest,
    ) -> SimTime {
        let responded_at = now + fast_path_request.latency();
        self.fast_path().record_resource_usage(caller, op, &fast_path_request.sample);
        self.record_fast_path_successes(now, now, caller, op, fast_path_request, 1);
        self.record_client_outcome(responded_at, now, caller, op, Outcome::Succeeded);
        responded_at
    }

    /// Records `count` successful fast-path requests in the metrics. `started_at` is the start time of the last one.
    #[inline(always)]
    pub(super) fn record_fast_path_successes(
        &mut self,
        now: SimTime,
        started_at: SimTime,
        caller: Caller,
        op: ApiOp,
        fast_path_request: &FastPathRequest,
        count: u64,
    ) {
        self.record_fast_path_server_metrics(started_at, caller, op, fast_path_request, count);
        if op.work() == WorkKind::Write && op.resource() == Resource::Leases {
            self.fast_path().record_etcd_writes(now, op, count);
            self.api_fast_path.record_lease_fan_out(&self.model.parameters, &mut self.api, count);
        }
        self.metrics.requests.record_successes((started_at, fast_path_request.latency()), op, count);
    }
}
