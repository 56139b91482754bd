//! The fast path for routine API requests. Instead of being simulated step by step, a request reuses the latency and
//! CPU cost of a *sample*. A sample is a recent request of the same kind that was fully simulated.
//!
//! ```text
//! request -> (not routine, or control plane not steady) -> full simulation
//!         -> (in a sampling interval, or too few samples) -> full simulation -> becomes a sample
//!         -> picks a sample -> its load is recorded, its write takes effect -> response
//! ```
//!
//! The sample replaces only the steps between a client and etcd. The client's behavior, its timers, authentication and
//! the effects of writes use the same code as in full simulation. `fast_path_checks.rs` decides when the fast path is
//! enabled. `requests_without_events.rs` handles the requests that need no event at all.

use crate::api_op::{ApiOp, Caller, Level, Resource, WorkKind};
use crate::engine::api_server::fast_path::samples::{EtcdRead, RequestSample};
use crate::engine::api_server::fast_path::{FastPathRequest, FastPathState};
use crate::engine::api_server::flow_control::{Seat, Width, priority_level};
use crate::engine::api_server::requests::{ClientPhase, Request};
use crate::engine::api_server::state::ApiLayer;
use crate::engine::clients::connections::{ConnectionState, NONE};
use crate::engine::cluster::ClusterState;
use crate::engine::etcd::state::EtcdCluster;
use crate::engine::event::steps::RequestStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{ApiServerId, RequestRef};
use crate::model::Model;
use crate::objects::fast_path_limits::{
    MAX_IN_FLIGHT_PER_CONNECTION, MAX_LATENCY, MAX_LISTED_PODS, MAX_SEAT_HOLD_TIME,
};
use sim_kernel::{SimDuration, SimTime};

/// Decides which requests may take the fast path, and charges their load to the API servers and etcd.
pub(super) struct FastPath<'a> {
    model: &'a Model,
    cluster: &'a ClusterState,
    state: &'a mut FastPathState,
    api: &'a mut ApiLayer,
    etcd: &'a mut EtcdCluster,
}

