//! The simulation state ([`World`]): all components, and the dispatch of events to their handlers.

use crate::api_op::{ApiOp, Caller, Outcome};
use crate::cause::Cause;
use crate::control_plane_placement::Placement;
use crate::engine::api_server::fast_path::FastPathState;
use crate::engine::api_server::requests::Requests;
use crate::engine::api_server::state::ApiLayer;
use crate::engine::clients::connections::Connections;
use crate::engine::clients::state::Clients;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::initial_state::InitialState;
use crate::engine::controllers::state::Controllers;
use crate::engine::creation::tasks::Creation;
use crate::engine::dependencies::state::TrackedDependency;
use crate::engine::ec2::state::Ec2;
use crate::engine::etcd::state::EtcdCluster;
use crate::engine::event::{Calendar, Event};
use crate::engine::fargate::state::FargateState;
use crate::engine::faults::state::Faults;
use crate::engine::kubelet::cpu::CpuModel;
use crate::engine::kubelet::state::Kubelets;
use crate::engine::metrics::Metrics;
use crate::engine::metrics::bill::{BaselineBill, Bill};
use crate::engine::network::api_endpoint_dns::Addresses;
use crate::engine::network::state::Network;
use crate::engine::network::vpc::Vpc;
use crate::engine::network::zones::Zones;
use crate::engine::node_autoscaling::autoscaler::NodeAutoscaler;
use crate::engine::node_autoscaling::cluster_autoscaler::state::ClusterAutoscaler;
use crate::engine::node_autoscaling::karpenter::state::Karpenter;
use crate::engine::scheduler::state::Scheduler;
use crate::engine::traffic::simulations::TrafficSimulations;
use crate::engine::{clients, dependencies, network};
use crate::ids::Component;
use crate::model::Model;
use crate::plan::Plan;
use crate::spec::Spec;
use sim_kernel::{Distribution, RunKey, SimTime, StreamId};
use std::sync::Arc;

const SEAT_BORROWING_PHASE_STREAM: StreamId = StreamId::new("api-server/seats-phase");

/// The state of all components in a run. Only event handlers can reach it.
#[derive(Clone)]
pub struct World {
    /// The run's input.
    pub(crate) model: Arc<Model>,
    /// The seed and replication number, from which every random draw is derived.
    pub(crate) key: RunKey,
    /// The zones: latency, power and impairments.
    pub(crate) zones: Zones,
    /// The VPC: subnets, routes, security groups and endpoint access.
    pub(crate) vpc: Vpc,
    /// Network interfaces, IP addresses, DNS, image registries and zonal shift.
    pub(crate) network: Network,
    /// The connections of all API clients.
    pub(crate) connections: Connections,
    /// The API requests in flight.
    pub(crate) requests: Requests,
    /// The state of the API fast path. On this path, a routine request reuses the latency of an earlier, fully
    /// simulated request instead of going through each step.
    pub(crate) api_fast_path: FastPathState,
    /// The API servers, their load balancer and the leader leases.
    pub(crate) api: ApiLayer,
    /// The etcd cluster.
    pub(crate) etcd: EtcdCluster,
    /// The clients of the Kubernetes API: kubelets, administrators, CI systems, and in-cluster agents and operators.
    pub(crate) clients: Clients,
    /// Nodes, pods, workloads and volumes.
    pub(crate) cluster: ClusterState,
    /// kube-scheduler's cache, queue and nominations.
    pub(crate) scheduler: Scheduler,
    /// The controllers' policies, state, work queues and API clients.
    pub(crate) controllers: Controllers,
    /// The images, memory, root volumes and CPU loads that the kubelets manage.
    pub(crate) kubelets: Kubelets,
    /// Node groups, their updates and EC2's launch rate limit.
    pub(crate) ec2: Ec2,
    /// Fargate's launches and OS patching.
    pub(crate) fargate: FargateState,
    /// The state that Karpenter and the Cluster Autoscaler have in common.
    pub(crate) node_autoscaler: NodeAutoscaler,
    /// The Cluster Autoscaler's state.
    pub(crate) cluster_autoscaler: ClusterAutoscaler,
    /// Karpenter's state.
    pub(crate) karpenter: Karpenter,
    pub(crate) traffic: TrafficSimulations,
    /// Databases and other services outside the cluster.
    pub(crate) dependencies: Vec<TrackedDependency>,
    /// The CPU usage of nodes and pods, if the model specifies any.
    pub(crate) cpu: Option<Box<CpuModel>>,
    /// The progress of the cluster creation tasks, if the run creates the cluster.
    pub(crate) creation: Option<Creation>,
    /// The schedule of faults and changes, and the active faults.
    pub(crate) faults: Faults,
    /// The billable usage so far.
    pub(crate) bill: Bill,
    /// The billable usage before the first fault or change.
    pub(crate) baseline_usage: Option<Box<BaselineBill>>,
    /// The metrics collectors and the timeline.
    pub(crate) metrics: Metrics,
}

