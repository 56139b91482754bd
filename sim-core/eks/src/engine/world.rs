//! The simulation state ([`World`]): all components, and the dispatch of events to their handlers.

use crate::api_op::{ApiOp, Caller, Outcome};
use crate::cause::Cause;
use crate::control_plane_placement::Placement;
use crate::engine::api_server::fast_path::SteadyState;
use crate::engine::api_server::requests::Requests;
use crate::engine::api_server::state::Api;
use crate::engine::clients::connections::Connections;
use crate::engine::clients::state::Clients;
use crate::engine::cluster::ClusterState;
use crate::engine::controllers::state::Controllers;
use crate::engine::creation::tasks::Creation;
use crate::engine::dependencies::state::Tracked;
use crate::engine::etcd::state::EtcdCluster;
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::state::Faults;
use crate::engine::kubelet::cpu::Cpu;
use crate::engine::metrics::Metrics;
use crate::engine::metrics::bill::{Bill, Standing};
use crate::engine::network::dns::Addresses;
use crate::engine::network::state::Network;
use crate::engine::network::vpc::Vpc;
use crate::engine::network::zones::Zones;
use crate::engine::node_autoscaling::cluster_autoscaler::state::ClusterAutoscaler;
use crate::engine::node_autoscaling::karpenter::state::Karpenter;
use crate::engine::traffic::state::Serving;
use crate::engine::{clients, dependencies, network};
use crate::ids::{ApiServerId, Component};
use crate::model::Model;
use crate::plan::{Plan, ZoneId};
use sim_kernel::{Law, Purpose, RunKey, SimTime};
use std::sync::Arc;

const SEATS_PHASE: Purpose = Purpose::new("api-server/seats-phase");

/// The state of all components in a run. Only event handlers can reach it.
#[derive(Clone)]
pub struct World {
    /// The run's input.
    pub(crate) model: Arc<Model>,
    /// The key of every random draw.
    pub(crate) key: RunKey,
    /// The zones: latency, power and impairments.
    pub(crate) zones: Zones,
    /// The VPC: subnets, routes, security groups and endpoint access.
    pub(crate) vpc: Vpc,
    /// Network interfaces, IP addresses, DNS and image registries.
    pub(crate) network: Network,
    /// Connections of all clients.
    pub(crate) connections: Connections,
    /// Requests in flight.
    pub(crate) requests: Requests,
    /// The fast path of routine requests.
    pub(crate) steady_state: SteadyState,
    /// The API servers, their load balancer and the leader leases.
    pub(crate) api: Api,
    /// The etcd cluster.
    pub(crate) etcd: EtcdCluster,
    /// The clients of the Kubernetes API: kubelets, administrators, CI systems and workloads.
    pub(crate) clients: Clients,
    /// Nodes, pods, workloads, node groups and their controllers.
    pub(crate) cluster: ClusterState,
    /// Budgets, quotas, tolerations, update strategies and CronJobs.
    pub(crate) controllers: Controllers,
    /// The Cluster Autoscaler's state.
    pub(crate) cluster_autoscaler: ClusterAutoscaler,
    /// Karpenter's state.
    pub(crate) karpenter: Karpenter,
    /// The link to the application traffic, if the model has any.
    pub(crate) serving: Option<Box<Serving>>,
    /// Databases and other services outside the cluster.
    pub(crate) dependencies: Vec<Tracked>,
    /// The CPU of the nodes, if anything uses it.
    pub(crate) cpu: Option<Box<Cpu>>,
    /// The creation tasks, if the run creates the cluster.
    pub(crate) creation: Option<Creation>,
    /// The schedule of faults and changes, and the active faults.
    pub(crate) faults: Faults,
    /// The billable usage so far.
    pub(crate) bill: Bill,
    /// The billable usage before the first fault or change.
    pub(crate) standing: Option<Box<Standing>>,
    /// The metrics collectors and the timeline.
    pub(crate) metrics: Metrics,
}