impl World {
    #[inline]
    pub(super) fn fast_path(&mut self) -> FastPath<'_> {
        FastPath {
            model: &self.model,
            cluster: &self.cluster,
            state: &mut self.api_fast_path,
            api: &mut self.api,
            etcd: &mut self.etcd,
        }
    }

    /// Tries to handle a new request on the fast path, which reuses the latency of a recent request. Returns false if
    /// the request must be simulated step by step.
    #[inline]
    pub(super) fn try_fast_path(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) -> bool {
        let Request { caller, aim: op, connection, entity, ordinal, .. } = *self.requests.at(slot);
        if self.api_fast_path.is_fast_path_disabled(now)
            || !self.fast_path().is_eligible(caller, op)
            || !self.check_fast_path_enabled(now)
        {
            return false;
        }
        let request_ref = self.requests.handle_of(slot);
        if let Caller::External(client) = caller {
            if self.decide_command_sampling(now, client, op) {
                self.api_fast_path.mark_for_sampling(request_ref);
            }
            return false;
        }
        let level = priority_level(&self.model.parameters, caller, op);
        let Some(server) = self.select_fast_path_server(now, connection, level) else {
            return false;
        };
        let Some(sample) = self.api_fast_path.pick_sample(self.key, now, server, op, (entity, ordinal)) else {
            // A node autoscaler's Lease read must not become a sample. Control plane components would reuse its latency
            // for their own Lease reads, which go over loopback and are faster.
            if caller.as_autoscaler_lease_client().is_none() || op.work() == WorkKind::Write {
                self.api_fast_path.mark_for_sampling(request_ref);
            }
            return false;
        };
        if self.requests.should_send_goaway(&self.model.parameters, self.key, slot) {
            return false;
        }
        let arrives_at = now + sample.client_to_server_latency;
        let Some(authentication) =
            self.authenticator().try_authenticate_on_fast_path(arrives_at, caller, sample.server, (entity, ordinal))
        else {
            return false;
        };
        let request = self.requests.at_mut(slot);
        request.passage = ClientPhase::Sent;
        request.server = sample.server;
        request.server_life = self.api.servers[sample.server.index()].generation();
        self.connections.at_mut(connection).last_sent = now;
        self.api_fast_path
            .set_fast_path_request(slot, FastPathRequest { sample, authentication_latency: authentication });
        let served_at = arrives_at + authentication + sample.service_time;
        let due = if triggers_watchers(op) { served_at } else { served_at + sample.server_to_client_latency };
        calendar.schedule(due, Event::FastPathResponse(request_ref));
        true
    }

    /// Returns the API server at the other end of the long-lived connection with this index. Returns `None` unless
    /// that server would serve a request on the connection immediately.
    #[inline]
    pub(super) fn select_fast_path_server(
        &mut self,
        now: SimTime,
        connection_index: u32,
        level: Level,
    ) -> Option<ApiServerId> {
        let connection = self.connections.at(connection_index);
        let ConnectionState::Open { server, silent: None, .. } = connection.state else { return None };
        if connection.is_forgotten || !self.api_fast_path.can_serve_immediately(&self.api, server, level) {
            return None;
        }
        let next = |request: &u32| Some(self.requests.at(*request).next).filter(|next| *next != NONE);
        let has_too_many_requests = std::iter::successors(Some(connection.first).filter(|first| *first != NONE), next)
            .nth(MAX_IN_FLIGHT_PER_CONNECTION)
            .is_some();
        let cores = self.api.servers[server.index()].cores.count();
        let is_burst = self.api_fast_path.servers[server.index()].detect_burst(now, cores);
        (!has_too_many_requests && !is_burst).then_some(server)
    }

    /// Completes the server side of a request on the fast path.
    pub(crate) fn on_fast_path_request_served(&mut self, now: SimTime, request: RequestRef, calendar: &mut Calendar) {
        if !self.requests.is_current(request) {
            return; // the request ended when its client stopped or its connection closed
        }
        let slot = request.slot;
        let Request { caller, aim: op, begun: started_at, cause, .. } = *self.requests.at(slot);
        if self.api_fast_path.may_have_changed_since(started_at)
            && !self.control_plane_health().can_fast_path_request_still_succeed(
                &self.requests,
                &self.connections,
                now,
                slot,
            )
        {
            self.requests.at_mut(slot).passage = ClientPhase::Waits;
            return self.simulate_request_fully(now, slot, calendar);
        }
        let fast_path_request = self.api_fast_path.fast_path_request(slot);
        self.fast_path().record_resource_usage(caller, op, &fast_path_request.sample);
        self.record_fast_path_server_metrics(started_at, caller, op, &fast_path_request, 1);
        if op.work() == WorkKind::Write {
            self.api_fast_path.writes_not_in_raft_log += 1;
            self.etcd.record_write(now, self.requests.at(slot), 1, &self.model.parameters);
            self.on_write_committed(now, caller, op, started_at, cause, calendar);
        }
        if !self.requests.is_current(request) {
            return;
        }
        self.requests.at_mut(slot).passage = ClientPhase::AnswerSent;
        if triggers_watchers(op) {
            let responded_at = now + fast_path_request.sample.server_to_client_latency;
            calendar.schedule(responded_at, self.requests.event_for_step(slot, RequestStep::Answered));
        } else {
            self.on_response_received(now, slot, calendar);
        }
    }

    /// Records the server-side metrics of `count` fast-path requests, as full simulation would.
    #[inline(always)]
    pub(super) fn record_fast_path_server_metrics(
        &mut self,
        started_at: SimTime,
        caller: Caller,
        op: ApiOp,
        fast_path_request: &FastPathRequest,
        count: u64,
    ) {
        let FastPathRequest { sample, authentication_latency: authentication } = fast_path_request;
        let level = priority_level(&self.model.parameters, caller, op);
        let arrived = started_at + sample.client_to_server_latency;
        self.metrics.flow.record_dispatches(arrived, level, SimDuration::ZERO, count);
        self.metrics.api_failure_causes.add_cpu_time(
            arrived,
            self.clients.metrics_index(&self.model, &self.vpc, caller),
            op.class(),
            sample.cpu * count,
        );
        let served_at = arrived + *authentication + sample.service_time;
        self.metrics.slo.record_responses(served_at, arrived, op, count);
        if op.work() != WorkKind::Cached {
            self.metrics.inner.record_etcd_responses(
                served_at,
                served_at - sample.etcd_latency,
                op.work() == WorkKind::Write,
                count,
            );
        }
        if let Some(read) = sample.read_before_delete {
            self.metrics.inner.record_etcd_responses(arrived + read.latency, arrived, false, count);
        }
    }

    /// Records the latency and CPU time of the etcd read that precedes a DELETE's write. Does nothing unless the
    /// request is being recorded for reuse on the fast path.
    pub(crate) fn record_delete_read_in_sample(&mut self, now: SimTime, slot: u32) {
        if self.api_fast_path.is_marked_for_sampling(self.requests.handle_of(slot)) {
            let Request { member, leader, at_member, .. } = *self.requests.at(slot);
            let [(_, cpu), _] =
                self.etcd.cpus.request_cpu_times(member, leader, self.draw_etcd_request_speed(slot), false);
            self.api_fast_path
                .set_read_before_delete(slot, EtcdRead { member, cpu, latency: now.saturating_since(at_member) });
        }
    }

    /// Records the latencies and CPU costs of a fully simulated request, so that the fast path can reuse them. Called
    /// when the API server has served a request that `mark_for_sampling` has marked.
    #[cold]
    pub(super) fn record_request_sample(&mut self, now: SimTime, slot: u32, seat: Seat) {
        let Request {
            caller, aim: op, server, begun: started_at, arrived, at_member, member, leader, connection, ..
        } = *self.requests.at(slot);
        let service_time = now.saturating_since(seat.since);
        // A long service time normally means that the control plane is not in a steady state. A consistent LIST is an
        // exception, because it may wait for the watch cache to catch up.
        let is_list = op.work() == WorkKind::List;
        if service_time > MAX_SEAT_HOLD_TIME && !is_list || seat.waited > SimDuration::ZERO {
            return self.api_fast_path.disable_and_clear_samples(now);
        }
        let Some(server_to_client_latency) = self.draw_response_delay(slot) else { return };
        if self.api_fast_path.is_fast_path_disabled(now) {
            return;
        }
        let is_write = op.work() == WorkKind::Write;
        let sample = RequestSample {
            server,
            client_to_server_latency: arrived.saturating_since(started_at),
            service_time,
            seats: seat.width.initial,
            etcd_latency: now.saturating_since(at_member),
            server_to_client_latency,
            read_before_delete: self.api_fast_path.read_before_delete(slot),
            cpu: self.request_costs().draw_cpu_time(slot),
            handshake_cpu: matches!(caller, Caller::External(_))
                .then(|| self.connections.draw_handshake_cpu_time(&self.model.parameters, self.key, connection)),
            etcd_cpu: self.etcd.cpus.request_cpu_times(member, leader, self.draw_etcd_request_speed(slot), is_write),
        };
        self.api_fast_path.samples_taken += 1;
        let Some(samples) = self.api_fast_path.samples_mut(caller, server) else { return };
        let (kind, _) = op.verb();
        if (is_list || seat.width == Width::ONE) && sample.total_latency() <= MAX_LATENCY {
            samples.add(kind, sample);
        } else {
            samples.clear_kind(kind);
        }
    }
}

