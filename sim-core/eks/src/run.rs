//! One run of a plan. A run can be advanced in time, cloned, and finished to produce a `Record`.

mod baseline;
mod blocked_changes;
mod capacity_metrics;
pub(crate) mod effort;
mod extension;
mod hung_requests;
pub(crate) mod object_counts;
pub(crate) mod placement;
mod service_calls;
pub(crate) mod settling;
mod shared_start;
mod splitting;
mod whole_day;

use crate::api_op::Level;
use crate::cause::Cause;
use crate::control_plane_placement::Placement;
use crate::engine::api_server::fleet::RollingUpdateReason;
use crate::engine::api_server::memory::watch_cache_memory;
use crate::engine::api_server::state::ApiLayer;
use crate::engine::clients::state::Clients;
use crate::engine::controllers::state::client_qps_and_burst;
use crate::engine::dependencies::state::dependency_results;
use crate::engine::ec2::state::Ec2;
use crate::engine::etcd::state::EtcdCluster;
use crate::engine::event::Calendar;
use crate::engine::metrics::bottlenecks::{Resource, ResourceDemand};
use crate::engine::metrics::costs::RunCost;
use crate::engine::metrics::cpu::cpu_results;
use crate::engine::metrics::handlers::workload_usage::{WorkloadUsage, collect_workload_usage};
use crate::engine::metrics::last_available_pod::last_available_pods_by_metric;
use crate::engine::metrics::requests::RequestMeasurements;
use crate::engine::metrics::traffic;
use crate::engine::metrics::traffic::TrafficResults;
use crate::engine::settings::parameters_for_api_server;
use crate::engine::world::World;
use crate::ids::{Component, Controller};
use crate::measures::{build_metric, count_metric, duration_metric};
use crate::model::Model;
use crate::parameters::Parameters;
use crate::plan::{Change, Network, Plan, ZoneId};
use crate::quantity::BYTES_PER_GB;
use crate::record::{
    Balance, CreationRecord, DetailedRecord, Details, EventKind, LastPod, Path, PlacementRecord, Record,
};
use baseline::{PodSnapshot, baseline_snapshot_time_of};
pub use effort::{Effort, retried_attempts};
pub use placement::{instance_zones, instances, nodes_hit_by, primary_zones, serving_pods};
pub use settling::settled_sizes;
use sim_kernel::{Digest, LivelockError, RunKey, SimDuration, SimTime, Simulation, StreamId};
use sim_study::{Case, Metric, ReplicableModel, Series, Unit};
use sim_traffic::Flow;
use splitting::RunSplitter;
use std::collections::BTreeMap;
use std::sync::Arc;

const SIMULTANEOUS_EVENT_ORDER_STREAM: StreamId = StreamId::new("run/ties");
/// The approximate number of events that are saved when an API request takes the steady-state fast path. The fast path
/// computes the result of a request without simulating each step.
const EVENTS_SKIPPED_PER_FAST_PATH_REQUEST: u64 = 8;

/// A run in progress. A clone produces exactly the same future events as the original.
#[derive(Clone)]
pub struct Run {
    simulation: Simulation<World>,
    replication: u32,
    placement: Placement,
    case: Case,
    /// The time at which to take the `baseline` snapshot, just before the first fault. `None` if the snapshot has
    /// already been taken or is not needed.
    baseline_snapshot_time: Option<SimTime>,
    baseline: Option<PodSnapshot>,
    splitter: Option<RunSplitter>,
    /// The simulated requests of a past that another run has counted.
    shared_requests: u64,
}

/// Performance counters of a run, for simulator developers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PerformanceCounters {
    /// Events handled.
    pub events: u64,
    /// The peak number of pending events.
    pub pending_peak: usize,
    /// The peak number of API requests in flight.
    pub requests_peak: usize,
}

impl ReplicableModel for Run {
    type Plan = Arc<Plan>;
    type Change = Change;
    type Record = Record;

    fn start(plan: &Arc<Plan>, seed: u64, replication: u32) -> Self {
        Run::of_model(&Arc::new(Model::from(Plan::clone(plan))), seed, replication)
    }

