//! The state of the fast path for API requests. On the fast path, a routine request is not simulated step by step. It
//! copies its latency and CPU cost from a *sample*, which is a recent request that was fully simulated.
//!
//! This module stores the samples. It also tracks when the fast path is enabled, and for which API servers and clients.

pub(super) mod lease_request_batch;
pub(super) mod samples;

use crate::api_op::{ApiOp, Caller, Level, WorkKind};
use crate::engine::api_server::load_meter::{LoadMeter, next_periodic_check};
use crate::engine::api_server::state::ApiLayer;
use crate::engine::network::api_endpoint_dns::Addresses;
use crate::ids::{ApiServerId, Component, MemberId, RequestRef};
use crate::model::Model;
use crate::objects::fast_path_limits::{
    BURST_WINDOW, MARGIN_AROUND_CHANGES, MAX_LATENCY, MIN_FREE_SEATS, MIN_LATENCY_SAMPLES,
    MIN_SAMPLES_FOR_CACHED_READS, SAMPLED_SLICE_FRACTIONS, TIME_SLICE_LENGTH,
};
use crate::parameters::Parameters;
use crate::plan::ZoneId;
use lease_request_batch::LeaseRequestBatch;
use samples::{EtcdRead, RequestSample, RequestSamples};
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};
use std::collections::BTreeSet;

const SAMPLING_INTERVAL_STREAM: StreamId = StreamId::new("resampling/slices");
pub(super) const SAMPLE_CHOICE_STREAM: StreamId = StreamId::new("request/sample");

/// The state of the fast path, on which routine API requests are not simulated step by step. The fast path is enabled
/// while the control plane is in a steady state, which means healthy and lightly loaded.
#[derive(Clone, Debug, Default)]
pub(crate) struct FastPathState {
    /// The end of the period in which the fast path is disabled. Until then, every request is fully simulated.
    disabled_until: SimTime,
    /// The time at which the control plane's health and load must be checked again.
    next_check_at: SimTime,
    /// The number of checks of the control plane's health and load so far.
    pub(super) check_count: u64,
    /// The time of the last event that may have changed the health or the routing of the control plane.
    last_change_at: Option<SimTime>,
    /// The times of upcoming changes to the control plane that may make requests fail.
    upcoming_disruptions: BTreeSet<SimTime>,
    /// The measured load. The requests of a busy priority level do not take the fast path.
    pub(super) load: LoadMeter,
    /// The leader, zones and connections of etcd at the time when the current latency samples were recorded.
    etcd_layout: EtcdLayout,
    /// The fast path's state for each API server.
    pub(super) servers: Vec<ServerFastPathState>,
    /// The fast path's state for each client outside the cluster.
    pub(super) clients: Vec<ClientFastPathState>,
    /// The requests whose latency is being recorded for reuse, indexed by `RequestRef::slot`.
    sampled_requests: Vec<Option<SampledRequest>>,
    /// The latencies and costs that were chosen for each fast-path request, indexed by `RequestRef::slot`.
    fast_path_requests: Vec<Option<FastPathRequest>>,
    /// The number of fast-path writes that are not in etcd's raft log yet. The next fully simulated write appends them
    /// to the log.
    pub writes_not_in_raft_log: u64,
    /// The number of requests that have taken the fast path.
    pub fast_path_request_count: u64,
    /// The number of requests that were recorded as latency samples since the samples were last cleared.
    pub(super) samples_taken: u64,
    /// A cache for `check_sampling_interval`: the index of the last time interval that was queried, and the random
    /// number (0 to 1) drawn for that interval.
    cached_interval_draw: Option<(u64, f64)>,
    /// Whether any control plane component may currently renew or read its leader Lease without scheduling events. See
    /// [`ServerFastPathState::lease_batches`].
    pub(super) is_batching_lease_requests: bool,
}

/// A fully simulated request that becomes a sample when it finishes.
#[derive(Clone, Copy, Debug)]
struct SampledRequest {
    /// The `RequestRef::generation`, which tells the request from later ones in the same slot.
    generation: u32,
    read_before_delete: Option<EtcdRead>,
}

/// The properties of the etcd cluster that determine its latency.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct EtcdLayout {
    pub(super) leader: Option<MemberId>,
    /// The zone of each member that is serving and in sync with the leader.
    pub(super) member_zones: Vec<Option<ZoneId>>,
    /// The etcd member that each API server is connected to. Empty unless etcd is behind a load balancer.
    pub(super) connected_members: Vec<MemberId>,
}