impl World {
    /// Creates the initial state of a run and schedules its first events.
    pub(crate) fn new(model: Arc<Model>, placement: &Placement, key: RunKey, calendar: &mut Calendar) -> Self {
        let (parameters, vpc) = (&model.parameters, Vpc::new(&model));
        let (externals, runaways) = clients::state::externals(&model, &vpc);
        let client_latencies: Vec<&Law> =
            externals.iter().map(|external| vpc.way_in(external.origin.site, &parameters.network)).collect();
        let distances = network::state::distances(&model, key);
        let api = Api::new(&model, placement);
        let addresses = Addresses::of(api.nlb.zones());
        let mut karpenter = Karpenter::new(&model);
        let mut world = World {
            zones: Zones::new(model.cluster.zones.len(), &client_latencies, &distances, &parameters.network, key),
            network: Network::new(&model, &vpc, &placement.api_servers, addresses, &externals, key),
            connections: Connections::default(),
            requests: Requests::default(),
            steady_state: SteadyState::default(),
            api,
            etcd: EtcdCluster::new(&model, placement, runaways, key),
            clients: Clients::new(&model, externals, |timeout| calendar.lane(timeout)),
            cluster: ClusterState::of_model(&model, key, &mut karpenter, |group, zone| {
                vpc.lets_join(&model, group, zone)
            }),
            controllers: Controllers::new(&model),
            cluster_autoscaler: ClusterAutoscaler::new(model.cluster.node_groups.len()),
            karpenter,
            serving: None,
            cpu: None,
            dependencies: dependencies::state::of(&model, key),
            creation: tasks(&model),
            faults: Faults::new(&model),
            bill: bill(&model),
            standing: None,
            metrics: Metrics::collecting(&model, model.collection),
            vpc,
            model,
            key,
        };
        world.begin(calendar);
        world
    }

    /// Starts every component. Periodic timers start at a random phase, as in a cluster that has been running for a
    /// while.
    fn begin(&mut self, calendar: &mut Calendar) {
        self.steady_state_begins();
        for component in Component::ALL {
            let loopbacks = self.server_ids().map(|server| self.open_loopback(component, server)).collect();
            self.api.loopbacks.push(loopbacks);
        }
        for server in self.server_ids() {
            let phase = self.key.draw(SEATS_PHASE, u64::from(server.0), 0).uniform();
            self.api.servers[server.index()].flow_control.is_in_its_rounds(phase);
        }
        self.begin_pod_waits();
        self.address_pools_begin(calendar);
        self.nat_gateways_begin();
        self.bill_begins();
        self.checks_run(calendar);
        self.note_locked_out(SimTime::ZERO);
        self.scaling_runs(calendar);
        self.support_runs_out(calendar);
        self.kubelets_run(calendar);
        self.api.fill_token_caches(&self.model.parameters, self.key, &self.clients, &self.connections);
        self.workloads_run(calendar);
        self.candidates_run(calendar);
        for component in Component::ALL {
            self.component_acts(SimTime::ZERO, component, calendar);
        }
        for client in 0..self.clients.externals.len() as u32 {
            self.external_waits(SimTime::ZERO, client, calendar);
        }
        self.api.webhooks.initialize(&self.model, &self.cluster);
        self.dns_begins();
        self.daemon_sets_wait(calendar);
        self.creation_begins(calendar);
        self.jobs_wait(calendar);
        self.gates_at_start(calendar);
        self.memory_begins(calendar);
        self.observed_crash_loops_begin(calendar);
        self.pod_trace_begins(calendar);
        self.churn_begins(calendar);
        self.node_autoscaler_begins(calendar);
        self.traffic_begins(calendar);
        self.cpu_begins(calendar);
        self.steps_begin(calendar);
        self.stop_conditions_begin(calendar);
        self.etcd_database().start(calendar);
        self.etcd_turn(SimTime::ZERO, None, calendar, |etcd, turn| etcd.begin(turn));
    }

    /// Returns the IDs of all API servers.
    pub(crate) fn server_ids(&self) -> impl Iterator<Item = ApiServerId> + use<> {
        (0..self.api.servers.len() as u16).map(ApiServerId)
    }

    /// Returns the API servers in a zone, including failed ones.
    pub(crate) fn servers_in(&self, zone: ZoneId) -> Vec<ApiServerId> {
        self.server_ids().filter(|server| self.api.servers[server.index()].zone == zone).collect()
    }

    /// Applies a write that etcd has committed, and notifies its watchers.
    pub(crate) fn committed(
        &mut self,
        now: SimTime,
        op: ApiOp,
        started_at: SimTime,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        self.fan_out(now, op, calendar);
        match op {
            ApiOp::RenewLeadership(..) | ApiOp::AcquireLeadership(..) => {
                self.leadership_committed(now, op, started_at, calendar)
            }
            ApiOp::ReadLeadership(..) | ApiOp::Get(_) | ApiOp::List(_) | ApiOp::Apply(_) | ApiOp::Workload(..) => {}
            _ => self.cluster_committed(now, op, cause, calendar),
        }
    }

