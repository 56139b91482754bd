//! The cluster's traffic state: the values last sent to the traffic simulation, and the probes and readiness gates of
//! the pods that serve requests.

use super::dns_load::DnsLoad;
use super::load_history::{LoadHistory, LoadSample};
use super::proxies::{PodProxy, ProxyContainerKind};
use super::simulations::TrafficKind;
use super::warm_up::Warmth;
use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::{Containers, PodObjectState};
use crate::engine::kubelet::pod_startup::PodStartup;
use crate::engine::metrics::failure_episodes::ServicePodHistory;
use crate::engine::metrics::service_outages::SimulatedRequests;
use crate::engine::node_autoscaling::lease_owner::LeaseOwner;
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::model::Model;
use crate::objects::{LoadBalancerSettings, SyntheticTraffic, WarmUp};
use crate::plan::traffic::{LoadBalancerKind, Probe};
use crate::plan::workload_names::workloads_with_full_name;
use crate::record::FailedCheck;
use sim_kernel::{SimDuration, SimTime, StreamId};
use sim_traffic::{Change, Endpoint, Flow, GroupId, Impairment, Process, Traffic};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

const PROBE_PHASE_STREAM: StreamId = StreamId::new("traffic/probe-phase");

/// The traffic state of a run: the traffic simulation from `sim-traffic`, and the pods that serve its requests. A
/// "server" is an entry of the plan's `traffic.servers`: a workload or Service that receives requests.
#[derive(Clone)]
pub(crate) struct TrafficState {
    pub kind: TrafficKind,
    /// The model whose `traffic` is simulated. Its faults may be out of date.
    pub model: Arc<Model>,
    pub simulation: Traffic,
    pub(super) next_sync_at: SimTime,
    /// The time until which syncs are skipped, unless a source resumes. It is in the past for stated traffic.
    idle_until: SimTime,
    /// The pods that the traffic simulation knows about.
    pub pods: BTreeMap<PodId, ServingPod>,
    /// The starting pods whose request for AWS credentials is in flight. Each pod is stored with its container
    /// generation.
    pub(super) pending_credentials: BTreeSet<(PodId, u32)>,
    /// The node states last reported to the traffic simulation.
    reported_nodes: Vec<Option<sim_traffic::Node>>,
    /// The states of zones, links, DNS and controllers last reported to the traffic simulation. The order is fixed, so
    /// that changes can be found by position.
    reported_infrastructure: Vec<Change>,
    /// For each workload, its index in the plan's `traffic.servers`, or `None` if the workload receives no requests.
    server_by_workload: Vec<Option<usize>>,
    /// For each entry of `traffic.servers`, the entries whose pods handle its requests. A workload lists only itself. A
    /// Service that selects several workloads lists those workloads.
    pub backends: Vec<Vec<usize>>,
    /// For each entry of `traffic.servers`, the entries that clients call to reach its pods. This is the inverse of
    /// `backends`.
    pub(super) frontends: Vec<Vec<usize>>,
    /// The entries of `traffic.load_balancers` that use only some zones, by index.
    pub balancers_with_limited_zones: Vec<(usize, LoadBalancerSettings)>,
    /// The kind of each AWS load balancer, indexed by `BalancerId`.
    pub(super) balancer_kinds: Vec<LoadBalancerKind>,
    /// The gateway or sidecar proxy in the pods of each entry of `traffic.servers`.
    pub(super) proxies: Vec<Option<PodProxy>>,
    /// Whether nodes with Ready=Unknown stay registered as instance targets of load balancers.
    pub(super) keeps_unknown_nodes_as_targets: bool,
    /// Whether any pod may have `is_kept_by_fail_open`.
    pub(super) has_fail_open_targets: bool,
    /// Whether the subnets have too few free IP addresses for load balancers to scale.
    pub(super) lacks_subnet_addresses: bool,
    pub dns_load: DnsLoad,
    /// The time of the last change to a serving pod or a load balancer target.
    pub last_change_at: SimTime,
    /// For each entry of `traffic.servers`, the timeline event that caused its latest pod exit.
    pub(super) last_pod_exit_causes: Vec<Cause>,
    pub pod_history: ServicePodHistory,
    /// For each target group, the periods without a healthy target. An unfinished period ends at `SimTime::MAX`.
    periods_without_target: Vec<Vec<Range<SimTime>>>,
    /// The Deployment of the AWS Load Balancer Controller, if the plan has it.
    pub(super) lb_controller: Option<WorkloadId>,
    /// The node on which the AWS Load Balancer Controller's leader is assumed to run, and the time at which the leader
    /// last renewed its Lease. Used only if the election is not simulated.
    pub(super) assumed_lb_leader: Option<(NodeId, SimTime)>,
    /// The load on each entry of `traffic.servers` whose HPA follows it.
    load_histories: BTreeMap<usize, LoadHistory>,
    /// The warm-up of each entry of `traffic.servers` that has one.
    warm_ups: BTreeMap<usize, WarmUp>,
}