/// The fast path's state for one API server.
#[derive(Clone, Debug, Default)]
pub(crate) struct ServerFastPathState {
    /// Whether the API server is ready and all its calls to etcd succeed.
    pub(super) is_healthy: bool,
    /// The recorded latencies and costs of recent requests that reached this server over connections that were already
    /// open.
    pub(super) samples: RequestSamples,
    /// The CPU time to deliver one lease write to the watch cache and the watchers.
    pub(super) lease_fan_out_cpu: SimDuration,
    /// The batches of leader Lease requests that run without events, with one batch for each leader-elected component
    /// on this server's instance.
    pub(super) lease_batches: [LeaseRequestBatch; Component::ALL.len()],
    /// The state of a leaky bucket that detects bursts: the time at which the bucket will be empty. Each request adds
    /// [`BURST_WINDOW`] divided by the number of cores. A request is part of a burst if the bucket needs more than
    /// [`BURST_WINDOW`] to empty.
    burst_backlog_ends_at: SimTime,
    last_request_at: SimTime,
    was_last_request_in_burst: bool,
}

/// The fast path's state for one client outside the cluster, such as an administrator or a CI system.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClientFastPathState {
    /// The API endpoint addresses from the client's last DNS lookup.
    pub(super) addresses: Addresses,
    /// The value of `FastPathState::check_count` at that lookup. `reachable_servers` is recomputed when this count or
    /// the addresses change.
    pub(super) check_count_at_lookup: u64,
    /// The API servers behind the resolved addresses. Empty if a connection attempt to any of the addresses could fail.
    pub(super) reachable_servers: Vec<ApiServerId>,
    pub(super) samples: RequestSamples,
    /// The number of pods in the cluster when the client's LIST samples were last cleared. A LIST's latency depends on
    /// this number, so the samples are cleared again once it has changed too much.
    pub(super) pod_count_at_sampling: u64,
}

/// The latencies and costs of a request on the fast path. All except the authentication latency are copied from an
/// earlier, fully simulated request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FastPathRequest {
    pub(super) sample: RequestSample,
    /// The authentication latency, which is drawn for this request instead of being copied.
    pub(super) authentication_latency: SimDuration,
}

impl FastPathRequest {
    #[inline]
    pub(super) fn latency(&self) -> SimDuration {
        self.sample.total_latency() + self.authentication_latency
    }
}

impl FastPathState {
    /// Whether the fast path is disabled, so that every request is fully simulated.
    #[inline]
    pub(super) fn is_fast_path_disabled(&self, now: SimTime) -> bool {
        now < self.disabled_until
    }

    /// Disables the fast path for the whole run.
    pub(super) fn disable_fast_path_permanently(&mut self) {
        self.disabled_until = SimTime::MAX;
    }

    /// Disables the fast path for at least [`MARGIN_AROUND_CHANGES`]. The end of that period is rounded up to the next
    /// periodic load check, so that it is the same whichever event detected the problem.
    pub(super) fn disable_fast_path(&mut self, now: SimTime) {
        self.disabled_until = self.disabled_until.max(next_periodic_check(now + MARGIN_AROUND_CHANGES));
    }

    /// Records an event that may have changed the control plane or the network paths to it.
    #[inline]
    pub fn record_possible_change(&mut self, now: SimTime) {
        self.last_change_at = Some(now);
        self.next_check_at = SimTime::ZERO;
    }

    /// Whether [`FastPathState::record_possible_change`] has been called at or after `since`.
    pub(super) fn may_have_changed_since(&self, since: SimTime) -> bool {
        self.last_change_at >= Some(since)
    }

    /// Registers that the control plane will change at `at` in a way that may make in-flight requests fail. The fast
    /// path is disabled around that time.
    pub fn register_upcoming_disruption(&mut self, at: SimTime) {
        if self.disabled_until != SimTime::MAX {
            self.upcoming_disruptions.insert(at);
            self.next_check_at = SimTime::ZERO;
        }
    }

    /// Whether the control plane's health and load must be checked again before a request can take the fast path.
    #[inline]
    pub(super) fn is_check_due(&self, now: SimTime) -> bool {
        now >= self.next_check_at
    }

    /// Starts a check of the control plane's health and load. Disables the fast path if a scheduled change is due
    /// within `MARGIN_AROUND_CHANGES`.
    pub(super) fn begin_steady_state_check(&mut self, now: SimTime) {
        self.check_count += 1;
        self.next_check_at = next_periodic_check(now);
        while let Some(&at) = self.upcoming_disruptions.first() {
            if at > now + MARGIN_AROUND_CHANGES {
                self.next_check_at = self.next_check_at.min(at - MARGIN_AROUND_CHANGES);
                return;
            }
            self.disabled_until = self.disabled_until.max(at + MARGIN_AROUND_CHANGES);
            self.upcoming_disruptions.pop_first();
        }
    }