    /// Passes the outcome of an API request to the component that sent it.
    pub(crate) fn answered(
        &mut self,
        now: SimTime,
        caller: Caller,
        op: ApiOp,
        outcome: Outcome,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        match (caller, op) {
            (Caller::Kubelet(node), ApiOp::RenewLease(_) | ApiOp::ReportStatus(_) | ApiOp::RegisterNode(_)) => {
                self.kubelet_answered(now, node, op, outcome, cause, calendar);
            }
            (Caller::Submitter(_) | Caller::Churn(_), _) => self.submitter_answered(now, caller, op, outcome, calendar),
            (Caller::Kubelet(node), ApiOp::ListWatched(_) | ApiOp::BeginWatches(_)) => {
                self.kubelet_watch_answered(now, node, op, outcome, calendar);
            }
            (Caller::Workload(worker), _) => self.workload_answered(now, worker, op, outcome, calendar),
            (_, ApiOp::FillInformers(component, server)) => {
                self.informers_filled(now, component, server, outcome, calendar);
            }
            (Caller::External(client), _) => self.external_answered(now, client, op, outcome, cause, calendar),
            (_, ApiOp::RenewLeadership(..) | ApiOp::ReadLeadership(..) | ApiOp::AcquireLeadership(..)) => {
                self.leadership_answered(now, op, outcome, cause, calendar);
            }
            _ => self.cluster_answered(now, op, outcome, cause, calendar),
        }
    }
}

/// Creates the bill, which starts after the warm-up.
fn bill(plan: &Plan) -> Bill {
    let (cluster, cost) = (&plan.cluster, &plan.parameters.cost);
    let begins = SimTime::ZERO + plan.warm_up;
    Bill::new(cluster.offerings().count(), cluster.zones.len(), begins, cost.instance_minimum)
        .with_fargate(cluster.fargate_profiles.len(), cost.fargate_minimum)
}

/// Returns the creation tasks, if the run creates the cluster.
fn tasks(plan: &Plan) -> Option<Creation> {
    plan.creation.as_ref().map(|creation| Creation::new(creation.tasks.iter().map(|task| task.after.clone())))
}

impl World {
    #[inline]
    pub(crate) fn foresee_event(&self, event: &Event) {
        if let Event::Kubelet(node, ..) = event {
            self.kubelet_comes(*node);
        }
    }