/// A pod that the traffic simulation knows about.
#[derive(Clone, Debug)]
pub(crate) struct ServingPod {
    pub server_index: usize,
    pub node: NodeId,
    pub process: Process,
    pub endpoint: Endpoint,
    pub(super) readiness_gate: ReadinessGate,
    /// Whether the pod stays a load balancer target although it is not ready, because its Service has no ready
    /// endpoint.
    pub(super) is_kept_by_fail_open: bool,
    /// Whether the pod's proxy gets no endpoint updates.
    pub(super) endpoints_frozen: bool,
    pub(super) readiness_prober: Prober,
    pub(super) liveness_prober: Prober,
    /// The probe that timed out behind the pod's requests, until the pod is Ready again.
    pub ejected_by: Option<FailedCheck>,
    warmth: Warmth,
    /// The slowdown of a warm-up and the errors of faults, as last reported.
    impairment: Impairment,
    /// The pod's count of accepted requests at its last sample for the load history.
    sampled_requests: u64,
}

/// A pod's readiness gate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReadinessGate {
    /// The containers are not ready yet.
    Closed,
    /// The load balancer controller will next poll the target's health at this time.
    NextPollAt(SimTime),
    /// The gate has opened, or the pod has none.
    Open,
}

/// A kubelet's worker for one probe of one pod.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Prober {
    next_probe_at: SimTime,
    consecutive_failures: u32,
}

impl TrafficState {
    /// Creates the state without any pods.
    pub(super) fn new(kind: TrafficKind, model: Arc<Model>, simulation: Traffic) -> Self {
        let mut backends = model.service_members();
        let mut frontends = vec![Vec::new(); model.traffic.servers.len()];
        for (server, members) in backends.iter_mut().enumerate() {
            if members.is_empty() {
                members.push(server);
            }
            if model.traffic.is_addressed(server) {
                for backend in members {
                    frontends[*backend].push(server);
                }
            }
        }
        let mut server_by_workload = vec![None; model.deployments.len()];
        for (index, server) in model.traffic.servers.iter().enumerate() {
            server_by_workload[server.deployment] = Some(index);
        }
        let load_histories = match kind {
            TrafficKind::Stated => new_load_histories(&model, &server_by_workload),
            TrafficKind::Synthetic => BTreeMap::new(),
        };
        let balancers = model.traffic.load_balancers.iter().enumerate();
        let limited = balancers.filter_map(|(index, it)| Some((index, model.limited_zones_of(it)?.clone())));
        TrafficState {
            kind,
            simulation,
            next_sync_at: SimTime::ZERO,
            idle_until: SimTime::ZERO,
            pods: BTreeMap::new(),
            pending_credentials: BTreeSet::new(),
            reported_nodes: Vec::new(),
            reported_infrastructure: Vec::new(),
            server_by_workload,
            backends,
            frontends,
            balancers_with_limited_zones: limited.collect(),
            balancer_kinds: model.traffic.distinct_load_balancers().map(|balancer| balancer.kind).collect(),
            proxies: PodProxy::of_all_servers(&model),
            keeps_unknown_nodes_as_targets: false,
            has_fail_open_targets: false,
            lacks_subnet_addresses: false,
            dns_load: DnsLoad::default(),
            last_change_at: SimTime::ZERO,
            last_pod_exit_causes: vec![None; model.traffic.servers.len()],
            pod_history: ServicePodHistory::new(model.traffic.servers.len()),
            periods_without_target: vec![Vec::new(); model.traffic.load_balancers.len()],
            lb_controller: LeaseOwner::LoadBalancerController.workload(&model),
            assumed_lb_leader: None,
            load_histories,
            warm_ups: warm_ups_by_server(&model),
            model,
        }
    }