    fn run_until(&mut self, until: SimTime) -> Result<(), LivelockError> {
        loop {
            // Pause the simulation to take the baseline snapshot, and for each stage of run splitting.
            let stops = [self.baseline_snapshot_time, self.splitter.as_ref().and_then(RunSplitter::next_advance_time)];
            let Some(at) = stops.into_iter().flatten().min().filter(|at| *at <= until) else { break };
            self.simulation.run_until(at)?;
            if self.baseline_snapshot_time.take_if(|due| *due == at).is_some() {
                self.baseline = Some(PodSnapshot::capture(&self.simulation.model, at));
            } else if let Some(splitter) = &mut self.splitter {
                splitter.advance(&mut self.simulation)?;
            }
        }
        self.simulation.run_until(until)
    }

    fn branch(&mut self, k: u32) {
        let now = self.simulation.now();
        let world = &mut self.simulation.model;
        world.key = world.key.branch(k);
        for kind in world.traffic.kinds() {
            world.traffic[kind].simulation.rekey(now, world.key);
        }
    }

    fn apply(&mut self, change: &Change) {
        let now = self.simulation.now();
        self.splitter.iter_mut().for_each(RunSplitter::on_change_applied);
        self.simulation.act(|world, calendar| world.apply_unplanned_change(now, change, calendar));
    }

    /// Returns the fraction of the API servers and etcd members that are down.
    fn level(&self) -> f64 {
        let world = &self.simulation.model;
        let servers = world.api.servers.iter().map(|server| server.is_up());
        let parts: Vec<bool> =
            servers.chain(world.etcd.raft.ids().map(|member| world.etcd.raft.is_up(member))).collect();
        parts.iter().filter(|up| !**up).count() as f64 / parts.len() as f64
    }

    fn end(plan: &Arc<Plan>) -> SimTime {
        plan.end()
    }

    fn round(plan: &Arc<Plan>) -> u32 {
        Run::round_of(plan)
    }

    fn finish(self) -> Record {
        self.finish_detailed().record
    }
}

/// A run that starts from a [`Model`] instead of a [`Plan`], and that finishes with a [`DetailedRecord`].
#[derive(Clone)]
pub struct ModelRun(Run);

impl ReplicableModel for ModelRun {
    type Plan = Arc<Model>;
    type Change = Change;
    type Record = DetailedRecord;

    fn start(model: &Arc<Model>, seed: u64, replication: u32) -> Self {
        ModelRun(Run::of_model(model, seed, replication))
    }

    fn run_until(&mut self, until: SimTime) -> Result<(), LivelockError> {
        self.0.run_until(until)
    }

    fn branch(&mut self, k: u32) {
        self.0.branch(k);
    }

    fn apply(&mut self, change: &Change) {
        self.0.apply(change);
    }

    fn level(&self) -> f64 {
        self.0.level()
    }

    fn end(model: &Arc<Model>) -> SimTime {
        model.end()
    }

    fn round(model: &Arc<Model>) -> u32 {
        Run::round_of(model)
    }

    fn finish(self) -> DetailedRecord {
        self.0.finish_detailed()
    }
}

impl Run {
    /// Returns the number of ways in which the control plane can be placed in zones. A study needs that many
    /// replications to simulate each placement once.
    pub fn round_of(plan: &Plan) -> u32 {
        Placement::all_allowed_by_plan(plan).len() as u32
    }

    /// Starts one replication of a model.
    pub fn of_model(model: &Arc<Model>, seed: u64, replication: u32) -> Run {
        let key = RunKey::new(seed, replication);
        let placement = Placement::of_replication(model, seed, replication);
        let mut calendar = Calendar::new();
        if model.modes.shuffle_ties {
            calendar.shuffle_ties(key.draw(SIMULTANEOUS_EVENT_ORDER_STREAM, 0, 0).next_u64());
        }
        let plan = model_to_simulate(model);
        let mut world = World::new(plan.clone(), &placement, key, &mut calendar);
        world.start_reachability_sampling(replication == 0);
        let mut simulation = Simulation::new(world);
        *simulation.future() = calendar;
        let case = placement.case(&plan);
        let (baseline_snapshot_time, splitter) = (baseline_snapshot_time_of(&plan), RunSplitter::for_model(&plan));
        Run {
            simulation,
            replication,
            placement,
            case,
            baseline_snapshot_time,
            baseline: None,
            splitter,
            shared_requests: 0,
        }
    }

