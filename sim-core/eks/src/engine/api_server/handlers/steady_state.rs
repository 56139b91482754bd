//! Whether the control plane is so healthy and lightly loaded that a routine request can only succeed, and quickly.
//!
//! The default is no. An event that [`leaves_control_plane_alone`] does not list forces a new check, and a fault that
//! [`acts_through_state`] does not list closes the fast path while it is active. The fast path itself is in
//! `resampling.rs`.

use crate::api_op::Level;
use crate::collection::is_api_latency;
use crate::engine::api_server::fast_path::EtcdLayout;
use crate::engine::api_server::server::LinkState;
use crate::engine::event::steps::{CandidateStep, EtcdStep, StorageStep, TargetStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::state::ActiveFault;
use crate::engine::network::dns::Addresses;
use crate::engine::network::zones::Origin;
use crate::engine::world::World;
use crate::fault::{Action, Effect, Target};
use crate::ids::{ApiServerId, MemberId};
use crate::objects::steady_state::{
    LATENCY_MAX, SEATS_FREE_MIN, SEATS_USED_MAX, SLOW_STEPS_MAX, STEP_MAX, TIMEOUT_MIN, UTILIZATION_MAX,
};
use crate::parameters::Parameters;
use crate::plan::Change;
use sim_kernel::{Law, SimTime};
use sim_study::Objective;

impl World {
    /// Closes the fast path at time zero, until the load has been measured.
    ///
    /// It stays closed with `--exact`, with `--no-jitter` (whose times are meant to be checked by hand), with an
    /// objective that samples could meet falsely, and with parameters under which a request may fail by chance.
    pub(crate) fn steady_state_begins(&mut self) {
        let parameters = &self.model.parameters;
        let has_fast_disks = self.etcd.raft.ids().all(|member| is_short(self.etcd.volumes.law(member)));
        let can_only_succeed = has_fast_disks && has_short_steps(parameters) && has_long_timeouts(parameters);
        let needs_exact_metrics = self.model.objectives.iter().any(could_be_met_falsely);
        let is_exact = self.model.objects.exact || needs_exact_metrics || parameters.network.jitter == 0.0;
        match !is_exact && can_only_succeed && !self.etcd.has_journal() {
            true => self.steady_state.close(SimTime::ZERO),
            false => self.steady_state.close_forever(),
        }
        self.steady_state.clients.resize_with(self.clients.externals.len(), Default::default);
    }

    /// Registers the start or end of a plan step at `at`, so that requests in flight then take the plain path if it
    /// could affect them.
    pub(crate) fn expect_step(&mut self, at: SimTime, step: u32) {
        let is_harmless = match &self.faults.step(step).action {
            Action::Fault(fault) => spares_requests(&fault.target, &fault.effect),
            Action::Change(change) => only_changes_pods(change),
        };
        if !is_harmless {
            self.steady_state.expect_change(at);
        }
    }

    /// Runs before every event. Returns whether the event may change the control plane.
    #[inline]
    pub(crate) fn before_event(&mut self, now: SimTime, event: &Event) -> bool {
        let may_change = !leaves_control_plane_alone(event);
        if may_change {
            self.steady_state.note_change(now);
        }
        may_change
    }

    /// Runs after every event. An event that changed nothing leaves no trace here, so eliding it does not change the
    /// results.
    #[inline]
    pub(crate) fn after_event(&mut self, now: SimTime, may_have_changed: bool, calendar: &mut Calendar) {
        if self.steady_state.skips_tries
            && (self.steady_state.is_closed(now) || may_have_changed && !self.may_go_on_skipping(now))
        {
            self.stop_skipping_tries(now, calendar);
        }
    }

    /// Whether any request may take the fast path now.
    #[inline]
    pub(crate) fn is_steady(&mut self, now: SimTime) -> bool {
        if !self.steady_state.is_closed(now) && self.steady_state.is_check_due(now) {
            self.check_steady_state(now);
        }
        !self.steady_state.is_closed(now)
    }

    #[cold]
    fn check_steady_state(&mut self, now: SimTime) {
        self.steady_state.begin_check(now);
        self.steady_state.servers.resize_with(self.api.servers.len(), Default::default);
        let is_periodic = self.steady_state.is_load_outdated(now);
        let is_light = !is_periodic || self.measure_load(now);
        if !is_light || !self.is_control_plane_healthy(now) {
            return self.steady_state.close(now);
        }
        for server in self.server_ids() {
            let (is_healthy, lease_fan_out) = (self.is_server_healthy(server), self.lease_fan_out(server));
            let server_state = &mut self.steady_state.servers[server.index()];
            // Only a periodic check detects a recovery, so that its time does not depend on which events come in
            // between.
            server_state.is_healthy &= is_healthy;
            if is_periodic {
                (server_state.is_healthy, server_state.lease_fan_out) = (is_healthy, lease_fan_out);
            }
        }
        let zone = |member| self.is_member_healthy(member).then(|| self.etcd.zone_of(member));
        let members = self.etcd.raft.ids().map(zone).collect();
        let routes = if self.etcd.is_load_balanced() { self.etcd.routes.clone() } else { Vec::new() };
        self.steady_state.set_etcd(EtcdLayout { leader: self.etcd.raft.leader(), members, routes });
    }

    /// Measures the load since the last measurement, including that of the fast path. Returns whether it is light.
    fn measure_load(&mut self, now: SimTime) -> bool {
        let state = &mut self.steady_state;
        let seconds = now.saturating_since(std::mem::replace(&mut state.measured_at, now)).as_secs_f64();
        let mut is_light = true;
        for (server, server_state) in self.api.servers.iter().zip(&mut state.servers) {
            let cpu = server.cores.busy_time();
            let used = cpu.as_secs_f64() - std::mem::replace(&mut server_state.cpu, cpu).as_secs_f64();
            is_light &= used <= UTILIZATION_MAX * seconds * server.cores.count() as f64;
            for level in Level::ALL {
                let (seats, demand) = (server.flow_control.seats(level), server.flow_control.seats_wanted(level));
                let used = demand - std::mem::replace(&mut server_state.seats[level.index()], demand);
                server_state.is_busy[level.index()] = used > SEATS_USED_MAX * seconds * seats as f64;
            }
        }
        state.etcd_cpu.resize(self.etcd.raft.ids().count(), 0.0);
        for ((cpu, cores), before) in self.etcd.machines.wanted().zip(&mut state.etcd_cpu) {
            is_light &= cpu - std::mem::replace(before, cpu) <= UTILIZATION_MAX * seconds * cores;
        }
        is_light
    }

    /// Whether no fault or etcd problem affects all API servers.
    pub(crate) fn is_control_plane_healthy(&self, now: SimTime) -> bool {
        self.faults.active().all(acts_through_state)
            && self.etcd.repairing.is_none()
            && self.etcd.raft.is_settled(now + STEP_MAX)
    }

    /// Whether an API server is ready, and every etcd member that it may call answers.
    pub(crate) fn is_server_healthy(&self, id: ApiServerId) -> bool {
        let server = &self.api.servers[id.index()];
        let state = |member: MemberId| server.links[member.index()].state;
        let is_called = |member: &MemberId| self.etcd.has_link(id, *member) && state(*member) != LinkState::Broken;
        let mut called = self.etcd.raft.ids().filter(is_called).peekable();
        server.is_ready()
            && !server.is_silent()
            && server.watch_cache.is_filled()
            && called.peek().is_some()
            && called.all(|member| {
                state(member) == LinkState::Ready
                    && self.is_member_healthy(member)
                    && self.zones.reaches(server.zone, self.etcd.zone_of(member))
            })
    }

    fn is_member_healthy(&self, member: MemberId) -> bool {
        self.etcd.raft.serves(member) && self.etcd.raft.is_in_step(member)
    }

    /// Whether a request of a level would get a seat and a core of a healthy API server at once.
    #[inline]
    pub(crate) fn serves_at_once(&self, id: ApiServerId, level: Level) -> bool {
        let server = &self.api.servers[id.index()];
        let server_state = self.steady_state.servers.get(id.index());
        server_state.is_some_and(|server_state| server_state.is_healthy && !server_state.is_busy[level.index()])
            && server.flow_control.has_free_seats(level, SEATS_FREE_MIN)
            && server.cores.has_idle_core()
    }

    /// Returns the API servers that a dial to these addresses may reach, or an empty list if any such dial could fail.
    pub(crate) fn servers_behind(&self, origin: Origin, addresses: Addresses) -> Vec<ApiServerId> {
        let mut servers = Vec::new();
        for address in addresses.iter() {
            let targets = self.network_view().targets(address);
            let is_reached = |server: &ApiServerId| self.network_view().is_path_up(origin, address, *server);
            if !self.vpc.admits(origin.site, address) || targets.is_empty() || !targets.iter().all(is_reached) {
                return Vec::new();
            }
            servers.extend(targets);
        }
        servers
    }
}

/// Whether an event changes none of these: API servers, etcd's members and links, the routes of the load balancer, the VPC,
/// the active faults. Connections, DNS answers, seats, cores and the size of etcd are examined for each request.
#[inline]
fn leaves_control_plane_alone(event: &Event) -> bool {
    use Event::*;
    matches!(
        event,
        Request(..)
            | Resampled(_)
            | RequestDeadline(_)
            | ServerDeadline(_)
            | Core(..)
            | LastSeats(..)
            | Connection(..)
            | Kubelet(..)
            | Watches(..)
            | Workload(..)
            | External(..)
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
            | SchedulerHears(..)
            | Scheduler(..)
            | Churn(_)
            | PodArrives(_)
            | Pod(..)
            | AddressPool(..)
            | Images(..)
            | AutoscalerLease
            | Cpu(_)
            | Traffic(_)
            | CiRetry(..)
            | SubmitAgain(_)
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

/// Whether a fault is known to affect API requests either not at all, or only through state that is checked: stopped
/// processes, blocked paths and unresponsive connections.
fn acts_through_state(fault: &ActiveFault) -> bool {
    use Effect::*;
    let is_checked = match fault.target {
        Target::Zone(_) => {
            matches!(fault.effect, Stop | Partition | PartitionFromZones | ShiftEndpoint | ShiftCluster | OutOfService)
        }
        Target::ApiServer(_) | Target::EtcdMembers(_) | Target::NatGateways(_) | Target::Interfaces(_) => {
            fault.effect == Stop
        }
        Target::Nodes(_) | Target::Kubelets(_) => {
            matches!(fault.effect, Stop | Restart | Terminate { .. } | Reclaim | Partition)
        }
        _ => false,
    };
    is_checked || spares_requests(&fault.target, &fault.effect)
}

/// Whether a fault is known to neither fail nor delay an API request.
fn spares_requests(target: &Target, effect: &Effect) -> bool {
    match (target, effect) {
        (_, Effect::RevokeCredentials { .. }) => false,
        (_, Effect::ImpairBorder { latency, loss }) => latency.as_constant() == Some(0.0) && *loss == 0.0,
        (Target::Pods(_) | Target::Volumes(_) | Target::Workload(_) | Target::Dependency(_), _)
        | (Target::ClusterDns | Target::LoadBalancerController | Target::HealthChecks, _)
        | (Target::Launches(_) | Target::VcpuQuota { .. } | Target::Registries | Target::Ebs(_), _) => true,
        _ => false,
    }
}

/// Whether an objective is about a metric that the fast path estimates, and so may understate. The error of a latency is a
/// millisecond or two, which does not matter against the longest latency of a sample.
fn could_be_met_falsely(objective: &Objective) -> bool {
    let metric = objective.measure.as_str();
    let is_latency = is_api_latency(metric) || metric.starts_with("scheduler.latency.");
    metric.starts_with("limit.") || is_latency && objective.threshold < LATENCY_MAX.as_secs_f64()
}

fn only_changes_pods(change: &Change) -> bool {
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

fn is_short(step: &Law) -> bool {
    step.cdf(STEP_MAX.as_secs_f64()) >= 1.0 - SLOW_STEPS_MAX
}

/// Whether no step that is drawn for each request has a long tail. The distance of a client is drawn once for a run.
fn has_short_steps(parameters: &Parameters) -> bool {
    let Parameters { api_server: server, connection, .. } = parameters;
    let network =
        [&parameters.network.loopback, &parameters.nlb.added_latency, &parameters.dns.lookup_time, &connection.tls_cpu];
    let cpu = [&server.get_cpu, &server.watch_cpu, &server.create_cpu, &server.update_cpu, &server.patch_cpu];
    network.into_iter().chain(cpu).chain([&parameters.etcd.overhead]).all(is_short)
}

/// Whether no timeout can end a request that is as quick as a sample must be.
fn has_long_timeouts(parameters: &Parameters) -> bool {
    let Parameters { kubelet, connection, etcd, .. } = parameters;
    let timeouts = [
        kubelet.heartbeat_timeout,
        kubelet.request_timeout,
        parameters.controllers.request_timeout,
        parameters.leader_election.renew_deadline / 2,
        parameters.api_server.request_timeout,
        parameters.authentication.webhook_timeout,
        connection.dial_timeout / 4, // it is divided among the addresses
        connection.tls_timeout,
        etcd.request_timeout,
    ];
    timeouts.into_iter().all(|timeout| timeout >= TIMEOUT_MIN)
        && etcd.election_timeout > etcd.heartbeat_interval + STEP_MAX * 2
        && connection.read_idle <= parameters.nlb.idle_timeout
}