    pub fn longest_sync_period(&self) -> SimDuration {
        let period = self.model.parameters.server.sync_period;
        if self.kind == TrafficKind::Stated { period } else { period.max(SyntheticTraffic::SYNC_PERIOD) }
    }

    /// Sets the time of the next sync. Synthetic requests need the usual period only while faults can make probes fail,
    /// and an earlier sync only to poll a readiness gate.
    pub(super) fn plan_next_sync(&mut self, now: SimTime, can_probes_fail: bool) {
        let earliest = now + self.model.parameters.server.sync_period;
        let latest = if can_probes_fail { earliest } else { now + self.longest_sync_period() };
        let polls = self.pods.values().filter_map(|entry| match entry.readiness_gate {
            ReadinessGate::NextPollAt(due) if due > now => Some(due.max(earliest)),
            _ => None,
        });
        self.next_sync_at = if latest > earliest { polls.fold(latest, SimTime::min) } else { earliest };
        let is_settled = |pod: &ServingPod| {
            !matches!(pod.readiness_gate, ReadinessGate::NextPollAt(_))
                && pod.readiness_prober.last_probe_passed()
                && pod.liveness_prober.last_probe_passed()
                && !matches!(pod.warmth, Warmth::Warming(_))
        };
        let is_idle = self.simulation.is_idle() && self.pods.values().all(is_settled);
        self.idle_until = if is_idle { now + SyntheticTraffic::IDLE_SYNC_PERIOD } else { now };
    }

    /// Postpones the sync that is due if nothing has happened since the last one. Returns whether it did.
    pub(super) fn skip_idle_sync(&mut self, now: SimTime, has_pod_faults: bool) -> bool {
        let is_idle = now < self.idle_until && !has_pod_faults && self.simulation.is_idle();
        if is_idle {
            self.next_sync_at = now + self.longest_sync_period();
        }
        is_idle
    }

    /// Records which target groups have no healthy target. The change may have happened at any time since the previous
    /// sync, so a period is extended to both syncs.
    pub(super) fn record_target_health(&mut self, now: SimTime) {
        let previous_sync = SimTime::from_nanos(now.as_nanos().saturating_sub(self.longest_sync_period().as_nanos()));
        self.simulation.at(now);
        for (group, periods) in (0..).map(GroupId).zip(&mut self.periods_without_target) {
            let has_target = self.simulation.targets(group).any(|(_, is_healthy)| is_healthy);
            match periods.last_mut().filter(|period| period.end == SimTime::MAX) {
                Some(current) if has_target => current.end = now,
                None if !has_target => periods.push(previous_sync..SimTime::MAX),
                _ => {}
            }
        }
    }

    /// Returns the requests of a finished run, whose final counts are `flows`.
    pub fn finished_requests<'a>(&'a self, flows: &'a [Flow]) -> SimulatedRequests<'a> {
        let is_synthetic = self.kind == TrafficKind::Synthetic;
        let with_waits = self.simulation.with_waits_as_failures(flows);
        SimulatedRequests {
            model: &self.model,
            is_synthetic,
            flows,
            with_waits,
            without_target: &self.periods_without_target,
        }
    }

    /// Returns a workload's index in the plan's `traffic.servers`, or `None` if the workload receives no requests.
    pub(super) fn server_index_of(&self, workload: WorkloadId) -> Option<usize> {
        self.server_by_workload.get(workload.index()).copied().flatten()
    }

    /// Returns an empty list with capacity for the states that [`Self::report_infrastructure`] takes.
    pub(super) fn new_infrastructure_list(&self) -> Vec<Change> {
        Vec::with_capacity(self.reported_infrastructure.len())
    }