impl World {
    /// Creates the initial state of a run and schedules its first events.
    pub(crate) fn new(model: Arc<Model>, placement: &Placement, key: RunKey, calendar: &mut Calendar) -> Self {
        let (parameters, mut vpc) = (&model.parameters, Vpc::of(&model));
        vpc.prefer_disrupted_subnets_for_interfaces(Spec::of(&model));
        let (externals, runaways) = clients::state::create_external_clients(&model, &vpc);
        let client_latencies: Vec<&Distribution> = externals
            .iter()
            .map(|external| vpc.external_round_trip(external.origin.site, &parameters.network))
            .collect();
        let distances = network::state::measured_zone_latencies(&model, key);
        let api = ApiLayer::new(&model, placement);
        let addresses = Addresses::of(api.nlb.zones());
        let mut network = Network::new(&model, &vpc, &placement.api_servers, addresses, &externals, key);
        let zones = Zones::new(model.cluster.zones.len(), &client_latencies, &distances, &parameters.network, key);
        let can_join = |group, zone| vpc.can_nodes_join(&model, group, zone);
        let mut initial = InitialState::new(&model, key, &vpc, &mut network.interfaces, can_join);
        network.set_initial_address_pools(initial.ip_address_pools);
        let mut metrics = Metrics::of_model(&model);
        metrics.observe_initial_state(&model, key, &mut initial.cluster, &zones);
        let mut world = World {
            zones,
            connections: Connections::default(),
            requests: Requests::default(),
            api_fast_path: FastPathState::default(),
            api,
            etcd: EtcdCluster::new(&model, placement, runaways, key),
            clients: Clients::new(&model, externals, |timeout| calendar.lane(timeout)),
            network,
            cluster: initial.cluster,
            scheduler: initial.scheduler,
            controllers: initial.controllers,
            kubelets: initial.kubelets,
            ec2: initial.ec2,
            fargate: initial.fargate,
            node_autoscaler: initial.node_autoscaler,
            cluster_autoscaler: ClusterAutoscaler::new(model.cluster.node_groups.len()),
            karpenter: initial.karpenter,
            traffic: TrafficSimulations::default(),
            cpu: None,
            dependencies: dependencies::state::create_dependencies(&model, key),
            creation: creation_tasks(&model),
            faults: Faults::new(&model),
            bill: Bill::of_run(&model),
            baseline_usage: None,
            metrics,
            vpc,
            model,
            key,
        };
        world.start_components(calendar);
        world
    }

