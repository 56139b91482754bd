//! The simulation state ([`World`]): all components, and the dispatch of events to their handlers.

use crate::api_op::{ApiOp, Caller, ClientClass, Outcome, Work};
use crate::cause::Cause;
use crate::control_plane_placement::Placement;
use crate::engine::api_server::fast_path::SteadyState;
use crate::engine::api_server::requests::Requests;
use crate::engine::api_server::state::Api;
use crate::engine::clients::connections::Connections;
use crate::engine::clients::state::Clients;
use crate::engine::clients::workload::{Worker, worker_entity};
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
use crate::ids::{ApiServerId, Component};
use crate::model::Model;
use crate::plan::{Plan, ZoneId};
use sim_kernel::{Law, Purpose, RunKey, SimTime};
use std::sync::Arc;

const SEATS_PHASE: Purpose = Purpose::new("api-server/seats-phase");

/// Everything that exists in a run. What nearly every journey meets stands here by itself; the rest is in groups.
#[derive(Clone)]
pub struct World {
    /// What is run.
    pub(crate) model: Arc<Model>,
    /// The key of every random draw.
    pub(crate) key: RunKey,
    /// Distances and power.
    pub(crate) zones: Zones,
    /// The VPC: who is where, routes, the packet filter, the endpoint's access.
    pub(crate) vpc: Vpc,
    /// Interfaces, addresses, names and registries.
    pub(crate) network: Network,
    /// Connections of all clients.
    pub(crate) connections: Connections,
    /// Requests in flight.
    pub(crate) requests: Requests,
    /// The fast path of routine requests.
    pub(crate) steady_state: SteadyState,
    /// The API servers, and what stands before and beside them.
    pub(crate) api: Api,
    /// The etcd cluster.
    pub(crate) etcd: EtcdCluster,
    /// Kubelets, people, pipelines and workloads that use the API.
    pub(crate) clients: Clients,
    /// Nodes, pods, deployments, node groups and the controllers that act on them.
    pub(crate) cluster: ClusterState,
    /// Budgets, quotas, tolerations, update strategies and CronJobs.
    pub(crate) controllers: Controllers,
    /// The Cluster Autoscaler's state.
    pub(crate) cluster_autoscaler: ClusterAutoscaler,
    /// Karpenter's state.
    pub(crate) karpenter: Karpenter,
    /// The requests of applications, where the plan has traffic.
    pub(crate) serving: Option<Box<Serving>>,
    /// Databases and other services outside the cluster.
    pub(crate) dependencies: Vec<Tracked>,
    /// The CPU of nodes, where anything uses it.
    pub(crate) cpu: Option<Box<Cpu>>,
    /// The tasks of its creation, where it is created in the run.
    pub(crate) creation: Option<Creation>,
    /// What the steps of the plan have struck.
    pub(crate) faults: Faults,
    /// What the account pays for.
    pub(crate) bill: Bill,
    /// The same before anything happens to the cluster.
    pub(crate) standing: Option<Box<Standing>>,
    /// What is measured.
    pub(crate) metrics: Metrics,
}

impl World {
    /// The world of a plan in its steady state, with everything scheduled that keeps it going.
    pub(crate) fn new(plan: Arc<Model>, placement: &Placement, key: RunKey, calendar: &mut Calendar) -> Self {
        let (parameters, vpc) = (&plan.parameters, Vpc::new(&plan));
        let (externals, runaways) = crate::engine::clients::state::externals(&plan, &vpc);
        let ways_in: Vec<&Law> =
            externals.iter().map(|external| vpc.way_in(external.origin.site, &parameters.network)).collect();
        let distances = crate::engine::network::state::distances(&plan, key);
        let api = Api::new(&plan, placement);
        let addresses = Addresses::of(api.nlb.zones());
        let mut karpenter = Karpenter::new(&plan);
        let mut world = World {
            zones: Zones::new(plan.cluster.zones.len(), &ways_in, &distances, &parameters.network, key),
            network: Network::new(&plan, &vpc, &placement.api_servers, addresses, &externals, key),
            connections: Connections::default(),
            requests: Requests::default(),
            steady_state: SteadyState::default(),
            api,
            etcd: EtcdCluster::new(&plan, placement, runaways, key),
            clients: Clients::new(&plan, externals, calendar),
            cluster: ClusterState::of_model(&plan, key, &mut karpenter, |group, zone| {
                vpc.lets_join(&plan, group, zone)
            }),
            controllers: Controllers::new(&plan),
            cluster_autoscaler: ClusterAutoscaler::new(plan.cluster.node_groups.len()),
            karpenter,
            serving: None,
            cpu: None,
            dependencies: crate::engine::dependencies::state::of(&plan, key),
            creation: tasks(&plan),
            faults: Faults::new(&plan),
            bill: bill(&plan),
            standing: None,
            metrics: Metrics::collecting(&plan, plan.collection),
            vpc,
            model: plan,
            key,
        };
        world.begin(calendar);
        world
    }