    /// Reports each of `states` to the traffic simulation if it has changed since the previous call.
    pub(super) fn report_infrastructure(&mut self, now: SimTime, states: Vec<Change>) {
        for (index, state) in states.iter().enumerate() {
            if self.reported_infrastructure.get(index) != Some(state) {
                self.simulation.change(now, state.clone());
            }
        }
        self.reported_infrastructure = states;
    }

    /// Reports a node's state to the traffic simulation if the state has changed. Returns the previous state.
    pub(super) fn report_node(
        &mut self,
        now: SimTime,
        node: NodeId,
        state: sim_traffic::Node,
    ) -> Option<sim_traffic::Node> {
        if self.reported_nodes.len() <= node.index() {
            self.reported_nodes.resize(node.index() + 1, None);
        }
        let before = self.reported_nodes[node.index()].replace(state);
        if before != Some(state) {
            self.simulation.change(now, Change::Node(sim_traffic::NodeId(node.0), state));
        }
        before
    }

    /// Reports a pod's process state to the traffic simulation if the state has changed.
    pub(super) fn set_process_state(&mut self, now: SimTime, pod: PodId, process: Process) {
        if let Some(entry) = self.pods.get_mut(&pod).filter(|entry| entry.process != process) {
            entry.process = process;
            self.last_change_at = now;
            self.simulation.change(now, Change::Process(sim_traffic::PodId(pod.0), process));
            self.remove_if_gone(pod);
        }
    }

    /// Reports a pod's endpoint state to the traffic simulation if the state has changed.
    pub(super) fn set_endpoint_state(&mut self, now: SimTime, pod: PodId, endpoint: Endpoint) {
        if let Some(entry) = self.pods.get_mut(&pod).filter(|entry| entry.endpoint != endpoint) {
            entry.endpoint = endpoint;
            self.simulation.change(now, Change::Endpoint(sim_traffic::PodId(pod.0), endpoint));
            self.remove_if_gone(pod);
        }
    }

    /// Starts the readiness and liveness probes of a pod that begins to serve. Each probe first runs at a random point
    /// in its period.
    pub(super) fn start_probes(&mut self, now: SimTime, pod: PodId, startup: PodStartup<'_>) {
        let entry = self.pods.get_mut(&pod).expect("a pod is added to the traffic simulation before it serves");
        let config = &self.model.traffic.servers[entry.server_index];
        let mut draw = startup.key.draw(PROBE_PHASE_STREAM, startup.pod.entity(), u64::from(startup.pod.generation()));
        entry.readiness_prober = Prober::with_phase(now, config.readiness_probe, draw.uniform());
        entry.liveness_prober =
            Prober::with_phase(now + startup.remaining_liveness_initial_delay(), config.liveness_probe, draw.uniform());
    }

    /// Reports the fraction of a pod's requests that faults make fail.
    pub(super) fn set_error_rate(&mut self, now: SimTime, pod: PodId, errors: f64) {
        if let Some(entry) = self.pods.get_mut(&pod) {
            entry.impairment.errors = errors;
            self.simulation.change(now, Change::PodImpaired(sim_traffic::PodId(pod.0), entry.impairment));
        }
    }

    /// Makes a container that begins to serve cold, if its workload has a warm-up. The pods of the initial state are
    /// warm.
    pub(super) fn start_warm_up(&mut self, now: SimTime, pod: PodId) {
        let id = sim_traffic::PodId(pod.0);
        if now > SimTime::ZERO
            && let Some(entry) = self.pods.get_mut(&pod)
            && let Some(warm_up) = self.warm_ups.get(&entry.server_index)
        {
            entry.warmth = Warmth::Cold { accepted: self.simulation.at(now).pod(id).map_or(0, |load| load.accepted) };
            entry.impairment.slowdown = warm_up.slowdown;
            self.simulation.change(now, Change::PodImpaired(id, entry.impairment));
        }
    }