    /// Starts every component. Periodic timers start at a random point in their period, as in a cluster that has been
    /// running for a while.
    fn start_components(&mut self, calendar: &mut Calendar) {
        self.api_fast_path.initialize(&self.model, &self.etcd, &self.clients);
        for component in Component::ALL {
            let loopbacks = self
                .api
                .server_ids()
                .map(|server| self.connections.add_loopback(&self.api, component, server))
                .collect();
            self.api.loopback_connections.push(loopbacks);
        }
        for server in self.api.server_ids() {
            let phase = self.key.draw(SEAT_BORROWING_PHASE_STREAM, u64::from(server.0), 0).uniform();
            self.api.servers[server.index()].flow_control.stagger_borrowing_period(phase);
        }
        self.ipam().start_address_pools(calendar);
        self.start_pod_wait_tracking();
        self.vpc.activate_regional_nat_gateway(&self.model, &self.cluster, &self.network.interfaces);
        self.start_billing();
        self.nlb_handler().start_health_checks(calendar);
        self.record_clients_without_api_access(SimTime::ZERO);
        self.control_plane_updates().start_scaling(calendar);
        self.control_plane_updates().schedule_forced_upgrade(calendar);
        self.start_kubelets(calendar);
        self.api.fill_token_caches(&self.model.parameters, self.key, &self.clients, &self.connections);
        self.start_in_cluster_clients(calendar);
        self.api.start_leader_election(&self.model, self.key, calendar);
        for component in Component::ALL {
            self.on_started_leading(SimTime::ZERO, component, calendar);
        }
        for client in 0..self.clients.external_clients.len() as u32 {
            self.schedule_next_external_command(SimTime::ZERO, client, calendar);
        }
        self.check_store_locks(SimTime::ZERO, calendar);
        self.api.webhooks.initialize(&self.model, &self.cluster);
        self.network.coredns.register_initial_endpoints(&self.cluster);
        self.start_initial_image_pulls(calendar);
        self.controller_timers().schedule_daemon_set_creations(calendar);
        self.start_cluster_creation(calendar);
        self.controller_timers().schedule_job_creations(calendar);
        self.pod_admission().start_scheduling_gates(calendar);
        self.start_memory_tracking(calendar);
        self.start_disk_tracking(calendar);
        self.start_snapshot_crash_loops(calendar);
        self.start_pod_trace(calendar);
        self.start_churn(calendar);
        self.start_initial_launch_retries(calendar);
        self.start_node_autoscalers(calendar);
        self.start_traffic(calendar);
        self.start_cpu_model(calendar);
        self.start_plan_steps(calendar);
        self.start_stop_conditions(calendar);
        self.etcd_storage().initialize(calendar);
        self.step_raft(SimTime::ZERO, None, calendar, |etcd, context| etcd.schedule_first_heartbeats(context));
    }

    /// Applies a write that etcd has committed, and notifies its watchers.
    pub(crate) fn on_write_committed(
        &mut self,
        now: SimTime,
        caller: Caller,
        op: ApiOp,
        started_at: SimTime,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        self.fan_out_to_watchers(now, caller, op, cause, calendar);
        match op {
            _ if caller.as_autoscaler_lease_client().is_some() => {}
            ApiOp::RenewLeadership(..) | ApiOp::AcquireLeadership(..) => {
                self.on_leader_lease_committed(now, op, started_at, calendar)
            }
            ApiOp::ReadLeadership(..) | ApiOp::Get(_) | ApiOp::List(_) | ApiOp::Apply(_) | ApiOp::Workload(..) => {}
            _ => self.on_cluster_write_committed(now, op, cause, calendar),
        }
    }

    /// Passes the outcome of an API request to the component that sent it.
    pub(crate) fn on_api_response(
        &mut self,
        now: SimTime,
        caller: Caller,
        op: ApiOp,
        outcome: Outcome,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        if let Some(client) = caller.as_autoscaler_lease_client() {
            return self.on_autoscaler_lease_response(now, client, op, outcome, cause, calendar);
        }
        match (caller, op) {
            (Caller::Kubelet(node), ApiOp::RenewLease(_) | ApiOp::ReportStatus(_) | ApiOp::RegisterNode(_)) => {
                self.on_kubelet_response(now, node, op, outcome, cause, calendar);
            }
            (Caller::Submitter(_) | Caller::Churn(_), _) => {
                self.on_load_generator_response(now, caller, op, outcome, calendar)
            }
            (Caller::Kubelet(node), ApiOp::ListWatched(_) | ApiOp::BeginWatches(_)) => {
                self.on_kubelet_watch_response(now, node, op, outcome, calendar);
            }
            (Caller::Workload(worker), _) => self.on_client_worker_response(now, worker, op, outcome, calendar),
            (_, ApiOp::FillInformers(component, server)) => {
                self.on_leader_informer_lists_response(now, component, server, outcome, calendar);
            }
            (Caller::External(client), _) => {
                self.on_external_command_response(now, client, op, outcome, cause, calendar)
            }
            (_, ApiOp::RenewLeadership(..) | ApiOp::ReadLeadership(..) | ApiOp::AcquireLeadership(..)) => {
                self.on_leader_lease_response(now, op, outcome, cause, calendar);
            }
            _ => self.on_controller_or_kubelet_response(now, op, outcome, cause, calendar),
        }
    }
}

/// Returns the creation tasks, if the run creates the cluster.
fn creation_tasks(plan: &Plan) -> Option<Creation> {
    plan.creation.as_ref().map(|creation| Creation::new(creation.tasks.iter().map(|task| task.after.clone())))
}