    /// Ends the run and returns its record together with the details that the diagnosis needs.
    pub fn finish_detailed(mut self) -> DetailedRecord {
        let work = self.work();
        Effort::add_run(self.simulated_requests() - self.shared_requests);
        let (now, mut digest) = (self.simulation.now(), self.simulation.digest());
        let extension = capacity_metrics::prepare_extension(&self.simulation);
        self.simulation.act(|world, calendar| world.stop_batching_lease_requests(now, calendar));
        let mut world = self.simulation.model;
        let zone_name = |zone: ZoneId| world.model.zone_name(zone);
        let placement = PlacementRecord {
            api_servers: self.placement.api_servers.iter().map(|zone| zone_name(*zone)).collect(),
            etcd_leader: zone_name(self.placement.etcd_leader),
            controllers: zone_name(self.placement.controllers),
        };
        world.record_hung_requests_as_timed_out(now);
        world.record_ongoing_outages(now);
        let mut metrics = world.metrics.requests.measures();
        metrics.extend(world.metrics.slo.finish_metrics());
        metrics.extend(world.metrics.struck_zone.measures());
        metrics.extend(world.metrics.flow.measures());
        metrics.extend(world.metrics.limits.measures());
        metrics.extend(world.metrics.addresses.measures(world.network.ec2_api.throttled()));
        metrics.extend(world.metrics.images.measures(world.network.registry_rate_limiters.throttled()));
        metrics.extend(world.metrics.coredns.measures());
        metrics.extend(world.metrics.inner.measures());
        metrics.extend(control_plane_metrics(&world.model, &world.api, &world.etcd, &world.clients, &world.ec2, now));
        let mut balances = control_plane_conservation_checks(&world.model, &world.api);
        let roll = world.api.fleet.roll().filter(|roll| roll.reason != RollingUpdateReason::Access);
        let update_start_time = world.vpc.update().map(|(began, _)| began).or(roll.map(|roll| roll.began));
        let (more_metrics, more_series) =
            world.metrics.finish_cluster_metrics(&world.model, &world.cluster, now, update_start_time);
        metrics.extend(more_metrics);
        balances.extend(cluster_conservation_checks(&world));
        let model = Arc::clone(&world.model);
        let mut measured = RequestMeasurements::new(&model, &metrics, now);
        let mut series = world.metrics.requests.finish(&model, now, &mut measured);
        world.metrics.clients.finish(&model, now, &mut measured);
        world.metrics.struck_zone.finish(&mut measured);
        series.push(finish_etcd_database_size_series(&world.model, &mut world.etcd, now));
        series.extend(more_series);
        let mut cost = RunCost::of(&world.bill, world.baseline_usage.as_deref(), &world.model, now);
        if !model.objects.daily_load.rates.is_empty() && model.collection.prices_whole_day() {
            cost.follow_daily_load(whole_day::WholeDay::of(&model).as_ref().and_then(|day| day.lines.as_deref()));
        }
        // Only the simulation of stated traffic is read again.
        let mut flows = Vec::from_iter(world.traffic.stated.as_mut().map(|it| it.simulation.drained_flows(now)));
        flows.extend(world.traffic.synthetic.as_mut().map(|it| it.simulation.take_drained_flows(now)));
        let traffic = world.finish_traffic(now, flows.first(), &mut cost, &mut balances, &mut digest, &mut measured);
        let simulations = std::mem::take(&mut world.traffic);
        let requests: Vec<_> =
            simulations.kinds().zip(&flows).map(|(kind, flows)| simulations[kind].finished_requests(flows)).collect();
        metrics.extend(cost.measures(&world.model));
        let outages = world.metrics.service_outages().results(&world.model, now);
        metrics.extend(outages.totals);
        let dependencies = dependency_results(&world.model, &world.dependencies, now);
        let unschedulable = world.metrics.cluster().oldest_unschedulable_pod_times(&world.cluster.pods);
        let (collector, workloads) = world.metrics.service_graph_and_workloads(&world.cluster, &world.zones);
        let graph = collector.results(
            &world.model,
            (workloads, &unschedulable),
            &dependencies.records,
            &requests,
            &mut measured,
        );
        metrics.extend(graph.totals);
        metrics.extend(world.metrics.pod_counts().cluster_wide_metrics());
        metrics.extend(world.metrics.clients.measures(&world.model));
        if !world.model.cluster.fargate_profiles.is_empty() {
            metrics.extend(world.fargate.launcher().metrics());
        }
        metrics.extend(cost.further_measures(&world.model));
        metrics.extend(world.kubelets.pod_memory().metrics());
        if world.model.weighs_consolidation() {
            let counted_from = SimTime::ZERO + world.model.warm_up;
            metrics.extend(world.karpenter.refused.collect_final_metrics(now, counted_from));
        }
        metrics.extend(world.metrics.cluster_mut().finish_per_workload_metrics(now, &world.cluster.pods));
        metrics.extend(outages.per_service);
        metrics.extend(graph.per_service);
        metrics.extend(world.metrics.pod_counts().replica_metrics(&world.model, &world.cluster.deployments));
        let mut unfinished_wait_metrics = world.correct_metrics_for_unfinished_waits(now, &mut metrics);
        let mut last_pods = last_available_pods_by_metric(&world.model, &world.cluster, &world.metrics, now);
        metrics.extend(traffic.metrics);
        world.cpu.iter_mut().for_each(|cpu| cpu.catch_up_dormant_nodes());
        let (cpu, cpu_metrics) =
            cpu_results(&world.model, &world.cluster, world.cpu.as_deref(), simulations.stated.as_deref());
        metrics.extend(cpu_metrics);
        series.extend(traffic.series);
        series.append(&mut measured.series);
        series.retain(|series| world.model.collection.collects_series(&series.name));
        metrics.extend(dependencies.metrics);
        metrics.extend(self.splitter.iter().flat_map(|splitter| splitter.expected_availability_metrics(&world)));
        metrics.extend(world.capacity_metrics(now));
        unfinished_wait_metrics.extend(capacity_metrics::add_job_completion_time(
            &model,
            &world.cluster.jobs,
            now,
            &mut metrics,
        ));
        let clients = world.metrics.requests.records();
        let (client_reachability, blocked_paths) = (
            world.network_view().external_client_records(&world.metrics.ways, &world.metrics.clients),
            world.network_view().blocked_paths(&world.metrics.ways),
        );
        let network = world.take_network_snapshots(now);
        let creation = world.creation_record();
        let drain_blockers = world.drain_blockers(now);
        world.metrics.record_blocked_daemon_pods(&world.model, &world.cluster, now);
        let events = world.metrics.timeline.details(&world.model);
        let (timeline, dropped_event_count) = std::mem::take(&mut world.metrics.timeline).into_facts();
        let lacked_capacity = timeline.iter().any(|event| event.is(EventKind::GroupNoCapacity));
        let details = Details {
            work,
            latency_distributions: measured.distributions,
            baseline: self.baseline.map(|snapshot| snapshot.to_baseline(&world, &timeline, &events)),
            fitting_groups: if lacked_capacity {
                node_groups_for_last_recovered_pods(&world.model, &last_pods)
            } else {
                BTreeMap::new()
            },
            events,
            unreachable_tolerations: tolerations_of_last_recovered_pods(&world.model, &last_pods),
            pod_waits: world.finish_pod_wait_tracking(now),
            closed_by_nat_gateway: world.metrics.ways.failed_nat_zones_by_blocked_path(&world.model),
            private_clients: world.network_view().private_endpoint_clients(),
            initial_private_clients: std::mem::take(&mut world.metrics.ways.initial_private_clients),
            kubelet_connections: Some(world.connections.count_open_by_endpoint_type("kubelet")),
            gateways: world.model.gateway_indices(),
            calls: service_calls::calls_to_report(&world.model),
            cpu,
            dependencies: dependencies.records,
            requests: world.metrics.api_failure_causes.extend_request_details(traffic.details, &world.model),
            services: outages.affected_services,
            service_downtimes: graph.downtimes,
            service_requests: graph.requests,
            request_losses: graph.request_losses,
            has_fault_without_traffic: graph.has_fault_without_traffic,
            synthetic_failures: (simulations.synthetic.as_deref().zip(requests.last()))
                .map(|(state, it)| {
                    traffic::synthetic_failures(state, it.with_waits.as_deref().unwrap_or(it.flows), now)
                })
                .unwrap_or_default(),
            reduced_redundancy: graph.reduced_redundancy,
            slowest_to_recover: graph.slowest_to_recover,
            drain_blockers,
            unfinished_rollouts: world.cluster.unfinished_rollouts().collect(),
            rejected_releases: world.api.webhooks.rejected_releases().to_vec(),
            leaderless_periods: [Component::ControllerManager, Component::Scheduler]
                .map(|it| world.api.leases[it.index()].vacancies(now))
                .concat(),
            stranded_pods: world.stranded_pods(now),
            clients_without_access: world.network_view().clients_without_access(),
        };
        let record = Record {
            replication: self.replication,
            digest,
            placement,
            case: self.case,
            clients,
            places: client_reachability,
            closed_ways: blocked_paths,
            network,
            timeline,
            facts_dropped: dropped_event_count,
            measures: metrics,
            last_pod: last_pods.remove("workload.recovery"),
            last_pods,
            unfinished: [
                world.metrics.cluster().unfinished_metrics(),
                &unfinished_wait_metrics,
                &traffic.unfinished_metrics,
                &dependencies.unfinished_metrics,
                &outages.unfinished_metrics,
                &graph.unfinished_metrics,
                &measured.unfinished_metrics,
            ]
            .concat(),
            failed_requests: traffic.failed_requests,
            series,
            balances,
            bill: cost.lines,
            creation,
        };
        let mut record = DetailedRecord::new(record, details);
        blocked_changes::add_metrics(&world.model, &mut record, now);
        capacity_metrics::add_pods_without_capacity(&world.model, extension, &mut record);
        record.record.measures.extend(measured.metrics);
        record
    }