    /// Lowers the slowdown of the containers that warm up. Returns those that have just got their first request.
    pub(super) fn advance_warm_ups(&mut self, now: SimTime) -> Vec<PodId> {
        let mut begun = Vec::new();
        if self.warm_ups.is_empty() {
            return begun;
        }
        for (&pod, entry) in self.pods.iter_mut().filter(|(_, entry)| entry.warmth != Warmth::Warm) {
            let id = sim_traffic::PodId(pod.0);
            let accepted = self.simulation.at(now).pod(id).map_or(0, |load| load.accepted);
            let slowdown = entry.warmth.advance(now, accepted, self.warm_ups[&entry.server_index]);
            if entry.warmth == Warmth::Warming(now) {
                begun.push(pod);
            }
            if slowdown != std::mem::replace(&mut entry.impairment.slowdown, slowdown) {
                self.simulation.change(now, Change::PodImpaired(id, entry.impairment));
            }
        }
        begun
    }

    /// Adds a sample to each load history. A pod on a failed node reports nothing.
    pub(super) fn sample_loads(&mut self, now: SimTime, cluster: &ClusterState) {
        if self.load_histories.is_empty() {
            return;
        }
        let reader = self.simulation.at(now);
        let mut samples = vec![LoadSample::default(); self.backends.len()];
        for (pod, entry) in &mut self.pods {
            let id = sim_traffic::PodId(pod.0);
            if self.load_histories.contains_key(&entry.server_index)
                && cluster.nodes[entry.node.index()].is_running()
                && let Some((load, [busy_workers, queued])) = reader.pod(id).zip(reader.busy_workers_and_queue(id))
            {
                let sample = &mut samples[entry.server_index];
                sample.accepted += load.accepted.saturating_sub(entry.sampled_requests);
                entry.sampled_requests = load.accepted;
                sample.busy_workers += busy_workers;
                sample.queued += queued;
            }
        }
        for (server, history) in &mut self.load_histories {
            history.record(now, samples[*server]);
        }
    }

    /// Returns the recent load on a workload, if it receives requests and its HPA follows them.
    pub fn load_history_of(&self, workload: WorkloadId) -> Option<&LoadHistory> {
        self.load_histories.get(&self.server_index_of(workload)?)
    }

    pub(super) fn proxy_of_pod(&self, pod: PodId) -> Option<PodProxy> {
        self.proxies[self.pods.get(&pod)?.server_index]
    }

    /// Starts the sidecar of a pod whose containers have started, if it has one.
    pub(super) fn start_sidecar(&mut self, now: SimTime, pod: PodId) {
        if self
            .proxy_of_pod(pod)
            .is_some_and(|proxy| !matches!(proxy.container_kind, ProxyContainerKind::Gateway { .. }))
        {
            self.simulation.set_sidecar(now, sim_traffic::PodId(pod.0), true);
        }
    }

    /// Returns the running pods of a workload that have more than `limit` requests in flight.
    pub(super) fn find_overloaded_pods(
        &mut self,
        now: SimTime,
        cluster: &ClusterState,
        workload: usize,
        limit: u64,
    ) -> Vec<PodId> {
        // The limit is exceeded only during short peaks, which a sample of the requests could miss. Simulate every
        // request instead.
        self.simulation.stop_aggregating(now);
        let reader = self.simulation.at(now);
        let is_running = |pod: &PodId| {
            let state = &cluster.pods[pod.index()];
            (state.deployment.index(), state.object(), state.containers())
                == (workload, PodObjectState::Bound, Containers::Running)
        };
        let is_overloaded =
            |pod: &PodId| reader.pod(sim_traffic::PodId(pod.0)).is_some_and(|load| u64::from(load.in_flight) > limit);
        self.pods.keys().copied().filter(is_running).filter(is_overloaded).collect()
    }

    fn remove_if_gone(&mut self, pod: PodId) {
        let entry = &self.pods[&pod];
        if (entry.process, entry.endpoint) == (Process::Gone, Endpoint::Absent) {
            self.pods.remove(&pod);
        }
    }
}