impl World {
    #[inline]
    pub(crate) fn prefetch_event(&self, event: &Event) {
        if let Event::Kubelet(node, ..) = event {
            self.prefetch_kubelet_state(*node);
        }
    }

    // The handlers of rare events are marked `#[cold]`. Otherwise the compiler would inline them here, and the larger
    // stack frame would slow down every event.
    pub(crate) fn handle_event(&mut self, now: SimTime, event: Event, calendar: &mut Calendar) {
        let may_change = self.api_fast_path.update_before_event(now, &event);
        if self.metrics.limits.is_due(now) {
            self.sample_dns_metrics(now);
            self.sample_resource_demand(now);
            self.sample_reachability(now);
        }
        match event {
            Event::Request(request, step) => self.handle_request_event(now, request, step, calendar),
            Event::FastPathResponse(request) => self.on_fast_path_request_served(now, request, calendar),
            Event::RequestDeadline(request) => self.on_client_timeout(now, request, calendar),
            Event::ServerDeadline(request) => self.on_server_timeout(now, request, calendar),
            Event::OutOfMemory(server, generation) => self.on_server_out_of_memory(now, server, generation, calendar),
            Event::RebalanceSeats(server) => self.on_borrowing_period_end(now, server, calendar),
            Event::ReleaseFinalSeats(server, level, seats, generation) => {
                self.release_final_seats(now, server, level, seats, generation, calendar)
            }
            Event::Core(server, core, generation) => self.on_core_timer(now, server, core, generation, calendar),
            Event::QueueDeadline(request) => self.on_queue_timeout(now, request, calendar),
            Event::Connection(connection, step) => self.handle_connection_event(now, connection, step, calendar),
            Event::Kubelet(node, generation, timer) => {
                self.handle_kubelet_event(now, node, generation, timer, calendar)
            }
            Event::Watches(node, generation, step) => {
                self.handle_kubelet_watch_event(now, node, generation, step, calendar)
            }
            Event::InClusterClient(worker, generation, step) => {
                self.handle_client_worker_event(now, worker, generation, step, calendar)
            }
            Event::ExternalCommand(client, command) => self.on_external_command_due(now, client, command, calendar),
            Event::CiRetry(client, command) => self.retry_command(now, client, command, calendar),
            Event::Etcd(step) => self.handle_etcd_event(now, step, calendar),
            Event::EtcdStorage(step) => self.handle_etcd_storage_event(now, step, calendar),
            Event::EtcdLink(server, member, generation, step) => {
                self.etcd_links().handle_event(now, server, member, generation, step, calendar)
            }
            Event::Candidate(component, server, generation, step) => {
                self.handle_candidate_event(now, component, server, generation, step, calendar);
            }
            Event::Nlb(zone, generation, step) => self.handle_nlb_event(now, zone, generation, step, calendar),
            Event::Target(server, node, number, step) => {
                self.handle_nlb_target_event(now, server, node, number, step, calendar)
            }
            Event::Start(part, generation) => self.handle_process_start_event(now, part, generation, calendar),
            Event::Member(member, generation, step) => {
                self.handle_etcd_member_event(now, member, generation, step, calendar)
            }
            Event::Stream(slot, generation, step) => self.clients.exec_streams.handle_event(
                &self.model,
                &mut self.metrics.timeline,
                now,
                slot,
                generation,
                step,
            ),
            Event::EndpointAccessUpdate(update, step) => self.handle_endpoint_access_event(now, update, step, calendar),
            Event::Interface(slot, generation, step) => self.handle_interface_event(now, slot, generation, step),
            Event::Server(server, generation, step) => {
                self.handle_server_event(now, server, generation, step, calendar)
            }
            Event::Nat(nat, step) => self.handle_nat_event(now, nat, step, calendar),
            Event::Scaling => self.evaluate_control_plane_scaling(now, calendar),
            Event::RollingReplacement(generation) => self.advance_server_rolling_update(now, generation, calendar),
            Event::SupportEnded(attempt) => self.on_forced_upgrade_due(now, attempt, calendar),
            Event::Step(position) => self.handle_plan_step_event(now, position, calendar),
            Event::StepEnds => self.end_expired_faults(now, calendar),
            Event::RetryPlanStep(index) => self.try_apply_plan_step(now, index, calendar),
            Event::NodeLifecycle(generation, timer) => {
                self.handle_node_lifecycle_event(now, generation, timer, calendar)
            }
            Event::TolerationEnds(node) => self.on_toleration_expired(now, node, calendar),
            Event::CloudNodeTick(generation) => self.on_cloud_node_sync_due(now, generation, calendar),
            Event::PodGcTick(generation) => self.handle_pod_gc_event(now, generation, calendar),
            Event::Dispatch(controller, generation) => {
                self.on_controller_client_timer(now, controller, generation, calendar)
            }
            Event::Evict(pod) => self.request_eviction(now, pod, calendar),
            Event::Work(controller, key, generation) => {
                self.on_work_queue_key_due(now, controller, key, generation, calendar)
            }
            Event::UnscheduledPodObserved(pod, generation) => {
                self.handle_scheduler_watch_event(now, pod, generation, calendar)
            }
            Event::Scheduler(generation, timer) => self.handle_scheduler_event(now, generation, timer, calendar),
            Event::Churn(number) => self.on_churn_deletion_due(now, number, calendar),
            Event::PodArrives(row) => self.on_trace_pod_arrival(now, row, calendar),
            Event::ResubmitTracePod(row) => self.submit_trace_pod(now, row, None, calendar),
            Event::Pod(pod, generation, step) => self.handle_pod_event(now, pod, generation, step, calendar),
            Event::Instance(node, generation, step) => {
                self.handle_instance_event(now, node, generation, step, calendar)
            }
            Event::AddressPool(node, generation, step) => {
                self.handle_address_pool_event(now, node, generation, step, calendar)
            }
            Event::Disk(node, generation) => self.handle_disk_event(now, node, generation, calendar),
            Event::StopCondition(index) => self.check_stop_condition(now, index, calendar),
            Event::Memory(node, generation) => self.handle_memory_event(now, node, generation, calendar),
            Event::ImagePullProgress(node, instance, generation) => {
                self.handle_image_pull_event(now, node, instance, generation, calendar)
            }
            Event::NodeGroup(group) => self.reconcile_node_group(now, group, calendar),
            Event::AutoscalerLease(pod, generation) => self.on_autoscaler_lease_timer(now, pod, generation, calendar),
            Event::StoreLocks => self.check_store_locks(now, calendar),
            Event::Karpenter(step) => self.handle_karpenter_event(now, step, calendar),
            Event::ReplaceUnhealthy(group) => self.replace_unhealthy_instances(now, group, calendar),
            Event::Rebalance(group) => self.handle_rebalance_event(now, group, calendar),
            Event::Autoshift(zone) => self.handle_autoshift_event(now, zone, calendar),
            Event::NodeRepair(node, check) => self.repair_node_if_still_not_ready(now, node, check, calendar),
            Event::ClusterAutoscaler(step) => self.handle_cluster_autoscaler_event(now, step, calendar),
            Event::DaemonSet(id) => self.create_daemon_set(now, id, calendar),
            Event::Job(id) => self.on_job_due(now, id, calendar),
            Event::Volume(id, generation, step) => self.handle_volume_event(now, id, generation, step, calendar),
            Event::GroupUpdate(update, step) => self.handle_group_update_event(now, update, step, calendar),
            Event::Creation(task, step) => self.handle_creation_event(now, task, step, calendar),
            Event::Fargate(generation, step) => self.handle_fargate_event(now, generation, step, calendar),
            Event::Cpu(step) => self.handle_cpu_event(now, step, calendar),
            Event::PortClosed(pod, generation) => {
                self.metrics.on_port_closed(&self.cluster, &self.zones, now, pod, generation)
            }
            Event::SidecarExit(pod, generation) => self.traffic_link().on_sidecar_exit(now, pod, generation),
            Event::Traffic(step) => self.handle_traffic_event(now, step, calendar),
            Event::StoreFailoverEnds => self.sync_outages_to_traffic(now, calendar),
            Event::DependencyTimer(index) => self.advance_dependency(now, index as usize, calendar),
            Event::FargatePatch(step) => self.handle_fargate_patch_event(now, step, calendar),
        }
        if self.metrics.take_service_graph_change() {
            self.sync_outages_to_traffic(now, calendar);
        }
        self.update_fast_path_after_event(now, may_change, calendar);
    }
}