    /// Returns the simulation state.
    pub(crate) fn world(&self) -> &World {
        &self.simulation.model
    }

    /// Returns the performance counters so far.
    pub fn costs(&mut self) -> PerformanceCounters {
        PerformanceCounters {
            events: self.simulation.handled(),
            pending_peak: self.simulation.future().peak(),
            requests_peak: self.simulation.model.requests.peak(),
        }
    }

    /// Returns a machine-independent measure of the computation so far: the number of events plus the number of
    /// application request attempts. An attempt takes about as long to simulate as an event.
    ///
    /// The count also includes the events that the engine's fast paths skip, so it hardly depends on whether the fast
    /// paths are enabled. A study with a work limit therefore makes about the same number of runs either way.
    pub fn work(&mut self) -> u64 {
        let [sent, retried, _] = self.sent_retried_and_extrapolated();
        let saved = self.world().api_fast_path.fast_path_request_count * EVENTS_SKIPPED_PER_FAST_PATH_REQUEST;
        self.simulation.handled()
            + saved
            + sent
            + retried
            + self.splitter.as_ref().map_or(0, |splitter| splitter.events_handled_by_copies)
    }

    fn simulated_requests(&mut self) -> u64 {
        let [sent, _, extrapolated] = self.sent_retried_and_extrapolated();
        sent - extrapolated
    }