impl FastPath<'_> {
    /// Whether a request is eligible for the fast path. It must be a frequent kind of request that involves only a few
    /// small objects. No webhook, ResourceQuota or full etcd database may be able to reject it.
    #[inline]
    pub(super) fn is_eligible(&self, caller: Caller, op: ApiOp) -> bool {
        let is_routine_op = match op {
            ApiOp::RenewLease(_) | ApiOp::RenewLeadership(..) | ApiOp::ReadLeadership(..) => true,
            ApiOp::ReportStatus(_) | ApiOp::BeginWatches(_) | ApiOp::ReadMetrics(_) => true,
            ApiOp::Get(_) | ApiOp::Apply(_) => !self.etcd.is_runaway_client(caller),
            ApiOp::List(_) => self.cluster.pod_objects() <= MAX_LISTED_PODS,
            ApiOp::ReportReplicaSet(_) | ApiOp::ReportDeployment(_) | ApiOp::ReportDaemonSet(_) => true,
            ApiOp::ReportPodStarted(_) | ApiOp::ReportPodReady(_) | ApiOp::ReportPodFinished(_) => true,
            ApiOp::BindPod(..) | ApiOp::SubmitPod(_) | ApiOp::MarkPodNotReady(..) => true,
            ApiOp::DeletePod(..) | ApiOp::DeleteReplica(..) | ApiOp::RemovePod(_) => true,
            ApiOp::DeleteAnyPod(_) | ApiOp::DeleteFinishedPod(_) | ApiOp::ForceDeletePod(_) => true,
            ApiOp::CreatePod(_) => self.model.objects.resource_quotas.is_empty(),
            _ => false,
        };
        is_routine_op
            && (op.work() != WorkKind::Write
                || !self.etcd.database.is_nearly_full()
                    && !self.api.webhooks.any_applies_to_request(self.model, self.cluster, op))
    }

    /// Records the seats and the CPU time that a fast-path request would have used if fully simulated.
    #[inline(always)]
    pub(super) fn record_resource_usage(&mut self, caller: Caller, op: ApiOp, sample: &RequestSample) {
        self.state.fast_path_request_count += 1;
        let level = priority_level(&self.model.parameters, caller, op);
        let server = &mut self.api.servers[sample.server.index()];
        server.flow_control.record_uncontended_request(level, sample.service_time * u64::from(sample.seats));
        server.cores.charge_wakeup_cpu(self.model.parameters.api_server.wake_up_cpu);
        server.cores.record_uncontended_job(sample.cpu);
        if let Some(cpu) = sample.handshake_cpu {
            server.cores.record_uncontended_job(cpu);
        }
        if op.work() != WorkKind::Cached {
            for (member, cpu) in sample.etcd_cpu {
                self.etcd.cpus.record_uncontended_work(member, cpu);
            }
        }
        if let Some(read) = sample.read_before_delete {
            self.etcd.cpus.record_uncontended_work(read.member, read.cpu);
        }
    }

    /// Adds `count` fast-path writes to etcd's revisions and database size, as full simulation does for each commit.
    #[inline(always)]
    pub(super) fn record_etcd_writes(&mut self, now: SimTime, op: ApiOp, count: u64) {
        let parameters = &self.model.parameters;
        self.state.writes_not_in_raft_log += count;
        self.etcd.watch_cache_lag.write(now, op.resource());
        self.etcd.database.write((parameters.object_bytes.revision + op.object_bytes(parameters)) * count);
    }
}

/// Whether a request is a write that watchers react to as soon as it commits. On the fast path, such a write needs one
/// event for the commit and one for the response. Other requests need only the event for the response.
#[inline]
fn triggers_watchers(op: ApiOp) -> bool {
    op.work() == WorkKind::Write && op.resource() != Resource::Leases
}