    // Handlers of rare events are `#[cold]`. Otherwise they are inlined, and every event pays for their stack frames.
    pub(crate) fn handle_event(&mut self, now: SimTime, event: Event, calendar: &mut Calendar) {
        let may_change = self.before_event(now, &event);
        if self.metrics.limits.is_due(now) {
            self.look_at_dns(now);
            self.look_for_limits(now);
            self.look_at_ways(now);
        }
        match event {
            Event::Request(request, step) => self.api_request(now, request, step, calendar),
            Event::Resampled(request) => self.resampled_request_is_served(now, request, calendar),
            Event::RequestDeadline(request) => self.request_deadline(now, request, calendar),
            Event::ServerDeadline(request) => self.server_deadline(now, request, calendar),
            Event::OutOfMemory(server, life) => self.out_of_memory(now, server, life, calendar),
            Event::SeatsShared(server) => self.seats_shared(now, server, calendar),
            Event::LastSeats(server, level, seats, life) => self.last_seats(now, server, level, seats, life, calendar),
            Event::Core(server, core, generation) => self.core(now, server, core, generation, calendar),
            Event::QueueDeadline(request) => self.queue_deadline(now, request, calendar),
            Event::Connection(connection, step) => self.connection(now, connection, step, calendar),
            Event::Kubelet(node, generation, clock) => self.kubelet(now, node, generation, clock, calendar),
            Event::Watches(node, generation, step) => self.watches(now, node, generation, step, calendar),
            Event::Workload(worker, generation, step) => self.workload(now, worker, generation, step, calendar),
            Event::External(client, command) => self.external(now, client, command, calendar),
            Event::CiRetry(client, job) => self.ci_retry(now, client, job, calendar),
            Event::Etcd(step) => self.etcd_step(now, step, calendar),
            Event::EtcdStorage(step) => self.etcd_storage(now, step, calendar),
            Event::EtcdLink(server, member, generation, step) => {
                self.etcd_links().handle_event(now, server, member, generation, step, calendar)
            }
            Event::Candidate(component, server, generation, step) => {
                self.candidate(now, component, server, generation, step, calendar);
            }
            Event::Nlb(zone, generation, step) => self.balancing(now, zone, generation, step, calendar),
            Event::Target(server, node, number, step) => self.target(now, server, node, number, step, calendar),
            Event::Start(part, life) => self.start(now, part, life, calendar),
            Event::Member(member, life, step) => self.member_life(now, member, life, step, calendar),
            Event::Stream(place, generation, step) => self.stream(now, place, generation, step),
            Event::Access(update, step) => self.access_goes_on(now, update, step),
            Event::Interface(place, turns, step) => self.interface(now, place, turns, step),
            Event::Server(server, life, step) => self.server_life(now, server, life, step, calendar),
            Event::Nat(nat, step) => self.nat_gateway(now, nat, step, calendar),
            Event::Scaling => self.scaling_looks(now, calendar),
            Event::Roll(generation) => self.roll_goes_on(now, generation, calendar),
            Event::SupportEnded(tries) => self.forced_upgrade(now, tries, calendar),
            Event::Step(position) => self.step_is_due(now, position, calendar),
            Event::StepEnds => self.end_faults(now, calendar),
            Event::StepAgain(index) => self.try_step(now, index, calendar),
            Event::NodeLifecycle(generation, clock) => self.node_lifecycle(now, generation, clock, calendar),
            Event::TolerationEnds(node) => self.toleration_ends(now, node, calendar),
            Event::CloudNodeTick(generation) => self.cloud_node_tick(now, generation, calendar),
            Event::PodGcTick(generation) => self.pod_gc_tick(now, generation, calendar),
            Event::Dispatch(controller, generation) => self.dispatch(now, controller, generation, calendar),
            Event::Evict(pod) => self.evict(now, pod, calendar),
            Event::Work(controller, key, generation) => self.work_comes(now, controller, key, generation, calendar),
            Event::SchedulerHears(pod, generation) => self.scheduler_learns(now, pod, generation, calendar),
            Event::Scheduler(generation, clock) => self.scheduler(now, generation, clock, calendar),
            Event::Churn(turn) => self.churn(now, turn, calendar),
            Event::PodArrives(row) => self.pod_arrives(now, row, calendar),
            Event::SubmitAgain(row) => self.submit(now, row, None, calendar),
            Event::Pod(pod, generation, step) => self.pod(now, pod, generation, step, calendar),
            Event::Instance(node, generation, step) => self.instance(now, node, generation, step, calendar),
            Event::AddressPool(node, generation, step) => self.address_pool(now, node, generation, step, calendar),
            Event::Disk(node, turn) => self.kubelet_looks_at_disk(now, node, turn, calendar),
            Event::StopCondition(index) => self.check_stop_condition(now, index, calendar),
            Event::Memory(node, turn) => self.memory_is_due(now, node, turn, calendar),
            Event::Images(node, life, generation) => self.images_arrive(now, node, life, generation, calendar),
            Event::NodeGroup(group) => self.node_group(now, group, calendar),
            Event::AutoscalerLease => self.autoscaler_lease(now, calendar),
            Event::Karpenter(step) => self.karpenter(now, step, calendar),
            Event::Rebalance(group) => self.rebalance(now, group, calendar),
            Event::Autoshift(zone) => self.autoshift(now, zone, calendar),
            Event::NodeRepair(node, look) => self.repair_node(now, node, look, calendar),
            Event::ClusterAutoscaler(step) => self.cluster_autoscaler(now, step, calendar),
            Event::DaemonSet(id) => self.daemon_set_is_created(now, id, calendar),
            Event::Job(id) => self.job_is_due(now, id, calendar),
            Event::Volume(id, life, step) => self.volume(now, id, life, step, calendar),
            Event::GroupUpdate(update, step) => self.group_update(now, update, step, calendar),
            Event::Creation(task, step) => self.creation(now, task, step, calendar),
            Event::Fargate(generation, step) => self.fargate(now, generation, step, calendar),
            Event::Cpu(step) => self.cpu_is_due(now, step, calendar),
            Event::SidecarExits(pod, life) => self.on_sidecar_exit(now, pod, life),
            Event::Traffic(step) => self.traffic(now, step, calendar),
            Event::Dependency(index) => self.advance_dependency(now, index as usize, calendar),
            Event::FargatePatch(step) => self.fargate_patch(now, step, calendar),
        }
        self.after_event(now, may_change, calendar);
    }
}