    /// Returns the numbers of stated requests and calls so far.
    fn sent_retried_and_extrapolated(&mut self) -> [u64; 3] {
        let now = self.simulation.now();
        let Some(traffic) = &mut self.simulation.model.traffic.stated else { return [0; 3] };
        let reader = traffic.simulation.at(now);
        let windows = || reader.flows().iter().flat_map(|flow| &flow.windows);
        [windows().map(|counts| counts.sent).sum(), windows().map(|counts| counts.retries).sum(), reader.aggregated()]
    }

    /// Returns each workload's resource usage since the warm-up, keyed by `namespace/name`. The values are those that a
    /// monitoring system would report. Workloads that neither use CPU nor receive requests are omitted.
    pub fn workload_usage(&mut self) -> BTreeMap<String, WorkloadUsage> {
        let now = self.simulation.now();
        let world = &mut self.simulation.model;
        collect_workload_usage(&world.model, &world.zones, &mut world.traffic, world.cpu.as_deref_mut(), now)
    }

    /// Returns a label that lists the control plane components in the zones affected by faults. The result also holds
    /// the probability that the components are placed that way.
    pub fn case(&self) -> &Case {
        &self.case
    }

    /// Returns the current state of the VPC.
    pub fn network(&self) -> &Network {
        self.simulation.model.vpc.network()
    }

    /// Returns the current network paths. Each blocked path includes the reason why it is blocked.
    pub fn paths(&self) -> Vec<Path> {
        self.simulation.model.paths()
    }

    /// Returns the progress of cluster creation, if the run creates the cluster.
    pub fn creation(&self) -> Option<CreationRecord> {
        self.simulation.model.creation_record()
    }

    /// Returns the numbers of open connections to the public and to the private API endpoint. Only the clients of kind
    /// `class`, such as `kubelet`, are counted.
    pub fn open_connections(&self, class: &str) -> (usize, usize) {
        self.simulation.model.connections.count_open_by_endpoint_type(class)
    }
}