    /// Everything that goes on by itself begins, somewhere in its rounds.
    fn begin(&mut self, calendar: &mut Calendar) {
        self.steady_state_begins();
        for component in Component::ALL {
            let loopbacks = self.server_ids().map(|server| self.open_loopback(component, server)).collect();
            self.api.loopbacks.push(loopbacks);
        }
        for server in self.server_ids() {
            let left = self.key.draw(SEATS_PHASE, u64::from(server.0), 0).uniform();
            self.api.servers[server.index()].flow_control.is_in_its_rounds(left);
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

    /// The API servers' ids.
    pub(crate) fn server_ids(&self) -> impl Iterator<Item = ApiServerId> + use<> {
        (0..self.api.servers.len() as u16).map(ApiServerId)
    }

    /// The API servers in a zone, alive or not.
    pub(crate) fn servers_in(&self, zone: ZoneId) -> Vec<ApiServerId> {
        self.server_ids().filter(|server| self.api.servers[server.index()].zone == zone).collect()
    }

    /// The name of a zone.
    pub(crate) fn zone_name(&self, zone: ZoneId) -> String {
        self.model.cluster.zones[zone.index()].name.clone()
    }

    /// The entity and ordinal of the draws of a caller's next request, which is counted.
    #[inline]
    pub(crate) fn identity(&mut self, caller: Caller) -> (u64, u64) {
        match caller {
            Caller::Churn(turn) => (5 << 32 | u64::from(turn), 0),
            Caller::Submitter(row) => (4 << 32 | u64::from(row), u64::from(self.clients.submitter.next_request(row))),
            _ => {
                let (entity, count) = self.request_counter(caller);
                *count += 1;
                (entity, u64::from(*count))
            }
        }
    }

    /// The same without counting it, for a caller that is not the submitter.
    #[inline]
    pub(crate) fn next_identity(&mut self, caller: Caller) -> (u64, u64) {
        let (entity, count) = self.request_counter(caller);
        (entity, u64::from(*count) + 1)
    }

    /// A caller's entity, and the number of its requests.
    #[inline(always)]
    fn request_counter(&mut self, caller: Caller) -> (u64, &mut u32) {
        match caller {
            Caller::Kubelet(node) => (u64::from(node.0), &mut self.clients.kubelets[node.index()].requests),
            Caller::Component(component, server) => {
                let count = &mut self.api.components[component.index()][server.index()].requests;
                (1 << 32 | (component.index() as u64) << 8 | u64::from(server.0), count)
            }
            Caller::Workload(worker) => (worker_entity(worker), &mut self.clients.workers[worker as usize].requests),
            Caller::External(client) => {
                (2 << 32 | u64::from(client), &mut self.clients.externals[client as usize].requests)
            }
            Caller::Submitter(_) | Caller::Churn(_) => unreachable!("the submitter counts its requests by pod"),
        }
    }

    /// A write is in etcd: what it changes, changes.
    pub(crate) fn committed(&mut self, now: SimTime, op: ApiOp, begun: SimTime, cause: Cause, calendar: &mut Calendar) {
        self.fan_out(now, op, calendar);
        match op {
            ApiOp::RenewLeadership(..) | ApiOp::AcquireLeadership(..) => {
                self.leadership_committed(now, op, begun, calendar)
            }
            ApiOp::ReadLeadership(..) | ApiOp::Get(_) | ApiOp::List(_) | ApiOp::Apply(_) | ApiOp::Workload(..) => {}
            _ => self.cluster_committed(now, op, cause, calendar),
        }
    }

    /// A request has ended for its caller, who goes on from there.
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

    /// Keeps the longest time in which one living client had nothing but failures.
    #[inline]
    pub(crate) fn note_outage(&mut self, now: SimTime, begun: SimTime, caller: Caller, op: ApiOp, outcome: Outcome) {
        let kind = self.kind_of(caller);
        if let Some(kind) = kind {
            self.metrics.clients.ends(now, begun, kind, outcome);
        }
        if op.work() == Work::Cached && !matches!(caller, Caller::Workload(_)) {
            return; // what a cache answers tells nothing of an API that works, unless a client asks for nothing else
        }
        if let (Caller::External(client), Some(kind)) = (caller, kind) {
            let outage = &mut self.clients.externals[client as usize].users_outage;
            if let Some(lasted) = outage.hears(now, begun, outcome) {
                self.metrics.clients.outage(kind, lasted);
            }
        }
        let outage = match caller {
            Caller::Kubelet(node) => &mut self.clients.kubelets[node.index()].outage,
            Caller::Submitter(_) | Caller::Churn(_) => &mut self.clients.submitter.outage,
            Caller::Workload(worker) => {
                let process = self.clients.workers[worker as usize].process;
                &mut self.clients.processes[process as usize].outage
            }
            Caller::External(client) => &mut self.clients.externals[client as usize].outage,
            Caller::Component(component, server) => &mut self.api.components[component.index()][server.index()].outage,
        };
        if let Some(lasted) = outage.hears(now, begun, outcome) {
            self.metrics.requests.outage(op.class(), lasted);
            if let (Caller::Workload(_), Some(kind)) = (caller, kind) {
                self.metrics.clients.outage(kind, lasted);
            }
        }
    }

    /// Which of the plan's kinds of clients a caller is, if it is one.
    #[inline]
    pub(crate) fn kind_of(&self, caller: Caller) -> Option<usize> {
        match caller {
            Caller::External(client) => Some(self.vpc.kind_of(self.clients.externals[client as usize].origin.site)),
            Caller::Workload(worker) => Some(self.kind_of_worker(&self.clients.workers[worker as usize])),
            _ => None,
        }
    }

    fn kind_of_worker(&self, worker: &Worker) -> usize {
        self.model.clients.len() + self.clients.processes[worker.process as usize].client as usize
    }

    /// The outages that last at the end count up to the end.
    pub(crate) fn close_outages(&mut self, end: SimTime) {
        let kubelets = self.clients.kubelets.iter().map(|kubelet| (ClientClass::Kubelet, kubelet.outage));
        let components = self.api.components.iter().flatten().map(|client| (ClientClass::Controllers, client.outage));
        let externals = self.clients.externals.iter().map(|external| (external.class.into(), external.outage));
        let processes = self.clients.processes.iter().map(|process| (ClientClass::Workload, process.outage));
        let submitter = std::iter::once((ClientClass::Submitter, self.clients.submitter.outage));
        for (class, outage) in kubelets.chain(components).chain(externals).chain(submitter).chain(processes) {
            if let Some(lasted) = outage.lasts(end) {
                self.metrics.requests.outage(class, lasted);
            }
        }
        for external in &self.clients.externals {
            if let Some(lasted) = external.users_outage.lasts(end) {
                self.metrics.clients.outage(self.vpc.kind_of(external.origin.site), lasted);
            }
        }
        for process in &self.clients.processes {
            if let Some(lasted) = process.outage.lasts(end) {
                self.metrics.clients.outage(self.model.clients.len() + process.client as usize, lasted);
            }
        }
    }
}

/// The bill begins after the warm-up.
fn bill(plan: &Plan) -> Bill {
    let (cluster, cost) = (&plan.cluster, &plan.parameters.cost);
    let begins = SimTime::ZERO + plan.warm_up;
    Bill::new(cluster.offerings().count(), cluster.zones.len(), begins, cost.instance_minimum)
        .with_fargate(cluster.fargate_profiles.len(), cost.fargate_minimum)
}

/// The tasks of the plan's creation, if it has one.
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

    // What happens seldom is marked as cold: else the room for it would be made on the stack for every event.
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