    /// Stores etcd's current leader, member zones and connections. If any of them has changed, discards all recorded
    /// request latencies.
    pub(super) fn set_etcd_layout(&mut self, etcd: EtcdLayout) {
        if self.etcd_layout != etcd {
            self.etcd_layout = etcd;
            self.clear_samples();
        }
    }

    /// Returns the fraction of time intervals in which all requests are fully simulated and recorded as samples. The
    /// more samples have been recorded, the smaller the fraction.
    #[inline]
    fn sampling_interval_fraction(&self) -> f64 {
        SAMPLED_SLICE_FRACTIONS
            .iter()
            .rfind(|(from, _)| self.samples_taken >= *from)
            .map_or(1.0, |(_, fraction)| *fraction)
    }

    /// Returns the time until which the fast path can stay enabled, which is [`MARGIN_AROUND_CHANGES`] before the next
    /// scheduled change to the control plane.
    fn enabled_until(&self) -> SimTime {
        let before = |at: &SimTime| SimTime::ZERO + at.saturating_since(SimTime::ZERO + MARGIN_AROUND_CHANGES);
        self.upcoming_disruptions.first().map_or(SimTime::MAX, before)
    }

    fn clear_samples(&mut self) {
        self.samples_taken = 0;
        for server in &mut self.servers {
            server.samples.clear();
        }
        for client in &mut self.clients {
            client.samples.clear();
        }
    }

    /// Marks a fully simulated request, so that its latency and cost are recorded for reuse when it finishes.
    pub(super) fn mark_for_sampling(&mut self, request: RequestRef) {
        let sampled = SampledRequest { generation: request.generation, read_before_delete: None };
        insert_at_slot(&mut self.sampled_requests, request.slot, sampled);
    }

    #[inline]
    pub(super) fn is_marked_for_sampling(&self, request: RequestRef) -> bool {
        let entry = self.sampled_requests.get(request.slot as usize);
        matches!(entry, Some(Some(sampled)) if sampled.generation == request.generation)
    }

    pub(super) fn set_read_before_delete(&mut self, slot: u32, read: EtcdRead) {
        if let Some(sampled) = &mut self.sampled_requests[slot as usize] {
            sampled.read_before_delete = Some(read);
        }
    }

    pub(super) fn read_before_delete(&self, slot: u32) -> Option<EtcdRead> {
        self.sampled_requests[slot as usize].and_then(|sampled| sampled.read_before_delete)
    }

    /// Stores the latencies and costs that the fast path has chosen for the request at index `slot` of the request
    /// table.
    #[inline]
    pub(super) fn set_fast_path_request(&mut self, slot: u32, request: FastPathRequest) {
        insert_at_slot(&mut self.fast_path_requests, slot, request);
    }

    pub(super) fn fast_path_request(&self, slot: u32) -> FastPathRequest {
        self.fast_path_requests[slot as usize].expect("a request on the fast path has its sample")
    }

    /// Whether API server `id` is healthy, and a request of priority `level` would get a seat and a core at once.
    #[inline]
    pub(super) fn can_serve_immediately(&self, api: &ApiLayer, id: ApiServerId, level: Level) -> bool {
        let server = &api.servers[id.index()];
        let server_state = self.servers.get(id.index());
        server_state.is_some_and(|server_state| server_state.is_healthy)
            && !self.load.is_level_busy(id, level)
            && server.flow_control.has_free_seats(level, MIN_FREE_SEATS)
            && server.cores.has_idle_core()
    }

    /// Picks a random sample whose latency and cost a new request can reuse. Returns `None` if the new request must be
    /// fully simulated and become a sample itself.
    #[inline(always)]
    pub(super) fn pick_sample(
        &mut self,
        key: RunKey,
        now: SimTime,
        server: ApiServerId,
        op: ApiOp,
        (entity, ordinal): (u64, u64),
    ) -> Option<RequestSample> {
        if self.check_sampling_interval(key, now) {
            return None;
        }
        let samples = &self.servers[server.index()].samples;
        let min_samples =
            if op.work() == WorkKind::Cached { MIN_SAMPLES_FOR_CACHED_READS } else { MIN_LATENCY_SAMPLES };
        samples.pick_random(op.verb().0, min_samples, &mut key.draw(SAMPLE_CHOICE_STREAM, entity, ordinal)).copied()
    }