/// Returns the model with the pod limits of its nodes resolved.
fn model_to_simulate(model: &Arc<Model>) -> Arc<Model> {
    model.with_max_pods().map_or_else(|| model.clone(), |plan| Arc::new(model.with_plan(plan)))
}

/// Returns, for each workload in `last_pods`, how long its pods tolerate an unreachable node. `last_pods` maps a metric
/// name to the pod that recovered last.
fn tolerations_of_last_recovered_pods(
    model: &Model,
    last_pods: &BTreeMap<String, LastPod>,
) -> BTreeMap<String, Option<SimDuration>> {
    let workloads = (0..model.deployments.len()).map(|index| (model.workload_full_name(index), index));
    let waited_for = workloads.filter(|(name, _)| last_pods.values().any(|pod| pod.workload == *name));
    waited_for.map(|(name, index)| (name, model.unreachable_toleration(index))).collect()
}

/// Returns, for each workload in `last_pods`, the names of the node groups that can run its pods.
fn node_groups_for_last_recovered_pods(
    model: &Model,
    last_pods: &BTreeMap<String, LastPod>,
) -> BTreeMap<String, Vec<String>> {
    let names =
        |groups: Vec<usize>| groups.iter().map(|group| model.cluster.node_groups[*group].name.clone()).collect();
    let fitting = crate::engine::scheduler::unschedulable::fitting_groups(model).into_iter().enumerate();
    let named = fitting.map(|(workload, groups)| (model.workload_full_name(workload), names(groups)));
    named.filter(|(workload, _)| last_pods.values().any(|pod| pod.workload == *workload)).collect()
}

impl World {
    /// Records the demand on each control plane resource, such as API server CPU. Called once for each point of the
    /// run's time series.
    #[cold]
    pub(crate) fn sample_resource_demand(&mut self, now: SimTime) {
        let mut demands = Vec::with_capacity(64);
        let mut add = |resource, total, per_second| demands.push(ResourceDemand { resource, total, per_second });
        for server in &self.api.servers {
            add(Resource::ApiServerCpu, server.cores.busy_time().as_secs_f64(), server.cores.count() as f64);
            for level in Level::ALL.into_iter().filter(|level| *level != Level::Exempt) {
                let seats = server.flow_control.seats(level) as f64;
                add(Resource::ApiServerSeats, server.flow_control.demand_seat_seconds(level), seats);
            }
        }
        for (total, cores) in self.etcd.cpus.cpu_demand_and_capacity() {
            add(Resource::EtcdCpu, total, cores);
        }
        add(Resource::Scheduler, self.scheduler.queue().busy_time().as_secs_f64(), 1.0);
        let leader_parameters = [Component::Scheduler, Component::ControllerManager]
            .map(|component| leader_tier_parameters(&self.model, &self.api, component));
        for controller in Controller::ALL {
            let resource = match controller {
                Controller::Scheduler => Resource::SchedulerClient,
                Controller::Drain => continue,
                _ => Resource::ControllerClients,
            };
            let parameters = leader_parameters[usize::from(controller != Controller::Scheduler)].as_deref();
            let (rate, _) = client_qps_and_burst(parameters.unwrap_or(&self.model.parameters), controller);
            add(resource, self.controllers.client(controller).queued_total() as f64, rate);
        }
        let cache = watch_cache_memory(&self.model, &self.cluster);
        let running = self.api.servers.iter_mut().filter(|server| server.is_up());
        let used: Vec<_> =
            running.map(|server| (Resource::ApiServerMemory, server.memory.take_peak_utilization(cache))).collect();
        self.metrics.limits.sample(now, &demands, &used, &mut self.metrics.timeline);
    }

