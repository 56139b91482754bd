//! The fast path for renewals and reads of leader election Leases. In a small cluster, these make up most of the API
//! requests.
//!
//! ```text
//! timer -> request completes -> the next requests are batched -> timer: the batch is applied and counted
//!                                '-> one could fail: the next request gets its own event again
//! ```
//!
//! No event is scheduled for a batched renewal or read. Each one still has its own time, and it still updates the
//! Lease. When a fault begins, the Lease timers are therefore the same as if every request had been fully simulated.

use crate::api_op::{ApiOp, Caller, Outcome};
use crate::engine::api_server::fast_path::lease_request_batch::CompletedLeaseRequests;
use crate::engine::api_server::fast_path::{FastPathRequest, FastPathState, SAMPLE_CHOICE_STREAM};
use crate::engine::api_server::health::ControlPlaneHealth;
use crate::engine::event::Calendar;
use crate::engine::world::World;
use crate::ids::{ApiServerId, Component};
use crate::objects::fast_path_limits::MAX_LATENCY;
use sim_kernel::{SimDuration, SimTime};

impl World {
    /// Applies the batched Lease requests that are due by `now`. These requests have no events of their own, so the
    /// function is called when a leader election candidate's timer fires. Returns false if that timer was canceled.
    pub(crate) fn apply_lease_batch_on_timer(
        &mut self,
        now: SimTime,
        component: Component,
        server: ApiServerId,
    ) -> bool {
        let Some(state) = self.api_fast_path.servers.get_mut(server.index()) else { return true };
        if state.lease_batches[component.index()].take_timer_cancellation(now) {
            return false;
        }
        if self.api_fast_path.is_batching_lease_requests {
            self.apply_batched_lease_requests(now, component);
            self.record_lease_batch_metrics(now, component, server);
        }
        true
    }

    /// Renews a leader Lease. If the fast path is enabled, the request completes within this call and gets no events of
    /// its own.
    pub(crate) fn renew_leader_lease(
        &mut self,
        now: SimTime,
        component: Component,
        server: ApiServerId,
        calendar: &mut Calendar,
    ) {
        let (caller, op) = (Caller::Component(component, server), ApiOp::RenewLeadership(component, server));
        let Some(fast_path_request) = self.try_start_request_without_events(now, caller, op) else {
            return self.send_api_request(now, caller, op, None, calendar);
        };
        self.api.leases[component.index()].renew(server, now);
        self.complete_lease_request_and_start_batch(now, component, server, op, fast_path_request, calendar);
    }

    /// Reads a leader Lease for a standby replica. If the replica could find the Lease expired and take over, the read
    /// is sent as a normal request, with events.
    pub(crate) fn read_leader_lease(
        &mut self,
        now: SimTime,
        component: Component,
        server: ApiServerId,
        calendar: &mut Calendar,
    ) {
        let (caller, op) = (Caller::Component(component, server), ApiOp::ReadLeadership(component, server));
        if !self.api.leases[component.index()].is_standby_locked_out_at(server, now + MAX_LATENCY) {
            return self.send_api_request(now, caller, op, None, calendar);
        }
        let Some(fast_path_request) = self.try_start_request_without_events(now, caller, op) else {
            return self.send_api_request(now, caller, op, None, calendar);
        };
        self.api.leases[component.index()].observe_record(server, now + fast_path_request.latency());
        self.complete_lease_request_and_start_batch(now, component, server, op, fast_path_request, calendar);
    }

    /// Completes a candidate's Lease request, and batches its next requests so that they need no events.
    ///
    /// The batch ends at `FastPathState::lease_batch_deadline`, or earlier if a request must be fully simulated to
    /// record its latency. The candidate's next timer event is scheduled for the first request after the batch.
    #[inline(always)]
    fn complete_lease_request_and_start_batch(
        &mut self,
        now: SimTime,
        component: Component,
        server: ApiServerId,
        op: ApiOp,
        fast_path_request: FastPathRequest,
        calendar: &mut Calendar,
    ) {
        let latency = self.api_fast_path.servers[server.index()].samples.mean_latency(op.verb().0);
        let (mut attempts, _) = self.api.leases[component.index()].last_try(server);
        let mut next = now
            + latency
            + self.api.next_lease_attempt_delay(&self.model.parameters, self.key, component, server, attempts);
        let end = if self.api_fast_path.is_leadership_stable(&self.model.parameters, &self.api, component) {
            self.api_fast_path.lease_batch_deadline(&self.model, next)
        } else {
            now
        };
        loop {
            let after = next
                + latency
                + self.api.next_lease_attempt_delay(&self.model.parameters, self.key, component, server, attempts + 1);
            if after >= end || self.api_fast_path.check_sampling_interval(self.key, next) {
                break;
            }
            self.api_fast_path.lease_batch_mut(component, server).add_request(next);
            next = after;
            attempts += 1;
        }
        let caller = Caller::Component(component, server);
        if self.api_fast_path.lease_batch_mut(component, server).next_request_at().is_some() {
            let sample = fast_path_request.sample;
            let generation = self.api.leases[component.index()].generation(server);
            let first = CompletedLeaseRequests { op, generation, sample, count: 1, last_request_at: now };
            self.api_fast_path.lease_batch_mut(component, server).begin_batch(first, next);
            self.api_fast_path.is_batching_lease_requests = true;
            self.fast_path().record_resource_usage(caller, op, &sample);
            self.record_client_outcome(now + fast_path_request.latency(), now, caller, op, Outcome::Succeeded);
        } else {
            self.complete_request_without_events(now, caller, op, &fast_path_request);
        }
        self.api.schedule_lease_attempt_at(next, component, server, calendar);
    }