    /// Whether all requests at time `at` must be fully simulated and recorded for reuse. Time is divided into intervals
    /// of [`TIME_SLICE_LENGTH`], and a random subset of these intervals is chosen for sampling.
    #[inline]
    pub(super) fn check_sampling_interval(&mut self, key: RunKey, at: SimTime) -> bool {
        let slice = at.as_nanos() / TIME_SLICE_LENGTH.as_nanos();
        let (_, random) = match self.cached_interval_draw {
            Some(cached) if cached.0 == slice => cached,
            _ => *self.cached_interval_draw.insert((slice, key.draw(SAMPLING_INTERVAL_STREAM, 0, slice).uniform())),
        };
        random < self.sampling_interval_fraction()
    }

    /// Returns the collection in which to record the latency of a request from `caller` to `server`. Each external
    /// client has its own collection, and all other callers use the server's. Returns `None` if the external client's
    /// DNS addresses no longer lead to `server`.
    pub(super) fn samples_mut(&mut self, caller: Caller, server: ApiServerId) -> Option<&mut RequestSamples> {
        let Caller::External(client) = caller else {
            return self.servers.get_mut(server.index()).map(|state| &mut state.samples);
        };
        let state = &mut self.clients[client as usize];
        state.reachable_servers.contains(&server).then_some(&mut state.samples)
    }

    /// Disables the fast path and discards all samples. Called when a request that was meant to become a sample has
    /// failed, waited in a queue or been slow. Such a request shows that the health and load checks have missed a
    /// problem.
    #[cold]
    pub(super) fn disable_and_clear_samples(&mut self, now: SimTime) {
        self.disable_fast_path(now);
        self.clear_samples();
    }

    /// Charges every running API server the CPU time of delivering `count` Lease writes to watchers. The event history
    /// of the watch cache is not updated, because no client resumes a watch on Leases.
    #[inline(always)]
    pub(super) fn record_lease_fan_out(&mut self, parameters: &Parameters, api: &mut ApiLayer, count: u64) {
        for (server, state) in api.servers.iter_mut().zip(&self.servers) {
            if server.is_up() {
                server.cores.charge_wakeup_cpu(parameters.api_server.wake_up_cpu * count);
                server.cores.charge_fan_out_cpu(state.lease_fan_out_cpu * count);
            }
        }
    }

    /// Returns the batched leader Lease requests of the `component` replica on `server`. Batched requests have no
    /// events of their own.
    pub(super) fn lease_batch_mut(&mut self, component: Component, server: ApiServerId) -> &mut LeaseRequestBatch {
        &mut self.servers[server.index()].lease_batches[component.index()]
    }

    /// Whether the current leader of `component` is certain to keep its Lease. This requires that the leader's API
    /// server is healthy. The leader must also renew so often that no standby replica can find the Lease expired.
    pub(super) fn is_leadership_stable(&self, parameters: &Parameters, api: &ApiLayer, component: Component) -> bool {
        let timing = &parameters.leader_election;
        let longest_interval = timing.retry_period.scaled(1.0 + timing.jitter) + MAX_LATENCY;
        let is_healthy =
            |(holder, _): (ApiServerId, u32)| self.servers.get(holder.index()).is_some_and(|state| state.is_healthy);
        longest_interval < timing.renew_deadline
            && longest_interval * 2 < timing.lease_duration
            && api.leader(component).is_some_and(is_healthy)
    }

    /// Returns the latest time at which a batch of leader Lease requests may end. `first` is the time of the batch's
    /// first request. The result is the earliest of three times: the end of the metrics window that contains `first`,
    /// the end of the run, and the time at which the fast path will be disabled.
    pub(super) fn lease_batch_deadline(&self, model: &Model, first: SimTime) -> SimTime {
        let window = model.window();
        let end_of_window = SimTime::ZERO + window * (first.as_nanos() / window.as_nanos() + 1);
        end_of_window.min(model.end()).min(self.enabled_until())
    }
}

impl ServerFastPathState {
    /// Counts a request, and returns whether it is part of a burst. All requests that start at the same instant get the
    /// same result.
    #[inline]
    pub(super) fn detect_burst(&mut self, now: SimTime, cores: usize) -> bool {
        if self.last_request_at != now {
            self.last_request_at = now;
            self.was_last_request_in_burst = self.burst_backlog_ends_at > now + BURST_WINDOW;
        }
        self.burst_backlog_ends_at = self.burst_backlog_ends_at.max(now) + BURST_WINDOW / cores as u64;
        self.was_last_request_in_burst
    }
}

#[inline]
fn insert_at_slot<T: Clone>(table: &mut Vec<Option<T>>, slot: u32, value: T) {
    if table.len() <= slot as usize {
        table.resize(slot as usize + 1, None);
    }
    table[slot as usize] = Some(value);
}