    /// Returns the results of stated traffic, and adds the traffic to `cost`, `balances` and `digest`. The digest
    /// would otherwise miss application requests, because they are not simulation events.
    fn finish_traffic(
        &mut self,
        end: SimTime,
        drained: Option<&Vec<Flow>>,
        cost: &mut RunCost,
        balances: &mut Vec<Balance>,
        digest: &mut Digest,
        measured: &mut RequestMeasurements<'_>,
    ) -> TrafficResults {
        let (Some(traffic_state), Some(drained)) = (&mut self.traffic.stated, drained) else {
            return TrafficResults::default();
        };
        let traffic_simulation = traffic_state.simulation.at(end);
        digest.record_event(end, &traffic_simulation.flows());
        cost.add_traffic_cost(
            &self.model,
            traffic_simulation.flows(),
            self.baseline_usage.as_ref().map(|baseline| baseline.end),
            end,
        );
        balances.push(traffic::request_conservation_check(traffic_simulation.flows(), traffic_simulation.in_flight()));
        let mut results = TrafficResults::compute(&self.model, traffic_state, drained, &self.metrics, end, measured);
        crate::engine::metrics::proxied_calls::add_proxy_metrics(
            &self.model,
            traffic_state.simulation.at(end),
            end,
            &mut results.metrics,
        );
        results
    }
}

/// Returns the conservation checks of all queues and tables. A check verifies that no item has vanished: every item
/// that entered a queue must have left, been dropped, or still be queued.
fn cluster_conservation_checks(world: &World) -> Vec<Balance> {
    let World { model, cluster, .. } = world;
    let mut balances = world.metrics.cluster().conservation_checks(&cluster.nodes, &cluster.pods);
    if !model.cluster.fargate_profiles.is_empty() {
        balances.push(world.fargate.launcher().balance());
    }
    balances.extend(world.ec2.conservation_checks(model));
    balances.extend(world.scheduler.conservation_checks(&cluster.pods));
    balances.extend(world.controllers.conservation_checks(model, cluster));
    balances
}

/// Returns the parameters that set the client rate limits of the leader of `component`.
///
/// The limits depend on the control plane tier of the instance that runs the leader. Returns `None` if that tier is
/// the plan's tier, in which case the plan's own parameters apply. The result is boxed because moving the large
/// `Parameters` struct takes microseconds.
fn leader_tier_parameters(model: &Model, api: &ApiLayer, component: Component) -> Option<Box<Parameters>> {
    let kind = api.leader_instance_spec(component);
    (kind.tier != model.parameters.control_plane.tier).then(|| Box::new(parameters_for_api_server(model, kind)))
}

fn control_plane_metrics(
    model: &Model,
    api: &ApiLayer,
    etcd: &EtcdCluster,
    clients: &Clients,
    ec2: &Ec2,
    end: SimTime,
) -> Vec<Metric> {
    let vacancy_until_end = |vacant: Option<(SimTime, Cause)>| vacant.map(|(since, _)| end.saturating_since(since));
    let election = etcd
        .longest_leaderless_time
        .max(vacancy_until_end(etcd.raft.vacant_since().filter(|_| !etcd.uses_journal_backend())));
    let vacancies = api.leases[Component::ControllerManager.index()].vacancies(end);
    let failover = vacancies.iter().map(|it| it.until.saturating_since(it.from)).max();
    let jobs_failed = clients.external_clients.iter().map(|external| external.jobs_failed).sum();
    vec![
        duration_metric("etcd.election", election),
        count_metric("etcd.writes_lost", etcd.writes_lost),
        duration_metric("controllers.failover", failover),
        build_metric("etcd.database_gb", Some(etcd.database.largest_seen() as f64 / BYTES_PER_GB)),
        duration_metric("etcd.alarm", etcd.database.total_alarm_duration(end).or(Some(SimDuration::ZERO))),
        count_metric("nodes.versions_behind", u64::from(api.fleet.kubelet_version_skew(ec2))),
        count_metric("ci.jobs.failed", jobs_failed),
    ]
    .into_iter()
    .chain(clients.exec_streams.metrics(model))
    .collect()
}

fn finish_etcd_database_size_series(model: &Model, etcd: &mut EtcdCluster, end: SimTime) -> Series {
    Series {
        name: "etcd.database_gb".to_owned(),
        unit: Unit::Count,
        window_s: model.window().as_secs_f64(),
        values: etcd.database_size_gauge.compute_window_averages(end),
        definition: "Size of the largest etcd database file on any member, in GB.".to_owned(),
    }
}

fn control_plane_conservation_checks(model: &Model, api: &ApiLayer) -> Vec<Balance> {
    let mut balances = Vec::new();
    for server in &api.servers {
        let zone = model.zone_name(server.zone);
        balances.push(server.flow_control.balance(format!("API server in {zone}")));
        balances.push(server.cores.balance(format!("cores of the API server in {zone}")));
    }
    balances
}