    /// Applies a control plane component's batched Lease requests before the component sends another request. All
    /// requests of a component take their sequence numbers from one counter, so they must be numbered in time order.
    #[inline]
    pub(super) fn apply_batched_lease_requests_of_caller(&mut self, now: SimTime, caller: Caller) {
        if self.api_fast_path.is_batching_lease_requests
            && let Caller::Component(component, _) = caller
        {
            self.apply_batched_lease_requests(now, component);
        }
    }

    /// Applies the batched Lease requests that are due by `now` to the leader Lease of `component`. The requests of all
    /// replicas are applied in time order.
    pub(crate) fn apply_batched_lease_requests(&mut self, now: SimTime, component: Component) {
        let warm_up_end = SimTime::ZERO + self.model.warm_up;
        while let Some((at, server)) = self.api_fast_path.next_batched_lease_request(component)
            && at <= now
        {
            let caller = Caller::Component(component, server);
            let completed = *self
                .api_fast_path
                .lease_batch_mut(component, server)
                .completed_requests()
                .expect("skipped attempts follow a completed one");
            // Record the requests from the warm-up separately, so that they do not count as part of the measured
            // period.
            if completed.last_request_at < warm_up_end && warm_up_end <= at {
                self.record_lease_batch_metrics(now, component, server);
            }
            self.api_fast_path.lease_batch_mut(component, server).complete_next();
            // Each request takes its cost from a separately drawn sample. Using one sample for the whole batch would
            // exaggerate load peaks.
            let (entity, ordinal) = self.callers().next_request_rng_key(caller);
            let samples = &self.api_fast_path.servers[server.index()].samples;
            let sample = *samples
                .pick_random(completed.op.verb().0, 1, &mut self.key.draw(SAMPLE_CHOICE_STREAM, entity, ordinal))
                .unwrap_or(&completed.sample);
            self.fast_path().record_resource_usage(caller, completed.op, &sample);
            let lease = &mut self.api.leases[component.index()];
            lease.record_attempt(server, at);
            // Only one of these has an effect: the first for the holder, the second for a standby.
            lease.renew(server, at);
            lease.observe_record(server, at);
        }
    }

    fn record_lease_batch_metrics(&mut self, now: SimTime, component: Component, server: ApiServerId) {
        if let Some(CompletedLeaseRequests { op, sample, count, last_request_at, .. }) =
            self.api_fast_path.lease_batch_mut(component, server).take_completed()
        {
            let caller = Caller::Component(component, server);
            let fast_path_request = FastPathRequest { sample, authentication_latency: SimDuration::ZERO };
            self.record_fast_path_successes(now, last_request_at, caller, op, &fast_path_request, count);
        }
    }

    /// Stops batching leader Lease requests. From `now` on, every renewal and read has its own event.
    #[cold]
    pub(crate) fn stop_batching_lease_requests(&mut self, now: SimTime, calendar: &mut Calendar) {
        self.api_fast_path.is_batching_lease_requests = false;
        for component in Component::ALL {
            self.apply_batched_lease_requests(now, component);
            for server in (0..self.api_fast_path.servers.len() as u16).map(ApiServerId) {
                self.record_lease_batch_metrics(now, component, server);
                let generation = self.api.leases[component.index()].generation(server);
                let batch = self.api_fast_path.lease_batch_mut(component, server);
                let is_current = batch.completed_requests().is_some_and(|completed| completed.generation == generation);
                if let Some(next) = batch.cancel()
                    && is_current
                {
                    self.api.schedule_lease_attempt_at(next, component, server, calendar);
                }
            }
        }
    }
}

impl FastPathState {
    /// Returns the time and the server of a component's earliest batched Lease request.
    #[inline]
    fn next_batched_lease_request(&self, component: Component) -> Option<(SimTime, ApiServerId)> {
        let servers = (0..).map(ApiServerId).zip(&self.servers);
        servers.filter_map(|(id, state)| Some((state.lease_batches[component.index()].next_request_at()?, id))).min()
    }

    /// Whether all batched Lease requests, which run without events, would still succeed. Called after an event that
    /// may have changed the control plane.
    pub(super) fn can_keep_batching_lease_requests(&self, health: ControlPlaneHealth<'_>, now: SimTime) -> bool {
        let would_succeed = |component: Component, server: ApiServerId| {
            let batch = &self.servers[server.index()].lease_batches[component.index()];
            let (Some(completed), Some(_)) = (batch.completed_requests(), batch.next_request_at()) else { return true };
            health.api.leases[component.index()].is_current(server, completed.generation)
                && health.is_server_healthy(server)
                && health.api.leader(component).is_some_and(|(holder, _)| health.is_server_healthy(holder))
        };
        let servers = || (0..self.servers.len() as u16).map(ApiServerId);
        health.is_healthy(now)
            && Component::ALL
                .into_iter()
                .all(|component| servers().all(|server_id| would_succeed(component, server_id)))
    }
}
