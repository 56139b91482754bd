//! The checks that enable the fast path for API requests (`fast_path_requests.rs`). They require a *steady state*: the
//! control plane must be healthy and lightly loaded, so that routine requests are certain to succeed quickly.
//!
//! The checks are conservative. Every event forces a new check, unless [`cannot_change_control_plane`] lists the event
//! as harmless. Every active fault disables the fast path, unless `health.rs` lists the fault as compatible.

use crate::engine::api_server::fast_path::{EtcdLayout, FastPathState};
use crate::engine::api_server::health::cannot_affect_requests;
use crate::engine::clients::state::Clients;
use crate::engine::etcd::state::EtcdCluster;
use crate::engine::event::steps::{CandidateStep, EtcdStep, StorageStep, TargetStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::state::Faults;
use crate::engine::world::World;
use crate::fault::Action;
use crate::metric_collection::is_api_latency_metric;
use crate::model::Model;
use crate::objects::fast_path_limits::{MAX_LATENCY, MAX_SLOW_STEP_FRACTION, MAX_STEP_DURATION, MIN_TIMEOUT};
use crate::parameters::Parameters;
use crate::plan::Change;
use sim_kernel::{Distribution, SimTime};
use sim_study::Objective;

impl World {
    /// Runs after every event. Stops batching leader Lease requests if one of the batched requests could fail. Each of
    /// these requests then gets its own event again.
    ///
    /// The batches are not rechecked after an event that cannot change the control plane. An optimization can therefore
    /// remove such an event without changing the results.
    #[inline]
    pub(crate) fn update_fast_path_after_event(
        &mut self,
        now: SimTime,
        may_have_changed: bool,
        calendar: &mut Calendar,
    ) {
        if !self.api_fast_path.is_batching_lease_requests {
            return;
        }
        if self.api_fast_path.is_fast_path_disabled(now)
            || (may_have_changed
                && !self.api_fast_path.can_keep_batching_lease_requests(self.control_plane_health(), now))
        {
            self.stop_batching_lease_requests(now, calendar);
        }
    }

    /// Returns whether the fast path for API requests is enabled. First checks the control plane's health and load, if
    /// that check is due.
    #[inline]
    pub(super) fn check_fast_path_enabled(&mut self, now: SimTime) -> bool {
        if !self.api_fast_path.is_fast_path_disabled(now) && self.api_fast_path.is_check_due(now) {
            self.check_steady_state(now);
        }
        !self.api_fast_path.is_fast_path_disabled(now)
    }

    #[cold]
    fn check_steady_state(&mut self, now: SimTime) {
        self.api_fast_path.begin_steady_state_check(now);
        self.api_fast_path.servers.resize_with(self.api.servers.len(), Default::default);
        let is_periodic = self.api_fast_path.load.is_due(now);
        let is_light = !is_periodic || self.api_fast_path.load.measure(&self.api, &self.etcd, now);
        if !is_light || !self.control_plane_health().is_healthy(now) {
            return self.api_fast_path.disable_fast_path(now);
        }
        for server in self.api.server_ids() {
            let is_healthy = self.control_plane_health().is_server_healthy(server);
            let lease_fan_out = self.api.lease_watch_delivery_cpu(&self.model.parameters, server);
            let server_state = &mut self.api_fast_path.servers[server.index()];
            // Only the periodic check marks a server as healthy again. Otherwise the time of the recovery would depend
            // on which unrelated events happen to trigger a check.
            if is_periodic {
                server_state.is_healthy = is_healthy;
                server_state.lease_fan_out_cpu = lease_fan_out;
            } else if !is_healthy {
                server_state.is_healthy = false;
            }
        }
        let zone_if_healthy =
            |member| self.control_plane_health().is_etcd_member_healthy(member).then(|| self.etcd.zone_of(member));
        let member_zones = self.etcd.raft.ids().map(zone_if_healthy).collect();
        let connected_members =
            if self.etcd.is_load_balanced() { self.etcd.member_by_api_server.clone() } else { Vec::new() };
        self.api_fast_path.set_etcd_layout(EtcdLayout {
            leader: self.etcd.raft.leader(),
            member_zones,
            connected_members,
        });
    }
}

impl FastPathState {
    /// Initializes the fast path for API requests. It is disabled until the load has been measured for the first time.
    ///
    /// The fast path stays disabled for the whole run in these cases:
    ///
    /// - The user passed `--exact`.
    /// - The user passed `--no-jitter`, which is meant for checking event times by hand.
    /// - The approximations of the fast path could make an objective pass that should fail.
    /// - The delay distributions and timeouts allow a request to fail by chance.
    /// - etcd uses a journal instead of raft.
    pub(crate) fn initialize(&mut self, model: &Model, etcd: &EtcdCluster, clients: &Clients) {
        let parameters = &model.parameters;
        let has_fast_disks = etcd.raft.ids().all(|member| has_short_tail(etcd.wal_volumes.fsync_distribution(member)));
        let cannot_fail_by_chance =
            has_fast_disks && has_short_tailed_delays(parameters) && are_timeouts_long_enough(parameters);
        let needs_exact_metrics = model.objectives.iter().any(objective_needs_full_simulation);
        let is_exact = model.objects.exact || needs_exact_metrics || parameters.network.jitter == 0.0;
        if !is_exact && cannot_fail_by_chance && !etcd.uses_journal_backend() {
            self.disable_fast_path(SimTime::ZERO);
        } else {
            self.disable_fast_path_permanently();
        }
        self.clients.resize_with(clients.external_clients.len(), Default::default);
    }

    /// Tells the fast path that a fault or change from the scenario starts or ends at `at`. If this could affect API
    /// requests, the requests that are in flight at that time are simulated step by step.
    pub(crate) fn expect_plan_step(&mut self, faults: &Faults, clients: &mut Clients, at: SimTime, step: u32) {
        let is_harmless = match &faults.step(step).action {
            Action::Fault(fault) => cannot_affect_requests(&fault.target, &fault.effect),
            Action::Change(change) => affects_only_pods(change),
        };
        if !is_harmless {
            self.register_upcoming_disruption(at);
            clients.sampling.expect_step(at, &faults.step(step).action);
        }
    }

    /// Runs before every event. Returns whether the event may change the health or the routing of the control plane.
    #[inline]
    pub(crate) fn update_before_event(&mut self, now: SimTime, event: &Event) -> bool {
        let may_change = !cannot_change_control_plane(event);
        if may_change {
            self.record_possible_change(now);
        }
        may_change
    }
}

/// Whether an event is known to leave all of these unchanged: the API servers, etcd's members and connections, the load
/// balancer's routing, the VPC and the active faults.
///
/// Such an event may still change client connections, DNS records, free seats, idle cores and the size of the etcd
/// database. That is safe, because the fast path checks these for each request.
#[inline]
fn cannot_change_control_plane(event: &Event) -> bool {
    use Event::*;
    matches!(
        event,
        Request(..)
            | FastPathResponse(_)
            | RequestDeadline(_)
            | ServerDeadline(_)
            | Core(..)
            | ReleaseFinalSeats(..)
            | Connection(..)
            | Kubelet(..)
            | Watches(..)
            | InClusterClient(..)
            | ExternalCommand(..)
            | Candidate(.., CandidateStep::Tries)
            | Etcd(EtcdStep::Heartbeat(..))
            | EtcdStorage(StorageStep::Polled | StorageStep::Compacts)
            | Target(.., TargetStep::CheckBegins | TargetStep::CheckEnds)
            | NodeLifecycle(..)
            | CloudNodeTick(_)
            | PodGcTick(_)
            | Dispatch(..)
            | Evict(_)
            | Work(..)
            | UnscheduledPodObserved(..)
            | Scheduler(..)
            | Churn(_)
            | PodArrives(_)
            | Pod(..)
            | AddressPool(..)
            | ImagePullProgress(..)
            | AutoscalerLease(..)
            | StoreLocks
            | Cpu(_)
            | Traffic(_)
            | StoreFailoverEnds
            | CiRetry(..)
            | ResubmitTracePod(_)
            | TolerationEnds(_)
            | Instance(..)
            | NodeGroup(_)
            | Rebalance(_)
            | Karpenter(_)
            | ClusterAutoscaler(_)
            | Fargate(..)
            | Job(_)
            | Volume(..)
            | Memory(..)
    )
}

/// Whether an objective uses a metric that the fast path could underestimate. The fast path's latencies can be wrong by
/// 1 to 2 ms. This matters only if the objective's threshold is below [`MAX_LATENCY`].
fn objective_needs_full_simulation(objective: &Objective) -> bool {
    let metric = objective.measure.as_str();
    let is_latency = is_api_latency_metric(metric) || metric.starts_with("scheduler.latency.");
    metric.starts_with("limit.") || is_latency && objective.threshold < MAX_LATENCY.as_secs_f64()
}

fn affects_only_pods(change: &Change) -> bool {
    use Change::*;
    matches!(
        change,
        ScaleDeployment { .. }
            | UpdateDeployment { .. }
            | UpdateDaemonSet { .. }
            | ChangeLoad { .. }
            | SetPriority { .. }
    )
}

/// Whether a delay almost never exceeds [`MAX_STEP_DURATION`].
fn has_short_tail(distribution: &Distribution) -> bool {
    distribution.cdf(MAX_STEP_DURATION.as_secs_f64()) >= 1.0 - MAX_SLOW_STEP_FRACTION
}

/// Whether all delays that are drawn per request have short-tailed distributions. The base network latency between a
/// client and the cluster is not checked, because it is drawn only once per run.
fn has_short_tailed_delays(parameters: &Parameters) -> bool {
    let Parameters { api_server: server, connection, .. } = parameters;
    let network =
        [&parameters.network.loopback, &parameters.nlb.added_latency, &parameters.dns.lookup_time, &connection.tls_cpu];
    let cpu = [&server.get_cpu, &server.watch_cpu, &server.create_cpu, &server.update_cpu, &server.patch_cpu];
    network.into_iter().chain(cpu).chain([&parameters.etcd.overhead]).all(has_short_tail)
}

/// Whether all timeouts are long enough that none can expire during a fast-path request. The fast path reuses only
/// latencies of up to [`MAX_LATENCY`].
fn are_timeouts_long_enough(parameters: &Parameters) -> bool {
    let Parameters { kubelet, connection, etcd, .. } = parameters;
    let timeouts = [
        kubelet.heartbeat_timeout,
        kubelet.request_timeout,
        parameters.controllers.request_timeout,
        parameters.leader_election.renew_deadline / 2,
        parameters.api_server.request_timeout,
        parameters.authentication.webhook_timeout,
        connection.dial_timeout / 4, // the dial timeout is divided among the addresses
        connection.tls_timeout,
        etcd.request_timeout,
    ];
    timeouts.into_iter().all(|timeout| timeout >= MIN_TIMEOUT)
        && etcd.election_timeout > etcd.heartbeat_interval + MAX_STEP_DURATION * 2
        && connection.read_idle <= parameters.nlb.idle_timeout
}