/// Creates an empty history for each entry of `traffic.servers` whose HPA has a custom or external metric.
fn new_load_histories(model: &Model, server_by_workload: &[Option<usize>]) -> BTreeMap<usize, LoadHistory> {
    let mut histories = BTreeMap::new();
    for hpa in &model.objects.pod_autoscalers {
        let Some(retention) = hpa.load_metrics().map(|it| it.window + it.delay + it.interval).max() else { continue };
        let servers = workloads_with_full_name(model, &hpa.workload).filter_map(|it| *server_by_workload.get(it)?);
        histories.extend(servers.map(|server| (server, LoadHistory::new(retention))));
    }
    histories
}

fn warm_ups_by_server(model: &Model) -> BTreeMap<usize, WarmUp> {
    let servers = model.traffic.servers.iter().enumerate();
    servers
        .filter_map(|(index, server)| Some((index, model.objects.traffic.servers.get(&server.name)?.warm_up?)))
        .collect()
}

impl ServingPod {
    /// Creates a pod that has an IP address but does not serve requests yet.
    pub(super) fn new(server: usize, node: NodeId, gate: ReadinessGate) -> Self {
        ServingPod {
            server_index: server,
            node,
            process: Process::Down,
            endpoint: Endpoint::Absent,
            readiness_gate: gate,
            is_kept_by_fail_open: false,
            endpoints_frozen: false,
            readiness_prober: Prober::default(),
            liveness_prober: Prober::default(),
            ejected_by: None,
            warmth: Warmth::Warm,
            impairment: Impairment::NONE,
            sampled_requests: 0,
        }
    }
}

impl Prober {
    /// Creates a probe worker whose first probe runs after `phase` times the probe's period. `phase` is between 0
    /// and 1.
    pub fn with_phase(now: SimTime, probe: Option<Probe>, phase: f64) -> Self {
        Prober { next_probe_at: probe.map_or(now, |probe| now + probe.period.scaled(phase)), consecutive_failures: 0 }
    }

    /// Runs the probe if it is due. `response_time` returns the pod's response time, or `None` if the pod does not
    /// respond. Returns whether the probe has just reached its failure threshold or has just recovered.
    pub fn run_if_due(
        &mut self,
        now: SimTime,
        probe: Option<Probe>,
        response_time: impl FnOnce() -> Option<SimDuration>,
    ) -> bool {
        let Some(config) = probe else { return false };
        if now < self.next_probe_at {
            return false;
        }
        let before = self.is_failing(probe);
        self.next_probe_at = (self.next_probe_at + config.period).max(now);
        self.consecutive_failures =
            if response_time().is_some_and(|time| time <= config.timeout) { 0 } else { self.consecutive_failures + 1 };
        before != self.is_failing(probe)
    }

    /// Returns whether the last probe passed, and the next is not due.
    pub fn is_resting(&self, now: SimTime, probe: Option<Probe>) -> bool {
        probe.is_none() || self.last_probe_passed() && self.next_probe_at > now
    }

    /// Returns whether the last probe passed.
    pub fn last_probe_passed(&self) -> bool {
        self.consecutive_failures == 0
    }

    /// Skips all probes that are due by `now`, treating them as successful.
    pub fn skip_probes_until(&mut self, now: SimTime, probe: Option<Probe>) {
        if let Some(config) = probe
            && self.next_probe_at <= now
        {
            let periods = (now - self.next_probe_at).as_nanos().checked_div(config.period.as_nanos()).unwrap_or(0);
            self.next_probe_at += config.period * (periods + 1);
        }
    }

    /// Returns whether the probe has reached its failure threshold.
    pub fn is_failing(&self, probe: Option<Probe>) -> bool {
        probe.is_some_and(|probe| self.consecutive_failures >= probe.failures)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn probe_fails_at_its_threshold_and_recovers_after_one_success() {
        let seconds = SimDuration::from_secs;
        let probe = Some(Probe { period: seconds(10), timeout: seconds(1), failures: 3 });
        let mut prober = Prober::with_phase(SimTime::ZERO, probe, 0.5);
        let wait = |at| Some(seconds(if at < 40 { 2 } else { 0 }));
        let changes: Vec<u64> =
            (0..60).filter(|at| prober.run_if_due(SimTime::ZERO + seconds(*at), probe, || wait(*at))).collect();
        assert_eq!(changes, [25, 45]);
    }
}
